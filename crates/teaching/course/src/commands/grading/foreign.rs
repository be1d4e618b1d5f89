//! Exercises of another person: `grade` and `verify` build and run them apart from everything else.
//!
//! PROBLEM     Their code is compiled and run on this machine, and its results are printed here.
//! IDEA        The exercises are copied into a lab folder of our own, with our build instructions.
//!             What is started there is confined to that folder: see sandbox.rs.
//! RULES       No link in a folder of another person is followed: it may lead to a file of the
//!             person who grades. Whatever their program writes is read like any other input, with
//!             a limit on its size, and printed without control characters.
//! CAVEATS     Their program judges itself. A report that contradicts itself is refused, but a
//!             program can also write a consistent one: see docs/course/grading.md.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use splitbrain_builder::process::MEMORY_MAX;
use splitbrain_builder::workspace;
use splitbrain_core::caught;
use splitbrain_run_files::open::Kept;
use splitbrain_search::grade::{Exercise, Graded, Medal, Standing};
use splitbrain_search::runs;
use splitbrain_sim::measures::Reading;
use splitbrain_term::text::shown;
use splitbrain_term::write_err;
use tempfile::TempDir;
use walkdir::WalkDir;

use super::sandbox::{Confinement, Rights};
use crate::commands::lab::snapshot::{Links, Snapshot};
use crate::commands::lab::trust::Consent;
use crate::commands::lab::{Lab, manifest, paths};
use crate::folder::Folder;
use crate::project::STORE;

/// The exercises of another person.
pub(crate) struct Foreign {
    /// A lab folder of our own, with a copy of the exercises.
    pub(crate) lab: Lab,
    /// Deletes that lab when it is dropped.
    _directory: TempDir,
    /// The folder that gets the failing runs, if they are kept.
    runs: Option<PathBuf>,
    /// The folder of the compiler.
    toolchain: PathBuf,
    confinement: Confinement,
}

/// The maximum time for one exercise, and for its compilation. Our own solutions need a minute at
/// most.
pub(crate) const TIME: Duration = Duration::from_secs(15 * 60);
/// The maximum size of a text that is read from another person, in bytes.
const TEXT_MAX: u64 = 16 << 20;
/// The maximum size of a lab folder, in bytes.
const FOLDER_MAX: u64 = 256 << 20;
/// The maximum memory of the compiler, in bytes.
const COMPILER_MEMORY_MAX: u64 = 8 << 30;

impl Foreign {
    /// Makes a lab folder, which `fill` fills with exercises. Their failing runs go to `runs`.
    fn new(runs: Option<PathBuf>, fill: impl FnOnce(&Path) -> Result<()>) -> Result<Self> {
        let workspace = workspace::program()?;
        let toolchain = workspace.toolchain()?;

        fs::create_dir_all(&workspace.target)?;
        let directory = TempDir::with_prefix_in("foreign-", &workspace.target)?;
        fill(directory.path())?;

        let lab = Lab::create(directory.path())?;
        Ok(Self { lab, _directory: directory, runs, toolchain, confinement: Confinement::find() })
    }

    /// A copy of a lab folder, with all that is needed to build these exercises and steps. Their
    /// failing runs go to `runs`.
    pub(crate) fn copy_of(
        theirs: &Path,
        folders: &[&Folder],
        runs: Option<PathBuf>,
    ) -> Result<Self> {
        let mut programs = folders.to_vec();
        programs.dedup_by_key(|folder| paths::program(folder));
        let foreign = Self::new(runs, |ours| {
            let mut room = FOLDER_MAX;
            for path in needed(theirs, &programs)? {
                fs::create_dir_all(ours.join(&path).parent().unwrap_or(ours))?;
                copy(&theirs.join(&path), &ours.join(path), &mut room)?;
            }
            let file = Path::new(STORE).join(manifest::FILE);
            let Ok(known) = text(ours, &file) else { return Ok(()) };
            paths::write(&ours.join(file), manifest::with_our_library(&known))
        })?;
        for source in programs.into_iter().map(|it| paths::main(theirs, it)) {
            // An exercise without a file has no solution, not even the skeleton.
            if file(theirs, &source).is_err() {
                let _ = fs::remove_file(foreign.lab.root.join(source));
            }
        }
        Ok(foreign)
    }

