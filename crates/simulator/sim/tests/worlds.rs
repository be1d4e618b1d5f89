//! Tests of the clusters that `splitbrain sim` draws: which traits they have, and which claims of a
//! program they test.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use std::collections::BTreeSet;

use splitbrain_core::workload::g_set::{GSet, Request, Response};
use splitbrain_core::{
    Context, DiskFault, EventKind, Fault, FaultKind, Node, NodeId, RequestId, Target, Time,
    Verdict, Wal, ms,
};
use splitbrain_sim::{
    Config, Detail, FaultPlan, Hosted, Judging, Recipe, Tolerance, Variety, draw_world,
    needed_traits, run, trait_names, traits_of, without_node,
};

/// The values of `HOW`: a node that answers alone, and others with a bug.
const ALONE: u8 = 0;
/// The node answers only if the first node confirms.
const NEEDS_FIRST: u8 = 1;
/// The first node leads until it has answered some requests, and then the second one.
const RETIRES: u8 = 2;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Store<const HOW: u8> {
    open: Vec<RequestId>,
    answered: u32,
}

impl<const HOW: u8> Store<HOW> {
    fn answer(&mut self, cx: &mut Context<Self>, id: RequestId) {
        self.answered += 1;
        cx.reply(id, Response::ReadOk { value: Vec::new() });
        if HOW == RETIRES && cx.id() == NodeId(0) && self.answered == 60 {
            cx.role("follower");
            cx.send(NodeId(1), 0);
        }
    }
}

impl<const HOW: u8> Node for Store<HOW> {
    type Api = GSet;
    type Message = u8;
    type Timer = ();
    type Disk = Wal<(), ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.role(if cx.id() == NodeId(0) { "leader" } else { "follower" });
        Self::default()
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        if HOW == NEEDS_FIRST && cx.id() != NodeId(0) {
            self.open.push(id);
            cx.send(NodeId(0), 0);
            cx.set_timer((), ms(100));
        } else {
            self.answer(cx, id);
        }
    }
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: u8) {
        match (HOW, message) {
            (RETIRES, _) => cx.role("leader"),
            (_, 0) => cx.send(from, 1),
            _ => {
                for id in std::mem::take(&mut self.open) {
                    self.answer(cx, id);
                }
            }
        }
    }
    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        if !self.open.is_empty() {
            cx.send(NodeId(0), 0);
            cx.set_timer((), ms(100));
        }
    }
}

const JUDGING: Judging<GSet> =
    Judging { judge: |_, _| Verdict::default(), write: |_| String::new() };

const ALL: Tolerance =
    Tolerance { minority_gone: true, damaged_disk: true, steady_leader: true, long_history: true };

fn store<const HOW: u8>(claims: Tolerance) -> Hosted<Store<HOW>> {
    Hosted::new("store", JUDGING).tolerating(claims)
}

fn any_size() -> Config {
    Config { nodes: Config::ANY_SIZE, ..Config::standard() }
}

fn worlds(claims: Tolerance, config: &Config) -> Vec<Recipe> {
    let draw = |seed| {
        let drawn = draw_world(&store::<ALONE>(claims), Variety::Mixed, config, seed);
        drawn.unwrap().with_health_check()
    };
    (0..400).map(draw).collect()
}

fn found<const HOW: u8>(recipe: &Recipe) -> BTreeSet<String> {
    let run = run(&store::<HOW>(ALL), recipe, Detail::Verdict).unwrap();
    run.verdict.findings.iter().map(|finding| finding.id.to_string()).collect()
}

fn has_rot(recipe: &Recipe) -> bool {
    let is_rot = |fault: &Fault| matches!(fault, Fault::Disk { fault: DiskFault::Rot(_), .. });
    recipe.faults.iter().any(|injection| is_rot(&injection.fault))
}

#[test]
fn every_world_is_sound_and_can_be_kept() {
    for recipe in worlds(ALL, &any_size()) {
        assert_eq!(recipe.check(), Ok(()), "seed {}", recipe.seed);
        assert_eq!(Recipe::from_json(&recipe.to_json()), Ok(recipe));
    }
}

#[test]
fn the_first_worlds_have_no_further_traits() {
    for (seed, recipe) in (0..50).zip(worlds(ALL, &any_size())) {
        let config = Variety::Temper.settings(any_size(), seed);
        assert_eq!(recipe, Recipe::draw("store", "g-set", config, seed).with_health_check());
    }
}

