//! A standstill: no request succeeds, although all faults have ended.
//!
//! PROBLEM     After each fault, a cluster may do nothing for seconds and then answer again. A test
//!             that waits long enough does not notice this.
//! IDEA        In some clusters, clients go on sending requests after the last fault
//!             ([`Recipe::keeps_asking`]). The longest time in which no request succeeds is
//!             compared with the timeouts of the nodes.
//! RULES       1. Reads and writes count separately: a store that answers only reads is not
//!                available.
//!             2. A refusal for the moment ("not now") does not count as an answer if every node
//!                refuses. A single node may refuse because another one leads or knows more: so the
//!                client asks the next node.
//!             3. Any other refusal is an answer: the cluster has decided. An answer that comes too
//!                late for its client counts, too: the cluster is slow, but it works.
//!             4. The allowed time is a multiple of the longest timer that a node has set, because
//!                the cluster may need several timeouts. More time is allowed if the network or the
//!                disks are slow, and for each earlier request that got no answer: the nodes may
//!                still work on it.
//!             5. On a bad network, "not now" counts as an answer. There, a correct node with a
//!                short timeout may give up again and again. If the network loses many messages,
//!                twice as many timeouts are allowed: several elections in a row may fail.
//!             6. Several requests must have failed, because the network may lose single messages.
//!             7. "Not now" counts as neither an answer nor a failure while another write is open,
//!                or has just succeeded. This write may hold a lock.
//!             8. A failed request tells only about the second after it was sent. If its client
//!                waits longer, the cluster may work again while nobody asks.
//!             9. If requests come faster than one per message and sync, a correct cluster may be
//!                overloaded. Nothing is reported then.

use splitbrain_core::{Finding, OperationId, Ratio, Time};

use super::World;
use crate::Recipe;
use crate::run::cluster::AnswerKind;

/// The time that is allowed in any case: two seconds.
const LEAST: u64 = 2_000_000_000;
/// The allowed time is at least this multiple of the longest timer of a node.
const TIMERS: u64 = 4;
/// The time for this number of messages and syncs, one after another, is allowed in addition.
const MESSAGES: u64 = 40;
/// For each earlier request without an answer, the time for this number of further messages and
/// syncs is allowed, because nodes may still work on the request.
const PER_UNANSWERED: u64 = 6;
/// A good network loses at most this share of the messages.
const LOSS: Ratio = Ratio(1, 50);
/// On a good network, the longest timer is long enough for this number of messages and syncs.
const STEPS_PER_TIMER: u64 = 8;
/// After its answer, a write may hold its locks for the time of this number of messages and syncs.
const UNLOCKING: u64 = 4;
/// The time about which a failed request tells.
const SHOWS: u64 = 1_000_000_000;
/// A standstill is reported only if at least this number of requests have failed.
const FAILED_MIN: usize = 5;

/// The requests of one kind since the last answer.
#[derive(Clone, Copy, Default)]
struct Waiting {
    /// The time of the last answer.
    answered: u64,
    /// The beginning of the first failed request after the last answer.
    since: Option<u64>,
    /// The number of requests that got no answer, and of those that were refused for the moment.
    unanswered: usize,
    refused: usize,
    /// The number of requests that got no answer, from the start of the run until the first failure
    /// after the last answer.
    given_up: u64,
}

/// The progress of writes and of reads after the last fault.
pub(super) struct Standstill {
    /// The longest timer that a node has set.
    pub(super) longest_timer: u64,
    /// The time that is allowed in any case.
    least: u64,
    /// The time for a message and a sync.
    step: u64,
    loses_few: bool,
    /// The number of requests that got no answer, since the start.
    given_up: u64,
    /// The time until which the last successful write may hold its locks.
    locked_until: u64,
    kinds: [Waiting; 2],
    is_watched: bool,
}

impl Standstill {
    /// Opaque nodes count ticks, so their timers tell nothing. They get the time to settle.
    pub(super) fn new(recipe: &Recipe, is_opaque: bool) -> Self {
        let Ratio(lost, of) = recipe.config.links.loss;
        let step = recipe.config.links.latency.usual() + recipe.config.sync.usual();
        let times = || recipe.operations.iter().filter(|it| !it.last).map(|it| it.at.as_nanos());
        let keeps_up = || Some(step.saturating_mul(times().count() as u64)) <= times().max();
        Self {
            longest_timer: 0,
            least: if is_opaque { super::nanos(recipe.config.settle) } else { LEAST },
            step,
            loses_few: u64::from(lost) * u64::from(LOSS.1) <= u64::from(of) * u64::from(LOSS.0),
            given_up: 0,
            locked_until: 0,
            kinds: [Waiting::default(), Waiting::default()],
            is_watched: recipe.keeps_asking && keeps_up(), // rule 9
        }
    }

