//! Parses what the learner types at the prompt.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use splitbrain_core::quantity;

use super::journal::{Action, WAIT_SECONDS_MAX};

pub(super) const HELP: &str = "\
Look around (the clock stands still)
  status                 alerts, charts and machines
  logs [WORDS] [-n 50]   the latest log lines, as in 'logs worker error'
  traces [WORDS] [-n 9]  requests and their queries; try failed, slow or full
  view                   all of that in a browser, updated as you go
  runbook                how the shop works, with commands to try
  hint                   the next hint; your result says how many you used
  note TEXT, timeline    write down a thought; list what you have done
  edit [FILE]            open the shop's code in $EDITOR, or use any editor
Act (half a second each, plus the time that it takes)
  psql, redis-cli, curl  or any shell command, in a scratch copy of your files:
                         psql -c '\\dt'    psql -f repair.sql    redis-cli info
  restart MACHINE        app, app-1, app-2, worker, db, standby or redis
  deploy                 release your edited code to app and worker
  rollback               go back to the previous release
  failover               replace the database with its standby copy
  wait [TIME]            let time pass, as in 'wait 3s' (default: 5s)
Leave
  quit                   take a break (or Ctrl-D); every action is already saved
  end                    finish for good and see how you did; repair data first
Ctrl-C stops a command, Up recalls one, and 'help' shows this list.
";

const LOG_LINES: usize = 20;
const TRACES: usize = 3;

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Command {
    Act(Action),
    Edit(String),
    End,
    Help,
    Hint,
    Nothing,
    Quit,
    Runbook,
    Timeline,
    View,
}

pub(super) fn parse(line: &str) -> Result<Command> {
    let line = line.trim();
    let (name, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    let rest = rest.trim();
    let command = match name {
        _ if line.is_empty() || line.starts_with('#') => return Ok(Command::Nothing),
        "help" | "?" => return Ok(Command::Help),
        "edit" if rest.contains('/') || rest.starts_with(['.', '-', '+']) => {
            bail!("give the name of a file in this shift, as in 'edit schema.sql'")
        }
        "edit" => return Ok(Command::Edit(rest.into())),
        "status" => Command::Act(Action::Status),
        "deploy" => Command::Act(Action::Deploy),
        "rollback" => Command::Act(Action::Rollback),
        "failover" if rest == "db" => return Ok(Command::Act(Action::Failover)),
        "failover" => Command::Act(Action::Failover),
        "end" => Command::End,
        "hint" => Command::Hint,
        "quit" | "exit" | "q" => Command::Quit,
        "runbook" => Command::Runbook,
        "timeline" => Command::Timeline,
        "view" | "dashboard" => Command::View,
        _ => return action(name, rest, line).map(Command::Act),
    };
    ensure!(rest.is_empty(), "'{name}' takes no arguments");
    Ok(command)
}

/// Whether a shell command has an open quote or here-document, or ends with a backslash or a pipe.
pub(super) fn is_incomplete(command: &str) -> bool {
    // The text before a real `<<` has no open quote.
    let mut operators = command.match_indices("<<").map(|(at, _)| command.split_at(at));
    if let Some((_, rest)) = operators.find(|(before, _)| shlex::split(before).is_some()) {
        let rest = rest[2..].trim_start_matches(['-', ' ', '\'', '"', '\\']);
        let word = rest.split(|it: char| !it.is_alphanumeric() && it != '_').next().unwrap_or("");
        if word.starts_with(char::is_alphabetic) {
            return !rest.lines().skip(1).any(|it| it.trim() == word);
        }
    }
    shlex::split(command).is_none() || command.ends_with('|') || command.ends_with("&&")
}

fn action(name: &str, rest: &str, line: &str) -> Result<Action> {
    Ok(match name {
        "logs" | "log" => {
            filter(rest, LOG_LINES).map(|(words, count)| Action::Logs { words, count })?
        }
        "traces" | "trace" => {
            filter(rest, TRACES).map(|(words, count)| Action::Traces { words, count })?
        }
        "note" if rest.is_empty() => bail!("add your text, as in 'note only app-2 is slow'"),
        "note" => Action::Note { text: rest.into() },
        "restart" => Action::Restart { machine: rest.into() },
        "wait" => {
            let ms =
                quantity::time(if rest.is_empty() { "5" } else { rest }, Duration::from_secs(1))
                    .and_then(|it| u64::try_from(it.as_millis()).ok())
                    .filter(|it| (1..=1_000 * WAIT_SECONDS_MAX).contains(it))
                    .with_context(|| {
                        format!("expected a time of up to {WAIT_SECONDS_MAX}s, as in 'wait 3s'")
                    })?;
            Action::Wait { ms }
        }
        "vi" | "vim" | "nvim" | "nano" | "emacs" | "code" => {
            bail!("type 'edit FILE', or open your editor in another window")
        }
        "splitbrain" => bail!("type 'quit' to get back to your own shell, or 'help' for commands"),
        _ if ["select", "update", "insert", "delete"].contains(&&*name.to_lowercase()) => {
            bail!("to run SQL, type 'psql' first")
        }
        _ => Action::Shell { command: line.into() },
    })
}

fn filter(arguments: &str, mut count: usize) -> Result<(Vec<String>, usize)> {
    let mut arguments = shlex::split(arguments).context("a quote is not closed")?.into_iter();
    let mut words = Vec::new();
    while let Some(word) = arguments.next() {
        if let Some(attached) = word.strip_prefix("-n") {
            let number = attached.parse().ok().or_else(|| arguments.next()?.parse().ok());
            count = number.filter(|it| *it > 0).context("-n needs a number, as in '-n 50'")?;
        } else {
            ensure!(
                !word.starts_with(['|', '>', '-']),
                "list the words to search for instead, as in 'logs worker error -n 50'"
            );
            words.push(word);
        }
    }
    Ok((words, count))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn help_fits_on_a_screen() {
        assert!(HELP.lines().count() < 23 && HELP.lines().all(|it| it.len() <= 80));
    }

    #[test]
    fn arguments_are_parsed_or_rejected() {
        let words = vec!["app".into(), "timed out".into()];
        for (line, action) in [
            ("logs app -n 7 'timed out'", Action::Logs { words, count: 7 }),
            (" wait 1.5 ", Action::Wait { ms: 1_500 }),
            ("note it's slow", Action::Note { text: "it's slow".into() }),
            ("psql -l | head", Action::Shell { command: "psql -l | head".into() }),
        ] {
            assert_eq!(parse(line).unwrap(), Command::Act(action));
        }
        for line in ["wait 1h", "wait -1", "logs | grep x", "logs -n", "rollback app", "SELECT 1"] {
            assert!(parse(line).is_err(), "{line}");
        }
    }

    #[test]
    fn only_files_in_the_shift_can_be_edited() {
        assert_eq!(parse("edit repair.sql").unwrap(), Command::Edit("repair.sql".into()));
        for line in ["edit ../x.js", "edit /x.js", "edit ..", "edit --help"] {
            assert!(parse(line).is_err(), "{line}");
        }
    }

    #[test]
    fn a_shell_command_can_span_lines() {
        for text in ["psql -c 'select", "curl \\", "ls |", "psql <<'SQL'\nselect 1;"] {
            assert!(is_incomplete(text), "{text}");
        }
        for text in ["psql -c 'select a << b'", "psql <<SQL\n-- it's\nSQL", "echo $((1<<2))"] {
            assert!(!is_incomplete(text), "{text}");
        }
    }
}
