//! `splitbrain replay`: finds the program that can repeat a saved run.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use anyhow::{Result, bail, ensure};
use splitbrain_course::commands::{self as course, Consent};
use splitbrain_report::{
    Evidence, all_shapes, same_as_text, transcript, whole_story, with_lies_marked,
};
use splitbrain_run_files::open::{Kept, about_from_verdict, is_of_a_program};
use splitbrain_runner::columns::COLUMNS;
use splitbrain_runner::replay::{Replay, Saved};
use splitbrain_runner::{Command, explore, read_recipe};
use splitbrain_search::Session;
use splitbrain_sim::Recipe;
use splitbrain_term::text::wrapped;
use splitbrain_term::write_out;

use crate::nodes::{self, Job};
use crate::options::replay::SystemReplay;
use crate::options::stack::is_system_file;

/// Replays a kept run, event by event.
pub(crate) fn replay(
    mut words: Vec<String>,
    consent: Consent,
    mut system: SystemReplay,
    incident: course::IncidentReplay,
) -> Result<u8> {
    if system.at.is_none() && !system.command.is_empty() {
        // As in any other command, the operand may follow `--`.
        let is_run = system.command.len() == 1 && words.last().is_some_and(|it| it == "--");
        ensure!(
            is_run,
            "a command needs a step to run at, as in 'splitbrain replay 1 --at 12 -- psql'"
        );
        words.append(&mut system.command);
    }
    if let [_, options @ .., separator, name] = &words[..]
        && separator == "--"
        && course::is_incident(name)
        && system.at.is_none()
        && system.keep.is_none()
    {
        let has_other_options = options.iter().any(|option| option != "--json");
        ensure!(
            !has_other_options && system == SystemReplay::default(),
            "the options for an incident are --without, --original, --drill and --json"
        );
        course::approve_lab(consent)?;
        return course::replay_incident(name, incident, !options.is_empty());
    }
    ensure!(
        incident == course::IncidentReplay::default(),
        "--without, --original and --drill need an incident, as in 'splitbrain replay shop-billed'. Check its name with 'splitbrain progress'"
    );
    of_a_saved_run(&words, consent, system)
}

fn of_a_saved_run(words: &[String], consent: Consent, system: SystemReplay) -> Result<u8> {
    let Command::Replay(options) = Command::parse(words)? else {
        unreachable!("missing node name")
    };
    let (file, folder) = match options.saved()? {
        Saved::Events(folder) if is_of_a_system(&folder) => {
            return of_a_system(&folder, &options, consent, system);
        }
        Saved::Recipe(file, _)
            if !is_recording(&file)
                && (file.extension().is_some_and(|it| it == "md") || is_system_recipe(&file)) =>
        {
            return of_a_system(&file, &options, consent, system);
        }
        _ if system != SystemReplay::default() => {
            bail!(
                "--accept, --at, --debug, --keep and --watch need a run from 'splitbrain sim system.toml'. To step through this one, use 'splitbrain view'"
            )
        }
        Saved::Events(folder) => return retell(&folder, &options),
        Saved::Schedule(file) => {
            let node = explore::node_of(&file)?;
            return nodes::run(&node, Job::Steps, words);
        }
        Saved::Recipe(file, _) if is_recording(&file) => return recording(&file, &options),
        Saved::Recipe(file, folder) => (file, folder),
    };
    let recipe = read_recipe(&file)?;
    if course::is_exercise_here(&recipe.program) {
        course::approve_lab(consent)?;
    }
    let of_an_exercise = match &options.out {
        Some(out) if course::rerun(&recipe, out)? => {
            Some(u8::from(!Kept::read(out)?.findings.is_empty()))
        }
        Some(_) => None,
        None => course::replay(&recipe, &file, options.events, options.json)?,
    };
    match of_an_exercise {
        Some(status) => Ok(status),
        None if is_of_a_program(&recipe) => {
            of_a_program(&recipe, folder.as_deref(), &options, consent)
        }
        None => nodes::run(&recipe.program, Job::Short, words),
    }
}

/// Shows a kept run that has no recipe, because the explorer found it or real processes ran.
fn retell(folder: &Path, options: &Replay) -> Result<u8> {
    let (session, events) = (Session::here(options.json), options.events);
    let kept = Kept::read(folder)?;
    if session.json {
        bail!("{} has no recipe to replay; its result is in verdict.json", folder.display());
    }
    let marked = Evidence { trace: &with_lies_marked(&kept.trace), ..kept.evidence() };
    write_out(&transcript(&marked, events, session.style))?;
    if !kept.findings.is_empty() {
        write_out(&same_as_text(&marked, session.style))?;
    }
    for finding in &kept.findings {
        let text = wrapped(&format!("{}: {}", finding.id, finding.sentence), COLUMNS, 9);
        write_out(&format!("\n{}\n", text.join("\n")))?;
    }
    write_out(&whole_story(&kept.evidence(), session.style))?;
    write_out(&all_shapes(&kept.evidence(), session.style))?;
    Ok(u8::from(!kept.findings.is_empty()))
}

fn is_of_a_system(folder: &Path) -> bool {
    let program = about_from_verdict(folder).ok().and_then(|about| about.program);
    program.is_some_and(|it| is_system_file(&it))
}

fn is_system_recipe(file: &Path) -> bool {
    let json =
        splitbrain_runner::read_text(file).ok().and_then(|it| serde_json::from_str(&it).ok());
    json.is_some_and(|it: serde_json::Value| it["format"] == "splitbrain-system-recipe")
}

/// Replays a `system.toml` run from its directory, recipe or bug report.
fn of_a_system(run: &Path, options: &Replay, consent: Consent, system: SystemReplay) -> Result<u8> {
    if options.shrink || options.found || options.out.is_some() {
        bail!(
            "--shrink, --found and --out do not apply to system.toml runs, which are already shrunk when saved"
        );
    }
    whole!(crate::stack::replay(run, options, consent, system), (run, consent, system))
}

/// Whether a server has made this file. Its beginning is the same in all versions.
fn is_recording(file: &Path) -> bool {
    const BEGIN: &[u8] = b"splitbrain recording ";
    let mut begin = [0; BEGIN.len()];
    File::open(file).and_then(|mut file| file.read_exact(&mut begin)).is_ok() && begin == BEGIN
}

fn recording(file: &Path, options: &Replay) -> Result<u8> {
    if options.shrink || options.found {
        bail!("a recording of a real server cannot be shrunk");
    }
    whole!(crate::serve::replay(file, options.events, options.json, options.out.as_deref()), file)
}

/// Repeats the run of a program in another language.
fn of_a_program(
    recipe: &Recipe,
    folder: Option<&Path>,
    options: &Replay,
    consent: Consent,
) -> Result<u8> {
    whole!(
        {
            crate::received::approve_program(recipe, consent)?;
            let doubt = crate::test::note_other_simulator(recipe)?;
            let mut program = nodes::program(&recipe.program);
            program.subject = Some(crate::test::subject_of(recipe)?);
            Ok(options.repeat(recipe, folder, &program, doubt)?)
        },
        (recipe, folder, options, consent)
    )
}
