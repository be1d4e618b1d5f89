//! Turns an overlap into a Python script that shows it against the running application.
//!
//! The script repeats the requests that the trial's users have sent. Each value in them is traced
//! back to where it came from: a new ID, an earlier response, or a variable.

mod captures;
mod secrets;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};
use splitbrain_stack_model::config::{AS_NUMBER, GENERATED_IDS, System};
use splitbrain_stack_model::messages::http::{CookieJar, Reader};
use splitbrain_stack_model::recipe::pair::{Pair, Start};
use splitbrain_stack_model::text::bare;
use splitbrain_stack_model::time::SECOND;

use super::compare::Difference;
use super::facts::FactKind;
use super::tables::Table;
use super::trial::{Sent, Trial};
use crate::check::race::Script;
use secrets::{MovedSecrets, has_secret};

pub const FILE: &str = "reproduce.py";

const TEMPLATE: &str = include_str!("script/reproduce.py");
const EMPTY_PLAN: &str = "RACE: dict[str, Any] = {}";
/// Python sets these itself, or they only matter to a simulation.
const USUAL_HEADERS: [&str; 3] = ["connection", "content-length", "user-agent"];
/// A placeholder is rendered as this number plus its position, which needs no escapes anywhere.
const MARKS: u64 = 7_770_001_230_000;

/// What a script needs besides its trial.
pub(crate) struct Source<'a> {
    pub(crate) system: &'a System,
    pub(crate) pair: &'a Pair,
    pub(crate) tables: &'a [Table],
    /// The statements that bring the rows into the pair's start.
    pub(crate) edits: Vec<String>,
    /// How long its background work takes, in seconds.
    pub(crate) wait: u64,
}

/// The names that the requests so far have introduced.
#[derive(Default)]
struct Names {
    users: Vec<u64>,
    services: Vec<String>,
    /// The placeholder for each new ID, by its value.
    ids: BTreeMap<String, String>,
    variables: BTreeSet<String>,
    secrets: MovedSecrets,
}

/// Returns `None` if the race needs more than two requests at once, or doesn't show from outside.
pub(crate) fn write(
    source: &Source<'_>,
    finding: &str,
    trial: &Trial,
    difference: &Difference,
) -> Option<Script> {
    let mut queries = queries(source.tables, difference);
    queries.retain(|_| difference.error.is_none());
    let watch = watch(difference, !queries.is_empty());
    if !source.pair.kind.has_two_orders() || watch.is_none() && queries.is_empty() {
        return None;
    }

    let mut finding = finding.to_owned();
    source.system.secrets.hide(&mut finding);

    let mut names = Names::default();
    let steps = (0..trial.sent.len()).map(|it| names.step(source.system, &trial.sent[..=it]));
    let steps = steps.collect::<Option<Vec<_>>>()?;
    let (before, rest) = steps.split_at_checked(trial.lead_up)?;
    let (at_once, after) = rest.split_at_checked(2)?;

    let needs_reads = !difference.wrong_fields.is_empty() || difference.error.is_some();
    let error = difference.error.as_ref().map(|it| format!(r"(^|and )(50[024]|{})\b", it.status));
    let needs_sql = watch.is_none() || !source.edits.is_empty();
    let needs_reset = !source.edits.is_empty()
        || matches!(source.pair.start, Start::Initial | Start::RepeatedFromSetup(_));

    let plan = [
        ("finding", json!(finding)),
        ("services", json!(names.services)),
        ("before", json!(before)),
        ("prepare", json!(source.edits)),
        ("at_once", json!(at_once)),
        ("wait", json!(source.wait)),
        ("after", json!(if needs_reads { after } else { &[] })),
        ("watch", json!(watch.as_deref().unwrap_or_default())),
        ("error", json!(error.unwrap_or_default())),
        ("queries", json!(queries)),
        ("ids", json!(BTreeSet::from_iter(names.ids.values()))),
        ("variables", json!(names.variables)),
        ("needs_sql", json!(u8::from(needs_sql))),
        ("needs_reset", json!(u8::from(needs_reset))),
    ];
    let lines = String::from_iter(plan.iter().map(|(key, value)| entry(key, value)));
    let text = TEMPLATE.replace(EMPTY_PLAN, &format!("RACE: dict[str, Any] = {{\n{lines}}}"));
    Some(Script { text, usage: usage(&names, needs_sql, needs_reset) })
}

fn usage(names: &Names, needs_sql: bool, needs_reset: bool) -> String {
    let mut words = Vec::from_iter(names.variables.iter().map(|name| format!("{name}=VALUE")));
    words.push(format!("python3 {FILE}{}", " URL".repeat(names.services.len())));
    words.extend(needs_sql.then(|| "--sql 'COMMAND THAT RUNS A QUERY'".into()));
    words.extend(needs_reset.then(|| "--reset 'COMMAND THAT RESTORES THE DATA'".into()));
    words.join(" ")
}

/// JSON without booleans and nulls is also Python. Each request gets a line.
fn entry(key: &str, value: &Value) -> String {
    match value.as_array().filter(|items| items.first().is_some_and(Value::is_object)) {
        Some(steps) => {
            let lines = String::from_iter(steps.iter().map(|step| format!("        {step},\n")));
            format!("    \"{key}\": [\n{lines}    ],\n")
        }
        None => format!("    \"{key}\": {value},\n"),
    }
}

