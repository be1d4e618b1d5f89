//! Reads operations in a layout of their author's own, as the users of Porcupine write them:
//! `{"ClientId":0,"Input":{"Op":"get","Key":"x"},"Call":5,"Output":{"Value":"a"},"Return":9}`.
//!
//! PROBLEM     Porcupine has no file format. Each test writes its own structs, with its own names.
//! IDEA        Take the fields that the user has named, and else those with the usual names, in any
//!             letter case. Keep an account of all others.
//! READ NEXT   fields.rs → outcomes.rs → usage.rs → proposal.rs; times.rs, etcd.rs

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{End, ProcessId};

use super::clocks::Timed;
use super::fields::{
    CLIENT, FROM, Field, Fields, ID, INPUT, OUTPUT, Raw, Side, VALUE, is_zero, taken, word,
};
use super::functions::{self, ANSWERED, NUMBERED, READS};
use super::mapping::{Mapped, Meaning};
use super::options::ReadOptions;
use super::outcomes::Outcome;
use super::usage::Usage;
use super::{etcd, times};
use crate::Value;
use crate::record::{Moment, Record};
use crate::spec::Text;

pub(super) const KEY: &[&str] = &["key", "k"];
const TO: &[&str] = &["to", "new", "newvalue", "arg2", "value", "val", "v"];
const VERSION: &[&str] = &["version", "expectedversion", "ifversion"];
const NODE: &[&str] = &["node", "server", "nodeid", "serverid", "replica"];

/// The state between the operations of a file.
#[derive(Debug, Default)]
pub(super) struct Operations {
    /// The field that tells requests from answers, if the file has events.
    phase: Option<Text>,
    /// The clients that have names in place of numbers.
    clients: BTreeMap<Text, u32>,
    /// Whether a put names the version that it replaces.
    is_versioned: bool,
    has_keys: bool,
    reads_have_values: bool,
    /// The field that numbers the operations.
    id: Option<Text>,
    /// Whether the values fit Porcupine's numbers of functions.
    may_number: bool,
    /// The first line whose function was taken by these numbers.
    pub(super) numbered: Option<u64>,
    pub(super) usage: Usage,
}

