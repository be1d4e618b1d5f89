//! Measures the time to run a whole cluster, and the time to shrink a run, on one core.
//!
//! Judges find no errors in a correct node. So this file has its own judge, with an invented
//! finding: a read returns a value that another client wrote by compare-and-set.

#![expect(clippy::print_stdout, reason = "this program prints its result")]
#![expect(clippy::disallowed_methods, reason = "a benchmark reads the real clock")]

use std::time::Instant;

use splitbrain_algorithms::abd::Abd;
use splitbrain_algorithms::raft::RaftKv;
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Finding, History, Node, OperationId, Verdict};
use splitbrain_sim::{Config, Detail, Effort, Hosted, Judging, Recipe, Variety, run, shrink};

const FINDING: &str = "MADE-UP";
const WORLDS: u64 = 40;
/// The effort that the `splitbrain` program allows by default.
const EFFORT: Effort = Effort { runs: 5_000, threads: 1, alone: true };

fn judge(history: &History<LinKv>, _: &[String]) -> Verdict {
    let all = &history.operations;
    let ids = || (0..).map(OperationId);
    let shown = ids().zip(all).find_map(|(read, by)| {
        let Some(Response::ReadOk { value }) = by.response() else { return None };
        let put = ids().zip(all).find(|(_, other)| {
            let Request::Cas { to, .. } = &other.request else { return false };
            to == value && other.process != by.process && other.response().is_some()
        })?;
        Some([put.0, read])
    });
    let finding =
        |pair: [OperationId; 2]| Finding::new(FINDING, "it was put there").operations(pair);
    Verdict { findings: shown.map(finding).into_iter().collect(), ..Verdict::default() }
}

fn measure<N: Node<Api = LinKv>>(name: &str) {
    let subject = Hosted::<N>::new(name, Judging { judge, write: |_| String::new() });
    let world = |seed| {
        let config = Variety::Temper.settings(Config::standard(), seed);
        Recipe::draw(name, "lin-kv", config, seed)
    };
    let begun = Instant::now();
    let events: u64 = (0..WORLDS)
        .map(|seed| run(&subject, &world(seed), Detail::Verdict).expect("the recipe is sound"))
        .map(|run| run.metrics.events)
        .sum();
    let run_us = begun.elapsed().as_micros() / u128::from(WORLDS);
    let begun = Instant::now();
    let shrunk: Vec<_> =
        (0..WORLDS).filter_map(|seed| shrink(&subject, &world(seed), FINDING, EFFORT)).collect();
    let took = begun.elapsed().as_micros();
    let recipes = shrunk.len() as u128;
    let runs: u128 = shrunk.iter().map(|shrunk| u128::from(shrunk.runs)).sum();
    let operations: usize = shrunk.iter().map(|shrunk| shrunk.recipe.operations.len()).sum();
    println!(
        "{{\"bench\":\"shrink\",\"node\":{name:?},\"events_per_world\":{},\"world_us\":{run_us},\
         \"recipes\":{recipes},\"runs\":{runs},\"operations_left\":{operations},\
         \"us_per_run\":{},\"ms_per_recipe\":{}}}",
        events / WORLDS,
        took / runs.max(1),
        took / 1_000 / recipes.max(1),
    );
}

fn main() {
    measure::<Abd>("abd");
    measure::<RaftKv>("raft");
}
