//! The clients: their requests, how they interpret the answers, and the history of both.
//!
//! RULES       A process has one open request at a time. If the outcome of a request is unknown,
//!             the process is dead, and its client continues with a new process id. But an
//!             unanswered query counts as failed, and its process continues.
//!             An answer is valid if its `in_reply_to` is the `msg_id` of the open request, and its
//!             type is `error`, or the type of the request with `_ok`.
//!             In `lin-kv`, a new write hides the loss of an old one. So during an *audit*, all
//!             requests read the key of the last acknowledged write, until one gets an answer.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use splitbrain_core::account::Errors;
use splitbrain_core::workload::{Draw, Progress, Sizes, Workload};
use splitbrain_core::{
    ErrorCode, History, Key, NodeId, Operation, OperationId, Outcome, ProcessId, Rng, Stamp, Time,
};

use super::metrics::Refusals;
use crate::answer;
use crate::protocol::{Head, shown, with_field};

/// A client, with its current process.
#[derive(Debug)]
struct Client {
    process: ProcessId,
    node: NodeId,
    last_msg_id: u64,
    open: Option<Open>,
    progress: Progress,
}

#[derive(Clone, Copy, Debug)]
struct Open {
    operation: OperationId,
    msg_id: u64,
}

/// A request that must be sent.
pub(crate) struct Ask {
    pub(crate) process: ProcessId,
    pub(crate) operation: OperationId,
    pub(crate) node: NodeId,
    pub(crate) body: String,
}

/// The effect of an answer.
pub(crate) enum Answered {
    /// The operation has ended.
    Completed(OperationId),
    /// The operation has ended, but the answer was invalid; the sentence says why.
    Wrong(OperationId, String),
    /// The answer came too late, or twice.
    Late,
    /// The message answers no request; the sentence says why.
    Stray(String),
}

/// All clients of a run.
#[derive(Debug)]
pub(crate) struct Clients<W: Workload> {
    clients: Vec<Client>,
    history: History<W>,
    by_process: BTreeMap<ProcessId, usize>,
    /// Open requests in the order in which they time out.
    deadlines: VecDeque<(Time, ProcessId, u64)>,
    timeout: Duration,
    next_process: u32,
    next_order: u32,
    next_index: u32,
    draws: Key,
    sizes: Sizes,
    rng: Rng,
    pub(crate) refusals: Refusals,
    pub(crate) errors: Errors,
    /// Operations with invalid answers. It is useless to repeat them.
    wrong: BTreeSet<OperationId>,
    /// For each open write, and for the last acknowledged one: a request that reads its key.
    checks: BTreeMap<OperationId, W::Request>,
    last_check: Option<W::Request>,
    /// During an audit: its request, and the number of operations before it.
    audit: Option<(W::Request, usize)>,
}

impl<W: Workload> Clients<W> {
    pub(crate) fn new(count: u32, nodes: u16, timeout: Duration, sizes: Sizes, key: Key) -> Self {
        let mut clients = Self {
            clients: Vec::new(),
            history: History::default(),
            by_process: BTreeMap::new(),
            deadlines: VecDeque::new(),
            timeout,
            next_process: 0,
            next_order: 0,
            next_index: 0,
            draws: key.derive(0),
            sizes,
            rng: key.derive(1).rng(),
            refusals: Refusals::default(),
            errors: Errors::default(),
            wrong: BTreeSet::new(),
            checks: BTreeMap::new(),
            last_check: None,
            audit: None,
        };
        clients.grow(count, nodes);
        clients
    }

    /// Adds clients until there are at least `count`.
    pub(crate) fn grow(&mut self, count: u32, nodes: u16) {
        for at in u32::try_from(self.clients.len()).unwrap_or(u32::MAX)..count {
            let node = NodeId(u16::try_from(at % u32::from(nodes)).unwrap_or(0));
            let process = self.new_process(at as usize);
            let progress = Progress::default();
            self.clients.push(Client { process, node, last_msg_id: 0, open: None, progress });
        }
    }

