//! The command that starts a server of the store.

use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};

use splitbrain_core::NodeId;

/// The command for one server. Each server has an address for clients, and one for peers.
pub(crate) fn command(
    store: &Path,
    node: NodeId,
    addresses: &[[SocketAddr; 2]],
    data: &Path,
) -> Command {
    let peers = (1..).zip(addresses).map(|(number, [_, at])| format!("n{number}={at}"));
    let [listen, peer_listen] = addresses[node.index()].map(|at| at.to_string());
    let mut command = Command::new(store);
    command.args(["serve", "--id", &node.to_string(), "--listen", &listen]);
    command.args(["--peer-listen", &peer_listen, "--peers", &Vec::from_iter(peers).join(",")]);
    command.arg("--data").arg(data).stdin(Stdio::null());
    command
}
