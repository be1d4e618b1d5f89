//! The clients of a cluster: their requests, the answers, and the resulting history.

use std::collections::BTreeMap;

use splitbrain_core::account::Errors;
use splitbrain_core::evidence::Successes;
use splitbrain_core::symptom::Symptom;
use splitbrain_core::workload::{Draw, Fact, Progress, Sizes, Workload};
use splitbrain_core::{
    Described, End, ErrorCode, Finding, History, Injection, Key, MessageText, NodeId, Operation,
    OperationId, Outcome, ProcessId, RequestId, Stamp, Verdict,
};

use crate::recipe::{READ_OFTEN, stream};
use crate::run::cluster::{AnswerKind, Ask, Operations, Slot};
use crate::run::slab::Slab;
use crate::{Planned, Recipe, RecipeError};

/// The average number of elements that a long run reads per operation.
const SHOWN: u64 = 100;

/// A node's answer: a response or an error.
pub type Answer<W> = Result<<W as splitbrain_core::Api>::Response, (ErrorCode, String)>;

/// The judge of a workload's histories, and their file format.
pub struct Judging<W: Workload> {
    /// Judges a history against the consistency models with these names. Without names, it checks
    /// the guarantees of the workload.
    pub judge: fn(&History<W>, &[String]) -> Verdict,
    /// Writes the history as a file.
    pub write: fn(&History<W>) -> String,
}

impl<W: Workload> Clone for Judging<W> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<W: Workload> Copy for Judging<W> {}

impl<W: Workload> std::fmt::Debug for Judging<W> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Judging").field("workload", &W::NAME).finish_non_exhaustive()
    }
}

/// A judge that knows the true faults of a run.
pub type JudgeFaults<W> = fn(&History<W>, &[Injection]) -> Verdict;

/// The typed part of a [`Cluster`](crate::Cluster) that handles clients.
#[derive(Debug)]
pub struct Clients<W: Workload> {
    operations: Key,
    sizes: Sizes,
    /// Whether [`Recipe::rare_reads`] applies to this workload.
    rare_reads: bool,
    scattered_values: bool,
    judging: Judging<W>,
    pub(crate) judge_faults: JudgeFaults<W>,
    models: Vec<String>,
    history: History<W>,
    answers: Slab<Answer<W>>,
    errors: Errors,
    has_keys: bool,
    /// How far each process has read; `None` if the clients do not use earlier answers.
    progress: Option<BTreeMap<ProcessId, Progress>>,
}

impl<W: Workload> Clients<W> {
    /// Creates the clients of a run. If the recipe names no consistency models, the judge checks
    /// `models`.
    ///
    /// # Errors
    /// When the recipe spells out a request that does not belong to the workload.
    pub fn new(recipe: &Recipe, judging: Judging<W>, models: &[&str]) -> Result<Self, RecipeError> {
        for planned in &recipe.operations {
            if let Some(request) = &planned.request {
                serde_json::from_value::<W::Request>(request.clone()).map_err(|error| {
                    RecipeError::Config(format!(
                        "operation {} is not a valid {} request: {error}: {request}",
                        planned.index,
                        W::NAME
                    ))
                })?;
            }
        }
        Ok(Self {
            operations: Key::new(recipe.seed).derive(stream::OPERATIONS),
            sizes: recipe.deployment.as_ref().map(|it| it.sizes()).unwrap_or_default(),
            rare_reads: recipe.rare_reads && W::SHOWS_ALL,
            scattered_values: recipe.scattered_values,
            judging,
            judge_faults: |_, _| Verdict::NOTHING,
            models: match &recipe.config.consistency_models[..] {
                [] => models.iter().map(ToString::to_string).collect(),
                asked => asked.to_vec(),
            },
            history: History::default(),
            answers: Slab::default(),
            errors: Errors::default(),
            has_keys: false,
            progress: W::SHARES_PROGRESS.then(BTreeMap::new),
        })
    }

    /// Returns the same clients, but each of them uses earlier answers in later requests: see
    /// [`Workload::informed`].
    #[must_use]
    pub fn learning(self) -> Self {
        Self { progress: Some(BTreeMap::new()), ..self }
    }

    /// The process whose progress this one uses.
    const fn reader(process: ProcessId) -> ProcessId {
        if W::SHARES_PROGRESS { ProcessId(0) } else { process }
    }

