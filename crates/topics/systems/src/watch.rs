//! The `watch` workload: an etcd-like store with revisions, watches, compaction and leases.
//!
//! Clients that cache keys must see every change, even when connections break and servers crash.
//! The store gives each change a revision number, so a client can ask any replica for the changes
//! after the last revision that it saw \[etcdapi\].
//!
//! Read `api.rs` first, then `plan.rs` and `judge.rs`. [`raft`] provides a replicated log to build
//! the store on.

mod api;
mod judge;
mod plan;
pub mod raft;

use splitbrain_checkers::Judge;
use splitbrain_core::workload::{Draw, Progress, Spelling, Workload};
use splitbrain_core::{Api, History, Injection, Verdict};

pub use api::{EVENTS_MAX, Event, Request, Response, WAIT};

/// Writes, lists, watches, compactions and leases.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Watch;

impl Api for Watch {
    type Request = Request;
    type Response = Response;
}

impl Workload for Watch {
    const NAME: &'static str = "watch";
    const SHARES_PROGRESS: bool = true;
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = api::SPELLINGS;

    fn generate(draw: Draw) -> Request {
        plan::generate(draw)
    }

    fn last(draw: Draw) -> Option<Request> {
        Some(plan::last(draw))
    }

    fn learn(progress: &mut Progress, response: &Response) {
        plan::learn(progress, response);
    }

    fn informed(planned: Request, progress: &Progress) -> Request {
        plan::informed(planned, progress)
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::List | Request::Watch { .. })
    }

    fn describe_request(request: &Request) -> String {
        request.to_string()
    }

    fn describe_response(response: &Response) -> String {
        response.to_string()
    }
}

impl Judge for Watch {
    fn judge(history: &History<Self>) -> Verdict {
        judge::answers(history)
    }

    fn judge_faults(history: &History<Self>, faults: &[Injection]) -> Verdict {
        judge::times(history, faults)
    }
}
