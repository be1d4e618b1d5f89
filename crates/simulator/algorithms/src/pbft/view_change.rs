//! PBFT view changes, which replace a faulty or unresponsive primary without losing any executed
//! request [pbft §4.4].

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_algorithms::signature::Signed;
use splitbrain_core::Context;

use super::replica::Timer;
use super::{Digest, Group, Message, NewView, Pbft, Prepared, ViewChange, Vote, is_stable};

/// Computes the starting point of a new view: the latest proven stable checkpoint, and a proposal
/// for each sequence number after it. Every replica derives the same result from the same messages,
/// so the primary cannot omit a request.
pub fn plan(
    group: Group,
    view: u64,
    changes: &[Signed<ViewChange>],
) -> (ViewChange, Vec<super::Proposal>) {
    let changes = changes.iter().map(Signed::unverified);
    let number =
        |change: &&ViewChange| is_stable(group, &change.stable).map(|stable| stable.number);
    let stable =
        changes.clone().max_by_key(number).map(|change| change.stable.clone()).unwrap_or_default();
    let low = is_stable(group, &stable).map_or(0, |checkpoint| checkpoint.number);
    let mut latest: BTreeMap<u64, (Vote, &Prepared)> = BTreeMap::new();
    for prepared in changes.flat_map(|change| &change.prepared) {
        let Some(vote) = prepared.vote(group).filter(|vote| vote.number > low) else { continue };
        let known = latest.entry(vote.number).or_insert((vote, prepared));
        if vote.view > known.0.view {
            *known = (vote, prepared); // [pbft §4.4] the highest view wins
        }
    }
    let last = latest.keys().last().copied().unwrap_or(low);
    let proposal_at = |number: u64| match latest.get(&number) {
        Some((vote, prepared)) => (Vote { view, ..*vote }, prepared.ask.clone()),
        None => (Vote { view, number, digest: Digest::NOTHING }, None),
    };
    let proposals = (low + 1..=last).map(proposal_at).collect();
    (ViewChange { view, stable, prepared: Vec::new() }, proposals)
}

impl Pbft {
    /// Leaves the current view permanently and broadcasts this replica's prepared certificates.
    #[track_caller]
    pub(super) fn start_view_change(&mut self, cx: &mut Context<Self>, view: u64) {
        (self.kept.view, self.kept.is_changing, self.is_timed) = (view, true, false);
        self.watched = None;
        let prepared = self.kept.prepared.values().cloned().collect();
        let change = ViewChange { view, stable: self.kept.stable.clone(), prepared };
        self.persist(cx);
        cx.role("viewless");
        cx.cancel_timer(Timer::Patience);
        let signed = self.key.sign(change);
        cx.broadcast(Message::ViewChange(signed.clone()));
        self.on_view_change(cx, signed);
    }

    pub(super) fn on_view_change(&mut self, cx: &mut Context<Self>, signed: Signed<ViewChange>) {
        let Some((signer, change)) = signed.verified() else { return };
        let (view, requested) = (self.kept.view, change.view);
        if requested < view || !change.is_right(self.group) {
            return;
        }
        if requested == view && !self.kept.is_changing {
            // The view has already started, but the sender missed the announcement.
            if let Some(new_view) = self.kept.new_view.clone().filter(|_| signer != cx.id()) {
                cx.send(signer, Message::NewView(new_view));
            }
            return;
        }
        let known = self.changes.get(&signer).map_or(0, |known| known.unverified().view);
        if requested < known {
            return;
        }
        self.changes.insert(signer, signed);
        // [pbft §4.5.2] If f + 1 replicas ask for a later view, at least one is honest, so join
        // them.
        let views = || self.changes.values().map(|change| change.unverified().view);
        if views().filter(|requested| *requested > view).count() > self.group.liars()
            && let Some(next) = views().filter(|requested| *requested > view).min()
        {
            return self.start_view_change(cx, next);
        }
        if self.kept.is_changing {
            self.check_view_quorum(cx);
        }
    }

