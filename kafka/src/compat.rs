//! Public names of released versions, as hidden aliases of the current ones.

pub mod root {
    pub use crate::{
        ApiRequest as Ask, EncodedFrame as Encoded, ParsedRequest as Received,
        RecordsRange as Records, RequestError as Unserved, RequestHead as Head,
    };
}

pub mod stored {
    pub use crate::stored::GroupRecord as Stored;
}
