//! Real Erlang/OTP runs the inputs of the task, and the judge checks what it has done.
//!
//! RULES       OTP reads the real clock. So a life is judged with the seconds in which its
//!             incidents really happened, up to the first one during which the second changed.

#![expect(dead_code, unreachable_pub, reason = "the judge is not public, so it is included")]
#![expect(clippy::unwrap_used, reason = "a test that fails says where")]

#[path = "../src/supervisor/judge.rs"]
mod judge;
#[path = "../src/supervisor/life.rs"]
mod life;
#[path = "../src/supervisor/model.rs"]
mod model;
#[path = "../src/supervisor/spec.rs"]
mod spec;

use std::io::Write;
use std::process::{Command, Stdio};

use splitbrain::task::Draw;

use judge::check;
use life::{Action, Incident, Life};
use spec::{Restart, Spec, Strategy};

/// Later incidents are moved to this second, so that the test is short.
const SECOND_MAX: u64 = 3;

/// A life as it happened, and what OTP did in it.
type Record = (Life, Vec<Vec<Action>>);
/// A change of the settings that the judge must notice.
type Change = (&'static str, fn(&mut Spec));

const CHANGES: [Change; 9] = [
    ("one_for_one", |spec| spec.strategy = Strategy::OneForOne),
    ("one_for_all", |spec| spec.strategy = Strategy::OneForAll),
    ("rest_for_one", |spec| spec.strategy = Strategy::RestForOne),
    ("permanent", |spec| spec.children.fill(Restart::Permanent)),
    ("transient", |spec| spec.children.fill(Restart::Transient)),
    ("temporary", |spec| spec.children.fill(Restart::Temporary)),
    ("a higher intensity", |spec| spec.intensity += 1),
    ("a longer period", |spec| spec.period += 1),
    ("a shorter period", |spec| spec.period -= 1),
];

#[test]
#[expect(clippy::print_stderr, reason = "the test says what it has compared")]
fn the_judge_accepts_otp_only_with_the_same_settings() {
    crate::programs::require("escript");
    let draws = (0..450).map(Draw::usual).chain((0..150).map(Draw::varied));
    let lives: Vec<Life> = draws.map(Life::draw).collect();
    let mut unnoticed = CHANGES.to_vec();
    // If the machine stands still, no incident may fall on the edge of a period. Only that is a
    // reason for another round: a single refusal of OTP fails the test.
    for _ in 0..5 {
        let records = run(&lives);
        for (life, done) in &records {
            assert_eq!(check(life, done), None, "{life:?}\n{done:?}");
        }
        let actions = records.iter().flat_map(|(_, done)| done).flatten().count();
        eprintln!("accepted: {} supervisors, {actions} actions", records.len());
        unnoticed.retain(|(name, change)| {
            let refused = records.iter().filter(|record| is_refused(record, *change)).count();
            eprintln!("refused if the input has {name}: {refused}");
            refused == 0
        });
        if unnoticed.is_empty() {
            return;
        }
    }
    panic!("the judge does not notice {unnoticed:?}");
}

fn is_refused((life, done): &Record, change: fn(&mut Spec)) -> bool {
    let mut other = life.clone();
    change(&mut other.spec);
    check(&other, done).is_some()
}

fn run(lives: &[Life]) -> Vec<Record> {
    let mut otp = Command::new("escript")
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/otp.escript"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let terms: Vec<String> = lives.iter().map(term).collect();
    writeln!(otp.stdin.take().unwrap(), "[{}].", terms.join(",\n")).unwrap();
    let output = otp.wait_with_output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success() && text.lines().count() == lives.len(), "{text}");
    lives.iter().zip(text.lines()).map(|(life, line)| record(life, line)).collect()
}

/// A life in Erlang's syntax.
fn term(life: &Life) -> String {
    let Spec { strategy, children, intensity, period } = &life.spec;
    let strategy = format!("{strategy:?}").replace("For", "_for_");
    let incident =
        |it: &Incident| (it.second.min(SECOND_MAX), it.exits.clone(), it.failing.clone());
    let incidents: Vec<_> = life.incidents.iter().take(48).map(incident).collect();
    let tuple = format!("({strategy}, {intensity}, {period}, {children:?}, {incidents:?})");
    tuple.to_lowercase().replace('(', "{").replace(')', "}")
}

fn record(life: &Life, line: &str) -> Record {
    let steps: Vec<(u64, Vec<(&str, usize)>)> = serde_json::from_str(line).unwrap();
    let timed =
        |(it, (second, _)): (&Incident, &(u64, _))| Incident { second: *second, ..it.clone() };
    let incidents = life.incidents.iter().zip(&steps[1..]).map(timed).collect();
    let action = |&(verb, child): &(&str, usize)| match verb {
        "start" => Action::Start(child),
        "fail" => Action::FailedStart(child),
        "stop" => Action::Stop(child),
        "give_up" => Action::GiveUp,
        other => panic!("{other} is no action"),
    };
    let done = steps.iter().map(|(_, actions)| actions.iter().map(action).collect()).collect();
    (Life { spec: life.spec.clone(), incidents }, done)
}
