//! View changes of PBFT: how the replicas replace a primary that lies or is silent, and keep every
//! request that was executed [pbft §4.4].

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_algorithms::signature::Signed;
use splitbrain_core::Context;

use super::replica::Timer;
use super::{Digest, Group, Message, NewView, Pbft, Prepared, ViewChange, Vote, is_stable};

/// What a view begins with: the last stable checkpoint that somebody has proved, and a proposal for
/// each place after it. Every node computes the same from the same messages, so the primary can
/// leave out nothing.
pub fn plan(
    group: Group,
    view: u64,
    changes: &[Signed<ViewChange>],
) -> (ViewChange, Vec<super::Proposal>) {
    let changes = changes.iter().map(Signed::unverified);
    let number = |change: &&ViewChange| is_stable(group, &change.stable).map(|it| it.number);
    let stable = changes.clone().max_by_key(number).map(|it| it.stable.clone()).unwrap_or_default();
    let low = is_stable(group, &stable).map_or(0, |checkpoint| checkpoint.number);
    let mut latest: BTreeMap<u64, (Vote, &Prepared)> = BTreeMap::new();
    for prepared in changes.flat_map(|change| &change.prepared) {
        let Some(vote) = prepared.vote(group).filter(|vote| vote.number > low) else { continue };
        let known = latest.entry(vote.number).or_insert((vote, prepared));
        if vote.view > known.0.view {
            *known = (vote, prepared); // [pbft §4.4] the latest view counts
        }
    }
    let last = latest.keys().last().copied().unwrap_or(low);
    let place = |number: u64| match latest.get(&number) {
        Some((vote, prepared)) => (Vote { view, ..*vote }, prepared.ask.clone()),
        None => (Vote { view, number, digest: Digest::NOTHING }, None),
    };
    let proposals = (low + 1..=last).map(place).collect();
    (ViewChange { view, stable, prepared: Vec::new() }, proposals)
}

impl Pbft {
    /// Leaves the old view for good, and tells all others what was prepared in it.
    #[track_caller]
    pub(super) fn want(&mut self, cx: &mut Context<Self>, view: u64) {
        (self.kept.view, self.kept.is_changing, self.is_timed) = (view, true, false);
        self.watched = None;
        let prepared = self.kept.prepared.values().cloned().collect();
        let change = ViewChange { view, stable: self.kept.stable.clone(), prepared };
        self.keep(cx);
        cx.role("viewless");
        cx.cancel_timer(Timer::Patience);
        let signed = self.key.sign(change);
        cx.broadcast(Message::ViewChange(signed.clone()));
        self.on_view_change(cx, signed);
    }

    pub(super) fn on_view_change(&mut self, cx: &mut Context<Self>, signed: Signed<ViewChange>) {
        let Some((signer, change)) = signed.verified() else { return };
        let (view, wanted) = (self.kept.view, change.view);
        if wanted < view || !change.is_right(self.group) {
            return;
        }
        if wanted == view && !self.kept.is_changing {
            // This view has begun, and the sender has not noticed.
            if let Some(new_view) = self.kept.new_view.clone().filter(|_| signer != cx.id()) {
                cx.send(signer, Message::NewView(new_view));
            }
            return;
        }
        let known = self.changes.get(&signer).map_or(0, |known| known.unverified().view);
        if wanted < known {
            return;
        }
        self.changes.insert(signer, signed);
        // [pbft §4.5.2] If f + 1 replicas want a later view, one of them is honest: join them.
        let views = || self.changes.values().map(|change| change.unverified().view);
        if views().filter(|wanted| *wanted > view).count() > self.group.liars()
            && let Some(next) = views().filter(|wanted| *wanted > view).min()
        {
            return self.want(cx, next);
        }
        if self.kept.is_changing {
            self.count_changes(cx);
        }
    }

    /// When 2f + 1 replicas want the view, its primary begins it. The others set a timer for this.
    fn count_changes(&mut self, cx: &mut Context<Self>) {
        let view = self.kept.view;
        let all = self.changes.values();
        let equal: Vec<_> = all.filter(|it| it.unverified().view == view).cloned().collect();
        if self.primary() == cx.id() && equal.len() >= self.group.quorum() {
            let (_, proposals) = plan(self.group, view, &equal);
            let votes = proposals.into_iter().map(|(vote, _)| self.key.sign(vote)).collect();
            return self.begin(cx, NewView { view, changes: equal, votes });
        }
        // [pbft §4.5.2] Start no timer alone: a replica that is cut off would skip view after view.
        let ready = self.changes.values().filter(|it| it.unverified().view >= view).count();
        if ready >= self.group.quorum() && !self.is_timed {
            self.is_timed = true;
            self.wait(cx);
        }
    }

    pub(super) fn on_new_view(&mut self, cx: &mut Context<Self>, new_view: NewView) {
        let NewView { view, changes, votes } = &new_view;
        if *view < self.kept.view || (*view == self.kept.view && !self.kept.is_changing) {
            return;
        }
        let right = changes
            .iter()
            .filter_map(Signed::verified)
            .filter(|(_, change)| change.view == *view && change.is_right(self.group));
        let signers: BTreeSet<_> = right.map(|(signer, _)| signer).collect();
        let (_, proposals) = plan(self.group, *view, changes);
        let primary = self.group.primary(*view);
        let is_signed = |(signed, (vote, _)): (&Signed<Vote>, &super::Proposal)| {
            signed.verified() == Some((primary, vote))
        };
        // [pbft §4.4] The new primary may lie, too.
        let is_whole =
            votes.len() == proposals.len() && votes.iter().zip(&proposals).all(is_signed);
        if signers.len() >= self.group.quorum() && signers.len() == changes.len() && is_whole {
            self.begin(cx, new_view);
        }
    }

    /// Begins a view, and treats its proposals like new ones.
    fn begin(&mut self, cx: &mut Context<Self>, new_view: NewView) {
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
        self.keep(cx);
        self.take_part(cx);
        if primary == me {
            cx.broadcast(Message::NewView(new_view));
        }
        for vote in &own {
            if primary != me {
                cx.broadcast(Message::Prepare(self.key.sign(*vote)));
            }
        }
        for vote in own {
            self.advance(cx, vote.number);
        }
        self.propose(cx);
    }

    /// Takes this replica's role in the current view, or continues an unfinished view change.
    pub(super) fn take_part(&mut self, cx: &mut Context<Self>) {
        if self.kept.is_changing {
            return self.want(cx, self.kept.view);
        }
        cx.role(if self.primary() == cx.id() { "primary" } else { "backup" });
        self.watch(cx);
    }
}
