//! Joining: a server that may lack data takes no part before it knows what it may have promised.
//!
//! PROBLEM     Somebody deletes the folder of a server or puts an old copy back, or its disk loses
//!             the end of the log. The server has forgotten votes, so it could vote twice in a
//!             term. And it has forgotten entries that it had confirmed, so it could elect a leader
//!             without them.
//! IDEA        Such a server asks all others. Whoever has got its vote, or has counted its copy of
//!             an entry, is among them. Their highest term is at least as high as any in which it
//!             has voted, and their newest log contains all that it has confirmed.
//! RULES       1. Until all others have answered, it ignores all messages of Raft.
//!                The others are the members of the newest configuration that any answer names.
//!             2. Then it begins in a new term, higher than all of theirs, so it cannot have voted
//!                there. In a new cluster, there is no term yet.
//!             3. It stores entries from then on, but does not stand for election before its log
//!                is as new as the newest of theirs. It votes only for such a log, and not at all
//!                if its folder was empty.
//!             4. If it restarts before it has joined, it asks again.
//!             5. If a majority has lost data, no log need contain all committed entries. Then it
//!                goes on asking: no answer is better than a wrong one.
//!             6. A leader believes a follower that refuses an entry which it once confirmed.
//! MESSAGES    Join: to all others, until they have answered. Standing: back. Damaged: the same,
//!             from a server that has lost the end of its log.
//! CAVEATS     A new cluster needs all its servers once, and so does a server that may lack data.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::{
    self, Appended, Configuration, Index, LogId, Patience, Raft, Recovered, Term,
};
use splitbrain_core::{Context, NodeId, ms};

use super::super::machine::Command;
use super::super::membership::Addresses;
use super::{Durable, Gap, Host, Message, Record, Store, Timer};

/// How far a server that may lack data has come.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Joining {
    pub(super) gap: Gap,
    phase: Phase,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Phase {
    Asking(Asking),
    /// It has all that it may have promised when its log is as new as this.
    CatchingUp(LogId),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Asking {
    answers: BTreeMap<NodeId, Standing>,
    /// Those of them that have lost the end of their log.
    damaged: BTreeSet<NodeId>,
    rounds: u32,
}

/// The answer to a server that joins.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Standing {
    /// The boot of the asking server.
    boot: u64,
    term: Term,
    last: LogId,
    /// The newest configuration, and the name of its entry.
    configured: LogId,
    configuration: Configuration,
    /// The addresses of its members.
    addresses: Addresses,
}

/// The time after which it asks again.
const ASK_AGAIN: std::time::Duration = ms(50);
/// It tells people what it waits for in this round, and then once a minute.
const TELLS_FIRST: u32 = 40;
const TELLS_AGAIN: u32 = 1_200;

impl Joining {
    pub(super) fn new(gap: Gap) -> Self {
        Self { gap, phase: Phase::Asking(Asking::default()) }
    }
}

impl Gap {
    const fn text(self) -> &'static str {
        match self {
            Self::Copy => "its folder is a copy, which may be old",
            Self::End => "its disk has lost the end of its log",
            Self::All => "it has no data",
        }
    }
}

/// The server that joins.
impl Store {
    /// Asks all servers. An answer may change.
    pub(super) fn ask_to_join(&mut self, cx: &mut Context<impl Host>) {
        let (mut peers, losers) = (self.silent(), self.majority_with_losses());
        let Some(Joining { gap, phase: Phase::Asking(asking) }) = &mut self.joining else { return };
        asking.rounds += 1;
        if asking.rounds % TELLS_AGAIN == TELLS_FIRST {
            cx.note(why_it_waits(*gap, &peers, &losers));
        }
        // The founders may have left the cluster. Any server that is still there knows the members.
        peers.extend(self.addresses.keys().chain(&losers));
        for peer in peers.into_iter().filter(|peer| *peer != self.owner.node) {
            cx.send(peer, Message::Join(self.owner.boot));
        }
        cx.set_timer(Timer::Join, ASK_AGAIN);
    }

    /// Asks a server that has sent a message. All members that this server knows may be gone.
    pub(super) fn ask_sender(&self, cx: &mut Context<impl Host>, from: NodeId) {
        if self.asking().is_some() && !self.addresses.contains_key(&from) {
            cx.send(from, Message::Join(self.owner.boot));
        }
    }

    /// The answers so far, and the newest configuration among them and its own.
    fn asking(&self) -> Option<(Gap, &Asking, &Configuration)> {
        let Some(Joining { gap, phase: Phase::Asking(asking) }) = &self.joining else {
            return None;
        };
        let theirs = asking.answers.values().map(|it| (it.configured, &it.configuration));
        let all = [(self.configured(), self.raft.configuration())].into_iter().chain(theirs);
        Some((*gap, asking, all.max_by_key(|(configured, _)| *configured)?.1))
    }

    /// The voters that have not answered (rule 1). Only voters can know of this server's votes.
    fn silent(&self) -> BTreeSet<NodeId> {
        let Some((_, asking, configuration)) = self.asking() else { return BTreeSet::new() };
        let is_silent = |peer: &NodeId| {
            let votes = configuration.is_voter(*peer) && *peer != self.owner.node;
            votes && !asking.answers.contains_key(peer)
        };
        configuration.members().into_iter().filter(is_silent).collect()
    }

