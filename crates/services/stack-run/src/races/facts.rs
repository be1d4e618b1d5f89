//! What a trial did, in a form that does not depend on its IDs or on when it ran.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};
use splitbrain_core::SharedSort;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::messages::http::Message;
use splitbrain_stack_model::text::{bare, words};

/// Stands for a time, or for a value that differs from trial to trial.
pub(crate) const MASKED: &str = "*";
/// Generated IDs are replaced by their placeholders, between these two characters.
pub(super) const ID_MARKS: [char; 2] = ['‹', '›'];
/// The end of the path of a field that holds the change of a number.
pub(super) const CHANGE: &str = "+";
/// The same for the length of an array, which matters even if its items are masked.
const LENGTH: &str = ".length";
const MILLION: i64 = 1_000_000;
const DATE_LENGTH: usize = "2024-03-31".len();
const DEPTH_MAX: usize = 12;

pub type Row = Map<String, Value>;
/// A column, and the path to a value in its JSON. All items of an array have the same path.
pub(super) type Field = (String, String);
pub(super) type Fields = BTreeMap<Field, Vec<String>>;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fact {
    pub subject: Subject,
    pub(super) fields: Fields,
    /// The round times among its fields, such as that of an appointment. Only their dates are
    /// compared, and whether two rows share one.
    pub(super) times: Vec<(Field, String)>,
}

/// A kind of fact, and the name of its table or request.
pub type Subject = (FactKind, String);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum FactKind {
    Inserted,
    Updated,
    Deleted,
    /// Several rows have been given the same value in a masked column.
    Duplicate,
    Called,
    Read,
    /// A key in Redis has changed.
    Key,
    /// A file in the shared storage has been created.
    NewFile,
    /// Such a file has been changed or removed.
    File,
}

/// The IDs that a trial has generated, each with its placeholder.
#[derive(Clone, Default)]
pub struct Ids(BTreeSet<(usize, String, String)>);

impl Ids {
    pub fn add(&mut self, id: String, placeholder: &str) {
        let [open, close] = ID_MARKS;
        self.0.insert((id.len(), id, format!("{open}{placeholder}{close}")));
    }

    pub fn replace(&self, mut text: String) -> String {
        for (_, id, placeholder) in self.0.iter().rev() {
            if text.contains(id) {
                text = text.replace(id, placeholder);
            }
        }
        text
    }

    fn fields(&self, row: &Row) -> Fields {
        let mut fields = Fields::new();
        for (column, value) in row {
            self.flatten(value, (self.replace(column.clone()), String::new()), 0, &mut fields);
        }
        fields.values_mut().for_each(|it| it.shared_sort());
        fields
    }

    fn flatten(&self, value: &Value, field: Field, depth: usize, fields: &mut Fields) {
        let embedded = value.as_str().filter(|it| it.starts_with(['{', '[']));
        let embedded = embedded.and_then(|it| serde_json::from_str(it).ok());
        let mut descend = |value: &Value, step: &str| {
            self.flatten(value, (field.0.clone(), field.1.clone() + step), depth + 1, fields);
        };
        match embedded.as_ref().unwrap_or(value) {
            Value::Object(all) if depth < DEPTH_MAX => {
                all.iter().for_each(|(key, it)| descend(it, &self.replace(format!(".{key}"))));
            }
            Value::Array(all) if depth < DEPTH_MAX => {
                descend(&all.len().into(), LENGTH);
                all.iter().for_each(|it| descend(it, "[]"));
            }
            Value::Null => fields.entry(field).or_default().push("null".into()),
            leaf => {
                let text = bare(leaf);
                let text = masked_time(&field, &text).unwrap_or_else(|| self.replace(text));
                fields.entry(field).or_default().push(text);
            }
        }
    }
}

