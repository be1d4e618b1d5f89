//! Recognizes a secret by its value: a known key prefix, a card number or a random string.
//!
//! Each search takes linear time, because it also runs on large uploads.

use std::ops::Range;

use splitbrain_core::SharedSort;

/// Nothing but a key starts with one of these.
const PREFIXES: &str = "dckr_pat_ dop_v1_ gho_ ghp_ ghr_ ghs_ ghu_ github_pat_ glpat- lin_api_ \
    rk_live_ rk_test_ shpat_ shpss_ sk_live_ sk_test_ sq0atp- sq0csp- whsec_ xapp- xoxa- xoxb- \
    xoxp- xoxs- ya29.";
/// These also start ordinary names, so a long run of letters and digits has to follow.
const WEAK_PREFIXES: &str = "AIza AKIA ASIA SG. hf_ npm_ pypi- sk-";
const KEY_MIN: usize = 10;
const RANDOM_MIN: usize = 16;
/// Any mix of letters and digits of this length counts as random.
const MIXED_MIN: usize = 20;
/// A random string rarely has this many lowercase letters in a row.
const WORD_MIN: usize = 8;

/// Finds API keys with a known prefix, JSON Web Tokens and PEM private keys.
pub fn keys_in(text: &str) -> Vec<Range<usize>> {
    let is_part = |byte: u8| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte);
    let mut keys = Vec::new();
    for run in runs(text, &is_part).filter(|run| run.len() >= KEY_MIN) {
        let word = text[run.clone()].trim_end_matches('.');
        if is_key(word) {
            keys.push(run.start..run.start + word.len());
        }
    }
    keys.extend(private_keys(text));
    keys.shared_sort_by_key(|key| key.start);
    keys
}

/// Finds keys, card numbers and random strings other than UUIDs. They are in order and disjoint.
pub fn secret_shapes(text: &str) -> Vec<Range<usize>> {
    let mut found = keys_in(text);
    found.extend(card_numbers(text));
    found.extend(random_strings(text));
    found.shared_sort_by_key(|range| range.start);
    let mut merged: Vec<Range<usize>> = Vec::new();
    for range in found {
        match merged.last_mut() {
            Some(last) if range.start < last.end => last.end = last.end.max(range.end),
            _ => merged.push(range),
        }
    }
    merged
}

/// Finds the runs of at least 16 letters, digits, hyphens and underscores.
pub fn long_words(text: &str) -> Vec<Range<usize>> {
    runs(text, &is_in_word).filter(|run| run.len() >= RANDOM_MIN).collect()
}

pub fn is_uuid(text: &str) -> bool {
    let fits = |(at, byte): (usize, u8)| match at {
        8 | 13 | 18 | 23 => byte == b'-',
        _ => byte.is_ascii_hexdigit(),
    };
    text.len() == 36 && text.bytes().enumerate().all(fits)
}

/// Whether a text is a file in Base64, with or without the start of a `data:` URL.
pub fn is_encoded_file(text: &str) -> bool {
    const FILE_MIN: usize = 2_000;
    let is_base64 = |byte: u8| is_in_base64(byte) || byte == b'\n' || byte == b'\r';
    let data = text.strip_prefix("data:").and_then(|rest| rest.split_once(";base64,"));
    match data {
        Some((_, content)) => content.bytes().all(is_base64),
        None => text.len() >= FILE_MIN && text.bytes().all(is_base64),
    }
}

fn is_key(word: &str) -> bool {
    // This rules out most words without comparing them with each prefix.
    if !b"ASdeghlnprswxy".contains(&word.as_bytes().first().copied().unwrap_or(0)) {
        return false;
    }
    let has_prefix = |prefixes: &str| prefixes.split(' ').any(|prefix| word.starts_with(prefix));
    let has_random_part = || {
        let mut parts = word.split(['.', '_', '-']);
        parts.any(|part| part.len() >= RANDOM_MIN && !part.bytes().all(|b| b.is_ascii_lowercase()))
    };
    let is_jwt = word.starts_with("eyJ") && word.contains('.');
    is_jwt || has_prefix(PREFIXES) || has_prefix(WEAK_PREFIXES) && has_random_part()
}

