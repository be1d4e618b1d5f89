//! The text that a learner reads before, during and after a shift.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;
use splitbrain_term::text::{plural, shown};
use splitbrain_term::write_out;

use super::audit::{Audit, Comparison};
use super::checklist::Checklist;
use super::directory::{MEDALS, Shift, ShiftResult, TIMELINE};
use super::journal::Journal;
use super::medal::Medal;
use super::outage::Outage;
use super::progress_line::clock;
use super::scenario::Scenario;
use super::seeds;
use crate::commands::lab::postmortem::{self, FILE as POSTMORTEM};
use crate::commands::{page_columns, wrap};

pub(super) const DIVERGED: &str = "warning: this run differs from the recorded one. That can happen \
    on another computer, or after you upgrade splitbrain, Node.js, PostgreSQL or Redis.\n";

/// The number of actions that fit on a screen along with the results.
const ACTIONS_SHOWN: usize = 5;
const ALERTS_SHOWN: usize = 2;

/// One line for `list`.
pub(crate) fn invitation(root: &Path) -> String {
    match Shift::all(root).iter().find(|it| !it.is_ended()) {
        Some(shift) => format!("To resume your on-call shift, run: {}\n", shift.command("watch")),
        None => "To go on call for a live outage (1 hour), run: splitbrain watch shift\n".into(),
    }
}

/// The rows for `progress`, followed by a note that explains them.
pub(crate) fn overview(root: &Path) -> String {
    let mut text = String::new();
    for shift in Shift::all(root) {
        let state = match shift.graded() {
            Some(result) => shown(&result.assistance.to_string(), 52),
            None if shift.is_ended() => format!("ended: {}", shift.command("check")),
            None => format!("paused: {}", shift.command("watch")),
        };
        _ = writeln!(text, "  {:<4} shift {:<14} {state}", shift.stars(), shift.seed);
    }
    text + &format!("       Shifts ({}): splitbrain watch shift\n", MEDALS.join(", "))
}

/// Prints prose, which is wrapped even if the output is piped.
pub(super) fn print(text: &str) -> Result<()> {
    Ok(write_out(&wrap::fold(text, page_columns()))?)
}

/// Formats Markdown for the terminal. Code is not wrapped, so that it can be pasted.
pub(super) fn plain_text(markdown: &str) -> String {
    let (mut text, mut is_code) = (String::new(), false);
    for line in markdown.lines().filter(|it| !it.starts_with("|-")) {
        let plain = line.replace('`', "").replace("**", "");
        let cells =
            plain.strip_prefix("| ").and_then(|it| it.strip_suffix(" |")?.rsplit_once(" | "));
        if line.starts_with("```") {
            is_code = !is_code;
        } else if is_code {
            _ = writeln!(text, "  {line}");
        } else if let Some((name, description)) = cells {
            text += &wrap::row(&name.replace(" | ", " = "), description, 33, page_columns());
        } else {
            text += &wrap::fold(&(plain + "\n"), page_columns());
        }
    }
    text
}

pub(super) fn prompt(outage: &Outage<'_>) -> String {
    format!("[{}, {} harmed] > ", clock(outage.now_ms()), outage.audit.harmed_so_far)
}

pub(super) fn welcome(
    shift: &Shift,
    scenario: &Scenario,
    audit: &Audit,
    journal: &Journal,
) -> String {
    let (seed, home) = (shift.seed, shift.home());
    let page = audit.page.as_ref().map_or("", |it| &it.1);
    if !journal.entries.is_empty() {
        return format!(
            "Shift {seed}: you are back where you left off. You were paged for this:\n\n  {page}\n\n\
             {}\nType 'status' to see how the shop is doing, or 'help' for all commands.\n",
            latest(&journal.timeline(), "type 'timeline'")
        );
    }
    let second = if scenario.is_varied() {
        "Repair any damaged orders. Then type 'end', and name the cause."
    } else {
        "Repair any orders that it damaged, and then type 'end'."
    };
    format!(
        "\
Shift {seed}: you are on call for a web shop, and your pager just went off.

  {page}

  1. Find out what is wrong, and stop it from harming more customers.
  2. {second}
  3. Fix the code in {}/ so that it can't happen again.

Take your time: the shop's clock only moves when you act or type 'wait'.
You have until it reaches 90 s. Everything is saved, so you can 'quit' any time.

  status, logs, traces    see what is happening ('view' opens a browser)
  psql, redis-cli, curl   query or change the live system
  runbook, help, hint     how the shop works, all commands, and a nudge

Start by typing 'status'.
",
        home.display()
    )
}