    /// Once 2f + 1 replicas have asked for the view, its primary starts it, and the backups start a
    /// timer in case it does not.
    fn check_view_quorum(&mut self, cx: &mut Context<Self>) {
        let view = self.kept.view;
        let all = self.changes.values();
        let matching: Vec<_> =
            all.filter(|change| change.unverified().view == view).cloned().collect();
        if self.primary() == cx.id() && matching.len() >= self.group.quorum() {
            let (_, proposals) = plan(self.group, view, &matching);
            let votes = proposals.into_iter().map(|(vote, _)| self.key.sign(vote)).collect();
            return self.enter_view(cx, NewView { view, changes: matching, votes });
        }
        // [pbft §4.5.2] Wait for a quorum before starting the timer. Otherwise, a partitioned
        // replica would keep advancing its view.
        let ready = self.changes.values().filter(|change| change.unverified().view >= view).count();
        if ready >= self.group.quorum() && !self.is_timed {
            self.is_timed = true;
            self.start_view_timer(cx);
        }
    }

    pub(super) fn on_new_view(&mut self, cx: &mut Context<Self>, new_view: NewView) {
        let NewView { view, changes, votes } = &new_view;
        if *view < self.kept.view || (*view == self.kept.view && !self.kept.is_changing) {
            return;
        }
        let valid = changes
            .iter()
            .filter_map(Signed::verified)
            .filter(|(_, change)| change.view == *view && change.is_right(self.group));
        let signers: BTreeSet<_> = valid.map(|(signer, _)| signer).collect();
        let (_, proposals) = plan(self.group, *view, changes);
        let primary = self.group.primary(*view);
        let is_signed = |(signed, (vote, _)): (&Signed<Vote>, &super::Proposal)| {
            signed.verified() == Some((primary, vote))
        };
        // [pbft §4.4] The new primary may also be faulty, so verify its proposals.
        let is_complete =
            votes.len() == proposals.len() && votes.iter().zip(&proposals).all(is_signed);
        if signers.len() >= self.group.quorum() && signers.len() == changes.len() && is_complete {
            self.enter_view(cx, new_view);
        }
    }

    /// Enters a new view and processes its proposals like ordinary pre-prepares.
    fn enter_view(&mut self, cx: &mut Context<Self>, new_view: NewView) {
        let (me, view, primary) = (cx.id(), new_view.view, self.group.primary(new_view.view));
        let (start, proposals) = plan(self.group, view, &new_view.changes);
        let low = is_stable(self.group, &start.stable).map_or(0, |checkpoint| checkpoint.number);
        self.make_stable(cx, low, start.stable);
        self.kept.slots.clear();
        (self.kept.view, self.kept.is_changing, self.watched) = (view, false, None);
        let mut own = Vec::new();
        for (proposal, (vote, ask)) in new_view.votes.iter().zip(proposals) {
            if vote.number <= self.kept.low {
                continue; // this replica knows a later checkpoint
            }
            let slot = self.kept.slots.entry(vote.number).or_default();
            slot.proposal = Some((*proposal, ask));
            slot.votes.extend([(primary, *proposal), (me, self.key.sign(vote))]);
            own.push(vote);
        }
        self.kept.new_view = Some(new_view.clone());
        self.persist(cx);
        self.assume_role(cx);
        if primary == me {
            cx.broadcast(Message::NewView(new_view));
        }
        for vote in &own {
            if primary != me {
                cx.broadcast(Message::Prepare(self.key.sign(*vote)));
            }
        }
        for vote in own {
            self.commit_if_prepared(cx, vote.number);
        }
        self.propose(cx);
    }

    /// Becomes the primary or a backup in the current view, or resumes an unfinished view change.
    pub(super) fn assume_role(&mut self, cx: &mut Context<Self>) {
        if self.kept.is_changing {
            return self.start_view_change(cx, self.kept.view);
        }
        cx.role(if self.primary() == cx.id() { "primary" } else { "backup" });
        self.update_view_timer(cx);
    }
}
