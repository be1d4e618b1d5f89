//! Reads the machines that run in containers: the services of a Compose file, and the entries of
//! `[machines]` that have an `image` or `build` key.

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use splitbrain_images::compose::{Build, Project, Service};
use splitbrain_images::{Image, Source, Store};
use splitbrain_term::text::listed;

use super::container::{Container, Definition};
use super::differences::Differences;
use super::fields::{Entry, Fields, Parsed};
use super::lifecycle::Lifecycle;
use super::networks::Attachment;
use super::secrets::Declared;
use super::template::{OWN, is_in_names};
use super::{compose_keys, granted_files, mounts, pre_start, server_images};
use crate::text::secrets::{is_secret_name, passwords};

/// The keys that choose an image.
pub(super) const IMAGE_KEYS: [&str; 2] = ["image", "build"];
const NAME_MAX: usize = 34;

/// Gets a project's images. Without a directory, it can only report that it has none.
#[derive(Default)]
pub(super) struct Images {
    directory: Option<PathBuf>,
    store: OnceCell<Store>,
    /// By the name of each service in `system.toml`, even if the test replaces it.
    attachments: RefCell<BTreeMap<String, Attachment>>,
    /// What may be secret, as far as it is known without the programs.
    declared: RefCell<Declared>,
}

/// A Compose service that takes part in the test.
pub(super) struct ComposeService {
    /// Its name in `system.toml`.
    pub(super) name: String,
    pub(super) container: Container,
    pub(super) attachment: Attachment,
    pub(super) copies: u16,
    pub(super) is_task: bool,
    pub(super) lifecycle: Lifecycle,
    pub(super) dependents: Vec<String>,
}

impl Images {
    pub(super) fn of(directory: PathBuf) -> Self {
        let mut declared = Declared::default();
        declared.add_env_files_of(&directory);

        Self { directory: Some(directory), declared: declared.into(), ..Self::default() }
    }

    pub(super) fn declared(&self) -> Declared {
        self.declared.borrow().clone()
    }

    pub(super) fn attachment(&self, machine: &str) -> Option<Attachment> {
        self.attachments.borrow().get(machine).cloned()
    }

    pub(super) fn directory(&self) -> &Path {
        self.directory.as_deref().unwrap_or(Path::new(""))
    }

    /// The services, each after those that it depends on. `is_replaced` leaves a service out.
    pub(super) fn services(
        &self,
        key: Entry<'_>,
        machines: &Fields<'_>,
        is_replaced: &dyn Fn(&str) -> bool,
        differences: &mut Differences,
    ) -> Parsed<Vec<ComposeService>> {
        let mut project = self.project(key)?;
        pre_start::add_tasks(&mut project, &|name, service| {
            !is_replaced(&machine_name(name)) && service.copies() > 0
        });

        note_differences(self.directory(), &project, machines, is_replaced, differences);

        let mut services = Vec::new();
        for (original, service) in &project.services {
            let name = machine_name(original);
            let attachment = Attachment::of_service(&project, original);
            self.attachments.borrow_mut().insert(name.clone(), attachment.clone());
            let copies = service.copies();
            if is_replaced(&name) || copies == 0 || service.provider.is_some() {
                continue;
            }
            let fields = machines.read(&name, Entry::program)?.unwrap_or_default();
            let source = self.source_of_service(key, machines, &project, original)?;
            mounts::ensure_sources_exist(service).map_err(|why| key.error(why))?;
            let mut mounts = mounts::of_service(self.directory(), &project, original, differences);
            mounts.extend(
                granted_files::of_service(&project, original).map_err(|why| key.error(why))?,
            );
            let lenders = mounts::lenders(&project, original).into_iter();
            let definition = Definition {
                name: name.clone(),
                service: project.effective(original),
                mounts,
                lenders: lenders.map(|(lender, mode)| (machine_name(&lender), mode)).collect(),
            };
            services.push(ComposeService {
                container: self.container(key, &source, &definition.into())?,
                is_task: fields.read("once", Entry::boolean)?.unwrap_or(project.is_task(original)),
                lifecycle: Lifecycle::new(&project, original, machine_name)
                    .map_err(|why| key.error(why))?,
                dependents: project
                    .dependents(original)
                    .iter()
                    .map(|it| machine_name(it))
                    .collect(),
                name,
                attachment,
                copies,
            });
        }
        Ok(in_startup_order(services))
    }

