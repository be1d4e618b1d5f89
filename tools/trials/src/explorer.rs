//! The trials of a node in the explorer, and in scenarios.

use std::fs;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use splitbrain_explore::{Control, Limits, Plan, Played, Replay, Scenario};
use splitbrain_report::{Style, telling};

use crate::node::Tried;

/// The number of states of a search that only shows that the explorer takes the node.
const FEW_STATES: u64 = 100;
/// The line between a scenario and its result.
const LINE: &str = "\n---\n\n";

pub(crate) fn explores(node: &Tried<'_>, is_complete: bool) -> Result<String, String> {
    let (case, stop) = (node.case(), AtomicBool::new(false));
    let control = Control { progress: &|_| (), stop: &stop, threads: 1 };
    let few = Plan::from(Limits { states: FEW_STATES, ..Limits::STANDARD });
    let plan = if is_complete { Plan::STANDARD } else { few };
    let explored = case.explore(&case.bounds(), &plan, control).map_err(|why| why.to_string())?;
    let states = format!("{} states", explored.progress.unique);
    match (explored.counterexample, node.is_correct()) {
        (Some(found), true) => Err(format!("{:?}", found.finding)),
        (_, _) if !is_complete => Ok(states),
        (None, true) => explored.stopped.map_or(Ok(states), |why| Err(why.to_string())),
        (None, false) => Err(format!("alive after {states}")),
        (Some(found), false) => {
            let id = node.declared(&[found.finding.id.to_string()].into());
            let id = id.ok_or(format!("it shows {:?}", found.finding))?;
            let again = case.replay(&case.bounds(), &found.steps).map_err(|why| why.to_string())?;
            let found_in = format!("{id} in {} steps", found.steps.len());
            let repeats = again == Replay::Fails(Box::new(found));
            if repeats { Ok(found_in) } else { Err("its steps do not repeat the run".into()) }
        }
    }
}

/// The result of a scenario stands in its file, below the line `---`.
pub(crate) fn plays(node: &Tried<'_>, file: &Path, update: bool) -> Result<String, String> {
    let said = |why: String| format!("{}: {why}", file.display());
    let text = fs::read_to_string(file).map_err(|why| said(why.to_string()))?;
    let (script, told) = text.split_once(LINE).unwrap_or((text.trim_end(), ""));
    let (scenario, played) = play(node, script).map_err(said)?;
    if !played.is_as_told(&scenario) {
        return Err(said(format!("found {:#?}", played.findings)));
    }
    let seen = telling(&scenario, &played, Style::PLAIN).join("\n");
    if update {
        let whole = format!("{}\n{LINE}{seen}", script.trim_end());
        fs::write(file, whole).map_err(|why| said(why.to_string()))?;
    } else if seen != told {
        return Err(said(format!("it shows something else (UPDATE=1 writes it):\n{seen}")));
    }
    Ok(scenario.title)
}

pub(crate) fn fails_in(node: &Tried<'_>, file: &Path) -> Result<String, String> {
    let text = fs::read_to_string(file).map_err(|why| format!("{}: {why}", file.display()))?;
    let (scenario, played) = play(node, &text)?;
    let first = played.findings.first().map(|finding| finding.id.to_string());
    let id =
        node.declared(&first.iter().cloned().collect()).ok_or(format!("it shows {first:?}"))?;
    Ok(format!("{id} in \"{}\"", scenario.title))
}

fn play(node: &Tried<'_>, text: &str) -> Result<(Scenario, Played), String> {
    let scenario = Scenario::parse(text).map_err(|why| why.to_string())?;
    let played = node.case().play(&scenario).map_err(|why| why.to_string())?;
    Ok((scenario, played))
}
