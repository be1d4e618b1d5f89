//! The outcome of an operation, from the words and flags in its record.
//!
//! RULES       A word that is not understood makes the outcome unknown. That explains anything, so
//!             it can hide an error: unless the word stands for an error itself, it is a guess.

use super::fields::{Field, Fields, OUTPUT, Side, VALUE, has_any, is_zero, letters, taken, word};
use super::functions::ANSWERED;
use super::mapping::Meaning;
use super::usage::Usage;
use crate::Value;
use crate::spec::Text;

const STATUS: &[&str] = &["status", "outcome"];
const ERROR: &[&str] = &["error", "err"];
/// The flags whose names are words.
const FLAGS: &[&str] =
    &["unknown", "indeterminate", "timeout", "timedout", "notfound", "rejected", "aborted"];
const FOUND: &[&str] = &["found", "exists", "present"];
const SWAPPED: &[&str] = &["swapped", "applied", "succeeded"];
const OK: &[&str] = &["ok", "success"];

/// What a word says in any layout.
pub(super) fn usual(word: &str) -> Option<Meaning> {
    Some(match &*letters(word) {
        "ok" | "success" | "succeeded" | "done" | "200" => Meaning::Ok,
        "fail" | "rejected" | "aborted" => Meaning::Fail,
        "errversion" => Meaning::Refused,
        "notfound" | "errnokey" | "keynotfound" | "keydoesnotexist" => Meaning::Missing,
        "unknown" | "info" | "timeout" | "indeterminate" | "errmaybe" => Meaning::Unknown,
        _ => return None,
    })
}

/// What a word probably says.
pub(super) fn likely(word: &str) -> Meaning {
    const REFUSED: &[&str] = &["mismatch", "conflict", "precondition", "casfail", "compare"];
    const MISSING: &[&str] = &["notfound", "nokey", "nosuch", "notexist", "missing", "absent"];
    const ERRORS: &[&str] = &[
        "err", "time", "unk", "unav", "maybe", "ambig", "pend", "indet", "crash", "lost", "no",
        "fail", "refus", "retry", "cancel", "leader", "incomp", "uncert", "deadline",
    ];
    let name = letters(word);
    match name.parse::<u32>() {
        Ok(0 | 200 | 201 | 203..=299) => Meaning::Ok,
        Ok(404 | 410) => Meaning::Missing,
        Ok(409 | 412) => Meaning::Refused,
        Ok(_) => Meaning::Unknown,
        Err(_) if matches!(&*name, "none" | "nil" | "null" | "noerror") => Meaning::Ok,
        Err(_) if has_any(&name, REFUSED) => Meaning::Refused,
        Err(_) if has_any(&name, MISSING) => Meaning::Missing,
        Err(_) if has_any(&name, ERRORS) => Meaning::Unknown,
        Err(_) => Meaning::Ok,
    }
}

/// The outcome of an operation that has returned.
pub(super) struct Outcome<'f, 'a> {
    pub(super) fields: &'f Fields<'a>,
    pub(super) usage: &'f mut Usage,
    pub(super) line: u64,
    pub(super) is_read: bool,
    /// Whether the reads of the file have a field `value` beside their plain answer.
    pub(super) reads_have_values: bool,
    /// The field that says how an event has ended.
    pub(super) phase: Option<&'f str>,
}

impl Outcome<'_, '_> {
    /// One of the meanings of words.
    pub(super) fn said(&mut self) -> Meaning {
        let is_conditional = matches!(&*self.fields.function, "cas" | "versioned-put");
        let (by_words, is_clear) = self.by_words();
        let is_open = by_words == Meaning::Ok;
        let (found, swapped) = if self.is_read || self.fields.function == "contains" {
            (self.flag(Meaning::Found, FOUND, is_open), None)
        } else {
            (None, is_conditional.then(|| self.flag(Meaning::Swapped, SWAPPED, is_open)).flatten())
        };
        let is_told = found.is_some() || swapped.is_some();
        let ok = self.flag(Meaning::Outcome, OK, is_open && !is_told);
        match (found, swapped, ok) {
            _ if !is_open => by_words,
            (Some(false), ..) => Meaning::Missing,
            (_, Some(false), _) => Meaning::Refused,
            (None, None, Some(false)) if is_conditional => Meaning::Refused,
            (None, _, Some(false)) => {
                if self.is_read && !self.fields.is_mapped(Meaning::Outcome) {
                    let field = self.fields.usual(Side::Answer, OK).map(|it| it.path.clone());
                    self.usage.note_false(
                        field.unwrap_or_default(),
                        self.fields,
                        is_clear,
                        self.line,
                    );
                }
                Meaning::Unknown
            }
            _ => Meaning::Ok,
        }
    }

