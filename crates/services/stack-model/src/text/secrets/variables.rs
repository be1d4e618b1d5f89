//! The rule for which environment variables are secret, wherever they are defined.

use super::classify::{Credential, Secrecy, secrecy};
use super::shapes::secret_shapes;
use super::{is_unmistakable, passwords};

/// The words that make a name secret, in addition to those such as `password` and `token`.
const SECRET_WORDS: [&str; 9] =
    ["KEY", "KEYS", "SALT", "PEPPER", "DSN", "WEBHOOK", "PIN", "PW", "PASS"];
/// A name with a word that starts like this configures a secret, but does not hold it.
const SETTINGS: [&str; 10] = [
    "EXPIR",
    "TTL",
    "MAX_AGE",
    "MAXAGE",
    "LIFETIME",
    "DURATION",
    "ALGORITHM",
    "ROUNDS",
    "LENGTH",
    "PREFIX",
];
/// A shorter word without digits, such as `jobs`, would match too much other text.
const WORD_MIN: usize = 8;
/// With these words in its name, even such a value is secret.
const PASSWORDS: [&str; 6] = ["PASSWORD", "PASS", "PW", "PIN", "SIGNING", "ENCRYPTION"];
const RANDOM_MIN: usize = 20;
const BASE64_MIN: usize = 32;

/// Any kind of key counts in a variable's name, unlike in a field such as `sort_key`.
pub fn is_secret_name(name: &str) -> bool {
    has_secret_word(name) || Credential::named(name).is_some()
}

/// The parts of a variable's value that are secret.
pub(super) fn secret_parts<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let mut parts = key_parts(name, value);
    parts.extend(secret_shapes(value).into_iter().map(|range| &value[range]));
    parts.extend(passwords(value).filter(|password| is_unmistakable(password)));
    // `ENABLE_OTP=True` is a setting.
    let is_secret = Credential::named(name).is_some() && is_unmistakable(value);
    parts.extend(is_secret.then_some(value));
    parts
}

fn has_secret_word(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    let is_key = name.split(['_', '.', '-']).any(|word| {
        SECRET_WORDS.contains(&word)
            || word.ends_with("KEY") && word != "VALKEY"
            || word.ends_with("PASS") && word != "BYPASS"
    });
    let words = format!("_{}", name.replace(['.', '-'], "_"));
    (is_key || secrecy(&name) != Secrecy::None || name.ends_with("_AUTH"))
        && !SETTINGS.iter().any(|it| words.contains(&format!("_{it}")))
}

/// The value of a key, and its random-looking pieces. A program may use only one part of a URL or
/// list.
fn key_parts<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let has_digit = |it: &str| it.contains(|it: char| it.is_ascii_digit());
    let is_mixed = |it: &str| has_digit(it) && it.contains(char::is_alphabetic);
    let words = value.split(|it: char| !it.is_ascii_alphanumeric());
    let mut parts = Vec::from_iter(words.filter(|it| it.len() >= RANDOM_MIN && is_mixed(it)));
    let is_base64 = value.len() >= BASE64_MIN
        && !value.starts_with('/')
        && value.chars().all(|it| it.is_ascii_alphanumeric() || "+/=".contains(it))
        && value.contains(char::is_uppercase)
        && has_digit(value);
    if has_secret_word(name) || is_base64 || !parts.is_empty() && !value.contains(['/', ' ']) {
        let is_password = name.to_ascii_uppercase().split('_').any(|it| PASSWORDS.contains(&it));
        parts.extend(Some(value).filter(|it| is_password || it.len() >= WORD_MIN || is_mixed(it)));
        let pieces = value.split(|it: char| it.is_whitespace() || "/:@?&=,;\"".contains(it));
        let is_distinctive = |it: &str| is_mixed(it) || it.contains(char::is_uppercase);
        parts.extend(
            pieces.filter(|it| it.len() >= 2 * WORD_MIN || it.len() >= 6 && is_distinctive(it)),
        );
    }
    parts
}

#[cfg(test)]
mod tests {
    use crate::text::secrets::Secrets;

    #[test]
    fn a_variable_is_secret_because_of_its_name_or_its_value() {
        for (name, value, text, expected) in [
            ("STRIPE_KEY", "sk_test_a1", "use sk_test_a1", "use ***"),
            ("encryption_key", "changeit", "changeit", "***"),
            ("SENTRY_DSN", "https://abc123@errors.test/1", "id abc123", "id ***"),
            (
                "SLACK_WEBHOOK",
                "https://a.test/hooks/T0aB1c",
                "POST /hooks/T0aB1c",
                "POST /hooks/***",
            ),
            ("MAPS", "ab_0123456789abcdefghij", "ab_0123456789abcdefghij", "***"),
            ("CARD_PIN", "123456", "123456", "***"),
            ("DBPASS", "pw9x8y7z", "pw9x8y7z", "***"),
            ("MAPSKEY_NONEXPIRING", "zq81kd02", "zq81kd02", "***"),
            ("SK", "aBcdefghijklm/N7opqrs/tuvwxyzABCDE", "aBcdefghijklm", "***"),
            ("VALKEY_SEEN", "seen:v1", "seen:v1", "seen:v1"),
            ("PROXY_BYPASS", "localhost", "localhost", "localhost"),
            ("QUEUE_KEY", "jobs", "LPUSH jobs", "LPUSH jobs"),
            ("KEY_PREFIX", "shop-2024", "shop-2024", "shop-2024"),
            ("REGION", "eu-west-1", "eu-west-1", "eu-west-1"),
        ] {
            let (mut secrets, mut text) = (Secrets::default(), text.to_owned());
            secrets.add_variable(name, value);
            secrets.hide(&mut text);
            assert_eq!(text, expected, "{name}");
        }
    }
}
