//! `splitbrain test`: tests a program in any language, with Maelstrom's options and names.

mod exercise;
mod worlds;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use clap::Args;
use splitbrain_core::workload::{Sizes, Topology, Workload};
use splitbrain_core::{FaultKind, Ratio, SharedSort, Time, Validity};
use splitbrain_judges::Judge;
use splitbrain_judges::consistency::Model;
use splitbrain_judges::show::visible::{plural, shown};
use splitbrain_lab::{
    CAUSES, Control, Counts, Evidence, Keep, Latency, Metrics, Plan, Screen, Session, SessionError,
    Step, campaign, runs, write_err, write_out,
};
use splitbrain_maelstrom::{
    Concurrency, Distribution, Interrupt, Lockstep, Log, Refusals, Report, TestOptions, TestRun,
};
use splitbrain_sim::{Config, Links, Recipe, Subject, Variety};

use crate::nearest::nearest;
use crate::whole_program;
use crate::workload::{Visit, visit};
use crate::world_options;

pub(crate) use worlds::watched;

/// The options of a test: Maelstrom's, under Maelstrom's names.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Examples:\n  \
    splitbrain test -w echo --bin ./echo.py --time-limit 5\n  \
    splitbrain test -w broadcast --bin demos/python/broadcast.py --nemesis partition\n  \
    splitbrain test -w lin-kv --bin ruby --concurrency 4n raft.rb\n  \
    splitbrain test -w broadcast --bin demos/python/broadcast_lossy.py --lockstep --nemesis partition\n  \
    splitbrain test --exercise broadcast --bin demos/python/broadcast.py")]
pub(crate) struct Test {
    /// The workload: echo, unique-ids, broadcast, chat, g-set, g-counter, pn-counter, lin-kv,
    /// kafka, txn-list-append, txn-rw-register, bank, ledger, dht, contracts
    #[arg(short, long, default_value = "lin-kv")]
    workload: String,
    /// Test the program with this exercise of the course: its simulated clusters, limits and medals
    #[arg(long, value_name = "NAME", conflicts_with_all = ["workload", "lockstep"])]
    exercise: Option<String>,
    /// Also try for the last medal, proven or tested
    #[arg(long, requires = "exercise")]
    prove: bool,
    /// The program that runs a node
    #[arg(long, value_name = "PROGRAM")]
    bin: PathBuf,
    /// Arguments for the program; put options of the program after --
    #[arg(value_name = "ARGS")]
    args: Vec<OsString>,
    /// Number of nodes; this option names them n0, n1, ... [if neither this option nor --nodes is
    /// given: five nodes, n1 to n5]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=200))]
    node_count: Option<u16>,
    /// Names of the nodes, separated by commas; ignored with --node-count
    #[arg(short, long, alias = "node", value_delimiter = ',', value_name = "NAMES")]
    nodes: Vec<String>,
    /// Number of repetitions, each with the next seed; the first failure ends them
    #[arg(long, default_value_t = 1, value_name = "N", conflicts_with_all = ["lockstep", "exercise"])]
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    test_count: u64,
    /// Seconds with requests
    #[arg(long, default_value = "60", value_parser = span_of_seconds, value_name = "SECONDS")]
    time_limit: Duration,
    /// Requests per second, from all clients together
    #[arg(long, default_value = "5", value_parser = decimal, value_name = "PER_SECOND")]
    rate: Ratio,
    /// Number of clients; 4n means four per node
    #[arg(long, default_value = "1n", value_name = "N")]
    concurrency: Concurrency,
    /// Number of keys in use at a time (txn-list-append, txn-rw-register, kafka)
    #[arg(long, value_name = "N", conflicts_with = "lockstep")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=1_000))]
    key_count: Option<u16>,
    /// Maximum number of operations in a transaction [default: 4]
    #[arg(long, value_name = "N", conflicts_with = "lockstep")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=1_000))]
    max_txn_length: Option<u16>,
    /// Maximum number of writes per key; for kafka, of messages per log
    #[arg(long, value_name = "N", conflicts_with = "lockstep")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    max_writes_per_key: Option<u32>,
    /// Mean latency between nodes, in milliseconds
    #[arg(long, default_value_t = 0, value_name = "MILLIS")]
    latency: u64,
    /// Distribution of latencies: constant, uniform, exponential
    #[arg(long, default_value = "constant", value_name = "SHAPE")]
    latency_dist: Distribution,
    /// The faults to inject, separated by commas: partition, kill, pause
    #[arg(long, value_delimiter = ',', value_parser = nemesis, value_name = "FAULTS")]
    nemesis: Vec<FaultKind>,
    /// Mean time between changes of the faults, in seconds
    #[arg(long, default_value = "10", value_parser = span_of_seconds, value_name = "SECONDS")]
    nemesis_interval: Duration,
    /// Topology for broadcast: line, grid, tree, tree3, tree4, total
    #[arg(long, default_value = "grid", value_name = "SHAPE")]
    topology: Topology,
    /// The share of requests that must succeed: total, or a number from 0 to 1
    #[arg(long, value_parser = availability, value_name = "SHARE")]
    availability: Option<Ratio>,
    /// The consistency models that transactions must satisfy: strict-serializable, read-committed,
    /// ...
    #[arg(long, value_delimiter = ',', value_parser = world_options::model, value_name = "MODELS")]
    consistency_models: Vec<Model>,
    /// The seed of requests, faults and latencies
    #[arg(long, default_value_t = 0)]
    seed: u64,
    /// Show the nodes' stderr
    #[arg(long)]
    log_stderr: bool,
    /// Print each message when it is sent
    #[arg(long)]
    log_net_send: bool,
    /// Print each message when it arrives
    #[arg(long)]
    log_net_recv: bool,
    /// Run the program in simulated clusters, in virtual time; the program must support lockstep
    #[arg(long)]
    lockstep: bool,
    /// Number of simulated clusters, with --lockstep
    #[arg(long, default_value_t = 20, value_name = "N", requires = "lockstep")]
    worlds: u64,
    /// Print the verdict as JSON
    #[arg(long)]
    json: bool,
}

