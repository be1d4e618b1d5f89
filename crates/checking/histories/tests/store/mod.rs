//! Generates histories of every data type, as the text of a file.
//!
//! IDEA        A store runs each operation at one instant between its request and its answer, so
//!             its histories are valid. A `Flaw` adds one plain error, or many random ones.
//! RULES       Every value has at least four digits. Keys, offsets and counts have fewer.
#![allow(dead_code, reason = "two tests and a benchmark use different parts")]

mod state;

use std::fmt::Write as _;

use splitbrain_core::{Rng, Verdict};
use splitbrain_histories::object::{Object, Question};
use splitbrain_histories::{Budget, Limits, Record, Records, Value};

use state::{Kind, Request, Requests, State};

/// A value that no client writes.
pub(crate) const PHANTOM: i64 = 999_999;

/// The error in a history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Flaw {
    None,
    /// One answer has a value that nobody wrote.
    Phantom,
    /// One answer ignores the operation before it. A counter returns half of its sum.
    Stale,
    /// Two replicas that seldom agree give the answers, and garble some of them.
    Many,
}

/// The description of a history.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Plan {
    pub(crate) object: &'static str,
    pub(crate) operations: usize,
    pub(crate) clients: usize,
    /// How many of a hundred operations time out.
    pub(crate) timeouts: u64,
    /// The number of different values, if they are written more than once.
    pub(crate) values: Option<u64>,
    /// Whether a transaction has only one read or write.
    pub(crate) is_simple: bool,
    pub(crate) flaw: Flaw,
    pub(crate) seed: u64,
}

impl Plan {
    /// A valid history by ten clients, without timeouts.
    pub(crate) const fn new(object: &'static str, operations: usize) -> Self {
        let (values, is_simple, flaw) = (None, false, Flaw::None);
        Self { object, operations, clients: 10, timeouts: 0, values, is_simple, flaw, seed: 1 }
    }

    /// The history in EDN. A plain error comes after 90 % of the operations, from a client of
    /// its own, and changes nothing else.
    pub(crate) fn text(self) -> String {
        let mut run = Run {
            plan: self,
            rng: Rng::new(self.seed),
            requests: Requests::new(self.object, self.values, self.is_simple),
            replicas: Default::default(),
            processes: self.clients + 1,
            text: String::new(),
        };
        let mut clients: Vec<_> =
            (1..=self.clients).map(|process| (process, Doing::Idle)).collect();
        let mut begun = 0;
        while begun < self.operations || clients.iter().any(|it| !matches!(it.1, Doing::Idle)) {
            let (process, doing) = &mut clients[below(&mut run.rng, self.clients)];
            if matches!(doing, Doing::Idle) {
                if begun == self.operations {
                    continue;
                }
                begun += 1;
                if begun == self.operations * 9 / 10 && self.flaw != Flaw::Many {
                    run.alone();
                }
            }
            *doing = run.step(process, std::mem::replace(doing, Doing::Idle));
        }
        run.last_reads();
        run.text
    }
}

/// Reads a history.
pub(crate) fn records(text: &str) -> Vec<Record> {
    let records = Records::open(text.as_bytes(), Limits::default()).expect("it is EDN");
    records.collect::<Result<_, _>>().expect("each event is complete")
}

/// Judges a history by a consistency model, or by the object's own if `model` is empty.
pub(crate) fn judge(object: &str, model: &str, records: &[Record], budget: Budget) -> Verdict {
    let models: Vec<String> = model.split_whitespace().map(String::from).collect();
    let question =
        Question { records, initial: &Value::Nil, models: &models, assumptions: &[], budget };
    let judged = Object::named(object).expect("it is in the table").judge(&question);
    judged.unwrap_or_else(|error| panic!("{object}: {error}"))
}

/// The state of a client.
enum Doing {
    Idle,
    Asked(Request),
    /// The request has run. It has no answer if it was refused.
    Served(Request, Option<Value>),
}

struct Run {
    plan: Plan,
    rng: Rng,
    requests: Requests,
    replicas: [State; 2],
    /// The number of the next new process.
    processes: usize,
    text: String,
}

