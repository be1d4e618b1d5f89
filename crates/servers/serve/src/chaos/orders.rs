//! The operator of any program: it sends orders beside the clients, while the faults go on.
//!
//! RULES       1. An order waits for the earlier ones, and is repeated until it succeeds.
//!             2. An attempt without an answer stays open beside the later ones, because a move of
//!                data may take long.

use std::collections::VecDeque;
use std::time::Duration;

use mio::net::TcpStream;
use mio::{Registry, Token};
use serde::Serialize;
use serde_json::{Map, Value};
use splitbrain_core::{NodeId, Time, ms};
use splitbrain_maelstrom::protocol::shown;

use super::clients::Clients;
use super::dialect::{json, redis, reply};
use super::placeholders::Values;
use super::program::Program;
use super::script::Order;
use crate::net::Socket;
use crate::{Protocol, resp};

/// The pause after an attempt that has failed.
const PAUSE: Duration = ms(200);
/// The number of attempts that stay open.
const OPEN_MAX: usize = 32;

/// What has become of an order.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Ordered {
    /// The request, as it was given.
    pub request: String,
    /// How often it was sent.
    pub attempts: usize,
    /// When it succeeded, counted from the moment at which the servers were ready.
    #[serde(rename = "done_ns")]
    pub done: Option<Time>,
    /// The last answer, shortened and escaped.
    pub answer: Option<String>,
}

/// The orders of a run.
#[derive(Debug, Default)]
pub(super) struct Orders {
    /// The orders that are left, each with its bytes for each server.
    left: VecDeque<(Order, Vec<Vec<u8>>)>,
    pub(super) results: Vec<Ordered>,
    is_json: bool,
    open: VecDeque<Socket>,
    /// The time of the next attempt.
    next: Time,
}

impl Orders {
    pub(super) fn new(program: &Program, servers: &[&Values]) -> Result<Self, String> {
        let mut orders = Self { is_json: program.protocol == Protocol::Json, ..Self::default() };
        for order in &program.orders {
            let request = order.request.clone();
            let all = servers.iter().map(|values| bytes(&request, program.protocol, values));
            let all: Result<_, _> = all.collect();
            let all = all.map_err(|why| format!("the order {request:?}: {why}"))?;
            orders.left.push_back((order.clone(), all));
            orders.results.push(Ordered { request, attempts: 0, done: None, answer: None });
        }
        Ok(orders)
    }

    /// The number of orders that have succeeded.
    pub(super) fn done(&self) -> usize {
        self.results.len() - self.left.len()
    }

    /// The server that the order under way removes.
    pub(super) fn leaving(&self) -> Option<NodeId> {
        self.left.front()?.0.removes.filter(|_| self.results[self.done()].attempts > 0)
    }

    /// Works on the first order that is left. Returns it when it has succeeded.
    pub(super) fn turn(
        &mut self,
        now: Time,
        clients: &Clients,
        registry: &Registry,
        scratch: &mut [u8],
    ) -> Option<Order> {
        let done = self.done();
        let (order, bytes) = self.left.front().filter(|(it, _)| Time::ZERO + it.at <= now)?;
        let result = &mut self.results[done];
        if now >= self.next {
            let servers = clients.in_service();
            let to = order.to.unwrap_or(servers[result.attempts % servers.len()]);
            result.attempts += 1;
            self.next = now + PAUSE;
            let mut socket = Socket::new(TcpStream::connect(clients.address(to)).ok()?);
            socket.register(registry, Token(0)).ok()?;
            socket.output().extend_from_slice(&bytes[to.index()]);
            self.open.push_front(socket);
            self.open.truncate(OPEN_MAX); // rule 2
            self.next = now + clients.patience;
        }
        let success = if self.is_json { json::success } else { reply::success };
        self.open.retain_mut(|socket| {
            let is_open = socket.write().and_then(|()| socket.read(scratch)).is_ok();
            match success(socket.input()) {
                Ok(None) if is_open && !socket.has_ended() => return true,
                Ok(None) => {}
                _ if result.done.is_some() => {}
                answer => {
                    result.answer = Some(shown(socket.input().trim_ascii()));
                    result.done = matches!(answer, Ok(Some((_, true)))).then_some(now);
                }
            }
            self.next = self.next.min(now + PAUSE);
            false
        });
        self.next = result.done?;
        self.open.clear();
        self.left.pop_front().map(|(order, _)| order)
    }
}

/// An order as the server with these values gets it.
fn bytes(request: &str, protocol: Protocol, values: &Values) -> Result<Vec<u8>, String> {
    if protocol == Protocol::Json {
        let mut body: Map<String, Value> =
            serde_json::from_str(&values.fill(request)?).map_err(|why| {
                format!("without --protocol redis, the command must be a JSON object: {why}")
            })?;
        body.entry("msg_id").or_insert(1.into());
        return Ok(format!("{}\n", Value::from(body)).into_bytes());
    }
    let (line, mut room) = (format!(" {}\n", request.replace('\n', " ")), Vec::new());
    let (_, words) =
        resp::request(line.as_bytes(), &resp::Limits::ALL, &mut room)?.unwrap_or_default();
    let words = words.iter().map(|word| values.fill(&String::from_utf8_lossy(word)));
    let mut bytes = Vec::new();
    redis::command(&words.collect::<Result<Vec<_>, _>>()?, &mut bytes);
    Ok(bytes)
}
