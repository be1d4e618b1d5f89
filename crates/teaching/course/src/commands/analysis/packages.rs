//! Installs the library under test inside an analysis directory.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, bail, ensure};
use splitbrain_builder::process::{self, Patience, UNHEARD};
use splitbrain_builder::workspace;

use super::settings::{Registry, Settings};
use crate::commands::grading::foreign::printable;
use crate::commands::grading::outcome::last_lines;

pub(super) struct Packages<'a> {
    pub(super) settings: &'a Settings,
    pub(super) directory: &'a Path,
    pub(super) stop: &'a AtomicBool,
}

impl Packages<'_> {
    /// Installs this version of the library and the other packages, unless they are already there.
    pub(super) fn install(&self, version: &str) -> Result<()> {
        let Settings { library, registry, packages, .. } = self.settings;
        let (command, separator) = match registry {
            Registry::Pip => (
                "python3 -m pip install --quiet --disable-pip-version-check --target .packages",
                "==",
            ),
            Registry::Npm => {
                ("npm install --prefix . --no-save --ignore-scripts --no-audit --no-fund", "@")
            }
            Registry::Cargo => ("cargo add --manifest-path Cargo.toml", "@="),
        };
        let command = format!("{command} {library}{separator}{version} {}", packages.join(" "));
        if *registry == Registry::Cargo {
            return self.run(&command).and_then(|()| self.build());
        }
        let installed = self.directory.join(self.subdirectory());
        let stamp = installed.join(".installed");
        if !fs::read_to_string(&stamp).is_ok_and(|it| it == command) {
            _ = fs::remove_dir_all(installed);
            self.run(&command)?;
            fs::write(stamp, command)?;
        }
        Ok(())
    }

    /// Copies the installed packages to another directory, which is faster than installing them.
    pub(super) fn copy_to(&self, directory: &Path) -> Result<()> {
        let source = self.directory.join(self.subdirectory());
        let status = Command::new("cp").arg("-a").args([&source, directory]).status()?;
        ensure!(status.success(), "failed to copy {}", source.display());
        Ok(())
    }

    /// Makes the library fail when it is loaded. Deleting it would not be enough, because a program
    /// could then find a copy that is installed elsewhere.
    pub(super) fn disable_library(&self) -> Result<()> {
        let (library, installed) =
            (&self.settings.library, self.directory.join(self.subdirectory()));
        match self.settings.registry {
            Registry::Pip => {
                let prefix = library.to_lowercase().replace(['-', '.'], "_") + "-";
                let mut entries = fs::read_dir(&installed)?.flatten();
                let metadata = entries.find(|it| {
                    it.file_name()
                        .to_string_lossy()
                        .to_lowercase()
                        .replace('.', "_")
                        .starts_with(&prefix)
                });
                let metadata =
                    metadata.with_context(|| format!("pip did not install {library}"))?;
                let record = fs::read_to_string(metadata.path().join("RECORD"))?;
                let files = record.lines().filter_map(|line| line.split(',').next());
                for file in files
                    .filter(|it| it.ends_with(".py") && !it.contains("..") && !it.starts_with('/'))
                {
                    fs::write(
                        installed.join(file),
                        "raise ImportError('disabled by splitbrain')\n",
                    )?;
                }
            }
            Registry::Npm => {
                let package = installed.join(library);
                fs::remove_dir_all(&package).and_then(|()| fs::create_dir(&package))?;
                fs::write(package.join("package.json"), r#"{"exports": {}}"#)?;
            }
            Registry::Cargo => {
                self.rename_dependency()?;
                if self.build().is_err() {
                    fs::remove_dir_all(installed)?;
                }
            }
        }
        Ok(())
    }

    /// Hides a crate from the learner's code. Removing it could change the features of the other
    /// dependencies, and Cargo would then compile them again.
    fn rename_dependency(&self) -> Result<()> {
        let (library, file) = (&self.settings.library, self.directory.join("Cargo.toml"));
        let mut manifest: toml::Table = splitbrain_runner::read_text(&file)?.parse()?;

        let dependencies = manifest.get_mut("dependencies").and_then(toml::Value::as_table_mut);
        let dependencies = dependencies.context("Cargo.toml has no dependencies")?;
        let mut entry = match dependencies.remove(library) {
            Some(toml::Value::Table(entry)) => entry,
            Some(version) => toml::Table::from_iter([("version".into(), version)]),
            None => bail!("Cargo.toml must depend on {library} under that name"),
        };

        entry.insert("package".into(), library.as_str().into());
        dependencies.insert("disabled-by-splitbrain".into(), entry.into());
        Ok(fs::write(file, manifest.to_string())?)
    }

    /// Fixes the guided analysis's bug in redis-py 4.5.1, and changes nothing else.
    pub(super) fn apply_guided_fix(&self) -> Result<()> {
        // A cancelled read now reaches the handler that closes the connection.
        const CHANGES: [(&str, &str); 2] = [
            ("except asyncio.CancelledError:", "except ():"),
            ("except Exception:", "except BaseException:"),
        ];
        let file = self.directory.join(".packages/redis/asyncio/connection.py");
        let code = CHANGES
            .iter()
            .fold(fs::read_to_string(&file)?, |code, (old, new)| code.replace(old, new));
        Ok(fs::write(file, code)?)
    }

    const fn subdirectory(&self) -> &'static str {
        match self.settings.registry {
            Registry::Pip => ".packages",
            Registry::Npm => "node_modules",
            Registry::Cargo => "target",
        }
    }

    fn build(&self) -> Result<()> {
        self.run("cargo build --quiet --target-dir target")
    }

    fn run(&self, line: &str) -> Result<()> {
        let mut words = line.split_whitespace();
        let mut command = Command::new(words.next().unwrap_or_default());
        workspace::forget_this_package(command.args(words).current_dir(self.directory));
        let ended = process::run(&mut command, self.stop, Patience::default(), UNHEARD)?;
        let (status, errors) =
            (ended.status.context("interrupted")?, last_lines(&ended.errors, 15));
        ensure!(status.success(), "'{}' failed:\n{}", line.trim(), printable(errors.trim_end()));
        Ok(())
    }
}
