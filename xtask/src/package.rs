//! `cargo xtask package`: the packages that a registry would get, in `target/package`.
//!
//! PROBLEM     A package contains only the files of its own folder. Our packages also need other
//!             files: the guide, the manual, the scenarios, the exercises. The package `sources`
//!             needs the text of all packages.
//! IDEA        Cargo packs a copy of the workspace. In the copy, each package has a folder
//!             `carried/` with the files that its sources include from elsewhere, and the sources
//!             include them from there. Nothing is written into the checkout, and the build scripts
//!             there need no changes.
//! RULES       1. A package is packed unless its manifest says `publish = false`.
//!             2. With `--check`, every unpacked package must contain all files that it includes.
//!                Cargo must find all dependencies of the program, and must be able to build
//!                `sources`.
//! CAVEATS     Tests are not packed, because the tests of some packages need each other.

use std::fs;
use std::path::{Component, Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use crate::tree::{Tree, walked};

/// The copy of the workspace.
const COPY: &str = "target/packed-from";
/// The folder where cargo puts packages. It is the only folder in a workspace where a package can
/// be built alone.
const PACKAGES: &str = "target/package";

/// The maximum size of a package in a registry, in bytes.
const PACKAGE_MAX: u64 = 10_000_000;

/// The folders of a package that are not packed.
const TESTS: [&str; 5] = ["tests/", "recipes/", "examples/", "benches/", "units/"];

/// The files that the package `sources` may contain. It includes the whole workspace, and selects
/// from it.
const SOURCES: [&str; 12] = [
    "Cargo.toml",
    "Cargo.lock",
    "crates/",
    "course/",
    "demos/clusters/",
    "demos/shop/",
    "docs/",
    "guide/src/",
    "nodes/",
    "demos/scenarios/",
    "tools/image/",
    "tour/",
];

/// If `sources` is too large with the figures' WebAssembly, it goes without. The guide's figures
/// then say where to get it.
const OPTIONAL: &str = "crates/build/sources/carried/tour/assets/nodes.js";

/// The package that people install. Its profiles apply to all other packages, too.
const PROGRAM: &str = "crates/cli";

/// Makes the packages. Returns whether none is too large and, with `--check`, none lacks a file.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let (copy, made) = (tree.root.join(COPY), tree.root.join(PACKAGES));
    for folder in [&copy, &made] {
        if folder.exists() {
            fs::remove_dir_all(folder).with_context(|| format!("clear {}", folder.display()))?;
        }
    }
    let manifest = tree.text("Cargo.toml")?;
    let members = published(tree)?;
    write(&copy.join("Cargo.toml"), workspace(&manifest, &members)?)?;
    // Cargo puts the README of the workspace into each package that inherits it.
    for file in ["Cargo.lock", "README.md"] {
        write(&copy.join(file), tree.text(file)?)?;
    }
    for folder in members {
        let text = tree.text(&format!("{folder}/Cargo.toml"))?;
        Package { tree, folder, to: copy.join(folder) }.copy(&text, &manifest)?;
    }
    let mut are_small = pack(tree, &copy, &made)?;
    if !are_small {
        println!("packing again without {OPTIONAL}");
        fs::remove_file(copy.join(OPTIONAL)).with_context(|| format!("remove {OPTIONAL}"))?;
        are_small = pack(tree, &copy, &made)?;
    }
    Ok(are_small && (!options.iter().any(|option| option == "--check") || is_whole(&made)?))
}

/// The directories of the packages that go to the registry.
fn published(tree: &Tree) -> Result<Vec<&str>> {
    let mut directories = Vec::new();
    for file in tree.ending("/Cargo.toml").filter(|file| file.starts_with("crates/")) {
        if !tree.text(file)?.contains("\npublish = false") {
            directories.push(file.trim_end_matches("/Cargo.toml"));
        }
    }
    Ok(directories)
}

/// Packs the copy of the workspace. Returns whether no package is too large.
fn pack(tree: &Tree, copy: &Path, made: &Path) -> Result<bool> {
    let mut cargo = Command::new("cargo");
    cargo.args(["package", "--workspace", "--no-verify", "--quiet", "--target-dir"]);
    cargo.arg(tree.root.join("target")).current_dir(copy);
    ensure!(cargo.status().context("start cargo")?.success(), "cargo could not make the packages");
    sizes(made)
}

/// The manifest of the workspace, for the packed packages only. The profiles are left out, because
/// only the installed package has them.
fn workspace(manifest: &str, members: &[&str]) -> Result<String> {
    let (start, rest) = manifest.split_once("members = [").context("the workspace has members")?;
    let kept = sections(rest).into_iter().skip(1).filter(|text| !text.starts_with("[profile."));
    Ok(format!("{start}members = {members:?}\n\n{}", kept.collect::<String>()))
}

/// A manifest in parts: the text before the first `[section]`, then each section.
fn sections(manifest: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut rest = manifest;
    while let Some(at) = rest.find("\n[") {
        let (part, next) = rest.split_at(at + 1);
        parts.push(part);
        rest = next;
    }
    parts.push(rest);
    parts
}

