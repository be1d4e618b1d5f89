//! Learns which mail, API call or job follows each new row of a table.
//!
//! A table is linked to a side effect if the value of one column appears in the same place of the
//! same kind of call, for every row that a fault-free run added.

use std::collections::BTreeMap;

use splitbrain_stack_model::collect::{map_of, set_of};
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::Resource;
use splitbrain_stack_model::recipe::side_effect::{Expectation, Finder, PLACEHOLDER, SideEffect};
use splitbrain_stack_model::text::secrets::HIDDEN;
use splitbrain_stack_model::text::words;
use splitbrain_stack_run::check::side_effects;
use splitbrain_stack_run::record::snapshot::Snapshot;
use splitbrain_stack_run::record::{Call, CallKind, Record};

use super::invariant::check_name;
use super::learn::ROWS_MIN;
use super::source::Source;

const TABLES_MAX: usize = 64;
/// Shorter numbers are recognized only together with the word before them.
const DIGITS_MIN: usize = 6;
const PREFIX_MAX: usize = 40;
/// Tables and keys with these words in their names hold jobs.
const QUEUE_WORDS: [&str; 7] = ["bull", "job", "outbox", "ormq", "queue", "schedule", "task"];
/// Fields with these names tell the different messages to one server apart.
const LABEL_WORDS: [&str; 8] =
    ["class", "event", "kind", "subject", "task", "template", "topic", "type"];

/// What a call is, starting with the kinds whose loss matters most to users.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Category {
    Mail,
    ApiCall,
    Job,
    /// Any other SQL write. It is never suggested, but can show that a job was done after all.
    Row,
}

#[derive(Clone, Debug)]
pub(super) struct Link {
    pub(super) source: Source,
    pub(super) expected: Expectation,
    pub(super) category: Category,
    /// The labels of its calls, including one in the field that holds the value.
    pub(super) topic: BTreeMap<String, String>,
    /// Whether the values are small numbers, which separate sequences share by coincidence.
    pub(super) is_serial: bool,
    pub(super) is_background: bool,
}

/// For each place in a kind of call, and each topic, the values there and a call with each.
type Places<'a> = BTreeMap<(Expectation, BTreeMap<String, String>), BTreeMap<&'a str, CallId>>;

pub(super) fn category(system: &System, call: &Call) -> Option<Category> {
    let signature = &call.kind.signature;
    let is_queue = || words(signature.resource.name()).iter().any(|it| is_queue_word(it));
    match (&signature.resource, &*signature.verb) {
        _ if !system.program(call.from).is_service() => None,
        _ if call.is_mail() => Some(Category::Mail),
        (Resource::Path(_), _) => {
            system.program(call.to).builtin.as_ref().map(|_| Category::ApiCall)
        }
        (Resource::Table(_), "INSERT") if is_queue() => Some(Category::Job),
        (Resource::Table(_), _) => Some(Category::Row),
        // Redis does not promise to deliver a published message.
        (_, "PUBLISH") => call.protocol.filter(|it| it.name == "amqp").map(|_| Category::Job),
        (_, "LPUSH" | "RPUSH" | "XADD") => Some(Category::Job),
        (Resource::Function(_), _) | (_, "HSET" | "ZADD") => is_queue().then_some(Category::Job),
        (_, verb) => (verb.starts_with("EVAL") && is_queue()).then_some(Category::Job),
    }
}

fn is_queue_word(word: &str) -> bool {
    QUEUE_WORDS.contains(&word.trim_end_matches('s'))
}

