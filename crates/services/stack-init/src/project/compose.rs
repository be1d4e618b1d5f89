//! Reads the services of a Compose file, with its override file, `include` and `extends`.
//!
//! Each definition of a service is merged into the previous ones, as the Compose specification
//! describes under "Merge and override". Variables come from `.env`, never from the user's shell.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, anyhow, ensure};
use splitbrain_stack_model::config::dotenv::{Variables, interpolate};

use super::sensitive;
use super::shell;
use super::yaml::{self, Yaml};
use super::{Project, depth, file_name, join, parent, regex};

const NAMES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const SERVICES_MAX: usize = 100;
/// The limit for `include` and `extends` references, which also stops cycles.
const REFERENCES_MAX: usize = 100;
/// The limit for all uses of `${NAME}` together.
const EXPANSION_MAX: usize = 4 << 20;

#[derive(Default)]
pub(crate) struct Compose {
    pub(crate) files: Vec<String>,
    /// The files that provide the values for `${NAME}`.
    variable_files: Vec<String>,
    variables: Variables,
    pub(crate) services: Vec<Service>,
}

/// Host paths are relative to the project.
#[derive(Clone, Default)]
pub(crate) struct Service {
    pub(crate) name: String,
    pub(crate) is_in_compose: bool,
    /// Its other host names.
    pub(crate) aliases: Vec<String>,
    pub(crate) image: String,
    pub(crate) build: Build,
    /// Shell commands, in which private variables remain as `${NAME}`.
    pub(crate) command: Option<String>,
    pub(crate) entrypoint: Option<String>,
    pub(crate) working_dir: Option<String>,
    pub(crate) environment: BTreeMap<String, Value>,
    pub(crate) env_files: Vec<String>,
    /// The env files that may be missing.
    pub(crate) optional_files: Vec<String>,
    /// The files that provide the values for `${NAME}`. Compose does not pass them on.
    pub(crate) variable_files: Vec<String>,
    /// The ports inside the container.
    pub(crate) ports: Vec<u16>,
    /// The first port on the host.
    pub(crate) published: Option<u16>,
    /// The keys that affect its behavior, but have no translation.
    pub(crate) unused: BTreeSet<String>,
    /// The container paths of the volumes that are not in the project.
    pub(crate) volumes: BTreeSet<String>,
    /// The host path for each container path.
    pub(crate) mounts: BTreeMap<String, String>,
    pub(crate) depends_on: Vec<String>,
    /// The services that must run to completion before it starts.
    pub(crate) waits_for: Vec<String>,
    pub(crate) replicas: Option<u16>,
    pub(crate) profiles: Vec<String>,
}

#[derive(Clone, Default)]
pub(crate) struct Build {
    pub(crate) context: Option<String>,
    pub(crate) dockerfile: Option<String>,
    pub(crate) dockerfile_inline: Option<String>,
    pub(crate) target: Option<String>,
    pub(crate) args: BTreeMap<String, Value>,
}

#[derive(Clone)]
pub(crate) struct Value {
    pub(crate) text: String,
    pub(crate) origin: Origin,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Origin {
    Literal,
    EnvFile,
    /// It uses variables from `.env`, which might be secrets. This shell word computes it.
    Reference(String),
    /// It uses a variable that has neither a value nor a default.
    Unset,
}

struct Loader<'a> {
    project: &'a Project,
    compose: Compose,
    references: usize,
    expanded_bytes: Cell<usize>,
}

/// Returns no services if the project has no Compose file.
pub(crate) fn read(project: &Project) -> Result<Compose> {
    let Some(file) = project.first("", &NAMES).or_else(|| unconventional(project)) else {
        return Ok(Compose::default());
    };
    let mut loader = Loader {
        project,
        compose: Compose::default(),
        references: 0,
        expanded_bytes: Cell::new(0),
    };
    loader.use_variables(Vec::from_iter(project.env_file(&join(parent(&file), ".env"))))?;
    let files = with_overlays(project, file, &loader.compose.variables);
    files.iter().try_for_each(|it| loader.load(it, parent(&files[0])))?;
    ensure!(!loader.compose.services.is_empty(), "{} has no entries under `services`", files[0]);
    resolve_links(&mut loader.compose.services);
    Ok(loader.compose)
}

