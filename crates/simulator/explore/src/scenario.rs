//! Scenarios: short stories about a few nodes, as text. The steps of the run stand between the
//! paragraphs.
//!
//! PROBLEM     Some runs that everyone should know need a dozen steps in one order. A random run
//!             will not show them, and readers who want a story do not read tests.
//! IDEA        A scenario is a text for people. Between its paragraphs are indented steps: one
//!             message arrives, another one is lost, a node crashes. Together they are one path
//!             through the explorer's states, chosen by hand.
//! RULES       Lines without indentation are the story, and indented lines are steps. Each step is
//!             a step of the explorer. A step that is impossible or ambiguous is an error. By
//!             default, a handler makes the first of its possible choices, and the node does not
//!             crash in it. To select another outcome, write it in brackets after the step: `[way
//!             2]`, `[crash after effect 1]`, or a part of a message that the node sends in this
//!             outcome.
//!
//! The first line is the title. Then follow lines of the form `name: value`, up to an empty line:
//!
//! ```text
//! node: raft                     the name of the node
//! nodes: 3                       the number of nodes
//! finds: LIN-STALE-READ          the finding that the run must have; without this line, none
//! source: raft §5.2              the paper that describes the run
//! at once: Write                 timers that expire as soon as they are armed
//! clock: 10ms                    how far a clock advances at a tick, for nodes that read clocks
//! liars: n3                      nodes that may lie: `[lies to n1]` after a step selects a lie
//! ```
//!
//! The steps:
//!
//! ```text
//! c1 asks n1: write x=1          a client sends a request, which arrives at once
//! c1 gives up                    the client stops waiting for its answer
//! settle                         all messages arrive, and all messages that these cause, in the
//!                                order in which they were sent; no timer expires
//! settle n1 n2                   the same, but only for the messages between these nodes
//! deliver Vote from n2 to n1     one message arrives; its name, `from` and `to` may be left out
//! double Vote to n1              a message arrives, and will arrive once more
//! lose Vote to n1                a message is lost
//! lose all to n1                 all messages under way to n1 are lost; `deliver all` works, too
//! expire Election of n1          a timer expires; here and below, `n1 n2` and `all` work, too
//! tick n1 5                      the clock of n1 advances by five ticks
//! cut n1 | n2 n3                 no message passes between the two sides
//! cut n1 -> n2 n3                no message passes from n1 to the other side
//! heal                           all messages pass again
//! crash n1                       a node crashes between handlers, and loses its unsynced writes
//! start n1                       a node restarts, with the data on its disk
//! show the logs                  each node's state in a few characters, captioned `the logs`
//! ```
//!
//! `;` separates steps in a line. `3 times:` before a line repeats it, and `#` in the line stands
//! for the number of the round. `quietly` at the beginning of a line leaves the line out of the
//! diagram. `perhaps` before a step skips the step if it is impossible; this is useful for copies
//! of a node that behave differently. `with TEXT` after a step selects one of several messages with
//! the same name. The name `Message` fits every message, unless the run has one of that name. A
//! line of the story that begins with `| `, such as a line of a program, is not joined with the
//! lines around it. A line `---` ends the scenario; below it stands the result.
//!
//! READ NEXT   play.rs

use std::fmt;
use std::time::Duration;

use splitbrain_core::NodeId;
use splitbrain_core::fault_names::FaultName;

use crate::model::{CLIENTS_MAX, NODES_MAX};
use crate::state::StepKind;

/// The line between a scenario and its result.
const END: &str = "---";

/// A parsed scenario: a scripted run with narration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Scenario {
    /// The title.
    pub title: String,
    /// The name of the node.
    pub node: String,
    /// The number of nodes.
    pub nodes: u16,
    /// The ID of the expected finding, or `None` if the run should pass.
    pub finds: Option<String>,
    /// The paper or other source that describes the run.
    pub source: Option<String>,
    /// Timers that expire as soon as they are armed.
    pub at_once: Vec<String>,
    /// How far a clock advances on each tick.
    pub tick: Option<Duration>,
    /// The nodes that may be Byzantine.
    pub liars: Vec<NodeId>,
    /// The paragraphs and the steps, in order.
    pub(crate) lines: Vec<Line>,
}

