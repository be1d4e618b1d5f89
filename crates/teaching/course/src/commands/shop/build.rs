//! Makes a learner's service ready to run.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::AtomicBool;

use anyhow::Result;
use splitbrain_builder::process::{self, Patience, UNHEARD};

use crate::commands::grading::build::{Build, Built, install};
use crate::commands::grading::foreign::printable;
use crate::commands::grading::outcome::{Outcome, Refused, Step, last_lines};
use crate::commands::lab::shop_files::{
    Code, PROGRAMS, previous_release, write_package, write_test,
};
use crate::commands::lab::{paths, shop_package};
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
        let package = write_package(self.root)?;
        let failure = self.compile_programs(&shop, code);

        // The copy of another person's lab is temporary, so it leaves only libraries in the cache.
        if self.foreign.is_some() {
            shop_package::cargo(&shop, "clean")?
                .args(["--quiet", "--package", &package])
                .output()?;
        }
        failure
    }

    fn compile_programs(&self, shop: &Path, code: Code) -> Result<Option<Outcome>> {
        for name in previous_release(self.folder).into_iter().chain([code.program(self.folder)]) {
            let mut build = shop_package::cargo(shop, "build")?;
            self.for_people(build.args(["--bin", &name]));

            match self.compile("cargo", &mut build, shop.join("target/debug").join(&name))? {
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
