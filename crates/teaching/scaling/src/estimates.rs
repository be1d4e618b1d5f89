//! Back-of-the-envelope questions, and the facts for answering them.
//!
//! Both are computed from the numbers that the simulation uses, so that they can't disagree.

use serde_json::{Value, json};

use crate::design::{Keys, PROCESSES_PER_CORE, Tier, WORKER_CORES};
use crate::format::{duration, number, ratio, rounded};
use crate::levels::Estimate;
use crate::scenario::{
    PAGES_PER_DAY, PEAK_FACTOR, PHOTO_BYTES, POPULAR_PERCENT, Product, SECOND, Scenario,
};
use crate::service_times::{API_CALL_US, CONFIRMATION_US, ROW_LOCK_US, SOCKET_SEND_US};
use crate::setup::Setup;
use crate::topology::OCEAN_LATENCY;

pub(crate) fn question(setup: &Setup, estimate: Estimate) -> Value {
    let (question, unit) = match estimate {
        Estimate::Pages => ("How many pages per second will you serve at the peak?", "pages/s"),
        Estimate::AppCores => ("How many app server cores will be busy at the peak?", "cores"),
        Estimate::Connections => {
            ("How many database connections will those cores open?", "connections")
        }
        Estimate::Bandwidth => ("How much bandwidth will the photos need?", "Gbit/s"),
        Estimate::Storage => ("How much will the stored photos grow in a day?", "GB"),
        Estimate::FeedCores => {
            ("How many database cores would it take to build every feed?", "cores")
        }
        Estimate::PopularCores => {
            ("How many database cores would Popular need with no cache?", "cores")
        }
        Estimate::WorkerCores => (
            "How many worker cores would it take to add every post to its followers' feeds?",
            "cores",
        ),
        Estimate::Writes => {
            ("How many posts per second will the database have to save?", "posts/s")
        }
        Estimate::RoundTrip => {
            ("Light in fibre covers 200 km per ms. How long is a round trip over 15,000 km?", "ms")
        }
    };
    let (sum, value, divisor) = calculate(setup, estimate);
    let result =
        if value / divisor < 100 { ratio(value, divisor) } else { rounded(value / divisor) };
    let answer: Value = result.replace(',', "").parse().expect("answers are below a million");
    let working = format!("{sum} ≈ {result} {unit}");
    let tier = tier_of(estimate);
    json!({"question": question, "unit": unit, "answer": answer, "working": working, "tier": tier})
}

/// The part of the picture whose controls need an estimate.
const fn tier_of(estimate: Estimate) -> Tier {
    match estimate {
        Estimate::Pages | Estimate::AppCores => Tier::App,
        Estimate::Connections | Estimate::FeedCores | Estimate::Writes => Tier::Database,
        Estimate::Bandwidth => Tier::Balancer,
        Estimate::Storage => Tier::Storage,
        Estimate::PopularCores => Tier::Cache,
        Estimate::WorkerCores => Tier::Worker,
        Estimate::RoundTrip => Tier::Users,
    }
}

/// Returns the calculation in words, and its result as a fraction.
fn calculate(Setup { scenario, times, .. }: &Setup, estimate: Estimate) -> (String, u64, u64) {
    let Scenario { feed_percent, post_percent, .. } = *scenario;
    let pages = scenario.peak_pages();
    let rate = format!("{} pages/s", rounded(pages));
    let daily = format!("{} users × {PAGES_PER_DAY} pages", rounded(scenario.users));
    let (app_us, kilobytes) = (pages * times.page_us, PHOTO_BYTES / 1_000);
    let cores = |percent, time| {
        (format!("{rate} × {percent}% × {}", duration(time)), pages * percent * time, 100 * SECOND)
    };
    match estimate {
        Estimate::Pages => (format!("{daily} ÷ 86,400 s × {PEAK_FACTOR} at the peak"), pages, 1),
        Estimate::AppCores => {
            (format!("{rate} × {} of CPU time", duration(times.page_us)), app_us, SECOND)
        }
        Estimate::Connections => (
            format!("{} cores × {PROCESSES_PER_CORE} processes", ratio(app_us, SECOND)),
            app_us * PROCESSES_PER_CORE,
            SECOND,
        ),
        Estimate::Bandwidth => {
            (format!("{rate} × {kilobytes} kB × 8 bits"), pages * kilobytes * 8, 1_000_000)
        }
        Estimate::Storage => (
            format!("{daily} × {post_percent}% × {kilobytes} kB"),
            scenario.users * PAGES_PER_DAY * post_percent / 100 * kilobytes,
            1_000_000,
        ),
        Estimate::FeedCores => cores(feed_percent, times.feed_of_us(scenario.followers)),
        Estimate::PopularCores => cores(POPULAR_PERCENT, times.popular_us),
        Estimate::WorkerCores => cores(post_percent, scenario.followers * times.fan_out_ns / 1_000),
        Estimate::Writes => (format!("{rate} × {post_percent}%"), pages * post_percent, 100),
        Estimate::RoundTrip => ("2 × 15,000 km ÷ 200 km/ms".into(), 2 * 15_000, 200),
    }
}

