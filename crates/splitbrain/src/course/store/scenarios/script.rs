//! Parses and runs the scripts in `steps/`.
//!
//! Blank lines separate scenarios. Each one starts with `rule 2: sentence`, where the number is
//! optional. With `safety` instead of `rule`, it also runs in later steps, so it must accept every
//! correct variation of the interface. The remaining lines are commands:
//!
//! | Command | Meaning |
//! |---|---|
//! | `sizes 1 2` | Runs the scenario once for each value of `$size`. It must come first. |
//! | `start n2` | Starts a new node. Options: `members`, `spares`, `shards`, `entries`, `jitter`. |
//! | `restart` | Crashes the node and restarts it. |
//! | `from n1 MESSAGE` | Delivers a message. |
//! | `client OPS`, `ask OPS` | Sends a client request. `ask` also waits until it succeeds. |
//! | `campaign`, `elect` | Makes the node a candidate in a real election, or the leader. |
//! | `tick N`, `repeat N COMMAND` | Lets N ticks pass, or runs a command N times. |
//! | `expect PATTERN`, `forbid PATTERN` | Checks the status, or the reaction to the last input. |
//! | `await N PATTERN` | Expects a message within N ticks. |
//! | `assume PATTERN` | Like `expect`, but skips the scenario instead of failing it. |
//!
//! A pattern captures a value with `field=?name`. Later lines use it as `$name` or `$name+1`.

use std::collections::BTreeMap;
use std::fmt;

use splitbrain_core::Fingerprint;
use splitbrain_term::text::plural;

use super::driver::Factory;
use super::message::Message;
use super::session::{Session, Stop};
use crate::course::watchdog;

/// How many ticks a script waits for an election or a response.
const TICKS_MAX: u64 = 100;

pub(super) struct Scenario {
    pub(super) step: &'static str,
    pub(super) is_safety: bool,
    /// The number of the rule in the step's instructions.
    number: Option<&'static str>,
    sentence: &'static str,
    script: &'static str,
}

pub(super) enum Outcome {
    Passed,
    Skipped(String),
    Failed(Failure),
}

pub(super) struct Failure {
    pub(super) transcript: Vec<String>,
    pub(super) problem: String,
}

type Variables = BTreeMap<String, String>;

impl Scenario {
    pub(super) fn parse_all(step: &'static str, text: &'static str) -> impl Iterator<Item = Self> {
        text.split("\n\n").map(move |block| {
            let (heading, script) = block.split_once('\n').expect("a scenario has commands");
            let (label, sentence) = heading.split_once(": ").expect("a scenario has a rule");
            let (is_safety, number) = (label.starts_with("safety"), label.split(' ').nth(1));
            Self { step, is_safety, number, sentence, script }
        })
    }

    pub(super) fn run(&self, factory: Factory) -> Outcome {
        let sized = self.script.strip_prefix("sizes ").and_then(|it| it.split_once('\n'));
        let (sizes, script) = sized.unwrap_or(("1", self.script));
        for size in sizes.split(' ') {
            let mut variables = Variables::from([("size".into(), size.into())]);
            let mut current = None;
            for (number, line) in script.lines().enumerate() {
                let line = substitute(line, &variables);
                if let Some(options) = line.strip_prefix("start ") {
                    let pulse = watchdog::pulse_of(Fingerprint::of(&(script, size, number)).0);
                    current = Some(Session::new(factory, &Message::parse(options), pulse));
                }
                let session = current.as_mut().expect("a script begins with `start`");
                match execute(session, &line, &mut variables) {
                    Ok(()) => {}
                    Err(Stop::Skip(why)) => return Outcome::Skipped(why),
                    Err(Stop::Fail(problem)) => {
                        let transcript = std::mem::take(&mut session.transcript);
                        return Outcome::Failed(Failure { transcript, problem });
                    }
                }
            }
        }
        Outcome::Passed
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { step, sentence, .. } = self;
        match self.number {
            Some(number) => write!(f, "rule {number} of {step}: {sentence}"),
            None => write!(f, "a rule of {step}: {sentence}"),
        }
    }
}

