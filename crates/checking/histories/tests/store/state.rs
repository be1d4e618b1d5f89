//! The requests of each data type, and the answers of a single copy.

use std::collections::BTreeMap;

use splitbrain_core::Rng;
use splitbrain_core::workload::dht;
use splitbrain_histories::Value::{self, Int, List, Map, Nil};

use super::{PHANTOM, below};

/// The function, the value and the key of a request.
#[derive(Clone)]
pub(super) struct Request(pub(super) &'static str, pub(super) Value, pub(super) Option<i64>);

/// The kind of request that is wanted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Read,
    Write,
    Any,
    /// A read at the end.
    Last,
}

/// Draws the requests of one history.
pub(super) struct Requests {
    object: &'static str,
    values: Option<u64>,
    is_simple: bool,
    written: i64,
    /// The key of all requests, while the script is drawn.
    only: Option<i64>,
}

impl Requests {
    pub(super) const fn new(object: &'static str, values: Option<u64>, is_simple: bool) -> Self {
        Self { object, values, is_simple, written: 0, only: None }
    }

    /// Requests of which the last one has another answer without the one before it. Their values
    /// are new.
    pub(super) fn script(&mut self, rng: &mut Rng) -> Vec<Request> {
        let kinds = match self.object {
            "queue" | "unordered-queue" | "total-queue" | "stack" => {
                [Kind::Write, Kind::Read, Kind::Read]
            }
            "mutex" | "lock" => [Kind::Read, Kind::Write, Kind::Write],
            _ => [Kind::Write, Kind::Write, Kind::Read],
        };
        let only = Some(self.key(rng));
        let mut script = Self { values: None, is_simple: true, only, ..*self };
        script.written = self.written.max(100);
        let requests = kinds.map(|kind| script.draw(rng, kind, &State::default(), 0)).into();
        self.written = script.written;
        requests
    }

    pub(super) fn draw(
        &mut self,
        rng: &mut Rng,
        kind: Kind,
        state: &State,
        process: usize,
    ) -> Request {
        let reads =
            matches!(kind, Kind::Read | Kind::Last) || kind == Kind::Any && rng.below(2) == 0;
        // A history of look-ups alone would count as one with independent keys.
        let reads = reads && (self.object != "dht" || self.written > 0);
        let (new, old) = (self.value(rng, reads), Int(1_000 + self.written));
        let held = state.cells.get(&0).cloned();
        let (function, value) = match (self.object, reads) {
            ("multi-register" | "list-append" | "rw-register", _) => ("txn", self.txn(rng, kind)),
            ("cas-register" | "lin-kv", _) if kind == Kind::Any => {
                ("cas", List(vec![held.unwrap_or(old), self.value(rng, false)]))
            }
            ("ladder" | "register" | "cas-register" | "lin-kv" | "comments", false) => {
                ("write", new)
            }
            ("key-value", false) if kind == Kind::Any && rng.below(4) == 0 => {
                let cas = List(vec![held.unwrap_or_else(|| piece(&old)), piece(&new)]);
                rng.pick(&[("put", piece(&new)), ("cas", cas)]).clone()
            }
            ("key-value", false) => ("append", piece(&new)),
            ("key-value", true) => ("get", Nil),
            ("set", false) if kind == Kind::Any => ("remove", self.earlier(rng)),
            ("set" | "set-full", false) => ("add", new),
            ("counter" | "g-counter" | "pn-counter", false) => ("add", Int(1_000)),
            ("queue" | "unordered-queue" | "total-queue", false) => ("enqueue", new),
            ("total-queue", true) if kind == Kind::Last => ("drain", Nil),
            ("queue" | "unordered-queue" | "total-queue", true) => ("dequeue", Nil),
            ("stack", _) => (if reads { "pop" } else { "push" }, if reads { Nil } else { new }),
            ("mutex" | "lock", _) if state.holder == Some(process) => ("release", Nil),
            ("mutex" | "lock", _) => (if reads { "release" } else { "acquire" }, Nil),
            ("log", false) => ("append", new),
            _ => self.rarer(rng, kind, reads, new),
        };
        if function == "find" {
            return Request(function, Nil, value.int());
        }
        let is_keyed = matches!(self.object, "register" | "ladder");
        Request(function, value, is_keyed.then(|| self.only.unwrap_or(3 + int(rng.below(2)))))
    }

