//! Compares the model with queueing theory.
#![expect(clippy::float_arithmetic, reason = "the formulas")]

use serde_json::{Value, json};

use super::game::respond;

const PAGE_US: f64 = 10_000.0;
/// The four hops between the balancer, an app server and the database, less one.
const NETWORK_US: f64 = 750.0;

/// The 99th percentile of the time in an M/M/c queue, in mean service times.
fn formula(cores: u32, load: f64) -> f64 {
    let offered = load * f64::from(cores);
    let blocking = (1..=cores).fold(1.0, |blocking: f64, core| {
        offered * blocking / (f64::from(core) + offered * blocking)
    });
    let waits = blocking / (1.0 - load * (1.0 - blocking));
    let drain = f64::from(cores) - offered;
    let share_above = |time: f64| {
        let after_waiting = ((-drain * time).exp() - drain * (-time).exp()) / (1.0 - drain);
        (1.0 - waits) * (-time).exp() + waits * after_waiting
    };
    (1..).map(|step| f64::from(step) / 100.0).find(|time| share_above(*time) <= 0.01).unwrap()
}

/// App servers with this many cores, whose database takes no time.
fn site(cores: u32, servers: u32) -> (Value, Value) {
    let design = json!({
        "cores": cores, "servers": servers,
        "database": "separate", "database-cores": 32, "connections": "pooled",
    });
    (design, json!({"feed_us": 0, "profile_us": 0, "write_us": 0, "write_pages": 1}))
}

fn check_p99(cores: u32) {
    const SERVERS: u32 = 24;
    let (design, times) = site(cores, SERVERS);
    for percent in [50, 70, 80, 90, 95] {
        let pages = SERVERS * cores * percent;
        let order = json!({"op": "latency", "design": design, "times": times, "pages": pages});
        let simulated = respond(&order).unwrap()["p99"].as_f64().unwrap() - NETWORK_US;
        let expected = PAGE_US * formula(cores, f64::from(percent) / 100.0);
        let error = simulated / expected - 1.0;
        assert!(error.abs() <= 0.15, "{cores} cores at {percent}%: {simulated} for {expected} µs");
    }
}

#[test]
fn the_p99_of_small_servers_follows_the_formula() {
    check_p99(4);
}

#[test]
fn the_p99_of_large_servers_follows_the_formula() {
    check_p99(16);
}

#[test]
fn scaling_the_traffic_down_keeps_the_saturation_point() {
    let (design, times) = site(64, 1);
    let found = respond(&json!({"op": "capacity", "design": design, "times": times}));
    let per_core = found.unwrap()["pagesPerSecond"].as_u64().unwrap() / 64;
    assert!((95..=100).contains(&per_core), "{per_core} pages per second on each core");
}
