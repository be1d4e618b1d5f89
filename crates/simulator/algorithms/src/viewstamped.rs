//! Viewstamped Replication, a replicated log with a rotating primary (Liskov and Cowling 2012).
//!
//! One replica, the primary, orders all requests. If it fails, its successor must know about every
//! request that was acknowledged to a client. The replicas move through numbered *views*, and the
//! view number determines the primary, so no election is needed. Before starting a view, the new
//! primary collects logs from a majority, at least one of which contains every committed request.
//!
//! Each request takes one round trip, a sync on the primary, and then a sync on each backup.
//!
//! # Rules
//!
//! 1. A backup accepts requests only in order, and fetches any missing ones first
//!    [liskov2012 §4.1].
//! 2. A request is committed once a majority has stored it [liskov2012 §4.1].
//! 3. A replica that starts a view change immediately stops participating in the old view
//!    [liskov2012 §4.2].
//! 4. The new primary picks the log with the latest *normal* view, breaking ties by length
//!    [liskov2012 §4.2]. A longer log from an older view may contain requests that were never
//!    committed.
//! 5. A replica persists requests before acknowledging them, so all replicas may crash at once. The
//!    paper's replicas have no disk, so only a minority of them may fail at a time, even in a power
//!    outage.
//! 6. A replica with a damaged disk may have lost requests that it acknowledged. It rejoins only
//!    after hearing from a majority, including the primary of the latest view they report
//!    [liskov2012 §4.3]. Responses echo a nonce, because an old response could predate the damage.
//! 7. A lagging replica keeps its log until it receives a newer one [liskov2012 §5.2], because
//!    another replica may need that log in the meantime.
//! 8. A replica retransmits its view change messages until the view starts. A view change takes
//!    many messages, so a lossy network usually drops at least one.
//!
//! # Limitations
//!
//! Logs are sent in full and grow without bound, which section 5 of the paper addresses. If more
//! than a minority of the disks are damaged, the replicas wait forever rather than return incorrect
//! results. Reconfiguration, from section 7, is not implemented.
//!
//! Read `raft.rs` next, which elects a replica that already has every committed entry instead of
//! collecting logs.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::Index;
use splitbrain_algorithms::replicated::{Agreement, Cx, Entry, Replicated};
use splitbrain_core::{Damage, NodeId, Shapes, Wal, ms};

/// How often the primary sends heartbeats, which also resend any uncommitted requests.
const HEARTBEAT_INTERVAL: Duration = ms(60);
/// How long a replica waits to hear from the primary before starting a view change.
const VIEW_TIMEOUT: RangeInclusive<Duration> = ms(250)..=ms(500);

/// A key-value store replicated with [`Viewstamped`].
pub type ViewstampedKv = Replicated<Viewstamped>;

/// A replica of the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Viewstamped {
    /// The number of replicas.
    replicas: u16,
    /// The boot number, which doubles as the recovery nonce.
    boot: u64,
    /// The current view, or the target view during a view change.
    view: u64,
    /// The last view in which the status of this replica was normal.
    normal: u64,
    status: Status,
    /// The requests; the first has op-number 1.
    log: Vec<Entry>,
    /// The op-number of the last committed request.
    commit: Index,
}

/// The status of a replica.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Status {
    /// Processing requests. The primary tracks the last op-number that each backup acknowledged.
    Normal { prepared: BTreeMap<NodeId, Index> },
    /// Changing views, along with the replicas in `wanted_by`. The new primary collects their logs
    /// in `heard`.
    ViewChange { wanted_by: BTreeSet<NodeId>, heard: BTreeMap<NodeId, State> },
    /// Recovering from disk damage by collecting responses from the other replicas.
    Recovering { responses: BTreeMap<NodeId, (u64, Option<State>)> },
}

/// A replica's log and the metadata needed to compare it with others.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct State {
    /// The last view in which its replica's status was normal.
    pub normal: u64,
    /// The requests.
    pub log: Vec<Entry>,
    /// The op-number of the last committed request.
    pub commit: Index,
}

