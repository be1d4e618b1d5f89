//! `cargo xtask dist`: builds the release archive, packages and image in `target/dist`.
//!
//! PROBLEM     In its checkout, the program finds its sources and its compiled packages. So the
//!             gate does not show that it works for somebody who has only downloaded it.
//! IDEA        The archive is unpacked outside of the repository, and used there with an empty
//!             cache.
//! RULES       1. An archive stays only if it has passed.
//!             2. Only the exercise may need Rust: the other commands get an empty `PATH`.
//! CAVEATS     The program knows the folder in which it was built, to recognise its checkout. The
//!             compiler replaces all other paths of this machine.
//! READ NEXT   dist/packages.rs → user.rs → wallet.rs

mod image;
mod packages;
mod platform;
mod user;
mod wallet;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context, Result, ensure};

use crate::tree::Tree;
use packages::Packages;
use user::User;

const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The folder of the archives.
const DIST: &str = "target/dist";
/// The build has flags of its own, so it gets its own directory.
const BUILD: &str = "target/dist-build";
/// The name of the program.
const PROGRAM: &str = "splitbrain";
/// The files that go with the program.
const TEXTS: [&str; 3] = ["LICENSE-APACHE", "LICENSE-MIT", "README.md"];

/// Makes the archive, and tries it. Returns whether it has passed.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let value = |name: &str| options.iter().find_map(|option| option.strip_prefix(name));
    value("--tag=").map_or(Ok(()), check_tag)?;
    let target = host(tree)?;
    let program = match value("--program=") {
        Some(file) => file.into(),
        None => build(tree, &target)?,
    };
    let folder = tree.root.join(DIST);
    let archive = Archive { folder, name: format!("{PROGRAM}-{VERSION}-{target}") };
    let is_quick = options.iter().any(|option| option == "--quick");
    let packages = cfg!(target_os = "linux").then(|| Packages::new(tree, &program)).transpose()?;
    let mut files = Vec::from(archive.files().map(|file| archive.folder.join(file)));
    files.extend(packages.iter().flat_map(|it| [it.wheel.clone(), it.npm.clone()]));
    let passed = archive.pack(tree, &program).and_then(|()| {
        packages.iter().try_for_each(|it| it.pack(tree, &program))?;
        User::new(tree, &archive, packages.as_ref())?.tries(!is_quick)
    });
    if !matches!(passed, Ok(true)) {
        files.iter().for_each(|file| _ = fs::remove_file(file));
        return passed;
    }
    if !is_quick {
        match image::build(tree, &program, value("--base="))? {
            Some(image) => files.push(image),
            None => println!("image       not built, because neither Docker nor Podman is running"),
        }
    }
    for file in files {
        let (name, size) = (file.strip_prefix(&tree.root)?.display(), file.metadata()?.len());
        println!("{name:<70}{:>7} kB", size.div_ceil(1000));
    }
    Ok(true)
}

fn check_tag(tag: &str) -> Result<()> {
    ensure!(tag == format!("v{VERSION}"), "the tag is {tag}, but Cargo.toml says {VERSION}");
    Ok(())
}

/// The target for which the compiler builds, such as `x86_64-unknown-linux-gnu`.
fn host(tree: &Tree) -> Result<String> {
    Ok(output(&mut tree.program("rustc", &["--print", "host-tuple"]))?.trim().into())
}

