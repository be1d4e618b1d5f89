//! Named histories, and the verdicts that the judges must give.

use splitbrain_core::workload::bank::Bank;
use splitbrain_core::workload::broadcast::Broadcast;
use splitbrain_core::workload::cache::Cache;
use splitbrain_core::workload::chat::Chat;
use splitbrain_core::workload::contracts::Contracts;
use splitbrain_core::workload::dht::Dht;
use splitbrain_core::workload::echo::Echo;
use splitbrain_core::workload::g_counter::GCounter;
use splitbrain_core::workload::g_set::GSet;
use splitbrain_core::workload::kafka::Kafka;
use splitbrain_core::workload::ledger::Ledger;
use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::workload::pn_counter::PnCounter;
use splitbrain_core::workload::txn_list_append::TxnListAppend;
use splitbrain_core::workload::txn_rw_register::TxnRwRegister;
use splitbrain_core::workload::unique_ids::UniqueIds;
use splitbrain_core::{Validity, Verdict};

use crate::Judge;
use crate::consistency::Model;
use crate::picture::{Drawn, history};

/// The verdict that a judge must give.
enum Expected {
    /// Valid.
    Valid,
    /// Unknown.
    Unknown,
    /// Invalid: findings with these ids. The first sentence must contain this text.
    Invalid(&'static [&'static str], &'static str),
}
use Expected::{Invalid, Unknown, Valid};

/// The named histories whose verdict is not the expected one.
pub(crate) fn failures() -> Vec<String> {
    let mut suite = Suite::default();
    echo(&mut suite);
    unique_ids(&mut suite);
    sets_keep(&mut suite);
    sets_show(&mut suite);
    cache_ages(&mut suite);
    cache_forges(&mut suite);
    chat_orders(&mut suite);
    chat_relations(&mut suite);
    g_counter(&mut suite);
    pn_counter(&mut suite);
    bank_balances(&mut suite);
    bank_ends(&mut suite);
    bank_ends_well(&mut suite);
    contracts_accepts(&mut suite);
    contracts_orders(&mut suite);
    contracts_counts(&mut suite);
    contracts_promises(&mut suite);
    dht(&mut suite);
    ledger_keeps(&mut suite);
    ledger_shows(&mut suite);
    txn_list_append(&mut suite);
    txn_rw_register(&mut suite);
    kafka_keeps(&mut suite);
    kafka_ends(&mut suite);
    kafka_shows(&mut suite);
    kafka_orders(&mut suite);
    kafka_commits(&mut suite);
    lin_kv_accepts(&mut suite);
    lin_kv_old_values(&mut suite);
    lin_kv_strange_values(&mut suite);
    lin_kv_no_order(&mut suite);
    lin_kv_options(&mut suite);
    suite.failures
}

#[derive(Default)]
struct Suite {
    failures: Vec<String>,
}

impl Suite {
    fn judge<W: Judge + Drawn>(&mut self, name: &str, expected: &Expected, picture: &str) {
        self.expect(name, expected, &W::judge(&history(picture)));
    }

    fn expect(&mut self, name: &str, expected: &Expected, verdict: &Verdict) {
        let ids: Vec<&str> = verdict.findings.iter().map(|finding| &*finding.id).collect();
        let first = verdict.findings.first().map_or("", |finding| &finding.sentence);
        for id in &ids {
            assert!(crate::explain(id).is_some(), "{id} is explained");
        }
        let right = match expected {
            Valid => verdict.validity() == Validity::Valid,
            Unknown => verdict.validity() == Validity::Unknown,
            Invalid(expected, text) => ids == **expected && first.contains(text),
        };
        if !right {
            let found: Vec<_> = verdict.findings.iter().map(|f| (&f.id, &f.sentence)).collect();
            let undecided = &verdict.undecided;
            self.failures.push(format!("{name}: {} {found:?} {undecided:?}", verdict.validity()));
        }
    }
}

fn echo(suite: &mut Suite) {
    let said = "c1 asked n1 at 60ms to echo \"hello\", and n1 said \"world\"";
    suite.judge::<Echo>("echo", &Valid, "c1 n1 |-hello-|  |-again-|");
    suite.judge::<Echo>("echo other", &Invalid(&["ECHO-WRONG"], said), "c1 n1 |-hello=world-|");
    suite.judge::<Echo>("echo unanswered", &Unknown, "c1 n1 |-hello-?");
}

fn unique_ids(suite: &mut Suite) {
    let twice = "\"7\" was issued twice: by n1 to c1 at 90ms and by n2 to c2 at 160ms";
    suite.judge::<UniqueIds>("ids", &Valid, "c1 n1 |-1-| |-2-|\nc2 n2 |-3-|");
    suite.judge::<UniqueIds>(
        "id twice",
        &Invalid(&["ID-DUPLICATE"], twice),
        "c1 n1 |-7|\nc2 n2        |-7|",
    );
    suite.judge::<UniqueIds>(
        "id thrice",
        &Invalid(&["ID-DUPLICATE"], "3 times"),
        "c1 n1 |7||7||7|",
    );
    suite.judge::<UniqueIds>("no id", &Unknown, "c1 n1 |-7-?");
}

fn contracts_accepts(suite: &mut Suite) {
    for (name, picture) in [
        ("paid", "c1 n1 |-7p12:5-|\nc2 n2             |-!r7/0=10,1=19985,2=20005-|"),
        ("an old state", "c1 n1 |-7p12:5-| |-r-| |-!r7/0=10,1=19985,2=20005#2-|"),
        (
            "nobody knows whether it was executed",
            "c1 n1 |-7p12:5-? |-8p12:5-|\nc2 n2 |-!r8,7/0=20,1=19970,2=20010-|",
        ),
        ("nothing to release", "c1 n1 |-7f12=r-| |-!r7r/0=10,1=19990-|"),
        ("endless", "c1 n1 |-7l1=g-| |-!r7g/0=1000,1=19000-|"),
        ("too poor", "c1 n1 |-7p12:19001=x-| |-!r7x-|"),
        ("the thief gets its own coins", "c1 n1 |-7s1:5-| |-!r7/0=10,1=19985,102=5-|"),
        ("the token refuses the thief", "c1 n1 |-7k1:5-| |-!r7/0=10,1=19990-|"),
        (
            "sent again after an error",
            "c1 n1 |-7p12:5!-| |-7p12:5-|\nc2 n2                     |-!r7/0=10,1=19985,2=20005-|",
        ),
        (
            "released",
            "c1 n1 |-7d12:5-| |-8f12-|\nc2 n2                    |-!r7,8/0=20,1=19975,2=20005-|",
        ),
    ] {
        suite.judge::<Contracts>(&format!("contracts: {name}"), &Valid, picture);
    }
    suite.judge::<Contracts>("contracts: no last read", &Unknown, "c1 n1 |-7p12:5-|");
    suite.judge::<Contracts>("contracts: nothing done", &Unknown, "c1 n1 |-7p12:5!-| |-!r-|");
    suite.judge::<Contracts>(
        "contracts: one id for two transactions",
        &Unknown,
        "c1 n1 |-7p12:5-| |-7p12:6-| |-!r7/0=10,1=19985,2=20005-|",
    );
}

