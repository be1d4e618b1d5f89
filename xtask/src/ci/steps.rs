//! The commands that each CI job runs.
//!
//! All slow tests are built with `--workspace` and the `dev` profile. Any other package set or
//! profile would make Cargo compile the libraries again.

use crate::bench::search::findings;
use crate::plan::Step;
use crate::tidy::SLOW_TESTS;
use crate::tree::Tree;
use crate::{chaos, clusters, concordance, course, dist, fuzz, guide, libraries, macos, manual};
use crate::{nodes, package, projects, protocols, readme, site, snippets, tidy, tour, web};

type Chore = fn(&Tree, &[String]) -> anyhow::Result<bool>;

/// The variable that limits the tests to a quick check of some exercises or demo-shop cases.
pub(super) const SAMPLE: &str = "SPLITBRAIN_SAMPLE";
/// The variable that selects an exercise, with all its solutions and wrong programs.
pub(super) const ONLY: &str = "SPLITBRAIN_BUGS";
/// The variable that asks for more seeds and repetitions.
pub(super) const SLOW: &str = "SLOW";

// The core's fixed samples.
const NODES: &str = "--only=abd,broadcast,cache,chandy-lamport,g-counter,paxos,primary-backup,\
                     raft-basic,read-committed,swim,two-phase-commit";
pub(super) const EXERCISES: &str = "echo,election,framing,two-phase-commit,store-log,store-resp";
const PAGES: &str = "--only=start/first-exercise,start/first-failure,test/any-language,test/load";
const CHAPTERS: &str = "--only=preface.md,queues.md,retries.md";

// Nextest filters that divide a test target between jobs.
const SHOP: &str = "test(/^track::/)";
const SHOP_EXERCISE: &str = "test(/^track::(skeletons_fail|wrong_|incidents_accept|the_failure)/)";
const SHIFTS: &str = "test(/^(live|shifts)::/)";
const SHIFT_CAUSE: &str = "test(/^shifts::(each_cause|rust::each_cause.*javascript)/)";
const RUST_SHIFT_CAUSE: &str = "test(/^shifts::rust::each_cause.*honest_fix/)";
const ANALYSIS: &str = "test(/^analysis::/)";
const ANALYSIS_STARTERS: &str = "test(/^analysis::starters::/)";
const DATABASE: &str = "test(/^database::/)";
const MILESTONE: &str = "test(/^database::each_milestone/)";
const HTTP_PROXY: &str = "test(/^lab_proxy::/)";
const RUNTIMES: &str = "test(/^servers::(go|java|etcd)_is_sound|^stack::presets_have|\
                        ^deploy::a_rename|^node_lines::drivers/)";
const STACK: &str = "test(/^search::planted_bugs|^suggestions::a_suggested_check|\
                     ^failover::the_demo|^campaign::two_workers|^deploy::a_migration_behind|\
                     ^replay::a_race|^retests::(a_bug|the_number)|\
                     ^races::(timers|a_lagging|an_early_job|runs_with_faults|limits|webhooks)/)";
const DEMO_TYPES: &str = "test(/^shops::.*_are_typed/)";
const EXPRESS: &str = "test(the_shop_in_javascript)";
const AXUM: &str = "test(the_shop_in_rust)";
const COMPOSE: &str = "test(/^compose::/)";
const CONTAINERS: &str = "test(/^containers::/)";
const PYTHON_LINES: &str = "test(/^python_lines::(frameworks|a_hang|a_library)/)";
const RUST_LINES: &str = "test(calls_through_rust_drivers_have_lines)";
const RACE_TRIALS: &str = "test(/^trials::/)";
const SUITES: &str = "test(/^suites::an?_(client|write|update|pause|signup)/)";
const GIFT_CARDS: &str = "test(the_rust_tutorial)";
const SUGGESTIONS: &str = "test(the_shop_gets_suggestions)";
/// Leaves out the tests that the core runs for the whole course.
const EXERCISE: &str = "not test(/no_warnings|given_node|_text|the_table|is_listed/)";

