//! Calls Docker or Podman, which accept the same commands.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{IsTerminal, Seek, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use anyhow::{Context, Result, anyhow, bail};
use splitbrain_term::CLEAR_LINE;

use crate::compose::{Build, FileDefinition, UNEXPECTED};
use crate::host::{Host, Request};
use crate::variables;

/// The variable that selects `docker`, `podman` or `none`.
const VARIABLE: &str = "SPLITBRAIN_ENGINE";
/// `podman compose` is left out, because it only passes its arguments to one of these.
const COMPOSE_COMMANDS: [&[&str]; 2] = [&["docker", "compose"], &["docker-compose"]];
const OWN_FILES: &str = "\n**/.splitbrain\nsystem.toml\n.env.visitor*\n";
const QUOTED_VALUE: &str = "unterminated quoted value";
const ERROR_LINES_MAX: usize = 20;

#[derive(Clone, Copy)]
pub struct Engine(&'static str);

impl Engine {
    /// The first one that works. Docker's client is of no use without its daemon.
    pub fn find() -> Result<Option<Self>> {
        let choice = std::env::var(VARIABLE).unwrap_or_default().to_lowercase();
        let works = |name: &&'static str| {
            // The package podman-docker installs Podman under Docker's name.
            let version = Self(name).run(&["version"]);
            version.is_ok_and(|text| *name == "podman" || !text.contains("Podman Engine"))
        };
        Ok(match choice.as_str() {
            "" => ["docker", "podman"].into_iter().find(works).map(Self),
            "docker" => Some(Self("docker")),
            "podman" => Some(Self("podman")),
            "none" => None,
            _ => bail!("{VARIABLE} must be docker, podman or none"),
        })
    }

    /// The name of its program.
    pub const fn name(self) -> &'static str {
        self.0
    }

    /// Pulls an image unless it is present. Returns the engine's ID for it.
    pub fn pull(self, name: &str) -> Result<String> {
        let inspect = || self.id_of(name);
        inspect().or_else(|_| {
            announce(&format!("Pulling {name}"));
            let pull = |name: &str| self.run(&["pull", "--quiet", "--", name]);
            // Podman does not assume Docker Hub, as Compose files do.
            let is_short = name.split_once('/').is_none_or(|(host, _)| !host.contains(['.', ':']));
            match self.0 == "podman" && is_short && !name.starts_with("localhost/") {
                true => pull(&format!("docker.io/{name}")),
                false => pull(name).and_then(|_| inspect()),
            }
        })
    }

    pub(crate) fn id_of(self, name: &str) -> Result<String> {
        self.run(&["image", "inspect", "--format", "{{.Id}}", "--", name])
    }

    /// A sorted line for each image that has a name, with that name and its ID.
    pub(crate) fn images(self) -> Result<String> {
        let list = self.run(&["images", "--format", "{{.Repository}}:{{.Tag}} {{.ID}}"])?;
        let named = list.lines().filter(|line| !line.starts_with("<none>"));
        Ok(Vec::from_iter(BTreeSet::from_iter(named)).join("\n"))
    }

    /// Returns the engine's ID for the image.
    pub fn build(
        self,
        build: &Build,
        tag: &str,
        secrets: &BTreeMap<String, FileDefinition>,
    ) -> Result<String> {
        announce(&format!("Building {tag}"));
        let scratch = tempfile::tempdir()?;
        let mut command = Command::new(self.0);
        // An attestation has a timestamp, which would give every build a new ID.
        command.env("BUILDX_NO_DEFAULT_ATTESTATIONS", "1");
        command.args(["build", "--tag", tag, "--iidfile"]).arg(scratch.path().join("id"));
        if Path::new(&build.context).is_absolute() {
            let [dockerfile, ignore_file] = prepare_dockerfile(build, scratch.path())?;
            command.arg("--file").arg(dockerfile);
            if self.0 == "podman" {
                command.arg("--ignorefile").arg(ignore_file);
            }
        } else {
            command.args(build.dockerfile.iter().map(|file| format!("--file={file}")));
        }
        // Podman's default format cannot hold a HEALTHCHECK.
        command.args((self.0 == "podman").then_some("--format=docker"));
        add_build_args(build, &mut command);
        // The engine reads such a secret from its own environment, which does not include .env.
        for secret in build.secrets.iter().filter_map(|reference| secrets.get(&reference.source)) {
            command.envs(secret.environment.iter().zip(&secret.content));
        }
        command.args(build_options(build, secrets)).args(["--", &build.context]);
        checked(&format!("{} build", self.0), &mut command)?;
        Ok(fs::read_to_string(scratch.path().join("id"))?.trim().into())
    }

    pub(crate) fn save(self, id: &str, archive: &Path) -> Result<()> {
        let mut command = Command::new(self.0);
        command.args(["save", "--output"]).arg(archive).arg(id);
        checked(&format!("{} save", self.0), &mut command).map(drop)
    }

    /// Returns an image's archive in a file without a name, which cannot be left behind.
    pub fn archive(self, id: &str) -> Result<File> {
        let mut archive = tempfile::tempfile()?;
        let mut command = Command::new(self.0);
        command.args(["save", "--", id]).stdout(archive.try_clone()?);
        checked(&format!("{} save", self.0), &mut command)?;

        archive.rewind()?;
        Ok(archive)
    }

    /// Returns the stdout of one of its commands.
    pub fn run(self, args: &[&str]) -> Result<String> {
        checked(&format!("{} {}", self.0, args[0]), Command::new(self.0).args(args))
    }
}

