//! Connects machines to the node simulator: its inputs become orders, and reports become actions.
//!
//! CAVEATS     TCP between these machines is only the rig for this crate's tests. New network
//!             behaviour belongs in the `stack-run` crate.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use splitbrain_core::workload::Workload;
use splitbrain_core::{DiskLoss, Fingerprint, MessageText, NodeId};
use splitbrain_maelstrom::protocol::{shown, write_line};
use splitbrain_maelstrom::router::{Incoming, Router, Words};
use splitbrain_sim::{
    Act, Assumptions, Clocks, Cluster, Delivery, Failure, Input, Operations, Signal, Slot,
};

use crate::machine::Machine;
use crate::supervisor::Core;
use crate::wire::{
    self, Ack, Kind, MachineEvent, Order, PowerCutLimit, Report, Segment, Setup, What,
};

/// The finding IDs for a thread that never blocks, and for a call that cannot be simulated.
pub const SPIN: &str = "MACHINE-SPIN";
pub const CALL: &str = "MACHINE-CALL";

/// Each machine has two timers: for its next deadline, and for a completed disk sync.
const WAKE: Slot = 0;
const SYNCED: Slot = 1;
pub(crate) const TIMERS: Slot = 2;

/// The longest line that a program may print, in bytes.
const LINE_MAX: usize = 16 << 20;
/// The most warnings to keep. A program can try any number of addresses.
const WARNINGS_MAX: usize = 4;

/// What the verdict should mention about all runs.
#[derive(Default)]
pub struct Notes {
    pub(crate) warnings: BTreeSet<String>,
    /// An example of each kind of write that power cuts could not lose.
    pub gaps: BTreeMap<PowerCutLimit, String>,
}

pub(crate) struct Machines<W: Workload> {
    router: Router<W>,
    nodes: Vec<Node>,
    segments: BTreeMap<Slot, Segment>,
    /// The server and SYN of each pending handshake, by client and connection number.
    handshakes: BTreeMap<(NodeId, u32), (NodeId, Segment)>,
    is_over: bool,
    warnings: BTreeSet<String>,
    gaps: BTreeMap<PowerCutLimit, String>,
    notes: Arc<Mutex<Notes>>,
    /// Pins the run to one CPU core from the first boot on.
    core: Option<Core>,
}

struct Node {
    setup: Setup,
    takes_requests: bool,
    /// Created at the first boot, because some clusters are only built to describe requests.
    machine: Option<Machine>,
    boots: u64,
    /// The syncs that have completed since the last order.
    synced: u32,
    acks: Vec<Ack>,
    /// The deadline for which the timer is set.
    wake: Option<u64>,
    /// An incomplete line of stdout.
    partial: Vec<u8>,
    words: Words,
    /// What the machine sends when its program is killed.
    closings: Vec<MachineEvent>,
    /// What the simulator has refused the program, oldest first.
    denials: Vec<String>,
}

impl<W: Workload> Machines<W> {
    pub(crate) fn new(
        router: Router<W>,
        nodes: impl Iterator<Item = (Setup, bool)>,
        notes: Arc<Mutex<Notes>>,
    ) -> Self {
        let node = |(setup, takes_requests)| Node {
            setup,
            takes_requests,
            machine: None,
            boots: 0,
            synced: 0,
            acks: Vec::new(),
            wake: None,
            partial: Vec::new(),
            words: Words::new(None),
            closings: Vec::new(),
            denials: Vec::new(),
        };
        let (nodes, segments, warnings) =
            (nodes.map(node).collect(), BTreeMap::new(), BTreeSet::new());
        let handshakes = BTreeMap::new();
        Self {
            router,
            nodes,
            segments,
            handshakes,
            is_over: false,
            warnings,
            gaps: BTreeMap::new(),
            notes,
            core: None,
        }
    }

    fn ask(&mut self, node: NodeId, what: What) -> Report {
        let Node { machine, synced, acks, .. } = &mut self.nodes[node.index()];
        let order = Order { synced: std::mem::take(synced), acks: std::mem::take(acks), what };
        machine.as_mut().map(|machine| machine.ask(&order)).unwrap_or_default()
    }

