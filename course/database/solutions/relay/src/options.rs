//! The command line.

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};

pub struct Options {
    pub listen: SocketAddr,
    pub data: PathBuf,
    pub id: u64,
    pub peer_listen: Option<SocketAddr>,
    /// The addresses of servers 1, 2 and 3, or nothing if this server is alone.
    pub peers: Vec<SocketAddr>,
}

impl Options {
    pub fn parse(mut arguments: impl Iterator<Item = String>) -> Result<Self> {
        let mut listen = None;
        let mut data = None;
        let mut id = 1;
        let mut peer_listen = None;
        let mut peers = Vec::new();

        while let Some(name) = arguments.next() {
            let value = arguments.next().with_context(|| format!("{name} needs a value"))?;
            let invalid = || format!("invalid {name}: {value}");

            match name.as_str() {
                "--listen" => listen = Some(value.parse().with_context(invalid)?),
                "--data" => data = Some(PathBuf::from(value)),
                "--id" => id = value.parse().with_context(invalid)?,
                "--peer-listen" => peer_listen = Some(value.parse().with_context(invalid)?),
                "--peers" => {
                    let addresses: Result<_, _> = value.split(',').map(str::parse).collect();
                    peers = addresses.with_context(invalid)?;
                }
                _ => bail!("unknown option {name}"),
            }
        }

        let listen = listen.context("--listen is required")?;
        let data = data.context("--data is required")?;
        let options = Self { listen, data, id, peer_listen, peers };

        let has_peers = !options.peers.is_empty();
        ensure!(has_peers == peer_listen.is_some(), "--peers and --peer-listen go together");
        ensure!(options.voters().contains(&id), "--id must be a position in --peers");

        Ok(options)
    }

    /// The IDs of all servers, including this one.
    pub fn voters(&self) -> Vec<u64> {
        let servers = self.peers.len().max(1) as u64;
        (1..=servers).collect()
    }
}
