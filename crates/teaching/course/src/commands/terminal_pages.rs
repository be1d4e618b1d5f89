//! The texts of the course apart from verdicts: hints, known mistakes. Nothing is printed here.

use std::fmt::Write as _;
use std::ops::RangeInclusive;
use std::path::Path;

use splitbrain_report::{Colour, Style};
use splitbrain_search::grade::{Graded, Medal, Standing, Without};
use splitbrain_search::runs;
use splitbrain_sim::measures::Cost;
use splitbrain_term::text::{count, plural, shown, wrapped};

use super::grading::build::dependencies;
use super::grading::outcome::{Outcome, Refused, Step};
use super::lab::diff::of_files;
use super::lab::function_exercises::trial;
use super::lab::{Tried, shop_instructions};
use super::wrap::row;
use crate::folder::Folder;
use crate::kind::{Harness, Package};
use crate::project::{Files, lessons};

/// Aligning descriptions with a longer command than this would push them off the screen.
const ALIGNED_MAX: usize = 44;

/// The text about the current step.
pub(super) fn step(name: &str, step: Step) -> String {
    match step {
        Step::Building => format!("building {name} ..."),
        Step::Preparing(done, of, elapsed) => {
            let seconds = elapsed.as_secs();
            let folder =
                lessons().find(|folder| [folder.name, folder.layout.program].contains(&name));
            let subject = folder.map_or("dependencies", dependencies);
            format!("compiling {subject} once: {done} of {of} crates, {seconds} s ...")
        }
        Step::Running(done, worlds) if done < worlds => {
            format!("{name}: {done} of {worlds} {}s ...", trial(name))
        }
        Step::Running(..) => format!("{name}: checking ..."),
        Step::Exploring(done, most) => {
            let (done, most) = (count(done), count(most));
            format!("{name}: exploring a small cluster: {done} states (limit {most}) ...")
        }
        Step::Shrinking => format!("{name}: one {} failed; shrinking it ...", trial(name)),
    }
}

/// The line below a verdict in a folder that cannot be written to.
pub(super) fn not_kept(why: &anyhow::Error) -> String {
    let cause = why.root_cause();
    let kind = cause.downcast_ref::<std::io::Error>().map(|why| why.kind().to_string());
    let why = kind.unwrap_or_else(|| cause.to_string());
    format!("  Medals, hints and runs are not saved: {why}\n")
}

/// The reason why a program cannot be tested for the last medal now.
pub(super) fn no_proof(outcome: Option<&Outcome>) -> String {
    let Some(outcome) = outcome else { return "there is no verdict yet\n".into() };
    let standing = |medal| match outcome {
        Outcome::Graded(graded) => graded.standing(medal),
        Outcome::Refused(_) | Outcome::Failed(_) | Outcome::Stopped => Standing::Open,
    };
    match (standing(Medal::Efficient), standing(Medal::Proven)) {
        (Standing::Won, Standing::Won) => "this program has already earned every medal\n".into(),
        (Standing::Won, _) => {
            "this program did not earn the last medal; edit it before trying again\n".into()
        }
        _ => "earn 'correct' and 'efficient' before trying for the last medal\n".into(),
    }
}

/// The commands that are useful after a verdict, for learners who do not use `watch`. `Lab::note`
/// has recorded the result, or could not do so.
pub(super) fn next(graded: &Graded, noted: &anyhow::Result<()>) -> String {
    let name = &graded.exercise;
    if noted.is_err() {
        let explain =
            |id| format!("\n  splitbrain explain {id}  what it means and how to fix it\n");
        return graded.problem().map_or_else(String::new, explain);
    }
    let mut steps = Vec::new();
    let folder = lessons().find(|folder| folder.name == name);
    let harness = folder.map(|folder| folder.kind.harness);
    let has_dashboard =
        harness == Some(Harness::Incident) && graded.run.is_some() && graded.seed.is_some();
    if let Some(folder) = folder.filter(|_| has_dashboard) {
        steps.push(("splitbrain view".into(), "open the dashboard for this run"));
        steps.push((shop_instructions::replay_command(folder, graded.seed), "test a hypothesis"));
    } else if let Some(run) = &graded.run {
        let run = runs::short(Path::new(run));
        let run = run.file_name().and_then(|name| name.to_str()).unwrap_or(runs::LATEST);

        if graded.finding.is_some() && folder.is_some_and(Folder::has_figure) {
            steps.push((format!("splitbrain view {run}"), "see this run in the lesson's figure"));
        }
        steps.push(if harness == Some(Harness::Servers) {
            (format!("splitbrain view {run}"), "open this run in a browser")
        } else {
            (format!("splitbrain replay {run}"), "show all events and their causes")
        });
    }
    match graded.problem() {
        Some(id) => steps.extend([
            (format!("splitbrain hint {name}"), "show the next hint"),
            (format!("splitbrain explain {id}"), "what it means and how to fix it"),
        ]),
        None => {
            steps
                .push(("splitbrain".into(), "retest on every save; press n for the next exercise"));
        }
    }
    let mut text = String::from("\n");
    let widths = steps.iter().map(|(command, _)| command.len());
    let room = widths.filter(|width| *width <= ALIGNED_MAX).max().unwrap_or(0);
    for (command, what) in steps {
        _ = writeln!(text, "  {command:<room$}  {what}");
    }
    text
}

