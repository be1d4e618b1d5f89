//! A store machine, which acts as a gateway for its clients and hosts replicas of some shards.
//!
//! Each shard is replicated by a Raft group. The gateway forwards a request to the group that owns
//! its key, and that group's leader replies. Components never use the network or the disk directly.
//! They queue their output, and `flush` syncs all writes before it sends anything.
//!
//! To follow a request, read `call.rs`, `clerk.rs`, `replica.rs`, `shard.rs`, `raft.rs`, `disk.rs`
//! and `plan.rs` in the `node` directory.
//! Shard migration is in `directory.rs`, `mover.rs` and `raft/membership.rs`. //<4
//! Transactions are in `coordinator.rs` and `locks.rs`. //<5
//! Admission control is in `admission.rs`. //<6

mod admission; //<6
mod call;
mod clerk;
mod coordinator; //<5
mod directory; //<4
mod disk;
mod locks; //<5
mod mover; //<4
mod outbox;
mod plan;
mod raft;
mod replica;
mod sessions;
mod shard;

use std::fmt;
use std::time::Duration;

use splitbrain::store::{Op, Request, Status, Store};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};

use admission::Admission; //<6
use call::{Command, Reply};
use clerk::{Clerk, Purpose};
use coordinator::Coordinator; //<5
use directory::DIRECTORY; //<4
use mover::Mover; //<4
use outbox::{Message, Outbox};
use plan::Plan;
use replica::Replica;

/// Timeouts are measured in ticks. Ticks queue up with messages, so timeouts stretch under load.
const TICK: Duration = ms(50);
/// The default compaction threshold. Tests lower it to make crashes during compaction more likely.
const COMPACTION_THRESHOLD: u64 = 32;

#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Machine {
    /// One replica per group. It holds no data unless this machine is a member.
    replicas: Vec<Replica>,
    clerk: Clerk,
    mover: Mover,             //<4
    coordinator: Coordinator, //<5
    admission: Admission,     //<6
    outbox: Outbox,
    ticks: u64,
    /// The number of extra records that may accumulate on disk before a compaction.
    compaction_threshold: usize,
    //<3
    /// Whether the inputs that arrived during the last sync are being batched for the next one.
    is_batching: bool,
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    Tick,
    EndOfBatch, //<3
}

impl Node for Machine {
    type Api = Store;
    type Message = Message;
    type Timer = Timer;
    type Disk = disk::Disk;

    fn start(cx: &mut Context<Self>) -> Self {
        let machines = (0..).map(NodeId).take(cx.node_count());
        let members: Vec<NodeId> = machines.filter(|node| !cx.is_spare(*node)).collect();
        //|3 let initial = Plan::initial(&members);
        let initial = Plan::initial(members, cx.parameter("shards", 1)); //<3
        let mut replicas: Vec<Replica> =
            initial.groups().map(|group| Replica::new(cx.id(), group, &initial)).collect();
        let boot = disk::recover(&mut cx.disk, &mut replicas);
        let mut machine = Self {
            replicas,
            clerk: Clerk::new(cx.id(), boot, initial),
            mover: Mover::default(),             //<4
            coordinator: Coordinator::default(), //<5
            admission: Admission::default(),     //<6
            outbox: Outbox::default(),
            ticks: 0,
            compaction_threshold: usize::try_from(cx.parameter("entries", COMPACTION_THRESHOLD))
                .unwrap_or(usize::MAX),
            is_batching: false, //<3
        };
        machine.replicas.iter_mut().for_each(|replica| replica.raft.start());
        cx.set_timer(Timer::Tick, TICK);
        machine.flush(cx);
        machine
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Txn(ops) if !ops.is_empty() => {
                //|6 self.begin(id, ops);
                //<6
                //|hot-keys let group = 0; // TODO store-hot-keys: use the first key's group
                let group = self.clerk.plan.group_of(ops[0].key()); //<hot-keys
                self.admission.enqueue(group, id, ops, cx.now());
                //>
            }
            //<4
            Request::Join(node) | Request::Leave(node) if node.index() >= cx.node_count() => {
                self.outbox.reject(id, ErrorCode::NODE_NOT_FOUND);
            }
            Request::Join(node) => {
                self.clerk.call(DIRECTORY, Command::Join(node), Purpose::Client(id));
            }
            Request::Leave(node) => {
                self.clerk.call(DIRECTORY, Command::Leave(node), Purpose::Client(id));
            }
            //>
            _ => self.outbox.reject(id, ErrorCode::NOT_SUPPORTED),
        }
        self.flush(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.receive(from, message);
        self.flush(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Tick => self.tick(cx),
            Timer::EndOfBatch => self.is_batching = false, //<3
        }
        self.flush(cx);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        // There is only room to show the log if there is a single group.
        if let [only] = &self.replicas[..] {
            only.show_log(shapes);
        }
        self.replicas.iter().for_each(|replica| replica.show(shapes));
    }
}

/// A failure timeline shows how this output changes. Add any field that you want to follow.
impl fmt::Debug for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.replicas[..] {
            [only] => only.fmt(f),
            groups => f.debug_struct("Machine").field("groups", &groups).finish(),
        }
    }
}