/// Tests a program.
pub(crate) fn test(options: &Test) -> Result<u8> {
    whole_program::prepare(&options.bin, &options.args)?;
    if let Some(name) = &options.exercise {
        return exercise::exercise(options, name);
    }
    if options.lockstep {
        visit(&options.workload, InLockstep(options))?
    } else {
        visit(&options.workload, InRealTime(options))?
    }
}

struct InRealTime<'a>(&'a Test);

impl Visit for InRealTime<'_> {
    type Output = Result<u8>;

    fn visit<W: Judge>(self) -> Result<u8> {
        let Self(options) = self;
        for again in 0..options.test_count {
            let seed = options.seed.wrapping_add(again);
            let (status, _) = in_real_time::<W>(&Test { seed, ..options.clone() })?;
            if status != 0 {
                return Ok(status);
            }
        }
        Ok(0)
    }
}

/// Does one run in real time. Returns the exit status and the run.
fn in_real_time<W: Judge>(options: &Test) -> Result<(u8, TestRun<W>)> {
    let session = Session::here(options.json);
    let folder = runs::new_folder(&session.runs, &options.program_name())?;
    let host = options.host(&folder);
    let interrupt = Interrupt::on_signals()?;
    let mut meter = Meter::new(session.progress, options.time_limit.as_secs());
    let run = splitbrain_maelstrom::test::<W>(&host, &interrupt, &mut |report| {
        meter.show(report);
    });
    meter.clear();
    let run = match run {
        Ok(run) => run,
        Err(error) => {
            runs::discard(&session.runs, &folder);
            let hint = error.id().map(|id| format!("\n  see: splitbrain explain {id}"));
            bail!("{error}{}", hint.unwrap_or_default());
        }
    };
    Ok((tell(options, &session, &folder, &run)?, run))
}

