//! Diskless Viewstamped Replication (Liskov and Cowling 2012).
//!
//! The primary of each view orders the requests, and a view change replaces a primary that stops
//! responding. A restarted node recovers its state from the others, using crash vectors (Michael,
//! Ports, Sharma and Szekeres 2017).

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::Workload;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};
use splitbrain_replicas::diskless::{Diskless, Restart};

/// The interval between heartbeats.
const TICK: Duration = ms(100);
/// How long a node waits to hear from the primary before it starts a view change.
const VIEW_TIMEOUT: Duration = ms(400);

/// A replica's state, all of which is lost in a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Replica {
    status: Status,
    view: u64,
    /// The last view in which the status was normal, which is the view that the log comes from. //<
    normal_view: u64, //<
    log: Vec<Entry>,
    /// The number of entries that have been executed.
    committed: usize,
    store: BTreeMap<u64, u64>,
    /// The log length that each backup has acknowledged in this view. Only the primary uses this.
    confirmed: BTreeMap<NodeId, usize>,
    /// The client requests that are waiting to commit, by log index. Only the primary uses this.
    waiting: BTreeMap<usize, RequestId>,
    /// The crash vector: the highest known boot number of each node, by `NodeId::index`.
    boots: Vec<u64>,
    /// The reports collected for the current view change or recovery. //<
    reports: BTreeMap<NodeId, Report>, //<
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Status {
    #[default]
    Normal,
    ViewChange, //<
    Recovering, //<
}

/// A request, and the view in which it was appended.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Entry(u64, Request);

//<
/// A replica's log, and the last view in which its status was normal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Report {
    normal_view: u64,
    log: Vec<Entry>,
}

//>
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Message {
    /// Replicates the log from index `after` onwards. With no entries, it serves as a heartbeat.
    Prepare { view: u64, after: usize, entries: Vec<Entry>, committed: usize },
    /// Acknowledges the first `length` entries of the primary's log.
    PrepareOk { view: u64, length: usize },
    /// Sends the whole log to a backup that has not acknowledged anything in this view.
    StartView { view: u64, log: Vec<Entry> },
    //<
    /// Announces that the sender has stopped taking part in views before `view`.
    StartViewChange { view: u64 },
    /// Like `StartViewChange`, but goes to the new primary and includes the sender's log.
    DoViewChange { view: u64, report: Report },
    /// Requests the current state after a restart.
    Recovery,
    /// The response to `Recovery`. A node only sends it while its status is normal.
    RecoveryResponse(Report),
    //>
}

/// A message and its sender's crash vector.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Envelope {
    message: Message,
    boots: Vec<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    /// Fires every `TICK` on every node.
    Tick,
    /// Fires when this node has not heard from a primary for `VIEW_TIMEOUT`.
    ViewTimeout,
}

impl Node for Replica {
    type Api = LinKv;
    type Message = Envelope;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self::empty(cx);
        node.enter_view(cx, 0, Vec::new());
        node.confirmed = cx.peers().map(|peer| (peer, 0)).collect();
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        if !self.is_primary(cx) {
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not the primary");
        }
        let after = self.log.len();
        self.waiting.insert(after, id);
        self.log.push(Entry(self.view, request));
        self.broadcast(cx, self.prepare(after));
        self.commit(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, envelope: Envelope) {
        //<
        self.merge_crash_vector(&envelope.boots);
        // [michael2017 §4.2] Ignore messages from before the sender's latest restart, because it
        // may have forgotten what it promised in them.
        if envelope.boots[from.index()] < self.boots[from.index()] {
            return;
        }
        if self.status == Status::Recovering {
            return self.recover(cx, from, envelope);
        }
        //>
        //| // TODO 4: compare `envelope.boots` with `self.boots`.
        match envelope.message {
            Message::Prepare { view, after, entries, committed } if self.is_normal_in(view) => {
                if let Some(known) = self.log.len().checked_sub(after) {
                    self.log.extend(entries.into_iter().skip(known));
                }
                self.execute(cx, committed);
                self.acknowledge(cx);
            }
            Message::PrepareOk { view, length } if self.is_normal_in(view) => {
                let confirmed = self.confirmed.entry(from).or_default();
                *confirmed = length.max(*confirmed);
                self.commit(cx);
            }
            //<
            Message::StartView { view, log } if view >= self.view => {
                // A delayed duplicate must not erase entries that this node has since acknowledged.
                if !self.is_normal_in(view) {
                    self.enter_view(cx, view, log);
                }
                self.acknowledge(cx);
            }
            Message::StartViewChange { view } => self.start_view_change(cx, view),
            Message::DoViewChange { view, report } => {
                self.start_view_change(cx, view);
                self.on_report(cx, from, view, report);
            }
            Message::Recovery if self.status == Status::Normal => {
                self.send(cx, from, Message::RecoveryResponse(self.report()));
            }
            //>
            //| // TODO 2: handle `StartView` and the messages that you add.
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Tick => {
                cx.set_timer(Timer::Tick, TICK);
                if self.is_primary(cx) {
                    self.heartbeat(cx);
                }
                //<
                if self.status == Status::Recovering {
                    self.broadcast(cx, Message::Recovery);
                }
                //>
            }
            //| // TODO 1: start a view change.
            //| Timer::ViewTimeout => {}
            Timer::ViewTimeout => self.start_view_change(cx, self.view + 1), //<
        }
    }

