//! Names that clients choose stay text on the metrics page.

use std::io::{Read, Write};
use std::net::TcpStream;

use super::{Site, assert_says};
use crate::support::wait::wait_until;

fn scrape(site: &Site) -> String {
    let line = site.server.as_ref().unwrap().lines("metrics on http://").remove(0);
    let address = line.split_once("http://").unwrap().1.split_once('/').unwrap().0;
    let (mut stream, mut response) = (TcpStream::connect(address).unwrap(), String::new());
    stream.write_all(b"GET /metrics HTTP/1.1\r\n\r\n").unwrap();
    stream.read_to_string(&mut response).unwrap();
    response.split_once("\r\n\r\n").unwrap().1.to_owned()
}

#[test]
fn a_group_name_brings_no_control_character_onto_the_page_and_keeps_its_own_series() {
    let mut site = Site::new(&[]);
    site.serve("--metrics 127.0.0.1:0");
    site.ok("topic create t");
    let names = [
        ("a\x1b[2J\r\u{9b}\u{202e}", r"a\\u{1b}[2J\\u{d}\\u{9b}\\u{202e}"),
        ("\x1b", r"\\u{1b}"),
        (r"\u{1b}", r"\\u{5c}u{1b}"),
        ("CORP\\m\u{fc}ller", "CORP\\\\m\u{fc}ller"),
    ];
    for (name, _) in names {
        site.ok(&format!("groups {name} --reset earliest --topic t"));
    }
    let mut page = String::new();
    wait_until("the page has the groups", || {
        page = scrape(&site);
        page.contains("\nringlog_groups 4\n")
    });
    assert!(!page.contains(['\x1b', '\r', '\u{9b}', '\u{202e}']), "{page:?}");
    for (_, label) in names {
        assert_says(&page, &format!("ringlog_group_members{{group=\"{label}\"}}"));
    }
}
