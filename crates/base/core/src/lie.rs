//! Byzantine faults, in which a node tampers with the messages that it sends to its peers.
//!
//! These faults change only outgoing messages, never the sender's state. The node therefore keeps
//! responding honestly to its own clients, and behaves correctly again once the fault ends.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Effect, Fingerprint, Node, NodeId};

/// How a Byzantine node deceives its peers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Lie {
    /// Sends no messages.
    Silence,
    /// Replaces each message with one of the forgeries from [`Node::lies`].
    Forgery,
    /// Sends forged messages to half of the nodes, and genuine ones to the rest.
    Equivocation,
    /// Resends an earlier message along with each new one.
    Replay,
    /// Replaces each message with all of the forgeries from [`Node::lies`], so a receiver that
    /// skips a validation step will accept one of them.
    EveryForgery,
}

impl Lie {
    /// The behaviours that the simulator picks from at random.
    pub const ALL: [Self; 4] = [Self::Silence, Self::Forgery, Self::Equivocation, Self::Replay];
}

impl fmt::Display for Lie {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Silence => "sends nothing",
            Self::Forgery => "forges messages",
            Self::Equivocation => "sends conflicting messages to different nodes",
            Self::Replay => "repeats old messages",
            Self::EveryForgery => "sends every message that it can forge",
        })
    }
}

/// The maximum number of earlier messages that a lying node can repeat.
const REMEMBERED_MAX: usize = 64;

/// The messages that a Byzantine node has sent and their receivers, kept for [`Lie::Replay`].
pub type Said<N> = Vec<(NodeId, <N as Node>::Message)>;

/// The prefix of the note that an engine adds to the trace for each lie.
pub const LIES: &str = "lies to ";
/// The end of the remark about a made-up message that equals the true one.
const TRUTH: &str = " the truth";
/// What the remark about a message that stays with its sender begins with.
const WITHHOLDS: &str = "withholds ";

/// What an engine has noted about a lying node. A trace stores it as a text, which only this type
/// reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Remark<'a> {
    /// The next event sends a false or an old message to the node with this name.
    Sent(&'a str),
    /// A message is not sent.
    Withheld,
    /// A made-up message equals the true one.
    Truth,
}

impl<'a> Remark<'a> {
    /// The remark in a note, if it has one.
    pub fn of(note: &'a str) -> Option<Self> {
        let Some(rest) = note.strip_prefix(LIES) else {
            return (note.starts_with("tells n") && note.ends_with(TRUTH)).then_some(Self::Truth);
        };
        let (to, what) = rest.split_once(": ")?;
        Some(if what.starts_with(WITHHOLDS) { Self::Withheld } else { Self::Sent(to) })
    }

    /// Whether a note is about a lie.
    pub fn is_lie(note: &'a str) -> bool {
        matches!(Self::of(note), Some(Self::Sent(_) | Self::Withheld))
    }
}

/// Returns whether `note` came from [`forged`] for a forgery identical to the genuine message.
pub fn is_no_lie(note: &str) -> bool {
    Remark::of(note) == Some(Remark::Truth)
}

/// How much detail to include in trace notes about lies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Remarks {
    /// Each note describes the lie.
    Full,
    /// Notes are left empty, which is faster when the run is not traced.
    Empty,
}

impl Remarks {
    fn of<N: Node>(self, full: impl FnOnce() -> Effect<N>) -> Effect<N> {
        match self {
            Self::Full => full(),
            Self::Empty => Effect::Note("".into()),
        }
    }
}

/// Rewrites a handler's effects as a Byzantine node would perform them, adding a note for each lie.
/// `node` is the node's state after the handler, and `me` is its ID.
pub fn deceive<N: Node>(
    remarks: Remarks,
    lie: Lie,
    node: &N,
    me: NodeId,
    said: &mut Said<N>,
    honest: Vec<Effect<N>>,
) -> Vec<Effect<N>> {
    let mut effects = Vec::with_capacity(honest.len());
    for effect in honest {
        let Effect::Send { to, message, at } = effect else {
            effects.push(effect);
            continue;
        };
        let (hash, _) = Fingerprint::of(&message);
        let pick = |count: usize| usize::try_from(hash % count.max(1) as u64).unwrap_or(0);
        let is_deceived = match lie {
            _ if to == me => false,
            Lie::Equivocation => to.0 % 2 == 1,
            Lie::Silence | Lie::Forgery | Lie::Replay | Lie::EveryForgery => true,
        };
        let mut sent = Some(message);
        match (lie, &sent) {
            (Lie::Silence, Some(message)) if is_deceived => {
                effects.push(remarks.of(|| withheld(to, message)));
                sent = None;
            }
            (Lie::Forgery | Lie::Equivocation, Some(message)) if is_deceived => {
                let mut lies = node.lies(message);
                if !lies.is_empty() {
                    let false_one = lies.swap_remove(pick(lies.len()));
                    effects.push(remarks.of(|| forged(to, message, &false_one)));
                    sent = Some(false_one);
                }
            }
            (Lie::EveryForgery, Some(message)) if is_deceived => {
                let lies = node.lies(message);
                let is_true = lies.is_empty();
                for false_one in lies {
                    effects.push(remarks.of(|| forged(to, message, &false_one)));
                    effects.push(Effect::Send { to, message: false_one, at });
                }
                sent = sent.filter(|_| is_true);
            }
            (Lie::Replay, Some(message)) if is_deceived => {
                if let Some((to, old)) = said.get(pick(said.len())).cloned() {
                    effects.push(remarks.of(|| repeated(to, &old)));
                    effects.push(Effect::Send { to, message: old, at });
                }
                if said.len() == REMEMBERED_MAX {
                    said.remove(0);
                }
                said.push((to, message.clone()));
            }
            _ => {}
        }
        effects.extend(sent.map(|message| Effect::Send { to, message, at }));
    }
    effects
}

