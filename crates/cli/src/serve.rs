//! `splitbrain serve`: a built-in node as real servers.

mod first_request;
mod recording;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use splitbrain_core::NodeId;
use splitbrain_course::commands as course;
use splitbrain_course::folder::Folder;
use splitbrain_maelstrom::guest::SLOWDOWN;
use splitbrain_serve::{
    Address, Begin, Clocks, Cluster, Members, Protection, Protocol, Reach, Settings, TestDisk,
};
use splitbrain_term::{Interrupt, write_out};

use crate::nodes;
use crate::options::serve::{DATA, PORT, Serve};

pub(crate) use recording::replay;

/// The built-in node and exercise whose blocks are printed.
const MINER: &str = "proof-of-work";
/// The mean time between blocks: `BLOCK_INTERVAL` in the built-in node and in the exercise.
const BUILT_IN_BLOCK_MS: u32 = 100;
const EXERCISE_BLOCK_MS: u32 = 500;
/// The mean time between served blocks, which is long enough to read each line.
const SERVED_BLOCK_MS: u32 = 2_000;

pub(crate) fn serve(options: &Serve) -> Result<u8> {
    if let Some(request) = &options.ask {
        return first_request::ask(options, request);
    }
    let interrupt = Interrupt::on_signals()?;
    if options.bin.is_none()
        && let Some(exercise) = course::proxy_exercise(options.node.as_deref())
    {
        return learners_proxy(exercise, options, &interrupt);
    }
    ensure!(
        !options.compare && options.backends.is_empty(),
        "--compare and --backend only apply to the overload and balancer exercises"
    );
    if options.bin.is_none() && course::is_store(options.node.as_deref()) {
        return learners_store(options, &interrupt);
    }
    if options.bin.is_none()
        && let Some(exercise) = course::service_exercise(options.node.as_deref())
    {
        return learners_service(exercise, options, &interrupt);
    }
    if options.bin.is_none() && options.node.as_deref() == Some(course::BLOCK_HEADERS) {
        reject_options(course::BLOCK_HEADERS, options)?;
        return course::serve_proof_checker(interrupt.flag());
    }
    if options.bin.is_none() && options.node.as_deref() == Some(course::TAP) {
        return learners_host(options, &interrupt);
    }
    serve_node(options, &interrupt)
}

/// Starts a cluster of a node's servers, or one of its members.
fn serve_node(options: &Serve, interrupt: &Interrupt) -> Result<u8> {
    let Some(Served { name: node, program }) = served(options, interrupt)? else {
        return Ok(0); // the user has stopped it
    };
    let is_store = matches!(program, Program::Store);
    let protocol = if is_store { Protocol::Redis } else { Protocol::Json };
    for (option, is_given) in [
        ("record", options.record.is_some()),
        ("credentials", options.credentials.is_some()),
        ("join", options.join.is_some()),
        ("force-new-cluster", options.force_new_cluster),
        ("restore", options.restore.is_some()),
        ("moved", options.moved),
    ] {
        ensure!(is_store || !is_given, "only 'splitbrain serve raft' takes --{option}");
    }
    let Some(me) = options.id else {
        let workload = workload_of(&node);
        let command = first_request::command(options, &workload).filter(|_| !is_store);
        let slowdown = miner_slowdown(options, &node, &program);
        let (servers, mut arguments) =
            (options.cluster.unwrap_or(3), arguments(options, node, &program));
        arguments.extend(slowdown.map(|factor| format!("--slowdown={factor}")));
        let cluster = Cluster { servers, port: options.port, arguments, protocol };
        let mut tell = |line: &str| write_out(&format!("{line}\n"));
        if slowdown.is_some() {
            let commands = first_request::miner_commands(options);
            splitbrain_serve::run_miners(&cluster, &commands, interrupt, &mut tell)?;
        } else {
            splitbrain_serve::run(&cluster, command.as_deref(), interrupt, &mut tell)?;
        }
        return Ok(0);
    };
    let clocks = Clocks::default();
    if options.until_input_ends {
        splitbrain_serve::until_input_ends(interrupt, &clocks);
    }
    let folder = options.data.join(&node).join(me.to_string());
    let mut program = match program {
        Program::Store => {
            splitbrain_serve::serve_store(&settings(options, me, folder, clocks), interrupt)?;
            return Ok(0);
        }
        Program::File(program) => Command::new(program),
        Program::BuiltIn => built_in(&node, &folder)?,
    };
    let members = members(options, me)?;
    program.env(nodes::DISK, &folder);
    program.envs(options.slowdown.map(|factor| (SLOWDOWN, factor.to_string())));
    let first = first_requests(&node, members.count());
    splitbrain_serve::relay(&node, &members, &mut program, &first, interrupt)?;
    Ok(0)
}

/// The factor that slows miners to a readable pace, or `None` for other nodes.
fn miner_slowdown(options: &Serve, node: &str, program: &Program) -> Option<u32> {
    let block_ms =
        if matches!(program, Program::BuiltIn) { BUILT_IN_BLOCK_MS } else { EXERCISE_BLOCK_MS };
    let is_miner = options.bin.is_none() && node.split('/').next() == Some(MINER);
    is_miner.then(|| options.slowdown.unwrap_or(SERVED_BLOCK_MS / block_ms))
}

/// The store of a lab folder, which has servers of its own.
fn learners_store(options: &Serve, interrupt: &Interrupt) -> Result<u8> {
    ensure!(
        options.id.is_none() && options.probes.is_none() && options.record.is_none(),
        "'splitbrain serve store' takes only --nodes, --port and --data"
    );
    let servers = options.cluster.map_or_else(course::store_cluster_size, Ok)?;
    course::serve_store(servers, options.port, &options.data, interrupt.flag())
}

