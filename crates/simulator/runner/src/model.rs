//! A node for the explorer: a cluster that is small enough for a search of all its runs.

use std::sync::OnceLock;

use serde::Deserialize;
use serde_json::Value;
use splitbrain_checkers::Judge;
use splitbrain_core::workload::{Draw, Topology, Workload, read_request};
use splitbrain_core::{Described, History, Key, Node, NodeId, Request, Start, Verdict, ms};
use splitbrain_explore::{Bounds, Budget, Case, Clocks, Model, Order, Shareable, Timers};
use splitbrain_search::grade::{Ask, Runs};
use splitbrain_search::judging;

use crate::error::Result;

/// The cluster in which a node is explored: the table `[explore]` of a `node.toml`, or of a proof
/// in an `exercise.toml`.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SmallCluster {
    /// The number of nodes.
    pub nodes: u16,
    /// The requests of each client; by default, two clients get one each from the workload.
    clients: Option<Vec<Vec<Written>>>,
    /// Whether the cluster is large enough to show every planted bug of the node.
    pub complete: bool,
    /// Whether histories are judged. If not, only the node's own assertions count.
    judged: bool,
    order: Order,
    timers: Timers,
    expiries: Budget,
    losses: Budget,
    duplicates: Budget,
    crashes: Budget,
    partitions: Budget,
    impatience: Budget,
    alike: Budget,
    liars: Vec<NodeId>,
    lies: Budget,
    /// The maximum number of ticks of each clock, for a node that reads its clock.
    ticks: Option<u16>,
    skew: u16,
    /// The clocks in full, in place of `ticks` and `skew`.
    clocks: Option<Clocks>,
    /// For a proof: see [`Runs`].
    states: u64,
    last: bool,
}

/// A request after the node that gets it, `n1: write x=1`, or a table with `node` and `request`.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(try_from = "Value")]
struct Written(Ask);

/// The settings of the explorer that are functions.
#[expect(missing_debug_implementations, reason = "functions have nothing to show")]
pub struct Code<N: Node> {
    /// The judge, in place of the node's own.
    pub judge: Option<JudgeOf<N::Api>>,
    /// Describes a node in a few characters, for scenarios.
    pub sketch: Option<fn(&N) -> String>,
}

type JudgeOf<A> = fn(&History<A>) -> Verdict;

impl<N: Node> Code<N> {
    /// No functions.
    pub const NONE: Self = Self { judge: None, sketch: None };
}

/// The number of clients whose requests come from the workload.
const DRAWN_CLIENTS: u16 = 2;

/// The consistency models that the node of this program promises. The explorer takes its judge as a
/// function, which cannot hold them.
static PROMISES: OnceLock<Vec<String>> = OnceLock::new();

/// The node `N` for the explorer. `promises` and `is_final` are those of its settings.
///
/// # Errors
/// When the workload lacks one of the requests.
///
/// # Panics
/// If another node of this program has made other promises.
pub(crate) fn case<N: Shareable + Node<Api: Judge>>(
    name: &str,
    cluster: &SmallCluster,
    (promises, is_final): (&[&str], bool),
    code: &Code<N>,
    start: Start<N>,
) -> Result<Box<dyn Case>> {
    let own: fn(&History<N::Api>) -> Verdict = match promises {
        _ if is_final => N::Api::judge_final,
        [] => N::Api::judge,
        _ => {
            let known = PROMISES.get_or_init(|| promises.iter().map(|it| (*it).into()).collect());
            assert_eq!(known, promises, "a program can explore only one node");
            |history| (judging().judge)(history, PROMISES.get().map_or(&[], Vec::as_slice))
        }
    };
    let judge = cluster.judged.then_some(code.judge.unwrap_or(own));
    let (nodes, clients, bounds) = (cluster.nodes, cluster.requests::<N::Api>()?, cluster.bounds());
    let sketch = code.sketch;
    let model = move || Model::<N> {
        clients: clients.clone(),
        setup: Some(|node, nodes| N::Api::setup(node, nodes, Topology::Grid)),
        bounds: bounds.clone(),
        judge,
        describe: Some(Described::all),
        write: Some(judging().write),
        sketch: sketch.or(Some(|_| "·".into())),
        ..Model::new(nodes)
    };
    let read =
        |text: &str| splitbrain_checkers::read(text.as_bytes()).map_err(|why| why.to_string());
    let ask: fn(&str) -> Result<Request<N>, String> = read_request::<N::Api>;
    Ok(splitbrain_explore::case(String::from(name).leak(), N::Api::NAME, start, model, read, ask))
}

impl SmallCluster {
    /// The events that may happen.
    pub fn bounds(&self) -> Bounds {
        let Self { order, timers, expiries, losses, duplicates, crashes, alike, lies, .. } = *self;
        let clocks = self.ticks.map(|ticks| Clocks { tick: ms(10), ticks, skew: self.skew });
        Bounds {
            order,
            timers,
            expiries,
            losses,
            duplicates,
            crashes,
            alike,
            lies,
            liars: self.liars.clone(),
            partitions: self.partitions,
            impatience: self.impatience,
            clocks: self.clocks.or(clocks),
            ..Bounds::calm()
        }
    }

    /// Every run of this cluster, as a proof of an exercise.
    pub fn runs(&self) -> Runs {
        let script = |asks: &Vec<Written>| asks.iter().map(|it| it.0.clone()).collect();
        let clients = self.clients.iter().flatten().map(script).collect();
        let Self { nodes, last, states, .. } = *self;
        Runs { nodes, clients, last, bounds: self.bounds(), states }
    }

    /// The number of nodes, of clients, and of the operations of all clients.
    pub fn size(&self) -> (u16, usize, usize) {
        match &self.clients {
            Some(clients) => (self.nodes, clients.len(), clients.iter().map(Vec::len).sum()),
            None => (self.nodes, DRAWN_CLIENTS.into(), DRAWN_CLIENTS.into()),
        }
    }

    fn requests<W: Workload>(&self) -> Result<Vec<Script<W>>, String> {
        let Some(clients) = &self.clients else {
            let drawn = |client: u16| {
                let request = W::generate(Draw::new(Key::new(0), client.into()));
                vec![(NodeId(client % self.nodes.max(1)), request)]
            };
            return Ok((0..DRAWN_CLIENTS).map(drawn).collect());
        };
        clients.iter().map(|asks| asks.iter().map(|it| it.0.read::<W>()).collect()).collect()
    }
}

/// The requests of one client, each with the node that gets it.
type Script<W> = Vec<(NodeId, <W as splitbrain_core::Api>::Request)>;

impl Default for SmallCluster {
    fn default() -> Self {
        let Bounds { order, timers, expiries, losses, duplicates, crashes, alike, lies, .. } =
            Bounds::calm();
        Self {
            nodes: 3,
            clients: None,
            complete: false,
            judged: true,
            order,
            timers,
            expiries,
            losses,
            duplicates,
            crashes,
            alike,
            liars: Vec::new(),
            lies,
            ticks: None,
            skew: 1,
            clocks: None,
            partitions: Bounds::calm().partitions,
            impatience: Bounds::calm().impatience,
            states: 0,
            last: false,
        }
    }
}

impl TryFrom<Value> for Written {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        let Value::String(text) = value else {
            return serde_json::from_value(value).map(Self).map_err(|why| why.to_string());
        };
        let bad = || {
            format!(
                "invalid request {text:?}: expected a node and a request, such as \"n1: write x=1\""
            )
        };
        let (node, request) = text.split_once(": ").ok_or_else(bad)?;
        Ok(Self(Ask { node: node.parse().map_err(|_| bad())?, request: request.into() }))
    }
}
