//! Viewstamped Replication: a log that the primary of a view orders; if the primary is silent, a
//! new view with another primary begins.
//!
//! PROBLEM     One replica must order the requests, and any replica may crash. The next primary
//!             must know everything that was promised to a client.
//! IDEA        Number the views, and let the number determine the primary: no election is needed. A
//!             request is committed when a majority has it. Before a new primary begins, it
//!             collects the logs of a majority, at least one of which has every committed request.
//!             It takes the log from the latest view (Liskov and Cowling 2012).
//! RULES       1. A backup accepts requests only in order. If it lacks some, it asks for them first
//!                [liskov2012 §4.1].
//!             2. A request is committed when a majority has it [liskov2012 §4.1].
//!             3. A replica that wants a new view leaves the old one at once [liskov2012 §4.2].
//!             4. The new primary takes the log with the latest *normal* view, and among equal
//!                views the longest one [liskov2012 §4.2]. A long log from an old view may contain
//!                requests that were never committed.
//!             5. A replica has requests on disk before it confirms them. (The paper's replicas
//!                have no disk, so no more than a minority may ever fail at once, not even in a
//!                power failure. Here all replicas may fail at once.)
//!             6. A replica whose disk was damaged has forgotten its promises. It does not take
//!                part until a majority has answered, including the primary of the latest view they
//!                know [liskov2012 §4.3]. The answers contain its nonce, because an old answer
//!                could be from before the damage.
//!             7. A replica that was left behind keeps its log until it has a newer one
//!                [liskov2012 §5.2], because another replica may need this log in the meantime.
//!             8. A replica repeats the messages of a view change until the view begins. A view
//!                change needs many messages, and on a lossy network one of them is usually lost.
//! MESSAGES    Prepare { view, after, entries, commit }       primary to all: store these
//!             PrepareOk { view, op }                         back: I have all requests up to `op`
//!             Commit { view, commit }                        primary to all: a heartbeat
//!             StartViewChange { view }                       to all: the primary is silent
//!             DoViewChange { view, state }                   to the new primary: my log
//!             StartView { view, log, commit }                primary to all: the view begins
//!             GetState { view, after }, NewState { .. }      I was left behind; and the answer
//!             Recovery { nonce }, RecoveryResponse { .. }    my disk was damaged; and the answer
//! COST        A round trip for a request; a sync on the primary, and then one on each backup.
//! CAVEATS     Logs are sent as a whole and grow forever; section 5 of the paper shortens them. If
//!             more than a minority have damaged disks, they wait forever: that is better than
//!             wrong answers. The group never changes; section 7 of the paper changes it.
//! READ NEXT   raft.rs, which elects a replica with all committed entries, and collects no logs

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::Index;
use splitbrain_algorithms::replicated::{Agreement, Cx, Entry, Replicated};
use splitbrain_core::{Damage, NodeId, Shapes, Wal, ms};

/// The time between two heartbeats. Each repeats the requests that are not committed yet.
const HEARTBEAT: Duration = ms(60);
/// The silence after which a replica wants the next view.
const SILENCE: RangeInclusive<Duration> = ms(250)..=ms(500);

/// A key-value store on a log of [`Viewstamped`].
pub type ViewstampedKv = Replicated<Viewstamped>;

/// A replica of the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Viewstamped {
    /// The number of replicas.
    replicas: u16,
    /// The number of this boot, which is also the nonce.
    boot: u64,
    /// The current view, or the one that this replica wants.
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
    /// It handles requests. The primary also has the last op-number that each backup has confirmed.
    Normal { prepared: BTreeMap<NodeId, Index> },
    /// It wants a new view, as do `wanted_by`. The new primary collects the logs.
    ViewChange { wanted_by: BTreeSet<NodeId>, heard: BTreeMap<NodeId, State> },
    /// Its disk was damaged, and it asks the others. `responses` has their answers.
    Recovering { responses: BTreeMap<NodeId, (u64, Option<State>)> },
}

/// A log, with the data for a comparison with other logs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct State {
    /// The last view in which its replica's status was normal.
    pub normal: u64,
    /// The requests.
    pub log: Vec<Entry>,
    /// The op-number of the last committed request.
    pub commit: Index,
}

