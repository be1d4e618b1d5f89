//! Programs that cannot be judged, because the same run does not always have the same result.
//!
//! PROBLEM     The verdict on such a program is luck, and its failures can neither be repeated nor
//!             shrunk.
//! IDEA        The same cluster runs twice, and the two runs are compared event by event.
//!             A program may also keep something from one run to the next, if its processes are
//!             used again. So such a program runs in the first cluster in new processes, then in
//!             another cluster, and then in the first cluster again, in the same processes.

use splitbrain_core::{EventKind, Finding, Trace, Validity};
use splitbrain_report::ADVICE;
use splitbrain_sim::{Detail, Effort, Recipe, RecipeError, Run, Subject, run, run_afresh};
use splitbrain_term::text::shown;

use super::difference::{are_alike, first_difference};
use super::{Draw, Failure, Plan, shrunk};

/// The finding for a program that gives two results for the same input.
pub(super) const NODE_NONDET: &str = "NODE-NONDET";
/// The finding for a program whose processes do not forget everything when they should.
const PROTO_RESET: &str = "PROTO-RESET";

/// The number of events that are compared to see whether a program is deterministic. A cluster of
/// the standard size has fewer events; a node that floods the network has many times more.
const COMPARED: u64 = 50_000;

/// Runs the first cluster twice and compares the runs. If they differ, returns a failure that names
/// the first difference.
pub(super) fn nondeterminism(
    subject: &dyn Subject,
    plan: &Plan,
    draw: Draw<'_>,
) -> Result<Option<Failure>, RecipeError> {
    let recipe = draw(plan.seeds.start);
    let begun = beginning(&recipe);
    let (one, other) = (run(subject, &begun, Detail::Full)?, run(subject, &begun, Detail::Full)?);
    if is_same(&one, &other) {
        return Ok(None);
    }
    let finding = Finding::new(NODE_NONDET, difference(&one, &other));
    if subject.note_difference(&finding.sentence) {
        return Ok(None);
    }
    let source = subject.likely_source(&finding.sentence);
    let mut failure = failure(recipe, finding, one);
    if let Some(source) = source {
        failure.run.verdict.remarks.push((ADVICE.into(), format!("likely source: {source}")));
        return Ok(Some(failure));
    }
    shrink_nondeterminism(subject, failure, plan.effort()).map(Some)
}

/// The result of the first cluster, for a program whose processes are used again.
pub(super) enum First {
    /// The program passed, and its processes forget everything.
    Passed,
    /// The program failed in new processes.
    Failed(Box<Run>),
    /// The program cannot be judged.
    Unfit(Box<Failure>),
}

/// Runs the first cluster in new processes, and again in the same processes after another cluster.
/// If the runs differ, the failure names the first difference.
pub(super) fn try_first(
    subject: &dyn Subject,
    first: u64,
    draw: Draw<'_>,
) -> Result<First, RecipeError> {
    let recipe = draw(first);
    let begun = beginning(&recipe);
    let fresh = run_afresh(subject, &begun, Detail::Full)?;
    if fresh.is_cut_off() {
        return Ok(First::Passed);
    }
    if fresh.verdict.validity() == Validity::Invalid && fresh.metrics.events <= COMPARED {
        return Ok(First::Failed(Box::new(fresh)));
    }
    run(subject, &beginning(&draw(first.wrapping_add(1))), Detail::Verdict)?;
    let reused = run(subject, &begun, Detail::Full)?;
    if is_same(&fresh, &reused) {
        return Ok(First::Passed);
    }
    let finding = why_unfit(subject, &begun, &fresh, &reused)?;
    Ok(First::Unfit(Box::new(failure(recipe, finding, reused))))
}

/// Why a run in new processes and one in used processes differ. If two runs in new processes differ
/// as well, the reason is not the data that processes keep.
fn why_unfit(
    subject: &dyn Subject,
    recipe: &Recipe,
    fresh: &Run,
    reused: &Run,
) -> Result<Finding, RecipeError> {
    let again = run_afresh(subject, recipe, Detail::Full)?;
    Ok(if is_same(fresh, &again) {
        Finding::new(PROTO_RESET, remembered(fresh, reused))
    } else {
        Finding::new(NODE_NONDET, difference(fresh, &again))
    })
}