/// An error from parsing or playing a scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScenarioError {
    /// The line number, starting at 1.
    pub line: usize,
    /// What is wrong with the line, and what was expected.
    pub why: String,
}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.why)
    }
}

impl std::error::Error for ScenarioError {}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Line {
    /// A paragraph.
    Text(String),
    Step(ScenarioStep),
}

impl Line {
    /// Whether this is only a gap between two paragraphs.
    const fn is_gap(&self) -> bool {
        matches!(self, Self::Text(text) if text.is_empty())
    }
}

impl Scenario {
    /// The prefix for a line that is displayed verbatim, such as source code.
    pub const VERBATIM: &str = "| ";
}

/// One step of the text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ScenarioStep {
    /// The number of its line, from 1.
    pub(crate) line: usize,
    pub(crate) action: Action,
    /// A part of the description of the wanted outcome; `None` selects the first outcome.
    pub(crate) outcome: Option<String>,
    /// Whether the step is skipped if it is impossible.
    pub(crate) is_optional: bool,
    /// Whether the step is left out of the diagram.
    pub(crate) is_hidden: bool,
}

/// The action of a step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Action {
    /// The client's next operation, with the request as text.
    Ask {
        client: usize,
        node: NodeId,
        request: String,
    },
    GiveUp {
        client: usize,
    },
    /// Messages arrive until none is under way between these nodes. An empty list means all nodes.
    Settle(Vec<NodeId>),
    Message {
        /// Whether the messages arrive, arrive twice or are lost.
        kind: StepKind,
        all: bool,
        filter: MessageFilter,
    },
    Expire {
        node: NodeId,
        timer: String,
    },
    Tick {
        node: NodeId,
        ticks: u16,
    },
    /// A partition between the nodes of `side` and all others. With `one_way`, only the messages
    /// from `side` to the others are lost.
    Cut {
        side: Vec<NodeId>,
        one_way: bool,
    },
    Heal,
    Crash(NodeId),
    Start(NodeId),
    Show(String),
}

/// A description that selects messages.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct MessageFilter {
    pub(crate) name: Option<String>,
    pub(crate) from: Option<NodeId>,
    pub(crate) to: Option<NodeId>,
    pub(crate) with: Option<String>,
}

impl Scenario {
    /// Parses a scenario, ignoring everything after a `---` line.
    ///
    /// # Errors
    /// Returns the number of the invalid line and the expected syntax.
    pub fn parse(text: &str) -> Result<Self, ScenarioError> {
        let lines: Vec<&str> = text.lines().take_while(|line| *line != END).collect();
        let error = |at: usize, why: String| ScenarioError { line: at + 1, why };
        let title = lines.first().map_or("", |line| line.trim());
        if title.is_empty() {
            return Err(error(0, "missing title on the first line".into()));
        }
        let mut scenario = Self {
            title: title.into(),
            node: String::new(),
            nodes: 0,
            finds: None,
            source: None,
            at_once: Vec::new(),
            tick: None,
            liars: Vec::new(),
            lines: Vec::new(),
        };
        let begin = lines.iter().skip(1).position(|line| !line.trim().is_empty());
        let begin = begin.map_or(lines.len(), |blank| blank + 1);
        let mut at = begin;
        while let Some(line) = lines.get(at).filter(|line| !line.trim().is_empty()) {
            scenario.header(line).map_err(|why| error(at, why))?;
            at += 1;
        }
        if scenario.node.is_empty() || scenario.nodes == 0 {
            let why = "the title must be followed by 'node: NAME' and 'nodes: NUMBER'";
            return Err(error(begin, why.into()));
        }
        for (at, line) in lines.iter().enumerate().skip(at) {
            scenario.line(at + 1, line).map_err(|why| error(at, why))?;
        }
        scenario.lines.retain(|line| !line.is_gap());
        Ok(scenario)
    }

