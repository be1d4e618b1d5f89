//! Tests of nodes that can start in several ways, or not at all.

use splitbrain_core::workload::echo::{Echo, Request};
use splitbrain_core::{Context, Node, NodeId, RequestId};
use splitbrain_explore::{Model, Property, Replay, Scenario, case, replay};

/// A node that is ready from the start, or never.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Coin {
    is_ready: bool,
}

impl Node for Coin {
    type Api = Echo;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        Self { is_ready: cx.choose(2) == 0 }
    }

    fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, _: Request) {}
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
}

#[test]
fn a_counterexample_without_steps_names_its_first_state() {
    let model = || {
        let ready = Property::eventually("it is ready", |view| {
            view.nodes.iter().flatten().all(|node: &&Coin| node.is_ready)
        });
        Model { properties: vec![ready], ..Model::new(1) }
    };
    let found = model().run().unwrap().counterexample.unwrap();
    assert_eq!(found.steps[0], "begin 2", "the first start makes it ready");
    assert_eq!(replay(model(), &found.steps), Ok(Replay::Fails(Box::new(found))));
}

/// A node that panics when it starts.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Broken;

impl Node for Broken {
    type Api = Echo;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        panic!("no configuration")
    }

    fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, _: Request) {}
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
}

#[test]
fn a_scenario_reports_a_node_that_cannot_start() {
    let read = |_: &str| Err("there is no history".to_owned());
    let request = |text: &str| Ok(Request::Echo { echo: text.into() });
    let broken = case("broken", "echo", Broken::start, || Model::<Broken>::new(1), read, request);
    let scenario = Scenario::parse("A start\n\nnode: broken\nnodes: 1\n\n  settle").unwrap();
    let played = broken.play(&scenario).unwrap();
    assert_eq!(played.findings[0].id, "NODE-PANIC", "{:?}", played.findings);
}

/// A node that reports its own number as the number of the cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Founder;

impl Node for Founder {
    type Api = Echo;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.agree("one cluster", 0, cx.id().0.into());
        Self
    }

    fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, _: Request) {}
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
}

#[test]
fn nodes_must_agree_on_what_they_report_in_their_first_start() {
    assert!(Model::<Founder>::new(1).run().unwrap().counterexample.is_none());
    let found = Model::<Founder>::new(2).run().unwrap().counterexample.unwrap();
    assert!(found.finding.sentence.starts_with("n2 breaks \"one cluster\""), "{found:?}");
}
