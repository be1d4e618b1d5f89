//! The handler and the line of code that have decided an event.
//!
//! PROBLEM     A message has the line that sent it, but the mistake is often the receiver's. And a
//!             node that works in batches acts in a later handler than the one that has decided.
//! RULES       The line of a handler is that of its last decision in words. Else it is the one of
//!             its writes and messages that the run has executed least often. A line that checks
//!             several rules only passes on the assertions of others, and is not cited.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{Citation, Cited, EventId, EventKind, SharedSort, Trace};
use splitbrain_term::text::{shown, width};

use super::details::TEXT;
use super::excerpt::excerpt;
use super::words::before_syncs;
use super::{Bearing, StoryBuilder};

/// The number of decisions of a handler that are shown, and of the last ones of a node.
const SHOWN_MAX: usize = 2;

/// The cited lines of a run.
#[derive(Default)]
pub(super) struct Citations<'a> {
    by_handler: BTreeMap<EventId, Vec<Citation<'a>>>,
    /// For the sending of each message from an outbox, the handler that has queued it.
    queued_by: BTreeMap<EventId, EventId>,
    /// The rules that each line checks.
    rules: BTreeMap<&'a str, BTreeSet<&'a str>>,
    /// The handlers that write, send or log with each line.
    handlers: BTreeMap<&'a str, BTreeSet<EventId>>,
}

impl<'a> Citations<'a> {
    pub(super) fn new(trace: &'a Trace) -> Self {
        let mut all = Self::default();
        for citation in trace.citations() {
            match citation.cited {
                Cited::Queued(send) => _ = all.queued_by.insert(send, citation.handler),
                Cited::Assertion(rule) => {
                    _ = all.rules.entry(citation.source).or_default().insert(rule);
                }
                Cited::Write | Cited::Log(_) => {
                    _ = all.handlers.entry(citation.source).or_default().insert(citation.handler);
                }
                _ => (),
            }
            all.by_handler.entry(citation.handler).or_default().push(citation);
        }
        for event in &trace.events {
            if let EventKind::Send { source: Some(line), .. } = event.kind {
                all.handlers.entry(trace.text(line)).or_default().extend(event.cause);
            }
        }
        all
    }

    fn of(&self, handler: EventId) -> &[Citation<'a>] {
        self.by_handler.get(&handler).map_or(&[], Vec::as_slice)
    }

    fn line(&self, handler: EventId, is_it: impl Fn(Cited<'a>) -> bool) -> Option<&'a str> {
        self.of(handler).iter().find(|it| is_it(it.cited)).map(|it| it.source)
    }

    /// The line and the words of each decision of a handler, the last one first.
    fn decisions(&self, handler: EventId) -> impl DoubleEndedIterator<Item = (&'a str, &'a str)> {
        self.of(handler).iter().rev().filter_map(|it| match it.cited {
            Cited::Decision(words) => Some((it.source, words)),
            _ => None,
        })
    }

    /// Each decision before this event, in their order: its handler, its line and its words.
    pub(super) fn all_decisions(&self, end: EventId) -> Vec<(EventId, &'a str, &'a str)> {
        let of = |id| self.decisions(id).rev().map(move |(line, words)| (id, line, words));
        self.by_handler.range(..end).flat_map(|(id, _)| of(*id)).collect()
    }

    /// The line and the words of the entries that a handler has written to a library's log, and
    /// that say most: those whose lines the run executes least often.
    fn rarest_logs(&self, handler: EventId) -> Vec<(&'a str, &'a str)> {
        let logged = |it: &Citation<'a>| match it.cited {
            Cited::Log(words) => Some((it.source, words)),
            _ => None,
        };
        let mut logs: Vec<_> = self.of(handler).iter().rev().filter_map(logged).collect();
        logs.shared_sort_by_key(|(line, _)| self.handlers.get(line).map(BTreeSet::len));
        logs.dedup_by_key(|(line, _)| *line);
        logs.truncate(SHOWN_MAX);
        logs
    }

    pub(super) fn has_queued(&self, handler: EventId) -> bool {
        self.line(handler, |it| matches!(it, Cited::Queued(_))).is_some()
    }

    pub(super) fn has_decided(&self, handler: EventId) -> bool {
        self.decisions(handler).next().is_some()
    }
}

impl<'a> StoryBuilder<'a> {
    /// Adds the last decisions in words of the nodes that have erred.
    pub(super) fn add_last_decisions(&mut self) {
        let handlers = self.citations.by_handler.range(..self.end).rev().map(|(id, _)| *id);
        let is_wanted = |id: &EventId| {
            self.erring.contains(&self.threads.lane(*id)) && self.citations.has_decided(*id)
        };
        for handler in handlers.filter(is_wanted).take(SHOWN_MAX).collect::<Vec<_>>() {
            self.add_handler(Bearing::Context, handler);
        }
    }

