//! The databases that the benchmark compares, and their command lines.
//!
//! Every address is on loopback. By default, Redis would listen on all interfaces.

use std::env;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

pub(super) struct System {
    kind: Kind,
    pub(super) name: &'static str,
    pub(super) version: String,
    program: PathBuf,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Own,
    Redis,
    Etcd,
}

/// The addresses of all servers.
pub(super) struct Addresses<'a> {
    pub(super) clients: &'a [SocketAddr],
    pub(super) peers: &'a [SocketAddr],
}

impl System {
    pub(super) fn own(program: PathBuf, version: &str) -> Self {
        Self { kind: Kind::Own, name: "your database", version: version.into(), program }
    }

    /// The installed system that this many of the learner's servers are compared with.
    pub(super) fn peer(servers: usize) -> Result<Self> {
        if servers > 1 {
            return Self::installed(Kind::Etcd, "etcd", "etcd").context("etcd is not installed");
        }

        Self::installed(Kind::Redis, "Redis", "redis-server")
            .or_else(|| Self::installed(Kind::Redis, "Valkey", "valkey-server"))
            .context("neither redis-server nor valkey-server is installed")
    }

    fn installed(kind: Kind, name: &'static str, program: &str) -> Option<Self> {
        let program = which::which(program).ok()?;
        let output = Command::new(&program).arg("--version").output().ok()?;
        let text = String::from_utf8_lossy(&output.stdout);

        // Some distributions install Valkey under Redis's name.
        let name = if text.starts_with("Valkey") { "Valkey" } else { name };
        let mut words = text.split([' ', '=', '\n']);
        let version = words.find(|word| word.starts_with(|first: char| first.is_ascii_digit()));

        Some(Self { kind, name, version: version.unwrap_or_default().into(), program })
    }

    pub(super) fn is_own(&self) -> bool {
        self.kind == Kind::Own
    }

    pub(super) fn label(&self, servers: usize) -> String {
        let place = if servers == 1 { "one server" } else { "three servers" };
        format!("{} on {place}", self.name)
    }

    /// The client's name for its protocol.
    pub(super) const fn protocol(&self) -> &'static str {
        match self.kind {
            Kind::Own | Kind::Redis => "resp",
            Kind::Etcd => "etcd",
        }
    }

    /// Starts the server at this index of the addresses.
    pub(super) fn command(&self, index: usize, addresses: &Addresses<'_>, data: &Path) -> Command {
        let mut command = Command::new(&self.program);
        let (client, peer) = (addresses.clients[index], addresses.peers[index]);

        match self.kind {
            Kind::Own => {
                command.args(["--listen", &client.to_string(), "--data"]).arg(data);
                if addresses.peers.len() > 1 {
                    let peers = Vec::from_iter(addresses.peers.iter().map(ToString::to_string));
                    command.args(["--id", &(index + 1).to_string()]);
                    command.args(["--peer-listen", &peer.to_string(), "--peers", &peers.join(",")]);
                }
            }
            Kind::Redis => {
                command.args(["--bind", &client.ip().to_string()]);
                command.args(["--port", &client.port().to_string(), "--dir"]).arg(data);
                command.args(["--appendonly", "yes", "--appendfsync", "always", "--save", ""]);
            }
            Kind::Etcd => {
                let members = addresses.peers.iter().enumerate();
                let members = members.map(|(index, peer)| format!("m{index}=http://{peer}"));

                command.arg(format!("--name=m{index}")).arg("--data-dir").arg(data.join("etcd"));
                command.arg(format!("--initial-cluster={}", Vec::from_iter(members).join(",")));
                command.arg(format!("--listen-client-urls=http://{client}"));
                command.arg(format!("--advertise-client-urls=http://{client}"));
                command.arg(format!("--listen-peer-urls=http://{peer}"));
                command.arg(format!("--initial-advertise-peer-urls=http://{peer}"));
                ignore_etcd_settings(&mut command);
            }
        }

        command
    }
}

/// A variable could add an address, or turn off syncs.
fn ignore_etcd_settings(command: &mut Command) {
    for (name, _) in env::vars_os() {
        if name.as_encoded_bytes().starts_with(b"ETCD_") && name != "ETCD_UNSUPPORTED_ARCH" {
            command.env_remove(name);
        }
    }
}
