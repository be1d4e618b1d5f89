//! Error budget: page when the budget is burning fast, and resolve once the service recovers.
//!
//<
//! The long windows decide whether a problem deserves a page, and a short window checks that it is
//! still happening. The alert fires and resolves on different conditions (hysteresis), so a brief
//! lull does not resolve it.
//>
//| //! Read README.md in this directory first. There are three TODOs.

use splitbrain::task::error_budget::{self, Minute, Monitor};

const MILLION: u64 = 1_000_000;
//<
/// The window that must be healthy for the alert to resolve. Lulls in an outage are shorter.
const RECOVERY_MINUTES: usize = 12;
//>

struct Pager {
    allowed_per_million: u64,
    //<
    /// The running totals at the start and after each minute.
    totals: Vec<Totals>,
    is_firing: bool,
    //>
    //| // TODO 1: what does the monitor need to remember about earlier minutes?
}

//<
#[derive(Clone, Copy, Default)]
struct Totals {
    requests: u64,
    failures: u64,
}

//>
impl Monitor for Pager {
    fn new(allowed_per_million: u64) -> Self {
        //<
        Self { allowed_per_million, totals: vec![Totals::default()], is_firing: false }
        //>
        //| Self { allowed_per_million }
    }

    fn on_minute(&mut self, minute: Minute) -> bool {
        //<
        let failed = minute.errors + minute.timeouts;
        let Totals { requests, failures } = self.totals_ago(0);
        let requests = requests + minute.ok + failed;
        self.totals.push(Totals { requests, failures: failures + failed });
        if self.is_firing {
            self.is_firing = self.burn_rate(RECOVERY_MINUTES) >= 30;
        } else if self.burn_rate(5) >= 60 {
            self.is_firing = self.burn_rate(60) >= 144 || self.burn_rate(360) >= 60;
        }
        self.is_firing
        //>
        //| // TODO 3: this pages on every minute that has too many errors. Use burn rates instead.
        //| minute.errors * MILLION > (minute.ok + minute.errors) * self.allowed_per_million
    }

    fn remaining(&self) -> i64 {
        //<
        let Totals { requests, failures } = self.totals_ago(0);
        let budget = requests * self.allowed_per_million / MILLION;
        budget.cast_signed() - failures.cast_signed()
        //>
        //| // TODO 2: how many more requests may fail?
        //| 0
    }
}

//<
impl Pager {
    /// Returns the running totals as of `minutes` minutes ago.
    fn totals_ago(&self, minutes: usize) -> Totals {
        self.totals[(self.totals.len() - 1).saturating_sub(minutes)]
    }

    /// Returns the burn rate over the last `minutes` minutes in tenths, so 144 means 14.4.
    fn burn_rate(&self, minutes: usize) -> u64 {
        let (then, now) = (self.totals_ago(minutes), self.totals_ago(0));
        let allowed = (now.requests - then.requests) * self.allowed_per_million;
        let failures = now.failures - then.failures;
        (10 * MILLION * failures).checked_div(allowed).unwrap_or(0)
    }
}

//>
fn main() -> std::process::ExitCode {
    error_budget::exercise::<Pager>()
}
