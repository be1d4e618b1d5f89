//! The runs that the server shows: those of a folder, and perhaps one from a file.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

use anyhow::{Context, Result, ensure};
use splitbrain_core::SharedSort;
use splitbrain_report::chart::Chart;
use splitbrain_report::trace_file::{self, About, MAGIC};
use splitbrain_run_files::open::{self, Kept};
use splitbrain_search::runs;

use crate::lab::Lab;

/// The beginning of the names of the runs that the user has made here.
pub(crate) const BRANCH: &str = "branch-";
/// The file that says where such a run comes from.
pub(crate) const ORIGIN: &str = "branch.json";

/// The runs that the server shows.
pub(crate) struct Site {
    /// The folder of all runs.
    pub(crate) runs: PathBuf,
    /// A run from a file that the user has named.
    pub(crate) file: Option<PathBuf>,
    /// If that file has a history: the history as a run.
    pub(crate) history: Option<Arc<Kept>>,
    /// The folder from which the scripts are read while somebody works on them.
    pub(crate) scripts: Option<PathBuf>,
    /// The run that was read last: a page asks for many of its events, one after the other.
    pub(crate) last: Mutex<Option<Read>>,
    /// The key that a page needs to change something. Nobody can guess it.
    pub(crate) key: String,
    /// The program that simulates runs: this one.
    pub(crate) program: PathBuf,
    /// The exercises whose nodes can be run.
    pub(crate) lab: Lab,
    /// Held while a run is simulated: one at a time.
    pub(crate) simulating: Mutex<()>,
}

/// A run that was read, with its file and the time of the file.
pub(crate) struct Read {
    file: PathBuf,
    written: Option<SystemTime>,
    run: Arc<Kept>,
}

impl Site {
    pub(crate) fn new(runs: PathBuf) -> Self {
        Self {
            runs,
            file: None,
            history: None,
            scripts: scripts(),
            last: Mutex::new(None),
            key: new_key(),
            program: std::env::current_exe().unwrap_or_default(),
            lab: Lab::NONE,
            simulating: Mutex::new(()),
        }
    }

    /// The folder of a run with this name, if the user has made one here.
    pub(crate) fn branch(&self, name: &str) -> Option<PathBuf> {
        let names = self.branches();
        let name = names.iter().find(|known| *known == name)?;
        Some(self.folder_of_branches().ok()?.join(name.strip_prefix(BRANCH)?))
    }

    /// The names of all runs that the user has made here, oldest first.
    pub(crate) fn branches(&self) -> Vec<String> {
        let entries =
            self.folder_of_branches().ok().and_then(|folder| std::fs::read_dir(folder).ok());
        let entries = entries.into_iter().flatten().filter_map(Result::ok);
        let made = entries.filter(|entry| entry.path().join(ORIGIN).is_file());
        let mut names: Vec<String> = made
            .filter_map(|entry| entry.file_name().into_string().ok())
            .filter(|name| name != runs::LATEST && is_plain(name))
            .map(|name| format!("{BRANCH}{name}"))
            .collect();
        names.shared_sort();
        names
    }

    /// The folder of these runs. Only runs of the current folder are changed: the recipe of another
    /// one may name any program of this machine.
    pub(crate) fn folder_of_branches(&self) -> Result<PathBuf> {
        ensure!(
            self.is_here(),
            "only runs in the current directory can be changed: start 'splitbrain view' in this run's project"
        );
        Ok(self.runs.with_file_name("branches"))
    }

    /// Whether the runs are those of the current folder.
    pub(crate) fn is_here(&self) -> bool {
        self.runs == Path::new(runs::RUNS)
    }

    /// The names of all runs, newest first. They need no escaping in a URL.
    pub(crate) fn names(&self) -> Vec<String> {
        let entries = std::fs::read_dir(&self.runs).into_iter().flatten().filter_map(Result::ok);
        let kept = entries.filter(|entry| has_run(&entry.path()));
        let mut names: Vec<String> =
            kept.filter_map(|entry| entry.file_name().into_string().ok()).collect();
        names.retain(|name| is_plain(name) && name != runs::LATEST && !name.starts_with(BRANCH));
        names.sort_unstable_by(|one, other| other.cmp(one));
        if let Some(name) = self.file_name() {
            names.retain(|known| *known != name);
            names.insert(0, name);
        }
        names
    }

    /// The name of the run from a file.
    pub(crate) fn file_name(&self) -> Option<String> {
        Some(plain(&self.file.as_ref()?.file_name()?.to_string_lossy()))
    }

    /// The folder or the file of the run with this name.
    pub(crate) fn path(&self, name: &str) -> Option<PathBuf> {
        if name.starts_with(BRANCH) {
            return self.branch(name);
        }
        self.names().iter().any(|known| known == name).then(|| self.path_of(name))
    }

