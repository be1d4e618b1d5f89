//! The disk of a server before its start: what is on it, and what an operator's options add.

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::{Configuration, Entry, Index, LogId, Payload, Snapshot, Term};
use splitbrain_core::NodeId;

use super::super::machine::{Command, Machine};
use super::super::membership::{Addresses, Invitation};
use super::super::values::Pair;
use super::saving::{Earlier, Frozen, Saved};
use super::{Disk, Durable, Record, Store};
use crate::Address;

/// What a server may lack of the data that it has promised to keep, from little to much.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Gap {
    /// Its folder is a copy: the original may have gone on.
    Copy,
    /// The end of its log is lost.
    End,
    /// Its folder was empty.
    All,
}

/// What is on a disk.
#[derive(Default)]
pub(super) struct Found {
    pub(super) snapshot: Snapshot,
    pub(super) machine: Machine,
    pub(super) log: Vec<(Index, Entry<Command>)>,
    pub(super) addresses: Addresses,
    /// The values of a state whose end is missing.
    pieces: Machine,
}

impl Store {
    /// Prepares the empty disk of a server that joins a running cluster.
    pub(crate) fn prepare(disk: &mut Disk, invitation: Invitation) {
        let Invitation { is_new, founders, addresses } = invitation;
        disk.append(if is_new { Record::Member } else { Record::Newcomer });
        disk.append(Record::Addresses(addresses));
        disk.append(Record::Base(Snapshot::initial(Configuration::of(founders)), Vec::new()));
    }

    /// Whether this disk has the members of the cluster.
    pub(crate) fn knows_members(disk: &Disk) -> bool {
        disk.log().iter().any(|record| matches!(record, Record::Base(..) | Record::Saved(_)))
    }

    /// The addresses on this disk.
    pub(crate) fn addresses_on(disk: &Disk) -> Addresses {
        let addresses = disk.log().iter().rev().find_map(|record| match record {
            Record::Addresses(addresses) => Some(addresses.clone()),
            _ => None,
        });
        addresses.unwrap_or_default()
    }

    /// What this disk may lack.
    pub(crate) fn gap_on(disk: &Disk) -> Option<Gap> {
        disk.log().iter().fold(None, |gap, record| match record {
            Record::Newcomer => Some(Gap::All),
            Record::Gap(new) => gap.max(Some(*new)),
            Record::Member => None,
            _ => gap,
        })
    }

    /// The state after all entries on this disk.
    pub(crate) fn state_on(disk: &Disk) -> Machine {
        let Found { mut machine, log, .. } = recover(disk.log());
        for (index, entry) in log {
            if let Payload::Command(command) = &entry.payload {
                machine.apply(index, command);
            }
        }
        machine
    }

    /// Makes this server the only member of its cluster, with all entries of its log. It may have
    /// a new address.
    ///
    /// # Errors
    /// If it has not got the data from the others yet.
    pub(crate) fn leave_others(
        disk: &mut Disk,
        me: NodeId,
        address: &Address,
    ) -> Result<(), &'static str> {
        let Found { snapshot, log, mut addresses, .. } = recover(disk.log());
        if !Self::knows_members(disk) || Self::gap_on(disk) == Some(Gap::All) {
            return Err("this directory is missing data: use another server's directory");
        }
        let last = log.last().map_or(snapshot.last_included.index, |(index, _)| *index);
        let term = disk.get().current_term;
        let alone = Payload::Configuration(Box::new(Configuration::of([me])));
        disk.append(Record::Entry(last.next(), Entry { term, payload: alone }));
        addresses.retain(|node, _| *node == me);
        if !address.is_unspecified() {
            addresses.insert(me, address.clone());
            let payload = Payload::Command(Command::Addresses(addresses.clone()));
            disk.append(Record::Entry(last.next().next(), Entry { term, payload }));
        }
        disk.append(Record::Addresses(addresses));
        disk.append(Record::Member);
        Ok(())
    }

    /// Writes the state of a new cluster with this one server and these values. `sync` is called
    /// after each piece.
    pub(crate) fn fill<E>(
        disk: &mut Disk,
        me: NodeId,
        pieces: Vec<Vec<Pair>>,
        mut sync: impl FnMut(&mut Disk) -> Result<(), E>,
    ) -> Result<(), E> {
        // No log reaches back to the beginning, so a server that joins gets the state.
        let at = LogId { term: Term(1), index: Index(1) };
        disk.set(Durable { current_term: at.term, ..Durable::default() });
        disk.append(Record::Begin(at));
        for piece in pieces {
            disk.append(Record::Piece(piece));
            sync(disk)?;
        }
        let mut machine = Machine::default();
        machine.members.restored(&Configuration::of([me]));
        let saved = Saved::new(&Frozen { at, machine }, Earlier::Gone);
        disk.append(Record::Member);
        disk.append(Record::Saved(Box::new(saved)));
        sync(disk)
    }
}

/// Reads the records of a disk (rule 3 of node.rs).
pub(super) fn recover(records: &[Record]) -> Found {
    let mut found = Found::default();
    for record in records {
        match record {
            Record::Base(base, after) => {
                let machine = Machine::from_bytes(&base.data);
                found.machine = machine.unwrap_or_else(|why| panic!("{why}"));
                found.machine.members.restored(&base.configuration);
                found.snapshot = Snapshot { data: Vec::new(), ..base.clone() };
                found.log.clone_from(after);
            }
            Record::Entry(index, entry) => {
                while found.log.last().is_some_and(|(last, _)| last >= index) {
                    found.log.pop();
                }
                found.log.push((*index, entry.clone()));
            }
            Record::Begin(_) => found.pieces = Machine::default(),
            Record::Piece(pairs) => found.pieces.take(pairs.clone()),
            Record::Saved(saved) => {
                found.machine = std::mem::take(&mut found.pieces);
                found.machine.complete(saved.rest.clone());
                found.snapshot = saved.snapshot();
                let is_covered = |(index, _): &(Index, _)| *index <= saved.at.index;
                let covered = match saved.earlier {
                    Earlier::Continue => found.log.partition_point(is_covered),
                    Earlier::Gone => found.log.len(),
                };
                found.log.drain(..covered);
            }
            Record::Addresses(addresses) => found.addresses.clone_from(addresses),
            Record::Newcomer | Record::Gap(_) | Record::Member => {}
        }
    }
    found
}