/// Runs a shop exercise with its databases, and makes it reachable on `localhost`.
fn learners_service(
    exercise: &'static Folder,
    options: &Serve,
    interrupt: &Interrupt,
) -> Result<u8> {
    let name = exercise.name;
    ensure!(
        matches!(options, Serve { cluster: None, id: None, probes: None, record: None, .. })
            && options.data.as_os_str() == DATA,
        "'splitbrain serve {name}' takes only --port"
    );
    let Some(service) = course::built_service(exercise, interrupt.flag())? else { return Ok(0) };
    let greeting = |url: &str| {
        format!(
            "{name} is running at {url}. Try this in another terminal:\n\n{}\n\
             Press Ctrl-C to stop. Each start uses your latest code and a fresh database.\n",
            service.example.replace("URL", url)
        )
    };
    let (system, machine) = (&service.system, service.machine);
    splitbrain_stack_init::serve(system, machine, options.port, &greeting, interrupt.flag())?;
    Ok(0)
}

/// Lets the kernel ping the program of the exercise `tap`.
fn learners_host(options: &Serve, interrupt: &Interrupt) -> Result<u8> {
    reject_options(course::TAP, options)?;
    course::serve_tap(interrupt.flag())
}

fn reject_options(exercise: &str, options: &Serve) -> Result<()> {
    let is_plain = matches!(
        options,
        Serve { cluster: None, id: None, probes: None, record: None, port: PORT, .. }
    );
    ensure!(
        is_plain && options.data.as_os_str() == DATA,
        "'splitbrain serve {exercise}' takes no options"
    );
    Ok(())
}

/// Runs a gateway exercise as an HTTP proxy.
fn learners_proxy(exercise: &str, options: &Serve, interrupt: &Interrupt) -> Result<u8> {
    ensure!(
        matches!(options, Serve { cluster: None, id: None, probes: None, record: None, .. }),
        "'splitbrain serve {exercise}' takes only --compare, --backend, --port and --data"
    );
    let Serve { port, backends, compare, data, .. } = options;
    let options = course::ProxyOptions { port: *port, backends, compare: *compare, data };
    course::serve_proxy(exercise, &options, interrupt.flag())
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

/// The settings for a server of the store.
fn settings(options: &Serve, me: NodeId, folder: PathBuf, clocks: Clocks) -> Settings {
    let mut settings = Settings::new(me, folder);
    settings.listen.clone_from(&options.listen);
    settings.peers.clone_from(&options.peers);
    settings.begin = match (&options.join, &options.restore) {
        (Some(member), _) => Begin::Join(member.clone(), options.replace),
        (_, Some(file)) => Begin::Restore(file.clone()),
        _ if options.force_new_cluster => Begin::Alone,
        _ if options.moved => Begin::Moved,
        _ => Begin::Own,
    };
    settings.protection = match &options.credentials {
        Some(folder) => Protection::Credentials(folder.clone()),
        None if options.insecure => Protection::Insecure,
        None => Protection::Remembered,
    };
    settings.probes = options.probes.and_then(|first| first.checked_add(me.0));
    settings.record.clone_from(&options.record);
    settings.clocks = clocks;
    settings.disk = if options.test_disk { TestDisk::Yes } else { TestDisk::No };
    settings
}

/// The members for a server of any other node. The names of hosts are resolved once.
fn members(options: &Serve, me: NodeId) -> Result<Members> {
    let resolved =
        |at: &Address| -> Result<SocketAddr> { Ok(at.resolve().context(at.to_string())?[0]) };
    let listen = options.listen.as_ref().map(resolved).transpose()?;
    let peers = options.peers.iter().map(|(node, at)| Ok((*node, resolved(at)?)));
    let reach = if options.insecure { Reach::Anywhere } else { Reach::Loopback };
    Members::new(me, listen, &peers.collect::<Result<Vec<_>>>()?, reach).map_err(anyhow::Error::msg)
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
fn served(options: &Serve, interrupt: &Interrupt) -> Result<Option<Served>> {
    let name = options.node.as_deref();
    if let Some(program) = &options.bin {
        let name = name.context("missing node name; try 'splitbrain serve NAME --bin PROGRAM'")?;
        return Ok(Some(Served { name: name.into(), program: Program::File(program.clone()) }));
    }
    let is_exercise = |name| course::exercises_here().iter().any(|(exercise, _)| *exercise == name);
    if course::in_lab() && name.is_none_or(is_exercise) {
        let compiled = course::served(name, interrupt.flag())?;
        return Ok(compiled.map(|(name, file)| Served { name, program: Program::File(file) }));
    }
    let name = name.context("missing node name; try 'splitbrain serve raft'")?;
    if name != "raft" {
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

/// The workload of an exercise or a built-in node. Any other name may be that of a workload.
fn workload_of(node: &str) -> String {
    let exercise = course::exercises_here().into_iter().find(|(name, _)| *name == node);
    let workload = exercise.map(|(_, workload)| workload.to_owned());
    let workload = workload.or_else(|| Some(splitbrain_builder::find(node).ok()??.workload));
    workload.unwrap_or_else(|| node.into())
}

/// The requests that Maelstrom sends to each node at its start: which nodes are neighbours.
fn first_requests(node: &str, count: u16) -> Vec<String> {
    if workload_of(node) != "broadcast" {
        return Vec::new();
    }
    let others = |node: NodeId| NodeId::all(count).filter(move |other| *other != node);
    let topology: BTreeMap<String, Vec<NodeId>> =
        NodeId::all(count).map(|node| (node.to_string(), others(node).collect())).collect();
    vec![serde_json::json!({"type": "topology", "topology": topology}).to_string()]
}
