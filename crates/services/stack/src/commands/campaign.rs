//! The `campaign` and `merge` commands for a `system.toml`.
//!
//! Runs learn from earlier runs, so a single seed can't be tested on its own. The unit of work is
//! a whole cycle of seeds instead, and each cycle starts from scratch. Its result therefore doesn't
//! depend on which worker ran it, or on what that worker ran before. The queue carries only seed
//! ranges and results: every command comes from the worker's own `system.toml`.

mod identity;
mod job;
mod merged;
mod output;
mod request;
mod result_file;
mod revision;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, anyhow};
use splitbrain_core::Validity;
use splitbrain_runner::campaign::seeds::joined;
use splitbrain_runner::campaign::{
    Job as _, Queue, VERDICT, Worker, other_results, result_paths, run_here, write,
};
use splitbrain_runner::{COULD_NOT_RUN, Stop};
use splitbrain_search::Session;
use splitbrain_stack_model::config;
use splitbrain_stack_run::output::{redacted_json, write_err};

use job::SystemJob;
use merged::Merged;

pub use request::Request;
pub use result_file::is_valid_result;

/// Runs a campaign, or this worker's share of it, and returns the exit code.
pub fn run(request: &Request, queue: Option<Queue>, stop: &AtomicBool) -> Result<u8> {
    let (system, session) = (config::read(&request.file)?, Session::here(request.json));
    request.check_faults(&system)?;
    let job = SystemJob::new(request, &system, stop)?;
    if job.seeds != request.seeds {
        write_err(&format!("note: rounded the seeds to whole cycles: {:?}\n", job.seeds))?;
    }
    if let Some(out) = &request.out {
        fs::create_dir_all(out).with_context(|| format!("failed to create {}", out.display()))?;
        for path in result_paths(out)?.iter().filter(|it| !job.identity.owns(it)) {
            result_file::read(path, Some(&job.identity))
                .map_err(|why| anyhow!("{why:#}\n  Pass a different directory to --out."))?;
        }
    }
    if job.units().is_empty() {
        write_err("This part has no seeds, because there are more parts than cycles.\n")?;
        return Ok(0);
    }
    let mut is_complete = false;
    if let Some(address) = &request.queue {
        let queue = queue.context("this executable was built without the NATS client")?;
        let worker = Worker::new(&job, request.out.as_deref());
        is_complete = worker.run(queue, address, session.progress)?;
    } else if let Some(out) = &request.out {
        run_here(&job, out, session.progress)?;
    }
    match &request.out {
        Some(out) => conclude(request, &job, out, &session),
        None if is_complete => Ok(0),
        None => Ok(Validity::Unknown.exit_status()),
    }
}

/// Prints the combined verdict for these directories, and returns the exit code.
pub fn merge(directories: &[PathBuf], json: bool) -> Result<u8> {
    let mut paths = Vec::new();
    for directory in directories {
        paths.extend(result_paths(directory)?);
    }
    let first = paths.first().context("the directories contain no results")?;
    let merged = Merged::read(result_file::read(first, None)?.identity, &paths)?;
    output::print(&merged, merged.identity.file.as_ref(), &Session::here(json))
}

/// The entry point of the worker that is compiled on demand with the NATS client. Its only argument
/// is a [`Request`] as JSON.
pub fn worker_main(queue: Queue, stop: Stop) -> ExitCode {
    let work = || {
        let request = std::env::args().nth(1).context("use 'splitbrain campaign' instead")?;
        let request: Request = serde_json::from_str(&request)?;
        splitbrain_machine::SavedBy::set_fingerprint(request.splitbrain.clone());
        run(&request, Some(queue), stop()?)
    };
    splitbrain_machine::serve_if_asked().unwrap_or_else(|| {
        let status = work().inspect_err(|why| _ = write_err(&format!("error: {why:#}\n")));
        status.unwrap_or(COULD_NOT_RUN).into()
    })
}

/// Prints the verdict for the seeds that were requested.
fn conclude(request: &Request, job: &SystemJob<'_>, out: &Path, session: &Session) -> Result<u8> {
    let directories = [out.to_owned(), other_results(out)];
    let paths = job.units().iter().flat_map(|unit| directories.iter().map(|it| job.file(it, unit)));
    let paths = Vec::from_iter(paths.filter(|it| it.exists()));
    let mut merged = Merged::read(job.identity.clone(), &paths)?;
    merged.wanted = joined(job.units().to_vec());
    if !job.has_started() && !paths.is_empty() {
        write_err("note: these are existing results for the same revision of your code.\n")?;
    }
    if request.part.is_none() {
        write(&out.join(VERDICT), &redacted_json(&format!("{:#}\n", merged.json())))?;
    }
    let status = output::print(&merged, &request.file, session)?;
    if let Some(part) = &request.part {
        let out = out.display();
        write_err(&format!(
            "  This is part {part}. To combine all parts: splitbrain merge {out}\n"
        ))?;
    }
    Ok(status)
}