fn contracts_orders(suite: &mut Suite) {
    for (name, id, why, picture) in [
        (
            "two orders",
            "CONTRACT-FORK",
            "c1's read on n1 shows transaction 7 (pay 1→2: 5) at position 1, and c2's read on n2",
            "c1 n1 |-7p12:5-|   |-!r7,8/0=20,1=19990,2=19990-|
             c2 n2 |-8p21:5-|   |-!r8,7/0=20,1=19990,2=19990-|",
        ),
        (
            "an earlier transaction comes later",
            "CONTRACT-FORK",
            "shows transaction 8 (pay 1→2: 5) before transaction 7 (pay 1→2: 5), which contradicts",
            "c1 n1 |-7p12:5-|   |-8p12:5-|   |-!r8,7/0=20,1=19970,2=20010-|",
        ),
        (
            "twice",
            "CONTRACT-TWICE",
            "c1's read on n1 shows transaction 7 (pay 1→2: 5) at positions 1 and 2",
            "c1 n1 |-7p12:5-|   |-!r7,7/0=20,1=19970,2=20010-|",
        ),
        ("nobody", "CONTRACT-PHANTOM", "nobody sent it", "c1 n1 |-7p12:5-| |-!r7,8-|"),
        (
            "an error",
            "CONTRACT-PHANTOM",
            "it was rejected with an error",
            "c1 n1 |-7p12:5!-| |-8p12:5-| |-!r7,8-|",
        ),
        (
            "too early",
            "CONTRACT-PHANTOM",
            "it was sent later",
            "c1 n1            |-7p12:5-|\nc2 n2 |-r7-|              |-!r7-|",
        ),
        (
            "lost",
            "CONTRACT-LOST",
            "n1 executed transaction 7 (pay 1→2: 5) at 150ms, but it is missing from c2's read on n2",
            "c1 n1 |-7p12:5-|\nc2 n2              |-!r-|",
        ),
    ] {
        let expected = Invalid(Vec::leak(vec![id]), why);
        suite.judge::<Contracts>(&format!("contracts: {name}"), &expected, picture);
    }
}

fn contracts_counts(suite: &mut Suite) {
    for (name, id, why, picture) in [
        (
            "two receipts",
            "CONTRACT-STATE",
            "was done with gas 10 on n1, and reverted with gas 10 on n2",
            "c1 n1 |-7p12:5-|\nc2 n2              |-!r7r-|",
        ),
        (
            "two digests",
            "CONTRACT-STATE",
            "after the same 1 transactions, c1's read on n1 and c2's read on n2 show different",
            "c1 n1 |-7p12:5-| |-!r7/0=10,1=19985,2=20005#2-|
             c2 n2            |-!r7/0=10,1=19985,2=20005#3-|",
        ),
        (
            "the same digest",
            "CONTRACT-STATE",
            "shows a digest that does not match the state",
            "c1 n1 |-r-| |-7p12:5-| |-!r7/0=10,1=19985,2=20005-|",
        ),
        (
            "free of charge",
            "CONTRACT-GAS",
            "was 'done', and it was charged 0 gas with a limit of 1000",
            "c1 n1 |-7p12:5=d0-| |-!r7d0/1=19995,2=20005-|",
        ),
        (
            "an end without end",
            "CONTRACT-GAS",
            "it never terminates, but was done",
            "c1 n1 |-7l1-| |-!r7/0=10,1=19990-|",
        ),
        (
            "new coins",
            "CONTRACT-MONEY",
            "shows 80005 coins, but there were 80000",
            "c1 n1 |-7p12:5-| |-!r7/0=10,1=19990,2=20005-|",
        ),
        (
            "new tokens",
            "CONTRACT-MONEY",
            "shows 409 tokens, but there were 400",
            "c1 n1 |-7t12:9-| |-!r7/0=10,1=19990,1t=100,2t=109-|",
        ),
    ] {
        let expected = Invalid(Vec::leak(vec![id]), why);
        suite.judge::<Contracts>(&format!("contracts: {name}"), &expected, picture);
    }
}

fn contracts_promises(suite: &mut Suite) {
    for (name, id, why, picture) in [
        (
            "robbed",
            "CONTRACT-ROBBED",
            "the escrow has 10 of the 20 deposited coins",
            "c1 n1 |-7d12:20-| |-8s3:10-| |-!r7,8/0=20,1=19970,3=19980,101=10,102=20-|",
        ),
        (
            "refused without reason",
            "CONTRACT-WRONG",
            "was 'reverted', but should have been 'done'",
            "c1 n1 |-7p12:5=r-| |-!r7r/0=10,1=19990-|",
        ),
        (
            "paid to another one",
            "CONTRACT-WRONG",
            "2 has 20000 coins, 5 too few",
            "c1 n1 |-7p12:5-| |-!r7/0=10,1=19985,3=20005-|",
        ),
        (
            "kept by a call that was refused",
            "CONTRACT-WRONG",
            "1 has 19985 coins, 5 too few",
            "c1 n1 |-7k1:5-| |-!r7/0=10,1=19985,100=5-|",
        ),
    ] {
        let expected = Invalid(Vec::leak(vec![id]), why);
        suite.judge::<Contracts>(&format!("contracts: {name}"), &expected, picture);
    }
}

fn cache_ages(suite: &mut Suite) {
    for (name, picture) in [
        ("cache: new", "c1 n1 |-r0v0-| |-w7v1-| |-r7v1-|"),
        ("cache: during the write", "c1 n1 |-w7v1--------------|\nc2 n2  |-r7v1-| |-r0v0------|"),
        ("cache: an unknown write", "c1 n1 |-w7v1-? |-r0v0-| |-r7v1-|"),
        ("cache: a smaller value is newer", "c1 n1 |-w7v1-| |-w3v2-| |-r3v2-|"),
    ] {
        suite.judge::<Cache>(name, &Valid, picture);
    }
    let why = "c1 wrote x=7 at 130ms, but c2's read of x on n2 began later and returned the stale value 0";
    let stale = "c1 n1 |-w7v1-|\nc2 n2          |-r0v0-|";
    suite.judge::<Cache>("cache: stale", &Invalid(&["CACHE-STALE"], why), stale);
    suite.judge::<Cache>(
        "cache: the older of two writes is acknowledged last",
        &Invalid(&["CACHE-STALE"], "c2 wrote x=3"),
        "c1 n1 |-w7v1------| |-r7v1-|\nc2 n2   |-w3v2-|",
    );
    let late = |read: &str| format!("c1 n1 {:100}|-{read}-|", "");
    suite.judge::<Cache>("cache: one second old", &Valid, &late("r0v0@60"));
    let expired =
        Invalid(&["CACHE-EXPIRED"], "a row that was fetched from the database 1010ms earlier");
    suite.judge::<Cache>("cache: older", &expired, &late("r0v0@50"));
    suite.judge::<Cache>("cache: no read", &Unknown, "c1 n1 |-w7v1-| |-r0v0!-|");
}

fn cache_forges(suite: &mut Suite) {
    for (why, picture) in [
        ("which belongs to another key", "c1 n1 |-y/r0v0-|"),
        ("with the wrong row", "c1 n1 |-y/w7v1-| |-r0v0-|"),
        ("nobody wrote it", "c1 n1 |-r7v1-|"),
        ("its write was rejected", "c1 n1 |-w7v1!-| |-r7v1-|"),
        ("it was written later", "c1 n1 |-r7v1-| |-w7v1-|"),
        ("failed with error key-does-not-exist", "c1 n1 |-r0v0!nil-|"),
    ] {
        suite.judge::<Cache>(why, &Invalid(&["CACHE-FORGED"], why), picture);
    }
    suite.judge::<Cache>("cache: refused once", &Valid, "c1 n1 |-w7v1!-| |-w7v1-| |-r7v1-|");
}

