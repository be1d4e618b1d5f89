//! Explains why a text with appends is not linearizable: names the failure and describes it in one
//! sentence.
//!
//! PROBLEM     A get shows a hundred pieces, and one of them is wrong.
//! IDEA        Split the text into the pieces that were written. If a single operation wrote each
//!             piece, then two or three operations prove a failure on their own, and no search is
//!             needed.
//! RULES       `LIN-PHANTOM-READ`   nobody had written a piece.
//!             `LIN-APPLIED-TWICE`  a piece appears more often than it was written.
//!             `LIN-APPEND-ORDER`   a later piece stands before an earlier one.
//!             `LIN-LOST-WRITE`     an acknowledged piece is missing, and no client ever saw it.
//!             `LIN-STALE-READ`     an acknowledged piece is missing, but other clients had seen
//!                                  it.
//!             `LIN-INVERSION`      a read found more pieces than a later one.
//!             `LIN-FORK`           two reads found the same beginning with different
//!                                  continuations.
//! CAVEATS     With deletions, a text may start again at any time. Then there is no specific name.

use std::collections::BTreeMap;

use splitbrain_core::OperationId;

use crate::linearizability::{Failure, Named};
use crate::spec::{KeyValue, KeyValueCall, Text};

/// Names a failure.
pub(super) fn name(failure: &Failure<'_, KeyValue>, initial: Option<&Text>) -> Option<Named> {
    let story = Story::new(failure, initial)?;
    story
        .phantom()
        .or_else(|| story.twice())
        .or_else(|| story.out_of_order())
        .or_else(|| story.lacks())
        .or_else(|| story.inversion_or_fork())
}

struct Story<'a> {
    failure: &'a Failure<'a, KeyValue>,
    /// For each piece, the operations that wrote it.
    writers: BTreeMap<&'a str, Vec<usize>>,
    /// The text that the failing operation found, and its pieces.
    text: &'a str,
    pieces: Result<Vec<&'a str>, &'a str>,
}

/// The beginning of a text, according to its first piece.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Beginning {
    /// The initial state.
    Initial,
    /// This put or compare-and-set.
    Put(usize),
}

impl<'a> Story<'a> {
    /// Returns `None` if there are several ways to split a text.
    fn new(failure: &'a Failure<'a, KeyValue>, initial: Option<&Text>) -> Option<Self> {
        if initial.is_some_and(|text| !text.is_empty()) {
            return None;
        }
        let mut writers: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (entry, it) in failure.entries.iter().enumerate() {
            match &it.call {
                KeyValueCall::Put(text)
                | KeyValueCall::Append(text)
                | KeyValueCall::Cas { to: text, .. } => {
                    writers.entry(text).or_default().push(entry);
                }
                KeyValueCall::Delete => return None,
                KeyValueCall::Get(_) | KeyValueCall::Differs(_) | KeyValueCall::Refused(_) => (),
            }
        }
        let text = found(&failure.entries[failure.at].call)?;
        let follows = |pair: (&&str, &&str)| pair.1.starts_with(*pair.0);
        let one_way = !writers.keys().zip(writers.keys().skip(1)).any(follows);
        if !one_way || writers.contains_key("") {
            return None;
        }
        let pieces = pieces(&writers, text);
        Some(Self { failure, writers, text, pieces })
    }

    /// Nobody wrote a part of the text.
    fn phantom(&self) -> Option<Named> {
        let at = self.failure.at;
        let end = self.failure.entries[at].returned?;
        let begun = |piece: &&str| {
            self.writers[piece].iter().any(|writer| self.failure.entries[*writer].invoked <= end)
        };
        let mut failed = None;
        let (part, why) = match &self.pieces {
            Err(rest) => {
                failed = self.failure.words.failed_text(at, rest);
                match failed {
                    Some(_) => {
                        let (text, writer) = self.failed_piece(rest);
                        failed = writer;
                        (text, "though that write failed")
                    }
                    None => (*rest, "which nobody ever wrote"),
                }
            }
            Ok(pieces) => {
                let early = pieces.iter().find(|piece| !begun(piece))?;
                (*early, "which no client had tried to write yet")
            }
        };
        let sentence = if part == self.text {
            format!("{}, {why}", self.found(at))
        } else {
            format!("{}, which contains {}, {why}", self.found(at), self.text(part))
        };
        let later = self.writers.get(part).into_iter().flatten().copied();
        let mut named = named("LIN-PHANTOM-READ", sentence, later.chain([at]));
        named.more.extend(failed);
        Some(named)
    }

    /// Returns the shortest beginning of `rest` whose write failed, and this write.
    fn failed_piece(&self, rest: &'a str) -> (&'a str, Option<OperationId>) {
        let failed = |end: usize| self.failure.words.failed_text(self.failure.at, &rest[..end]);
        let ends: Vec<usize> = rest.char_indices().map(|(at, _)| at).collect();
        let first = ends.partition_point(|end| failed(*end).is_none());
        let end = ends.get(first).copied().unwrap_or(rest.len());
        (&rest[..end], failed(end))
    }

