//! A group's replicated state, which is determined entirely by its chosen commands.

use serde::{Deserialize, Serialize};
use splitbrain::ErrorCode;
use splitbrain::store::Op;

use super::command::{Command, Config, Group, Outcome, Serial, Tag, Ticket, TxnId, shard_of};
use super::directory::Directory;
use super::table::Table;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct State {
    pub group: Group,
    pub shards: Group,
    pub config: Config,
    /// A command was chosen in this epoch, so a majority of its members has the state on disk.
    pub settled: bool,
    /// The last applied slot. Slots are numbered across epochs.
    pub applied: u64,
    pub table: Table,
    /// The transactions that this group coordinates, ordered by number.
    pub txns: Vec<Txn>,
    /// Only used in the last group.
    pub directory: Directory,
    sessions: Sessions,
    /// Commands that are waiting for a lock or for a plan to complete.
    waiting: Vec<Command>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Txn {
    pub id: TxnId,
    ticket: Ticket,
    pub ops: Vec<Op>,
    pub commit: Option<bool>,
}

impl State {
    pub fn new(group: Group, shards: Group, config: Config) -> Self {
        Self {
            group,
            shards,
            config,
            settled: true,
            applied: 0,
            table: Table::default(),
            txns: Vec::new(),
            directory: Directory::default(),
            sessions: Sessions::default(),
            waiting: Vec::new(),
        }
    }

    /// Applies the next slot. Returns its replies, and those of any commands that it unblocks.
    pub fn apply(&mut self, command: &Command) -> Vec<(Tag, Outcome)> {
        self.applied += 1;
        self.settled = true;
        let mut replies = Vec::new();
        self.attempt(command, &mut replies);
        if matches!(command, Command::Finish { .. } | Command::Moved(_)) {
            self.waiting.sort_by_key(Command::tag);
            for command in std::mem::take(&mut self.waiting) {
                self.attempt(&command, &mut replies);
            }
        }
        replies
    }

    fn attempt(&mut self, command: &Command, replies: &mut Vec<(Tag, Outcome)>) {
        let mut outcome = Some(Ok(Vec::new()));
        match command {
            Command::Run { ticket, floor, timestamp, ops } => {
                outcome = self.sessions.look_up(*ticket, *floor);
                if outcome.is_none() {
                    if ops.iter().any(|op| shard_of(op, self.shards) != self.group) {
                        return self.begin(*ticket, *timestamp, ops);
                    }
                    outcome = self.run(*ticket, ops);
                }
            }
            Command::Prepare { txn, floor, ops } => outcome = self.table.prepare(*txn, *floor, ops),
            Command::Decide { txn, outcome } => replies.extend(self.decide(*txn, outcome)),
            Command::Finish { txn, commit } => self.table.finish(*txn, *commit),
            Command::Forget(id) => self.txns.retain(|txn| txn.id != *id),
            Command::Join(_, node) => self.directory.join(*node),
            Command::Leave(_, node) => {
                outcome = self.directory.leave(*node).then_some(Ok(Vec::new()));
            }
            Command::Moved(plan) => self.directory.moved(*plan),
            Command::Move(config) if config.epoch > self.config.epoch => {
                self.config = config.clone();
                self.settled = false;
                return;
            }
            Command::Move(_) | Command::Noop => {}
        }
        let tag = command.tag();
        self.waiting.retain(|other| other.tag() != tag);
        match outcome {
            Some(outcome) => replies.push((tag, outcome)),
            None => self.waiting.push(command.clone()),
        }
    }

    fn run(&mut self, ticket: Ticket, ops: &[Op]) -> Option<Outcome> {
        let outcome = self.table.run(ops)?;
        // A read may simply be executed again.
        if !ops.iter().all(Op::is_read) {
            self.sessions.replies.push((ticket, outcome.clone()));
        }
        Some(outcome)
    }

    fn begin(&mut self, ticket: Ticket, timestamp: u64, ops: &[Op]) {
        if self.txns.iter().all(|txn| txn.ticket != ticket) {
            let id = TxnId { timestamp, home: self.group, number: self.applied };
            self.txns.push(Txn { id, ticket, ops: ops.to_vec(), commit: None });
        }
    }

    /// Records the first decision and returns it as the client's reply. Later ones are ignored.
    fn decide(&mut self, id: TxnId, outcome: &Outcome) -> Option<(Tag, Outcome)> {
        let txn = self.txns.iter_mut().find(|txn| txn.id == id && txn.commit.is_none())?;
        txn.commit = Some(outcome.is_ok());
        self.sessions.replies.push((txn.ticket, outcome.clone()));
        Some((Tag::Client(txn.ticket), outcome.clone()))
    }
}

/// Each gateway's floor, and the replies that may still be requested again.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
struct Sessions {
    floors: Vec<Ticket>,
    replies: Vec<(Ticket, Outcome)>,
}

impl Sessions {
    /// Advances the gateway's floor. Returns a reply if the request must not be executed.
    fn look_up(&mut self, ticket: Ticket, serial: Serial) -> Option<Outcome> {
        let mut floor = Ticket { serial, ..ticket };
        if let Some(index) = self.floors.iter().position(|old| old.gateway == ticket.gateway) {
            floor = floor.max(self.floors.swap_remove(index));
        }
        self.floors.push(floor);
        self.replies.retain(|(old, _)| old.gateway != ticket.gateway || *old >= floor);
        if ticket < floor {
            return Some(Err(ErrorCode::TIMEOUT));
        }
        self.replies.iter().find(|(old, _)| *old == ticket).map(|(_, outcome)| outcome.clone())
    }
}
