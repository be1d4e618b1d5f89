//! The options, working directories and timed `sim` command that the search benchmarks share.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::cost;
use crate::tree::Tree;

const TIME_LIMIT: &str = "30m";

/// A splitbrain executable to measure.
pub(super) struct Program {
    /// Its position on the command line, starting at 1.
    pub(super) number: usize,
    path: PathBuf,
    sim_options: Vec<String>,
}

/// The result of one command.
pub(crate) struct Measurement {
    pub(crate) exit_code: Option<i32>,
    pub(crate) cpu: Duration,
    pub(crate) report: String,
}

impl Program {
    /// The executables named by `--program`, or else a new release build.
    pub(super) fn all(tree: &Tree, options: &[String]) -> Result<Vec<Self>> {
        let mut paths = Vec::from_iter(values(options, "--program=").map(PathBuf::from));
        if paths.is_empty() {
            paths.push(tree.release_build()?);
        }
        let quick = options.iter().any(|it| it == "--quick").then_some("--calm --seeds 0..1");
        let words = values(options, "--sim=").chain(quick).flat_map(str::split_whitespace);
        let sim_options = Vec::from_iter(words.map(str::to_owned));
        if !sim_options.is_empty() {
            println!("note: using `{}` instead of the default search", sim_options.join(" "));
        }
        let mut programs = Vec::new();
        for (number, path) in (1..).zip(paths) {
            let name = path.display();
            ensure!(
                path.is_file(),
                "--program must be a splitbrain binary, but {name} is not a file"
            );
            println!("program {number}: {name}");
            let path = path.canonicalize()?;
            programs.push(Self { number, path, sim_options: sim_options.clone() });
        }
        Ok(programs)
    }

    /// Tests `file`, and saves the report next to it. `bins` are added to the front of `PATH`.
    pub(super) fn sim(&self, file: &Path, bins: &[PathBuf]) -> Result<Measurement> {
        self.sim_under(&[], file, bins)
    }

    /// Like [`Self::sim`], but as the arguments of another command.
    pub(super) fn sim_under(
        &self,
        wrapper: &[&str],
        file: &Path,
        bins: &[PathBuf],
    ) -> Result<Measurement> {
        let directory = file.parent().expect("the path is absolute");
        let mut command = limited(Path::new("env"), directory, bins)?;
        command.args(wrapper).arg(&self.path);
        command.arg("sim").args(file.file_name()).args(["--threads", "1"]).args(&self.sim_options);
        measure(command, &directory.join(format!("report-{}.txt", self.number)))
    }
}

impl Measurement {
    /// What the exit code means.
    pub(crate) const fn verdict(&self) -> &'static str {
        match self.exit_code {
            Some(0) => "passed",
            Some(1) => "failed",
            Some(2) => "inconclusive",
            Some(124) => "timed out",
            _ => "could not run",
        }
    }
}

/// A command with a time limit, and with `bins` at the front of its `PATH`.
pub(crate) fn limited(program: &Path, directory: &Path, bins: &[PathBuf]) -> Result<Command> {
    let inherited = std::env::var_os("PATH").unwrap_or_default();
    let path = bins.iter().cloned().chain(std::env::split_paths(&inherited));
    let mut command = cost::command("timeout", directory);
    command.args(["--foreground", "--kill-after=1m", TIME_LIMIT]).arg(program);
    command.env("PATH", std::env::join_paths(path)?).env("NO_COLOR", "1");
    // Cargo adds its own directories, which every simulated process would then search.
    command.env_remove("LD_LIBRARY_PATH");
    Ok(command)
}

/// Runs a command from [`limited`], and saves its output in `log_path`.
pub(crate) fn measure(mut command: Command, log_path: &Path) -> Result<Measurement> {
    let log = File::create(log_path)?;
    command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    let before = cost::children();
    let exit_code = command.status().context("failed to start `timeout`")?.code();
    let cpu = cost::children().saturating_sub(before);
    let report = String::from_utf8_lossy(&fs::read(log_path)?).into_owned();
    Ok(Measurement { exit_code, cpu, report })
}

