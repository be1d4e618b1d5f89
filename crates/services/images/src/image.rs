//! An unpacked image, and what its config says about how to run it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::compose::{HealthCheck, tcp_port};
use crate::paths::resolve;

/// This computer's architecture, as images name it.
pub const ARCHITECTURE: &str = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
const TEXT_BYTES_MAX: u64 = 1 << 20;

pub struct Image {
    pub id: String,
    /// What the user calls it.
    pub name: String,
    pub config: Config,
    /// The directory with its files.
    pub root: PathBuf,
    /// A path to that directory, which leads to the new files after a rebuild.
    pub stable_path: PathBuf,
    /// The directory from which it was built.
    pub context: Option<PathBuf>,
    /// Keeps other commands from evicting it.
    pub(crate) _lock: Option<File>,
}

/// See "Image Configuration" in the OCI's image specification.
#[derive(Deserialize, Default)]
#[serde(default)]
pub(crate) struct Description {
    architecture: String,
    os: String,
    pub(crate) config: Option<Config>,
    rootfs: RootFs,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct RootFs {
    diff_ids: Option<Vec<String>>,
}

/// Go writes an empty list or map as `null`.
#[derive(Deserialize, Default, Clone)]
#[serde(default, rename_all = "PascalCase")]
pub struct Config {
    pub entrypoint: Option<Vec<String>>,
    pub cmd: Option<Vec<String>>,
    pub user: Option<String>,
    pub working_dir: Option<String>,
    pub stop_signal: Option<String>,
    pub healthcheck: Option<HealthCheck>,
    env: Option<Vec<String>>,
    exposed_ports: Option<BTreeMap<String, IgnoredAny>>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
}

pub struct Account {
    pub uid: u32,
    pub gid: u32,
    pub home: String,
}

impl Description {
    pub(crate) fn parse(json: &[u8]) -> Result<Self> {
        let description: Self = serde_json::from_slice(json).context("its config is damaged")?;
        let Self { architecture, os, .. } = &description;
        ensure!(
            is_this_platform(os, architecture),
            "it is for {}/{}, but this computer can only simulate linux/{ARCHITECTURE}",
            os.escape_debug(),
            architecture.escape_debug()
        );
        Ok(description)
    }

    /// The digest of each layer's uncompressed tar stream.
    pub(crate) fn layer_digests(&self) -> &[String] {
        self.rootfs.diff_ids.as_deref().unwrap_or_default()
    }
}

/// Some builders use the kernel's name for an architecture.
pub(crate) fn is_this_platform(os: &str, architecture: &str) -> bool {
    os == "linux" && [ARCHITECTURE, std::env::consts::ARCH].contains(&architecture)
}

impl Config {
    pub fn variables(&self) -> impl Iterator<Item = (&str, &str)> {
        self.env.iter().flatten().filter_map(|variable| variable.split_once('='))
    }

    pub fn tcp_ports(&self) -> impl Iterator<Item = u16> {
        self.exposed_ports.iter().flatten().filter_map(|(port, _)| tcp_port(port))
    }

    pub fn volumes(&self) -> impl Iterator<Item = &str> {
        self.volumes.iter().flatten().map(|(path, _)| path.as_str())
    }
}

impl Image {
    /// The real path of one of its files, if that exists.
    pub fn find(&self, path: &Path) -> Option<PathBuf> {
        resolve(&self.root, path).ok().filter(|file| file.exists())
    }

    /// Like [`find`](Self::find), but the result is inside [`stable_path`](Self::stable_path).
    pub fn find_stable(&self, path: &Path) -> Option<PathBuf> {
        Some(self.stable_path.join(self.find(path)?.strip_prefix(&self.root).ok()?))
    }

    /// Looks up a value of `USER`, such as `node` or `1000:1000`.
    pub fn account(&self, user: &str) -> Result<Account> {
        let (user, group) = user.split_once(':').unwrap_or((user, ""));
        let user = if ["", "root"].contains(&user) { "0" } else { user };
        let entry = self.entry("/etc/passwd", user);
        let field = |index: usize| entry.get(index).map(String::as_str);
        let number = |text: Option<&str>, name: &str| {
            let id = text.unwrap_or(name).parse().ok();
            id.with_context(|| format!("{} has no user or group named {name:?}", self.name))
        };
        let gid = match group {
            "" => number(field(3), "0")?,
            name => number(self.entry("/etc/group", name).get(2).map(String::as_str), name)?,
        };
        Ok(Account { uid: number(field(2), user)?, gid, home: field(5).unwrap_or("/").into() })
    }

    /// Looks up a group by its name or number.
    pub fn group(&self, name: &str) -> Result<u32> {
        Ok(self.account(&format!("0:{name}"))?.gid)
    }

    /// The groups that list a value of `USER` as a member. As in Docker, they don't apply if the
    /// value names a group.
    pub fn supplementary_groups(&self, user: &str) -> Vec<u32> {
        let (user, group) = user.split_once(':').unwrap_or((user, ""));
        let entry = self.entry("/etc/passwd", if user.is_empty() { "0" } else { user });
        let Some(name) = entry.first().filter(|_| group.is_empty()) else { return Vec::new() };

        let id_if_member = |fields: Vec<String>| {
            let [_, _, id, members] = fields.as_slice() else { return None };
            id.parse().ok().filter(|_| members.split(',').any(|member| member == name))
        };
        self.entries("/etc/group").into_iter().filter_map(id_if_member).collect()
    }

    /// The fields of the line with this name or ID.
    fn entry(&self, file: &str, key: &str) -> Vec<String> {
        let matches = |fields: &Vec<String>| fields.iter().step_by(2).take(2).any(|it| it == key);
        self.entries(file).into_iter().find(matches).unwrap_or_default()
    }

    /// The fields of each line.
    fn entries(&self, file: &str) -> Vec<Vec<String>> {
        let mut text = String::new();
        if let Some(file) = self.find(file.as_ref()).and_then(|path| File::open(path).ok()) {
            _ = file.take(TEXT_BYTES_MAX).read_to_string(&mut text);
        }
        text.lines().map(|line| line.split(':').map(String::from).collect()).collect()
    }
}
