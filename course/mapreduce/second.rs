//! A MapReduce coordinator that monitors its workers, like the master in the paper.
//!
//! It has no task table and never reads the clock. Reports update each worker's state, from which a
//! periodic timer derives the remaining work. An unresponsive worker's task and output are ignored
//! until it reports again, so they are re-executed before a reduce task finds them missing.
//! Attempts are numbered per worker, and stragglers are measured against the fastest task instead
//! of the median.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::load::Both;
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, ms};
use splitbrain_computing::word_count::{
    File, Job, Message, Request, Response, Status, Task, WordCount, Worker,
};

/// The length of a tick. All other times are in ticks.
const TICK_MS: u64 = 50;
/// A worker is suspected of having failed after it misses three reports in a row.
const SUSPECT_AFTER: u32 = 14;
const RESEND_EVERY: u32 = 6;
/// The longest that a task can take on a healthy worker.
const LONGEST_TASK: u32 = 72;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Coordinator {
    workers: BTreeMap<NodeId, WorkerState>,
    progress: Option<Progress>,
    /// The shortest time that a task has taken.
    fastest: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Progress {
    client: RequestId,
    job: Job,
    files: BTreeMap<u16, File>,
}

/// What the coordinator knows about a worker.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct WorkerState {
    attempt: u64,
    assignment: Option<Assignment>,
    outputs: BTreeSet<u16>,
    silent_ticks: u32,
    /// How long its last attempt ran. Fast workers get tasks first.
    last_duration: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Assignment {
    task: Task,
    sources: Vec<(u16, NodeId)>,
    age: u32,
    confirmed: bool,
}

impl Coordinator {
    fn alive(&self) -> impl Iterator<Item = (NodeId, &WorkerState)> {
        let all = self.workers.iter().map(|(&id, state)| (id, state));
        all.filter(|(_, state)| state.silent_ticks < SUSPECT_AFTER)
    }

    /// Returns the age of the most recent attempt at `task` on a live worker.
    fn youngest(&self, task: Task) -> Option<u32> {
        let assignments = self.alive().filter_map(|(_, state)| state.assignment.as_ref());
        assignments
            .filter(|assignment| assignment.task == task)
            .map(|assignment| assignment.age)
            .min()
    }

    /// Returns the current phase's unfinished tasks and the map outputs that they need.
    fn phase(&self, progress: &Progress) -> (Vec<Task>, Vec<(u16, NodeId)>) {
        let mut holders = BTreeMap::new();
        for (id, state) in self.alive() {
            holders.extend(state.outputs.iter().map(|&map| (map, id)));
        }
        let maps = (0..progress.job.maps()).filter(|map| !holders.contains_key(map));
        let maps: Vec<_> = maps.map(Task::Map).collect();
        if !maps.is_empty() {
            return (maps, Vec::new());
        }
        let reduces = (0..progress.job.reduces()).filter(|n| !progress.files.contains_key(n));
        (reduces.map(Task::Reduce).collect(), holders.into_iter().collect())
    }

    /// Assigns tasks to idle workers: unassigned tasks first, then backups for stragglers.
    fn assign(&mut self) {
        let Some(progress) = &self.progress else { return };
        let (mut tasks, sources) = self.phase(progress);
        let timeout = self.fastest * 7 / 4 + 2;
        tasks.retain(|&task| self.youngest(task).is_none_or(|age| age > timeout));
        tasks.sort_by_key(|&task| self.youngest(task).is_some());
        let free = self.alive().filter(|(_, state)| state.assignment.is_none());
        let free: BTreeSet<_> = free.map(|(id, state)| (state.last_duration, id)).collect();
        for (task, (_, id)) in tasks.into_iter().zip(free) {
            let state = self.workers.entry(id).or_default();
            let sources = sources.clone();
            state.attempt += 1;
            state.assignment = Some(Assignment { task, sources, age: 0, confirmed: false });
        }
    }

    /// Records the result of a worker's current attempt.
    fn record_result(&mut self, worker: NodeId, status: Status) {
        let state = self.workers.entry(worker).or_default();
        let (Some(assignment), Some(progress)) = (state.assignment.take(), &mut self.progress)
        else {
            return;
        };
        match (assignment.task, status) {
            (Task::Map(map), Status::Mapped) => {
                state.outputs.insert(map);
            }
            (Task::Reduce(reduce), Status::Reduced(file)) => {
                progress.files.insert(reduce, file);
            }
            (_, Status::Missing(sources)) => {
                for (map, holder) in sources {
                    self.workers.entry(holder).or_default().outputs.remove(&map);
                }
                return;
            }
            _ => return,
        }
        state.last_duration = assignment.age;
        self.fastest = self.fastest.min(assignment.age);
    }

    fn reply_if_done(&mut self, cx: &mut Context<Self>) {
        let done = self
            .progress
            .take_if(|progress| progress.files.len() == usize::from(progress.job.reduces()));
        let Some(Progress { client, files, .. }) = done else { return };
        cx.reply(client, Response::CountOk { files: files.into_values().collect() });
        for state in self.workers.values_mut() {
            state.assignment = None;
            state.outputs.clear();
        }
    }
}

impl Node for Coordinator {
    type Api = WordCount;
    type Message = Message;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.role("coordinator");
        let workers =
            cx.part("worker").into_iter().map(|id| (id, WorkerState::default())).collect();
        Self { workers, progress: None, fastest: LONGEST_TASK }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        let Request::Count { job } = request;
        if self.progress.is_some() {
            return cx.reply_error(client, ErrorCode::TEMPORARILY_UNAVAILABLE, "a job is running");
        }
        self.progress = Some(Progress { client, job, files: BTreeMap::new() });
        self.on_timer(cx, ());
    }

    fn on_message(&mut self, cx: &mut Context<Self>, worker: NodeId, message: Message) {
        let Message::Report { attempt, status } = message else { return };
        let state = self.workers.entry(worker).or_default();
        state.silent_ticks = 0;
        if status == Status::Idle {
            // The worker has restarted. If the report is merely stale, some work is repeated.
            state.outputs.clear();
        }
        let Some(assignment) = &mut state.assignment else { return };
        assignment.confirmed = attempt == state.attempt;
        if assignment.confirmed && status != Status::Running {
            self.record_result(worker, status);
            self.reply_if_done(cx);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        let Some(Progress { job, .. }) = self.progress else { return };
        self.assign();
        for (&id, state) in &mut self.workers {
            state.silent_ticks += 1;
            let Some(assignment) = &mut state.assignment else { continue };
            if !assignment.confirmed && assignment.age.is_multiple_of(RESEND_EVERY) {
                let (attempt, sources) = (state.attempt, assignment.sources.clone());
                cx.send(id, Message::Run { attempt, task: assignment.task, job, sources });
            }
            assignment.age += 1;
        }
        cx.set_timer((), ms(TICK_MS));
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Worker, Coordinator>>()
}
