//! Where a cost comes from that exceeds its limit.
//!
//! PROBLEM     "4.1 messages per operation, but at most 3" does not say which messages to save.
//! IDEA        Run the first clusters again with a trace, and count the cost by its origin: the
//!             line of code that sent a message, the handler that synced, the reason why a request
//!             got no answer.
//! CAVEATS     Times and reversed payments have no single origin, and are not explained.

use std::collections::BTreeMap;
use std::time::Duration;

use splitbrain_core::{End, EventId, EventKind, OperationId, SharedSort, Time};
use splitbrain_sim::measures::Measure;
use splitbrain_sim::{Detail, Recipe, Subject, add_state_changes, run};
use splitbrain_term::text::{clock, plural, shown, source, span, wrapped};

use crate::evidence::{Fate, Threads, evidence};
use crate::story::{Changes, sentence};
use crate::style::{Ink, Line};

/// The clusters that run again: at most this number, and no more after this number of events.
const WORLDS_MAX: usize = 20;
const EVENTS_MAX: usize = 200_000;
/// The number of origins that are shown.
const ORIGINS_MAX: usize = 3;
/// A request that fails at most this long after a start of its node may fail because of the start.
const AFTER_START: Duration = Duration::from_secs(1);

/// A part of the cost.
#[derive(Default)]
struct Part {
    amount: u64,
    /// The details of the first case.
    example: Vec<String>,
    /// For requests: the longest time since the start of their node.
    since_start: Option<Duration>,
}

/// The parts of a cost, by their origin and its line of code.
pub struct Costs {
    parts: BTreeMap<(String, String), Part>,
    worlds: u64,
}

impl Costs {
    /// Counts the cost in the first of these runs.
    pub fn of(
        subject: &dyn Subject,
        recipes: impl Iterator<Item = Recipe>,
        measure: &Measure,
    ) -> Option<Self> {
        use Measure::{LatencyP50Ms, LatencyP99Ms, ReversedPercent, SpreadP50Ms, SpreadP99Ms};
        measure.cost()?;
        if let LatencyP50Ms | LatencyP99Ms | ReversedPercent | SpreadP50Ms | SpreadP99Ms = measure {
            return None;
        }
        let (mut costs, mut events) = (Self { parts: BTreeMap::new(), worlds: 0 }, 0);
        // Each cluster of a program in another language takes long.
        let worlds = if subject.reuses_processes() { 2 } else { WORLDS_MAX };
        for recipe in recipes.take(worlds) {
            let run = run(subject, &recipe, Detail::Full).ok()?;
            let mut trace = run.trace?;
            if *measure == Measure::UnansweredPercent && run.metrics.unknown > 0 {
                add_state_changes(subject, &recipe, &mut trace);
            }
            let threads = Threads::new(&evidence(&trace, &run.verdict, &recipe));
            match measure {
                Measure::UnansweredPercent => costs.count_requests(&threads, &recipe),
                Measure::SyncsPerOperation => costs.count_syncs(&threads),
                _ => costs.count_messages(&threads, &recipe, measure),
            }
            costs.worlds += 1;
            events += trace.events.len();
            if events > EVENTS_MAX {
                break;
            }
        }
        Some(costs).filter(|costs| !costs.parts.is_empty())
    }

    /// The largest parts, with an example of the first one, in at most this number of rows.
    pub fn lines(&self, columns: usize, rows: usize) -> Vec<Line> {
        let all: u64 = self.parts.values().map(|part| part.amount).sum();
        let mut parts: Vec<_> = self.parts.iter().collect();
        parts.shared_sort_by_key(|(_, part)| std::cmp::Reverse(part.amount));
        let title = format!("where the cost comes from, in {}", plural(self.worlds, "run"));
        let mut lines = vec![Line::indented(2).then(Ink::Strong, title)];
        for (at, ((origin, position), part)) in parts.into_iter().take(ORIGINS_MAX).enumerate() {
            let percent = (part.amount * 100 + all / 2) / all.max(1);
            let line = Line::indented(4).then(Ink::Dim, format!("{percent:>3} %  "));
            lines.extend(line.then(Ink::Plain, origin).beside(
                columns,
                Ink::Dim,
                source(position, 20),
            ));
            let early = part.since_start.filter(|since| *since <= AFTER_START);
            let early = early.map(|since| format!("all within {} of node startup", span(since)));
            for detail in early.iter().chain(part.example.iter().filter(|_| at == 0)) {
                let texts = wrapped(detail, columns - 13, 2).into_iter();
                lines.extend(texts.map(|text| Line::indented(13).then(Ink::Dim, text)));
            }
        }
        lines.truncate(if rows > 1 { rows } else { 0 });
        lines
    }

    fn part(&mut self, origin: String, position: &str) -> &mut Part {
        self.parts.entry((origin, shown(position, 200))).or_default()
    }