    /// Says which code runs now, and asks first unless the sandbox confines it. `real` is the
    /// `--real` option.
    pub(crate) fn announce(&self, what: &str, real: bool, consent: Consent) -> Result<()> {
        let Self { confinement, .. } = self;
        if let Some(why) = &confinement.problem {
            write_err(&format!("{}\n", why.trim_end()))?;
        }

        let (files, network) = (confinement.protects_files(), confinement.protects_network());
        let how = match (files, network) {
            (true, true) => {
                "The sandbox blocks file and network access, and limits memory and time."
            }
            (true, false) => {
                "The code can read only its own files, but can use the network on this system."
            }
            (false, true) => {
                "The code has no network access, but on this system it can access your files."
            }
            (false, false) => {
                "This system has no sandbox: the code can access your files and the network."
            }
        };
        if !(files && network) {
            let risk = format!("this compiles and runs someone else's code\n  {how}");
            consent.ask(&risk, &[what.into()])?;
        }

        let scope =
            if real && (files || network) { "For tests that don't need --real:\n  " } else { "" };
        write_err(&format!("Compiling and running the code for {what}.\n{scope}{how}\n"))?;
        Ok(())
    }

    /// A command of the toolchain, which may read these files, too.
    pub(crate) fn tool(&self, name: &str, reads: Vec<PathBuf>) -> Command {
        let tool = self.toolchain.join("bin").join(name);
        let installed = [Some(self.toolchain.clone()), linker()];
        let installed = installed.iter().flatten().flat_map(|prefix| installed_in(prefix));
        let rights = Rights {
            reads: installed.chain(reads).collect(),
            programs: true,
            memory: COMPILER_MEMORY_MAX,
            file_size: 1 << 30,
            ..self.rights(&self.lab.root)
        };
        // Some distributions have cargo and rustc in different folders.
        let tool = if tool.is_file() { &tool } else { Path::new(name) };
        let mut command = self.confinement.command(tool, &rights);
        // The linker may be started through ccache, whose cache is outside of the folder.
        command.env("CCACHE_DISABLE", "1");
        command
    }

    /// The command that builds with cargo, for exercises with packages that the other person has
    /// added. Build scripts and macros of these packages are confined, too.
    pub(crate) fn cargo(&self, package: &Path) -> Result<Command> {
        let workspace = workspace::program()?;
        // Only this step may use the network. It runs no code of the packages, and starts in a
        // folder of ours, so that no settings of the other person count. If it fails, the build
        // will name the packages that are missing.
        let mut fetch = Command::new("cargo");
        fetch.current_dir(&workspace.root).args(["fetch", "--quiet", "--manifest-path"]);
        fetch.arg(package.join(manifest::FILE));
        workspace::forget_this_package(&mut fetch);
        let _ = fetch.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
        let home = match std::env::var_os("CARGO_HOME") {
            Some(home) => PathBuf::from(home),
            None => etcetera::home_dir()
                .context("could not find your home directory; set HOME")?
                .join(".cargo"),
        };
        let settings = self.lab.root.ancestors().map(|folder| folder.join(".cargo/config.toml"));
        // Not the whole folder: it also has the user's password for the registry.
        let reads = ["registry", "git", "config.toml"].iter().map(|name| home.join(name));
        let mut cargo = self.tool("cargo", reads.chain(settings).collect());
        cargo.env("CARGO_HOME", home).env("CARGO_NET_OFFLINE", "true");
        let rustc = self.toolchain.join("bin/rustc");
        if rustc.is_file() {
            cargo.env("RUSTC", rustc);
        }
        Ok(cargo)
    }

    /// The command that runs the program with this name in this folder.
    pub(crate) fn program(&self, name: &str, folder: &Path) -> Command {
        // A user without rights may not see the folders above this one, so that only a relative
        // path works.
        self.confinement.command(&Path::new(".").join(name), &self.rights(folder))
    }

