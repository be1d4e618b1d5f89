//! Accepts connections, and gives each one a thread.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::thread::{self, JoinHandle};

use splitbrain::ms;

use super::input::Inbox;

/// The limit for each of the two ports. It leaves the log some of the usual 1,024 file descriptors.
const MAX_CONNECTIONS: usize = 400;

type Serve = fn(&TcpStream, &Inbox) -> io::Result<()>;

/// Listens in the background. Connections over the limit are sent `rejection` and then closed.
pub fn start(
    address: SocketAddr,
    serve: Serve,
    rejection: &'static [u8],
    inbox: Inbox,
) -> io::Result<()> {
    let listener = TcpListener::bind(address)
        .map_err(|error| io::Error::other(format!("{address}: {error}")))?;
    thread::spawn(move || {
        let mut open: Vec<JoinHandle<_>> = Vec::new();
        for stream in listener.incoming() {
            open.retain(|thread| !thread.is_finished());
            let inbox = inbox.clone();
            match stream {
                Ok(mut stream) if open.len() >= MAX_CONNECTIONS => _ = stream.write_all(rejection),
                // An I/O error only closes the connection on which it occurred.
                Ok(stream) => {
                    open.extend(thread::Builder::new().spawn(move || serve(&stream, &inbox)));
                }
                Err(error) => {
                    eprintln!("warning: {address}: {error}");
                    thread::sleep(ms(100));
                }
            }
        }
    });
    Ok(())
}
