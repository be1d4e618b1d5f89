//! A cluster for a first try: all its servers on this machine, each as a process of its own.
//!
//! RULES       1. A server that ends stays ended, so that people can see what a cluster does
//!                without it. They are told how to start it again.
//!             2. When this process ends, even by a kill, its servers end, too: they notice the end
//!                of their input.

use std::io::{self, BufRead as _, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use splitbrain_core::NodeId;
use splitbrain_term::Interrupt;

use crate::miners::{Miners, POLL_INTERVAL};
use crate::{Clocks, Members};

/// A cluster on this machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cluster {
    /// The number of servers.
    pub servers: u16,
    /// The port of the first server. The others have the next ones.
    pub port: u16,
    /// The arguments that start one server, without its members.
    pub arguments: Vec<String>,
    /// The protocol of its clients.
    pub protocol: Protocol,
}

/// The protocol of a server's clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Protocol {
    /// That of Redis.
    Redis,
    /// Maelstrom's messages: lines of JSON.
    Json,
}

/// The time in which all servers must answer.
const START_MAX: Duration = Duration::from_secs(20);
const TURN: Duration = Duration::from_millis(20);
/// The longest line on standard input.
const LINE_MAX: u64 = 100;

/// Starts the servers, suggests `command` for a first request, and waits until the end is requested
/// or all servers have ended. `tell` shows a line to people.
///
/// # Errors
/// When a port is in use, or a server does not start.
pub fn run(
    cluster: &Cluster,
    command: Option<&str>,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(&str) -> io::Result<()>,
) -> io::Result<()> {
    let client = match cluster.protocol {
        Protocol::Redis => format!("redis-cli -p {} set a 1", cluster.port),
        Protocol::Json => format!("nc 127.0.0.1 {}     accepts JSON requests", cluster.port),
    };
    let commands: Vec<_> = command.map(String::from).into_iter().chain([client]).collect();
    supervise(cluster, &commands, None, interrupt, tell)
}

/// Runs a cluster of miners in demo mode, suggests these commands, and reports each block.
pub fn run_miners(
    cluster: &Cluster,
    commands: &[String],
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(&str) -> io::Result<()>,
) -> io::Result<()> {
    supervise(cluster, commands, Some(Miners::new(&cluster.addresses()?)), interrupt, tell)
}

fn supervise(
    cluster: &Cluster,
    commands: &[String],
    mut miners: Option<Miners>,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(&str) -> io::Result<()>,
) -> io::Result<()> {
    let addresses = cluster.addresses()?;
    let started = Instant::now();
    let mut servers = Vec::new();
    for (node, address) in NodeId::all(cluster.servers).zip(&addresses) {
        let server = cluster.start(node, &addresses)?;
        tell(&format!("{node}  {address}  process {}", server.id()))?;
        servers.push((node, server));
    }
    for address in &addresses {
        while !cluster.protocol.answers(*address) {
            for (node, server) in &mut servers {
                if server.try_wait()?.is_some() {
                    return Err(io::Error::other(format!("{node} did not start")));
                }
            }
            if interrupt.is_set() {
                return stop(servers);
            }
            if started.elapsed() > START_MAX {
                return Err(io::Error::other(format!("{address} is not responding")));
            }
            std::thread::sleep(TURN);
        }
    }
    tell(&format!("Ready after {:.1?}. Try this in another terminal:", started.elapsed()))?;
    for command in commands {
        tell(&format!("  {command}"))?;
    }
    tell("Ctrl-C stops all servers. Their data is kept.")?;
    while !interrupt.is_set() && !servers.is_empty() {
        let mut ended = Vec::new();
        for (node, server) in &mut servers {
            ended.extend(server.try_wait()?.map(|status| (*node, status)));
        }
        servers.retain(|(node, _)| ended.iter().all(|(gone, _)| gone != node));
        if !interrupt.is_set() {
            for (node, status) in ended {
                tell(&format!("{node} exited ({status}). To start it again:"))?; // rule 1
                tell(&format!("  {}", cluster.command(node, &addresses)))?;
            }
        }
        for line in miners.iter_mut().flat_map(Miners::poll) {
            tell(&line)?;
        }
        std::thread::sleep(if miners.is_some() { POLL_INTERVAL } else { TURN });
    }
    stop(servers)
}

