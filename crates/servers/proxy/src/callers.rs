//! Finds out which server has opened a connection, on Linux.
//!
//! The members of etcd tell one another their addresses, so all of them reach a server at the same
//! one. To cut a link, the proxy must know the caller. Linux lists each connection with its
//! socket's inode, and the sockets of each process. A process belongs to the server from which it
//! descends.
//!
//! Reading these lists takes milliseconds, during which the proxy forwards nothing. Servers react
//! to that silence by connecting again, so one snapshot must serve all waiting connections.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use splitbrain_process::Processes;

use crate::socket_table::{self, socket_inode};

/// The index of the process group that owns each connection, by its local and remote ports.
#[derive(Debug)]
pub struct Callers(BTreeMap<(u16, u16), usize>);

impl Callers {
    /// Whether this system tells who has opened a connection.
    pub fn are_known() -> bool {
        Path::new("/proc/net/tcp").exists()
    }

    /// Lists the connections that these process groups have open.
    pub fn now(groups: &[Option<u32>]) -> Self {
        let (table, processes) = (socket_table::open(), Processes::now());

        let mut owners = BTreeMap::new();
        for (index, group) in groups.iter().enumerate() {
            for process in group.iter().flat_map(|group| processes.of(*group)) {
                let files = fs::read_dir(format!("/proc/{}/fd", process.id)).into_iter().flatten();
                owners.extend(files.filter_map(socket_inode).map(|inode| (inode, index)));
            }
        }

        let owned = table.iter().filter_map(|entry| {
            let ports = (entry.local.port(), entry.remote.port());
            Some((ports, *owners.get(&entry.inode)?))
        });
        Self(owned.collect())
    }

    /// The index of the process group that has connected from one port to the other.
    pub fn find(&self, from: u16, to: u16) -> Option<usize> {
        self.0.get(&(from, to)).copied()
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::net::{TcpListener, TcpStream};
    use std::os::fd::OwnedFd;
    use std::process::Command;

    use splitbrain_process::Group;

    use super::*;

    #[test]
    fn one_snapshot_knows_the_caller_of_each_connection() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let streams = [(); 3].map(|()| TcpStream::connect(address).unwrap());
        let ports = streams.each_ref().map(|stream| stream.local_addr().unwrap().port());
        let [first, second, _stranger] = streams;
        let servers = [first, second].map(|stream| {
            Group::spawn(Command::new("sleep").arg("600").stdin(OwnedFd::from(stream))).unwrap()
        });

        let groups = [Some(servers[0].child.id()), None, Some(servers[1].child.id())];
        let callers = Callers::now(&groups);

        assert_eq!(ports.map(|port| callers.find(port, address.port())), [Some(0), Some(2), None]);
    }
}