/// Hides what depends on the timing of a trial: a time of day, a recent Unix time, or a duration.
fn masked_time((column, path): &Field, text: &str) -> Option<String> {
    const TIMES: [&str; 12] = [
        "at",
        "created",
        "date",
        "exp",
        "expires",
        "iat",
        "modified",
        "time",
        "timestamp",
        "ts",
        "unix",
        "updated",
    ];
    const DURATIONS: [&str; 5] = ["duration", "elapsed", "latency", "runtime", "took"];
    if let [b'0'..=b'9', _, _, _, b'-', _, _, b'-', _, _, b' ' | b'T', _, _, b':', ..] =
        text.as_bytes()
    {
        return Some(format!("{} {MASKED}", &text[..DATE_LENGTH]));
    }
    let whole = text.split('.').next().filter(|it| it.parse::<u64>().is_ok())?;
    let is_named =
        |names: &[&str]| words(&format!("{column}{path}")).iter().any(|it| names.contains(&&**it));
    let is_recent = matches!(whole.as_bytes(), [b'1', b'7' | b'8', ..]);
    let is_time = [13, 16, 19].contains(&whole.len())
        || whole.len() == 10 && (text != whole || is_named(&TIMES));
    (is_recent && is_time || is_named(&DURATIONS)).then(|| MASKED.into())
}

/// The times on a multiple of five minutes, which a person has chosen and no clock has measured.
fn round_times(row: &Row) -> Vec<(Field, String)> {
    let is_round = |time: &&str| {
        let Some((_, [b' ' | b'T', _, _, b':', _, b'0' | b'5', rest @ ..])) =
            time.as_bytes().split_at_checked(DATE_LENGTH)
        else {
            return false;
        };
        let mut seconds = rest.iter().take_while(|byte| !b"+-Z ".contains(byte));
        time.is_ascii() && seconds.all(|byte| b":.0".contains(byte))
    };

    let mut times = Vec::from_iter(row.iter().filter_map(|(column, value)| {
        Some(((column.clone(), String::new()), value.as_str().filter(is_round)?.to_owned()))
    }));
    times.shared_sort();
    times
}

/// How much a masked number has changed, if that cannot be due to timing: a duration has been
/// extended, or a Unix time has moved by whole days.
fn deliberate_step(column: &str, old: &Value, new: &Value) -> Option<i64> {
    const DAY_SECONDS: i64 = 86_400;

    let [old, new] = [old, new].map(bare);
    masked_time(&(column.into(), String::new()), &new)?;
    let (old, new) = (old.parse::<i64>().ok()?, new.parse::<i64>().ok()?);

    let step = new.checked_sub(old).filter(|step| *step != 0 && old != 0)?;
    let is_unix_time = new >= 1_000_000_000;
    (!is_unix_time || step % DAY_SECONDS == 0).then_some(step)
}

/// A decimal number in millionths, which hides the rounding errors of floats.
pub(super) fn millionths(text: &str) -> Option<i128> {
    let exact = text.parse::<i64>().ok().map(|it| i128::from(it) * i128::from(MILLION));
    exact.or_else(|| format!("{:.6}", text.parse::<f64>().ok()?).replace('.', "").parse().ok())
}

pub(super) fn decimal(millionths: i128) -> String {
    let (size, million) = (millionths.unsigned_abs(), u128::from(MILLION.unsigned_abs()));
    let sign = if millionths < 0 { "-" } else { "" };
    let text = format!("{sign}{}.{:06}", size / million, size % million);
    text.trim_end_matches('0').trim_end_matches('.').into()
}

impl Fact {
    pub fn new(kind: FactKind, name: &str, row: &Row, ids: &Ids) -> Self {
        Self { subject: (kind, name.into()), fields: ids.fields(row), times: round_times(row) }
    }

    /// The key and the changed fields of a row. Returns `None` if only times have changed.
    pub fn update(table: &str, key: &Row, rows: [&Row; 2], ids: &Ids) -> Option<Self> {
        let ([old, new], mut fields) = (rows.map(|it| ids.fields(it)), Fields::new());
        for field @ (column, path) in set_of(old.keys().chain(new.keys())) {
            let [old, new] = [&old, &new].map(|it| it.get(field).map_or(&[][..], |it| it));
            if old == new {
                continue;
            }
            if let ([old], [new], false) = (old, new, path.contains("[]")) {
                // A sequence has gaps, so the distance between two IDs means nothing.
                let is_id = words(&format!("{column}{path}")).last().is_some_and(|it| it == "id");
                if let Some((old, new)) = millionths(old).zip(millionths(new)).filter(|_| !is_id) {
                    let change = decimal(new.saturating_sub(old));
                    fields.insert((column.clone(), format!("{path}{CHANGE}")), vec![change]);
                }
                fields.insert(field.clone(), vec![new.clone()]);
            } else {
                let removed = without(old, new).into_iter().map(|it| format!("without {it}"));
                fields
                    .insert(field.clone(), without(new, old).into_iter().chain(removed).collect());
            }
        }
        for (column, value) in rows[1] {
            let step = rows[0].get(column).and_then(|old| deliberate_step(column, old, value));
            fields
                .extend(step.map(|step| ((column.clone(), CHANGE.into()), vec![step.to_string()])));
        }
        fields.first_key_value()?;
        fields.extend(ids.fields(key));

        let times = without(&round_times(rows[1]), &round_times(rows[0]));
        Some(Self { subject: (FactKind::Updated, table.into()), fields, times })
    }

