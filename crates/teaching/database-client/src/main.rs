//! The clients that test a learner's own database, and the checks that judge what they saw.
//!
//! These run on simulated machines beside the learner's servers, as described in
//! `course/database/milestones.toml`. They only use the standard library, so that one quick call of
//! `rustc` builds them.
//!
//! Read `resp` first, then `visitor`, which is the client of most tests.

#![expect(
    clippy::disallowed_methods,
    reason = "this program uses real sockets and clocks, which the simulator intercepts"
)]
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "its output is its result")]

mod availability;
mod benchmark;
mod history;
mod memory;
mod meter;
mod protocol;
mod random;
mod resident;
mod resp;
mod rude;
mod session;
mod values;
mod visitor;

use std::net::SocketAddr;
use std::process::ExitCode;

use visitor::{Visitor, Workload};

/// An error is a sentence for the learner.
type Result<T = (), E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

const USAGE: &str = "splitbrain starts this program; run 'splitbrain check' instead";

fn main() -> ExitCode {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let arguments = Vec::from_iter(arguments.iter().map(String::as_str));

    match run(&arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: &[&str]) -> Result {
    match arguments {
        ["visit", "resident", index, _, servers @ ..] => {
            resident::run(index.parse()?, &addresses(servers)?);
            Ok(())
        }
        ["visit", workload, index, seed, servers @ ..] => {
            let workload = Workload::named(workload).ok_or(USAGE)?;
            Visitor::new(workload, index.parse()?, seed.parse()?, &addresses(servers)?).run();
            Ok(())
        }
        ["protocol", server] => protocol::test(server.parse()?).map(|()| history::finish()),
        ["count", server] => protocol::count(server.parse()?),
        ["never-read", server] => rude::never_read(server.parse()?).map(|()| history::finish()),
        ["flood", servers @ ..] => addresses(servers).map(|servers| rude::flood(&servers)),
        ["meter", name, data, command @ ..] => meter::run(name, data.as_ref(), command),
        ["check-limits", servers] => meter::check(servers.parse()?),
        ["check-available", servers] => availability::check(&history::read()?, servers.parse()?),
        ["check-finished", _] => history::check_finished(),
        ["check-throughput", servers] => {
            availability::check_throughput(&history::read()?, servers.parse()?)
        }
        ["benchmark", protocol, servers @ ..] => benchmark::measure(protocol, addresses(servers)?),
        ["benchmark-wait", protocol, servers @ ..] => {
            benchmark::wait_for_write(protocol, &addresses(servers)?)
        }
        ["benchmark-method"] => {
            benchmark::print_method();
            Ok(())
        }
        _ => Err(USAGE.into()),
    }
}

fn addresses(texts: &[&str]) -> Result<Vec<SocketAddr>> {
    if texts.is_empty() {
        return Err(USAGE.into());
    }
    Ok(texts.iter().map(|text| text.parse()).collect::<Result<_, _>>()?)
}
