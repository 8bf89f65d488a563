//! Binds the shards' ports.

use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};

use rustix::net::{self, AddressFamily, SocketFlags, SocketType, sockopt};

use super::config::{ServerConfig, shard_ports};
use super::error::RunError;
use crate::io::Errno;

/// How long `bind` is retried on `EADDRINUSE`.
const BIND_RETRY_TIMEOUT: Duration = Duration::from_secs(2);
const BIND_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// The addresses of one listener flag: each shard takes the port after its predecessor's.
#[derive(Copy, Clone)]
pub(super) struct PortRange<'a> {
    pub flag: &'a str,
    pub first: SocketAddr,
    pub shards: u16,
}

impl PortRange<'_> {
    /// Retries on `EADDRINUSE`, because the ring of a killed server holds its listeners for a
    /// moment.
    pub fn bind<T>(
        self,
        shard: u16,
        mut bind: impl FnMut(SocketAddr) -> Result<T, Errno>,
    ) -> Result<T, RunError> {
        let (PortRange { flag, first: mut addr, shards }, first) = (self, self.first.port());
        if first != 0 {
            addr.set_port(first.saturating_add(shard));
        }
        let until = Instant::now() + BIND_RETRY_TIMEOUT;
        let errno = loop {
            match bind(addr) {
                Ok(bound) => return Ok(bound),
                Err(Errno(libc::EADDRINUSE)) if Instant::now() < until => {
                    std::thread::sleep(BIND_RETRY_INTERVAL);
                }
                Err(errno) => break errno,
            }
        };
        let mut why = format!("{errno}; choose another address with --{flag}");
        if first != 0 && shards > 1 {
            why += &format!(", or fewer --shards: {}", shard_ports(flag, first, shards));
        }
        Err(RunError::Listen { addr, why })
    }
}

/// Binds all ports without listening, so that they refuse connections and no other program gets
/// them. A takeover is too late to learn that one is in use. That is only a warning, because a
/// floating address, or a port that the owner holds, becomes available with the failover.
pub(super) fn reserve(config: &ServerConfig) -> Vec<OwnedFd> {
    let fixed = config.shard_listeners().filter(|(_, first)| first.port() != 0);
    let ranges =
        fixed.map(|(it, first)| PortRange { flag: it.flag(), first, shards: config.shards });
    let bind = |addr| hold(addr).map_err(|errno| Errno(errno.raw_os_error()));
    let warn = |error| {
        tracing::warn!("a takeover will fail unless this address is available by then: {error}");
    };
    let held = ranges.flat_map(|range| {
        (0..range.shards).map_while(move |shard| range.bind(shard, bind).map_err(warn).ok())
    });
    held.collect()
}

/// `SO_REUSEADDR` gets past connections in TIME_WAIT, but would also let others bind the port.
fn hold(addr: SocketAddr) -> rustix::io::Result<OwnedFd> {
    let family = if addr.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let socket = net::socket_with(family, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    sockopt::set_socket_reuseaddr(&socket, true)?;
    net::bind(&socket, &addr)?;
    sockopt::set_socket_reuseaddr(&socket, false).map(|()| socket)
}
