//! Lines for the terminal: bold keys, and a cut at the edge of the screen.

use std::fmt::Write as _;

use splitbrain_report::{Colour, Style};
use splitbrain_term::text::width;

/// The text, bold where there is colour.
pub(super) fn strong(text: &str, style: Style) -> String {
    match style.colour {
        Colour::Ansi => format!("\x1b[1m{text}\x1b[0m"),
        Colour::Never => text.into(),
    }
}

/// A line of keys, `n:next`, each key bold where there is colour.
pub(super) fn keys_of(line: &str, style: Style) -> String {
    let mut text = String::new();
    for (at, word) in line.split(' ').enumerate() {
        let gap = if at == 0 { "" } else { " " };
        text += gap;
        match word.trim_start().split_once(':') {
            Some((key, does)) if !key.is_empty() && !does.is_empty() => {
                let blank = &word[..word.len() - word.trim_start().len()];
                _ = write!(text, "{blank}{}:{does}", strong(key, style));
            }
            _ => text += word,
        }
    }
    text
}

/// Cuts a line to at most `columns` columns. Codes for colours do not count.
pub(super) fn cut(line: &str, columns: usize) -> String {
    let (mut out, mut used, mut chars) = (String::new(), 0, line.chars());
    while let Some(char) = chars.next() {
        out.push(char);
        if char == '\x1b' {
            out.extend(chars.by_ref().take_while(|char| *char != 'm'));
            out.push('m');
            continue;
        }
        used += width(char.encode_utf8(&mut [0; 4]));
        if used >= columns && chars.as_str().chars().any(|char| char != '\x1b') {
            let rest = if line.contains('\x1b') { "\x1b[0m" } else { "" };
            return out + rest;
        }
    }
    out
}
