//! Checks that every exercise keeps its promises, before a learner meets it.
//!
//! `--nocapture` shows the seed that reveals each planted bug, and the costs of each solution.
//! `SLOW=1`, or a choice of exercises, adds the second solutions and all clusters of the last
//! medal. `SALTS=5` grades with five further sets of seeds.

use std::fs;
use std::path::Path;

use splitbrain_builder::{BUG_LINES_MAX, Patch, Planted, plant};
use splitbrain_course::folder::{Folder, exercises};
use splitbrain_course::recorded;
use splitbrain_search::grade::{Clusters, Exercise, Graded, Medal, Proof, Standing};
use splitbrain_sim::measures::Limit;

use crate::built::{
    COURSE, LIBRARY, SWITCH, Tested, check_all, check_each, chosen, is_slow, program, text,
};

/// The maximum number of words in a text: it can be read in ten minutes.
const WORDS_MAX: usize = 1_500;
/// The number of clusters within which a planted bug must be detected.
const KILL_WITHIN: u64 = 200;

pub(crate) const ONE_THREAD: &str = "--threads=1";
pub(crate) const TWO_THREADS: &str = "--threads=2";

fn skeletons() -> impl Iterator<Item = Tested> {
    exercises().iter().map(|folder| Tested::new(folder, "skeleton", folder.skeleton))
}

fn solutions() -> impl Iterator<Item = Tested> {
    exercises().iter().map(|folder| Tested::new(folder, "solution", folder.solution))
}

/// The other designs, and the patches that solve a part of an exercise in another way.
fn second_solutions() -> impl Iterator<Item = Tested> {
    exercises().iter().filter_map(|folder| {
        let text = ["second.rs", "second.patch"].iter().find_map(|file| program(folder, file))?;
        Some(Tested::new(folder, "second", &text))
    })
}

#[test]
fn skeletons_and_solutions_have_no_warnings() {
    check_all(skeletons().chain(solutions()).chain(second_solutions()), |tested| {
        tested.program.lint(&LIBRARY).map(|()| String::new()).map_err(|why| format!("{why:#}"))
    });
}

/// A second design that mostly repeats the solution belongs into `second.patch`.
#[test]
fn no_program_is_a_copy_of_the_solution() {
    for folder in exercises() {
        let Some(second) = text(folder, "second.rs") else { continue };
        let code = || second.lines().filter(|line| line.contains(char::is_alphanumeric));
        let repeated = code().filter(|line| folder.solution.lines().any(|ours| ours == *line));
        assert!(repeated.count() * 5 <= code().count() * 3, "course/{}/second.rs", folder.name);
    }
}

#[test]
fn a_program_with_a_given_node_of_its_own_is_refused() {
    let beside_given = exercises().iter().find(|folder| !folder.exercise.given.is_empty());
    let folder = beside_given.expect("an exercise has given nodes");
    // The program of another exercise has no given node.
    let alone = Tested::new(&exercises()[0], "skeleton", exercises()[0].skeleton);
    let alone = Tested { folder, name: "alone".into(), ..alone };
    let refusal = alone.graded(&folder.exercise, &[]).expect_err("it gets no grades");
    assert!(refusal.contains("In main, use the type Both<"), "{refusal}");
}

#[test]
fn every_skeleton_fails_as_it_declares() {
    check_each(skeletons(), |skeleton| {
        let Folder { exercise, settings, .. } = skeleton.folder;
        let graded = skeleton.graded(exercise, &[ONE_THREAD])?;
        // The screen that a learner sees first.
        let row = format!("\n{}", graded.screen);
        let again = skeleton.graded(exercise, &[TWO_THREADS])?;
        if (&graded.story, graded.seed) != (&again.story, again.seed) {
            return Err(format!("{row}, and by two threads: {:?}", again.finding));
        }
        if graded.standing(Medal::Correct) == Standing::Missed
            && graded.problem().as_ref() == Some(&settings.skeleton)
        {
            Ok(row)
        } else {
            Err(row)
        }
    });
}

/// How many further sets of seeds each solution is graded with: none, unless `SALTS=20` asks for
/// them.
pub(crate) fn salts() -> u64 {
    let asked = std::env::var_os("SALTS").and_then(|asked| asked.into_string().ok());
    asked.map_or(0, |asked| asked.parse().expect("SALTS is a number"))
}

/// The same exercise with other seeds, and without the proofs that do not depend on a seed.
pub(crate) fn salted(exercise: &Exercise, salt: u64) -> Exercise {
    let mut salted = exercise.clone().with_seeds_from(salt << 32);
    salted.proofs.retain(|proof| matches!(proof, Proof::Clusters(_)));
    salted
}

