//! `contracts`: clients send money and call programs that keep money, and pay for each step.

use serde::{Deserialize, Serialize};

use super::{Draw, Spelling, Workload, list};
use crate::{Api, Rng};

/// A ledger that computes. Clients send transactions, which move coins or call a *contract*: a
/// program that has an account of its own. The execution of a program costs *gas*, and each unit of
/// gas costs a coin. The nodes agree on one order of all transactions.
///
/// The contracts exist from the beginning. Each has an account, and an input:
///
/// - [`TOKEN`](Self::TOKEN), `[amount, a, b]`: moves `amount` tokens from the caller to `a`, and
///   the same amount to `b`. If the caller has too few tokens, the contract reverts.
/// - [`ESCROW`](Self::ESCROW), `[seller]`: if the caller sends coins, the contract keeps them for
///   this seller. If the caller sends none, the contract pays the seller the coins that this caller
///   has deposited for him, and reverts if there are none.
/// - [`OLD_ESCROW`](Self::OLD_ESCROW), `[seller]`: the same, but a thief can rob it. Nobody can
///   change a contract, so it is still there.
/// - [`THIEF`](Self::THIEF), `[escrow]`: deposits the caller's coins in this escrow, with itself as
///   the seller, and asks the escrow to pay them out. Each time it is paid, it asks for the same
///   coins again. If the deposit is refused, as by the token contract, the thief pays the coins
///   back to its caller.
/// - [`ENDLESS`](Self::ENDLESS), `[]`: never ends by itself.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Contracts;

impl Contracts {
    /// The number of people. Their accounts are `1..=PEOPLE`.
    pub const PEOPLE: u64 = 4;
    /// The coins that each of them has at the beginning. Nobody else has any.
    pub const COINS: u64 = 20_000;
    /// The tokens that each of them has at the beginning.
    pub const TOKENS: u64 = 100;
    /// The account that gets the coins for gas.
    pub const FEES: u64 = 0;
    /// The contract that knows who has how many tokens.
    pub const TOKEN: u64 = 100;
    /// The contract that keeps coins for a seller until the buyer releases them.
    pub const ESCROW: u64 = 101;
    /// The contract that tries to rob the escrow.
    pub const THIEF: u64 = 102;
    /// The contract with an endless loop.
    pub const ENDLESS: u64 = 103;
    /// The first version of the escrow. Only demos call it.
    pub const OLD_ESCROW: u64 = 104;
    /// Every call that ends by itself uses less gas than this.
    pub const ENOUGH_GAS: u64 = 1_000;

    /// Whether this account can send transactions. Contracts have no key to sign with.
    pub const fn can_sign(account: u64) -> bool {
        account != Self::FEES && account < Self::TOKEN
    }
}

/// A transaction, which was signed by the owner of the account `from`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Transaction {
    /// The name of the transaction. A node that gets it again must not execute it again.
    pub id: u64,
    /// The account that pays.
    pub from: u64,
    /// The account that is paid or, if it is a contract, called.
    pub to: u64,
    /// The coins for `to`.
    pub value: u64,
    /// The gas that the execution may use. What it does not use is paid back.
    pub gas: u64,
    /// The input of the contract.
    pub input: Vec<u64>,
}

/// How a transaction ended.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// It was executed.
    Done,
    /// The contract has refused it: only the gas that was used is paid.
    Reverted,
    /// The gas was not enough: all of it is paid, and nothing else happens.
    OutOfGas,
    /// It was not executed, and costs nothing: the sender cannot sign, or has fewer coins than
    /// `value` and `gas` together.
    Refused,
}

/// What happened to a transaction. It is the same on all nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Receipt {
    /// The transaction.
    pub id: u64,
    /// How it ended.
    pub outcome: Outcome,
    /// The gas that was used, and paid.
    pub gas: u64,
}

/// The coins and tokens of an account.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Holding {
    /// The account.
    pub account: u64,
    /// Its coins.
    pub coins: u64,
    /// Its tokens.
    pub tokens: u64,
}

/// A request of a client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Execute a transaction.
    Transact(Transaction),
    /// Read the state of the node, which may lack the newest transactions.
    Read,
}

/// A response of a node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The transaction has its place in the order, and was executed there.
    TransactOk {
        /// How it ended.
        outcome: Outcome,
        /// The gas that was used, and paid.
        gas: u64,
    },
    /// The state of the node.
    ReadOk {
        /// All transactions that the node has executed, in their order.
        receipts: Vec<Receipt>,
        /// The coins and tokens of every account that has any, after these transactions.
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

    /// A quarter of the operations are reads. The id of a transaction is the number of its
    /// operation. One transaction in five has too little gas for most calls.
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
    /// The outcome in words: `out of gas`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Reverted => "reverted",
            Self::OutOfGas => "out of gas",
            Self::Refused => "refused",
        }
    }
}

/// The name of an account for people: the number of a person, or the contract's name.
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