    fn count_messages(&mut self, threads: &Threads<'_>, recipe: &Recipe, measure: &Measure) {
        let (duration, settle) = (recipe.config.duration, recipe.config.settle);
        let period = match measure {
            Measure::IdleMessagesPerSecond => duration + settle / 2..=duration + settle,
            _ => Duration::ZERO..=duration,
        };
        let changes = Changes::new(threads);
        for flight in &threads.flights {
            let is_between_nodes = !threads.is_client(flight.from) && !threads.is_client(flight.to);
            let is_counted = period.contains(&flight.sent.since(Time::ZERO));
            if !is_between_nodes || !is_counted || flight.from == flight.to {
                continue;
            }
            let origin = format!("{}, {}", threads.label(flight), occasion(threads, flight.send));
            let part = self.part(origin, flight.source.map_or("", |it| threads.trace.text(it)));
            let length = threads.trace.message(flight.message).1.len() as u64;
            part.amount += if *measure == Measure::BytesPerMessage { length } else { 1 };
            if part.example.is_empty() {
                let body = changes.body(flight.send, "");
                part.example
                    .extend(body.map(|body| format!("content of the first message: {body}")));
            }
        }
    }

    fn count_syncs(&mut self, threads: &Threads<'_>) {
        for (id, event) in (0..).map(EventId).zip(&threads.trace.events) {
            if let EventKind::Sync { .. } = event.kind {
                self.part(format!("a sync {}", occasion(threads, id)), "").amount += 1;
            }
        }
    }

    fn count_requests(&mut self, threads: &Threads<'_>, recipe: &Recipe) {
        let (trace, changes) = (threads.trace, Changes::new(threads));
        for (id, operation) in (0..).map(OperationId).zip(&trace.operations) {
            let is_counted = operation.invoked <= Time::ZERO + recipe.config.duration;
            let (Some(invoked), true) =
                (threads.invoked(id), is_counted && operation.end != End::Ok)
            else {
                continue;
            };
            // The sending of a request follows its invocation.
            let Some(Fate::Arrived(arrival)) =
                threads.flight(EventId(invoked.0 + 1)).map(|it| it.fate)
            else {
                self.part("no response: the node was down".into(), "").amount += 1;
                continue;
            };
            let ended = threads.completed(id).unwrap_or(arrival).max(arrival);
            let lane = threads.lane(arrival);
            let own = |range: std::ops::Range<u32>| {
                range.map(EventId).filter(|it| threads.lane(*it) == lane)
            };
            let is_crash = |id: EventId| matches!(threads.kind(id), EventKind::Crash { .. });
            let answer = threads.cause(ended).and_then(|it| threads.flight(it));
            let part = match answer {
                Some(answer) => {
                    let position = answer.source.map_or("", |it| trace.text(it));
                    self.part(format!("error: {}", shown(&operation.answer, 40)), position)
                }
                None if own(arrival.0..ended.0).any(is_crash) => {
                    self.part("no response: the node crashed first".into(), "")
                }
                None => self.part("no response, although the node was up".into(), ""),
            };
            part.amount += 1;
            let start = own(0..arrival.0).rfind(|it| threads.kind(*it) == EventKind::Start);
            let since = start.map(|start| threads.at(arrival).since(threads.at(start)));
            part.since_start = part.since_start.max(since);
            if part.example.is_empty() && answer.is_none() {
                part.example = stored_request(threads, &changes, arrival, ended);
            }
        }
    }
}

/// The handler that has caused an event, in words.
fn occasion(threads: &Threads<'_>, id: EventId) -> String {
    let cause = threads.cause(id);
    match (cause.map(|cause| threads.kind(cause)), cause.and_then(|it| threads.flight(it))) {
        (Some(EventKind::TimerFire { timer }), _) => {
            let timer = threads.trace.text(timer);
            let name = timer.split(['(', ' ']).next().unwrap_or(timer);
            match name {
                "" => "when a timer expires".into(),
                name => format!("when timer {} expires", shown(name, 24)),
            }
        }
        (_, Some(flight)) if threads.is_client(flight.from) => {
            format!("for a client's {}", threads.label(flight))
        }
        (_, Some(flight)) => format!("when {} arrives", threads.label(flight)),
        _ => "at node startup".into(),
    }
}

/// The fields in which a node has stored a request, and their last change before its client gave
/// up.
fn stored_request(
    threads: &Threads<'_>,
    changes: &Changes<'_>,
    arrival: EventId,
    ended: EventId,
) -> Vec<String> {
    let stored = changes.of(arrival);
    let next = changes.all.iter().find(|change| {
        let is_same =
            |first: &splitbrain_core::StateChange<'_>| change.field.starts_with(first.field);
        (arrival.0 + 1..ended.0).contains(&change.event.0)
            && threads.lane(change.event) == threads.lane(arrival)
            && stored.iter().any(is_same)
    });
    let line = |event: EventId| {
        let what = sentence(threads, event)?;
        Some(format!("{}  {what}; {}", clock(threads.at(event)), changes.in_words(event, "")?))
    };
    [arrival].into_iter().chain(next.map(|change| change.event)).filter_map(line).collect()
}