/// The files that `docker compose up` would merge. `named` is the one that the user has chosen.
pub(crate) fn files(project: &Project, named: Option<&String>) -> Vec<String> {
    if let Some(file) = named.filter(|file| !NAMES.contains(&file.as_str())) {
        return vec![file.clone()];
    }
    let found = named.cloned().or(project.first("", &NAMES)).or_else(|| unconventional(project));
    let Some(file) = found else { return Vec::new() };
    let env_file = Vec::from_iter(project.first(parent(&file), &[".env"]));
    let variables = project.variables(&env_file, &Variables::new()).unwrap_or_default();
    with_overlays(project, file, &variables)
}

fn with_overlays(project: &Project, file: String, variables: &Variables) -> Vec<String> {
    let overlay = overlay(project, &file);
    match variables.get("COMPOSE_FILE") {
        Some(list) => list.split([':', ';']).map(|name| join(parent(&file), name)).collect(),
        None => [file].into_iter().chain(overlay).collect(),
    }
}

/// A link such as `db:database` is both a dependency and another host name.
fn resolve_links(services: &mut [Service]) {
    let mut aliases = Vec::new();
    for link in services.iter_mut().flat_map(|it| &mut it.depends_on) {
        if let Some((name, alias)) = link.clone().split_once(':') {
            aliases.push((name.to_owned(), alias.to_owned()));
            *link = name.into();
        }
    }
    for service in services {
        service
            .aliases
            .extend(aliases.iter().filter(|it| it.0 == service.name).map(|it| it.1.clone()));
    }
}

/// Whether a key only concerns Docker itself, or is handled elsewhere.
fn is_irrelevant(key: &str) -> bool {
    regex!("^(x-.*|annotations|attach|cap_drop|develop|extends|init|label_file|labels|logging|platform|pull_policy|read_only|restart|security_opt|shm_size|stdin_open|tty|user)$").is_match(key)
}

/// The override file, or else a development file that is incomplete without `file`.
fn overlay(project: &Project, file: &str) -> Option<String> {
    let find = |infix: &str| {
        NAMES
            .iter()
            .map(|it| join(parent(file), &it.replace(".y", &format!(".{infix}.y"))))
            .find(|it| project.has(it) && it != file)
    };
    let is_incomplete = |path: &String| {
        let documents = yaml::parse(project.text(path)).unwrap_or_default();
        documents.iter().flat_map(services).any(|it| !is_complete(&it.1))
    };
    find("override").or_else(|| ["dev", "local"].into_iter().filter_map(find).find(is_incomplete))
}

fn is_complete(service: &Yaml) -> bool {
    ["image", "build", "extends"].iter().any(|key| *service.get(key) != Yaml::Null)
}

/// Finds a file such as `docker-compose.dev.yml` or `docker/compose.yaml`.
fn unconventional(project: &Project) -> Option<String> {
    let files = project.under("").filter(|path| {
        let name = file_name(path).trim_start_matches("docker-");
        ["", "docker", "deploy", "deployments", "infra"].contains(&parent(path))
            && name.starts_with("compose")
            && (name.ends_with(".yml") || name.ends_with(".yaml"))
    });
    let is_local = |path: &str| {
        NAMES.contains(&file_name(path)) || path.contains("dev") || path.contains("local")
    };
    files.min_by_key(|it| (depth(it), !is_local(it), it.len())).map(Into::into)
}

impl Compose {
    /// Whether `docker compose up` would start a service.
    pub(crate) fn is_enabled(&self, service: &Service) -> bool {
        let active = self.variables.get("COMPOSE_PROFILES").map_or("", String::as_str);
        let is_active = |name: &String| active.split(',').any(|it| it.trim() == name || it == "*");
        service.replicas != Some(0)
            && (service.profiles.is_empty() || service.profiles.iter().any(is_active))
    }
}

impl Service {
    /// The image without its registry, owner and tag.
    pub(crate) fn image_name(&self) -> &str {
        file_name(&self.image).split([':', '@']).next().unwrap_or_default()
    }

