//! Runs the checks that must hold during faults, and evaluates the output of any check.

use std::collections::BTreeSet;

use litemap::LiteMap;
use splitbrain_stack_model::config::{Rule, System};
use splitbrain_stack_model::ids::{CheckId, HostId};
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::side_effect::Expectation;
use splitbrain_stack_model::time::{MS, duration};
use splitbrain_term::text::plural;

use super::FaultStatus;
use crate::check::{self, CHECK, CheckResult, Failure, Rows, Tally, tally};
use crate::record::Call;
use crate::run::result::{Halt, Warning};
use crate::run::startup_errors::startup_error;
use crate::run::world::World;

/// The shortest time between two runs of a check during the faults.
const GAP_MIN: u64 = 500 * MS;
/// How many of its last lines are kept if a check's program fails.
const ERROR_LINES: usize = 40;

pub(crate) struct Checks<'a> {
    system: &'a System,
    recipe: &'a Recipe,
    /// When each check last started during the faults.
    started: LiteMap<CheckId, u64>,
    unevaluated: BTreeSet<CheckId>,
    /// What each `followed-by` check printed before the clients started, by its host, or the error
    /// if it failed.
    pub(crate) initial_rows: LiteMap<HostId, Result<String, Halt>>,
    /// The checks that have passed or failed at the end of the run.
    pub(crate) decided: BTreeSet<CheckId>,
    /// The run's findings so far, apart from the muted ones.
    pub failures: Vec<Failure>,
}

impl<'a> Checks<'a> {
    pub(crate) const fn new(system: &'a System, recipe: &'a Recipe) -> Self {
        Self {
            system,
            recipe,
            started: LiteMap::new(),
            unevaluated: BTreeSet::new(),
            initial_rows: LiteMap::new(),
            decided: BTreeSet::new(),
            failures: Vec::new(),
        }
    }

    /// Whether a finding is already known, and so must not end the run.
    pub(crate) fn is_muted(&self, check: Option<CheckId>, id: &str) -> bool {
        let name = check.map(|it| &self.system.checks[it].name);
        self.recipe.muted.iter().any(|it| it.id == id && it.check.as_ref() == name)
            || self.failures.iter().any(|it| it.id() == id && it.check == check)
    }

    /// Adds a finding, and returns whether it is new.
    pub(crate) fn report(&mut self, failure: Failure) -> bool {
        let is_new = !self.is_muted(failure.check, failure.id());
        self.failures.extend(is_new.then_some(failure));
        is_new
    }

    /// Evaluates a check if it has finished, and starts it again once the gap has passed.
    pub(crate) fn poll(
        &mut self,
        world: &mut World<'_>,
        id: CheckId,
        gap: u64,
        faults: FaultStatus,
    ) -> Result<(), Halt> {
        let host = self.system.checks[id].host.filter(|it| !world.hosts[*it].is_running);
        let Some(host) = host else { return Ok(()) };
        if self.unevaluated.remove(&id) && world.calls_of(host).all(Call::is_served) {
            world.warn(Warning::Checked(id), String::new());
            if let CheckResult::Failed(failure) = self.evaluate(world, id, host, faults)?
                && !self.is_muted(Some(id), failure.id())
            {
                return Err(Failure { check: Some(id), ..failure }.into());
            }
        }
        if world.now() >= self.started.get(&id).unwrap_or(&0) + gap.max(GAP_MIN) {
            self.started.insert(id, world.now());
            self.unevaluated.insert(id);
            world.start(host);
        }
        Ok(())
    }

    /// Evaluates the output and exit status of a check's program.
    pub(crate) fn evaluate(
        &self,
        world: &World<'_>,
        at: CheckId,
        host: HostId,
        faults: FaultStatus,
    ) -> Result<CheckResult, Halt> {
        let mut result = self.result(world, at, host, faults)?;
        if let CheckResult::Failed(failure) = &mut result {
            let own = &world.output[host];
            failure.output = match &world.hosts[host].exit {
                Some(exit) if exit.is_success => String::from_utf8_lossy(&own.stdout).into(),
                _ => own.last_lines(ERROR_LINES).join("\n"),
            };
        }
        Ok(result)
    }

