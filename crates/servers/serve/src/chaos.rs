//! Chaos: real servers with faults, and clients whose history can be judged.
//!
//! PROBLEM     A simulator shows that the algorithm is right. It does not show that the server
//!             writes to the disk what it should, or that it answers after a night of restarts.
//! IDEA        The servers are started as everybody starts them. This process plays their clients,
//!             passes on the messages between them, and injects the faults.
//! RULES       1. One thread does all this, so there is one order of events.
//!             2. After the last fault, every server must answer again, and all keys are read once
//!                more.
//!             3. The first fault of a kind waits while another one keeps its server down. If the
//!                first cut stops no message, it is repeated.
//! CAVEATS     The seed gives the same faults and requests, but not the same run: the servers run
//!             in real time.
//! READ NEXT   plan.rs → layout.rs → servers.rs → links.rs → clients.rs → traffic.rs → source.rs →
//!             dialect.rs → requests.rs → record.rs → recovery.rs → rolling.rs → operator.rs →
//!             watch.rs → evidence.rs → foreign.rs

mod action;
mod clients;
mod dialect;
mod evidence;
mod folders;
mod foreign;
mod inject;
mod layout;
mod links;
mod logs;
mod operator;
mod orders;
mod placeholders;
mod plan;
mod program;
mod record;
mod recovery;
mod requests;
mod rolling;
mod script;
mod servers;
mod source;
mod traffic;
mod watch;

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use mio::{Events, Poll};
use splitbrain_core::account::Errors;
use splitbrain_core::workload::Workload;
use splitbrain_core::{
    ClockFault, Cut, DiskLoss, EventKind, Fault, Finding, History, Injection, Key, NodeId, Rng,
    Target, Time, Trace,
};
use splitbrain_maelstrom::effect::{Effect, Tally};
use splitbrain_maelstrom::host::Traceback;
use splitbrain_term::Interrupt;

pub use action::Action;
pub use inject::parse_injection;
pub use logs::Log;
pub use orders::Ordered;
pub use plan::{Trouble, draw_faults, draw_power_cuts};
pub use program::Program;
pub use script::Order;

use splitbrain_process::{Ports, Signal};

use crate::disk::{has_data, has_notes};
use clients::Clients;
use layout::{Layout, Wiring};
use links::Links;
use orders::Orders;
use record::Record;
use servers::Server;
use traffic::{Traffic, Typed};
use watch::Watch;

/// The settings of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Options {
    /// The program that runs one server, as `splitbrain serve raft` does.
    pub program: PathBuf,
    /// The arguments that all servers get. Those for one server, such as `--id n1`, are added.
    pub arguments: Vec<String>,
    /// The number of servers.
    pub servers: u16,
    /// The time with requests and faults.
    pub time_limit: Duration,
    /// The planned faults. [`draw_faults`] can make such a plan. `leader` is the only role that
    /// they can hit.
    pub faults: Vec<Injection>,
    /// The seed of the requests.
    pub seed: u64,
    /// The folder for the servers' data, and for the lines that they print.
    pub folder: PathBuf,
}

/// The result of a run with any workload.
#[derive(Debug)]
#[non_exhaustive]
pub struct Tested<W: Workload> {
    /// What the clients have asked, and what they were answered.
    pub history: History<W>,
    /// All the rest.
    pub observed: Observed,
}

/// What has happened in a run, beside its history.
#[derive(Debug)]
#[non_exhaustive]
pub struct Observed {
    /// The events, for diagrams.
    pub trace: Trace,
    /// The faults that have begun.
    pub faults: Vec<Injection>,
    /// The effect of each kind of fault.
    pub effects: Vec<Effect>,
    /// What has become of each order.
    pub orders: Vec<Ordered>,
    /// Errors that the history does not show.
    pub findings: Vec<Finding>,
    /// The reasons why the run proves nothing even if it has no error.
    pub undecided: Vec<String>,
    /// Whether the user has ended it early.
    pub interrupted: bool,
    /// How long it took.
    pub took: Duration,
    /// The first traceback of each server that wrote one, the earliest first.
    pub tracebacks: Vec<Traceback>,
    /// The errors that the clients got.
    pub errors: Errors,
    /// What each server has written.
    pub logs: Vec<Log>,
}

