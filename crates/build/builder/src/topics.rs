//! The packages with the workloads, judges and given nodes of single topics.
//!
//! IDEA        Nobody should wait for the judge of an exercise that they never open. So neither
//!             the program nor the library depends on these packages. Each is compiled when a node
//!             first names it.

/// All of them.
pub const ALL: [&str; 5] = [
    "splitbrain-bitcoin",
    "splitbrain-computing",
    "splitbrain-network",
    "splitbrain-replicas",
    "splitbrain-systems",
];

/// Those whose names in Rust a program `mentions`.
pub fn used(mentions: impl Fn(&str) -> bool) -> Vec<&'static str> {
    ALL.into_iter().filter(|package| mentions(&package.replace('-', "_"))).collect()
}

/// The one that has a module with the name of this workload.
pub fn of_workload(workload: &str) -> Option<&'static str> {
    let file = |package| format!("{}src/{}.rs", folder(package), workload.replace('-', "_"));
    ALL.into_iter().find(|package| splitbrain_sources::text(&file(package)).is_some())
}

/// The folder of a package in the workspace, with a slash at its end.
pub fn folder(package: &str) -> String {
    format!("{}/", splitbrain_sources::directory(package))
}

/// The sources of a package, and those that it uses besides the library.
pub(crate) fn texts(package: &str) -> impl Iterator<Item = &'static str> + use<> {
    const NODES: &str = "splitbrain-algorithms";
    let mut folders = vec![folder(package)];
    let manifest = splitbrain_sources::text(&format!("{}Cargo.toml", folders[0]));
    folders.extend(manifest.filter(|text| text.contains(NODES)).map(|_| folder(NODES)));
    let is_inside = move |path: &str| folders.iter().any(|folder| path.starts_with(folder));
    splitbrain_sources::paths()
        .filter(move |path| is_inside(path))
        .filter_map(splitbrain_sources::text)
}
