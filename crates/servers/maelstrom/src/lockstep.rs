//! Lockstep: real processes in the simulator's virtual time.
//!
//! PROBLEM     A program with a real clock fails once, and then nobody can reproduce the failure.
//! IDEA        A program that takes the time from its messages, and reports when it has finished
//!             with a message, is a function with a pipe at each end. The simulator can call it. So
//!             all faults, replay and shrinking work for programs in any language, without extra
//!             work.
//! RULES       The protocol is in docs/reference/lockstep.md. The program gets one line, and prints
//!             lines up to a yield. The yield contains the time of the next wake-up, which is the
//!             program's only timer.
//!             If a program hangs, the run ends at once: it would hang again after the next line.
//! CAVEATS     The disk holds one value, which is always written as a whole. A crash inside a
//!             handler takes effect between two of the handler's messages.
//! READ NEXT   router.rs → talker.rs → pool.rs

use std::collections::VecDeque;
use std::ffi::OsString;
use std::fs::File;
use std::hash::Hasher;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use splitbrain_core::workload::Workload;
use splitbrain_core::{DiskLoss, FaultKind, Fingerprint, MessageText, NodeId, Time};
use splitbrain_sim::{
    Act, Clients, Clocks, Cluster, Failure, Input, Judging, Operations, Recipe, RecipeError, Slot,
    Subject,
};
use splitbrain_term::Interrupt;

use crate::host::machine::Words;
use crate::host::process::Program;
use crate::host::{HostError, Traceback};
use crate::router::{Incoming, Router, Witness, init, protocol};

mod pool;
mod talker;

use pool::{Pool, RESET, Unready};
use talker::{Patience, Silence, Talker, Yielded};

/// The maximum real time that a program may take for one line.
const YIELD_MAX: Duration = Duration::from_secs(10);
/// The timer that wakes the program. All other timers deliver answers of services.
const WAKE: Slot = 0;

/// A program in lockstep, which the simulator can test like any other node.
#[derive(Debug)]
pub struct Lockstep<W: Workload> {
    pool: Arc<Pool>,
    name: String,
    judging: Judging<W>,
    /// The folder for the stderr of the nodes, if it is to be kept. Only one run at a time may use
    /// it.
    pub log_dir: Option<PathBuf>,
    /// The maximum real time that the program may take for one line: ten seconds, if it is not
    /// changed.
    pub patience: Duration,
    /// Ends all runs at once. All runs that begin later must end within the same 600 milliseconds.
    pub interrupt: Interrupt,
    learning: bool,
    supports_reset: bool,
    names: splitbrain_sim::Processes,
    witness: Arc<Witness>,
}

impl<W: Workload> Lockstep<W> {
    /// Starts the program once, to check that it agrees to lockstep. Its nodes get these `names`.
    ///
    /// # Errors
    /// When the program cannot be started, or does not agree.
    pub fn new(
        program: &Path,
        args: &[OsString],
        judging: Judging<W>,
        names: splitbrain_sim::Processes,
    ) -> Result<Self, HostError> {
        let found = Program::find(program, args)?.with("PYTHONHASHSEED", "0");
        let pool = Arc::new(Pool::new(found));
        let interrupt = Interrupt::default();
        let patience = Patience { line: YIELD_MAX, interrupt: interrupt.clone(), until: None };
        let mut talker = pool.start()?;
        let mut words = Words::new(None);
        let first = names.name(NodeId(0), 1);
        let init = line("c0", &first, 0, &init(&first, vec![first.clone()], Some(0)));
        let asked = talker.exchange(init.as_bytes(), &mut words, &patience);
        let supports_reset = talker.can_reset();
        if asked.is_ok() && talker.begin_reset(&line("c0", &first, 0, RESET)) {
            pool.give_back(vec![talker]);
        } else {
            pool.end(vec![talker]);
        }
        let name = program.display().to_string();
        if let Err(silence) = asked {
            let (_, why) = silence.finding(&init, &words);
            return Err(HostError::Unsupported(format!(
                "{name} does not support lockstep (see 'splitbrain view reference/lockstep'): {why}"
            )));
        }
        Ok(Self {
            pool,
            name,
            judging,
            log_dir: None,
            patience: YIELD_MAX,
            interrupt,
            learning: true,
            supports_reset,
            names,
            witness: Arc::default(),
        })
    }

