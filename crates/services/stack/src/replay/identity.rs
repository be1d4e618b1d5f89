//! Says whether a replay is the same run as the saved one, and otherwise what differs.

use std::env::consts::ARCH;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::{Original, Recipe};
use splitbrain_stack_run::run::RunResult;
use splitbrain_term::text::{listed, shown};

/// Returns a label and a sentence, unless the recipe does not tell.
pub(crate) fn compare(
    system: &System,
    saved: &Recipe,
    replayed: &RunResult,
) -> Option<(&'static str, String)> {
    let digest = replayed.record.digest.map(|digest| format!("{digest:016x}"));
    if saved.original.as_ref().is_some_and(|original| digest.as_ref() == Some(&original.digest)) {
        return Some(("identical", "every call, log line and time matches the saved run".into()));
    }

    let changes = saved.original.as_ref().map(|original| changes(system, saved, original));
    if let Some(program) = saved.saved_by.other_program() {
        let mut sentence = format!("{program} saved this run, so its calls and timing may differ");
        if let Some(changes) = changes.filter(|changes| !changes.is_empty()) {
            sentence += &format!(". What else changed: {}", listed(&changes));
        }
        return Some(("differs", sentence));
    }

    let changes = digest.and(changes)?;
    let has_host_code = system.programs.iter().any(|it| it.is_service() && it.container.is_none());
    let sentence = match (changes.is_empty(), system.image_ids().is_empty()) {
        (false, false) if !has_host_code => {
            format!("this is not the saved run. What changed: {}", listed(&changes))
        }
        (false, _) => {
            let changes = listed(&changes);
            format!("this is not the saved run. What changed: {changes}, and perhaps your code")
        }
        (true, true) => "this is not the saved run, so your code or an installed program changed".into(),
        (true, false) => "this is not the saved run. The images are the same, so check the Compose file, its variables and mounted files, and any host programs".into(),
    };
    Some(("differs", sentence))
}

/// The inputs that are known to have changed since the run was saved.
fn changes(system: &System, saved: &Recipe, original: &Original) -> Vec<String> {
    let images = system.image_ids();
    let machines = set_of(images.keys().chain(original.images.keys()));
    let changed =
        machines.into_iter().filter(|name| images.get(*name) != original.images.get(*name));
    let mut causes = Vec::from_iter(changed.map(|name| match original.images.get(name) {
        Some(id) => format!(
            "the image of {} (it was {})",
            shown(name, 40),
            shown(id.get(..19).unwrap_or(id), 19)
        ),
        None => format!("the image of {name} (it had none)"),
    }));
    let architecture = saved.arch.as_deref().unwrap_or(Recipe::DEFAULT_ARCH);
    causes.extend(
        (architecture != ARCH)
            .then(|| format!("the architecture (it was {})", shown(architecture, 20))),
    );
    let is_edited = original.config != format!("{:016x}", system.checksum);
    causes.extend(is_edited.then(|| system.file.display().to_string()));
    causes
}
