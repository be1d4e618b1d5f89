//! The project's own chores, one file each: `cargo xtask ci`, `campaign`, `tidy`, `concordance`,
//! `nodes`, `wrong`, `guide`, `bench`, `web`, `site`, `fuzz`, `course`, `budget`, `package`,
//! `dist`, `tour`, `libraries`.
//!
//! A chore prints its plan, then its actions and how long each step took. Exit status: 0 all is
//! well, 1 the chore found something wrong, 3 it could not run.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a chore talks to a terminal")]
#![expect(clippy::disallowed_methods, reason = "chores start programs and measure their time")]

mod bench;
mod budget;
mod chaos;
mod ci;
mod clusters;
mod concordance;
mod cost;
mod course;
mod dist;
mod examples;
mod fuzz;
mod guide;
mod layouts;
mod libraries;
mod listing;
mod macos;
mod manual;
mod nodes;
mod package;
mod plan;
mod projects;
mod protocols;
mod readme;
mod running;
mod scripts;
mod site;
mod snippets;
mod tidy;
mod tour;
mod tree;
mod web;
mod wrong;

use std::env;
use std::process::ExitCode;

use anyhow::Result;
use tree::Tree;

/// A task that this program can do for the project.
struct Chore {
    name: &'static str,
    about: &'static str,
    options: &'static [(&'static str, &'static str)],
    /// Runs the chore. Returns whether all was well.
    run: fn(&Tree, &[String]) -> Result<bool>,
}

const NODES: &[(&str, &str)] = &[
    ("--only=NODES", "only these nodes with their copies, or single copies: `abd,raft/no-sync`"),
    ("--using=FILES", "only, or also, the nodes with these modules: `raft/log.rs`"),
    ("--lint", "with these two: lint the modules of the other nodes, too"),
    ("--table", "print the result of each trial, such as the seed that finds a bug"),
    ("--save", "write the missing recipes of planted bugs"),
    ("--recipes", "replay the recipes of planted bugs, but search no clusters for them"),
    ("--shrink", "shrink the failure of each bug, and not only one for each node"),
    ("--unnoticed", "give unnoticed bugs the whole default test, and not only 200 clusters"),
    ("--seeds=N", "run correct nodes in N clusters of each variety; 40 by default"),
    ("--reports=FOLDER", "also save the verdict that `splitbrain sim` prints for each bug"),
];

