//! The PBFT replica, and how it orders requests during normal operation [pbft §4.2].

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::signature::{Key, Signed};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms, us};

use super::client::is_retry_due;
use super::{
    Answer, Ask, Checkpoint, Client, Clients, Digest, Group, Message, NewView, Prepared, Service,
    ViewChange, Vote, digest_of, is_from_client,
};

/// The invariant that all replicas execute the same request at each sequence number.
const AGREEMENT: &str =
    "one request for each place in the log: place {subject} has request #{value}";

/// A replica takes a checkpoint at every multiple of this sequence number.
pub(super) const CHECKPOINT_INTERVAL: u64 = 10;
/// The distance from the low water mark (the last stable checkpoint) to the high water mark.
pub(super) const WINDOW: u64 = 2 * CHECKPOINT_INTERVAL;
/// How long a backup waits before starting a view change. The timeout doubles after each view that
/// executes no requests.
const VIEW_TIMEOUT: Duration = ms(600);
const DOUBLINGS_MAX: u32 = 3;
/// How often a replica checks whether it has stalled and needs to retransmit.
const RETRY_INTERVAL: Duration = ms(100);
/// How long to batch outgoing messages so that they can share one disk sync.
const BATCH_DELAY: Duration = us(500);
/// The maximum number of log slots to retransmit at once.
const RETRANSMIT_MAX: usize = 8;

/// A replica of the store. It also acts as the PBFT client for the requests that it receives.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Pbft {
    pub(super) key: Key,
    pub(super) group: Group,
    pub(super) kept: Kept,
    /// Requests that have not been executed yet, at most one per client.
    pub(super) waiting: BTreeMap<Client, Signed<Ask>>,
    /// The request that the view-change timer, [`Timer::Patience`], is waiting for.
    pub(super) watched: Option<(Client, u64)>,
    /// How many views have timed out since a request was last executed.
    pub(super) attempts: u32,
    /// Whether the timer has been started for the view change in progress.
    pub(super) is_timed: bool,
    /// Signed checkpoints after the last stable one, keyed by sequence number and then replica.
    pub(super) checkpoints: BTreeMap<u64, BTreeMap<NodeId, Signed<Checkpoint>>>,
    /// The latest view-change message from each replica.
    pub(super) changes: BTreeMap<NodeId, Signed<ViewChange>>,
    /// Whether this replica may be lagging, because it restarted or saw a future view or sequence
    /// number.
    pub(super) is_behind: bool,
    /// Messages to broadcast after the next disk sync.
    outbox: Vec<Message>,
    clients: Clients,
    /// The view and last executed sequence number as of the previous retry round. `stuck` counts
    /// the rounds without progress.
    seen: (u64, u64),
    stuck: u32,
}

/// A replica's persistent state.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Kept {
    pub(super) boot: u64,
    /// The current view or, during a view change, the target view.
    pub(super) view: u64,
    pub(super) is_changing: bool,
    /// The message that started the view.
    pub(super) new_view: Option<NewView>,
    /// The low water mark, which is the last stable checkpoint. `stable` holds its proof.
    pub(super) low: u64,
    pub(super) stable: Vec<Signed<Checkpoint>>,
    /// Snapshots of the state at that checkpoint and later ones.
    pub(super) states: BTreeMap<u64, Service>,
    /// The current view's log above the low water mark.
    pub(super) slots: BTreeMap<u64, Slot>,
    /// The latest prepared certificate for each sequence number.
    pub(super) prepared: BTreeMap<u64, Prepared>,
    pub(super) service: Service,
}

/// The protocol state for one sequence number in one view.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Slot {
    /// The accepted pre-prepare, which consists of the primary's vote and the request.
    pub(super) proposal: Option<(Signed<Vote>, Option<Signed<Ask>>)>,
    /// The primary's pre-prepare vote and the backups' prepare votes.
    pub(super) votes: BTreeMap<NodeId, Signed<Vote>>,
    /// Whether this replica has collected a prepared certificate.
    pub(super) is_prepared: bool,
    /// The digest in each replica's commit message, sent once its certificate is on disk.
    pub(super) commits: BTreeMap<NodeId, Digest>,
}

