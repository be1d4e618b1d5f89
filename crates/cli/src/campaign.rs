//! `splitbrain campaign` and `splitbrain merge`: a node in so many worlds that several machines
//! share the work.
//!
//! PROBLEM     A billion worlds take months on one machine. On many machines, workers are killed,
//!             parts run twice, and results arrive in any order.
//! IDEA        The seeds are divided into units. The result of a unit is a small file, which
//!             depends only on the node, the settings and the seeds. The verdict is the sum of
//!             these files.
//! RULES       The verdict is the same, byte for byte, however the units were distributed.
//! READ NEXT   units.rs → tally.rs → result_file.rs → work.rs → union.rs

#[cfg(feature = "queue")]
mod queued;
mod result_file;
mod screen;
mod tally;
mod union;
mod units;
mod work;

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use clap::Args;
use splitbrain_core::{SharedSort, Validity};
use splitbrain_interrupt::Interrupt;
use splitbrain_judges::show::visible::count;
use splitbrain_lab::{Session, write_err, write_out};
use splitbrain_sim::Subject;

use crate::NodeLibrary;
use crate::test::watched;
use crate::whole_program::{Missing, Part};
use crate::world_options::{Worlds, names};
use result_file::{Named, VERDICT, list};
use union::Union;
use units::{SEEDS_MAX, Share, joined, units};
use work::Work;

