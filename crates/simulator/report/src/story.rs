//! The few events that decide a run, in words.
//!
//! PROBLEM     Even a shrunk run has a hundred events, and most of them are heartbeats. A reader
//!             cannot find the one lost message among them.
//! IDEA        The finding names the answers or the step that show the error. Follow their data
//!             back through fields and messages. Add what has kept data from them: messages that
//!             were lost, late or never sent, writes lost in a crash. Keep the events with the
//!             strongest bearing on the error.
//! RULES       Each line has the time, one sentence, and at the end the line of code that has
//!             decided. Details below it show the message, and how the node's state has changed.
//!             Events after the last answer are ignored, because they cannot have caused it.
//! CAVEATS     A story is a judgement, not a proof. The listing and the diagram show the whole run.
//! READ NEXT   evidence.rs → story.rs → story/bearing.rs → symptom.rs → flow.rs → values.rs →
//!             conflict.rs → entries.rs → suspects.rs → messages.rs; for what does not happen:
//!             endings.rs → stuck.rs → timers.rs → silence.rs; for the words: decisions.rs →
//!             details.rs; listing.rs

mod bearing;
mod conflict;
mod decisions;
mod details;
mod endings;
mod entries;
mod excerpt;
mod flow;
mod listing;
mod mentions;
mod messages;
mod places;
mod silence;
mod stuck;
mod suspects;
mod symptom;
mod timers;
mod values;
mod words;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::Fact;
use splitbrain_core::{
    Described, Event, EventId, EventKind, Finding, OperationId, SharedSort, Time, TurningPoint,
    is_no_lie,
};
use splitbrain_sim::LEADS;
use splitbrain_term::text::{shown, width};

use crate::evidence::{Evidence, Flight, Threads};
use bearing::Bearing;
use decisions::{Citations, room_beside};
pub(crate) use details::Changes;
use details::is_increment;
pub(crate) use listing::{Item, ItemKind, Rank, items, lost};
pub use listing::{listing, transcript};
use splitbrain_core::Remark;
use symptom::Symptom;
pub use words::told;

use words::{answered, input};
pub(crate) use words::{crashed, reason, sentence};

/// The explanation of a failed run: the few events that a person needs to read.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Story {
    /// The operations that show the error, in the order of their invocations.
    pub operations: Vec<OperationId>,
    /// The decisive events, in order.
    pub lines: Vec<StoryLine>,
}

/// One decisive event.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StoryLine {
    /// The time of the event.
    #[serde(rename = "at_ns")]
    pub at: Time,
    /// What happened, in one sentence. Safe to print.
    pub sentence: String,
    /// The line of code that has decided the step or sent the message, `file:line`.
    pub source: Option<String>,
    /// The event; the first one if the line stands for several equal events.
    pub event: EventId,
    /// Details, one in each line: the content of the message, and the changes of the node's state.
    /// Safe to print.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub says: String,
}

impl Story {
    /// Selects at most `lines` decisive events. Without a finding, the story is empty.
    pub fn tell(evidence: &Evidence<'_>, lines: usize) -> Self {
        let mut story = Self::ranked(evidence, lines, lines);
        story.lines.shared_sort_by_key(|line| line.event);
        story
    }

    /// Selects the events for a reader who has more room than a screen, with longer details.
    pub fn whole(evidence: &Evidence<'_>) -> Self {
        let mut story = Self::select(evidence, Changes::in_full(&Threads::new(evidence)), WHOLE);
        story.lines.shared_sort_by_key(|line| line.event);
        story
    }

    /// Selects the `least` most important events, and then others that are worth reading, up to
    /// `most` in all. The lines are in the order of their importance.
    pub(crate) fn ranked(evidence: &Evidence<'_>, least: usize, most: usize) -> Self {
        Self::select(evidence, Changes::new(&Threads::new(evidence)), least..=most.max(least))
    }

    fn select(evidence: &Evidence<'_>, changes: Changes<'_>, lines: RangeInclusive<usize>) -> Self {
        // A verdict that is read without its trace has findings, but no events to tell of.
        let is_known = |it: &TurningPoint| it.event.index() < evidence.trace.events.len();
        let first = evidence.findings.first().filter(|it| it.turning_point.iter().all(is_known));
        let Some(first) = first else { return Self::default() };
        let mut operations: Vec<OperationId> = first
            .operations
            .iter()
            .copied()
            .filter(|id| id.index() < evidence.operations.len())
            .collect();
        operations.shared_sort();
        operations.dedup();
        let mut builder = StoryBuilder::new(evidence, changes, operations, &first.events);
        builder.explain(first);
        let lines = builder.strongest(lines);
        Self { operations: builder.operations, lines }
    }
}

/// The number of events in the whole story: more than the first number only if they are worth
/// reading.
const WHOLE: RangeInclusive<usize> = 9..=16;
/// The maximum length of the sentence about a turning point. A longer one would be cut, so the
/// change of the answer becomes a detail.
const SENTENCE: usize = 52;
/// The number of notes of a node that count as its last ones.
const LAST_NOTES: usize = 2;
/// Up to this number, each crash of a run is likely to matter.
const FEW_CRASHES: usize = 2;

