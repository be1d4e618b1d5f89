//! Serves the clients, with a task for each connection.
//!
//! A task finishes one command before it looks at the next. That keeps the responses in order, and
//! it is our backpressure: a client that sends too fast, or never reads, only fills its own socket.

use std::time::Duration;

use anyhow::{Result, ensure};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, oneshot};
use tokio::time::timeout;

use crate::command::Command;
use crate::log::ENTRY_OVERHEAD_BYTES;
use crate::node::{Event, Inbox};
use crate::resp::{MAX_STRING_BYTES, Request, Response};
use crate::transport::accept;

/// How many bytes of commands all clients of one server may have in Raft at once.
pub const MAX_PENDING_BYTES: usize = 512 * 1024;

/// Enough for a name, a key and a value.
const MAX_REQUEST_BYTES: usize = 3 * MAX_STRING_BYTES;
const READ_BYTES: usize = 4096;

/// A forwarded command can be lost without a trace, so we can't wait for it forever.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(2);

static PENDING_BYTES: Semaphore = Semaphore::const_new(MAX_PENDING_BYTES);

pub async fn listen(listener: TcpListener, inbox: Inbox) {
    loop {
        // An error only ends the connection on which it happens.
        tokio::spawn(serve(accept(&listener).await, inbox.clone()));
    }
}

async fn serve(mut stream: TcpStream, inbox: Inbox) -> Result<()> {
    stream.set_nodelay(true)?;
    let mut buffer = Vec::new();

    loop {
        match Request::parse(&buffer) {
            Ok(Some(Request { arguments, length })) => {
                let response = match Command::parse(&arguments) {
                    None => Response::Error("unknown command or wrong number of arguments"),
                    Some(Command::Ping) => Response::Status("PONG"),
                    Some(_) => replicate(&buffer[..length], &inbox).await?,
                };

                stream.write_all(&response.encode()).await?;
                buffer.drain(..length);
            }
            Ok(None) => {
                ensure!(buffer.len() < MAX_REQUEST_BYTES, "request too long");

                buffer.reserve(READ_BYTES);
                if stream.read_buf(&mut buffer).await? == 0 {
                    return Ok(());
                }
            }
            Err(error) => {
                // We can't tell where the next request starts, so the connection has to end.
                let response = Response::Error("malformed or oversized request");
                stream.write_all(&response.encode()).await?;
                return Err(error);
            }
        }
    }
}

/// Sends a request through the log, and waits for its result.
async fn replicate(request: &[u8], inbox: &Inbox) -> Result<Response> {
    let cost = u32::try_from(request.len() + ENTRY_OVERHEAD_BYTES)?;
    let _permit = PENDING_BYTES.acquire_many(cost).await?;

    let (responder, response) = oneshot::channel();
    inbox.send(Event::Command { request: request.to_vec(), responder }).await?;

    match timeout(COMMAND_TIMEOUT, response).await {
        Ok(response) => Ok(response?),
        Err(_) => Ok(Response::Unknown("timed out")),
    }
}
