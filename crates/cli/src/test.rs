//! `splitbrain test`: tests a program in any language, with Maelstrom's options and names.

mod exercise;
mod reset;
mod simulated;
mod virtual_time;

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, bail};
use splitbrain_checkers::Judge;
use splitbrain_core::account::Account;
use splitbrain_core::fault_names::selected;
use splitbrain_core::symptom::Symptom;
use splitbrain_core::workload::Sizes;
use splitbrain_core::{FaultKind, Ratio, SharedSort, Time, Validity, quantity};
use splitbrain_maelstrom::effect::Effect;
use splitbrain_maelstrom::{Interrupt, Log, Refusals, Report, TestOptions, TestRun};
use splitbrain_report::{CAUSES, Counts, Evidence, Latency, Metrics, Page, Requests, Screen, Step};
use splitbrain_search::{Keep, Session, runs};
use splitbrain_term::text::shown;
use splitbrain_term::{CLEAR_LINE, write_err, write_out};

use crate::options::test::Stray;
use crate::options::test::Test;
use crate::workload::{Visit, visit};
use crate::{nodes, processes};

pub(crate) use virtual_time::{as_node, note_other_simulator, subject_of};

/// Tests a program.
pub(crate) fn test(options: &Test) -> Result<u8> {
    if quantity::count(&options.node_names().join(",")).is_some() {
        bail!(
            "--nodes takes a number from 1 to 200 or a list of names, but got {}",
            options.nodes.join(",")
        );
    }
    let kinds = selected(&options.nemesis).map_err(anyhow::Error::msg)?;
    let has_victims = kinds.iter().any(|kind| *kind != FaultKind::Partition);
    if !options.nemesis_targets.is_empty() && !has_victims {
        bail!("--fault-targets only applies to crash and pause; add one of them to --faults");
    }
    // Otherwise each process of `splitbrain node NAME` would wait for the compiler.
    if let ([command, name, ..], Some("splitbrain")) =
        (&*options.args, options.bin.file_stem().and_then(|name| name.to_str()))
        && command == "node"
        && splitbrain_builder::find(&name.to_string_lossy())?.is_some()
    {
        nodes::for_maelstrom(&name.to_string_lossy())?;
    }
    crate::received::remember_program(&options.bin, &options.args);
    if let Some(name) = &options.exercise {
        return exercise::exercise(options, name);
    }
    if options.lockstep || options.simulate {
        visit(&options.workload, virtual_time::InVirtualTime(options))?
    } else {
        visit(&options.workload, InRealTime(options))?
    }
}

struct InRealTime<'a>(&'a Test);

