//! A light client that syncs in the background and remembers every fork.
//!
//! Verified proofs are cached across requests, and one timer drives everything.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use splitbrain::load::Both;
use splitbrain::{Context, Node, NodeId, RequestId, Time, ms};
use splitbrain_bitcoin::light_client::{self, LightClient, Message, Peer, Request, Response};
use splitbrain_bitcoin::oracle::Oracle;
use splitbrain_bitcoin::{Hash256, RawHeader, U256, Verifier};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Wallet {
    headers: BTreeMap<Hash256, RawHeader>,
    /// The best chain's total work and the hash of its tip.
    best: (U256, Hash256),
    /// Pairs of a transaction and a block that contains it.
    verified: BTreeSet<(Hash256, Hash256)>,
    queue: VecDeque<(Time, RequestId, Hash256)>,
}

impl Node for Wallet {
    type Api = LightClient;
    type Message = Message;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer((), ms(100));
        let mut wallet = Self::default();
        wallet.import(vec![light_client::genesis()]);
        wallet
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Confirmations { txid } = request;
        // Allow one second for the header to arrive, and another for the proof.
        self.queue.push_back((cx.now() + ms(2_000), id, txid));
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, message: Message) {
        if let Message::Headers { headers } = message {
            self.import(headers);
        } else if let Message::Found { txid, block, proof } = message
            && let Some(header) = self.headers.get(&block).and_then(|raw| Oracle::decode(raw))
            && Oracle::is_included(txid, &proof, header.merkle_root)
        {
            self.verified.insert((txid, block));
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        let locator = self.ancestry(self.best.1);
        while let Some((_, id, txid)) = self.queue.pop_front_if(|(due, ..)| *due <= cx.now()) {
            let depth = locator.iter().position(|block| self.verified.contains(&(txid, *block)));
            cx.reply(id, Response::ConfirmationsOk { count: depth.map_or(0, |depth| depth + 1) });
        }
        for &(.., txid) in &self.queue {
            cx.broadcast(Message::GetProof { txid });
        }
        cx.broadcast(Message::GetHeaders { locator });
        cx.set_timer((), ms(100));
    }
}

impl Wallet {
    fn import(&mut self, new: Vec<RawHeader>) -> Option<()> {
        let known = self.ancestry(Oracle::decode(new.first()?)?.previous);
        let mut chain = Vec::from_iter(known.iter().rev().map(|hash| self.headers[hash].clone()));
        chain.extend_from_slice(&new);
        let work = Oracle::chain_work(&light_client::params(), &chain)?;
        if work > self.best.0 {
            self.best = (work, Hash256::of(new.last()?));
        }
        self.headers.extend(new.into_iter().map(|raw| (Hash256::of(&raw), raw)));
        Some(())
    }

    /// Returns the hashes from this header back to the genesis block.
    fn ancestry(&self, mut hash: Hash256) -> Vec<Hash256> {
        let mut hashes = Vec::new();
        while let Some(header) = self.headers.get(&hash).and_then(|raw| Oracle::decode(raw)) {
            hashes.push(hash);
            hash = header.previous;
        }
        hashes
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Peer, Wallet>>()
}
