//! The wrong programs: each must miss a medal, by a finding that it declares.
//!
//! PROBLEM     Planted bugs show that an exercise finds the mistakes of which its author thought. A
//!             learner who misreads a sentence makes another kind of mistake: the whole design is
//!             wrong.
//! IDEA        `course/WRONG.md` lists such programs, each with its sentence. The gate
//!             tests a few of them; `cargo xtask wrong` tests all.
//! RULES       1. A program misses the medal that it declares, by a finding that it declares.
//!             2. `unnoticed.toml` of the exercise lists each program that wins all medals, with
//!                the reason. There are at most a few of them in the whole course.
//!             3. The text of the exercise must still contain the sentence. So whoever changes the
//!                sentence must also revise its wrong programs.
//!
//! `cargo xtask wrong` shows which medal each program misses, and the first cluster that fails.

mod programs;
mod rules;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use serde::Deserialize;
use splitbrain_course::NODE;
use splitbrain_course::folder::exercises;
use splitbrain_course::project::project;
use splitbrain_search::grade::{Graded, Medal, Standing};

use crate::built::{
    COURSE, Tested, check_each, chosen, home, is_in_sample, is_slow, share_a_program,
};
use programs::Wrong;

/// The number of wrong programs that may win all medals, in all exercises together. Each of them
/// shows what an exercise does not test, so mend the exercise rather than raise this number.
const UNNOTICED_MAX: usize = 2;
/// The reason why a program misses *proven* if it cannot be explored, because it reads a clock or
/// chooses among too many numbers.
const UNEXPLORED: &str = "unexplored";
/// What costs the first medal if too few operations succeeded to check them.
const INCONCLUSIVE: &str = "inconclusive";
/// The reason if its liars have nothing false to say.
const HONEST: &str = "no-lies";
/// The finding of a scripted scenario.
const SCENARIO: &str = "NODE-SCENARIO";

/// All wrong solutions, with most of the store's in a single program.
static COMBINED: LazyLock<Vec<Wrong>> = LazyLock::new(|| {
    let mut all = programs::all();
    share_a_program(all.iter_mut().map(|wrong| &mut wrong.program));
    all
});

/// The part of `unnoticed.toml` about wrong programs.
#[derive(Deserialize)]
struct Unnoticed {
    #[serde(default)]
    wrong: Vec<Known>,
}

/// A wrong program that wins all medals.
#[derive(Deserialize)]
struct Known {
    name: String,
    why: String,
}

/// The wrong programs of an exercise that win all medals, with the reasons.
fn unnoticed(exercise: &str) -> BTreeMap<String, String> {
    let file = Path::new(COURSE).join(exercise).join("unnoticed.toml");
    let text = fs::read_to_string(file).unwrap_or_default();
    let listed: Unnoticed = toml::from_str(&text).expect("unnoticed.toml can be read");
    listed.wrong.into_iter().map(|known| (known.name, known.why)).collect()
}

/// The first medal that the program did not win, and the finding or limit that cost it.
fn missed(graded: &Graded) -> Option<(Medal, String)> {
    let medal = Medal::ALL.into_iter().find(|medal| graded.standing(*medal) != Standing::Won)?;
    let other = match medal {
        Medal::Correct => INCONCLUSIVE,
        _ if graded.lacks_lies => HONEST,
        _ => UNEXPLORED,
    };
    Some((medal, graded.problem().unwrap_or_else(|| other.into())))
}

#[test]
fn every_wrong_program_misses_its_medal() {
    let reports = std::env::var_os("REPORTS");
    let all = &*COMBINED;
    let wanted = all.iter().filter(|wrong| wrong.is_in_gate || is_slow() || chosen().is_some());
    let wanted = wanted.filter(|wrong| is_in_sample(wrong.folder));
    check_each(wanted.map(|it| it.program.clone()), |tested| {
        let Tested { folder, name, .. } = tested;
        let wrong = all.iter().find(|it| (it.folder.name, &it.name) == (folder.name, name));
        let wrong = wrong.expect("the program is listed");
        let prove = !matches!(wrong.medal, Some(Medal::Correct | Medal::Efficient));
        let mut options = vec!["--threads=1"];
        options.extend(prove.then_some("--prove"));
        options.extend(reports.is_none().then_some("--as-it-is"));
        let graded = tested.graded(&folder.exercise, &options)?;
        if let Some(reports) = &reports {
            let file = Path::new(reports).join(format!("{}.{name}.txt", folder.name));
            fs::write(file, &graded.screen).expect("the folder of the reports exists");
        }
        let missed = missed(&graded);
        let row = match (&missed, graded.seed) {
            (None, _) => "wins all medals".to_owned(),
            (Some((medal, by)), None) => format!("{medal:9}  {by}"),
            (Some((medal, by)), Some(seed)) => format!("{medal:9}  {by}, seed {seed}"),
        };
        let holds = match (&missed, wrong.medal) {
            (None, None) => true,
            // If a simulated run fails too, the report has its finding and the scenario's rule.
            (Some((Medal::Correct, _)), _) if wrong.by == [SCENARIO] => {
                graded.screen.contains("Your node breaks")
            }
            (Some((medal, by)), Some(declared)) => *medal == declared && wrong.by.contains(by),
            _ => false,
        };
        if holds {
            Ok(row)
        } else if !prove && missed.is_some_and(|(medal, _)| medal == Medal::Proven) {
            Err("wins more than it declares: with `misses: nothing` it is tested to the end".into())
        } else {
            let Wrong { sentence, reading, medal, by, .. } = wrong;
            Err(format!("{row}; declared: {medal:?} by {by:?}. {sentence} is read as: {reading}"))
        }
    });
}

