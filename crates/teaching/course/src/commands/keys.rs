//! Keys from a terminal, one at a time.

use std::io::{self, IsTerminal};
use std::sync::mpsc::{Sender, channel};

use console::Term;

/// Clears the screen and the lines that have scrolled out of it.
pub(crate) const CLEAR: &str = "\x1b[2J\x1b[3J\x1b[H";

/// A key that was pressed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Key {
    /// A small letter, or another character.
    Char(char),
    /// One line or one step back.
    Up,
    /// One line or one step forward.
    Down,
    /// A page back.
    PageUp,
    /// A page forward.
    PageDown,
    /// To the beginning.
    Home,
    /// To the end.
    End,
    Enter,
    /// Back to the previous screen.
    Escape,
    /// Ctrl-C, or the end of the input.
    Quit,
}

impl Key {
    /// The character of the key, if it has one.
    pub(crate) const fn letter(self) -> Option<char> {
        match self {
            Self::Char(letter) => Some(letter),
            _ => None,
        }
    }

    fn of(read: &io::Result<console::Key>) -> Self {
        match read {
            Ok(console::Key::Char('G')) | Ok(console::Key::End) => Self::End,
            Ok(console::Key::Char(' ')) | Ok(console::Key::PageDown) => Self::PageDown,
            Ok(console::Key::Char(letter)) => Self::Char(letter.to_ascii_lowercase()),
            Ok(console::Key::ArrowUp | console::Key::ArrowLeft) => Self::Up,
            Ok(console::Key::ArrowDown | console::Key::ArrowRight) => Self::Down,
            Ok(console::Key::PageUp) => Self::PageUp,
            Ok(console::Key::Home) => Self::Home,
            Ok(console::Key::Enter) => Self::Enter,
            Ok(console::Key::Escape) => Self::Escape,
            Ok(console::Key::CtrlC) | Err(_) => Self::Quit,
            Ok(_) => Self::Char('\0'),
        }
    }
}

/// The size of the terminal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Size {
    pub(crate) rows: usize,
    pub(crate) columns: usize,
}

/// A thread that waits for keys.
pub(crate) struct Keyboard {
    go_on: Sender<()>,
    term: Term,
}

impl Keyboard {
    /// Passes keys to `send` for as long as that returns true. Returns `None` if the input or the
    /// output is not a terminal.
    pub(crate) fn open(send: impl Fn(Key) -> bool + Send + 'static) -> Option<Self> {
        let term = Term::stdout();
        if !io::stdin().is_terminal() || !io::stdout().is_terminal() || !term.is_term() {
            return None;
        }
        let (go_on, may_go_on) = channel();
        let reader = term.clone();
        #[expect(clippy::disallowed_methods, reason = "a thread of its own waits for keys")]
        std::thread::spawn(move || {
            // The terminal is in its normal state while nobody reads a key, and must be in this
            // state when the program ends. So the thread reads one key, and then waits until the
            // program goes on.
            while send(Key::of(&reader.read_key())) {
                if may_go_on.recv().is_err() {
                    return;
                }
            }
        });
        Some(Self { go_on, term })
    }

    /// Lets the thread read the next key.
    pub(crate) fn go_on(&self) {
        let _ = self.go_on.send(());
    }

    /// The current size of the terminal.
    pub(crate) fn size(&self) -> Size {
        let (rows, columns) = self.term.size();
        Size { rows: usize::from(rows), columns: usize::from(columns) }
    }
}
