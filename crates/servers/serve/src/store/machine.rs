//! The state machine of the store: keys, values, and the sessions that prevent repeated execution.
//!
//! RULES       1. The state is a function of the log: no clock, no randomness, no node's name.
//!             2. The writes of one connection are executed in the order in which they were sent.
//!                If one of them got lost on its way to the leader, the later ones are refused
//!                until the lost one was sent again and has arrived.
//! READ NEXT   clerk.rs → node.rs

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::{self, Index, Once, Owner, Session, Sessions};
use splitbrain_core::Fingerprint;

use super::Bytes;
use super::membership::{Addresses, Membership};
use super::request::{ANSWER_BYTES_MAX, Answer, Condition, Read, Request, VALUE_BYTES_MAX, Write};
use super::values::{Pair, Values};

/// The words of Redis.
const OVERFLOW: &str = "increment or decrement would overflow";

/// A command in the log.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    /// Opens a session for one boot of a node.
    Register(Owner),
    /// A write of a client.
    Execute(Execute),
    /// The addresses of the first members, as their leader knows them.
    Addresses(Addresses),
}

/// A write, with the data that prevents a repeated execution.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Execute {
    /// The node that the client has asked, and that waits for the answer.
    pub(crate) owner: Owner,
    /// The session of that node.
    pub(crate) session: Index,
    /// The number of the request in this session.
    pub(crate) sequence: u64,
    /// The first request of the session without an answer.
    pub(crate) first_open: u64,
    /// The previous write of the same connection, if it has no answer yet; otherwise 0.
    pub(crate) after: u64,
    /// The write.
    pub(crate) write: Write,
}

impl raft::Command for Command {
    fn bytes(&self) -> u64 {
        match self {
            Self::Register(_) => 16,
            Self::Addresses(addresses) => 32 * addresses.len() as u64,
            Self::Execute(execute) => 24 + execute.write.bytes() as u64,
        }
    }
}

/// The result of a command, for the node that waits for it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Applied {
    /// This session is open.
    Registered(Index),
    /// The request with this number was executed, or cannot be.
    Executed(u64, Once<Answer>),
}

impl Applied {
    /// The approximate number of bytes.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Executed(_, Once::Answer(answer)) => 16 + answer.bytes(),
            Self::Registered(_) | Self::Executed(..) => 16,
        }
    }
}

/// Keys, values and sessions.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Machine {
    values: Values,
    sessions: Sessions<Answer>,
    /// The members of the cluster.
    pub(super) members: Membership,
    /// The number of bytes in keys and values.
    bytes: u64,
    /// The sum of the fingerprints of all pairs. Equal states have equal sums.
    digest: u64,
}

impl Machine {
    /// Applies the entry at `index`. Returns the result, and the node that waits for it. `None` if
    /// nobody waits, or if the command comes too early: its clerk will repeat it.
    pub(crate) fn apply(&mut self, index: Index, command: &Command) -> Option<(Owner, Applied)> {
        let execute = match command {
            Command::Register(owner) => {
                let session = self.sessions.register(index, *owner);
                return Some((*owner, Applied::Registered(session)));
            }
            Command::Addresses(addresses) => {
                self.members.learn(addresses);
                return None;
            }
            Command::Execute(execute) => execute,
        };
        let Execute { owner, session, sequence, first_open, after, ref write } = *execute;
        if let Some(known) = self.sessions.open.get(&session)
            && after >= first_open.max(known.first_open)
            && !known.answers.contains_key(&after)
        {
            return None; // rule 2
        }
        let mut sessions = std::mem::take(&mut self.sessions);
        let once = sessions.once(index, session, sequence, first_open, || self.write(write));
        self.sessions = sessions;
        Some((owner, Applied::Executed(sequence, once)))
    }