/// What shows the race without a look into the database, as a pattern for the script's keys. A read
/// only counts if no table shows it, because shared data drifts from attempt to attempt.
fn watch(difference: &Difference, has_queries: bool) -> Option<String> {
    let fields = Vec::from_iter(difference.wrong_fields.iter().map(|it| captures::escaped(it)));

    match difference {
        Difference { error: Some(_), .. } => Some("responses|.* HTTP$".into()),
        Difference { has_unusual_successes: true, .. } => Some("responses".into()),
        _ if has_queries || fields.is_empty() => None,
        _ => Some(format!(r"[A-Z]'s .*\b({})(\.\d+)?$", fields.join("|"))),
    }
}

fn queries(tables: &[Table], difference: &Difference) -> BTreeSet<String> {
    let table = |name: &str| tables.iter().find(|table| table.name == name);
    let mut queries = BTreeSet::new();

    for (kind, name) in &difference.subjects {
        queries.extend(match (kind, name.split_once('.')) {
            (FactKind::Inserted | FactKind::Deleted, _) => table(name).map(Table::count_query),
            (FactKind::Duplicate, Some((name, column))) => {
                table(name).and_then(|table| table.duplicates_query(column))
            }
            _ => None,
        });
    }
    for (name, column) in &difference.wrong_columns {
        queries.extend(table(name).and_then(|table| table.sum_query(column)));
    }
    queries
}

impl Names {
    /// The last of these requests, as the script describes it.
    fn step(&mut self, system: &System, history: &[Sent]) -> Option<Value> {
        let (sent, earlier) = history.split_last()?;
        let mut values = sent.values.clone();
        let request = self.secrets.move_out(system, sent.request.as_ref()?, &mut values)?;

        let replacements = values
            .iter()
            .map(|(name, value)| self.replacement(system, (name, value), sent.user, earlier));
        let replacements = Vec::from_iter(replacements);
        let lookup = &|name: &str| {
            let Some(position) = values.keys().position(|key| key == name) else {
                return Value::Null;
            };
            let mark = MARKS + position as u64;
            match (&replacements[position], &values[name]) {
                (None, value) => value.clone(),
                (Some(_), Value::Number(_)) => mark.into(),
                (Some(_), _) => mark.to_string().into(),
            }
        };
        let unmarked = |text: &str| {
            let marked =
                (MARKS..).zip(&replacements).filter_map(|(mark, it)| Some((mark, it.as_ref()?)));
            marked.fold(text.to_owned(), |text, (mark, name)| {
                text.replace(&mark.to_string(), &format!("{{{{{name}}}}}"))
            })
        };

        let mut reader = Reader::default();
        reader.push(&request.render(system.sender("80", &CookieJar::default(), 0), lookup));
        let message = reader.next().ok()??;
        let headers = message.headers.iter().filter(|(name, value)| {
            !USUAL_HEADERS.contains(&name.as_str())
                && !["*/*", "localhost"].contains(&value.as_str())
        });
        let headers =
            Map::from_iter(headers.map(|(name, it)| (capitalized(name), unmarked(it).into())));

        let user = self.user(sent.user);
        let mut captures = Map::new();
        for (name, expression) in &request.captures {
            let [source, pattern] = captures::translate(expression, lookup)?;
            captures.insert(format!("{user}.{name}"), json!([source, unmarked(&pattern)]));
        }

        let send = format!("{} {}", request.method, unmarked(&message.target));
        let mut step = json!({ "user": user, "to": self.service(&request.machine), "send": send });
        let body = unmarked(std::str::from_utf8(&message.body).ok()?);
        for (key, is_needed, value) in [
            ("headers", !headers.is_empty(), headers.into()),
            ("body", !body.is_empty(), body.into()),
            ("capture", !captures.is_empty(), captures.into()),
            ("pause", request.pause > 0, request.pause.div_ceil(SECOND).into()),
            ("is_rejected", sent.is_rejected, Value::from(1)),
        ] {
            if is_needed {
                step[key] = value;
            }
        }

        (!has_secret(system, &step)).then_some(step)
    }

    /// The script's placeholder for a value, unless it is a constant.
    fn replacement(
        &mut self,
        system: &System,
        (name, value): (&str, &Value),
        user: u64,
        earlier: &[Sent],
    ) -> Option<String> {
        let origins = earlier.iter().rev().filter(|sent| sent.captured.get(name) == Some(value));
        if let Some(origin) = origins.min_by_key(|sent| sent.user != user) {
            return Some(format!("{}.{name}", self.user(origin.user)));
        }

        if let Some(variable) = name.strip_prefix("env.") {
            let variable = variable.trim_end_matches(AS_NUMBER);
            self.variables.insert(variable.into());
            return Some(variable.into());
        }

        let kind = name.split(['.', '-']).next()?;
        if GENERATED_IDS.contains(&kind) {
            let next = format!("{kind}-{}", self.ids.len() + 1);
            return Some(self.ids.entry(bare(value)).or_insert(next).clone());
        }

        let is_service = |target| system.programs[system.program_of(target)].is_service();
        system.target(name).is_some_and(is_service).then(|| self.service(name))
    }

    fn user(&mut self, user: u64) -> char {
        if !self.users.contains(&user) {
            self.users.push(user);
        }
        let position = self.users.iter().position(|known| *known == user);
        position.and_then(|it| ('A'..='Z').nth(it)).unwrap_or('Z')
    }

    fn service(&mut self, name: &str) -> String {
        if !self.services.iter().any(|known| known == name) {
            self.services.push(name.into());
        }
        name.into()
    }
}

/// A header's usual spelling, such as `Content-Type`.
fn capitalized(name: &str) -> String {
    let starts = std::iter::once('-').chain(name.chars());
    let letters = name.chars().zip(starts);
    letters
        .map(|(it, previous)| if previous == '-' { it.to_ascii_uppercase() } else { it })
        .collect()
}
