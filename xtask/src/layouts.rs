//! A new user's first commands, in each way in which the program may have to compile nodes.
//!
//! PROBLEM     The program calls the compiler with files that cargo has built. Where these lie
//!             depends on the version of cargo, and the gate has only one.
//! IDEA        Earlier versions have the layout of cargo 1.100 as an unstable option. A compiler
//!             that refuses our direct call stands for a change that nobody has foreseen.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use crate::plan::Step;
use crate::tree::{NO_FALLBACKS, Tree};

/// A way in which nodes are compiled.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    /// With the layout of the installed cargo.
    Usual,
    /// With a folder for each package, and with metadata that is not in the rlib.
    Newest,
    /// Through cargo, because the direct call of the compiler fails.
    Broken,
}

/// The option for metadata has another name from cargo 1.99 on.
const NEWEST: [(&str, &str); 4] = [
    ("RUSTC_BOOTSTRAP", "1"),
    ("CARGO_UNSTABLE_BUILD_DIR_NEW_LAYOUT", "true"),
    ("CARGO_UNSTABLE_NO_EMBED_METADATA", "true"),
    ("CARGO_UNSTABLE_EMBED_METADATA", "false"),
];

/// A compiler that links packages only for cargo. It says that it is installed in `HOME`.
const REFUSING: &str = r#"#!/bin/sh
[ "$*" = "--print sysroot" ] && exec echo 'HOME'
case "$CARGO_PKG_NAME:$*" in :*--extern*) echo "error: broken on purpose" >&2; exit 1 ;; esac
exec 'HOME/libexec/rustc' "$@"
"#;

/// What the program says, once, when cargo takes over.
const TAKEN_OVER: &str = "will be built with cargo";
const REMEDY: &str = "See docs/internals/release.md.";

/// The CI jobs in the `layouts` group.
pub(crate) const NAMES: [&str; 4] = ["newest", "course", "usual", "broken"];

/// The steps of one of these jobs.
pub(crate) fn steps<'a>(tree: &'a Tree, name: &str) -> Vec<Step<'a>> {
    let way = match name {
        "newest" => Way::Newest,
        "usual" => Way::Usual,
        "broken" => Way::Broken,
        _ => return vec![course(tree)],
    };
    let commands = move || {
        let user = User::new(tree, way)?;
        user.begins()?;
        user.builds_the_store()?;
        Ok(true)
    };
    vec![Step::call("commands", commands, REMEDY)]
}

/// `cargo xtask course`, with the newest layout.
fn course(tree: &Tree) -> Step<'_> {
    let walk = move || {
        let mut xtask = User::new(tree, Way::Newest)?.command(std::env::current_exe()?);
        Ok(xtask.arg("course").status()?.success())
    };
    Step::call("course", walk, "The first steps of a learner fail: see the message above.")
}

/// A user with a clone, and an empty folder for runs and exercises.
struct User<'a> {
    tree: &'a Tree,
    way: Way,
    target: PathBuf,
    folder: PathBuf,
}

impl<'a> User<'a> {
    /// Only what cargo has built for the program is kept from an earlier run.
    fn new(tree: &'a Tree, way: Way) -> Result<Self> {
        let name = if way == Way::Newest { "newest" } else { "usual" };
        let target = tree.root.join("target/layouts").join(name);
        for stale in ["user", "programs", "toolchain", "through-cargo"] {
            let _ = fs::remove_dir_all(target.join(stale));
        }
        let user = Self { tree, way, folder: target.join("user"), target };
        fs::create_dir_all(&user.folder)?;
        if way == Way::Broken {
            refusing_toolchain(tree, &user.target.join("toolchain"))?;
        }
        Ok(user)
    }

