//! Asks the user before someone else's file runs code that no sandbox confines.
//!
//! Anything in a received file can be forged, so nothing in it can show that it is the user's own.
//! Instead, the commands that run code on purpose leave a receipt in the user's cache.

use std::fs;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};

use anyhow::{Result, bail, ensure};
use etcetera::BaseStrategy;
use splitbrain_core::Fingerprint;
use splitbrain_term::text::shown;
use splitbrain_term::write_err;

/// A command's description is cut off here. Its start names the program.
const NAME_LENGTH_MAX: usize = 1_000;

/// Whether the user has agreed in advance to run someone else's code.
#[derive(clap::Args, Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Consent {
    /// Run someone else's code without asking, even if no sandbox confines it
    #[arg(long)]
    pub trust: bool,
}

/// Some code, together with the directory that gives its paths their meaning.
#[derive(Debug)]
pub struct Code {
    directory: PathBuf,
    /// What tells it from other code in that directory, such as a command's words.
    words: Vec<String>,
}

impl Consent {
    /// Returns once the user has agreed. `risk` is a sentence that names the code, and `names` are
    /// its commands or files.
    pub fn ask(self, risk: &str, names: &[String]) -> Result<()> {
        self.ask_with_remedy(risk, names, "repeat the command with --trust")
    }

    /// `remedy` says how to agree without a terminal.
    pub(crate) fn ask_with_remedy(self, risk: &str, names: &[String], remedy: &str) -> Result<()> {
        if self.trust {
            return Ok(());
        }

        let lines = names.iter().map(|name| format!("\n    {}", shown(name, NAME_LENGTH_MAX)));
        let question = format!("{risk}{}", String::from_iter(lines));
        if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
            bail!("{question}\n  If you trust this code, {remedy}.");
        }

        write_err(&format!("warning: {question}\nRun it? [y/N] "))?;
        let mut answer = String::new();
        io::stdin().read_line(&mut answer)?;
        ensure!(["y", "yes"].contains(&&*answer.trim().to_lowercase()), "nothing was run");
        Ok(())
    }
}

impl Code {
    /// A program with its arguments, as started from the current directory.
    pub fn command(words: impl IntoIterator<Item = String>) -> Self {
        Self { directory: ".".into(), words: ["command".into()].into_iter().chain(words).collect() }
    }

    /// The programs of a `system.toml`.
    pub fn system(file: &Path) -> Self {
        let file = fs::canonicalize(file).unwrap_or_else(|_| file.into());
        let words = vec!["system".into(), file.display().to_string()];
        Self { directory: file.with_file_name(""), words }
    }

    /// The exercises in a lab directory.
    pub(crate) fn lab(root: &Path) -> Self {
        Self { directory: root.into(), words: vec!["lab".into()] }
    }

    /// Records that the user has run this code on purpose. If that fails, they are asked later.
    pub fn remember(&self) {
        if let Some((file, text)) = self.receipt().filter(|_| !self.is_known()) {
            _ = fs::create_dir_all(file.with_file_name("")).and_then(|()| fs::write(file, text));
        }
    }

    /// Whether the user has run this code on purpose.
    pub fn is_known(&self) -> bool {
        self.receipt().is_some_and(|(file, text)| fs::read_to_string(file).ok() == Some(text))
    }

    /// The receipt's path and contents. Its name is only a weak hash, so the contents must match.
    fn receipt(&self) -> Option<(PathBuf, String)> {
        let directory = fs::canonicalize(&self.directory).ok()?;
        // Someone else's directory may later be unpacked at the same path.
        let created = fs::metadata(&directory).ok()?.created().ok();
        let text = format!("{directory:?}\n{created:?}\n{:?}\n", self.words);

        let receipts =
            etcetera::choose_base_strategy().ok()?.cache_dir().join("splitbrain/trusted");
        Some((receipts.join(format!("{:016x}", Fingerprint::of(&text).0)), text))
    }
}
