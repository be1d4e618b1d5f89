//! Counts the messages that PBFT sends per request: `cargo example votes`.
//!
//! PBFT's nodes send their votes to every other node. To measure the cost, this example runs three
//! cluster sizes on a lossless network. The counts differ from the paper's, which exclude
//! checkpoints. In addition, the client here is one of the nodes, so some messages stay local.

#![expect(clippy::print_stdout, reason = "the table is for people")]

use splitbrain_algorithms::pbft::Pbft;
use splitbrain_sim::{Config, Detail, Hosted, Metrics, Recipe, Subject, run};

/// The number of runs per cluster size.
const WORLDS: u64 = 10;

fn main() {
    println!("nodes  messages/request  in the paper");
    for nodes in [4, 7, 10] {
        let config = Config { nodes, clients: nodes, ..Config::standard().calm() };
        let node = Hosted::<Pbft>::new("pbft", splitbrain::judging());
        let mut metrics = Metrics::default();
        for seed in 0..WORLDS {
            let recipe = Recipe::draw(node.name(), node.workload(), config.clone(), seed);
            let run = run(&node, &recipe, Detail::Verdict).expect("the recipe is sound");
            assert!(run.verdict.findings.is_empty(), "seed {seed}");
            metrics.add(&run.metrics);
        }
        let tenths = metrics.messages * 10 / metrics.operations;
        println!("{nodes:5}  {:14}.{}  {:12}", tenths / 10, tenths % 10, paper(nodes));
    }
}

/// Counts the request, pre-prepare, prepare, commit and reply messages for one request [pbft §4.2].
const fn paper(nodes: u16) -> u16 {
    let others = nodes - 1;
    1 + others + others * others + nodes * others + nodes
}
