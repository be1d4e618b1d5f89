//! How often partial quorums return the latest write: published figures, repeated in the simulator.
//!
//! IDEA        A coordinator writes a new key to three replicas, waits for W of them, and then
//!             reads the key from the fastest R. Each message takes as long as the paper has
//!             fitted to LinkedIn's servers [bailis2012].
//! CAVEATS     The simulator's links lack these mixed distributions. So they take no time, and the
//!             sender holds each message back with a timer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use splitbrain::load::{Deployment, Load, Part};
use splitbrain_core::fixed_point::{ONE, multiply};
use splitbrain_core::workload::echo::{Echo, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, ms};
use splitbrain_sim::{Config, Detail, Hosted, Latency, Links, Variety, draw_deployed, run};

/// A mixture of a Pareto distribution and an exponential one.
struct Delay {
    pareto_in_10_000: u32,
    minimum_ns: u64,
    shape_percent: u64,
    rate_per_second: u32,
}

/// Every message of servers with SSDs.
const FAST: Delay = Delay {
    pareto_in_10_000: 9_122,
    minimum_ns: 235_000,
    shape_percent: 1_000,
    rate_per_second: 1_660,
};
/// A write to a spinning disk.
const SPINNING: Delay = Delay {
    pareto_in_10_000: 3_800,
    minimum_ns: 1_050_000,
    shape_percent: 151,
    rate_per_second: 183,
};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Step {
    Write,
    Written,
    Read,
    Value { is_fresh: bool },
}

/// The answers that the coordinator has got for one key.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Trial {
    written: u64,
    values: u64,
    is_fresh: bool,
}

/// The coordinator or a replica. Each request of a user is a trial, and its id is the key.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Server {
    trials: BTreeMap<RequestId, Trial>,
    stored: BTreeSet<RequestId>,
}

impl Node for Server {
    type Api = Echo;
    type Message = (RequestId, Step);
    type Timer = (NodeId, RequestId, Step);
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self::default()
    }

    fn on_request(&mut self, cx: &mut Context<Self>, key: RequestId, request: Request) {
        let Request::Echo { echo } = request;
        cx.reply(key, Response::EchoOk { echo });
        self.trials.insert(key, Trial::default());
        cx.peers().for_each(|replica| post(cx, replica, key, Step::Write));
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, (key, step): Self::Message) {
        match (step, self.trials.get_mut(&key)) {
            (Step::Write, _) => {
                self.stored.insert(key);
                post(cx, from, key, Step::Written);
            }
            (Step::Read, _) => {
                post(cx, from, key, Step::Value { is_fresh: self.stored.contains(&key) });
            }
            (Step::Written, Some(trial)) => {
                trial.written += 1;
                if trial.written == cx.parameter("quorum", 1) {
                    cx.peers().for_each(|replica| post(cx, replica, key, Step::Read));
                }
            }
            (Step::Value { is_fresh }, Some(trial)) => {
                trial.values += 1;
                trial.is_fresh |= is_fresh;
                if trial.values == cx.parameter("quorum", 1) {
                    cx.count(if trial.is_fresh { "fresh" } else { "stale" }, 1);
                    self.trials.remove(&key);
                }
            }
            (_, None) => (),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (to, key, step): Self::Timer) {
        cx.send(to, (key, step));
    }
}

fn post(cx: &mut Context<Server>, to: NodeId, key: RequestId, step: Step) {
    let takes = match step {
        Step::Write if cx.parameter("spinning", 0) == 1 => SPINNING.draw(cx),
        Step::Read => ms(cx.parameter("pause-ms", 0)) + FAST.draw(cx),
        _ => FAST.draw(cx),
    };
    cx.set_timer((to, key, step), takes);
}

impl Delay {
    fn draw(&self, cx: &mut Context<Server>) -> Duration {
        if cx.choose(10_000) >= self.pareto_in_10_000 {
            return cx.exponential(ms(1_000) / self.rate_per_second);
        }
        // If x is exponential, e^x has a Pareto distribution. It is nearly (1 + x/n)^n, n = 2^14.
        let x = cx.exponential(Duration::from_nanos(ONE * 100 / self.shape_percent));
        let base = ONE + u64::try_from(x.as_nanos() >> 14).unwrap();
        Duration::from_nanos(multiply(
            self.minimum_ns,
            (0..14).fold(base, |it, _| multiply(it, it)),
        ))
    }
}

/// Checks the fresh reads per thousand, in so many thousand trials.
#[expect(clippy::print_stdout, reason = "the benchmarks page has these numbers")]
fn check(parameters: &[(&str, u64)], thousands: u64, expected: u64, tolerance: u64) {
    let parts = Deployment::default().part(Part::new("coordinator", 1));
    let load = Load::default().phase("trials", ms(1_000 * thousands), 1_000);
    let mut deployment = parts.part(Part::new("replica", 3)).under(load);
    deployment.parameters.extend(parameters.iter().map(|(name, it)| ((*name).into(), *it)));
    let node = Hosted::<Server>::new("partial-quorums", splitbrain::judging());
    let links = Links::perfect(Latency::Constant(0));
    let config = Config { links, operations: 0, ..Config::standard().calm() };
    let recipe = draw_deployed(&node, &deployment, Variety::None, &config, 0).unwrap();
    let run = run(&node, &recipe, Detail::Verdict).unwrap();
    assert_eq!(run.verdict.findings, []);
    let counts = run.measures.unwrap().tally(None).counts;
    let [fresh, stale] = ["fresh", "stale"].map(|name| {
        counts.iter().filter(|((known, _), _)| known == name).map(|(_, it)| it).sum::<u64>()
    });
    println!("{parameters:?}: {fresh} of {} reads are fresh", fresh + stale);
    assert!((fresh * 1_000 / (fresh + stale)).abs_diff(expected) <= tolerance);
}

#[test]
fn with_ssds_a_read_straight_after_a_write_is_nearly_always_fresh() {
    check(&[], 10, 974, 10);
}

#[test]
fn with_spinning_disks_it_is_stale_more_often_than_not() {
    check(&[("spinning", 1)], 30, 439, 10);
}

#[test]
fn ten_milliseconds_later_most_reads_are_fresh() {
    check(&[("spinning", 1), ("pause-ms", 10)], 10, 925, 10);
}

#[test]
fn quorums_that_overlap_are_never_stale() {
    check(&[("spinning", 1), ("quorum", 2)], 3, 1_000, 0);
}