/// A report about a run that is under way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum News<'a> {
    /// The progress.
    Progress(Progress),
    /// An operator begins an action, or an order has succeeded.
    Action(Time, &'a str),
}

/// The progress of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The time since the servers were ready.
    pub at: Time,
    /// The number of operations so far.
    pub operations: usize,
    /// The number of faults so far.
    pub faults: usize,
}

/// The longest wait for a server, at the start and after the last fault. A healthy one needs a
/// second or two, even on a busy machine.
const SETTLE_MAX: Duration = Duration::from_secs(30);
/// The number of attempts for the first cut, and the duration of the later ones: long enough for an
/// election.
const CUTS_MAX: usize = 3;
const CUT_AGAIN: Duration = Duration::from_millis(1_500);
/// A fault that ends at most this long after the time limit is awaited.
const LATE_MAX: Duration = Duration::from_millis(500);
/// The longest wait for events.
const TURN: Duration = Duration::from_millis(5);
/// The time between two looks at the servers and their logs.
const LOOK: Duration = Duration::from_millis(20);

/// Runs servers with faults. For another program than the [built-in](Program::built_in) one, the
/// arguments of the options have placeholders, and their number of servers includes the spare ones.
/// The faults end early if `has_error` says so of the history so far.
///
/// # Errors
/// When the settings do not fit together, or the servers cannot be started.
pub fn test<W: Workload>(
    options: &Options,
    program: &Program,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(News<'_>),
    has_error: impl Fn(&History<W>) -> bool + Send + Sync + 'static,
) -> io::Result<Tested<W>> {
    let traffic = Typed::new(program, options.seed, Watch::new(has_error));
    let traffic = Box::new(traffic.map_err(io::Error::other)?);
    Ok(run(options, program, traffic, interrupt, tell)?.finish())
}

fn run<'a>(
    options: &'a Options,
    program: &'a Program,
    traffic: Box<dyn Traffic>,
    interrupt: &'a Interrupt,
    tell: &mut dyn FnMut(News<'_>),
) -> io::Result<Chaos<'a>> {
    let mut chaos = match (&program.operator, program.is_built_in) {
        (Some(actions), true) => Chaos::with_operator(options, actions, traffic, interrupt)?,
        (Some(_), false) => {
            return Err(io::Error::other("operator actions require the built-in server"));
        }
        (None, true) => Chaos::started(options, Wiring::Proxied, traffic, interrupt)?,
        (None, false) => Chaos::of_program(options, program, traffic, interrupt)?,
    };
    if let Some(actions) = &program.operator {
        chaos.operate(actions, tell)?;
    } else if let Some(rounds) = program.rolling_restart {
        chaos.roll(rounds, &mut |progress| tell(News::Progress(progress)))?;
    } else {
        chaos.suffer(tell)?;
        chaos.finish_orders(tell)?;
    }
    chaos.read_all()?;
    Ok(chaos)
}

struct Chaos<'a> {
    options: &'a Options,
    /// The program, unless it takes the options of the built-in server.
    program: Option<&'a Program>,
    interrupt: &'a Interrupt,
    poll: Poll,
    ready: Events,
    scratch: Vec<u8>,
    servers: Vec<Server>,
    links: Links,
    clients: Clients,
    record: Record,
    rng: Rng,
    orders: Orders,
    /// The last server that has called itself the leader.
    leader: Option<NodeId>,
    /// The time at which the servers were ready.
    began: Time,
    /// Whether the faults have ended early, because the history had an error.
    has_seen_error: bool,
    /// The restarts of a rolling restart.
    restarts: Vec<rolling::Restart>,
    /// The time of the next call of [`Self::look_at_servers`].
    look: Time,
    faults: Vec<Injection>,
    findings: Vec<Finding>,
    tally: Tally,
    /// For each fault of a clock: its number, its server, and the line that confirms it.
    confirmations: Vec<(usize, NodeId, String)>,
    /// An address for one more server.
    spare: SocketAddr,
    _ports: Ports,
}