/// Runs the smallest failing recipe once more, in new processes. If the run differs, the program
/// has failed only because it keeps something from earlier runs, and this is then the finding.
pub(super) fn confirmed(subject: &dyn Subject, found: Failure) -> Result<Failure, RecipeError> {
    let (recipe, run) = found.smallest();
    if recipe.processes.as_ref().is_some_and(|processes| processes.simulated) {
        // An ordinary program has not promised to repeat itself, so its failure stands.
        let again = splitbrain_sim::run(subject, recipe, Detail::Full)?;
        if again.digest != run.digest {
            subject.note_difference(&difference(run, &again));
        }
    }
    if !subject.reuses_processes() {
        return Ok(found);
    }
    let fresh = run_afresh(subject, recipe, Detail::Full)?;
    if fresh.is_cut_off() || fresh.digest == run.digest {
        return Ok(found);
    }
    let finding = why_unfit(subject, recipe, &fresh, run)?;
    Ok(failure(found.recipe.clone(), finding, run.clone()))
}

/// The same recipe with a limit on its events.
fn beginning(recipe: &Recipe) -> Recipe {
    let mut begun = recipe.clone();
    begun.config.events_max = begun.config.events_max.min(COMPARED);
    begun
}

/// Whether two runs of the same recipe show no difference. A run that was cut off shows none.
fn is_same(one: &Run, other: &Run) -> bool {
    let is_cut_off = one.is_cut_off() || other.is_cut_off();
    let traces = one.trace.as_ref().zip(other.trace.as_ref());
    is_cut_off || one.digest == other.digest && traces.is_none_or(|it| are_alike(it.0, it.1))
}

fn failure(recipe: Recipe, finding: Finding, mut run: Run) -> Failure {
    // Other findings of this run may be missing from the next run, so they do not count.
    run.verdict.findings = vec![finding.clone()];
    Failure { seed: recipe.seed, finding, recipe, run, shrunk: None }
}

/// Shrinks the failure of a nondeterministic program. This works if the simulator catches a handler
/// that gives two results for the same input. Then every run has the finding, and the finding names
/// the handler.
fn shrink_nondeterminism(
    subject: &dyn Subject,
    failure: Failure,
    effort: Effort,
) -> Result<Failure, RecipeError> {
    let never = std::sync::atomic::AtomicBool::new(false);
    Ok(match shrunk(subject, &failure.recipe, NODE_NONDET, effort, &never)? {
        Some(shrunk) => {
            Failure { finding: shrunk.finding.clone(), shrunk: Some(shrunk), ..failure }
        }
        None => failure,
    })
}

/// The first difference between a run in new processes and one in processes that were used before,
/// as a sentence for the author of the program.
fn remembered(fresh: &Run, reused: &Run) -> String {
    const WHAT: &str = "the program keeps state that it should have cleared";
    let (Some(fresh), Some(reused)) = (&fresh.trace, &reused.trace) else { return WHAT.into() };
    let same = |at: &usize| {
        fresh.events.get(*at) == reused.events.get(*at) && said(fresh, *at) == said(reused, *at)
    };
    let events = fresh.events.len().max(reused.events.len());
    let Some(at) = (0..events).find(|at| !same(at)) else { return WHAT.into() };
    let (new, used) = (told(fresh, at), told(reused, at));
    format!("{WHAT}: after `reset`, {used}; with a fresh process, {new}")
}

/// The text of the message that this event sends, if it sends one.
fn said(trace: &Trace, at: usize) -> Option<&str> {
    match trace.events.get(at)?.kind {
        EventKind::Send { message, .. } => Some(trace.message(message).1),
        _ => None,
    }
}

fn told(trace: &Trace, at: usize) -> String {
    let Some(event) = trace.events.get(at) else { return "nothing more happens".into() };
    let (lane, time) = (trace.lane(event.lane), event.at);
    match (event.kind, said(trace, at)) {
        (EventKind::Send { to, .. }, Some(text)) => {
            format!("{lane} sends {} `{}` at {time}", trace.lane(to), shown(text, 80))
        }
        (EventKind::TimerSet { expires_ns, .. }, _) => {
            format!("{lane} sets its timer to {expires_ns} at {time}")
        }
        (kind, _) => format!("{lane} records the event {kind:?} at {time}"),
    }
}

fn difference(one: &Run, other: &Run) -> String {
    match (&one.trace, &other.trace) {
        (Some(one), Some(other)) => first_difference(one, other),
        _ => "two runs of the same recipe differ".into(),
    }
}
