//! The levels. Their IDs appear in shared links and saved designs, so they must never change.

mod photo_site;
mod problems;

use serde::Serialize;

use crate::bad_day::BadDay;
use crate::scenario::Scenario;
use photo_site::{CONNECTIONS, FEEDS, LAUNCH, PHOTOS, READS, REGIONS, SERVERS, SHARDS};
use problems::{CHAT, TICKETS};

pub(crate) static LEVELS: [&Level; 10] =
    [&LAUNCH, &SERVERS, &CONNECTIONS, &PHOTOS, &READS, &FEEDS, &SHARDS, &REGIONS, &TICKETS, &CHAT];

/// The site that `cargo xtask bench scaling` compares with real servers.
pub(crate) static CALIBRATION: Level = Level {
    id: "calibration",
    previous: Some(&READS),
    scenario: Scenario { has_photos: false, ..LAUNCH.scenario },
    ..LAUNCH
};

pub(crate) struct Level {
    pub(crate) id: &'static str,
    pub(crate) title: &'static str,
    pub(crate) brief: &'static str,
    pub(crate) scenario: Scenario,
    pub(crate) budget: u64,
    /// The level whose controls and best design this one starts with.
    pub(crate) previous: Option<&'static Self>,
    new_controls: &'static [&'static str],
    /// If the previous design grows with the traffic, the least that its other tiers grow to.
    pub(crate) sizes: Option<&'static str>,
    pub(crate) bad_days: &'static [BadDay],
    pub(crate) estimates: &'static [Estimate],
    pub(crate) hints: &'static [&'static str],
    /// Winning designs. The first sets the par: it is the simplest that we know to survive the bad
    /// days.
    pub(crate) solutions: &'static [&'static str],
    pub(crate) lesson: &'static str,
    pub(crate) story: Story,
}

/// A retelling of something that a company has published.
#[derive(Clone, Copy, Serialize)]
pub(crate) struct Story {
    text: &'static str,
    title: &'static str,
    url: &'static str,
}

#[derive(Clone, Copy)]
pub(crate) enum Estimate {
    Pages,
    AppCores,
    Connections,
    Bandwidth,
    Storage,
    FeedCores,
    PopularCores,
    WorkerCores,
    Writes,
    RoundTrip,
}

impl Level {
    pub(crate) fn offers(&self, control: &str) -> bool {
        self.new_controls.contains(&control) || self.previous.is_some_and(|it| it.offers(control))
    }
}

pub(crate) fn find(id: &str) -> Result<&'static Level, String> {
    LEVELS.into_iter().find(|level| level.id == id).ok_or_else(|| {
        format!("unknown level {id:?}: expected {}", LEVELS.map(|level| level.id).join(", "))
    })
}
