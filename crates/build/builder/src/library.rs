//! The compiled packages with which nodes and exercises are linked.
//!
//! PROBLEM     These packages take the compiler a minute or two, and a node takes it seconds.
//! IDEA        Cargo compiles them once, and reports where it has put them. In a checkout, it has
//!             already compiled them for the program `splitbrain`. It also notices what is missing
//!             after an interrupted build, so it is asked before each call of the compiler.
//! RULES       Only the files that cargo reports are used, wherever they lie: the layout of its
//!             folders is not stable. A package's metadata may be a file of its own.
//! READ NEXT   through_cargo.rs

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;

use anyhow::{Result, bail};
use serde_json::Value;

use crate::process::{self, Lines, Patience};
use crate::workspace::{self, RELEASE, Workspace};

/// Compiled packages.
#[derive(Debug)]
pub struct Library {
    /// The files of each package, by its name in Rust: its code, and its metadata.
    files: BTreeMap<String, Vec<PathBuf>>,
    /// The folders with all of them, and with their macros.
    folders: BTreeSet<PathBuf>,
    /// The compiler that has made them.
    rustc: PathBuf,
}

/// How fast the library must be.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Speed {
    /// Whichever build is available soonest will do.
    Any,
    /// It must be optimised, and have all judges. The library of `cargo splitbrain` is neither.
    Full,
}

/// Gets the progress of cargo: the number of finished packages, and of all packages.
pub type Progress<'a> = &'a (dyn Fn(u32, u32) + Sync);

/// The package whose features choose the library's packages.
const LINKED: &str = "splitbrain-node-deps";
/// The package of the program.
const CLI: &str = "splitbrain-cli";
/// This file in the cache shows that the optimized library has been built.
const OPTIMIZED: &str = "optimized";

impl Speed {
    /// The cargo profile of a library with this speed, for a program that has this profile.
    pub(crate) fn profile(self, own: &'static str) -> &'static str {
        if self == Self::Full && own == "quick" { RELEASE } else { own }
    }
}

impl Library {
    /// The library and `more` packages, which are compiled now if necessary; `None` if the user
    /// stopped it.
    ///
    /// # Errors
    /// When cargo cannot build them.
    pub fn find(
        speed: Speed,
        more: &[&str],
        stop: &AtomicBool,
        progress: Progress<'_>,
    ) -> Result<Option<Self>> {
        let workspace = workspace::program()?;
        let marker = workspace.target.join(OPTIMIZED);
        let is_first_build = !workspace.is_checkout && !marker.exists();
        let profile = speed.profile(if is_first_build { "quick" } else { workspace.profile });
        let mut cargo = command(&workspace, profile, more);
        cargo.arg("--message-format=json-render-diagnostics");
        cargo.envs([("CARGO_TERM_PROGRESS_WHEN", "always"), ("CARGO_TERM_PROGRESS_WIDTH", "80")]);
        let (found, errors) = (Mutex::new(Vec::new()), Mutex::new(String::new()));
        let on_message = |line: &str| {
            if let (Some(package), Ok(mut found)) = (package(line), found.lock()) {
                found.push(package);
            }
            false
        };
        let on_error = |line: &str| match (progress_of(line), errors.lock()) {
            (Some((done, of)), _) => progress(done, of),
            (None, Ok(mut errors)) if is_news(line) => *errors += &format!("{line}\n"),
            (None, _) => (),
        };
        let lines = Lines { out: &on_message, errors: &on_error };
        let ended = process::run(&mut cargo, stop, Patience::default(), lines)?;
        let Some(status) = ended.status else { return Ok(None) };
        if !status.success() {
            let (target, errors) = (workspace.target.display(), errors.into_inner()?);
            bail!(
                "cargo failed to build the splitbrain library in {target}:\n{}",
                errors.trim_end()
            );
        }
        if is_first_build && profile == RELEASE {
            std::fs::write(marker, "")?;
        }
        let found = found.into_inner()?;
        let in_toolchain = Some(workspace.toolchain()?.join("bin/rustc")).filter(|it| it.is_file());
        Ok(Some(Self {
            folders: found
                .iter()
                .flat_map(|(_, files)| files)
                .filter_map(|file| file.parent().map(Path::to_owned))
                .collect(),
            files: found.into_iter().collect(),
            rustc: workspace::chosen_compiler().or(in_toolchain).unwrap_or_else(|| "rustc".into()),
        }))
    }

    /// The command that compiles the library for [`Speed::Full`] ahead of time, or `None` if that
    /// library is already in use.
    ///
    /// # Errors
    /// When there is no compiler, or the user's cache cannot be written.
    pub fn optimized_build() -> Result<Option<Command>> {
        let workspace = workspace::program()?;
        let profile = Speed::Full.profile(workspace.profile);
        let is_in_use = if workspace.is_checkout {
            profile == workspace.profile
        } else {
            workspace.target.join(OPTIMIZED).exists()
        };
        Ok((!is_in_use).then(|| command(&workspace, profile, &[])))
    }

