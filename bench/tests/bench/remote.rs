//! `hotcold --remote` and `flush --remote` against the S3 mock.

#[allow(dead_code, unused_imports)] // The server's tests use the rest.
#[path = "../../../tests/support/s3/mod.rs"]
mod s3;

use std::process::{Command, Output};
use std::time::Duration;

use serde_json::Value;

use s3::{Fault, S3};

fn hotcold(endpoint: &str, secret: &str) -> Output {
    run(&["hotcold", "--seconds", "0.05"], endpoint, secret)
}

fn run(command: &[&str], endpoint: &str, secret: &str) -> Output {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(command)
        .args(["--smoke", "--json", "--rounds", "1"])
        .args(["--remote", "s3://bucket/mine", "--remote-endpoint", endpoint, "--dir"])
        .arg(dir.path())
        .envs([("AWS_ACCESS_KEY_ID", "dummykey"), ("AWS_SECRET_ACCESS_KEY", secret)])
        .env("NO_PROXY", "127.0.0.1")
        .output()
        .unwrap()
}

#[test]
fn remote_rows_are_downloaded_and_the_bucket_is_left_as_it_was() {
    let s3 = S3::start();
    s3.put("mine/root", b"another server's".to_vec());
    let output = hotcold(&s3.endpoint(), "dummysecret");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    let row = |name: &str| {
        let mut trials = result["rows"].as_array().unwrap().iter();
        let row = &trials.find(|trial| trial["case"]["name"] == name).unwrap()["row"];
        assert_eq!(row["invalid"], serde_json::json!([]), "{name}");
        row
    };
    let bytes = |name, field: &str| row(name)[field].as_u64().unwrap();
    assert_eq!(bytes("remote", "bytes"), bytes("range GETs", "bytes"));
    assert!(bytes("remote", "downloaded") >= bytes("remote", "bytes"));
    assert!(bytes("remote, cached", "downloaded") < bytes("remote", "bytes") / 32);
    for name in ["seek, hot", "seek, remote", "two GETs"] {
        assert!(row(name)["first_record_ms"].as_f64() > Some(0.0), "{name}");
    }
    assert_eq!(result["verdict"]["table"]["entries"][3]["name"], "remote");
    assert_eq!(s3.keys(), ["mine/root"]);
}

#[test]
fn missing_keys_and_an_invalid_endpoint_are_named_before_any_request() {
    let s3 = S3::start();
    for (output, named) in [
        (hotcold(&s3.endpoint(), ""), "AWS_SECRET_ACCESS_KEY"),
        (hotcold(&format!("{} x", s3.endpoint()), "dummysecret"), "remote-endpoint"),
    ] {
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(1) && said.contains(named), "{said}");
    }
    assert!(s3.log().is_empty());
}

#[test]
fn only_acks_that_wait_for_the_bucket_are_safe_from_the_loss_of_the_machine() {
    let s3 = S3::start();
    s3.inject(|request| request.is_tick().then_some(Fault::Slow(Duration::from_millis(30))));
    let flags =
        "flush --max-loss=remote --rate=200 --rates=200 --seconds=0.3 --arm=g=--flush=group";
    let output = run(&flags.split(' ').collect::<Vec<_>>(), &s3.endpoint(), "dummysecret");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    let answer = &result["details"]["answer"];
    assert_eq!(answer["nearest"], "remote.acks", "it cannot meet a p99 of 10 ms: {answer}");
    let flags = answer["candidates"][1]["flags"].as_str().unwrap();
    assert!(flags.contains("--remote=s3://bucket/mine "), "{flags}");
    assert!(s3.ticks() > 2 && s3.keys().is_empty());
}
