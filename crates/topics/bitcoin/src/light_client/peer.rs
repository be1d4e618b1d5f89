//! The provided full node, which responds to a wallet honestly or with lies.

use std::collections::BTreeMap;

use splitbrain_core::{Context, ErrorCode, Given, Node, NodeId, RequestId, ms};

use super::message::Message;
use super::world::{EPOCH_MS, LAST_EPOCH, WORLD};
use super::{LightClient, Request};
use crate::hash::Hash256;
use crate::merkle::Proof;

/// Longer than the network's latency, so a message that is sent this much later arrives later.
const LAG_MS: u64 = 25;

/// A node in the `peer` part. It must not be crashed or paused, because it follows the chain's
/// schedule with a timer. `WORKLOADS.md` lists its parameters.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Peer {
    epoch: usize,
    /// The lies to choose from for each response. An honest peer has none.
    lies: Vec<Lie>,
    /// The first response about each transaction, for `late-duplicates`.
    first_responses: BTreeMap<Hash256, Message>,
}

/// A peer's timers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    NewBlocks,
    /// The arrival time keeps a repeated query from restarting the timer.
    Respond {
        to: NodeId,
        arrived_ms: u64,
        query: Message,
    },
    Duplicate {
        to: NodeId,
        response: Message,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Lie {
    ForgedProof,
    Denial,
    CheapChain,
    InvalidChain,
    StaleChain,
    TiedChain,
    PartialChain,
    BrokenChain,
    Silence,
}

const LIES: [(&str, Lie); 9] = [
    ("forged-proof", Lie::ForgedProof),
    ("denial", Lie::Denial),
    ("cheap-chain", Lie::CheapChain),
    ("invalid-chain", Lie::InvalidChain),
    ("stale-chain", Lie::StaleChain),
    ("tied-chain", Lie::TiedChain),
    ("partial-chain", Lie::PartialChain),
    ("broken-chain", Lie::BrokenChain),
    ("silence", Lie::Silence),
];

impl Given for Peer {
    const PART: &'static str = "peer";
    const BESIDE: &'static str = "wallet";
}

impl Node for Peer {
    type Api = LightClient;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        // Shrinking removes nodes, but must never leave the wallet without an honest peer.
        let honest_node = cx.parameter("honest-node", 2).min(cx.node_count() as u64);
        let may_lie = honest_node != u64::from(cx.id().0) + 1;
        let enabled = LIES.iter().filter(|(name, _)| may_lie && cx.parameter(name, 0) > 0);
        let lies = Vec::from_iter(enabled.map(|(_, lie)| *lie));
        cx.role(if lies.is_empty() { "honest" } else { "liar" });
        cx.set_timer(Timer::NewBlocks, ms(EPOCH_MS));
        Self { epoch: 0, lies, first_responses: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "ask the wallet");
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, query: Message) {
        // Liars try to have both the first word and the last.
        let delay_ms = match self.lies.is_empty() {
            true if is_lost(cx, &query) => return,
            true => honest_delay_ms(cx, &query),
            false if cx.parameter("liar-delay-ms", 0) > 0 => cx.parameter("liar-delay-ms", 0),
            false => *pick(cx, &[0, 0, 0, 600]),
        };
        if delay_ms == 0 {
            return self.respond(cx, from, &query);
        }
        let arrived_ms = cx.now().as_millis();
        cx.set_timer(Timer::Respond { to: from, arrived_ms, query }, ms(delay_ms));
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Respond { to, query, .. } => self.respond(cx, to, &query),
            Timer::Duplicate { to, response } => cx.send(to, response),
            Timer::NewBlocks => {
                self.epoch += 1;
                if self.epoch < LAST_EPOCH {
                    cx.set_timer(Timer::NewBlocks, ms(EPOCH_MS));
                }
            }
        }
    }
}