#[test]
fn only_a_program_that_claims_to_survive_it_loses_nodes_and_records() {
    let all = worlds(ALL, &any_size());
    assert!(all.iter().any(|it| !it.gone.is_empty()) && all.iter().any(has_rot));
    assert!(all.iter().any(|it| it.steady_leader));
    assert!(!all.iter().any(|it| has_rot(it) && !it.gone.is_empty()));
    let none = worlds(Tolerance::default(), &any_size());
    assert!(!none.iter().any(|it| !it.gone.is_empty() || has_rot(it) || it.steady_leader));
    assert!(none.iter().any(|it| it.config.faults.contains(&FaultKind::Disk)));
}

#[test]
fn only_a_program_that_shortens_its_history_gets_a_long_one() {
    let longest = |claims| {
        worlds(claims, &any_size()).into_iter().max_by_key(|it| it.operations.len()).unwrap()
    };
    let (long, other) = (longest(ALL), longest(Tolerance::default()));
    assert!(long.operations.len() > 600 && (300..400).contains(&other.operations.len()));
    assert!(long.config.grace >= any_size().grace * 4);
}

fn traits(config: &Config, seed: u64) -> Vec<&'static str> {
    traits_of(&store::<ALONE>(ALL), config, seed)
}

/// The clusters that have all these traits.
fn with(wanted: &[&str]) -> Vec<Recipe> {
    let has = |seed: &u64| wanted.iter().all(|it| traits(&any_size(), *seed).contains(it));
    let draw = |seed| draw_world(&store::<ALONE>(ALL), Variety::Mixed, &any_size(), seed).unwrap();
    let worlds: Vec<Recipe> = (50..400).filter(has).map(draw).collect();
    assert!(!worlds.is_empty(), "{wanted:?}");
    worlds
}

#[test]
fn all_pairs_meet_early() {
    let rivals = [
        ("short timeouts", "long timeouts"),
        ("few nodes", "many nodes"),
        ("early silence", "requests after the faults"),
        ("requests after the faults", "minority gone"),
        ("minority gone", "damaged disk"),
    ];
    let mut config = Config { fault_plan: Some(FaultPlan::SameLiars), ..any_size() };
    config.faults.insert(FaultKind::Lie);
    let (names, drawn) = (trait_names(), Vec::from_iter((0..200).map(|it| traits(&config, it))));
    let mut apart = Vec::new();
    for (at, one) in names.iter().enumerate() {
        let is_apart =
            |other: &&&str| !drawn.iter().any(|it| it.contains(one) && it.contains(other));
        apart.extend(names[at + 1..].iter().filter(is_apart).map(|other| (*one, *other)));
    }
    assert_eq!(apart, rivals);
}

#[test]
fn the_manual_lists_the_traits() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/traits.md");
    let page = std::fs::read_to_string(page).unwrap();
    let listed = page.lines().filter_map(|line| line.strip_prefix("| *")?.split('*').next());
    assert_eq!(listed.collect::<Vec<_>>(), trait_names());
}

#[test]
fn late_messages_meet_a_damaged_disk() {
    let has_late_message = |recipe: &Recipe| {
        let run = run(&store::<NEEDS_FIRST>(ALL), recipe, Detail::Events).unwrap();
        let events = run.trace.unwrap().events;
        events.iter().any(|event| {
            let sent = event.cause.map_or(event.at, |cause| events[cause.index()].at);
            matches!(event.kind, EventKind::Deliver { .. }) && event.at.since(sent) > ms(500)
        })
    };
    let both = with(&["late messages", "damaged disk"]);
    assert!(both.iter().filter(|it| has_rot(it) && has_late_message(it)).count() * 2 > both.len());
}

#[test]
fn a_run_needs_only_the_traits_that_are_left_of_it() {
    let all = with(&["late messages", "damaged disk", "short timeouts"]);
    let mut small = all.into_iter().find(has_rot).unwrap();
    let needs = |small: &Recipe, may_fail: bool, name: &str| {
        needed_traits(&store::<ALONE>(ALL), &any_size(), small, &|_| may_fail).contains(&name)
    };
    assert!(needs(&small, true, "late messages") && needs(&small, true, "damaged disk"));
    assert!(needs(&small, false, "short timeouts") && !needs(&small, true, "short timeouts"));
    small.faults.retain(|it| it.fault.kind() != FaultKind::Partition);
    assert!(!needs(&small, true, "late messages") && needs(&small, true, "damaged disk"));
}

