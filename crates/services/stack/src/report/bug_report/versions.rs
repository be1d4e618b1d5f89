//! Finds the installed versions of a system's servers, runtimes and libraries.
//!
//! This is a best effort: anything that cannot be read is left out. Only well-known executables are
//! asked for their version, because a user's program might ignore the flag and start serving.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{self, Stdio};

use regex_lite::Regex;
use serde_json::Value;
use splitbrain_runner::read_text;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Command, Installed, Program, Role, System};

use super::markdown::{block, details};

/// Executables that print their version when given `--version`.
const TOOLS: &[&str] = &[
    "bun",
    "deno",
    "etcd",
    "java",
    "mariadbd",
    "memcached",
    "mongod",
    "mysqld",
    "nats-server",
    "node",
    "pgbouncer",
    "php",
    "postgres",
    "redis-server",
    "ruby",
    "valkey-server",
];
/// The most directory entries to search for imports.
const ENTRIES_MAX: usize = 2_000;
const SOURCE_BYTES_MAX: u64 = 1 << 20;
const PYTHON_IMPORT: &str = r"^(?:from|import) ([\w., ]+?)(?: import|$| +#)";
const NODE_IMPORT: &str = r#"(?:require\(|from |import[ (])["']((?:@[\w.-]+/)?\w[\w.-]*)["'/]"#;

/// Each set holds lines of the form `NAME VERSION`.
#[derive(Default)]
pub(super) struct Versions {
    libraries: BTreeSet<String>,
    indirect: BTreeSet<String>,
    tools: BTreeSet<String>,
}

/// Where a group of programs looks for executables and packages.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Environment {
    directory: PathBuf,
    path: String,
    python_path: String,
}

impl Versions {
    pub(super) fn find(system: &System) -> Self {
        let (mut versions, installed) =
            (Self::default(), Installed::find(system).unwrap_or_default());
        let mut commands = BTreeMap::<_, BTreeSet<String>>::new();
        for program in
            system.programs.iter().filter(|it| matches!(it.role, Role::Machine | Role::Client))
        {
            let environment = Environment::of(system, program, &installed);
            if program.container.is_some() {
                let images = program.containers().map(|container| &container.image);
                versions
                    .tools
                    .extend(images.map(|image| format!("{} sha256:{}", image.name, image.id)));
            } else if let Some(preset) = program.preset {
                let version =
                    installed.server(preset).and_then(|it| environment.version(it.as_ref()));
                let version =
                    version.unwrap_or_else(|| format!("{} (unknown version)", preset.title));
                versions.tools.insert(version);
            } else {
                commands.entry(environment).or_default().extend(words(&program.command));
            }
        }
        for (environment, words) in &commands {
            let sources = source_files(&environment.directory);
            versions.tools.extend(words.iter().filter_map(|it| environment.version(it.as_ref())));
            versions.add_python(environment, words, imports(&sources, &["py"], PYTHON_IMPORT));
            versions
                .add_node(environment, imports(&sources, &["js", "cjs", "mjs", "ts"], NODE_IMPORT));
            versions.add_cargo(&environment.directory);
            versions.add_go(&environment.directory);
        }
        versions.tools.extend(output(process::Command::new("uname").arg("-srm")));
        versions
    }

    pub(super) fn markdown(&self) -> String {
        let line = |it: &String| format!("{it}\n");
        let main =
            block("text", &String::from_iter(self.libraries.iter().chain(&self.tools).map(line)));
        let indirect = String::from_iter(self.indirect.difference(&self.libraries).map(line));
        if indirect.is_empty() {
            main
        } else {
            main + &details("Indirect dependencies", &block("text", &indirect))
        }
    }

    fn add(&mut self, is_direct: bool, line: String) {
        if is_direct { &mut self.libraries } else { &mut self.indirect }.insert(line);
    }

    fn add_python(
        &mut self,
        environment: &Environment,
        words: &BTreeSet<String>,
        imports: Vec<String>,
    ) {
        let named = words.iter().find(|it| is_python(it.as_ref())).map(PathBuf::from);
        // A script such as .venv/bin/celery uses the interpreter next to it.
        let mut siblings = words.iter().map(|it| Path::new(it).with_file_name("python3"));
        let sibling = siblings.find(|it| environment.directory.join(it).is_file());
        let Some(python) = sibling.or(named).or((!imports.is_empty()).then(|| "python3".into()))
        else {
            return;
        };
        self.tools.extend(environment.version(&python));
        let mut command = environment.command(&python);
        command.args(["-c", include_str!("versions.py"), &environment.python_path]);
        let names = imports.into_iter().chain(words.iter().map(|it| file_name(it.as_ref()).into()));
        for name in set_of(names) {
            command.args(name.split(',').filter_map(|it| it.trim().split(['.', ' ']).next()));
        }
        let lines = output(&mut command).unwrap_or_default();
        for (kind, line) in lines.lines().filter_map(|it| it.split_once(' ')) {
            self.add(kind == "direct", line.into());
        }
    }

