//! The options of `sim`, `chaos` and `campaign` for a `system.toml`.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Arg, Args, Subcommand};
use splitbrain_core::ms;
use splitbrain_core::quantity;
use splitbrain_runner::sim::TEST_TIME;

use super::numbers::{count, time, wait};

pub(crate) fn is_system_file(name: &str) -> bool {
    name.to_lowercase().ends_with(".toml")
}

pub(crate) fn is_compose_file(name: &str) -> bool {
    [".yaml", ".yml"].iter().any(|ending| name.to_lowercase().ends_with(ending))
}

#[derive(Subcommand, Debug)]
pub(crate) enum Stack {
    /// Test the services in a system.toml in simulation, with fault injection
    #[command(name = "sim system.toml", hide = true)]
    #[command(override_usage = "splitbrain sim [OPTIONS] <FILE.toml>")]
    #[command(after_help = "Examples:\n  splitbrain sim system.toml\n  \
                            splitbrain sim system.toml --for 10m --junit splitbrain.xml\n  \
                            splitbrain sim system.toml --inject at=1 for=2 crash db")]
    Sim {
        #[command(flatten)]
        common: Common,
        /// Number of runs; the same as --seeds 0..N
        #[arg(long, value_name = "N", value_parser = first_seeds)]
        #[arg(conflicts_with_all = ["seeds", "seed", "time"])]
        runs: Option<Range<u64>>,
        /// The range of seeds, one per run. Seed 0 is fault-free [default: about 0..12, depending
        /// on how many faults and calls the runs have; 0..5 with --inject]
        #[arg(long, value_name = "FIRST..END", value_parser = seeds)]
        seeds: Option<Range<u64>>,
        /// Run only this seed, after the fault-free run
        #[arg(long, conflicts_with = "seeds", value_parser = count(0..=u64::MAX - 1))]
        seed: Option<u64>,
        /// Keep starting new runs for this long, such as 30s, 10m or 8h
        #[arg(long = "for", value_name = "TIME", conflicts_with_all = ["seeds", "seed"])]
        #[arg(value_parser = time("for", TEST_TIME))]
        time: Option<Duration>,
        /// The same as --faults none
        #[arg(long, conflicts_with_all = ["faults", "inject", "inject_from"])]
        calm: bool,
        /// Only look for race conditions, without injecting faults
        #[arg(long, conflicts_with_all = ["runs", "seeds", "seed", "faults", "inject", "no_races"])]
        #[arg(conflicts_with = "inject_from")]
        only_races: bool,
        /// Do not look for race conditions
        #[arg(long)]
        no_races: bool,
        /// Skip the request pairs and fault points that passed in the last test with --changed,
        /// unless their code or SQL has changed since
        #[arg(long, conflicts_with_all = ["inject", "inject_from"])]
        changed: bool,
        /// Record source lines and row changes in every run, not only in a shrunk failure
        #[arg(long)]
        observe: bool,
        /// Number of threads; it does not affect the verdict
        #[arg(long, value_name = "N", value_parser = count(1..=1_024_u16))]
        threads: Option<u16>,
        /// Maximum number of runs for shrinking
        #[arg(long, value_name = "RUNS", default_value_t = 40, value_parser = count(0..=u32::MAX))]
        shrink: u32,
    },
    /// Test the services in a system.toml in real time, with fault injection
    #[command(name = "chaos system.toml", hide = true, mut_args(with_real_time_faults))]
    #[command(override_usage = "splitbrain chaos [OPTIONS] <FILE.toml>")]
    #[command(after_help = "Examples:\n  splitbrain chaos system.toml\n  \
                            splitbrain chaos system.toml --for 5m --faults crash,partition")]
    Chaos {
        #[command(flatten)]
        common: Common,
        /// Keep starting new runs for this long, such as 30s, 10m or 8h. In chaos, --time-limit
        /// means the same
        #[arg(long = "for", alias = "time-limit", default_value = "30s", value_name = "TIME")]
        #[arg(value_parser = time("for", TEST_TIME))]
        time_limit: Duration,
        /// The seed for the first run with faults
        #[arg(long, default_value_t = 1, value_parser = count(0..=u64::MAX - 1))]
        seed: u64,
        /// Number of runs; the same as --seeds 0..N
        #[arg(long, value_name = "N", value_parser = first_seeds)]
        #[arg(conflicts_with_all = ["time_limit", "seed", "seeds"])]
        runs: Option<Range<u64>>,
        /// Run each seed in this range, instead of using --for and --seed
        #[arg(long, value_name = "FIRST..END", value_parser = seeds)]
        #[arg(conflicts_with_all = ["time_limit", "seed"])]
        seeds: Option<Range<u64>>,
        /// Perform N rolling restarts of your services in each run, instead of injecting random
        /// faults
        #[arg(long, value_name = "N", conflicts_with = "faults", value_parser = count(1..=20_u32))]
        rolling_restart: Option<u32>,
        /// Multiply fault durations by N
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = count(1..=100_u32))]
        #[arg(conflicts_with_all = ["inject", "inject_from"])]
        stretch: u32,
        /// How long to wait for a machine to become ready or recover [default: 30]
        #[arg(long, value_name = "SECONDS", value_parser = wait("recovery", ms(1)))]
        recovery: Option<Duration>,
    },
    /// Test the services in a system.toml with many seeds, on one or more machines
    #[command(name = "campaign system.toml", hide = true)]
    #[command(override_usage = "splitbrain campaign [OPTIONS] <FILE.toml>")]
    #[command(
        after_help = "Examples:\n  splitbrain campaign system.toml --runs 1200 --out results\n  \
                            splitbrain campaign system.toml --runs 1200 --part 3/10 --out results"
    )]
    Campaign(Campaign),
}

