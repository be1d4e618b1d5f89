//! Saving: the state replaces the log, while the server goes on.
//!
//! PROBLEM     It takes seconds to write a gigabyte. A leader that does nothing else in the
//!             meantime is replaced by the others.
//! IDEA        The server keeps a copy of the state, which costs next to nothing (values.rs). It
//!             writes this copy into its log, one piece after another, between everything else.
//! RULES       1. Before the first piece of a state, the server writes again what the state does
//!                not contain: the entries that are not applied, and the addresses of the members.
//!                So when the state is complete, nothing before these records is needed.
//!             2. Only then does Raft forget the entries that the state covers.
//!             3. Millions of old values and entries are freed in small parts, too.
//! READ NEXT   fetching.rs

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::{Configuration, Index, Log, LogId, Mode, Role, Snapshot};
use splitbrain_core::{Context, ms};

use super::super::Bytes;
use super::super::machine::{Command, Machine, Rest};
use super::super::values::{FREED_BYTES, Values};
use super::{Host, Record, Store, Timer};

/// The pause between two pieces. Requests are handled in the meantime.
const PAUSE: std::time::Duration = ms(2);
/// The maximum number of entries that are freed at once. Large entries are freed in smaller groups.
const FREED: u64 = 500;

/// The state after an entry.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Frozen {
    pub(super) at: LogId,
    pub(super) machine: Machine,
}

/// A state that is being written.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Saving {
    state: Frozen,
    /// The last key that was written.
    last: Option<Bytes>,
}

/// The end of a state on disk. The pieces before it contain the values.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Saved {
    pub(super) at: LogId,
    pub(super) configuration: Configuration,
    pub(super) rest: Rest,
    pub(super) earlier: Earlier,
}

/// What becomes of the entries in the log before the end of a state.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(super) enum Earlier {
    /// Those that the state does not cover stay.
    Continue,
    /// All are gone.
    Gone,
}

/// What was replaced, and is not freed yet (rule 3).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Garbage {
    values: Vec<Values>,
    log: Option<Log<Command>>,
}

impl Garbage {
    pub(super) fn take(&mut self, machine: Machine) {
        self.values.push(machine.into_values());
    }

    /// Frees a part. Returns whether there is more.
    fn free_some(&mut self) -> bool {
        if let Some(values) = self.values.last_mut()
            && !values.free_some()
        {
            self.values.pop();
        }
        if let Some(log) = &mut self.log {
            let (last, mut count) = (log.last_index(), FREED);
            let bytes = |count| log.bytes_between(Index(last.0.saturating_sub(count)), last);
            while count > 1 && bytes(count) > FREED_BYTES as u64 {
                count /= 2;
            }
            if log.len() as u64 <= count {
                self.log = None;
            } else {
                log.truncate(Index(last.0 - count));
            }
        }
        !self.values.is_empty() || self.log.is_some()
    }
}

impl Saved {
    pub(super) fn new(state: &Frozen, earlier: Earlier) -> Self {
        let (at, configuration) = (state.at, state.machine.members.configuration().clone());
        Self { at, configuration, rest: state.machine.rest(), earlier }
    }

    /// The same for Raft, which needs no values.
    pub(super) fn snapshot(&self) -> Snapshot {
        let (last_included, configuration) = (self.at, self.configuration.clone());
        Snapshot { last_included, configuration, data: Vec::new() }
    }
}

impl Store {
    /// Begins to save the state, if the log is much larger.
    pub(super) fn begin_saving<H: Host>(&mut self, cx: &mut Context<H>) {
        let (log, applied) = (self.raft.log(), self.raft.last_applied());
        let bytes = log.bytes_between(log.base().index, applied);
        let limit = H::LIMITS.log_bytes.max(2 * self.machine.bytes());
        if bytes <= limit || self.saving.is_some() {
            return;
        }
        let is_fetching = |state: &Frozen| state.at.index > self.raft.commit_index();
        if self.fetching.as_ref().is_some_and(|fetching| is_fetching(&fetching.state)) {
            return;
        }
        // A follower that fetches the last state would have to begin again.
        let is_sent = match self.raft.role() {
            Role::Leader(leader) => {
                leader.peers().values().any(|peer| matches!(peer.mode, Mode::Snapshot { .. }))
            }
            _ => false,
        };
        if is_sent && bytes <= 2 * limit {
            return;
        }
        let term = log.term_at(applied).expect("the last applied entry is known");
        let at = LogId { term, index: applied };
        self.fetching = None; // it has become useless, and its pieces must not come in between
        self.begin_state(cx, at);
        let state = Frozen { at, machine: self.machine.clone() };
        self.saving = Some(Saving { state, last: None });
        cx.set_timer(Timer::Save, PAUSE);
    }

