//! A node of the chat in a few characters, for scenarios.

use splitbrain_algorithms::time::conversation::LamportChat;

/// Its Lamport clock.
pub(crate) fn clock(chat: &LamportChat) -> String {
    chat.process().now().to_string()
}