    fn show_shapes(&self, _disk: &(), shapes: &mut Shapes) {
        shapes.value("view", self.view);
        shapes.value("status", format!("{:?}", self.status));
        let entries = self.log.iter().map(|Entry(view, op)| (*view, LinKv::describe_request(op)));
        shapes.log("log", 1, entries, self.committed as u64);
        shapes.clock("boots", self.boots.iter().copied());
    }
}

impl Restart for Replica {
    fn restart(cx: &mut Context<Self>, boot: u64) -> Self {
        //| // TODO 3: this node acts as if the cluster were new. Start from `empty` and recover.
        //| let mut node = Self::start(cx);
        let mut node = Self::empty(cx); //<
        node.boots[cx.id().index()] = boot;
        //<
        node.status = Status::Recovering;
        cx.role("recovering");
        node.broadcast(cx, Message::Recovery);
        //>
        node
    }
}

//<
/// View changes and recovery.
impl Replica {
    /// Starts a view change, unless this node has already reached `view`.
    fn start_view_change(&mut self, cx: &mut Context<Self>, view: u64) {
        if view <= self.view {
            return;
        }
        (self.view, self.status) = (view, Status::ViewChange);
        self.reports.clear();
        cx.role("candidate");
        // The next primary may be down, too.
        cx.set_timer(Timer::ViewTimeout, VIEW_TIMEOUT);
        self.broadcast(cx, Message::StartViewChange { view });
        self.send(cx, primary(cx, view), Message::DoViewChange { view, report: self.report() });
    }

    fn on_report(&mut self, cx: &mut Context<Self>, from: NodeId, view: u64, report: Report) {
        if view != self.view || self.status != Status::ViewChange {
            return;
        }
        self.reports.insert(from, report);
        // [liskov2012 §4.2] A longer log from an older view may lack committed entries.
        let best =
            self.reports.values().max_by_key(|report| (report.normal_view, report.log.len()));
        if let Some(best) = best.filter(|_| self.reports.len() >= cx.majority()) {
            self.enter_view(cx, view, best.log.clone());
            self.heartbeat(cx);
        }
    }

    /// Handles a message during recovery, when everything but `RecoveryResponse` is ignored.
    fn recover(&mut self, cx: &mut Context<Self>, from: NodeId, envelope: Envelope) {
        let Message::RecoveryResponse(report) = envelope.message else { return };
        // The boot number serves as the nonce: only a response sent after the restart can have it.
        if envelope.boots[cx.id().index()] != self.boots[cx.id().index()] {
            return;
        }
        self.reports.insert(from, report);
        if self.reports.len() < cx.majority() {
            return;
        }
        // [liskov2012 §4.3] Only the primary is sure to have every entry this node acknowledged.
        let view = self.reports.values().map(|report| report.normal_view).max().unwrap_or(0);
        let source = self.reports.get(&primary(cx, view));
        if let Some(report) = source.filter(|report| report.normal_view == view) {
            self.enter_view(cx, view, report.log.clone());
        }
    }

    /// Merges in a crash vector, and discards the reports of nodes that have since restarted.
    fn merge_crash_vector(&mut self, boots: &[u64]) {
        for (index, &boot) in boots.iter().enumerate() {
            if boot > self.boots[index] {
                self.boots[index] = boot;
                self.reports.retain(|node, _| node.index() != index);
            }
        }
    }

    fn report(&self) -> Report {
        Report { normal_view: self.normal_view, log: self.log.clone() }
    }
}

