//! Tests of searches around runs of the simulator, and of searches with stages.

#![expect(clippy::unwrap_used, reason = "all of this is a test")]

use std::sync::atomic::AtomicBool;

use splitbrain_algorithms::abd::Abd;
use splitbrain_algorithms::paxos::Paxos;
use splitbrain_algorithms::primary_backup::PrimaryBackup;
use splitbrain_checkers::Judge as _;
use splitbrain_core::workload::Workload as _;
use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Data, Node, NodeId, Trace};
use splitbrain_explore::{
    Bounds, Budget, CLIENTS_MAX, Control, Explored, Limits, Model, Plan, Property, Replay,
    Shareable, Stopped, View, around, explore, replay,
};
use splitbrain_sim::{Config, Detail, Effort, Hosted, Judging, Recipe, Variety, run, shrink};

fn judging() -> Judging<LinKv> {
    let write = |history: &_| {
        let mut file = Vec::new();
        splitbrain_checkers::write(history, &mut file).unwrap();
        String::from_utf8(file).unwrap()
    };
    Judging { judge: |history, _| LinKv::judge(history), write }
}

fn recipe(name: &str, seed: u64) -> Recipe {
    let config = Variety::Temper.settings(Config::standard(), seed);
    Recipe::draw(name, LinKv::NAME, config, seed)
}

/// The trace of a recipe's run, and the model that contains this run as one of many.
fn along<N: Shareable + Node<Api = LinKv>>(
    recipe: &Recipe,
) -> (Trace, impl Fn() -> Model<N> + use<N>) {
    let subject = Hosted::<N>::new(recipe.program.clone(), judging());
    let run = run(&subject, recipe, Detail::Full).unwrap();
    let (trace, history) = (run.trace.unwrap(), run.history.unwrap());
    let history = splitbrain_checkers::read(history.as_bytes()).unwrap();
    let of = trace.clone();
    let model = move || {
        let model = Model::<N> { judge: Some(LinKv::judge), ..Model::new(1) };
        model.along(&of, &history).unwrap()
    };
    (trace, model)
}

fn searched<N>(model: Model<N>, trace: &Trace, states: u64) -> Explored
where
    N: Shareable + Node<Api = LinKv>,
{
    let stop = AtomicBool::new(false);
    let control = Control { progress: &|_| (), stop: &stop, threads: 2 };
    around(model, trace, Limits { states, ..Limits::STANDARD }, control).unwrap()
}

/// Clusters in which two nodes believe that they are the primary, each with its finding.
fn split_brains() -> impl Iterator<Item = (Recipe, String)> {
    let subject = Hosted::<PrimaryBackup>::new("primary-backup", judging());
    (0..200).filter_map(move |seed| {
        let recipe = recipe("primary-backup", seed);
        let verdict = run(&subject, &recipe, Detail::Verdict).unwrap().verdict;
        let finding = verdict.findings.into_iter().next()?;
        Some((recipe, finding.id.into_owned()))
    })
}

#[test]
fn a_failing_run_leads_to_a_counterexample_that_is_at_least_as_short() {
    let subject = Hosted::<PrimaryBackup>::new("primary-backup", judging());
    for (drawn, id) in split_brains().take(4) {
        let shrunk =
            shrink(&subject, &drawn, &id, Effort { runs: 2_000, threads: 1, alone: true }).unwrap();
        let (trace, model) = along::<PrimaryBackup>(&shrunk.recipe);
        let explored = searched(model(), &trace, 1 << 16);
        let (followed, seed) = (explored.followed.clone().unwrap(), drawn.seed);
        assert_eq!(followed.diverged, None, "seed {seed}");
        let found = explored.counterexample.unwrap();
        assert!(found.finding.id.starts_with("LIN-"), "seed {seed}: {:?}", found.finding);
        assert!(
            found.steps.len() <= followed.inputs,
            "seed {seed}: {:#?} {followed:?}",
            found.steps
        );
        let again = replay(model(), &found.steps).unwrap();
        assert_eq!(again, Replay::Fails(Box::new(found)), "seed {seed}");
    }
}

