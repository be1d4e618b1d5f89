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
//! READ NEXT   talker.rs → pool.rs

use std::collections::{BTreeMap, VecDeque};
use std::ffi::OsString;
use std::fs::File;
use std::hash::Hasher;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use splitbrain_core::workload::{Topology, Workload};
use splitbrain_core::{
    DiskLoss, FaultKind, Fingerprint, Key, MessageText, NodeId, OperationId, Time,
};
use splitbrain_interrupt::Interrupt;
use splitbrain_sim::{
    Act, Clients, Clocks, Cluster, Failure, Input, Judging, Latency, Operations, Recipe,
    RecipeError, Slot, Subject,
};

use crate::answer;
use crate::host::machine::Words;
use crate::host::process::Program;
use crate::host::{HostError, Traceback};
use crate::protocol::{Envelope, Head, Init, shown, with_field};
use crate::service::{Service, Services};

mod pool;
mod talker;

use pool::{Pool, RESET, Unready};
use talker::{Patience, Silence, Talker, Yielded};

/// The maximum real time that a program may take for one line.
const YIELD_MAX: Duration = Duration::from_secs(10);
/// The timer that wakes the program. All other timers deliver answers of services.
const WAKE: Slot = 0;
/// The numbers (`msg_id`) of our own messages to a node.
const INIT_ID: u64 = 1;
const SETUP_ID: u64 = 2;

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
    tracebacks: Tracebacks,
    uses_services: Arc<AtomicBool>,
}

/// The first traceback of each seed's first run that had one.
type Tracebacks = Arc<Mutex<BTreeMap<u64, Traceback>>>;