    fn boot(&mut self, id: NodeId) -> Result<wire::Input, Failure> {
        self.core.get_or_insert_with(Core::take);
        let node = &mut self.nodes[id.index()];
        if node.machine.is_none() {
            let machine = Machine::new(&node.setup);
            self.is_over |= machine.is_err();
            node.machine = Some(machine.map_err(|reason| Failure::Protocol(CALL, reason))?);
        }
        node.boots += 1;
        node.words.restart();
        let seed = self.router.key(id).at(node.boots);
        let init = node.takes_requests.then(|| self.router.init(id, None));
        let stdin = self.lines(id, init.map(|body| Incoming { src: "c0".into(), body }));
        Ok(wire::Input::Boot { seed, stdin })
    }

    /// Encodes this message, and any that are queued for the node, as lines of stdin.
    fn lines(&mut self, node: NodeId, first: Option<Incoming>) -> Vec<u8> {
        let (mut next, mut bytes) = (first, Vec::new());
        while let Some(Incoming { src, body }) = next.or_else(|| self.router.released(node)) {
            write_line(&mut bytes, &src, self.router.name(node), &body);
            next = None;
        }
        bytes
    }

    fn stdin(&mut self, node: NodeId, first: Option<Incoming>) -> Option<wire::Input> {
        Some(self.lines(node, first)).filter(|it| !it.is_empty()).map(wire::Input::Stdin)
    }

    fn translate(&mut self, node: NodeId, input: Input) -> Result<Option<wire::Input>, Failure> {
        Ok(match input {
            Input::Start => Some(self.boot(node)?),
            Input::Timer(timer @ (WAKE | SYNCED)) => {
                self.nodes[node.index()].wake.take_if(|_| timer == WAKE);
                Some(wire::Input::Wake)
            }
            Input::Message { from, message, keep } if self.segments.contains_key(&message) => {
                let all = &mut self.segments;
                let segment = if keep { all.get(&message).cloned() } else { all.remove(&message) };
                let response = segment.as_ref().filter(|segment| !segment.is_from_client);
                response.and_then(|response| self.handshakes.remove(&(node, response.number)));
                let ack = segment.as_ref().and_then(|segment| segment.ack(node.0));
                self.nodes[from.index()].acks.extend(ack);
                segment.map(|segment| wire::Input::Segment { from: from.0, segment })
            }
            _ if !self.nodes[node.index()].takes_requests => None,
            _ => {
                let first = self.router.incoming(node, input);
                self.stdin(node, first)
            }
        })
    }

    fn apply(
        &mut self,
        node: NodeId,
        effect: MachineEvent,
        acts: &mut Vec<Act>,
    ) -> Result<(), Failure> {
        let own = &mut self.nodes[node.index()];
        match effect {
            MachineEvent::Stdout(bytes) if own.takes_requests => self.read(node, &bytes, acts)?,
            MachineEvent::Stdout(bytes) | MachineEvent::Stderr(bytes) => {
                // A server's log becomes part of the trace.
                let is_traced = own.setup.is_server;
                let note = |line: &str| is_traced.then(|| Act::Note(line.into()));
                own.words.hear(&bytes, &mut |line| acts.extend(note(line)));
                self.router.look_for_traceback(node, &own.words);
            }
            MachineEvent::Segment { to, segment } => {
                let key = (node, segment.number);
                match segment.kind {
                    Kind::Syn { .. } => self.handshakes.insert(key, (NodeId(to), segment.clone())),
                    Kind::Reset if segment.is_from_client => self.handshakes.remove(&key),
                    _ => None,
                };
                acts.push(self.send(NodeId(to), segment));
            }
            MachineEvent::Writes(writes) => acts.push(Act::Write { writes }),
            MachineEvent::Sync(writes) => acts.push(Act::Sync { writes }),
            MachineEvent::Ended(true, _) if !own.takes_requests => {}
            MachineEvent::Ended(_, how) => {
                let sentence = format!("it ended with {how}; {}", own.words.in_brief());
                if !own.denials.is_empty() {
                    let latest = own.denials.iter().rev().take(WARNINGS_MAX).cloned();
                    let latest = latest.collect::<Vec<_>>().join(", ");
                    self.warnings.insert(format!(
                        "the program may have failed because the simulator denied {latest}"
                    ));
                }
                return Err(Failure::Protocol("PROTO-EXIT", sentence));
            }
            MachineEvent::Spins(reason) => {
                return Err(Failure::Protocol(SPIN, shown(reason.as_bytes())));
            }
            MachineEvent::Unsupported(reason) | MachineEvent::Broken(reason) => {
                return Err(Failure::Protocol(CALL, shown(reason.as_bytes())));
            }
            MachineEvent::Remark(text) => self.warn(shown(text.as_bytes())),
            MachineEvent::Denied(what) => own.denials.push(shown(what.as_bytes())),
            MachineEvent::TimeSlice { .. }
            | MachineEvent::Listens(_)
            | MachineEvent::Ready
            | MachineEvent::Progress(_)
            | MachineEvent::Unhealthy(_)
            | MachineEvent::NotTested(..)
            | MachineEvent::ThreadIo { .. }
            | MachineEvent::OutOfSpace
            | MachineEvent::Replaced
            | MachineEvent::FileOperation { .. }
            | MachineEvent::Observed(_) => {}
        }
        Ok(())
    }

