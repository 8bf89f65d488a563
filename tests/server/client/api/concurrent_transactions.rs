//! Tests of transactions that need the async API: cancelled calls, and sends during a commit.

use std::pin::{Pin, pin};
use std::task::{Context, Waker};

use ringlog_client::{Client, ErrorKind, Fate, Producer};

use super::face::run;
use super::{committed, server, topic};

async fn open() -> (Producer, String) {
    let (client, topic) = (Client::connect(&server().to_string()).await.unwrap(), topic());
    client.ensure_topic(&topic, 2, &[]).await.unwrap();
    (client.producer(&topic).transactional_id(&topic).open().await.unwrap(), topic)
}

/// Polls a call once. The producer's task shares this thread, so it does not run meanwhile.
fn start(call: Pin<&mut impl Future>) {
    assert!(call.poll(&mut Context::from_waker(Waker::noop())).is_pending());
}

fn cancel(call: impl Future) {
    start(pin!(call));
}

#[test]
fn no_commit_succeeds_after_a_cancelled_send() {
    run(async {
        let (producer, topic) = open().await;
        cancel(producer.send("queued, but not acked"));
        assert_eq!(producer.commit().await.unwrap_err().kind(), ErrorKind::TransactionFailed);
        producer.abort().await.unwrap();

        producer.send("kept").await.unwrap();
        let mut commit = pin!(producer.commit());
        start(commit.as_mut());
        cancel(producer.queue("never queued"));
        commit.await.expect("the record was for the next transaction");
        assert_eq!(producer.commit().await.unwrap_err().kind(), ErrorKind::TransactionFailed);
        producer.abort().await.unwrap();
        assert_eq!(committed(server(), &topic), ["kept"]);
    });
}

#[test]
fn the_next_call_reports_the_outcome_of_a_cancelled_commit() {
    run(async {
        let (producer, topic) = open().await;
        // Without an ack the commit has not been requested yet.
        drop(producer.queue("aborted").await.unwrap());
        cancel(producer.commit());
        producer.send("refused").await.unwrap_err();
        producer.abort().await.unwrap();

        producer.send("a").await.unwrap();
        cancel(producer.commit());
        let error = producer.abort().await.unwrap_err();
        assert_eq!((error.kind(), error.fate()), (ErrorKind::AlreadyCommitted, Fate::Unknown));

        producer.send("b").await.unwrap();
        cancel(producer.commit());
        producer.send("refused").await.unwrap_err();
        producer.commit().await.expect("the outcome of the cancelled call");
        assert_eq!(producer.commit().await.unwrap_err().kind(), ErrorKind::TransactionFailed);
        assert_eq!(committed(server(), &topic), ["a", "b"]);
    });
}

#[test]
fn a_record_sent_while_a_transaction_ends_belongs_to_the_next() {
    run(async {
        let (producer, topic) = open().await;
        drop(producer.queue("a").await.unwrap());
        let (clone, mut commit) = (producer.clone(), pin!(producer.commit()));
        start(commit.as_mut());
        let during = tokio::spawn(async move { clone.send("aborted").await });
        commit.await.unwrap();
        during.await.unwrap().unwrap();

        let (clone, mut abort) = (producer.clone(), pin!(producer.abort()));
        start(abort.as_mut());
        let during = tokio::spawn(async move { clone.send("b").await });
        abort.await.unwrap();
        during.await.unwrap().unwrap();
        producer.commit().await.unwrap();
        assert_eq!(committed(server(), &topic), ["a", "b"]);
    });
}

#[test]
fn threads_that_send_and_commit_at_once_store_each_record_once() {
    run(async {
        let (producer, topic) = open().await;
        let expected: Vec<_> = (0..300).map(|number| format!("{number:03}")).collect();
        let mut threads = Vec::new();
        for values in expected.chunks(100).map(<[String]>::to_vec) {
            let producer = producer.clone();
            let sends = async move {
                for ten in values.chunks(10) {
                    for value in ten {
                        drop(producer.queue((value, value)).await.unwrap());
                    }
                    producer.commit().await.unwrap();
                }
            };
            let runtime = tokio::runtime::Handle::current();
            threads.push(tokio::task::spawn_blocking(move || runtime.block_on(sends)));
        }
        for thread in threads {
            thread.await.unwrap();
        }
        assert_eq!(committed(server(), &topic), expected);
    });
}

#[test]
fn a_commit_fails_if_the_runtime_of_its_producer_is_gone() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (producer, _) = runtime.block_on(open());
    runtime.block_on(producer.send("open")).unwrap();
    let mut commit = pin!(producer.commit());
    start(commit.as_mut());
    drop(runtime);
    run(async {
        assert_eq!(commit.await.unwrap_err().fate(), Fate::Unknown);
        producer.abort().await.unwrap_err();
    });
}
