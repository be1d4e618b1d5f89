//! Measures what one plain error costs: reads and judges a valid history of each data type, and the
//! same history with one wrong answer.
//!
//! Prints a line of JSON for each pair. `--quick` measures each history twice, and `--only NAME`
//! selects a data type.
#![expect(clippy::disallowed_methods, reason = "it measures; no verdict depends on it")]
#![expect(clippy::print_stdout, reason = "it is a program")]

#[path = "../tests/store/mod.rs"]
mod store;

use std::time::{Duration, Instant};

use splitbrain_core::{Validity, Verdict};
use splitbrain_histories::Budget;
use splitbrain_histories::object::{OBJECTS, Object};

use store::{Flaw, Plan, judge, records};

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let times = if arguments.iter().any(|it| it == "--quick") { 2 } else { 7 };
    let only = arguments.iter().skip_while(|it| *it != "--only").nth(1);
    for object in OBJECTS.iter().filter(|object| only.is_none_or(|name| name == object.name)) {
        for case @ Case { plan, model, flaws, .. } in cases(object) {
            let (valid, right) = measure(case, Flaw::None, times);
            assert!(right.validity() != Validity::Invalid, "{plan:?}: {right:?}");
            for flaw in flaws {
                let (invalid, wrong) = measure(case, *flaw, times);
                // Many data types and models allow a stale answer.
                if wrong.findings.is_empty() && wrong.validity() == right.validity() {
                    continue;
                }
                let finding = wrong.findings.first().map_or("none", |finding| &finding.id);
                println!(
                    "{{\"bench\":\"errors\",\"type\":\"{}\",\"model\":\"{model}\",\"operations\":{},\
                     \"error\":\"{flaw:?}\",\"without\":\"{}\",\"finding\":\"{finding}\",\
                     \"without_us\":{},\"with_us\":{},\"percent\":{}}}",
                    plan.object,
                    plan.operations,
                    right.validity(),
                    valid.as_micros(),
                    invalid.as_micros(),
                    invalid.as_nanos() * 100 / valid.as_nanos().max(1)
                );
            }
        }
    }
}

/// A valid history, and how it is judged.
#[derive(Clone, Copy, Debug)]
struct Case {
    plan: Plan,
    model: &'static str,
    states: u64,
    flaws: &'static [Flaw],
}

fn cases(object: &Object) -> Vec<Case> {
    let plan = Plan { timeouts: 2, ..Plan::new(object.name, 3_000) };
    let flaws = &[Flaw::Phantom, Flaw::Stale];
    let case = Case { plan, model: "", states: Budget::DEFAULT.states, flaws };
    let of = |plan| Case { plan, ..case };
    match object.name {
        "register" => object.models().into_iter().map(|model| Case { model, ..case }).collect(),
        "cas-register" => vec![of(Plan { values: Some(5), ..plan })],
        "counter" => vec![of(Plan { clients: 40, ..plan })],
        "list-append" | "rw-register" => {
            let long = of(Plan { operations: 15_000, ..plan });
            let weak = |model| Case { model, flaws: &[Flaw::Phantom], ..long };
            let sessions = Case { model: "strong-session-serializable", ..long };
            let longer = of(Plan { operations: 50_000, ..plan });
            vec![long, longer, sessions, weak("snapshot-isolation"), weak("read-committed")]
        }
        // After a timeout, nobody knows who holds the lock.
        "mutex" | "lock" => vec![of(Plan { timeouts: 0, ..plan })],
        // With timeouts, the search does not decide the valid history. A small budget ends it.
        "multi-register" | "key-value" | "set" | "queue" | "unordered-queue" | "stack" | "log" => {
            let easy = of(Plan { clients: 3, timeouts: 0, ..plan });
            vec![easy, Case { states: 100_000, ..case }]
        }
        "chat" | "ledger" => vec![of(Plan { operations: 1_000, ..plan })],
        _ => vec![case],
    }
}

/// Returns the shortest time to read and judge a history, and the verdict.
fn measure(case: Case, flaw: Flaw, times: u32) -> (Duration, Verdict) {
    let text = Plan { flaw, ..case.plan }.text();
    let budget = Budget { states: case.states, ..Budget::default() };
    let once = || {
        let begun = Instant::now();
        let verdict = judge(case.plan.object, case.model, &records(&text), budget);
        (begun.elapsed(), verdict)
    };
    let (mut least, verdict) = once();
    for _ in 1..times {
        if least < Duration::from_millis(500) {
            least = least.min(once().0);
        }
    }
    (least, verdict)
}