    fn warn(&mut self, text: String) {
        if self.warnings.len() < WARNINGS_MAX {
            self.warnings.insert(text);
        }
    }

    /// Parses a chunk of stdout as Maelstrom messages.
    fn read(&mut self, node: NodeId, bytes: &[u8], acts: &mut Vec<Act>) -> Result<(), Failure> {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let partial = &mut self.nodes[node.index()].partial;
            partial.extend_from_slice(piece);
            if partial.len() > LINE_MAX {
                let sentence = format!(
                    "it printed a line of more than {} MiB; end each message with a newline",
                    LINE_MAX >> 20
                );
                return Err(Failure::Protocol("PROTO-FLOOD", sentence));
            }
            if piece.ends_with(b"\n") {
                let line = std::mem::take(partial);
                acts.extend(self.router.act(node, line.trim_ascii_end())?);
            }
        }
        Ok(())
    }

    fn send(&mut self, to: NodeId, segment: Segment) -> Act {
        let bytes = if let Kind::Data(data) = &segment.kind { data.len() as u64 } else { 0 };
        let (message, (hash, _)) = (self.router.slot(), Fingerprint::of(&segment));
        self.segments.insert(message, segment);
        Act::Send { to, message, hash, bytes, source: None }
    }
}

impl<W: Workload> Cluster for Machines<W> {
    fn handle(
        &mut self,
        node: NodeId,
        input: Input,
        clocks: Clocks,
        acts: &mut Vec<Act>,
    ) -> Result<(), Failure> {
        // With a clock that drifts, the timer may expire a nanosecond early.
        let due = self.nodes[node.index()].wake.filter(|_| input == Input::Timer(WAKE));
        let now = clocks.now.as_nanos().max(due.unwrap_or(0));
        let wall = clocks.wall.as_nanos() + (now - clocks.now.as_nanos());
        let mut next = if self.is_over { None } else { self.translate(node, input)? };
        while let Some(input) = next {
            let Report { effects, wake, .. } = self.ask(node, What::Run { now, wall, input });
            // A failed program would usually fail again, and restarting it is slow.
            let applied = effects.into_iter().try_for_each(|effect| self.apply(node, effect, acts));
            applied.inspect_err(|_| self.is_over = true)?;
            if std::mem::replace(&mut self.nodes[node.index()].wake, wake) != wake {
                let after = wake.map(|wake| wake.saturating_sub(now).max(1));
                let set = after.map(|low| Act::SetTimer { timer: WAKE, low, high: low });
                acts.push(set.unwrap_or(Act::CancelTimer(WAKE)));
            }
            next = self.stdin(node, None);
        }
        Ok(())
    }

    fn is_over(&self) -> bool {
        self.is_over
    }

    fn has_setup(&self) -> bool {
        true // at least `init`
    }

    fn unanswered_setup(&self, node: NodeId) -> Option<String> {
        self.router.unanswered_setup(node)
    }

    fn synced(&mut self, node: NodeId, _: u32) {
        self.nodes[node.index()].synced += 1;
    }

    fn sync_in_background(&mut self, _: NodeId, _: u32) -> bool {
        true
    }

    fn signal(&mut self, _: NodeId, signal: Signal) -> Option<Slot> {
        (signal == Signal::Synced).then_some(SYNCED)
    }

    fn assumptions(&self) -> Assumptions {
        let mut assumptions = Assumptions::default();
        if self.nodes.iter().any(|node| node.setup.is_server) {
            assumptions.links = Delivery::Tcp;
        }
        assumptions
    }

