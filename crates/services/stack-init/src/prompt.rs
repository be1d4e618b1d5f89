//! Asks the user a question, if there is one.

use std::io::{self, IsTerminal};

use anyhow::Result;
use splitbrain_stack_run::output::write_out;

/// Returns `None` without asking if nobody is there to answer. `default` stands for any answer
/// but its opposite.
pub(crate) fn confirm(question: &str, default: bool) -> Result<Option<bool>> {
    if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
        return Ok(None);
    }

    write_out(question)?;
    let mut answer = String::new();
    let has_answer = io::stdin().read_line(&mut answer)? > 0;

    let is_opposite = answer.trim().to_lowercase().starts_with(if default { 'n' } else { 'y' });
    Ok(Some(has_answer && default != is_opposite))
}
