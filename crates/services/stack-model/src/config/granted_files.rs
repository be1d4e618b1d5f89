//! Turns the secrets and configs that a Compose service is granted into read-only mounts.

use std::collections::BTreeMap;
use std::path::Path;

use splitbrain_images::compose::{FileDefinition, FileReference, Project};
use splitbrain_machine::container::{Mount, Source};

pub(super) const SECRETS: &str = "/run/secrets";

/// Adds a line to `gaps` for each value that is not available.
pub(super) fn of_service(project: &Project, name: &str, gaps: &mut Vec<String>) -> Vec<Mount> {
    let service = &project.services[name];
    let secrets = service.secrets.iter().map(|secret| (secret, &project.secrets, SECRETS));
    let configs = service.configs.iter().map(|config| (config, &project.configs, "/"));

    let mut mounts = Vec::new();
    for (reference, definitions, directory) in secrets.chain(configs) {
        match file(reference, definitions, directory.as_ref()) {
            Some(file) => mounts.push(file),
            None => {
                gaps.push(format!("{name} with {}: its value is not available", reference.source));
            }
        }
    }
    mounts
}

#[expect(clippy::disallowed_methods, reason = "Compose takes such a secret from the environment")]
fn file(
    reference: &FileReference,
    definitions: &BTreeMap<String, FileDefinition>,
    directory: &Path,
) -> Option<Mount> {
    let target = directory.join(reference.target.as_ref().unwrap_or(&reference.source));
    let FileDefinition { file, content, environment } = definitions.get(&reference.source)?;
    let text = content.clone().or_else(|| std::env::var(environment.as_ref()?).ok());
    let source = text.map(Source::Text).or_else(|| {
        let path = file.as_ref()?.canonicalize().ok()?;
        Some(if path.is_dir() { Source::Directory(path) } else { Source::File(path) })
    })?;
    Some(Mount { target, source, is_read_only: true })
}
