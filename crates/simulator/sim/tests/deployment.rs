//! Tests of clusters with a deployment. Each test has a small node that would notice a broken rule.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use std::collections::BTreeSet;

use serde_json::{Value, json};
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{
    Both, Context, ErrorCode, Fault, Finding, Given, History, Injection, Key, Node, NodeId,
    RequestId, Target, Time, Verdict, Wal, ms,
};
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::measures::{Amount, Limit, Measure, Measures, Pool, Tally};
use splitbrain_sim::{
    Config, Detail, Effort, Hosted, Judging, Latency, Links, Recipe, Run, Subject, Variety,
    draw_deployed, run, shrink,
};

const JUDGING: Judging<LinKv> =
    Judging { judge: |_, _| Verdict::NOTHING, write: |_| String::new() };

/// It passes each request on to a store, with a message of `padding` more bytes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Gateway {
    stores: Vec<NodeId>,
}

type Job = (RequestId, u64, Vec<u8>);

impl Node for Gateway {
    type Api = LinKv;
    type Message = Job;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        Self { stores: cx.part("store") }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let code = u32::try_from(cx.parameter("error", 0)).unwrap();
        if code > 0 {
            return cx.reply_error(id, ErrorCode(code), "no");
        }
        let padding = vec![0; usize::try_from(cx.parameter("padding", 0)).unwrap()];
        cx.send(self.stores[0], (id, request.key(), padding));
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, (id, ..): Job) {
        cx.reply(id, Response::WriteOk);
    }
}

/// It works on all jobs at once, and writes each key to its disk.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Store {
    working: usize,
}

impl Node for Store {
    type Api = LinKv;
    type Message = Job;
    type Timer = (NodeId, RequestId);
    type Disk = Wal<(), u64>;

    fn start(_: &mut Context<Self>) -> Self {
        Self { working: 0 }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply(id, Response::WriteOk);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, (id, key, _): Job) {
        self.working += 1;
        cx.gauge("working", self.working);
        cx.count("hot", u64::from(key == 0));
        cx.always(self.working as u64 <= cx.parameter("room", u64::MAX), "there is room");
        if cx.parameter("writes", 0) == 1 {
            cx.disk.append(key);
            cx.sync();
        }
        cx.work((from, id), ms(cx.parameter("work-ms", 0)));
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (to, id): (NodeId, RequestId)) {
        self.working -= 1;
        cx.gauge("working", self.working);
        cx.send(to, (id, 0, Vec::new()));
    }
}

impl Given for Store {
    const PART: &'static str = "store";
    const BESIDE: &'static str = "gateway";
}

fn shop() -> Hosted<Both<Store, Gateway>> {
    Hosted::new("shop", JUDGING)
}

/// One gateway, one store and 100 users per second for ten seconds, except for these settings.
fn deployment(changes: &Value) -> Deployment {
    let mut usual = json!({
        "part": [{"name": "gateway", "nodes": 1}, {"name": "store", "nodes": 1}],
        "load": {"phase": [{"name": "all", "ms": 10_000, "rate": 100}]},
    });
    for (name, value) in changes.as_object().unwrap() {
        match (&mut usual[name], value) {
            (Value::Object(known), Value::Object(more)) => known.extend(more.clone()),
            (known, _) => known.clone_from(value),
        }
    }
    serde_json::from_value(usual).unwrap()
}

fn quiet() -> Config {
    let links = Links::perfect(Latency::Constant(1_000_000));
    Config { links, sync: Latency::Constant(0), ..Config::standard().calm() }
}

fn recipe(changes: &Value) -> Recipe {
    draw_deployed(&shop(), &deployment(changes), Variety::None, &quiet(), 1).unwrap()
}

fn measured(changes: &Value) -> (Run, Measures) {
    let mut run = run(&shop(), &recipe(changes), Detail::Verdict).unwrap();
    let measures = run.measures.take().unwrap();
    (run, measures)
}

fn tally(changes: &Value) -> Tally {
    measured(changes).1.tally(Some("all"))
}

fn count(tally: &Tally, name: &'static str, node: u16) -> u64 {
    tally.counts.get(&(name.into(), Some(NodeId(node)))).copied().unwrap_or(0)
}

