//! Reads Jepsen's events, in EDN or in JSON: `{:type :invoke, :f :read, :value nil, :process 0}`.
//!
//! The file has one map after another, or all maps in one vector, list or array. In EDN a map may
//! have a tag: `#jepsen.history.Op{...}`. Other fields go to extras.rs.

use std::io::Read;

use splitbrain_core::ProcessId;

use super::edn::is_delimiter;
use super::source::Source;
use super::values::{Notation, Values, small_int};
use crate::record::{Event, Kind, Who};
use crate::spec::Text;
use crate::{FileError, Limits, Value};

/// The fields that have a meaning.
#[derive(Clone)]
enum Field {
    Type,
    Function,
    Value,
    Process,
    Time,
    Index,
    Error,
    Key,
    Node,
    Last,
    Other(Text),
}

impl Field {
    fn named(name: &[u8]) -> Self {
        match name {
            b"type" => Self::Type,
            b"f" => Self::Function,
            b"value" => Self::Value,
            b"process" => Self::Process,
            b"time" => Self::Time,
            b"index" => Self::Index,
            b"error" => Self::Error,
            b"key" => Self::Key,
            b"node" => Self::Node,
            b"final?" => Self::Last,
            _ => Self::Other(String::from_utf8_lossy(name).into()),
        }
    }
}

/// The list around the events, if there is one.
#[derive(Debug)]
pub(super) struct Around {
    /// The closing bracket of the list, if its opening bracket was read.
    close: Option<u8>,
    /// Whether the list is closed.
    closed: bool,
    /// Whether an event was read.
    any: bool,
    /// Whether the list is a field of a map. Nothing after it is read.
    is_field: bool,
}

impl Around {
    pub(super) const fn new() -> Self {
        Self { close: None, closed: false, any: false, is_field: false }
    }
}

impl<R: Read> Values<R> {
    /// Returns the next event, or `None` at the end.
    pub(super) fn event(&mut self, around: &mut Around) -> Result<Option<Event>, FileError> {
        self.has_item(around)?.then(|| self.one_event()).transpose()
    }

    /// Goes to the next item of the file. Returns whether there is one.
    pub(super) fn has_item(&mut self, around: &mut Around) -> Result<bool, FileError> {
        self.space()?;
        if !around.any && around.close.is_none() && !around.closed {
            around.close = match self.source.peek() {
                Some(b'[') => Some(b']'),
                Some(b'(') if self.notation == Notation::Edn => Some(b')'),
                _ => None,
            };
            if around.close.is_some() {
                self.source.pass();
                self.space()?;
            }
        }
        if around.any && around.close.is_some() && self.notation == Notation::Json {
            self.comma(around)?;
        }
        match (self.source.peek(), around.close) {
            (Some(byte), Some(close)) if byte == close => {
                self.source.pass();
                (around.close, around.closed) = (None, true);
                if around.is_field { Ok(false) } else { self.has_item(around) }
            }
            (None, None) => self.source.failure().map_or(Ok(false), Err),
            (None, Some(_)) => {
                Err(self.source.error("the event list is never closed: the file may be truncated"))
            }
            (Some(_), None) if around.closed => {
                Err(self.source.error("unexpected text after the event list"))
            }
            (Some(_), _) => {
                around.any = true;
                self.source.begin_operation();
                Ok(true)
            }
        }
    }

    /// If the file is one map in JSON with the list in a field, `{"operations":[...]}`, goes to
    /// this list.
    pub(super) fn enter_list(&mut self) -> Around {
        let front = self.source.front(super::FRONT);
        let mut ahead = Values::new(Source::new(front, Limits::default()), Notation::Json);
        let before = ahead.list_field().unwrap_or(0);
        for _ in 0..before {
            match self.source.peek() {
                Some(b'\n') => self.source.pass_line_end(),
                _ => self.source.pass(),
            }
        }
        Around { is_field: before > 0, ..Around::new() }
    }

    /// The position of the list, if the source begins with a map that has it in a field.
    fn list_field(&mut self) -> Option<u64> {
        self.json_space();
        self.source.take(b'{').then_some(())?;
        loop {
            let name = self.value().ok()?;
            self.json_colon().ok()?;
            self.json_space();
            let name = name.name()?.to_lowercase();
            if matches!(&*name, "operations" | "ops" | "history" | "events")
                && self.source.peek() == Some(b'[')
            {
                return Some(self.source.position());
            }
            // An event or an operation may have such a field, too.
            if matches!(&*name, "type" | "process" | "f" | "call" | "input") {
                return None;
            }
            self.value().ok()?;
            self.json_next(b'}', 1, 1).ok()?.then_some(())?;
        }
    }