fn dht(suite: &mut Suite) {
    let lost = "c1 stored 7 on n1 at 110ms, but c2's lookup of #18c9 on n2 found nothing";
    suite.judge::<Dht>("dht: found", &Valid, "c1 n1 |-s7-|\nc2 n2         |-!f7=7-|");
    suite.judge::<Dht>(
        "dht: a stored value is gone",
        &Invalid(&["DHT-LOST"], lost),
        "c1 n1 |-s7-|\nc2 n2         |-!f7=-|",
    );
    suite.judge::<Dht>(
        "dht: nobody knows whether the value was stored",
        &Valid,
        "c1 n1 |-s7-?   |-s8-|\nc2 n2                |-!f7=-| |-!f8=8-|",
    );
    for (name, why, picture) in [
        ("another key", "this value belongs to another key", "c1 n1 |-s7-|\nc2 n2       |-!f7=8-|"),
        ("nobody", "nobody stored it", "c1 n1 |-s7-|\nc2 n2       |-f8=8-| |-!f7=7-|"),
        ("too early", "it was stored later", "c1 n1         |-s7-|\nc2 n2 |-f7=7-|     |-!f7=7-|"),
    ] {
        suite.judge::<Dht>(name, &Invalid(&["DHT-FORGED"], why), picture);
    }
    suite.judge::<Dht>("dht: no last look-up", &Unknown, "c1 n1 |-s7-| |-f7=7-|");
    suite.judge::<Dht>("dht: nothing stored", &Unknown, "c1 n1 |-s7!-| |-!f7=-|");
    let missed = "c1 n1 |-s7-|\nc2 n2       |-f7=-|   |-f7=7-|  |-!f7=7-|";
    suite.judge::<Dht>("dht: missed", &Valid, missed);
    let judged = crate::dht::judge_every_look_up(&history(missed));
    let why = "c2's lookup of #18c9 on n2 found nothing";
    suite.expect("dht: missed", &Invalid(&["DHT-MISSED"], why), &judged);
    assert_eq!((judged.count("values found"), judged.count("values missed")), (1, 1));
}

fn ledger_keeps(suite: &mut Suite) {
    let fork = "the final reads disagree: c1's read on n1 shows coin 3 paid to 7, but c2's read on n2 shows it paid to 8";
    suite.judge::<Ledger>(
        "ledger: the other payment of a coin was faster",
        &Valid,
        "c1 n1 |-p3:7-|            |-!r3:8-|
         c2 n2 |-p3:8-|            |-!r3:8-|",
    );
    suite.judge::<Ledger>(
        "ledger: two chains for ever",
        &Invalid(&["LEDGER-FORK"], fork),
        "c1 n1 |-p3:7-|            |-!r3:7-|
         c2 n2 |-p3:8-|            |-!r3:8-|",
    );
    suite.judge::<Ledger>(
        "ledger: an accepted payment is gone",
        &Invalid(&["LEDGER-LOST"], "coin 3 to 7 was accepted by n1 at 130ms, but is missing"),
        "c1 n1 |-p3:7-|
         c2 n2 |-p4:8-|            |-!r4:8-|",
    );
    suite.judge::<Ledger>(
        "ledger: a payment that a read has shown is gone",
        &Invalid(&["LEDGER-LOST"], "coin 3 was shown by n1"),
        "c1 n1 |-p3:7-?  |-r3:7-|
         c2 n2                     |-!r-|",
    );
    suite.judge::<Ledger>(
        "ledger: nobody knows whether the payment was accepted",
        &Valid,
        "c1 n1 |-p3:7-?
         c2 n2 |-p4:8-|            |-!r4:8-|",
    );
    suite.judge::<Ledger>("ledger: no last read", &Unknown, "c1 n1 |-p3:7-| |-r3:7-|");
    suite.judge::<Ledger>("ledger: no payment", &Unknown, "c1 n1 |-p3:7!-| |-!r-|");
}

fn ledger_shows(suite: &mut Suite) {
    let twice = "c3's read on n3 shows coin 3 paid to both 7 and 8";
    suite.judge::<Ledger>(
        "ledger: double spend",
        &Invalid(&["LEDGER-DOUBLE-SPEND"], twice),
        "c1 n1 |-p3:7-|
         c2 n2 |-p3:8-|
         c3 n3           |-!r3:7,3:8-|",
    );
    for (name, why, picture) in [
        ("nobody paid", "nobody made it", "c1 n1 |-p3:7-|\nc2 n1           |-!r3:7,4:8-|"),
        ("refused", "it was rejected", "c1 n1 |-p3:7!-|\nc2 n1           |-!r3:7-|"),
        (
            "too early",
            "made later",
            "c1 n1              |-p3:7-|\nc2 n1 |-r3:7-|              |-!r3:7-|",
        ),
    ] {
        suite.judge::<Ledger>(name, &Invalid(&["LEDGER-PHANTOM"], why), picture);
    }
    let reversed = "c1 n1 |-p3:7-|   |-r3:7-|   |-!r3:8-|\nc2 n2 |-p3:8-|";
    suite.judge::<Ledger>("ledger: reversed, without finality", &Valid, reversed);
    let judged = crate::ledger::judge_final(&history(reversed));
    let why = "c1's read on n1 shows coin 3 paid to 7, but c1's read on n1 shows it paid to 8";
    suite.expect("ledger: reversed", &Invalid(&["LEDGER-REVERSED"], why), &judged);
    assert_eq!((judged.count("payments confirmed"), judged.count("payments reversed")), (2, 1));
}

fn sets_keep(suite: &mut Suite) {
    let lost: &[&str] = &["SET-LOST"];
    suite.judge::<GSet>(
        "set: behind for a while",
        &Valid,
        "c1 n1 |-a1-|            |-!r1-|
         c2 n2        |-r-|      |-!r1-|",
    );
    suite.judge::<GSet>(
        "set: lost on one node",
        &Invalid(
            lost,
            "1 was acknowledged to c1 at 190ms, yet the final read by c2 on n2 does not show it",
        ),
        "c1 n1         |-a1-|            |-!r1-|
         c2 n2                |-r-|      |-!r-|",
    );
    suite.judge::<Broadcast>(
        "broadcast: lost everywhere, though seen",
        &Invalid(lost, "yet no final read shows it"),
        "c1 n1 |-t-| |-a1-|          |-!r-|
         c2 n2 |-t-|         |-r1-|  |-!r-|",
    );
    suite.judge::<Broadcast>(
        "broadcast: seen without acknowledgement, then lost",
        &Invalid(lost, "1 was seen by c2 at"),
        "c1 n1 |-a1-?
         c2 n2         |-r1-|
         c3 n1 |-a2-|         |-!r2-|",
    );
    suite.judge::<GSet>(
        "set: last reads disagree on an add of unknown outcome",
        &Invalid(lost, "1 was seen by c2"),
        "c1 n1 |-a1-?    |-a2-|
         c2 n1                    |-!r1,2-|
         c3 n2                              |-!r2-|",
    );
    suite.judge::<GSet>(
        "set: last reads may disagree on an add that arrives between them",
        &Valid,
        "c1 n1 |-a1-?    |-a2-|
         c2 n1                          |-!r1,2-|
         c3 n2                    |-!r2-|         ",
    );
    suite.judge::<GSet>(
        "set: unknown adds need not be there",
        &Valid,
        "c1 n1 |-a1-?
         c3 n1 |-a2-|  |-!r2-|",
    );
}

