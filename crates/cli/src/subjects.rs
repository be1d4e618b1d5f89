//! Finds the commands whose options depend on their subject.
//!
//! `sim raft` and `sim system.toml` have different options, and so do `check history.edn` and
//! `check shift`. The parser knows the second of each pair as a command whose name has two words.
//! This module rewrites the arguments to use that name, wherever the user has put the subject.

use std::ffi::OsString;

use splitbrain_course::commands as course;

use crate::options::stack::{is_compose_file, is_system_file};

/// Takes the arguments after the name of the program.
pub(crate) fn qualified(arguments: Vec<OsString>) -> Vec<OsString> {
    let words = lossy(&arguments);
    if names_a_system(&words) {
        let mut arguments = join_injections(arguments);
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
    ["sim", "chaos", "campaign"].contains(&command.as_str())
        && (own_words().any(|word| is_system_file(word)) || names_compose_file)
        && !own_words().any(|word| word.starts_with("--bin"))
}

/// The value of `--inject` extends to the next option or the file name, so that it needs no quotes.
fn join_injections(arguments: Vec<OsString>) -> Vec<OsString> {
    let continues = |argument: &OsString| {
        argument.to_str().is_some_and(|word| !word.starts_with('-') && !is_system_file(word))
    };
    let mut arguments = arguments.into_iter().peekable();
    let mut joined = Vec::<OsString>::new();
    while let Some(mut argument) = arguments.next() {
        let follows_option = joined.last().is_some_and(|last| last == "--inject");
        let has_option = argument.to_string_lossy().starts_with("--inject=");
        if has_option || (follows_option && continues(&argument)) {
            while let Some(next) = arguments.next_if(continues) {
                argument.push(" ");
                argument.push(next);
            }
        }
        joined.push(argument);
    }
    joined
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_subject_may_come_after_the_options() {
        for (line, expected) in [
            ("sim --runs 3 Shop.TOML", "sim system.toml|--runs|3|Shop.TOML"),
            ("chaos --inject crash db a.toml", "chaos system.toml|--inject|crash db|a.toml"),
            ("chaos --bin ./server a.toml", "chaos|--bin|./server|a.toml"),
            ("sim raft", "sim|raft"),
            ("hint --answers shift 3", "hint shift|--answers|--seed|3"),
            ("replay 1 --keep shift", "replay|1|--keep|shift"),
        ] {
            let arguments = qualified(line.split(' ').map(OsString::from).collect());
            assert_eq!(lossy(&arguments).join("|"), expected);
        }
    }
}
