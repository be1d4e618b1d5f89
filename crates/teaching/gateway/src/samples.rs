//! Records each request's outcome at the proxy, and computes goodput and p99.
//!
//! A request counts as timed out until it gets a timely response. Timeouts are included in the p99
//! and rejections are not, so neither dropping slow requests nor adding fast errors improves it.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use hyper::StatusCode;
use splitbrain_sim::Histogram;

/// Fewer requests than this have no meaningful p99, so they don't count as a load test.
pub(crate) const MIN_REQUESTS: usize = 100;
/// A pause of this length separates two load tests.
const IDLE: Duration = Duration::from_secs(2);
/// Older samples are discarded, to limit memory use.
const MAX_SAMPLES: usize = 1_000_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Outcome {
    /// A timely 2xx or 3xx response, with its latency.
    Served(Duration),
    Rejected,
    TimedOut,
    Failed,
}

#[derive(Clone, Copy)]
pub(crate) struct Sample {
    pub(crate) arrived: Duration,
    pub(crate) outcome: Outcome,
}

pub(crate) struct Recorder {
    started: Instant,
    timeout: Duration,
    log: Mutex<Log>,
}

#[derive(Default)]
struct Log {
    samples: VecDeque<Sample>,
    discarded: usize,
}

/// The requests of one load test, in order of arrival and timed from the first one.
pub(crate) struct LoadTest {
    pub(crate) samples: Vec<Sample>,
    /// When the first request arrived, measured from the start of the proxy.
    pub(crate) start: Duration,
    pub(crate) duration: Duration,
    pub(crate) timeout: Duration,
}

/// Statistics for the requests that arrived during a period.
pub(crate) struct Stats {
    pub(crate) requests: u64,
    pub(crate) served: u64,
    pub(crate) rejected: u64,
    pub(crate) timed_out: u64,
    pub(crate) failed: u64,
    /// Requests per second.
    pub(crate) load: u64,
    /// Timely responses per second. These are counted when they are sent, because a growing queue
    /// would otherwise look like extra capacity.
    pub(crate) goodput: u64,
    /// At most the timeout. `None` if every request was rejected or failed.
    pub(crate) p99_ms: Option<u64>,
}

impl Recorder {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self { started: Instant::now(), timeout, log: Mutex::default() }
    }

    pub(crate) fn now(&self) -> Duration {
        self.started.elapsed()
    }

    /// Records an arrival, and returns the number to pass to [`Self::finish`].
    pub(crate) fn begin(&self) -> usize {
        let mut log = self.log();
        if log.samples.len() == MAX_SAMPLES {
            log.samples.pop_front();
            log.discarded += 1;
        }
        log.samples.push_back(Sample { arrived: self.now(), outcome: Outcome::TimedOut });
        log.discarded + log.samples.len() - 1
    }

    pub(crate) fn finish(&self, number: usize, status: StatusCode) {
        let mut log = self.log();
        let index = number.checked_sub(log.discarded);
        let Some(sample) = index.and_then(|index| log.samples.get_mut(index)) else { return };
        let latency = self.now() - sample.arrived;
        sample.outcome = match status.as_u16() {
            _ if latency > self.timeout => Outcome::TimedOut,
            200..400 => Outcome::Served(latency),
            429 | 503 => Outcome::Rejected,
            504 => Outcome::TimedOut,
            _ => Outcome::Failed,
        };
    }

    /// The requests that arrived during a period.
    pub(crate) fn samples(&self, period: Range<Duration>) -> Vec<Sample> {
        let samples = &self.log().samples;
        let index = |time| samples.partition_point(|sample| sample.arrived < time);
        samples.range(index(period.start)..index(period.end)).copied().collect()
    }

    pub(crate) fn stats(&self, period: Range<Duration>) -> Stats {
        let samples = self.samples(period.start.saturating_sub(self.timeout)..period.end);
        Stats::new(&samples, period, self.timeout)
    }

    fn log(&self) -> MutexGuard<'_, Log> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl LoadTest {
    pub(crate) fn new(samples: &[Sample], timeout: Duration) -> Self {
        let start = samples.first().map_or(Duration::ZERO, |sample| sample.arrived);
        let shift = |it: &Sample| Sample { arrived: it.arrived - start, ..*it };
        let samples: Vec<_> = samples.iter().map(shift).collect();
        let last = samples.last().map_or(Duration::ZERO, |sample| sample.arrived);
        Self { samples, start, duration: last + Duration::from_millis(1), timeout }
    }

    /// Finds the most recent load test, ignoring stray requests such as those from `curl`.
    pub(crate) fn latest(samples: &[Sample], timeout: Duration) -> Option<Self> {
        let mut bursts = samples.chunk_by(|one, next| next.arrived - one.arrived < IDLE);
        bursts.rfind(|burst| burst.len() >= MIN_REQUESTS).map(|burst| Self::new(burst, timeout))
    }

    pub(crate) fn stats(&self, period: Range<Duration>) -> Stats {
        Stats::new(&self.samples, period, self.timeout)
    }

    pub(crate) fn total(&self) -> Stats {
        self.stats(Duration::ZERO..self.duration)
    }
}