/// A package of the checkout, with its folder in the copy.
struct Package<'a> {
    tree: &'a Tree,
    /// `crates/base/core`
    folder: &'a str,
    to: PathBuf,
}

impl Package<'_> {
    fn copy(&self, manifest: &str, workspace: &str) -> Result<()> {
        let mut kept = sections(manifest);
        kept.retain(|section| !section.starts_with("[dev-dependencies]"));
        if self.folder == PROGRAM {
            // The profiles are the same as in a clone. Without them, an installation takes minutes
            // longer.
            kept.push("\n");
            let profiles =
                sections(workspace).into_iter().filter(|it| it.starts_with("[profile.release"));
            let lines = profiles.flat_map(|section| section.split_inclusive('\n'));
            let packed = published(self.tree)?;
            kept.extend(lines.filter(|line| is_for_a_packed_package(line, &packed)));
        }
        write(&self.to.join("Cargo.toml"), kept.concat())?;
        for license in ["LICENSE-APACHE", "LICENSE-MIT"] {
            write(&self.to.join(license), self.tree.text(license)?)?;
        }
        for file in &self.tree.files {
            let name = file.strip_prefix(self.folder).and_then(|name| name.strip_prefix('/'));
            let is_test = |name: &str| TESTS.iter().any(|tests| name.starts_with(tests));
            let Some(name) = name.filter(|name| *name != "Cargo.toml" && !is_test(name)) else {
                continue;
            };
            if name.ends_with(".rs") {
                let text = self.carrying(name, &self.tree.text(file)?)?;
                write(&self.to.join(name), text)?;
            } else {
                write(&self.to.join(name), fs::read(self.tree.root.join(file))?)?;
            }
        }
        Ok(())
    }

    /// The text of a source file of this package. Each path that leads out of the package is
    /// replaced by a path into `carried/`, and its target is copied there.
    fn carrying(&self, name: &str, text: &str) -> Result<String> {
        let folder = Path::new(name).parent().unwrap_or(Path::new(""));
        let mut parts = text.split("\"../");
        let mut changed = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (path, rest) = part.split_once('"').context("a text that does not end")?;
            let target = resolved(&Path::new(self.folder).join(folder).join("..").join(path));
            let is_inside = Path::new(&target).starts_with(self.folder);
            if is_inside || !self.carry(&target)? {
                changed += &format!("\"../{part}");
                continue;
            }
            let up = "../".repeat(folder.components().count());
            let inside = format!("{up}carried/{target}");
            let end = if path.ends_with('/') { "/" } else { "" };
            changed += &format!("\"{}{end}\"{rest}", inside.trim_end_matches('/'));
        }
        Ok(changed)
    }

    /// Copies a file or a folder of the workspace into `carried/`. Returns false if it does not
    /// exist.
    fn carry(&self, target: &str) -> Result<bool> {
        if target.is_empty() {
            for (file, text) in splitbrain_appendices::pages(&self.tree.root)? {
                write(&self.to.join(format!("carried/{file}")), text)?;
            }
        }
        let mut is_found = false;
        for file in &self.tree.files {
            let is_meant = match target {
                "" => SOURCES.iter().any(|start| file.starts_with(start)) && !is_picture(file),
                _ => {
                    file.strip_prefix(target).is_some_and(|it| it.is_empty() || it.starts_with('/'))
                }
            };
            if is_meant && !TESTS.iter().any(|tests| file.contains(&format!("/{tests}"))) {
                let bytes = fs::read(self.tree.root.join(file))?;
                // Cargo leaves out folders that contain a manifest, so the copy gets another name.
                let end = if file.ends_with("Cargo.toml") { ".carried" } else { "" };
                write(&self.to.join(format!("carried/{file}{end}")), bytes)?;
                is_found = true;
            }
        }
        Ok(is_found)
    }
}

/// Whether a line of a profile names no package that stays in the repository.
fn is_for_a_packed_package(line: &str, packed: &[&str]) -> bool {
    let name = line.strip_prefix("splitbrain-").and_then(|rest| rest.split(['.', ' ']).next());
    name.is_none_or(|name| packed.iter().any(|directory| Path::new(directory).ends_with(name)))
}

/// Whether this is one of the guide's pictures, which the program only has inside the tour's pages.
fn is_picture(file: &str) -> bool {
    file == "tour/game.png" || file.starts_with("guide/src/figures/") && file.ends_with(".svg")
}

/// A path in the workspace without `..`.
fn resolved(path: &Path) -> String {
    let mut names = Vec::new();
    for component in path.components() {
        match component {
            Component::ParentDir => _ = names.pop(),
            other => names.push(other.as_os_str().to_string_lossy()),
        }
    }
    names.join("/")
}

fn write(file: &Path, bytes: impl AsRef<[u8]>) -> Result<()> {
    let folder = file.parent().context("a file is in a folder")?;
    fs::create_dir_all(folder).with_context(|| format!("make {}", folder.display()))?;
    fs::write(file, bytes).with_context(|| format!("write {}", file.display()))
}