impl Slot {
    /// Returns the accepted proposal and its certificate, if a quorum has voted for it.
    fn prepared(&self, group: Group) -> Option<(Vote, Prepared)> {
        let (proposal, ask) = self.proposal.as_ref()?;
        let matches = |vote: &&Signed<Vote>| vote.unverified() == proposal.unverified();
        let matching = || self.votes.values().filter(matches);
        let has_quorum = matching().count() >= group.quorum(); // rule 3
        has_quorum.then(|| {
            (
                *proposal.unverified(),
                Prepared { ask: ask.clone(), votes: matching().copied().collect() },
            )
        })
    }

    /// Returns the request once it is prepared and a quorum has sent matching commits. From then
    /// on, it can never change.
    fn committed(&self, group: Group) -> Option<(Digest, Option<Signed<Ask>>)> {
        let digest = self.proposal.as_ref()?.0.unverified().digest;
        let matching = self.commits.values().filter(|commit| **commit == digest).count();
        let has_quorum = matching >= group.quorum(); // 2f + 1
        has_quorum.then(|| self.prepared(group)).flatten().map(|(_, proof)| (digest, proof.ask))
    }

    /// Describes the accepted proposal for diagrams.
    fn label(&self) -> String {
        let Some((_, ask)) = &self.proposal else { return "?".into() };
        match ask.as_ref().map(|ask| &ask.unverified().request) {
            None => "empty".into(),
            Some(Request::Read { key }) => format!("{}?", key_name(*key)),
            Some(Request::Write { key, value } | Request::Cas { key, to: value, .. }) => {
                format!("{}={value}", key_name(*key))
            }
        }
    }
}

/// The timers that a node can set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// The view-change timer, which fires if a request is not executed in time.
    Patience,
    /// Check for progress, and retransmit if there has been none.
    Round,
    /// Persist the state, and then send the queued messages.
    Write,
}

impl Node for Pbft {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Kept, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut kept = cx.disk.get().clone();
        kept.boot += 1;
        let me = cx.id();
        for slot in kept.slots.values_mut().filter(|slot| slot.is_prepared) {
            let digest = slot.proposal.as_ref().map(|(vote, _)| vote.unverified().digest);
            slot.commits.extend(digest.map(|digest| (me, digest)));
        }
        let (key, count) = (Key::of(cx), u16::try_from(cx.node_count()).unwrap_or(u16::MAX));
        let mut node = Self {
            key,
            group: Group { count },
            waiting: BTreeMap::new(),
            watched: None,
            attempts: 0,
            is_timed: false,
            checkpoints: BTreeMap::new(),
            changes: BTreeMap::new(),
            is_behind: kept.boot > 1,
            outbox: Vec::new(),
            clients: Clients::new(key, cx.id(), kept.boot),
            seen: (0, 0),
            stuck: 0,
            kept,
        };
        node.persist(cx);
        node.sign_states(cx);
        node.assume_role(cx);
        cx.set_timer(Timer::Round, RETRY_INTERVAL);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let ask = self.clients.take(id, request);
        let primary = self.primary();
        if primary == cx.id() {
            self.on_client_request(cx, primary, ask);
        } else {
            cx.send(primary, Message::Request(ask));
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Request(ask) => self.on_client_request(cx, from, ask),
            Message::Reply { client, time, answer } => {
                self.on_reply(cx, from, (client, time), answer);
            }
            Message::PrePrepare { vote, ask } => self.on_pre_prepare(cx, vote, ask),
            Message::Prepare(vote) => self.on_prepare(cx, vote),
            Message::Commit(vote) => self.on_commit(cx, from, vote),
            Message::Checkpoint(checkpoint) => self.on_checkpoint(cx, checkpoint),
            Message::ViewChange(change) => self.on_view_change(cx, change),
            Message::NewView(new_view) => self.on_new_view(cx, new_view),
            Message::Status { view, executed } => self.on_status(cx, from, view, executed),
            Message::State { proof, service } => self.on_state(cx, proof, service),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Patience => {
                self.attempts += 1;
                self.start_view_change(cx, self.kept.view + 1); // [pbft §4.4] rule 5
            }
            Timer::Round => self.on_round(cx),
            Timer::Write => self.flush(cx),
        }
    }

    fn lies(&self, message: &Message) -> Vec<Message> {
        self.byzantine_messages(message)
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let Kept { view, low, slots, service, .. } = &self.kept;
        shapes.value("view", view);
        let numbers = low + 1..=slots.keys().last().copied().unwrap_or(0);
        let entry = |number| {
            let slot = slots.get(&number);
            let proposed = slot.and_then(|slot| slot.proposal.as_ref());
            let view = proposed.map_or(*view, |(vote, _)| vote.unverified().view);
            (view, slot.map_or_else(|| "?".into(), Slot::label))
        };
        shapes.log("log", low + 1, numbers.map(entry), service.executed);
        // Show the votes that match the most recently accepted proposal.
        let last = slots.values().rev().find_map(|slot| Some((slot, slot.proposal.as_ref()?.0)));
        let (mut prepares, mut commits) = (Vec::new(), Vec::new());
        if let Some((slot, proposal)) = last {
            let digest = proposal.unverified().digest;
            let votes = slot.votes.iter().filter(|(_, vote)| vote.unverified().digest == digest);
            prepares.extend(votes.map(|(node, _)| *node));
            let matching = slot.commits.iter().filter(|(_, commit)| **commit == digest);
            commits.extend(matching.map(|(node, _)| *node));
        }
        shapes.votes("prepare", prepares, self.group.quorum());
        shapes.votes("commit", commits, self.group.quorum());
    }
}

