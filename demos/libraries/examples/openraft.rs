//! openraft in simulated clusters, with an assertion over all disks.

use splitbrain::own::Async;
use splitbrain::settings::{Asking, View};
use splitbrain_libraries::openraft::Server;

fn test() -> splitbrain::Test<Async<Server>> {
    let test = splitbrain::Test::new().named("openraft").clients(Asking::FindLeader);
    test.always("a majority has each applied entry", applied_entries_are_safe)
}

fn applied_entries_are_safe(nodes: &[View<'_, Async<Server>>]) {
    for node in nodes {
        let Some(server) = node.state().and_then(Async::node) else { continue };
        let Some(entry) = server.1.machine.lock().unwrap().0.0 else { continue };
        let has_it = |other: &&View<'_, Async<Server>>| {
            other.disk().synced().log.get(&entry.index).is_some_and(|it| it.log_id == entry)
        };
        let (copies, all) = (nodes.iter().filter(has_it).count(), nodes.len());
        let (id, index, term) = (node.id(), entry.index, entry.leader_id.term);
        assert!(
            copies > all / 2,
            "{id} has applied entry {index} of term {term}, which is on {copies} of {all} disks"
        );
    }
}

fn main() -> std::process::ExitCode {
    test().main_opaque()
}

#[test]
fn it_passes() {
    test().run().assert_valid();
}

#[test]
fn its_runs_repeat() {
    test().repeat().assert_valid();
}
