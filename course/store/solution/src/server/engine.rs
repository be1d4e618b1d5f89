//! The event loop, which passes inputs and expired timers to the node and performs its actions.
//!
//! A timer fires after the inputs that were already queued when it expired. A node can therefore
//! use a zero-length timer to batch everything that arrived during a sync.

use std::collections::BTreeMap;
use std::io;
use std::sync::mpsc::{Receiver, Sender};
use std::time::{Duration, Instant};

use splitbrain::store::host::{Action, Answer, Host};
use splitbrain::{ErrorCode, Node, NodeId, RequestId};

use super::input::{INBOX_CAPACITY, Input};
use super::options::Options;
use super::peers::Link;
use super::storage::Storage;
use super::timers::Timers;
use crate::node::Machine;

/// The node might never respond, and a Redis client would wait forever.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

type Timer = <Machine as Node>::Timer;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Alarm {
    Node(Timer),
    Timeout(RequestId),
}

pub struct Engine {
    id: NodeId,
    host: Host<Machine>,
    storage: Storage,
    timers: Timers<Alarm>,
    links: BTreeMap<NodeId, Link>,
    clients: BTreeMap<RequestId, Sender<Answer>>,
    /// Messages from the node to itself. Sending them through a full inbox would deadlock.
    loopback: Vec<Input>,
}

impl Engine {
    pub fn start(options: &Options) -> io::Result<Self> {
        let (storage, records) = Storage::open(&options.data)?;
        let (host, actions) = Host::start(&options.place, &records)?;
        let id = options.id;
        let links = options.peers.iter().map(|(peer, at)| (*peer, Link::start(id, *at))).collect();
        let (timers, clients) = (Timers::new(), BTreeMap::new());
        let mut engine = Self { id, host, storage, timers, links, clients, loopback: Vec::new() };
        engine.perform(actions)?;
        Ok(engine)
    }

    /// Runs until the disk fails.
    pub fn run(mut self, inputs: &Receiver<Input>) -> io::Result<()> {
        //|engine // TODO store-engine: in a loop, wait for an input or the next timer. Handle
        //|engine // `loopback` and all queued inputs, and then fire the timers that had already
        //|engine // expired.
        //|engine inputs.iter().for_each(drop);
        //|engine Ok(())
        //<engine
        loop {
            let mut batch = std::mem::take(&mut self.loopback);
            if batch.is_empty() {
                batch.extend(inputs.recv_timeout(self.timers.until_next()));
            }
            let now = Instant::now();
            batch.extend(inputs.try_iter().take(INBOX_CAPACITY));
            for input in batch {
                self.on_input(input)?;
            }
            while let Some(alarm) = self.timers.pop(now) {
                self.on_alarm(alarm)?;
            }
            //<files
            if self.storage.has_doubled() {
                self.storage.replace(&self.host.snapshot())?;
            }
            //>
        }
        //>
    }

    fn on_input(&mut self, input: Input) -> io::Result<()> {
        //|engine // TODO store-engine: pass the input to the host, and `perform` the resulting
        //|engine // actions. For a request, also save its client and set a timeout.
        //|engine Ok(())
        //<engine
        let actions = match input {
            Input::Request(request, client) => {
                let (id, actions) = self.host.on_request(request);
                self.clients.insert(id, client);
                self.timers.set(Alarm::Timeout(id), REQUEST_TIMEOUT);
                actions
            }
            Input::Message(from, bytes) => {
                let actions = self.host.on_message(from, &bytes);
                actions.inspect_err(|error| eprintln!("warning: {error}")).unwrap_or_default()
            }
        };
        self.perform(actions)
        //>
    }

    fn on_alarm(&mut self, alarm: Alarm) -> io::Result<()> {
        //|engine // TODO store-engine: fire the node's timer, or fail the request with `TIMEOUT`.
        //|engine Ok(())
        //<engine
        let actions = match alarm {
            Alarm::Node(timer) => self.host.on_timer(timer),
            Alarm::Timeout(id) => {
                self.host.give_up(id);
                vec![Action::Reply(id, Err((ErrorCode::TIMEOUT, String::new())))]
            }
        };
        self.perform(actions)
        //>
    }

    fn perform(&mut self, actions: Vec<Action<Timer>>) -> io::Result<()> {
        //|engine // TODO store-engine: perform each action in order.
        //|engine Ok(())
        //<engine
        for action in actions {
            match action {
                Action::Sync(record) => self.storage.save(&record)?,
                Action::Send(to, bytes) if to == self.id => {
                    self.loopback.push(Input::Message(to, bytes));
                }
                Action::Send(to, bytes) => {
                    if let Some(link) = self.links.get(&to) {
                        link.send(bytes);
                    }
                }
                Action::Reply(id, response) => {
                    self.timers.cancel(Alarm::Timeout(id));
                    if let Some(client) = self.clients.remove(&id) {
                        _ = client.send(response);
                    }
                }
                Action::SetTimer(timer, after) => self.timers.set(Alarm::Node(timer), after),
                Action::CancelTimer(timer) => self.timers.cancel(Alarm::Node(timer)),
                Action::Print(line) => eprintln!("{line}"),
                _ => {}
            }
        }
        Ok(())
        //>
    }
}
