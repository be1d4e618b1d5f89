//! Synchronous training: parameter servers for the sparse layer, and ring all-reduce for the rest.

//<
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

//>
use serde::{Deserialize, Serialize};
//<
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};
use splitbrain_computing::training::{
    Chunk, Gradient, Inputs, Product, Replica, Request, Response, Shard, Training,
};

/// How long a worker waits before it requests missing data again.
const RETRY_INTERVAL: Duration = ms(100);
//>
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes};
//| use splitbrain_computing::training::{
//|     Inputs, Product, Replica, Request, Response, Shard, Training,
//| };

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Trainer {
    role: Role,
    /// The `Finish` requests that are waiting for training to end.
    waiting: Vec<RequestId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Worker(Box<Worker>),
    Server(Box<Server>),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Worker {
    replica: Replica,
    //<
    work: Work,
    /// Chunks from the previous worker in the ring, by step and round. They may arrive early.
    inbox: BTreeMap<(u32, usize), Chunk>,
    //>
}

//<
/// A worker's progress in the current step. After a crash, it repeats the whole step.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Work {
    products: BTreeMap<NodeId, Product>,
    gradient: Option<Gradient>,
    /// The servers that have applied this step.
    applied: BTreeSet<NodeId>,
    chunks: Vec<Chunk>,
    /// The all-reduce round that this worker is waiting to complete.
    round: usize,
    /// The chunk sent in each round, kept for retransmission.
    sent: Vec<Chunk>,
}

/// The state that a worker persists after each step.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Checkpoint {
    replica: Option<Replica>,
    /// The chunks sent in the completed step, which the next worker may still need.
    sent: Vec<Chunk>,
}

//>
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server {
    shard: Shard,
    //<
    /// Each worker's latest step, with its inputs and their product.
    latest: BTreeMap<NodeId, (u32, Inputs, Product)>,
    /// The gradients received for the current step.
    updates: BTreeMap<NodeId, (Inputs, Gradient)>,
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    //<
    // Requests from a worker to a server, each followed by its response.
    Inputs { step: u32, inputs: Inputs },
    Product { step: u32, product: Product },
    Gradient { step: u32, gradient: Gradient },
    Applied { step: u32 },
    // `Chunk` goes to the next worker in the ring, and `Resend` to the previous one.
    Chunk { step: u32, round: usize, chunk: Chunk },
    Resend { step: u32, round: usize },
    //>
    //| Inputs { inputs: Inputs },
    //| Product { product: Product },
    //| // TODO: add messages that carry a `Gradient` and a `Chunk`, and any others you need.
}

impl Node for Trainer {
    type Api = Training;
    type Message = Message;
    //<
    type Timer = &'static str;
    type Disk = Wal<Checkpoint, ()>;
    //>
    //| type Timer = ();
    //| type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let role = match cx.part("worker").contains(&cx.id()) {
            true => Role::Worker(Box::new(Worker::start(cx))),
            false => Role::Server(Box::new(Server::start(cx))),
        };
        Self { role, waiting: Vec::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Read => cx.reply(id, self.weights()),
            Request::Finish => self.waiting.push(id),
        }
        self.reply_if_finished(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match &mut self.role {
            Role::Worker(worker) => worker.on_message(cx, from, message),
            Role::Server(server) => server.on_message(cx, from, message),
        }
        self.reply_if_finished(cx);
    }

    //<
    fn on_timer(&mut self, cx: &mut Context<Self>, _: &'static str) {
        if let Role::Worker(worker) = &self.role {
            worker.send_to_servers(cx);
            worker.request_resend(cx);
        }
    }

    //>
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        match &self.role {
            Role::Worker(worker) => {
                shapes.value("step", worker.replica.step());
                shapes.table("chunks", worker.work.chunks.iter().enumerate()); //<
                if let Some(loss) = worker.replica.loss() {
                    shapes.value("loss", format!("{}.{:03}", loss / 1_000, loss % 1_000));
                }
            }
            Role::Server(server) => shapes.value("step", server.shard.step()),
        }
    }
}

