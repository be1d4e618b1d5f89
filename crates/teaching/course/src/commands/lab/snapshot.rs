//! The files of a learner's program at one moment, and the version that they are.
//!
//! PROBLEM     A folder also has notes, copies, an editor's temporary files and a server's data. If
//!             one of them changes, no test should start, and no medal should grow old.
//! IDEA        A program is the code and manifests in its folder, the files that they
//!             include, and the packages in the lab folder that they use.
//! CAVEATS     An included file is found by its name in the source. If a macro computes the name,
//!             the file is compiled, but a change of it is no new version.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Component, Path, PathBuf};

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;
use walkdir::WalkDir;

use super::{manifest, paths};
use crate::folder::Folder;
use crate::project::{Files, STORE};

/// A hash of a program's files. It is the same in each clone of the lab folder.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Version(String);

/// What is done with a symbolic link.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Links {
    /// It counts as what it leads to, as it does for the compiler.
    Follow,
    /// It counts as missing, because another person has made it.
    Skip,
}

/// A program at one moment. All paths are relative to the lab folder.
#[derive(Clone)]
pub(crate) struct Snapshot {
    /// The content of each file.
    pub(crate) files: BTreeMap<PathBuf, Vec<u8>>,
    /// The manifest of its package.
    pub(crate) manifest: String,
    /// The added dependencies that its sources name, each as a line of a manifest.
    pub(crate) dependencies: Vec<String>,
    root: PathBuf,
    links: Links,
    /// The endings of the files with code.
    endings: &'static [&'static str],
    /// The place of the manifest.
    package: PathBuf,
    /// The folders that were searched, and the files that were looked for in vain.
    folders: BTreeSet<PathBuf>,
    missing: BTreeSet<PathBuf>,
    /// The file or folder with which the program became too large.
    excess: Option<PathBuf>,
    /// The folders that are no part of the program.
    others: Vec<PathBuf>,
}

/// The most bytes in the files of a program.
const BYTES_MAX: u64 = 16 << 20;
/// The most entries in a folder and all folders below it.
const ENTRIES_MAX: usize = 10_000;
/// What stands before the name of an included file.
const INCLUDES: [&str; 5] =
    ["include!(", "include_str!(", "include_bytes!(", "#[path =", "#[path="];

impl Snapshot {
    /// The program of an exercise or a step in the lab folder `root`.
    pub(crate) fn of(root: &Path, folder: &Folder, links: Links) -> Self {
        Self::empty(root, folder, links).read_from(paths::home(folder), folder)
    }

    /// The store whose package is the folder `root` itself, without the folders `others` in it.
    pub(crate) fn of_package(root: &Path, step: &Folder, others: &[&str], links: Links) -> Self {
        let others = others.iter().map(PathBuf::from).collect();
        let empty = Self { package: PathBuf::new(), others, ..Self::empty(root, step, links) };
        empty.read_from(PathBuf::new(), step)
    }

    fn empty(root: &Path, folder: &Folder, links: Links) -> Self {
        Self {
            files: BTreeMap::new(),
            manifest: String::new(),
            dependencies: Vec::new(),
            root: root.into(),
            links,
            endings: folder.kind.extensions,
            package: paths::package(folder).into(),
            folders: BTreeSet::new(),
            missing: BTreeSet::new(),
            excess: None,
            others: Vec::new(),
        }
    }

    fn read_from(self, home: PathBuf, folder: &Folder) -> Self {
        let mut it = self;
        it.manifest = it.manifest_in(&it.package);
        it.add_folder(home);
        let mut used = manifest::added(&it.manifest, folder);
        used.retain(|name, _| it.mentions(&format!("{}::", name.replace('-', "_"))));
        it.dependencies = used.iter().map(|(name, value)| format!("{name} = {value}")).collect();
        let mut open = vec![(it.package.clone(), used)];
        while let Some((package, used)) = open.pop() {
            for path in used.values().filter_map(|it| inside(&package, it.get("path")?.as_str()?)) {
                if !path.starts_with(paths::LIBRARY) && !it.folders.contains(&path) {
                    it.add_folder(path.clone());
                    open.push((path.clone(), manifest::added(&it.manifest_in(&path), folder)));
                }
            }
        }
        it
    }

    /// The hash of the program. Line endings do not count, because git may change them.
    pub(crate) fn version(&self) -> Version {
        let text = |bytes: &Vec<u8>| match str::from_utf8(bytes) {
            Ok(text) if text.contains('\r') => text.replace("\r\n", "\n"),
            Ok(text) => text.into(),
            Err(_) => bytes.escape_ascii().to_string(),
        };
        let mut texts: Vec<String> = self.files.values().map(text).collect();
        // A single file has the hash that earlier versions of splitbrain have stored.
        if self.files.len() > 1 {
            texts.extend(self.files.keys().map(|path| path.display().to_string()));
        }
        texts.extend_from_slice(&self.dependencies);
        Version(format!("{:016x}", Fingerprint::of(&texts).0))
    }