    /// A piece appears more often than it was written.
    fn twice(&self) -> Option<Named> {
        let pieces = self.pieces.as_ref().ok()?;
        let mut times: BTreeMap<&str, usize> = BTreeMap::new();
        for piece in pieces {
            *times.entry(piece).or_default() += 1;
        }
        let often = |piece: &&&str| times[**piece] > self.writers[**piece].len();
        let piece = *pieces.iter().find(often)?;
        let writers = &self.writers[piece];
        let what = self.what(*writers.first()?);
        let wrote = match writers.len() {
            1 => format!("{what} was sent once"),
            more => format!("it was written only {more} times, e.g. by {what}"),
        };
        let sentence = format!(
            "{wrote}, yet its {} appears {} times: {}",
            self.text(piece),
            times[piece],
            self.found(self.failure.at)
        );
        let shown = writers.iter().copied().chain([self.failure.at]);
        Some(named("LIN-APPLIED-TWICE", sentence, shown))
    }

    /// Piece *b* stands before piece *a*, although the write of *a* was acknowledged before a
    /// client requested to write *b*.
    fn out_of_order(&self) -> Option<Named> {
        let entries = self.failure.entries;
        let mut first_return: Option<usize> = None;
        for piece in self.pieces.as_ref().ok()?.iter().rev() {
            let writer = self.only_writer(piece)?;
            let is_behind = |it: &usize| self.failure.precedes(*it, writer);
            if let Some(behind) = first_return.filter(is_behind) {
                let sentence = format!(
                    "{} was acknowledged{} before {} was sent{}, but they appear in the opposite \
                     order: {}",
                    self.what(behind),
                    self.at_end(behind),
                    self.what(writer),
                    self.at_begin(writer),
                    self.found(self.failure.at)
                );
                let shown = [behind, writer, self.failure.at];
                return Some(named("LIN-APPEND-ORDER", sentence, shown));
            }
            let returned = |entry: usize| entries[entry].returned.unwrap_or(u32::MAX);
            if first_return.is_none_or(|it| returned(writer) < returned(it)) {
                first_return = Some(writer);
            }
        }
        None
    }

    /// A piece that was acknowledged before the read began is missing, although nothing can have
    /// replaced it.
    fn lacks(&self) -> Option<Named> {
        let at = self.failure.at;
        let pieces = self.pieces.as_ref().ok()?;
        let beginning = self.beginning(pieces)?;
        let stays = |writer: usize| match beginning {
            Beginning::Initial => true,
            Beginning::Put(put) => self.failure.precedes(put, writer),
        };
        let missing = |(piece, writers): (&&'a str, &Vec<usize>)| {
            let [writer] = writers[..] else { return None };
            let before = self.failure.precedes(writer, at) && stays(writer);
            (before && !pieces.contains(piece)).then_some((writer, *piece))
        };
        let missing: Vec<(usize, &str)> = self.writers.iter().filter_map(missing).collect();
        // Worst first: pieces that no client ever saw, and among these the earliest.
        let rank = |it: &&(usize, &str)| (self.is_seen(it.1), self.failure.entries[it.0].invoked);
        let (writer, piece) = missing.iter().min_by_key(rank)?;
        let begins = match beginning {
            Beginning::Put(put) => Some(put),
            Beginning::Initial => None,
        };
        let shown = begins.into_iter().chain([*writer, at]);
        let acknowledged =
            format!("{} was acknowledged{}", self.what(*writer), self.at_end(*writer));
        Some(if self.is_seen(piece) {
            let sentence = format!(
                "{acknowledged}, but {}, which began{}, missed it and found {}",
                self.what(at),
                self.later(at),
                self.text(self.text)
            );
            named("LIN-STALE-READ", sentence, shown)
        } else {
            let sentence = format!(
                "{acknowledged}, but nobody ever saw it: {}, which began{}, found {}",
                self.what(at),
                self.later(at),
                self.text(self.text)
            );
            named("LIN-LOST-WRITE", sentence, shown)
        })
    }

