//! A whole test, from the fault-free run to the verdict. Nothing here performs I/O.
//!
//! No faults are injected into a system that doesn't work without them. A fault is blamed for a
//! failure to recover only if an equally long fault-free run does not have the same problem. The
//! shrinker doesn't wait for late work, so its result is confirmed by a run that does.

#[cfg(test)]
mod control_tests;
#[cfg(test)]
mod tests;

use splitbrain_core::Validity;

use crate::check::{Failure, baseline, deploy, series};
use crate::config::{Role, System};
use crate::fault::{Fault, Probe, Recipe};
use crate::findings::{Findings, Group, accepted};
use crate::options::Options;
use crate::patterns::Patterns;
use crate::report::{Example, Size, Summary, Verdict};
use crate::run::{Halt, Mode, RunResult, Warning};
use crate::search::{Coverage, Search, Sweep, culprits, fails_alike, shrink};
use crate::suggest::Samples;
use crate::time::MS;

type Execute<'a> = dyn Fn(&Recipe, Mode, &dyn Fn() -> bool) -> Result<RunResult, Halt> + Sync + 'a;

pub(crate) enum Progress<'a> {
    /// The number of finished runs, and an estimate of the faults in the others.
    Runs {
        runs: u64,
        coverage: Coverage,
        findings: usize,
        faults_left: u64,
        /// Lists the key of each fault point, and whether it is covered.
        points: &'a dyn Fn() -> Vec<(String, bool)>,
    },
    /// A finding that has not been shrunk yet.
    Found {
        id: &'a str,
        seed: u64,
        message: &'a str,
    },
    /// The finding, and the number of the shrinker's run.
    Shrinking(&'a str, u32),
    Suggesting,
    /// A warning that cannot wait for the verdict.
    Warning(&'a str),
}

pub(crate) struct Pipeline<'a, 's> {
    pub(crate) system: &'s System,
    pub(crate) options: &'a Options,
    pub(crate) execute: &'a Execute<'a>,
    pub(crate) is_out_of_time: &'a (dyn Fn() -> bool + Sync),
    pub(crate) progress: &'a dyn Fn(Progress<'_>),
}

/// What a test has found so far.
struct Results<'s> {
    summary: Summary<'s>,
    findings: Findings<'s>,
    /// The smallest run for each group that fails the test.
    examples: Vec<Example>,
    samples: Samples,
}