impl<'a> Chaos<'a> {
    fn new(
        options: &'a Options,
        program: Option<&'a Program>,
        poll: Poll,
        layout: Layout,
        traffic: Box<dyn Traffic>,
        interrupt: &'a Interrupt,
    ) -> Self {
        let Layout { servers, links, unused, ports } = layout;
        let addresses = Vec::from_iter(servers.iter().map(|server| server.listen));
        let mut rng = Key::new(options.seed).derive(100).rng();
        Self {
            options,
            program,
            interrupt,
            poll,
            ready: Events::with_capacity(256),
            scratch: vec![0; 64 << 10],
            servers,
            links,
            clients: Clients::new(&addresses, program, Rng::new(rng.next_u64())),
            record: Record::new(options.servers, traffic),
            rng,
            orders: Orders::default(),
            leader: program.is_none().then_some(NodeId(0)),
            began: Time::ZERO,
            has_seen_error: false,
            restarts: Vec::new(),
            look: Time::ZERO,
            faults: Vec::new(),
            findings: Vec::new(),
            tally: Tally::default(),
            confirmations: Vec::new(),
            spare: unused,
            _ports: ports,
        }
    }

    /// Starts built-in servers, and waits until all of them answer.
    fn started(
        options: &'a Options,
        wiring: Wiring,
        traffic: Box<dyn Traffic>,
        interrupt: &'a Interrupt,
    ) -> io::Result<Self> {
        let poll = Poll::new()?;
        let layout = Layout::built_in(options, wiring, poll.registry())?;
        Self::new(options, None, poll, layout, traffic, interrupt).ready()
    }

    /// Ends the servers. `W` is the workload of the traffic.
    fn finish<W: Workload>(self) -> Tested<W> {
        let Self { record, servers, faults, mut findings, interrupt, mut tally, .. } = self;
        let texts: Vec<String> = servers.iter().map(Server::log).collect();
        for (fault, node, line) in self.confirmations {
            if !texts[node.index()].contains(&line) {
                tally.miss(fault, evidence::NO_CLOCK);
            }
        }
        let logs: Vec<Log> = servers.into_iter().map(|server| server.output).collect();
        let mut tracebacks: Vec<_> = logs.iter().filter_map(Log::traceback).collect();
        tracebacks.sort_by_key(|(at, _)| *at);
        let took = record.now() - Time::ZERO;
        let (history, trace) = record.finish();
        let effects = tally.finish(&history);
        let (interrupted, orders) = (interrupt.is_set(), self.orders.results);
        if !self.restarts.is_empty() && !interrupted && findings.is_empty() {
            findings.extend(rolling::failures(&history, self.began, &self.restarts, self.program));
        }
        let mut undecided = evidence::undecided(&effects);
        if self.has_seen_error && self.program.is_some() {
            undecided.push("the run ended early because its history appeared to be invalid".into());
        }
        let observed = Observed {
            trace,
            faults,
            effects,
            orders,
            findings,
            undecided,
            interrupted,
            took,
            tracebacks: tracebacks.into_iter().map(|(_, traceback)| traceback).collect(),
            errors: self.clients.errors,
            logs,
        };
        Tested { history, observed }
    }

    /// Whether the run ends early: the user has stopped it, or there is a finding.
    fn is_over(&self) -> bool {
        self.interrupt.is_set() || !self.findings.is_empty()
    }

