//! The words in a name, and the text of a value.

use serde_json::Value;

/// The lowercase words of a name such as `order_id` or `orderId`.
pub fn words(name: &str) -> Vec<String> {
    let (mut spaced, mut previous) = (String::new(), ' ');
    for letter in name.chars() {
        spaced.extend((previous.is_lowercase() && letter.is_uppercase()).then_some(' '));
        spaced.push(if letter.is_alphanumeric() { letter.to_ascii_lowercase() } else { ' ' });
        previous = letter;
    }
    spaced.split_whitespace().map(String::from).collect()
}

/// A value as a program would print it: a text has no quotes.
pub fn bare(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

/// Whether a name suggests attempts rather than results: `audit_log` or `django_session`, but not
/// `checkout_sessions`.
pub fn sounds_like_bookkeeping(name: &str) -> bool {
    const LOGINS: [&str; 8] = ["auth", "django", "flask", "http", "login", "spring", "user", "web"];
    let mut words = words(name);
    match words.pop().unwrap_or_default().trim_end_matches('s') {
        "audit" | "cache" | "log" | "migration" => true,
        "attempt" | "session" => words.last().is_none_or(|it| LOGINS.contains(&&**it)),
        _ => false,
    }
}
