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
//! READ NEXT   plan.rs → servers.rs → cables.rs → clients.rs → requests.rs → record.rs → rolling.rs
//!             → operator.rs → watch.rs → evidence.rs

mod cables;
mod clients;
mod evidence;
mod folders;
mod operator;
mod plan;
mod record;
mod requests;
mod rolling;
mod servers;
mod watch;

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::path::PathBuf;
use std::time::Duration;

use mio::{Events, Poll};
use nix::sys::signal::Signal;
use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::{
    ClockFault, Cut, DiskLoss, EventKind, Fault, Finding, History, Injection, Key, NodeId, Rng,
    Target, Time, Trace,
};
use splitbrain_interrupt::Interrupt;
use splitbrain_maelstrom::effect::{Effect, Tally};

pub use operator::{Action, operate};
pub use plan::{Trouble, draw_faults, draw_power_cuts};
pub use rolling::rolling_restart;
pub use watch::HasError;

use crate::disk::{has_data, has_notes};
use cables::Cables;
use clients::Clients;
use record::Record;
use servers::Server;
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

/// The result of a run.
#[derive(Debug)]
pub struct Run {
    /// What the clients have asked, and what they were answered.
    pub history: History<LinKv>,
    /// The events, for diagrams.
    pub trace: Trace,
    /// The faults that have begun.
    pub faults: Vec<Injection>,
    /// Errors that the history does not show: servers that ended or stayed silent.
    pub findings: Vec<Finding>,
    /// Whether the user has ended it early.
    pub interrupted: bool,
    /// How long it took.
    pub took: Duration,
}

/// A run, and the effects of its faults.
#[derive(Debug)]
#[non_exhaustive]
pub struct Counted {
    /// The run.
    pub run: Run,
    /// The effect of each kind of fault, or of each action.
    pub effects: Vec<Effect>,
    /// The reasons why the run proves nothing even if it has no error: faults that never took
    /// effect.
    pub undecided: Vec<String>,
}

/// What is done to the servers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Ordeal<'a> {
    /// The faults of the options, as in [`chaos_until_error`].
    Faults,
    /// This number of rounds of [`rolling_restart`].
    RollingRestart(u32),
    /// These actions, as in [`operate`].
    Operator(&'a [Action]),
}

/// A report about a run that is under way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum News<'a> {
    /// The progress.
    Progress(Progress),
    /// An operator begins an action.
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

/// Runs servers with faults for some time. `tell` hears of the progress many times a second.
///
/// # Errors
/// When the servers cannot be started.
pub fn chaos(
    options: &Options,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(Progress),
) -> io::Result<Run> {
    run(options, interrupt, tell, None).map(|counted| counted.run)
}

/// Does the same as [`chaos`], but ends the faults early if the history so far has an error.
///
/// # Errors
/// When the servers cannot be started.
pub fn chaos_until_error(
    options: &Options,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(Progress),
    has_error: HasError,
) -> io::Result<Run> {
    run(options, interrupt, tell, Some(Watch::new(has_error))).map(|counted| counted.run)
}

/// Runs servers through an ordeal, and counts the faults that take effect.
///
/// # Errors
/// When the servers cannot be started, or are too few for an operator.
pub fn counted(
    options: &Options,
    ordeal: Ordeal<'_>,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(News<'_>),
    has_error: HasError,
) -> io::Result<Counted> {
    let mut progress = |progress| tell(News::Progress(progress));
    match ordeal {
        Ordeal::Faults => run(options, interrupt, &mut progress, Some(Watch::new(has_error))),
        Ordeal::RollingRestart(rounds) => rolling::run(options, rounds, interrupt, &mut progress),
        Ordeal::Operator(actions) => {
            let mut action = |at, sentence: &str| tell(News::Action(at, sentence));
            operator::run(options, actions, interrupt, &mut action, has_error)
        }
    }
}

fn run(
    options: &Options,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(Progress),
    watch: Option<Watch>,
) -> io::Result<Counted> {
    let mut chaos = Chaos::started(options, Wiring::Cables, interrupt)?;
    chaos.suffer(tell, watch)?;
    chaos.read_all()?;
    Ok(chaos.finish())
}

/// How the servers reach one another.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wiring {
    /// Through this process, which can cut their connections.
    Cables,
    /// As in any other cluster. They also answer probes.
    Direct,
}