struct StoryBuilder<'a> {
    evidence: &'a Evidence<'a>,
    threads: &'a Threads<'a>,
    changes: Changes<'a>,
    operations: Vec<OperationId>,
    /// The operations that add a value which all nodes must learn, each with its value.
    values: Vec<(OperationId, String)>,
    /// The facts of all operations of the run.
    facts: Vec<(OperationId, Fact)>,
    citations: Citations<'a>,
    /// The events in which nodes answered the operations, each with the node's lane.
    answers: Vec<(EventId, u16)>,
    /// The nodes whose answers are wrong or missing, and those that broke a rule or panicked.
    erring: BTreeSet<u16>,
    /// The handlers that have answered without knowing of an earlier operation.
    uninformed: BTreeSet<EventId>,
    /// The nodes that have already taken a role or restarted.
    has_begun: BTreeSet<u16>,
    /// The last change of role of each node.
    last_roles: BTreeSet<EventId>,
    /// The last time that a node became the leader, if a request has no answer: this node should
    /// have received it.
    last_leader: Option<EventId>,
    /// The last event of the story, and its time: later events are ignored.
    end: EventId,
    ended: Time,
    /// Whether something was counted too often. Missed messages cannot explain that. Repeated
    /// deliveries can, and so can lost answers, after which a sender repeats its message.
    is_surplus: bool,
    lines: Vec<(Bearing, StoryLine)>,
}

impl<'a> StoryBuilder<'a> {
    fn new(
        evidence: &'a Evidence<'a>,
        changes: Changes<'a>,
        operations: Vec<OperationId>,
        named: &[EventId],
    ) -> Self {
        let (threads, events) = (changes.threads, &changes.threads.trace.events);
        let last = EventId(u32::try_from(events.len()).unwrap_or(u32::MAX));
        let answered = operations.iter().filter_map(|id| threads.completed(*id));
        let end = answered.chain(named.iter().copied()).max().unwrap_or(last).min(last);
        let answer = |id: &OperationId| answer_before(threads, threads.completed(*id)?);
        let answers = operations.iter().filter_map(answer).map(|it| (it, threads.lane(it)));
        let answers = answers.collect();
        let mut facts = threads.trace.facts();
        facts.retain(|(id, _)| id.index() < evidence.operations.len());
        let value = |(id, fact): &(OperationId, Fact)| match fact {
            _ if operations.binary_search(id).is_err() => None,
            Fact::Adds(element) => Some((*id, element.to_string())),
            Fact::Counts(amount) => Some((*id, amount.to_string())),
            _ => None,
        };
        let values = facts.iter().filter_map(value).collect();
        let mut builder = Self {
            evidence,
            threads,
            changes,
            operations,
            values,
            facts,
            citations: Citations::new(threads.trace),
            answers,
            erring: BTreeSet::new(),
            uninformed: BTreeSet::new(),
            has_begun: BTreeSet::new(),
            last_roles: BTreeSet::new(),
            last_leader: None,
            end,
            ended: events.get(end.index()).or(events.last()).map_or(Time::ZERO, |it| it.at),
            is_surplus: false,
            lines: Vec::new(),
        };
        builder.find_erring(named);
        builder.find_last_roles();
        builder
    }

    /// Finds the nodes that have answered, or that these events happen at.
    fn find_erring(&mut self, named: &[EventId]) {
        let threads = self.threads;
        // An unanswered request may be stuck at each node that it has reached.
        let is_stuck = |flight: &&Flight| {
            let request = threads.root(flight.send).filter(|id| threads.completed(*id).is_none());
            request.is_some_and(|id| self.operations.binary_search(&id).is_ok())
        };
        let stuck = threads.flights.iter().filter(is_stuck).map(|flight| flight.to);
        let named = named.iter().filter(|id| id.index() < threads.trace.events.len());
        let erring = stuck.chain(named.map(|id| threads.lane(*id)));
        let erring = erring.filter(|lane| !threads.is_client(*lane));
        self.erring = erring.chain(self.answers.iter().map(|(_, lane)| *lane)).collect();
    }

    /// Finds the last change of role of each node, and the last leader.
    fn find_last_roles(&mut self) {
        let threads = self.threads;
        let mut last = BTreeMap::new();
        for (id, event) in (0..self.end.0).map(EventId).zip(&threads.trace.events) {
            let EventKind::Role { .. } = event.kind else { continue };
            last.insert(event.lane, id);
            if self.answers.is_empty() && self.begins_to_lead(id) {
                self.last_leader = Some(id);
            }
        }
        self.last_roles = last.into_values().collect();
    }

    /// Adds a line with the decisions of its handler. `source` is cited if the handler has no line.
    fn add(&mut self, bearing: Bearing, event: EventId, sentence: &str, source: Option<u32>) {
        // A line of code must not take the room of words that say what is missing.
        let fits = |line: &&str| source.is_some() || width(sentence) <= room_beside(line);
        let source =
            self.deciding_line(event).filter(fits).or(source.map(|it| self.threads.trace.text(it)));
        self.lines.push((
            bearing,
            StoryLine {
                at: self.threads.at(event),
                sentence: shown(sentence, 200),
                source: source.map(|source| shown(source, 200)),
                event,
                says: self.handler_of(event).and_then(|it| self.decided(it)).unwrap_or_default(),
            },
        ));
    }

