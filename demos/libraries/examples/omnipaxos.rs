//! omnipaxos in simulated clusters. It expects TCP.

use splitbrain::settings::{Asking, Delivery};
use splitbrain_libraries::omnipaxos::Server;

fn test() -> splitbrain::Test<Server> {
    // The library refuses a cluster of one.
    let test = splitbrain::Test::new().named("omnipaxos").nodes(5);
    test.links(Delivery::Connections).clients(Asking::FindLeader)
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
