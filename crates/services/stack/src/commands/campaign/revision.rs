//! Identifies the version of the user's code, so that a campaign never reuses results for another.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::Command;

use splitbrain_core::Fingerprint;
use splitbrain_runner::campaign::SYSTEM_PREFIX;
use splitbrain_stack_model::config::tree::files_under;
use splitbrain_stack_model::config::{Program, System};

/// Logs and temporary files, which appear next to the code and differ for each worker.
const LOG_EXTENSIONS: [&str; 5] = ["err", "log", "new", "out", "pyc"];
/// Only the JSON of a campaign's verdict has this key.
const IN_VERDICT: &str = "\"seeds_missing\"";
const CHUNK_BYTES: u64 = 1 << 20;

/// The current commit, followed by a hash of what it does not cover: uncommitted changes, untracked
/// files, and the images that are not built from the project.
pub(super) fn of(system: &System) -> String {
    let directory = &system.directory;
    let checkout = Checkout::of(directory);
    let (commit, mut changes, untracked) = match checkout {
        Some(Checkout { commit, patch, untracked }) => (Some(commit), patch, untracked),
        None => (None, String::new(), files_under(directory)),
    };

    for file in &untracked {
        if let Some(contents) = fingerprint(file) {
            let name = file.strip_prefix(directory).unwrap_or(file).display();
            changes += &format!("{name} {contents:x}\n");
        }
    }

    let images = system.programs.iter().flat_map(Program::containers).map(|it| &it.image);
    let pulled = images.filter(|image| image.context.is_none()).map(|image| image.id.as_str());
    changes.extend(BTreeSet::from_iter(pulled));

    let changes = (!changes.is_empty()).then(|| format!("{:016x}", Fingerprint::of(&changes).0));
    Vec::from_iter(commit.into_iter().chain(changes)).join("+")
}

struct Checkout {
    commit: String,
    patch: String,
    untracked: Vec<PathBuf>,
}

impl Checkout {
    /// Returns `None` if Git knows nothing about the directory.
    fn of(directory: &Path) -> Option<Self> {
        let git = |args: &[&str]| {
            let output = Command::new("git").current_dir(directory).args(args).output().ok()?;
            output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
        };

        // The directory may be an ignored one in some other project.
        git(&["ls-files"]).filter(|tracked| !tracked.is_empty())?;

        let untracked = git(&["ls-files", "--others", "--exclude-standard", "-z", ":/"])?;
        Some(Self {
            commit: git(&["rev-parse", "HEAD"])?.get(..12)?.to_owned(),
            patch: git(&["diff-index", "--patch", "--full-index", "HEAD", "--"])?,
            untracked: untracked.split_terminator('\0').map(|it| directory.join(it)).collect(),
        })
    }
}

/// Returns `None` for the output of a campaign, which is still empty while that starts.
fn fingerprint(path: &Path) -> Option<u64> {
    let name = path.file_name()?.to_string_lossy();
    let is_result = name.starts_with(SYSTEM_PREFIX) && name.ends_with(".json");
    let is_saved_run = path.iter().any(|directory| directory == ".splitbrain");
    let is_log = path.extension().is_some_and(|it| LOG_EXTENSIONS.iter().any(|log| it == *log));
    if is_result || is_saved_run || is_log || !path.is_file() {
        return None;
    }

    let mut file = File::open(path).ok()?;
    let mut total = None;
    loop {
        let mut chunk = Vec::new();
        file.by_ref().take(CHUNK_BYTES).read_to_end(&mut chunk).ok()?;

        let has = |text: &str| String::from_utf8_lossy(&chunk).contains(text);
        let is_verdict = chunk.starts_with(b"{") && has(IN_VERDICT);
        let is_junit = chunk.starts_with(b"<") && has("<testsuite");
        if chunk.is_empty() || is_verdict || is_junit {
            return total;
        }
        total = Some(Fingerprint::of(&(total, chunk)).0);
    }
}
