//! The command line.

use std::path::PathBuf;

use clap::{CommandFactory, Parser, Subcommand};
use splitbrain_course::commands;
use splitbrain_runner::{campaign, compare, explore, replay, sim};
use splitbrain_term::text::wrapped;

use crate::options;
use crate::options::table::Words;

/// Learn distributed systems, and test your services under simulated faults
#[derive(Parser, Debug)]
#[command(
    name = "splitbrain",
    bin_name = "splitbrain",
    version,
    after_help = "Exit status: 0 passed, 1 failed, 2 inconclusive, 3 could not run.\nNew here? \
                  Try: splitbrain demo"
)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

/// The commands by their purpose, as `--help` lists them.
const GROUPS: [(&str, &str); 5] = [
    ("Start here", "demo init sim replay view"),
    ("Take the course", "list watch hint reset adopt note progress report verify grade dev"),
    ("More ways to test", "test check explore compare campaign merge build node"),
    ("Run servers", "serve chaos backup credentials"),
    ("Inspect results", "explain convert"),
];

impl Cli {
    /// The command line, with its commands in groups.
    pub(crate) fn grouped() -> clap::Command {
        let (program, mut text) = (Self::command(), String::new());
        let heading = *program.get_styles().get_header();
        for (group, names) in GROUPS {
            text += &format!("{heading}{group}:{heading:#}\n");
            for command in names.split(' ').filter_map(|name| program.find_subcommand(name)) {
                let about = command.get_about().map(ToString::to_string).unwrap_or_default();
                let names = [command.get_name()].into_iter().chain(std::iter::repeat(""));
                let lines = names.zip(wrapped(&about, 64, 2));
                text.extend(lines.map(|(name, line)| format!("  {name:<13}{line}\n")));
            }
            text.push('\n');
        }
        program.help_template(format!(
            "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{text}{heading}Options:{heading:#}\n{{options}}{{after-help}}"
        ))
    }
}

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Run a guided demo, such as a split brain
    #[command(after_help = "Examples:\n  splitbrain demo split-brain\n  \
                            splitbrain demo figure-8\n  \
                            splitbrain demo figure-8 --node raft/commits-by-counting\n  \
                            splitbrain demo --view        show the run in a browser\n  \
                            splitbrain demo list          show all demos")]
    Demo(crate::demo::Demo),
    /// Test your services or a built-in node under simulated faults
    #[command(after_help = "Examples:\n  splitbrain sim abd --runs 10000\n  \
                            splitbrain sim raft --for 10m\n  \
                            splitbrain sim abd/ack-before-sync\n  \
                            splitbrain sim raft --coverage\n  \
                            splitbrain sim primary-backup --nodes 3 --faults partition")]
    #[command(override_usage = "splitbrain sim [OPTIONS] <FILE.toml>\n       \
                                splitbrain sim [OPTIONS] <NODE>")]
    Sim {
        /// A system.toml, a built-in node (see 'splitbrain list'), or the path to a Maelstrom
        /// program (requires -w)
        #[arg(value_name = "FILE.toml|NODE")]
        node: String,
        #[command(flatten)]
        words: Words<sim::Sim>,
    },
    /// Compare the availability, latency and cost of two nodes
    #[command(after_help = "Examples:\n  splitbrain compare multi-paxos raft\n  \
                            splitbrain compare swim-broadcast/old-suspicion-kills\n  \
                            splitbrain compare raft --save raft.json\n  \
                            splitbrain compare raft --baseline raft.json")]
    Compare {
        /// The old and new nodes. If you pass only a variant, it is compared with its original
        #[arg(value_name = "NODE", required = true, num_args = 1..=2)]
        names: Vec<String>,
        #[command(flatten)]
        words: Words<compare::Compare>,
    },
    /// Explore every possible run of a built-in node, within bounds
    #[command(
        after_help = "Examples:\n  splitbrain explore\n  splitbrain explore paxos --crashes 1\n  \
                            splitbrain explore paxos/own-value --as-test\n  \
                            splitbrain explore alternating-bit --order any\n  \
                            splitbrain explore --around latest\n  \
                            splitbrain explore raft --around-seed 7\n  \
                            splitbrain explore raft --depth-first --reach 'role: Leader'"
    )]
    Explore {
        /// A built-in node (see 'splitbrain list') or a small model. Omit it to list the models
        node: Option<String>,
        #[command(flatten)]
        words: Words<explore::Explore>,
    },
    /// Start the course, or draft a system.toml for your services
    #[command(after_help = "Examples:\n  splitbrain init && cd splitbrain-lab && splitbrain\n  \
                            splitbrain init --database ../mydb\n  \
                            splitbrain init system.toml\n  \
                            splitbrain init system.toml --record\n  \
                            splitbrain init system.toml --record -- npx playwright test\n  \
                            splitbrain init demos/clusters   # etcd, Redis and PostgreSQL examples")]
    Init {
        /// The directory to create. If the name ends in .toml, a system.toml is drafted from your
        /// project instead
        #[arg(default_value = commands::LAB, value_name = "DIR")]
        folder: PathBuf,
        /// Start your own database in this Cargo package, which is created if it doesn't exist
        #[arg(long, value_name = "DIR", conflicts_with_all = ["folder", "change", "host"])]
        database: Option<PathBuf>,
        #[command(flatten)]
        client: options::init::NewClient,
    },
    /// Retest an exercise every time you save
    #[command(after_help = "To go on call for a live outage: splitbrain watch shift [--seed N]")]
    Watch {
        /// The exercise or milestone to open, or 'store' [default: the current one]
        exercise: Option<String>,
        /// The interviewer's number, for 'watch interview' in the repository of your database
        #[arg(long, requires = "exercise")]
        seed: Option<u64>,
    },
    /// Show the next hint for a failing exercise
    #[command(after_help = "For an on-call shift: splitbrain hint shift [--seed N] [--answers]")]
    Hint {
        /// The exercise [default: the current one]
        exercise: Option<String>,
    },
    /// Restore an exercise's original file, keeping a backup of your version
    Reset(commands::Reset),
    /// Replace a stage of your store with our version, keeping a backup
    Adopt(commands::Adopt),
    /// Describe a bug that you fixed, for your portfolio
    Note(commands::Note),
    /// Show all exercises with your medals
    Progress,
    /// Generate your portfolio: a README and a page that others can verify
    Report(commands::Report),
    /// Verify a report by repeating its runs on this machine
    #[command(after_help = "Example: splitbrain verify https://example.org/somebody/lab.git")]
    Verify(commands::Verify),
    /// Grade exercises, for teachers
    #[command(after_help = "Example: splitbrain grade --json --salt autumn")]
    Grade(commands::Grade),
    /// Tools for exercise authors
    Dev(commands::Dev),
    /// List the course's path (in a lab), or the built-in nodes and their planted bugs
    #[command(after_help = "Each entry shows a node's name, workload and description.")]
    List {
        /// Show only names that contain this text
        filter: Option<String>,
    },
    /// Test a program in any language that speaks Maelstrom's protocol
    Test(Box<options::test::Test>),
    /// Check exercises, or recorded histories
    #[command(
        after_help = "In a lab directory:\n  splitbrain check\n  splitbrain check broadcast\n  \
                      splitbrain check store\n  splitbrain check --all\n\nHistories:\n  \
                      splitbrain check .splitbrain/runs/latest/history.jsonl\n  \
                      splitbrain check --explain history.edn\n  \
                      splitbrain check -m cas-register --initial 0 *.edn"
    )]
    Check(Box<options::check::Check>),
    /// Convert a recorded history or a run to another format
    #[command(
        after_help = "Examples:\n  splitbrain convert history.edn --to jsonl -o history.jsonl\n  \
                            splitbrain convert latest --to markdown -o bug-report.md\n  \
                            splitbrain convert latest --to perfetto -o run.json\n  \
                            splitbrain convert shiviz.log --to sbt -o run.sbt"
    )]
    Convert(options::check::Convert),
    /// Replay a saved run to inspect it or to test a fix
    #[command(
        after_help = "Examples:\n  splitbrain replay latest\n  splitbrain replay 3 --shrink\n  \
                            splitbrain replay 1 --at 12 -- psql -c 'table orders'\n  \
                            splitbrain replay 1 --keep double-charge\n  \
                            splitbrain replay recipe.json\n  \
                            splitbrain replay recordings/n1-1.recording\n  \
                            splitbrain replay shift         your actions in an on-call shift\n  \
                            splitbrain replay shop-billed   an incident from the course"
    )]
    Replay {
        #[command(flatten)]
        words: Words<replay::Replay>,
        #[command(flatten)]
        consent: commands::Consent,
        #[command(flatten)]
        system: options::replay::SystemReplay,
        #[command(flatten)]
        incident: commands::IncidentReplay,
    },
    /// Open the guide, the manual or a saved run in a browser
    #[command(after_help = "Examples:\n  splitbrain view             the latest run\n  \
                            splitbrain view 7\n  splitbrain view trace.sbt\n  \
                            splitbrain view history.edn\n  \
                            splitbrain view quorums     a chapter of the guide\n  \
                            splitbrain view manual      the manual's index\n  \
                            splitbrain view test/node   a page of the manual")]
    View(splitbrain_viewer::View),
    /// Explain a finding (meaning, causes and usual fix) or a medal's limit
    #[command(after_help = "Example: splitbrain explain LIN-STALE-READ")]
    Explain {
        /// The finding or limit ID. Omit it to list all IDs
        id: Option<String>,
    },
    /// Run a built-in node as real servers
    #[command(after_help = "Examples:\n  splitbrain serve raft\n  redis-cli -p 7001 set a 1\n\n  \
                      splitbrain serve raft --id n1 --peers n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003\n  \
                      splitbrain serve raft --id n4 --join 127.0.0.1:7001\n\n  \
                      splitbrain serve overload --compare")]
    Serve(Box<options::serve::Serve>),
    /// Generate TLS certificates and passwords for real servers
    #[command(after_help = "Examples:\n  \
                      splitbrain credentials keys --peers n1=10.0.0.1:7001,n2=10.0.0.2:7001,n3=10.0.0.3:7001\n  \
                      splitbrain credentials keys --user ann --role read")]
    Credentials(options::credentials::Credentials),
    /// Back up a running cluster, or verify a backup
    #[command(
        after_help = "Examples:\n  splitbrain backup monday.backup --from 127.0.0.1:7001\n  \
                      splitbrain backup monday.backup --check\n  \
                      splitbrain serve raft --id n1 --listen 127.0.0.1:7101 --data new --restore monday.backup"
    )]
    Backup(options::backup::Backup),
    /// Kill, pause and partition real servers, and check their responses
    #[command(after_help = "Examples:\n  splitbrain chaos\n  \
                            splitbrain chaos --for 10m --seed 7\n  \
                            splitbrain chaos --faults crash,disk\n  \
                            splitbrain chaos --operator\n  \
                            splitbrain chaos --rolling-restart 5\n  \
                            splitbrain chaos replication\n  \
                            splitbrain chaos -w lin-kv --bin ./server -- {id} {port} {peers} {data}")]
    #[command(override_usage = "splitbrain chaos [OPTIONS] <FILE.toml>\n       \
                                splitbrain chaos [OPTIONS] [NODE|EXERCISE] [-- <ARGS>...]")]
    Chaos(options::chaos::Chaos),
    /// Run a large batch of simulations on one or more machines
    #[command(
        after_help = "Examples:\n  splitbrain campaign raft --seeds 0..1000000 --out results\n\n  \
                      splitbrain campaign raft --seeds 0..1000000 --part 17/1000 --out results\n  \
                      splitbrain merge results\n\n  \
                      splitbrain campaign raft --seeds 0..1000000 --queue nats://10.0.0.1:4222 --out results"
    )]
    #[command(override_usage = "splitbrain campaign [OPTIONS] <FILE.toml>\n       \
                                splitbrain campaign [OPTIONS] <NODE>")]
    Campaign {
        /// A built-in node (see 'splitbrain list'), or the path to a Maelstrom program (requires
        /// -w)
        node: String,
        #[command(flatten)]
        words: Words<campaign::Campaign>,
    },
    /// Combine the results of 'splitbrain campaign' from several workers or machines
    #[command(after_help = "Example: splitbrain merge results-a results-b")]
    Merge(Words<campaign::Merge>),
    /// Build a standalone executable for a built-in node
    #[command(after_help = "Example:\n  splitbrain build raft\n  \
                      ./raft campaign --seeds 0..1000000 --out results\n\nThe executable supports sim, replay, explore, play, compare, campaign and merge.")]
    Build(crate::build::Build),
    /// Record a run for the playground in 'splitbrain view'
    #[command(hide = true)]
    Stage(crate::stage::Stage),
    /// Run a built-in node as a program that speaks Maelstrom's protocol on stdin and stdout
    #[command(
        after_help = "Example: splitbrain test -w broadcast --bin splitbrain -- node broadcast"
    )]
    Node {
        /// The node's name
        name: String,
        /// Store the node's disk in this directory. By default, each process starts with an empty
        /// disk
        #[arg(long, value_name = "DIR")]
        disk: Option<PathBuf>,
    },
    // The names of the remaining commands include their subject: see `subjects.rs`.
    #[command(flatten)]
    System(options::stack::Stack),
    #[command(flatten)]
    Shift(commands::ShiftCommand),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_is_in_one_group() {
        let program = Cli::command();
        let shown = program.get_subcommands().filter(|command| !command.is_hide_set());
        let mut shown = Vec::from_iter(shown.map(clap::Command::get_name));
        let mut grouped = Vec::from_iter(GROUPS.iter().flat_map(|(_, names)| names.split(' ')));
        shown.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(shown, grouped);
    }

    #[test]
    #[cfg(feature = "whole")]
    fn runs_applies_in_real_time_and_in_simulation() {
        let parse = |flags: &str| {
            let cli = Cli::try_parse_from(format!("x test --bin x {flags}").split(' ')).ok()?;
            let Command::Test(test) = cli.command? else { return None };
            Some(if test.lockstep { test.simulated_runs() } else { test.real_time_runs() })
        };
        for (flags, runs) in [
            ("--json", Some(1)),
            ("--runs 3", Some(3)),
            ("--test-count 3", Some(3)),
            ("--lockstep", Some(20)),
            ("--lockstep --runs 3", Some(3)),
            ("--runs 0", None),
        ] {
            assert_eq!(parse(flags), runs, "{flags}");
        }
    }

    #[test]
    fn maelstroms_names_for_options_mean_the_same() {
        let read = |line: &str| format!("{:?}", Cli::try_parse_from(line.split(' ')).unwrap());
        for (command, old, new) in [
            ("chaos", "--time-limit 5", "--for 5s"),
            (
                "test --bin x",
                "--nemesis kill --nemesis-targets all",
                "--faults crash --fault-targets all",
            ),
            ("test --bin x", "--concurrency 2n --key-count 3", "--clients 2n --keys 3"),
            ("test --bin x --lockstep", "--nemesis-interval 1", "--fault-interval 1"),
        ] {
            assert_eq!(read(&format!("x {command} {old}")), read(&format!("x {command} {new}")));
        }
    }
}
