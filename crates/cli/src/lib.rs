//! The `splitbrain` command, which parses arguments and dispatches to the other crates.
//!
//! Read `args.rs` first, then `nodes.rs`, `compiled.rs` and `whole_program.rs`.

/// The body of a command that needs the feature `whole`. Without this feature, the whole program
/// takes over, and the values after the comma are not needed.
macro_rules! whole {
    ($body:expr, $unused:expr) => {{
        #[cfg(feature = "whole")]
        let done = $body;
        #[cfg(not(feature = "whole"))]
        let done = {
            let _ = $unused;
            crate::whole_program::take_over()
        };
        done
    }};
}

// The command line.
mod args;
mod help;
mod options;
#[cfg(all(test, feature = "whole"))]
mod reference;
mod slips;
mod subjects;

// Built-in nodes.
mod build;
mod catalog;
mod compare;
mod compiled;
mod demo;
mod linked;
mod nodes;
mod replay;
mod stage;

// The other commands.
#[cfg(feature = "whole")]
mod backup;
#[cfg(feature = "whole")]
mod chaos;
#[cfg(feature = "whole")]
mod check;
#[cfg(feature = "whole")]
mod credentials;
mod database;
mod histories;
mod lab;
#[cfg(feature = "whole")]
mod own_container;
mod page;
#[cfg(feature = "whole")]
mod processes;
mod project_hint;
#[cfg(feature = "whole")]
mod received;
#[cfg(feature = "whole")]
mod serve;
#[cfg(feature = "whole")]
mod stack;
#[cfg(feature = "whole")]
mod test;
#[cfg(not(feature = "whole"))]
mod whole_program;
#[cfg(feature = "whole")]
mod workload;

use std::ffi::OsString;
use std::fs::Metadata;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Result, bail};
use clap::FromArgMatches;
use splitbrain_course::commands as course;
use splitbrain_runner::COULD_NOT_RUN;
use splitbrain_term::{nearest, write_err, write_out};

use args::{Cli, Command};
use lab::LAB;
use options::stack::is_system_file;

/// Runs the program with the arguments of the process.
pub fn main() -> ExitCode {
    #[cfg(feature = "whole")]
    if let Some(status) = splitbrain_machine::serve_if_asked() {
        return status;
    }
    #[cfg(feature = "whole")]
    if let Some(result) = own_container::serve_if_asked() {
        return exit(result);
    }
    #[cfg(feature = "whole")]
    splitbrain_machine::SavedBy::set_fingerprint(own_container::join_host());

    let arguments = Vec::from_iter(std::env::args_os().skip(1));
    let words = subjects::lossy(&arguments);
    let status = parse_and_run(&subjects::qualified(arguments));
    if status == ExitCode::from(COULD_NOT_RUN)
        && let Some(hint) = project_hint::after_error(&words)
    {
        let _ = write_err(&format!("\n{hint}\n"));
    }
    status
}

fn parse_and_run(arguments: &[OsString]) -> ExitCode {
    let mut program = Cli::grouped();
    let words = &subjects::lossy(arguments);
    if let Some(text) = help::of_both_forms(&program, words) {
        program = program.mut_subcommand(&words[0], |command| command.override_help(text));
    }

    let strays = match slips::strays(&program, words) {
        Ok(strays) => strays,
        Err(why) => {
            let _ = write_err(&format!("error: {why}\n"));
            return ExitCode::from(COULD_NOT_RUN);
        }
    };
    let matches = program.clone().no_binary_name(true).try_get_matches_from(arguments);
    let cli = match matches.and_then(|it| Ok((Cli::from_arg_matches(&it)?, it))) {
        Ok((Cli { command: Some(Command::Test(mut test)) }, matches)) => {
            (test.strays, test.given) = (strays, slips::about_the_cluster(&program, &matches));
            Cli { command: Some(Command::Test(test)) }
        }
        Ok((cli, _)) => cli,
        Err(error) => {
            let status = refuse(&error);
            if let Some(near) = meant(&error, words) {
                let _ = write_err(&format!("\nDid you mean {near}?\n"));
            }
            return status;
        }
    };
    let result = run(cli);
    splitbrain_runner::ignore_in_git(Path::new(".splitbrain"));
    #[cfg(feature = "whole")]
    own_container::report_exit(*result.as_ref().unwrap_or(&COULD_NOT_RUN));
    exit(result)
}