    /// The answer to a read.
    pub(crate) fn read(&self, read: &Read) -> Answer {
        let get = |key: &Bytes| self.values.get(key).cloned();
        let number = |count: usize| Answer::Number(i64::try_from(count).unwrap_or(i64::MAX));
        match read {
            Read::Get(key) => Answer::Value(get(key)),
            Read::GetAll(keys) => {
                let values: Vec<_> = keys.iter().map(get).collect();
                let bytes: usize = values.iter().flatten().map(Bytes::len).sum();
                if bytes > ANSWER_BYTES_MAX { Answer::TooLong } else { Answer::Values(values) }
            }
            Read::Exist(keys) => {
                number(keys.iter().filter(|key| self.values.get(key).is_some()).count())
            }
            Read::Length(key) => number(self.values.get(key).map_or(0, Bytes::len)),
            Read::Count => number(self.values.len()),
            Read::Members => Answer::Values(self.members.list()),
            Read::Keys(after, count) => Answer::Values(self.keys_after(after.as_ref(), *count)),
            Read::Position => Answer::Refused, // only the node knows it
        }
    }

    fn keys_after(&self, after: Option<&Bytes>, count: u32) -> Vec<Option<Bytes>> {
        let (mut keys, mut bytes) = (Vec::new(), 0);
        for (key, _) in self.values.iter_after(after) {
            if keys.len() >= count as usize || bytes > VALUE_BYTES_MAX {
                return keys;
            }
            bytes += key.len();
            keys.push(Some(key.clone()));
        }
        keys.push(None);
        keys
    }

    /// The number of keys.
    pub(crate) fn keys(&self) -> u64 {
        self.values.len() as u64
    }

    /// The number of bytes in keys and values.
    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// A number that differs if the keys or values differ.
    pub(crate) const fn digest(&self) -> u64 {
        self.digest
    }

    fn write(&mut self, write: &Write) -> Answer {
        match write {
            Write::Set(key, value, Condition::Always) => self.put(key, value.clone()),
            Write::Set(key, value, condition) => {
                let current = self.values.get(key);
                let holds = match condition {
                    Condition::Always => true,
                    Condition::Missing => current.is_none(),
                    Condition::Present => current.is_some(),
                    Condition::Equal(expected) => current == Some(expected),
                };
                if !holds {
                    return Answer::Refused;
                }
                self.put(key, value.clone())
            }
            Write::SetAll(pairs) => {
                for (key, value) in pairs {
                    self.put(key, value.clone());
                }
                Answer::Done
            }
            Write::Append(key, more) => {
                let mut value =
                    self.values.get(key).map_or_else(Vec::new, |it| it.as_slice().into());
                if value.len() + more.len() > VALUE_BYTES_MAX {
                    return Answer::TooLong;
                }
                value.extend_from_slice(more.as_slice());
                let length = i64::try_from(value.len()).unwrap_or(i64::MAX);
                self.put(key, value.into());
                Answer::Number(length)
            }
            Write::Add(key, amount) => {
                let current = self.values.get(key).map_or(Some(0), Bytes::integer);
                let Some(current) = current else { return Answer::NoNumber };
                let Some(sum) = current.checked_add(*amount) else {
                    return Answer::Impossible(OVERFLOW.into());
                };
                self.put(key, sum.into());
                Answer::Number(sum)
            }
            Write::All(requests) => Answer::All(self.execute_all(requests)),
            Write::Delete(keys) => {
                let deleted = keys.iter().filter(|key| self.delete(key)).count();
                Answer::Number(i64::try_from(deleted).unwrap_or(i64::MAX))
            }
            Write::Members(change) => self.members.change(change.clone()),
        }
    }

    /// Executes the requests of a transaction. Leaves out values for which the answer has no room.
    fn execute_all(&mut self, requests: &[Request]) -> Vec<Answer> {
        let mut room = ANSWER_BYTES_MAX;
        let execute = |request: &Request| {
            let answer = match request {
                Request::Read(read) => self.read(read),
                Request::Write(write) => return self.write(write), // it has happened, and says so
            };
            let has_values = matches!(answer, Answer::Value(_) | Answer::Values(_));
            match room.checked_sub(answer.bytes()) {
                Some(rest) => room = rest,
                None if has_values => return Answer::TooLong,
                None => {}
            }
            answer
        };
        requests.iter().map(execute).collect()
    }

