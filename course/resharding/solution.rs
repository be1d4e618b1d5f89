//! Resharding: the old owner of a shard stops serving it, and sends it to the new owner.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::load::Both;
use splitbrain::workload::lin_kv::{Request, Response};
use splitbrain::workload::sharded_kv::{self, Configuration, Directory, Message, ShardedKv};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long a server waits for a response before it resends a message.
const RETRY_INTERVAL: Duration = ms(150);
/// How many times a server forwards a request by default. By then, the client has timed out.
const MAX_FORWARDS: u64 = 7;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server {
    /// The state that must survive a crash. `save` writes it to disk.
    saved: Saved,
    /// Received configurations that are newer than `saved.configuration`, by number.
    later: BTreeMap<u64, Configuration>,
    /// Pending client requests, and how many times each has been forwarded.
    open: BTreeMap<RequestId, (Request, u64)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
struct Saved {
    /// This server's current configuration.
    configuration: Configuration,
    /// The shards that this server serves.
    shards: BTreeMap<usize, Shard>,
    //<
    /// Shards being handed off, which are kept until their new owners have persisted them.
    outgoing: BTreeMap<usize, Shard>,
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
struct Shard {
    values: BTreeMap<u64, u64>,
    /// The sequence number and result of each client's last update, used to deduplicate retries.
    executed: BTreeMap<u32, (u32, Result<Response, ErrorCode>)>,
}

/// The messages between servers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum PeerMessage {
    /// Forwards a client request to the server that owns its key.
    ClientRequest { id: RequestId, request: Request },
    /// Returns the result to the server that forwarded the request.
    ClientResponse { id: RequestId, result: Result<Response, ErrorCode> },
    //<
    /// Hands a shard to its owner in configuration `number`.
    Move { number: u64, shard: usize, data: Shard },
    /// Tells the old owner that the new owner has persisted the shard.
    Moved { number: u64, shard: usize },
    //>
    //| // TODO: add the messages that move a shard.
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Forward(RequestId),
    Resend, //<
}

impl Node for Server {
    type Api = ShardedKv;
    type Message = Message<PeerMessage>;
    type Timer = Timer;
    type Disk = Wal<Saved, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut saved = cx.disk.get().clone();
        if saved == Saved::default() {
            saved.configuration = Configuration::first(cx);
            let owned = saved.configuration.shards_of(cx.id());
            saved.shards = owned.into_iter().map(|shard| (shard, Shard::default())).collect();
        }
        //<
        let server = Self { saved, later: BTreeMap::new(), open: BTreeMap::new() };
        server.send_shards(cx);
        server
        //>
        //| Self { saved, later: BTreeMap::new(), open: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: sharded_kv::Request) {
        let sharded_kv::Request::Store(request) = request else {
            return cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "ask the directory");
        };
        self.open.insert(id, (request, 0));
        self.forward(cx, id);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message<PeerMessage>) {
        match message {
            Message::Configuration(configuration) => {
                if configuration.number > self.saved.configuration.number {
                    self.later.insert(configuration.number, configuration);
                }
                self.advance(cx);
            }
            Message::Own(PeerMessage::ClientRequest { id, request }) => {
                self.on_forwarded(cx, from, id, &request);
            }
            Message::Own(PeerMessage::ClientResponse { id, result }) => {
                self.on_outcome(cx, id, result);
            }
            //<
            Message::Own(PeerMessage::Move { number, shard, data }) => {
                self.on_move(cx, from, number, shard, data);
            }
            Message::Own(PeerMessage::Moved { number, shard }) => self.on_moved(cx, number, shard),
            //>
            Message::Done { .. } => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Forward(id) => self.forward(cx, id),
            Timer::Resend => self.send_shards(cx), //<
        }
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let list = |shards: &BTreeMap<usize, Shard>| format!("{:?}", Vec::from_iter(shards.keys()));
        shapes.value("serves", list(&self.saved.shards));
        shapes.value("configuration", self.saved.configuration.number);
        shapes.value("hands over", list(&self.saved.outgoing)); //<
    }
}

/// Moving shards.
impl Server {
    //<
    /// Applies configurations in order, finishing each one's migration before starting the next.
    fn advance(&mut self, cx: &mut Context<Self>) {
        while self.is_migration_done(cx.id()) {
            let number = self.saved.configuration.number;
            let Some(next) = self.later.remove(&(number + 1)) else {
                return cx.send(cx.part("directory")[0], Message::Done { number });
            };
            for (shard, owner) in next.owners.iter().enumerate() {
                if *owner != cx.id()
                    && let Some(data) = self.saved.shards.remove(&shard)
                {
                    self.saved.outgoing.insert(shard, data);
                }
            }
            self.saved.configuration = next;
            // Persist before sending, so that a crash cannot make this server the owner again.
            self.save(cx);
            self.send_shards(cx);
        }
    }

    /// Returns whether every incoming and outgoing shard of the current configuration has moved.
    fn is_migration_done(&self, me: NodeId) -> bool {
        let Saved { configuration, shards, outgoing } = &self.saved;
        outgoing.is_empty()
            && configuration.shards_of(me).iter().all(|shard| shards.contains_key(shard))
    }

