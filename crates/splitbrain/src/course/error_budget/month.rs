//! A month of requests, with outages, leaks and harmless troubles in it.
//!
//! RULES       More than six hours lie between two troubles, so no window contains both. Each
//!             minute of usual traffic has enough requests for one allowed failure, so that a
//!             single failure means nothing.

use std::ops::Range;

use splitbrain_core::Rng;
use splitbrain_search::task::Draw;

pub(super) const HOUR: usize = 60;
pub(super) const SIX_HOURS: usize = 6 * HOUR;
pub(super) const DAY: usize = 24 * HOUR;
pub(super) const MILLION: u64 = 1_000_000;

/// Request counts for one minute.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Minute {
    /// Requests that succeeded in time.
    pub ok: u64,
    /// Requests that returned an error.
    pub errors: u64,
    /// Requests that timed out.
    pub timeouts: u64,
}

/// A month, or a part of it.
#[derive(Clone)]
pub(super) struct Month {
    /// The failures per million requests that the SLO allows.
    pub(super) allowed: u64,
    /// The number of minutes of the month before this part.
    pub(super) skipped: usize,
    pub(super) minutes: Vec<Minute>,
    pub(super) troubles: Vec<Trouble>,
    /// The requests and the failures before each minute, and after the last one.
    sums: Vec<(u64, u64)>,
}

#[derive(Clone)]
pub(super) struct Trouble {
    pub(super) kind: Kind,
    pub(super) minutes: Range<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Outage,
    /// All requests fail for a few minutes.
    Blackout,
    /// An outage that pauses for up to eight minutes, again and again.
    Flapping,
    /// Too slow for the window of one hour.
    Leak,
    Blip,
    /// Faster than the SLO allows, but too slow for a page.
    Drizzle,
    /// Only a few requests arrive, and half of them fail.
    Lull,
    /// No requests arrive.
    Silence,
}

impl Kind {
    const ALL: [Self; 8] = [
        Self::Outage,
        Self::Blackout,
        Self::Flapping,
        Self::Leak,
        Self::Blip,
        Self::Drizzle,
        Self::Lull,
        Self::Silence,
    ];

    pub(super) const fn is_harmless(self) -> bool {
        matches!(self, Self::Blip | Self::Drizzle | Self::Lull | Self::Silence)
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Outage => "an outage",
            Self::Blackout => "a short total outage",
            Self::Flapping => "an intermittent outage",
            Self::Leak => "a slow leak",
            Self::Blip => "a blip",
            Self::Drizzle => "a slightly raised error ratio",
            Self::Lull => "a period with very few requests",
            Self::Silence => "a period without requests",
        }
    }
}

impl Month {
    pub(super) fn draw(draw: Draw) -> Self {
        let mut rng = draw.key.rng();
        let (allowed, scale, kinds) = if draw.is_varied {
            (*rng.pick(&[10_000, 5_000, 1_000, 500, 100]), *rng.pick(&[1, 10, 100]), &Kind::ALL[..])
        } else {
            (1_000, 1, &Kind::ALL[..Kind::ALL.len() - 1])
        };
        let night = rng.between(1_100, 6_000) * (1_000_u64 / allowed).max(1) * scale;
        let mut service = Service { rng, allowed, night, owed: 0, minutes: Vec::new() };
        let mut troubles = Vec::new();
        let mut kinds = kinds.to_vec();
        service.rng.shuffle(&mut kinds);
        // The longest pause, the longest trouble and the time after it fit into the last days.
        for kind in kinds.into_iter().cycle() {
            if service.minutes.len() > 27 * DAY {
                break;
            }
            let pause = service.rng.between(7 * 60, 30 * 60);
            service.calm(pause);
            let start = service.minutes.len();
            service.trouble(kind);
            troubles.push(Trouble { kind, minutes: start..service.minutes.len() });
        }
        service.calm((30 * DAY - service.minutes.len()) as u64);
        Self::new(allowed, 0, service.minutes, troubles)
    }

