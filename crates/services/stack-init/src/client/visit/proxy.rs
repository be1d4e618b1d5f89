//! Serves a running system on `localhost`, and records the requests that pass through.
//!
//! Requests take turns, so that it is clear which one wrote to a table. Responses are passed on as
//! they arrive, and WebSockets in both directions. Between requests, the system's clock follows the
//! real one.

mod listener;
mod wire;

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::ops::ControlFlow;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result};
pub use listener::listen;
use listener::{BrowserRequest, Incoming, Route};
use splitbrain_images::host::Host;
use splitbrain_stack_lists::exchange::Exchange;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::{ConnectionId, HostId};
use splitbrain_stack_model::time::{MS, SECOND};
use splitbrain_stack_run::backend::RawRequest;
use splitbrain_stack_run::run::{Halt, LiveSystem};

const STEP: u64 = 50 * MS;
/// A request that takes longer may be a long poll, so the next one doesn't wait for it.
const TURN_MAX: u64 = 2 * SECOND;

pub(super) struct Proxy {
    /// Each machine with its local URL.
    pub(super) urls: Vec<(String, String)>,
    incoming: Receiver<Incoming>,
}

pub(super) enum Event<'a> {
    /// A WebSocket or an event stream has been opened.
    Opened(&'a Exchange),
    Finished(Box<Exchange>),
    /// The recording ended while this write was waiting for its response.
    Unanswered(&'a Exchange),
    /// A request from this site was refused.
    Foreign(String),
    /// A request was refused because of its size.
    TooLarge,
    /// Nothing has happened for a moment.
    Idle,
}

/// Receives each event, and decides whether the recording continues.
pub(super) type Observer<'a> = &'a mut dyn FnMut(Event<'_>) -> ControlFlow<()>;

struct Recorder<'a, 'run, 'system> {
    live: &'a mut LiveSystem<'run, 'system>,
    client: HostId,
    connections: BTreeMap<u64, Connection>,
    observer: Observer<'a>,
    is_done: bool,
}

/// A request whose response has not ended yet.
struct Connection {
    id: ConnectionId,
    exchange: Exchange,
    browser: Sender<Vec<u8>>,
    /// The start of the response, until its head is complete.
    buffer: Vec<u8>,
}

impl Proxy {
    /// Prefers a machine's own port, which its links and its allowed origins may contain.
    pub(super) fn bind(
        system: &System,
        machines: &[String],
        mut port: Option<u16>,
    ) -> Result<Self> {
        let (recorder, incoming) = channel();
        let mut urls = Vec::new();
        for machine in machines {
            let to = system.target(machine).context("the machine is gone")?;
            let own = system.programs[system.program_of(to)].default_port();
            let (listeners, port) = match port.take() {
                Some(port) => {
                    open(port).with_context(|| format!("cannot listen on port {port}"))?
                }
                None => open(own).or_else(|_| open(0))?,
            };
            urls.push((machine.clone(), format!("http://localhost:{port}")));
            let route = Route { machine: machine.clone(), to, recorder: recorder.clone() };
            for listener in listeners {
                listener::accept(listener, route.clone());
            }
        }
        Ok(Self { urls, incoming })
    }

    /// Records until the run is canceled or the observer has had enough.
    pub(super) fn record<'a>(
        self,
        live: &'a mut LiveSystem<'_, '_>,
        client: HostId,
        observer: Observer<'a>,
    ) -> Result<(), Halt> {
        let connections = BTreeMap::new();
        let mut recorder = Recorder { live, client, connections, observer, is_done: false };
        let result = recorder.run(&self.incoming);
        // A streamed response counts even if it is still open.
        while let Some((_, connection)) = recorder.connections.pop_first() {
            if connection.exchange.answered.is_none() && connection.exchange.is_write() {
                recorder.notify(Event::Unanswered(&connection.exchange));
            }
            recorder.close(connection);
        }
        result
    }
}

