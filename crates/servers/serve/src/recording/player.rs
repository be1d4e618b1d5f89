//! The player: it gives a node what a recording contains, and compares what the node does.

use std::collections::VecDeque;
use std::time::Duration;

use serde::de::DeserializeOwned;
use splitbrain_core::{
    Choices, Context, Disk as _, Effect, Finding, Key, Node as _, NodeId, Time, Trace, caught,
};

use super::story::{CLIENTS, Story};
use super::{FILE, Head, Input, MAGIC, Note, bytes};
use crate::data::{forget, unpack};
use crate::disk::contents;
use crate::store::{Disk, Message, Record, Store};

/// A server that has lived through its recording once more.
#[derive(Debug)]
pub struct Replayed {
    /// The server.
    pub node: NodeId,
    /// The version of the program that has made the recording.
    pub version: String,
    /// The start of the server, on its wall clock: the time since 1970.
    pub started: Duration,
    /// The time from the start of the server to the last input.
    pub lasted: Duration,
    /// The number of inputs.
    pub inputs: u64,
    /// The number of effects that were the same as in the recording.
    pub effects: u64,
    /// The events. Of a long recording, the messages of the beginning are left out.
    pub trace: Trace,
    /// Whether the last input has all its effects. Otherwise the server was killed there, or its
    /// disk has failed.
    pub is_whole: bool,
    /// The panic or the first difference, if there is one.
    pub findings: Vec<Finding>,
}

/// Plays a recording.
///
/// # Errors
/// If the file is no recording, is damaged, or is of another format.
pub fn replay(file: &[u8]) -> Result<Replayed, String> {
    let Some(frames) = file.strip_prefix(MAGIC) else {
        let is_other = file.starts_with(&MAGIC[..MAGIC.len() - 2]);
        return Err(match is_other {
            true => "this recording was made by an incompatible version of splitbrain".into(),
            false => "this is not a server recording".into(),
        });
    };
    let frames = contents(FILE, frames).map_err(|rot| {
        format!("the data at byte {} is damaged, but later data is intact", rot.at + MAGIC.len())
    })?;
    let mut frames = frames.into_iter();
    let cut = || "the file is truncated: the server's initial data is incomplete".to_owned();
    let head: Head = read(frames.next().ok_or_else(cut)?)?;
    if head.node.0 >= CLIENTS {
        return Err(format!("invalid server name {}: expected n1 to n{CLIENTS}", head.node));
    }
    let mut records: Vec<Record> = Vec::new();
    while (records.len() as u64) < head.records {
        records.extend(read::<Vec<Record>>(frames.next().ok_or_else(cut)?)?);
    }
    let mut notes = Vec::new();
    for frame in frames {
        let mut rest = frame;
        while !rest.is_empty() {
            let (note, more) =
                postcard::take_from_bytes(rest).map_err(|error| format!("unreadable: {error}"))?;
            notes.push(note);
            rest = more;
        }
    }
    Ok(Player::new(&head, records).play(head, notes))
}

fn read<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    unpack(bytes).map_err(|error| error.to_string())
}

/// The node, while it plays.
struct Player {
    cx: Context<Store>,
    to_itself: VecDeque<Message>,
    story: Story,
    sum: crc32fast::Hasher,
    effects: u64,
}

impl Player {
    fn new(head: &Head, mut records: Vec<Record>) -> Self {
        let mut disk = Disk::default();
        let unsynced = records.len().saturating_sub(head.unsynced as usize);
        let unsynced = records.split_off(unsynced);
        for record in records {
            disk.append(record);
        }
        disk.set(head.register.clone());
        disk.sync(disk.unsynced());
        for record in unsynced {
            disk.append(record);
        }
        let choices = Choices::Random(Key::new(head.seed), 0);
        let mut cx = Context::boot(head.node, head.nodes, disk, choices);
        cx.wind(Time::ZERO, head.wall);
        let (to_itself, story) = (VecDeque::new(), Story::new(head.node));
        Self { cx, to_itself, story, sum: crc32fast::Hasher::new(), effects: 0 }
    }

