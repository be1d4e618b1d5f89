//! Parses the Markdown notes that the scaling game saves.
//!
//! Only the design code, the game's model and the reasoning are read. The note's tables are
//! ignored, because anyone can edit them.

use anyhow::{Result, bail};
use splitbrain_scaling::MODEL_VERSION;

use crate::commands::lab::placeholders;
use crate::commands::portfolio::design_notes;

/// The notes' directory in a lab.
pub(super) const DIRECTORY: &str = "designs";

/// What the portfolio takes from a saved design.
#[derive(PartialEq, Eq, Debug)]
pub struct DesignNote {
    pub(super) code: String,
    /// Whether an earlier model of the game saved it.
    pub(super) is_outdated: bool,
    /// Markdown without HTML or placeholders, whose links are relative to the lab. It may be empty.
    pub(super) reasoning: String,
}

impl DesignNote {
    /// Parses a note in UTF-8, or in UTF-16 with a byte order mark.
    pub fn parse(bytes: Vec<u8>) -> Result<Self> {
        let text = splitbrain_text_file::decode(bytes)?;
        if text.contains('\0') {
            bail!("its text encoding is not supported; save it as UTF-8");
        }
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        let mut lines = text.lines();
        let Some(code) = lines.find_map(design_code) else {
            bail!("it has no 'Design code:' line; save it again, or move it out of {DIRECTORY}/");
        };
        let mut model = None;
        loop {
            match lines.next() {
                None => bail!("it has no '## Reasoning' heading after its design code"),
                Some(line) if is_reasoning_heading(line) => break,
                Some(line) if design_code(line).is_some_and(|other| other != code) => {
                    bail!("it has two different design codes; give each design its own file");
                }
                Some(line) => model = model.or_else(|| model_of(line)),
            }
        }
        let rest = placeholders::remove(&Vec::from_iter(lines).join("\n"), "");

        // The first model didn't name its version.
        let is_outdated = model.is_none_or(|model| model < MODEL_VERSION);
        Ok(Self {
            code,
            is_outdated,
            reasoning: design_notes::moved(&rest, 0..rest.len(), DIRECTORY),
        })
    }
}

fn design_code(line: &str) -> Option<String> {
    let (label, code) = line.split_once(':')?;
    let code = code.split('`').nth(1).unwrap_or(code);
    unadorned(label).eq_ignore_ascii_case("design code").then(|| unadorned(code).to_lowercase())
}

fn model_of(line: &str) -> Option<u32> {
    let (label, version) = line.split_once(':')?;
    let is_model = unadorned(label).eq_ignore_ascii_case("game model");
    unadorned(version).parse().ok().filter(|_| is_model)
}

fn is_reasoning_heading(line: &str) -> bool {
    line.trim_start().starts_with('#') && unadorned(line).to_lowercase().ends_with("reasoning")
}

fn unadorned(text: &str) -> &str {
    text.trim_matches(|it: char| it.is_whitespace() || "#*_:".contains(it))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOTE: &str = "# Café\n\nDesign code: `v1/launch/cores=4`\n\n## Reasoning\n\nOne.\nTwo.\n";

    fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(unit).collect()
    }

    #[test]
    fn editors_do_not_change_the_result() {
        let with_mark = format!("\u{feff}{NOTE}");
        for bytes in [
            NOTE.into(),
            utf16(&with_mark, u16::to_le_bytes),
            utf16(&with_mark, u16::to_be_bytes),
            with_mark.into(),
            NOTE.replace('\n', "\r\n").into(),
            NOTE.replace('\n', "\r").into(),
            NOTE.to_uppercase().replace("ONE.\nTWO", "One.\nTwo").into(),
            NOTE.replace("Design code:", "**Design code:**").into(),
            NOTE.replace('`', "").into(),
            format!("---\ntitle: `x`\n---\n# Reasoning\nA preamble.\n{NOTE}").into(),
        ] {
            let DesignNote { code, reasoning, .. } = DesignNote::parse(bytes).unwrap();
            assert_eq!([code, reasoning], ["v1/launch/cores=4", "One.\nTwo."]);
        }
    }

    #[test]
    fn errors_name_their_cause() {
        for (bytes, cause) in [
            (Vec::new(), "no 'Design code:' line"),
            (b"Caf\xe9".into(), "neither UTF-8 nor UTF-16"),
            (utf16("Design code:", u16::to_le_bytes), "save it as UTF-8"),
            (NOTE.replace("Reasoning", "Why").into(), "no '## Reasoning' heading"),
            (format!("Design code: v1/chat/\n{NOTE}").into(), "two different design codes"),
        ] {
            let error = DesignNote::parse(bytes).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
