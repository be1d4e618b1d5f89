//! Logs: compares every finding of their judge with its definition.

mod by_definition;

use std::collections::BTreeSet;

use splitbrain_core::{End, ProcessId, Rng, Stamp, Time};

use super::{Model, Outcome, Tally, below, number, without_bugs};
use crate::kafka::{Act, Recording, Start, Step, judge};

/// The one model of logs.
pub(super) const MODELS: &[Model] = &[Model { name: "kafka", run }];

fn run(rng: &mut Rng, count: u64) -> Outcome {
    let mut tally = Tally::default();
    for number in 0..count {
        let recording = random(rng);
        let expected = without_bugs(|| by_definition::found(&recording));
        let verdict = judge(&recording);
        let found: BTreeSet<&str> = verdict.findings.iter().map(|it| &*it.id).collect();
        if found != expected {
            let steps = &recording.steps;
            return Err(format!(
                "history {number}: found {found:?}, expected {expected:?}: {steps:?}"
            ));
        }
        tally.histories += 1;
        tally.invalid += u64::from(!expected.is_empty());
    }
    Ok(tally)
}

/// A history of logs as clients of a real server would see it, now and then with a wrong answer.
fn random(rng: &mut Rng) -> Recording {
    let mut logs: [Vec<(u64, u32)>; 2] = [Vec::new(), Vec::new()];
    let wrong = rng.below(4);
    let ours = rng.below(2) == 0;
    let steps = (0..3 + number(below(rng, 10))).map(|at| {
        let end = match rng.below(8) {
            0 => End::Failed,
            1 => End::Unknown,
            _ => End::Ok,
        };
        let count = if rng.below(4) == 0 { 2 } else { 1 };
        let order = |rng: &mut Rng| at * 2 + 1 + 2 * number(below(rng, 3));
        let stamp = |order| Stamp { order, at: Time::from_nanos(u64::from(order)) };
        Step {
            process: ProcessId(number(below(rng, 3))),
            node: None,
            invoked: stamp(at * 2),
            completed: (rng.below(12) > 0).then(|| stamp(order(rng))),
            end,
            last: at > 5 && rng.below(2) == 0,
            acts: (0..count).map(|_| random_act(rng, &mut logs, end, ours, wrong)).collect(),
        }
    });
    Recording { steps: steps.collect(), ..Recording::default() }
}

fn random_act(
    rng: &mut Rng,
    logs: &mut [Vec<(u64, u32)>; 2],
    end: End,
    ours: bool,
    wrong: u64,
) -> Act {
    let log = u32::from(rng.below(4) == 0);
    let entries = &mut logs[log as usize];
    let spoil = |rng: &mut Rng| rng.below(12) < wrong;
    match rng.below(12) {
        0..5 => {
            let messages = if spoil(rng) { 3 } else { 40 };
            let message = number(below(rng, messages));
            let mut offset = entries.last().map_or(0, |last| last.0 + rng.between(1, 2));
            if spoil(rng) {
                offset = rng.below(5);
            }
            if end != End::Failed || spoil(rng) {
                entries.push((offset, message));
            }
            let known = end == End::Ok || rng.below(3) == 0;
            Act::Send { log, message, offset: known.then_some(offset) }
        }
        5 => Act::Commit { log, offset: rng.below(4) },
        6 => {
            let most = if spoil(rng) { 6 } else { 1 };
            Act::Committed { log, offset: rng.below(most) }
        }
        7 if !ours => Act::Assign { logs: vec![log] },
        _ => {
            let from = rng.below(4);
            let mut shown: Vec<(u64, u32)> =
                entries.iter().filter(|it| it.0 >= from).copied().collect();
            shown.truncate(below(rng, 6));
            if spoil(rng) && !shown.is_empty() {
                let at = below(rng, shown.len());
                match rng.below(4) {
                    0 => _ = shown.remove(at),
                    1 => shown.push(shown[at]),
                    2 => shown[at].1 = number(below(rng, 9)),
                    _ => shown.swap(0, at),
                }
            }
            let start = if ours { Start::At(from) } else { Start::Position };
            Act::Poll { log, start, shown }
        }
    }
}
