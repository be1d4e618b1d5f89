//! `splitbrain serve store`: the learner's store as a cluster on this machine.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use nix::sys::signal::Signal;
use splitbrain_core::{NodeId, ms};
use splitbrain_process::Group;
use splitbrain_search::Session;
use splitbrain_term::write_out;

use crate::commands::grading::build::Build;
use crate::commands::grading::outcome::Outcome;
use crate::commands::grading::real_servers::process::command;
use crate::commands::lab::Lab;
use crate::commands::store::provided::{self, Provided, REPLICATION_STEP, has_reached};
use crate::commands::{Meter, style, text_and_status};
use crate::folder::Folder;
use crate::kind::Package;
use crate::project::STORE;

/// The distance between a server's port for clients and its port for peers.
const PEER_PORTS: u16 = 100;

/// A server that is restarted if the user kills it.
struct Server {
    node: NodeId,
    address: SocketAddr,
    command: Command,
    process: Group,
    restart_at: Option<Instant>,
}

/// Whether this is a lab folder, and the name, or else the current exercise, is the store or one of
/// its steps.
pub fn is_store(name: Option<&str>) -> bool {
    let folder = Lab::here().and_then(|lab| lab.named(name));
    folder.is_ok_and(|folder| folder.kind.package == Package::Store)
}

/// The default number of servers, which is one until the store can replicate.
pub fn store_cluster_size() -> Result<u16> {
    Ok(if supports(REPLICATION_STEP)? { 3 } else { 1 })
}

/// Whether servers can join and leave the store.
pub fn store_can_change_members() -> Result<bool> {
    supports("store-moves")
}

/// Compiles the store with any provided modules, and returns the executable, or `None` if the user
/// stopped the build.
pub fn built_store(stop: &AtomicBool) -> Result<Option<PathBuf>> {
    ensure!(
        supports("store-log")?,
        "the server needs a working log; pass store-log first ('splitbrain watch store'), or use \
         our log with 'splitbrain adopt storage'"
    );
    let lab = Lab::here()?;
    let (folder, provided) = (lab.named(Some(STORE))?, provided(&lab)?);
    let snapshot = &provided.add_to(&lab.snapshot(folder))?;
    let meter = Meter { on: Session::here(false).progress };
    let (root, colour, tell) = (&*lab.root, style().colour, &|step| meter.show(STORE, step));
    let build = Build { root, folder, snapshot, colour, foreign: None, stop, tell };
    let built = if provided.server { build.copy("store-server") } else { build.known_program() };
    meter.clear();
    match built? {
        Ok(program) => Ok(Some(program)),
        Err(Outcome::Stopped) => Ok(None),
        Err(why) => {
            let errors = text_and_status(&why).0;
            let advice = if errors.contains("provided/") { provided::REQUIREMENTS } else { "" };
            bail!("{STORE} does not compile:\n{errors}{advice}")
        }
    }
}

/// Runs this many servers on consecutive ports until the user stops them.
#[expect(clippy::disallowed_methods, reason = "real servers run in real time")]
pub fn serve_store(servers: u16, port: u16, data: &Path, stop: &AtomicBool) -> Result<u8> {
    let lab = Lab::here()?;
    let provided = provided(&lab)?;
    ensure!(
        servers == 1 || !provided.node,
        "a cluster needs your Raft from stage 2, which hasn't passed a check yet; if you have \
         written it, run 'splitbrain check {REPLICATION_STEP}', or else omit --nodes"
    );
    let Some(store) = built_store(stop)? else { return Ok(0) };
    let addresses = (0..servers).map(|at| Ok([free(port, at)?, free(port, at + PEER_PORTS)?]));
    let addresses = addresses.collect::<Result<Vec<_>>>()?;
    let (data, mut running) = (data.join(data_directory(&lab, provided, servers)), Vec::new());
    let mut text = match provided {
        Provided { node: true, .. } => {
            "Running your log with the course's node and server.\n".into()
        }
        Provided { server: true, .. } => "Running your code inside the course's server.\n".into(),
        _ => format!("Your program: {}\n", store.display()),
    };
    for node in NodeId::all(servers) {
        let folder = data.join(node.to_string());
        std::fs::create_dir_all(&folder)
            .with_context(|| format!("failed to create {}", folder.display()))?;
        let mut command = command(&store, node, &addresses, &folder);
        let process = Group::spawn(&mut command).context("failed to start the store")?;
        let [address, _] = addresses[node.index()];
        text += &format!("{node}  {address}  process {}\n", process.child.id());
        running.push(Server { node, address, command, process, restart_at: None });
    }
    if servers > 1 && !supports("store-forward")? {
        text += "Until you finish store-forward, only the leader accepts requests.\n";
    }
    let (victim, delay) = match &running[..] {
        [only] => (format!("{}; sleep 3", only.process.child.id()), ms(2_000)),
        _ => ("PID    # kill the leader, then ask any other server".into(), ms(10_000)),
    };
    write_out(&format!(
        "{text}\nTry this in another terminal:\n  redis-cli -p {port} SET greeting hello\n  kill -9 \
         {victim}\n  redis-cli -p {} GET greeting\n\nA killed server restarts after {} seconds. \
         Press Ctrl-C to stop.\nThe data is saved in {}.\n\n",
        port + servers.saturating_sub(1),
        delay.as_secs(),
        data.display()
    ))?;
    while !stop.load(Ordering::Relaxed) {
        running.retain_mut(|server| {
            server.supervise(delay).inspect_err(|why| _ = write_out(&format!("{why:#}\n"))).is_ok()
        });
        ensure!(
            !running.is_empty(),
            "all servers exited; if you have changed your data format, delete {} and try again",
            data.display()
        );
        std::thread::sleep(ms(50));
    }
    Ok(0)
}

