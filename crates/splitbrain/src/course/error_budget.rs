//! The exercise `error-budget`: thirty days of counts, the budget that is left, and when to page.
//!
//! PROBLEM     An alert must wake somebody for each incident, nobody for a blip, and must end when
//!             the incident has ended.
//! IDEA        A month is drawn with its troubles, so the judge knows when each begins and ends.
//!             The monitor sees only the counts, one minute after the other.
//! RULES       The burn rates for a page are those of the SRE Workbook, Table 5-8: 14.4 in an hour,
//!             or 6 in six hours. Harmless troubles stay below half of both.
//! READ NEXT   error_budget/month.rs → error_budget/rules.rs → error_budget/chart.rs

mod chart;
mod month;
mod rules;

use std::process::ExitCode;

use splitbrain_core::Finding;
use splitbrain_lab::task::{Draw, Task, Thousandths};

pub use month::Minute;
use month::{DAY, Month};
use rules::Answers;

/// Watches the requests of one service.
pub trait Monitor {
    /// A monitor for an SLO that allows this many failures per million requests: 1,000 for 99.9 %.
    fn new(allowed_per_million: u64) -> Self
    where
        Self: Sized;

    /// Takes the counts of the minute that has just ended. Returns whether the page is on now.
    fn on_minute(&mut self, minute: Minute) -> bool;

    /// The failures that the SLO allows for all requests so far, minus those that have happened.
    fn remaining(&self) -> i64;
}

/// The `main` function of the exercise: grades the monitor `M`.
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
