//! Recognizes the names of secrets.

use std::ops::Range;

pub const HIDDEN: &str = "***";

/// Which values a name makes secret.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub enum Secrecy {
    #[default]
    None,
    /// Anything but a number: the name of a token or key.
    Texts,
    /// The name of a password.
    All,
}

impl Secrecy {
    pub fn covers(self, value: &str) -> bool {
        self == Self::All || self == Self::Texts && !value.bytes().all(|it| it.is_ascii_digit())
    }
}

/// The highest secrecy of any name in a text.
pub fn secrecy(text: &str) -> Secrecy {
    keywords(text).map(|it| it.1).max().unwrap_or_default()
}

/// The secrecy of a name that stands for the secret itself: `db_password`, but not
/// `password_changed_at` or a sentence about passwords.
pub fn field_secrecy(name: &str) -> Secrecy {
    const SUFFIXES: [&str; 6] = ["", "confirm", "confirmation", "digest", "hash", "key"];
    if name.len() > 100 || name.contains([' ', '/', '=']) {
        return Secrecy::None;
    }
    if name.eq_ignore_ascii_case("pass") {
        return Secrecy::All;
    }
    let is_last = |(range, _): &(Range<usize>, Secrecy)| {
        let suffix = name[range.end..].trim_matches(|it: char| !it.is_alphabetic());
        SUFFIXES.iter().any(|it| it.eq_ignore_ascii_case(suffix))
    };
    keywords(name).filter(is_last).map(|it| it.1).max().unwrap_or_default()
}

pub(super) const fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

/// Finds words such as `password` in any case, also inside longer names. This runs on every log
/// line and query, so it looks at three bytes before it compares any word.
pub(super) fn keywords(text: &str) -> impl Iterator<Item = (Range<usize>, Secrecy)> {
    let (bytes, mut next) = (text.as_bytes(), 0);
    std::iter::from_fn(move || {
        while let [a, b, c, ..] = bytes[next..] {
            let at = next;
            next += 1;
            let (words, secrecy): (&[&str], _) = match &[a | 0x20, b | 0x20, c | 0x20] {
                b"pas" if is_pass(bytes, at) => (&["pass"], Secrecy::All),
                b"pas" => {
                    (&["password", "passwd", "passw", "passphrase", "passcode"], Secrecy::All)
                }
                b"req" | b"mas" => (&["requirepass", "masterauth"], Secrecy::All),
                b"pwd" | b"sec" | b"cre" => (&["pwd", "secret", "credential"], Secrecy::All),
                b"tok" if is_lock_token(&bytes[..at]) => continue,
                b"tok" | b"aut" | b"coo" => (&["token", "authorization", "cookie"], Secrecy::Texts),
                b"key" if is_secret_key(&bytes[..at]) => (&["key"], Secrecy::Texts),
                _ => continue,
            };
            if let Some(word) = words.iter().find(|it| strip(&text[at..], it).is_some()) {
                return Some((at..at + word.len(), secrecy));
            }
        }
        None
    })
}

/// Removes a prefix, ignoring case.
pub(super) fn strip<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    text.split_at_checked(prefix.len())
        .filter(|it| it.0.eq_ignore_ascii_case(prefix))
        .map(|it| it.1)
}

/// Matches `DB_PASS`, `&pass=` and `"pass":`, but not `bypass` or a test runner's `PASS: name`.
fn is_pass(bytes: &[u8], at: usize) -> bool {
    match (bytes[..at].last(), bytes.get(at + 4..).unwrap_or_default()) {
        (_, [next, ..]) if is_word(*next) => false,
        (Some(b'_' | b'.' | b'-'), _) => true,
        (before, [b'=', ..] | [b']', b'=', ..] | [b'"' | b'\'', b':', ..]) => {
            before.is_none_or(|it| !is_word(*it))
        }
        _ => bytes[..at].ends_with(b"name=\""),
    }
}

/// Matches `lock_token`, which says which worker has a job, but not an account's `unlock_token`.
fn is_lock_token(before: &[u8]) -> bool {
    before.strip_suffix(b"lock_").is_some_and(|rest| rest.last().is_none_or(|it| !is_word(*it)))
}

fn is_secret_key(before: &[u8]) -> bool {
    let ends_with = |word: &str, gap: usize| {
        let start = before.len().checked_sub(word.len() + gap);
        start.is_some_and(|at| before[at..at + word.len()].eq_ignore_ascii_case(word.as_bytes()))
    };
    ["api", "access", "private"].iter().any(|it| ends_with(it, 0) || ends_with(it, 1))
}
