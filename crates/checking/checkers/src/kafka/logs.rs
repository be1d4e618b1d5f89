//! The contents of each log according to all answers together, and the errors in them.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{End, Stamp, Time, Verdict};

use super::{Act, Recording, Start, Step};
use crate::cases::Cases;

/// The numbers of a log and of a message.
pub(super) type Sent = (u32, u32);

/// The facts about one message.
#[derive(Default)]
pub(super) struct Message {
    /// The steps that sent the message, in order, without failed steps.
    pub(super) senders: Vec<usize>,
    /// The first failed step that tried to send the message.
    failed: Option<usize>,
    /// The answered poll that showed the message and ended first.
    pub(super) shown: Option<usize>,
    /// Whether the message was certainly sent.
    committed: bool,
    /// Each offset of the message, with the first step that showed it there.
    pub(super) places: BTreeMap<u64, usize>,
}

/// The facts about one log.
#[derive(Default)]
pub(super) struct Log {
    pub(super) messages: BTreeMap<u32, Message>,
    /// The messages at each offset. More than one message is an error.
    pub(super) places: BTreeMap<u64, BTreeSet<u32>>,
}

/// The facts about all logs.
pub(super) struct Logs<'a> {
    pub(super) recording: &'a Recording,
    pub(super) logs: BTreeMap<u32, Log>,
}

impl<'a> Logs<'a> {
    pub(super) fn new(recording: &'a Recording) -> Self {
        let mut logs = Self { recording, logs: BTreeMap::new() };
        logs.note_sends();
        logs.note_shown();
        logs.note_places();
        logs
    }

    fn message(&mut self, (log, message): Sent) -> &mut Message {
        self.logs.entry(log).or_default().messages.entry(message).or_default()
    }

    fn note_sends(&mut self) {
        for (at, step) in self.recording.steps.iter().enumerate() {
            for (sent, _) in sends(step) {
                let message = self.message(sent);
                if step.end == End::Failed {
                    message.failed.get_or_insert(at);
                } else {
                    message.senders.push(at);
                }
            }
        }
    }

    fn note_shown(&mut self) {
        let recording = self.recording;
        let end = |at: usize| recording.steps[at].completed.map_or(u32::MAX, |end| end.order);
        for (at, step) in self.recording.steps.iter().enumerate() {
            let answered = step.end == End::Ok;
            for (log, _, shown) in polls(step) {
                for (_, message) in shown {
                    let message = self.message((log, *message));
                    if answered && message.shown.is_none_or(|first| end(at) < end(first)) {
                        message.shown = Some(at);
                    }
                }
            }
        }
    }

    /// Whether a step certainly happened. If part of a transaction was shown, all of it happened.
    fn happened(&self, step: &Step) -> bool {
        let shown = |(log, message): Sent| self.logs[&log].messages[&message].shown.is_some();
        match step.end {
            End::Ok => true,
            End::Failed => false,
            End::Unknown => sends(step).any(|(sent, _)| shown(sent)),
        }
    }

    /// Collects the offsets from every poll, and from the sends that certainly happened.
    fn note_places(&mut self) {
        for (at, step) in self.recording.steps.iter().enumerate() {
            if self.happened(step) {
                for (sent, offset) in sends(step) {
                    self.message(sent).committed = true;
                    if let Some(offset) = offset {
                        self.note_place(sent, offset, at);
                    }
                }
            }
            for (log, _, shown) in polls(step) {
                for (offset, message) in shown {
                    self.note_place((log, *message), *offset, at);
                }
            }
        }
    }

    fn note_place(&mut self, (log, message): Sent, offset: u64, at: usize) {
        self.message((log, message)).places.entry(offset).or_insert(at);
        let log = self.logs.entry(log).or_default();
        log.places.entry(offset).or_default().insert(message);
    }

    /// Returns every message, log by log.
    pub(super) fn messages(&self) -> impl Iterator<Item = (Sent, &Message)> {
        self.logs
            .iter()
            .flat_map(|(log, it)| it.messages.iter().map(move |(name, it)| ((*log, *name), it)))
    }

    /// Reports and returns the messages that a poll skipped and that no poll showed.
    pub(super) fn report_lost(&self, verdict: &mut Verdict) -> BTreeSet<Sent> {
        let reach = self.reach();
        let mut lost = BTreeSet::new();
        let mut cases = Cases::new("KAFKA-LOST-WRITE");
        for (sent, message) in self.messages() {
            let Some((place, source)) = message.places.last_key_value() else { continue };
            let passed = || reach.get(&sent.0).is_some_and(|polls| polls.pass(*place));
            if message.shown.is_some() || !message.committed || !passed() {
                continue;
            }
            lost.insert(sent);
            let poll = || self.passes(sent.0, *place).unwrap_or(*source);
            let sentence = || {
                format!(
                    "{}, but nobody ever saw it: {} skipped it",
                    self.known(sent, *place, *source),
                    self.poll(poll(), sent.0)
                )
            };
            cases.add(sentence, std::iter::once(*source).chain(std::iter::once_with(poll)));
        }
        cases.into_verdict(verdict);
        lost
    }

