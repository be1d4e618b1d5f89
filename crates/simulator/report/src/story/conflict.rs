//! The causes of a broken rule: the messages and lies that made two nodes contradict each other.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{EventId, EventKind, Remark, difference};
use splitbrain_term::text::{listed, shown};

use super::decisions::room_beside;
use super::details::TEXT;
use super::excerpt::{excerpt, field_name};
use super::{Bearing, StoryBuilder, input, joined};
use crate::evidence::{Fate, Flight};

impl StoryBuilder<'_> {
    /// Adds the events that the finding names, or their causes.
    pub(super) fn add_named(&mut self, named: &[EventId]) {
        let threads = self.threads;
        let is_known = |id: &EventId| id.index() < threads.trace.events.len();
        let named: Vec<EventId> = named.iter().copied().filter(is_known).collect();
        let Some(broken) = named.last().and_then(|last| self.violation(*last)) else {
            return named
                .into_iter()
                .for_each(|id| self.add_handler(Bearing::Flow, self.decider(id)));
        };
        let cause = threads.cause(broken);
        if let Some(lie) = cause.and_then(|cause| self.believed_lie(broken, cause)) {
            self.add_lie(Bearing::Error, lie);
        }
        let before = if let [before, _] = *named { Some(before) } else { self.reported(broken) };
        let Some((before, cause)) = before.zip(cause) else {
            return self.add_violation(Bearing::Flow, broken);
        };
        // A hash tells nobody what the nodes disagree about. Older saved runs say "another one".
        let signs = ["…", "differs from the one", "another one"];
        let has_hashes = self
            .evidence
            .findings
            .first()
            .is_some_and(|it| signs.iter().any(|sign| it.sentence.contains(sign)));
        if let Some(fields) = self.disagreement([before, cause]).filter(|_| has_hashes) {
            let [one, other] = [before, cause].map(|it| threads.name_at(it));
            self.add(Bearing::Suspect, broken, &format!("{one} and {other} disagree"), None);
            self.detail([fields]);
        }
        let (before, cause) = (self.decider(before), self.decider(cause));
        if threads.lane(before) == threads.lane(cause) {
            self.add_forgetting(before, cause);
        }
        let [one, other] = self.messages_of_common_sender(before, cause);
        if threads.flight(one).is_none() || threads.flight(other).is_none() {
            self.add_handler(Bearing::Flow, before);
            return self.add_violation(Bearing::Flow, broken);
        }
        // The finding's sentence already names the broken rule.
        let [first, second] = [one, other].map(|id| threads.flight(id).map(|flight| flight.from));
        for (id, last) in [(one, before), (other, cause)] {
            if first == second || self.quorum(last, "it").is_some() {
                self.add_vote(id, last);
            } else {
                self.add_handler(Bearing::Flow, id);
            }
        }
        self.add_two_minds(one, other);
        if let Some(crash) = self.crash_between(one, other) {
            self.add_crash(crash, 0);
            self.lines.last_mut().into_iter().for_each(|(bearing, _)| *bearing = Bearing::Flow);
        }
    }

    /// If one node has sent both messages, adds the handler in which it has made the second one,
    /// and the one that has removed what it had stored with the first.
    fn add_two_minds(&mut self, one: EventId, other: EventId) {
        let [one, other] = [one, other].map(|id| self.author(self.threads.flight(id)?.send));
        let Some((one, other)) = one.zip(other) else { return };
        let (first, second) = (one.min(other), one.max(other));
        if first != second && self.threads.lane(first) == self.threads.lane(second) {
            self.add_handler(Bearing::Context, self.decider(second));
            self.add_undone(Bearing::Flow, first, second);
        }
    }

    /// Adds a broken rule, and the handler that broke it.
    pub(super) fn add_violation(&mut self, bearing: Bearing, broken: EventId) {
        let Some(sentence) = self.sentence(broken) else { return };
        // On a screen, the finding has the whole name of the rule.
        let line = self.deciding_line(broken);
        let room = line.filter(|_| !self.changes.has_room()).map_or(sentence.len(), room_beside);
        self.add(bearing, broken, &shown(&sentence, room), None);
        self.cite(line);
        let Some(handler) = self.handler_of(broken) else { return };
        let (why, changes) = (input(self.threads, handler), self.changes.in_words(handler, ""));
        self.detail(why.zip(changes).map(|(why, changes)| format!("{why}; {changes}")));
        self.detail(self.changes.body(handler, ""));
    }

    /// Adds a lie. If it is too long for the line, it becomes a detail.
    pub(super) fn add_lie(&mut self, bearing: Bearing, lie: EventId) {
        /// The maximum length of a lie that fits its line.
        const SHORT: usize = 60;
        let threads = self.threads;
        let EventKind::Note { text } = threads.kind(lie) else { return };
        let (name, note) = (threads.name_at(lie), threads.trace.text(text));
        let short = excerpt(note, "", TEXT);
        let Some((whom, what)) = note.split_once(": ").filter(|_| short.len() > SHORT) else {
            return self.add(bearing, lie, &format!("{name} {short}"), None);
        };
        // The false message follows its note.
        let sent = threads
            .flight(EventId(lie.0 + 1))
            .filter(|_| Remark::of(note) != Some(Remark::Withheld));
        let label = sent.map_or_else(String::new, |sent| format!(" in {}", threads.label(sent)));
        self.add(bearing, lie, &format!("{name} {whom}{label}"), None);
        let forged = sent.and_then(|sent| forgery(what, threads.text(sent).1));
        self.detail([excerpt(forged.as_deref().unwrap_or(what), "", TEXT)]);
        self.detail(sent.and_then(|sent| self.changes.body(sent.send, "")));
    }

    /// Adds the arrival of a message on which a node has acted, with the changes that its sender
    /// made for it.
    fn add_vote(&mut self, arrival: EventId, last: EventId) {
        let Some(flight) = self.threads.flight(arrival) else { return };
        let counted = joined([self.changes.body(arrival, ""), self.quorum(last, "it")], "; ");
        let details = counted.into_iter().chain(self.changes_of_sender(flight));
        self.tell(Bearing::Flow, arrival, details);
        // The receiver has only counted the vote, unless it says more.
        if !self.citations.has_decided(arrival) {
            self.cite(flight.source.map(|it| self.threads.trace.text(it)));
        }
    }

    /// The changes of the handler that has sent a message.
    pub(super) fn changes_of_sender(&self, flight: &Flight) -> Option<String> {
        let author = self.author(flight.send)?;
        let changes =
            || Some(self.changes.in_words(author, "")?.replacen(": ", " on sending: ", 1));
        self.decided(author).or_else(changes)
    }

    /// The rule that the handler of this event has broken.
    pub(super) fn violation(&self, last: EventId) -> Option<EventId> {
        let threads = self.threads;
        let same = |id: &EventId| threads.cause(*id) == threads.cause(last);
        let mut handler = (0..=last.0).rev().map(EventId).take_while(same);
        handler.find(|id| matches!(threads.kind(*id), EventKind::Violated { .. }))
    }

    /// The event whose handler first reported a value for the subject of this broken rule.
    pub(super) fn reported(&self, broken: EventId) -> Option<EventId> {
        let threads = self.threads;
        let about = |id: EventId| match threads.kind(id) {
            EventKind::Agree { rule, fact } => {
                Some((rule, threads.trace.text(fact).split(' ').next()))
            }
            _ => None,
        };
        let EventKind::Violated { text: rule } = threads.kind(broken) else { return None };
        let report = EventId(broken.0.checked_sub(1)?);
        let subject = about(report).filter(|(reported, _)| *reported == rule)?;
        threads.cause((0..report.0).map(EventId).find(|id| about(*id) == Some(subject))?)
    }

    /// The two messages that best explain why two nodes contradict each other. `one` and `other`
    /// are the events that directly led to the contradiction. Often a third node has sent the same
    /// message, such as a vote, to both nodes, because any two majorities share a node. These two
    /// messages explain more than `one` and `other`, which may come from different senders.
    fn messages_of_common_sender(&self, one: EventId, other: EventId) -> [EventId; 2] {
        let (first, second) =
            (self.senders_of_same_message(one), self.senders_of_same_message(other));
        let both = first
            .iter()
            .filter_map(|(from, ids)| Some([*ids.first()?, *second.get(from)?.first()?]));
        both.filter(|[one, other]| one != other).max().unwrap_or([one, other])
    }

    /// The lie that best explains why a node broke a rule. Only a lie that made this node send
    /// something counts, and the latest one explains most. But the last messages are usually votes,
    /// and many of them are alike. So a lie of another kind than the message `last`, such as a
    /// proposal, is preferred.
    fn believed_lie(&self, broken: EventId, last: EventId) -> Option<EventId> {
        let threads = self.threads;
        let lane = threads.lane(broken);
        let before = || (0..broken.0).map(EventId);
        let is_sent = |id: &EventId| matches!(threads.kind(*id), EventKind::Send { .. });
        let answers = before().filter(|id| threads.lane(*id) == lane && is_sent(id));
        let acted: BTreeSet<EventId> = answers.filter_map(|id| threads.cause(id)).collect();
        let kind = |id| threads.flight(id).map(|flight| threads.brief(flight));
        let mut believed = Vec::new();
        for note in before() {
            // The trace has a note about the lie, and directly after it the sending of the false
            // message.
            let next = EventId(note.0 + 1);
            if let EventKind::Note { text } = threads.kind(note)
                && Remark::is_lie(threads.trace.text(text))
                && is_sent(&next)
                && threads.lane(next) == threads.lane(note)
                && let Some(Flight { to, fate: Fate::Arrived(arrival), .. }) = threads.flight(next)
                && *to == lane
                && acted.contains(arrival)
            {
                believed.push((kind(next) != kind(last), *arrival, note));
            }
        }
        believed.into_iter().max().map(|(.., note)| note)
    }

    /// The crash that made a sender forget its first message before it sent the second one.
    fn crash_between(&self, one: EventId, other: EventId) -> Option<EventId> {
        let (first, second) = (self.threads.flight(one)?, self.threads.flight(other)?);
        let between = first.send.min(second.send).0..first.send.max(second.send).0;
        let mut own = between.map(EventId).filter(|id| self.threads.lane(*id) == first.from);
        let crash = own.find(|id| matches!(self.threads.kind(*id), EventKind::Crash { .. }));
        crash.filter(|_| first.from == second.from)
    }

    /// The nodes from which the receiver has the same message, if it has it more than once: the
    /// quorum on which it has acted.
    pub(super) fn quorum(&self, last: EventId, what: &str) -> Option<String> {
        let threads = self.threads;
        let senders = self.senders_of_same_message(last);
        let name = |(from, arrivals): (&u16, &Vec<EventId>)| match arrivals.len() {
            1 => threads.name(*from),
            many => format!("{} ({many} times)", threads.name(*from)),
        };
        let names: Vec<String> = senders.iter().map(name).collect();
        let is_several = senders.values().map(Vec::len).sum::<usize>() > 1;
        let receiver = threads.name_at(last);
        let is_own = senders.contains_key(&threads.lane(last));
        let from = if is_own || senders.len() == 1 { "from" } else { "from its peers" };
        is_several.then(|| format!("{receiver} has {what} {from} {}", listed(&names)))
    }

    /// The nodes that sent the same message as `last` to its receiver since its start, each with
    /// the arrivals. Messages count as the same if only the sender's name differs.
    fn senders_of_same_message(&self, last: EventId) -> BTreeMap<u16, Vec<EventId>> {
        let threads = self.threads;
        let said = |id: EventId| {
            let flight = threads.flight(id)?;
            Some(threads.text(flight).1.replace(&threads.name(flight.from), ""))
        };
        let body = |id: EventId| threads.flight(id).map(|it| threads.text(it).1);
        let (lane, without_sender) = (threads.lane(last), said(last));
        let mut senders: BTreeMap<u16, Vec<EventId>> = BTreeMap::new();
        for id in (0..=last.0).map(EventId).filter(|id| threads.lane(*id) == lane) {
            match threads.kind(id) {
                EventKind::Deliver { from, .. }
                    if body(id) == body(last) || said(id) == without_sender =>
                {
                    senders.entry(from).or_default().push(id);
                }
                EventKind::Start => senders.clear(),
                _ => (),
            }
        }
        senders
    }
}

