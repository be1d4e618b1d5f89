//! The gate of the project: its texts, its skeleton, and our version at the end of each stage.
//!
//! `SLOW=1` grades for the last medal, too, and grades the second solution and each stage's
//! version. `SPLITBRAIN_BUGS=store` chooses the project, and `store-moves` one step.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use splitbrain_course::commands::carried_node;
use splitbrain_course::folder::{Folder, exercises};
use splitbrain_course::project::{Files, STORE, Stage, project};
use splitbrain_search::grade::{Medal, Standing};
use walkdir::WalkDir;

use crate::built::{
    COURSE, LIBRARY, Tested, check_all, check_each, chosen, is_slow, may_be_chosen,
};
use crate::exercises::{ONE_THREAD, TWO_THREADS, lacks_in_text, salted, salts};

const LINES_MAX: usize = 100;
/// The exercises state 3,240 minutes for the 2,233 lines that their skeletons lack.
const MINUTES_FOR_TEN_LINES: usize = 15;
const MINUTES_TO_READ: usize = 15;
/// The fewest wrong programs of a stage.
const WRONG_MIN: usize = 3;
/// The number of stages that the second solution has.
const SECOND_STAGES: usize = 5;
/// What a server does, and a node must not.
const OF_A_SERVER: &str = "#![allow(clippy::disallowed_methods, clippy::print_stdout, \
                           clippy::print_stderr, reason = \"a server\")]";

fn stages() -> impl Iterator<Item = &'static Stage> {
    project().stages.iter().filter(|stage| !stage.steps.is_empty())
}

/// The package of a learner who has adopted each stage up to this one.
fn adopted(last: &Stage) -> Files {
    let mut files = project().skeleton();
    for stage in &project().stages[..last.number] {
        files.retain(|file, _| !stage.owns(file.as_ref()));
        files.extend(stage.ours());
    }
    files
}

/// The second solution, if there is one.
fn second() -> Option<Files> {
    let root = Path::new(COURSE).join(STORE).join("second");
    let entries = WalkDir::new(root.join("src")).sort_by_file_name().into_iter().flatten();

    let mut files = Files::new();
    for file in entries.filter(|entry| entry.file_type().is_file()) {
        let path = file.path().strip_prefix(&root).ok()?.display().to_string();
        files.insert(path, fs::read_to_string(file.path()).expect("a source is a text"));
    }
    root.exists().then_some(files)
}

/// A version in each step of the first stages.
fn in_steps(name: &str, files: &Files, stages: usize) -> Vec<Tested> {
    let steps = project().stages[..stages].iter().flat_map(|stage| &stage.steps);
    let steps = steps.filter(|step| !["second", "skeleton"].contains(&name) || !step.is_optional());
    steps.map(|step| Tested::of_store(step, name, files)).collect()
}

/// The package of a learner with the interface of this step's stage, who has solved so many steps.
fn with_interface(step: &Folder, solved: usize) -> Files {
    let stage = step.stage().expect("it is a step");
    let mut files = adopted(stage);
    files.retain(|file, _| !stage.owns(file.as_ref()));
    let ours = project().version(stage.number, solved);
    files.extend(ours.into_iter().filter(|(file, _)| stage.owns(file.as_ref())));
    files
}

/// The lines of code that the second version has more often than the first.
fn written(before: &Files, after: &Files) -> usize {
    let code = |files: &Files| -> Vec<(String, String)> {
        let lines = files.iter().flat_map(|(file, text)| text.lines().map(move |it| (file, it)));
        let lines = lines.map(|(file, line)| (file.clone(), line.trim().to_owned()));
        lines.filter(|(_, line)| !line.is_empty() && !line.starts_with("//")).collect()
    };
    let mut old = code(before);
    let mut is_old = |line: &_| old.iter().position(|it| it == line).map(|at| old.swap_remove(at));
    code(after).iter().filter(|line| is_old(line).is_none()).count()
}

