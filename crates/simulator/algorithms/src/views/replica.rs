//! A replica's persistent state: its view membership and its request history.
//!
//! A server that crashed or was removed comes back with stale data, which may include
//! unacknowledged writes that the others moved on without. Its history is valid only while it
//! remains a member. The replica therefore persists its membership alongside the history, and
//! deletes the history when that membership ends.
//!
//! # Rules
//!
//! 1. A replica that joins as a new member starts with an empty history.
//! 2. A replica claims to have the complete history only while all of it is on disk.
//!
//! Read `chain.rs` and `primary.rs` next.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{Request, Response};
use splitbrain_core::{ErrorCode, NodeId, RequestId, Shapes, Wal};

use super::service::View;

/// A replica's persistent storage.
pub type Disk = Wal<Place, Entry>;

/// A replica's membership state.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub struct Place {
    /// The newest view that the replica knows.
    pub view: View,
    /// Whether the replica has received the complete history since it joined.
    pub whole: bool,
}

impl Place {
    /// Returns the view in which `me` joined, or `None` if it does not have the complete history.
    pub fn whole_since(&self, me: NodeId) -> Option<u64> {
        self.view.member(me).filter(|_| self.whole).map(|member| member.since)
    }

    /// Moves replica `me` to a new view and returns whether its membership carried over. The caller
    /// must sync the disk.
    pub fn enter(disk: &mut Disk, me: NodeId, view: View) -> bool {
        let Self { view: old, whole } = disk.get().clone();
        let member = view.member(me);
        let stays = member.is_some() && member == old.member(me);
        if !stays {
            disk.set(Self { view: old, whole: false }); // rule 2: a crash may come in between
            disk.truncate(0); // rule 1
        }
        disk.set(Self { view, whole: whole && stays });
        stays
    }
}

/// The result of a client request.
pub type Answer = Result<Response, ErrorCode>;

/// A client's request in the history.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Entry {
    /// The node that received the request from the client.
    pub gateway: NodeId,
    /// The request's unique ID on that node, which is used to detect retries.
    pub id: RequestId,
    /// The request.
    pub request: Request,
}

/// The key-value state and cached responses, which are determined entirely by the history.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Default)]
pub struct Table {
    values: BTreeMap<u64, u64>,
    answers: BTreeMap<(NodeId, RequestId), Answer>,
}

impl Table {
    /// Builds a table by replaying `history`.
    pub fn after(history: &[Entry]) -> Self {
        let mut table = Self::default();
        history.iter().for_each(|entry| table.apply(entry));
        table
    }

    /// Applies the next request of the history.
    pub fn apply(&mut self, entry: &Entry) {
        let answer = carry_out(&mut self.values, &entry.request);
        self.answers.insert((entry.gateway, entry.id), answer);
    }

    /// Returns the cached response to a request, if it has been applied.
    pub fn answer(&self, gateway: NodeId, id: RequestId) -> Option<&Answer> {
        self.answers.get(&(gateway, id))
    }

    /// Reads the current value of `key`.
    pub fn read(&self, key: u64) -> Answer {
        let value = self.values.get(&key).copied().ok_or(ErrorCode::KEY_DOES_NOT_EXIST)?;
        Ok(Response::ReadOk { value })
    }

    /// Displays the keys and values for [`Node::show_shapes`](splitbrain_core::Node::show_shapes).
    pub fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.table("store", self.values.iter().map(|(key, value)| (key_name(*key), value)));
    }
}

/// Applies a request to `values`.
///
/// # Errors
/// Fails if the key is missing or a compare-and-set does not match, leaving `values` unchanged.
pub fn carry_out(values: &mut BTreeMap<u64, u64>, request: &Request) -> Answer {
    match *request {
        Request::Read { key } => {
            let value = values.get(&key).copied().ok_or(ErrorCode::KEY_DOES_NOT_EXIST)?;
            Ok(Response::ReadOk { value })
        }
        Request::Write { key, value } => {
            values.insert(key, value);
            Ok(Response::WriteOk)
        }
        Request::Cas { key, from, to } => {
            let value = values.get_mut(&key).ok_or(ErrorCode::KEY_DOES_NOT_EXIST)?;
            if *value != from {
                return Err(ErrorCode::PRECONDITION_FAILED);
            }
            *value = to;
            Ok(Response::CasOk)
        }
    }
}
