//! A store machine, which connects the components and syncs the disk before sending their output.

mod acceptor;
mod caller;
mod command;
mod coordinator;
mod directory;
mod gateway;
mod journal;
mod message;
mod replica;
mod state;
mod table;

use std::collections::BTreeMap;
use std::mem::take;

use splitbrain::store::{Request, Store};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Wal, ms};

use acceptor::Record;
use caller::Caller;
use command::{Group, Outcome, Tag};
use coordinator::Coordinator;
use gateway::Gateway;
use journal::{Journal, needs_sync};
use message::{Bundle, Message, Outbox};
use replica::Replica;

const TICK_MS: u64 = 50;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Machine {
    replicas: Vec<Replica>,
    coordinators: Vec<Coordinator>,
    gateway: Gateway,
    caller: Caller,
    journal: Journal,
    out: Outbox,
    unsent: BTreeMap<NodeId, Vec<(Group, Message)>>,
    flush_is_set: bool,
    clock: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    Tick,
    Flush,
}

impl Node for Machine {
    type Api = Store;
    type Message = Bundle;
    type Timer = Timer;
    /// The register holds the boot number.
    type Disk = Wal<u32, (Group, Record)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let (me, start) = (cx.id(), cx.disk.get() + 1);
        cx.disk.set(start);
        cx.sync();
        let shards = Group::try_from(cx.parameter("shards", 1)).expect("the shard count fits");
        let (journal, acceptors) = Journal::recover(cx, shards);
        let mut out = Outbox::default();
        let mut machine = Self {
            coordinators: vec![Coordinator::default(); acceptors.len()],
            replicas: acceptors.into_iter().map(|each| Replica::new(me, each, &mut out)).collect(),
            gateway: Gateway::new(me, start, shards),
            caller: Caller::default(),
            journal,
            out,
            unsent: BTreeMap::new(),
            flush_is_set: false,
            clock: 0,
        };
        cx.set_timer(Timer::Tick, ms(TICK_MS));
        machine.route(cx);
        machine
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.clock += 1;
        let Some((group, command)) = self.gateway.admit(id, request, self.clock) else {
            return cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "unknown request");
        };
        self.caller.call(group, command, &mut self.out);
        self.route(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, bundle: Bundle) {
        self.clock = self.clock.max(bundle.clock) + 1;
        for (group, message) in bundle.messages {
            self.deliver(from, group, message);
        }
        self.route(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        if timer == Timer::Flush {
            return self.flush(cx);
        }
        cx.set_timer(Timer::Tick, ms(TICK_MS));
        self.replicas.iter_mut().for_each(|replica| replica.tick(&mut self.out));
        self.gateway.tick(&mut self.caller);
        self.caller.tick(&mut self.out);
        self.route(cx);
    }

    fn open_work(&self) -> Vec<String> {
        let mut work = Vec::new();
        for state in self.replicas.iter().filter(|replica| replica.is_leader()).map(Replica::state)
        {
            work.extend(state.txns.iter().map(|txn| format!("coordinates {:?}", txn.id)));
            work.extend(state.table.holders().map(|txn| format!("locks keys for {txn:?}")));
            work.extend(state.directory.moving.iter().map(|group| format!("moves group {group}")));
        }
        work
    }
}

impl Machine {
    fn deliver(&mut self, from: NodeId, group: Group, message: Message) {
        let (replica, out) = (&mut self.replicas[usize::from(group)], &mut self.out);
        let before = (replica.is_leader(), replica.state().applied);
        match message {
            Message::Call(command) => replica.on_call(from, command, out),
            Message::Reply(tag, outcome) => return self.on_reply(group, tag, outcome),
            Message::Poll(tag) => replica.on_poll(from, tag, out),
            Message::Unknown(tag) => self.caller.on_unknown(from, group, tag, out),
            Message::FindLeader if replica.is_leader() => {
                out.send(from, group, replica.announcement());
            }
            Message::FindLeader => {}
            Message::NewLeader(epoch, ballot) => {
                self.caller.on_new_leader(group, epoch, ballot, out);
                // In a group of one, this is the only message that signals a new leader.
                return self.drive(group);
            }
            Message::Paxos(epoch, message) => replica.on_paxos(from, epoch, message, out),
            Message::Fetch(applied) => replica.on_fetch(from, applied, out),
            Message::Chosen(commands) => replica.on_chosen(commands, out),
            Message::Snapshot(state) => replica.on_snapshot(state, out),
            Message::Settled(config) => replica.on_settled(config, out),
        }
        if before != (replica.is_leader(), replica.state().applied) {
            self.drive(group);
        }
    }

    fn on_reply(&mut self, group: Group, tag: Tag, outcome: Outcome) {
        self.caller.end(group, tag);
        let home = match tag {
            Tag::Client(ticket) => return self.gateway.on_reply(ticket, outcome),
            Tag::Prepare(txn) | Tag::Finish(txn) => txn.home,
            Tag::Move(_) => Group::try_from(self.shards().len()).expect("the shard count fits"),
            Tag::Noop | Tag::Decide(_) | Tag::Forget(_) | Tag::Moved(_) => return,
        };
        self.coordinators[usize::from(home)].on_reply(group, tag, outcome);
        self.drive(home);
    }

    fn drive(&mut self, group: Group) {
        let replica = &self.replicas[usize::from(group)];
        let state = replica.is_leader().then(|| replica.state());
        self.coordinators[usize::from(group)].drive(state, &mut self.caller, &mut self.out);
    }

    /// Returns every replica except the directory's.
    fn shards(&self) -> &[Replica] {
        &self.replicas[..self.replicas.len() - 1]
    }

    /// Runs after each handler to deliver local messages immediately and batch the rest.
    fn route(&mut self, cx: &mut Context<Self>) {
        while let Some((to, group, message)) = self.out.messages.pop_front() {
            match to {
                Some(to) if to == cx.id() => self.deliver(to, group, message),
                Some(to) => self.unsent.entry(to).or_default().push((group, message)),
                None => {
                    for to in cx.peers().chain([cx.id()]) {
                        self.out.send(to, group, message.clone());
                    }
                }
            }
        }
        if self.flush_is_set {
            return;
        }
        if needs_sync(&self.out.records) {
            // Inputs that are already queued will share this sync.
            self.flush_is_set = true;
            cx.set_timer(Timer::Flush, ms(0));
        } else {
            self.flush(cx);
        }
    }

    fn flush(&mut self, cx: &mut Context<Self>) {
        self.flush_is_set = false;
        cx.role(if self.shards().iter().any(Replica::is_leader) { "leader" } else { "follower" });
        self.journal.write(cx, take(&mut self.out.records), &self.replicas);
        for (to, messages) in take(&mut self.unsent) {
            cx.send(to, Bundle { clock: self.clock, messages });
        }
        self.gateway.flush(cx);
    }
}