    fn new_process(&mut self, client: usize) -> ProcessId {
        let process = ProcessId(self.next_process);
        self.next_process += 1;
        self.by_process.insert(process, client);
        process
    }

    pub(crate) const fn history(&self) -> &History<W> {
        &self.history
    }

    pub(crate) const fn history_mut(&mut self) -> &mut History<W> {
        &mut self.history
    }

    pub(crate) fn into_history(self) -> History<W> {
        self.history
    }

    /// Whether this process exists or has existed.
    pub(crate) const fn knows(&self, process: ProcessId) -> bool {
        process.0 < self.next_process
    }

    /// The time at which the next open request times out.
    pub(crate) fn next_deadline(&self) -> Option<Time> {
        self.deadlines.front().map(|(at, ..)| *at)
    }

    pub(crate) fn has_free(&self) -> bool {
        self.clients.iter().any(|client| client.open.is_none())
    }

    pub(crate) fn has_open(&self) -> bool {
        self.clients.iter().any(|client| client.open.is_some())
    }

    pub(crate) const fn count(&self) -> usize {
        self.clients.len()
    }

    /// The next request of the workload, from a free client; `None` if all clients are waiting.
    pub(crate) fn ask_next(&mut self, now: Time) -> Option<Ask> {
        let free: Vec<usize> =
            (0..self.clients.len()).filter(|at| self.clients[*at].open.is_none()).collect();
        if free.is_empty() {
            return None;
        }
        let client = *self.rng.pick(&free);
        if let Some((request, _)) = &self.audit {
            return Some(self.ask(client, request.clone(), now));
        }
        let draw = self.draw();
        let request = W::informed(W::generate(draw), &self.clients[client].progress);
        let overwrites = W::HAS_REGISTERS && !W::is_query(&request);
        let ask = self.ask(client, request, now);
        if overwrites {
            self.checks.extend(W::last(draw).map(|read| (ask.operation, read)));
        }
        Some(ask)
    }

    /// Begins an audit, if there is an acknowledged write that a later one could hide.
    pub(crate) fn begin_audit(&mut self) {
        self.audit = self.last_check.clone().map(|read| (read, self.history.operations.len()));
    }

    pub(crate) const fn is_auditing(&self) -> bool {
        self.audit.is_some()
    }

    /// Notes an acknowledged write, or the end of the audit.
    fn follow_audit(&mut self, operation: OperationId, outcome: &Outcome<W::Response>) {
        let is_ok = matches!(outcome, Outcome::Ok(_));
        if let Some(check) = self.checks.remove(&operation).filter(|_| is_ok) {
            self.last_check = Some(check);
        }
        if is_ok || matches!(outcome, Outcome::Failed { code, .. } if is_answer::<W>(*code)) {
            self.audit.take_if(|(_, first)| operation.index() >= *first);
        }
    }

    /// The random input for the next operation.
    const fn draw(&mut self) -> Draw {
        let draw = Draw { key: self.draws, index: self.next_index, sizes: self.sizes };
        self.next_index += 1;
        draw
    }

    /// The last request of a client, if the workload has one. The client must be free.
    pub(crate) fn ask_last(&mut self, client: usize, now: Time) -> Option<Ask> {
        let audit = self.audit.as_ref().map(|(request, _)| request.clone());
        let request = audit.or_else(|| W::last(self.draw()))?;
        Some(self.ask(client, request, now))
    }

    /// The follow-up request to an answered operation, if its answer says that there is more data.
    /// The client must be free.
    pub(crate) fn ask_on(&mut self, operation: OperationId, now: Time) -> Option<Ask> {
        let answered = &self.history.operations[operation.index()];
        let request = W::follow_up(&answered.request, answered.response()?)?;
        let client = *self.by_process.get(&answered.process)?;
        Some(self.ask(client, request, now))
    }