/// The results of repeating the failing run, each time without one of the things that went wrong.
pub(super) fn what_if(
    tried: &[Without],
    finding: &str,
    faults_found: usize,
    columns: usize,
) -> String {
    if tried.is_empty() {
        return "your node fails even without faults, so there are no faults to remove\n".into();
    }
    let mut text = String::from("Which faults are necessary for the failure?\n");
    for Without { what, finding: left } in tried {
        let said = match left.as_deref() {
            None => "passes, so it is needed".to_owned(),
            Some(same) if same == finding => "still fails".into(),
            Some(other) => format!("fails with {other}"),
        };
        text += &row(&format!("without {what}"), &said, 50, columns);
    }
    let others = faults_found.saturating_sub(tried.len());
    if others > 0 {
        let faults = plural(others as u64, "other fault");
        _ = writeln!(text, "  The {faults} in this run did not matter.");
    }
    text
}

/// The differences between the learner's solution and ours, line by line.
pub(super) fn difference(yours: &Files, ours: &Files, style: Style) -> String {
    let mut text = String::new();
    for line in of_files(yours, ours).0.lines().map(|line| shown(line, 101)) {
        _ = match (style.colour, line.chars().next()) {
            (_, Some('@')) => writeln!(text, "..."),
            (Colour::Ansi, Some('-')) => writeln!(text, "\x1b[31m{line}\x1b[0m"),
            (Colour::Ansi, Some('+')) => writeln!(text, "\x1b[32m{line}\x1b[0m"),
            _ => writeln!(text, "{line}"),
        };
    }
    if text.is_empty() {
        text += "your solution is the same as ours\n";
    }
    text
}

/// The first error of the compiler, complete.
pub(super) fn refused(refused: &Refused) -> String {
    let mut text = refused.errors.first().cloned().unwrap_or_default();
    let more = refused.errors.len().saturating_sub(1);
    if more > 0 {
        _ = writeln!(text, "and {more} more; the first error often causes the others");
    }
    text
}

/// The hint for the compiler's first error.
pub(super) fn compiler_hint(refused: &Refused) -> Option<String> {
    super::grading::compiler_hints::hint(refused.errors.first()?)
}

/// The number of hints for each finding.
pub(super) const HINTS: usize = 3;

/// These hints for the last finding, by their numbers from 1.
pub(super) fn hint(
    folder: &Folder,
    tried: &Tried,
    shown: RangeInclusive<usize>,
    columns: usize,
) -> String {
    let Some(finding) = &tried.finding else {
        return format!(
            "{} has no recorded failure; to test it, run 'splitbrain check {}'\n",
            folder.name, folder.name
        );
    };
    // A step tests what the earlier ones have built, too. The nearest one has the best hints.
    let of_earlier = || folder.earlier_steps().filter_map(|step| step.hints(finding)).last();
    let Some(hint) = folder.hints(finding).or_else(of_earlier) else {
        return format!(
            "there are no hints for {finding} here; 'splitbrain explain {finding}' describes it\n"
        );
    };
    let last = *shown.end();
    let mut text = format!("Hint {last} of {HINTS} for {finding}\n");
    let levels = [&hint.question, &hint.pointer, &hint.recipe];
    for (level, said) in (1..).zip(levels).filter(|(level, _)| shown.contains(level)) {
        for (at, line) in wrapped(said, columns.saturating_sub(6), 40).iter().enumerate() {
            let number = if at == 0 { format!("{level}.") } else { "  ".into() };
            _ = writeln!(text, "  {number} {line}");
        }
        if folder.kind.hides_cause {
            text += &shop_instructions::incident_hint(folder, level);
        }
        // The story of a service fills a screen.
        if level == 2 && !tried.story.is_empty() && folder.kind.package != Package::Shop {
            text += "     In your run:\n";
            let room = columns.saturating_sub(8);
            for line in tried.story.iter().flat_map(|line| wrapped(line, room, 6)) {
                _ = writeln!(text, "       {line}");
            }
        }
    }
    let outlook = match HINTS.saturating_sub(last) {
        0 => "This is the last hint.",
        1 => folder.kind.texts.last_hint,
        _ => "The next hint shows where to look.",
    };
    format!("{text}  {outlook}\n")
}

