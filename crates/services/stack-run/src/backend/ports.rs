//! Port assignments for real-time runs. All runs use the same ports, because disks may store them.
//!
//! Each host has its own proxy port for each machine that it calls, which identifies the caller.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, Ipv6Addr, TcpListener};

use anyhow::{Result, ensure};
use litemap::LiteMap;
use splitbrain_process::Ports;
use splitbrain_stack_model::config::{Field, Own, System, Target};
use splitbrain_stack_model::ids::HostId;
use typed_index_collections::TiVec;

/// A caller (`None` stands for any peer) and its target.
pub(super) type Route = (Option<HostId>, Target);

pub struct PortMap {
    /// Each host's ports for clients and for peers.
    pub(super) own: TiVec<HostId, [u16; 2]>,
    pub(super) proxies: LiteMap<Route, u16>,
    _reserved: Ports,
}

impl PortMap {
    pub(crate) fn reserve(system: &System) -> Result<Self> {
        let mut routes = BTreeSet::new();
        for host in system.hosts.keys() {
            let program = system.program(host);
            let route = |(target, field)| (Some(host).filter(|_| field != Field::Peer), target);
            routes.extend(system.named_by(program).into_iter().map(route));
            routes.extend(system.uses(program, Own::Peer).then_some((None, Target::Host(host))));
        }
        let reserved = Ports::reserve(2 * system.hosts.len() + routes.len())?;
        let mut free = reserved.addresses.iter().map(std::net::SocketAddr::port);
        let mut next = || free.next().expect("enough are reserved");
        let (mut own, mut fixed) = (TiVec::new(), BTreeSet::new());
        for host in system.hosts.keys() {
            let (program, usual) = (system.program(host), next());
            own.push([program.port.unwrap_or(usual), next()]);
            let (Some(port), name) = (program.port, &program.name) else { continue };
            let advice = "make the program listen on $PORT or {port}, and remove its `port` key";
            ensure!(
                fixed.insert(port),
                "{name} cannot share port {port} in a real-time run: {advice}"
            );
            // Requests must not reach a server that was there before.
            let is_taken = TcpListener::bind((Ipv6Addr::LOCALHOST, port))
                .is_err_and(|why| why.kind() == std::io::ErrorKind::AddrInUse);
            let is_free = !is_taken && TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
            ensure!(is_free, "{name} needs port {port}, which is in use: {advice}");
        }
        let proxies = routes.into_iter().map(|route| (route, next())).collect();
        Ok(Self { own, proxies, _reserved: reserved })
    }
}
