//! Tests of the traits *deposed leaders* and *forgeries*.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use std::collections::BTreeSet;

use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{
    Context, Cut, ErrorCode, EventKind, Fault, FaultKind, Injection, Node, NodeId, RequestId,
    Target, Verdict, Wal, ms,
};
use splitbrain_sim::{
    Config, Detail, FaultPlan, Hosted, Judging, Recipe, Variety, draw_world, run, trait_names,
    traits_of,
};

/// A store without data. If `LEADS` is set, its nodes take turns as the leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Store<const LEADS: bool>;

impl<const LEADS: bool> Node for Store<LEADS> {
    type Api = LinKv;
    type Message = ();
    type Timer = ();
    type Disk = Wal<(), ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer((), ms(50));
        Self
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "it is empty");
    }
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        let turn = cx.wall().as_nanos() / 600_000_000 % cx.node_count() as u64;
        cx.role(if LEADS && turn == u64::from(cx.id().0) { "leader" } else { "follower" });
        cx.set_timer((), ms(50));
    }
}

fn store<const LEADS: bool>() -> Hosted<Store<LEADS>> {
    Hosted::new("store", Judging { judge: |_, _| Verdict::default(), write: |_| String::new() })
}

fn any_size() -> Config {
    Config { nodes: Config::ANY_SIZE, ..Config::standard() }
}

/// Ten clusters in which only this trait has faults, and in which all times are the usual ones.
fn only<const LEADS: bool>(name: &str, config: &Config) -> Vec<Recipe> {
    let others = trait_names().into_iter().skip_while(|it| *it != "late messages");
    let mut others: Vec<_> = others.filter(|it| *it != name).collect();
    others.extend(["slow network", "frequent faults", "power failures", "disk errors"]);
    others.extend(["short run", "long run"]);
    let is_alone = |seed: &u64| {
        let traits = traits_of(&store::<LEADS>(), config, *seed);
        traits.contains(&name) && !traits.iter().any(|it| others.contains(it))
    };
    let draw = |seed| draw_world(&store::<LEADS>(), Variety::Mixed, config, seed).unwrap();
    let worlds: Vec<Recipe> = (0..5_000).filter(is_alone).map(draw).take(10).collect();
    assert_eq!(worlds.len(), 10);
    worlds
}

/// The partitions of a recipe, each with its first group.
fn partitions(recipe: &Recipe) -> Vec<(&Injection, &[NodeId])> {
    let mut partitions = Vec::new();
    for injection in &recipe.faults {
        if let Fault::Partition { cut: Cut::Groups(groups), .. } = &injection.fault {
            partitions.push((injection, &*groups[0]));
        }
    }
    partitions
}

#[test]
fn each_new_leader_is_cut_off_when_its_predecessor_returns() {
    let mut restarts = 0;
    for recipe in &only::<true>("deposed leaders", &Config::standard()) {
        let trace = run(&store::<true>(), recipe, Detail::Events).unwrap().trace.unwrap();
        let partitions = partitions(recipe);
        assert!(partitions.len() >= 5, "seed {}", recipe.seed);
        assert!(partitions.windows(2).all(|pair| pair[0].0.ends() == pair[1].0.at));
        for (Injection { at, .. }, minority) in &partitions {
            assert!(minority.len() * 2 < usize::from(recipe.config.nodes));
            let has_new_leader = trace.events.iter().any(|event| {
                matches!(event.kind, EventKind::Role { text } if trace.text(text) == "leader")
                    && minority.contains(&NodeId(event.lane))
                    && event.at < *at
                    && at.since(event.at) < ms(250)
            });
            assert!(has_new_leader, "seed {} at {at}", recipe.seed);
        }
        for Injection { at, fault, .. } in &recipe.faults {
            let Fault::Crash { target: Target::Node(node), .. } = fault else { continue };
            let near = partitions.iter().filter(|(it, _)| it.at == *at || it.ends() == *at);
            assert!(near.clone().count() > 0);
            assert!(near.flat_map(|(_, minority)| *minority).all(|other| other != node));
            restarts += 1;
        }
    }
    assert!(restarts > 40, "{restarts}");
}

#[test]
fn a_store_without_leaders_gets_faults_at_random_times() {
    for Recipe { config, seed, faults, .. } in only::<false>("deposed leaders", &any_size()) {
        assert_eq!(faults, Recipe::draw("store", "lin-kv", config, seed).faults);
    }
}

#[test]
fn the_liars_begin_when_an_honest_node_returns() {
    for (nodes, few) in [(4, 1), (7, 2)] {
        let faults = [FaultKind::Partition, FaultKind::Lie].into();
        let fault_plan = Some(FaultPlan::SameLiars);
        for recipe in
            only::<false>("forgeries", &Config { nodes, faults, fault_plan, ..any_size() })
        {
            let partitions = partitions(&recipe);
            let mut liars = BTreeSet::new();
            for Injection { at, fault, .. } in &recipe.faults {
                let Fault::Lie { target: Target::Node(liar), .. } = fault else { continue };
                assert!(partitions.iter().any(|(it, _)| it.ends() == *at));
                liars.insert(*liar);
            }
            assert_eq!(liars.len(), few);
            let are_honest = |away: &[NodeId]| away.iter().all(|node| !liars.contains(node));
            assert!(partitions.iter().all(|(_, away)| are_honest(away)));
        }
    }
}
