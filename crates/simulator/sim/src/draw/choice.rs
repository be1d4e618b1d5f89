//! Changes one moment of a recorded run, and leaves everything before it as it was.
//!
//! PROBLEM     A reader of a failing run asks: would it also fail if this message had been lost?
//!             The answer must be about the same run, not about another one.
//! IDEA        Each random value of a run has its own key. So a recipe with one more loss or crash
//!             gives the same run up to that moment.

use std::time::Duration;

use splitbrain_core::{
    Cut, CutMode, DiskLoss, EventId, EventKind, Fault, Injection, LaneKind, MessageId, Moment,
    NodeId, Target, Time, Trace, ms,
};

use crate::{Planned, Recipe, Recorded, Sent, Timed};

/// A change to a recorded run at one of its events.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Choice {
    /// The message that is sent here is lost.
    Lose,
    /// The message that is sent here arrives at once, before all other messages in flight.
    ArriveFirst,
    /// The message that is sent here arrives at this time.
    Arrive(Time),
    /// The node crashes directly after this event, and loses the writes that it has not synced. It
    /// restarts after a moment.
    Crash,
    /// This node crashes directly after this event, and loses the writes that it has not synced. It
    /// restarts when all faults have ended.
    CrashNode(NodeId),
    /// From here on, this node exchanges no messages with other nodes, until all faults have ended.
    CutOff(NodeId),
    /// The fault with this number ends directly after this event.
    End(u32),
    /// The fault that begins or ends here, or has caused this event, never happens.
    Spare,
    /// A client sends a request to this node directly after this event. The number selects the
    /// request: see [`Recipe::next_requests`].
    Ask(NodeId, u32),
}

/// How long a node is down after [`Choice::Crash`].
const DOWN: Duration = ms(300);

impl Choice {
    /// Returns the recipe of the changed run. `trace` is the recorded run of `recipe`. Up to the
    /// event, both runs are the same.
    ///
    /// # Errors
    /// When the change is impossible at this event. The text gives the reason.
    pub fn apply(self, recipe: &Recipe, trace: &Trace, event: EventId) -> Result<Recipe, String> {
        let mut recipe = recipe.clone();
        match self {
            Self::Crash => {
                let node = node_at(&recipe, trace, event)?;
                recipe.faults.push(fault(&recipe, trace, event, Some(DOWN), crash(node))?);
            }
            Self::CrashNode(node) => {
                recipe.faults.push(fault(&recipe, trace, event, None, crash(node))?);
            }
            Self::CutOff(node) => {
                let cut = Cut::Isolate(Target::Node(node));
                let partition = Fault::Partition { cut, mode: CutMode::Drop };
                recipe.faults.push(fault(&recipe, trace, event, None, partition)?);
            }
            Self::End(number) => end(&mut recipe, number, after(trace, event)?)?,
            Self::Spare => {
                let number =
                    fault_at(trace, event).ok_or("this event was not caused by a fault")?;
                if number as usize >= recipe.faults.len() {
                    return Err("the recipe has no such fault".into());
                }
                recipe.faults.remove(number as usize);
            }
            Self::Ask(node, index) => ask(&mut recipe, trace, after(trace, event)?, node, index)?,
            Self::Lose => {
                let (message, sent) = message(&recipe, trace, event)?;
                let is_lost =
                    |kind| matches!(kind, EventKind::Drop { message: it, .. } if it == message);
                if trace.events.iter().any(|event| is_lost(event.kind)) {
                    return Err("this message is already lost".into());
                }
                remove_changes(&mut recipe, sent);
                recipe.config.links.lost.push(sent);
            }
            Self::ArriveFirst => {
                let (_, sent) = message(&recipe, trace, event)?;
                remove_changes(&mut recipe, sent);
                recipe.at_once.push(sent);
            }
            Self::Arrive(at) => {
                let (_, sent) = message(&recipe, trace, event)?;
                let takes = at.since(trace.events[event.index()].at);
                remove_changes(&mut recipe, sent);
                let takes_ns = u64::try_from(takes.as_nanos()).unwrap_or(u64::MAX);
                recipe.timed.push(Timed { message: sent, takes_ns });
            }
        }
        Ok(recipe)
    }

    /// Adds this change to `event`, the description of the event: `..., but the message is lost`.
    pub fn told(self, event: &str) -> String {
        match self {
            Self::Lose => format!("{event}, but the message is lost"),
            Self::ArriveFirst => format!("{event}, and the message arrives at once"),
            Self::Arrive(at) => format!("{event}, and the message arrives at {at}"),
            Self::Crash => format!("{event}, and then the node crashes"),
            Self::CrashNode(node) => format!("{event}, and then {node} crashes"),
            Self::CutOff(node) => format!("{event}, and then {node} is cut off"),
            Self::End(_) => format!("{event}, and then a fault ends"),
            Self::Spare => format!("{event} does not happen"),
            Self::Ask(node, _) => format!("{event}, and then a client sends a request to {node}"),
        }
    }
}

/// Removes earlier changes to a message. The network then decides whether and when it arrives.
fn remove_changes(recipe: &mut Recipe, sent: Sent) {
    recipe.config.links.lost.retain(|other| *other != sent);
    recipe.at_once.retain(|other| *other != sent);
    recipe.timed.retain(|other| other.message != sent);
}