    /// The same program, with the kind of clients for which the recipe was made.
    #[must_use]
    pub fn as_in(self, recipe: &Recipe) -> Self {
        Self { learning: recipe.learning, ..self }
    }

    /// Whether the program says that it supports `reset`. Then a process can run several nodes, one
    /// after another.
    pub const fn supports_reset(&self) -> bool {
        self.supports_reset
    }

    /// The first problem with a `reset`, if there was one. Since then, each start of a node has a
    /// new process.
    pub fn reset_trouble(&self) -> Option<&str> {
        self.pool.trouble()
    }

    /// Whether a node has called a service, such as `lin-kv`, in any run so far.
    pub fn uses_services(&self) -> bool {
        self.witness.uses_services()
    }

    /// What the runs so far have shown of the program.
    pub fn witness(&self) -> &Witness {
        &self.witness
    }

    /// The first traceback that a node wrote in the cluster with this seed. Without a seed: in the
    /// cluster with the lowest seed that has one.
    pub fn traceback(&self, seed: Option<u64>) -> Option<Traceback> {
        self.witness.traceback(seed)
    }

    fn processes(&self, recipe: &Recipe, afresh: bool) -> Result<Box<dyn Cluster>, RecipeError> {
        if recipe.faults.iter().any(|injection| injection.fault.kind() == FaultKind::Lie) {
            let why = "only Rust nodes support the 'lie' fault: remove it from the list of faults";
            return Err(RecipeError::Config(why.into()));
        }
        let machines = NodeId::all(recipe.config.nodes).map(|node| {
            let log = self.log_dir.as_ref().map(|folder| {
                std::fs::create_dir_all(folder)?;
                File::create(folder.join(format!("{node}.log")))
            });
            let log = log.transpose().map_err(|error| {
                RecipeError::Config(format!("failed to create the log for {node}: {error}"))
            })?;
            Ok(Machine::new(log))
        });
        let clients = Clients::new(recipe, self.judging, &[])?;
        let clients = if self.learning { clients.learning() } else { clients };
        let router = Router::new(recipe, clients, WAKE + 1, Arc::clone(&self.witness));
        let interrupt = self.interrupt.clone();
        let until = interrupt.is_set().then(|| self.pool.until());
        Ok(Box::new(Processes {
            pool: Arc::clone(&self.pool),
            patience: Patience { line: self.patience, interrupt, until },
            afresh,
            spare: Vec::new(),
            is_over: false,
            machines: machines.collect::<Result<_, RecipeError>>()?,
            router,
        }))
    }
}

impl<W: Workload> Subject for Lockstep<W> {
    fn name(&self) -> &str {
        &self.name
    }

    fn workload(&self) -> &'static str {
        W::NAME
    }

    fn cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        self.processes(recipe, false)
    }

    fn adapt(&self, mut recipe: Recipe) -> Recipe {
        recipe.processes = Some(Box::new(self.names.clone()));
        recipe
    }

    fn reuses_processes(&self) -> bool {
        self.supports_reset && self.pool.may_reset()
    }

    fn fresh_cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        self.processes(recipe, true)
    }

    fn is_slow_to_fail(&self, id: &str) -> bool {
        id == "PROTO-YIELD" && self.pool.has_hung()
    }
}

/// A cluster of processes in lockstep.
struct Processes<W: Workload> {
    pool: Arc<Pool>,
    patience: Patience,
    /// Whether each start of a node needs a new process.
    afresh: bool,
    /// Processes for the next starts of nodes.
    spare: Vec<Talker>,
    /// Whether a program hangs, or the user has ended the session. No program gets a line then.
    is_over: bool,
    machines: Vec<Machine>,
    router: Router<W>,
}

