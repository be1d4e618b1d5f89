//! The parts of the gate: what each of them does, needs and reads.

use std::process::Command;

use super::sample::Sample;
use super::tools::{CLIPPY, NEXTEST, NODE, POSTGRES, PSYCOPG, PYTHON, Tool};
use crate::chaos;
use crate::plan::Step;
use crate::tidy::SLOW_TESTS;
use crate::tree::Tree;
use crate::{concordance, course, guide, layouts, libraries, macos, manual, nodes, package};
use crate::{readme, site, tidy, web};

/// A part of the gate, which can run alone.
pub(super) struct Part {
    pub(super) name: &'static str,
    pub(super) about: &'static str,
    pub(super) tools: &'static [Tool],
    /// The beginnings of the names of its files. A package brings those that it uses.
    pub(super) inputs: &'static [&'static str],
    /// Whether it starts what [`programs`] builds.
    pub(super) needs_programs: bool,
    /// Whether it never waits for real time, and so can have the lowest priority.
    pub(super) only_computes: bool,
    /// What it samples without `--full`, besides what its steps note.
    pub(super) samples: &'static [&'static str],
    /// What it leaves out besides, without `--wide`.
    pub(super) narrowed: fn(&Sample<'_>) -> Option<String>,
    pub(super) steps: fn(&Tree, Extent) -> Vec<Step<'_>>,
}

/// How much a part tests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Extent {
    /// Some nodes, exercises and pages.
    Sample,
    /// All of them, with a part of their clusters.
    Wide,
    Full,
}

/// The variable with the exercises and steps that tests grade. Without it, they grade all.
pub(super) const SAMPLE: &str = "SPLITBRAIN_SAMPLE";

const EVERY_FILE: &[&str] = &[""];
/// The learner's programs are linked with the packages that `trials` uses.
const COURSE: &[&str] = &["crates/course/", "tools/trials/", "course/"];

const USUAL: Part = Part {
    name: "",
    about: "",
    tools: &[],
    inputs: EVERY_FILE,
    needs_programs: true,
    only_computes: false,
    samples: &[],
    narrowed: |_| None,
    steps: |_, _| Vec::new(),
};

