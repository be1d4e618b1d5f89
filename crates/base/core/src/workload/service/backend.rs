//! The backend that the `service` workload provides: a server with several cores and a queue.

use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use super::{Message, Request, Response, Service};
use crate::{Context, ErrorCode, Given, Node, NodeId, RequestId, Shapes, Time, ms, us};

/// A server that executes one request per core and keeps the rest in a FIFO queue.
///
/// It serves both gateways and clients, and cannot tell whether a caller has stopped waiting.
///
/// Its parameters are visible only to nodes in the `backend` part:
///
/// | Parameter | Meaning | Default |
/// |---|---|---|
/// | `backend.cores` | maximum number of concurrent requests | 1 |
/// | `backend.work-us` | mean service time, in microseconds | 20,000 |
/// | `backend.constant` | 1 for constant service times, 0 for exponential ones | 0 |
/// | `backend.queue` | queue capacity, beyond which requests are rejected | unlimited |
/// | `backend.failing` | which backend (from 1) rejects all requests during an outage | none |
/// | `backend.fails-at-ms`, `backend.fails-ms` | the outage's start and duration | whole run |
///
/// It reports the gauge `queue`, and counts requests as `asked`, `refused`, `waited` (all cores
/// were busy) and `finished`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Backend {
    /// The job of each core. The number of a core is the timer of its work.
    cores: Vec<Option<Job>>,
    queue: VecDeque<Job>,
    last_write: Option<u32>,
    work: Duration,
    is_constant: bool,
    queue_max: u64,
    /// The beginning and the end of the time in which it refuses everything.
    fails: Option<(Time, Time)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Job {
    /// `None` if a client has asked directly.
    gateway: Option<NodeId>,
    id: RequestId,
    request: Request,
}

impl Given for Backend {
    const PART: &'static str = "backend";
    const BESIDE: &'static str = "gateway";
}

impl Node for Backend {
    type Api = Service;
    type Message = Message;
    type Timer = usize;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        const CORES_MAX: u64 = 10_000;
        /// Longer than any run, and short enough to be added to a time.
        const EVER_MS: u64 = 1 << 40;
        let place = cx.part(Self::PART).iter().position(|node| *node == cx.id());
        let is_failing =
            place.is_some_and(|at| cx.parameter("backend.failing", 0) == at as u64 + 1);
        let span = |name, usual| ms(cx.parameter(name, usual).min(EVER_MS));
        let from = Time::ZERO + span("backend.fails-at-ms", 0);
        Self {
            cores: (0..cx.parameter("backend.cores", 1).clamp(1, CORES_MAX))
                .map(|_| None)
                .collect(),
            queue: VecDeque::new(),
            last_write: None,
            work: us(cx.parameter("backend.work-us", 20_000).min(EVER_MS)),
            is_constant: cx.parameter("backend.constant", 0) > 0,
            queue_max: cx.parameter("backend.queue", u64::MAX),
            fails: is_failing.then(|| (from, from + span("backend.fails-ms", EVER_MS))),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.on_job(cx, Job { gateway: None, id, request });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        if let Message::Ask { id, request } = message {
            self.on_job(cx, Job { gateway: Some(from), id, request });
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, core: usize) {
        let Some(Job { gateway, id, request }) = self.cores[core].take() else { return };
        let response = Response::new(request, cx.id(), self.last_write);
        if let Request::Write { id, .. } = request {
            let (write, me) = (u64::from(id), u64::from(cx.id().0) + 1);
            cx.agree("one backend per write: n{value} executes write {subject}", write, me);
            self.last_write = Some(id);
        }
        cx.count("finished", 1);
        match gateway {
            Some(gateway) => cx.send(gateway, Message::Answer { id, response }),
            None => cx.reply(id, response),
        }
        if let Some(job) = self.queue.pop_front() {
            cx.gauge("queue", self.queue.len());
            self.begin(cx, core, job);
        }
    }

    fn show_shapes(&self, (): &(), shapes: &mut Shapes) {
        shapes.value("busy", format_args!("{} of {}", self.busy(), self.cores.len()));
        shapes.value("queue", self.queue.len());
    }
}

impl Backend {
    fn on_job(&mut self, cx: &mut Context<Self>, job: Job) {
        cx.count("asked", 1);
        let is_failing = self.fails.is_some_and(|(from, to)| (from..to).contains(&cx.now()));
        match self.cores.iter().position(Option::is_none) {
            Some(core) if !is_failing => self.begin(cx, core, job),
            None if !is_failing && (self.queue.len() as u64) < self.queue_max => {
                self.queue.push_back(job);
                cx.count("waited", 1);
                cx.gauge("queue", self.queue.len());
            }
            _ => {
                cx.count("refused", 1);
                match job.gateway {
                    Some(gateway) => cx.send(gateway, Message::Refused { id: job.id }),
                    None => cx.reply_error(job.id, ErrorCode::TEMPORARILY_UNAVAILABLE, ""),
                }
            }
        }
    }

    fn begin(&mut self, cx: &mut Context<Self>, core: usize, job: Job) {
        self.cores[core] = Some(job);
        let takes = if self.is_constant { self.work } else { cx.exponential(self.work) };
        cx.work(core, takes);
    }

    fn busy(&self) -> usize {
        self.cores.iter().flatten().count()
    }
}

impl fmt::Debug for Backend {
    /// Shows only job counts, because a queue may hold thousands and is printed after every event.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Backend")
            .field("busy", &self.busy())
            .field("queue", &self.queue.len())
            .field("last_write", &self.last_write)
            .finish_non_exhaustive()
    }
}
