//! Defines a custom API from a sequential model.
//!
//! A new API normally needs a workload, a checker, a specification and failure messages. This
//! module derives them all from two functions: one generates a request, and the other executes it.

use std::cmp::Ordering;
use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

use splitbrain_checkers::linearizability::{Asked, Entry, OperationText, Words, judge_object};
use splitbrain_checkers::spec::Spec;
use splitbrain_checkers::{Budget, Judge};
use splitbrain_core::workload::{Draw, Wire, Workload};
use splitbrain_core::{Api, Data, History, Operation, OperationId, Outcome, Rng, Verdict};

/// A sequential specification: a single instance of a service that executes one request at a time.
///
/// Its `Default` value is the initial state. To test a node against it, use [`Linearizable`] as the
/// node's API.
pub trait Model: Clone + Eq + Hash + Debug + Default + 'static {
    /// A client request.
    type Request: Data + Wire;
    /// A request's result, including any rejection that depends on the state, such as "empty".
    type Response: Data + Wire;

    /// The name of the workload in saved runs.
    const NAME: &'static str = "model";

    /// Generates a request. `unique` differs for every request in a run, so use it as the value to
    /// write. Each response then reveals which writes it observed.
    fn generate(rng: &mut Rng, unique: u64) -> Self::Request;

    /// Executes a request.
    fn apply(&mut self, request: &Self::Request) -> Self::Response;

    /// Returns whether the request is always read-only. Overriding this speeds up the checker.
    fn is_query(request: &Self::Request) -> bool {
        let _ = request;
        false
    }

    /// Returns the request's key, if requests with different keys are independent. Each key is then
    /// checked separately, which is much faster.
    fn key(request: &Self::Request) -> Option<u64> {
        let _ = request;
        None
    }
}

/// The API for model `M`, checked for linearizability. The checker searches for an ordering of the
/// operations that respects real time and makes the model return the same responses.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Linearizable<M>(PhantomData<fn() -> M>);

impl<M: Model> Api for Linearizable<M> {
    type Request = M::Request;
    type Response = M::Response;
}

impl<M: Model> Workload for Linearizable<M> {
    const NAME: &'static str = M::NAME;

    fn generate(draw: Draw) -> M::Request {
        M::generate(&mut draw.rng(), u64::from(draw.index) + 1)
    }

    fn last(draw: Draw) -> Option<M::Request> {
        Some(Self::generate(draw))
    }

    fn is_query(request: &M::Request) -> bool {
        M::is_query(request)
    }

    fn describe_request(request: &M::Request) -> String {
        format!("{request:?}")
    }

    fn describe_response(response: &M::Response) -> String {
        Some(format!("{response:?}")).filter(|text| text != "()").unwrap_or_default()
    }
}

/// The search gives up after so many configurations. It knows nothing about the model, so some
/// histories are too hard for any limit, and more clusters find more than a longer search.
const STATES_MAX: u64 = 20_000;

impl<M: Model> Judge for Linearizable<M> {
    fn judge(history: &History<Self>) -> Verdict {
        let (mut entries, mut operations) = (Vec::new(), Vec::new());
        for (id, operation) in (0..).map(OperationId).zip(&history.operations) {
            let (response, returned) = match &operation.outcome {
                Outcome::Ok(response) => (Some(response.clone()), operation.completed),
                Outcome::Unknown if !M::is_query(&operation.request) => (None, None),
                Outcome::Unknown | Outcome::Failed { .. } => continue,
            };
            let (invoked, returned) = (operation.invoked.order, returned.map(|it| it.order));
            entries.push(Entry { call: (operation.request.clone(), response), invoked, returned });
            operations.push((id, operation));
        }
        let budget = Budget { states: STATES_MAX, ..Budget::default() };
        let (spec, words) = (Self(PhantomData), Names(operations));
        let mut verdict = match has_plain_order(&spec, &entries) {
            true => Verdict::default(),
            false => judge_object(&spec, &entries, &words, budget, Asked::Verdict),
        };
        if entries.iter().all(|entry| entry.returned.is_none()) {
            verdict.undecided.push("no operation got a response".into());
        }
        verdict
    }
}

/// Whether the order of the requests, or that of the answers, explains the history. Both agree with
/// the times. One of them is right for most single servers, whose histories may be too hard for the
/// search: nothing shows the order of two pushes until they are popped.
fn has_plain_order<M: Model>(spec: &Linearizable<M>, entries: &[Entry<Call<M>>]) -> bool {
    /// Each operation without an answer doubles the number of states, until answers rule them out.
    const STATES_KEPT: usize = 64;
    let explains = |place: fn(&Entry<Call<M>>) -> u32| {
        let mut order: Vec<_> = entries.iter().collect();
        order.sort_by_key(|entry| place(entry));
        let mut states = vec![M::default()];
        for entry in order {
            let after: Vec<M> = states.iter().filter_map(|it| spec.step(it, &entry.call)).collect();
            let skipped = std::mem::replace(&mut states, after);
            for state in skipped.into_iter().filter(|_| entry.returned.is_none()) {
                if !states.contains(&state) {
                    states.push(state);
                }
            }
            states.truncate(STATES_KEPT);
        }
        !states.is_empty()
    };
    explains(|entry| entry.invoked) || explains(|entry| entry.returned.unwrap_or(entry.invoked))
}

/// A request, and its response if it has one.
type Call<M> = (<M as Model>::Request, Option<<M as Model>::Response>);

impl<M: Model> Spec for Linearizable<M> {
    type State = M;
    type Call = Call<M>;
    type Next = Option<M>;

    fn initial(&self) -> M {
        M::default()
    }

    fn step(&self, state: &M, (request, seen): &Self::Call) -> Option<M> {
        let mut next = state.clone();
        let response = next.apply(request);
        assert!(
            !M::is_query(request) || next == *state,
            "{request:?} is declared as a read-only query, but it changes the model's state"
        );
        seen.as_ref().is_none_or(|seen| *seen == response).then_some(next)
    }

    fn is_pure(&self, (request, _): &Self::Call) -> bool {
        M::is_query(request)
    }

    fn part(&self, (request, _): &Self::Call) -> Option<u64> {
        M::key(request)
    }

    fn describe(&self, state: &M, _: &dyn Words) -> String {
        format!("the model is {state:?}")
    }
}

impl<M: Model> Ord for Linearizable<M> {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl<M: Model> PartialOrd for Linearizable<M> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The operation of each entry.
struct Names<'a, M: Model>(Vec<(OperationId, &'a Operation<Linearizable<M>>)>);

impl<M: Model> Words for Names<'_, M> {
    fn id(&self, entry: usize) -> OperationId {
        self.0[entry].0
    }

    fn operation(&self, entry: usize) -> OperationText {
        let operation = self.0[entry].1;
        let answer = operation.response().map(Linearizable::<M>::describe_response);
        OperationText {
            what: format!("{}'s {:?} on {}", operation.process, operation.request, operation.node),
            answer: answer.unwrap_or_default(),
            invoked: Some(operation.invoked.at),
            completed: operation.completed.map(|stamp| stamp.at),
        }
    }
}