#[derive(Args, Debug)]
pub(crate) struct Campaign {
    /// The config file. Every worker needs its own copy of the project
    #[arg(value_name = "FILE.toml")]
    pub(crate) file: PathBuf,
    /// Number of seeds; the same as --seeds 0..N
    #[arg(long, value_name = "N", value_parser = first_seeds, conflicts_with = "seeds")]
    pub(crate) runs: Option<Range<u64>>,
    /// The range of seeds, which is extended to whole cycles of 12
    #[arg(long, value_name = "FIRST..END", value_parser = seeds, default_value = "0..120")]
    pub(crate) seeds: Range<u64>,
    /// The faults to inject, as in 'splitbrain sim system.toml'
    #[arg(long, value_delimiter = ',', value_name = "KINDS")]
    pub(crate) faults: Vec<String>,
    /// Use only short runs, each with a few basic faults under full load
    #[arg(long)]
    pub(crate) short_runs: bool,
    /// Maximum number of runs for shrinking
    #[arg(long, value_name = "RUNS", default_value_t = 40, value_parser = count(0..=u32::MAX))]
    pub(crate) shrink: u32,
    /// Number of threads; it does not affect the verdict
    #[arg(long, value_name = "N", value_parser = count(1..=1_024_u16))]
    pub(crate) threads: Option<u16>,
    /// The version of your code. Results are only reused for the same revision [default: the Git
    /// commit and a hash of any other changes]
    #[arg(long, value_name = "NAME")]
    pub(crate) revision: Option<String>,
    /// Run only part I of N, such as 3/10; other workers run the other parts
    #[arg(long, value_name = "I/N")]
    pub(crate) part: Option<String>,
    /// Share the work through a NATS server. Takes a URL such as nats://10.0.0.1:4222, or a file
    /// that contains one
    #[arg(long, value_name = "URL", conflicts_with = "part")]
    pub(crate) queue: Option<String>,
    /// The results directory (required without --queue). Seeds that already have a result there
    /// are skipped
    #[arg(long, value_name = "DIR", required_unless_present = "queue")]
    pub(crate) out: Option<PathBuf>,
    /// Print the verdict as JSON
    #[arg(long, requires = "out")]
    pub(crate) json: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Common {
    /// The config file. Create one with 'splitbrain init system.toml'
    #[arg(value_name = "FILE.toml")]
    pub(crate) file: PathBuf,
    /// The faults to inject: lost-answer, reset, delay, partition, crash, power-cut, pause,
    /// restart, truncated-response, idle-close, blackhole, disk-full, clock-jump, http-429,
    /// http-503, deploy, failover, region-outage, or none [default: all up to blackhole, and any
    /// deploy in the file]
    #[arg(long, value_delimiter = ',', value_name = "KINDS")]
    pub(crate) faults: Vec<String>,
    /// Inject a specific fault instead of random ones, such as 'at=1 for=2 crash db' or 'at=1 for=4
    /// partition between db-1 and db-2,db-3'. Times are in seconds, and the quotes are optional.
    /// Can be repeated
    #[arg(long, value_name = "FAULT", conflicts_with_all = ["faults", "scenario"])]
    pub(crate) inject: Vec<String>,
    /// Read such faults from a file, one on each line. A blank line starts another scenario, and
    /// each run gets the next one
    #[arg(long, value_name = "FILE", conflicts_with_all = ["inject", "faults", "scenario"])]
    pub(crate) inject_from: Option<PathBuf>,
    /// Continue after a finding, and group the findings by cause
    #[arg(long)]
    pub(crate) keep_going: bool,
    /// Print the whole verdict, even if it does not fit on one screen
    #[arg(long)]
    pub(crate) verbose: bool,
    /// Use only short runs, each with a few basic faults under full load
    #[arg(long)]
    pub(crate) short_runs: bool,
    /// Print the verdict as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Also write the verdict to this file as JUnit XML
    #[arg(long, value_name = "FILE")]
    pub(crate) junit: Option<PathBuf>,
    /// Print progress lines to standard error (used by the course)
    #[arg(long, hide = true)]
    pub(crate) progress: bool,
    /// Run once with the seed and faults in this file (used by the course)
    #[arg(long, hide = true)]
    pub(crate) scenario: Option<PathBuf>,
}

/// `chaos` shares `--faults` with `sim`, but lacks the faults that need the simulator.
fn with_real_time_faults(arg: Arg) -> Arg {
    const HELP: &str = "The faults to inject: lost-answer, reset, delay, partition, crash, pause, \
                        restart, truncated-response, idle-close, blackhole, http-429, http-503, \
                        deploy, failover, region-outage, or none [default: all up to idle-close, \
                        and any deploy in the file]";

    if arg.get_id() == "faults" { arg.help(HELP) } else { arg }
}

fn first_seeds(text: &str) -> Result<Range<u64>, String> {
    count(1..=u64::MAX)(text).map(|runs| 0..runs)
}

fn seeds(text: &str) -> Result<Range<u64>, &'static str> {
    let ends =
        text.split_once("..").and_then(|it| quantity::count(it.0).zip(quantity::count(it.1)));
    let seeds = ends.map(|(first, end)| first..end).filter(|it| !it.is_empty());
    seeds.ok_or("expected FIRST..END, such as 0..200")
}
