//! The rule that no output replaces an input.
//!
//! A command that knows all of its inputs compares them with its output. One that does not, such as
//! a test whose programs may read any file, only replaces an earlier output of the same kind.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use crate::error::{Result, bail};

/// How much of a file is read to recognize its kind.
const START_BYTES: u64 = 4096;
/// What the start of one of splitbrain's own pages or drawings contains.
const REPORT_MARKS: [&str; 2] =
    ["default-src 'none'; style-src 'unsafe-inline'\">", "class=\"sb\""];

/// A kind of output that can be recognized by its start.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    /// A JUnit XML report.
    Junit,
    /// An HTML page or an SVG image.
    Report,
    /// The measurements of `compare --save`.
    Baseline,
    /// A compiled program.
    Executable,
}

impl Kind {
    const fn name(self) -> &'static str {
        match self {
            Self::Junit => "a JUnit report",
            Self::Report => "an earlier report",
            Self::Baseline => "a baseline",
            Self::Executable => "a compiled program",
        }
    }

    fn matches(self, start: &[u8]) -> bool {
        const ELF: &[u8] = b"\x7fELF";
        const MACH_O: &[u8] = b"\xcf\xfa\xed\xfe";

        let text = String::from_utf8_lossy(start);
        let is_markup = text.trim_start().starts_with('<');
        match self {
            Self::Junit => is_markup && text.contains("<testsuite"),
            Self::Report => is_markup && REPORT_MARKS.iter().any(|mark| text.contains(mark)),
            Self::Baseline => text.contains("splitbrain-baseline"),
            Self::Executable => start.starts_with(ELF) || start.starts_with(MACH_O),
        }
    }
}

/// Checks that writing to `output` destroys none of the `inputs`, under any of their names. A
/// directory stands for the files in it, and `-` for standard input. With a `kind`, an existing
/// file must also be of that kind.
///
/// # Errors
/// When the output must not be written.
pub fn check(output: &Path, inputs: &[&Path], kind: Option<Kind>) -> Result<()> {
    // Writing to a pipe, a terminal or an empty file loses nothing.
    if !fs::metadata(output).is_ok_and(|file| file.is_file() && file.len() > 0) {
        return Ok(());
    }

    let name = output.display();
    if inputs.iter().flat_map(|input| files_of(input)).any(|input| is_same(&input, output)) {
        bail!("{name} is an input of this command\n  Choose another path for the output.");
    }

    // The shell has opened such a file for this command's output.
    let is_stream = ["/dev/stdout", "/dev/stderr"].iter().any(|it| is_same(it.as_ref(), output));
    let Some(kind) = kind.filter(|_| !is_stream) else { return Ok(()) };

    let mut start = Vec::new();
    let read = File::open(output).and_then(|file| file.take(START_BYTES).read_to_end(&mut start));
    if read.is_err() || !kind.matches(&start) {
        bail!(
            "{name} already exists and is not {}\n  Choose another path for the output.",
            kind.name()
        );
    }
    Ok(())
}

fn files_of(input: &Path) -> Vec<PathBuf> {
    match fs::read_dir(input) {
        Ok(entries) => entries.flatten().map(|entry| entry.path()).collect(),
        Err(_) if input == Path::new("-") => vec!["/dev/stdin".into()],
        Err(_) => vec![input.into()],
    }
}

fn is_same(one: &Path, other: &Path) -> bool {
    identity(one).is_some_and(|it| Some(it) == identity(other))
}

#[cfg(unix)]
fn identity(path: &Path) -> Option<(u64, u64)> {
    use std::os::unix::fs::MetadataExt as _;

    fs::metadata(path).ok().map(|file| (file.dev(), file.ino()))
}

#[cfg(not(unix))]
fn identity(path: &Path) -> Option<PathBuf> {
    fs::canonicalize(path).ok()
}
