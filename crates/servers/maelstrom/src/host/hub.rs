//! The router: one loop that reads, delays, delivers and writes all messages.
//!
//! PROBLEM     Twenty-five programs talk at once. Some send nonsense, and some never stop.
//!             Afterwards, all events must be in one consistent order.
//! IDEA        One thread, one `poll`, one order of events. A line between two nodes is parsed for
//!             its destination only, and copied once, from the pipe's buffer to the receiver's.
//! RULES       Nothing here waits for a node: pipes never block. If too many messages of a node are
//!             unread, the host stops reading from this node for a while (back-pressure). Two nodes
//!             that flood each other would then wait forever. So after a second, the host reads
//!             from the node again, up to a limit at which the test ends with `PROTO-FLOOD`. A test
//!             that does not settle while many messages are unread ends in the same way.

mod evidence;
mod nodes;
mod pipes;
mod wire;

use std::collections::{BTreeMap, BinaryHeap};
use std::fs::File;
use std::time::{Duration, Instant};

use splitbrain_core::workload::Workload;
use splitbrain_core::{Finding, Injection, Key, NodeId, OperationId, Rng, Time};
use splitbrain_sim::{Latency, Links, Network};

use super::clients::{Ask, Clients};
use super::journal::{Journal, Peer, What};
use super::machine::Machine;
use super::metrics::Traffic;
use super::names::Names;
use super::process::Program;
use super::{HostError, Report, TestOptions};
use crate::Interrupt;
use crate::protocol::shown;
use crate::service::Services;
use evidence::Evidence;
pub(super) use evidence::Observed;

/// How often the loop checks whether programs have ended, and whether the user has interrupted the
/// test.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The state of a run.
pub(crate) struct Hub<'a, W: Workload> {
    pub(crate) options: &'a TestOptions,
    pub(crate) clients: Clients<W>,
    pub(crate) journal: Journal,
    pub(crate) findings: Findings,
    pub(crate) names: Names,
    pub(crate) traffic: Traffic,
    /// Why the run ended early, if it did.
    pub(crate) stopped: Option<HostError>,
    /// Whether a node ended without being killed. This ends the run, too.
    pub(crate) died: bool,
    /// Whether a node has used a service whose reads may return old states.
    pub(crate) reads_old_states: bool,
    pub(crate) machines: Vec<Machine>,
    pub(crate) watch: &'a mut dyn FnMut(Report<'_>),
    interrupt: &'a Interrupt,
    program: Program,
    network: Network,
    latency: Latency,
    services: Services,
    flights: BinaryHeap<Flight>,
    flights_begun: u64,
    held: Vec<Flight>,
    /// Messages for nodes that have not answered `init` yet.
    early: Vec<Flight>,
    faults: Vec<Injection>,
    /// The number of the next fault to begin, and the active faults by the times at which they end.
    next_fault: usize,
    active: BTreeMap<(Time, usize), ()>,
    evidence: Evidence,
    /// The time of the next request; `None` while no requests are sent.
    next_request: Option<Time>,
    ready: bool,
    started: Instant,
    now: Time,
    next_look: Time,
    next_msg_id: u64,
    rng: Rng,
    chunk: Vec<u8>,
}

/// A message in flight.
struct Flight {
    at: Time,
    number: u64,
    from: Peer,
    to: Peer,
    line: Vec<u8>,
    message: u64,
    owner: Option<NodeId>,
}

impl Ord for Flight {
    /// Reversed, because the heap returns its greatest item, and this must be the next message to
    /// arrive.
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (other.at, other.number).cmp(&(self.at, self.number))
    }
}

impl PartialOrd for Flight {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Flight {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Flight {}

/// The nodes' violations of the protocol. Of one kind of violation by one node, the first few are
/// reported, and the others are counted.
#[derive(Debug)]
pub(crate) struct Findings {
    names: Names,
    list: Vec<Finding>,
    seen: BTreeMap<(&'static str, NodeId), u64>,
}

impl Findings {
    const TOLD: u64 = 3;

    const fn new(names: Names) -> Self {
        Self { names, list: Vec::new(), seen: BTreeMap::new() }
    }

    pub(crate) fn add(
        &mut self,
        id: &'static str,
        node: NodeId,
        sentence: impl FnOnce() -> String,
        operation: Option<OperationId>,
    ) {
        let seen = self.seen.entry((id, node)).or_default();
        *seen += 1;
        if *seen <= Self::TOLD {
            let finding = Finding::new(id, format!("{}: {}", self.names.of(node), sentence()));
            self.list.push(finding.operations(operation));
        }
    }

