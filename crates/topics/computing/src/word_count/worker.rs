//! The provided worker, which runs one task at a time and serves its map output to other workers.
//!
//! Reports are periodic and describe the worker's current state, so losing one only causes a delay.
//! The worker trusts the coordinator, and does not check that a reduce task's sources are complete.
//! It loses all state in a crash.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use splitbrain_core::{Context, ErrorCode, Given, Node, NodeId, RequestId, Shapes, ms};

use super::message::{Message, Shuffle, Source, Status};
use super::{Counts, File, Job, Request, Task, WordCount, text};

const HEARTBEAT: Duration = ms(200);
/// How many times a reduce task tries each source, and the interval between tries.
const FETCHES: u8 = 10;
const REFETCH: Duration = ms(50);

/// A node in the `worker` part, which reports to the `coordinator` part.
///
/// A task takes 80% to 120% of the `worker.task-ms` parameter (1,000 by default). The `tasks`
/// counter records how many attempts started computing.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Worker {
    attempt: u64,
    task: Option<(Job, Task)>,
    status: Status,
    input: Input,
    /// The output of each map task, partitioned by reduce task.
    outputs: BTreeMap<(Job, u16), Vec<Counts>>,
}

/// The input of a reduce task.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct Input {
    wanted: BTreeMap<NodeId, Vec<u16>>,
    fetches: u8,
    fetched: Vec<u16>,
    counts: Counts,
}

/// The timers of a worker.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    Heartbeat,
    Fetch,
    Work,
}

impl Given for Worker {
    const PART: &'static str = "worker";
    const BESIDE: &'static str = "coordinator";
}

impl Node for Worker {
    type Api = WordCount;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let (input, outputs) = (Input::default(), BTreeMap::new());
        let worker = Self { attempt: 0, task: None, status: Status::Idle, input, outputs };
        worker.report(cx);
        worker
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "ask the coordinator");
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Run { attempt, task, job, sources } if attempt > self.attempt => {
                self.attempt = attempt;
                self.on_run(cx, job, task, sources);
            }
            Message::Shuffle(fetch) if fetch.found.is_none() => self.on_fetch(cx, from, fetch),
            Message::Shuffle(answer) => self.on_fetched(cx, from, answer),
            Message::Run { .. } | Message::Report { .. } => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match (timer, self.task) {
            (Timer::Heartbeat, _) => self.report(cx),
            (Timer::Fetch, Some((job, Task::Reduce(reduce)))) => self.fetch(cx, job, reduce),
            (Timer::Work, Some((job, Task::Map(map)))) => {
                self.outputs.insert((job, map), text::map(job, map));
                self.end(cx, Status::Mapped);
            }
            (Timer::Work, Some((job, Task::Reduce(reduce)))) => {
                let Input { fetched: maps, counts, .. } = std::mem::take(&mut self.input);
                self.end(cx, Status::Reduced(File { job, reduce, maps, counts }));
            }
            (Timer::Fetch | Timer::Work, _) => {}
        }
    }

    fn show_shapes(&self, (): &(), shapes: &mut Shapes) {
        let task = match (self.task, &self.status) {
            (Some((_, task)), Status::Running) => format!("{task:?}"),
            (Some((_, task)), Status::Missing(_)) => format!("{task:?} failed"),
            _ => "idle".into(),
        };
        shapes.value("task", task);
        let maps: Vec<String> = self.maps().iter().map(u16::to_string).collect();
        shapes.value("map output", maps.join(" "));
    }
}

impl Worker {
    fn on_run(&mut self, cx: &mut Context<Self>, job: Job, task: Task, sources: Vec<Source>) {
        let exists = match task {
            Task::Map(map) => map < job.maps(),
            Task::Reduce(reduce) => reduce < job.reduces(),
        };
        cx.always(exists, "the task number is in range (tasks are numbered from 0)");
        (self.task, self.status) = (Some((job, task)), Status::Running);
        self.input = Input::default();
        cx.cancel_timer(Timer::Work);
        match task {
            Task::Reduce(reduce) if !sources.is_empty() => {
                for (map, worker) in sources {
                    self.input.wanted.entry(worker).or_default().push(map);
                }
                self.fetch(cx, job, reduce);
            }
            _ => Self::compute(cx),
        }
    }

    /// Asks the sources that have not answered, or gives up.
    fn fetch(&mut self, cx: &mut Context<Self>, job: Job, reduce: u16) {
        if self.input.fetches == FETCHES {
            let silent = self.input.wanted.iter();
            let missing = silent.flat_map(|(worker, maps)| maps.iter().map(|map| (*map, *worker)));
            return self.end(cx, Status::Missing(missing.collect()));
        }
        self.input.fetches += 1;
        for (worker, maps) in self.input.wanted.clone() {
            cx.send(worker, Message::Shuffle(Shuffle { job, reduce, maps, found: None }));
        }
        cx.set_timer(Timer::Fetch, REFETCH);
    }

    fn on_fetch(&self, cx: &mut Context<Self>, from: NodeId, fetch: Shuffle) {
        let (mut counts, mut lacking) = (Counts::new(), Vec::new());
        for &map in &fetch.maps {
            let output = self.outputs.get(&(fetch.job, map));
            match output.and_then(|parts| parts.get(usize::from(fetch.reduce))) {
                Some(part) => text::reduce(&mut counts, part),
                None => lacking.push(map),
            }
        }
        cx.send(from, Message::Shuffle(Shuffle { found: Some((counts, lacking)), ..fetch }));
    }

    fn on_fetched(&mut self, cx: &mut Context<Self>, from: NodeId, answer: Shuffle) {
        let is_wanted = self.task == Some((answer.job, Task::Reduce(answer.reduce)))
            && self.input.wanted.get(&from) == Some(&answer.maps);
        let Some((counts, lacking)) = answer.found.filter(|_| is_wanted) else { return };
        self.input.fetched.extend(answer.maps.iter().filter(|map| !lacking.contains(map)));
        text::reduce(&mut self.input.counts, &counts);
        if !lacking.is_empty() {
            // Keep going until the last retry, so that one report lists all missing sources.
            self.input.wanted.insert(from, lacking);
            return;
        }
        self.input.wanted.remove(&from);
        if self.input.wanted.is_empty() {
            Self::compute(cx);
        }
    }

    fn compute(cx: &mut Context<Self>) {
        let takes = ms(cx.parameter("worker.task-ms", 1_000)) * (80 + cx.choose(41)) / 100;
        cx.cancel_timer(Timer::Fetch);
        cx.count("tasks", 1);
        cx.work(Timer::Work, takes);
    }

    fn end(&mut self, cx: &mut Context<Self>, status: Status) {
        (self.status, self.input) = (status, Input::default());
        self.report(cx);
    }

    fn report(&self, cx: &mut Context<Self>) {
        for to in cx.part(Self::BESIDE) {
            cx.send(to, Message::Report { attempt: self.attempt, status: self.status.clone() });
        }
        cx.set_timer(Timer::Heartbeat, HEARTBEAT);
    }

    /// Returns the map tasks in the latest job whose output this worker holds.
    fn maps(&self) -> Vec<u16> {
        let latest = self.task.map(|(job, _)| job);
        self.outputs.keys().filter(|(job, _)| Some(*job) == latest).map(|(_, map)| *map).collect()
    }
}

impl fmt::Debug for Worker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Worker");
        fields.field("attempt", &self.attempt).field("status", &self.status);
        fields.field("outputs", &self.maps()).finish()
    }
}
