//! `splitbrain serve`: a built-in node as real servers.

mod recording;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use splitbrain_core::NodeId;
use splitbrain_course::commands as course;
use splitbrain_interrupt::Interrupt;
use splitbrain_lab::write_out;
use splitbrain_serve::{Clocks, Cluster, Join, Members, Origin, Protocol, Reach, Setup, TestDisk};

use crate::missing::linked;
use crate::node_library::NodeLibrary;
use crate::nodes;
use crate::options::serve::{DATA, Serve};

pub(crate) use recording::replay;

pub(crate) fn serve(options: &Serve, library: &dyn NodeLibrary) -> Result<u8> {
    let interrupt = Interrupt::on_signals()?;
    let Some(Served { name: node, program }) = served(options, library, &interrupt)? else {
        return Ok(0); // the user has stopped it
    };
    let is_store = matches!(program, Program::Store);
    let protocol = if is_store { Protocol::Redis } else { Protocol::Json };
    ensure!(is_store || options.record.is_none(), "only 'splitbrain serve raft' takes --record");
    let Some(me) = options.id else {
        let (servers, arguments) =
            (options.cluster.unwrap_or(3), arguments(options, node, &program));
        let cluster = Cluster { servers, port: options.port, arguments, protocol };
        splitbrain_serve::run(&cluster, &interrupt, &mut |line| write_out(&format!("{line}\n")))?;
        return Ok(0);
    };
    let credentials = options.credentials.as_deref();
    ensure!(is_store || credentials.is_none(), "only 'splitbrain serve raft' takes --credentials");
    let is_open = options.insecure || credentials.is_some();
    let reach = if is_open { Reach::Anywhere } else { Reach::Loopback };
    let members = if is_store && options.peers.is_empty() {
        Members::without_peers(me, options.listen, options.join, reach)
    } else {
        Members::new(me, options.listen, &options.peers, reach)
    };
    let members = members.map_err(anyhow::Error::msg)?;
    let is_for_store = options.join.is_some() || options.force_new_cluster;
    ensure!(
        is_store || !is_for_store,
        "only the store 'raft' takes --join and --force-new-cluster"
    );
    let clocks = &Clocks::default();
    if options.until_input_ends {
        splitbrain_serve::until_input_ends(&interrupt, clocks);
    }
    let folder = options.data.join(&node).join(me.to_string());
    let mut program = match program {
        Program::Store => {
            let disk = if options.test_disk { TestDisk::Yes } else { TestDisk::No };
            let probes = options.probes.and_then(|first| first.checked_add(me.0));
            let probes = probes.map(|port| SocketAddr::new(members.listen.ip(), port));
            let (members, folder, origin) = (&members, folder.as_path(), origin(options));
            let record = options.record.as_deref();
            let setup =
                Setup { members, folder, origin, credentials, probes, record, clocks, disk };
            splitbrain_serve::serve_with(&setup, &interrupt)?;
            return Ok(0);
        }
        Program::File(program) => Command::new(program),
        Program::BuiltIn => built_in(&node, &folder)?,
    };
    program.env(nodes::DISK, &folder);
    let first = first_requests(&node, members.count());
    splitbrain_serve::relay(&node, &members, &mut program, &first, &interrupt)?;
    Ok(0)
}

/// The arguments with which a cluster starts each of its servers.
fn arguments(options: &Serve, node: String, program: &Program) -> Vec<String> {
    let mut arguments = vec!["serve".to_owned(), node];
    if options.data.as_os_str() != DATA {
        arguments.extend(["--data".to_owned(), options.data.display().to_string()]);
    }
    if let Program::File(program) = program {
        arguments.extend(["--bin".to_owned(), program.display().to_string()]);
    }
    if let Some(port) = options.probes {
        arguments.extend(["--probes".to_owned(), port.to_string()]);
    }
    if let Some(folder) = &options.record {
        arguments.extend(["--record".to_owned(), folder.display().to_string()]);
    }
    arguments
}

/// Where a server of the store gets its data and its peers from.
fn origin(options: &Serve) -> Origin {
    match options.join {
        Some(at) => Origin::Join(Join { at, replace: options.replace }),
        None if options.force_new_cluster => Origin::Alone,
        None => Origin::Own,
    }
}

/// What is served, and under which name.
struct Served {
    name: String,
    program: Program,
}

enum Program {
    /// The key-value store for Redis clients.
    Store,
    /// Another built-in node.
    BuiltIn,
    /// A program that speaks Maelstrom's protocol.
    File(PathBuf),
}

/// Finds out what to serve. In a lab folder, an exercise is compiled first; `None` if the user
/// stops that.
fn served(
    options: &Serve,
    library: &dyn NodeLibrary,
    interrupt: &Interrupt,
) -> Result<Option<Served>> {
    let name = options.node.as_deref();
    if let Some(program) = &options.bin {
        let name = name.context("name the program, too: 'splitbrain serve NAME --bin PROGRAM'")?;
        return Ok(Some(Served { name: name.into(), program: Program::File(program.clone()) }));
    }
    let is_exercise = |name| course::exercises_here().iter().any(|(exercise, _)| *exercise == name);
    if course::in_lab() && name.is_none_or(is_exercise) {
        let compiled = course::served(name, interrupt.flag())?;
        return Ok(compiled.map(|(name, file)| Served { name, program: Program::File(file) }));
    }
    let name = name.context("name a node: 'splitbrain serve raft'")?;
    if name != "raft" && linked(library.case(name))?.flatten().is_none() {
        nodes::for_maelstrom(name)?; // compiled here, and not by each server
    }
    let program = if name == "raft" { Program::Store } else { Program::BuiltIn };
    Ok(Some(Served { name: name.into(), program }))
}

/// The program of a built-in node, with its disk in this folder.
fn built_in(node: &str, folder: &Path) -> Result<Command> {
    std::fs::create_dir_all(folder)?;
    let mut program = Command::new(std::env::current_exe()?);
    program.args(["node", node, "--disk"]).arg(folder);
    Ok(program)
}

/// The requests that Maelstrom sends to each node at its start: which nodes are neighbours.
fn first_requests(node: &str, count: u16) -> Vec<String> {
    let exercise = course::exercises_here().into_iter().find(|(name, _)| *name == node);
    let workload = exercise.map(|(_, workload)| workload.to_owned());
    let workload = workload.or_else(|| Some(splitbrain_builder::find(node).ok()??.workload));
    if node != "broadcast" && workload.as_deref() != Some("broadcast") {
        return Vec::new();
    }
    let others = |node: NodeId| NodeId::all(count).filter(move |other| *other != node);
    let topology: BTreeMap<String, Vec<NodeId>> =
        NodeId::all(count).map(|node| (node.to_string(), others(node).collect())).collect();
    vec![serde_json::json!({"type": "topology", "topology": topology}).to_string()]
}
