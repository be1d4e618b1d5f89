//! A simulated node with an outbox: its story must cite the lines that decide.

use std::collections::BTreeSet;

use splitbrain_core::workload::g_set::{GSet, Request, Response};
use splitbrain_core::{
    Context, DiskLoss, Fault, Injection, Moment, Node, NodeId, RequestId, Target, Time, Verdict,
    ms, story,
};
use splitbrain_report::{Story, StoryLine, evidence};
use splitbrain_sim::{
    Config, Detail, Effort, Hosted, Judging, Latency, Links, Planned, Recipe, run, shrink,
};

/// Gives each element the next free place, and tells its peers in batches.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Hasty {
    known: BTreeSet<u64>,
    outbox: Vec<(NodeId, u64)>,
}

impl Node for Hasty {
    type Api = GSet;
    type Message = Option<u64>;
    type Timer = ();
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self::default()
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Add { element } = request else { return };
        self.known.insert(element);
        if cx.id() == NodeId(0) {
            story::decided(|| format!("gives {element} a place")); // decides
        }
        cx.agree("one order: {value} is at {subject}", self.known.len() as u64, element);
        cx.always(element != 7, "no seven"); // asserts
        for peer in cx.peers() {
            self.post(peer, element); // queues
        }
        cx.set_timer((), ms(1));
        cx.reply(id, Response::AddOk);
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, element: Option<u64>) {
        self.known.extend(element);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        self.outbox.drain(..).for_each(|(to, element)| cx.send(to, Some(element)));
    }
}

impl Hasty {
    #[track_caller]
    fn post(&mut self, to: NodeId, element: u64) {
        story::queued(to, &element);
        self.outbox.push((to, element));
    }
}

fn hasty() -> Hosted<Hasty> {
    Hosted::new("hasty", Judging { judge: |_, _| Verdict::NOTHING, write: |_| String::new() })
}

/// n2 is down while n1 adds 5, and then adds 6.
fn recipe() -> Recipe {
    let links = Links::perfect(Latency::Constant(1_000_000));
    let config = Config { nodes: 2, clients: 2, operations: 0, links, ..Config::standard().calm() };
    let mut recipe = Recipe::draw("hasty", "g-set", config, 1);
    let add = |at, client, node, element| {
        let request = serde_json::to_value(Request::Add { element }).ok();
        Planned {
            at: Time::ZERO + ms(at),
            client,
            node: NodeId(node),
            index: 0,
            last: false,
            request,
        }
    };
    recipe.operations = vec![add(20, 0, 0, 5), add(40, 1, 1, 6)];
    let fault = Fault::Crash {
        target: Target::Node(NodeId(1)),
        moment: Moment::Now,
        disk: DiskLoss::LoseAll,
    };
    recipe.faults = vec![Injection { at: Time::ZERO + ms(10), lasts: ms(20), fault }];
    recipe
}

/// The comment in the line of this file that a story cites.
fn cited(line: &StoryLine) -> Option<&'static str> {
    let number: usize = line.source.as_ref()?.rsplit(':').next()?.parse().ok()?;
    Some(include_str!("decisions.rs").lines().nth(number - 1)?.split_once("// ")?.1)
}

#[test]
fn decisions_and_queued_messages_cite_their_lines() {
    let recipe = recipe();
    let told = run(&hasty(), &recipe, Detail::Full).unwrap();
    let story = Story::whole(&evidence(told.trace.as_ref().unwrap(), &told.verdict, &recipe));
    let line = |comment| {
        story
            .lines
            .iter()
            .find(|it| cited(it) == Some(comment))
            .unwrap_or_else(|| panic!("no line {comment}: {story:#?}"))
    };
    assert!(line("decides").says.starts_with("n1 gives 5 a place"));
    assert_eq!(line("queues").sentence, "Some(5) from n1 reaches n2 while that node is down");
    assert_eq!(told.digest, run(&hasty(), &recipe, Detail::Verdict).unwrap().digest);
    story::decided(|| unreachable!("nobody listens outside a story"));
}

#[test]
fn a_broken_rule_cites_its_assertion() {
    let mut recipe = recipe();
    recipe.operations.remove(0);
    recipe.operations[0].request = serde_json::to_value(Request::Add { element: 7 }).ok();
    let told = run(&hasty(), &recipe, Detail::Full).unwrap();
    let story = Story::tell(&evidence(told.trace.as_ref().unwrap(), &told.verdict, &recipe), 1);
    assert_eq!(cited(&story.lines[0]), Some("asserts"), "{story:?}");
}

#[test]
fn a_crash_that_only_hides_news_shrinks_to_a_race() {
    let effort = Effort { runs: 500, ..Effort::NONE };
    let shrunk = shrink(&hasty(), &recipe(), "ALWAYS-VIOLATED", effort).unwrap();
    assert_eq!((shrunk.recipe.operations.len(), shrunk.recipe.faults), (2, Vec::new()));
}
