//! The forged blocks of [`Duty::CheckBlocks`](crate::Duty::CheckBlocks).
//!
//! PROBLEM     Each ledger has its own types for blocks and messages.
//! IDEA        Look at a message as JSON. A block is whatever has a list of the workload's payments
//!             beside something else, such as its parent. Change this list, and nothing else.
//! RULES       No payment is invented, because its owner would have to sign it.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use splitbrain_core::opaque::OpaqueNode;
use splitbrain_core::workload::Workload;
use splitbrain_core::{Effect, History, Key, LIES, Lie, NodeId};

/// Forges messages of the type `M`. Code without serde bounds can use it.
pub(super) struct Forger<M> {
    write: fn(&M) -> Option<Value>,
    read: fn(Value) -> Option<M>,
    /// The first payment that a liar has sent in a block. Later chains have spent its coin.
    old: Option<Value>,
}

impl<M: Serialize + DeserializeOwned> Forger<M> {
    pub(super) fn new() -> Self {
        Self {
            write: |message| serde_json::to_value(message).ok(),
            read: |value| serde_json::from_value(value).ok(),
            old: None,
        }
    }
}

impl<M> Forger<M> {
    /// The forger of another run.
    pub(super) const fn fresh(&self) -> Self {
        Self { write: self.write, read: self.read, old: None }
    }

    /// Forges the blocks that the liar `me` sends.
    pub(super) fn deceive<N: OpaqueNode<Message = M>>(
        &mut self,
        lie: Lie,
        me: NodeId,
        accepted: &dyn Fn() -> Vec<Value>,
        effects: &mut Vec<Effect<N>>,
    ) {
        for mut effect in std::mem::take(effects) {
            if let Effect::Send { to, message, .. } = &mut effect
                && *to != me
                && (lie != Lie::Equivocation || to.0 % 2 == 1)
                && let Some(mut value) = (self.write)(message)
                && let Some(what) =
                    forge(&mut value, &mut self.old, accepted, N::fingerprint(message).0)
                && let Some(forged) = (self.read)(value)
            {
                *message = forged;
                effects.push(Effect::Note(format!("{LIES}{to}: {what}").into()));
            }
            effects.push(effect);
        }
    }
}

/// The requests that have succeeded so far. A refused payment must never be carried out.
pub(super) fn accepted<W: Workload>(history: &History<W>) -> Vec<Value> {
    let done = history.operations.iter().filter(|it| it.response().is_some());
    done.flat_map(|it| serde_json::to_value(&it.request)).collect()
}

/// Changes a block of a message, and says how; `None` if there is nothing to change.
fn forge(
    message: &mut Value,
    old: &mut Option<Value>,
    accepted: &dyn Fn() -> Vec<Value>,
    pick: u64,
) -> Option<String> {
    let mut blocks = Vec::new();
    find_blocks(message, &mut blocks);
    let old = old.get_or_insert(blocks.first()?[0].clone());
    let mut rng = Key::new(pick).rng();
    if rng.below(2) == 0 {
        let accepted = accepted();
        return blocks.into_iter().flatten().find_map(|payment| redirect(payment, &accepted));
    }
    rng.shuffle(&mut blocks);
    let payments = blocks.pop()?;
    let again = if rng.below(2) == 0 { payments[0].clone() } else { old.clone() };
    let what = format!("a block spends coin {} again", again["coin"]);
    payments.push(again);
    Some(what)
}

/// Replaces a payment by another one with the same coin, if a client has made one.
fn redirect(payment: &mut Value, accepted: &[Value]) -> Option<String> {
    let (coin, to) = (payment.get("coin")?, payment.get("to")?);
    let other = &accepted.iter().find(|it| it["coin"] == *coin && it["to"] != *to)?["to"];
    let what = format!("a forged block pays coin {coin} to {other} instead of {to}");
    payment["to"] = other.clone();
    Some(what)
}

/// Collects the payments of each block that has some.
fn find_blocks<'a>(value: &'a mut Value, blocks: &mut Vec<&'a mut Vec<Value>>) {
    let parts: Vec<&mut Value> = match value {
        Value::Array(items) => items.iter_mut().collect(),
        Value::Object(fields) => fields.values_mut().collect(),
        _ => return,
    };
    let has_more = parts.len() > 1;
    for part in parts {
        if has_more && part[0]["coin"].is_u64() && part[0]["to"].is_u64() {
            blocks.extend(part.as_array_mut());
        } else {
            find_blocks(part, blocks);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use splitbrain_core::workload::ledger::Payment;

    use super::*;

    fn payments(coins: &[u64]) -> Value {
        coins.iter().map(|&coin| json!(Payment { coin, to: 9 })).collect()
    }

    #[test]
    fn a_block_gets_another_receiver_or_spends_a_coin_again() {
        let chain = |last| json!({"Chain": [{"parent": 0, "paid": payments(&[1])}, [7, last]]});
        let rival = || vec![json!(Payment { coin: 2, to: 5 })];
        let forged = |pick| {
            let mut message = chain(payments(&[2]));
            forge(&mut message, &mut None, &rival, pick).unwrap();
            message
        };
        let all: Vec<Value> = (0..100).map(forged).collect();
        for last in [rival().into(), payments(&[2, 2]), payments(&[2, 1])] {
            assert!(all.contains(&chain(last)));
        }
    }

    #[test]
    fn payments_alone_are_no_block() {
        for mut message in [json!({"Pay": {"payments": payments(&[1, 2])}}), json!("Ask")] {
            assert_eq!(forge(&mut message, &mut None, &Vec::new, 0), None);
        }
    }
}