fn sets_show(suite: &mut Suite) {
    suite.judge::<GSet>(
        "set: failed add is seen",
        &Invalid(&["SET-PHANTOM"], "n2 returned 1 to c2 at 280ms, though its add had failed"),
        "c1 n1         |-a1!-|
         c2 n2         |-a2-| |-!r1,2|",
    );
    suite.judge::<GSet>(
        "set: nobody added it",
        &Invalid(&["SET-PHANTOM"], "which nobody ever added"),
        "c2 n2 |-a2-| |-!r1,2-|",
    );
    suite.judge::<GSet>(
        "set: seen before it was asked",
        &Invalid(&["SET-PHANTOM"], "which no client had tried to add before 280ms"),
        "c2 n2         |-a2-| |-r1-|
         c1 n1                       |a1-|  |-!r1,2-|",
    );
    suite.judge::<GSet>(
        "set: twice in one read",
        &Invalid(&["SET-DUPLICATED"], "shows 1 2 times"),
        "c1 n1 |-a1-| |-!r1,1-|",
    );
    suite.judge::<GSet>("set: nothing confirmed", &Unknown, "c1 n1 |-a1-?\nc2 n1 |-!r-|");
    suite.judge::<GSet>("set: no last read", &Unknown, "c1 n1 |-a1-| |-r-|");
    suite.judge::<GSet>(
        "set: many are lost",
        &Invalid(&["SET-LOST"; 5], "1 was acknowledged"),
        "c1 n1 |a1||a2||a3||a4||a5||a6||a7| |-!r-|",
    );
}

fn chat_orders(suite: &mut Suite) {
    let effect: &[&str] = &["CHAT-EFFECT-FIRST"];
    suite.judge::<Chat>(
        "chat: concurrent messages have any order",
        &Valid,
        "c1 n1 |-a1-|   |-r2,1-| |-2na1-|
         c2 n2   |-a2-|    |r2|            |-!r2,1-|",
    );
    suite.judge::<Chat>(
        "chat: an answer before its question",
        &Invalid(effect, "n2 had seen 1 when 2 was posted there, yet n3 shows c3: 2 before 1"),
        "c1 n1 |-a1-|                        |2na3|
         c2 n2        |-r1-| |-a2-| |-a3-|
         c3 n3                       |-!r2,1,3-|",
    );
    suite.judge::<Chat>(
        "chat: two messages of one node in the wrong order",
        &Invalid(effect, "n1 had seen 1 when 2 was posted there, yet n3 shows c3: 2 before 1"),
        "c1 n1 |-a1-| |-a2-|      |1na2|
         c3 n3                |-!r2,1-|",
    );
    suite.judge::<Chat>(
        "chat: a post that overlaps the read of another may come before it",
        &Valid,
        "c1 n1 |-a1-|                |2na1|
         c2 n2        |-r1-|
         c3 n2          |-a2-| |-!r2,1-|",
    );
    suite.judge::<Chat>(
        "chat: an effect first, over a third message",
        &Invalid(
            effect,
            "n2 had seen 1 when 2 was posted there, and n3 had seen 2 when 3 was \
             posted there",
        ),
        "c1 n1 |-a1-|                                |1na4|
         c2 n2        |-r1-| |-a2-| |-a4-|
         c3 n3                      |-r2-| |-a3-|
         c4 n4                                       |-r3,1-|",
    );
    let differs: &[&str] = &["CHAT-ORDER-DIFFERS"];
    suite.judge::<Chat>(
        "chat: two nodes show two orders",
        &Invalid(differs, "n1 shows c1: 1 before 2, yet n2 shows c2: 2 before 1"),
        "c1 n1 |-a1-|       |-!r1,2-|
         c2 n2 |-a2-| |1c2| |-!r2,1-|",
    );
    suite.judge::<Chat>(
        "chat: three orders go in a circle",
        &Invalid(differs, "before"),
        "c1 n1 |-a1-| |1c2| |-r1,2-|
         c2 n2 |-a2-|       |-r2,3-|
         c3 n3 |-a3-|       |-r3,1-|",
    );
}

fn chat_relations(suite: &mut Suite) {
    let wrong: &[&str] = &["CHAT-FALSE-RELATION"];
    let judge = |suite: &mut Suite, said: &str, expected: &Expected| {
        let picture = format!(
            "c1 n1 |-a1-|                                 |{said}|
             c2 n2        |-r1-| |-a2-|
             c3 n3                     |-a3-| |-!r1,2,3-|"
        );
        suite.judge::<Chat>(&format!("chat: {said}"), expected, &picture);
    };
    for right in ["1b2", "2a1", "1na2", "2nb1", "1c3", "1na3", "1nb3", "3nb2", "1b3"] {
        judge(suite, right, &Valid);
    }
    let knew = "n1 told c1 that 1 is concurrent with 2, but n2 had seen 1 when 2 was posted there";
    judge(suite, "1c2", &Invalid(wrong, knew));
    judge(suite, "1nb2", &Invalid(wrong, "that 1 did not happen before 2, but n2 had seen 1"));
    judge(suite, "2na1", &Invalid(wrong, "that 2 did not happen after 1, but n2 had seen 1"));
    let late = "that 3 happened before 1, but 1 had been acknowledged before 3 was posted";
    judge(suite, "3b1", &Invalid(wrong, late));
    judge(suite, "1a3", &Invalid(wrong, "that 1 happened after 3, but 1 had been acknowledged"));
    suite.judge::<Chat>(
        "chat: denials of both ways are no contradiction",
        &Valid,
        "c1 n1 |-a1-| |1na2| |2na3| |3na1|
         c2 n2 |-a2-| |-!r1,2,3-|
         c3 n3 |-a3-|",
    );
    suite.judge::<Chat>(
        "chat: does not know in the end what was acknowledged",
        &Invalid(&["SET-LOST"], "1 and 2 were both acknowledged, but n3 rejected c3's request"),
        "c1 n1 |-a1-| |-a2-| |1na2| |-!r1,2-|
         c3 n3                      |-!1x2-|",
    );
    suite.judge::<Chat>("chat: nothing compared", &Unknown, "c1 n1 |-a1-| |1x2| |-!r1-|");
}

