//! The messages and requests that the dispatcher passes on to the control thread.

use std::sync::Arc;

use super::IdRequest;
use crate::messages::{Call, ReturnAddress, ToControl};
use crate::metadata::rights::Rights;

/// The queue of these has no bound of its own. The dispatcher counts the clients' requests, and the
/// threads send at most a few messages for each partition.
pub(in crate::server) enum Work {
    /// A report or a request of one of the server's threads.
    Message(ToControl),
    Request(AdminRequest),
    /// The reserved producer ids run low, or have run out for this request.
    ReserveIds(Option<(IdRequest, Ticket)>),
}

/// A client's request that needs the control thread's state.
pub(in crate::server) struct AdminRequest {
    pub body: AdminBody,
    pub rights: Rights,
    pub _ticket: Ticket,
}

pub(in crate::server) enum AdminBody {
    Native { from: ReturnAddress, api: u8, bytes: Vec<u8> },
    Kafka(Box<Call>),
}

/// A request holds a clone of this until it is served, so that the dispatcher can count them.
pub(in crate::server) type Ticket = Arc<()>;