    fn project(&self, key: Entry<'_>) -> Parsed<Project> {
        let (store, files) = (self.store(key)?, key.texts()?);
        for file in &files {
            self.declared.borrow_mut().add_interpolated(&self.directory().join(file));
        }

        let project = store.compose(&files).map_err(|why| key.failed(&why))?;
        self.declared.borrow_mut().add_project(&project);
        Ok(project)
    }

    fn image(&self, entry: Entry<'_>, source: &Source) -> Parsed<Arc<Image>> {
        let mut source = source.clone();
        if let Source::Build { build, .. } = &mut source {
            self.declared.borrow_mut().add_build(build);

            let secret = build
                .args
                .iter()
                .filter(|(name, value)| is_secret_argument(name, value.as_deref()));
            build.secret_args = secret.map(|(name, _)| name.clone()).collect();
        }

        self.store(entry)?.image(&source).map_err(|why| entry.failed(&why))
    }

    /// The image that `system.toml` gives a service, or else that of the Compose file.
    fn source_of_service(
        &self,
        key: Entry<'_>,
        machines: &Fields<'_>,
        project: &Project,
        name: &str,
    ) -> Parsed<Source> {
        let machine = machine_name(name);
        let entry = machines.get(&machine).filter(|entry| entry.value.is_table());
        let fields = entry.map(Entry::program).transpose()?.unwrap_or_default();

        match (self.source(&machine, &fields)?, &project.services[name].image_from) {
            (Some(source), _) => Ok(source),
            (None, Some(other)) => self.source_of_service(key, machines, project, other),
            (None, None) => self.with_bases(key, project, name),
        }
    }

    /// The source of a service's image. Any services that it uses as a context are built first.
    fn with_bases(&self, key: Entry<'_>, project: &Project, name: &str) -> Parsed<Source> {
        let mut source = source_of(project, name);
        let Source::Build { build, .. } = &mut source else { return Ok(source) };
        for context in build.additional_contexts.values_mut() {
            let service = context.strip_prefix("service:");
            let Some(service) = service.filter(|it| project.services.contains_key(*it)) else {
                continue;
            };
            let base = self.image(key, &self.with_bases(key, project, service)?)?;
            *context = format!("docker-image://{}", base.name);
        }
        Ok(source)
    }

    /// The container that an entry's own keys choose. `previous` supplies everything but the image.
    pub(super) fn own_container(
        &self,
        entry: Entry<'_>,
        tag: &str,
        previous: Option<&Container>,
    ) -> Parsed<Option<Container>> {
        let Some(source) = self.source(tag, &entry.program()?)? else { return Ok(None) };
        let new = || Definition { name: entry.key.into(), ..Definition::default() }.into();
        let definition = previous.map_or_else(new, |container| container.definition.clone());
        self.container(entry, &source, &definition).map(Some)
    }

    fn source(&self, tag: &str, fields: &Fields<'_>) -> Parsed<Option<Source>> {
        let image = fields.get("image").filter(|entry| entry.value.as_bool() != Some(false));
        match (image, fields.get("build")) {
            (Some(_), Some(build)) => Err(build.error("a machine takes either image or build")),
            (Some(image), None) => Ok(Some(Source::named(image.text()?))),
            (None, Some(build)) => {
                let context = self.directory().join(build.text()?).display().to_string();
                let tag = format!("splitbrain-{}", tag.to_lowercase());
                Ok(Some(Source::Build { build: Build { context, ..Build::default() }.into(), tag }))
            }
            (None, None) => Ok(None),
        }
    }

    fn container(
        &self,
        entry: Entry<'_>,
        source: &Source,
        definition: &Arc<Definition>,
    ) -> Parsed<Container> {
        Container::new(&self.image(entry, source)?, definition).map_err(|why| entry.failed(&why))
    }

