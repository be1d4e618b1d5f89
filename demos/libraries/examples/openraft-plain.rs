//! openraft in simulated clusters, without the assertion of openraft.rs.

use splitbrain::own::Async;
use splitbrain::settings::Asking;
use splitbrain_libraries::openraft::Server;

fn main() -> std::process::ExitCode {
    let test = splitbrain::Test::<Async<Server>>::new().named("openraft");
    test.clients(Asking::FindLeader).main_opaque()
}
