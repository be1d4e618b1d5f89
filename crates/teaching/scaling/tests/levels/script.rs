//! A player who never thinks: it keeps one set of options, and enlarges whichever tier is blamed.
//!
//! There are too many sets to play them all. Instead, a few options are shown to rule out a level
//! when they are combined with each of its winners, and every set has enough of those.

use serde_json::{Value, json};

use super::game::{assess, catalog, code, level};

const LEVELS: [&str; 4] = ["reads", "feeds", "shards", "regions"];
const RUNS_MAX: usize = 30;

/// Some options, a level, and the most stars that they can earn there.
const LIMITS: [(&[[&str; 2]], &str, u64); 9] = [
    (&[["feeds", "pull"]], "feeds", 0),
    (&[["feeds", "pull"]], "regions", 0),
    (&[["feeds", "push"]], "shards", 0),
    (&[["feeds", "hybrid"]], "shards", 0),
    (&[["invalidation", "expiry"]], "regions", 0),
    (&[["invalidation", "write"]], "regions", 0),
    (&[["shedding", "off"], ["retries", "always"]], "regions", 2),
    // With either of these, the log is one moving part too many.
    (&[["invalidation", "log"], ["shedding", "on"]], "feeds", 2),
    (&[["invalidation", "log"], ["retries", "budget"]], "feeds", 2),
];

/// Returns the most stars that any of its designs has earned.
fn play(level: &Value, sizes: &Value, options: &Value) -> u64 {
    let mut design = sizes.clone();
    for (id, option) in options.as_object().unwrap().iter().filter(|(_, value)| value.is_string()) {
        design[id] = option.clone();
    }
    // It only pays for workers if it has a use for them.
    let workers = design["workers"].as_u64().unwrap().max(2);
    design["workers"] = json!(if design["feeds"] == "pull" { 0 } else { workers });
    design["caches"] = json!(design["caches"].as_u64().unwrap().max(2));
    if design["feeds"] == "pull" {
        design["caches"] = json!(4);
    }
    let mut stars = 0;
    for _ in 0..RUNS_MAX {
        let result = assess(&code(level, &design));
        stars = stars.max(result["stars"].as_u64().unwrap());
        let mut reports = [&result].into_iter().chain(result["badDays"].as_array().unwrap());
        let Some(lost) = reports.find(|report| report["won"] == false) else { return stars };
        let is_affordable = result["board"]["cost"].as_u64() <= level["budget"].as_u64();
        if !is_affordable || !enlarge(&mut design, lost) {
            return stars;
        }
    }
    panic!("{design} is still growing");
}

/// Returns false if the part at fault cannot grow.
fn enlarge(design: &mut Value, report: &Value) -> bool {
    let Some(machine) = report["failure"]["machine"].as_u64() else { return false };
    let tier = &report["board"]["machines"][usize::try_from(machine).unwrap()]["tier"];
    let is_disk = report["failure"]["explanation"].as_str().unwrap().contains("disk");
    let sizes: &[&str] = match tier.as_str().unwrap() {
        "app" => &["servers", "cores"],
        "balancer" => &["uplink"],
        "cache" => &["caches"],
        "worker" => &["workers"],
        "database" if is_disk => &["shards"],
        "database" => &["database-cores", "replicas", "shards"],
        _ => &[],
    };
    let controls = catalog("controls");
    for id in sizes {
        let control = controls.iter().find(|control| control["id"] == *id).unwrap();
        let mut values =
            control["options"].as_array().unwrap().iter().map(|option| &option["value"]);
        if let Some(larger) = values.find(|value| value.as_u64() > design[id].as_u64()) {
            design[id] = larger.clone();
            return true;
        }
    }
    false
}

/// The last option in each list, as far as those don't lose every level.
fn last_options() -> Value {
    let mut options = json!({});
    for control in catalog("controls") {
        let last = control["options"].as_array().unwrap().last().unwrap();
        options[control["id"].as_str().unwrap()] = last["value"].clone();
    }
    for (id, value) in [("state", "shared"), ("shard-key", "owner"), ("replication", "async")] {
        options[id] = value.into();
    }
    options
}

#[test]
fn every_set_of_options_loses_a_level_and_misses_three_stars_on_two() {
    let mut sets = vec![json!({})];
    for control in catalog("controls") {
        let id = control["id"].as_str().unwrap();
        if ["feeds", "invalidation", "shedding", "retries"].contains(&id) {
            let options = control["options"].as_array().unwrap();
            let extend = |set: &Value, option: &Value| {
                let mut set = set.clone();
                set[id] = option["value"].clone();
                set
            };
            let extended =
                sets.iter().flat_map(|set| options.iter().map(|option| extend(set, option)));
            sets = extended.collect();
        }
    }
    assert_eq!(sets.len(), 36);
    for set in sets {
        let applies = |options: &[[&str; 2]]| options.iter().all(|[id, value]| set[id] == *value);
        let most_stars = LEVELS.map(|id| {
            let limits =
                LIMITS.iter().filter(|(options, level, _)| *level == id && applies(options));
            limits.map(|(.., stars)| *stars).min().unwrap_or(3)
        });
        assert!(most_stars.contains(&0), "{set}");
        assert!(most_stars.iter().filter(|stars| **stars == 3).count() <= 2, "{set}");
    }
}

#[test]
fn the_limits_hold_with_each_winners_sizes_and_other_options() {
    for (limited, id, stars_max) in LIMITS {
        let level = level(id);
        for winner in level["solutions"].as_array().unwrap() {
            let mut options = winner.clone();
            for [control, value] in limited {
                options[control] = (*value).into();
            }
            let stars = play(&level, winner, &options);
            assert!(stars <= stars_max, "{id} has {stars} stars with {options}");
        }
    }
}

#[test]
fn picking_the_last_options_wins_some_levels_but_not_all() {
    let stars = LEVELS.map(|id| {
        let level = level(id);
        play(&level, &level["start"], &last_options())
    });
    // Without a win, the script might simply be too weak.
    assert!(stars.contains(&0) && stars != [0; 4], "{stars:?}");
    assert!(stars.iter().filter(|stars| **stars == 3).count() <= 2, "{stars:?}");
}
