//! The function of an operation in a layout of its author's own: a name, a number, or a variant.

use std::collections::{BTreeMap, BTreeSet};

use super::fields::{
    FROM, FUNCTION, Fields, Raw, Side, VALUE, has_any, is_zero, letters, taken, word,
};
use super::mapping::Meaning;
use super::options::ReadOptions;
use super::times;
use crate::Value;
use crate::spec::Text;

/// The functions whose answer has the value.
pub(super) const READS: &[&str] =
    &["get", "read", "versioned-get", "dequeue", "pop", "generate", "drain", "acquire"];
/// The functions whose request has a value, and whose answer may have another.
pub(super) const ANSWERED: &[&str] =
    &["contains", "incr", "decr", "get-and-add", "add-and-get", "echo"];

/// The functions 0, 1 and 2 in Porcupine's own tests.
pub(super) const NUMBERED: [&str; 3] = ["get", "put", "append"];

/// The function as the file has it, in lowercase. `phase` is the field that names the event.
pub(super) fn written(fields: &Fields<'_>, phase: Option<&str>) -> Option<Text> {
    let is_other = |name: &&str| Some(*name) != phase.map(letters).as_deref();
    let names: Vec<&str> = FUNCTION.iter().copied().filter(is_other).collect();
    let mut field = fields.find(Meaning::Function, Side::Request, &names)?;
    if field.is_map() && !fields.is_mapped(Meaning::Function) {
        let is_inner = |it: &&super::fields::Field<'_>| {
            it.side == Side::Request && !it.is_map() && names.contains(&&*it.name)
        };
        field = fields.all.iter().find(is_inner).unwrap_or(field);
    }
    let name = match field.value {
        Value::Map(entries) if entries.len() == 1 => &entries[0].0,
        Value::Map(_) | Value::Nil => return None,
        name => name,
    };
    taken(field, Meaning::Function);
    Some(word(name).trim_start_matches(':').to_lowercase().into())
}

/// The function of a data type with this name.
pub(super) fn known(name: &str) -> Option<&str> {
    match name {
        "set" => Some("put"),
        "del" => Some("delete"),
        "inc" | "increment" | "incrby" => Some("incr"),
        "dec" | "decrement" | "decrby" => Some("decr"),
        name => super::forms::is_function(name).then_some(name),
    }
}

/// What the operations with one function have.
#[derive(Default)]
struct Seen {
    /// The values that come with its requests.
    written: BTreeSet<Text>,
    read: BTreeSet<Text>,
    has_from: bool,
}

/// What each function of these operations probably is, by its name or else by its values.
pub(super) fn roles(
    sample: &[Raw],
    options: &ReadOptions,
    phase: Option<&str>,
) -> BTreeMap<Text, &'static str> {
    let mut all: Vec<_> =
        sample.iter().map(|raw| (raw, Fields::of(raw, &options.mapping))).collect();
    all.sort_by_cached_key(|(raw, fields)| times::of(raw, fields).ok().map(|it| it.0.order));
    let (mut functions, mut values) = (BTreeMap::<Text, Seen>::new(), BTreeSet::new());
    for (_, fields) in &all {
        let Some(function) = written(fields, phase) else { continue };
        let seen = functions.entry(function).or_default();
        let set = |meaning, side, names| {
            fields.find(meaning, side, names).filter(|it| !is_zero(it.value))
        };
        let (from, asked) =
            (set(Meaning::From, Side::Request, FROM), set(Meaning::Value, Side::Request, VALUE));
        seen.has_from |= from.is_some_and(|it| it.name != "arg1")
            || set(Meaning::Value, Side::Request, &["arg2"]).is_some();
        // Where reads and writes have one field, a value appears first in its write.
        match asked.or_else(|| set(Meaning::Result, Side::Answer, VALUE)) {
            Some(it)
                if asked.is_some() && (values.insert(word(it.value)) || it.side != Side::Both) =>
            {
                seen.written.insert(word(it.value));
            }
            found => seen.read.extend(found.map(|it| word(it.value))),
        }
    }
    let is_write = |seen: &Seen| seen.written.difference(&seen.read).count() * 2 > seen.read.len();
    let reads: Vec<&Text> =
        functions.values().filter(|it| !is_write(it)).flat_map(|it| &it.read).collect();
    let mut has_get = !reads.is_empty();
    let mut has_put = false;
    let mut role = |name: &str, seen: &Seen| {
        let is_end = |read: &&Text| {
            !values.contains(*read) && seen.written.iter().take(64).any(|it| read.ends_with(&**it))
        };
        match by_name(name) {
            Some(role) => role,
            None if seen.has_from => "cas",
            None if is_write(seen)
                && (std::mem::replace(&mut has_put, true)
                    || reads.iter().filter(|it| is_end(it)).count() * 2 > reads.len()) =>
            {
                "append"
            }
            None if is_write(seen) => "put",
            None if !seen.read.is_empty() || !std::mem::replace(&mut has_get, true) => "get",
            None => "delete",
        }
    };
    functions.iter().map(|(name, seen)| (name.clone(), role(name, seen))).collect()
}

/// What a function with this name probably is.
pub(super) fn by_name(name: &str) -> Option<&'static str> {
    const PARTS: [(&str, &[&str]); 6] = [
        ("cas", &["cas", "compare", "swap"]),
        ("incr", &["incr"]),
        ("append", &["append"]),
        ("delete", &["del", "remove"]),
        ("get", &["get", "read", "load", "fetch", "select", "lookup"]),
        ("put", &["put", "set", "write", "store", "update", "insert", "post"]),
    ];
    match name {
        "r" => Some("get"),
        "w" => Some("put"),
        _ => PARTS.iter().find(|(_, parts)| has_any(name, parts)).map(|(role, _)| *role),
    }
}