#[track_caller]
fn assert_near(found: u64, expected: u64) {
    assert!(found.abs_diff(expected) <= expected / 10, "{found} is not near {expected}");
}

#[test]
fn users_arrive_whether_or_not_others_are_served() {
    let (fast, slow) = (tally(&json!({})), tally(&json!({"parameters": {"work-ms": 5_000}})));
    assert_near(fast.users, 1_000);
    assert_eq!((fast.latency.count(), fast.latency.mean()), (fast.users, Some(2_000_000)));
    assert_eq!((slow.users, slow.timed_out, slow.goodput), (fast.users, fast.users, 0));
}

#[test]
fn phases_have_their_own_rates_and_rows() {
    let phase = |name, ms, rate| json!({"name": name, "ms": ms, "rate": rate});
    let phases = [phase("calm", 5_050, 100), phase("none", 1_000, 0), phase("spike", 2_000, 1_000)];
    let (_, measures) = measured(&json!({"load": {"phase": phases}}));
    let [calm, none, spike] = ["calm", "none", "spike"].map(|name| measures.tally(Some(name)));
    assert_near(calm.users, 505);
    assert_near(spike.users, 2_000);
    assert_eq!((calm.ns, none.users, measures.rows.len()), (5_050_000_000, 0, 81));
}

#[test]
fn latency_counts_from_the_arrival_and_not_from_the_last_try() {
    let down = json!([{"fault": "crash", "part": "store", "at_ms": 0, "lasts_ms": 1_500}]);
    let tally = tally(&json!({"incident": down, "load": {"tries": 3, "backoff_ms": 100}}));
    assert_eq!(tally.latency.count(), tally.users);
    assert_eq!(tally.tries, tally.users + tally.timed_out);
    assert_eq!(tally.latency.quantile(1, 1), Some(2_302_000_000), "two timeouts and two pauses");
    assert_eq!(tally.try_latency.quantile(1, 1), Some(2_000_000));
}

#[test]
fn only_an_error_about_the_key_serves_a_user() {
    for (code, is_served) in [(11, false), (13, false), (14, false), (20, true), (22, true)] {
        let tally = tally(&json!({"parameters": {"error": code}, "load": {"tries": 2}}));
        let expected = if is_served { (tally.users, 0) } else { (0, 2 * tally.users) };
        assert_eq!((tally.latency.count(), tally.refused), expected, "{code}");
    }
}

#[test]
fn skewed_keys_reach_the_nodes() {
    let tally = tally(&json!({"load": {"keys": 2, "skew": 200}}));
    assert_near(count(&tally, "hot", 1), tally.users * 4 / 5);
}

#[test]
fn a_recurring_incident_stops_at_its_end_time() {
    let cuts = |until: Option<u64>| {
        let cut = json!({"fault": "cut", "lasts_ms": 90, "every_ms": 100, "until_ms": until});
        json!({"incident": [cut]})
    };
    let last_end = |until| recipe(&cuts(until)).faults.iter().map(Injection::ends).max().unwrap();
    assert!((1_800..=2_000).contains(&last_end(Some(2_000)).as_millis()));
    assert!(last_end(None).as_millis() > 9_000);
    assert!(deployment(&cuts(Some(0))).check(2).unwrap_err().contains("incident end time"));
}

#[test]
fn work_takes_longer_on_a_slow_machine() {
    let slow = json!([{"fault": "slow", "part": "store", "at_ms": 4_000, "lasts_ms": 2_000}]);
    let changes =
        json!({"incident": slow, "parameters": {"work-ms": 10}, "machines": {"slowdown": 7}});
    let (_, measures) = measured(&changes);
    let mean = |row: usize| measures.rows[row].tally.latency.mean().unwrap() / 1_000_000;
    assert_eq!([mean(30), mean(50), mean(70)], [12, 72, 12]);
    let all = measures.tally(None);
    assert_near(count(&all, "busy-us", 1), all.users * 22_000);
    assert!(all.gauges[&("working".into(), Some(NodeId(1)))] >= 10);
}