const SEED: &str = "A randomized test prints its seed when it fails: rerun that test alone first.";
const TRIALS: &str = "Each line with ✗ names a node and its trial: see nodes/README.md.";
const OUTPUT: &str = "Update the output in the page, or correct the program.";
const GUIDE: &str = "Run `cargo xtask guide`, and correct the pages that it reports.";

pub(super) fn unit<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    vec![Step::run("tests", tree.cargo(&["test", "--no-fail-fast"]), SEED)]
}

pub(super) fn lint<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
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
        clippy(tree, "clippy", &[&all[..], &["--all-targets"]].concat(), correct),
        clippy(tree, "slow tests", &[&all[..], &slow].concat(), correct),
        Step::run(
            "install",
            tree.cargo(&["check", "--locked", "--package", "splitbrain-cli"]),
            "`cargo install` must compile without the features that only tests turn on.",
        ),
    ]
}

pub(super) fn nodes<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    vec![chore(tree, "trials", nodes::run, &[NODES, "--lint"], TRIALS)]
}

pub(super) fn course<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "course", "all()", &[(SAMPLE, EXERCISES)])
}

pub(super) fn levels<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "levels", "all()", &[])
}

pub(super) fn machines<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let others = [
        SHOP,
        SHIFTS,
        ANALYSIS,
        DATABASE,
        RUNTIMES,
        STACK,
        DEMO_TYPES,
        EXPRESS,
        AXUM,
        COMPOSE,
        CONTAINERS,
        PYTHON_LINES,
        RUST_LINES,
        RACE_TRIALS,
        SUITES,
        GIFT_CARDS,
        SUGGESTIONS,
    ];
    tests(tree, "machines", &format!("not ({})", others.join(" or ")), &[])
}

pub(super) fn smoke<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    express(tree, "lost-update")
}

pub(super) fn docs<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    vec![
        build(tree),
        Step::call("readme", || readme::check(tree), OUTPUT),
        chore(tree, "manual", manual::run, &[PAGES], OUTPUT),
        chore(tree, "commands", manual::run, &["--parse"], "Correct the command in the page."),
        chore(tree, "guide", guide::run, &["--check", CHAPTERS], GUIDE),
        chore(tree, "tour", tour::run, &["--check"], "Run `cargo xtask tour`."),
    ]
}

pub(super) fn raft<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    vec![chore(tree, "trials", nodes::run, &["--only=raft", "--recipes"], TRIALS)]
}

pub(super) fn searches<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "searches", "all()", &[])
}

pub(super) fn servers<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let logs = "The history and the logs of the servers are in target/tmp/chaos.";
    let planted = tree.cargo(&["build", "--workspace", "--example=planted-server"]);
    let mut steps =
        vec![Step::run("planted", planted, "Update crates/servers/serve/units/planted.")];
    steps.extend(tests(tree, "servers", "all()", &[]));
    steps.extend([
        chore(tree, "exercise", course::run, &["--serve"], "A learner's servers do not work."),
        Step::call("chaos", || chaos::run(tree), logs),
    ]);
    steps
}

pub(super) fn commands<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "commands", &format!("not {HTTP_PROXY}"), &[])
}

/// In a build of the whole workspace, this crate's `syn` would make Cargo compile everything again.
pub(super) fn rules<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let tests = tree.cargo(&["test", "--package=splitbrain-rules", "--test=rules"]);
    vec![Step::run("tests", tests, SEED)]
}

pub(super) fn http_proxy<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let oha = tree.program("bash", &[".ci/install", "oha"]);
    let mut steps = vec![Step::run("oha", oha, "Install oha and add it to PATH.")];
    steps.extend(tests(tree, "commands", HTTP_PROXY, &[]));
    let units = tree.cargo(&["test", "--package=splitbrain-gateway"]);
    steps.push(Step::run("units", units, SEED));
    steps
}

pub(super) fn runtimes<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", RUNTIMES, &[])
}

pub(super) fn stack<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", STACK, &[])
}

