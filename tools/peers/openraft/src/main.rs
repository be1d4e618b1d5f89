//! The Raft benchmark for openraft, a Raft of tasks and channels. All tasks run on one thread, with
//! logs in memory. For a batch, as many clients as commands send one request each, at the same
//! time.

#[path = "../../raft_commit.rs"]
mod raft_commit;

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::io::Cursor;
use std::ops::{Bound, RangeBounds};
use std::rc::Rc;
use std::sync::Arc;

use openraft::error::{InstallSnapshotError, RPCError, RaftError, RemoteError};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::storage::{LogFlushed, LogState, RaftLogStorage, RaftStateMachine};
use openraft::{
    BasicNode, Config, Entry, EntryPayload, LogId, OptionalSend, Raft, RaftLogReader, RaftNetwork,
    RaftNetworkFactory, RaftSnapshotBuilder, Snapshot, SnapshotMeta, SnapshotPolicy, StorageError,
    StoredMembership, Vote,
};
use raft_commit::{Cluster, PAYLOAD, SERVERS};
use tokio::runtime::Runtime;
use tokio::task::LocalSet;

/// The number of log entries after which a snapshot is taken. All but the last ten thousand entries
/// are then removed.
const COMPACT_AFTER: u64 = 50_000;

openraft::declare_raft_types!(
    Types: D = Arc<[u8]>, R = (), NodeId = u64, Node = BasicNode, SnapshotData = Cursor<Vec<u8>>
);

type Failure = StorageError<u64>;
type Lost<E = openraft::error::Infallible> = RPCError<u64, BasicNode, RaftError<u64, E>>;

/// The log of a server, in memory. The server's replication tasks read it, too.
#[derive(Clone, Default)]
struct Log(Rc<RefCell<Stored>>);

#[derive(Default)]
struct Stored {
    vote: Option<Vote<u64>>,
    purged: Option<LogId<u64>>,
    entries: VecDeque<Entry<Types>>,
}

