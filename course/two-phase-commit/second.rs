//! Two-phase commit with a coordinator that may forget (Mohan, Lindsay and Obermarck 1986).
//!
//! The coordinator of the other solution remembers each commit for ever, because a participant may
//! ask at any time. This one sends the decision to all participants until all have confirmed it,
//! and then forgets the transfer. The price is one more message and one more sync on each
//! participant.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::bank::{Bank, Request, Response};
use splitbrain::workload::key_name;
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait before asking again.
const RETRY: Duration = ms(200);
/// How many times the coordinator asks a participant for its vote.
const ROUNDS: u8 = 3;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Teller {
    balances: BTreeMap<u64, i64>,
    /// The transfers that concern this node's accounts.
    parts: BTreeMap<Name, Part>,
    /// The changes that must wait, because another transfer locks the account.
    waiting: BTreeMap<Name, Changes>,
    /// The transfers that this node coordinates.
    led: BTreeMap<Name, Led>,
}

/// The name of a transfer: the coordinator, and the number of its client's request.
type Name = (NodeId, RequestId);

/// The accounts, and the amount that is added to each.
type Changes = Vec<(u64, i64)>;

/// The state of a transfer at a participant.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Part {
    /// The participant has said yes to these changes.
    Yes(Changes),
    /// The participant has committed. It must not begin this transfer again.
    Done,
}

/// The state of a transfer at its coordinator.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Led {
    /// The changes of each participant, the participants that have not said yes, and how many more
    /// times the coordinator may ask them.
    Asked(BTreeMap<NodeId, Changes>, BTreeSet<NodeId>, u8),
    /// The participants that have not confirmed the commit.
    Committed(BTreeSet<NodeId>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Can you make these changes?
    Could(Name, Changes),
    Yes(Name),
    No(Name),
    Commit(Name),
    Abort(Name),
    /// I have committed, and will not ask again.
    Done(Name),
    /// I have said yes: was the transfer committed or aborted?
    Which(Name),
}

/// The records in the log on disk: the new state of a transfer at a participant, or at its
/// coordinator. `None` if the node has forgotten the transfer.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Entry {
    Part(Name, Option<Part>),
    Led(Name, Option<Led>),
}

impl Node for Teller {
    type Api = Bank;
    type Message = Message;
    type Timer = Name;
    type Disk = Wal<(), Entry>;