#[test]
fn a_run_that_was_not_shrunk_is_made_short_as_well() {
    let subject = Hosted::<PrimaryBackup>::new("primary-backup", judging());
    // The last phase only sends further requests, and the error does not need it.
    let first_part = |(mut long, _): (Recipe, String)| {
        long.operations.retain(|operation| !operation.last);
        long.operations.truncate(60);
        let fails = !run(&subject, &long, Detail::Verdict).unwrap().verdict.findings.is_empty();
        let (trace, model) = along::<PrimaryBackup>(&long);
        (fails && model().clients.len() <= CLIENTS_MAX).then_some((trace, model))
    };
    let (trace, model) = split_brains().find_map(first_part).unwrap();
    let explored = searched(model(), &trace, 1 << 14);
    let followed = explored.followed.unwrap();
    assert!(followed.inputs > 100, "{followed:?}");
    assert_eq!(followed.diverged, None);
    let found = explored.counterexample.expect("two primaries");
    assert!(found.steps.len() < followed.inputs, "{} steps, {followed:?}", found.steps.len());
}

#[test]
fn a_run_of_a_correct_node_is_followed_to_its_end() {
    let mut inputs = 0;
    for seed in 0..6 {
        let mut few = recipe("abd", seed);
        few.operations.truncate(6);
        let (trace, model) = along::<Abd>(&few);
        let explored = searched(model(), &trace, 20_000);
        assert_eq!(explored.counterexample, None, "seed {seed}");
        let followed = explored.followed.unwrap();
        assert_eq!(followed.diverged, None, "seed {seed}: {followed:?}");
        assert_eq!(followed.inputs, followed.of, "seed {seed}");
        assert!(explored.stopped.is_none_or(|why| why != Stopped::Depth), "seed {seed}");
        inputs += followed.inputs;
    }
    assert!(inputs > 100, "{inputs} inputs are too few to follow");
}

/// Two proposers; one node may crash.
fn paxos(goal: Option<Property<Paxos>>) -> Model<Paxos> {
    let write = |node: u16| vec![(NodeId(node), Request::Write { key: 0, value: 7 })];
    Model {
        clients: vec![write(0), write(1)],
        bounds: Bounds { crashes: Budget(1), ..Bounds::calm() },
        judge: Some(LinKv::judge),
        properties: goal.into_iter().collect(),
        ..Model::new(3)
    }
}

fn answered<N: Node>(view: &View<'_, N>) -> bool
where
    N::Message: Data,
{
    view.answered.iter().sum::<usize>() > 0
}

#[test]
fn stages_go_on_from_the_nearest_states_that_reach_the_goal() {
    let goal = || Some(Property::reachable("an answer", answered));
    let whole = paxos(goal()).run().unwrap();
    let nearest = whole.goals[0].1.unwrap();
    let plan = Plan { reach: vec!["an answer".into()], ..Plan::STANDARD };
    let staged = paxos(goal()).run_as(plan.clone()).unwrap();
    assert_eq!(staged.stages, [("an answer".to_owned(), Some(nearest))]);
    assert_eq!((staged.counterexample, staged.stopped), (None, Some(Stopped::Staged)));
    // The result is the same for any number of threads.
    let stop = AtomicBool::new(false);
    let control = Control { progress: &|_| (), stop: &stop, threads: 3 };
    let threads = explore(paxos(goal()), plan, control).unwrap();
    assert_eq!(
        (threads.progress.unique, threads.progress.depth),
        (staged.progress.unique, staged.progress.depth)
    );
}

#[test]
fn a_counterexample_after_a_stage_begins_at_the_start() {
    let all_up = Property::world("all are up", |view: &View<'_, Paxos>| {
        view.nodes.iter().all(Option::is_some) || view.answered.iter().sum::<usize>() == 0
    });
    let mut model = paxos(Some(Property::reachable("an answer", answered)));
    model.properties.push(all_up);
    let plan = Plan { reach: vec!["an answer".into(), "Paxos".into()], ..Plan::STANDARD };
    let staged = model.run_as(plan).unwrap();
    let found = staged.counterexample.unwrap();
    assert_eq!(found.finding.id, "INVARIANT-BROKEN");
    assert!(!staged.is_shortest, "the goal may be a detour");
    assert_eq!(staged.stages.len(), 2);
    assert!(found.steps.len() > staged.stages[1].1.unwrap());
}

#[test]
fn a_goal_that_is_never_reached_leaves_nothing_out() {
    let plan = Plan { reach: vec!["no node shows this".into()], ..Plan::STANDARD };
    let staged = paxos(None).run_as(plan).unwrap();
    assert_eq!(staged.stages, [("no node shows this".to_owned(), None)]);
    assert_eq!(staged.progress.unique, paxos(None).run().unwrap().progress.unique);
    assert!(staged.holds(), "every state was seen");
}
