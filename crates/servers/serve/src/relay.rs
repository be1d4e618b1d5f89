//! Servers for programs that speak Maelstrom's protocol, such as all built-in nodes.
//!
//! PROBLEM     Three dozen built-in nodes have three dozen kinds of requests. Programs in other
//!             languages have more.
//! IDEA        All of them read and write messages as lines of JSON. So the server is only a
//!             postman: it passes lines between a program, its peers and its clients.
//! RULES       1. A client sends Maelstrom's messages, or only their bodies. It gets answers in the
//!                same form.
//!             2. The program sees each connection as a client of its own. Their numbers begin at
//!                a random one, so that a request is not taken for one of another server or start.
//!             3. Each line that the program writes to stderr gets the name of its server.
//! READ NEXT   splitbrain-maelstrom's guest.rs: a built-in node as such a program

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead as _, BufReader, BufWriter, Read as _, Write as _};
use std::process::{ChildStderr, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::{Duration, UNIX_EPOCH};

use mio::Waker;
use serde_json::json;
use splitbrain_core::{Key, NodeId};
use splitbrain_maelstrom::protocol::{Envelope, Head, Init, shown, with_field, write_line};
use splitbrain_term::Interrupt;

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
    /// What is added to the number of a connection for the name of its client (rule 2).
    offset: u64,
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
    let greeting = Greeting::new(service, members.me, Some(members.count()));
    let mut net =
        Net::open(greeting, members.listen, Reach::Anywhere) // `members` were checked
            .map_err(|error| io::Error::other(format!("{}: {error}", members.listen)))?;
    net.meet(&members.by_name(), BTreeSet::new());
    let waker = net.waker()?;
    let me = members.me;
    let mut process =
        program.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let pipes = process.stdin.take().zip(process.stdout.take()).zip(process.stderr.take());
    let ((input, output), notes) = pipes.expect("all three are piped");
    let (lines, last_note) = (read_lines(output, waker), name_lines(notes, me));
    let nanos = UNIX_EPOCH.elapsed().unwrap_or_default().subsec_nanos();
    let offset = Key::new(nanos.into()).at(process.id().into()) % (1 << 31);
    let relay = Relay { net, program: BufWriter::new(input), me, clients: BTreeMap::new(), offset };
    match pass_lines(relay, members, first, &lines, interrupt) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
        Err(_) if !interrupt.is_set() => {
            let note = last_note.recv_timeout(TURN * 5).unwrap_or_default();
            let why = note.strip_prefix("error").unwrap_or_default();
            Err(io::Error::other(format!("{me}'s program exited{why}")))
        }
        _ => process.wait().map(drop), // the program ends with its input
    }
}

/// Passes lines until the interrupt. The end of the program is a broken pipe.
fn pass_lines(
    mut relay: Relay,
    members: &Members,
    first: &[String],
    lines: &Receiver<Vec<u8>>,
    interrupt: &Interrupt,
) -> io::Result<()> {
    let me = members.me;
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
                Event::Message(_, line) => relay.deliver(&line)?,
                Event::Client(number) => relay.hear(number)?,
                Event::Gone(number) => _ = relay.clients.remove(&number),
                Event::Lost(_) => {} // the program notices that nothing comes
            }
        }
        loop {
            match lines.try_recv() {
                Ok(line) => relay.pass_on(line.trim_ascii_end())?,
                Err(TryRecvError::Empty) => break,
                Err(TryRecvError::Disconnected) => return Err(io::ErrorKind::BrokenPipe.into()),
            }
        }
    }
    Ok(())
}

/// Prints the program's notes in a thread of its own (rule 3), and sends the last one at their end.
fn name_lines(notes: ChildStderr, me: NodeId) -> Receiver<String> {
    let (sender, receiver) = channel();
    std::thread::spawn(move || {
        let (mut notes, mut line, mut last) = (BufReader::new(notes), Vec::new(), String::new());
        while notes
            .by_ref()
            .take(LINE_MAX as u64)
            .read_until(b'\n', &mut line)
            .is_ok_and(|length| length > 0)
        {
            last = String::from_utf8_lossy(line.trim_ascii_end()).into_owned();
            // One write, so that the lines of several servers do not mix.
            _ = io::stderr().write_all(format!("{me}: {last}\n").as_bytes());
            line.clear();
        }
        _ = sender.send(last);
    });
    receiver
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
    /// Writes the line of a server to the program.
    fn deliver(&mut self, line: &[u8]) -> io::Result<()> {
        self.program.write_all(line)?;
        self.program.write_all(b"\n")
    }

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
                    self.tell(&format!("c{}", self.offset + u64::from(number)), &body)?;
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
    fn pass_on(&mut self, line: &[u8]) -> io::Result<()> {
        match Envelope::parse(line) {
            Ok(envelope) => match envelope.dest.parse::<NodeId>() {
                Ok(peer) if peer == self.me => self.deliver(line)?,
                Ok(peer) => self.net.send(peer, line),
                Err(_) => self.answer(&envelope),
            },
            Err(malformed) => eprintln!("{}: {malformed}", self.me),
        }
        Ok(())
    }

    fn answer(&mut self, envelope: &Envelope<'_>) {
        let name = envelope.dest.strip_prefix('c').and_then(|name| name.parse::<u64>().ok());
        let number = name.and_then(|name| u32::try_from(name.checked_sub(self.offset)?).ok());
        let Some(number @ 1..) = number else {
            if envelope.dest != "c0" {
                eprintln!("{}: unknown destination {}", self.me, shown(envelope.dest.as_bytes()));
            }
            return;
        };
        if let Some(client) = self.clients.get_mut(&number)
            && let Some(socket) = self.net.client(number)
        {
            client.open = client.open.saturating_sub(1);
            client.write(envelope, socket.output());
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
            return Err("the node is already initialized".into());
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
