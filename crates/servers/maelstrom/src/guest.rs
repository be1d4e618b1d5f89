//! The guest: one of our nodes as a program on stdin and stdout, so that Maelstrom, or our own
//! [`host`](crate::host), can run it.
//!
//! IDEA        Each line is an input of the node, and each effect is a line or a timer. The node is
//!             the same one that the simulator runs, but on a real clock. If the runner offers
//!             [lockstep](crate::lockstep), the node uses the runner's clock.
//! RULES       A message between nodes is `{"type": LABEL, "message": M}`. `M` is the message as
//!             serde writes it, and the label is for people only. A message from a sender that is
//!             not a node is a request of the workload, except for `init` and `wake`.
//!             Notes, roles and assertions go to stderr. A failed assertion ends the process with
//!             status 1.
//! CAVEATS     Without a folder, the disk is in memory and is lost with the process. With a folder,
//!             each sync writes the complete disk again. This is correct, but too slow for a large
//!             log.

mod demo;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, Write};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, sync_channel};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use splitbrain_core::real_time::{Action, Clock, EventLoop, Host, Input, Io, wall_clock};
use splitbrain_core::workload::Workload;
use splitbrain_core::{
    Choices, Context, Disk, ErrorCode, Key, Node, NodeId, Printed, Request, RequestId, Rng, Time,
    Wal, ms,
};

use crate::protocol::{Envelope, Head, Init, first_request, renamed, shown, write_line};
use demo::Demo;
pub use demo::SLOWDOWN;

/// A disk that can be kept in a file.
pub trait Stored: Disk {
    /// The complete disk, as bytes.
    fn save(&self) -> Vec<u8>;
    /// Restores a disk from the bytes of [`save`](Self::save).
    ///
    /// # Errors
    /// When the bytes cannot be parsed.
    fn load(bytes: &[u8]) -> Result<Self, String>;
}

impl Stored for () {
    fn save(&self) -> Vec<u8> {
        Vec::new()
    }
    fn load(_: &[u8]) -> Result<Self, String> {
        Ok(())
    }
}

impl<Register, Entry> Stored for Wal<Register, Entry>
where
    Self: Disk,
    Register: Serialize + DeserializeOwned,
    Entry: Serialize + DeserializeOwned,
{
    fn save(&self) -> Vec<u8> {
        serde_json::to_vec(&(self.get(), self.log())).unwrap_or_default()
    }

    fn load(bytes: &[u8]) -> Result<Self, String> {
        let (register, log): (Register, Vec<Entry>) =
            serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
        let mut wal = Self::default();
        log.into_iter().for_each(|entry| wal.append(entry));
        wal.set(register);
        wal.sync(wal.unsynced());
        Ok(wal)
    }
}

/// Runs the node `N` until `input` ends. The disk is kept in `folder`, if there is one.
///
/// # Errors
/// When `output` or the disk's file cannot be written, or the file cannot be read.
pub fn run<N>(
    input: impl BufRead + Send + 'static,
    output: impl Write,
    folder: Option<&Path>,
) -> io::Result<()>
where
    N: Node<Api: Workload, Disk: Stored>,
    N::Message: Serialize + DeserializeOwned,
{
    let lines = read_lines(input);
    let mut guest: Guest<N, _> = Guest::new(output, folder.map(Path::to_owned));

    while let Some(line) = guest.next_line(&lines)? {
        guest.hear(&line)?;
    }

    Ok(())
}

/// The `main` function of an exercise that is served: runs the node `N` on stdin and stdout. The
/// disk is in the folder that `SPLITBRAIN_DISK` names.
pub fn exercise<N>() -> std::process::ExitCode
where
    N: Node<Api: Workload, Disk: Stored>,
    N::Message: Serialize + DeserializeOwned,
{
    let folder = std::env::var_os("SPLITBRAIN_DISK").map(PathBuf::from);
    let (input, output) = (io::BufReader::new(io::stdin()), io::BufWriter::new(io::stdout()));
    let done = folder.as_deref().map_or(Ok(()), fs::create_dir_all);
    match done.and_then(|()| run::<N>(input, output, folder.as_deref())) {
        Ok(()) => std::process::ExitCode::SUCCESS,
        Err(error) => {
            _ = writeln!(io::stderr(), "error: {error}");
            std::process::ExitCode::from(3)
        }
    }
}

