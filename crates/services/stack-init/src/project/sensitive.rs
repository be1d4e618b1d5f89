//! Keeps secrets out of a draft, which the user is likely to commit.
//!
//! This is stricter than the redaction of reports, because a false positive only costs one edit.

use splitbrain_stack_model::text::secrets::{HIDDEN, Secrets, is_secret_name, secret_shapes};

use super::regex;

/// Stands in for a secret. It has 32 characters, the minimum for many signing keys.
pub(crate) const DUMMY: &str = "dummy-value-for-splitbrain-tests";

/// Whether a value is safe to copy even from a private file.
pub(crate) fn is_harmless(name: &str, value: &str) -> bool {
    const WORDS: [&str; 11] = [
        "",
        "true",
        "false",
        "dev",
        "development",
        "production",
        "local",
        "debug",
        "info",
        "localhost",
        "0.0.0.0",
    ];
    WORDS.iter().any(|it| it.eq_ignore_ascii_case(value))
        || value.parse::<u16>().is_ok() && !is_secret_name(name)
}

pub(crate) fn is_secret(name: &str, value: &str) -> bool {
    !is_harmless(name, value) && (is_secret_name(name) || scrub(value) != value)
}

/// Replaces named secrets, credentials in URLs, and anything that looks like a random key.
pub(crate) fn scrub(text: &str) -> String {
    let mut hidden = text.to_owned();
    Secrets::default().hide(&mut hidden);
    let text = if hidden == text { hidden } else { hidden.replace(HIDDEN, DUMMY) };
    let option = regex!(
        r"(\b(?:mysql|mariadb)\w* (?:[^&;|]* )?-p|\bredis-cli (?:[^&;|]* )?-a |\bcurl (?:[^&;|]* )?(?:-u|--user) )[^\s$]\S*"
    );
    let text = option.replace_all(&text, format!("${{1}}{DUMMY}"));
    let mut text = text.into_owned();
    for range in secret_shapes(&text).into_iter().rev() {
        text.replace_range(range, DUMMY);
    }
    text
}

/// Like `scrub`, but also replaces the project's known secrets, whatever surrounds them.
pub(crate) fn scrub_known(text: &str, secrets: &Secrets) -> String {
    let mut hidden = text.to_owned();
    secrets.hide_known(&mut hidden);
    scrub(&if hidden == text { hidden } else { hidden.replace(HIDDEN, DUMMY) })
}