    /// The servers that have lost data, if they are a majority (rule 5). Empty logs alone prove no
    /// loss: a new cluster has only such.
    fn majority_with_losses(&self) -> BTreeSet<NodeId> {
        let Some((gap, asking, configuration)) = self.asking() else { return BTreeSet::new() };
        let empty = asking.answers.iter().filter(|(_, answer)| answer.last == LogId::default());
        let mut losers = asking.damaged.clone();
        losers.extend(empty.map(|(node, _)| *node));
        losers.extend((gap != Gap::Copy).then_some(self.owner.node));
        let is_proven = gap == Gap::End || !asking.damaged.is_empty();
        if !is_proven || !configuration.is_quorum(|node| losers.contains(&node)) {
            losers.clear();
        }
        losers
    }

    /// Takes an answer. `gap` is what its sender has lost.
    pub(super) fn on_standing<H: Host>(
        &mut self,
        cx: &mut Context<H>,
        from: NodeId,
        standing: Standing,
        gap: Option<Gap>,
    ) {
        let Some(Joining { phase: Phase::Asking(asking), .. }) = &mut self.joining else { return };
        if standing.boot != self.owner.boot {
            return;
        }
        let mut addresses = standing.addresses.clone();
        addresses.extend(self.addresses.clone());
        asking.answers.insert(from, standing);
        asking.damaged.remove(&from);
        asking.damaged.extend(gap.map(|_| from));
        self.keep_addresses(cx, addresses);
        self.end_asking(cx);
    }

    /// Begins to take part, if all others have answered (rules 1, 2 and 5).
    pub(super) fn end_asking<H: Host>(&mut self, cx: &mut Context<H>) {
        let may_end = self.silent().is_empty() && self.majority_with_losses().is_empty();
        let Some((gap, Asking { answers, .. }, _)) = self.asking().filter(|_| may_end) else {
            return;
        };
        let until = answers.values().map(|answer| answer.last).max().unwrap_or_default();
        let terms = answers.values().map(|answer| answer.term);
        let term = terms.fold(self.raft.current_term(), Term::max);
        let current_term = if term == Term::default() { term } else { term.next() };
        cx.disk.set(Durable { boot: self.owner.boot, current_term, voted_for: None });
        cx.sync();
        let (snapshot, log) = (self.raft.snapshot().clone(), self.raft.log().tail(Index(0)));
        let log: Vec<_> = log.map(|(index, entry)| (index, entry.clone())).collect();
        let known = Recovered { current_term, voted_for: None, snapshot, log };
        self.raft = Raft::start(cx.id(), H::LIMITS.raft, known, &mut self.out);
        self.joining = Some(Joining { gap, phase: Phase::CatchingUp(until) });
        cx.cancel_timer(Timer::Join);
        if until > self.raft.log().last_id() {
            cx.note(format!("{}. It gets the data from the others", gap.text()));
        }
    }

    /// Whether this message may be handled already (rules 1 and 3).
    pub(super) fn may_hear(&self, message: &raft::Message<Command>) -> bool {
        use raft::Message::{PreVote, RequestVote, TimeoutNow};
        let Some(Joining { gap, phase }) = &self.joining else { return true };
        match (phase, message) {
            (Phase::Asking(_), _) | (_, TimeoutNow(_)) => false,
            (Phase::CatchingUp(until), RequestVote(vote) | PreVote(vote)) => {
                *gap != Gap::All && vote.last_log >= *until
            }
            (Phase::CatchingUp(_), _) => true,
        }
    }

    /// Joins, if the log is new enough.
    pub(super) fn end_catching_up(&mut self, cx: &mut Context<impl Host>) {
        let Some(Joining { phase: Phase::CatchingUp(until), .. }) = &self.joining else { return };
        if self.raft.log().last_id() >= *until {
            cx.disk.append(Record::Member);
            cx.sync();
            self.joining = None;
            self.out.election = Some(Patience::Whole);
            self.set_timers(cx);
            cx.sometimes("a server without data has joined");
        }
    }
}

/// The other servers.
impl Store {
    pub(super) fn on_join(&self, cx: &mut Context<impl Host>, from: NodeId, boot: u64) {
        let standing = Standing {
            boot,
            term: self.raft.current_term(),
            last: self.raft.log().last_id(),
            configured: self.configured(),
            configuration: self.raft.configuration().clone(),
            addresses: self.addresses.clone(),
        };
        let is_damaged = self.joining.as_ref().is_some_and(|joining| joining.gap == Gap::End);
        cx.send(from, if is_damaged { Message::Damaged } else { Message::Standing }(standing));
    }

    /// The name of the entry with the newest configuration.
    fn configured(&self) -> LogId {
        let index = self.raft.configuration_index();
        LogId { term: self.raft.log().term_at(index).expect("its entry is in the log"), index }
    }

    /// Notices a follower that has lost entries without knowing it (rule 6).
    pub(super) fn hear_refusal(
        &mut self,
        cx: &mut Context<impl Host>,
        from: NodeId,
        message: &raft::Message<Command>,
    ) {
        if let raft::Message::AppendEntriesReply(reply) = message
            && let Appended::Conflict { refused, .. } = reply.result
            && reply.term == self.raft.current_term()
            && self.raft.doubt(from, refused)
        {
            cx.note(format!("{from} has lost entries that it had confirmed, and gets them again"));
        }
    }
}

fn why_it_waits(gap: Gap, silent: &BTreeSet<NodeId>, losers: &BTreeSet<NodeId>) -> String {
    let names = |nodes: &BTreeSet<NodeId>| {
        nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
    };
    if !losers.is_empty() {
        return format!(
            "a majority has lost data ({}), so acknowledged writes may be gone. To go on with what \
             is left, stop all servers, and start the one with the most data with \
             --force-new-cluster",
            names(losers)
        );
    }
    let hint = if gap == Gap::Copy { ". If the copy lacks nothing, add --moved" } else { "" };
    format!("{}, so it must hear from all others. It waits for {}{hint}", gap.text(), names(silent))
}