/// All parts, in the order in which they begin. Those that wait much come early, while others run
/// beside them.
pub(super) static PARTS: [Part; 17] = [
    Part {
        name: "libraries",
        about: "libraries and async code of other authors, in the simulator",
        tools: &[CLIPPY],
        inputs: &["libraries/", "crates/splitbrain/", "docs/test/", "docs/reference/"],
        needs_programs: false,
        only_computes: true,
        samples: &["not omnipaxos, openraft, crdts and plumtree"],
        narrowed: |_| {
            Some("only foca and the sources of randomness; no async node, no clippy".into())
        },
        steps: |tree, extent| {
            let remedy = "A library or an async node fails: see docs/test/library.md.";
            let options: &[&str] = match extent {
                Extent::Sample => &["--sample"],
                Extent::Wide => &["--short"],
                Extent::Full => &[],
            };
            vec![chore(tree, "libraries", libraries::run, options, remedy)]
        },
    },
    Part {
        name: "macos",
        about: "whether the program compiles for macOS",
        tools: &[Tool::Target(macos::TARGET)],
        inputs: &["crates/cli/"],
        needs_programs: false,
        only_computes: true,
        steps: |tree, _| {
            let remedy = "Put what only Linux has behind `#[cfg(target_os = \"linux\")]`.";
            vec![Step::call("check", || macos::check(tree), remedy)]
        },
        ..USUAL
    },
    Part {
        name: "layouts",
        about: "a new user's first commands, with each layout of cargo's files",
        inputs: &[
            "crates/cli/",
            "crates/confine/",
            "crates/linked/",
            "course/",
            "guide/",
            "nodes/",
        ],
        needs_programs: false,
        only_computes: true,
        samples: &["1 of 3 ways to compile, without the store"],
        narrowed: |_| Some("no learner's mistakes, and no check of the skeletons by cargo".into()),
        steps: |tree, extent| match extent {
            Extent::Sample => vec![layouts::newest(tree)],
            Extent::Wide => vec![layouts::newest(tree), layouts::course(tree)],
            Extent::Full => layouts::all(tree),
        },
        ..USUAL
    },
    Part {
        name: "lint",
        about: "format, house style, citations and clippy",
        tools: &[Tool::Other("rustfmt", "rustup component add rustfmt"), CLIPPY],
        needs_programs: false,
        steps: lint,
        ..USUAL
    },
    Part {
        name: "unit",
        about: "cargo test",
        needs_programs: false,
        samples: &["for the server: 3,000 of 100,000 damaged logs, 100 of 500 clusters"],
        steps: |tree, _| vec![Step::run("tests", tree.cargo(&["test", "--no-fail-fast"]), SEED)],
        ..USUAL
    },
    Part {
        name: "nodes",
        about: "each built-in node passes, and each planted bug is found",
        tools: &[CLIPPY],
        inputs: &["tools/trials/", "nodes/", "scenarios/", "course/"],
        only_computes: true,
        samples: &[
            "one shrunk bug of each node; a bug's known seed before the others",
            "200 clusters for each bug that the default test misses",
        ],
        narrowed: |sample| only(&sample.nodes()),
        steps: trials,
        ..USUAL
    },
    Part {
        name: "searches",
        about: "the engines and the judges, on many clusters, states and histories",
        tools: &[NEXTEST],
        inputs: &[
            "crates/check/",
            "crates/explore/",
            "crates/judges/",
            "crates/lab/",
            "crates/sim/",
            "crates/splitbrain/",
        ],
        only_computes: true,
        samples: &["150 of 1,500 random models of the explorer"],
        steps: |tree, _| {
            // With fewer packages, their features would differ, and they would be compiled again.
            let mut examples = tree.cargo(&["test", "--doc", "--profile=dev", "--workspace"]);
            examples.args(["--", "crates/check/", "crates/judges/"]);
            let remedy = "An example in the documentation does not do what it says.";
            vec![tests(tree, "searches", "all()"), Step::run("examples", examples, remedy)]
        },
        ..USUAL
    },
    Part {
        name: "servers",
        about: "real servers and programs in other languages, with faults",
        tools: &[
            NEXTEST,
            PYTHON,
            Tool::Debian("ps", "procps"),
            Tool::Debian("redis-cli", "redis-tools"),
            Tool::Debian("redis-server", "redis-server"),
            Tool::Debian("etcd", "etcd-server"),
            Tool::Debian("nats-server", "nats-server"),
            Tool::Debian("escript", "erlang-base"),
        ],
        inputs: &[
            "crates/cli/",
            "crates/maelstrom/",
            "crates/serve/units/",
            "crates/systems/",
            "course/echo/",
            "demos/",
            "nodes/",
        ],
        steps: servers,
        ..USUAL
    },
    Part {
        name: "machines",
        about: "real programs and servers on simulated machines",
        tools: &[
            NEXTEST,
            PYTHON,
            NODE,
            Tool::Debian("go", "golang-go"),
            Tool::Debian("javac", "default-jdk-headless"),
            Tool::Debian("redis-server", "redis-server"),
            Tool::Debian("etcd", "etcd-server"),
            POSTGRES,
            PSYCOPG,
            Tool::Debian("npm", "npm"),
            Tool::Debian("mypy", "mypy"),
            Tool::Debian("patch", "patch"),
        ],
        inputs: &["crates/cli/", "crates/machine/", "demos/", "docs/test/stack.md"],
        samples: &[
            "2 of 20 repetitions, and 2 to 6 of 200 clusters, of each real server",
            "at most 1 of the shops' 10 bugs; the shop in Rust is only linted",
        ],
        narrowed: |_| Some("not Go, Java, etcd, replicated databases and the shops' bugs".into()),
        steps: |tree, extent| {
            let only = extent.narrows(|| (SAMPLE, String::new()));
            let slowest = extent.narrows(|| format!(" and not test(/{SLOWEST_MACHINES}/)"));
            let filter = format!("not test(track::){}", slowest.unwrap_or_default());
            vec![tests_with(tree, "machines", &filter, only)]
        },
        ..USUAL
    },
    Part {
        name: "shop",
        about: "the course's exercises on the shop",
        tools: &[
            NEXTEST,
            POSTGRES,
            Tool::Debian("redis-server", "redis-server"),
            Tool::Debian("npm", "npm"),
            Tool::Debian("mypy", "mypy"),
        ],
        inputs: &["crates/cli/", "crates/machine/", "course/shop/", "demos/shop/"],
        samples: &["skeletons and solutions only in Rust; one wrong program of an exercise"],
        narrowed: |sample| only(&sample.shop()),
        steps: |tree, extent| {
            let only = extent.narrows(|| ("SPLITBRAIN_BUGS", Sample::of(tree).shop()));
            vec![tests_with(tree, "machines", "test(track::)", only)]
        },
        ..USUAL
    },
    Part {
        name: "commands",
        about: "the commands that compile nodes and exercises, or confine them",
        tools: &[NEXTEST],
        inputs: &["crates/cli/", "crates/confine/", "tools/trials/", "course/", "guide/", "nodes/"],
        steps: |tree, _| vec![tests(tree, "commands", "all()")],
        ..USUAL
    },
    Part {
        name: "web",
        about: "the viewer and the site, in a browser",
        tools: &[
            NODE,
            Tool::Debian("npm", "npm"),
            Tool::Debian("chromium", "chromium"),
            Tool::Debian("esbuild", "esbuild"),
            Tool::Other("mdbook", "cargo install mdbook"),
            Tool::Target(site::TARGET),
        ],
        inputs: &[
            "crates/cli/",
            "tools/site/",
            "tools/trials/",
            "crates/viewer/",
            "course/",
            "docs/",
            "guide/",
            "nodes/",
            "scenarios/",
        ],
        samples: &["the figures of three nodes are compared with the native program"],
        narrowed: |sample| only(&format!("raft.md,{}", sample.chapters())),
        steps: pages,
        ..USUAL
    },
    Part {
        name: "docs",
        about: "the examples of the README, the manual and the guide; rustdoc",
        tools: &[
            NODE,
            PYTHON,
            POSTGRES,
            PSYCOPG,
            Tool::Debian("redis-server", "redis-server"),
            Tool::Debian("mypy", "mypy"),
        ],
        inputs: &[
            "README.md",
            "crates/cli/",
            "tools/trials/",
            "course/",
            "demos/",
            "docs/",
            "guide/",
            "nodes/",
            "scenarios/",
        ],
        narrowed: |sample| {
            only(&format!("the rustdoc of splitbrain,{},{}", sample.chapters(), sample.pages()))
        },
        steps: docs,
        ..USUAL
    },
    Part {
        name: "course",
        about: "each exercise's text, skeleton and solutions",
        tools: &[
            NEXTEST,
            CLIPPY,
            Tool::Debian("ping", "iputils-ping"),
            Tool::Debian("ip", "iproute2"),
        ],
        inputs: &["crates/course/", "tools/trials/", "course/", "docs/reference/", "guide/"],
        narrowed: |sample| only(&sample.exercises()),
        steps: |tree, extent| graded(tree, &format!("not ({BUGS}) and not {STORE}"), extent),
        ..USUAL
    },
    Part {
        name: "bugs",
        about: "the planted bugs and the wrong programs of the course miss their medals",
        tools: &[NEXTEST],
        inputs: COURSE,
        narrowed: |_| Some("only the exercises and steps of the parts course and store".into()),
        steps: |tree, extent| graded(tree, BUGS, extent),
        ..USUAL
    },
    Part {
        name: "store",
        about: "the steps of the course's last project",
        tools: &[NEXTEST, CLIPPY],
        inputs: &["crates/course/", "crates/cli/", "course/store/", "docs/reference/"],
        narrowed: |sample| only(&sample.steps()),
        steps: |tree, extent| graded(tree, STORE, extent),
        ..USUAL
    },
    Part {
        name: "package",
        about: "the packages for a registry are complete",
        inputs: &[
            "crates/",
            "course/",
            "docs/",
            "guide/",
            "nodes/",
            "scenarios/",
            "LICENSE",
            "README",
        ],
        needs_programs: false,
        steps: |tree, _| {
            let remedy =
                "A package must hold every file that it includes: see xtask/src/package.rs.";
            vec![chore(tree, "packages", package::run, &["--check"], remedy)]
        },
        ..USUAL
    },
];

