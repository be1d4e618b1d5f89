//! A player who never thinks: it picks options blindly, and enlarges whichever tier is blamed.
//!
//! There are too many sets to play them all. Instead, a few options are shown to rule out a level
//! when they are combined with each of its winners, and every set has enough of those.

use serde_json::{Value, json};

use super::game::{assess, best_with, catalog, code, level, respond};

const LEVELS: [&str; 4] = ["reads", "feeds", "shards", "regions"];
const RUNS_MAX: usize = 30;

/// The order in which a player tries the ways to enlarge a database.
type Habit = [&'static str; 3];
const CORES_FIRST: Habit = ["database-cores", "replicas", "shards"];
const REPLICAS_FIRST: Habit = ["replicas", "database-cores", "shards"];

/// The most stars that any of a player's designs has earned, and the last one that has won.
#[derive(Default)]
struct Score {
    stars: u64,
    winner: Option<Value>,
}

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
    keep_enlarging(level, design, CORES_FIRST).stars
}

fn keep_enlarging(level: &Value, mut design: Value, habit: Habit) -> Score {
    let mut score = Score::default();
    for _ in 0..RUNS_MAX {
        let result = assess(&code(level, &design));
        score.stars = score.stars.max(result["stars"].as_u64().unwrap());
        if result["won"] == true {
            score.winner = Some(design.clone());
        }

        let mut reports = [&result].into_iter().chain(result["badDays"].as_array().unwrap());
        let Some(lost) = reports.find(|report| report["won"] == false) else { return score };
        let is_affordable = result["board"]["cost"].as_u64() <= level["budget"].as_u64();
        if !is_affordable || !enlarge(&mut design, lost, habit) {
            return score;
        }
    }
    panic!("{design} is still growing");
}

/// Returns false if the part at fault cannot grow.
fn enlarge(design: &mut Value, report: &Value, habit: Habit) -> bool {
    let Some(machine) = report["failure"]["machine"].as_u64() else { return false };
    let tier = &report["board"]["machines"][usize::try_from(machine).unwrap()]["tier"];
    let is_disk = report["failure"]["explanation"].as_str().unwrap().contains("disk");
    let sizes: &[&str] = match tier.as_str().unwrap() {
        "app" => &["servers", "cores"],
        "balancer" => &["uplink"],
        "cache" => &["caches"],
        "worker" => &["workers"],
        "database" if is_disk => &["shards"],
        "database" => &habit,
        _ => &[],
    };
    let controls = catalog("controls");
    let level = level(report["board"]["level"].as_str().unwrap());
    let are_replicas_idle = design["reads"] == "primary";
    let can_help = |id: &str| offers(&level, id) && !(id == "replicas" && are_replicas_idle);
    for id in sizes.iter().filter(|id| can_help(id)) {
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

fn offers(level: &Value, control: &str) -> bool {
    level["controls"].as_array().unwrap().iter().any(|id| id == control)
}

/// Picks the last option of each list that is new in this level, except for the `known` ones.
fn pick_last_options(design: &mut Value, [previous, level]: [&Value; 2], known: &[[&str; 2]]) {
    for control in catalog("controls") {
        let id = control["id"].as_str().unwrap();
        let last = &control["options"].as_array().unwrap().last().unwrap()["value"];
        if last.is_string() && offers(level, id) && !offers(previous, id) {
            let better = known.iter().find(|[control, _]| *control == id);
            design[id] = better.map_or_else(|| last.clone(), |[_, value]| (*value).into());
        }
    }

    // The page adds a missing tier in the size that suits the level.
    for (id, size) in level["sizes"].as_object().into_iter().flatten() {
        if design[id] == 0 {
            design[id] = size.clone();
        }
    }
}

/// The photo site's levels. The first is left out of the scores, because its lesson is to enlarge.
fn photo_levels() -> Vec<Value> {
    catalog("levels").into_iter().filter(|level| level["open"] == false).collect()
}

/// Plays from the third level on, and starts each one from its own win if it has one.
fn play_through(habit: Habit) -> Vec<u64> {
    let known = [["reads", "sticky"], ["shard-key", "owner"]];
    let mut winner = None;
    let mut stars = Vec::new();
    for pair in photo_levels()[1..].windows(2) {
        let (previous, level) = (&pair[0], &pair[1]);
        let start = |won| respond(&json!({"op": "start", "level": level["id"], "won": won}));
        let grown = winner.map(|won: Value| start(won).unwrap()["design"].clone());
        let mut design = grown.unwrap_or_else(|| level["start"].clone());
        pick_last_options(&mut design, [previous, level], &known);

        let score = keep_enlarging(level, design, habit);
        stars.push(score.stars);
        winner = score.winner;
    }
    stars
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
fn enlarging_alone_never_earns_three_stars() {
    for level in &photo_levels()[1..] {
        let score = keep_enlarging(level, level["start"].clone(), CORES_FIRST);
        assert!(score.stars < 3, "{:?}", score.winner);
    }
}

#[test]
fn the_last_options_never_earn_three_stars_from_a_good_start() {
    for pair in photo_levels().windows(2) {
        let (previous, level) = (&pair[0], &pair[1]);
        let mut design = level["start"].clone();
        pick_last_options(&mut design, [previous, level], &[]);

        let score = keep_enlarging(level, design, REPLICAS_FIRST);
        assert!(score.stars < 3, "{:?}", score.winner);
    }
}

#[test]
fn the_last_options_win_some_levels_in_a_row_but_never_with_three_stars() {
    for habit in [CORES_FIRST, REPLICAS_FIRST] {
        let stars = play_through(habit);
        // Without a win, the script might simply be too weak.
        assert_eq!(stars.iter().max(), Some(&2), "{habit:?}: {stars:?}");
    }
}

#[test]
fn turning_on_every_protection_survives_the_bad_days_but_is_not_simple() {
    let result = assess(&best_with("reads", "servers=15,shedding=on,retries=budget"));
    assert_eq!(result["board"]["cost"], 13_910);
    assert!(result["badDays"].as_array().unwrap().iter().all(|day| day["won"] == true));
    assert_eq!([&result["stars"], &result["spareParts"]], [&json!(2), &json!(["Load shedding"])]);
}