/// Prints what is wrong with the command line, or the help that it asks for.
fn refuse(error: &clap::Error) -> ExitCode {
    let _ = error.print();
    ExitCode::from(if error.use_stderr() { COULD_NOT_RUN } else { 0 })
}

fn exit(done: Result<u8>) -> ExitCode {
    match done {
        Ok(status) => ExitCode::from(status),
        Err(error) => {
            #[cfg(feature = "whole")]
            let error = splitbrain_stack::redacted_error(error);
            let _ = write_err(&format!("error: {error:#}\n"));
            ExitCode::from(COULD_NOT_RUN)
        }
    }
}

/// A suggestion for a wrong command or option, if clap itself has none.
fn meant(error: &clap::Error, words: &[String]) -> Option<String> {
    use clap::CommandFactory;
    use clap::error::{ContextKind, ContextValue, ErrorKind};

    let (typed, has_tip) = match error.kind() {
        ErrorKind::InvalidSubcommand => {
            (ContextKind::InvalidSubcommand, ContextKind::SuggestedSubcommand)
        }
        ErrorKind::UnknownArgument => (ContextKind::InvalidArg, ContextKind::SuggestedArg),
        _ => return None,
    };
    let Some(ContextValue::String(typed)) = error.get(typed) else { return None };
    if typed == "shift" && error.kind() == ErrorKind::InvalidSubcommand {
        return Some("'splitbrain watch shift'".into());
    }
    if error.get(has_tip).is_some() {
        return None;
    }
    let program = Cli::command();
    let is_command = error.kind() == ErrorKind::InvalidSubcommand;
    let known: Vec<String> = if is_command {
        let listed = program.get_subcommands().filter(|command| !command.is_hide_set());
        listed.map(|command| command.get_name().into()).collect()
    } else {
        let command = program.find_subcommand(words.first()?)?;
        let options = command.get_arguments().filter_map(|argument| argument.get_long());
        options.map(|name| format!("--{name}")).collect()
    };
    let exercise = || course::meant_exercise(typed).filter(|_| is_command);
    nearest(typed, known.iter().map(String::as_str))
        .map(|near| format!("'{near}'"))
        .or_else(|| exercise().map(|name| format!("'splitbrain watch {name}'")))
}

fn run(cli: Cli) -> Result<u8> {
    if let Some(result) = database::run(cli.command.as_ref()) {
        return result;
    }

    let beside = |run: &_| splitbrain_viewer::beside(run, LAB);
    match cli.command {
        None if course::in_lab() => {
            course::approve_lab(course::Consent::default())?;
            course::watch(None, beside)
        }
        None => {
            write_out(WELCOME)?;
            Ok(0)
        }
        Some(Command::Demo(options)) => demo::demo(&options),
        Some(Command::Sim { node, words }) => simulate(&node, &words.0),
        Some(Command::Explore { node, words }) => nodes::explore(node.as_deref(), &words.0),
        Some(Command::Compare { names, words }) => compare::compare(&names, &words.0),
        Some(Command::Init { database: Some(directory), .. }) => course::init_database(&directory),
        Some(Command::Init { folder, client, .. }) => init(&folder, client),
        Some(Command::Watch { exercise, seed: None }) => course::watch(exercise.as_deref(), beside),
        Some(Command::Watch { .. }) => bail!(database::MISPLACED_SEED),
        Some(Command::Hint { exercise }) => course::hint(exercise.as_deref()),
        Some(Command::Reset(options)) => course::reset(&options),
        Some(Command::Adopt(options)) => course::adopt(&options),
        Some(Command::Note(options)) => course::note(&options),
        Some(Command::Progress) => course::progress(),
        Some(Command::Dev(options)) => course::dev(&options),
        Some(Command::Report(options)) => course::report(&options),
        Some(Command::Verify(options)) => course::verify(&options),
        Some(Command::Grade(options)) => course::grade(&options),
        Some(Command::List { filter: None }) if course::in_lab() => course::list(),
        Some(Command::List { filter }) => catalog::list(filter.as_deref().unwrap_or("")),
        Some(Command::Test(options)) => whole!(test::test(&options), options),
        Some(Command::Check(options)) => histories::check(&options),
        Some(Command::Convert(options)) => histories::convert(&options),
        Some(Command::Replay { words, consent, system, incident }) => {
            replay::replay(words.0, consent, system, incident)
        }
        Some(Command::System(options)) => whole!(stack::test(&options), options),
        Some(Command::Shift(command @ course::ShiftCommand::Watch(_))) if course::in_lab() => {
            whole!(course::run_shift_command(command, beside), command)
        }
        Some(Command::Shift(command)) => course::run_shift_command(command, beside),
        Some(Command::View(options)) => histories::view(&options),
        Some(Command::Explain { id }) => explain(id.as_deref()),
        Some(Command::Serve(options)) => whole!(serve::serve(&options), options),
        Some(Command::Credentials(options)) => whole!(credentials::credentials(&options), options),
        Some(Command::Backup(options)) => whole!(backup::backup(&options), options),
        Some(Command::Chaos(options)) => whole!(chaos::chaos(&options), options),
        Some(Command::Campaign { node, words }) => simulate(&node, &words.0),
        Some(Command::Merge(words)) => merge(&words.0),
        Some(Command::Build(options)) => build::build(&options),
        Some(Command::Stage(options)) => stage::stage(&options),
        Some(Command::Node { name, disk }) => nodes::speak(&name, disk.as_deref()),
    }
}

