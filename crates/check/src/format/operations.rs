//! Reads files with one record for each operation, as the users of Porcupine write them:
//! `{"ClientId":0,"Input":{"Op":"get","Key":"x"},"Call":5,"Output":{"Value":"a"},"Return":9}`.
//!
//! PROBLEM     Porcupine has no file format. Each test writes its own structs, with its own names.
//! IDEA        Accept the usual names of each field, in any letter case, and with or without
//!             underscores. The request and the answer may be maps of their own, or not.
//! RULES       An outcome that is not clear counts as unknown, which can explain anything. The
//!             caveats name this, and each field of a request that was ignored.
//! READ NEXT   times.rs → etcd.rs

use std::collections::BTreeMap;

use splitbrain_core::{End, ProcessId};

use super::caveats::Caveats;
use super::clocks::Timed;
use super::etcd::{self, is_zero};
use super::events::short;
use super::options::ReadOptions;
use super::times::{CALL, RETURN, time_in};
use crate::Value;
use crate::record::{Moment, Record};
use crate::spec::Text;

const CLIENT: &[&str] = &["clientid", "client", "process", "processid", "worker", "thread"];
const INPUT: &[&str] = &["input", "request", "args", "command", "in"];
const OUTPUT: &[&str] = &["output", "response", "reply", "result", "out"];
const FUNCTION: &[&str] = &["op", "f", "operation", "optype", "kind", "type", "method"];
const KEY: &[&str] = &["key", "k"];
const VALUE: &[&str] = &["value", "val", "v", "to", "new", "newvalue", "delta", "element", "arg1"];
const FROM: &[&str] = &["from", "old", "oldvalue", "expect", "expected", "expectedvalue", "arg1"];
const TO: &[&str] = &["to", "new", "newvalue", "arg2", "value", "val", "v"];
/// The functions whose answer has the value.
const READS: &[&str] = &["get", "read", "dequeue", "pop", "generate", "drain", "acquire"];

/// The state between the records of a file.
#[derive(Debug, Default)]
pub(super) struct Operations {
    /// The clients that have names in place of numbers.
    clients: BTreeMap<Text, u32>,
}

/// Whether this is the record of an operation, and no event.
pub(super) fn is_operation(value: &Value) -> bool {
    let is_event = value.field("type").and_then(Value::name).is_some_and(|name| {
        crate::record::Kind::named(name.trim_start_matches(':').as_bytes()).is_some()
    });
    !is_event && time_in(value, CALL).is_some()
}

impl Operations {
    pub(super) fn read(
        &mut self,
        whole: &Value,
        line: u64,
        options: &ReadOptions,
        caveats: &mut Caveats,
    ) -> Result<Timed, String> {
        let no_time = || Err("the operation has no time of its call, such as \"call\":5".into());
        let call = time_in(whole, CALL).unwrap_or_else(no_time)?.ok_or("the call has no time")?;
        let end = time_in(whole, RETURN).transpose()?.flatten().filter(|end| end.is_end_of(call));
        let moment = |at_ns| Moment { order: 0, at_ns, line };
        let mut record = Record {
            process: self.client(whole)?,
            node: None,
            function: Text::default(),
            key: None,
            asked: Value::Nil,
            answered: Value::Nil,
            invoked: moment(call.at_ns),
            completed: end.map(|end| moment(end.at_ns)),
            end: if end.is_some() { End::Ok } else { End::Unknown },
            error: Value::Nil,
            last: false,
        };
        let parts = Parts { whole, input: field(whole, INPUT), output: field(whole, OUTPUT) };
        if let Some(input) = parts.input.filter(|input| etcd::is_request(input)) {
            etcd::read(input, parts.output.unwrap_or(&Value::Nil), &mut record)?;
        } else {
            record.function = parts.function(line, options, caveats)?;
            parts.request(&mut record, caveats);
            if record.end == End::Ok {
                parts.answer(&mut record, caveats);
            }
        }
        Ok(Timed { record, call: call.order, end: end.map(|end| end.order) })
    }

    fn client(&mut self, whole: &Value) -> Result<ProcessId, String> {
        let client = field(whole, CLIENT).filter(|it| !it.is_nil()).unwrap_or(&Value::Int(0));
        if let Some(number) = client.int().and_then(|number| u32::try_from(number).ok()) {
            return Ok(ProcessId(number));
        }
        let next = u32::try_from(self.clients.len()).map_err(|_| "there are too many clients")?;
        Ok(ProcessId(*self.clients.entry(client.to_string().into()).or_insert(next)))
    }
}

/// A record, with its request and its answer if they are fields of their own.
struct Parts<'a> {
    whole: &'a Value,
    input: Option<&'a Value>,
    output: Option<&'a Value>,
}

