//! PBFT checkpoints and state transfer.
//!
//! Once a quorum has signed a state, the log up to that point can be discarded, and a lagging
//! replica can fetch the state from any other replica [pbft §4.3].

use splitbrain_algorithms::signature::Signed;
use splitbrain_core::{Context, NodeId};

use super::replica::WINDOW;
use super::{Checkpoint, Digest, Message, Pbft, Service, is_stable};

impl Pbft {
    /// Takes a checkpoint of the current state and queues it for broadcast.
    pub(super) fn sign_checkpoint(&mut self, cx: &mut Context<Self>) {
        let service = self.kept.service.clone();
        let signed = self.sign_state(&service);
        self.kept.states.insert(service.executed, service);
        self.queue_broadcast(cx, Message::Checkpoint(signed));
    }

    pub(super) fn sign_state(&self, state: &Service) -> Signed<Checkpoint> {
        self.key.sign(Checkpoint { number: state.executed, digest: Digest::of(state) })
    }

    /// Signs the persisted states again after a restart, since the signatures were only in memory.
    pub(super) fn sign_states(&mut self, cx: &mut Context<Self>) {
        for state in self.kept.states.clone().values() {
            self.on_checkpoint(cx, self.sign_state(state));
        }
    }

    pub(super) fn on_checkpoint(&mut self, cx: &mut Context<Self>, signed: Signed<Checkpoint>) {
        let Some((signer, checkpoint)) = signed.verified() else { return };
        let (low, checkpoint) = (self.kept.low, *checkpoint);
        // A faulty replica could exhaust our memory by signing arbitrary sequence numbers.
        let in_window = checkpoint.number <= low + 2 * WINDOW;
        self.is_behind |= !in_window;
        if checkpoint.number <= low || !in_window {
            return;
        }
        let signatures = self.checkpoints.entry(checkpoint.number).or_default();
        signatures.insert(signer, signed);
        let matches = |other: &&Signed<Checkpoint>| *other.unverified() == checkpoint;
        let proof: Vec<_> = signatures.values().filter(matches).copied().collect();
        if is_stable(self.group, &proof).is_some() {
            self.make_stable(cx, checkpoint.number, proof);
            self.propose(cx); // the high water mark has advanced
        }
    }

    /// Discards the log up to a stable checkpoint. If this replica has not executed that far, it
    /// will need a state transfer.
    pub(super) fn make_stable(
        &mut self,
        cx: &mut Context<Self>,
        number: u64,
        proof: Vec<Signed<Checkpoint>>,
    ) {
        let kept = &mut self.kept;
        if number <= kept.low {
            return;
        }
        (kept.low, kept.stable) = (number, proof);
        kept.slots.retain(|seq, _| *seq > number);
        kept.prepared.retain(|seq, _| *seq > number);
        kept.states.retain(|seq, _| *seq >= number);
        self.checkpoints.retain(|seq, _| *seq > number);
        let last = self.kept.slots.keys().last().copied().unwrap_or(number);
        cx.always(last <= number + WINDOW, "the log ends at the high water mark");
    }

    /// Sends the state at the last stable checkpoint.
    pub(super) fn send_state(&self, cx: &mut Context<Self>, to: NodeId) {
        if let Some(service) = self.kept.states.get(&self.kept.low) {
            let (proof, service) = (self.kept.stable.clone(), service.clone());
            cx.send(to, Message::State { proof, service });
        }
    }

    pub(super) fn on_state(
        &mut self,
        cx: &mut Context<Self>,
        proof: Vec<Signed<Checkpoint>>,
        service: Service,
    ) {
        let Some(checkpoint) = is_stable(self.group, &proof) else { return };
        let is_signed = checkpoint.digest == Digest::of(&service); // the sender may be faulty
        if !is_signed || checkpoint.number <= self.kept.service.executed {
            return;
        }
        self.make_stable(cx, checkpoint.number, proof);
        self.kept.states.insert(checkpoint.number, service.clone());
        self.kept.service = service;
        self.persist(cx);
        self.remove_executed(cx);
        self.execute(cx);
    }
}
