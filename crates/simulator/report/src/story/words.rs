//! Single events in words.

use splitbrain_core::{Described, End, EventId, EventKind, Remark, Time, short_hashes};
use splitbrain_sim::{GONE, SIGNAL};
use splitbrain_term::text::{clock, plural, shown};

use crate::evidence::{Evidence, Threads};

/// The end of an operation in words, as its client saw it.
pub(super) fn answered(operation: &Described) -> String {
    let Described { process, node, request, answer, .. } = operation;
    let request = shown(request, 24);
    match operation.end {
        End::Ok if answer.is_empty() => format!("{node} tells {process} that {request} is done"),
        End::Ok => format!("{node} answers {process}: {request} → {}", shown(answer, 30)),
        End::Failed => format!("{node} answers {process}: {request} ✗ {}", shown(answer, 30)),
        End::Unknown => format!("{process} gives up waiting for {request} at {node}"),
    }
}

/// An event in words, with its time.
pub fn told(evidence: &Evidence<'_>, id: EventId) -> Option<String> {
    let event = evidence.trace.events.get(id.index())?;
    let words = sentence(&Threads::new(evidence), id);
    let lane = || format!("event {} at {}", id.0, evidence.trace.lane(event.lane));
    Some(format!("{}: {}", clock(event.at), words.unwrap_or_else(lane)))
}

/// An event in words; `None` if the event is of no interest on its own.
pub(crate) fn sentence(threads: &Threads<'_>, id: EventId) -> Option<String> {
    let trace = threads.trace;
    let name = threads.name_at(id);
    let text = |index: u32| shown(trace.text(index), 60);
    Some(match threads.kind(id) {
        EventKind::Crash { why, lost } => crashed(&name, trace.text(why), lost),
        EventKind::Role { text: role } => match reason(threads, id) {
            Some(why) => format!("{name} becomes {}: {why}", shown(trace.text(role), 24)),
            None => format!("{name} becomes {}", shown(trace.text(role), 24)),
        },
        EventKind::Violated { text: rule } => format!("{name} breaks a rule: {}", text(rule)),
        EventKind::Reached { text: what } => format!("{name} reaches: {}", text(what)),
        EventKind::Note { text: note } if Remark::is_lie(trace.text(note)) => {
            // A note about a lie often contains long hashes.
            format!("{name} {}", shown(&short_hashes(&shown(trace.text(note), 240)), 60))
        }
        EventKind::Note { text: note } => format!("{name} notes: {}", text(note)),
        EventKind::Start if threads.at(id) > Time::ZERO => format!("{name} restarts"),
        EventKind::Start => format!("{name} starts"),
        EventKind::Pause => format!("{name} pauses"),
        EventKind::Resume => format!("{name} resumes"),
        EventKind::FaultBegin { text: fault, .. } => format!("fault: {}", text(fault)),
        EventKind::TimerFire { timer } => match trace.text(timer).strip_prefix(SIGNAL) {
            Some(signal) => format!("{name}: {}", shown(signal, 60)),
            None => format!("timer {} of {name} expires", text(timer)),
        },
        EventKind::Send { .. } => {
            let flight = threads.flight(id)?;
            format!("{name} sends {} to {}", threads.label(flight), threads.name(flight.to))
        }
        EventKind::Deliver { .. } => {
            let flight = threads.flight(id)?;
            match (threads.label(flight), threads.name(flight.from)) {
                (label, from) if from == name => format!("{name} receives its own {label}"),
                (label, from) => format!("{label} from {from} reaches {name}"),
            }
        }
        EventKind::Drop { .. } => {
            let flight = threads.flight(id)?;
            format!("{} from {name} to {} is lost", threads.label(flight), threads.name(flight.to))
        }
        _ => return None,
    })
}

pub(crate) fn crashed(name: &str, why: &str, lost: u32) -> String {
    let why = if why == GONE {
        " for good".into()
    } else if why.is_empty() || why == "killed" || why.starts_with("crash") {
        String::new()
    } else {
        format!(" ({})", shown(why, 40))
    };
    match lost {
        0 => format!("{name} crashes{why}"),
        _ => format!("{name} crashes{why} and loses {}", plural(lost.into(), "unsynced write")),
    }
}

/// The reason for an event: the message or the timer whose handler caused it.
pub(crate) fn reason(threads: &Threads<'_>, id: EventId) -> Option<String> {
    input(threads, threads.cause(id)?)
}

/// Whether this timer stands for a signal, such as a broken connection.
pub(super) fn is_signal(threads: &Threads<'_>, timer: u32) -> bool {
    threads.trace.text(timer).starts_with(SIGNAL)
}

/// The input that a handler works on. After a sync in the background, it is the input of the
/// handler that began this sync.
pub(super) fn before_syncs(threads: &Threads<'_>, mut handler: EventId) -> EventId {
    let is_sync = |id: &EventId| matches!(threads.kind(*id), EventKind::Sync { .. });
    while let EventKind::TimerFire { .. } = threads.kind(handler)
        && let Some(earlier) =
            threads.cause(handler).filter(is_sync).and_then(|it| threads.cause(it))
    {
        handler = earlier;
    }
    handler
}

/// The message or the timer that a handler gets in this event.
pub(super) fn input(threads: &Threads<'_>, cause: EventId) -> Option<String> {
    let cause = before_syncs(threads, cause);
    Some(match threads.kind(cause) {
        EventKind::TimerFire { timer } => match threads.trace.text(timer).strip_prefix(SIGNAL) {
            Some(signal) => shown(signal, 40),
            None => format!("its timer {} expired", shown(threads.trace.text(timer), 24)),
        },
        EventKind::Deliver { .. } => {
            let flight = threads.flight(cause)?;
            format!("{} from {}", threads.label(flight), threads.name(flight.from))
        }
        _ => return None,
    })
}