    /// The findings, and a remark for each kind of violation that was not always reported.
    pub(crate) fn finish(self) -> (Vec<Finding>, Vec<(String, String)>) {
        let more = |((id, node), seen): (&(&str, NodeId), &u64)| {
            let more = seen.saturating_sub(Self::TOLD);
            (more > 0).then(|| (format!("more {id} of {}", self.names.of(*node)), more.to_string()))
        };
        let remarks = self.seen.iter().filter_map(more).collect();
        (self.list, remarks)
    }
}

/// The data of a run after its end.
pub(crate) struct Parts<'a, W: Workload> {
    pub(crate) clients: Clients<W>,
    pub(crate) journal: Journal,
    pub(crate) findings: Findings,
    pub(crate) stopped: Option<HostError>,
    pub(crate) faults: Vec<Injection>,
    pub(crate) names: Names,
    pub(crate) options: &'a TestOptions,
}

impl<'a, W: Workload> Hub<'a, W> {
    pub(crate) fn new(
        options: &'a TestOptions,
        faults: Vec<Injection>,
        interrupt: &'a Interrupt,
        watch: &'a mut dyn FnMut(Report<'_>),
    ) -> Result<Self, HostError> {
        let names = Names::new(options)?;
        let mut program = Program::find(&options.program, &options.args)?;
        if let Some(folder) = &options.disk_dir {
            program = program.with("SPLITBRAIN_DISK", folder);
        }
        let key = Key::new(options.seed);
        let count = options.concurrency.clients(options.node_count);
        let timeout = options.timeout::<W>();
        let machines = NodeId::all(options.node_count)
            .map(|node| Ok(Machine::new(open_log(options, names.of(node))?)))
            .collect::<Result<_, HostError>>()?;
        Ok(Self {
            options,
            clients: Clients::new(count, options.node_count, timeout, options.sizes, key.derive(0)),
            journal: Journal::new(),
            findings: Findings::new(names.clone()),
            names,
            traffic: Traffic::default(),
            stopped: None,
            died: false,
            machines,
            watch,
            interrupt,
            program,
            network: Network::new(
                options.node_count,
                Links { fifo: false, ..Links::perfect(options.latency()) },
                key.derive(1),
            ),
            latency: options.latency(),
            reads_old_states: false,
            services: Services::new(key.derive(2).rng()),
            flights: BinaryHeap::new(),
            flights_begun: 0,
            held: Vec::new(),
            early: Vec::new(),
            faults,
            next_fault: usize::MAX,
            active: BTreeMap::new(),
            evidence: Evidence::new(options),
            next_request: None,
            ready: false,
            started: Instant::now(),
            now: Time::ZERO,
            next_look: Time::ZERO,
            next_msg_id: 0,
            rng: key.derive(3).rng(),
            chunk: vec![0; 64 << 10],
        })
    }

    /// The time since the run began, at the last iteration of the loop.
    pub(crate) const fn now(&self) -> Time {
        self.now
    }

    /// Whether the run must end now, whatever its options say.
    pub(crate) fn is_over(&self) -> bool {
        self.stopped.is_some() || self.died || self.interrupt.is_set()
    }

    fn nodes(&self) -> impl Iterator<Item = NodeId> + use<W> {
        NodeId::all(self.options.node_count)
    }

    /// Starts every node, sends the first messages, and waits until all nodes have answered.
    ///
    /// # Errors
    /// When a node cannot be started, or does not answer correctly.
    pub(crate) fn handshake(&mut self) -> Result<(), HostError> {
        for node in self.nodes() {
            self.start(node, None)?;
        }
        self.until_answered()?;
        for node in self.nodes() {
            self.set_up(node);
        }
        self.until_answered()?;
        self.ready = true;
        Ok(())
    }

    fn until_answered(&mut self) -> Result<(), HostError> {
        while self.machines.iter().any(|machine| machine.awaiting.is_some())
            && !self.interrupt.is_set()
        {
            self.turn(self.now + LOOK_EVERY);
            if let Some(error) = self.stopped.take() {
                return Err(error);
            }
        }
        Ok(())
    }

    /// Sends requests and injects faults until `end`.
    pub(crate) fn ask_until(&mut self, end: Time) {
        self.next_request = self.options.request_interval.map(|_| self.now);
        self.next_fault = 0;
        for fault in &mut self.faults {
            fault.at += self.now.since(Time::ZERO);
        }
        while self.now < end && !self.is_over() {
            self.turn(end);
        }
        self.next_request = None;
    }

    /// Ends all active faults, and begins no more.
    pub(crate) fn heal(&mut self) {
        self.next_fault = usize::MAX;
        while let Some(((_, fault), ())) = self.active.pop_first() {
            self.end_fault(fault);
        }
    }

    /// Runs the loop until `end`, or until `done` returns true.
    pub(crate) fn wait(&mut self, end: Time, done: impl Fn(&Self) -> bool) {
        while self.now < end && !self.is_over() && !done(self) {
            self.turn(end);
        }
    }

    /// Runs the loop until all requests are answered or have timed out, because a silent node may
    /// just be slow. If the run ends earlier, the open requests time out at once.
    pub(crate) fn wait_for_answers(&mut self) {
        self.wait(Time::MAX, |hub| !hub.clients.has_open());
        self.clients.give_up(self.now);
        self.expire();
    }

