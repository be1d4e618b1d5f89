//! Cycles of transactions in which each was shown a message of another.

use splitbrain_core::{Edge, End, Finding, OperationId, Proof, Verdict};

use super::logs::{Logs, Sent, polls, sends};
use crate::cases::operation_id;
use crate::cycle;
use crate::graph::{Builder, Dependency};

/// The maximum number of edges that the search for a shorter cycle follows.
const STATES: u64 = 1 << 20;

impl Logs<'_> {
    /// Finds `KAFKA-CIRCULAR-READ`. A cycle consists of operations that both send and poll; only
    /// transactions do both.
    pub(super) fn report_cycles(&self, verdict: &mut Verdict) {
        let steps = &self.recording.steps;
        let is_both =
            |at: &usize| sends(&steps[*at]).next().is_some() && polls(&steps[*at]).next().is_some();
        if (0..steps.len()).filter(is_both).take(2).count() < 2 {
            return;
        }
        let mut builder = Builder::new(steps.len());
        for (reader, step) in steps.iter().enumerate().filter(|(_, step)| step.end == End::Ok) {
            for (log, _, shown) in polls(step) {
                for (_, message) in shown {
                    if let Some(sender) = self.only_sender((log, *message), reader) {
                        builder.edge(
                            operation_id(sender).0,
                            Dependency::Wr,
                            operation_id(reader).0,
                        );
                    }
                }
            }
        }
        for (_, circle) in cycle::search(&builder.build(), STATES).found.iter().take(5) {
            let next = circle.iter().cycle().skip(1).map(|(at, _)| *at);
            let edges: Vec<Edge> = circle
                .iter()
                .zip(next)
                .filter_map(|((from, _), to)| self.shown_by(*from, to))
                .collect();
            let whys: Vec<&str> = edges.iter().map(|edge| &*edge.why).collect();
            let sentence = format!("{}: these dependencies form a cycle", whys.join(", and "));
            let members = circle.iter().map(|(at, _)| OperationId(*at));
            let finding = Finding::new("KAFKA-CIRCULAR-READ", sentence).operations(members);
            verdict.findings.push(finding.proof(Proof::Cycle(edges)));
        }
    }

    /// Returns the step that sent a message which `reader` was shown. Returns `None` if several
    /// steps can have sent the message, or if `reader` sent it itself.
    fn only_sender(&self, (log, message): Sent, reader: usize) -> Option<usize> {
        match self.logs.get(&log)?.messages.get(&message)?.senders[..] {
            [sender] => Some(sender).filter(|sender| *sender != reader),
            _ => None,
        }
    }

    fn shown_by(&self, from: u32, to: u32) -> Option<Edge> {
        let (sender, reader) = (from as usize, to as usize);
        let mut shown = polls(&self.recording.steps[reader])
            .flat_map(|(log, _, shown)| shown.iter().map(move |(_, message)| (log, *message)));
        let (log, message) = shown.find(|it| self.only_sender(*it, reader) == Some(sender))?;
        let why =
            format!("T{to} saw {} in {}, which T{from} sent", self.name(message), self.log(log));
        let (from, to) = (OperationId(from), OperationId(to));
        Some(Edge { from, to, kind: Dependency::Wr.name().into(), why })
    }
}