    /// Sends or resends every outgoing shard.
    fn send_shards(&self, cx: &mut Context<Self>) {
        let Configuration { number, ref owners, .. } = self.saved.configuration;
        for (&shard, data) in &self.saved.outgoing {
            cx.send(
                owners[shard],
                Message::Own(PeerMessage::Move { number, shard, data: data.clone() }),
            );
        }
        if !self.saved.outgoing.is_empty() {
            cx.set_timer(Timer::Resend, RETRY_INTERVAL);
        }
    }

    fn on_move(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        number: u64,
        shard: usize,
        data: Shard,
    ) {
        // Ignore a shard for a future configuration. The sender will retry.
        if number > self.saved.configuration.number {
            return;
        }
        // The sender repeats this message until it gets a confirmation.
        let current = self.saved.configuration.number;
        let may_install = number == current && !self.saved.shards.contains_key(&shard);
        if may_install {
            self.saved.shards.insert(shard, data);
            self.save(cx);
        }
        cx.send(from, Message::Own(PeerMessage::Moved { number, shard }));
        self.advance(cx);
    }

    fn on_moved(&mut self, cx: &mut Context<Self>, number: u64, shard: usize) {
        if number == self.saved.configuration.number && self.saved.outgoing.remove(&shard).is_some()
        {
            self.save(cx);
            self.advance(cx);
        }
    }
    //>
    //| /// Applies newer configurations, and reports this server's progress to the directory.
    //| fn advance(&mut self, cx: &mut Context<Self>) {
    //|     // TODO: move the data. For now, the old owner drops it and the new one starts empty.
    //|     while let Some((_, next)) = self.later.pop_first() {
    //|         let owned = next.shards_of(cx.id());
    //|         self.saved.shards.retain(|shard, _| owned.contains(shard));
    //|         for shard in owned {
    //|             self.saved.shards.entry(shard).or_default();
    //|         }
    //|         self.saved.configuration = next;
    //|         self.save(cx);
    //|     }
    //|     let number = self.saved.configuration.number;
    //|     cx.send(cx.part("directory")[0], Message::Done { number });
    //| }
}

/// Serving clients. This part is complete.
impl Server {
    /// Forwards a request to the owner of its key, according to the newest known configuration.
    fn forward(&mut self, cx: &mut Context<Self>, id: RequestId) {
        let max_tries = cx.parameter("forwards", MAX_FORWARDS);
        let Some((request, tries)) = self.open.remove(&id).filter(|(_, tries)| *tries < max_tries)
        else {
            return;
        };
        let newest = self.later.values().next_back().unwrap_or(&self.saved.configuration);
        let owner = newest.owners[newest.shard_of(request.key())];
        self.open.insert(id, (request.clone(), tries + 1));
        cx.send(owner, Message::Own(PeerMessage::ClientRequest { id, request }));
        cx.set_timer(Timer::Forward(id), RETRY_INTERVAL);
    }

    /// Executes a request if this server has its shard, without applying any update twice.
    /// Otherwise it ignores the request, and the sender retries here or at another server.
    fn on_forwarded(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        id: RequestId,
        request: &Request,
    ) {
        let shard = self.saved.configuration.shard_of(request.key());
        let Some(data) = self.saved.shards.get_mut(&shard) else { return };
        let result = match data.executed.get(&id.client) {
            Some((last, _)) if *last > id.sequence => return,
            Some((last, result)) if *last == id.sequence => result.clone(),
            _ if matches!(request, Request::Read { .. }) => data.execute(request),
            _ => {
                let result = data.execute(request);
                data.executed.insert(id.client, (id.sequence, result.clone()));
                self.save(cx);
                result
            }
        };
        cx.send(from, Message::Own(PeerMessage::ClientResponse { id, result }));
    }

    fn on_outcome(
        &mut self,
        cx: &mut Context<Self>,
        id: RequestId,
        result: Result<Response, ErrorCode>,
    ) {
        if self.open.remove(&id).is_some() {
            cx.cancel_timer(Timer::Forward(id));
            match result {
                Ok(response) => cx.reply(id, sharded_kv::Response::Store(response)),
                Err(code) => cx.reply_error(id, code, ""),
            }
        }
    }

    /// Writes `saved` to disk atomically. Later messages are held back until it is durable.
    fn save(&self, cx: &mut Context<Self>) {
        cx.disk.set(self.saved.clone());
        cx.sync();
    }
}

impl Shard {
    fn execute(&mut self, request: &Request) -> Result<Response, ErrorCode> {
        match (request, self.values.get(&request.key()).copied()) {
            (&Request::Write { key, value }, _) => {
                self.values.insert(key, value);
                Ok(Response::WriteOk)
            }
            (_, None) => Err(ErrorCode::KEY_DOES_NOT_EXIST),
            (Request::Read { .. }, Some(value)) => Ok(Response::ReadOk { value }),
            (&Request::Cas { key, from, to }, Some(value)) if value == from => {
                self.values.insert(key, to);
                Ok(Response::CasOk)
            }
            (Request::Cas { .. }, Some(_)) => Err(ErrorCode::PRECONDITION_FAILED),
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<Both<Directory<PeerMessage>, Server>>()
}
