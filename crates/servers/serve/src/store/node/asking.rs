//! The clients' requests on their way: from the clerk of a node to the leader, and back.

use splitbrain_algorithms::raft::Owner;
use splitbrain_core::{Context, Time};

use super::super::clerk::{Ask, ToClient};
use super::super::machine::{Applied, Command};
use super::{Host, Message, PERIOD, Store, Timer};

/// The maximum size of the requests or answers in one message, in bytes. A single longer one is
/// sent alone.
const PART_BYTES: usize = 1 << 20;

/// The clerks and their leader.
impl Store {
    /// The requests that wait for an answer: their number, and their bytes.
    pub(crate) fn waiting(&self) -> (usize, usize) {
        self.clerk.waiting()
    }

    /// Sends the clerk's requests to the leader. A new leader gets everything that is open.
    pub(super) fn ask_leader(&mut self, cx: &mut Context<impl Host>) {
        let leader = self.removed.or(self.raft.leader());
        if self.asked != leader {
            self.asked = leader;
            self.asks = self.clerk.ask_all();
        }
        let asks = std::mem::take(&mut self.asks);
        let Some(leader) = leader.filter(|_| !asks.is_empty()) else { return };
        self.clerk.sent(&asks);
        if leader == cx.id() {
            return self.on_ask(self.owner, asks);
        }
        for asks in parts(asks, Ask::bytes) {
            cx.send(leader, Message::Ask(self.owner.boot, asks));
        }
    }

    pub(super) fn on_ask(&mut self, owner: Owner, asks: Vec<Ask>) {
        if !self.raft.is_leader() {
            return; // the clerk will hear of the next leader
        }
        for ask in asks {
            match ask {
                Ask::Register => self.proposals.push(Command::Register(owner)),
                Ask::Write(execute) => self.proposals.push(Command::Execute(execute)),
                Ask::Read(sequence, read) => {
                    self.read_token += 1;
                    if self.raft.read(self.read_token, Time::ZERO).is_ok() {
                        self.reads.insert(self.read_token, (owner, sequence, read));
                    }
                }
            }
        }
    }

    pub(super) fn on_told<H: Host>(
        &mut self,
        cx: &mut Context<H>,
        boot: u64,
        results: Vec<Applied>,
    ) {
        if boot != self.owner.boot {
            return; // an answer to an earlier life of this node
        }
        for result in results {
            let (answers, has_session) = self.clerk.told(result);
            answer(cx, answers);
            if has_session {
                self.asks = self.clerk.ask_all();
                self.plan_work(cx);
            }
        }
    }

    pub(super) fn end_period(&mut self, cx: &mut Context<impl Host>) {
        let (asks, given_up) = self.clerk.period();
        self.asks.extend(asks);
        answer(cx, given_up);
        if !self.clerk.is_idle() {
            cx.set_timer(Timer::Period, PERIOD);
        }
    }
}

fn answer<H: Host>(cx: &mut Context<H>, answers: Vec<ToClient>) {
    for (id, answer) in answers {
        match answer.map(H::respond) {
            Ok(Ok(response)) => cx.reply(id, response),
            Ok(Err(code)) => cx.reply_error(id, code, code.to_string()),
            Err((code, text)) => cx.reply_error(id, code, text),
        }
    }
}

/// The same items in groups that each fit into a message.
pub(super) fn parts<T>(items: Vec<T>, bytes: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let (mut parts, mut total) = (vec![Vec::new()], 0);
    for item in items {
        total += bytes(&item);
        if total > PART_BYTES
            && let Some(true) = parts.last().map(|part| !part.is_empty())
        {
            parts.push(Vec::new());
            total = bytes(&item);
        }
        parts.last_mut().expect("there is at least one").push(item);
    }
    parts
}
