//! Installs pinned packages into a case's working directory, without root.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use serde::Deserialize;

use super::harness::{cached, execute, lock};

pub(super) const NPM_OPTIONS: &str = "--ignore-scripts --no-audit --no-fund --no-update-notifier";

/// The faulty or the fixed variant of a case.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Variant {
    pip: Vec<String>,
    npm: Vec<String>,
    apt: Vec<String>,
    conda: Vec<String>,
    /// A patch to apply to the case's own files.
    pub(super) patch: Option<String>,
}

impl Variant {
    /// The first package that has no version number.
    pub(crate) fn unpinned(&self) -> Option<&String> {
        let lists = [(&self.pip, "=="), (&self.npm, "@"), (&self.apt, "="), (&self.conda, "=")];
        lists.into_iter().find_map(|(packages, separator)| {
            packages.iter().find(|package| {
                let mut versions = package.split(separator).skip(1);
                package.contains(['<', '>', '*'])
                    || !versions.any(|version| version.starts_with(char::is_numeric))
            })
        })
    }

    /// Installs the packages if necessary, and returns the directories to add to `PATH`.
    pub(crate) fn install(&self, directory: &Path) -> Result<Vec<PathBuf>> {
        let key = format!("{:?}", [&self.pip, &self.npm, &self.apt]);
        cached(directory, &key, || self.download(directory))?;
        let bins = ["venv/bin", "node_modules/.bin", "apt/usr/bin", "apt/usr/sbin"];
        let mut bins = Vec::from(bins.map(|bin| directory.join(bin)));
        if !self.conda.is_empty() {
            // Environments are large, so cases that need the same packages share one.
            let name = self.conda.join("-").replace('=', "-");
            let shared = directory.with_file_name("conda").join(&name);
            let create = "micromamba create -y -p ./env --override-channels -c conda-forge";
            let _lock = lock(&directory.with_file_name("conda"))?;
            cached(&shared, &name, || execute(&shared, create, &self.conda))?;
            bins.push(shared.join("env/bin"));
        }
        bins.retain(|bin| bin.is_dir());
        Ok(bins)
    }

    fn download(&self, directory: &Path) -> Result<()> {
        if !self.pip.is_empty() {
            execute(directory, "python3 -m venv --without-pip venv", &[])?;
            let pip =
                "python3 -m pip --python venv/bin/python3 install --disable-pip-version-check";
            execute(directory, pip, &self.pip)?;
        }
        if !self.npm.is_empty() {
            execute(directory, &format!("npm install --prefix . {NPM_OPTIONS}"), &self.npm)?;
        }
        if !self.apt.is_empty() {
            execute(directory, "apt-get download", &self.apt)?;
            for entry in fs::read_dir(directory)? {
                let path = entry?.path();
                if path.extension().is_some_and(|extension| extension == "deb") {
                    execute(directory, "dpkg -x", &[path.display().to_string(), "apt".into()])?;
                }
            }
        }
        Ok(())
    }
}
