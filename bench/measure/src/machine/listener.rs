//! Finds the process that listens at an address, so that its CPU time can be measured.

use std::fs;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::path::Path;

/// Docker's userland proxy. It holds the port, but the server is in the container.
const DOCKER_PROXY: &str = "docker-proxy";

pub fn is_local(ip: IpAddr) -> bool {
    UdpSocket::bind((ip, 0)).is_ok()
}

/// The process that listens at `addr`; `None` if it runs on another machine or as another user.
pub fn process_at(addr: SocketAddr) -> Option<u32> {
    if !is_local(addr.ip()) {
        return None;
    }
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(fs::read_to_string);
    let sockets: Vec<String> = tables
        .iter()
        .flatten()
        .flat_map(|table| table.lines().skip(1))
        .filter_map(|line| listening(line, addr.port()))
        .map(|inode| format!("socket:[{inode}]"))
        .collect();
    let processes = fs::read_dir("/proc").ok()?.flatten();
    let mut pids = processes.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    pids.find(|pid: &u32| {
        let dir = Path::new("/proc").join(pid.to_string());
        let name = fs::read_to_string(dir.join("comm")).unwrap_or_default();
        let Ok(files) = fs::read_dir(dir.join("fd")) else { return false };
        let is_holder = files.flatten().any(|file| {
            fs::read_link(file.path())
                .is_ok_and(|link| sockets.iter().any(|socket| link.as_os_str() == socket.as_str()))
        });
        is_holder && name.trim_end() != DOCKER_PROXY
    })
}

/// The inode of the socket in a line of `/proc/net/tcp`, if it listens on this port.
fn listening(line: &str, port: u16) -> Option<&str> {
    const LISTENS: &str = "0A";
    let mut words = line.split_whitespace();
    let (_, own_port) = words.nth(1)?.rsplit_once(':')?;
    let (_other, state) = (words.next()?, words.next()?);
    let is_it = state == LISTENS && u16::from_str_radix(own_port, 16) == Ok(port);
    is_it.then(|| words.nth(5)).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    #[test]
    fn a_server_that_runs_here_is_found_by_its_address() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let addr = server.local_addr().unwrap();
        assert_eq!(process_at(addr), Some(std::process::id()));
        drop(server);
        assert_eq!(process_at(addr), None);
        assert!(!is_local("192.0.2.1".parse().unwrap()));
    }
}