/// Reads lines in a thread of its own, because only a channel can be read with a timeout.
fn read_lines(mut input: impl BufRead + Send + 'static) -> Receiver<Vec<u8>> {
    let (sender, receiver) = sync_channel(1_024);
    std::thread::spawn(move || {
        let mut line = Vec::new();
        while input.read_until(b'\n', &mut line).is_ok_and(|length| length > 0) {
            if sender.send(std::mem::take(&mut line)).is_err() {
                break;
            }
        }
    });
    receiver
}

/// Turns lines into the inputs of a node.
struct Guest<N: Node, O> {
    /// The node, once `init` has started it.
    node: Option<EventLoop<N>>,
    outside: Outside<O>,
    /// The time of the last line, if the runner offers lockstep.
    told: Time,
    requests: u32,
}

/// Turns the actions of a node into lines and files.
struct Outside<O> {
    output: O,
    folder: Option<PathBuf>,
    me: NodeId,
    names: Vec<String>,
    /// Unanswered requests: the client's name and its `msg_id`.
    asked: BTreeMap<RequestId, (String, u64)>,
    demo: Option<Demo>,
}

/// The body of a message between nodes.
#[derive(Deserialize)]
struct Said<M> {
    message: M,
}

impl<N, O: Write> Guest<N, O>
where
    N: Node<Api: Workload, Disk: Stored>,
    N::Message: Serialize + DeserializeOwned,
{
    fn new(output: O, folder: Option<PathBuf>) -> Self {
        let outside = Outside {
            output,
            folder,
            me: NodeId(0),
            names: Vec::new(),
            asked: BTreeMap::new(),
            demo: Demo::from_environment(),
        };

        Self { node: None, outside, told: Time::ZERO, requests: 0 }
    }

    fn next_line(&mut self, lines: &Receiver<Vec<u8>>) -> io::Result<Option<Vec<u8>>> {
        match &mut self.node {
            Some(node) => node.next_event(lines, &mut self.outside),
            None => Ok(lines.recv().ok()),
        }
    }

    fn hear(&mut self, line: &[u8]) -> io::Result<()> {
        #[derive(Deserialize)]
        struct Clocked {
            now_ms: u64,
        }

        if let Ok(Clocked { now_ms }) = serde_json::from_slice(line) {
            self.told = Time::ZERO + ms(now_ms);
        }
        if let Some(node) = self.node.as_mut().filter(|node| is_in_lockstep(node)) {
            node.host.set_clock(Clock::Manual(self.told));
            node.fire_timers(&mut self.outside)?;
        }

        let understood = Envelope::parse(line).and_then(|envelope| {
            let head = envelope.head()?;
            Ok((envelope, head))
        });
        match understood {
            Ok((envelope, head)) => self.handle(&envelope, &head)?,
            Err(malformed) => writeln!(io::stderr(), "{malformed}")?,
        }

        if let Some(node) = self.node.as_ref().filter(|node| is_in_lockstep(node)) {
            let wake_ms = node.next_timer().map(|at| at.as_nanos().div_ceil(1_000_000));
            let line = json!({"body": {"type": "yield", "wake_ms": wake_ms}});
            writeln!(self.outside.output, "{line}")?;
        }

        Ok(())
    }

    fn handle(&mut self, envelope: &Envelope<'_>, head: &Head<'_>) -> io::Result<()> {
        let body = envelope.body.get();
        let sender = self.outside.names.iter().position(|name| *name == envelope.src);

        match (&*head.kind, sender) {
            ("wake", None) => Ok(()),
            ("init", None) => match serde_json::from_str::<Init>(body) {
                Ok(init) => self.init(init, &envelope.src),
                Err(error) => writeln!(io::stderr(), "init: {error}"),
            },
            (_, Some(_)) if self.outside.is_disconnected() && envelope.src != envelope.dest => {
                Ok(())
            }
            (_, Some(from)) => match serde_json::from_str::<Said<N::Message>>(body) {
                Ok(Said { message }) => {
                    let from = NodeId(u16::try_from(from).unwrap_or(u16::MAX));
                    self.step(Input::Message(from, message))
                }
                Err(error) => writeln!(io::stderr(), "{}: {error}", shown(body.as_bytes())),
            },
            (_, None) => self.request(envelope, head),
        }
    }

    fn init(&mut self, init: Init, runner: &str) -> io::Result<()> {
        let outside = &mut self.outside;
        let me = init.node_ids.iter().position(|name| *name == init.node_id).unwrap_or(0);
        let count = u16::try_from(init.node_ids.len()).unwrap_or(u16::MAX);
        outside.me = NodeId(u16::try_from(me).unwrap_or(u16::MAX));
        outside.names = init.node_ids;

        let disk = match outside.file().map(fs::read) {
            Some(Ok(bytes)) => N::Disk::load(&bytes).map_err(io::Error::other)?,
            Some(Err(error)) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => N::Disk::default(),
        };

        let mut answer = json!({"type": "init_ok", "in_reply_to": init.msg_id});
        let (clock, seed) = if init.lockstep {
            answer["lockstep"] = true.into();
            (Clock::Manual(self.told), init.seed.unwrap_or(0))
        } else {
            (Clock::real(Time::ZERO), entropy())
        };
        outside.say(runner, &answer.to_string())?;

        let mut rng = Rng::new(seed);
        let choices = Choices::Random(Key::new(rng.next_u64()), 0);
        let host = Host::start(Context::boot(outside.me, count, disk, choices), clock, rng);
        let slowdown = outside.demo.as_ref().map_or(1, |demo| demo.slowdown);
        self.node = Some(EventLoop::start(host, slowdown, outside)?);

        Ok(())
    }

    fn request(&mut self, envelope: &Envelope<'_>, head: &Head<'_>) -> io::Result<()> {
        let (Some(msg_id), Some(EventLoop { host, .. })) = (head.msg_id, &self.node) else {
            return writeln!(
                io::stderr(),
                "no client is waiting for a response to {}",
                envelope.body.get()
            );
        };

        let state = || Printed::default().showing(host.node(), &host.context().disk, []);
        let demo = self.outside.demo.as_mut();
        if let Some(mut body) = demo.and_then(|demo| demo.respond(&head.kind, &state)) {
            body["in_reply_to"] = msg_id.into();
            return self.outside.say(&envelope.src, &body.to_string());
        }

        let request: Request<N> = match self.read_request(envelope.body.get()) {
            Ok(request) => request,
            Err(error) => {
                let code = ErrorCode::NOT_SUPPORTED.0;
                let why = error.to_string().replace("expected u64", "expected a whole number");
                let example = first_request::<N::Api>();
                let text = format!("invalid {} request: {why}; try {example}", N::Api::NAME);
                let body =
                    json!({"type": "error", "in_reply_to": msg_id, "code": code, "text": text});
                return self.outside.say(&envelope.src, &body.to_string());
            }
        };

        let client = envelope.src.strip_prefix('c').and_then(|number| number.parse().ok());
        let id = RequestId { client: client.unwrap_or(u32::MAX), sequence: self.requests };
        self.requests += 1;
        self.outside.asked.insert(id, (envelope.src.clone().into_owned(), msg_id));

        self.step(Input::Request(id, request))
    }

    /// Parses a request. Maelstrom may number its nodes from n0, so their names are translated into
    /// ours: n1, n2, ...
    fn read_request(&self, body: &str) -> Result<Request<N>, serde_json::Error> {
        let mut ours = NodeId::all(u16::MAX).zip(&self.outside.names);
        if ours.all(|(node, name)| *name == node.to_string()) {
            return serde_json::from_str(body);
        }
        serde_json::from_value(renamed(serde_json::from_str(body)?, &|name| self.our_name(name)))
    }

    fn our_name(&self, name: String) -> String {
        match self.outside.names.iter().position(|known| *known == name) {
            Some(at) => NodeId(u16::try_from(at).unwrap_or(u16::MAX)).to_string(),
            None => name,
        }
    }

    /// Passes an input to the node, if it has started.
    fn step(&mut self, input: Input<N>) -> io::Result<()> {
        match &mut self.node {
            Some(node) => node.handle(input, &mut self.outside),
            None => Ok(()),
        }
    }
}

