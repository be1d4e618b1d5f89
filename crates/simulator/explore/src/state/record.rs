//! The record of a run: what the clients have seen so far, without any order that they cannot
//! observe.
//!
//! PROBLEM     The history is part of the state. If it contained the order of two unrelated
//!             answers, there would be one state for each order of events, and no judge could
//!             distinguish them.
//! IDEA        Only one relation matters: which operations had ended before another one began. So
//!             each operation stores, for each client, the number of operations that had ended when
//!             it began.
//! RULES       Two runs have equal records if they have the same requests and answers, and if the
//!             same operations precede each other.

use splitbrain_core::{
    Api, ErrorCode, History, NodeId, Operation, Outcome, ProcessId, Stamp, Time,
};

/// The answer of a node.
pub(crate) type Answer<A> = Result<<A as Api>::Response, (ErrorCode, String)>;

/// The state of an operation.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Fate<A: Api> {
    /// The client waits for an answer.
    Open,
    /// The client has an answer.
    Answered(Answer<A>),
    /// The client has given up waiting.
    GivenUp,
}

/// One operation of one client.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Entry<A: Api> {
    pub(crate) fate: Fate<A>,
    /// For each client, the number of operations that had ended when this one began.
    pub(crate) seen: Vec<u8>,
}

/// A value that a node reported with `cx.agree`. All nodes must report the same value for the same
/// name and subject.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Fact {
    pub(crate) name: &'static str,
    pub(crate) subject: u64,
    pub(crate) value: u64,
}

/// The observations of a run: the operations of each client in order, and the facts that nodes
/// reported.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Record<A: Api> {
    pub(crate) clients: Vec<Vec<Entry<A>>>,
    /// The facts, sorted and without repetitions.
    facts: Vec<Fact>,
}

impl<A: Api> Entry<A> {
    /// Whether the operation is certainly over. If the client gave up, or the answer is an
    /// indefinite error, the operation may still take effect.
    pub(crate) const fn has_ended(&self) -> bool {
        match &self.fate {
            Fate::Open | Fate::GivenUp => false,
            Fate::Answered(Ok(_)) => true,
            Fate::Answered(Err((code, _))) => code.is_definite(),
        }
    }
}

impl<A: Api> Record<A> {
    pub(crate) fn new(clients: usize) -> Self {
        Self { clients: vec![Vec::new(); clients], facts: Vec::new() }
    }

    /// Whether the client waits for an answer.
    pub(crate) fn is_waiting(&self, client: usize) -> bool {
        self.clients[client].last().is_some_and(|entry| entry.fate == Fate::Open)
    }

    /// The number of answered operations of each client.
    pub(crate) fn answered(&self) -> Vec<usize> {
        let answered = |entry: &&Entry<A>| matches!(entry.fate, Fate::Answered(_));
        self.clients.iter().map(|entries| entries.iter().filter(answered).count()).collect()
    }

    /// Begins the client's next operation.
    pub(crate) fn begin(&mut self, client: usize) {
        let ended = |entries: &Vec<Entry<A>>| entries.iter().filter(|e| e.has_ended()).count();
        let seen = self.clients.iter().map(|entries| u8::try_from(ended(entries)).unwrap_or(0));
        let entry = Entry { fate: Fate::Open, seen: seen.collect() };
        self.clients[client].push(entry);
    }

    /// Ends the client's open operation.
    pub(crate) fn end(&mut self, client: usize, fate: Fate<A>) {
        if let Some(entry) = self.clients[client].last_mut() {
            entry.fate = fate;
        }
    }

    /// Adds a fact. Returns whether it is new.
    pub(crate) fn add_fact(&mut self, fact: Fact) -> bool {
        match self.facts.binary_search(&fact) {
            Ok(_) => false,
            Err(at) => {
                self.facts.insert(at, fact);
                true
            }
        }
    }

    /// Whether two facts contradict each other.
    pub(crate) fn is_contradicted(&self) -> bool {
        let subject = |fact: &Fact| (fact.name, fact.subject);
        self.facts.windows(2).any(|pair| subject(&pair[0]) == subject(&pair[1]))
    }