    fn add_node(&mut self, environment: &Environment, mut direct: Vec<String>) {
        let manifest = |directory: &Path| -> Value {
            let text = read_text(&directory.join("package.json")).unwrap_or_default();
            serde_json::from_str(&text).unwrap_or_default()
        };
        let dependencies = |manifest: &Value| {
            let tables = ["dependencies", "peerDependencies", "peerDependenciesMeta"];
            let tables = tables.into_iter().filter_map(|it| manifest[it].as_object());
            Vec::from_iter(tables.flat_map(|it| it.keys().cloned()))
        };
        let root = &environment.directory;
        direct.extend(dependencies(&manifest(root)));
        let mut queue = Vec::from_iter(direct.into_iter().map(|name| (root.clone(), name)));
        let mut seen = BTreeSet::new();
        while let Some((parent, name)) = queue.pop() {
            let find = |it: &Path| it.join("node_modules").join(&name).canonicalize().ok();
            let Some(directory) = parent.ancestors().find_map(find) else { continue };
            if seen.insert((directory.clone(), parent == *root)) {
                let manifest = manifest(&directory);
                self.add(
                    parent == *root,
                    format!("{name} {}", manifest["version"].as_str().unwrap_or("?")),
                );
                queue.extend(dependencies(&manifest).into_iter().map(|it| (directory.clone(), it)));
            }
        }
        if !seen.is_empty() {
            self.tools.extend(environment.version("node".as_ref()));
        }
    }

    fn add_cargo(&mut self, directory: &Path) -> Option<()> {
        let read = |file: PathBuf| toml::from_str::<Value>(&read_text(&file).ok()?).ok();
        let manifest = read(directory.join("Cargo.toml"))?;
        let lock = directory.ancestors().find_map(|it| read(it.join("Cargo.lock")))?;
        for package in lock["package"].as_array()?.iter().filter(|it| it["source"].is_string()) {
            let (name, version) = (package["name"].as_str()?, package["version"].as_str()?);
            self.add(!manifest["dependencies"][name].is_null(), format!("{name} {version}"));
        }
        Some(())
    }

    fn add_go(&mut self, directory: &Path) {
        for line in read_text(&directory.join("go.mod")).unwrap_or_default().lines() {
            match Vec::from_iter(line.split_whitespace().skip_while(|it| *it == "require"))[..] {
                [name, version] | [name, version, "//", ..]
                    if name.contains('.') && version.starts_with('v') =>
                {
                    self.add(!line.contains("// indirect"), format!("{name} {version}"));
                }
                _ => {}
            }
        }
    }
}

impl Environment {
    fn of(system: &System, program: &Program, installed: &Installed) -> Self {
        let variable = |name: &str| {
            let template = system.env_of(program).filter(|it| it.0 == name).last();
            template.map(|it| it.1.fill(&|_| String::new()))
        };
        let own =
            String::from_iter(program.context.path.iter().map(|it| format!("{}:", it.display())));
        Self {
            directory: program.context.directory.as_ref().unwrap_or(&system.directory).clone(),
            path: variable("PATH").unwrap_or(own + &installed.path),
            python_path: variable("PYTHONPATH")
                .or(std::env::var("PYTHONPATH").ok())
                .unwrap_or_default(),
        }
    }

    fn command(&self, executable: &Path) -> process::Command {
        let is_path = executable.components().count() > 1;
        let executable = if is_path { &self.directory.join(executable) } else { executable };
        let mut command = process::Command::new(executable);
        command.current_dir(&self.directory).env("PATH", &self.path).env_remove("PYTHONPATH");
        command
    }

    /// Returns a line such as `node 20.11.0`, if this is a well-known executable.
    fn version(&self, executable: &Path) -> Option<String> {
        let name =
            Some(file_name(executable)).filter(|it| TOOLS.contains(it) || is_python(executable))?;
        let text = output(self.command(executable).arg("--version"))?;
        // MySQL prints its own path first.
        let words = text.split_whitespace().filter(|it| !it.contains('/'));
        let mut words = words.map(|it| it.trim_start_matches(['v', '=']));
        Some(format!("{name} {}", words.find(|it| it.starts_with(|c: char| c.is_ascii_digit()))?))
    }
}

