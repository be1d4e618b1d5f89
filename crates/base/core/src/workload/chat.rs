//! `chat`: a conversation that all nodes show in the same order, with replies always after the
//! messages that they respond to.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::{Draw, Fact, Spelling, Workload, list, list_or_null};
use crate::Api;

/// Clients post messages, read the conversation, and ask how two messages are related.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Chat;

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Post a message to everyone.
    Post {
        /// The message: a unique number that reveals nothing about the order of posts.
        message: u64,
    },
    /// Read the conversation.
    Read,
    /// Ask whether one message happened before another. A node that has not received both replies
    /// with [`KEY_DOES_NOT_EXIST`](crate::ErrorCode::KEY_DOES_NOT_EXIST).
    Compare {
        /// A message.
        first: u64,
        /// Another message.
        second: u64,
    },
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// Acknowledges the post. The message must now eventually reach every node.
    PostOk,
    /// All messages that this node has received.
    ReadOk {
        /// The messages, in an order that all nodes must agree on.
        #[serde(deserialize_with = "list_or_null")]
        messages: Vec<u64>,
    },
    /// The result of a comparison.
    CompareOk {
        /// The causal relationship, as precisely as the node can determine it.
        relation: Relation,
    },
}

/// The causal relationship between two messages. The first *happened before* the second if the node
/// that accepted the second could already have known about the first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Relation {
    /// The first happened before the second.
    Before,
    /// The second happened before the first.
    After,
    /// Neither happened before the other.
    Concurrent,
    /// The first did not happen after the second: it happened before, or the two are concurrent.
    NotAfter,
    /// The first did not happen before the second: it happened after, or the two are concurrent.
    NotBefore,
}

impl Relation {
    /// Returns a phrase to put between two messages, as in `17 happened before 54`.
    pub const fn words(self) -> &'static str {
        match self {
            Self::Before => "happened before",
            Self::After => "happened after",
            Self::Concurrent => "is concurrent with",
            Self::NotAfter => "did not happen after",
            Self::NotBefore => "did not happen before",
        }
    }
}

impl Api for Chat {
    type Request = Request;
    type Response = Response;
}

/// The number of operations in a round. Each round has its own message numbers: the first round has
/// 0 to 996, the second 997 to 1993, and so on.
const ROUND: u32 = 997;
/// The distance from a comparison back to the posts that it compares, in operations.
const RECENT: Range<u32> = 1..24;
/// The same distance for a comparison in the last phase. It skips the other last operations,
/// because these post nothing.
const RECENT_AT_END: Range<u32> = 20..50;

impl Chat {
    /// The message that operation `index` posts. The numbers are mixed, so sorting by them does not
    /// give the order of the posts.
    const fn message(draw: Draw) -> u64 {
        // 997 is a prime, so each round has every number once.
        let mixed = (draw.index % ROUND) * 389 % ROUND;
        (draw.index / ROUND * ROUND + mixed) as u64
    }

    /// Of five operations, two are posts, two are reads and one is a comparison, on average.
    fn kind(draw: Draw) -> u64 {
        draw.rng().below(5)
    }

    /// A comparison of two messages that were posted this many operations ago, or a read if there
    /// are fewer than two.
    fn compare(draw: Draw, back: Range<u32>) -> Request {
        let mut rng = draw.key.derive(u64::from(draw.index)).derive(1).rng();
        let mut posted: Vec<u64> = back
            .filter_map(|back| draw.earlier(back))
            .filter(|earlier| Self::kind(*earlier) < 2)
            .map(Self::message)
            .collect();
        rng.shuffle(&mut posted);
        match posted[..] {
            [first, second, ..] => Request::Compare { first, second },
            _ => Request::Read,
        }
    }
}

impl Workload for Chat {
    const NAME: &'static str = "chat";
    const HAS_LONG_READS: bool = true;
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("post", |words| match *words {
            [message] => Some(Request::Post { message }),
            _ => None,
        }),
        ("read", |words| words.is_empty().then_some(Request::Read)),
        ("compare", |words| match *words {
            [first, second] => Some(Request::Compare { first, second }),
            _ => None,
        }),
    ];

    fn generate(draw: Draw) -> Request {
        match Self::kind(draw) {
            0 | 1 => Request::Post { message: Self::message(draw) },
            2 | 3 => Request::Read,
            _ => Self::compare(draw, RECENT),
        }
    }

    /// Half of the clients read, and the others compare.
    fn last(draw: Draw) -> Option<Request> {
        let reads = draw.index.is_multiple_of(2);
        Some(if reads { Request::Read } else { Self::compare(draw, RECENT_AT_END) })
    }

    fn is_query(request: &Request) -> bool {
        !matches!(request, Request::Post { .. })
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Post { message } => format!("post {message}"),
            Request::Read => "read".into(),
            Request::Compare { first, second } => format!("compare {first} with {second}"),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::PostOk => String::new(),
            Response::ReadOk { messages } => list(messages),
            Response::CompareOk { relation } => relation.words().into(),
        }
    }

    fn facts(request: &Request, response: Option<&Response>) -> Vec<Fact> {
        match (request, response) {
            (Request::Post { message }, _) => vec![Fact::Adds(*message)],
            (_, Some(Response::ReadOk { messages })) => Fact::of_elements(messages.iter().copied()),
            _ => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::Key;

    fn draw(index: u32) -> Draw {
        Draw::new(Key::new(3), index)
    }

    #[test]
    fn messages_are_posted_once_and_in_no_order() {
        let messages: Vec<u64> = (0..3_000).map(|index| Chat::message(draw(index))).collect();
        assert_eq!(messages.iter().collect::<BTreeSet<_>>().len(), 3_000);
        let rising = messages.windows(2).filter(|pair| pair[0] < pair[1]).count();
        assert!((1_500..2_000).contains(&rising), "{rising}");
    }

    #[test]
    fn what_is_compared_was_posted_before() {
        let mut posted = BTreeSet::new();
        let mut compared = 0;
        for index in 0..500 {
            match Chat::generate(draw(index)) {
                Request::Post { message } => assert!(posted.insert(message)),
                Request::Read => {}
                Request::Compare { first, second } => {
                    assert!(first != second && posted.contains(&first) && posted.contains(&second));
                    compared += 1;
                }
            }
        }
        assert!((70..130).contains(&compared), "{compared}");
    }
}