    fn header(&mut self, line: &str) -> Result<(), String> {
        let (name, value) = line
            .split_once(':')
            .ok_or("expected 'name: value' headers and an empty line before the narration")?;
        let value = value.trim();
        match name.trim() {
            "node" => self.node = value.into(),
            "nodes" => {
                let count = value.parse().ok().filter(|count| (1..=NODES_MAX).contains(count));
                self.nodes = count.ok_or_else(|| format!("expected 1 to {NODES_MAX} nodes"))?;
            }
            "finds" => self.finds = Some(value.into()),
            "source" => self.source = Some(value.into()),
            "at once" => self.at_once = value.split(',').map(|name| name.trim().into()).collect(),
            "clock" => {
                let millis = value.strip_suffix("ms").and_then(|number| number.parse().ok());
                let millis = millis.filter(|millis| *millis > 0);
                self.tick =
                    Some(Duration::from_millis(millis.ok_or("expected a time such as '10ms'")?));
            }
            "liars" if self.nodes == 0 => return Err("'liars' must come after 'nodes'".into()),
            "liars" => self.liars = several(value, self.nodes)?,
            other => {
                return Err(format!(
                    "unknown header {other:?}: expected node, nodes, finds, source, at once, clock or liars"
                ));
            }
        }
        Ok(())
    }

    fn line(&mut self, number: usize, line: &str) -> Result<(), String> {
        let text = line.trim();
        if text.is_empty() {
            if self.lines.last().is_some_and(|line| !line.is_gap()) {
                self.lines.push(Line::Text(String::new()));
            }
        } else if line.starts_with(' ') {
            self.steps(number, text)?;
        } else if text.starts_with(Self::VERBATIM) {
            self.lines.push(Line::Text(text.into()));
        } else if let Some(Line::Text(paragraph)) = self.lines.last_mut() {
            if !paragraph.is_empty() {
                paragraph.push(' ');
            }
            paragraph.push_str(text);
        } else {
            self.lines.push(Line::Text(text.into()));
        }
        Ok(())
    }

    /// The steps of one line.
    fn steps(&mut self, number: usize, text: &str) -> Result<(), String> {
        let (text, is_hidden) = match text.strip_prefix("quietly ") {
            Some(rest) => (rest.trim_start(), true),
            None => (text, false),
        };
        let (rounds, text) = match text.split_once(" times:") {
            Some((count, rest)) => match count.parse() {
                Ok(count @ 1..=200) => (count, rest),
                _ => {
                    return Err(
                        "expected a repeat count from 1 to 200, as in '3 times: ...'".into()
                    );
                }
            },
            None => (1_u32, text),
        };
        for round in 1..=rounds {
            for step in text.split(';') {
                let step = if rounds > 1 {
                    step.replace('#', &round.to_string())
                } else {
                    step.to_owned()
                };
                let steps = ScenarioStep::parse(number, step.trim(), self.nodes)?;
                let steps = steps.into_iter().map(|step| ScenarioStep { is_hidden, ..step });
                self.lines.extend(steps.map(Line::Step));
            }
        }
        Ok(())
    }

    /// The requests of each client, each with its line and its receiver.
    pub(crate) fn requests(&self) -> Vec<Vec<(usize, NodeId, &str)>> {
        let mut clients = Vec::new();
        for line in &self.lines {
            if let Line::Step(ScenarioStep {
                line,
                action: Action::Ask { client, node, request },
                ..
            }) = line
            {
                if clients.len() <= *client {
                    clients.resize(client + 1, Vec::new());
                }
                clients[*client].push((*line, *node, request.as_str()));
            }
        }
        clients
    }

    /// Whether the scenario has a step of this kind.
    pub(crate) fn has_step(&self, is_wanted: impl Fn(&ScenarioStep) -> bool) -> bool {
        self.lines.iter().any(|line| matches!(line, Line::Step(step) if is_wanted(step)))
    }
}

/// The list of possible steps, for error messages.
const STEPS: &str = "expected 'c1 asks n1: ...', 'c1 gives up', or a step that starts with \
                     settle, deliver, double, lose, expire, tick, cut, heal, crash, start or \
                     show";

impl ScenarioStep {
    pub(crate) fn crashes_in_handler(&self) -> bool {
        self.outcome.as_deref().is_some_and(|outcome| outcome.contains("crash"))
    }