struct Chaos<'a> {
    options: &'a Options,
    interrupt: &'a Interrupt,
    poll: Poll,
    ready: Events,
    scratch: Vec<u8>,
    servers: Vec<Server>,
    cables: Cables,
    clients: Clients,
    record: Record,
    rng: Rng,
    leader: NodeId,
    /// The time of the next call of [`Self::look_at_servers`].
    look: Time,
    faults: Vec<Injection>,
    findings: Vec<Finding>,
    tally: Tally,
    /// For each fault of a clock: its number, its server, and the line that confirms it.
    confirmations: Vec<(usize, NodeId, String)>,
    /// An address for one more server.
    spare: SocketAddr,
    /// Sockets that reserve the ports of servers that are down: see [`free_addresses`].
    _claims: Vec<UdpSocket>,
}

impl<'a> Chaos<'a> {
    fn new(options: &'a Options, wiring: Wiring, interrupt: &'a Interrupt) -> io::Result<Self> {
        let poll = Poll::new()?;
        let (mut addresses, claims) = free_addresses(2 * options.servers + 1)?;
        let probes = addresses.split_off(options.servers.into());
        let cables =
            Cables::new(if wiring == Wiring::Direct { &[] } else { &addresses }, poll.registry())?;
        let mut servers = Vec::new();
        for (node, listen) in NodeId::all(options.servers).zip(&addresses) {
            let find = |(other, address): (NodeId, &SocketAddr)| match wiring {
                Wiring::Cables if other != node => cables.address(node, other),
                _ => Ok(*address),
            };
            let peers = NodeId::all(options.servers).zip(&addresses).map(find);
            let mut server =
                Server::new(options, node, *listen, &peers.collect::<io::Result<Vec<_>>>()?)?;
            server.probes = (wiring == Wiring::Direct).then_some(probes[node.index()]);
            servers.push(server);
        }
        let mut rng = Key::new(options.seed).derive(100).rng();
        let mut chaos = Self {
            options,
            interrupt,
            poll,
            ready: Events::with_capacity(256),
            scratch: vec![0; 64 << 10],
            servers,
            cables,
            clients: Clients::new(&addresses, Rng::new(rng.next_u64())),
            record: Record::new(options.servers),
            rng,
            leader: NodeId(0),
            look: Time::ZERO,
            faults: Vec::new(),
            findings: Vec::new(),
            tally: Tally::default(),
            confirmations: Vec::new(),
            spare: probes[addresses.len()],
            _claims: claims,
        };
        chaos.start_all()?;
        Ok(chaos)
    }

    /// Starts the servers, and waits until all of them answer.
    fn started(options: &'a Options, wiring: Wiring, interrupt: &'a Interrupt) -> io::Result<Self> {
        let mut chaos = Self::new(options, wiring, interrupt)?;
        if !chaos.until_all_answer(Time::ZERO)? && !interrupt.is_set() {
            let why = chaos.findings.pop();
            let why = why.map_or("a server does not answer".into(), |finding| finding.sentence);
            return Err(io::Error::other(why));
        }
        Ok(chaos)
    }

    /// After the last fault: waits until all servers answer, and reads all keys once more.
    fn read_all(&mut self) -> io::Result<()> {
        let healed = self.record.now();
        if !self.is_over() && self.until_all_answer(healed)? {
            self.clients.read_all();
            self.wait(SETTLE_MAX, |chaos| chaos.clients.are_done())?;
        }
        Ok(())
    }

