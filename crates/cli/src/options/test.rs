//! The options of `splitbrain test`.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use splitbrain_checkers::consistency::Model;
use splitbrain_core::quantity::{self, Span};
use splitbrain_core::workload::Topology;
use splitbrain_core::{Ratio, us};
use splitbrain_runner::consistency_model;

use super::numbers::{count, time};
use super::values::{Concurrency, Distribution, ProcessFault, Victims, process_fault};

/// The options of a test: those of `sim`, and Maelstrom's. Maelstrom's names work, too.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Examples:\n  splitbrain test -w echo --bin ./echo.py --time-limit 5\n  \
                        splitbrain test -w broadcast --bin demos/python/broadcast.py --faults partition\n  \
                        splitbrain test -w lin-kv --bin ruby --clients 4n raft.rb\n  \
                        splitbrain test -w lin-kv --bin ./raft --faults crash --fault-targets all\n  \
                        splitbrain test -w broadcast --bin ./broadcast --simulate --faults partition\n  \
                        splitbrain test -w broadcast --bin demos/python/broadcast_lossy.py --lockstep --faults partition\n  \
                        splitbrain test --exercise broadcast --bin demos/python/broadcast.py\n\nMaelstrom's option names are also accepted, so its commands work unchanged.")]
pub(crate) struct Test {
    /// The workload: echo, unique-ids, broadcast, chat, g-set, g-counter, pn-counter, lin-kv,
    /// kafka, txn-list-append, txn-rw-register, bank, ledger, dht, service, contracts
    #[arg(short, long, default_value = "lin-kv")]
    pub(crate) workload: String,
    /// Test the program against a course exercise, using its runs, limits and medals
    #[arg(long, value_name = "NAME", conflicts_with_all = ["workload", "lockstep"])]
    pub(crate) exercise: Option<String>,
    /// Also try for the last medal ('proven' or 'tested')
    #[arg(long, requires = "exercise")]
    pub(crate) prove: bool,
    /// The program that runs a node
    #[arg(long, value_name = "PROGRAM")]
    pub(crate) bin: PathBuf,
    /// Arguments for the program. Put any that start with a dash after --
    #[arg(value_name = "ARGS")]
    pub(crate) args: Vec<OsString>,
    /// Maelstrom's equivalent of --nodes N
    #[arg(long, hide = true, value_parser = count(1..=200_u16))]
    pub(crate) node_count: Option<u16>,
    /// The number of nodes (named n0, n1, ...), or a comma-separated list of names [default: n1 to
    /// n5]
    #[arg(short, long, alias = "node", value_delimiter = ',', value_name = "N|NAMES")]
    pub(crate) nodes: Vec<String>,
    /// Number of runs, with consecutive seeds [default: 1, or 20 with --simulate or --lockstep]
    #[arg(long, value_name = "N", conflicts_with_all = ["test_count", "exercise"])]
    #[arg(value_parser = count(1..=u64::MAX))]
    pub(crate) runs: Option<u64>,
    /// Repeat a real-time test N times with consecutive seeds, stopping at the first failure
    #[arg(long, default_value_t = 1, value_name = "N", conflicts_with_all = ["virtual_time", "exercise"])]
    #[arg(value_parser = count(1..=u64::MAX))]
    pub(crate) test_count: u64,
    /// How long each run sends requests and injects faults, in seconds
    #[arg(long, default_value = "60", value_parser = time("time-limit", SECONDS), value_name = "SECONDS")]
    pub(crate) time_limit: Duration,
    /// Total requests per second across all clients
    #[arg(long, default_value = "5", value_parser = decimal, value_name = "PER_SECOND")]
    pub(crate) rate: Ratio,
    /// Number of clients; 4n means four per node
    #[arg(long = "clients", alias = "concurrency")]
    #[arg(default_value = "1n", value_name = "N")]
    pub(crate) concurrency: Concurrency,
    /// Number of keys in use at a time (txn-list-append, txn-rw-register, kafka)
    #[arg(long = "keys", alias = "key-count")]
    #[arg(value_name = "N", conflicts_with = "virtual_time")]
    #[arg(value_parser = count(1..=1_000_u16))]
    pub(crate) key_count: Option<u16>,
    /// Maximum number of operations in a transaction [default: 4]
    #[arg(long, value_name = "N", conflicts_with = "virtual_time")]
    #[arg(value_parser = count(1..=1_000_u16))]
    pub(crate) max_txn_length: Option<u16>,
    /// Maximum number of writes per key (for kafka, messages per log)
    #[arg(long, value_name = "N", conflicts_with = "virtual_time")]
    #[arg(value_parser = count(1..=u32::MAX))]
    pub(crate) max_writes_per_key: Option<u32>,
    /// Mean latency between nodes, in milliseconds
    #[arg(long, default_value = "0", value_parser = time("latency", LATENCY), value_name = "MILLIS")]
    pub(crate) latency: Duration,
    /// Latency distribution: constant, uniform, exponential
    #[arg(long, default_value = "constant", value_name = "SHAPE")]
    pub(crate) latency_dist: Distribution,
    /// The faults to inject, separated by commas: partition, crash, pause, or none
    #[arg(long = "faults", alias = "nemesis")]
    #[arg(value_delimiter = ',', value_parser = process_fault, value_name = "KINDS")]
    pub(crate) nemesis: Vec<ProcessFault>,
    /// How many nodes each crash or pause affects: one, minority, majority, all. Separate several
    /// values with commas to cycle through them. Not available with --simulate, --lockstep or
    /// --exercise [default: one or a minority, at random]
    #[arg(long = "fault-targets", alias = "nemesis-targets")]
    #[arg(value_delimiter = ',', value_name = "TARGETS", requires = "nemesis")]
    #[arg(conflicts_with_all = ["virtual_time", "exercise"])]
    pub(crate) nemesis_targets: Vec<Victims>,
    /// Mean time between fault changes, in seconds
    #[arg(long = "fault-interval", alias = "nemesis-interval")]
    #[arg(default_value = "10", value_parser = time("fault-interval", SECONDS), value_name = "SECONDS")]
    pub(crate) nemesis_interval: Duration,
    /// Topology for broadcast: line, grid, tree, tree3, tree4, total
    #[arg(long, default_value = "grid", value_name = "SHAPE")]
    pub(crate) topology: Topology,
    /// The fraction of requests that must succeed: a number from 0 to 1, or 'total'
    #[arg(long, value_parser = availability, value_name = "SHARE")]
    pub(crate) availability: Option<Ratio>,
    /// The consistency models that transactions must satisfy: strict-serializable, read-committed,
    /// ...
    #[arg(long, value_delimiter = ',', value_parser = consistency_model, value_name = "MODELS")]
    pub(crate) consistency_models: Vec<Model>,
    /// The seed of requests, faults and latencies
    #[arg(long, default_value_t = 0, value_parser = count(0..=u64::MAX))]
    pub(crate) seed: u64,
    /// Show the nodes' stderr
    #[arg(long)]
    pub(crate) log_stderr: bool,
    /// Print each message when it is sent
    #[arg(long)]
    pub(crate) log_net_send: bool,
    /// Print each message when it arrives
    #[arg(long)]
    pub(crate) log_net_recv: bool,
    /// Run the unmodified program in simulation, in virtual time. Requires Linux
    #[arg(long, group = "virtual_time")]
    pub(crate) simulate: bool,
    /// Like --simulate, but faster and available on any platform. The program must support lockstep
    #[arg(long, group = "virtual_time")]
    pub(crate) lockstep: bool,
    /// Print the verdict as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// The words that go to the program, although each follows the value of an option.
    #[arg(skip)]
    pub(crate) strays: Vec<Stray>,
    /// The options for the cluster and its requests that the command line has.
    #[arg(skip)]
    pub(crate) given: Vec<String>,
}

