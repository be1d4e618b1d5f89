//! Read-only access to a project's files. Paths are relative to its root, which is `""`.

pub(crate) mod compose;
pub(crate) mod dockerfile;
pub(crate) mod languages;
pub(crate) mod sensitive;
pub(crate) mod shell;
pub(crate) mod yaml;

use std::cell::OnceCell;
use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use splitbrain_core::SharedSort;
pub(crate) use splitbrain_stack_lists::regex;
use splitbrain_stack_model::config::dotenv::{self, Variables};
use splitbrain_stack_model::config::read_limited;
use splitbrain_stack_model::text::secrets::Secrets;

const ENTRIES_MAX: usize = 20_000;
const ENV_BYTES_MAX: usize = 4 << 20;
const SOURCES_MAX: usize = 2_000;
/// Longer lines are minified code or data.
const LINE_MAX: usize = 400;
const GENERATED: [&str; 8] = [
    "node_modules",
    "target",
    "dist",
    "vendor",
    "__pycache__",
    "site-packages",
    "static",
    "public",
];
const EXTENSIONS: [&str; 12] =
    ["py", "js", "mjs", "cjs", "ts", "go", "rs", "rb", "java", "php", "prisma", "properties"];

pub(crate) struct Project {
    root: Option<PathBuf>,
    files: BTreeMap<String, OnceCell<Result<String, String>>>,
    secrets: OnceCell<Secrets>,
}

impl Project {
    /// Lists the files, shallowest first. It skips symlinks that lead out of the project.
    pub(crate) fn open(root: &Path) -> Result<Self> {
        let root = root.canonicalize()?;
        let (mut files, mut queue, mut left) =
            (BTreeMap::new(), VecDeque::from([String::new()]), ENTRIES_MAX);
        while let Some(directory) = queue.pop_front() {
            let entries = root.join(&directory).read_dir().into_iter().flatten().flatten();
            let mut names =
                Vec::from_iter(entries.take(left).flat_map(|it| it.file_name().into_string()));
            names.shared_sort();
            left -= names.len();
            if names.iter().any(|it| it == "pyvenv.cfg") {
                names.retain(|it| it == "pyvenv.cfg");
            }
            for name in names {
                let path = join(&directory, &name);
                let full = root.join(&path);
                if full.is_dir()
                    && !full.is_symlink()
                    && name != ".git"
                    && !GENERATED.contains(&&*name)
                {
                    queue.push_back(path);
                } else if full.is_file()
                    && full.canonicalize().is_ok_and(|it| it.starts_with(&root))
                {
                    files.insert(path, OnceCell::new());
                }
            }
        }
        Ok(Self { root: Some(root), files, secrets: OnceCell::new() })
    }

    pub(crate) fn in_memory(files: &[(&str, &str)]) -> Self {
        let files = files.iter().map(|it| (it.0.into(), Ok(it.1.into()).into()));
        Self { root: None, files: files.collect(), secrets: OnceCell::new() }
    }