    /// Ends the servers.
    fn finish(self) -> Counted {
        let Self { record, servers, faults, findings, interrupt, mut tally, .. } = self;
        let logs: Vec<String> = servers.iter().map(Server::log).collect();
        for (fault, node, line) in self.confirmations {
            if !logs[node.index()].contains(&line) {
                tally.miss(fault, evidence::NO_CLOCK);
            }
        }
        drop(servers);
        let took = record.now() - Time::ZERO;
        let (history, trace) = record.finish();
        let effects = tally.finish(&history);
        let run = Run { history, trace, faults, findings, interrupted: interrupt.is_set(), took };
        Counted { run, undecided: evidence::undecided(&effects), effects }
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
        self.cables.turn(self.poll.registry(), &mut self.scratch);
        self.clients.turn(&mut self.record, self.poll.registry(), &mut self.scratch);
        if self.record.now() >= self.look {
            self.look = self.record.now() + TURN * 4;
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

    /// Waits until each server has answered a request that began after this time.
    fn until_all_answer(&mut self, since: Time) -> io::Result<bool> {
        let answer = self.wait(SETTLE_MAX, |chaos| chaos.clients.silent(since).is_none())?;
        if let Some(silent) = self.clients.silent(since).filter(|_| !self.is_over()) {
            let seconds = SETTLE_MAX.as_secs();
            let sentence = format!(
                "{silent} has answered nothing for {seconds} s, although all servers run and reach \
                 one another"
            );
            self.findings.push(Finding::new("LIVE-NO-PROGRESS", sentence));
        }
        Ok(answer)
    }

    /// Notices new leaders, and servers that have ended.
    fn look_at_servers(&mut self) -> io::Result<()> {
        for server in &mut self.servers {
            let (node, name) = (server.node, server.name);
            if server.news()?.contains(&format!("{name} is the leader")) {
                self.leader = node;
                let text = self.record.text(plan::LEADER);
                self.record.event(node, EventKind::Role { text });
            }
            if let Some(ended) = server.ended()? {
                let why = self.record.text(ended.how.clone());
                self.record.event(node, EventKind::Crash { why, lost: 0 });
                let sentence = format!("{name} ended by itself: {}", ended.how);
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
        }
        Ok(())
    }

    /// Lets the planned faults begin and end.
    fn suffer(
        &mut self,
        tell: &mut dyn FnMut(Progress),
        mut watch: Option<Watch>,
    ) -> io::Result<()> {
        for injection in &self.options.faults {
            self.tally.expect(evidence::kind(&injection.fault), evidence::TOO_SHORT);
        }
        let began = self.record.now();
        let (mut plan, mut open) = (self.options.faults.iter().cloned().peekable(), Vec::new());
        let (mut due, mut end) = (Vec::<Injection>::new(), began + self.options.time_limit);
        let latest = end + SETTLE_MAX;
        loop {
            let at = self.record.now();
            let is_done =
                at >= end && due.is_empty() && open.iter().all(|(ends, _)| *ends > end + LATE_MAX);
            if self.is_over() || is_done || at >= latest {
                break;
            }
            if watch.as_mut().is_some_and(|it| it.has_found_error(self.record.history(), at)) {
                break;
            }
            let progress = Progress {
                at: Time::ZERO + at.since(began),
                operations: self.record.operations().len(),
                faults: self.faults.len(),
            };
            tell(progress);
            due.extend(std::iter::from_fn(|| plan.next_if(|next| next.at <= progress.at)));
            for next in std::mem::take(&mut due) {
                let fault = self.aimed(next.fault.clone());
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

    /// The fault. If it hits the role `leader`, its target is now the server that leads.
    fn aimed(&self, mut fault: Fault) -> Fault {
        if let Fault::Crash { target, .. }
        | Fault::Pause { target }
        | Fault::Disk { target, .. }
        | Fault::Clock { target, .. }
        | Fault::Partition { cut: Cut::Isolate(target), .. } = &mut fault
            && let Target::Role(_) = target
        {
            *target = Target::Node(self.leader);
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
                self.cables.cut(&plan::links(cut, self.options.servers), *mode);
            }
            Fault::Pause { .. } if server.is_running() => {
                self.signal(node, Signal::SIGSTOP, EventKind::Pause);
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
        let was_running = server.kill()?;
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
                if !self.cables.mend(&links, self.poll.registry(), &mut self.scratch) {
                    let is_alone = self.options.servers == 1;
                    let why = if is_alone { evidence::ONE_SERVER } else { evidence::NO_MESSAGE };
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

/// Unused addresses on this machine, each with a socket that reserves its port.
///
/// Another run must not take the port of a server that is down. So a run also opens the UDP ports
/// with the same numbers, which the servers do not need, and other runs avoid these numbers.
/// Outgoing connections do not take the ports either: the system chooses higher ones for them.
fn free_addresses(servers: u16) -> io::Result<(Vec<SocketAddr>, Vec<UdpSocket>)> {
    let free = (10_000..30_000).filter_map(|port| {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let claim = UdpSocket::bind(address).ok()?;
        TcpListener::bind(address).ok()?;
        Some((address, claim))
    });
    let found: (Vec<_>, Vec<_>) = free.take(servers.into()).unzip();
    if found.0.len() < usize::from(servers) {
        return Err(io::Error::other("this machine has no free ports"));
    }
    Ok(found)
}
