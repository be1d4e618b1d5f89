//! The `main` function for a standalone store, which starts or benchmarks a local cluster.

use std::io::{self, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::ExitCode;
use std::thread::sleep;

use splitbrain_core::ms;

use super::bench;
use super::servers::Servers;

const USAGE: &str = "\
usage: cargo run --release -- [--port 7001] [--data data]   start the store on this machine
       cargo run --release -- bench [--seconds 5]           benchmark it
       cargo run --release -- serve OPTIONS                 run one server manually";

/// The offset from a server's client port to its peer port.
const PEER_PORTS: u16 = 100;

/// Starts three servers and restarts any that exit. With the `bench` argument, benchmarks them
/// instead.
///
/// The log type `L` and node type `N` are unused here. They match the signature of the simulator's
/// `main`.
pub fn main<L, N>() -> ExitCode {
    launch(3)
}

/// Like [`main`], but starts only one server.
pub fn single_server<L, N>() -> ExitCode {
    launch(1)
}

fn launch(count: u16) -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match run(count, &arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            _ = writeln!(io::stderr(), "error: {why}");
            ExitCode::FAILURE
        }
    }
}

fn run(count: u16, arguments: &[String]) -> io::Result<()> {
    let is_bench = arguments.first().is_some_and(|word| word == "bench");
    let (mut port, mut data, mut seconds) = (7001, PathBuf::from("data"), 5);
    let number = |option: &str, text: &str, most: u16| {
        let why = || io::Error::other(format!("{option} takes a number from 1 to {most}"));
        text.parse().ok().filter(|number| (1..=most).contains(number)).ok_or_else(why)
    };
    for pair in arguments[usize::from(is_bench)..].chunks(2) {
        match (pair[0].as_str(), pair.get(1), is_bench) {
            ("--help" | "-h", ..) => return writeln!(io::stdout(), "{USAGE}"),
            ("--port", Some(text), false) => port = number("--port", text, 65_000)?,
            ("--data", Some(folder), false) => data = folder.into(),
            ("--seconds", Some(text), true) => seconds = number("--seconds", text, 600)?,
            _ => {
                return Err(io::Error::other(format!(
                    "invalid arguments {:?}\n{USAGE}",
                    pair.join(" ")
                )));
            }
        }
    }
    if is_bench { bench::run(count, seconds) } else { cluster(count, port, data) }
}

#[expect(clippy::disallowed_methods, reason = "real servers run in real time")]
fn cluster(count: u16, port: u16, data: PathBuf) -> io::Result<()> {
    let address = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let addresses =
        (port..port + count).map(|it| [address(it), address(it + PEER_PORTS)]).collect();
    let mut servers = Servers { addresses, data, is_quiet: false, children: Vec::new() };
    servers.start()?;
    let mut out = io::stdout();
    writeln!(out, "The store is running, with its data in {}:", servers.data.display())?;
    for (at, (child, [address, _])) in (1..).zip(servers.children.iter().zip(&servers.addresses)) {
        writeln!(out, "  n{at}  redis-cli -p {}   process {}", address.port(), child.id())?;
    }
    writeln!(out, "If you kill a server, it restarts automatically. Press Ctrl-C to stop.")?;
    loop {
        sleep(ms(200));
        if let Some(at) = servers.ended()? {
            writeln!(out, "n{} exited and will restart in five seconds", at + 1)?;
            sleep(ms(5_000));
            servers.children[at] = servers.spawn(at)?;
            writeln!(out, "n{} restarted as process {}", at + 1, servers.children[at].id())?;
        }
    }
}
