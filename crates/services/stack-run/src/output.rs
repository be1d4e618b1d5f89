//! The one exit for everything that the `system.toml` commands print or save.
//!
//! Reports are redacted before they are formatted. This module makes sure of it: once a secret has
//! been registered, no text leaves with it, whichever feature produced that text. `cargo xtask
//! tidy` rejects other ways of printing or writing a file.
//!
//! The secrets are global, like the streams that they are kept out of. They never affect a run.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::{Duration, Instant};
use std::{env, fs, io};

use anyhow::anyhow;
use serde::Serialize;
use serde_json::Value;
use splitbrain_stack_model::messages::http::{json_scalar, map_json_scalars};
use splitbrain_stack_model::text::secrets::Secrets;
use splitbrain_term::CLEAR_LINE;
use splitbrain_term::text::shown;

static SECRETS: LazyLock<RwLock<Secrets>> = LazyLock::new(RwLock::default);
static STATUS: Mutex<Status> = Mutex::new(Status { is_on_screen: false, last_output: None });

const SILENCE_MAX: Duration = Duration::from_secs(8);
/// A status line that wraps could not be redrawn.
const COLUMNS: usize = 79;

struct Status {
    is_on_screen: bool,
    last_output: Option<Instant>,
}

/// Keeps secrets out of all later output. One that is also part of the path to `system.toml` is
/// left to the reports, because saved runs and suggested commands need that path.
pub fn conceal(secrets: &Secrets, system_file: &Path) {
    let path = system_file.canonicalize().unwrap_or_else(|_| system_file.into());
    let secrets = secrets.unmistakable(&path.to_string_lossy());
    SECRETS.write().unwrap_or_else(PoisonError::into_inner).extend(&secrets);
}

pub fn redacted(text: &str) -> String {
    let mut text = text.to_owned();
    SECRETS.read().unwrap_or_else(PoisonError::into_inner).hide_known(&mut text);
    text
}

/// Redacts the strings in a JSON document, which stays valid.
pub fn redacted_json(json: &str) -> String {
    if redacted(json) == json {
        return json.into();
    }
    let with_values = map_json_scalars(json, &mut |_, literal| {
        let text = Some(json_scalar(literal)).filter(|_| literal.starts_with('"'))?;
        let hidden = redacted(&text);
        (hidden != text).then(|| Value::from(hidden).to_string())
    });
    // What remains is in a key or a number.
    let with_keys = redacted(&with_values);
    if serde_json::from_str::<Value>(&with_keys).is_ok() { with_keys } else { with_values }
}

/// For an error that the caller will print.
pub fn redacted_error(error: anyhow::Error) -> anyhow::Error {
    let message = format!("{error:#}");
    let safe = for_terminal(&message);
    if safe == message { error } else { anyhow!(safe) }
}

/// Says what is taking so long. A terminal gets one line that is redrawn, and a log gets a new line
/// whenever it has been silent for a while.
pub fn show_status(text: &str, elapsed: Duration, is_terminal: bool) {
    let mut status = STATUS.lock().unwrap_or_else(PoisonError::into_inner);
    let line = format!("[{}:{:02}] {text}", elapsed.as_secs() / 60, elapsed.as_secs() % 60);

    if is_terminal {
        status.is_on_screen = true;
        _ = splitbrain_term::write_err(&format!(
            "{CLEAR_LINE}{}",
            shown(&redacted(&line), COLUMNS)
        ));
    } else if status.last_output.map_or(elapsed, |time| time.elapsed()) >= SILENCE_MAX {
        status.last_output = Some(Instant::now());
        _ = splitbrain_term::write_err(&for_terminal(&format!("{line}\n")));
    }
}

pub fn clear_status() {
    let mut status = STATUS.lock().unwrap_or_else(PoisonError::into_inner);
    if std::mem::take(&mut status.is_on_screen) {
        _ = splitbrain_term::write_err(CLEAR_LINE);
    }
}

/// Keeps the status away until the guard is dropped.
fn begin_output() -> MutexGuard<'static, Status> {
    let mut status = STATUS.lock().unwrap_or_else(PoisonError::into_inner);
    if std::mem::take(&mut status.is_on_screen) {
        _ = splitbrain_term::write_err(CLEAR_LINE);
    }
    status.last_output = Some(Instant::now());
    status
}

pub fn write_out(text: &str) -> io::Result<()> {
    let _status = begin_output();
    splitbrain_term::write_out(&for_terminal(text))
}

pub fn write_err(text: &str) -> io::Result<()> {
    let _status = begin_output();
    splitbrain_term::write_err(&for_terminal(text))
}

/// Prints a JSON document, followed by a newline.
pub fn write_json_out(json: &str) -> io::Result<()> {
    let _status = begin_output();
    splitbrain_term::write_out(&(redacted_json(json).replace("##[", "##\\u005b") + "\n"))
}

/// Prints workflow commands for GitHub Actions, whose arguments must already be escaped.
pub fn write_workflow_commands(commands: &str) -> io::Result<()> {
    splitbrain_term::write_out(&redacted(commands))
}

/// Creates a directory with its parents. If one of them is `.splitbrain`, Git is told to ignore it.
pub fn create_directory(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)?;
    splitbrain_runner::ignore_in_git(path);
    Ok(())
}

/// Keeps other users out of a directory. Redaction leaves the user's rows and source code in a run.
pub fn make_private(directory: &Path) {
    // A file system without Unix permissions, such as a shared folder in a VM, may refuse.
    _ = fs::set_permissions(directory, fs::Permissions::from_mode(0o700));
}

pub fn write_file(path: &Path, text: &str) -> io::Result<()> {
    fs::write(path, redacted(text))
}

/// Writes a JSON document that is already formatted.
pub fn write_json_text(path: &Path, json: &str) -> io::Result<()> {
    fs::write(path, redacted_json(json))
}

pub fn write_json(path: &Path, value: &impl Serialize) -> io::Result<()> {
    write_json_text(path, &(serde_json::to_string_pretty(value)? + "\n"))
}

pub fn is_github_actions() -> bool {
    env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true")
}

fn for_terminal(text: &str) -> String {
    let text = redacted(text);
    if is_github_actions() { without_workflow_commands(&text) } else { text }
}

/// The runner obeys a line that starts with `::`, even after spaces, or that contains `##[`.
fn without_workflow_commands(text: &str) -> String {
    let escape = |line: &str| match line.trim_start().starts_with("::") {
        true => line.replacen("::", "\\::", 1),
        false => line.into(),
    };
    text.split_inclusive(['\n', '\r']).map(escape).collect::<String>().replace("##[", "##\\[")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_stays_valid_when_it_is_redacted() {
        let mut secrets = Secrets::default();
        for value in ["Zq\"81/kd", "918273645", "test", "my-Project7"] {
            secrets.declare(value);
        }
        conceal(&secrets, Path::new("my-Project7/system.toml"));
        let json = r#"{"a": "Zq%2281%2Fkd", "b": 918273645, "c": "test my-Project7 918273645"}"#;
        let expected = r#"{"a": "***", "b": 918273645, "c": "test my-Project7 ***"}"#;
        assert_eq!(redacted_json(json), expected);
        assert_eq!(redacted_json(r#"{"/Zq\"81/kd": 1}"#), r#"{"/***": 1}"#);
    }

    #[test]
    fn a_line_cannot_become_a_workflow_command() {
        let text = "  ::add-mask::a\nb ##[error]c\r::d::\ne::f";
        let expected = "  \\::add-mask::a\nb ##\\[error]c\r\\::d::\ne::f";
        assert_eq!(without_workflow_commands(text), expected);
    }
}