impl Machine {
    fn begin(&mut self, client: RequestId, ops: Vec<Op>) {
        let group = self.clerk.plan.group_of(ops[0].key());
        //<3
        if ops.iter().any(|op| self.clerk.plan.group_of(op.key()) != group) {
            //|5 return self.outbox.reject(client, ErrorCode::NOT_SUPPORTED);
            return self.coordinator.begin(client, ops, &mut self.clerk); //<5
        }
        //>
        //|forward // TODO store-forward: remove this check, so that followers forward requests.
        //|forward if !self.replicas[group].raft.is_leader() {
        //|forward     return self.outbox.reject(client, ErrorCode::TEMPORARILY_UNAVAILABLE);
        //|forward }
        self.clerk.call(group, Command::Execute(ops), Purpose::Client(client));
    }

    fn receive(&mut self, from: NodeId, message: Message) {
        match message {
            Message::Raft(group, message) => self.replicas[group].raft.on_message(from, message),
            Message::Call(group, call) => self.replicas[group].on_call(call, &mut self.outbox),
            Message::Redirect(id, leader) => self.clerk.on_redirect(from, id, leader),
            Message::Reply(id, reply) => {
                if let Some(purpose) = self.clerk.on_reply(from, id, &reply) {
                    self.on_reply(purpose, reply);
                }
            }
            //<3
            Message::Batch(batch) => {
                batch.into_iter().for_each(|message| self.receive(from, message));
            }
            //>
            //<4
            Message::Plan(plan) => self.clerk.update_plan(&plan),
            Message::PlanAfter(version) if version < self.clerk.plan.version => {
                self.outbox.send(from, Message::Plan(self.clerk.plan.clone()));
            }
            Message::PlanAfter(_) => {}
            //>
            Message::Alive(txn) => self.coordinator.on_alive(txn), //<5
        }
    }

    /// Passes a group's reply to the component that made the call.
    fn on_reply(&mut self, purpose: Purpose, reply: Reply) {
        match purpose {
            //<4
            Purpose::Move { group, version } => {
                self.mover.on_reply(&mut self.replicas[group], version, reply);
            }
            Purpose::Background => {}
            //>
            //<5
            Purpose::Txn(txn) => {
                self.coordinator.on_reply(txn, reply, &mut self.clerk, &mut self.outbox);
            }
            //>
            Purpose::Client(client) => self.outbox.reply(client, reply),
        }
    }

    fn tick(&mut self, cx: &mut Context<Self>) {
        cx.set_timer(Timer::Tick, TICK);
        self.ticks += 1;
        for replica in &mut self.replicas {
            let jitter = cx.choose(raft::ELECTION_TIMEOUT_TICKS);
            replica.tick(self.ticks, jitter, self.compaction_threshold / 2);
        }
        for purpose in self.clerk.tick() {
            self.on_reply(purpose, Reply::Failed(ErrorCode::TIMEOUT));
        }
        //<4
        let plan = &self.replicas[DIRECTORY].raft.state.directory.plan;
        mover::gossip_plan(plan, self.ticks, cx.peers(), &mut self.clerk, &mut self.outbox);
        self.mover.tick(cx.id(), &self.replicas, &mut self.clerk);
        //>
        self.coordinator.tick(&self.replicas, &mut self.clerk, &mut self.outbox); //<5

        //<6
        self.admission.shed(cx.now(), &mut self.outbox);
        cx.gauge("waiting", self.admission.waiting());
        //>
    }

    /// Finishes processing the latest inputs, syncs the disk, and then sends all queued output.
    fn flush(&mut self, cx: &mut Context<Self>) {
        //<3
        //|scaling // TODO store-scaling: return early while a batch is in progress.
        //<scaling
        if self.is_batching {
            return;
        }
        //>
        //>
        while self.advance(cx) {}
        //<3
        //|scaling // TODO store-scaling: start a batch if any replica has unsaved records.
        //<scaling
        self.is_batching = self.replicas.iter().any(|replica| !replica.raft.unsaved.is_empty());
        //>
        //>
        disk::save(&mut cx.disk, &mut self.replicas, self.compaction_threshold);
        cx.sync();
        // Reports show this role, and faults target the leader.
        if let Some(role) = self.replicas[0].role_change() {
            cx.role(role);
        }
        if Status::is_wanted(cx) {
            for status in self.replicas.iter_mut().filter_map(Replica::status_change) {
                status.report(cx);
            }
        }
        self.outbox.send_all(cx);
        //<3
        //|scaling // TODO store-scaling: if you started a batch, set `Timer::EndOfBatch`.
        //<scaling
        // The timer fires after all inputs that arrive during this sync, so they share the next
        // one.
        if self.is_batching {
            cx.set_timer(Timer::EndOfBatch, Duration::ZERO);
        }
        //>
        //>
    }

    /// Runs each component once. Returns whether the machine sent itself any messages.
    fn advance(&mut self, cx: &mut Context<Self>) -> bool {
        //<6
        for (client, ops) in self.admission.admit(cx.now(), &self.outbox) {
            self.begin(client, ops);
        }
        //>
        self.clerk.send(&mut self.outbox);
        for replica in &mut self.replicas {
            replica.advance(&mut self.outbox);
        }
        let loopback = self.outbox.take(cx.id());
        let has_more = !loopback.is_empty();
        loopback.into_iter().for_each(|message| self.receive(cx.id(), message));
        has_more
    }
}
