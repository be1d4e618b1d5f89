//! The view service, the chain, and the primary with its backups.

mod chain;
mod primary;
mod service;

use splitbrain_algorithms::views::replica::{Entry, Place};
use splitbrain_algorithms::views::service::{Member, View};
use splitbrain_core::workload::lin_kv::Request;
use splitbrain_core::{NodeId, RequestId};

const fn id(sequence: u32) -> RequestId {
    RequestId { client: 7, sequence }
}

const fn write(value: u64) -> Request {
    Request::Write { key: 0, value }
}

const READ: Request = Request::Read { key: 0 };

/// Writes from clients of node 0: of value 1 first, then 2, and so on.
fn history(length: u32) -> Vec<Entry> {
    let entry = |sequence| Entry {
        gateway: NodeId(0),
        id: id(sequence),
        request: write(u64::from(sequence)),
    };
    (1..=length).map(entry).collect()
}

/// A view with these nodes, each with the view in which it was added.
fn view<const N: usize>(number: u64, members: [(u16, u64); N]) -> View {
    let member = |(node, since)| Member { node: NodeId(node), since };
    View { number, members: members.into_iter().map(member).collect() }
}

/// A crash during a view change never leaves a replica falsely claiming a complete history.
#[test]
fn history_is_marked_incomplete_before_it_is_deleted() {
    for kept in 0..=3 {
        let mut disk = splitbrain_algorithms::views::replica::Disk::default();
        disk.set(Place { view: View::first(4), whole: true });
        history(2).into_iter().for_each(|entry| disk.append(entry));
        splitbrain_core::Disk::sync(&mut disk, 3);
        assert!(!Place::enter(&mut disk, NodeId(2), view(3, [(1, 1), (2, 3)])));
        splitbrain_core::Disk::crash(&mut disk, kept, false);
        let has_all = disk.log().len() == 2;
        assert!(has_all || !disk.get().whole, "after {kept} writes: {disk:?}");
    }
}
