//! Groups findings by cause, and keeps known ones from hiding new ones.
//!
//! To look past a failure for others of the same kind, its run is repeated without the faults that
//! shrinking identified as the cause. If the same finding keeps coming back with other causes, its
//! checker is told to ignore it. A finding that is accepted only at certain calls is never ignored
//! elsewhere.

use std::collections::BTreeSet;

use splitbrain_stack_model::config::{Accepted, Damage, System};
use splitbrain_stack_model::recipe::fault::{Fault, FindingKind, Recipe};
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::run::RunResult;

/// After this many failures with the same finding and check, further ones are ignored.
const FAILURES_MAX: usize = 3;

/// The failures with the same finding, from faults at the same call or machine.
#[derive(Clone)]
pub(crate) struct Group<'a> {
    pub(crate) kind: FindingKind,
    /// The faults behind each failure. The last fault is the one that does the damage.
    pub(crate) causes: Vec<Vec<Fault>>,
    /// For a race, the request that it is at.
    pub(crate) request: Option<String>,
    pub(crate) accepted: Option<&'a Accepted>,
    /// The seed and the message of the first failure, and the directory of its saved run.
    pub(crate) seed: u64,
    pub(crate) message: String,
    pub(crate) run: Option<std::path::PathBuf>,
}

impl Group<'_> {
    pub(crate) fn location(&self) -> Option<&str> {
        self.causes[0].last().map(Fault::location).or(self.request.as_deref())
    }

    /// The names of the faults that did the damage.
    pub(crate) fn faults(&self) -> BTreeSet<String> {
        self.causes.iter().filter_map(|it| Some(it.last()?.kind.name().into())).collect()
    }
}

#[derive(Clone, Default)]
pub(crate) struct Findings<'a> {
    pub(crate) groups: Vec<Group<'a>>,
    pub(crate) muted: BTreeSet<FindingKind>,
}

/// The entry that accepts a finding with this cause.
pub(crate) fn accepted<'a>(
    system: &'a System,
    kind: &FindingKind,
    cause: &[Fault],
) -> Option<&'a Accepted> {
    system.acceptance(kind, cause.last().map(Fault::location), None)
}

/// The entry that accepts a race.
pub(crate) fn accepted_race<'a>(system: &'a System, failure: &Failure) -> Option<&'a Accepted> {
    let race = failure.race.as_ref();
    let damage = race.map(|race| Damage { data: &race.data, may_be_partial: !race.has_two_users });
    system.acceptance(&failure.kind(system), failure.race_at(), damage)
}

/// The further findings of a run's checks that no entry accepts, with their secrets redacted.
pub(crate) fn other_findings(system: &System, result: &RunResult) -> Vec<Failure> {
    let is_accepted = |it: &Failure| {
        let mut causes = result.recipe.faults.chunks(1).chain([&[][..]]);
        causes.any(|cause| accepted(system, &it.kind(system), cause).is_some())
    };
    let others = result.other_failures.iter().filter(|it| it.check.is_some() && !is_accepted(it));
    let mut others = Vec::from_iter(others.cloned());
    others.iter_mut().for_each(|it| result.redact(&mut it.finding.sentence));
    others
}

/// Such as `ONCE-LOST in orders`.
pub(crate) fn title(FindingKind { id, check }: &FindingKind) -> String {
    check.as_ref().map_or_else(|| id.clone(), |check| format!("{id} in {check}"))
}

/// A finding and its cause, in the terms that `[accepted]` uses.
pub(crate) fn describe(kind: &FindingKind, faults: &BTreeSet<String>, at: Option<&str>) -> String {
    let faults = Vec::from_iter(faults.iter().cloned()).join(" or ");
    let cause = match at {
        None => "without faults".into(),
        Some(request) if faults.is_empty() => format!("at {request:?}"),
        Some(call) => format!("after {faults} at {call:?}"),
    };
    format!("{}, {cause}", title(kind))
}

