//! `cargo xtask semver`: whether programs that were written against a release still compile.
//!
//! IDEA        `cargo-semver-checks` compares the documentation of two versions of a crate, as
//!             JSON. This chore makes that JSON for all crates at once, which takes a tenth of the
//!             time that the tool needs for one crate after another.
//! CAVEATS     The tool takes ten minutes to build, so this is no step of the gate. It does not see
//!             into other crates: if an item moves to another crate and is re-exported, it reports
//!             a removal. It does not compare the types of arguments and results.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::tree::Tree;

/// The last release: see docs/compatibility.md.
const RELEASE: &str = "a5dfad50";

/// Compares each published crate of the release. Returns whether none has a break.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let has_tool = tree.cargo(&["semver-checks", "--version"]).output()?.status.success();
    ensure!(has_tool, "install the tool first: cargo install --locked cargo-semver-checks");
    let release = options.iter().find_map(|it| it.strip_prefix("--release=")).unwrap_or(RELEASE);
    let folder = tree.root.join("target/semver");
    let released = tree.at(release, &folder.join(release))?;
    let packages = published(&released)?;
    let [old, new] = [(&released, "release"), (tree, "now")].map(|(tree, name)| {
        let target = folder.join(name);
        document(tree, &packages, &target).map(|()| target.join("doc"))
    });
    let (old, new, now) = (old?, new?, published(tree)?);
    let mut broken = Vec::new();
    for Package { name, features } in &packages {
        let kept = now.iter().find(|package| package.name == *name).map(|it| &it.features);
        let lost = features.iter().filter(|feature| !kept.is_some_and(|it| it.contains(feature)));
        broken.extend(lost.map(|feature| format!("{name} has lost its feature {feature}")));
        let file = format!("{}.json", name.replace('-', "_"));
        // A replaced name is hidden in the documentation, and must still be there.
        let shown = fs::read_to_string(new.join(&file))?.replace("doc(hidden)", "doc(inline)");
        fs::write(new.join(&file), shown)?;
        let mut check = tree.cargo(&["semver-checks", "--release-type", "minor"]);
        check.arg("--baseline-rustdoc").arg(old.join(&file));
        if !check.arg("--current-rustdoc").arg(new.join(&file)).status()?.success() {
            broken.push(format!("{name} has a break: see above"));
        }
    }
    broken.iter().for_each(|what| println!("{what}"));
    println!("semver: {} crates of {release}, {} breaks", packages.len(), broken.len());
    Ok(broken.is_empty())
}

/// A published crate with a library.
struct Package {
    name: String,
    features: Vec<String>,
}

fn published(tree: &Tree) -> Result<Vec<Package>> {
    let mut packages = Vec::new();
    for file in tree.ending("/Cargo.toml").filter(|file| file.starts_with("crates/")) {
        let manifest: toml::Table = tree.text(file)?.parse()?;
        let is_private = manifest["package"].get("publish") == Some(&false.into());
        if !is_private && tree.files.contains(&file.replace("Cargo.toml", "src/lib.rs")) {
            let name = manifest["package"]["name"].as_str().context("a package has a name")?;
            let features = manifest.get("features").and_then(toml::Value::as_table);
            let features = features.into_iter().flat_map(toml::Table::keys).cloned().collect();
            packages.push(Package { name: name.into(), features });
        }
    }
    Ok(packages)
}

/// Writes the documentation of these packages as JSON, as the tool itself would.
fn document(tree: &Tree, packages: &[Package], target: &Path) -> Result<()> {
    const FLAGS: &str = "-Z unstable-options --output-format=json --document-private-items \
                         --document-hidden-items --cap-lints=allow";
    let mut cargo: Command = tree.cargo(&["doc", "--quiet", "--lib", "--no-deps", "--target-dir"]);
    cargo.arg(target).args(packages.iter().flat_map(|package| ["--package", &package.name]));
    cargo.envs([("RUSTC_BOOTSTRAP", "1"), ("RUSTDOCFLAGS", FLAGS)]);
    ensure!(cargo.status()?.success(), "{} cannot be documented", tree.root.display());
    Ok(())
}
