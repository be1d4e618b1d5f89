//! Guesses what a recorded value is, from its spelling and the name of its field.

use std::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use splitbrain_stack_model::messages::http::escape;
pub(super) use splitbrain_stack_model::text::secrets::is_uuid;
use splitbrain_stack_model::text::secrets::{Credential, secret_shapes};
use splitbrain_stack_model::text::words;

use crate::regex;

const ID_WORDS: [&str; 13] = [
    "id", "ids", "iid", "pk", "uuid", "uid", "guid", "slug", "key", "number", "index", "ref",
    "code",
];

/// Whether it is so unusual that two occurrences must be the same thing, whatever they are called.
pub(super) fn is_distinctive(value: &str) -> bool {
    let is_mixed_case = value.contains(char::is_lowercase)
        && value.chars().filter(char::is_ascii_uppercase).count() * 5 > value.len();
    (value.len() >= 6 && has_digit(value) || value.len() >= 8 && is_mixed_case)
        && !regex!(r"\s|^(\d+[.,]\d+|\d{4}-\d\d-\d\d|\d{1,2}0+)$").is_match(value)
}

pub(super) fn is_random(value: &str) -> bool {
    value.len() >= 16 && is_distinctive(value) && regex!(r"^[\w.+/=%~-]+$").is_match(value)
}

/// Whether part of a URL may be an ID, unlike `orders`, `v2` or `oauth2`.
pub(super) fn may_be_id(value: &str) -> bool {
    let is_code = (5..=8).contains(&value.len()) && value.matches(char::is_uppercase).count() > 1;
    (has_digit(value) || is_distinctive(value) || is_code)
        && !regex!(r"^(v\d|oauth2|i18n|2fa|step[-_]?\d)$").is_match(value)
}

pub(super) fn has_several_ids(value: &str) -> bool {
    value.contains([',', '['])
        && has_digit(value)
        && regex!(r#"^\[?[\w\s,"-]+\]?$"#).is_match(value)
}

/// The position and name of each password or session ID in a text's URLs.
pub(super) fn url_secrets(text: &str) -> impl Iterator<Item = (Range<usize>, &'static str)> {
    let secret = regex!(r#"(?i):\\?/\\?/[^\s/:"<]*:([^\s/?#"<]+)@|;jsessionid=([\w.!:-]{6,})"#);
    secret.captures_iter(text).filter_map(|it| match it.get(1) {
        Some(password) => Some((password.range(), "password")),
        None => Some((it.get(2)?.range(), "jsessionid")),
    })
}

pub(super) fn is_id_name(name: &str) -> bool {
    words(name).last().is_some_and(|it| ID_WORDS.contains(&&**it))
}

/// Whether a field holds the IDs of rows. Headers such as `x-request-id` don't.
pub(super) fn is_reference(name: &str) -> bool {
    is_id_list(name)
        || !name.starts_with("x-") && words(name).last().is_some_and(|it| it == "id" || it == "pk")
}

pub(super) fn is_id_list(name: &str) -> bool {
    regex!(r"(^|_)(ids|pks|uuids|selected)(_\d+)?$").is_match(&words(name).join("_"))
}

/// What a name refers to: `task` for `tasks`, `taskId` and `/data/createTask/id` alike.
pub(super) fn noun(name: &str) -> String {
    const FILLERS: [&str; 19] = [
        "add",
        "create",
        "new",
        "edit",
        "update",
        "delete",
        "remove",
        "show",
        "view",
        "data",
        "result",
        "results",
        "node",
        "nodes",
        "edges",
        "input",
        "variables",
        "json",
        "attributes",
    ];
    let is_noun =
        |it: &String| !ID_WORDS.contains(&&**it) && !FILLERS.contains(&&**it) && !has_digit(it);
    let word = words(name).into_iter().rfind(is_noun).unwrap_or_default();
    let singular = regex!(r"(ss|x|ch|sh)es$|([^su])s$").replace(&word, "$1$2");
    word.strip_suffix("ies").map_or(singular.into(), |stem| format!("{stem}y"))
}

/// Whether it names something that the user types and keeps to themselves.
pub(super) fn is_password(name: &str) -> bool {
    matches!(Credential::named(name), Some(Credential::Password | Credential::Personal))
}

/// Whether it is the password of an account, as opposed to a one-time code or an app's secret.
pub fn is_login_password(name: &str) -> bool {
    let others = regex!("^(secret|credentials?|code|t?otp|mfa|pin|mnemonic|phrase|answer)$");
    Credential::named(name) == Some(Credential::Password)
        && !words(name).iter().any(|word| others.is_match(word))
}

pub(super) fn is_token_name(name: &str) -> bool {
    Credential::named(name) == Some(Credential::Token)
}

/// Whether its name shows that it is a token, even if it happens to have no digit.
pub(super) fn is_token(name: &str, value: &str) -> bool {
    value.len() >= 8 && !value.contains(' ') && is_token_name(name)
}

/// `api_key` for `apiKeys` or `api_keys[0]`, if the name is the plural of a credential's.
pub(super) fn singular_credential(name: &str) -> Option<String> {
    let name = words(name).join("_");
    let singular = name.trim_end_matches(|it: char| !it.is_alphabetic()).strip_suffix('s')?;
    is_credential(singular).then(|| singular.into())
}

pub(super) fn is_credential(name: &str) -> bool {
    Credential::named(name).is_some()
}

/// Whether it says who is logging in.
pub(super) fn is_account(name: &str, value: &str) -> bool {
    is_email(value) || regex!(r"(?i)(user_?name|user|login|identifier|identity)\]?$").is_match(name)
}

/// The user name in an `Authorization` header, if that uses the Basic scheme.
pub(super) fn basic_user(header: &str) -> Option<String> {
    let (_, encoded) = header.split_once(' ').filter(|it| it.0.eq_ignore_ascii_case("basic"))?;
    let login = String::from_utf8(STANDARD.decode(encoded).ok()?).ok()?;
    Some(login.split_once(':')?.0.into())
}

/// Whether apps usually expect a new value in this field.
pub(super) fn is_usually_unique(name: &str, value: &str) -> bool {
    let name = words(name).join("_");
    is_account(&name, value)
        || is_uuid(value)
        || regex!(r"(name|title|slug|subject|sku|idempotency(_key)?)$").is_match(&name)
            && !regex!(r"(first|last|operation|type|file|zone)_?name$").is_match(&name)
}

/// A template for values that resemble this one, and so pass the same validation.
pub(super) fn unique_template(value: &str) -> String {
    const FILLER: &str = "abcdefabcdefabcdefabcdefabcdefabcdefabcdefabcdefabcdefa";
    let (start, end) = match value.find('@') {
        Some(at) if is_email(value) => value.split_at(at),
        // It could be a secret, so none of it is kept.
        _ if is_random(value) && !secret_shapes(value).is_empty() => {
            (&FILLER[..(value.len() - 9).min(FILLER.len())], "")
        }
        _ if is_random(value) => (&value[..value.len() - 9], ""),
        _ => (value, ""),
    };
    let space = if start.contains(' ') || start.ends_with(['$', '%']) { " " } else { "" };
    format!("{}{space}{{number}}{}", escape(start), escape(end))
}

/// What remains of a title in its slug.
pub(super) fn letters(text: &str) -> String {
    text.chars().filter(|it| it.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

pub(super) fn has_digit(value: &str) -> bool {
    value.contains(|it: char| it.is_ascii_digit())
}

fn is_email(value: &str) -> bool {
    regex!(r"^[^@\s/]+@[\w.-]+$").is_match(value)
}