/// Filters of nextest, which divide the tests of the course.
const BUGS: &str = "test(/^wrong::/) or test(every_bug_dies)";
const STORE: &str = "test(/^project::/)";
/// The tests of `machines` that need `--wide`.
const SLOWEST_MACHINES: &str = "^(go|java|etcd)_is_sound|^a_failover_of_redis|^stack::presets_have";

const SEED: &str = "A failing test that draws a seed prints it: run that test alone first.";

impl Extent {
    /// What makes a step narrow, if it should be.
    fn narrows<T>(self, by: impl FnOnce() -> T) -> Option<T> {
        (self == Self::Sample).then(by)
    }
}

/// How the last lines of the gate name a sample.
fn only(names: &str) -> Option<String> {
    (!names.is_empty()).then(|| format!("only {}", names.replace(',', ", ")))
}

/// Builds the slow tests, and the programs that they, the guide and the README start.
pub(super) fn programs(tree: &Tree) -> Command {
    let ours = ["confine", "first", "site", "trials"].map(|name| format!("splitbrain-{name}"));
    let mut build = tree.cargo(&["build", "--workspace", "--bin", "splitbrain"]);
    let started = ["guest", "hopeful", "host", "planted-server", "supervisor"].into_iter();
    build.args(started.chain(ours.iter().map(String::as_str)).flat_map(|it| ["--example", it]));
    // A part with the lowest priority must not compile here: all others would wait for its lock.
    build.args(SLOW_TESTS.iter().flat_map(|name| ["--test", name]));
    build
}

