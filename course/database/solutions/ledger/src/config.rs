//! The command line.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;

pub const USAGE: &str = "usage: ledger --listen IP:PORT --data DIR \
                         [--id N --peer-listen IP:PORT --peers IP:PORT,IP:PORT,IP:PORT]";

pub struct Config {
    pub id: ServerId,
    pub listen: SocketAddr,
    pub data: PathBuf,
    pub peer_listen: Option<SocketAddr>,
    /// The other servers, without this one.
    pub peers: BTreeMap<ServerId, SocketAddr>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ServerId(pub u64);

impl Config {
    pub fn parse(mut arguments: impl Iterator<Item = String>) -> Result<Self, String> {
        let (mut id, mut listen, mut data, mut peer_listen) = (None, None, None, None);
        let mut peers = BTreeMap::new();

        while let Some(option) = arguments.next() {
            let value = arguments.next().ok_or(format!("{option} needs a value"))?;

            match option.as_str() {
                "--id" => id = Some(ServerId(parse_value(&value)?)),
                "--listen" => listen = Some(parse_value(&value)?),
                "--data" => data = Some(PathBuf::from(value)),
                "--peer-listen" => peer_listen = Some(parse_value(&value)?),
                "--peers" => {
                    for (number, address) in (1..).zip(value.split(',')) {
                        peers.insert(ServerId(number), parse_value(address)?);
                    }
                }
                _ => return Err(format!("unknown option {option}")),
            }
        }

        let id = match (id, peer_listen) {
            (None, None) if peers.is_empty() => ServerId(1),
            (Some(id), Some(_)) if peers.contains_key(&id) => id,
            _ => return Err("a cluster needs --id, --peer-listen and --peers with that ID".into()),
        };
        peers.remove(&id);

        let listen = listen.ok_or("--listen is missing")?;
        let data = data.filter(|path| path.is_dir()).ok_or("--data must be a directory")?;

        Ok(Self { id, listen, data, peer_listen, peers })
    }
}

impl fmt::Display for ServerId {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

fn parse_value<T: FromStr>(value: &str) -> Result<T, String> {
    value.parse().map_err(|_| format!("invalid value {value}"))
}