    /// Opens `request` for a client, which must be free.
    fn ask(&mut self, client: usize, request: W::Request, now: Time) -> Ask {
        let invoked = self.stamp(now);
        let client = &mut self.clients[client];
        debug_assert!(client.open.is_none(), "a process can have only one request in flight");
        client.last_msg_id += 1;
        let (process, node, msg_id) = (client.process, client.node, client.last_msg_id);
        let body = serde_json::to_string(&request).unwrap_or_else(|_| "{}".into());
        let body = with_field(body, "msg_id", msg_id);
        let operation =
            OperationId(u32::try_from(self.history.operations.len()).unwrap_or(u32::MAX));
        client.open = Some(Open { operation, msg_id });
        self.deadlines.push_back((now + self.timeout, process, msg_id));
        self.history.operations.push(Operation {
            process,
            node,
            request,
            invoked,
            completed: None,
            outcome: Outcome::Unknown,
            last: false,
        });
        Ask { process, operation, node, body }
    }

    fn stamp(&mut self, at: Time) -> Stamp {
        self.next_order += 1;
        Stamp { order: self.next_order - 1, at }
    }

    /// Handles a message to `process`.
    pub(crate) fn answer(
        &mut self,
        process: ProcessId,
        head: &Head<'_>,
        body: &str,
        now: Time,
    ) -> Answered {
        let Some(answered) = head.in_reply_to else {
            return Answered::Stray(format!(
                "its message to {process} is missing `in_reply_to` and cannot be matched to a \
                 request: `{}`",
                shown(body.as_bytes())
            ));
        };
        let Some(client) = self.by_process.get(&process).map(|at| &self.clients[*at]) else {
            return Answered::Late;
        };
        let Some(open) = client.open.filter(|open| open.msg_id == answered) else {
            if (1..=client.last_msg_id).contains(&answered) {
                return Answered::Late;
            }
            return Answered::Stray(format!(
                "it replied to message {answered} from {process}, which was never sent: `{}`; \
                 `in_reply_to` must be the `msg_id` of a request (see Maelstrom's \
                 doc/protocol.md)",
                shown(body.as_bytes())
            ));
        };
        let request = &self.history.operations[open.operation.index()].request;
        let answer = answer::read::<W>(request, head, body);
        if let Ok(Err((code, text))) = &answer
            && !is_answer::<W>(*code)
        {
            self.refusals.refuse(*code, text);
            self.errors.count(*code, &shown(text.as_bytes()));
        }
        let (outcome, wrong) = match answer {
            Ok(Ok(response)) => (Outcome::Ok(response), None),
            Ok(Err((code, text))) if code.is_definite() || W::is_query(request) => {
                (Outcome::Failed { code, text }, None)
            }
            Ok(Err(_)) => (Outcome::Unknown, None),
            Err(sentence) => (Outcome::Unknown, Some(sentence)),
        };
        self.complete(process, open, outcome, now);
        match wrong {
            None => Answered::Completed(open.operation),
            Some(sentence) => {
                self.wrong.insert(open.operation);
                Answered::Wrong(open.operation, sentence)
            }
        }
    }

    /// Whether it may help to repeat this operation.
    pub(crate) fn may_ask_again(&self, operation: OperationId) -> bool {
        let hopeless = [ErrorCode::NOT_SUPPORTED, ErrorCode::MALFORMED_REQUEST];
        match &self.history.operations[operation.index()].outcome {
            Outcome::Ok(_) => false,
            Outcome::Failed { code, .. } => !hopeless.contains(code),
            Outcome::Unknown => !self.wrong.contains(&operation),
        }
    }

    /// Lets all open requests time out now.
    pub(crate) fn give_up(&mut self, now: Time) {
        self.deadlines.iter_mut().for_each(|(at, ..)| *at = now.min(*at));
    }