    /// Passes on messages, and lets the clients work. Waits a moment if there is nothing to do.
    fn turn(&mut self) -> io::Result<()> {
        match self.poll.poll(&mut self.ready, Some(TURN)) {
            Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
            _ => {}
        }
        self.links.admit(&Vec::from_iter(self.servers.iter().map(Server::group)));
        self.links.forward(self.poll.registry(), &mut self.scratch);
        self.clients.turn(&mut self.record, self.poll.registry(), &mut self.scratch);
        self.findings.extend(self.clients.finding.take());
        if self.record.now() >= self.look {
            self.look = self.record.now() + LOOK;
            self.look_at_servers()?;
        }
        Ok(())
    }

    fn wait(&mut self, most: Duration, is_done: impl Fn(&Self) -> bool) -> io::Result<bool> {
        let end = self.record.now() + most;
        while !is_done(self) {
            if self.is_over() || self.record.now() >= end {
                return Ok(false);
            }
            self.turn()?;
        }
        Ok(true)
    }

    /// Notices new leaders, and servers that have ended.
    fn look_at_servers(&mut self) -> io::Result<()> {
        for server in &mut self.servers {
            let (node, name) = (server.node, server.name);
            let news = server.news(self.record.now())?;
            let says = |words| news.contains(&format!("{name}{words}"));
            if !server.is_removed && (says(" is the leader") || says(": is now leader")) {
                self.leader = Some(node);
                let text = self.record.text(plan::LEADER);
                self.record.event(node, EventKind::Role { text });
            }
            if let Some(ended) = server.ended() {
                let why = self.record.text(ended.how.clone());
                self.record.event(node, EventKind::Crash { why, lost: 0 });
                let sentence = format!("{name} exited unexpectedly: {}", ended.how);
                self.findings.push(Finding::new(ended.id, sentence));
            }
        }
        Ok(())
    }

    fn start_all(&mut self) -> io::Result<()> {
        NodeId::all(self.options.servers).try_for_each(|server| self.start(server))
    }

    fn start(&mut self, server: NodeId) -> io::Result<()> {
        if self.servers[server.index()].start()? {
            self.record.event(server, EventKind::Start);
            self.clients.note_start(server);
        }
        Ok(())
    }

