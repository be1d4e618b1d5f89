//! Gets the images of one project, and keeps them unpacked in the user's cache.

use std::cell::{OnceCell, RefCell};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::{DirBuilderExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use etcetera::BaseStrategy;
use sha2::{Digest, Sha256};
use tempfile::TempDir;

use crate::archive::Archive;
use crate::bases::{self, ROOT, SIZE};
use crate::compose::{Build, FileDefinition, Project};
use crate::context;
use crate::engine::{Engine, announce, resolve_compose};
use crate::host::{Host, Request};
use crate::image::{Description, Image};
use crate::partial;
use crate::unpack::BYTES_MAX;

/// The prefix of the directories in the cache that commands work in.
const SCRATCH: &str = "scratch-";
/// Above this size, the least recently used images are removed.
const CACHE_BYTES_MAX: u64 = 10 << 30;
const CONFIG: &str = "config.json";

#[derive(Clone, PartialEq, Eq)]
pub enum Source {
    Name(String),
    /// A path relative to the project.
    Archive(String),
    Build {
        build: Box<Build>,
        tag: String,
    },
}

pub struct Store {
    project: PathBuf,
    supplier: OnceCell<Supplier>,
    images: RefCell<Vec<(Source, Arc<Image>)>>,
    /// The secrets that builds may use.
    secrets: RefCell<BTreeMap<String, FileDefinition>>,
}

/// Who pulls, builds and saves the images.
enum Supplier {
    Engine(Engine),
    /// In splitbrain's own container.
    Host(Host),
}

/// A temporary directory in the cache. Its lock shows other commands that it is still in use.
struct Scratch {
    directory: TempDir,
    _lock: File,
}

impl Source {
    /// Interprets the value of an `image` key.
    pub fn named(name: &str) -> Self {
        let endings = [".tar", ".tar.gz", ".tgz", ".tar.zst"];
        let is_archive = endings.iter().any(|ending| name.to_lowercase().ends_with(ending));
        if is_archive { Self::Archive(name.into()) } else { Self::Name(name.into()) }
    }

    fn name(&self) -> &str {
        let (Self::Name(name) | Self::Archive(name) | Self::Build { tag: name, .. }) = self;
        name
    }
}

impl Store {
    pub fn new(project: &Path) -> Self {
        let (supplier, images, secrets) = Default::default();
        Self { project: project.into(), supplier, images, secrets }
    }

    /// The paths are relative to the project.
    pub fn compose(&self, files: &[String]) -> Result<Project> {
        let paths = Vec::from_iter(files.iter().map(|file| self.project.join(file)));
        for (path, name) in paths.iter().zip(files) {
            fs::read(path).with_context(|| format!("failed to read {name}"))?;
        }

        let json = resolve_compose(&paths)?.context(
            "reading a Compose file needs 'docker compose' or 'docker-compose', but neither is installed",
        )?;
        let project = Project::parse(&json)?;
        self.secrets.replace(project.secrets.clone());
        Ok(project)
    }

    pub fn image(&self, source: &Source) -> Result<Arc<Image>> {
        if let Some((_, image)) = self.images.borrow().iter().find(|(known, _)| known == source) {
            return Ok(image.clone());
        }
        let name = source.name();
        let image = self.load(source).with_context(|| format!("failed to get the image {name}"));
        let image = Arc::new(image?);
        self.images.borrow_mut().push((source.clone(), image.clone()));
        Ok(image)
    }

    fn load(&self, source: &Source) -> Result<Image> {
        let cache = cache_directory()?;
        let scratch = Scratch::new(&cache)?;
        let id = match source {
            Source::Archive(file) => {
                let archive = Archive::open(&self.project.join(file), scratch.path(), BYTES_MAX)?;
                add(&archive, source, scratch.path())?
            }
            Source::Name(_) => self.fetch(source, scratch.path())?,
            Source::Build { build, tag } => self.build(source, build, tag, scratch.path())?,
        };

        let entry = cache.join(&id);
        let lock = File::options().append(true).open(entry.join(SIZE))?;
        lock.lock_shared()?;
        lock.set_modified(std::time::SystemTime::now())?;
        let config = Description::parse(&fs::read(entry.join(CONFIG))?)?.config.unwrap_or_default();

        let owner = &hex::encode(Sha256::digest(self.project.as_os_str().as_encoded_bytes()))[..16];
        let key = &hex::encode(Sha256::digest(source.name()))[..16];
        let link = cache.join(format!("latest-{owner}-{key}"));
        symlink(&id, scratch.path().join("link"))?;
        fs::rename(scratch.path().join("link"), &link)?;
        let context = match source {
            Source::Build { build, .. } => fs::canonicalize(&build.context).ok(),
            _ => None,
        };
        let name = source.name().into();
        let [root, stable_path] = [entry, link].map(|directory| directory.join(ROOT));
        Ok(Image { id, name, config, root, stable_path, context, _lock: Some(lock) })
    }

    fn supplier(&self) -> Result<&Supplier> {
        if let Some(supplier) = self.supplier.get() {
            return Ok(supplier);
        }

        let supplier = match Host::find() {
            Some(host) => Supplier::Host(host),
            None => Supplier::Engine(Engine::find()?.context(
                "it needs Docker or Podman, but neither is running. To do without, set `image` to a saved archive",
            )?),
        };
        Ok(self.supplier.get_or_init(|| supplier))
    }

    /// Like `fetch`, unless nothing has changed since an earlier build.
    fn build(&self, source: &Source, build: &Build, tag: &str, scratch: &Path) -> Result<String> {
        let Supplier::Engine(engine) = self.supplier()? else { return self.fetch(source, scratch) };
        let Some(fingerprint) = context::fingerprint(build, tag, &engine.images()?) else {
            return self.fetch(source, scratch);
        };

        // Another build may start from this tag, so the engine must still have the same image.
        let cache = cache_directory()?;
        let alias = || {
            let id = engine.id_of(tag).ok()?;
            Some(cache.join(format!("build-{}", hex::encode(Sha256::digest(id + &fingerprint)))))
        };
        if let Some(id) = alias().and_then(|alias| follow(&alias)) {
            return Ok(id);
        }

        let id = self.fetch(source, scratch)?;
        _ = alias().map(|alias| symlink(&id, alias));
        Ok(id)
    }

    /// Pulls or builds an image, and returns its ID in the cache.
    fn fetch(&self, source: &Source, scratch: &Path) -> Result<String> {
        let supplier = self.supplier()?;
        let engine_id = supplier.get(source, &self.secrets.borrow())?;
        let engine_id = engine_id.trim_start_matches("sha256:");
        ensure!(engine_id.bytes().all(|byte| byte.is_ascii_hexdigit()), "it has no valid ID");

        // With containerd's image store, Docker identifies an image by its index instead.
        let alias = cache_directory()?.join(format!("alias-{engine_id}"));
        if let Some(id) = follow(&alias) {
            return Ok(id);
        }

        let archive = scratch.join("image.tar");
        if let Supplier::Engine(engine) = supplier
            && engine.name() == "podman"
            && let Ok(_base) = partial::save(*engine, engine_id, &cache_directory()?, &archive)
        {
            // Podman's ID is that of the original config.
            let archive = Archive::open(&archive, scratch, BYTES_MAX)?.with_id(engine_id);
            let id = add(&archive, source, scratch)?;
            _ = symlink(&id, alias);
            return Ok(id);
        }

        _ = fs::remove_file(&archive);
        match supplier {
            Supplier::Engine(engine) => engine.save(engine_id, &archive)?,
            Supplier::Host(host) => host.save(engine_id, &mut File::create(&archive)?)?,
        }

        let id = add(&Archive::open(&archive, scratch, BYTES_MAX)?, source, scratch)?;
        _ = symlink(&id, alias);
        Ok(id)
    }
}

impl Supplier {
    /// Returns the engine's ID for the image.
    fn get(&self, source: &Source, secrets: &BTreeMap<String, FileDefinition>) -> Result<String> {
        match (self, source.clone()) {
            (Self::Engine(engine), Source::Build { build, tag }) => {
                engine.build(&build, &tag, secrets)
            }
            (Self::Engine(engine), _) => engine.pull(source.name()),
            (Self::Host(host), Source::Build { build, tag }) => {
                host.ask(&Request::Build { build, tag, secrets: secrets.clone() })
            }
            (Self::Host(host), _) => host.ask(&Request::Pull { name: source.name().into() }),
        }
    }
}

impl Scratch {
    /// Also removes those of killed commands, whose locks the kernel has released.
    fn new(cache: &Path) -> Result<Self> {
        // No other command may see the new directory before it is locked. If the file system has
        // no exclusive locks on directories, the removal is left to `evict`.
        let turn = File::open(cache)?;
        _ = turn.lock();

        for entry in fs::read_dir(cache)?.flatten() {
            let is_scratch = entry.file_name().to_string_lossy().starts_with(SCRATCH);
            if is_scratch && File::open(entry.path()).is_ok_and(|lock| lock.try_lock().is_ok()) {
                _ = fs::remove_dir_all(entry.path());
            }
        }

        let directory = tempfile::Builder::new().prefix(SCRATCH).tempdir_in(cache)?;
        let lock = File::open(directory.path())?;
        lock.lock_shared()?;
        Ok(Self { directory, _lock: lock })
    }

    fn path(&self) -> &Path {
        self.directory.path()
    }
}

/// Unpacks an archive unless the cache has it, and returns its ID.
fn add(archive: &Archive, source: &Source, scratch: &Path) -> Result<String> {
    let cache = cache_directory()?;
    if cache.join(&archive.id).exists() {
        return Ok(archive.id.clone());
    }

    let known = bases::longest(&cache, archive.description.layer_digests());
    let what = if known.is_some() { "the new layers of " } else { "" };
    announce(&format!("Unpacking {what}{}", source.name()));
    let entry = scratch.join("entry");
    let root = entry.join(ROOT);
    fs::create_dir_all(&root)?;
    let is_built = matches!(source, Source::Build { .. });
    let bytes = bases::unpack(archive, &root, (&cache, scratch), is_built)?;
    fs::write(entry.join(CONFIG), &archive.config_json)?;
    fs::write(entry.join(SIZE), bytes.to_string())?;

    evict(&cache, scratch);
    // This fails if another command has just unpacked the same image.
    _ = fs::rename(entry, cache.join(&archive.id));
    Ok(archive.id.clone())
}

/// The ID that a link in the cache leads to, unless that image has been evicted.
fn follow(alias: &Path) -> Option<String> {
    let id = fs::read_link(alias).ok().filter(|_| alias.exists())?;
    Some(id.display().to_string())
}

fn cache_directory() -> Result<PathBuf> {
    let directory = etcetera::choose_base_strategy()?.cache_dir().join("splitbrain/images");
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&directory)
        .and_then(|()| directory.canonicalize())
        .with_context(|| format!("failed to create {}", directory.display()))
}

