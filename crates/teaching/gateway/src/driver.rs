//! Calls a gateway node's handlers in real time, and applies their effects.
//!
//! The node has its own thread. If its handlers are slow, requests are still accepted and
//! timestamped on arrival, so the delay shows up in the measured latency.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context as _, Result, bail};
use splitbrain_core::place::Layout;
use splitbrain_core::workload::service::{Backend, Message, Request, Service};
use splitbrain_core::{
    Choices, Context, Disk as _, Effect, Given as _, Key, Node, NodeId, RequestId, Rng, Time,
};
use tokio::runtime::Handle;

use crate::exchanges::{Client, Exchanges};
use crate::http::{HttpRequest, HttpResponse, MAX_WAIT, Network};

/// The gateway's ID. The backends have the following ones.
const GATEWAY: NodeId = NodeId(0);

/// [`run`] for a particular node type.
pub(crate) type Gateway = fn(Connections) -> Result<()>;

/// Connects a node to its clients and backends.
pub(crate) struct Connections {
    pub(crate) events: Receiver<Event>,
    pub(crate) sender: Sender<Event>,
    pub(crate) backends: Vec<SocketAddr>,
    pub(crate) network: Network,
    pub(crate) runtime: Handle,
}

pub(crate) enum Event {
    Request(HttpRequest, Client),
    /// A backend's response to a `Message::Ask`, or `None` if it rejected the request.
    Response(NodeId, (RequestId, Request), Option<HttpResponse>),
    MessageToSelf(Message),
    Stop,
}

/// A bug in the learner's node, as opposed to a problem with the command or the machine.
#[derive(Clone, Debug)]
pub(crate) struct NodeFailure(pub(crate) String);

struct Driver<N: Node> {
    cx: Context<N>,
    connections: Connections,
    exchanges: Exchanges,
    timers: Vec<(Duration, N::Timer)>,
    started: Instant,
    rng: Rng,
}

/// Runs a node until [`Event::Stop`]. An error completes the sentence "your gateway ...".
pub(crate) fn run<N: Node<Api = Service, Message = Message>>(
    connections: Connections,
) -> Result<()> {
    let mut driver = Driver::<N>::new(connections)?;
    let mut node = N::start(driver.context());
    loop {
        driver.apply_effects()?;
        let timers = driver.timers.iter().map(|(deadline, _)| *deadline);
        let (next, now) = (timers.zip(0..).min(), driver.started.elapsed());
        if let Some((_, index)) = next.filter(|(deadline, _)| *deadline <= now) {
            let (_, timer) = driver.timers.remove(index);
            node.on_timer(driver.context(), timer);
            driver.apply_effects()?;
        }
        // After a timer, this only polls, so that a timer that keeps firing can't starve requests.
        let wait = next.map_or(MAX_WAIT, |(deadline, _)| deadline.saturating_sub(now));
        let Ok(event) = driver.connections.events.recv_timeout(wait) else { continue };
        match event {
            Event::Request(request, client) => {
                let (id, request) = driver.exchanges.open(request, client);
                node.on_request(driver.context(), id, request);
            }
            Event::Response(backend, ask, response) => {
                let message = driver.exchanges.receive(backend, ask, response);
                node.on_message(driver.context(), backend, message);
            }
            Event::MessageToSelf(message) => node.on_message(driver.context(), GATEWAY, message),
            Event::Stop => return Ok(()),
        }
    }
}

impl<N: Node<Api = Service, Message = Message>> Driver<N> {
    fn new(connections: Connections) -> Result<Self> {
        let nodes =
            u16::try_from(connections.backends.len() + 1).context("has too many backends")?;
        let key = Key::new(wall_clock().as_nanos());
        let mut cx = Context::boot(GATEWAY, nodes, N::Disk::default(), Choices::Random(key, 0));
        let parts = vec![
            (Backend::BESIDE.into(), vec![GATEWAY]),
            (Backend::PART.into(), cx.peers().collect()),
        ];
        cx.deploy(Arc::new(Layout { parts, ..Layout::default() }));
        let (exchanges, timers) = Default::default();
        Ok(Self {
            cx,
            connections,
            exchanges,
            timers,
            started: Instant::now(),
            rng: key.derive(0).rng(),
        })
    }

    /// The context for the next handler, with its clocks up to date.
    fn context(&mut self) -> &mut Context<N> {
        self.cx.wind(Time::ZERO + self.started.elapsed(), wall_clock());
        &mut self.cx
    }

    fn apply_effects(&mut self) -> Result<()> {
        for effect in std::mem::take(self.cx.effects()) {
            match effect {
                Effect::Send { to: GATEWAY, message, .. } => {
                    _ = self.connections.sender.send(Event::MessageToSelf(message));
                }
                Effect::Send { to, message: Message::Ask { id, request }, .. } => {
                    self.ask(to, id, request)?;
                }
                Effect::Reply { request, answer, .. } => self.exchanges.reply(request, answer)?,
                Effect::SetTimer { timer, low, high } => {
                    self.timers.retain(|(_, other)| *other != timer);
                    let delay = Duration::from_nanos(self.rng.between(low, high));
                    self.timers.push((self.started.elapsed() + delay, timer));
                }
                Effect::CancelTimer(timer) => self.timers.retain(|(_, other)| *other != timer),
                Effect::Sync { writes } => self.cx.disk.sync(writes),
                Effect::Violated(name) => bail!("failed the assertion {name:?}"),
                _ => {}
            }
        }
        Ok(())
    }

    fn ask(&mut self, backend: NodeId, id: RequestId, token: Request) -> Result<()> {
        let Connections { backends, network, sender, runtime, .. } = &self.connections;
        let Some(&address) = backends.get(backend.index() - 1) else {
            bail!("sent a request to {backend}, which is not a backend");
        };
        let request = self.exchanges.ask(backend, token)?;
        let (network, sender) = (network.clone(), sender.clone());
        runtime.spawn(async move {
            let response = match request {
                Some(request) => network.forward(address, request).await,
                None => None,
            };
            _ = sender.send(Event::Response(backend, (id, token), response));
        });
        Ok(())
    }
}

impl fmt::Display for NodeFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for NodeFailure {}

fn wall_clock() -> Time {
    Time::ZERO + SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()
}