    /// Lets the planned faults begin and end.
    fn suffer(&mut self, tell: &mut dyn FnMut(News<'_>)) -> io::Result<()> {
        for injection in &self.options.faults {
            self.tally.expect(evidence::kind(&injection.fault), evidence::TOO_SHORT);
        }
        let began = self.began;
        let (mut plan, mut open) = (self.options.faults.iter().cloned().peekable(), Vec::new());
        let (mut due, mut end) = (Vec::<Injection>::new(), began + self.options.time_limit);
        let latest = end + SETTLE_MAX;
        loop {
            let at = self.record.now();
            let is_done =
                at >= end && due.is_empty() && open.iter().all(|(ends, _)| *ends > end + LATE_MAX);
            let is_behind = self.program.is_some() && plan.peek().is_some();
            if self.is_over() || is_done && !is_behind || at >= latest {
                break;
            }
            if self.record.traffic.has_found_error(at) {
                self.has_seen_error = true;
                break;
            }
            let progress = Progress {
                at: Time::ZERO + at.since(began),
                operations: self.record.operations(),
                faults: self.faults.len(),
            };
            tell(News::Progress(progress));
            self.give_orders(tell)?;
            due.extend(std::iter::from_fn(|| plan.next_if(|next| next.at <= progress.at)));
            for next in std::mem::take(&mut due) {
                let fault = self.aimed(next.fault.clone());
                let is_cut = matches!(fault, Fault::Partition { .. });
                if !is_cut && self.servers[node_of(&fault).index()].is_removed {
                    continue;
                }
                if self.must_wait(&fault) {
                    end = end.max(at + next.lasts + TURN).min(latest);
                    due.push(next);
                    continue;
                }
                open.push((at + next.lasts, self.inject(Injection { at, fault, ..next })?));
            }
            let now = self.record.now();
            for (_, number) in open.extract_if(.., |(end, _)| *end <= now) {
                self.end(number)?;
                if let Some(again) = self.repetition(number) {
                    end = end.max(now + again.lasts).min(latest);
                    due.push(again);
                }
            }
            self.turn()?;
        }
        open.into_iter().try_for_each(|(_, number)| self.end(number))
    }

    /// Lets a fault begin, and records it. Returns its number.
    fn inject(&mut self, injection: Injection) -> io::Result<u32> {
        let number = u32::try_from(self.faults.len()).unwrap_or(u32::MAX);
        let (node, text) =
            (node_of(&injection.fault), self.record.text(injection.fault.to_string()));
        self.record.event(node, EventKind::FaultBegin { injection: number, text });
        self.begin(&injection.fault)?;
        self.faults.push(injection);
        Ok(number)
    }

    /// A longer cut in place of this fault, if it is a cut and none has taken effect yet (rule 3).
    fn repetition(&self, injection: u32) -> Option<Injection> {
        let ended = &self.faults[injection as usize];
        let is_cut = matches!(ended.fault, Fault::Partition { .. }) && self.options.servers > 1;
        let is_owed = matches!(self.tally.so_far(evidence::kind(&ended.fault)), (..CUTS_MAX, 0));
        (is_cut && is_owed).then(|| Injection { lasts: CUT_AGAIN, ..ended.clone() })
    }

    /// Whether a fault would miss only because of another one, while its kind has not taken effect
    /// yet (rule 3).
    fn must_wait(&self, fault: &Fault) -> bool {
        let server = &self.servers[node_of(fault).index()];
        let has_notes = |server: &Server| has_notes(&server.disk());
        let is_hidden = match fault {
            Fault::Partition { .. } => self.servers.iter().any(|server| server.held > 0),
            Fault::Crash { disk: DiskLoss::Wipe, .. } | Fault::Disk { .. } => false,
            Fault::Crash { disk: DiskLoss::KeepAll, .. }
            | Fault::Pause { .. }
            | Fault::Clock { .. } => !server.is_running() && !server.outlives,
            _ => !has_notes(server) && self.servers.iter().any(has_notes),
        };
        is_hidden && self.tally.so_far(evidence::kind(fault)).1 == 0
    }

    /// The fault. If it hits the role `leader`, its target is now the server that leads, or any
    /// one if that is not known.
    fn aimed(&mut self, mut fault: Fault) -> Fault {
        if let Fault::Crash { target, .. }
        | Fault::Pause { target }
        | Fault::Disk { target, .. }
        | Fault::Clock { target, .. }
        | Fault::Partition { cut: Cut::Isolate(target), .. } = &mut fault
            && let Target::Role(_) = target
        {
            let any = || *self.rng.pick(self.clients.in_service());
            *target = Target::Node(self.leader.unwrap_or_else(any));
        }
        fault
    }

    fn begin(&mut self, fault: &Fault) -> io::Result<()> {
        let node = node_of(fault);
        let is_of_links = matches!(fault, Fault::Partition { .. });
        let number = self.note_begin(evidence::kind(fault), Some(node).filter(|_| !is_of_links));
        let server = &mut self.servers[node.index()];
        match fault {
            Fault::Partition { cut, mode } => {
                self.links.cut(&plan::links(cut, self.options.servers), *mode);
            }
            Fault::Pause { .. } if server.is_running() => {
                self.signal(node, Signal::SIGSTOP, EventKind::Pause);
                if !self.servers[node.index()].stands() {
                    self.tally.miss(number, evidence::RUNS_ON);
                }
            }
            Fault::Pause { .. } if server.outlives => self.tally.miss(number, evidence::OUTLIVES),
            Fault::Pause { .. } => self.tally.miss(number, evidence::DOWN),
            Fault::Disk { .. } => server.break_disk(true)?,
            Fault::Clock { fault, .. } => {
                server.change_clock(*fault, 1);
                self.confirmations.push((number, node, server.confirmation()));
            }
            Fault::Crash { disk, .. } => {
                if let Some(why) = self.crash(node, *disk)? {
                    self.tally.miss(number, why);
                }
            }
            _ => {} // the plan has no others
        }
        Ok(())
    }

    /// Counts a fault that begins now at the place of this server. Returns its number.
    fn note_begin(&mut self, kind: &'static str, place: Option<NodeId>) -> usize {
        let named = place.map(|place| (place, self.servers[place.index()].name.to_string()));
        self.tally.begin(kind, named, self.record.now())
    }

    /// Kills a server, and takes data from its disk. Returns the reason if that had no effect.
    fn crash(&mut self, node: NodeId, loss: DiskLoss) -> io::Result<Option<&'static str>> {
        let server = &mut self.servers[node.index()];
        server.held += 1;
        let was_running = server.kill();
        server.await_death();
        if server.outlives {
            return Ok(Some(evidence::OUTLIVES));
        }
        self.tally.end_pauses(node, self.record.now());
        if was_running {
            let why = self.record.text("killed");
            self.record.event(node, EventKind::Crash { why, lost: 0 });
        }
        Ok(match loss {
            DiskLoss::KeepAll => (!was_running).then_some(evidence::DOWN),
            DiskLoss::Wipe if !has_data(&server.disk()) => Some(evidence::NO_DATA),
            DiskLoss::Wipe => server.wipe().map(|()| None)?,
            _ if !has_notes(&server.disk()) => Some(evidence::NO_NOTES),
            _ => server.cut_power(&mut self.rng).map(|()| None)?,
        })
    }

