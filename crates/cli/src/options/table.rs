//! The options of the commands that a node's own program runs. Their tables are in the crate
//! `runner`; clap makes the help from them, and collects the words for that program.

use std::marker::PhantomData;

use clap::{Arg, ArgAction, ArgMatches, Args, Command, Error, FromArgMatches};
use splitbrain_core::SharedSort;
use splitbrain_runner::options::Usage;
use splitbrain_runner::{campaign, compare, explore, replay, sim};

/// A command with a table of options.
pub(crate) trait Table {
    const USAGE: Usage;
    /// The headings in `--help`, each with its options. Other options come first.
    const HEADINGS: &[(&str, &str)] = &[];
}

impl Table for sim::Sim {
    const USAGE: Usage = sim::USAGE;
    const HEADINGS: &[(&str, &str)] = &[
        ("Runs", "runs seeds seed for threads shrink"),
        ("Faults", "faults calm swarm adversary"),
        (
            "Cluster",
            "nodes latency handler-time backlog bandwidth regions region-latency set deployment",
        ),
        ("Workload", "workload clients operations time-limit consistency-models keys skew"),
        ("Load testing", "rate sweep timeout tries backoff jitter"),
    ];
}

impl Table for compare::Compare {
    const USAGE: Usage = compare::USAGE;
}

impl Table for explore::Explore {
    const USAGE: Usage = explore::USAGE;
}

impl Table for campaign::Campaign {
    const USAGE: Usage = campaign::USAGE;
}

impl Table for campaign::Merge {
    const USAGE: Usage = campaign::MERGE;
}

impl Table for replay::Replay {
    const USAGE: Usage = Usage {
        operand: Some((
            "RUN",
            "A run number, run directory, recipe file, server recording, or 'latest' [default: \
             latest]",
        )),
        ..replay::USAGE
    };
}

/// The arguments for a node's program: the name of the command `T`, and its options.
#[derive(Debug)]
pub(crate) struct Words<T>(pub(crate) Vec<String>, PhantomData<T>);

impl<T: Table> Args for Words<T> {
    fn augment_args(command: Command) -> Command {
        let group = |name| T::HEADINGS.iter().position(|it| it.1.split(' ').any(|it| it == name));
        let mut options = Vec::from_iter(T::USAGE.options().filter(|it| !it.help.is_empty()));
        options.shared_sort_by_key(|option| group(option.name));
        let options = options.into_iter().map(|option| {
            let arg = Arg::new(option.name).long(option.name).short(option.short).help(option.help);
            let arg = arg.help_heading(group(option.name).map(|index| T::HEADINGS[index].0));
            match option.value {
                Some(value) => arg.value_name(value).action(ArgAction::Append),
                None => arg.action(ArgAction::SetTrue),
            }
        });
        let operand = T::USAGE.operand.map(|(name, help)| {
            let is_list = name.ends_with("...");
            let arg = Arg::new(OPERAND).value_name(name.trim_end_matches('.')).help(help);
            if is_list { arg.action(ArgAction::Append).required(true) } else { arg }
        });
        command.args(operand).args(options)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

const OPERAND: &str = "operand";

impl<T: Table> FromArgMatches for Words<T> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let values = |name| matches.get_many::<String>(name).into_iter().flatten();
        let mut words = vec![T::USAGE.name.to_owned()];
        for option in T::USAGE.options().filter(|option| !option.help.is_empty()) {
            let name = option.name;
            match option.value {
                Some(_) => words.extend(values(name).map(|value| format!("--{name}={value}"))),
                None => words.extend(matches.get_flag(name).then(|| format!("--{name}"))),
            }
        }
        if T::USAGE.operand.is_some() {
            words.push("--".into());
            words.extend(values(OPERAND).cloned());
        }
        Ok(Self(words, PhantomData))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_output_options_of_sim_have_no_heading() {
        let command = Words::<sim::Sim>::augment_args(Command::new("sim"));
        let others = command.get_arguments().filter(|arg| arg.get_help_heading().is_none());
        assert_eq!(Vec::from_iter(others.map(Arg::get_id)), ["coverage", "json"]);
    }
}
