//! Made-up JSON events of a web shop, each with a customer as its key. Like real ones, they mix
//! fixed field names, a few frequent words and random identifiers, and compress three- to fivefold.

use std::io::Write;

use super::{SizeRange, Xorshift};

pub(super) const KEY_SIZES: SizeRange = SizeRange { low: 16, high: 16 };
pub(super) const VALUE_SIZES: SizeRange = SizeRange { low: 275, high: 315 };
pub(super) const VALUE_BYTES: f64 = 291.0;

const ACTIONS: [&str; 6] = ["viewed", "viewed", "viewed", "searched", "added", "ordered"];
const COUNTRIES: [&str; 8] = ["US", "US", "DE", "IN", "BR", "JP", "FR", "GB"];
const DEVICES: [&str; 4] = ["android", "ios", "linux", "windows"];
const DEPARTMENTS: [&str; 5] = ["books", "garden", "kitchen", "outdoor", "toys"];
const FIRST_MS: u64 = 1_800_000_000_000;

pub(super) fn key(noise: &mut Xorshift, out: &mut Vec<u8>) {
    write!(out, "customer-{:07}", noise.draw() % 2_000_000).expect("memory takes bytes");
}

/// Appends the event that has this number in its stream.
pub(super) fn value(number: usize, noise: &mut Xorshift, out: &mut Vec<u8>) {
    let [action, country, device, department] = [&ACTIONS[..], &COUNTRIES, &DEVICES, &DEPARTMENTS]
        .map(|words| words[noise.draw() as usize % words.len()]);
    let [id, visit] = [noise.draw(), noise.draw()];
    let [customer, article, cents, quantity, load_ms] =
        [2_000_000, 50_000, 30_000, 3, 800].map(|bound| 1 + noise.draw() % bound);
    let at_ms = FIRST_MS + number as u64 / 4;
    let parts = [
        format!(r#"{{"event_id":"{id:016x}","at_ms":{at_ms},"action":"{action}","#),
        format!(r#""customer":{customer},"visit":"{visit:016x}","article":{{"number":{article},"#),
        format!(r#""department":"{department}","cents":{cents},"quantity":{quantity}}},"#),
        format!(r#""client":{{"device":"{device}","country":"{country}","#),
        format!(r#""app_version":"4.12.0"}},"load_ms":{load_ms},"schema_version":2}}"#),
    ];
    parts.iter().for_each(|part| out.extend_from_slice(part.as_bytes()));
}