/// The snapshots are from before and after a fault-free run. The most telling links come first.
pub(super) fn learn(
    system: &System,
    record: &Record,
    [before, after]: [&Snapshot; 2],
) -> Vec<Link> {
    let changed = after.0.iter().filter(|it| before.0.get(it.0) != Some(it.1));
    let tables = Vec::from_iter(changed.map(|it| it.0).take(TABLES_MAX));
    let sources = tables.iter().flat_map(|it| Source::all(after, it, &tables));
    let mut sources = Vec::from_iter(sources.map(|it| (it.new_values(before, after), it)));
    sources.retain(|it| it.0.len() >= ROWS_MIN);
    let finder = Finder::new(sources.iter().flat_map(|it| &it.0));
    let effects = side_effects(system, record, &|it| category(system, it).is_some());
    let mut links = Vec::new();
    for ((expected, topic), found) in places(system, &finder, &effects) {
        for (values, source) in sources.iter().filter(|it| it.0.len() <= found.len()) {
            let calls = values.iter().map(|it| found.get(&*it.to_ascii_lowercase()).copied());
            let Some(calls) = calls.collect::<Option<Vec<_>>>() else { continue };
            let call = &record.calls[calls[0]];
            // The word before the value may be a token that reports hide.
            let is_redacted_sql = !call.steps.is_empty() && call.text.contains(HIDDEN);
            if is_redacted_sql && !call.text.contains(&expected.prefix) {
                continue;
            }
            let requests =
                Vec::from_iter(calls.iter().flat_map(|it| request_of(system, record, *it)));
            let link = category(system, call).map(|category| Link {
                source: source.clone(),
                expected: expected.clone(),
                category,
                topic: topic.clone(),
                is_serial: values.iter().all(|it| is_small_number(it)),
                is_background: 2 * requests.len() < calls.len(),
            });
            links.extend(link.filter(|it| match it.category {
                Category::Row => it.is_background,
                _ => !it.adds_row(call) && it.may_share_request(system, record, &requests),
            }));
        }
    }
    links.sort_by_cached_key(|it| it.rank(record));
    links
}

fn places<'a>(system: &System, finder: &'a Finder, effects: &[SideEffect]) -> Places<'a> {
    let mut places = Places::new();
    for effect in effects {
        // A label may turn out to vary, so each place is also tried without labels.
        let topics = set_of([labels(effect), BTreeMap::new()]);
        for (field, text) in &effect.fields {
            for (start, value) in finder.find(text) {
                let before = if is_small_number(value) { &text[..start] } else { "" };
                let Some(prefix) = last_word(system, before) else { continue };
                for topic in &topics {
                    let expected = Expectation {
                        server: effect.server,
                        call: effect.name.clone(),
                        field: field.clone(),
                        prefix: prefix.into(),
                        suffix: String::new(),
                        labels: topic.clone().into_iter().filter(|it| it.0 != *field).collect(),
                    };
                    let found = places.entry((expected, topic.clone())).or_default();
                    found.entry(value).or_insert(effect.id);
                }
            }
        }
    }
    places
}

/// The longest phrase without an ID in each field that says what kind of message this is.
fn labels(effect: &SideEffect) -> BTreeMap<String, String> {
    let labels = effect.fields.iter().filter_map(|(name, text)| {
        words(name)
            .last()
            .filter(|it| LABEL_WORDS.contains(&&***it) && !name.contains("content"))?;
        let words = Vec::from_iter(text.split(' '));
        let phrases = words.split(|it| it.contains(|it: char| it.is_numeric() || it == '{'));
        let longest = phrases.map(|it| it.join(" ")).max_by_key(String::len)?;
        (!longest.is_empty()).then(|| (name.clone(), longest))
    });
    labels.collect()
}

fn is_small_number(value: &str) -> bool {
    value.len() < DIGITS_MIN && value.bytes().all(|it| it.is_ascii_digit())
}

/// The end of a text from its last word on, unless the number after it belongs to another ID.
fn last_word<'a>(system: &System, text: &'a str) -> Option<&'a str> {
    let start = text.trim_end_matches(|it: char| !it.is_alphanumeric());
    let rest = &text[start.trim_end_matches(|it: char| it.is_alphanumeric() || it == '_').len()..];
    let is_generated = rest.strip_suffix('-').is_some_and(|it| system.target(it).is_some());
    let is_plain = !rest.contains(char::is_numeric) && !rest.contains(PLACEHOLDER);
    (is_plain && !is_generated && rest.len() <= PREFIX_MAX).then_some(rest)
}

/// The kind of client request behind a call, or `None` for background work.
pub(super) fn request_of<'a>(
    system: &System,
    record: &'a Record,
    id: CallId,
) -> Option<&'a CallKind> {
    let root = &record.calls[record.root(id)];
    root.is_client_request(system).then_some(&root.kind)
}