const fn is_in_lockstep<N: Node>(node: &EventLoop<N>) -> bool {
    matches!(node.host.clock(), Clock::Manual(_))
}

impl<N, O: Write> Io<N> for Outside<O>
where
    N: Node<Api: Workload, Disk: Stored>,
    N::Message: Serialize,
{
    type Error = io::Error;

    fn perform(&mut self, action: Action<'_, N>) -> io::Result<()> {
        match action {
            Action::Send(to, _) if to != self.me && self.is_disconnected() => Ok(()),
            Action::Send(to, message) => {
                let body = json!({"type": label(&message), "message": message});
                let to = self.names.get(to.index()).cloned().unwrap_or_else(|| to.to_string());
                self.say(&to, &body.to_string())
            }
            Action::Reply(request, answer) => self.answer(request, answer),
            Action::Sync(disk, writes) => self.sync(disk, writes),
            Action::Note(text) => writeln!(io::stderr(), "{text}"),
            Action::Role(name) => writeln!(io::stderr(), "is now {name}"),
            Action::Reached(name) if self.demo.is_none() => {
                writeln!(io::stderr(), "reached: {name}")
            }
            Action::Violated(name) => {
                self.output.flush()?;
                Err(io::Error::other(format!("this must always hold: {name}")))
            }
            Action::Reached(_) | Action::SetTimer(..) | Action::CancelTimer(_) => Ok(()),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

impl<O: Write> Outside<O> {
    fn is_disconnected(&self) -> bool {
        self.demo.as_ref().is_some_and(|demo| !demo.is_connected)
    }

    fn answer(
        &mut self,
        request: RequestId,
        answer: Result<impl Serialize, (ErrorCode, String)>,
    ) -> io::Result<()> {
        let Some((client, msg_id)) = self.asked.remove(&request) else {
            return writeln!(io::stderr(), "request {request:?} was already answered");
        };

        let mut body = match answer {
            Ok(response) => serde_json::to_value(response)?,
            Err((code, text)) => json!({"type": "error", "code": code.0, "text": text}),
        };
        body["in_reply_to"] = msg_id.into();

        self.say(&client, &body.to_string())
    }

    fn say(&mut self, to: &str, body: &str) -> io::Result<()> {
        let me = self.names.get(self.me.index()).map_or("?", |name| name);
        let mut line = Vec::with_capacity(body.len() + 48);
        write_line(&mut line, me, to, body);

        self.output.write_all(&line)
    }

    fn file(&self) -> Option<PathBuf> {
        let name = self.names.get(self.me.index())?;
        Some(self.folder.as_ref()?.join(format!("{name}.disk")))
    }

    /// Makes the oldest `writes` unsynced writes durable. A new file replaces the old one in one
    /// step.
    fn sync(&self, disk: &impl Stored, writes: u32) -> io::Result<()> {
        let Some(file) = self.file() else { return Ok(()) };

        // The disk as a crash after this sync would leave it: later writes are not durable yet.
        let mut durable = disk.clone();
        durable.crash(writes, false);

        let fresh = file.with_extension("new");
        let mut out = File::create(&fresh)?;
        out.write_all(&durable.save())?;
        out.sync_all()?;
        fs::rename(&fresh, &file)?;

        File::open(file.parent().unwrap_or(Path::new(".")))?.sync_all()
    }
}

/// The label of a message: the name of its variant.
fn label(message: &impl std::fmt::Debug) -> String {
    let text = format!("{message:?}");
    let word: String = text.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    if word.is_empty() { "message".into() } else { word }
}

/// A seed that differs from process to process.
fn entropy() -> u64 {
    Key::new(wall_clock().as_nanos()).derive(u64::from(std::process::id())).at(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_survives_in_its_file() {
        let mut disk: Wal<u64, String> = Wal::default();
        disk.append("a".into());
        disk.set(7);
        disk.sync(2);
        assert_eq!(Wal::load(&disk.save()), Ok(disk));
        assert!(<Wal<u64, String>>::load(b"[1").is_err());
    }
}