/// The same exercise with a fifth of the clusters of its last medal, where they are many and have
/// no limits.
fn sampled(exercise: &Exercise) -> Exercise {
    let mut sampled = exercise.clone();
    for proof in &mut sampled.proofs {
        if let Proof::Clusters(clusters) = proof
            && !clusters.limits.iter().any(Limit::is_cost)
        {
            let count = clusters.count();
            clusters.seeds.end = clusters.seeds.start + (count / 5).max(count.min(100));
        }
    }
    sampled
}

#[test]
fn every_solution_wins_all_medals_and_does_the_same_everywhere() {
    let is_whole = is_slow() || chosen().is_some();
    let seconds = second_solutions().filter(|_| is_whole);
    check_each(solutions().chain(seconds), |solution| {
        let folder = solution.folder;
        // Two solutions are graded at a time. With two threads each, two processors stay busy when
        // only one solution is left.
        let wins = |exercise: &Exercise| {
            let graded = solution.graded(exercise, &["--prove", TWO_THREADS])?;
            let has_won = |medal: &Medal| graded.standing(*medal) == Standing::Won;
            if Medal::ALL.iter().all(has_won) { Ok(graded) } else { Err(graded.screen) }
        };
        let graded =
            if is_whole { wins(&folder.exercise) } else { wins(&sampled(&folder.exercise)) }?;
        for salt in 1..=salts() {
            wins(&salted(&folder.exercise, salt)).map_err(|why| format!("salt {salt}: {why}"))?;
        }
        if solution.name == "solution" {
            let by_one = || solution.graded(&folder.exercise, &[ONE_THREAD]);
            is_as_measured(folder, &recorded(&graded), by_one)?;
        }
        Ok(format!("\n{}", graded.screen))
    });
}

/// Checks that a solution does on two threads what `measured.toml` says. That file holds for all
/// machines, and a single thread has measured it.
fn is_as_measured(
    folder: &Folder,
    by_two_threads: &str,
    by_one: impl FnOnce() -> Result<Graded, String>,
) -> Result<(), String> {
    if text(folder, "measured.toml").is_some_and(|text| text == by_two_threads) {
        return Ok(());
    }
    let by_one = recorded(&by_one()?);
    if by_one != by_two_threads {
        return Err(format!("by one thread:\n{by_one}\nby two:\n{by_two_threads}"));
    }
    let file = Path::new(COURSE).join(folder.name).join("measured.toml");
    if is_update() {
        return fs::write(&file, by_one).map_err(|why| why.to_string());
    }
    Err(format!(
        "it does not do what measured.toml says. If that was meant, UPDATE=1 writes:\n{by_one}"
    ))
}

#[expect(clippy::disallowed_methods, reason = "UPDATE=1 is how measured.toml is rewritten")]
fn is_update() -> bool {
    std::env::var("UPDATE").is_ok()
}

/// The planted bugs of an exercise. Those that change only the bodies of functions share a program.
fn bugs(folder: &'static Folder) -> Vec<Tested> {
    let patched = |(number, name): (usize, &str)| {
        let patch = text(folder, &format!("bugs/{name}.patch")).expect("the bug is listed");
        let text = Patch::parse(&patch, BUG_LINES_MAX).and_then(|it| it.apply(folder.solution));
        let text = text.unwrap_or_else(|why| panic!("{}/{name}: {why}", folder.name));
        Planted { name: name.into(), number, text }
    };
    let all = (1..).zip(folder.bugs.iter().map(|bug| bug.name)).map(patched);
    let (shared, alone): (Vec<_>, Vec<_>) =
        all.partition(|bug| plant(folder.solution, std::slice::from_ref(bug)).is_ok());
    let with_all = plant(folder.solution, &shared).expect("each of them fits") + SWITCH;
    let switched = |bug: Planted| Tested {
        name: bug.name,
        switch: bug.number,
        ..Tested::new(folder, "bugs", &with_all)
    };
    let alone = alone.into_iter().map(|bug| Tested::new(folder, &bug.name, &bug.text));
    shared.into_iter().map(switched).chain(alone).collect()
}

/// A bug that exceeds a limit after this number of clusters does not run in the others, because its
/// costs are known well enough. With `SLOW=1`, it runs in all clusters.
const COSTS_WITHIN: u64 = 50;

#[test]
fn every_bug_dies_by_what_it_declares() {
    check_each(exercises().iter().flat_map(bugs), |tested| {
        let bug = tested.folder.bugs.iter().find(|bug| bug.name == tested.name);
        let breaks = bug.expect("the bug is listed").breaks;
        let mut screen = String::new();
        for count in [COSTS_WITHIN, KILL_WITHIN].into_iter().skip(usize::from(is_slow())) {
            let mut exercise = tested.folder.exercise.clone();
            let seeds = &mut exercise.clusters.seeds;
            seeds.end = seeds.end.min(seeds.start + count);
            let graded = tested.graded(&exercise, &[ONE_THREAD, "--as-it-is"])?;
            if let Some(id) = graded.problem().filter(|_| graded.finding.is_some()) {
                let told = format!("seed {:3}  {id}", graded.seed.unwrap_or_default());
                return if breaks.contains(&&*id) { Ok(told) } else { Err(told) };
            }
            let mut missed = graded.readings.iter().filter(|named| !named.holds());
            if let Some(named) = missed.find(|it| breaks.contains(&&*it.limit.name)) {
                return Ok(named.to_string());
            }
            screen = graded.screen;
        }
        Err(format!("still alive: {breaks:?}\n{screen}"))
    });
}

