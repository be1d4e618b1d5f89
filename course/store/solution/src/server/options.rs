//! Parses the command-line options.

use std::collections::BTreeMap;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;

use splitbrain::NodeId;
use splitbrain::store::host::Place;

pub const USAGE: &str = "usage: store serve [OPTIONS]

  --id NAME              this machine [default: n1]
  --listen ADDRESS       where clients connect [default: 127.0.0.1:7001]
  --peers LIST           all machines: n1=ADDRESS,n2=... [default: only n1]
  --peer-listen ADDRESS  where peers connect [default: as in --peers]
  --members LIST         the initial members: n1,n2,n3 [default: all machines]
  --data DIR             the data directory [default: data/NAME]";

pub struct Options {
    pub id: NodeId,
    pub place: Place,
    pub listen: SocketAddr,
    pub peer_listen: Option<SocketAddr>,
    /// The other machines.
    pub peers: BTreeMap<NodeId, SocketAddr>,
    pub data: PathBuf,
}

impl Options {
    pub fn parse(arguments: &[String]) -> Result<Self, String> {
        let (mut id, mut listen) = (NodeId(0), address("127.0.0.1:7001")?);
        let (mut peer_listen, mut data) = (None, None);
        let (mut peers, mut members) = (BTreeMap::new(), Vec::new());
        for pair in arguments.chunks(2) {
            let value = pair.get(1).ok_or(format!("{} needs a value", pair[0]));
            match pair[0].as_str() {
                "--id" => id = value?.parse()?,
                "--listen" => listen = address(value?)?,
                "--peer-listen" => peer_listen = Some(address(value?)?),
                "--peers" => peers = value?.split(',').map(peer).collect::<Result<_, _>>()?,
                "--members" => {
                    members = value?.split(',').map(str::parse).collect::<Result<_, _>>()?;
                }
                "--data" => data = Some(value?.into()),
                other => return Err(format!("unknown option {other:?}\n{USAGE}")),
            }
        }
        if peers.keys().any(|peer| peer.index() >= peers.len()) {
            return Err("--peers must list consecutive IDs starting at n1".into());
        }
        if members.is_empty() {
            members = peers.keys().copied().chain([id]).collect();
        }
        let place = Place::new(id, peers.len().max(1), &members)
            .map_err(|error| format!("{error}; see --peers"))?;
        let peer_listen = peer_listen.or(peers.remove(&id));
        let data = data.unwrap_or_else(|| format!("data/{id}").into());
        Ok(Self { id, place, listen, peer_listen, peers, data })
    }
}

fn peer(text: &str) -> Result<(NodeId, SocketAddr), String> {
    let (name, at) = text.split_once('=').ok_or(format!("{text:?} is not NAME=ADDRESS"))?;
    Ok((name.parse()?, address(at)?))
}

fn address(text: &str) -> Result<SocketAddr, String> {
    let mut found = text.to_socket_addrs().map_err(|error| format!("{text:?}: {error}"))?;
    found.next().ok_or(format!("{text:?} has no address"))
}
