//! The servers of a cluster and their addresses.

use std::net::SocketAddr;

use splitbrain_core::NodeId;

use crate::Address;
use crate::store::Addresses;

/// One server, and the addresses of all.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Members {
    /// The server.
    pub me: NodeId,
    /// The address on which it listens.
    pub listen: SocketAddr,
    /// The addresses at which the servers find one another, in the order of their names.
    pub addresses: Vec<SocketAddr>,
}

/// Which addresses are allowed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reach {
    /// Only this machine.
    Loopback,
    /// Any network: the servers are protected, or trust it.
    Anywhere,
}

impl Members {
    /// Checks the addresses of a cluster: `listen` of the server `me`, and `peers` of the others.
    /// One of the two may contain the address of `me`, or both.
    ///
    /// # Errors
    /// If an address is missing, or must not be used.
    pub fn new(
        me: NodeId,
        listen: Option<SocketAddr>,
        peers: &[(NodeId, SocketAddr)],
        reach: Reach,
    ) -> Result<Self, String> {
        let all = founders(me, listen, peers)?;
        let addresses: Vec<SocketAddr> = all.into_iter().map(|(_, address)| address).collect();
        let listen = listen.unwrap_or(addresses[me.index()]);
        allowed(addresses.iter().chain([&listen]), reach)?;
        Ok(Self { me, listen, addresses })
    }

    /// The number of servers.
    pub fn count(&self) -> u16 {
        u16::try_from(self.addresses.len()).unwrap_or(u16::MAX)
    }

    pub(crate) fn by_name(&self) -> Addresses {
        NodeId::all(self.count()).zip(self.addresses.iter().map(|at| (*at).into())).collect()
    }

    /// All members, as the option `--peers` takes them.
    pub fn peers(&self) -> String {
        let members = NodeId::all(self.count()).zip(&self.addresses);
        members.map(|(node, address)| format!("{node}={address}")).collect::<Vec<_>>().join(",")
    }
}

/// The first servers of a cluster, in the order of their names. `listen` is the address of `me`,
/// unless `peers` has one.
pub(crate) fn founders<A: Clone>(
    me: NodeId,
    listen: Option<A>,
    peers: &[(NodeId, A)],
) -> Result<Vec<(NodeId, A)>, String> {
    let mut all = peers.to_vec();
    if all.iter().all(|(node, _)| *node != me) {
        let why = || {
            format!(
                "{me} has no listen address. Pass --listen 127.0.0.1:7001, or add {me} to --peers"
            )
        };
        all.push((me, listen.ok_or_else(why)?));
    }
    all.sort_unstable_by_key(|(node, _)| *node);
    for ((node, _), expected) in all.iter().zip(NodeId::all(u16::MAX)) {
        if *node != expected {
            return Err(format!("servers must be named n1, n2, ...: {expected} is missing"));
        }
    }
    Ok(all)
}

/// Checks that servers may use these addresses.
pub(crate) fn allowed<'a>(
    mut addresses: impl Iterator<Item = &'a SocketAddr>,
    reach: Reach,
) -> Result<(), String> {
    let far = addresses.find(|address| !address.ip().is_loopback());
    match (far, reach) {
        (Some(far), Reach::Loopback) => Err(format!(
            "{far} is not a loopback address, so anyone who can reach it could read and change \
             all data. Create certificates and passwords with 'splitbrain credentials' and pass \
             --credentials, or add --insecure if you trust the network"
        )),
        _ => Ok(()),
    }
}

/// Reads one member of the option `--peers`: `n2=127.0.0.1:7002` or `n2=db2:7001`.
///
/// # Errors
/// If the text is something else.
pub fn peer(text: &str) -> Result<(NodeId, Address), String> {
    let (node, address) = text.split_once('=').ok_or("expected n2=127.0.0.1:7002,...")?;
    match (address.parse()?, node.parse::<NodeId>()?) {
        (_, NodeId::N0) => Err("the first server must be named n1".into()),
        (address, node) => Ok((node, address)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numeric_peer(text: &str) -> Result<(NodeId, SocketAddr), String> {
        let (node, address) = peer(text)?;
        Ok((node, address.numeric().expect("the tests use IP addresses")))
    }

    fn members(
        me: u16,
        listen: Option<&str>,
        peers: &str,
        reach: Reach,
    ) -> Result<Members, String> {
        let peers: Result<Vec<_>, _> =
            peers.split(',').filter(|text| !text.is_empty()).map(numeric_peer).collect();
        Members::new(NodeId(me), listen.map(|text| text.parse().unwrap()), &peers?, reach)
    }

    #[test]
    fn the_own_address_may_be_in_either_place() {
        let all = "n1=127.0.0.1:1,n2=127.0.0.1:2";
        let one = members(1, None, all, Reach::Loopback).unwrap();
        let other = members(1, Some("127.0.0.1:2"), "n1=127.0.0.1:1", Reach::Loopback).unwrap();
        assert_eq!((&one, one.peers().as_str()), (&other, all));
        assert_eq!(members(0, Some("[::1]:9"), "", Reach::Loopback).unwrap().count(), 1);
    }

    #[test]
    fn wrong_members_are_refused() {
        let why = |me, listen, peers| members(me, listen, peers, Reach::Loopback).unwrap_err();
        assert!(why(0, None, "").starts_with("n1 has no listen address"));
        assert!(why(0, Some("127.0.0.1:1"), "n3=127.0.0.1:3").ends_with("n2 is missing"));
        assert!(why(0, None, "n1=localhost").contains("not an address with a port"));
        assert!(why(0, None, "n0=127.0.0.1:1").contains("n1"));
        assert!(why(0, None, "n1=127.0.0.1:1,n1=127.0.0.1:2").contains("n2 is missing"));
    }

    #[test]
    fn other_machines_need_a_word() {
        for (listen, peers) in [("0.0.0.0:1", ""), ("127.0.0.1:1", "n2=192.0.2.1:1")] {
            let why = members(0, Some(listen), peers, Reach::Loopback).unwrap_err();
            assert!(why.contains("--credentials") && why.contains("--insecure"), "{why}");
            assert!(members(0, Some(listen), peers, Reach::Anywhere).is_ok());
        }
    }
}