    /// Suspends a server, or lets it go on.
    fn signal(&mut self, node: NodeId, signal: Signal, event: EventKind) {
        if self.servers[node.index()].signal(signal) {
            self.record.event(node, event);
        }
    }

    fn end(&mut self, injection: u32) -> io::Result<()> {
        let number = injection as usize;
        let fault = self.faults[number].fault.clone();
        let node = node_of(&fault);
        self.tally.end(number, self.record.now());
        self.record.event(node, EventKind::FaultEnd { injection });
        let server = &mut self.servers[node.index()];
        match &fault {
            Fault::Partition { cut, .. } => {
                let links = plan::links(cut, self.options.servers);
                if !self.links.heal(&links, self.poll.registry(), &mut self.scratch) {
                    let why = match self.program {
                        _ if self.options.servers == 1 => evidence::ONE_SERVER,
                        Some(_) => evidence::NO_FOREIGN_MESSAGE,
                        None => evidence::NO_MESSAGE,
                    };
                    self.tally.miss(number, why);
                }
            }
            Fault::Pause { .. } => {
                self.tally.end_pauses(node, self.record.now());
                self.signal(node, Signal::SIGCONT, EventKind::Resume);
            }
            Fault::Disk { .. } => {
                if !server.has_failed {
                    self.tally.miss(number, evidence::NO_FAILURE);
                }
                server.break_disk(false)?;
            }
            Fault::Clock { fault: ClockFault::Jump(_), .. } => {} // the clock stays wrong
            Fault::Clock { fault, .. } => server.change_clock(*fault, -1),
            Fault::Crash { .. } => server.held -= 1,
            _ => {}
        }
        // Start all servers, not only this one: others may be down because their disks have failed.
        self.start_all()
    }
}

/// The server that a fault hits, or the first server of the cluster if the fault hits links.
const fn node_of(fault: &Fault) -> NodeId {
    match fault {
        Fault::Crash { target: Target::Node(node), .. }
        | Fault::Pause { target: Target::Node(node) }
        | Fault::Disk { target: Target::Node(node), .. }
        | Fault::Clock { target: Target::Node(node), .. } => *node,
        _ => NodeId(0),
    }
}
