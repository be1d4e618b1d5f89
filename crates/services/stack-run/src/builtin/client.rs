//! The client that loops over a request list. It opens a new connection for each attempt.
//!
//! An operation is reported as failed only if none of its attempts can have taken effect. For
//! example, a 409 that follows a timeout leaves the outcome unknown.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::{Value, json};
use splitbrain_stack_model::config::{Request, RequestList, System};
use splitbrain_stack_model::ids::{ConnectionId, HostId, Side};
use splitbrain_stack_model::messages::http::{CookieJar, Message, Reader, expand};
use splitbrain_stack_model::time::{MS, SECOND, duration};

use super::generated;
use crate::backend::{Backend, Event, Launch, Packet};
use crate::record::Step;
use crate::record::lists::ListStep;

const RETRY_AFTER_MAX_SECONDS: u64 = 10;

pub(super) struct Client<'a> {
    system: &'a System,
    host: HostId,
    list: &'a RequestList,
    pub(super) events: VecDeque<Event>,
    /// When the current attempt times out, or when the next one starts.
    pub(super) deadline: Option<u64>,
    /// The number of the current pass through the list, and the position in it.
    pass: u64,
    position: usize,
    /// The number of the current session, counted through all passes. Each has its own IDs.
    session: u64,
    /// The values of ordinary and captured placeholders.
    values: BTreeMap<String, Value>,
    ever_captured: BTreeSet<&'a str>,
    cookies: CookieJar,
    /// The positions of the `once` requests that are done.
    done: BTreeSet<usize>,
    retries: u16,
    may_have_effect: bool,
    /// The last pass in which an attempt failed or was denied.
    disturbed_pass: Option<u64>,
    attempt: Option<Attempt>,
}

struct Attempt {
    connection: ConnectionId,
    is_sent: bool,
    reader: Reader,
}

impl<'a> Client<'a> {
    pub(super) fn new(
        system: &'a System,
        host: HostId,
        list: &'a RequestList,
        launch: &Launch,
    ) -> Self {
        Self {
            system,
            host,
            list,
            events: VecDeque::new(),
            deadline: Some(0),
            pass: 1,
            session: 1,
            position: 0,
            values: system.program(host).list_values(&launch.command),
            ever_captured: BTreeSet::new(),
            cookies: CookieJar::default(),
            done: BTreeSet::new(),
            retries: 0,
            may_have_effect: false,
            disturbed_pass: None,
            attempt: None,
        }
    }

    pub(super) fn on_deadline(&mut self, backend: &mut dyn Backend) {
        let (now, request) = (backend.now(), self.request());
        if let Some(attempt) = &mut self.attempt {
            let so_far = attempt.reader.take_partial().filter(|_| request.is_stream);
            let why = format!("timed out after {}", duration(request.timeout));
            return self.end_attempt(now, so_far.ok_or(why));
        }
        if self.retries == 0 {
            self.report(Step::Invoke);
        }
        let to = self.system.target(&request.machine).expect("the parser checks names");
        let connection = backend.open(self.host, to);
        self.events.push_back(Event::connect(connection, self.host, to));
        let reader = Reader::for_response(&request.method);
        self.attempt = Some(Attempt { connection, is_sent: false, reader });
        self.deadline = Some(now + request.timeout);
    }

    pub(super) fn on_packet(&mut self, now: u64, connection: ConnectionId, packet: &Packet) {
        let Some(attempt) = self.attempt.as_mut().filter(|it| it.connection == connection) else {
            if matches!(packet, Packet::Data(_)) {
                self.send(connection, Packet::Reset);
            }
            return;
        };
        match packet {
            Packet::SynAck => {
                attempt.is_sent = true;
                return self.send(connection, Packet::Data(self.render(now)));
            }
            Packet::Reset => {
                let why = if attempt.is_sent { "connection reset" } else { "connection refused" };
                return self.end_attempt(now, Err(why.into()));
            }
            Packet::Data(bytes) => attempt.reader.push(bytes),
            Packet::Fin => attempt.reader.close(),
            _ => return,
        }
        let result = match attempt.reader.next() {
            Ok(Some(response)) => Ok(response),
            Ok(None) if *packet != Packet::Fin => return,
            Ok(None) => Err("connection closed before the response was complete".into()),
            Err(why) => {
                let Request { method, path, .. } = self.request();
                let name = self.system.name(self.host);
                self.events.push_back(Event::Unreadable(format!(
                    "{name} cannot read the response to {method} {path}, because {why}"
                )));
                Err(format!("cannot read the response, because {why}"))
            }
        };
        self.end_attempt(now, result);
    }

