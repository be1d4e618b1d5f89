//! Writes `OUT_DIR/files.rs`: a list of the files in all packages that the program may have to
//! build. Their texts are in `OUT_DIR/texts.bin`, each compressed on its own.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use miniz_oxide::deflate::compress_to_vec;
use walkdir::{DirEntry, WalkDir};

/// The path from this package to the workspace.
const ROOT: &str = "../../..";

/// The packages that are built elsewhere. Their tests and examples are left out.
const LIBRARY: [&str; 11] = [
    "base/core",
    "base/term",
    "base/text-file",
    "checking/checkers",
    "simulator/explore",
    "simulator/report",
    "simulator/runner",
    "simulator/search",
    "simulator/sim",
    "splitbrain",
    "teaching/store-runtime",
];
/// The packages with which some nodes are linked, too.
const LINKED: [&str; 3] = ["base/process", "servers/maelstrom", "simulator/queue"];
/// The packages of single topics, and the one whose Raft is given in an exercise.
const TOPICS: [&str; 2] = ["simulator/algorithms", "topics"];
const OTHERS: [&str; 15] = [
    "build",
    "checking/histories",
    "cli",
    "servers/proxy",
    "servers/serve",
    "services",
    "simulator/demo",
    "simulator/libc-shim",
    "simulator/run-files",
    "teaching/course",
    "teaching/database-client",
    "teaching/gateway",
    "teaching/sandbox",
    "teaching/scaling",
    "viewer",
];
/// The folders outside these packages from which they include files.
const TEXTS: [&str; 7] = [
    "course",
    "demos/clusters",
    "demos/scenarios",
    "demos/shop",
    "guide/src",
    "nodes",
    "tools/image",
];
/// The manual. Nothing is compiled from it, so it is in no hash: a new sentence must not cost a
/// user a cache, or change a lab folder.
const MANUAL: &str = "docs";
/// The generated guide, which `view` serves. Like the manual, it is in no hash.
const TOUR: &str = "tour";
/// Only their scripts are embedded, because the tour already has the pictures.
const FIGURES: &str = "guide/src/figures";
const LEFT_OUT: [&str; 13] = [
    ".splitbrain",
    "__pycache__",
    "benches",
    "examples",
    "fuzz",
    "node_modules",
    "recipes",
    "second",
    "solutions",
    "target",
    "tests",
    "units",
    "wrong",
];
/// These have no planted bugs. Learners see the headers of their wrong programs instead.
const MISTAKES: [&str; 2] = ["course/shop", "course/store"];
/// Files that only tests and authors of exercises need.
const FILES_LEFT_OUT: [&str; 6] =
    ["reference.rs", "second.patch", "second.rs", "seeds.json", "tests.rs", "unnoticed.toml"];

/// The suffix that `cargo xtask package` adds to the names of manifests when it copies them into
/// this package. Without it, cargo leaves out every folder with a `Cargo.toml`.
const CARRIED: &str = ".carried";

/// Higher levels take much longer, and save little more.
const COMPRESSION_LEVEL: u8 = 3;

fn main() -> io::Result<()> {
    let mut list = Listed::default();
    for name in ["Cargo.toml", "Cargo.lock"] {
        let file = Path::new(ROOT).join(name);
        let carried = Path::new(ROOT).join(format!("{name}{CARRIED}"));
        let file = if file.exists() { file } else { carried };
        println!("cargo::rerun-if-changed={}", file.display());
        add(&file, &mut list)?;
    }
    let packages = |names: &[&str]| names.iter().map(|name| format!("crates/{name}")).collect();
    add_folders(packages(&[&LIBRARY[..], &LINKED].concat()), &mut list)?;
    let linked = list.hash;
    add_folders(packages(&TOPICS), &mut list)?;
    add_folders([packages(&OTHERS), TEXTS.map(String::from).into()].concat(), &mut list)?;
    let hash = list.hash;
    add_folders(vec![MANUAL.into(), TOUR.into()], &mut list)?;
    add_appendices(&mut list)?;
    let mut by_path = Vec::from_iter(0..list.paths.len());
    by_path.sort_by_key(|index| &list.paths[*index]);

    let files = list.files;
    let library: Vec<String> = packages(&[&LIBRARY[..], &TOPICS].concat());
    let text = format!(
        "static FILES: &[(&str, Range<usize>)] = &[\n{files}];\nconst FINGERPRINT: u64 = {hash:#x};\n\
         const LINKED: u64 = {linked:#x};\nconst LIBRARY: &[&str] = &{library:?};\n\
         static BY_PATH: &[usize] = &{by_path:?};\n"
    );
    fs::write(out_dir()?.join("texts.bin"), list.compressed)?;
    fs::write(out_dir()?.join("files.rs"), text)
}