    /// The same for a name from the list.
    pub(crate) fn path_of(&self, name: &str) -> PathBuf {
        let file = self.file.clone().filter(|_| self.file_name().is_some_and(|file| file == name));
        file.unwrap_or_else(|| self.runs.join(name))
    }

    /// Reads a run, or returns it again if it was read last.
    pub(crate) fn read(&self, path: &Path) -> Result<Arc<Kept>> {
        if let Some(history) = self.history_in(path) {
            return Ok(Arc::clone(history));
        }
        let file = trace(path)?;
        let written = written(&file);
        let mut last =
            self.last.lock().map_err(|_| anyhow::anyhow!("failed to render the page"))?;
        if let Some(read) = last.as_ref().filter(|it| it.file == file && it.written == written) {
            return Ok(Arc::clone(&read.run));
        }
        // Two long runs need not be in memory at once.
        *last = None;
        let run = Arc::new(Kept::open(path)?);
        *last = Some(Read { file, written, run: Arc::clone(&run) });
        Ok(run)
    }

    fn history_in(&self, path: &Path) -> Option<&Arc<Kept>> {
        self.history.as_ref().filter(|_| self.file.as_deref() == Some(path))
    }

    /// The run as a trace file.
    pub(crate) fn trace_file(&self, path: &Path) -> Result<Vec<u8>> {
        if self.history_in(path).is_none() {
            let bytes = open::bytes(&trace(path)?)?;
            if bytes.starts_with(MAGIC) {
                return Ok(bytes);
            }
        }
        let run = self.read(path)?;
        let mut bytes = Vec::new();
        trace_file::write(&run.about, &run.trace, &mut bytes)?;
        Ok(bytes)
    }

    /// What is known about a run, without reading its events if that is possible.
    pub(crate) fn about(&self, path: &Path) -> Result<About> {
        if let Some(history) = self.history_in(path) {
            return Ok(history.about.clone());
        }

        let mut about = match trace_file::about(File::open(trace(path)?)?) {
            Some(about) => about,
            None if path.is_dir() => open::about_from_verdict(path)?,
            None => self.read(path)?.about.clone(),
        };
        if let (Some(program), Some(workload)) = (&mut about.program, &about.workload) {
            splitbrain_sim::migrate_node_name(program, workload);
        }

        Ok(about)
    }
}

/// A shift has a dashboard, but no trace.
pub(crate) fn has_run(directory: &Path) -> bool {
    open::trace_in(directory).or_else(|| dashboard_file(directory)).is_some()
}

pub(crate) fn dashboard_file(run: &Path) -> Option<PathBuf> {
    Some(run.join("dashboard.json")).filter(|it| it.is_file())
}

/// The time at which a run was written.
pub(crate) fn written(file: &Path) -> Option<SystemTime> {
    file.metadata().and_then(|metadata| metadata.modified()).ok()
}

/// The chart of a run under load. It is drawn from its data, because the picture in a folder from
/// somebody else may contain anything.
pub(crate) fn chart(run: &Path) -> Option<Chart> {
    const BYTES_MAX: u64 = 1 << 20;
    let file = File::open(run.join(runs::CHART)).ok()?.take(BYTES_MAX);
    serde_json::from_reader(std::io::BufReader::new(file)).ok()
}

/// The file with the calls of a `system.toml` run, unless it is a link or too large for a browser.
pub(crate) fn calls(run: &Path) -> Option<PathBuf> {
    const BYTES_MAX: u64 = 256 << 20;
    let file = run.join("calls.json");
    file.symlink_metadata().is_ok_and(|it| it.is_file() && it.len() <= BYTES_MAX).then_some(file)
}

/// The file with the events of the run in this folder, or in this file.
pub(crate) fn trace(path: &Path) -> Result<PathBuf> {
    if path.is_dir() {
        return open::trace_in(path).context("this run no longer exists");
    }
    ensure!(path.is_file(), "this run no longer exists");
    Ok(path.into())
}

/// A text of 32 random digits. It is empty if the system has no random numbers; then no page can
/// change anything.
pub(crate) fn new_key() -> String {
    let mut random = [0; 16];
    let read = File::open("/dev/urandom").and_then(|mut file| file.read_exact(&mut random));
    read.map_or_else(|_| String::new(), |()| hex::encode(random))
}

/// Whether a URL can contain this name as it is.
pub(crate) fn is_plain(name: &str) -> bool {
    name == plain(name)
}

/// The text with a hyphen in place of each letter that a URL would have to escape.
fn plain(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '.' | '_');
    text.chars().map(|c| if is_plain(c) { c } else { '-' }).collect()
}

/// The folder from which a debug build reads the files at each request.
fn scripts() -> Option<PathBuf> {
    let folder = std::env::var_os("SPLITBRAIN_WEB_DIR")?;
    cfg!(debug_assertions).then(|| folder.into())
}
