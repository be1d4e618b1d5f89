//! Runs a store's node outside the simulator, in a server that does its own I/O.
//!
//! A node needs a context, request IDs, and serialization for its messages and disk. [`Host`]
//! provides these, so that you can focus on the server itself. It passes each input to the node and
//! returns a list of [`Action`]s. It reads the clocks, but never blocks or touches a socket or
//! file.
//!
//! The server must perform all actions in order before it passes in the next input.

mod clients;
mod place;

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use splitbrain_core::encoding::{decode, encode};
use splitbrain_core::real_time::{self, Clock, Input, wall_clock};
use splitbrain_core::workload::store::{Request, Response, Store};
use splitbrain_core::{
    Change, Choices, Context, Disk, ErrorCode, Key, Node, NodeId, RequestId, Wal,
};

use clients::Clients;
pub use place::Place;

/// A successful response, or an error code and message.
pub type Answer = Result<Response, (ErrorCode, String)>;

/// An action that the server must perform for its node. Variants added later can be ignored.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Action<Timer> {
    /// Append this record to the log, and sync the log before the next action.
    Sync(Vec<u8>),
    /// Deliver these bytes to [`Host::on_message`] on the given node, which may be this one.
    /// Delivery does not have to be reliable.
    Send(NodeId, Vec<u8>),
    /// Send a response to the client that made this request.
    Reply(RequestId, Answer),
    /// Call [`Host::on_timer`] after this delay. If the timer is already set, replace its deadline.
    SetTimer(Timer, Duration),
    /// Cancel this timer, if it is set.
    CancelTimer(Timer),
    /// Print this log line, which is either a note from the node or a role change.
    Print(String),
}

/// A running node.
///
/// Its methods panic if the node panics, if a `cx.always` assertion fails, or if a message or disk
/// write does not round-trip through serde.
pub struct Host<N: Node> {
    host: real_time::Host<N>,
    /// The node's identity, as it is recorded in the log.
    owner: String,
    clients: Clients,
    role: &'static str,
}

/// A log record.
#[derive(PartialEq, Serialize, Deserialize)]
enum Record<R, E> {
    Owner(String),
    /// The client numbers below this one may have been used.
    Clients(u32),
    Disk(Change<R, E>),
}

