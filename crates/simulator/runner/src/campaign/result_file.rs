//! Result files: one for each unit of a campaign.
//!
//! Each file has a checksum and is written atomically. Its name says which campaign and seeds it is
//! for, so a directory can be sorted without reading the files. The content depends only on the
//! node, the settings and the seeds.

use std::cmp::Reverse;
use std::fs::{self, File};
use std::io::Write as _;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use splitbrain_core::{Fingerprint, SharedSort};
use splitbrain_sim::Subject;

use super::checksummed::Format;
use super::tally::Tally;
use super::units::is_unit;
use crate::clusters::Clusters;
use crate::error::{Context, Result, bail};

const FORMAT: Format = Format { name: "splitbrain-campaign", version: 1, sorts_keys: false };
/// The verdict of the campaign, in the same folder.
pub const VERDICT: &str = "verdict.json";
/// The folder that `mkfs` makes at the top of a volume.
const LOST_AND_FOUND: &str = "lost+found";

/// Marks the results of a user's own program.
const OWN: &str = "program ";

/// What a campaign tests. Only results of the same campaign can be added.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Campaign {
    pub(super) node: String,
    pub(super) workload: String,
    /// The options that change the clusters.
    pub(super) options: String,
    /// The fingerprint of splitbrain's sources, or [`OWN`] and that of a user's program.
    pub(super) program: String,
}

impl Campaign {
    /// `sources` is the fingerprint of splitbrain's sources, if the node is built in.
    pub(super) fn of(
        subject: &dyn Subject,
        clusters: &Clusters,
        sources: Option<&str>,
    ) -> Result<Self> {
        let program = match sources {
            Some(sources) => sources.into(),
            None => {
                let bytes = std::env::current_exe().and_then(fs::read);
                let bytes = bytes.context("failed to read this program's executable")?;
                format!("{OWN}{:016x}", Fingerprint::of(&bytes).0)
            }
        };
        let (node, workload) = (subject.name().into(), subject.workload().into());
        Ok(Self { node, workload, options: clusters.words(), program })
    }

    /// Whether the node is in a user's own program.
    pub(super) fn is_own(&self) -> bool {
        self.program.starts_with(OWN)
    }

    /// A short name for file names.
    pub(super) fn key(&self) -> String {
        format!("{:016x}", Fingerprint::of(self).0)
    }

    /// The difference between the two campaigns, as text.
    fn difference(&self, other: &Self) -> String {
        let options = |campaign: &Self| match &*campaign.options {
            "" => "no options".to_owned(),
            options => format!("the options {options}"),
        };
        if self.node != other.node {
            format!("the result is for the node {}, not {}", other.node, self.node)
        } else if self.options != other.options {
            format!("the result was produced with {}, not {}", options(other), options(self))
        } else if self.is_own() || other.is_own() {
            "the result was produced by a different build of the program, whose runs may differ"
                .into()
        } else {
            "the result was produced by a different version of splitbrain, whose runs may differ"
                .into()
        }
    }
}

/// The part of a file that is compared.
#[derive(PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Content {
    pub(super) campaign: Campaign,
    pub(super) seeds: Range<u64>,
    /// All seeds of the campaign. They show what is missing.
    pub(super) wanted: Range<u64>,
    pub(super) tally: Tally,
}

impl Content {
    pub(super) fn checksum(&self) -> Result<String> {
        FORMAT.checksum(self)
    }

    /// The text of the file.
    pub(super) fn to_text(&self, elapsed: Duration) -> Result<String> {
        FORMAT.text(self, Some(elapsed))
    }
}

/// A result file, by its name. Files are ordered by their first seed, and larger units come first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Named {
    first: u64,
    end: Reverse<u64>,
    key: String,
    pub(super) path: PathBuf,
}

impl Named {
    /// The file for these seeds in this folder.
    pub(super) fn new(folder: &Path, campaign: &Campaign, seeds: &Range<u64>) -> Self {
        let (Range { start: first, end }, key) = (seeds.clone(), campaign.key());
        let path = folder.join(format!("{first}-{end}-{key}.json"));
        Self { first, end: Reverse(end), key, path }
    }

    fn of(path: PathBuf) -> Option<Self> {
        let name = path.file_name()?.to_str()?.strip_suffix(".json")?;
        let mut parts = name.split('-');
        let (first, end) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
        let key = parts.next().filter(|key| key.len() == 16)?.to_owned();
        let is_ours = parts.next().is_none() && is_unit(&(first..end));
        is_ours.then_some(Self { first, end: Reverse(end), key, path })
    }

    pub(super) fn seeds(&self) -> Range<u64> {
        self.first..self.end.0
    }

    /// Reads the file. Fails if the result belongs to another campaign than `campaign`.
    pub(super) fn read(&self, campaign: Option<&Campaign>) -> Result<Content> {
        let content = self.content().context(self.path.display())?;
        if let Some(campaign) = campaign.filter(|campaign| **campaign != content.campaign) {
            bail!("{}: {}", self.path.display(), campaign.difference(&content.campaign));
        }
        Ok(content)
    }

    fn content(&self) -> Result<Content> {
        let content: Content = FORMAT.verify(FORMAT.parse(File::open(&self.path)?)?)?;
        let is_named = content.seeds == self.seeds() && content.campaign.key() == self.key;
        if !is_named {
            bail!("the file name does not match the result that it contains");
        }
        Ok(content)
    }
}

/// Writes a file in one step, because another process may read it.
///
/// # Errors
/// When the file cannot be written.
#[expect(clippy::disallowed_methods, reason = "two workers must not use the same temporary name")]
pub fn write(path: &Path, text: &str) -> Result<()> {
    // In containers, all workers may have the same process id.
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_nanos());
    let new = path.with_file_name(format!(".{}-{now}.new", std::process::id()));
    let written = File::create(&new).and_then(|mut file| {
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&new, path)
    });
    if written.is_err() {
        let _ = fs::remove_file(&new);
    }
    written.context(format_args!("failed to write {}", path.display()))
}

/// The result files of a folder. Every other file is an error, because it may be a result that was
/// renamed.
pub(super) fn list(folder: &Path) -> Result<Vec<Named>> {
    let mut files = Vec::new();
    for path in result_paths(folder)? {
        match Named::of(path.clone()) {
            Some(file) => files.push(file),
            None => bail!("{} is not a 'splitbrain campaign' result file", path.display()),
        }
    }
    files.shared_sort();
    Ok(files)
}

/// The files in a directory that are expected to be results, sorted by name.
///
/// # Errors
/// When the directory cannot be read, or has a subdirectory.
pub fn result_paths(folder: &Path) -> Result<Vec<PathBuf>> {
    let cannot = format!("failed to read {}", folder.display());
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).context(&cannot)? {
        let path = entry.context(&cannot)?.path();
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        if name.starts_with('.') || name == VERDICT || name == LOST_AND_FOUND {
            continue;
        }
        if path.is_dir() {
            bail!(
                "{} is a directory: if it contains results, pass it as an argument too",
                path.display()
            );
        }
        files.push(path);
    }
    files.shared_sort();
    Ok(files)
}

/// The folder for the second of two different results for the same seeds, which can only come from
/// a queue.
pub fn other_results(out: &Path) -> PathBuf {
    let name = out.file_name().unwrap_or_default().to_string_lossy();
    out.with_file_name(format!("{name}-different"))
}
