//! `splitbrain watch interview`: the candidate predicts what their own database will do.
//!
//! The interviewer's seed picks three situations. They are simulated first, in one run, and then
//! revealed one at a time, so that the candidate knows who leads before each of them.

mod recording;

use std::fmt::Write as _;
use std::io::{self, IsTerminal};
use std::ops::Range;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;
use splitbrain_core::Rng;
use splitbrain_term::write_out;

use super::simulation::{Outcome, SHRINK_RUNS, Simulation};
use super::system_file::{ORDERS, with_servers};
use super::{Database, Progress, build, init};
use crate::commands::lab::trust::Code;
use crate::commands::page_columns;
use crate::commands::wrap::fold;
use crate::milestones::Test;
use recording::Recording;

const SITUATIONS: usize = 3;
const WARM_UP_MS: u64 = 1_000;
const FAULT_MS: u64 = 4_000;
const RECOVERY_MS: u64 = 2_000;

const RUBRIC: &str = "A wrong prediction is no failure. Listen for whether the candidate reasons \
                      from their own timeouts and files, finds the code that explains a surprise, \
                      and can say what they would change.";

#[derive(Deserialize)]
struct File {
    situation: Vec<Situation>,
}

#[derive(Deserialize, PartialEq, Eq, Debug)]
struct Situation {
    servers: usize,
    text: String,
    /// In the grammar of `--inject`, without the times.
    faults: Vec<String>,
    notes: String,
}

impl Database {
    /// The subject of `watch` that starts an interview.
    pub const INTERVIEW: &str = "interview";

    /// Asks for predictions on stdin. Returns 1 if the run has found a bug.
    pub fn interview(&self, seed: Option<u64>) -> Result<u8> {
        let seed =
            seed.context("ask your interviewer for a number, and add it as --seed NUMBER")?;
        let progress = Progress::load(self)?;
        ensure!(progress.passed.contains_key("power-cut"), "an interview needs milestone 3");

        let servers = if progress.passed.contains_key(init::CLUSTER) { 3 } else { 1 };
        let (situations, run_seed) = choose(seed, servers);
        let test = test_of(&situations, servers);

        say("Building your database, and simulating the situations that the seed has picked.\n")?;
        Code::lab(&self.root).remember();
        let stop = &AtomicBool::new(false);
        if let Err(messages) = build::for_tests(self, stop, &|_| ())? {
            bail!("failed to compile your database:\n{}", messages.trim_end());
        }

        let simulate = |shrink_runs| {
            let simulation = Simulation { database: self, stop, show: &|_| (), shrink_runs };
            simulation.run(&test, Some(run_seed..run_seed + 1))
        };
        let Outcome { verdict, report } = simulate(0)?;

        // Without faults, there is nothing to predict.
        let run = verdict.run.as_ref().filter(|_| verdict.seed != Some(0));
        let run =
            run.with_context(|| format!("the database doesn't work:\n{}", report.trim_end()))?;
        let recording = Recording::read(&self.root.join(run), servers)?;

        for (position, situation) in (0..).zip(&situations) {
            discuss(position, situation, &recording)?;
        }

        let has_bug = !verdict.findings.is_empty();
        if has_bug {
            say("\nThis run has found a bug. Shrinking it takes a few seconds...\n\n")?;
            write_out(&simulate(SHRINK_RUNS)?.report)?;
            say("\nExplain it, and say how you would fix it.\n")?;
        } else {
            say("\nThe checker found no wrong response.\n")?;
        }

        say(&for_interviewer(&situations))?;
        Ok(u8::from(has_bug))
    }
}

/// Returns the situations, and the seed of their run.
fn choose(seed: u64, servers: usize) -> (Vec<Situation>, u64) {
    let text = splitbrain_sources::text("course/database/interview.toml").unwrap_or_default();
    let mut situations = toml::from_str::<File>(text).expect("a test reads it").situation;
    let mut rng = Rng::new(seed);

    situations.retain(|situation| situation.servers == servers);
    rng.shuffle(&mut situations);
    situations.truncate(SITUATIONS);

    for Situation { text, faults, notes, .. } in &mut situations {
        let order = *rng.pick(&ORDERS);
        for text in faults.iter_mut().chain([text, notes]) {
            *text = with_servers(text, order);
        }
    }

    (situations, 1 + rng.below(1_000_000))
}

