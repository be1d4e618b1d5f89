//! Compares the explorer with a naive search that was written independently. On hundreds of small
//! random nodes, with every kind of fault, both must agree on the number of states, on their depth,
//! on whether there is an error, and on the number of steps to it.

#![expect(clippy::unwrap_used, reason = "all of this is a test")]

pub(crate) mod naive;
mod random_node;

use std::sync::atomic::{AtomicBool, Ordering};

use naive::Naive;
use random_node::{Random, SEED, Small};
use splitbrain_core::{Finding, History, Key, NodeId, Verdict, ms};
use splitbrain_explore::{
    Asking, Bounds, Budget, Clocks, Control, Cuts, Explored, Fairness, Model, Order, Plan,
    Property, Replay, Strategy, Timers, View, explore, replay,
};

/// A simple judge: an operation must not get a smaller answer than an operation that preceded it.
fn judge(history: &History<Small>) -> Verdict {
    let mut verdict = Verdict::default();
    for one in &history.operations {
        for other in &history.operations {
            if one.precedes(other)
                && let (Some(first), Some(second)) = (one.response(), other.response())
                && first > second
            {
                verdict.findings.push(Finding::new("ALWAYS-VIOLATED", "answers went back"));
            }
        }
    }
    verdict
}

/// The same rule, written directly from its definition.
fn unfair(answers: &[Vec<Option<u8>>], precedes: &naive::Precedes) -> bool {
    precedes.iter().any(|((one, first), (other, second))| {
        let (first, second) = (answers[*one][*first], answers[*other][*second]);
        first.is_some() && second.is_some() && first > second
    })
}

fn bounds(seed: u64) -> Bounds {
    let mut rng = Key::new(seed).derive(1).rng();
    let mut few = |odds: u64, most: u64| {
        let count = if rng.below(odds) == 0 { rng.between(1, most) } else { 0 };
        Budget(u8::try_from(count).unwrap())
    };
    let (expiries, losses, duplicates) = (few(2, 2), few(4, 2), few(4, 1));
    let (crashes, partitions, impatience, lies) = (few(3, 1), few(5, 1), few(4, 1), few(4, 2));
    Bounds {
        order: if rng.below(3) == 0 { Order::Fifo } else { Order::Any },
        alike: if seed.is_multiple_of(4) { Budget(1) } else { Budget::UNLIMITED },
        asking: if rng.below(3) == 0 { Asking::ByMessage } else { Asking::AtOnce },
        timers: if rng.below(2) == 0 { Timers::Ordered } else { Timers::Any },
        clocks: seed.is_multiple_of(3).then_some(Clocks { tick: ms(10), ticks: 2, skew: 1 }),
        torn: rng.below(2) == 0,
        cuts: *rng.pick(&[Cuts::Isolate, Cuts::Groups, Cuts::OneWay]),
        liars: if lies == Budget::NONE { Vec::new() } else { vec![NodeId(0)] },
        // Some searches have no limit on expirations, because these nodes stop by themselves.
        expiries: if expiries == Budget(2) { Budget::UNLIMITED } else { expiries },
        losses,
        duplicates,
        crashes,
        partitions,
        impatience,
        lies,
        fairness: Fairness::STANDARD,
    }
}

fn model(seed: u64, demanding: bool) -> Model<Random> {
    let mut rng = Key::new(seed).derive(2).rng();
    let nodes = u16::try_from(rng.between(1, 3)).unwrap();
    let clients = rng.below(3);
    let script = |rng: &mut splitbrain_core::Rng| {
        let node = NodeId(u16::try_from(rng.below(u64::from(nodes))).unwrap());
        vec![
            (node, u8::try_from(rng.below(2)).unwrap());
            usize::try_from(rng.between(1, 2)).unwrap()
        ]
    };
    let clients: Vec<_> = (0..clients).map(|_| script(&mut rng)).collect();
    let mut properties = vec![Property::reachable("a two", |view: &View<'_, Random>| {
        view.nodes.iter().flatten().any(|node| node.value == 2)
    })];
    if demanding {
        match rng.below(4) {
            0 => properties.push(Property::node("no two", |id, node: &Random, _| {
                node.value != 2 || id == NodeId(0)
            })),
            1 => properties.push(Property::pair("two are not both one", |one, other: &Random| {
                one.value + other.value < 3
            })),
            2 => properties.push(Property::world("few messages", |view| view.messages.len() < 4)),
            _ => {}
        }
    }
    let forge: fn(&u8) -> Vec<u8> = |message| vec![1 - message];
    Model {
        clients,
        bounds: bounds(seed),
        forge: Some(forge),
        judge: demanding.then_some(judge as fn(&History<Small>) -> Verdict),
        properties,
        ..Model::new(nodes)
    }
}

/// The size of the comparison: the number of models, of models with an error, and of states, and
/// the work that the reductions saved.
#[derive(Default, Debug)]
struct Compared {
    models: u64,
    wrong: u64,
    states: u64,
    steps: u64,
    steps_awake: u64,
    missed_by_walks: u64,
}