    /// Computes how far the polls of each log reach.
    fn reach(&self) -> BTreeMap<u32, Reach> {
        let mut reach: BTreeMap<u32, Reach> = BTreeMap::new();
        for step in self.recording.steps.iter().filter(|step| step.end == End::Ok) {
            for (log, from, to) in stretches(step) {
                reach.entry(log).or_default().stretches.push((from, to));
            }
        }
        for polls in reach.values_mut() {
            polls.settle();
        }
        reach
    }

    /// Returns the first answered poll that covers an offset.
    fn passes(&self, log: u32, place: u64) -> Option<usize> {
        let passes = |step: &Step| {
            step.end == End::Ok
                && stretches(step).any(|(of, from, to)| of == log && (from..=to).contains(&place))
        };
        self.recording.steps.iter().position(passes)
    }

    /// Reports the known messages that lie beyond the end that a last poll found.
    pub(super) fn report_unseen(&self, lost: &BTreeSet<Sent>, verdict: &mut Verdict) {
        let ends = self.ends();
        let mut cases = Cases::new("KAFKA-UNSEEN");
        for (sent, message) in self.messages().filter(|(sent, _)| !lost.contains(sent)) {
            let Some((place, known, by)) = self.known_since(message) else { continue };
            let Some(poll) = ends.get(&sent.0).and_then(|ends| ends.at_or_before(place)) else {
                continue;
            };
            if self.recording.steps[poll].invoked.order < known.order {
                continue;
            }
            let sentence = || {
                let (known, poll) = (self.known(sent, place, by), self.poll(poll, sent.0));
                format!(
                    "{known}, but a final poll returned no messages at or after that offset: \
                     {poll}"
                )
            };
            cases.add(sentence, [by, poll]);
        }
        cases.into_verdict(verdict);
    }

    /// Computes where the last polls found the end of each log.
    fn ends(&self) -> BTreeMap<u32, Ends> {
        let mut ends: BTreeMap<u32, Ends> = BTreeMap::new();
        for (at, step) in self.recording.steps.iter().enumerate().filter(|(_, it)| is_end(it)) {
            for (log, start, _) in polls(step) {
                if let Start::At(from) = start {
                    ends.entry(log).or_default().found.push((from, at));
                }
            }
        }
        ends.values_mut().for_each(Ends::settle);
        ends
    }

    /// Returns the last offset of a message, the time since when the message is known to be there,
    /// and the step that made it known.
    fn known_since(&self, message: &Message) -> Option<(u64, Stamp, usize)> {
        let (place, _) = message.places.last_key_value()?;
        let ended = |at: &usize| Some((self.recording.steps[*at].completed?, *at));
        let answered = |at: &&usize| self.recording.steps[**at].end == End::Ok;
        let acknowledged = message.senders.iter().filter(answered).filter_map(ended);
        let shown = message.shown.iter().filter_map(ended);
        let (known, by) = acknowledged.chain(shown).min_by_key(|(stamp, _)| stamp.order)?;
        Some((*place, known, by))
    }

    pub(super) fn report_inconsistent(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("KAFKA-INCONSISTENT-OFFSET");
        for (name, log) in &self.logs {
            for (offset, messages) in log.places.iter().filter(|(_, all)| all.len() > 1) {
                let teller = |message: &u32| log.messages[message].places[offset];
                let mut sources: Vec<(usize, u32)> =
                    messages.iter().map(|message| (teller(message), *message)).collect();
                sources.sort_unstable();
                let [(first, one), (second, other), ..] = sources[..] else { continue };
                let sentence = || {
                    format!(
                        "offset {offset} of {} holds two different messages: {} according to {}, \
                         and {} according to {}",
                        self.log(*name),
                        self.name(one),
                        self.step(first),
                        self.name(other),
                        self.step(second)
                    )
                };
                cases.add(sentence, [first, second]);
            }
        }
        cases.into_verdict(verdict);
    }