/// A write-ahead log record. Related changes share a record so that they are atomic in a crash.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// These requests were appended to the log.
    Prepared(Vec<Entry>),
    /// The replica left its previous view and started changing to this one.
    Wanted(u64),
    /// The replica entered a new view.
    Began {
        /// The view.
        view: u64,
        /// The number of requests that stay in the log.
        keep: usize,
        /// The requests that follow them.
        entries: Vec<Entry>,
    },
    /// Some earlier records were lost.
    Forgotten,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Sent by the primary to replicate requests.
    Prepare {
        /// The primary's view.
        view: u64,
        /// The op-number before the first request.
        after: Index,
        /// The requests.
        entries: Vec<Entry>,
        /// The op-number of the last committed request.
        commit: Index,
    },
    /// Acknowledges that a backup has persisted all requests up to `op`.
    PrepareOk {
        /// The view.
        view: u64,
        /// The op-number.
        op: Index,
    },
    /// The primary's heartbeat.
    Commit {
        /// The primary's view.
        view: u64,
        /// The op-number of the last committed request.
        commit: Index,
    },
    /// Tells all replicas that the sender is changing to a new view.
    StartViewChange {
        /// The view.
        view: u64,
    },
    /// Sends a replica's log to the new primary once a majority has joined the view change.
    DoViewChange {
        /// The view.
        view: u64,
        /// The sender's log.
        state: State,
    },
    /// Sent by the new primary to start the view with this log.
    StartView {
        /// The view.
        view: u64,
        /// The requests.
        log: Vec<Entry>,
        /// The op-number of the last committed request.
        commit: Index,
    },
    /// Sent by a lagging replica to request a state transfer.
    GetState {
        /// The view that the sender has heard of.
        view: u64,
        /// The op-number up to which the sender's log is known to be correct.
        after: Index,
    },
    /// The reply to `GetState`, with the missing requests.
    NewState {
        /// The view.
        view: u64,
        /// The op-number before the first request.
        after: Index,
        /// All requests after it.
        entries: Vec<Entry>,
        /// The op-number of the last committed request.
        commit: Index,
    },
    /// Sent by a replica with a damaged disk to start recovery.
    Recovery {
        /// A unique number that matches responses to this recovery attempt.
        nonce: u64,
    },
    /// The reply to `Recovery`.
    RecoveryResponse {
        /// The view.
        view: u64,
        /// The nonce from the `Recovery`.
        nonce: u64,
        /// The full log, which only the view's primary includes.
        state: Option<State>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Fires when the primary goes silent, or when a view change or recovery stalls.
    Silence,
    /// Triggers the primary's heartbeat, or a retransmission during a view change.
    Heartbeat,
}

impl Agreement for Viewstamped {
    type Message = Message;
    type Timer = Timer;
    /// The number of boots, and all records.
    type Disk = Wal<u64, Record>;

    fn start(cx: &mut Cx<Self>) -> Self {
        let damaged = matches!(cx.disk.damage(), Some(Damage::Log { .. } | Damage::Register));
        let before = if damaged {
            cx.disk.append(Record::Forgotten);
            u64::from(cx.choose(u32::MAX)) << 32 // the boot number may be lost, so randomize it
        } else {
            *cx.disk.get()
        };
        let boot = before + 1;
        cx.disk.set(boot);
        cx.sync();
        let replicas = u16::try_from(cx.node_count()).unwrap_or(u16::MAX);
        let status = Status::Normal { prepared: BTreeMap::new() };
        let (log, commit) = (Vec::new(), Index(0));
        let mut node = Self { replicas, boot, view: 0, normal: 0, status, log, commit };
        for record in cx.disk.log() {
            node.replay(record);
        }
        match node.status {
            Status::Normal { .. } => node.assume_role(cx),
            Status::ViewChange { .. } => await_view(cx),
            Status::Recovering { .. } => node.recover(cx),
        }
        node
    }