fn g_counter(suite: &mut Suite) {
    let wrong: &[&str] = &["COUNTER-WRONG"];
    suite.judge::<GCounter>("g-counter", &Valid, "c1 n1 |-a3-| |-r0-| |-a4-| |-r4-| |-!r7-|");
    suite.judge::<GCounter>(
        "g-counter: an add is missing",
        &Invalid(
            wrong,
            "the final read by c1 on n1 returned 4, but the acknowledged increments total 7",
        ),
        "c1 n1 |-a3-| |-a4-| |-!r4-|",
    );
    suite.judge::<GCounter>(
        "g-counter: an add counts twice",
        &Invalid(wrong, "returned 10"),
        "c1 n1 |-a3-| |-a4-| |-!r10-|",
    );
    for (read, expected) in [("7", &Valid), ("12", &Valid)] {
        let picture = format!("c1 n1 |-a5-?\nc2 n1 |-a7-| |-!r{read}-|");
        suite.judge::<GCounter>("g-counter: unknown add", expected, &picture);
    }
    suite.judge::<GCounter>(
        "g-counter: a part of an unknown add",
        &Invalid(wrong, "total 7 (7 or 12 with 1 unconfirmed increment)"),
        "c1 n1 |-a5-?\nc2 n1 |-a7-| |-!r9-|",
    );
    suite.judge::<GCounter>(
        "g-counter: a failed add counts",
        &Invalid(wrong, "returned 12"),
        "c1 n1 |-a5!|\nc2 n1 |-a7-| |-!r12-|",
    );
    suite.judge::<GCounter>(
        "g-counter: more than was asked by then",
        &Invalid(&["COUNTER-IMPOSSIBLE"], "c2 on n1 returned 12 at 240ms, but the increments sent"),
        "c1 n1                     |-a5-|
         c2 n1         |a7| |-r12|         |-!r12-|",
    );
    suite.judge::<GCounter>(
        "g-counter: an add that overlaps the read",
        &Valid,
        "c1 n1              |-a5---|
         c2 n1         |a7| |-r12|         |-!r12-|",
    );
    suite.judge::<GCounter>(
        "g-counter: a last read that overlaps an add",
        &Valid,
        "c1 n1                |-a5---|
         c2 n1         |a7| |-!r7---|
         c3 n1              |-!r12---|",
    );
    suite.judge::<GCounter>(
        "g-counter: nothing acknowledged",
        &Unknown,
        "c1 n1 |-a5-?\nc2 n1 |!r0|",
    );
    suite.judge::<GCounter>("g-counter: no last read", &Unknown, "c1 n1 |-a5-| |-r5-|");
}

fn pn_counter(suite: &mut Suite) {
    suite.judge::<PnCounter>("pn-counter", &Valid, "c1 n1 |-a3-| |-a-4-| |-r-4-| |-!r-1-|");
    suite.judge::<PnCounter>(
        "pn-counter: a decrement is missing",
        &Invalid(&["COUNTER-WRONG"], "returned 3, but the acknowledged increments total -1"),
        "c1 n1 |-a3-| |-a-4-| |-!r3-|",
    );
    suite.judge::<PnCounter>(
        "pn-counter: no part of the adds makes this",
        &Invalid(&["COUNTER-IMPOSSIBLE"], "can only total -4 or -1 to 0 or 3"),
        "c1 n1 |-a3-| |-a-4-| |-r-2-| |-!r-1-|",
    );
}

fn bank_balances(suite: &mut Suite) {
    let mut judge = |name: &str, expected: &Expected, picture: &str| {
        let end = "\n             c9 n9                                     |!x45| |!y55| |!z50| |!u50| |!v50| |!w50|";
        suite.judge::<Bank>(&format!("bank: {name}"), expected, &format!("{picture}{end}"));
    };
    let wrong: &[&str] = &["BANK-BALANCE"];
    judge("one after another", &Valid, "c1 n1 |-5xy-| |-x45-| |-y55-| |-z50-|");
    judge(
        "not there yet",
        &Invalid(wrong, "c2 found 50 in y, without c1's transfer 5 from x to y, which was ack"),
        "c1 n1 |-5xy-|
         c2 n2          |-y50-|",
    );
    judge(
        "who overlaps may see it or not",
        &Valid,
        "c1 n1    |-5xy-------|
         c2 n2 |-y50----|
         c3 n3      |-x45-|",
    );
    judge(
        "seen before it was asked",
        &Invalid(wrong, "c2 found 55 in y, which no combination of transfers explains"),
        "c1 n1          |-5xy-|
         c2 n2 |-y55-|",
    );
    judge(
        "a refused transfer is seen",
        &Invalid(wrong, "c1 found 43 in x, with c1's transfer 7 from x to y, which was rejected"),
        "c1 n1 |-7xy!-| |-x43-| |-5xy-|",
    );
}

fn bank_ends(suite: &mut Suite) {
    let mut judge = |name: &str, expected: &Expected, picture: &str| {
        judge_bank(suite, name, expected, picture);
    };
    let total: &[&str] = &["BANK-TOTAL"];
    judge(
        "half a transfer",
        &Invalid(
            total,
            "c2 found a total of 295, but the total must be 300, as if c1's transfer 5 from x to y",
        ),
        "c1 n1 |-5xy-| |-9yz-|
         c2 n2                 |!x45| |!y41| |!z59| #",
    );
    judge(
        "the other half",
        &Invalid(total, "from x to y was credited but not debited"),
        "c1 n1 |-5xy-?
         c2 n2 |-9yz-| |!y46| |!x50| |!z59| #",
    );
    judge(
        "the payee is paid twice",
        &Invalid(
            total,
            "the total must be 300, as if c1's transfer 5 from x to y was credited twice",
        ),
        "c1 n1 |-5xy-| |-9yz-|
         c2 n2                 |!x45| |!y51| |!z59| #",
    );
    let twice: &[&str] = &["BANK-BALANCE"];
    judge(
        "it happened twice",
        &Invalid(twice, "c2 found 40 in x, with c1's transfer 5 from x to y twice"),
        "c1 n1 |-5xy-|
         c2 n2         |!x40| |!y60| |!z50| #",
    );
    judge(
        "each account alone could be right",
        &Invalid(twice, "which no combination of transfers explains"),
        "c1 n1 |-3xy-?
         c2 n2 |-2yz-?
         c3 n3 |-1zx-?
         c4 n4         |!x48| |!y50| |!z52| #",
    );
    judge(
        "half a transfer, and others after all balances were read",
        &Invalid(total, "the total must be 300, as if c1's transfer 5 from x to y was debited"),
        "c1 n1 |-5xy-?
         c2 n2 |-9yz-| |!x45| |!y41| |!z59| # |-1zu-|",
    );
    judge(
        "overdrawn",
        &Invalid(&["BANK-OVERDRAWN"], "c2 found -2 in account x"),
        "c1 n1 |-20xy-| |-20xz-| |-12xy-|
         c2 n2                             |!x-2| |!y82| |!z70| #",
    );
}

fn bank_ends_well(suite: &mut Suite) {
    let mut judge = |name: &str, expected: &Expected, picture: &str| {
        judge_bank(suite, name, expected, picture);
    };
    judge(
        "an unknown transfer happened",
        &Valid,
        "c1 n1 |-5xy-?
         c2 n2 |-9yz-| |!x45| |!y46| |!z59| #",
    );
    judge(
        "an unknown transfer happened between the reads of its accounts",
        &Valid,
        "c1 n1 |-5xy-?
         c2 n2 |-9yz-| |!x50| |!y46| |!z59| #",
    );
    judge(
        "an unknown transfer did not happen",
        &Valid,
        "c1 n1 |-5xy-->
         c2 n2 |-9yz-| |!x50| |!y41| |!z59| #",
    );
    judge(
        "who asks while money is moved is told of several states",
        &Valid,
        "c1 n1 |-1xz-|        |-5xy-|
         c2 n2         |!x49|         |!y55| |!z51| #
         c3 n3                                      |!x44| |!y55| |!z51| #",
    );
    judge("nothing acknowledged", &Unknown, "c1 n1 |-5xy-? \nc2 n2 |!x50| |!y50| |!z50| #");
    judge("no end", &Unknown, "c1 n1 |-5xy-| |!x45| |!y!| |!z50| #");
}

