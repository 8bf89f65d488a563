//! Reads from `TCP_INFO` when a connection last carried data.

use std::os::fd::RawFd;

use crate::types::Micros;

/// The times since the kernel last received and sent data, exact to a jiffy.
pub(crate) struct TcpSilence {
    pub received: Micros,
    pub sent: Micros,
}

pub(crate) fn silence(socket: RawFd) -> Option<TcpSilence> {
    let mut info = std::mem::MaybeUninit::<libc::tcp_info>::zeroed();
    let mut len = size_of::<libc::tcp_info>() as libc::socklen_t;
    // SAFETY: the kernel writes at most `len` bytes of `info`, a local that consists of integers.
    let (result, info) = unsafe {
        let into = info.as_mut_ptr().cast();
        let result = libc::getsockopt(socket, libc::IPPROTO_TCP, libc::TCP_INFO, into, &mut len);
        (result, info.assume_init())
    };
    (result == 0).then(|| TcpSilence {
        received: Micros::from_ms(info.tcpi_last_data_recv.into()),
        sent: Micros::from_ms(info.tcpi_last_data_sent.into()),
    })
}
