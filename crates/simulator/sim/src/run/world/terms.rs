//! The check of [`Duty::KeepTerms`](crate::Duty::KeepTerms).
//!
//! PROBLEM     A node that forgets or ignores a term does harm once in millions of runs.
//! IDEA        Terms are in the messages. One that leaves after a sync is a promise, so no later
//!             such message has a smaller one. And only a term as large as its own deposes a
//!             leader.
//! CAVEATS     It reads `Debug`, and knows only fields whose names contain `term`. A program that
//!             calls them otherwise is not checked.

use splitbrain_core::consensus::At;
use splitbrain_core::{Finding, NodeId};

use super::LEADS;
use crate::Recipe;
use crate::run::cluster::{Act, Cluster, Input};

const ID: &str = "NODE-OLD-TERM";

pub(super) struct Terms {
    nodes: Vec<Known>,
    /// The text of the message that a leader is handling.
    input: Option<String>,
    finding: Option<Finding>,
}

#[derive(Clone, Default)]
struct Known {
    /// The term in its last message, that in a message which waits for a sync, and the largest one
    /// that has left after a sync.
    last: u64,
    waiting: Option<(u64, At)>,
    promised: Option<(u64, At)>,
    crash: Option<At>,
}

impl Terms {
    pub(super) fn new(recipe: &Recipe) -> Self {
        Self {
            nodes: vec![Known::default(); recipe.config.nodes.into()],
            input: None,
            finding: None,
        }
    }

    pub(super) fn on_input(&mut self, cluster: &dyn Cluster, role: Option<&str>, input: Input) {
        self.input = match input {
            Input::Message { message, .. } if role.is_some_and(|role| LEADS.contains(&role)) => {
                Some(cluster.message(message).body)
            }
            _ => None,
        };
    }

    pub(super) fn on_handler(&mut self, cluster: &dyn Cluster, node: NodeId, acts: &[Act], at: At) {
        let known = &mut self.nodes[node.index()];
        let has_role = |wanted: bool| {
            acts.iter().any(|it| matches!(it, Act::Role(role) if LEADS.contains(role) == wanted))
        };
        let own = known.last;
        // Any large number may be a newer term under another name.
        let input = self.input.take().filter(|_| has_role(false) && !has_role(true));
        if let Some(term) =
            input.filter(|it| numbers(it).all(|it| it.1 < own)).and_then(|it| term(&it))
        {
            let sentence = format!(
                "{node} was the leader in term {own}, but stepped down at {} after a message from \
                 term {term}",
                at.0
            );
            self.finding.get_or_insert(Finding::new(ID, sentence).events(at.1));
        }
        let sync = acts.iter().position(|act| matches!(act, Act::Sync { .. }));
        // Printing is slow, so only the messages are read that can matter.
        let Some(first) = sync.or(has_role(true).then_some(0)) else { return };
        let sent = acts[first..].iter().find_map(|act| match act {
            Act::Send { message, .. } => term(&cluster.message(*message).body),
            _ => None,
        });
        let Some(term) = sent else { return };
        known.last = term;
        known.waiting = sync.map(|_| (term, at));
        if let (Some(_), Some((promised, then)), Some(crash)) = (sync, known.promised, known.crash)
            && term < promised
        {
            let sentence = format!(
                "{node} did not persist term {promised}: it responded in that term at {}, but \
                 restarted in term {term}",
                then.0
            );
            let events = [then.1, crash.1, at.1].into_iter().flatten();
            self.finding.get_or_insert(Finding::new(ID, sentence).events(events));
        }
    }

    pub(super) fn on_synced(&mut self, node: NodeId) {
        let known = &mut self.nodes[node.index()];
        let is_news = |(term, _): &(u64, At)| known.promised.is_none_or(|(it, _)| it <= *term);
        if let Some(promise) = known.waiting.take().filter(is_news) {
            (known.promised, known.crash) = (Some(promise), None);
        }
    }

    pub(super) fn on_crash(&mut self, node: NodeId, at: At) {
        let known = &mut self.nodes[node.index()];
        (known.last, known.waiting) = (0, None);
        known.crash.get_or_insert(at);
    }

    pub(super) fn finding(&self) -> Option<Finding> {
        self.finding.clone()
    }
}

/// The largest term in the text of a message.
fn term(text: &str) -> Option<u64> {
    numbers(text).filter(|(name, _)| name.contains("term")).map(|(_, number)| number).max()
}

/// Each number in a text, with the word before it.
fn numbers(text: &str) -> impl Iterator<Item = (&str, u64)> {
    let words = text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|it| !it.is_empty());
    let pairs = words.clone().zip(words.skip(1));
    pairs.filter_map(|(name, number)| Some((name, number.parse().ok()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_term_of_a_message_is_its_largest_one() {
        assert_eq!(term("Append { term: 7, after: Mark { term: 3, length: 40 } }"), Some(7));
        assert_eq!(term("Refused { term: 2, my_term: 5 }"), Some(5));
        assert_eq!(term("Promise { ballot: 5 }"), None);
    }
}
