//! A known result, repeated on the simulator's bandwidth: the time of an all-reduce in a ring.
//!
//! RULES       [nccltests AllReduce] n machines with the bandwidth B need at least (S/B) · 2(n−1)/n
//!             to sum S bytes.
//! CAVEATS     The simulator sends a message whole before it receives it. So a chunk travels in
//!             packets here; in one piece, it takes twice as long.

use splitbrain_core::workload::echo::{Echo, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId};
use splitbrain_sim::deployment::{Deployment, Part};
use splitbrain_sim::{Config, Detail, Latency, Links, Variety, draw_deployed, run};

/// The vector has 1 MiB, and a machine sends it in 100 ms.
const NUMBERS: usize = 1 << 17;
const BANDWIDTH: u64 = 10 << 20;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Member {
    vector: Vec<u64>,
    /// How many of its numbers are complete sums.
    complete: usize,
}

impl Node for Member {
    type Api = Echo;
    /// The number of the hop, a place in the vector, and the numbers from there on.
    type Message = (usize, usize, Vec<u64>);
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let vector: Vec<u64> = (0..NUMBERS as u64).map(|at| at << cx.id().0).collect();
        let chunk = NUMBERS / cx.node_count();
        let packet = chunk / usize::try_from(cx.parameter("packets", 1)).unwrap();
        for at in (0..chunk).step_by(packet) {
            let at = cx.id().index() * chunk + at;
            cx.send(next(cx), (1, at, vector[at..at + packet].into()));
        }
        Self { vector, complete: 0 }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Echo { echo } = request;
        cx.reply(id, Response::EchoOk { echo });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, (hop, at, theirs): Self::Message) {
        let (nodes, mine) = (cx.node_count(), &mut self.vector[at..at + theirs.len()]);
        for (mine, theirs) in mine.iter_mut().zip(theirs) {
            *mine = if hop < nodes { *mine + theirs } else { theirs };
        }
        if hop < 2 * (nodes - 1) {
            cx.send(next(cx), (hop + 1, at, mine.into()));
        }
        if hop >= nodes - 1 {
            self.complete += mine.len();
        }
        if self.complete == NUMBERS {
            let is_right = (0..).zip(&self.vector).all(|(at, sum)| *sum == (at << nodes) - at);
            cx.always(is_right, "each element must be the sum across all nodes");
            let now = cx.now();
            cx.count("done-us", now.as_nanos() / 1_000);
        }
    }
}

fn next(cx: &Context<Member>) -> NodeId {
    cx.peers().find(|peer| *peer > cx.id()).unwrap_or(NodeId(0))
}

/// The microseconds until all nodes have the sum.
fn measure(nodes: u16, packets: u64) -> u64 {
    let mut ring = Deployment::default().part(Part::new("ring", nodes));
    (ring.machines.bandwidth, ring.machines.queue_bytes) = (Some(BANDWIDTH), 1 << 20);
    let ring = ring.parameter("packets", packets);
    let links = Links::perfect(Latency::Constant(50_000));
    let config = Config { links, operations: 0, ..Config::standard().calm() };
    let subject = splitbrain::subject::<Member>("ring");
    let recipe = draw_deployed(&subject, &ring, Variety::None, &config, 0).unwrap();
    let run = run(&subject, &recipe, Detail::Verdict).unwrap();
    assert_eq!(run.verdict.findings, []);
    let mut times = run.measures.unwrap().tally(None).counts;
    times.retain(|(name, _), _| name == "done-us");
    assert_eq!(times.len(), usize::from(nodes));
    times.into_values().max().unwrap()
}

#[test]
#[expect(clippy::print_stdout, reason = "the guide quotes these figures")]
fn a_ring_takes_at_most_a_tenth_longer_than_the_formula_says() {
    for nodes in [2, 4, 8, 16] {
        let expected = 100_000 * 2 * u64::from(nodes - 1) / u64::from(nodes);
        let ours = measure(nodes, 16);
        println!("{nodes} nodes: {ours} µs, expected {expected}");
        assert!((expected..=expected * 11 / 10).contains(&ours));
    }
}

#[test]
fn whole_chunks_take_twice_as_long() {
    assert!((300_000..303_000).contains(&measure(4, 1)));
}
