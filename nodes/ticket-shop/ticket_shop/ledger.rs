//! A server's list of orders, and what they amount to when they are carried out from the top.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

/// What an order asks for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Wish {
    /// Give this seat back.
    Refund(u8),
    /// Buy this seat.
    Buy(u8),
    /// Only send a receipt.
    Look,
}

/// An order that a server has accepted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The reading of the server's clock, if the ledger is sorted by one.
    pub(crate) stamp: u64,
    pub(crate) wish: Wish,
    pub(crate) id: u64,
    pub(crate) customer: NodeId,
    pub(crate) term: u64,
}

/// What became of one order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Line {
    pub(crate) id: u64,
    pub(crate) seat: u8,
    pub(crate) outcome: Outcome,
}

/// The effect of an order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Outcome {
    /// The customer has paid for the seat, which had been given back this many times.
    Paid(u32),
    /// Somebody else has the seat.
    Taken,
    /// An earlier order has bought the seat for this customer.
    Owned,
    /// The customer has the money back.
    Refunded,
    /// The customer had no such ticket to give back.
    Denied,
    /// The receipt doesn't mention the order. Only a customer can notice that.
    Ignored,
}

/// Carries out all entries in order. One that only looks has no line.
pub(crate) fn lines(entries: &[Entry]) -> impl Iterator<Item = (&Entry, Option<Line>)> {
    let mut sales = BTreeMap::<u8, &Entry>::new();
    let mut refunds = BTreeMap::new();

    entries.iter().map(move |entry| {
        let (Wish::Buy(seat) | Wish::Refund(seat)) = entry.wish else { return (entry, None) };
        let sale = sales.get(&seat);
        let is_owner = sale.is_some_and(|sale| sale.customer == entry.customer);
        let refund_count = refunds.entry(seat).or_insert(0);

        let outcome = match entry.wish {
            // A retry that the server didn't recognize is charged again.
            Wish::Buy(_) if sale.is_none_or(|sale| sale.id == entry.id) => {
                sales.insert(seat, entry);
                Outcome::Paid(*refund_count)
            }
            Wish::Buy(_) if is_owner => Outcome::Owned,
            Wish::Buy(_) => Outcome::Taken,
            _ if is_owner => {
                sales.remove(&seat);
                *refund_count += 1;
                Outcome::Refunded
            }
            _ => Outcome::Denied,
        };
        (entry, Some(Line { id: entry.id, seat, outcome }))
    })
}

/// The lines of one customer.
pub(crate) fn receipt(entries: &[Entry], customer: NodeId) -> Vec<Line> {
    let own = lines(entries).filter(|(entry, _)| entry.customer == customer);
    own.filter_map(|(_, line)| line).collect()
}

impl fmt::Display for Wish {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Buy(seat) => write!(f, "buy {seat}"),
            Self::Refund(seat) => write!(f, "refund {seat}"),
            Self::Look => write!(f, "look 0"),
        }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Paid(_) => "paid",
            Self::Taken => "taken",
            Self::Owned => "owned",
            Self::Refunded => "refunded",
            Self::Denied => "denied",
            Self::Ignored => "ignored",
        })
    }
}
