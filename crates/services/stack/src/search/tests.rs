//! The search and the shrinker, on scripted systems.

use crate::testing::{WALLET, execute, lost_response, options, recipe, record_of, wallet};
use splitbrain_stack_model::config::parse;
use splitbrain_stack_model::protocol::CallClass;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind};
use splitbrain_stack_run::backend::scripted::{Input, Script};

use super::*;
use crate::jobs::Jobs;

const CHARGE: &str = "client → app: POST /charges/*";

#[test]
fn a_deploy_displaces_neither_a_cluster_run_nor_the_short_run() {
    use plan::RunType::{Cluster, Short};
    let class = point::Class::Cluster(point::ClusterFault::Alone);
    let points: typed_index_collections::TiVec<_, _> =
        vec![point::FaultPoint::new(class, lost_response(CHARGE, 1))].into();
    let types = Vec::from_iter((2..10).map(|it| plan::Plan::new(&points, true).run_type(it)));
    assert!((0..4).map(Cluster).chain([Short]).all(|it| types.contains(&it)));
}

/// Searches 20 seeds, and returns the seeds and digests that were observed, and the coverage.
fn sweep(
    threads: usize,
    first_buggy_seed: u64,
    is_out_of_time: bool,
) -> (Vec<(u64, u64)>, Coverage) {
    let (system, options) = (parse(WALLET).unwrap(), options(0..21));
    let baseline = execute(&system, wallet(true), &recipe(Vec::new())).ok().unwrap();
    let sweep = Sweep::new(&system, &options, baseline, Vec::new(), None, KnownPoints::default());
    let run = |recipe: &Recipe, _: &dyn Fn() -> bool| {
        execute(&system, wallet(recipe.seed < first_buggy_seed), recipe)
    };
    let is_out_of_time = || is_out_of_time;
    let mut seen = Vec::new();
    let (last, coverage) = Jobs::with(threads, |jobs| {
        let mut search = Search { sweep, runs: Runs::new(jobs, &run, &is_out_of_time), threads };
        search.start_early(&Recipe::clone);
        let last = search.run(&Recipe::clone, &mut |_, it| {
            seen.push((it.recipe.seed, it.record.digest.unwrap()));
        });
        (last, search.sweep.coverage())
    });
    let last = last.ok().flatten().unwrap();
    assert_eq!(last.failure.is_some(), last.recipe.seed >= first_buggy_seed);
    (seen, coverage)
}

#[test]
fn a_correct_system_passes_every_fault_point() {
    let (seen, Coverage { covered, total: all, .. }) = sweep(2, u64::MAX, false);
    assert_eq!((seen.len(), covered, all), (20, 13, 13));
}

#[test]
fn the_thread_count_does_not_change_the_results() {
    let serial = sweep(1, 6, false);
    assert_eq!(Vec::from_iter(serial.0.iter().map(|it| it.0)), [1, 2, 3, 4, 5, 6]);
    assert_eq!(sweep(8, 6, false), serial);
}

#[test]
fn one_run_starts_even_without_time() {
    assert_eq!(sweep(4, u64::MAX, true).0.len(), 1);
}

#[test]
fn shrinking_leaves_one_fault_and_two_requests() {
    let system = parse(WALLET).unwrap();
    let noise = |kind| Fault::injected(kind, "app", 100, 200);
    let faults = vec![noise(FaultKind::Pause), lost_response(CHARGE, 9), noise(FaultKind::Delay)];
    let original = Recipe { stalls: true, ..recipe(faults) };
    let mut run = |recipe: &Recipe| execute(&system, wallet(false), recipe).ok();
    let smallest = shrink(&system, &run(&original).unwrap(), &mut run).unwrap();
    assert_eq!(smallest.failure.unwrap().id(), "ONCE-DUPLICATE");
    assert_eq!(smallest.recipe.faults, [lost_response(CHARGE, 1)]);
    assert_eq!((smallest.record.calls.len(), smallest.recipe.stalls), (2, false));
    // A smaller run with a different finding does not count.
    let unchanged = shrink(&system, &run(&original).unwrap(), &mut |recipe| {
        let mut result = run(recipe)?;
        result.failure.as_mut()?.finding.id = "ONCE-LOST".into();
        Some(result)
    });
    assert!(unchanged.is_none());
}

#[test]
fn leak_runs_target_the_login_and_the_statement_of_a_connect_hook() {
    let calls = [(0, "log in"), (0, "SET"), (1, "SELECT"), (0, "prepare"), (0, "INSERT")];
    let mut record = record_of(&calls);
    record.calls.iter_mut().take(4).for_each(|it| it.class = CallClass::Housekeeping);
    let setup = fault_points::setup_calls(record.calls.last().unwrap(), &record);
    assert_eq!(Vec::from_iter(setup.map(|it| it.kind.signature.to_string())), ["log in", "SET"]);
}

#[test]
fn kinds_of_calls_beyond_the_limit_are_reported() {
    let system = parse("machines.app = 'x'\nclients.c = 'x {app}'\ntest.time = '30s'").unwrap();
    let gap = |kinds: usize| {
        let paths = ('g'..='q').flat_map(|a| ('g'..='p').map(move |b| format!("POST /{a}/{b}")));
        let mut paths = paths.take(kinds);
        let script: Script = Box::new(move |io, name, input| match (name, input) {
            (_, Input::Request(connection, _)) => io.respond(connection, 200),
            ("c", _) => match paths.next() {
                Some(path) => io.request("app", &path),
                None => io.exit(0),
            },
            _ => {}
        });
        untargeted_calls(&system, &execute(&system, script, &recipe(Vec::new())).ok().unwrap())
    };
    assert_eq!(gap(100), None);
    assert!(gap(103).unwrap().starts_with("faults at 3 of 103 kinds of calls"));
}
