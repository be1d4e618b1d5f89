//! The conditions for winning a level, and for surviving each of its bad days.

use serde::Serialize;

use crate::bad_day::{self, BadDay};
use crate::format::{duration, number, tenths_of_percent};
use crate::scenario::{FRESHNESS_TARGET, Product, READ_TARGET};
use crate::setup::Setup;

/// A few buyers lose their responses in a crash, so not every sale is seen.
pub(crate) const SOLD_PERCENT: u64 = 95;
/// How many in 1,000 requests may fail on the day that a zone is lost.
pub(crate) const ERRORS_MAX: u64 = 5;

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Goal {
    Speed,
    OwnWrites,
    UniqueTickets,
    Freshness,
    Crashes,
    Durability,
    SellOut,
    Budget,
    Service,
    Recovery,
    FewErrors,
    SingleWrites,
}

/// The goals with their texts. A lost run is explained by the first one that it misses.
pub(crate) fn of(setup: &Setup) -> Vec<(Goal, String)> {
    let goals = setup.day.map_or_else(|| of_level(setup), |day| of_bad_day(setup, day));
    let applicable = goals.into_iter().filter(|(_, applies)| *applies);
    applicable.map(|(goal, _)| (goal, text(setup, goal))).collect()
}

fn of_level(Setup { level, scenario, .. }: &Setup) -> Vec<(Goal, bool)> {
    let is_sale = scenario.product == Product::Tickets;
    vec![
        (Goal::UniqueTickets, is_sale),
        (Goal::Speed, true),
        (Goal::OwnWrites, true),
        (Goal::Freshness, !is_sale && level.offers("caches")),
        (Goal::Crashes, scenario.has_crashes),
        (Goal::Durability, scenario.has_crashes),
        (Goal::SellOut, is_sale),
        (Goal::Budget, true),
    ]
}

fn of_bad_day(Setup { level, scenario, .. }: &Setup, day: BadDay) -> Vec<(Goal, bool)> {
    vec![
        (Goal::UniqueTickets, scenario.product == Product::Tickets),
        (Goal::Service, day.service().is_some()),
        (Goal::Recovery, day.aftermath().is_some()),
        (Goal::Freshness, day == BadDay::Peak && level.offers("workers")),
        (Goal::FewErrors, day == BadDay::LostZone),
        (Goal::Durability, day == BadDay::LostZone),
        (Goal::SingleWrites, day == BadDay::RetryStorm && level.offers("keys")),
    ]
}

fn text(setup: &Setup, goal: Goal) -> String {
    let product = setup.scenario.product;
    let noun = product.noun();
    match goal {
        Goal::UniqueTickets => "No ticket is sold twice".into(),
        Goal::Speed => format!("No errors, and 99% of reads within {}", duration(READ_TARGET)),
        Goal::OwnWrites => format!("Users see their own {noun} at once"),
        Goal::Freshness => format!("Others see a {noun} within {}", duration(FRESHNESS_TARGET)),
        Goal::Crashes => "Recover from losing one machine of each kind".into(),
        Goal::Durability if product == Product::Photos => "Lose at most a second of posts".into(),
        Goal::Durability => format!("Never lose a confirmed {noun}"),
        Goal::SellOut => format!("Sell {SOLD_PERCENT}% of the tickets"),
        Goal::Budget => format!("Spend at most ${} a month", number(setup.level.budget)),
        Goal::Service => service_text(setup.day),
        Goal::Recovery => recovery_text(setup.day),
        Goal::FewErrors => {
            format!(
                "Show an error for at most {} of the day's requests",
                tenths_of_percent(ERRORS_MAX)
            )
        }
        Goal::SingleWrites if product == Product::Tickets => "Nobody is charged twice".into(),
        Goal::SingleWrites => format!("No {noun} is saved twice"),
    }
}

fn service_text(day: Option<BadDay>) -> String {
    let (span, tenths) = day.and_then(BadDay::service).expect("only such days have this goal");
    let whose = match day {
        Some(BadDay::HotShard | BadDay::Flood) => "everyone else's ",
        _ => "",
    };
    let when = match day {
        Some(BadDay::LostZone) => format!("from {} later", duration(span.start - bad_day::START)),
        Some(BadDay::ColdCache) => format!("in the next {}", duration(span.end - span.start)),
        _ => "while it lasts".into(),
    };
    format!("Serve {} of {whose}requests on time {when}", tenths_of_percent(tenths))
}

fn recovery_text(day: Option<BadDay>) -> String {
    let day = day.expect("only bad days have this goal");
    let span = day.aftermath().expect("only such days have this goal");
    format!("Be back to normal {} afterward", duration(span.start - day.cause().end))
}