impl Cluster {
    /// The addresses of the servers. None of them is in use.
    fn addresses(&self) -> io::Result<Vec<SocketAddr>> {
        let mut addresses = Vec::new();
        for place in 0..self.servers {
            let port = self.port.checked_add(place);
            let port = port.ok_or_else(|| io::Error::other("port numbers cannot exceed 65535"))?;
            let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
            TcpListener::bind(address).map_err(|error| {
                io::Error::other(format!("{address}: {error}; choose other ports with --port"))
            })?;
            addresses.push(address);
        }
        Ok(addresses)
    }

    fn arguments(&self, me: NodeId, addresses: &[SocketAddr]) -> Vec<String> {
        let listen = addresses[me.index()];
        let members = Members { me, listen, addresses: addresses.to_vec() };
        let mut arguments = self.arguments.clone();
        arguments.extend(["--id".into(), me.to_string(), "--peers".into(), members.peers()]);
        arguments
    }

    /// The command with which people start this server.
    fn command(&self, me: NodeId, addresses: &[SocketAddr]) -> String {
        let arguments = self.arguments(me, addresses);
        let quoted = arguments.iter().map(|word| {
            let is_plain = |letter: char| letter.is_alphanumeric() || "-_./=,:".contains(letter);
            let plain = word.chars().all(is_plain);
            if plain { word.clone() } else { format!("'{}'", word.replace('\'', r"'\''")) }
        });
        format!("splitbrain {}", quoted.collect::<Vec<_>>().join(" "))
    }

    fn start(&self, me: NodeId, addresses: &[SocketAddr]) -> io::Result<Child> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(self.arguments(me, addresses)).arg("--until-input-ends");
        command.stdin(Stdio::piped()).spawn() // rule 2
    }
}

/// Sets the interrupt when standard input ends, because the process that started this server is
/// gone then. Until then, each line of the input can change the clocks.
pub fn until_input_ends(interrupt: &Interrupt, clocks: &Clocks) {
    let (interrupt, clocks) = (interrupt.clone(), clocks.clone());
    std::thread::spawn(move || {
        let mut input = io::BufReader::new(io::stdin());
        let mut line = Vec::new();
        // Longer lines have no meaning. They are read in pieces, so that they do not fill the
        // memory.
        while input.by_ref().take(LINE_MAX).read_until(b'\n', &mut line).is_ok_and(|it| it > 0) {
            clocks.obey(&String::from_utf8_lossy(&line));
            line.clear();
        }
        interrupt.set();
    });
}

impl Protocol {
    /// Whether a server answers a request. For Redis it is a read, which needs a majority.
    fn answers(self, address: SocketAddr) -> bool {
        let (request, expected) = match self {
            Self::Redis => ("DBSIZE\r\n", b':'),
            Self::Json => ("{\"type\":\"are-you-there\"}\n", b'{'),
        };
        let asked = || -> io::Result<u8> {
            let mut stream = TcpStream::connect_timeout(&address, TURN * 10)?;
            stream.set_read_timeout(Some(TURN * 50))?;
            stream.write_all(request.as_bytes())?;
            let mut sign = [0];
            stream.read_exact(&mut sign)?;
            Ok(sign[0])
        };
        asked().is_ok_and(|sign| sign == expected)
    }
}

/// Ends the servers, and waits for them.
fn stop(servers: Vec<(NodeId, Child)>) -> io::Result<()> {
    let mut failed = None;
    for (node, mut server) in servers {
        drop(server.stdin.take());
        let status: ExitStatus = server.wait()?;
        if !status.success() {
            failed = Some(io::Error::other(format!("{node} failed ({status})")));
        }
    }
    failed.map_or(Ok(()), Err)
}
