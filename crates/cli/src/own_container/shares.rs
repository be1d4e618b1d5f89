//! Chooses the files and variables that splitbrain's own container gets.
//!
//! Every file keeps its path. The project and the current directory are writable, because results
//! go there. Whatever else the `system.toml`, its Compose file or the command names is read-only.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};
use std::{env, fs};

use anyhow::{Result, ensure};
use serde_json::Value;
use splitbrain_images::resolve_compose;
use splitbrain_stack_model::config::{Outline, is_never_mounted, machine_name, read_limited};

use super::job::Job;

/// The keys of a resolved Compose file whose values can be paths on this computer.
const PATH_KEYS: [&str; 5] = ["context", "device", "dockerfile", "file", "source"];
/// The engine gives the container its own version of these.
const NETWORK_FILES: [&str; 2] = ["/etc/hosts", "/etc/resolv.conf"];
/// The container needs its own version of these, and of the directories above them.
const RESERVED: [&str; 10] = [
    "/bin",
    "/cache",
    "/etc",
    "/lib",
    "/lib64",
    "/sbin",
    "/tmp",
    "/usr/bin",
    "/usr/lib",
    "/usr/local/bin",
];
/// Where engines keep their sockets. No directory that contains one is shared.
const ENGINE_SOCKETS: [&str; 3] =
    ["/var/run/docker.sock", "/run/docker.sock", "/run/podman/podman.sock"];
const USER_SOCKETS: [(&str, &str); 4] = [
    ("XDG_RUNTIME_DIR", "docker.sock"),
    ("XDG_RUNTIME_DIR", "podman/podman.sock"),
    ("HOME", ".docker/run/docker.sock"),
    ("HOME", ".docker/desktop/docker.sock"),
];
/// The variables that splitbrain itself reads. Bug reports hide the path in `HOME`.
const OWN_VARIABLES: [&str; 7] = [
    "COLUMNS",
    "GITHUB_ACTIONS",
    "GITHUB_WORKSPACE",
    "HOME",
    "NO_COLOR",
    "SPLITBRAIN_NO_SETUP_CACHE",
    "TERM",
];
/// The values of these only make sense on this computer.
const HOST_VARIABLES: [&str; 5] =
    ["LD_LIBRARY_PATH", "LD_PRELOAD", "PATH", "TMPDIR", "XDG_CACHE_HOME"];

#[derive(Default)]
pub(super) struct Shares {
    /// By their path in the container. None is inside another, because the simulator cannot put an
    /// overlay on a directory that has such a mount in it.
    mounts: BTreeMap<PathBuf, Share>,
    /// The names of the variables to pass on.
    pub(super) variables: BTreeSet<String>,
    /// The machines whose services need nothing.
    left_out: Vec<String>,
}

struct Share {
    source: PathBuf,
    access: Access,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Access {
    Read,
    Write,
}

impl Shares {
    pub(super) fn of(file: &Path, outline: &Outline, job: &Job) -> Result<Self> {
        let (here, mut project) = (env::current_dir()?, fs::canonicalize(file)?);
        project.pop();

        let mut shares = Self { left_out: outline.left_out.clone(), ..Self::default() };
        let written = [&here, &project, &here.join(".splitbrain")];
        for path in written.into_iter().chain(&job.output) {
            shares.add(&here.join(path), Access::Write)?;
        }

        let named = outline.paths.iter().map(|path| project.join(path));
        for path in named.chain([file.into()]).chain(job.input.clone()) {
            shares.add(&here.join(path), Access::Read)?;
        }

        shares.variables.extend(OWN_VARIABLES.map(String::from));
        let files = Vec::from_iter(outline.compose_files.iter().map(|file| project.join(file)));
        if !files.is_empty() {
            shares.add_compose(&files)?;
        }

        let is_useful = |name: &str| env::var_os(name).is_some() && !HOST_VARIABLES.contains(&name);
        shares.variables.retain(|name| !name.is_empty() && is_useful(name));
        Ok(shares)
    }

