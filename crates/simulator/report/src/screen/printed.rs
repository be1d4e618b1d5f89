//! The last lines that the nodes have printed before the error. The listing has all of them.

use splitbrain_core::Cited;
use splitbrain_term::text::{clock, plural, shown};

use super::Screen;
use crate::style::{Ink, Line};

const LINES_MAX: usize = 2;

impl Screen<'_> {
    pub(super) fn printed(&self, columns: usize) -> Vec<Line> {
        let trace = self.evidence.trace;
        let end = self.verdict.findings.first().and_then(|it| it.events.iter().max());
        let all = trace.citations().filter_map(|it| match it.cited {
            Cited::Print(words) => Some((it.handler, words)),
            _ => None,
        });
        let (before, after): (Vec<_>, Vec<_>) = all.partition(|it| end.is_none_or(|e| it.0 <= *e));
        let last = &before[before.len().saturating_sub(LINES_MAX)..];
        let mut texts = Vec::from_iter(last.iter().map(|(handler, words)| {
            let event = &trace.events[handler.index()];
            (Ink::Plain, format!("{}  {}: {words}", clock(event.at), trace.lane(event.lane)))
        }));
        if let more @ 1.. = before.len() + after.len() - last.len() {
            let more = plural(more as u64, "more line");
            texts.insert(0, (Ink::Dim, format!("{more}: 'splitbrain replay' shows all output")));
        }
        let line = |(at, (ink, text)): (usize, (Ink, String))| {
            let name = if at == 0 { "printed " } else { "        " };
            Line::indented(2).then(Ink::Strong, name).then(ink, shown(&text, columns - 10))
        };
        texts.into_iter().enumerate().map(line).collect()
    }
}