pub(super) fn shop_lab<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", &format!("{SHOP} and not {SHOP_EXERCISE}"), &[(SLOW, "1")])
}

pub(super) fn shift_lab<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", &format!("{SHIFTS} and not ({SHIFT_CAUSE} or {RUST_SHIFT_CAUSE})"), &[])
}

pub(super) fn shift<'a>(tree: &'a Tree, cause: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", SHIFT_CAUSE, &[(ONLY, cause)])
}

pub(super) fn rust_shift<'a>(tree: &'a Tree, cause: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", RUST_SHIFT_CAUSE, &[(ONLY, cause)])
}

pub(super) fn database<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", &format!("{DATABASE} and not {MILESTONE}"), &[])
}

pub(super) fn milestone<'a>(tree: &'a Tree, name: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", MILESTONE, &[(ONLY, name)])
}

pub(super) fn analysis<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", &format!("{ANALYSIS} and not {ANALYSIS_STARTERS}"), &[])
}

pub(super) fn analysis_starters<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", ANALYSIS_STARTERS, &[])
}

pub(super) fn guide<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let recorder = tree.program("python3", &["-Bm", "unittest", "discover", "guide/recorder"]);
    vec![
        build(tree),
        Step::run("recorder", recorder, "Correct guide/recorder."),
        chore(tree, "guide", guide::run, &["--check"], GUIDE),
    ]
}

pub(super) fn listings<'a>(tree: &'a Tree, language: &str) -> Vec<Step<'a>> {
    let mut tests = tree.program("bash", &["guide/listings/tests/run.sh"]);
    tests.arg(tree.file_of("splitbrain")).arg(language);
    vec![build(tree), Step::run("faults", tests, "The saved runs are in target/listings.")]
}

pub(super) fn web<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    vec![build(tree), chore(tree, "viewer", web::run, &[], "The scripts are in crates/viewer/web.")]
}

pub(super) fn site<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let remedy = "A figure does not play in the browser as it should: see docs/look/viewer.md.";
    vec![build(tree), chore(tree, "site", site::run, &["--check"], remedy)]
}

pub(super) fn tour<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let remedy = "Fix the lesson or crates/viewer/web, and then run `cargo xtask tour`.";
    vec![chore(tree, "browsers", tour::run, &["--play"], remedy)]
}

pub(super) fn demos<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let outdated = "The \"Bugs found\" page is outdated: run `cargo xtask projects --write-page`.";
    let mut steps = tests(tree, "machines", DEMO_TYPES, &[]);
    steps.push(Step::call("page", || projects::page::is_current(tree), outdated));
    steps
}

pub(super) fn clusters<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let remedy = "Each line with ✗ names a command: run it in target/clusters.";
    vec![build(tree), Step::call("tests", || clusters::run(tree), remedy)]
}

pub(super) fn rustdoc<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let mut rustdoc = tree.cargo(&["doc", "--no-deps", "--workspace", "--keep-going"]);
    // These are copies of other packages, with the same documentation.
    rustdoc.args(["--exclude=splitbrain-histories-units", "--exclude=splitbrain-serve-units"]);
    rustdoc.env("RUSTDOCFLAGS", "-D warnings");
    vec![Step::run("rustdoc", rustdoc, "A link leads nowhere, or its markup is wrong.")]
}

pub(super) fn learner<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let remedy = "Learners build the program without default features: fix these warnings too.";
    vec![clippy(tree, "clippy", &["-p", "splitbrain-cli", "--no-default-features"], remedy)]
}

pub(super) fn libraries<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let remedy = "A library or an async node fails: see docs/test/library.md.";
    vec![chore(tree, "libraries", libraries::run, &[], remedy)]
}

pub(super) fn macos<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let remedy = "Put what only Linux has behind `#[cfg(target_os = \"linux\")]`.";
    vec![Step::call("check", || macos::check(tree), remedy)]
}

pub(super) fn package<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let remedy = "A package must hold every file that it includes: see xtask/src/package.rs.";
    vec![chore(tree, "packages", package::run, &["--check"], remedy)]
}