/// Requests and replies [pbft §4.1].
impl Pbft {
    /// Returns the view and the last executed sequence number, for diagrams.
    pub const fn progress(&self) -> (u64, u64) {
        (self.kept.view, self.kept.service.executed)
    }

    pub(super) fn primary(&self) -> NodeId {
        self.group.primary(self.kept.view)
    }

    fn on_client_request(&mut self, cx: &mut Context<Self>, from: NodeId, signed: Signed<Ask>) {
        if !is_from_client(Some(&signed)) {
            return;
        }
        let ask = signed.unverified().clone();
        if let Some(answer) = self.kept.service.answer(&ask) {
            return self.reply(cx, &ask, answer); // the first reply may have been lost
        }
        if !self.track_request(cx, &signed) {
            return;
        }
        if self.primary() == cx.id() {
            self.propose(cx);
        } else if from == ask.client.node {
            cx.send(self.primary(), Message::Request(signed));
        }
    }

    /// Tracks a request until it is executed. Returns `false` if it is stale or already executed.
    fn track_request(&mut self, cx: &mut Context<Self>, signed: &Signed<Ask>) -> bool {
        let ask = signed.unverified();
        let known = self.waiting.get(&ask.client).map_or(0, |known| known.unverified().time);
        if self.kept.service.is_done(ask) || known > ask.time {
            return false;
        }
        self.waiting.insert(ask.client, signed.clone());
        self.update_view_timer(cx);
        true
    }

    /// Keeps the view-change timer running for one pending request until that request is executed.
    pub(super) fn update_view_timer(&mut self, cx: &mut Context<Self>) {
        let is_waiting = |(client, time): (Client, u64)| {
            self.waiting.get(&client).is_some_and(|ask| ask.unverified().time == time)
        };
        if self.kept.is_changing || self.watched.is_some_and(is_waiting) {
            return;
        }
        let next = self.waiting.iter().next();
        self.watched = next.map(|(client, ask)| (*client, ask.unverified().time));
        if self.watched.is_some() && self.primary() != cx.id() {
            self.start_view_timer(cx);
        } else {
            cx.cancel_timer(Timer::Patience);
        }
    }

    /// Starts the timer that triggers the next view change.
    pub(super) fn start_view_timer(&self, cx: &mut Context<Self>) {
        // [pbft §4.5.2] Each failed view doubles the timeout for the next one.
        cx.set_timer(Timer::Patience, VIEW_TIMEOUT * (1 << self.attempts.min(DOUBLINGS_MAX)));
    }

    #[track_caller]
    fn reply(&mut self, cx: &mut Context<Self>, ask: &Ask, answer: Answer) {
        let (client, time) = (ask.client, ask.time);
        if client.node == cx.id() {
            self.on_reply(cx, client.node, (client, time), answer);
        } else {
            cx.send(client.node, Message::Reply { client, time, answer });
        }
    }

    fn on_reply(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        request_key: (Client, u64),
        answer: Answer,
    ) {
        if let Some((id, answer)) = self.clients.hear(self.group, from, request_key, answer) {
            match answer {
                Ok(response) => cx.reply(id, response),
                Err(code) => cx.reply_error(id, code, code.to_string()),
            }
        }
    }
}

