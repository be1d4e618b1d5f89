//! Rewords the store's errors and log messages for display.
//!
//! Recordings contain a checksum of everything that the store says. Changing a message at its
//! source would therefore stop older recordings from replaying.

/// Recorded phrases, and what users see instead.
const PHRASES: &[(&str, &str)] = &[
    ("is a member already", "is already a member"),
    ("was a member before", "was previously a member"),
    ("is no member", "is not a member"),
    ("nothing can replace it", "it cannot be replaced"),
    (": stop it, if you need it no more", " and cannot be removed"),
    ("a change is about to end", "a change is still finishing"),
    ("there is one change at a time", "only one membership change can run at a time"),
    ("no answer from a leader", "no response from a leader"),
    ("may have happened or not", "may or may not have been applied"),
    ("its folder is a copy", "its data directory is a copy"),
    ("which may be old", "possibly out of date"),
    ("It gets the data from the others", "Fetching the data from its peers"),
    ("confirmed, and gets them again", "acknowledged; resending them"),
    ("go on with what is left", "continue with the remaining data"),
    ("hear from all others", "hear from every peer"),
    ("It waits for", "Waiting for"),
    ("the copy lacks nothing", "the copy is up to date"),
];

/// Returns the message as users should see it.
pub(crate) fn for_display(message: &str) -> String {
    PHRASES.iter().fold(message.into(), |text, (recorded, shown)| text.replace(recorded, shown))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_phrase_in_a_message_is_reworded() {
        let shown = for_display("n8 is no member, so nothing can replace it");
        assert_eq!(shown, "n8 is not a member, so it cannot be replaced");
    }
}