    /// Replaces the line of code of the line that was added last.
    fn cite(&mut self, source: Option<&str>) {
        if let Some((_, line)) = self.lines.last_mut() {
            line.source = source.map(|source| shown(source, 200));
        }
    }

    /// Adds details to the line that was added last.
    fn detail(&mut self, details: impl IntoIterator<Item = String>) {
        let Some((_, line)) = self.lines.last_mut() else { return };
        for detail in details {
            if !line.says.is_empty() {
                line.says.push('\n');
            }
            line.says += &detail;
        }
    }

    /// Adds an event in its usual words, with these details, if it has such words.
    fn tell(&mut self, bearing: Bearing, id: EventId, details: impl IntoIterator<Item = String>) {
        let Some(sentence) = self.sentence(id) else { return };
        self.add(bearing, id, &sentence, self.source(id));
        self.detail(details);
    }

    /// The line that has sent the message of this event.
    fn source(&self, event: EventId) -> Option<u32> {
        self.threads.flight(event)?.source
    }

    /// Adds an event with its message, and with the changes that its handler has made.
    fn add_handler(&mut self, bearing: Bearing, event: EventId) {
        self.tell(bearing, event, self.changes.of_handler(event));
    }

    /// Adds a handler with a remark on what it does, and with the delay of its message.
    fn add_remarked(&mut self, bearing: Bearing, event: EventId, remark: Option<String>) {
        let message = joined([self.lateness(event), self.changes.body(event, "")], "; ");
        let has_room = message.is_none() || self.changes.has_room();
        let changes = self.changes.in_words(event, "").filter(|_| has_room);
        self.tell(bearing, event, [remark, message, changes].into_iter().flatten());
    }

    /// The lines with the strongest bearing first; of equal ones, the earliest.
    fn strongest(&mut self, wanted: RangeInclusive<usize>) -> Vec<StoryLine> {
        let mut lines = std::mem::take(&mut self.lines);
        lines.shared_sort_by_key(|(bearing, line)| (std::cmp::Reverse(*bearing), line.event));
        let mut seen = BTreeSet::new();
        lines.retain(|(_, line)| seen.insert(line.event));
        // A decision is told once, although a role or a broken rule may follow from it.
        let mut told = BTreeSet::new();
        lines.retain(|(_, line)| {
            let handler = self.handler_of(line.event).filter(|it| self.citations.has_decided(*it));
            handler.is_none_or(|handler| told.insert(handler))
        });
        // Equal notes share one line.
        let is_note = |id| matches!(self.threads.kind(id), EventKind::Note { .. });
        let mut notes: BTreeMap<(String, String), usize> = BTreeMap::new();
        let words = |line: &StoryLine| (line.sentence.clone(), line.says.clone());
        for (_, line) in lines.iter().filter(|(_, line)| is_note(line.event)) {
            *notes.entry(words(line)).or_default() += 1;
        }
        lines.retain_mut(|(_, line)| {
            if !is_note(line.event) {
                return true;
            }
            let times = notes.remove(&words(line));
            if let Some(many @ 2..) = times {
                line.sentence += &format!(" ({many} times)");
            }
            times.is_some()
        });
        let worth = lines.iter().filter(|(bearing, _)| *bearing >= Bearing::Context).count();
        lines.truncate(worth.clamp(*wanted.start(), *wanted.end()));
        let mut lines: Vec<StoryLine> = lines.into_iter().map(|(_, line)| line).collect();
        self.remove_repeated_details(&mut lines);
        for line in &mut lines {
            let logged = self.handler_of(line.event).and_then(|it| self.logged(it));
            let mut details = line.says.lines().map(String::from);
            let first = details.next();
            line.says = Vec::from_iter(first.into_iter().chain(logged).chain(details)).join("\n");
        }
        lines
    }

    /// Removes the changes that another line shows: those of an answer's request, and those of a
    /// crash if its restart or another crash has the same.
    fn remove_repeated_details(&self, lines: &mut [StoryLine]) {
        let mut restarts = BTreeSet::new();
        let detailed = lines.iter().filter(|line| !line.says.is_empty());
        let detailed: BTreeSet<EventId> = detailed.map(|line| line.event).collect();
        for line in lines {
            let is_answer = self.answers.iter().any(|(answer, _)| *answer == line.event);
            let request = self.threads.cause(line.event).filter(|it| {
                is_answer && self.changes.in_words(*it, "").is_some_and(|words| words == line.says)
            });
            let other = self.changes.restart_after(line.event).or(request);
            let is_told = other.is_some_and(|other| detailed.contains(&other));
            let forgotten =
                line.says.split_once(" after the restart: ").map(|(_, it)| it.to_owned());
            if is_told || forgotten.is_some_and(|forgotten| !restarts.insert(forgotten)) {
                line.says.clear();
            }
        }
    }