/// `splitbrain init`, for a `system.toml` or a directory.
fn init(path: &Path, client: options::init::NewClient) -> Result<u8> {
    if is_system_file(&path.to_string_lossy()) {
        return whole!(stack::init(path, client), (path, client));
    }

    let why = "name the file too, as in 'splitbrain init system.toml --record'";
    anyhow::ensure!(client == options::init::NewClient::default(), why);
    project_hint::reject_misspelled_system_file(path)?;
    course::init(path)
}

/// `splitbrain sim` and `splitbrain campaign`, for a built-in node or for the path of a program.
fn simulate(name: &str, words: &[String]) -> Result<u8> {
    // A planted bug has a slash in its name, too, but no such beginning.
    let is_path = ["./", "../", "/"].iter().any(|start| name.starts_with(start));
    let is_program = |it: Metadata| it.is_file() && it.permissions().mode() & 0o111 != 0;
    if is_path && std::fs::metadata(name).is_ok_and(is_program) {
        return whole!(test::as_node(name, words), words);
    }
    nodes::simulate(name, words)
}

/// `splitbrain merge`, for the results of either a node or a `system.toml`.
fn merge(words: &[String]) -> Result<u8> {
    match splitbrain_runner::Command::parse(words)? {
        splitbrain_runner::Command::Merge(merge) if merge.is_for_system() => {
            whole!(splitbrain_stack::campaign::merge(&merge.folders, merge.json), merge)
        }
        command => Ok(command.run(&nodes::program(""), None)?),
    }
}

const WELCOME: &str = "splitbrain: a laboratory for distributed systems

  splitbrain init                create a directory with the course exercises
  splitbrain demo                watch a split brain, with explanations
  splitbrain demo figure-8       a famous failure of Raft, explained
  splitbrain view                show the latest run and the guide in a browser
  splitbrain list                list the built-in nodes and their planted bugs
  splitbrain sim abd             test the abd node in many simulated runs
  splitbrain explore paxos       explore every run of the paxos node
  splitbrain test -w echo --bin ./echo.py
                                 test your own program, in any language
  splitbrain init system.toml    test a service with its database
  splitbrain --help              list all commands
";

/// The page on a finding or a limit. The case of the id does not matter, because ids are written in
/// different ways: `G-single`, `LIN-INVERSION`.
fn page(id: &str) -> Option<String> {
    let known = splitbrain_checkers::ids().find(|known| known.eq_ignore_ascii_case(id));
    let finding = known.and_then(splitbrain_checkers::explain).map(String::from);
    finding.or_else(|| course::explain(&id.to_lowercase()))
}

fn explain(id: Option<&str>) -> Result<u8> {
    let ids = || splitbrain_checkers::ids().chain(course::limits());
    let Some(id) = id else {
        let ids: Vec<&str> = ids().collect();
        page::print(&format!("{}\n", ids.join("\n")))?;
        return Ok(0);
    };
    if let Some(page) = page(id) {
        page::print(&page::fitted(&page))?;
        return Ok(0);
    }
    match nearest(id, ids()) {
        Some(near) => bail!("unknown finding or limit {id:?}; did you mean {near}?"),
        None => bail!("unknown finding or limit {id:?} (run 'splitbrain explain' for a list)"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_id_that_is_printed_has_its_page() {
        for id in splitbrain_checkers::ids().chain(course::limits()) {
            for typed in [id.to_owned(), id.to_lowercase(), id.to_uppercase()] {
                assert!(page(&typed).is_some(), "{typed}");
            }
        }
    }
}
