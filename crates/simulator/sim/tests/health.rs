//! Tests of the health check: it finds a node that works less well after its faults than before.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use std::collections::BTreeSet;

use splitbrain_core::workload::g_set::{GSet, Request, Response};
use splitbrain_core::{
    Context, DiskLoss, ErrorCode, Fault, Injection, Moment, Node, NodeId, Ratio, RequestId, Target,
    Time, Verdict, Wal, ms,
};
use splitbrain_sim::{Config, Detail, Effort, Hosted, Judging, Recipe, run, shrink};

/// The values of `HOW`: the bug of a node, starting with none.
const NOTHING: u8 = 0;
/// After a restart, the node refuses every write.
const READ_ONLY: u8 = 1;
/// The node does not answer every tenth request.
const FORGETFUL: u8 = 2;
/// After a restart, the node answers no write for four seconds.
const SLOW_START: u8 = 3;
/// After a restart, the node refuses every write for four seconds.
const SLOW_REFUSER: u8 = 5;
/// The same, but only the first node does it.
const ONE_REFUSER: u8 = 6;
/// The node refuses every write because of a conflict with itself.
const JEALOUS: u8 = 4;

/// The node answers its first request after twelve seconds.
const LATE: u8 = 7;
/// The node answers its first request after twenty seconds.
const TOO_LATE: u8 = 8;
/// After a restart, the node refuses every read for four seconds, but answers all writes.
const SLOW_READER: u8 = 9;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Store<const HOW: u8> {
    asked: u64,
    restarted: bool,
    /// Whether the node is still busy with its start.
    starts: bool,
    /// The request that is answered later.
    first: Option<RequestId>,
}

impl<const HOW: u8> Node for Store<HOW> {
    type Api = GSet;
    type Message = ();
    type Timer = ();
    type Disk = Wal<bool, u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        let restarted = *cx.disk.get();
        cx.disk.set(true);
        cx.sync();
        let is_slow = match HOW {
            SLOW_START | SLOW_REFUSER | SLOW_READER => true,
            ONE_REFUSER => cx.id() == NodeId(0),
            _ => false,
        };
        let starts = is_slow && restarted;
        if starts {
            cx.set_timer((), ms(200));
        }
        Self { asked: 0, restarted, starts, first: None }
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.asked += 1;
        if HOW == FORGETFUL && self.asked.is_multiple_of(10) {
            return;
        }
        if matches!(HOW, LATE | TOO_LATE) && self.asked == 1 {
            self.first = Some(id);
            cx.set_timer((), ms(if HOW == LATE { 12_000 } else { 20_000 }));
            return;
        }
        match request {
            Request::Add { .. } if HOW == READ_ONLY && self.restarted => {
                cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not now");
            }
            Request::Read if self.starts && HOW == SLOW_READER => {
                cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not now");
            }
            Request::Add { .. } if self.starts && matches!(HOW, SLOW_REFUSER | ONE_REFUSER) => {
                cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not now");
            }
            Request::Add { .. } if self.starts && HOW == SLOW_START => {}
            Request::Add { .. } if HOW == JEALOUS => {
                cx.reply_error(id, ErrorCode::TXN_CONFLICT, "somebody else is here");
            }
            Request::Add { element } => {
                cx.disk.append(element);
                cx.sync();
                cx.reply(id, Response::AddOk);
            }
            Request::Read => cx.reply(id, Response::ReadOk { value: cx.disk.log().to_vec() }),
        }
    }
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        if let Some(id) = self.first.take() {
            cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not now");
            return;
        }
        if cx.now() < Time::ZERO + ms(9_000) {
            cx.set_timer((), ms(200));
        } else {
            self.starts = false;
        }
    }
}

const JUDGING: Judging<GSet> =
    Judging { judge: |_, _| Verdict::default(), write: |_| String::new() };

/// A recipe for three nodes, each of which crashes once.
fn recipe() -> Recipe {
    let config = Config { nodes: 3, clients: 9, ..Config::standard().calm() };
    let mut recipe = Recipe::draw("store", "g-set", config, 1);
    recipe.faults = NodeId::all(3)
        .map(|node| {
            let target = Target::Node(node);
            let fault = Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::LoseAll };
            Injection { at: Time::ZERO + ms(1_000), lasts: ms(500), fault }
        })
        .collect();
    recipe
}