    /// The allowed time without a successful request, if this number of earlier requests got no
    /// answer.
    fn allowed(&self, given_up: u64) -> u64 {
        let steps = MESSAGES + PER_UNANSWERED * given_up;
        let timeouts = (self.longest_timer * TIMERS).max(self.least);
        let timeouts = if self.loses_few { timeouts } else { timeouts.saturating_mul(2) }; // rule 5
        timeouts.saturating_add(self.step.saturating_mul(steps))
    }

    /// Whether the network is so good that a healthy cluster does not refuse one request after
    /// another.
    const fn is_network_good(&self) -> bool {
        self.loses_few && self.step * STEPS_PER_TIMER <= self.longest_timer
    }
}

impl World<'_> {
    /// Whether clients ask every node before they accept "not now". A refused transaction is not
    /// repeated: if a later attempt succeeded, its values would look like those of the refused one.
    fn asks_every_node(&self) -> bool {
        let is_time = self.finds_leader || (self.recipe.keeps_asking && self.now >= self.duration);
        is_time && !self.cluster.operations().are_transactions()
    }

    /// Chooses the next node for an ordinary request that was refused for the moment. Returns false
    /// if the request has ended: it was answered, or all nodes have refused it.
    pub(super) fn asks_next_node(&mut self, client: u16, kind: AnswerKind) -> bool {
        let is_refused = kind == AnswerKind::Definite { retry: true } && self.asks_every_node();
        let refusals = self.clients[usize::from(client)].refusals + 1;
        let nodes = self.recipe.config.nodes;
        if self.finds_leader {
            let state = &mut self.clients[usize::from(client)];
            let moves_on = !matches!(kind, AnswerKind::Ok | AnswerKind::Definite { retry: false });
            state.node_offset = (state.node_offset + u16::from(moves_on)) % nodes;
            state.refusals = if is_refused && refusals < nodes { refusals } else { 0 };
            return state.refusals > 0;
        }
        if !is_refused || refusals >= nodes {
            self.return_to_planned_node(client);
            return false;
        }
        let state = &mut self.clients[usize::from(client)];
        (state.refusals, state.node_offset) = (refusals, refusals);
        true
    }

    /// Lets the next request of a client go to the node for which it was planned.
    pub(super) fn return_to_planned_node(&mut self, client: u16) {
        let state = &mut self.clients[usize::from(client)];
        (state.refusals, state.node_offset) = (0, 0);
    }

    /// Whether a write other than `operation` may hold a lock.
    fn may_be_locked(&self, operation: OperationId) -> bool {
        let mut open = self.clients.iter().filter_map(|client| client.open);
        self.now < self.standstill.locked_until
            || open.any(|other| other != operation && !self.cluster.operations().is_query(other))
    }

    /// Handles the end of an ordinary operation, or an answer for which its client did not wait.
    pub(super) fn watch_for_standstill(&mut self, operation: OperationId, kind: AnswerKind) {
        let given_up = self.standstill.given_up;
        self.standstill.given_up += u64::from(kind == AnswerKind::Indefinite);
        if !self.standstill.is_watched || self.now < self.duration {
            return;
        }
        let is_query = self.cluster.operations().is_query(operation);
        let begun = self.operations[operation.index()].begun;
        let is_good = self.standstill.is_network_good() && self.asks_every_node();
        let is_refused = is_good && kind == AnswerKind::Definite { retry: true };
        if is_refused && self.may_be_locked(operation) {
            return; // rule 7
        }
        if kind == AnswerKind::Ok && !is_query {
            self.standstill.locked_until = self.now + self.standstill.step * UNLOCKING;
        }
        let waiting = &mut self.standstill.kinds[usize::from(is_query)];
        if !is_refused && kind != AnswerKind::Indefinite {
            *waiting = Waiting { answered: self.now, ..Waiting::default() };
            return;
        }
        let until = self.now.min(begun.saturating_add(SHOWS)); // rule 8
        let begun = begun.max(self.duration).max(waiting.answered);
        let since = waiting.since.map_or(begun, |since| since.min(begun));
        if waiting.since.replace(since).is_none() {
            waiting.given_up = given_up;
        }
        waiting.refused += usize::from(is_refused);
        waiting.unanswered += usize::from(!is_refused);
        let Waiting { unanswered, refused, given_up, .. } = *waiting;
        let allowed = self.standstill.allowed(given_up);
        if unanswered + refused < FAILED_MIN || until.saturating_sub(since) <= allowed {
            return;
        }
        self.standstill.is_watched = false;
        let longest_timer = self.standstill.longest_timer;
        let [since, until, timer] = [since, self.now, longest_timer].map(Time::from_nanos);
        let what = if is_query { "read" } else { "write" };
        let how = match (refused, unanswered) {
            (0, failed) => format!("{failed} failed"),
            (refused, 0) => format!("{refused} were temporarily rejected"),
            (refused, failed) => format!("{refused} were temporarily rejected, {failed} failed"),
        };
        let sentence = format!(
            "all faults ended, but no {what} succeeded from {since} to {until} ({how}). The \
             nodes' longest timer is {timer}"
        );
        self.report(Finding::new("LIVE-STANDSTILL", sentence).operations([operation]));
    }
}
