//! The identity of a connection's client, by which its requests are authorized.

use std::net::IpAddr;
use std::sync::Arc;

use super::acl::Principal;

/// A client to which ACLs apply.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Peer {
    pub principal: Principal,
    pub host: IpAddr,
}

/// The result of a connection's login. It never changes afterwards, and is cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Identity(Option<Arc<Peer>>);

impl Identity {
    /// A client of a listener without logins, which has all rights.
    pub(crate) const UNRESTRICTED: Identity = Identity(None);

    pub(crate) fn new(principal: Principal, host: IpAddr) -> Identity {
        Identity(Some(Arc::new(Peer { principal, host: host.to_canonical() })))
    }

    #[inline]
    pub(crate) fn is_unrestricted(&self) -> bool {
        self.0.is_none()
    }

    /// The client that ACLs are matched against; `None` if it is unrestricted.
    #[inline]
    pub(crate) fn peer(&self) -> Option<&Peer> {
        self.0.as_deref()
    }
}
