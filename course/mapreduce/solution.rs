//! A MapReduce coordinator, which assigns tasks and re-executes those that are slow or lost.

//<
use std::collections::BTreeMap;
use std::time::Duration;

//>
use splitbrain::load::Both;
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Time, ms}; //<
//| use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId};
use splitbrain_computing::word_count::{
    File, Job, Message, Request, Response, Status, Task, WordCount, Worker,
};

//<
/// The straggler timeout to use until the first map task has finished.
const INITIAL_TIMEOUT: Duration = ms(10_000);

//>
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Coordinator {
    /// The job in progress.
    progress: Option<Progress>,
    //<
    /// The latest attempt number, which keeps increasing across jobs.
    attempts: u64,
    //>
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Progress {
    client: RequestId,
    job: Job,
    //<
    /// The attempt currently assigned to each worker.
    running: BTreeMap<NodeId, Attempt>,
    /// The worker that has the output of each finished map task.
    outputs: BTreeMap<u16, NodeId>,
    /// The output file of each finished reduce task.
    files: BTreeMap<u16, File>,
    /// The durations of the finished map tasks, in ascending order.
    times: Vec<Duration>,
    //>
    //| files: Vec<File>,
    //| // TODO: track where each task is running, when it started, and where each map output is.
}

//<
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Attempt {
    number: u64,
    task: Task,
    since: Time,
}

//>
impl Node for Coordinator {
    type Api = WordCount;
    type Message = Message;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.role("coordinator");
        //<
        Self { progress: None, attempts: 0 }
        //>
        //| Self { progress: None }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        let Request::Count { job } = request;
        if self.progress.is_some() {
            return cx.reply_error(client, ErrorCode::TEMPORARILY_UNAVAILABLE, "a job is running");
        }
        //<
        let (running, outputs, files, times) = Default::default();
        self.progress = Some(Progress { client, job, running, outputs, files, times });
        //>
        //| self.progress = Some(Progress { client, job, files: Vec::new() });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, worker: NodeId, message: Message) {
        let Message::Report { attempt, status } = message else { return };
        let Some(progress) = &mut self.progress else { return };
        //<
        let now = cx.now();
        if let Some(&assigned) = progress.running.get(&worker) {
            let is_current = attempt == assigned.number;
            if is_current && status == Status::Running {
                return;
            } else if is_current {
                progress.record(worker, assigned.task, status, now.since(assigned.since));
            } else if progress.is_runnable(assigned.task) {
                // The `Run` was lost or is still in flight, or the worker has restarted.
                return cx.send(worker, progress.run_message(assigned));
            }
            progress.running.remove(&worker);
        }
        if progress.files.len() == usize::from(progress.job.reduces()) {
            let files = progress.files.values().cloned().collect();
            cx.reply(progress.client, Response::CountOk { files });
            self.progress = None;
        } else if let Some(task) = progress.next_task(now) {
            // Assign tasks only in response to a report, so that dead workers get no new ones.
            self.attempts += 1;
            let next = Attempt { number: self.attempts, task, since: now };
            progress.running.insert(worker, next);
            cx.send(worker, progress.run_message(next));
        }
        //>
        //| // TODO: this runs only one map task and one reduce task, instead of the whole job.
        //| let (task, sources) = match status {
        //|     Status::Idle => (Task::Map(0), Vec::new()),
        //|     Status::Mapped => (Task::Reduce(0), vec![(0, worker)]),
        //|     Status::Running | Status::Missing(_) => return,
        //|     Status::Reduced(file) => {
        //|         progress.files.push(file);
        //|         cx.reply(progress.client, Response::CountOk { files: progress.files.clone() });
        //|         self.progress = None;
        //|         return;
        //|     }
        //| };
        //| let (attempt, job) = (attempt + 1, progress.job);
        //| cx.send(worker, Message::Run { attempt, task, job, sources });
    }
    //<

    fn show_shapes(&self, _disk: &(), shapes: &mut Shapes) {
        let Some(progress) = &self.progress else { return };
        let symbol = |task| match progress.latest_start(task) {
            _ if progress.is_done(task) => '●',
            Some(_) => '○',
            None => '·',
        };
        let job = progress.job;
        shapes.value("maps", String::from_iter((0..job.maps()).map(Task::Map).map(symbol)));
        shapes
            .value("reduces", String::from_iter((0..job.reduces()).map(Task::Reduce).map(symbol)));
    }
    //>
}

//<
impl Progress {
    /// Records the result of a finished attempt.
    fn record(&mut self, worker: NodeId, task: Task, status: Status, elapsed: Duration) {
        match (task, status) {
            // [dean2004 §3.3] If a task is executed more than once, only the first result is used.
            (Task::Map(map), Status::Mapped) => {
                self.outputs.entry(map).or_insert(worker);
                self.times.insert(self.times.partition_point(|time| *time < elapsed), elapsed);
            }
            (Task::Reduce(reduce), Status::Reduced(file)) => {
                self.files.entry(reduce).or_insert(file);
            }
            // [dean2004 §3.3] Map output is lost with its worker. Finished files are not.
            (_, Status::Missing(lost)) => {
                self.outputs.retain(|map, holder| !lost.contains(&(*map, *holder)));
            }
            _ => {}
        }
    }

    /// Returns an unassigned task or, failing that, one whose attempts are all overdue.
    fn next_task(&self, now: Time) -> Option<Task> {
        let maps = (0..self.job.maps()).map(Task::Map);
        let tasks = maps.chain((0..self.job.reduces()).map(Task::Reduce));
        let mut runnable = tasks.filter(|task| self.is_runnable(*task));
        let unassigned = runnable.clone().find(|task| self.latest_start(*task).is_none());
        // [dean2004 §3.6] Near the end, idle workers run backup tasks. This handles both stragglers
        // and dead workers.
        let median = self.times.get(self.times.len() / 2);
        let timeout = median.map_or(INITIAL_TIMEOUT, |median| *median * 3 / 2);
        let is_straggler =
            |task: &Task| self.latest_start(*task).is_some_and(|at| at + timeout < now);
        unassigned.or_else(|| runnable.find(is_straggler))
    }

    /// Returns whether a task is unfinished and its input is available.
    fn is_runnable(&self, task: Task) -> bool {
        let is_mapped = self.outputs.len() == usize::from(self.job.maps());
        !self.is_done(task) && (is_mapped || matches!(task, Task::Map(_)))
    }

    fn is_done(&self, task: Task) -> bool {
        match task {
            Task::Map(map) => self.outputs.contains_key(&map),
            Task::Reduce(reduce) => self.files.contains_key(&reduce),
        }
    }

    fn latest_start(&self, task: Task) -> Option<Time> {
        self.running
            .values()
            .filter(|attempt| attempt.task == task)
            .map(|attempt| attempt.since)
            .max()
    }

    fn run_message(&self, Attempt { number, task, .. }: Attempt) -> Message {
        let sources = match task {
            Task::Map(_) => Vec::new(),
            Task::Reduce(_) => self.outputs.clone().into_iter().collect(),
        };
        Message::Run { attempt: number, task, job: self.job, sources }
    }
}

//>
fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Worker, Coordinator>>()
}