/// The machine of a node: its process while it is running, and the data that survive the process.
struct Machine {
    talker: Option<Talker>,
    /// Whether the process has run a node before this one.
    is_used: bool,
    /// The fingerprint of all lines to the process since the start of the node.
    input_hash: Fingerprint,
    words: Words,
    boots: u64,
    /// The time of the last line to the program, and the time at which it wants to wake up.
    last_ms: u64,
    wake_ms: u64,
    disk: Disk,
}

/// The disk of a node, which survives a crash: one JSON value.
#[derive(Default)]
struct Disk {
    durable: Option<String>,
    /// Later writes that are not synced yet, oldest first.
    unsynced: VecDeque<String>,
}

impl Disk {
    /// Makes the oldest `writes` unsynced writes durable.
    fn sync(&mut self, writes: u32) {
        for _ in 0..writes {
            if let Some(value) = self.unsynced.pop_front() {
                self.durable = Some(value);
            }
        }
    }

    /// Applies a crash. The newest `undone` writes never happened, and `loss` says which of the
    /// other unsynced writes are lost. Returns the number of lost writes.
    fn crash(&mut self, undone: u32, loss: DiskLoss) -> u32 {
        let count = |disk: &Self| u32::try_from(disk.unsynced.len()).unwrap_or(u32::MAX);
        let unsynced = count(self).saturating_sub(undone);
        let kept = match loss {
            DiskLoss::KeepAll => unsynced,
            DiskLoss::LoseAll | DiskLoss::Wipe => 0,
            // A half-written value is unusable, so the previous value stays.
            DiskLoss::KeepPrefix(kept) | DiskLoss::Torn(kept) => kept.min(unsynced),
        };
        self.sync(kept);
        self.unsynced.clear();
        if loss == DiskLoss::Wipe {
            self.durable = None;
        }
        unsynced - kept
    }
}

impl<W: Workload> Processes<W> {
    /// Starts a node. Returns the `init` line for its process.
    fn start(&mut self, node: NodeId, now_ms: u64) -> Result<String, Failure> {
        let failed = |error: HostError| protocol("PROTO-EXIT", error.to_string());
        if self.spare.is_empty() {
            // At the start of the run, the other nodes need processes, too.
            let is_first = self.machines.iter().all(|machine| machine.boots == 0);
            let count = if is_first { self.machines.len() } else { 1 };
            self.spare = self.pool.take(count, self.afresh).map_err(failed)?;
        }
        let next = self.spare.pop().map_or_else(|| self.pool.start().map_err(Unready::from), Ok);
        let ready = next.and_then(|talker| self.pool.ready(talker, &self.patience));
        let talker = ready.map_err(|unready| match unready {
            Unready::CutOff => {
                self.is_over = true;
                protocol(splitbrain_sim::CUT_OFF, "the session has ended")
            }
            Unready::NotStarted(error) => failed(error),
        })?;
        let machine = &mut self.machines[node.index()];
        machine.is_used = talker.is_used();
        machine.talker = Some(talker);
        machine.input_hash = Fingerprint::default();
        machine.words.restart();
        machine.boots += 1;
        let seed = self.router.key(node).at(machine.boots) >> 16;
        let mut body = self.router.init(node, Some(seed));
        if let Some(disk) = &machine.disk.durable {
            body.pop();
            body += &format!(",\"disk\":{disk}}}");
        }
        Ok(line("c0", self.router.name(node), now_ms, &body))
    }

