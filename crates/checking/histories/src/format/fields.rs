//! The fields of an operation in a layout of its author's own, and which of them were taken.
//!
//! RULES       A field that the user has named comes before one with a usual name. The request and
//!             the answer may be maps of their own, or events of their own, or neither.
//! READ NEXT   operations.rs → usage.rs

use std::cell::Cell;

use super::mapping::{Mapped, Meaning};
use crate::Value;
use crate::spec::Text;

pub(super) const INPUT: &[&str] = &["input", "request", "args", "command", "in"];
pub(super) const OUTPUT: &[&str] = &["output", "response", "reply", "result", "out"];
pub(super) const FUNCTION: &[&str] = &["op", "f", "operation", "optype", "kind", "type", "method"];
pub(super) const CLIENT: &[&str] =
    &["clientid", "client", "process", "processid", "worker", "thread"];
pub(super) const ID: &[&str] = &["opid", "operationid", "requestid", "id", "seq", "index"];
pub(super) const VALUE: &[&str] =
    &["value", "val", "v", "to", "new", "newvalue", "delta", "element", "arg1"];
pub(super) const FROM: &[&str] =
    &["from", "old", "oldvalue", "expect", "expected", "expectedvalue", "arg1"];

/// An operation as the file has it: one record, or the events of its request and of its end.
#[derive(Clone, Debug)]
pub(super) struct Raw {
    pub(super) first: Value,
    pub(super) second: Option<Value>,
    /// The lines of the two.
    pub(super) lines: [u64; 2],
    /// The positions of the two among all events, if they are events.
    pub(super) positions: Option<[u64; 2]>,
}

/// The part of an operation to which a field belongs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Side {
    Request,
    Answer,
    /// The record itself.
    Both,
    /// A map with a name of its own.
    Other,
}

#[derive(Debug)]
pub(super) struct Field<'a> {
    /// The names from the record down to the field, with dots.
    pub(super) path: Text,
    /// The [`letters`] of its own name.
    pub(super) name: Text,
    pub(super) side: Side,
    pub(super) value: &'a Value,
    parent: Option<usize>,
    pub(super) taken: Cell<Option<Meaning>>,
}

impl Field<'_> {
    pub(super) const fn is_map(&self) -> bool {
        matches!(self.value, Value::Map(_))
    }

    pub(super) const fn flag(&self) -> Option<bool> {
        if let Value::Bool(flag) = self.value { Some(*flag) } else { None }
    }
}

#[derive(Debug)]
pub(super) struct Fields<'a> {
    pub(super) all: Vec<Field<'a>>,
    mapping: &'a [Mapped],
    /// The function of the operation; empty until it is known.
    pub(super) function: Text,
}

impl<'a> Fields<'a> {
    pub(super) fn of(raw: &'a Raw, mapping: &'a [Mapped]) -> Self {
        let mut fields = Self { all: Vec::with_capacity(16), mapping, function: Text::default() };
        let side = if raw.positions.is_some() { Side::Request } else { Side::Both };
        fields.add(&raw.first, side, None, 0);
        raw.second.iter().for_each(|second| fields.add(second, Side::Answer, None, 0));
        fields
    }

    fn add(&mut self, map: &'a Value, side: Side, parent: Option<usize>, depth: u8) {
        let Value::Map(entries) = map else { return };
        let first = self.all.len();
        for (key, value) in entries {
            let own = key.name().map_or_else(|| key.to_string().into(), Text::from);
            let name = letters(&own);
            let path = parent.map_or(own.clone(), |parent| {
                [&*self.all[parent].path, ".", &own].into_iter().collect()
            });
            self.all.push(Field { path, name, side, value, parent, taken: Cell::new(None) });
        }
        for at in (first..self.all.len()).filter(|_| depth < 3) {
            let name = &*self.all[at].name;
            // Rust writes the variant of an enum as the only field of a map.
            let is_variant = parent.is_some() && entries.len() == 1 && !VALUE.contains(&name);
            let inner = match side {
                Side::Other => side,
                _ if OUTPUT.contains(&name) => Side::Answer,
                _ if INPUT.contains(&name) || FUNCTION.contains(&name) => Side::Request,
                _ if is_variant => side,
                _ => Side::Other,
            };
            self.add(self.all[at].value, inner, Some(at), depth + 1);
        }
    }