/// Replaces `#` in the picture: the accounts that the picture does not mention keep their balance.
fn judge_bank(suite: &mut Suite, name: &str, expected: &Expected, picture: &str) {
    let picture = picture.replace('#', "|!u50| |!v50| |!w50|");
    suite.judge::<Bank>(&format!("bank: {name}"), expected, &picture);
}

fn txn_list_append(suite: &mut Suite) {
    let mut judge = |name, expected, picture: &str| {
        suite.judge::<TxnListAppend>(name, expected, picture);
    };
    judge("lists: one after another", &Valid, "c1 n1 |-r+a1-| |-r1+a2-| |-r1,2-|");
    judge("lists: nobody sees anything", &Unknown, "c1 n1 |-a1-?\nc2 n1 |-r-|");
    judge(
        "lists: a transaction that failed is seen",
        &Invalid(&["G1a"], "1"),
        "c1 n1 |-a1!-|\nc2 n1           |-r1-|",
    );
    judge(
        "lists: an old list",
        &Invalid(&["G-single-realtime"], "1"),
        "c1 n1 |-a1-|\nc2 n1          |-r-|\nc1 n1                |-r1-|",
    );
    for (name, answer) in [
        ("lists: another element", "a1=a2"),
        ("lists: another key", "r=y/r"),
        ("lists: less than was asked", "r+a1=r"),
        ("lists: something else", "r=a1"),
    ] {
        let picture = format!("c1 n1 |-{answer}-| \nc2 n2 |-y/a7-| |-y/r7-|");
        judge(name, &Invalid(&["TXN-WRONG-ANSWER"], "was for a different request"), &picture);
    }
    let skewed = history("c1 n1 |-r+y/a1-|\nc2 n2 |-y/r+a2-|\nc1 n1          |-r2+y/r1-|");
    let held_to = |model| TxnListAppend::judge_as(&skewed, &[model]);
    suite.expect("lists: write skew", &Invalid(&["G2-item"], ""), &TxnListAppend::judge(&skewed));
    let weaker = held_to(Model::SnapshotIsolation);
    suite.expect("lists: write skew, which snapshots allow", &Valid, &weaker);
    let stronger = held_to(Model::RepeatableRead);
    suite.expect("lists: write skew, of repeatable reads", &Invalid(&["G2-item"], ""), &stronger);
}

fn txn_rw_register(suite: &mut Suite) {
    let mut judge = |name, expected, picture: &str| {
        suite.judge::<TxnRwRegister>(name, expected, picture);
    };
    judge("registers: one after another", &Valid, "c1 n1 |-r+w1-| |-r1+w2-| |-r2-|");
    judge(
        "registers: a transaction that failed is seen",
        &Invalid(&["G1a"], "1"),
        "c1 n1 |-w1!-|\nc2 n1           |-r1-|",
    );
    judge(
        "registers: another value",
        &Invalid(&["TXN-WRONG-ANSWER"], "was for a different request"),
        "c1 n1 |-w1=w2-| |-y/w1-| |-y/r1-|",
    );
    let old = history("c1 n1 |-w1-| |-w2-|\nc2 n2                |-r1-|");
    suite.expect(
        "registers: an old value",
        &Invalid(&["TXN-NO-ORDER"], "T2 read T0's version of x after T1 had written that key"),
        &TxnRwRegister::judge(&old),
    );
    let lost = history("c1 n1 |-r+w1-|\nc2 n2 |-r+w2-|\nc3 n1          |-r2-|");
    let lost = TxnRwRegister::judge(&lost);
    let has = |id: &str| lost.findings.iter().any(|finding| finding.id == id);
    if !has("lost-update") || has("cyclic-versions") {
        let name = "registers: no more is assumed than it takes";
        suite.failures.push(format!("{name}: {:?}", lost.findings));
    }
    let weaker = TxnRwRegister::judge_as(&old, &[Model::ReadCommitted]);
    suite.expect("registers: an old value, which is committed", &Valid, &weaker);
}

fn kafka_keeps(suite: &mut Suite) {
    suite.judge::<Kafka>(
        "kafka: shown to all, with gaps",
        &Valid,
        "c1 n1 |-s1@0-| |-s2@4-|           |-!p0=0:1,4:2-| |-!p5=-|
         c2 n2           |-p0=0:1-|        |-!p0=0:1-| |-!p1=4:2-| |-!p5=-|",
    );
    suite.judge::<Kafka>(
        "kafka: far behind, but for the end",
        &Valid,
        "c1 n1 |-s1@0-| |-s2@1-|
         c2 n2                   |-p0=-| |-p1=-|    |-!p0=0:1,1:2-| |-!p2=-|",
    );
    suite.judge::<Kafka>(
        "kafka: lost",
        &Invalid(
            &["KAFKA-LOST-WRITE"],
            "1 was sent to x by c1, and was acknowledged at 210ms with offset 0, but \
             nobody ever saw it: c2's poll of x from 0 on n2, begun at 320ms, skipped it",
        ),
        "c1 n1         |-s1@0-|  |-s2@1-|
         c2 n2                           |-p0=1:2-|  |-!p2=-|",
    );
    suite.judge::<Kafka>(
        "kafka: nobody asked so far back",
        &Valid,
        "c1 n1 |-s1@0-| |-s2@1-|
         c2 n2                   |-p1=1:2-|  |-!p2=-|",
    );
    suite.judge::<Kafka>(
        "kafka: a poll passes over what it shows in its place",
        &Invalid(&["KAFKA-LOST-WRITE", "KAFKA-INCONSISTENT-OFFSET"], "1 was sent"),
        "c1 n1 |-s1@0-| |-s2@0-|
         c2 n2                   |-p0=0:2-|  |-!p1=-|",
    );
    suite.judge::<Kafka>(
        "kafka: passed over by one, shown to another",
        &Invalid(
            &["KAFKA-POLL-SKIP"],
            "began at offset 1 and skipped a message: 1 was sent to x by c1",
        ),
        "c1 n1 |-s1@0-| |-s2@1-|
         c2 n2                   |-p0=1:2-|  |-p0=0:1-| |-!p2=-|",
    );
    suite.judge::<Kafka>(
        "kafka: what may not have been sent need not be there",
        &Valid,
        "c1 n1 |-s1@0-?
         c3 n1           |-s2@1-|
         c2 n2                   |-p0=1:2-|  |-!p2=-|",
    );
}

