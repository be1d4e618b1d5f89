//! Finds the name of a library's message in its `Debug` text.
//!
//! PROBLEM     Libraries wrap their messages: `Paxos(Envelope { to: 2, msg: Accept(..) })`, or
//!             `Message { msg_type: MsgVote, .. }`. By their first words, all messages are alike.
//! IDEA        Go inwards through variants and through fields with the usual names of a content or
//!             a kind. The last variant on this way names the message.

/// The names of fields that hold the content of an envelope, or say which kind it is.
const INNER: [&str; 9] =
    ["msg", "message", "body", "payload", "kind", "type", "msg_type", "message_type", "rpc"];
/// Variants that say nothing about a message.
const PLAIN: [&str; 2] = ["Some", "Ok"];

/// The part of a `Debug` text that begins with the innermost variant. Screens cut the end of a long
/// message, so plain fields such as `granted: false` come before those with parts of their own.
pub(super) fn from_variant(text: &str) -> String {
    let found = innermost(text);
    let name = word(&found);
    let fields = found[name.len()..].strip_prefix(" { ").and_then(|it| it.strip_suffix(" }"));
    let Some(fields) = fields else { return found };
    let (nested, plain): (Vec<_>, Vec<_>) =
        parts(fields).partition(|it| it.ends_with(['}', ']']) || it.ends_with("})"));
    with_fields(name, &[plain, nested].concat().join(", "))
}

fn innermost(text: &str) -> String {
    let (mut found, mut rest) = (text.to_owned(), text);
    loop {
        let name = word(rest);
        let after = &rest[name.len()..];
        if let Some(inner) = after.strip_prefix('(').and_then(|it| it.strip_suffix(')')) {
            let is_single = parts(inner).nth(1).is_none();
            if is_name(name) && !PLAIN.contains(&name) {
                // The type within a variant only repeats its name.
                let fields = inner[word(inner).len()..].strip_prefix(" {").filter(|_| is_single);
                found = fields.map_or_else(|| rest.into(), |fields| format!("{name} {{{fields}"));
            }
            if !is_single {
                return found;
            }
            rest = inner;
        } else if let Some(fields) = after.strip_prefix(" { ").and_then(|it| it.strip_suffix(" }"))
        {
            let Some((field, value)) = parts(fields).find_map(inner_field) else { return found };
            if value == word(value) {
                let others: Vec<&str> = parts(fields).filter(|it| *it != field).collect();
                return with_fields(value, &others.join(", "));
            }
            (found, rest) = (value.into(), value);
        } else {
            // The text format of protobuf has no braces.
            let kind = after.strip_prefix(": ").filter(|it| INNER.contains(&name) && is_name(it));
            return kind.map_or(found, |it| with_fields(word(it), it[word(it).len()..].trim()));
        }
    }
}

/// The letters, digits and underscores at the beginning of a text.
pub(super) fn word(text: &str) -> &str {
    &text[..text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len())]
}

fn is_name(text: &str) -> bool {
    text.starts_with(char::is_uppercase)
}

fn with_fields(name: &str, fields: &str) -> String {
    if fields.is_empty() { name.into() } else { format!("{name} {{ {fields} }}") }
}

/// A field and its value, if the way goes on there.
fn inner_field(field: &str) -> Option<(&str, &str)> {
    let (name, value) = field.split_once(": ")?;
    let is_inner = INNER.contains(&name.trim_start_matches("r#"));
    (is_inner && is_name(value) && value != "None").then_some((field, value))
}

/// The parts of a list, without those within brackets and quotes.
fn parts(list: &str) -> impl Iterator<Item = &str> {
    let (mut depth, mut is_quoted, mut is_escaped) = (0_usize, false, false);
    let is_end = move |c: char| {
        match c {
            _ if std::mem::take(&mut is_escaped) => {}
            '\\' => is_escaped = true,
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth = depth.saturating_sub(1),
            ',' => return depth == 0,
            _ => {}
        }
        false
    };
    list.split(is_end).map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Key;

    #[test]
    fn a_message_is_named_by_its_innermost_variant() {
        let check = |text, named| assert_eq!(from_variant(text), named);
        check("Ping", "Ping");
        check("Put(1, 2)", "Put(1, 2)");
        check("Ack(Some(7))", "Ack(Some(7))");
        check("Vote(VoteRequest { term: 3 })", "Vote { term: 3 }");
        check("Log(Envelope { to: 2, msg: Accept(Accept { n: 1 }) })", "Accept { n: 1 }");
        check("Packet { to: 2, body: Ping { n: 1 } }", "Ping { n: 1 }");
        check("Message { to: 2, kind: Vote, log: [1, 2] }", "Vote { to: 2, log: [1, 2] }");
        check("msg_type: MsgAppend to: 2 term: 1", "MsgAppend { to: 2 term: 1 }");
        check("Say { text: \"a, kind: B\" }", "Say { text: \"a, kind: B\" }");
        check(
            "Voted(R { by: Id { n: 1 }, granted: false })",
            "Voted { granted: false, by: Id { n: 1 } }",
        );
        check("[1, 2]", "[1, 2]");
    }

    #[test]
    fn no_text_panics() {
        let pieces = ["A", "(", ")", " { ", " }", "msg: ", ", ", "\"", "\\", "é", "Some", ": "];
        let mut rng = Key::new(0).rng();
        for _ in 0..20_000 {
            let text: String = (0..rng.below(10)).map(|_| *rng.pick(&pieces)).collect();
            assert!(from_variant(&text).len() <= text.len() + 4, "{text}");
        }
    }
}
