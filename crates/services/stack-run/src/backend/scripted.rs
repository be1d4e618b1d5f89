//! A backend for unit tests. Its programs are one closure, so a whole run takes milliseconds.
//!
//! IDEA        The programs speak real HTTP, one request per connection. The decoders, the network
//!             and the faults therefore work exactly as they do with processes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};

use anyhow::Result;
use splitbrain_stack_model::config::{System, Target};
use splitbrain_stack_model::ids::{ConnectionId, HostId, Side};
use typed_index_collections::TiVec;

use super::interface::{Backend, Event, Launch, Packet, Signal};

/// Handles an input for the program with this name.
pub type Script = Box<dyn FnMut(&mut Io<'_>, &str, Input)>;

pub enum Input {
    Start,
    Timer,
    /// A request, such as `POST /charges/1`.
    Request(ConnectionId, String),
    /// The response's status, or `None` if the connection failed.
    Response(Option<u16>),
}

pub struct Scripted<'a> {
    script: Script,
    io: Io<'a>,
}

/// What a script can do, on behalf of the host that is handling an input.
pub struct Io<'a> {
    pub now: u64,
    pub seed: u64,
    system: &'a System,
    /// The environment of the program that started last.
    pub variables: BTreeMap<String, String>,
    pub host: HostId,
    events: VecDeque<Event>,
    timers: BTreeMap<HostId, u64>,
    paused: BTreeSet<HostId>,
    /// The request on each connection, until it completes.
    requests: TiVec<ConnectionId, Option<String>>,
}

impl Io<'_> {
    pub fn request(&mut self, to: &str, request: &str) {
        let connection = self.requests.push_and_get_key(Some(request.into()));
        let to = self.system.target(to).expect("the script names a machine");
        let syn = Packet::Syn { client_port: 0 };
        self.events.push_back(Event::Connect { connection, from: self.host, to, syn });
    }

    pub fn respond(&mut self, connection: ConnectionId, status: u16) {
        let text = format!("HTTP/1.1 {status} X\r\nContent-Length: 0\r\n\r\n");
        self.send(connection, Side::Callee, Packet::Data(text.into()));
    }

    pub fn print(&mut self, line: &str) {
        self.events.push_back(Event::Stdout(self.host, format!("{line}\n").into()));
    }

    pub fn set_timer(&mut self, delay: u64) {
        self.timers.insert(self.host, self.now + delay);
    }

    pub fn exit(&mut self, status: u8) {
        self.timers.remove(&self.host);
        self.events.push_back(Event::Exited(self.host, status == 0, format!("status {status}")));
    }

    fn send(&mut self, connection: ConnectionId, side: Side, kind: Packet) {
        self.events.push_back(Event::Packet { connection, side, kind });
    }
}

impl<'a> Scripted<'a> {
    pub fn new(system: &'a System, script: Script) -> Self {
        let (now, seed, variables, host, events, timers, paused, requests) = Default::default();
        Self {
            script,
            io: Io { now, seed, system, variables, host, events, timers, paused, requests },
        }
    }

    fn handle(&mut self, host: HostId, input: Input) {
        self.io.host = host;
        let name = &self.io.system.program(host).name;
        (self.script)(&mut self.io, name, input);
    }
}

impl Backend for Scripted<'_> {
    fn now(&self) -> u64 {
        self.io.now
    }

    fn address(&self, _: Option<HostId>, _: Target) -> SocketAddrV4 {
        SocketAddrV4::new(Ipv4Addr::LOCALHOST, 80)
    }

    fn ports(&self, _: HostId) -> [u16; 2] {
        [80, 81]
    }

    fn data(&self, _: HostId) -> PathBuf {
        "/data".into()
    }

    fn start(&mut self, host: HostId, launch: Launch) -> Result<()> {
        self.io.seed = launch.seed;
        self.io.variables = launch.variables.into_iter().collect();
        self.io.events.push_back(Event::Listening(host));
        self.handle(host, Input::Start);
        Ok(())
    }

    fn signal(&mut self, host: HostId, signal: Signal) {
        self.io.host = host;
        match signal {
            Signal::Kill(_) => _ = self.io.timers.remove(&host),
            Signal::Terminate => self.io.exit(0),
            Signal::Pause => _ = self.io.paused.insert(host),
            Signal::Resume => _ = self.io.paused.remove(&host),
            Signal::Suspend
            | Signal::Wake
            | Signal::FillDisk
            | Signal::FreeDisk
            | Signal::Doze(_)
            | Signal::ReportFileOperations
            | Signal::FinishFileOperation { .. }
            | Signal::WatchDisk(_)
            | Signal::ResetDisk
            | Signal::ShiftClock(_) => {}
        }
    }

    fn deliver(&mut self, connection: ConnectionId, side: Side, host: HostId, packet: Packet) {
        let Some(request) = self.io.requests[connection].clone() else { return };
        let status = match (side, packet) {
            (_, Packet::Syn { .. }) => return self.io.send(connection, side, Packet::SynAck),
            (_, Packet::SynAck) => {
                let text = format!("{request} HTTP/1.1\r\n\r\n");
                return self.io.send(connection, side, Packet::Data(text.into()));
            }
            (Side::Callee, Packet::Data(bytes)) => {
                let text = String::from_utf8_lossy(&bytes);
                let request = text.split(" HTTP/").next().unwrap_or("").into();
                return self.handle(host, Input::Request(connection, request));
            }
            (Side::Callee, _) => return,
            (Side::Caller, Packet::Data(bytes)) if bytes.ends_with(b"\r\n\r\n") => {
                String::from_utf8_lossy(&bytes[9..12]).parse().ok()
            }
            (Side::Caller, _) => None,
        };
        self.io.requests[connection] = None;
        self.io.send(connection, side, Packet::Reset);
        self.handle(host, Input::Response(status));
    }

    fn open(&mut self, _: HostId, _: Target) -> ConnectionId {
        self.io.requests.push_and_get_key(Some(String::new()))
    }

    fn wait(&mut self, until: u64) -> Option<Event> {
        while self.io.events.is_empty() {
            let timers = self.io.timers.iter().map(|(host, at)| (*at, *host));
            let next =
                timers.filter(|(at, host)| *at <= until && !self.io.paused.contains(host)).min();
            self.io.now = self.io.now.max(next.map_or(until, |it| it.0));
            let (_, host) = next?;
            self.io.timers.remove(&host);
            self.handle(host, Input::Timer);
        }
        self.io.events.pop_front()
    }

    fn save(&mut self, _: HostId, _: &Path) -> Result<()> {
        Ok(())
    }
}