    fn rarer(
        &mut self,
        rng: &mut Rng,
        kind: Kind,
        reads: bool,
        new: Value,
    ) -> (&'static str, Value) {
        let op = |name: &str, key: Value, value| List(vec![Value::keyword(name), key, value]);
        match (self.object, reads) {
            ("broadcast", false) => ("broadcast", new),
            ("chat", true) if kind == Kind::Any && self.written > 1 => {
                ("compare", List(vec![self.earlier(rng), self.earlier(rng)]))
            }
            ("etcd", true) => ("range", map([("get", Value::text("k"))])),
            ("etcd", false) => {
                let put = map([("put", Value::text("k")), ("value", new)]);
                ("commit", map([("then", List(vec![put]))]))
            }
            ("chat", false) => ("post", new),
            ("bank", false) => ("transfer", List(vec![Int(0), Int(1), Int(1)])),
            ("ledger", false) => ("pay", List(vec![Int(self.written / 2), new])),
            ("dht", false) => ("store", new),
            ("dht", true) => {
                let value = self.earlier(rng).int().and_then(|value| value.try_into().ok());
                ("find", Int(dht::hash(value.expect("values are small")).into()))
            }
            ("contracts", false) => {
                ("transact", List(vec![new, Int(0), Int(1), Int(1), Int(100), List(Vec::new())]))
            }
            ("long-fork", false) => ("txn", List(vec![op("w", new, Int(1))])),
            ("long-fork", true) => {
                let first = 1_001 + (self.written - 1).max(0) / 4 * 4;
                ("txn", List((first..first + 4).map(|key| op("r", Int(key), Nil)).collect()))
            }
            ("kafka", _) => {
                let poll = List(vec![Value::keyword("poll")]);
                let send = op("send", Int(self.only.unwrap_or(int(rng.below(2)))), new);
                let both = vec![poll.clone(), send.clone()];
                (
                    "txn",
                    List(if kind == Kind::Any && !reads {
                        both
                    } else {
                        vec![if reads { poll } else { send }]
                    }),
                )
            }
            ("unique-ids", _) => ("generate", Nil),
            ("echo", _) => ("echo", self.value(rng, false)),
            _ => ("read", Nil),
        }
    }

    fn txn(&mut self, rng: &mut Rng, kind: Kind) -> Value {
        let count = if self.is_simple { 1 } else { rng.between(1, 4) };
        let op = |_| {
            let key = Int(self.only.unwrap_or_else(|| self.key(rng)));
            let is_drawn = kind == Kind::Any || count > 1;
            if if is_drawn { rng.below(2) == 0 } else { kind != Kind::Write } {
                return List(vec![Value::keyword("r"), key, Nil]);
            }
            let name = if self.object == "list-append" { "append" } else { "w" };
            List(vec![Value::keyword(name), key, self.value(rng, false)])
        };
        List((0..count).map(op).collect())
    }

    /// One of three keys. In a long history of transactions, new keys replace the old ones.
    fn key(&self, rng: &mut Rng) -> i64 {
        let is_replaced = matches!(self.object, "list-append" | "rw-register");
        3 + int(rng.below(3)) + if is_replaced { self.written / 200 * 3 } else { 0 }
    }

    /// A value to write. If it is `unused`, the next one is the same.
    fn value(&mut self, rng: &mut Rng, unused: bool) -> Value {
        self.written += i64::from(!unused);
        Int(1_000 + self.values.map_or(self.written, |values| 1 + int(rng.below(values))))
    }

    /// One of the last values.
    fn earlier(&self, rng: &mut Rng) -> Value {
        Int(1_000 + (self.written - int(rng.below(6))).max(1))
    }
}

/// The state of a copy of any data type.
#[derive(Clone, Default)]
pub(super) struct State {
    cells: BTreeMap<i64, Value>,
    lists: BTreeMap<i64, Vec<Value>>,
    sum: i64,
    holder: Option<usize>,
    /// By process and log: the next offset to poll.
    positions: BTreeMap<(usize, i64), usize>,
}

impl State {
    pub(super) const fn halved(&mut self) -> &mut Self {
        self.sum = self.sum / 2_000 * 1_000;
        self
    }

