//! Loses every bad day of every level, applies the remedy that the loss links to, and survives.

use std::collections::BTreeSet;

use serde_json::Value;

use super::game::{best_with, catalog, level, open, run, run_on};
use super::sections;

const KEYS: &str = "let-the-receiver-recognise-the-retry";
const BACKFIRE: &str = "when-protection-backfires";
const REPLICA_READS: &str = "reads=sticky,invalidation=log,replicas=2,retries=budget";
const BIG_PHOTOS: &str = "cores=8,cdn=large,database-cores=16,retries=budget";
const POLLING: &str = "cores=16,database-cores=8,connections=raised,shards=2,caches=4,invalidation=write,workers=0,delivery=fast-poll,keys=off,shedding=off";

/// A level, a bad day, changes to the level's best design that lose it, and the linked sections.
const LOSSES: &[(&str, &str, &[&str], &[&str])] = &[
    ("launch", "peak", &["cores=4"], &["headroom"]),
    ("servers", "peak", &["database-cores=2"], &["headroom"]),
    ("servers", "lost-zone", &["cores=2,servers=8"], &["headroom"]),
    ("connections", "peak", &["servers=6"], &["headroom"]),
    ("connections", "retry-storm", &["retries=always"], &["slow-down-retries"]),
    ("photos", "retry-storm", &["keys=off"], &[KEYS]),
    ("photos", "retry-storm", &["shedding=off"], &["overload"]),
    ("photos", "lost-zone", &[BIG_PHOTOS, "servers=16"], &[BACKFIRE, "headroom"]),
    ("photos", "lost-zone", &[BIG_PHOTOS, "servers=18"], &[BACKFIRE]),
    ("reads", "peak", &["servers=12"], &["headroom"]),
    ("reads", "retry-storm", &["retries=always,keys=off"], &["slow-down-retries", KEYS]),
    ("feeds", "cold-cache", &["shedding=off"], &["a-cold-cache"]),
    ("feeds", "cold-cache", &["database-cores=16"], &["headroom"]),
    ("feeds", "lost-zone", &["cores=64,servers=6"], &["headroom"]),
    ("feeds", "lost-zone", &[REPLICA_READS, "database-cores=8,shedding=off"], &["headroom"]),
    ("shards", "hot-shard", &["shard-key=owner"], &["hot-keys"]),
    ("shards", "hot-shard", &["keys=on,shedding=on"], &[BACKFIRE]),
    ("shards", "peak", &["servers=20"], &["headroom"]),
    ("regions", "flood", &["cells=off"], &["cells"]),
    ("regions", "flood", &["shedding=off"], &["overload"]),
    ("regions", "peak", &["servers=23"], &["headroom"]),
    ("tickets", "retry-storm", &["keys=off"], &[KEYS]),
    ("tickets", "peak", &["servers=7"], &["headroom"]),
    ("chat", "retry-storm", &["shedding=off"], &["overload"]),
    ("chat", "lost-zone", &["retries=budget"], &[BACKFIRE]),
    ("chat", "lost-zone", &[POLLING], &["polling-or-pushing"]),
];

/// We know of no design that copes with the crash of a Redis server here, and then loses this day.
const NEVER_LOST: (&str, &str) = ("reads", "cold-cache");

fn check_losses(half: usize) {
    let mut surprises = Vec::new();
    for (id, day, changes, expected) in LOSSES.iter().skip(half).step_by(2) {
        let code = best_with(id, &changes.join(","));
        if let Err(surprise) = check_loss(&code, day, expected) {
            surprises.push(format!("{id}/{day} with {changes:?}: {surprise}"));
        }
    }
    assert!(surprises.is_empty(), "{surprises:#?}");
}

fn check_loss(code: &str, day: &str, expected: &[&str]) -> Result<(), String> {
    if run(code)["won"] == false {
        return Err("it loses the usual peak, so no reader gets this far".into());
    }
    let lost = run_on(code, day);
    let Some(remedy) = lost["failure"]["remedy"]["code"].as_str() else {
        return Err(format!("there is no remedy, and `won` is {}", lost["won"]));
    };

    let linked = sections::linked(&lost);
    if linked != expected {
        return Err(format!("it links to {linked:?}, for {remedy}"));
    }
    if let Some(control) = changed(code, remedy).iter().find(|id| !sections::teach(&lost, id)) {
        return Err(format!("the remedy changes {control}, which {linked:?} don't teach"));
    }

    let saved = run_on(remedy, day);
    if saved["won"] == false {
        return Err(format!("{remedy} loses too: {}", saved["goals"]));
    }

    let is_affordable = lost["failure"]["remedy"]["isAffordable"] == true;
    if is_affordable && run(remedy)["won"] == false {
        return Err(format!("{remedy} loses the usual peak"));
    }
    Ok(())
}

/// The controls that differ between two designs.
fn changed(code: &str, other: &str) -> Vec<String> {
    let [before, after] = [code, other].map(|code| open(code)["design"].clone());
    let ids = before.as_object().unwrap().keys();
    ids.filter(|id| before[id] != after[id]).cloned().collect()
}

