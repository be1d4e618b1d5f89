//! Tests of the adversary: it affects each new leader, or always cuts a minority off, and leaves a
//! recipe like any other.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use splitbrain_core::workload::echo::{Echo, Request, Response};
use splitbrain_core::{
    Context, Cut, Fault, FaultKind, Node, NodeId, RequestId, Target, Time, Verdict, ms,
};
use splitbrain_sim::{Config, Detail, Hosted, Judging, Recipe, Run, Variety, provoked, run};

/// A node that leads when it has not heard of a leader for a while, if `LEADS` is set. It answers
/// every request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Peer<const LEADS: bool>;

impl<const LEADS: bool> Peer<LEADS> {
    fn wait(cx: &mut Context<Self>) {
        if LEADS {
            cx.role("follower");
            cx.set_timer((), ms(300)..=ms(600));
        }
    }
}

impl<const LEADS: bool> Node for Peer<LEADS> {
    type Api = Echo;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        Self::wait(cx);
        Self
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Echo { echo } = request;
        cx.reply(id, Response::EchoOk { echo });
    }
    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, (): ()) {
        Self::wait(cx);
    }
    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        cx.role("leader");
        cx.broadcast(());
        cx.set_timer((), ms(100));
    }
}

const JUDGING: Judging<Echo> =
    Judging { judge: |_, _| Verdict::default(), write: |_| String::new() };

fn subject<const LEADS: bool>() -> Hosted<Peer<LEADS>> {
    Hosted::new("peer", JUDGING)
}

fn recipe<const LEADS: bool>(seed: u64, config: Config) -> Recipe {
    let config = Variety::Adversary.settings(config, seed);
    provoked(&subject::<LEADS>(), &Recipe::draw("peer", "echo", config, seed)).unwrap()
}

fn ran(recipe: &Recipe) -> Run {
    run(&subject::<true>(), recipe, Detail::Events).unwrap()
}

/// Whether a minority is always cut off in this cluster.
fn is_always_cut(recipe: &Recipe) -> bool {
    recipe.faults.first().is_some_and(|fault| fault.at == Time::ZERO)
}

/// The times at which `node` became the leader.
fn led(run: &Run, node: NodeId) -> Vec<Time> {
    let trace = run.trace.as_ref().unwrap();
    let is_leader = |kind: &splitbrain_core::EventKind| match kind {
        splitbrain_core::EventKind::Role { text } => trace.texts[*text as usize] == "leader",
        _ => false,
    };
    let events = trace.events.iter().filter(|event| event.lane == node.0);
    events.filter(|event| is_leader(&event.kind)).map(|event| event.at).collect()
}

#[test]
fn most_faults_follow_a_new_leader() {
    let (mut followed, mut all) = (0, 0);
    for seed in 0..50 {
        let recipe = recipe::<true>(seed, Config::standard());
        if is_always_cut(&recipe) {
            continue;
        }
        let run = ran(&recipe);
        for injection in &recipe.faults {
            let affected: Vec<NodeId> = match &injection.fault {
                Fault::Crash { target: Target::Node(node), .. }
                | Fault::Pause { target: Target::Node(node) }
                | Fault::Clock { target: Target::Node(node), .. } => vec![*node],
                Fault::Partition { cut: Cut::Groups(groups), .. } => groups[0].clone(),
                Fault::Partition { cut: Cut::OneWay { from, to }, .. } => {
                    from.iter().chain(to).copied().collect()
                }
                other => panic!("the adversary has no such fault: {other}"),
            };
            let latest = recipe.config.links.latency.bound() * 10;
            let is_soon = |led: &Time| {
                *led <= injection.at && injection.at.as_nanos() - led.as_nanos() <= latest
            };
            let is_new = affected.iter().any(|node| led(&run, *node).iter().any(is_soon));
            (followed, all) = (followed + u32::from(is_new), all + 1);
        }
    }
    assert!(all > 100 && followed * 10 > all * 7, "{followed} of {all} faults");
}

#[test]
fn half_of_the_worlds_always_have_a_minority_that_is_cut_off() {
    let mut cut = 0;
    for seed in 0..50 {
        let recipe = recipe::<true>(seed, Config::standard());
        if !is_always_cut(&recipe) {
            continue;
        }
        cut += 1;
        let mut time = Time::ZERO;
        for injection in &recipe.faults {
            let Fault::Partition { cut: Cut::Groups(groups), .. } = &injection.fault else {
                panic!("{}", injection.fault)
            };
            assert_eq!(injection.at, time, "seed {seed}");
            assert_eq!(groups.iter().map(Vec::len).collect::<Vec<_>>(), [1, 1, 3]);
            time = injection.ends();
        }
        assert_eq!(time, Time::ZERO + recipe.config.duration);
    }
    assert!((15..35).contains(&cut), "{cut} of 50");
}

#[test]
fn a_recipe_of_the_adversary_is_like_any_other() {
    for seed in 0..50 {
        let recipe = recipe::<true>(seed, Config::standard());
        assert_eq!(recipe, self::recipe::<true>(seed, Config::standard()), "seed {seed}");
        assert_eq!(Recipe::from_json(&recipe.to_json()).unwrap(), recipe);
        assert_eq!(ran(&recipe), ran(&recipe));
        let end = Time::ZERO + recipe.config.duration;
        assert!(recipe.faults.iter().all(|fault| fault.ends() <= end && !fault.lasts.is_zero()));
        let crashes: Vec<_> =
            recipe.faults.iter().filter(|it| it.fault.kind() == FaultKind::Crash).collect();
        for one in &crashes {
            let down = crashes.iter().filter(|it| it.at <= one.at && one.at < it.ends()).count();
            assert!(down * 2 < usize::from(recipe.config.nodes), "seed {seed}: {down} are down");
        }
    }
}

#[test]
fn without_roles_faults_follow_answers() {
    let faults = |config: Config| {
        let recipes = (0..20).map(move |seed| recipe::<false>(seed, config.clone()));
        recipes.filter(|recipe| !is_always_cut(recipe)).map(|recipe| recipe.faults)
    };
    assert!(faults(Config::standard()).all(|faults| !faults.is_empty()));
    let silent = Config { operations: 0, ..Config::standard() };
    assert!(faults(silent).all(|faults| faults.is_empty()), "nothing happens here");
}

#[test]
fn only_allowed_faults_are_used() {
    assert!((0..20).all(|seed| recipe::<true>(seed, Config::standard().calm()).faults.is_empty()));
    let config = Config { faults: [FaultKind::Pause].into(), ..Config::standard() };
    let mut faults = (0..20).flat_map(|seed| recipe::<true>(seed, config.clone()).faults);
    assert!(faults.all(|fault| fault.fault.kind() == FaultKind::Pause));
}