    /// A flag. Go may leave out one that is false: that is certain if the user has named the field.
    fn flag(&mut self, meaning: Meaning, names: &[&str], counts: bool) -> Option<bool> {
        let mapped = self.fields.mapped(meaning).find(|it| it.flag().is_some());
        let field = mapped.or_else(|| self.fields.usual(Side::Answer, names));
        let flag = field.and_then(Field::flag);
        if let Some(field) = field.filter(|_| flag.is_some()) {
            taken(field, meaning);
            self.usage.note_flag(meaning, &self.fields.function, Some(field), self.line);
        } else if counts && self.usage.is_flag(meaning, self.fields) {
            return Some(false);
        } else if counts {
            let has_value =
                self.fields.usual(Side::Answer, VALUE).is_some_and(|it| !it.value.is_nil());
            if meaning != Meaning::Found || has_value {
                self.usage.note_flag(meaning, &self.fields.function, None, self.line);
            }
        }
        flag
    }

    /// What the words say, and whether there is a field for errors.
    fn by_words(&mut self) -> (Meaning, bool) {
        let fields = self.fields;
        let [status, error] = [STATUS, ERROR].map(|names| fields.usual(Side::Answer, names));
        let result = fields.usual(Side::Answer, OUTPUT).filter(|it| self.is_status(it));
        let is_phase = |it: &Field<'_>| it.side == Side::Answer && Some(&*it.path) == self.phase;
        let phase = fields.all.iter().find(|it| is_phase(it));
        let named = fields.mapped(Meaning::Outcome).filter(|it| it.flag().is_none());
        let mut words: Vec<(Text, bool)> = Vec::new();
        for field in named.chain([status, error, result, phase].into_iter().flatten()) {
            let is_error = ERROR.contains(&&*field.name);
            let value = match field.value {
                // The variant of an enum is the word, and its content is something else.
                Value::Map(entries) if entries.len() == 1 && !is_error => &entries[0].0,
                _ => taken(field, Meaning::Outcome),
            };
            let word = word(value);
            let is_return =
                is_phase(field) && self.meaning(&word).is_none() && likely(&word) == Meaning::Ok;
            let is_silent =
                is_zero(value) && (is_error || value.name().is_some() || value.is_nil());
            if !is_return && (!is_silent || self.is_named(&word)) {
                words.push((word, is_error));
            }
        }
        for field in fields.all.iter().filter(|it| it.flag().is_some() && it.side != Side::Request)
        {
            let is_usual = FLAGS.contains(&&*field.name);
            if (is_usual && !fields.is_ignored(field) || self.is_named(&field.path))
                && *taken(field, Meaning::Outcome) == Value::Bool(true)
            {
                let name = if field.name == "timedout" { "timeout" } else { &field.name };
                words.push((if is_usual { name.into() } else { field.path.clone() }, false));
            }
        }
        (self.weigh(&words), error.is_some())
    }

    /// Whether a plain answer is a status. That of a read is, if its value has another field.
    fn is_status(&self, answer: &Field<'_>) -> bool {
        let Some(word) = answer.value.name() else { return false };
        let (is_known, is_result) = (self.meaning(word).is_some(), answer.name == "result");
        if self.is_read {
            self.reads_have_values && (is_known || is_result)
        } else {
            is_known || is_result && !ANSWERED.contains(&&*self.fields.function)
        }
    }

    /// The first word that is understood and says more than "ok" decides.
    fn weigh(&mut self, words: &[(Text, bool)]) -> Meaning {
        let known = words.iter().filter_map(|(word, _)| self.meaning(word));
        let by_detail = |it: &Meaning| match it {
            Meaning::Unknown => 0,
            Meaning::Missing | Meaning::Refused => 1,
            _ => 2,
        };
        if let Some(meaning) = known.filter(|it| *it != Meaning::Ok).min_by_key(by_detail) {
            return meaning;
        }
        let Some((word, is_error)) = words.iter().find(|it| self.meaning(&it.0).is_none()) else {
            return Meaning::Ok;
        };
        let is_plain = *is_error
            && match likely(word) {
                Meaning::Ok => !matches!(&*letters(word), "none" | "nil" | "null" | "noerror"),
                likely => likely == Meaning::Unknown,
            };
        self.usage.note_word(word, !is_plain, self.line);
        Meaning::Unknown
    }

    fn is_named(&self, word: &str) -> bool {
        self.fields.mapping().any(|it| it.meaning.is_word() && it.names(word))
    }

    fn meaning(&self, word: &str) -> Option<Meaning> {
        let mapped = self.fields.mapping().find(|it| it.meaning.is_word() && it.names(word));
        // Programs count their statuses from success.
        mapped
            .map(|it| it.meaning)
            .or_else(|| usual(word))
            .or((word == "0" || word == "true").then_some(Meaning::Ok))
    }
}
