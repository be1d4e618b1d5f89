//! The effect of faults on real processes: which of them hit, and which missed.
//!
//! PROBLEM     A program passes every partition if its messages take another way, and every power
//!             cut if its files are elsewhere. Such a pass says nothing about the program.
//! IDEA        Whoever injects a fault also looks for its effect, and notes a miss with its reason.
//!             A kind of fault that never hit leaves the verdict unknown.
//! RULES       1. A fault misses only for a reason that was observed. A slow machine is no such
//!                reason.
//!             2. Partitions may miss a program that is right to send nothing to its other nodes.
//!                Its pass says that they were not tested.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Serialize;
use splitbrain_checkers::Judge;
use splitbrain_core::fault_names::FaultName;
use splitbrain_core::workload::Workload;
use splitbrain_core::{ErrorCode, History, NodeId, Operation, Outcome, Time, remark};

/// The kind of fault that suspends a node.
pub const PAUSE: &str = "pause";
/// The kind of fault that cuts the links between nodes.
pub(crate) const PARTITION: &str = "partition";
/// A signal may need this time to stop all threads of a process.
const SIGNAL_GRACE: Duration = Duration::from_millis(100);

/// What the faults of one kind have done in a run. A fault that hits three nodes counts three
/// times.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Effect {
    /// The kind, such as `kill`.
    pub kind: &'static str,
    /// The number of faults that began.
    pub begun: u64,
    /// The number of faults that took effect.
    pub hit: u64,
    /// The names of the nodes that were hit. A fault of the network has none.
    pub nodes: BTreeSet<String>,
    /// The largest number of nodes that were hit at the same time.
    pub at_once: usize,
    /// If none took effect: the reason.
    pub why: Option<String>,
}

impl Effect {
    /// The kind as reports show it. JSON has `kind` itself, which scripts match on.
    pub fn label(&self) -> &'static str {
        match self.kind {
            "lost folder" => "disk wipe",
            kind => FaultName::find(kind).map_or(kind, FaultName::as_str),
        }
    }
}

/// What is known of a test in which no partition has stopped a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct IdlePartitions {
    /// Whether any partition began.
    pub has_begun: bool,
    /// Whether a node sent a message to a node.
    pub has_messages: bool,
    /// Whether a node called a service, such as `lin-kv`. No partition cuts a service off.
    pub has_services: bool,
}

impl IdlePartitions {
    /// Why the program may pass all the same (rule 2); `None` if the verdict is unknown.
    pub const fn excuse<W: Judge>(self) -> Option<&'static str> {
        if !W::NEEDS_MESSAGES && (self.has_begun || !self.has_messages) {
            Some("the workload needs no messages")
        } else if self.has_services && !self.has_messages {
            Some("the nodes only talk to built-in services")
        } else {
            None
        }
    }

    /// The same as a remark.
    pub fn remark<W: Judge>(self) -> Option<(String, String)> {
        Some((remark::NOT_TESTED.into(), format!("partitions: {}", self.excuse::<W>()?)))
    }
}

/// The faults of a run while it is under way. They are numbered from zero, as they begin.
#[derive(Debug, Default)]
pub struct Tally {
    /// The kinds that were asked for, each with the reason for the case that none begins.
    expected: Vec<(&'static str, String)>,
    strikes: Vec<Strike>,
}

#[derive(Debug)]
struct Strike {
    kind: &'static str,
    /// The node as the history has it, and its name.
    node: Option<(NodeId, String)>,
    from: Time,
    to: Time,
    /// Why it had no effect.
    miss: Option<String>,
}

/// What the clients have seen of a paused node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Seen {
    Silence,
    Answer,
    Nothing,
}

