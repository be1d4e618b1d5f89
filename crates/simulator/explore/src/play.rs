//! Plays a scenario: for each step in the text, it finds the matching step of the explorer.
//!
//! IDEA        The explorer knows all steps that are possible next. So a step in the text is a
//!             description, and exactly one possible step must match it.
//! RULES       A run ends when an assertion of a node fails. A finding of the judge does not end
//!             the run, and clients may send further requests.

pub(crate) mod stage;

use std::ops::Range;

use splitbrain_core::{Finding, Injection, NodeId, Trace};

use crate::bounds::{Bounds, Budget, Clocks, Cuts, link};
use crate::describe::{RecordedRun, Recorder, content_text, name_of, reaction_name};
use crate::scenario::{Action, Line, MessageFilter, Scenario, ScenarioError, ScenarioStep};
use crate::search::{Expander, System};
use crate::state::{Content, EffectText, Link, Step, StepKind, Violation};

/// The result of playing a scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Played {
    /// The violations found in the run.
    pub findings: Vec<Finding>,
    /// A description of each step, in the form that [`replay`](crate::replay) reads.
    pub steps: Vec<String>,
    /// The events of the run.
    pub trace: Trace,
    /// The crashes and partitions of the run.
    pub faults: Vec<Injection>,
    /// The contents of the history file, if the model can write one.
    pub history: Option<String>,
    /// The scenario's narration, events and state summaries, in order.
    pub told: Vec<ScenarioPart>,
}

impl Played {
    /// Returns whether the run produced the finding that the scenario expects, or no findings if it
    /// expects none.
    pub fn is_as_told(&self, scenario: &Scenario) -> bool {
        match &scenario.finds {
            Some(id) => self.findings.iter().any(|finding| finding.id == id.as_str()),
            None => self.findings.is_empty(),
        }
    }
}

/// A part of a played scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ScenarioPart {
    /// A paragraph.
    Said(String),
    /// A range of trace events.
    Done(Range<usize>),
    /// A heading, and a short description of each node's state.
    Shown(String, Vec<String>),
}

/// The maximum number of messages that arrive in one step of a scenario. If there are more, they
/// probably cause each other for ever.
const MESSAGES_MAX: usize = 10_000;
/// The name of a message whose type is a struct. A scenario with this name still plays after the
/// node has given its messages names of their own, as SWIM has.
const ANY_MESSAGE: &str = "Message";
/// The maximum number of possible steps that an error message lists.
const LISTED_MAX: usize = 8;

impl Scenario {
    /// The bounds that allow the steps of the scenario, and no other faults.
    pub(crate) fn bounds(&self) -> Bounds {
        let if_any = |is_wanted: &dyn Fn(&ScenarioStep) -> bool| {
            if self.has_step(is_wanted) { Budget::UNLIMITED } else { Budget::NONE }
        };
        let messages = |wanted: StepKind| {
            if_any(&|step| matches!(step.action, Action::Message { kind, .. } if kind == wanted))
        };
        let crashes = |step: &ScenarioStep| {
            step.crashes_in_handler() || matches!(step.action, Action::Crash(_))
        };
        Bounds {
            expiries: Budget::UNLIMITED,
            clocks: self.tick.map(|tick| Clocks { tick, ticks: u16::MAX, skew: u16::MAX }),
            losses: messages(StepKind::Lose),
            duplicates: messages(StepKind::Duplicate),
            crashes: if_any(&crashes),
            partitions: if_any(&|step| matches!(step.action, Action::Cut { .. })),
            cuts: Cuts::OneWay,
            impatience: if_any(&|step| matches!(step.action, Action::GiveUp { .. })),
            liars: self.liars.clone(),
            lies: if self.liars.is_empty() { Budget::NONE } else { Budget::UNLIMITED },
            ..Bounds::calm()
        }
    }
}

impl System {
    /// Plays a scenario. This system must have been made for it.
    pub(crate) fn play(mut self, scenario: &Scenario) -> Result<Played, ScenarioError> {
        self.layout.has_idle_steps = true;
        let mut player = Player::new(&self, &scenario.at_once, 0)?;
        let mut parts = Vec::new();
        for line in &scenario.lines {
            let begin = player.steps.len();
            match line {
                _ if player.is_over => break,
                Line::Text(text) => parts.push(Part::Text(ScenarioPart::Said(text.clone()))),
                Line::Step(ScenarioStep { action: Action::Show(heading), .. }) => {
                    let seats = &player.state[..self.layout.nodes];
                    let shared = self.shared();
                    let sketches = seats.iter().map(|seat| shared.cluster.sketch(*seat)).collect();
                    parts.push(Part::Text(ScenarioPart::Shown(heading.clone(), sketches)));
                }
                Line::Step(step) => {
                    player.play(step)?;
                    if !step.is_hidden {
                        parts.push(Part::Steps(begin..player.steps.len()));
                    }
                }
            }
        }
        Ok(player.finish(parts))
    }
}

