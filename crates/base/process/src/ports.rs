//! Ports of this machine for servers that are killed and started again.
//!
//! PROBLEM     Another run must not take the port of a server that is down.
//! IDEA        A run holds a lock on a file for each of its ports. The system releases the locks
//!             when the run ends, however it ends. Outgoing connections do not take the ports
//!             either: the system chooses higher ones for them.

use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};

/// Addresses on the loopback that no other run takes while this value lives.
#[derive(Debug)]
pub struct Ports {
    /// The addresses, by rising port.
    pub addresses: Vec<SocketAddr>,
    _locks: Vec<File>,
}

impl Ports {
    /// Reserves this number of ports, which are free for TCP and UDP, and follow one another.
    ///
    /// # Errors
    /// When there are none.
    pub fn reserve(count: usize) -> io::Result<Self> {
        let mut found = Vec::new();
        for port in 10_000..30_000 {
            if found.len() == count {
                let (addresses, _locks) = found.into_iter().unzip();
                return Ok(Self { addresses, _locks });
            }
            match claim(SocketAddr::from((Ipv4Addr::LOCALHOST, port))) {
                Some(claim) => found.push(claim),
                None => found.clear(),
            }
        }
        let folder = std::env::temp_dir();
        let why =
            format!("no free port was found, or {} does not support file locks", folder.display());
        Err(io::Error::other(why))
    }
}

fn claim(address: SocketAddr) -> Option<(SocketAddr, File)> {
    let path = std::env::temp_dir().join(format!("splitbrain-port-{}", address.port()));
    // The file may be another user's. It is never written, and a link is not followed to create it.
    let lock = File::create_new(&path).or_else(|_| File::open(&path)).ok()?;
    lock.try_lock().ok()?;
    (TcpListener::bind(address).is_ok() && UdpSocket::bind(address).is_ok())
        .then_some((address, lock))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_runs_get_different_ports_that_their_servers_can_use() {
        let [one, other] = [3, 3].map(|count| Ports::reserve(count).unwrap());
        assert!(one.addresses.iter().all(|address| !other.addresses.contains(address)));
        assert_eq!(one.addresses[2].port() - one.addresses[0].port(), 2);
        assert!(
            TcpListener::bind(one.addresses[0]).is_ok()
                && UdpSocket::bind(one.addresses[0]).is_ok()
        );
    }
}