    /// Returns the events of one possible run with this record. In this run, the same operations
    /// precede each other. Each event is given as: whether the operation begins (`true`) or ends
    /// (`false`), the client, and the index of the operation.
    ///
    /// An operation begins when all operations whose end it has seen have ended, and no others. So
    /// an operation may end only after the start of every operation that has not seen its end.
    fn events(&self) -> Vec<(bool, usize, usize)> {
        let mut begun = vec![0; self.clients.len()];
        let mut ended = vec![0_u8; self.clients.len()];
        let mut events = Vec::new();
        loop {
            let next = |client: usize| self.clients[client].get(begun[client]);
            let begins = |client: &usize| next(*client).is_some_and(|entry| entry.seen == ended);
            if let Some(client) = (0..begun.len()).find(begins) {
                events.push((true, client, begun[client]));
                begun[client] += 1;
                continue;
            }
            let ends = (0..begun.len()).find_map(|client| {
                let sees =
                    |other| next(other).is_none_or(|entry| entry.seen[client] > ended[client]);
                let over = |at: &usize| self.clients[client][*at].has_ended();
                let place = (0..begun[client]).filter(over).nth(usize::from(ended[client]))?;
                (0..begun.len()).all(sees).then_some((client, place))
            });
            let Some((client, place)) = ends else { return events };
            events.push((false, client, place));
            ended[client] += 1;
        }
    }

    /// The record as a history for the judge. The requests are taken from the scripts.
    pub(crate) fn history(&self, scripts: &[Vec<(NodeId, A::Request)>]) -> History<A> {
        let mut history = History::default();
        let mut indices = vec![Vec::new(); self.clients.len()];
        let clients = u32::try_from(self.clients.len()).unwrap_or(u32::MAX);
        for (order, (begins, client, at)) in (0..).zip(self.events()) {
            let stamp = Stamp { order, at: Time::from_nanos(u64::from(order) * 1_000_000) };
            let entry = &self.clients[client][at];
            if begins {
                let (node, request) = scripts[client][at].clone();
                let unended = self.clients[client][..at].iter().filter(|e| !e.has_ended()).count();
                let unended = u32::try_from(unended).unwrap_or(0);
                let process = u32::try_from(client).unwrap_or(u32::MAX) + unended * clients;
                indices[client].push(history.operations.len());
                history.operations.push(Operation {
                    process: ProcessId(process),
                    node,
                    request,
                    invoked: stamp,
                    completed: None,
                    outcome: Outcome::Unknown,
                    last: false,
                });
            } else {
                let operation = &mut history.operations[indices[client][at]];
                operation.completed = Some(stamp);
                operation.outcome = match &entry.fate {
                    Fate::Answered(Ok(response)) => Outcome::Ok(response.clone()),
                    Fate::Answered(Err((code, text))) => {
                        Outcome::Failed { code: *code, text: text.clone() }
                    }
                    Fate::Open | Fate::GivenUp => Outcome::Unknown,
                };
            }
        }
        history
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};

    /// The record of a run of two clients: `a` and `b` are requests, `A` and `B` are their answers.
    fn record(run: &str) -> Record<LinKv> {
        let mut record = Record::new(2);
        for event in run.chars() {
            let client = usize::from(event.eq_ignore_ascii_case(&'b'));
            if event.is_ascii_lowercase() {
                record.begin(client);
            } else {
                record.end(client, Fate::Answered(Ok(Response::WriteOk)));
            }
        }
        record
    }

    #[test]
    fn only_the_precedence_of_operations_distinguishes_records() {
        let same = |one, other| assert_eq!(record(one), record(other), "{one} {other}");
        same("abAB", "baBA");
        same("abAaBA", "abAaAB");
        assert_ne!(record("aAbB"), record("abAB"));
        assert_ne!(record("aAb"), record("abA"));
    }

    #[test]
    fn a_history_has_the_precedence_of_its_record() {
        let read = (NodeId(0), Request::Read { key: 0 });
        let scripts = vec![vec![read.clone(); 3], vec![read; 3]];
        for run in ["", "a", "aAbB", "abAB", "abAaBAbaAB", "aAaAaA", "bBabAaBA", "abBbAaAB"] {
            let record = record(run);
            let history = record.history(&scripts);
            let mut again = Record::new(2);
            let mut stamps: Vec<(u32, char)> = Vec::new();
            for operation in &history.operations {
                let name = if operation.process.0 == 0 { 'a' } else { 'b' };
                stamps.push((operation.invoked.order, name));
                stamps.extend(operation.completed.map(|at| (at.order, name.to_ascii_uppercase())));
            }
            stamps.sort_unstable();
            for (_, event) in stamps {
                let client = usize::from(event.eq_ignore_ascii_case(&'b'));
                if event.is_ascii_lowercase() {
                    again.begin(client);
                } else {
                    again.end(client, Fate::Answered(Ok(Response::WriteOk)));
                }
            }
            assert_eq!(again, record, "{run}");
        }
    }
}
