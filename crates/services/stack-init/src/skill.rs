//! `splitbrain init system.toml --skill`: adds the page that teaches a coding agent to use
//! splitbrain.

use std::path::{Path, PathBuf};

use anyhow::Result;
use splitbrain_stack_run::output::write_out;

use crate::files::Changes;
use crate::project::shell::quote;
use crate::prompt::confirm;

/// Where agents look for a project's skills, unless they have a directory of their own.
const SKILLS: &str = ".agents/skills";
const PAGE: &str = include_str!("skill/SKILL.md");

/// Adds the page to `skills`, or else to the usual directory next to `file`.
pub fn add_skill(file: &Path, skills: Option<&Path>) -> Result<u8> {
    let path = page_path(file, skills);
    let mut changes = Changes::default();
    changes.write(&path, PAGE.as_bytes())?;
    changes.commit()?;

    write_out(&format!("Saved the page for coding agents as {}.\n", path.display()))?;
    Ok(0)
}

/// Asks in a terminal, and otherwise names the command.
pub fn offer_skill(file: &Path) -> Result<()> {
    if page_path(file, None).exists() {
        return Ok(());
    }

    match confirm("\nAdd a page that teaches coding agents to use splitbrain? [y/N] ", false)? {
        Some(true) => add_skill(file, None).map(drop),
        Some(false) => Ok(()),
        None => Ok(write_out(&format!(
            "\nTo add a page that teaches coding agents to use splitbrain, run:\n  splitbrain init {} --skill\n",
            quote(&file.to_string_lossy())
        ))?),
    }
}

fn page_path(file: &Path, skills: Option<&Path>) -> PathBuf {
    let skills = skills.map_or_else(|| file.with_file_name(SKILLS), Path::to_path_buf);
    skills.join("splitbrain/SKILL.md")
}