fn kafka_ends(suite: &mut Suite) {
    suite.judge::<Kafka>(
        "kafka: gone from the end",
        &Invalid(
            &["KAFKA-UNSEEN"],
            "2 was sent to x by c1, and was acknowledged at 310ms with offset 1, but a \
             final \
             poll returned no messages at or after that offset: c2's poll of x from \
             1 on n2, begun at 470ms",
        ),
        "c1 n1         |-s1@0-|  |-s2@1-|
         c2 n2                             |-!p0=0:1-|  |-!p1=-|",
    );
    suite.judge::<Kafka>(
        "kafka: shown, never acknowledged, and gone from the end",
        &Invalid(&["KAFKA-UNSEEN"], "2 was seen by c3 at"),
        "c1 n1 |-s1@0-|
         c4 n1           |-s2@1-?
         c3 n1                    |-p0=0:1,1:2-|
         c2 n2                                   |-!p0=0:1-|  |-!p1=-|",
    );
    suite.judge::<Kafka>(
        "kafka: a last poll that shows something has not come to the end",
        &Valid,
        "c1 n1 |-s1@0-|  |-y/s2@0-|
         c2 n2                   |-!p0=0:1+y/p0=-| |-!p1=+y/p0=0:2-| |-!p1=+y/p1=-|",
    );
    suite.judge::<Kafka>("kafka: no end", &Unknown, "c1 n1 |-s1@0-| |-!p0=0:1-|");
    suite.judge::<Kafka>("kafka: nothing sent", &Unknown, "c1 n1 |-s1@0-? \nc2 n2 |-!p0=-|");
    suite.judge::<Kafka>("kafka: no poll", &Unknown, "c1 n1 |-s1@0-|");
}

fn kafka_shows(suite: &mut Suite) {
    suite.judge::<Kafka>(
        "kafka: two messages at one offset, as senders were told",
        &Invalid(
            &["KAFKA-INCONSISTENT-OFFSET"],
            "offset 0 of x holds two different messages: 1 according to c1's send on n1 at 210ms, and 2 according to c2's send on n2",
        ),
        "c1 n1         |-s1@0-|
         c2 n2                  |-s2@0-|  |-!p1=-|",
    );
    suite.judge::<Kafka>(
        "kafka: two messages at one offset, as polls were told",
        &Invalid(&["KAFKA-INCONSISTENT-OFFSET"], "offset 0 of x holds two different messages"),
        "c1 n1         |-s1@0-?                        |-!p1=-|
         c2 n2                  |-s2@0-?
         c3 n2                           |-p0=0:1-|
         c4 n2                           |-p0=0:2-|",
    );
    suite.judge::<Kafka>(
        "kafka: twice in a log",
        &Invalid(
            &["KAFKA-DUPLICATE"],
            "1 appears in x more than once: at offset 0 according to c1's send on n1",
        ),
        "c1 n1 |-s1@0-| |-p0=0:1,1:1-| |-!p2=-|",
    );
    suite.judge::<Kafka>(
        "kafka: shown though its send failed",
        &Invalid(&["KAFKA-ABORTED-READ"], "shows 1, whose send to x had failed"),
        "c1 n1 |-s1!-| |-p0=0:1-|  |-!p1=-|",
    );
    suite.judge::<Kafka>(
        "kafka: nobody sent it",
        &Invalid(&["KAFKA-PHANTOM"], "shows 7, which nobody ever sent to x"),
        "c1 n1 |-s1@0-| |-p0=0:1,1:7-|  |-!p2=-|",
    );
    suite.judge::<Kafka>(
        "kafka: sent to another log",
        &Invalid(&["KAFKA-PHANTOM"], "shows 1, which nobody ever sent to y"),
        "c1 n1 |-s1@0-| |-y/p0=0:1-|  |-!p1=+y/p1=-|",
    );
    suite.judge::<Kafka>(
        "kafka: shown before it was sent",
        &Invalid(&["KAFKA-PHANTOM"], "shows 1, which no client had tried to send before 260ms"),
        "c1 n1                     |-s1@0-|  |-!p1=-|
         c2 n1         |-p0=0:1-|",
    );
    suite.judge::<Kafka>(
        "kafka: shown while it was sent",
        &Valid,
        "c1 n1             |-s1@0-----|  |-!p1=-|
         c2 n1         |-p0=0:1-|",
    );
}

fn kafka_orders(suite: &mut Suite) {
    let sent = |polls: &str| {
        format!(
            "c1 n1 |-s1@0-| |-s2@1-| |-s3@2-|\nc2 n2 {:27}{polls} |-!p0=0:1,1:2,2:3-| |-!p3=-|",
            ""
        )
    };
    let mut reject = |name, id: &'static [&'static str], sentence, polls: &str| {
        suite.judge::<Kafka>(name, &Invalid(id, sentence), &sent(polls));
    };
    reject(
        "kafka: leaves one out",
        &["KAFKA-INT-POLL-SKIP"],
        "jumped from offset 0 to 2 and skipped a message: 2 was sent to x by c1",
        "|-p0=0:1,2:3-|",
    );
    reject("kafka: begins late", &["KAFKA-POLL-SKIP"], "began at offset 2", "|-p1=2:3-|");
    reject(
        "kafka: begins early",
        &["KAFKA-NONMONOTONIC-POLL"],
        "c2's poll of x from 1 on n2, begun at 330ms, began at offset 0, earlier than expected",
        "|-p1=0:1-|",
    );
    reject(
        "kafka: goes back",
        &["KAFKA-INT-NONMONOTONIC-POLL"],
        "shows offset 1 and then offset 0",
        "|-p1=1:2,0:1-|",
    );
    reject("kafka: twice", &["KAFKA-INT-NONMONOTONIC-POLL"], "offset 0 and", "|-p0=0:1,0:1-|");
    for polls in ["|-p0=0:1-|", "|-p2=2:3-| |-p0=0:1-|", "|-p1=1:2-|", "|-p9=-|"] {
        suite.judge::<Kafka>("kafka: any part, from anywhere", &Valid, &sent(polls));
    }
    suite.judge::<Kafka>(
        "kafka: a sender's second message is before its first",
        &Invalid(
            &["KAFKA-NONMONOTONIC-SEND"],
            "c1 sent 1 and then 2 to x, but they were reordered: 2 is at offset 0 and 1 is at offset 1",
        ),
        "c1 n1 |-s1@1-| |-s2@0-| |-!p0=0:2,1:1-| |-!p2=-|",
    );
    suite.judge::<Kafka>(
        "kafka: senders do not wait for one another",
        &Valid,
        "c1 n1 |-s1@1-| |-y/s3@0-|        |-!p0=0:2,1:1+y/p0=0:3-| |-!p2=+y/p1=-|
         c2 n1           |-s2@0-|",
    );
}

fn kafka_commits(suite: &mut Suite) {
    let commits = |ops: &str| format!("{ops}\nc3 n3 |-s1@0-| |-!p0=0:1-| |-!p1=-|");
    let mut judge = |name, expected, ops: &str| {
        suite.judge::<Kafka>(name, expected, &commits(ops));
    };
    let ahead = &Invalid(
        &["KAFKA-COMMIT-AHEAD"],
        "that offset 5 of x is committed, but clients had committed none",
    );
    judge("kafka: commits", &Valid, "c1 n1 |-l-| |-c5-| |-l5-| |-l3-| |-l-|");
    judge("kafka: a commit may be under way", &Valid, "c1 n1 |-c5-----|\nc2 n2   |-l5-|");
    judge("kafka: a commit may have happened", &Valid, "c1 n1 |-c5-?\nc2 n2     |-l5-|");
    judge("kafka: none may be told as 0", &Valid, "c1 n1 |-l0-|");
    judge("kafka: nobody committed", ahead, "c1 n1 |-l5-|");
    judge("kafka: nobody committed so much", ahead, "c1 n1 |-c3-| |-l5-|");
    judge("kafka: nobody committed by then", ahead, "c1 n1 |-l5-| |-c5-|");
    judge("kafka: the commit failed", ahead, "c1 n1 |-c5!-| |-l5-|");
    judge("kafka: committed elsewhere", ahead, "c1 n1 |-y/c5-| |-l5-|");
}