    fn new(allowed: u64, skipped: usize, minutes: Vec<Minute>, troubles: Vec<Trouble>) -> Self {
        let (mut sums, mut requests, mut failures) = (vec![(0, 0)], 0, 0);
        for Minute { ok, errors, timeouts } in &minutes {
            requests += ok + errors + timeouts;
            failures += errors + timeouts;
            sums.push((requests, failures));
        }
        Self { allowed, skipped, minutes, troubles, sums }
    }

    /// The requests and the failures of these minutes.
    pub(super) fn counts(&self, minutes: Range<usize>) -> (u64, u64) {
        let (before, after) = (self.sums[minutes.start], self.sums[minutes.end]);
        (after.0 - before.0, after.1 - before.1)
    }

    /// The burn rate, in hundredths, of the window that ends with the minute `last`.
    pub(super) fn burn(&self, last: usize, window: usize) -> u64 {
        let (requests, failures) = self.counts((last + 1).saturating_sub(window)..last + 1);
        (failures * MILLION * 100).checked_div(requests * self.allowed).unwrap_or(0)
    }

    /// Parts of the month. A trouble stays whole, and keeps the six hours before it: otherwise its
    /// burn rates would change.
    pub(super) fn smaller(&self) -> Vec<Self> {
        let all = self.minutes.len();
        let around = |troubles: &[Trouble], after: usize| {
            let (first, last) = (troubles.first()?, troubles.last()?);
            Some(first.minutes.start - SIX_HOURS..all.min(last.minutes.end + after))
        };
        let (early, late) = self.troubles.split_at(self.troubles.len() / 2);
        let parts = match self.troubles.first() {
            None if all <= 20 => Vec::new(),
            None => vec![Some(0..all / 2), Some(all / 2..all)],
            Some(first) => vec![
                Some(0..first.minutes.start),
                around(early, 7 * HOUR),
                around(late, 7 * HOUR),
                around(&self.troubles, 45),
            ],
        };
        let parts = parts.into_iter().flatten().filter(|part| (1..all).contains(&part.len()));
        parts.map(|part| self.part(part)).collect()
    }

    fn part(&self, part: Range<usize>) -> Self {
        let inside = self.troubles.iter().filter(|trouble| part.contains(&trouble.minutes.start));
        let troubles = inside.map(|Trouble { kind, minutes }| Trouble {
            kind: *kind,
            minutes: minutes.start - part.start..minutes.end - part.start,
        });
        let (skipped, troubles) = (self.skipped + part.start, troubles.collect());
        Self::new(self.allowed, skipped, self.minutes[part].to_vec(), troubles)
    }

    /// `day 3, 14:05`
    pub(super) fn time(&self, minute: usize) -> String {
        let minute = self.skipped + minute;
        format!("day {}, {:02}:{:02}", minute / DAY + 1, minute % DAY / HOUR, minute % HOUR)
    }
}

/// The service whose minutes are being drawn.
struct Service {
    rng: Rng,
    allowed: u64,
    /// The requests per minute at midnight. At noon there are three times as many.
    night: u64,
    /// The part of a failure that is left from earlier minutes, in hundred-millionths.
    owed: u64,
    minutes: Vec<Minute>,
}

impl Service {
    fn calm(&mut self, minutes: u64) {
        let burn = self.rng.between(10, 40);
        self.steady(minutes, burn, 1, 30);
    }

