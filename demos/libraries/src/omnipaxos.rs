//! The store on omnipaxos. Its storage owns a handle to the disk. Reads go through the log.

use std::collections::BTreeSet;

use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::messages::Message;
use omnipaxos::storage::{Entry, NoSnapshot, StopSign, Storage, StorageOp as Op, StorageResult};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use splitbrain::own::{OpaqueNode, Stored};
use splitbrain::workload::lin_kv::{LinKv, Request};
use splitbrain::{Context, ErrorCode, NodeId, RequestId, Shapes, ms};

use crate::store::{Command, Store};
use crate::{node, number};

impl Entry for Command {
    type Snapshot = NoSnapshot;
}

#[derive(Default)]
pub struct Data {
    log: Vec<Command>,
    promise: Option<Ballot>,
    accepted: Option<Ballot>,
    decided: usize,
}

struct Log(Stored<Data>);

/// The methods of `Storage` that are one operation, and those that read.
macro_rules! methods {
    (write $($name:ident($($value:ident: $type:ty),*) => $op:ident;)*) => {$(
        fn $name(&mut self, $($value: $type),*) -> StorageResult<()> {
            self.write_atomically(vec![Op::$op($($value),*)])
        }
    )*};
    (read $data:ident $($name:ident($($value:ident),*): $type:ty = $result:expr;)*) => {$(
        fn $name(&self, $($value: usize),*) -> StorageResult<$type> {
            Ok((|$data: &Data| { _ = $data; $result })(&self.0.read()))
        }
    )*};
}

impl Storage<Command> for Log {
    fn write_atomically(&mut self, ops: Vec<Op<Command>>) -> StorageResult<()> {
        let ops = std::sync::Arc::new(ops); // they are not `Clone`
        self.0.write(move |data| {
            for op in &*ops {
                match op {
                    Op::AppendEntry(command) => data.log.push(command.clone()),
                    Op::AppendEntries(commands) => data.log.extend_from_slice(commands),
                    Op::AppendOnPrefix(from, new) => drop(data.log.splice(from.., new.clone())),
                    Op::SetPromise(ballot) => data.promise = Some(*ballot),
                    Op::SetAcceptedRound(ballot) => data.accepted = Some(*ballot),
                    Op::SetDecidedIndex(index) => data.decided = *index,
                    Op::SetStopsign(None) => {}
                    _ => unreachable!("this store never shortens its log, or changes its members"),
                }
            }
        });
        Ok(())
    }
    methods! { write
        append_entry(command: Command) => AppendEntry;
        append_entries(commands: Vec<Command>) => AppendEntries;
        append_on_prefix(from: usize, commands: Vec<Command>) => AppendOnPrefix;
        set_promise(ballot: Ballot) => SetPromise;
        set_accepted_round(ballot: Ballot) => SetAcceptedRound;
        set_decided_idx(index: usize) => SetDecidedIndex;
        set_stopsign(sign: Option<StopSign>) => SetStopsign;
        set_compacted_idx(index: usize) => SetCompactedIdx;
        set_snapshot(snapshot: Option<NoSnapshot>) => SetSnapshot;
        trim(index: usize) => Trim;
    }
    methods! { read data
        get_entries(from, to): Vec<Command> = data.log.get(from..to).unwrap_or(&[]).into();
        get_suffix(from): Vec<Command> = data.log.get(from..).unwrap_or(&[]).into();
        get_log_len(): usize = data.log.len();
        get_promise(): Option<Ballot> = data.promise;
        get_accepted_round(): Option<Ballot> = data.accepted;
        get_decided_idx(): usize = data.decided;
        get_stopsign(): Option<StopSign> = None;
        get_compacted_idx(): usize = 0;
        get_snapshot(): Option<NoSnapshot> = None;
    }
}

pub struct Server {
    paxos: OmniPaxos<Command, Log>,
    store: Store,
    applied: usize,
    open: BTreeSet<RequestId>,
}

impl OpaqueNode for Server {
    type Api = LinKv;
    type Message = Message<Command>;
    type Timer = ();
    type Disk = Stored<Data>;

    fn start(cx: &mut Context<Self>) -> Self {
        let nodes = (1..=cx.node_count() as u64).collect();
        let cluster = ClusterConfig { configuration_id: 1, nodes, flexible_quorum: None };
        let mut config = ServerConfig { pid: number(cx.id()), buffer_size: 16, ..<_>::default() };
        (config.election_tick_timeout, config.resend_message_tick_timeout) = (5, 5);
        let paxos = cluster.build_for_server(config, Log(cx.disk.clone())).unwrap();
        cx.set_timer((), ms(0)..ms(100));
        Self { paxos, store: Store::default(), applied: 0, open: BTreeSet::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        if !self.leads() {
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not the leader");
        }
        self.open.insert(id);
        self.paxos.append(Command(id, request)).unwrap();
        self.drain(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, message: Message<Command>) {
        self.paxos.handle_incoming(message);
        self.drain(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        cx.set_timer((), ms(100));
        self.paxos.tick();
        self.drain(cx);
    }

    fn on_reconnect(&mut self, cx: &mut Context<Self>, peer: NodeId) {
        self.paxos.reconnected(number(peer));
        self.drain(cx);
    }

    fn show_shapes(&self, disk: &Stored<Data>, shapes: &mut Shapes) {
        let Data { log, promise, decided, .. } = &*disk.read();
        shapes.value("ballot", promise.map_or(0, |it| it.n));
        shapes.log("log", 1, log.iter().map(|it| (0, format!("{it:?}"))), *decided as u64);
    }
}

impl Server {
    fn leads(&self) -> bool {
        self.paxos.get_current_leader() == Some((self.paxos.get_pid(), true))
    }

    fn drain(&mut self, cx: &mut Context<Self>) {
        cx.sync();
        let mut messages = Vec::new();
        self.paxos.take_outgoing_messages(&mut messages);
        messages.into_iter().for_each(|message| cx.send(node(message.get_receiver()), message));
        cx.role(if self.leads() { "leader" } else { "follower" });
        for entry in self.paxos.read_decided_suffix(self.applied).unwrap_or_default() {
            let LogEntry::Decided(command @ Command(id, _)) = entry else { break };
            self.applied += 1;
            let rule = "one command per slot: slot {subject} has request {value}";
            cx.agree(rule, self.applied as u64, id.sequence.into());
            match self.store.apply(&command).filter(|_| self.open.remove(&id)) {
                Some(Ok(response)) => cx.reply(id, response),
                Some(Err(code)) => cx.reply_error(id, code, ""),
                None => {}
            }
        }
    }
}