#[test]
fn half_of_the_lost_days_are_survived_with_their_linked_remedy() {
    check_losses(0);
}

#[test]
fn the_other_lost_days_are_survived_with_their_linked_remedy() {
    check_losses(1);
}

#[test]
fn each_bad_day_of_each_level_is_among_the_losses() {
    let mut listed = BTreeSet::from_iter(LOSSES.iter().map(|(id, day, ..)| (*id, *day)));
    listed.insert(NEVER_LOST);

    let id = |value: &Value| value["id"].as_str().unwrap().to_owned();
    for level in catalog("levels") {
        for day in level["badDays"].as_array().unwrap() {
            let (level, day) = (id(&level), id(day));
            assert!(listed.contains(&(level.as_str(), day.as_str())), "{level}/{day}");
        }
    }
}

#[test]
fn a_storm_is_blamed_on_retries_even_if_one_server_gets_every_first_attempt() {
    // Each request takes three attempts, and there are six servers.
    let code = "v1/chat/cores=16,servers=6,database=separate,database-cores=8,replicas=2,connections=raised,shards=2,shard-key=owner,caches=4,invalidation=write,delivery=fast-poll,replication=sync";
    let report = run_on(code, "retry-storm");
    let explanation = report["failure"]["explanation"].as_str().unwrap();
    assert!(explanation.starts_with("Before the trouble, your traffic took 76%"), "{explanation}");
    assert!(explanation.contains("to 216%. This is a retry storm"), "{explanation}");

    // It is a little lower by now, because no write succeeds and so nobody reloads.
    let without_retries = report["measurements"][4][1].as_str().unwrap();
    assert!(without_retries.ends_with("CPU at 72%"), "{without_retries}");
    assert_eq!(report["failure"]["remedy"]["controls"], serde_json::json!(["keys", "shedding"]));
}

#[test]
fn errors_in_a_lost_zone_are_blamed_on_the_machines_that_went_dark() {
    let report = run_on(&best_with("photos", "retries=budget"), "lost-zone");
    let dark = &report["events"][0]["machines"];
    assert!(dark.as_array().unwrap().contains(&report["failure"]["machine"]));
    assert_eq!(report["failure"]["alsoAtFault"], *dark);
}

#[test]
fn the_explanation_gives_the_load_that_the_picture_shows() {
    let report = run_on(&best_with("photos", &format!("{BIG_PHOTOS},servers=16")), "lost-zone");
    let explanation = report["failure"]["explanation"].as_str().unwrap();
    let last_word = explanation.rsplit(' ').next().unwrap();
    let stated: u64 = last_word.trim_end_matches("%.").parse().expect(explanation);

    let machine = usize::try_from(report["failure"]["machine"].as_u64().unwrap()).unwrap();
    let shown = report["usage"][machine]["load"].as_array().unwrap().last().unwrap();
    assert!(shown.as_u64().unwrap().abs_diff(stated) <= 10, "{shown}%: {explanation}");
}

#[test]
fn retries_never_seem_to_lower_a_load() {
    let code = "v1/photos/cores=8,servers=5,state=shared,database=separate,database-cores=4,replicas=1,connections=pooled,shedding=on";
    let report = run(code);
    let explanation = report["failure"]["explanation"].as_str().unwrap();
    assert!(explanation.starts_with("Database 1 is at 195%"), "{explanation}");
    assert!(explanation.contains("That was the worst second"), "{explanation}");
    assert!(!explanation.contains("174%"), "{explanation}");
}

#[test]
fn a_number_that_covers_a_part_of_the_run_names_that_part() {
    let code = "v1/tickets/cores=8,servers=4,database=separate,database-cores=8,replicas=1,connections=pooled,caches=1";
    let report = run(code);
    let goals = report["goals"].to_string();
    for expected in ["6.5% failed from 0 to", "about 4,320 sales", "119 different tickets"] {
        assert!(goals.contains(expected), "{goals}");
    }
    assert!(sections::teach(&report, "checkout"));

    let lost = run_on(&best_with("launch", "cores=4"), "peak");
    let period = lost["failure"]["period"].as_str().unwrap();
    assert!(lost["goals"][0]["measured"].as_str().unwrap().ends_with(period), "{}", lost["goals"]);
}

#[test]
fn the_parts_that_two_designs_differ_in_explain_their_counts() {
    let report = run(&best_with("connections", "connections=pooled,shedding=on"));
    let count = |parts: &Value| parts.as_array().unwrap().len();
    let shared = count(&report["board"]["parts"]) - count(&report["spareParts"]);
    assert_eq!(shared + count(&report["missingParts"]), level("connections")["par"]["parts"]);
    assert_eq!(count(&report["missingParts"]), 1);
}

#[test]
fn a_remedy_that_is_over_budget_links_to_the_cause_first() {
    // The large database leaves no money for the app servers that this day takes.
    let lost = run_on(&best_with("servers", "cores=2,servers=8,database-cores=32"), "lost-zone");
    assert_eq!(lost["failure"]["remedy"]["isAffordable"], false);
    let linked = sections::linked(&lost);
    assert!(linked.len() == 2 && linked[1] == "headroom", "{linked:?}");
}
