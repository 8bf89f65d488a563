//! The parser of `produce --input json`, and the writer of `consume --json`.

use crate::cli::output::json::write_consumed;
use crate::cli::produce::json_line::JsonLineParser;
use crate::format::record::Record;

/// The fields of one line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JsonRecord {
    pub partition: Option<u32>,
    pub timestamp: Option<i64>,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// Parses a run of lines with one buffer, as the command does. A blank line has no record.
pub fn parse_lines(lines: &[&[u8]]) -> Vec<Result<Option<JsonRecord>, String>> {
    let (mut buffer, bytes) = (Vec::new(), lines.iter().map(|line| line.len()).sum());
    let mut parser = JsonLineParser::new(&mut buffer, bytes, &[]);
    let parsed: Vec<_> = lines.iter().map(|line| parser.parse(line)).collect();
    let owned = |bytes: Option<&[u8]>| bytes.map(<[u8]>::to_vec);
    let records = parsed.into_iter().map(|line| {
        let Some(line) = line.map_err(|error| error.to_string())? else { return Ok(None) };
        let headers = parser.headers()[line.headers].iter();
        Ok(Some(JsonRecord {
            partition: line.partition,
            timestamp: line.timestamp,
            key: owned(line.key),
            value: owned(line.value),
            headers: headers.map(|(name, value)| (name.to_vec(), owned(*value))).collect(),
        }))
    });
    records.collect()
}

/// The line that `consume --json` prints for a record.
pub fn consumed_line(partition: u32, record: &Record<'_>) -> Vec<u8> {
    let mut line = Vec::new();
    write_consumed(&mut line, partition, record).expect("a vector takes all bytes");
    line
}
