//! The rules for the owners of keys, and their costs.

use splitbrain_core::Finding;
use splitbrain_search::task::Thousandths;

use super::change::{Change, MANY_KEYS, MEMBERS};

/// The owner of each key before and after a change, by its number in `names`.
#[derive(Hash)]
pub(super) struct Owners {
    pub(super) names: Names,
    pub(super) before: Vec<usize>,
    pub(super) after: Vec<usize>,
}

/// All members, and then the owners that are no members.
#[derive(Hash)]
pub(super) struct Names(pub(super) Vec<String>);

impl Owners {
    pub(super) fn new(change: &Change) -> Self {
        Self { names: Names(change.members().to_vec()), before: Vec::new(), after: Vec::new() }
    }

    /// The number of keys of each name, before and after.
    pub(super) fn counts(&self) -> Vec<[u64; 2]> {
        let mut counts = vec![[0; 2]; self.names.0.len()];
        for (before, after) in self.before.iter().zip(&self.after) {
            counts[*before][0] += 1;
            counts[*after][1] += 1;
        }
        counts
    }
}

impl Names {
    pub(super) fn number(&mut self, owner: &str) -> usize {
        self.0.iter().position(|name| name == owner).unwrap_or_else(|| {
            self.0.push(owner.into());
            self.0.len() - 1
        })
    }
}

pub(super) fn check(change: &Change, owners: &Owners) -> Option<Finding> {
    let names = &owners.names.0;
    let among = |members: &[String]| names.iter().map(|name| members.contains(name)).collect();
    let (was, is): (Vec<bool>, Vec<bool>) = (among(&change.before), among(&change.after));
    change.keys().iter().enumerate().find_map(|(at, key)| {
        let (before, after) = (owners.before[at], owners.after[at]);
        let (from, to) = (&names[before], &names[after]);
        if !was[before] || !is[after] {
            let owner = if was[before] { to } else { from };
            let sentence = format!("The owner of {key:?} is {owner:?}, which is not a member.");
            return Some(Finding::new("OWNER-UNKNOWN", sentence));
        }
        if before == after || !is[before] || !was[after] {
            return None;
        }
        Some(if change.before.len() == change.after.len() {
            let sentence = format!(
                "Two clients have the same member list, but one looks for {key:?} on {from}, and \
                 the other on {to}."
            );
            Finding::new("OWNER-DIFFERS", sentence)
        } else {
            let sentence = format!(
                "When {}, {key:?} moves from {from} to {to}. Neither node joined or left, so the \
                 key did not need to move.",
                change.told()
            );
            Finding::new("OWNER-CHANGED", sentence)
        })
    })
}

pub(super) fn costs(change: &Change, owners: &Owners) -> Vec<(&'static str, Thousandths)> {
    if change.keys().len() != MANY_KEYS {
        return Vec::new();
    }
    let percent =
        |keys: u64, members: usize| Thousandths(keys * members as u64 * 100_000 / MANY_KEYS as u64);
    let fullest = owners.counts().iter().map(|[before, _]| *before).max().unwrap_or(0);
    let moved = owners.before.iter().zip(&owners.after).filter(|(from, to)| from != to).count();
    vec![
        ("fullest-percent", percent(fullest, MEMBERS)),
        ("moved-percent", percent(moved as u64, MEMBERS + 1)),
    ]
}
