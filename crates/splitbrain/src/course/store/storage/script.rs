//! The input of a storage step: the calls of a log before its first crash.

use splitbrain_core::{Key, Rng};
use splitbrain_search::task::Draw;

const WORDS: [&str; 12] =
    ["ant", "bear", "camel", "dog", "eel", "falcon", "goat", "hen", "ibis", "jay", "koala", "lynx"];
/// Records that a format may take for its own bytes.
const ODD: [&[u8]; 6] = [b"", b"a\nb", &[0; 24], &[0xFF; 9], b"\0", b"\x01\0\0\0x,\r\n"];
/// More bytes than 16 bits can count.
const LARGE: usize = 66_000;

/// Each step has the faults of those before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    Log,
    Damage,
    Compaction,
}

impl Step {
    /// So many consecutive seeds have each fixed case once, wherever a salt lets them begin. The
    /// step has at least as many.
    const fn period(self, is_varied: bool) -> u64 {
        match (self, is_varied) {
            (Self::Log, true) => 48,
            (Self::Log, false) | (Self::Damage, true) => 24,
            (Self::Damage, false) => 16,
            (Self::Compaction, _) => 10,
        }
    }
}

/// A call of an open log.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Call {
    Append(Vec<u8>),
    /// Appends the bytes of the log's own files, as a client does that stores a backup.
    AppendCopy,
    Sync,
    Replace(Vec<Vec<u8>>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// No second crash is tried. Shrinking prefers this to fewer calls.
    OneCrash,
    /// All crashes are tried.
    Crashes,
    /// Operations of the folder fail, too.
    Errors,
    /// A record is large, so few crashes are tried.
    Size,
    /// Costs are counted, and the only crash is at the end.
    Costs,
}

#[derive(Clone)]
pub(crate) struct Script {
    pub(super) calls: Vec<Call>,
    pub(super) purpose: Purpose,
    pub(super) key: Key,
}

impl Script {
    pub(super) fn draw(step: Step, draw: Draw) -> Self {
        let word = |at: usize| WORDS[at].as_bytes().to_vec();
        let append = |at| Call::Append(word(at));
        let odd = |at: usize| Call::Append(ODD[at].to_vec());
        let last = |new| if step == Step::Compaction { Call::Replace(new) } else { Call::Sync };
        let usual = if draw.is_varied { Purpose::Errors } else { Purpose::Crashes };
        // The cases that every log must meet do not depend on chance.
        let case = draw.seed % step.period(draw.is_varied);
        let (purpose, calls) = match (case, draw.is_varied) {
            (0, false) => {
                let new = vec![word(3), word(4)];
                (usual, vec![append(0), Call::Sync, append(1), append(2), last(new)])
            }
            (1, false) => (usual, vec![odd(0), odd(1), Call::Sync, odd(3), last(Vec::new())]),
            (2, false) => {
                let large: Vec<u8> = (0..=u8::MAX).cycle().take(LARGE).collect();
                let new = vec![large[1..].to_vec(), Vec::new()];
                (Purpose::Size, vec![Call::Append(large), last(new), append(0), Call::Sync])
            }
            (3, false) => (Purpose::Costs, measured(step)),
            // A batch follows a `replace` that has made the log shorter, or longer.
            (4 | 5, false) => {
                let new = if case == 4 { Vec::new() } else { (4..8).map(word).collect() };
                let before = [append(0), append(1), Call::Sync, last(new)];
                (usual, [&before[..], &[append(2), append(3), Call::Sync]].concat())
            }
            (0, true) => (usual, vec![append(0), Call::Sync, Call::AppendCopy]),
            (1, true) => (usual, vec![odd(2), odd(2), last(vec![word(0), word(0)])]),
            _ => (usual, random(step, &mut draw.key.rng())),
        };
        Self { calls, purpose, key: draw.key }
    }

    /// One crash less, one call less, or one call with less in it.
    pub(super) fn smaller(&self) -> Vec<Self> {
        if self.purpose == Purpose::Costs {
            return Vec::new();
        }
        let with = |at: usize, call: Option<Call>| {
            let mut script = self.clone();
            script.calls.splice(at..=at, call);
            script
        };
        let halved = self.calls.iter().enumerate().filter_map(|(at, call)| {
            let half = match call {
                Call::Append(all) if all.len() > 8 => Call::Append(all[..all.len() / 2].to_vec()),
                Call::Replace(all) if all.len() > 1 => Call::Replace(all[1..].to_vec()),
                _ => return None,
            };
            Some(with(at, Some(half)))
        });
        let once = matches!(self.purpose, Purpose::Crashes | Purpose::Errors)
            .then(|| Self { purpose: Purpose::OneCrash, ..self.clone() });
        let fewer = (0..self.calls.len()).rev().map(|at| with(at, None));
        once.into_iter().chain(fewer).chain(halved).collect()
    }
}

fn random(step: Step, rng: &mut Rng) -> Vec<Call> {
    let mut words = WORDS.iter().cycle();
    let mut record = |rng: &mut Rng| match words.next() {
        Some(word) if rng.below(4) > 0 => word.as_bytes().to_vec(),
        _ => rng.pick(&ODD).to_vec(),
    };
    let mut calls = Vec::new();
    for _ in 0..2 {
        for _ in 0..rng.between(1, 2) {
            calls.push(Call::Append(record(rng)));
        }
        calls.extend((0..*rng.pick(&[0, 1, 1, 2])).map(|_| Call::Sync));
        if step == Step::Compaction {
            calls.push(Call::Replace((0..rng.below(3)).map(|_| record(rng)).collect()));
        }
    }
    calls
}

/// Twelve rounds, so that the number of a segment gets a second digit.
fn measured(step: Step) -> Vec<Call> {
    let mut calls = Vec::new();
    for round in 0..12 {
        let records =
            |kind| (0..10).map(move |at| format!("{kind}{round:2}{at} ").repeat(20).into());
        calls.extend(records('a').map(Call::Append));
        calls.push(Call::Sync);
        if step == Step::Compaction {
            calls.push(Call::Replace(records('r').collect()));
        }
    }
    calls
}
