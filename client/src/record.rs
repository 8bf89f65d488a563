//! Produced and consumed records, and positions in a topic.

use std::borrow::Cow;
use std::time::SystemTime;

use bytes::Bytes;

use ringlog_wire::format::builder::NewHeader;
use ringlog_wire::types::AckLevel;

/// A record to send. It borrows its bytes, because a producer copies them into a batch at once.
///
/// A bare value or a key-value pair can be passed instead: see [`AsRecord`].
///
/// ```
/// # use ringlog_client::Record;
/// let record = Record::new("20.5").key("kitchen").header("unit", "celsius");
/// ```
#[derive(Clone, Debug, Default)]
pub struct Record<'a> {
    pub(crate) key: Option<&'a [u8]>,
    pub(crate) value: Option<&'a [u8]>,
    pub(crate) headers: Cow<'a, [NewHeader<'a>]>,
    pub(crate) timestamp_ms: Option<i64>,
    pub(crate) partition: Option<u32>,
}

impl<'a> Record<'a> {
    pub fn new(value: &'a (impl AsRef<[u8]> + ?Sized)) -> Record<'a> {
        Record { value: Some(value.as_ref()), ..Record::default() }
    }

    /// A record with a null value. In a compacted topic it deletes the key.
    pub fn tombstone(key: &'a (impl AsRef<[u8]> + ?Sized)) -> Record<'a> {
        Record { key: Some(key.as_ref()), ..Record::default() }
    }

    /// Records with the same key go to the same partition, so they stay in order.
    #[inline]
    pub fn key(mut self, key: &'a (impl AsRef<[u8]> + ?Sized)) -> Record<'a> {
        self.key = Some(key.as_ref());
        self
    }

    pub fn header(mut self, name: &'a str, value: &'a (impl AsRef<[u8]> + ?Sized)) -> Record<'a> {
        self.headers.to_mut().push((name.as_bytes(), Some(value.as_ref())));
        self
    }

    /// Replaces all headers, without allocating. Names may be any bytes, and values may be null.
    #[inline]
    pub fn headers(mut self, headers: &'a [(&'a [u8], Option<&'a [u8]>)]) -> Record<'a> {
        self.headers = Cow::Borrowed(headers);
        self
    }

    /// The record's timestamp, in millisecond precision. The default is the time of queueing;
    /// records queued in quick succession may share one.
    pub fn time(mut self, time: SystemTime) -> Record<'a> {
        self.timestamp_ms = Some(to_ms(time));
        self
    }

    /// Like [`Self::time`], in milliseconds since 1970. Kafka uses -1 for "no timestamp".
    #[inline]
    pub fn timestamp_ms(mut self, timestamp_ms: i64) -> Record<'a> {
        self.timestamp_ms = Some(timestamp_ms);
        self
    }

    /// Sends the record to this partition, regardless of its key.
    #[inline]
    pub fn partition(mut self, partition: u32) -> Record<'a> {
        self.partition = Some(partition);
        self
    }
}

/// Milliseconds since 1970, as in Kafka's records.
pub(crate) fn to_ms(time: SystemTime) -> i64 {
    match time.duration_since(SystemTime::UNIX_EPOCH) {
        Ok(since) => i64::try_from(since.as_millis()).unwrap_or(i64::MAX),
        Err(before) => i64::try_from(before.duration().as_millis()).map_or(i64::MIN, |ms| -ms),
    }
}

/// A value that can be sent as a record: text, bytes, a key-value pair, or a [`Record`]. Implement
/// it to send your own types directly.
#[diagnostic::on_unimplemented(
    message = "`{Self}` can't be sent as a record",
    note = "send text, bytes, a pair of key and value, or a `Record`"
)]
pub trait AsRecord {
    fn as_record(&self) -> Record<'_>;
}

impl AsRecord for Record<'_> {
    #[inline]
    fn as_record(&self) -> Record<'_> {
        Record { headers: Cow::Borrowed(&self.headers), ..*self }
    }
}

impl<T: AsRecord + ?Sized> AsRecord for &T {
    fn as_record(&self) -> Record<'_> {
        (**self).as_record()
    }
}

impl<K: AsRef<[u8]>, V: AsRef<[u8]>> AsRecord for (K, V) {
    fn as_record(&self) -> Record<'_> {
        Record::new(&self.1).key(&self.0)
    }
}

impl<const N: usize> AsRecord for [u8; N] {
    fn as_record(&self) -> Record<'_> {
        Record::new(self)
    }
}

macro_rules! as_value {
    ($($bytes:ty),+) => {$(
        impl AsRecord for $bytes {
            fn as_record(&self) -> Record<'_> {
                Record::new(self)
            }
        }
    )+};
}

as_value!(str, String, [u8], Vec<u8>, Bytes);

/// A record returned by a consumer.
///
/// Its bytes share the buffer of the fetch response, up to 1 MiB. Copy them to keep a few records
/// for long.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerRecord {
    pub partition: u32,
    pub offset: i64,
    /// A record without a timestamp (Kafka's -1) has the last millisecond before 1970.
    pub time: SystemTime,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    /// Names and values, in their original order.
    pub headers: Vec<(Bytes, Option<Bytes>)>,
}

impl ConsumerRecord {
    /// The value as text. Bytes that are not UTF-8 are replaced, and a missing value is empty.
    pub fn text(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(self.value.as_deref().unwrap_or_default())
    }
}

/// The location of a stored record.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Appended {
    pub partition: u32,
    /// `None` if the record was stored just before a lost connection and the server no longer
    /// remembers its offset.
    pub offset: Option<i64>,
    /// The ack level reached, which tells what failures the record survives.
    pub level: AckLevel,
}

/// A consumer's position in a partition.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Position {
    pub partition: u32,
    /// The next offset to read.
    pub offset: i64,
    /// Leader epoch of the previous record, or -1. The server uses it to detect that a crash has
    /// truncated records that were already read.
    pub epoch: i32,
}

/// The start position of a consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Start {
    Earliest,
    /// Only records appended from now on.
    Latest,
    /// The same offset in every partition.
    Offset(i64),
    /// The first record with this timestamp or later.
    Time(SystemTime),
    /// The [`positions`](crate::blocking::Consumer::positions) of an earlier consumer. Unlisted
    /// partitions start at their earliest record.
    Positions(Vec<Position>),
}

impl Start {
    /// Leader epoch of the record before the start, or -1.
    pub(crate) fn epoch(&self, partition: u32) -> i32 {
        let Start::Positions(positions) = self else { return -1 };
        let known = positions.iter().find(|position| position.partition == partition);
        known.map_or(-1, |position| position.epoch)
    }
}
