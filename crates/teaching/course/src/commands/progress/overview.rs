//! How far a learner is: the path, the other tracks, and the progress bar.

pub(crate) mod path;

use std::fmt::Write as _;

use splitbrain_search::grade::Medal;
use splitbrain_term::text::plural;

use super::route::{self, Route};
use crate::commands::analysis::{Analysis, DIRECTORY};
use crate::commands::lab::{Lab, paths};
use crate::commands::shift;
use crate::folder::Folder;
use crate::project::{STORE, project, steps_and_exercises};
use crate::shop::incidents;
use crate::tracks::{Track, tracks};

/// What the stars of a list mean.
pub(crate) const LEGEND: &str =
    "\n  *.. correct   .*. efficient   ..* proven or tested   o earned by older code\n";

const MORE: &str = "  More: 'splitbrain progress' lists every other track and exercise.\n";

/// The width of the progress bar.
const BAR: usize = 20;
/// The width of the column with the names.
const NAME_WIDTH: usize = 20;

/// The path on one screen. For a learner who is in the store or off the path, their track instead.
pub(crate) fn list(lab: &Lab) -> String {
    let track = lab.current().ok().and_then(|current| {
        let track = Track::of(current);
        (track.is_project() || route::path(lab).position(current).is_none()).then_some(track)
    });
    let table = match track {
        // The steps of a stage fill the screen.
        Some(track) if track.is_project() => stages(lab),
        Some(track) => {
            format!("{}  {}", section(lab, track, &track.lessons), shift::invitation(&lab.root))
        }
        None => path::table(lab),
    };
    format!("{table}{}{}{MORE}", LEGEND.trim_start_matches('\n'), path::next_command(lab))
}

/// The path, followed by everything that is not on it.
pub(crate) fn everything(lab: &Lab) -> String {
    let mut text = path::table(lab) + "\nMore\n";
    let path = route::path(lab);
    for track in tracks() {
        let others = track.lessons.iter().copied().filter(|it| path.position(it).is_none());
        let others = Vec::from_iter(others);
        text += "\n";
        text += &if track.is_project() { stages(lab) } else { section(lab, track, &others) };
        if incidents().iter().any(|incident| track.has(incident.name)) {
            text += &shift::overview(&lab.root);
        }
    }
    text + &analyses(lab) + LEGEND + &path::next_command(lab)
}

fn analyses(lab: &Lab) -> String {
    let mut text = format!("\n  Find a real bug: splitbrain init {DIRECTORY}\n");
    for analysis in Analysis::all(&lab.root) {
        let state = if analysis.completed().is_some() { "done" } else { "in progress" };
        _ = writeln!(text, "       {:<20} {state}", analysis.name);
    }
    text
}

/// These exercises, under the title of their track.
fn section(lab: &Lab, track: &Track, lessons: &[&Folder]) -> String {
    let rows: String = lessons.iter().map(|folder| row(lab, folder, "")).collect();
    let after = track.after.as_ref().or((!track.alone).then_some(&tracks()[0].title));
    let after = after.map(|title| format!(", best after {title}")).unwrap_or_default();
    let hours = plural(hours(lessons).into(), "hour");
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
    format!("{sign} {indent}{}\n", padded(lab, folder, NAME_WIDTH - indent.len()))
}

/// One line about an exercise or a step.
pub(crate) fn entry(lab: &Lab, folder: &Folder) -> String {
    padded(lab, folder, NAME_WIDTH)
}

fn padded(lab: &Lab, folder: &Folder, room: usize) -> String {
    let stars = String::from_iter(Medal::ALL.map(|medal| star(lab, folder, medal)));
    columns(&stars, folder.name, room, folder.settings.minutes, &folder.settings.title)
}

fn columns(stars: &str, name: &str, room: usize, minutes: u32, title: &str) -> String {
    format!("{stars:<4} {name:<room$} {minutes:>3} min  {title}")
}

