//! `analysis.toml`: the library under test, and what it promises.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

pub(super) const FILE: &str = "analysis.toml";
/// The name of the guided analysis.
pub(crate) const GUIDED: &str = "redis-py";

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Settings {
    pub(super) library: String,
    pub(super) registry: Registry,
    pub(super) version: String,
    pub(super) fixed: Option<String>,
    #[serde(default)]
    pub(super) packages: Vec<String>,
    pub(super) promise: String,
    pub(super) promise_url: String,
    pub(super) runs: u32,
    /// Empty until the learner has opened an issue or a pull request.
    #[serde(default)]
    pub(super) upstream_url: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Registry {
    Pip,
    Npm,
    Cargo,
}

impl Settings {
    pub(super) fn read(directory: &Path, name: &str) -> Result<Self> {
        let settings =
            Self::parse(&splitbrain_runner::read_text(&directory.join(FILE))?).context(FILE)?;
        let guided = Self::parse(guided())?;
        ensure!(
            name != GUIDED || settings.releases() == guided.releases(),
            "the guided analysis needs its original library and versions. To restore them, delete \
             {FILE} and run 'splitbrain init .' in its directory"
        );
        Ok(settings)
    }

    pub(super) fn parse(text: &str) -> Result<Self> {
        let settings: Self = toml::from_str(text)?;
        let Self {
            library, registry, version, fixed, packages, promise, promise_url, runs, ..
        } = &settings;
        let consists_of = |text: &str, others: &str| {
            text.chars().all(|it| it.is_ascii_alphanumeric() || others.contains(it))
        };
        let is_package = |text: &str, others| {
            let name = text.strip_prefix('@').map_or(text.into(), |it| it.replacen('/', "", 1));
            name.starts_with(char::is_alphanumeric)
                && consists_of(&name, others)
                && !text.contains("/.")
        };
        ensure!(
            is_package(library, "-_."),
            "'library' must be a package name, without a version or extras"
        );
        for (key, version) in
            [("version", version)].into_iter().chain(fixed.iter().map(|it| ("fixed", it)))
        {
            let numbers =
                version.split('.').take_while(|it| it.starts_with(char::is_numeric)).count();
            let is_exact = numbers >= if *registry == Registry::Pip { 1 } else { 3 };
            ensure!(
                is_exact && consists_of(version, ".-+"),
                "'{key}' must be an exact version, such as \"5.2.1\""
            );
        }
        ensure!(fixed.as_ref() != Some(version), "'fixed' must differ from 'version'");
        for package in packages {
            ensure!(
                is_package(package, "-_.+=@[],") && package[1..].contains(['=', '@']),
                "{package:?} must have the form \"name==1.0\" for pip, or \"name@1.0.0\" otherwise"
            );
        }
        ensure!(
            !promise.trim().is_empty(),
            "'promise' is empty; state what the library guarantees"
        );
        ensure!(
            promise_url.starts_with("http"),
            "'promise-url' must link to the page that makes the promise"
        );
        ensure!((3..=1_000).contains(runs), "'runs' must be between 3 and 1000");

        let upstream = &settings.upstream_url;
        let is_link = upstream.starts_with("https://") && !upstream.contains(char::is_whitespace);
        ensure!(
            upstream.is_empty() || is_link,
            "'upstream-url' must be an https link to your issue or pull request"
        );
        Ok(settings)
    }

    fn releases(&self) -> (Registry, &str, &str, Option<&str>) {
        (self.registry, &self.library, &self.version, self.fixed.as_deref())
    }
}

fn guided() -> &'static str {
    splitbrain_sources::text("course/analysis/guided/analysis.toml").unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pinned_registry_packages_are_accepted() {
        assert!(Settings::parse(&guided().replace("\"redis\"", "\"@redis/client\"")).is_ok());
        for (old, new, expected) in [
            ("\"redis\"", "\"--user\"", "package name"),
            ("\"redis\"", "\"@a/..\"", "package name"),
            ("\"4.5.1\"", "\"latest\"", "exact version"),
            ("4.5.5", "4.5.1", "must differ"),
            ("==4.0.3", "", "must have the form"),
            ("runs = 12", "runs = 1", "between 3"),
            ("runs = 12", "runs = 12\nupstream-url = '#7'", "an https link"),
        ] {
            let error = Settings::parse(&guided().replace(old, new)).err().expect(new);
            assert!(error.to_string().contains(expected), "{error}");
        }
    }
}
