//! Finds the statement that a rule leaves blank in a node's source, and the function around it.
//!
//! The sources are formatted by rustfmt, so the indentation shows where a function ends.

use std::ops::Range;

use anyhow::{Context, Result, bail, ensure};
use splitbrain_builder::Sources;

/// A statement such as `let granted = term == self.term;`, whose right side a reader writes.
pub(crate) struct Blank {
    /// The path of the source file, among the node's files.
    pub(crate) file: String,
    /// The text of that file.
    pub(crate) source: String,
    /// The statement from its first word to its semicolon.
    pub(crate) statement: Range<usize>,
    /// Its right side.
    pub(crate) expression: Range<usize>,
    /// The whole lines of the function that contains it.
    pub(crate) function: Range<usize>,
}

impl Blank {
    /// Finds the only line that starts with `head`, such as `let granted =`.
    pub(crate) fn find(sources: &Sources, head: &str) -> Result<Self> {
        ensure!(head.ends_with(" ="), "expected a blank that ends with `=`, such as `let a =`");

        let mut matches = Vec::new();
        for (file, source) in &sources.files {
            let starts = source.match_indices(head).map(|(start, _)| start);
            let whole = starts.filter(|start| is_statement(source, *start, head));
            matches.extend(whole.map(|start| (file, source, start)));
        }
        let [(file, source, start)] = matches[..] else {
            bail!("{} lines of the node start with `{head}`, but there must be one", matches.len());
        };

        let after_head = start + head.len();
        let length = expression_length(&source[after_head..]).context("the blank has no end")?;
        let semicolon = after_head + length;
        let expression_start = semicolon - source[after_head..semicolon].trim_start().len();

        Ok(Self {
            file: file.clone(),
            source: source.clone(),
            statement: start..semicolon + 1,
            expression: expression_start..semicolon,
            function: function_around(source, start).context("the blank is in no function")?,
        })
    }

    /// The node's own right side.
    pub(crate) fn answer(&self) -> &str {
        &self.source[self.expression.clone()]
    }

    /// The statement up to its `=`.
    pub(crate) fn head(&self) -> &str {
        self.source[self.statement.start..self.expression.start].trim_end()
    }
}

fn is_statement(source: &str, start: usize, head: &str) -> bool {
    let starts_line = source[line_start(source, start)..start].trim().is_empty();
    let is_comparison = source[start + head.len()..].starts_with(['=', '>']);

    starts_line && !is_comparison
}

/// The number of bytes before the first semicolon that is outside all brackets.
fn expression_length(text: &str) -> Option<usize> {
    let mut depth = 0_u32;
    for (offset, character) in text.char_indices() {
        match character {
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth = depth.checked_sub(1)?,
            ';' if depth == 0 => return Some(offset),
            _ => {}
        }
    }
    None
}

fn function_around(source: &str, offset: usize) -> Option<Range<usize>> {
    let is_signature = |line: &str| {
        let mut words = line.split_whitespace();
        words.find(|word| !word.starts_with("pub") && *word != "const") == Some("fn")
    };

    let mut start = line_start(source, offset);
    while !is_signature(source[start..].lines().next()?) {
        start = line_start(source, start.checked_sub(1)?);
    }

    let indentation = source[start..].len() - source[start..].trim_start().len();
    let last_line = format!("\n{}}}\n", " ".repeat(indentation));
    let end = offset + source[offset..].find(&last_line)? + last_line.len();
    Some(start..end)
}

fn line_start(source: &str, offset: usize) -> usize {
    source[..offset].rfind('\n').map_or(0, |newline| newline + 1)
}
