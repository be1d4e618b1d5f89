//! Prints a verdict, and saves its run.

use std::path::{Path, PathBuf};

use anyhow::Result;
use splitbrain_search::Session;
use splitbrain_stack_run::output::{
    is_github_actions, write_err, write_json_out, write_out, write_workflow_commands,
};
use splitbrain_stack_run::record::logs::LogFiles;

use crate::report::{self, COLUMNS, Screen, Verdict, run_number};

/// Saves the verdict's run, and returns its directory.
pub(crate) fn save(
    verdict: &Verdict<'_>,
    setup_logs: &LogFiles,
    session: &Session,
) -> Option<PathBuf> {
    save_in(None, verdict, setup_logs, session)
}

/// Like `save`, but replaces the run in `earlier` if there is one.
pub(crate) fn save_in(
    earlier: Option<PathBuf>,
    verdict: &Verdict<'_>,
    setup_logs: &LogFiles,
    session: &Session,
) -> Option<PathBuf> {
    let result = verdict.result.as_ref()?;
    let name = verdict.system.directory.file_name().unwrap_or_default().to_string_lossy();
    let setup_logs = setup_logs.iter().map(|(name, text)| (format!("{name}.setup"), text.clone()));
    let setup_logs = setup_logs.collect();
    let fill = |directory: &Path| {
        report::save(directory, verdict, result)?;
        report::save_logs(&directory.join("logs"), &setup_logs)
    };
    earlier
        .filter(|directory| fill(directory).is_ok())
        .or_else(|| report::new_run(&session.runs, &name, fill))
}

/// The width of the terminal, or `COLUMNS` if that is set.
pub(crate) fn terminal_width() -> Option<usize> {
    splitbrain_term::terminal_columns().map(|columns| columns.clamp(60, 400))
}

pub(crate) fn print(verdict: &Verdict<'_>, run: Option<&Path>, session: &Session) -> Result<u8> {
    let columns = terminal_width().unwrap_or(COLUMNS);
    let style = session.style;
    let is_brief = verdict.is_brief;
    let screen = Screen { verdict, run: run.and_then(run_number), style, columns, is_brief }.text();
    if session.json {
        let mut json = verdict.json();
        json["story"] = report::timeline_lines(verdict).into();
        json["run"] = run.map(|path| path.display().to_string()).into();
        json["next"] = verdict.next_json(run);
        json["without_faults"] = verdict.costs.clone();
        write_err(&screen)?;
        write_json_out(&format!("{json:#}"))?;
    } else {
        write_out(&screen)?;
        if is_github_actions()
            && let Some(workspace) = std::env::var_os("GITHUB_WORKSPACE")
        {
            write_workflow_commands(&report::annotations(verdict, workspace.as_ref()))?;
        }
    }
    Ok(verdict.validity().exit_status())
}