    fn begins(&self) -> Result<()> {
        let lab = self.folder.join("learned").display().to_string();
        for line in [&["demo"][..], &["splitbrain", "--version"], &["learn", &lab]] {
            let status = self.command("cargo").args(line).stdout(Stdio::null()).status()?;
            ensure!(status.success(), "`cargo {}` ends with {status}", line.join(" "));
        }
        let first = self.types("sim raft --seeds 0..20", 0, "20 runs passed")?;
        ensure!(first.contains(TAKEN_OVER) == (self.way == Way::Broken), "{first}");
        self.types("sim abd/no-write-back", 1, "✗ abd/no-write-back  LIN-")?;
        // `view` has this command play each figure.
        let figure = self.tree.root.join("guide/src/figures/raft-replication.txt");
        fs::copy(figure, self.folder.join("figure.txt"))?;
        self.types("stage figure.txt film", 0, "")?;
        ensure!(fs::metadata(self.folder.join("film"))?.len() > 0, "the figure has no film");
        let lab = Self { folder: self.folder.join("lab"), target: self.target.clone(), ..*self };
        self.types("init lab", 0, "The path")?;
        let source = lab.folder.join("exercises/echo/echo.rs");
        fs::write(&source, "fn main() { let _: u64 = \"\"; }\n")?;
        lab.types("check echo", 3, "mismatched types")?;
        fs::write(&source, self.tree.text("course/echo/solution.rs")?)?;
        lab.types("check echo", 0, "correct")?;
        lab.types("report", 0, "1 exercise")?;
        lab.types("verify .", 0, "echo")?;
        let has_taken_over = self.target.join("through-cargo").exists();
        ensure!(has_taken_over == (self.way == Way::Broken), "see {}", self.target.display());
        Ok(())
    }

    fn builds_the_store(&self) -> Result<()> {
        let lab = Self { folder: self.folder.join("lab"), target: self.target.clone(), ..*self };
        lab.types("check store-log", 1, "✗ store-log")?;
        let ours = self.tree.text("course/store/solution/src/log.rs")?;
        fs::write(lab.folder.join("store/src/log.rs"), ours)?;
        lab.types("check store-log", 0, "correct").map(drop)
    }

    /// Runs a command of the program, which must end with this status and print this text.
    fn types(&self, line: &str, status: i32, text: &str) -> Result<String> {
        println!("$ splitbrain {line}");
        let was_told = self.target.join("through-cargo").exists();
        let mut program = self.command(self.target.join("quick/splitbrain"));
        let output = program.args(line.split(' ')).current_dir(&self.folder).output()?;
        let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let is_right = output.status.code() == Some(status) && said.contains(text);
        ensure!(is_right, "it ends with {}, and says:\n{said}", output.status);
        ensure!(!(was_told && said.contains(TAKEN_OVER)), "it is said twice:\n{said}");
        Ok(said)
    }

    fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = self.tree.program(&program.as_ref().to_string_lossy(), &[]);
        command.env("CARGO_TARGET_DIR", &self.target).env("NO_COLOR", "1").stdin(Stdio::null());
        match self.way {
            Way::Usual => &mut command,
            Way::Newest => command.envs(NEWEST),
            Way::Broken => {
                let rustc = self.target.join("toolchain/bin/rustc");
                command.env("RUSTC", rustc).env_remove(NO_FALLBACKS)
            }
        };
        command
    }
}

/// Makes a toolchain with the compiler [`REFUSING`]. `verify` confines the compiler to the folders
/// of its toolchain, so these lead to the real one.
fn refusing_toolchain(tree: &Tree, home: &Path) -> Result<()> {
    let real = tree.program("rustc", &["--print", "sysroot"]).output().context("start rustc")?;
    let real = PathBuf::from(String::from_utf8(real.stdout)?.trim_end());
    fs::create_dir_all(home.join("bin"))?;
    for (to, link) in [("lib", "lib"), ("bin", "libexec"), ("bin/cargo", "bin/cargo")] {
        symlink(real.join(to), home.join(link))?;
    }
    let rustc = home.join("bin/rustc");
    fs::write(&rustc, REFUSING.replace("HOME", &home.to_string_lossy()))?;
    Ok(fs::set_permissions(rustc, fs::Permissions::from_mode(0o755))?)
}