    /// Collects the events that bear on this finding.
    fn explain(&mut self, finding: &Finding) {
        let symptom = Symptom::of(self.evidence, finding, &self.facts);
        self.is_surplus = symptom == Symptom::Surplus;
        self.collect(&finding.events);
        finding.turning_point.iter().for_each(|it| self.add_turning_point(it));
        match symptom {
            Symptom::Runaway => self.add_floods(Time::ZERO, usize::MAX, Bearing::Error),
            Symptom::NeedlessElection => self.add_impatient_timer(),
            Symptom::Standstill => self.add_standstill(),
            Symptom::Unfinished => self.add_last_changes(&finding.sentence),
            Symptom::Growth => self.add_leftovers(&finding.sentence),
            Symptom::Unanswered => self.add_forgotten_request(),
            Symptom::Relation => self.prefer_operations(),
            Symptom::Misordered => self.add_receipts(),
            Symptom::Lost(operation, element) => self.add_lost_value(operation, element),
            Symptom::Wrong | Symptom::Surplus => {
                self.add_ways_to_answer();
                if let Some(asked) = self.operations.first().and_then(|id| self.arrival(*id)) {
                    self.add_undone(Bearing::Obstacle, asked, self.end);
                }
                self.add_lost_entry();
            }
        }
        let broken = finding.events.last().and_then(|it| self.threads.cause(*it));
        if let Some(step) = broken.map(|it| self.decider(it)) {
            self.add_ways_to_step(step, &finding.sentence);
            self.add_earlier_writers(step);
        }
        if let Some(panic) = finding.events.last().filter(|_| finding.id == "NODE-PANIC") {
            self.add_cut(*panic);
        }
        if symptom.is_omission() {
            self.add_stopped_timers();
        }
        self.add_mentions(symptom == Symptom::Standstill);
        self.add_suspects();
    }

    fn collect(&mut self, named: &[EventId]) {
        self.add_named(named);
        self.add_answers();
        self.add_messages();
        self.add_outdated_messages();
        self.add_losses();
        self.add_uninformed_nodes();
        self.add_silences();
        (0..self.end.0).for_each(|id| self.add_event(EventId(id)));
        self.add_last_notes();
        self.add_last_decisions();
        self.add_sources_of_answers();
    }

    /// Adds the answers that the clients received.
    fn add_answers(&mut self) {
        let last = self.answers.iter().map(|(event, _)| *event).max();
        for at in 0..self.operations.len() {
            let id = self.operations[at];
            let Some(event) = self.threads.completed(id) else { continue };
            let answer = answer_before(self.threads, event).unwrap_or(event);
            let described = &self.evidence.operations[id.index()];
            let bearing = if Some(answer) == last { Bearing::Obstacle } else { Bearing::Context };
            self.add(bearing, answer, &answered(described), self.source(answer));
            // The changes of a request that is answered at once show how the node has stored it.
            let request = self.arrival(id).filter(|it| self.threads.cause(answer) == Some(*it));
            self.detail(request.and_then(|request| self.changes.in_words(request, "")));
            let last = self.threads.cause(answer).filter(|_| request.is_none());
            self.detail(
                last.and_then(|it| self.quorum(it, &self.threads.label(self.threads.flight(it)?))),
            );
        }
    }

    /// Puts the operations first, with what their nodes have stored and have not known.
    fn prefer_operations(&mut self) {
        for (bearing, line) in &mut self.lines {
            if self.uninformed.contains(&line.event)
                || self.answers.iter().any(|it| it.0 == line.event)
            {
                *bearing = Bearing::Suspect;
            }
        }
    }

    /// Adds the event after which the last answer had to be wrong.
    fn add_turning_point(&mut self, turning_point: &TurningPoint) {
        let TurningPoint { event, before, after } = turning_point;
        let asked = self.operations.last().map(|id| &self.evidence.operations[id.index()]);
        let (Some(asked), Some(what)) = (asked, self.sentence(*event)) else { return };
        let changed = changed(&shown(&asked.request, 16), before, after);
        let sentence = changed.as_ref().map(|changed| format!("{what}: {changed}"));
        let source = self.source(*event);
        match sentence.filter(|sentence| sentence.chars().count() <= SENTENCE) {
            Some(sentence) => self.add(Bearing::Error, *event, &sentence, source),
            None => {
                // A refusal that ends only shows when the node has heard of the matter.
                let is_first_answer = changed.is_none() && before.starts_with('✗');
                let bearing = if is_first_answer { Bearing::Hint } else { Bearing::Error };
                self.add(bearing, *event, &what, source);
                let wrong = || format!("{} would get a wrong result", shown(&asked.request, 24));
                self.detail([format!("from now on, {}", changed.unwrap_or_else(wrong))]);
            }
        }
        self.detail(self.changes.of_handler(*event));
    }