/// The step that runs those tests of one of [`SLOW_TESTS`] which a filter chooses. With nextest,
/// each test has a process of its own, so that it inherits no file or socket of another test.
fn tests<'a>(tree: &Tree, target: &str, filter: &str) -> Step<'a> {
    tests_with(tree, target, filter, None)
}

/// The same, with a variable of the environment.
fn tests_with<'a>(
    tree: &Tree,
    target: &str,
    filter: &str,
    variable: Option<(&str, String)>,
) -> Step<'a> {
    let mut tests = tree.cargo(&["nextest", "run", "--workspace", "--cargo-profile", "dev"]);
    tests.args(["--no-fail-fast", "--test", target, "-E", filter]).envs(variable);
    // Real servers mostly wait.
    tests.args((target == "servers").then_some("--test-threads=4"));
    Step::run("tests", tests, SEED)
}

/// The step that runs another chore with these options.
fn chore<'a>(
    tree: &'a Tree,
    name: &'static str,
    run: fn(&Tree, &[String]) -> anyhow::Result<bool>,
    options: &[&str],
    remedy: &'static str,
) -> Step<'a> {
    let options: Vec<String> = options.iter().map(ToString::to_string).collect();
    Step::call(name, move || run(tree, &options), remedy)
}

fn trials(tree: &Tree, extent: Extent) -> Vec<Step<'_>> {
    let sample = Sample::of(tree);
    let [only, using] =
        [format!("--only={}", sample.nodes()), format!("--using={}", sample.algorithms())];
    let options: &[&str] = match extent {
        Extent::Sample => &[&only, &using, "--lint"],
        Extent::Wide => &[],
        Extent::Full => &["--shrink", "--unnoticed"],
    };
    let remedy = "Each line with ✗ names a node and its trial: see nodes/README.md.";
    vec![chore(tree, "trials", nodes::run, options, remedy)]
}

/// The tests of the course that a filter chooses.
fn graded<'a>(tree: &Tree, filter: &str, extent: Extent) -> Vec<Step<'a>> {
    let only = extent.narrows(|| Sample::of(tree));
    let only = only.map(|sample| (SAMPLE, [sample.exercises(), sample.steps()].join(",")));
    vec![tests_with(tree, "course", filter, only)]
}

