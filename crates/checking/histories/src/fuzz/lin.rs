//! Linearizability: compares the judge with a test that tries every order of the operations.
//!
//! The comparison covers both searches, the algorithms that need no search, and [`Online`], which
//! judges a history while it is being recorded. It also covers what they report: the first return
//! after which no order of the operations is possible, the orders that explain valid histories, and
//! the minimal sets of operations that show an error. A refutation must never come before the first
//! failing return.

use splitbrain_core::Rng;

use super::by_force::{first_failure, linearizable, until, wrong_order};
use super::objects::{Draws, Subject, Values};
use super::{Model, Numbered, Outcome, Tally, without_bugs};
use crate::Budget;
use crate::linearizability::minimal::{Hold, minimal};
use crate::linearizability::{
    Answer, Entry, Failure, Online, Recorded, explore, search, search_in_depth,
};
use crate::spec::{
    Bag, Counter, KeyValue, Keyed, Lock, Log, MultiRegister, Mutex, Queue, Register, Set, Spec,
    Stack,
};

/// The models of linearizability.
pub(super) const MODELS: &[Model] = &[
    Model { name: "lin-register", run: run::<Register> },
    Model { name: "lin-store", run: run::<Keyed<Register>> },
    Model { name: "lin-key-value", run: run::<KeyValue> },
    Model { name: "lin-multi-register", run: run::<MultiRegister> },
    Model { name: "lin-set", run: run::<Set> },
    Model { name: "lin-counter", run: run::<Counter> },
    Model { name: "lin-queue", run: run::<Queue> },
    Model { name: "lin-bag", run: run::<Bag> },
    Model { name: "lin-stack", run: run::<Stack> },
    Model { name: "lin-mutex", run: run::<Mutex> },
    Model { name: "lin-lock", run: run::<Lock> },
    Model { name: "lin-log", run: run::<Log> },
    Model { name: "refute-register", run: refute::<Register> },
    Model { name: "refute-key-value", run: refute::<KeyValue> },
    Model { name: "refute-multi-register", run: refute::<MultiRegister> },
    Model { name: "refute-set", run: refute::<Set> },
    Model { name: "refute-counter", run: refute::<Counter> },
    Model { name: "refute-queue", run: refute::<Queue> },
    Model { name: "refute-bag", run: refute::<Bag> },
    Model { name: "refute-stack", run: refute::<Stack> },
    Model { name: "refute-mutex", run: refute::<Mutex> },
    Model { name: "refute-lock", run: refute::<Lock> },
    Model { name: "refute-log", run: refute::<Log> },
];

fn run<S: Subject>(rng: &mut Rng, count: u64) -> Outcome {
    let spec = S::default();
    let mut tally = Tally::default();
    for number in 0..count {
        let history = without_bugs(|| random(&spec, rng, 7));
        let wrong = compare(&spec, &history, number, &mut tally);
        if let Some(wrong) = wrong {
            return Err(format!("history {number}: {wrong}: {history:?}"));
        }
    }
    Ok(tally)
}

/// Compares refutations with the search, on histories that are too long to try every order. The
/// tally counts the refuted histories as fast.
fn refute<S: Subject>(rng: &mut Rng, count: u64) -> Outcome {
    let spec = S::default();
    let mut tally = Tally::default();
    for number in 0..count {
        let history = without_bugs(|| random(&spec, rng, 14));
        let failure = match without_bugs(|| search(&spec, &history, Budget::default()).answer) {
            Answer::Linearizable => None,
            Answer::NotLinearizable { at } => Some(at),
            Answer::Unknown(_) => continue,
        };
        tally.histories += 1;
        tally.invalid += u64::from(failure.is_some());
        tally.fast += u64::from(spec.refute(&history).is_some());
        if let Some(wrong) = wrongly_refuted(&spec, &history, failure) {
            return Err(format!("history {number}: {wrong}: {history:?}"));
        }
    }
    Ok(tally)
}

/// The state of a client.
#[derive(Clone, Copy)]
enum Client {
    Idle,
    /// It has sent a request.
    Asked(usize),
    /// Its request has taken effect.
    Served(usize),
}

