//! Maelstrom's protocol inside the simulator: inputs become messages for a program, and its lines
//! become actions. Lockstep and simulated machines differ only in how they run the program.
//!
//! RULES       1. Until a node has answered `init`, it gets only the answers of services. All else
//!                waits, as in Maelstrom.
//!             2. On a simulated machine, the same holds until it has answered the setup: its
//!                threads could let a later message overtake it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use splitbrain_core::workload::{Topology, Workload};
use splitbrain_core::{Fingerprint, Key, MessageText, NodeId, OperationId};
use splitbrain_sim::{Act, Clients, Failure, Input, Latency, Processes, Recipe, Slot};

use crate::answer;
use crate::host::Traceback;
pub use crate::host::machine::Words;
pub use crate::host::process::find_program;
use crate::protocol::{Envelope, Head, Init, Malformed, renamed, shown, with_field};
use crate::service::{Service, Services};

/// The numbers (`msg_id`) of our own messages to a node.
const INIT_ID: u64 = 1;
const SETUP_ID: u64 = 2;
/// The number of the random stream for processes and services. The simulator's own streams have
/// small numbers.
const PROCESSES: u64 = 1_000;

/// What all runs of a program have shown of it.
#[derive(Default, Debug)]
pub struct Witness {
    uses_services: AtomicBool,
    /// The first traceback of each seed's first run that had one.
    tracebacks: Mutex<BTreeMap<u64, Traceback>>,
}

/// The messages, clients and services of one run.
pub struct Router<W: Workload> {
    /// The clients, and their history.
    pub clients: Clients<W>,
    processes: Processes,
    ports: Vec<Port>,
    /// The bodies of the messages in flight.
    messages: BTreeMap<Slot, String>,
    next_message: Slot,
    /// The first of the timers that deliver answers of services.
    first_timer: Slot,
    services: Services,
    latency: Latency,
    topology: Topology,
    key: Key,
    seed: u64,
    /// The node that wrote a traceback first.
    first_traceback: Option<NodeId>,
    witness: Arc<Witness>,
}

/// A message for a program.
#[derive(Debug)]
pub struct Incoming {
    /// The name of the sender.
    pub src: String,
    /// The body, as JSON.
    pub body: String,
}

/// The router's side of one node.
#[derive(Default)]
struct Port {
    name: String,
    /// The answers of services in flight, by their timers.
    answers: BTreeMap<Slot, (Service, String)>,
    owes_init: bool,
    owes_setup: bool,
    /// The setup, and then the other messages, while they wait for the node to be ready.
    setup: Option<Incoming>,
    held: VecDeque<Incoming>,
}

impl Witness {
    /// Whether a node has called a service, such as `lin-kv`.
    pub fn uses_services(&self) -> bool {
        self.uses_services.load(Ordering::Relaxed)
    }

    /// The first traceback in the cluster with this seed. Without a seed: in the cluster with the
    /// lowest seed that has one.
    pub fn traceback(&self, seed: Option<u64>) -> Option<Traceback> {
        let all = self.tracebacks.lock().unwrap_or_else(PoisonError::into_inner);
        seed.map_or_else(|| all.values().next(), |seed| all.get(&seed)).cloned()
    }
}

/// The body of `init`. With a seed, it offers lockstep.
pub(crate) fn init(name: &str, node_ids: Vec<String>, seed: Option<u64>) -> String {
    let init =
        Init { msg_id: INIT_ID, node_id: name.into(), node_ids, lockstep: seed.is_some(), seed };
    serde_json::to_string(&init).unwrap_or_default()
}

pub(crate) fn protocol(id: &'static str, sentence: impl Into<String>) -> Failure {
    Failure::Protocol(id, sentence.into())
}

impl<W: Workload> Router<W> {
    /// The timers below `first_timer` are the caller's.
    pub fn new(
        recipe: &Recipe,
        clients: Clients<W>,
        first_timer: Slot,
        witness: Arc<Witness>,
    ) -> Self {
        let (key, count) = (recipe.key().derive(PROCESSES), recipe.config.nodes);
        let processes = recipe.processes.as_deref().cloned().unwrap_or_default();
        let port = |node| Port { name: processes.name(node, count), ..Port::default() };
        Self {
            clients,
            ports: NodeId::all(count).map(port).collect(),
            processes,
            messages: BTreeMap::new(),
            next_message: 0,
            first_timer,
            services: Services::new(key.derive(0).rng()),
            latency: recipe.config.links.latency,
            topology: recipe.config.topology,
            key: key.derive(1),
            seed: recipe.seed,
            first_traceback: None,
            witness,
        }
    }

    /// The name of a node for the programs.
    pub fn name(&self, node: NodeId) -> &str {
        &self.ports[node.index()].name
    }

    /// Says which names differ from those in the verdict, if any do.
    pub fn legend(&self) -> Option<String> {
        self.processes.legend(self.count())
    }

    /// The random values of a node's program.
    pub const fn key(&self, node: NodeId) -> Key {
        self.key.derive(node.0 as u64)
    }

