//! The check of [`Duty::BeElected`]: who serves clients has heard from a majority.
//!
//! IDEA        Votes and promises look different in each program, but they are messages. A node
//!             that has received none from a majority, itself included, cannot have been elected.
//! CAVEATS     Any message counts, however old. So only the first election of each node is checked.

use splitbrain_core::{Finding, NodeId, OperationId};

use super::World;
use crate::run::recorder::{Cause, event_id};
use crate::{Duty, Recipe};

/// Who has heard from whom, and the first answer of a node that was not elected.
pub(super) struct Mandates {
    heard: Vec<Vec<NodeId>>,
    finding: Option<Finding>,
}

impl Mandates {
    /// `None` if the recipe demands no election.
    pub(super) fn new(recipe: &Recipe) -> Option<Box<Self>> {
        recipe.duties.contains(&Duty::BeElected).then(|| {
            let heard = NodeId::all(recipe.config.nodes).map(|node| vec![node]).collect();
            Box::new(Self { heard, finding: None })
        })
    }

    #[cold]
    pub(super) fn on_message(&mut self, from: NodeId, to: NodeId) {
        let heard = &mut self.heard[to.index()];
        if !heard.contains(&from) {
            heard.push(from);
        }
    }
}

impl World<'_> {
    /// Checks a node that has served this operation.
    pub(super) fn check_mandate(&mut self, node: NodeId, operation: OperationId, sent: Cause) {
        let at = self.time();
        let Some(Mandates { heard, finding: first @ None }) = self.mandates.as_deref_mut() else {
            return;
        };
        let (nodes, heard) = (heard.len(), &heard[node.index()]);
        let majority = nodes / 2 + 1;
        if heard.len() >= majority {
            return;
        }
        let others: Vec<String> = heard[1..].iter().map(NodeId::to_string).collect();
        let whom = match others[..] {
            [] => "from no other node".into(),
            _ => format!("only from {}", others.join(", ")),
        };
        let sentence = format!(
            "{node} served a client at {at} without being elected: it needs {majority} of \
             {nodes} votes, but had heard {whom}"
        );
        let finding = Finding::new("NODE-NOT-ELECTED", sentence);
        *first = Some(finding.operations([operation]).events(event_id(sent)));
    }

    /// Comes after the failed assertions of the run: two leaders show the harm better.
    pub(super) fn report_missing_mandate(&mut self) {
        if let Some(finding) = self.mandates.as_mut().and_then(|it| it.finding.take()) {
            self.report(finding);
        }
    }
}