pub(crate) fn facts(setup: &Setup) -> Vec<(&'static str, String)> {
    let Setup { level, scenario, times, .. } = setup;
    let [query, profile, write, popular, lookup] =
        [times.query_us, times.profile_us, times.write_us, times.popular_us, times.cache_us]
            .map(duration);
    let app = ("App CPU time", format!("{} per request", duration(API_CALL_US)));
    let redis = ("Redis CPU time", format!("{lookup} per lookup"));
    let mut facts = match scenario.product {
        Product::Photos => photo_facts(setup),
        Product::Tickets => vec![
            app,
            (
                "Database CPU time",
                format!("{popular} per seat map, {write} per sale, {profile} per list of tickets"),
            ),
            (
                "A locked row",
                format!(
                    "is held for {}, or {} with a replica's confirmation",
                    duration(ROW_LOCK_US),
                    duration(ROW_LOCK_US + CONFIRMATION_US)
                ),
            ),
            redis,
        ],
        Product::Chat => vec![
            app,
            (
                "Database CPU time",
                format!("{write} per message, {profile} per conversation, {query} per poll"),
            ),
            ("Worker CPU time", format!("{} per recipient", duration(SOCKET_SEND_US))),
            redis,
        ],
    };
    if level.offers("connections") {
        facts.push((
            "App processes",
            format!("{PROCESSES_PER_CORE} per core, each with a connection"),
        ));
    }
    if level.offers("shards") {
        facts.push((
            "A database's disk",
            format!("{} writes/s", number(times.writes_per_second(Keys::Off))),
        ));
    }
    facts
}

fn photo_facts(Setup { level, scenario, times, .. }: &Setup) -> Vec<(&'static str, String)> {
    let Scenario { feed_percent, post_percent, .. } = *scenario;
    let per_post = |each_ns| scenario.followers * each_ns / 1_000;
    let [feed, profile, write] =
        [times.feed_of_us(scenario.followers), times.profile_us, times.write_us].map(duration);
    let [lookup, cached_feed, insert, fan_out] = [
        times.cache_us,
        times.cached_feed_us,
        per_post(times.feed_insert_ns),
        per_post(times.fan_out_ns),
    ]
    .map(duration);
    let has_workers = level.offers("workers");
    let facts = [
        (true, "Each user", format!("{PAGES_PER_DAY} pages a day (86,400 s)")),
        (true, "Peak traffic", format!("{PEAK_FACTOR} times the average")),
        (
            level.offers("connections"),
            "Rule of thumb",
            "1,000 daily users ≈ 1 page/s at the peak".into(),
        ),
        (true, "App CPU time", format!("{} per page", duration(times.page_us))),
        (
            true,
            "Pages",
            format!("{feed_percent}% feeds, {post_percent}% new posts, most others profiles"),
        ),
        (
            true,
            "Database CPU time",
            format!("{feed} per feed, {profile} per profile, {write} per post"),
        ),
        (
            level.offers("cdn"),
            "Photos",
            format!("one of {} kB per page or post", PHOTO_BYTES / 1_000),
        ),
        (
            scenario.has_popular_page,
            "Popular",
            format!("{POPULAR_PERCENT}% of pages, {} in the database", duration(times.popular_us)),
        ),
        (has_workers, "Worker CPU time", format!("{fan_out} per post; {WORKER_CORES} cores each")),
        (
            has_workers,
            "Redis CPU time",
            format!("{insert} per post, {cached_feed} per feed, {lookup} otherwise"),
        ),
        (
            scenario.has_distant_users,
            "Round trip to Asia",
            format!("{}, with detours", duration(2 * OCEAN_LATENCY)),
        ),
    ];
    facts
        .into_iter()
        .filter_map(|(applies, label, value)| applies.then_some((label, value)))
        .collect()
}