/// Moves the oldest images into `trash`, unless they are in use. Also removes dangling links,
/// and old directories that are not images.
fn evict(cache: &Path, trash: &Path) {
    const ABANDONED_SECONDS: u64 = 24 * 60 * 60;
    let mut images = Vec::new();
    for entry in fs::read_dir(cache).into_iter().flatten().flatten() {
        let path = entry.path();
        let modified = |path: &Path| path.metadata().and_then(|file| file.modified()).ok();
        let age = modified(&path).and_then(|time| time.elapsed().ok());
        if path.is_symlink() {
            _ = (!path.exists()).then(|| fs::remove_file(&path));
        } else if let Some(used) = modified(&path.join(SIZE)) {
            images.push((Reverse(used), entry.file_name()));
        } else if age.is_some_and(|age| age.as_secs() > ABANDONED_SECONDS) {
            _ = fs::remove_dir_all(path);
        }
    }
    images.sort();
    let mut total = 0_u64;
    for (_, id) in images {
        let size = cache.join(&id).join(SIZE);
        let bytes = fs::read_to_string(&size).ok().and_then(|text| text.parse().ok());
        total = total.saturating_add(bytes.unwrap_or(0));
        if total > CACHE_BYTES_MAX && File::open(size).is_ok_and(|lock| lock.try_lock().is_ok()) {
            _ = fs::rename(cache.join(&id), trash.join(id));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_a_killed_unpack_are_removed_but_not_those_of_a_running_one() {
        let cache = tempfile::tempdir().unwrap();
        let running = Scratch::new(cache.path()).unwrap();
        let [killed, image] = [SCRATCH, "5f2c"].map(|name| cache.path().join(name));
        for directory in [&killed, &image] {
            fs::create_dir_all(directory.join(ROOT)).unwrap();
        }

        Scratch::new(cache.path()).unwrap();

        assert!(!killed.exists());
        assert!(running.path().exists() && image.exists());
    }
}
