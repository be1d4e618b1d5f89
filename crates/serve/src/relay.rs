//! Servers for programs that speak Maelstrom's protocol, such as all built-in nodes.
//!
//! PROBLEM     Three dozen built-in nodes have three dozen kinds of requests. Programs in other
//!             languages have more.
//! IDEA        All of them read and write messages as lines of JSON. So the server is only a
//!             postman: it passes lines between a program, its peers and its clients.
//! RULES       1. A client sends Maelstrom's messages, or only their bodies. It gets answers in the
//!                same form.
//!             2. The program sees each connection as a client of its own.
//! READ NEXT   splitbrain-maelstrom's guest.rs: a built-in node as such a program

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead as _, BufReader, BufWriter, Write as _};
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::Duration;

use mio::Waker;
use serde_json::json;
use splitbrain_core::NodeId;
use splitbrain_interrupt::Interrupt;
use splitbrain_maelstrom::protocol::{Envelope, Head, Init, shown, with_field, write_line};

use crate::client::is_of_browser;
use crate::net::{Event, Greeting, Net};
use crate::{Members, Reach};

/// The longest time without a look at the interrupt.
const TURN: Duration = Duration::from_millis(200);
/// The maximum length of a client's line.
const LINE_MAX: usize = 1 << 20;

/// The server of a program.
struct Relay {
    net: Net,
    program: BufWriter<ChildStdin>,
    me: NodeId,
    clients: BTreeMap<u32, Client>,
}

#[derive(Default)]
struct Client {
    /// The name by which the client calls itself; `None` if it sends only bodies.
    name: Option<String>,
    /// The number of its last message that had none.
    last: u64,
    /// The number of requests without an answer.
    open: u32,
}

/// Runs the program of a server until it is interrupted. `first` are the bodies of requests that
/// the program gets when it starts.
///
/// # Errors
/// When the address is in use, or when the program cannot be started or ends.
pub fn relay(
    service: &str,
    members: &Members,
    program: &mut Command,
    first: &[String],
    interrupt: &Interrupt,
) -> io::Result<()> {
    let ended = || io::Error::other("the program of the node has ended");
    let greeting = Greeting::new(service, members.me, Some(members.count()));
    let mut net =
        Net::open(greeting, members.listen, Reach::Anywhere) // `members` were checked
            .map_err(|error| io::Error::other(format!("{}: {error}", members.listen)))?;
    net.meet(&members.by_name(), BTreeSet::new());
    let waker = net.waker()?;
    let mut process = program.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let (input, output) = (process.stdin.take(), process.stdout.take());
    let (input, output) = input.zip(output).ok_or_else(ended)?;
    let (lines, me) = (read_lines(output, waker), members.me);
    let mut relay = Relay { net, program: BufWriter::new(input), me, clients: BTreeMap::new() };
    let node_ids = NodeId::all(members.count()).map(|node| node.to_string()).collect();
    let init = Init { msg_id: 0, node_id: me.to_string(), node_ids, lockstep: false, seed: None };
    relay.tell("c0", &serde_json::to_string(&init)?)?;
    for (body, number) in first.iter().zip(1..) {
        relay.tell("c0", &with_field(body.clone(), "msg_id", number))?;
    }
    while !interrupt.is_set() {
        relay.program.flush()?;
        relay.net.flush();
        relay.net.wait(TURN)?;
        while let Some(event) = relay.net.next() {
            match event {
                Event::Message(_, line) => {
                    relay.program.write_all(&line)?;
                    relay.program.write_all(b"\n")?;
                }
                Event::Client(number) => relay.hear(number)?,
                Event::Gone(number) => _ = relay.clients.remove(&number),
                Event::Lost(_) => {} // the program notices that nothing comes
            }
        }
        loop {
            match lines.try_recv() {
                Ok(line) => relay.pass_on(line.trim_ascii_end()),
                Err(TryRecvError::Empty) => break,
                Err(TryRecvError::Disconnected) => return Err(ended()),
            }
        }
    }
    drop(relay); // the program ends with its input
    process.wait()?;
    Ok(())
}

/// Reads the output of the program in a thread of its own, which wakes the server.
fn read_lines(output: ChildStdout, waker: Waker) -> Receiver<Vec<u8>> {
    let (sender, receiver) = channel();
    std::thread::spawn(move || {
        let (mut output, mut line) = (BufReader::new(output), Vec::new());
        while output.read_until(b'\n', &mut line).is_ok_and(|length| length > 0) {
            if sender.send(std::mem::take(&mut line)).is_err() || waker.wake().is_err() {
                break;
            }
        }
        drop(sender);
        _ = waker.wake(); // the server notices the end
    });
    receiver
}

