//! The connection to one client.
//!
//! We only read a command once we have written the previous response. That keeps commands in
//! order, and it is all the backpressure we need: a client that sends too fast, or that never
//! reads, fills its own socket instead of our memory.

use std::io::{self, ErrorKind};

use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::oneshot;

use crate::codec::Bytes;
use crate::raft::{Event, Inbox, Request};
use crate::resp::{self, Response};
use crate::store::Change;

pub async fn serve(stream: TcpStream, inbox: Inbox) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut stream = BufReader::new(stream);

    loop {
        let response = match resp::read_words(&mut stream).await {
            Ok(words) => execute(&words, &inbox).await,
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                // We can't tell where the next command starts, so this is our last response.
                let response = Response::Error("malformed or oversized command");
                return stream.write_all(&response.to_bytes()).await;
            }
            Err(error) => return Err(error),
        };

        stream.write_all(&response.to_bytes()).await?;
    }
}

async fn execute(words: &[Bytes], inbox: &Inbox) -> Response {
    let Some((name, arguments)) = words.split_first() else {
        return Response::Error("empty command");
    };

    let request = match (name.to_ascii_uppercase().as_slice(), arguments) {
        (b"PING", []) => return Response::Status("PONG"),
        (b"GET", [key]) => Request::Read(key.clone()),
        (b"SET", [key, value]) => {
            Request::Write(Change::Set { key: key.clone(), value: value.clone() })
        }
        (b"DEL", [key]) => Request::Write(Change::Delete { key: key.clone() }),
        (b"INCR", [key]) => Request::Write(Change::Increment { key: key.clone() }),
        (b"PING" | b"GET" | b"SET" | b"DEL" | b"INCR", _) => {
            return Response::Error("wrong number of arguments");
        }
        _ => return Response::Error("unknown command"),
    };

    let (responder, response) = oneshot::channel();
    if inbox.send(Event::Request(request, responder)).await.is_err() {
        return Response::TryAgain("the server is stopping");
    }

    response.await.unwrap_or(Response::Unknown("the server is stopping"))
}
