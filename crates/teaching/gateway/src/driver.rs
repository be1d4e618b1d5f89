//! Connects a gateway node to real clients and backends.
//!
//! The node has its own thread. If its handlers are slow, requests are still accepted and
//! timestamped on arrival, so the delay shows up in the measured latency.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender};

use anyhow::{Context as _, Result, bail};
use splitbrain_core::place::Layout;
use splitbrain_core::real_time::{Action, Clock, EventLoop, Host, Input, Io, wall_clock};
use splitbrain_core::workload::service::{Backend, Message, Request, Service};
use splitbrain_core::{Choices, Context, Given as _, Key, Node, NodeId, RequestId, Time};
use tokio::runtime::Handle;

use crate::exchanges::{Client, Exchanges};
use crate::http::{HttpRequest, HttpResponse, Network};

/// The gateway's ID. The backends have the following ones.
const GATEWAY: NodeId = NodeId(0);

/// [`run`] for a particular node type.
pub(crate) type Gateway = fn(&Connections) -> Result<()>;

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

struct Driver<'a> {
    connections: &'a Connections,
    exchanges: Exchanges,
}

/// Runs a node until [`Event::Stop`]. An error completes the sentence "your gateway ...".
pub(crate) fn run<N: Node<Api = Service, Message = Message>>(
    connections: &Connections,
) -> Result<()> {
    let mut driver = Driver { connections, exchanges: Exchanges::default() };
    let mut node = EventLoop::start(start::<N>(connections.backends.len())?, 1, &mut driver)?;

    while let Some(event) = node.next_event(&connections.events, &mut driver)? {
        let input = match event {
            Event::Request(request, client) => {
                let (id, request) = driver.exchanges.open(request, client);
                Input::Request(id, request)
            }
            Event::Response(backend, ask, response) => {
                Input::Message(backend, driver.exchanges.receive(backend, ask, response))
            }
            Event::MessageToSelf(message) => Input::Message(GATEWAY, message),
            Event::Stop => break,
        };

        node.handle(input, &mut driver)?;
    }

    Ok(())
}

fn start<N: Node>(backends: usize) -> Result<Host<N>> {
    let nodes = u16::try_from(backends + 1).context("has too many backends")?;
    let key = Key::new(wall_clock().as_nanos());
    let mut cx = Context::boot(GATEWAY, nodes, N::Disk::default(), Choices::Random(key, 0));

    let parts =
        vec![(Backend::BESIDE.into(), vec![GATEWAY]), (Backend::PART.into(), cx.peers().collect())];
    cx.deploy(Arc::new(Layout { parts, ..Layout::default() }));

    Ok(Host::start(cx, Clock::real(Time::ZERO), key.derive(0).rng()))
}

impl<N: Node<Api = Service, Message = Message>> Io<N> for Driver<'_> {
    type Error = anyhow::Error;

    fn perform(&mut self, action: Action<'_, N>) -> Result<()> {
        match action {
            Action::Send(GATEWAY, message) => {
                _ = self.connections.sender.send(Event::MessageToSelf(message));
            }
            Action::Send(to, Message::Ask { id, request }) => self.ask(to, id, request)?,
            Action::Reply(request, answer) => self.exchanges.reply(request, answer)?,
            Action::Violated(name) => bail!("failed the assertion {name:?}"),
            _ => {}
        }

        Ok(())
    }
}

impl Driver<'_> {
    fn ask(&mut self, backend: NodeId, id: RequestId, token: Request) -> Result<()> {
        let Connections { backends, network, sender, runtime, .. } = self.connections;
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
