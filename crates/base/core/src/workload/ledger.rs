//! `ledger`: clients spend coins, and no coin may be spent twice.

use std::hash::Hash;

use serde::{Deserialize, Deserializer, Serialize};

use super::{Draw, Fact, Spelling, Workload, list};
use crate::{Api, Fingerprint};

/// Clients pay with coins and read the list of payments. Some payments attempt to double-spend a
/// coin that another client is spending concurrently.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ledger;

/// A payment, which always spends a whole coin.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Payment {
    /// The coin.
    pub coin: u64,
    /// The recipient, which is unique within a run.
    pub to: u64,
}

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Spend a coin. A node may reject the payment if it has seen another that spends that coin.
    Pay(Payment),
    /// Read the ledger.
    Read,
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The node accepted the payment. The coin will eventually be spent, either by this payment or
    /// by a conflicting one that is confirmed first.
    PayOk,
    /// The confirmed payments.
    ReadOk {
        /// The payments, in ledger order.
        #[serde(deserialize_with = "payments_or_null")]
        payments: Vec<Payment>,
    },
}

fn payments_or_null<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Payment>, D::Error> {
    super::list_or_null(from)
}

/// Returns a hash that identifies `value`.
///
/// Accidental collisions are very unlikely. A real ledger needs a cryptographic hash function, such
/// as SHA-256, because attackers will search for collisions deliberately.
pub fn hash(value: &impl Hash) -> u64 {
    Fingerprint::of(value).0
}

impl Api for Ledger {
    type Request = Request;
    type Response = Response;
}

impl Ledger {
    /// The maximum distance between the number of a payment's operation and the number of its coin.
    const APART_MAX: u64 = 4;
}

impl Workload for Ledger {
    const NAME: &'static str = "ledger";
    const HAS_BLOCKS: bool = true;
    const SHOWS_ALL: bool = true;
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("pay", |words| match *words {
            [coin, to] => Some(Request::Pay(Payment { coin, to })),
            _ => None,
        }),
        ("read", |words| words.is_empty().then_some(Request::Read)),
    ];

    /// A third of the operations are reads. Each payment uses its operation index as the recipient.
    /// Half of the payments also use it as the coin, and the rest use an earlier operation's index.
    fn generate(draw: Draw) -> Request {
        let mut rng = draw.rng();
        if rng.below(3) == 0 {
            return Request::Read;
        }
        let to = u64::from(draw.index);
        let back = if rng.below(2) == 0 { rng.between(1, Self::APART_MAX) } else { 0 };
        Request::Pay(Payment { coin: to.saturating_sub(back), to })
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Read)
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Read)
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Pay(Payment { coin, to }) => format!("pay {coin}→{to}"),
            Request::Read => "read".into(),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::PayOk => String::new(),
            Response::ReadOk { payments } => {
                let shown =
                    payments.iter().map(|payment| format!("{}→{}", payment.coin, payment.to));
                list(&shown.collect::<Vec<_>>())
            }
        }
    }

    fn facts(request: &Request, response: Option<&Response>) -> Vec<Fact> {
        match (request, response) {
            (Request::Pay(payment), _) => vec![Fact::Adds(payment.coin)],
            (_, Some(Response::ReadOk { payments })) => {
                Fact::of_elements(payments.iter().map(|payment| payment.coin))
            }
            _ => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::Key;

    #[test]
    fn some_coins_are_spent_twice() {
        let mut spent: BTreeMap<u64, u32> = BTreeMap::new();
        for index in 0..1_000 {
            if let Request::Pay(payment) = Ledger::generate(Draw::new(Key::new(3), index)) {
                assert_eq!(payment.to, u64::from(index));
                *spent.entry(payment.coin).or_default() += 1;
            }
        }
        let twice = spent.values().filter(|count| **count > 1).count();
        assert!((60..200).contains(&twice), "{twice} of {}", spent.len());
    }

    #[test]
    fn the_json_form() {
        let request = Request::Pay(Payment { coin: 3, to: 17 });
        let text = r#"{"type":"pay","coin":3,"to":17}"#;
        assert_eq!(serde_json::to_string(&request).unwrap(), text);
        assert_eq!(serde_json::from_str::<Request>(text).unwrap(), request);
        let empty: Response =
            serde_json::from_str(r#"{"type":"read_ok","payments":null}"#).unwrap();
        assert_eq!(empty, Response::ReadOk { payments: Vec::new() });
    }
}
