//! Chooses the builds that `watch` runs in the background, so that nobody waits for them later.
//!
//! Each one compiles what the first use would compile anyway, in the same build directory. Cargo's
//! own lock and fingerprints therefore keep the two from repeating any work.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use anyhow::Result;
use splitbrain_builder::{Library, Speed, workspace};

use crate::commands::grading::build::{dependencies, library_speed};
use crate::commands::lab::{Lab, paths, shop_files, shop_package};
use crate::commands::shift;
use crate::folder::{Folder, exercises};
use crate::kind::Package;
use crate::learning_path::Stop;
use crate::shop::Language;

/// A build that can run before it is needed.
pub(crate) struct Prebuild {
    /// What it compiles, such as "axum and tokio". Builds with the same subject run only once.
    pub(crate) subject: &'static str,
    /// What needs it, such as "shop-charge".
    pub(crate) purpose: &'static str,
    pub(crate) cargo: Command,
}

/// The builds for the upcoming stops in order, followed by those for the learner's own use of
/// Cargo. A build that cannot be prepared is left out, and reports its error on first use.
pub(crate) fn plan(lab: &Lab, current: &Folder, upcoming: &[Stop]) -> Vec<Prebuild> {
    let root = &lab.root;
    // Many lessons share their dependencies, and looking for the library starts the compiler.
    let mut seen = BTreeSet::new();
    let mut is_new =
        |folder| seen.insert((dependencies(folder), paths::language(root, folder).name()));
    let stops = upcoming.iter().filter(|stop| stop.lesson().is_none_or(&mut is_new));
    let for_stops = stops.filter_map(|stop| for_stop(root, *stop).ok().flatten());
    for_stops.chain(for_cargo(root, current)).collect()
}

fn for_stop(root: &Path, stop: Stop) -> Result<Option<Prebuild>> {
    match stop {
        Stop::Lesson(folder) => for_lesson(root, folder),
        Stop::Shift(_) if shift::usual_language(root)? != Some(Language::JavaScript) => {
            let cargo = shop_package::build_libraries()?;
            let subject = shop_package::LIBRARIES;
            Ok(Some(Prebuild { subject, purpose: "your on-call shift", cargo }))
        }
        Stop::Milestone(_) | Stop::Shift(_) | Stop::Analysis => Ok(None),
    }
}

fn for_lesson(root: &Path, folder: &Folder) -> Result<Option<Prebuild>> {
    let cargo = match folder.kind.package {
        Package::Shop if uses_cargo(root, folder) => Some(shop_package::build_libraries()?),
        Package::Exercises | Package::Store if library_speed(folder) == Speed::Full => {
            Library::optimized_build()?
        }
        Package::Exercises | Package::Shop | Package::Store => None,
    };
    let subject = dependencies(folder);
    Ok(cargo.map(|cargo| Prebuild { subject, purpose: paths::program(folder), cargo }))
}

/// Compiles the dependencies of the current package for `cargo test` and `cargo check`, which
/// cannot use the library that splitbrain links with.
fn for_cargo(root: &Path, current: &Folder) -> Vec<Prebuild> {
    let (directory, target, [to_test, to_check]) = match current.kind.package {
        Package::Exercises => {
            ("", exercises()[0].name, ["the lab's dependencies", "the lab's metadata"])
        }
        Package::Store => {
            let store = paths::program(current);
            (store, store, ["the store's dependencies", "the store's metadata"])
        }
        // A build in this package would hold the lock that each of the learner's verdicts needs.
        Package::Shop => return Vec::new(),
    };
    let directory = root.join(directory);
    let test = cargo(&directory, &["test", "--no-run", "--bin", target]);
    let check = cargo(&directory, &["check", "--bin", target]);
    vec![
        Prebuild { subject: to_test, purpose: "cargo test", cargo: test },
        Prebuild { subject: to_check, purpose: "cargo check", cargo: check },
    ]
}

fn uses_cargo(root: &Path, service: &Folder) -> bool {
    paths::language(root, service) == Language::Rust && !shop_files::is_taken(root)
}

fn cargo(directory: &Path, arguments: &[&str]) -> Command {
    let mut cargo = Command::new("cargo");
    cargo.current_dir(directory).args(arguments);
    workspace::forget_this_package(&mut cargo);
    cargo
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::lab::{self, State};

    #[test]
    fn the_next_service_is_built_first_unless_it_is_in_javascript() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        let lab = Lab { root: root.clone(), state: State::default() };
        let upcoming = [Stop::Lesson(lab::find("shop-charge").unwrap())];
        let purposes = || {
            let builds = plan(&lab, &exercises()[0], &upcoming);
            Vec::from_iter(builds.iter().map(|build| build.purpose))
        };
        assert_eq!(purposes(), ["shop-charge", "cargo test", "cargo check"]);
        paths::write(&root.join("shop/charge/main.js"), "").unwrap();
        assert_eq!(purposes(), ["cargo test", "cargo check"]);
    }
}
