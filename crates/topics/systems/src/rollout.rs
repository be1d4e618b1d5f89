//! The `rollout` workload: controllers reconcile the running pods with an operator's spec.
//!
//! A controller acts on a stale view. It cannot be blamed for an outside change that it has not
//! seen yet, but it must account for the changes that controllers have made. Each [`Write`]
//! therefore carries the revision of the view that it is based on. The provided [`ApiServer`]
//! ignores the write if the spec has changed since then, and does not hold later evictions against
//! it.
//!
//! The server asserts the rollout's bounds on every write. The checker reports `CONTROLLER-STUCK`
//! if the pods do not match the spec after the final `wait`. The network must not duplicate
//! messages, because each token is granted only once.
//!
//! Read `view.rs` first, then `store.rs` and `server.rs`.

mod server;
mod store;
mod view;

use serde::{Deserialize, Serialize};
use splitbrain_checkers::Judge;
use splitbrain_core::workload::{Draw, Spelling, Workload};
use splitbrain_core::{Api, Finding, History, OperationId, Verdict};

pub use server::{ApiServer, LEASE, Message};
pub use view::{Pod, View, Write};

/// An operator scales and upgrades a service, while its pods are evicted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Rollout;

/// An operator's request to the [`ApiServer`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Request {
    /// Change the desired number of pods.
    Scale {
        /// The new replica count.
        replicas: u8,
    },
    /// Change the desired version. Pods that run version 5 never become ready.
    Deploy {
        /// The version.
        version: u64,
    },
    /// Remove a pod, as if its machine were lost.
    Evict {
        /// The pod's index, modulo the number of pods.
        position: u8,
    },
    /// Wait up to eight seconds for the pods to match the spec.
    Wait,
}

/// A response from the [`ApiServer`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Response {
    /// The change is stored.
    ChangeOk,
    /// The wait is over.
    WaitOk {
        /// The actual state when the wait ended.
        view: View,
    },
}

impl Api for Rollout {
    type Request = Request;
    type Response = Response;
}

impl Workload for Rollout {
    const NAME: &'static str = "rollout";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("scale", |words| Some(Request::Scale { replicas: only(words)? })),
        ("deploy", |words| Some(Request::Deploy { version: only(words)? })),
        ("evict", |words| Some(Request::Evict { position: only(words)? })),
        ("wait", |words| words.is_empty().then_some(Request::Wait)),
    ];

    fn generate(draw: Draw) -> Request {
        let mut rng = draw.rng();
        let number = *rng.pick(&[0, 1, 2, 3, 3, 4, 4, 5, 5, 6]);
        match rng.below(7) {
            0 | 1 => Request::Scale { replicas: number },
            2 | 3 => Request::Evict { position: number },
            _ => Request::Deploy { version: rng.between(1, view::BROKEN) },
        }
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Wait)
    }

    fn is_query(request: &Request) -> bool {
        *request == Request::Wait
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Scale { replicas } => format!("scale {replicas}"),
            Request::Deploy { version } => format!("deploy {version}"),
            Request::Evict { position } => format!("evict {position}"),
            Request::Wait => "wait".into(),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::ChangeOk => String::new(),
            Response::WaitOk { view } => view.census(),
        }
    }
}

impl Judge for Rollout {
    /// Finds `CONTROLLER-STUCK`. Before the last phase, a fault may excuse an unfinished rollout.
    fn judge(history: &History<Self>) -> Verdict {
        let mut verdict = Verdict::default();
        let mut waits = (0..).zip(&history.operations).filter_map(|(at, it)| match it.response() {
            Some(Response::WaitOk { view }) if it.last => Some((OperationId(at), view)),
            _ => None,
        });
        if waits.clone().next().is_none() {
            verdict.undecided.push("no client waited for the rollout to finish".into());
        }
        if let Some((wait, view)) = waits.find(|(_, view)| !view.is_settled()) {
            let (spec, pods) = (view.spec(), view.census());
            let sentence = format!("the spec requires {spec}, but the rollout ended with {pods}");
            verdict.findings.push(Finding::new("CONTROLLER-STUCK", sentence).operations([wait]));
        }
        verdict
    }
}

fn only<T: TryFrom<u64>>(words: &[u64]) -> Option<T> {
    let [word] = *words else { return None };
    word.try_into().ok()
}

#[cfg(test)]
mod tests;