    fn end_attempt(&mut self, now: u64, result: Result<Message, String>) {
        let Some(Attempt { connection, is_sent, .. }) = self.attempt.take() else { return };
        self.send(connection, if is_sent { Packet::Fin } else { Packet::Reset });
        let request = self.request();
        let response = result.unwrap_or_else(|why| {
            self.events.push_back(Event::Stderr(self.host, format!("{why}\n").into()));
            Message::default()
        });
        let mut cookies = std::mem::take(&mut self.cookies);
        let date = self.system.unix_time(now);
        request.keep_cookies(&response, &mut cookies, date, &|name| self.value(name));
        self.cookies = cookies;
        let mut is_success = (200..400).contains(&response.status);
        // A GraphQL error does not say whether the operation took effect.
        if request.hidden_error(&response).is_some() {
            (is_success, self.may_have_effect, self.disturbed_pass) =
                (false, true, Some(self.pass));
            self.events.push_back(Event::Rejected(connection));
        }
        let is_unknown = !(200..500).contains(&response.status) || response.status == 408;
        let is_transient = is_unknown || response.status == 429;
        self.may_have_effect |= is_sent && is_unknown;
        let retry_after = response.header("retry-after").and_then(|it| it.parse::<u64>().ok());
        let retry_after = retry_after.unwrap_or(0).min(RETRY_AFTER_MAX_SECONDS) * SECOND;
        let pause = if is_transient { request.backoff.max(retry_after) } else { 0 };
        self.deadline = Some(now + pause.max(MS));
        let is_denied =
            [401, 403].contains(&response.status) && !request.expected.contains(&response.status);
        if is_transient || is_denied {
            self.disturbed_pass = Some(self.pass);
        }
        if is_transient && self.retries < request.retries {
            self.retries += 1;
            return;
        }
        self.check_status(connection, response.status);
        let is_as_planned = is_success || request.expected.contains(&response.status);
        self.report_step(Some(connection), self.step(response.status, is_as_planned));
        self.report(match (is_success, self.may_have_effect) {
            (true, _) => Step::Ok,
            (false, true) => Step::Info,
            (false, false) => Step::Fail,
        });
        let has_values = is_success || self.list.captures_from_error(request, response.status);
        let has_captured = self.capture(Some(&response).filter(|_| has_values));
        if request.is_once && has_captured && !is_transient {
            self.done.insert(self.position);
        }
        // The session may have expired, or a crash may have lost it.
        if is_denied {
            self.done.clear();
        }
        self.advance();
    }

    /// Replaces the request's captured values. Returns whether the response had all of them.
    fn capture(&mut self, response: Option<&Message>) -> bool {
        let request @ Request { captures, method, path, .. } = self.request();
        let values = request.capture(response.unwrap_or(&Message::default()), &|it| self.value(it));
        for ((name, value), (_, field)) in values.into_iter().zip(captures) {
            self.values.remove(&**name);
            let Some(response) = response else { continue };
            if let Some(value) = value {
                self.values.insert(name.clone(), value);
                self.ever_captured.insert(name);
            } else if !self.ever_captured.contains(&**name) {
                let why = format!(
                    "{} cannot capture {{{name}}}, because the response to {method} {path} {}",
                    self.system.name(self.host),
                    response.describe_missing(field)
                );
                self.events.push_back(Event::Misconfigured(why));
            }
        }
        captures.iter().all(|it| self.values.contains_key(&*it.0))
    }

    /// Moves to the next request that can be sent, or exits if there is none.
    fn advance(&mut self) {
        (self.retries, self.may_have_effect) = (0, false);
        for _ in &self.list.requests {
            self.position = (self.position + 1) % self.list.requests.len();
            self.pass += u64::from(self.position == 0);

            let starts_session = self.request().session.is_some();
            self.session += u64::from(starts_session || self.position == 0);
            if starts_session || self.position == 0 && self.list.starts_new_sessions {
                self.cookies.clear();
            }

            if self.done.contains(&self.position) {
                self.report_step(None, ListStep::AlreadyDone);
                continue;
            }
            if self.request().uses.iter().all(|it| !self.value(it).is_null()) {
                self.deadline = self.deadline.map(|deadline| deadline + self.request().pause);
                return;
            }
            self.report_step(None, ListStep::Skipped);
            self.capture(None);
        }
        self.deadline = None;
        self.events.push_back(Event::Exited(self.host, true, "status 0".into()));
    }

    fn render(&self, now: u64) -> Vec<u8> {
        let (request, lookup) = (self.request(), &|name: &str| self.value(name));
        let port = expand(&format!("{{{}.port}}", request.machine), lookup);
        request.render(self.system.sender(&port, &self.cookies, now), lookup)
    }

    /// Compares a response with the request's `expect`.
    fn check_status(&mut self, connection: ConnectionId, status: u16) {
        let request @ Request { method, path, expected, .. } = self.request();
        if status >= 400 && expected.contains(&status) {
            self.events.push_back(Event::Expected(connection));
        } else if status != 0 && !request.allows(status) {
            let expected = Vec::from_iter(expected.iter().map(u16::to_string)).join(" or ");
            let (host, name) = (self.host, self.system.name(self.host));
            let message =
                format!("{name} expected {expected} from {method} {path}, but got {status}");
            // A failed request can also leave data behind that affects the next pass.
            let may_be_fault = self.disturbed_pass.is_some_and(|it| it + 1 >= self.pass);
            self.events.push_back(Event::Unexpected { host, message, may_be_fault });
        }
    }

    /// What became of the current request, given the status of its last attempt.
    const fn step(&self, status: u16, is_as_planned: bool) -> ListStep {
        match status {
            0 => ListStep::Unanswered,
            _ if is_as_planned && self.retries == 0 => ListStep::Succeeded,
            _ => ListStep::Disturbed,
        }
    }

    fn report_step(&mut self, connection: Option<ConnectionId>, step: ListStep) {
        self.events.push_back(Event::ListStep(self.host, self.position, step, connection));
    }

    fn report(&mut self, step: Step) {
        if let Some((name, id)) = &self.request().operation {
            let line =
                json!({ "type": step, "f": name, "value": expand(id, &|it| self.value(it)) });
            self.events.push_back(Event::Stdout(self.host, format!("{line}\n").into()));
        }
    }

    fn value(&self, name: &str) -> Value {
        // A second login must use the same IDs as the signup before it.
        let nth = if self.request().is_once { 0 } else { self.session };
        let id = || generated::id(self.system, self.host, nth, name);
        self.values.get(name).cloned().or_else(id).unwrap_or_default()
    }

    fn request(&self) -> &'a Request {
        &self.list.requests[self.position]
    }

    fn send(&mut self, connection: ConnectionId, kind: Packet) {
        self.events.push_back(Event::Packet { connection, side: Side::Caller, kind });
    }
}
