//! Follows a cluster of miners, and reports its blocks, forks and payments.
//!
//! The miners run in demo mode, where they can be polled for the block tree that `show_shapes`
//! describes. Confirmed payments come from ordinary reads. A state that lasts for less than one
//! polling interval may be missed.

mod chain_log;

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use splitbrain_core::workload::ledger::Response;
use splitbrain_core::{NodeId, Shape};

use chain_log::{ChainLog, Snapshot};

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_secs(1);
const RESPONSE_MAX: u64 = 16 << 20;

pub(crate) struct Miners {
    miners: Vec<Miner>,
    log: ChainLog,
}

struct Miner {
    address: SocketAddr,
    connection: Option<BufReader<TcpStream>>,
}

#[derive(Deserialize)]
struct ShapesOk {
    shapes: Vec<Shape>,
    connected: bool,
}

impl Miners {
    pub(crate) fn new(addresses: &[SocketAddr]) -> Self {
        let miners = addresses.iter().map(|&address| Miner { address, connection: None });
        Self { miners: miners.collect(), log: ChainLog::default() }
    }

    /// Describes what has changed since the last call. Skips miners that don't respond.
    pub(crate) fn poll(&mut self) -> Vec<String> {
        let miners = NodeId::all(u16::MAX).zip(&mut self.miners);
        let snapshots = miners.filter_map(|(node, miner)| Some((node, miner.snapshot()?)));
        snapshots.flat_map(|(node, snapshot)| self.log.update(node, snapshot)).collect()
    }
}

impl Miner {
    fn snapshot(&mut self) -> Option<Snapshot> {
        // Reading first ensures that a payment is never reported before its block.
        let payments = match self.request("read") {
            Ok(Response::ReadOk { payments }) => Some(payments.into_iter().collect()),
            _ => None,
        };
        let ShapesOk { shapes, connected } = self.request("shapes").ok()?;
        let tree = shapes.into_iter().find_map(|shape| match shape {
            Shape::Tree { blocks, head, .. } => Some((blocks, head)),
            _ => None,
        });
        let (blocks, head) = tree.unzip();
        Some(Snapshot { blocks: blocks.unwrap_or_default(), head, payments, connected })
    }

    /// Drops the connection on failure, so that a late response isn't mistaken for the next one.
    fn request<T: DeserializeOwned>(&mut self, kind: &str) -> io::Result<T> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => BufReader::new(TcpStream::connect_timeout(&self.address, TIMEOUT)?),
        };
        connection.get_ref().set_read_timeout(Some(TIMEOUT))?;
        connection.get_mut().write_all(format!("{{\"type\":\"{kind}\"}}\n").as_bytes())?;
        let mut line = String::new();
        connection.by_ref().take(RESPONSE_MAX).read_line(&mut line)?;
        let response = serde_json::from_str(&line)?;
        self.connection = Some(connection);
        Ok(response)
    }
}
