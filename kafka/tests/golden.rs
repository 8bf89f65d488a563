//! Checks the codec against `frames.txt`, which Kafka's own Java classes wrote.

use ringlog_kafka::messages::DeleteGroupsRequest;
use ringlog_kafka::{ApiKey, ITEMS_MAX, ParsedRequest, RequestHead};

mod frames;

#[test]
fn the_versions_are_those_of_kafka() {
    let read = |(request, _): (Vec<u8>, _)| ParsedRequest::read(&request).unwrap().head;
    let kafkas: Vec<_> = frames::all().map(read).map(|head| (head.api, head.version)).collect();
    let ours = ApiKey::ALL.iter().flat_map(|api| api.versions().map(|version| (*api, version)));
    assert_eq!(ours.collect::<Vec<_>>(), kafkas);
}

#[test]
fn every_frame_is_read_into_the_right_fields_and_written_as_kafka_writes_it() {
    let mut checked = 0;
    for (asked, answered) in frames::all() {
        let ParsedRequest { head, client_id, request } = ParsedRequest::read(&asked).unwrap();
        assert_eq!(head.request(&client_id, &request).filled_from(&asked), asked, "{head:?}");
        let response = head.read_response(&answered).unwrap();
        assert_eq!(head.respond(&response).filled_from(&answered), answered, "{head:?}");
        let fields = check_fields(&format!("{request:?} {response:?}"));
        assert!(fields > 0, "{head:?}");
        checked += fields;
    }
    assert!(checked > 2120, "only {checked} fields were checked");
}

/// Checks that each number and string in a debug text is the one that belongs to its field's name.
/// Defaults are passed over: they are empty, or outside the range of the fixtures' numbers.
fn check_fields(text: &str) -> usize {
    let words: Vec<&str> = text.split(' ').collect();
    let mut checked = 0;
    for pair in words.windows(2) {
        let name = pair[0].strip_suffix(':').filter(|name| *name != "at");
        let Some(name) = name else { continue };
        let value = pair[1].rsplit(['(', '[']).next().unwrap().trim_end_matches([',', ')', ']']);
        match (value.parse::<u32>(), value.trim_matches('"')) {
            (Ok(number @ 10..123), _) => {
                let sum: u32 = name.bytes().map(u32::from).sum();
                assert_eq!(number, 10 + sum % 113, "{name} in {text}");
            }
            (_, string) if string != value && !string.is_empty() => assert_eq!(string, name),
            _ => continue,
        }
        checked += 1;
    }
    checked
}

#[test]
fn a_frame_that_is_cut_anywhere_is_refused() {
    for (asked, answered) in frames::all() {
        let head = ParsedRequest::read(&asked).unwrap().head;
        assert!(
            (0..asked.len()).all(|len| ParsedRequest::read(&asked[..len]).is_err()),
            "{head:?}"
        );
        assert!((0..answered.len()).all(|len| head.read_response(&answered[..len]).is_err()));
    }
}

#[test]
fn the_items_of_a_request_are_bounded() {
    let head = RequestHead { api: ApiKey::DeleteGroups, version: 2, correlation: 0 };
    let read = |count| {
        let request = DeleteGroupsRequest { groups_names: vec![String::new(); count] };
        ParsedRequest::read(&head.request("", &request.into()).bytes)
    };
    assert!(read(ITEMS_MAX).is_ok());
    assert_eq!(
        read(ITEMS_MAX + 1).unwrap_err().to_string(),
        "DeleteGroups version 2: groups_names at byte 18 has more items than one request may have"
    );
}
