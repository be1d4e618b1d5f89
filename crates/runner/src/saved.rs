//! Reads the files that people hand to a command.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use splitbrain_sim::Recipe;

use crate::error::{Context, Result};

/// The recipe in a file.
///
/// # Errors
/// When the file cannot be read, or is no recipe.
pub fn read_recipe(file: &Path) -> Result<Recipe> {
    Recipe::from_json(&read_text(file)?).context(file.display())
}

/// The text of a file without its byte-order mark, up to the first byte beyond the largest recipe.
pub(crate) fn read_text(file: &Path) -> Result<String> {
    let mut text = Vec::new();
    File::open(file)
        .and_then(|file| file.take(Recipe::BYTES_MAX + 1).read_to_end(&mut text))
        .context(format_args!("{} cannot be read", file.display()))?;
    let text = String::from_utf8(text).context(format_args!("{}: not text", file.display()))?;
    Ok(text.strip_prefix('\u{feff}').map(String::from).unwrap_or(text))
}
