//! Three servers of a store, on free ports of this machine.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use splitbrain_process::Ports;

use super::loads::{Figures, Load, etcd_put, h2load, redis_benchmark};

/// A store that can be measured.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum System {
    Splitbrain,
    Etcd,
}

/// A running cluster. It ends with this value.
#[derive(Debug)]
pub(super) struct Cluster {
    pub(super) system: System,
    /// The port for clients of the first server. The next ones follow, then three other ports.
    port: u16,
    servers: Vec<Child>,
    folder: PathBuf,
}

/// What a server says of itself.
struct Status {
    is_leader: bool,
    /// A number that each put raises by one.
    entries: u64,
}

const SERVERS: u16 = 3;
const START_MAX: Duration = Duration::from_secs(30);
const PATIENCE: Duration = Duration::from_secs(5);

impl System {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Splitbrain => "splitbrain",
            Self::Etcd => "etcd",
        }
    }

    /// The Debian packages with the programs that are missing.
    pub(super) fn missing(self) -> Vec<&'static str> {
        let needed: &[(&str, &str)] = match self {
            Self::Splitbrain => &[("redis-benchmark", "redis-tools")],
            Self::Etcd => &[("etcd", "etcd-server"), ("h2load", "nghttp2-client")],
        };
        let is_there = |program: &str| {
            let mut command = Command::new(program);
            command.arg("--version").stdout(Stdio::null()).stderr(Stdio::null()).status().is_ok()
        };
        let missing = needed.iter().filter(|(program, _)| !is_there(program));
        missing.map(|(_, package)| *package).collect()
    }

    /// The arguments of one server. Its clients use `port`.
    fn arguments(self, server: u16, port: u16, folder: &Path) -> Vec<String> {
        let local = |port: u16| format!("127.0.0.1:{port}");
        let url = |port: u16| format!("http://{}", local(port));
        let all = |address: &dyn Fn(u16) -> String| {
            let servers = (0..SERVERS).map(|place| format!("n{}={}", place + 1, address(place)));
            servers.collect::<Vec<_>>().join(",")
        };
        let (name, data) = (format!("n{}", server + 1), folder.display().to_string());
        let (client, other) = (port + server, port + SERVERS + server);
        let peers = all(&|place| local(port + place));
        let urls = all(&|place| url(port + SERVERS + place));
        let probes = (port + SERVERS).to_string();
        let arguments: Vec<String> = match self {
            Self::Splitbrain => [
                ["serve", "raft"],
                ["--id", &name],
                ["--peers", &peers],
                ["--data", &data],
                ["--probes", &probes],
            ]
            .concat()
            .into_iter()
            .chain(["--until-input-ends"])
            .map(str::to_owned)
            .collect(),
            Self::Etcd => [
                ["--name", &name],
                ["--data-dir", &format!("{data}/{name}")],
                ["--listen-client-urls", &url(client)],
                ["--advertise-client-urls", &url(client)],
                ["--listen-peer-urls", &url(other)],
                ["--initial-advertise-peer-urls", &url(other)],
                ["--initial-cluster", &urls],
                ["--log-level", "error"],
            ]
            .concat()
            .into_iter()
            .map(str::to_owned)
            .collect(),
        };
        arguments
    }
}