#[test]
fn handlers_that_take_time_limit_the_goodput_and_a_bounded_backlog_keeps_it() {
    let load = json!({"phase": [{"name": "all", "ms": 10_000, "rate": 1_000}]});
    let store = json!([{"name": "store", "nodes": 1}]);
    let with = |machines: Value| tally(&json!({"part": store, "load": load, "machines": machines}));
    let unbounded = with(json!({"handler_us": 2_000}));
    assert_near(unbounded.goodput, 1_000);
    let bounded = with(json!({"handler_us": 2_000, "backlog": 20}));
    assert_near(bounded.goodput, 5_000);
    assert_near(count(&bounded, "dropped", 0), 5_000);
    assert!(bounded.latency.quantile(1, 1) <= Some(42_000_000));
}

#[test]
fn a_byte_takes_time() {
    let mean = |padding| {
        let load = json!({"phase": [{"name": "all", "ms": 100_000, "rate": 1}]});
        let changes = json!({"load": load, "machines": {"byte_ns": 1_000}, "parameters": {"padding": padding}});
        tally(&changes).latency.quantile(1, 2).unwrap()
    };
    assert_near(mean(3_000) - mean(0), 3_000_000);
}

#[test]
fn many_senders_congest_one_receiver() {
    let with = |gateways: u16| {
        let parts = json!([{"name": "gateway", "nodes": gateways}, {"name": "store", "nodes": 1}]);
        let load = json!({"phase": [{"name": "all", "ms": 10_000, "rate": 400}]});
        let machines = json!({"bandwidth": 100_000, "queue_bytes": 10_000});
        tally(
            &json!({"part": parts, "load": load, "machines": machines, "parameters": {"padding": 976}}),
        )
    };
    let (one, many) = (with(1), with(20));
    assert_near(one.goodput, 1_000);
    assert_near(many.goodput, 1_000);
    assert_near(count(&one, "dropped", 0), 3_000);
    assert_near(count(&many, "dropped", 20), 3_000);
    assert_eq!((count(&one, "dropped", 1), count(&many, "dropped", 0)), (0, 0));
    assert!(many.latency.quantile(1, 2) < Some(125_000_000), "the queue holds 100 ms");
}

#[test]
fn messages_between_regions_take_longer() {
    let regions = json!([{"name": "europe", "latency_ms": {"asia": 80}}, {"name": "asia"}]);
    assert_eq!(tally(&json!({"region": regions})).latency.mean(), Some(162_000_000));
}

#[test]
fn an_operator_adds_a_spare_node_and_removes_another_with_its_disk() {
    let order = |at_ms, what: &str, node| json!({"at_ms": at_ms, "to": "n3", "request": "read x", what: node});
    let (run, measures) = measured(&json!({
        "part": [{"name": "gateway", "nodes": 2, "spare": 1}, {"name": "store", "nodes": 1}],
        "parameters": {"writes": 1},
        "incident": [{"fault": "crash", "part": "store", "at_ms": 1_900, "lasts_ms": 1_000}],
        "order": [order(2_000, "adds", "n2"), order(6_000, "removes", "n1")],
    }));
    assert_eq!(run.verdict.findings, []);
    let asked = |node| {
        let rows = measures.rows.iter().filter(move |row| count(&row.tally, "requests", node) > 0);
        rows.map(|row| row.at.as_millis())
    };
    assert_eq!(asked(1).next(), Some(3_100), "the first order is repeated until it succeeds");
    assert_eq!(asked(0).next_back(), Some(5_900));
    let disk = |measures: Measures| measures.rest.gauges[&("disk-bytes".into(), Some(NodeId(1)))];
    let removal = json!([{"at_ms": 9_000, "to": "n2", "request": "read x", "removes": "n2"}]);
    assert!(disk(measured(&json!({"parameters": {"writes": 1}})).1) > 7_000);
    assert!(disk(measured(&json!({"parameters": {"writes": 1}, "order": removal})).1) < 100);
}

#[test]
fn disk_writes_are_counted_and_a_limit_follows_a_size_through_its_phase() {
    let size = json!({"gauge": "disk-bytes"});
    let limit = json!({"name": "size", "measure": size, "phase": "all", "at_most": 1});
    let (_, measures) = measured(&json!({"parameters": {"writes": 1}, "limit": [limit]}));
    let all = measures.tally(None);
    assert_eq!(count(&all, "disk-writes", 0), 0);
    assert_eq!(count(&all, "disk-writes", 1), count(&all, "requests", 0));
    let disk = |at: usize| measures.rows[at].tally.gauges[&("disk-bytes".into(), Some(NodeId(1)))];
    assert!(disk(0) < 400 && disk(99) > 7_000);
}

