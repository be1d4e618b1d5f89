//! Boxes, lines and the space that texts need, in whole pixels.

/// A box on the page.
#[derive(Clone, Copy, Debug)]
pub struct Area {
    /// The left edge.
    pub x: i64,
    /// The upper edge.
    pub y: i64,
    /// The width.
    pub width: i64,
    /// The height.
    pub height: i64,
}

impl Area {
    /// Whether the boxes have a common pixel.
    pub const fn overlaps(self, other: Self) -> bool {
        self.x < other.x + other.width
            && other.x < self.x + self.width
            && self.y < other.y + other.height
            && other.y < self.y + self.height
    }
}

/// The position of a pixel: from the left, and from the top.
pub type Point = (i64, i64);

/// Returns possible positions for a text near a point on a lane: above it, then below.
pub fn around(x: i64, y: i64, width: i64) -> [Point; 4] {
    [(x + 6, y - 6), (x + 6, y + 16), (x - width - 6, y - 6), (x - width - 6, y + 16)]
}

/// The approximate width of a text of this size in pixels. No font is available to measure it.
pub fn text_width(text: &str, size: i64) -> i64 {
    let hundredths: i64 = text
        .chars()
        .map(|char| match char {
            ' ' | '.' | ',' | ':' | ';' | '\'' | '|' | '!' | 'i' | 'j' | 'l' => 32,
            'f' | 'r' | 't' | '-' | '/' | '(' | ')' | '[' | ']' | '{' | '}' | '"' | 'I' => 42,
            'm' | 'w' | 'M' | 'W' | '@' | '%' => 92,
            'A'..='Z' | '→' | '✓' | '✗' | '…' | '⋯' => 72,
            '\0'..='~' => 60,
            _ => 100,
        })
        .sum();
    hundredths * size / 100 + 1
}

/// The number of characters of this size that fit into this width.
pub fn columns(pixels: i64, size: i64) -> usize {
    usize::try_from(pixels * 100 / (size * 58)).unwrap_or(0).max(1)
}

/// Converts a count to a number of pixels.
pub fn wide(count: usize) -> i64 {
    i64::try_from(count).unwrap_or(0)
}

/// Escapes a text for XML, between tags or in an attribute. Characters that XML does not allow were
/// already replaced, because every text first passes through
/// [`shown`](splitbrain_term::text::shown).
pub fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for char in text.chars() {
        match char {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&#39;"),
            _ => out.push(char),
        }
    }
    out
}
