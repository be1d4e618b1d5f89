//! `splitbrain chaos`: runs real servers with faults, and checks the answers that clients get.

mod account;
mod logs;
mod subject;
mod verdict;

use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use splitbrain_checkers::Judge;
use splitbrain_checkers::consistency::Model;
use splitbrain_core::workload::Workload as _;
use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::{History, Injection, Time, Validity};
use splitbrain_search::{Session, runs};
use splitbrain_serve::chaos::{
    Action, News, Options, Program, Progress, draw_faults, draw_power_cuts, test,
};
use splitbrain_term::text::plural;
use splitbrain_term::{Interrupt, write_err};

use crate::options::chaos::Chaos;
use crate::workload::{Visit, visit};
use subject::Subject;
use verdict::Judged;

/// The time between two lines about the progress.
const NEWS: Duration = Duration::from_secs(5);

pub(crate) fn chaos(options: &Chaos) -> Result<u8> {
    let session = Session::here(options.json);
    let interrupt = Interrupt::on_signals()?;
    let Some(subject) = Subject::of(options, &interrupt)? else {
        return Ok(Validity::Unknown.exit_status());
    };
    let folder = runs::new_folder(&session.runs, &format!("chaos-{}", subject.name))?;
    let (time_limit, faults) = options.plan(&subject);
    write_err(&format!("{}\n", options.announcement(time_limit, &subject)))?;
    let settings = Options {
        program: subject.program.clone(),
        arguments: subject.arguments.clone(),
        servers: subject.servers,
        time_limit,
        faults,
        seed: options.seed,
        folder: std::path::absolute(&folder)?,
    };
    let mut judged = run(options, &subject, &settings, &interrupt).map_err(|why| {
        let last_words = logs::keep(&folder, &session.runs, &format!("{why:#}"));
        runs::discard(&session.runs, &folder);
        anyhow!("{why:#}{last_words}")
    })?;
    judged.settle(|judged| account::of(options, &subject, &settings, judged));
    verdict::tell(options, &subject, &session, &folder, &judged)
}

/// Runs the servers, and tells of the progress.
fn run(
    options: &Chaos,
    subject: &Subject,
    settings: &Options,
    interrupt: &Interrupt,
) -> Result<Judged> {
    let say = |at: Duration, text: &str| _ = write_err(&format!("{:>4} s  {text}\n", at.as_secs()));
    let mut next = NEWS;
    let fault = if options.rolling_restart.is_some() { "restart" } else { "fault" };
    let mut tell = |news: News<'_>| match news {
        News::Progress(Progress { at, operations, faults }) if at.since(Time::ZERO) >= next => {
            let operations = plural(operations as u64, "operation");
            say(next, &format!("{operations}, {}", plural(faults as u64, fault)));
            next += NEWS;
        }
        News::Action(at, action) => say(at.since(Time::ZERO), action),
        _ => {}
    };
    let mut built_in = Program::built_in();
    (built_in.rolling_restart, built_in.operator) =
        (options.rolling_restart, options.actions().map(Vec::from));
    let foreign = subject.foreign.as_ref().map(|(workload, program)| (&**workload, program));
    let (workload, program) = foreign.unwrap_or((LinKv::NAME, &built_in));
    let models = &options.any.consistency_models;
    visit(workload, Run { settings, program, models, interrupt, tell: &mut tell })?
}

/// A run with any workload.
struct Run<'a> {
    settings: &'a Options,
    program: &'a Program,
    models: &'a [Model],
    interrupt: &'a Interrupt,
    tell: &'a mut dyn FnMut(News<'_>),
}

impl Visit for Run<'_> {
    type Output = Result<Judged>;

    fn visit<W: Judge>(self) -> Result<Judged> {
        let why = "needs extra helper nodes, so it runs only in the simulator";
        ensure!(!W::NEEDS_GIVEN, "{} {why}", W::NAME);
        let models = self.models.to_vec();
        let has_error = move |history: &History<W>| {
            verdict::of_history(history, &models).validity() == Validity::Invalid
        };
        let tested = test(self.settings, self.program, self.interrupt, self.tell, has_error)?;
        verdict::judge(tested, self.models)
    }
}

impl Chaos {
    /// What the operator does, if there is one.
    fn actions(&self) -> Option<&[Action]> {
        self.operator.as_deref().map(|named| if named.is_empty() { Action::ALL } else { named })
    }

    /// The duration of the run, and its faults.
    fn plan(&self, subject: &Subject) -> (Duration, Vec<Injection>) {
        if let Some(count) = self.power_cuts {
            let plan = draw_power_cuts(count, subject.servers, self.seed);
            let end = plan.last().map_or(Time::ZERO, Injection::ends);
            return (end.since(Time::ZERO) + Duration::from_secs(1), plan);
        }
        let time_limit = self.minutes.unwrap_or(self.time_limit);
        let stretch = self.any.stretch.unwrap_or(1);
        let mut plan =
            draw_faults(&subject.kinds, subject.servers, time_limit / stretch, self.seed);
        for fault in &mut plan {
            fault.at = Time::ZERO + fault.at.since(Time::ZERO) * stretch;
            fault.lasts *= stretch;
        }
        plan.extend_from_slice(&subject.injected);
        plan.sort_by_key(|fault| fault.at);
        (time_limit, plan)
    }

    /// The plan of the run, in one line.
    fn announcement(&self, time_limit: Duration, subject: &Subject) -> String {
        let (servers, seed) = (plural(subject.servers.into(), "server"), self.seed);
        if let Some(rounds) = self.rolling_restart {
            return format!("{servers}, seed {seed}, {} each", plural(rounds.into(), "restart"));
        }
        let run = format!("{servers} for {} s, seed {seed}", time_limit.as_secs());
        if let Some(count) = self.power_cuts {
            return format!("{run}, {}", plural(count.into(), "power cut"));
        }
        if self.operator.is_some() {
            return format!("{run}, operator actions");
        }
        if !self.any.inject.is_empty() {
            return format!("{run}, {}", plural(subject.injected.len() as u64, "scheduled fault"));
        }
        let names: Vec<&str> = subject.kinds.iter().map(|kind| kind.name()).collect();
        let names = if names.is_empty() { "none".into() } else { names.join(", ") };
        format!("{run}, faults: {names}")
    }
}