impl Peer {
    fn respond(&mut self, cx: &mut Context<Self>, to: NodeId, query: &Message) {
        cx.count("queries", 1);
        let lie = (!self.lies.is_empty()).then(|| *pick(cx, &self.lies));
        let honest = WORLD.honest(self.epoch);
        let ledger = match lie {
            Some(Lie::Silence) => return,
            Some(Lie::TiedChain) => match query {
                // A wallet that saw the tied chain first would be right to keep it.
                Message::GetHeaders { locator } if locator.first() != Some(&honest.tip()) => return,
                _ => &WORLD.tied[self.epoch],
            },
            Some(Lie::PartialChain) => &WORLD.partial[self.epoch],
            Some(Lie::CheapChain) => &WORLD.cheap,
            Some(Lie::InvalidChain) => pick(cx, &WORLD.invalid[self.epoch]),
            Some(Lie::StaleChain) => WORLD.honest(self.epoch.saturating_sub(*pick(cx, &[1, 3]))),
            Some(Lie::ForgedProof | Lie::Denial | Lie::BrokenChain) | None => honest,
        };
        let response = match (query, lie) {
            (Message::GetHeaders { .. }, Some(Lie::Denial)) => Message::Headers { headers: vec![] },
            // Replaying old headers tempts a wallet to cut its chain, or to count work twice.
            (Message::GetHeaders { .. }, Some(Lie::StaleChain)) => ledger.headers_after(&[]),
            // This has the honest tip, which a wallet must not remember as invalid or as known.
            (Message::GetHeaders { .. }, Some(Lie::BrokenChain)) => {
                let raw = &ledger.chain.raw;
                Message::Headers { headers: [&raw[1..2], &raw[3..]].concat() }
            }
            (Message::GetHeaders { locator }, _) => ledger.headers_after(locator),
            (&Message::GetProof { txid }, Some(Lie::Denial)) => Message::NotFound { txid },
            (&Message::GetProof { txid }, Some(Lie::ForgedProof)) => self.forge_proof(cx, txid),
            (&Message::GetProof { txid }, _) => ledger.prove(txid),
            _ => return,
        };
        if let Message::Headers { headers } = &response {
            cx.count("headers", headers.len() as u64);
        }
        if let Message::GetProof { txid } = query
            && cx.parameter("late-duplicates", 0) > 0
        {
            let first = self.first_responses.entry(*txid).or_insert_with(|| response.clone());
            cx.set_timer(Timer::Duplicate { to, response: first.clone() }, ms(LAG_MS));
        }
        cx.send(to, response);
    }

    fn forge_proof(&self, cx: &mut Context<Self>, txid: Hash256) -> Message {
        let ledger = WORLD.honest(self.epoch);
        let other = pick(cx, &ledger.blocks);
        let (block, proof) = match (cx.choose(4), ledger.prove(txid)) {
            (0, _) => return ledger.prove(other.txids[0]),
            (1, Message::Found { proof, .. }) => (other.hash, proof),
            (2, Message::Found { block, .. }) => (block, Proof::build(&other.txids, 0).0),
            (2, _) => (other.hash, Proof::default()),
            _ => (other.hash, Proof::build(&other.txids, 0).0),
        };
        Message::Found { txid, block, proof }
    }
}

/// Random loss almost never drops seven queries in a row, although the exercise allows it. This
/// drops all but those in one short window per period, which differs for each kind of query.
fn is_lost(cx: &mut Context<Peer>, query: &Message) -> bool {
    const RETRY_MS: u64 = 100;
    let offset_ms = match query {
        Message::GetProof { txid } => u64::from(txid.0[0]) * 4,
        _ => 2 * RETRY_MS,
    };
    let phase_ms = (cx.now().as_millis() + offset_ms).checked_rem(cx.parameter("honest-gap-ms", 0));
    phase_ms.is_some_and(|it| it >= RETRY_MS + LAG_MS)
}

fn honest_delay_ms(cx: &mut Context<Peer>, query: &Message) -> u64 {
    let lag_ms = if matches!(query, Message::GetHeaders { .. }) { LAG_MS } else { 0 };
    match cx.parameter("honest-batch-ms", 0) {
        0 => cx.parameter("honest-delay-ms", 0),
        period_ms => period_ms - cx.now().as_millis() % period_ms + lag_ms,
    }
}

fn pick<'a, T>(cx: &mut Context<Peer>, items: &'a [T]) -> &'a T {
    &items[cx.choose(items.len().try_into().expect("the list is short")) as usize]
}