    fn on_message(&mut self, cx: &mut Cx<Self>, from: NodeId, message: Message) {
        if let (Status::Recovering { .. }, false) =
            (&self.status, matches!(message, Message::RecoveryResponse { .. }))
        {
            return; // [liskov2012 §4.3] rule 6
        }
        match message {
            Message::Prepare { view, after, entries, commit } => {
                self.on_prepare(cx, from, view, after, entries, commit);
            }
            Message::PrepareOk { view, op } => self.on_prepare_ok(cx, from, view, op),
            Message::Commit { view, commit } => {
                if self.check_view(cx, from, view) {
                    self.learn_commit(cx, from, commit);
                }
            }
            Message::StartViewChange { view } => self.on_start_view_change(cx, from, view),
            Message::DoViewChange { view, state } => self.on_do_view_change(cx, from, view, state),
            Message::StartView { view, log, commit } => {
                if self.missed_view(view) {
                    self.start_view(cx, view, Index(0), log);
                    self.commit = self.commit.max(commit);
                    cx.send(from, Message::PrepareOk { view, op: self.op() }.into());
                }
            }
            Message::GetState { view, after } => self.on_get_state(cx, from, view, after),
            Message::NewState { view, after, entries, commit } => {
                if self.missed_view(view) {
                    self.start_view(cx, view, after, entries);
                    self.commit = self.commit.max(commit);
                } else {
                    self.on_prepare(cx, from, view, after, entries, commit);
                }
            }
            Message::Recovery { nonce } => self.on_recovery(cx, from, nonce),
            Message::RecoveryResponse { view, nonce, state } => {
                self.on_recovery_response(cx, from, view, nonce, state);
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Cx<Self>, timer: Timer) {
        match (timer, &self.status) {
            (Timer::Heartbeat, Status::ViewChange { .. }) => self.resend_view_change(cx),
            (Timer::Heartbeat, _) => self.send_heartbeat(cx),
            (Timer::Silence, Status::Recovering { .. }) => self.recover(cx),
            (Timer::Silence, _) => self.start_view_change(cx, self.view + 1), // [liskov2012 §4.2]
        }
    }

    fn boot(&self) -> u64 {
        self.boot
    }

    fn leader(&self) -> Option<NodeId> {
        matches!(self.status, Status::Normal { .. }).then(|| self.primary(self.view))
    }

    fn propose(&mut self, cx: &mut Cx<Self>, entries: Vec<Entry>) {
        let (view, after, commit) = (self.view, self.op(), self.commit);
        self.append(cx, entries.clone()); // rule 5
        cx.broadcast(Message::Prepare { view, after, entries, commit }.into());
        self.advance_commit(cx);
    }

    fn decided(&self, index: Index) -> Option<&Entry> {
        self.log[..log_len(self.commit).min(self.log.len())].get(log_len(index) - 1)
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        // Entries do not record a view, so label them all with the last normal view.
        let entries = self.log.iter().map(|entry| (self.normal, entry.words()));
        shapes.value("view", self.view);
        shapes.log("log", 1, entries, self.commit.0);
    }
}

/// Converts an op-number to the length of the log that ends with it.
fn log_len(op: Index) -> usize {
    usize::try_from(op.0).unwrap_or(usize::MAX)
}

/// Sets the retransmission timer and the timeout for a view change.
fn await_view(cx: &mut Cx<Viewstamped>) {
    cx.set_timer(Timer::Heartbeat.into(), HEARTBEAT_INTERVAL);
    cx.set_timer(Timer::Silence.into(), VIEW_TIMEOUT);
}

/// Logic shared by the primary and the backups.
impl Viewstamped {
    /// Returns the primary for `view`. The role rotates through the replicas in ID order.
    fn primary(&self, view: u64) -> NodeId {
        NodeId(u16::try_from(view % u64::from(self.replicas)).unwrap_or(0))
    }

    /// The op-number of the last request.
    const fn op(&self) -> Index {
        Index(self.log.len() as u64)
    }

    /// Returns whether this replica has yet to enter `view`.
    const fn missed_view(&self, view: u64) -> bool {
        view > self.view || view == self.view && matches!(self.status, Status::ViewChange { .. })
    }

    /// Checks the view of a message from a primary, and returns whether this replica is in it. If
    /// it missed the start of that view, it requests a state transfer.
    fn check_view(&mut self, cx: &mut Cx<Self>, from: NodeId, view: u64) -> bool {
        if view < self.view {
            return false; // [liskov2012 §4.2] rule 3
        }
        if self.primary(view) != cx.id() {
            cx.set_timer(Timer::Silence.into(), VIEW_TIMEOUT);
        }
        if self.missed_view(view) {
            // [liskov2012 §5.2] Rule 7: trust only the committed prefix, but keep the rest for now.
            cx.send(from, Message::GetState { view, after: self.commit }.into());
            return false;
        }
        true
    }

    /// Appends and persists requests. Once this returns, it is safe to acknowledge them.
    fn append(&mut self, cx: &mut Cx<Self>, entries: Vec<Entry>) {
        if !entries.is_empty() {
            self.log.extend(entries.iter().cloned());
            cx.disk.append(Record::Prepared(entries));
            cx.sync(); // rule 5
        }
    }

    /// Enters a view, keeping the log up to `after` and replacing the rest with `entries`.
    #[track_caller]
    fn start_view(&mut self, cx: &mut Cx<Self>, view: u64, after: Index, entries: Vec<Entry>) {
        let record = Record::Began { view, keep: log_len(after), entries };
        self.replay(&record);
        cx.disk.append(record);
        cx.sync(); // rule 5
        self.assume_role(cx);
    }

    fn assume_role(&self, cx: &mut Cx<Self>) {
        if self.primary(self.view) == cx.id() {
            cx.role("primary");
            cx.cancel_timer(Timer::Silence.into());
            cx.set_timer(Timer::Heartbeat.into(), HEARTBEAT_INTERVAL);
        } else {
            cx.role("backup");
            cx.cancel_timer(Timer::Heartbeat.into());
            cx.set_timer(Timer::Silence.into(), VIEW_TIMEOUT);
        }
    }

    fn replay(&mut self, record: &Record) {
        match record {
            Record::Prepared(entries) => self.log.extend(entries.iter().cloned()),
            Record::Wanted(view) => {
                self.view = *view;
                let (wanted_by, heard) = (BTreeSet::new(), BTreeMap::new());
                self.status = Status::ViewChange { wanted_by, heard };
            }
            Record::Began { view, keep, entries } => {
                (self.view, self.normal) = (*view, *view);
                self.status = Status::Normal { prepared: BTreeMap::new() };
                self.log.truncate(*keep);
                self.log.extend(entries.iter().cloned());
            }
            Record::Forgotten => self.status = Status::Recovering { responses: BTreeMap::new() },
        }
    }
}

/// Normal operation [liskov2012 §4.1].
impl Viewstamped {
    fn on_prepare(
        &mut self,
        cx: &mut Cx<Self>,
        from: NodeId,
        view: u64,
        after: Index,
        entries: Vec<Entry>,
        commit: Index,
    ) {
        if !self.check_view(cx, from, view) {
            return;
        }
        if after > self.op() {
            // [liskov2012 §4.1] rule 1
            return cx.send(from, Message::GetState { view, after: self.op() }.into());
        }
        let known = log_len(self.op()) - log_len(after);
        self.append(cx, entries.into_iter().skip(known).collect());
        cx.send(from, Message::PrepareOk { view, op: self.op() }.into());
        self.learn_commit(cx, from, commit);
    }

    fn on_prepare_ok(&mut self, cx: &mut Cx<Self>, from: NodeId, view: u64, op: Index) {
        if let Status::Normal { prepared } = &mut self.status
            && view == self.view
        {
            let known = prepared.entry(from).or_insert(op);
            *known = op.max(*known);
            self.advance_commit(cx);
        }
    }

    /// [liskov2012 §4.1] Commits every request that a majority has stored (rule 2).
    fn advance_commit(&mut self, cx: &Cx<Self>) {
        let Status::Normal { prepared } = &self.status else { return };
        let mut ops: Vec<Index> = prepared.values().copied().chain([self.op()]).collect();
        ops.sort_unstable_by(|one, other| other.cmp(one));
        let replicated = ops.get(cx.majority() - 1).copied();
        self.commit = replicated.unwrap_or_default().max(self.commit);
    }

    fn learn_commit(&mut self, cx: &mut Cx<Self>, from: NodeId, commit: Index) {
        if commit > self.op() {
            let (view, after) = (self.view, self.op());
            return cx.send(from, Message::GetState { view, after }.into());
        }
        self.commit = self.commit.max(commit);
    }

    /// Sends a heartbeat that includes all uncommitted requests, in case they were lost.
    fn send_heartbeat(&self, cx: &mut Cx<Self>) {
        let (view, after, commit) = (self.view, self.commit, self.commit);
        let entries = self.log[log_len(after)..].to_vec();
        cx.broadcast(if entries.is_empty() {
            Message::Commit { view, commit }.into()
        } else {
            Message::Prepare { view, after, entries, commit }.into()
        });
        cx.set_timer(Timer::Heartbeat.into(), HEARTBEAT_INTERVAL);
    }

    /// [liskov2012 §5.2] State transfer.
    fn on_get_state(&self, cx: &mut Cx<Self>, from: NodeId, view: u64, after: Index) {
        let normal = matches!(self.status, Status::Normal { .. });
        if let (true, true, Some(entries)) =
            (normal, view == self.view, self.log.get(log_len(after)..))
        {
            let (entries, commit) = (entries.to_vec(), self.commit);
            cx.send(from, Message::NewState { view, after, entries, commit }.into());
        }
    }
}

/// View changes [liskov2012 §4.2].
impl Viewstamped {
    /// Permanently leaves the current view and asks the other replicas to move to `view`.
    #[track_caller]
    fn start_view_change(&mut self, cx: &mut Cx<Self>, view: u64) {
        let record = Record::Wanted(view);
        self.replay(&record);
        cx.disk.append(record);
        cx.sync(); // [liskov2012 §4.2] rule 3: this must survive a crash
        cx.role("viewless");
        await_view(cx);
        cx.broadcast(Message::StartViewChange { view }.into());
    }

    /// Retransmits this replica's view change messages (rule 8).
    fn resend_view_change(&self, cx: &mut Cx<Self>) {
        let Status::ViewChange { wanted_by, .. } = &self.status else { return };
        let (view, primary) = (self.view, self.primary(self.view));
        cx.broadcast(Message::StartViewChange { view }.into());
        if wanted_by.len() + 1 >= cx.majority() && primary != cx.id() {
            cx.send(primary, Message::DoViewChange { view, state: self.state() }.into());
        }
        cx.set_timer(Timer::Heartbeat.into(), HEARTBEAT_INTERVAL);
    }

    fn on_start_view_change(&mut self, cx: &mut Cx<Self>, from: NodeId, view: u64) {
        if view > self.view {
            self.start_view_change(cx, view);
        }
        let (primary, state) = (self.primary(view), self.state());
        if let Status::ViewChange { wanted_by, .. } = &mut self.status
            && view == self.view
            && wanted_by.insert(from)
            && wanted_by.len() + 1 == cx.majority()
            && primary != cx.id()
        {
            cx.send(primary, Message::DoViewChange { view, state }.into());
        }
    }

    fn on_do_view_change(&mut self, cx: &mut Cx<Self>, from: NodeId, view: u64, state: State) {
        if view > self.view {
            self.start_view_change(cx, view);
        }
        let own = self.state();
        let Status::ViewChange { heard, .. } = &mut self.status else { return };
        if view != self.view {
            return;
        }
        heard.insert(from, state);
        if heard.len() + 1 < cx.majority() {
            return;
        }
        let states: Vec<State> = std::mem::take(heard).into_values().chain([own]).collect();
        let commit = states.iter().map(|state| state.commit).max().unwrap_or_default();
        // [liskov2012 §4.2] rule 4
        let newest = states.into_iter().max_by_key(|state| (state.normal, state.log.len()));
        let log = newest.map(|state| state.log).unwrap_or_default();
        self.start_view(cx, view, Index(0), log.clone());
        self.commit = self.commit.max(commit);
        cx.broadcast(Message::StartView { view, log, commit }.into());
    }

    /// Returns the state that this replica sends during a view change or recovery.
    pub fn state(&self) -> State {
        State { normal: self.normal, log: self.log.clone(), commit: self.commit }
    }
}

/// Recovery [liskov2012 §4.3].
impl Viewstamped {
    fn recover(&self, cx: &mut Cx<Self>) {
        cx.role("recovering");
        cx.broadcast(Message::Recovery { nonce: self.boot }.into());
        cx.set_timer(Timer::Silence.into(), VIEW_TIMEOUT);
    }

    fn on_recovery(&self, cx: &mut Cx<Self>, from: NodeId, nonce: u64) {
        if matches!(self.status, Status::Normal { .. }) {
            let state = (self.primary(self.view) == cx.id()).then(|| self.state());
            cx.send(from, Message::RecoveryResponse { view: self.view, nonce, state }.into());
        }
    }

    fn on_recovery_response(
        &mut self,
        cx: &mut Cx<Self>,
        from: NodeId,
        view: u64,
        nonce: u64,
        state: Option<State>,
    ) {
        let Status::Recovering { responses } = &mut self.status else { return };
        if nonce != self.boot {
            return; // rule 6
        }
        responses.insert(from, (view, state));
        if responses.len() < cx.majority() {
            return;
        }
        // [liskov2012 §4.3] Rule 6: the log must come from the primary of the latest view.
        let latest = responses.values().map(|(view, _)| *view).max();
        let from_primary =
            responses.values().find(|(view, state)| Some(*view) == latest && state.is_some());
        if let Some((view, Some(state))) = from_primary.cloned() {
            cx.sometimes("a replica with a damaged disk takes part again");
            self.start_view(cx, view, Index(0), state.log);
            self.commit = state.commit;
        }
    }
}