    fn put(&mut self, key: &Bytes, value: Bytes) -> Answer {
        self.bytes += (key.len() + value.len()) as u64;
        self.digest = self.digest.wrapping_add(Fingerprint::of(&(key, &value)).0);
        if let Some(old) = self.values.insert(key.clone(), value) {
            self.forget(key, &old);
        }
        Answer::Done
    }

    fn delete(&mut self, key: &Bytes) -> bool {
        let old = self.values.remove(key);
        if let Some(old) = &old {
            self.forget(key, old);
        }
        old.is_some()
    }

    /// Takes a pair out of the sums.
    fn forget(&mut self, key: &Bytes, value: &Bytes) {
        self.bytes -= (key.len() + value.len()) as u64;
        self.digest = self.digest.wrapping_sub(Fingerprint::of(&(key, value)).0);
    }
}

/// A session on disk: its name, its owner, and the fields of [`Session`].
type SavedSession = (Index, Owner, Index, u64, BTreeMap<u64, Answer>);

/// Everything but the values. It is small.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Rest(Vec<SavedSession>, Membership);

/// The state in pieces: the values in the order of their keys, then the rest.
impl Machine {
    /// The next values after a key, or the first ones. None if there are no more.
    pub(crate) fn after(&self, key: Option<&Bytes>, bytes: usize) -> Vec<Pair> {
        self.values.after(key, bytes)
    }

    /// Everything but the values.
    pub(crate) fn rest(&self) -> Rest {
        let session = |(index, session): (&Index, &Session<Answer>)| -> SavedSession {
            let Session { owner, last_used, first_open, answers } = session.clone();
            (*index, owner, last_used, first_open, answers)
        };
        Rest(self.sessions.open.iter().map(session).collect(), self.members.clone())
    }

    /// Takes a piece with values.
    pub(crate) fn take(&mut self, pairs: Vec<Pair>) {
        for (key, value) in pairs {
            self.put(&key, value);
        }
    }

    /// Takes the rest.
    pub(crate) fn complete(&mut self, Rest(sessions, members): Rest) {
        for (index, owner, last_used, first_open, answers) in sessions {
            let session = Session { owner, last_used, first_open, answers };
            self.sessions.open.insert(index, session);
        }
        self.members = members;
    }

    /// The values alone.
    pub(crate) fn into_values(self) -> Values {
        self.values
    }

    /// Restores the state from a snapshot of an earlier version: all in one sequence of bytes. An
    /// empty one is the state before the first command.
    ///
    /// # Errors
    /// If the bytes are not a snapshot.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Result<Self, String> {
        let mut machine = Self::default();
        if !bytes.is_empty() {
            let (values, sessions): (BTreeMap<Bytes, Bytes>, Vec<SavedSession>) =
                postcard::from_bytes(bytes).map_err(|error| format!("not a snapshot: {error}"))?;
            machine.take(values.into_iter().collect());
            machine.complete(Rest(sessions, Membership::default()));
        }
        Ok(machine)
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::NodeId;

    use super::*;

    fn bytes(text: &str) -> Bytes {
        text.as_bytes().into()
    }

    const OWNER: Owner = Owner { node: NodeId(0), boot: 1 };

    fn execute(sequence: u64, after: u64, write: Write) -> Command {
        let (owner, session, first_open) = (OWNER, Index(1), 1);
        Command::Execute(Execute { owner, session, sequence, first_open, after, write })
    }

    fn machine() -> Machine {
        let mut machine = Machine::default();
        machine.apply(Index(1), &Command::Register(OWNER));
        machine
    }