/// Keeps the run, prints its verdict, and returns the exit status.
fn tell<W: Judge>(
    options: &Test,
    session: &Session,
    folder: &Path,
    run: &TestRun<W>,
) -> Result<u8> {
    let evidence = Evidence {
        trace: &run.trace,
        operations: &run.trace.operations,
        findings: &run.verdict.findings,
        faults: &run.faults,
    };
    let json = serde_json::json!({
        "verdict": run.verdict.validity(),
        "program": options.program_name(),
        "workload": W::NAME,
        "seed": options.seed,
        "findings": run.verdict.findings,
        "undecided": run.verdict.undecided,
        "remarks": run.verdict.remarks,
        "stopped": run.stopped.as_ref().map(ToString::to_string),
        "interrupted": run.interrupted,
        "metrics": run.metrics,
        "run": folder.display().to_string(),
    });
    let json = format!("{json:#}\n");
    let mut history = Vec::new();
    splitbrain_judges::write(&run.history, &mut history)?;
    let history = String::from_utf8(history)?;
    let keep = Keep {
        verdict: &json,
        history: Some(&history),
        evidence: Some(evidence),
        ..Keep::default()
    };
    runs::write(folder, &keep)?;
    let mut screen = screen(options, session, folder, run, evidence);
    if run.verdict.validity() == Validity::Valid {
        screen += &options.untried(run.faults.len());
    }
    if options.json {
        write_out(&json)?;
        write_err(&screen)?;
    } else {
        write_out(&screen)?;
    }
    if let Some(error) = &run.stopped {
        write_err(&format!("error: the test could not go on: {error}\n"))?;
        let only_that = run.verdict.findings.iter().all(|it| Some(&*it.id) == error.id());
        if only_that {
            return Ok(crate::COULD_NOT_RUN);
        }
    }
    Ok(run.verdict.validity().exit_status())
}

fn screen<W: Judge>(
    options: &Test,
    session: &Session,
    folder: &Path,
    run: &TestRun<W>,
    evidence: Evidence<'_>,
) -> String {
    let nanos = |span: Duration| u64::try_from(span.as_nanos()).unwrap_or(u64::MAX);
    let metrics = &run.metrics;
    let most = metrics.latencies.values().max_by_key(|quantiles| quantiles.count);
    let latency = most.map(|quantiles| Latency {
        p50: nanos(quantiles.p50),
        p95: nanos(quantiles.p95),
        p99: nanos(quantiles.p99),
        max: nanos(quantiles.max),
    });
    let invalid = run.verdict.validity() == Validity::Invalid;
    let step = |command: String, what: &str| Step { command, what: what.into() };
    let mut next = Vec::new();
    if let Some(finding) = run.verdict.findings.first() {
        let folder = runs::short(folder);
        next.push(step(folder.join("diagram.svg").display().to_string(), "a diagram of this run"));
        next.push(step(folder.join("node-logs").display().to_string(), "the output of the nodes"));
        next.push(step(
            format!("splitbrain explain {}", finding.id),
            "the meaning, the causes and the fix",
        ));
    }
    let operations = run.history.operations.len() as u64;
    let counts = Counts {
        seed: Some(options.seed),
        worlds: 1,
        worlds_planned: 1,
        operations: (operations, operations),
        faults: (run.faults.len() as u64, run.faults.len() as u64),
        nodes: (u64::from(options.nodes()), u64::from(options.nodes())),
    };
    let refusals = refusals(&metrics.refusals, operations);
    Screen {
        program: &options.program_name(),
        verdict: &run.verdict,
        evidence,
        counts: if invalid { counts } else { Counts { seed: None, ..counts } },
        metrics: Some(Metrics {
            operations: metrics.operations,
            writes: metrics.updates,
            messages: Some(metrics.traffic.servers()),
            bytes: Some(metrics.traffic.server_bytes),
            syncs: None,
            latency,
            stable: spread(&run.verdict.spread_ns),
            idle: None,
            refusals: refusals.clone(),
        }),
        elapsed: Some(metrics.took),
        causes: if refusals.is_some() { CAUSES - 2 } else { CAUSES }, // must fit the terminal
        next,
    }
    .render(session.style)
}

/// The time until all nodes have seen a write, as quantiles.
fn spread(spans: &[u64]) -> Option<Latency> {
    let mut spans = spans.to_vec();
    spans.shared_sort();
    let at = |percent: usize| spans.get((spans.len() * percent).div_ceil(100).max(1) - 1).copied();
    Some(Latency { p50: at(50)?, p95: at(95)?, p99: at(99)?, max: at(100)? })
}

/// A sentence about the requests that were refused or not answered, if there are any.
fn refusals(refusals: &Refusals, operations: u64) -> Option<String> {
    let Refusals { refused, first, unanswered } = refusals;
    let first = first.as_deref().unwrap_or("no text");
    let were = |count: u64| if count == 1 { "was" } else { "were" };
    let refusal = format!("{refused} {} refused, the first with: {first}", were(*refused));
    let silence = format!("{unanswered} {} never answered", were(*unanswered));
    let what = match (refused, unanswered) {
        (0, 0) => return None,
        (0, _) => silence,
        (_, 0) => refusal,
        _ => format!("{silence}, {refusal}"),
    };
    Some(format!("of {} {what}", plural(operations, "request")))
}

