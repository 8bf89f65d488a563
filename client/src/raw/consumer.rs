//! [`Consumer`], which drives `core::reading` over one blocking connection.

use std::time::Duration;

use super::cluster::Client;
use super::connection::Connection;
use super::error::Error;
use super::machine::Ticket;
use crate::core::batches::{Decoder, Expansion};
pub use crate::core::reading::Polled;
use crate::core::reading::{CursorOptions, LogCursor};
use crate::net::blocking::block_on;
use ringlog_wire::format::record::Record;
use ringlog_wire::protocol::Api;
use ringlog_wire::protocol::aborted::AbortedRequest;
use ringlog_wire::protocol::fetch::{
    FetchPart, FetchRequest, FetchResponse, Isolation, PartData, Parts,
};
use ringlog_wire::protocol::offsets::special;
use ringlog_wire::types::Handle;

/// The initial position of a [`Consumer`].
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Start {
    Offset(i64),
    Earliest,
    Latest,
    /// The first record at or after this time, in ms since 1970, or else the log's end.
    Time(i64),
}

/// The policy for a position outside the log, like Kafka's `auto.offset.reset`.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum OutOfRange {
    Fail,
    Earliest,
    Latest,
}

#[derive(Clone, Debug)]
pub struct ConsumerOptions {
    /// The most bytes per fetch. The first batch is returned whole even if it is larger.
    pub max_bytes: u32,
    /// The server responds once it has this many bytes, or after `max_wait`.
    pub min_bytes: u32,
    /// The long-poll timeout.
    pub max_wait: Duration,
    /// Whether to read open and aborted transactions, which a Kafka broker may have left in the
    /// log. [`Isolation::ReadCommitted`] stops at the last stable offset, which may be below
    /// [`Polled::high_watermark`].
    pub isolation: Isolation,
    pub out_of_range: OutOfRange,
    /// If true, the next fetch is sent before the last one's records are delivered.
    pub prefetch: bool,
    /// If true, each batch's CRC is verified.
    pub check_crc: bool,
    /// If true, corrupt batches are skipped, and [`Polled::skipped`] names the lost offsets.
    pub skip_damage: bool,
    /// The maximum decompressed size of a batch.
    pub batch_bytes_max: u64,
}

impl Default for ConsumerOptions {
    fn default() -> ConsumerOptions {
        ConsumerOptions {
            max_bytes: 1 << 20,
            min_bytes: 1,
            max_wait: Duration::from_millis(500),
            isolation: Isolation::ReadUncommitted,
            out_of_range: OutOfRange::Fail,
            prefetch: true,
            check_crc: true,
            skip_damage: false,
            batch_bytes_max: 1 << 30,
        }
    }
}

/// Reads one partition, and long-polls at its end. It commits no offsets: the caller stores
/// [`Self::position`].
pub struct Consumer {
    connection: Connection,
    id: [u8; 16],
    handle: Handle,
    options: ConsumerOptions,
    cursor: LogCursor,
    decoder: Decoder,
    /// The fetch in flight, and its offset.
    in_flight: Option<(Ticket, i64)>,
}

impl Consumer {
    pub fn new(
        client: &mut Client,
        topic: &str,
        partition: u32,
        start: Start,
        options: ConsumerOptions,
    ) -> Result<Consumer, Error> {
        let session = client.session();
        let mut find = |timestamp| {
            block_on(session.offset_or_end(topic, partition, timestamp, options.isolation))
        };
        let position = match start {
            Start::Offset(offset) => offset,
            Start::Earliest => find(special::EARLIEST)?,
            Start::Latest => find(special::LATEST)?,
            Start::Time(timestamp) => find(timestamp)?,
        };
        let owner = client.partition(topic, partition)?;
        let connection = match client.idle.iter().position(|idle| idle.link.shard() == owner.shard)
        {
            Some(at) => client.idle.swap_remove(at),
            None => client.open(owner.shard)?,
        };
        let rules = CursorOptions {
            isolation: options.isolation,
            skip_damage: options.skip_damage,
            expansion: Expansion::AllBatches,
        };
        Ok(Consumer {
            connection,
            id: client.topic_id(topic),
            handle: owner.handle,
            decoder: Decoder::new(options.check_crc, options.batch_bytes_max),
            options,
            cursor: LogCursor::new(topic, partition, position, rules),
            in_flight: None,
        })
    }

    /// Returns the connection to the client, for the next consumer of the same shard. Use this with
    /// a `max_wait` of zero, because a pending long poll would delay that consumer.
    pub fn end(mut self, client: &mut Client) {
        self.abandon_fetch();
        if !self.connection.is_broken() {
            client.idle.push(self.connection);
        }
    }

    /// The offset of the next record to deliver.
    pub fn position(&self) -> i64 {
        self.cursor.position()
    }

    /// Leader epoch of the batch before the position; -1 if unknown.
    pub fn epoch(&self) -> i32 {
        self.cursor.epoch()
    }

    /// Sets the position.
    pub fn seek(&mut self, offset: i64) {
        self.seek_in_epoch(offset, -1);
    }

    /// Sets the position and the leader epoch of the batch before it, from [`Self::epoch()`]. If
    /// that batch was truncated away, the next poll fails with [`Error::Cut`].
    pub fn seek_in_epoch(&mut self, offset: i64, epoch: i32) {
        if self.epoch() != epoch || self.in_flight.is_some_and(|(_, at)| at != offset) {
            self.abandon_fetch();
        }
        self.cursor.seek(offset, epoch);
    }

    fn abandon_fetch(&mut self) {
        if let Some((ticket, _)) = self.in_flight.take() {
            self.connection.abandon(ticket);
        }
    }

