//! One specific achievement with its picture, which a reader sees before scrolling.

use std::fmt::Write as _;

use super::markdown::{self, text};

pub(super) struct Highlight {
    /// The title of a portfolio that opens with it, as plain text.
    pub(super) title: String,
    /// One sentence in the first person, as plain text.
    pub(super) claim: String,
    /// The sentences that follow it, as plain text.
    pub(super) details: String,
    /// The picture's path in the lab.
    pub(super) picture: String,
    /// What the picture shows, for those who can't see it.
    pub(super) description: String,
    /// The learner's own explanation, as plain text.
    pub(super) quote: Option<String>,
    /// The heading of the section that tells the whole story.
    pub(super) section: String,
}

impl Highlight {
    pub(super) fn markdown(&self) -> String {
        let mut out = format!(
            "**{}** {} [Read more](#{})\n\n![{}]({})\n\n",
            text(&self.claim),
            text(&self.details),
            markdown::anchor(&self.section),
            text(&self.description),
            self.picture
        );
        if let Some(quote) = &self.quote {
            _ = write!(out, "> “{}”\n\n", text(quote));
        }
        out
    }
}
