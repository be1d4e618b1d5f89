//! The output of `docker compose config --format json`.
//!
//! Compose has already merged the files, substituted the variables, read the env files and made the
//! paths absolute, so each key has only one form.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use splitbrain_core::quantity;

use crate::variables;

pub(crate) const UNEXPECTED: &str = "unexpected output from Compose";

#[derive(Deserialize, Default)]
#[serde(default)]
pub struct Project {
    pub name: String,
    pub services: BTreeMap<String, Service>,
    pub secrets: BTreeMap<String, FileDefinition>,
    pub configs: BTreeMap<String, FileDefinition>,
    pub networks: BTreeMap<String, NetworkDefinition>,
    /// The whole output, including the keys that have no field here.
    #[serde(skip)]
    pub document: Value,
}

#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct Service {
    pub image: Option<String>,
    pub build: Option<Build>,
    pub entrypoint: Option<Vec<String>>,
    pub command: Option<Vec<String>>,
    /// A variable without a value is unset.
    pub environment: BTreeMap<String, Option<String>>,
    pub user: Option<String>,
    pub working_dir: Option<String>,
    pub ports: Vec<Port>,
    pub expose: Vec<String>,
    pub volumes: Vec<Volume>,
    pub volumes_from: Vec<String>,
    pub tmpfs: Vec<String>,
    pub secrets: Vec<FileReference>,
    pub configs: Vec<FileReference>,
    pub healthcheck: Option<HealthCheck>,
    pub depends_on: BTreeMap<String, Dependency>,
    pub restart: Option<String>,
    pub init: bool,
    pub pre_start: Vec<Hook>,
    pub post_start: Vec<Hook>,
    pub pre_stop: Vec<Hook>,
    /// For a `pre_start` step that has become a service: the service that it belongs to, and the
    /// one whose image it uses.
    #[serde(skip)]
    pub pre_start_of: Option<String>,
    #[serde(skip)]
    pub image_from: Option<String>,
    pub stop_signal: Option<String>,
    #[serde(deserialize_with = "duration")]
    pub stop_grace_period: Option<u64>,
    pub container_name: Option<String>,
    pub hostname: Option<String>,
    pub domainname: Option<String>,
    pub links: Vec<String>,
    #[serde(deserialize_with = "host_entries")]
    pub extra_hosts: Vec<(String, String)>,
    pub dns_search: Vec<String>,
    pub networks: BTreeMap<String, Option<Network>>,
    pub network_mode: Option<String>,
    pub scale: Option<u16>,
    pub deploy: Deploy,
    pub group_add: Vec<String>,
    pub cap_add: Vec<String>,
    pub cap_drop: Vec<String>,
    /// Each is a number, or has a `soft` and a `hard` limit.
    pub ulimits: BTreeMap<String, Value>,
    pub read_only: bool,
    pub stdin_open: bool,
    pub tty: bool,
    /// The plugin that takes the place of a container.
    pub provider: Option<Value>,
}

#[derive(Serialize, Deserialize, Default, Clone, PartialEq, Eq, Debug)]
#[serde(default)]
pub struct Build {
    /// A directory, or the URL of a repository.
    pub context: String,
    pub dockerfile: Option<String>,
    pub dockerfile_inline: Option<String>,
    pub target: Option<String>,
    pub network: Option<String>,
    pub args: BTreeMap<String, Option<String>>,
    pub additional_contexts: BTreeMap<String, String>,
    pub secrets: Vec<FileReference>,
    pub ssh: Vec<String>,
    /// The `args` to keep off the engine's command line, which other users can read.
    pub secret_args: Vec<String>,
}

#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct Port {
    pub target: u16,
    /// A port of the host, or a range to choose from.
    #[serde(deserialize_with = "number_or_text")]
    pub published: Option<String>,
    pub protocol: String,
}

#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct Volume {
    #[serde(rename = "type")]
    pub kind: String,
    pub source: Option<String>,
    pub target: String,
    pub read_only: bool,
    pub volume: VolumeOptions,
    pub bind: BindOptions,
}

#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct BindOptions {
    pub create_host_path: Option<bool>,
}

#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct VolumeOptions {
    pub nocopy: bool,
    pub subpath: Option<String>,
}

/// A secret or a config.
#[derive(Serialize, Deserialize, Default, Clone)]
#[serde(default)]
pub struct FileDefinition {
    pub file: Option<PathBuf>,
    /// This is also the value of `environment`, if that variable is set.
    pub content: Option<String>,
    pub environment: Option<String>,
}

#[derive(Serialize, Deserialize, Default, Clone, PartialEq, Eq, Debug)]
#[serde(default)]
pub struct FileReference {
    pub source: String,
    pub target: Option<String>,
    #[serde(deserialize_with = "file_mode")]
    pub mode: Option<u32>,
}

/// Times are in nanoseconds. The aliases are the names in an image's config.
#[derive(Deserialize, Default, Clone, Debug)]
#[serde(default)]
pub struct HealthCheck {
    #[serde(alias = "Test")]
    pub test: Option<Vec<String>>,
    #[serde(alias = "Interval", deserialize_with = "duration")]
    pub interval: Option<u64>,
    #[serde(alias = "Timeout", deserialize_with = "duration")]
    pub timeout: Option<u64>,
    #[serde(alias = "Retries")]
    pub retries: Option<u32>,
    #[serde(alias = "StartPeriod", deserialize_with = "duration")]
    pub start_period: Option<u64>,
    #[serde(alias = "StartInterval", deserialize_with = "duration")]
    pub start_interval: Option<u64>,
    pub disable: bool,
}