enum Part {
    Text(ScenarioPart),
    /// A range of the steps taken.
    Steps(Range<usize>),
}

struct Player<'a> {
    system: &'a System,
    /// The timers that expire as soon as they are armed.
    at_once: &'a [String],
    first: &'a [u32],
    /// The number of steps after which no further one is taken.
    limit: usize,
    expander: Expander<'a>,
    state: Vec<u32>,
    /// The messages under way, in the order in which they were sent.
    under_way: Vec<u32>,
    /// The steps so far, each with the state before it.
    steps: Vec<(Vec<u32>, Step)>,
    /// The error of the run. This is the first error, unless a later error ends the run.
    violation: Option<Violation>,
    is_over: bool,
}

/// A possible step, and the state after it.
type Successor = (Step, Vec<u32>);

impl<'a> Player<'a> {
    /// Begins a run in the first state with this number.
    fn new(system: &'a System, at_once: &'a [String], first: usize) -> Result<Self, ScenarioError> {
        let first = system.first.get(first).map_or(&[][..], Vec::as_slice);
        let mut player = Self {
            system,
            at_once,
            first,
            limit: usize::MAX,
            expander: system.expander(),
            under_way: first.get(system.layout.messages()..).unwrap_or_default().to_vec(),
            state: first.into(),
            steps: Vec::new(),
            violation: system.start_error,
            is_over: system.start_error.is_some(),
        };
        player.expire_at_once(0)?;
        Ok(player)
    }

    /// Records and judges the run.
    fn finish(self, parts: Vec<Part>) -> Played {
        let Self { system, first, steps, violation, .. } = self;
        let mut shared = system.shared();
        let recorder = Recorder::record(&mut *shared.cluster, &system.layout, first, &steps, None);
        let findings = match violation {
            Some(violation) => vec![recorder.finding(violation)],
            None => recorder.judge(),
        };
        let RecordedRun { steps, trace, faults, history, begins } = recorder.finish();
        let told = parts.into_iter().map(|part| match part {
            Part::Text(text) => text,
            Part::Steps(steps) => ScenarioPart::Done(begins[steps.start]..begins[steps.end]),
        });
        Played { findings, steps, trace, faults, history, told: told.collect() }
    }

    const fn has_stopped(&self) -> bool {
        self.is_over || self.steps.len() >= self.limit
    }

    /// Takes the explorer's steps that a step of the scenario describes.
    fn play(&mut self, described: &ScenarioStep) -> Result<(), ScenarioError> {
        if let Action::Settle(nodes) = &described.action {
            return self.settle(described.line, nodes);
        }
        let (all, rounds) = match described.action {
            Action::Message { all, .. } => (all, if all { MESSAGES_MAX } else { 1 }),
            Action::Tick { ticks, .. } => (false, usize::from(ticks)),
            _ => (false, 1),
        };
        for round in 0..rounds {
            if self.has_stopped() {
                break;
            }
            let successors =
                self.successors(described.line, &|it| may_be(&described.action, it))?;
            let matching: Vec<&Successor> = successors
                .iter()
                .filter(|(step, _)| self.matches(&described.action, step))
                .collect();
            let mut inputs: Vec<u32> = matching.iter().map(|(step, _)| step.input).collect();
            inputs.dedup();
            // If all matching messages are meant, they are taken in the order in which they were
            // sent.
            let oldest = self.under_way.iter().find(|number| all && inputs.contains(number));
            let input = match (oldest, &inputs[..]) {
                (Some(oldest), _) => *oldest,
                (None, [input]) => *input,
                (None, []) if described.is_optional || round > 0 => return Ok(()),
                (None, []) => {
                    let all = self.successors(described.line, &|_| true)?;
                    return Err(self.impossible(described, &all));
                }
                (None, _) => return Err(self.ambiguous(described, &matching)),
            };
            let outcomes = matching.into_iter().filter(|(step, _)| step.input == input);
            let Some(successor) = self.outcome(described, outcomes.cloned().collect())? else {
                return Ok(());
            };
            self.take(described.line, successor)?;
        }
        Ok(())
    }

