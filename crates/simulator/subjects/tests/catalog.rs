//! What programs get from this crate and from `CATALOG` is what the folders in `nodes/` say.

use splitbrain_algorithms::echo::Echo;
use splitbrain_algorithms::{CATALOG, promises};
use splitbrain_core::Node;
use splitbrain_core::workload::Workload;
use splitbrain_sim::{Detail, Subject, Variety, draw_world, run};
use splitbrain_subjects::{erased, subject};

#[test]
fn the_catalog_agrees_with_the_descriptions() {
    macro_rules! workloads {
        ($($name:literal => $node:ty;)*) => { [$(<$node as Node>::Api::NAME),*] };
    }
    assert!(CATALOG.len() >= 44, "the 44 nodes of 0.1.0 stay");
    for (entry, workload) in CATALOG.iter().zip(splitbrain_algorithms::for_each_node!(workloads)) {
        let name = splitbrain_builder::current_name(entry.name, Some(workload));
        let node = splitbrain_builder::find(&name).unwrap().unwrap();
        assert_eq!((entry.summary, entry.source), (&*node.summary, &*node.source));
        assert_eq!(
            (entry.breaks, workload),
            (&*node.breaks.iter().map(String::as_str).collect::<Vec<_>>(), &*node.workload)
        );
    }
    assert_eq!(promises("read-committed/mine"), ["read-committed"]);
    assert_eq!(promises("sequencer"), [""; 0]);
}

#[test]
fn a_node_gets_the_settings_of_its_name_with_and_without_its_type() {
    let digest = |node: &dyn Subject| {
        let recipe = draw_world(node, Variety::Mixed, &node.usual(), 1).unwrap();
        run(node, &recipe, Detail::Verdict).unwrap().digest
    };
    for (name, nodes, is_steady) in [("mine", 0, false), ("pbft", 4, false), ("raft/mine", 0, true)]
    {
        let (typed, erased) = (subject::<Echo>(name), erased::<Echo>(name));
        assert_eq!((typed.usual().nodes, typed.tolerance().steady_leader), (nodes, is_steady));
        assert_eq!(digest(&*typed), digest(&*erased));
    }
}