    /// Runs a request. Returns the answer, or `None` if it is refused.
    pub(super) fn run(&mut self, object: &str, process: usize, request: &Request) -> Option<Value> {
        let Request(function, asked, key) = request;
        let cell = key.unwrap_or(0);
        let list = self.lists.entry(0).or_default();
        let pair = asked.list().unwrap_or_default();
        match (*function, object) {
            ("txn", _) => {
                return Some(List(pair.iter().map(|op| self.op(object, process, op)).collect()));
            }
            ("cas", _) => {
                *self.cells.get_mut(&cell).filter(|held| **held == pair[0])? = pair[1].clone();
            }
            ("write", "comments") | ("append", "log") => list.push(asked.clone()),
            ("write" | "put", _) => _ = self.cells.insert(cell, asked.clone()),
            ("append", _) => {
                let held = self.cells.get(&cell).and_then(Value::name).unwrap_or_default();
                self.cells.insert(cell, Value::text(&format!("{held}{}", asked.name()?)));
            }
            ("add", "counter" | "g-counter" | "pn-counter") => self.sum += asked.int()?,
            ("add", _) if list.contains(asked) => (),
            ("remove", _) => list.retain(|element| element != asked),
            ("transfer", _) => self.sum += 1,
            ("pay", _) if list.iter().any(|it| it.field("coin") == Some(&pair[0])) => return None,
            ("pay", _) => list.push(map([("coin", pair[0].clone()), ("to", pair[1].clone())])),
            ("add" | "enqueue" | "push" | "broadcast" | "post" | "store", _) => {
                list.push(asked.clone());
            }
            ("acquire", _) if self.holder.is_none() => {
                (self.holder, self.sum) = (Some(process), self.sum + 1_000);
                return Some(Int(self.sum));
            }
            // A lock whose holder has timed out would stay held for ever, so a mutex lets anyone
            // release it.
            ("release", _) if object == "mutex" || self.holder == Some(process) => {
                _ = self.holder.take()?;
            }
            ("acquire" | "release", _) => return None,
            ("echo", _) => (),
            ("commit", _) => {
                let value = asked.field("then")?.list()?[0].field("value")?;
                self.sum += 1;
                self.cells
                    .insert(0, List(vec![Value::text("k"), value.clone(), Int(self.sum + 1)]));
                return Some(of_etcd(self.sum + 1, None));
            }
            _ => return self.read(object, request),
        }
        Some(asked.clone())
    }

    fn read(&mut self, object: &str, Request(function, asked, key): &Request) -> Option<Value> {
        let list = self.lists.entry(0).or_default();
        Some(match (*function, object) {
            ("dequeue", _) if !list.is_empty() => list.remove(0),
            ("dequeue" | "pop", _) => list.pop().unwrap_or(Nil),
            ("drain", _) => List(std::mem::take(list)),
            ("generate", _) => {
                self.sum += 1_000;
                Int(self.sum)
            }
            ("compare", _) => {
                let place = |at: usize| {
                    list.iter().position(|it| Some(it) == asked.list().and_then(|two| two.get(at)))
                };
                Value::text(if place(0)? < place(1)? { "not_after" } else { "not_before" })
            }
            ("find", _) => {
                let hash = |value: &Value| Some(dht::hash(value.int()?.try_into().ok()?).into());
                list.iter().find(|value| hash(value) == *key).cloned().unwrap_or(Nil)
            }
            ("range", _) => of_etcd(self.sum + 1, self.cells.get(&0).cloned()),
            // The account that collects the fees cannot send a transaction.
            ("transact", _) => return None,
            (_, "contracts") => {
                let holding = |account| {
                    map([("account", Int(account)), ("coins", Int(20_000)), ("tokens", Int(100))])
                };
                List(vec![List(Vec::new()), List((1..=4).map(holding).collect()), Int(1)])
            }
            (_, "counter" | "g-counter" | "pn-counter") => Int(self.sum),
            (_, "bank") => List(vec![Int(900_000 - self.sum), Int(1_000 + self.sum)]),
            (_, "ladder" | "register" | "cas-register" | "lin-kv" | "key-value") => {
                self.cells.get(&key.unwrap_or(0)).cloned().unwrap_or(Nil)
            }
            _ => List(list.clone()),
        })
    }

    /// Runs a part of a transaction.
    fn op(&mut self, object: &str, process: usize, op: &Value) -> Value {
        let mut words = op.list().expect("a micro-op is a list").to_vec();
        let key = words.get(1).and_then(Value::int).unwrap_or(0);
        let list = self.lists.entry(key).or_default();
        match words[0].name() {
            Some("r") if object == "list-append" => words[2] = List(list.clone()),
            Some("r") => words[2] = self.cells.get(&key).cloned().unwrap_or(Nil),
            Some("w") => _ = self.cells.insert(key, words[2].clone()),
            Some("append") => list.push(words[2].clone()),
            Some("send") => {
                list.push(words[2].clone());
                words[2] = List(vec![Int(int(list.len() as u64 - 1)), words[2].clone()]);
            }
            _ => {
                let polled = self.lists.iter().map(|(log, messages)| {
                    let next = self
                        .positions
                        .entry((process, *log))
                        .or_insert(messages.len().saturating_sub(4));
                    let new = (0..).zip(messages).skip(std::mem::replace(next, messages.len()));
                    (Int(*log), List(new.map(|(at, it)| List(vec![Int(at), it.clone()])).collect()))
                });
                words.push(Map(polled.collect()));
            }
        }
        List(words)
    }
}

