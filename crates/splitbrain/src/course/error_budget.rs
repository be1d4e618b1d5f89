//! The `error-budget` exercise: track an error budget over thirty days, and decide when to page.
//!
//! An alert must fire for every incident, ignore brief blips, and clear once the incident is over.
//! The test generates a month of traffic, so the checker knows when each incident starts and ends.
//! The monitor sees only the request counts, one minute at a time.
//!
//! The paging thresholds come from Table 5-8 of the SRE Workbook: a burn rate of 14.4 over one
//! hour, or 6 over six hours. Harmless disturbances stay below half of both.

mod chart;
mod month;
mod rules;

use std::process::ExitCode;

use splitbrain_core::Finding;
use splitbrain_search::task::{Draw, Task, Thousandths};

pub use month::Minute;
use month::{DAY, Month};
use rules::Answers;

/// Monitors one service's requests.
pub trait Monitor {
    /// A monitor for an SLO that allows this many failures per million requests: 1,000 for 99.9 %.
    fn new(allowed_per_million: u64) -> Self
    where
        Self: Sized;

    /// Records the counts for the minute that just ended. Returns whether the alert is firing.
    fn on_minute(&mut self, minute: Minute) -> bool;

    /// The remaining budget: the failures that the SLO allows so far, minus the actual failures.
    fn remaining(&self) -> i64;
}

/// The exercise's `main` function, which grades the monitor `M`.
pub fn exercise<M: Monitor + 'static>() -> ExitCode {
    Alerts(|allowed| Box::new(M::new(allowed))).main()
}

/// The task. It has no type parameter, so it is not compiled again after each save.
struct Alerts(fn(u64) -> Box<dyn Monitor>);

impl Alerts {
    fn main(&self) -> ExitCode {
        super::function::main(self)
    }
}

impl Task for Alerts {
    type Input = Month;
    type Output = Answers;

    fn name(&self) -> &str {
        "error-budget"
    }

    fn draw(&self, draw: Draw) -> Month {
        Month::draw(draw)
    }

    fn call(&self, month: &Month) -> Answers {
        let mut monitor = self.0(month.allowed);
        let mut answers = Answers::default();
        for day in month.minutes.chunks(DAY) {
            for minute in day {
                answers.pages.push(monitor.on_minute(*minute));
            }
            answers.remaining.push(monitor.remaining());
        }
        answers
    }

    fn check(&self, month: &Month, answers: &Answers) -> Option<Finding> {
        rules::check(month, answers)
    }

    fn smaller(&self, month: &Month) -> Vec<Month> {
        month.smaller()
    }

    fn describe(&self, month: &Month, answers: Option<&Answers>, columns: usize) -> Vec<String> {
        chart::lines(month, answers, columns)
    }

    fn costs(&self, month: &Month, answers: &Answers) -> Vec<(&'static str, Thousandths)> {
        rules::costs(month, answers)
    }
}
