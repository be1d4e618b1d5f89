//! Recipes of every released version must keep their digests.
//!
//! Each line of `digests.txt` is a system, a recipe version, a seed that generates the faults, and
//! the digest that the release computed. Add lines for a new release, but never change one.

use std::collections::BTreeMap;

use splitbrain_core::Rng;
use splitbrain_stack_model::config::{System, parse};
use splitbrain_stack_model::ids::{ConnectionId, HostId};
use splitbrain_stack_model::recipe::fault::{
    Fault, FaultKind, FaultTarget, OldPrimary, Recipe, Trigger,
};
use splitbrain_stack_model::time::MS;

use crate::backend::scripted::{Input, Io, Script};
use crate::run::{Halt, RunResult};
use crate::testing::{execute, recipe, report};

const SHARED: &str = "
    machines.store = { run = 'x', region = 'eu' }
    machines.app = { run = 'x {store}', copies = 2, region = ['eu', 'us'] }
    machines.worker = 'x {store}'
    checks.alive = { run = 'x', during = true }
    regions.latency = '3ms'
    test = { time = '1s', recovery = '3s' }
";
const SYSTEMS: [(&str, &str); 5] = [
    ("loop", "clients.client = { run = 'x {app}', copies = 2 }"),
    (
        "suite",
        "clients.suite = { run = 'x {app}', repeat = true }
         checks.once = { at-least-once = 'POST /a/b/c/d/e/f/{id}', id = 'id', run = 'x' }",
    ),
    ("list", "clients.list.requests = [{ post = '{app}/a/b/c/d/e/f/{number}' }]"),
    (
        "failover",
        "machines.db = { preset = 'redis', region = 'eu' }
         machines.standby = { replica-of = 'db', region = 'us' }
         checks.promote = 'x'
         machines.reader = 'x {db}'
         clients.client = 'x {app}'",
    ),
    (
        "deploy",
        "clients.client = 'x {app}'
         [deploy.v2]
         migrate = 'x {store}'
         concurrent = 'x {store}'
         rollout.app.env.VERSION = '2'
         rollback = 'x {store}'
         soak = '100ms'
         max-failed = 3",
    ),
];

#[test]
fn recipes_keep_their_digests() {
    let lines = Vec::from_iter(include_str!("digests.txt").lines());
    assert!(lines.len() >= SYSTEMS.len() * (Recipe::VERSION as usize - 1) * 2);
    for line in lines {
        let [name, version, seed, expected] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("invalid line: {line}");
        };
        let result = run(&system(name), version.parse().unwrap(), seed.parse().unwrap());
        let digest = result.ok().and_then(|it| it.record.digest).expect(line);
        assert_eq!(format!("{digest:016x}"), expected, "{line}");
    }
}

/// To change these formats in reports, first give `record/digest.rs` its own copy of them.
#[test]
fn the_formats_inside_a_digest_are_frozen() {
    let times = [0, 1, 99, 100, 9_999, 10_000, 119_999, 120_000, 7_201_000];
    assert_eq!(
        times.map(|it| splitbrain_stack_model::time::duration(it * MS)).join(", "),
        "0ms, 1ms, 99ms, 0.10 s, 9.99 s, 10.0 s, 119.9 s, 2 min 0 s, 120 min 1 s"
    );
    let lists =
        [1, 2, 3].map(|it| splitbrain_histories::show::visible::listed(&["a", "b", "c"][..it]));
    assert_eq!(lists, ["a", "a and b", "a, b and c"]);
}

fn system(name: &str) -> System {
    let system = parse(&format!("{SHARED}{}", BTreeMap::from(SYSTEMS)[name])).unwrap();
    System { operator: system.hosts.position(|it| it.name == "check-promote"), ..system }
}

fn run(system: &System, version: u32, seed: u64) -> Result<RunResult, Halt> {
    let mut recipe = Recipe { version, seed, ..recipe(Vec::new()) };
    let calls = execute(system, script(), &recipe)?.record.calls;
    let calls = Vec::from_iter(calls.iter().map(|it| it.kind.name(system)));
    let rng = &mut Rng::new(seed);
    let mut faults = |count| Vec::from_iter((0..count).map(|_| fault(rng, &calls)));
    if !system.deploy.is_empty() {
        recipe.faults = faults(seed % 3);
        recipe.faults.push(Fault::new(FaultKind::Deploy, Trigger::AtMs(150), FaultTarget::Deploy));
    } else if version >= 3 && seed.is_multiple_of(2) {
        recipe.set_episodes([1, 1, 1, 2, 1, 1, 4, 1].map(faults));
    } else {
        recipe.faults = faults(5);
        recipe.paced_recovery = version >= 3;
        recipe.request_limits.insert("client-2".into(), 12);
    }
    if let Some(fault) = recipe.faults.get_mut(3).filter(|_| system.target("db").is_some()) {
        let (episode, old_primary) = (fault.episode, rng.pick(&OldPrimary::ALL).1);
        let failover = Fault::injected(FaultKind::Failover, "db", 400, 300);
        *fault = Fault { episode, old_primary, ..failover };
    }
    execute(system, script(), &recipe)
}

