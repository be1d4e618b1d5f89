//! The HTTP server that stands in for an external API, and its log of received requests.

use std::collections::{BTreeMap, VecDeque};

use anyhow::{Result, ensure};
use litemap::LiteMap;
use serde_json::{Value, json};
use splitbrain_stack_model::config::{Request, Stub, System, Target};
use splitbrain_stack_model::ids::{ConnectionId, HostId, Side};
use splitbrain_stack_model::messages::http::{CookieJar, Message, Reader, Route, is_bodiless};
use splitbrain_stack_model::text::bare;

use super::generated;
use crate::backend::{Event, Packet, RawRequest};
use crate::record::WebhookId;

/// The path at which a stub lists the requests that it has received.
const LOG_PATH: &str = "/__requests";

pub(super) struct StubServer<'a> {
    system: &'a System,
    host: HostId,
    stub: &'a Stub,
    pub(super) events: VecDeque<Event>,
    last_id: u64,
    connections: LiteMap<ConnectionId, Reader>,
    log: Vec<Exchange>,
    /// The log position of the first request with each idempotency key.
    keys: BTreeMap<String, usize>,
}

struct Exchange {
    request: Message,
    response: Response,
}

#[derive(Clone)]
struct Response {
    status: u16,
    headers: String,
    body: String,
    is_replayed: bool,
}

/// Real processes use real DNS, so a service that ignores the stub's URL would call the provider.
pub(crate) fn ensure_reachable_in_real_time(system: &System) -> Result<()> {
    for (host, stub) in system.stubs() {
        let (name, Some(hostname)) = (system.name(host), stub.hostnames.first()) else { continue };
        let services = system.programs.iter().filter(|it| it.is_service());
        let advice = match stub.is_mail {
            true => format!("{{{name}.host}} and {{{name}.port}} to your service"),
            false => format!("{{{name}}} to your service as the API's base URL"),
        };
        ensure!(
            services.flat_map(|it| system.named_by(it)).any(|it| it.0 == Target::Host(host)),
            "'splitbrain chaos' cannot redirect {hostname} to the stub {name}, so your service \
             would call the real API\n  Use 'splitbrain sim', or pass {advice}"
        );
    }
    Ok(())
}

impl<'a> StubServer<'a> {
    pub(super) fn new(system: &'a System, host: HostId, stub: &'a Stub, last_id: u64) -> Self {
        let (connections, log, keys) = Default::default();
        let events = [Event::Listening(host)].into();
        Self { system, host, stub, events, last_id, connections, log, keys }
    }

    pub(super) fn on_packet(&mut self, connection: ConnectionId, packet: &Packet) {
        match packet {
            Packet::Syn { .. } => {
                self.connections.insert(connection, Reader::default());
                self.send(connection, Packet::SynAck);
            }
            Packet::Data(bytes) => self.on_data(connection, bytes),
            Packet::Fin if self.connections.remove(&connection).is_some() => {
                self.send(connection, Packet::Fin);
            }
            Packet::Reset => _ = self.connections.remove(&connection),
            _ => {}
        }
    }

    /// Lists a field of each matching request that took effect, one per line. The line is empty
    /// if the request lacks the field.
    pub(super) fn query(&self, route: &Route, field: &str) -> Result<String, String> {
        let accepted =
            self.log.iter().filter(|it| it.response.status < 400 && !it.response.is_replayed);
        let requests =
            Vec::from_iter(accepted.map(|it| &it.request).filter(|it| route.matches(it)));
        let values = requests.iter().map(|it| route.field(it, field).unwrap_or_default());
        let lines = String::from_iter(values.map(|it| bare(&it) + "\n"));
        match requests.first().filter(|_| lines.trim().is_empty()) {
            Some(request) => Err(format!("{route} {}\n", request.describe_missing(field))),
            None => Ok(lines),
        }
    }

    fn on_data(&mut self, connection: ConnectionId, bytes: &[u8]) {
        let Some(mut reader) = self.connections.remove(&connection) else { return };
        reader.push(bytes);
        loop {
            let request = match reader.next() {
                Ok(Some(request)) => request,
                Ok(None) => break,
                Err(why) => {
                    self.warn(format!("the stub cannot read a request, because {why}"));
                    return self.send(connection, Packet::Reset);
                }
            };
            let response = self.respond(&request);
            self.events.extend(response.is_replayed.then_some(Event::Replayed(connection)));
            self.send(connection, Packet::Data(response.bytes(&request)));
            let closes =
                request.header("connection").is_some_and(|it| it.eq_ignore_ascii_case("close"));
            if request.path() != LOG_PATH {
                self.log.push(Exchange { request, response });
            }
            if closes {
                return self.send(connection, Packet::Fin);
            }
        }
        if reader.take_expectation() {
            self.send(connection, Packet::Data(b"HTTP/1.1 100 Continue\r\n\r\n".into()));
        }
        self.connections.insert(connection, reader);
    }