#[test]
fn the_consistency_models_of_the_settings_overrule_those_of_a_deployment() {
    let weak = json!({"consistency_models": ["snapshot-isolation"]});
    assert_eq!(recipe(&weak).config.consistency_models, ["snapshot-isolation"]);
    let config = Config { consistency_models: vec!["serializable".into()], ..quiet() };
    let drawn = draw_deployed(&shop(), &deployment(&weak), Variety::None, &config, 1).unwrap();
    assert_eq!(drawn.config.consistency_models, ["serializable"]);
}

#[test]
fn an_order_that_never_succeeds_is_a_finding() {
    let order = json!([{"to": "n1", "request": "read z"}]);
    let (run, _) = measured(&json!({"parameters": {"error": 14}, "order": order}));
    let sentences: Vec<&str> = run.verdict.findings.iter().map(|it| &*it.sentence).collect();
    assert!(
        matches!(sentences[..], [one] if one.contains("read z was always rejected")),
        "{sentences:?}"
    );
}

#[test]
fn shrinking_keeps_the_orders_before_a_removal() {
    let recipe = recipe(&json!({"order": [
        {"to": "n1", "request": "read x"},
        {"to": "n1", "request": "read y", "removes": "n2"},
        {"at_ms": 100, "to": "n1", "request": "read z"},
    ], "load": null}));
    let effort = Effort { runs: 300, threads: 1, alone: false };
    let shrunk = shrink(&shop(), &recipe, "LIVE-NO-PROGRESS", effort).unwrap().recipe;
    let first = Some(json!({"type": "read", "key": 0}));
    let orders: Vec<_> = shrunk.operations.iter().filter(|it| it.request.is_some()).collect();
    assert_eq!(orders[0].request, first);
}

#[test]
fn the_peak_goodput_is_that_of_the_best_phase() {
    let phase = |name, rate| json!({"name": name, "ms": 2_000, "rate": rate});
    let load = json!({"phase": [phase("low", 20), phase("high", 200), phase("none", 0)]});
    let (_, measures) = measured(&json!({"load": load}));
    let peak = measures.value(&Limit::new("peak", Measure::PeakGoodput));
    assert_eq!(peak, measures.value(&Limit::new("high", Measure::Goodput).during("high")));
    assert!(peak > Some(Amount::whole(150)));
}

#[test]
fn random_faults_spare_a_reliable_part() {
    let parts =
        json!([{"name": "gateway", "nodes": 3}, {"name": "store", "nodes": 2, "reliable": true}]);
    let deployment = deployment(&json!({"part": parts}));
    let draw =
        |seed| draw_deployed(&shop(), &deployment, Variety::Temper, &Config::standard(), seed);
    let crashed =
        (0..50).flat_map(|seed| draw(seed).unwrap().faults).filter_map(|it| match it.fault {
            Fault::Crash { target: Target::Node(node), .. } => Some(node.0),
            _ => None,
        });
    assert_eq!(crashed.collect::<BTreeSet<_>>(), [0, 1, 2].into());
}

/// A judge with one finding for each fault that it learns of.
fn tell(_: &History<LinKv>, faults: &[Injection]) -> Verdict {
    let say = |it: &Injection| {
        Finding::new("TRUTH", format!("{} to {}: {}", it.at, it.ends(), it.fault.kind()))
    };
    Verdict { findings: faults.iter().map(say).collect(), ..Verdict::NOTHING }
}

#[test]
fn a_judge_learns_of_heavy_losses() {
    for (percent, expected) in [(10, 0), (11, 1)] {
        let mut recipe = recipe(&json!({}));
        recipe.config.links.loss = splitbrain_core::Ratio(percent, 100);
        let run = run(&shop().knowing_faults(tell), &recipe, Detail::Verdict).unwrap();
        let is_it = |it: &&Finding| it.id == "TRUTH" && it.sentence.ends_with(": link");
        assert_eq!(run.verdict.findings.iter().filter(is_it).count(), expected, "{percent} %");
    }
}