    /// Starts the node, and gives it all inputs.
    fn play(mut self, head: Head, notes: Vec<Note<Input>>) -> Replayed {
        let inputs = notes.iter().filter(|note| matches!(note, Note::Input(..))).count() as u64;
        let is_whole = matches!(notes.last(), Some(Note::Done(_)));
        let (mut now, mut played, mut findings) = (Time::ZERO, 0, Vec::new());
        let mut store = None;
        self.story.start();
        let started = caught(|| store = Some(Store::start(&mut self.cx)));
        findings.extend(started.err().map(|panic| self.panic(now, &panic)));
        self.perform(now);
        for note in notes {
            let Some(store) = store.as_mut().filter(|_| findings.is_empty()) else { break };
            match note {
                Note::Done(sum) if std::mem::take(&mut self.sum).finalize() != sum => {
                    let (version, mine) = (&head.version, env!("CARGO_PKG_VERSION"));
                    let why = match version == mine {
                        true => "The recording may come from a different build.".into(),
                        false => {
                            format!(
                                "It was recorded by version {version}, but this is version {mine}."
                            )
                        }
                    };
                    let sentence = format!(
                        "{} diverged from the recording after input {played} of {inputs}, at \
                         {now}. {why}",
                        head.node
                    );
                    findings.push(Finding::new("NODE-NONDET", sentence));
                }
                Note::Done(_) => {}
                Note::Input(after, wall, input) => {
                    now += Duration::from_nanos(after);
                    played += 1;
                    self.story.input(now, &input, self.to_itself.front(), inputs - played);
                    self.cx.wind(now, wall);
                    let (cx, to_itself) = (&mut self.cx, &mut self.to_itself);
                    if let Err(panic) = caught(|| input.give(store, cx, to_itself)) {
                        findings.push(self.panic(now, &panic));
                    } else {
                        self.perform(now);
                    }
                }
            }
        }
        let Head { node, version, wall, .. } = head;
        let started = wall - Time::ZERO;
        let (lasted, effects, trace) = (now - Time::ZERO, self.effects, self.story.finish());
        Replayed {
            node,
            version,
            started,
            lasted,
            inputs: played,
            effects,
            trace,
            is_whole,
            findings,
        }
    }

    fn panic(&mut self, now: Time, why: &str) -> Finding {
        self.story.crash(now, why);
        Finding::new("NODE-PANIC", format!("{} panicked at {now}: {why}", self.cx.id()))
    }

