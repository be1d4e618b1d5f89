//! Replays of the runs that an earlier splitbrain saved.

use std::path::Path;

use serde_json::json;
use splitbrain_core::Validity;
use splitbrain_machine::SavedBy;
use splitbrain_stack_model::config::parse;
use splitbrain_stack_model::recipe::fault::{Expected, FaultKind, Recipe};
use splitbrain_stack_run::run::{Mode, SetupResult};

use super::saved_run::SavedRun;
use super::{identity, repeat_saved, test_fix};
use crate::evidence::experiments::Lab;
use crate::testing::{WALLET, execute_in, wallet};

const CHARGE: &str = "client → app: POST /charges/*";
const UNDECODED: &str = "client → app: bytes";
const EARLIER: &str = "an earlier splitbrain saved this run";

fn saved(version: u32, call: &str) -> SavedRun {
    let when = json!({ "answer": { "call": call, "nth": 1 } });
    let recipe = json!({
        "format": Recipe::FORMAT, "version": version, "revision": 2, "file": "system.toml",
        "seed": 1, "stalls": false, "calls": {}, "hit": [0],
        "faults": [{ "kind": "lost-answer", "whom": "link", "lasts_ms": 0, "when": when }],
    });
    SavedRun::parse(Path::new("recipe.json"), &recipe.to_string()).expect("the recipe is valid")
}

/// Returns the verdict, and all that it says about the saved run.
fn replay(saved: &SavedRun, is_fixed: bool) -> (Validity, String) {
    let system = &parse(WALLET).expect("the system is valid");
    let execute = &|recipe: &Recipe, experiment| {
        execute_in(Mode { experiment, ..Mode::default() }, system, wallet(is_fixed), recipe)
    };
    let lab = Lab { system, is_real: false, execute };

    let exact = repeat_saved(lab, &saved.recipe).ok().expect("the run completes");
    let mut said = Vec::from_iter(identity::compare(system, &saved.recipe, &exact).map(|it| it.1));
    said.extend(exact.failure.iter().flat_map(|failure| failure.notes.clone()));

    let verdict = test_fix(system, lab, &SetupResult::default(), saved, exact);
    let verdict = verdict.ok().expect("the runs complete");
    said.extend(verdict.obligations.reasons().iter().map(ToString::to_string));
    (verdict.validity(), said.join("\n"))
}

#[test]
fn every_version_finds_its_bug_and_says_who_saved_it() {
    for version in 1..Recipe::VERSION {
        let (validity, said) = replay(&saved(version, CHARGE), false);
        assert_eq!(validity, Validity::Invalid, "{said}");
        assert!(said.contains(EARLIER) && !said.contains("your code"), "{said}");
    }
}

#[test]
fn a_fix_passes_if_the_fault_still_fires() {
    let (validity, said) = replay(&saved(8, CHARGE), true);
    assert_eq!(validity, Validity::Valid, "{said}");
    assert!(said.contains(EARLIER), "{said}");
}

#[test]
fn a_renamed_call_can_show_the_bug_but_not_its_fix() {
    let (validity, said) = replay(&saved(3, UNDECODED), false);
    assert_eq!(validity, Validity::Invalid, "{said}");
    assert!(said.contains(&format!("moved to {CHARGE}")), "{said}");

    let (validity, said) = replay(&saved(3, UNDECODED), true);
    assert_eq!(validity, Validity::Unknown, "{said}");
    assert!(said.contains("named its call differently"), "{said}");
}

#[test]
fn a_fault_only_moves_to_a_call_that_may_have_been_renamed() {
    let other_link = saved(3, "app → db: bytes");
    let mut known_name = saved(3, UNDECODED);
    known_name.recipe.expected.insert(CHARGE.into(), Expected::default());
    let mut same_program = saved(Recipe::VERSION, UNDECODED);
    same_program.recipe.saved_by = SavedBy::this_program();

    for saved in [other_link, known_name, same_program] {
        let (validity, said) = replay(&saved, false);
        assert_eq!(validity, Validity::Unknown, "{said}");
    }
}

#[test]
fn a_fault_that_misses_the_requests_proves_nothing() {
    let mut late = saved(Recipe::VERSION, CHARGE);
    let crash = json!({
        "kind": "crash", "whom": { "machine": "app" }, "lasts_ms": 100, "when": { "at_ms": 100 },
    });
    late.recipe.faults = vec![serde_json::from_value(crash).expect("the fault is valid")];
    assert_eq!(replay(&late, true).0, Validity::Valid);

    late.recipe.faults[0].kind = FaultKind::DiskFull;
    let (validity, said) = replay(&late, true);
    assert_eq!(validity, Validity::Unknown, "{said}");
    assert!(said.contains("had no effect"), "{said}");
}

#[test]
fn a_recipe_that_lists_no_hits_still_needs_a_fault() {
    let mut unlisted = saved(8, "app → db: bytes");
    unlisted.recipe.fired.clear();
    assert_eq!(replay(&unlisted, true).0, Validity::Unknown);
}