    pub(super) fn report_duplicates(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("KAFKA-DUPLICATE");
        for ((log, name), message) in self.messages() {
            let places: Vec<(u64, usize)> =
                message.places.iter().map(|(offset, at)| (*offset, *at)).collect();
            let [(one, first), (other, second), ..] = places[..] else { continue };
            // A message that was sent twice may be in the log twice.
            if places.len() <= message.senders.len() {
                continue;
            }
            let sentence = || {
                format!(
                    "{} appears in {} more than once: at offset {one} according to {}, and at \
                     offset {other} according to {}",
                    self.name(name),
                    self.log(log),
                    self.step(first),
                    self.step(second)
                )
            };
            cases.add(sentence, [first, second]);
        }
        cases.into_verdict(verdict);
    }

    /// Reports the messages that were shown although nobody had sent them.
    pub(super) fn report_sources(&self, verdict: &mut Verdict) {
        let mut aborted = Cases::new("KAFKA-ABORTED-READ");
        let mut phantom = Cases::new("KAFKA-PHANTOM");
        for (sent, message) in self.messages() {
            let Some(poll) = message.shown else { continue };
            let steps = &self.recording.steps;
            let asked = message.senders.iter().map(|at| steps[*at].invoked).min();
            // Without an end time, the response may have come at any later time.
            let end = steps[poll].completed.map_or(u32::MAX, |end| end.order);
            let early = asked.is_some_and(|asked| asked.order > end);
            let (log, name) = (self.log(sent.0), self.name(sent.1));
            let shows = || format!("{} shows {name}", self.poll(poll, sent.0));
            match (asked, message.failed) {
                (Some(asked), _) if early => {
                    let when = match moment(asked.at) {
                        Some(at) => format!("before {at}"),
                        None => "yet".into(),
                    };
                    let sentence =
                        || format!("{}, which no client had tried to send {when}", shows());
                    phantom.add(sentence, [poll, message.senders[0]]);
                }
                (Some(_), _) => {}
                (None, Some(failed)) => {
                    let sentence = || format!("{}, whose send to {log} had failed", shows());
                    aborted.add(sentence, [failed, poll]);
                }
                (None, None) => {
                    let sentence = || format!("{}, which nobody ever sent to {log}", shows());
                    phantom.add(sentence, [poll]);
                }
            }
        }
        aborted.into_verdict(verdict);
        phantom.into_verdict(verdict);
    }

    pub(super) fn report_undecided(&self, verdict: &mut Verdict) {
        let steps = &self.recording.steps;
        let answered = |step: &&Step| step.end == End::Ok;
        let sent = || steps.iter().filter(answered).any(|step| sends(step).next().is_some());
        let ours = |step: &Step| polls(step).any(|(_, start, _)| start != Start::Position);
        if !sent() && !self.messages().any(|(_, message)| message.shown.is_some()) {
            verdict.undecided.push("no message was ever acknowledged or polled".into());
        } else if !steps.iter().any(|step| polls(step).next().is_some()) {
            verdict.undecided.push("no poll returned a message".into());
        } else if steps.iter().any(ours) && !steps.iter().any(is_end) {
            let why =
                "no final poll reached the end of the logs, so lost messages cannot be detected";
            verdict.undecided.push(why.into());
        }
    }

    pub(super) fn report_remarks(&self, verdict: &mut Verdict) {
        let acknowledged = |message: &Message| {
            message.senders.iter().any(|at| self.recording.steps[*at].end == End::Ok)
        };
        let sent = self.messages().filter(|(_, message)| acknowledged(message)).count();
        let unseen = self
            .messages()
            .filter(|(_, message)| acknowledged(message) && message.shown.is_none())
            .count();
        verdict.remarks.push(("messages sent".into(), sent.to_string()));
        if unseen > 0 {
            verdict.remarks.push(("never polled".into(), unseen.to_string()));
        }
        let apart = self.apart();
        if apart > 0 {
            let what = "interleaved transactional sends";
            verdict.remarks.push((what.into(), apart.to_string()));
        }
    }

    // Texts for the sentences of findings.

    pub(super) fn log(&self, log: u32) -> &str {
        self.recording.logs.get(log as usize).map_or("?", String::as_str)
    }

    pub(super) fn name(&self, message: u32) -> &str {
        self.recording.messages.get(message as usize).map_or("?", String::as_str)
    }

    /// `c1's send on n1 at 20ms`, with the time of the response.
    pub(super) fn step(&self, at: usize) -> String {
        let step = &self.recording.steps[at];
        let what = if polls(step).next().is_some() { "poll" } else { "send" };
        let node = step.node.map_or(String::new(), |node| format!(" on {node}"));
        format!("{}'s {what}{node}{}", step.process, ended(step))
    }