    /// Reads a step. The result has one step for each node that the text names.
    fn parse(line: usize, text: &str, nodes: u16) -> Result<Vec<Self>, String> {
        let (text, is_optional) = match text.strip_prefix("perhaps ") {
            Some(rest) => (rest.trim_start(), true),
            None => (text, false),
        };
        let (text, outcome) = match text.strip_suffix(']').and_then(|text| text.split_once(" [")) {
            Some((text, outcome)) => (text.trim(), Some(outcome.to_owned())),
            None => (text, None),
        };
        let step = |action| {
            let outcome = outcome.clone();
            Self { line, action, outcome, is_optional, is_hidden: false }
        };
        Ok(Action::parse(text, nodes)?.into_iter().map(step).collect())
    }
}

impl Action {
    fn parse(text: &str, nodes: u16) -> Result<Vec<Self>, String> {
        let (verb, rest) = text.split_once(' ').unwrap_or((text, ""));
        let verb = FaultName::find(verb).map_or(verb, |fault| fault.as_str());
        let rest = rest.trim();
        let several = |names: &str| several(names, nodes);
        let each = |names: &str, action: &dyn Fn(NodeId) -> Self| {
            Ok(several(names)?.into_iter().map(action).collect())
        };
        Ok(vec![match verb {
            "settle" if rest.is_empty() => Self::Settle(Vec::new()),
            "settle" => Self::Settle(several(rest)?),
            "deliver" => Self::message(StepKind::Deliver, rest, nodes)?,
            "double" => Self::message(StepKind::Duplicate, rest, nodes)?,
            "lose" => Self::message(StepKind::Lose, rest, nodes)?,
            "expire" => {
                let (timer, of) =
                    rest.rsplit_once(" of ").ok_or("expected 'expire TIMER of n1'")?;
                return each(of, &|node| Self::Expire { node, timer: timer.trim().into() });
            }
            "tick" => {
                let (who, ticks) = rest.rsplit_once(' ').ok_or("expected 'tick n1 5'")?;
                let ticks = ticks.parse().map_err(|_| "expected 'tick n1 5'")?;
                return each(who, &|node| Self::Tick { node, ticks });
            }
            "partition" => {
                let one_way = rest.contains("->");
                let sides = rest.split_once(if one_way { "->" } else { "|" });
                let (side, others) =
                    sides.ok_or("expected 'cut n1 | n2 n3' or 'cut n1 -> n2 n3'")?;
                let (side, others) = (several(side)?, several(others)?);
                let is_on_one = |node| side.contains(&node) != others.contains(&node);
                if !NodeId::all(nodes).all(is_on_one) {
                    return Err("each node must be on exactly one side of the partition".into());
                }
                Self::Cut { side, one_way }
            }
            "heal" if rest.is_empty() => Self::Heal,
            "crash" => return each(rest, &Self::Crash),
            "start" => return each(rest, &Self::Start),
            "show" => Self::Show(rest.into()),
            _ => Self::of_a_client(text, nodes)?,
        }])
    }

    fn of_a_client(text: &str, nodes: u16) -> Result<Self, String> {
        let (who, rest) = text.split_once(' ').ok_or(STEPS)?;
        let number = who.strip_prefix('c').and_then(|number| number.parse::<usize>().ok());
        let number = number.ok_or(STEPS)?;
        if !(1..=CLIENTS_MAX).contains(&number) {
            return Err(format!("expected a client from c1 to c{CLIENTS_MAX}"));
        }
        let client = number - 1;
        if rest.trim() == "gives up" {
            return Ok(Self::GiveUp { client });
        }
        let request = rest.trim().strip_prefix("asks ").and_then(|rest| rest.split_once(':'));
        let (receiver, request) = request.ok_or(STEPS)?;
        Ok(Self::Ask { client, node: node(receiver, nodes)?, request: request.trim().into() })
    }

    fn message(kind: StepKind, text: &str, nodes: u16) -> Result<Self, String> {
        let (text, with) = match text.split_once("with ") {
            Some((text, with)) => (text, Some(with.trim().to_owned())),
            None => (text, None),
        };
        let mut words = text.split_whitespace().peekable();
        let all = words.next_if_eq(&"all").is_some();
        let mut filter = MessageFilter { with, ..MessageFilter::default() };
        while let Some(word) = words.next() {
            let mut next_node = || node(words.next().unwrap_or_default(), nodes);
            match word {
                "from" => filter.from = Some(next_node()?),
                "to" => filter.to = Some(next_node()?),
                name if filter.name.is_none() => filter.name = Some(name.into()),
                _ => return Err("expected 'deliver NAME from n1 to n2 with TEXT'".into()),
            }
        }
        Ok(Self::Message { kind, all, filter })
    }
}