    /// Sends one line to a process, and reads its output up to the yield.
    fn exchange(&mut self, node: NodeId, line: &str) -> Result<Yielded, Failure> {
        let machine = &mut self.machines[node.index()];
        let Some(talker) = &mut machine.talker else {
            return Err(protocol("PROTO-EXIT", format!("{node}: it is not running")));
        };
        machine.input_hash.write(line.as_bytes());
        let input_hash = machine.input_hash.finish();
        let answer = if self.pool.will_hang(input_hash, machine.is_used) {
            Err(Silence::TooLong(self.patience.line))
        } else {
            talker.exchange(line.as_bytes(), &mut machine.words, &self.patience)
        };
        self.router.look_for_traceback(node, &machine.words);
        answer.map_err(|silence| {
            if let Silence::TooLong(_) = silence {
                self.pool.remember_hang(input_hash, machine.is_used);
            }
            self.is_over = matches!(silence, Silence::TooLong(_) | Silence::CutOff);
            let (id, sentence) = silence.finding(line, &machine.words);
            protocol(id, format!("{node}: {sentence}"))
        })
    }

    /// Takes the process of a node that has crashed. If the process can be reused, it is kept.
    /// Otherwise a new one is started now, because most crashed nodes restart.
    fn retire(&mut self, node: NodeId, mut talker: Talker) {
        let last_ms = self.machines[node.index()].last_ms;
        let is_kept = self.pool.may_reset()
            && talker.begin_reset(&line("c0", self.router.name(node), last_ms, RESET));
        match (is_kept, self.afresh) {
            (true, false) => return self.spare.push(talker),
            (true, true) => self.pool.give_back(vec![talker]),
            (false, _) => self.pool.end(vec![talker]),
        }
        if !self.is_over {
            // If this fails, the next start tries it again, and reports the error.
            self.spare.extend(self.pool.start());
        }
    }

    /// Translates the answer of a program into actions for the simulator.
    fn take(
        &mut self,
        node: NodeId,
        Yielded { lines, wake_ms }: &Yielded,
        now: Time,
        acts: &mut Vec<Act>,
    ) -> Result<(), Failure> {
        for line in lines {
            match synced(line) {
                Some(value) => {
                    self.machines[node.index()].disk.unsynced.push_back(value);
                    acts.extend([Act::Write { writes: 1 }, Act::Sync { writes: 1 }]);
                }
                None => acts.extend(self.router.act(node, line.as_bytes())?),
            }
        }
        self.machines[node.index()].wake_ms = wake_ms.unwrap_or(0);
        acts.push(wake_ms.map_or(Act::CancelTimer(WAKE), |wake_ms| {
            let wake = Time::ZERO + Duration::from_millis(wake_ms);
            let after = wake.as_nanos().saturating_sub(now.as_nanos());
            Act::SetTimer { timer: WAKE, low: after, high: after }
        }));
        Ok(())
    }
}

/// A line for the program.
fn line(src: &str, dest: &str, now_ms: u64, body: &str) -> String {
    format!("{{\"src\":\"{src}\",\"dest\":\"{dest}\",\"now_ms\":{now_ms},\"body\":{body}}}\n")
}

impl Machine {
    fn new(log: Option<File>) -> Self {
        Self {
            talker: None,
            is_used: false,
            input_hash: Fingerprint::default(),
            words: Words::new(log),
            boots: 0,
            last_ms: 0,
            wake_ms: 0,
            disk: Disk { durable: None, unsynced: VecDeque::new() },
        }
    }

    /// The time for the next line to the program. A wake-up never shows less than the requested
    /// time: with a drifting clock, a rounding error could make it a little earlier.
    fn next_time(&mut self, input: Input, now: Time) -> u64 {
        let asked = if input == Input::Timer(WAKE) { self.wake_ms } else { 0 };
        self.last_ms = self.last_ms.max(now.as_millis()).max(asked);
        self.last_ms
    }
}