#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct Dependency {
    pub condition: String,
    pub required: Option<bool>,
    pub restart: bool,
}

/// An entry of `pre_start`, `post_start` or `pre_stop`. Only the first can have an image.
#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct Hook {
    pub command: Option<Vec<String>>,
    pub image: Option<String>,
    pub user: Option<String>,
    pub working_dir: Option<String>,
    pub environment: BTreeMap<String, Option<String>>,
}

/// Compose passes neither `delay` nor `window` to Docker.
#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct RestartPolicy {
    pub condition: String,
    pub max_attempts: Option<u32>,
}

#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct Network {
    pub aliases: Vec<String>,
    pub gw_priority: i64,
}

#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct NetworkDefinition {
    /// What Docker calls it. Two definitions with the same name are one network.
    pub name: String,
    pub internal: bool,
}

#[derive(Deserialize, Default, Clone)]
#[serde(default)]
pub struct Deploy {
    pub replicas: Option<u16>,
    pub restart_policy: Option<RestartPolicy>,
}

impl Project {
    pub fn parse(json: &str) -> Result<Self> {
        // Compose doubles every dollar sign, so that its output is a valid Compose file again.
        let document: Value = serde_json::from_str(&json.replace("$$", "$")).context(UNEXPECTED)?;
        let mut project = Self::deserialize(&document).context(UNEXPECTED)?;

        for definition in project.secrets.values_mut().chain(project.configs.values_mut()) {
            let Some(name) = &definition.environment else { continue };
            definition.content = variables::value(&document, name).or(definition.content.take());
        }
        Ok(Self { document, ..project })
    }

    /// The variables that Compose has replaced with an empty string.
    pub fn unset_variables(&self) -> Vec<String> {
        variables::unset(&self.document)
    }

    /// Whether another service waits for this one to exit.
    pub fn is_task(&self, name: &str) -> bool {
        let mut waits = self.services.values().filter_map(|service| service.depends_on.get(name));
        waits.any(|dependency| dependency.condition == "service_completed_successfully")
    }

    /// The services that wait for this one, directly or not.
    pub fn dependents(&self, name: &str) -> Vec<String> {
        let mut found = vec![name.to_owned()];
        loop {
            let next = self.services.iter().find(|(other, service)| {
                !found.contains(other) && service.depends_on.keys().any(|it| found.contains(it))
            });
            let Some((next, _)) = next else { return found.split_off(1) };
            found.push(next.clone());
        }
    }

    /// A service without any health check that it only inherits by accident. A worker often has
    /// the image of a web server, whose check would never pass.
    pub fn effective(&self, name: &str) -> Service {
        let mut service = self.services.get(name).cloned().unwrap_or_default();
        let mut waits = self.services.values().filter_map(|other| other.depends_on.get(name));
        let is_awaited = waits.any(|dependency| dependency.condition == "service_healthy");
        if !is_awaited && service.tcp_ports().is_empty() {
            service.healthcheck.get_or_insert(HealthCheck { disable: true, ..Default::default() });
        }
        service
    }
}

impl Build {
    /// The path of its Dockerfile, if its context is a directory.
    pub fn dockerfile_path(&self) -> PathBuf {
        let context = Path::new(&self.context);
        let names =
            self.dockerfile.as_deref().map_or(vec!["Dockerfile", "Containerfile"], |it| vec![it]);

        let existing = names.iter().map(|name| context.join(name)).find(|file| file.exists());
        existing.unwrap_or_else(|| context.join(names[0]))
    }
}

impl Service {
    pub fn copies(&self) -> u16 {
        self.deploy.replicas.or(self.scale).unwrap_or(1)
    }

    /// The TCP ports that it publishes, followed by those that it only exposes.
    pub fn tcp_ports(&self) -> Vec<u16> {
        let published = self.ports.iter().filter(|port| port.protocol != "udp");
        let exposed = self.expose.iter().filter_map(|port| tcp_port(port));
        published.map(|port| port.target).chain(exposed).collect()
    }
}

/// Parses `80` or `80/tcp`.
pub(crate) fn tcp_port(text: &str) -> Option<u16> {
    text.trim_end_matches("/tcp").parse().ok()
}

/// Depending on its version, Compose prints a map, or a list of `name=address` or `name:address`.
fn host_entries<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<(String, String)>, D::Error> {
    let value = Value::deserialize(deserializer)?;
    let listed = value.as_array().into_iter().flatten();
    let listed = listed.filter_map(|entry| entry.as_str()?.split_once(['=', ':']));
    let mapped = value.as_object().into_iter().flatten();
    let mapped = mapped.filter_map(|(name, address)| Some((name.as_str(), address.as_str()?)));

    Ok(listed.chain(mapped).map(|(name, address)| (name.into(), address.into())).collect())
}

/// Depending on its version, Compose prints a number or an octal string.
fn file_mode<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u32>, D::Error> {
    Ok(match Value::deserialize(deserializer)? {
        Value::String(text) => u32::from_str_radix(&text, 8).ok(),
        number => number.as_u64().and_then(|mode| mode.try_into().ok()),
    })
}

fn number_or_text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    Ok(match Value::deserialize(deserializer)? {
        Value::String(text) => Some(text),
        number => number.as_u64().map(|number| number.to_string()),
    })
}

fn duration<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    Ok(match Value::deserialize(deserializer)? {
        Value::String(text) => nanoseconds(&text),
        number => number.as_u64(),
    })
}

/// Parses a duration as Go prints it, such as `1m30s` or `1.5s`.
pub(crate) fn nanoseconds(text: &str) -> Option<u64> {
    quantity::time(text, Duration::from_nanos(1))?.as_nanos().try_into().ok()
}
