//! The whole run as text, event by event, as far as there is room.

use std::collections::BTreeSet;

use splitbrain_core::{
    Cited, DropReason, End, EventId, EventKind, Fault, Finding, OperationId, SharedSort,
};

use crate::evidence::{Evidence, Fate, Flight, Threads, in_brief};
use crate::style::{COLUMNS, Ink, Line, Style, write};
use splitbrain_term::text::{clock, plural, shown, width, wrapped};

/// The importance of a line, the most important first. It decides which lines stay if there is no
/// room for all of them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Rank {
    /// A request or an answer of an operation that the worst finding names.
    Named,
    /// An event that decides the run, or that changes the state of a node.
    Essential,
    /// A message that follows from an operation.
    Asked,
    /// Any other message.
    Chatter,
    /// A timer, a disk sync or a goal that a node reached.
    Inner,
}

/// One item of a listing or of a text diagram: a message, or an event on one lane.
#[derive(Clone, Debug)]
pub(crate) struct Item {
    pub(crate) event: EventId,
    pub(crate) rank: Rank,
    pub(crate) kind: ItemKind,
}

#[derive(Clone, Debug)]
pub(crate) enum ItemKind {
    /// A message: the index of its flight, and its text.
    Flight { flight: usize, says: String },
    /// An event on one lane: its mark, its description and its reason.
    Mark { mark: char, ink: Ink, what: String, why: String },
}

/// The `count` most important lines of the run, in order, and the number of lines left out. Of
/// equally important lines, the latest stay, because they are nearest to the failure.
pub(crate) fn items(
    evidence: &Evidence<'_>,
    threads: &Threads<'_>,
    count: usize,
) -> (Vec<Item>, usize) {
    let mut chosen = Ranks::new(evidence, threads).all();
    let left_out = chosen.len().saturating_sub(count);
    // Only the lines that stay get a text: a long run may have a million other lines.
    if left_out > 0 {
        chosen.sort_unstable_by_key(|(rank, event, _)| (*rank, std::cmp::Reverse(*event)));
        chosen.truncate(count);
    }
    chosen.sort_unstable_by_key(|(_, event, _)| *event);
    let item = |(rank, event, flight)| {
        let kind = match flight {
            Some(flight) => {
                let says = said(evidence, threads, &threads.flights[flight]);
                ItemKind::Flight { flight, says }
            }
            None => marked(evidence, threads, event)?,
        };
        Some(Item { event, rank, kind })
    };
    (chosen.into_iter().filter_map(item).collect(), left_out)
}

/// Finds the importance of each line.
struct Ranks<'a> {
    evidence: &'a Evidence<'a>,
    threads: &'a Threads<'a>,
    /// The operations that the worst finding names; `concerned` has those of all findings.
    named: BTreeSet<OperationId>,
    concerned: BTreeSet<OperationId>,
}

impl<'a> Ranks<'a> {
    fn new(evidence: &'a Evidence<'_>, threads: &'a Threads<'_>) -> Self {
        let operations = |findings: &[Finding]| {
            findings.iter().flat_map(|finding| &finding.operations).copied().collect()
        };
        let named = operations(evidence.findings.get(..1).unwrap_or_default());
        Self { evidence, threads, named, concerned: operations(evidence.findings) }
    }

    /// All lines: each with its event and, for a message, the index of its flight.
    fn all(&self) -> Vec<(Rank, EventId, Option<usize>)> {
        let threads = self.threads;
        let mut all = Vec::new();
        // The invocations that a message already shows.
        let mut is_told = vec![false; threads.trace.events.len()];
        for (at, flight) in threads.flights.iter().enumerate() {
            all.push((self.message(flight), flight.send, Some(at)));
            if let Some(cause) = threads.cause(flight.send) {
                is_told[cause.index()] = true;
            }
        }
        for (id, is_told) in (0..).map(EventId).zip(is_told) {
            let is_asked = is_told && matches!(threads.kind(id), EventKind::Invoke { .. });
            if let Some(rank) = self.mark(id).filter(|_| !is_asked) {
                all.push((rank, id, None));
            }
        }
        all
    }

    fn operation(&self, id: OperationId) -> Rank {
        if self.named.contains(&id) { Rank::Named } else { Rank::Essential }
    }

    fn message(&self, flight: &Flight) -> Rank {
        if let Some(id) = operation_of(self.evidence, self.threads, flight) {
            return self.operation(id);
        }
        match (self.threads.root(flight.send), flight.fate) {
            (Some(id), Fate::Lost(..)) if self.concerned.contains(&id) => Rank::Essential,
            (Some(_), _) => Rank::Asked,
            (None, _) => Rank::Chatter,
        }
    }