    /// The handler that has made a message.
    pub(super) fn author(&self, send: EventId) -> Option<EventId> {
        self.citations.queued_by.get(&send).copied().or_else(|| self.threads.cause(send))
    }

    /// The handler whose work this one completes, if it ends a batch: the last one of the batch
    /// with a decision, or else the first one.
    pub(super) fn decider(&self, handler: EventId) -> EventId {
        let handler = before_syncs(self.threads, handler);
        let Some(first) = self.postponed_by(handler) else { return handler };
        let is_it = |id: &EventId| {
            self.threads.lane(*id) == self.threads.lane(handler) && self.citations.has_decided(*id)
        };
        (first.0..=handler.0).map(EventId).rfind(is_it).unwrap_or(first)
    }

    /// The handler whose decisions a line about this event shows.
    pub(super) fn handler_of(&self, event: EventId) -> Option<EventId> {
        match self.threads.kind(event) {
            EventKind::Deliver { .. } | EventKind::TimerFire { .. } | EventKind::Start => {
                Some(event)
            }
            EventKind::Role { .. } => self.handler_of_role(event),
            EventKind::Violated { .. } => self.threads.cause(event).map(|it| self.decider(it)),
            _ => None,
        }
    }

    /// The last decisions of a handler in words, in their order.
    pub(super) fn decided(&self, handler: EventId) -> Option<String> {
        let mut words: Vec<&str> =
            self.citations.decisions(handler).take(SHOWN_MAX).map(|it| it.1).collect();
        words.reverse();
        let name = self.threads.name_at(handler);
        (!words.is_empty()).then(|| shown(&format!("{name} {}", words.join("; ")), 200))
    }

    /// What a library has logged in a handler.
    pub(super) fn logged(&self, handler: EventId) -> Option<String> {
        let entry = |(line, words): (&str, &str)| {
            // The line of a library begins with the name and the version of its crate.
            let who = line.split('/').next().filter(|it| it.contains('-') && it.contains('.'));
            format!("{} logs: {}", who.unwrap_or("it"), excerpt(words, "", self.changes.room(TEXT)))
        };
        let logs = self.citations.rarest_logs(handler).into_iter().take(self.changes.room(1));
        Some(logs.map(entry).collect::<Vec<_>>().join("\n")).filter(|it| !it.is_empty())
    }

    /// The line of the node at which this event happens, if one is known.
    pub(super) fn deciding_line(&self, event: EventId) -> Option<&'a str> {
        let (threads, citations) = (self.threads, &self.citations);
        let handler = self.handler_of(event);
        let decision = handler.and_then(|it| citations.decisions(it).next()).map(|it| it.0);
        let own = |cited| citations.line(threads.cause(event)?, |it| it == cited);
        decision.or_else(|| match threads.kind(event) {
            EventKind::Note { text } => own(Cited::Remark(threads.trace.text(text))),
            // A role after a timeout or a batch is explained by its timer.
            EventKind::Role { text } => threads
                .flight(threads.cause(event)?)
                .and(own(Cited::Remark(threads.trace.text(text)))),
            EventKind::Violated { text } => own(Cited::Assertion(threads.trace.text(text)))
                .filter(|line| citations.rules[line].len() == 1)
                .or_else(|| self.line_of_handler(handler?)),
            EventKind::Start => None,
            _ => self.line_of_handler(handler?),
        })
    }

    fn line_of_handler(&self, handler: EventId) -> Option<&'a str> {
        let (threads, citations) = (self.threads, &self.citations);
        if let Some((line, _)) = citations.rarest_logs(handler).first() {
            return Some(line);
        }
        let cited = citations
            .of(handler)
            .iter()
            .filter(|it| matches!(it.cited, Cited::Write | Cited::Queued(_)));
        let sent = threads.effects(handler).filter_map(|id| threads.flight(id)?.source);
        let lines = cited.map(|it| it.source).chain(sent.map(|it| threads.trace.text(it)));
        lines.min_by_key(|line| citations.handlers.get(line).map(BTreeSet::len))
    }
}

/// The columns that a screen has for a sentence beside this line of code, without its folders.
pub(super) fn room_beside(source: &str) -> usize {
    /// A row without the time and the gaps.
    const COLUMNS: usize = 64;
    COLUMNS.saturating_sub(width(source.rsplit('/').next().unwrap_or(source))).max(COLUMNS / 2)
}
