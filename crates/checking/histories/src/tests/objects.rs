//! Histories of objects, and the verdicts that their judge must give.

use splitbrain_core::{Proof, Validity, Verdict};

use crate::Budget;
use crate::fuzz::Numbered;
use crate::linearizability::{Asked, Entry, judge_object};
use crate::spec::{
    Bag, KeyValue, KeyValueCall, Keyed, KeyedCall, Lock, LockCall, Log, LogCall, Mutex, MutexCall,
    Queue, QueueCall, Register, RegisterCall, Set, SetCall, Spec, Stack, StackCall,
};

fn judge<S: Spec>(spec: &S, history: &[Entry<S::Call>], asked: Asked) -> Verdict {
    judge_object(spec, history, &Numbered, Budget::default(), asked)
}

/// An operation that begins and ends at these places.
fn done<Call>(call: Call, invoked: u32, returned: u32) -> Entry<Call> {
    Entry { call, invoked, returned: Some(returned) }
}

/// An operation that is never answered.
fn open<Call>(call: Call, invoked: u32) -> Entry<Call> {
    Entry { call, invoked, returned: None }
}

/// The id of the finding, `valid` or `unknown`.
fn said(verdict: &Verdict) -> String {
    verdict.findings.first().map_or(verdict.validity().to_string(), |it| it.id.to_string())
}

/// The histories of texts whose verdict is not the expected one. Some are close to another kind of
/// failure.
pub(crate) fn failures() -> Vec<String> {
    use KeyValueCall::{Append, Get, Put};
    let store = KeyValue { initial: Some("".into()) };
    let get = |text: &str| done(Get(Some(text.into())), 8, 9);
    let append = |text: &str, invoked| done(Append(text.into()), invoked, invoked + 1);
    // The put may have replaced "a;", so "a;" is not lost. But "b;" was there before the put.
    let put = done(Put("c;".into()), 2, 5);
    let replaced = |text| vec![append("b;", 0), put.clone(), append("a;", 3), get(text)];
    let seen = done(Get(Some("c;a;".into())), 6, 7);
    let cases = [
        ("valid", replaced("c;a;")),
        ("LIN-APPEND-ORDER", replaced("c;b;")),
        ("LIN-INVERSION", vec![put.clone(), append("a;", 3), seen, get("c;")]),
        ("valid", vec![append("a;", 0), append("b;", 3), get("a;b;")]),
        ("LIN-APPLIED-TWICE", vec![append("a;", 0), append("b;", 3), get("a;b;b;")]),
    ];
    let wrong = |(expected, history): &(&str, Vec<_>)| {
        let said = said(&judge(&store, history, Asked::Points));
        (said != *expected).then(|| format!("{said} instead of {expected}: {history:?}"))
    };
    cases.iter().filter_map(wrong).collect()
}

