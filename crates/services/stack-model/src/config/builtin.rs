//! The programs that `system.toml` describes completely, so that splitbrain runs them itself.

use std::collections::BTreeMap;

use serde_json::Value;

use super::dotenv::Variables;
use crate::ids::HostId;
use crate::messages::http::{
    Captures, Content, CookieJar, CookieScope, Lookup, Message, OPERATION_HEADER, Route, expand,
    expand_url, graphql_error,
};

/// The placeholders that generate a new ID for each pass through a request list, or each response.
pub const GENERATED_IDS: [&str; 3] = ["unique", "uuid", "number"];
/// `{env.PIN.number}` is a variable as a JSON number.
pub const AS_NUMBER: &str = ".number";

#[derive(Debug)]
pub enum Builtin {
    Client(RequestList),
    Stub(Stub),
    Received(Received),
}

#[derive(Default, Debug)]
pub struct RequestList {
    pub requests: Vec<Request>,
    /// The ordinary placeholders in the requests. The program's command expands to their values.
    pub arguments: Vec<String>,
    /// Whether each pass starts without cookies.
    pub starts_new_sessions: bool,
    /// The live connections that the recorded visit had, but that a list cannot repeat.
    pub not_recorded: Vec<String>,
    /// The writes of the recorded tests that it lacks.
    pub not_repeated: Vec<String>,
}

#[derive(Clone, Default, Debug)]
pub struct Request {
    pub method: String,
    pub machine: String,
    pub path: String,
    pub content: Content,
    /// The name of the operation that it performs, and a template for the operation's ID.
    pub operation: Option<(String, String)>,
    /// The name of the session that it starts, as a new user.
    pub session: Option<String>,
    /// How long to wait before it is sent.
    pub pause: u64,
    pub is_once: bool,
    /// Whether its response may never end, so that whatever arrives before the timeout counts.
    pub is_stream: bool,
    /// The placeholders that it defines, each with the response field that holds the value.
    pub captures: Vec<(String, String)>,
    /// All the placeholders that it uses.
    pub uses: Vec<String>,
    pub retries: u16,
    pub timeout: u64,
    pub backoff: u64,
    /// The statuses that it may get. If there are none, any status is allowed.
    pub expected: Vec<u16>,
    /// The cookies to send besides those that it has received.
    pub cookies: Vec<(String, String)>,
    /// The name of its GraphQL operation.
    pub graphql: Option<String>,
}

/// What a request depends on, besides its placeholders.
#[derive(Clone, Copy)]
pub struct Sender<'a> {
    pub(super) port: &'a str,
    pub(super) cookies: &'a CookieJar,
    /// In seconds since 1970.
    pub(super) now: i64,
}

/// The placeholders for a client's variables.
pub fn variable_values(variables: &Variables) -> BTreeMap<String, Value> {
    let mut values = BTreeMap::new();
    for (name, text) in variables {
        let value = Value::from(text.as_str());
        let number = text.parse().map_or_else(|_| value.clone(), Value::Number);
        values.entry(format!("env.{name}{AS_NUMBER}")).or_insert(number);
        values.insert(format!("env.{name}"), value);
    }
    values
}

impl RequestList {
    /// The requests of each session. A list without any `session` has a single one.
    pub fn sessions(&self) -> impl Iterator<Item = &[Request]> {
        self.requests.chunk_by(|_, next| next.session.is_none())
    }

    /// An app may hand out a new session's CSRF token with the 401 that precedes the login. Other
    /// lists rely on any error to skip the requests that need its values.
    pub fn captures_from_error(&self, request: &Request, status: u16) -> bool {
        self.starts_new_sessions && status >= 400 && request.expected == [status]
    }
}

impl Request {
    pub fn render(&self, sender: Sender<'_>, lookup: Lookup<'_>) -> Vec<u8> {
        let Self { method, machine, path, content, .. } = self;
        let Sender { port, now, .. } = sender;
        let target = expand_url(path, lookup);
        let scope = CookieScope { machine, target: &target, now };
        let mut cookies = sender.cookies.clone();
        for (name, value) in &self.cookies {
            let clean = |text: &str| text.replace(|it: char| it.is_control() || it == ';', " ");
            cookies.set(scope, &clean(name), &clean(&expand(value, lookup)));
        }
        // Frameworks that validate the Host header usually allow localhost.
        let host = if port == "80" { "localhost".into() } else { format!("localhost:{port}") };
        let defaults = [
            ("Host", &*host),
            ("User-Agent", "splitbrain"),
            ("Accept", "*/*"),
            ("Connection", "close"),
            ("Cookie", &cookies.header(scope)),
            (OPERATION_HEADER, self.graphql.as_deref().unwrap_or("")),
        ];
        let (headers, body) = content.render(&defaults, lookup);
        let head = format!("{method} {target} HTTP/1.1\r\n{headers}\r\n");
        [head.into_bytes(), body].concat()
    }

    /// Each placeholder that it defines, with its value in this response.
    pub fn capture(&self, response: &Message, lookup: Lookup<'_>) -> Vec<(&String, Option<Value>)> {
        let response = Captures::of(response);
        self.captures.iter().map(|(name, it)| (name, response.get(&expand(it, lookup)))).collect()
    }

    /// The GraphQL error in a response that has a successful status.
    pub fn hidden_error(&self, response: &Message) -> Option<String> {
        self.graphql
            .as_ref()
            .filter(|_| response.status < 300)
            .and_then(|_| graphql_error(response))
    }

    /// Stores a response's cookies. `now` is in seconds since 1970.
    pub fn keep_cookies(
        &self,
        response: &Message,
        cookies: &mut CookieJar,
        now: i64,
        lookup: Lookup<'_>,
    ) {
        let target = expand_url(&self.path, lookup);
        cookies.receive(CookieScope { machine: &self.machine, target: &target, now }, response);
    }

    /// How long to wait for the response in a run without faults.
    pub const fn patience(&self, recovery: u64) -> u64 {
        if self.is_stream { self.timeout } else { recovery }
    }

    pub fn expects_rejection(&self) -> bool {
        self.expected.iter().min().is_some_and(|status| *status >= 400)
    }

    pub fn allows(&self, status: u16) -> bool {
        self.expected.is_empty() || self.expected.contains(&status)
    }
}

#[derive(Default, Debug)]
pub struct Stub {
    /// Whether it serves SMTP instead of HTTP.
    pub is_mail: bool,
    pub offers_starttls: bool,
    pub hostnames: Vec<String>,
    /// The request field that holds the idempotency key.
    pub idempotency_key: Option<String>,
    pub responses: Vec<CannedResponse>,
}

#[derive(Debug)]
pub struct CannedResponse {
    pub route: Route,
    pub status: u16,
    pub content: Content,
    pub webhook: Option<Request>,
}

impl Stub {
    pub fn webhooks(&self) -> impl Iterator<Item = &Request> {
        self.responses.iter().filter_map(|it| it.webhook.as_ref())
    }
}

/// A check's query, which prints one field of each matching request that a stub has accepted.
#[derive(Debug)]
pub struct Received {
    pub stub: HostId,
    pub selector: Selector,
    pub field: String,
}

#[derive(Debug)]
pub enum Selector {
    Route(Route),
    /// The emails whose subject contains this text.
    Subject(String),
}
