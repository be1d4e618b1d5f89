//! The layout of a cluster: the ports of its servers, and the links between them.

use std::io;
use std::net::SocketAddr;

use mio::Registry;
use splitbrain_core::NodeId;
use splitbrain_process::Ports;
use splitbrain_proxy::Callers;

use super::Options;
use super::links::Links;
use super::placeholders::{self, Values, uses};
use super::program::Program;
use super::servers::Server;

/// How the built-in servers reach one another.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Wiring {
    /// Through this process, which can cut their connections.
    Proxied,
    /// As in any other cluster. They also answer probes.
    Direct,
}

/// Servers that can be started.
pub(super) struct Layout {
    pub(super) servers: Vec<Server>,
    pub(super) links: Links,
    /// An address for one more server.
    pub(super) unused: SocketAddr,
    pub(super) ports: Ports,
}

impl Layout {
    /// For programs that take the options of `splitbrain serve raft`.
    pub(super) fn built_in(
        options: &Options,
        wiring: Wiring,
        registry: &Registry,
    ) -> io::Result<Self> {
        let ports = Ports::reserve(2 * usize::from(options.servers) + 1)?;
        let mut addresses = ports.addresses.clone();
        let probes = addresses.split_off(options.servers.into());
        let links = Links::new(if wiring == Wiring::Direct { &[] } else { &addresses }, registry)?;
        let mut servers = Vec::new();
        for (node, listen) in NodeId::all(options.servers).zip(&addresses) {
            let peers =
                if wiring == Wiring::Direct { addresses.clone() } else { links.peers(node) };
            let mut server = Server::new(options, node, *listen, &peers)?;
            server.probes = (wiring == Wiring::Direct).then_some(probes[node.index()]);
            servers.push(server);
        }
        Ok(Self { servers, links, unused: probes[addresses.len()], ports })
    }

    /// For any other program.
    pub(super) fn of(
        program: &Program,
        options: &Options,
        registry: &Registry,
    ) -> io::Result<Self> {
        let arguments = placeholders::completed(&options.arguments, program.spare);
        if uses(&arguments, |name| name.starts_with("advertised")) && !Callers::are_known() {
            return Err(io::Error::other("advertised addresses need Linux; use {peers}"));
        }
        let count = usize::from(options.servers);
        let ports = Ports::reserve(3 * count + 1)?;
        let addresses = ports.addresses.clone();
        let has_two_ports = uses(&arguments, |name| matches!(name, "peer-listen" | "peer-port"));
        let for_peers = &addresses[if has_two_ports { count } else { 0 }..][..count];
        let links = Links::new(for_peers, registry)?;
        let server = |node: NodeId| {
            let values = Values {
                node,
                members: options.servers - program.spare,
                data: options.folder.join("data").join(node.to_string()),
                listen: addresses[node.index()],
                peer_listen: for_peers[node.index()],
                extra: addresses[2 * count + node.index()],
                peers: links.peers(node),
                advertised: links.advertised(),
            };
            Server::foreign(options, &arguments, values)
        };
        let servers = NodeId::all(options.servers).map(server).collect::<io::Result<_>>()?;
        if !uses(&arguments, |name| matches!(name, "listen" | "port")) {
            let why = "the arguments must include {listen} or {port}, so that the server knows \
                 where to listen for clients";
            return Err(io::Error::other(why));
        }
        Ok(Self { servers, links, unused: addresses[3 * count], ports })
    }
}