    /// `c1's poll of x from 3 on n1, begun at 20ms,`.
    pub(super) fn poll(&self, at: usize, of: u32) -> String {
        let step = &self.recording.steps[at];
        let from = polls(step).find(|(log, ..)| *log == of).and_then(|(_, start, _)| match start {
            Start::At(from) => Some(format!(" from {from}")),
            Start::Position | Start::Anywhere => None,
        });
        let node = step.node.map_or(String::new(), |node| format!(" on {node}"));
        let (log, from) = (self.log(of), from.unwrap_or_default());
        let begun =
            moment(step.invoked.at).map_or_else(String::new, |at| format!(", begun at {at},"));
        format!("{}'s poll of {log}{from}{node}{begun}", step.process)
    }

    /// `17 was sent to x by c1, who was told at 20ms that the message is at offset 3`.
    pub(super) fn known(&self, sent: Sent, place: u64, by: usize) -> String {
        let (log, message) = sent;
        let step = &self.recording.steps[by];
        let (name, log, process) = (self.name(message), self.log(log), step.process);
        let at = ended(step);
        if sends(step).any(|it| it == (sent, Some(place))) {
            let reply = format!("and was acknowledged{at} with offset {place}");
            format!("{name} was sent to {log} by {process}, {reply}")
        } else {
            format!("{name} was seen by {process}{at}, at offset {place} of {log}")
        }
    }
}

/// For each offset where a poll starts: the greatest offset that any poll with this start or an
/// earlier one has shown.
#[derive(Default)]
struct Reach {
    /// Each start with its greatest offset, in ascending order.
    stretches: Vec<(u64, u64)>,
}

impl Reach {
    fn settle(&mut self) {
        self.stretches.sort_unstable();
        let mut farthest = 0;
        for (_, to) in &mut self.stretches {
            farthest = farthest.max(*to);
            *to = farthest;
        }
    }

    /// Whether some poll starts at or before this offset and shows it or a greater one.
    fn pass(&self, place: u64) -> bool {
        let begun = self.stretches.partition_point(|(from, _)| *from <= place);
        begun > 0 && self.stretches[begun - 1].1 >= place
    }
}

/// The polls that found the end of a log. For each offset where such a poll starts: the latest poll
/// with this start or an earlier one.
#[derive(Default)]
struct Ends {
    found: Vec<(u64, usize)>,
}

impl Ends {
    fn settle(&mut self) {
        self.found.sort_unstable();
        let mut latest = 0;
        for (_, step) in &mut self.found {
            latest = latest.max(*step);
            *step = latest;
        }
    }

    /// Returns the latest poll that started at or before this offset and found nothing from there
    /// on.
    fn at_or_before(&self, place: u64) -> Option<usize> {
        let begun = self.found.partition_point(|(from, _)| *from <= place);
        Some(self.found[begun.checked_sub(1)?].1)
    }
}

/// The range of each log that a poll covers, from its start to the greatest offset shown.
fn stretches(step: &Step) -> impl Iterator<Item = (u32, u64, u64)> {
    polls(step).filter_map(|(log, start, shown)| {
        let to = shown.iter().map(|(offset, _)| *offset).max()?;
        let from = match start {
            Start::At(from) => from,
            _ => 0,
        };
        Some((log, from, to))
    })
}

/// Whether a step is a poll of the last phase that shows no messages at all: then each of its logs
/// ends before the offset at which the poll starts. A poll that shows some messages may have left
/// the rest for the next poll.
fn is_end(step: &Step) -> bool {
    let silent = |(_, _, shown): (u32, Start, &[(u64, u32)])| shown.is_empty();
    step.last && step.end == End::Ok && polls(step).next().is_some() && polls(step).all(silent)
}

/// ` at 20ms`, with the time of the response, or of the request if there was no response.
pub(super) fn ended(step: &Step) -> String {
    let at = step.completed.unwrap_or(step.invoked).at;
    moment(at).map_or_else(String::new, |at| format!(" at {at}"))
}

/// Returns the time, if the history has one.
fn moment(at: Time) -> Option<Time> {
    (at != Time::MAX).then_some(at)
}

/// Returns the messages that a step sends, with their offsets.
pub(super) fn sends(step: &Step) -> impl Iterator<Item = (Sent, Option<u64>)> {
    step.acts.iter().filter_map(|act| match act {
        Act::Send { log, message, offset } => Some(((*log, *message), *offset)),
        _ => None,
    })
}

/// Returns the logs that a step polls, each with the start of the poll and the messages shown.
pub(super) fn polls(step: &Step) -> impl Iterator<Item = (u32, Start, &[(u64, u32)])> {
    step.acts.iter().filter_map(|act| match act {
        Act::Poll { log, start, shown } => Some((*log, *start, shown.as_slice())),
        _ => None,
    })
}
