//! The options of `splitbrain serve`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;
use splitbrain_core::NodeId;

use super::numbers::count;
use super::values::{Address, Peer, peer};

pub(crate) const DATA: &str = ".splitbrain/serve";
pub(crate) const PORT: u16 = 7001;

#[derive(Args, Debug)]
pub(crate) struct Serve {
    /// The node to serve. raft is a key-value store for Redis clients; other nodes accept JSON. In
    /// a lab directory, this can also be an exercise or 'store'. Shop exercises run as web
    /// services, overload and balancer run as HTTP proxies, and block-headers checks a pasted
    /// Bitcoin proof [default: the current exercise]
    #[arg(value_name = "NODE|EXERCISE")]
    pub(crate) node: Option<String>,
    /// The number of servers to start on this machine [default: 3]
    #[arg(long = "nodes", value_name = "N")]
    #[arg(value_parser = count(1..=9_u16))]
    pub(crate) cluster: Option<u16>,
    /// The port for n1; n2 uses the next port, and so on
    #[arg(long, value_name = "PORT", default_value_t = PORT, conflicts_with = "id")]
    pub(crate) port: u16,
    /// Start only this cluster member: n1, n2, ...
    #[arg(long, value_name = "NAME", conflicts_with = "cluster")]
    pub(crate) id: Option<NodeId>,
    /// The address to listen on [default: the server's address in --peers, or the last one it used]
    #[arg(long, value_name = "ADDRESS", requires = "id")]
    pub(crate) listen: Option<Address>,
    /// The addresses of all cluster members: n1=127.0.0.1:7001,n2=db2:7001,... With raft, only
    /// required on first start
    #[arg(long, value_name = "SERVERS", requires = "id", value_delimiter = ',')]
    #[arg(value_parser = peer)]
    pub(crate) peers: Vec<Peer>,
    /// With raft: join a running cluster through the server at this address
    #[arg(long, value_name = "ADDRESS", requires = "id", conflicts_with = "peers")]
    pub(crate) join: Option<Address>,
    /// The server to remove from the cluster once the new one has caught up
    #[arg(long, value_name = "NAME", requires = "join")]
    pub(crate) replace: Option<NodeId>,
    /// With raft: start a new cluster from this server's data, after permanently losing a majority
    #[arg(long, requires = "id", conflicts_with_all = ["peers", "join"])]
    pub(crate) force_new_cluster: bool,
    /// With raft: start a new single-server cluster from a 'splitbrain backup' file
    #[arg(long, value_name = "FILE", requires = "id")]
    #[arg(conflicts_with_all = ["peers", "join", "force_new_cluster"])]
    pub(crate) restore: Option<PathBuf>,
    /// With raft: confirm that the data directory is a complete copy, made after the server last
    /// stopped
    #[arg(long, requires = "id", conflicts_with_all = ["join", "force_new_cluster", "restore"])]
    pub(crate) moved: bool,
    /// Serve this Maelstrom program instead of a built-in node
    #[arg(long, value_name = "PROGRAM")]
    pub(crate) bin: Option<PathBuf>,
    /// Send this request to a running cluster instead of starting one. Tries each server (see
    /// --port and --nodes) until one accepts it
    #[arg(long, value_name = "JSON", conflicts_with_all = ["node", "id", "bin"])]
    pub(crate) ask: Option<String>,
    /// With overload or balancer: load test your proxy and a naive one with oha, and chart their
    /// goodput and p99
    #[arg(long, conflicts_with_all = ["ask", "port", "backends"])]
    pub(crate) compare: bool,
    /// With overload or balancer: forward to this local HTTP server instead of the demo backends.
    /// Can be repeated for balancer
    #[arg(long = "backend", value_name = "ADDRESS", value_delimiter = ',', conflicts_with = "ask")]
    #[arg(value_parser = backend)]
    pub(crate) backends: Vec<SocketAddr>,
    /// The data directory
    #[arg(long, value_name = "DIR", default_value = DATA)]
    pub(crate) data: PathBuf,
    /// With raft: the port where n1 serves /livez, /readyz and /metrics; n2 uses the next port, and
    /// so on
    #[arg(long, value_name = "PORT")]
    pub(crate) probes: Option<u16>,
    /// With raft: record all server inputs in this directory, for 'splitbrain replay'
    #[arg(long, value_name = "DIR")]
    pub(crate) record: Option<PathBuf>,
    /// With raft: enable TLS, passwords and remote connections, using a directory created by
    /// 'splitbrain credentials' [default: the last one used]
    #[arg(long, value_name = "DIR", requires = "id")]
    pub(crate) credentials: Option<PathBuf>,
    /// Allow remote connections without passwords or encryption. Must be passed on every start
    #[arg(long, requires = "id", conflicts_with = "credentials")]
    pub(crate) insecure: bool,
    /// Run a miner in demo mode, with timers that take this many times longer
    #[arg(long, hide = true, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub(crate) slowdown: Option<u32>,
    /// Stop when standard input is closed
    #[arg(long, hide = true, requires = "id")]
    pub(crate) until_input_ends: bool,
    /// Allow `splitbrain chaos` to inject disk failures
    #[arg(long, hide = true, requires = "id")]
    pub(crate) test_disk: bool,
}

/// Parses a port, a loopback address with a port, or an `http://` URL without a path.
fn backend(text: &str) -> Result<SocketAddr, &'static str> {
    let address = text.strip_prefix("http://").unwrap_or(text).trim_end_matches('/');
    let address = match address.strip_prefix("localhost:").unwrap_or(address).parse::<u16>() {
        Ok(port) => Some(SocketAddr::from(([127, 0, 0, 1], port))),
        Err(_) => address.parse().ok(),
    };
    address.filter(|address| address.ip().is_loopback() && address.port() > 0).ok_or(
        "expected a plain HTTP server on this machine, without a path, such as localhost:3000",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backend_is_a_port_on_this_machine() {
        for text in ["3000", "localhost:3000", "127.0.0.1:3000", "http://localhost:3000/"] {
            assert_eq!(backend(text).unwrap().to_string(), "127.0.0.1:3000");
        }
        assert!(backend("[::1]:3000").is_ok());
        for text in ["", "0", "localhost", "192.0.2.1:80", "https://localhost:1", "localhost:1/a"] {
            assert!(backend(text).is_err(), "{text}");
        }
    }
}
