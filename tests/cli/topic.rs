//! `ringlog topic create` in scripts, and `ringlog topic alter --partitions`.

use super::server::TempServer;

#[test]
fn create_says_the_retention_beside_the_line_that_scripts_read() {
    let server = TempServer::start();
    for (name, configs, wanted) in [
        ("a", &[][..], "expire after 7 days (retention.ms)"),
        ("b", &["retention.ms=-1"], "never expire"),
        (
            "c",
            &["cleanup.policy=compact"],
            "expire when a later record has their key (cleanup.policy)",
        ),
        (
            "d",
            &["retention.ms=1h", "retention.bytes=2000000"],
            "expire after 1 hour (retention.ms), or when their partition exceeds 2.0 MB \
             (retention.bytes)",
        ),
    ] {
        let configs = configs.iter().flat_map(|one| ["--config", one]);
        let args: Vec<&str> = ["topic", "create", name].into_iter().chain(configs).collect();
        let (code, line, note) = server.run(&args);
        assert_eq!((code, line.lines().count()), (0, 1), "{line}");
        assert!(note.ends_with(&format!("note: records {wanted}\n")), "{note}");
    }
}

#[test]
fn if_not_exists_leaves_an_existing_topic_as_it_is() {
    let server = TempServer::start();
    let create = ["topic", "create", "t", "--if-not-exists"];
    let created = server.ok(&create);
    let (code, found, note) =
        server.run(&[&create[..], &["-p", "3", "--config", "retention.ms=1h"]].concat());
    assert_eq!((code, found), (0, created.replace("created t", "found t")));
    assert!(note.contains("7 days"), "{note}");
    assert_eq!(server.run(&["topic", "create", "a/b", "--if-not-exists"]).0, 1);
}

#[test]
fn added_partitions_take_records_and_outlive_a_crash() {
    let mut server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    server.fed(&["produce", "t"], b"old\n");
    assert_eq!(
        server.ok(&["topic", "alter", "t", "--partitions", "3"]),
        "altered t, partitions: 3\n"
    );
    server.fed(&["produce", "t", "--partition", "2"], b"new\n");
    server.kill();
    server.restart();
    assert_eq!(server.ok(&["consume", "t", "-f", "%p:%s "]), "0:old 2:new ");
    for (topic, total, named) in [
        ("t", "3", "has 3 partitions"),
        ("t", "4294967295", "--partitions-max"),
        ("u", "2", "no topic"),
        ("__consumer_offsets", "99", "internal topic"),
    ] {
        let (code, _, error) = server.run(&["topic", "alter", topic, "--partitions", total]);
        assert!(code == 1 && error.contains(named), "{topic} {total}: {error}");
    }
}
