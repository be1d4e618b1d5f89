//! Named histories. The definitions are tested by the self-test kit: fuzz/weak.rs.

use splitbrain_core::{End, Validity};

use crate::Budget;
use crate::fuzz::weak::{Op, Txn, history};
use crate::transaction::Transactions;
use crate::weak_isolation::{Level, judge};

/// Parses a picture of a history. Each line is a session, and `|` separates its transactions: in
/// `wx1 ry2 | rx`, the first transaction writes 1 to x and reads 2 from y, and the second one reads
/// nothing from x. At the end of a transaction, `!` means that it failed, and `?` that its outcome
/// is unknown. The first transactions of all sessions come first, then the second ones.
fn drawn(picture: &str) -> Vec<Txn> {
    let mut txns: Vec<(usize, u32, Txn)> = Vec::new();
    for (process, line) in (0..).zip(picture.lines()) {
        for (place, text) in line.split('|').enumerate().filter(|(_, text)| !text.trim().is_empty())
        {
            let text = text.trim();
            let end = match text.chars().last() {
                Some('!') => End::Failed,
                Some('?') => End::Unknown,
                _ => End::Ok,
            };
            let ops = text.trim_end_matches(['!', '?']).split_whitespace().map(|op| {
                let key = u32::try_from("xyz".find(&op[1..2]).unwrap()).unwrap();
                let value = op[2..].parse().unwrap_or(0);
                Op { writes: op.starts_with('w'), key, value }
            });
            txns.push((place, process, Txn { process, end, ops: ops.collect() }));
        }
    }
    txns.sort_by_key(|(place, process, _)| (*place, *process));
    txns.into_iter().map(|(_, _, txn)| txn).collect()
}

#[derive(Default)]
struct Suite {
    failures: Vec<String>,
}

impl Suite {
    /// Expects that the history satisfies this level and the weaker ones, and no other. The finding
    /// for the next stronger level must contain the text `said`.
    fn strongest(&mut self, name: &str, level: Option<Level>, said: &str, picture: &str) {
        let history = history(&drawn(picture));
        for of in Level::ALL {
            let verdict = judge(&history, of, Budget::default());
            let expected = if Some(of) <= level { Validity::Valid } else { Validity::Invalid };
            let next = Level::ALL.iter().find(|level_of| Some(**level_of) > level) == Some(&of);
            let text = verdict.findings.first().map(|f| format!("{}: {}", f.id, f.sentence));
            let text = text.unwrap_or_default();
            if verdict.validity() != expected || (next && !text.contains(said)) {
                self.failures.push(format!("{name}: {of:?}: {} {text}", verdict.validity()));
            }
        }
    }
}

/// The named histories whose verdict is not the expected one.
pub(crate) fn failures() -> Vec<String> {
    let mut suite = Suite::default();
    orders(&mut suite);
    sessions_and_causes(&mut suite);
    reads(&mut suite);
    suite.failures
}

fn orders(suite: &mut Suite) {
    let causal = Some(Level::Causal);
    suite.strongest("one after the other", causal, "", "wx1 wy1 | rx1 wx2\nrx2 ry1");
    suite.strongest("behind, as a whole", causal, "", "wx1 wy1 | wx2 wy2\nrx1 ry1");
    suite.strongest("lost update", causal, "", "wx1 | rx1 wx2\n| rx1 wx3");
    suite.strongest(
        "half of a transaction, then the other half",
        Some(Level::ReadCommitted),
        "FRACTURED-READ: T1's read of y shows 1 from T0; and yet T1's read of x shows nothing",
        "wx1 wy1\nrx ry1",
    );
    suite.strongest(
        "half of a transaction, and the other half not",
        None,
        "NON-MONOTONIC-READ: T1's read of y shows 1 from T0; and yet T1's read of x shows \
         nothing, and T0 also wrote that key",
        "wx1 wy1\nry1 rx",
    );
    suite.strongest(
        "the older half after the newer one",
        None,
        "NON-MONOTONIC-READ",
        "wx1 wy1 | wx2 wy2\nry2 rx1",
    );
    suite.strongest(
        "the newer half after the older one",
        Some(Level::ReadCommitted),
        "FRACTURED-READ: c1 ran T0 before T1; and T2's read of x shows 1 from T0, so T1 must \
         precede T0: T2 had already seen T1's write to that key, because T2's read of y shows 2 \
         from T1",
        "wx1 wy1 | wx2 wy2\n| rx1 ry2",
    );
}

