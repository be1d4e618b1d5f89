//! The servers of a run: processes that are killed, suspended and started again.
//!
//! RULES       Signals are sent only to processes that this process has started, and to their
//!             descendants: a script may run the real server as its child.

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use splitbrain_core::{ClockFault, NodeId, Rng, Time};
use splitbrain_maelstrom::protocol::shown;
use splitbrain_process::{Group, Signal};

use super::Options;
use super::logs::Log;
use super::placeholders::Values;
use crate::clocks::{ClockError, OBEYS};
use crate::disk::{cut_power, set_broken};

/// The longest wait until the killed children of a server have ended.
const DEATH_MAX: Duration = Duration::from_secs(3);

/// A server, whether it runs or not.
#[derive(Debug)]
pub(super) struct Server {
    /// The name of the first server at this address, and that of the current one.
    pub(super) node: NodeId,
    pub(super) name: NodeId,
    /// What it is told of its cluster when it starts.
    pub(super) place: Place,
    /// The address for `/readyz`, if it has one.
    pub(super) probes: Option<SocketAddr>,
    pub(super) listen: SocketAddr,
    /// The values of its placeholders, unless it takes the options of the built-in server.
    pub(super) values: Option<Values>,
    /// Whether it is gone for ever.
    pub(super) is_removed: bool,
    /// The value of `--peers`.
    peers: String,
    /// The arguments that never change.
    command: Vec<String>,
    program: PathBuf,
    process: Option<Group>,
    /// The folder with the data of all servers.
    data: PathBuf,
    /// Its messages for people.
    pub(super) output: Log,
    /// The number of faults that keep it down.
    pub(super) held: u32,
    /// The number of faults that let its disk fail.
    broken: u32,
    /// The error of its clocks.
    clock: ClockError,
    /// Whether it was asked to end.
    is_leaving: bool,
    /// Whether its port stayed open when its processes had ended.
    pub(super) outlives: bool,
    /// Whether it has ended since its disk was last broken.
    pub(super) has_failed: bool,
}

/// What a server is told of its cluster.
#[derive(Clone, Copy, Debug)]
pub(super) enum Place {
    /// Its own address, and those of the first servers.
    Founder,
    /// Its own address, and that of a member.
    Joins(SocketAddr),
    /// Its own address, and that it begins a new cluster.
    Alone,
    /// Nothing.
    Remembered,
}

/// The end of a server that nobody had asked for.
#[derive(Debug)]
pub(super) struct Ended {
    /// The id of the finding.
    pub(super) id: &'static str,
    /// Its last words, and its exit status.
    pub(super) how: String,
}

impl Server {
    /// Prepares a server with these addresses. `peers` are the addresses at which it finds all
    /// servers.
    pub(super) fn new(
        options: &Options,
        node: NodeId,
        listen: SocketAddr,
        peers: &[SocketAddr],
    ) -> io::Result<Self> {
        let peers: Vec<String> = NodeId::all(options.servers)
            .zip(peers)
            .map(|(peer, address)| format!("{peer}={address}"))
            .collect();
        let (mut command, data) = (options.arguments.clone(), options.folder.join("data"));
        for (option, folder) in
            [("--data", &data), ("--record", &options.folder.join("recordings"))]
        {
            command.extend([option.to_owned(), folder.display().to_string()]);
        }
        command.extend(["--until-input-ends".to_owned(), "--test-disk".to_owned()]);
        let mut server = Self::with(options, node, listen, command, None)?;
        server.peers = peers.join(",");
        Ok(server)
    }

    /// Prepares a server whose arguments have placeholders.
    pub(super) fn foreign(
        options: &Options,
        arguments: &[String],
        values: Values,
    ) -> io::Result<Self> {
        let command: Result<_, _> = arguments.iter().map(|it| values.fill(it)).collect();
        let command = command.map_err(io::Error::other)?;
        Self::with(options, values.node, values.listen, command, Some(values))
    }

    fn with(
        options: &Options,
        node: NodeId,
        listen: SocketAddr,
        command: Vec<String>,
        values: Option<Values>,
    ) -> io::Result<Self> {
        let (logs, data) = (options.folder.join("server-logs"), options.folder.join("data"));
        fs::create_dir_all(&logs)?;
        let output = logs.join(format!("{node}.log"));
        File::create(&output)?;
        let program = options.program.clone();
        let server = Self {
            node,
            name: node,
            place: Place::Founder,
            probes: None,
            listen,
            values,
            is_removed: false,
            peers: String::new(),
            command,
            program,
            process: None,
            data,
            output: Log { node, file: output, lengths: Vec::new() },
            held: 0,
            broken: 0,
            clock: ClockError::default(),
            is_leaving: false,
            outlives: false,
            has_failed: false,
        };
        fs::create_dir_all(server.disk())?;
        Ok(server)
    }

