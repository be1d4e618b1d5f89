//! The smart contract virtual machine and its ledger.

use splitbrain_algorithms::contracts::{Accounts, Message, Replica, State, Timer, execute};
use splitbrain_algorithms::raft::{self, Configuration, Index, InstallSnapshot, LogId, Term};
use splitbrain_core::workload::contracts::{Contracts, Outcome, Transaction};
use splitbrain_core::workload::{Draw, Workload, contracts};
use splitbrain_core::{Key, NodeId, Stamp, Time};

use crate::stage::{Stage, replies};

const ESCROW: u64 = Contracts::ESCROW;
const ENOUGH: u64 = Contracts::ENOUGH_GAS;

fn transaction(from: u64, to: u64, value: u64, input: &[u64]) -> Transaction {
    Transaction { id: 0, from, to, value, gas: ENOUGH, input: input.to_vec() }
}

/// Executes transactions one after another. Returns how each of them ended.
fn run(accounts: &mut Accounts, all: &[Transaction]) -> Vec<Outcome> {
    all.iter().map(|txn| execute(accounts, txn, &mut |_| {}).0).collect()
}

#[test]
fn s5_the_sender_pays_for_the_gas_that_was_used() {
    let mut accounts = Accounts::default();
    let (outcome, gas) = execute(&mut accounts, &transaction(1, 2, 5, &[]), &mut |_| {});
    assert_eq!((outcome, accounts.coins(0)), (Outcome::Done, gas));
    assert!(gas > 0 && accounts.coins(1) == Contracts::COINS - 5 - gas);
}

#[test]
fn s5_an_endless_loop_ends_and_pays_all_of_its_gas() {
    let mut accounts = Accounts::default();
    let endless = transaction(1, Contracts::ENDLESS, 5, &[]);
    assert_eq!(execute(&mut accounts, &endless, &mut |_| {}), (Outcome::OutOfGas, ENOUGH));
    assert_eq!(accounts.coins(1), Contracts::COINS - ENOUGH);
    let poor = Transaction { gas: Contracts::COINS, ..endless };
    assert_eq!(run(&mut accounts, &[poor]), [Outcome::Refused]);
}

/// A call is atomic regardless of its gas limit.
#[test]
fn s8_a_call_that_fails_changes_nothing() {
    let mut before = Accounts::default();
    run(&mut before, &[transaction(1, ESCROW, 50, &[2])]);
    for to_try in [
        transaction(1, ESCROW, 0, &[2]),
        transaction(1, Contracts::TOKEN, 0, &[5, 2, 3]),
        transaction(1, Contracts::THIEF, 5, &[ESCROW]),
    ] {
        let mut ends = Vec::new();
        for gas in 1..500 {
            let mut accounts = before.clone();
            let (outcome, used) =
                execute(&mut accounts, &Transaction { gas, ..to_try.clone() }, &mut |_| {});
            if outcome != Outcome::Done {
                assert_eq!((outcome, used), (Outcome::OutOfGas, gas));
                accounts.pay(Contracts::FEES, 1, gas);
                assert_eq!(accounts, before, "gas {gas}");
            }
            ends.push(outcome);
        }
        assert!(ends.is_sorted_by_key(|end| *end == Outcome::Done), "more gas never hurts");
        assert_eq!(ends.last(), Some(&Outcome::Done));
    }
}

#[test]
fn s8_reverted_call_costs_only_its_gas() {
    let mut accounts = Accounts::default();
    let all = [
        transaction(1, ESCROW, 0, &[2]),
        transaction(1, Contracts::TOKEN, 7, &[51, 2, 3]),
        transaction(1, Contracts::TOKEN, 0, &[1 << 63, 2, 3]),
    ];
    assert_eq!(run(&mut accounts, &all), [Outcome::Reverted; 3]);
    assert_eq!(accounts.coins(1) + accounts.coins(0), Contracts::COINS);
    assert_eq!(accounts.load(Contracts::TOKEN, 1), Contracts::TOKENS);
}

/// The token contract rejects the coins, so the thief continues and refunds them.
#[test]
fn s8_only_the_inner_call_is_undone() {
    let mut accounts = Accounts::default();
    let all = [transaction(1, Contracts::THIEF, 100, &[Contracts::TOKEN])];
    assert_eq!(run(&mut accounts, &all), [Outcome::Done]);
    assert_eq!(accounts.coins(1) + accounts.coins(0), Contracts::COINS);
    assert_eq!((accounts.coins(Contracts::TOKEN), accounts.coins(Contracts::THIEF)), (0, 0));
}

