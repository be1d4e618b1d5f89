//! Sends a request list twice, and compares each response with the recorded one.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use splitbrain_stack_model::config::{Request, RequestList, System};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::messages::http::{CookieJar, Message, action, expand, split_origin};
use splitbrain_stack_run::backend::RawRequest;
use splitbrain_stack_run::builtin::generated_id;
use splitbrain_stack_run::races::bookkeeping::sounds_like_bookkeeping;
use splitbrain_stack_run::record::logs::LogFiles;
use splitbrain_stack_run::run::{Halt, LiveSystem, Reply};
use splitbrain_term::text::{listed, shown};

use super::values::may_be_id;
use crate::client::exchange::Exchange;
use crate::project::regex;

#[derive(Default)]
pub(super) struct Replay {
    pub(super) difference: Option<Difference>,
    /// The longest time that each request took.
    pub(super) latencies: Vec<u64>,
    /// The positions of the requests whose responses never end.
    pub(super) streams: BTreeSet<usize>,
    /// The tables that were written, apart from sessions and logs.
    pub(super) tables: BTreeSet<String>,
    pub(super) logs: LogFiles,
}

pub(super) struct Difference {
    /// 1 or 2.
    pub(super) pass: u64,
    pub(super) request: usize,
    pub(super) expected: String,
    pub(super) actual: String,
    pub(super) error: Option<String>,
}

pub(super) struct Replayer<'a> {
    pub(super) system: &'a System,
    pub(super) client: HostId,
    pub(super) list: &'a RequestList,
    /// Without a recording, every request just has to succeed.
    pub(super) recorded: &'a [Exchange],
    pub(super) values: BTreeMap<String, Value>,
    pub(super) cookies: CookieJar,
}

struct Sent {
    reply: Reply,
    /// The first placeholder that could not be captured.
    missing: Option<String>,
    has_ended: bool,
}

impl Replay {
    /// How far it got.
    pub(super) fn progress(&self) -> (u64, usize) {
        self.difference.as_ref().map_or((3, 0), |it| (it.pass, it.request))
    }
}

impl Replayer<'_> {
    pub(super) fn run(mut self, live: &mut LiveSystem<'_>) -> Result<Replay, Halt> {
        let requests = &self.list.requests;
        let mut replay = Replay { latencies: vec![0; requests.len()], ..Replay::default() };
        self.values.extend(live.placeholders(self.client));
        for pass in 1..=2 {
            if self.list.starts_new_sessions {
                self.cookies.clear();
            }
            for (index, request) in
                requests.iter().enumerate().filter(|it| pass == 1 || !it.1.is_once)
            {
                live.wait_for_turn()?;
                let sent = live.now();
                let Sent { reply, missing, has_ended } = self.send(live, request, pass)?;
                let latency = live.now() - sent;
                if has_ended {
                    replay.latencies[index] = replay.latencies[index].max(latency);
                } else {
                    replay.streams.insert(index);
                }
                replay.tables.extend(data_tables(&reply.tables).into_iter().cloned());
                let missing = missing.map(|it| (format!("a value for {{{it}}}"), "none".into()));
                let difference = compare(request, self.recorded.get(index), &reply, pass);
                if let Some((expected, actual)) = difference.or(missing) {
                    let error =
                        reply.read_error.or(reply.error).or_else(|| complaint(&reply.response));
                    let difference = Difference { pass, request: index, expected, actual, error };
                    return Ok(Replay {
                        difference: Some(difference),
                        logs: live.logs(),
                        ..replay
                    });
                }
            }
        }
        Ok(replay)
    }

    fn send(
        &mut self,
        live: &mut LiveSystem<'_>,
        request: &Request,
        pass: u64,
    ) -> Result<Sent, Halt> {
        let lookup = &|name: &str| {
            let id = || {
                generated_id(self.system, self.client, if request.is_once { 0 } else { pass }, name)
            };
            self.values.get(name).cloned().or_else(id).unwrap_or_default()
        };
        let port = expand(&format!("{{{}.port}}", request.machine), lookup);
        let id = live.send(RawRequest {
            from: self.client,
            to: self.system.target(&request.machine).expect("the parser checks names"),
            method: request.method.clone(),
            bytes: request.render(self.system.sender(&port, &self.cookies, live.now()), lookup),
        });
        let has_ended = live.wait(id, self.system.recovery)?;
        live.end_stream(id);
        let reply = live.finish(id);
        let date = self.system.unix_time(live.now());
        request.keep_cookies(&reply.response, &mut self.cookies, date, lookup);
        for (name, value) in request.capture(&reply.response, lookup) {
            let Some(value) = value else {
                return Ok(Sent { reply, missing: Some(name.clone()), has_ended });
            };
            self.values.insert(name.clone(), value);
        }
        Ok(Sent { reply, missing: None, has_ended })
    }
}

/// Returns what was expected and what happened, if they differ.
pub(super) fn compare(
    request: &Request,
    recorded: Option<&Exchange>,
    reply: &Reply,
    pass: u64,
) -> Option<(String, String)> {
    let response = &reply.response;
    if let Some(error) = request.hidden_error(response) {
        return Some(("no GraphQL errors".into(), shown(&error, 200)));
    }
    let has_new_error =
        is_failure(response) && !recorded.is_some_and(|it| is_failure(&it.response));
    if has_new_error && response.status < 400 {
        return Some(("no error".into(), format!("{} with an error", outcome(response))));
    }
    let Some(recorded) = recorded else {
        let is_success =
            (200..300).contains(&response.status) || request.expected.contains(&response.status);
        return (!is_success).then(|| ("a 2xx status".into(), outcome(response)));
    };
    let pages = [&recorded.response, response].map(redirect);
    let [old, new] = pages.each_ref().map(|it| Vec::from_iter(it.0.split('/')));
    let is_same_page =
        old.len() == new.len() && old.iter().zip(new).all(|(a, b)| *a == b || may_be_id(b));
    if recorded.response.status != response.status || !is_same_page || pages[0].1 != pages[1].1 {
        return Some((outcome(&recorded.response), outcome(response)));
    }
    let is_missing =
        |name: &&String| !reply.possible_writes.contains(*name) && !reply.tables.contains(*name);
    let missing = data_tables(&recorded.possible_writes).into_iter().find(is_missing);
    if let Some(name) = missing.filter(|_| pass == 1 && recorded.is_write()) {
        return Some((format!("a statement on {name}"), "none".into()));
    }
    let (mut old, new) = (data_tables(&recorded.tables), data_tables(&reply.tables));
    // A table such as `shop_sessions` may hold logins, so it only counts if there is no other.
    let is_data = |it: &&String| !regex!("(?i)sessions?$").is_match(it);
    if old.iter().any(is_data) {
        old.retain(is_data);
    }
    // Some rows, such as a new tag, are only created by the first visitor.
    let is_same =
        if pass == 1 { old.is_subset(&new) } else { old.is_empty() || !old.is_disjoint(&new) };
    let describe = |tables: Vec<&&String>| match tables.is_empty() {
        true => "no writes".into(),
        false => format!("writes to {}", listed(&tables)),
    };
    (recorded.is_write() && !is_same)
        .then(|| (describe(old.iter().collect()), describe(new.iter().collect())))
}

pub(super) fn data_tables(tables: &BTreeSet<String>) -> BTreeSet<&String> {
    tables.iter().filter(|it| !sounds_like_bookkeeping(it)).collect()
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
