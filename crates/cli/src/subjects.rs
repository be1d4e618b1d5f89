//! Finds the commands whose options depend on their subject.
//!
//! `sim raft` and `sim system.toml` have different options, and so do `check history.edn` and
//! `check shift`. The parser knows the second of each pair as a command whose name has two words.
//! This module rewrites the arguments to use that name, wherever the user has put the subject.

use std::ffi::OsString;

use splitbrain_course::commands as course;

use crate::help::TWO_FORMS;
use crate::options::stack::{is_compose_file, is_system_file};

/// Takes the arguments after the name of the program.
pub(crate) fn qualified(arguments: Vec<OsString>) -> Vec<OsString> {
    let mut arguments = join_injections(with_help_last(arguments));
    let words = lossy(&arguments);

    if names_a_system(&words) {
        arguments[0].push(" system.toml");
        return arguments;
    }
    match course::shift_arguments(&words) {
        Some(words) => words.into_iter().map(OsString::from).collect(),
        None => arguments,
    }
}

pub(crate) fn lossy(arguments: &[OsString]) -> Vec<String> {
    arguments.iter().map(|argument| argument.to_string_lossy().into_owned()).collect()
}

/// With `--bin`, a TOML file is an argument of the program under test.
fn names_a_system(words: &[String]) -> bool {
    let Some(command) = words.first() else { return false };
    let own_words = || words.iter().take_while(|word| *word != "--");
    let names_compose_file =
        command == "sim" && words.get(1).is_some_and(|word| is_compose_file(word));
    TWO_FORMS.iter().any(|(name, _)| name == command)
        && (own_words().any(|word| is_system_file(word)) || names_compose_file)
        && !own_words().any(|word| word.starts_with("--bin"))
}

/// Rewrites `help sim system.toml` as `sim system.toml --help`, so that its subject counts.
fn with_help_last(mut arguments: Vec<OsString>) -> Vec<OsString> {
    if let [help, command, ..] = &lossy(&arguments)[..]
        && help == "help"
        && command != "help"
        && !command.starts_with('-')
    {
        arguments.remove(0);
        arguments.push("--help".into());
    }

    arguments
}

/// Without quotes, the value of `--inject` extends to the next option or the file name.
fn join_injections(arguments: Vec<OsString>) -> Vec<OsString> {
    let continues = |argument: &OsString| {
        argument.to_str().is_some_and(|word| !word.starts_with('-') && !is_system_file(word))
    };
    let mut arguments = arguments.into_iter().peekable();
    let mut joined = Vec::<OsString>::new();

    while let Some(mut argument) = arguments.next_if(|argument| argument != "--") {
        let word = argument.to_string_lossy();
        let follows_option = joined.last().is_some_and(|last| last == "--inject");
        let starts_value = word.starts_with("--inject=") || follows_option && continues(&argument);
        let is_quoted = word.contains(' ');

        if starts_value && !is_quoted {
            while let Some(next) = arguments.next_if(continues) {
                argument.push(" ");
                argument.push(next);
            }
        }
        joined.push(argument);
    }

    // The rest belongs to the program under test.
    joined.extend(arguments);
    joined
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quoted_injection_ends_at_its_quote() {
        let words = ["chaos", "--inject", "at=1 for=1 crash n1", "store"];

        assert_eq!(lossy(&qualified(words.map(OsString::from).into())), words);
    }

    #[test]
    fn the_subject_may_come_after_the_options() {
        for (line, expected) in [
            ("sim --runs 3 Shop.TOML", "sim system.toml|--runs|3|Shop.TOML"),
            ("chaos --inject crash db a.toml", "chaos system.toml|--inject|crash db|a.toml"),
            ("chaos --bin ./server a.toml", "chaos|--bin|./server|a.toml"),
            ("chaos --inject crash n1 -- --inject a b", "chaos|--inject|crash n1|--|--inject|a|b"),
            ("sim raft", "sim|raft"),
            ("help sim system.toml", "sim system.toml|system.toml|--help"),
            ("help help", "help|help"),
            ("hint --answers shift 3", "hint shift|--answers|--seed|3"),
            ("replay 1 --keep shift", "replay|1|--keep|shift"),
        ] {
            let arguments = qualified(line.split(' ').map(OsString::from).collect());
            assert_eq!(lossy(&arguments).join("|"), expected);
        }
    }
}
