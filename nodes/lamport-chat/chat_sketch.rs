//! Compact chat node summaries for scenario diagrams.

use splitbrain_algorithms::time::conversation::LamportChat;

/// Formats a node's Lamport clock.
pub(crate) fn clock(chat: &LamportChat) -> String {
    chat.process().now().to_string()
}