impl Visit for InRealTime<'_> {
    type Output = Result<u8>;

    fn visit<W: Judge>(self) -> Result<u8> {
        let Self(options) = self;
        for again in 0..options.real_time_runs() {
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
    let run = splitbrain_maelstrom::test::<W>(&host, &interrupt, &mut |report| meter.show(report));
    meter.clear();
    let mut run = match run {
        Ok(run) => run,
        Err(error) => {
            runs::discard(&session.runs, &folder);
            let hint = error.id().map(|id| format!("\n  see: splitbrain explain {id}"));
            bail!("{error}{}", hint.unwrap_or_default());
        }
    };
    let mut own = options.account();
    let counts = [run.history.operations.len() as u64, host.planned_requests()];
    processes::account_rate(&mut own, counts, !options.fault_kinds().is_empty());
    if !run.interrupted && options.exercise.is_none() {
        own.settle(&mut run.verdict);
        run.account.add(&own);
    }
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
    let symptom =
        run.verdict.findings.first().and_then(|it| Symptom::of(&run.history, &run.faults, it));
    let json = as_json(options, folder, run, symptom.as_ref());
    let json = format!("{json:#}\n");
    let mut history = Vec::new();
    splitbrain_checkers::write(&run.history, &mut history)?;
    let history = String::from_utf8(history)?;
    let keep = Keep {
        verdict: &json,
        history: Some(&history),
        evidence: Some(evidence),
        ..Keep::default()
    };
    runs::write(folder, &keep)?;
    let mut notes = processes::effects(&run.effects, options.nodes(), &run.verdict);
    let logs = runs::short(folder).join("node-logs");
    notes.extend(processes::traceback(&run.tracebacks, &run.verdict.findings, Some(&logs)));
    let mut screen = screen(options, session, folder, run, symptom.as_ref(), &notes);
    if run.verdict.validity() == Validity::Valid {
        screen += &options.untried(&run.effects);
    }
    if options.json {
        write_out(&json)?;
        write_err(&screen)?;
    } else {
        write_out(&screen)?;
    }
    if let Some(error) = &run.stopped {
        write_err(&format!("error: the test was aborted: {error}\n"))?;
        let only_that = run.verdict.findings.iter().all(|it| Some(&*it.id) == error.id());
        if only_that {
            return Ok(splitbrain_runner::COULD_NOT_RUN);
        }
    }
    Ok(run.verdict.validity().exit_status())
}

fn as_json<W: Judge>(
    options: &Test,
    folder: &Path,
    run: &TestRun<W>,
    symptom: Option<&Symptom>,
) -> serde_json::Value {
    serde_json::json!({
        "symptom": symptom,
        "account": run.account,
        "verdict": run.verdict.validity(),
        "program": options.program_name(),
        "workload": W::NAME,
        "seed": options.seed,
        "findings": run.verdict.findings,
        "undecided": run.verdict.undecided,
        "remarks": run.verdict.remarks,
        "effects": run.effects,
        "tracebacks": run.tracebacks,
        "stopped": run.stopped.as_ref().map(ToString::to_string),
        "interrupted": run.interrupted,
        "metrics": run.metrics,
        "run": folder.display().to_string(),
    })
}

fn screen<W: Judge>(
    options: &Test,
    session: &Session,
    folder: &Path,
    run: &TestRun<W>,
    symptom: Option<&Symptom>,
    notes: &[String],
) -> String {
    let (trace, operations) = (&run.trace, &run.trace.operations);
    let verdict = &processes::as_told(&run.verdict, symptom, operations);
    let evidence = Evidence { trace, operations, findings: &verdict.findings, faults: &run.faults };
    let metrics = &run.metrics;
    let latencies = latencies(run);
    let step = |command: String, what: &str| Step { command, what: what.into() };
    let mut next = Vec::new();
    if let Some(finding) = run.verdict.findings.first() {
        let folder = runs::short(folder);
        next.push(step(folder.join("diagram.svg").display().to_string(), "a diagram of this run"));
        next.push(step(folder.join("node-logs").display().to_string(), "the node logs"));
        next.push(processes::explanation(finding, symptom));
    }
    let operations = run.history.operations.len() as u64;
    let counts = Counts {
        seed: (run.verdict.validity() == Validity::Invalid).then_some(options.seed),
        worlds: 1,
        worlds_planned: 1,
        operations: (operations, operations),
        faults: (run.faults.len() as u64, run.faults.len() as u64),
        nodes: (u64::from(options.nodes()), u64::from(options.nodes())),
    };
    let requests = Requests { sent: operations, succeeded: latencies.len() as u64, unsent: 0 };
    let Refusals { refused, unanswered, .. } = metrics.refusals;
    let refusals = processes::refusals(operations, [refused, unanswered], &run.account.errors);
    Screen {
        program: &options.program_name(),
        verdict,
        evidence,
        counts,
        metrics: Some(Metrics {
            operations: metrics.operations,
            writes: metrics.updates,
            messages: Some(metrics.traffic.servers()),
            bytes: Some(metrics.traffic.server_bytes),
            syncs: None,
            latency: quantiles(&latencies),
            stable: quantiles(&run.verdict.spread_ns),
            idle: None,
            requests,
            refusals: refusals.clone(),
        }),
        elapsed: Some(metrics.took),
        causes: if refusals.is_some() { CAUSES - 2 } else { CAUSES }, // must fit the terminal
        notes,
        next,
    }
    .render(session.style, Page::STANDARD)
}

/// The latencies of the successful operations, in nanoseconds.
fn latencies<W: Judge>(run: &TestRun<W>) -> Vec<u64> {
    let succeeded = run.history.operations.iter().filter(|it| it.response().is_some());
    let spans = succeeded.filter_map(|it| Some(it.completed?.at.since(it.invoked.at)));
    spans.map(|span| u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)).collect()
}