impl<'a> Findings<'a> {
    /// Adds a group with one failure. Returns whether it is a new group that fails the test.
    pub(crate) fn add(&mut self, group: Group<'a>) -> bool {
        let similar = self.unaccepted().filter(|it| it.kind == group.kind);
        let earlier: usize = similar.map(|it| it.causes.len()).sum();
        let is_enough = group.location().is_none() || earlier + 1 >= FAILURES_MAX;
        if group.accepted.map_or(is_enough, |it| it.at.is_empty()) {
            self.muted.insert(group.kind.clone());
        }
        let mut similar = self.groups.iter_mut().filter(|it| it.kind == group.kind);
        if let Some(same) = similar.find(|it| it.location() == group.location()) {
            same.causes.extend(group.causes);
            return false;
        }
        let is_new = group.accepted.is_none();
        self.groups.push(group);
        is_new
    }

    pub(crate) fn unaccepted(&self) -> impl Iterator<Item = &Group<'a>> {
        self.groups.iter().filter(|it| it.accepted.is_none())
    }

    /// The recipe without the episodes and faults that are known to fail.
    pub(crate) fn avoid(&self, recipe: &Recipe) -> Recipe {
        // A failure to recover ends its run even if it is ignored.
        let groups = self
            .groups
            .iter()
            .filter(|it| it.kind.check.is_none() || !self.muted.contains(&it.kind));
        let is_known = |fault: &Fault| {
            groups.clone().any(|group| match &group.causes[..] {
                [cause] => cause.last().is_some_and(|it| it.is_like(fault)),
                _ => group.location() == Some(fault.location()),
            })
        };
        let episodes = recipe.faults.chunk_by(|a, b| a.episode > 0 && a.episode == b.episode);
        let faults = episodes.filter(|it| !it.iter().any(is_known)).flatten().cloned().collect();
        Recipe { faults, muted: self.muted.clone(), ..recipe.clone() }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::lost_response;
    use splitbrain_stack_run::check::fixture::system;

    use super::*;

    #[test]
    fn accepting_a_fault_on_one_machine_does_not_accept_it_on_a_group() {
        let system = system("accepted.known = { finding = 'ONCE-LOST', at = 'db', reason = 'x' }");
        let kind = FindingKind { id: "ONCE-LOST".into(), check: None };
        let mut faults = [Fault::injected(crate::FaultKind::PowerCut, "db", 0, 0)];
        assert!(accepted(&system, &kind, &faults).is_some());
        faults[0].target = splitbrain_stack_model::recipe::fault::FaultTarget::Group(vec![
            "db".into(),
            "app".into(),
        ]);
        assert!(accepted(&system, &kind, &faults).is_none());
    }

    #[test]
    fn a_finding_is_muted_after_three_failures_unless_it_is_accepted_at_their_call() {
        let system =
            system("accepted.known = { finding = 'PROTO-EXIT', at = ['app'], reason = 'x' }");
        let kind = FindingKind { id: "PROTO-EXIT".into(), check: None };
        // The location of each failure's fault, and the number of findings that fail the test.
        for (locations, count, is_muted) in [
            (&[Some("a"), Some("b")][..], 2, false),
            (&[Some("a"), Some("b"), Some("a")], 2, true),
            (&[None], 1, true),
            (&[Some("app"); 3], 0, false),
            (&[Some("app"), Some("app"), Some("a")], 1, false),
        ] {
            let mut findings = Findings::default();
            for location in locations {
                let cause = Vec::from_iter(location.map(|it| lost_response(it, 1)));
                findings.add(Group {
                    accepted: accepted(&system, &kind, &cause),
                    kind: kind.clone(),
                    causes: vec![cause],
                    request: None,
                    seed: 0,
                    message: String::new(),
                    run: None,
                });
            }
            assert_eq!(findings.unaccepted().count(), count, "{locations:?}");
            assert_eq!(findings.muted.contains(&kind), is_muted, "{locations:?}");
        }
    }
}