impl Trainer {
    fn reply_if_finished(&mut self, cx: &mut Context<Self>) {
        let is_finished = match &self.role {
            Role::Worker(worker) => worker.replica.is_finished(),
            Role::Server(server) => server.shard.is_finished(),
        };
        while is_finished && let Some(id) = self.waiting.pop() {
            cx.reply(id, self.weights());
        }
    }

    fn weights(&self) -> Response {
        let checksum = match &self.role {
            Role::Worker(worker) => worker.replica.checksum(),
            Role::Server(server) => server.shard.checksum(),
        };
        Response::Weights { checksum }
    }
}

impl Server {
    fn start(cx: &Context<Trainer>) -> Self {
        //<
        Self { shard: Shard::new(cx), latest: BTreeMap::new(), updates: BTreeMap::new() }
        //>
        //| Self { shard: Shard::new(cx) }
    }

    fn on_message(&mut self, cx: &mut Context<Trainer>, from: NodeId, message: Message) {
        //<
        match message {
            Message::Inputs { step, inputs } => self.on_inputs(cx, from, step, inputs),
            Message::Gradient { step, .. } if step < self.shard.step() => {
                cx.send(from, Message::Applied { step });
            }
            Message::Gradient { gradient, .. } => self.on_gradient(cx, from, gradient),
            _ => {}
        }
        //>
        //| // TODO: check which step a message is for. Collect and apply the workers' gradients.
        //| if let Message::Inputs { inputs } = message {
        //|     cx.send(from, Message::Product { product: self.shard.multiply(&inputs) });
        //| }
    }
    //<

    fn on_inputs(&mut self, cx: &mut Context<Trainer>, from: NodeId, step: u32, inputs: Inputs) {
        if step == self.shard.step() {
            let product = self.shard.multiply(&inputs);
            self.latest.insert(from, (step, inputs, product));
        }
        // A worker that repeats a step gets the cached product, since the rows may have changed.
        if let Some((step, _, product)) = self.latest.get(&from) {
            cx.send(from, Message::Product { step: *step, product: product.clone() });
        }
    }

    fn on_gradient(&mut self, cx: &mut Context<Trainer>, from: NodeId, gradient: Gradient) {
        let Some((_, inputs, _)) = self.latest.get(&from) else { return };
        self.updates.insert(from, (inputs.clone(), gradient));
        let (step, workers) = (self.shard.step(), cx.part("worker"));
        // [pslite Synchronized SGD] Update the rows only once every worker's gradient has arrived.
        if self.updates.len() == workers.len() {
            let updates: Vec<_> = std::mem::take(&mut self.updates).into_values().collect();
            self.shard.apply(cx, &updates);
            for worker in workers {
                cx.send(worker, Message::Applied { step });
            }
        }
    }
    //>
}

impl Worker {
    fn start(cx: &mut Context<Trainer>) -> Self {
        //<
        let replica = cx.disk.get().replica.clone().unwrap_or_else(|| Replica::new(cx));
        let worker = Self { replica, work: Work::default(), inbox: BTreeMap::new() };
        worker.send_to_servers(cx);
        worker
        //>
        //| // TODO: resume from a checkpoint after a crash.
        //| let replica = Replica::new(cx);
        //| for server in cx.part("server") {
        //|     cx.send(server, Message::Inputs { inputs: replica.inputs(server) });
        //| }
        //| Self { replica }
    }

    fn on_message(&mut self, cx: &mut Context<Trainer>, from: NodeId, message: Message) {
        //<
        let current = self.replica.step();
        match message {
            Message::Product { step, product } if step == current => {
                self.on_product(cx, from, product);
            }
            Message::Applied { step } if step == current => _ = self.work.applied.insert(from),
            Message::Chunk { step, round, chunk } => _ = self.inbox.insert((step, round), chunk),
            Message::Resend { step, round } => self.on_resend(cx, from, step, round),
            _ => {}
        }
        if self.work.gradient.is_some() {
            self.advance_ring(cx);
            let is_applied = self.work.applied.len() == cx.part("server").len();
            if is_applied && self.work.round == self.rounds() {
                self.finish_step(cx);
            }
        }
        //>
        //| // TODO: collect the products and compute the gradients. Send the `Gradient` to the
        //| // servers, and sum the chunks around the ring. Apply them, and start the next step.
        //| let _ = (cx, from, message);
    }
    //<