/// A record on disk. Changes that belong together are in one record, so a crash keeps all of them
/// or none.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// These requests were appended to the log.
    Prepared(Vec<Entry>),
    /// The replica wants this view, and has left the previous one.
    Wanted(u64),
    /// A view has begun.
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
    /// Store these requests.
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
    /// All requests up to `op` are on my disk.
    PrepareOk {
        /// The view.
        view: u64,
        /// The op-number.
        op: Index,
    },
    /// A heartbeat of the primary.
    Commit {
        /// The primary's view.
        view: u64,
        /// The op-number of the last committed request.
        commit: Index,
    },
    /// The primary is silent, and I want this view.
    StartViewChange {
        /// The view.
        view: u64,
    },
    /// A majority wants this view, and you are its primary: this is my log.
    DoViewChange {
        /// The view.
        view: u64,
        /// The sender's log.
        state: State,
    },
    /// The view begins with this log.
    StartView {
        /// The view.
        view: u64,
        /// The requests.
        log: Vec<Entry>,
        /// The op-number of the last committed request.
        commit: Index,
    },
    /// I was left behind: send me the requests that I lack.
    GetState {
        /// The view that the sender has heard of.
        view: u64,
        /// The op-number up to which the sender's log is right.
        after: Index,
    },
    /// These are the requests that you lack.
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
    /// My disk was damaged: what do you know?
    Recovery {
        /// A number that identifies the answers.
        nonce: u64,
    },
    /// This is my state.
    RecoveryResponse {
        /// The view.
        view: u64,
        /// The nonce from the `Recovery`.
        nonce: u64,
        /// The whole log, but only from the primary of the view.
        state: Option<State>,
    },
}

/// The timers of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// The primary is silent, or an answer is missing.
    Silence,
    /// On the primary: send a heartbeat. During a view change: repeat its messages.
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
            u64::from(cx.choose(u32::MAX)) << 32 // the boot number may be lost: draw a random one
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
            Status::Normal { .. } => node.take_part(cx),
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
                if self.is_in(cx, from, view) {
                    self.hear_commit(cx, from, commit);
                }
            }
            Message::StartViewChange { view } => self.on_start_view_change(cx, from, view),
            Message::DoViewChange { view, state } => self.on_do_view_change(cx, from, view, state),
            Message::StartView { view, log, commit } => {
                if self.lacks(view) {
                    self.begin(cx, view, Index(0), log);
                    self.commit = self.commit.max(commit);
                    cx.send(from, Message::PrepareOk { view, op: self.op() }.into());
                }
            }
            Message::GetState { view, after } => self.on_get_state(cx, from, view, after),
            Message::NewState { view, after, entries, commit } => {
                if self.lacks(view) {
                    self.begin(cx, view, after, entries);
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
            (Timer::Heartbeat, Status::ViewChange { .. }) => self.repeat_view_change(cx),
            (Timer::Heartbeat, _) => self.repeat(cx),
            (Timer::Silence, Status::Recovering { .. }) => self.recover(cx),
            (Timer::Silence, _) => self.want(cx, self.view + 1), // [liskov2012 §4.2]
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
        self.log[..place(self.commit).min(self.log.len())].get(place(index) - 1)
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        // An entry has no view of its own: the whole log is that of the last normal view.
        let entries = self.log.iter().map(|entry| (self.normal, entry.words()));
        shapes.value("view", self.view);
        shapes.log("log", 1, entries, self.commit.0);
    }
}

/// An op-number as a length of the log.
fn place(op: Index) -> usize {
    usize::try_from(op.0).unwrap_or(usize::MAX)
}

/// Sets the timers of a view change.
fn await_view(cx: &mut Cx<Viewstamped>) {
    cx.set_timer(Timer::Heartbeat.into(), HEARTBEAT);
    cx.set_timer(Timer::Silence.into(), SILENCE);
}

/// All replicas.
impl Viewstamped {
    /// The primary of a view: the replicas take turns, in the order of their names.
    fn primary(&self, view: u64) -> NodeId {
        NodeId(u16::try_from(view % u64::from(self.replicas)).unwrap_or(0))
    }

    /// The op-number of the last request.
    const fn op(&self) -> Index {
        Index(self.log.len() as u64)
    }

    /// Whether this view has begun without this replica.
    const fn lacks(&self, view: u64) -> bool {
        view > self.view || view == self.view && matches!(self.status, Status::ViewChange { .. })
    }

    /// Handles a sign of life from the primary of `view`. Returns whether this replica is in that
    /// view. If the view has begun without this replica, it asks for the requests that it lacks.
    fn is_in(&mut self, cx: &mut Cx<Self>, from: NodeId, view: u64) -> bool {
        if view < self.view {
            return false; // [liskov2012 §4.2] rule 3
        }
        if self.primary(view) != cx.id() {
            cx.set_timer(Timer::Silence.into(), SILENCE);
        }
        if self.lacks(view) {
            // [liskov2012 §5.2] rule 7: committed requests are right, the rest stays for now
            cx.send(from, Message::GetState { view, after: self.commit }.into());
            return false;
        }
        true
    }

    /// Appends requests to the log. When this returns, they may be confirmed.
    fn append(&mut self, cx: &mut Cx<Self>, entries: Vec<Entry>) {
        if !entries.is_empty() {
            self.log.extend(entries.iter().cloned());
            cx.disk.append(Record::Prepared(entries));
            cx.sync(); // rule 5
        }
    }

    /// Begins a view: keeps the requests up to `after`, and replaces all later ones by `entries`.
    #[track_caller]
    fn begin(&mut self, cx: &mut Cx<Self>, view: u64, after: Index, entries: Vec<Entry>) {
        let record = Record::Began { view, keep: place(after), entries };
        self.replay(&record);
        cx.disk.append(record);
        cx.sync(); // rule 5
        self.take_part(cx);
    }

