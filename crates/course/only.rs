//! Builds only some of the planted bugs, for work on one node or on one bug:
//! `SPLITBRAIN_BUGS=abd,raft/no-sync`.

/// The variable with the nodes, exercises and single bugs to build, separated by commas. If it is
/// not set, all are built.
const VARIABLE: &str = "SPLITBRAIN_BUGS";

/// Whether to build this bug, or at least one bug of this node or exercise.
#[expect(clippy::disallowed_methods, reason = "the user of the build chooses what is built")]
pub(crate) fn wanted(name: &str) -> bool {
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    let is_in = |part: &str, whole: &str| {
        part.strip_prefix(whole).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    let asked_for = |asked: &str| is_in(name, asked) || is_in(asked, name);
    std::env::var(VARIABLE).map_or(true, |only| only.split(',').map(str::trim).any(asked_for))
}
