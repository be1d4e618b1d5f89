//! The first handler at which two versions of a node differ, in runs of the same recipe.
//!
//! IDEA        Both runs are equal up to the first step in which a change of the code has an
//!             effect: another state, message or timer. Everything later may only follow from it.

use splitbrain_core::{EventId, EventKind, Time, Trace};
use splitbrain_term::text::{clock, shown, source};

use crate::evidence::{Evidence, Threads};
use crate::story::{Changes, sentence};
use crate::style::{COLUMNS, Ink, Line};

/// The handler, and what only the old node and only the new one do in it.
#[derive(Clone, Debug)]
pub struct Parting {
    at: Time,
    input: String,
    source: Option<String>,
    deeds: [String; 2],
}

impl Parting {
    /// Finds where two runs first differ, if they do.
    pub fn of(old: &Trace, new: &Trace) -> Option<Self> {
        let (step, _) = first_differing_step(new, old)?;
        let [before, after] = [old, new].map(|trace| {
            Threads::new(&Evidence { trace, operations: &[], findings: &[], faults: &[] })
        });
        let at = new.events.get(step.index()).filter(|_| step.index() < old.events.len())?.at;
        let [was, is] = [&before, &after].map(|threads| deeds(threads, step));
        let only = |one: &[String], other: &[String]| {
            let own: Vec<&str> =
                one.iter().filter(|it| !other.contains(it)).map(|it| &**it).collect();
            if own.is_empty() { "does not".into() } else { own.join("; ") }
        };
        let sent = || after.effects(step).find_map(|it| after.flight(it)?.source);
        let cited = new.citations().find(|it| it.handler == step).map(|it| it.source);
        Some(Self {
            at,
            input: sentence(&after, step)?,
            source: cited.or_else(|| sent().map(|it| new.text(it))).map(String::from),
            deeds: [only(&was, &is), only(&is, &was)],
        })
    }

    /// Describes the difference.
    pub fn lines(&self) -> Vec<Line> {
        let head = format!("they first differ at {}: ", clock(self.at));
        let head = Line::indented(2).then(Ink::Strong, head).then(Ink::Plain, self.input.clone());
        let line = source(self.source.as_deref().unwrap_or(""), 24);
        let deed = |name: &str, text: &str| {
            Line::indented(4).then(Ink::Dim, name).then(Ink::Plain, shown(text, COLUMNS - 9))
        };
        let [old, new] = &self.deeds;
        vec![head.flush_right(Ink::Dim, line), deed("old  ", old), deed("new  ", new)]
    }
}

/// The changes, messages and timers of a handler, in words.
fn deeds(threads: &Threads<'_>, step: EventId) -> Vec<String> {
    let changes = Changes::new(threads);
    let effect = |id: EventId| match threads.kind(id) {
        EventKind::Send { to, message, .. } => {
            Some(format!("sends {} {}", threads.name(to), threads.trace.message(message).1))
        }
        EventKind::TimerSet { timer, expires_ns } => {
            Some(format!("sets timer {} for {}", threads.trace.text(timer), clock(expires_ns)))
        }
        _ => sentence(threads, id),
    };
    let changed = changes.of(step).iter().map(|change| changes.listed(&[change], ""));
    changed.chain(threads.effects(step).filter_map(effect)).collect()
}

/// The first step in which two runs differ, and the name of its handler.
pub fn first_differing_step<'a>(one: &'a Trace, other: &'a Trace) -> Option<(EventId, &'a str)> {
    let texts = [one, other].map(described);
    let equal = texts[0].iter().zip(&texts[1]).take_while(|(one, other)| one == other).count();
    let at = EventId(u32::try_from(equal).ok()?);
    // If one run lacks an effect, its event at this position already belongs to a later step.
    [one, other].into_iter().filter_map(|trace| step_of(trace, at)).min()
}

/// The step of a node that an event belongs to, and the name of this step's handler.
pub fn step_of(trace: &Trace, mut id: EventId) -> Option<(EventId, &str)> {
    loop {
        let event = trace.events.get(id.index())?;
        let name = match event.kind {
            EventKind::Deliver { message, .. } => trace.message(message).0,
            EventKind::TimerFire { timer } => trace.text(timer).split(['(', ' ']).next()?,
            EventKind::Start => "start",
            _ => "",
        };
        if !name.is_empty() {
            return Some((id, name));
        }
        id = event.cause.filter(|cause| *cause < id)?;
    }
}

/// Each event of a run as a text, with the changes of state that its handler has made. Indexes of
/// texts and lines of code are left out, because they differ between two versions.
fn described(trace: &Trace) -> Vec<String> {
    let describe = |kind| match kind {
        EventKind::Send { to, message, .. } => format!("{to} {:?}", trace.message(message)),
        EventKind::TimerSet { timer, expires_ns } => format!("{} {expires_ns}", trace.text(timer)),
        EventKind::TimerFire { timer: text }
        | EventKind::Crash { why: text, .. }
        | EventKind::FaultBegin { text, .. }
        | EventKind::Note { text }
        | EventKind::Role { text }
        | EventKind::Violated { text }
        | EventKind::Reached { text }
        | EventKind::Agree { fact: text, .. } => trace.text(text).into(),
        other => format!("{other:?}"),
    };
    let events = trace.events.iter();
    let mut texts: Vec<String> =
        events.map(|it| format!("{} {} {}", it.at, it.lane, describe(it.kind))).collect();
    for change in trace.state_changes() {
        texts[change.event.index()] += &format!(" {change:?}");
    }
    texts
}