//>
/// Normal operation.
impl Replica {
    /// Creates a replica with no state, and starts its `Tick` timer.
    fn empty(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Tick, TICK);
        Self { boots: vec![0; cx.node_count()], ..Self::default() }
    }

    /// Starts normal operation in `view`, as either the primary or a backup.
    #[track_caller]
    fn enter_view(&mut self, cx: &mut Context<Self>, view: u64, log: Vec<Entry>) {
        (self.status, self.view, self.log) = (Status::Normal, view, log);
        self.normal_view = view; //<
        self.reports.clear(); //<
        self.confirmed.clear();
        // These requests may or may not be in the new log, so their clients get no response.
        self.waiting.clear();
        if self.is_primary(cx) {
            cx.role("primary");
            cx.cancel_timer(Timer::ViewTimeout);
        } else {
            cx.role("backup");
            cx.set_timer(Timer::ViewTimeout, VIEW_TIMEOUT);
        }
    }

    /// Sends each backup the entries that it has not acknowledged yet.
    fn heartbeat(&self, cx: &mut Context<Self>) {
        for peer in cx.peers() {
            let message = match self.confirmed.get(&peer) {
                Some(length) => self.prepare(*length),
                None => Message::StartView { view: self.view, log: self.log.clone() },
            };
            self.send(cx, peer, message);
        }
    }

    fn prepare(&self, after: usize) -> Message {
        let entries = self.log.get(after..).unwrap_or_default().to_vec();
        Message::Prepare { view: self.view, after, entries, committed: self.committed }
    }

    /// Acknowledges this backup's log to the primary, and resets the view change timer.
    #[track_caller]
    fn acknowledge(&self, cx: &mut Context<Self>) {
        cx.set_timer(Timer::ViewTimeout, VIEW_TIMEOUT);
        let (view, length) = (self.view, self.log.len());
        self.send(cx, primary(cx, view), Message::PrepareOk { view, length });
    }

    /// Executes the entries that a majority has acknowledged in this view.
    fn commit(&mut self, cx: &mut Context<Self>) {
        let mut lengths: Vec<usize> = self.confirmed.values().copied().collect();
        lengths.push(self.log.len());
        lengths.sort_unstable();
        if let Some(length) = lengths.into_iter().nth_back(cx.majority() - 1) {
            self.execute(cx, length);
        }
    }

    fn execute(&mut self, cx: &mut Context<Self>, length: usize) {
        while self.committed < length.min(self.log.len()) {
            let Entry(view, request) = self.log[self.committed].clone();
            let client = self.waiting.remove(&self.committed);
            self.committed += 1;
            let op_number = self.committed as u64;
            cx.agree("one log: entry {subject} is from view {value}", op_number, view);
            match (client, self.apply(&request)) {
                (Some(client), Ok(response)) => cx.reply(client, response),
                (Some(client), Err(code)) => cx.reply_error(client, code, code.to_string()),
                (None, _) => {}
            }
        }
    }

    fn apply(&mut self, request: &Request) -> Result<Response, ErrorCode> {
        match (request, self.store.get(&request.key()).copied()) {
            (&Request::Write { key, value }, _) => {
                self.store.insert(key, value);
                Ok(Response::WriteOk)
            }
            (_, None) => Err(ErrorCode::KEY_DOES_NOT_EXIST),
            (Request::Read { .. }, Some(value)) => Ok(Response::ReadOk { value }),
            (&Request::Cas { key, from, to }, Some(value)) if value == from => {
                self.store.insert(key, to);
                Ok(Response::CasOk)
            }
            (Request::Cas { .. }, Some(_)) => Err(ErrorCode::PRECONDITION_FAILED),
        }
    }

    fn is_normal_in(&self, view: u64) -> bool {
        self.status == Status::Normal && self.view == view
    }

    fn is_primary(&self, cx: &Context<Self>) -> bool {
        self.status == Status::Normal && primary(cx, self.view) == cx.id()
    }

    #[track_caller]
    fn send(&self, cx: &mut Context<Self>, to: NodeId, message: Message) {
        cx.send(to, Envelope { message, boots: self.boots.clone() });
    }

    #[track_caller]
    fn broadcast(&self, cx: &mut Context<Self>, message: Message) {
        cx.broadcast(Envelope { message, boots: self.boots.clone() });
    }
}

/// Returns the primary of `view`. The role rotates, starting with n1 in view 0.
fn primary(cx: &Context<Replica>, view: u64) -> NodeId {
    NodeId(u16::try_from(view % cx.node_count() as u64).expect("node IDs fit in a u16"))
}

/// Reports and diagrams show only the message, without its crash vector.
impl fmt::Debug for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.message.fmt(f)
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Diskless<Replica>>()
}
