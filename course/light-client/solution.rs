//! A light client that counts a payment's confirmations and needs only one honest peer.
//| //!
//| //! Read README.md in this directory first. There are four TODOs.

use std::collections::{BTreeMap, BTreeSet}; //<
//| use std::collections::BTreeMap;

use splitbrain::load::Both;
use splitbrain::{Context, Node, NodeId, RequestId, ms};
use splitbrain_bitcoin::light_client::{self, LightClient, Message, Peer, Request, Response};
use splitbrain_bitcoin::{Hash256, Header, Params, Proof, RawHeader, U256, Verifier}; //<
//| use splitbrain_bitcoin::{Hash256, RawHeader};
//|
//| // TODO 1: paste `struct Bitcoin` and its `impl` from block_headers.rs, and import their types.

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Wallet {
    /// The best chain so far, starting with the genesis header.
    chain: Vec<RawHeader>,
    pending: BTreeMap<RequestId, Lookup>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Lookup {
    txid: Hash256,
    //<
    /// Block hashes and their unverified proofs, which are checked once the chain is up to date.
    claims: BTreeSet<(Hash256, Proof)>,
    //>
    //| is_found: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Query(RequestId), //<
    Respond(RequestId),
}

impl Node for Wallet {
    type Api = LightClient;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(_cx: &mut Context<Self>) -> Self {
        Self { chain: vec![light_client::genesis()], pending: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Confirmations { txid } = request;
        //<
        self.pending.insert(id, Lookup { txid, claims: BTreeSet::new() });
        self.query_peers(cx, id);
        //>
        //| self.pending.insert(id, Lookup { txid, is_found: false });
        //| // TODO 2: ask for headers too, and repeat both queries.
        //| cx.broadcast(Message::GetProof { txid });
        cx.set_timer(Timer::Respond(id), ms(1_000));
    }

    fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, message: Message) {
        //<
        match message {
            Message::Headers { headers } => self.on_headers(&headers),
            Message::Found { txid, block, proof } => {
                for lookup in self.pending.values_mut().filter(|lookup| lookup.txid == txid) {
                    lookup.claims.insert((block, proof.clone()));
                }
            }
            _ => {} // A denial proves nothing.
        }
        //>
        //| // TODO 3: handle `Headers`, and save the proofs for verification instead of trusting them.
        //| if let Message::Found { txid, .. } = message {
        //|     for lookup in self.pending.values_mut() {
        //|         lookup.is_found |= lookup.txid == txid;
        //|     }
        //| }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Query(id) => self.query_peers(cx, id), //<
            Timer::Respond(id) => {
                let Some(lookup) = self.pending.remove(&id) else { return };
                //<
                let count = self.confirmations(&lookup).unwrap_or(0);
                //>
                //| // TODO 4: check the proofs against your chain, and count the blocks.
                //| let count = usize::from(lookup.is_found);
                cx.reply(id, Response::ConfirmationsOk { count });
            }
        }
    }
}

//<
impl Wallet {
    fn query_peers(&self, cx: &mut Context<Self>, id: RequestId) {
        let Some(lookup) = self.pending.get(&id) else { return };
        let locator = self.chain.iter().rev().map(|raw| Hash256::of(raw)).collect();
        cx.broadcast(Message::GetHeaders { locator });
        cx.broadcast(Message::GetProof { txid: lookup.txid });
        cx.set_timer(Timer::Query(id), ms(100));
    }

    fn on_headers(&mut self, headers: &[RawHeader]) {
        let Some(first) = headers.first().and_then(|raw| Bitcoin::decode(raw)) else { return };
        let Some(parent) = self.height_of(first.previous) else { return };
        let candidate = [&self.chain[..=parent], headers].concat();
        let params = light_client::params();
        let Some(work) = Bitcoin::chain_work(&params, &candidate) else { return };
        if Some(work) > Bitcoin::chain_work(&params, &self.chain) {
            self.chain = candidate;
        }
    }

