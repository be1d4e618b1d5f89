//! Recorded requests with their responses, and which of them belong in a list.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::Fingerprint;
use splitbrain_stack_model::config::METHODS;
use splitbrain_stack_model::messages::http::{
    MESSAGE_MAX, Message, action, graphql_error, graphql_operation,
};
use splitbrain_stack_model::text::secrets::{HIDDEN, secret_shapes};
use splitbrain_stack_model::text::sounds_like_bookkeeping;
use splitbrain_term::text::{listed, plural, shown};

use crate::regex;

pub const REQUESTS_MAX: usize = 300;
const LIVE_CONNECTIONS_MAX: usize = 10;
/// A larger body is not parsed just to see whether it is a GraphQL query.
const QUERY_MAX: usize = 256 << 10;

#[derive(Clone, Default, Debug)]
pub struct Exchange {
    pub machine: String,
    /// The origin under which the browser knew the machine, in lowercase.
    pub origin: String,
    pub request: Message,
    /// The status is 0 if the request failed.
    pub response: Message,
    /// The tables that it wrote. A browser's HAR file doesn't have them.
    pub tables: BTreeSet<String>,
    /// The tables and SQL functions that it may have written through.
    pub possible_writes: BTreeSet<String>,
    /// Each of the written tables with the verbs that have changed it.
    pub statements: BTreeSet<(String, String)>,
    pub read_tables: BTreeSet<String>,
    /// Whether it empties tables, as tests do to start afresh.
    pub is_reset: bool,
    /// When it was sent and when its response began, in nanoseconds from any fixed moment.
    pub sent: u64,
    pub answered: Option<u64>,
    /// The last error that a server reported to the service.
    pub server_error: Option<String>,
    /// Why the recorder could not read the response.
    pub read_error: Option<String>,
    /// For a WebSocket, whether the browser sent anything through it.
    pub has_sent_messages: bool,
}

#[derive(Default)]
pub struct Visit {
    pub exchanges: Vec<Exchange>,
    /// How many requests were left out for each reason.
    pub dropped: BTreeMap<&'static str, usize>,
    /// The WebSockets and event streams, such as `WebSocket /chat`.
    pub live_connections: BTreeSet<String>,
    /// A sentence for each request that a limit or Ctrl-C kept out of the list.
    pub omissions: BTreeSet<String>,
    /// Why writes were left out, each as the end of a sentence.
    lost_writes: BTreeSet<String>,
    /// The app's other origins that got writes, and how many.
    other_origins: BTreeMap<String, u64>,
}

impl Exchange {
    pub fn graphql(&self) -> Option<String> {
        let may_be_query = (1..=QUERY_MAX).contains(&self.request.body.len());
        may_be_query.then(|| graphql_operation(&self.request.data())).flatten()
    }

    pub fn is_write(&self) -> bool {
        !["GET", "HEAD", "OPTIONS"].contains(&&*self.request.method)
            && !self.graphql().is_some_and(|it| it.starts_with("query"))
    }

    /// The tables of data that it changes, and how, as in `notes` and `DELETE notes`.
    pub fn effects(&self) -> BTreeSet<String> {
        let tables = data_tables(&self.tables);
        let statements = self.statements.iter().filter(|(table, _)| tables.contains(table));
        let statements = statements.map(|(table, verb)| format!("{verb} {table}"));
        statements.chain(tables.iter().map(|table| (*table).clone())).collect()
    }

    /// Equal for two requests with the same method, target and body.
    pub(crate) fn fingerprint(&self) -> u64 {
        let Message { method, target, body, .. } = &self.request;
        Fingerprint::of(&(method, target, body)).0
    }

    pub fn is_asset(&self) -> bool {
        let Self { request, response, .. } = self;
        let media = regex!(r"(?i)^(image|font|audio|video)/|css|script|wasm|manifest");
        let path = regex!(
            r"(?i)\.(css|m?js|map|png|jpe?g|gif|svg|ico|webp|avif|woff2?|[ot]tf|webmanifest)$|^/(\.well-known|static|_next/static)/|^/assets/.*\.|/manifest\.json$"
        );
        request.method == "GET"
            && (media.is_match(response.header("content-type").unwrap_or(""))
                || path.is_match(request.path()))
    }

    pub fn is_upgrade(&self) -> bool {
        self.request.header("upgrade").is_some_and(|protocol| protocol != "h2c")
    }