    /// Fetches records and calls `visit` for each, in offset order. At the log's end it waits up to
    /// `max_wait`, and may return no records.
    ///
    /// After an error the position follows the last record delivered. If the connection was lost,
    /// call [`Self::reopen`] before the next poll.
    pub fn poll(&mut self, mut visit: impl FnMut(&Record<'_>)) -> Result<Polled, Error> {
        self.poll_once(&mut |record, _| visit(record))
    }

    fn poll_once(&mut self, visit: &mut impl FnMut(&Record<'_>, i32)) -> Result<Polled, Error> {
        let (ticket, _) = match self.in_flight {
            Some(in_flight) => in_flight,
            None => self.send_fetch(self.position(), self.epoch())?,
        };
        let timeout = self.options.max_wait + self.connection.request_timeout();
        let answer = self.connection.poll(timeout)?;
        let answer = answer.ok_or_else(|| self.connection.link.timed_out(Api::Fetch, timeout))?;
        debug_assert_eq!(answer.ticket, ticket, "one fetch is in flight");
        self.in_flight = None;
        self.connection.check(&answer)?;
        let part = only_part(&self.connection, &self.cursor)?;
        if part.head.error != 0 {
            let refused = self.cursor.refused(&part);
            let nothing = self.cursor.nothing(&part.head);
            return refused.or_else(|error| self.out_of_range(error, nothing));
        }
        let walked = self.cursor.look_ahead(&part)?;
        let info = self.connection.info();
        if !self.cursor.can_deliver(&part, (&info.server, info.features))? {
            self.load_aborted()?;
            return self.poll_once(visit);
        }
        if self.options.prefetch && walked.next > self.position() {
            self.send_fetch(walked.next, walked.epoch)?;
        }
        let mut part = only_part(&self.connection, &self.cursor)?;
        let polled = self.cursor.hand_out(&mut self.decoder, &mut part, visit);
        // After a corrupt batch, the prefetch has the wrong offset.
        let is_skipped = polled.as_ref().is_ok_and(|polled| polled.skipped.is_some());
        if is_skipped || self.in_flight.is_some_and(|(_, at)| at != self.position()) {
            self.abandon_fetch();
        }
        polled
    }

    /// Pages through the aborted transactions until they cover the fetched records.
    fn load_aborted(&mut self) -> Result<(), Error> {
        while let Some(from) = self.cursor.missing_from() {
            self.connection.call(&AbortedRequest { handle: self.handle, from })?;
            self.cursor.add_aborted(&self.connection.response()?)?;
        }
        Ok(())
    }

    fn send_fetch(&mut self, offset: i64, last_epoch: i32) -> Result<(Ticket, i64), Error> {
        let (handle, max_bytes) = (self.handle, self.options.max_bytes);
        let part = FetchPart { handle, offset, last_epoch, max_bytes };
        let max_wait_ms = u32::try_from(self.options.max_wait.as_millis()).unwrap_or(u32::MAX);
        let request = FetchRequest {
            max_bytes: self.options.max_bytes,
            min_bytes: self.options.min_bytes,
            max_wait_ms,
            isolation: self.options.isolation,
            parts: Parts::List(&[part]),
        };
        let in_flight = (self.connection.send(&request)?, offset);
        self.in_flight = Some(in_flight);
        Ok(in_flight)
    }

    /// Applies the [`OutOfRange`] policy.
    fn out_of_range(&mut self, error: Error, nothing: Polled) -> Result<Polled, Error> {
        match (&error, self.options.out_of_range) {
            (Error::OutOfRange { start, .. }, OutOfRange::Earliest) => self.seek(*start),
            (Error::OutOfRange { end, .. }, OutOfRange::Latest) => self.seek(*end),
            _ => return Err(error),
        }
        Ok(Polled { position: self.position(), ..nothing })
    }

    /// Like [`Self::poll`], but reconnects with the client's backoff when the connection is lost,
    /// the server stops, or the partition has moved.
    pub fn poll_through(
        &mut self,
        client: &mut Client,
        mut visit: impl FnMut(&Record<'_>),
    ) -> Result<Polled, Error> {
        self.poll_with_epochs(client, |record, _| visit(record))
    }

    /// Like [`Self::poll_through`], and `visit` also gets the leader epoch of each record. A caller
    /// that stops in the middle of a fetch needs it for [`Self::seek_in_epoch`].
    pub fn poll_with_epochs(
        &mut self,
        client: &mut Client,
        mut visit: impl FnMut(&Record<'_>, i32),
    ) -> Result<Polled, Error> {
        let mut reopens = 0;
        loop {
            match self.poll_once(&mut visit) {
                Err(error)
                    if error.asks_to_reconnect()
                        && block_on(client.session().back_off(reopens)) =>
                {
                    reopens += 1;
                    self.reopen(client)?;
                }
                done => return done,
            }
        }
    }

    /// Reconnects to the partition's current owner. Fails with [`Error::TopicReplaced`] if the
    /// topic was deleted and recreated.
    pub fn reopen(&mut self, client: &mut Client) -> Result<(), Error> {
        let topic = self.cursor.topic();
        block_on(client.session().same_topic(topic, self.id))?;
        let owner = client.partition(topic, self.cursor.partition())?;
        self.in_flight = None;
        self.handle = owner.handle;
        self.connection = client.open(owner.shard)?;
        Ok(())
    }
}

/// The only part of the last fetch response.
fn only_part<'a>(connection: &'a Connection, cursor: &LogCursor) -> Result<PartData<'a>, Error> {
    let response: FetchResponse<'_> = connection.response()?;
    let part = response.parts.first().copied();
    part.ok_or_else(|| cursor.error_here("the response has no partition"))
}
