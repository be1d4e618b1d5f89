//! The kinds of exercise, and everything that differs between them.
//!
//! Each kind is one constant below, which lists how it differs from a plain node exercise. A
//! command reads the field that it needs, such as the medal that completes an exercise, instead of
//! asking which kind it has. Where the difference is code rather than data, the command matches on
//! [`Package`] or [`Harness`], so that the compiler points to it when a variant is added.
//!
//! The paths of an exercise's files depend on its name, and are in its `Layout`.

use std::time::Duration;

use splitbrain_search::grade::Medal;

use crate::language::Language;

/// How a kind of exercise is built, graded and described.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Kind {
    /// Where its code lives, and therefore how it is built and reset.
    pub package: Package,
    /// What runs its tests.
    pub harness: Harness,
    /// The medal that completes it.
    pub(crate) goal: Medal,
    /// The languages to choose from. The first is the default.
    pub(crate) languages: &'static [Language],
    /// The extensions of the files that count as the learner's code.
    pub(crate) extensions: &'static [&'static str],
    /// The crates that it can use without Cargo, or `None` if learners cannot add dependencies.
    pub(crate) provided_crates: Option<&'static [&'static str]>,
    /// Whether it needs the optimized library, with its transaction checkers.
    pub(crate) needs_transactions: bool,
    /// Whether it runs without sockets, so that it can be sandboxed and repeated exactly.
    pub(crate) is_sandboxed: bool,
    /// Whether finding the cause is part of the task, so that no text may reveal it early.
    pub(crate) hides_cause: bool,
    /// How long one run may take before it counts as an infinite loop.
    pub(crate) run_timeout: Duration,
    pub(crate) texts: Texts,
}

/// A Cargo package in a lab.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Package {
    /// The lab's root package, in which each exercise is one program.
    Exercises,
    /// `shop/`, in which each exercise is a web service.
    Shop,
    /// `store/`, which is a single program that all steps share.
    Store,
}

/// The way in which a program is tested.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Harness {
    /// The program runs its nodes in the simulator.
    Simulator,
    /// The program calls a function with generated inputs.
    Function,
    /// The program runs as real servers.
    Servers,
    /// A `system.toml` runs the service with its databases.
    System,
    /// A `system.toml` stages an outage and its drills.
    Incident,
}

/// The wording that depends on the kind.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Texts {
    /// What the learner is working on, such as "exercise".
    pub(crate) noun: &'static str,
    /// What a single test is called, such as "run".
    pub(crate) trial: &'static str,
    /// What it is instead of a standalone node. The text follows its name.
    pub(crate) not_a_node: Option<&'static str>,
    /// Why a failure cannot be stepped through or rerun without a fault.
    pub(crate) no_stepping: Option<&'static str>,
    /// Why a failure cannot be opened in a browser.
    pub(crate) no_viewer: Option<&'static str>,
    /// The verdict for a program that never returns, unless the usual one applies.
    pub(crate) stuck: Option<&'static str>,
    /// The heading for its known mistakes.
    pub(crate) bugs: &'static str,
    /// Completes the sentence "Each of these ..." about those mistakes.
    pub(crate) bugs_origin: &'static str,
    /// Announces the third hint.
    pub(crate) last_hint: &'static str,
    /// Says when our solution becomes visible.
    pub(crate) solution_unlocks: &'static str,
    /// Introduces the faults that it survives, in a portfolio.
    pub(crate) environment: &'static str,
}

impl Kind {
    /// A node in the simulator.
    pub(crate) const NODE: Self = Self {
        package: Package::Exercises,
        harness: Harness::Simulator,
        goal: Medal::Correct,
        languages: &[Language::Rust],
        extensions: &["rs"],
        provided_crates: Some(&["serde", "splitbrain"]),
        needs_transactions: false,
        is_sandboxed: true,
        hides_cause: false,
        run_timeout: Duration::from_secs(10),
        texts: Texts {
            noun: "exercise",
            trial: "run",
            not_a_node: None,
            no_stepping: None,
            no_viewer: None,
            stuck: None,
            bugs: "Planted bugs",
            bugs_origin: "bugs was planted in our solution",
            last_hint: "The next hint reveals the fix.",
            solution_unlocks: "yours is correct",
            environment: "On a simulated disk",
        },
    };

    /// A plain function.
    pub(crate) const FUNCTION: Self = Self {
        harness: Harness::Function,
        texts: Texts {
            trial: "input",
            not_a_node: Some("is a Rust function, not a node"),
            no_stepping: Some(NO_TIMELINE),
            no_viewer: Some(NO_TIMELINE),
            stuck: Some(FUNCTION_STUCK),
            ..Self::NODE.texts
        },
        ..Self::NODE
    };

    /// A web service on real databases.
    pub(crate) const SERVICE: Self = Self {
        package: Package::Shop,
        harness: Harness::System,
        languages: &Language::ALL,
        extensions: &["rs", "js", "sql"],
        provided_crates: None,
        is_sandboxed: false,
        texts: Texts {
            not_a_node: Some("is a web service, not a node"),
            no_stepping: Some(
                "v steps through this run in a browser; 'splitbrain replay' lists all its calls\n",
            ),
            bugs: "Incorrect fixes",
            bugs_origin: "fixes was applied to the skeleton",
            environment: "With real databases",
            ..Self::NODE.texts
        },
        ..Self::NODE
    };

    /// A web service that shows only the symptoms of its bug.
    pub(crate) const INCIDENT: Self = Self {
        harness: Harness::Incident,
        hides_cause: true,
        texts: Texts {
            last_hint: "The next hint explains what the evidence shows.",
            ..Self::SERVICE.texts
        },
        ..Self::SERVICE
    };

    /// A step of the store in the simulator. Later steps rely on its limits, and its runs have many
    /// more events than an exercise's.
    pub(crate) const STEP: Self = Self {
        package: Package::Store,
        goal: Medal::Efficient,
        provided_crates: Some(STORE_CRATES),
        needs_transactions: true,
        run_timeout: Duration::from_secs(60),
        texts: Texts {
            noun: "step",
            not_a_node: Some("is a step in the store package, which runs its own servers"),
            solution_unlocks: "this stage is finished",
            ..Self::NODE.texts
        },
        ..Self::NODE
    };

    /// A step of the store that tests a plain function.
    pub(crate) const FUNCTION_STEP: Self = Self {
        harness: Harness::Function,
        run_timeout: Self::FUNCTION.run_timeout,
        texts: Texts {
            trial: Self::FUNCTION.texts.trial,
            no_stepping: Some(NO_TIMELINE),
            no_viewer: Some(NO_TIMELINE),
            stuck: Some(FUNCTION_STUCK),
            ..Self::STEP.texts
        },
        ..Self::STEP
    };

    /// A step of the store that runs real servers.
    pub(crate) const SERVER_STEP: Self = Self {
        harness: Harness::Servers,
        is_sandboxed: false,
        texts: Texts {
            trial: "real trial",
            no_stepping: Some(NO_REPLAY),
            environment: "As real servers",
            ..Self::STEP.texts
        },
        ..Self::STEP
    };
}

/// The crates that the store can use without Cargo.
pub(crate) const STORE_CRATES: &[&str] = &["serde", "serde_json", "splitbrain"];

const NO_TIMELINE: &str =
    "function exercises have no timeline; the report already shows the full input\n";

const FUNCTION_STUCK: &str = "your function took more than 10 seconds on a single input.
Look for an infinite loop, or a loop that scans all earlier data on every call.
";

const NO_REPLAY: &str = "a run on real servers cannot be replayed or changed\n";