    /// Returns the request for a planned operation.
    pub fn request_of(&self, planned: &Planned) -> Option<W::Request> {
        if let Some(request) = &planned.request {
            return serde_json::from_value(request.clone()).ok();
        }
        let draw = Draw { key: self.operations, index: planned.index, sizes: self.sizes };
        let request = match (planned.last, self.rare_reads) {
            (true, _) => return W::last(draw),
            (false, true) => Self::generate_rare_reads(draw),
            (false, false) => W::generate(draw),
        };
        Some(if self.scattered_values { W::scattered(request) } else { request })
    }

    /// Generates fewer reads as their answers grow. So the total size of all answers grows with the
    /// length of the run, and not with its square.
    fn generate_rare_reads(draw: Draw) -> W::Request {
        let key = draw.key.derive(stream::RARE_READS);
        let request = W::generate(draw);
        let is_often = draw.index < READ_OFTEN
            || key.derive(u64::from(draw.index)).rng().below(u64::from(draw.index)) < SHOWN;
        if is_often || !W::is_query(&request) {
            return request;
        }
        let mut others = (1..64).map(|other| W::generate(Draw { key: key.derive(other), ..draw }));
        others.find(|other| !W::is_query(other)).unwrap_or(request)
    }

    /// Returns the follow-up to an operation that was answered, if there is one.
    fn follow_up(&self, operation: OperationId) -> Option<W::Request> {
        let operation = &self.history.operations[operation.index()];
        W::follow_up(&operation.request, operation.response()?)
    }

    /// The request of an operation that has begun.
    pub fn request(&self, operation: OperationId) -> &W::Request {
        &self.history.operations[operation.index()].request
    }

    /// Returns the operation with this request id; `None` if no client has sent such a request.
    pub fn operation(&self, asked: RequestId) -> Option<OperationId> {
        let operation = OperationId(asked.sequence);
        let known = self.history.operations.get(operation.index())?;
        (known.process.0 == asked.client).then_some(operation)
    }

    /// Stores an answer. Returns its slot and its kind.
    pub fn keep(&mut self, answer: Answer<W>) -> (Slot, AnswerKind) {
        let kind = match &answer {
            Ok(_) => AnswerKind::Ok,
            Err((code, _)) if code.is_definite() => {
                AnswerKind::Definite { retry: *code == ErrorCode::TEMPORARILY_UNAVAILABLE }
            }
            Err(_) => AnswerKind::Indefinite,
        };
        (self.answers.insert(answer), kind)
    }

    /// The outcome of an operation with this answer.
    fn outcome(&self, answer: Option<Slot>) -> Outcome<W::Response> {
        match answer.and_then(|slot| self.answers.get(slot)) {
            Some(Ok(response)) => Outcome::Ok(response.clone()),
            Some(Err((code, text))) if code.is_definite() => {
                Outcome::Failed { code: *code, text: text.clone() }
            }
            Some(Err(_)) | None => Outcome::Unknown,
        }
    }

    /// The history so far.
    pub const fn history(&self) -> &History<W> {
        &self.history
    }
}

impl<W: Workload> Operations for Clients<W> {
    fn has_follow_up(&self, operation: OperationId) -> bool {
        self.follow_up(operation).is_some()
    }

    fn invoke(
        &mut self,
        ask: Ask<'_>,
        node: NodeId,
        process: ProcessId,
        invoked: Stamp,
    ) -> Option<OperationId> {
        let (request, last) = match ask {
            Ask::Planned(planned) => {
                let request = self.request_of(planned)?;
                let reader = Self::reader(process);
                let progress = self.progress.as_mut().map(|all| all.entry(reader).or_default());
                let informed = match progress {
                    Some(progress) => W::informed(request, progress),
                    None => request,
                };
                (informed, planned.last)
            }
            Ask::FollowUp(operation) => (self.follow_up(operation)?, true),
        };
        let id = OperationId(u32::try_from(self.history.operations.len()).ok()?);
        self.history.operations.push(Operation {
            process,
            node,
            request,
            invoked,
            completed: None,
            outcome: Outcome::Unknown,
            last,
        });
        Some(id)
    }

