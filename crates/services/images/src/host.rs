//! What splitbrain in its own container can ask of the splitbrain that started it, on the host.
//!
//! The container has no engine, no network and no Git. Its first process is a [`relay`], which
//! passes each connection to its socket on through the link. A connection carries one [`Request`]
//! and one response, each a line of JSON, and for some requests further bytes.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;

use anyhow::{Context, Result, anyhow};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::compose::{Build, FileDefinition};
use crate::link::Link;

/// In the container, this variable has the path of the relay's socket.
pub const SOCKET_VARIABLE: &str = "SPLITBRAIN_HOST_SOCKET";
/// What the relay prints before its first frame.
pub const GREETING: &str = concat!("splitbrain ", env!("CARGO_PKG_VERSION"), "\n");
const DISCONNECTED: &str = "the connection between splitbrain and its container was lost";

/// The comments describe the responses.
#[derive(Serialize, Deserialize)]
pub enum Request {
    /// The fingerprint of the host's program.
    Fingerprint,
    /// How the user can make the host simulate natively, if there is a way.
    Advice,
    /// The result of [`resolve_compose`](crate::resolve_compose).
    Compose { files: Vec<PathBuf> },
    /// The engine's ID for the image.
    Pull { name: String },
    /// The engine's ID for the image.
    Build { build: Box<Build>, tag: String, secrets: BTreeMap<String, FileDefinition> },
    /// Nothing, followed by the image's archive.
    Save { id: String },
    /// Whether Git tracks the file.
    IsTracked { directory: PathBuf, name: String },
    /// The port that the host has taken on its loopback interface. Zero asks for any.
    Listen { port: u16 },
    /// Nothing, once someone has connected to the port. Their bytes follow, in both directions.
    Accept { port: u16 },
    /// The exit status of the test command that the user has typed, unless a signal has ended it.
    RunTests { urls: Vec<(String, String)> },
    /// The number of the next signal that the host's program gets.
    Signal,
    /// Nothing. An engine's own errors would otherwise look like the command's exit status.
    Exit { status: u8 },
}

#[derive(Clone)]
pub struct Host {
    socket: PathBuf,
}

impl Host {
    /// Returns `None` outside splitbrain's own container.
    pub fn find() -> Option<Self> {
        std::env::var_os(SOCKET_VARIABLE).map(|socket| Self { socket: socket.into() })
    }

    pub fn ask<T: DeserializeOwned>(&self, request: &Request) -> Result<T> {
        self.open(request).map(|(response, _)| response)
    }

    /// Has the host listen on a port, and pass its connections to `address`. Returns the port.
    pub fn forward(&self, port: u16, address: SocketAddr) -> Result<u16> {
        let port = self.ask(&Request::Listen { port })?;

        let host = self.clone();
        thread::spawn(move || {
            while let Ok(((), connection)) = host.open(&Request::Accept { port }) {
                thread::spawn(move || splice(&connection, &TcpStream::connect(address)?));
            }
        });
        Ok(port)
    }

    pub(crate) fn save(&self, id: &str, archive: &mut impl Write) -> Result<()> {
        let ((), mut connection) = self.open(&Request::Save { id: id.into() })?;
        io::copy(&mut connection, archive)?;
        Ok(())
    }

    fn open<T: DeserializeOwned>(&self, request: &Request) -> Result<(T, UnixStream)> {
        let connection = UnixStream::connect(&self.socket).context(DISCONNECTED)?;
        write_message(&connection, request)?;

        let response: Result<T, String> = read_message(&connection)?;
        Ok((response.map_err(|why| anyhow!(why))?, connection))
    }
}

/// Connects a socket to the link on stdin and stdout, until the host closes it.
pub fn relay(socket: &Path) -> Result<()> {
    let listener = UnixListener::bind(socket)?;
    io::stdout().write_all(GREETING.as_bytes())?;

    let link = Link::new(io::stdout());
    let opener = Arc::clone(&link);
    thread::spawn(move || {
        for (number, connection) in (0..).zip(listener.incoming().flatten()) {
            _ = opener.attach(number, connection);
        }
    });

    Ok(link.receive(io::stdin().lock(), drop)?)
}

pub fn respond(connection: &UnixStream, response: Result<impl Serialize>) -> Result<()> {
    write_message(connection, &response.map_err(|why| format!("{why:#}")))
}

pub fn read_message<T: DeserializeOwned>(mut connection: &UnixStream) -> Result<T> {
    // A buffer would also take the bytes that follow the message.
    let (mut line, mut byte) = (Vec::new(), [0]);
    while byte != *b"\n" {
        connection.read_exact(&mut byte).context(DISCONNECTED)?;
        line.extend(byte);
    }

    Ok(serde_json::from_slice(&line)?)
}

/// Copies bytes in both directions, until both have ended.
pub fn splice(mut connection: &UnixStream, mut stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;

    let finish = move |copied: io::Result<u64>, end_direction: &dyn Fn() -> io::Result<()>| {
        if copied.is_err() {
            _ = connection.shutdown(Shutdown::Both);
            _ = stream.shutdown(Shutdown::Both);
        }
        _ = end_direction();
    };

    thread::scope(|scope| {
        scope.spawn(move || {
            finish(io::copy(&mut stream, &mut connection), &|| {
                connection.shutdown(Shutdown::Write)
            });
        });
        finish(io::copy(&mut connection, &mut stream), &|| stream.shutdown(Shutdown::Write));
    });
    Ok(())
}

fn write_message(mut connection: &UnixStream, message: &impl Serialize) -> Result<()> {
    let line = serde_json::to_string(message)? + "\n";
    connection.write_all(line.as_bytes()).context(DISCONNECTED)
}
