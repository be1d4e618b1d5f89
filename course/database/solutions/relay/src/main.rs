//! A replicated key-value database that speaks Redis's protocol.
//!
//! One thread runs every task. A `client` task serves each client's connection, and `transport`
//! tasks serve those between the servers. They all feed one `node` task, which owns Raft and the
//! `storage`, so nothing needs a lock.

mod client;
mod command;
mod log;
mod node;
mod options;
mod resp;
mod storage;
mod transport;

use anyhow::{Context, Result};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

use crate::node::Node;
use crate::options::Options;
use crate::storage::Storage;
use crate::transport::Transport;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let options = Options::parse(std::env::args().skip(1))?;
    let storage = Storage::open(&options.data, options.voters()).context("cannot open --data")?;
    let (inbox, events) = mpsc::channel(node::MAX_BATCH);

    if let Some(address) = options.peer_listen {
        let peers = TcpListener::bind(address).await.context("cannot bind --peer-listen")?;
        tokio::spawn(transport::listen(peers, inbox.clone()));
    }

    let clients = TcpListener::bind(options.listen).await.context("cannot bind --listen")?;
    tokio::spawn(client::listen(clients, inbox));

    let transport = Transport::connect(options.id, &options.peers);
    Node::new(options.id, storage, transport)?.run(events).await
}