/// The packages in a folder: `splitbrain-core-VERSION.crate`.
fn packages(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).with_context(|| format!("list {}", folder.display()))? {
        files.push(entry?.path());
    }
    files.retain(|file| file.extension().is_some_and(|end| end == "crate"));
    files.sort();
    Ok(files)
}

/// Prints the sizes of the packages. Returns whether none is too large.
fn sizes(folder: &Path) -> Result<bool> {
    let mut are_small = true;
    for file in packages(folder)? {
        let size = fs::metadata(&file)?.len();
        let remark = if size > PACKAGE_MAX { "   too large for a registry" } else { "" };
        let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
        println!("{PACKAGES}/{name:<40}{:>6} kB{remark}", size.div_ceil(1000));
        are_small &= size <= PACKAGE_MAX;
    }
    Ok(are_small)
}

/// Unpacks the packages, and checks whether each is complete.
fn is_whole(folder: &Path) -> Result<bool> {
    let mut others = String::from("[patch.crates-io]\n");
    let mut missing = Vec::new();
    for file in packages(folder)? {
        let tar = Command::new("tar").arg("-xzf").arg(&file).current_dir(folder).status();
        ensure!(tar.context("start tar")?.success(), "{} cannot be unpacked", file.display());
        let stem = file.file_stem().and_then(|stem| stem.to_str()).context("a package's name")?;
        let (name, _) = stem.rsplit_once('-').context("a package has a version")?;
        others += &format!("{name} = {{ path = {stem:?} }}\n");
        missing.extend(missing_in(&folder.join(stem))?);
    }
    for what in &missing {
        println!("missing: {what}");
    }
    // The packages are in no registry, so cargo needs the paths of the others.
    write(&folder.join(".cargo/config.toml"), others)?;
    let cargo = |package: &str, arguments: &[&str]| -> Result<bool> {
        let mut cargo = Command::new("cargo");
        let package = folder.join(format!("{package}-{}", env!("CARGO_PKG_VERSION")));
        cargo.args(arguments).current_dir(package).stdout(Stdio::null());
        Ok(cargo.status().context("start cargo")?.success())
    };
    Ok(missing.is_empty()
        && cargo("splitbrain-cli", &["metadata", "--quiet", "--format-version", "1"])?
        && cargo("splitbrain-sources", &["check", "--quiet", "--target-dir", "../checked"])?)
}

/// The files that the sources of an unpacked package include, but the package lacks.
fn missing_in(package: &Path) -> Result<Vec<String>> {
    let mut missing = Vec::new();
    let files = walked(package)?;
    for file in files.iter().filter(|file| file.ends_with(".rs") && !file.starts_with("carried/")) {
        let path = package.join(file);
        let text = fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?;
        let folder = path.parent().context("a file is in a folder")?;
        let lost = included(&text).into_iter().filter(|name| !folder.join(name).exists());
        missing.extend(lost.map(|name| format!("{}: {name}", path.display())));
    }
    Ok(missing)
}

/// The files and folders that a source file includes.
fn included(text: &str) -> Vec<&str> {
    let pieces: Vec<&str> = text.split('"').collect();
    let is_named = |before: &str, name: &str| {
        let before = before.trim_end();
        before.ends_with("include_str!(")
            || before.ends_with("#[path =")
            || name.trim_start_matches("../").starts_with("carried")
    };
    let pairs = pieces.windows(2).filter(|pair| is_named(pair[0], pair[1]));
    // After a text in a list that only quotes the macro, a comma follows, and no name.
    pairs.map(|pair| pair[1]).filter(|name| !name.starts_with(',')).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_outside_of_a_package_is_carried() {
        let tree = Tree::find().unwrap();
        let to = tree.root.join("target/package-test");
        let package = Package { tree: &tree, folder: "crates/cli", to: to.clone() };
        let check = |name: &str, text: &str, expected: &str| {
            let text = format!("a({text:?}, b)");
            assert_eq!(package.carrying(name, &text).unwrap(), format!("a({expected:?}, b)"));
        };
        check("src/a/b.rs", "../../../../demos/scenarios/", "../../carried/demos/scenarios/");
        check("src/a.rs", "../", "../");
        check(
            "build.rs",
            "../build/builder/src/patch.rs",
            "carried/crates/build/builder/src/patch.rs",
        );
        check("src/a/b.rs", "../main.rs", "../main.rs");
        check("src/a/b.rs", "../../../../unheard-of", "../../../../unheard-of");
        assert!(to.join("carried/crates/build/builder/src/patch.rs").is_file());
        fs::remove_dir_all(to).unwrap();
    }

    #[test]
    fn a_manifest_falls_into_its_sections() {
        let manifest = "# a\n[package]\nx = [\n    1\n]\n\n[a.b]\n";
        assert_eq!(sections(manifest), ["# a\n", "[package]\nx = [\n    1\n]\n\n", "[a.b]\n"]);
    }

    #[test]
    fn included_files_are_found() {
        let text = "include_str!(\"a.md\"); #[path = \"b.rs\"] mod b; x(\"../carried/c/\", \"d\");";
        assert_eq!(included(text), ["a.md", "b.rs", "../carried/c/"]);
        assert!(included("[\"include_str!(\", \"x\"]").is_empty());
    }
}