fn lin_kv_accepts(suite: &mut Suite) {
    let mut accept = |name, picture| suite.judge::<LinKv>(name, &Valid, picture);
    accept("one client", "c1 n1 |-rnil-| |-w1-| |-r1-| |-c1:2-| |-c1:3!| |-r2-|");
    accept(
        "a read beside a write may see either",
        "c1 n1 |-w1-|  |-----w2-----|
         c2 n2            |-r1-|
         c3 n2                  |-r2-|",
    );
    accept(
        "an open write takes effect late",
        "c1 n1 |-w1-| |-w2-?
         c2 n2                |-r1-| |-r2-|",
    );
    accept(
        "an open write never takes effect",
        "c1 n1 |-w1-| |-w2-->
         c2 n2                |-r1-| |-r1-|",
    );
    accept(
        "an open compare-and-set takes effect after a later write",
        "c1 n1 |-w1-| |-c5:6-?
         c2 n2                |-w5-| |-r6-|",
    );
    accept("a failed write leaves nothing", "c1 n1 |-w1-| |-w2!-| |-r1-|");
    accept("keys are apart", "c1 n1 |-w1-| |-y/w2-| |-r1-| |-y/r2-|");
    accept(
        "a write of what is there is needed later",
        "c1 n1 |-w3-|   |-----w3----------|
         c2 n2            |-w4-|
         c3 n3                  |-r3-|",
    );
}

fn lin_kv_old_values(suite: &mut Suite) {
    let mut reject = |name, id: &'static [&'static str], sentence, picture| {
        suite.judge::<LinKv>(name, &Invalid(id, sentence), picture);
    };
    reject(
        "stale: the newer value was seen",
        &["LIN-STALE-READ"],
        "c4's read x on n3 began at 370ms, after c2's write x=2 on n2 had been acknowledged at \
         260ms, yet found 1, the previous state",
        "c1 n1         |-w1-|
         c2 n2                |-w2-|
         c3 n2                       |-r2-|
         c4 n3                                |-r1-|",
    );
    reject(
        "stale: no value, though one was there",
        &["LIN-STALE-READ"],
        "yet found no value",
        "c1 n1 |-w1-|  |-r1-|
         c2 n2                |-rnil-|",
    );
    reject(
        "lost: nobody ever saw it",
        &["LIN-LOST-WRITE"],
        "c2's write x=2 on n2 was acknowledged at 260ms, but nobody ever saw it: c4's read x on \
         n3, begun at 280ms, found 1",
        "c1 n1         |-w1-|
         c2 n2                |-w2-|
         c4 n3                       |-r1-|",
    );
    reject(
        "lost: a compare-and-set took what had been replaced",
        &["LIN-LOST-WRITE"],
        "yet c4's cas x: 1→3 on n3, begun at 290ms, found 1 instead",
        "c1 n1         |-w1-|
         c2 n2                |-w2-|  |-r2-|
         c4 n3                        |-c1:3-|",
    );
}

fn lin_kv_strange_values(suite: &mut Suite) {
    let mut reject = |name, id: &'static [&'static str], sentence, picture| {
        suite.judge::<LinKv>(name, &Invalid(id, sentence), picture);
    };
    reject(
        "phantom: nobody wrote it",
        &["LIN-PHANTOM-READ"],
        "c2's read x on n1, which ended at 260ms, found 9, which nobody ever wrote there",
        "c1 n1         |-w1-|
         c2 n1                |-r9-|",
    );
    reject(
        "phantom: its write had failed",
        &["LIN-PHANTOM-READ"],
        "though that write failed",
        "c1 n1 |-w1-| |-w9!-|
         c2 n1                |-r9-|",
    );
    reject(
        "phantom: it was written later",
        &["LIN-PHANTOM-READ"],
        "which no client had tried to write before 280ms",
        "c1 n1         |-w1-|        |-w9-|
         c2 n1                |-r9|         |-r9-|",
    );
    reject(
        "inversion: both reads overlap the write",
        &["LIN-INVERSION"],
        "a later read returned an older value: c2's read x on n2, which ended at 290ms, found 2, but c3's \
         read x on n3, begun at 310ms, found 1",
        "c1 n1         |-w1-|  |---w2-----------|
         c2 n2                   |-r2-|
         c3 n3                          |-r1-|",
    );
    reject(
        "inversion: the write is open",
        &["LIN-INVERSION"],
        "a later read returned an older value",
        "c1 n1         |-w1-|  |---w2->
         c2 n2                   |-r2-|
         c3 n3                          |-r1-|",
    );
    reject(
        "inversion: to no value",
        &["LIN-INVERSION"],
        "230ms, found no value",
        "c1 n1         |---w2------------------|
         c2 n2           |-r2-|
         c3 n3                  |-rnil-|",
    );
}

fn lin_kv_no_order(suite: &mut Suite) {
    let mut reject = |name, id: &'static [&'static str], sentence, picture| {
        suite.judge::<LinKv>(name, &Invalid(id, sentence), picture);
    };
    reject(
        "two compare-and-sets of one value",
        &["LIN-NO-ORDER"],
        "no order of the operations on x explains",
        "c1 n1 |-w1-| |-c1:2-|
         c2 n2        |-c1:3-|",
    );
    reject(
        "an open write takes effect once",
        &["LIN-INVERSION"],
        "",
        "c1 n1 |-w1-?
         c2 n2         |-r1-| |-w2-| |-r2-| |-r1-|",
    );
    reject(
        "a compare-and-set is refused for no reason",
        &["LIN-PHANTOM-READ"],
        "was rejected, though the register held the expected value",
        "c1 n1 |-w1-| |-c1:2!-|",
    );
    reject("the second key fails", &["LIN-PHANTOM-READ"], "", "c1 n1 |-w1-| |-y/w2-| |-y/r3-|");
    reject(
        "other operations are no part of it",
        &["LIN-STALE-READ"],
        "after c2's write x=2",
        "c1 n1 |-w5-| |-w1-|               |-c2:7-|   |-r7-|
         c2 n2               |-w2-|   |-r2-|
         c4 n3     |-r5-|            |-r1-|  ",
    );
}

fn lin_kv_options(suite: &mut Suite) {
    use crate::lin_kv::{Options, judge};
    let refused = history::<LinKv>("c1 n1 |-w1-| |-c1:2!-|");
    suite.expect("failures say nothing", &Valid, &judge(&refused, Options::MAELSTROM));
    // To judge a value that is written twice, a search is needed.
    let wide = "c1 n1 |w1-----------------|
                c2 n1 |w2-----------------|
                c3 n1 |w1-----------------|
                c4 n1    |-r1-||-r2-||-r1-|";
    let few = Options {
        budget: crate::Budget { states: 5, ..crate::Budget::default() },
        ..Options::STRICT
    };
    suite.expect("out of budget", &Unknown, &judge(&history(wide), few));
    suite.expect("enough budget", &Valid, &judge(&history(wide), Options::STRICT));
    suite.judge::<LinKv>("nothing answered", &Unknown, "c1 n1 |-w1-?");
}