impl Run {
    fn step(&mut self, process: &mut usize, doing: Doing) -> Doing {
        let times_out = self.rng.below(200) < self.plan.timeouts;
        match doing {
            Doing::Idle => {
                let kind = *self.rng.pick(&[Kind::Read, Kind::Write, Kind::Any]);
                let request = self.requests.draw(&mut self.rng, kind, &self.replicas[0], *process);
                self.event(*process, "invoke", &request, &request.1, "");
                return Doing::Asked(request);
            }
            Doing::Asked(request) | Doing::Served(request, _) if times_out => {
                self.event(*process, "info", &request, &request.1, "");
                *process = self.processes;
                self.processes += 1;
            }
            Doing::Asked(request) => {
                let answer = self.serve(*process, &request);
                return Doing::Served(request, answer);
            }
            Doing::Served(request, answer) => self.answer(*process, &request, answer, ""),
        }
        Doing::Idle
    }

    fn serve(&mut self, process: usize, request: &Request) -> Option<Value> {
        let object = self.plan.object;
        if self.plan.flaw != Flaw::Many {
            return self.replicas[0].run(object, process, request);
        }
        let replica = below(&mut self.rng, 2);
        if self.rng.below(2 + self.plan.seed % 5) == 0 {
            self.replicas[replica] = self.replicas[1 - replica].clone();
        }
        let mut answer = self.replicas[replica].run(object, process, request)?;
        match self.rng.below(if self.plan.seed.is_multiple_of(2) { 12 } else { 200 }) {
            0 => return None,
            1 | 2 => state::garble(request, &mut answer, &mut self.rng),
            _ => (),
        }
        Some(answer)
    }

    /// Lets process 0 write twice and then read, while all others wait.
    fn alone(&mut self) {
        let object = self.plan.object;
        let mut old = State::default();
        let script = self.requests.script(&mut self.rng);
        for (at, request) in script.iter().enumerate() {
            self.event(0, "invoke", request, &request.1, "");
            let before = self.replicas[0].clone();
            let mut answer = self.replicas[0].run(object, 0, request);
            match self.plan.flaw {
                _ if at + 1 < script.len() => old = before,
                Flaw::Stale => answer = old.halved().run(object, 0, request),
                Flaw::Phantom => answer = Some(state::phantom(object, request, answer)),
                Flaw::None | Flaw::Many => (),
            }
            self.answer(0, request, answer, "");
        }
    }

    /// Lets two new processes read after everything has settled.
    fn last_reads(&mut self) {
        for process in self.processes..self.processes + 2 {
            let request = self.requests.draw(&mut self.rng, Kind::Last, &self.replicas[0], process);
            self.event(process, "invoke", &request, &request.1, ", :final? true");
            let answer = self.serve(process, &request);
            self.answer(process, &request, answer, ", :final? true");
        }
    }

    fn answer(&mut self, process: usize, request: &Request, answer: Option<Value>, more: &str) {
        let is_told = request.0 == "cas" && self.plan.object != "cas-register";
        match answer {
            Some(answer) => self.event(process, "ok", request, &answer, more),
            None if is_told => self.event(process, "fail", request, &request.1, ", :error 22"),
            None => self.event(process, "fail", request, &request.1, more),
        }
    }

    fn event(&mut self, process: usize, kind: &str, request: &Request, value: &Value, more: &str) {
        let (function, node) = (request.0, process % 3 + 1);
        _ = write!(
            self.text,
            "{{:process {process}, :node \"n{node}\", :type :{kind}, :f :{function}"
        );
        if let Some(key) = request.2 {
            _ = write!(self.text, ", :key {key}");
        }
        _ = writeln!(self.text, ", :value {}{more}}}", edn(value));
    }
}

/// The whole value in EDN.
fn edn(value: &Value) -> String {
    let all = |values: &[Value]| values.iter().map(edn).collect::<Vec<_>>().join(" ");
    match value {
        Value::List(items) => format!("[{}]", all(items)),
        Value::Map(pairs) => {
            let items: Vec<Value> = pairs.iter().cloned().flat_map(<[Value; 2]>::from).collect();
            format!("{{{}}}", all(&items))
        }
        Value::Text(text) => format!("\"{text}\""),
        other => other.to_string(),
    }
}

fn below(rng: &mut Rng, bound: usize) -> usize {
    usize::try_from(rng.below(bound as u64)).expect("it is less than a `usize`")
}
