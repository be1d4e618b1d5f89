//! Which fields of a file were taken for what, which were not, and where the reader had to guess.
//!
//! PROBLEM     If the value of a read stands in a field that nobody reads, every read finds
//!             nothing. The verdict is then about another history.
//! RULES       An unread field that is the same in all operations cannot tell them apart. Any other
//!             may matter, until the user says that it does not.
//! READ NEXT   proposal.rs

use std::collections::{BTreeMap, BTreeSet};

use super::fields::{Field, Fields, is_zero};
use super::mapping::{Mapped, Meaning};
use crate::Value;
use crate::spec::Text;

/// A file may have any number of names and values. This many of each are kept.
const NAMES: usize = 64;
const VALUES: usize = 512;

#[derive(Clone, Default, Debug)]
pub(super) struct Usage {
    pub(super) operations: u64,
    /// The functions of the file that an option names.
    pub(super) named: BTreeSet<Text>,
    /// For each meaning, its fields, with the functions in whose operations they were set.
    pub(super) taken: BTreeMap<Meaning, BTreeMap<Text, BTreeSet<Text>>>,
    pub(super) unread: BTreeMap<Text, Unread>,
    /// The words that were not understood: whether that is a guess, and the first line.
    pub(super) words: BTreeMap<Text, (bool, u64)>,
    /// The flags of the operations of each function.
    pub(super) flags: BTreeMap<(Meaning, Text), Flag>,
    /// A flag such as `ok` that is false in a read.
    pub(super) false_in_read: Option<Denied>,
    /// The first field of a response that contradicts its request.
    pub(super) contradiction: Option<Text>,
    /// Whether a put was refused.
    pub(super) is_refused: bool,
    /// The fields that the user has named, and that are flags.
    pub(super) named_flags: Vec<Mapped>,
}

/// A field in the operations that did not use it.
#[derive(Clone, Default, Debug)]
pub(super) struct Unread {
    /// The functions in whose operations it is set.
    pub(super) functions: BTreeSet<Text>,
    pub(super) values: BTreeSet<Value>,
    /// The number of operations in which it is set.
    pub(super) count: u64,
    /// Whether it is set where it could change the verdict.
    matters: bool,
}

#[derive(Clone, Default, Debug)]
pub(super) struct Flag {
    pub(super) path: Text,
    pub(super) is_ever_true: bool,
    pub(super) is_ever_false: bool,
    /// The first line that lacks it.
    absent: Option<u64>,
}

#[derive(Clone, Debug)]
pub(super) struct Denied {
    pub(super) path: Text,
    pub(super) function: Text,
    /// Whether errors have a field of their own.
    pub(super) has_errors: bool,
    line: u64,
}

/// A reason why a verdict may be about another history than the file's.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Doubt {
    /// The reason.
    pub why: String,
    /// Whether it may also be the cause of a finding. Otherwise it can only hide one.
    pub may_accuse: bool,
}

