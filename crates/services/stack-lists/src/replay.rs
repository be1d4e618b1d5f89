//! Compares what a request gets in a replay with what it got in the recording.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::config::Request;
use splitbrain_stack_model::messages::http::{Message, action, split_origin};
use splitbrain_term::text::{listed, shown};

use crate::exchange::{Exchange, data_tables};
use crate::regex;
use crate::values::may_be_id;

#[derive(Default)]
pub struct Replay {
    pub difference: Option<Difference>,
    /// The requests that have worked in the first pass, as they were sent.
    pub first_pass: Vec<Exchange>,
    /// The longest time that each request took.
    pub latencies: Vec<u64>,
    /// The positions of the requests whose responses never end.
    pub streams: BTreeSet<usize>,
    /// The tables that were written, apart from sessions and logs.
    pub tables: BTreeSet<String>,
    /// After a difference, the text of each log file by its name.
    pub logs: BTreeMap<String, String>,
}

#[derive(Clone)]
pub struct Difference {
    /// 1 or 2.
    pub pass: u64,
    pub request: usize,
    pub expected: String,
    pub actual: String,
    pub status: u16,
    pub error: Option<String>,
    /// The tables that the request has read before it failed.
    pub read_tables: BTreeSet<String>,
}

/// What a replay has to achieve.
#[derive(Clone, Copy)]
pub enum Standard<'a> {
    /// Every request gets a 2xx status.
    Success,
    /// No request gets an error, although it may be redirected.
    NoError,
    /// Every request does what it did in this visit.
    Visit(&'a [Exchange]),
    /// The same, but on other data. A request may find a row that it created in the recording, so
    /// only the `target` has to write.
    Session { recorded: &'a [Exchange], target: usize },
}

impl Replay {
    /// How far it got.
    pub(crate) fn progress(&self) -> (u64, usize) {
        self.difference.as_ref().map_or((3, 0), |it| (it.pass, it.request))
    }
}

impl Difference {
    pub fn new(pass: u64, request: usize, texts: (String, String), replayed: Exchange) -> Self {
        let Exchange { response, read_error, server_error, read_tables, .. } = replayed;
        let (expected, actual) = texts;
        let error = read_error.or(server_error).or_else(|| complaint(&response));
        Self { pass, request, expected, actual, status: response.status, error, read_tables }
    }
}

impl Standard<'_> {
    /// Returns what was expected and what happened, if they differ.
    pub fn compare(
        self,
        (position, request): (usize, &Request),
        replayed: &Exchange,
        pass: u64,
    ) -> Option<(String, String)> {
        let response = &replayed.response;
        let recorded = match self {
            Self::Success | Self::NoError => None,
            Self::Visit(recorded) | Self::Session { recorded, .. } => recorded.get(position),
        };

        if let Some(error) = request.hidden_error(response) {
            return Some(("no GraphQL errors".into(), shown(&error, 200)));
        }
        if response.status >= 400 && request.expected.contains(&response.status) {
            return None;
        }
        let has_new_error =
            is_failure(response) && !recorded.is_some_and(|it| is_failure(&it.response));
        if has_new_error && response.status < 400 && !matches!(self, Self::NoError) {
            return Some(("no error".into(), format!("{} with an error", outcome(response))));
        }

        let Some(recorded) = recorded else {
            let end = if matches!(self, Self::NoError) { 400 } else { 300 };
            let is_success = (200..end).contains(&response.status)
                && request.allows(response.status)
                || request.expected.contains(&response.status);
            let expected = request.expected.first().map_or("a 2xx status".into(), u16::to_string);
            return (!is_success).then(|| (expected, outcome(response)));
        };

        let outcomes = || Some((outcome(&recorded.response), outcome(response)));
        let statuses = [recorded.response.status, response.status];
        match self {
            Self::Session { target, .. } => {
                let are_successes = statuses.iter().all(|status| (200..300).contains(status));
                let is_same = statuses[0] == statuses[1] && is_same_page(recorded, replayed);
                if !are_successes && !is_same {
                    return outcomes();
                }
                compare_tables(recorded, replayed, false).filter(|_| position == target)
            }
            _ if statuses[0] != statuses[1] || !is_same_page(recorded, replayed) => outcomes(),
            // Some rows, such as a new tag, are only created by the first visitor.
            _ => compare_tables(recorded, replayed, pass == 1),
        }
    }
}

fn is_same_page(recorded: &Exchange, replayed: &Exchange) -> bool {
    let pages = [&recorded.response, &replayed.response].map(redirect);
    let [old, new] = pages.each_ref().map(|it| Vec::from_iter(it.0.split('/')));
    let is_same_path =
        old.len() == new.len() && old.iter().zip(new).all(|(a, b)| *a == b || may_be_id(b));
    is_same_path && pages[0].1 == pages[1].1
}

/// A write has to change all of the recorded tables if `needs_all`, and otherwise one of them.
fn compare_tables(
    recorded: &Exchange,
    replayed: &Exchange,
    needs_all: bool,
) -> Option<(String, String)> {
    if !recorded.is_write() {
        return None;
    }

    let is_missing = |name: &&String| {
        !replayed.possible_writes.contains(*name) && !replayed.tables.contains(*name)
    };
    let missing = data_tables(&recorded.possible_writes).into_iter().find(is_missing);
    if let Some(name) = missing.filter(|_| needs_all) {
        return Some((format!("a statement on {name}"), "none".into()));
    }

    let (mut old, new) = (data_tables(&recorded.tables), data_tables(&replayed.tables));
    // A table such as `shop_sessions` may hold logins, so it only counts if there is no other.
    let is_data = |it: &&String| !regex!("(?i)sessions?$").is_match(it);
    if old.iter().any(is_data) {
        old.retain(is_data);
    }

    let is_same =
        if needs_all { old.is_subset(&new) } else { old.is_empty() || !old.is_disjoint(&new) };
    let describe = |tables: &BTreeSet<&String>| match tables.is_empty() {
        true => "no writes".into(),
        false => format!("writes to {}", listed(&Vec::from_iter(tables))),
    };
    (!is_same).then(|| (describe(&old), describe(&new)))
}

/// The path and the routing parameters of the page that a response leads to.
fn redirect(response: &Message) -> (&str, String) {
    let url = split_origin(response.location().unwrap_or("")).1;
    (url.split(['?', ';']).next().unwrap_or(""), action(url, ""))
}

fn outcome(response: &Message) -> String {
    let (path, action) = redirect(response);
    match (response.status, &*format!("{path}{action}")) {
        (0, _) => "no response".into(),
        (status, "") => status.to_string(),
        (status, path) => format!("{status} to {}", shown(path, 60)),
    }
}

fn is_failure(response: &Message) -> bool {
    let data = response.data();
    data["ok"] == false
        || data["success"] == false
        || data["status"] == "error"
        || data["errors"].get(0).is_some()
        || data["errors"].as_object().is_some_and(|it| !it.is_empty())
        || response.location().is_some_and(|it| regex!(r"[?&]error\b").is_match(it))
        || data["error"].is_object()
        || data["error"].as_str().is_some_and(|it| !it.is_empty())
}

/// The body of an error response, unless it is a whole page.
fn complaint(response: &Message) -> Option<String> {
    let text = String::from_utf8_lossy(&response.body);
    let is_error = response.status >= 400 || is_failure(response);
    (is_error && !text.is_empty() && !text.trim_start().starts_with('<')).then(|| text.into())
}