fn star(lab: &Lab, folder: &Folder, medal: Medal) -> char {
    if !lab.has(folder, medal) {
        '.'
    } else if lab.held(folder).contains(&medal) {
        '*'
    } else {
        'o'
    }
}

/// `2 exercises and 1 step`
pub(crate) fn counted(folders: &[&Folder]) -> String {
    let (steps, exercises) = steps_and_exercises(folders);
    let kinds = [(exercises.len(), "exercise"), (steps.len(), "step")].into_iter();
    let kinds = kinds.filter(|it| it.0 > 0).map(|(count, what)| plural(count as u64, what));
    kinds.collect::<Vec<_>>().join(" and ")
}

/// `Progress: [#######>------------] 3/8   exercises/broadcast/broadcast.rs`: three stops of the
/// path, or exercises of this track, are done. In the project, the bar names the text of the stage.
pub(crate) fn bar(lab: &Lab, route: Route) -> String {
    let Ok(current) = lab.current() else { return String::new() };
    let place = current.stage().map_or_else(|| paths::main(&lab.root, current), paths::text);
    let (done, all) = if route.position(lab, current).is_some() {
        let stops = route::path(lab).stops();
        (stops.iter().filter(|stop| !route::is_open(lab, **stop)).count(), stops.len())
    } else {
        let track = &Track::of(current).lessons;
        (track.iter().filter(|folder| lab.is_done(folder)).count(), track.len())
    };
    let filled = (BAR * done).checked_div(all).unwrap_or(0).max(done.min(1));
    let mut bar = "#".repeat(filled);
    if filled < BAR {
        bar.push('>');
        bar += &"-".repeat(BAR - filled - 1);
    }
    format!("Progress: [{bar}] {done}/{all}   {}\n", place.display())
}

fn hours(lessons: &[&Folder]) -> u32 {
    lessons.iter().map(|it| it.settings.minutes).sum::<u32>().div_ceil(60)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;
    use splitbrain_search::grade::Graded;

    use super::*;
    use crate::commands::lab::{Record, State};
    use crate::folder::exercises;
    use crate::project::lessons;

    fn lab_at(current: &str) -> Lab {
        let state = State { current: current.into(), ..State::default() };
        Lab { root: "/nowhere".into(), state }
    }

    #[test]
    fn the_list_fits_a_screen_and_says_how_to_continue_the_path() {
        for current in lessons() {
            let text = list(&lab_at(current.name));
            assert!(text.lines().count() < 24 && text.lines().all(|it| it.len() <= 80), "{text}");
            let marked = text.lines().find(|line| line.starts_with('>')).unwrap();
            assert!(marked.contains(&format!("...  {} ", current.name)), "{text}");
            let next = if route::path(&lab_at(current.name)).position(current).is_some() {
                current.name
            } else {
                "echo"
            };
            assert!(text.contains(&format!("path: splitbrain watch {next}\n")), "{text}");
        }
    }

    #[test]
    fn progress_leads_with_the_path_and_has_one_on_call_section() {
        let (text, own) = (everything(&lab_at("echo")), route::path(&lab_at("echo")));
        let (path, more) = text.split_once("\nMore\n").unwrap();
        for exercise in exercises().iter().chain(crate::shop::all()) {
            let row = format!("...  {} ", exercise.name);
            assert_eq!(path.contains(&row), own.position(exercise).is_some(), "{row}");
            assert_eq!(more.contains(&row), own.position(exercise).is_none(), "{row}");
        }
        let on_call = more.split("\n\n").find(|section| section.contains("shop-errors")).unwrap();
        assert!(on_call.contains("splitbrain watch shift"), "{on_call}");
        assert_eq!(text.matches("splitbrain watch shift").count(), 1, "{text}");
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
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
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
        assert!(bar(&lab, Route::Path).contains("] 1/"));
        save("echo.rs", "second");
        assert_eq!(stars(), "ooo");
        assert!(bar(&lab, Route::Path).contains("] 1/"), "a save takes no progress away");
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
    }
}
