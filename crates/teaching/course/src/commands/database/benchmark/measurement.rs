//! Starts the servers of one system, runs the client against them, and kills them.

#![expect(clippy::disallowed_methods, reason = "a benchmark runs in real time")]

use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use splitbrain_builder::process::{self, Lines, Patience};
use splitbrain_process::{Group, Ports};

use super::results::Row;
use super::systems::{Addresses, System};
use crate::commands::grading::outcome::last_lines;

/// How long a restarted server gets to rejoin the others, before the next one is killed.
const REJOIN_TIME: Duration = Duration::from_secs(1);

pub(super) struct Bench<'a> {
    pub(super) client: PathBuf,
    /// A directory on the repository's disk.
    pub(super) scratch: PathBuf,
    pub(super) stop: &'a AtomicBool,
}

/// Running servers, which are killed when this is dropped.
struct Cluster<'a> {
    system: &'a System,
    addresses: Addresses<'a>,
    directory: &'a Path,
    servers: Vec<Group>,
}

impl Bench<'_> {
    pub(super) fn measure(&self, system: &System, servers: usize) -> Result<Row> {
        let directory = tempfile::Builder::new().prefix("benchmark").tempdir_in(&self.scratch)?;
        let ports = Ports::reserve(2 * servers)?;
        let (clients, peers) = ports.addresses.split_at(servers);

        let addresses = Addresses { clients, peers };
        let mut cluster =
            Cluster { system, addresses, directory: directory.path(), servers: Vec::new() };
        for index in 0..servers {
            let server = cluster.start(index)?;
            cluster.servers.push(server);
        }

        // A server that has crashed is the better explanation, and also spoils the figures.
        let row = self.measure_cluster(&mut cluster);
        cluster.ensure_running()?;
        row
    }

    /// The client's own description of its requests.
    pub(super) fn method(&self) -> Result<String> {
        Ok(self.run_client(&["benchmark-method"], &[])?.trim().into())
    }

    fn measure_cluster(&self, cluster: &mut Cluster<'_>) -> Result<Row> {
        let (system, clients) = (cluster.system, cluster.addresses.clients);
        self.wait_for_write(system, clients)?;

        let figures = self.run_client(&["benchmark", system.protocol()], clients)?;
        let figures = toml::from_str(&figures).context("failed to parse the client's results")?;
        cluster.ensure_running()?;

        let failover_ms = (clients.len() > 1).then(|| self.failover_ms(cluster)).transpose()?;
        Ok(Row {
            peer: (!system.is_own()).then(|| system.name.into()),
            version: system.version.clone(),
            servers: clients.len(),
            failover_ms,
            figures,
        })
    }

    /// Followers that forward requests look like the leader, so every server is killed once.
    fn failover_ms(&self, cluster: &mut Cluster<'_>) -> Result<u64> {
        let (system, clients) = (cluster.system, cluster.addresses.clients);
        let mut longest = Duration::ZERO;

        for index in 0..clients.len() {
            if index > 0 {
                thread::sleep(REJOIN_TIME);
                self.wait_for_write(system, clients)?;
            }

            let start = Instant::now();
            cluster.servers[index].kill();
            let recovery = self.wait_for_write(system, clients);
            longest = longest.max(start.elapsed());

            cluster.servers[index] = cluster.start(index)?;
            recovery.with_context(|| format!("server {} was killed", index + 1))?;
        }

        Ok(longest.as_millis().try_into()?)
    }

    fn wait_for_write(&self, system: &System, servers: &[SocketAddr]) -> Result<()> {
        self.run_client(&["benchmark-wait", system.protocol()], servers).map(drop)
    }

    /// Returns the client's output.
    fn run_client(&self, arguments: &[&str], servers: &[SocketAddr]) -> Result<String> {
        let mut command = Command::new(&self.client);
        command.args(arguments).args(servers.iter().map(ToString::to_string));

        let output = Mutex::new(String::new());
        let out = &|line: &str| output.lock().map(|mut text| text.extend([line, "\n"])).is_ok();
        let lines = Lines { out, errors: &|_| () };

        let ended = process::run(&mut command, self.stop, Patience::default(), lines)?;
        ensure!(ended.status.context("interrupted")?.success(), "{}", ended.errors.trim());
        Ok(output.into_inner()?)
    }
}

impl Cluster<'_> {
    fn start(&self, index: usize) -> Result<Group> {
        let data = self.directory.join(index.to_string());
        fs::create_dir_all(&data)?;
        let log = File::create(self.log(index))?;

        let mut command = self.system.command(index, &self.addresses, &data);
        command.current_dir(self.directory).stdin(Stdio::null());
        command.stdout(log.try_clone()?).stderr(log);
        Group::spawn(&mut command).context("failed to start a server")
    }

    fn ensure_running(&mut self) -> Result<()> {
        for index in 0..self.servers.len() {
            let Some(status) = self.servers[index].ended() else { continue };

            let output = fs::read(self.log(index))?;
            let output = String::from_utf8_lossy(&output);
            bail!("server {} ended ({status}):\n{}", index + 1, last_lines(&output, 10).trim_end());
        }
        Ok(())
    }

    fn log(&self, index: usize) -> PathBuf {
        self.directory.join(format!("{index}.log"))
    }
}
