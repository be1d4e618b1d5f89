//! Recognizes a serial key in a worker's calls.
//!
//! The number 4 could just as well be an amount, a timeout or another table's key. It counts only
//! where the preceding word says what it is (`job_id = 4`, `jobs:4`), where it starts a row of its
//! table, and in the message that the request queued. Once a worker has picked up the job, the
//! number also counts in its next few writes, until it moves on to another job.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::{Flow, Outcome, Resource};
use splitbrain_stack_run::record::Call;

/// The most keys that are followed for one finding.
const KEYS_MAX: usize = 16;
/// How many calls without the key a worker can make and still be working on the job.
const GAP_MAX: u32 = 4;

pub(super) struct SerialKey<'a> {
    number: u64,
    /// The call that generated it.
    source: &'a Call,
    /// The words that name its table or counter.
    names: Vec<String>,
    /// The words of each queued message that contains it.
    messages: Vec<Vec<&'a str>>,
}

impl<'a> SerialKey<'a> {
    /// The keys that servers generated for these calls.
    pub(super) fn generated_by(calls: &[&'a Call]) -> impl Iterator<Item = Self> {
        let keys = calls.iter().enumerate().filter_map(|(index, &source)| {
            let number = generated_number(source)?;
            let messages = calls[index + 1..].iter().filter_map(|it| queued_message(it));
            let messages = messages.filter(|it| it.iter().any(|it| it.parse() == Ok(number)));
            Some(Self {
                number,
                source,
                names: names(&source.resource),
                messages: messages.collect(),
            })
        });
        keys.take(KEYS_MAX)
    }

    /// Adds the background calls that use the key to those that are known to belong to the job.
    pub(super) fn follow(&self, calls: &[(CallId, &Call)], found: &mut BTreeSet<CallId>) {
        let mut calls_left = BTreeMap::new();
        for &(id, call) in
            calls.iter().filter(|it| it.1.ended.is_none_or(|at| at >= self.source.sent))
        {
            let worker = if call.flow == Flow::Delivery { call.to } else { call.from };
            let left: &mut u32 = calls_left.entry(worker).or_default();
            let is_own = found.contains(&id).then_some(true).or_else(|| self.is_subject_of(call));
            let continues = || {
                *left > 0 && call.may_write() && numbers(&call.text).any(|it| it.1 == self.number)
            };
            if is_own.unwrap_or_else(continues) {
                found.insert(id);
                *left = GAP_MAX;
            } else {
                *left = if is_own.is_some() { 0 } else { left.saturating_sub(1) };
            }
        }
    }

    /// Whether a call is about this key or about another. Returns `None` if it doesn't say.
    fn is_subject_of(&self, call: &Call) -> Option<bool> {
        let is_same_table = matches!(call.resource, Resource::Table(_))
            && (call.kind.to, &call.resource) == (self.source.kind.to, &self.source.resource);
        let is_key = |label: &str| match stem(label) {
            stem if stem.is_empty() => is_same_table,
            stem => self.names.contains(&stem),
        };
        // The request of a pop holds only its queue and timeout.
        let message = received_message(call);
        let labelled = numbers(message.unwrap_or(&call.text)).filter(|it| is_key(it.0));
        let keys = Vec::from_iter(labelled.map(|it| it.1));
        if let Some(message) = message {
            let message = Vec::from_iter(words(message));
            let is_queued = self.messages.iter().any(|it| message.ends_with(it));
            return Some(is_queued || keys.contains(&self.number));
        }
        if !keys.is_empty() {
            return Some(keys.contains(&self.number));
        }
        let returns_rows = is_same_table && !call.text.to_ascii_lowercase().contains("count(");
        first_column(call).filter(|_| returns_rows).map(|it| it == self.number)
    }
}

fn generated_number(call: &Call) -> Option<u64> {
    let response = call.response.as_ref().filter(|it| it.outcome == Outcome::Success)?;
    let generates = ["INSERT", "INCR", "INCRBY"].contains(&&*call.kind.signature.verb);
    response.insert_id.or_else(|| first_column(call)).filter(|_| generates)
}

/// The first value of a response, if that is a number.
fn first_column(call: &Call) -> Option<u64> {
    let text = &call.response.as_ref()?.text;
    let row = text.split_once(" rows: ").map_or(&**text, |it| it.1);
    row.split([',', '…']).next()?.trim().parse().ok()
}

fn queued_message(call: &Call) -> Option<Vec<&str>> {
    let queues = ["LPUSH", "RPUSH", "PUBLISH"].contains(&&*call.kind.signature.verb);
    let message = call.text.splitn(3, ' ').nth(2).filter(|_| queues)?;
    Some(words(message.trim_start_matches("(transient)")).collect())
}

/// The text that ends with the message, if the call receives or acknowledges one.
fn received_message(call: &Call) -> Option<&str> {
    let verb = &call.kind.signature.verb;
    let is_amqp = call.protocol.is_some_and(|it| it.name == "amqp");
    if verb.contains("POP") || verb.ends_with("LMOVE") || is_amqp && verb == "GET" {
        return Some(call.response.as_ref().map_or("", |it| &it.text));
    }
    (call.flow != Flow::RoundTrip && verb != "PUBLISH").then_some(&call.text)
}

/// For example, `shopjob` and `job` for the table `shop_jobs`, or `job` for the key `jobs:next`.
fn names(resource: &Resource) -> Vec<String> {
    let name = resource.name();
    let parts = match resource {
        Resource::Table(_) => vec![name, name.rsplit(['_', '.']).next().unwrap_or(name)],
        _ => name.split([':', '_', '-', '.']).collect(),
    };
    parts.into_iter().map(stem).collect()
}

/// Reduces `jobs`, `job_id` and `jobId` to `job`, and `id` to an empty string.
fn stem(word: &str) -> String {
    let word = word.to_ascii_lowercase().replace(['_', '-'], "");
    let word = word.strip_suffix("ies").map_or_else(|| word.clone(), |it| format!("{it}y"));
    word.trim_end_matches('s').trim_end_matches("id").into()
}

/// Each number in a string, with the word that introduces it or its list.
fn numbers(text: &str) -> impl Iterator<Item = (&str, u64)> {
    const SYNTAX: [&str; 6] = ["in", "any", "array", "int", "integer", "bigint"];
    let mut label = "";
    words(text).filter_map(move |word| {
        let number = word.parse().ok();
        if number.is_none() && !SYNTAX.iter().any(|it| it.eq_ignore_ascii_case(word)) {
            label = word;
        }
        Some((label, number?)).filter(|_| !label.eq_ignore_ascii_case("limit"))
    })
}

/// `<` and `>` count as words, because `id > 4` is not about row 4.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_alphanumeric() && !"_-$<>".contains(it))
        .filter(|it| !it.is_empty())
}
