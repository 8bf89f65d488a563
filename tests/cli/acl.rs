//! `ringlog acl` with names, prefixes, and names that look like lists.

use super::run;

#[test]
fn a_grant_covers_only_what_it_names_and_a_revocation_leaves_no_prefix_of_that_name() {
    let dir = tempfile::tempdir().unwrap();
    let acl = |line: &str| {
        let words = ["acl"].into_iter().chain(line.split(' '));
        run(&words.chain(["--data-dir", dir.path().to_str().unwrap()]).collect::<Vec<_>>()).1
    };
    for flag in ["--topic", "--group", "--transactional-id"] {
        let after = |verb: &str, name: &str| {
            acl(&format!("{verb} alice admin {flag} {name}"));
            let listed = acl("list");
            let rule = |line: &str| Vec::from_iter(line.split_whitespace())[4..6].join(" ");
            Vec::from_iter(listed.lines().skip(1).map(rule)).join(", ")
        };
        assert_eq!(after("grant", "a"), "Literal a");
        assert_eq!(after("grant", "a*"), "Literal a, Prefixed a");
        assert_eq!(after("revoke", "a*"), "Literal a");
        after("grant", "a*");
        assert_eq!(after("revoke", "a --exact"), "Prefixed a");
        assert_eq!(after("revoke", "a"), "");
    }
    assert!(acl("grant alice read --group a* --exact").contains("Literal  a*"));
}

#[test]
fn a_grant_stores_no_topic_name_that_no_topic_can_have() {
    let dir = tempfile::tempdir().unwrap();
    let acl = |line: &str| {
        let words = ["acl"].into_iter().chain(line.split(' '));
        run(&words.chain(["--data-dir", dir.path().to_str().unwrap()]).collect::<Vec<_>>())
    };
    let names = || -> Vec<String> {
        let parse = |line| serde_json::from_str::<serde_json::Value>(line).unwrap();
        acl("list --json").1.lines().map(|line| parse(line)["name"].to_string()).collect()
    };
    assert_eq!(acl("grant alice write --topic a,b").0, 0);
    assert_eq!(names(), ["\"a\"", "\"b\""]);
    assert_eq!(acl("revoke alice write --topic a,b").0, 0);
    for wrong in ["a,", "a;b", "a*b", "a* --exact"] {
        let (code, _, error) = acl(&format!("grant alice write --topic {wrong}"));
        assert!(code == 1 && error.contains("--topic"), "{wrong}: {error}");
    }
    assert_eq!(names(), [""; 0]);

    // An earlier version has stored the list as one name.
    acl("grant alice write --topic earlier");
    let file = dir.path().join("ringlog-access.toml");
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, text.replace("earlier", "a,b")).unwrap();
    assert_eq!(names(), ["\"a,b\""]);
    assert_eq!((acl("revoke alice write --topic a,b").0, names().len()), (0, 0));

    // The names of groups and users may have commas.
    let (code, _, notes) = acl("grant alice,bob read --group a,b");
    assert_eq!((code, notes.matches("one name").count()), (0, 2), "{notes}");
    assert_eq!(names(), ["\"a,b\""]);
}