    /// Delivers the messages under way between these nodes, and the messages that these cause, in
    /// the order in which they were sent.
    fn settle(&mut self, line: usize, nodes: &[NodeId]) -> Result<(), ScenarioError> {
        for _ in 0..MESSAGES_MAX {
            let is_between = |end: u16| nodes.is_empty() || nodes.contains(&NodeId(end));
            let next = self.under_way.iter().copied().find(|number| {
                let Link { from, to } = self.expander.cache.link(*number);
                is_between(from) && is_between(to)
            });
            let Some(next) = next.filter(|_| !self.has_stopped()) else { return Ok(()) };
            let arrives = |step: &Step| step.kind == StepKind::Deliver && step.input == next;
            let Some(successor) = self.successors(line, &arrives)?.into_iter().next() else {
                return Ok(());
            };
            self.take(line, successor)?;
        }
        let why =
            format!("the nodes are still sending after {MESSAGES_MAX} messages were delivered");
        Err(ScenarioError { line, why })
    }

    /// The wanted steps that are possible now.
    fn successors(
        &mut self,
        line: usize,
        is_wanted: &dyn Fn(&Step) -> bool,
    ) -> Result<Vec<Successor>, ScenarioError> {
        let successors = self.expander.wanted(&self.state, is_wanted);
        match self.expander.cache.error.take() {
            Some(error) => Err(ScenarioError { line, why: error.to_string() }),
            None => Ok(successors),
        }
    }

    /// Takes a step. Then all timers expire that the scenario lists under `at once`.
    fn take(&mut self, line: usize, successor: Successor) -> Result<(), ScenarioError> {
        self.step(successor);
        self.expire_at_once(line)
    }

    fn expire_at_once(&mut self, line: usize) -> Result<(), ScenarioError> {
        while !self.is_over && !self.at_once.is_empty() {
            let Self { system, at_once, .. } = *self;
            let expires_at_once = |step: &Step| {
                let timer = || system.shared().cluster.timer(step.input);
                step.kind == StepKind::Expire && at_once.contains(&timer())
            };
            let Some(successor) = self.successors(line, &expires_at_once)?.into_iter().next()
            else {
                return Ok(());
            };
            self.step(successor);
        }
        Ok(())
    }

    fn step(&mut self, (step, after): Successor) {
        if matches!(step.kind, StepKind::Deliver | StepKind::Lose)
            && let Some(at) = self.under_way.iter().position(|number| *number == step.input)
        {
            self.under_way.remove(at);
        }
        let messages = &after[self.system.layout.messages()..];
        for number in self.sent(&step) {
            let count = |numbers: &[u32]| numbers.iter().filter(|other| **other == number).count();
            if count(messages) > count(&self.under_way) {
                self.under_way.push(number);
            }
        }
        self.steps.push((std::mem::replace(&mut self.state, after), step));
        let violation = match step.error {
            0 => self.system.checks.violation(&mut self.expander.cache, &self.state),
            error => Some(Violation::Step(error)),
        };
        let record = self.state[self.system.layout.record()];
        self.is_over = match violation {
            None => false,
            Some(Violation::Record) => self.system.shared().cluster.is_contradicted(record),
            Some(_) => true,
        };
        self.violation = if self.is_over { violation } else { self.violation.or(violation) };
    }

    /// The messages that a node sends in a step.
    fn sent(&self, step: &Step) -> Vec<u32> {
        let Some(input) = step.node_input() else { return Vec::new() };
        let seat = self.state[usize::from(step.node)];
        let reaction = self.system.shared().cluster.reaction_text(seat, input, step.outcome);
        let effects = reaction.map_or_else(Vec::new, |reaction| reaction.effects);
        let number = |effect| match effect {
            EffectText::Send { number, .. } => number,
            _ => None,
        };
        effects.into_iter().filter_map(number).collect()
    }

