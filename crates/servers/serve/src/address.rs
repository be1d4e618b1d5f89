//! The address of a server: an IP address or the name of a host, and a port.

use std::fmt;
use std::io;
use std::net::{SocketAddr, SocketAddrV4, SocketAddrV6, ToSocketAddrs as _};
use std::str::FromStr;

use rustls::pki_types::DnsName;
use serde::{Deserialize, Serialize};

/// The address of a server, such as `10.0.0.1:7001` or `db1.example.org:7001`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Address(Kind);

/// The first two variants are stored as a [`SocketAddr`] is: logs of version 1 contain those.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Kind {
    V4(SocketAddrV4),
    V6(SocketAddrV6),
    Named(String, u16),
}

impl Address {
    /// Asks the system for the IP addresses of the host, which may take seconds. There is at least
    /// one, and those of IPv4 come first.
    ///
    /// # Errors
    /// When the system does not know the name.
    pub fn resolve(&self) -> io::Result<Vec<SocketAddr>> {
        let Kind::Named(host, port) = &self.0 else {
            return Ok(self.numeric().into_iter().collect());
        };
        let mut found: Vec<SocketAddr> = (host.as_str(), *port).to_socket_addrs()?.collect();
        found.sort_by_key(SocketAddr::is_ipv6);
        if found.is_empty() {
            Err(io::Error::other("the host name did not resolve"))
        } else {
            Ok(found)
        }
    }

    /// The address, unless it has the name of a host.
    pub(crate) const fn numeric(&self) -> Option<SocketAddr> {
        match self.0 {
            Kind::V4(address) => Some(SocketAddr::V4(address)),
            Kind::V6(address) => Some(SocketAddr::V6(address)),
            Kind::Named(..) => None,
        }
    }

    /// Whether it stands for all addresses of a machine, as 0.0.0.0 does.
    pub(crate) fn is_unspecified(&self) -> bool {
        self.numeric().is_some_and(|address| address.ip().is_unspecified())
    }

    /// The address without its port.
    pub(crate) fn host(&self) -> String {
        match &self.0 {
            Kind::V4(address) => address.ip().to_string(),
            Kind::V6(address) => address.ip().to_string(),
            Kind::Named(host, _) => host.clone(),
        }
    }

    pub(crate) const fn port(&self) -> u16 {
        match &self.0 {
            Kind::V4(address) => address.port(),
            Kind::V6(address) => address.port(),
            Kind::Named(_, port) => *port,
        }
    }

    /// The same host with another port.
    pub(crate) fn with_port(mut self, new: u16) -> Self {
        match &mut self.0 {
            Kind::V4(address) => address.set_port(new),
            Kind::V6(address) => address.set_port(new),
            Kind::Named(_, port) => *port = new,
        }
        self
    }
}

impl From<SocketAddr> for Address {
    fn from(address: SocketAddr) -> Self {
        Self(match address {
            SocketAddr::V4(address) => Kind::V4(address),
            SocketAddr::V6(address) => Kind::V6(address),
        })
    }
}

impl FromStr for Address {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let named = || {
            let (host, port) = text.rsplit_once(':')?;
            DnsName::try_from(host).ok()?;
            Some(Self(Kind::Named(host.to_ascii_lowercase(), port.parse().ok()?)))
        };
        text.parse::<SocketAddr>().ok().map(Self::from).or_else(named).ok_or_else(|| {
            format!("{text:?} is not an address with a port, such as 127.0.0.1:7002 or db2:7001")
        })
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Kind::V4(address) => address.fmt(f),
            Kind::V6(address) => address.fmt(f),
            Kind::Named(host, port) => write!(f, "{host}:{port}"),
        }
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::{pack, unpack};

    #[test]
    fn an_address_is_an_ip_address_or_a_name_with_a_port() {
        let read = |text: &str| text.parse::<Address>().map(|address| address.to_string());
        for text in ["10.0.0.1:7001", "[::1]:9", "db-1.example.org:7001", "localhost:1"] {
            assert_eq!(read(text).as_deref(), Ok(text));
        }
        assert_eq!(read("DB1:7001").as_deref(), Ok("db1:7001"));
        for text in ["localhost", "10.0.0:7001", ":7001", "a b:1", "a,b:1", "db:70000", "::1:9"] {
            assert!(read(text).is_err(), "{text}");
        }
    }

    #[test]
    fn an_ip_address_is_stored_as_in_version_1() {
        for text in ["10.0.0.1:7001", "[::1]:9"] {
            let old: SocketAddr = text.parse().unwrap();
            assert_eq!(pack(&Address::from(old)), pack(&old));
            assert_eq!(unpack::<Address>(&pack(&old)).unwrap(), old.into());
        }
    }
}
