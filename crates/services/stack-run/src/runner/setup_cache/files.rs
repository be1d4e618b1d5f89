//! Finds out whether the files that a setup used have changed, and describes the first change.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use splitbrain_machine::folders::tree;
use splitbrain_machine::inputs::{Access, FileInput, FileState};
use splitbrain_machine::storage::{Contents, Store};
use splitbrain_stack_model::config::{Container, Program, Role, System};

/// The files that splitbrain itself copies to a program's disk.
pub(crate) fn copied_for(program: &Program) -> Vec<FileInput> {
    let volumes = program.containers().flat_map(Container::copied_directories);
    volumes.chain(program.files.as_deref()).flat_map(in_tree).collect()
}

/// The files that splitbrain itself copies to the shared storage.
pub(crate) fn copied_to_stores(system: &System) -> Vec<FileInput> {
    let inputs = |store: &Store| match &store.contents {
        Contents::Volume(initial) => initial.host_path().map(in_tree).unwrap_or_default(),
        Contents::File(path) => {
            let (access, state) = (Access::Read, FileState::of(path, Access::Read));
            vec![FileInput { path: path.into(), access, state }]
        }
        Contents::Directory(_) => Vec::new(),
    };
    system.stores.iter().flat_map(inputs).collect()
}

/// The current state of a directory and everything in it.
fn in_tree(directory: &Path) -> Vec<FileInput> {
    let input = |(path, is_directory): (PathBuf, bool)| {
        let access = if is_directory { Access::List } else { Access::Read };
        FileInput { state: FileState::of(&path, access), path: path.into(), access }
    };
    let saved_runs = directory.join(".splitbrain");
    let entries = tree(directory).into_iter().flatten().map(|(path, file)| (path, file.is_dir()));
    let entries = entries.filter(|(path, _)| !path.starts_with(&saved_runs));
    // The trailing slash follows a symlink.
    entries.chain([(directory.join(""), true)]).map(input).collect()
}

/// Why a setup that has just finished cannot be cached.
pub(super) fn obstacle(system: &System, inputs: &BTreeSet<FileInput>) -> Option<String> {
    let is_stream = |it: &&FileInput| it.access == Access::Read && it.state == FileState::Special;
    if let Some(stream) = inputs.iter().find(is_stream) {
        return Some(format!("{} is not a regular file", name(system, stream.path.as_ref())));
    }
    change(system, inputs).map(|change| format!("{change} while it ran"))
}

pub(super) fn change(system: &System, inputs: &BTreeSet<FileInput>) -> Option<String> {
    let (path, verb) = inputs.iter().find_map(|input| compare(system, input))?;
    Some(format!("{} {verb}", name(system, &path)))
}

/// The path that differs from what a program saw, and what has happened to it.
pub(crate) fn compare(system: &System, input: &FileInput) -> Option<(PathBuf, &'static str)> {
    let path = Path::new(&input.path);
    match (&input.state, &input.current_state()) {
        (FileState::Simulated, _) => None,
        (old, new) if old == new => None,
        (FileState::File(old), FileState::File(new)) if old.has_same_content(new) => None,
        (FileState::Missing, _) => Some((path.into(), "was added")),
        (_, FileState::Missing) => Some((path.into(), "was removed")),
        (
            FileState::Directory { mode: old_mode, entries: old },
            FileState::Directory { mode, entries: new },
        ) if old_mode == mode => {
            let entry = old.symmetric_difference(new).find(|it| !is_ignored(system, input, it))?;
            Some((path.join(entry), if new.contains(entry) { "was added" } else { "was removed" }))
        }
        _ => Some((path.into(), "changed")),
    }
}

/// Whether a directory entry is one that splitbrain itself creates between commands, or a hidden
/// one where Python looks for modules. If a program has also asked for the file by name, that is a
/// separate input.
///
/// A glob in Python looks just like a search for modules, so every other entry matters.
fn is_ignored(system: &System, listing: &FileInput, entry: &OsStr) -> bool {
    let name = entry.to_string_lossy();
    let mut clients = system.programs.iter().filter(|program| program.role == Role::Client);
    let is_from_recording = clients.any(|client| name == format!(".env.{}", client.name));
    let is_hidden = name.starts_with('.') && !name.starts_with(".env");
    let is_module_search = listing.access == Access::ModuleSearch;
    name == ".splitbrain/" || is_module_search && (is_hidden || is_from_recording)
}

pub(crate) fn name(system: &System, path: &Path) -> String {
    if let Some(name) = system.name_in_image(path) {
        return name;
    }
    let relative = path.strip_prefix(&system.directory).ok();
    relative.filter(|it| !it.as_os_str().is_empty()).unwrap_or(path).display().to_string()
}
