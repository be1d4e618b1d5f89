//! The options of `splitbrain chaos`.

use std::path::PathBuf;

use clap::Args;

use super::values::{Action, Trouble};

#[derive(Args, Debug)]
pub(crate) struct Chaos {
    /// The node
    #[arg(default_value = "raft", value_parser = ["raft"])]
    pub(crate) node: String,
    /// Seconds with requests and faults
    #[arg(long, default_value_t = 30, value_name = "SECONDS")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=100_000))]
    pub(crate) time_limit: u64,
    /// The same as --time-limit, in minutes
    #[arg(long, value_name = "MINUTES", conflicts_with = "time_limit")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=1_500))]
    pub(crate) minutes: Option<u64>,
    /// The seed of requests and faults
    #[arg(long, default_value_t = 0)]
    pub(crate) seed: u64,
    /// The kinds of faults: kill (or crash), pause, cut (or partition), disk, clock; or none
    #[arg(long, value_delimiter = ',', value_parser = trouble, value_name = "KINDS")]
    #[arg(default_value = "kill,pause,cut,disk,clock")]
    pub(crate) faults: Vec<Option<Trouble>>,
    /// In place of faults: restart the servers one after another, as for an update, in N rounds. No
    /// request may fail
    #[arg(long, value_name = "N", conflicts_with_all = ["faults", "time_limit", "minutes"])]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub(crate) rolling_restart: Option<u32>,
    /// In place of other faults: N power cuts, some of them while the servers recover
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    #[arg(conflicts_with_all = ["faults", "time_limit", "minutes", "rolling_restart"])]
    pub(crate) power_cuts: Option<u32>,
    /// In place of faults: do what operators do. All of it, or only these actions: restore,
    /// cut-log, delete, wrong-folder, try-backup, fewer-options, replace
    #[arg(long, value_name = "ACTIONS", value_delimiter = ',', num_args = 0..=1)]
    #[arg(conflicts_with_all = ["faults", "rolling_restart", "power_cuts"])]
    pub(crate) operator: Option<Vec<Action>>,
    /// The number of servers
    #[arg(long, default_value_t = 3, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=9))]
    pub(crate) cluster: u16,
    /// The program of a server, in place of 'splitbrain serve raft'; it gets the same options
    #[arg(long, value_name = "PROGRAM")]
    pub(crate) bin: Option<PathBuf>,
    /// Arguments for the program of --bin, after --
    #[arg(last = true, requires = "bin", value_name = "ARGS")]
    pub(crate) args: Vec<String>,
    /// Print the verdict as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

fn trouble(name: &str) -> Result<Option<Trouble>, String> {
    if name == "none" {
        Ok(None)
    } else {
        name.parse::<Trouble>().map(Some).map_err(|why| why.to_string())
    }
}