/// What to try next, if this step has completed a stage.
pub(crate) fn milestone(lab: &Lab, step: &Folder) -> String {
    let stage = step.stage().filter(|stage| {
        lab.has_finished(stage) && stage.steps.last().is_some_and(|last| last.name == step.name)
    });
    stage.map_or_else(String::new, |stage| {
        format!(
            "  Stage {} is complete! You can now run your store and publish it:\n    splitbrain \
             serve store\n    splitbrain report --export ../tinystore\n",
            stage.number
        )
    })
}

impl Server {
    /// Restarts the server `delay` after it was killed. Fails if it has exited for good.
    #[expect(clippy::disallowed_methods, reason = "real servers run in real time")]
    fn supervise(&mut self, delay: Duration) -> Result<()> {
        let (node, Some(status)) = (self.node, self.process.ended()) else { return Ok(()) };
        let signal = status.signal().and_then(|number| Signal::try_from(number).ok());
        ensure!(
            matches!(signal, Some(Signal::SIGKILL | Signal::SIGTERM)),
            "{node} exited ({status}). To restart it:\n  {}",
            typed(&self.command)
        );
        if self.restart_at.is_none() {
            self.restart_at = Some(Instant::now() + delay);
            let seconds = delay.as_secs();
            write_out(&format!("{node} was killed and will restart in {seconds} seconds\n"))?;
        } else if self.restart_at.take_if(|at| *at <= Instant::now()).is_some() {
            let failed = || format!("failed to restart {node} on {}", self.address);
            self.process = Group::spawn(&mut self.command).with_context(failed)?;
            write_out(&format!("{node} restarted as process {}\n", self.process.child.id()))?;
        }
        Ok(())
    }
}

fn provided(lab: &Lab) -> Result<Provided> {
    Ok(Provided::for_serving(lab, &lab.snapshot(lab.named(Some(STORE))?)))
}

/// Whether the store has the feature that this step adds. A store with its own server but no
/// recorded progress, such as one copied into a new lab, is assumed to be complete.
fn supports(step: &str) -> Result<bool> {
    let lab = Lab::here()?;
    let is_unknown = provided::node_stage(&lab).is_none() || !has_reached(&lab, "store-log");
    Ok(has_reached(&lab, step) || is_unknown && !provided(&lab)?.server)
}

/// Records change from stage to stage and belong to one cluster size, so they are kept apart.
fn data_directory(lab: &Lab, provided: Provided, servers: u16) -> String {
    match provided::node_stage(lab) {
        _ if !provided.server => STORE.into(),
        Some(stage) => format!("{STORE}-stage-{}-nodes-{servers}", stage.number),
        None => format!("{STORE}-stage-1"),
    }
}

fn free(first: u16, distance: u16) -> Result<SocketAddr> {
    let port = first
        .checked_add(distance)
        .context("port numbers cannot exceed 65535; choose a lower --port")?;
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let why = || format!("cannot listen on {address}; choose other ports with --port");
    TcpListener::bind(address).with_context(why).map(|_| address)
}

/// A command as people type it into a shell.
fn typed(command: &Command) -> String {
    let words = [command.get_program()].into_iter().chain(command.get_args()).map(|word| {
        let word = word.to_string_lossy();
        let is_plain = word.chars().all(|c| c.is_alphanumeric() || "-_./=,:".contains(c));
        if is_plain { word.into() } else { format!("'{}'", word.replace('\'', r"'\''")) }
    });
    Vec::from_iter(words).join(" ")
}