    /// Ends the requests that have timed out, and returns them.
    pub(crate) fn expire(&mut self, now: Time) -> Vec<(ProcessId, OperationId)> {
        let mut expired = Vec::new();
        while let Some((at, process, msg_id)) = self.deadlines.front().copied() {
            if at > now {
                break;
            }
            self.deadlines.pop_front();
            let client = self.by_process.get(&process).map(|at| &self.clients[*at]);
            let Some(open) = client.and_then(|client| client.open) else { continue };
            if open.msg_id != msg_id {
                continue;
            }
            let request = &self.history.operations[open.operation.index()].request;
            let outcome = if W::is_query(request) {
                let text = "no answer in time".into();
                Outcome::Failed { code: ErrorCode::TIMEOUT, text }
            } else {
                Outcome::Unknown
            };
            self.refusals.unanswered += 1;
            self.complete(process, open, outcome, now);
            expired.push((process, open.operation));
        }
        expired
    }

    fn complete(
        &mut self,
        process: ProcessId,
        open: Open,
        outcome: Outcome<W::Response>,
        now: Time,
    ) {
        self.follow_audit(open.operation, &outcome);
        let completed = self.stamp(now);
        let dead = matches!(outcome, Outcome::Unknown);
        if let (Outcome::Ok(response), Some(at)) = (&outcome, self.by_process.get(&process)) {
            W::learn(&mut self.clients[*at].progress, response);
        }
        let operation = &mut self.history.operations[open.operation.index()];
        operation.outcome = outcome;
        operation.completed = Some(completed);
        let Some(at) = self.by_process.get(&process).copied() else { return };
        self.clients[at].open = None;
        if dead {
            self.by_process.remove(&process);
            let process = self.new_process(at);
            self.clients[at].process = process;
            self.clients[at].last_msg_id = 0;
            self.clients[at].progress = Progress::default();
        }
    }
}

/// Whether an error is a regular answer of the workload. For example, a store must report that a
/// key does not exist.
fn is_answer<W: Workload>(code: ErrorCode) -> bool {
    let answers = [ErrorCode::KEY_DOES_NOT_EXIST, ErrorCode::PRECONDITION_FAILED];
    W::HAS_REGISTERS && answers.contains(&code)
}

#[cfg(test)]
mod tests {
    use splitbrain_core::workload::lin_kv::LinKv;

    use super::*;
    use splitbrain_core::workload::lin_kv::{Request, Response};

    const TIMEOUT: Duration = Duration::from_secs(1);

    fn clients() -> Clients<LinKv> {
        Clients::new(2, 3, TIMEOUT, Sizes::default(), Key::new(0))
    }

    fn answer(clients: &mut Clients<LinKv>, process: u32, body: &str) -> Answered {
        let head = Head::parse(body).unwrap();
        clients.answer(ProcessId(process), &head, body, Time::from_nanos(5))
    }

