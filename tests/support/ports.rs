//! Loopback ports that stay a test's own while its server restarts.

use std::net::SocketAddr;

use socket2::{Domain, Socket, Type};

/// Two neighbouring ports, for two shards. Each has a socket with `SO_REUSEADDR` that is bound and
/// does not listen: a server can listen there, but the kernel gives the port to no other socket.
pub struct ReservedPorts {
    pub address: String,
    _sockets: [Socket; 2],
}

impl ReservedPorts {
    pub fn reserve() -> ReservedPorts {
        loop {
            let first = bound(0).expect("a free port");
            let address = first.local_addr().unwrap().as_socket().unwrap();
            if let Some(second) = address.port().checked_add(1).and_then(bound) {
                return ReservedPorts { address: address.to_string(), _sockets: [first, second] };
            }
        }
    }
}

/// The first of two neighbouring ports that stay reserved until the tests end, so that a restarted
/// server can use the same addresses.
#[allow(dead_code, reason = "not every test binary restarts a server")]
pub fn free_address() -> String {
    Box::leak(Box::new(ReservedPorts::reserve())).address.clone()
}

/// The option is set after the `bind`, so that no two reservations share a port.
fn bound(port: u16) -> Option<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    socket.bind(&SocketAddr::from(([127, 0, 0, 1], port)).into()).ok()?;
    socket.set_reuse_address(true).unwrap();
    Some(socket)
}
