//! `splitbrain check benchmark`: measures the learner's database beside Redis and etcd.
//!
//! Unlike the milestones, this runs in real time, on the repository's disk. The systems take turns,
//! and `crates/teaching/database-client` sends the same requests to each.

mod machine;
mod measurement;
mod results;
mod systems;

use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use splitbrain_builder::fallback;
use splitbrain_runner::COULD_NOT_RUN;
use splitbrain_search::Session;
use splitbrain_term::text::shown;
use splitbrain_term::{Interrupt, clear_status, show_status, write_err, write_out};

use super::init::CLUSTER;
use super::sources::Sources;
use super::{Database, Progress, build};
use crate::commands::lab::trust::Code;
use crate::commands::{page_columns, say};
use measurement::Bench;
pub(crate) use results::{Benchmark, FILE, Row};
use systems::System;

pub(super) const NAME: &str = "benchmark";

/// The milestone that shows that one server is as durable as Redis.
const SINGLE: &str = "power-cut";

const METHOD: &str = "Every system syncs a write before it acknowledges it: Redis runs with \
    appendfsync always, and etcd with its defaults, over gRPC and with linearizable reads. For the \
    failover, each of three servers is killed in turn, and the longest time until the next \
    successful write counts. The client and all servers share one machine and one disk.";

impl Benchmark {
    pub(crate) const FIRST_MILESTONE: &str = SINGLE;
}

impl Row {
    /// The milestone without which this comparison would be unfair.
    pub(crate) const fn required_milestone(&self) -> &'static str {
        if self.servers == 1 { SINGLE } else { CLUSTER }
    }
}

/// Measures the current code, and saves the results.
pub(super) fn run(database: &Database, is_json: bool) -> Result<u8> {
    let progress = Progress::load(database)?;
    ensure!(
        progress.passed.contains_key(SINGLE),
        "the benchmark compares databases that sync every write, so pass the milestone {SINGLE} \
         first"
    );
    let sizes: &[usize] = if progress.passed.contains_key(CLUSTER) { &[1, 3] } else { &[1] };

    let (interrupt, shows_status) = (Interrupt::on_signals()?, Session::here(is_json).progress);
    let show = &|text: &str| match text {
        _ if !shows_status => {}
        "" => clear_status(),
        _ => show_status(&shown(&format!("  {text}"), page_columns() - 1)),
    };

    let benchmark = build_and_measure(database, sizes, interrupt.flag(), show);
    show("");
    let Some(benchmark) = benchmark? else { return Ok(COULD_NOT_RUN) };
    benchmark.save(database)?;

    if is_json {
        write_out(&format!("{}\n", serde_json::to_string(&benchmark)?))?;
    } else {
        write_out(&benchmark.table())?;
        say(&format!(
            "\nSaved the results and the method in {FILE}. 'splitbrain report' publishes them \
             until you change the code.\n"
        ))?;
    }
    Ok(0)
}

/// Returns `None` if the code doesn't compile. An empty line for `show` clears the status.
fn build_and_measure(
    database: &Database,
    sizes: &[usize],
    stop: &AtomicBool,
    show: &(dyn Fn(&str) + Sync),
) -> Result<Option<Benchmark>> {
    Code::lab(&database.root).remember();
    let machine = machine::describe(&database.root)?;

    let before = Sources::read(database)?.handwritten();
    let executable = match build::server(database, &["--release"], stop, show)? {
        Ok(executable) => executable,
        Err(messages) => {
            show("");
            write_err(&messages)?;
            return Ok(None);
        }
    };
    let code = Sources::read(database)?;
    let is_built = before == code.clone().handwritten();
    ensure!(is_built, "the code changed while it was compiled; run the command again");

    let scratch = database.root.join(".splitbrain");
    fs::create_dir_all(&scratch)?;
    let bench = Bench { client: build::client(database, stop, show)?, scratch, stop };
    let own = System::own(executable, &code.version());

    let mut rows = Vec::new();
    for &servers in sizes {
        show(&format!("Measuring {}", own.label(servers)));
        let row = bench.measure(&own, servers);
        ensure!(!stop.load(Ordering::Relaxed), "interrupted");
        rows.push(row.with_context(|| format!("failed to measure {}", own.label(servers)))?);

        let row = System::peer(servers).and_then(|peer| {
            show(&format!("Measuring {}", peer.label(servers)));
            let row = bench.measure(&peer, servers);
            row.with_context(|| format!("failed to measure {}", peer.label(servers)))
        });
        ensure!(!stop.load(Ordering::Relaxed), "interrupted");

        show("");
        match row {
            Ok(row) => rows.push(row),
            Err(why) => {
                fallback::permit(&format!("{why:#}"))?;
                write_err(&format!("warning: left out a comparison: {why:#}\n"))?;
            }
        }
    }

    let method = format!("{} {METHOD}", bench.method()?);
    Ok(Some(Benchmark::new(code.version(), machine, method, rows)))
}