fn sessions_and_causes(suite: &mut Suite) {
    suite.strongest(
        "a session misses what it wrote",
        Some(Level::ReadCommitted),
        "FRACTURED-READ",
        "wx1 | wx2 | rx1",
    );
    suite.strongest(
        "what another depends on is missed",
        Some(Level::ReadAtomic),
        "CAUSAL-NO-ORDER: T1's read of x shows 1 from T0; and T2's read of y shows 1 from T1; and \
         c3 ran T2 before T3; and yet T3's read of x shows nothing, and T0 also wrote that key",
        "wx1\n| rx1 wy1\n| | ry1 | rx",
    );
    suite.strongest(
        "a read twice, of two writers, is no atomic read",
        Some(Level::ReadCommitted),
        "FRACTURED-READ",
        "wx1\nwx2\n| rx1 rx2",
    );
    suite.strongest(
        "to and fro within one transaction",
        None,
        "NON-MONOTONIC-READ",
        "wx1\nwx2\n| rx1 rx2 rx1",
    );
    suite.strongest(
        "two readers disagree on two writers",
        Some(Level::ReadAtomic),
        "CAUSAL-NO-ORDER",
        "wx1 | ry1\nwx2 | ry2\n| wy1 rx2 | rx1\n| wy2 rx1 | rx2",
    );
    suite.strongest("each reads the other's write", None, "CAUSAL-CYCLE", "rx1 wy1\nry1 wx1");
}

fn reads(suite: &mut Suite) {
    suite.strongest("nobody wrote it", None, "garbage-read: T0's read of x shows 7", "rx7");
    suite.strongest("its write failed", None, "G1a: T1's read of x shows 1", "wx1 !\nrx1");
    suite.strongest("its writer replaced it", None, "G1b: T1's read of x shows 1", "wx1 wx2\nrx1");
    suite.strongest(
        "did not write until later",
        None,
        "future-read: T0's read of x shows 1",
        "rx1 wx1",
    );
    suite.strongest("an older own write", None, "internal: T0's read of x shows 1", "wx1 wx2 rx1");
    suite.strongest("another's write", None, "internal: T1's read of x shows 1", "wx1\nwx2 rx1");
    suite.strongest("an own write is gone", None, "internal", "wx1 rx");
    suite.strongest("own writes", Some(Level::Causal), "", "wx1 rx1 wx2 rx2");
    suite.strongest("unknown, and seen", Some(Level::Causal), "", "wx1 wy1 ?\nrx1 ry1");
    suite.strongest("unknown, and not seen", Some(Level::Causal), "", "wx1 ? | rx\nrx");
    let level = Some(Level::ReadCommitted);
    suite.strongest("unknown, and half seen", level, "FRACTURED-READ", "wx1 wy1 ?\nrx ry1");
}

#[test]
fn histories_get_the_expected_verdicts() {
    let failures = failures();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_value_with_two_writers_leaves_the_verdict_unknown() {
    let history = history(&drawn("wx1\nwx1\n| rx1"));
    let verdict = judge(&history, Level::Causal, Budget::default());
    assert_eq!(verdict.validity(), Validity::Unknown, "{verdict:?}");
    let poor = Budget { memory_bytes: 100, ..Budget::default() };
    let verdict = judge(&self::history(&drawn("wx1\nrx1")), Level::Causal, poor);
    assert_eq!(verdict.validity(), Validity::Unknown, "{verdict:?}");
    let verdict = judge(&Transactions::default(), Level::Causal, poor);
    assert_eq!(verdict.validity(), Validity::Unknown, "{verdict:?}");
}

#[test]
fn a_transaction_may_be_large() {
    let op = |writes, key: u32, value: u32| Op { writes, key: key % 3, value: value.into() };
    let large = 60_000;
    let writes: Vec<Txn> = (0..large)
        .map(|n| Txn { process: n % 3, end: End::Ok, ops: vec![op(true, 0, n + 1)] })
        .collect();
    let reads =
        Txn { process: 9, end: End::Ok, ops: (0..large).map(|n| op(false, 0, n + 1)).collect() };
    let history = history(&[writes, vec![reads]].concat());
    let validity = |level| judge(&history, level, Budget::default()).validity();
    assert_eq!(validity(Level::ReadCommitted), Validity::Valid);
    assert_eq!(validity(Level::ReadAtomic), Validity::Invalid);
}
