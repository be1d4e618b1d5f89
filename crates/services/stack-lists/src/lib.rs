//! Turns recorded HTTP traffic into request lists.
//!
//! A visit is a series of `exchange`s. To `translate` it, every value in a request is looked up
//! among the `sources` in earlier responses, and its `credentials` are moved out. The result is a
//! `client_draft`. Some of that is guesswork, so `tune` changes its mind until the `replay` matches
//! the recording.
//!
//! A test `suite` is too long to repeat, so it is first cut into short sessions. Each of them is
//! then treated like a visit.
//!
//! This crate sends no requests. Its callers do the replays. Nothing here is a public API.

#![expect(missing_docs, reason = "only splitbrain uses this crate, and most names need no comment")]

pub mod body_draft;
pub mod client_draft;
pub mod credentials;
pub mod document;
pub mod exchange;
pub mod replay;
mod sources;
pub mod suite;
pub mod translate;
pub mod tune;
mod values;

pub use sources::Interrupted;
pub use values::is_login_password;

/// A regular expression that is compiled on first use.
#[macro_export]
macro_rules! regex {
    ($pattern:expr) => {{
        static REGEX: std::sync::LazyLock<regex_lite::Regex> = std::sync::LazyLock::new(|| {
            regex_lite::Regex::new($pattern).expect("the pattern is valid")
        });
        &*REGEX
    }};
}
