//! Finds the project's file for a frame from a container.

use std::fs;
use std::path::{Path, PathBuf};

use splitbrain_stack_model::config::Container;

/// Where images keep interpreters and installed programs, and where compilers keep libraries.
const SYSTEM_DIRECTORIES: [&str; 11] = [
    "/bin",
    "/dev",
    "/lib",
    "/rustc",
    "/usr/bin",
    "/usr/lib",
    "/usr/local/bin",
    "/usr/local/cargo",
    "/usr/local/lib",
    "/usr/share/nodejs",
    "/var/lib",
];

/// The host's path for a container's file. A compiled program's sources are not in its image, so
/// they are looked up in the build context.
pub(super) fn host_path(container: &Container, file: &Path) -> Option<PathBuf> {
    let origin = container.root().origin(file).filter(|_| file.is_absolute())?;
    let Some(inside) = origin.strip_prefix(&container.image.stable_path).ok() else {
        return Some(origin);
    };
    let in_image = container.image.find_stable(inside);
    in_image
        .or_else(|| in_context(container, file).next().filter(|_| !is_system_file(container, file)))
}

pub(super) fn is_system_file(container: &Container, file: &Path) -> bool {
    let is_in_workdir =
        container.directory != Path::new("/") && file.starts_with(&container.directory);
    let is_hidden = file.iter().any(|name| name.as_encoded_bytes().starts_with(b"."));
    is_hidden
        || !is_in_workdir && SYSTEM_DIRECTORIES.iter().any(|directory| file.starts_with(directory))
}

/// The file in the build context that the image has a copy of.
pub(super) fn original(container: &Container, file: &Path, copy: &Path) -> Option<PathBuf> {
    let contents = fs::read(copy).ok()?;
    in_context(container, file).find(|candidate| fs::read(candidate).is_ok_and(|it| it == contents))
}

/// The files in the build context whose path is a suffix of this one, longest first.
fn in_context(container: &Container, file: &Path) -> impl Iterator<Item = PathBuf> {
    let suffixes =
        (1..file.iter().count()).map(|skipped| PathBuf::from_iter(file.iter().skip(skipped)));
    let candidates =
        suffixes.filter_map(|suffix| Some(container.image.context.as_ref()?.join(suffix)));
    candidates.filter(|candidate| candidate.is_file())
}
