//! The store on openraft 0.9, on the real tokio. Its log is synced in the background.

use std::{collections::BTreeMap, io::Cursor, ops::RangeBounds, sync::Arc, sync::Mutex};

use openraft::error::{InstallSnapshotError, RPCError, RaftError, Unreachable};
use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{network::RPCOption, raft::*, *};
use splitbrain::own::{AsyncNode, Io};
use splitbrain::workload::lin_kv::{LinKv, Request};
use splitbrain::{ErrorCode, NodeId, RequestId, Shapes};

use crate::store::{Answer, Command, Store};
use crate::{node, number};

declare_raft_types!(pub Types: D = Command, R = Option<Answer>, Node = EmptyNode);

type R<T> = Result<T, StorageError<u64>>;
type Sent<T, E = error::Infallible> = Result<T, RPCError<u64, EmptyNode, RaftError<u64, E>>>;
type Applied = (Option<LogId<u64>>, StoredMembership<u64, EmptyNode>);
type Bytes = Box<Cursor<Vec<u8>>>;

#[derive(Clone, Debug)]
pub enum Call { Append(AppendEntriesRequest<Types>), Vote(VoteRequest<u64>) }

#[derive(Debug)]
pub enum Reply { Appended(AppendEntriesResponse<u64>), Voted(VoteResponse<u64>) }

#[derive(Default)]
pub struct Disk { vote: Option<Vote<u64>>, pub log: BTreeMap<u64, Entry<Types>> }

/// Log, state machine and network in one type. `to` is the receiver of calls.
#[derive(Clone)]
pub struct Parts { io: Io<Server>, pub machine: Arc<Mutex<(Applied, Store)>>, to: u64 }

impl RaftLogReader<Types> for Parts {
    async fn try_get_log_entries<B: RangeBounds<u64>>(&mut self, range: B) -> R<Vec<Entry<Types>>> {
        Ok(self.io.disk().read().log.range(range).map(|(_, entry)| entry.clone()).collect())
    }
}

impl RaftLogStorage<Types> for Parts {
    type LogReader = Self;
    async fn get_log_reader(&mut self) -> Self { self.clone() }
    async fn read_vote(&mut self) -> R<Option<Vote<u64>>> { Ok(self.io.disk().read().vote) }
    async fn purge(&mut self, _: LogId<u64>) -> R<()> { unreachable!("there are no snapshots") }
    async fn get_log_state(&mut self) -> R<LogState<Types>> {
        let last_log_id = self.io.disk().read().log.values().next_back().map(|it| it.log_id);
        Ok(LogState { last_purged_log_id: None, last_log_id })
    }
    async fn save_vote(&mut self, &vote: &Vote<u64>) -> R<()> {
        self.io.disk().write(move |disk| disk.vote = Some(vote));
        self.io.sync().await;
        Ok(())
    }
    async fn append<I>(&mut self, entries: I, flushed: LogFlushed<Types>) -> R<()>
    where I: IntoIterator<Item = Entry<Types>> {
        let entries: Vec<_> = entries.into_iter().map(|it| (it.log_id.index, it)).collect();
        self.io.disk().write(|disk| disk.log.extend(entries));
        let synced = self.io.sync();
        tokio::spawn(async { synced.await; flushed.log_io_completed(Ok(())) });
        Ok(())
    }
    async fn truncate(&mut self, from: LogId<u64>) -> R<()> {
        self.io.disk().write(move |disk| disk.log.split_off(&from.index));
        Ok(())
    }
}

impl RaftStateMachine<Types> for Parts {
    type SnapshotBuilder = Self;
    async fn applied_state(&mut self) -> R<Applied> { Ok(self.machine.lock().unwrap().0.clone()) }
    async fn apply<I>(&mut self, entries: I) -> R<Vec<Option<Answer>>>
    where I: IntoIterator<Item = Entry<Types>> {
        let ((last, members), store) = &mut *self.machine.lock().unwrap();
        Ok(entries.into_iter().map(|Entry { log_id, payload }| {
            let rule = "one entry per index: entry {subject} is from term {value}";
            self.io.agree(rule, log_id.index, log_id.leader_id.term);
            *last = Some(log_id);
            match payload {
                EntryPayload::Normal(command) => return store.apply(&command),
                EntryPayload::Membership(new) => *members = StoredMembership::new(*last, new),
                EntryPayload::Blank => {}
            }
            None
        }).collect())
    }
    async fn get_snapshot_builder(&mut self) -> Self { self.clone() }
    async fn get_current_snapshot(&mut self) -> R<Option<Snapshot<Types>>> { Ok(None) }
    async fn begin_receiving_snapshot(&mut self) -> R<Bytes> { unreachable!() }
    async fn install_snapshot(&mut self, _: &SnapshotMeta<u64, EmptyNode>, _: Bytes) -> R<()> {
        unreachable!()
    }
}

