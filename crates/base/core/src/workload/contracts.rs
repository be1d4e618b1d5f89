//! `contracts`: clients transfer coins and call smart contracts, paying gas for each step.

use serde::{Deserialize, Serialize};

use super::{Draw, Spelling, Workload, list};
use crate::{Api, Rng};

/// A ledger with smart contracts.
///
/// Clients send transactions that transfer coins or call a *contract*, which is a program with its
/// own account. Execution consumes *gas*, at one coin per unit. The nodes agree on a total order of
/// transactions.
///
/// The following contracts are predeployed. Each is listed with its input:
///
/// - [`TOKEN`](Self::TOKEN), `[amount, a, b]`: transfers `amount` tokens from the caller to each of
///   `a` and `b`. Reverts if the caller has too few tokens.
/// - [`ESCROW`](Self::ESCROW), `[seller]`: holds any coins sent with the call for the seller. A
///   call without coins releases the caller's deposit to the seller, or reverts if there is none.
/// - [`OLD_ESCROW`](Self::OLD_ESCROW), `[seller]`: an earlier version that is vulnerable to
///   reentrancy. It still exists because contracts are immutable.
/// - [`THIEF`](Self::THIEF), `[escrow]`: deposits the caller's coins in the given escrow, with
///   itself as the seller, and releases them. Each time it is paid, it asks for the same coins
///   again. If the deposit is rejected, for example by the token contract, it refunds the caller.
/// - [`ENDLESS`](Self::ENDLESS), `[]`: loops until it runs out of gas.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Contracts;

impl Contracts {
    /// The number of users. Their accounts are `1..=PEOPLE`.
    pub const PEOPLE: u64 = 4;
    /// Each user's initial coin balance. All other accounts start empty.
    pub const COINS: u64 = 20_000;
    /// Each user's initial token balance.
    pub const TOKENS: u64 = 100;
    /// The account that collects gas fees.
    pub const FEES: u64 = 0;
    /// The contract that tracks token balances.
    pub const TOKEN: u64 = 100;
    /// The contract that keeps coins for a seller until the buyer releases them.
    pub const ESCROW: u64 = 101;
    /// The contract that attempts a reentrancy attack on an escrow.
    pub const THIEF: u64 = 102;
    /// The contract that loops forever.
    pub const ENDLESS: u64 = 103;
    /// The first version of the escrow. Only demos call it.
    pub const OLD_ESCROW: u64 = 104;
    /// A gas limit high enough for any call that terminates.
    pub const ENOUGH_GAS: u64 = 1_000;

    /// Returns whether `account` can send transactions. Contracts have no signing key.
    pub const fn can_sign(account: u64) -> bool {
        account != Self::FEES && account < Self::TOKEN
    }
}

/// A transaction signed by the owner of the `from` account.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Transaction {
    /// The transaction's unique ID. A node must not execute the same transaction twice.
    pub id: u64,
    /// The account that pays.
    pub from: u64,
    /// The account that is paid or, if it is a contract, called.
    pub to: u64,
    /// The number of coins to transfer.
    pub value: u64,
    /// The gas limit. Unused gas is refunded.
    pub gas: u64,
    /// The arguments to the contract.
    pub input: Vec<u64>,
}

/// How a transaction ended.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The transaction succeeded.
    Done,
    /// The contract reverted the transaction. The sender pays only for the gas used.
    Reverted,
    /// The transaction ran out of gas. The sender pays for all of it, and nothing else changes.
    OutOfGas,
    /// The transaction was rejected at no cost, because the sender cannot sign or has fewer than
    /// `value + gas` coins.
    Refused,
}

/// The result of a transaction, which must be the same on all nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Receipt {
    /// The transaction's ID.
    pub id: u64,
    /// How the transaction ended.
    pub outcome: Outcome,
    /// The amount of gas charged.
    pub gas: u64,
}

/// An account's balances.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Holding {
    /// The account.
    pub account: u64,
    /// The coin balance.
    pub coins: u64,
    /// The token balance.
    pub tokens: u64,
}

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Execute a transaction.
    Transact(Transaction),
    /// Read the node's state, which may not include the latest transactions.
    Read,
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The transaction was ordered and executed.
    TransactOk {
        /// How the transaction ended.
        outcome: Outcome,
        /// The amount of gas charged.
        gas: u64,
    },
    /// The state of the node.
    ReadOk {
        /// A receipt for every transaction that the node has executed, in order.
        receipts: Vec<Receipt>,
        /// The balances of all non-empty accounts after these transactions.
        holdings: Vec<Holding>,
        /// A hash of the whole state, including the storage of all contracts.
        digest: u64,
    },
}

