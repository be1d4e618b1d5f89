//! Synchronous training without a ring, and without repeating a step.
//!
//! Worker i owns chunk i. It collects that chunk from every worker and sends the sum back, which
//! transfers as many bytes as a ring but takes only two rounds. Workers persist their gradients
//! before sending them and can resume mid-step, so the servers don't need to cache products. There
//! are no acknowledgements. Instead, a node requests any value that it is missing.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};
use splitbrain_computing::training::{
    Chunk, Gradient, Inputs, Product, Replica, Request, Response, Shard, Training,
};

const RETRY_INTERVAL: Duration = ms(100);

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
    journal: Journal,
    products: BTreeMap<NodeId, Product>,
    /// The contributions to this worker's chunk, by step and sender.
    parts: BTreeMap<u32, BTreeMap<NodeId, Chunk>>,
    /// The fully summed chunks for the current step, by owner.
    sums: BTreeMap<NodeId, Chunk>,
}

/// A worker's persistent state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Journal {
    replica: Replica,
    /// The results of this step and the previous one. No node is further behind.
    results: BTreeMap<u32, Results>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Results {
    gradient: Gradient,
    chunks: Vec<Chunk>,
    sum: Option<Chunk>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server {
    shard: Shard,
    /// Each worker's inputs for the current step.
    inputs: BTreeMap<NodeId, Inputs>,
    /// Inputs for the next step, which have to wait until the current one completes.
    early: BTreeMap<NodeId, Inputs>,
    updates: BTreeMap<NodeId, (Inputs, Gradient)>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    Inputs { step: u32, inputs: Inputs },
    Product { step: u32, product: Product },
    Gradient { step: u32, gradient: Gradient },
    Part { step: u32, chunk: Chunk },
    Sum { step: u32, chunk: Chunk },
    Resend { step: u32, value: Value },
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Value {
    Gradient,
    Part,
    Sum,
}

impl Node for Trainer {
    type Api = Training;
    type Message = Message;
    type Timer = ();
    type Disk = Wal<Option<Journal>, ()>;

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

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        match &self.role {
            Role::Worker(worker) => worker.request_missing(cx),
            Role::Server(server) => server.request_missing(cx),
        }
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        match &self.role {
            Role::Worker(worker) => {
                shapes.value("step", worker.journal.replica.step());
                if let Some(loss) = worker.journal.replica.loss() {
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
            Role::Worker(worker) => worker.journal.replica.is_finished(),
            Role::Server(server) => server.shard.is_finished(),
        };
        while is_finished && let Some(id) = self.waiting.pop() {
            cx.reply(id, self.weights());
        }
    }

    fn weights(&self) -> Response {
        let checksum = match &self.role {
            Role::Worker(worker) => worker.journal.replica.checksum(),
            Role::Server(server) => server.shard.checksum(),
        };
        Response::Weights { checksum }
    }
}

impl Server {
    fn start(cx: &mut Context<Trainer>) -> Self {
        cx.set_timer((), RETRY_INTERVAL);
        Self {
            shard: Shard::new(cx),
            inputs: BTreeMap::new(),
            early: BTreeMap::new(),
            updates: BTreeMap::new(),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Trainer>, from: NodeId, message: Message) {
        let current = self.shard.step();
        match message {
            Message::Inputs { step, inputs } if step == current => self.multiply(cx, from, inputs),
            Message::Inputs { step, inputs } if step > current => {
                self.early.insert(from, inputs);
            }
            Message::Gradient { step, gradient } if step == current => {
                if let Some(inputs) = self.inputs.get(&from) {
                    self.updates.insert(from, (inputs.clone(), gradient));
                    self.apply_if_complete(cx);
                }
            }
            _ => {}
        }
    }

    fn multiply(&mut self, cx: &mut Context<Trainer>, worker: NodeId, inputs: Inputs) {
        let product = self.shard.multiply(&inputs);
        cx.send(worker, Message::Product { step: self.shard.step(), product });
        self.inputs.insert(worker, inputs);
    }

    fn apply_if_complete(&mut self, cx: &mut Context<Trainer>) {
        if self.updates.len() < cx.part("worker").len() {
            return;
        }
        let updates: Vec<_> = std::mem::take(&mut self.updates).into_values().collect();
        self.shard.apply(cx, &updates);
        self.inputs.clear();
        for (worker, inputs) in std::mem::take(&mut self.early) {
            self.multiply(cx, worker, inputs);
        }
        cx.set_timer((), RETRY_INTERVAL);
    }

    fn request_missing(&self, cx: &mut Context<Trainer>) {
        if self.shard.is_finished() {
            return;
        }
        for &worker in self.inputs.keys().filter(|worker| !self.updates.contains_key(worker)) {
            cx.send(worker, Message::Resend { step: self.shard.step(), value: Value::Gradient });
        }
        cx.set_timer((), RETRY_INTERVAL);
    }
}

impl Worker {
    fn start(cx: &mut Context<Trainer>) -> Self {
        let fresh = || Journal { replica: Replica::new(cx), results: BTreeMap::new() };
        let worker = Self {
            journal: cx.disk.get().clone().unwrap_or_else(fresh),
            products: BTreeMap::new(),
            parts: BTreeMap::new(),
            sums: BTreeMap::new(),
        };
        worker.request_missing(cx);
        worker
    }

    fn on_message(&mut self, cx: &mut Context<Trainer>, from: NodeId, message: Message) {
        let current = self.journal.replica.step();
        match message {
            Message::Product { step, product } if step == current => {
                self.products.insert(from, product);
                self.backward_if_complete(cx, step);
            }
            Message::Part { step, chunk } if step >= current => {
                self.parts.entry(step).or_default().insert(from, chunk);
                self.sum_if_complete(cx, step);
            }
            Message::Sum { step, chunk } if step == current => {
                self.sums.insert(from, chunk);
                self.apply_if_complete(cx, step);
            }
            Message::Resend { step, value } => self.send_value(cx, &[from], step, value),
            _ => {}
        }
    }

    fn backward_if_complete(&mut self, cx: &mut Context<Trainer>, step: u32) {
        let (workers, servers) = (cx.part("worker"), cx.part("server"));
        if self.products.len() < servers.len() || self.journal.results.contains_key(&step) {
            return;
        }
        let products: Vec<_> = self.products.values().cloned().collect();
        let (gradient, chunks) = self.journal.replica.backward(cx, &products);
        self.journal.results.insert(step, Results { gradient, chunks, sum: None });
        self.persist(cx);
        self.send_value(cx, &workers, step, Value::Part);
        self.send_value(cx, &servers, step, Value::Gradient);
    }

    fn sum_if_complete(&mut self, cx: &mut Context<Trainer>, step: u32) {
        let (workers, parts) = (cx.part("worker"), &self.parts[&step]);
        let Some(results) = self.journal.results.get_mut(&step) else { return };
        if parts.len() < workers.len() || results.sum.is_some() {
            return;
        }
        results.sum = parts.values().cloned().reduce(|mut sum, part| {
            sum.add(&part);
            sum
        });
        // No sync is needed, because the persisted parts produce the same sum after a crash.
        self.send_value(cx, &workers, step, Value::Sum);
    }

    fn apply_if_complete(&mut self, cx: &mut Context<Trainer>, step: u32) {
        if self.sums.len() < cx.part("worker").len() {
            return;
        }
        let sums: Vec<_> = std::mem::take(&mut self.sums).into_values().collect();
        self.journal.replica.apply(cx, &sums);
        self.journal.results.retain(|&old, _| old == step);
        self.persist(cx);
        self.products.clear();
        self.parts.remove(&step);
        self.request_missing(cx);
    }

    fn persist(&self, cx: &mut Context<Trainer>) {
        cx.disk.set(Some(self.journal.clone()));
        cx.sync();
    }

    /// Sends a stored value to these nodes, if it exists yet.
    fn send_value(&self, cx: &mut Context<Trainer>, nodes: &[NodeId], step: u32, value: Value) {
        let Some(Results { gradient, chunks, sum }) = self.journal.results.get(&step) else {
            return;
        };
        for &node in nodes {
            let message = match (value, sum) {
                (Value::Gradient, _) => Message::Gradient { step, gradient: gradient.clone() },
                (Value::Part, _) => Message::Part { step, chunk: chunks[node.index()].clone() },
                (Value::Sum, Some(sum)) => Message::Sum { step, chunk: sum.clone() },
                (Value::Sum, None) => return,
            };
            cx.send(node, message);
        }
    }

    /// Requests every value that the current step is missing. After a restart, that includes this
    /// worker's own values.
    fn request_missing(&self, cx: &mut Context<Trainer>) {
        let replica = &self.journal.replica;
        if replica.is_finished() {
            return;
        }
        cx.set_timer((), RETRY_INTERVAL);
        let step = replica.step();
        let Some(results) = self.journal.results.get(&step) else {
            for server in cx.part("server") {
                if !self.products.contains_key(&server) {
                    cx.send(server, Message::Inputs { step, inputs: replica.inputs(server) });
                }
            }
            return;
        };
        for worker in cx.part("worker") {
            let has_part = self.parts.get(&step).is_some_and(|parts| parts.contains_key(&worker));
            if results.sum.is_none() && !has_part {
                cx.send(worker, Message::Resend { step, value: Value::Part });
            }
            if !self.sums.contains_key(&worker) {
                cx.send(worker, Message::Resend { step, value: Value::Sum });
            }
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<Trainer>()
}
