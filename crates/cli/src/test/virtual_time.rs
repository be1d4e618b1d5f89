//! `splitbrain test --simulate` and `--lockstep`: a program in any language, in simulated clusters.

use std::ffi::OsString;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Context, Result, anyhow};
use splitbrain_checkers::Judge;
use splitbrain_core::account::Account;
use splitbrain_core::workload::Workload;
use splitbrain_core::{Finding, Fingerprint, Validity};
use splitbrain_machine::{Notes, SavedBy, Simulated, Unavailable};
use splitbrain_maelstrom::router::Witness;
use splitbrain_maelstrom::{Interrupt, Lockstep};
use splitbrain_runner::{Command, SHRINK_OF_PROCESSES, watched};
use splitbrain_search::{CampaignOptions, Control, Plan, Session, SessionError, campaign};
use splitbrain_sim::{Config, Links, Processes, Recipe, Subject, Variety};
use splitbrain_term::text::{shown, wrapped};
use splitbrain_term::{CLEAR_LINE, write_err, write_out};

use super::{Test, reset, simulated};
use crate::nodes;
use crate::workload::{Visit, visit};

/// The two ways in which the simulator runs a program.
pub(super) enum Program<W: Workload> {
    Lockstep(Lockstep<W>),
    Simulated(Simulated<W>),
}

impl<W: Judge> Program<W> {
    pub(super) fn subject(&self) -> &dyn Subject {
        match self {
            Self::Lockstep(program) => program,
            Self::Simulated(program) => program,
        }
    }

    fn witness(&self) -> &Witness {
        match self {
            Self::Lockstep(program) => program.witness(),
            Self::Simulated(program) => program.witness(),
        }
    }

    /// Lets Ctrl-C end the search. A simulated machine cannot hang, so its run may go to its end.
    pub(super) fn interruptible(&mut self) -> Result<Interrupt> {
        let interrupt = Interrupt::on_signals()?;
        if let Self::Lockstep(program) = self {
            program.interrupt = interrupt.clone();
        }
        Ok(interrupt)
    }

    /// What its author should know, as text below the verdict. A failure has the remarks of its
    /// run.
    pub(super) fn notes(&self, has_failed: bool) -> String {
        let program = match self {
            Self::Lockstep(program) => return reset::about_reset(program),
            Self::Simulated(program) => program,
        };
        let mut notes = if has_failed { Vec::new() } else { program.warnings() };
        notes.extend(program.difference().map(|difference| {
            format!(
                "This program is not deterministic, so a replay may differ: {difference}. See: \
                 splitbrain view test/simulate"
            )
        }));
        indented(notes.iter())
    }
}

fn indented<'a>(notes: impl Iterator<Item = &'a String>) -> String {
    notes.flat_map(|note| wrapped(note, 78, 6)).map(|line| format!("  {line}\n")).collect()
}

/// The program on simulated machines. If the system has none, the error offers the other way.
pub(super) fn on_machines<W: Judge>(options: &Test, names: Processes) -> Result<Program<W>> {
    let program = Simulated::new(&options.bin, &options.args, splitbrain::judging(), names);
    program.map(Program::Simulated).map_err(|why| match why.is::<Unavailable>() {
        true => anyhow!("{why}\n  Remove --simulate to test the program in real time."),
        false => why,
    })
}

pub(super) struct InVirtualTime<'a>(pub(super) &'a Test);

impl Visit for InVirtualTime<'_> {
    type Output = Result<u8>;

    fn visit<W: Judge>(self) -> Result<u8> {
        let Self(options) = self;
        let (session, names) = (Session::here(options.json), options.processes());
        let mut program: Program<W> = if options.simulate {
            on_machines(options, names)?
        } else {
            let program = Lockstep::new(&options.bin, &options.args, splitbrain::judging(), names);
            Program::Lockstep(program.map_err(|error| anyhow!("{error}"))?)
        };
        let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        let (interrupt, plan) = (program.interruptible()?, options.plan::<W>(threads));
        let on_finding = |seed, finding: &Finding| {
            if options.simulate {
                print_early(seed, finding, &session);
            }
        };
        let search = CampaignOptions { on_finding: Some(&on_finding), ..Default::default() };
        let mut report = watched(session.progress, options.simulated_runs(), |progress| {
            campaign(program.subject(), &plan, search, Control { progress, stop: interrupt.flag() })
        })
        .map_err(SessionError::from)?;
        if let Some(failure) = &mut report.failure {
            let shrunk = failure.shrunk.as_mut().map(|shrunk| &mut shrunk.recipe);
            for recipe in shrunk.into_iter().chain([&mut failure.recipe]) {
                recipe.arguments = options.args.iter().map(|it| it.display().to_string()).collect();
                recipe.learning = true;
            }
        }
        let mut account = Account { errors: report.errors.clone(), ..options.account() };
        let host = options.host(Path::new(""));
        simulated::account::<W>(program.witness(), &report, &host, &mut account);
        let report = report.with_account(account);
        session.tell(&report, program.subject(), None)?;
        let below =
            simulated::notes(program.witness(), &report) + &program.notes(report.failure.is_some());
        if options.json {
            write_err(&below)?;
        } else {
            write_out(&below)?;
            if report.validity() == Validity::Valid {
                write_out(&options.untried(&[]))?;
            }
        }
        Ok(report.validity().exit_status())
    }
}

