//! The thread of the node: it takes inputs and expired timers, and does the node's actions.
//!
//! RULES       A timer runs after the inputs that were waiting when it expired. So with a timer of
//!             zero, a node collects all that has arrived during one sync for the next one.

use std::collections::BTreeMap;
use std::io;
use std::sync::mpsc::{Receiver, Sender};
use std::time::{Duration, Instant};

use splitbrain::store::host::{Action, Answer, Host};
use splitbrain::{ErrorCode, Node, NodeId, RequestId};

use super::input::{Input, WAITING_MAX};
use super::options::Options;
use super::peers::Link;
use super::storage::Storage;
use super::timers::Timers;
use crate::node::Machine;

/// A node need not answer, but a client of Redis waits for ever.
const PATIENCE: Duration = Duration::from_secs(8);

type Timer = <Machine as Node>::Timer;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Alarm {
    Node(Timer),
    GiveUp(RequestId),
}

pub struct Engine {
    id: NodeId,
    host: Host<Machine>,
    storage: Storage,
    timers: Timers<Alarm>,
    links: BTreeMap<NodeId, Link>,
    clients: BTreeMap<RequestId, Sender<Answer>>,
    /// Messages to this machine. In a full inbox, they would wait for this very thread.
    own: Vec<Input>,
}

impl Engine {
    pub fn start(options: &Options) -> io::Result<Self> {
        let (storage, records) = Storage::open(&options.data)?;
        let (host, actions) = Host::start(&options.place, &records)?;
        let id = options.id;
        let links = options.peers.iter().map(|(peer, at)| (*peer, Link::start(id, *at))).collect();
        let (timers, clients) = (Timers::new(), BTreeMap::new());
        let mut engine = Self { id, host, storage, timers, links, clients, own: Vec::new() };
        engine.perform(actions)?;
        Ok(engine)
    }

    /// Runs until the disk fails.
    pub fn run(mut self, inputs: &Receiver<Input>) -> io::Result<()> {
        //|engine // TODO store-engine: in a loop: wait for an input, until the next timer; handle
        //|engine // all inputs that wait, and `own`; then the timers that had expired before.
        //|engine inputs.iter().for_each(drop);
        //|engine Ok(())
        //<engine
        loop {
            let mut batch = std::mem::take(&mut self.own);
            if batch.is_empty() {
                batch.extend(inputs.recv_timeout(self.timers.until_next()));
            }
            let now = Instant::now();
            batch.extend(inputs.try_iter().take(WAITING_MAX));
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
        //|engine // TODO store-engine: hand it to the host, and `perform` its actions. Remember the
        //|engine // client of a request, and when to give it up.
        //|engine Ok(())
        //<engine
        let actions = match input {
            Input::Request(request, client) => {
                let (id, actions) = self.host.on_request(request);
                self.clients.insert(id, client);
                self.timers.set(Alarm::GiveUp(id), PATIENCE);
                actions
            }
            Input::Message(from, bytes) => {
                let actions = self.host.on_message(from, &bytes);
                actions.inspect_err(|why| eprintln!("warning: {why}")).unwrap_or_default()
            }
        };
        self.perform(actions)
        //>
    }

    fn on_alarm(&mut self, alarm: Alarm) -> io::Result<()> {
        //|engine // TODO store-engine: a request that is given up gets `TIMEOUT`.
        //|engine Ok(())
        //<engine
        let actions = match alarm {
            Alarm::Node(timer) => self.host.on_timer(timer),
            Alarm::GiveUp(id) => {
                self.host.give_up(id);
                vec![Action::Reply(id, Err((ErrorCode::TIMEOUT, String::new())))]
            }
        };
        self.perform(actions)
        //>
    }

    fn perform(&mut self, actions: Vec<Action<Timer>>) -> io::Result<()> {
        //|engine // TODO store-engine: do each action, in their order.
        //|engine Ok(())
        //<engine
        for action in actions {
            match action {
                Action::Sync(record) => self.storage.save(&record)?,
                Action::Send(to, bytes) if to == self.id => {
                    self.own.push(Input::Message(to, bytes));
                }
                Action::Send(to, bytes) => {
                    if let Some(link) = self.links.get(&to) {
                        link.send(bytes);
                    }
                }
                Action::Reply(id, answer) => {
                    self.timers.cancel(Alarm::GiveUp(id));
                    if let Some(client) = self.clients.remove(&id) {
                        _ = client.send(answer);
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
