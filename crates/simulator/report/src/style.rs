//! Text for a terminal: lines made of styled pieces, written with or without colour.

use std::ops::Range;

use splitbrain_term::text::{shown, width, wrap};

/// The style of written text. The caller chooses it, because the caller knows the terminal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Style {
    /// Whether colours are written.
    pub colour: Colour,
    /// Which characters may be used.
    pub glyphs: Glyphs,
}

impl Style {
    /// Without colour, in Unicode: for files and tests.
    pub const PLAIN: Self = Self { colour: Colour::Never, glyphs: Glyphs::Unicode };
}

/// Whether colours are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Colour {
    /// No colours.
    Never,
    /// As ANSI escape sequences.
    Ansi,
}

/// Which characters may be used.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Glyphs {
    /// Arrows, lines and marks of Unicode.
    Unicode,
    /// ASCII only. Each character keeps its width, so that columns stay aligned.
    Ascii,
}

/// The usual width of a page, and its maximum: longer lines are hard to read.
pub const COLUMNS: usize = 80;
/// The minimum width of a page.
const NARROWEST: usize = 30;

/// The width of a page on a terminal with this number of columns.
pub fn page_width(columns: usize) -> usize {
    columns.clamp(NARROWEST, COLUMNS)
}

/// The meaning of a piece of text, which decides its colour.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ink {
    /// Ordinary text.
    Plain,
    /// Text that the reader should see first.
    Strong,
    /// Text for reference.
    Dim,
    /// A loss, a crash or an error.
    Bad,
    /// A success.
    Good,
    /// A command to type.
    Command,
    /// The bars of a chart.
    Bars,
    /// A fault in a chart.
    Fault,
}

impl Ink {
    const fn ansi(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Strong => "\x1b[1m",
            Self::Dim => "\x1b[2m",
            Self::Bad => "\x1b[1;31m",
            Self::Good => "\x1b[1;32m",
            Self::Command | Self::Bars => "\x1b[36m",
            Self::Fault => "\x1b[33m",
        }
    }
}

/// A line made of styled pieces.
#[derive(Clone, Default, Debug)]
pub struct Line(Vec<(Ink, String)>);

impl Line {
    /// A line that starts with this number of blanks.
    pub fn indented(columns: usize) -> Self {
        Self::default().then(Ink::Plain, " ".repeat(columns))
    }

    /// Appends a piece of text.
    #[must_use]
    pub fn then(mut self, ink: Ink, text: impl Into<String>) -> Self {
        self.0.push((ink, text.into()));
        self
    }

    /// Appends blanks up to this column, at least one.
    #[must_use]
    pub fn up_to(self, column: usize) -> Self {
        let blanks = column.saturating_sub(self.width()).max(1);
        self.then(Ink::Plain, " ".repeat(blanks))
    }

    /// Appends a text at the right edge. The line is cut if it would run into that text.
    #[must_use]
    pub fn flush_right(self, ink: Ink, text: String) -> Self {
        if text.is_empty() {
            return self;
        }
        let column = COLUMNS.saturating_sub(width(&text));
        self.cut(column.saturating_sub(2)).up_to(column).then(ink, text)
    }

    /// The same on a page of this width. If the page is narrower than usual and has no room for
    /// both texts, the second one gets a line of its own, and nothing is cut.
    pub fn beside(self, columns: usize, ink: Ink, text: String) -> Vec<Self> {
        if columns >= COLUMNS {
            return vec![self.flush_right(ink, text)];
        }
        let room = columns.saturating_sub(width(&text));
        if text.is_empty() || self.width() + 2 <= room {
            let line = if text.is_empty() { self } else { self.up_to(room).then(ink, text) };
            return vec![line];
        }
        vec![self, Self::indented(room.max(4)).then(ink, text)]
    }

    /// Breaks a line that is wider than the page between words. The rest is indented a little more
    /// than the line.
    fn folded(self, columns: usize) -> Vec<Self> {
        if self.width() <= columns {
            return vec![self];
        }

        let text: String = self.0.iter().map(|(_, text)| text.as_str()).collect();
        let words = text.trim_start_matches(' ');
        let blanks = text.len() - words.len();
        let indent = (blanks + 2).min(columns / 2);

        let mut lines = Vec::new();
        let mut end = 0;
        for line in wrap(words, columns, &" ".repeat(blanks), &" ".repeat(indent)) {
            // Wrapping only drops the blanks between lines, so the colors can be looked up again.
            let start = text.len() - text[end..].trim_start_matches(' ').len();
            end = start + line.trim_start_matches(' ').len();

            let indent = if lines.is_empty() { blanks } else { indent };
            lines.push(Self::indented(indent).then_part_of(&self, start..end));
        }
        lines
    }

    /// Appends a range of bytes from another line, in their colors.
    fn then_part_of(mut self, other: &Self, range: Range<usize>) -> Self {
        let mut offset = 0;
        for (ink, text) in &other.0 {
            let inside = |at: usize| at.saturating_sub(offset).min(text.len());
            self = self.then(*ink, &text[inside(range.start)..inside(range.end)]);
            offset += text.len();
        }
        self
    }

    /// The width of the line in columns.
    pub fn width(&self) -> usize {
        self.0.iter().map(|(_, text)| width(text)).sum()
    }

