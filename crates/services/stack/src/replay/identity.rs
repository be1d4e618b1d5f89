//! Says whether a replay is the same run as the saved one, and otherwise what differs.

use std::env::consts::ARCH;

use splitbrain_histories::show::visible::{listed, shown};
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::run::RunResult;

/// Returns a label and a sentence, unless the recipe is too old to tell.
pub(crate) fn compare(
    system: &System,
    saved: &Recipe,
    replayed: &RunResult,
) -> Option<(&'static str, String)> {
    let original = saved.original.as_ref()?;
    if original.digest == format!("{:016x}", replayed.record.digest?) {
        return Some(("identical", "every call, log line and time matches the saved run".into()));
    }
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
    let sentence = match (causes.is_empty(), images.is_empty()) {
        (false, _) => format!("this is not the saved run. What changed: {}", listed(&causes)),
        (true, true) => "this is not the saved run, so your code or an installed program changed".into(),
        (true, false) => "this is not the saved run. The images are the same, so check the Compose file, its variables and mounted files, and any host programs".into(),
    };
    Some(("differs", sentence))
}
