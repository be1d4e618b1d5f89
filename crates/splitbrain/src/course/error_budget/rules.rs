//! The rules for a monitor's answers, and their costs.

use std::ops::Range;

use splitbrain_core::Finding;
use splitbrain_search::task::Thousandths;
use splitbrain_term::text::{count, plural};

use super::month::{DAY, HOUR, MILLION, Month, SIX_HOURS, Trouble};

/// The minutes for which a page may stay on after an incident.
const RESET: usize = 30;

/// The answers of a monitor.
#[derive(Default, Hash)]
pub(super) struct Answers {
    /// Whether the page is on after each minute.
    pub(super) pages: Vec<bool>,
    /// The budget after each day.
    pub(super) remaining: Vec<i64>,
}

pub(super) fn check(month: &Month, answers: &Answers) -> Option<Finding> {
    wrong_budget(month, &answers.remaining)
        .or_else(|| missed(month, &answers.pages))
        .or_else(|| needless(month, &answers.pages))
}

pub(super) fn costs(month: &Month, answers: &Answers) -> Vec<(&'static str, Thousandths)> {
    let (mut most, mut longest) = (0, 0);
    for incident in incidents(month) {
        let on = || allowed(incident).filter(|at| answers.pages.get(*at) == Some(&true));
        most = most.max(on().filter(|at| !answers.pages[at - 1]).count());
        let end = on().next_back().map_or(0, |last| last + 1);
        longest = longest.max(end.saturating_sub(incident.minutes.end));
    }
    let whole = |number: usize| Thousandths(1_000 * number as u64);
    vec![("pages-per-incident", whole(most)), ("minutes-after-recovery", whole(longest))]
}

/// The window whose burn rate demands a page in this minute, if there is one. The rates are 4 %
/// above those of the text, so that a monitor may round.
pub(super) fn due(month: &Month, at: usize) -> Option<usize> {
    let is_reached = |(window, burn): &(usize, u64)| month.burn(at, *window) >= *burn;
    let reached = [(HOUR, 1_500), (SIX_HOURS, 625)].into_iter().find(is_reached);
    reached.filter(|_| is_reached(&(1, 625))).map(|(window, _)| window)
}

/// A number of hundredths, with one decimal below 100.
pub(super) fn rate(hundredths: u64) -> String {
    match hundredths {
        ..10_000 => format!("{}.{}", hundredths / 100, hundredths / 10 % 10),
        _ => count(hundredths / 100),
    }
}

fn incidents(month: &Month) -> impl Iterator<Item = &Trouble> {
    month.troubles.iter().filter(|trouble| !trouble.kind.is_harmless())
}

/// The minutes in which the page may be on for this incident.
const fn allowed(incident: &Trouble) -> Range<usize> {
    incident.minutes.start..incident.minutes.end + RESET
}

fn wrong_budget(month: &Month, remaining: &[i64]) -> Option<Finding> {
    (1..).zip(remaining).find_map(|(days, said): (usize, _)| {
        let minutes = &month.minutes[..month.minutes.len().min(days * DAY)];
        let (requests, failures) = month.counts(0..minutes.len());
        let budget = requests * month.allowed / MILLION;
        let left = budget.cast_signed() - failures.cast_signed();
        (left.abs_diff(*said) > 1).then(|| {
            let timeouts = minutes.iter().map(|minute| minute.timeouts).sum();
            let sentence = format!(
                "{} in {} give an error budget of {}. There were {} and {}, so `remaining` \
                 should return {left}, but it returns {said}.",
                plural(requests, "request"),
                plural(minutes.len() as u64, "minute"),
                plural(budget, "failure"),
                plural(failures - timeouts, "error"),
                plural(timeouts, "timeout"),
            );
            Finding::new("BUDGET-WRONG", sentence)
        })
    })
}

fn missed(month: &Month, pages: &[bool]) -> Option<Finding> {
    incidents(month).find_map(|Trouble { kind, minutes }| {
        let mut silent = minutes.clone().filter(|at| !pages[*at]);
        let (at, window) = silent.find_map(|at| Some((at, due(month, at)?)))?;
        let sentence = format!(
            "On {}, the alert is still not firing {} into {}. Requests are failing, and the burn rate \
             over the last {} is {}.",
            month.time(at),
            plural((at + 1 - minutes.start) as u64, "minute"),
            kind.name(),
            if window == HOUR { "hour" } else { "six hours" },
            rate(month.burn(at, window)),
        );
        Some(Finding::new("ALERT-MISSED", sentence))
    })
}

/// The first minute in which the page is on without an incident.
fn needless(month: &Month, pages: &[bool]) -> Option<Finding> {
    let mut rest = pages.to_vec();
    for incident in incidents(month) {
        rest[allowed(incident)].fill(false);
    }
    let at = rest.iter().position(|is_on| *is_on)?;
    let last = month.troubles.iter().rfind(|trouble| trouble.minutes.start <= at);
    let last = last.filter(|trouble| at < trouble.minutes.end + SIX_HOURS);
    let time = month.time(at);
    if let Some(Trouble { kind, minutes }) = last.filter(|it| !it.kind.is_harmless()) {
        let sentence = format!(
            "On {time}, the alert is still firing {} minutes after the end of {}. It must clear \
             within {RESET} minutes.",
            at + 1 - minutes.end,
            kind.name()
        );
        return Some(Finding::new("ALERT-STUCK", sentence));
    }
    let sentence = format!(
        "On {time}, the alert fires for {}. The burn rate is only {} in the last hour, and {} in \
         the last six hours.",
        last.map_or("the usual few failures", |trouble| trouble.kind.name()),
        rate(month.burn(at, HOUR)),
        rate(month.burn(at, SIX_HOURS)),
    );
    Some(Finding::new("ALERT-FALSE", sentence))
}