fn lint(tree: &Tree, _: Extent) -> Vec<Step<'_>> {
    let clippy = |name, packages: &[&str], remedy| {
        let mut clippy = tree.cargo(&["clippy"]);
        clippy.args(packages).args(["--", "-D", "warnings"]);
        Step::run(name, clippy, remedy)
    };
    let all = ["--workspace", "--features", "splitbrain-cli/queue"];
    // Cargo counts only the tests of `cargo test` among all targets.
    let slow: Vec<&str> = SLOW_TESTS.iter().flat_map(|name| ["--test", name]).collect();
    let correct = "Correct the code, or add `#[expect(lint, reason = \"...\")]`.";
    let exercises = "Run `rustfmt --edition 2024` on the files that it names.";
    let rules = "Each complaint names its file and line; the rules are in STYLE.md.";
    let section = "Write the missing test, and name it after the section.";
    vec![
        Step::run(
            "format",
            tree.cargo(&["fmt", "--all", "--", "--check"]),
            "Run `cargo fmt --all`.",
        ),
        Step::run("exercises", course::format(tree), exercises),
        chore(tree, "tidy", tidy::run, &[], rules),
        chore(tree, "concordance", concordance::run, &[], section),
        clippy("clippy", &[&all[..], &["--all-targets"]].concat(), correct),
        clippy("slow tests", &[&all[..], &slow].concat(), correct),
        clippy(
            "learner",
            &["-p", "splitbrain-cli", "--no-default-features"],
            "Learners build the program without default features: correct these warnings, too.",
        ),
    ]
}

fn servers(tree: &Tree, _: Extent) -> Vec<Step<'_>> {
    let logs = "The history and the logs of the servers are in target/tmp/chaos.";
    vec![
        tests(tree, "servers", "all()"),
        chore(tree, "exercise", course::run, &["--serve"], "A learner's servers do not work."),
        Step::call("chaos", || chaos::run(tree), logs),
    ]
}

fn pages(tree: &Tree, extent: Extent) -> Vec<Step<'_>> {
    let figure = "A figure does not play in the browser as it should: see docs/look/stage.md.";
    let only = format!("--only={}", Sample::of(tree).chapters());
    let options: &[&str] = match extent {
        Extent::Sample => &["--check", "--sample", &only],
        Extent::Wide => &["--check", "--sample"],
        Extent::Full => &["--check"],
    };
    vec![
        chore(tree, "viewer", web::run, &[], "The scripts of the viewer are in crates/viewer/web."),
        chore(tree, "site", site::run, options, figure),
    ]
}

fn docs(tree: &Tree, extent: Extent) -> Vec<Step<'_>> {
    // These packages contain sources of other packages, whose documentation is checked there.
    let others = ["--exclude", "splitbrain-check-units", "--exclude", "splitbrain-serve-units"];
    let all = [&["--workspace"][..], &others].concat();
    let mut rustdoc = tree.cargo(&["doc", "--no-deps"]);
    rustdoc.args(extent.narrows(|| vec!["--package", "splitbrain"]).unwrap_or(all));
    rustdoc.env("RUSTDOCFLAGS", "-D warnings");
    let sample = Sample::of(tree);
    let [pages, chapters] = [sample.pages(), sample.chapters()].map(|it| format!("--only={it}"));
    let [pages, chapters] = [&*pages, &*chapters].map(|it| Vec::from_iter(extent.narrows(|| it)));
    let output = "Update the output in the page, or correct the program.";
    let texts = "Run `cargo xtask guide`, and correct the texts that it reports.";
    let mut types = tree.program("mypy", &["--strict", "--cache-dir=target/mypy-guide"]);
    types.arg("--ignore-missing-imports");
    types.args(tree.ending(".py").filter(|file| file.starts_with("guide/")));
    let recorder = tree.program("python3", &["-Bm", "unittest", "discover", "guide/recorder"]);
    vec![
        Step::run("mypy", types, "Correct the types of the recorder, or of a figure's service."),
        Step::run("recorder", recorder, "Correct guide/recorder."),
        Step::call("readme", || readme::check(tree), output),
        chore(tree, "manual", manual::run, &pages, output),
        chore(tree, "guide", guide::run, &[&["--check"], &chapters[..]].concat(), texts),
        Step::run("rustdoc", rustdoc, "A link leads nowhere, or its markup is wrong."),
    ]
}