    /// Adds the last notes of the nodes whose answer is wrong or missing.
    fn add_last_notes(&mut self) {
        let threads = self.threads;
        for lane in self.erring.clone() {
            let is_note = |id: &EventId| match threads.kind(*id) {
                EventKind::Note { text } => {
                    let text = threads.trace.text(text);
                    threads.lane(*id) == lane && Remark::of(text).is_none()
                }
                _ => false,
            };
            let notes = (0..self.end.0).rev().map(EventId).filter(is_note).take(LAST_NOTES);
            // A change of role has a line of its own, which says the same.
            let is_role = |event: &&Event| matches!(event.kind, EventKind::Role { .. });
            let roles = threads.trace.events.iter().filter(is_role);
            let notes =
                notes.filter(|note| roles.clone().all(|it| it.cause != threads.cause(*note)));
            for (later, note) in (0..).zip(notes) {
                let is_last = later == 0 && self.is_long_ago(note);
                let last = is_last
                    .then(|| format!("this is the last note logged by {}", threads.name(lane)));
                let details = last.into_iter().chain(self.changes_of_note(note));
                self.tell(Bearing::Context, note, details);
            }
        }
    }

    /// Adds the nodes that answered without any information about an operation that had already
    /// ended: no chain of messages led from this operation to them.
    fn add_uninformed_nodes(&mut self) {
        let mut seen = BTreeSet::new();
        for at in 0..self.operations.len() {
            let id = self.operations[at];
            let (Some(asked), Some(ended)) = (self.arrival(id), self.threads.completed(id)) else {
                continue;
            };
            let reached = self.reached_from(asked);
            let later: Vec<(EventId, u16)> =
                self.answers.iter().copied().filter(|(answer, _)| ended < *answer).collect();
            for (answer_of, lane) in later {
                let knows = reached.get(&lane).is_some_and(|since| *since <= answer_of);
                let Some(cause) = self.threads.cause(answer_of).filter(|_| !knows) else {
                    continue;
                };
                if seen.insert((id, lane)) {
                    let Described { request, answer, .. } = &self.evidence.operations[id.index()];
                    let showed = if answer.is_empty() { "" } else { " → " };
                    let what = format!("{}{showed}{answer}", shown(request, 24));
                    let name = self.threads.name(lane);
                    let mut informed = reached.clone();
                    informed.retain(|_, learned| *learned <= answer_of);
                    let why = self.never_told(lane, &informed);
                    let sentence = match &why {
                        // The other client has only seen a value. That value is the information.
                        _ if !answer.is_empty() => {
                            let from = self.threads.name_at(asked);
                            format!(
                                "{name} receives nothing from {from} after {}",
                                shown(&what, 24)
                            )
                        }
                        Some(why) => format!("{name} cannot know of {}: {why}", shown(&what, 24)),
                        None => format!("{name} cannot know of {} yet", shown(&what, 40)),
                    };
                    self.uninformed.insert(cause);
                    self.add(Bearing::Obstacle, cause, &sentence, None);
                    self.cite(None);
                    self.detail(why.and_then(|_| self.other_work(asked)));
                }
            }
        }
    }

    /// The event in which the operation's request arrived at its node.
    fn arrival(&self, operation: OperationId) -> Option<EventId> {
        let is_request = |flight: &&Flight| {
            self.threads.is_client(flight.from) && self.threads.root(flight.send) == Some(operation)
        };
        self.threads.flights.iter().find(is_request)?.arrival()
    }

    /// The nodes that a chain of messages from this event reached, each with the event in which the
    /// chain first arrived there [lamport1978 §1].
    fn reached_from(&self, start: EventId) -> BTreeMap<u16, EventId> {
        let threads = self.threads;
        let mut reached = BTreeMap::from([(threads.lane(start), start)]);
        for id in (start.0..).map(EventId).take_while(|id| *id < self.end) {
            let EventKind::Deliver { from, .. } = threads.kind(id) else { continue };
            let Some(flight) = threads.flight(id).filter(|flight| !threads.has_client(flight))
            else {
                continue;
            };
            if reached.get(&from).is_some_and(|since| *since <= flight.send) {
                reached.entry(threads.lane(id)).or_insert(id);
            }
        }
        reached
    }

    /// Adds other events that may matter: crashes, roles, notes, broken assertions, faults.
    fn add_event(&mut self, id: EventId) {
        let threads = self.threads;
        let lane = threads.lane(id);
        let answers = self.answers.iter().any(|(answer, by)| *by == lane && id < *answer);
        let is_erring = answers || self.answers.is_empty() && self.erring.contains(&lane);
        // The role in which a node starts for the first time explains nothing.
        let is_first_role = match threads.kind(id) {
            EventKind::Role { .. } => self.has_begun.insert(lane) && reason(threads, id).is_none(),
            EventKind::Start if threads.at(id) > Time::ZERO => {
                self.has_begun.insert(lane);
                false
            }
            _ => false,
        };
        let bearing = match threads.kind(id) {
            EventKind::Violated { .. } => return self.add_violation(Bearing::Error, id),
            EventKind::Crash { lost, .. } => return self.add_crash(id, lost),
            EventKind::Role { .. } if is_first_role => return,
            EventKind::Role { .. } if self.leads_into_error(id) => Bearing::Error,
            EventKind::Role { .. } if self.is_last_role_before_answer(id) => Bearing::Context,
            EventKind::Role { .. } if self.last_leader == Some(id) => Bearing::Context,
            EventKind::Role { .. } if self.last_roles.contains(&id) => Bearing::Background,
            EventKind::Note { text } if Remark::is_lie(threads.trace.text(text)) => {
                let bearing = if self.concerns(id) { Bearing::Obstacle } else { Bearing::Remote };
                return self.add_lie(bearing, id);
            }
            EventKind::Note { text } if is_no_lie(threads.trace.text(text)) => return,
            EventKind::Note { .. } if self.concerns(id) => Bearing::Background,
            EventKind::Role { .. } | EventKind::Note { .. } => Bearing::Remote,
            EventKind::Start if threads.at(id) > Time::ZERO => Bearing::Remote,
            EventKind::Pause if is_erring => Bearing::Context,
            EventKind::Pause => Bearing::Background,
            EventKind::FaultBegin { injection, .. } if self.is_silent(injection) => {
                Bearing::Background
            }
            _ => return,
        };
        if let EventKind::Role { text } = threads.kind(id) {
            self.add_role(bearing, id, threads.trace.text(text));
        } else {
            self.tell(bearing, id, self.changes_of_note(id));
        }
    }