impl Parts<'_> {
    fn asked(&self, names: &[&str]) -> Option<&Value> {
        self.input.and_then(|input| field(input, names)).or_else(|| field(self.whole, names))
    }

    fn answered(&self, names: &[&str]) -> Option<&Value> {
        self.output.and_then(|output| field(output, names)).or_else(|| field(self.whole, names))
    }

    fn function(
        &self,
        line: u64,
        options: &ReadOptions,
        caveats: &mut Caveats,
    ) -> Result<Text, String> {
        let function =
            self.asked(FUNCTION).ok_or("the operation has no function, such as \"op\"")?;
        let name = function.name().map_or_else(|| function.to_string(), str::to_lowercase);
        if let Some(name) = options.new_name(&name) {
            return Ok(name.clone());
        }
        let has_value = self.input.and_then(|it| field(it, VALUE)).is_some_and(|it| !is_zero(it));
        let numbered = match (function, &*name) {
            (Value::Int(0), _) if !has_value => "get",
            (Value::Int(1), _) => "put",
            (Value::Int(2), _) if self.asked(FROM).is_none() => "append",
            (_, "set") => return Ok("put".into()),
            (_, "del") => return Ok("delete".into()),
            _ if function.name().is_some() => return Ok(name.into()),
            _ => "",
        };
        if numbered.is_empty() || self.asked(KEY).is_none() {
            return Err(format!(
                "the function is {}: say what each means, such as --rename 0=read,1=write,2=cas",
                short(function)
            ));
        }
        caveats.assume("function 0 is get, 1 is put, and 2 is append (--rename changes it)", line);
        Ok(numbered.into())
    }

    fn request(&self, record: &mut Record, caveats: &mut Caveats) {
        let value = |names| self.asked(names).cloned().unwrap_or_default();
        record.key = self.asked(KEY).cloned();
        record.asked = match (&*record.function, self.input) {
            (function, _) if READS.contains(&function) || function == "delete" => Value::Nil,
            (_, Some(input)) if !matches!(input, Value::Map(_)) => input.clone(),
            ("cas", _) if self.asked(FROM).is_some() => Value::from([value(FROM), value(TO)]),
            _ => value(VALUE),
        };
        let Some(Value::Map(fields)) = self.input else { return };
        for (name, _) in fields.iter().filter(|(_, value)| !is_zero(value)) {
            let mut known = [FUNCTION, KEY, VALUE, FROM, TO, CLIENT].into_iter().flatten();
            if !known.any(|known| is_named(name, known)) {
                let what = format!("the field {} of a request has no effect", short(name));
                caveats.assume(&what, record.invoked.line);
            }
        }
    }

    fn answer(&self, record: &mut Record, caveats: &mut Caveats) {
        let (function, line) = (&*record.function, record.invoked.line);
        let flag = |names| match self.answered(names) {
            Some(Value::Bool(flag)) => Some(*flag),
            _ => None,
        };
        let is_read = READS.contains(&function);
        let mut found = flag(&["found", "exists", "present"]).or(flag(&["notfound"]).map(|it| !it));
        let word = self.word(is_read);
        let has = |words: &[&str]| word.is_some_and(|it| words.iter().any(|w| is_named(it, w)));
        let ok = flag(&["ok", "success"]);
        let is_unknown = flag(&["unknown", "indeterminate", "timeout", "timedout"]) == Some(true);
        let is_refused =
            function == "cas" && (flag(&["swapped", "applied", "succeeded"]).or(ok) == Some(false));
        if is_read && has(&["notfound", "errnokey", "keynotfound", "keydoesnotexist"]) {
            found = Some(false);
        } else if is_unknown || has(&["unknown", "info", "timeout", "indeterminate", "errmaybe"]) {
            record.end = End::Unknown;
        } else if has(&["fail", "rejected", "aborted", "errversion"]) {
            record.end = End::Failed;
        } else if word.is_some()
            || ok == Some(false) && !is_refused && !(is_read && found.is_some())
        {
            let said = word.map_or_else(|| "\"ok\":false".into(), short);
            caveats.assume(&format!("an operation that ends with {said} may have happened"), line);
            record.end = End::Unknown;
        } else if is_refused {
            (record.end, record.error) = (End::Failed, Value::keyword("precondition-failed"));
        }
        if record.end != End::Ok {
            return;
        }
        record.answered = match self.output {
            _ if function == "contains" && found.is_some() => found.map_or(Value::Nil, Value::Bool),
            _ if !is_read && function != "contains" || found == Some(false) => Value::Nil,
            Some(Value::Map(_)) | None => self.answered(VALUE).cloned().unwrap_or_default(),
            Some(output) if is_success(output) && field(self.whole, VALUE).is_some() => {
                field(self.whole, VALUE).cloned().unwrap_or_default()
            }
            Some(output) => output.clone(),
        };
    }

    /// The status or the error, unless it says that all went well.
    fn word(&self, is_read: bool) -> Option<&Value> {
        // Beside a value, or after a write, a plain result is a status.
        let is_status = !is_read || field(self.whole, VALUE).is_some();
        let result = field(self.whole, &["result"]).filter(|it| is_status && it.name().is_some());
        let words =
            [self.answered(&["status", "outcome"]), self.answered(&["error", "err"]), result];
        words.into_iter().flatten().find(|word| !is_zero(word) && !is_success(word))
    }
}

fn is_success(word: &Value) -> bool {
    ["ok", "success", "succeeded", "done"].iter().any(|success| is_named(word, success))
        || *word == Value::Int(200)
}

/// The field with the first of these names that a map has.
fn field<'a>(map: &'a Value, names: &[&str]) -> Option<&'a Value> {
    let Value::Map(fields) = map else { return None };
    let named = |name: &&str| fields.iter().find(|(key, _)| is_named(key, name));
    names.iter().find_map(named).map(|(_, value)| value)
}

/// Whether a name has these letters and digits, in any letter case.
fn is_named(name: &Value, wanted: &str) -> bool {
    name.name().is_some_and(|name| super::times::letters(name).eq(wanted.bytes()))
}