const CHORES: [Chore; 21] = [
    Chore {
        name: "ci",
        about: "the core jobs, then as many queued jobs as time allows",
        options: &[
            ("JOB...", "run only these jobs or groups: `lint node/raft projects core`"),
            ("--plan", "list the jobs in order, without running them"),
            ("--minutes=N", "start no queued job after N minutes; 45 by default"),
            ("--catch-up", "run all regular jobs, update .ci/passed; repeat to resume"),
            ("--except=JOBS", "leave out these jobs or groups: `unit,web`"),
            ("--changed", "skip queued jobs whose files have not changed since they passed"),
            ("--no-limit", "run all regular jobs, without recording the results"),
            ("--wide", "the same as --no-limit"),
            ("--full", "the same, with more seeds and repetitions"),
            ("--quick", "the jobs lint and unit"),
            ("--list", "print the groups and the ungrouped jobs as JSON"),
            ("--steps", "run the steps of one job in this process"),
        ],
        run: ci::run,
    },
    Chore { name: "campaign", about: "the same as `ci --full`", options: &[], run: ci::full },
    Chore {
        name: "site",
        about: "the tour and the manual, as static files for any web host",
        options: &[
            ("--out=FOLDER", "the folder of the site; target/site by default"),
            ("--url=URL", "where the site will be published, for link previews"),
            (
                "--check",
                "also do every figure's tasks, and compare its runs with the native program",
            ),
        ],
        run: site::run,
    },
    Chore {
        name: "tour",
        about: "generates tour/, the guide as pages that play from disk",
        options: &[
            ("--quick", "only the pages, scripts and styles, which need no compiler"),
            ("--rebuild", "replace the WebAssembly even if its sources seem unchanged"),
            ("--check", "write nothing; fail if a file is out of date"),
            ("--play", "write nothing; play the pages in Chromium, Firefox and WebKit"),
            ("--picture", "only retake tour/game.png, the README's screenshot"),
        ],
        run: tour::run,
    },
    Chore {
        name: "tidy",
        about: "the house rules that no compiler checks",
        options: &[],
        run: tidy::run,
    },
    Chore {
        name: "concordance",
        about: "from a paper's section to our lines, their tests and their planted bugs",
        options: &[],
        run: concordance::run,
    },
    Chore {
        name: "nodes",
        about: "the trials of all built-in nodes: correct ones pass, and each planted bug is found",
        options: NODES,
        run: nodes::run,
    },
    Chore {
        name: "mutants",
        about: "the same as `nodes --table`",
        options: NODES,
        run: nodes::table,
    },
    Chore {
        name: "wrong",
        about: "every wrong program of the course, with the medal that it misses, and the reason",
        options: &[
            ("--only=NAMES", "only these exercises or programs: `echo,abd/NAME`"),
            ("--reports=FOLDER", "also save the screen that a learner gets for each program"),
        ],
        run: wrong::run,
    },
    Chore {
        name: "guide",
        about: "the guide: generates listings, figures and tables, and checks the text",
        options: &[
            ("--check", "write nothing; fail where something would be written"),
            ("--quick", "do not run the program: no figures, no console examples"),
            ("--only=PAGES", "run the program only for these pages: `raft.md,time.md`"),
            ("--program=FILE", "use this program, and build none"),
        ],
        run: guide::run,
    },
    Chore {
        name: "manual",
        about: "the commands in the manual: whether the program does what the pages show",
        options: &[
            ("--only=PAGES", "only these pages: `test/node,look/viewer`"),
            ("--parse", "run nothing; check that the program accepts each command's arguments"),
            ("--program=FILE", "use this splitbrain binary instead of building one"),
        ],
        run: manual::run,
    },
    Chore {
        name: "bench",
        about: "every benchmark of the project, in one table",
        options: &[
            ("scaling", "instead: compare the scaling game with real PostgreSQL and Redis"),
            ("live", "in place of these: real servers; with --peers, also those of etcd"),
            ("races", "instead: compare the race trials with Frontrun"),
            ("catches", "instead: CPU seconds per catch, for the bugs in demos/shop"),
            ("planted", "instead: CPU seconds to find each bug in demos/planted"),
            ("releases", "instead: CPU seconds to find each bug in demos/releases"),
            ("--program=FILE", "use this binary; catches, planted and releases take several"),
            ("--fixed", "with planted or releases: test the fixed versions"),
            ("--check", "with planted or releases: fail unless each bug is found"),
            ("--sim=OPTIONS", "with catches, planted or releases: options for `splitbrain sim`"),
            ("--peers", "also measure the similar projects in `tools/peers/`, and print ratios"),
            (
                "--porcupine=FOLDER",
                "check the histories in this checkout of Porcupine; with `--peers`, Porcupine checks them, too",
            ),
            ("--knossos=FOLDER", "check the histories in this checkout of Knossos"),
            ("--awdit=PROGRAM", "compare our checker with this AWDIT program on one history"),
            ("--only=NAMES", "only these: `simulator,turmoil,madsim`"),
            ("--quick", "a tenth of the work, only to see whether everything runs"),
        ],
        run: bench::run,
    },
    Chore {
        name: "web",
        about: "the viewer's scripts: their types, and their tests in Node.js and in a browser",
        options: &[],
        run: web::run,
    },
    Chore {
        name: "fuzz",
        about: "every reader of untrusted input, under libFuzzer",
        options: &[
            ("--seconds=N", "how long each target runs; 30 by default"),
            ("--only=NAMES", "only these: `records,value`"),
        ],
        run: fuzz::run,
    },
    Chore {
        name: "course",
        about: "the steps of a learner: a lab folder, a verdict, a hint, a medal, each usual mistake",
        options: &[
            ("--format", "only whether the exercises are formatted"),
            ("--serve", "in place of these: the servers of an exercise"),
        ],
        run: course::run,
    },
    Chore {
        name: "budget",
        about: "how long a new user waits for the compiler, against the budgets",
        options: &[
            (
                "--only=PART",
                "only `clone` (cargo demo, cargo learn) or `installed` (cargo install)",
            ),
            ("--against=COMMIT", "also install this commit; the budget is then its time and 3 %"),
        ],
        run: budget::run,
    },
    Chore {
        name: "package",
        about: "the packages that a registry would get, in target/package",
        options: &[("--check", "unpack them there, and check that each is complete")],
        run: package::run,
    },
    Chore {
        name: "dist",
        about: "builds and tests the release archive, packages and image, in target/dist",
        options: &[
            ("--program=FILE", "pack this program, and build none"),
            ("--quick", "try no exercise and build no image"),
            ("--base=IMAGE", "build the image on this one instead of debian:13-slim"),
            ("--tag=NAME", "refuse to begin unless this is the tag of the version"),
        ],
        run: dist::run,
    },
    Chore {
        name: "libraries",
        about: "libraries of other authors, such as raft-rs and openraft, in the simulator",
        options: &[
            ("--short", "only raft-rs, foca, async nodes, and the sources of randomness"),
            ("--sample", "only foca, and the sources of randomness"),
            (
                "--known-bugs",
                "three bugs of old releases of openraft, and the releases that fix them",
            ),
        ],
        run: libraries::run,
    },
    Chore {
        name: "projects",
        about: "install and test the third-party projects in demos/projects",
        options: &[
            ("--only=NAMES", "only these projects: `bullmq,celery`"),
            ("--standalone", "only run the scripts that confirm findings without splitbrain"),
            ("--simulated", "only run the tests that use splitbrain"),
            ("--findings", "skip the simulations that are expected to pass"),
            ("--program=FILE", "use this splitbrain binary instead of building one"),
            ("--write-page", "update the \"Bugs found\" page instead of running tests"),
        ],
        run: projects::run,
    },
    Chore {
        name: "protocols",
        about: "install MariaDB, MySQL, RabbitMQ and gRPC, and test demos/protocols",
        options: &[
            ("--only=NAMES", "only some of `mariadb,rabbitmq,grpc,drivers`"),
            ("--program=FILE", "use this splitbrain binary instead of building one"),
        ],
        run: protocols::run,
    },
];