    /// The secrets in its env files and among the apps' variables, which are only read once.
    pub(crate) fn secrets<'a>(
        &self,
        variables: impl Iterator<Item = (&'a String, &'a String)>,
    ) -> &Secrets {
        const ENV_FILES_MAX: usize = 20;
        self.secrets.get_or_init(|| {
            let mut secrets = Secrets::default();
            for (name, value) in variables {
                secrets.add_variable(name, value);
            }
            let is_env_file =
                |file: &&String| file.ends_with(".env") || file_name(file).starts_with(".env");
            for file in self.files.keys().filter(is_env_file).take(ENV_FILES_MAX) {
                let variables = self.variables(std::slice::from_ref(file), &Variables::new());
                for (name, value) in &variables.unwrap_or_default() {
                    secrets.add_variable(name, value);
                }
            }
            secrets.unmistakable(sensitive::DUMMY)
        })
    }

    pub(crate) fn has(&self, file: &str) -> bool {
        self.files.contains_key(file)
    }

    /// Unlike `has`, this also finds directories and build output.
    pub(crate) fn exists(&self, path: &str) -> bool {
        self.has(path)
            || self.under(path).next().is_some()
            || self.root.as_ref().is_some_and(|root| root.join(path).exists())
    }

    /// The first of these files that a directory contains.
    pub(crate) fn first(&self, directory: &str, names: &[&str]) -> Option<String> {
        names.iter().map(|name| join(directory, name)).find(|it| self.has(it))
    }

    /// The shallowest file with this name in a directory tree.
    pub(crate) fn find(&self, directory: &str, name: &str) -> Option<&str> {
        let found = self.under(directory).filter(|it| file_name(it) == name && !is_hidden(it));
        found.min_by_key(|it| depth(it))
    }

    pub(crate) fn under<'a>(&'a self, directory: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        let prefix = if directory.is_empty() { String::new() } else { format!("{directory}/") };
        let paths = self.files.range(prefix.clone()..).map(|it| it.0.as_str());
        paths.take_while(move |it| it.starts_with(&prefix))
    }

    pub(crate) fn read(&self, file: &str) -> Result<&str> {
        let cell = self
            .files
            .get(file)
            .with_context(|| format!("{file:?} is not a file in this project"))?;
        let text = cell.get_or_init(|| {
            let text = read_limited(&self.root.clone().unwrap_or_default().join(file));
            match text.map_err(|why| why.to_string())? {
                text if text.contains('\0') => {
                    Err("it contains NUL bytes; save it as UTF-8".into())
                }
                text => Ok(text.replace("\r\n", "\n").replace('\r', "\n")),
            }
        });
        text.as_deref().map_err(|why| anyhow!("{file}: {why}"))
    }

    /// The contents of a file that only serves as a hint, or nothing if it cannot be read.
    pub(crate) fn text(&self, file: &str) -> &str {
        self.read(file).unwrap_or_default()
    }

    /// The paths of the source files in a directory tree, including tests, shallowest first.
    pub(crate) fn code(&self, directory: &str) -> Vec<&str> {
        let is_code =
            |path: &&str| path.rsplit_once('.').is_some_and(|it| EXTENSIONS.contains(&it.1));
        let mut paths =
            Vec::from_iter(self.under(directory).filter(is_code).filter(|it| !is_hidden(it)));
        paths.shared_sort_by_key(|it| depth(it));
        paths.truncate(SOURCES_MAX);
        paths
    }

    /// The paths and contents of the source files, excluding tests.
    pub(crate) fn sources<'a>(
        &'a self,
        directory: &str,
    ) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        self.code(directory).into_iter().filter(|it| !is_test(it)).map(|it| (it, self.text(it)))
    }

    /// The source lines that contain one of these words, with their paths.
    pub(crate) fn grep(&self, directory: &str, words: &[&str]) -> Vec<(&str, &str)> {
        let matches = |text: &str| words.iter().any(|word| text.contains(word));
        let files = self.sources(directory).filter(|it| matches(it.1));
        let lines = files.flat_map(|(path, text)| code_lines(text).map(move |line| (path, line)));
        lines.filter(|it| matches(it.1)).collect()
    }

    /// An env file or, if it is missing, the example that it is meant to be copied from.
    pub(crate) fn env_file(&self, file: &str) -> Option<String> {
        let name = file_name(file);
        let examples = ["example", "sample", "template", "dist", "development", "dev", "local"]
            .into_iter()
            .flat_map(|it| {
                let plain = name.trim_start_matches('.');
                let suffixed = [name, plain]
                    .into_iter()
                    .flat_map(move |name| ['.', '-', '_'].map(|mark| format!("{name}{mark}{it}")));
                suffixed.chain([format!("{it}{name}"), format!(".{it}{name}")])
            });
        [name.into()]
            .into_iter()
            .chain(examples)
            .map(|it| join(parent(file), &it))
            .find(|it| self.has(it))
    }

    /// The contents of env files, each of which can refer to earlier ones and to `outer`.
    pub(crate) fn variables(&self, files: &[String], outer: &Variables) -> Result<Variables> {
        let (mut visible, mut own, mut bytes) = (outer.clone(), Variables::new(), 0);
        for file in files {
            let text = self.read(file)?;
            let parsed = dotenv::parse(text, &visible).map_err(|why| anyhow!("{file}:{why}"))?;
            bytes += text.len().max(parsed.values().map(String::len).sum());
            ensure!(
                bytes <= ENV_BYTES_MAX,
                "{file}: the env files expand to more than the limit of 4 MiB"
            );
            visible.extend(parsed.clone());
            own.extend(parsed);
        }
        Ok(own)
    }

    /// The name of the project's directory.
    pub(crate) fn name(&self) -> Option<&str> {
        self.root.as_ref()?.file_name()?.to_str()
    }
}

/// The lines of a source file, without comment lines.
pub(crate) fn code_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| {
        line.len() <= LINE_MAX
            && !["//", "# ", "* "].iter().any(|it| line.trim_start().starts_with(it))
    })
}

pub(crate) fn is_test(path: &str) -> bool {
    path.split(['/', '.', '_', '-'])
        .any(|it| ["test", "tests", "spec", "e2e", "conftest"].contains(&it))
}

fn is_hidden(path: &str) -> bool {
    path.split('/').any(|it| it.starts_with('.'))
}

pub(crate) fn depth(path: &str) -> usize {
    path.matches('/').count()
}

pub(crate) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |it| it.0)
}

pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |it| it.1)
}

/// Joins two paths, and resolves `.` and `..` without looking at the disk.
pub(crate) fn join(directory: &str, path: &str) -> String {
    let directory = if path.starts_with('/') { "/" } else { directory };
    let mut parts = Vec::new();
    for part in directory.split('/').chain(path.split('/')) {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|it| *it != "..") => _ = parts.pop(),
            _ => parts.push(part),
        }
    }
    format!("{}{}", if directory.starts_with('/') { "/" } else { "" }, parts.join("/"))
}

/// The path from `directory` to `path`.
pub(crate) fn relative(directory: &str, path: &str) -> String {
    let [from, to] =
        [directory, path].map(|it| Vec::from_iter(it.split('/').filter(|it| !it.is_empty())));
    let shared = from.iter().zip(&to).take_while(|(a, b)| a == b).count();
    let parts = [&vec![".."; from.len() - shared], &to[shared..]].concat();
    if parts.is_empty() { ".".into() } else { parts.join("/") }
}
