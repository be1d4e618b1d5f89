//! Moves: what a reader, or the script of a figure, does to a run on the stage.
//!
//! RULES       A move is a line of text, the same in a script, in a link and in both engines. A
//!             move that is impossible at its moment does nothing, so that the same moves can be
//!             tried on a node with a planted bug.

use crate::fault_names::FaultName;
use crate::{Lie, NodeId, Time};

/// One action on the stage.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Move {
    /// `ask n1: write x=1` for a new client, or `c2 asks n1: read x`.
    Ask(Option<u16>, NodeId, String),
    /// `crash n1`: the node loses what it has not synced.
    Crash(NodeId),
    /// `start n1`
    Start(NodeId),
    /// `pause n1`
    Pause(NodeId),
    /// `resume n1`
    Resume(NodeId),
    /// `cut n1 | n2 n3`: no message passes between these two groups.
    Cut(Vec<NodeId>, Vec<NodeId>),
    /// `cut n1 -> n2 n3`: no message passes from the first group to the second.
    CutOneWay(Vec<NodeId>, Vec<NodeId>),
    /// `heal`: all cuts end.
    Heal,
    /// `lose n1 n2 1`: a message on its way is lost. The number counts the older ones on its link.
    Lose(NodeId, NodeId, usize),
    /// `expire Election of n1`
    Expire(NodeId, String),
    /// `skew n1 +200ms`: the wall clock jumps by so many milliseconds.
    Skew(NodeId, i32),
    /// `lie n1 forgery`, or `honest n1`.
    Lie(NodeId, Option<Lie>),
    /// `finish`: all faults end, the cluster settles, and each node gets a last request.
    Finish,
}

/// Moves with their times, the earliest first.
pub type Moves = [(Time, Move)];

/// The list of moves, for error messages.
const MOVES: &str = "expected 'ask n1: ...', 'c1 asks n1: ...', or a step that starts with wait, \
                     crash, start, pause, resume, cut, heal, lose, expire, skew, lie, honest or \
                     finish";
/// The maximum number of a client.
const CLIENTS_MAX: u16 = 200;

impl Move {
    /// Reads a move in a cluster of this size.
    ///
    /// # Errors
    /// Describes correct text for the move.
    pub fn parse(text: &str, nodes: u16) -> Result<Self, String> {
        let node = |name: &str| match name.trim().parse::<NodeId>() {
            Ok(node) if node.0 < nodes => Ok(node),
            _ => Err(format!("unknown node {:?}: expected n1 to n{nodes}", name.trim())),
        };
        let group = |names: &str| names.split_whitespace().map(node).collect::<Result<_, _>>();
        let (verb, rest) = text.trim().split_once(' ').unwrap_or((text.trim(), ""));
        let verb = FaultName::find(verb).map_or(verb, |fault| fault.as_str());
        let ask = |client, rest: &str| {
            let (to, request) = rest.split_once(':').ok_or(MOVES)?;
            Ok(Self::Ask(client, node(to)?, request.trim().into()))
        };
        Ok(match (verb, &rest.split_whitespace().collect::<Vec<_>>()[..]) {
            ("ask", _) => return ask(None, rest),
            (client, ["asks", ..]) => {
                let number = client.strip_prefix('c').and_then(|it| it.parse::<u16>().ok());
                let number = number.filter(|number| (1..=CLIENTS_MAX).contains(number));
                let number =
                    number.ok_or(format!("expected a client from c1 to c{CLIENTS_MAX}"))?;
                return ask(Some(number - 1), &rest.trim_start()["asks".len()..]);
            }
            ("crash", [name]) => Self::Crash(node(name)?),
            ("start", [name]) => Self::Start(node(name)?),
            ("pause", [name]) => Self::Pause(node(name)?),
            ("resume", [name]) => Self::Resume(node(name)?),
            ("heal", []) => Self::Heal,
            ("finish", []) => Self::Finish,
            ("partition", _) => match (rest.split_once('|'), rest.split_once("->")) {
                (Some((one, other)), _) => Self::Cut(group(one)?, group(other)?),
                (_, Some((from, to))) => Self::CutOneWay(group(from)?, group(to)?),
                _ => return Err("expected 'cut n1 | n2 n3' or 'cut n1 -> n2 n3'".into()),
            },
            ("lose", [from, to]) => Self::Lose(node(from)?, node(to)?, 0),
            ("lose", [from, to, older]) => Self::Lose(
                node(from)?,
                node(to)?,
                older.parse().or(Err("expected 'lose n1 n2 1'"))?,
            ),
            ("expire", _) => {
                let (timer, of) =
                    rest.rsplit_once(" of ").ok_or("expected 'expire TIMER of n1'")?;
                Self::Expire(node(of)?, timer.trim().into())
            }
            ("skew", [name, by]) => {
                let by = by.strip_suffix("ms").and_then(|by| by.parse().ok());
                Self::Skew(node(name)?, by.ok_or("expected 'skew n1 +200ms'")?)
            }
            ("honest", [name]) => Self::Lie(node(name)?, None),
            ("lie", [name, how]) => {
                let lie = serde_json::from_value((*how).into());
                let lie = lie.or(Err("expected silence, forgery, equivocation or replay"))?;
                Self::Lie(node(name)?, Some(lie))
            }
            _ => return Err(MOVES.into()),
        })
    }
}

/// Whether `wanted` is the name of this timer, or its first word.
pub fn names_timer(wanted: &str, timer: &str) -> bool {
    timer.strip_prefix(wanted).is_some_and(|rest| !rest.starts_with(char::is_alphanumeric))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moves_mean_what_they_say() {
        let (n1, n2, n3) = (NodeId(0), NodeId(1), NodeId(2));
        for (text, meant) in [
            ("ask n2: cas x: 1 2", Move::Ask(None, n2, "cas x: 1 2".into())),
            ("c3  asks n1: read x", Move::Ask(Some(2), n1, "read x".into())),
            ("cut n1 | n2 n3", Move::Cut(vec![n1], vec![n2, n3])),
            ("cut n3->n1", Move::CutOneWay(vec![n3], vec![n1])),
            ("partition n1 | n2", Move::Cut(vec![n1], vec![n2])),
            ("kill n2", Move::Crash(n2)),
            ("lose n1 n2 4", Move::Lose(n1, n2, 4)),
            ("expire Retry { of: 1 } of n3", Move::Expire(n3, "Retry { of: 1 }".into())),
            ("skew n1 -20ms", Move::Skew(n1, -20)),
            ("lie n2 replay", Move::Lie(n2, Some(Lie::Replay))),
        ] {
            assert_eq!(Move::parse(text, 3), Ok(meant));
        }
    }

    #[test]
    fn errors_say_what_would_be_right() {
        let error = |text| Move::parse(text, 3).unwrap_err();
        assert_eq!(error("crash n4"), "unknown node \"n4\": expected n1 to n3");
        assert_eq!(error("skew n1 2s"), "expected 'skew n1 +200ms'");
        assert_eq!(error("c0 asks n1: read x"), "expected a client from c1 to c200");
        assert_eq!(error("heal n1"), MOVES);
    }
}
