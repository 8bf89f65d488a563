//! The last line of `ringlog produce`, as text or JSON.

use serde::Serialize;

use crate::cli::output::render;

/// Above this many partitions, the text summary prints a count instead of the last offsets.
const LAST_OFFSETS_MAX: usize = 64;

#[derive(Default, Serialize)]
pub(super) struct LoadSummary {
    pub(super) topic: String,
    pub(super) records_acked: u64,
    pub(super) bytes: u64,
    pub(super) seconds: f64,
    /// The weakest ack level reached; `None` without acks.
    pub(super) level_met: Option<&'static str>,
    pub(super) last_offsets: Vec<LastOffset>,
}

#[derive(Serialize)]
pub(super) struct LastOffset {
    pub(super) partition: u32,
    pub(super) offset: Option<i64>,
}

impl LoadSummary {
    pub(super) fn text(&self) -> String {
        let rate = (self.bytes as f64 / self.seconds.max(1e-9)) as u64;
        let mut line = format!(
            "records acked: {}, bytes: {} ({}/s)",
            self.records_acked,
            self.bytes,
            render::bytes(rate)
        );
        let shown = |offset: Option<i64>| offset.map_or("none".to_owned(), |o| o.to_string());
        match self.last_offsets.as_slice() {
            [one] => line.push_str(&format!(", last offset: {}", shown(one.offset))),
            many if many.len() > LAST_OFFSETS_MAX => {
                let written = many.iter().filter(|last| last.offset.is_some()).count();
                line.push_str(&format!(", partitions written: {written} of {}", many.len()));
            }
            many => {
                let each: Vec<String> =
                    many.iter().map(|l| format!("{}:{}", l.partition, shown(l.offset))).collect();
                line.push_str(&format!(", last offsets: {}", each.join(" ")));
            }
        }
        if let Some(level) = self.level_met {
            line.push_str(&format!(", level met: {level}"));
        }
        line
    }
}