    /// The importance of an event on one lane; `None` if the event has no line of its own.
    fn mark(&self, id: EventId) -> Option<Rank> {
        let threads = self.threads;
        match threads.kind(id) {
            EventKind::Role { .. } if threads.at(id).as_nanos() == 0 => Some(Rank::Chatter),
            EventKind::Start if threads.at(id).as_nanos() == 0 => None,
            EventKind::FaultBegin { injection, .. } | EventKind::FaultEnd { injection } => {
                (!shows_on_its_lane(self.evidence, injection)).then_some(Rank::Essential)
            }
            EventKind::Role { .. }
            | EventKind::Crash { .. }
            | EventKind::Violated { .. }
            | EventKind::Start
            | EventKind::Pause
            | EventKind::Resume
            | EventKind::Note { .. } => Some(Rank::Essential),
            EventKind::Reached { .. } | EventKind::TimerFire { .. } | EventKind::Synced { .. } => {
                Some(Rank::Inner)
            }
            EventKind::Invoke { operation } => {
                self.evidence.operations.get(operation.index()).map(|_| self.operation(operation))
            }
            // The message that completed the operation may already show its end.
            EventKind::Complete { operation } => {
                let is_told = threads.cause(id).is_some_and(|it| threads.flight(it).is_some());
                let known = self.evidence.operations.get(operation.index()).filter(|_| !is_told);
                known.map(|_| self.operation(operation))
            }
            _ => None,
        }
    }
}

/// The operation whose request or answer this message carries between a client and a node.
fn operation_of(
    evidence: &Evidence<'_>,
    threads: &Threads<'_>,
    flight: &Flight,
) -> Option<OperationId> {
    let is_known = |id: &OperationId| id.index() < evidence.operations.len();
    threads.root(flight.send).filter(|id| threads.has_client(flight) && is_known(id))
}

/// The maximum width of a message's text, in columns.
const SAID: usize = 200;

/// The text of a message.
fn said(evidence: &Evidence<'_>, threads: &Threads<'_>, flight: &Flight) -> String {
    if let Some(id) = operation_of(evidence, threads, flight) {
        let operation = &evidence.operations[id.index()];
        let text = match (threads.is_client(flight.from), operation.end) {
            (true, _) => &operation.request,
            (false, End::Ok) if operation.answer.is_empty() => "ok",
            (false, _) if operation.answer.is_empty() => threads.text(flight).0,
            (false, _) => &operation.answer,
        };
        return shown(text, 60);
    }
    let (label, body) = threads.text(flight);
    let says = if body.starts_with(label) {
        shown(body, SAID)
    } else {
        shown(&format!("{} {}", shown(label, 40), shown(body, SAID)), SAID)
    };
    says.trim_end().into()
}

/// The line for an event on one lane.
fn marked(evidence: &Evidence<'_>, threads: &Threads<'_>, id: EventId) -> Option<ItemKind> {
    let text = |index: u32| shown(threads.trace.text(index), 60);
    let why = || super::reason(threads, id).unwrap_or_default();
    let mark = |mark, ink, what, why| Some(ItemKind::Mark { mark, ink, what, why });
    let plain = |sign, what: String| mark(sign, Ink::Plain, what, String::new());
    match threads.kind(id) {
        EventKind::Role { text: role } => mark('⇨', Ink::Strong, text(role), why()),
        EventKind::Crash { why, lost } => {
            let what = super::crashed("", threads.trace.text(why), lost);
            mark('✗', Ink::Bad, what.trim_start().into(), String::new())
        }
        EventKind::Violated { text: rule } => {
            mark('✗', Ink::Bad, format!("broken rule: {}", text(rule)), why())
        }
        EventKind::Start => plain('↻', "restarts".into()),
        EventKind::Pause => plain('‖', "pauses".into()),
        EventKind::Resume => plain('▶', "resumes".into()),
        EventKind::FaultBegin { text: fault, injection } => {
            plain('┆', fault_text(evidence, injection, threads.trace.text(fault)))
        }
        EventKind::FaultEnd { injection } => {
            plain('┆', fault_text(evidence, injection, "fault") + " is over")
        }
        EventKind::Note { text: note } => plain('·', text(note)),
        EventKind::Reached { text: what } => plain('✓', text(what)),
        EventKind::TimerFire { timer } => match text(timer).strip_prefix(splitbrain_sim::SIGNAL) {
            Some(signal) => plain('◷', signal.into()),
            None => plain('◷', format!("timer {}", text(timer))),
        },
        EventKind::Synced { writes } => {
            plain('⤓', format!("{} durable", plural(writes.into(), "write")))
        }
        EventKind::Invoke { operation } => {
            let operation = evidence.operations.get(operation.index())?;
            // A history has no nodes.
            let is_known = usize::from(operation.node.0) < threads.trace.lanes.len();
            let node = if is_known { format!(" {}", operation.node) } else { String::new() };
            plain('→', format!("asks{node}: {}", shown(&operation.request, 50)))
        }
        EventKind::Complete { operation } => {
            let operation = evidence.operations.get(operation.index())?;
            match operation.end {
                End::Unknown => plain('✗', format!("gives up: {}", shown(&operation.request, 50))),
                End::Ok | End::Failed => plain('←', shown(&in_brief(operation), 60)),
            }
        }
        _ => None,
    }
}

