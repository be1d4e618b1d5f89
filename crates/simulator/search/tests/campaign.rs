//! Searchs: the verdict is the same on any number of threads, and a stopped search keeps its
//! results.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use splitbrain_checkers::Judge;
use splitbrain_core::workload::g_set::{GSet, Request, Response};
use splitbrain_core::{Context, ErrorCode, History, Node, NodeId, RequestId, Validity, Wal};
use splitbrain_report::Style;
use splitbrain_search::{
    Asked, Budget, CampaignOptions, Control, Plan, Progress, Report, Session, campaign,
};
use splitbrain_sim::{Cluster, Config, Hosted, Judging, Recipe, RecipeError, Subject, Variety};

/// A set that each node keeps on its disk, and sends to all others again and again. A node syncs
/// either before it answers, or only afterwards: then a crash at the wrong moment loses an
/// acknowledged element.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Set<const SYNC_FIRST: bool>;

impl<const SYNC_FIRST: bool> Set<SYNC_FIRST> {
    fn learn(cx: &mut Context<Self>, element: u64) {
        if !cx.disk.log().contains(&element) {
            cx.disk.append(element);
        }
    }
}

impl<const SYNC_FIRST: bool> Node for Set<SYNC_FIRST> {
    type Api = GSet;
    type Message = Vec<u64>;
    type Timer = ();
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer((), splitbrain_core::ms(200));
        Self
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { element } => {
                Self::learn(cx, element);
                if SYNC_FIRST {
                    cx.sync();
                }
                cx.reply(id, Response::AddOk);
                cx.sync();
            }
            Request::Read => {
                let value = cx.disk.log().to_vec();
                cx.reply(id, Response::ReadOk { value });
            }
        }
    }
    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, elements: Vec<u64>) {
        for element in elements {
            Self::learn(cx, element);
        }
        cx.sync();
    }
    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        cx.broadcast(cx.disk.log().to_vec());
        cx.set_timer((), splitbrain_core::ms(200));
    }
}

fn subject<const SYNC_FIRST: bool>() -> impl Subject {
    let write = |_: &History<GSet>| String::new();
    Hosted::<Set<SYNC_FIRST>>::new(
        "set",
        Judging { judge: |history, _| GSet::judge(history), write },
    )
}

fn run(subject: &dyn Subject, plan: &Plan) -> Report {
    let stop = AtomicBool::new(false);
    let report = campaign(
        subject,
        plan,
        CampaignOptions::default(),
        Control { progress: &|_| {}, stop: &stop },
    )
    .unwrap();
    Report { elapsed: std::time::Duration::ZERO, ..report }
}

#[test]
fn a_run_that_passes_has_states_only_if_it_is_saved() {
    let subject = subject::<true>();
    let recipe = Plan::standard(1).recipe(&subject, 0);
    let plain = splitbrain_sim::run(&subject, &recipe, splitbrain_sim::Detail::Full).unwrap();
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("saved-run");
    let saved = splitbrain_search::runs::rerun(&subject, &recipe, &folder).unwrap();
    assert_eq!((saved.digest, saved.verdict.validity()), (plain.digest, Validity::Valid));
    let has_states = |run: splitbrain_sim::Run| run.trace.unwrap().state_changes().next().is_some();
    assert_eq!((has_states(plain), has_states(saved)), (false, true));
}

#[test]
fn two_threads_find_what_one_finds() {
    for variety in [Variety::None, Variety::Temper, Variety::Swarm] {
        let plan = |threads| Plan { variety, ..Plan::standard(threads) };
        let one = run(&subject::<false>(), &plan(1));
        assert_eq!(one.validity(), Validity::Invalid, "{variety:?}");
        assert_eq!(one, run(&subject::<false>(), &plan(2)));
        assert_eq!(one, run(&subject::<false>(), &plan(5)));
        let shrunk = one.failure.unwrap().shrunk.unwrap();
        assert!(shrunk.minimal);
        let ends = shrunk.recipe.last_at();
        assert!(shrunk.recipe.faults.iter().all(|fault| fault.ends() <= ends), "{shrunk:?}");
    }
}