/// The answer with a value that nobody wrote.
pub(super) fn phantom(object: &str, request: &Request, answer: Option<Value>) -> Value {
    let ghost = Int(PHANTOM);
    let with = |list: &Value, last| List([list.list().unwrap_or_default(), &[last]].concat());
    let answer = answer.unwrap_or(Nil);
    let parts = answer.list().unwrap_or_default();
    match (object, request.0) {
        ("key-value", _) => {
            Value::text(&format!("{PHANTOM};{}", answer.name().unwrap_or_default()))
        }
        ("kafka", _) => {
            let polled = Map(vec![(Int(9), List(vec![List(vec![Int(0), ghost])]))]);
            List(vec![List(vec![Value::keyword("poll"), polled])])
        }
        (_, "txn") => {
            let op = parts[0].list().expect("a micro-op is a list");
            let seen = if object == "list-append" { with(&op[2], ghost) } else { ghost };
            List([&[List(vec![op[0].clone(), op[1].clone(), seen])], &parts[1..]].concat())
        }
        ("ledger", _) => with(&answer, map([("coin", ghost.clone()), ("to", ghost)])),
        ("contracts", _) => {
            let receipt = map([("id", ghost), ("outcome", Value::text("done")), ("gas", Int(21))]);
            List([&[List(vec![receipt])], &parts[1..]].concat())
        }
        ("etcd", _) => {
            let revision = answer.field("revision").and_then(Value::int).unwrap_or(1);
            of_etcd(revision, Some(List(vec![Value::text("k"), ghost, Int(revision)])))
        }
        ("bank", _) => List(vec![parts[0].clone(), ghost]),
        ("counter" | "g-counter" | "pn-counter", _) => Int(PHANTOM * 1_000),
        _ if matches!(answer, List(_)) => with(&answer, ghost),
        _ => ghost,
    }
}

/// Changes a value or a list somewhere in an answer, without changing its form.
pub(super) fn garble(request: &Request, answer: &mut Value, rng: &mut Rng) {
    match answer {
        Int(value @ 1_000..) => *value = (*value + int(rng.below(7)) - 3).max(1_000),
        Value::Text(text) if text.ends_with(';') => {
            let mut pieces = List(text.split_inclusive(';').map(Value::text).collect());
            shuffle(&mut pieces, rng);
            let pieces = pieces.list().unwrap_or_default().iter().filter_map(Value::name);
            *answer = Value::text(&pieces.collect::<String>());
        }
        List(items) if !items.is_empty() => {
            let is_plain = items.iter().all(|it| matches!(it, Int(1_000..) | Map(_)));
            if is_plain && request.0 != "cas" && rng.below(4) > 0 {
                return shuffle(answer, rng);
            }
            let at =
                if items[0].name().is_some() { items.len() - 1 } else { below(rng, items.len()) };
            garble(request, &mut items[at], rng);
        }
        Map(pairs) if !pairs.is_empty() => {
            let at = below(rng, pairs.len());
            match &mut pairs[at].1 {
                polled @ List(_) if rng.below(2) == 0 => shuffle(polled, rng),
                value => garble(request, value, rng),
            }
        }
        _ => (),
    }
}

/// Removes, repeats or moves an item of a list.
fn shuffle(list: &mut Value, rng: &mut Rng) {
    let List(items) = list else { return };
    if items.is_empty() {
        return;
    }
    let [one, other] = [0; 2].map(|_| below(rng, items.len()));
    match rng.below(3) {
        0 => _ = items.remove(one),
        1 => items.insert(other, items[one].clone()),
        _ => items.swap(one, other),
    }
}

/// An answer of etcd with one result, which may have a key.
fn of_etcd(revision: i64, found: Option<Value>) -> Value {
    let count = ("count", Int(found.is_some().into()));
    let result = map([("kvs", List(found.into_iter().collect())), count]);
    map([("revision", Int(revision)), ("results", List(vec![result]))])
}

fn piece(value: &Value) -> Value {
    Value::text(&format!("{value};"))
}

fn map<const N: usize>(fields: [(&str, Value); N]) -> Value {
    Map(fields.map(|(name, value)| (Value::text(name), value)).into())
}

const fn int(number: u64) -> i64 {
    number.cast_signed()
}
