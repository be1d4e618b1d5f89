//! Sends that go backwards, and reported offsets that nobody committed.

use std::collections::BTreeMap;

use splitbrain_core::{End, ProcessId, SharedSort, Verdict};

use super::logs::{Log, Logs, Sent, ended, sends};
use super::polls::keep_assigned;
use super::{Act, Step};
use crate::cases::Cases;

impl Logs<'_> {
    /// Reports the clients whose messages are in the log in another order than they were sent.
    pub(super) fn report_sends(&self, verdict: &mut Verdict) {
        let mut outer = Cases::new("KAFKA-NONMONOTONIC-SEND");
        let mut inner = Cases::new("KAFKA-INT-NONMONOTONIC-SEND");
        let mut processes: BTreeMap<ProcessId, BTreeMap<u32, (u64, Sent, usize)>> = BTreeMap::new();
        for (at, step) in self.recording.steps.iter().enumerate() {
            if step.end == End::Failed {
                continue;
            }
            let last = processes.entry(step.process).or_default();
            for (sent, offset) in sends(step) {
                let Some(place) = self.place(sent, offset) else { continue };
                if let Some((before, other, when)) = last.insert(sent.0, (place, sent, at))
                    && place < before
                {
                    let sentence = || {
                        let (log, process) = (self.log(sent.0), step.process);
                        let (one, two) = (self.name(other.1), self.name(sent.1));
                        format!(
                            "{process} sent {one} and then {two} to {log}, but they were \
                             reordered: {two} is at offset {place} and {one} is at offset \
                             {before}"
                        )
                    };
                    let cases = if when == at { &mut inner } else { &mut outer };
                    let first = (when != at).then_some(when);
                    cases.add(sentence, first.into_iter().chain([at]));
                }
            }
            keep_assigned(step, last);
        }
        outer.into_verdict(verdict);
        inner.into_verdict(verdict);
    }

    /// Counts how often a transaction sent two messages to a log, one directly after the other, and
    /// the log has messages of others between the two.
    pub(super) fn apart(&self) -> usize {
        let is_apart = |pair: &[(Sent, u64)]| {
            let [(one, first), (other, second)] = [pair[0], pair[1]];
            let between = |log: &Log| log.places.range(first + 1..second).next().is_some();
            one.0 == other.0 && first < second && self.logs.get(&one.0).is_some_and(between)
        };
        let of = |step: &Step| {
            let mut sent: Vec<(Sent, u64)> = sends(step)
                .filter_map(|(sent, offset)| Some((sent, self.place(sent, offset)?)))
                .collect();
            sent.sort_by_key(|(sent, _)| sent.0);
            sent.windows(2).filter(|pair| is_apart(pair)).count()
        };
        self.recording.steps.iter().filter(|step| step.end != End::Failed).map(of).sum()
    }

    /// Returns the offset of a message: from the response to its send, or from polls if they all
    /// show it at the same offset.
    fn place(&self, (log, message): Sent, listed: Option<u64>) -> Option<u64> {
        let shown = || {
            let mut places = self.logs.get(&log)?.messages.get(&message)?.places.keys();
            places.next().copied().filter(|_| places.next().is_none())
        };
        listed.or_else(shown)
    }

    /// Reports committed offsets that are higher than any offset that a client had committed. A
    /// consumer that starts there skips messages that nobody has read.
    pub(super) fn report_commits(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("KAFKA-COMMIT-AHEAD");
        let steps = &self.recording.steps;
        let end = |at: &usize| steps[*at].completed.map_or(u32::MAX, |end| end.order);
        let mut lists: Vec<usize> =
            (0..steps.len()).filter(|at| listed(&steps[*at]).next().is_some()).collect();
        lists.shared_sort_by_key(end);
        let mut most: BTreeMap<u32, u64> = BTreeMap::new();
        let mut asked = steps.iter().peekable();
        for list in lists {
            while let Some(step) = asked.next_if(|step| step.invoked.order < end(&list)) {
                if step.end == End::Failed {
                    continue;
                }
                for (log, offset) in committed(step) {
                    let most = most.entry(log).or_default();
                    *most = offset.max(*most);
                }
            }
            let ahead = |(log, offset): &(u32, u64)| most.get(log).copied().unwrap_or(0) < *offset;
            for (log, offset) in listed(&steps[list]).filter(ahead) {
                cases.add(|| self.ahead(list, log, offset, most.get(&log).copied()), [list]);
            }
        }
        cases.into_verdict(verdict);
    }

    fn ahead(&self, list: usize, log: u32, offset: u64, most: Option<u64>) -> String {
        let step = &self.recording.steps[list];
        let (log, process, end) = (self.log(log), step.process, ended(step));
        let node = step.node.map_or("a server".into(), |node| node.to_string());
        let most = most.map_or("none".into(), |most| format!("none beyond offset {most}"));
        format!(
            "{node} told {process}{end} that offset {offset} of {log} is committed, but clients had committed {most}"
        )
    }
}

/// Returns the offsets that a step asks to commit.
fn committed(step: &Step) -> impl Iterator<Item = (u32, u64)> {
    step.acts.iter().filter_map(|act| match act {
        Act::Commit { log, offset } => Some((*log, *offset)),
        _ => None,
    })
}

/// Returns the committed offsets in the response to a step. An offset of 0 means the same as no
/// offset: a consumer starts at the beginning of the log.
fn listed(step: &Step) -> impl Iterator<Item = (u32, u64)> {
    let answered = step.end == End::Ok;
    step.acts.iter().filter(move |_| answered).filter_map(|act| match act {
        Act::Committed { log, offset } => Some((*log, *offset)),
        _ => None,
    })
}