    /// Reports that the end of the run waits for an event.
    pub(crate) fn report_waiting(&mut self, awaited: &str, most: Duration) {
        (self.watch)(Report::Waiting { awaited, most });
    }

    fn expire(&mut self) {
        for (process, operation) in self.clients.expire(self.now) {
            self.journal.note(self.now, Peer::Client(process), What::Complete(operation));
        }
    }

    /// Reports complete messages that do not end with a newline, and so were never sent.
    pub(crate) fn complain_of_unended_lines(&mut self) {
        for node in self.nodes() {
            let machine = &self.machines[node.index()];
            if machine.lacks_newline(self.now) {
                let sentence = || {
                    let line = shown(&machine.input);
                    format!("it printed `{line}` without a trailing newline")
                };
                self.findings.add("PROTO-MALFORMED", node, sentence, None);
            }
        }
    }

    /// Sends the last request of every client.
    pub(crate) fn ask_last(&mut self) {
        for client in 0..self.clients.count() {
            if let Some(ask) = self.clients.ask_last(client, self.now) {
                self.send_ask(&ask);
            }
        }
    }

    /// Looks at the operations from `first` on, and sends a follow-up request wherever the answer
    /// says that there is more data. Returns whether there was such an answer.
    pub(crate) fn ask_on(&mut self, first: usize) -> bool {
        let mut asked = false;
        for operation in first..self.clients.history().operations.len() {
            let operation = OperationId(u32::try_from(operation).unwrap_or(u32::MAX));
            if let Some(ask) = self.clients.ask_on(operation, self.now) {
                self.send_ask(&ask);
                asked = true;
            }
        }
        asked
    }

    fn send_ask(&mut self, ask: &Ask) {
        let from = Peer::Client(ask.process);
        self.journal.note(self.now, from, What::Invoke(ask.operation));
        self.send_body(from, Peer::Node(ask.node), &ask.body, None);
    }

    /// One iteration of the loop: does everything that is due, then waits for input, but not longer
    /// than until `limit`.
    fn turn(&mut self, limit: Time) {
        self.now = self.clock();
        while let Some(flight) = self.flights.peek()
            && flight.at <= self.now
            && let Some(flight) = self.flights.pop()
        {
            self.arrive(&flight);
        }
        self.turn_faults();
        self.turn_requests();
        self.expire();
        if self.now >= self.next_look {
            self.next_look = self.now + LOOK_EVERY;
            self.look();
            let operations = self.clients.history().operations.len();
            let messages = self.traffic.all();
            (self.watch)(Report::Progress { at: self.now, operations, messages });
        }
        for node in self.nodes() {
            self.write(node);
        }
        let next = self.next_due().min(limit);
        self.poll(next - self.clock());
    }

    fn clock(&self) -> Time {
        Time::ZERO + self.started.elapsed()
    }

    fn next_due(&self) -> Time {
        let request = self.next_request.filter(|_| self.clients.has_free());
        let flight = self.flights.peek().map(|flight| flight.at);
        let fault = self.faults.get(self.next_fault).map(|fault| fault.at);
        let heal = self.active.first_key_value().map(|((at, _), ())| *at);
        [request, flight, fault, heal, self.clients.next_deadline(), Some(self.next_look)]
            .into_iter()
            .flatten()
            .min()
            .unwrap_or(self.next_look)
    }

    fn turn_requests(&mut self) {
        while let (Some(due), Some(interval)) = (self.next_request, self.options.request_interval)
            && due <= self.now
        {
            let Some(ask) = self.clients.ask_next(self.now) else { break };
            self.send_ask(&ask);
            let mean = u64::try_from(interval.as_nanos()).unwrap_or(u64::MAX / 2);
            let pause = self.rng.between(0, mean.saturating_mul(2));
            // While all clients are busy, requests fall behind their schedule. Afterwards, those of
            // the last second are sent, and earlier ones are skipped.
            let floor = self.now.since(Time::ZERO + Duration::from_secs(1));
            self.next_request = Some((due + Duration::from_nanos(pause)).max(Time::ZERO + floor));
        }
    }

    /// Whether the user interrupted the run.
    pub(crate) fn was_interrupted(&self) -> bool {
        self.interrupt.is_set()
    }

    /// The data that is left after all programs have ended.
    pub(crate) fn into_parts(self) -> Parts<'a, W> {
        Parts {
            clients: self.clients,
            journal: self.journal,
            findings: self.findings,
            stopped: self.stopped,
            faults: self.faults,
            names: self.names,
            options: self.options,
        }
    }
}

fn open_log(options: &TestOptions, node: &str) -> Result<Option<File>, HostError> {
    let Some(folder) = &options.log_dir else { return Ok(None) };
    let failed = |error| HostError::Io { what: "create the node log directory", error };
    std::fs::create_dir_all(folder).map_err(failed)?;
    File::create(folder.join(format!("{node}.log"))).map(Some).map_err(failed)
}
