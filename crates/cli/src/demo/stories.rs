//! The stories that everyone should know: the built-in scenarios from `demos/scenarios/`.

use std::io::{self, IsTerminal, Write as _};
use std::process::Stdio;

use anyhow::{Context, Result, anyhow, bail};
use console::{Key, Term};
use splitbrain_explore::Scenario;
use splitbrain_report::Colour;
use splitbrain_runner::columns::entry;
use splitbrain_runner::play::Told;
use splitbrain_search::Session;
use splitbrain_term::{CLEAR_LINE, write_out};

use crate::nodes::{self, Job};

/// The file extension of scenarios.
pub(super) const EXTENSION: &str = ".txt";

/// The stories in reading order. A scenario that is missing here comes after them.
const ORDER: [&str; 25] = [
    "stale-read",
    "clock-skew",
    "lamport-clock",
    "partition",
    "blocked-commit",
    "duel",
    "split-vote",
    "deposed-leader",
    "snapshot",
    "figure-7",
    "figure-8",
    "one-server-at-a-time",
    "late-heartbeat",
    "repeated-request",
    "removed-leader",
    "removed-server",
    "snapshot-crash",
    "longest-log",
    "siblings",
    "merge",
    "double-spend",
    "eclipse",
    "lying-leader",
    "double-vote",
    "re-entrance",
];

/// The text of the story with this name.
pub(super) fn text(name: &str) -> Option<&'static str> {
    splitbrain_sources::text(&format!("demos/scenarios/{name}{EXTENSION}"))
}

/// The names and titles of all stories.
pub(super) fn titles() -> impl Iterator<Item = (&'static str, &'static str)> {
    let story = |(file, text): (&'static str, &'static str)| {
        Some((file.strip_suffix(EXTENSION)?, text.lines().next()?))
    };
    let mut all: Vec<_> =
        splitbrain_sources::files_in("demos/scenarios/").filter_map(story).collect();
    all.sort_by_key(|(name, _)| ORDER.iter().position(|it| it == name).unwrap_or(usize::MAX));
    all.into_iter()
}

/// A story that was played.
pub(super) struct Story<'a> {
    name: &'a str,
    text: &'a str,
    scenario: Scenario,
    told: Told,
}

/// Plays a story, with its own node or with another one.
pub(super) fn play<'a>(
    name: &'a str,
    text: &'a str,
    node: Option<&str>,
    is_kept: bool,
) -> Result<Story<'a>> {
    let scenario = Scenario::parse(text).map_err(|error| anyhow!("{name}: {error}"))?;
    let told = told(name, text, node.unwrap_or(&scenario.node), is_kept)?;
    Ok(Story { name, text, scenario, told })
}

/// Plays a scenario with this node.
fn told(name: &str, text: &str, node: &str, is_kept: bool) -> Result<Told> {
    let style = Session::here(false).style;
    let mut program = nodes::command(node, Job::Steps)?;
    program.args(["play", "/dev/stdin", "--json", &format!("--name={name}")]);
    program.args((style.colour == Colour::Ansi).then_some("--colour"));
    program.args(is_kept.then_some("--keep"));
    let mut player =
        program.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    // If the program ends before it has read this, its own error says why.
    let _ = player
        .stdin
        .take()
        .context("failed to open the child process's stdin")?
        .write_all(text.as_bytes());
    let output = player.wait_with_output()?;
    let Ok(told) = serde_json::from_slice(&output.stdout) else {
        bail!("{}", String::from_utf8_lossy(&output.stderr).trim().trim_start_matches("error: "));
    };
    Ok(told)
}

impl Story<'_> {
    /// Prints the story; on a terminal, page by page. Returns the exit status, which is 0 if the
    /// run went as the scenario says.
    pub(super) fn tell(&self) -> Result<u8> {
        let Self { name, scenario, told, .. } = self;
        let source = scenario.source.as_ref().map_or(String::new(), |it| format!(" [{it}]"));
        write_out(&format!("{}{source}\n\n", scenario.title))?;
        turn_pages(&told.pages)?;
        let step = |command: String, what: &str| entry(&format!("  {command}"), what);
        let mut next = String::from("\n");
        if let Some(finding) = &told.finding {
            let explain = format!("splitbrain explain {finding}");
            next += &step(explain, "what it means and how to fix it");
        }
        if let Some((name, title)) = titles().skip_while(|(known, _)| known != name).nth(1) {
            next += &step(format!("splitbrain demo {name}"), title);
        }
        write_out(&next)?;
        Ok(u8::from(!told.is_as_told))
    }

    /// Shows the kept run on the stage.
    pub(super) fn view(&self) -> Result<u8> {
        write_out(&format!("{}\n\n", self.scenario.title))?;
        let run = self.told.run.as_ref().context("the run was not saved")?;
        std::fs::write(run.join(splitbrain_viewer::pieces::SCENARIO), self.text)?;
        super::viewer::show(run)
    }
}

/// Prints pages; on a terminal, one after each key.
pub(super) fn turn_pages(pages: &[String]) -> Result<()> {
    let term = Term::stdout();
    let is_stepped = io::stdin().is_terminal() && io::stdout().is_terminal() && term.is_term();
    for (nth, page) in pages.iter().enumerate() {
        write_out(&format!("{}{page}", if nth > 0 { "\n" } else { "" }))?;
        if is_stepped && nth + 1 < pages.len() && !goes_on(&term)? {
            break;
        }
    }
    Ok(())
}

/// Waits for a key. Returns whether the story goes on.
fn goes_on(term: &Term) -> Result<bool> {
    write_out("\n  any key: next   q: quit")?;
    let key = term.read_key();
    write_out(&format!("{CLEAR_LINE}\x1b[1A"))?;
    Ok(!matches!(key, Ok(Key::Char('q') | Key::Escape | Key::CtrlC) | Err(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_names_only_scenarios_that_exist() {
        assert_eq!(titles().map(|(name, _)| name).take(ORDER.len()).collect::<Vec<_>>(), ORDER);
    }
}