impl Stats {
    fn new(samples: &[Sample], period: Range<Duration>, timeout: Duration) -> Self {
        let index = |time| samples.partition_point(|sample| sample.arrived < time);
        let arrivals = &samples[index(period.start)..index(period.end)];
        let count = |outcome| arrivals.iter().filter(|it| it.outcome == outcome).count() as u64;
        let mut latencies = Histogram::default();
        for sample in arrivals {
            match sample.outcome {
                Outcome::Served(latency) => latencies.record(millis(latency)),
                Outcome::TimedOut => latencies.record(millis(timeout)),
                Outcome::Rejected | Outcome::Failed => {}
            }
        }
        let candidates = &samples[index(period.start.saturating_sub(timeout))..index(period.end)];
        let completions = candidates.iter().filter(|sample| match sample.outcome {
            Outcome::Served(latency) => period.contains(&(sample.arrived + latency)),
            _ => false,
        });
        let period_ms = millis(period.end - period.start).max(1);
        let per_second = |count: usize| (count as u64 * 1_000 + period_ms / 2) / period_ms;
        Self {
            requests: arrivals.len() as u64,
            served: latencies.count() - count(Outcome::TimedOut),
            rejected: count(Outcome::Rejected),
            timed_out: count(Outcome::TimedOut),
            failed: count(Outcome::Failed),
            load: per_second(arrivals.len()),
            goodput: per_second(completions.count()),
            p99_ms: latencies.quantile(99, 100),
        }
    }

    /// Formats a share of the requests, such as `49.5%`.
    pub(crate) fn percent(&self, count: u64) -> String {
        match count * 1_000 / self.requests.max(1) {
            0 if count > 0 => "<0.1%".into(),
            tenths => format!("{}.{}%", tenths / 10, tenths % 10),
        }
    }

    /// Formats the p99, which is unknown beyond the timeout.
    pub(crate) fn p99(&self) -> String {
        match self.p99_ms {
            None => "-".into(),
            Some(p99) if self.timed_out * 99 > self.served => format!(">{p99} ms"),
            Some(p99) => format!("{p99} ms"),
        }
    }
}

pub(crate) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use splitbrain_core::ms;

    use super::*;

    fn samples(arrivals_ms: Range<u64>, outcome: Outcome) -> Vec<Sample> {
        arrivals_ms.map(|at| Sample { arrived: ms(at), outcome }).collect()
    }

    #[test]
    fn the_p99_includes_timeouts_but_not_rejections() {
        let p99 = |rest| {
            let all = [samples(0..5, Outcome::Served(ms(300))), samples(5..1_000, rest)];
            LoadTest::new(&all.concat(), ms(1_000)).total().p99()
        };
        assert_eq!(p99(Outcome::Rejected), "300 ms");
        assert_eq!(p99(Outcome::TimedOut), ">1000 ms");
    }

    #[test]
    fn goodput_counts_responses_when_they_are_sent() {
        let test = LoadTest::new(&samples(0..1_000, Outcome::Served(ms(600))), ms(1_000));
        assert_eq!(test.stats(ms(0)..ms(1_000)).goodput, 400);
        assert_eq!(test.stats(ms(1_000)..ms(2_000)).goodput, 600);
    }

    #[test]
    fn stray_requests_are_not_a_load_test() {
        let bursts = [0..500, 5_000..5_200, 9_000..9_003].map(|it| samples(it, Outcome::Rejected));
        assert_eq!(LoadTest::latest(&bursts.concat(), ms(1)).unwrap().total().requests, 200);
        assert!(LoadTest::latest(&bursts[2], ms(1)).is_none());
    }
}
