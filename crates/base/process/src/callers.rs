//! Which server has opened a connection?
//!
//! PROBLEM     The members of etcd tell one another their addresses, so all of them reach a server
//!             at the same one. To cut a link, the caller must be known.
//! IDEA        Linux lists each connection with the number of its socket, and the sockets of each
//!             process. A process belongs to the server from which it descends.

use std::fs;
use std::path::Path;

use crate::tree::{Process, Processes};

const TABLES: [&str; 2] = ["/proc/net/tcp", "/proc/net/tcp6"];

/// Whether this system tells who has opened a connection.
pub fn knows_callers() -> bool {
    Path::new(TABLES[0]).exists()
}

/// The place of the process group that has the connection from one port to the other.
pub fn caller(from: u16, to: u16, groups: &[Option<u32>]) -> Option<usize> {
    let socket = TABLES.iter().find_map(|it| socket(&fs::read_to_string(it).ok()?, from, to))?;
    let has_socket = |process: &Process| {
        let files =
            fs::read_dir(format!("/proc/{}/fd", process.id)).into_iter().flatten().flatten();
        let mut targets = files.filter_map(|file| fs::read_link(file.path()).ok());
        targets.any(|target| target == Path::new(&socket))
    };
    let all = Processes::now();
    groups.iter().position(|group| group.is_some_and(|group| all.of(group).iter().any(has_socket)))
}

/// The name of the socket with these ports, as the list of a process's files has it.
fn socket(table: &str, from: u16, to: u16) -> Option<String> {
    let [from, to] = [from, to].map(|port| format!(":{port:04X}"));
    table.lines().find_map(|line| {
        let mut columns = line.split_ascii_whitespace();
        let is_it = columns.nth(1)?.ends_with(&from) && columns.next()?.ends_with(&to);
        let inode = is_it.then(|| columns.nth(6))?.filter(|inode| *inode != "0")?;
        Some(format!("socket:[{inode}]"))
    })
}
