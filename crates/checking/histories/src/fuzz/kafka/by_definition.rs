//! The definition of every finding of the judge of logs, written out literally and without an
//! index.

use std::collections::BTreeSet;

use splitbrain_core::End;

use crate::kafka::{Act, Recording, Start, Step};

/// The findings whose definitions hold for this recording.
pub(super) fn found(recording: &Recording) -> BTreeSet<&'static str> {
    let all = Definitions { steps: &recording.steps };
    let found: [(&'static str, bool); 15] = [
        ("KAFKA-LOST-WRITE", all.every_message().any(|it| all.is_lost(it))),
        ("KAFKA-UNSEEN", all.every_message().any(|it| all.is_unseen(it))),
        ("KAFKA-INCONSISTENT-OFFSET", all.every_place().any(|it| all.messages_at(it).len() > 1)),
        ("KAFKA-DUPLICATE", all.every_message().any(|it| all.is_duplicated(it))),
        ("KAFKA-ABORTED-READ", all.every_message().any(|it| all.is_aborted(it))),
        ("KAFKA-PHANTOM", all.every_message().any(|it| all.is_phantom(it))),
        ("KAFKA-PRECOMMITTED-READ", recording.steps.iter().any(reads_its_own)),
        ("KAFKA-CIRCULAR-READ", all.is_circular()),
        ("KAFKA-POLL-SKIP", all.every_begin().any(|(log, from, to)| all.has_gap(log, from, to))),
        ("KAFKA-INT-POLL-SKIP", all.every_pair().any(|(log, a, b)| all.has_gap(log, a + 1, b))),
        ("KAFKA-NONMONOTONIC-POLL", all.every_begin().any(|(_, from, first)| first < from)),
        ("KAFKA-INT-NONMONOTONIC-POLL", all.every_pair().any(|(_, one, other)| other <= one)),
        ("KAFKA-NONMONOTONIC-SEND", all.sends_go_back(false)),
        ("KAFKA-INT-NONMONOTONIC-SEND", all.sends_go_back(true)),
        ("KAFKA-COMMIT-AHEAD", all.is_ahead()),
    ];
    found.into_iter().filter(|(_, is)| *is).map(|(id, _)| id).collect()
}

struct Definitions<'a> {
    steps: &'a [Step],
}

/// A log, a message, and its offset if that is known.
type Message = (u32, u32, Option<u64>);

