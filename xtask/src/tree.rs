//! The project's files: where the root is, and which files belong to the project.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use walkdir::{DirEntry, WalkDir};

/// The variable that makes splitbrain fail where it would otherwise work around a failure.
pub(crate) const NO_FALLBACKS: &str = "SPLITBRAIN_NO_FALLBACKS";

/// The files of the project.
pub(crate) struct Tree {
    pub(crate) root: PathBuf,
    /// All files that are or could be committed, relative to the root, with `/` between folders.
    pub(crate) files: Vec<String>,
}

impl Tree {
    /// The tree that this program was built from.
    pub(crate) fn find() -> Result<Self> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"))
            .parent()
            .context("find the workspace above xtask")?
            .to_owned();
        Self::of(root)
    }

    /// The tree of a commit, which is cloned into this folder.
    pub(crate) fn at(&self, commit: &str, folder: &Path) -> Result<Self> {
        let git = |command: &mut Command| command.status().is_ok_and(|status| status.success());
        let is_there = folder.exists()
            || git(self.program("git", &["clone", "--quiet", "--no-checkout", "."]).arg(folder));
        let mut checkout = self.program("git", &["checkout", "--quiet", "--detach", commit]);
        ensure!(is_there && git(checkout.current_dir(folder)), "git cannot check out {commit}");
        Self::of(folder.into())
    }

    fn of(root: PathBuf) -> Result<Self> {
        ensure!(root.join("Cargo.lock").is_file(), "{} is not the workspace", root.display());
        let mut files = tracked(&root).map_or_else(|| walked(&root), Ok)?;
        files.retain(|file| root.join(file).is_file());
        files.sort();
        Ok(Self { root, files })
    }

    /// The text of a file. Bytes that are not text are replaced.
    pub(crate) fn text(&self, file: &str) -> Result<String> {
        let bytes = fs::read(self.root.join(file)).with_context(|| format!("read {file}"))?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// The files with this ending, such as `.rs`.
    pub(crate) fn ending<'a>(&'a self, end: &'a str) -> impl Iterator<Item = &'a str> {
        self.files.iter().map(String::as_str).filter(move |file| file.ends_with(end))
    }

    /// Cargo, in the root.
    pub(crate) fn cargo(&self, arguments: &[&str]) -> Command {
        self.program("cargo", arguments)
    }

    /// The folder in which cargo builds.
    pub(crate) fn target(&self) -> PathBuf {
        self.root.join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
    }

    /// The file of a program that cargo builds for the tests: `splitbrain`, `examples/hopeful`.
    pub(crate) fn file_of(&self, program: &str) -> PathBuf {
        self.target().join("debug").join(program)
    }

    /// The compiler for other platforms. It may be another one than that of the program.
    pub(crate) fn cross_compiler() -> String {
        std::env::var("SPLITBRAIN_WASM_RUSTC").unwrap_or_else(|_| "rustc".into())
    }

    /// Whether that compiler has the standard library of this platform.
    pub(crate) fn has_target(&self, target: &str) -> bool {
        let question = ["--print", "target-libdir", "--target", target];
        let answer = self.program(&Self::cross_compiler(), &question).output();
        answer.is_ok_and(|it| Path::new(String::from_utf8_lossy(&it.stdout).trim()).is_dir())
    }

    /// Such a program, in the root.
    pub(crate) fn built(&self, program: &str) -> Command {
        self.program(&self.file_of(program).to_string_lossy(), &[])
    }

    /// Builds the program `splitbrain` with the features that the tests give its packages. Returns
    /// its file.
    pub(crate) fn splitbrain(&self) -> Result<PathBuf> {
        // With an example, cargo also counts the features that only tests need.
        let mut build = self.cargo(&["build", "--quiet", "--workspace", "--bin", "splitbrain"]);
        let status = build
            .args(["--example", "splitbrain-trials", "--example", "splitbrain-site"])
            .status()?;
        ensure!(status.success(), "the program does not build");
        Ok(self.file_of("splitbrain"))
    }

    /// Builds `splitbrain` as users install it, and returns its path.
    pub(crate) fn release_build(&self) -> Result<PathBuf> {
        println!("building splitbrain");
        let mut cargo =
            self.cargo(&["build", "--quiet", "--release", "--package", "splitbrain-cli"]);
        ensure!(cargo.status().context("start cargo")?.success(), "splitbrain does not build");
        Ok(self.target().join("release/splitbrain"))
    }

    /// A program, in the root.
    pub(crate) fn program(&self, name: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(name);
        command.args(arguments).current_dir(&self.root);
        // Cargo describes xtask's package in these variables, and the build script of `ring`
        // watches them. If only some calls of cargo had them, `ring` would be compiled each time.
        for (variable, _) in std::env::vars_os() {
            let text = variable.to_string_lossy();
            if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
                command.env_remove(variable);
            }
        }
        command
    }
}

/// An FNV-1a hash, which unlike the standard library's is the same in every version of Rust.
pub(crate) fn stamp(text: &str) -> String {
    let mix = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01B3);
    format!("{:016x}", text.bytes().fold(0xCBF2_9CE4_8422_2325, mix))
}

/// The files that git would commit; `None` if there is no git or no repository.
fn tracked(root: &Path) -> Option<Vec<String>> {
    let output = Command::new("git")
        .args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"])
        .current_dir(root)
        .output()
        .ok()?;
    let list = String::from_utf8(output.stdout).ok()?;
    let files: Vec<String> = list.split_terminator('\0').map(str::to_owned).collect();
    (output.status.success() && !files.is_empty()).then_some(files)
}

/// Every file below the root, except for build output. This is for a source archive without git.
pub(crate) fn walked(root: &Path) -> Result<Vec<String>> {
    let is_output = |entry: &DirEntry| {
        let is_named = |name: &&str| entry.file_name() == *name;
        entry.file_type().is_dir() && ["target", ".git", ".splitbrain"].iter().any(is_named)
    };

    let mut files = Vec::new();
    let walk = WalkDir::new(root).min_depth(1).sort_by_file_name();
    for entry in walk.into_iter().filter_entry(|entry| !is_output(entry)) {
        let entry = entry?;
        if !entry.path().is_dir() {
            files.push(entry.path().strip_prefix(root)?.to_string_lossy().replace('\\', "/"));
        }
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn git_and_the_walk_agree_on_the_sources() {
        let tree = Tree::find().unwrap();
        let walked = walked(&tree.root).unwrap();
        let sources: Vec<&str> = tree.ending(".rs").collect();
        assert!(sources.contains(&"xtask/src/tree.rs"), "{sources:?}");
        for source in sources {
            assert!(walked.iter().any(|file| file == source), "the walk missed {source}");
        }
    }
}
