//! Compares the explorer with the simulator, on small random nodes. Thousands of runs of the
//! simulator must reach exactly the states that the explorer finds.

#![expect(clippy::unwrap_used, reason = "all of this is a test")]

#[path = "differential/random_node.rs"]
mod random_node;

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use random_node::{Random, SEED, Small, TIMELESS};
use splitbrain_core::workload::{Draw, Workload};
use splitbrain_core::{
    DiskLoss, EventKind, Fault, Injection, Key, Moment, NodeId, Ratio, Rng, Target, Time, Verdict,
    ms,
};
use splitbrain_explore::{Bounds, Budget, Limits, Model, Property};
use splitbrain_sim::{Config, Detail, Hosted, Judging, Latency, Planned, Recipe, run};

/// The simulator would generate operations, but here every recipe lists its operations.
impl Workload for Small {
    const NAME: &'static str = "small";

    fn generate(draw: Draw) -> u8 {
        u8::try_from(draw.rng().below(2)).unwrap()
    }

    fn last(_: Draw) -> Option<u8> {
        None
    }

    fn is_query(_: &u8) -> bool {
        false
    }

    fn describe_request(request: &u8) -> String {
        request.to_string()
    }

    fn describe_response(response: &u8) -> String {
        response.to_string()
    }
}

/// The states of the nodes, each with the node's id.
type States = BTreeSet<(NodeId, String)>;

/// The result of exploring a cluster.
enum Explored {
    Wrong,
    Right(States),
}

/// A cluster and the requests of its clients.
struct Setting {
    nodes: u16,
    clients: Vec<Vec<(NodeId, u8)>>,
    crashes: bool,
}

impl Setting {
    fn draw(seed: u64) -> Self {
        let mut rng = Key::new(seed).rng();
        let nodes = u16::try_from(rng.between(1, 3)).unwrap();
        let ask = |rng: &mut Rng| {
            let node = NodeId(u16::try_from(rng.below(u64::from(nodes))).unwrap());
            (node, u8::try_from(rng.below(2)).unwrap())
        };
        let clients = (0..rng.between(1, 2)).map(|_| vec![ask(&mut rng)]).collect();
        Self { nodes, clients, crashes: rng.below(3) == 0 }
    }

    /// Explores the cluster: returns all states of its nodes, or that there is an error. Returns
    /// `None` if there are too many states.
    fn explored(&self) -> Option<Explored> {
        let states = Arc::new(Mutex::new(States::new()));
        let seen = Arc::clone(&states);
        let see = move |id: NodeId, node: &Random, disk: &_| {
            seen.lock().unwrap().insert((id, node.shown(disk)));
            true
        };
        let crashes = if self.crashes { Budget(1) } else { Budget::NONE };
        let model = Model::<Random> {
            clients: self.clients.clone(),
            bounds: Bounds { crashes, ..Bounds::calm() },
            properties: vec![Property::node("it is seen", see)],
            ..Model::new(self.nodes)
        };
        let explored = model.run_as(Limits { states: 10_000, ..Limits::STANDARD }).unwrap();
        let states = std::mem::take(&mut *states.lock().unwrap());
        match (explored.counterexample, explored.stopped) {
            (Some(_), _) => Some(Explored::Wrong),
            (None, None) => Some(Explored::Right(states)),
            (None, Some(_)) => None,
        }
    }