    fn confirmations(&self, lookup: &Lookup) -> Option<usize> {
        lookup.claims.iter().find_map(|(block, proof)| {
            let height = self.height_of(*block)?;
            let root = Bitcoin::decode(&self.chain[height])?.merkle_root;
            Bitcoin::is_included(lookup.txid, proof, root).then_some(self.chain.len() - height)
        })
    }

    fn height_of(&self, block: Hash256) -> Option<usize> {
        self.chain.iter().rposition(|raw| Hash256::of(raw) == block)
    }
}

/// The solution to `block-headers`.
struct Bitcoin;

impl Verifier for Bitcoin {
    fn decode(bytes: &[u8]) -> Option<Header> {
        if bytes.len() != 80 {
            return None;
        }
        let number = |at: usize| bytes[at..].first_chunk().copied().map(u32::from_le_bytes);
        let hash = |at: usize| bytes[at..].first_chunk().copied().map(Hash256);
        Some(Header {
            version: number(0)?,
            previous: hash(4)?,
            merkle_root: hash(36)?,
            time: number(68)?,
            bits: number(72)?,
            nonce: number(76)?,
        })
    }

    fn target(bits: u32) -> Option<U256> {
        let (size, mantissa) = (bits >> 24, U256::from(bits & 0x7f_ffff));
        let is_negative = bits & 0x80_0000 != 0;
        let target = match size {
            ..3 => mantissa >> (8 * (3 - size)),
            _ if mantissa.bit_len() + 8 * (size - 3) > 256 => return None,
            _ => mantissa << (8 * (size - 3)),
        };
        (!is_negative && target != U256::ZERO).then_some(target)
    }

    fn next_bits(params: &Params, chain: &[Header]) -> u32 {
        let last = chain[chain.len() - 1];
        if !chain.len().is_multiple_of(params.interval) {
            return last.bits;
        }
        let first = chain[chain.len() - params.interval];
        let elapsed = last.time.saturating_sub(first.time);
        let elapsed = elapsed.clamp(params.timespan / 4, params.timespan * 4);
        let target = Self::target(last.bits).expect("the chain has valid targets");
        target.mul_div(elapsed, params.timespan).min(params.max_target).to_compact()
    }

    fn chain_work(params: &Params, chain: &[RawHeader]) -> Option<U256> {
        let (mut headers, mut tip, mut work) = (Vec::new(), None, U256::ZERO);
        for raw in chain {
            let (header, hash) = (Self::decode(raw)?, Hash256::of(raw));
            let is_valid_link = match tip {
                None => hash == params.genesis,
                Some(tip) if header.previous != tip => false,
                Some(_) => header.bits == Self::next_bits(params, &headers),
            };
            let target = Self::target(header.bits)?;
            if !is_valid_link || U256::from_le_bytes(hash.0) > target {
                return None;
            }
            work += target.work();
            tip = Some(hash);
            headers.push(header);
        }
        tip.and(Some(work))
    }

    fn best_chain(params: &Params, chains: &[Vec<RawHeader>]) -> Option<usize> {
        let (mut best, mut most_work) = (None, None);
        for (index, chain) in chains.iter().enumerate() {
            let work = Self::chain_work(params, chain);
            // `None` is less than any `Some`, so an invalid chain never wins.
            if work > most_work {
                (best, most_work) = (Some(index), work);
            }
        }
        best
    }

    fn is_included(txid: Hash256, proof: &Proof, root: Hash256) -> bool {
        let (mut hash, mut position) = (txid, proof.position);
        for sibling in &proof.siblings {
            let pair = if position & 1 == 0 { [hash.0, sibling.0] } else { [sibling.0, hash.0] };
            hash = Hash256::of(&pair.concat());
            position /= 2;
        }
        hash == root && position == 0
    }
}

//>
fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Peer, Wallet>>()
}
