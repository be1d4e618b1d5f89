//! The work of the store's node: it executes the requests of its Raft server.
//!
//! READ NEXT   asking.rs

use std::collections::BTreeMap;

use splitbrain_algorithms::raft::invariants::Fact;
use splitbrain_algorithms::raft::{self, Index, Once, Output, Owner, Payload, Role};
use splitbrain_core::{Context, NodeId, Time};

use super::super::machine::{Applied, Command};
use super::super::request::{Answer, Read};
use super::asking::parts;
use super::saving::forget_earlier;
use super::{Durable, Earlier, Host, Message, Record, Saved, Store};

/// The maximum number of entries that are applied at once. After a restart there may be a million,
/// and a leader that is silent while it applies them loses its role.
const APPLIED_MAX: u32 = 10_000;

/// The server, and the execution of its requests.
impl Store {
    pub(super) fn work<H: Host>(&mut self, cx: &mut Context<H>) {
        self.has_work = false;
        self.ask_leader(cx);
        let proposals = std::mem::take(&mut self.proposals);
        if !proposals.is_empty() {
            // Only a leader accepts proposals. If this server does not lead, the clerks ask the
            // next leader.
            let _ = self.raft.propose(proposals, &mut self.out);
        }
        self.operate(cx);
        loop {
            self.raft.flush(Time::ZERO, &mut self.out);
            self.set_timers(cx);
            let Output { send, hard_state, snapshot, log_from, restore, .. } =
                std::mem::take(&mut self.out);
            let at_once = |message: &raft::Message<_>| !hard_state && !message.is_promise();
            let (first, then): (Vec<_>, Vec<_>) =
                send.into_iter().partition(|(_, message)| at_once(message));
            send_all(cx, first); // [thesis §10.2.1] the disks work in parallel
            self.write(cx, hard_state, restore, log_from);
            cx.sync();
            send_all(cx, then); // rule 1
            if snapshot || log_from.is_some() {
                self.raft.persisted(self.raft.log().last_id(), &mut self.out);
            }
            if restore {
                self.restore(cx);
            }
            if H::LIMITS.checked {
                self.said.look(&self.raft, log_from, |fact| say(cx, fact));
            }
            self.apply(cx);
            if self.out == Output::default() {
                break;
            }
        }
        self.save_addresses(cx);
        self.end_catching_up(cx);
        self.show_role(cx);
    }

    /// Writes all changes (rules 2 and 3).
    fn write(
        &self,
        cx: &mut Context<impl Host>,
        hard_state: bool,
        restore: bool,
        log_from: Option<Index>,
    ) {
        if hard_state {
            cx.disk.set(Durable {
                boot: self.owner.boot,
                current_term: self.raft.current_term(),
                voted_for: self.raft.voted_for(),
            });
        }
        if let Some(fetched) = self.fetching.as_ref().filter(|_| restore) {
            let is_empty = self.raft.log().is_empty();
            let earlier = if is_empty { Earlier::Gone } else { Earlier::Continue };
            cx.disk.append(Record::Saved(Box::new(Saved::new(&fetched.state, earlier))));
        }
        let news = log_from.into_iter().flat_map(|from| self.raft.log().tail(from));
        for (index, entry) in news {
            cx.disk.append(Record::Entry(index, entry.clone()));
        }
        if restore {
            forget_earlier(cx);
        }
    }

    /// [raft §5.3] Applies committed entries. The leader answers the clerks that wait for them.
    fn apply<H: Host>(&mut self, cx: &mut Context<H>) {
        let leads = self.raft.is_leader();
        let mut removed = Vec::new();
        let mut results: BTreeMap<Owner, Vec<Applied>> = BTreeMap::new();
        let mut left = APPLIED_MAX;
        while left > 0
            && let Some((index, entry)) = self.raft.next_to_apply()
        {
            left -= 1;
            if let Payload::Command(command) = &entry.payload
                && let Some((owner, applied)) = self.machine.apply(index, command)
                && leads
            {
                results.entry(owner).or_default().push(applied);
            }
            if let Payload::Configuration(configuration) = &entry.payload {
                let members = self.machine.members.clone();
                self.machine.members.configured(configuration);
                removed.extend(self.machine.members.former().filter(|it| members.is_member(*it)));
            }
            if H::LIMITS.checked {
                let rule = "equal logs, equal states: entry {subject} leaves state #{value}";
                cx.agree(rule, index.0, self.machine.digest());
            }
        }
        if left == 0 {
            self.plan_work(cx);
        }
        self.dismiss_all(cx, removed);
        for token in self.raft.take_reads() {
            if let Some((owner, sequence, read)) = self.reads.remove(&token) {
                let answer = Once::Answer(self.read(&read));
                results.entry(owner).or_default().push(Applied::Executed(sequence, answer));
            }
        }
        if !leads {
            self.reads.clear(); // their clerks will ask again
        }
        for (Owner { node, boot }, results) in results {
            if node == cx.id() {
                self.on_told(cx, boot, results);
                continue;
            }
            for results in parts(results, Applied::bytes) {
                cx.send(node, Message::Told(boot, results));
            }
        }
        self.begin_saving(cx);
    }

    fn read(&self, read: &Read) -> Answer {
        match read {
            Read::Position => Answer::Number(self.raft.last_applied().0.cast_signed()),
            _ => self.machine.read(read),
        }
    }

    fn show_role(&mut self, cx: &mut Context<impl Host>) {
        let role = match self.raft.role() {
            Role::Follower { .. } => "follower",
            Role::PreCandidate { .. } => "pre-candidate",
            Role::Candidate { .. } => "candidate",
            Role::Leader(_) => "leader",
        };
        if self.role != role {
            self.role = role;
            cx.role(role);
        }
    }
}

fn send_all(cx: &mut Context<impl Host>, messages: Vec<(NodeId, raft::Message<Command>)>) {
    for (to, message) in messages {
        cx.send(to, Message::Raft(message));
    }
}

fn say(cx: &mut Context<impl Host>, fact: Fact) {
    match fact {
        Fact::Always(holds, name) => cx.always(holds, name),
        Fact::Agree(name, subject, value) => cx.agree(name, subject, value),
    }
}