fn searched(seed: u64, demanding: bool, threads: usize, plan: Plan) -> Explored {
    let stop = AtomicBool::new(false);
    let control = Control { progress: &|_| (), stop: &stop, threads };
    explore(model(seed, demanding), plan, control).unwrap()
}

/// The number of steps to the error, without the line that selects a first state.
fn length(explored: &Explored) -> Option<usize> {
    explored.counterexample.as_ref().map(|found| {
        let begins = found.steps.first().is_some_and(|step| step.starts_with("begin"));
        found.steps.len() - usize::from(begins)
    })
}

/// Checks that the counterexample can be replayed.
fn replays(seed: u64, demanding: bool, explored: &Explored, context: &str) {
    if let Some(found) = &explored.counterexample {
        let again = replay(model(seed, demanding), &found.steps).unwrap();
        assert_eq!(again, Replay::Fails(Box::new(found.clone())), "{context}");
    }
}

fn reduced(sleep_sets: bool) -> Plan {
    Plan { sleep_sets, ..Plan::STANDARD }
}

/// Compares the searches for one seed, if its models are small enough.
fn agree(seed: u64, threads: usize, compared: &mut Compared) {
    SEED.store(seed, Ordering::Relaxed);
    for demanding in [false, true] {
        let plain = model(seed, demanding);
        let unfair = demanding.then_some(unfair as naive::Unfair<Random>);
        let Some(expected) = (Naive { model: &plain, unfair, at_most: 2_500 }).search() else {
            return;
        };
        compared.models += 1;
        compared.wrong += u64::from(expected.wrong.is_some());
        for sleep_sets in [false, true] {
            let explored = searched(seed, demanding, threads, reduced(sleep_sets));
            let context = format!("seed {seed}, {sleep_sets}, {plain:?}: {expected:?}");
            replays(seed, demanding, &explored, &context);
            assert_eq!(length(&explored), expected.wrong, "{context}");
            if expected.wrong.is_some() {
                continue;
            }
            let progress = explored.progress;
            assert_eq!(progress.unique, expected.unique, "{context}");
            assert_eq!(progress.depth, expected.depth, "{context}");
            let goals: Vec<_> = explored.goals.iter().map(|(_, steps)| *steps).collect();
            assert_eq!(goals, expected.goals, "{context}");
            if sleep_sets {
                compared.steps_awake += progress.states;
            } else {
                compared.states += progress.unique;
                compared.steps += progress.states;
            }
        }
        deep(seed, demanding, &expected, compared);
    }
}

/// Checks that a depth-first search sees the same states, and that its counterexample is shortened
/// to the same length. Walks may miss an error.
fn deep(seed: u64, demanding: bool, expected: &naive::Found, compared: &mut Compared) {
    let plan = Plan { strategy: Strategy::DepthFirst, ..Plan::STANDARD };
    let explored = searched(seed, demanding, 1, plan);
    let context = format!("seed {seed}, depth-first: {expected:?}");
    replays(seed, demanding, &explored, &context);
    assert_eq!(length(&explored), expected.wrong, "{context}");
    assert!(explored.is_shortest || expected.wrong.is_none(), "{context}");
    if expected.wrong.is_none() {
        assert_eq!(explored.progress.unique, expected.unique, "{context}");
        let reached =
            |steps: &[Option<usize>]| steps.iter().map(Option::is_some).collect::<Vec<_>>();
        let goals: Vec<_> = explored.goals.iter().map(|(_, steps)| *steps).collect();
        assert_eq!(reached(&goals), reached(&expected.goals), "{context}");
    }
    let strategy = Strategy::Walks { walks: 30, seed };
    let explored = searched(seed, demanding, 1, Plan { strategy, ..Plan::STANDARD });
    let context = format!("seed {seed}, walks: {expected:?}");
    replays(seed, demanding, &explored, &context);
    match length(&explored) {
        None => compared.missed_by_walks += u64::from(expected.wrong.is_some()),
        found => assert_eq!(found, expected.wrong, "{context}"),
    }
}

/// With `SLOW=1`, this test compares ten times as many models.
#[test]
fn the_explorer_and_a_naive_search_agree_on_hundreds_of_nodes() {
    let mut compared = Compared::default();
    let seeds = if std::env::var_os("SLOW").is_some() { 1_500 } else { 150 };
    for seed in 0..seeds {
        agree(seed, 1 + usize::from(seed % 5 == 0), &mut compared);
    }
    let Compared { models, wrong, states, .. } = compared;
    assert!(models > 170 && wrong > 30 && states > 20_000, "too little to compare: {compared:?}");
    let Compared { steps, steps_awake, missed_by_walks, .. } = compared;
    assert!(steps_awake * 10 < steps * 9, "hardly anything sleeps: {compared:?}");
    assert!(missed_by_walks * 4 < wrong, "walks find hardly anything: {compared:?}");
}