    fn respond(&mut self, request: &Message) -> Response {
        if request.path() == LOG_PATH {
            return Response::json(200, &self.log.iter().map(Exchange::to_json).collect());
        }
        let Some(route) = self.stub.responses.iter().position(|it| it.route.matches(request))
        else {
            let (method, path, name) =
                (&request.method, request.path(), self.system.name(self.host));
            let why = format!(
                "no response is defined for \"{method} {path}\"; add one under [stubs.{name}]"
            );
            // Paths often contain IDs, so one warning for each path would flood the verdict.
            if self.log.iter().all(|old| self.has_route(&old.request)) {
                self.warn(why.clone());
            }
            return Response::error(404, &why);
        };
        let canned = &self.stub.responses[route];
        let field = self.stub.idempotency_key.as_ref().filter(|_| request.method != "GET");
        let key = field
            .and_then(|it| canned.route.field(request, it).or(request.header(it).map(Value::from)));
        let first = key.map(|key| *self.keys.entry(bare(&key)).or_insert(self.log.len()));
        if let Some(first) = first.and_then(|it| self.log.get(it)) {
            let parameters = |it: &Message| (it.method.clone(), it.target.clone(), it.data());
            return if parameters(&first.request) == parameters(request) {
                Response { is_replayed: true, ..first.response.clone() }
            } else {
                Response::error(
                    400,
                    "this idempotency key was already used for a different request",
                )
            };
        }
        self.last_id += 1;
        let lookup = |name: &str| match name.strip_prefix("request.") {
            Some(field) => canned.route.field(request, field),
            None => generated::id(self.system, self.host, self.last_id, name),
        };
        let (headers, body) = canned.content.render(&[], &|it| lookup(it).unwrap_or_default());
        let body = String::from_utf8_lossy(&body).into_owned();
        if let Some(webhook) = &canned.webhook {
            let response = Message { body: body.clone().into(), ..Message::default() };
            let lookup = |name: &str| {
                name.strip_prefix("response.").map_or_else(|| lookup(name), |it| response.field(it))
            };
            let event = self.webhook(route, webhook, &lookup);
            self.events.push_back(event);
        }
        Response { status: canned.status, headers, body, is_replayed: false }
    }

    fn webhook(
        &self,
        route: usize,
        request: &Request,
        lookup: &dyn Fn(&str) -> Option<Value>,
    ) -> Event {
        let (system, from) = (self.system, self.host);
        if let Some(name) = request.uses.iter().find(|it| lookup(it).is_none()) {
            let stub = system.name(from);
            let why = format!("the webhook of {stub} uses {{{name}}}, but there is no such field");
            return Event::Misconfigured(why);
        }
        let to = system.target(&request.machine).expect("the parser checks names");
        let port = system.programs[system.program_of(to)].default_port().to_string();
        let no_cookies = CookieJar::default();
        let bytes = request
            .render(system.sender(&port, &no_cookies, 0), &|it| lookup(it).unwrap_or_default());
        let request = RawRequest { from, to, method: request.method.clone(), bytes };
        Event::Webhook(WebhookId { stub: from, route }, request)
    }

    fn has_route(&self, request: &Message) -> bool {
        self.stub.responses.iter().any(|it| it.route.matches(request))
    }

    fn warn(&mut self, text: String) {
        self.events.push_back(Event::Warning(self.host, text));
    }

    fn send(&mut self, connection: ConnectionId, kind: Packet) {
        self.events.push_back(Event::Packet { connection, side: Side::Callee, kind });
    }
}

impl Exchange {
    fn to_json(&self) -> Value {
        let Self { request, response } = self;
        json!({
            "method": request.method,
            "path": request.path(),
            "query": request.query(),
            "headers": Value::from_iter(request.headers.iter().cloned()),
            "body": request.data(),
            "status": response.status,
            "replayed": response.is_replayed,
        })
    }
}

impl Response {
    fn json(status: u16, value: &Value) -> Self {
        let body = value.to_string();
        let headers =
            format!("Content-Type: application/json\r\nContent-Length: {}\r\n", body.len());
        Self { status, headers, body, is_replayed: false }
    }

    fn error(status: u16, message: &str) -> Self {
        Self::json(status, &json!({ "error": { "message": message } }))
    }

    fn bytes(&self, request: &Message) -> Vec<u8> {
        let Self { status, headers, body, is_replayed } = self;
        let reason = if *status < 400 { "OK" } else { "Error" };
        let replayed = if *is_replayed { "Idempotent-Replayed: true\r\n" } else { "" };
        let body = if is_bodiless(&request.method, *status) { "" } else { body };
        format!("HTTP/1.1 {status} {reason}\r\n{headers}{replayed}\r\n{body}").into()
    }
}