    #[test]
    fn a_request_and_its_answer_become_an_operation() {
        let mut c = clients();
        let ask = c.ask(0, Request::Read { key: 1 }, Time::ZERO);
        assert_eq!(ask.body, r#"{"type":"read","key":1,"msg_id":1}"#);
        let done = answer(&mut c, 0, r#"{"type":"read_ok","value":3,"msg_id":9,"in_reply_to":1}"#);
        assert!(matches!(done, Answered::Completed(OperationId(0))));
        let operation = &c.history().operations[0];
        assert_eq!(operation.outcome, Outcome::Ok(Response::ReadOk { value: 3 }));
        assert_eq!((operation.invoked.order, operation.completed.unwrap().order), (0, 1));
        let again = answer(&mut c, 0, r#"{"type":"read_ok","value":4,"in_reply_to":1}"#);
        assert!(matches!(again, Answered::Late), "the second answer changes nothing");
    }

    #[test]
    fn errors_are_definite_or_not() {
        for (code, definite) in [(22, true), (11, true), (13, false), (0, false), (1_000, false)] {
            let mut c = clients();
            c.ask(0, Request::Write { key: 1, value: 1 }, Time::ZERO);
            answer(&mut c, 0, &format!(r#"{{"type":"error","code":{code},"in_reply_to":1}}"#));
            assert_eq!(c.refusals.refused, u64::from(code != 22), "code {code}");
            let failed = matches!(c.history().operations[0].outcome, Outcome::Failed { .. });
            assert_eq!(failed, definite, "code {code}");
            let next = c.ask(0, Request::Read { key: 1 }, Time::ZERO).process;
            assert_eq!(next, ProcessId(if definite { 0 } else { 2 }), "code {code}");
        }
    }

    #[test]
    fn an_audit_reads_the_last_acknowledged_write_until_it_gets_an_answer() {
        fn turn(c: &mut Clients<LinKv>, reply: impl Fn(&Request) -> &'static str) -> Request {
            let ask = c.ask_next(Time::ZERO).unwrap();
            let request = c.history().operations[ask.operation.index()].request.clone();
            let id = Head::parse(&ask.body).unwrap().msg_id.unwrap();
            answer(c, ask.process.0, &format!(r#"{{{},"in_reply_to":{id}}}"#, reply(&request)));
            request
        }
        const BUSY: &str = r#""type":"error","code":11"#;
        let mut c = clients();
        c.begin_audit();
        assert!(!c.is_auditing(), "nothing can be lost yet");
        let key = loop {
            let writes = |it: &Request| match it {
                Request::Write { .. } => r#""type":"write_ok""#,
                _ => BUSY,
            };
            if let Request::Write { key, .. } = turn(&mut c, writes) {
                break key;
            }
        };
        for _ in 0..200 {
            turn(&mut c, |_| BUSY);
        }
        c.begin_audit();
        assert!((0..20).all(|_| turn(&mut c, |_| BUSY) == Request::Read { key }));
        turn(&mut c, |_| r#""type":"error","code":20"#);
        assert!(!c.is_auditing());
    }

    #[test]
    fn a_query_without_an_answer_failed_and_a_write_is_unknown() {
        let mut c = clients();
        c.ask(0, Request::Read { key: 1 }, Time::ZERO);
        c.ask(1, Request::Write { key: 1, value: 1 }, Time::ZERO);
        assert!(c.expire(Time::from_nanos(999_999_999)).is_empty());
        assert_eq!(c.expire(Time::ZERO + TIMEOUT).len(), 2);
        assert_eq!(c.refusals, Refusals { unanswered: 2, ..Refusals::default() });
        let outcomes: Vec<_> = c.history().operations.iter().map(|op| &op.outcome).collect();
        assert!(matches!(outcomes[0], Outcome::Failed { code: ErrorCode::TIMEOUT, .. }));
        assert_eq!(*outcomes[1], Outcome::Unknown);
        assert!(matches!(
            answer(&mut c, 1, r#"{"type":"write_ok","in_reply_to":1}"#),
            Answered::Late
        ));
        assert!(c.knows(ProcessId(2)) && !c.knows(ProcessId(3)));
    }

    #[test]
    fn wrong_answers_are_named() {
        let wrong = |body: &str| {
            let mut c = clients();
            c.ask(0, Request::Read { key: 1 }, Time::ZERO);
            match answer(&mut c, 0, body) {
                Answered::Wrong(_, sentence) => {
                    assert_eq!(c.history().operations[0].outcome, Outcome::Unknown);
                    sentence
                }
                Answered::Stray(sentence) => sentence,
                _ => panic!("{body} was accepted"),
            }
        };
        let text = wrong(r#"{"type":"write_ok","in_reply_to":1}"#);
        assert!(text.contains("expected the type `read_ok`"), "{text}");
        assert!(text.contains(r#"`{"type":"read","key":1}`"#), "the request is quoted: {text}");
        assert!(wrong(r#"{"type":"read_ok","in_reply_to":1}"#).contains("missing field `value`"));
        assert!(wrong(r#"{"type":"error","in_reply_to":1}"#).contains("a numeric `code`"));
        assert!(wrong(r#"{"type":"read_ok","value":1,"in_reply_to":7}"#).contains("never sent"));
        assert!(wrong(r#"{"type":"read_ok","value":1}"#).contains("missing `in_reply_to`"));
    }
}
