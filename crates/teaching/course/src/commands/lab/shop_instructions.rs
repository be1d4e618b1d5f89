//! The texts about an exercise on the shop that are made from its settings.

use std::fmt::Write as _;

use splitbrain_term::text::plural;

use super::instructions::named_limits;
use crate::folder::Folder;
use crate::kind::Harness;
use crate::shop::all;

/// The check that all exercises have besides those of their system files, and what it demands.
pub(crate) const NO_FAILURE: &str = "no-failure";
const NONE_FAILS: &str = "no request fails in a fault-free run.";

/// Shown below a failure in watch mode. An incident's search has no seed, and no dashboard.
pub(crate) fn replay(folder: &Folder, seed: Option<u64>) -> String {
    match folder.kind.harness {
        Harness::Incident if seed.is_some() => {
            format!("Press v for the dashboard, or run '{}'.\n", replay_command(folder, seed))
        }
        Harness::Incident | Harness::System => {
            "Run 'splitbrain replay' to see every call and error in full.\n".into()
        }
        Harness::Simulator | Harness::Function | Harness::Servers => String::new(),
    }
}

/// The command that replays the incident or drill that failed with this seed.
pub(crate) fn replay_command(folder: &Folder, seed: Option<u64>) -> String {
    let option = drill(folder, seed).map(|name| format!(" --drill {name}"));
    format!("splitbrain replay {}{}", folder.name, option.unwrap_or_default())
}

/// The drill that runs with this seed. The first seed belongs to the incident itself.
pub(crate) fn drill(folder: &Folder, seed: Option<u64>) -> Option<String> {
    let scenarios = (folder.exercise.clusters.seeds.start..).zip(folder.incident().scenarios);
    scenarios.skip(1).find(|it| Some(it.0) == seed).map(|it| it.1.name)
}

/// What an incident adds to a hint: its suspects to the second, and its lesson to the third.
pub(crate) fn incident_hint(folder: &Folder, level: usize) -> String {
    let (name, incident) = (folder.name, folder.incident());
    match level {
        2 => {
            let mut text =
                format!("     To rule out a suspect: splitbrain replay {name} --without NAME\n");
            for suspect in incident.suspects {
                _ = writeln!(text, "       {:<14} {}", suspect.name, suspect.description);
            }
            text
        }
        3 => format!("     For background, run 'splitbrain view {}'.\n", incident.lesson),
        _ => String::new(),
    }
}

/// The text of an exercise with its requirements.
pub(crate) fn readme(folder: &Folder) -> String {
    let Folder { name, settings, exercise, .. } = folder;
    let Wording { investigation, runs, more_runs, closing } = Wording::of(folder);
    let mut text = format!(
        "{}{investigation}\n\n## Requirements\n\nAbout {} minutes: `splitbrain watch {name}`. [The shop's \
         page](../README.md) lists the prerequisites and the provided code.\n\n- **correct**: \
         pass these checks in {runs}.\n",
        folder.readme.trim_end(),
        settings.minutes,
    );
    for (check, promise) in promises(folder) {
        _ = writeln!(text, "  - `{check}`: {promise}");
    }
    text += &named_limits(&exercise.clusters, |_| "efficient");
    for more in exercise.all_clusters().skip(1) {
        _ = writeln!(text, "- **tested**: pass {} more {more_runs}.", more.count());
    }
    format!("{text}\n{closing}\n")
}

/// The parts of a README that differ between an exercise and an incident.
struct Wording {
    investigation: String,
    runs: String,
    more_runs: &'static str,
    closing: &'static str,
}

impl Wording {
    fn of(folder: &Folder) -> Self {
        let count = folder.exercise.clusters.count();
        if folder.kind.harness == Harness::Incident {
            let drills = plural(count - 1, "drill");
            return Self {
                investigation: investigation(folder),
                runs: format!("the incident and in {drills} with related failures"),
                more_runs: "drills, and a fault and race search",
                closing: "When you have fixed it, fill in [POSTMORTEM.md](POSTMORTEM.md) for your \
                          portfolio.",
            };
        }
        Self {
            investigation: String::new(),
            runs: format!("a scripted run, a fault-free run and {count} runs with faults"),
            more_runs: "runs",
            closing: "[WRONG-WAYS.md](WRONG-WAYS.md) lists common fixes that do not work. Read it \
                      afterwards.",
        }
    }
}

fn investigation(folder: &Folder) -> String {
    let name = folder.name;
    format!(
        "\n\n## Investigate\n\nRun `splitbrain replay {name}` to reproduce the incident, and then \
         `splitbrain view` to open its dashboard. The same alerts, metrics, logs and traces are \
         saved as plain files in `evidence/`. If you get stuck, run `splitbrain hint {name}`.\n\nA \
         replay runs your current code, so you can add logging. Pass `--original` to run the code \
         that caused the incident. The hidden files in this directory stage the incident, so \
         reading them will spoil it."
    )
}

fn promises(folder: &Folder) -> impl Iterator<Item = (&str, &str)> {
    let own = folder.settings.checks.iter().map(|(name, promise)| (&**name, &**promise));
    own.chain((folder.kind.harness == Harness::System).then_some((NO_FAILURE, NONE_FAILS)))
}

/// The names of all checks.
pub(crate) fn checks() -> impl Iterator<Item = &'static str> {
    all().iter().flat_map(promises).map(|it| it.0)
}

/// The page on the checks with this name; `None` if no exercise has one.
pub(crate) fn check(name: &str) -> Option<String> {
    let row = |folder: &Folder| {
        let (_, promise) = promises(folder).find(|it| it.0 == name)?;
        let cause =
            folder.hints(name).filter(|_| !folder.kind.hides_cause).map_or("", |it| &it.pointer);
        Some(format!("\n- {}: {promise} {cause}", folder.name))
    };
    let rows = String::from_iter(all().iter().filter_map(row));
    let head = "an exercise-specific check. Run 'splitbrain hint' for help fixing it.";
    (!rows.is_empty()).then(|| format!("{name}: {head}\n{rows}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shop::incidents;

    #[test]
    fn only_hints_name_the_suspects_and_the_lesson() {
        for folder in incidents() {
            let (incident, up_front) = (folder.incident(), readme(folder));
            let hints = incident_hint(folder, 2) + &incident_hint(folder, 3);
            let suspects = incident.suspects.into_iter().map(|it| it.description);
            for spoiler in suspects.chain([format!("view {}", incident.lesson)]) {
                assert!(hints.contains(&spoiler) && !up_front.contains(&spoiler), "{spoiler}");
            }
            assert!(hints.lines().all(|line| line.len() <= 80), "{hints}");
        }
    }

    #[test]
    fn the_suggested_replay_runs_the_drill_that_failed() {
        let command = |seed| replay_command(&incidents()[1], Some(seed));
        assert_eq!(command(0), "splitbrain replay shop-billed");
        assert_eq!(command(1), "splitbrain replay shop-billed --drill partners");
        assert!(replay(&incidents()[1], None).contains("'splitbrain replay'"));
    }
}