    /// The first items of the file, as far as they can be read.
    pub(super) fn first_items(&mut self) -> Vec<Value> {
        /// The first item must fit into this number of bytes.
        const AHEAD: usize = 48 << 10;
        let notation = self.notation;
        let front = Source::new(self.source.front(AHEAD), Limits::default());
        let (mut ahead, mut around) = (Values::new(front, notation), Around::new());
        let next = || ahead.has_item(&mut around).ok()?.then(|| ahead.value().ok())?;
        std::iter::from_fn(next).take(64).collect()
    }

    /// Reads the comma between two events of a JSON array.
    fn comma(&mut self, around: &Around) -> Result<(), FileError> {
        match self.source.peek() {
            Some(b',') => {
                self.source.pass();
                self.json_space();
                Ok(())
            }
            None => Ok(()),
            Some(byte) if Some(byte) == around.close => Ok(()),
            Some(_) => Err(self.source.error("',' is missing between two events")),
        }
    }

    fn one_event(&mut self) -> Result<Event, FileError> {
        let (line, column) = (self.source.line(), self.source.column());
        if self.notation == Notation::Edn && self.source.peek() == Some(b'#') {
            self.edn_name_before(b'{')?;
        }
        if !self.source.take(b'{') {
            return Err(self.source.error("expected an event: a map that begins with '{'"));
        }
        let mut fields = Fields { is_json: self.notation == Notation::Json, ..Fields::default() };
        let mut first = true;
        while let Some(field) = self.field(first, line, column)? {
            first = false;
            self.space()?;
            if self.notation == Notation::Edn && self.edn_word_of(&field, &mut fields) {
                continue;
            }
            let (line, column) = (self.source.line(), self.source.column());
            let value = self.nested(1)?;
            fields.set(field, value).map_err(|why| self.source.error_at(line, column, why))?;
        }
        fields.event(line).map_err(|why| self.source.error_at(line, column, why))
    }

    /// Reads the usual value of this field, a word, without creating a [`Value`]. Returns whether
    /// the field had such a value.
    fn edn_word_of(&mut self, field: &Field, fields: &mut Fields) -> bool {
        if !matches!(
            field,
            Field::Type | Field::Function | Field::Process | Field::Time | Field::Index
        ) {
            return false;
        }
        let word = self.source.token(|byte| !is_delimiter(byte));
        let bytes = self.source.bytes(word.clone());
        let number = |bytes| small_int(bytes).and_then(|number| u64::try_from(number).ok());
        let is_taken = match field {
            Field::Type => {
                fields.kind = bytes.strip_prefix(b":").and_then(Kind::named);
                fields.kind.is_some()
            }
            Field::Function => {
                let name = bytes.strip_prefix(b":").and_then(|name| str::from_utf8(name).ok());
                fields.function = name.filter(|name| !name.is_empty()).map(Text::from);
                fields.function.is_some()
            }
            Field::Process => {
                let process = number(bytes).and_then(|number| u32::try_from(number).ok());
                fields.process = process.map(ProcessId);
                process.is_some()
            }
            Field::Index => {
                fields.index = number(bytes);
                fields.index.is_some()
            }
            _ => {
                fields.at_ns = number(bytes);
                fields.at_ns.is_some()
            }
        };
        if !is_taken {
            self.source.put_back(word);
        }
        is_taken
    }

    /// Skips the tag of a map.
    fn edn_name_before(&mut self, open: u8) -> Result<(), FileError> {
        self.source.pass();
        self.source.token(|byte| byte > b' ' && byte != open);
        self.space()
    }

    /// Returns the name of the next field of a map, or `None` after the last one. The map began in
    /// this line and column.
    fn field(&mut self, first: bool, line: u64, column: u64) -> Result<Option<Field>, FileError> {
        if self.notation == Notation::Json {
            return self.json_field(first, line, column);
        }
        self.space()?;
        match self.source.peek() {
            Some(b'}') => {
                self.source.pass();
                Ok(None)
            }
            Some(b':') => {
                self.source.pass();
                let name = self.source.token(|byte| !is_delimiter(byte));
                let field = Field::named(self.source.bytes(name.clone()));
                if matches!(field, Field::Other(_)) {
                    self.text(name)?; // The name of an unknown field must be valid text, too.
                }
                Ok(Some(field))
            }
            None => {
                let what = "the event that begins here is truncated";
                Err(self.source.error_at(line, column, what))
            }
            Some(_) => self
                .nested(1)
                .map(|name| Some(Field::named(name.name().unwrap_or_default().as_bytes()))),
        }
    }

