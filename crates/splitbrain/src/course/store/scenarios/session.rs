//! Sends inputs to the node under test, and records how it reacts.

use splitbrain_core::place::Layout;
use splitbrain_core::story::{self, Heard};
use splitbrain_core::workload::store::Request;
use splitbrain_core::{Choices, Key, NodeId, RequestId, Time, caught, ms};
use splitbrain_sim::Pulse;

use super::driver::{Driver, Factory, Input, Output};
use super::message::Message;
use super::wire;

const TICK_MS: u64 = 50;
/// The maximum number of timers and messages to itself that a node may handle in one tick.
const PENDING_MAX: usize = 1_000;

/// Why a scenario ends early.
pub(super) enum Stop {
    /// The node cannot be brought into the state that the scenario tests.
    Skip(String),
    Fail(String),
}

pub(super) struct Session {
    pub(super) id: NodeId,
    /// What the node has sent since the script's last input.
    pub(super) sent: Vec<Message>,
    /// The latest status of group 0.
    pub(super) status: Option<Message>,
    pub(super) transcript: Vec<String>,
    node: Box<dyn Driver>,
    pulse: Box<dyn Pulse>,
    now: Time,
    /// The round of the node's latest `AppendEntries`.
    round: u64,
    inputs: u32,
}

impl Session {
    /// Creates the node from the arguments of a `start` command.
    pub(super) fn new(factory: Factory, options: &Message, pulse: Box<dyn Pulse>) -> Self {
        let count = |name| options.get(name).and_then(|it| it.parse::<u16>().ok());
        let members = count("members").unwrap_or(3);
        let nodes = members + count("spares").unwrap_or(0);
        let parameter = |name: &str| Some((name.into(), options.number(name)?));
        let layout = Layout {
            parts: Vec::new(),
            spare: (members..nodes).map(NodeId).collect(),
            parameters: ["shards", "entries"].into_iter().filter_map(parameter).collect(),
        };
        let choices = match count("jitter") {
            Some(jitter) => Choices::Tape(vec![(jitter.into(), 0); 100], 0),
            None => Choices::Random(Key::new(0), 0),
        };
        let id = options.kind.parse().expect("`start` names a node");
        let (node, now) = (factory(id, nodes, layout, choices), Time::ZERO);
        let (sent, transcript) = (Vec::new(), Vec::new());
        Self { id, sent, status: None, transcript, node, pulse, now, round: 0, inputs: 0 }
    }

    /// Begins the next part of the transcript.
    pub(super) fn begin(&mut self, heading: String) {
        self.sent.clear();
        self.transcript.push(heading);
        self.inputs += 1;
    }

    pub(super) fn start(&mut self, verb: &str) -> Result<(), Stop> {
        self.begin(format!("{} {verb}", self.id));
        self.handle(Input::Start)?;
        self.run_until(self.now)
    }

    pub(super) fn request(&mut self, ops: &str) -> Result<(), Stop> {
        let ops = wire::ops(&Message::parse(&format!("Request ops={ops}")));
        self.begin(format!("client → {}  {ops:?}", self.id));
        let id = RequestId { client: self.inputs, sequence: 1 };
        self.handle(Input::Request(id, Request::Txn(ops)))?;
        self.run_until(self.now)
    }

    /// Delivers a message. By default, it has the node's term and latest round, and a new call ID.
    pub(super) fn deliver(&mut self, from: &str, text: &str) -> Result<(), Stop> {
        self.begin(format!("{from} → {}  {}", self.id, Message::parse(text)));
        let term = self.status.as_ref().and_then(|it| it.number("term")).unwrap_or(0);
        let text = format!("{text} term={term} round={} id={from}.1.{}", self.round, self.inputs);
        let from = from.parse().expect("`from` names a node");
        self.handle(Input::Message(from, wire::encode(&Message::parse(&text))))?;
        self.run_until(self.now)
    }

    pub(super) fn tick(&mut self) -> Result<(), Stop> {
        self.run_until(self.now + ms(TICK_MS))
    }

    pub(super) fn find(&self, pattern: &Message) -> Option<&Message> {
        self.sent.iter().chain(&self.status).find(|message| message.matches(pattern))
    }

    fn run_until(&mut self, end: Time) -> Result<(), Stop> {
        for _ in 0..PENDING_MAX {
            let Some(at) = self.node.next_pending().filter(|at| *at <= end) else {
                self.now = end;
                return Ok(());
            };
            self.now = at;
            self.handle(Input::Pending)?;
        }
        Err(Stop::Skip("the node never becomes idle".into()))
    }

    fn handle(&mut self, input: Input) -> Result<(), Stop> {
        let id = self.id;
        self.pulse.begin().map_err(|_| Stop::Fail(format!("{id} is stuck in an infinite loop")))?;
        let (result, heard) = story::listening(|| caught(|| self.node.handle(self.now, input)));
        self.pulse.end();
        self.record_actions(&heard);
        let outputs = result.map_err(|panic| Stop::Fail(format!("{id} panicked: {panic}")))?;
        let outputs = outputs.ok_or_else(|| Stop::Skip("the node uses other messages".into()))?;
        outputs.into_iter().for_each(|output| self.record_output(output));
        Ok(())
    }

    fn record_actions(&mut self, heard: &[Heard]) {
        let prefix = format!("sends {} Reply(", self.id);
        for (source, action) in heard.iter().filter_map(Heard::action) {
            // A call to the node's own replica is never sent, so this is the only sign of its ID.
            let reply = action.strip_prefix(&prefix);
            if let Some((_, id)) = reply.and_then(|it| it.rsplit_once(' ')) {
                let id = id.trim_end_matches(')');
                self.sent.push(Message::parse(&format!("LocalCall id={id}")));
            }
            // Messages, terms and appended entries are recorded with the outputs.
            if !["sends ", "appends ", "enters "].iter().any(|verb| action.starts_with(verb)) {
                let file = source.rsplit('/').next().unwrap_or(source);
                self.transcript.push(format!("    {action} ({file})"));
            }
        }
    }

    fn record_output(&mut self, output: Output) {
        match output {
            Output::Message(to, value) => {
                for text in wire::decode(&value) {
                    let message = Message::parse(&format!("{text} to={to}"));
                    self.round = message.number("round").unwrap_or(self.round);
                    self.transcript.push(format!("    sends {to} {message}"));
                    self.sent.push(message);
                }
            }
            Output::Response(response) => {
                let response = wire::response(response);
                self.transcript.push(format!("    sends the client {response}"));
                self.sent.push(response);
            }
            Output::Status(status) if status.group == 0 => {
                let new = wire::status(&status);
                let old = self.status.replace(new.clone()).unwrap_or_else(|| new.clone());
                let changes =
                    new.describe(&|name| name != "last_index" && old.get(name) != new.get(name));
                self.transcript
                    .extend(changes.split_once(' ').map(|it| format!("    now has {}", it.1)));
            }
            Output::Status(_) => {}
        }
    }
}