#[derive(Args, Debug)]
pub(crate) struct Campaign {
    /// The node; 'splitbrain list' shows all
    node: String,
    #[command(flatten)]
    worlds: Worlds,
    /// Run only part I of N, such as 17/1000; other workers run the other parts
    #[arg(long, value_name = "I/N")]
    part: Option<Share>,
    /// Share the work with all workers that run the same command, through a NATS server, such as
    /// nats://10.0.0.1:4222; or the name of a file that contains this address
    #[arg(long, value_name = "URL", conflicts_with = "part")]
    queue: Option<String>,
    /// The folder for the results (required without --queue). Seeds that already have a result
    /// there do not run again
    #[arg(long, value_name = "FOLDER", required_unless_present = "queue")]
    out: Option<PathBuf>,
    /// Print the verdict as JSON
    #[arg(long, requires = "out")]
    json: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Merge {
    /// The folders with the results
    #[arg(required = true, value_name = "FOLDER")]
    folders: Vec<PathBuf>,
    /// Print the verdict as JSON
    #[arg(long)]
    json: bool,
}

/// Runs a campaign, or a part of it.
#[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
pub(crate) fn campaign(options: &Campaign, library: &dyn NodeLibrary) -> Result<u8> {
    let begun = Instant::now();
    if options.queue.is_some() && cfg!(not(feature = "queue")) {
        return Err(Missing(Part::Queue).into());
    }
    let subject = library.subject(&options.node)?;
    let plan = options.worlds.plan(subject.usual());
    let seeds = &plan.seeds;
    let is_small = seeds.end - seeds.start <= SEEDS_MAX;
    ensure!(is_small, "a campaign has at most {} seeds", count(SEEDS_MAX));
    let interrupt = Interrupt::on_signals()?;
    let campaign = identity(options, &*subject);
    if let Some(out) = &options.out {
        fs::create_dir_all(out).with_context(|| format!("{} cannot be written", out.display()))?;
        check_folder(out, &campaign)?;
    }

    let share = options.part.unwrap_or(Share::ALL);
    let mine = (0..).zip(units(seeds)).filter(|(number, _)| share.has(*number));
    let mine: Vec<Range<u64>> = mine.map(|(_, unit)| unit).collect();
    if mine.is_empty() {
        write_err(&format!("part {share} has no seeds: the campaign is too small for it\n"))?;
        return Ok(0);
    }
    let session = Session::here(options.json);
    let work = Work { subject: &*subject, plan: &plan, units: &mine, stop: interrupt.flag() };
    #[cfg(feature = "queue")]
    if let Some(address) = &options.queue {
        let out = options.out.as_deref();
        let worker = queued::Worker { address, campaign: &campaign, work: &work, out };
        worker.run(session.progress)?;
    }
    let Some(out) = &options.out else {
        let is_stopped = interrupt.flag().load(Ordering::Relaxed);
        return Ok(if is_stopped { Validity::Unknown.exit_status() } else { 0 });
    };
    if options.queue.is_none() {
        run_here(&work, &campaign, out, session.progress)?;
    }
    let Some(union) = union(options, &campaign, out, &work)? else {
        write_err("stopped before the first result\n")?;
        return Ok(Validity::Unknown.exit_status());
    };
    let mut text = screen::screen(&union, &session, begun.elapsed());
    if let Some(part) = options.part {
        let folder = out.display();
        text += &format!("  This is part {part}. All parts together: splitbrain merge {folder}\n");
    }
    tell(&union, &text, options.json)
}

/// Adds the results in the folder, and writes the verdict on a whole campaign there. Returns `None`
/// if there are no results.
fn union(
    options: &Campaign,
    campaign: &result_file::Campaign,
    out: &Path,
    work: &Work<'_>,
) -> Result<Option<Union>> {
    let files = work.units.iter().map(|unit| Named::new(out, campaign, unit));
    let mut files: Vec<Named> = files.filter(|file| file.path.exists()).collect();
    let others = other_results(out);
    if options.queue.is_some() && others.exists() {
        files.extend(list(&others)?);
    }
    if files.is_empty() {
        return Ok(None);
    }
    let is_whole = options.part.is_none_or(|part| part == Share::ALL);
    let wanted = if is_whole { vec![work.plan.seeds.clone()] } else { joined(work.units.to_vec()) };
    let union = Union::of(files, Some(wanted))?;
    if options.part.is_none() {
        result_file::write(&out.join(VERDICT), &union.to_json())?;
    }
    Ok(Some(union))
}

/// Runs the units that have no result in the folder.
fn run_here(
    work: &Work<'_>,
    campaign: &result_file::Campaign,
    out: &Path,
    shows_progress: bool,
) -> Result<()> {
    let file = |unit: &Range<u64>| Named::new(out, campaign, unit);
    let left = work.units.iter().filter(|unit| !has_result(&file(unit))).cloned();
    let left: Vec<Range<u64>> = left.collect();
    let work = Work { units: &left, ..*work };
    watched(shows_progress, units::count(&left), |progress| {
        work.run(progress, &|unit, tally, elapsed| {
            let content = work.content(campaign, unit, tally);
            result_file::write(&file(unit).path, &content.to_text(elapsed)?)
        })
    })
}

/// Adds the results of several folders.
#[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
pub(crate) fn merge(options: &Merge) -> Result<u8> {
    let begun = Instant::now();
    let mut files = Vec::new();
    for folder in &options.folders {
        files.extend(list(folder)?);
    }
    let union = Union::of(files, None)?;
    let text = screen::screen(&union, &Session::here(options.json), begun.elapsed());
    tell(&union, &text, options.json)
}

/// Prints the verdict, and returns the exit status.
fn tell(union: &Union, screen: &str, json: bool) -> Result<u8> {
    if json {
        write_out(&union.to_json())?;
        write_err(screen)?;
    } else {
        write_out(screen)?;
    }
    Ok(union.validity().exit_status())
}

/// What the campaign tests: see [`result_file::Campaign`].
fn identity(options: &Campaign, subject: &dyn Subject) -> result_file::Campaign {
    result_file::Campaign {
        node: options.node.clone(),
        workload: subject.workload().into(),
        options: words(&options.worlds),
        program: splitbrain_sources::fingerprint(),
    }
}

/// The options that change the worlds, always in the same order.
fn words(worlds: &Worlds) -> String {
    let mut words = Vec::new();
    let mut add = |name: &str, value: Option<String>| {
        words.extend(value.map(|value| format!("--{name} {value}").trim_end().to_owned()));
    };
    let flag = |is_set: bool| is_set.then(String::new);
    add("swarm", flag(worlds.swarm));
    add("adversary", flag(worlds.adversary));
    add("nodes", worlds.nodes.map(|count| count.to_string()));
    add("clients", worlds.clients.map(|count| count.to_string()));
    add("operations", worlds.operations.map(|count| count.to_string()));
    add("time-limit", worlds.time_limit.map(|seconds| seconds.to_string()));
    add("latency", worlds.latency.map(|millis| millis.to_string()));
    let faults = worlds.faults.as_ref().map(|kinds| {
        let mut names: Vec<&str> = kinds.iter().flatten().map(|kind| kind.name()).collect();
        names.shared_sort();
        names.dedup();
        if names.is_empty() { "none".into() } else { names.join(",") }
    });
    add("faults", faults);
    let models = names(&worlds.consistency_models).join(",");
    add("consistency-models", Some(models).filter(|models| !models.is_empty()));
    words.join(" ")
}

/// The folder for the second of two different results for the same seeds, which can only come from
/// a queue.
fn other_results(out: &Path) -> PathBuf {
    let name = out.file_name().unwrap_or_default().to_string_lossy();
    out.with_file_name(format!("{name}-different"))
}

/// Checks that the folder has no results of another campaign, because they could not be merged.
fn check_folder(folder: &Path, campaign: &result_file::Campaign) -> Result<()> {
    let files = list(folder)?;
    let other = files.iter().find(|file| **file != Named::new(folder, campaign, &file.seeds()));
    if let Some(other) = other {
        other.read(Some(campaign)).context("choose another folder for this campaign")?;
    }
    Ok(())
}

/// Whether the file contains a valid result, so that its seeds need not run again.
fn has_result(file: &Named) -> bool {
    if !file.path.exists() {
        return false;
    }
    let read = file.read(None);
    if let Err(why) = &read {
        let _ = write_err(&format!("{why:#}. Its seeds run again.\n"));
    }
    read.is_ok()
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Typed {
        #[command(flatten)]
        worlds: Worlds,
    }

    #[test]
    fn the_same_options_have_the_same_words() {
        let check = |typed: &str, expected: &str| {
            let typed = ["campaign"].into_iter().chain(typed.split_whitespace());
            assert_eq!(words(&Typed::parse_from(typed).worlds), expected);
        };
        check("", "");
        check("--seeds 5..9 --threads 3", "");
        check("--faults partition,crash,crash --swarm", "--swarm --faults crash,partition");
        check("--faults none --nodes 3", "--nodes 3 --faults none");
        check("--latency 5 --clients 2 --adversary", "--adversary --clients 2 --latency 5");
    }
}
