//! What `--inject` accepts, and how it explains what it rejects.

use splitbrain_core::Rng;
use splitbrain_stack_model::config::parse;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget};
use splitbrain_stack_run::check::fixture::assert_says;

use super::*;

const FILE: &str = "
    machines.db = { run = 'x {data}', copies = 3 }
    machines.app = 'x {db}'
    machines.cache = { run = 'x', survives = ['delay'] }
    clients.client = { run = 'x {app}', copies = 2 }
    checks.rows = { run = 'x' }
    test.longest-fault = '5s'
";

/// Resolves faults that are separated by semicolons.
fn read(texts: &str, is_real: bool) -> anyhow::Result<Vec<Fault>> {
    let faults = texts.split(';').map(|text| parse_injection(text, is_real));
    let faults: Vec<_> = faults.collect::<Result<_, _>>()?;
    resolve(&parse(FILE).unwrap(), &faults, is_real)
}

#[test]
fn a_single_instance_means_the_same_in_both_engines() {
    for kind in "kill crash pause restart cut partition delay failover region-outage".split(' ') {
        for is_real in [false, true] {
            let faults = read(&format!("at=1.5 for=200ms {kind} db-2"), is_real).unwrap();
            assert_eq!(faults, [Fault::injected(kind.parse().unwrap(), "db-2", 1_500, 200)]);
        }
    }
}

#[test]
fn every_kind_is_stored_under_its_name() {
    for kind in FaultKind::ALL {
        assert_eq!(serde_json::json!(kind), kind.name());
    }
}

#[test]
fn groups_name_machines_instances_and_clients() {
    let list = |names: &str| Vec::from_iter(names.split_whitespace().map(String::from));
    let links =
        |from, to, both_ways| FaultTarget::Between { from: list(from), to: list(to), both_ways };
    for (text, target) in [
        ("cut between db-1,client-1 and db-2, app", links("db-1 client-1", "db-2 app", true)),
        ("delay from client to db", links("client", "db", false)),
        ("partition db-1,app", links("db-1 app", "", true)),
        ("power-cut db", FaultTarget::Group(list("db"))),
        ("pause db-1,app", FaultTarget::Group(list("db-1 app"))),
        ("crash app,app", FaultTarget::Machine("app".into())),
        ("restart db", FaultTarget::Machine("db".into())),
    ] {
        assert_eq!(read(&format!("{text} for=2 at=1"), false).unwrap()[0].target, target);
    }
    assert_eq!(read("at=1 for=2 clock-jump app by=-2m", false).unwrap()[0].jump_ms, -120_000);
}

#[test]
fn mistakes_are_explained() {
    for (text, expected) in [
        ("", "expected a fault such as"),
        ("for=1 crash db", "such as at=1"),
        ("at=1 crash db", "such as for=2"),
        ("at=1 restart db", ""),
        ("at=1 fro=1 crash db", "unknown setting \"fro\""),
        ("at=-1 for=1 crash db", "invalid time \"-1\""),
        ("at=1 for=101h crash db", "at most 100 hours"),
        ("at=1000 for=4000 crash db", "within an hour"),
        ("at=1 for=1 crash db at=3 for=1 crash app", "its own --inject"),
        ("at=1 for=1 crsh db", "did you mean \"crash\"?"),
        ("at=1 for=1 reset db", "use --faults reset"),
        ("at=1 for=1 crash db1", "did you mean db-1?"),
        ("at=1 for=1 crash db app", "separated by commas"),
        ("at=1 for=1 crash db,", "extra comma"),
        ("at=1 for=1 crash client-1", "is a client"),
        ("at=1 for=1 crash db by=1", "only clock-jump"),
        ("at=1 for=1 cut check-rows", "unknown machine"),
        ("at=1 for=1 cut from db to ap", "did you mean app?"),
        ("at=1 for=1 cut db-1 from db-2", "partition between db-1 and"),
        ("at=1 for=1 cut between db-2 and db", "did you mean db-1,db-3 for"),
        ("at=1 for=1 cut between db and db", "two different groups"),
        ("at=1 for=1 restart db,app", "expected one machine"),
        ("at=1 for=1 disk-full db", "such as db-1"),
        ("at=1 for=1 disk-full app", "no disk to fill"),
        ("at=1 for=1 disk-full db-1; at=2 for=1 disk-full db-1", "leave a gap"),
        ("at=1 for=1 disk-full db-1; at=3 for=1 disk-full db-1; at=1 for=1 disk-full db-2", ""),
        ("at=1 for=1 clock-jump app", "by=-90"),
        ("at=1 for=1 clock-jump app by=1000h", "24 days"),
    ] {
        let error = read(text, false).err().map(|it| it.to_string());
        assert_says(text, &error.unwrap_or_default(), expected);
    }
    let error = read("at=1 for=1 power-cut db", true).unwrap_err();
    assert_says("chaos", &error.to_string(), "only works in 'splitbrain sim'");
}

#[test]
fn conflicts_with_the_file_are_pointed_out() {
    for (text, expected) in [
        ("for=5 power-cut db", ""),
        ("for=6 crash db", "longer than `longest-fault`"),
        ("for=1 crash app,cache", "overrides `survives` for cache"),
        ("for=1 partition app", "skips the links to cache"),
        ("for=1 partition between app and db", ""),
        ("for=1 power-cut db,app", "not used by app"),
    ] {
        let faults = read(&format!("at=1 {text}"), false).unwrap();
        assert_says(text, &caveats(&parse(FILE).unwrap(), &faults[0]).concat(), expected);
    }
}

#[test]
fn any_text_is_rejected_or_survives_a_round_trip() {
    let times = ["0", "10", "0.05", "1.5", "250ms", "2m", "100h", "1e30", "-1"];
    let names = ["db", "db-1", "db-2,app", "client, db-3", "and", "é"];
    let (system, mut accepted) = (parse(FILE).unwrap(), 0);
    for seed in 0..20_000 {
        let rng = &mut Rng::new(seed);
        let [at, duration, by] = [(); 3].map(|()| *rng.pick(&times));
        let [a, b] = [(); 2].map(|()| *rng.pick(&names));
        let targets = [
            a.into(),
            format!("between {a} and {b}"),
            format!("from {a} to {b}"),
            format!("{a} by={by}"),
        ];
        let (kind, target) = (rng.pick(&FaultKind::ALL).name(), rng.pick(&targets));
        let mut letters = Vec::from_iter(format!("at={at} for={duration} {kind} {target}").chars());
        for _ in 0..rng.below(3) {
            let index = usize::try_from(rng.below(letters.len() as u64)).unwrap();
            letters[index] = *rng.pick(&[' ', ',', '=', '-', '9', '.', '\n', '→']);
        }
        let text = String::from_iter(letters);
        let Ok(fault) = parse_injection(&text, false) else { continue };
        assert_eq!(parse_injection(&describe(&fault), false).unwrap(), fault, "{text:?}");
        for fault in resolve(&system, &[fault], false).unwrap_or_default() {
            let [from, to] = groups(&system, &fault);
            assert!(from.is_disjoint(&to), "{text:?}");
            assert_eq!(from.is_empty(), fault.kind == FaultKind::RegionOutage, "{text:?}");
            accepted += 1;
        }
    }
    assert!(accepted > 100, "{accepted}");
}
