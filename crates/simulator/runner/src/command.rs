//! The commands of a node's program, and its main function.

use std::process::ExitCode;

use splitbrain_term::{nearest, write_err, write_out};

use crate::campaign::{self, Campaign, Merge, Queue};
use crate::columns::entry;
use crate::compare::{self, Compare};
use crate::error::{Result, bail};
use crate::explore::{self, Explore};
use crate::options::{Given, Usage};
use crate::play::{self, Play};
use crate::program::Program;
use crate::replay::{self, Replay};
use crate::sim::{self, Sim};

/// The exit status for wrong arguments, invalid input, or a program that does not start.
pub const COULD_NOT_RUN: u8 = 3;

/// A command, with what the user has asked for.
#[derive(Debug)]
#[expect(missing_docs, reason = "each variant has the name of its command")]
pub enum Command {
    Sim(Sim),
    Replay(Replay),
    Explore(Box<Explore>),
    Play(Play),
    Campaign(Campaign),
    Merge(Merge),
    Compare(Compare),
}

/// Makes a command from its options.
type Make = fn(&Given) -> Result<Command>;

/// The first command is the default.
const COMMANDS: [(&Usage, Make); 7] = [
    (&sim::USAGE, |given| Sim::read(given).map(Command::Sim)),
    (&replay::USAGE, |given| Replay::read(given).map(Command::Replay)),
    (&explore::USAGE, |given| Explore::read(given).map(Box::new).map(Command::Explore)),
    (&play::USAGE, |given| Play::read(given).map(Command::Play)),
    (&compare::USAGE, |given| Compare::read(given).map(Command::Compare)),
    (&campaign::USAGE, |given| Campaign::read(given).map(Command::Campaign)),
    (&campaign::MERGE, |given| Merge::read(given).map(Command::Merge)),
];

/// Runs the command that the arguments of this process name. Without a `queue`, campaigns cannot
/// get their work from one.
pub fn main(program: Result<Program>, queue: Option<Queue>) -> ExitCode {
    let done = program.and_then(|program| {
        let words = std::env::args_os().skip(1).map(std::ffi::OsString::into_string);
        let words: Result<Vec<String>, _> = words.collect();
        let words = words.map_err(|word| format!("the argument {word:?} is not valid UTF-8"))?;
        match help(&words, &program)? {
            Some(help) => Ok(write_out(&help).map(|()| 0)?),
            None => Command::parse(&words)?.run(&program, queue),
        }
    });
    ExitCode::from(done.unwrap_or_else(|why| {
        let _ = write_err(&format!("error: {why}\n"));
        COULD_NOT_RUN
    }))
}

impl Command {
    /// Reads the arguments of a program.
    ///
    /// # Errors
    /// When a command, an option or a value is wrong.
    pub fn parse(words: &[String]) -> Result<Self> {
        let mut words = words.to_vec();
        let (usage, make) = named(&mut words)?.unwrap_or(COMMANDS[0]);
        make(&usage.read(&words)?)
    }

    /// Runs the command, and returns the exit status.
    ///
    /// # Errors
    /// When the command cannot run.
    pub fn run(&self, program: &Program, queue: Option<Queue>) -> Result<u8> {
        match self {
            Self::Sim(sim) => sim.run(program),
            Self::Replay(replay) => replay.run(program),
            Self::Explore(explore) => explore.run(program),
            Self::Play(play) => play.run(program),
            Self::Campaign(campaign) => campaign.run(program, queue),
            Self::Merge(merge) => merge.run(),
            Self::Compare(compare) => compare.run(program),
        }
    }
}

