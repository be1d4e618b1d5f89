//! `service`: each answer comes from a backend, and no write that was refused is executed.
//!
//! CAVEATS     A receipt names only the latest write of its backend. So a refused write is noticed
//!             only if the next answer of this backend reaches its client. That two backends
//!             execute one write is no matter of the history: they report it themselves.

use std::collections::BTreeMap;

use splitbrain_core::workload::Workload;
use splitbrain_core::workload::service::Service;
use splitbrain_core::{End, ErrorCode, History, Operation, Outcome, Verdict};

use crate::Judge;
use crate::cases::Cases;
use crate::details::Details;

/// The errors that count as results under a load. No request of this workload has them.
const RESULTS: [ErrorCode; 3] =
    [ErrorCode::KEY_DOES_NOT_EXIST, ErrorCode::KEY_ALREADY_EXISTS, ErrorCode::PRECONDITION_FAILED];

impl Judge for Service {
    /// Finds `SERVICE-FORGED`: no backend gave this answer to this request; and
    /// `SERVICE-REFUSED-WRITE`: a write was executed although its client was told that it was not.
    fn judge(history: &History<Self>) -> Verdict {
        let mut forged = Cases::new("SERVICE-FORGED");
        let mut executed = Cases::new("SERVICE-REFUSED-WRITE");
        let mut refused = refused_writes(history);
        let mut is_answered = false;
        for (at, Operation { request, outcome, node, process, .. }) in
            history.operations.iter().enumerate()
        {
            let told = |what: &str| {
                let (request, when) = (Self::describe_request(request), history.at_end(at));
                format!("{node} answered {process}'s {request}{when} with {what}")
            };
            match outcome {
                Outcome::Ok(response) if response.answers(*request) => {
                    is_answered = true;
                    let seen = response.last_write().and_then(|id| refused.remove_entry(&id));
                    if let Some((id, write)) = seen {
                        let (on, when) = (history.on(write), history.at_end(write));
                        let (by, witness) = (response.backend(), Self::describe_request(request));
                        let sentence = || {
                            format!(
                                "write {id} was rejected{on}{when}, but the response to \
                                 {witness} shows that {by} executed it"
                            )
                        };
                        executed.add(sentence, [write, at]);
                    }
                }
                Outcome::Ok(_) => {
                    forged
                        .add(|| told("a response that no backend returned for this request"), [at]);
                }
                Outcome::Failed { code, .. } if RESULTS.contains(code) => {
                    forged.add(|| told(&format!("{code}, which no backend returns")), [at]);
                }
                Outcome::Failed { .. } | Outcome::Unknown => {}
            }
        }
        let mut verdict = Verdict::default();
        forged.into_verdict(&mut verdict);
        executed.into_verdict(&mut verdict);
        if !is_answered {
            verdict.undecided.push("no request got a response".into());
        }
        verdict
    }
}

/// The numbers of the writes that were refused whenever they were sent, each with an operation.
fn refused_writes(history: &History<Service>) -> BTreeMap<u32, usize> {
    let writes = || history.operations.iter().enumerate().filter(|(_, it)| it.request.is_write());
    let failed = writes().filter(|(_, write)| write.end() == End::Failed);
    let mut refused: BTreeMap<u32, usize> = failed.map(|(at, it)| (it.request.id(), at)).collect();
    for (_, write) in writes().filter(|(_, write)| write.end() != End::Failed) {
        refused.remove(&write.request.id());
    }
    refused
}
