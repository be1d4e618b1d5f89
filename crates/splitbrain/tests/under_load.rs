//! Verdicts, saved runs and sweeps under load. The node is an echo server whose handler takes 5 ms,
//! so it serves 200 users per second.

use std::fs;
use std::sync::atomic::AtomicBool;

use splitbrain::load::{Amount, Deployment, Limit, Load, Measure, Part};
use splitbrain::{Config, Test, ms};
use splitbrain_algorithms::echo::Echo;
use splitbrain_report::Style;
use splitbrain_report::chart::Chart;
use splitbrain_search::{Asked, Budget, CampaignOptions, Control, Plan, Session, Sweep};
use splitbrain_sim::{Deployed, Variety};

/// A hundred users per second who try three times, and this rate in the third and fourth second.
fn shop(spike: u32) -> Deployment {
    let mut load = Load::default().phase("calm", ms(2_000), 100).phase("spike", ms(2_000), spike);
    load.tries = 3;
    let mut shop = Deployment::default().part(Part::new("server", 1));
    shop.machines.handler_us = 5_000;
    shop.under(load.phase("after", ms(6_000), 100))
}

fn recovery() -> Limit {
    Limit::new("recovery", Measure::ServedPercent).during("after").at_least(95)
}

fn plan(threads: usize) -> Plan {
    let config = Config::standard().calm();
    Plan { seeds: 0..2, config, variety: Variety::None, ..Plan::standard(threads) }
}

#[test]
fn a_passing_test_has_a_chart_and_its_measures() {
    let result = Test::<Echo>::new().deployment(shop(150).limit(recovery())).seeds(0..2).run();
    result.assert_valid();
    assert_eq!(result.reading("recovery"), Some(Amount::whole(100)));
    assert!(result.tally().users.abs_diff(2_200) < 150);
    assert!(result.measures().unwrap().tally(Some("spike")).users.abs_diff(300) < 60);
    let screen = result.to_string();
    assert!(screen.contains("█ goodput") && screen.contains("✓ recovery"), "{screen}");
}

#[test]
fn a_missed_limit_fails_with_its_moment() {
    for limit in [recovery(), recovery().required()] {
        let result = Test::<Echo>::new().deployment(shop(600).limit(limit)).seeds(0..2).run();
        assert!(!result.is_valid() && result.verdict().findings[0].id == "LOAD-LIMIT");
        let screen = result.to_string();
        assert!(screen.contains("▲ 2s: the load rises") && screen.lines().count() < 24, "{screen}");
        assert!(screen.contains("unserved") && screen.contains("█ backlog"), "{screen}");
    }
}

#[test]
fn a_queue_that_outlasts_the_run_is_no_lack_of_progress() {
    let result = Test::<Echo>::new().deployment(shop(2_000)).seeds(0..1).run();
    assert!(result.verdict().findings.is_empty(), "{result}");
    assert!(result.to_string().contains("too few to check"), "{result}");
    assert!(result.tally().latency.count() < result.tally().users / 5);
}

#[test]
fn a_long_run_is_kept_with_its_chart_and_a_short_trace() {
    let temporary = tempfile::tempdir().unwrap();
    let runs = temporary.path().join("runs");
    let (echo, all) = (splitbrain::subject::<Echo>("echo"), [shop(5_000).limit(recovery())]);
    let session = Session { runs: runs.clone(), ..Session::here(false) };
    let asked = Asked::default();
    let options = CampaignOptions::thorough(Budget::Seeds, &asked);
    let ran = session.run(&Deployed::new(&echo, &all), &plan(1), options, &AtomicBool::new(false));
    let run = ran.unwrap().0.failure.unwrap().run;
    assert!((run.trace.unwrap().operations.len() as u64) < run.metrics.operations * 3 / 4);
    let file = |name: &str| fs::read_to_string(runs.join("0001-echo").join(name)).unwrap();
    let chart: Chart = serde_json::from_str(&file("chart.json")).unwrap();
    assert!(chart.moment().is_some() && chart.svg() == file("chart.svg"));
    let again = Test::<Echo>::new().replay(&file("recipe.json"));
    assert!(!again.is_valid() && again.to_string().contains('▲'), "{again}");
}

#[test]
fn a_sweep_finds_the_capacity_with_any_number_of_threads() {
    let (echo, stop) = (splitbrain::subject::<Echo>("echo"), AtomicBool::new(false));
    let sweep = |threads, deployment: &Deployment| {
        let control = Control { progress: &|_| (), stop: &stop };
        Sweep::run(&echo, &plan(threads), deployment, None, control).unwrap().unwrap()
    };
    let (slow, mut usual) = (sweep(1, &shop(0)), shop(0));
    assert!(slow.capacity().unwrap().abs_diff(200) <= 10, "{:#}", slow.describe());
    assert_eq!(slow, sweep(3, &shop(0)));
    let screen = slow.screen(Style::PLAIN, ms(0), None);
    assert!(screen.contains("not checked") && screen.lines().count() < 24, "{screen}");
    usual.machines.handler_us = 0;
    assert!(sweep(2, &usual).capacity().unwrap().abs_diff(1_000) <= 50);
}
