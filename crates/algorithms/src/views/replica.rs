//! The disk of a replica: its place in the view, and its history of requests.
//!
//! PROBLEM     A server that was removed, or crashed, comes back with its old data. Some writes
//!             in it may never have been acknowledged: the others continued without them.
//! IDEA        The data is valid only for the server's place in the view. So the place is on disk
//!             next to the history, and a server that loses its place deletes its history.
//! RULES       1. A replica that becomes a new member starts with nothing.
//!             2. It claims the complete history only when that is on disk.
//! READ NEXT   chain.rs → primary.rs

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{Request, Response};
use splitbrain_core::{ErrorCode, NodeId, RequestId, Shapes, Wal};

use super::service::View;

/// The disk of a replica.
pub type Disk = Wal<Place, Entry>;

/// A replica's place in the view.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub struct Place {
    /// The newest view that the replica knows.
    pub view: View,
    /// Whether it has had the complete history since it became a member.
    pub whole: bool,
}

impl Place {
    /// The first view in which the replica `me` had the complete history; `None` without it.
    pub fn whole_since(&self, me: NodeId) -> Option<u64> {
        self.view.member(me).filter(|_| self.whole).map(|member| member.since)
    }

    /// Moves the replica `me` to the next view. Returns whether it is still the same member. The
    /// caller must sync.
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

/// The answer to a client: the response, or the reason for an error.
pub type Answer = Result<Response, ErrorCode>;

/// A client's request in the history.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Entry {
    /// The node that the client has asked.
    pub gateway: NodeId,
    /// The request's name on that node. It is unique, so a repeated request is recognised.
    pub id: RequestId,
    /// The request.
    pub request: Request,
}

/// Keys, values and answers. Equal histories give equal tables.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Default)]
pub struct Table {
    values: BTreeMap<u64, u64>,
    answers: BTreeMap<(NodeId, RequestId), Answer>,
}

impl Table {
    /// The table after the whole `history`.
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

    /// The answer to a request, if it is in the history.
    pub fn answer(&self, gateway: NodeId, id: RequestId) -> Option<&Answer> {
        self.answers.get(&(gateway, id))
    }

    /// The answer to a read.
    pub fn read(&self, key: u64) -> Answer {
        let value = self.values.get(&key).copied().ok_or(ErrorCode::KEY_DOES_NOT_EXIST)?;
        Ok(Response::ReadOk { value })
    }

    /// Names the keys and values, for [`Node::show_shapes`](splitbrain_core::Node::show_shapes).
    pub fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.table("store", self.values.iter().map(|(key, value)| (key_name(*key), value)));
    }
}

/// Applies a request to `values`.
///
/// # Errors
/// The errors of the workload; then `values` has not changed.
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