#[test]
fn a_node_that_syncs_first_survives() {
    let plan = Plan { seeds: 0..300, ..Plan::standard(2) };
    let report = run(&subject::<true>(), &plan);
    assert_eq!((report.validity(), report.worlds), (Validity::Valid, 300), "{report:?}");
    assert_eq!(report, run(&subject::<true>(), &Plan { threads: 1, ..plan }));
}

/// A search of mixed clusters that goes on after these seeds.
fn within(subject: &dyn Subject, seeds: u64, budget: Budget, threads: usize) -> Report {
    let plan = Plan { seeds: 0..seeds, variety: Variety::Mixed, ..Plan::standard(threads) };
    let progress = |it: Progress| assert!(it.done <= it.worlds);
    let control = Control { progress: &progress, stop: &AtomicBool::new(false) };
    let asked = Asked::default();
    let options = CampaignOptions::thorough(budget, &asked);
    let report = campaign(subject, &plan, options, control).unwrap();
    Report { elapsed: std::time::Duration::ZERO, ..report }
}

#[test]
fn a_budget_ends_after_the_same_world_on_any_number_of_threads() {
    let (subject, budget) = (subject::<true>(), Budget::Events(150_000));
    let one = within(&subject, 3, budget, 1);
    assert!(one.worlds > 11 && one.validity() == Validity::Valid, "{one:?}");
    assert_eq!(one, within(&subject, 3, budget, 5));
    assert_eq!(one.digest, within(&subject, one.worlds, Budget::Seeds, 2).digest);
    let fewer = within(&subject, one.worlds - 8, Budget::Seeds, 2);
    let [fewer, all] = [fewer, one].map(|report| Budget::events_of(&report.metrics));
    assert!((fewer + 1..=all).contains(&150_000), "{fewer} and {all}");
}

#[test]
fn the_seeds_of_the_plan_run_with_any_budget() {
    for budget in [Budget::Events(0), Budget::Time(std::time::Duration::ZERO)] {
        assert_eq!(within(&subject::<true>(), 5, budget, 2).worlds, 5);
    }
}

#[test]
fn a_failure_ends_any_budget() {
    let first = within(&subject::<false>(), 200, Budget::Seeds, 1).failure;
    assert!(first.is_some());
    for budget in [Budget::Events(u64::MAX), Budget::Time(std::time::Duration::MAX)] {
        assert_eq!(within(&subject::<false>(), 0, budget, 3).failure, first);
    }
}

#[test]
fn a_pass_says_how_many_worlds_are_not_decided() {
    let session = Session { style: Style::PLAIN, ..Session::here(false) };
    let passed = run(&subject::<true>(), &Plan { seeds: 0..5, ..Plan::standard(1) });
    assert!(!session.screen(&passed, None).contains("inconclusive"));
    let mostly = Report { undecided: (3, Some("no read".into())), ..passed.clone() };
    assert_eq!(mostly.validity(), Validity::Unknown);
    let report = Report { undecided: (2, Some("no read".into())), ..passed };
    let screen = session.screen(&report, None);
    assert!(screen.starts_with('✓') && screen.contains("2 runs are inconclusive"), "{screen}");
}

#[test]
fn a_stop_keeps_what_was_done() {
    let stop = AtomicBool::new(false);
    let seen = AtomicU64::new(0);
    let progress = |progress: Progress| {
        seen.fetch_max(progress.done, Ordering::Relaxed);
        stop.store(true, Ordering::Relaxed);
    };
    let plan = Plan { seeds: 0..100_000, ..Plan::standard(1) };
    let control = Control { progress: &progress, stop: &stop };
    let report = campaign(&subject::<true>(), &plan, CampaignOptions::default(), control).unwrap();
    assert_eq!(report.worlds, seen.into_inner());
    assert!(report.worlds > 0 && report.worlds < 100_000);
    assert_eq!(report.validity(), Validity::Unknown, "nobody knows of the others");
}

