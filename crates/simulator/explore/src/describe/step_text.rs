//! Steps and reactions in words. A counterexample lists its steps in these words, and a replay
//! reads them.

use splitbrain_core::{NodeId, ProcessId};

use crate::state::{
    AnswerText, Cluster, Content, Crash, EffectText, Layout, ReactionText, Step, StepKind,
};

/// The line before the steps of a cycle.
pub(crate) const CYCLE: &str = "then these steps repeat forever:";
/// The beginning of the line that selects one of several first states.
const FIRST_STATE: &str = "begin ";

/// The line that selects a first state, if there are several.
pub(crate) fn first_state(at: usize) -> String {
    format!("{FIRST_STATE}{}", at + 1)
}

/// Whether a line stands for a step.
pub(super) fn is_step(line: &str) -> bool {
    line != CYCLE && !line.starts_with(FIRST_STATE)
}

/// A description of a step. Two different steps out of one state have different descriptions.
pub(crate) fn step_text(
    cluster: &mut dyn Cluster,
    layout: &Layout,
    before: &[u32],
    step: Step,
) -> String {
    let end = |end: u16| match usize::from(end).checked_sub(layout.nodes) {
        None => NodeId(end).to_string(),
        Some(client) => ProcessId(u32::try_from(client).unwrap_or(u32::MAX)).to_string(),
    };
    let node = NodeId(step.actor);
    let mut text = match step.kind {
        StepKind::Deliver => envelope_text("deliver", cluster, step.input, &end),
        StepKind::Duplicate => envelope_text("double", cluster, step.input, &end),
        StepKind::Lose => envelope_text("lose", cluster, step.input, &end),
        StepKind::Answer => envelope_text("answer", cluster, step.input, &end),
        StepKind::Ask => envelope_text("ask", cluster, step.input, &end),
        StepKind::GiveUp => format!("give up {}", ProcessId(u32::from(step.actor))),
        StepKind::Expire => format!("expire {node}: {}", cluster.timer(step.input)),
        StepKind::Tick => format!("tick {node}"),
        StepKind::Crash => format!("crash {node}"),
        StepKind::Start => format!("start {node}"),
        StepKind::Partition => format!("partition {:#x}", layout.partitions[step.input as usize]),
        StepKind::Heal => "heal".into(),
    };
    if let Some(input) = step.node_input() {
        let seat = before[usize::from(step.node)];
        let reaction = cluster.reaction_text(seat, input, step.outcome);
        if let Some(ReactionText { crash, of: 2.., .. }) = reaction {
            text += &outcome_text(crash, step.outcome);
        }
    }
    text
}

/// A step with a message, request or answer.
fn envelope_text(
    verb: &str,
    cluster: &dyn Cluster,
    envelope: u32,
    end: &dyn Fn(u16) -> String,
) -> String {
    let link = cluster.summaries().links[envelope as usize];
    let content = cluster.content(envelope);
    let text = content_text(&content);
    let text = match content {
        Content::Request(id, _) | Content::Answer(id, _) => format!("{text} ({})", id.sequence + 1),
        Content::Message(_) | Content::Fact(_) => text,
    };
    format!("{verb} {} to {}: {text}", end(link.from), end(link.to))
}

/// The part of a step's description that distinguishes several outcomes.
fn outcome_text(crash: Option<Crash>, at: u32) -> String {
    match crash {
        None if at == 0 => String::new(),
        None => format!(" [way {}]", at + 1),
        Some(Crash { after_effects, kept, unsynced, torn }) => format!(
            " [crash after effect {after_effects}, {kept} of {unsynced} writes kept{}, way {}]",
            if torn { ", one torn" } else { "" },
            at + 1
        ),
    }
}

/// The text of a message, request or answer.
pub(crate) fn content_text(content: &Content<String, String, String>) -> String {
    match content {
        Content::Message(text) | Content::Request(_, text) => text.clone(),
        Content::Answer(_, answer) => answer_text(answer),
        Content::Fact(fact) => format!("{fact:?}"),
    }
}

/// The text of an answer or an error.
fn answer_text(answer: &AnswerText) -> String {
    match answer {
        Ok(response) => format!("Ok({response})"),
        Err(error) => format!("Err({error:?})"),
    }
}

/// The first word of a text: the name of a message or a timer.
pub(crate) fn name_of(text: &str) -> String {
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
    if end == 0 { "message".into() } else { text[..end].into() }
}

/// A description of a reaction, so that a scenario can select it. It contains the number of the
/// reaction (crashes are not counted), and its messages, answers and notes.
pub(crate) fn reaction_name(number: u32, reaction: &ReactionText) -> String {
    let mut text = match reaction.crash {
        None => format!("way {number}"),
        Some(Crash { after_effects, kept, unsynced, .. }) => {
            format!("crash after effect {after_effects}, {kept} of {unsynced} writes kept")
        }
    };
    for effect in &reaction.effects {
        match effect {
            EffectText::Send { to, body, .. } => text += &format!(", {body} to {to}"),
            EffectText::Reply { answer, .. } => {
                text += &format!(", answers {}", answer_text(answer));
            }
            EffectText::Note(note) => text += &format!(", {note}"),
            _ => {}
        }
    }
    text
}