    /// Adds a change of role with its reason. An important one also gets the changes of the state.
    fn add_role(&mut self, bearing: Bearing, id: EventId, role: &str) {
        let (name, handler) = (self.threads.name_at(id), self.handler_of_role(id));
        let why = handler.and_then(|handler| input(self.threads, handler));
        let why = why.map_or_else(String::new, |why| format!(": {why}"));
        self.add(bearing, id, &format!("{name} becomes {}{why}", shown(role, 24)), None);
        let body = handler.filter(|_| bearing >= Bearing::Context || self.changes.has_room());
        self.detail(body.and_then(|handler| self.changes.body(handler, "")));
        let handler = handler.filter(|_| bearing >= Bearing::Context);
        self.detail(handler.and_then(|handler| self.changes.if_there_is_room(handler)));
    }

    /// The changes of the handler that has written a note.
    fn changes_of_note(&self, id: EventId) -> Option<String> {
        let is_note = matches!(self.threads.kind(id), EventKind::Note { .. });
        self.changes.if_there_is_room(self.threads.cause(id).filter(|_| is_note)?)
    }

    /// Adds a crash, and the part of the state that the restart has not restored.
    fn add_crash(&mut self, crash: EventId, lost: u32) {
        let restart = self.changes.restart_after(crash).filter(|restart| *restart < self.end);
        let forgotten = restart.and_then(|restart| self.changes.in_words(restart, ""));
        let only_counts = restart.is_some_and(|it| self.changes.of(it).iter().all(is_increment));
        let bearing = match (lost, &forgotten) {
            (1.., _) | (_, Some(_)) if self.is_one_of_many(crash) => Bearing::Context,
            (1.., _) => Bearing::Obstacle,
            _ if self.changes.restart_after(crash).is_none() && self.answers.is_empty() => {
                Bearing::Obstacle
            }
            (0, Some(_)) if only_counts => Bearing::Background,
            (0, Some(_)) if self.erring.contains(&self.threads.lane(crash)) => Bearing::Obstacle,
            (0, Some(_)) => Bearing::Context,
            (0, None) => Bearing::Background,
        };
        self.tell(bearing, crash, forgotten);
        self.detail(self.changes.lost_writes(crash, lost));
    }

    /// Whether a run has many crashes, and this one comes before the operations of the finding.
    fn is_one_of_many(&self, crash: EventId) -> bool {
        let first = self.operations.first().and_then(|id| self.threads.invoked(*id));
        self.operations.len() > 1
            && first.is_some_and(|first| crash < first)
            && self.changes.restarts.len() > FEW_CRASHES
    }

    /// Whether nothing else in the trace shows the fault. A crash, a pause and a lie have events of
    /// their own, and a partition shows in lost messages.
    fn is_silent(&self, injection: u32) -> bool {
        use splitbrain_core::Fault::{Crash, Lie, Link, Partition, Pause};
        let fault = self.evidence.faults.get(injection as usize).map(|injection| &injection.fault);
        !matches!(
            fault,
            Some(Crash { .. } | Lie { .. } | Link { .. } | Partition { .. } | Pause { .. })
        )
    }

    /// Whether a node becomes the leader here, and as such contradicts what another node has said.
    /// The vote that has let it lead is then the likely mistake.
    fn leads_into_error(&self, id: EventId) -> bool {
        let threads = self.threads;
        let named = self.evidence.findings.first().map_or(&[][..], |it| &it.events);
        let is_conflict = |last: &EventId| {
            last.index() < threads.trace.events.len()
                && threads.lane(*last) == threads.lane(id)
                && self.violation(*last).and_then(|it| self.reported(it)).is_some()
        };
        self.begins_to_lead(id)
            && self.last_roles.contains(&id)
            && named.last().is_some_and(is_conflict)
    }

    fn begins_to_lead(&self, id: EventId) -> bool {
        let is_leader = |role| LEADS.contains(&self.threads.trace.text(role));
        matches!(self.threads.kind(id), EventKind::Role { text } if is_leader(text))
    }