/// Takes the name of the command out of the words: it is the first word that belongs to no option.
fn named(words: &mut Vec<String>) -> Result<Option<(&'static Usage, Make)>> {
    let mut at = 0;
    while let Some(word) = words.get(at).filter(|word| word.starts_with('-')) {
        match COMMANDS.iter().find_map(|(usage, _)| usage.option(word)) {
            Some((option, value)) => {
                at += 1 + usize::from(option.value.is_some() && value.is_none());
            }
            None => return Ok(None),
        }
    }
    if at >= words.len() {
        return Ok(None);
    }
    let name = words.remove(at);
    if let Some(command) = COMMANDS.into_iter().find(|(usage, _)| usage.name == name) {
        return Ok(Some(command));
    }
    match nearest(&name, COMMANDS.map(|(usage, _)| usage.name)) {
        Some(near) => bail!("unknown command {name:?}; did you mean {near:?}?"),
        None => bail!("unknown command {name:?}; see --help"),
    }
}

/// The help, if the words ask for it.
fn help(words: &[String], program: &Program) -> Result<Option<String>> {
    let is_asked = |word: &String| word == "--help" || word == "-h";
    if !words.iter().any(is_asked) {
        return Ok(None);
    }
    let typed = program.typed.program();
    if let Some((usage, _)) = named(&mut words.to_vec())? {
        return Ok(Some(usage.help(typed)));
    }
    let line = |(usage, _): (&Usage, Make)| entry(&format!("  {}", usage.name), usage.about);
    Ok(Some(format!(
        "Test a distributed system node.\n\nUsage: {typed} [COMMAND] [OPTIONS]\n\n{}\n\
         The default command is sim. 'COMMAND --help' shows a command's options.\n\
         Exit status: 0 no error found, 1 error found, 2 inconclusive, 3 could not run.\n",
        COMMANDS.map(line).concat()
    )))
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Key;

    use super::*;

    fn parse(line: &str) -> Result<Command> {
        Command::parse(&line.split_whitespace().map(String::from).collect::<Vec<_>>())
    }

    #[test]
    fn a_command_may_follow_options_or_be_missing() {
        assert!(matches!(parse(""), Ok(Command::Sim(_))));
        assert!(matches!(parse("--seed 3 --json"), Ok(Command::Sim(_))));
        let replay = parse("--events 5 replay 7 --json");
        assert!(matches!(replay, Ok(Command::Replay(Replay { events: 5, json: true, .. }))));
        let error = parse("explor").unwrap_err().to_string();
        assert_eq!(error, "unknown command \"explor\"; did you mean \"explore\"?");
    }

    #[test]
    fn runs_is_short_for_a_range_of_seeds() {
        for command in ["", "sim", "compare", "campaign --out results"] {
            let with = |option| format!("{:?}", parse(&format!("{command} {option}")).unwrap());
            assert_eq!(with("--runs 2k"), with("--seeds 0..2000"));
            assert_ne!(with("--runs 2k"), with("--runs 3"));
        }
        for rest in ["0", "1..5", "5 --seeds 0..9", "5 --seed 1", "5 --for 1s", "5 --sweep"] {
            let error = parse(&format!("sim --runs {rest}")).unwrap_err().to_string();
            assert!(error.contains("--runs"), "{error}");
        }
    }

    /// A command asserts that each option that it asks for is in its table.
    #[test]
    fn no_command_line_panics() {
        let values =
            ["", "0", "3", "-1", "any", "0..9", "1/2", "n1", "é", "--", "=", "none", "x/y"];
        let mut rng = Key::new(0).rng();
        let mut accepted = 0;
        for _ in 0..5_000 {
            let (usage, _) = rng.pick(&COMMANDS);
            let options: Vec<_> = usage.options().collect();
            let mut words = vec![usage.name.to_owned()];
            for _ in 0..rng.below(4) {
                words.push(format!("--{}", rng.pick(&options).name));
                words.extend((rng.below(3) > 0).then(|| (*rng.pick(&values)).to_owned()));
            }
            accepted += u32::from(Command::parse(&words).is_ok());
        }
        assert!((500..4_500).contains(&accepted), "{accepted}");
    }
}