    /// Selects the outcome that the scenario asks for.
    fn outcome(
        &self,
        described: &ScenarioStep,
        outcomes: Vec<Successor>,
    ) -> Result<Option<Successor>, ScenarioError> {
        let Some(wanted) = &described.outcome else { return Ok(outcomes.into_iter().next()) };
        let names = outcomes.first().map_or_else(Vec::new, |(step, _)| self.reaction_names(step));
        let name =
            |(step, _): &Successor| names.get(step.outcome as usize).map_or("", String::as_str);
        // `way 1` must not match `way 10`.
        let is_wanted = |successor: &&Successor| {
            if wanted.contains("crash") != name(successor).starts_with("crash") {
                return false;
            }
            let mut rests = name(successor).split(wanted.as_str()).skip(1);
            rests.any(|rest| !rest.starts_with(|next: char| next.is_ascii_digit()))
        };
        let mut found = outcomes.iter().filter(is_wanted);
        match (found.next(), found.next()) {
            (Some(successor), None) => Ok(Some(successor.clone())),
            (None, _) if described.is_optional => Ok(None),
            (found, _) => {
                let what = if found.is_some() {
                    "more than one outcome matches"
                } else {
                    "no outcome matches"
                };
                let names: Vec<String> =
                    outcomes.iter().map(|outcome| format!("[{}]", name(outcome))).collect();
                let why = format!("{what} [{wanted}]; there {}", listed(&names));
                Err(ScenarioError { line: described.line, why })
            }
        }
    }

    /// Descriptions of all possible reactions of the node that a step concerns.
    fn reaction_names(&self, step: &Step) -> Vec<String> {
        let Some(input) = step.node_input() else { return Vec::new() };
        let seat = self.state[usize::from(step.node)];
        let reactions = self.system.shared().cluster.reaction_texts(seat, input);
        let mut number = 0;
        let names = reactions.iter().map(|reaction| {
            number += u32::from(reaction.crash.is_none());
            reaction_name(number, reaction)
        });
        names.collect()
    }

    /// Whether an action describes a step that it [`may_be`].
    fn matches(&self, action: &Action, step: &Step) -> bool {
        match action {
            Action::Message { filter, .. } => self.matches_message(filter, step),
            Action::Expire { timer, .. } => {
                let name = self.timer(step);
                name == *timer || name_of(&name) == *timer
            }
            Action::Cut { side, one_way } => {
                self.system.layout.partitions[step.input as usize] == self.cut(side, *one_way)
            }
            _ => true,
        }
    }

    fn matches_message(&self, filter: &MessageFilter, step: &Step) -> bool {
        let Link { from, to } = self.expander.cache.link(step.input);
        let is = |wanted: Option<NodeId>, end: u16| wanted.is_none_or(|node| node.0 == end);
        if !is(filter.from, from) || !is(filter.to, to) {
            return false;
        }
        let text = content_text(&self.content(step));
        filter.name.as_ref().is_none_or(|wanted| *wanted == name_of(&text) || self.is_any(wanted))
            && filter.with.as_ref().is_none_or(|wanted| text.contains(wanted.as_str()))
    }

    /// Whether this name stands for every message. It does not if the run has a message of that
    /// name.
    fn is_any(&self, name: &str) -> bool {
        let has_name = |number: &u32| {
            let content = self.system.shared().cluster.content(*number);
            name_of(&content_text(&content)) == name
        };
        let is_gone = |step: &&Step| matches!(step.kind, StepKind::Deliver | StepKind::Lose);
        let gone = self.steps.iter().map(|(_, step)| step).filter(is_gone).map(|step| &step.input);
        name == ANY_MESSAGE && !self.under_way.iter().chain(gone).any(has_name)
    }

    /// The message of a step.
    fn content(&self, step: &Step) -> Content<String, String, String> {
        self.system.shared().cluster.content(step.input)
    }

    /// The timer that expires in a step.
    fn timer(&self, step: &Step) -> String {
        match step.kind {
            StepKind::Expire => self.system.shared().cluster.timer(step.input),
            _ => String::new(),
        }
    }

    /// The links between the nodes of one side and all others. With `one_way`, only the links away
    /// from this side.
    fn cut(&self, side: &[NodeId], one_way: bool) -> u64 {
        let nodes = self.system.layout.node_count();
        let others = || NodeId::all(nodes).filter(|node| !side.contains(node));
        side.iter().flat_map(|node| others().map(|other| (*node, other))).fold(0, |cut, (a, b)| {
            let back = if one_way { 0 } else { link(b.0, a.0, nodes) };
            cut | link(a.0, b.0, nodes) | back
        })
    }
}