    pub(super) fn mount_options(&self) -> impl Iterator<Item = String> {
        self.mounts.iter().map(|(target, Share { source, access })| {
            bind_option(source, target) + if *access == Access::Read { ",readonly" } else { "" }
        })
    }

    /// Fails if a resolved Compose file names a path that the container cannot see.
    pub(super) fn ensure_complete(&self, json: &str) -> Result<()> {
        for path in compose_paths(json, &self.left_out) {
            ensure!(
                source_of(&path).is_none() || self.has(&normalized(&path)),
                "splitbrain's container started without {}; run the command again",
                path.display()
            );
        }
        Ok(())
    }

    fn add_compose(&mut self, files: &[PathBuf]) -> Result<()> {
        // The command hides the values that the files take from the shell.
        for text in files.iter().filter_map(|file| read_limited(file).ok()) {
            let names = text.split('$').skip(1).filter_map(|rest| {
                let is_in_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
                rest.trim_start_matches('{').split(|letter| !is_in_name(letter)).next()
            });
            self.variables.extend(names.map(String::from));
        }

        // The command will run into the same error, and report it without any secrets.
        let Ok(Some(json)) = resolve_compose(files) else { return Ok(()) };

        self.variables.extend(strings_under(serde_json::from_str(&json)?, &["environment"]));
        compose_paths(&json, &self.left_out).try_for_each(|path| self.add(&path, Access::Read))
    }

    fn add(&mut self, path: &Path, access: Access) -> Result<()> {
        let Some(source) = source_of(path) else { return Ok(()) };

        // The simulator reports a socket or a device as skipped, so any device can stand in for it.
        if !source.is_dir() && !source.is_file() {
            self.insert(normalized(path), "/dev/null".into(), Access::Read);
            return Ok(());
        }

        // A symlink on the way may be outside the shares, or lead out of them.
        for target in [source.clone(), normalized(path)] {
            let is_reserved = RESERVED.iter().any(|own| Path::new(own).starts_with(&target));
            ensure!(
                !is_reserved && !engine_sockets().any(|socket| socket.starts_with(&source)),
                "splitbrain's container cannot share all of {}; use a directory inside it",
                target.display()
            );
            self.insert(target, source.clone(), access);
        }
        Ok(())
    }

    fn insert(&mut self, target: PathBuf, source: PathBuf, mut access: Access) {
        if self.has(&target) {
            return;
        }

        self.mounts.retain(|inner, share| {
            let is_replaced = inner.starts_with(&target);
            if is_replaced {
                access = access.max(share.access);
            }
            !is_replaced
        });
        self.mounts.insert(target, Share { source, access });
    }