/// The fields in which a false message differs from the true one. The note of a lie has the words
/// in which the two differ, and before them the last word that they have in common.
fn forgery(note: &str, lie: &str) -> Option<String> {
    /// The maximum number of fields.
    const FIELDS_MAX: usize = 4;
    let (false_words, true_words) = note.split_once(", in truth ")?;
    let (common, _) =
        false_words.split_once(' ').filter(|_| lie.matches(false_words).count() == 1)?;
    let truth = lie.replacen(false_words, &format!("{common} {true_words}"), 1);
    let fields = difference(&truth, lie, FIELDS_MAX).into_iter().map(|(field, truth, lie)| {
        let field = (!field.is_empty()).then(|| field_name(&field))?;
        Some(match (truth.is_empty(), lie.is_empty()) {
            (true, _) => format!("{field} also has {lie}"),
            (_, true) => format!("{field} lacks {truth}"),
            _ => format!("{field}: {lie}, in truth {truth}"),
        })
    });
    Some(fields.collect::<Option<Vec<_>>>()?.join("; ")).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forgery_is_told_field_by_field() {
        let note = "digest: 0 }, ask: None, in truth 7 }, ask: Some(1)";
        let lie = "Propose { vote: Vote { view: 2, digest: 0 }, ask: None }";
        let told = "vote.digest: 0, in truth 7; ask: None, in truth Some(1)";
        assert_eq!(forgery(note, lie).as_deref(), Some(told));
        assert_eq!(forgery("repeats Ping", "Ping"), None);
    }
}
