//! Generates the glossary's backlinks.

use std::collections::BTreeMap;

use anyhow::{Context, Result};

use super::links::{Chapters, GLOSSARY};
use crate::manual::anchor;

/// The glossary, with a link from each term to the chapter that introduces it.
pub(super) fn with_backlinks(texts: &BTreeMap<String, String>) -> Result<String> {
    let chapters = Chapters::read(texts);
    let mut sections = texts.get(GLOSSARY).context("the glossary is missing")?.split("\n### ");
    let mut out = sections.next().unwrap_or_default().to_owned();
    for section in sections {
        let (term, meaning) = section.split_once('\n').context("a term has a meaning")?;
        let meaning = meaning.split_once("\n*Introduced in ").map_or(meaning, |(text, _)| text);
        out += &format!("\n### {term}\n\n{}\n", meaning.trim());
        let first = chapters.introductions().find(|(_, _, name)| *name == anchor(term));
        if let Some((page, _, _)) = first {
            out += &format!("\n*Introduced in [{}]({page}).*\n", chapters.title(page));
        }
    }
    Ok(out)
}