    fn take_part(&self, cx: &mut Cx<Self>) {
        if self.primary(self.view) == cx.id() {
            cx.role("primary");
            cx.cancel_timer(Timer::Silence.into());
            cx.set_timer(Timer::Heartbeat.into(), HEARTBEAT);
        } else {
            cx.role("backup");
            cx.cancel_timer(Timer::Heartbeat.into());
            cx.set_timer(Timer::Silence.into(), SILENCE);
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
        if !self.is_in(cx, from, view) {
            return;
        }
        if after > self.op() {
            // [liskov2012 §4.1] rule 1
            return cx.send(from, Message::GetState { view, after: self.op() }.into());
        }
        let known = place(self.op()) - place(after);
        self.append(cx, entries.into_iter().skip(known).collect());
        cx.send(from, Message::PrepareOk { view, op: self.op() }.into());
        self.hear_commit(cx, from, commit);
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

    /// Commits all requests that a majority has: [liskov2012 §4.1] rule 2.
    fn advance_commit(&mut self, cx: &Cx<Self>) {
        let Status::Normal { prepared } = &self.status else { return };
        let mut ops: Vec<Index> = prepared.values().copied().chain([self.op()]).collect();
        ops.sort_unstable_by(|one, other| other.cmp(one));
        let counts = ops.get(cx.majority() - 1).copied();
        self.commit = counts.unwrap_or_default().max(self.commit);
    }

    fn hear_commit(&mut self, cx: &mut Cx<Self>, from: NodeId, commit: Index) {
        if commit > self.op() {
            let (view, after) = (self.view, self.op());
            return cx.send(from, Message::GetState { view, after }.into());
        }
        self.commit = self.commit.max(commit);
    }

    /// Sends a heartbeat, with all requests that may not have arrived.
    fn repeat(&self, cx: &mut Cx<Self>) {
        let (view, after, commit) = (self.view, self.commit, self.commit);
        let entries = self.log[place(after)..].to_vec();
        cx.broadcast(if entries.is_empty() {
            Message::Commit { view, commit }.into()
        } else {
            Message::Prepare { view, after, entries, commit }.into()
        });
        cx.set_timer(Timer::Heartbeat.into(), HEARTBEAT);
    }

    /// [liskov2012 §5.2] State transfer.
    fn on_get_state(&self, cx: &mut Cx<Self>, from: NodeId, view: u64, after: Index) {
        let normal = matches!(self.status, Status::Normal { .. });
        if let (true, true, Some(entries)) =
            (normal, view == self.view, self.log.get(place(after)..))
        {
            let (entries, commit) = (entries.to_vec(), self.commit);
            cx.send(from, Message::NewState { view, after, entries, commit }.into());
        }
    }
}

/// View changes [liskov2012 §4.2].
impl Viewstamped {
    /// Leaves the old view, for good, and asks all for a new one.
    #[track_caller]
    fn want(&mut self, cx: &mut Cx<Self>, view: u64) {
        let record = Record::Wanted(view);
        self.replay(&record);
        cx.disk.append(record);
        cx.sync(); // [liskov2012 §4.2] rule 3: a crash does not undo this
        cx.role("viewless");
        await_view(cx);
        cx.broadcast(Message::StartViewChange { view }.into());
    }

    /// Sends the messages of the view change again: rule 8.
    fn repeat_view_change(&self, cx: &mut Cx<Self>) {
        let Status::ViewChange { wanted_by, .. } = &self.status else { return };
        let (view, primary) = (self.view, self.primary(self.view));
        cx.broadcast(Message::StartViewChange { view }.into());
        if wanted_by.len() + 1 >= cx.majority() && primary != cx.id() {
            cx.send(primary, Message::DoViewChange { view, state: self.state() }.into());
        }
        cx.set_timer(Timer::Heartbeat.into(), HEARTBEAT);
    }

    fn on_start_view_change(&mut self, cx: &mut Cx<Self>, from: NodeId, view: u64) {
        if view > self.view {
            self.want(cx, view);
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
            self.want(cx, view);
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
        self.begin(cx, view, Index(0), log.clone());
        self.commit = self.commit.max(commit);
        cx.broadcast(Message::StartView { view, log, commit }.into());
    }

    /// The log for a new primary.
    pub fn state(&self) -> State {
        State { normal: self.normal, log: self.log.clone(), commit: self.commit }
    }
}

/// Recovery [liskov2012 §4.3].
impl Viewstamped {
    fn recover(&self, cx: &mut Cx<Self>) {
        cx.role("recovering");
        cx.broadcast(Message::Recovery { nonce: self.boot }.into());
        cx.set_timer(Timer::Silence.into(), SILENCE);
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
        let told =
            responses.values().find(|(view, state)| Some(*view) == latest && state.is_some());
        if let Some((view, Some(state))) = told.cloned() {
            cx.sometimes("a replica with a damaged disk takes part again");
            self.begin(cx, view, Index(0), state.log);
            self.commit = state.commit;
        }
    }
}
