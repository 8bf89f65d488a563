//! The settings of the container image, with the commands of `docs/install.md`. No container is
//! started.

use super::{output_of, ringlog};
use crate::support::ports::free_address;
use crate::support::process::Server;

const CONTAINERFILE: &str = include_str!("../../packaging/container/Containerfile");

fn instruction(name: &str) -> impl Iterator<Item = &'static str> {
    CONTAINERFILE
        .lines()
        .filter_map(move |line| line.strip_prefix(name))
        .flat_map(str::split_whitespace)
}

/// Runs `serve --check` with the environment that the image sets.
fn check(variables: &[(&str, &str)], args: &[&str]) -> (i32, String, String) {
    let (dir, mut command) = (tempfile::tempdir().unwrap(), ringlog());
    for (name, value) in instruction("ENV ").map(|pair| pair.split_once('=').unwrap()) {
        command.env(name, value.replace("/etc/ringlog/", "packaging/container/"));
    }
    command.envs(variables.iter().copied());
    command.env("RINGLOG_DATA_DIR", dir.path()).args(args).arg("--check");
    output_of(&command.output().unwrap())
}

/// Returns what a successful [`check`] prints.
fn settings(variables: &[(&str, &str)], args: &[&str]) -> String {
    let (code, printed, error) = check(variables, args);
    assert_eq!(code, 0, "{args:?}: {error}");
    printed
}

#[test]
fn the_image_alone_opens_no_port_without_logins() {
    let (code, _, error) = check(&[], &["serve"]);
    assert!(code == 2 && error.contains("RINGLOG_LOGIN=off"), "{error}");
}

#[test]
fn the_image_serves_each_port_that_it_exposes_or_that_a_recipe_publishes() {
    let page = include_str!("../../docs/install.md").replace("\\\n", "");
    for engine in ["docker run ", "podman run "] {
        let recipe = page.lines().find(|line| line.starts_with(engine)).expect(engine);
        let words: Vec<&str> = recipe.split_whitespace().collect();
        let values = |flag| words.windows(2).filter(move |it| it[0] == flag).map(|it| it[1]);
        let variables = Vec::from_iter(values("-e").filter_map(|pair| pair.split_once('=')));
        let args = &words[words.iter().position(|word| *word == "serve").unwrap()..];
        let printed = settings(&variables, args);
        assert!(values("-p").all(|ports| ports.starts_with("127.0.0.1:")));
        let published: Vec<&str> =
            values("-p").filter_map(|ports| ports.rsplit(':').next()).collect();
        assert_eq!(published, ["7440", "9092"]);
        assert_eq!(Vec::from_iter(instruction("EXPOSE ")), published);
        for port in published {
            assert!(printed.contains(&format!("\"0.0.0.0:{port}\"")), "{port}: {printed}");
        }
    }
}

#[test]
fn a_users_settings_file_chooses_the_kafka_port() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "kafka = '127.0.0.1:19092'\nlogin = 'off'").unwrap();
    let printed = settings(&[], &["serve", "--config", file.path().to_str().unwrap()]);
    assert!(printed.contains("kafka = \"127.0.0.1:19092\""), "{printed}");
}

#[test]
fn the_compose_file_publishes_what_it_advertises_and_its_health_check_follows_the_server() {
    let lines = || include_str!("../../packaging/container/compose.yaml").lines().map(str::trim);
    let variables = lines().filter(|line| line.starts_with("RINGLOG_"));
    let variables =
        Vec::from_iter(variables.filter_map(|it| it.strip_suffix('"')?.split_once(": \"")));
    let printed = settings(&variables, &["serve"]);
    assert!(printed.contains(",0.0.0.0:29092\"") && printed.contains(",127.0.0.1:29092\""));
    let (_, shards) = variables.iter().find(|(name, _)| *name == "RINGLOG_SHARDS").unwrap();
    let shards: u16 = shards.parse().unwrap();
    for ports in [7440, 29092].map(|first| format!("{first}-{}", first + shards - 1)) {
        assert!(lines().any(|line| line == format!("- \"127.0.0.1:{ports}:{ports}\"")), "{ports}");
    }

    let check = lines().find_map(|line| line.strip_prefix("test: ")).unwrap();
    let check: Vec<String> = serde_json::from_str(check).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let mut server = Server::start_at(&free_address(), &dir.path().join("data"), 1, &[], |_| {});
    let mut command = ringlog();
    command.args(&check[2..]).env("RINGLOG_SERVER", server.address());
    assert!(command.output().unwrap().status.success());
    server.stop();
    assert_eq!(command.output().unwrap().status.code(), Some(1));
}