    /// The first message for a node that starts. With a seed, it offers lockstep.
    pub fn init(&mut self, node: NodeId, seed: Option<u64>) -> String {
        self.ports[node.index()].owes_init = true;
        let mut names: Vec<String> = self.ports.iter().map(|port| port.name.clone()).collect();
        names.rotate_right(usize::from(self.processes.from_zero));
        init(self.name(node), names, seed)
    }

    /// Translates an input of the simulator; `None` if the program gets no message now.
    pub fn incoming(&mut self, node: NodeId, input: Input) -> Option<Incoming> {
        let (src, body) = match input {
            Input::Start => return None,
            Input::Timer(slot) => {
                let (service, body) = self.ports[node.index()].answers.remove(&slot)?;
                return Some(Incoming { src: service.name().into(), body });
            }
            Input::Setup => {
                let request = W::setup(node, self.count(), self.topology)?;
                let body = self.with_own_names(with_id(&request, SETUP_ID));
                let port = &mut self.ports[node.index()];
                (port.owes_setup, port.setup) = (true, Some(Incoming { src: "c0".into(), body }));
                return self.released(node);
            }
            Input::Request(operation) => {
                let client = self.clients.history().operations[operation.index()].process;
                let request = self.clients.request(operation);
                (client.to_string(), with_id(request, u64::from(operation.0) + 1))
            }
            Input::Message { from, message, keep } => {
                let body = match keep {
                    true => self.messages.get(&message).cloned(),
                    false => self.messages.remove(&message),
                };
                (self.name(from).into(), body?)
            }
        };
        self.ports[node.index()].held.push_back(Incoming { src, body });
        self.released(node)
    }

    /// The next message that has waited, if the node is ready for it.
    pub fn released(&mut self, node: NodeId) -> Option<Incoming> {
        let port = &mut self.ports[node.index()];
        if port.owes_init {
            return None; // rule 1
        }
        let is_ready = !(port.owes_setup && self.processes.simulated); // rule 2
        port.setup.take().or_else(|| is_ready.then(|| port.held.pop_front())?)
    }

    /// Whether each node gets a setup request.
    pub fn has_setup(&self) -> bool {
        W::setup(NodeId(0), self.count(), self.topology).is_some()
    }

    /// The request of its start that a node has not answered.
    pub fn unanswered_setup(&self, node: NodeId) -> Option<String> {
        let Port { owes_init, owes_setup, .. } = self.ports[node.index()];
        let setup = W::setup(node, self.count(), self.topology).filter(|_| owes_setup);
        owes_init.then(|| "init".into()).or(setup.map(|request| W::describe_request(&request)))
    }

    /// Forgets all that was on its way into the program of a node.
    pub fn crash(&mut self, node: NodeId) {
        let port = &mut self.ports[node.index()];
        *port = Port { name: std::mem::take(&mut port.name), ..Port::default() };
    }

    /// A number for a message that no other one has.
    pub const fn slot(&mut self) -> Slot {
        self.next_message += 1;
        self.next_message - 1
    }

    /// See [`Cluster::copy`](splitbrain_sim::Cluster::copy).
    pub fn copy(&mut self, message: Slot) -> Slot {
        let Some(body) = self.messages.get(&message).cloned() else { return message };
        let copy = self.slot();
        self.messages.insert(copy, body);
        copy
    }

    /// Frees a message.
    pub fn forget(&mut self, message: Slot) {
        self.messages.remove(&message);
    }

    /// The content of a message.
    pub fn message(&self, message: Slot) -> MessageText {
        let Some(body) = self.messages.get(&message) else { return MessageText::default() };
        let label = Head::parse(body).map_or_else(|_| "message".into(), |it| it.kind.into_owned());
        MessageText { label, body: body.clone() }
    }

    /// The name of a timer.
    pub fn timer(&self, node: NodeId, timer: Slot) -> String {
        match self.ports[node.index()].answers.get(&timer) {
            Some((service, _)) => format!("answer of {}", service.name()),
            None => "wake".into(),
        }
    }

    /// Notes a node whose stderr is the first with a traceback.
    pub fn look_for_traceback(&mut self, node: NodeId, words: &Words) {
        if words.has_traceback() {
            self.first_traceback.get_or_insert(node);
        }
    }

