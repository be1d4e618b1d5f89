//! Sets of seeds as sorted ranges, for merging the results of both nodes and services.

use std::ops::Range;

use splitbrain_core::SharedSort;
use splitbrain_term::text::plural;

/// The number of ranges that a message names.
const LISTED_MAX: usize = 3;

/// The same seeds, in order and in as few ranges as possible.
pub fn joined(ranges: impl IntoIterator<Item = Range<u64>>) -> Vec<Range<u64>> {
    let mut sorted: Vec<Range<u64>> = ranges.into_iter().collect();
    sorted.shared_sort_by_key(|range| range.start);
    let mut joined: Vec<Range<u64>> = Vec::new();
    for range in sorted {
        match joined.last_mut() {
            Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
            _ => joined.push(range),
        }
    }
    joined
}

/// The wanted seeds that are missing in `found`. Both are joined.
pub fn missing(wanted: &[Range<u64>], found: &[Range<u64>]) -> Vec<Range<u64>> {
    let mut missing = Vec::new();
    let mut found = found.iter().peekable();
    for range in wanted {
        let mut next = range.start;
        while let Some(here) = found.next_if(|here| here.start < range.end) {
            if next < here.start {
                missing.push(next..here.start);
            }
            next = next.max(here.end);
        }
        if next < range.end {
            missing.push(next..range.end);
        }
    }
    missing
}

/// The number of seeds.
pub(super) fn count(ranges: &[Range<u64>]) -> u64 {
    ranges.iter().map(|range| range.end - range.start).sum()
}

/// A range as the option `--seeds` takes it.
pub(super) fn told(seeds: &Range<u64>) -> String {
    format!("{}..{}", seeds.start, seeds.end)
}

/// Names the first few ranges, and counts the others.
pub fn listed(ranges: &[Range<u64>]) -> String {
    let named = Vec::from_iter(ranges.iter().take(LISTED_MAX).map(told)).join(", ");

    match ranges.len() {
        0 => "none".into(),
        1..=LISTED_MAX => named,
        all => format!("{named} and {}", plural((all - LISTED_MAX) as u64, "more range")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_ranges_are_joined_and_long_lists_are_cut() {
        let ranges = joined([20..21, 2..4, 0..2, 9..10, 6..8, 7..8, 30..31]);

        assert_eq!(listed(&ranges), "0..4, 6..8, 9..10 and 2 more ranges");
    }

    #[test]
    fn missing_seeds_are_found() {
        let check = |wanted: &str, found: &str, expected: &str| {
            let ranges = |text: &str| -> Vec<Range<u64>> {
                let ends = text
                    .split_whitespace()
                    .filter_map(|range| range.split_once(".."))
                    .map(|(first, end)| (first.parse().unwrap(), end.parse().unwrap()));
                ends.map(|(first, end)| first..end).collect()
            };
            assert_eq!(missing(&ranges(wanted), &ranges(found)), ranges(expected));
        };
        check("0..10", "0..10", "");
        check("0..10", "", "0..10");
        check("0..10 20..30", "2..4 5..7 9..10 25..40", "0..2 4..5 7..9 20..25");
        check("5..10", "0..7", "7..10");
    }
}
