//! raft-rs in simulated clusters.

use splitbrain::settings::Asking;
use splitbrain_libraries::raft_rs::Server;

fn test() -> splitbrain::Test<Server> {
    let test = splitbrain::Test::new().named("raft-rs").clients(Asking::FindLeader);
    test.draws("kept-entries", 1..=40)
}

fn main() -> std::process::ExitCode {
    test().main_opaque()
}

#[test]
fn it_passes_with_snapshots_and_changes_of_members() {
    let simulated = test().seeds(0..200).coverage().run();
    simulated.assert_valid();
    let text = simulated.to_string();
    assert!(text.contains("sends a snapshot") && text.contains("changes the members"), "{text}");
}

#[test]
fn its_runs_repeat() {
    test().repeat().assert_valid();
}
