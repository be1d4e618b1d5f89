//! Decides which frames of a stack are the user's own code.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use splitbrain_machine::hooks::StackFrame;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Container, System};

use super::image_code;
use crate::record::Frame;

/// The directories whose entries are installed packages.
const PACKAGE_DIRECTORIES: [&str; 5] =
    ["site-packages", "dist-packages", "node_modules", "vendor", "third_party"];
/// What marks a virtual environment, a conda environment, a standard library and Cargo's `target`.
const MARKERS: [&str; 4] = ["pyvenv.cfg", "conda-meta", "lib-dynload", "CACHEDIR.TAG"];
/// The drivers, ORMs and servers, which only pass on what other code asks for.
const PLUMBING: [&str; 25] = [
    "aiohttp/",
    "anyio/",
    "asgiref/",
    "asyncpg/",
    "django/db/",
    "django/dispatch/",
    "django/utils/",
    "gevent/",
    "gunicorn/",
    "httpcore/",
    "httpx/",
    "ioredis/",
    "MySQLdb/",
    "mysql2/",
    "peewee.py",
    "pg/",
    "pg-",
    "pg8000/",
    "psycopg",
    "pymysql/",
    "redis/",
    "requests/",
    "sqlalchemy/",
    "urllib3/",
    "uvicorn/",
];

pub(crate) struct OwnCode<'a> {
    system: &'a System,
    /// The installed packages that the hooks consider to be the application.
    applications: BTreeSet<PathBuf>,
    /// Each file that has been seen, by its container's image and its path there.
    files: BTreeMap<(PathBuf, String), SourceFile>,
}

#[derive(Clone)]
struct SourceFile {
    /// Where the host has it.
    path: PathBuf,
    /// The name to show, if it is the user's.
    name: Option<String>,
}

impl<'a> OwnCode<'a> {
    pub(crate) const fn new(system: &'a System) -> Self {
        Self { system, applications: BTreeSet::new(), files: BTreeMap::new() }
    }

    pub(crate) fn add_application(&mut self, directory: PathBuf) {
        self.applications.insert(directory);
    }

    /// An installed application only counts if the project has no frame in the stack.
    pub(crate) fn filter(
        &mut self,
        container: Option<&Container>,
        stack: &[StackFrame],
    ) -> Vec<Frame> {
        let stack = self.locate(container, stack);
        let own = select(&stack, |_, file| file.name.clone());
        if !own.is_empty() {
            return own;
        }
        select(&stack, |file, _| {
            let package = self.applications.iter().find(|it| Path::new(file).starts_with(it))?;
            Some(relative_to(package.parent()?, file.as_ref()))
        })
    }

    /// Like `filter`, but a call that none of the user's code has made gets its framework's line.
    pub(crate) fn origin(
        &mut self,
        container: Option<&Container>,
        stack: &[StackFrame],
    ) -> Vec<Frame> {
        let own = self.filter(container, stack);
        if !own.is_empty() {
            return own;
        }
        let stack = self.locate(container, stack);
        let innermost = |name: fn(&str) -> Option<String>| {
            select(&stack, |file, _| name(file)).into_iter().next()
        };
        let line = innermost(framework_name).or_else(|| innermost(transaction_name));
        Vec::from_iter(line.map(|frame| Frame { is_own: false, ..frame }))
    }

    fn locate<'s>(
        &mut self,
        container: Option<&Container>,
        stack: &'s [StackFrame],
    ) -> Vec<(&'s StackFrame, SourceFile)> {
        let image =
            container.map(|container| container.image.stable_path.clone()).unwrap_or_default();
        let located = stack.iter().map(|frame| {
            let path = Path::new(&frame.file);
            let file = self.files.entry((image.clone(), frame.file.clone())).or_insert_with(|| {
                match container {
                    Some(container) => in_container(self.system, container, path),
                    None => SourceFile { path: path.into(), name: name_of(self.system, path) },
                }
            });
            (frame, file.clone())
        });
        located.collect()
    }
}

/// Anything in an image counts as the user's, unless it is where packages are installed.
fn in_container(system: &System, container: &Container, file: &Path) -> SourceFile {
    let Some(path) = image_code::host_path(container, file) else {
        return SourceFile { path: PathBuf::new(), name: None };
    };
    let root = &container.image.stable_path;
    let name = if !path.starts_with(root) {
        name_of(system, &path)
    } else if image_code::is_system_file(container, file) || !belongs_to(root, &path) {
        name_in_package(system, &path)
    } else if let Some(original) = image_code::original(container, file, &path) {
        Some(relative_to(&system.directory, &original))
    } else {
        Some(file.strip_prefix(&container.directory).unwrap_or(file).display().to_string())
    };
    SourceFile { path, name }
}

