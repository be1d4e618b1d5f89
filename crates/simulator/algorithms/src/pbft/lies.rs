//! The messages that a Byzantine PBFT replica sends.
//!
//! It can sign anything with its own key, but cannot produce a valid signature for another node.

use splitbrain_algorithms::signature::Signed;
use splitbrain_core::workload::lin_kv::{Request, Response};
use splitbrain_core::{ErrorCode, NodeId};

use super::{
    Answer, Ask, Checkpoint, Digest, Message, NewView, Pbft, Prepared, ViewChange, Vote, digest_of,
};

/// Fabricated values start here, which makes them easy to recognise.
const FAKE_VALUE: u64 = 1_000_000;

impl Pbft {
    /// Returns the messages that a Byzantine node may send instead of `message`.
    pub(super) fn byzantine_messages(&self, message: &Message) -> Vec<Message> {
        match message {
            Message::Request(ask) => vec![Message::Request(forged_request(ask))],
            Message::Reply { client, time, answer } => {
                let answer = wrong_result(answer);
                vec![Message::Reply { client: *client, time: *time, answer }]
            }
            Message::PrePrepare { vote, ask } => {
                self.false_proposals(*vote.unverified(), ask.as_ref())
            }
            Message::Prepare(vote) => {
                vec![Message::Prepare(self.key.sign(conflicting(*vote.unverified())))]
            }
            Message::Commit(vote) => vec![Message::Commit(conflicting(*vote))],
            Message::Checkpoint(signed) => {
                let Checkpoint { number, digest } = *signed.unverified();
                let digest = Digest(digest.0 ^ 1);
                vec![Message::Checkpoint(self.key.sign(Checkpoint { number, digest }))]
            }
            Message::ViewChange(change) => self.false_view_changes(change.unverified()),
            Message::NewView(new_view) => {
                let null_vote = |vote: &Signed<Vote>| {
                    let vote = *vote.unverified();
                    self.key.sign(Vote { digest: Digest::NOTHING, ..vote })
                };
                let votes = new_view.votes.iter().map(null_vote).collect();
                vec![Message::NewView(NewView { votes, ..new_view.clone() })]
            }
            Message::Status { .. } => Vec::new(),
            Message::State { proof, service } => {
                let mut service = service.clone();
                service.values.values_mut().for_each(|value| *value += FAKE_VALUE);
                vec![Message::State { proof: proof.clone(), service }]
            }
        }
    }

    /// Proposes the null request, a forged request, or a sequence number above the high water mark.
    fn false_proposals(&self, vote: Vote, ask: Option<&Signed<Ask>>) -> Vec<Message> {
        let propose = |number: u64, ask: Option<Signed<Ask>>| Message::PrePrepare {
            vote: self.key.sign(Vote { number, digest: digest_of(ask.as_ref()), ..vote }),
            ask,
        };
        vec![
            propose(vote.number, None),
            propose(vote.number, ask.map(forged_request)),
            propose(vote.number + 1_000, ask.cloned()),
        ]
    }

    /// Claims to have prepared nothing, or forges prepared certificates for the null request.
    fn false_view_changes(&self, change: &ViewChange) -> Vec<Message> {
        let with = |prepared: Vec<Prepared>| {
            Message::ViewChange(self.key.sign(ViewChange { prepared, ..change.clone() }))
        };
        let forge_proof = |prepared: &Prepared| {
            let number = prepared.votes.first().map_or(0, |vote| vote.unverified().number);
            let view = change.view.saturating_sub(1);
            let vote = Vote { view, number, digest: Digest::NOTHING };
            let nodes = NodeId::all(self.group.count);
            Prepared { ask: None, votes: nodes.map(|node| Signed::forged(node, vote)).collect() }
        };
        vec![with(Vec::new()), with(change.prepared.iter().map(forge_proof).collect())]
    }
}

/// Returns a vote for a different request at the same sequence number.
fn conflicting(vote: Vote) -> Vote {
    let is_null = vote.digest == Digest::NOTHING;
    Vote { digest: if is_null { Digest(1) } else { Digest::NOTHING }, ..vote }
}

/// Forges a request that the client never sent.
fn forged_request(ask: &Signed<Ask>) -> Signed<Ask> {
    let ask = ask.unverified();
    let request = match ask.request {
        Request::Read { key } => Request::Write { key, value: FAKE_VALUE },
        Request::Write { key, value } => Request::Write { key, value: value + FAKE_VALUE },
        Request::Cas { key, from, to } => Request::Cas { key, from, to: to + FAKE_VALUE },
    };
    Signed::forged(ask.client.node, Ask { request, ..ask.clone() })
}

/// Returns an incorrect result.
fn wrong_result(answer: &Answer) -> Answer {
    match answer {
        Ok(Response::ReadOk { value }) => Ok(Response::ReadOk { value: value + FAKE_VALUE }),
        Ok(_) => Err(ErrorCode::PRECONDITION_FAILED),
        Err(ErrorCode::PRECONDITION_FAILED) => Ok(Response::CasOk),
        Err(_) => Ok(Response::ReadOk { value: FAKE_VALUE }),
    }
}
