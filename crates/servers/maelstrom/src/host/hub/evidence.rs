//! The evidence that faults took effect, and the nodes' tracebacks.
//!
//! RULES       A partition takes effect if it stops a message. A kill takes effect if all processes
//!             of the node end. They share the node's stderr, so a pipe that stays open shows a
//!             survivor. Whether a paused node was silent is in the history.

use std::collections::BTreeMap;
use std::io::{self, Read as _};
use std::process::ChildStderr;
use std::time::{Duration, Instant};

use splitbrain_core::account::Account;
use splitbrain_core::workload::Workload;
use splitbrain_core::{FaultKind, NodeId};

use super::Hub;
use crate::effect::{Effect, PARTITION, PAUSE, Tally};
use crate::host::{TestOptions, Traceback};

/// What must be collected before the programs are stopped.
pub(crate) struct Observed {
    pub(crate) effects: Vec<Effect>,
    pub(crate) tracebacks: Vec<Traceback>,
    pub(crate) account: Account,
}

/// How long the host waits for killed processes at the end of the run.
const DEATH_MAX: Duration = Duration::from_secs(3);

/// What the host knows about the effects of the faults so far.
pub(super) struct Evidence {
    pub(super) tally: Tally,
    /// The number of messages that partitions have stopped.
    pub(super) cut_messages: u64,
    /// For each partition, this number at its beginning.
    cut_before: BTreeMap<usize, u64>,
    /// The partitions that have stopped no message.
    idle: Vec<usize>,
    /// For each kill, the stderr of its node, until all writers have ended.
    pipes: Vec<(usize, ChildStderr)>,
}

impl Evidence {
    pub(super) fn new(options: &TestOptions) -> Self {
        let mut tally = Tally::default();
        for kind in &options.nemesis {
            let otherwise = match kind {
                FaultKind::Partition => "a single node cannot be partitioned",
                _ => "no fault started during the run; try a shorter --fault-interval",
            };
            tally.expect(name(*kind), otherwise);
        }
        let (cut_before, idle, pipes) = Default::default();
        Self { tally, cut_messages: 0, cut_before, idle, pipes }
    }

    /// Forgets the pipes to which nobody can write any more.
    pub(super) fn look_for_survivors(&mut self) {
        let mut chunk = [0; 16 << 10];
        self.pipes.retain_mut(|(_, pipe)| match pipe.read(&mut chunk) {
            Ok(length) => length > 0,
            Err(error) => {
                matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted)
            }
        });
    }
}

impl<W: Workload> Hub<'_, W> {
    /// Notes that a fault is about to hit this node, or the network.
    pub(super) fn note_begin(&mut self, fault: usize, node: Option<NodeId>) {
        let (kind, now) = (self.faults[fault].fault.kind(), self.clock());
        let named = node.map(|node| (node, self.names.of(node).into()));
        self.evidence.tally.begin(name(kind), named, now);
        match node {
            None => _ = self.evidence.cut_before.insert(fault, self.evidence.cut_messages),
            Some(node) if self.machines[node.index()].process.is_none() => {
                self.evidence
                    .tally
                    .miss(fault, "the target node was down; try a longer --time-limit");
            }
            Some(_) => {}
        }
    }

    /// Notes that the process group of a node was killed.
    pub(super) fn note_kill(&mut self, fault: usize, node: NodeId) {
        let process = self.machines[node.index()].process.as_mut();
        self.evidence.pipes.extend(process.and_then(|it| it.stderr.take()).map(|it| (fault, it)));
    }

    /// Notes that a fault is about to end.
    pub(super) fn note_end(&mut self, fault: usize) {
        let (now, evidence) = (self.clock(), &mut self.evidence);
        evidence.tally.end(fault, now);
        if evidence.cut_before.remove(&fault) == Some(evidence.cut_messages) {
            evidence.idle.push(fault);
        }
    }

    /// The effects and the tracebacks, at the end of the run.
    pub(crate) fn observed(&mut self) -> Observed {
        let mut tracebacks = Vec::new();
        for node in self.nodes() {
            self.read_stderr(node);
            let machine = &self.machines[node.index()];
            tracebacks
                .extend(machine.traceback_at.zip(machine.words.traceback(self.names.of(node))));
        }
        tracebacks.sort_by_key(|(at, _)| *at);
        let deadline = Instant::now() + DEATH_MAX;
        while !self.evidence.pipes.is_empty() && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(2));
            self.evidence.look_for_survivors();
        }
        let mut tally = std::mem::take(&mut self.evidence.tally);
        for (fault, _) in &self.evidence.pipes {
            tally.miss(*fault, "a detached child process of the node survived the kill");
        }
        let why = if self.traffic.between_nodes == 0 {
            "splitbrain saw no messages between nodes. If that is expected, test without \
             partitions"
        } else {
            "no message was sent across a partition; try a higher --rate or a longer --time-limit"
        };
        self.evidence.idle.iter().for_each(|fault| tally.miss(*fault, why));
        Observed {
            account: Account { errors: self.clients.errors.clone(), ..Account::default() },
            effects: tally.finish(self.clients.history()),
            tracebacks: tracebacks.into_iter().map(|(_, traceback)| traceback).collect(),
        }
    }
}

/// The name of a kind in the option `--faults`.
const fn name(kind: FaultKind) -> &'static str {
    match kind {
        FaultKind::Crash => "kill",
        FaultKind::Pause => PAUSE,
        _ => PARTITION,
    }
}