impl Cluster {
    /// Starts the servers, and waits for a leader. `program` is splitbrain.
    pub(super) fn start(system: System, program: &Path, folder: &Path) -> Result<Self> {
        let folder = folder.join(system.name());
        _ = fs::remove_dir_all(&folder); // of an earlier run that was killed
        fs::create_dir_all(&folder).with_context(|| format!("make {}", folder.display()))?;
        let ports = Ports::reserve(usize::from(2 * SERVERS))?;
        let port = ports.addresses[0].port();
        let mut cluster = Self { system, port, servers: Vec::new(), folder };
        let program = if system == System::Etcd { Path::new("etcd") } else { program };
        for server in 0..SERVERS {
            let log = fs::File::create(cluster.folder.join(format!("n{}.log", server + 1)))?;
            let mut command = Command::new(program);
            command.args(system.arguments(server, port, &cluster.folder));
            command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(log);
            let started =
                command.spawn().with_context(|| format!("start {}", program.display()))?;
            cluster.servers.push(started);
        }
        let begun = Instant::now();
        while cluster.leader().is_err() {
            for server in &mut cluster.servers {
                let ended = server.try_wait()?.is_some();
                ensure!(!ended, "a server of {} does not start", system.name());
            }
            ensure!(begun.elapsed() < START_MAX, "{} elects no leader", system.name());
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(cluster)
    }

    /// Puts this load on the leader.
    pub(super) fn measure(&self, load: Load) -> Result<Figures> {
        let (leader, before) = self.leader()?;
        let (port, cpu) = (self.port + leader, self.cpu_ticks());
        let figures = match self.system {
            System::Splitbrain => redis_benchmark(port, load)?,
            System::Etcd => h2load(port, load, &etcd_put(), &self.folder)?,
        };
        let ticks = self.cpu_ticks() - cpu;
        let (_, after) = self.leader()?;
        let (name, added) = (self.system.name(), after - before);
        ensure!(added >= load.puts, "{name} has executed {added} of {} puts", load.puts);
        Ok(Figures { cpu_us: ticks * MICROS_PER_TICK / load.puts, ..figures })
    }

    /// The number of the server that leads, from 0, and the number of its entries.
    fn leader(&self) -> Result<(u16, u64)> {
        for server in 0..SERVERS {
            let status = self.status(server)?;
            if status.is_leader {
                return Ok((server, status.entries));
            }
        }
        bail!("{} has no leader", self.system.name())
    }

    fn status(&self, server: u16) -> Result<Status> {
        match self.system {
            System::Splitbrain => {
                let text = ask(self.port + SERVERS + server, "GET /metrics", "")?;
                let figure = |name: &str| {
                    let value = text.lines().find_map(|line| line.strip_prefix(name));
                    value.and_then(|value| value.trim().parse().ok()).context("no figures")
                };
                let is_leader = figure("splitbrain_leader ")? == 1;
                Ok(Status { is_leader, entries: figure("splitbrain_committed_index ")? })
            }
            System::Etcd => {
                let text = ask(self.port + server, "POST /v3/maintenance/status", "{}")?;
                let status: Value = serde_json::from_str(&text).context("etcd sends no JSON")?;
                let header = &status["header"];
                let is_leader =
                    status["leader"].is_string() && status["leader"] == header["member_id"];
                let entries = header["revision"].as_str().unwrap_or("0").parse()?;
                Ok(Status { is_leader, entries })
            }
        }
    }

    /// The processor time of all servers. Zero if the system does not tell it.
    fn cpu_ticks(&self) -> u64 {
        let of = |server: &Child| {
            let text = fs::read_to_string(format!("/proc/{}/stat", server.id())).ok()?;
            let fields: Vec<&str> = text.rsplit_once(')')?.1.split_whitespace().collect();
            let ticks = |place: usize| fields.get(place)?.parse::<u64>().ok();
            Some(ticks(11)? + ticks(12)?)
        };
        self.servers.iter().filter_map(of).sum()
    }
}

/// Linux counts processor time in hundredths of a second, on every machine.
const MICROS_PER_TICK: u64 = 10_000;

impl Drop for Cluster {
    fn drop(&mut self) {
        for server in &mut self.servers {
            _ = server.kill(); // an error: it has already ended
            _ = server.wait();
        }
        _ = fs::remove_dir_all(&self.folder);
    }
}

/// The answer to a request over HTTP, without its head.
fn ask(port: u16, request: &str, body: &str) -> Result<String> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    stream.set_read_timeout(Some(PATIENCE))?;
    let length = body.len();
    write!(stream, "{request} HTTP/1.0\r\nContent-Length: {length}\r\n\r\n{body}")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    let (_, body) = answer.split_once("\r\n\r\n").context("an answer without a head")?;
    Ok(body.to_owned())
}