impl<'s> Pipeline<'_, 's> {
    /// `fixed` are the faults that the user asked for, and `warnings` those from the setup.
    pub(crate) fn test(
        &self,
        fixed: Vec<Fault>,
        warnings: Vec<String>,
    ) -> Result<Verdict<'s>, Halt> {
        let summary = Summary::new(self.system, self.options.is_real, warnings);
        let mut results = Results {
            summary,
            findings: Findings::default(),
            examples: Vec::new(),
            samples: Samples::default(),
        };
        let last = self.search(fixed, &mut results);
        let Results { summary, findings, examples, samples } = results;
        let mut verdict = summary.verdict(self.options, !examples.is_empty());
        let seeds = &self.options.budget.seeds;
        match last {
            Err(Halt::Cancelled) if examples.is_empty() => return Ok(summary.interrupted()),
            Err(halt) if examples.is_empty() => return Err(halt),
            Err(Halt::Error(why, _)) => {
                verdict.warnings.push(("remark", format!("the search stopped early: {why}")));
            }
            Ok(Some(last))
                if examples.is_empty()
                    && (!verdict.undecided.is_empty() || seeds.end - seeds.start == 1) =>
            {
                verdict.attach(last);
            }
            _ => {}
        }
        verdict.set_findings(findings, examples, self.options.keep_going);
        if verdict.validity() == Validity::Valid {
            verdict.suggestions =
                samples.suggest(self.system, self.options.shrink, &|recipe, is_quick| {
                    (self.progress)(Progress::Suggesting);
                    (self.execute)(recipe, Mode { is_quick, ..Mode::default() }, &|| false).ok()
                });
        }
        Ok(verdict)
    }

    /// Returns the last run, unless the search ended with a failure.
    fn search(
        &self,
        fixed: Vec<Fault>,
        results: &mut Results<'s>,
    ) -> Result<Option<RunResult>, Halt> {
        let Self { system, options, execute, is_out_of_time, progress } = *self;
        let Some(mut first) = self.baseline(results)? else { return Ok(None) };
        if results.summary.should_stop() || options.budget.seeds == (0..1) {
            return Ok(Some(first));
        }
        for (_, text) in first.warnings.iter().filter(|it| matches!(it.0, Warning::Bypassed(_))) {
            progress(Progress::Warning(text));
        }
        let mut sweep = Sweep::new(system, options, &mut first, fixed);
        loop {
            let Results { summary, findings, examples, samples } = results;
            let execute = &|recipe: &Recipe, is_obsolete: &dyn Fn() -> bool| {
                with_control(system, &findings.avoid(recipe), &|it| {
                    execute(it, Mode::default(), is_obsolete)
                })
            };
            let search = Search { execute, threads: options.threads, is_out_of_time };
            let last = search.run(&mut sweep, &mut |sweep, result| {
                summary.coverage = sweep.coverage();
                samples.add(system, result);
                progress(Progress::Runs {
                    runs: summary.add(result),
                    coverage: summary.coverage,
                    findings: examples.len(),
                    faults_left: sweep.faults_left(),
                    points: &|| sweep.point_keys(),
                });
            })?;
            let failed = match last {
                Some(last) if last.failure.is_some() => last,
                last => return Ok(last.or(Some(first))),
            };
            let recipe = failed.recipe.clone();
            if !self.add_failure(failed, results) || is_out_of_time() {
                return Ok(None);
            }
            if results.findings.avoid(&recipe) != recipe {
                sweep.retry(recipe);
            }
        }
    }

    /// Returns the fault-free run, unless its failure ends the test.
    fn baseline(&self, results: &mut Results<'s>) -> Result<Option<RunResult>, Halt> {
        let system = self.system;
        loop {
            let mut recipe = results.findings.avoid(&Recipe::fault_free(system.file.clone(), 0));
            if self.options.suggests && system.suggests {
                recipe.probe = Probe::Snapshot;
            }
            let mut first = (self.execute)(&recipe, Mode::default(), &|| false)?;
            first.recipe.patterns =
                Patterns::learn(&Vec::from_iter(first.record.samples(system, 0)));
            first.record.reclassify(system, &first.recipe.patterns);
            let validation =
                first.failure.is_none().then(|| baseline::validate(system, &first.record));
            results.samples.add(system, &first);
            results.summary.add_baseline(&first, validation.unwrap_or_default());
            if first.failure.is_none() {
                return Ok(Some(first));
            }
            if !self.add_failure(first, results) {
                return Ok(None);
            }
        }
    }

    /// Reports a failure, shrinks it and files it under its cause. Returns whether to continue.
    fn add_failure(&self, found: RunResult, results: &mut Results<'s>) -> bool {
        let Some(original) = found.failure.clone() else { return true };
        let (system, seed, original_size) =
            (self.system, found.recipe.seed, Size::of(self.system, &found));
        let is_accepted = accepted(system, &original.kind(system), &[]).is_some();
        let message = found.redacted_message();
        let (mut result, differs) = if self.options.is_real || is_accepted {
            (found, false)
        } else {
            (self.progress)(Progress::Found { id: original.id(), seed, message: &message });
            self.shrink(found)
        };
        // A shrunk run is too short to show how much is lost, or that a worker has stopped.
        if let Some(failure) = result.failure.as_mut().filter(|it| it.check.is_some()) {
            if failure.count.is_some() && failure.count != original.count {
                failure.count = original.count.as_ref().map(|it| format!("{it} before shrinking"));
            }
            if failure.notes.len() < original.notes.len() {
                failure.notes.insert(0, format!("before shrinking: {}", original.notes[0]));
            }
        }
        let (kind, cause) =
            (result.failure.as_ref().unwrap_or(&original).kind(system), culprits(system, &result));
        // Shrinking can change a model's finding, and the repeated run would show the original one.
        if cause.is_empty() {
            results.findings.muted.insert(original.kind(system));
        }
        let (accepted, message) = (accepted(system, &kind, &cause), result.redacted_message());
        let group = Group { kind, causes: vec![cause], accepted, seed, message, run: None };
        if results.findings.add(group) {
            results.examples.push(Example { result, original_size, differs });
        }
        self.options.keep_going || accepted.is_some()
    }

    /// Returns the smallest run, and whether it differed when it was repeated.
    fn shrink(&self, found: RunResult) -> (RunResult, bool) {
        let Some(failure) = found.failure.clone() else { return (found, false) };
        let run = |recipe: &Recipe, is_quick| {
            (self.execute)(recipe, Mode { check: failure.check, is_quick }, &|| false)
        };
        let mut runs = 0;
        let mut attempt = |recipe: &Recipe, is_quick| {
            runs += 1;
            (self.progress)(Progress::Shrinking(failure.id(), runs));
            (runs <= self.options.shrink).then(|| run(recipe, is_quick).ok())?
        };
        let Some(smaller) = shrink(self.system, &found, &mut |it| attempt(it, true)) else {
            let may_repeat = self.options.shrink > 0 || !found.recipe.is_long();
            let differs = may_repeat
                && run(&found.recipe, true).is_ok_and(|it| it.record.digest != found.record.digest);
            return (found, differs);
        };
        let Ok(confirmed) = run(&smaller.recipe, false) else { return (smaller, false) };
        let differs = confirmed.record.digest != smaller.record.digest;
        if fails_alike(self.system, &found, &confirmed) {
            return (confirmed, differs);
        }
        (shrink(self.system, &found, &mut |it| attempt(it, false)).unwrap_or(found), differs)
    }
}

