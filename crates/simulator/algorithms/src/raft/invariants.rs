//! Raft's invariants [raft fig. 3], expressed as facts for the simulator and explorer to check.
//!
//! Clients see only the worst effects of a bug. Two leaders in one term often cause no visible
//! harm, so a test that checks only client histories might catch it once in a thousand runs.
//! Instead, each server reports facts after every handler, such as "the leader of term 3 is n2".
//! All servers that report on the same subject must report the same value. The engines can check
//! this without inspecting servers or knowing anything about Raft.
//!
//! The facts cover election safety, leader append-only, log matching, leader completeness and state
//! machine safety [raft fig. 3]. They also check that a server votes at most once per term, and
//! that its term, commit index and applied index never decrease.
//!
//! # Limitations
//!
//! Comparing facts reveals a leader completeness violation only once the leader commits a different
//! entry in place of the missing one. [`Board::leader_completeness`] detects it immediately, but
//! needs all the facts in one place.
//!
//! Read `read.rs` next. From there on, the code follows Ongaro's thesis rather than the paper.

use std::collections::BTreeMap;
use std::hash::Hash;

use splitbrain_core::{Fingerprint, rule_name};

use super::{Command, Index, LogId, Raft, Role, Term};

/// A fact that a server reports.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Fact {
    /// A condition that must hold.
    Always(bool, &'static str),
    /// All values that are reported under this name for this subject must be equal.
    Agree(&'static str, u64, u64),
}

const ELECTION_SAFETY: &str = "one leader per term [raft §5.2]: n{value} leads in term {subject}";
const ONE_VOTE: &str = "one vote per server and term [raft §5.2]: it is for n{value}";
const LOG_MATCHING: &str =
    "an index and a term identify one entry and all before it [raft §5.3]: it is entry #{value}";
const COMMITTED: &str =
    "one committed entry per index [raft §5.4]: entry {subject} is of term {value}";
const STATE_MACHINE_SAFETY: &str =
    "equal logs, equal state machines [raft §5.4.3]: entry {subject} leaves state #{value}";

/// Tracks what a server has already reported since it started.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Said {
    term: Term,
    commit_index: Index,
    last_applied: Index,
    leads: Option<(Term, Index)>,
}

impl Said {
    /// Reports new facts. `changed` is the first index at which the log has changed since the last
    /// call. Call this before a snapshot replaces newly committed entries.
    pub fn look<C: Command>(
        &mut self,
        raft: &Raft<C>,
        changed: Option<Index>,
        mut report: impl FnMut(Fact),
    ) {
        let (term, commit, applied) =
            (raft.current_term(), raft.commit_index(), raft.last_applied());
        report(Fact::Always(self.term <= term, "currentTerm never falls [raft §5.1]"));
        report(Fact::Always(self.commit_index <= commit, "commitIndex never falls [raft fig. 2]"));
        report(Fact::Always(self.last_applied <= applied, "lastApplied never falls [raft fig. 2]"));
        report(Fact::Always(applied <= commit, "only committed entries are applied [raft §5.3]"));
        let known = raft.log().last_id().term <= term;
        report(Fact::Always(known, "no entry has a later term than currentTerm [raft §5.1]"));
        if let Some(candidate) = raft.voted_for() {
            let voter = fingerprint(&(raft.id(), term));
            report(Fact::Agree(ONE_VOTE, voter, u64::from(candidate.0) + 1));
        }
        self.check_leader(raft, changed, &mut report);
        for (index, entry) in changed.into_iter().flat_map(|from| raft.log().tail(from)) {
            let name = LogId { term: entry.term, index };
            let before = raft.log().term_at(index.previous());
            let contents = fingerprint(&(&entry.payload, before));
            report(Fact::Agree(LOG_MATCHING, fingerprint(&name), contents));
        }
        for index in (self.commit_index.0 + 1..=commit.0).map(Index) {
            if let Some(term) = raft.log().term_at(index) {
                report(Fact::Agree(COMMITTED, index.0, term.0));
            }
        }
        (self.term, self.commit_index, self.last_applied) = (term, commit, applied);
    }

    fn check_leader<C: Command>(
        &mut self,
        raft: &Raft<C>,
        changed: Option<Index>,
        report: &mut impl FnMut(Fact),
    ) {
        let Role::Leader(leader) = raft.role() else {
            self.leads = None;
            return;
        };
        let (term, last) = (raft.current_term(), raft.log().last_index());
        report(Fact::Agree(ELECTION_SAFETY, term.0, u64::from(raft.id().0) + 1));
        if let Some((since, before)) = self.leads
            && since == term
        {
            let appends_only = last >= before && changed.is_none_or(|from| from > before);
            report(Fact::Always(appends_only, "a leader only appends to its log [raft §5.3]"));
        }
        self.leads = Some((term, last));
        for progress in leader.peers().values() {
            let order = progress.match_index < progress.next_index;
            report(Fact::Always(order, "nextIndex is above matchIndex [raft fig. 2]"));
            report(Fact::Always(progress.match_index <= last, "matchIndex is in the leader's log"));
        }
    }
}

/// Returns a fact that records the state machine's hash after applying the entry at `index`.
pub fn applied(index: Index, machine: &impl Hash) -> Fact {
    Fact::Agree(STATE_MACHINE_SAFETY, index.0, fingerprint(machine))
}

fn fingerprint(value: &impl Hash) -> u64 {
    Fingerprint::of(value).0
}

/// Collects and checks a cluster's facts, for engines that do not compare facts themselves.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Board {
    facts: BTreeMap<(&'static str, u64), u64>,
}

impl Board {
    /// Adds a fact.
    ///
    /// # Errors
    /// Returns a description of the violation if the fact is false or contradicts an earlier one.
    pub fn take(&mut self, fact: Fact) -> Result<(), String> {
        match fact {
            Fact::Always(true, _) => Ok(()),
            Fact::Always(false, name) => Err(format!("{name}: does not hold")),
            Fact::Agree(name, subject, value) => {
                let expected = *self.facts.entry((name, subject)).or_insert(value);
                if expected == value {
                    Ok(())
                } else {
                    Err(format!("{}: {expected} and {value}", rule_name(name)))
                }
            }
        }
    }

    /// Checks that a leader has every entry that was committed in an earlier term [raft §5.4.3].
    ///
    /// # Errors
    /// Returns a description of the first missing entry.
    pub fn leader_completeness<C: Command>(&self, raft: &Raft<C>) -> Result<(), String> {
        let from = raft.log().base().index.0 + 1;
        let committed = self.facts.range((COMMITTED, from)..=(COMMITTED, u64::MAX));
        for ((_, index), term) in committed.filter(|_| raft.is_leader()) {
            let id = LogId { term: Term(*term), index: Index(*index) };
            if *term < raft.current_term().0 && !raft.log().matches(id) {
                return Err(format!("{} leads and lacks the committed {id:?}", raft.id()));
            }
        }
        Ok(())
    }
}