    fn trouble(&mut self, kind: Kind) {
        let rng = &mut self.rng;
        // In an outage, clients that try again may triple the traffic.
        let (surge, timeouts) = (*rng.pick(&[1, 3]), *rng.pick(&[0, 50, 100]));
        let (minutes, burn, surge) = match kind {
            Kind::Outage => (rng.between(40, 150), rng.between(2_500, 9_000), surge),
            Kind::Blackout => (rng.between(2, 12), 200 * MILLION / self.allowed, surge),
            Kind::Leak => (rng.between(360, 720), rng.between(800, 1_200), 1),
            Kind::Drizzle => (rng.between(480, 1_440), rng.between(150, 250), 1),
            Kind::Blip => {
                let minutes = rng.between(1, 5);
                (minutes, rng.between(15_000, 28_000) / minutes, 1)
            }
            Kind::Silence => (rng.between(5, 400), 0, 0),
            Kind::Flapping => {
                for burst in 0..rng.between(5, 12) {
                    let pause = if burst == 0 { 0 } else { self.rng.between(3, 8) };
                    self.calm(pause);
                    let (minutes, burn) = (self.rng.between(2, 4), self.rng.between(100, 200));
                    self.steady(minutes, 100 * burn, surge, timeouts);
                }
                return;
            }
            Kind::Lull => {
                for _ in 0..rng.between(3, 10) {
                    let half = rng.between(1, 3);
                    self.minutes.push(Minute { ok: half, errors: half, timeouts: 0 });
                }
                return;
            }
        };
        self.steady(minutes, burn, surge, timeouts);
    }

    /// Adds minutes with about this burn rate, in hundredths, and `surge` times the usual traffic.
    /// `timeouts` is their percentage of the failures.
    fn steady(&mut self, minutes: u64, burn: u64, surge: u64, timeouts: u64) {
        const NOON: u64 = DAY as u64 / 2;
        for _ in 0..minutes {
            let daylight = NOON - NOON.abs_diff((self.minutes.len() % DAY) as u64);
            let usual = self.night + 2 * self.night * daylight / NOON;
            let bits = self.rng.next_u64();
            let requests = usual * surge * (95 + bits % 11) / 100;
            self.owed += requests * self.allowed * (burn * (90 + (bits >> 16) % 21) / 100);
            let failures = requests.min(self.owed / (100 * MILLION));
            self.owed %= 100 * MILLION;
            let timeouts = (failures * timeouts + (bits >> 32) % 100) / 100;
            let (ok, errors) = (requests - failures, failures - timeouts);
            self.minutes.push(Minute { ok, errors, timeouts });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The text of the exercise promises this, and the rules rely on it.
    #[test]
    fn only_incidents_reach_half_of_the_burn_rates() {
        for draw in (0..10).flat_map(|seed| [Draw::usual(seed), Draw::varied(seed)]) {
            let month = Month::draw(draw);
            assert_eq!(month.minutes.len(), 30 * DAY);
            for Trouble { kind, minutes } in &month.troubles {
                let is_high = |at| month.burn(at, HOUR) >= 720 || month.burn(at, SIX_HOURS) >= 300;
                let is_high = (minutes.start..minutes.end + HOUR).any(is_high);
                assert!(!(is_high && kind.is_harmless()), "{kind:?} in {draw:?}");
                assert!(is_high || kind.is_harmless() || draw.is_varied, "{kind:?} in {draw:?}");
            }
        }
    }

    /// The SRE Workbook, Table 5-8.
    #[test]
    fn burn_rates_use_the_parts_of_the_budget_that_the_workbook_names() {
        for (window, burn, percent) in [(HOUR, 1_440, 2), (SIX_HOURS, 600, 5), (3 * DAY, 100, 10)] {
            let errors = 30 * DAY as u64 * 10 * percent / 100 / window as u64;
            let mut minutes = vec![Minute { ok: 10_000, errors: 0, timeouts: 0 }; 30 * DAY];
            minutes[DAY..DAY + window].fill(Minute { ok: 10_000 - errors, errors, timeouts: 0 });
            let month = Month::new(1_000, 0, minutes, Vec::new());
            assert_eq!(month.burn(DAY + window - 1, window), burn);
        }
    }

    #[test]
    fn a_part_keeps_the_burn_rates_of_its_troubles() {
        let month = Month::draw(Draw::usual(0));
        for part in month.smaller().iter().flat_map(Month::smaller) {
            for at in part.troubles.iter().map(|trouble| trouble.minutes.start) {
                assert_eq!(part.burn(at, SIX_HOURS), month.burn(part.skipped + at, SIX_HOURS));
            }
        }
    }
}