/// Finds the lines of Base64 after each label. Its end may be missing, or it may be in a message.
fn private_keys(text: &str) -> Vec<Range<usize>> {
    const LABEL: &str = "PRIVATE KEY-----";
    const BREAKS: [&str; 8] = [" ", "\r", "\n", "\\r", "\\n", "%0D", "%0A", "+"];
    const ESCAPES: [&str; 4] = ["%2B", "%2F", "%3D", "\\/"];
    let skip = |mut at: usize, is_part: &dyn Fn(u8) -> bool, sequences: &[&str]| loop {
        let sequence = sequences.iter().find(|sequence| text[at..].starts_with(**sequence));
        match (sequence, text.as_bytes().get(at)) {
            (Some(sequence), _) => at += sequence.len(),
            (None, Some(byte)) if is_part(*byte) => at += 1,
            _ => return at,
        }
    };
    let is_in_key = |byte: u8| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte);
    let mut keys = Vec::new();
    for label in memchr::memmem::find_iter(text.as_bytes(), LABEL) {
        let start = skip(label + LABEL.len(), &|_| false, &BREAKS);
        let mut end = start;
        loop {
            let line = skip(end, &|_| false, &BREAKS);
            let line_end = skip(line, &is_in_key, &ESCAPES);
            let is_last = text[skip(line_end, &|_| false, &BREAKS)..].starts_with("-----END");
            if line_end == line || line_end - line < RANDOM_MIN && !is_last {
                break;
            }
            end = line_end;
        }
        keys.extend((end > start).then_some(start..end));
    }
    keys
}

pub fn card_numbers(text: &str) -> Vec<Range<usize>> {
    const GROUPS_MAX: usize = 5;
    let is_separator = |at: usize| matches!(text.as_bytes().get(at), Some(b' ' | b'-'));
    let mut numbers = Vec::new();
    for first in runs(text, &|byte| byte.is_ascii_digit()).filter(|group| group.len() >= 4) {
        if text[..first.start].bytes().next_back().is_some_and(is_in_number) {
            continue;
        }
        // Other numbers may follow, such as the expiry date.
        let mut end = first.end;
        for _ in 0..GROUPS_MAX {
            let is_in_word = text[end..].starts_with(|next: char| next.is_ascii_alphanumeric());
            if !is_in_word && is_card_number(&text[first.start..end]) {
                numbers.push(first.start..end);
            }
            let rest = text.get(end + 1..).filter(|_| is_separator(end)).unwrap_or_default();
            match rest.bytes().take(20).take_while(u8::is_ascii_digit).count() {
                0 => break,
                length => end += 1 + length,
            }
        }
    }
    numbers
}

/// Checks the length, the first digit and the Luhn checksum.
fn is_card_number(text: &str) -> bool {
    let digits: Vec<u32> = text.chars().filter_map(|letter| letter.to_digit(10)).take(20).collect();
    let weighted = digits.iter().rev().enumerate().map(|(position, digit)| match position % 2 {
        0 => *digit,
        _ => digit * 2 / 10 + digit * 2 % 10,
    });
    let has_groups = text.split([' ', '-']).rev().skip(1).all(|group| group.len() >= 4);
    (13..=19).contains(&digits.len())
        && (3..=6).contains(&digits[0])
        && has_groups
        && weighted.sum::<u32>().is_multiple_of(10)
}

fn random_strings(text: &str) -> Vec<Range<usize>> {
    let is_part = |byte: u8| byte != b'=' && is_in_base64(byte);
    let mut found = Vec::new();
    for run in runs(text, &is_part).filter(|run| run.len() >= RANDOM_MIN) {
        let padding = text[run.end..].bytes().take(2).take_while(|byte| *byte == b'=').count();
        let candidate = &text[run.clone()];
        let may_be_path = candidate.starts_with('/') || text[..run.start].ends_with(['.', ':']);
        let is_base64 = candidate.contains(['+', '/']) && (padding > 0 || !may_be_path);
        if is_base64 && has_balanced_case(candidate) {
            found.push(run.start..run.end + padding);
            continue;
        }
        for word in long_words(candidate) {
            if is_random(&candidate[word.clone()]) {
                found.push(run.start + word.start..run.start + word.end);
            }
        }
    }
    found
}