    fn rights(&self, folder: &Path) -> Rights {
        let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        Rights {
            folder: folder.into(),
            reads: Vec::new(),
            programs: false,
            // A program that takes MEMORY_MAX is ended with an explanation. This limit is for a
            // program that allocates much at once.
            memory: 2 * MEMORY_MAX,
            file_size: 64 << 20,
            processor_s: TIME.as_secs() * processors as u64,
        }
    }

    /// Checks the report of a program that ran in this folder, and keeps its failing run.
    ///
    /// # Errors
    /// When the report contradicts itself or the exercise.
    pub(crate) fn accept(
        &self,
        graded: &mut Graded,
        asked: &Exercise,
        folder: &Path,
    ) -> Result<()> {
        if let Some(why) = contradiction(graded, asked) {
            bail!("its report is inconsistent: {why}");
        }
        let run = graded.run.take();
        let name = run.as_deref().and_then(|run| Path::new(run).file_name());
        if let (Some(name), Some(runs)) = (name, &self.runs) {
            match keep(&folder.join(runs::RUNS).join(name), runs, &asked.name) {
                Ok(kept) => graded.run = Some(kept),
                Err(why) => graded.screen += &format!("  failed to save the run: {why:#}\n"),
            }
        }
        Ok(())
    }
}

/// The folder in which the linker was installed.
fn linker() -> Option<PathBuf> {
    let cc = which::which("cc").ok()?;
    cc.canonicalize().ok()?.parent()?.parent().map(Path::to_owned)
}

/// The folders of programs and libraries that were installed in this one. It may be somebody's home
/// folder, which has other files, too.
fn installed_in(prefix: &Path) -> [PathBuf; 4] {
    ["bin", "lib", "lib64", "libexec"].map(|name| prefix.join(name))
}

/// The files and folders of a lab folder that these programs need.
fn needed(theirs: &Path, programs: &[&Folder]) -> Result<BTreeSet<PathBuf>> {
    let mut paths = BTreeSet::from([manifest::FILE, "Cargo.lock", "exercises"].map(PathBuf::from));
    for folder in programs {
        let snapshot = Snapshot::of(theirs, folder, Links::Skip);
        let package = folder.layout.package;
        paths.extend((!package.is_empty()).then(|| package.into()));
        if !manifest::added(&snapshot.manifest, folder).is_empty() {
            // The added packages may be anywhere in the folder.
            let entries = fs::read_dir(theirs)?.flatten().filter(|it| is_copied(&it.path()));
            paths.extend(entries.map(|entry| entry.file_name().into()));
        }
        paths.extend(snapshot.files.into_keys());
    }
    paths.retain(|path| theirs.join(path).exists());
    Ok(paths)
}

/// Whether an entry of a folder is neither a link, nor made by a tool.
fn is_copied(path: &Path) -> bool {
    let is_built = path.ends_with("target") && path.with_file_name(manifest::FILE).exists();
    !(is_built || path.is_symlink() || path.ends_with(".git") || path.ends_with(".splitbrain"))
}

/// Copies a file or a folder, without the links in it and without anything that already exists.
fn copy(from: &Path, to: &Path, room: &mut u64) -> Result<()> {
    ensure!(!from.is_symlink(), "{} is a symlink, and symlinks are not followed", from.display());

    let entries = WalkDir::new(from).sort_by_file_name().into_iter();
    for entry in entries.filter_entry(|entry| entry.depth() == 0 || is_copied(entry.path())) {
        let entry = entry?;
        let path = entry.path();
        // Joining an empty path would add a slash to the name of a file.
        let copy = PathBuf::from_iter(to.iter().chain(path.strip_prefix(from)?));

        if entry.file_type().is_dir() {
            fs::create_dir_all(copy)?;
        } else if entry.file_type().is_file() && !copy.exists() {
            // An empty file needs room, too.
            *room = room
                .checked_sub(entry.metadata()?.len() + 4096)
                .with_context(|| format!("the directory is larger than {} MB", FOLDER_MAX >> 20))?;
            fs::copy(path, copy).with_context(|| format!("failed to copy {}", path.display()))?;
        }
    }
    Ok(())
}

