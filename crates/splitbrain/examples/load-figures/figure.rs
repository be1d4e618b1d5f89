//! Runs deployments and compares their measurements with expected values.

use std::fmt;
use std::time::Duration;

use splitbrain::load::{Deployment, Load, Tally};
use splitbrain::settings::Latency;
use splitbrain::workload::{Draw, Workload};
use splitbrain::{Api, Config, Node, Verdict, ms};
use splitbrain_sim::{Detail, Hosted, Judging, Links, Variety, draw_deployed, run};

/// A measurement and its expected value, in thousandths.
pub(crate) struct Figure {
    pub(crate) case: String,
    pub(crate) ours: u64,
    pub(crate) expected: u64,
    /// How far the measurement may fall below and above the expected value.
    pub(crate) tolerance: (u64, u64),
}

impl Figure {
    /// Creates a figure with a relative tolerance of `percent`.
    pub(crate) fn within(case: impl Into<String>, ours: u64, expected: u64, percent: u64) -> Self {
        let off = expected * percent / 100;
        Self { case: case.into(), ours, expected, tolerance: (off, off) }
    }

    /// Creates a percentage with a tolerance of `off` thousandths of a percentage point.
    pub(crate) fn share(case: &str, (part, whole): (u64, u64), expected: u64, off: u64) -> Self {
        Self { case: case.into(), ours: part * 100_000 / whole, expected, tolerance: (off, off) }
    }

    pub(crate) const fn holds(&self) -> bool {
        self.expected <= self.ours + self.tolerance.0
            && self.ours <= self.expected + self.tolerance.1
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { case, ours, expected, tolerance: (below, above) } = self;
        let numbers = [*ours, *expected, expected.saturating_sub(*below), expected + above];
        let [ours, expected, low, high] = numbers.map(|number| match number {
            0..10_000 => format!("{}.{:03}", number / 1_000, number % 1_000),
            10_000..100_000 => format!("{}.{:02}", number / 1_000, number % 1_000 / 10),
            _ => (number / 1_000).to_string(),
        });
        let mark = if self.holds() { '✓' } else { '✗' };
        write!(f, "{mark} {case:<47} {ours:>7} {expected:>8}  {low}..{high}")
    }
}

/// A workload with empty requests and responses, since only their timing matters here.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Ping;

impl Api for Ping {
    type Request = ();
    type Response = ();
}

impl Workload for Ping {
    const NAME: &'static str = "ping";

    fn generate(_: Draw) {}

    fn last(_: Draw) -> Option<()> {
        None
    }

    fn is_query((): &()) -> bool {
        true
    }

    fn describe_request((): &()) -> String {
        "ping".into()
    }

    fn describe_response((): &()) -> String {
        String::new()
    }
}

/// The mean service time.
pub(crate) const SERVICE: Duration = ms(10);

/// Converts nanoseconds to thousandths of [`SERVICE`].
pub(crate) fn in_services(nanos: Option<u64>) -> u64 {
    nanos.expect("somebody was served") / 10_000
}

/// Returns a load with a long timeout and about `users` users in its "steady" phase. A warm-up
/// phase, a tenth as long, fills the queues first.
pub(crate) fn steady(rate: u32, users: u64) -> Load {
    let lasts = ms(users * 1_000 / u64::from(rate));
    let mut load = Load::default().phase("warm-up", lasts / 10, rate).phase("steady", lasts, rate);
    load.timeout_ms = 5_000;
    load
}

/// Runs a deployment on a zero-latency network, and returns the totals for the "steady" phase.
pub(crate) fn measure<N: Node<Api = Ping>>(deployment: &Deployment) -> Tally {
    measure_with::<N>(deployment, Latency::Constant(0), 0, Some("steady"))
}

/// Runs a deployment without random faults. If it has no load, the run lasts one minute.
pub(crate) fn measure_with<N: Node<Api = Ping>>(
    deployment: &Deployment,
    latency: Latency,
    seed: u64,
    phase: Option<&str>,
) -> Tally {
    let judging = Judging { judge: |_, _| Verdict::NOTHING, write: |_| String::new() };
    let node = Hosted::<N>::new("figure", judging);
    let (links, duration) = (Links::perfect(latency), ms(60_000));
    let config = Config { links, duration, operations: 0, ..Config::standard().calm() };
    let recipe = draw_deployed(&node, deployment, Variety::None, &config, seed);
    let ran = recipe.and_then(|recipe| run(&node, &recipe, Detail::Verdict));
    let run = ran.expect("the deployment is right");
    assert_eq!(run.verdict.findings, []);
    run.measures.expect("a deployment is measured").tally(phase)
}

/// The sum of a counter over all nodes.
pub(crate) fn count(tally: &Tally, name: &str) -> u64 {
    tally.counts.iter().filter(|((known, _), _)| known == name).map(|(_, count)| count).sum()
}