/// The name of a file in an installed package that decides which calls to make.
fn framework_name(file: &str) -> Option<String> {
    let (_, name) = ["-packages/", "/node_modules/"].iter().find_map(|it| file.rsplit_once(it))?;
    (!PLUMBING.iter().any(|start| name.starts_with(start))).then(|| name.into())
}

/// With `ATOMIC_REQUESTS`, nothing but Django's own transaction code is left in a commit's stack.
fn transaction_name(file: &str) -> Option<String> {
    const NAME: &str = "django/db/transaction.py";
    file.ends_with(NAME).then(|| NAME.into())
}

fn select(
    stack: &[(&StackFrame, SourceFile)],
    name: impl Fn(&str, &SourceFile) -> Option<String>,
) -> Vec<Frame> {
    let frames = stack.iter().filter_map(|(StackFrame { file, line, function }, source)| {
        Some(Frame {
            file: name(file, source)?,
            line: *line,
            function: function.clone(),
            path: source.path.clone(),
            is_own: true,
        })
    });
    frames.take_while(|it| it.line > 0).take(Frame::STACK_MAX).collect()
}

fn name_of(system: &System, file: &Path) -> Option<String> {
    // A file that the setup wrote may exist only on the simulated machine.
    let resolved = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.into());
    let file = file.is_absolute().then(|| resolved(file))?;
    let programs = system.programs.iter();
    let contexts =
        programs.flat_map(|it| it.versions.iter().map(|it| &it.context).chain([&it.context]));
    let mut roots = set_of([system.directory.clone()]);
    roots.extend(contexts.filter_map(|it| it.directory.clone()));
    roots.extend(system.source.names.iter().map(|it| system.directory.join(it)));
    if roots.iter().any(|root| belongs_to(&resolved(root), &file)) {
        return Some(relative_to(&system.directory, &file));
    }
    name_in_package(system, &file)
}

/// The name of a file in one of the packages that the `source` key lists.
fn name_in_package(system: &System, file: &Path) -> Option<String> {
    let packages = file.ancestors().find(|it| holds_packages(it))?;
    let name = file.strip_prefix(packages).ok()?;
    let is_named = |it: &String| name.starts_with(it) || name.with_extension("") == Path::new(it);
    system.source.names.iter().any(is_named).then(|| name.display().to_string())
}

fn belongs_to(root: &Path, file: &Path) -> bool {
    let is_foreign = |directory: &Path| {
        holds_packages(directory)
            || directory.file_name().is_some_and(|it| it.as_encoded_bytes().starts_with(b"."))
            || MARKERS.iter().any(|it| directory.join(it).exists())
    };
    file.starts_with(root) && !file.ancestors().take_while(|it| *it != root).any(is_foreign)
}

fn holds_packages(directory: &Path) -> bool {
    if PACKAGE_DIRECTORIES.iter().any(|it| directory.ends_with(it)) {
        // A shop may well have a Django app for its vendors.
        return !directory.join("models.py").exists();
    }
    // `pip install --target` accepts any name.
    let mut entries = directory.read_dir().into_iter().flatten().flatten();
    entries.any(|it| it.file_name().as_encoded_bytes().ends_with(b".dist-info"))
}

fn relative_to(directory: &Path, file: &Path) -> String {
    let shared = directory.iter().zip(file).take_while(|(one, other)| one == other).count();
    let up = directory.iter().skip(shared).map(|_| OsStr::new(".."));
    PathBuf::from_iter(up.chain(file.iter().skip(shared))).display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_project_files_and_named_packages_are_own_code() {
        let text =
            "source = ['oscar', '@acme/db', '/p/lib']\nmachines.a = 'x'\nclients.c = 'x {a}'";
        let system = System {
            directory: "/p/shop".into(),
            ..splitbrain_stack_model::config::parse(text).unwrap()
        };
        for (file, name) in [
            ("/p/shop/src/app.py", Some("src/app.py")),
            ("/p/lib/db.py", Some("../lib/db.py")),
            ("/p/shop/env/site-packages/oscar/views.py", Some("oscar/views.py")),
            ("/p/shop/node_modules/@acme/db/index.js", Some("@acme/db/index.js")),
            ("/p/shop/node_modules/@acme/db/node_modules/pg/index.js", None),
            ("/p/shop/env/site-packages/oscarapi/views.py", None),
            ("/p/shop/.venv/bin/gunicorn", None),
            ("/p/shopping/app.py", None),
            ("<string>", None),
        ] {
            assert_eq!(name_of(&system, file.as_ref()).as_deref(), name, "{file}");
        }
    }
}
