//! The lines of code with which the handlers of a run have decided, written and asserted.
//!
//! RULES       A citation is a text of the trace to which no event refers: the word `line`, the
//!             event, the kind, `file:line` and the words, separated by tabs.
//!             A message from an outbox is the oldest queued one with its receiver and its text.

use std::collections::BTreeMap;

use crate::shapes::one_line;
use crate::story::{Deed, Heard};
use crate::{EventId, EventKind, NodeId, Trace};

/// The beginning of the text of a citation.
const MARK: &str = "line\t";
/// The maximum number of citations of a run, and of characters of their words.
const CITATIONS_MAX: usize = 60_000;
const WORDS_MAX: usize = 200;
/// Of the messages that wait for one receiver, only the last ones are kept: some are never sent.
const WAITING_MAX: usize = 256;

/// A line of code that a handler has executed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Citation<'a> {
    /// The event of the handler.
    pub handler: EventId,
    /// `file:line`.
    pub source: &'a str,
    /// What the line has done.
    pub cited: Cited<'a>,
}

/// What a cited line has done.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cited<'a> {
    /// It has made the decision with these words.
    Decision(&'a str),
    /// It has written these words to the log of a library.
    Log(&'a str),
    /// It has printed these words.
    Print(&'a str),
    /// It has queued the message that is sent with this event.
    Queued(EventId),
    /// It has written to the disk.
    Write,
    /// It has checked the rule with this name.
    Assertion(&'a str),
    /// It has reported this role or note.
    Remark(&'a str),
}

impl Trace {
    /// The recorded lines of code. A trace has them if it has changes of state.
    pub fn citations(&self) -> impl Iterator<Item = Citation<'_>> {
        let event =
            |it: &str| it.parse().ok().map(EventId).filter(|id| id.index() < self.events.len());
        self.texts.iter().filter_map(move |text| {
            let mut parts = text.strip_prefix(MARK)?.split('\t');
            let (handler, kind) = (event(parts.next()?)?, parts.next()?);
            let (source, words) = (parts.next()?, parts.next()?);
            let cited = match kind {
                "decision" => Cited::Decision(words),
                "log" => Cited::Log(words),
                "print" => Cited::Print(words),
                "queued" => Cited::Queued(event(words).filter(|send| handler < *send)?),
                "write" => Cited::Write,
                "assertion" => Cited::Assertion(words),
                "remark" => Cited::Remark(words),
                _ => return None,
            };
            Some(Citation { handler, source, cited })
        })
    }
}

/// Collects the citations of a run.
#[derive(Clone, Default, Debug)]
pub(crate) struct CitationLog {
    texts: Vec<String>,
    /// The queued messages, each after its handler and its receiver.
    queued: Vec<(EventId, NodeId, Heard)>,
}

impl CitationLog {
    pub(crate) fn add(&mut self, handler: EventId, heard: Vec<Heard>) {
        let room = CITATIONS_MAX.saturating_sub(self.texts.len() + self.queued.len());
        for heard in heard.into_iter().take(room) {
            let kind = match heard.deed {
                Deed::Queued(to) => {
                    self.queued.push((handler, to, heard));
                    continue;
                }
                Deed::Decision => "decision",
                Deed::Log => "log",
                Deed::Print => "print",
                Deed::Write => "write",
                Deed::Assertion => "assertion",
                Deed::Remark => "remark",
            };
            let text = text(handler, kind, &heard, &heard.words);
            if heard.deed == Deed::Print || self.texts.last() != Some(&text) {
                self.texts.push(text);
            }
        }
    }

    /// Adds the citations to the trace, and gives each queued message the line that has queued it.
    pub(crate) fn write_to(self, trace: &mut Trace) {
        let mut sources = BTreeMap::new();
        for (send, handler, heard) in self.sendings(trace) {
            let line = *sources.entry(heard.source.clone()).or_insert_with_key(|source| {
                trace.texts.push(source.clone());
                u32::try_from(trace.texts.len() - 1).ok()
            });
            if let EventKind::Send { source, .. } = &mut trace.events[send.index()].kind {
                *source = line;
            }
            trace.texts.push(text(handler, "queued", heard, &send.0.to_string()));
        }
        trace.texts.extend(self.texts);
    }

    /// For each queued message that was sent: this event, the handler that queued it, and its line.
    fn sendings(&self, trace: &Trace) -> Vec<(EventId, EventId, &Heard)> {
        let (mut queued, mut sendings) = (self.queued.iter().peekable(), Vec::new());
        let mut waiting: BTreeMap<(u16, u16), Vec<(EventId, &Heard)>> = BTreeMap::new();
        for (id, event) in (0..).map(EventId).zip(&trace.events) {
            while let Some((handler, to, heard)) = queued.next_if(|it| it.0 < id) {
                let link = waiting.entry((trace.events[handler.index()].lane, to.0)).or_default();
                link.drain(..link.len().saturating_sub(WAITING_MAX));
                link.push((*handler, heard));
            }
            match event.kind {
                EventKind::Crash { .. } => waiting.retain(|(from, _), _| *from != event.lane),
                EventKind::Send { to, message, .. } => {
                    let Some(link) = waiting.get_mut(&(event.lane, to)) else { continue };
                    let body = trace.message(message).1;
                    if let Some(at) = link.iter().position(|(_, it)| wraps(body, &it.words)) {
                        let (handler, heard) = link.remove(at);
                        sendings.push((id, handler, heard));
                    }
                }
                _ => (),
            }
        }
        sendings
    }
}

/// Whether the text of a message is that of another one, or has it as a whole part.
fn wraps(outer: &str, inner: &str) -> bool {
    outer.match_indices(inner).any(|(at, _)| {
        !outer[..at].ends_with(char::is_alphanumeric)
            && !outer[at + inner.len()..].starts_with(char::is_alphanumeric)
    })
}

fn text(handler: EventId, kind: &str, heard: &Heard, words: &str) -> String {
    format!("{MARK}{}\t{kind}\t{}\t{}", handler.0, heard.source, one_line(words, WORDS_MAX))
}