    /// A response's status, redirect and JSON. Pages change too freely to be compared.
    pub fn read(request: &str, response: &Message, ids: &Ids) -> Self {
        let mut row = match serde_json::from_slice(&response.body) {
            Ok(Value::Object(fields)) => fields,
            other => Row::from_iter(other.ok().map(|it| ("body".into(), it))),
        };
        row.insert("HTTP".into(), response.status.into());
        row.extend(response.header("location").map(|it| ("Location".into(), it.into())));
        Self::new(FactKind::Read, request, &row, ids)
    }

    pub(crate) const fn of_kind(mut self, kind: FactKind) -> Self {
        self.subject.0 = kind;
        self
    }

    pub(crate) fn is_row(&self) -> bool {
        self.subject.0 <= FactKind::Deleted
    }

    pub(crate) const fn is_file(&self) -> bool {
        matches!(self.subject.0, FactKind::NewFile | FactKind::File)
    }

    pub(crate) fn file_name(&self, column: &str) -> Option<&String> {
        let names = self.fields.get(&(column.into(), String::new())).filter(|_| self.is_file());
        names?.first()
    }

    /// Leaves out the fields of an earlier update, apart from the key column. Returns `None` if
    /// nothing else has changed.
    pub(crate) fn apart_from(mut self, earlier: &Self, key: &str) -> Option<Self> {
        self.fields.retain(|field, _| field.0 == key || !earlier.fields.contains_key(field));
        self.fields.keys().any(|(column, _)| column != key).then_some(self)
    }

    /// Whether it has this value, or a round time on the same date.
    pub(crate) fn mentions(&self, value: &str) -> bool {
        self.values().any(|own| own == value)
            || self.times.iter().any(|(_, time)| value.starts_with(&time[..DATE_LENGTH]))
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &str> {
        self.fields.values().flatten().map(String::as_str)
    }

    /// Whether a number has changed that is too small to be a Unix time.
    pub(crate) fn changes_amount(&self) -> bool {
        self.changes().any(|(column, _)| {
            let value = self.fields.get(&(column.into(), String::new())).and_then(|it| it.first());
            value.and_then(|it| it.parse::<f64>().ok()).is_some_and(|number| number < 1e9)
        })
    }

    /// The columns whose numbers have changed, each with its change in millionths.
    pub fn changes(&self) -> impl Iterator<Item = (&str, i128)> {
        let changes = self.fields.iter().filter(|((_, path), _)| path == CHANGE);
        changes.filter_map(|((column, _), values)| Some((&**column, millionths(values.first()?)?)))
    }
}

/// Whether a field has one short word, all in the same case.
pub(super) fn is_word(values: &[String]) -> bool {
    const LENGTH_MAX: usize = 14;

    let [value] = values else { return false };
    let letters = || value.chars().filter(|letter| *letter != '_');
    let has_one_case = letters().all(char::is_lowercase) || letters().all(char::is_uppercase);
    (1..=LENGTH_MAX).contains(&value.len()) && has_one_case && value != "null"
}

/// The difference of two sorted multisets.
pub(super) fn without<T: Ord + Clone>(all: &[T], others: &[T]) -> Vec<T> {
    let mut others = others.iter().peekable();
    let is_unmatched = |item: &&T| {
        while others.next_if(|it| it < item).is_some() {}
        others.next_if_eq(item).is_none()
    };
    all.iter().filter(is_unmatched).cloned().collect()
}

/// The subjects of some facts, which say roughly what a request did.
pub fn shape(facts: &[Fact]) -> Vec<&Subject> {
    let mut subjects = Vec::from_iter(facts.iter().map(|it| &it.subject));
    subjects.shared_sort();
    subjects
}
