//! What a node can be expected to know, given the faults that have happened.
//!
//! RULES       1. A node that has not worked has missed news. It gets the deadline to catch up, and
//!                one period for each node, in which it can probe them all.
//!             2. A node that is cut off declares all others dead, and tells them so afterwards. So
//!                after a fault of the network, all nodes get this time. The exception is one bad
//!                link in a cluster without other faults.
//!             3. The same holds if many nodes fail at once: a small message has too little room.

use std::collections::BTreeSet;
use std::time::Duration;

use splitbrain_core::{Fault, Injection, LinkFault, NodeId, Target, Time};
use splitbrain_sim::cut_links;

use super::{DEADLINE, PERIOD, SHORT_PAUSE};

/// The number of nodes that may fail within one deadline before rule 3 applies.
const AT_ONCE_MAX: usize = 3;

/// The time between two moments, both included.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) from: Time,
    pub(super) to: Time,
}

/// The faults of a run, by what they mean for the lists.
pub(super) struct Truth {
    troubles: Vec<(NodeId, Trouble, Span)>,
    /// The times after which all nodes must catch up.
    disruptions: Vec<Span>,
    catching_up: Duration,
}

/// What has happened to a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Trouble {
    Crash,
    /// It is up, but may be too slow to show it.
    Stall,
    ShortPause,
}

/// What the lists must say about a node.
pub(super) enum Expected {
    /// It has been down since this time.
    Absent(Time),
    /// It may be in a list or not.
    Either,
    /// The last reason to remove it ended at this time.
    Back(Time),
    /// There never was a reason to remove it.
    Present,
}

impl Span {
    fn of(fault: &Injection) -> Self {
        Self { from: fault.at, to: fault.ends() }
    }

    /// Whether `other` overlaps this span, or the time `after` it.
    fn reaches(self, other: Self, after: Duration) -> bool {
        self.from <= other.to && other.from.since(self.to) <= after
    }
}

impl Truth {
    /// `faults` has the earliest fault first.
    pub(super) fn new(faults: &[Injection], nodes: u16) -> Self {
        let catching_up = DEADLINE + PERIOD * u32::from(nodes);
        let mut truth = Self { troubles: Vec::new(), disruptions: Vec::new(), catching_up };
        let mut links = Vec::new();
        for fault in faults {
            let span = Span::of(fault);
            match &fault.fault {
                Fault::Clock { .. } | Fault::Link { fault: LinkFault::Duplicate(_), .. } => {}
                Fault::Crash { target, .. } => truth.add(target, Trouble::Crash, span),
                Fault::Pause { target } if fault.lasts <= SHORT_PAUSE => {
                    truth.add(target, Trouble::ShortPause, span);
                }
                Fault::Pause { target }
                | Fault::Slow { target, .. }
                | Fault::Disk { target, .. } => {
                    truth.add(target, Trouble::Stall, span);
                }
                other => links.push((only_link(other, nodes), span)),
            }
        }
        for &(link, span) in &links {
            let others = links.iter().filter(|(other, _)| *other != link).map(|(_, span)| span);
            let mut others = others.chain(truth.troubles.iter().map(|(_, _, span)| span));
            if link.is_none() || others.any(|other| other.reaches(span, catching_up)) {
                truth.disruptions.push(span); // rule 2
            }
        }
        truth
    }

    /// Whether nothing keeps this node from answering.
    pub(super) fn can_answer(&self, node: NodeId, asked: Span) -> bool {
        !self.troubles_of(node).any(|(_, span)| span.reaches(asked, PERIOD))
    }

    /// Whether this node has had the time to catch up.
    pub(super) fn can_know(&self, node: NodeId, asked: Span) -> bool {
        !self.excuses(node).any(|span| span.reaches(asked, self.catching_up))
    }

    /// What a node that has caught up must say about `member`.
    pub(super) fn expected(&self, member: NodeId, asked: Span) -> Expected {
        if let Some(crash) = self.crash(member, asked)
            && asked.from.since(crash.from) >= DEADLINE
        {
            return Expected::Absent(crash.from);
        }
        let begun = self.excuses(member).filter(|span| span.from <= asked.to);
        match begun.map(|span| span.to).max() {
            None => Expected::Present,
            Some(end) if asked.from.since(end) >= DEADLINE => Expected::Back(end),
            Some(_) => Expected::Either,
        }
    }

    /// The crash that keeps this node down during the whole request.
    pub(super) fn crash(&self, node: NodeId, asked: Span) -> Option<Span> {
        let crashes = self.troubles_of(node).filter(|(trouble, _)| *trouble == Trouble::Crash);
        crashes.map(|(_, span)| span).find(|span| span.from <= asked.from && asked.to <= span.to)
    }

    /// The times in which this node may have missed news, or may have seemed dead.
    fn excuses(&self, node: NodeId) -> impl Iterator<Item = Span> {
        let own = self.troubles_of(node).filter(|(trouble, _)| *trouble != Trouble::ShortPause);
        own.map(|(_, span)| span).chain(self.disruptions.iter().copied())
    }

    fn troubles_of(&self, node: NodeId) -> impl Iterator<Item = (Trouble, Span)> {
        let own = self.troubles.iter().filter(move |(hit, ..)| *hit == node);
        own.map(|(_, trouble, span)| (*trouble, *span))
    }

    fn add(&mut self, target: &Target, mut trouble: Trouble, span: Span) {
        let Target::Node(node) = *target else { return self.disruptions.push(span) };
        let recent = self.troubles.iter().filter(|(_, _, other)| other.reaches(span, DEADLINE));
        let mut hit: BTreeSet<NodeId> = recent.map(|(node, ..)| *node).collect();
        // Short pauses that follow one another may look like a long one.
        if !hit.insert(node) && trouble == Trouble::ShortPause {
            trouble = Trouble::Stall;
        }
        if hit.len() > AT_ONCE_MAX {
            // The returns are as much news as the failures.
            self.disruptions.extend([span.from, span.to].map(|at| Span { from: at, to: at }));
        }
        self.troubles.push((node, trouble, span));
    }
}

/// The ends of the only link that a fault hits, if a third node can connect them.
fn only_link(fault: &Fault, nodes: u16) -> Option<[NodeId; 2]> {
    /// Only a list with an invented node makes a cluster larger. Its links would fill the memory.
    const NODES_MAX: u16 = 1_024;
    let links = match fault {
        _ if !(3..=NODES_MAX).contains(&nodes) => return None,
        // Without its target, the isolation of a node cuts no link, so it is no single link either.
        Fault::Partition { cut, .. } => cut_links(cut, nodes, |_| None),
        Fault::Link { from, to, .. } if from.len() == 1 && to.len() == 1 => vec![(from[0], to[0])],
        _ => return None,
    };
    let mut ends = links.into_iter().map(|(from, to)| [from.min(to), from.max(to)]);
    ends.next().filter(|first| ends.all(|other| other == *first))
}