#[test]
fn every_step_is_short_and_has_its_text_and_its_hints() {
    let mut wrong = Vec::new();
    let mut names: BTreeSet<&str> = exercises().iter().map(|folder| folder.name).collect();
    for (at, step) in project().steps().enumerate() {
        let Folder { name, settings, readme, exercise, .. } = step;
        let before = with_interface(step, at);
        let lines = written(&before, &with_interface(step, at + 1));
        let minutes = MINUTES_TO_READ + (lines * MINUTES_FOR_TEN_LINES).div_ceil(50) * 5;
        let stated = format!("it should state {lines} lines and {minutes} minutes");
        let section = readme.split("\n## ").find(|it| it.lines().next() == Some(name));
        let todo = format!("TODO {name}");
        let rules = [
            (names.insert(name), "its name is taken"),
            (lines <= LINES_MAX, "it takes too many lines"),
            ((settings.lines as usize, settings.minutes as usize) == (lines, minutes), &stated),
            (section.is_some(), "the text of its stage has no section for it"),
            (before.values().any(|text| text.contains(&todo)), "the interface has no TODO"),
            (!exercise.proofs.is_empty(), "it proves nothing"),
        ];
        wrong.extend(rules.iter().filter(|it| !it.0).map(|(_, why)| format!("{name}: {why}")));
        wrong.extend(lacks_in_text(step));
    }
    for stage in stages() {
        if stage.steps.iter().map(|step| step.bugs.len()).sum::<usize>() < WRONG_MIN {
            wrong.push(format!("{}: fewer than {WRONG_MIN} wrong programs", stage.name));
        }
        if stage.figure().is_empty() || !stage.text.contains(&format!("]({}.svg)", stage.name)) {
            wrong.push(format!("{}: it shows no figure", stage.name));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    let files = fs::read_dir(Path::new(COURSE).join(STORE).join("steps")).expect("it can be read");
    assert_eq!(files.count(), project().steps().count(), "project.toml lacks a step");
}

#[test]
fn the_skeleton_and_each_stage_have_no_warnings() {
    let first = project().steps().next().expect("there are steps");
    let mut all = vec![Tested::of_store(first, "skeleton", &project().skeleton())];
    all.extend(second().map(|files| Tested::of_store(first, "second", &files)));
    all.extend(stages().map(|it| Tested::of_store(&it.steps[0], &it.name, &adopted(it))));
    check_all(all, |tested| {
        let mut program = tested.program.clone();
        program.main.insert_str(0, OF_A_SERVER);
        program.lint(&LIBRARY).map(|()| String::new()).map_err(|why| format!("{why:#}"))
    });
}

#[test]
fn adopting_all_stages_gives_our_solution() {
    let last = project().stages.last().expect("there are stages");
    let mut files = adopted(last);
    // Only the skeleton has a place for the learner's own tests.
    files.retain(|file, _| file.starts_with("src/") && file != "src/unit_tests.rs");
    let main = files["src/main.rs"].replace("#[cfg(test)]\nmod unit_tests;\n", "");
    files.insert("src/main.rs".into(), main);
    let mut ours = project().solution(last.number);
    ours.retain(|file, _| file.starts_with("src/"));
    assert!(files == ours, "the solution differs from the skeleton outside of the stages' modules");
}

#[test]
fn the_skeleton_fails_in_each_step() {
    check_each(in_steps("skeleton", &project().skeleton(), project().stages.len()), |tested| {
        let step = tested.folder;
        let graded = tested.graded(&step.exercise, &[ONE_THREAD, "--as-it-is"])?;
        // Only the first step of a module begins with the skeleton.
        let first = stages().find(|it| step.stage().is_some_and(|own| own.shares_a_module(it)));
        let is_first =
            first.and_then(|it| it.required().next()).is_some_and(|it| it.name == step.name);
        let problem = graded.problem().filter(|it| !is_first || *it == step.settings.skeleton);
        let fails = graded.standing(Medal::Correct) == Standing::Missed;
        problem.filter(|_| fails).ok_or(graded.screen)
    });
}

#[test]
fn our_solution_wins_each_step() {
    let count = project().stages.len();
    let mut all = in_steps("solution", &project().solution(count), count);
    if is_slow() || chosen().is_some() {
        all.extend(second().iter().flat_map(|files| in_steps("second", files, SECOND_STAGES)));
    }
    let last = if is_slow() { Medal::Proven } else { Medal::Efficient };
    check_each(all, |tested| {
        for salt in 1..=salts() {
            wins(tested, last, salt).map_err(|why| format!("salt {salt}: {why}"))?;
        }
        // A function has fixed cases among its inputs, which other seeds must not lose.
        wins(tested, last, u64::from(!is_slow() && tested.folder.exercise.is_function()))
    });
}

#[test]
fn each_stage_passes_the_steps_up_to_its_end() {
    let count = stages().count();
    let versions = stages().take(if is_slow() { count } else { 1 });
    let all = versions.flat_map(|stage| in_steps(&stage.name, &adopted(stage), stage.number));
    check_each(all, |tested| wins(tested, Medal::Efficient, 0));
}

#[test]
fn with_the_interface_each_step_is_lost_before_its_lines_and_won_with_them() {
    let steps = project().steps().enumerate().filter(|(_, step)| {
        let middle = step.stage().map(|stage| stage.steps[stage.steps.len() / 2].name);
        is_slow() || chosen().is_some_and(|it| it != [STORE]) || middle == Some(step.name)
    });
    // Assembling a version is slow, so skip the steps that `check_each` would ignore.
    let steps = steps.filter(|(_, step)| may_be_chosen(step));
    let versions = steps.flat_map(|(at, step)| {
        [("before", at), ("after", at + 1)].map(|(when, solved)| {
            Tested::of_store(step, &format!("{when}-{}", step.name), &with_interface(step, solved))
        })
    });
    check_each(versions, |tested| {
        if tested.name.starts_with("after") {
            return wins(tested, if is_slow() { Medal::Proven } else { Medal::Efficient }, 0);
        }
        let graded = tested.graded(&tested.folder.exercise, &[TWO_THREADS, "--as-it-is"])?;
        graded.problem().filter(|it| tested.folder.hints(it).is_some()).ok_or(graded.screen)
    });
}

#[test]
fn the_raft_of_the_exercises_can_be_carried_over() {
    let raft = exercises().iter().find(|it| it.name == "replication").expect("it exists");
    let mut files = adopted(&project().stages[0]);
    files.insert("src/node.rs".into(), carried_node(raft.solution).expect("it is as given").0);
    let step = project().steps().find(|it| it.name == "store-replicas").expect("it exists");
    check_each([Tested::of_store(step, "carried", &files)], |it| wins(it, Medal::Correct, 0));
}

/// Grades for the medals up to `last`. Returns the screen.
fn wins(tested: &Tested, last: Medal, salt: u64) -> Result<String, String> {
    let mut options = vec![TWO_THREADS];
    options.extend((last == Medal::Proven).then_some("--prove"));
    let graded = tested.graded(&salted(&tested.folder.exercise, salt), &options)?;
    let screen = format!("\n{}", graded.screen);
    // Otherwise, a change to the interface's messages would silently disable the scenarios.
    if screen.contains("; skipped ") && !["second", "carried"].contains(&&*tested.name) {
        return Err(tested.scenarios()?);
    }
    if graded.standing(last) == Standing::Won { Ok(screen) } else { Err(screen) }
}
