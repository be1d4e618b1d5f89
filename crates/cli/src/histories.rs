//! `splitbrain check` and `splitbrain convert`: what every build of the program can do of them.

use anyhow::{Context, Result, bail};
use splitbrain_course::commands as course;
use splitbrain_formats::run_formats::{self, RunFormat};

use crate::options::check::{Check, Convert, To};

/// Grades exercises, or judges recorded histories.
pub(crate) fn check(options: &Check) -> Result<u8> {
    let Check { files, list_models, .. } = options;
    if !list_models {
        if options.all || course::are_exercises(files) {
            return course::check(files, options.all, options.json);
        }
        if let Some(error) = course::misspelled(files) {
            return Err(error);
        }
        if files.is_empty() {
            bail!(
                "name a history file; in a lab folder ('splitbrain init'), you can also name exercises"
            );
        }
        if options.out.is_some() && files.len() > 1 {
            bail!("--out takes only one history: check the others in separate runs");
        }
    }
    // Otherwise the user would wait minutes to learn that there is no such file.
    for file in files.iter().filter(|file| cfg!(not(feature = "whole")) && *file != "-") {
        file.metadata().with_context(|| format!("{} cannot be read", file.display()))?;
    }
    whole!(crate::check::check(options), ())
}

/// Writes a run or a history in another format.
pub(crate) fn convert(options: &Convert) -> Result<u8> {
    let out = options.out.as_deref();
    match options.to {
        To::Run(to) => run_formats::convert(&options.file, to, out),
        To::History("jsonl") if run_formats::is_trace(&options.file) => {
            run_formats::convert(&options.file, RunFormat::Events, out)
        }
        To::History(to) => whole!(crate::check::convert::convert(options, to), to),
    }
}
