//! Runs a store's servers locally, by starting this executable with the argument `serve`.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;

use splitbrain_core::ms;

/// How many times to poll a starting cluster, at 100 ms intervals, before giving up.
const TRIES: u32 = 300;

pub(super) struct Servers {
    /// Each server's client address and peer address.
    pub(super) addresses: Vec<[SocketAddr; 2]>,
    pub(super) data: PathBuf,
    pub(super) is_quiet: bool,
    pub(super) children: Vec<Process>,
}

/// A server process that never outlives the launcher, even if the launcher gets `SIGKILL`.
pub(super) struct Process {
    server: Child,
    /// A shell that kills the server when its pipe from the launcher closes. It is `None` on
    /// systems without a shell.
    guard: Option<Child>,
}

/// A minimal Redis client.
pub(super) struct Client(BufReader<TcpStream>);

impl Servers {
    /// Starts all servers, and waits until they are all up and one can serve requests.
    #[expect(clippy::disallowed_methods, reason = "real servers run in real time")]
    pub(super) fn start(&mut self) -> io::Result<()> {
        for at in 0..self.addresses.len() {
            let child = self.spawn(at)?;
            self.children.push(child);
        }
        for _ in 0..TRIES {
            sleep(ms(100));
            let ask = |[address, _]: &[SocketAddr; 2]| Client::connect(*address)?.ask("GET ready");
            let responses: io::Result<Vec<bool>> = self.addresses.iter().map(ask).collect();
            if let Some(at) = self.ended()? {
                return Err(io::Error::other(format!(
                    "n{} exited during startup; use --port if its port is taken, or --data if the \
                     directory '{}' is from an older version",
                    at + 1,
                    self.data.display()
                )));
            }
            if responses.is_ok_and(|served| served.contains(&true)) {
                return Ok(());
            }
        }
        Err(io::Error::other("the servers started, but are not serving requests"))
    }

    pub(super) fn spawn(&self, at: usize) -> io::Result<Process> {
        let name = |at: usize| format!("n{}", at + 1);
        let peer =
            |(at, [_, address]): (usize, &[SocketAddr; 2])| format!("{}={address}", name(at));
        let peers = Vec::from_iter(self.addresses.iter().enumerate().map(peer)).join(",");
        let [listen, peer_listen] = self.addresses[at].map(|address| address.to_string());
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["serve", "--id", &name(at), "--listen", &listen]);
        command.args(["--peer-listen", &peer_listen, "--peers", &peers]);
        command.arg("--data").arg(self.data.join(name(at))).stdin(Stdio::null());
        if self.is_quiet {
            command.stdout(Stdio::null()).stderr(Stdio::null());
        }
        let server = command.spawn()?;
        let script = format!("trap '' HUP INT TERM; read -r line; kill -9 {}", server.id());
        let mut guard = Command::new("/bin/sh");
        guard.args(["-c", &script]).stdin(Stdio::piped());
        let guard = guard.stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok();
        Ok(Process { server, guard })
    }

    /// Returns the index of the first server that has exited, if any.
    pub(super) fn ended(&mut self) -> io::Result<Option<usize>> {
        for (at, child) in self.children.iter_mut().enumerate() {
            if child.server.try_wait()?.is_some() {
                child.stop();
                return Ok(Some(at));
            }
        }
        Ok(None)
    }
}

impl Process {
    pub(super) fn id(&self) -> u32 {
        self.server.id()
    }

    /// Stops the guard first, so that it can't kill another process that reuses the server's ID.
    fn stop(&mut self) {
        for child in self.guard.iter_mut().chain([&mut self.server]) {
            _ = child.kill();
            _ = child.wait();
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Client {
    pub(super) fn connect(address: SocketAddr) -> io::Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(ms(15_000)))?;
        Ok(Self(BufReader::new(stream)))
    }

    /// Sends a command whose reply has no line break in it. Returns whether it has succeeded.
    pub(super) fn ask(&mut self, command: &str) -> io::Result<bool> {
        let words = command.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len()));
        let words: Vec<String> = words.collect();
        self.0.get_mut().write_all(format!("*{}\r\n{}", words.len(), words.concat()).as_bytes())?;
        let mut line = String::new();
        if self.0.read_line(&mut line)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if line.starts_with('$') && !line.starts_with("$-") {
            self.0.read_line(&mut line)?;
        }
        Ok(!line.starts_with('-'))
    }
}