    /// One cluster of the simulator. The times of the requests, the delays of messages, and an
    /// optional crash are random.
    fn recipe(&self, world: u64) -> Recipe {
        let config = Config {
            nodes: self.nodes,
            clients: 2,
            operations: 0,
            duration: ms(200),
            settle: ms(200),
            sync: Latency::Constant(0),
            ..Config::standard().calm()
        };
        let mut rng = Key::new(world).rng();
        let mut recipe = Recipe::draw("random", Small::NAME, config, world);
        recipe.operations.clear();
        // All orders of magnitude are equally likely, so every order of events happens now and
        // then.
        let span = |rng: &mut Rng| 1 << rng.between(14, 26);
        recipe.config.links.latency = Latency::Exponential { mean: span(&mut rng) };
        recipe.config.links.loss = Ratio(1, 10);
        let time = |rng: &mut Rng| {
            let span = span(rng);
            Time::from_nanos(rng.below(span))
        };
        for (client, script) in (0..).zip(&self.clients) {
            for (node, request) in script {
                let (at, index) = (time(&mut rng), u32::from(client));
                let request = Some((*request).into());
                let planned = Planned { at, client, node: *node, index, last: false, request };
                recipe.operations.push(planned);
            }
        }
        recipe.operations.sort_by_key(|planned| planned.at);
        if self.crashes {
            let effects = u32::try_from(rng.below(6)).unwrap();
            let kept = u32::try_from(rng.below(4)).unwrap();
            let moment = if effects == 0 { Moment::Now } else { Moment::AfterEffects(effects) };
            let target = Target::Node(NodeId(u16::try_from(rng.below(self.nodes.into())).unwrap()));
            let fault = Fault::Crash { target, moment, disk: DiskLoss::KeepPrefix(kept) };
            let (at, lasts) = (time(&mut rng), Duration::from_nanos(span(&mut rng)));
            recipe.faults.push(Injection { at, lasts, fault });
        }
        recipe
    }
}

/// The states of the nodes in a run of the simulator, and whether the run has an error.
fn simulated(recipe: &Recipe) -> (States, bool) {
    let judging = Judging { judge: |_, _| Verdict::default(), write: |_| String::new() };
    let run = run(&Hosted::<Random>::new("random", judging), recipe, Detail::Full).unwrap();
    let trace = run.trace.unwrap();
    let noted = |event: &splitbrain_core::Event| match event.kind {
        EventKind::Note { text } => Some((NodeId(event.lane), trace.text(text).to_owned())),
        _ => None,
    };
    (trace.events.iter().filter_map(noted).collect(), !run.verdict.findings.is_empty())
}

/// Runs clusters until they have reached every state that the explorer found. Returns the number of
/// states that they never reached.
fn compare(number: u64, setting: &Setting, explored: &Explored) -> usize {
    const WORLDS: u64 = 20_000;
    let mut left = match explored {
        Explored::Right(states) => states.clone(),
        Explored::Wrong => States::new(),
    };
    for world in 0..WORLDS {
        let (states, is_wrong) = simulated(&setting.recipe(world));
        let Explored::Right(known) = explored else {
            if is_wrong {
                return 0;
            }
            continue;
        };
        assert!(!is_wrong, "node {number}, world {world}");
        let unknown: Vec<_> = states.difference(known).collect();
        assert!(unknown.is_empty(), "node {number}, world {world}: {unknown:#?}");
        left.retain(|state| !states.contains(state));
        if left.is_empty() {
            return 0;
        }
    }
    assert!(!left.is_empty(), "node {number}: no world shows what is wrong");
    // Some states need a crash between two particular effects, in one of many orders. Random
    // clusters reach them too rarely.
    assert!(setting.crashes, "node {number}: no world comes to {left:#?}");
    left.len()
}

#[test]
fn the_simulator_comes_to_exactly_what_the_explorer_knows() {
    let (mut right, mut wrong, mut states, mut missed) = (0, 0, 0, 0);
    for number in 0..300 {
        SEED.store(TIMELESS | number, Ordering::Relaxed);
        let setting = Setting::draw(number);
        let Some(explored) = setting.explored() else { continue };
        missed += compare(number, &setting, &explored);
        match explored {
            Explored::Right(all) => (right, states) = (right + 1, states + all.len()),
            Explored::Wrong => wrong += 1,
        }
    }
    let context = format!("{right} right, {wrong} wrong, {states} states, {missed} missed");
    assert!(right > 150 && wrong > 40 && states > 1_500, "too little to compare: {context}");
    assert!(missed * 50 < states, "the simulator misses too much: {context}");
}
