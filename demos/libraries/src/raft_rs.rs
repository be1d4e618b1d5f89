//! The store on raft-rs, with snapshots and changes of members. Reads go through the log.

use std::collections::BTreeSet;

use protobuf::Message as _;
use raft::prelude::{ConfChange, ConfChangeType, Entry, EntryType, HardState, Message};
use raft::storage::MemStorage;
use raft::{Config, RawNode, SnapshotStatus, StateRole, Storage};
use serde_json::{from_slice, to_vec};
use splitbrain::own::{OpaqueNode, Stored};
use splitbrain::workload::lin_kv::{LinKv, Request};
use splitbrain::{Context, ErrorCode, NodeId, RequestId, Shapes, ms};

use crate::store::{Command, Store};
use crate::{node, number};

/// The library's own storage. Its commit index is that of the store, so they make a snapshot.
#[derive(Default)]
pub struct Data {
    log: MemStorage,
    store: Store,
    /// The commit index when the log was last written. Without it, a restarted node could be two
    /// changes of members behind its own log, and win an election among former members.
    committed: u64,
}

pub struct Server {
    raft: RawNode<MemStorage>,
    open: BTreeSet<RequestId>,
}

impl OpaqueNode for Server {
    type Api = LinKv;
    type Message = Message;
    type Timer = ();
    type Disk = Stored<Data>;

    fn start(cx: &mut Context<Self>) -> Self {
        let (log, voters) = (cx.disk.read().log.clone(), 1..=cx.node_count() as u64);
        let state = log.initial_state().unwrap();
        if !state.initialized() {
            cx.disk.write(|data| data.log.initialize_with_conf_state((voters, [])));
        }
        let mut config =
            Config { applied: state.hard_state.commit, ..Config::new(number(cx.id())) };
        (config.election_tick, config.max_size_per_msg) = (10, 1 << 20);
        (config.check_quorum, config.pre_vote) = (true, true);
        let raft = RawNode::new(&config, log, &slog::Logger::root(slog::Discard, slog::o!()));
        let mut raft = raft.unwrap();
        raft.raft.raft_log.commit_to(cx.disk.read().committed);
        cx.set_timer((), ms(0)..ms(30));
        Self { raft, open: BTreeSet::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        if self.raft.propose(vec![], to_vec(&Command(id, request)).unwrap()).is_err() {
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "no leader");
        }
        self.open.insert(id);
        self.drain(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, message: Message) {
        _ = self.raft.step(message);
        self.drain(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        cx.set_timer((), ms(30));
        self.raft.tick();
        // About twice a second, the leader gives a peer a vote, or takes it away.
        let peer = u64::from(cx.choose(cx.node_count() as u32)) + 1;
        if self.raft.raft.state == StateRole::Leader
            && peer != self.raft.raft.id
            && cx.choose(12) == 0
        {
            let votes = self.raft.raft.prs().conf().voters().contains(peer);
            let kind = if votes { ConfChangeType::AddLearnerNode } else { ConfChangeType::AddNode };
            let change = ConfChange { change_type: kind, node_id: peer, ..ConfChange::default() };
            _ = self.raft.propose_conf_change(vec![], change);
        }
        self.drain(cx);
    }

    fn show_shapes(&self, disk: &Stored<Data>, shapes: &mut Shapes) {
        let raft = &self.raft.raft;
        shapes.value("term", raft.term);
        shapes.value("commit", raft.raft_log.committed);
        shapes.value(
            "voters",
            format!("{:?}", BTreeSet::from_iter(raft.prs().conf().voters().ids().iter())),
        );
        shapes.table("values", &disk.read().store.values);
    }
}

impl Server {
    fn drain(&mut self, cx: &mut Context<Self>) {
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            cx.role(
                ["follower", "candidate", "leader", "candidate"][self.raft.raft.state as usize],
            );
            self.send(cx, ready.take_messages());
            let (snapshot, entries) = (ready.snapshot().clone(), ready.entries().clone());
            let HardState { term, vote, commit, .. } = self.raft.raft.hard_state();
            if ready.must_sync() {
                cx.disk.write(move |Data { log, store, committed }| {
                    *committed = commit;
                    if !snapshot.is_empty() {
                        *store = from_slice(&snapshot.data).unwrap();
                        log.wl().apply_snapshot(snapshot).unwrap();
                    }
                    log.wl().append(&entries).unwrap();
                    let commit = log.rl().hard_state().commit;
                    log.wl().set_hardstate(HardState { term, vote, commit, ..<_>::default() });
                });
                cx.sync();
            }
            self.send(cx, ready.take_persisted_messages());
            ready.take_committed_entries().into_iter().for_each(|entry| self.apply(cx, entry));
            let mut light = self.raft.advance_append(ready);
            self.send(cx, light.take_messages());
            light.take_committed_entries().into_iter().for_each(|entry| self.apply(cx, entry));
            self.raft.advance_apply();
        }
    }

    #[track_caller]
    fn send(&mut self, cx: &mut Context<Self>, messages: Vec<Message>) {
        for mut message in messages {
            if message.has_snapshot() {
                cx.sometimes("sends a snapshot");
                message.mut_snapshot().data = to_vec(&cx.disk.read().store).unwrap().into();
                self.raft.report_snapshot(message.to, SnapshotStatus::Finish);
            }
            cx.send(node(message.to), message);
        }
    }

    fn apply(&mut self, cx: &mut Context<Self>, entry: Entry) {
        let Entry { index, term, .. } = entry;
        cx.agree("one entry per index: entry {subject} is from term {value}", index, term);
        let members = (entry.entry_type == EntryType::EntryConfChange).then(|| {
            cx.sometimes("changes the members");
            self.raft.apply_conf_change(&ConfChange::parse_from_bytes(&entry.data).unwrap()).ok()
        });
        let (members, command) = (members.flatten(), from_slice::<Command>(&entry.data).ok());
        let kept = cx.parameter("kept-entries", 10);
        let answer = cx.disk.write(move |Data { log, store, .. }| {
            log.wl().mut_hard_state().commit = index;
            members.into_iter().for_each(|members| log.wl().set_conf_state(members));
            log.wl().compact(index.saturating_sub(kept)).unwrap();
            command.and_then(|command| Some((command.0, store.apply(&command)?)))
        });
        match answer.filter(|(id, _)| self.open.remove(id)) {
            Some((id, Ok(response))) => cx.reply(id, response),
            Some((id, Err(code))) => cx.reply_error(id, code, ""),
            None => {}
        }
    }
}
