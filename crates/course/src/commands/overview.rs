//! How far a learner is: the lists of tracks, exercises and stages, and the progress bar.

use std::fmt::Write as _;

use splitbrain_judges::show::visible::plural;
use splitbrain_lab::grade::Medal;

use super::analysis::{Analysis, DIRECTORY, GUIDED};
use super::lab::Lab;
use super::paths::{hours, paths};
use super::{places, shift};
use crate::folder::Folder;
use crate::project::{STORE, project, steps_and_exercises};
use crate::tracks::{Track, tracks};

/// What the stars of a list mean.
pub(super) const LEGEND: &str =
    "\n  *.. correct   .*. efficient   ..* proven or tested   o earned by older code\n";

const MORE: &str = "  Run 'splitbrain progress' to see every track and exercise.\n";

/// The width of the progress bar.
const BAR: usize = 20;

/// The suggested paths, and the current track with its medals.
pub(super) fn list(lab: &Lab) -> String {
    let current = tracks().iter().find(|track| track.has(&lab.state.current));
    let text = current.map(|track| whole(lab, track)).unwrap_or_default();
    let text = text + LEGEND.trim_start_matches('\n') + "  " + &shift::invitation(&lab.root) + MORE;
    // The steps of a stage fill the screen.
    if current.is_some_and(Track::is_project) { text } else { paths(lab) + &text }
}

/// All exercises and stages with their medals.
pub(super) fn everything(lab: &Lab) -> String {
    tracks().iter().map(|track| whole(lab, track)).collect::<Vec<_>>().join("\n")
        + &shift::overview(&lab.root)
        + &analyses(lab)
        + LEGEND
}

fn analyses(lab: &Lab) -> String {
    let mut text = format!("\n  Find a real bug: splitbrain init {DIRECTORY}/{GUIDED}\n");
    for analysis in Analysis::all(&lab.root) {
        let state = if analysis.completed().is_some() { "done" } else { "in progress" };
        _ = writeln!(text, "       {:<20} {state}", analysis.name);
    }
    text
}

fn whole(lab: &Lab, track: &Track) -> String {
    if track.is_project() {
        return stages(lab);
    }
    let rows: String = track.lessons.iter().map(|folder| row(lab, folder, "")).collect();
    let after = track.after.as_ref().or((!track.alone).then_some(&tracks()[0].title));
    let after = after.map(|title| format!(", best after {title}")).unwrap_or_default();
    let hours = plural(hours(&track.lessons).into(), "hour");
    format!("  {} ({hours}{after})\n{rows}", track.title)
}

/// One line for each stage of the project, and one for each step of the current stage.
fn stages(lab: &Lab) -> String {
    let mut text = format!("  {}: splitbrain watch {STORE}\n", project().title);
    for stage in project().stages.iter().filter(|stage| !stage.steps.is_empty()) {
        let (number, name, all) = (stage.number, &stage.name, stage.steps.len());
        let done = stage.steps.iter().filter(|step| lab.is_done(step)).count();
        let minutes: u32 = stage.steps.iter().map(|step| step.settings.minutes).sum();
        // An optional step is done once the step that it prepares for has passed.
        let passed = stage.steps.iter().filter(|step| lab.has(step, step.kind.goal)).count();
        let note = match done - passed {
            _ if lab.is_ours(stage) => ", our version".into(),
            0 => String::new(),
            skipped => format!(" ({skipped} optional, skipped)"),
        };
        _ = writeln!(text, "  {number} {name:<23} {minutes:>3} min  {done} of {all} steps{note}");
        if stage.steps.iter().any(|step| step.name == lab.state.current) {
            text.extend(stage.steps.iter().map(|step| row(lab, step, "  ")));
        }
    }
    text
}

fn row(lab: &Lab, folder: &Folder, indent: &str) -> String {
    let sign = if folder.name == lab.state.current { '>' } else { ' ' };
    format!("{sign} {indent}{}\n", padded(lab, folder, 20 - indent.len()))
}

/// One line about an exercise or a step.
pub(super) fn entry(lab: &Lab, folder: &Folder) -> String {
    padded(lab, folder, 20)
}

fn padded(lab: &Lab, folder: &Folder, room: usize) -> String {
    let Folder { name, settings, .. } = folder;
    format!("{}  {name:<room$} {:>3} min  {}", stars(lab, folder), settings.minutes, settings.title)
}

