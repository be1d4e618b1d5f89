//! Builds a node through plain cargo, if the direct call of the compiler does not work.
//!
//! PROBLEM     A later cargo may keep its files in a way that our call of the compiler does not
//!             foresee. That must cost the user time, and no more.
//! IDEA        The node becomes a package of its own, which depends on the library's sources. Cargo
//!             compiles the library once more for it.
//! RULES       The direct call is always tried first. It fails within moments, and so nothing must
//!             be reset when it works again.

use std::fs::{self, File};
use std::io::{self, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use splitbrain_term::CLEAR_LINE;
use toml::{Table, Value};

use crate::fallback;
use crate::workspace::{self, Workspace};

/// The name of the package and of its program.
const NAME: &str = "node";

/// The folder for everything that is built in this way.
pub(crate) fn folder(workspace: &Workspace) -> PathBuf {
    workspace.target.join("through-cargo")
}

/// Tells the user that cargo builds their programs, unless they have been told. `why` is what the
/// compiler has said.
///
/// # Errors
/// When there is no compiler, the user's cache cannot be written, or fallbacks are forbidden.
pub fn announce(why: &str) -> Result<()> {
    fallback::permit(why)?;

    let folder = folder(&workspace::program()?);
    fs::create_dir_all(&folder)?;
    let file = folder.join("why.txt");
    if let Ok(mut kept) = File::create_new(&file) {
        kept.write_all(why.as_bytes())?;
        // A line of progress may be under way.
        let erase = if io::stderr().is_terminal() { CLEAR_LINE } else { "" };
        write!(
            io::stderr(),
            "{erase}Calling rustc directly failed, so your nodes will be built with cargo. The \
             first\nbuild takes a few minutes. The compiler output is in\n{}\n",
            file.display()
        )?;
    }
    Ok(())
}

/// Makes a package in `folder` for this main file. Returns the command that builds it, to which
/// options of the compiler can be added, and the file that the command makes.
pub(crate) fn command(
    workspace: &Workspace,
    profile: &str,
    main: &Path,
    packages: &[&str],
) -> Result<(Command, PathBuf)> {
    let folder = folder(workspace);
    let ours = fs::read_to_string(workspace.root.join("Cargo.toml"))?;
    let package = folder.join("package");
    fs::create_dir_all(&package)?;
    fs::write(package.join("Cargo.toml"), manifest(&ours, &workspace.root, main, packages)?)?;
    fs::copy(workspace.root.join("Cargo.lock"), package.join("Cargo.lock"))?;
    let mut cargo = Command::new("cargo");
    // The folder decides which toolchain rustup chooses.
    cargo.current_dir(&workspace.root).args(["rustc", "--quiet", "--profile", profile]);
    cargo.arg("--manifest-path").arg(package.join("Cargo.toml"));
    cargo.arg("--target-dir").arg(folder.join("target")).arg("--");
    workspace::forget_this_package(&mut cargo);
    let made = folder.join("target").join(workspace::folder_of(profile)).join(NAME);
    Ok((cargo, made))
}

/// The manifest of a node, with the versions and profiles of the workspace in `root`.
fn manifest(ours: &str, root: &Path, main: &Path, packages: &[&str]) -> Result<String> {
    let text = |path: &Path| path.to_str().map(Value::from).context("the path is not valid UTF-8");
    let ours: Table = ours.parse()?;
    let mut dependencies = Table::new();
    for name in packages {
        let known = ours["workspace"]["dependencies"].get(name);
        let mut dependency = known.with_context(|| format!("package {name} not found"))?.clone();
        if let Some(table) = dependency.as_table_mut() {
            table.remove("default-features");
        }
        if let Some(path) = dependency.get_mut("path") {
            *path = text(&root.join(path.as_str().unwrap_or_default()))?;
        }
        dependencies.insert((*name).into(), dependency);
    }
    let (main, profile) = (text(main)?, ours["profile"].clone());
    let manifest = toml::toml! {
        package = { name = NAME, edition = "2024" }
        workspace = {}
        bin = [{ name = NAME, path = main }]
        dependencies = dependencies
        profile = profile
    };
    Ok(manifest.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_gets_the_packages_and_profiles_of_the_workspace() {
        let ours = splitbrain_sources::text("Cargo.toml").unwrap();
        let (root, main) = (Path::new("/a \"b\""), Path::new("/n/main.rs"));
        let text = manifest(ours, root, main, &["litemap", "splitbrain-checkers"]).unwrap();
        let made: Table = text.parse().unwrap();
        let judges = &made["dependencies"]["splitbrain-checkers"];
        assert_eq!(judges["path"].as_str(), Some("/a \"b\"/crates/checking/checkers"));
        assert_eq!(judges.get("default-features"), None, "it has all judges");
        assert!(made["dependencies"]["litemap"].is_str());
        assert_eq!(made["bin"][0]["path"].as_str(), Some("/n/main.rs"));
        assert_eq!(made["profile"]["quick"]["inherits"].as_str(), Some("release"));
        assert!(manifest(ours, root, main, &["left-pad"]).is_err());
    }
}
