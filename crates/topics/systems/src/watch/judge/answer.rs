//! A history as the parts of the judge read it.

use std::collections::BTreeMap;
use std::fmt;

use splitbrain_core::{End, Finding, History, NodeId, Operation, OperationId, Stamp};

use crate::watch::Watch;
use crate::watch::api::{Request, Response};

/// Keys with their new values; `None` for a deletion.
pub(super) type Changes = BTreeMap<u64, Option<u64>>;
pub(super) type Checked<T = ()> = Result<T, Box<Finding>>;

/// The operations that have not failed.
pub(super) struct Run<'a> {
    /// Those with a response, in the order of the responses.
    pub(super) answers: Vec<Answer<'a>>,
    /// Those that may take effect at any time after their invocation.
    pub(super) unknown: Vec<(OperationId, &'a Operation<Watch>)>,
}

/// An operation with a response.
#[derive(Clone, Copy)]
pub(super) struct Answer<'a> {
    pub(super) id: OperationId,
    pub(super) node: NodeId,
    pub(super) request: &'a Request,
    pub(super) response: &'a Response,
    pub(super) invoked: Stamp,
    pub(super) completed: Stamp,
}

/// An answer that shows whether a lease exists.
#[derive(Clone, Copy)]
pub(super) struct Sign<'a> {
    pub(super) lease: u64,
    pub(super) exists: bool,
    pub(super) answer: Answer<'a>,
}

impl<'a> Run<'a> {
    pub(super) fn of(history: &'a History<Watch>) -> Self {
        let (mut answers, mut unknown) = (Vec::new(), Vec::new());
        for (id, operation) in (0..).map(OperationId).zip(&history.operations) {
            let Operation { node, ref request, invoked, .. } = *operation;
            if let Some((response, completed)) = operation.response().zip(operation.completed) {
                answers.push(Answer { id, node, request, response, invoked, completed });
            } else if operation.end() != End::Failed {
                unknown.push((id, operation));
            }
        }
        answers.sort_by_key(|answer| answer.completed.order);
        Self { answers, unknown }
    }

    pub(super) fn requests(&self) -> impl Iterator<Item = &'a Request> {
        self.invocations().map(|(request, _)| request)
    }

    pub(super) fn invocations(&self) -> impl Iterator<Item = (&'a Request, Stamp)> {
        let unknown = self.unknown.iter().map(|(_, it)| (&it.request, it.invoked));
        self.answers.iter().map(|it| (it.request, it.invoked)).chain(unknown)
    }

    /// The answers that have arrived before this moment.
    pub(super) fn before(&self, moment: Stamp) -> &[Answer<'a>] {
        &self.answers[..self.answers.partition_point(|it| it.completed.order < moment.order)]
    }
}

impl Answer<'_> {
    pub(super) const fn precedes(&self, other: &Self) -> bool {
        self.completed.order < other.invoked.order
    }

    /// What a write says that it has changed.
    pub(super) fn changes(&self) -> Changes {
        match (self.request, self.response) {
            (Request::Write { changes, .. }, Response::Written { deleted, .. }) => {
                let done = changes.iter().filter(|it| it.1.is_some() || deleted.contains(&it.0));
                done.copied().collect()
            }
            _ => Changes::new(),
        }
    }

    /// A finding whose sentence begins with this operation. `cause` is what it contradicts.
    pub(super) fn wrong(
        &self,
        id: &'static str,
        what: impl fmt::Display,
        cause: Option<OperationId>,
    ) -> Box<Finding> {
        let shown = cause.filter(|cause| *cause != self.id).into_iter().chain([self.id]);
        Box::new(Finding::new(id, format!("{self} {what}")).operations(shown))
    }
}

impl fmt::Display for Answer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.request, self.node)
    }
}