fn fault(rng: &mut Rng, calls: &[String]) -> Fault {
    use FaultKind::{Delay, Http429, Http503, IdleClose, Partition, RegionOutage, Restart};
    let kind = *rng.pick(&[&FaultKind::ALL[..15], &[RegionOutage]].concat());
    let (call, nth) = (rng.pick(calls).clone(), *rng.pick(&[1, 2, 7]));
    let at_call = if matches!(kind, Http429 | Http503)
        || kind != FaultKind::TruncatedResponse && rng.below(2) == 0
    {
        Trigger::Request { call, nth }
    } else {
        Trigger::Response { call, nth }
    };
    let (at_time, machine) = (Trigger::AtMs(rng.below(8) * 100), *rng.pick(&["app", "store"]));
    let between = |to: &[&str], both_ways| FaultTarget::Between {
        from: vec!["app".into()],
        to: to.iter().map(ToString::to_string).collect(),
        both_ways,
    };
    let (trigger, target) = match (kind, rng.below(3)) {
        (RegionOutage, _) => (at_time, FaultTarget::Region("us".into())),
        (IdleClose, _) => (at_time, between(&["store"], false)),
        (Partition | Delay, 0) => (at_time, between(&[], true)),
        (Partition | Delay, 1) => (at_time, between(&["store", "worker", "app-2"], false)),
        _ if kind.is_network() => (at_call, FaultTarget::Link),
        (Restart, _) | (_, 0) => (at_time, FaultTarget::Machine(machine.into())),
        (_, 1) => (at_call, FaultTarget::Caller),
        _ => (at_call, FaultTarget::Callee),
    };
    Fault {
        duration_ms: *rng.pick(&[0, 100, 300, 1_500, 6_000]),
        jump_ms: *rng.pick(&[-90_000, 7_200_000]),
        full_load: rng.below(8) == 0,
        ..Fault::new(kind, trigger, target)
    }
}

/// A service that forwards requests to a store, and a worker that crashes when the store fails.
#[derive(Default)]
struct Programs {
    waiting: BTreeMap<HostId, Vec<ConnectionId>>,
    requests: u64,
}

fn script() -> Script {
    let mut programs = Programs::default();
    Box::new(move |io, name, input| programs.handle(io, name, input))
}

impl Programs {
    fn handle(&mut self, io: &mut Io<'_>, name: &str, input: Input) {
        let waiting = self.waiting.entry(io.host).or_default();
        match (name, input) {
            ("client" | "suite", Input::Start | Input::Timer) => {
                self.requests += 1;
                io.request("app", &format!("POST /a/b/c/d/e/f/{}", 100 + self.requests));
            }
            ("suite", Input::Response(status)) if status != Some(200) => io.exit(1),
            ("suite", Input::Response(_)) if self.requests.is_multiple_of(4) => io.exit(0),
            ("client" | "suite", Input::Response(status)) => {
                report(io, if status == Some(200) { "ok" } else { "info" }, self.requests);
                io.set_timer(30 * MS);
            }
            ("app", Input::Start) => waiting.clear(),
            ("app", Input::Request(connection, _)) => {
                waiting.push(connection);
                io.request("store", &format!("PUT /rows/{}", connection.0));
            }
            ("app", Input::Response(status)) => {
                io.print(&format!("the store returned {status:?}"));
                waiting.pop().into_iter().for_each(|it| io.respond(it, status.unwrap_or(500)));
            }
            ("db" | "standby", Input::Start) => io.print("Ready to accept connections"),
            (_, Input::Request(connection, _)) => io.respond(connection, 200),
            ("worker", Input::Response(None)) => io.exit(3),
            ("worker" | "reader", Input::Start | Input::Response(_)) => io.set_timer(150 * MS),
            ("reader", Input::Timer) => io.request("db", "GET /key"),
            ("worker", Input::Timer)
            | ("migrate-v2" | "rollback-v2" | "concurrent-v2" | "check-alive", Input::Start) => {
                io.request("store", "GET /rows");
            }
            ("check-once", Input::Start) => {
                (1..=self.requests).for_each(|it| io.print(&(100 + it).to_string()));
                io.exit(0);
            }
            ("check-promote", Input::Start) => io.set_timer(40 * MS),
            ("check-promote" | "migrate-v2" | "rollback-v2" | "check-alive", _) => io.exit(0),
            _ => {}
        }
    }
}
