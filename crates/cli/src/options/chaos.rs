//! The options of `splitbrain chaos`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use splitbrain_checkers::consistency::Model;
use splitbrain_core::ms;
use splitbrain_core::quantity::Span;
use splitbrain_runner::consistency_model;

use super::numbers::{count, time, wait};
use super::values::{Action, Order};

#[derive(Args, Debug)]
pub(crate) struct Chaos {
    /// What to test: raft (the built-in store) or, in a lab directory, an exercise or 'store'
    #[arg(default_value = "raft", value_name = "NODE|EXERCISE", conflicts_with = "workload")]
    pub(crate) node: String,
    /// How long to send requests and inject faults, such as 30s, 10m or 8h. In chaos, --time-limit
    /// means the same
    #[arg(long = "for", alias = "time-limit", default_value = "30s", value_name = "TIME")]
    #[arg(value_parser = time("for", Span::seconds(ms(1), 28 * 3_600)))]
    pub(crate) time_limit: Duration,
    /// The same as --for, in minutes
    #[arg(long, value_name = "MINUTES", conflicts_with = "time_limit")]
    #[arg(value_parser = time("minutes", Span::of(ms(60_000), ms(1), ms(90_000_000))))]
    pub(crate) minutes: Option<Duration>,
    /// The random seed for requests and faults
    #[arg(long, default_value_t = 0, value_parser = count(0..=u64::MAX))]
    pub(crate) seed: u64,
    /// The faults to inject: crash, pause, partition, disk, clock, or none [default: all; with -w:
    /// crash, pause, partition]
    #[arg(long, value_delimiter = ',', value_name = "KINDS")]
    pub(crate) faults: Vec<String>,
    /// Perform N rolling restarts instead of injecting faults. Every request must succeed
    #[arg(long, value_name = "N", conflicts_with_all = ["faults", "time_limit", "minutes"])]
    #[arg(value_parser = count(1..=10_000_u32))]
    pub(crate) rolling_restart: Option<u32>,
    /// Inject N power cuts instead of other faults, including some during recovery
    #[arg(long, value_name = "N", value_parser = count(1..=100_000_u32))]
    #[arg(conflicts_with_all = ["faults", "time_limit", "minutes", "rolling_restart"])]
    pub(crate) power_cuts: Option<u32>,
    /// Perform operator actions instead of injecting faults. Runs all actions unless you list some:
    /// restore, cut-log, delete, wrong-folder, try-backup, fewer-options, replace
    #[arg(long, value_name = "ACTIONS", value_delimiter = ',', num_args = 0..=1)]
    #[arg(conflicts_with_all = ["faults", "rolling_restart", "power_cuts"])]
    pub(crate) operator: Option<Vec<Action>>,
    /// The number of servers [default: 3, or the exercise's setting]
    #[arg(long = "nodes", value_name = "N")]
    #[arg(value_parser = count(1..=9_u16))]
    pub(crate) cluster: Option<u16>,
    /// The server executable to run instead of 'splitbrain serve raft'. Unless you pass -w, it
    /// receives the same options
    #[arg(long, value_name = "PROGRAM")]
    pub(crate) bin: Option<PathBuf>,
    /// Arguments for the --bin program, after --. With -w, they can contain placeholders such as
    /// {id}, {listen}, {port}, {peer-listen}, {peers} and {data}
    #[arg(last = true, requires = "bin", value_name = "ARGS")]
    pub(crate) args: Vec<String>,
    /// Print the verdict as JSON
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) any: AnyServer,
}

#[derive(Args, Default, PartialEq, Eq, Debug)]
#[command(next_help_heading = "Any server")]
pub(crate) struct AnyServer {
    /// The workload to run against your own server (--bin): lin-kv, txn-list-append, broadcast, ...
    #[arg(short, long, requires = "bin")]
    pub(crate) workload: Option<String>,
    /// The client protocol: JSON lines or Redis [default: json]
    #[arg(long, value_parser = ["json", "redis"], requires = "workload")]
    pub(crate) protocol: Option<String>,
    /// The number of spare servers, which get no client traffic until an --order adds them
    #[arg(long, value_name = "N", value_parser = count(0..=9_u16))]
    pub(crate) spare: Option<u16>,
    /// An admin request to send, retried until it succeeds: 'at=5 adds=n4 JOIN n4', 'at=9 to=n2
    /// removes=n1 LEAVE n1'. Can be repeated
    #[arg(long, conflicts_with = "rolling_restart")]
    pub(crate) order: Vec<Order>,
    /// Inject a specific crash, pause or partition instead of random faults, such as 'at=2 for=1.5
    /// crash n1' or 'at=1 for=4 partition between n1 and n2,n3'. Can be repeated
    #[arg(long, value_name = "FAULT")]
    #[arg(conflicts_with_all = ["faults", "rolling_restart", "stretch"])]
    pub(crate) inject: Vec<String>,
    /// Multiply fault durations and intervals by N, for servers with long timeouts
    #[arg(long, value_name = "N", value_parser = count(1..=100_u32))]
    pub(crate) stretch: Option<u32>,
    /// Allow all servers but one to reject requests
    #[arg(long)]
    pub(crate) leader_only: bool,
    /// Total requests per second across all clients [default: 200, or 50 for an exercise]
    #[arg(long, value_name = "N", value_parser = count(1..=100_000_u32))]
    pub(crate) rate: Option<u32>,
    /// How long to wait for a response [default: 2]
    #[arg(long, value_name = "SECONDS", value_parser = wait("timeout", ms(1)))]
    pub(crate) timeout: Option<Duration>,
    /// How long to wait for servers to recover and for --order requests to succeed [default: 30]
    #[arg(long, value_name = "SECONDS", value_parser = wait("recovery", ms(1)))]
    pub(crate) recovery: Option<Duration>,
    /// How long to wait before the final reads, in workloads such as broadcast [default: 5]
    #[arg(long, value_name = "SECONDS", value_parser = wait("settle", ms(0)))]
    pub(crate) settle: Option<Duration>,
    /// The consistency models that transactions must satisfy: strict-serializable, read-committed,
    /// ...
    #[arg(long, value_delimiter = ',', value_parser = consistency_model, value_name = "MODELS")]
    pub(crate) consistency_models: Vec<Model>,
}
