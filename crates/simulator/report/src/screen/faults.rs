//! The part "faults" of a verdict: what has gone wrong around the nodes.

use splitbrain_core::{DiskLoss, DropReason, Event, EventKind, Fault, Injection};
use splitbrain_sim::GONE;
use splitbrain_term::text::{clock, count, plural, shown, width, wrapped};

use super::{Screen, needed_traits};
use crate::style::{COLUMNS, Ink, Line};

const FAULT_LINES: usize = 2;

impl Screen<'_> {
    /// The faults of this run and the number of lost messages. Without faults, also the number of
    /// messages that arrived twice.
    pub(super) fn faults(&self, columns: usize) -> Vec<Line> {
        let (events, gone) = (&self.evidence.trace.events, self.last_crashes());
        let is_lost = |event: &&Event| match event.kind {
            EventKind::Drop { reason: DropReason::Down, to, .. } => {
                !gone.iter().any(|gone| gone.lane == to && gone.at <= event.at)
            }
            EventKind::Drop { reason, .. } => reason != DropReason::NoSuchNode,
            _ => false,
        };
        let lost: Vec<&Event> = events.iter().filter(is_lost).collect();
        let faults = self.evidence.faults;
        if faults.is_empty() {
            return Vec::from_iter(self.network(&lost, columns));
        }
        let mut lines = Vec::new();
        let last = faults.len().min(FAULT_LINES);
        for (at, injection) in (1..).zip(&faults[..last]) {
            let until = times(injection);
            let right = match (at == last, faults.len() - last) {
                (false, _) => String::new(),
                (true, 0) if lost.is_empty() => String::new(),
                (true, 0) => format!("{} lost", plural(lost.len() as u64, "message")),
                (true, more) => format!("and {} more", count(more as u64)),
            };
            let name = if at == 1 { "faults  " } else { "        " };
            let room = columns.saturating_sub(16 + width(&until) + width(&right));
            // A narrow page gives the fault the whole line, and as many lines as it needs.
            let (room, most) = match columns < COLUMNS {
                true => (columns - 10, FAULT_LINES * 2),
                false => (room, FAULT_LINES / last),
            };
            let texts = wrapped(&self.fault(injection).to_string(), room, most);
            let is_last = |number: usize| number + 1 == texts.len();
            for (number, text) in texts.iter().enumerate() {
                let name = if number == 0 { name } else { "        " };
                let line =
                    Line::indented(2).then(Ink::Strong, name).then(Ink::Plain, text.as_str());
                if is_last(number) {
                    let line = line.then(Ink::Dim, format!("  {until}"));
                    lines.extend(line.beside(columns, Ink::Dim, right.clone()));
                } else {
                    lines.push(line);
                }
            }
        }
        lines
    }

    /// The lost and the duplicated messages of a run without planned faults.
    fn network(&self, lost: &[&Event], columns: usize) -> Option<Line> {
        let twice = |event: &&Event| matches!(event.kind, EventKind::Duplicate { .. });
        let parts = [
            self.messages(lost.iter().copied(), "lost"),
            self.messages(self.evidence.trace.events.iter().filter(twice), "duplicated"),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        let line = Line::indented(2);
        if parts.is_empty() {
            return self.gone().is_none().then(|| line.then(Ink::Dim, "no fault was needed"));
        }
        let text = shown(&parts.join(", "), columns - 12);
        Some(line.then(Ink::Strong, "network  ").then(Ink::Plain, text))
    }

    /// The crashes of nodes that never restart. They are not among the faults of a recipe.
    fn last_crashes(&self) -> Vec<&Event> {
        let trace = self.evidence.trace;
        let is_last = |event: &&Event| match event.kind {
            EventKind::Crash { why, .. } => trace.text(why) == GONE,
            _ => false,
        };
        trace.events.iter().filter(is_last).collect()
    }

    /// The nodes that never restart, in one line.
    pub(super) fn gone(&self) -> Option<Line> {
        let crashes = self.last_crashes();
        let since = format!("  {} –", clock(crashes.first()?.at));
        let name = |crash: &&Event| shown(self.evidence.trace.lane(crash.lane), 12);
        let names: Vec<String> = crashes.iter().map(name).collect();
        let title = if self.evidence.faults.is_empty() { "faults  " } else { "        " };
        let text = format!("crash {}, without a restart", names.join(" "));
        Some(
            Line::indented(2).then(Ink::Strong, title).then(Ink::Plain, text).then(Ink::Dim, since),
        )
    }

    /// The traits of its cluster that the run needs.
    pub(super) fn traits(&self, columns: usize) -> Option<Line> {
        let traits = shown(&needed_traits(self.verdict).join(", "), columns - 10);
        let line = Line::indented(2).then(Ink::Strong, "needs   ");
        (!traits.is_empty()).then(|| line.then(Ink::Plain, traits))
    }

    /// A single message by its name, `Stored from n2 to n1 lost`, or the number of messages.
    fn messages<'b>(&self, events: impl Iterator<Item = &'b Event>, what: &str) -> Option<String> {
        let events: Vec<&Event> = events.collect();
        let trace = self.evidence.trace;
        match events[..] {
            [] => None,
            [one] => match one.kind {
                EventKind::Drop { to, message, .. } | EventKind::Duplicate { to, message } => {
                    let label = trace.message(message).0;
                    Some(format!(
                        "{label} from {} to {} {what}",
                        trace.lane(one.lane),
                        trace.lane(to)
                    ))
                }
                _ => None,
            },
            _ => Some(format!("{} messages {what}", count(events.len() as u64))),
        }
    }

    /// The fault as it was in this run: a crash that could lose writes may have lost none.
    fn fault(&self, injection: &Injection) -> Fault {
        let is_loss = |event: &Event| {
            matches!(event.kind, EventKind::Crash { lost: 1.., .. })
                && (injection.at..=injection.ends()).contains(&event.at)
        };
        match &injection.fault {
            Fault::Crash { target, moment, disk: DiskLoss::LoseAll }
                if !self.evidence.trace.events.iter().any(is_loss) =>
            {
                Fault::Crash { target: target.clone(), moment: *moment, disk: DiskLoss::KeepAll }
            }
            fault => fault.clone(),
        }
    }
}

/// The beginning and the end of a fault.
fn times(injection: &Injection) -> String {
    if injection.lasts.is_zero() {
        clock(injection.at)
    } else {
        format!("{} – {}", clock(injection.at), clock(injection.ends()))
    }
}