    fn invoke_for_key(
        &mut self,
        planned: &Planned,
        key: Option<u64>,
        process: ProcessId,
        invoked: Stamp,
    ) -> Option<OperationId> {
        let id = self.invoke(Ask::Planned(planned), planned.node, process, invoked)?;
        if let Some(key) = key {
            let request = &mut self.history.operations[id.index()].request;
            let drawn = W::for_key(request.clone(), key);
            self.has_keys |= drawn != *request;
            *request = drawn;
        }
        Some(id)
    }

    fn is_served(&self, operation: OperationId) -> bool {
        match &self.history.operations[operation.index()].outcome {
            Outcome::Ok(_) => true,
            Outcome::Failed { code, .. } => code.is_result(),
            Outcome::Unknown => false,
        }
    }

    fn forget_answer(&mut self, answer: Slot) {
        self.answers.remove(answer);
    }

    fn request_as_json(&self, operation: OperationId) -> Option<serde_json::Value> {
        serde_json::to_value(self.request(operation)).ok()
    }

    fn judge_faults(&self, faults: &[Injection]) -> Verdict {
        (self.judge_faults)(&self.history, faults)
    }

    fn complete(&mut self, operation: OperationId, at: Stamp, answer: Option<Slot>) {
        let outcome = self.outcome(answer);
        if let Some(Err((code, text))) = answer.and_then(|slot| self.answers.get(slot))
            && !code.is_result()
        {
            self.errors.count(*code, text);
        }
        let operation = &mut self.history.operations[operation.index()];
        if let (Outcome::Ok(response), Some(all)) = (&outcome, &mut self.progress) {
            W::learn(all.entry(Self::reader(operation.process)).or_default(), response);
        }
        operation.completed = Some(at);
        operation.outcome = outcome;
    }

    fn successes(&self, operations: &[OperationId]) -> Successes {
        Successes::of(operations.iter().map(|id| &self.history.operations[id.index()]))
    }

    fn observe(&self, errors: &mut Errors, has_keys: &mut bool) {
        errors.add(&self.errors);
        *has_keys |= self.has_keys;
    }

    fn symptom(&self, faults: &[Injection], finding: &Finding) -> Option<Symptom> {
        Symptom::of(&self.history, faults, finding)
    }

    fn is_query(&self, operation: OperationId) -> bool {
        W::is_query(self.request(operation))
    }

    fn met_conflict(&self, operation: OperationId) -> bool {
        let outcome = &self.history.operations[operation.index()].outcome;
        matches!(outcome, Outcome::Failed { code, .. } if *code == ErrorCode::TXN_CONFLICT)
    }

    fn describe(&self, operation: OperationId) -> Described {
        Described::new(&self.history.operations[operation.index()])
    }

    fn facts(&self, operation: OperationId) -> Vec<Fact> {
        let operation = &self.history.operations[operation.index()];
        W::facts(&operation.request, operation.response())
    }

    fn answer(&self, answer: Slot) -> MessageText {
        match self.answers.get(answer) {
            Some(Ok(response)) => MessageText {
                label: kind(&serde_json::to_value(response).unwrap_or_default()),
                body: format!("{response:?}"),
            },
            Some(Err((code, text))) => {
                MessageText { label: "error".into(), body: format!("{code}: {text}") }
            }
            None => MessageText::default(),
        }
    }

    fn spell_out(&self, planned: &Planned) -> Option<serde_json::Value> {
        serde_json::to_value(self.request_of(planned)?).ok()
    }

    fn are_transactions(&self) -> bool {
        W::HAS_TRANSACTIONS
    }

    fn judge(&self) -> Verdict {
        (self.judging.judge)(&self.history, &self.models)
    }

    fn judge_with(&self, operation: OperationId, answer: Slot) -> Verdict {
        let mut history = self.history.clone();
        history.operations[operation.index()].outcome = self.outcome(Some(answer));
        (self.judging.judge)(&history, &self.models)
    }

    fn describe_answer(&self, operation: OperationId, other: Option<Slot>) -> String {
        let mut operation = self.history.operations[operation.index()].clone();
        if other.is_some() {
            operation.outcome = self.outcome(other);
        }
        let Described { answer, end, .. } = Described::new(&operation);
        if end == End::Failed { format!("✗ {answer}") } else { answer }
    }

    fn write(&self) -> String {
        (self.judging.write)(&self.history)
    }
}

/// Returns the `type` of a message's body.
fn kind(body: &serde_json::Value) -> String {
    body.get("type").and_then(serde_json::Value::as_str).unwrap_or("?").into()
}
