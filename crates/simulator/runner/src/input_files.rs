//! Reads the files that people hand to a command.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use serde::de::IgnoredAny;
use splitbrain_search::comparison::Baseline;
use splitbrain_sim::{Recipe, RecipeError};
use splitbrain_text_file::decode;

use crate::error::{Context, Result, bail};

/// The recipe in a file.
///
/// # Errors
/// When the file cannot be read, or is no recipe.
pub fn read_recipe(file: &Path) -> Result<Recipe> {
    let text = read_text(file)?;
    let read = Recipe::from_json(&text);

    // The rest of a file may be what tells its format, so a part of one is not guessed at.
    if matches!(read, Err(RecipeError::Syntax { .. }))
        && let Some(why) = truncation(&text)
    {
        bail!("{}: the file is truncated: {why}", file.display());
    }

    match read {
        Err(_) if is_history(&text) => Err(HISTORY).context(file.display()),
        read => read.context(file.display()),
    }
}

/// Returns the error if the text ends in the middle of its first JSON object.
fn truncation(text: &str) -> Option<serde_json::Error> {
    let error = serde_json::from_str::<IgnoredAny>(text).err()?;
    (error.is_eof() && text.trim_start().starts_with('{')).then_some(error)
}

/// The baseline in a file; `-` is the standard input.
///
/// # Errors
/// When the file cannot be read, or is no baseline.
pub fn read_baseline(file: &Path) -> Result<Baseline> {
    let text = match file.to_str() {
        Some("-") => read_limited(std::io::stdin(), file)?,
        _ => read_text(file)?,
    };
    if text.len() as u64 > Recipe::BYTES_MAX {
        bail!("{}: a baseline must be at most {} MiB", file.display(), Recipe::BYTES_MAX >> 20);
    }
    Baseline::from_json(&text).context(file.display())
}

/// The error for a history in the place of a run or a recipe.
pub const HISTORY: &str = "this file is a client history, so it has no node events. Use 'splitbrain check FILE --out \
     verdict.html' to check it and write a report";

/// Whether a text that is no run and no recipe seems to be a history.
pub fn is_history(text: &str) -> bool {
    /// A log may have this many bytes before its first request.
    const PREAMBLE: usize = 4 << 20;
    let head = String::from_utf8_lossy(&text.as_bytes()[..text.len().min(PREAMBLE)]);
    let marks = [":invoke", "\"invoke\"", "\"splitbrain-history\"", "\"Call\"", "\"call"];
    let is_ours =
        ["\"splitbrain-trace\"", "\"splitbrain-recipe\""].iter().any(|it| head.contains(it));
    !is_ours && marks.iter().any(|mark| head.contains(mark))
}

/// The text of a file, up to the first byte beyond the largest recipe.
///
/// # Errors
/// When the file cannot be read, or is no text.
pub fn read_text(file: &Path) -> Result<String> {
    let opened = File::open(file).context(format_args!("failed to read {}", file.display()))?;
    read_limited(opened, file)
}

fn read_limited(from: impl Read, file: &Path) -> Result<String> {
    let mut bytes = Vec::new();
    from.take(Recipe::BYTES_MAX + 1)
        .read_to_end(&mut bytes)
        .context(format_args!("failed to read {}", file.display()))?;

    decode(bytes).context(format_args!("{}: not a text file", file.display()))
}
