//! The size of the user's terminal.

use console::Term;

/// The value of `COLUMNS`, or else the width of the terminal. Without that variable, it is `None`
/// if standard output is redirected.
#[expect(clippy::disallowed_methods, reason = "only the layout of a report depends on it")]
pub fn terminal_columns() -> Option<usize> {
    let chosen = std::env::var("COLUMNS").ok().and_then(|text| text.parse().ok());
    let measured = || Term::stdout().size_checked().map(|(_, columns)| columns);

    chosen.filter(|columns| *columns > 0).or_else(measured).map(usize::from)
}

/// The height of the terminal, or `None` if standard output is redirected.
pub fn terminal_rows() -> Option<usize> {
    Term::stdout().size_checked().map(|(rows, _)| rows.into())
}
