//! The patterns of Redis: `*`, `?`, `[a-c]`, `[^a]`, and `\` before a byte that means itself.

/// Whether the whole text fits the pattern.
pub(super) fn matches(mut pattern: &[u8], mut text: &[u8]) -> bool {
    // Only the last star need take more: what earlier ones could take, it can take, too.
    let mut star: Option<(&[u8], &[u8])> = None;
    while let [byte, after @ ..] = text {
        if let [b'*', rest @ ..] = pattern {
            (pattern, star) = (rest, Some((rest, after)));
        } else if let Some(rest) = take(pattern, *byte) {
            (pattern, text) = (rest, after);
        } else if let Some((rest, from)) = star {
            (pattern, text, star) = (rest, from, from.get(1..).map(|next| (rest, next)));
        } else {
            return false;
        }
    }
    pattern.iter().all(|sign| *sign == b'*')
}

/// The rest of the pattern, if its first part fits this byte.
fn take(pattern: &[u8], byte: u8) -> Option<&[u8]> {
    let (fits, rest) = match pattern {
        [] => return None,
        [b'?', rest @ ..] => (true, rest),
        [b'[', b'^', set @ ..] => {
            let (is_in, rest) = in_set(set, byte);
            (!is_in, rest)
        }
        [b'[', set @ ..] => in_set(set, byte),
        [b'\\', one, rest @ ..] | [one, rest @ ..] => (*one == byte, rest),
    };
    fits.then_some(rest)
}

/// Whether a byte is in the set with which the pattern goes on, and the pattern after this set.
fn in_set(mut set: &[u8], byte: u8) -> (bool, &[u8]) {
    let mut is_in = false;
    loop {
        let (low, high, rest) = match set {
            [] => return (is_in, set),
            [b']', rest @ ..] => return (is_in, rest),
            [b'\\', one, rest @ ..] => (one, one, rest),
            [one, b'-', other, rest @ ..] => (one.min(other), one.max(other), rest),
            [one, rest @ ..] => (one, one, rest),
        };
        is_in |= (low..=high).contains(&&byte);
        set = rest;
    }
}