fn execute(session: &mut Session, line: &str, variables: &mut Variables) -> Result<(), Stop> {
    let (command, arguments) = line.split_once(' ').unwrap_or((line, ""));
    let (first, rest) = arguments.split_once(' ').unwrap_or((arguments, ""));
    let count = || first.parse::<u64>().expect("the command takes a number");
    if first == "Status" && session.status.is_none() {
        return Err(Stop::Skip("the node reports no status".into()));
    }
    match command {
        "start" => session.start("starts"),
        "restart" => session.start("crashes and restarts"),
        "from" => session.deliver(first, rest),
        "client" => session.request(first),
        "ask" => {
            session.request(first)?;
            wait_for(session, TICKS_MAX, "Response")?;
            expect(session, "Response", variables).map_err(Stop::Skip)
        }
        "campaign" | "elect" => run_election(session, command == "elect"),
        "repeat" => (0..count()).try_for_each(|_| execute(session, rest, variables)),
        "tick" => {
            session.begin(format!("{} runs for {}", session.id, plural(count(), "tick")));
            (0..count()).try_for_each(|_| session.tick())
        }
        "await" => {
            session.begin(format!("{} runs for up to {}", session.id, plural(count(), "tick")));
            wait_for(session, count(), rest)?;
            expect(session, rest, variables).map_err(Stop::Fail)
        }
        "expect" => expect(session, arguments, variables).map_err(Stop::Fail),
        "assume" => expect(session, arguments, variables).map_err(Stop::Skip),
        "forbid" => session.find(&Message::parse(arguments)).map_or(Ok(()), |found| {
            let verb = if found.kind == "LocalCall" { "reused" } else { "sent" };
            Err(Stop::Fail(format!("{} should not have {verb} {found}", session.id)))
        }),
        _ => unreachable!("no script uses the command {command}"),
    }
}

fn wait_for(session: &mut Session, ticks: u64, pattern: &str) -> Result<(), Stop> {
    let pattern = Message::parse(pattern);
    (0..ticks)
        .try_for_each(|_| if session.find(&pattern).is_some() { Ok(()) } else { session.tick() })
}

/// Stores the captures of a pattern, or explains why nothing matches it.
fn expect(session: &Session, pattern: &str, variables: &mut Variables) -> Result<(), String> {
    let (id, pattern) = (session.id, Message::parse(pattern));
    if let Some(found) = session.find(&pattern) {
        variables.extend(pattern.fields.iter().filter_map(|(name, value)| {
            Some((value.strip_prefix('?')?.into(), found.get(name)?.into()))
        }));
        return Ok(());
    }
    let wanted = pattern.describe(&|_| true);
    let Some(status) = session.status.as_ref().filter(|it| it.kind == pattern.kind) else {
        return Err(format!("{id} should have sent {wanted}"));
    };
    let actual = status.describe(&|name| pattern.fields.iter().any(|it| it.0.starts_with(name)));
    Err(format!("{id} should have {wanted}, but has {actual}").replace("Status ", ""))
}

/// Lets the node time out, and has n3 grant its pre-vote. If it `wins`, n3 also votes for it.
fn run_election(session: &mut Session, wins: bool) -> Result<(), Stop> {
    let (length, variables) = (session.transcript.len(), &mut Variables::new());
    wait_for(session, TICKS_MAX, "RequestVote")?;
    if expect(session, "RequestVote is_pre_vote=true", variables).is_ok() {
        session.deliver("n3", "Vote is_pre_vote=true")?;
    }
    expect(session, "RequestVote is_pre_vote=false term=?term", variables).map_err(Stop::Skip)?;
    session.transcript.truncate(length);
    session
        .transcript
        .push(format!("{} starts an election in term {}", session.id, variables["term"]));
    if wins {
        session.deliver("n3", "Vote")?;
        expect(session, "Status leader=true", variables).map_err(Stop::Skip)?;
    }
    Ok(())
}

/// Replaces each `$name`, `$name+1` or `$name-1` with its value.
fn substitute(line: &str, variables: &Variables) -> String {
    let mut parts = line.split('$');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (term, rest) = part.split_at(part.find([' ', ',', ']']).unwrap_or(part.len()));
        let (name, offset) = term.split_at(term.find(['+', '-']).unwrap_or(term.len()));
        match (variables[name].parse::<i128>(), offset.parse::<i128>()) {
            (Ok(value), Ok(offset)) => text += &(value + offset).to_string(),
            _ => text += &variables[name],
        }
        text += rest;
    }
    text
}
