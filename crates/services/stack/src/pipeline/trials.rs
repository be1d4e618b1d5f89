//! Runs the shards of the race trials in parallel, and confirms each suspect as soon as it is seen.
//!
//! What the user sees meanwhile depends on timing. The result doesn't, because it is put together
//! afterwards, in the order of the shards.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError, mpsc};

use splitbrain_stack_model::config::{Damage, System};
use splitbrain_stack_model::recipe::fault::{FindingKind, Recipe};
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_model::recipe::pair::{Selection, Suspect};
use splitbrain_stack_run::check::CHECK;
use splitbrain_stack_run::check::race::{Harm, fails_test};
use splitbrain_stack_run::races::trial::{A, Sighting, Trials};
use splitbrain_stack_run::run::{Halt, Mode, Monitor, RunResult, SlowRequest, TrialNews};

use super::{Execute, Pipeline, Progress};
use crate::evidence::experiments::{Lab, races};
use crate::evidence::findings::accepted_race;
use crate::jobs::{Jobs, Priority};
use crate::options::{Clock, Options};

/// A small test often ends with its first trials, and the runs with faults would then be wasted.
const TRIALS_BEFORE_FAULTS: u64 = 12;

enum Event {
    /// The number of pairs that this shard has left.
    PairsLeft(usize, usize),
    TrialFinished,
    Slow(SlowRequest),
    /// A suspect that is about to be confirmed, and its trial unless the user has seen the like.
    Seen(Box<Sighting>, Option<Box<RunResult>>),
    Explored(usize, Result<Box<Trials>, Halt>),
    Confirmed(Box<Sighting>, Result<Box<RunResult>, Halt>),
}

/// What the jobs share. The events end when the last job drops it.
#[derive(Clone)]
struct Context<'env> {
    system: &'env System,
    options: &'env Options,
    execute: &'env Execute<'env>,
    clock: &'env (dyn Fn() -> Clock + Sync),
    /// The recipe of the fault-free run, and the pairs to skip.
    first: Arc<Recipe>,
    known: Arc<BTreeSet<u64>>,
    /// The suspects so far, each with its shard.
    seen: Arc<Mutex<Vec<(usize, Sighting)>>>,
    events: mpsc::Sender<Event>,
}

struct ShardMonitor<'a, 'env> {
    shard: usize,
    context: &'a Context<'env>,
    jobs: &'a Jobs<'env>,
}

/// What the jobs have reported so far.
#[derive(Default)]
struct Reports {
    shards: BTreeMap<usize, Result<Box<Trials>, Halt>>,
    confirmations: Vec<(Suspect, Result<Box<RunResult>, Halt>)>,
    pairs_left: BTreeMap<usize, usize>,
    trials: u64,
    unconfirmed: usize,
    /// The kind and the request of each confirmed race. Several pairs may run into the same one.
    confirmed: BTreeSet<(FindingKind, Option<String>)>,
    may_end_test: bool,
}

