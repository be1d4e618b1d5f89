//! Looks for signs of a scheduler in a project, and for the dates on which its clocks change.
//!
//! A program's time zone is often a string in its code, and Node.js has its own copy of the time
//! zone database, so nothing that a program does while it runs reveals the zone.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

use regex_lite::Regex;
use splitbrain_stack_model::config::{Builtin, System};
use splitbrain_stack_model::recipe::pair::ClockChange;
use time::OffsetDateTime;
use tz::TimeZone;

use crate::backend::list_files;

pub(crate) const HOUR: i64 = 3_600;
pub(crate) const DAY: i64 = 24 * HOUR;

const ENTRIES_MAX: usize = 2_000;
const FILE_BYTES_MAX: u64 = 256 << 10;
const ALL_BYTES_MAX: u64 = 8 << 20;
const EXTENSIONS: [&str; 16] = [
    "cjs",
    "conf",
    "cs",
    "ex",
    "exs",
    "go",
    "java",
    "js",
    "kt",
    "mjs",
    "php",
    "properties",
    "py",
    "rb",
    "rs",
    "ts",
];
const REGIONS: [&str; 8] =
    ["Africa/", "America/", "Asia/", "Atlantic/", "Australia/", "Europe/", "Pacific/", "US/"];
const SCHEDULERS: [&str; 10] = [
    "@Scheduled",
    "Cron",
    "apscheduler",
    "beat_schedule",
    "cron",
    "node-schedule",
    "rufus",
    "schedule.every",
    "scheduler",
    "Scheduler",
];
/// A file with more zones is a list for the user to choose from.
const ZONES_PER_FILE_MAX: usize = 5;
const CHANGES_MAX: usize = 4;

#[derive(Default)]
pub(crate) struct Signs {
    pub(crate) has_scheduler: bool,
    /// Those from the variables come first, then those from the requests and the code.
    zones: Vec<String>,
}

impl Signs {
    pub(crate) fn find(system: &System) -> Self {
        let mut signs = Self::default();
        let mut directories = BTreeSet::new();
        for service in system.programs.iter().filter(|program| program.is_service()) {
            for (_, value) in system.env_of(service) {
                signs.add_zones(&value.fill(&|_| String::new()));
            }
            service.context.variables.values().for_each(|value| signs.add_zones(value));
            directories.insert(service.context.directory.as_ref().unwrap_or(&system.directory));
        }
        for program in &system.programs {
            let Some(Builtin::Client(list)) = &program.builtin else { continue };
            let bodies = list.requests.iter().filter_map(|it| it.content.body.as_ref()?.fields());
            bodies.for_each(|body| signs.add_zones(&body.to_string()));
        }
        directories.into_iter().for_each(|directory| signs.read_code(directory));
        signs
    }

    pub(crate) const fn has_zone(&self) -> bool {
        !self.zones.is_empty()
    }

    /// The changes in the year after a Unix time, in order. They are at least a week away.
    pub(crate) fn clock_changes(&self, after: i64) -> Vec<ClockChange> {
        let mut all = Vec::<ClockChange>::new();
        for change in self.zones.iter().flat_map(|zone| changes(zone, after + 7 * DAY)) {
            // Neighboring zones change within hours of each other.
            if all.len() < CHANGES_MAX && all.iter().all(|it| (it.at - change.at).abs() > DAY / 2) {
                all.push(change);
            }
        }
        all.sort();
        all
    }

    fn read_code(&mut self, directory: &Path) {
        let mut left = ALL_BYTES_MAX;
        for (path, (_, size)) in list_files(directory, Path::new(""), ENTRIES_MAX) {
            let extension = path.extension().and_then(|it| it.to_str()).unwrap_or_default();
            let is_code = EXTENSIONS.contains(&extension.to_ascii_lowercase().as_str());
            if !is_code || size > FILE_BYTES_MAX.min(left) {
                continue;
            }
            left -= size;
            let bytes = std::fs::read(&path).unwrap_or_default();
            let code = String::from_utf8_lossy(&bytes);
            self.has_scheduler |= SCHEDULERS.iter().any(|word| starts_word(&code, word));
            self.add_zones(&code);
        }
    }

    fn add_zones(&mut self, text: &str) {
        static NAME: LazyLock<Regex> = LazyLock::new(|| {
            Regex::new(r"^\w+(/[A-Z][A-Za-z_-]+){1,2}").expect("the pattern is valid")
        });
        let starts = REGIONS.iter().flat_map(|region| text.match_indices(region));
        let names = starts.filter_map(|(start, _)| NAME.find(&text[start..]));
        let names = BTreeSet::from_iter(names.map(|name| name.as_str()));
        if names.len() <= ZONES_PER_FILE_MAX {
            let new =
                Vec::from_iter(names.into_iter().filter(|it| !self.zones.iter().any(|z| z == it)));
            self.zones.extend(new.into_iter().map(String::from));
        }
    }
}

/// Whether a word starts with this text, unlike `micron` and `acronym` with `cron`.
fn starts_word(code: &str, text: &str) -> bool {
    let is_inside = |start: usize| code[..start].ends_with(|it: char| it.is_ascii_lowercase());
    let is_capitalized = text.starts_with(|it: char| !it.is_ascii_lowercase());
    code.match_indices(text).any(|(start, _)| is_capitalized || !is_inside(start))
}

fn changes(name: &str, after: i64) -> Vec<ClockChange> {
    let Ok(zone) = TimeZone::from_posix_tz(name) else { return Vec::new() };
    let offset = |time| zone.find_local_time_type(time).map_or(0, tz::LocalTimeType::ut_offset);
    let hours = (1..=365 * 24).map(|hour| after / HOUR * HOUR + hour * HOUR);
    let changed = hours.filter(|time| offset(*time) != offset(time - HOUR));
    let change =
        |at| ClockChange { at, zone: name.into(), offsets: [offset(at - HOUR), offset(at)] };
    changed.map(change).collect()
}

/// The date and the time of day in a change's zone, such as `2024-11-03` and `09:36`.
pub(crate) fn local_time(change: &ClockChange, time: i64) -> (String, String) {
    let [before, after] = change.offsets;
    let local = time + i64::from(if time < change.at { before } else { after });
    let local = OffsetDateTime::from_unix_timestamp(local).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    let date = format!("{}-{:02}-{:02}", local.year(), u8::from(local.month()), local.day());
    (date, format!("{:02}:{:02}", local.hour(), local.minute()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zones_that_change_together_are_tried_once() {
        let mut signs = Signs::default();
        signs.add_zones(
            "ZoneInfo('Europe/Berlin'), 'Europe/London', 'Asia/Tokyo', 'Europe/Nowhere'",
        );
        let changes = signs.clock_changes(1_700_000_000);
        let times = changes.iter().map(|change| local_time(change, change.at));
        let times = Vec::from_iter(times.map(|(date, time)| format!("{date} {time}")));
        assert_eq!(times, ["2024-03-31 03:00", "2024-10-27 02:00"]);
    }

    #[test]
    fn a_scheduler_is_a_word_of_its_own() {
        assert!(starts_word("require('node-cron')", "cron") && starts_word("newCron()", "Cron"));
        assert!(!starts_word("an acronym", "cron"));
    }
}
