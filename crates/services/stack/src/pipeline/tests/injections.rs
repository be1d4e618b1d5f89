//! Verdicts on tests with `--inject`.

use super::*;
use crate::options::injection::parse_injection;

/// Tests a shop with faults that are separated by semicolons.
#[track_caller]
fn check(shop: Shop, faults: &str, status: u8, expected: &str) {
    let system = parse(&format!("{FILE}{ONCE}")).unwrap();
    let injected = faults.split(';').map(|it| parse_injection(it, false).unwrap()).collect();
    let options = &Options { injected: vec![injected], ..options(0..2) };
    assert!(!options.has_race_trials() && !options.has_regression_tests());
    let pipeline = Pipeline {
        system: &system,
        options,
        execute: &|recipe, mode, _| execute_in(mode, &system, shop.script(), recipe),
        clock: &|| Clock::Running,
        progress: &|_| {},
    };
    let fixed = options.fixed_faults(&system).unwrap();
    let verdict = pipeline.test(fixed, &SetupResult::default()).ok().unwrap();
    let text = Screen { columns: 200, ..Screen::plain(&verdict) }.text();
    assert_eq!(verdict.validity().exit_status(), status, "{text}");
    assert!(text.contains(expected) && !verdict.differs, "{text}");
}

#[test]
fn a_pass_lists_the_faults_and_says_that_no_others_were_tested() {
    check(CORRECT, "at=1 for=0.5 kill app,db", 0, "at=1 for=0.5 crash app,db");
    check(CORRECT, "at=1 for=1 cut from db to app; at=1.5 for=1 crash db", 0, "other faults");
}

#[test]
fn a_fault_that_tested_nothing_is_inconclusive() {
    let first = "at=1 for=1 crash db";
    for (second, expected) in [
        (first, "was never injected"),
        ("at=1.5 for=1 crash db", "'at=1.5 for=1 crash db' was never injected"),
        ("at=1.5 for=1 crash db,app", "hit only 1 of 2"),
        ("at=0.5 for=0 partition db", "raise for="),
        ("at=0.5 for=1 partition between client and db", "never call each other"),
    ] {
        check(CORRECT, &format!("{first};{second}"), 2, expected);
    }
    let brief = Shop { exit: |it| (it.requests == 20).then_some(""), ..CORRECT };
    check(brief, "at=5 for=1 crash db", 2, "after the last request");
}

#[test]
fn a_failure_shrinks_to_the_fault_that_caused_it() {
    let fragile = Shop { is_visible: |it| it.broke_at.is_none(), ..CORRECT };
    check(fragile, "at=0.1 for=0.1 delay client; at=0.5 for=1 crash db", 1, "requests to 1 and");
}

#[test]
fn the_fault_free_run_alone_is_rejected() {
    let injected = vec![vec![parse_injection("at=1 for=1 crash db", false).unwrap()]];
    let error = Options { injected, ..options(0..1) }.fixed_faults(&parse(FILE).unwrap());
    assert!(error.unwrap_err().to_string().contains("--seeds 1..2"));
}