    /// The entries of the mapping that apply to this operation.
    pub(super) fn mapping(&self) -> impl Iterator<Item = &'a Mapped> {
        self.mapping.iter().filter(|mapped| mapped.applies_to(&self.function))
    }

    pub(super) fn is_mapped(&self, meaning: Meaning) -> bool {
        self.mapping().any(|mapped| mapped.meaning == meaning)
    }

    /// The fields that the user has named for a meaning.
    pub(super) fn mapped(&self, meaning: Meaning) -> impl Iterator<Item = &Field<'a>> {
        let named = self.mapping().filter(move |mapped| mapped.meaning == meaning);
        named.flat_map(|mapped| self.all.iter().filter(|field| mapped.names(&field.path)))
    }

    /// The field with the first of these names, on this side or else in the record itself.
    pub(super) fn usual(&self, side: Side, names: &[&str]) -> Option<&Field<'a>> {
        let is_free = |field: &Field<'_>| {
            let is_other = |it: &Mapped| !it.meaning.is_word() && it.meaning != Meaning::Value;
            !self.mapping().any(|mapped| is_other(mapped) && mapped.names(&field.path))
        };
        let on = |side| {
            names.iter().find_map(|name| {
                self.all.iter().find(|it| it.side == side && it.name == *name && is_free(it))
            })
        };
        on(side).or_else(|| on(Side::Both))
    }

    /// The field for a meaning. Of several that the user has named, one that is set comes first.
    pub(super) fn find(&self, meaning: Meaning, side: Side, names: &[&str]) -> Option<&Field<'a>> {
        let is_opposite = |it: &Field<'_>| {
            matches!((side, it.side), (Side::Request, Side::Answer) | (Side::Answer, Side::Request))
        };
        let mapped = self.mapped(meaning).min_by_key(|it| (is_opposite(it), is_zero(it.value)));
        mapped.or_else(|| self.usual(side, names))
    }

    pub(super) fn take(&self, meaning: Meaning, side: Side, names: &[&str]) -> Option<&'a Value> {
        self.find(meaning, side, names).map(|field| taken(field, meaning))
    }

    /// The fields that nobody has taken, and that repeat none that was taken.
    pub(super) fn left(&self) -> impl Iterator<Item = &Field<'a>> {
        let is_covered = |field: &Field<'_>| {
            let mut above = std::iter::successors(field.parent, |at| self.all[*at].parent);
            above.any(|at| self.all[at].taken.get().is_some_and(|it| it != Meaning::Function))
        };
        let is_leaf = |field: &Field<'_>| !field.is_map() || field.path.matches('.').count() >= 3;
        let used: Vec<_> = self.all.iter().filter(|it| it.taken.get().is_some()).collect();
        self.all.iter().filter(move |field| {
            field.taken.get().is_none()
                && is_leaf(field)
                && !is_covered(field)
                && !used.iter().any(|it| it.name == field.name && it.value == field.value)
        })
    }

    /// Whether a field of the response names another key or expected value than the request.
    pub(super) fn contradicts_request(&self, field: &Field<'_>) -> bool {
        // An output struct in Go has zeros in all fields that an operation does not use.
        let is_set = !is_zero(field.value) || field.parent.is_none() && field.value.int().is_some();
        let differs = |it: &Field<'_>| {
            matches!(it.taken.get(), Some(Meaning::Key | Meaning::From))
                && it.name == field.name
                && it.value != field.value
        };
        field.side == Side::Answer && is_set && self.all.iter().any(differs)
    }

    pub(super) fn is_ignored(&self, field: &Field<'_>) -> bool {
        let mut up = std::iter::successors(Some(field), |it| it.parent.map(|at| &self.all[at]));
        up.any(|field| {
            self.mapping().any(|it| it.meaning == Meaning::Ignore && it.names(&field.path))
        })
    }
}

/// Notes that a field was taken, and returns its value.
pub(super) fn taken<'a>(field: &Field<'a>, meaning: Meaning) -> &'a Value {
    field.taken.set(Some(meaning));
    field.value
}

/// The letters and digits of a name, in lowercase.
pub(super) fn letters(name: &str) -> Text {
    name.chars().filter(char::is_ascii_alphanumeric).map(|it| it.to_ascii_lowercase()).collect()
}

/// A name without its quotes, or another value as it is written.
pub(super) fn word(value: &Value) -> Text {
    value.name().map_or_else(|| value.to_string().into(), Text::from)
}

/// Whether a name has one of these parts.
pub(super) fn has_any(name: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| name.contains(part))
}

/// Whether Go writes this for a field that nobody has set.
pub(super) fn is_zero(value: &Value) -> bool {
    matches!(value, Value::Nil | Value::Bool(false) | Value::Int(0)) || value.name() == Some("")
}