    fn is_last_role_before_answer(&self, id: EventId) -> bool {
        let lane = self.threads.lane(id);
        let is_role = |it: &Event| it.lane == lane && matches!(it.kind, EventKind::Role { .. });
        let later = &self.threads.trace.events[id.index() + 1..];
        let lasts = |end: EventId| !later[..end.index() - id.index() - 1].iter().any(is_role);
        self.answers.is_empty() && self.erring.contains(&lane) && lasts(self.end)
            || self.answers.iter().any(|&(answer, by)| by == lane && id < answer && lasts(answer))
    }

    /// Whether the event follows from one of the finding's operations.
    fn concerns(&self, id: EventId) -> bool {
        self.origin(id).is_some()
    }

    /// The finding's operation that the event follows from. An external program does not record why
    /// it sends a message: for its messages, this is the operation whose value the message carries.
    fn origin(&self, id: EventId) -> Option<OperationId> {
        match self.threads.root(id) {
            Some(root) => Some(root).filter(|root| self.operations.binary_search(root).is_ok()),
            None => {
                let flight = self.threads.flight(id)?;
                let (_, body) = self.threads.text(flight);
                self.values.iter().find(|(_, value)| carries(body, value)).map(|(id, _)| *id)
            }
        }
    }

    fn sentence(&self, id: EventId) -> Option<String> {
        sentence(self.threads, id)
    }
}

/// The node's answer for an operation's end: the nearest past event that is not the client's own.
fn answer_before(threads: &Threads<'_>, completed: EventId) -> Option<EventId> {
    threads.past(completed).find(|id| threads.lane(*id) != threads.lane(completed))
}

/// The parts that exist, as one detail.
fn joined(parts: [Option<String>; 2], separator: &str) -> Option<String> {
    parts.into_iter().flatten().reduce(|one, other| one + separator + &other)
}

/// How the answer to a request has changed: `read would lose 7` or `read would get 7, not 3`.
/// `None` if this needs too much room.
fn changed(request: &str, before: &str, after: &str) -> Option<String> {
    const SHORT: usize = 14;
    let elements = |answer: &str| -> Option<BTreeSet<String>> {
        let inner = answer.strip_prefix('{')?.strip_suffix('}')?;
        Some(inner.split_whitespace().map(String::from).collect())
    };
    if let (Some(old), Some(new)) = (elements(before), elements(after)) {
        let (lost, found) = (old.difference(&new).next(), new.difference(&old).next());
        if let (Some(one), None) | (None, Some(one)) = (lost, found) {
            let does = if lost.is_some() { "would lose" } else { "would include" };
            return Some(format!("{request} {does} {}", shown(one, SHORT)));
        }
    }
    let is_short = before.chars().chain(after.chars()).count() <= 2 * SHORT;
    is_short.then(|| format!("{request} would get {after}, not {before}"))
}

/// Whether a JSON message of an external program contains this value. Message ids do not count as
/// values.
fn carries(body: &str, value: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || matches!(c, '_' | '-' | '.');
    body.starts_with('{')
        && body.match_indices(value).any(|(at, _)| {
            let (before, after) = (&body[..at], &body[at + value.len()..]);
            let field = before.trim_end().strip_suffix(':').map_or("", str::trim_end);
            !before.ends_with(is_part)
                && !after.starts_with(is_part)
                && !field.ends_with("\"msg_id\"")
                && !field.ends_with("\"in_reply_to\"")
        })
}

#[cfg(test)]
mod tests {
    use splitbrain_core::{
        DropReason, End, Lane, LaneKind, MessageId, MessageText, NodeId, ProcessId, Trace,
    };

    use super::*;

    /// A run of n1, n2 and c1. An event has its millisecond, its lane and its cause.
    fn trace(texts: &[(&str, &str)], events: &[(u64, u16, Option<u32>, EventKind)]) -> Trace {
        let mut trace = Trace::default();
        let lanes = [("n1", LaneKind::Node), ("n2", LaneKind::Node), ("c1", LaneKind::Client)];
        trace.lanes = lanes.map(|(name, kind)| Lane { name: name.into(), kind }).into();
        for &(label, body) in texts {
            trace.messages.push(MessageText { label: label.into(), body: body.into() });
        }
        for &(at, lane, cause, kind) in events {
            let at = Time::from_nanos(at * 1_000_000);
            trace.events.push(Event { at, lane, cause: cause.map(EventId), kind });
        }
        trace
    }

    fn send(to: u16, text: u32) -> EventKind {
        EventKind::Send { to, message: MessageId(text), source: None }
    }

    fn deliver(from: u16, text: u32) -> EventKind {
        EventKind::Deliver { from, message: MessageId(text) }
    }

    fn lose(to: u16, text: u32) -> EventKind {
        EventKind::Drop { to, message: MessageId(text), reason: DropReason::Partition }
    }

    fn operation(node: u16, request: &str, answer: &str, end: End) -> Described {
        let (process, node, invoked) = (ProcessId(0), NodeId(node), Time::ZERO);
        let (request, answer) = (request.into(), answer.into());
        Described { process, node, request, answer, invoked, completed: None, end }
    }