impl Operations {
    /// The reader of a file that begins with these operations.
    pub(super) fn of(sample: &[Raw], options: &ReadOptions, phase: Option<&str>) -> Self {
        let all: Vec<_> = sample.iter().map(|raw| Fields::of(raw, &options.mapping)).collect();
        let versions = |side| {
            all.iter().filter_map(move |it| it.usual(side, VERSION).filter(|it| it.side == side))
        };
        let is_versioned = options.mapping.iter().any(|it| it.meaning == Meaning::Version)
            || versions(Side::Request).next().is_some()
                && versions(Side::Request)
                    .chain(versions(Side::Answer))
                    .any(|it| it.value.int() > Some(0));
        let has_keys = all.iter().any(|it| it.find(Meaning::Key, Side::Request, KEY).is_some());
        let id = |name: &&str| {
            let ids = all.iter().map(|it| it.usual(Side::Request, &[name]).map(|it| it.value));
            let is_unique = ids.collect::<Option<BTreeSet<_>>>()?.len() == all.len();
            (is_unique && has_keys).then(|| Text::from(*name))
        };
        let has_read_value = |it: &Fields<'_>| {
            let name = functions::written(it, phase).unwrap_or_default();
            let name = options.new_name(&name).unwrap_or(&name);
            (READS.contains(&&**name) || name == "0")
                && it
                    .find(Meaning::Result, Side::Answer, VALUE)
                    .is_some_and(|it| !is_zero(it.value))
        };
        let roles = functions::roles(sample, options, phase);
        let fits =
            |(at, role): (usize, &&str)| roles.get(&*at.to_string()).is_none_or(|it| it == role);
        let is_clear = roles.values().any(|role| *role == "get");
        let is_flag = |mapped: &&Mapped| {
            let mut fields = all.iter().flat_map(|it| &it.all);
            fields.any(|it| it.flag().is_some() && mapped.names(&it.path))
        };
        let named_flags = options.mapping.iter().filter(is_flag).cloned().collect();
        Self {
            phase: phase.map(Text::from),
            is_versioned,
            has_keys,
            reads_have_values: all.iter().any(has_read_value),
            id: ID.iter().find_map(id),
            may_number: has_keys && (!is_clear || NUMBERED.iter().enumerate().all(fits)),
            usage: Usage { named_flags, ..Usage::default() },
            ..Self::default()
        }
    }

    pub(super) fn read(&mut self, raw: &Raw, options: &ReadOptions) -> Result<Timed, String> {
        let mut fields = Fields::of(raw, &options.mapping);
        let (call, end) = times::of(raw, &fields)?;
        let moment = |at_ns, line| Moment { order: 0, at_ns, line };
        let mut record = Record {
            process: self.client(&fields)?,
            node: None,
            function: Text::default(),
            key: None,
            asked: Value::Nil,
            answered: Value::Nil,
            invoked: moment(call.at_ns, raw.lines[0]),
            completed: end.map(|end| moment(end.at_ns, raw.lines[1])),
            end: if end.is_some() { End::Ok } else { End::Unknown },
            error: Value::Nil,
            last: false,
        };
        let part = |names| fields.usual(Side::Both, names).map(|field| field.value);
        if let Some(input) = part(INPUT).filter(|input| etcd::is_request(input)) {
            etcd::read(input, part(OUTPUT).unwrap_or(&Value::Nil), &mut record)?;
        } else {
            fields.function = self.function(&fields, options, raw.lines[0])?;
            record.function = fields.function.clone();
            if options.skips(&record) {
                self.usage.named.insert(record.function.clone());
            } else {
                self.request(&fields, &mut record);
                self.answer(&fields, &mut record);
                self.account(&fields, &record);
            }
        }
        Ok(Timed { record, call: call.order, end: end.map(|end| end.order) })
    }

    fn client(&mut self, fields: &Fields<'_>) -> Result<ProcessId, String> {
        let client = fields.take(Meaning::Client, Side::Request, CLIENT);
        let client = client.filter(|it| !it.is_nil()).unwrap_or(&Value::Int(0));
        if let Some(number) = client.int().and_then(|number| u32::try_from(number).ok()) {
            return Ok(ProcessId(number));
        }
        let next = u32::try_from(self.clients.len()).map_err(|_| "there are too many clients")?;
        Ok(ProcessId(*self.clients.entry(client.to_string().into()).or_insert(next)))
    }

    fn function(
        &mut self,
        fields: &Fields<'_>,
        options: &ReadOptions,
        line: u64,
    ) -> Result<Text, String> {
        let name = functions::written(fields, self.phase.as_deref())
            .ok_or("the operation is missing a function field, such as \"op\"")?;
        self.usage.named.extend(options.names(&name).then(|| name.clone()));
        let is_name = name.parse::<i64>().is_err() && name.parse::<bool>().is_err();
        let numbered = name.parse().ok().and_then(|at: usize| NUMBERED.get(at));
        let function = match (options.new_name(&name), numbered) {
            (Some(renamed), _) => renamed,
            _ if is_name || options.is_skipped(&name) => functions::known(&name).unwrap_or(&name),
            (None, Some(numbered)) if self.may_number => {
                self.numbered.get_or_insert(line);
                numbered
            }
            _ => {
                return Err(format!(
                    "unknown function {name}; use --rename to map it to a supported function"
                ));
            }
        };
        Ok(match function {
            "get" | "read" if self.is_versioned => "versioned-get",
            "put" | "write" if self.is_versioned => "versioned-put",
            function => function,
        }
        .into())
    }

    fn request(&self, fields: &Fields<'_>, record: &mut Record) {
        let take = |meaning, names| fields.take(meaning, Side::Request, names).cloned();
        // Go may leave out the key 0, or the empty one.
        record.key = take(Meaning::Key, KEY).or(self.has_keys.then_some(Value::Nil));
        record.node = take(Meaning::Node, NODE).filter(|it| !it.is_nil()).as_ref().map(word);
        fields.take(Meaning::Id, Side::Request, self.id.as_deref().as_slice());
        let plain =
            fields.usual(Side::Request, INPUT).filter(|it| !it.is_map() && !it.value.is_nil());
        let value = |names| match plain.filter(|_| !fields.is_mapped(Meaning::Value)) {
            // The arguments of a function are a list, even if there is only one.
            Some(input) => match (&*input.name, taken(input, Meaning::Value)) {
                ("args", Value::List(one)) if one.len() == 1 => one[0].clone(),
                (_, value) => value.clone(),
            },
            None => take(Meaning::Value, names).unwrap_or_default(),
        };
        let has_from =
            fields.is_mapped(Meaning::From) || fields.usual(Side::Request, FROM).is_some();
        record.asked = match &*record.function {
            function if READS.contains(&function) || function == "delete" => Value::Nil,
            "versioned-put" => {
                Value::from([value(VALUE), take(Meaning::Version, VERSION).unwrap_or(0.into())])
            }
            "cas" if has_from => {
                Value::from([take(Meaning::From, FROM).unwrap_or_default(), value(TO)])
            }
            "cas" => match value(VALUE) {
                pair @ Value::List(_) => pair,
                to => Value::from([Value::Nil, to]),
            },
            // A field `value` beside the times may as well be the sum.
            "incr" | "decr" | "get-and-add" if plain.is_none() => {
                let delta = fields.find(Meaning::Value, Side::Request, &["delta", "value", "val"]);
                let is_clear = |it: &&Field<'_>| {
                    it.side != Side::Both || it.name == "delta" || fields.is_mapped(Meaning::Value)
                };
                let delta = delta.filter(is_clear).map(|it| taken(it, Meaning::Value));
                delta.filter(|it| !is_zero(it)).cloned().unwrap_or(1.into())
            }
            _ => value(VALUE),
        };
    }

    fn answer(&mut self, fields: &Fields<'_>, record: &mut Record) {
        let (function, line) = (&*fields.function, record.invoked.line);
        let is_read = READS.contains(&function);
        if record.end != End::Ok {
            return;
        }
        let (phase, reads_have_values) = (self.phase.as_deref(), self.reads_have_values);
        let usage = &mut self.usage;
        let said = Outcome { fields, usage, line, is_read, reads_have_values, phase }.said();
        self.usage.is_refused |= said == Meaning::Refused && function != "cas";
        let error = |name| (End::Failed, Value::keyword(name));
        (record.end, record.error) = match said {
            Meaning::Ok => (End::Ok, Value::Nil),
            Meaning::Missing if is_read || matches!(function, "contains" | "delete") => {
                (End::Ok, Value::Nil)
            }
            Meaning::Missing => error("key-does-not-exist"),
            Meaning::Refused => error("precondition-failed"),
            Meaning::Fail => (End::Failed, Value::Nil),
            _ => (End::Unknown, Value::Nil),
        };
        if record.end != End::Ok || !is_read && !ANSWERED.contains(&function) {
            return;
        }
        let has_flag = fields.all.iter().any(|it| it.taken.get() == Some(Meaning::Found));
        let value = result(fields).filter(|_| said == Meaning::Ok).cloned().unwrap_or_default();
        record.answered = match function {
            "contains" if has_flag => Value::Bool(said == Meaning::Ok),
            "versioned-get" => {
                let version = fields.take(Meaning::Version, Side::Answer, VERSION);
                Value::from([value, version.cloned().unwrap_or_default()])
            }
            _ => value,
        };
    }

    /// Notes what was not read. The answer of an operation that has not succeeded says nothing.
    fn account(&mut self, fields: &Fields<'_>, record: &Record) {
        let is_read = READS.contains(&&*record.function);
        let written = record.asked.list().and_then(<[Value]>::last).unwrap_or(&record.asked);
        let has_returned = record.completed.is_some();
        self.usage.note(fields, |field| match record.end {
            _ if Some(&field.path) == self.phase.as_ref() => false,
            End::Ok => !(VALUE.contains(&&*field.name) && field.value == written),
            _ if is_read || field.side == Side::Answer => false,
            _ if has_returned => field.side == Side::Request,
            _ => !["status", "outcome", "error", "err", "unknown", "indeterminate", "timeout"]
                .contains(&&*field.name),
        });
    }
}

/// The value in an answer.
fn result<'a>(fields: &Fields<'a>) -> Option<&'a Value> {
    if fields.is_mapped(Meaning::Result) {
        return fields.take(Meaning::Result, Side::Answer, &[]);
    }
    let is_free = |it: &&Field<'_>| it.taken.get().is_none();
    let plain = fields.usual(Side::Answer, OUTPUT).filter(|it| !it.is_map()).filter(is_free);
    let named = fields
        .usual(Side::Answer, &["value", "val", "v"])
        .or_else(|| fields.usual(Side::Answer, VALUE));
    let named = named.filter(is_free);
    let field = plain.filter(|it| !is_zero(it.value) || named.is_none()).or(named)?;
    Some(taken(field, Meaning::Result))
}