/// Builds the program with full optimization, and without the paths of this machine.
fn build(tree: &Tree, target: &str) -> Result<PathBuf> {
    println!("dist: building {PROGRAM} {VERSION} for {target}");
    let mut cargo = tree.cargo(&["build", "--profile=dist", "--locked", "-p", "splitbrain-cli"]);
    cargo.args(["--bin", PROGRAM, "--target-dir", BUILD]);
    // If several folders fit a path, the last one counts.
    let variables = [("HOME", "user"), ("RUSTUP_HOME", "rustup"), ("CARGO_HOME", "cargo")];
    let named = variables.map(|(variable, name)| Some((env::var(variable).ok()?, name)));
    let root = (tree.root.display().to_string(), PROGRAM);
    let folders = named.into_iter().flatten().chain([root]).filter(|(folder, _)| folder.len() > 1);
    let pairs: Vec<String> = folders.map(|(folder, name)| format!("{folder}={name}")).collect();
    let flags: Vec<String> = pairs.iter().map(|it| format!("--remap-path-prefix={it}")).collect();
    cargo.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"));
    // `ring` has C code, whose assertions name their files. Spaces separate the flags.
    let of_c = pairs.iter().filter(|pair| !pair.contains(char::is_whitespace));
    let of_c: Vec<String> = of_c.map(|pair| format!("-ffile-prefix-map={pair}")).collect();
    cargo.env("CFLAGS", of_c.join(" "));
    ensure!(cargo.status().context("start cargo")?.success(), "the program does not build");
    Ok(tree.root.join(BUILD).join("dist").join(PROGRAM))
}

/// An archive, with its checksum beside it.
struct Archive {
    folder: PathBuf,
    /// The name of the one folder in it.
    name: String,
}

impl Archive {
    /// The names of the archive and of its checksum.
    fn files(&self) -> [String; 2] {
        ["tar.gz", "tar.gz.sha256"].map(|end| format!("{}.{end}", self.name))
    }

    fn pack(&self, tree: &Tree, program: &Path) -> Result<()> {
        let (content, [archive, checksum]) = (self.folder.join(&self.name), self.files());
        _ = fs::remove_dir_all(&content);
        fs::create_dir_all(&content).with_context(|| format!("make {}", content.display()))?;
        let texts = TEXTS.map(|name| (tree.root.join(name), name));
        for (file, name) in texts.into_iter().chain([(program.into(), PROGRAM)]) {
            fs::copy(&file, content.join(name))
                .with_context(|| format!("copy {}", file.display()))?;
        }
        // The archive names no user of this machine, and has none of macOS's extra files.
        let mut tar = Command::new("tar");
        tar.args(if cfg!(target_os = "macos") {
            ["--uid=0", "--gid=0"]
        } else {
            ["--owner=0", "--group=0"]
        });
        tar.args(["--numeric-owner", "-czf", &archive, &self.name]).env("COPYFILE_DISABLE", "1");
        output(tar.current_dir(&self.folder))?;
        fs::remove_dir_all(&content)?;
        let line = output(sha256().arg(&archive).current_dir(&self.folder))?;
        Ok(fs::write(self.folder.join(checksum), line)?)
    }

    /// Does in this folder what follows a download. Returns the program's file.
    fn unpack(&self, into: &Path) -> Result<PathBuf> {
        let [archive, checksum] = self.files();
        for file in [&archive, &checksum] {
            fs::copy(self.folder.join(file), into.join(file))?;
        }
        output(sha256().args(["-c", &checksum]).current_dir(into))?;
        output(Command::new("tar").args(["-xzf", &archive]).current_dir(into))?;
        Ok(into.join(&self.name).join(PROGRAM))
    }
}

/// This system's program for checksums.
fn sha256() -> Command {
    if !cfg!(target_os = "macos") {
        return Command::new("sha256sum");
    }
    let mut shasum = Command::new("shasum");
    shasum.args(["-a", "256"]);
    shasum
}

/// What a tool prints. It must succeed.
pub(crate) fn output(tool: &mut Command) -> Result<String> {
    let name = tool.get_program().to_string_lossy().into_owned();
    let output = tool.output().with_context(|| format!("start {name}"))?;
    ensure!(output.status.success(), "{name} fails: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_names_the_version() {
        assert!(check_tag(&format!("v{VERSION}")).is_ok());
        assert!(check_tag(VERSION).is_err() && check_tag("v0.0.1").is_err());
    }
}