/// Times are measured for successful operations only, so a node that refuses the slow ones would
/// improve them.
#[test]
fn every_limit_on_a_time_comes_with_a_limit_on_unanswered_operations() {
    for folder in exercises() {
        for Clusters { limits, .. } in folder.exercise.all_clusters() {
            let has = |start| limits.iter().any(|it| it.is_cost() && it.name.starts_with(start));
            assert!(!(has("latency") || has("spread")) || has("unanswered"), "{}", folder.name);
        }
    }
}

#[test]
fn every_text_names_its_chapter_of_the_guide() {
    for Folder { name, readme, .. } in exercises() {
        let commands = readme.split("`splitbrain view ").skip(1);
        let chapters: Vec<&str> = commands.filter_map(|rest| rest.split('`').next()).collect();
        assert!(!chapters.is_empty(), "{name} names no chapter");
        for chapter in chapters {
            let file = Path::new(COURSE).join(format!("../guide/src/{chapter}.md"));
            let text = fs::read_to_string(file).expect("the guide has this chapter");
            let title = text.lines().next().unwrap_or_default().trim_start_matches("# ");
            assert!(readme.contains(&format!("*{title}*")), "{name}: {chapter} is called {title}");
        }
    }
}

#[test]
fn every_text_is_short_and_every_finding_has_its_hints() {
    let mut wrong = Vec::new();
    for folder in exercises() {
        let Folder { name, settings, .. } = folder;
        let words = folder.readme.split_whitespace().count();
        if words > WORDS_MAX {
            wrong.push(format!("{name}: README.md has {words} words, {WORDS_MAX} are allowed"));
        }
        wrong.extend(lacks_in_text(folder));
        if !(5..=10).contains(&folder.bugs.len()) {
            wrong.push(format!("{name}: {} planted bugs; 5 to 10 are due", folder.bugs.len()));
        }
        if !folder.skeleton.contains("TODO") {
            wrong.push(format!("{name}: the skeleton has no TODO"));
        }
        let code = |line: &&str| !line.trim().is_empty() && !line.trim().starts_with("//");
        let lines = folder.solution.lines().filter(code).count();
        if lines.abs_diff(settings.lines as usize) > 5 {
            wrong.push(format!("{name}: lines is {}, and solution.rs has {lines}", settings.lines));
        }
        let is_empty = |proof: &Proof| matches!(proof, Proof::Runs(runs) if runs.states == 0);
        if folder.exercise.proofs.is_empty() || folder.exercise.proofs.iter().any(is_empty) {
            wrong.push(format!("{name}: proves nothing"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The hints and the terms that an exercise or a step declares, and lacks.
pub(crate) fn lacks_in_text(folder: &Folder) -> Vec<String> {
    let glossary = concat!(
        include_str!("../../../../guide/src/glossary.md"),
        include_str!("../../../../docs/reference/glossary.md")
    );
    let (Folder { name, settings, .. }, mut wrong) = (folder, Vec::new());
    let limits = folder.exercise.all_clusters().flat_map(Clusters::all_limits);
    let named = limits.filter(|limit| !limit.is_cost());
    for on in folder.declared().into_iter().chain(named.map(|limit| &*limit.name)) {
        let is_limit = on.starts_with(|c: char| c.is_ascii_lowercase());
        if !is_limit && splitbrain_checkers::explain(on).is_none() {
            wrong.push(format!("{name}: {on} is declared and is no finding"));
        }
        match folder.hints(on) {
            None => wrong.push(format!("{name}: no hints for {on}")),
            Some(hint) => {
                let texts = [&hint.question, &hint.pointer, &hint.recipe];
                if texts.iter().any(|text| text.trim().is_empty()) {
                    wrong.push(format!("{name}: a hint for {on} is empty"));
                }
            }
        }
    }
    for word in &settings.vocabulary {
        if !glossary.contains(&format!("\n### {word}\n")) {
            wrong.push(format!("{name}: {word:?} is not in guide/src/glossary.md"));
        }
        if !folder.readme.to_lowercase().contains(&format!("**{}**", word.to_lowercase())) {
            wrong.push(format!("{name}: its text does not introduce **{word}**"));
        }
    }
    wrong
}