impl Link {
    /// Whether a call can add a row to the source.
    pub(super) fn adds_row(&self, call: &Call) -> bool {
        let (signature, table) = (&call.kind.signature, &self.source.table().name);
        let name = signature.resource.name().rsplit('.').next().unwrap_or("");
        (signature.verb == "INSERT" || signature.verb == "UPDATE" && self.source.state.is_some())
            && name.trim_matches(['"', '`']).eq_ignore_ascii_case(table)
    }

    /// Rules out a link between two different requests, where that needs no experiment.
    fn may_share_request(&self, system: &System, record: &Record, senders: &[&CallKind]) -> bool {
        let writes = record.calls.iter_enumerated().filter(|it| self.adds_row(it.1));
        let mut writers = writes.filter_map(|it| request_of(system, record, it.0)).peekable();
        self.is_background || writers.peek().is_none() || writers.any(|it| senders.contains(&it))
    }

    fn rank(&self, record: &Record) -> impl Ord + use<> {
        let Self { source, expected, .. } = self;
        let is_queue = words(&source.table().name).iter().any(|it| is_queue_word(it));
        let first_write = record.calls.position(|it| self.adds_row(it));
        let field = ["subject", "to"].iter().position(|it| *it == expected.field);
        (
            (self.category, self.topic.is_empty(), is_queue, source.state.is_some()),
            (source.join.is_some(), self.is_serial, first_write, std::cmp::Reverse(field)),
        )
    }

    pub(super) fn has_same_effect(&self, other: &Self) -> bool {
        (self.expected.server, &self.expected.call) == (other.expected.server, &other.expected.call)
            && (self.topic == other.topic || self.topic.is_empty() || other.topic.is_empty())
    }

    pub(super) fn has_same_rows(&self, other: &Self) -> bool {
        self.source.table() == other.source.table() && self.source.state == other.source.state
    }

    /// Whether a call has a number that no row has, which shows that it counts something else.
    pub(super) fn is_coincidence(&self, snapshot: &Snapshot, effects: &[SideEffect]) -> bool {
        let Some(rows) = snapshot.get(&self.source.column).filter(|_| self.is_serial) else {
            return false;
        };
        let keys = set_of(rows.iter().flatten().map(String::as_str));
        let prefix = self.expected.prefix.to_ascii_lowercase();
        self.expected.texts(effects).any(|text| {
            let rest = text.split_once(&prefix).map_or("", |it| it.1);
            let number = rest.split(|it: char| !it.is_ascii_digit()).next().unwrap_or("");
            !number.is_empty() && !keys.contains(number)
        })
    }

    pub(super) fn name(&self, system: &System) -> String {
        let effect = match self.category {
            Category::Mail => "mail",
            Category::Job => "job",
            Category::ApiCall | Category::Row => &system.programs[self.expected.server].name,
        };
        let state = self.source.state.as_deref().unwrap_or("");
        check_name(&format!("{effect} for {state} {}", self.source.table().name))
    }

    pub(super) fn description(&self, system: &System) -> String {
        let (server, call) = (&system.programs[self.expected.server].name, &self.expected.call);
        let effect = match (self.category, self.topic.get("subject")) {
            (Category::Mail, Some(subject)) => format!("an email ({subject:?})"),
            (Category::Mail, None) => "an email".into(),
            (Category::Job, _) => format!("a job ({call})"),
            _ => format!("{call} to {server}"),
        };
        let state = self.source.state.as_deref().unwrap_or("new");
        format!("every {state} row in {} is followed by {effect}", self.source.table().name)
    }

    /// The keys of its check, apart from the query.
    pub(super) fn to_toml(&self, system: &System) -> String {
        let Expectation { server, call, field, labels, .. } = &self.expected;
        let patterns = [(field.clone(), self.expected.pattern(PLACEHOLDER))];
        let with = toml::Value::from(map_of(labels.clone().into_iter().chain(patterns)));
        let call = toml::Value::from(format!("{}: {call}", system.programs[*server].name));
        format!("followed-by = {call}\nwith = {with}\n")
    }
}