    pub(crate) fn has_host(&self, host: &str) -> bool {
        !host.is_empty() && (self.name == host || self.aliases.iter().any(|it| it == host))
    }

    fn reset(&mut self, key: &str) {
        match key {
            "image" => self.image.clear(),
            "build" => self.build = Build::default(),
            "environment" => self.environment.clear(),
            "env_file" => self.env_files.clear(),
            "ports" => (self.ports, self.published) = Default::default(),
            "volumes" => (self.mounts, self.volumes) = Default::default(),
            "depends_on" => (self.depends_on, self.waits_for) = Default::default(),
            "deploy" => self.replicas = None,
            "profiles" => self.profiles.clear(),
            _ => _ = self.unused.remove(key),
        }
    }
}

impl Loader<'_> {
    fn documents(&mut self, file: &str) -> Result<Vec<Yaml>> {
        self.references += 1;
        ensure!(
            self.references <= REFERENCES_MAX,
            "{file}: `include` and `extends` form a cycle, or are used more than {REFERENCES_MAX} times"
        );
        if !self.compose.files.iter().any(|it| it == file) {
            self.compose.files.push(file.into());
        }
        yaml::parse(self.project.read(file)?).map_err(|why| anyhow!("{file}:{why}"))
    }

    /// Relative paths start at the directory `base`.
    fn load(&mut self, file: &str, base: &str) -> Result<()> {
        for document in self.documents(file)? {
            for entry in document.get("include").items() {
                self.include(entry, base)?;
            }
            for (name, definition) in services(&document) {
                let known = self.compose.services.iter().position(|it| it.name == *name);
                let mut service = known
                    .map(|at| self.compose.services.remove(at))
                    .filter(|_| !matches!(definition, Yaml::Replace(_)))
                    .unwrap_or_default();
                (service.name, service.is_in_compose) = (name.clone(), true);
                service.variable_files.clone_from(&self.compose.variable_files);
                self.extend(&mut service, definition, file, base)?;
                let all = &mut self.compose.services;
                if *definition != Yaml::Replace(Box::default()) {
                    all.insert(known.unwrap_or(all.len()), service);
                }
                ensure!(all.len() <= SERVICES_MAX, "{file} has more than {SERVICES_MAX} services");
            }
        }
        Ok(())
    }

    /// An included project has its own variables, which those of the including project override.
    fn include(&mut self, entry: &Yaml, base: &str) -> Result<()> {
        let paths =
            |list| anyhow::Ok(Vec::from_iter(self.texts(list)?.iter().map(|it| join(base, it))));
        let (files, mut env_files) =
            (paths(entry.or_field("path"))?, paths(entry.get("env_file"))?);
        let first = files.first().context("an entry under `include` has no path")?;
        let directory =
            paths(entry.get("project_directory"))?.pop().unwrap_or(parent(first).into());
        if env_files.is_empty() {
            env_files.push(join(&directory, ".env"));
        }
        let outer = self.compose.variable_files.clone();
        let own = env_files
            .iter()
            .filter_map(|it| self.project.env_file(it))
            .filter(|it| !outer.contains(it));
        self.use_variables(own.chain(outer.clone()).collect())?;
        files.iter().try_for_each(|it| self.load(it, &directory))?;
        self.use_variables(outer)
    }

    fn use_variables(&mut self, files: Vec<String>) -> Result<()> {
        self.compose.variables = self.project.variables(&files, &Variables::new())?;
        self.compose.variable_files = files;
        Ok(())
    }

    fn extend(
        &mut self,
        service: &mut Service,
        definition: &Yaml,
        file: &str,
        base: &str,
    ) -> Result<()> {
        let (extends, own) = (definition.get("extends"), service.name.clone());
        ensure!(
            definition.text().is_none(),
            "{file}: the service {own:?} must be a mapping; check its indentation"
        );
        if let Some(name) = self.text(extends.or_field("service"))? {
            let other = self.text(extends.get("file"))?.map_or(file.into(), |it| join(base, &it));
            let documents = self.documents(&other)?;
            let inherited = documents.iter().flat_map(services).find(|it| it.0 == name);
            let inherited = inherited.with_context(|| {
                format!("{file}: {own:?} extends {name:?}, which {other} does not define")
            })?;
            self.extend(service, &inherited.1, &other, parent(&other))?;
        }
        definition.entries().iter().try_for_each(|(key, value)| {
            self.apply(service, key, value, base)
                .with_context(|| format!("{file}: invalid `{key}` in the service {own:?}"))
        })
    }

    fn apply(&self, service: &mut Service, key: &str, value: &Yaml, base: &str) -> Result<()> {
        if matches!(value, Yaml::Replace(_)) {
            service.reset(key);
        }
        match key {
            "image" => service.image = self.text(value)?.unwrap_or_default(),
            "container_name" | "hostname" => service.aliases.extend(self.text(value)?),
            "build" if *value.untagged() != Yaml::Null => {
                let build = &mut service.build;
                let context = self.text(value.or_field("context"))?.map(|it| join(base, &it));
                build.context = context.or(build.context.take()).or(Some(base.into()));
                for (key, field) in [
                    ("dockerfile", &mut build.dockerfile),
                    ("dockerfile_inline", &mut build.dockerfile_inline),
                    ("target", &mut build.target),
                ] {
                    *field = self.text(value.get(key))?.or(field.take());
                }
                self.assign(&mut build.args, value.get("args"))?;
            }
            "command" => service.command = self.command(value)?,
            "entrypoint" => service.entrypoint = self.command(value)?,
            "working_dir" => service.working_dir = self.text(value)?,
            "environment" => self.assign(&mut service.environment, value)?,
            "networks" => {
                for (_, network) in value.entries() {
                    service.aliases.extend(self.texts(network.get("aliases"))?);
                }
            }
            "profiles" => service.profiles.extend(self.texts(value)?),
            "deploy" | "scale" => {
                let limits = value.get("resources").entries().first();
                service.unused.extend(limits.map(|_| "deploy.resources".into()));
                let replicas = self.text(value.or_field("replicas"))?;
                service.replicas = replicas.and_then(|it| it.parse().ok()).or(service.replicas);
            }
            "depends_on" | "links" => {
                service.depends_on.extend(self.texts(value)?);
                for (name, options) in value.entries() {
                    service.depends_on.push(name.clone());
                    if options.get("condition").text() == Some("service_completed_successfully") {
                        service.waits_for.push(name.clone());
                    }
                }
            }
            "env_file" | "ports" | "expose" | "volumes" => {
                value.items().iter().try_for_each(|it| self.append(service, key, it, base))?;
            }
            _ if value.items().is_empty() || is_irrelevant(key) => {}
            _ => _ = service.unused.insert(key.into()),
        }
        Ok(())
    }

    fn append(&self, service: &mut Service, key: &str, item: &Yaml, base: &str) -> Result<()> {
        let field = |name| self.text(item.or_field(name)).map(Option::unwrap_or_default);
        match key {
            "env_file" => {
                let file = join(base, &field("path")?);
                service
                    .optional_files
                    .extend((field("required")? == "false").then(|| file.clone()));
                service.unused.extend(item.get("format").text().map(|_| "env_file.format".into()));
                service.env_files.push(file);
            }
            "ports" | "expose" => {
                let mapping = field("target")?;
                let published = mapping
                    .rsplit(':')
                    .nth(1)
                    .map(Into::into)
                    .or(self.text(item.get("published"))?);
                service.published = service.published.or(published.and_then(|it| it.parse().ok()));
                let port = mapping.rsplit(':').next().and_then(|it| it.split(['/', '-']).next());
                service.ports.extend(port.and_then(|it| it.parse::<u16>().ok()));
            }
            "volumes" => {
                let both = format!("{}:{}", field("source")?, field("target")?);
                let mut parts = both.split(':');
                let (source, target) =
                    (parts.next().unwrap_or_default(), join("/", parts.next().unwrap_or_default()));
                service.mounts.remove(&target);
                service.volumes.remove(&target);
                if source.starts_with('.')
                    || field("type")? == "bind" && !source.starts_with(['/', '~'])
                {
                    service.mounts.insert(target, join(base, source));
                } else if source != target {
                    service.volumes.insert(target);
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Merges a list or mapping of variables. A name on its own takes its value from `.env`.
    fn assign(&self, values: &mut BTreeMap<String, Value>, variables: &Yaml) -> Result<()> {
        let listed = variables.items().iter().filter_map(Yaml::text);
        let listed =
            listed.map(|it| it.split_once('=').map_or((it, None), |it| (it.0, Some(it.1))));
        for (name, raw) in listed.chain(variables.entries().iter().map(|it| (&*it.0, it.1.text())))
        {
            let inherit =
                |text| Value { text, origin: Origin::Reference(format!("\"${{{name}}}\"")) };
            let value = raw
                .map(|it| self.value(it))
                .transpose()?
                .or_else(|| self.lookup(name).map(inherit));
            values.remove(name);
            values.extend(value.map(|it| (name.into(), it)));
        }
        Ok(())
    }

    fn value(&self, raw: &str) -> Result<Value> {
        let (text, public) = (self.expand(raw)?, self.expand_public(raw)?);
        let required = regex!(r"\$\$|\$\{\w+:?[-+][^}]*|\$\{?([A-Za-z_]\w*)").captures_iter(raw);
        let origin = if text != public {
            let escaped = regex!(r#"["`\\$]"#).replace_all(&public, r"\$0").replace(r"\${", "${");
            Origin::Reference(format!("\"{escaped}\""))
        } else if required.filter_map(|it| it.get(1)).any(|it| self.lookup(it.as_str()).is_none()) {
            Origin::Unset
        } else {
            Origin::Literal
        };
        Ok(Value { text, origin })
    }

    fn command(&self, value: &Yaml) -> Result<Option<String>> {
        let words = match value.untagged() {
            Yaml::Null => return Ok(None),
            Yaml::Text(line) => {
                shlex::split(&self.expand_public(line)?).context("a quote is not closed")?
            }
            list => list
                .items()
                .iter()
                .filter_map(Yaml::text)
                .map(|it| self.expand_public(it))
                .collect::<Result<_>>()?,
        };
        Ok(Some(shell::join(&words)))
    }

    fn text(&self, value: &Yaml) -> Result<Option<String>> {
        value.text().map(|it| self.expand(it)).transpose()
    }

    fn texts(&self, list: &Yaml) -> Result<Vec<String>> {
        list.items().iter().filter_map(Yaml::text).map(|it| self.expand(it)).collect()
    }

    fn expand(&self, text: &str) -> Result<String> {
        self.expand_with(text, &|name| self.lookup(name))
    }

    /// Expands only the variables that cannot be secrets.
    fn expand_public(&self, text: &str) -> Result<String> {
        let lookup = |name: &str| {
            let value = self.lookup(name)?;
            Some(if name == "PWD" || sensitive::is_harmless(name, &value) {
                value
            } else {
                format!("${{{name}}}")
            })
        };
        self.expand_with(text, &lookup)
    }

    fn expand_with(&self, text: &str, lookup: &dyn Fn(&str) -> Option<String>) -> Result<String> {
        let result = interpolate(text, lookup).map_err(|why| anyhow!(why));
        ensure!(
            self.expanded_bytes.get() <= EXPANSION_MAX,
            "the variables expand to more than the limit of 4 MiB"
        );
        result
    }

    fn lookup(&self, name: &str) -> Option<String> {
        let value = self
            .compose
            .variables
            .get(name)
            .map(String::as_str)
            .or((name == "PWD").then_some("."))?;
        self.expanded_bytes.set(self.expanded_bytes.get() + value.len());
        (self.expanded_bytes.get() <= EXPANSION_MAX).then(|| value.into())
    }
}

/// The original Compose format has its services at the top level.
fn services(document: &Yaml) -> &[(String, Yaml)] {
    match document.get("services") {
        Yaml::Null if document.entries().iter().all(|it| is_complete(&it.1)) => document.entries(),
        services => services.entries(),
    }
}
