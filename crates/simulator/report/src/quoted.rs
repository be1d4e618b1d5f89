//! Protects the strings in a text while the rest of it is reworded.

/// Applies `edit` to the parts outside double quotes. The parts inside are the user's data.
pub(super) fn outside_quotes(text: &str, edit: impl Fn(&str) -> String) -> String {
    let (mut out, mut rest) = (String::new(), text);
    while let Some((before, inside)) = rest.split_once('"') {
        let mut is_escaped = false;
        let close = inside.find(|char| {
            let closes = char == '"' && !is_escaped;
            is_escaped = char == '\\' && !is_escaped;
            closes
        });
        let (string, after) = inside.split_at(close.map_or(inside.len(), |at| at + 1));
        out.extend([edit(before).as_str(), "\"", string]);
        rest = after;
    }
    out + &edit(rest)
}
