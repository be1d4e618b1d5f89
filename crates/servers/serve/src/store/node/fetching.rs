//! Fetching: a follower gets a large state from the leader, piece by piece.
//!
//! PROBLEM     Raft sends a snapshot as one sequence of bytes. For a state of a gigabyte, the
//!             leader would have to make these bytes, and the follower to keep them.
//! IDEA        The snapshots of Raft contain no values here. When a follower gets one, it first
//!             fetches the values from its sender, and writes each piece to its disk. When it has
//!             all of them, it hands the snapshot to Raft.
//! RULES       1. Until then, Raft gets the snapshot without its end. So it knows that the leader
//!                is alive, and answers.
//!             2. The leader repeats the snapshot with each heartbeat. If no piece has come since
//!                the last time, the follower asks again.
//! MESSAGES    Fetch: asks for the pairs after a key. Piece: the pairs; the last one has none, but
//!             everything else.

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::{self, InstallSnapshot, LogId};
use splitbrain_core::{Context, NodeId};

use super::super::Bytes;
use super::super::machine::{Command, Machine, Rest};
use super::super::values::Pair;
use super::saving::Frozen;
use super::{Host, Message, Record, Store};

/// A state that arrives.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Fetching {
    pub(super) state: Frozen,
    /// The last key that has arrived.
    last: Option<Bytes>,
    /// Whether a piece has come since the last snapshot of Raft.
    goes_on: bool,
    is_complete: bool,
}

/// A piece of a state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Piece {
    at: LogId,
    /// The last key of the previous piece.
    after: Option<Bytes>,
    pairs: Vec<Pair>,
    /// At the end, everything but the values.
    rest: Option<Rest>,
}

impl Store {
    /// Handles a message of Raft. A snapshot must wait for its values.
    pub(super) fn with_values<H: Host>(
        &mut self,
        cx: &mut Context<H>,
        from: NodeId,
        message: raft::Message<Command>,
    ) -> raft::Message<Command> {
        let raft::Message::InstallSnapshot(install) = message else { return message };
        let at = install.last_included;
        let is_news =
            install.term >= self.raft.current_term() && at.index > self.raft.commit_index();
        let known = self.fetching.as_mut().filter(|fetching| fetching.state.at == at);
        if !is_news || known.as_ref().is_some_and(|fetching| fetching.is_complete) {
            return raft::Message::InstallSnapshot(install);
        }
        if self.out.restore {
            // An earlier state has just arrived, and is not in use yet.
            return raft::Message::InstallSnapshot(InstallSnapshot { done: false, ..install });
        }
        let is_known = known.is_some();
        let asks = known.is_none_or(|fetching| !std::mem::take(&mut fetching.goes_on)); // rule 2
        if !is_known {
            self.saving = None;
            self.begin_state(cx, at);
            let state = Frozen { at, machine: Machine::default() };
            let old = self.fetching.replace(Fetching {
                state,
                last: None,
                goes_on: false,
                is_complete: false,
            });
            if let Some(old) = old {
                self.garbage.take(old.state.machine); // freed with the next ones
            }
        }
        if asks && let Some(fetching) = &self.fetching {
            cx.send(from, Message::Fetch(at, fetching.last.clone()));
        }
        raft::Message::InstallSnapshot(InstallSnapshot { done: false, ..install }) // rule 1
    }

    /// Replaces the state by the one that has arrived.
    pub(super) fn restore(&mut self, cx: &mut Context<impl Host>) {
        let fetched =
            self.fetching.take().expect("Raft got the snapshot when all values were here");
        let old = std::mem::replace(&mut self.machine, fetched.state.machine.clone());
        self.garbage.take(old);
        self.keep(cx, fetched.state);
        cx.sometimes("a state has arrived");
    }

    pub(super) fn on_fetch<H: Host>(
        &self,
        cx: &mut Context<H>,
        from: NodeId,
        at: LogId,
        after: Option<Bytes>,
    ) {
        if self.saved.at != at {
            return; // there is a newer one now
        }
        let machine = &self.saved.machine;
        let pairs = machine.after(after.as_ref(), H::LIMITS.piece_bytes);
        let rest = pairs.is_empty().then(|| machine.rest());
        cx.send(from, Message::Piece(Box::new(Piece { at, after, pairs, rest })));
    }

    pub(super) fn on_piece(&mut self, cx: &mut Context<impl Host>, from: NodeId, piece: Piece) {
        let Some(fetching) = &mut self.fetching else { return };
        let is_next = piece.at == fetching.state.at && piece.after == fetching.last;
        if !is_next || fetching.is_complete {
            return; // it came twice
        }
        fetching.goes_on = true;
        match piece.rest {
            Some(rest) => {
                fetching.state.machine.complete(rest);
                fetching.is_complete = true;
            }
            None => {
                fetching.last = piece.pairs.last().map(|(key, _)| key.clone());
                cx.send(from, Message::Fetch(piece.at, fetching.last.clone()));
                cx.disk.append(Record::Piece(piece.pairs.clone()));
                fetching.state.machine.take(piece.pairs);
            }
        }
    }
}