fn found<const HOW: u8>(recipe: &Recipe) -> BTreeSet<String> {
    let run = run(&Hosted::<Store<HOW>>::new("store", JUDGING), recipe, Detail::Verdict).unwrap();
    run.verdict.findings.iter().map(|finding| finding.id.to_string()).collect()
}

#[test]
fn a_node_has_time_to_repeat_an_answer_that_was_lost() {
    let mut calm = recipe().with_health_check();
    calm.faults.clear();
    assert_eq!(found::<LATE>(&calm), BTreeSet::new());
    assert_eq!(found::<TOO_LATE>(&calm), ["LIVE-UNANSWERED".into()].into());
}

#[test]
fn only_a_node_without_lasting_damage_passes() {
    let checked = recipe().with_health_check();
    assert_eq!(found::<NOTHING>(&checked), BTreeSet::new());
    assert_eq!(found::<READ_ONLY>(&checked), ["LIVE-UNAVAILABLE".into()].into());
    assert!(found::<FORGETFUL>(&checked).contains("LIVE-UNANSWERED"));
    // Without the health check, both nodes pass, because the reads of the last phase are answered.
    assert_eq!(found::<READ_ONLY>(&recipe()), BTreeSet::new());
    assert_eq!(found::<FORGETFUL>(&recipe()), BTreeSet::new());
}

/// A recipe whose clients go on after the last fault, for longer than the faults lasted.
fn with_load_after_the_faults() -> Recipe {
    let mut recipe = recipe();
    for planned in recipe.operations.iter_mut().filter(|planned| !planned.last) {
        planned.at = Time::from_nanos(planned.at.as_nanos() * 19 / 10);
    }
    recipe.keeps_asking = true;
    recipe
}

#[test]
fn a_cluster_that_does_nothing_for_seconds_stands_still() {
    let mut recipe = with_load_after_the_faults();
    assert_eq!(found::<NOTHING>(&recipe), BTreeSet::new());
    assert_eq!(found::<SLOW_START>(&recipe), ["LIVE-STANDSTILL".into()].into());
    assert_eq!(found::<SLOW_REFUSER>(&recipe), ["LIVE-STANDSTILL".into()].into());
    assert_eq!(found::<SLOW_READER>(&recipe), ["LIVE-STANDSTILL".into()].into());
    // Another node may know more than the one that refuses.
    assert_eq!(found::<ONE_REFUSER>(&recipe), BTreeSet::new());
    // On a bad network, a node may give up again and again.
    let mut bad = recipe.clone();
    bad.config.links.loss = Ratio(1, 10);
    assert_eq!(found::<SLOW_REFUSER>(&bad), BTreeSet::new());
    // There, it also gets twice as many timeouts.
    assert_eq!(found::<SLOW_START>(&bad), BTreeSet::new());
    // Clients that wait for the last phase notice nothing.
    recipe.keeps_asking = false;
    assert_eq!(found::<SLOW_START>(&recipe), BTreeSet::new());
}

#[test]
fn a_request_that_meets_no_other_one_has_no_conflict() {
    let mut checked = recipe().with_health_check();
    assert_eq!(found::<JEALOUS>(&checked), BTreeSet::new());
    checked.one_at_a_time = true;
    assert_eq!(found::<NOTHING>(&checked), BTreeSet::new());
    assert_eq!(found::<JEALOUS>(&checked), ["LIVE-NEEDLESS-REFUSAL".into()].into());
}

#[test]
fn a_failure_of_the_health_check_shrinks_to_the_requests_it_needs() {
    let store = Hosted::<Store<READ_ONLY>>::new("store", JUDGING);
    let effort = Effort { runs: 2_000, threads: 1, alone: true };
    let checked = recipe().with_health_check();
    let shrunk = shrink(&store, &checked, "LIVE-UNAVAILABLE", effort).unwrap();
    assert!(shrunk.minimal);
    let Recipe { operations, health_check, faults, .. } = shrunk.recipe;
    // Each round generates new requests. With so few, it is not certain that each round has a
    // write.
    assert!(operations.is_empty() && health_check.len() < 8 && faults.len() < 3);
}