/// The old escrow pays before it clears the deposit.
#[test]
fn s8_only_the_old_escrow_is_vulnerable_to_reentrancy() {
    let rob = |escrow| {
        let mut accounts = Accounts::default();
        let all =
            [transaction(1, escrow, 900, &[2]), transaction(3, Contracts::THIEF, 100, &[escrow])];
        assert_eq!(run(&mut accounts, &all), [Outcome::Done; 2]);
        (accounts.coins(escrow), accounts.coins(Contracts::THIEF))
    };
    assert_eq!(rob(ESCROW), (900, 100));
    let (left, stolen) = rob(Contracts::OLD_ESCROW);
    assert!(stolen >= 400 && left + stolen == 1_000, "{left} {stolen}");
}

#[test]
fn s4_1_snapshot_preserves_state_and_digest() {
    let mut state = State::default();
    for index in 0..200 {
        let request = Contracts::generate(Draw::new(Key::new(7), index));
        let contracts::Request::Transact(txn) = request else { continue };
        let (before, receipt) = (state.digest(), state.apply(&txn, &mut |_| {}));
        assert_eq!(before == state.digest(), receipt.outcome == Outcome::Refused);
        let mut restored = State::from_bytes(&state.to_bytes());
        assert_eq!((&restored, restored.digest()), (&state, state.digest()));
        assert_eq!(restored.apply(&txn, &mut |_| {}), receipt, "it is executed once");
        assert_eq!(restored, state);
    }
}

/// The node has missed the entry, so it never executes the transaction itself.
#[test]
fn responds_to_transaction_received_in_a_snapshot() {
    let txn = transaction(1, 2, 5, &[]);
    let mut node = Stage::<Replica>::boot(0, 3);
    assert!(replies(&node.request(contracts::Request::Transact(txn.clone()))).is_empty());
    let mut state = State::default();
    let receipt = state.apply(&txn, &mut |_| {});
    let snapshot = InstallSnapshot {
        term: Term(1),
        leader_id: NodeId(1),
        last_included: LogId { term: Term(1), index: Index(2) },
        configuration: Configuration::of([0, 1, 2].map(NodeId)),
        offset: 0,
        data: state.to_bytes(),
        done: true,
    };
    node.message(1, Message::Raft(raft::Message::InstallSnapshot(snapshot)));
    let (outcome, gas) = (receipt.outcome, receipt.gas);
    let answers = replies(&node.timer(Timer::Write));
    assert_eq!(answers, [Ok(contracts::Response::TransactOk { outcome, gas })]);
}

/// The checker knows only the contracts' specifications, and the machine only their code.
#[test]
fn s2_execution_satisfies_the_checker() {
    use splitbrain_checkers::Judge;
    use splitbrain_core::{History, Operation, Outcome as End, ProcessId, Validity};
    let people = [1, 2, 3, 4, 9, 0, Contracts::TOKEN, ESCROW, Contracts::OLD_ESCROW];
    let called = [1, 2, 9, 0, Contracts::TOKEN, ESCROW, Contracts::ENDLESS];
    let mut rng = Key::new(3).rng();
    let mut state = State::default();
    let mut operations = Vec::new();
    let mut done = |request, response| {
        let stamp = |order| Stamp { order, at: Time::ZERO };
        let order = u32::try_from(operations.len()).unwrap() * 2;
        operations.push(Operation::<Contracts> {
            process: ProcessId(0),
            node: NodeId(0),
            last: request == contracts::Request::Read,
            request,
            invoked: stamp(order),
            completed: Some(stamp(order + 1)),
            outcome: End::Ok(response),
        });
    };
    for id in 0..2_000 {
        let mut pick = |from: &[u64]| from[usize::try_from(rng.below(from.len() as u64)).unwrap()];
        let (from, to) = (pick(&people[..6]), pick(&called));
        let (gas, value) = (pick(&[ENOUGH, ENOUGH, 0, 60, 120]), pick(&[0, 0, 3, 40, u64::MAX]));
        let input = match pick(&[0, 1]) {
            0 if to == Contracts::TOKEN => {
                vec![pick(&[0, 3, 1 << 63]), pick(&people), pick(&people)]
            }
            _ => vec![pick(&people)],
        };
        let txn = Transaction { id, from, to, value, gas, input };
        let receipt = state.apply(&txn, &mut |_| {});
        let (outcome, gas) = (receipt.outcome, receipt.gas);
        done(contracts::Request::Transact(txn), contracts::Response::TransactOk { outcome, gas });
        if id % 10 == 0 {
            let (receipts, holdings) = (state.receipts.clone(), state.holdings());
            let digest = state.digest();
            let shown = contracts::Response::ReadOk { receipts, holdings, digest };
            done(contracts::Request::Read, shown);
        }
    }
    let verdict = Contracts::judge(&History { operations });
    assert_eq!(verdict.validity(), Validity::Valid, "{verdict:#?}");
}