    #[test]
    fn a_write_answers_what_it_did() {
        let set = |value, condition| Write::Set(bytes("a"), bytes(value), condition);
        let mut machine = machine();
        for (write, answer) in [
            (set("1", Condition::Present), Answer::Refused),
            (set("1", Condition::Missing), Answer::Done),
            (set("2", Condition::Missing), Answer::Refused),
            (set("2", Condition::Equal(bytes("x"))), Answer::Refused),
            (set("2", Condition::Equal(bytes("1"))), Answer::Done),
            (Write::Add(bytes("a"), 40), Answer::Number(42)),
            (Write::Add(bytes("a"), i64::MAX), Answer::Impossible(OVERFLOW.into())),
            (Write::Append(bytes("a"), bytes("x")), Answer::Number(3)),
            (Write::Add(bytes("a"), 1), Answer::NoNumber),
            (Write::Append(bytes("a"), vec![0; VALUE_BYTES_MAX].into()), Answer::TooLong),
            (
                Write::All(vec![
                    Request::Write(Write::Set(bytes("t"), bytes("1"), Condition::Always)),
                    Request::Write(Write::Add(bytes("t"), 1)),
                    Request::Read(Read::Get(bytes("t"))),
                    Request::Write(Write::Delete(vec![bytes("t")])),
                ]),
                Answer::All(vec![
                    Answer::Done,
                    Answer::Number(2),
                    Answer::Value(Some(bytes("2"))),
                    Answer::Number(1),
                ]),
            ),
            (Write::Delete(vec![bytes("a"), bytes("a"), bytes("b")]), Answer::Number(1)),
        ] {
            assert_eq!(machine.write(&write), answer, "{write:?}");
        }
        assert_eq!((machine.bytes(), machine.digest()), (0, 0), "nothing is left");
    }

    #[test]
    fn a_write_of_a_full_transaction_gets_its_answer() {
        let mut machine = machine();
        machine.put(&bytes("big"), vec![0; VALUE_BYTES_MAX].into());
        let mut requests = vec![Request::Read(Read::Get(bytes("big"))); 9];
        requests.push(Request::Write(Write::Add(bytes("a"), 1)));
        let answers = machine.execute_all(&requests);
        assert_eq!(answers[8..], [Answer::TooLong, Answer::Number(1)]);
    }

    #[test]
    fn a_repeated_command_is_executed_once() {
        let mut machine = machine();
        for index in 2..5 {
            let applied = machine.apply(Index(index), &execute(1, 0, Write::Add(bytes("a"), 1)));
            let (_, applied) = applied.unwrap();
            assert_eq!(applied, Applied::Executed(1, Once::Answer(Answer::Number(1))));
        }
    }

    #[test]
    fn writes_of_a_connection_keep_their_order() {
        let mut machine = machine();
        let append = |sequence: u64, after| {
            execute(sequence, after, Write::Append(bytes("a"), bytes(&sequence.to_string())))
        };
        assert_eq!(machine.apply(Index(2), &append(2, 1)), None, "the first one got lost");
        for (index, command) in [(3, append(1, 0)), (4, append(2, 1)), (5, append(3, 2))] {
            assert!(machine.apply(Index(index), &command).is_some());
        }
        assert_eq!(machine.read(&Read::Get(bytes("a"))), Answer::Value(Some(bytes("123"))));
    }

    #[test]
    fn the_pieces_have_the_state_and_the_answers() {
        let mut machine = machine();
        machine.apply(Index(2), &execute(1, 0, Write::Add(bytes("\0\u{fc}"), 1)));
        let mut restored = Machine::default();
        let piece = machine.after(None, 100);
        assert!(machine.after(piece.last().map(|(key, _)| key), 100).is_empty());
        restored.take(piece);
        restored.complete(machine.rest());
        assert_eq!(restored, machine);
        let values: BTreeMap<Bytes, Bytes> = machine.values.iter().cloned().collect();
        let old = postcard::to_allocvec(&(values, machine.rest().0)).unwrap();
        assert_eq!(Machine::from_bytes(&old).unwrap(), machine, "a snapshot of version 0.1");
        assert_eq!(Machine::from_bytes(&[]), Ok(Machine::default()));
        assert!(Machine::from_bytes(b"x").is_err());
    }
}
