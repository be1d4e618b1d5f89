//! `cargo xtask bench --only=machines`: simulated seconds per processor second, for clusters of
//! real servers. Each has ten seconds with fifty requests per second, and a power cut.
//!
//! Arguments are names of clusters; without any, all are measured.

#![expect(clippy::print_stdout, reason = "a benchmark prints its figures")]

#[path = "../tests/clusters.rs"]
mod clusters;

use std::process::ExitCode;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use splitbrain_core::DiskLoss;
use splitbrain_sim::{Detail, run};

/// The processor time of this process and of all that have ended below it, in milliseconds.
fn processor() -> i64 {
    let all = [UsageWho::RUSAGE_SELF, UsageWho::RUSAGE_CHILDREN].into_iter().flat_map(getrusage);
    all.map(|usage| (usage.user_time() + usage.system_time()).num_milliseconds()).sum()
}

fn main() -> ExitCode {
    if let Some(status) = splitbrain_machine::serve_if_asked() {
        return status;
    }
    let asked: Vec<String> = std::env::args().skip(1).filter(|it| !it.starts_with('-')).collect();
    for name in
        clusters::ALL.into_iter().filter(|name| asked.is_empty() || asked.contains(&(*name).into()))
    {
        let servers = clusters::named(name);
        let power_cut = clusters::fault(6_000, 500, clusters::crash(DiskLoss::LoseAll));
        let (recipe, before) = (servers.recipe(10, 50, 0, &[power_cut]), processor());
        let run = run(&servers.subject, &recipe, Detail::Verdict).expect("the recipe is ours");
        let ms = (processor() - before).max(1);
        let simulated = recipe.last_at().as_millis().cast_signed();
        let line = serde_json::json!({
            "bench": "machines",
            "cluster": name,
            "answered": run.metrics.ok,
            "findings": run.verdict.findings.len(),
            "processor_ms": ms,
            "simulated_ms_per_processor_s": simulated * 1_000 / ms,
        });
        println!("{line}");
    }
    ExitCode::SUCCESS
}