    fn crash(&mut self, node: NodeId, undone: u32, loss: DiskLoss) -> u32 {
        let Report { effects, lost, .. } = self.ask(node, What::Crash { undone, loss });
        for effect in &effects {
            if let MachineEvent::NotTested(limit, file) = effect {
                let gap = limit.describe(&shown(file.as_bytes()), "$SPLITBRAIN_DISK");
                self.gaps.entry(*limit).or_insert_with(|| format!("not tested: {gap}"));
            }
        }
        let own = &mut self.nodes[node.index()];
        (own.closings, own.wake, own.partial) = (effects, None, Vec::new());
        self.router.crash(node);
        self.handshakes.retain(|(client, _), _| *client != node);
        lost
    }

    fn closings(&mut self, node: NodeId) -> Vec<Act> {
        let effects = std::mem::take(&mut self.nodes[node.index()].closings).into_iter();
        let sent = effects.filter_map(|effect| match effect {
            MachineEvent::Segment { to, segment } => Some(self.send(NodeId(to), segment)),
            _ => None,
        });
        sent.collect()
    }

    fn dials_to(&mut self, node: NodeId) -> Vec<(NodeId, Act)> {
        let dials = self.handshakes.clone().into_iter().filter(|(_, (server, _))| *server == node);
        dials.map(|((client, _), (_, syn))| (client, self.send(node, syn))).collect()
    }

    fn reset(&mut self, from: NodeId, message: Slot) -> Option<Act> {
        let refusal = self.segments.get(&message)?.refusal()?;
        Some(self.send(from, refusal))
    }

    fn rot(&mut self, node: NodeId, pick: u64) {
        self.ask(node, What::Rot(pick));
    }

    fn copy(&mut self, message: Slot) -> Slot {
        self.router.copy(message) // TCP duplicates nothing
    }

    fn forget(&mut self, message: Slot) {
        self.segments.remove(&message);
        self.router.forget(message);
    }

    fn message(&self, message: Slot) -> MessageText {
        self.segments.get(&message).map_or_else(|| self.router.message(message), text)
    }

    fn timer(&self, node: NodeId, timer: Slot) -> String {
        if timer == SYNCED { Signal::Synced.to_string() } else { self.router.timer(node, timer) }
    }

    fn advice(&self) -> Vec<String> {
        self.router.legend().into_iter().chain(self.warnings.iter().cloned()).collect()
    }

    fn operations(&self) -> &dyn Operations {
        &self.router.clients
    }

    fn operations_mut(&mut self) -> &mut dyn Operations {
        &mut self.router.clients
    }
}

impl<W: Workload> Drop for Machines<W> {
    fn drop(&mut self) {
        self.router.keep_traceback(|node| &self.nodes[node.index()].words);
        let mut all = self.notes.lock().unwrap_or_else(PoisonError::into_inner);
        all.warnings.append(&mut self.warnings);
        while all.warnings.len() > WARNINGS_MAX {
            all.warnings.pop_last();
        }
        // The example must not depend on which run finishes first.
        for (limit, gap) in std::mem::take(&mut self.gaps) {
            if all.gaps.get(&limit).is_none_or(|known| gap < *known) {
                all.gaps.insert(limit, gap);
            }
        }
    }
}

/// Describes a segment for the trace, with the printable part of its first bytes.
fn text(Segment { port, kind, .. }: &Segment) -> MessageText {
    const SHOWN: usize = 200;
    let named =
        |name: &str| MessageText { label: name.into(), body: format!("{name} port {port}") };
    match kind {
        Kind::Syn { .. } => named("SYN"),
        Kind::SynAck => named("SYNACK"),
        Kind::Window(_) | Kind::ProbeAck => named("ACK"),
        Kind::Probe => named("KEEPALIVE"),
        Kind::Fin => named("FIN"),
        Kind::Reset => named("RST"),
        Kind::Data(bytes) => {
            let words = bytes[..bytes.len().min(SHOWN)].split(|byte| !byte.is_ascii_graphic());
            let words = words.filter(|word| !word.is_empty()).map(String::from_utf8_lossy);
            let words = words.collect::<Vec<_>>().join(" ");
            let body = format!("data {words} ({} bytes, port {port})", bytes.len());
            MessageText { label: "data".into(), body }
        }
    }
}