impl Test {
    /// The names of the nodes, as in Maelstrom: counted from n0 if only their number is given.
    fn node_names(&self) -> Vec<String> {
        match (self.node_count, &self.nodes[..]) {
            (Some(count), _) => (0..count).map(|number| format!("n{number}")).collect(),
            (None, []) => (1..=5).map(|number| format!("n{number}")).collect(),
            (None, names) => names.iter().map(|name| name.trim().into()).collect(),
        }
    }

    fn nodes(&self) -> u16 {
        u16::try_from(self.node_names().len()).unwrap_or(u16::MAX)
    }

    /// The name of the program. For an interpreter, this is the name of the file that it runs.
    fn program_name(&self) -> String {
        let name = |program: &Path| {
            program.file_name().unwrap_or(program.as_os_str()).to_string_lossy().into_owned()
        };
        let own = name(&self.bin);
        let family = own.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.' || c == '-');
        if !INTERPRETERS.contains(&family) {
            return own;
        }
        let module = self.args.iter().skip_while(|arg| *arg != "-m").nth(1);
        let file = self.args.iter().find(|arg| Path::new(arg).is_file());
        file.or(module).map_or(own, |program| name(Path::new(program)))
    }

    fn host(&self, folder: &Path) -> TestOptions {
        TestOptions {
            args: self.args.clone(),
            node_count: self.nodes(),
            node_names: self.node_names(),
            sizes: Sizes {
                keys: self.key_count,
                transaction: self.max_txn_length,
                writes: self.max_writes_per_key,
            },
            concurrency: self.concurrency,
            request_interval: self.interval(),
            time_limit: self.time_limit,
            latency_mean: Duration::from_millis(self.latency),
            latency_distribution: self.latency_dist,
            topology: self.topology,
            nemesis: self.nemesis.clone(),
            nemesis_interval: self.nemesis_interval,
            availability: self.availability,
            consistency_models: self.consistency_models.clone(),
            seed: self.seed,
            log_dir: Some(folder.join("node-logs")),
            disk_dir: Some(folder.join("disks")),
            log: Log {
                stderr: self.log_stderr,
                net_send: self.log_net_send,
                net_recv: self.log_net_recv,
            },
            ..TestOptions::maelstrom(&self.bin)
        }
    }

    /// A hint for a program that has passed, if no fault has occurred.
    fn untried(&self, faults: usize) -> String {
        let hint = match (faults, &*self.nemesis) {
            (1.., _) => return String::new(),
            (0, []) => "this test had no faults: try --nemesis partition,kill",
            (0, _) => "no fault began in this time: try a shorter --nemesis-interval",
        };
        format!("\n  {hint}\n")
    }

    /// The mean time from one request to the next; `None` if there are no requests.
    fn interval(&self) -> Option<Duration> {
        let Ratio(requests, seconds) = self.rate;
        let nanos = u64::from(seconds) * 1_000_000_000;
        nanos.checked_div(u64::from(requests)).map(Duration::from_nanos)
    }

    /// The plan of the same test in the simulator.
    fn plan<W: Workload>(&self, threads: usize) -> Plan {
        let host = self.host(Path::new(""));
        let clients = self.concurrency.clients(self.nodes());
        let operations = self.interval().map_or(0, |interval| {
            self.time_limit.as_nanos().checked_div(interval.as_nanos()).unwrap_or(0)
        });
        let config = Config {
            nodes: self.nodes(),
            clients: u16::try_from(clients).unwrap_or(u16::MAX),
            operations: u32::try_from(operations).unwrap_or(u32::MAX),
            duration: self.time_limit,
            timeout: host.timeout::<W>(),
            links: Links::perfect(host.latency()),
            topology: self.topology,
            faults: self.nemesis.iter().copied().collect(),
            fault_interval: self.nemesis_interval,
            consistency_models: world_options::names(&self.consistency_models),
            ..Config::standard().calm()
        };
        Plan {
            seeds: self.seed..self.seed.saturating_add(self.worlds),
            config,
            variety: Variety::None,
            shrink_budget: worlds::SHRINK,
            ..Plan::standard(threads)
        }
    }
}

struct InLockstep<'a>(&'a Test);

