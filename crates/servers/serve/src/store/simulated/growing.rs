//! The store with a very active operator: servers join and leave all the time.
//!
//! The package in `crates/servers/serve/units` runs the same with planted bugs.

use std::net::SocketAddr;

use splitbrain_checkers::Judge;
use splitbrain_core::workload::lin_kv::{self, LinKv};
use splitbrain_core::{Context, Effect, ErrorCode, Node, NodeId, RequestId};
use splitbrain_sim::{Config, Detail, Hosted, Judging, Recipe, Run, run};

use super::super::membership::Invitation;
use super::super::node::{Disk, Host, Limits, Message, Store, Timer};
use super::super::{Answer, Request, Write};
use super::{Registers, STARTED, of_register};
use crate::Address;
use crate::store::request::Change;

/// The first three nodes found the cluster. The others have no data, and join later.
const FOUNDERS: u16 = 3;
/// The operator's requests come from this client.
const OPERATOR: u32 = u32::MAX;
/// On average, the operator sends one request in this number of heartbeats.
const SELDOM: u32 = 5;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Growing {
    store: Store,
    requests: u32,
}

fn address(node: NodeId) -> Address {
    SocketAddr::from(([127, 0, 0, 1], node.0 + 1)).into()
}

impl Node for Growing {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = Disk;

    fn start(cx: &mut Context<Self>) -> Self {
        if !Store::knows_members(&cx.disk) {
            let founders = NodeId::all(FOUNDERS);
            let addresses = founders.clone().map(|node| (node, address(node))).collect();
            let (is_new, founders) = (cx.id().0 >= FOUNDERS, founders.collect());
            Store::prepare(&mut cx.disk, Invitation { is_new, founders, addresses });
        }
        Self { store: Store::boot(cx), requests: 0 }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: lin_kv::Request) {
        if self.store.is_removed() || !self.store.members().is_member(cx.id()) {
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not a member");
        }
        self.store.handle_request(cx, id, of_register(&request));
        hide_operator(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.store.handle_message(cx, from, message);
        hide_operator(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        if timer == Timer::Heartbeat && self.store.state().is_leader && cx.choose(SELDOM) == 0 {
            self.operate(cx);
        }
        self.store.handle_timer(cx, timer);
        hide_operator(cx);
    }
}

impl Growing {
    /// Requests a random change. The store refuses those that are impossible.
    fn operate(&mut self, cx: &mut Context<Self>) {
        let mut someone = || {
            let count = u32::try_from(cx.node_count()).unwrap_or(1);
            NodeId(u16::try_from(cx.choose(count)).unwrap_or(0))
        };
        let (node, other) = (someone(), someone());
        let members = self.store.members();
        let change = match cx.choose(8) {
            0 => Change::Cancel,
            1 | 2 if members.count() > 2 => Change::Remove(node),
            3 | 4 => Change::Join(node, address(node), Some(other)),
            _ => Change::Join(node, address(node), None),
        };
        let id = RequestId { client: OPERATOR, sequence: self.requests };
        self.requests += 1;
        self.store.handle_request(cx, id, Request::Write(Write::Members(change)));
    }
}

/// The simulator does not know the operator, and expects no answers for it.
fn hide_operator(cx: &mut Context<Growing>) {
    cx.effects().retain(|effect| match effect {
        Effect::Reply { request, .. } => request.client != OPERATOR,
        _ => true,
    });
}

impl Host for Growing {
    const LIMITS: Limits = Registers::LIMITS;

    fn respond(answer: Answer) -> Result<lin_kv::Response, ErrorCode> {
        Registers::respond(answer)
    }
}

/// Runs the store and its operator in a cluster with faults.
pub(crate) fn world(seed: u64) -> Run {
    let judging = Judging { judge: |history, _| LinKv::judge(history), write: |_| String::new() };
    let store = Hosted::<Growing>::new("store", judging);
    let config = Config { nodes: 7, ..Config::standard() };
    let mut recipe = Recipe::draw("store", "lin-kv", config, seed).with_health_check();
    recipe.faults.retain(|fault| fault.at > STARTED);
    run(&store, &recipe, Detail::Verdict).expect("the recipe is sound")
}

#[test]
fn survives_changes_of_its_members() {
    let (mut changes, mut voters, mut fetched, mut answered) = (0, 0, 0, 0);
    let rounds = super::rounds();
    for seed in 0..30 * rounds {
        let run = world(seed);
        assert_eq!(run.verdict.findings, [], "world {seed}");
        let reached = |name| run.metrics.reached.get(name).copied().unwrap_or(0);
        changes += reached("the members change");
        voters += reached("a new server votes");
        fetched += reached("a state has arrived");
        answered += run.metrics.operations - run.metrics.unknown;
    }
    let [changes, voters, fetched, answered] =
        [changes, voters, fetched, answered].map(|it| it / rounds);
    assert!(changes > 100 && voters > 20, "{changes} changes, {voters} new voters");
    assert!(fetched > 10 && answered > 1_000, "{fetched} states, {answered} answers");
}