    fn start(cx: &mut Context<Self>) -> Self {
        let is_mine = |account: &u64| at(cx, *account) == cx.id();
        let mine = (0..Bank::ACCOUNTS).filter(is_mine);
        let balances = mine.map(|account| (account, Bank::OPENING)).collect();
        let (parts, waiting, led) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut node = Self { balances, parts, waiting, led };
        for entry in cx.disk.log() {
            match entry.clone() {
                Entry::Part(name, part) => node.become_part(name, part),
                Entry::Led(name, Some(led)) => _ = node.led.insert(name, led),
                Entry::Led(name, None) => _ = node.led.remove(&name),
            }
        }
        let doubts = node.parts.iter().filter(|(_, part)| **part != Part::Done);
        for name in doubts.map(|(name, _)| name).chain(node.led.keys()) {
            cx.set_timer(*name, RETRY);
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Balance { account } => match self.balances.get(&account) {
                Some(balance) if !self.is_locked(account) => {
                    cx.reply(id, Response::BalanceOk { balance: *balance });
                }
                _ => cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not now, or not here"),
            },
            Request::Transfer { from, to, amount } => {
                let name = (cx.id(), id);
                let mut parts: BTreeMap<NodeId, Changes> = BTreeMap::new();
                for change in [(from, -amount), (to, amount)] {
                    parts.entry(at(cx, change.0)).or_default().push(change);
                }
                let silent = parts.keys().copied().collect();
                self.led.insert(name, Led::Asked(parts, silent, ROUNDS));
                self.ask(cx, name);
                cx.set_timer(name, RETRY);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Could(name, changes) => self.on_could(cx, name, changes),
            Message::Yes(name) => self.on_yes(cx, from, name),
            Message::No(name) => self.give_up(cx, name, "somebody said no"),
            Message::Commit(name) => {
                if matches!(self.parts.get(&name), Some(Part::Yes(_))) {
                    cx.disk.append(Entry::Part(name, Some(Part::Done)));
                    self.become_part(name, Some(Part::Done));
                }
                cx.sync(); // after the answer, the coordinator forgets the transfer
                cx.send(from, Message::Done(name));
                self.let_in(cx);
            }
            Message::Abort(name) => {
                self.waiting.remove(&name);
                if matches!(self.parts.get(&name), Some(Part::Yes(_))) {
                    cx.disk.append(Entry::Part(name, None));
                    self.become_part(name, None);
                    self.let_in(cx);
                }
            }
            Message::Done(name) => self.on_done(cx, from, name),
            Message::Which(name) => match self.led.get(&name) {
                Some(Led::Asked(..)) => {}
                Some(Led::Committed(_)) => cx.send(from, Message::Commit(name)),
                None => cx.send(from, Message::Abort(name)),
            },
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, name: Name) {
        self.ask(cx, name);
        let in_doubt = matches!(self.parts.get(&name), Some(Part::Yes(_)));
        if in_doubt {
            cx.send(name.0, Message::Which(name));
        }
        if let Some(Led::Committed(silent)) = self.led.get(&name) {
            silent.iter().for_each(|node| cx.send(*node, Message::Commit(name)));
        }
        if in_doubt || self.led.contains_key(&name) {
            cx.set_timer(name, RETRY);
        }
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("balances", self.balances.iter().map(|(key, sum)| (key_name(*key), sum)));
        let prepared = self.parts.values().filter(|part| matches!(part, Part::Yes(_)));
        shapes.value("prepared", prepared.count());
    }
}

/// The node that keeps an account.
fn at(cx: &Context<Teller>, account: u64) -> NodeId {
    let number = account % cx.node_count() as u64;
    NodeId(u16::try_from(number).expect("there are fewer nodes"))
}

/// The participant.
impl Teller {
    fn is_locked(&self, account: u64) -> bool {
        let touches = |part: &Part| match part {
            Part::Yes(changes) => changes.iter().any(|(other, _)| *other == account),
            Part::Done => false,
        };
        self.parts.values().any(touches)
    }

    fn on_could(&mut self, cx: &mut Context<Self>, name: Name, changes: Changes) {
        match self.parts.get(&name) {
            Some(Part::Done) => return,
            Some(Part::Yes(_)) => {}
            None => {
                if changes.iter().any(|(account, _)| self.is_locked(*account)) {
                    self.waiting.insert(name, changes);
                    return;
                }
                let could = |(account, change): &(u64, i64)| self.balances[account] + change >= 0;
                if !changes.iter().all(could) {
                    return cx.send(name.0, Message::No(name));
                }
                cx.disk.append(Entry::Part(name, Some(Part::Yes(changes.clone()))));
                cx.sync();
                self.become_part(name, Some(Part::Yes(changes)));
                cx.set_timer(name, RETRY);
            }
        }
        cx.send(name.0, Message::Yes(name));
    }

    /// An account is free again: continues with the transfers that wait.
    fn let_in(&mut self, cx: &mut Context<Self>) {
        for (name, changes) in std::mem::take(&mut self.waiting) {
            self.on_could(cx, name, changes);
        }
    }

    fn become_part(&mut self, name: Name, part: Option<Part>) {
        let is_done = part == Some(Part::Done);
        let before = match part {
            Some(part) => self.parts.insert(name, part),
            None => self.parts.remove(&name),
        };
        if let (true, Some(Part::Yes(changes))) = (is_done, before) {
            for (account, change) in changes {
                *self.balances.entry(account).or_default() += change;
            }
        }
    }
}

/// The coordinator.
impl Teller {
    /// Asks the participants that have not said yes. After some rounds, it gives up.
    fn ask(&mut self, cx: &mut Context<Self>, name: Name) {
        let Some(Led::Asked(parts, silent, rounds)) = self.led.get_mut(&name) else { return };
        if *rounds == 0 {
            return self.give_up(cx, name, "not all have said yes");
        }
        *rounds -= 1;
        silent.iter().for_each(|node| cx.send(*node, Message::Could(name, parts[node].clone())));
    }

    fn on_yes(&mut self, cx: &mut Context<Self>, from: NodeId, name: Name) {
        let Some(Led::Asked(parts, silent, _)) = self.led.get_mut(&name) else { return };
        silent.remove(&from);
        if !silent.is_empty() {
            return;
        }
        let all: BTreeSet<NodeId> = parts.keys().copied().collect();
        let committed = Led::Committed(all.clone());
        cx.disk.append(Entry::Led(name, Some(committed.clone())));
        cx.sync(); // before the coordinator tells anyone
        cx.reply(name.1, Response::TransferOk);
        all.iter().for_each(|node| cx.send(*node, Message::Commit(name)));
        self.led.insert(name, committed);
    }

    fn give_up(&mut self, cx: &mut Context<Self>, name: Name, why: &str) {
        if let Some(Led::Asked(parts, ..)) = self.led.get(&name) {
            cx.reply_error(name.1, ErrorCode::ABORT, why);
            parts.keys().for_each(|node| cx.send(*node, Message::Abort(name)));
            self.led.remove(&name);
        }
    }

    fn on_done(&mut self, cx: &mut Context<Self>, from: NodeId, name: Name) {
        let Some(Led::Committed(silent)) = self.led.get_mut(&name) else { return };
        silent.remove(&from);
        if silent.is_empty() {
            self.led.remove(&name);
            // If a crash loses this record, the coordinator sends the commit again.
            cx.disk.append(Entry::Led(name, None));
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Teller>()
}