    /// The compiler that can link with the library.
    pub fn rustc(&self) -> Command {
        Command::new(&self.rustc)
    }

    /// The folders that the compiler must be able to read.
    pub fn folders(&self) -> Vec<PathBuf> {
        self.folders.iter().cloned().collect()
    }

    /// Lets the file that a compiler gets use these packages. If the library lacks one of them, the
    /// compiler says so.
    pub fn pass_to(&self, rustc: &mut Command, packages: &[&str]) {
        for folder in &self.folders {
            rustc.arg("-L").arg(format!("dependency={}", folder.display()));
        }
        for name in packages.iter().map(|package| package.replace('-', "_")) {
            for file in self.files.get(&name).into_iter().flatten() {
                rustc.arg("--extern").arg(format!("{name}={}", file.display()));
            }
        }
    }

    /// Whether a call of the compiler has failed by the program's own code. It has, if the compiler
    /// has reported `errors` without crashing, and accepts a program that only names the packages.
    /// `rustc` may write to `folder`.
    pub fn blames_the_code(
        &self,
        errors: &str,
        (mut rustc, folder): (Command, &Path),
        packages: &[&str],
    ) -> bool {
        if !errors.contains("error") || errors.contains("internal compiler error") {
            return false;
        }
        // An error that points to a line comes before the linker, so nobody waits for that.
        let made = if errors.contains("--> ") { "--emit=metadata" } else { "--emit=link" };
        rustc.args(["-", "--edition=2024", "--crate-name=probe", made, "--out-dir"]);
        self.pass_to(rustc.arg(folder), packages);
        let used = packages.iter().map(|name| format!("use {} as _;", name.replace('-', "_")));
        rustc.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        rustc.spawn().is_ok_and(|mut child| {
            let text = used.collect::<String>() + "fn main() {}";
            let written = child.stdin.take().map(|mut input| input.write_all(text.as_bytes()));
            child.wait().is_ok_and(|status| status.success()) && matches!(written, Some(Ok(())))
        })
    }
}

/// The command that builds the library. Cargo compiles a package again if it gets other features,
/// so in a checkout the command names what the program or the tests were built with.
fn command(workspace: &Workspace, profile: &str, more: &[&str]) -> Command {
    let mut cargo = workspace.build(profile);
    if profile == "dev" {
        cargo.args(["--workspace", "--example", "splitbrain-trials"]);
        return cargo;
    }
    let is_own = workspace.is_checkout && profile == workspace.profile;
    match profile {
        "quick" if is_own => cargo.args(["--package", CLI, "--no-default-features"]),
        _ if is_own => cargo.args(["--package", CLI]),
        _ => cargo.arg(format!("--features={LINKED}/every-node")),
    };
    cargo.args(["--package", LINKED]);
    cargo.args(more.iter().map(|package| format!("--features={LINKED}/{package}")));
    cargo
}

/// The name and the files of a package of the library, if a message of cargo has them.
fn package(message: &str) -> Option<(String, Vec<PathBuf>)> {
    let message: Value = serde_json::from_str(message).ok()?;
    let target = &message["target"];
    target["kind"].as_array()?.iter().find(|kind| *kind == "lib" || *kind == "proc-macro")?;
    let name = target["name"].as_str()?;
    let is_named = [CLI, LINKED].contains(&name.replace('_', "-").as_str());
    let files = message["filenames"].as_array()?.iter().filter_map(Value::as_str);
    (!is_named).then(|| (name.into(), files.map(PathBuf::from).collect()))
}

/// Parses cargo's progress bar: `    Building [===>    ] 12/38: syn`.
pub fn progress_of(line: &str) -> Option<(u32, u32)> {
    let (_, rest) = line.split_once("Building [")?;
    let (_, rest) = rest.split_once("] ")?;
    let (done, rest) = rest.split_once('/')?;
    let end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
    Some((done.parse().ok()?, rest[..end].parse().ok()?))
}

/// Whether a line of cargo says more than what it is working on.
fn is_news(line: &str) -> bool {
    !line.trim().is_empty() && !line.contains("Compiling ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cargos_progress_is_understood() {
        let bar = "    Building [=====>          ] 12/38: serde_core, syn";
        assert_eq!(progress_of(bar), Some((12, 38)));
        assert_eq!(progress_of("    Building [=>] 1/2"), Some((1, 2)));
        assert_eq!(progress_of("   Compiling syn v3.0.9"), None);
    }

    #[test]
    fn a_package_has_the_files_that_cargo_reports() {
        let message = r#"{"reason":"compiler-artifact","target":{"kind":["lib"],"name":"a"},
            "filenames":["/any/where/liba-1.rlib","/else/where/liba-1.rmeta"]}"#;
        let files = vec!["/any/where/liba-1.rlib".into(), "/else/where/liba-1.rmeta".into()];
        assert_eq!(package(message), Some(("a".into(), files)));
        assert_eq!(package(&message.replace("lib\"]", "bin\"]")), None);
        assert_eq!(package(&message.replace("\"a\"", "\"splitbrain_node_deps\"")), None);
    }
}