impl Visit for InLockstep<'_> {
    type Output = Result<u8>;

    fn visit<W: Judge>(self) -> Result<u8> {
        let Self(options) = self;
        let session = Session::here(options.json);
        let mut subject = Lockstep::<W>::new(&options.bin, &options.args, splitbrain::judging())
            .map_err(|error| anyhow!("{error}"))?;
        let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        let interrupt = Interrupt::on_signals()?;
        subject.interrupt = interrupt.clone();
        let plan = options.plan::<W>(threads);
        let mut report = worlds::watched(session.progress, options.worlds, |progress| {
            campaign(&subject, &plan, Control { progress, stop: interrupt.flag() })
        })
        .map_err(SessionError::from)?;
        if let Some(failure) = &mut report.failure {
            let arguments: Vec<String> =
                options.args.iter().map(|arg| arg.to_string_lossy().into_owned()).collect();
            failure.recipe.arguments.clone_from(&arguments);
            failure.recipe.learning = true;
            if let Some(shrunk) = &mut failure.shrunk {
                shrunk.recipe.arguments = arguments;
                shrunk.recipe.learning = true;
            }
        }
        session.tell(&report)?;
        let about_reset = worlds::about_reset(&subject);
        if options.json {
            write_err(&about_reset)?;
        } else {
            write_out(&about_reset)?;
            if report.validity() == Validity::Valid {
                write_out(&options.untried(report.metrics.faults.len()))?;
            }
        }
        Ok(report.validity().exit_status())
    }
}

/// The program of a recipe, if it is a file on disk and not a built-in node.
pub(crate) fn lockstep_subject(recipe: &Recipe) -> Result<Option<Box<dyn Subject>>> {
    struct Find<'a>(&'a Recipe);
    impl Visit for Find<'_> {
        type Output = Result<Box<dyn Subject>>;
        fn visit<W: Judge>(self) -> Self::Output {
            let args: Vec<OsString> = self.0.arguments.iter().map(OsString::from).collect();
            let program = Path::new(&self.0.program);
            let subject = Lockstep::<W>::new(program, &args, splitbrain::judging())
                .map_err(|error| anyhow!("{error}"))?;
            Ok(Box::new(subject.as_in(self.0)))
        }
    }
    if !crate::node_library::is_of_a_program(recipe) {
        return Ok(None);
    }
    visit(&recipe.workload, Find(recipe))?.map(Some).context("the recipe's program")
}

/// Interpreters, without the version numbers at the end of their names.
const INTERPRETERS: [&str; 20] = [
    "python", "pypy", "uv", "node", "deno", "bun", "tsx", "ruby", "java", "bash", "sh", "perl",
    "php", "lua", "luajit", "go", "elixir", "julia", "bb", "env",
];

/// A decimal number as a fraction: `2.5` is 25/10.
fn decimal(text: &str) -> Result<Ratio, String> {
    let bad = || format!("{text:?} is not a number such as 5 or 0.5");
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = format!("{whole}{fraction}");
    let plain = !digits.is_empty() && digits.bytes().all(|digit| digit.is_ascii_digit());
    if !plain || fraction.len() > 6 {
        return Err(bad());
    }
    let of = 10_u32.pow(u32::try_from(fraction.len()).map_err(|_| bad())?);
    Ok(Ratio(digits.parse().map_err(|_| bad())?, of))
}

fn span_of_seconds(text: &str) -> Result<Duration, String> {
    let Ratio(seconds, of) = decimal(text)?;
    let span = Duration::from_secs(u64::from(seconds)) / of;
    if span.is_zero() { Err("must be more than 0".into()) } else { Ok(span) }
}

fn availability(text: &str) -> Result<Ratio, String> {
    let share = if text == "total" { Ratio(1, 1) } else { decimal(text)? };
    if share.0 > share.1 { Err("must be total, or from 0 to 1".into()) } else { Ok(share) }
}

/// Parses the name of a fault. Maelstrom calls a crash a kill.
fn nemesis(name: &str) -> Result<FaultKind, String> {
    match name {
        "partition" => Ok(FaultKind::Partition),
        "kill" | "crash" => Ok(FaultKind::Crash),
        "pause" => Ok(FaultKind::Pause),
        other => Err(match nearest(other, ["partition", "kill", "pause"]) {
            Some(near) => format!("did you mean {near:?}?"),
            None => "one of partition, kill, pause".into(),
        }),
    }
}

