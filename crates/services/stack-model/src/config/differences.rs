//! What a Compose file asks for and the simulation does not do.
//!
//! A test cannot pass with such a key, unless `ignore-keys` says that it does not matter.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_term::text::{listed, shown};

/// In `ignore-keys`, this stands for every service.
const ANY_OWNER: &str = "*";

#[derive(Default, Debug)]
pub struct Differences {
    /// Why each key is not simulated.
    keys: BTreeMap<Key, String>,
    /// The entries of `ignore-keys`.
    ignored: Vec<String>,
    /// What may be a mistake in the file, but has the same effect as in Docker.
    pub warnings: Vec<String>,
    /// What is left out on purpose, so that a run is the same on every computer.
    pub(super) gaps: BTreeSet<String>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Key {
    /// A service, or a definition such as `volumes.data`. A top-level key has none.
    owner: String,
    path: String,
}

impl Differences {
    /// Records that a key of a service or definition is not simulated.
    pub(super) fn add(&mut self, owner: &str, path: &str, reason: &str) {
        let key = Key { owner: shown(owner, 80), path: shown(path, 200) };
        self.keys.entry(key).or_insert_with(|| reason.into());
    }

    /// Applies `ignore-keys`. Returns an entry under "not tested" for the keys that it names.
    pub(super) fn ignore(&mut self, entries: Vec<String>) -> Option<String> {
        for entry in &entries {
            if !self.keys.keys().any(|key| key.is_named_by(entry)) {
                let entry = shown(entry, 200);
                self.warnings
                    .push(format!("ignore-keys has {entry}, which the test does not need"));
            }
        }

        let is_ignored = |key: &Key| entries.iter().any(|entry| key.is_named_by(entry));
        let names = Vec::from_iter(self.keys.keys().filter(|key| is_ignored(key)).map(Key::name));
        self.keys.retain(|key, _| !is_ignored(key));
        self.ignored = entries;

        (!names.is_empty()).then(|| format!("the effect of {}: see ignore-keys", listed(&names)))
    }

    /// Why the test is inconclusive, followed by what to do about it.
    pub fn reasons(&self) -> Vec<String> {
        let mut by_reason = BTreeMap::<&str, Vec<String>>::new();
        for (key, reason) in &self.keys {
            by_reason.entry(reason).or_default().push(key.name());
        }

        let describe = |(reason, names): (&str, Vec<String>)| {
            format!("the simulation does not follow {}: {reason}", listed(&names))
        };
        by_reason.into_iter().map(describe).chain(self.advice()).collect()
    }

    /// The note for a failure, which any of the keys may have caused.
    pub fn note(&self) -> Option<String> {
        let names = Vec::from_iter(self.keys.keys().map(Key::name));
        (!names.is_empty()).then(|| {
            format!("Docker may differ, because the simulation does not follow {}", listed(&names))
        })
    }

    fn advice(&self) -> Option<String> {
        let entry_for = |key: &Key| {
            let owners = self.keys.keys().filter(|other| other.path == key.path).count();
            if owners > 2 { format!("{ANY_OWNER}.{}", key.path) } else { key.name() }
        };
        let entries = self.keys.keys().map(entry_for).chain(self.ignored.iter().cloned());
        let entries = Vec::from_iter(BTreeSet::from_iter(entries));

        (!self.keys.is_empty()).then(|| {
            format!(
                "if that cannot affect your test, say so under [test]: ignore-keys = {entries:?}"
            )
        })
    }
}

impl Key {
    fn name(&self) -> String {
        let Self { owner, path } = self;
        if owner.is_empty() { path.clone() } else { format!("{owner}.{path}") }
    }

    fn is_named_by(&self, entry: &str) -> bool {
        entry == self.name() || entry == format!("{ANY_OWNER}.{}", self.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_only_ignores_the_key_that_it_names() {
        let mut differences = Differences::default();
        for (service, key) in [("a", "pid"), ("b", "pid"), ("a", "ipc"), ("b", "ipc")] {
            differences.add(service, key, "why");
        }

        let gap = differences.ignore(["*.pid", "a.ipc", "b", "*"].map(String::from).into());

        assert_eq!(gap.unwrap(), "the effect of a.ipc, a.pid and b.pid: see ignore-keys");
        assert_eq!(differences.reasons()[0], "the simulation does not follow b.ipc: why");
        assert_eq!(differences.warnings.len(), 2);
    }
}
