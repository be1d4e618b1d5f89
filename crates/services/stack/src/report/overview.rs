//! The rows of a verdict without a failure, and how they are shortened to fit on one screen.
//!
//! The list of requests gives way first, starting with the reads that succeeded. Then the other
//! rows get fewer lines each, and finally the last ones are left out.

use splitbrain_core::SharedSort;
use splitbrain_term::text::{plural, shown, wrapped};

use super::regressions;
use super::verdict::{Verdict, display_label};

const LINES_PER_ROW: usize = 4;
/// The list of requests keeps this many lines, even if the other rows have to be shortened.
const REQUEST_LINES_MIN: usize = 6;
const HINT: &str = "--verbose shows everything";

#[derive(Clone, Copy)]
pub(super) enum Tone {
    Plain,
    Warning,
}

/// A label, and the lines next to it.
pub(super) type Block<'a> = (&'a str, Vec<String>, Tone);

pub(super) struct Overview<'a> {
    verdict: &'a Verdict<'a>,
    /// The list of requests belongs after the first of these.
    rows: Vec<(&'a str, String, Tone)>,
    requests: Vec<&'a str>,
    columns: usize,
}

impl<'a> Overview<'a> {
    pub(super) fn new(verdict: &'a Verdict<'a>, lists_gaps: bool, columns: usize) -> Self {
        let mut facts = Vec::from_iter(&verdict.rows);
        let listed = facts.len().min(1)..facts.len().min(1 + verdict.listed_requests);
        let requests = facts.drain(listed).map(|(_, text)| text.as_str()).collect();
        let mut rows =
            Vec::from_iter(facts.iter().map(|(label, text)| (*label, text.clone(), Tone::Plain)));
        let regressions = regressions::overview(&verdict.regressions);
        rows.extend(regressions.map(|text| ("regressions", text, Tone::Plain)));
        for (label, text) in &verdict.warnings {
            rows.push((display_label(label), text.clone(), Tone::Warning));
        }
        for gap in verdict.not_tested.iter().filter(|_| lists_gaps) {
            rows.push(("not tested", gap.clone(), Tone::Plain));
        }
        Self { verdict, rows, requests, columns }
    }

    /// All rows, in at most this many lines.
    pub(super) fn fit(&self, room: Option<usize>) -> Vec<Block<'a>> {
        let all_requests =
            self.requests.iter().flat_map(|text| wrapped(text, self.columns, LINES_PER_ROW));
        let whole = with_requests(self.blocks(LINES_PER_ROW), all_requests.collect());
        let Some(room) = room.filter(|room| height(&whole) > *room) else { return whole };

        // The last line says that there is more.
        let room = room.saturating_sub(1);
        let room_for_rows = room.saturating_sub(self.requests.len().min(REQUEST_LINES_MIN)).max(1);
        let mut versions = (1..=LINES_PER_ROW).rev().map(|lines| self.blocks(lines));
        let mut blocks = versions
            .find(|blocks| height(blocks) <= room_for_rows)
            .unwrap_or_else(|| self.blocks(1));
        let dropped = blocks.split_off(blocks.len().min(room_for_rows));
        let requests = self.notable_requests(room.saturating_sub(height(&blocks)));

        let warnings = dropped.iter().filter(|(_, _, tone)| matches!(tone, Tone::Warning)).count();
        let omitted = [
            (self.requests.len() - requests.len(), "more request"),
            (warnings, "more warning"),
            (dropped.len() - warnings, "more gap"),
        ];
        let omitted = omitted.iter().filter(|(count, _)| *count > 0);
        let omitted = Vec::from_iter(omitted.map(|(count, noun)| plural(*count as u64, noun)));
        let hint = if omitted.is_empty() {
            HINT.into()
        } else {
            format!("{}; {HINT}", omitted.join(", "))
        };
        let mut blocks = with_requests(blocks, requests);
        blocks.push(("shortened", vec![shown(&hint, self.columns)], Tone::Plain));
        blocks
    }

    fn blocks(&self, lines_max: usize) -> Vec<Block<'a>> {
        let rows = self.rows.iter();
        rows.map(|(label, text, tone)| (*label, wrapped(text, self.columns, lines_max), *tone))
            .collect()
    }

    /// One line each for the requests that went wrong, then the writes, and then the reads.
    fn notable_requests(&self, count: usize) -> Vec<String> {
        let mut positions = Vec::from_iter(0..self.requests.len());
        positions.shared_sort_by_key(|position| {
            let request = &self.verdict.requests[*position];
            let is_odd = request.has_failures() || request.is_suspicious();
            (!is_odd, !request.is_write)
        });
        positions.truncate(count);
        positions.shared_sort();
        positions.into_iter().map(|position| shown(self.requests[position], self.columns)).collect()
    }
}

fn with_requests(mut blocks: Vec<Block<'_>>, requests: Vec<String>) -> Vec<Block<'_>> {
    blocks.insert(blocks.len().min(1), ("", requests, Tone::Plain));
    blocks
}

fn height(blocks: &[Block<'_>]) -> usize {
    blocks.iter().map(|(_, lines, _)| lines.len()).sum()
}