const COULD_NOT_RUN: u8 = 3;

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let Some((name, options)) = arguments.split_first() else {
        print!("{}", help());
        return ExitCode::SUCCESS;
    };
    if name == "help" || arguments.iter().any(|it| it == "--help" || it == "-h") {
        print!("{}", help());
        return ExitCode::SUCCESS;
    }
    let Some(chore) = CHORES.iter().find(|chore| chore.name == name) else {
        let names = CHORES.map(|chore| chore.name);
        eprintln!("xtask: there is no chore `{name}`; did you mean `{}`?", nearest(name, &names));
        return ExitCode::from(COULD_NOT_RUN);
    };
    if let Some(complaint) = wrong_option(chore, options) {
        eprintln!("xtask: {complaint}");
        return ExitCode::from(COULD_NOT_RUN);
    }
    match Tree::find().and_then(|tree| (chore.run)(&tree, options)) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("xtask: {name} could not run: {error:#}");
            ExitCode::from(COULD_NOT_RUN)
        }
    }
}

fn help() -> String {
    let mut text = String::from("The project's chores.\n\nUsage: cargo xtask CHORE [OPTIONS]\n\n");
    for chore in &CHORES {
        text += &format!("  {:<22} {}\n", chore.name, chore.about);
        for (option, about) in chore.options {
            text += &format!("    {option:<20} {about}\n");
        }
    }
    text + "\nExample: cargo xtask ci lint unit\n"
}

fn wrong_option(chore: &Chore, options: &[String]) -> Option<String> {
    let known: Vec<&str> = chore.options.iter().map(|(option, _)| *option).collect();
    // `ci` checks job names itself.
    let is_job = |option: &str| known.contains(&"JOB...") && !option.starts_with('-');
    // The text after `=` is a value, and can be anything.
    let name = |option: &str| option.split_inclusive('=').next().unwrap_or("").to_owned();
    let is_known = |option: &&String| known.iter().any(|known| name(known) == name(option));
    let wrong = options.iter().find(|option| !is_known(option) && !is_job(option))?;
    let advice = if known.is_empty() {
        "it takes none".to_owned()
    } else {
        format!("did you mean `{}`?", nearest(wrong, &known))
    };
    Some(format!("{} has no option `{wrong}`; {advice}", chore.name))
}

/// The candidate with the fewest edits from `word`; among equals, the first.
///
/// # Panics
/// If there is no candidate.
fn nearest<'a>(word: &str, candidates: &[&'a str]) -> &'a str {
    candidates
        .iter()
        .min_by_key(|candidate| strsim::osa_distance(word, candidate))
        .expect("there is always something to suggest")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_the_nearest_chore_and_option() {
        assert_eq!(nearest("tdiy", &CHORES.map(|chore| chore.name)), "tidy");
        let wrong = |chore: usize, option: &str| wrong_option(&CHORES[chore], &[option.to_owned()]);
        assert_eq!(wrong(0, "--quick"), None);
        assert!(wrong(0, "--quik").is_some_and(|text| text.contains("did you mean `--quick`?")));
        assert_eq!(wrong(0, "servers"), None);
        assert!(wrong(1, "--fast").is_some_and(|text| text.contains("it takes none")));
    }

    #[test]
    fn help_names_every_chore() {
        for chore in &CHORES {
            assert!(help().contains(chore.name), "{} is not in the help", chore.name);
        }
    }
}