impl Api for Contracts {
    type Request = Request;
    type Response = Response;
}

/// A transaction before it has an id and gas: the receiver, the coins, the input.
type Call = (u64, u64, Vec<u64>);

impl Contracts {
    fn call(rng: &mut Rng, from: u64) -> Call {
        let other = (from + rng.between(0, Self::PEOPLE - 2)) % Self::PEOPLE + 1;
        let coins = rng.between(1, 300);
        match rng.below(10) {
            0 => (Self::ENDLESS, 0, Vec::new()),
            1 => {
                // The token refuses the deposit, and the endless loop never returns.
                let robbed = match coins % 8 {
                    0..=2 => Self::TOKEN,
                    3 => Self::ENDLESS,
                    _ => Self::ESCROW,
                };
                (Self::THIEF, coins, vec![robbed])
            }
            2 | 3 => (Self::ESCROW, coins, vec![other]),
            4 | 5 => (Self::ESCROW, 0, vec![other]),
            6 => (other, coins, Vec::new()),
            _ => {
                // The caller needs twice the amount. Twice 2^63 overflows to zero, so a contract
                // that does not check for overflows would accept this call.
                let amount = if rng.below(4) == 0 { 1 << 63 } else { rng.between(1, 30) };
                (Self::TOKEN, 0, vec![amount, other, other % Self::PEOPLE + 1])
            }
        }
    }
}

impl Workload for Contracts {
    const NAME: &'static str = "contracts";
    const SHOWS_ALL: bool = true;
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("pay", |words| match *words {
            [from, to, coins] => Some(transact(from, to, coins, &[])),
            _ => None,
        }),
        ("deposit", |words| match *words {
            [from, seller, coins] => Some(transact(from, Self::ESCROW, coins, &[seller])),
            _ => None,
        }),
        ("release", |words| match *words {
            [from, seller] => Some(transact(from, Self::ESCROW, 0, &[seller])),
            _ => None,
        }),
        ("old-deposit", |words| match *words {
            [from, seller, coins] => Some(transact(from, Self::OLD_ESCROW, coins, &[seller])),
            _ => None,
        }),
        ("old-release", |words| match *words {
            [from, seller] => Some(transact(from, Self::OLD_ESCROW, 0, &[seller])),
            _ => None,
        }),
        ("give", |words| match *words {
            [from, one, other, amount] => {
                Some(transact(from, Self::TOKEN, 0, &[amount, one, other]))
            }
            _ => None,
        }),
        ("steal", |words| match *words {
            [from, coins] => Some(transact(from, Self::THIEF, coins, &[Self::ESCROW])),
            _ => None,
        }),
        ("old-steal", |words| match *words {
            [from, coins] => Some(transact(from, Self::THIEF, coins, &[Self::OLD_ESCROW])),
            _ => None,
        }),
        ("loop", |words| match *words {
            [from] => Some(transact(from, Self::ENDLESS, 0, &[])),
            _ => None,
        }),
        ("read", |words| words.is_empty().then_some(Request::Read)),
    ];

    /// A quarter of the operations are reads. Each transaction's ID is its operation index, and one
    /// in five has too little gas for most calls.
    fn generate(draw: Draw) -> Request {
        let mut rng = draw.rng();
        if rng.below(4) == 0 {
            return Request::Read;
        }
        let from = rng.between(1, Self::PEOPLE);
        let (to, value, input) = Self::call(&mut rng, from);
        let gas = if rng.below(5) == 0 { rng.between(1, 150) } else { Self::ENOUGH_GAS };
        Request::Transact(Transaction { id: u64::from(draw.index), from, to, value, gas, input })
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Read)
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Read)
    }

    fn describe_request(request: &Request) -> String {
        let Request::Transact(Transaction { from, to, value, gas, input, .. }) = request else {
            return "read".into();
        };
        let input = |nth: usize| input.get(nth).copied().unwrap_or(0);
        let what = match *to {
            Self::TOKEN => format!("give {from}→{} {}: {}", input(1), input(2), input(0)),
            Self::ESCROW if *value == 0 => format!("release {from}→{}", input(0)),
            Self::ESCROW => format!("deposit {from}→{}: {value}", input(0)),
            Self::OLD_ESCROW if *value == 0 => format!("old-release {from}→{}", input(0)),
            Self::OLD_ESCROW => format!("old-deposit {from}→{}: {value}", input(0)),
            Self::THIEF if input(0) == Self::OLD_ESCROW => format!("old-steal {from}: {value}"),
            Self::THIEF if input(0) == Self::ESCROW => format!("steal {from}: {value}"),
            Self::THIEF => format!("steal from {} {from}: {value}", name(input(0))),
            Self::ENDLESS => format!("loop {from}"),
            to => format!("pay {from}→{to}: {value}"),
        };
        if *gas < Self::ENOUGH_GAS { format!("{what} (gas {gas})") } else { what }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::TransactOk { outcome, gas } => format!("{}, gas {gas}", outcome.name()),
            Response::ReadOk { receipts, holdings, .. } => {
                let coins = holdings.iter().filter(|it| it.coins > 0);
                let coins = coins.map(|it| format!("{}:{}", name(it.account), it.coins));
                format!("{} after {}", list(&coins.collect::<Vec<_>>()), receipts.len())
            }
        }
    }
}

