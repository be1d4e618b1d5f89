//! `sim --changed`: finds out what has changed since the last such test, and keeps the results.
//!
//! A test depends on its settings and on every file that its programs open. Any change to those
//! discards all earlier results, with one exception: an edit inside a function that only certain
//! requests use. `units` divides source files into functions, `code` maps them to requests, and
//! `calls` notices the requests whose SQL has changed. `reuse` holds the results that remain valid.

mod calls;
mod code;
mod reuse;
#[cfg(test)]
mod tests;
mod units;

use std::collections::BTreeSet;

use code::CodeMap;
use reuse::KnownResults;
pub(crate) use reuse::Reuse;
use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_run::run::{Mode, SetupResult};
use splitbrain_stack_run::runner::{Inputs, Runner, TestCache};

use crate::options::Options;

const NO_CACHE: &str = "the cache is turned off";

/// A cache entry. Another build of splitbrain never reads it, so its format is free to change.
#[derive(Serialize, Deserialize)]
struct Entry {
    basis: Basis,
    results: KnownResults,
}

/// What the results of a test depend on.
#[derive(Serialize, Deserialize)]
struct Basis {
    /// Fingerprints of the options that select faults, and of the data from the setup.
    options: u64,
    setup: u64,
    inputs: Inputs,
    code: CodeMap,
}

pub(crate) struct Changes {
    pub(crate) reuse: Reuse,
    earlier: Option<Basis>,
    options: u64,
    setup: u64,
}

impl Changes {
    /// The setup must have run.
    pub(crate) fn find(runner: &Runner<'_>, options: &Options, setup: &SetupResult) -> Self {
        let options = Fingerprint::of(&format!("{:?}", (&options.kinds, options.short_runs))).0;
        let mut changes =
            Self { reuse: Reuse::default(), earlier: None, options, setup: setup.writes };
        match changes.load(runner) {
            Ok((entry, edited)) => {
                let has_same_faults = entry.basis.options == options;
                changes.reuse = Reuse::new(runner.system, entry.results, edited, has_same_faults);
                changes.earlier = Some(entry.basis);
            }
            Err(reason) => changes.reuse.discard(reason),
        }
        changes
    }

    /// The earlier test, and the requests whose code has been edited since.
    fn load(&self, runner: &Runner<'_>) -> Result<(Entry, BTreeSet<String>), String> {
        let cache = TestCache::open(runner).ok_or(NO_CACHE)?;
        let entry: Entry = cache.load().ok_or("this is the first test with --changed")?;
        let Basis { inputs, code, setup, .. } = &entry.basis;
        let files = inputs.edited_files(runner)?;
        let requests = code.affected_requests(runner.system, &files, &inputs.files())?;
        if *setup != self.setup {
            return Err("the setup writes different data".into());
        }
        Ok((entry, requests))
    }

    /// The error says why a later test cannot build on this one.
    pub(crate) fn save(self, runner: &Runner<'_>) -> Result<(), String> {
        // If the test has failed that early, the earlier results are still the best ones.
        let Some(baseline) = self.reuse.baseline.clone() else { return Ok(()) };
        let cache = TestCache::open(runner).ok_or(NO_CACHE)?;
        let earlier = self.earlier.filter(|_| self.reuse.is_active());
        let code = match &earlier {
            Some(earlier) => earlier.code.updated(&self.reuse.new_calls),
            None => observe(runner, baseline),
        };
        let mut inputs = runner.inputs().ok_or("its setup could not be cached")?;
        if let Some(earlier) = &earlier {
            inputs.inherit(&earlier.inputs);
        }
        if let Some(file) = inputs.edited_files(runner).map_err(while_it_ran)?.first() {
            return Err(while_it_ran(format!("{} changed", code::name(runner.system, file))));
        }
        let basis = Basis { options: self.options, setup: self.setup, inputs, code };
        cache
            .store(&Entry { basis, results: self.reuse.into_results() })
            .map_err(|why| why.to_string())
    }
}

fn while_it_ran(mut change: String) -> String {
    change += " while it ran";
    change
}

/// Repeats the fault-free run to see which code makes each call. Without that, any edit matters.
fn observe(runner: &Runner<'_>, baseline: Recipe) -> CodeMap {
    let observers = Observers { source: true, ..Observers::NONE };
    let recipe = Recipe { observers, ..baseline };
    match runner.run(&recipe, Mode::default(), &|| false) {
        Ok(run) if run.failure.is_none() => CodeMap::learn(runner.system, &run.record),
        _ => CodeMap::default(),
    }
}
