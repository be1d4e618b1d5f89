//! Gets the images of one project, and keeps them unpacked in the user's cache.
//!
//! A computer that cannot simulate exports the images and the resolved Compose file into the
//! project instead. splitbrain's own container then finds them there, and needs no engine.

use std::cell::{OnceCell, RefCell};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::{DirBuilderExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use etcetera::BaseStrategy;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::archive::Archive;
use crate::compose::{Build, FileDefinition, Project};
use crate::engine::{Engine, announce, resolve_compose};
use crate::image::{Description, Image};
use crate::unpack::{BYTES_MAX, Unpacker};

/// The directory in a project for what has been exported.
pub const EXPORTS: &str = ".splitbrain/images";
const COMPOSE_EXPORT: &str = "compose.json";
const SINCE_EXPORT: &str = "since the export; run splitbrain outside this container again";
/// A change to a file whose name starts like this needs no new export.
const UNRELATED: [&str; 5] = [".splitbrain", ".git", "node_modules", "system.toml", ".env.visitor"];
/// Above this size, the least recently used images are removed.
const CACHE_BYTES_MAX: u64 = 10 << 30;
// The contents of a cache entry. Using an entry updates the time of its size.
const ROOT: &str = "root";
const CONFIG: &str = "config.json";
const SIZE: &str = "size";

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
    is_exporting: bool,
    engine: OnceCell<Option<Engine>>,
    images: RefCell<Vec<(Source, Arc<Image>)>>,
    /// The secrets that builds may use.
    secrets: RefCell<BTreeMap<String, FileDefinition>>,
}

#[derive(Serialize, Deserialize)]
struct ComposeExport {
    directory: String,
    checksum: String,
    json: String,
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
    pub fn new(project: &Path, is_exporting: bool) -> Self {
        let (engine, images, secrets) = Default::default();
        Self { project: project.into(), is_exporting, engine, images, secrets }
    }