pub(super) fn alerts(alerts: &[String]) -> String {
    let mut text: String =
        alerts.iter().take(ALERTS_SHOWN).map(|it| format!("  ! {it}\n")).collect();
    if alerts.len() > ALERTS_SHOWN {
        _ = writeln!(text, "  ! and {} more", alerts.len() - ALERTS_SHOWN);
    }
    text
}

/// The first `count` hints.
pub(super) fn hints(shift: &Shift, hints: &[String], count: usize) -> String {
    let (mut text, all) = (String::new(), hints.len());
    // The number of hints would give away the number of causes.
    let total = if seeds::is_varied(shift.seed) { String::new() } else { format!(" of {all}") };
    for (number, hint) in (1..=count).zip(hints) {
        _ = writeln!(text, "Hint {number}{total}\n  {}", paragraph(hint));
    }
    if count == all {
        let hint = shift.command("hint");
        _ = writeln!(text, "\nStill stuck? Run this in your own shell:\n  {hint} --answers");
    }
    text
}

pub(super) fn requirement(scenario: &Scenario) -> String {
    format!("What your fix has to do:\n{}", Checklist::new(scenario).render())
}

/// The page and every action.
pub(super) fn timeline(audit: &Audit, journal: &Journal) -> String {
    let page = audit.page.iter().map(|(at_ms, text)| (*at_ms, format!("paged: {text}")));
    page.chain(journal.timeline()).map(|(at_ms, text)| row(at_ms, &text)).collect()
}

pub(super) fn timeline_file(
    scenario: &Scenario,
    journal: &Journal,
    comparison: &Comparison,
) -> String {
    let mut text = format!("# Timeline of shift {}\n\n", scenario.seed);
    for grade in comparison.grades() {
        _ = writeln!(text, "- {}", grade.reason.lines().next().unwrap_or_default());
    }
    text.push('\n');
    // Nothing that the learner typed can end an indented code block.
    text.extend(timeline(&comparison.own, journal).lines().map(|it| format!("    {it}\n")));
    text
}

pub(super) fn debrief(
    shift: &Shift,
    scenario: &Scenario,
    journal: &Journal,
    comparison: &Comparison,
) -> String {
    let assistance = journal.assistance().unwrap_or_default();
    let mut text = format!("\nShift {} is over ({assistance}).\n\n", shift.seed);
    text.extend(Medal::live(scenario, journal, comparison).iter().map(Medal::render));
    for cause in &scenario.causes {
        _ = writeln!(text, "\nThe cause: {}\n{}", cause.title, paragraph(&cause.answers.cause));
    }
    let home = shift.home();
    format!(
        "{text}\n{}\nFix the code in {home}/ and run: {}\n\
         Then fill in {POSTMORTEM} there, using {TIMELINE} and evidence/.\n",
        requirement(scenario),
        shift.command("check"),
        home = home.display(),
    )
}

pub(super) fn verdict(
    shift: &Shift,
    scenario: &Scenario,
    result: &ShiftResult,
    medals: &[Medal],
) -> String {
    let mut text = format!("Shift {}: {}\n({})\n\n", shift.seed, result.cause, result.assistance);
    text.extend(medals.iter().map(Medal::render));
    text.push('\n');
    for medal in medals.iter().filter(|medal| !medal.grade.details.is_empty()) {
        _ = writeln!(text, "{}", medal.grade.details);
    }
    let mut steps = Vec::new();
    if result.fixed {
        text.extend(postmortem::advice(&shift.root, &shift.home().join(POSTMORTEM)));
        steps.push(("Update your portfolio", "splitbrain report".into()));
        steps.push(("Take another shift", "splitbrain watch shift".into()));
    } else {
        steps.push(("Edit the code, then run", shift.command("check")));
        let lesson = &scenario.causes[0].lesson;
        steps.push(("Read the background", format!("splitbrain view {lesson}")));
    }
    if !result.mitigated || !result.repaired {
        steps.push(("Try this outage again", shift.command("reset")));
    }
    steps.push(("Continue the path", "splitbrain".into()));
    text.extend(steps.iter().map(|(step, command)| format!("  {step:<26}{command}\n")));
    text
}

/// The last few actions, one line each. `advice` says where to find the others.
fn latest(actions: &[(u64, String)], advice: &str) -> String {
    let (skipped, mut text) = (actions.len().saturating_sub(ACTIONS_SHOWN), String::new());
    if skipped > 0 {
        _ = writeln!(text, "{:10}({}; {advice})", "", plural(skipped as u64, "earlier action"));
    }
    let room = page_columns().saturating_sub(10);
    text.extend(actions[skipped..].iter().map(|(at_ms, it)| row(*at_ms, &shown(it, room))));
    text
}

fn row(at_ms: u64, text: &str) -> String {
    format!("{:>8}  {text}\n", clock(at_ms))
}

fn paragraph(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}
