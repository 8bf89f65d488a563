//! Both APIs of the client library behind the same functions, so that one list of scenarios can run
//! through both.

/// Defines the wrappers for one API. `$wait` is empty, or `.await` as a token list.
macro_rules! face {
    ($api:path, ($($wait:tt)*)) => {
        use ringlog_client::{
            Appended, AsRecord, ClientBuilder, ConsumerBuilder, ConsumerRecord, ProducerBuilder,
            Result,
        };
        use $api as api;
        pub use api::{Client, Consumer, Delivery, Producer};

        pub async fn connect(builder: ClientBuilder<Client>, address: &str) -> Result<Client> {
            builder.connect(address)$($wait)*
        }

        pub async fn ensure_topic(
            client: &Client,
            name: &str,
            partitions: u32,
            configs: &[(&str, &str)],
        ) -> Result<()> {
            client.ensure_topic(name, partitions, configs)$($wait)*
        }

        pub async fn produce(builder: ProducerBuilder<Client>) -> Result<Producer> {
            builder.open()$($wait)*
        }

        pub async fn consume(builder: ConsumerBuilder<Client>) -> Result<Consumer> {
            builder.open()$($wait)*
        }

        pub async fn send(producer: &mut Producer, record: impl AsRecord) -> Result<Appended> {
            producer.send(record)$($wait)*
        }

        pub async fn queue(producer: &mut Producer, record: impl AsRecord) -> Result<Delivery> {
            producer.queue(record)$($wait)*
        }

        pub async fn flush(producer: &mut Producer) -> Result<()> {
            producer.flush()$($wait)*
        }

        pub async fn commit_transaction(producer: &mut Producer) -> Result<()> {
            producer.commit()$($wait)*
        }

        pub async fn abort(producer: &mut Producer) -> Result<()> {
            producer.abort()$($wait)*
        }

        pub async fn recv(consumer: &mut Consumer) -> Result<Option<ConsumerRecord>> {
            consumer.recv()$($wait)*
        }

        pub async fn commit(consumer: &mut Consumer) -> Result<()> {
            consumer.commit()$($wait)*
        }

        pub async fn close(consumer: Consumer) -> Result<()> {
            consumer.close()$($wait)*
        }
    };
}

/// Runs a scenario in a runtime of tokio. The blocking API must work there, too.
pub fn run(scenario: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    // With one type for all scenarios, tokio's scheduler is compiled once.
    let scenario: std::pin::Pin<Box<dyn Future<Output = ()>>> = Box::pin(scenario);
    runtime.expect("a runtime").block_on(scenario);
}
