//! How many events a run may have before it counts as one that never ends.
//!
//! PROBLEM     A correct cluster has more events in an hour than a flood has in a second. A fixed
//!             limit blames the first. A limit for the hour lets the second fill the memory.
//! IDEA        Divide a run into *stretches* of about the usual size. [`Config::events_max`] grows
//!             with their number, and a run that uses a large part of it without getting through
//!             one stretch ends early.
//! RULES       A run with a limit of at most four million events ends only at this limit.

use crate::Config;

/// A stretch ends after this number of operations, or after this time.
const STRETCH_OPERATIONS: u64 = 300;
const STRETCH_NS: u64 = 30_000_000_000;
/// A stretch may have this many times its share of the events, and at least `STRETCH_EVENTS`.
const SHARES: u64 = 4;
const STRETCH_EVENTS: u64 = 4_000_000;
/// The usual limit is enough if each of so many nodes tells all others about each operation.
const USUAL_NODES: u64 = 25;

impl Config {
    /// These settings, with an [`events_max`](Self::events_max) that exceeds the one of `usual` as
    /// far as the operations, the time and the nodes do.
    #[must_use]
    pub fn with_events_scaled_from(self, usual: &Self) -> Self {
        let size = |config: &Self| {
            let pairs = u64::from(config.nodes).pow(2).div_ceil(USUAL_NODES.pow(2)).max(1);
            u128::from(config.stretches()) * u128::from(pairs)
        };
        let scaled = u128::from(usual.events_max).saturating_mul(size(&self)) / size(usual);
        let events_max = u64::try_from(scaled).unwrap_or(u64::MAX).max(usual.events_max);
        Self { events_max, ..self }
    }

    /// The limit for `part`, a shortened copy of these settings: as much for each of its stretches.
    pub(crate) fn events_max_for(&self, part: &Self) -> u64 {
        let share = (self.events_max / self.stretches()).saturating_mul(part.stretches());
        share.max(STRETCH_EVENTS).min(self.events_max)
    }

    fn stretch_events(&self) -> u64 {
        (self.events_max / self.stretches()).saturating_mul(SHARES).max(STRETCH_EVENTS)
    }

    fn stretches(&self) -> u64 {
        // Each client has one more operation in the last phase.
        let operations = u64::from(self.operations) + u64::from(self.clients);
        let time = self.duration.saturating_add(self.settle).saturating_add(self.grace);
        let time = u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
        1 + operations / STRETCH_OPERATIONS + time / STRETCH_NS
    }
}

/// Watches the number of events in a run.
pub(crate) struct Runaway {
    events_max: u64,
    stretch_events: u64,
    /// The number of events that the run may reach before it must have ended its stretch.
    allowed: u64,
    /// The time and the number of operations at the beginning of the stretch.
    begun: (u64, u64),
}

impl Runaway {
    pub(crate) fn new(config: &Config) -> Self {
        let events_max = config.events_max;
        let stretch_events = config.stretch_events();
        Self { events_max, stretch_events, allowed: events_max.min(stretch_events), begun: (0, 0) }
    }

    /// Whether this number of events is too large for a run that has come so far.
    #[inline]
    pub(crate) fn is_found(&mut self, events: u64, now: u64, operations: u64) -> bool {
        events > self.allowed && !self.begins_stretch(now, operations)
    }

    #[cold]
    fn begins_stretch(&mut self, now: u64, operations: u64) -> bool {
        let (then, earlier) = std::mem::replace(&mut self.begun, (now, operations));
        let has_ended = now - then >= STRETCH_NS || operations - earlier >= STRETCH_OPERATIONS;
        let has_events_left = self.allowed < self.events_max;
        self.allowed = self.allowed.saturating_add(self.stretch_events).min(self.events_max);
        has_ended && has_events_left
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::ms;

    use super::*;

    fn hour() -> Config {
        let usual = Config::standard();
        Config { operations: 360_000, duration: ms(3_600_000), ..usual.clone() }
            .with_events_scaled_from(&usual)
    }

    /// The number of events at which a run is ended that is `at` this time and this number of
    /// operations after so many events. The run has at most 100 million.
    fn ended(config: &Config, at: fn(u64) -> (u64, u64)) -> Option<u64> {
        let mut runaway = Runaway::new(config);
        let mut events = (1..100_000_000).step_by(10_000);
        events.find(|events| runaway.is_found(*events, at(*events).0, at(*events).1))
    }

    #[test]
    fn only_larger_runs_get_more_events() {
        let usual = Config::standard();
        let millions =
            |config: Config| config.with_events_scaled_from(&usual).events_max / 1_000_000;
        assert_eq!(millions(usual.clone()), 1);
        assert_eq!(millions(Config { nodes: 25, operations: 0, ..usual.clone() }), 1);
        assert_eq!(millions(Config { nodes: 100, ..usual.clone() }), 16);
        assert_eq!(millions(Config { duration: ms(3_600_000), ..usual.clone() }), 121);
        assert_eq!(hour().events_max, 1_321_000_000);
    }

    #[test]
    fn a_long_run_goes_on_while_it_advances() {
        assert_eq!(ended(&hour(), |events| (events * 36_000, 0)), None);
        assert_eq!(ended(&hour(), |events| (0, events / 1_000)), None);
        assert_eq!(ended(&Config::standard(), |events| (events * 36_000, 0)), Some(1_000_001));
    }

    #[test]
    fn a_flood_in_a_long_run_ends_it_soon() {
        assert_eq!(ended(&hour(), |events| (events, 1)), Some(4_000_001));
        let late = |events: u64| (events.min(50_000_000) * 36_000, 0);
        assert_eq!(ended(&hour(), late), Some(56_000_001));
    }
}