impl Definitions<'_> {
    fn sends(step: &Step) -> impl Iterator<Item = Message> {
        step.acts.iter().filter_map(|act| match act {
            Act::Send { log, message, offset } => Some((*log, *message, *offset)),
            _ => None,
        })
    }

    fn shows(step: &Step) -> impl Iterator<Item = Message> {
        step.acts.iter().flat_map(|act| match act {
            Act::Poll { log, shown, .. } => {
                shown.iter().map(|(offset, it)| (*log, *it, Some(*offset))).collect()
            }
            _ => Vec::new(),
        })
    }

    /// The answered polls that show a message.
    fn shown(&self, (log, message): (u32, u32)) -> impl Iterator<Item = &Step> {
        let shows = move |step: &&Step| Self::shows(step).any(|it| (it.0, it.1) == (log, message));
        self.steps.iter().filter(|step| step.end == End::Ok).filter(shows)
    }

    fn senders(&self, (log, message): (u32, u32)) -> impl Iterator<Item = &Step> {
        let sends = move |step: &&Step| Self::sends(step).any(|it| (it.0, it.1) == (log, message));
        self.steps.iter().filter(sends)
    }

    fn every_message(&self) -> impl Iterator<Item = (u32, u32)> {
        let all = self.steps.iter().flat_map(|step| Self::sends(step).chain(Self::shows(step)));
        all.map(|(log, message, _)| (log, message))
    }

    /// Whether the step was answered, or its outcome is unknown and one of its messages was shown.
    fn happened(&self, step: &Step) -> bool {
        let mut sent = Self::sends(step).map(|(log, message, _)| (log, message));
        match step.end {
            End::Ok => true,
            End::Unknown => sent.any(|it| self.shown(it).next().is_some()),
            End::Failed => false,
        }
    }

    /// Every log, message and offset that a poll showed, or that was returned for a send that
    /// happened.
    fn every_place(&self) -> impl Iterator<Item = Message> {
        self.steps.iter().flat_map(|step| {
            let sent = Self::sends(step).filter(|it| it.2.is_some() && self.happened(step));
            sent.chain(Self::shows(step)).collect::<Vec<_>>()
        })
    }

    fn places(&self, (log, message): (u32, u32)) -> BTreeSet<u64> {
        self.every_place()
            .filter(|it| (it.0, it.1) == (log, message))
            .filter_map(|it| it.2)
            .collect()
    }

    fn messages_at(&self, (log, _, offset): Message) -> BTreeSet<u32> {
        self.every_place().filter(|it| (it.0, it.2) == (log, offset)).map(|it| it.1).collect()
    }

    fn is_lost(&self, it: (u32, u32)) -> bool {
        let Some(place) = self.places(it).last().copied() else { return false };
        let sent = self.senders(it).any(|step| self.happened(step));
        let passes = |act: &Act| match act {
            Act::Poll { log, start, shown } if *log == it.0 => {
                let begins = if let Start::At(from) = start { *from <= place } else { true };
                begins && shown.iter().any(|(offset, _)| *offset >= place)
            }
            _ => false,
        };
        let mut answered = self.steps.iter().filter(|step| step.end == End::Ok);
        let passed = answered.any(|step| step.acts.iter().any(passes));
        sent && passed && self.shown(it).next().is_none()
    }

    fn is_unseen(&self, it: (u32, u32)) -> bool {
        let Some(place) = self.places(it).last().copied() else { return false };
        let answered = self.senders(it).filter(|step| step.end == End::Ok);
        let known: Vec<u32> =
            answered.chain(self.shown(it)).filter_map(|it| Some(it.completed?.order)).collect();
        let begins = |act: &Act| {
            matches!(act, Act::Poll { log, start: Start::At(from), .. }
                if *log == it.0 && *from <= place)
        };
        let denies = |step: &Step| {
            step.last
                && step.end == End::Ok
                && Self::shows(step).next().is_none()
                && step.acts.iter().any(begins)
                && known.iter().any(|end| *end < step.invoked.order)
        };
        !self.is_lost(it) && self.steps.iter().any(denies)
    }

    fn is_duplicated(&self, it: (u32, u32)) -> bool {
        let sent = self.senders(it).filter(|step| step.end != End::Failed);
        let sent: usize =
            sent.map(|step| Self::sends(step).filter(|sent| (sent.0, sent.1) == it).count()).sum();
        self.places(it).len() > sent.max(1)
    }

    fn is_aborted(&self, it: (u32, u32)) -> bool {
        self.shown(it).next().is_some()
            && self.senders(it).next().is_some()
            && self.senders(it).all(|step| step.end == End::Failed)
    }

    fn is_phantom(&self, it: (u32, u32)) -> bool {
        let nobody = self.senders(it).next().is_none();
        let mut sent = self.senders(it).filter(|step| step.end != End::Failed);
        let first = sent.next().map(|step| step.invoked.order);
        let ended = |poll: &Step| poll.completed.map_or(u32::MAX, |end| end.order);
        self.shown(it).any(|poll| nobody || first.is_some_and(|first| first > ended(poll)))
    }

    /// Where the first poll of a log in a step begins, and all offsets of the log that the step was
    /// shown.
    fn joined(step: &Step, log: u32) -> Option<(Start, Vec<u64>)> {
        let start = step.acts.iter().find_map(|act| match act {
            Act::Poll { log: of, start, .. } if *of == log => Some(*start),
            _ => None,
        });
        let shown = Self::shows(step).filter(|it| it.0 == log).filter_map(|it| it.2).collect();
        Some((start?, shown))
    }

    fn drops(step: &Step, log: u32) -> bool {
        let drops = |act: &Act| matches!(act, Act::Assign { logs } if !logs.contains(&log));
        step.end != End::Failed && step.acts.iter().any(drops)
    }

    /// The last offset of a log that the process of a step was shown before that step.
    fn position(&self, at: usize, log: u32) -> Option<u64> {
        let mine = |step: &&Step| step.process == self.steps[at].process;
        for step in self.steps[..at].iter().rev().filter(mine) {
            if Self::drops(step, log) {
                return None;
            }
            let shown = Self::joined(step, log).and_then(|(_, shown)| shown.last().copied());
            if let (Some(last), End::Ok) = (shown, step.end) {
                return Some(last);
            }
        }
        None
    }

    /// For every poll that shows a message: the log, where the poll should begin, and where it
    /// does.
    fn every_begin(&self) -> impl Iterator<Item = (u32, u64, u64)> {
        (0..self.steps.len()).flat_map(|at| (0..2).map(move |log| (at, log))).filter_map(
            |(at, log)| {
                let (start, shown) = Self::joined(&self.steps[at], log)?;
                let from = match start {
                    Start::At(from) => from,
                    Start::Position => self.position(at, log)? + 1,
                    Start::Anywhere => return None,
                };
                Some((log, from, *shown.first()?))
            },
        )
    }

    /// Every two offsets of a log that a step was shown one after the other.
    fn every_pair(&self) -> impl Iterator<Item = (u32, u64, u64)> {
        let all = self.steps.iter().flat_map(|step| (0..2).map(move |log| (step, log)));
        all.flat_map(|(step, log)| {
            let (_, shown) = Self::joined(step, log).unwrap_or((Start::Anywhere, Vec::new()));
            shown.windows(2).map(|pair| (log, pair[0], pair[1])).collect::<Vec<_>>()
        })
    }

    /// Whether the log has a message between the two offsets that is not lost. `from` counts, `to`
    /// does not.
    fn has_gap(&self, log: u32, from: u64, to: u64) -> bool {
        self.every_place().any(|(of, message, offset)| {
            let within = offset.is_some_and(|offset| (from..to).contains(&offset));
            of == log && within && !self.is_lost((log, message))
        })
    }

    fn sends_go_back(&self, inner: bool) -> bool {
        let mut all: Vec<(usize, u32, u64)> = Vec::new();
        for (at, step) in self.steps.iter().enumerate().filter(|(_, it)| it.end != End::Failed) {
            for (log, message, given) in Self::sends(step) {
                let places = self.places((log, message));
                let only = places.first().filter(|_| places.len() == 1).copied();
                let Some(place) = given.or(only) else { continue };
                let process = |at: &usize| self.steps[*at].process;
                let mine = |it: &&(usize, u32, u64)| process(&it.0) == process(&at) && it.1 == log;
                if let Some((before, _, other)) = all.iter().rfind(mine) {
                    let mut between = (*before..at).filter(|it| process(it) == process(&at));
                    let kept = !between.any(|it| Self::drops(&self.steps[it], log));
                    if kept && place < *other && (*before == at) == inner {
                        return true;
                    }
                }
                all.push((at, log, place));
            }
        }
        false
    }

    /// Whether some step depends on itself. A step depends on the senders of the messages that it
    /// was shown, and on everything that these depend on.
    fn is_circular(&self) -> bool {
        let count = self.steps.len();
        let sender = |it: (u32, u32)| {
            let of = |step: &Step| -> Vec<(u32, u32)> {
                Self::sends(step).map(|(log, message, _)| (log, message)).collect()
            };
            let may = |at: &usize| self.steps[*at].end != End::Failed;
            let all = (0..count).filter(may);
            let times = all.flat_map(|at| of(&self.steps[at]).into_iter().map(move |it| (at, it)));
            let senders: Vec<usize> =
                times.filter(|(_, sent)| *sent == it).map(|(at, _)| at).collect();
            (senders.len() == 1).then(|| senders[0])
        };
        let mut reaches = vec![vec![false; count]; count];
        for (reader, step) in self.steps.iter().enumerate().filter(|(_, it)| it.end == End::Ok) {
            for (log, message, _) in Self::shows(step) {
                if let Some(sender) = sender((log, message)).filter(|sender| *sender != reader) {
                    reaches[sender][reader] = true;
                }
            }
        }
        for middle in 0..count {
            for from in 0..count {
                for to in 0..count {
                    reaches[from][to] |= reaches[from][middle] && reaches[middle][to];
                }
            }
        }
        (0..count).any(|at| reaches[at][at])
    }

    fn is_ahead(&self) -> bool {
        let answered = self.steps.iter().filter(|step| step.end == End::Ok);
        answered.flat_map(|step| step.acts.iter().map(move |act| (step, act))).any(|(step, act)| {
            let Act::Committed { log, offset } = act else { return false };
            let covers = |act: &Act| {
                matches!(act, Act::Commit { log: of, offset: to } if of == log && to >= offset)
            };
            let end = step.completed.map_or(u32::MAX, |end| end.order);
            let in_time = |it: &&Step| it.end != End::Failed && it.invoked.order < end;
            let mut asked = self.steps.iter().filter(in_time);
            *offset > 0 && !asked.any(|it| it.acts.iter().any(covers))
        })
    }
}

fn reads_its_own(step: &Step) -> bool {
    Definitions::sends(step)
        .any(|sent| Definitions::shows(step).any(|shown| (shown.0, shown.1) == (sent.0, sent.1)))
}
