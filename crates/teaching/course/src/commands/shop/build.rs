//! Makes a learner's service ready to run.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::AtomicBool;

use anyhow::Result;
use splitbrain_builder::process::{self, Patience, UNHEARD};
use splitbrain_builder::workspace;

use crate::commands::grading::build::{Build, Built, install};
use crate::commands::grading::foreign::printable;
use crate::commands::grading::outcome::{Outcome, Refused, Step, last_lines};
use crate::commands::lab::paths;
use crate::commands::lab::shop_files::{Code, PROGRAMS, previous_release, write_test};
use crate::shop::{Language, SHOP};

/// What the tests need besides the databases, which the system file names itself: a command, the
/// program, and its packages for apt and for Homebrew.
const PYTHON: [&str; 4] = ["python3", "Python", "python3", "python"];
const NODE: [&str; 4] = ["node", "Node.js 20 or later", "nodejs npm", "node"];
const CARGO: [&str; 4] = ["cargo", "Rust", "rustup", "rustup"];
const CURL: [&str; 4] = ["curl"; 4];
const NPM: [&str; 4] = ["npm", "npm", "npm", "node"];

impl Build<'_> {
    /// Returns the system file that runs the service.
    pub(crate) fn service(&self) -> Result<Built> {
        self.service_from(Code::Current)
    }

    pub(super) fn service_from(&self, code: Code) -> Result<Built> {
        (self.tell)(Step::Building);
        if let Err(why) = self.snapshot.check_size() {
            return Ok(Err(Outcome::Failed(format!("{why}\n"))));
        }
        if let Some(missing) = missing(PYTHON) {
            return Ok(Err(missing));
        }
        let system = write_test(self.root, self.folder, code)?;
        let failed = match paths::language(self.root, self.folder) {
            Language::Rust => self.rust(code)?,
            Language::JavaScript => self.javascript(code)?,
        };
        Ok(failed.map_or(Ok(system), Err))
    }

    fn rust(&self, code: Code) -> Result<Option<Outcome>> {
        let shop = self.root.join(SHOP);
        // The packages are compiled once for a whole class.
        let target = match self.foreign {
            Some(_) => workspace::program()?.target.join(SHOP),
            None => shop.join("target"),
        };
        let cargo = |command: &str| {
            let mut cargo = Command::new("cargo");
            cargo.current_dir(&shop).args([command, "--target-dir"]).arg(&target);
            workspace::forget_this_package(&mut cargo);
            cargo
        };
        fs::create_dir_all(&target)?;
        let lock = fs::File::create(target.join("splitbrain.lock"))?;
        lock.lock()?;
        // Cargo goes by the times of files, and would take another folder's program for this one.
        let (stamp, own) = (target.join("splitbrain.built"), shop.as_os_str().as_encoded_bytes());
        if self.foreign.is_some() || !fs::read(&stamp).is_ok_and(|last| last == own) {
            cargo("clean").args(["--quiet", "--package", SHOP]).output()?;
            fs::write(stamp, own)?;
        }
        for name in &Vec::from_iter(
            previous_release(self.folder).into_iter().chain([code.program(self.folder)]),
        ) {
            let mut build = cargo("build");
            self.for_people(build.args(["--bin", name]));
            match self.compile("cargo", &mut build, target.join("debug").join(name))? {
                Ok(program) => install(&program, &shop.join(PROGRAMS).join(name))?,
                Err(outcome) => return Ok(Some(outcome)),
            }
        }
        Ok(None)
    }

    fn javascript(&self, code: Code) -> Result<Option<Outcome>> {
        if let Some(failure) = install_packages(&self.root.join(SHOP), self.stop)? {
            return Ok(Some(failure));
        }
        let mut node = Command::new("node");
        node.current_dir(self.root)
            .arg("--check")
            .arg(code.home(self.folder).join(Language::JavaScript.main()));
        attempt(&mut node, self.stop, |errors| {
            let own = errors.lines().take_while(|line| !line.starts_with("    at "));
            let error = printable(&String::from_iter(own.map(|line| format!("{line}\n"))));
            Outcome::Refused(Refused { errors: vec![error], diagnostics: Vec::new() })
        })
    }
}

/// Installs the npm packages in a directory's lock file, unless that has been done.
pub(crate) fn install_packages(shop: &Path, stop: &AtomicBool) -> Result<Option<Outcome>> {
    let (lock, stamp) = (shop.join("package-lock.json"), shop.join("node_modules/.installed"));
    if fs::read(&lock).ok() == fs::read(&stamp).ok() {
        return Ok(None);
    }
    if let Some(missing) = missing(NODE).or_else(|| missing(NPM)) {
        return Ok(Some(missing));
    }
    let mut npm = Command::new("npm");
    npm.args(["ci", "--omit=dev", "--ignore-scripts", "--no-audit", "--no-fund"]);
    let failure = attempt(npm.current_dir(shop), stop, |errors| {
        Outcome::Failed(format!("npm could not install Express:\n{}", last_lines(errors, 9)))
    })?;
    if failure.is_none() {
        fs::copy(lock, stamp)?;
    }
    Ok(failure)
}

pub(crate) fn missing_shift_tool(language: Language) -> Option<Outcome> {
    let toolchain = if language == Language::Rust { CARGO } else { NODE };
    [toolchain, PYTHON, CURL].into_iter().find_map(missing)
}

/// Runs a command. If it fails, `failed` gets what it has printed.
fn attempt(
    command: &mut Command,
    stop: &AtomicBool,
    failed: fn(&str) -> Outcome,
) -> Result<Option<Outcome>> {
    let ended = process::run(command, stop, Patience::default(), UNHEARD)?;
    Ok(match ended.status {
        None => Some(Outcome::Stopped),
        Some(status) => (!status.success()).then(|| failed(&ended.errors)),
    })
}

fn missing([command, name, apt, brew]: [&str; 4]) -> Option<Outcome> {
    let why = Command::new(command).arg("--version").output().err()?;
    (why.kind() == ErrorKind::NotFound).then(|| {
        Outcome::Failed(format!(
            "this exercise needs {name}, which is not installed: 'sudo apt install {apt}', or \
             'brew install {brew}'\n"
        ))
    })
}