/// Shows the progress of the test, and the lines that the user wants to see.
struct Meter {
    on: bool,
    seconds: u64,
    /// What the end of the run waits for, and since when.
    waiting: Option<(String, Option<Time>)>,
    /// Whether this was printed already, for a user without a progress line.
    told: bool,
}

impl Meter {
    const fn new(on: bool, seconds: u64) -> Self {
        Self { on, seconds, waiting: None, told: false }
    }

    fn show(&mut self, report: Report<'_>) {
        let text = match report {
            Report::Waiting { awaited, most } => {
                let since = self.waiting.take().and_then(|(_, since)| since);
                let most = most.as_secs_f64().ceil();
                let text = format!("waiting for {}, {most} s at most", shown(awaited, 56));
                self.waiting = Some((text, since));
                return;
            }
            Report::Phase(phase) if self.on => format!("\r\x1b[2K{phase} ..."),
            Report::Progress { at, operations, messages } => match &mut self.waiting {
                Some((text, _)) if self.on => format!("\r\x1b[2K{text}"),
                Some((text, since)) => {
                    if self.told || at - *since.get_or_insert(at) < PATIENCE {
                        return;
                    }
                    self.told = true;
                    format!("{text}\n")
                }
                None if self.on => format!(
                    "\r\x1b[2K{} of {} s · {operations} operations · {messages} messages",
                    at.as_millis() / 1_000,
                    self.seconds
                ),
                _ => return,
            },
            Report::Phase(_) => return,
            Report::Stderr { node, line } => format!("{}{node}: {line}\n", self.fresh()),
            Report::Sent { at, line } => format!("{}{at} sent {line}\n", self.fresh()),
            Report::Received { at, line } => format!("{}{at} received {line}\n", self.fresh()),
        };
        let _ = write_err(&text);
    }

    const fn fresh(&self) -> &'static str {
        if self.on { "\r\x1b[2K" } else { "" }
    }

    fn clear(&self) {
        let _ = write_err(self.fresh());
    }
}

/// After this time, a waiting user gets to see the reason.
const PATIENCE: Duration = Duration::from_secs(2);

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        test: Test,
    }

    fn typed(line: &str) -> Result<Test, clap::Error> {
        Line::try_parse_from(["test"].into_iter().chain(line.split(' '))).map(|line| line.test)
    }

    #[test]
    fn nodes_are_called_as_in_maelstrom() {
        let names = |line: &str| typed(&format!("--bin x {line}")).unwrap().node_names().join(" ");
        assert_eq!(names("--rate 1"), "n1 n2 n3 n4 n5");
        assert_eq!(names("--node-count 3"), "n0 n1 n2");
        assert_eq!(names("--nodes n4,n2"), "n4 n2");
        assert_eq!(names("--node a -n b"), "a b");
        assert_eq!(names("--nodes a,b,c --node-count 1"), "n0", "the count wins");
    }

    #[test]
    fn arguments_need_no_dashes_before_them() {
        let args = |line: &str| typed(line).unwrap().args;
        assert_eq!(args("--bin ruby raft.rb --rate 9 fast"), ["raft.rb", "fast"]);
        assert_eq!(args("--bin ruby -- raft.rb --rate"), ["raft.rb", "--rate"]);
        assert!(typed("--bin ruby --unknown").is_err());
        let sizes = typed("--bin x --key-count 2 --max-txn-length 3 --max-writes-per-key 4");
        let sizes = sizes.unwrap().host(Path::new("")).sizes;
        assert_eq!(sizes, Sizes { keys: Some(2), transaction: Some(3), writes: Some(4) });
    }

    #[test]
    fn a_program_has_the_name_of_its_file() {
        let name = |line: &str| typed(line).unwrap().program_name();
        assert_eq!(name("--bin /usr/bin/python3.11 -- -u src/test.rs"), "test.rs");
        assert_eq!(name("--bin python3 -- -m broadcast.node"), "broadcast.node");
        assert_eq!(name("--bin ./raft src/test.rs"), "raft");
        assert_eq!(name("--bin node"), "node");
    }

    #[test]
    fn what_was_refused_is_told_in_a_sentence() {
        let all = Refusals { refused: 2, first: Some("not now".into()), unanswered: 1 };
        assert_eq!(
            refusals(&all, 9).unwrap(),
            "of 9 requests 1 was never answered, 2 were refused, the first with: not now"
        );
        assert_eq!(refusals(&Refusals::default(), 9), None);
    }
}
