//! Tests that a finding names the last event that made its answer wrong.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use std::collections::BTreeSet;

use splitbrain_core::workload::g_set::{GSet, Request, Response};
use splitbrain_core::{
    Context, EventKind, Finding, History, Node, NodeId, OperationId, RequestId, Time, Verdict, ms,
};
use splitbrain_sim::{Config, Detail, Hosted, Judging, Latency, Links, Planned, Recipe, run};

/// Reports each acknowledged element that the last read lacks.
fn judge(history: &History<GSet>) -> Verdict {
    let mut verdict = Verdict::default();
    let (Some(read), adds) = (history.operations.last(), history.operations.iter()) else {
        return verdict;
    };
    let Some(Response::ReadOk { value }) = read.response() else { return verdict };
    for (at, add) in (0..).zip(adds) {
        if let Request::Add { element } = &add.request
            && add.response().is_some()
            && !value.contains(element)
        {
            let last = OperationId(u32::try_from(history.operations.len()).unwrap() - 1);
            let finding = Finding::new("SET-LOST", format!("{element} is lost"));
            verdict.findings.push(finding.operations([OperationId(at), last]));
        }
    }
    verdict
}

const JUDGING: Judging<GSet> =
    Judging { judge: |history, _| judge(history), write: |_| String::new() };

fn planned(at: u64, request: &Request) -> Planned {
    Planned {
        at: Time::ZERO + ms(at),
        client: 0,
        node: NodeId(0),
        index: 0,
        last: false,
        request: Some(serde_json::to_value(request).unwrap()),
    }
}

/// Adds 5 and 6 at n1, and reads there at the end.
fn recipe() -> Recipe {
    let config = Config {
        nodes: 2,
        clients: 1,
        operations: 0,
        links: Links::perfect(Latency::Constant(1_000_000)),
        ..Config::standard().calm()
    };
    let mut recipe = Recipe::draw("test", "g-set", config, 1);
    let add = |element| Request::Add { element };
    recipe.operations =
        vec![planned(10, &add(5)), planned(20, &add(6)), planned(900, &Request::Read)];
    recipe
}

/// n1 has the set. At 200 ms, n2 replaces it by an older one. If `IS_LATE`, only the last read is
/// wrong.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Forgetful<const IS_LATE: bool>(BTreeSet<u64>);

impl<const IS_LATE: bool> Node for Forgetful<IS_LATE> {
    type Api = GSet;
    type Message = BTreeSet<u64>;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer((), ms(200));
        Self(BTreeSet::new())
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { element } => {
                self.0.insert(element);
                cx.reply(id, Response::AddOk);
            }
            Request::Read if IS_LATE && cx.now() > Time::ZERO + ms(800) => {
                cx.reply(id, Response::ReadOk { value: Vec::new() });
            }
            Request::Read => {
                let value = self.0.iter().copied().collect();
                cx.reply(id, Response::ReadOk { value });
            }
        }
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, old: BTreeSet<u64>) {
        self.0 = old;
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        if cx.id() == NodeId(1) && !IS_LATE {
            cx.send(NodeId(0), BTreeSet::from([6]));
        }
    }
}

fn tested<const IS_LATE: bool>() -> (Finding, splitbrain_core::Trace) {
    let subject = Hosted::<Forgetful<IS_LATE>>::new("test", JUDGING);
    let run = run(&subject, &recipe(), Detail::Full).unwrap();
    (run.verdict.findings[0].clone(), run.trace.unwrap())
}

#[test]
fn the_message_that_replaced_the_value_is_the_turning_point() {
    let (finding, trace) = tested::<false>();
    let found = finding.turning_point.unwrap();
    let event = &trace.events[found.event.index()];
    assert!(matches!(event.kind, EventKind::Deliver { from: 1, .. }), "{event:?}");
    assert_eq!((event.lane, event.at), (0, Time::ZERO + ms(201)));
    assert_eq!((&*found.before, &*found.after), ("{5 6}", "{6}"));
}

#[test]
fn an_answer_that_became_wrong_only_when_it_was_given_has_none() {
    assert_eq!(tested::<true>().0.turning_point, None);
}
