//! Replays the revisions, and compares each answer with the state at its revision.
//!
//! PROBLEM     Some revisions are in no answer: those of writes that have timed out, and of leases
//!             that have ended while nobody was watching.
//! IDEA        Keep all states that each key can have. Such a revision adds some, and an answer
//!             removes those that it contradicts. One must remain.
//! CAVEATS     Keys are followed one by one. So a revision that no answer shows is not checked for
//!             being atomic.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::OperationId;
use splitbrain_core::workload::key_name;

use super::answer::{Answer, Changes, Checked, Run, Sign};
use super::revisions::Revision;
use crate::watch::api::{Request, Response, words};

/// A state of a key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
struct State {
    value: Option<u64>,
    /// The lease of the value; without a value, the lease whose end has deleted the key.
    lease: Option<u64>,
    writer: Option<OperationId>,
}

#[derive(Clone, Copy)]
struct Write<'a> {
    id: OperationId,
    changes: &'a [(u64, Option<u64>)],
    lease: Option<u64>,
}

#[derive(Default)]
struct Replay<'a> {
    keys: BTreeMap<u64, BTreeSet<State>>,
    /// The writes without an answer and without a known revision, and the order of their requests.
    unknown: Vec<(Write<'a>, u32)>,
    signs: Vec<Sign<'a>>,
}

/// Returns what the keys have shown of their leases.
pub(super) fn replay<'a>(
    run: &Run<'a>,
    revisions: &BTreeMap<u64, Revision<'a>>,
) -> Checked<Vec<Sign<'a>>> {
    let unknown = run.unknown.iter();
    let unknown = unknown.filter_map(|(id, it)| Some((write(*id, &it.request)?, it.invoked.order)));
    let (mut replay, mut last) = (Replay { unknown: unknown.collect(), ..Replay::default() }, 0);
    for (&number, Revision { made, reads }) in revisions {
        let Some(&first) = made.as_ref().map(|made| &made.1).or(reads.first()) else { continue };
        let unseen = (number - last).saturating_sub(u64::from(made.is_some()));
        if unseen > 0 && unseen > replay.skip(first) {
            let what = format!(
                "shows revision {number}, but there were too few writes since revision {last} \
                 to account for it"
            );
            return Err(first.wrong("WATCH-STATE", what, None));
        }
        match made {
            Some((changes, watch)) if matches!(watch.request, Request::Watch { .. }) => {
                replay.explain(number, changes, *watch)?;
            }
            Some((_, write)) => replay.execute(*write)?,
            None => {}
        }
        reads.iter().try_for_each(|read| replay.execute(*read))?;
        last = number;
    }
    Ok(replay.signs)
}

impl<'a> Replay<'a> {
    /// Passes revisions that nobody has seen. Returns how many there can be.
    fn skip(&mut self, next: Answer<'a>) -> u64 {
        let writes = self.unknown_before(next);
        for write in &writes {
            for &(key, value) in write.changes {
                self.states(key).insert(write.state(value));
            }
        }
        let mut leases = BTreeSet::new();
        for states in self.keys.values_mut() {
            let leased: Vec<State> = states.iter().copied().filter(State::is_leased).collect();
            leases.extend(leased.iter().map(|state| state.lease));
            states.extend(leased.into_iter().map(|state| State { value: None, ..state }));
        }
        (writes.len() + leases.len()) as u64
    }

    /// Executes a write or a list.
    fn execute(&mut self, answer: Answer<'a>) -> Checked {
        if let Response::Listed { rows, .. } = answer.response {
            let mut listed: Changes = self.keys.keys().map(|key| (*key, None)).collect();
            listed.extend(rows.iter().map(|&(key, value)| (key, Some(value))));
            for (key, value) in listed {
                self.observe(answer, key, &|it| it == value, &|| told(key, value))?;
            }
        } else if let Some(write) = write(answer.id, answer.request) {
            let changed = answer.changes();
            for &(key, value) in write.changes {
                if value.is_none() {
                    let existed = changed.contains_key(&key);
                    let found = || if existed { key_name(key) } else { told(key, None) };
                    self.observe(answer, key, &|it| it.is_some() == existed, &found)?;
                }
                self.keys.insert(key, [write.state(value)].into());
            }
        }
        Ok(())
    }

    /// Keeps the states of a key that fit an answer.
    fn observe(
        &mut self,
        answer: Answer<'a>,
        key: u64,
        fits: &dyn Fn(Option<u64>) -> bool,
        found: &dyn Fn() -> String,
    ) -> Checked {
        let states = self.states(key);
        let expected = states.last().copied().unwrap_or_default();
        states.retain(|state| fits(state.value));
        if states.is_empty() {
            let (at, left) = (answer.response.revision().unwrap_or(0), told(key, expected.value));
            let what = format!(
                "found {} at revision {at}, but replaying the changes gives {left}",
                found()
            );
            return Err(answer.wrong("WATCH-STATE", what, expected.writer));
        }
        self.note_lease(answer, key);
        Ok(())
    }