/// Whether events on the node's lane already show the fault: a crash and a restart, or a pause and
/// its end.
fn shows_on_its_lane(evidence: &Evidence<'_>, injection: u32) -> bool {
    let fault = evidence.faults.get(injection as usize).map(|injection| &injection.fault);
    matches!(fault, Some(Fault::Crash { .. } | Fault::Pause { .. }))
}

fn fault_text(evidence: &Evidence<'_>, injection: u32, otherwise: &str) -> String {
    let known = evidence.faults.get(injection as usize);
    shown(&known.map_or_else(|| otherwise.to_owned(), |known| known.fault.to_string()), 60)
}

/// The run as text, in order: one line for each message and each change, at most `events` lines.
/// The least important lines are left out first, and the last line gives their number.
pub fn listing(evidence: &Evidence<'_>, events: usize, style: Style) -> String {
    write_items(evidence, events, 1, style)
}

/// The same as [`listing`], but a long message takes up to four lines. The last line counts the
/// events of the kinds that have no line.
pub fn transcript(evidence: &Evidence<'_>, events: usize, style: Style) -> String {
    let mut counts = [("timer setting", 0), ("sync call", 0), ("reported value", 0)];
    for event in &evidence.trace.events {
        match event.kind {
            EventKind::TimerSet { .. } => counts[0].1 += 1,
            EventKind::Sync { .. } => counts[1].1 += 1,
            EventKind::Agree { .. } => counts[2].1 += 1,
            _ => {}
        }
    }
    let counted = counts.iter().filter(|(_, count)| *count > 0);
    let counted: Vec<String> = counted.map(|(what, count)| plural(*count, what)).collect();
    let note = format!("{:>9}  only in the viewer: {}", "…", counted.join(", "));
    let note = (!counted.is_empty()).then(|| Line::default().then(Ink::Dim, note));
    write_items(evidence, events, 4, style) + &write(Vec::from_iter(note), style)
}

fn write_items(evidence: &Evidence<'_>, events: usize, lines: usize, style: Style) -> String {
    let threads = Threads::new(evidence);
    let (items, left_out) = items(evidence, &threads, events);
    let mut out = Vec::new();
    if items.iter().any(|item| matches!(item.kind, ItemKind::Flight { .. })) {
        let columns = Line::default().then(Ink::Dim, format!("{:>9}  event", "time"));
        out.push(columns.flush_right(Ink::Dim, "arrival".into()));
    }
    let mut all = Vec::from_iter(items.iter().map(|it| (it.event, told(&threads, it, lines))));
    all.extend(printed(&threads, events));
    all.shared_sort_by_key(|(event, _)| *event);
    out.extend(all.into_iter().flat_map(|(_, lines)| lines));
    if left_out > 0 {
        let note =
            format!("{:>9}  {} not shown", "…", plural(left_out as u64, "less important event"));
        out.push(Line::default().then(Ink::Dim, note));
    }
    write(out, style)
}

/// The last `count` lines that nodes have printed, each with its handler.
fn printed(threads: &Threads<'_>, count: usize) -> Vec<(EventId, Vec<Line>)> {
    let all = threads.trace.citations().filter_map(|it| {
        let Cited::Print(words) = it.cited else { return None };
        let (what, why) = (shown(words, SAID), it.source.rsplit('/').next()?.into());
        let kind = ItemKind::Mark { mark: '>', ink: Ink::Strong, what, why };
        Some((it.handler, told(threads, &Item { event: it.handler, rank: Rank::Named, kind }, 1)))
    });
    let mut all: Vec<_> = all.collect();
    all.split_off(all.len().saturating_sub(count))
}