/// The new content of the disk, if the line is a sync.
fn synced(line: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Line<'a> {
        // A message from node to node may also have the type "sync", but it has a `dest`.
        dest: Option<IgnoredAny>,
        #[serde(borrow)]
        body: Sync<'a>,
    }
    #[derive(Deserialize)]
    struct Sync<'a> {
        #[serde(rename = "type")]
        kind: &'a str,
        #[serde(borrow)]
        disk: &'a RawValue,
    }
    // Most lines are messages, and need not be parsed here.
    if !line.contains("\"sync\"") {
        return None;
    }
    let line: Line<'_> = serde_json::from_str(line).ok()?;
    let is_ours = line.dest.is_none() && line.body.kind == "sync";
    is_ours.then(|| line.body.disk.get().to_owned())
}

impl<W: Workload> Cluster for Processes<W> {
    fn handle(
        &mut self,
        node: NodeId,
        input: Input,
        clocks: Clocks,
        acts: &mut Vec<Act>,
    ) -> Result<(), Failure> {
        if self.is_over {
            return Ok(());
        }
        let now_ms = self.machines[node.index()].next_time(input, clocks.now);
        let name = self.router.name(node).to_owned();
        let as_line = |it: Incoming| line(&it.src, &name, now_ms, &it.body);
        let mut next = match input {
            Input::Start => Some(self.start(node, now_ms)?),
            Input::Timer(WAKE) => Some(line("c0", &name, now_ms, r#"{"type":"wake"}"#)),
            _ => self.router.incoming(node, input).map(as_line),
        };
        while let Some(line) = next {
            let yielded = self.exchange(node, &line)?;
            self.take(node, &yielded, clocks.now, acts)?;
            next = self.router.released(node).map(as_line);
        }
        Ok(())
    }

    fn is_over(&self) -> bool {
        self.is_over
    }

    fn has_setup(&self) -> bool {
        self.router.has_setup()
    }

    fn unanswered_setup(&self, node: NodeId) -> Option<String> {
        self.router.unanswered_setup(node)
    }

    fn synced(&mut self, node: NodeId, writes: u32) {
        self.machines[node.index()].disk.sync(writes);
    }

    fn crash(&mut self, node: NodeId, undone: u32, loss: DiskLoss) -> u32 {
        if let Some(talker) = self.machines[node.index()].talker.take() {
            self.retire(node, talker);
        }
        self.router.crash(node);
        self.machines[node.index()].disk.crash(undone, loss)
    }

    /// Deletes the value. JSON has no checksum, so a program could not tell a corrupted value from
    /// a good one.
    fn rot(&mut self, node: NodeId, _: u64) {
        self.machines[node.index()].disk.durable = None;
    }

    fn copy(&mut self, message: Slot) -> Slot {
        self.router.copy(message)
    }

    fn forget(&mut self, message: Slot) {
        self.router.forget(message);
    }

    fn message(&self, message: Slot) -> MessageText {
        self.router.message(message)
    }

    fn timer(&self, node: NodeId, timer: Slot) -> String {
        self.router.timer(node, timer)
    }

    fn advice(&self) -> Vec<String> {
        Vec::from_iter(self.router.legend())
    }

    fn operations(&self) -> &dyn Operations {
        &self.router.clients
    }

    fn operations_mut(&mut self) -> &mut dyn Operations {
        &mut self.router.clients
    }
}

impl<W: Workload> Drop for Processes<W> {
    fn drop(&mut self) {
        // This run starts no more nodes, so it needs no process in advance.
        self.is_over = true;
        self.router.keep_traceback(|node| &self.machines[node.index()].words);
        let mut ended = Vec::new();
        for (node, machine) in (0..).map(NodeId).zip(&mut self.machines) {
            let Some(mut talker) = machine.talker.take() else { continue };
            let reset = line("c0", self.router.name(node), machine.last_ms, RESET);
            let is_kept = self.pool.may_reset() && talker.begin_reset(&reset);
            if is_kept { &mut self.spare } else { &mut ended }.push(talker);
        }
        self.pool.end(ended);
        self.pool.give_back(std::mem::take(&mut self.spare));
    }
}