/// Returns the trace note for a message that a Byzantine node withholds.
pub fn withheld<N: Node>(to: NodeId, message: &N::Message) -> Effect<N> {
    Effect::Note(format!("{LIES}{to}: {WITHHOLDS}{message:?}").into())
}

/// The remark about an earlier message that a lying node sends again.
fn repeated<N: Node>(to: NodeId, message: &N::Message) -> Effect<N> {
    Effect::Note(format!("{LIES}{to}: repeats {message:?}").into())
}

/// Returns the trace note for a forged message, showing only how it differs from the genuine one.
/// If the two happen to be equal, the note does not call it a lie.
pub fn forged<N: Node>(to: NodeId, message: &N::Message, lie: &N::Message) -> Effect<N> {
    if lie == message {
        return Effect::Note(format!("tells {to}{TRUTH}").into());
    }
    let (truth, lie) = (format!("{message:?}"), format!("{lie:?}"));
    let (one, other): (Vec<&str>, Vec<&str>) =
        (lie.split(' ').collect(), truth.split(' ').collect());
    let equal = |one: &[&str], other: &[&str], back: bool| {
        let at = |list: &[&str], nth: usize| if back { list.len() - 1 - nth } else { nth };
        let both = one.len().min(other.len());
        (0..both).take_while(|nth| one[at(one, *nth)] == other[at(other, *nth)]).count()
    };
    let first = equal(&one, &other, false);
    let last = equal(&one[first..], &other[first..], true);
    // The word before the difference is usually the name of the field.
    let begin = first.saturating_sub(1);
    let part = |words: &[&str], begin: usize| {
        words[begin..words.len() - last].join(" ").trim_end_matches(',').to_owned()
    };
    let (lie, truth) = (part(&one, begin), part(&other, first));
    Effect::Note(format!("{LIES}{to}: {lie}, in truth {truth}").into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::echo::{Echo, Request};
    use crate::{Context, RequestId};

    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Vote {
        term: u8,
        yes: bool,
    }

    #[derive(Clone, PartialEq, Eq, Hash, Debug)]
    struct Voter;

    impl Node for Voter {
        type Api = Echo;
        type Message = Vote;
        type Timer = ();
        type Disk = ();

        fn start(_: &mut Context<Self>) -> Self {
            Self
        }
        fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, _: Request) {}
        fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, _: Vote) {}
        fn lies(&self, vote: &Vote) -> Vec<Vote> {
            let lie = Vote { yes: !vote.yes, ..*vote };
            if vote.term == 1 { vec![lie] } else { vec![lie.clone(), Vote { term: 1, ..lie }] }
        }
    }

    /// Lets n1 send a vote to each other node. Returns the messages that it really sends, each with
    /// its receiver, and then the remarks.
    fn told(lie: Lie, said: &mut Said<Voter>, term: u8) -> (Vec<(u16, u8, bool)>, Vec<String>) {
        let send = |to| Effect::Send {
            to: NodeId(to),
            message: Vote { term, yes: true },
            at: std::panic::Location::caller(),
        };
        let (mut sent, mut remarks) = (Vec::new(), Vec::new());
        for effect in
            deceive(Remarks::Full, lie, &Voter, NodeId(0), said, (0..3).map(send).collect())
        {
            match effect {
                Effect::Send { to, message, .. } => sent.push((to.0, message.term, message.yes)),
                Effect::Note(text) => remarks.push(text.into_owned()),
                other => panic!("{other:?}"),
            }
        }
        (sent, remarks)
    }

    #[test]
    fn each_lie_deceives_the_others_and_not_the_node_itself() {
        let mut said = Vec::new();
        let (sent, remarks) = told(Lie::Silence, &mut said, 1);
        assert_eq!(sent, [(0, 1, true)]);
        assert_eq!(remarks[0], "lies to n2: withholds Vote { term: 1, yes: true }");
        let (sent, remarks) = told(Lie::Forgery, &mut said, 1);
        assert_eq!(sent, [(0, 1, true), (1, 1, false), (2, 1, false)]);
        assert_eq!(remarks[0], "lies to n2: yes: false, in truth true");
        let (sent, _) = told(Lie::Equivocation, &mut said, 1);
        assert_eq!(sent, [(0, 1, true), (1, 1, false), (2, 1, true)]);
        let (sent, remarks) = told(Lie::EveryForgery, &mut said, 2);
        assert_eq!(
            sent,
            [(0, 2, true), (1, 2, false), (1, 1, false), (2, 2, false), (2, 1, false)]
        );
        assert_eq!(remarks.len(), 4);
    }

    #[test]
    fn a_forgery_that_equals_the_truth_is_no_lie() {
        let vote = Vote { term: 1, yes: true };
        assert_eq!(
            forged::<Voter>(NodeId(1), &vote, &vote),
            Effect::Note("tells n2 the truth".into())
        );
        assert!(is_no_lie("tells n2 the truth"));
        assert!(!is_no_lie("lies to n2: withholds the truth"));
    }

    #[test]
    fn a_replay_repeats_earlier_messages() {
        let mut said = Vec::new();
        told(Lie::Replay, &mut said, 1);
        let (sent, remarks) = told(Lie::Replay, &mut said, 2);
        assert!(sent.contains(&(2, 1, true)) || sent.contains(&(1, 1, true)), "{sent:?}");
        assert_eq!((sent.len(), remarks.len()), (5, 2));
    }
}