    /// Begins a state in the log (rule 1).
    pub(super) fn begin_state(&self, cx: &mut Context<impl Host>, at: LogId) {
        cx.sync(); // an earlier state must have its end before the next one begins
        cx.disk.append(Record::Begin(at));
        cx.disk.append(self.joining.as_ref().map_or(Record::Member, |it| Record::Gap(it.gap)));
        cx.disk.append(Record::Addresses(self.addresses.clone()));
        // Entries that were never written follow later, after the register (rule 2 of node.rs).
        let is_written = |index: Index| self.out.log_from.is_none_or(|from| index < from);
        let open = self.raft.log().tail(self.raft.last_applied().next());
        for (index, entry) in open.take_while(|(index, _)| is_written(*index)) {
            cx.disk.append(Record::Entry(index, entry.clone()));
        }
    }

    /// Writes the next piece of the state, and frees a part of what was replaced.
    pub(super) fn save<H: Host>(&mut self, cx: &mut Context<H>) {
        let has_garbage = self.garbage.free_some();
        if let Some(Saving { state, last }) = &mut self.saving {
            let piece = state.machine.after(last.as_ref(), H::LIMITS.piece_bytes);
            match piece.last() {
                Some((key, _)) => {
                    *last = Some(key.clone());
                    cx.disk.append(Record::Piece(piece));
                }
                None => self.end_saving(cx),
            }
        }
        if has_garbage || self.saving.is_some() {
            cx.set_timer(Timer::Save, PAUSE);
        }
    }

    fn end_saving(&mut self, cx: &mut Context<impl Host>) {
        let Some(Saving { state, .. }) = self.saving.take() else { return };
        let saved = Saved::new(&state, Earlier::Continue);
        let snapshot = saved.snapshot();
        cx.disk.append(Record::Saved(Box::new(saved)));
        forget_earlier(cx);
        self.garbage.log = self.raft.compact_to(snapshot, &mut self.out); // rule 2
        self.keep(cx, state);
        cx.sometimes("a snapshot is taken");
    }

    /// Keeps a state for followers that need it.
    pub(super) fn keep(&mut self, cx: &mut Context<impl Host>, state: Frozen) {
        let old = std::mem::replace(&mut self.saved, state);
        self.garbage.take(old.machine);
        cx.set_timer(Timer::Save, PAUSE);
    }
}

/// Removes everything before the begin of the last state.
pub(super) fn forget_earlier(cx: &mut Context<impl Host>) {
    let begin = cx.disk.log().iter().rposition(|record| matches!(record, Record::Begin(_)));
    cx.disk.discard(begin.unwrap_or(0)); // a server has it on disk only, and removes it there
}

#[cfg(test)]
mod tests {
    use splitbrain_algorithms::raft::{Entry, Owner, Payload, Term};
    use splitbrain_core::NodeId;

    use super::*;

    #[test]
    fn a_replaced_log_is_freed_in_small_parts() {
        let (term, owner) = (Term(1), Owner { node: NodeId(0), boot: 1 });
        let payload = Payload::Command(Command::Register(owner));
        let mut log = Log::recover(LogId::default(), []);
        for _ in 0..3 * FREED {
            log.append(vec![Entry { term, payload: payload.clone() }].into());
        }
        let replaced = log.compact(LogId { term, index: Index(3 * FREED - 7) });
        assert_eq!((log.len(), replaced.len() as u64), (7, 3 * FREED - 7));
        let mut garbage = Garbage { values: Vec::new(), log: Some(replaced) };
        assert!(garbage.free_some() && garbage.free_some());
        assert!(!garbage.free_some());
    }
}
