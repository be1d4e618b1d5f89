//! `splitbrain test --exercise`: an exercise of the course, done in any language.
//!
//! IDEA        For the simulator, a program is a node like any other, in lockstep or on a simulated
//!             machine. So the clusters,
//!             the limits and the screen are the same as for a node in Rust.
//! CAVEATS     The states of a process are not visible. So if an exercise is proven by exploring
//!             every run of a small cluster, this medal stays open. Where machines cannot be
//!             simulated, a program without lockstep is run once, in real time. It wins no medals,
//!             because one run proves nothing.

use anyhow::{Result, anyhow};
use splitbrain_checkers::Judge;
use splitbrain_core::Ratio;
use splitbrain_course::folder::Folder;
use splitbrain_machine::Simulated;
use splitbrain_maelstrom::host::FAULT_KINDS;
use splitbrain_maelstrom::{HostError, Lockstep, TestRun};
use splitbrain_runner::{SHRINK_OF_PROCESSES, watched};
use splitbrain_search::grade::{Examinee, Grader, Learner};
use splitbrain_search::{Control, Session};
use splitbrain_sim::measures::{Measure, Reading};
use splitbrain_sim::{Metrics, Processes};
use splitbrain_term::text::wrapped;
use splitbrain_term::{write_err, write_out};

use super::virtual_time::{Program, on_machines};
use super::{Test, in_real_time};
use crate::workload::{Visit, visit};

/// Grades a program.
pub(super) fn exercise(options: &Test, name: &str) -> Result<u8> {
    let folder = splitbrain_course::commands::find(name)?;
    splitbrain_course::commands::runs_alone(folder)?;
    if !options.given.is_empty() {
        let given = options.given.join(", ");
        write_err(&format!("ignored: {given}. The exercise defines its own runs and faults\n"))?;
    }
    visit(&folder.exercise.workload, InExercise { options, folder })?
}

struct InExercise<'a> {
    options: &'a Test,
    folder: &'static Folder,
}

impl Visit for InExercise<'_> {
    type Output = Result<u8>;

    fn visit<W: Judge>(self) -> Result<u8> {
        let Self { options, folder } = self;
        let mut names = Processes::default();
        names.from_zero = true;
        if options.simulate {
            return graded(options, folder, on_machines::<W>(options, names)?);
        }
        let (program, args) = (&options.bin, &options.args);
        match Lockstep::<W>::new(program, args, splitbrain::judging(), Processes::default()) {
            Ok(program) => graded(options, folder, Program::Lockstep(program)),
            Err(HostError::Unsupported(_)) => {
                match Simulated::<W>::new(program, args, splitbrain::judging(), names) {
                    Ok(program) => graded(options, folder, Program::Simulated(program)),
                    Err(why) => once::<W>(options, folder, &why.to_string()),
                }
            }
            Err(error) => Err(anyhow!("{error}")),
        }
    }
}

/// Grades a program in the clusters of the exercise, for its medals.
fn graded<W: Judge>(options: &Test, folder: &Folder, mut program: Program<W>) -> Result<u8> {
    let session = Session::here(options.json);
    let interrupt = program.interruptible()?;
    let grader = Grader {
        exercise: &folder.exercise,
        learner: &Learner::default(),
        prove: options.prove,
        threads: std::thread::available_parallelism().map_or(1, std::num::NonZero::get),
        shrink: SHRINK_OF_PROCESSES,
        style: session.style,
    };
    let node = Examinee { subject: program.subject(), prover: None, runs: Some(&session.runs) };
    let graded = watched(session.progress, folder.exercise.clusters.count(), |progress| {
        grader.node(node, Control { progress, stop: interrupt.flag() })
    });
    let graded = graded.map_err(|error| anyhow!("{error}"))?;
    let mut text = graded.screen.clone();
    if let Some(finding) = &graded.finding {
        text += &format!("\n  splitbrain explain {finding}\n");
    }
    if let Some(run) = &graded.run {
        text += &format!("  {run}/diagram.svg\n");
    }
    text += &program.notes(graded.finding.is_some());
    if options.json {
        write_out(&format!("{}\n", serde_json::to_string(&graded)?))?;
        write_err(&text)?;
    } else {
        write_out(&text)?;
    }
    Ok(graded.exit_status())
}

/// Runs a program once, in real time, with conditions as close as possible to those of the
/// exercise.
fn once<W: Judge>(options: &Test, folder: &Folder, why: &str) -> Result<u8> {
    let config = &folder.exercise.clusters.config;
    let possible = config.faults.iter().filter(|kind| FAULT_KINDS.kinds.contains(kind));
    let seconds = u32::try_from(config.duration.as_secs().max(1)).unwrap_or(u32::MAX);
    let clients = config.clients.to_string();
    let test = Test {
        node_count: None,
        nodes: (1..=config.nodes).map(|number| format!("n{number}")).collect(),
        time_limit: config.duration,
        rate: Ratio(config.operations, seconds),
        concurrency: clients.parse().map_err(|why| anyhow!("{clients} clients: {why}"))?,
        latency: std::time::Duration::from_millis(config.links.latency.bound() / 2_000_000),
        nemesis: possible.copied().map(Some).collect(),
        nemesis_interval: config.fault_interval,
        topology: config.topology,
        ..options.clone()
    };
    let (status, run) = in_real_time::<W>(&test)?;
    let mut text = String::new();
    for limit in &folder.exercise.clusters.limits {
        // Disk writes of processes, and their messages when idle, are not measured here.
        let unseen =
            matches!(limit.measure, Measure::SyncsPerOperation | Measure::IdleMessagesPerSecond);
        let measured = Reading::new(limit, limit.measure.of(&metrics(&run)).filter(|_| !unseen));
        text += &format!("  limit   {measured}\n");
    }
    let note = format!(
        "The test ran only once, in real time, because {why}. Earning a medal takes hundreds of \
         simulated runs, so your program must support lockstep."
    );
    text.extend(wrapped(&note, 78, 0).iter().map(|line| format!("\n  {line}")));
    text += "\n  splitbrain view reference/lockstep\n";
    if options.json {
        write_err(&text)?;
    } else {
        write_out(&text)?;
    }
    Ok(status)
}

/// The costs of the run, as the simulator would measure them.
fn metrics<W: Judge>(run: &TestRun<W>) -> Metrics {
    let latencies = super::latencies(run);
    let unanswered = (run.history.operations.len() - latencies.len()) as u64;
    let mut metrics = Metrics {
        operations: run.metrics.operations + unanswered,
        ok: run.metrics.operations,
        updates: run.metrics.updates,
        messages: run.metrics.traffic.servers(),
        bytes: run.metrics.traffic.server_bytes,
        ..Metrics::default()
    };
    latencies.into_iter().for_each(|took| metrics.latency.record(took));
    metrics.take_from(&run.verdict);
    metrics
}
