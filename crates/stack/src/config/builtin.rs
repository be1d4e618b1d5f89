//! The programs that `system.toml` describes completely, so that splitbrain runs them itself.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::http::{
    Captures, Content, Lookup, Message, OPERATION_HEADER, Route, expand, expand_url, graphql_error,
};
use crate::ids::HostId;

/// The placeholders that generate a new ID for each pass through a request list, or each response.
pub(crate) const GENERATED_IDS: [&str; 3] = ["unique", "uuid", "number"];

#[derive(Debug)]
pub(crate) enum Builtin {
    Client(RequestList),
    Stub(Stub),
    Received(Received),
}

#[derive(Default, Debug)]
pub(crate) struct RequestList {
    pub(crate) requests: Vec<Request>,
    /// The ordinary placeholders in the requests. The program's command expands to their values.
    pub(crate) arguments: Vec<String>,
    /// Whether each pass starts without cookies.
    pub(crate) starts_new_sessions: bool,
}

#[derive(Clone, Default, Debug)]
pub(crate) struct Request {
    pub(crate) method: String,
    pub(crate) machine: String,
    pub(crate) path: String,
    pub(crate) content: Content,
    /// The name of the operation that it performs, and a template for the operation's ID.
    pub(crate) operation: Option<(String, String)>,
    pub(crate) is_once: bool,
    /// The placeholders that it defines, each with the response field that holds the value.
    pub(crate) captures: Vec<(String, String)>,
    /// All the placeholders that it uses.
    pub(crate) uses: Vec<String>,
    pub(crate) retries: u16,
    pub(crate) timeout: u64,
    pub(crate) backoff: u64,
    /// The statuses that it may get. If there are none, any status is allowed.
    pub(crate) expected: Vec<u16>,
    /// The cookies to send besides those that it has received.
    pub(crate) cookies: Vec<(String, String)>,
    /// The name of its GraphQL operation.
    pub(crate) graphql: Option<String>,
}

/// A user's cookies, by machine and name.
pub(crate) type Cookies = BTreeMap<(String, String), String>;

impl RequestList {
    /// An app may hand out a new session's CSRF token with the 401 that precedes the login. Other
    /// lists rely on any error to skip the requests that need its values.
    pub(crate) fn captures_from_error(&self, request: &Request, status: u16) -> bool {
        self.starts_new_sessions && status >= 400 && request.expected == [status]
    }
}

impl Request {
    pub(crate) fn render(&self, port: &str, cookies: &Cookies, lookup: Lookup<'_>) -> Vec<u8> {
        let Self { method, machine, path, content, .. } = self;
        let mut cookies = cookies.clone();
        for (name, value) in &self.cookies {
            let clean = |text: &str| text.replace(|it: char| it.is_control() || it == ';', " ");
            cookies.insert((machine.clone(), clean(name)), clean(&expand(value, lookup)));
        }
        let cookies = cookies.iter().filter(|(key, value)| key.0 == *machine && !value.is_empty());
        let cookies = Vec::from_iter(cookies.map(|((_, name), value)| format!("{name}={value}")));
        let defaults = [
            // Frameworks that validate the Host header usually allow localhost.
            ("Host", &*format!("localhost:{port}")),
            ("User-Agent", "splitbrain"),
            ("Accept", "*/*"),
            ("Connection", "close"),
            ("Cookie", &cookies.join("; ")),
            (OPERATION_HEADER, self.graphql.as_deref().unwrap_or("")),
        ];
        let (headers, body) = content.render(&defaults, lookup);
        let head = format!("{method} {} HTTP/1.1\r\n{headers}\r\n", expand_url(path, lookup));
        [head.into_bytes(), body].concat()
    }

    /// Each placeholder that it defines, with its value in this response.
    pub(crate) fn capture(
        &self,
        response: &Message,
        lookup: Lookup<'_>,
    ) -> Vec<(&String, Option<Value>)> {
        let response = Captures::of(response);
        self.captures.iter().map(|(name, it)| (name, response.get(&expand(it, lookup)))).collect()
    }

    /// The GraphQL error in a response that has a successful status.
    pub(crate) fn hidden_error(&self, response: &Message) -> Option<String> {
        self.graphql
            .as_ref()
            .filter(|_| response.status < 300)
            .and_then(|_| graphql_error(response))
    }

    pub(crate) fn keep_cookies(&self, response: &Message, cookies: &mut Cookies) {
        for (name, value) in response.cookies() {
            cookies.insert((self.machine.clone(), name.into()), value.into());
        }
    }

    pub(crate) fn allows(&self, status: u16) -> bool {
        self.expected.is_empty() || self.expected.contains(&status)
    }
}

#[derive(Default, Debug)]
pub(crate) struct Stub {
    /// Whether it serves SMTP instead of HTTP.
    pub(crate) is_mail: bool,
    pub(crate) offers_starttls: bool,
    pub(crate) hostnames: Vec<String>,
    /// The request field that holds the idempotency key.
    pub(crate) idempotency_key: Option<String>,
    pub(crate) responses: Vec<CannedResponse>,
}

#[derive(Debug)]
pub(crate) struct CannedResponse {
    pub(crate) route: Route,
    pub(crate) status: u16,
    pub(crate) content: Content,
    pub(crate) webhook: Option<Request>,
}

impl Stub {
    pub(crate) fn webhooks(&self) -> impl Iterator<Item = &Request> {
        self.responses.iter().filter_map(|it| it.webhook.as_ref())
    }
}

/// A check's query, which prints one field of each matching request that a stub has accepted.
#[derive(Debug)]
pub(crate) struct Received {
    pub(crate) stub: HostId,
    pub(crate) selector: Selector,
    pub(crate) field: String,
}

#[derive(Debug)]
pub(crate) enum Selector {
    Route(Route),
    /// The emails whose subject contains this text.
    Subject(String),
}