/// Runs splitbrain, and returns whether it exits with this code and prints all of `shown`.
pub(crate) fn verify(
    mut command: Command,
    arguments: &str,
    log_path: &Path,
    exit_code: i32,
    shown: &[&str],
) -> Result<bool> {
    command.args(arguments.split(' '));
    let result = measure(command, log_path)?;
    let is_expected =
        result.exit_code == Some(exit_code) && shown.iter().all(|it| result.report.contains(it));
    let (mark, cpu) = (if is_expected { '✓' } else { '✗' }, cost::seconds(result.cpu));
    println!("{mark} splitbrain {arguments}: {} ({cpu} of CPU time)", result.verdict());
    if !is_expected {
        println!("expected exit code {exit_code} and the strings {shown:?} in:\n{}", result.report);
    }
    Ok(is_expected)
}

/// Installs the packages of a `requirements.txt` into `directory`, unless they are already there.
pub(crate) fn install_python_packages(directory: &Path, requirements: &str) -> Result<()> {
    cached(directory, requirements, || {
        let pip = "python3 -m pip install --disable-pip-version-check --target .";
        execute(directory, pip, &Vec::from_iter(requirements.lines().map(String::from)))
    })
}

/// The names that `--only` selects, or all of them.
pub(crate) fn select<'a>(names: &[&'a str], options: &[String]) -> Result<Vec<&'a str>> {
    let only = Vec::from_iter(values(options, "--only=").flat_map(|list| list.split(',')));
    for name in &only {
        let known = names.join(", ");
        ensure!(names.contains(name), "unknown name `{name}` in --only; expected one of {known}");
    }
    Ok(names.iter().copied().filter(|name| only.is_empty() || only.contains(name)).collect())
}

/// Copies the project's files under `source`, leaving any other files in `destination` alone.
pub(crate) fn copy(tree: &Tree, source: &str, destination: &Path) -> Result<()> {
    for file in &tree.files {
        let Ok(relative) = Path::new(file).strip_prefix(source) else { continue };
        let to = destination.join(relative);
        // Rewriting an unchanged file would make Cargo compile it again.
        if fs::read(&to).ok() == Some(fs::read(tree.root.join(file))?) {
            continue;
        }
        fs::create_dir_all(to.parent().expect("the path is absolute"))?;
        fs::copy(tree.root.join(file), to).with_context(|| format!("failed to copy {file}"))?;
    }
    Ok(())
}

/// Makes other CI jobs wait before they install into `directory`, until the result is dropped.
pub(crate) fn lock(directory: &Path) -> Result<File> {
    fs::create_dir_all(directory)?;
    let file = File::create(directory.join(".lock"))?;
    file.lock()?;
    Ok(file)
}

/// Empties `directory` and runs `install`, unless it has already succeeded there for this `key`.
pub(crate) fn cached(
    directory: &Path,
    key: &str,
    install: impl FnOnce() -> Result<()>,
) -> Result<()> {
    let stamp = directory.join(".installed");
    if fs::read_to_string(&stamp).is_ok_and(|installed| installed == key) {
        return Ok(());
    }
    if directory.exists() {
        fs::remove_dir_all(directory)?;
    }
    fs::create_dir_all(directory)?;
    install()?;
    Ok(fs::write(stamp, key)?)
}

pub(super) fn apply_patch(directory: &Path, patch: &str) -> Result<()> {
    execute(directory, "patch -p1 --forward --batch --input", &[patch.to_owned()])
}

/// Runs `command` with further `arguments`, without a shell. Its output is only shown if it fails.
pub(crate) fn execute(directory: &Path, command: &str, arguments: &[String]) -> Result<()> {
    let mut words = command.split_whitespace();
    let program = words.next().expect("the command is not empty");
    let output = Command::new(program).args(words).args(arguments).current_dir(directory).output();
    let output =
        output.with_context(|| format!("failed to start `{program}`; is it installed?"))?;
    ensure!(
        output.status.success(),
        "`{command} {}` failed in {}:\n{}",
        arguments.join(" "),
        directory.display(),
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).trim_end()
    );
    Ok(())
}

/// Prints a table row with one cell for each program.
pub(super) fn print_row(label: &str, cells: impl IntoIterator<Item = String>) {
    let cells = String::from_iter(cells.into_iter().map(|cell| format!("{cell:>26}")));
    println!("{label:<26}{cells}");
}

pub(super) fn print_header(label: &str, programs: &[Program]) {
    println!();
    print_row(label, programs.iter().map(|program| format!("program {}", program.number)));
}

fn values<'a>(options: &'a [String], prefix: &'a str) -> impl Iterator<Item = &'a str> {
    options.iter().filter_map(move |option| option.strip_prefix(prefix))
}