    fn on_product(&mut self, cx: &mut Context<Trainer>, from: NodeId, product: Product) {
        let is_new = self.work.products.insert(from, product).is_none();
        if is_new && self.work.products.len() == cx.part("server").len() {
            let products: Vec<_> = self.work.products.values().cloned().collect();
            let (gradient, chunks) = self.replica.backward(cx, &products);
            (self.work.gradient, self.work.chunks) = (Some(gradient), chunks);
            self.send_to_servers(cx);
        }
    }

    /// Resends chunks from round `first` onwards. The requester is at most one step behind, because
    /// completing a step takes every worker's gradient.
    fn on_resend(&self, cx: &mut Context<Trainer>, from: NodeId, step: u32, first: usize) {
        let sent = match self.replica.step().checked_sub(step) {
            Some(0) => self.work.sent.clone(),
            Some(1) => cx.disk.get().sent.clone(),
            _ => return,
        };
        for (round, chunk) in sent.into_iter().enumerate().skip(first) {
            cx.send(from, Message::Chunk { step, round, chunk });
        }
    }

    /// Runs all-reduce rounds until it needs a chunk that has not arrived yet.
    fn advance_ring(&mut self, cx: &mut Context<Trainer>) {
        let (workers, me, step) = (cx.part("worker"), cx.id().index(), self.replica.step());
        let count = workers.len();
        // The chunk that arrives in one round is the one to send in the next.
        let sent_in = |round: usize| (me + 2 * count - round) % count;
        for round in self.work.round..self.rounds() {
            if self.work.sent.len() == round {
                let chunk = self.work.chunks[sent_in(round)].clone();
                self.work.sent.push(chunk.clone());
                cx.send(workers[(me + 1) % count], Message::Chunk { step, round, chunk });
                cx.set_timer("retry", RETRY_INTERVAL);
            }
            let Some(received) = self.inbox.remove(&(step, round)) else { return };
            let local = &mut self.work.chunks[sent_in(round + 1)];
            match round < count - 1 {
                true => local.add(&received),
                false => *local = received,
            }
            self.work.round += 1;
        }
    }

    fn finish_step(&mut self, cx: &mut Context<Trainer>) {
        let Work { chunks, sent, .. } = std::mem::take(&mut self.work);
        self.replica.apply(cx, &chunks);
        self.inbox.retain(|(step, _), _| *step >= self.replica.step());
        // Checkpoint first, because the other nodes may discard this step once they see the next.
        cx.disk.set(Checkpoint { replica: Some(self.replica.clone()), sent });
        cx.sync();
        self.send_to_servers(cx);
    }

    /// Sends each server the request that it has not responded to yet.
    fn send_to_servers(&self, cx: &mut Context<Trainer>) {
        if self.replica.is_finished() {
            return;
        }
        let step = self.replica.step();
        for server in cx.part("server") {
            if !self.work.products.contains_key(&server) {
                cx.send(server, Message::Inputs { step, inputs: self.replica.inputs(server) });
            } else if let Some(gradient) = &self.work.gradient
                && !self.work.applied.contains(&server)
            {
                cx.send(server, Message::Gradient { step, gradient: gradient.clone() });
            }
        }
        cx.set_timer("retry", RETRY_INTERVAL);
    }

    fn request_resend(&self, cx: &mut Context<Trainer>) {
        let (workers, round) = (cx.part("worker"), self.work.round);
        if round < self.rounds() {
            let previous = workers[(cx.id().index() + workers.len() - 1) % workers.len()];
            cx.send(previous, Message::Resend { step: self.replica.step(), round });
        }
    }

    /// [nccltests AllReduce] A chunk takes n − 1 hops to sum, and n − 1 more to reach every worker.
    fn rounds(&self) -> usize {
        2 * self.work.chunks.len().saturating_sub(1)
    }
    //>
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<Trainer>()
}