fn test_of(situations: &[Situation], servers: usize) -> Test {
    let mut scenarios = String::new();
    for (position, situation) in (0..).zip(situations) {
        for fault in &situation.faults {
            _ = writeln!(scenarios, "at={}ms for={FAULT_MS}ms {fault}", period(position).start);
        }
    }

    let end_ms = period(SITUATIONS as u64).start;
    Test {
        name: Database::INTERVIEW.into(),
        about: "the situations of an interview".into(),
        servers,
        workload: Some("short".into()),
        seconds: u32::try_from(end_ms / 1_000).ok(),
        scenarios,
        ..Test::default()
    }
}

/// When a situation lasts, in milliseconds.
const fn period(position: u64) -> Range<u64> {
    let start = WARM_UP_MS + position * (FAULT_MS + RECOVERY_MS);
    start..start + FAULT_MS
}

fn discuss(position: u64, situation: &Situation, recording: &Recording) -> Result<()> {
    let Range { start, end } = period(position);
    let writers = recording.writers(&(start - WARM_UP_MS..start));

    say(&format!("\nSituation {} of {SITUATIONS}\n", position + 1))?;
    say(&format!("Just before it, clients wrote through {}.\n", recording::names(&writers)))?;
    write_out(&recording.last_lines(start))?;
    say(&format!("\nFor four seconds: {}\n\n", situation.text))?;

    let servers = ask("How many servers will accept a write in the last two of those seconds?")?;
    let pause = ask("For how many seconds at a stretch will no write succeed?")?;

    let whole = start..end + RECOVERY_MS;
    write_out(&format!("\n{}", recording.chart(&whole, end)))?;
    write_out(&recording.lines(&whole))?;

    let writers = recording.writers(&(end - FAULT_MS / 2..end)).len();
    let pause_ms = recording.longest_pause(&whole);
    let seconds = format!("{}.{}", pause_ms / 1_000, pause_ms % 1_000 / 100);

    say(&format!("\n  Servers that accepted writes: {writers}. You predicted {servers}.\n"))?;
    say(&format!("  Seconds without a write: {seconds}. You predicted {pause}.\n\n"))?;
    ask("Explain the chart, and show the code behind it. Then press Enter.").map(drop)
}

fn ask(question: &str) -> Result<String> {
    write_out(&format!("{question} "))?;

    let mut line = String::new();
    io::stdin().read_line(&mut line).context("failed to read your prediction")?;
    if !io::stdin().is_terminal() {
        write_out("\n")?;
    }

    let prediction = splitbrain_term::text::shown(line.trim(), 30);
    Ok(if prediction.is_empty() { "nothing".into() } else { prediction })
}

fn for_interviewer(situations: &[Situation]) -> String {
    let mut text = String::from("\nFor the interviewer\n");
    for (number, Situation { text: situation, notes, .. }) in (1..).zip(situations) {
        _ = writeln!(text, "\n{number}. {situation}\n   {notes}");
    }

    format!("{text}\n{RUBRIC}\n")
}

fn say(text: &str) -> Result<()> {
    Ok(write_out(&fold(text, page_columns()))?)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_seed_always_picks_the_same_situations_and_most_seeds_differ() {
        let scenario = |seed| test_of(&choose(seed, 3).0, 3).scenarios;
        assert_eq!(scenario(7), scenario(7));
        assert!(BTreeSet::from_iter((0..100).map(scenario)).len() > 95);
    }

    #[test]
    fn only_servers_are_renamed() {
        for (seed, servers) in (0..50).flat_map(|seed| [(seed, 1), (seed, 3)]) {
            let (situations, _) = choose(seed, servers);
            assert_eq!(situations.len(), SITUATIONS);

            for Situation { text, notes, .. } in situations {
                assert_eq!(text.contains("db-"), servers == 3, "{text}");
                assert!(servers == 3 || !notes.contains("db-"), "{notes}");
            }
        }
    }
}
