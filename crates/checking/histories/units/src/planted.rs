//! Plants bugs in the judges, and tests that the tests notice them.
//!
//! PROBLEM     A judge that overlooks an error gives a ✓ to a wrong program. Who tests the tests of
//!             the judges?
//! IDEA        Each patch in `planted/` plants one bug in a judge. This package compiles the judges
//!             with all bugs at once, each of them switched off. The test below switches on one bug
//!             after the other; then the test that the patch names must fail.
//! READ NEXT   crates/build/builder/src/plant.rs

use std::cell::Cell;

use splitbrain_core::{Rng, side_by_side};

use crate::fuzz::models;
use crate::tests::{cases, isolation, kafka, memory, objects, weak_isolation};

/// A bug that can be switched on.
#[derive(Debug)]
struct Bug {
    /// The name of its patch: `counter/later-add-counts`.
    name: &'static str,
    /// The test that notices it: a file with named histories, such as `tests/kafka.rs`, or a model
    /// of the self-test kit, such as `fuzz lin-queue`.
    test: &'static str,
}

// BUGS contains all bugs. The number of a bug is its position, from 1.
include!(concat!(env!("OUT_DIR"), "/bugs.rs"));

thread_local! {
    static ON: Cell<usize> = const { Cell::new(0) };
}

/// The number of the bug that is switched on, or 0. Each patched function asks for it.
pub(crate) fn number() -> usize {
    ON.get()
}

/// Runs `body` with this bug switched on, or without any bug if the number is 0.
pub(crate) fn with<T>(number: usize, body: impl FnOnce() -> T) -> T {
    let before = ON.replace(number);
    let result = body();
    ON.set(before);
    result
}

/// Returns the named histories whose verdicts differ from the expected ones.
type Named = fn() -> Vec<String>;
const NAMED: [(&str, Named); 6] = [
    ("tests/cases.rs", cases::failures),
    ("tests/isolation.rs", isolation::failures),
    ("tests/kafka.rs", kafka::failures),
    ("tests/objects.rs", objects::failures),
    ("tests/memory.rs", memory::failures),
    ("tests/weak_isolation.rs", weak_isolation::failures),
];

/// Compared histories per model. The rarest bug shows up in one of 2,400.
const HISTORIES: u64 = 3_000;

/// Whether the test that a planted bug names fails with this bug.
fn is_noticed(number: usize, bug: &Bug) -> bool {
    if let Some(name) = bug.test.strip_prefix("fuzz ") {
        let model = models(name).find(|model| model.name == name);
        let model = model.unwrap_or_else(|| panic!("{bug:?} names no model"));
        return with(number, || (model.run)(&mut Rng::new(20_261_122), HISTORIES)).is_err();
    }
    let named = NAMED.iter().find(|(file, _)| *file == bug.test);
    let (_, failures) = named.unwrap_or_else(|| panic!("{bug:?} names no test"));
    !with(number, failures).is_empty()
}

#[test]
fn planted_bugs_are_noticed() {
    let bugs: Vec<(usize, &Bug)> = (1..).zip(BUGS).collect();
    let noticed = side_by_side(&bugs, 4, |(number, bug)| is_noticed(*number, bug), |_| false);
    let pairs = bugs.iter().zip(noticed).filter(|(_, is_noticed)| !is_noticed);
    let unnoticed: Vec<&str> = pairs.map(|((_, bug), _)| bug.name).collect();
    assert!(unnoticed.is_empty(), "{unnoticed:?}");
}
