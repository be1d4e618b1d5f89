//! `bank`: clients move money between accounts on different nodes, and no money may appear or
//! disappear.

use serde::{Deserialize, Serialize};

use super::{Draw, Spelling, Workload, key_name};
use crate::Api;

/// Clients move money from one account to another, and read the balance of an account.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Bank;

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Atomically move money from one account to another. The request is rejected if the source
    /// account has insufficient funds.
    Transfer {
        /// The account that pays.
        from: u64,
        /// The account that receives the money.
        to: u64,
        /// The amount, which is always positive.
        amount: i64,
    },
    /// Read an account's balance, which must reflect every transfer acknowledged before this
    /// request was sent. A node that does not know the balance replies with
    /// [`TEMPORARILY_UNAVAILABLE`](crate::ErrorCode::TEMPORARILY_UNAVAILABLE).
    Balance {
        /// The account.
        account: u64,
    },
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The money was moved.
    TransferOk,
    /// The result of reading a balance.
    BalanceOk {
        /// The balance, which is never negative.
        balance: i64,
    },
}

impl Api for Bank {
    type Request = Request;
    type Response = Response;
}

impl Bank {
    /// The number of accounts. Their IDs are `0..ACCOUNTS` throughout the run.
    pub const ACCOUNTS: u64 = 6;
    /// The initial balance of each account.
    pub const OPENING: i64 = 50;
    /// The maximum amount of a transfer. Accounts are so small that some transfers are refused.
    const AMOUNT_MAX: u64 = 20;
}

impl Workload for Bank {
    const NAME: &'static str = "bank";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("transfer", |words| match *words {
            [from, to, amount] => {
                Some(Request::Transfer { from, to, amount: i64::try_from(amount).ok()? })
            }
            _ => None,
        }),
        ("balance", |words| match *words {
            [account] => Some(Request::Balance { account }),
            _ => None,
        }),
    ];

    /// Generates 75% transfers and 25% balance reads, on average.
    fn generate(draw: Draw) -> Request {
        let mut rng = draw.rng();
        let account = rng.below(Self::ACCOUNTS);
        if rng.below(4) == 3 {
            return Request::Balance { account };
        }
        let to = (account + rng.between(1, Self::ACCOUNTS - 1)) % Self::ACCOUNTS;
        let amount = i64::try_from(rng.between(1, Self::AMOUNT_MAX)).unwrap_or(1);
        Request::Transfer { from: account, to, amount }
    }

    /// Each client reads all balances, one after another.
    fn last(_: Draw) -> Option<Request> {
        Some(Request::Balance { account: 0 })
    }

    fn follow_up(request: &Request, _: &Response) -> Option<Request> {
        match request {
            Request::Balance { account } if account + 1 < Self::ACCOUNTS => {
                Some(Request::Balance { account: account + 1 })
            }
            Request::Balance { .. } | Request::Transfer { .. } => None,
        }
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Balance { .. })
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Transfer { from, to, amount } => {
                format!("transfer {amount} from {} to {}", key_name(*from), key_name(*to))
            }
            Request::Balance { account } => format!("balance of {}", key_name(*account)),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::TransferOk => String::new(),
            Response::BalanceOk { balance } => balance.to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Key;

    #[test]
    fn money_is_moved_between_two_accounts() {
        let mut transfers = 0;
        for index in 0..1_000 {
            let request = Bank::generate(Draw::new(Key::new(3), index));
            if let Request::Transfer { from, to, amount } = request {
                assert!(from != to && from.max(to) < Bank::ACCOUNTS, "{from} to {to}");
                assert!((1..=20).contains(&amount), "{amount}");
                transfers += 1;
            }
        }
        assert!((700..800).contains(&transfers), "{transfers}");
    }

    #[test]
    fn clients_read_all_balances_at_the_end() {
        let answer = Response::BalanceOk { balance: 0 };
        let first = Bank::last(Draw::new(Key::new(3), 0));
        let asked: Vec<Request> =
            std::iter::successors(first, |request| Bank::follow_up(request, &answer)).collect();
        let all = (0..Bank::ACCOUNTS).map(|account| Request::Balance { account });
        assert_eq!(asked, all.collect::<Vec<_>>());
    }
}