    fn store(&self, entry: Entry<'_>) -> Parsed<&Store> {
        let why = "containers only work in a file that has been saved";
        let directory = self.directory.as_ref().ok_or_else(|| entry.error(why))?;
        Ok(self.store.get_or_init(|| Store::new(directory)))
    }
}

/// The name that a Compose service has in `system.toml`. Its own name remains a hostname.
pub fn machine_name(service: &str) -> String {
    let name = service.replace(|letter| !is_in_names(letter), "-");
    let is_reserved = name == "localhost" || OWN.iter().any(|(own, _)| *own == name);
    let starts_with_letter = name.starts_with(|letter: char| letter.is_ascii_alphabetic());
    let name = if is_reserved || !starts_with_letter { format!("service-{name}") } else { name };
    name.chars().take(NAME_MAX).collect()
}

/// Records Compose's warnings, and the keys that are not simulated.
fn note_differences(
    root: &Path,
    project: &Project,
    machines: &Fields<'_>,
    is_replaced: &dyn Fn(&str) -> bool,
    differences: &mut Differences,
) {
    let unset = project.unset_variables();
    if !unset.is_empty() {
        let names = listed(&unset);
        let warning = format!("Compose found no value for {names}, and used an empty string");
        differences.warnings.push(warning);
    }

    let mut document = project.document.clone();
    let mut names = Vec::new();
    for (original, service) in &project.services {
        let name = machine_name(original);
        if !is_replaced(&name) && service.copies() > 0 {
            names.push(original.as_str());
        }

        // These keys describe an image that the test does not use.
        let own_keys = machines.table(&name).unwrap_or_default();
        if IMAGE_KEYS.iter().any(|key| own_keys.get(key).is_some())
            && let Some(keys) = document["services"][original].as_object_mut()
        {
            keys.retain(|key, _| key != "build" && key != "platform");
        }
    }
    compose_keys::check(&document, &names, differences);

    let containers = Vec::from_iter(names.iter().map(|name| &project.services[*name]));
    for (original, service) in &project.services {
        let name = machine_name(original);
        let has_command = machines.table(&name).is_ok_and(|keys| keys.get("run").is_some());
        if is_replaced(&name) && has_command {
            mounts::note_unshared(root, original, service, &containers, differences);
        }
    }
}

/// A secret goes into the engine's environment, where a proxy would apply to the engine too.
fn is_secret_argument(name: &str, value: Option<&str>) -> bool {
    let has_password = passwords(value.unwrap_or_default()).next().is_some();
    is_secret_name(name) || has_password && !name.to_uppercase().ends_with("_PROXY")
}

/// A service may use the image that another one builds.
fn source_of(project: &Project, name: &str) -> Source {
    let service = &project.services[name];
    let builds_same = |other: &&Service| other.image.is_some() && other.image == service.image;
    let build = service.build.as_ref();
    let build =
        build.or(project.services.values().filter(builds_same).find_map(|it| it.build.as_ref()));
    let Some(build) = build else { return Source::Name(service.image.clone().unwrap_or_default()) };
    // Services with the same build share one image.
    let mut builders = project.services.iter().filter(|(_, other)| other.image.is_none());
    let first = builders.find(|(_, other)| other.build.as_ref() == Some(build));
    let default = format!("{}-{}", project.name, first.map_or(name, |(first, _)| first));
    Source::Build {
        build: build.clone().into(),
        tag: service.image.clone().unwrap_or(default.to_lowercase()),
    }
}

/// Databases come as early as they can, because many files rely on restarts instead of
/// `depends_on`. Compose has already rejected cycles.
fn in_startup_order(mut waiting: Vec<ComposeService>) -> Vec<ComposeService> {
    let mut ordered = Vec::new();
    while !waiting.is_empty() {
        let names = BTreeSet::from_iter(waiting.iter().map(|service| &service.name));
        let next = (0..waiting.len()).min_by_key(|index| {
            let service = &waiting[*index];
            let is_blocked = service.lifecycle.dependencies.keys().any(|name| names.contains(name));
            (is_blocked, server_images::recognize(&service.container).is_none())
        });
        ordered.push(waiting.remove(next.unwrap_or(0)));
    }
    ordered
}