    /// The folder of its log on disk.
    pub(super) fn disk(&self) -> PathBuf {
        match &self.values {
            Some(values) => values.data.clone(),
            None => self.data.join("raft").join(self.name.to_string()),
        }
    }

    /// The arguments that name it and its cluster.
    fn names(&self) -> Vec<String> {
        let listen = format!("--listen {}", self.listen);
        let place = match self.place {
            Place::Founder => format!("{listen} --peers {}", self.peers),
            Place::Joins(member) => format!("{listen} --join {member}"),
            Place::Alone => format!("{listen} --force-new-cluster"),
            Place::Remembered => String::new(),
        };
        // The option takes the port of n1.
        let probes = self.probes.map(|at| format!("--probes {}", at.port() - self.name.0));
        let all = format!("--id {} {place} {}", self.name, probes.unwrap_or_default());
        all.split_whitespace().map(String::from).collect()
    }

    /// Replaces this server, which has ended, by a new one that joins at the address of a member.
    pub(super) fn succeed(&mut self, name: NodeId, member: SocketAddr) -> io::Result<()> {
        fs::remove_dir_all(self.disk())?;
        (self.name, self.place) = (name, Place::Joins(member));
        fs::create_dir_all(self.disk())
    }

    /// Kills it for ever, and deletes its folder.
    pub(super) fn remove(&mut self) -> io::Result<()> {
        self.is_removed = true;
        self.kill();
        self.await_death();
        if self.outlives {
            let why = "cannot be removed because it has a detached child process";
            return Err(io::Error::other(format!("{} {why}", self.name)));
        }
        if self.disk().exists() { fs::remove_dir_all(self.disk()) } else { Ok(()) }
    }

    /// Lets it end by itself.
    pub(super) const fn expect_end(&mut self) {
        self.is_leaving = true;
    }

    /// Starts it, unless it runs or a fault keeps it down. Returns whether it was started.
    pub(super) fn start(&mut self) -> io::Result<bool> {
        let stays_down = self.held > 0 || self.is_removed;
        if self.process.is_some() || stays_down || self.outlives && self.listens() {
            return Ok(false);
        }
        let output = File::options().append(true).open(&self.output.file)?;
        let mut command = Command::new(&self.program);
        command.args(&self.command).stdin(Stdio::piped());
        if self.values.is_some() {
            command.stdout(output.try_clone()?);
        } else {
            command.args(self.names()).stdout(Stdio::null());
        }
        command.stderr(output);
        let named = |error| io::Error::other(format!("{}: {error}", self.program.display()));
        self.process = Some(Group::spawn(&mut command).map_err(named)?);
        (self.is_leaving, self.outlives) = (false, false);
        if self.clock != ClockError::default() {
            self.tell_clock();
        }
        Ok(true)
    }

    /// Asks it to end, as an operator does.
    pub(super) fn stop(&mut self) {
        self.is_leaving =
            self.process.as_ref().is_some_and(|it| it.signal_program(Signal::SIGTERM));
    }

    pub(super) const fn is_running(&self) -> bool {
        self.process.is_some()
    }

    /// Kills it. Returns whether it was running.
    pub(super) fn kill(&mut self) -> bool {
        self.process.take().is_some()
    }

