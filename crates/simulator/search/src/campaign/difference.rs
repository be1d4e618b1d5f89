//! Says how two runs of the same recipe differ, in words that lead to the line of code.

use splitbrain_core::{Event, EventKind, Trace};
use splitbrain_sim::advice_on_order;
use splitbrain_term::text::clock;

/// Whether two runs have the same events and operations. What the nodes log, print or show does not
/// count: only a run that fails records it, so a difference there would hide the real finding.
pub(super) fn are_alike(one: &Trace, other: &Trace) -> bool {
    one == other
        || equal_events(one, other) == one.events.len().max(other.events.len())
            && one.operations == other.operations
}

/// The number of events with which both runs begin.
fn equal_events(one: &Trace, other: &Trace) -> usize {
    let same = |(event, again): &(&Event, &Event)| {
        event == again && said(one, event) == said(other, again)
    };
    one.events.iter().zip(&other.events).take_while(same).count()
}

/// Says how two runs of the same recipe differ.
pub fn first_difference(one: &Trace, other: &Trace) -> String {
    let at = equal_events(one, other);
    let (first, second) = (one.events.get(at), other.events.get(at));
    let Some(event) = first.or(second) else {
        return "two runs of the same recipe had the same sequence of events, but the data in those \
             events differed".into();
    };
    let trace = if first.is_some() { one } else { other };
    let place = match event.kind {
        EventKind::Send { source: Some(line), .. } => trace.text(line).to_owned(),
        _ => format!("at {}", clock(event.at)),
    };
    let told = |trace: &Trace, event: Option<&Event>| {
        event.map_or_else(|| "nothing".into(), |event| said(trace, event))
    };
    // All messages of the handler: they may be the same ones in another order.
    let whole = |trace: &Trace, event: Option<&Event>| {
        let cause = event.and_then(|event| event.cause);
        let is_sent = |event: &&Event| matches!(event.kind, EventKind::Send { .. });
        let sent = trace.events.iter().filter(is_sent).filter(|sent| sent.cause == cause);
        let sent: Vec<String> = sent.map(|event| said(trace, event)).collect();
        if cause.is_none() || sent.is_empty() { told(trace, event) } else { sent.join(", ") }
    };
    let advice = advice_on_order([&whole(one, first), &whole(other, second)], &place);
    let difference = advice.unwrap_or_else(|| {
        let (first, second) = (told(one, first), told(other, second));
        format!("two runs of the same recipe differ ({place}): first {first}, then {second}")
    });
    format!("{}: {difference}", trace.lane(event.lane))
}

/// An event in words, with the content of its message.
fn said(trace: &Trace, event: &Event) -> String {
    match event.kind {
        EventKind::Send { to, message, .. } => {
            format!("{} to {}", trace.message(message).1, trace.lane(to))
        }
        EventKind::TimerSet { timer, .. } => format!("timer {}", trace.text(timer)),
        EventKind::Note { text } | EventKind::Role { text } => trace.text(text).into(),
        kind => format!("{kind:?}"),
    }
}
