//! Fuzz test of the SASL parsers. No exchange succeeds but those with the right password or proof.

use std::sync::LazyLock;

use ringlog_engine::access::sasl::ExampleSaslServer;

const MECHANISMS: [&str; 3] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];

/// The successful exchanges: that of RFC 7677, and its password by PLAIN.
const VALID: [&str; 3] = [
    "n,,n=user,r=rOprNGfwEbeRWgbNEkqO\n\
     c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
     p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
    "\0user\0pencil",
    "user\0user\0pencil",
];

static SERVER: LazyLock<ExampleSaslServer> = LazyLock::new(ExampleSaslServer::default);

/// Sends the lines of the input as the tokens of each mechanism.
pub fn run(input: &[u8]) {
    let tokens: Vec<&[u8]> = input.split(|byte| *byte == b'\n').collect();
    let succeeds = MECHANISMS.iter().any(|mechanism| SERVER.log_in(mechanism, &tokens).is_some());
    let is_valid = VALID.iter().any(|exchange| {
        let valid: Vec<&[u8]> = exchange.split('\n').map(str::as_bytes).collect();
        tokens.starts_with(&valid)
    });
    assert_eq!(succeeds, is_valid);
}