    /// Notes the effects, as the server has performed them.
    fn perform(&mut self, now: Time) {
        let me = self.cx.id();
        for effect in std::mem::take(self.cx.effects()) {
            self.sum.update(&bytes(&effect, &self.cx.disk));
            self.effects += 1;
            self.story.effect(now, &effect);
            match effect {
                Effect::Send { to, message, .. } if to == me => self.to_itself.push_back(message),
                Effect::Sync { writes } => forget(&mut self.cx.disk, writes),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use splitbrain_algorithms::raft::{Configuration, Entry, Index, Payload, Snapshot, Term};
    use splitbrain_core::RequestId;
    use tempfile::TempDir;

    use super::super::Recorder;
    use super::*;
    use crate::store::{Bytes, Condition, Request, Timer, Write};

    const WALL: Time = Time::from_nanos(1 << 60);

    /// The only server of a cluster, without a network.
    struct Server {
        store: Store,
        cx: Context<Store>,
        own: VecDeque<Message>,
        recorder: Recorder,
        now: Time,
    }

    impl Server {
        fn start(folder: &Path, disk: Disk) -> Result<Self, String> {
            let recorder = Recorder::begin(folder, (NodeId(0), 1), &disk, 7, WALL).unwrap();
            let choices = Choices::Random(Key::new(7), 0);
            let mut cx = Context::boot(NodeId(0), 1, disk, choices);
            cx.wind(Time::ZERO, WALL);
            let store = caught(|| Store::start(&mut cx))?;
            let mut server = Self { store, cx, own: VecDeque::new(), recorder, now: Time::ZERO };
            server.perform();
            Ok(server)
        }

        fn perform(&mut self) {
            for effect in std::mem::take(self.cx.effects()) {
                self.recorder.effect(&effect, &self.cx.disk);
                match effect {
                    Effect::Send { message, .. } => self.own.push_back(message),
                    Effect::Sync { writes } => forget(&mut self.cx.disk, writes),
                    _ => {}
                }
            }
            self.recorder.done();
        }

        fn give(&mut self, input: Input) {
            let mut next = Some(input);
            while let Some(input) = next.take() {
                self.now += Duration::from_millis(3);
                self.recorder.input(self.now, WALL, &input);
                self.cx.wind(self.now, WALL);
                input.give(&mut self.store, &mut self.cx, &mut self.own);
                self.perform();
                next = (!self.own.is_empty()).then_some(Input::Own);
            }
            self.recorder.flush();
        }
    }

    /// A folder for recordings that is gone after the test.
    struct Folder(TempDir);

    impl Folder {
        fn new(name: &str) -> Self {
            Self(TempDir::with_prefix(name).unwrap())
        }

        fn recording(&self) -> Vec<u8> {
            std::fs::read(self.0.path().join("n1-1.recording")).unwrap()
        }
    }

    /// A server that leads, and has executed some writes.
    fn busy(folder: &Folder) -> Server {
        let mut server = Server::start(folder.0.path(), Disk::default()).unwrap();
        while !server.store.state().is_leader {
            server.give(Input::Timer(Timer::Election));
            server.give(Input::Timer(Timer::Work));
        }
        for sequence in 0..20 {
            let value = Bytes::from(vec![b'x'; 9]);
            let write = Write::Set(value.clone(), value, Condition::Always);
            server.give(Input::Request(RequestId { client: 1, sequence }, Request::Write(write)));
            server.give(Input::Timer(Timer::Work));
            server.give(Input::Timer(Timer::Work));
        }
        assert_eq!(server.store.state().keys, 1, "the test reaches the writes");
        server
    }

    #[test]
    fn a_server_with_an_impossible_name_is_refused() {
        let (node, wall, records, unsynced) = (NodeId(u16::MAX), WALL, 0, 0);
        let (version, register) = (String::new(), Disk::default().get().clone());
        let head = Head { version, node, nodes: 1, seed: 0, wall, register, records, unsynced };
        let head = crate::disk::frame(FILE, 0, &postcard::to_allocvec(&head).unwrap()).unwrap();
        assert!(replay(&[MAGIC, &head].concat()).unwrap_err().contains("expected n1 to"));
    }

    #[test]
    fn a_replayed_server_does_the_same_and_its_answers_are_told() {
        let folder = Folder::new("same");
        drop(busy(&folder));
        let replayed = replay(&folder.recording()).unwrap();
        assert_eq!((replayed.findings, replayed.is_whole), (Vec::new(), true));
        assert!(replayed.inputs > 60 && replayed.effects > 60);
        assert_eq!(replayed.started, WALL - Time::ZERO);
        let answers = replayed.trace.messages.iter().filter(|it| it.label == "Done").count();
        assert_eq!((answers, replayed.trace.lanes.len()), (20, 2));
    }

    #[test]
    fn another_effect_is_noticed() {
        let folder = Folder::new("other");
        let mut server = busy(&folder);
        server.recorder.effect(&Effect::Role("king"), &server.cx.disk);
        server.give(Input::Lost(NodeId(4)));
        drop(server);
        let [finding] = replay(&folder.recording()).unwrap().findings.try_into().unwrap();
        assert_eq!(finding.id, "NODE-NONDET");
        assert!(finding.sentence.contains("The recording may come from"), "{}", finding.sentence);
    }

    #[test]
    fn a_panic_comes_back() {
        let folder = Folder::new("panic");
        let mut disk = Disk::default();
        disk.append(Record::Base(Snapshot::initial(Configuration::of([NodeId(0)])), Vec::new()));
        let entry = Entry { term: Term(1), payload: Payload::Noop };
        disk.append(Record::Entry(Index(5), entry));
        let said = Server::start(folder.0.path(), disk).err().unwrap();
        let replayed = replay(&folder.recording()).unwrap();
        let [finding] = replayed.findings.try_into().unwrap();
        assert_eq!(finding.id, "NODE-PANIC");
        assert!(finding.sentence.ends_with(&said), "{} {said}", finding.sentence);
    }

    #[test]
    fn a_file_that_is_cut_damaged_or_foreign_is_explained() {
        let folder = Folder::new("damaged");
        drop(busy(&folder));
        let whole = folder.recording();
        let why = |file: &[u8]| replay(file).unwrap_err();
        assert_eq!(why(b"{}"), "this is not a server recording");
        let other = [&b"splitbrain recording 2\n"[..], &whole[MAGIC.len()..]].concat();
        assert!(why(&other).contains("incompatible version"));
        assert!(why(&whole[..MAGIC.len() + 9]).contains("the file is truncated"));
        let mut damaged = whole.clone();
        damaged[whole.len() / 2] ^= 4;
        assert!(why(&damaged).contains("is damaged"), "{}", why(&damaged));
        // A killed server leaves such a file.
        let inputs = replay(&whole).unwrap().inputs;
        let cut = replay(&whole[..whole.len() - 3]).unwrap();
        assert!(cut.findings.is_empty() && (1..inputs).contains(&cut.inputs));
    }
}
