//! The gate: checks that every exercise keeps its promises, before a learner meets it.
//!
//! `--nocapture` shows the world that reveals each planted bug, and the costs of each solution.
//! `SLOW=1` grades the second designs, too, and `SALTS=5` grades with five further sets of seeds.

#![expect(clippy::print_stdout, reason = "the tables are for people")]

mod built;

use std::fs;
use std::path::Path;
use std::time::Instant;

use built::{Built, Make, graded, grader};
use splitbrain_course::{Folder, Reference, exercises};
use splitbrain_lab::exercise::{
    Exercise, Graded, Grader, Measured, Medal, Proof, Standing, Worlds,
};
use splitbrain_sim::{Detail, Metrics, Recipe, Subject, run};

include!(concat!(env!("OUT_DIR"), "/nodes.rs"));

/// The exercises as their authors write them.
const COURSE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../course");
/// The maximum number of words in a text: it can be read in ten minutes.
const WORDS_MAX: usize = 1_500;
/// The number of worlds within which a planted bug must be detected.
const KILL_WITHIN: u64 = 200;

/// Grades a node in the worlds of the exercise only, on this number of threads.
fn simulated_by(threads: usize, built: &Built, exercise: &Exercise) -> Graded {
    graded(&Grader { prove: false, threads, ..grader(built, exercise) })
}

