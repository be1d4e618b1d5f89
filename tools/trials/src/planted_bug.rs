//! The trials of a node with a bug: the simulator must find it.

use std::fs;
use std::path::Path;

use splitbrain_report::Style;
use splitbrain_search::comparison::{Baseline, Comparison, TOLERANCE_PERCENT};
use splitbrain_search::{Control, Report, Session};
use splitbrain_sim::{Detail, Recipe, Variety, shrink};

use crate::node::{SEEDS, SHRINKING, Tried, saved};
use crate::smallest::without_parts;

pub(crate) fn dies(
    node: &Tried<'_>,
    is_unnoticed: bool,
    budget: u64,
    known: Option<u64>,
    reports: Option<&Path>,
) -> Result<String, String> {
    let known = known.map(|seed| node.cluster(node.variety().unwrap_or(Variety::Mixed), seed));
    let known =
        known.and_then(|recipe| node.declared(&node.findings(&recipe)).map(|id| (recipe, id)));
    match (known.or_else(|| node.first_failure_within(0, budget)), is_unnoticed) {
        (None, true) => Ok("unnoticed".into()),
        (None, false) => Err("alive after the default test".into()),
        (Some((recipe, _)), true) => {
            Err(format!("seed {} finds it: it is not `unnoticed`", recipe.seed))
        }
        (Some((recipe, id)), false) => {
            let found = format!("{id} with seed {}", recipe.seed);
            reports.map_or(Ok(()), |folder| report(node, recipe, folder))?;
            Ok(found)
        }
    }
}

pub(crate) fn is_worse(
    node: &Tried<'_>,
    original: &Tried<'_>,
    key: &str,
) -> Result<String, String> {
    let control = Control { progress: &|_| (), stop: &false.into() };
    let measure = |it: &Tried<'_>| {
        Baseline::measure(it.subject(), &it.plan(), 0, control).map_err(|why| why.to_string())
    };
    let compared = Comparison::of(&measure(original)?, &measure(node)?, TOLERANCE_PERCENT)?;
    let measures = compared.describe()["measures"].take();
    let mut all = measures.as_array().into_iter().flatten();
    match all.find(|it| it["measure"] == key && it["change"] == "worse") {
        Some(it) => Ok(format!("{key}: {} in place of {}", it["new"], it["old"])),
        None => Err(format!("not worse in {key}:\n{}", compared.screen(Style::PLAIN, &[], &[]))),
    }
}

pub(crate) fn replays(node: &Tried<'_>, file: &Path) -> Result<String, String> {
    let recipe = saved(file)?;
    let found = node.findings(&recipe);
    let id = node.declared(&found).ok_or(format!("{} shows only {found:?}", file.display()))?;
    Ok(format!("{id} with {}", size(&recipe)))
}

pub(crate) fn differs(
    node: &Tried<'_>,
    original: &Tried<'_>,
    file: &Path,
) -> Result<String, String> {
    let recipe = saved(file)?;
    if !has_an_effect(node, original, &recipe) {
        return Err(format!("the run of {} is the same without the bug", file.display()));
    }
    Ok(format!("another run with {}", size(&recipe)))
}

pub(crate) fn save(node: &Tried<'_>, seed: u64, file: &Path) -> Result<String, String> {
    let (recipe, id) = node.first_failure(seed).ok_or(format!("alive from seed {seed} on"))?;
    let shrunk = shrink(node.subject(), &recipe, id, SHRINKING).ok_or("the run does not repeat")?;
    write(&shrunk.recipe, file)
}

pub(crate) fn save_difference(
    node: &Tried<'_>,
    original: &Tried<'_>,
    file: &Path,
) -> Result<String, String> {
    let holds = |recipe: &Recipe| recipe.check().is_ok() && has_an_effect(node, original, recipe);
    let mut clusters = (0..50 * SEEDS).map(|seed| node.cluster(Variety::Mixed, seed));
    let mut recipe = clusters.find(holds).ok_or("the bug changes no run")?;
    while let Some((_, smaller)) = without_parts(&recipe).find(|(_, smaller)| holds(smaller)) {
        recipe = smaller;
    }
    write(&recipe, file)
}

fn has_an_effect(node: &Tried<'_>, original: &Tried<'_>, recipe: &Recipe) -> bool {
    node.run(recipe, Detail::Verdict).digest != original.run(recipe, Detail::Verdict).digest
}

fn size(recipe: &Recipe) -> String {
    format!("{} operations and {} faults", recipe.operations.len(), recipe.faults.len())
}

/// Writes a recipe in one line: it is for the trials, and `splitbrain replay` shows it to people.
fn write(recipe: &Recipe, file: &Path) -> Result<String, String> {
    let text = serde_json::to_string(recipe).map_err(|why| why.to_string())? + "\n";
    let written =
        fs::create_dir_all(file.parent().unwrap_or(file)).and_then(|()| fs::write(file, text));
    written.map(|()| size(recipe)).map_err(|why| format!("{}: {why}", file.display()))
}

/// Saves the verdict on a failing cluster in two files that have the name of the bug: as `sim`
/// shows it, and as `replay` shows it.
fn report(node: &Tried<'_>, recipe: Recipe, folder: &Path) -> Result<(), String> {
    let session = Session { style: Style::PLAIN, ..Session::here(false) };
    let report =
        Report::replay(node.subject(), recipe, SHRINKING).map_err(|why| why.to_string())?;
    let file = |ending| folder.join(format!("{}.{ending}", report.program.replace('/', ".")));
    fs::create_dir_all(folder)
        .and_then(|()| fs::write(file("txt"), session.screen(&report, None)))
        .and_then(|()| fs::write(file("whole.txt"), session.whole_screen(&report, None)))
        .map_err(|why| format!("{}: {why}", folder.display()))
}