    /// After the end of its process: waits until its port is closed, and notes if it stays open.
    pub(super) fn await_death(&mut self) {
        let deadline = Instant::now() + if self.outlives { Duration::ZERO } else { DEATH_MAX };
        let others = self.values.iter().flat_map(|it| [it.peer_listen, it.extra]);
        let is_open = || self.listens() || others.clone().any(accepts);
        while is_open() && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(2));
        }
        self.outlives = is_open();
    }

    pub(super) fn listens(&self) -> bool {
        accepts(self.listen)
    }

    /// Its process group, if it runs.
    pub(super) fn group(&self) -> Option<u32> {
        self.process.as_ref().map(|group| group.child.id())
    }

    /// Suspends it, or lets it go on. Returns whether it was running.
    pub(super) fn signal(&self, signal: Signal) -> bool {
        self.process.as_ref().is_some_and(|group| group.signal(signal))
    }

    /// Whether all its processes stand still.
    pub(super) fn stands(&self) -> bool {
        self.process.as_ref().is_none_or(Group::stands)
    }

    /// Deletes what the server had not synced, as a power cut does. The server must be down.
    pub(super) fn cut_power(&self, rng: &mut Rng) -> io::Result<()> {
        cut_power(&self.disk(), rng)
    }

    /// Deletes the server's whole folder. The server must be down.
    pub(super) fn wipe(&self) -> io::Result<()> {
        fs::remove_dir_all(self.disk())?;
        fs::create_dir(self.disk())?;
        set_broken(&self.disk(), self.broken > 0)
    }

    /// Lets its disk fail, or ends one fault that does.
    pub(super) fn break_disk(&mut self, is_broken: bool) -> io::Result<()> {
        self.has_failed &= !is_broken;
        self.broken = if is_broken { self.broken + 1 } else { self.broken - 1 };
        set_broken(&self.disk(), self.broken > 0)
    }

    /// Adds a fault to the error of its clocks (`sign` 1), or removes it (`sign` -1).
    pub(super) fn change_clock(&mut self, fault: ClockFault, sign: i64) {
        match fault {
            ClockFault::Offset(by) | ClockFault::Jump(by) => self.clock.offset_ns += sign * by,
            ClockFault::Drift(ppm) => self.clock.rate_ppm += sign * i64::from(ppm),
        }
        self.tell_clock();
    }

    /// The line with which it confirms the current error of its clocks.
    pub(super) fn confirmation(&self) -> String {
        format!("{OBEYS}{}", self.clock.line())
    }

    /// All its messages for people.
    pub(super) fn log(&self) -> String {
        String::from_utf8_lossy(&fs::read(&self.output.file).unwrap_or_default()).into_owned()
    }

    /// Tells the server the error of its clocks. A server that is down hears of it when it starts.
    fn tell_clock(&mut self) {
        if let Some(input) = self.process.as_mut().and_then(|process| process.child.stdin.as_mut())
        {
            _ = input.write_all(self.clock.line().as_bytes()); // an error: it has just ended
        }
    }

    /// Whether it has ended although nobody had killed or stopped it. The end by a disk that fails
    /// is expected.
    pub(super) fn ended(&mut self) -> Option<Ended> {
        let status = self.process.as_mut()?.ended()?;
        self.process = None;
        // A shell and Java report a signal as an exit status above 128.
        let signal = status.signal().or_else(|| Some(status.code()? - 128));
        let is_stopped = self.values.is_some() && signal == Some(Signal::SIGTERM as i32);
        if self.is_leaving && (status.success() || is_stopped) {
            return None;
        }
        let text = self.log();
        let says = |line: &&str| !line.trim().is_empty() && !line.starts_with(OBEYS);
        let lines: Vec<&str> = text.lines().filter(says).collect();
        let last = lines.last().copied().unwrap_or_default();
        if self.broken > 0 || last.contains(crate::disk::ON_REQUEST) {
            self.has_failed = true;
            return None;
        }
        let panic = lines.iter().rposition(|line| line.contains("panicked at"));
        let (id, why) = match panic.and_then(|at| lines.get(at..at + 2)) {
            Some([place, message]) => {
                let place = place.rsplit("panicked at ").next().unwrap_or_default();
                ("NODE-PANIC", format!("{message}, at {}", place.trim_end_matches(':')))
            }
            _ => {
                let why = last.replace(&format!("{}: ", self.disk().display()), "");
                ("PROTO-EXIT", why.trim_start_matches("error: ").into())
            }
        };
        Some(Ended { id, how: format!("{} ({status})", shown(why.as_bytes())) })
    }

    /// The messages for people that it has written since the last call.
    pub(super) fn news(&mut self, now: Time) -> io::Result<String> {
        let Log { file, lengths, .. } = &mut self.output;
        let (length, read) = (fs::metadata(&file)?.len(), lengths.last().map_or(0, |it| it.1));
        let mut text = Vec::new();
        if length > read {
            let mut output = File::open(file)?;
            output.seek(SeekFrom::Start(read))?;
            lengths.push((now, read + output.take(length - read).read_to_end(&mut text)? as u64));
        }
        Ok(String::from_utf8_lossy(&text).into_owned())
    }
}

fn accepts(address: SocketAddr) -> bool {
    TcpStream::connect_timeout(&address, DEATH_MAX).is_ok()
}