    /// Executes a revision that only watches show: a write without an answer, or a lease's end.
    fn explain(&mut self, number: u64, changes: &Changes, watch: Answer<'a>) -> Checked {
        let mut writes = self.unknown_before(watch);
        writes.retain(|write| self.can_make(write, changes));
        let mut leases = self.leases_of(changes);
        let torn = leases.iter().find_map(|lease| Some((*lease, self.left(*lease, changes)?)));
        leases.retain(|lease| self.left(*lease, changes).is_none());
        match (&writes[..], leases.is_empty()) {
            ([], true) => return Err(self.unexplained(number, changes, watch, torn)),
            ([only], true) => self.unknown.retain(|(write, _)| write.id != only.id),
            _ => {}
        }
        for (&key, &value) in changes {
            let ended = leases.iter().map(|it| State { lease: Some(*it), ..State::default() });
            self.keys.insert(key, writes.iter().map(|it| it.state(value)).chain(ended).collect());
            // A watch may lag, so its values say nothing about the leases of the present.
            if value.is_none() {
                self.note_lease(watch, key);
            }
        }
        Ok(())
    }

    fn unexplained(
        &self,
        number: u64,
        changes: &Changes,
        watch: Answer<'a>,
        torn: Option<(u64, u64)>,
    ) -> Box<splitbrain_core::Finding> {
        let got = format!("got {} as revision {number}", words(changes.clone()));
        let writer = |key: &u64| self.keys.get(key)?.last()?.writer;
        if let Some((lease, key)) = torn {
            let what =
                format!("{got}, but ending lease {lease} must also delete {}", key_name(key));
            return watch.wrong("WATCH-TORN", what, writer(&key));
        }
        let what = format!("{got}, which does not match any complete write or lease expiry");
        watch.wrong("WATCH-STATE", what, changes.keys().find_map(writer))
    }

    fn can_make(&mut self, write: &Write<'_>, changes: &Changes) -> bool {
        changes.iter().all(|(key, value)| write.changes.contains(&(*key, *value)))
            && write.changes.iter().all(|(key, value)| {
                let is_changed = changes.contains_key(key);
                match value {
                    Some(_) => is_changed,
                    None => self.states(*key).iter().any(|it| it.value.is_some() == is_changed),
                }
            })
    }

    /// The leases whose end can make all these changes.
    fn leases_of(&self, changes: &Changes) -> BTreeSet<u64> {
        let leases = |(key, value): (&u64, &Option<u64>)| -> BTreeSet<u64> {
            let states = self.keys.get(key).filter(|_| value.is_none()).into_iter().flatten();
            states.filter(|state| state.is_leased()).filter_map(|state| state.lease).collect()
        };
        changes.iter().map(leases).reduce(|a, b| &a & &b).unwrap_or_default()
    }

    /// A key that certainly has this lease, and is not among the changes.
    fn left(&self, lease: u64, changes: &Changes) -> Option<u64> {
        let has_it = |state: &State| state.is_leased() && state.lease == Some(lease);
        let mut others = self.keys.iter().filter(|(key, _)| !changes.contains_key(key));
        others.find(|(_, states)| states.iter().all(has_it)).map(|(key, _)| *key)
    }

    fn note_lease(&mut self, answer: Answer<'a>, key: u64) {
        let states = self.states(key);
        if let Some(&State { value, lease: Some(lease), .. }) = states.first()
            && states.iter().all(|state| state.lease == Some(lease))
        {
            self.signs.push(Sign { lease, exists: value.is_some(), answer });
        }
    }

    fn unknown_before(&self, answer: Answer<'_>) -> Vec<Write<'a>> {
        let begun = self.unknown.iter().filter(|(_, order)| *order < answer.completed.order);
        begun.map(|(write, _)| *write).collect()
    }

    fn states(&mut self, key: u64) -> &mut BTreeSet<State> {
        self.keys.entry(key).or_insert_with(|| [State::default()].into())
    }
}

impl State {
    const fn is_leased(&self) -> bool {
        self.value.is_some() && self.lease.is_some()
    }
}

impl Write<'_> {
    fn state(&self, value: Option<u64>) -> State {
        State { value, lease: value.and(self.lease), writer: Some(self.id) }
    }
}

fn write(id: OperationId, request: &Request) -> Option<Write<'_>> {
    let Request::Write { changes, lease } = request else { return None };
    Some(Write { id, changes, lease: *lease })
}

fn told(key: u64, value: Option<u64>) -> String {
    if value.is_some() { words([(key, value)]) } else { format!("no {}", key_name(key)) }
}