/// The page on a measured cost, with the exercises that limit it.
pub(super) fn cost(Cost { id, meaning, measure, .. }: &Cost) -> String {
    let mut text = format!("{id}: {meaning}. {MEASURED}\n");
    for folder in lessons() {
        for limit in folder.exercise.clusters.limits.iter().filter(|it| it.measure == *measure) {
            _ = write!(text, "\n- {}: {}. {}", folder.name, limit.bounds(), limit.why);
        }
    }
    text + "\n"
}

const MEASURED: &str = "This cost is measured across all of an exercise's runs, including those \
    with faults. A node over the limit may be correct, but costs more than necessary.";

/// The keys of `watch` with their meanings. The last line of the screen shows those that are useful
/// at the moment.
const KEYS: [(char, &str); 17] = [
    ('h', "show the next hint"),
    ('t', "show the task and TODOs"),
    ('s', "step through the run"),
    ('w', "see which faults matter"),
    ('v', "open in a browser"),
    ('r', "run again"),
    ('b', "list common bugs"),
    ('d', "compare with our solution"),
    ('e', "show all compiler errors"),
    ('m', "try for the last medal"),
    ('f', "describe a bug you fixed"),
    ('?', "show this help"),
    ('n', "go to the next exercise"),
    ('l', "list the path and more"),
    ('c', "retest solved exercises"),
    ('x', "restore the original file"),
    ('q', "quit"),
];

/// The keys of `watch` in as many columns as there is room for.
pub(super) fn keys(columns: usize) -> String {
    const WIDTH: usize = 30;
    let beside = (columns.saturating_sub(2) / WIDTH).clamp(1, 3);
    let rows = KEYS.len().div_ceil(beside);
    let mut text = String::new();
    for row in 0..rows {
        let line: String = (KEYS.iter().skip(row).step_by(rows))
            .map(|(key, does)| format!("{:<WIDTH$}", format!("{key}  {does}")))
            .collect();
        _ = writeln!(text, "  {}", line.trim_end());
    }
    text + "  In another terminal, 'splitbrain explain ID' describes a finding or a limit.\n"
}

/// The bugs that are planted in our solution of this exercise.
pub(super) fn board(folder: &Folder, tried: &Tried, columns: usize) -> String {
    if folder.bugs.is_empty() {
        return format!("no bugs were planted in our solution to {}\n", folder.name);
    }
    if folder.kind.hides_cause && !tried.medals.contains(&Medal::Correct) {
        return "the incorrect fixes would give away the cause, so solve the incident first\n"
            .into();
    }
    let what = folder.kind.texts.bugs;
    let mut text = format!("{what} for {}, and the findings that reveal them:\n", folder.name);
    for bug in folder.bugs {
        let finding = tried.finding.as_deref();
        let yours = bug.breaks.iter().find(|shows| Some(**shows) == finding);
        let sign = if yours.is_some() { '?' } else { '-' };
        let shows = yours.or(bug.breaks.first()).copied().unwrap_or_default();
        text += &row(&format!("{sign} {shows}"), bug.mistake, 30, columns);
    }
    if tried.finding.is_some() {
        text += "A bug marked with ? produces the same finding as your code.\n";
    } else if tried.medals.contains(&Medal::Correct) {
        _ = writeln!(
            text,
            "So far, your code has triggered none of these {} findings.",
            folder.bugs.len()
        );
    }
    if let Some(list) = &folder.layout.bug_list {
        _ = writeln!(text, "This list is also in {}", list.display());
    }
    text
}
