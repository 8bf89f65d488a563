//! The sentence in which `ringlog topic create` says how long a topic keeps its records.

use ringlog_client::Config;

use crate::cli::output::render;

const UNITS: [(u64, &str); 5] = [
    (86_400_000, "day"),
    (3_600_000, "hour"),
    (60_000, "minute"),
    (1000, "second"),
    (1, "millisecond"),
];

/// The server describes a topic without any setting to a client that lacks the right to see them.
pub(super) const WITHHELD: &str =
    "the topic's settings, such as its retention, are not shown: that needs DescribeConfigs on it";

/// Describes the effective retention, given all settings of a topic.
pub(super) fn summary(configs: &[Config]) -> String {
    if configs.is_empty() {
        return WITHHELD.to_owned();
    }
    let value = |key: &str| configs.iter().find(|one| one.key == key).map_or("", |one| &one.value);
    let has_policy = |name| value("cleanup.policy").split(',').any(|one| one.trim() == name);
    // A negative limit means none.
    let limit = |key| value(key).parse::<u64>().ok().filter(|_| has_policy("delete"));
    let mut rules = Vec::new();
    if let Some(ms) = limit("retention.ms") {
        rules.push(format!("after {} (retention.ms)", duration(ms)));
    }
    if let Some(bytes) = limit("retention.bytes") {
        rules.push(format!(
            "when their partition exceeds {} (retention.bytes)",
            render::bytes(bytes)
        ));
    }
    if has_policy("compact") {
        rules.push("when a later record has their key (cleanup.policy)".to_owned());
    }
    if rules.is_empty() {
        return "records never expire".to_owned();
    }
    format!("records expire {}", rules.join(", or "))
}

/// Formats a duration in the largest unit that divides it. `humantime` would turn 31 days into
/// `1month 13h 26m 24s`.
fn duration(ms: u64) -> String {
    let (size, unit) =
        UNITS.into_iter().find(|(size, _)| ms.is_multiple_of(*size)).unwrap_or(UNITS[4]);
    format!("{} {unit}{}", ms / size, if ms == size { "" } else { "s" })
}