impl Stored {
    /// The place of a log index in `entries`.
    fn offset(&self, index: u64) -> usize {
        let first = self.entries.front().map_or(0, |entry| entry.log_id.index);
        (index.saturating_sub(first) as usize).min(self.entries.len())
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry<Types>>, Failure> {
        let stored = self.0.borrow();
        let from = match range.start_bound() {
            Bound::Included(from) => stored.offset(*from),
            Bound::Excluded(before) => stored.offset(before + 1),
            Bound::Unbounded => 0,
        };
        let to = match range.end_bound() {
            Bound::Included(last) => stored.offset(last + 1),
            Bound::Excluded(end) => stored.offset(*end),
            Bound::Unbounded => stored.entries.len(),
        };
        Ok(stored.entries.range(from..to.max(from)).cloned().collect())
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<Types>, Failure> {
        let stored = self.0.borrow();
        let last_log_id = stored.entries.back().map(|entry| entry.log_id).or(stored.purged);
        Ok(LogState { last_purged_log_id: stored.purged, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Result<(), Failure> {
        self.0.borrow_mut().vote = Some(*vote);
        Ok(())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote<u64>>, Failure> {
        Ok(self.0.borrow().vote)
    }

    async fn append<I>(&mut self, entries: I, flushed: LogFlushed<Types>) -> Result<(), Failure>
    where
        I: IntoIterator<Item = Entry<Types>> + OptionalSend,
    {
        self.0.borrow_mut().entries.extend(entries);
        flushed.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> Result<(), Failure> {
        let mut stored = self.0.borrow_mut();
        let keep = stored.offset(from.index);
        stored.entries.truncate(keep);
        Ok(())
    }

    async fn purge(&mut self, through: LogId<u64>) -> Result<(), Failure> {
        let mut stored = self.0.borrow_mut();
        let covered = stored.offset(through.index + 1);
        stored.entries.drain(..covered);
        stored.purged = Some(through);
        Ok(())
    }
}

/// A state machine that counts the applied commands. Its snapshots are empty.
#[derive(Clone, Default)]
struct Machine {
    applied: u64,
    last: Option<LogId<u64>>,
    membership: StoredMembership<u64, BasicNode>,
}

impl Machine {
    fn snapshot(&self) -> Snapshot<Types> {
        let meta = SnapshotMeta {
            last_log_id: self.last,
            last_membership: self.membership.clone(),
            snapshot_id: self.applied.to_string(),
        };
        Snapshot { meta, snapshot: Box::default() }
    }
}

impl RaftSnapshotBuilder<Types> for Machine {
    async fn build_snapshot(&mut self) -> Result<Snapshot<Types>, Failure> {
        Ok(self.snapshot())
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogId<u64>>, StoredMembership<u64, BasicNode>), Failure> {
        Ok((self.last, self.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<()>, Failure>
    where
        I: IntoIterator<Item = Entry<Types>> + OptionalSend,
    {
        let mut answers = Vec::new();
        for entry in entries {
            self.last = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Normal(command) => {
                    self.applied += 1;
                    std::hint::black_box(command);
                }
                EntryPayload::Membership(members) => {
                    self.membership = StoredMembership::new(self.last, members);
                }
                EntryPayload::Blank => {}
            }
            answers.push(());
        }
        Ok(answers)
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Cursor<Vec<u8>>>, Failure> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta<u64, BasicNode>,
        _: Box<Cursor<Vec<u8>>>,
    ) -> Result<(), Failure> {
        (self.last, self.membership) = (meta.last_log_id, meta.last_membership.clone());
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<Types>>, Failure> {
        Ok(self.last.map(|_| self.snapshot()))
    }
}

/// All servers by number, so that they can call each other, and the number of messages.
#[derive(Clone, Default)]
struct Network {
    servers: Rc<RefCell<BTreeMap<u64, Raft<Types>>>>,
    messages: Rc<RefCell<u64>>,
}

/// The connection to one server.
struct Link(u64, Network);

impl Link {
    fn call(&self) -> Raft<Types> {
        *self.1.messages.borrow_mut() += 2; // the call and its answer
        self.1.servers.borrow()[&self.0].clone()
    }
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Link;

    async fn new_client(&mut self, target: u64, _: &BasicNode) -> Link {
        Link(target, self.clone())
    }
}

impl RaftNetwork<Types> for Link {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, Lost> {
        let answer = self.call().append_entries(request).await;
        answer.map_err(|why| RPCError::RemoteError(RemoteError::new(self.0, why)))
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Result<InstallSnapshotResponse<u64>, Lost<InstallSnapshotError>> {
        let answer = self.call().install_snapshot(request).await;
        answer.map_err(|why| RPCError::RemoteError(RemoteError::new(self.0, why)))
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        _: RPCOption,
    ) -> Result<VoteResponse<u64>, Lost> {
        let answer = self.call().vote(request).await;
        answer.map_err(|why| RPCError::RemoteError(RemoteError::new(self.0, why)))
    }
}

struct Servers {
    network: Network,
    tasks: LocalSet,
    runtime: Runtime,
}

impl Cluster for Servers {
    const COMMANDS: u64 = 100_000;

    fn elected() -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let (runtime, tasks) = (runtime.expect("a runtime of one thread"), LocalSet::new());
        let network = Network::default();
        let config = Config {
            snapshot_policy: SnapshotPolicy::LogsSinceLast(COMPACT_AFTER),
            max_in_snapshot_log_to_keep: 10_000,
            max_payload_entries: 1_024,
            ..Config::default()
        };
        let config = Arc::new(config.validate().expect("the configuration is sound"));
        tasks.block_on(&runtime, async {
            for id in 0..u64::from(SERVERS) {
                let (log, machine) = (Log::default(), Machine::default());
                let raft = Raft::new(id, config.clone(), network.clone(), log, machine).await;
                network.servers.borrow_mut().insert(id, raft.expect("the log is empty"));
            }
            let first = network.servers.borrow()[&0].clone();
            let members = (0..u64::from(SERVERS)).map(|id| (id, BasicNode::default()));
            let members: BTreeMap<u64, BasicNode> = members.collect();
            first.initialize(members).await.expect("the cluster is new");
            first.wait(None).current_leader(0, "elected").await.expect("it runs");
        });
        Self { network, tasks, runtime }
    }

    fn commit(&mut self, batch: u64) -> u64 {
        let before = *self.network.messages.borrow();
        let leader = self.network.servers.borrow()[&0].clone();
        self.tasks.block_on(&self.runtime, async {
            let mut answers = Vec::new();
            for _ in 0..batch {
                let command = Arc::from([7; PAYLOAD]);
                answers.push(leader.client_write_ff(command).await.expect("it runs"));
            }
            for answer in answers {
                answer.await.expect("it runs").expect("it leads");
            }
        });
        *self.network.messages.borrow() - before
    }
}

fn main() {
    raft_commit::measure::<Servers>("openraft");
}