/// The reasons for an unknown verdict: a sentence for the kinds that never took effect. Kinds with
/// the same reason share their sentence.
pub fn undecided<'a>(effects: impl IntoIterator<Item = &'a Effect>) -> Vec<String> {
    let mut reasons: Vec<(&str, Vec<&str>)> = Vec::new();
    for effect in effects {
        let Some(why) = effect.why.as_deref() else { continue };
        match reasons.iter_mut().find(|(known, _)| *known == why) {
            Some((_, kinds)) => kinds.push(effect.label()),
            None => reasons.push((why, vec![effect.label()])),
        }
    }
    let sentence = |(why, kinds): (&str, Vec<&str>)| match &kinds[..] {
        [head @ .., last] if !head.is_empty() => {
            format!("no {} or {last} took effect: {why}", head.join(", "))
        }
        _ => format!("no {} took effect: {why}", kinds.concat()),
    };
    reasons.into_iter().map(sentence).collect()
}

impl Tally {
    /// Notes that a kind was asked for. `otherwise` is the reason if no such fault begins.
    pub fn expect(&mut self, kind: &'static str, otherwise: impl Into<String>) {
        if self.expected.iter().all(|(known, _)| *known != kind) {
            self.expected.push((kind, otherwise.into()));
        }
    }

    /// Notes the next fault, and returns its number. It is a hit, unless [`Self::miss`] is called.
    pub fn begin(&mut self, kind: &'static str, node: Option<(NodeId, String)>, at: Time) -> usize {
        self.expect(kind, "");
        self.strikes.push(Strike { kind, node, from: at, to: Time::MAX, miss: None });
        self.strikes.len() - 1
    }

    /// Notes that a fault had no effect. The first reason stays.
    pub fn miss(&mut self, fault: usize, why: impl Into<String>) {
        self.strikes[fault].miss.get_or_insert_with(|| why.into());
    }

    /// Notes the end of a fault.
    pub fn end(&mut self, fault: usize, at: Time) {
        let to = &mut self.strikes[fault].to;
        *to = at.min(*to);
    }

    /// Ends the pauses of a node, because it goes on or its process is gone.
    pub fn end_pauses(&mut self, node: NodeId, at: Time) {
        let is_its = |it: &&mut Strike| it.node.as_ref().is_some_and(|(known, _)| *known == node);
        for strike in self.strikes.iter_mut().filter(|it| it.kind == PAUSE).filter(is_its) {
            strike.to = strike.to.min(at);
        }
    }

    /// The number of faults of this kind that began, and of those that have not missed so far.
    pub fn so_far(&self, kind: &str) -> (usize, usize) {
        let strikes = self.strikes.iter().filter(|it| it.kind == kind);
        (strikes.clone().count(), strikes.filter(|it| it.miss.is_none()).count())
    }

    /// The effect of each kind. The history shows whether paused nodes were silent.
    pub fn finish<W: Workload>(mut self, history: &History<W>) -> Vec<Effect> {
        let pauses = self.strikes.iter_mut().filter(|it| it.kind == PAUSE && it.miss.is_none());
        let pauses: Vec<(Seen, &mut Strike)> = pauses.map(|it| (it.seen(history), it)).collect();
        // All nodes run the same program. If one has answered, a pause without requests proves
        // nothing.
        if pauses.iter().any(|(seen, _)| *seen == Seen::Answer) {
            let why = "the program kept responding, probably from a detached child process";
            for (_, strike) in pauses.into_iter().filter(|(seen, _)| *seen != Seen::Silence) {
                strike.miss = Some(why.into());
            }
        }
        self.expected.iter().map(|(kind, otherwise)| self.effect(kind, otherwise)).collect()
    }

    fn effect(&self, kind: &'static str, otherwise: &str) -> Effect {
        let (begun, hit) = self.so_far(kind);
        let strikes = self.strikes.iter().filter(|it| it.kind == kind);
        let (mut until, mut at_once) = (BTreeMap::<String, Time>::new(), 0);
        for strike in strikes.clone().filter(|it| it.miss.is_none()) {
            let Some((_, name)) = &strike.node else { continue };
            let to = until.entry(name.clone()).or_insert(strike.to);
            *to = strike.to.max(*to);
            at_once = at_once.max(until.values().filter(|to| **to > strike.from).count()).max(1);
        }
        let why = strikes.filter_map(|it| it.miss.as_deref()).next_back().unwrap_or(otherwise);
        let (nodes, why) = (until.into_keys().collect(), (hit == 0).then(|| why.into()));
        Effect { kind, begun: begun as u64, hit: hit as u64, nodes, at_once, why }
    }
}