fn quantiles(spans: &[u64]) -> Option<Latency> {
    let mut spans = spans.to_vec();
    spans.shared_sort();
    let at = |percent: usize| spans.get((spans.len() * percent).div_ceil(100).max(1) - 1).copied();
    Some(Latency { p50: at(50)?, p95: at(95)?, p99: at(99)?, max: at(100)? })
}

impl Test {
    /// The names of the nodes, as in Maelstrom: counted from n0 if only their number is given.
    fn node_names(&self) -> Vec<String> {
        let alone = if let [only] = &self.nodes[..] { only.trim().parse().ok() } else { None };
        match (self.node_count.or(alone.filter(|count| (1..=200).contains(count))), &self.nodes[..])
        {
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
        processes::name(&self.bin, &self.args)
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
            latency_mean: self.latency,
            latency_distribution: self.latency_dist,
            topology: self.topology,
            nemesis: self.fault_kinds(),
            nemesis_interval: self.nemesis_interval,
            fault_targets: self.nemesis_targets.clone(),
            // An exercise chooses the faults itself, and a solution may be out of their reach.
            faults_may_miss: self.exercise.is_some(),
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

    /// The words that have gone to the program, although they may be meant for an option.
    fn account(&self) -> Account {
        let mut account = Account::default();
        for Stray { word, option } in &self.strays {
            let why = format!(
                "it was passed to your program, not to --{option}. If you meant that, put it \
                     after --"
            );
            account.pass_over(&format!("{:?}", shown(word, 24)), &why);
        }
        account
    }

    /// A hint for a program that has passed, if the faults could be harder.
    fn untried(&self, effects: &[Effect]) -> String {
        let is_mild = |it: &Effect| it.kind == "kill" && it.at_once < usize::from(self.nodes());
        let hint = if self.fault_kinds().is_empty() {
            "this test had no faults: try --faults partition,crash"
        } else if self.exercise.is_none() && effects.iter().any(is_mild) {
            "no crash hit all nodes at once: try --fault-targets all"
        } else {
            return String::new();
        };
        format!("\n  {hint}\n")
    }

    /// The mean time from one request to the next; `None` if there are no requests.
    fn interval(&self) -> Option<Duration> {
        let Ratio(requests, seconds) = self.rate;
        let nanos = u64::from(seconds) * 1_000_000_000;
        nanos.checked_div(u64::from(requests)).map(Duration::from_nanos)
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
                let text = format!("waiting for {} (up to {most} s)", shown(awaited, 56));
                self.waiting = Some((text, since));
                return;
            }
            Report::Phase(phase) if self.on => format!("{CLEAR_LINE}{phase} ..."),
            Report::Progress { at, operations, messages } => match &mut self.waiting {
                Some((text, _)) if self.on => format!("{CLEAR_LINE}{text}"),
                Some((text, since)) => {
                    if self.told || at - *since.get_or_insert(at) < PATIENCE {
                        return;
                    }
                    self.told = true;
                    format!("{text}\n")
                }
                None if self.on => format!(
                    "{CLEAR_LINE}{} of {} s · {operations} operations · {messages} messages",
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
        if self.on { CLEAR_LINE } else { "" }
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
        assert_eq!(names("--nodes 3"), "n0 n1 n2");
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
        let sizes = typed("--bin x --keys 2 --max-txn-length 3 --max-writes-per-key 4");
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
}