/// The message that is sent at this event, and its number on its link.
fn message(recipe: &Recipe, trace: &Trace, at: EventId) -> Result<(MessageId, Sent), String> {
    let event = trace.events.get(at.index()).ok_or("there is no such event")?;
    let EventKind::Send { to, message, .. } = event.kind else {
        return Err("no message is sent here".into());
    };
    let is_node = |lane: u16| {
        trace.lanes.get(usize::from(lane)).is_some_and(|lane| lane.kind == LaneKind::Node)
    };
    if !is_node(event.lane) || !is_node(to) {
        return Err(
            "clients run on the same machine as their node, so network faults do not affect them"
                .into(),
        );
    }
    if event.lane == to {
        return Err("a message from a node to itself does not use the network".into());
    }
    match Recorded::new(recipe, trace).sent(at) {
        Some(sent) => Ok((message, sent)),
        None => Err("a partition blocks this message".into()),
    }
}

/// The moment directly after this event.
fn after(trace: &Trace, at: EventId) -> Result<Time, String> {
    let event = trace.events.get(at.index()).ok_or("there is no such event")?;
    Ok(event.at + Duration::from_nanos(1))
}

/// The node at which this event happens.
fn node_at(recipe: &Recipe, trace: &Trace, at: EventId) -> Result<NodeId, String> {
    let event = trace.events.get(at.index()).ok_or("there is no such event")?;
    let nodes = recipe.config.nodes;
    let node = match event.kind {
        EventKind::Send { to, .. } if event.lane >= nodes => to,
        _ => event.lane,
    };
    if node >= nodes {
        return Err("this event does not happen on a node".into());
    }
    Ok(NodeId(node))
}

const fn crash(node: NodeId) -> Fault {
    Fault::Crash { target: Target::Node(node), moment: Moment::Now, disk: DiskLoss::LoseAll }
}

/// A fault that begins directly after this event. If `lasts` is missing, it ends with all other
/// faults.
fn fault(
    recipe: &Recipe,
    trace: &Trace,
    at: EventId,
    lasts: Option<Duration>,
    fault: Fault,
) -> Result<Injection, String> {
    let at = after(trace, at)?;
    let end = Time::ZERO + recipe.config.duration;
    if at >= end {
        return Err("faults cannot start this late in a run: choose an earlier event".into());
    }
    let injection = Injection { at, lasts: lasts.unwrap_or_else(|| end.since(at)), fault };
    crate::recipe::faults::check(std::slice::from_ref(&injection), recipe.config.nodes)?;
    Ok(injection)
}

/// Ends a fault at this time.
fn end(recipe: &mut Recipe, number: u32, at: Time) -> Result<(), String> {
    let fault = recipe.faults.get_mut(number as usize).ok_or("the recipe has no such fault")?;
    if fault.at >= at || fault.ends() <= at {
        return Err("this fault is not active here".into());
    }
    fault.lasts = at.since(fault.at);
    Ok(())
}

/// The fault that begins or ends at this event, or has caused it.
fn fault_at(trace: &Trace, at: EventId) -> Option<u32> {
    let event = trace.events.get(at.index())?;
    let number = |kind| match kind {
        EventKind::FaultBegin { injection, .. } | EventKind::FaultEnd { injection } => {
            Some(injection)
        }
        _ => None,
    };
    let cause = || trace.events.get(event.cause?.index());
    number(event.kind).or_else(|| number(cause()?.kind))
}

/// Lets a client that waits for no answer ask a node at this time.
fn ask(
    recipe: &mut Recipe,
    trace: &Trace,
    at: Time,
    node: NodeId,
    index: u32,
) -> Result<(), String> {
    if node.0 >= recipe.config.nodes {
        return Err(format!("there is no node {node}"));
    }
    if at >= Time::ZERO + recipe.config.duration {
        return Err(
            "new requests cannot be sent this late in a run: choose an earlier event".into()
        );
    }
    let planned = recipe.operations.iter().chain(&recipe.health_check);
    let clients = planned.map(|plan| plan.client + 1).max().unwrap_or(1);
    // After an unknown outcome, a client continues as a new process. The number of this process is
    // the old one plus the number of clients.
    let is_busy = |client: u16| {
        trace.operations.iter().any(|operation| {
            operation.process.0 % u32::from(clients) == u32::from(client)
                && operation.invoked < at
                && operation.completed.is_none_or(|completed| completed >= at)
        })
    };
    let asks = |client: u16| {
        recipe.operations.iter().any(|plan| plan.client == client && plan.node == node)
    };
    let idle: Vec<u16> = (0..clients).filter(|client| !is_busy(*client)).collect();
    let client = idle.iter().find(|client| asks(**client)).or(idle.first());
    let client = *client
        .ok_or("all clients are waiting for responses at this point: choose a later event")?;
    let plan = Planned { at, client, node, index, last: false, request: None };
    let is_later = |other: &Planned| other.client == client && (other.last || other.at > at);
    let place = recipe.operations.iter().position(is_later).unwrap_or(recipe.operations.len());
    recipe.operations.insert(place, plan);
    Ok(())
}
