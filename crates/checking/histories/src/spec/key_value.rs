//! One key of a store of texts with appends.

mod text_names;
mod texts;

use smol_str::SmolStr;

use super::Spec;
use super::pieces::Pieces;
use super::split::Splitter;
use crate::linearizability::cut::{Cut, by_beginnings};
use crate::linearizability::fast::versions::{explained, holds};
use crate::linearizability::refute::{Event, events};
use crate::linearizability::{Answer, Entry, Failure, Named, Placed, Refutation, Words};
use texts::Texts;

/// A text. Short texts need no allocation, and nearly all texts in a history are short.
///
/// To store lists of values, write each value as text, followed by a separator that no value
/// contains.
pub type Text = SmolStr;

/// One key of a store of texts, with get, put, append, compare-and-set and delete. The whole store
/// is `Keyed(KeyValue)`.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct KeyValue {
    /// The initial text of the key. If a missing key and an empty text are the same, as in
    /// Porcupine, use the empty text.
    pub initial: Option<Text>,
}

/// A request to a [`KeyValue`], with its response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum KeyValueCall {
    /// A get that returned this text, or found none.
    Get(Option<Text>),
    /// A put of this text.
    Put(Text),
    /// An append of this text. If the key has no text, it is a put.
    Append(Text),
    /// A compare-and-set that succeeded.
    Cas {
        /// The old text.
        from: Text,
        /// The new text.
        to: Text,
    },
    /// A compare-and-set that was refused because the key had another text than this one.
    Differs(Text),
    /// A compare-and-set that was refused because the key had another text than this one, or none.
    Refused(Text),
    /// A deletion, whether or not the key had a text.
    Delete,
}

impl KeyValueCall {
    /// The text with which the call replaces the whole text.
    fn put(&self) -> Option<&str> {
        match self {
            Self::Put(text) | Self::Cas { to: text, .. } => Some(text),
            Self::Delete => Some(""),
            _ => None,
        }
    }

    /// The text that the call appends, unless it is empty.
    fn appended(&self) -> Option<&str> {
        match self {
            Self::Append(text) if !text.is_empty() => Some(text),
            _ => None,
        }
    }
}

impl Spec for KeyValue {
    type State = Option<Text>;
    type Call = KeyValueCall;
    type Next = Option<Option<Text>>;

    fn initial(&self) -> Option<Text> {
        self.initial.clone()
    }

    fn step(&self, state: &Option<Text>, call: &KeyValueCall) -> Option<Option<Text>> {
        let is = |text: &Text| state.as_ref() == Some(text);
        match call {
            KeyValueCall::Get(text) => (state == text).then(|| text.clone()),
            KeyValueCall::Put(text) => Some(Some(text.clone())),
            KeyValueCall::Append(text) => Some(Some(match state {
                Some(there) => format!("{there}{text}").into(),
                None => text.clone(),
            })),
            KeyValueCall::Cas { from, to } => is(from).then(|| Some(to.clone())),
            KeyValueCall::Differs(from) => (state.is_some() && !is(from)).then(|| state.clone()),
            KeyValueCall::Refused(from) => (!is(from)).then(|| state.clone()),
            KeyValueCall::Delete => Some(None),
        }
    }

    fn is_pure(&self, call: &KeyValueCall) -> bool {
        matches!(call, KeyValueCall::Get(_) | KeyValueCall::Differs(_) | KeyValueCall::Refused(_))
    }

    fn bytes(&self, state: &Option<Text>) -> u64 {
        const COUNTS: u64 = 16;
        size_of::<Option<Text>>() as u64 + state.as_ref().map_or(0, |t| COUNTS + t.len() as u64)
    }

    fn decide(&self, entries: &[Entry<KeyValueCall>]) -> Option<Answer> {
        let texts = Texts::new(self.initial.as_ref(), entries)?;
        by_beginnings(entries, |cut| {
            let acts = texts.acts(entries, cut, |acts| holds(entries, acts, cut))?;
            Some(acts.is_some())
        })
    }

    fn holds(&self, entries: &[Entry<KeyValueCall>]) -> Option<bool> {
        let texts = Texts::new(self.initial.as_ref(), entries)?;
        Some(texts.acts(entries, Cut::END, |acts| holds(entries, acts, Cut::END))?.is_some())
    }

    /// A missing text counts as an empty one here.
    fn refute(&self, entries: &[Entry<KeyValueCall>]) -> Option<Refutation> {
        let initial = self.initial.as_deref().unwrap_or_default();
        let calls = || entries.iter().map(|entry| &entry.call);
        let starts = calls().filter_map(KeyValueCall::put).chain([initial]);
        let mut splitter = Splitter::new(starts, calls().filter_map(KeyValueCall::appended));
        let piece = |call: &KeyValueCall| match call.put() {
            Some(text) => splitter.start(text),
            None => splitter.addition(call.appended()?),
        };
        let written: Vec<Option<usize>> = calls().map(piece).collect();
        let names = splitter.texts();
        let name = |piece: usize| {
            let text = Text::from(names[piece]);
            move |words: &dyn Words| words.text(&text)
        };
        let mut pieces = Pieces::new(entries, splitter.start(initial)?, name);
        events(entries).find_map(|event| match event {
            Event::Request(at) => {
                pieces.request(at, written[at]?);
                None
            }
            Event::Response(at) => {
                let refutation = text_names::found(&entries[at].call).and_then(|text| {
                    let Some(split) = splitter.split(text) else {
                        let text = Text::from(text);
                        return Some(Refutation::new(at, [], move |words| {
                            let (what, text) = (words.operation(at).what, words.text(&text));
                            format!("{what} found {text}, which no sequence of puts and appends produces")
                        }));
                    };
                    let refutation = pieces.find(at, &split);
                    refutation.or_else(|| pieces.follow(at, *split.last()?, written[at]?))
                });
                written[at].inspect(|piece| pieces.response(at, *piece));
                refutation
            }
        })
    }

    fn order(&self, entries: &[Entry<KeyValueCall>]) -> Option<Vec<Placed>> {
        let texts = Texts::new(self.initial.as_ref(), entries)?;
        let acts = texts.acts(entries, Cut::END, |acts| holds(entries, acts, Cut::END))??;
        explained(entries, &acts)
    }

    fn is_source(&self, writer: &KeyValueCall, reader: &KeyValueCall) -> bool {
        let (KeyValueCall::Get(Some(found)) | KeyValueCall::Cas { from: found, .. }) = reader
        else {
            return false;
        };
        writer.put() == Some(found) || writer.appended().is_some_and(|end| found.ends_with(end))
    }

    fn describe(&self, state: &Option<Text>, words: &dyn Words) -> String {
        match state {
            Some(text) => format!("the key holds {}", words.text(text)),
            None => "the key has no value".into(),
        }
    }

    fn at_sight(&self, failure: &Failure<'_, Self>) -> Option<Named> {
        text_names::name(failure, self.initial.as_ref())
    }
}