#[test]
fn a_judge_learns_when_nodes_were_really_down() {
    let incident =
        |fault, at_ms| json!({"fault": fault, "part": "store", "at_ms": at_ms, "lasts_ms": 1_000});
    let incidents = [incident("crash", 1_000), incident("crash", 1_500), incident("cut", 4_000)];
    let run = run(
        &shop().knowing_faults(tell),
        &recipe(&json!({"incident": incidents})),
        Detail::Verdict,
    );
    let told: Vec<String> =
        run.unwrap().verdict.findings.into_iter().map(|it| it.sentence).collect();
    let at = |millis| Time::ZERO + ms(millis);
    let (crash, cut) = (
        format!("{} to {}: crash", at(1_000), at(2_500)),
        format!("{} to {}: partition", at(4_000), at(5_000)),
    );
    assert_eq!(told, [crash, cut]);
}

#[test]
fn a_required_limit_is_a_finding_that_names_the_moment() {
    let with = |at_least: &str| {
        json!({
            "incident": [{"fault": "cut", "part": "store", "at_ms": 4_000, "lasts_ms": 2_000}],
            "limit": [{"name": "up", "measure": "served-percent", "at_least": at_least, "required": true}],
        })
    };
    assert_eq!(measured(&with("70")).0.verdict.findings, []);
    let (run, _) = measured(&with("99.9"));
    let [Finding { id, sentence, .. }] = &run.verdict.findings[..] else { panic!("{run:?}") };
    assert_eq!(id, "LOAD-LIMIT");
    assert!(
        sentence.ends_with(&format!("at least 99.9; degrades at {}", Time::ZERO + ms(4_000))),
        "{sentence}"
    );
}

#[test]
fn a_limit_holds_for_all_clusters_together_or_for_each() {
    let limit = |each| json!({"name": "load", "measure": {"count": "requests"}, "part": "gateway", "per": "second", "at_most": 150, "each": each});
    let limits = deployment(&json!({"limit": [limit(false), limit(true)]})).limits;
    let mut pool = Pool::default();
    for (seed, rate) in [(0, 100), (1, 200), (2, 100)] {
        let load = json!({"phase": [{"name": "all", "ms": 10_000, "rate": rate}]});
        pool.add(&Pool::of(seed, &measured(&json!({"load": load})).1, &limits));
    }
    let [together, each] = &pool.readings()[..] else { panic!() };
    assert!(together.holds() && !each.holds() && each.seed == 1);
    assert_near(together.value.map_or(0, Amount::thousandths), 133_000);
}

#[test]
fn a_failure_under_load_shrinks_to_a_few_planned_operations_and_one_node_of_each_part() {
    let parts = json!([{"name": "gateway", "nodes": 3}, {"name": "store", "nodes": 2}]);
    let recipe = recipe(&json!({"part": parts, "parameters": {"work-ms": 3, "room": 2}}));
    let shrunk =
        shrink(&shop(), &recipe, "ALWAYS-VIOLATED", Effort { runs: 5_000, ..Effort::NONE });
    let Recipe { operations, config, deployment, .. } = shrunk.unwrap().recipe;
    assert_eq!((operations.len(), deployment.unwrap().load), (3, None));
    assert!(config.nodes <= 4, "{config:?}");
}

#[test]
fn a_recipe_repeats_its_run_with_any_detail() {
    let stalls = json!([{"fault": "pause", "lasts_ms": 300, "every_ms": 2_000}]);
    let load = json!({"tries": 3, "backoff_ms": 10, "jitter": true, "timeout_ms": 200, "keys": 9});
    let recipe =
        recipe(&json!({"incident": stalls, "load": load, "machines": {"bandwidth": 9_000}}));
    assert!(recipe.faults.len() > 4 && recipe.to_json().len() < 5_000);
    let read = Recipe::from_json(&recipe.to_json()).unwrap();
    let plain = run(&shop(), &recipe, Detail::Verdict).unwrap();
    let full = run(&shop(), &read, Detail::Full).unwrap();
    assert_eq!((plain.digest, plain.measures), (full.digest, full.measures));
    assert!(full.trace.unwrap().lanes.len() <= 5, "the users share a lane");
}

