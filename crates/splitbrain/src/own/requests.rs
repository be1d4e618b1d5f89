//! Defines a custom API without a sequential model, for guarantees weaker than linearizability.

use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

use splitbrain_checkers::Judge;
use splitbrain_core::workload::{Draw, Fact, Wire, Workload};
use splitbrain_core::{Api, Data, History, Rng, Verdict};

/// A client request for a node whose API is [`Unjudged`].
pub trait Generate: Data + Wire {
    /// The response type.
    type Response: Data + Wire;

    /// Generates a request. `unique` differs for every request in a run.
    fn generate(rng: &mut Rng, unique: u64) -> Self;

    /// Returns the element that the request adds, such as a message to broadcast. `Test::delivers`
    /// checks that it is delivered, and failure timelines track it.
    fn adds(&self) -> Option<u64> {
        None
    }
}

/// An API with request type `R`, in which clients expect a response but accept any value. Check the
/// nodes with assertions instead, such as `Test::converges`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Unjudged<R>(PhantomData<fn() -> R>);

impl<R: Generate> Api for Unjudged<R> {
    type Request = R;
    type Response = R::Response;
}

impl<R: Generate> Workload for Unjudged<R> {
    const NAME: &'static str = "requests";

    fn generate(draw: Draw) -> R {
        R::generate(&mut draw.rng(), u64::from(draw.index) + 1)
    }

    fn last(draw: Draw) -> Option<R> {
        Some(Self::generate(draw))
    }

    fn is_query(_: &R) -> bool {
        false
    }

    fn describe_request(request: &R) -> String {
        format!("{request:?}")
    }

    fn describe_response(response: &R::Response) -> String {
        Some(format!("{response:?}")).filter(|text| text != "()").unwrap_or_default()
    }

    fn facts(request: &R, _: Option<&R::Response>) -> Vec<Fact> {
        request.adds().map(Fact::Adds).into_iter().collect()
    }
}

impl<R: Generate> Judge for Unjudged<R> {
    fn judge(history: &History<Self>) -> Verdict {
        let mut verdict = Verdict::default();
        if history.operations.iter().all(|it| it.response().is_none()) {
            verdict.undecided.push("no operation got a response".into());
        }
        verdict
    }
}
