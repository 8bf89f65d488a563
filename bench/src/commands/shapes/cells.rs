//! The cells of the `shapes` map: each is one combination of load, request size and concurrency.

use clap::ValueEnum;
use serde::Serialize;

use crate::commands::flags::EngineArg;
use crate::harness::workload::{
    Case, ConnectionArgs, FetchWorkload, Load, ProduceWorkload, Workload,
};
use crate::load::records::RecordSpec;
use crate::server::target::ServerSpec;

/// Request sizes, ascending. The largest has only 1,000 records, because the record headers must
/// also fit into the batch limit of 1 MiB.
pub const SIZES: [RequestSize; 6] = [
    RequestSize { name: "100 B", bytes: 100, record: 100, batch: 1 },
    RequestSize { name: "1 KiB", bytes: 1 << 10, record: 1024, batch: 1 },
    RequestSize { name: "4 KiB", bytes: 4 << 10, record: 1024, batch: 4 },
    RequestSize { name: "16 KiB", bytes: 16 << 10, record: 1024, batch: 16 },
    RequestSize { name: "64 KiB", bytes: 64 << 10, record: 1024, batch: 64 },
    RequestSize { name: "1 MiB", bytes: 1 << 20, record: 1024, batch: 1000 },
];

/// Numbers of connections and of requests in flight on each, in the order of the map.
pub const CLIENTS: [ConnectionArgs; 6] = [
    ConnectionArgs { connections: 1, window: 1 },
    ConnectionArgs { connections: 1, window: 16 },
    ConnectionArgs { connections: 4, window: 16 },
    ConnectionArgs { connections: 16, window: 16 },
    ConnectionArgs { connections: 64, window: 1 },
    ConnectionArgs { connections: 1000, window: 1 },
];

/// Maximum bytes in flight. Beyond this the server applies backpressure, so the cell would repeat
/// its neighbour. A trial would also end after a request or two per connection.
const IN_FLIGHT_MAX: u64 = 64 << 20;

/// Maximum size of the fetched log. It fits into any page cache, but into few CPU caches.
const LOG_BYTES_MAX: u64 = 32 << 20;
const LOG_BYTES_MAX_SMOKE: u64 = 1 << 20;
/// Maximum batches in the fetched log. More small ones would take long to write.
const LOG_BATCHES_MAX: u64 = 16 << 10;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct RequestSize {
    pub name: &'static str,
    /// Bytes of records in a request, in round numbers.
    pub bytes: u64,
    record: u32,
    batch: u32,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum LoadKind {
    /// Appends with flush policy os, acked from the page cache
    ProduceOs,
    /// Appends that are durable when they are acked
    ProduceGroup,
    /// Reads of records in the page cache
    Fetch,
}

impl LoadKind {
    pub const ALL: [Self; 3] = [Self::ProduceOs, Self::ProduceGroup, Self::Fetch];

    pub fn name(self) -> &'static str {
        match self {
            Self::ProduceOs => "os",
            Self::ProduceGroup => "group",
            Self::Fetch => "fetch",
        }
    }

    pub fn title(self) -> &'static str {
        match self {
            Self::ProduceOs => "Appends, flush policy os",
            Self::ProduceGroup => "Appends, flush policy group (durable)",
            Self::Fetch => "Fetches from the page cache",
        }
    }
}

/// One shape of load. `size` and `clients` are indexes into [`SIZES`] and [`CLIENTS`].
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Cell {
    pub load: LoadKind,
    pub size: usize,
    pub clients: usize,
}

impl Cell {
    pub fn all() -> impl Iterator<Item = Self> {
        let rows = |load| (0..CLIENTS.len()).map(move |clients| (load, clients));
        let row = |(load, clients)| (0..SIZES.len()).map(move |size| Self { load, size, clients });
        LoadKind::ALL.into_iter().flat_map(rows).flat_map(row)
    }

    /// False if too many bytes would be in flight.
    pub fn is_measurable(self) -> bool {
        let ConnectionArgs { connections, window } = CLIENTS[self.clients];
        SIZES[self.size].bytes * u64::from(connections * window) <= IN_FLIGHT_MAX
    }

    pub fn name(self) -> String {
        format!("{} {} {}", self.load.name(), SIZES[self.size].name, self.clients_name())
    }

    pub fn clients_name(self) -> String {
        let ConnectionArgs { connections, window } = CLIENTS[self.clients];
        format!("{connections}x{window}")
    }

    pub fn case(self, engine: EngineArg, is_smoke: bool) -> Case {
        let (size, shape) = (SIZES[self.size], CLIENTS[self.clients]);
        let load = Load {
            is_batched: true,
            ..Load::closed(RecordSpec::plain(size.record, size.batch), shape)
        };
        let engine = engine.name();
        let log_max = if is_smoke { LOG_BYTES_MAX_SMOKE } else { LOG_BYTES_MAX };
        let target = |policy: &str| ServerSpec::with_flags(format!("--engine {engine}{policy}"));
        let produce =
            |policy| Workload::Produce(ProduceWorkload::new(load.clone(), target(policy)));
        let workload = match self.load {
            LoadKind::ProduceOs => produce(" --flush os"),
            LoadKind::ProduceGroup => produce(" --flush group"),
            LoadKind::Fetch => Workload::Fetch(FetchWorkload {
                target: target(""),
                log: log_max.min(size.bytes * LOG_BATCHES_MAX),
                cold: false,
                load,
                seeks: false,
                timed: false,
                as_group: false,
                by_batch: true,
            }),
        };
        Case::new(format!("{} {engine}", self.name()), workload)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_cell_has_a_name_of_its_own_and_few_are_left_out() {
        let mut names: Vec<String> = Cell::all().map(Cell::name).collect();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), LoadKind::ALL.len() * SIZES.len() * CLIENTS.len());
        let left_out = Cell::all().filter(|cell| !cell.is_measurable()).map(Cell::name);
        let left_out: Vec<String> = left_out.filter(|name| name.starts_with("os")).collect();
        assert_eq!(left_out, ["os 1 MiB 16x16", "os 1 MiB 1000x1"]);
    }
}