    /// Whether the files on the disk are still the same. This is cheaper than a new snapshot.
    pub(crate) fn is_current(&self) -> bool {
        let is_known =
            |file: &PathBuf| self.files.contains_key(file) || self.missing.contains(file);
        let has_no_news = |folder: &PathBuf| match self.list(folder) {
            Some(files) => files.iter().all(is_known),
            None => self.excess.is_some(),
        };
        self.files.iter().all(|(file, old)| self.read(file, BYTES_MAX).as_ref() == Some(old))
            && self.missing.iter().all(|file| self.read(file, self.room()).is_none())
            && self.folders.iter().all(has_no_news)
            && self.manifest_in(&self.package) == self.manifest
    }

    /// Fails if the snapshot lacks files, because the program is too large.
    pub(crate) fn check_size(&self) -> Result<()> {
        let Some(path) = &self.excess else { return Ok(()) };
        bail!(
            "{} is too large: a program is limited to {} MB and {ENTRIES_MAX} files",
            path.display(),
            BYTES_MAX >> 20
        )
    }

    /// The text of a file; empty if there is none.
    pub(crate) fn text(&self, file: &Path) -> &str {
        self.files.get(file).and_then(|bytes| str::from_utf8(bytes).ok()).unwrap_or_default()
    }

    /// Whether a file is code, and no file that the code includes.
    pub(crate) fn is_code(&self, file: &Path) -> bool {
        file.extension().is_some_and(|it| self.endings.iter().any(|ending| it == *ending))
    }

    /// Whether a Rust file contains this text.
    pub(crate) fn mentions(&self, text: &str) -> bool {
        self.files.keys().any(|file| is_rust(file) && self.text(file).contains(text))
    }

    /// The store's Rust files, by their paths in its package and with `\n` line endings.
    pub(crate) fn store_sources(&self) -> Files {
        let source = |(file, bytes): (&PathBuf, &Vec<u8>)| {
            let path = file.strip_prefix(STORE).ok().filter(|path| is_rust(path))?;
            Some((path.to_str()?.into(), str::from_utf8(bytes).ok()?.replace("\r\n", "\n")))
        };
        self.files.iter().filter_map(source).collect()
    }

    /// A copy with other contents for [`Self::store_sources`]. Each file keeps its line endings.
    pub(crate) fn with_store_sources(&self, sources: &Files) -> Self {
        let mut copy = self.clone();
        for (path, text) in sources {
            let file = Path::new(STORE).join(path);
            let old = self.text(&file);
            if old.replace("\r\n", "\n") != *text {
                let line_ending = if old.contains("\r\n") { "\r\n" } else { "\n" };
                copy.files.insert(file, text.replace('\n', line_ending).into());
            }
        }
        copy
    }

    /// Writes the files below another folder.
    pub(crate) fn write_to(&self, root: &Path) -> Result<()> {
        self.files.iter().try_for_each(|(file, bytes)| paths::write(&root.join(file), bytes))
    }

    fn add_folder(&mut self, folder: PathBuf) {
        let mut open = self.list(&folder).unwrap_or_else(|| {
            self.excess = Some(folder.clone());
            Vec::new()
        });
        self.folders.insert(folder);
        while let Some(file) = open.pop() {
            if self.files.contains_key(&file) {
                continue;
            }
            if let Some(bytes) = self.read(&file, self.room()) {
                self.files.insert(file.clone(), bytes);
                open.extend(included(&self.package, &file, self.text(&file)));
            } else {
                if self.about(&file).is_some_and(|it| it.is_file() && it.len() > self.room()) {
                    self.excess = Some(file.clone());
                }
                self.missing.insert(file);
            }
        }
    }

    /// The code and the manifests below a folder, except hidden ones and what cargo has built;
    /// `None` if the folder has too many entries.
    fn list(&self, folder: &Path) -> Option<Vec<PathBuf>> {
        if !self.about(folder).is_some_and(|it| it.is_dir()) {
            return Some(Vec::new());
        }

        let top = self.root.join(folder);
        let walk = WalkDir::new(&top).follow_links(self.links == Links::Follow);
        let mut entries = walk.sort_by_file_name().into_iter();

        let (mut files, mut room) = (Vec::new(), ENTRIES_MAX);
        while let Some(entry) = entries.next() {
            room = room.checked_sub(1)?;

            // A broken link is listed too, because its target may appear later.
            let (whole, is_directory) = match &entry {
                Ok(entry) => (Some(entry.path()), entry.file_type().is_dir()),
                Err(error) => (error.path(), false),
            };
            let Some(whole) = whole else { continue };
            let path = PathBuf::from_iter(folder.iter().chain(whole.strip_prefix(&top).ok()?));

            let name = path.file_name().unwrap_or_default();
            let is_hidden = name.as_encoded_bytes().starts_with(b".");
            let is_left_out = whole != top && (is_hidden || self.others.contains(&path));

            if is_directory {
                let is_built = name == "target" && whole.with_file_name(manifest::FILE).exists();
                if is_left_out || is_built || leads_back(whole) {
                    entries.skip_current_dir();
                }
            } else if !is_left_out && (self.is_code(&path) || name == manifest::FILE) {
                files.push(path);
            }
        }
        Some(files)
    }