/// Normal operation [pbft §4.2].
impl Pbft {
    /// Persists the state. Once this returns, it is safe to reveal it to other nodes (rule 6).
    #[track_caller]
    pub(super) fn persist(&self, cx: &mut Context<Self>) {
        cx.disk.set(self.kept.clone());
        cx.sync();
    }

    /// Queues a message for every replica, including this one, until the state has been persisted.
    pub(super) fn queue_broadcast(&mut self, cx: &mut Context<Self>, message: Message) {
        if self.outbox.is_empty() {
            cx.set_timer(Timer::Write, BATCH_DELAY);
        }
        self.outbox.push(message);
    }

    fn flush(&mut self, cx: &mut Context<Self>) {
        let messages = std::mem::take(&mut self.outbox);
        if !messages.is_empty() {
            self.persist(cx);
        }
        for message in &messages {
            cx.broadcast(message.clone());
        }
        for message in messages {
            match message {
                Message::Commit(vote) => self.on_commit(cx, cx.id(), vote),
                Message::Checkpoint(signed) => self.on_checkpoint(cx, signed),
                _ => {}
            }
        }
    }

    /// If this replica is the primary, assigns sequence numbers to the requests that have none.
    pub(super) fn propose(&mut self, cx: &mut Context<Self>) {
        if self.kept.is_changing || self.primary() != cx.id() {
            return;
        }
        let (view, low) = (self.kept.view, self.kept.low);
        let last = self.kept.slots.keys().last().copied().unwrap_or(low).max(low);
        if last >= low + WINDOW {
            return; // the next checkpoint makes room
        }
        let assigned = |ask: &Signed<Ask>| {
            let mut proposals = self.kept.slots.values().filter_map(|slot| slot.proposal.as_ref());
            proposals.any(|(_, assigned)| assigned.as_ref() == Some(ask))
        };
        let new: Vec<_> = self.waiting.values().filter(|ask| !assigned(ask)).cloned().collect();
        for (number, ask) in (last + 1..=low + WINDOW).zip(new) {
            let ask = Some(ask);
            let vote = self.key.sign(Vote { view, number, digest: digest_of(ask.as_ref()) });
            let slot = self.kept.slots.entry(number).or_default();
            slot.proposal = Some((vote, ask.clone()));
            slot.votes.insert(cx.id(), vote);
            self.queue_broadcast(cx, Message::PrePrepare { vote, ask });
            self.commit_if_prepared(cx, number);
        }
    }

    /// Whether a vote is for the current view and a sequence number between the water marks.
    fn accepts(&mut self, vote: &Vote) -> bool {
        let Kept { view, low, is_changing, .. } = self.kept;
        // [pbft §4.2] A faulty node could pick an arbitrarily high sequence number.
        let in_window = vote.number <= low + WINDOW;
        self.is_behind |= vote.view > view || !in_window;
        !is_changing && vote.view == view && vote.number > low && in_window
    }

    fn on_pre_prepare(
        &mut self,
        cx: &mut Context<Self>,
        proposal: Signed<Vote>,
        ask: Option<Signed<Ask>>,
    ) {
        let Some((signer, vote)) = proposal.verified() else { return };
        let vote = *vote;
        let is_valid = signer == self.group.primary(vote.view)
            && signer != cx.id()
            && vote.digest == digest_of(ask.as_ref())
            && is_from_client(ask.as_ref());
        if !is_valid || !self.accepts(&vote) {
            return;
        }
        let slot = self.kept.slots.entry(vote.number).or_default();
        if slot.proposal.is_some() {
            return; // [pbft §4.2] rule 2
        }
        let own = self.key.sign(vote);
        slot.votes.extend([(signer, proposal), (cx.id(), own)]);
        slot.proposal = Some((proposal, ask.clone()));
        if let Some(ask) = ask {
            self.track_request(cx, &ask);
        }
        self.queue_broadcast(cx, Message::Prepare(own));
        self.commit_if_prepared(cx, vote.number);
    }

    fn on_prepare(&mut self, cx: &mut Context<Self>, signed: Signed<Vote>) {
        let Some((signer, vote)) = signed.verified() else { return };
        if signer != self.primary() && signer != cx.id() && self.accepts(vote) {
            self.kept.slots.entry(vote.number).or_default().votes.insert(signer, signed);
            self.commit_if_prepared(cx, vote.number);
        }
    }

