//! The processes of a program: those in its group, and all that descend from them.
//!
//! PROBLEM     The children of PostgreSQL each begin a group of their own. A signal to the group of
//!             the server stops one process, and the others go on committing.
//! CAVEATS     A process that has left the group and whose parent has ended is not found.

use std::collections::BTreeSet;
use std::process::Command;

/// A process of this machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Process {
    /// Its id.
    pub id: u32,
    parent: u32,
    pub(crate) group: u32,
    /// The letter of its state, as in `ps`.
    pub(crate) state: char,
}

/// All processes of this machine at one moment.
#[derive(Debug)]
pub struct Processes(Vec<Process>);

impl Process {
    /// Whether it runs no code now: it is stopped or dead, or must first leave the kernel.
    pub(crate) const fn stands(self) -> bool {
        matches!(self.state, 'T' | 't' | 'Z' | 'X' | 'D' | 'U')
    }

    /// Reads the id, the state, the parent and the group.
    fn of<'a>(mut fields: impl Iterator<Item = &'a str>) -> Option<Self> {
        let (id, state) = (fields.next()?.parse().ok()?, fields.next()?.chars().next()?);
        Some(Self {
            id,
            state,
            parent: fields.next()?.parse().ok()?,
            group: fields.next()?.parse().ok()?,
        })
    }
}

impl Processes {
    /// Lists them. Linux may have no `ps`, and other systems have no `/proc`.
    pub fn now() -> Self {
        if !cfg!(target_os = "linux") {
            let ps = Command::new("ps").args(["-A", "-o", "pid=,stat=,ppid=,pgid="]).output();
            let text = ps.map(|ps| ps.stdout).unwrap_or_default();
            let line = |line: &str| Process::of(line.split_whitespace());
            return Self(String::from_utf8_lossy(&text).lines().filter_map(line).collect());
        }
        let process = |entry: std::fs::DirEntry| {
            let id = entry.file_name().into_string().ok().filter(|it| it.parse::<u32>().is_ok())?;
            let stat = std::fs::read(entry.path().join("stat")).ok()?;
            // The other fields follow the name, which is in brackets [proc(5)].
            let stat = String::from_utf8_lossy(&stat);
            Process::of([&*id].into_iter().chain(stat.rsplit_once(") ")?.1.split(' ')))
        };
        Self(
            std::fs::read_dir("/proc")
                .into_iter()
                .flatten()
                .flatten()
                .filter_map(process)
                .collect(),
        )
    }

    /// The processes of the program that has begun this group. Parents come before their children.
    pub fn of(&self, group: u32) -> Vec<Process> {
        let (mut tree, mut ids) = (Vec::new(), BTreeSet::new());
        loop {
            let is_inside =
                |it: &&Process| it.id == group || it.group == group || ids.contains(&it.parent);
            let known = tree.len();
            tree.extend(self.0.iter().filter(is_inside).filter(|it| !ids.contains(&it.id)));
            if tree.len() == known {
                return tree;
            }
            ids.extend(tree[known..].iter().map(|it: &Process| it.id));
        }
    }
}