impl Usage {
    /// Notes the fields of an operation. `matters` tells whether one that is left could.
    pub(super) fn note(&mut self, fields: &Fields<'_>, matters: impl Fn(&Field<'_>) -> bool) {
        self.operations += 1;
        for field in &fields.all {
            let Some(meaning) = field.taken.get() else { continue };
            self.note_taken(
                meaning,
                &field.path,
                Some(&fields.function).filter(|_| !is_zero(field.value)),
            );
        }
        for field in fields.left() {
            let matters = matters(field) && !fields.is_ignored(field);
            if matters && fields.contradicts_request(field) {
                self.contradiction.get_or_insert_with(|| field.path.clone());
            }
            self.note_unread(&field.path, field.value, &fields.function, matters);
        }
    }

    pub(super) fn note_taken(&mut self, meaning: Meaning, path: &Text, set_in: Option<&Text>) {
        let paths = self.taken.entry(meaning).or_default();
        if paths.len() < NAMES {
            let functions = paths.entry(path.clone()).or_default();
            functions.extend(
                set_in.filter(|it| functions.len() < NAMES && !functions.contains(*it)).cloned(),
            );
        }
    }

    pub(super) fn note_unread(
        &mut self,
        path: &Text,
        value: &Value,
        function: &Text,
        matters: bool,
    ) {
        let is_new = !self.unread.contains_key(path);
        if is_new && self.unread.len() >= NAMES * (1 + usize::from(matters)) {
            return;
        }
        let unread = self.unread.entry(path.clone()).or_default();
        if is_zero(value) || value.items().is_some_and(<[Value]>::is_empty) {
            return;
        }
        unread.count += 1;
        unread.matters |= matters;
        if matters && unread.functions.len() < NAMES {
            unread.functions.insert(function.clone());
        }
        if unread.values.len() < VALUES && (unread.values.len() < 2 || value.heap_bytes() < 256) {
            unread.values.insert(value.clone());
        }
    }

    pub(super) fn note_word(&mut self, word: &Text, is_guess: bool, line: u64) {
        if self.words.len() < 8 * (1 + usize::from(is_guess)) {
            self.words.entry(word.clone()).or_insert((is_guess, line));
        }
    }

    pub(super) fn note_flag(
        &mut self,
        meaning: Meaning,
        function: &Text,
        field: Option<&Field<'_>>,
        line: u64,
    ) {
        if self.flags.len() >= NAMES {
            return;
        }
        let flag = self.flags.entry((meaning, function.clone())).or_default();
        let Some(field) = field else {
            flag.absent.get_or_insert(line);
            return;
        };
        flag.path = field.path.clone();
        flag.is_ever_true |= field.flag() == Some(true);
        flag.is_ever_false |= field.flag() == Some(false);
    }

    pub(super) fn note_false(
        &mut self,
        path: Text,
        fields: &Fields<'_>,
        has_errors: bool,
        line: u64,
    ) {
        let function = fields.function.clone();
        self.false_in_read.get_or_insert(Denied { path, function, has_errors, line });
    }

    /// Whether the user has named a flag with this meaning for this operation.
    pub(super) fn is_flag(&self, meaning: Meaning, fields: &Fields<'_>) -> bool {
        let is_it = |it: &Mapped| meaning != Meaning::Outcome || self.named_flags.contains(it);
        fields.mapping().any(|it| it.meaning == meaning && is_it(it))
    }

    /// Whether the operations of a function have a field with this meaning that is set.
    pub(super) fn has(&self, meaning: Meaning, function: &str) -> bool {
        self.taken.get(&meaning).is_some_and(|it| it.values().any(|of| of.contains(function)))
    }

    /// The unread fields that vary, where that may matter.
    pub(super) fn varying(&self) -> impl Iterator<Item = (&Text, &Unread)> {
        let varies = |it: &Unread| it.values.len() > 1 || it.count < self.operations;
        self.unread.iter().filter(move |(_, it)| it.matters && varies(it))
    }

    /// The flags that are true or absent: each with its meaning, function and first absence.
    pub(super) fn omitted(&self) -> impl Iterator<Item = (Meaning, &Text, &Flag, u64)> {
        self.flags.iter().filter(|(_, it)| it.is_ever_true && !it.is_ever_false).filter_map(
            |((meaning, function), flag)| Some((*meaning, function, flag, flag.absent?)),
        )
    }

    /// The functions that change something, and whose flag of success is never true.
    pub(super) fn never_ok(&self) -> impl Iterator<Item = (&Text, &Flag)> {
        self.flags.iter().filter_map(|((meaning, function), flag)| {
            let is_write = matches!(&**function, "put" | "write" | "append" | "delete");
            let is_never = flag.is_ever_false && !flag.is_ever_true;
            (*meaning == Meaning::Outcome && is_write && is_never).then_some((function, flag))
        })
    }

    pub(super) fn doubts(&self) -> Vec<Doubt> {
        let mut all = Vec::new();
        let mut add = |why: String, may_accuse| all.push(Doubt { why, may_accuse });
        match &self.varying().map(|(path, _)| &**path).take(8).collect::<Vec<_>>()[..] {
            [] => (),
            [one] => add(format!("the field {one} varies but was ignored"), true),
            many => add(format!("these fields vary but were ignored: {}", many.join(", ")), true),
        }
        if let Some(path) = &self.contradiction {
            add(format!("the field {path} differs between a request and its response"), false);
        }
        for (_, function, Flag { path, .. }, line) in self.omitted() {
            add(
                format!(
                    "the {function} on line {line} has no {path} field; it may default to \
                     false"
                ),
                true,
            );
        }
        for (word, (_, line)) in self.words.iter().filter(|(_, (is_guess, _))| *is_guess) {
            add(format!("unrecognized outcome {word:.40} (first on line {line})"), false);
        }
        if let Some(Denied { path, function, line, .. }) = &self.false_in_read {
            let what = "the key was missing, or the request failed";
            add(
                format!("the {function} on line {line} has {path} set to false, so either {what}"),
                false,
            );
        }
        for (function, Flag { path, .. }) in self.never_ok() {
            add(
                format!(
                    "every {function} has {path} set to false, so there is no evidence that any \
                     succeeded"
                ),
                false,
            );
        }
        all
    }

    /// What was taken for what, as a mapping.
    pub(super) fn used(&self) -> Vec<String> {
        let of = |(meaning, paths): (&Meaning, &BTreeMap<Text, _>)| {
            let named = |path: &Text| Mapped::new(*meaning, None, path).to_string();
            paths.keys().map(named).collect::<Vec<_>>()
        };
        self.taken.iter().flat_map(of).collect()
    }

    pub(super) fn is_taken(&self, path: &str) -> bool {
        self.taken.values().any(|paths| paths.contains_key(path))
    }

    /// The fields that were not used, in all operations or in those of some functions.
    pub(super) fn unused(&self) -> Vec<String> {
        let named = |(path, unread): (&Text, &Unread)| match unread.functions.first() {
            _ if !self.is_taken(path) => Some(path.to_string()),
            function => function.map(|function| format!("{path} of {function}")),
        };
        self.unread.iter().filter_map(named).collect()
    }
}