/// The nodes with these names; `all` stands for all nodes.
fn several(names: &str, nodes: u16) -> Result<Vec<NodeId>, String> {
    match names.trim() {
        "" => Err("expected nodes, such as 'n1', 'n1 n2' or 'all'".into()),
        "all" => Ok(NodeId::all(nodes).collect()),
        names => names.split_whitespace().map(|name| node(name, nodes)).collect(),
    }
}

fn node(name: &str, nodes: u16) -> Result<NodeId, String> {
    let number = name.trim().strip_prefix('n').and_then(|number| number.parse::<u16>().ok());
    match number {
        Some(number) if (1..=nodes).contains(&number) => Ok(NodeId(number - 1)),
        _ => Err(format!("unknown node {:?}: expected n1 to n{nodes}", name.trim())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEAD: &str = "A title\n\nnode: raft\nnodes: 3\n\n";

    fn steps(text: &str) -> Result<Vec<ScenarioStep>, ScenarioError> {
        let lines = Scenario::parse(&format!("{HEAD}{text}"))?.lines;
        let step = |line| match line {
            Line::Step(step) => Some(step),
            Line::Text(_) => None,
        };
        Ok(lines.into_iter().filter_map(step).collect())
    }

    fn actions(text: &str) -> Vec<Action> {
        steps(text).unwrap().into_iter().map(|step| step.action).collect()
    }

    #[test]
    fn a_story_is_read_with_its_steps() {
        let text = format!("{HEAD}It begins.\nSlowly.\n\n  settle\n\nIt ends.\n---\nrubbish: here");
        let scenario = Scenario::parse(&text).unwrap();
        let paragraph = |text: &str| Line::Text(text.into());
        assert_eq!(scenario.lines[0], paragraph("It begins. Slowly."));
        assert_eq!(scenario.lines[2], paragraph("It ends."));
        assert_eq!((scenario.title.as_str(), scenario.nodes), ("A title", 3));
    }

    #[test]
    fn steps_mean_what_they_say() {
        let n = |number: u16| NodeId(number - 1);
        assert_eq!(actions("  settle n1 n3"), [Action::Settle(vec![n(1), n(3)])]);
        let filter = MessageFilter {
            name: Some("Vote".into()),
            from: Some(n(2)),
            to: Some(n(1)),
            with: Some("yes: true".into()),
        };
        assert_eq!(
            actions("  lose all Vote from n2 to n1 with yes: true"),
            [Action::Message { kind: StepKind::Lose, all: true, filter }]
        );
        assert_eq!(
            actions("  cut n1 n3 | n2"),
            [Action::Cut { side: vec![n(1), n(3)], one_way: false }]
        );
        let ask =
            |client, request: &str| Action::Ask { client, node: n(1), request: request.into() };
        assert_eq!(
            actions("  2 times: c# asks n1: write x=#"),
            [ask(0, "write x=1"), ask(1, "write x=2")]
        );
        let step = &steps("  quietly perhaps deliver to n2 [way 2]").unwrap()[0];
        assert!(step.is_optional && step.is_hidden && step.outcome.as_deref() == Some("way 2"));
    }

    #[test]
    fn errors_name_the_line_and_what_would_be_right() {
        let error = |text: &str| steps(text).unwrap_err().to_string();
        assert_eq!(error("  settle n4"), "line 6: unknown node \"n4\": expected n1 to n3");
        assert!(error("\n  sette").starts_with("line 7: expected 'c1 asks n1: ...'"));
        assert_eq!(
            error("  cut n1 | n2"),
            "line 6: each node must be on exactly one side of the partition"
        );
        let headless = Scenario::parse("A title\n\nnode: raft\n\n  settle").unwrap_err();
        assert_eq!(headless.line, 3);
    }
}
