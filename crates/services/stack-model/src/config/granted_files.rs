//! Turns the secrets and configs that a Compose service is granted into mounts.

use std::path::Path;

use splitbrain_images::compose::{FileDefinition, FileReference, Project};
use splitbrain_machine::container::{Mount, Source};

pub(super) const SECRETS: &str = "/run/secrets";

/// Fails where Compose would not start the service.
pub(super) fn of_service(project: &Project, name: &str) -> Result<Vec<Mount>, String> {
    let service = &project.services[name];
    let kinds = [
        ("secret", &service.secrets, &project.secrets, SECRETS),
        ("config", &service.configs, &project.configs, "/"),
    ];

    let mut mounts = Vec::new();
    for (kind, references, definitions, directory) in kinds {
        for reference in references {
            let Some(definition) = definitions.get(&reference.source) else { continue };
            let mount = mount(reference, definition, directory.as_ref()).map_err(|why| {
                format!("{name} needs the {kind} {}, but {why}", reference.source)
            })?;
            mounts.extend(mount);
        }
    }
    Ok(mounts)
}

/// Returns `None` for an empty value, as Compose does, and for a source that is not simulated.
fn mount(
    reference: &FileReference,
    definition: &FileDefinition,
    directory: &Path,
) -> Result<Option<Mount>, String> {
    let source = match definition {
        FileDefinition { content: Some(text), .. } if text.is_empty() => return Ok(None),
        FileDefinition { content: Some(text), .. } => match reference.mode {
            Some(mode) => Source::Text { text: text.clone(), mode },
            None => Source::text(text.clone()),
        },
        FileDefinition { environment: Some(name), .. } => {
            return Err(format!("the variable {name} is not set in your shell or in .env"));
        }
        FileDefinition { file: Some(file), .. } => host_file(file)?,
        FileDefinition { .. } => return Ok(None),
    };

    // Compose mounts a file, but copies a value into the container.
    let is_read_only = definition.content.is_none();
    let target = directory.join(reference.target.as_ref().unwrap_or(&reference.source));
    Ok(Some(Mount { target, source, is_read_only }))
}

fn host_file(file: &Path) -> Result<Source, String> {
    // A common way to leave a secret empty.
    if file == Path::new("/dev/null") {
        return Ok(Source::text(String::new()));
    }

    match file.canonicalize() {
        Ok(path) if path.is_dir() => Ok(Source::Directory(path)),
        Ok(path) if path.is_file() => Ok(Source::File(path)),
        Ok(_) => Err(format!("{} is not a regular file", file.display())),
        Err(error) => Err(format!("{} cannot be read: {error}", file.display())),
    }
}
