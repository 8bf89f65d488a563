//! Public names of released versions that are no longer documented. `raw/mod.rs` re-exports the
//! modules.

use std::io;
use std::time::Duration;

use crate::core::error::Error;
use crate::core::machine::Machine;
use crate::net::blocking::Blocking;
use crate::net::transport::{Received, Transport, dial};
use uring::Uring;

pub mod transport {
    pub use super::Socket;
    pub use crate::net::transport::{Received, Transport};
}

pub mod uring {
    pub use crate::net::blocking::Blocking as Uring;

    pub fn probe() -> std::io::Result<()> {
        Ok(())
    }
}

impl Transport {
    pub fn auto() -> Transport {
        Transport::Blocking
    }

    pub fn from_probe(io_uring_works: bool) -> Transport {
        if io_uring_works { Transport::Uring } else { Transport::Blocking }
    }

    pub fn name(self) -> &'static str {
        "blocking"
    }
}

pub enum Socket {
    Blocking(Blocking),
    Uring(Box<Uring>),
}

impl Socket {
    pub fn dial(address: &str, transport: Transport, timeout: Duration) -> Result<Socket, Error> {
        let socket = dial(address, timeout).and_then(Blocking::new);
        let socket = socket.map_err(|error| Error::io(address, "connecting", error))?;
        Ok(match transport {
            Transport::Blocking => Socket::Blocking(socket),
            Transport::Uring => Socket::Uring(Box::new(socket)),
        })
    }

    pub fn send(
        &mut self,
        machine: &mut Machine,
        tail: &[u8],
        patience: Duration,
    ) -> io::Result<()> {
        self.socket().send(machine, tail, patience)
    }

    pub fn receive(&mut self, machine: &mut Machine, timeout: Duration) -> io::Result<Received> {
        self.socket().receive(machine, timeout)
    }

    fn socket(&mut self) -> &mut Blocking {
        match self {
            Socket::Blocking(socket) => socket,
            Socket::Uring(socket) => socket,
        }
    }
}

impl Error {
    #[doc(hidden)]
    pub fn may_pass(&self) -> bool {
        self.is_retriable()
    }
}

impl crate::Error {
    #[doc(hidden)]
    pub fn may_pass(&self) -> bool {
        self.is_retriable()
    }
}
