//! The views that replace the verdict until the learner returns to it: a long text, the list of
//! exercises, and the failing run step by step.
//!
//! RULES       The keys are those of `less`, those of vi, and the arrows; `q` returns to the
//!             verdict. A view fits any size of the terminal. The keys of the other views work in
//!             each view, unless it uses them itself.
//! READ NEXT   stepper.rs

use std::fmt::Write as _;

use splitbrain_report::Style;
use splitbrain_sim::Choice;

use super::lines::{keys_of, strong};
use super::list::List;
use super::stepper::Steps;
use crate::commands::keys::{Key, Size};
use crate::commands::lab::Lab;
use crate::commands::wrap::fold;
use crate::learning_path::Stop;

/// A view that fills the screen.
pub(super) enum View {
    Text(Text),
    Steps(Box<Steps>),
    List(List),
}

/// The effect of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Next {
    Stay,
    /// Return to the verdict.
    Back,
    /// Go to this exercise, shift or analysis.
    GoTo(Stop),
    /// Show the page that belongs to this key.
    Page(char),
    /// Run the rest of the run again, with this choice at the current step.
    Choose(Choice),
}

impl View {
    pub(super) fn draw(&self, lab: &Lab, size: Size, style: Style) -> String {
        match self {
            Self::Text(text) => text.draw(size, style),
            Self::Steps(steps) => steps.draw(&lab.root, size, style),
            Self::List(list) => list.draw(lab, size, style),
        }
    }

    pub(super) fn on_key(&mut self, key: Key, size: Size) -> Next {
        if matches!(key, Key::Char('q') | Key::Escape) {
            return Next::Back;
        }
        match self {
            Self::Text(_)
                if matches!(key, Key::Char('h' | 's' | 'w' | 'v' | 'd' | 'e' | 'l' | 't')) =>
            {
                return key.letter().map_or(Next::Stay, Next::Page);
            }
            Self::Text(text) => text.top = moved(text.top, text.folded(size).len(), key, size),
            Self::Steps(_) if matches!(key, Key::Char('h' | 'w' | 'v' | 'l')) => {
                return key.letter().map_or(Next::Stay, Next::Page);
            }
            Self::Steps(steps) => return steps.on_key(key).map_or(Next::Stay, Next::Choose),
            Self::List(list) if matches!(key, Key::Enter | Key::Char('c')) => {
                return list.selection().map_or(Next::Back, Next::GoTo);
            }
            Self::List(list) => list.selected = moved(list.selected, list.count(), key, size),
        }
        Next::Stay
    }
}

/// The position in a list of `count` entries after a key.
fn moved(at: usize, count: usize, key: Key, size: Size) -> usize {
    let page = size.rows.saturating_sub(4).max(1);
    let to = match key {
        Key::Up | Key::Char('k') => at.saturating_sub(1),
        Key::Down | Key::Enter | Key::Char('j') => at + 1,
        Key::PageUp | Key::Char('b') => at.saturating_sub(page),
        Key::PageDown => at + page,
        Key::Home | Key::Char('g') => 0,
        Key::End => usize::MAX,
        _ => at,
    };
    to.min(count.saturating_sub(1))
}

/// A text that is longer than the screen.
pub(super) struct Text {
    title: String,
    text: String,
    /// The first line on the screen.
    top: usize,
    /// A key for more of the same, such as `h:next-hint`. May be empty.
    more: &'static str,
}

impl Text {
    pub(super) fn new(title: impl Into<String>, text: &str, more: &'static str) -> Self {
        Self { title: title.into(), text: text.into(), top: 0, more }
    }

    /// The lines of the text on this terminal.
    fn folded(&self, size: Size) -> Vec<String> {
        fold(&self.text, size.columns).lines().map(String::from).collect()
    }

    fn draw(&self, size: Size, style: Style) -> String {
        let lines = self.folded(size);
        let keys = ["space:next  b:back", self.more, "q:return "];
        let keys: Vec<&str> = keys.into_iter().filter(|key| !key.is_empty()).collect();
        let foot = |place: &str| {
            fold(&keys_of(&format!("{place}   {}", keys.join("  ")), style), size.columns)
        };
        let page = size.rows.saturating_sub(2 + foot("99 to 99 of 99 lines").lines().count());
        let page = page.max(1);
        // The text does not scroll beyond its end.
        let top = self.top.min(lines.len().saturating_sub(page));
        let end = lines.len().min(top + page);
        let mut text = format!("{}\n", strong(&self.title, style));
        for line in &lines[top..end] {
            _ = writeln!(text, "{line}");
        }
        text + "\n" + &foot(&format!("{} to {end} of {} lines", top + 1, lines.len()))
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_report::Colour;

    use super::*;
    use crate::commands::watch::lines::cut;

    const SIZE: Size = Size { rows: 24, columns: 80 };

    #[test]
    fn a_long_text_is_gone_through_page_by_page() {
        let lines: Vec<String> = (1..=50).map(|line| format!("line {line}")).collect();
        let mut view = View::Text(Text::new("errors", &lines.join("\n"), ""));
        let seen = |view: &View| match view {
            View::Text(text) => text.draw(SIZE, Style::PLAIN),
            _ => String::new(),
        };
        assert!(seen(&view).contains("line 1\n") && !seen(&view).contains("line 22\n"));
        assert_eq!(view.on_key(Key::PageDown, SIZE), Next::Stay);
        assert!(seen(&view).contains("line 22\n"), "{}", seen(&view));
        view.on_key(Key::End, SIZE);
        assert!(seen(&view).contains("line 50\n") && seen(&view).lines().count() <= 24);
        assert_eq!(view.on_key(Key::Char('h'), SIZE), Next::Page('h'));
        assert_eq!(view.on_key(Key::Char('q'), SIZE), Next::Back);
    }

    #[test]
    fn colours_take_no_room() {
        assert_eq!(cut("\x1b[1mabc\x1b[0m", 3), "\x1b[1mabc\x1b[0m");
        assert_eq!(cut("\x1b[1mabcd\x1b[0m", 3), "\x1b[1mabc\x1b[0m");
        assert_eq!(cut("abcd", 3), "abc");
        let style = Style { colour: Colour::Ansi, ..Style::PLAIN };
        assert_eq!(
            keys_of("n:next  q:quit ", style),
            "\x1b[1mn\x1b[0m:next  \x1b[1mq\x1b[0m:quit "
        );
    }
}
