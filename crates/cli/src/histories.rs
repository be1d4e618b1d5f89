//! `splitbrain check`, `convert` and `view`: what every build of the program can do of them.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use clap::{Args, Command, FromArgMatches};
use splitbrain_course::commands as course;
use splitbrain_run_files::run_formats::{self, RunFormat};
use splitbrain_runner::outputs::{self, Kind};
use splitbrain_search::runs;
use splitbrain_viewer::View;

use crate::lab::LAB;
use crate::options::check::{Check, Convert, To};

/// Grades exercises, or judges recorded histories.
pub(crate) fn check(options: &Check) -> Result<u8> {
    let Check { files, list_models, .. } = options;
    if options.view && files.len() != 1 {
        bail!("--view takes one history file");
    }
    if !list_models && !options.view {
        if options.all || course::are_exercises(files) {
            return course::check(files, options.all, options.json);
        }
        if let Some(error) = course::misspelled(files) {
            return Err(error);
        }
        if files.is_empty() {
            bail!(
                "specify a history file, or an exercise if you are in a lab directory (see \
                 'splitbrain init')"
            );
        }
        if options.out.is_some() && files.len() > 1 {
            bail!("--out takes only one history; check the others separately");
        }
    }
    if let Some(out) = &options.out {
        let inputs = Vec::from_iter(files.iter().map(PathBuf::as_path));
        outputs::check(out, &inputs, Some(Kind::Report))?;
    }
    // Otherwise the user would wait minutes to learn that there is no such file.
    for file in files.iter().filter(|file| cfg!(not(feature = "whole")) && *file != "-") {
        file.metadata().with_context(|| format!("failed to read {}", file.display()))?;
    }
    whole!(crate::check::check(options), ())
}

/// Shows a run, a history or the guide in a browser.
pub(crate) fn view(options: &View) -> Result<u8> {
    let Some((file, port)) = options.history() else {
        return splitbrain_viewer::view(options, LAB);
    };
    let defaults = Check::augment_args(Command::new("check")).try_get_matches_from(["check"])?;
    let defaults = Check::from_arg_matches(&defaults)?;
    check(&Check { files: vec![file], view: true, port: Some(port), ..defaults })
}

/// A run depends on files that it doesn't list, such as its `system.toml`, code and databases.
fn ensure_not_project_file(out: &Path) -> Result<()> {
    const CONVERTED: [&str; 9] = ["edn", "json", "jsonl", "log", "md", "mmd", "sbt", "svg", "txt"];

    let has_contents = out.metadata().is_ok_and(|file| file.is_file() && file.len() > 0);
    let is_converted = out.extension().is_some_and(|own| CONVERTED.iter().any(|it| own == *it));
    if has_contents && !is_converted && !out.starts_with("/dev") {
        bail!(
            "{} already exists and is not a converted file\n  Choose another path for the output.",
            out.display()
        );
    }
    Ok(())
}

/// Writes a run or a history in another format.
pub(crate) fn convert(options: &Convert) -> Result<u8> {
    let out = options.out.as_deref();
    if let Some(out) = out {
        let run = runs::find(runs::RUNS.as_ref(), &options.file.to_string_lossy());
        // An attachment is read from beside the file that names its run.
        let attachment = match options.to {
            To::Attachment(it) => Some(options.file.with_file_name(it.file_name())),
            _ => None,
        };
        let inputs = [Some(&*options.file), run.as_deref().ok(), attachment.as_deref()];
        outputs::check(out, &Vec::from_iter(inputs.into_iter().flatten()), None)?;
        ensure_not_project_file(out)?;
    }

    match options.to {
        To::Attachment(attachment) => run_formats::export(&options.file, attachment, out),
        To::Run(to) => run_formats::convert(&options.file, to, out),
        To::History("jsonl") if run_formats::is_trace(&options.file) => {
            run_formats::convert(&options.file, RunFormat::Events, out)
        }
        To::History(to) => whole!(crate::check::convert::convert(options, to), to),
    }
}