    /// The story of a finding that names all operations.
    fn story(trace: &Trace, operations: &[Described], id: &'static str, lines: usize) -> Story {
        let all = (0..).map(OperationId).take(operations.len());
        let findings = &[Finding::new(id, "it is wrong").operations(all)];
        Story::tell(&Evidence { trace, operations, findings, faults: &[] }, lines)
    }

    /// An external program does not record why it sends a message. n1 sends 5 and then 7, and both
    /// messages are lost. A read of n2 lacks 7, so the loss of 5 does not belong in the story.
    #[test]
    fn only_lost_messages_that_carried_the_lost_value_are_shown() {
        let bodies = [r#"{"type":"tell","message":5}"#, r#"{"type":"tell","message":7}"#, "{}"];
        let events = [
            (0, 2, None, EventKind::Invoke { operation: OperationId(0) }),
            (1, 0, None, send(1, 0)),
            (2, 0, None, lose(1, 0)),
            (3, 0, None, send(1, 1)),
            (4, 0, None, lose(1, 1)),
            (5, 2, None, EventKind::Complete { operation: OperationId(0) }),
            (6, 2, None, EventKind::Invoke { operation: OperationId(1) }),
            (7, 1, None, send(2, 2)),
            (8, 2, None, deliver(1, 2)),
            (9, 2, None, EventKind::Complete { operation: OperationId(1) }),
        ];
        let mut trace = trace(&bodies.map(|body| ("tell", body)), &events);
        trace.add_facts([vec![Fact::Adds(7)]]);
        let asked = [operation(0, "broadcast 7", "", End::Ok), operation(1, "read", "", End::Ok)];
        let story = story(&trace, &asked, "SET-LOST", 20);
        let lost: Vec<_> = story.lines.iter().filter(|it| it.sentence.contains("never")).collect();
        assert_eq!(lost.len(), 1, "{story:?}");
        assert_eq!(lost[0].sentence, "tell from n1 never reaches n2: cut off");
        assert_eq!(lost[0].event, EventId(3), "the one with 7");
    }

    /// n1 sends an add to n2, misses the answer and sends the add again; n2 counts it twice.
    #[test]
    fn a_value_counted_twice_was_delivered_twice() {
        let more = ("more", r#"{"delta":3}"#);
        let texts = [more, ("more_ok", "{}"), ("hello", "{}"), ("read_ok", "{}"), more];
        let events = [
            (0, 0, None, send(1, 0)),
            (1, 1, Some(0), deliver(0, 0)),
            (2, 1, Some(1), send(0, 1)),
            (3, 0, Some(2), lose(0, 1)),
            (4, 0, None, send(1, 4)),
            (5, 1, Some(4), deliver(0, 4)),
            (6, 0, None, send(1, 2)),
            (7, 1, Some(6), lose(1, 2)),
            (8, 2, None, EventKind::Invoke { operation: OperationId(0) }),
            (9, 1, None, send(2, 3)),
            (10, 2, Some(9), deliver(1, 3)),
            (11, 2, Some(10), EventKind::Complete { operation: OperationId(0) }),
        ];
        let mut trace = trace(&texts, &events);
        trace.add_facts([vec![Fact::SeesCount(6)]]);
        let story = story(&trace, &[operation(1, "read", "6", End::Ok)], "COUNTER-WRONG", 5);
        let tells = |text: &str| story.lines.iter().any(|line| line.sentence.starts_with(text));
        assert!(tells("more from n1 reaches n2 again"), "{story:?}");
        assert!(tells("more_ok from n2 never reaches n1"), "{story:?}");
        assert!(!tells("hello"), "{story:?}");
    }

    /// n1 asks n2 once, and the message is lost. It never asks again, and ten seconds later its
    /// client still has no answer.
    #[test]
    fn a_node_that_asks_only_once_is_shown() {
        let events = [
            (0, 2, None, EventKind::Invoke { operation: OperationId(0) }),
            (0, 2, Some(0), send(0, 0)),
            (1, 0, Some(1), deliver(2, 0)),
            (1, 0, Some(2), send(1, 1)),
            (1, 0, Some(3), lose(1, 1)),
            (10_000, 1, None, EventKind::Pause),
        ];
        let trace = trace(&[("Read", "{}"), ("Ask", "{}")], &events);
        let story = story(&trace, &[operation(0, "read", "", End::Unknown)], "LIVE-NO-PROGRESS", 5);
        let said = "last message to or from n1: Ask to n2, lost";
        assert!(story.lines.iter().any(|line| line.sentence == said), "{story:?}");
    }

    #[test]
    fn a_message_carries_the_values_in_its_fields() {
        let tell = |fields: &str| format!("{{\"type\":\"tell\",{fields}}}");
        for fields in
            ["\"message\":75", "\"all\": [7, 75]", "\"set\":{\"75\":true}", "\"x\":\"75\""]
        {
            assert!(carries(&tell(fields), "75"), "{fields}");
        }
        for fields in ["\"message\":175", "\"x\":7.75", "\"msg_id\": 75", "\"in_reply_to\":75"] {
            assert!(!carries(&tell(fields), "75"), "{fields}");
        }
        assert!(!carries("Tell(75)", "75"), "the simulator knows why it sends");
    }
}