/// Runs a recipe, and checks a failure to recover against a fault-free control run.
fn with_control(
    system: &System,
    recipe: &Recipe,
    run: &dyn Fn(&Recipe) -> Result<RunResult, Halt>,
) -> Result<RunResult, Halt> {
    let result = run(recipe)?;
    let control = |length_ms: u64| {
        let end = result.record.begin + length_ms * MS;
        let requests = series::requests(system, &result.record).filter(|it| it.sent <= end);
        let control_requests = recipe.is_long().then(|| requests.map(|_| 1).sum());
        run(&Recipe {
            faults: Vec::new(),
            control_ms: Some(length_ms),
            control_requests,
            ..recipe.clone()
        })
    };
    // In a long run, stock runs out and tokens expire, which few clients expect.
    let client_quit = |run: &RunResult| {
        let host = run.failure.as_ref().and_then(|it| it.host);
        host.is_some_and(|it| system.role(it) == Role::Client && run.record.was_rejected_last(it))
    };
    if recipe.is_long()
        && client_quit(&result)
        && client_quit(&control((result.record.now - result.record.begin) / MS)?)
    {
        return run(&Recipe { clients_expire: true, ..recipe.clone() });
    }
    let Some(unrecovered) = result.failure.as_ref().and_then(|it| it.unrecovered.as_ref()) else {
        return Ok(result);
    };
    let control = control(unrecovered.healed_ms)?;
    if result.failure.as_ref().is_some_and(Failure::is_about_deploy) {
        let mut recipe = recipe.clone();
        recipe.short_lived.extend(deploy::rejected_requests(system, &control.record));
        let is_benign = unrecovered.names.iter().all(|it| recipe.short_lived.contains(it));
        return if is_benign { run(&recipe) } else { Ok(result) };
    }
    match control.failure.as_ref().map(|it| it.unrecovered.as_ref().filter(|it| !it.is_error)) {
        Some(None) if !(recipe.is_long() && client_quit(&control)) => Ok(control),
        Some(Some(benign)) if benign.names.iter().any(|it| unrecovered.names.contains(it)) => {
            let mut recipe = recipe.clone();
            recipe.short_lived.extend(benign.names.iter().cloned());
            run(&recipe)
        }
        _ => Ok(result),
    }
}
