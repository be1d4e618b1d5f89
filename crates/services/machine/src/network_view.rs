//! What a machine sees of the network, if that is not simply every machine under its own name.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddrV4};

use serde::{Deserialize, Serialize};

/// The address of the computer that the containers run on. No machine has it.
pub const GATEWAY: Ipv4Addr = Ipv4Addr::new(10, 0, 255, 254);

/// Machines are identified by their index in [`Setup::names`](crate::wire::Setup::names).
#[derive(Serialize, Deserialize, Default)]
pub struct NetworkView {
    pub hostname: String,
    pub domain: Option<String>,
    /// The contents of `/etc/hosts`.
    pub hosts_file: String,
    /// What the name server knows. A name may have several addresses.
    pub records: Vec<(String, Ipv4Addr)>,
    /// The names that only other machines can resolve.
    pub hidden_names: BTreeSet<String>,
    /// The machines that share no network with this one.
    pub unreachable: BTreeSet<u16>,
    /// The machines that share its addresses and ports, including those of loopback.
    pub neighbors: Vec<u16>,
    /// Where the ports of [`GATEWAY`] lead.
    pub published: Vec<(u16, SocketAddrV4)>,
}