/// Error messages for a step that is impossible or ambiguous.
impl Player<'_> {
    fn impossible(&self, described: &ScenarioStep, successors: &[Successor]) -> ScenarioError {
        let is_up = |node: &NodeId| self.expander.cache.seat(self.state[node.index()]).is_up;
        let why = match &described.action {
            Action::Ask { node, .. } if !is_up(node) => {
                format!("{node} is down and cannot receive messages")
            }
            Action::Ask { client, .. } => {
                format!(
                    "c{} is still waiting for a response; add a 'gives up' step or use another \
                     client",
                    client + 1
                )
            }
            Action::GiveUp { client } => format!("c{} has no pending request", client + 1),
            Action::Expire { node, .. } | Action::Tick { node, .. } | Action::Crash(node)
                if !is_up(node) =>
            {
                format!("{node} is down")
            }
            Action::Start(node) => format!("{node} is up"),
            Action::Cut { .. } => "the network is already partitioned: heal it first".into(),
            Action::Heal => "there is no partition to heal".into(),
            Action::Tick { .. } => {
                "to advance clocks, add a header such as 'clock: 10ms' to the scenario".into()
            }
            Action::Message { kind, .. } => {
                let possible = successors.iter().filter(|(step, _)| step.kind == *kind);
                let names = listed(&self.names(possible));
                format!("no such message is in flight; there {names}")
            }
            Action::Expire { node, .. } => {
                let possible = successors
                    .iter()
                    .filter(|(step, _)| step.kind == StepKind::Expire && step.actor == node.0);
                format!("{node} has no such timer; there {}", listed(&self.names(possible)))
            }
            Action::Crash(_) | Action::Settle(_) | Action::Show(_) => {
                "this step is not possible now".into()
            }
        };
        ScenarioError { line: described.line, why }
    }

    fn ambiguous(&self, described: &ScenarioStep, matching: &[&Successor]) -> ScenarioError {
        let names = self.names(matching.iter().copied());
        let mut why = format!("this step is ambiguous; there {}", listed(&names));
        if names.len() == 1 {
            let texts = matching.iter().map(|(step, _)| content_text(&self.content(step)));
            let texts: Vec<String> = texts.collect();
            why = format!(
                "this step is ambiguous; select one of these matches by adding 'with TEXT':\n  {}",
                texts.join("\n  ")
            );
        }
        ScenarioError { line: described.line, why }
    }

    /// The possible steps in the words of a scenario, without repetitions.
    fn names<'a>(&self, successors: impl Iterator<Item = &'a Successor>) -> Vec<String> {
        let mut names: Vec<String> = successors
            .map(|(step, _)| match step.kind {
                StepKind::Expire => {
                    format!("'expire {} of {}'", self.timer(step), NodeId(step.actor))
                }
                _ => {
                    let Link { from, to } = self.expander.cache.link(step.input);
                    let name = name_of(&content_text(&self.content(step)));
                    format!("'{name} from {} to {}'", NodeId(from), NodeId(to))
                }
            })
            .collect();
        names.sort();
        names.dedup();
        names
    }
}

/// Whether an action may describe this step, as far as its kind and its nodes tell.
fn may_be(action: &Action, step: &Step) -> bool {
    let is = |kind: StepKind, actor: u16| step.kind == kind && step.actor == actor;
    match action {
        Action::Ask { client, .. } => is(StepKind::Ask, number(*client)),
        Action::GiveUp { client } => is(StepKind::GiveUp, number(*client)),
        Action::Message { kind, filter, .. } => {
            step.kind == *kind && filter.from.is_none_or(|from| from.0 == step.sender)
        }
        Action::Expire { node, .. } => is(StepKind::Expire, node.0),
        Action::Tick { node, .. } => is(StepKind::Tick, node.0),
        Action::Cut { .. } => step.kind == StepKind::Partition,
        Action::Heal => step.kind == StepKind::Heal,
        Action::Crash(node) => is(StepKind::Crash, node.0),
        Action::Start(node) => is(StepKind::Start, node.0),
        Action::Settle(_) | Action::Show(_) => false,
    }
}

/// Lists names after the word "there": `is none`, `is A`, `are A, B`.
fn listed(names: &[String]) -> String {
    match names {
        [] => "is none".into(),
        [name] => format!("is {name}"),
        _ if names.len() > LISTED_MAX => {
            format!("are {} and {} more", names[..LISTED_MAX].join(", "), names.len() - LISTED_MAX)
        }
        _ => format!("are {}", names.join(", ")),
    }
}

/// Converts the index of a client, which is always small.
fn number(index: usize) -> u16 {
    u16::try_from(index).unwrap_or(u16::MAX)
}