#[cfg(feature = "whole")]
impl Test {
    pub(crate) fn fault_kinds(&self) -> Vec<splitbrain_core::FaultKind> {
        self.nemesis.iter().flatten().copied().collect()
    }

    pub(crate) fn real_time_runs(&self) -> u64 {
        self.runs.unwrap_or(self.test_count)
    }

    pub(crate) fn simulated_runs(&self) -> u64 {
        self.runs.unwrap_or(20)
    }
}

const SECONDS: Span = Span { step: us(1), ..Span::seconds(us(1), 1 << 32) };
const LATENCY: Span = Span { step: us(1), ..Span::millis(0, 1 << 32) };

/// A decimal number as a fraction: `2.5` is 25/10.
fn decimal(text: &str) -> Result<Ratio, String> {
    const MOST: u128 = 1 << 64;
    let bad = || format!("expected a number such as 5 or 0.5, found {text:?}");
    let (number, percent) = text.strip_suffix('%').map_or((text, 1), |number| (number, 100));
    let billionths = quantity::number(number.trim_end_matches("/s")).filter(|it| *it < MOST);
    let billionths = billionths.ok_or_else(bad)? / percent;
    let exact = |of: &u32| (billionths * u128::from(*of)).is_multiple_of(1_000_000_000);
    let of = (0..=6).map(|digits| 10_u32.pow(digits)).find(exact).ok_or_else(bad)?;
    let parts = u32::try_from(billionths * u128::from(of) / 1_000_000_000);
    Ok(Ratio(parts.map_err(|_| bad())?, of))
}

fn availability(text: &str) -> Result<Ratio, String> {
    let share = if text == "total" { Ratio(1, 1) } else { decimal(text)? };
    if share.0 > share.1 {
        Err("expected 'total' or a number from 0 to 1".into())
    } else {
        Ok(share)
    }
}

/// A word that belongs to no option, and the option whose value it follows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Stray {
    pub(crate) word: String,
    pub(crate) option: String,
}