impl Recorder<'_, '_, '_> {
    fn run(&mut self, incoming: &Receiver<Incoming>) -> Result<(), Halt> {
        while !self.is_done {
            let start = Instant::now();
            let next = incoming.recv_timeout(Duration::from_nanos(STEP));
            let waited = u64::try_from(start.elapsed().as_nanos()).unwrap_or(STEP);
            match next {
                // A test that polls must also see the time pass.
                Ok(Incoming::Request(number, request)) => {
                    self.live.advance(waited.min(STEP))?;
                    self.start(number, *request)?;
                }
                Ok(other) => {
                    self.on_message(other);
                    self.live.advance(waited.clamp(MS, STEP))?;
                }
                Err(_) => {
                    self.live.advance(STEP)?;
                    self.notify(Event::Idle);
                }
            }
            self.pass_on_responses();
        }
        Ok(())
    }

    fn start(&mut self, number: u64, request: BrowserRequest) -> Result<(), Halt> {
        let BrowserRequest { to, mut exchange, reply } = request;
        exchange.sent = now();
        let is_tunnel = exchange.live_connection().is_some();
        let method = exchange.request.method.clone();
        let bytes = wire::encode_request(&exchange);
        let id = self.live.forward(RawRequest { from: self.client, to, method, bytes }, is_tunnel);
        let connection = Connection { id, exchange, browser: reply, buffer: Vec::new() };
        self.connections.insert(number, connection);

        let deadline = self.live.now() + if is_tunnel { STEP } else { TURN_MAX };
        while self.connections.contains_key(&number) && self.live.now() < deadline {
            self.live.wait(id, STEP)?;
            self.pass_on_responses();
        }
        Ok(())
    }

    fn on_message(&mut self, message: Incoming) {
        match message {
            Incoming::Bytes(number, bytes) => {
                let Some(connection) = self.connections.get_mut(&number) else { return };
                connection.exchange.has_sent_messages |= wire::is_message(&bytes);
                self.live.write(connection.id, bytes);
            }
            Incoming::Closed(number) => {
                if let Some(connection) = self.connections.remove(&number) {
                    self.close(connection);
                }
            }
            Incoming::Foreign(site) => self.notify(Event::Foreign(site)),
            Incoming::TooLarge => self.notify(Event::TooLarge),
            Incoming::Request(..) => unreachable!("`run` starts requests"),
        }
    }

    fn pass_on_responses(&mut self) {
        for (number, mut connection) in std::mem::take(&mut self.connections) {
            let tap = self.live.read(connection.id);
            let had_head = connection.exchange.answered.is_some();
            let is_browser_gone = !connection.pass_on(tap.bytes);
            if tap.is_closed || is_browser_gone {
                self.close(connection);
                continue;
            }
            let exchange = &connection.exchange;
            if !had_head && exchange.answered.is_some() && exchange.live_connection().is_some() {
                self.notify(Event::Opened(exchange));
            }
            self.connections.insert(number, connection);
        }
    }

    fn close(&mut self, connection: Connection) {
        let Connection { id, mut exchange, browser, .. } = connection;
        self.live.end_stream(id);
        self.live.finish(id, &mut exchange);
        if exchange.answered.is_none() {
            _ = browser.send(wire::error_response(502, "the service closed the connection"));
            exchange.answered = Some(now());
        }
        self.notify(Event::Finished(exchange.into()));
    }

    fn notify(&mut self, event: Event<'_>) {
        self.is_done |= (self.observer)(event).is_break();
    }
}

impl Connection {
    /// Sends the next part of the response to the browser. Returns whether it is still there.
    fn pass_on(&mut self, bytes: Vec<u8>) -> bool {
        if bytes.is_empty() {
            return true;
        }
        if self.exchange.answered.is_some() {
            return self.browser.send(bytes).is_ok();
        }
        self.buffer.extend(bytes);
        let Some(head) = wire::take_head(&mut self.buffer) else { return true };
        self.exchange.response = wire::parse_head(&head);
        self.exchange.answered = Some(now());
        let mut start = wire::head_for_browser(&head, self.exchange.is_asset());
        start.append(&mut self.buffer);
        self.browser.send(start).is_ok()
    }
}

/// The real time, in nanoseconds since 1970.
fn now() -> u64 {
    let time = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    time.as_nanos().try_into().unwrap_or(u64::MAX)
}

/// Returns the listeners, and the port at which the user's browser reaches them.
fn open(port: u16) -> Result<(Vec<TcpListener>, u16)> {
    let host = Host::find();
    let listeners = listen(if host.is_some() { 0 } else { port })?;
    let address = listeners[0].local_addr()?;

    let port = host.map_or(Ok(address.port()), |host| host.forward(port, address))?;
    Ok((listeners, port))
}