impl<N, R, E> Host<N>
where
    N: Node<Api = Store, Disk = Wal<R, E>, Message: Serialize + DeserializeOwned>,
    R: Clone + Eq + std::hash::Hash + std::fmt::Debug + Default + 'static,
    E: Clone + Eq + std::hash::Hash + std::fmt::Debug + 'static,
    R: Serialize + DeserializeOwned,
    E: Serialize + DeserializeOwned,
{
    /// Recovers the node from its log records, and returns it with its initial actions.
    ///
    /// # Errors
    /// If the records were written with a different node ID, initial membership or disk type.
    pub fn start(place: &Place, records: &[Vec<u8>]) -> io::Result<(Self, Vec<Action<N::Timer>>)> {
        let (mut disk, mut used, owner) = (Wal::default(), 0, place.to_string());
        let unfit =
            |why| invalid(format!("the log cannot be decoded with this node's types: {why}"));
        for record in records {
            match decode(record).map_err(unfit)? {
                Record::Owner(known) if known == owner => {}
                Record::Owner(known) => {
                    return Err(invalid(format!("the log belongs to {known}, not to {owner}")));
                }
                Record::Clients(count) => used = count,
                Record::Disk(change) => disk.redo(change),
            }
        }

        // `cx.now()` starts at the wall-clock time, so that it keeps advancing across restarts.
        let now = wall_clock();
        let key = Key::new(now.as_nanos()).derive(place.id.0.into());
        let mut cx = Context::boot(place.id, place.machines, disk, Choices::Random(key, 0));
        cx.deploy(place.layout().into());

        let first = records.is_empty().then(|| Self::sync(&Record::Owner(owner.clone())));
        let host = real_time::Host::start(cx, Clock::real(now), key.derive(0).rng());
        let mut started = Self { host, owner, clients: Clients::new(place.id, used), role: "" };
        let actions = started.actions(first);

        Ok((started, actions))
    }

    /// Passes a request to the node, and returns its cluster-wide unique ID. The reply may be among
    /// the returned actions, arrive later, or never arrive.
    pub fn on_request(&mut self, request: Request) -> (RequestId, Vec<Action<N::Timer>>) {
        let reserved = self.clients.reserve().map(|count| Self::sync(&Record::Clients(count)));
        let id = self.clients.begin();
        self.host.handle(Input::Request(id, request));
        (id, self.actions(reserved))
    }

    /// Abandons a request. It may still be executed, but its reply is discarded.
    pub fn give_up(&mut self, id: RequestId) {
        self.clients.end(id);
    }

    /// Passes the bytes from an [`Action::Send`] to the node.
    ///
    /// # Errors
    /// If the bytes are not a valid message or the sender is unknown. The node is left unchanged.
    pub fn on_message(&mut self, from: NodeId, bytes: &[u8]) -> io::Result<Vec<Action<N::Timer>>> {
        if from.index() >= self.host.context().node_count() {
            return Err(invalid(format!("{from} is not a machine in this cluster")));
        }
        let message = decode(bytes)
            .map_err(|why| invalid(format!("{from} sent an invalid message: {why}")))?;
        self.host.handle(Input::Message(from, message));
        Ok(self.actions(None))
    }

    /// Tells the node that a timer has expired.
    pub fn on_timer(&mut self, timer: N::Timer) -> Vec<Action<N::Timer>> {
        self.host.handle(Input::Timer(timer));
        self.actions(None)
    }

    /// Returns records that can replace the entire log. Perform all pending actions first.
    pub fn snapshot(&self) -> Vec<Vec<u8>> {
        let mut synced = self.host.context().disk.clone();
        synced.crash(0, false);
        let (owner, clients) = (self.owner.clone(), self.clients.reserved);
        let all = [Record::Owner(owner), Record::Clients(clients), Record::Disk(synced.state())];
        all.iter().map(encoded).collect()
    }

    fn sync(record: &Record<R, E>) -> Action<N::Timer> {
        Action::Sync(encoded(record))
    }

    /// Returns the last handler's actions in encoded form, preceded by `first`.
    fn actions(&mut self, first: Option<Action<N::Timer>>) -> Vec<Action<N::Timer>> {
        use real_time::Action as Typed;

        let id = self.host.context().id();
        let mut actions = Vec::from_iter(first);

        let Ok(()) = self.host.perform(|action| -> Result<(), Infallible> {
            actions.push(match action {
                Typed::Sync(disk, writes) => Self::sync(&Record::Disk(disk.change(writes))),
                Typed::Send(to, message) => Action::Send(to, encoded(&message)),
                Typed::Reply(request, answer) if self.clients.end(request) => {
                    Action::Reply(request, answer)
                }
                Typed::SetTimer(timer, delay) => Action::SetTimer(timer, delay),
                Typed::CancelTimer(timer) => Action::CancelTimer(timer),
                Typed::Note(text) => Action::Print(text.into()),
                Typed::Role(role) if role != self.role => {
                    self.role = role;
                    // `splitbrain chaos` looks for this wording to find the leader.
                    let verb = if role == "leader" { "is the" } else { "is now a" };
                    Action::Print(format!("{id} {verb} {role}"))
                }
                Typed::Violated(name) => panic!("node assertion failed: {name}"),
                Typed::Reply(..) | Typed::Role(_) | Typed::Reached(_) => return Ok(()),
            });

            Ok(())
        });

        actions
    }
}

fn encoded<T: Serialize + DeserializeOwned + PartialEq>(value: &T) -> Vec<u8> {
    let name = std::any::type_name::<T>();
    encode(value).unwrap_or_else(|why| panic!("a value of {name} cannot be encoded: {why}"))
}

fn invalid(why: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}
