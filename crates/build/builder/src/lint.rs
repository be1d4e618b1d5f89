//! Lints the files that cargo does not see: the modules in `nodes/`, and the exercises.

use std::fs;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::cache;
use crate::library::Library;
use crate::program::Program;
use crate::workspace;

impl Program {
    /// Checks the program with clippy, and with the lints of the workspace.
    ///
    /// # Errors
    /// When clippy has a warning, or this is no checkout.
    pub fn lint(&self, library: &Library) -> Result<()> {
        let checkout = workspace::checkout().context("linting requires a splitbrain checkout")?;
        let folder = cache::temporary(&checkout.target.join("tmp").join(&self.label))?;
        let mut clippy = Command::new("clippy-driver");
        self.prepare(&mut clippy, library, folder.path())?;
        clippy.env("CLIPPY_CONF_DIR", &checkout.root).args(["--emit=metadata", "-Dwarnings"]);
        let manifest: toml::Table =
            fs::read_to_string(checkout.root.join("Cargo.toml"))?.parse()?;
        for (tool, prefix) in [("rust", ""), ("clippy", "clippy::")] {
            let lints = manifest["workspace"]["lints"][tool].as_table().context("no lints")?;
            clippy.args(lints.keys().map(|lint| format!("-W{prefix}{lint}")));
        }
        // A program has no public interface.
        clippy.args(["-Amissing_docs", "-Aunreachable_pub"]);
        // An exercise has one arm for each rule of its text, and takes what a message has brought.
        clippy.args(["-Aclippy::match_same_arms", "-Aclippy::needless_pass_by_value"]);
        let output = clippy.output().context("failed to start clippy-driver")?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }
}
