//! The released entries for the built-in server. They forward to [`test()`].

#![expect(missing_docs, reason = "what they forward to has the documentation")]

use std::io;
use std::time::Duration;

use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::{Finding, History, Injection, Time, Trace};
use splitbrain_maelstrom::effect::Effect;
use splitbrain_term::Interrupt;

use super::{Action, News, Observed, Options, Program, Progress, Tested, test};

pub type HasError = fn(&History<LinKv>) -> bool;

#[derive(Debug)]
pub struct Run {
    pub history: History<LinKv>,
    pub trace: Trace,
    pub faults: Vec<Injection>,
    pub findings: Vec<Finding>,
    pub interrupted: bool,
    pub took: Duration,
}

#[derive(Debug)]
#[non_exhaustive]
pub struct Counted {
    pub run: Run,
    pub effects: Vec<Effect>,
    pub undecided: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Ordeal<'a> {
    Faults,
    RollingRestart(u32),
    Operator(&'a [Action]),
}

#[inline] // so that only a program that calls it compiles it
pub fn counted(
    options: &Options,
    ordeal: Ordeal<'_>,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(News<'_>),
    has_error: HasError,
) -> io::Result<Counted> {
    let mut program = Program::built_in();
    match ordeal {
        Ordeal::Faults => {}
        Ordeal::RollingRestart(rounds) => program.rolling_restart = Some(rounds),
        Ordeal::Operator(actions) => program.operator = Some(actions.into()),
    }
    let Tested { history, observed } = test(options, &program, interrupt, tell, has_error)?;
    let Observed { trace, faults, effects, findings, undecided, interrupted, took, .. } = observed;
    let run = Run { history, trace, faults, findings, interrupted, took };
    Ok(Counted { run, effects, undecided })
}

#[inline]
pub fn chaos(
    options: &Options,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(Progress),
) -> io::Result<Run> {
    chaos_until_error(options, interrupt, tell, |_| false)
}

#[inline]
pub fn chaos_until_error(
    options: &Options,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(Progress),
    has_error: HasError,
) -> io::Result<Run> {
    Ok(counted(options, Ordeal::Faults, interrupt, &mut progress(tell), has_error)?.run)
}

#[inline]
pub fn rolling_restart(
    options: &Options,
    rounds: u32,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(Progress),
) -> io::Result<Run> {
    let ordeal = Ordeal::RollingRestart(rounds);
    Ok(counted(options, ordeal, interrupt, &mut progress(tell), |_| false)?.run)
}

#[inline]
pub fn operate(
    options: &Options,
    actions: &[Action],
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(Time, &str),
    has_error: HasError,
) -> io::Result<Run> {
    let mut tell = |news: News<'_>| {
        if let News::Action(at, sentence) = news {
            tell(at, sentence);
        }
    };
    Ok(counted(options, Ordeal::Operator(actions), interrupt, &mut tell, has_error)?.run)
}

fn progress(tell: &mut dyn FnMut(Progress)) -> impl FnMut(News<'_>) {
    move |news| {
        if let News::Progress(progress) = news {
            tell(progress);
        }
    }
}

impl From<Counted> for Tested<LinKv> {
    fn from(Counted { run, effects, undecided }: Counted) -> Self {
        let Run { history, trace, faults, findings, interrupted, took } = run;
        let (orders, tracebacks, errors, logs) = Default::default();
        let observed = Observed {
            trace,
            faults,
            effects,
            orders,
            findings,
            undecided,
            interrupted,
            took,
            tracebacks,
            errors,
            logs,
        };
        Self { history, observed }
    }
}