    /// Cuts the line to this number of columns.
    #[must_use]
    pub fn cut(mut self, columns: usize) -> Self {
        if self.width() <= columns {
            return self;
        }
        let mut room = columns;
        for (_, text) in &mut self.0 {
            *text = shown(text, room);
            room -= width(text);
        }
        self
    }

    /// Appends the line to `out`, cut to the usual width and without blanks at its end.
    fn write(self, style: Style, out: &mut String) {
        let mut pieces = self.cut(COLUMNS).0;
        while let Some((_, last)) = pieces.last_mut() {
            last.truncate(last.trim_end().len());
            if !last.is_empty() {
                break;
            }
            pieces.pop();
        }
        for (ink, text) in pieces {
            let start = match style.colour {
                Colour::Ansi if !text.trim().is_empty() => ink.ansi(),
                Colour::Ansi | Colour::Never => "",
            };
            out.push_str(start);
            match style.glyphs {
                Glyphs::Unicode => out.push_str(&text),
                Glyphs::Ascii => text.chars().for_each(|char| ascii(char, out)),
            }
            if !start.is_empty() {
                out.push_str("\x1b[0m");
            }
        }
        out.push('\n');
    }
}

/// Writes all lines into one text. Lines that are wider than the page are broken between words.
pub fn write_within(lines: impl IntoIterator<Item = Line>, style: Style, columns: usize) -> String {
    if columns >= COLUMNS {
        return write(lines, style);
    }
    write(lines.into_iter().flat_map(|line| line.folded(columns)), style)
}

/// Writes all lines into one text.
pub fn write(lines: impl IntoIterator<Item = Line>, style: Style) -> String {
    let mut out = String::new();
    for line in lines {
        line.write(style, &mut out);
    }
    out
}

fn ascii(char: char, out: &mut String) {
    let near = match char {
        ' '..='~' => char,
        '─' | '╌' | '·' | '–' => '-',
        '│' | '▏' => '|',
        '└' => '`',
        '├' | '┤' | '┴' | '┼' | '✓' | '●' => '+',
        '→' | '▶' | '⇨' | '▷' => '>',
        '◀' | '←' | '◁' => '<',
        '✗' | '×' => 'x',
        '┆' | '┊' | '⌁' | '⣶' | '⣿' => ':',
        '⣀' | '⣤' => '.',
        '▆' | '▇' | '█' => '#',
        '░' => '/',
        '…' => '~',
        '◷' => '@',
        '⤓' | '▁' | '▂' => '_',
        '‖' | '▃' | '▄' | '▅' => '=',
        '↻' | '▲' => '^',
        '★' => '*',
        '▼' => 'v',
        _ => '?',
    };
    out.push(near);
    if width(char.encode_utf8(&mut [0; 4])) == 2 {
        out.push(near);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cuts_trims_and_colours() {
        let line = Line::indented(2).then(Ink::Bad, "✗ lost").then(Ink::Plain, "   ");
        let text = |style| write([line.clone()], style);
        assert_eq!(text(Style::PLAIN), "  ✗ lost\n");
        assert_eq!(text(Style { glyphs: Glyphs::Ascii, ..Style::PLAIN }), "  x lost\n");
        assert_eq!(
            text(Style { colour: Colour::Ansi, ..Style::PLAIN }),
            "  \x1b[1;31m✗ lost\x1b[0m\n"
        );
        let long = Line::default().then(Ink::Plain, "x".repeat(100)).then(Ink::Bad, "y");
        assert_eq!(write([long], Style::PLAIN), format!("{}…\n", "x".repeat(79)));
    }

    #[test]
    fn a_narrow_page_breaks_lines_between_words_and_loses_none() {
        let line = || {
            let text = "one message of n1 never reaches n2 and n3: cut off";
            Line::indented(2).then(Ink::Strong, "12ms  ").then(Ink::Plain, text)
        };
        let whole = write([line()], Style::PLAIN);
        for columns in 30..80 {
            let lines = line().beside(columns, Ink::Dim, "file.rs:7".into());
            let text = write_within(lines, Style::PLAIN, columns);
            assert!(text.lines().all(|line| width(line) <= columns), "{columns}:\n{text}");
            let words = |text: &str| text.split_whitespace().map(String::from).collect::<Vec<_>>();
            assert_eq!(words(&text), words(&format!("{whole}file.rs:7")), "{columns}");
        }
    }

    #[test]
    fn a_broken_line_keeps_its_colors() {
        let line = Line::indented(2).then(Ink::Plain, "é is ").then(Ink::Bad, "lost for good");
        let text = write_within([line], Style { colour: Colour::Ansi, ..Style::PLAIN }, 12);
        assert_eq!(text, "  é is \x1b[1;31mlost\x1b[0m\n    \x1b[1;31mfor good\x1b[0m\n");
    }

    #[test]
    fn the_right_edge_is_the_last_column() {
        let line = Line::default().then(Ink::Plain, "x".repeat(90));
        let text = write([line.flush_right(Ink::Dim, "end".into())], Style::PLAIN);
        assert_eq!(width(text.trim_end()), COLUMNS);
        assert!(text.ends_with("…  end\n"), "{text}");
    }
}