#[test]
fn traits_do_what_their_names_say() {
    let check = |name, holds: fn(&Recipe) -> bool| {
        for recipe in with(&[name]).iter().filter(|it| it.config.nodes > 1) {
            assert!(holds(recipe), "{name} with seed {}", recipe.seed);
        }
    };
    fn last_request(recipe: &Recipe) -> std::time::Duration {
        let asked = recipe.operations.iter().filter(|it| !it.last).map(|it| it.at);
        asked.max().unwrap().since(Time::ZERO)
    }
    check("early silence", |it| last_request(it) < it.config.duration * 4 / 5);
    check("long outage", |it| it.faults.iter().any(|it| it.lasts >= ms(5_000)));
    check("rolling restarts", |it| {
        let down = it.faults.iter().filter_map(|it| match it.fault {
            Fault::Crash { target: Target::Node(node), .. } => Some(node),
            _ => None,
        });
        down.collect::<BTreeSet<_>>().len() == usize::from(it.config.nodes)
    });
    check("flood of requests", |it| {
        let numbers: BTreeSet<_> = it.operations.iter().map(|it| it.index).collect();
        let clients: BTreeSet<_> = it.operations.iter().map(|it| it.client).collect();
        numbers.len() == it.operations.len() && clients.len() >= numbers.len().min(200)
    });
    check("slow disks", |it| {
        let requests = it.operations.iter().filter(|it| !it.last).count() as u128;
        it.config.settle.as_nanos() >= requests * u128::from(it.config.sync.bound())
    });
}

#[test]
fn a_program_with_its_own_sizes_gets_all_of_them() {
    let usual = Config { nodes: 4, ..Config::standard() };
    let store = store::<ALONE>(ALL).living_in(Some(usual)).sized(Some(4..=7));
    let size = |seed| draw_world(&store, Variety::Mixed, &any_size(), seed).unwrap().config.nodes;
    assert_eq!((0..200).map(size).collect::<BTreeSet<_>>(), (4..=7).collect());
}

#[test]
fn a_world_may_have_no_time_and_no_requests() {
    let empty = Config { operations: 0, clients: 0, duration: ms(0), ..any_size() };
    assert!(worlds(ALL, &empty).iter().all(|it| it.check().is_ok()));
}

#[test]
fn traits_keep_the_number_of_nodes_that_was_asked_for() {
    for nodes in [1, 2, 9] {
        for recipe in worlds(ALL, &Config { nodes, ..Config::standard() }) {
            assert_eq!((recipe.config.nodes, recipe.check()), (nodes, Ok(())), "{}", recipe.seed);
        }
    }
}

#[test]
fn excluded_faults_stay_excluded() {
    for faults in [&[][..], &[FaultKind::Partition], &[FaultKind::Crash], &[FaultKind::Link]] {
        let config = Config { faults: faults.iter().copied().collect(), ..any_size() };
        for Recipe { seed, faults, gone, .. } in worlds(ALL, &config) {
            let crashes = gone.iter().map(|_| FaultKind::Crash);
            let mut kinds = faults.iter().map(|it| it.fault.kind()).chain(crashes);
            assert!(kinds.all(|kind| config.faults.contains(&kind)), "seed {seed}");
        }
    }
}

#[test]
fn a_node_that_never_returns_may_not_be_needed() {
    let config = Config { nodes: 3, clients: 9, ..Config::standard().calm() };
    let mut recipe = Recipe::draw("store", "g-set", config, 1).with_health_check();
    assert_eq!(found::<NEEDS_FIRST>(&recipe), BTreeSet::new());
    recipe.gone = vec![NodeId(0)];
    assert_eq!(found::<ALONE>(&recipe), BTreeSet::new());
    assert!(found::<NEEDS_FIRST>(&recipe).contains("LIVE-NO-PROGRESS"));
    // Two nodes of which one is gone have no majority.
    assert!(recipe.check().is_ok() && without_node(&recipe, NodeId(2)).check().is_err());
    assert_eq!(without_node(&recipe, NodeId(0)).gone, []);
}

#[test]
fn a_leader_without_faults_stays_the_leader() {
    let config = Config { nodes: 3, clients: 9, operations: 10, ..Config::standard().calm() };
    let mut recipe = Recipe::draw("store", "g-set", config, 1).with_health_check();
    let mut later = recipe.health_check.clone();
    (10_000..).zip(&mut later).for_each(|(index, planned)| planned.index = index);
    for round in 0..40 {
        recipe.health_check.extend(later.iter().cloned().map(|mut planned| {
            planned.index += round * 100;
            planned.at += ms(50) * round; // an election takes longer than a request
            planned
        }));
    }
    assert_eq!(found::<RETIRES>(&recipe), BTreeSet::new());
    recipe.steady_leader = true;
    assert_eq!(found::<ALONE>(&recipe), BTreeSet::new());
    assert_eq!(found::<RETIRES>(&recipe), ["LIVE-NEEDLESS-ELECTION".into()].into());
}
