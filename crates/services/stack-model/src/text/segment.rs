//! Guesses whether a segment of a path or key is a name or an ID.

/// The guess without evidence.
pub fn is_word(segment: &str) -> bool {
    matches!(segment.as_bytes(), [b'v', b'0'..=b'9'])
        || segment.len() <= 20
            && segment.chars().all(|it| it.is_ascii_alphabetic() || "-_.".contains(it))
}

#[cfg(test)]
mod tests {
    use super::is_word;

    #[test]
    fn without_evidence_only_short_words_and_versions_are_names() {
        for (segment, expected) in [
            ("order-items_all.json", true),
            ("order-items_all.jsonl", false),
            ("v9", true),
            ("v10", false),
            ("s3", false),
        ] {
            assert_eq!(is_word(segment), expected, "{segment}");
        }
    }
}