/// The path of a file of another person, beneath a folder. Nothing on the way to it may be a link.
pub(crate) fn file(folder: &Path, file: &Path) -> Result<PathBuf> {
    let mut path = folder.to_owned();
    for part in file {
        path.push(part);
        ensure!(
            !path.is_symlink(),
            "{} is a symlink, and symlinks are not followed",
            path.display()
        );
    }
    let about = path.metadata().with_context(|| format!("failed to read {}", path.display()))?;
    ensure!(about.is_file(), "{} is not a regular file", path.display());
    Ok(path)
}

/// The text of such a file.
pub(crate) fn text(folder: &Path, name: &Path) -> Result<String> {
    let path = file(folder, name)?;
    let about = path.metadata()?;
    ensure!(about.len() <= TEXT_MAX, "{} is larger than {} MB", path.display(), TEXT_MAX >> 20);
    fs::read_to_string(&path).with_context(|| format!("failed to read {}", path.display()))
}

/// The reason why an honest program cannot have written this report.
fn contradiction(graded: &Graded, asked: &Exercise) -> Option<&'static str> {
    let limits = Graded::new(asked).readings.into_iter().map(|reading| reading.limit);
    let won = |medal| graded.standing(medal) == Standing::Won;
    let is_digest =
        graded.digest.len() == 16 && graded.digest.bytes().all(|b| b.is_ascii_hexdigit());
    let is_within_limits = graded.readings.iter().all(Reading::holds);
    if graded.exercise != asked.name || !is_digest {
        Some("it is for a different exercise, or its digest is malformed")
    } else if !graded.readings.iter().map(|reading| reading.limit.clone()).eq(limits) {
        Some("its limits do not match the exercise")
    } else if won(Medal::Correct) && graded.clusters != asked.clusters.count() {
        Some("it claims a medal, but not all runs were completed")
    } else if won(Medal::Efficient) && !(won(Medal::Correct) && is_within_limits) {
        Some("it claims a medal, but a cost is above its limit")
    } else if won(Medal::Proven)
        && !(won(Medal::Efficient)
            && graded.finding.is_none()
            && graded.proofs.len() == asked.proofs.len())
    {
        Some("it claims a medal, but a proof is missing")
    } else {
        None
    }
}

/// Copies a failing run to the other runs of a lab folder. Returns its name in that folder. The
/// pictures are drawn anew, because those of another person may contain scripts.
fn keep(run: &Path, to: &Path, name: &str) -> Result<String> {
    let there = |file: &str| run.join(file).exists().then(|| text(run, file.as_ref())).transpose();
    let (recipe, found) = (there("recipe.json")?, there("recipe-found.json")?);
    let (verdict, history) = (text(run, "verdict.json".as_ref())?, there("history.jsonl")?);
    let kept = Kept::read(run)?;
    let made = to.parent().context("saved runs must be in .splitbrain/runs")?;
    for folder in [made, to] {
        ensure!(
            !folder.is_symlink(),
            "{} is a symlink, and symlinks are not followed",
            folder.display()
        );
    }
    let folder = runs::new_folder(to, name)?;
    let keep = runs::Keep {
        recipe: recipe.as_deref(),
        recipe_found: found.as_deref(),
        verdict: &verdict,
        history: history.as_deref(),
        evidence: Some(kept.evidence()),
    };
    match caught(|| runs::write(&folder, &keep)) {
        Ok(written) => written?,
        Err(why) => bail!("failed to draw the diagram: {why}"),
    }
    let lab = made.parent().unwrap_or(made);
    Ok(folder.strip_prefix(lab).unwrap_or(&folder).display().to_string())
}

