//! Watches the protocol itself: the statuses that replicas report, and the terms in messages.
//!
//! IDEA        The program brings the judge of its statuses. So the simulator knows no protocol,
//!             and only says what a handler has reported, and when that is on the disk.
//! READ NEXT   terms.rs

use splitbrain_core::consensus::Observer;
use splitbrain_core::{Finding, NodeId, Verdict};

use super::terms::Terms;
use super::{RUNAWAY, World};
use crate::run::cluster::{Act, Cluster, Input};
use crate::run::recorder::{Cause, event_id};
use crate::{Duty, Recipe};

/// A few clients never need so many bytes in a second. With large messages, a flood would take
/// minutes to reach the limit of events.
const FLOOD_BYTES: u64 = 32 << 20;
const SECOND: u64 = 1_000_000_000;

pub(super) struct Protocol {
    observer: Option<Box<dyn Observer>>,
    terms: Option<Terms>,
    /// The beginning of the present second, and the messages and the bytes that were sent in it.
    sent: (u64, u64, u64),
}

impl Protocol {
    /// `None` if there is nothing to watch.
    pub(super) fn new(recipe: &Recipe, cluster: &dyn Cluster) -> Option<Box<Self>> {
        let terms = recipe.duties.contains(&Duty::KeepTerms).then(|| Terms::new(recipe));
        let observer = cluster.observer();
        (observer.is_some() || terms.is_some())
            .then(|| Box::new(Self { observer, terms, sent: (0, 0, 0) }))
    }
}

impl World<'_> {
    #[cold]
    pub(super) fn observe_input(&mut self, node: NodeId, input: Input) {
        if let Some(terms) = self.protocol.as_mut().and_then(|it| it.terms.as_mut()) {
            terms.on_input(&*self.cluster, self.hosts[node.index()].role, input);
        }
    }

    /// Looks at a handler that has run, before any of its effects has happened.
    #[cold]
    pub(super) fn observe_handler(&mut self, node: NodeId, acts: &[Act], event: Cause) {
        let at = (self.time(), event_id(event));
        let Some(Protocol { observer, terms, sent }) = self.protocol.as_deref_mut() else { return };
        if let Some(terms) = terms {
            terms.on_handler(&*self.cluster, node, acts, at);
        }
        let Some(observer) = observer else { return };
        observer.on_reports(node, at, self.cluster.statuses(node));
        if self.now - sent.0 >= SECOND {
            *sent = (self.now, 0, 0);
        }
        for act in acts {
            if let Act::Send { bytes, .. } = act {
                (sent.1, sent.2) = (sent.1 + 1, sent.2 + bytes);
            }
        }
        let (_, messages, bytes) = *sent;
        if bytes > FLOOD_BYTES && self.users.is_none() && !self.stopped {
            let sentence = format!(
                "the run did not terminate: the nodes sent {messages} messages ({} MB) within \
                 one second, ending at {}",
                bytes >> 20,
                at.0
            );
            self.report(Finding::new(RUNAWAY, sentence));
            self.stopped = true;
        }
    }

    #[cold]
    pub(super) fn observe_end_of_handler(&mut self, node: NodeId) {
        let (now, is_up) = (self.time(), self.hosts[node.index()].up);
        let Some(protocol) = self.protocol.as_deref_mut().filter(|_| is_up) else { return };
        protocol.terms.iter_mut().for_each(|terms| terms.on_synced(node));
        if let Some(observer) = &mut protocol.observer {
            observer.on_synced(node);
            // A reader of the stage wants to see what follows.
            self.stopped |= observer.has_seen_enough(now) && self.moves.is_empty();
        }
    }

    #[cold]
    pub(super) fn observe_crash(&mut self, node: NodeId, event: Cause) {
        let at = (self.time(), event_id(event));
        let Some(Protocol { observer, terms, .. }) = self.protocol.as_deref_mut() else { return };
        observer.iter_mut().for_each(|observer| observer.on_crash(node, at));
        terms.iter_mut().for_each(|terms| terms.on_crash(node, at));
    }

    /// A broken rule of the protocol comes first: it is the cause of what clients see. A term in a
    /// message says less than a node's own assertion, and comes last.
    pub(super) fn report_broken_protocol(&mut self) {
        let Some(Protocol { observer, terms, .. }) = self.protocol.as_deref() else { return };
        let needs_leader =
            self.recipe.duties.contains(&Duty::BeElected) && self.findings.is_empty();
        let found = observer.iter().flat_map(|it| it.findings(self.time(), needs_leader));
        let found: Vec<Finding> = found.collect();
        self.findings.splice(..0, found);
        self.findings.extend(terms.iter().filter_map(Terms::finding));
    }

    /// If the nodes need only elect a leader, their statuses are all that can be judged.
    pub(super) fn verdict_without_clients(&self) -> Option<Verdict> {
        self.recipe.duties.contains(&Duty::OnlyElect).then(|| {
            let is_silent = self.protocol.as_ref().is_none_or(|it| it.observer.is_none());
            let undecided = is_silent.then(|| "no node reports a `Status`".to_owned());
            Verdict { undecided: Vec::from_iter(undecided), ..Verdict::default() }
        })
    }

    /// What the statuses say about a cluster that does not answer.
    pub(super) fn why_it_stands_still(&self, verdict: &Verdict) -> Option<String> {
        let first = verdict.findings.first().filter(|it| it.id.starts_with("LIVE-"));
        first.and(self.protocol.as_ref()?.observer.as_ref())?.standstill()
    }
}