fn stars(lab: &Lab, folder: &Folder) -> String {
    let held = lab.held(folder);
    let won = |medal: &Medal| match (held.contains(medal), lab.has(folder, *medal)) {
        (true, _) => '*',
        (false, true) => 'o',
        (false, false) => '.',
    };
    Medal::ALL.iter().map(won).collect()
}

/// `2 exercises and 1 step`
pub(super) fn counted(folders: &[&Folder]) -> String {
    let (steps, exercises) = steps_and_exercises(folders);
    let kinds = [(exercises.len(), "exercise"), (steps.len(), "step")].into_iter();
    let kinds = kinds.filter(|it| it.0 > 0).map(|(count, what)| plural(count as u64, what));
    kinds.collect::<Vec<_>>().join(" and ")
}

/// `Progress: [#######>------------] 3/8   exercises/broadcast/broadcast.rs`: three exercises of
/// this track are done, by any version. In the project, the bar names the text of the stage.
pub(super) fn bar(lab: &Lab) -> String {
    let Ok(current) = lab.current() else { return String::new() };
    let track = &Track::of(current).lessons;
    let place = current.stage().map_or_else(|| places::main(&lab.root, current), places::text);
    let (all, done) = (track.len(), track.iter().filter(|folder| lab.is_done(folder)).count());
    let filled = (BAR * done).checked_div(all).unwrap_or(0).max(done.min(1));
    let mut bar = "#".repeat(filled);
    if filled < BAR {
        bar.push('>');
        bar += &"-".repeat(BAR - filled - 1);
    }
    format!("Progress: [{bar}] {done}/{all}   {}\n", place.display())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;
    use splitbrain_lab::grade::Graded;

    use super::super::lab::{Record, State};
    use super::*;
    use crate::folder::exercises;

    #[test]
    fn the_list_fits_a_screen_and_starts_with_three_paths() {
        for current in exercises() {
            let state = State { current: current.name.into(), ..State::default() };
            let text = list(&Lab { root: std::env::temp_dir().join("splitbrain-none"), state });
            assert!(text.lines().count() < 24 && text.lines().all(|it| it.len() <= 80), "{text}");
            assert!(text.contains(&format!("> ...  {} ", current.name)), "{text}");
            for first in ["shop-charge", "echo", "store"] {
                assert!(text.contains(&format!("splitbrain watch {first}\n")), "{text}");
            }
        }
    }

    fn grades([correct, efficient, proven]: [&str; 3]) -> Graded {
        let medals = json!({"correct": correct, "efficient": efficient, "proven": proven});
        let report = json!({
            "exercise": "echo", "verdict": splitbrain_core::Validity::Valid, "medals": medals,
            "worlds": 200, "digest": "", "limits": [], "proofs": [], "story": [], "screen": "",
        });
        serde_json::from_value(report).unwrap()
    }

    #[test]
    fn a_star_is_a_medal_of_the_present_program() {
        let root = std::env::temp_dir().join(format!("splitbrain-stars-{}", std::process::id()));
        let (echo, mut lab) =
            (&exercises()[0], Lab { root: root.clone(), state: State::default() });
        lab.state.current = echo.name.into();
        let folder = root.join("exercises/echo");
        fs::create_dir_all(&folder).unwrap();
        let save = |file, text| fs::write(folder.join(file), text).unwrap();
        let stars = || entry(&Lab::open(&root).unwrap(), echo)[..3].to_owned();
        let grade = |lab: &mut Lab, medals| {
            lab.note(&grades(medals), &lab.version(echo), Record::Experiment).unwrap();
            stars()
        };
        save("echo.rs", "first");
        assert_eq!(grade(&mut lab, ["won"; 3]), "***");
        assert!(bar(&lab).contains("] 1/"));
        save("echo.rs", "second");
        assert_eq!(stars(), "ooo");
        assert!(bar(&lab).contains("] 1/"), "a save takes no progress away");
        assert_eq!(grade(&mut lab, ["won", "missed", "open"]), "*oo");
        save("echo.rs", "first");
        save("echo.rs.1", "a copy is no part of the program");
        assert_eq!(grade(&mut lab, ["won", "won", "open"]), "***");
        assert_eq!(grade(&mut lab, ["won", "missed", "open"]), "*oo", "a stricter limit");
        let before = lab.version(echo);
        save("module.rs", "saved while the compiler runs");
        lab.note(&grades(["won"; 3]), &before, Record::Experiment).unwrap();
        assert_eq!(stars(), "ooo");
        fs::remove_file(folder.join("module.rs")).unwrap();
        assert_eq!(stars(), "*oo");
        fs::remove_dir_all(&root).unwrap();
    }
}