#[test]
fn texts_get_the_expected_verdicts() {
    let failures = failures();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Checks the verdict, and that each finding has its proof.
fn check<S: Spec>(expected: &str, spec: &S, history: &[Entry<S::Call>]) {
    let verdict = judge(spec, history, Asked::Points);
    let said = said(&verdict);
    assert_eq!(said, expected, "{history:?}: {verdict:?}");
    for finding in &verdict.findings {
        assert!(crate::explain(&finding.id).is_some(), "{} is explained", finding.id);
        let Some(Proof::Stuck { next, .. }) = &finding.proof else {
            panic!("no proof: {finding:?}")
        };
        assert!(!next.is_empty(), "{finding:?}");
    }
    if verdict.validity() == Validity::Valid {
        let returned = history.iter().filter(|entry| entry.returned.is_some()).count();
        assert!(verdict.points.len() >= returned, "{verdict:?}");
    }
}

#[test]
fn queues_and_bags() {
    use QueueCall::{Dequeue, Empty, Enqueue, Lost};
    let one_two = |second: u32| [done(Enqueue(1), 0, 2), done(Enqueue(2), second, second + 2)];
    let and = |second, last: Entry<QueueCall>| [&one_two(second)[..], &[last]].concat();
    check("LIN-QUEUE-ORDER", &Queue, &and(3, done(Dequeue(2), 6, 7)));
    check("valid", &Bag, &and(3, done(Dequeue(2), 6, 7)));
    check("valid", &Queue, &and(1, done(Dequeue(2), 6, 7)));
    // Another client may have taken 1, and then crashed.
    check("valid", &Queue, &[&and(3, done(Dequeue(2), 6, 7))[..], &[open(Lost, 0)]].concat());
    check("LIN-PHANTOM-READ", &Queue, &and(3, done(Dequeue(3), 6, 7)));
    check("LIN-FALSE-EMPTY", &Bag, &and(3, done(Empty, 6, 7)));
    check("valid", &Queue, &and(3, done(Empty, 1, 7)));
    let twice = [done(Dequeue(1), 6, 8), done(Dequeue(1), 7, 9)];
    check("LIN-TAKEN-TWICE", &Queue, &[&one_two(3)[..], &twice].concat());
    let once = [done(Dequeue(1), 6, 8), open(Dequeue(1), 7)];
    check("valid", &Queue, &[&one_two(3)[..], &once].concat());
}

#[test]
fn stacks() {
    use StackCall::{Pop, Push};
    let both = |second: u32| [done(Push(1), 0, 2), done(Push(2), second, second + 2)];
    let and = |second, last: Entry<StackCall>| [&both(second)[..], &[last]].concat();
    check("LIN-STACK-ORDER", &Stack, &and(3, done(Pop(1), 6, 7)));
    check("valid", &Stack, &and(3, done(Pop(2), 6, 7)));
    check("valid", &Stack, &and(1, done(Pop(1), 6, 7)));
    // 1 is popped while 2 is still being pushed.
    check("valid", &Stack, &and(3, done(Pop(1), 4, 7)));
}

#[test]
fn locks() {
    let acquire = |holder, token| LockCall::Acquire { holder, token: Some(token) };
    let release = |holder| LockCall::Release { holder };
    let first = done(acquire(1, 1), 0, 1);
    check("LOCK-TWO-HOLDERS", &Lock, &[first, done(acquire(2, 2), 2, 3)]);
    check("valid", &Lock, &[first, open(release(1), 2), done(acquire(2, 2), 3, 4)]);
    let again = [first, done(release(1), 2, 3), done(acquire(2, 1), 4, 5)];
    check("LOCK-TOKEN-ORDER", &Lock, &again);
    let other = [first, done(release(2), 2, 3)];
    check("LIN-NO-ORDER", &Lock, &other);
    let held = [done(MutexCall::Acquire, 0, 2), done(MutexCall::Acquire, 1, 3)];
    check("LOCK-TWO-HOLDERS", &Mutex, &held);
    check("valid", &Mutex, &[held[0], held[1], done(MutexCall::Release, 1, 4)]);
    check("valid", &Mutex, &[held[0], open(MutexCall::Acquire, 1)]);
}

#[test]
fn sets_and_logs() {
    let add = |value| SetCall::Add { value, new: None };
    let read = |values: &[u64]| SetCall::Read(values.iter().copied().collect());
    check("LIN-STALE-READ", &Set, &[done(add(1), 0, 1), done(read(&[]), 2, 3)]);
    check("valid", &Set, &[done(add(1), 0, 2), done(read(&[]), 1, 3)]);
    check("valid", &Set, &[open(add(1), 0), done(read(&[]), 2, 3), done(read(&[1]), 4, 5)]);
    // Each read alone is right; together they are not.
    let crossed =
        [done(add(1), 0, 9), done(add(2), 0, 9), done(read(&[1]), 1, 9), done(read(&[2]), 1, 10)];
    check("LIN-NO-ORDER", &Set, &crossed);
    let append = |value| LogCall::Append { value, offset: None };
    let log = |second: u32, values: &[u64]| {
        let read = done(LogCall::Read(values.to_vec()), 6, 7);
        [done(append(1), 0, 2), done(append(2), second, second + 2), read]
    };
    check("valid", &Log, &log(1, &[2, 1]));
    check("LIN-NO-ORDER", &Log, &log(3, &[2, 1]));
    check("LIN-STALE-READ", &Log, &log(3, &[1]));
}

#[test]
fn stores_of_texts() {
    use KeyValueCall::{Append, Get, Put};
    let store = Keyed(KeyValue::default());
    let on = |key, call| KeyedCall { key, call };
    let get = |text: &str| Get(Some(text.into()));
    let append = |second: u32, last: KeyValueCall| {
        [
            done(on(1, Append("a".into())), 0, 2),
            done(on(1, Append("b".into())), second, second + 2),
            done(on(2, Put("a".into())), 6, 7),
            done(on(1, last), 6, 8),
        ]
    };
    check("valid", &store, &append(1, get("ba")));
    check("LIN-APPEND-ORDER", &store, &append(3, get("ba")));
    check("LIN-LOST-WRITE", &store, &append(3, get("a")));
    check("LIN-APPLIED-TWICE", &store, &append(1, get("abb")));
    check("LIN-PHANTOM-READ", &store, &append(1, get("abc")));
    // The same piece appears twice: each one belongs to a different operation.
    let twice = [
        done(on(1, Append("a".into())), 0, 2),
        done(on(1, Append("a".into())), 3, 5),
        done(on(1, get("aa")), 4, 6),
    ];
    check("valid", &store, &twice);
}

/// Texts that are appended to: each kind of failure, and a similar history that is valid.
#[test]
fn failures_of_texts_have_names() {
    use KeyValueCall::{Append, Get, Put};
    let store = KeyValue { initial: Some("".into()) };
    let get = |text: &str| Get(Some(text.into()));
    let both = |id: &str, wrong: &[Entry<KeyValueCall>], right: &[Entry<KeyValueCall>]| {
        check(id, &store, wrong);
        check("valid", &store, right);
    };
    let (a, b) = (|| Append("a;".into()), || Append("b;".into()));
    let seen = |last: &str, begun| {
        [done(a(), 0, 1), done(b(), 2, 5), done(get("a;b;"), 3, 4), done(get(last), begun, 8)]
    };
    both("LIN-STALE-READ", &seen("a;", 6), &seen("a;b;", 6));
    both("LIN-INVERSION", &seen("a;", 4 + 1), &seen("a;b;", 4 + 1));
    let forked = |second: &str| {
        let appends = [done(a(), 0, 9), done(b(), 0, 9)];
        let gets = [done(get("a;"), 1, 5), done(get(second), 2, 6)];
        [appends, gets].concat()
    };
    both("LIN-FORK", &forked("b;"), &forked("a;b;"));
    // A value that a put may have replaced is not lost.
    let replaced = |put_begun| {
        [done(a(), 2, 3), done(Put("c;".into()), put_begun, put_begun + 3), done(get("c;"), 8, 9)]
    };
    both(
        "LIN-LOST-WRITE",
        &[done(Put("c;".into()), 0, 1), done(a(), 2, 3), done(get("c;"), 8, 9)],
        &replaced(1),
    );
    // A value that nobody wrote, and one whose write has an unknown outcome.
    let found = |text: &str| [done(a(), 0, 1), open(b(), 2), done(get(text), 3, 4)];
    both("LIN-PHANTOM-READ", &found("a;c;"), &found("a;b;"));
}

/// An open write may be read. A judge that treats operations without an answer as answered would
/// reject this.
#[test]
fn an_open_write_may_be_read() {
    let write = open(RegisterCall::Write(1), 0);
    let read = |at| done(RegisterCall::Read(Some(1)), at, at + 1);
    check("valid", &Register::default(), &[write, read(2), read(4)]);
    let nothing = done(RegisterCall::Read(None), 6, 7);
    check("LIN-INVERSION", &Register::default(), &[write, read(2), read(4), nothing]);
}

/// A value that was written before, or that was there at first, may be read again. But it must not
/// be read after all its writes have been replaced.
#[test]
fn values_that_come_again() {
    let write = |value, at| done(RegisterCall::Write(value), at, at + 1);
    let read = |value, at| done(RegisterCall::Read(Some(value)), at, at + 1);
    let register = Register { initial: Some(0) };
    check("valid", &register, &[read(0, 0), write(1, 2), write(0, 4), read(0, 6)]);
    check("LIN-LOST-WRITE", &register, &[write(1, 0), read(0, 2)]);
    check("LIN-STALE-READ", &register, &[write(1, 0), read(1, 2), read(0, 4)]);
    let again = [write(1, 0), write(2, 2), write(1, 4), write(3, 6), read(3, 8), read(1, 10)];
    check("LIN-STALE-READ", &register, &again);
    check("valid", &register, &[&again[..], &[open(RegisterCall::Write(1), 5)]].concat());
    check("LIN-PHANTOM-READ", &register, &[write(1, 0), read(4, 2)]);
}

/// A compare-and-set finds a value that another one had already replaced.
#[test]
fn a_compare_and_set_too_many() {
    let register = Register { initial: Some(0) };
    let cas = |from, to| RegisterCall::Cas { from, to };
    let history = [
        done(RegisterCall::Write(3), 0, 3),
        done(cas(3, 4), 1, 2),
        done(cas(3, 1), 4, 5),
        done(RegisterCall::Read(Some(4)), 6, 7),
    ];
    check("LIN-NO-ORDER", &register, &history);
}

/// More than a thousand operations may be pending at once, or stay open.
#[test]
fn a_wide_history_is_judged() {
    let mut history: Vec<_> = (0..1_100).map(|at| open(RegisterCall::Write(7), at)).collect();
    history.extend((0..1_100).map(|at| done(RegisterCall::Read(Some(7)), 4_000 + at, 9_000 + at)));
    history.push(done(RegisterCall::Write(7), 3_500, 3_501));
    check("valid", &Register::default(), &history);
}