    fn json_field(
        &mut self,
        first: bool,
        line: u64,
        column: u64,
    ) -> Result<Option<Field>, FileError> {
        self.json_space();
        if first && self.source.take(b'}') || !first && !self.json_next(b'}', line, column)? {
            return Ok(None);
        }
        self.json_space();
        if self.source.peek().is_none() {
            let what = "the event that begins here is truncated";
            return Err(self.source.error_at(line, column, what));
        }
        if !self.source.take(b'"') {
            return Err(self.source.error("expected a field name in quotes"));
        }
        let name = self.quoted()?;
        self.json_colon()?;
        Ok(Some(Field::named(name.trim_start_matches(':').as_bytes())))
    }
}

/// The values of an event's fields.
#[derive(Default)]
struct Fields {
    kind: Option<Kind>,
    nemesis: bool,
    process: Option<ProcessId>,
    function: Option<Text>,
    value: Value,
    key: Option<Value>,
    node: Option<Text>,
    error: Value,
    at_ns: Option<u64>,
    index: Option<u64>,
    last: bool,
    extras: Vec<(Text, Value)>,
    is_json: bool,
}

impl Fields {
    fn set(&mut self, field: Field, value: Value) -> Result<(), String> {
        match field {
            Field::Type => {
                let name = value.name().map(|name| name.trim_start_matches(':'));
                self.kind = name.and_then(|name| Kind::named(name.as_bytes()));
                if self.kind.is_none() {
                    return Err(format!(
                        "type must be invoke, ok, fail or info, not {}",
                        short(&value)
                    ));
                }
            }
            Field::Function => self.function = Self::name(value, "f")?,
            Field::Value => self.value = value,
            Field::Process => match &value {
                Value::Nil => (),
                Value::Int(number) => {
                    let number = u32::try_from(*number).map_err(|_| {
                        format!("process must be a number below 4,294,967,296, not {number}")
                    })?;
                    self.process = Some(ProcessId(number));
                }
                other if other.name().is_some_and(|name| name.ends_with("nemesis")) => {
                    self.nemesis = true;
                }
                // A tool that turned all values into texts also did this to the process.
                other => match other.name().and_then(|name| name.parse().ok()) {
                    Some(number) => self.process = Some(ProcessId(number)),
                    None => return Err(format!("process must be a number, not {}", short(other))),
                },
            },
            Field::Time => self.at_ns = value.int().and_then(|time| u64::try_from(time).ok()),
            Field::Index => self.index = value.int().and_then(|index| u64::try_from(index).ok()),
            Field::Error => self.error = value,
            Field::Key => self.key = Some(value),
            Field::Node => self.node = Self::name(value, "node")?,
            Field::Last => self.last = value == Value::Bool(true),
            Field::Other(name) => self.extras.push((name, value)),
        }
        Ok(())
    }

    fn name(value: Value, field: &str) -> Result<Option<Text>, String> {
        match value {
            Value::Nil => Ok(None),
            Value::Keyword(name) | Value::Text(name) | Value::Symbol(name) => {
                Ok(Some(name.strip_prefix(':').map_or(name.clone(), Text::from)))
            }
            other => Err(format!("{field} must be a name, not {}", short(&other))),
        }
    }

    fn event(self, line: u64) -> Result<Event, String> {
        let Some(kind) = self.kind else {
            return Err("the event has no type: invoke, ok, fail or info".into());
        };
        let process = match self.process {
            Some(process) => Who::Process(process),
            None if self.nemesis => Who::Nemesis,
            None => Who::Unnamed,
        };
        Ok(Event {
            kind,
            process,
            node: self.node,
            function: self.function,
            key: self.key,
            value: self.value,
            error: self.error,
            at_ns: self.at_ns,
            index: self.index,
            last: self.last,
            extras: self.extras,
            is_json: self.is_json,
            is_announced: false,
            line,
        })
    }
}

/// Formats a value for a message. A long value is cut off.
pub(super) fn short(value: &Value) -> String {
    let text = value.to_string();
    if text.chars().count() <= 40 {
        return text;
    }
    text.chars().take(39).chain(['…']).collect()
}
