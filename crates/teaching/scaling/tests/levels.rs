//! Plays every level and its bad days.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

#[path = "levels/game.rs"]
mod game;
#[path = "levels/mistakes.rs"]
mod mistakes;
#[path = "levels/queueing.rs"]
mod queueing;
#[path = "levels/remedies.rs"]
mod remedies;
#[path = "levels/script.rs"]
mod script;
#[path = "levels/sections.rs"]
mod sections;

use serde_json::{Value, json};

use game::{assess, best_with, catalog, code, met, open, respond, run, run_on};

#[test]
fn the_best_design_of_each_level_earns_three_stars() {
    for level in catalog("levels") {
        let best = assess(&code(&level, &level["solutions"][0]));
        let days = best["badDays"].as_array().unwrap();
        let failures =
            Vec::from_iter(days.iter().chain([&best]).map(|report| &report["failure"]["headline"]));
        assert_eq!(best["stars"], 3, "{}: {failures:?}", level["id"]);
    }
}

#[test]
fn a_different_design_wins_each_level_too() {
    for level in catalog("levels") {
        let [best, other] = [0, 1].map(|position| code(&level, &level["solutions"][position]));
        let report = run(&other);
        assert_eq!(report["won"], true, "{other}: {}", report["goals"]);
        assert_ne!(open(&best)["machines"], report["board"]["machines"]);
    }
}

#[test]
fn headroom_outscores_a_design_that_is_nearly_full() {
    let roomy = assess(&best_with("reads", ""));
    let full = assess(&best_with("reads", "servers=11"));
    let busiest = |report: &Value| report["measurements"][4][1].as_str().unwrap().to_owned();
    assert!(busiest(&full).ends_with("CPU at 98%"), "{}", busiest(&full));
    assert!(roomy["stars"] == 3 && full["stars"] != 3);

    // Both of these win, but a higher peak takes the smaller one to 99%.
    let peak = |cores| assess(&format!("v1/launch/cores={cores}"));
    assert_eq!([&peak(8)["stars"], &peak(4)["stars"]], [3, 2]);
}

#[test]
fn a_failover_to_a_lagging_replica_sells_seats_twice() {
    let report = run(
        "v1/tickets/cores=8,servers=5,admit=1800,database=separate,database-cores=8,replicas=1,connections=pooled,reads=sticky,checkout=seats,caches=2,invalidation=log,refresh=lease",
    );
    assert_eq!(report["failure"]["headline"], "Two people bought the same ticket");
    assert_eq!(met(&report, "durability"), false);
}

#[test]
fn a_retry_storm_outlasts_its_cause() {
    let code = best_with("connections", "retries=always");
    let report = run_on(&code, "retry-storm");
    let traffic = report["traffic"].as_array().unwrap();
    assert!(traffic[10]["ok"].as_u64() > Some(3_000));
    assert_eq!(traffic[90]["ok"], 0);
    assert!(report["failure"]["headline"].as_str().unwrap().ends_with("stays down"));
}

#[test]
fn each_level_opens_with_a_failing_site_even_if_its_machines_have_grown() {
    for level in catalog("levels") {
        let report = run(&code(&level, &level["start"]));
        assert_eq!(met(&report, "speed"), false, "{}", level["id"]);
        assert!(report["failure"]["request"]["hops"][1].is_object(), "{}", level["id"]);
        let cores = |design: &Value| {
            design["cores"].as_u64().unwrap() * design["servers"].as_u64().unwrap()
        };
        let has_enough = 10 * cores(&level["start"]) >= 9 * cores(&level["solutions"][0]);
        assert_eq!(level["sizes"].is_object(), has_enough, "{}", level["id"]);
    }
}

#[test]
fn buying_the_largest_of_everything_loses() {
    let sizes = "cores=64,servers=24,database-cores=32,connections=pooled";
    for id in ["reads", "chat"] {
        let report = run(&best_with(id, sizes));
        assert_eq!(report["failure"]["headline"], "It works, but you can't afford it", "{id}");
    }
}

#[test]
fn a_goal_without_evidence_is_not_met() {
    let report = run("v1/tickets/");
    for goal in ["own-writes", "unique-tickets", "crashes"] {
        assert!(met(&report, goal).is_null(), "{goal}");
    }
}

#[test]
fn a_released_code_opens_the_same_design() {
    let code = "v1/regions/cores=32,servers=18,state=shared,uplink=40,cdn=large,database=separate,database-cores=8,replicas=1,connections=pooled,reads=sticky,shards=4,shard-key=owner,caches=11,invalidation=log,refresh=lease,workers=6,feeds=hybrid,region=replicas";
    let board = open(code);
    assert_eq!([&board["code"], &board["cost"]], [&json!(code), &json!(57_760)]);
}

#[test]
fn a_code_always_gives_the_same_report() {
    assert_eq!(run("v1/launch/cores=2"), run(" V1/Launch/Cores=2,caches=3\n"));
}

#[test]
fn a_shared_code_is_rejected_if_it_is_cut_off_at_a_comma() {
    let board = open(&best_with("chat", ""));
    let shared = board["codeForSharing"].as_str().unwrap();
    assert_eq!(open(shared), board);

    let cuts = Vec::from_iter(shared.match_indices(',').map(|(comma, _)| &shared[..comma]));
    assert_eq!(cuts.len(), 12);
    for cut in cuts {
        let error = respond(&json!({"op": "open", "code": cut})).unwrap_err();
        assert!(error.ends_with("of its 12 settings"), "{error}");
    }
}

#[test]
fn a_bad_code_is_rejected_with_its_cause() {
    let cases = [
        ("", "expected a design code"),
        ("v2/launch/", "newer splitbrain"),
        ("v1/moon/", "unknown level"),
        ("v1/launch/cores", "has no value"),
        ("v1/launch/cores=3", "must be one of 1, 2, 4"),
        ("v1/launch/magic=1", "unknown setting"),
        (&"v".repeat(5_000), "longer than 4096 bytes"),
    ];
    for (code, expected) in cases {
        let error = respond(&json!({"op": "open", "code": code})).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}