    fn has(&self, path: &Path) -> bool {
        path.ancestors().any(|ancestor| self.mounts.contains_key(ancestor))
    }
}

/// The value is a line of CSV, so the quotes let a path contain commas.
pub(super) fn bind_option(source: &Path, target: &Path) -> String {
    let [source, target] = [("source", source), ("target", target)].map(|(key, path)| {
        let field = format!("{key}={}", path.display());
        if field.contains([',', '"']) {
            format!("\"{}\"", field.replace('"', "\"\""))
        } else {
            field
        }
    });
    format!("--mount=type=bind,{source},{target}")
}

/// The real path of something that exists, unless the simulator has no use for it.
fn source_of(path: &Path) -> Option<PathBuf> {
    let is_simulated = is_never_mounted(path) || NETWORK_FILES.map(Path::new).contains(&path);
    fs::canonicalize(path).ok().filter(|_| !is_simulated)
}

fn engine_sockets() -> impl Iterator<Item = PathBuf> {
    let own = USER_SOCKETS
        .into_iter()
        .filter_map(|(variable, path)| Some(PathBuf::from(env::var_os(variable)?).join(path)));
    let chosen = ["DOCKER_HOST", "CONTAINER_HOST"]
        .into_iter()
        .filter_map(|variable| env::var(variable).ok()?.strip_prefix("unix://").map(PathBuf::from));

    let all = ENGINE_SOCKETS.map(PathBuf::from).into_iter().chain(own).chain(chosen);
    all.filter_map(|socket| socket.canonicalize().ok())
}

fn compose_paths(json: &str, left_out: &[String]) -> impl Iterator<Item = PathBuf> + use<> {
    let mut project: Value = serde_json::from_str(json).unwrap_or_default();
    if let Some(Value::Object(services)) = project.get_mut("services") {
        services.retain(|name, _| !left_out.contains(&machine_name(name)));
    }

    let values = strings_under(project, &PATH_KEYS).into_iter();
    values.map(|value| PathBuf::from(value.replace("$$", "$"))).filter(|path| path.is_absolute())
}

/// The strings that have one of these keys, other than those whose keys the user chooses.
fn strings_under(document: Value, keys: &[&str]) -> Vec<String> {
    const FREE_FORM: [&str; 4] = ["args", "environment", "labels", "options"];

    let mut found = Vec::new();
    let mut waiting = vec![document];
    while let Some(value) = waiting.pop() {
        match value {
            Value::Array(items) => waiting.extend(items),
            Value::Object(fields) => {
                for (key, field) in fields {
                    match field {
                        Value::String(text) if keys.contains(&key.as_str()) => found.push(text),
                        _ if FREE_FORM.contains(&key.as_str()) || key.starts_with("x-") => {}
                        _ => waiting.push(field),
                    }
                }
            }
            _ => {}
        }
    }
    found
}

/// Resolves `..` without following symlinks.
fn normalized(path: &Path) -> PathBuf {
    let mut result = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => _ = result.pop(),
            _ => result.push(component),
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    /// The options for a writable `app/web` and some paths to read, without their common prefix.
    fn options(paths: &[&str]) -> Vec<String> {
        let directory = tempfile::tempdir().expect("it can be made");
        let root = directory.path().canonicalize().expect("it exists");
        for name in ["app/web/src", "a,b", "data"] {
            fs::create_dir_all(root.join(name)).expect("it can be made");
        }
        symlink(root.join("data"), root.join("app/web/link")).expect("it can be made");

        let (mut shares, project) = (Shares::default(), root.join("app/web"));
        shares.add(&project, Access::Write).expect("it can be shared");
        for path in paths {
            shares.add(&project.join(path), Access::Read).expect("it can be shared");
        }

        let shorten = |option: String| {
            option.replace("--mount=type=bind,", "").replace(&root.display().to_string(), "")
        };
        shares.mount_options().map(shorten).collect()
    }

    #[test]
    fn only_what_is_outside_the_project_is_added_and_it_is_read_only() {
        let project = "source=/app/web,target=/app/web";
        let data = "source=/data,target=/data,readonly";

        assert_eq!(options(&["src", "missing", "/", "/proc/self", "/var/run"]), [project]);
        assert_eq!(options(&["../../data"]), [project, data]);
        assert_eq!(options(&["link"]), [project, data]);
        assert_eq!(options(&["../../a,b"])[0], r#""source=/a,b","target=/a,b",readonly"#);
    }

    #[test]
    fn a_directory_around_the_project_replaces_it() {
        assert_eq!(options(&[".."]), ["source=/app,target=/app"]);
    }

    #[test]
    fn the_containers_own_directories_are_not_covered() {
        let error = Shares::default().add("/usr".as_ref(), Access::Read).unwrap_err();
        assert!(error.to_string().contains("cannot share all of /usr"), "{error}");
    }

    #[test]
    fn only_the_sources_of_the_services_in_the_test_count() {
        let json = r#"{ "services": { "agent": { "volumes": [{ "source": "/etc" }] },
            "web": { "environment": { "file": "/etc" },
            "volumes": [{ "source": "/srv", "target": "/usr" }, { "source": "named" }] } } }"#;

        assert_eq!(Vec::from_iter(compose_paths(json, &["agent".into()])), [Path::new("/srv")]);
    }
}
