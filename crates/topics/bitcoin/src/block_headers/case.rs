//! A call to one of the verifier's functions, and its result.

use crate::hash::Hash256;
use crate::header::{Header, Params, RawHeader};
use crate::merkle::Proof;
use crate::u256::U256;
use crate::verifier::Verifier;

pub(super) enum Case {
    Decode(RawHeader),
    Target(u32),
    NextBits(Params, Vec<Header>),
    ChainWork(Params, Vec<RawHeader>),
    BestChain(Params, Vec<Vec<RawHeader>>),
    IsIncluded { txid: Hash256, proof: Proof, root: Hash256 },
}

#[derive(PartialEq, Hash)]
pub(super) enum Output {
    Header(Option<Header>),
    Target(Option<U256>),
    Bits(u32),
    Work(Option<U256>),
    Index(Option<usize>),
    Included(bool),
}

impl Case {
    pub(super) fn call<V: Verifier>(&self) -> Output {
        match self {
            Self::Decode(raw) => Output::Header(V::decode(raw)),
            Self::Target(bits) => Output::Target(V::target(*bits)),
            Self::NextBits(params, chain) => Output::Bits(V::next_bits(params, chain)),
            Self::ChainWork(params, chain) => Output::Work(V::chain_work(params, chain)),
            Self::BestChain(params, chains) => Output::Index(V::best_chain(params, chains)),
            Self::IsIncluded { txid, proof, root } => {
                Output::Included(V::is_included(*txid, proof, *root))
            }
        }
    }

    pub(super) fn smaller(&self) -> Vec<Self> {
        match self {
            Self::ChainWork(params, chain) => {
                (1..chain.len()).map(|end| Self::ChainWork(*params, chain[..end].into())).collect()
            }
            Self::BestChain(params, chains) => (0..chains.len())
                .map(|at| Self::BestChain(*params, [&chains[..at], &chains[at + 1..]].concat()))
                .collect(),
            _ => Vec::new(),
        }
    }

    /// The number of headers that the call may have to hash.
    pub(super) fn header_count(&self) -> usize {
        match self {
            Self::ChainWork(_, chain) => chain.len(),
            Self::BestChain(_, chains) => chains.iter().map(Vec::len).sum(),
            _ => 0,
        }
    }
}