    /// The paths are relative to the project.
    pub fn compose(&self, files: &[String]) -> Result<Project> {
        let paths = Vec::from_iter(files.iter().map(|file| self.project.join(file)));
        let mut hasher = Sha256::new();
        for (path, name) in paths.iter().zip(files) {
            hasher.update(fs::read(path).with_context(|| format!("failed to read {name}"))?);
        }
        let checksum = hex::encode(hasher.finalize());
        let directory = self.project.display().to_string();
        let export = match resolve_compose(&paths)? {
            Some(json) => ComposeExport { directory, checksum, json },
            None => self.exported_compose(&checksum)?,
        };
        if self.is_exporting {
            fs::write(self.exports()?.join(COMPOSE_EXPORT), serde_json::to_string(&export)?)?;
        }
        let project = Project::parse(&export.json)?;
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

    fn exported_compose(&self, checksum: &str) -> Result<ComposeExport> {
        let text = fs::read_to_string(self.project.join(EXPORTS).join(COMPOSE_EXPORT)).ok().context(
            "reading a Compose file needs 'docker compose' or 'docker-compose', but neither is installed",
        )?;
        let mut export: ComposeExport = serde_json::from_str(&text).context(COMPOSE_EXPORT)?;
        ensure!(export.checksum == checksum, "the Compose file has changed {SINCE_EXPORT}");
        let mut env_files = children(&self.project);
        env_files.retain(|file| file.to_string_lossy().contains(".env"));
        ensure_unchanged(&env_files, &self.project.join(EXPORTS).join(COMPOSE_EXPORT))?;
        // The project may be mounted at another path.
        let [old, new] = [export.directory.clone(), self.project.display().to_string()]
            .map(|path| serde_json::Value::from(path).to_string().trim_end_matches('"').to_owned());
        for end in ['/', '"'] {
            export.json = export.json.replace(&format!("{old}{end}"), &format!("{new}{end}"));
        }
        Ok(export)
    }

    fn load(&self, source: &Source) -> Result<Image> {
        let cache = cache_directory()?;
        let scratch = tempfile::Builder::new().prefix("new-").tempdir_in(&cache)?;
        let key = &hex::encode(Sha256::digest(source.name()))[..16];
        let exported = self.project.join(EXPORTS).join(format!("{key}.tar"));
        let id = match (source, self.engine(source)?) {
            (Source::Archive(file), _) => {
                self.add(&self.project.join(file), source, scratch.path())?
            }
            (_, Some(engine)) => self.fetch(engine, source, &exported, scratch.path())?,
            (_, None) => {
                let why = "it needs Docker or Podman, but neither is running";
                ensure!(exported.exists(), "{why}. To do without, set `image` to a saved archive");
                if let Source::Build { build, .. } = source {
                    ensure_unchanged(&files_under(build.context.as_ref()), &exported)?;
                }
                self.add(&exported, source, scratch.path())?
            }
        };
        let entry = if self.is_exporting { scratch.path().into() } else { cache.join(&id) };
        let lock = File::options().append(true).open(entry.join(SIZE))?;
        lock.lock_shared()?;
        lock.set_modified(std::time::SystemTime::now())?;
        let config = Description::parse(&fs::read(entry.join(CONFIG))?)?.config.unwrap_or_default();

        let owner = &hex::encode(Sha256::digest(self.project.as_os_str().as_encoded_bytes()))[..16];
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

    fn engine(&self, source: &Source) -> Result<Option<Engine>> {
        if self.engine.get().is_none() && !matches!(source, Source::Archive(_)) {
            _ = self.engine.set(Engine::find()?);
        }
        Ok(self.engine.get().copied().flatten())
    }

    /// Pulls or builds an image, and returns its ID in the cache.
    fn fetch(
        &self,
        engine: Engine,
        source: &Source,
        exported: &Path,
        scratch: &Path,
    ) -> Result<String> {
        let engine_id = match source {
            Source::Build { build, tag } => engine.build(build, tag, &self.secrets.borrow())?,
            other => engine.pull(other.name())?,
        };
        let engine_id = engine_id.trim_start_matches("sha256:");
        ensure!(engine_id.bytes().all(|byte| byte.is_ascii_hexdigit()), "it has no valid ID");
        // With containerd's image store, Docker identifies an image by its index instead.
        let alias = cache_directory()?.join(format!("alias-{engine_id}"));
        if let Some(id) =
            fs::read_link(&alias).ok().filter(|_| alias.exists() && !self.is_exporting)
        {
            return Ok(id.display().to_string());
        }
        let archive = scratch.join("image.tar");
        engine.save(engine_id, &archive)?;
        if self.is_exporting {
            self.exports()?;
            fs::copy(&archive, exported)?;
            File::open(exported)?.set_modified(std::time::SystemTime::now())?;
        }
        let id = self.add(&archive, source, scratch)?;
        _ = symlink(&id, alias);
        Ok(id)
    }

    /// Unpacks an archive unless the cache has it, and returns its ID.
    fn add(&self, file: &Path, source: &Source, scratch: &Path) -> Result<String> {
        let archive = Archive::open(file, scratch, BYTES_MAX)?;
        let cache = cache_directory()?;
        if self.is_exporting {
            fs::write(scratch.join(CONFIG), &archive.config_json)?;
            fs::write(scratch.join(SIZE), "0")?;
        } else if !cache.join(&archive.id).exists() {
            announce(&format!("Unpacking {}", source.name()));
            let entry = scratch.join("entry");
            let root = entry.join(ROOT);
            fs::create_dir_all(&root)?;
            let mut unpacker = Unpacker::new(&root, BYTES_MAX);
            unpacker.unpack(&archive)?;
            fs::write(entry.join(CONFIG), &archive.config_json)?;
            fs::write(entry.join(SIZE), unpacker.bytes.to_string())?;
            evict(&cache, scratch);
            // This fails if another command has just unpacked the same image.
            _ = fs::rename(entry, cache.join(&archive.id));
        }
        Ok(archive.id)
    }

    /// Only the user may read it, because the resolved Compose file has their secrets.
    fn exports(&self) -> Result<PathBuf> {
        let directory = self.project.join(EXPORTS);
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
        fs::write(directory.join(".gitignore"), "*\n")?;
        Ok(directory)
    }
}

/// Without an engine, only the times of an image's sources can show that it is out of date.
fn ensure_unchanged(sources: &[PathBuf], export: &Path) -> Result<()> {
    let exported = export.metadata()?.modified()?;
    for file in sources {
        let is_newer = file.symlink_metadata()?.modified()? > exported;
        ensure!(!is_newer, "{} has changed {SINCE_EXPORT}", file.display());
    }
    Ok(())
}

fn files_under(path: &Path) -> Vec<PathBuf> {
    match path.symlink_metadata() {
        Ok(file) if file.is_dir() => children(path).iter().flat_map(|it| files_under(it)).collect(),
        Ok(_) => vec![path.into()],
        Err(_) => Vec::new(),
    }
}

fn children(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let related = entries.filter(|entry| {
        !UNRELATED.iter().any(|start| entry.file_name().to_string_lossy().starts_with(start))
    });
    related.map(|entry| entry.path()).collect()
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

/// Moves the oldest images into `trash`, unless they are in use. Also removes what killed commands
/// have left behind.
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