pub(super) fn dist<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    with_program(tree, dist::run, &["--quick"], "See the failed test above.")
}

pub(super) fn fuzz<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    vec![Step::run("build", fuzz::debug_build(tree), "Update tools/fuzz and its Cargo.lock.")]
}

pub(super) fn stored<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "stored", "all()", &[])
}

pub(super) fn snippets<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let remedy = "Keep the documented API, or give the example its context in tools/snippets.";
    vec![Step::call("check", || snippets::check(tree), remedy)]
}

pub(super) fn aarch64<'a>(tree: &'a Tree, test: &str) -> Vec<Step<'a>> {
    let remedy = "The virtual machine's logs are in target/aarch64.";
    vec![Step::run("qemu", tree.program("bash", &["tools/aarch64/run.sh", test]), remedy)]
}

pub(super) fn docker<'a>(tree: &'a Tree, test: &str) -> Vec<Step<'a>> {
    let remedy = "The logs are in target/docker/work/out. See tools/docker/README.md.";
    let mut qemu = tree.program("bash", &["tools/docker/run.sh", test]);

    if test == "cases" {
        return vec![Step::run("qemu", qemu, remedy)];
    }

    qemu.arg(tree.file_of("splitbrain"));
    vec![build(tree), Step::run("qemu", qemu, remedy)]
}

pub(super) fn compose<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", COMPOSE, &[])
}

pub(super) fn containers<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", CONTAINERS, &[])
}

pub(super) fn python_lines<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", PYTHON_LINES, &[])
}

pub(super) fn rust_lines<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", RUST_LINES, &[])
}

pub(super) fn trials<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", RACE_TRIALS, &[])
}

pub(super) fn suites<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", SUITES, &[])
}

pub(super) fn gift_cards<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", GIFT_CARDS, &[])
}

pub(super) fn suggestions<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", SUGGESTIONS, &[])
}

/// The quality of failure timelines is measured over all nodes together.
pub(super) fn timelines<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    vec![chore(tree, "trials", nodes::run, &["--recipes"], TRIALS)]
}

pub(super) fn openraft<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    vec![chore(tree, "bugs", libraries::run, &["--known-bugs"], "See xtask/src/libraries.rs.")]
}

pub(super) fn node<'a>(tree: &'a Tree, name: &str) -> Vec<Step<'a>> {
    let only = format!("--only={name}");
    let options: &[&str] = if is_full() { &[&only, "--shrink", "--unnoticed"] } else { &[&only] };
    vec![chore(tree, "trials", nodes::run, options, TRIALS)]
}

pub(super) fn exercise<'a>(tree: &'a Tree, name: &str) -> Vec<Step<'a>> {
    tests(tree, "course", EXERCISE, &[(ONLY, name)])
}

pub(super) fn store<'a>(tree: &'a Tree, step: &str) -> Vec<Step<'a>> {
    exercise(tree, &format!("store-{step}"))
}

pub(super) fn shop<'a>(tree: &'a Tree, name: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", SHOP_EXERCISE, &[(ONLY, &format!("shop-{name}")), (SLOW, "1")])
}

pub(super) fn express<'a>(tree: &'a Tree, case: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", EXPRESS, &[(SAMPLE, case)])
}

pub(super) fn axum<'a>(tree: &'a Tree, case: &str) -> Vec<Step<'a>> {
    tests(tree, "machines", AXUM, &[(SAMPLE, case)])
}

pub(super) fn planted<'a>(tree: &'a Tree, name: &str) -> Vec<Step<'a>> {
    known_bug(tree, |tree, options| findings::run(tree, "planted", options), name)
}

pub(super) fn release<'a>(tree: &'a Tree, name: &str) -> Vec<Step<'a>> {
    known_bug(tree, |tree, options| findings::run(tree, "releases", options), name)
}