impl Pipeline<'_, '_> {
    /// Fills in `trials` and the `confirmed` races, even if it stops early. `use_spare_threads` is
    /// told when it becomes worthwhile to start on the faults, and when it no longer is.
    pub(super) fn run_trials<'env>(
        &'env self,
        first: &RunResult,
        known: BTreeSet<u64>,
        jobs: &Jobs<'env>,
        use_spare_threads: &mut dyn FnMut(bool),
        trials: &mut Trials,
        confirmed: &mut Vec<RunResult>,
    ) -> Result<(), Halt> {
        if !races::has_pairable_requests(self.system, first) {
            return Ok(());
        }
        let Self { system, options, execute, clock, .. } = *self;
        let known = Arc::new(known);
        let context = |events| {
            let first = Arc::new(first.recipe.without_faults());
            let known = Arc::clone(&known);
            Context { system, options, execute, clock, first, known, seen: Arc::default(), events }
        };
        let mut reports = Reports::default();
        self.show_progress(&reports);

        let (sender, events) = mpsc::channel();
        context(sender).explore(options.race_part.index, jobs);
        events.into_iter().for_each(|event| self.on_event(event, &mut reports, use_spare_threads));
        let mut outcome = reports.merge_shards(trials);

        // A suspect has been skipped if one from another shard seemed to cover it.
        let (sender, events) = mpsc::channel();
        for sighting in trials.suspects.iter().filter(|seen| reports.position(seen).is_none()) {
            jobs.submit(
                Priority::Confirmation,
                context(sender.clone()).confirmation(sighting.clone()),
            );
        }
        drop(sender);
        events.into_iter().for_each(|event| self.on_event(event, &mut reports, use_spare_threads));

        let mut misled = Vec::new();
        for sighting in std::mem::take(&mut trials.suspects) {
            let result = reports.take_confirmation(&sighting);
            match races::weigh(first, trials, &sighting, result) {
                Ok(Some(race)) => confirmed.push(race),
                Ok(None) if sighting.is_rewound => {
                    misled.push(sighting.suspect.requests[A].clone());
                }
                Ok(None) => {}
                Err(halt) => outcome = outcome.and(Err(halt)),
            }
        }
        outcome?;
        if trials.is_interrupted {
            return Err(Halt::Cancelled);
        }
        self.retest_without_rewinds(first, &misled, trials, confirmed)
    }

    /// A suspect that was only due to a rewind may have hidden real races of the same request.
    fn retest_without_rewinds(
        &self,
        first: &RunResult,
        requests: &[String],
        trials: &mut Trials,
        confirmed: &mut Vec<RunResult>,
    ) -> Result<(), Halt> {
        if requests.is_empty() {
            return Ok(());
        }
        if (self.clock)() > Clock::Running {
            trials.is_cancelled = true;
            return Ok(());
        }
        let (again, found) =
            self.in_lab(Mode::default(), |lab| races::retest(lab, first, requests))?;
        trials.is_inconclusive |= again.is_inconclusive;
        trials.not_tested.extend(again.not_tested);
        trials.notes.extend(again.notes);
        trials.results.extend(again.results);
        for race in found {
            if !self.is_listed(confirmed, &race) {
                confirmed.push(race);
            }
        }
        Ok(())
    }

    fn on_event(
        &self,
        event: Event,
        reports: &mut Reports,
        use_spare_threads: &mut dyn FnMut(bool),
    ) {
        match event {
            Event::PairsLeft(shard, count) => _ = reports.pairs_left.insert(shard, count),
            Event::TrialFinished => {
                reports.trials += 1;
                if reports.trials == TRIALS_BEFORE_FAULTS && !reports.may_end_test {
                    use_spare_threads(true);
                }
            }
            Event::Slow(request) => (self.progress)(Progress::Slow(&request)),
            Event::Seen(sighting, trial) => {
                reports.unconfirmed += 1;
                if is_accepted(self.system, &sighting) {
                    return;
                }
                let is_decisive = sighting.id != CHECK
                    && fails_test(self.system, sighting.id, Some(sighting.harm));
                if is_decisive && !self.options.keep_going {
                    reports.may_end_test = true;
                    use_spare_threads(false);
                }
                if let Some(trial) = trial {
                    (self.progress)(Progress::RaceSeen(&trial));
                }
            }
            Event::Explored(shard, trials) => {
                reports.pairs_left.insert(shard, 0);
                reports.shards.insert(shard, trials);
            }
            Event::Confirmed(sighting, result) => {
                reports.unconfirmed = reports.unconfirmed.saturating_sub(1);
                if let Ok(run) = &result
                    && self.announce_confirmation(&sighting, run)
                    && let Some(failure) = &run.failure
                {
                    let request = failure.race_at().map(String::from);
                    reports.confirmed.insert((failure.kind(self.system), request));
                }
                reports.confirmations.push((sighting.suspect, result));
            }
        }
        self.show_progress(reports);
    }

    /// Returns whether it is a race that the file does not accept.
    fn announce_confirmation(&self, sighting: &Sighting, run: &RunResult) -> bool {
        let system = self.system;
        let is_news =
            run.failure.as_ref().is_some_and(|failure| accepted_race(system, failure).is_none());
        if is_news {
            (self.progress)(Progress::RaceConfirmed(run));
        } else if races::dismisses(run, sighting) {
            (self.progress)(Progress::RaceDismissed(&sighting.suspect));
        }
        is_news
    }

    fn show_progress(&self, reports: &Reports) {
        let Reports { pairs_left, unconfirmed, confirmed, .. } = reports;
        let pairs_left = (!pairs_left.is_empty()).then(|| pairs_left.values().sum());
        (self.progress)(Progress::Races {
            pairs_left,
            trials: reports.trials,
            unconfirmed: *unconfirmed,
            confirmed: confirmed.len(),
        });
    }
}

impl Reports {
    /// Returns the first error, but keeps what the other shards have found.
    fn merge_shards(&mut self, trials: &mut Trials) -> Result<(), Halt> {
        let mut outcome = Ok(());
        for shard in std::mem::take(&mut self.shards).into_values() {
            match shard {
                Ok(shard) => trials.merge(*shard),
                Err(halt) => outcome = outcome.and(Err(halt)),
            }
        }
        outcome
    }