    /// Gives the first traceback to the witness, at the end of the run.
    pub fn keep_traceback<'a>(&self, words: impl Fn(NodeId) -> &'a Words) {
        let of = |node: NodeId| words(node).traceback(&node.to_string());
        if let Some(traceback) = self.first_traceback.and_then(of) {
            let mut all = self.witness.tracebacks.lock().unwrap_or_else(PoisonError::into_inner);
            all.entry(self.seed).or_insert(traceback);
        }
    }

    /// Translates a line of the program into an action for the simulator; `None` if there is
    /// nothing to do.
    ///
    /// # Errors
    /// When the line breaks the protocol.
    pub fn act(&mut self, node: NodeId, line: &[u8]) -> Result<Option<Act>, Failure> {
        let malformed = |error: Malformed| protocol("PROTO-MALFORMED", format!("{node}: {error}"));
        let envelope = Envelope::parse(line).map_err(malformed)?;
        let body = envelope.body.get();
        if let Some(to) = self.find(&envelope.dest) {
            return Ok(Some(self.send(to, body)));
        }
        if let Some(service) = Service::named(&envelope.dest) {
            self.witness.uses_services.store(true, Ordering::Relaxed);
            let answer = self.services.handle(service, &envelope.src, body);
            return Ok(Some(self.answer_later(node, service, answer)));
        }
        let head = envelope.head().map_err(malformed)?;
        if envelope.dest == "c0" {
            return self.on_own_answer(node, &head, body).map(|()| None);
        }
        self.reply(node, &envelope.dest, &head, body).map(Some)
    }

    fn send(&mut self, to: NodeId, body: &str) -> Act {
        let (hash, _) = Fingerprint::of(body);
        let message = self.slot();
        self.messages.insert(message, body.into());
        Act::Send { to, message, hash, bytes: body.len() as u64, source: None }
    }

    /// Schedules the answer of a service after the latency of two messages. The answer is a timer
    /// of the node, so that a crash loses it.
    fn answer_later(&mut self, node: NodeId, service: Service, answer: String) -> Act {
        let answers = &mut self.ports[node.index()].answers;
        let timer =
            (self.first_timer..).find(|slot| !answers.contains_key(slot)).unwrap_or(Slot::MAX);
        answers.insert(timer, (service, answer));
        let (low, high) = (self.latency.floor(), self.latency.bound());
        Act::SetTimer { timer, low: low.saturating_mul(2), high: high.saturating_mul(2) }
    }

    fn reply(
        &mut self,
        node: NodeId,
        dest: &str,
        head: &Head<'_>,
        body: &str,
    ) -> Result<Act, Failure> {
        let operations = &self.clients.history().operations;
        let number = head.in_reply_to.and_then(|id| id.checked_sub(1));
        let asked = number.and_then(|id| operations.get(usize::try_from(id).ok()?));
        let (Some(number), Some(asked)) = (number, asked) else {
            let known = dest.strip_prefix('c').is_some_and(|rest| rest.parse::<u32>().is_ok());
            let id = if known { "PROTO-REPLY" } else { "PROTO-UNKNOWN-DEST" };
            let what = shown(body.as_bytes());
            let sentence = if known {
                format!("{node}: its message to {dest} matches no request: `{what}`")
            } else {
                format!("{node} sent `{what}` to {dest:?}, but there is no such node")
            };
            return Err(protocol(id, sentence));
        };
        if asked.process.to_string() != dest {
            let client = asked.process;
            let sentence = format!(
                "{node} replied to message {} from {client}, but addressed the reply to {dest}",
                number + 1
            );
            return Err(protocol("PROTO-REPLY", sentence));
        }
        let answer = answer::read::<W>(&asked.request, head, body)
            .map_err(|why| protocol("NODE-REPLY-WRONG", format!("{node}: {why}")))?;
        let (hash, _) = Fingerprint::of(body);
        let operation = u32::try_from(number).ok().map(OperationId);
        let (answer, kind) = self.clients.keep(answer);
        Ok(Act::Reply { operation, answer, kind, hash, source: None })
    }

    /// Takes the answer to `init` or to the setup.
    fn on_own_answer(&mut self, node: NodeId, head: &Head<'_>, body: &str) -> Result<(), Failure> {
        let port = &mut self.ports[node.index()];
        match head.in_reply_to {
            Some(INIT_ID) if head.kind != "init_ok" => {
                let what = shown(body.as_bytes());
                let sentence = format!("{node}: it answered `init` with `{what}`");
                return Err(protocol("NODE-REPLY-WRONG", sentence));
            }
            Some(SETUP_ID) => port.owes_setup = false,
            _ => port.owes_init &= head.kind != "init_ok",
        }
        Ok(())
    }

    fn count(&self) -> u16 {
        u16::try_from(self.ports.len()).unwrap_or(u16::MAX)
    }

    /// The node with this name. A name such as n9 is a node even if it does not exist.
    fn find(&self, name: &str) -> Option<NodeId> {
        let known = NodeId::all(self.count()).find(|node| self.name(*node) == name);
        let is_missing = |node: &NodeId| node.0 >= self.count();
        known.or_else(|| name.parse().ok().filter(is_missing))
    }

    /// A body with the programs' names in place of n1, n2, ...
    fn with_own_names(&self, body: String) -> String {
        let own = |name: String| {
            let port = name.parse::<NodeId>().ok().and_then(|node| self.ports.get(node.index()));
            port.map_or(name, |port| port.name.clone())
        };
        let value = self.legend().and_then(|_| serde_json::from_str(&body).ok());
        value.map_or(body, |value| renamed(value, &own).to_string())
    }
}

fn with_id(request: &impl serde::Serialize, msg_id: u64) -> String {
    with_field(serde_json::to_string(request).unwrap_or_else(|_| "{}".into()), "msg_id", msg_id)
}