pub(super) fn project<'a>(tree: &'a Tree, name: &str) -> Vec<Step<'a>> {
    let remedy = "Each line with ✗ names a test and its log: see demos/projects/README.md.";
    let mut steps = with_program(tree, projects::run, &[&format!("--only={name}")], remedy);

    // The manual shows two more commands, each for one project.
    match name {
        "kysely" => {
            let options = ["--only=kysely", "--standalone"];
            steps.push(chore(tree, "standalone", projects::run, &options, remedy));
        }
        "celery" => {
            let script = ["demos/projects/compare_queues.py", "--only=celery", "--program"];
            let mut compare = tree.program("python3", &script);
            compare.arg(tree.file_of("splitbrain"));
            steps.push(Step::run("compare", compare, "Its reports are in target/demos/projects."));
        }
        _ => {}
    }
    steps
}

pub(super) fn page<'a>(tree: &'a Tree, name: &str) -> Vec<Step<'a>> {
    vec![build(tree), chore(tree, "manual", manual::run, &[&format!("--only={name}")], OUTPUT)]
}

pub(super) fn protocol<'a>(tree: &'a Tree, name: &str) -> Vec<Step<'a>> {
    let remedy = "Each line with ✗ names a command: run it in target/demos/protocols.";
    with_program(tree, protocols::run, &[&format!("--only={name}")], remedy)
}

fn known_bug<'a>(tree: &'a Tree, run: Chore, name: &str) -> Vec<Step<'a>> {
    let (only, remedy) = (format!("--only={name}"), "Compare the report with the bug's case.toml.");
    let mut steps = with_program(tree, run, &[&only, "--check"], remedy);
    if is_full() {
        steps.extend(with_program(tree, run, &[&only, "--fixed"], remedy));
    }
    steps
}

fn is_full() -> bool {
    std::env::var_os(SLOW).is_some()
}

/// Builds the programs that tests and examples start.
fn build(tree: &Tree) -> Step<'_> {
    let mut build = tree.cargo(&["build", "--workspace", "--bin=splitbrain"]);
    build.args(["guest", "hopeful", "host", "supervisor"].map(|it| format!("--example={it}")));
    build
        .args(["demo", "sandbox", "site", "trials"].map(|it| format!("--example=splitbrain-{it}")));
    Step::run("build", build, "Fix the compiler's errors.")
}

fn clippy<'a>(tree: &Tree, name: &'static str, targets: &[&str], remedy: &'static str) -> Step<'a> {
    let mut clippy = tree.cargo(&["clippy"]);
    clippy.args(targets).args(["--", "-D", "warnings"]);
    Step::run(name, clippy, remedy)
}

/// Runs the tests of a slow test target that match a filter. Nextest gives each test its own
/// process, so that it inherits no file or socket from another test.
fn tests<'a>(tree: &'a Tree, target: &str, filter: &str, env: &[(&str, &str)]) -> Vec<Step<'a>> {
    let mut tests = tree.cargo(&["nextest", "run", "--workspace", "--cargo-profile", "dev"]);
    tests.args(["--no-fail-fast", "--no-tests=fail", "--test", target, "-E", filter]);
    // Real servers mostly wait.
    tests.args((target == "servers").then_some("--test-threads=4")).envs(env.iter().copied());
    vec![build(tree), Step::run("tests", tests, SEED)]
}

/// Runs a chore on the tests' build of splitbrain, which saves a release build.
fn with_program<'a>(
    tree: &'a Tree,
    run: Chore,
    options: &[&str],
    remedy: &'static str,
) -> Vec<Step<'a>> {
    let program = format!("--program={}", tree.file_of("splitbrain").display());
    vec![build(tree), chore(tree, "tests", run, &[options, &[&program]].concat(), remedy)]
}

/// The step that runs another chore with these options.
fn chore<'a>(
    tree: &'a Tree,
    name: &'static str,
    run: Chore,
    options: &[&str],
    remedy: &'static str,
) -> Step<'a> {
    let options: Vec<String> = options.iter().map(ToString::to_string).collect();
    Step::call(name, move || run(tree, &options), remedy)
}
