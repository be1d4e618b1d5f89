//! Tells the user's own connections from those of other users, who can reach a loopback port too.
//!
//! Only Linux lists the owners of sockets. A peer that is not listed is let in, because under WSL
//! the browser runs outside of Linux.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::MetadataExt;

/// An IPv6 socket can connect to an IPv4 address too.
const TABLES: [&str; 2] = ["/proc/net/tcp", "/proc/net/tcp6"];
/// It can read every file anyway, and forwards connections for WSL.
const ROOT: u32 = 0;

pub(crate) fn is_other_user(stream: &TcpStream) -> io::Result<bool> {
    let Some(peer) = owner(stream.peer_addr()?, stream.local_addr()?) else { return Ok(false) };
    let own = std::fs::metadata("/proc/self")?.uid();

    Ok(peer != own && peer != ROOT)
}

/// The user whose socket is connected from one IPv4 address to another.
fn owner(from: SocketAddr, to: SocketAddr) -> Option<u32> {
    let [from, to] = [in_table(from)?, in_table(to)?];
    let tables = TABLES.into_iter().flat_map(File::open);
    let mut lines = tables.flat_map(|table| BufReader::new(table).lines().map_while(Result::ok));

    lines.find_map(|line| {
        let columns = Vec::from_iter(line.split_ascii_whitespace());
        let [_, local, remote, _, _, _, _, user, ..] = columns[..] else { return None };
        user.parse().ok().filter(|_| local.ends_with(&from) && remote.ends_with(&to))
    })
}

/// An address as the tables write it. Its IPv6 form ends with the same text.
fn in_table(address: SocketAddr) -> Option<String> {
    let SocketAddr::V4(address) = address else { return None };
    Some(format!("{:08X}:{:04X}", u32::from_ne_bytes(address.ip().octets()), address.port()))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::net::TcpListener;
    use std::os::fd::AsFd;

    use super::*;

    #[test]
    fn a_connection_belongs_to_the_owner_of_the_peers_socket() {
        let own = std::fs::metadata("/proc/self").unwrap().uid();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (stream, peer) = listener.accept().unwrap();

        assert_eq!(owner(peer, stream.local_addr().unwrap()), Some(own));
        assert!(!is_other_user(&stream).unwrap());

        // Only root can give a socket away.
        if own == ROOT {
            std::os::unix::fs::fchown(client.as_fd(), Some(65_534), None).unwrap();
            assert!(is_other_user(&stream).unwrap());
        }
    }
}