    /// Notes whether a `followed-by` check that has passed can tell its repeated values apart. A
    /// query with a join may repeat a value that needs only one call, and runs without faults show
    /// whether it does.
    pub(crate) fn note_repeated_values(&self, world: &mut World<'_>, at: CheckId, host: HostId) {
        let check = &self.system.checks[at];
        let Rule::FollowedBy(expected) = &check.rule else { return };
        let printed = String::from_utf8_lossy(&world.output[host].stdout);
        match tally(self.system, &world.record, expected, self.rows(at, host, &printed)) {
            Tally::Distinct => {}
            Tally::Complete => _ = world.record.counted_checks.insert(check.name.clone()),
            Tally::Short(_) => {
                let text = format!(
                    "a call for each row of the check {}: some rows share a value, and have fewer \
                     calls between them. Select a value that is unique",
                    check.name
                );
                world.warn(Warning::Uncounted(at), text);
            }
        }
    }

    fn followed_by(
        &self,
        world: &World<'_>,
        at: CheckId,
        expected: &Expectation,
        rows: Rows<'_>,
    ) -> CheckResult {
        let result = check::followed_by(self.system, &world.record, expected, rows);
        let is_counted = self.recipe.counted.contains(&self.system.checks[at].name);
        if matches!(result, CheckResult::Passed)
            && is_counted
            && let Tally::Short(failure) = tally(self.system, &world.record, expected, rows)
        {
            return CheckResult::Failed(*failure);
        }
        result
    }

    fn rows<'r>(&'r self, at: CheckId, host: HostId, printed: &'r str) -> Rows<'r> {
        let before = self.initial_rows.get(&host).and_then(|rows| rows.as_deref().ok());
        Rows {
            source: &self.system.checks[at].source,
            before: before.unwrap_or(""),
            after: printed,
        }
    }

    fn result(
        &self,
        world: &World<'_>,
        at: CheckId,
        host: HostId,
        faults: FaultStatus,
    ) -> Result<CheckResult, Halt> {
        let (check, own) = (&world.system.checks[at], &world.output[host]);
        let fails = |words: &str| {
            CheckResult::Failed(Failure::new(CHECK, format!("{}: {words}", check.name)).at(host))
        };
        let Some(exit) = &world.hosts[host].exit else {
            return Ok(fails(&format!(
                "it did not finish within {}",
                duration(world.system.recovery)
            )));
        };
        if !exit.is_success {
            let is_its_verdict = !check.is_query && matches!(check.rule, Rule::Passes);
            if exit.is_not_found() || !is_its_verdict && !faults.any_fired {
                return Err(startup_error(world, host, &exit.to_string()));
            }
            let has_traceback = own.last_lines(12).iter().any(|line| line.starts_with(' '));
            let last = own.last_lines(3);
            return Ok(match (own.reason().strip_prefix(": "), has_traceback) {
                (None, _) => fails(&format!("it {exit}")),
                (Some(reason), true) => fails(reason),
                (Some(_), false) => fails(&last.join("; ")),
            });
        }
        let printed = String::from_utf8_lossy(&own.stdout);
        Ok(match &check.rule {
            Rule::Once { function, times } => {
                if check.observes.is_some()
                    && let Some(why) =
                        world.observed.explain_absence(world.system, &world.record, function)
                {
                    return Ok(CheckResult::Undecided(why));
                }
                let is_muted = &|id: &str| self.is_muted(Some(at), id);
                let result =
                    check::once(world.system, &world.record, function, *times, &printed, is_muted);
                if function.is_empty() { result.named(&check.name) } else { result }
            }
            Rule::FollowedBy(expected) => self
                .followed_by(world, at, expected, self.rows(at, host, &printed))
                .named(&check.name),
            _ if check.is_query => {
                // psql prints nothing for rows without columns.
                let last = world.calls_of(host).next_back();
                let select = last.filter(|it| it.kind.signature.verb == "SELECT");
                let count = select.and_then(|it| it.response.as_ref()?.rows).filter(|it| *it > 0);
                let unprinted = count.map(|it| format!("the query returns {}", plural(it, "row")));
                check::rows(&printed).or(unprinted).map_or(CheckResult::Passed, |rows| fails(&rows))
            }
            _ => CheckResult::Passed,
        })
    }
}
