//! Public names of released versions, as hidden aliases of the current ones. Each module re-exports
//! its section.

pub mod batch {
    pub use crate::format::batch::{BatchRef as Found, BatchScan as Scan, ScanEnd as Stop};
}

pub mod validate {
    pub use crate::format::validate::{BatchLimits as Limits, InvalidBatch as Refused};
}

pub mod record {
    pub use crate::format::record::RecordSummary as Walked;
}

pub mod unpack {
    pub use crate::format::unpack::RecordStream as Records;
}

pub mod cursor {
    pub use crate::protocol::cursor::FixedWriter as Head;
}

pub mod codec {
    pub use crate::format::codec::Decompressor as Decoder;
}