/// The list of files so far.
struct Listed {
    files: String,
    paths: Vec<String>,
    compressed: Vec<u8>,
    /// The hash of all names and texts (FNV-1a). It identifies this state of the sources. It is not
    /// secure against forgery, and need not be.
    hash: u64,
}

impl Default for Listed {
    fn default() -> Self {
        let (files, paths, compressed) = Default::default();
        Self { files, paths, compressed, hash: 0xCBF2_9CE4_8422_2325 }
    }
}

fn add_folders(folders: Vec<String>, list: &mut Listed) -> io::Result<()> {
    for folder in folders {
        let folder = Path::new(ROOT).join(folder);
        println!("cargo::rerun-if-changed={}", folder.display());
        add_folder(&folder, list)?;
    }
    Ok(())
}

/// Adds every file below a folder, in alphabetical order.
fn add_folder(folder: &Path, list: &mut Listed) -> io::Result<()> {
    let walk = WalkDir::new(folder).min_depth(1).follow_links(true).sort_by_file_name();
    for entry in walk.into_iter().filter_entry(is_embedded) {
        let entry = entry?;
        if entry.file_type().is_file() {
            add(entry.path(), list)?;
        }
    }
    Ok(())
}

fn is_embedded(entry: &DirEntry) -> bool {
    let name = entry.file_name().to_str().unwrap_or_default();
    let is_in = |folder: &&str| entry.path().starts_with(Path::new(ROOT).join(folder));

    if entry.file_type().is_dir() {
        !LEFT_OUT.contains(&name) || name == "wrong" && MISTAKES.iter().any(is_in)
    } else if is_in(&MANUAL) {
        name.ends_with(".md") || name.ends_with(".svg")
    } else if is_in(&TOUR) {
        [".css", ".html", ".js"].iter().any(|end| name.ends_with(end))
    } else if is_in(&FIGURES) {
        name.ends_with(".txt")
    } else {
        !FILES_LEFT_OUT.contains(&name)
    }
}

fn add(file: &Path, list: &mut Listed) -> io::Result<()> {
    let name = file.strip_prefix(ROOT).map_err(io::Error::other)?;
    let name = name.to_string_lossy().replace('\\', "/");
    let name = name.trim_end_matches(CARRIED);
    let text = fs::read_to_string(file)?;
    for byte in name.bytes().chain(text.bytes()) {
        list.hash = (list.hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01B3);
    }

    if name.starts_with(MANUAL) {
        embed(name, &splitbrain_appendices::relink(name, &text), list)
    } else if name.starts_with("crates/") {
        embed(name, without_tests(&text).unwrap_or(&text), list)
    } else {
        embed(name, &text, list)
    }
}

/// Generates the manual's appendices. A source package comes with them, because it lacks the tests
/// that the concordance lists.
fn add_appendices(list: &mut Listed) -> io::Result<()> {
    for (name, text) in splitbrain_appendices::pages(Path::new(ROOT))? {
        if !Path::new(ROOT).join(&name).exists() {
            embed(&name, &text, list)?;
        }
    }
    Ok(())
}

fn embed(name: &str, text: &str, list: &mut Listed) -> io::Result<()> {
    list.paths.push(name.into());

    let start = list.compressed.len();
    list.compressed.extend(compress_to_vec(text.as_bytes(), COMPRESSION_LEVEL));
    let end = list.compressed.len();
    writeln!(list.files, "({name:?}, {start}..{end}),").map_err(io::Error::other)
}

/// A source file without the unit tests at its end, if it has any. They would only make the
/// program larger.
fn without_tests(text: &str) -> Option<&str> {
    let (code, tests) = text.split_once("\n#[cfg(test)]\nmod tests {\n")?;
    let (_, after) = tests.split_once("\n}\n")?;
    after.is_empty().then_some(code)
}

fn out_dir() -> io::Result<PathBuf> {
    let out = std::env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?;
    Ok(out.into())
}