    /// Another read found a later version of this text, or the same beginning with another
    /// continuation.
    fn inversion_or_fork(&self) -> Option<Named> {
        let at = self.failure.at;
        let pieces = self.pieces.as_ref().ok()?;
        let beginning = self.beginning(pieces)?;
        let end = self.failure.entries[at].returned?;
        let mut fork = None;
        for (entry, it) in self.failure.entries.iter().enumerate() {
            let in_time = it.returned.is_some_and(|returned| returned <= end) && entry != at;
            let Some(other) = found(&it.call).filter(|_| in_time) else { continue };
            let Ok(others) = self::pieces(&self.writers, other) else { continue };
            let Some(other_beginning) = self.beginning(&others) else { continue };
            let newer = match (beginning, other_beginning) {
                (one, another) if one == another => {
                    let forked = !others.starts_with(pieces) && !pieces.starts_with(&others);
                    if forked && fork.is_none() {
                        fork = Some((entry, other));
                    }
                    others.len() > pieces.len() && others.starts_with(pieces)
                }
                (Beginning::Initial, Beginning::Put(_)) => true,
                (Beginning::Put(one), Beginning::Put(other)) => self.failure.precedes(one, other),
                (_, Beginning::Initial) => false,
            };
            if newer && self.failure.precedes(entry, at) {
                let sentence = format!(
                    "a later read returned an older value: {}{} found {}, but {}, which began{}, \
                     found {}",
                    self.what(entry),
                    self.ended(entry),
                    self.text(other),
                    self.what(at),
                    self.later(at),
                    self.text(self.text)
                );
                let begins = [beginning, other_beginning].into_iter().filter_map(|it| match it {
                    Beginning::Put(put) => Some(put),
                    Beginning::Initial => None,
                });
                return Some(named("LIN-INVERSION", sentence, begins.chain([entry, at])));
            }
        }
        let (entry, other) = fork?;
        let same = self.text.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count();
        let same = (0..=same).rev().find(|at| self.text.is_char_boundary(*at)).unwrap_or(0);
        let after = match &self.text[..same] {
            "" => "from the beginning".to_owned(),
            same => format!("after {}", self.text(same)),
        };
        let sentence = format!(
            "two reads diverge {after} (impossible with only appends): {} continues with {}, but \
             {} continues with {}",
            self.what(entry),
            self.text(&other[same..]),
            self.what(at),
            self.text(&self.text[same..])
        );
        Some(named("LIN-FORK", sentence, [entry, at]))
    }

    /// Returns the beginning of a text, if only one operation can have made it.
    fn beginning(&self, pieces: &[&str]) -> Option<Beginning> {
        let Some(first) = pieces.first() else { return Some(Beginning::Initial) };
        let writer = self.only_writer(first)?;
        Some(match &self.failure.entries[writer].call {
            KeyValueCall::Append(_) => Beginning::Initial,
            _ => Beginning::Put(writer),
        })
    }

    fn only_writer(&self, piece: &str) -> Option<usize> {
        match self.writers.get(piece)?[..] {
            [writer] => Some(writer),
            _ => None,
        }
    }

    /// Whether any client ever saw a piece.
    fn is_seen(&self, piece: &str) -> bool {
        let shows = |text: &str| {
            let pieces = text.contains(piece).then(|| pieces(&self.writers, text));
            pieces.is_some_and(|pieces| pieces.is_ok_and(|pieces| pieces.contains(&piece)))
        };
        self.failure.entries.iter().any(|entry| found(&entry.call).is_some_and(shows))
    }

    /// `c2's get x found "1;2;"`.
    fn found(&self, entry: usize) -> String {
        let text = found(&self.failure.entries[entry].call).unwrap_or_default();
        format!("{} found {}", self.what(entry), self.text(text))
    }

    fn what(&self, entry: usize) -> String {
        self.failure.operation(entry).what
    }

    fn text(&self, text: &str) -> String {
        if text.is_empty() { "nothing".into() } else { self.failure.words.text(text) }
    }

    fn at_end(&self, entry: usize) -> String {
        self.failure.operation(entry).completed.map_or(String::new(), |end| format!(" at {end}"))
    }

    fn at_begin(&self, entry: usize) -> String {
        self.failure.operation(entry).invoked.map_or(String::new(), |begun| format!(" at {begun}"))
    }

    fn ended(&self, entry: usize) -> String {
        let end = self.failure.operation(entry).completed;
        end.map_or(String::new(), |end| format!(", which ended at {end},"))
    }

    fn later(&self, entry: usize) -> String {
        let begun = self.failure.operation(entry).invoked;
        begun.map_or(" later".into(), |begun| format!(" at {begun}"))
    }
}

/// The text that an operation found. A missing text counts as empty.
pub(super) fn found(call: &KeyValueCall) -> Option<&str> {
    match call {
        KeyValueCall::Get(text) => Some(text.as_deref().unwrap_or_default()),
        KeyValueCall::Cas { from, .. } => Some(from),
        _ => None,
    }
}

/// Returns the pieces of a text, or the rest that begins with no known piece.
fn pieces<'a>(
    writers: &BTreeMap<&'a str, Vec<usize>>,
    text: &'a str,
) -> Result<Vec<&'a str>, &'a str> {
    let mut pieces = Vec::new();
    let mut rest = text;
    while !rest.is_empty() {
        // No piece is the beginning of another. So, in alphabetical order, only the last piece that
        // is not after the rest can be the beginning of the rest.
        let before = writers.range(..=rest).next_back();
        let Some((piece, _)) = before.filter(|(piece, _)| rest.starts_with(**piece)) else {
            return Err(rest);
        };
        pieces.push(&rest[..piece.len()]);
        rest = &rest[piece.len()..];
    }
    Ok(pieces)
}

fn named(id: &'static str, sentence: String, shown: impl IntoIterator<Item = usize>) -> Named {
    Named { id, sentence, shown: shown.into_iter().collect(), more: Vec::new() }
}