    fn manifest_in(&self, package: &Path) -> String {
        let bytes = self.read(&package.join(manifest::FILE), BYTES_MAX).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into()
    }

    /// The content of an ordinary file with at most `room` bytes. A pipe would never end.
    fn read(&self, file: &Path, room: u64) -> Option<Vec<u8>> {
        self.about(file).filter(|it| it.is_file() && it.len() <= room)?;
        fs::read(self.root.join(file)).ok()
    }

    fn about(&self, path: &Path) -> Option<fs::Metadata> {
        let mut way = path.ancestors().filter(|part| !part.as_os_str().is_empty());
        let is_skipped = self.links == Links::Skip && way.any(|it| self.root.join(it).is_symlink());
        self.root.join(path).metadata().ok().filter(|_| !is_skipped)
    }

    fn room(&self) -> u64 {
        BYTES_MAX.saturating_sub(self.files.values().map(|bytes| bytes.len() as u64).sum())
    }
}

fn is_rust(file: &Path) -> bool {
    file.extension().is_some_and(|it| it == "rs")
}

/// Whether this is a link to a folder on the way to it.
fn leads_back(path: &Path) -> bool {
    let way = || path.ancestors().skip(1).flat_map(Path::canonicalize);
    path.is_symlink() && path.canonicalize().is_ok_and(|to| way().any(|it| it.starts_with(&to)))
}

/// The path that `name` means in `folder`; `None` if it leaves the lab folder.
fn inside(folder: &Path, name: &str) -> Option<PathBuf> {
    let mut path = folder.to_owned();
    for part in Path::new(name).components() {
        match part {
            Component::Normal(name) => path.push(name),
            Component::CurDir => {}
            Component::ParentDir => path.pop().then_some(())?,
            Component::RootDir | Component::Prefix(_) => return None,
        }
    }
    Some(path)
}

/// The files that a file with this text names. A build script may read any file whose name it has.
pub(crate) fn included(package: &Path, file: &Path, text: &str) -> Vec<PathBuf> {
    let (text, folder) = (if is_rust(file) { text } else { "" }, file.with_file_name(""));
    let is_script = file == package.join("build.rs");
    let pieces: Vec<&str> = [""].into_iter().chain(text.split('"')).collect();
    let named = pieces.windows(3).filter_map(|three| {
        let before = three[1].trim_end_matches(['r', '#']).trim_end();
        if three[0] == "CARGO_MANIFEST_DIR" {
            return inside(package, three[2].strip_prefix('/')?);
        }
        let is_name = is_script || INCLUDES.iter().any(|it| before.ends_with(it));
        is_name.then(|| inside(&folder, three[2]))?
    });
    named.collect()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_the_files_of_the_program_make_a_new_version() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        let home = root.join("exercises/echo");
        let take = |links| Snapshot::of(&root, &crate::folder::exercises()[0], links);
        let check = |file: &str, text: &str, counts: bool| {
            let before = take(Links::Follow);
            paths::write(&home.join(file), text).unwrap();
            assert_eq!(take(Links::Follow).version() != before.version(), counts, "{file}");
            assert_eq!(!before.is_current(), counts, "{file}");
        };
        check("echo.rs", "mod a; use my_crc::sum; #[path = \"../../b.rs\"] mod b;", true);
        check("a/target/deep.rs", "include_str!(\n    r\"../words.txt\")", true);
        check("../../Cargo.toml", "dependencies.my-crc.path = \"crc\"", true);
        for file in ["a/words.txt", "../../b.rs", "../../crc/Cargo.toml", "../../crc/src/lib.rs"] {
            check(file, "", true);
        }
        for file in ["notes.md", "echo.rs~", ".#echo.rs", "4913", "../../crc/target/made.rs"] {
            check(file, "", false);
        }
        let plain = take(Links::Follow);
        symlink("..", home.join("a/circle")).unwrap();
        assert!(plain.is_current());
        symlink("../../crc/src", home.join("linked")).unwrap();
        assert_eq!(take(Links::Follow).files.len(), plain.files.len() + 1);
        assert_eq!(take(Links::Skip).version(), plain.version());
        fs::File::create(home.join("a/words.txt")).unwrap().set_len(BYTES_MAX + 1).unwrap();
        let large = take(Links::Follow);
        assert!(large.check_size().unwrap_err().to_string().contains("words.txt is too large"));
        assert!(large.is_current());
    }
}
