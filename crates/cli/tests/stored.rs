//! Opens the files that each release wrote. tools/stored/README.md says what they are.

#![cfg(all(feature = "whole", target_os = "linux"))]

#[path = "stored/labs.rs"]
mod labs;
#[path = "stored/nodes.rs"]
mod nodes;
#[path = "stored/servers.rs"]
mod servers;
#[path = "stored/services.rs"]
mod services;

use std::ffi::OsStr;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

const SPLITBRAIN: &str = env!("CARGO_BIN_EXE_splitbrain");
const ARCHIVES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tools/stored");

/// Calls `test` for each release that wrote `path`, with the directory that `path` starts with.
///
/// Every release is unpacked in the same place, so Cargo can reuse what it built for the last one.
fn for_each_release(name: &str, path: &str, test: impl Fn(&Path)) {
    let root = scratch(name);
    let part = path.split('/').next().expect("a path has a first component");
    let (mut tested, mut failed) = (0, Vec::new());

    for archive in entries(ARCHIVES.as_ref()) {
        if archive.extension() != Some(OsStr::new("xz")) {
            continue;
        }

        _ = fs::remove_dir_all(&root);
        fs::create_dir_all(&root).expect("the target directory is writable");

        // With their old timestamps, Cargo would take the files for the last release's.
        run(Command::new("tar").current_dir(&root).args(["--touch", "-xf"]).arg(&archive), 0);
        if !root.join(path).exists() {
            continue;
        }

        let release = archive.file_name().expect("it is a file").to_owned();
        tested += 1;
        if catch_unwind(AssertUnwindSafe(|| test(&root.join(part)))).is_err() {
            failed.push(release);
        }
    }

    assert!(tested > 0, "no release has {path}");
    assert!(failed.is_empty(), "the failures above are for {failed:?}, in this order");
}

fn scratch(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("stored").join(name)
}

/// Runs splitbrain, which must exit with `status` and print `expected`. Returns its output.
#[track_caller]
fn check(directory: &Path, arguments: &str, status: i32, expected: &str) -> String {
    let mut command = Command::new(SPLITBRAIN);
    let output = run(command.current_dir(directory).args(arguments.split(' ')), status);

    assert!(output.contains(expected), "`{arguments}` does not print {expected:?}:\n{output}");
    output
}

/// Runs a command, which must exit with `status`. Returns its output.
#[track_caller]
fn run(command: &mut Command, status: i32) -> String {
    let Output { status: actual, stdout, stderr } = command.output().expect("it is installed");
    let output = String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned();

    assert_eq!(actual.code(), Some(status), "{command:?}\n{output}");
    output
}

#[track_caller]
fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap_or_else(|why| panic!("{}: {why}", file.display()))
}

/// The entries of a directory, sorted by name.
fn entries(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).expect("the directory exists").flatten();
    let mut paths = Vec::from_iter(entries.map(|entry| entry.path()));

    paths.sort();
    paths
}

/// All files below a directory, or none if it doesn't exist.
fn files(directory: &Path) -> Vec<PathBuf> {
    if !directory.is_dir() {
        return Vec::new();
    }

    let expand = |path: PathBuf| if path.is_dir() { files(&path) } else { vec![path] };
    entries(directory).into_iter().flat_map(expand).collect()
}