/// A history as the clients of a real object would see it, now and then with a wrong answer. It
/// has at most `most` operations.
fn random<S: Subject>(spec: &S, rng: &mut Rng, most: u64) -> Vec<Entry<S::Call>> {
    let clients = usize::try_from(rng.between(2, 4)).unwrap_or(2);
    let count = usize::try_from(rng.between(3, most)).unwrap_or(3);
    let values = match rng.below(2) {
        0 => Values::Unique,
        _ => Values::Few(rng.between(2, 4)),
    };
    let wrong = rng.below(3) * 8;
    let mut draws = Draws { rng, values, written: 0 };
    let mut states = vec![spec.initial(); 2];
    let mut history: Vec<Entry<S::Call>> = Vec::new();
    let mut doing = vec![Client::Idle; clients];
    let mut place = 0;
    while history.len() < count || doing.iter().any(|it| !matches!(it, Client::Idle)) {
        let client = usize::try_from(draws.rng.below(clients as u64)).unwrap_or(0);
        place += 1;
        doing[client] = match doing[client] {
            Client::Idle if history.len() == count => Client::Idle,
            Client::Idle => {
                let call = S::ask(&mut draws);
                history.push(Entry { call, invoked: place, returned: None });
                Client::Asked(history.len() - 1)
            }
            // Now and then a request is lost on the way.
            Client::Asked(at) if draws.rng.below(16) == 0 => {
                let call = history[at].call.clone();
                history[at].call = S::lose(call);
                Client::Idle
            }
            Client::Asked(at) => {
                let state = &mut states[usize::from(spec.part(&history[at].call) == Some(1))];
                let mut call = S::answer(state, history[at].call.clone());
                if let Some(next) = spec.step(state, &call).into_iter().next() {
                    *state = next;
                }
                if draws.rng.below(100) < wrong {
                    call = S::spoil(&mut draws, call);
                }
                history[at].call = call;
                Client::Served(at)
            }
            Client::Served(at) => {
                if draws.rng.below(5) == 0 {
                    history[at].call = S::lose(history[at].call.clone());
                } else {
                    history[at].returned = Some(place);
                }
                Client::Idle
            }
        };
    }
    history
}

/// The first disagreement between two algorithms, in words.
fn compare<S: Subject>(
    spec: &S,
    history: &[Entry<S::Call>],
    number: u64,
    tally: &mut Tally,
) -> Option<String> {
    let failure = without_bugs(|| by_parts(spec, history));
    let expected = match failure {
        None => Answer::Linearizable,
        Some(at) => Answer::NotLinearizable { at },
    };
    tally.histories += 1;
    tally.invalid += u64::from(failure.is_some());
    let budget = Budget::default();
    let judged = search(spec, history, budget).answer;
    if judged != expected {
        return Some(format!("expected {expected:?}, but the checker returned {judged:?}"));
    }
    // The following algorithms judge only one part of an object, such as one key of a store. So a
    // history of several parts is not compared further.
    let first = spec.part(&history[0].call);
    if first.is_some() && history.iter().any(|entry| spec.part(&entry.call) != first) {
        return None;
    }
    for (way, found) in [
        ("in breadth", explore(spec, history, budget, Recorded::Yes)),
        ("in depth", search_in_depth(spec, history, budget, Recorded::Yes)),
    ] {
        if found.answer != expected {
            return Some(format!("{way}: expected {expected:?}, got {:?}", found.answer));
        }
        let wrong = || without_bugs(|| wrong_order(spec, history, &found.order));
        if let Some(wrong) = failure.is_none().then(wrong).flatten() {
            return Some(format!("{way}: {wrong}: {:?}", found.order));
        }
    }
    if let Some(decided) = spec.decide(history) {
        tally.fast += 1;
        if decided != expected {
            return Some(format!("expected {expected:?}, but the fast path returned {decided:?}"));
        }
        let order = spec.order(history).filter(|_| failure.is_none());
        if let Some(wrong) = order.and_then(|it| without_bugs(|| wrong_order(spec, history, &it))) {
            return Some(format!("fast path: {wrong}"));
        }
    }
    let misnamed = || failure.and_then(|at| wrongly_named(spec, history, at));
    if let Some(wrong) = wrongly_refuted(spec, history, failure).or_else(misnamed) {
        return Some(wrong);
    }
    let rarely = number.is_multiple_of(8);
    online(spec, history, failure).or_else(|| {
        failure.filter(|_| rarely).and_then(|at| {
            let holds = minimal(spec, history, at, budget)?;
            without_bugs(|| not_minimal(spec, history, &holds, history[at].returned?))
        })
    })
}

/// The entry with the first failing return in any part. A history that can't be split counts as one
/// part.
fn by_parts<S: Spec>(spec: &S, history: &[Entry<S::Call>]) -> Option<usize> {
    if history.iter().any(|entry| spec.part(&entry.call).is_none()) {
        return first_failure(spec, history);
    }
    let parts = history.iter().map(|entry| spec.part(&entry.call));
    let mut parts: Vec<_> = parts.collect();
    parts.sort_unstable();
    parts.dedup();
    let failures = parts.into_iter().filter_map(|part| {
        let index: Vec<usize> =
            (0..history.len()).filter(|at| spec.part(&history[*at].call) == part).collect();
        let entries: Vec<_> = index.iter().map(|at| history[*at].clone()).collect();
        first_failure(spec, &entries).map(|at| index[at])
    });
    failures.min_by_key(|at| history[*at].returned)
}