    /// What kind of channel it opens, if that is one that a list cannot replay.
    pub fn live_connection(&self) -> Option<&'static str> {
        let is_event_stream = |header: Option<&str>| {
            header.is_some_and(|media_type| media_type.starts_with("text/event-stream"))
        };
        let has_events = is_event_stream(self.request.header("accept"))
            || is_event_stream(self.response.header("content-type"));
        if self.request.path().contains("/socket.io/") && self.request.target.contains("EIO=") {
            Some("Socket.IO")
        } else if self.is_upgrade() {
            Some("WebSocket")
        } else {
            (has_events && self.request.method == "GET").then_some("event stream")
        }
    }

    /// The path, without anything in it that may be a secret.
    pub fn public_path(&self) -> String {
        // A path parameter may be a session ID.
        let mut path = self.request.path().split(';').next().unwrap_or("").to_owned();
        for range in secret_shapes(&path).into_iter().rev() {
            path.replace_range(range, HIDDEN);
        }
        path
    }

    pub fn name(&self) -> String {
        let Message { method, target, body, .. } = &self.request;
        let action = action(target, &String::from_utf8_lossy(body));
        self.graphql().unwrap_or(format!("{method} {}{action}", self.public_path()))
    }

    fn is_too_large(&self) -> bool {
        self.request.body.len().max(self.response.body.len()) > MESSAGE_MAX
    }

    pub(crate) fn reason_to_drop(&self) -> Option<&'static str> {
        let Self { request, response, .. } = self;
        let is_supported = METHODS.contains(&&*request.method.to_lowercase());
        // An app often hands out its CSRF cookie with the 401 that precedes the login.
        let opens_session = !self.is_write() && response.cookies().next().is_some();
        Some(match response.status {
            _ if self.live_connection().is_some() => "live connections",
            _ if self.is_asset() => "assets",
            _ if self.is_too_large() || self.read_error.is_some() => "over a limit",
            _ if !is_supported => "other methods",
            400..500 if opens_session => return None,
            ..200 | 400.. => "failed",
            _ if self.graphql().is_some() && graphql_error(response).is_some() => "failed",
            _ => return None,
        })
    }
}

impl Visit {
    pub fn add(&mut self, mut exchange: Exchange) {
        // A list has no cache.
        if exchange.response.status == 304 {
            exchange.response.status = 200;
        }
        let repeats = |it: &Exchange| {
            let (a, b) = (&it.request, &exchange.request);
            (&it.machine, &a.method, &a.target, &a.body)
                == (&exchange.machine, &b.method, &b.target, &b.body)
                && it.response.body == exchange.response.body
        };
        let mut reads = self.exchanges.iter().rev().take_while(|it| !it.is_write());
        let reason = exchange.reason_to_drop().or_else(|| {
            (exchange.response.status == 200 && reads.any(repeats)).then_some("repeated reads")
        });
        match reason {
            Some(reason) => self.leave_out(&exchange, reason),
            None => self.exchanges.push(exchange),
        }
    }

    /// `is_same_app` says whether the host seems to be another part of the user's app.
    pub fn add_other_host(&mut self, exchange: &Exchange, is_same_app: bool) {
        *self.dropped.entry("other hosts").or_default() += 1;
        if exchange.live_connection().is_some() {
            if is_same_app {
                self.add_live_connection(exchange);
            }
        } else if exchange.is_write() {
            let origin = shown(&exchange.origin, 60);
            self.lost_writes
                .insert(format!("went to {origin}, which you can choose with --origin"));
            if is_same_app && (200..400).contains(&exchange.response.status) {
                *self.other_origins.entry(origin).or_default() += 1;
            }
        }
    }

    pub fn add_oversized_request(&mut self) {
        *self.dropped.entry("over a limit").or_default() += 1;
        let sentence = "A request was not sent, because it is larger than the limit of 16 MiB.";
        self.omissions.insert(sentence.into());
    }

    /// Why the list doesn't do what the visit did, even if it replays without errors.
    pub fn gaps(&self) -> Vec<String> {
        let mut gaps: Vec<String> = self.omissions.iter().take(3).cloned().collect();
        if !self.lost_writes.is_empty() && !self.exchanges.iter().any(Exchange::is_write) {
            let reasons: Vec<&String> = self.lost_writes.iter().take(3).collect();
            gaps.push(format!("The list has none of your writes. They {}.", listed(&reasons)));
            return gaps;
        }
        for (origin, count) in self.other_origins.iter().take(3) {
            gaps.push(format!(
                "The list lacks {} to {origin}, because it has only one origin. If they don't matter, pass --origin with the one that you want. Otherwise, use --record.",
                plural(*count, "write")
            ));
        }
        gaps
    }

    fn leave_out(&mut self, exchange: &Exchange, reason: &'static str) {
        if exchange.live_connection().is_some() {
            return self.add_live_connection(exchange);
        }
        *self.dropped.entry(reason).or_default() += 1;
        if reason == "over a limit" {
            let why = exchange.read_error.as_deref();
            let why = why.unwrap_or("the message is larger than 16 MiB");
            let name = shown(&exchange.name(), 60);
            self.omissions.insert(format!("The list lacks {name}, because {why}."));
        } else if exchange.is_write() {
            let why = if reason == "failed" { "failed" } else { "used an unsupported method" };
            self.lost_writes.insert(why.into());
        }
    }

    pub fn add_live_connection(&mut self, exchange: &Exchange) {
        let Some(kind) = exchange.live_connection() else { return };
        if exchange.response.status >= 400 {
            *self.dropped.entry("failed").or_default() += 1;
            return;
        }
        if self.live_connections.len() < LIVE_CONNECTIONS_MAX {
            self.live_connections.insert(format!("{kind} {}", shown(&exchange.public_path(), 60)));
        }
        if exchange.has_sent_messages || exchange.is_write() {
            self.lost_writes.insert("went through a socket, which a list cannot repeat".into());
        }
    }
}

pub fn data_tables(tables: &BTreeSet<String>) -> BTreeSet<&String> {
    tables.iter().filter(|it| !sounds_like_bookkeeping(it)).collect()
}