impl<W: Workload> Lockstep<W> {
    /// Starts the program once, to check that it agrees to lockstep.
    ///
    /// # Errors
    /// When the program cannot be started, or does not agree.
    pub fn new(program: &Path, args: &[OsString], judging: Judging<W>) -> Result<Self, HostError> {
        let found = Program::find(program, args)?.with("PYTHONHASHSEED", "0");
        let pool = Arc::new(Pool::new(found));
        let interrupt = Interrupt::default();
        let patience = Patience { line: YIELD_MAX, interrupt: interrupt.clone(), until: None };
        let mut talker = pool.start()?;
        let mut words = Words::new(None);
        let init = init_line(NodeId(0), 1, 0, 0, None);
        let asked = talker.exchange(init.as_bytes(), &mut words, &patience);
        let supports_reset = talker.can_reset();
        if asked.is_ok() && talker.begin_reset(&line("c0", NodeId(0), 0, RESET)) {
            pool.give_back(vec![talker]);
        } else {
            pool.end(vec![talker]);
        }
        let name = program.display().to_string();
        if let Err(silence) = asked {
            let (_, why) = silence.finding(&init, &words);
            return Err(HostError::Unsupported(format!(
                "{name} does not speak lockstep (see 'splitbrain view reference/lockstep'): {why}"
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
            tracebacks: Tracebacks::default(),
            uses_services: Arc::default(),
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
    #[doc(hidden)]
    pub fn uses_services(&self) -> bool {
        self.uses_services.load(Ordering::Relaxed)
    }

    /// The first traceback that a node wrote in the cluster with this seed. Without a seed: in the
    /// cluster with the lowest seed that has one.
    pub fn traceback(&self, seed: Option<u64>) -> Option<Traceback> {
        let all = self.tracebacks.lock().unwrap_or_else(PoisonError::into_inner);
        seed.map_or_else(|| all.values().next(), |seed| all.get(&seed)).cloned()
    }

    fn processes(&self, recipe: &Recipe, afresh: bool) -> Result<Box<dyn Cluster>, RecipeError> {
        if recipe.faults.iter().any(|injection| injection.fault.kind() == FaultKind::Lie) {
            let why = "only a node in Rust can be made to lie: leave out the fault 'lie'";
            return Err(RecipeError::Config(why.into()));
        }
        let key = recipe.key().derive(PROCESSES);
        let machines = NodeId::all(recipe.config.nodes).map(|node| {
            let log = self.log_dir.as_ref().map(|folder| {
                std::fs::create_dir_all(folder)?;
                File::create(folder.join(format!("{node}.log")))
            });
            let log = log.transpose().map_err(|error| {
                RecipeError::Config(format!("could not make the log of {node}: {error}"))
            })?;
            Ok(Machine::new(log))
        });
        let clients = Clients::new(recipe, self.judging, &[])?;
        let interrupt = self.interrupt.clone();
        let until = interrupt.is_set().then(|| self.pool.until());
        Ok(Box::new(Processes {
            pool: Arc::clone(&self.pool),
            patience: Patience { line: self.patience, interrupt, until },
            afresh,
            spare: Vec::new(),
            is_over: false,
            machines: machines.collect::<Result<_, RecipeError>>()?,
            clients: if self.learning { clients.learning() } else { clients },
            messages: BTreeMap::new(),
            next_message: 0,
            services: Services::new(key.derive(0).rng()),
            latency: recipe.config.links.latency,
            topology: recipe.config.topology,
            key: key.derive(1),
            seed: recipe.seed,
            first_traceback: None,
            tracebacks: Arc::clone(&self.tracebacks),
            uses_services: Arc::clone(&self.uses_services),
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

/// The number of the random stream for processes and services. The simulator's own streams have
/// small numbers.
const PROCESSES: u64 = 1_000;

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
    clients: Clients<W>,
    /// The bodies of the messages in flight.
    messages: BTreeMap<Slot, String>,
    next_message: Slot,
    services: Services,
    latency: Latency,
    topology: Topology,
    key: Key,
    seed: u64,
    /// The node that wrote a traceback first.
    first_traceback: Option<NodeId>,
    tracebacks: Tracebacks,
    uses_services: Arc<AtomicBool>,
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
    /// The answers of services in flight, by their timers.
    answers: BTreeMap<Slot, (Service, String)>,
    /// Whether the node has not answered the setup message yet.
    owes_setup: bool,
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

fn protocol(id: &'static str, sentence: impl Into<String>) -> Failure {
    Failure::Protocol(id, sentence.into())
}

impl<W: Workload> Processes<W> {
    fn count(&self) -> u16 {
        u16::try_from(self.machines.len()).unwrap_or(u16::MAX)
    }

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
        let count = self.count();
        let machine = &mut self.machines[node.index()];
        machine.is_used = talker.is_used();
        machine.talker = Some(talker);
        machine.input_hash = Fingerprint::default();
        machine.words.restart();
        machine.boots += 1;
        let seed = self.key.derive(u64::from(node.0)).at(machine.boots) >> 16;
        Ok(init_line(node, count, now_ms, seed, machine.disk.durable.as_deref()))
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
        if machine.words.has_traceback() {
            self.first_traceback.get_or_insert(node);
        }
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
        let is_kept =
            self.pool.may_reset() && talker.begin_reset(&line("c0", node, last_ms, RESET));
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

    /// Translates an input of the simulator into a line for the program; `None` if the program gets
    /// no line.
    fn line(&mut self, node: NodeId, input: Input, now_ms: u64) -> Result<Option<String>, Failure> {
        let say = |src: &str, body: &str| Ok(Some(line(src, node, now_ms, body)));
        match input {
            Input::Start => self.start(node, now_ms).map(Some),
            Input::Setup => match W::setup(node, self.count(), self.topology) {
                Some(request) => {
                    self.machines[node.index()].owes_setup = true;
                    say("c0", &with_id(&request, SETUP_ID))
                }
                None => Ok(None),
            },
            Input::Request(operation) => {
                let client = self.clients.history().operations[operation.index()].process;
                let request = self.clients.request(operation);
                say(&client.to_string(), &with_id(request, u64::from(operation.0) + 1))
            }
            Input::Message { from, message, keep } => {
                let body = match keep {
                    true => self.messages.get(&message).cloned(),
                    false => self.messages.remove(&message),
                };
                body.map_or(Ok(None), |body| say(&from.to_string(), &body))
            }
            Input::Timer(WAKE) => say("c0", r#"{"type":"wake"}"#),
            Input::Timer(slot) => match self.machines[node.index()].answers.remove(&slot) {
                Some((service, body)) => say(service.name(), &body),
                None => Ok(None),
            },
        }
    }

    /// Translates a line of the program into an action for the simulator; `None` if there is
    /// nothing to do.
    fn act(&mut self, node: NodeId, line: &str) -> Result<Option<Act>, Failure> {
        let malformed = |error: crate::protocol::Malformed| {
            protocol("PROTO-MALFORMED", format!("{node}: {error}"))
        };
        let envelope = Envelope::parse(line.as_bytes()).map_err(malformed)?;
        let body = envelope.body.get();
        if let Ok(to) = envelope.dest.parse::<NodeId>() {
            return Ok(Some(self.send(to, body)));
        }
        if let Some(service) = Service::named(&envelope.dest) {
            self.uses_services.store(true, Ordering::Relaxed);
            let answer = self.services.handle(service, &envelope.src, body);
            return Ok(Some(self.answer_later(node, service, answer)));
        }
        let head = envelope.head().map_err(malformed)?;
        if envelope.dest == "c0" {
            let expected = match head.in_reply_to {
                Some(INIT_ID) => "init_ok",
                Some(SETUP_ID) => {
                    self.machines[node.index()].owes_setup = false;
                    return Ok(None);
                }
                _ => return Ok(None),
            };
            return if head.kind == expected {
                Ok(None)
            } else {
                Err(protocol(
                    "NODE-REPLY-WRONG",
                    format!("{node}: it answered `init` with `{}`", shown(body.as_bytes())),
                ))
            };
        }
        self.reply(node, &envelope.dest, &head, body).map(Some)
    }

    fn send(&mut self, to: NodeId, body: &str) -> Act {
        let (hash, _) = Fingerprint::of(body);
        let message = self.next_message;
        self.next_message += 1;
        self.messages.insert(message, body.into());
        Act::Send { to, message, hash, bytes: body.len() as u64, source: None }
    }

    /// Schedules the answer of a service after the latency of two messages. The answer is a timer
    /// of the node, so that a crash loses it.
    fn answer_later(&mut self, node: NodeId, service: Service, answer: String) -> Act {
        let answers = &mut self.machines[node.index()].answers;
        let timer = (WAKE + 1..).find(|slot| !answers.contains_key(slot)).unwrap_or(Slot::MAX);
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
                format!("{node}: its message to {dest} answers nothing: `{what}`")
            } else {
                format!("{node}: it sent `{what}` to {dest:?}, and there is no such node")
            };
            return Err(protocol(id, sentence));
        };
        if asked.process.to_string() != dest {
            let client = asked.process;
            let sentence =
                format!("{node}: it answers message {} of {client} to {dest}", number + 1);
            return Err(protocol("PROTO-REPLY", sentence));
        }
        let answer = answer::read::<W>(&asked.request, head, body)
            .map_err(|why| protocol("NODE-REPLY-WRONG", format!("{node}: {why}")))?;
        let (hash, _) = Fingerprint::of(body);
        let operation = u32::try_from(number).ok().map(OperationId);
        let (answer, kind) = self.clients.keep(answer);
        Ok(Act::Reply { operation, answer, kind, hash, source: None })
    }
}

/// A line for the program.
fn line(src: &str, dest: NodeId, now_ms: u64, body: &str) -> String {
    format!("{{\"src\":\"{src}\",\"dest\":\"{dest}\",\"now_ms\":{now_ms},\"body\":{body}}}\n")
}

fn with_id(request: &impl serde::Serialize, msg_id: u64) -> String {
    with_field(serde_json::to_string(request).unwrap_or_else(|_| "{}".into()), "msg_id", msg_id)
}

/// The `init` line for a node, with the content of its disk.
fn init_line(node: NodeId, count: u16, now_ms: u64, seed: u64, disk: Option<&str>) -> String {
    let init = Init {
        msg_id: INIT_ID,
        node_id: node.to_string(),
        node_ids: NodeId::all(count).map(|node| node.to_string()).collect(),
        lockstep: true,
        seed: Some(seed),
    };
    let mut body = serde_json::to_string(&init).unwrap_or_default();
    if let Some(disk) = disk {
        body.pop();
        body += &format!(",\"disk\":{disk}}}");
    }
    line("c0", node, now_ms, &body)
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
            answers: BTreeMap::new(),
            owes_setup: false,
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
        let Some(line) = self.line(node, input, now_ms)? else { return Ok(()) };
        let Yielded { lines, wake_ms } = self.exchange(node, &line)?;
        for line in &lines {
            match synced(line) {
                Some(value) => {
                    self.machines[node.index()].disk.unsynced.push_back(value);
                    acts.extend([Act::Write { writes: 1 }, Act::Sync { writes: 1 }]);
                }
                None => acts.extend(self.act(node, line)?),
            }
        }
        self.machines[node.index()].wake_ms = wake_ms.unwrap_or(0);
        acts.push(match wake_ms {
            None => Act::CancelTimer(WAKE),
            Some(wake_ms) => {
                let wake = Time::ZERO + Duration::from_millis(wake_ms);
                let after = wake.as_nanos().saturating_sub(clocks.now.as_nanos());
                Act::SetTimer { timer: WAKE, low: after, high: after }
            }
        });
        Ok(())
    }

    fn is_over(&self) -> bool {
        self.is_over
    }

    fn has_setup(&self) -> bool {
        W::setup(NodeId(0), self.count(), self.topology).is_some()
    }

    fn unanswered_setup(&self, node: NodeId) -> Option<String> {
        let setup = || W::setup(node, self.count(), self.topology);
        let is_owed = self.machines[node.index()].owes_setup;
        is_owed.then(setup)?.map(|request| W::describe_request(&request))
    }

    fn synced(&mut self, node: NodeId, writes: u32) {
        self.machines[node.index()].disk.sync(writes);
    }

    fn crash(&mut self, node: NodeId, undone: u32, loss: DiskLoss) -> u32 {
        if let Some(talker) = self.machines[node.index()].talker.take() {
            self.retire(node, talker);
        }
        let machine = &mut self.machines[node.index()];
        machine.answers.clear();
        machine.owes_setup = false;
        machine.disk.crash(undone, loss)
    }

    /// Deletes the value. JSON has no checksum, so a program could not tell a corrupted value from
    /// a good one.
    fn rot(&mut self, node: NodeId, _: u64) {
        self.machines[node.index()].disk.durable = None;
    }

    fn copy(&mut self, message: Slot) -> Slot {
        let Some(body) = self.messages.get(&message).cloned() else { return message };
        let copy = self.next_message;
        self.next_message += 1;
        self.messages.insert(copy, body);
        copy
    }

    fn forget(&mut self, message: Slot) {
        self.messages.remove(&message);
    }

    fn message(&self, message: Slot) -> MessageText {
        let Some(body) = self.messages.get(&message) else { return MessageText::default() };
        let label = Head::parse(body).map_or_else(|_| "message".into(), |it| it.kind.into_owned());
        MessageText { label, body: body.clone() }
    }

    fn timer(&self, node: NodeId, timer: Slot) -> String {
        match self.machines[node.index()].answers.get(&timer) {
            Some((service, _)) => format!("answer of {}", service.name()),
            None => "wake".into(),
        }
    }

    fn operations(&self) -> &dyn Operations {
        &self.clients
    }

    fn operations_mut(&mut self) -> &mut dyn Operations {
        &mut self.clients
    }
}

impl<W: Workload> Drop for Processes<W> {
    fn drop(&mut self) {
        // This run starts no more nodes, so it needs no process in advance.
        self.is_over = true;
        let of = |node: NodeId| self.machines[node.index()].words.traceback(&node.to_string());
        if let Some(traceback) = self.first_traceback.and_then(of) {
            let mut all = self.tracebacks.lock().unwrap_or_else(PoisonError::into_inner);
            all.entry(self.seed).or_insert(traceback);
        }
        let mut ended = Vec::new();
        for (node, machine) in (0..).map(NodeId).zip(&mut self.machines) {
            let Some(mut talker) = machine.talker.take() else { continue };
            let reset = line("c0", node, machine.last_ms, RESET);
            let is_kept = self.pool.may_reset() && talker.begin_reset(&reset);
            if is_kept { &mut self.spare } else { &mut ended }.push(talker);
        }
        self.pool.end(ended);
        self.pool.give_back(std::mem::take(&mut self.spare));
    }
}