/// Scenarios take milliseconds, so this test does not need the `gate` header.
#[test]
fn scenarios_catch_every_wrong_program_that_declares_them() {
    let scripted = COMBINED.iter().filter(|wrong| wrong.by == [SCENARIO]);
    check_each(scripted.map(|wrong| wrong.program.clone()), |tested| {
        let results = tested.scenarios()?;
        results.lines().find(|line| line.starts_with("failed ")).map(String::from).ok_or(results)
    });
}

#[test]
fn who_wins_all_medals_is_listed() {
    let (all, mut count) = (programs::all(), 0);
    for folder in exercises().iter().chain(project().steps()) {
        let listed = unnoticed(folder.name);
        let winners = all.iter().filter(|wrong| wrong.folder.name == folder.name);
        let winners = winners.filter(|wrong| wrong.medal.is_none()).map(|wrong| &wrong.name);
        let file = format!("course/{}/unnoticed.toml", folder.name);
        assert_eq!(winners.collect::<Vec<_>>(), listed.keys().collect::<Vec<_>>(), "{file}");
        count += listed.len();
    }
    assert!(count <= UNNOTICED_MAX, "{count} wrong programs win all medals");
}

#[test]
fn every_sentence_is_in_the_text() {
    // Removes emphasis, and the `//` of a comment with several lines.
    let plain = |text: &str| {
        let text = text.replace('*', "");
        let words = text.split_whitespace().filter(|word| !word.starts_with("//"));
        words.collect::<Vec<_>>().join(" ")
    };
    for Wrong { folder, name, sentence, .. } in programs::all() {
        let exercise = folder.name;
        let texts = [folder.readme, folder.skeleton, NODE].map(plain);
        if let Some(quoted) = sentence.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
            let is_there = texts.iter().any(|text| text.contains(&plain(quoted)));
            assert!(is_there, "{exercise}/{name}: nowhere in the text is {sentence}");
        } else {
            assert!(sentence.starts_with('['), "{exercise}/{name}: neither \"...\" nor [paper §1]");
        }
    }
}

/// In `course/WRONG.md`, what stands before this mark is written by hand.
const MADE: &str = "<!-- Made by `cargo xtask wrong`. -->";

/// The tables of all wrong programs, as `course/WRONG.md` has them.
fn table() -> String {
    let cell = |text: &str| text.replace('|', "\\|");
    let (all, mut table) = (programs::all(), String::new());
    for folder in exercises().iter().chain(project().steps()) {
        let unnoticed = unnoticed(folder.name);
        let mut programs = all.iter().filter(|wrong| wrong.folder.name == folder.name).peekable();
        if programs.peek().is_none() {
            continue;
        }
        _ = write!(
            table,
            "\n## {}\n\n| program | sentence | what the learner reads | missed medal |\n\
             |---|---|---|---|\n",
            folder.name
        );
        for Wrong { name, file, sentence, reading, medal, by, .. } in programs {
            let file = format!("{}/wrong/{file}", home(folder));
            let missed = match (medal, unnoticed.get(name)) {
                (Some(medal), _) => format!("*{medal}*: {}", by.join(", ")),
                (None, why) => format!("none: {}", why.map(|why| cell(why)).unwrap_or_default()),
            };
            let (sentence, reading) = (cell(sentence), cell(reading));
            _ = writeln!(table, "| [{name}]({file}) | {sentence} | {reading} | {missed} |");
        }
    }
    table
}

#[expect(clippy::disallowed_methods, reason = "UPDATE=1 is how the table is rewritten")]
#[test]
fn the_table_is_complete() {
    let file = Path::new(COURSE).join("WRONG.md");
    let text = fs::read_to_string(&file).expect("course/WRONG.md can be read");
    let (written, _) = text.split_once(MADE).expect("a mark divides the text from the tables");
    let made = format!("{written}{MADE}\n{}", table());
    if std::env::var("UPDATE").is_ok() {
        fs::write(&file, &made).expect("course/WRONG.md can be written");
    } else {
        assert!(text == made, "course/WRONG.md is not complete: `cargo xtask wrong` writes it");
    }
}