fn words(command: &Command) -> Vec<String> {
    let templates = command.templates();
    let line = Vec::from_iter(templates.iter().map(|it| it.fill(&|_| String::new()))).join(" ");
    // Other words are arguments, such as the `postgres` in `--user postgres`.
    let commands = line.split([';', '&', '|', '(', '\n']).flat_map(|command| {
        let is_prefix = |it: &&str| it.contains('=') || ["do", "env", "exec", "-m"].contains(it);
        let count = if command.contains(" -m ") { 2 } else { 1 };
        command.split_whitespace().filter(move |it| !is_prefix(it)).take(count)
    });
    commands.map(String::from).collect()
}

fn file_name(path: &Path) -> &str {
    path.file_name().and_then(OsStr::to_str).unwrap_or_default()
}

fn is_python(executable: &Path) -> bool {
    file_name(executable).trim_end_matches(|it: char| it.is_ascii_digit() || it == '.') == "python"
}

/// The project's own files, starting at the top.
fn source_files(root: &Path) -> Vec<PathBuf> {
    let (mut paths, mut next) = (vec![root.to_owned()], 0);
    while next < paths.len() && paths.len() < ENTRIES_MAX {
        let entries =
            fs::read_dir(&paths[next]).into_iter().flatten().flatten().map(|it| it.path());
        let entries = set_of(entries);
        let holds_packages = entries
            .iter()
            .map(|it| file_name(it))
            .any(|it| it == "pyvenv.cfg" || it.ends_with(".dist-info"));
        let is_own = |it: &PathBuf| {
            let name = file_name(it);
            !name.starts_with('.')
                && !["node_modules", "target"].contains(&name)
                && !it.is_symlink()
        };
        paths.extend(
            entries.into_iter().filter(|it| !holds_packages && is_own(it)).take(ENTRIES_MAX),
        );
        next += 1;
    }
    paths.retain(|it| it.metadata().is_ok_and(|it| it.is_file() && it.len() <= SOURCE_BYTES_MAX));
    paths
}

fn imports(files: &[PathBuf], extensions: &[&str], pattern: &str) -> Vec<String> {
    let (pattern, mut names) =
        (Regex::new(pattern).expect("the pattern is valid"), BTreeSet::new());
    for file in files
        .iter()
        .filter(|it| it.extension().is_some_and(|it| extensions.iter().any(|own| it == *own)))
    {
        let text = read_text(file).unwrap_or_default();
        let may_import = |line: &&str| {
            line.len() < 500 && ["import", "from ", "require("].iter().any(|it| line.contains(it))
        };
        for line in text.lines().filter(may_import) {
            names.extend(pattern.captures_iter(line.trim()).map(|it| it[1].to_owned()));
        }
    }
    names.into_iter().collect()
}

fn output(command: &mut process::Command) -> Option<String> {
    let output = command.stdin(Stdio::null()).output().ok().filter(|it| it.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_come_from_installed_packages_and_lock_files() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = temporary.path().to_owned();
        for (name, text) in [
            ("src/app.js", "import {\n  Queue,\n} from '@acme/queue/lite';"),
            (
                "node_modules/@acme/queue/package.json",
                r#"{"version": "1.0", "dependencies": {"pg": "*"}}"#,
            ),
            ("node_modules/pg/package.json", r#"{"version": "8.0", "dependencies": {"pg": "*"}}"#),
            ("node_modules/unused/package.json", r#"{"version": "2.0"}"#),
            ("Cargo.toml", "dependencies.sqlx = '0.8'"),
            ("Cargo.lock", "package = [{ name = 'sqlx', version = '0.8.6', source = 'registry' }]"),
            (
                "go.mod",
                "module a.b/c\nrequire a.b/pgx v5.1\nrequire (\n\ta.b/x v1.2 // indirect\n)",
            ),
        ] {
            fs::create_dir_all(directory.join(name).parent().unwrap()).unwrap();
            fs::write(directory.join(name), text).unwrap();
        }
        let (mut versions, (path, python_path)) = (Versions::default(), Default::default());
        let names = imports(&source_files(&directory), &["js"], NODE_IMPORT);
        versions.add_node(&Environment { directory: directory.clone(), path, python_path }, names);
        versions.add_cargo(&directory);
        versions.add_go(&directory);
        assert_eq!(
            Vec::from_iter(versions.libraries),
            ["@acme/queue 1.0", "a.b/pgx v5.1", "sqlx 0.8.6"]
        );
        assert_eq!(Vec::from_iter(versions.indirect), ["a.b/x v1.2", "pg 8.0"]);
    }
}