impl RaftSnapshotBuilder<Types> for Parts {
    async fn build_snapshot(&mut self) -> R<Snapshot<Types>> { unreachable!() }
}

impl RaftNetworkFactory<Types> for Parts {
    type Network = Self;
    async fn new_client(&mut self, to: u64, _: &EmptyNode) -> Self { Self { to, ..self.clone() } }
}

impl RaftNetwork<Types> for Parts {
    async fn append_entries(&mut self, request: AppendEntriesRequest<Types>, _: RPCOption)
    -> Sent<AppendEntriesResponse<u64>> {
        let reply = self.io.call(node(self.to), Call::Append(request)).await;
        let Reply::Appended(it) = reply.map_err(|why| Unreachable::new(&why))? else { panic!() };
        Ok(it)
    }
    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> Sent<VoteResponse<u64>> {
        let reply = self.io.call(node(self.to), Call::Vote(request)).await;
        let Reply::Voted(it) = reply.map_err(|why| Unreachable::new(&why))? else { panic!() };
        Ok(it)
    }
    async fn install_snapshot(&mut self, _: InstallSnapshotRequest<Types>, _: RPCOption)
    -> Sent<InstallSnapshotResponse<u64>, InstallSnapshotError> { unreachable!() }
}

pub struct Server(Raft<Types>, pub Parts, tokio::sync::Mutex<()>);

impl AsyncNode for Server {
    type Api = LinKv;
    type Call = Call;
    type Reply = Reply;
    type Disk = Disk;

    async fn start(io: Io<Self>) -> Self {
        let mut config = Config { snapshot_policy: SnapshotPolicy::Never, ..Config::default() };
        (config.heartbeat_interval, config.election_timeout_min) = (100, 250);
        config.election_timeout_max = 500;
        let it = Parts { io: io.clone(), machine: Arc::default(), to: 0 };
        let raft = Raft::new(number(io.id()), config.into(), it.clone(), it.clone(), it.clone());
        let (raft, all) = (raft.await.unwrap(), io.nodes().map(|it| (number(it), EmptyNode {})));
        _ = raft.initialize(BTreeMap::from_iter(all)).await;
        Self(raft, it, ().into())
    }

    async fn on_request(&self, id: RequestId, request: Request) -> Answer {
        if self.role() != Some("leader") {
            Err(ErrorCode::TEMPORARILY_UNAVAILABLE)
        } else if let Request::Read { .. } = request {
            let ids = self.0.get_read_log_id().await.or(Err(ErrorCode::TEMPORARILY_UNAVAILABLE))?;
            // As `ensure_linearizable`, but in turn: a `watch` wakes its tasks in random order.
            let (_turn, wait) = (self.2.lock().await, self.0.wait(None));
            wait.applied_index_at_least(ids.0.index(), "").await.or(Err(ErrorCode::TIMEOUT))?;
            self.1.machine.lock().unwrap().1.execute(&request)
        } else {
            let written = self.0.client_write(Command(id, request)).await;
            written.ok().and_then(|it| it.data).unwrap_or(Err(ErrorCode::TIMEOUT))
        }
    }

    async fn on_call(&self, _: NodeId, call: Call) -> Option<Reply> {
        match call {
            Call::Append(request) => self.0.append_entries(request).await.ok().map(Reply::Appended),
            Call::Vote(request) => self.0.vote(request).await.ok().map(Reply::Voted),
        }
    }

    fn role(&self) -> Option<&'static str> {
        let roles = ["learner", "follower", "candidate", "leader"];
        roles.get(self.0.metrics().borrow().state as usize).copied()
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        let (disk, applied) = (self.1.io.disk().read(), self.1.machine.lock().unwrap().0.0);
        shapes.value("term", disk.vote.unwrap_or_default().leader_id.term);
        let entries = disk.log.values().skip(1).map(|it| match &it.payload {
            EntryPayload::Normal(command) => (it.log_id.leader_id.term, format!("{command:?}")),
            _ => (it.log_id.leader_id.term, String::new()),
        });
        shapes.log("log", 1, entries, applied.map_or(0, |it| it.index));
    }
}