/// The text of an item: one line, or at most `lines` lines for a long message.
fn told(threads: &Threads<'_>, item: &Item, lines: usize) -> Vec<Line> {
    let line = Line::default().then(Ink::Dim, format!("{:>9}  ", clock(threads.at(item.event))));
    match &item.kind {
        ItemKind::Flight { flight, says } => {
            let flight = &threads.flights[*flight];
            let (from, to) = (threads.name(flight.from), threads.name(flight.to));
            let (arrow, ink, end) = match flight.fate {
                Fate::Arrived(arrival) => ("→", Ink::Dim, clock(threads.at(arrival))),
                Fate::Lost(_, reason) => ("✗", Ink::Bad, lost(reason).into()),
                Fate::Flying => ("→", Ink::Dim, "in flight".into()),
            };
            let line = line
                .then(Ink::Plain, format!("{from} "))
                .then(if ink == Ink::Bad { Ink::Bad } else { Ink::Plain }, arrow)
                .then(Ink::Plain, format!(" {to}  "));
            let twice = if flight.copies.is_empty() { "" } else { "twice, " };
            let end = format!("{twice}{end}");
            let begins = line.width();
            let room = COLUMNS.saturating_sub(begins + width(&end) + 2).max(20);
            let mut said = wrapped(says, room, lines).into_iter();
            let first = line.then(Ink::Plain, said.next().unwrap_or_default());
            let more = said.map(|more| Line::indented(begins).then(Ink::Plain, more));
            [first.flush_right(ink, end)].into_iter().chain(more).collect()
        }
        ItemKind::Mark { mark, ink, what, why } => {
            let name = threads.name_at(item.event);
            let line =
                line.then(Ink::Plain, format!("{name} ")).then(*ink, format!("{mark} {what}"));
            let why = if why.is_empty() { String::new() } else { format!("({why})") };
            vec![line.flush_right(Ink::Dim, why)]
        }
    }
}

/// The reason for the loss of a message, in one or two words.
pub(crate) const fn lost(reason: DropReason) -> &'static str {
    match reason {
        DropReason::Loss => "lost",
        DropReason::Partition => "cut off",
        DropReason::Down => "receiver down",
        DropReason::NoSuchNode => "no such node",
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::{
        Described, Event, Lane, LaneKind, MessageId, MessageText, NodeId, ProcessId, Time, Trace,
    };

    use super::*;

    /// A client sends one request after another to a node, and gets an answer to each.
    fn conversation(operations: u32) -> Trace {
        let lane = |name: &str, kind| Lane { name: name.into(), kind };
        let mut trace = Trace {
            lanes: vec![lane("n1", LaneKind::Node), lane("c0", LaneKind::Client)],
            ..Trace::default()
        };
        for number in 0..operations {
            let operation = OperationId(number);
            let (question, answer) = (MessageId(number * 2), MessageId(number * 2 + 1));
            let events = [
                (1, EventKind::Invoke { operation }),
                (1, EventKind::Send { to: 0, message: question, source: None }),
                (0, EventKind::Deliver { from: 1, message: question }),
                (0, EventKind::Send { to: 1, message: answer, source: None }),
                (1, EventKind::Deliver { from: 0, message: answer }),
                (1, EventKind::Complete { operation }),
            ];
            for (step, (lane, kind)) in (0..).zip(events) {
                let cause = (step > 0).then(|| EventId(number * 6 + step - 1));
                let at = Time::from_nanos(u64::from(number) * 1_000_000);
                trace.events.push(Event { at, lane, cause, kind });
            }
            trace.messages.extend([MessageText::default(), MessageText::default()]);
            trace.operations.push(Described {
                process: ProcessId(0),
                node: NodeId(0),
                request: format!("write {number}"),
                answer: String::new(),
                invoked: Time::ZERO,
                completed: None,
                end: End::Ok,
            });
        }
        trace
    }

    #[test]
    fn the_work_of_a_listing_grows_linearly_with_the_events() {
        let asked = |operations| {
            let trace = conversation(operations);
            let found = [Finding::new("LIN-LOST-WRITE", "").operations([OperationId(0)])];
            let evidence = Evidence {
                trace: &trace,
                operations: &trace.operations,
                findings: &found,
                faults: &[],
            };
            let threads = Threads::new(&evidence);
            let (items, left_out) = items(&evidence, &threads, 100);
            assert_eq!(left_out, operations as usize * 2 - 100);
            let events: Vec<u32> = items.iter().map(|item| item.event.0).collect();
            assert_eq!(events[..2], [1, 3], "what the finding names is not left out");
            assert_eq!(events[99], operations * 6 - 3, "nor what is nearest to the failure");
            threads.asked.get()
        };
        let (tenth, whole) = (asked(1_000), asked(10_000));
        assert!(tenth >= 1_000 && whole < 11 * tenth, "{tenth}, then {whole}");
    }
}