    fn on_commit(&mut self, cx: &mut Context<Self>, from: NodeId, vote: Vote) {
        if self.accepts(&vote) {
            let slot = self.kept.slots.entry(vote.number).or_default();
            slot.commits.insert(from, vote.digest);
            self.execute(cx);
        }
    }

    /// Queues a commit message if the request has just become prepared.
    pub(super) fn commit_if_prepared(&mut self, cx: &mut Context<Self>, number: u64) {
        let Some(slot) = self.kept.slots.get_mut(&number) else { return };
        if !slot.is_prepared
            && let Some((vote, prepared)) = slot.prepared(self.group)
        {
            slot.is_prepared = true;
            self.kept.prepared.insert(number, prepared);
            self.queue_broadcast(cx, Message::Commit(vote));
        }
    }

    /// Executes the committed requests in sequence number order.
    pub(super) fn execute(&mut self, cx: &mut Context<Self>) {
        let before = self.kept.service.executed;
        loop {
            let number = self.kept.service.executed + 1;
            let slot = self.kept.slots.get(&number);
            let Some((digest, ask)) = slot.and_then(|slot| slot.committed(self.group)) else {
                break;
            };
            cx.agree(AGREEMENT, number, digest.0);
            let ask = ask.map(|ask| ask.unverified().clone());
            let answer = self.kept.service.execute(ask.as_ref());
            if let (Some(ask), Some(answer)) = (&ask, answer) {
                self.reply(cx, ask, answer);
            }
            if number.is_multiple_of(CHECKPOINT_INTERVAL) {
                self.sign_checkpoint(cx);
            }
        }
        if self.kept.service.executed > before {
            self.attempts = 0;
            self.remove_executed(cx);
        }
    }

    /// Stops tracking the requests that have been executed.
    pub(super) fn remove_executed(&mut self, cx: &mut Context<Self>) {
        let service = &self.kept.service;
        self.waiting.retain(|_, ask| !service.is_done(ask.unverified()));
        self.update_view_timer(cx);
    }
}

/// Recovery from lost messages.
impl Pbft {
    fn on_round(&mut self, cx: &mut Context<Self>) {
        cx.set_timer(Timer::Round, RETRY_INTERVAL);
        for ask in self.clients.due() {
            cx.broadcast(Message::Request(ask.clone())); // [pbft §4.1]
            self.on_client_request(cx, cx.id(), ask);
        }
        let Kept { view, low, is_changing, .. } = self.kept;
        let executed = self.kept.service.executed;
        let last = self.kept.slots.keys().last().copied().unwrap_or(0).max(low);
        let is_done =
            self.waiting.is_empty() && last <= executed && !is_changing && !self.is_behind;
        let made_progress = self.seen != (view, executed);
        self.seen = (view, executed);
        self.stuck = if is_done || made_progress { 0 } else { self.stuck + 1 };
        if !is_retry_due(self.stuck) {
            return;
        }
        self.is_behind = false;
        if let Some(change) = self.changes.get(&cx.id()).filter(|_| is_changing) {
            cx.broadcast(Message::ViewChange(change.clone()));
        }
        for peer in cx.peers() {
            self.retransmit(cx, peer, executed);
        }
        cx.broadcast(Message::Status { view, executed });
    }

    /// Resends this replica's checkpoints, and its messages for the slots after `executed`.
    fn retransmit(&self, cx: &mut Context<Self>, to: NodeId, executed: u64) {
        let me = cx.id();
        for (_, slot) in self.kept.slots.range(executed + 1..).take(RETRANSMIT_MAX) {
            let Some((vote, ask)) = slot.proposal.clone() else { continue };
            let accepted = *vote.unverified();
            cx.send(to, Message::PrePrepare { vote, ask });
            if self.group.primary(accepted.view) != me {
                cx.send(to, Message::Prepare(self.key.sign(accepted)));
            }
            if slot.commits.contains_key(&me) {
                cx.send(to, Message::Commit(accepted));
            }
        }
        for state in self.kept.states.values() {
            cx.send(to, Message::Checkpoint(self.sign_state(state)));
        }
    }

    fn on_status(&self, cx: &mut Context<Self>, from: NodeId, view: u64, executed: u64) {
        if executed < self.kept.low {
            self.send_state(cx, from);
        }
        match &self.kept.new_view {
            Some(new_view) if view < self.kept.view && !self.kept.is_changing => {
                cx.send(from, Message::NewView(new_view.clone()));
            }
            _ => self.retransmit(cx, from, executed),
        }
    }
}