fn is_random(word: &str) -> bool {
    let is_mixed = |part: &str| {
        part.bytes().any(|byte| byte.is_ascii_digit())
            && part.bytes().any(|byte| byte.is_ascii_alphabetic())
    };
    let is_random_part = |part: &str| {
        let is_hex = part.bytes().all(|byte| byte.is_ascii_hexdigit());
        is_mixed(part) && part.len() >= if is_hex { RANDOM_MIN } else { MIXED_MIN }
    };
    if (0..word.len()).any(|start| word.get(start..start + 36).is_some_and(is_uuid)) {
        return word.split(['-', '_']).any(is_random_part);
    }
    let changes = word.as_bytes().windows(2).filter(|pair| changes_kind(pair[0], pair[1])).count();
    word.split(['-', '_']).any(is_random_part)
        || changes * 10 >= word.len() * 3 && !has_word(word)
        || word.len() >= MIXED_MIN && has_balanced_case(word)
}

/// Whether two neighbors would be unusual in a name. A capital and then a small letter are not.
const fn changes_kind(first: u8, second: u8) -> bool {
    first.is_ascii_lowercase() && second.is_ascii_uppercase()
        || first.is_ascii_digit() && second.is_ascii_alphabetic()
        || first.is_ascii_alphabetic() && second.is_ascii_digit()
}

/// Whether it has about as many capitals as small letters, and not one after the other.
fn has_balanced_case(text: &str) -> bool {
    let capitals = text.bytes().filter(u8::is_ascii_uppercase).count();
    let letters = text.bytes().filter(u8::is_ascii_alphabetic).count();
    let changes = text.as_bytes().windows(2).filter(|pair| changes_kind(pair[0], pair[1])).count();
    (letters * 3..=letters * 8).contains(&(capitals * 10)) && changes * 8 >= text.len()
}

fn has_word(text: &str) -> bool {
    runs(text, &|byte| byte.is_ascii_lowercase()).any(|run| run.len() >= WORD_MIN)
}

const fn is_in_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || byte == b'-'
}

const fn is_in_number(byte: u8) -> bool {
    is_in_word(byte) || byte == b'.'
}

const fn is_in_base64(byte: u8) -> bool {
    is_in_word(byte) || matches!(byte, b'+' | b'/' | b'=')
}

/// The longest stretches of a text that consist of the given ASCII characters.
fn runs(text: &str, is_part: &impl Fn(u8) -> bool) -> impl Iterator<Item = Range<usize>> {
    let bytes = text.as_bytes();
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + bytes[end..].iter().position(|byte| is_part(*byte))?;
        end = start + bytes[start..].iter().take_while(|byte| is_part(**byte)).count();
        Some(start..end)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(text: &str) -> String {
        let mut text = text.to_owned();
        for range in secret_shapes(&text).into_iter().rev() {
            text.replace_range(range, "*");
        }
        text
    }

    #[test]
    fn keys_cards_and_random_strings_are_found() {
        let prefixed = format!("use {}_live_abcdef.", "sk");
        let pem = format!("-----BEGIN {0}\nabc\n-----END {0}", "PRIVATE KEY-----");
        for (text, expected) in [
            (&*prefixed, "use *."),
            (&*pem, "-----BEGIN PRIVATE KEY-----\n*\n-----END PRIVATE KEY-----"),
            ("Bearer eyJhbGciOiJub25lIn0.e30.", "Bearer *."),
            ("card 2 4000 0566 5566 5556 12 30", "card 2 * 12 30"),
            ("https://a.test/T1/q7W9e8R7t6Y5u4I3o2P1?b=1", "https://a.test/T1/*?b=1"),
            ("key=aBcD/eFgH+iJkLmNoPqR/sTuV==;", "key=*;"),
            ("id 9f86d081884c7d65", "id *"),
            ("/cb/7b0e2f1c-MADEUP5-4c1d-9a77", "/cb/*"),
        ] {
            assert_eq!(masked(text), expected);
        }
    }

    #[test]
    fn ordinary_values_are_left_alone() {
        for text in [
            "my-first-post-of-2024-in-berlin",
            "/api/v1/UserProfiles/getUserProfileById",
            "order-7b0e2f1c-11aa-4c1d-9a77-0c1d2e3f4a5b",
            "2024-01-05T10:20:30.123Z 1704450030123",
            "4000 0566 5566 5557",
            "cannot parse -----BEGIN PRIVATE KEY-----\n  in this file</log>",
            "npm_package_dependencies ASIA_PACIFIC_SOUTH1",
            "application/x-www-form-urlencoded",
        ] {
            assert_eq!(masked(text), text);
        }
    }
}
