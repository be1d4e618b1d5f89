//! The stories that everyone should know: the scenarios in `demos/scenarios/`, built into the program.

use std::io::{self, IsTerminal, Write as _};
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result, anyhow, bail};
use console::{Key, Term};
use splitbrain_builder::current_name;
use splitbrain_explore::Scenario;
use splitbrain_report::Colour;
use splitbrain_runner::columns::entry;
use splitbrain_runner::play::Told;
use splitbrain_search::{Session, runs, write_err, write_out};

use crate::lab::LAB;
use crate::missing::linked;
use crate::node_library::NodeLibrary;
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
    let story = |(path, text): (&'static str, &'static str)| {
        Some((
            path.strip_prefix("demos/scenarios/")?.strip_suffix(EXTENSION)?,
            text.lines().next()?,
        ))
    };
    let mut all: Vec<_> = splitbrain_sources::files().filter_map(story).collect();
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
    library: &dyn NodeLibrary,
) -> Result<Story<'a>> {
    let scenario = Scenario::parse(text).map_err(|error| anyhow!("{name}: {error}"))?;
    let tell = |node: &str, is_kept| told((name, text, &scenario), node, is_kept, library);
    let node = node.unwrap_or(&scenario.node);
    let former = current_name(node, None);
    if former == node {
        let told = tell(node, is_kept)?;
        return Ok(Story { name, text, scenario, told });
    }
    let (meant, told) = meant(&scenario, [node, &former], |node| tell(node, false))?;
    if meant != node {
        write_err(&format!(
            "note: using {meant} (also known as {node}), which matches this scenario\n"
        ))?;
    }
    let told = if is_kept { tell(meant, true)? } else { told };
    Ok(Story { name, text, scenario, told })
}

/// The node that a scenario means, and its story, if two nodes have had its name. A scenario names
/// no workload, so the steps decide. It means today's node, unless only the former one can take its
/// steps, or shows the finding that it announces. So no unexpected finding is hidden.
fn meant<'a>(
    scenario: &Scenario,
    [node, former]: [&'a str; 2],
    tell: impl Fn(&str) -> Result<Told>,
) -> Result<(&'a str, Told)> {
    match tell(node) {
        Ok(told) if told.is_as_told || scenario.finds.is_none() => Ok((node, told)),
        Ok(told) => Ok(match tell(former) {
            Ok(old) if old.is_as_told => (former, old),
            _ => (node, told),
        }),
        Err(error) => match tell(former) {
            Ok(old) => Ok((former, old)),
            Err(old) if old.to_string() == error.to_string() => Err(error),
            Err(old) => bail!("{error:#}\n  with {former} (also known as {node}): {old:#}"),
        },
    }
}

/// Plays a scenario with this node.
fn told(
    (name, text, scenario): (&str, &str, &Scenario),
    node: &str,
    is_kept: bool,
    library: &dyn NodeLibrary,
) -> Result<Told> {
    let style = Session::here(false).style;
    if let Some(case) = linked(library.player(node))? {
        let runs = is_kept.then_some(Path::new(runs::RUNS));
        return Ok(Told::of(name, scenario, &*case, style, runs)?);
    }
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
        splitbrain_viewer::show(run, LAB)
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
    write_out("\r\x1b[2K\x1b[1A")?;
    Ok(!matches!(key, Ok(Key::Char('q') | Key::Escape | Key::CtrlC) | Err(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_names_only_scenarios_that_exist() {
        assert_eq!(titles().map(|(name, _)| name).take(ORDER.len()).collect::<Vec<_>>(), ORDER);
    }

    #[test]
    fn the_former_node_is_meant_if_only_it_shows_the_announced_finding() {
        let check = |finds: Option<&str>, [new, old]: [Option<&str>; 2], expected: &str| {
            let mut scenario = Scenario::parse("A story\n\nnode: new\nnodes: 1\n").unwrap();
            scenario.finds = finds.map(String::from);
            let tell = |node: &str| {
                let found = if node == "new" { new } else { old };
                let (finding, is_as_told) = (found.map(String::from), found == finds);
                Ok(Told { pages: Vec::new(), finding, is_as_told, run: None })
            };
            assert_eq!(meant(&scenario, ["new", "old"], tell).unwrap().0, expected);
        };
        let (of_cart, of_set) = (Some("CART-LOST"), Some("SET-LOST"));
        check(of_set, [of_cart, of_set], "old");
        check(of_cart, [of_cart, of_set], "new");
        check(of_cart, [None, None], "new");
        check(None, [of_cart, None], "new");
    }
}
