//! Whether a program in lockstep supports `reset`, in words for its author.

use splitbrain_checkers::Judge;
use splitbrain_maelstrom::Lockstep;
use splitbrain_term::text::wrapped;

/// What the author of a program should know about its processes, as text below the verdict.
pub(super) fn about_reset<W: Judge>(subject: &Lockstep<W>) -> String {
    let text = match subject.reset_trouble() {
        Some(why) => format!(
            "The program claims to support `reset`, but {why}, so a new process was launched each \
             time a node started. This is slower, but does not affect the verdict."
        ),
        None if subject.supports_reset() => return String::new(),
        None => {
            "Most of the test time went into launching a new process each time a node started. \
             Support `reset` in your program to make tests much faster."
                .into()
        }
    };
    let lines: String = wrapped(&text, 76, 8).iter().map(|line| format!("  {line}\n")).collect();
    format!("\n{lines}  More about `reset`: splitbrain view reference/lockstep\n")
}
