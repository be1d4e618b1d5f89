//! A real server that runs the same node as the simulator, using sockets, files and clocks.
//!
//! One thread owns the node and reads its inputs from a single queue. Each socket has its own
//! thread, so a slow client or peer only blocks that thread.
//!
//! 1. The node's thread only blocks on its input queue and on the disk.
//! 2. All queues and lengths are bounded, as is the number of connections.
//! 3. There is no graceful shutdown, so it is safe to kill the server at any time.
//!
//! The server has no authentication or encryption, and it trusts its peers.
//!
//! Start with `server/engine.rs`, followed by `storage.rs`, `peers.rs`, `clients.rs`, `resp.rs` and
//! `commands.rs`.

mod clients;
mod commands;
mod engine;
mod files;
mod input;
mod listener;
mod options;
mod peers;
mod resp;
mod storage;
mod timers;

use std::io;
use std::process::ExitCode;
use std::sync::mpsc::sync_channel;

use engine::Engine;
use options::{Options, USAGE};

pub fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(2).collect();
    if arguments.iter().any(|arg| arg == "--help") {
        println!("{USAGE}");
    } else if let Err(error) = serve(&arguments) {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn serve(arguments: &[String]) -> io::Result<()> {
    let options = Options::parse(arguments).map_err(io::Error::other)?;
    let with_path = |error| io::Error::other(format!("{}: {error}", options.data.display()));
    let engine = Engine::start(&options).map_err(with_path)?;
    let (inbox, inputs) = sync_channel(input::INBOX_CAPACITY);
    if let Some(address) = options.peer_listen {
        listener::start(address, peers::receive, b"", inbox.clone())?;
    }
    listener::start(options.listen, clients::serve, b"-ERR too many clients\r\n", inbox)?;
    eprintln!("{} is listening on {}", options.id, options.listen);
    // A failed write leaves the disk in an unknown state, so exit and recover on the next start.
    engine.run(&inputs).map_err(with_path)
}
