//! The servers of a trial, on free ports of this machine.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use splitbrain_core::{NodeId, ms};
use splitbrain_process::{Group, Ports};

use super::client::Client;
use super::failure::{DOWN, Failure};
use super::process::command;
use super::site::{PATIENCE, Site};

pub(super) const N1: NodeId = NodeId(0);
pub(super) const N2: NodeId = NodeId(1);
pub(super) const N3: NodeId = NodeId(2);

pub(super) struct Cluster<'a> {
    pub(super) site: &'a Site<'a>,
    /// What the trial is doing: the beginning of a finding's sentence.
    pub(super) moment: String,
    folder: PathBuf,
    addresses: Vec<[SocketAddr; 2]>,
    running: BTreeMap<NodeId, Group>,
}

impl<'a> Cluster<'a> {
    /// Runs a trial, which starts the servers that it needs. None of them may end by itself.
    pub(super) fn with<T>(
        site: &'a Site<'a>,
        servers: usize,
        trial: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let ports = Ports::reserve(2 * servers)?;
        let free = &ports.addresses;
        let folder = site.scratch.join(format!("servers-{}", free[0].port()));
        let _ = fs::remove_dir_all(&folder);
        let (addresses, running) = (free.as_chunks().0.into(), BTreeMap::new());
        let mut cluster = Self { site, moment: String::new(), folder, addresses, running };
        let result = trial(&mut cluster);
        if result.is_err() {
            site.wait(ms(200))?; // a dying process closes its sockets first
        }
        cluster.all_run().and(result).map_err(|mut why| {
            if let Some(failure) = why.downcast_mut::<Failure>() {
                failure.sentence.insert_str(0, &cluster.moment);
                failure.details.extend(cluster.last_words());
            }
            why
        })
    }

    /// Starts a server, and connects to it.
    pub(super) fn start(&mut self, node: NodeId) -> Result<Client<'a>> {
        fs::create_dir_all(self.data(node))?;
        let output = File::create(self.data(node).with_extension("log"))?;
        let mut command = command(self.site.store, node, &self.addresses, &self.data(node));
        command.current_dir(&self.folder).env("RUST_BACKTRACE", "0");
        command.stdout(output.try_clone()?).stderr(output);
        self.running.insert(node, Group::spawn(&mut command).context("failed to start the store")?);
        self.client(node)
    }

    pub(super) fn kill(&mut self, node: NodeId) -> Result<()> {
        self.all_run()?;
        self.running.remove(&node);
        Ok(())
    }

    pub(super) fn signal(&self, node: NodeId, signal: Signal) -> Result<()> {
        Ok(kill(Pid::from_raw(self.process(node).try_into()?), signal)?)
    }

    pub(super) fn client(&mut self, node: NodeId) -> Result<Client<'a>> {
        self.connect(node, self.addresses[node.index()][0], "--listen")
    }

    /// A connection to the port for peers.
    pub(super) fn stranger(&mut self, node: NodeId) -> Result<Client<'a>> {
        self.connect(node, self.addresses[node.index()][1], "--peer-listen")
    }

    pub(super) fn data(&self, node: NodeId) -> PathBuf {
        self.folder.join(node.to_string())
    }

    pub(super) fn process(&self, node: NodeId) -> u32 {
        self.running[&node].child.id()
    }

    fn connect(&mut self, node: NodeId, at: SocketAddr, option: &str) -> Result<Client<'a>> {
        let site = self.site;
        let attempt = || self.all_run().map(|()| TcpStream::connect_timeout(&at, ms(500)).ok());
        let Some(stream) = site.within(PATIENCE, attempt)? else {
            bail!(Failure::new(
                DOWN,
                format!("{node} is not accepting connections on {option} {at}")
            ));
        };
        Client::new(site, node, stream)
    }

    fn all_run(&mut self) -> Result<()> {
        for (node, process) in &mut self.running {
            if let Some(status) = process.ended() {
                bail!(Failure::new(DOWN, format!("{node} exited unexpectedly ({status})")));
            }
        }
        Ok(())
    }

    /// The last lines that each server has printed.
    fn last_words(&self) -> Vec<String> {
        let mut all = Vec::new();
        for node in self.running.keys() {
            let mut end = Vec::new();
            if let Ok(mut file) = File::open(self.data(*node).with_extension("log")) {
                let _ = file.seek(SeekFrom::End(-4_096)); // a shorter file is read whole
                let _ = file.take(4_096).read_to_end(&mut end);
            }
            let text = String::from_utf8_lossy(&end);
            let is_news = |line: &&str| !line.is_empty() && !line.contains("RUST_BACKTRACE");
            let lines = Vec::from_iter(text.lines().filter(is_news));
            let last = &lines[lines.len().saturating_sub(6 / self.running.len())..];
            all.extend(last.iter().map(|line| format!("{node} logged {line}")));
        }
        all
    }
}

impl Drop for Cluster<'_> {
    fn drop(&mut self) {
        self.running.clear();
        let _ = fs::remove_dir_all(&self.folder);
    }
}