/// Returns the merged files as JSON, or `None` if Compose is not installed. It needs no daemon.
pub fn resolve_compose(files: &[PathBuf]) -> Result<Option<String>> {
    if let Some(host) = Host::find() {
        return host.ask(&Request::Compose { files: files.into() });
    }

    let command = |words: &[&str]| {
        let mut command = Command::new(words[0]);
        command.args(&words[1..]);
        command
    };
    let mut installed = COMPOSE_COMMANDS.into_iter();
    // Compose 1 cannot print JSON.
    let is_recent = |words: &&[&str]| {
        let version = checked("version", command(words).args(["version", "--short"]));
        version.is_ok_and(|version| !version.starts_with("1."))
    };
    let Some(words) = installed.find(is_recent) else {
        return Ok(None);
    };
    let name = format!("{} config", words.join(" "));
    let config = |query: Option<&Path>| {
        let mut config = command(words);
        for file in files.iter().map(PathBuf::as_path).chain(query) {
            config.arg("--file").arg(file);
        }
        run_config(&name, config.args(["config", "--format", "json"]))
    };

    let (mut document, warnings) = config(None)?;
    if let Some(query) = variables::query_file(&document) {
        let file = tempfile::NamedTempFile::new()?;
        fs::write(file.path(), query)?;
        document = config(Some(file.path()))?.0;
    }
    variables::with_unset(document, &warnings).map(Some)
}

/// Returns the output of `docker compose config`, and its warnings.
fn run_config(name: &str, command: &mut Command) -> Result<(serde_json::Value, String)> {
    // An error in an env file quotes the value, which may be a secret.
    let [json, warnings] = outputs(name, command).map_err(|error| {
        let text = error.to_string();
        text.split_once(QUOTED_VALUE).map_or(error, |(start, _)| anyhow!("{start}{QUOTED_VALUE}"))
    })?;
    Ok((serde_json::from_str(&json).context(UNEXPECTED)?, warnings))
}

/// Copies the Dockerfile into `scratch`, next to an ignore file that also lists splitbrain's files.
/// Otherwise each test would change the context, and `COPY . .` would rebuild the image.
fn prepare_dockerfile(build: &Build, scratch: &Path) -> Result<[PathBuf; 2]> {
    let context = Path::new(&build.context);
    let original = build.dockerfile_path();
    let text = match &build.dockerfile_inline {
        Some(text) => text.clone().into_bytes(),
        None => {
            fs::read(&original).with_context(|| format!("failed to read {}", original.display()))?
        }
    };
    let own_ignore_file = PathBuf::from(format!("{}.dockerignore", original.display()));
    let candidates =
        [own_ignore_file, context.join(".dockerignore"), context.join(".containerignore")];
    let patterns = candidates.iter().find_map(|file| fs::read(file).ok()).unwrap_or_default();
    let [dockerfile, ignore_file] =
        ["Dockerfile", "Dockerfile.dockerignore"].map(|name| scratch.join(name));
    fs::write(&dockerfile, text)?;
    fs::write(&ignore_file, [&patterns, OWN_FILES.as_bytes()].concat())?;
    Ok([dockerfile, ignore_file])
}

fn add_build_args(build: &Build, command: &mut Command) {
    for (name, value) in &build.args {
        let Some(value) = value else { continue };

        if build.secret_args.contains(name) {
            command.env(name, value).arg(format!("--build-arg={name}"));
        } else {
            command.arg(format!("--build-arg={name}={value}"));
        }
    }
}

fn build_options(build: &Build, secrets: &BTreeMap<String, FileDefinition>) -> Vec<String> {
    let mut options = Vec::new();
    options.extend(build.target.iter().map(|target| format!("--target={target}")));
    options.extend(build.network.iter().map(|network| format!("--network={network}")));
    options.extend(build.ssh.iter().map(|key| format!("--ssh={key}")));
    for (name, context) in &build.additional_contexts {
        options.push(format!("--build-context={name}={context}"));
    }
    for reference in &build.secrets {
        let id = reference.target.as_ref().unwrap_or(&reference.source);
        options.extend(secrets.get(&reference.source).and_then(|secret| {
            let file = secret.file.as_ref().map(|file| format!("src={}", file.display()));
            let source = file.or_else(|| Some(format!("env={}", secret.environment.as_ref()?)))?;
            Some(format!("--secret=id={id},{source}"))
        }));
    }
    options
}

/// Returns a command's stdout.
fn checked(name: &str, command: &mut Command) -> Result<String> {
    outputs(name, command).map(|[stdout, _]| stdout)
}

/// Returns a command's stdout and stderr. The error ends with the last lines of both.
fn outputs(name: &str, command: &mut Command) -> Result<[String; 2]> {
    let output = command.stdin(Stdio::null()).output();
    let Output { status, stdout, stderr } = output.with_context(|| format!("'{name}' failed"))?;
    let [stdout, stderr] = [&stdout, &stderr].map(|bytes| String::from_utf8_lossy(bytes));
    if status.success() {
        return Ok([stdout.trim().into(), stderr.into_owned()]);
    }
    let all = stdout.lines().chain(stderr.lines());
    let lines = Vec::from_iter(all.filter(|line| !line.trim().is_empty()));
    bail!("'{name}' failed:\n{}", lines[lines.len().saturating_sub(ERROR_LINES_MAX)..].join("\n"))
}

pub(crate) fn announce(step: &str) {
    // While splitbrain's container has the terminal, a line feed alone keeps the column.
    let (start, end) =
        if std::io::stderr().is_terminal() { (CLEAR_LINE, "\r\n") } else { ("", "\n") };
    _ = write!(std::io::stderr(), "{start}{}...{end}", step.escape_debug());
}