    /// Where a suspect's confirmation is, if it has had one.
    fn position(&self, sighting: &Sighting) -> Option<usize> {
        self.confirmations.iter().position(|(suspect, _)| *suspect == sighting.suspect)
    }

    fn take_confirmation(&mut self, sighting: &Sighting) -> Result<RunResult, Halt> {
        let position = self.position(sighting).ok_or(Halt::Cancelled)?;
        let (_, result) = self.confirmations.swap_remove(position);
        result.map(|run| *run)
    }
}

impl<'env> Context<'env> {
    fn explore(self, shard: usize, jobs: &Jobs<'env>) {
        jobs.submit(Priority::of_shard(shard), move |jobs| {
            let known = BTreeSet::clone(&self.known);
            let skips_bursts = !self.options.has_bursts();
            let selection =
                Selection { shard: Some(shard), known, skips_bursts, requests: Vec::new() };
            let recipe = races::trials_recipe(&self.first, selection);
            let monitor = ShardMonitor { shard, context: &self, jobs };
            let run = (self.execute)(&recipe, Mode::default(), &monitor);
            self.send(Event::Explored(shard, run.map(|run| races::trials_of(run).into())));
        });
    }

    fn confirmation(self, sighting: Sighting) -> impl FnOnce(&Jobs<'env>) + Send + 'env {
        move |_| {
            let execute = &|recipe: &Recipe, experiment| {
                (self.execute)(recipe, Mode { experiment, ..Mode::default() }, &|| false)
            };
            let lab = Lab { system: self.system, is_real: self.options.is_real, execute };
            // These get at most one line in the report.
            let is_minor = sighting.harm == Harm::Leftover || is_accepted(self.system, &sighting);
            let observers = if is_minor { Observers::NONE } else { Observers::ALL };
            let result = if (self.clock)() == Clock::Interrupted {
                Err(Halt::Cancelled)
            } else {
                races::confirm(lab, &self.first, &sighting, observers)
            };
            self.send(Event::Confirmed(sighting.into(), result.map(Box::new)));
        }
    }

    fn send(&self, event: Event) {
        // The receiver only stops listening if it panics.
        _ = self.events.send(event);
    }
}

impl ShardMonitor<'_, '_> {
    /// The first shard to have a plan starts the others.
    fn on_plan(&self, sizes: &[usize]) {
        let part = self.context.options.race_part;
        if self.shard != part.index {
            return;
        }
        for (shard, pairs) in sizes.iter().enumerate().filter(|(shard, _)| part.has(*shard)) {
            self.context.send(Event::PairsLeft(shard, *pairs));
            if shard != self.shard {
                self.context.clone().explore(shard, self.jobs);
            }
        }
    }

    fn on_suspect(&self, sighting: Box<Sighting>, trial: Option<Box<RunResult>>) {
        let mut seen = self.context.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let similar = seen
            .iter()
            .filter(|(shard, other)| *shard != self.shard && sighting.is_covered_by(other));
        let earliest = similar.map(|(shard, _)| *shard).min();
        if earliest.is_some_and(|shard| shard < self.shard) {
            return;
        }
        seen.push((self.shard, *sighting.clone()));
        drop(seen);
        self.context.send(Event::Seen(sighting.clone(), trial.filter(|_| earliest.is_none())));
        self.jobs.run_next(self.context.clone().confirmation(*sighting));
    }
}

impl Monitor for ShardMonitor<'_, '_> {
    fn is_cancelled(&self) -> bool {
        (self.context.clock)() > Clock::Running
    }

    fn on_trials(&self, news: TrialNews) {
        let context = self.context;
        match news {
            TrialNews::Planned(sizes) => self.on_plan(&sizes),
            TrialNews::PairsLeft(count) => context.send(Event::PairsLeft(self.shard, count)),
            TrialNews::TrialFinished => context.send(Event::TrialFinished),
            TrialNews::Seen(sighting, trial) => self.on_suspect(sighting, trial),
            TrialNews::Slow(request) if self.shard == 0 => context.send(Event::Slow(request)),
            TrialNews::Slow(_) => {}
        }
    }
}

fn is_accepted(system: &System, sighting: &Sighting) -> bool {
    let kind = FindingKind { id: sighting.id.into(), check: None };
    let is_about_check = sighting.difference.is_none();
    let request = &sighting.suspect.requests[A];

    let may_be_partial = !sighting.suspect.pair.kind.has_two_users();
    let damage = Damage { data: &sighting.data, may_be_partial };
    !is_about_check && system.acceptance(&kind, Some(request), Some(damage)).is_some()
}