/// Runs a check for each node whose name is wanted.
fn for_each(
    wanted: impl Fn(&str) -> bool,
    check: impl Fn(&'static Folder, &str, &Built) -> Result<String, String> + Sync,
) -> (String, Vec<String>) {
    let nodes: Vec<_> = NODES.into_iter().filter(|(_, name, _)| wanted(name)).collect();
    built::for_each(&nodes, check)
}

#[test]
fn every_skeleton_fails_as_it_declares() {
    let (table, wrong) = for_each(
        |name| name == "skeleton",
        |folder, _, built| {
            let graded = simulated_by(1, built, &folder.exercise);
            let declared = Some(folder.settings.skeleton.clone());
            // The screen that a learner sees first.
            let row = format!("\n{}", graded.screen);
            let again = simulated_by(2, built, &folder.exercise);
            if (&graded.story, graded.seed) != (&again.story, again.seed) {
                return Err(format!("{row}, and by two threads: {:?}", again.finding));
            }
            if graded.finding == declared { Ok(row) } else { Err(row) }
        },
    );
    println!("{table}");
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// Whether to grade the second designs, too: only with `SLOW=1`.
fn is_slow() -> bool {
    std::env::var_os("SLOW").is_some()
}

/// How many further sets of seeds each solution is graded with: none, unless `SALTS=20` asks for
/// them.
fn salts() -> u64 {
    let asked = std::env::var_os("SALTS").and_then(|asked| asked.into_string().ok());
    asked.map_or(0, |asked| asked.parse().expect("SALTS is a number"))
}

/// The same exercise with other seeds, and without the proofs that do not depend on a seed.
fn salted(exercise: &Exercise, salt: u64) -> Exercise {
    let shift = |worlds: &mut Worlds| {
        worlds.seeds = worlds.seeds.start + (salt << 32)..worlds.seeds.end + (salt << 32);
    };
    let mut salted = exercise.clone();
    shift(&mut salted.worlds);
    salted.proofs.retain(|proof| matches!(proof, Proof::Worlds(_)));
    for proof in &mut salted.proofs {
        if let Proof::Worlds(worlds) = proof {
            shift(worlds);
        }
    }
    salted
}

#[test]
fn every_solution_wins_all_medals_and_does_the_same_everywhere() {
    let (table, wrong) = for_each(
        |name| name == "solution" || (name == "second" && is_slow()),
        |folder, name, built| {
            // Two solutions are graded at a time. With two threads each, two processors stay busy
            // when only one solution is left.
            let wins = |exercise: &Exercise| {
                let graded = graded(&Grader { threads: 2, ..grader(built, exercise) });
                let has_won = |medal: &Medal| graded.standing(*medal) == Standing::Won;
                if Medal::ALL.iter().all(has_won) { Ok(graded) } else { Err(graded.screen) }
            };
            let graded = wins(&folder.exercise)?;
            for salt in 1..=salts() {
                wins(&salted(&folder.exercise, salt))
                    .map_err(|why| format!("salt {salt}: {why}"))?;
            }
            if name == "solution" {
                is_as_measured(folder, &Reference::of(&graded), || {
                    Reference::of(&simulated_by(1, built, &folder.exercise))
                })?;
            }
            Ok(format!("\n{}", graded.screen))
        },
    );
    println!("{table}");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Checks that a solution does on two threads what `measured.toml` says. That file holds for all
/// machines, and a single thread has measured it.
fn is_as_measured(
    folder: &Folder,
    by_two_threads: &Reference,
    by_one: impl FnOnce() -> Reference,
) -> Result<(), String> {
    if folder.measured.as_ref() == Some(by_two_threads) {
        return Ok(());
    }
    let by_one = by_one();
    if by_one != *by_two_threads {
        return Err(format!("by one thread {by_one:?}, by two {by_two_threads:?}"));
    }
    let file = Path::new(COURSE).join(folder.name).join("measured.toml");
    if is_update() {
        return fs::write(&file, by_one.to_toml()).map_err(|why| why.to_string());
    }
    Err(format!(
        "it does not do what measured.toml says. If that was meant, UPDATE=1 writes:\n{}",
        by_one.to_toml()
    ))
}

#[expect(clippy::disallowed_methods, reason = "UPDATE=1 is how measured.toml is rewritten")]
fn is_update() -> bool {
    std::env::var("UPDATE").is_ok()
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
fn every_bug_dies_by_what_it_declares() {
    let (table, wrong) = for_each(
        |name| !matches!(name, "skeleton" | "solution" | "second"),
        |folder, name, built| {
            let bug = folder.bugs.iter().find(|bug| bug.name == name).expect("the bug is listed");
            let begun = Instant::now();
            let (found, metrics) = first_finding(&*built.subject, &folder.exercise, bug.breaks);
            let took = begun.elapsed().as_millis();
            if let Some((seed, id)) = found {
                let told = format!("seed {seed:3}  {took:5} ms  {id}");
                return if bug.breaks.contains(&&*id) { Ok(told) } else { Err(told) };
            }
            match exceeded(&folder.exercise, bug.breaks, &metrics) {
                Some(Measured { limit, measured: Some(measured) }) => {
                    let exceeded = format!("{} {measured} of {}", limit.measure, limit.at_most);
                    Ok(format!("           {took:5} ms  {exceeded}"))
                }
                _ => {
                    let costs = folder.exercise.limits.iter().map(|limit| {
                        let measured = limit.measure.of(&metrics).unwrap_or_default();
                        format!("{} {measured}", limit.measure)
                    });
                    let costs: Vec<String> = costs.collect();
                    Err(format!("still alive: {:?}; {}", bug.breaks, costs.join(", ")))
                }
            }
        },
    );
    println!("{table}");
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The first of the declared limits that these costs exceed.
fn exceeded(exercise: &Exercise, breaks: &[&str], costs: &Metrics) -> Option<Measured> {
    let declared = exercise.limits.iter().filter(|limit| breaks.contains(&limit.measure.id()));
    declared.map(|limit| Measured::new(limit, costs)).find(|measured| !measured.holds())
}

/// A bug that exceeds a limit after this number of worlds does not run in the others, because its
/// costs are known well enough. With `SLOW=1`, it runs in all worlds.
const COSTS_WITHIN: u64 = 50;

/// The finding that a learner sees for the first failing world, and the summed costs of the worlds
/// up to that one.
fn first_finding(
    subject: &dyn Subject,
    exercise: &Exercise,
    breaks: &[&str],
) -> (Option<(u64, String)>, Metrics) {
    let mut metrics = Metrics::default();
    let worlds = &exercise.worlds;
    // This finding needs two runs of one world. The campaign makes them for the first world, and so
    // does this test.
    if breaks.contains(&"NODE-NONDET") {
        let recipe = recipe(subject, exercise, 0);
        let run = || run(subject, &recipe, Detail::Full).expect("the recipe is sound");
        let (one, other) = (run(), run());
        let differs = one.digest != other.digest || one.trace != other.trace;
        return (differs.then(|| (0, "NODE-NONDET".into())), metrics);
    }
    for seed in worlds.seeds.start..worlds.seeds.end.min(worlds.seeds.start + KILL_WITHIN) {
        let run = run(subject, &recipe(subject, exercise, seed), Detail::Verdict)
            .expect("the recipe is sound");
        metrics.add(&run.metrics);
        if let Some(finding) = run.verdict.findings.first() {
            return (Some((seed, finding.id.to_string())), metrics);
        }
        let done = seed + 1 - worlds.seeds.start;
        if done == COSTS_WITHIN && !is_slow() && exceeded(exercise, breaks, &metrics).is_some() {
            break;
        }
    }
    (None, metrics)
}

fn recipe(subject: &dyn Subject, exercise: &Exercise, seed: u64) -> Recipe {
    let config = exercise.worlds.variety.settings(exercise.worlds.config.clone(), seed);
    Recipe::draw(subject.name(), subject.workload(), config, seed)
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
    let glossary = include_str!("../../../docs/glossary.md");
    let mut wrong = Vec::new();
    for folder in exercises() {
        let Folder { name, settings, .. } = folder;
        let words = folder.readme.split_whitespace().count();
        if words > WORDS_MAX {
            wrong.push(format!("{name}: README.md has {words} words, {WORDS_MAX} are allowed"));
        }
        for on in folder.declared() {
            let is_limit = on.starts_with(|c: char| c.is_ascii_lowercase());
            if !is_limit && splitbrain_judges::explain(on).is_none() {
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
                wrong.push(format!("{name}: {word:?} is not in docs/glossary.md"));
            }
            if !folder.readme.to_lowercase().contains(&format!("**{}**", word.to_lowercase())) {
                wrong.push(format!("{name}: README.md does not introduce **{word}**"));
            }
        }
        if !(5..=10).contains(&folder.bugs.len()) {
            wrong.push(format!("{name}: {} planted bugs; 5 to 10 are due", folder.bugs.len()));
        }
        if !folder.skeleton.contains("TODO") {
            wrong.push(format!("{name}: skeleton.rs has no TODO"));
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