impl Relay {
    /// Writes a message to the program.
    fn tell(&mut self, from: &str, body: &str) -> io::Result<()> {
        let mut line = Vec::new();
        write_line(&mut line, from, &self.me.to_string(), body);
        self.program.write_all(&line)
    }

    /// Passes on the lines of a client, as far as they have arrived.
    fn hear(&mut self, number: u32) -> io::Result<()> {
        while let Some(socket) = self.net.client(number) {
            let client = self.clients.entry(number).or_default();
            let input = socket.input();
            let Some(end) = input.iter().position(|byte| *byte == b'\n') else {
                if input.len() > LINE_MAX || socket.has_ended() && client.open == 0 {
                    socket.end();
                }
                break;
            };
            let line = input[..end].trim_ascii().to_vec();
            if is_of_browser(&line) {
                socket.end(); // a web page could send requests after this line
                break;
            }
            socket.consume(end + 1);
            if line.is_empty() {
                continue;
            }
            match client.read(&line) {
                Ok(body) => {
                    client.open += 1;
                    self.tell(&format!("c{number}"), &body)?;
                }
                Err(why) => {
                    let error = json!({"type": "error", "code": 12, "text": why});
                    socket.output().extend_from_slice(format!("{error}\n").as_bytes());
                }
            }
        }
        Ok(())
    }

    /// Passes on a line of the program, to a peer or to a client.
    fn pass_on(&mut self, line: &[u8]) {
        let envelope = match Envelope::parse(line) {
            Ok(envelope) => envelope,
            Err(malformed) => return eprintln!("{}: {malformed}", self.me),
        };
        if let Ok(peer) = envelope.dest.parse() {
            return self.net.send(peer, line);
        }
        let number = envelope.dest.strip_prefix('c').and_then(|number| number.parse().ok());
        let Some(number @ 1..) = number else {
            if envelope.dest != "c0" {
                eprintln!("{}: nobody is called {}", self.me, shown(envelope.dest.as_bytes()));
            }
            return;
        };
        if let Some(client) = self.clients.get_mut(&number)
            && let Some(socket) = self.net.client(number)
        {
            client.open = client.open.saturating_sub(1);
            client.write(&envelope, socket.output());
            self.net.answered(number);
        }
    }
}

impl Client {
    /// The body of a client's message, with a number.
    fn read(&mut self, line: &[u8]) -> Result<String, String> {
        let text = std::str::from_utf8(line).map_err(|error| error.to_string())?;
        let body = match Envelope::parse(line) {
            Ok(envelope) => {
                self.name = Some(envelope.src.into_owned());
                envelope.body.get()
            }
            Err(_) => {
                self.name = None;
                text
            }
        };
        let head = Head::parse(body).map_err(|malformed| malformed.to_string())?;
        if head.kind == "init" {
            return Err("the node has started already".into());
        }
        if head.msg_id.is_some() {
            return Ok(body.to_owned());
        }
        self.last += 1;
        Ok(with_field(body.to_owned(), "msg_id", self.last))
    }

    /// Writes an answer in the form of the last message.
    fn write(&self, answer: &Envelope<'_>, to: &mut Vec<u8>) {
        match &self.name {
            Some(name) => write_line(to, &answer.src, name, answer.body.get()),
            None => {
                to.extend_from_slice(answer.body.get().as_bytes());
                to.push(b'\n');
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_may_send_messages_or_bodies() {
        let mut client = Client::default();
        let (body, answer) = (r#"{"type":"read"}"#, r#"{"type":"read_ok","in_reply_to":1}"#);
        let line = format!(r#"{{"src":"n1","dest":"c7","body":{answer}}}"#);
        let answer_to = |client: &Client| {
            let mut bytes = Vec::new();
            client.write(&Envelope::parse(line.as_bytes()).unwrap(), &mut bytes);
            String::from_utf8(bytes).unwrap()
        };
        assert_eq!(client.read(body.as_bytes()).unwrap(), r#"{"type":"read","msg_id":1}"#);
        assert_eq!(answer_to(&client), format!("{answer}\n"));
        let message = r#"{"src":"me","dest":"n1","body":{"type":"read","msg_id":9}}"#;
        assert_eq!(client.read(message.as_bytes()).unwrap(), r#"{"type":"read","msg_id":9}"#);
        assert!(answer_to(&client).starts_with(r#"{"src":"n1","dest":"me","body":{"#));
        for wrong in [&b"hello"[..], b"\xff", b"{}", br#"{"type":"init","msg_id":1}"#] {
            assert!(client.read(wrong).is_err(), "{}", wrong.escape_ascii());
        }
    }
}
