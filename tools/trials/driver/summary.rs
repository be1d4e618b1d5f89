//! The results of all trials, and the figures that only all of them together give.

use splitbrain_builder::Node;
use splitbrain_trials::{HANDLER, Outcome, STEP};

/// The share of the stories that must show the patched handler, in percent.
const STORIES_MIN: usize = 75;
/// With fewer stories, their share says nothing.
const STORIES_ENOUGH: usize = 100;

/// The samples of bugs that real systems had: see `nodes/README.md`.
const SAMPLES: [&str; 4] = ["first", "second", "third", "fourth"];

/// Prints the failures, or all outcomes. Returns whether all trials have passed.
pub(crate) fn print(nodes: &[Node], mut outcomes: Vec<Outcome>, is_verbose: bool) -> bool {
    outcomes.sort_by(|one, other| one.node.cmp(&other.node));
    outcomes.extend(stories(&outcomes));
    println!();
    for Outcome { node, trial, result } in &outcomes {
        match result {
            Ok(seen) if is_verbose => println!("✓ {node:52} {trial:10} {seen}"),
            Ok(_) => (),
            Err(why) => println!("✗ {node:52} {trial:10} {why}"),
        }
    }
    let of = |trial: &'static str| outcomes.iter().filter(move |it| it.trial == trial);
    for sample in SAMPLES {
        let is_in = |it: &&Outcome| {
            nodes.iter().any(|node| node.name == it.node && node.header("sample") == Some(sample))
        };
        let tried: Vec<&Outcome> = of("dies").filter(is_in).collect();
        let found = tried.iter().filter(|it| it.result.as_ref().is_ok_and(|it| it != "unnoticed"));
        if !tried.is_empty() {
            let (found, tried) = (found.count(), tried.len());
            let worse = of("worse").filter(is_in).filter(|it| it.result.is_ok()).count();
            println!("the {sample} sample: {found} of {tried} bugs fail, {worse} more are worse");
        }
    }
    let replayed = of("recipe").filter(|it| it.node.contains('/')).count();
    println!("the recipes of {replayed} planted bugs were replayed");
    let failed = outcomes.iter().filter(|outcome| outcome.result.is_err()).count();
    println!("nodes: {} passed, {failed} failed", outcomes.len() - failed);
    failed == 0
}

/// Whether enough stories show the handler that the patch has changed.
fn stories(outcomes: &[Outcome]) -> Option<Outcome> {
    let told = outcomes.iter().filter(|outcome| outcome.trial == "story");
    let told: Vec<&String> = told.filter_map(|outcome| outcome.result.as_ref().ok()).collect();
    let count = |shows| told.iter().filter(|it| it.starts_with(shows)).count();
    let (all, steps, handlers) = (told.len(), count(STEP), count(STEP) + count(HANDLER));
    let seen =
        format!("of {all} stories, {handlers} show the patched handler, {steps} the very step");
    println!("\n{seen}");
    let result = if handlers * 100 >= all * STORIES_MIN { Ok(seen) } else { Err(seen) };
    (all >= STORIES_ENOUGH).then(|| Outcome { node: "all".into(), trial: "story".into(), result })
}
