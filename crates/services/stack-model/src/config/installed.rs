//! Finds the installed programs that a system needs.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use splitbrain_core::SharedSort;

use super::model::System;
use super::presets::{Install, Preset};

/// The interpreters that a version manager hides behind a slow script, and what makes each of them
/// print its real path.
const INTERPRETERS: [(&str, [&str; 2]); 3] = [
    ("python3", ["-c", "import sys; print(sys.executable)"]),
    ("ruby", ["-e", "puts RbConfig.ruby"]),
    ("node", ["-p", "process.execPath"]),
];

#[derive(Default)]
pub struct Installed {
    /// The variable `PATH` of all programs.
    pub path: String,
    /// The file of each preset's server.
    servers: Vec<(&'static Preset, PathBuf)>,
}

impl Installed {
    pub fn find(system: &System) -> Result<Self> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let mut directories = Vec::from_iter(std::env::split_paths(&path));
        let mut servers = Vec::new();
        for program in system.programs.iter().filter(|program| program.container.is_none()) {
            let Some(preset) = program.preset else { continue };
            let Preset { title: name, install: Install { apt, brew, prefixes, .. }, .. } = preset;
            let file = find_server(preset, &directories)?.with_context(|| {
                let commands = format!("'sudo apt install {apt}', or 'brew install {brew}'");
                format!("{} needs {name}, which is not installed. Run {commands}", program.name)
            })?;
            // Prefer the tools next to the server: Debian's own `psql` is a slow Perl wrapper.
            let own =
                file.parent().filter(|it| !prefixes.is_empty() && *it != Path::new("/usr/bin"));
            if let Some(own) = own.filter(|own| !directories.iter().any(|it| it == own)) {
                directories.insert(0, own.into());
            }
            servers.push((preset, file));
        }
        for (name, words) in INTERPRETERS {
            skip_shim(&mut directories, name, words, &system.directory);
        }
        let path = std::env::join_paths(directories)?.to_string_lossy().into();
        Ok(Self { path, servers })
    }

    pub fn server(&self, preset: &Preset) -> Option<OsString> {
        self.servers.iter().find(|it| it.0 == preset).map(|it| it.1.clone().into())
    }
}

fn find(directories: &[PathBuf], name: &str) -> Option<PathBuf> {
    let path = std::env::join_paths(directories).ok()?;
    which::which_in_global(name, Some(path)).ok()?.next()
}

fn find_server(preset: &Preset, path: &[PathBuf]) -> Result<Option<PathBuf>> {
    let Preset { title, install, .. } = preset;
    let directories = versioned_directories(&install.prefixes);
    let found = install.executables.iter().find_map(|it| find(path, it).or(find(&directories, it)));
    let Some(file) = found else { return Ok(None) };
    if let Some(oldest) = install.min_version {
        let printed = output(Command::new(&file).arg("--version")).unwrap_or_default();
        ensure!(
            major_version(&printed).is_none_or(|it| it >= oldest),
            "the preset needs {title} {oldest} or later, but found {printed}"
        );
    }
    // Redis is a symlink to an executable that picks its mode by name, so it must not be resolved.
    Ok(Some(if install.prefixes.is_empty() { file } else { file.canonicalize()? }))
}

/// The directories that match `PREFIX*/bin`, with the newest version of each prefix first.
fn versioned_directories(prefixes: &[String]) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for (parent, start) in prefixes.iter().filter_map(|it| it.rsplit_once('/')) {
        for entry in std::fs::read_dir(parent).into_iter().flatten().flatten() {
            if let Some(version) = entry.file_name().to_string_lossy().strip_prefix(start) {
                found.push((Path::new(parent).join(start), major_version(version), entry.path()));
            }
        }
    }
    found.shared_sort();
    found.into_iter().rev().map(|(.., directory)| directory.join("bin")).collect()
}

fn major_version(text: &str) -> Option<u32> {
    text.split(|it: char| !it.is_ascii_digit()).find_map(|it| it.parse().ok())
}

/// Puts the real interpreter's directory ahead of its shim's.
fn skip_shim(
    directories: &mut Vec<PathBuf>,
    name: &str,
    words: [&str; 2],
    here: &Path,
) -> Option<()> {
    let shim = find(directories, name)?;
    let at =
        directories.iter().position(|it| it.ends_with("shims") && Some(&**it) == shim.parent())?;
    let real = PathBuf::from(output(Command::new(&shim).args(words).current_dir(here))?);
    directories.insert(at, real.parent()?.into());
    Some(())
}

fn output(command: &mut Command) -> Option<String> {
    let output = command.stdin(Stdio::null()).output().ok().filter(|it| it.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_as_numbers() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        for name in ["pg-14", "pg-9.6", "pg-17", "other-18"] {
            std::fs::create_dir_all(root.join(name)).unwrap();
        }
        let found = versioned_directories(&[format!("{}/pg-", root.display())]);
        assert_eq!(found, ["pg-17/bin", "pg-14/bin", "pg-9.6/bin"].map(|it| root.join(it)));
    }
}