#[test]
fn errors_name_the_setting() {
    let limit = |more: Value| {
        let mut limit = json!({"name": "a", "measure": "p99-ms", "at_most": 1});
        limit.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        json!({"limit": [limit]})
    };
    for (changes, why) in [
        (json!({"load": {"tries": 0}}), "the number of tries is 0, but must be 1 to 100"),
        (json!({"load": {"skew": 99}}), "`skew` requires `keys`"),
        (json!({"load": {"phase": [{"ms": 3_600_000, "rate": 1_000_000}]}}), "number of requests"),
        (json!({"part": [{"name": "a", "nodes": 1, "spare": 1}]}), "one node that is not a spare"),
        (json!({"region": [{"name": "a"}, {"name": "b"}]}), "latency between a and b is missing"),
        (json!({"order": [{"to": "n9"}]}), "refers to n9, but there are only 2 nodes"),
        (limit(json!({"phase": "al"})), "unknown phase \"al\": expected all"),
        (limit(json!({"part": "store"})), "sets `part`, which does not apply to client"),
    ] {
        let drawn = draw_deployed(&shop(), &deployment(&changes), Variety::None, &quiet(), 0);
        assert!(drawn.as_ref().is_err_and(|it| it.to_string().contains(why)), "{why}: {drawn:?}");
    }
}

#[test]
fn no_number_in_a_deployment_makes_a_run_panic() {
    let text = json!({
        "part": [{"name": "gateway", "nodes": 2, "spare": 1}, {"name": "store", "nodes": 1}],
        "load": {"phase": [{"ms": 3, "rate": 900}], "timeout_ms": 2, "tries": 2, "backoff_ms": 1, "keys": 3, "skew": 5},
        "machines": {"handler_us": 9, "byte_ns": 9, "backlog": 2, "bandwidth": 900, "queue_bytes": 9, "slowdown": 2},
        "region": [{"name": "a", "latency_ms": {"b": 1}}, {"name": "b"}],
        "incident": [{"fault": "slow", "nodes": 1, "at_ms": 1, "lasts_ms": 1, "every_ms": 2}],
        "order": [{"at_ms": 1, "to": "n1", "request": "read x", "removes": "n1"}],
        "limit": [{"name": "a", "measure": "goodput", "at_least": 7, "required": true}],
    })
    .to_string();
    let numbers = ["0", "1", "65535", "4294967295", "18446744073709551615"];
    let is_number =
        |at: &usize| text[..*at].ends_with(':') && text[*at..].starts_with(char::is_numeric);
    let places: Vec<usize> = (0..text.len()).filter(is_number).collect();
    let (mut rng, mut ran) = (Key::new(0).rng(), 0);
    for _ in 0..600 {
        let mut changed = text.clone();
        for at in places.iter().rev().filter(|_| rng.below(12) == 0).collect::<Vec<_>>() {
            let length = changed[*at..].find(|it: char| !it.is_numeric()).unwrap();
            let number: &&str = rng.pick(&numbers);
            changed.replace_range(*at..*at + length, number);
        }
        let Ok(deployment) = serde_json::from_str(&changed) else { continue };
        let subject: &dyn Subject = &shop();
        if let Ok(mut recipe) = draw_deployed(subject, &deployment, Variety::None, &quiet(), 0) {
            recipe.config.events_max = 2_000;
            ran += u32::from(run(subject, &recipe, Detail::Verdict).is_ok());
        }
    }
    assert!((100..590).contains(&ran), "{ran}");
}

#[test]
fn a_calm_deployment_has_no_random_faults() {
    let draw = |calm: bool| {
        let deployment = deployment(&json!({"calm": calm}));
        draw_deployed(&shop(), &deployment, Variety::Temper, &Config::standard(), 1).unwrap()
    };
    let (rough, calm) = (draw(false), draw(true));
    assert!(!rough.faults.is_empty() && rough.config.links.loss.0 > 0);
    assert!(calm.faults.is_empty() && calm.config.links.loss.0 == 0);
    assert_eq!(calm.config.links.latency, Config::standard().links.latency);
}