/// Checks [`Online`], the judge that works while a history is being recorded: in the end it must
/// give the same answer, and it must not report a failure too early.
fn online<S: Subject>(
    spec: &S,
    history: &[Entry<S::Call>],
    failure: Option<usize>,
) -> Option<String> {
    let mut events: Vec<(u32, bool, usize)> = Vec::new();
    for (number, entry) in history.iter().enumerate() {
        events.push((entry.invoked, false, number));
        events.extend(entry.returned.map(|place| (place, true, number)));
    }
    events.sort_unstable();
    let mut judge = Online::new(spec, Budget::default());
    let mut handles = vec![None; history.len()];
    let mut numbers = Vec::new();
    let mut said = Answer::Linearizable;
    for (place, returns, number) in events {
        let call = &history[number].call;
        if !returns {
            handles[number] = Some(judge.invoke(Some(S::lose(call.clone()))));
            numbers.push(number);
            continue;
        }
        said = judge.answer(handles[number]?, call.clone());
        let after_failure = failure.is_some_and(|at| history[at].returned <= Some(place));
        if said != Answer::Linearizable && !after_failure {
            return Some(format!(
                "the online checker returned {said:?} at event {place}, before any violation"
            ));
        }
    }
    for (number, entry) in history.iter().enumerate() {
        if entry.returned.is_none() {
            said = judge.lose(handles[number]?);
        }
    }
    match (said, failure) {
        (Answer::Linearizable, None) => None,
        // The complete history may show an earlier failure, because it includes the later answers.
        (Answer::NotLinearizable { at }, Some(first))
            if history[*numbers.get(at)?].returned >= history[first].returned =>
        {
            None
        }
        _ => Some(format!(
            "the online checker returned {said:?}, but the first violation is {failure:?}"
        )),
    }
}

/// Checks that a refutation is a proof, and that [`Spec::holds`] is right.
fn wrongly_refuted<S: Spec>(
    spec: &S,
    history: &[Entry<S::Call>],
    failure: Option<usize>,
) -> Option<String> {
    if let Some(holds) = spec.holds(history).filter(|holds| *holds != failure.is_none()) {
        return Some(format!("the first violation is {failure:?}, but `holds` returned {holds}"));
    }
    let at = spec.refute(history)?.at;
    let is_proof = failure.is_some_and(|first| history[first].returned <= history[at].returned);
    (!is_proof).then(|| {
        format!("the first violation is {failure:?}, but the checker blamed operation {at}")
    })
}

/// Checks a failure that [`Spec::at_sight`] has named: the operations that it shows must prove the
/// failure by themselves.
fn wrongly_named<S: Spec>(spec: &S, history: &[Entry<S::Call>], at: usize) -> Option<String> {
    let failure = Failure { entries: history, held: &[], at, part: "", words: &Numbered };
    let named = spec.at_sight(&failure)?;
    let hold = |entry: &usize| if named.shown.contains(entry) { Hold::Whole } else { Hold::Free };
    let holds: Vec<Hold> = (0..history.len()).map(|entry| hold(&entry)).collect();
    let freed = without_bugs(|| linearizable(spec, &freed(spec, history, &holds, u32::MAX)));
    freed.then(|| format!("{named:?} does not prove a violation"))
}

/// The history up to `end`, but the time of each entry has only the constraint in `holds`. For
/// example, an entry with `Hold::Begun` keeps its request and loses its return.
fn freed<S: Spec>(
    spec: &S,
    history: &[Entry<S::Call>],
    holds: &[Hold],
    end: u32,
) -> Vec<Entry<S::Call>> {
    let begun = until(history, end);
    let mut entries = Vec::new();
    let of = history.iter().zip(holds).filter(|(entry, _)| entry.invoked <= end);
    for (entry, (_, hold)) in begun.iter().zip(of) {
        match hold {
            Hold::Free if spec.is_pure(&entry.call) => (),
            Hold::Free => entries.push(Entry { invoked: 0, returned: None, ..entry.clone() }),
            Hold::Begun => entries.push(Entry { returned: None, ..entry.clone() }),
            Hold::Whole => entries.push(entry.clone()),
        }
    }
    entries
}

/// Checks that the constraints in `holds` are enough to show the failure, and that none of them can
/// be left out.
fn not_minimal<S: Spec>(
    spec: &S,
    history: &[Entry<S::Call>],
    holds: &[Hold],
    end: u32,
) -> Option<String> {
    let freed = |holds: &[Hold]| freed(spec, history, holds, end);
    if linearizable(spec, &freed(holds)) {
        return Some(format!(
            "the counterexample's timing constraints do not prove a violation: {holds:?}"
        ));
    }
    for index in (0..history.len()).filter(|index| holds[*index] != Hold::Free) {
        let mut fewer = holds.to_vec();
        fewer[index] = Hold::Free;
        if !linearizable(spec, &freed(&fewer)) {
            return Some(format!(
                "the counterexample is not minimal; operation {index} is redundant: {holds:?}"
            ));
        }
    }
    None
}