impl Strike {
    /// What became of the requests that the node got during this pause.
    fn seen<W: Workload>(&self, history: &History<W>) -> Seen {
        let all = &history.operations;
        let first = all.partition_point(|it| it.invoked.at < self.from + SIGNAL_GRACE);
        let during = all[first..].iter().take_while(|it| it.invoked.at < self.to);
        let mut asked = during.filter(|it| self.node.as_ref().is_some_and(|n| n.0 == it.node));
        let is_answered = |it: &Operation<W>| match &it.outcome {
            _ if it.completed.is_none_or(|end| end.at >= self.to) => false,
            Outcome::Ok(_) => true,
            Outcome::Failed { code, .. } => *code != ErrorCode::TIMEOUT,
            Outcome::Unknown => false,
        };
        if asked.clone().any(is_answered) {
            Seen::Answer
        } else if asked.any(|it| it.invoked.at + SIGNAL_GRACE < self.to) {
            Seen::Silence
        } else {
            Seen::Nothing
        }
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
    use splitbrain_core::{ProcessId, Stamp, ms};

    use super::*;

    fn at(millis: u64) -> Time {
        Time::ZERO + ms(millis)
    }

    fn node(index: u16) -> (NodeId, String) {
        (NodeId(index), NodeId(index).to_string())
    }

    /// Writes to n1, each with the time of its request and of its answer.
    fn writes(times: &[(u64, u64)]) -> History<LinKv> {
        let mut history = History::default();
        history.operations.extend(times.iter().map(|(asked, answered)| Operation {
            process: ProcessId(0),
            node: NodeId(0),
            request: Request::Write { key: 0, value: 0 },
            invoked: Stamp { order: 0, at: at(*asked) },
            completed: Some(Stamp { order: 0, at: at(*answered) }),
            outcome: Outcome::Ok(Response::WriteOk),
            last: false,
        }));
        history
    }

    #[test]
    fn one_hit_is_enough_and_misses_with_one_reason_share_a_sentence() {
        let mut tally = Tally::default();
        tally.expect("cut", "too short");
        tally.expect("clock", "too short");
        for (fault, (index, from)) in [(0, 0), (1, 10), (2, 15), (0, 15)].into_iter().enumerate() {
            tally.begin("kill", Some(node(index)), at(from));
            tally.end(fault, at(from + 10));
        }
        tally.miss(2, "it was down");
        let effects = tally.finish(&writes(&[]));
        let kill = &effects[2];
        assert_eq!((kill.begun, kill.hit, kill.at_once), (4, 3, 2));
        assert_eq!(Vec::from_iter(&kill.nodes), ["n1", "n2"]);
        assert_eq!(undecided(&effects), ["no partition or clock took effect: too short"]);
    }

    #[test]
    fn a_pause_misses_if_the_node_answers() {
        let hits = |times: &[(u64, u64)]| {
            let mut tally = Tally::default();
            for from in [1_000, 3_000] {
                tally.begin(PAUSE, Some(node(0)), at(from));
                tally.end_pauses(NodeId(0), at(from + 1_000));
            }
            tally.finish(&writes(times))[0].hit
        };
        assert_eq!(hits(&[]), 2, "nothing speaks against them");
        assert_eq!(hits(&[(900, 1_500), (1_010, 1_020), (1_500, 2_000), (2_100, 2_200)]), 2);
        assert_eq!(hits(&[(1_500, 1_510)]), 0);
        assert_eq!(hits(&[(1_500, 1_510), (3_500, 4_001)]), 1, "the second one was felt");
    }
}
