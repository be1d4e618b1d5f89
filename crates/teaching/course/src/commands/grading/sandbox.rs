//! Programs of other people, confined by `splitbrain-sandbox`.
//!
//! IDEA        A small program gives up its rights, and then becomes the other program. It is built
//!             when somebody grades for the first time, so that nobody else waits for it.
//! READ NEXT   crates/teaching/sandbox/src/main.rs

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use splitbrain_builder::workspace;

/// The means of this system to confine a program.
pub(crate) struct Confinement {
    /// The program that confines others; `None` if this system cannot do it.
    launcher: Option<PathBuf>,
    /// The protections that this system has.
    protections: Vec<String>,
    /// The reason why there are no protections, if the system could have some.
    pub(crate) problem: Option<String>,
}

/// What a confined program may do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Rights {
    /// The folder that it may change.
    pub(crate) folder: PathBuf,
    /// Files and folders that it may read, besides the programs and libraries of the system.
    pub(crate) reads: Vec<PathBuf>,
    /// Whether it may start other programs, as a compiler does. If root starts a program without
    /// this right, it runs as the user `nobody`, and the folder belongs to them.
    pub(crate) programs: bool,
    /// The maximum memory, in bytes.
    pub(crate) memory: u64,
    /// The maximum size of a file that it writes, in bytes.
    pub(crate) file_size: u64,
    /// The maximum processor time, in seconds.
    pub(crate) processor_s: u64,
}

/// The environment variables that a confined program gets. Others may contain passwords.
const VARIABLES: [&str; 4] = ["PATH", "LANG", "LC_ALL", "LD_LIBRARY_PATH"];

impl Confinement {
    /// The means of this system.
    pub(crate) fn find() -> Self {
        let none = |problem| Self { launcher: None, protections: Vec::new(), problem };
        if !cfg!(target_os = "linux") {
            return none(None);
        }
        Self::build().unwrap_or_else(|why| none(Some(format!("{why:#}"))))
    }

    /// Builds the program that confines others, and lets it try what this system can do.
    fn build() -> Result<Self> {
        let workspace = workspace::program()?;
        let mut cargo = workspace.build(workspace.profile);
        cargo.args(["--quiet", "--package", "splitbrain-sandbox", "--examples"]);
        cargo.arg("--message-format=json");
        let built = cargo.output()?;
        let why = String::from_utf8_lossy(&built.stderr);
        ensure!(built.status.success(), "failed to build splitbrain-sandbox:\n{}", why.trim_end());
        let program = |message: &str| {
            let message: Value = serde_json::from_str(message).ok()?;
            message["executable"].as_str().map(PathBuf::from)
        };
        let launcher = String::from_utf8_lossy(&built.stdout).lines().find_map(program);
        let launcher = launcher.context("cargo did not report the path to splitbrain-sandbox")?;
        let tried = Command::new(&launcher).arg("--folder").arg(&workspace.target).output()?;
        let why = String::from_utf8_lossy(&tried.stderr);
        ensure!(tried.status.success(), "splitbrain-sandbox failed: {}", why.trim_end());
        let protections = String::from_utf8(tried.stdout)?.lines().map(String::from).collect();
        Ok(Self { launcher: Some(launcher), protections, problem: None })
    }

    /// Whether a confined program is kept from all files that its rights do not name.
    pub(crate) fn protects_files(&self) -> bool {
        self.protections.iter().any(|it| it == "files")
    }

    /// Whether a confined program is kept from the network.
    pub(crate) fn protects_network(&self) -> bool {
        self.protections.iter().any(|it| it == "network")
    }

    /// The command that starts a program with these rights.
    pub(crate) fn command(&self, program: &Path, rights: &Rights) -> Command {
        let mut command = match &self.launcher {
            Some(launcher) => Command::new(launcher),
            None => Command::new(program),
        };
        if self.launcher.is_some() {
            command.arg("--folder").arg(&rights.folder);
            rights.reads.iter().for_each(|path| _ = command.arg("--read").arg(path));
            command.args(rights.programs.then_some("--programs"));
            for (option, number) in [
                ("--memory", rights.memory),
                ("--file-size", rights.file_size),
                ("--processor", rights.processor_s),
            ] {
                command.arg(option).arg(number.to_string());
            }
            self.protections.iter().for_each(|need| _ = command.args(["--need", need]));
            command.arg(program);
        }
        command.env_clear().env("HOME", &rights.folder).env("TMPDIR", &rights.folder);
        command.envs(VARIABLES.iter().filter_map(|name| Some((name, std::env::var_os(name)?))));
        command
    }
}
