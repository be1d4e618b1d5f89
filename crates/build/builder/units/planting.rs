//! Copies source files and plants bugs in them, for the build scripts of the `units` packages.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::plant::{Planted, plant};

/// The bugs to plant in each file.
pub(crate) type Bugs = BTreeMap<PathBuf, Vec<Planted>>;

/// Calls `build` with the output directory, and reports its inputs and any error to Cargo.
pub(crate) fn run(inputs: &[&str], build: fn(&Path) -> Result<(), String>) {
    for input in inputs {
        println!("cargo::rerun-if-changed={input}");
    }
    let out = std::env::var_os("OUT_DIR").expect("Cargo sets OUT_DIR for build scripts");
    if let Err(why) = build(Path::new(&out)) {
        for line in why.lines() {
            println!("cargo::error={line}");
        }
    }
}

/// Replaces `to` with a copy of `from` that contains the bugs. Each file then passes through
/// `rewrite`, along with the absolute path of its original directory.
pub(crate) fn copy(
    from: &Path,
    to: &Path,
    bugs: &Bugs,
    rewrite: &dyn Fn(String, &Path) -> String,
) -> Result<(), String> {
    _ = fs::remove_dir_all(to);
    let origin = from.canonicalize().map_err(|error| format!("{}: {error}", from.display()))?;
    for path in entries(from)? {
        let target = to.join(path.file_name().unwrap_or_default());
        if path.is_dir() {
            copy(&path, &target, bugs, rewrite)?;
            continue;
        }
        let mut text = read(&path)?;
        if let Some(bugs) = bugs.get(&path) {
            text = plant(&text, bugs)?;
        }
        write(&target, &rewrite(text, &origin))?;
    }
    Ok(())
}

/// The entries of a directory, in alphabetical order.
pub(crate) fn entries(directory: &Path) -> Result<Vec<PathBuf>, String> {
    let list = || -> io::Result<Vec<PathBuf>> {
        fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect()
    };
    let mut paths = list().map_err(|error| format!("{}: {error}", directory.display()))?;
    paths.sort();
    Ok(paths)
}

pub(crate) fn read(file: &Path) -> Result<String, String> {
    fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))
}

pub(crate) fn write(file: &Path, text: &str) -> Result<(), String> {
    let directory = file.parent().unwrap_or(Path::new(""));
    let written = fs::create_dir_all(directory).and_then(|()| fs::write(file, text));
    written.map_err(|error| format!("{}: {error}", file.display()))
}