/// Prints a finding before it is shrunk, which can take minutes for a slow program.
fn print_early(seed: u64, finding: &Finding, session: &Session) {
    let erase = if session.progress { CLEAR_LINE } else { "" };
    let sentence = wrapped(&shown(&finding.sentence, 400), 78, 3).join("\n  ");
    // The verdict repeats the finding, so a failed write loses nothing.
    let _ = write_err(&format!(
        "{erase}Found {} with seed {seed}:\n  {sentence}\n\
         Shrinking the run. Press Ctrl-C to stop early and see the report.\n\n",
        finding.id
    ));
}

impl Test {
    /// The names of the nodes, as a recipe has them.
    fn processes(&self) -> Processes {
        let (names, mut processes) = (self.node_names(), Processes::default());
        let counts_from =
            |first: u16| (first..).zip(&names).all(|(it, name)| *name == format!("n{it}"));
        processes.from_zero = counts_from(0);
        if !counts_from(0) && !counts_from(1) {
            processes.names = names;
        }
        processes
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
            faults: self.fault_kinds().into_iter().collect(),
            fault_interval: self.nemesis_interval,
            consistency_models: self
                .consistency_models
                .iter()
                .map(|model| model.name().into())
                .collect(),
            ..Config::standard().calm()
        };
        Plan {
            seeds: self.seed..self.seed.saturating_add(self.simulated_runs()),
            config,
            variety: Variety::None,
            shrink_budget: SHRINK_OF_PROCESSES,
            ..Plan::standard(threads)
        }
    }
}

/// `splitbrain sim` and `splitbrain campaign` for an ordinary program.
pub(crate) fn as_node(file: &str, words: &[String]) -> Result<u8> {
    let workload = words.iter().find_map(|word| word.strip_prefix("--workload="));
    let workload = workload.context("specify the program's workload, such as -w broadcast")?;
    let mut processes = Processes::default();
    (processes.simulated, processes.from_zero) = (true, true);
    let mut recipe = Recipe::draw(file, workload, Config::standard(), 0);
    recipe.processes = Some(Box::new(processes));
    crate::received::remember_program(file.as_ref(), &[]);
    let mut program = nodes::program(file);
    let notes = Arc::<Mutex<Notes>>::default();
    program.subject = Some(subject_with_notes(&recipe, Arc::clone(&notes))?);
    let files = [Path::new(file), &std::env::current_exe()?].map(|it| std::fs::read(it).ok());
    program.sources = Some(format!("{:016x}", Fingerprint::of(&files).0));
    let mut words = words.to_vec();
    if words[0] == "sim" && !words.iter().any(|word| word.starts_with("--shrink=")) {
        words.push(format!("--shrink={SHRINK_OF_PROCESSES}"));
    }
    let status = Command::parse(&words)?.run(&program, None)?;
    write_err(&indented(notes.lock().unwrap_or_else(PoisonError::into_inner).gaps.values()))?;
    Ok(status)
}

/// Says if another splitbrain simulated the machines of a saved run, and returns why a pass would
/// then prove nothing.
pub(crate) fn note_other_simulator(recipe: &Recipe) -> Result<Option<String>> {
    let simulated = recipe.processes.as_ref().filter(|processes| processes.simulated);
    let saved_by = simulated.map(|processes| SavedBy(processes.saved_by.clone()));
    let Some(program) = saved_by.and_then(|it| it.other_program()) else { return Ok(None) };

    let note = format!("note: {program} saved this run, so its timing may differ");
    write_err(&(wrapped(&note, 78, 6).join("\n") + "\n"))?;

    let doubt = "the faults may have missed the bug, because the simulator has changed; run \
                 'splitbrain test --simulate' again";
    Ok(Some(doubt.into()))
}

/// The program in another language that a recipe names.
pub(crate) fn subject_of(recipe: &Recipe) -> Result<Box<dyn Subject>> {
    subject_with_notes(recipe, Arc::default())
}

fn subject_with_notes(recipe: &Recipe, notes: Arc<Mutex<Notes>>) -> Result<Box<dyn Subject>> {
    struct Find<'a>(&'a Recipe, Arc<Mutex<Notes>>);
    impl Visit for Find<'_> {
        type Output = Result<Box<dyn Subject>>;
        fn visit<W: Judge>(self) -> Self::Output {
            let args: Vec<OsString> = self.0.arguments.iter().map(OsString::from).collect();
            let (program, judging) = (Path::new(&self.0.program), splitbrain::judging::<W>());
            let processes = self.0.processes.as_deref().cloned().unwrap_or_default();
            if processes.simulated {
                let subject = Simulated::new(program, &args, judging, processes)?;
                return Ok(Box::new(subject.with_notes(self.1)));
            }
            let subject = Lockstep::new(program, &args, judging, processes);
            Ok(Box::new(subject.map_err(|error| anyhow!("{error}"))?.as_in(self.0)))
        }
    }
    visit(&recipe.workload, Find(recipe, notes))?.context("invalid program in the recipe")
}