/// The text without control characters, except line ends and colours.
pub(crate) fn printable(text: &str) -> String {
    let mut out = String::new();
    for (at, piece) in text.split("\x1b[").enumerate() {
        // A colour is numbers and an m.
        let end = piece.find(|c: char| !c.is_ascii_digit() && c != ';').filter(|_| at > 0);
        let rest = match end {
            Some(end) if piece[end..].starts_with('m') => {
                out += &format!("\x1b[{}", &piece[..=end]);
                &piece[end + 1..]
            }
            _ => piece,
        };
        let lines: Vec<String> = rest.split('\n').map(|line| shown(line, usize::MAX)).collect();
        out += &lines.join("\n");
    }
    out
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use splitbrain_sim::measures::{Amount, Limit, Measure};

    use super::*;
    use crate::folder::exercises;

    /// The report of a node that has won every medal of the first exercise.
    fn won(asked: &Exercise) -> Graded {
        let mut graded = Graded {
            medals: Medal::ALL.into_iter().map(|medal| (medal, Standing::Won)).collect(),
            clusters: asked.clusters.count(),
            digest: "0123456789abcdef".into(),
            proofs: asked.proofs.iter().map(|_| "holds".into()).collect(),
            ..Graded::new(asked)
        };
        graded.readings.iter_mut().for_each(|reading| reading.value = Some(Amount::whole(0)));
        graded
    }

    #[test]
    fn a_report_that_contradicts_itself_is_refused() {
        let asked = &exercises()[0].exercise;
        assert_eq!(contradiction(&won(asked), asked), None);
        type Change = fn(&mut Graded);
        let forgeries: [Change; 8] = [
            |graded| graded.exercise.push('x'),
            |graded| graded.digest = "\u{1b}[2J".into(),
            |graded| graded.clusters = 1,
            |graded| graded.readings.clear(),
            |graded| graded.readings[0].value = Some(Amount::whole(u64::MAX)),
            |graded| graded.proofs.clear(),
            |graded| graded.finding = Some("ECHO-WRONG".into()),
            |graded| _ = graded.medals.remove(&Medal::Efficient),
        ];
        for (number, forge) in forgeries.iter().enumerate() {
            let mut graded = won(asked);
            forge(&mut graded);
            assert!(contradiction(&graded, asked).is_some(), "forgery {number}");
        }
        let mut honest = won(asked);
        honest.medals.clear();
        honest.clusters = 7;
        assert_eq!(contradiction(&honest, asked), None, "it claims nothing");
    }

    #[test]
    fn a_report_must_keep_each_named_limit() {
        let mut asked = exercises()[0].exercise.clone();
        let limit = Limit::new("served", Measure::ServedPercent).at_least(90);
        asked.clusters.limits = vec![limit.clone()];
        let is_refused = |limit: &Limit, value| {
            let readings = vec![Reading::new(limit, Some(Amount::whole(value)))];
            contradiction(&Graded { readings, ..won(&asked) }, &asked).is_some()
        };
        assert!(!is_refused(&limit, 90) && is_refused(&limit, 89));
        assert!(is_refused(&limit.at_least(1), 2));
    }

    #[test]
    fn only_colours_and_lines_reach_the_terminal() {
        let said = "\x1b[1;31merror\x1b[0m: a\n\x1b[2J\x1b]52;c;aGk=\x07\u{202e}b\r\n";
        let printed = printable(said);
        assert!(printed.starts_with("\x1b[1;31merror\x1b[0m: a\n2J\\u{1b}]52;"), "{printed:?}");
        assert_eq!(printed.matches('\x1b').count(), 2);
        assert!(!printed.contains(['\x07', '\r', '\u{202e}']), "{printed:?}");
    }

    #[test]
    fn links_are_not_followed() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        let (theirs, ours) = (root.join("theirs"), root.join("ours"));
        fs::create_dir_all(theirs.join("folder")).unwrap();
        fs::write(root.join("secret"), "swordfish").unwrap();
        fs::write(theirs.join("folder/own"), "own").unwrap();
        symlink("../../secret", theirs.join("folder/link")).unwrap();
        symlink("folder", theirs.join("short")).unwrap();
        let mut room = 5_000;
        copy(&theirs, &ours, &mut room).unwrap();
        assert_eq!(fs::read_to_string(ours.join("folder/own")).unwrap(), "own");
        assert!(!ours.join("folder/link").exists() && !ours.join("short").exists());
        assert_eq!(text(&theirs, "folder/own".as_ref()).unwrap(), "own");
        assert!(text(&theirs, "folder/link".as_ref()).is_err());
        assert!(text(&theirs, "short/own".as_ref()).is_err());
        let error = copy(&theirs, &root.join("again"), &mut room).unwrap_err();
        assert!(error.to_string().contains("256 MB"), "{error}");
    }
}