impl Outcome {
    /// Returns the outcome's display name, such as `out of gas`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Reverted => "reverted",
            Self::OutOfGas => "out of gas",
            Self::Refused => "refused",
        }
    }
}

/// Returns an account's display name: a user's number or a contract's name.
pub fn name(account: u64) -> String {
    match account {
        Contracts::FEES => "fees".into(),
        Contracts::TOKEN => "token".into(),
        Contracts::ESCROW => "escrow".into(),
        Contracts::THIEF => "thief".into(),
        Contracts::ENDLESS => "endless".into(),
        Contracts::OLD_ESCROW => "old escrow".into(),
        person => person.to_string(),
    }
}

/// A transaction of a scenario, with enough gas. Its id is made of its other parts, so a scenario
/// cannot contain the same transaction twice.
fn transact(from: u64, to: u64, value: u64, input: &[u64]) -> Request {
    let parts = [from, to, value].into_iter().chain(input.iter().copied());
    let id = parts.fold(0_u64, |id, part| id.wrapping_mul(1_009).wrapping_add(part));
    let (gas, input) = (Contracts::ENOUGH_GAS, input.to_vec());
    Request::Transact(Transaction { id, from, to, value, gas, input })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Key;

    #[test]
    fn every_contract_is_called_and_some_deposits_are_released() {
        let (mut deposits, mut released, mut called) = (Vec::new(), 0, [0; 5]);
        for index in 0..1_000 {
            let request = Contracts::generate(Draw::new(Key::new(3), index));
            let Request::Transact(it) = request else { continue };
            assert!(Contracts::can_sign(it.from) && it.id == u64::from(index) && it.from != it.to);
            assert!(it.to != Contracts::OLD_ESCROW);
            let to = it.to.saturating_sub(Contracts::TOKEN - 1);
            called[usize::try_from(to).unwrap()] += 1;
            if it.to == Contracts::ESCROW && it.value > 0 {
                deposits.push((it.from, it.input));
            } else if it.to == Contracts::ESCROW {
                released += usize::from(deposits.contains(&(it.from, it.input)));
            }
        }
        assert!(called.iter().all(|count| *count > 40) && released > 80, "{called:?} {released}");
    }

    #[test]
    fn the_json_form() {
        let transaction = Transaction { id: 7, from: 1, to: 2, value: 5, gas: 9, input: vec![] };
        let request = Request::Transact(transaction);
        let text = r#"{"type":"transact","id":7,"from":1,"to":2,"value":5,"gas":9,"input":[]}"#;
        assert_eq!(serde_json::to_string(&request).unwrap(), text);
        assert_eq!(serde_json::from_str::<Request>(text).unwrap(), request);
        let answer = Response::TransactOk { outcome: Outcome::OutOfGas, gas: 9 };
        let text = r#"{"type":"transact_ok","outcome":"out_of_gas","gas":9}"#;
        assert_eq!(serde_json::from_str::<Response>(text).unwrap(), answer);
    }

    #[test]
    fn requests_in_words() {
        let said = |to, value, input: &[u64]| {
            let input = input.to_vec();
            let transaction = Transaction { id: 7, from: 1, to, value, gas: 50, input };
            Contracts::describe_request(&Request::Transact(transaction))
        };
        assert_eq!(said(2, 5, &[]), "pay 1→2: 5 (gas 50)");
        assert_eq!(said(Contracts::ESCROW, 5, &[3]), "deposit 1→3: 5 (gas 50)");
        assert_eq!(said(Contracts::ESCROW, 0, &[3]), "release 1→3 (gas 50)");
        assert_eq!(said(Contracts::TOKEN, 0, &[9, 2, 3]), "give 1→2 3: 9 (gas 50)");
        assert_eq!(said(Contracts::THIEF, 5, &[Contracts::ESCROW]), "steal 1: 5 (gas 50)");
        assert_eq!(
            said(Contracts::THIEF, 5, &[Contracts::TOKEN]),
            "steal from token 1: 5 (gas 50)"
        );
    }
}