#[test]
fn a_stop_ends_the_shrinking_with_the_smallest_run_so_far() {
    let stop = AtomicBool::new(false);
    let progress = |progress: Progress| stop.store(progress.shrinking, Ordering::Relaxed);
    let control = Control { progress: &progress, stop: &stop };
    let report =
        campaign(&subject::<false>(), &Plan::standard(2), CampaignOptions::default(), control)
            .unwrap();
    let failure = report.failure.unwrap();
    let shrunk = failure.shrunk.unwrap();
    assert_eq!((shrunk.runs, shrunk.minimal), (1, false));
    assert_eq!(shrunk.finding.id, failure.finding.id);
    assert!(shrunk.run.trace.is_some(), "the report can tell what happened");
}

/// A program whose processes are used again. After some runs, they remember a node that is not
/// there, and send messages to it.
struct Remembers<S> {
    inner: S,
    runs: AtomicU64,
    forgets: u64,
}

impl<S: Subject> Subject for Remembers<S> {
    fn name(&self) -> &str {
        self.inner.name()
    }
    fn workload(&self) -> &'static str {
        self.inner.workload()
    }
    fn cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        let mut remembered = recipe.clone();
        let remembers = self.runs.fetch_add(1, Ordering::Relaxed) >= self.forgets;
        remembered.config.nodes += u16::from(remembers);
        self.inner.cluster(&remembered)
    }
    fn reuses_processes(&self) -> bool {
        true
    }
    fn fresh_cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        self.inner.cluster(recipe)
    }
}

#[test]
fn a_program_that_keeps_something_from_earlier_runs_is_told_so() {
    let is_fine = |seed: &u64| {
        let plan = Plan { seeds: *seed..*seed + 1, shrink_budget: 0, ..Plan::standard(1) };
        run(&subject::<false>(), &plan).failure.is_none()
    };
    let first = (0..200).find(is_fine).unwrap();
    let told = |forgets| {
        let subject = Remembers { inner: subject::<false>(), runs: AtomicU64::new(0), forgets };
        run(&subject, &Plan { seeds: first..200, ..Plan::standard(1) }).failure.unwrap()
    };
    // It fails before the search begins, or its only failure does not appear in a new process.
    for failure in [told(0), told(3)] {
        let finding = &failure.finding;
        assert_eq!(finding.id, "PROTO-RESET");
        assert!(finding.sentence.contains("keeps state"), "{}", finding.sentence);
        assert_eq!(failure.run.verdict.findings, std::slice::from_ref(finding));
    }
    assert_eq!(told(u64::MAX).finding.id, "SET-LOST");
}

/// A set that rejects most additions.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Busy;

impl Node for Busy {
    type Api = GSet;
    type Message = ();
    type Timer = ();
    type Disk = Wal<(), u64>;

    fn start(_: &mut Context<Self>) -> Self {
        Self
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { element } if cx.disk.log().is_empty() => {
                cx.disk.append(element);
                cx.sync();
                cx.reply(id, Response::AddOk);
            }
            Request::Add { .. } => cx.reply_error(id, ErrorCode::ABORT, "busy"),
            Request::Read => {
                let value = cx.disk.log().to_vec();
                cx.reply(id, Response::ReadOk { value });
            }
        }
    }
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
}

#[test]
fn a_search_in_which_almost_nothing_succeeded_is_inconclusive() {
    let write = |_: &History<GSet>| String::new();
    let judging = Judging { judge: |history, _| GSet::judge(history), write };
    let mut plan = Plan { seeds: 0..5, variety: Variety::None, ..Plan::standard(1) };
    plan.config = Config { nodes: 1, ..plan.config.calm() };

    let report = run(&Hosted::<Busy>::new("busy", judging), &plan);
    let screen = Session { style: Style::PLAIN, ..Session::here(false) }.screen(&report, None);
    assert_eq!(report.validity(), Validity::Unknown, "{screen}");
    assert!(screen.starts_with('?') && screen.contains("add operations succeeded"), "{screen}");
}
