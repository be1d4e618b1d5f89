//! A replicated key-value database that speaks Redis's protocol.
//!
//! One [`Node`] owns all state. Each connection has a task, which turns bytes into events and
//! sends them to the node's bounded inbox. `DESIGN.md` gives an overview.

mod client;
mod codec;
mod config;
mod peer;
mod raft;
mod resp;
mod storage;
mod store;

use std::io;
use std::process::ExitCode;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::sleep;

use crate::config::{Config, USAGE};
use crate::peer::Peers;
use crate::raft::{Event, Inbox, Node};
use crate::storage::Storage;

const INBOX_CAPACITY: usize = 64;
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

#[tokio::main(worker_threads = 2)]
async fn main() -> ExitCode {
    let config = match Config::parse(std::env::args().skip(1)) {
        Ok(config) => config,
        Err(problem) => {
            eprintln!("{problem}\n{USAGE}");
            return ExitCode::FAILURE;
        }
    };

    // After a failed write or sync, only a restart can tell what is on the disk.
    if let Err(error) = serve(&config).await {
        eprintln!("server {} stopped: {error}", config.id);
        return ExitCode::FAILURE;
    }

    ExitCode::SUCCESS
}

async fn serve(config: &Config) -> io::Result<()> {
    let (inbox, events) = mpsc::channel::<Event>(INBOX_CAPACITY);
    let (storage, snapshot) = Storage::open(&config.data)?;

    if let Some(address) = config.peer_listen {
        let listener = TcpListener::bind(address).await?;
        tokio::spawn(accept(listener, inbox.clone(), peer::serve));
    }

    let listener = TcpListener::bind(config.listen).await?;
    tokio::spawn(accept(listener, inbox, client::serve));

    // The node runs on the main thread, which is not one of tokio's workers. It can therefore
    // block on the disk without delaying any connection.
    let peers = Peers::connect(&config.peers);
    Node::new(config.id, peers, storage, snapshot).run(events).await
}

/// Starts a task for each connection. An error in that task only closes its connection.
async fn accept<F>(listener: TcpListener, inbox: Inbox, serve: fn(TcpStream, Inbox) -> F)
where
    F: Future<Output = io::Result<()>> + Send + 'static,
{
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                tokio::spawn(serve(stream, inbox.clone()));
            }
            Err(error) => {
                eprintln!("cannot accept a connection: {error}");
                sleep(ACCEPT_RETRY_DELAY).await;
            }
        }
    }
}
