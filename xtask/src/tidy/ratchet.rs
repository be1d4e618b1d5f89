//! The exceptions to the rules, with their reasons. The list should shrink: a new exception needs a
//! better reason than a lack of time.

/// Functions longer than [`FUNCTION_LINES_MAX`]: the file, the name, and the maximum number of
/// lines.
pub(super) const LONG_FUNCTIONS: &[(&str, &str, usize)] = &[
    // A table of events, one row after the other.
    ("crates/simulator/report/tests/pictures/worlds.rs", "busy", 118),
];

/// The maximum number of lines of code in a function, including its signature.
pub(super) const FUNCTION_LINES_MAX: usize = 60;

/// The maximum width of a line, not counting the text of string literals.
pub(super) const COLUMNS_MAX: usize = 100;

/// The maximum size of a file, in bytes.
pub(super) const FILE_BYTES_MAX: u64 = 1_000_000;

/// The maximum number of names that the facade exports. A learner must know them before writing a
/// node.
pub(super) const FACADE_NAMES_MAX: usize = 38;

/// The maximum number of our own words in the glossary. A user must learn each of them.
pub(super) const WORDS_MAX: usize = 50;

/// Files below the I/O crates that may do some I/O: the file, the names, the reason. None of this
/// can affect a verdict.
pub(super) const GRANTS: &[(&str, &[&str], &str)] = &[
    (
        "crates/simulator/search/src/campaign.rs",
        &["Instant", "std::fs"],
        "the elapsed time or the processor's is printed, or ends a test; it changes no run",
    ),
    (
        "crates/simulator/search/src/campaign/budget.rs",
        &["std::thread"],
        "it ends a slow shrinking",
    ),
    (
        "crates/simulator/search/src/campaign/chunks.rs",
        &["std::thread"],
        "each thread runs some of the seeds",
    ),
    ("crates/simulator/search/src/campaign/each_seed.rs", &["std::thread"], "the same"),
    (
        "crates/splitbrain/src/course/watchdog.rs",
        &["std::thread", "std::process", "env::var", "thread::"],
        "only time shows that a handler never returns; a run that ends is not affected",
    ),
    (
        "crates/topics/network/src/framing.rs",
        &["std::process"],
        "the exit status of a `main` function",
    ),
    ("crates/topics/network/src/tap.rs", &["std::process"], "the same"),
    ("crates/topics/bitcoin/src/block_headers.rs", &["std::process"], "the same"),
    ("crates/topics/bitcoin/src/command.rs", &["std::process"], "the same"),
    (
        "crates/topics/network/src/tap/live.rs",
        &["std::fs", "fs::", "std::process", "env::args", "std::thread"],
        "the kernel pings a learner's host; no medal depends on it",
    ),
    ("crates/splitbrain/src/test/compared.rs", &["fs::"], "a test writes its first baseline"),
    (
        "crates/simulator/search/src/coverage.rs",
        &["std::thread", "Instant"],
        "each thread runs some of the seeds; the measured time is only shown with the progress",
    ),
    (
        "crates/simulator/explore/src/search/breadth_first.rs",
        &["std::thread"],
        "each thread explores some of the states; the verdict is the same on any number of them",
    ),
    (
        "crates/base/core/src/real_time/host.rs",
        &["Instant", "SystemTime"],
        "it runs nodes as real servers; no simulation uses it",
    ),
    (
        "crates/base/core/src/side_by_side.rs",
        &["std::thread"],
        "threads carry out several tasks at once; the result is the same on any number of them",
    ),
    (
        "crates/simulator/search/src/runs.rs",
        &["std::fs", "fs::"],
        "runs are kept in .splitbrain/runs",
    ),
    (
        "crates/simulator/search/src/terminal/session.rs",
        &["Instant", "env::var"],
        "progress and colour of a terminal",
    ),
    (
        "crates/splitbrain/src/course/exercise.rs",
        &["std::process", "std::fs", "read_file", "env::args"],
        "the main function of a learner's exercise",
    ),
    (
        "crates/splitbrain/src/course/encoded.rs",
        &["std::process"],
        "the same, with encoded messages",
    ),
    (
        "crates/splitbrain/src/course/function.rs",
        &["std::process", "env::args"],
        "the main function of an exercise that is a function",
    ),
    ("crates/splitbrain/src/course/error_budget.rs", &["std::process"], "the same"),
    ("crates/splitbrain/src/course/placement.rs", &["std::process"], "the same"),
    ("crates/topics/systems/src/supervisor.rs", &["std::process"], "the same"),
    (
        "crates/splitbrain/src/course/store/program.rs",
        &["std::process", "env::args"],
        "that of the store",
    ),
    ("crates/splitbrain/src/test.rs", &["std::process"], "the main function of a user's program"),
    ("crates/splitbrain/src/test/unshared.rs", &["std::process"], "the same"),
];

/// Modules that import each other: their folder, their names, the reason.
pub(super) const CIRCLES: &[(&str, &str, &str)] = &[(
    "crates/base/core/src/",
    "context, node, opaque",
    "the handlers of both kinds of nodes take a `Context`, which has the types of its node",
)];

/// Packages of which the lock file may have two versions: the name, the reason.
pub(super) const TWICE: &[(&str, &str)] = &[
    ("embedded-io", "postcard names two versions, and compiles neither without their features"),
    ("windows-sys", "ring names an older one, for a system on which splitbrain does not run"),
    ("windows-link", "two versions are named for a system on which splitbrain does not run"),
    ("base64", "async-nats needs an older one; only `splitbrain campaign --queue` compiles it"),
    ("getrandom", "async-nats needs a newer one than ring"),
    ("syn", "the macros of landlock and loona-hpack need version 2"),
    ("thiserror", "loona-hpack needs version 1; the lighter HPACK crates panic on bad input"),
    ("thiserror-impl", "it has the macros of thiserror"),
];

/// Words in capitals with hyphens that look like the id of a finding, but are not.
pub(super) const NOT_FINDINGS: &[&str] = &[
    // Adya's names of consistency models.
    "PL-1", "PL-2", "PL-2L", "PL-3", "PL-3U", "PL-CS", "PL-FCV", "PL-MSR", "PL-SI", "PL-SS",
];
