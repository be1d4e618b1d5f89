//! From a learner's files to a program.
//!
//! IDEA        One incremental call of the compiler links the files with the library that built-in
//!             nodes use, too. Cargo builds only what needs it: a program with added packages, a
//!             build script, a library of its own, or other settings. It also takes over if the
//!             call fails for a reason that is not in the learner's code.
//! READ NEXT   ../lab/snapshot.rs → ../lab/manifest.rs

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::Value;
use splitbrain_builder::process::{self, Lines, Patience};
use splitbrain_builder::{Library, Speed, progress_of, through_cargo, topics, workspace};
use splitbrain_core::Fingerprint;
use splitbrain_report::Colour;

use super::foreign::{self, Foreign};
use super::outcome::{Diagnostic, ENDLESS, Outcome, Refused, Step, last_lines};
use super::scratch::Desk;
use super::{encoded_messages, print_capture};
use crate::commands::lab::manifest::{self, Changes};
use crate::commands::lab::snapshot::Snapshot;
use crate::commands::lab::{paths, shop_package};
use crate::folder::Folder;
use crate::kind::Package;
use crate::migration::first_edition::FirstEdition;
use crate::tracks::tracks;

/// The file of a program, or the reason why there is none.
pub(crate) type Built = Result<PathBuf, Outcome>;

/// A program that must be built.
pub(crate) struct Build<'a> {
    /// The lab folder.
    pub(crate) root: &'a Path,
    pub(crate) folder: &'static Folder,
    pub(crate) snapshot: &'a Snapshot,
    pub(crate) colour: Colour,
    /// The place in which it is built, if another person wrote it.
    pub(crate) foreign: Option<&'a Foreign>,
    pub(crate) stop: &'a AtomicBool,
    pub(crate) tell: &'a (dyn Fn(Step) + Sync),
}

/// What is made of the files.
#[derive(Clone, Copy)]
pub(crate) struct Target<'a> {
    /// The name of the program.
    pub(crate) name: &'a str,
    /// Another text for the file with the main function. A copy of the files is then compiled.
    pub(crate) main: Option<&'a str>,
    /// Packages of splitbrain that this text needs besides the library.
    pub(crate) more: &'a [&'static str],
}

/// The maximum number of messages of the compiler that are kept.
const ERRORS_MAX: usize = 1_000;

impl Build<'_> {
    /// Builds the program that grades itself.
    pub(crate) fn program(&self) -> Result<Built> {
        let stamp = self.stamp_file()?;
        let _ = fs::remove_file(&stamp);
        let usual = Target { name: paths::program(self.folder), main: None, more: &[] };
        let text = self.snapshot.text(&paths::source(self.folder));
        let mut main = encoded_messages::copy(self.folder, text);
        // Cargo would compile the library once more for a copy.
        let changes = Changes::of(&self.snapshot.manifest, self.folder)?;
        if print_capture::are_in(self.snapshot, self.folder)
            && !changes.others
            && !self.needs_cargo()
        {
            main = Some(print_capture::caught_in(main.as_deref().unwrap_or(text)));
        }

        // Someone else's store is never upgraded in place, and the learner's may not be yet.
        let sources = self.snapshot.store_sources();
        let migrated = FirstEdition::detect(&sources)
            .map(|store| self.snapshot.with_store_sources(&store.with_current_messages()));
        if migrated.is_some() {
            main.get_or_insert_with(|| text.into());
        }

        let copy = Build { snapshot: migrated.as_ref().unwrap_or(self.snapshot), ..*self };
        let mut built = copy.make(Target { main: main.as_deref(), ..usual })?;
        if main.is_some() && built.is_err() {
            built = self.make(usual)?;
        }
        if let (Ok(program), None, true) = (&built, self.foreign, self.snapshot.is_current()) {
            paths::write(&stamp, format!("{}{}", self.stamp(), program.display()))?;
        }
        Ok(built)
    }

    /// The same, unless this version was built last. The stage asks for it at each click.
    pub(crate) fn known_program(&self) -> Result<Built> {
        let stamp = fs::read_to_string(self.stamp_file()?).unwrap_or_default();
        let known = stamp.strip_prefix(&self.stamp()).map(PathBuf::from).filter(|it| it.is_file());
        known.map_or_else(|| self.program(), |program| Ok(Ok(program)))
    }

    /// Builds a snapshot that differs from the files on disk.
    pub(crate) fn copy(&self, name: &str) -> Result<Built> {
        let main = self.snapshot.text(&paths::source(self.folder));
        self.make(Target { name, main: Some(main), more: &[] })
    }

    /// Builds a program from the files.
    pub(crate) fn make(&self, target: Target<'_>) -> Result<Built> {
        (self.tell)(Step::Building);
        if let Err(why) = self.snapshot.check_size() {
            return Ok(Err(Outcome::Failed(format!("{why}\n"))));
        }
        let desk = Desk::of(self.root)?.programs;
        let mut files = self.root.to_owned();
        if let Some(main) = target.main {
            files = desk.join(format!("{}.copy", target.name));
            // A program of another person may have left links here.
            let _ = fs::remove_dir_all(&files);
            self.snapshot.write_to(&files)?;
            paths::write(&files.join(paths::source(self.folder)), main)?;
        }
        let changes = Changes::of(&self.snapshot.manifest, self.folder)?;
        if !changes.others && !self.needs_cargo() {
            let built = self.with_rustc(target, &files, &desk, changes.opt_level)?;
            // In the sources, a package may have another name than in the manifest.
            if let Some(built) = built.filter(|it| changes.added.is_empty() || !lacks_a_name(it)) {
                return Ok(built);
            }
        }
        self.with_cargo(target, &files, &desk)
    }

    fn needs_cargo(&self) -> bool {
        let has = |file| self.snapshot.files.contains_key(&paths::package(self.folder).join(file));
        !self.snapshot.dependencies.is_empty()
            || has("build.rs")
            || has("src/lib.rs")
            || self.snapshot.mentions("env!(\"CARGO_")
    }

    /// Returns `None` if the call does not work, whatever the code is.
    fn with_rustc(
        &self,
        target: Target<'_>,
        files: &Path,
        desk: &Path,
        level: i64,
    ) -> Result<Option<Built>> {
        let speed = if level > 0 { Speed::Full } else { library_speed(self.folder) };
        let more = [target.more, &topics::used(|name| self.snapshot.mentions(name))].concat();
        let library = self.preparing(|tell| Library::find(speed, &more, self.stop, tell))?;
        let Some(library) = library else { return Ok(Some(Err(Outcome::Stopped))) };
        (self.tell)(Step::Building);
        let program = desk.join(target.name);
        let compiler = || match self.foreign {
            Some(foreign) => foreign.tool("rustc", library.folders()),
            None => library.rustc(),
        };
        let mut rustc = compiler();
        rustc.current_dir(files).arg(paths::source(self.folder)).arg("-o").arg(&program);
        rustc.args(["--edition=2024", "--crate-type=bin", "--error-format=json", "--crate-name"]);
        rustc.arg(target.name.replace('-', "_"));
        rustc.args((self.colour == Colour::Ansi).then_some("--json=diagnostic-rendered-ansi"));
        // With its assertions, a program gets the same verdict at each level.
        rustc.arg(format!("-Copt-level={level}")).arg("-Cdebug-assertions=on");
        // These flags are for a fast build, because the learner waits for it after each save.
        rustc.args(["-Cdebuginfo=line-tables-only", "-Ccodegen-units=256"]);
        rustc.args((level < 2).then_some("-Clto=off"));
        rustc.arg(format!("-Cincremental={}.incremental", program.display()));
        let packages = [manifest::given(self.folder), &more].concat();
        library.pass_to(&mut rustc, &packages);
        let built = self.compile("the compiler", &mut rustc, program)?;
        let errors = match &built {
            Err(Outcome::Refused(refused)) => refused.errors.concat(),
            Err(Outcome::Failed(why)) if why != ENDLESS => why.clone(),
            _ => return Ok(Some(built)),
        };
        if library.blames_the_code(&errors, (compiler(), desk), &packages) {
            return Ok(Some(built));
        }
        through_cargo::announce(&foreign::printable(&errors))?;
        Ok(None)
    }

    fn with_cargo(&self, target: Target<'_>, files: &Path, desk: &Path) -> Result<Built> {
        let package = files.join(paths::package(self.folder));
        if target.main.is_some() {
            let original = self.root.join(paths::package(self.folder));
            paths::write(&package.join(manifest::FILE), self.manifest_of_copy(target)?)?;
            if let Ok(lock) = foreign::text(&original, "Cargo.lock".as_ref()) {
                paths::write(&package.join("Cargo.lock"), lock)?;
            }
        }
        let mut cargo = match self.foreign {
            Some(foreign) => foreign.cargo(&package)?,
            None => Command::new("cargo"),
        };
        // The learner's own Cargo commands compile the same dependencies, so share their output.
        let is_shared = self.foreign.is_none() && files == self.root && desk.starts_with(self.root);
        let output = if is_shared { package.join("target") } else { desk.to_owned() };
        cargo.current_dir(package).args(["rustc", "--bin", target.name, "--target-dir"]);
        cargo.arg(&output);
        self.for_people(&mut cargo);
        let directory = self.folder.layout.package;
        if !directory.is_empty() {
            // Stories and errors name files by their paths in the lab folder.
            cargo.arg("--").arg(format!("--remap-path-prefix=src={directory}/src"));
        }
        workspace::forget_this_package(&mut cargo);
        match self.compile("cargo", &mut cargo, output.join("debug").join(target.name))? {
            // There, the learner's next build would replace it.
            Ok(program) if is_shared => {
                let copy = desk.join(target.name);
                install(&program, &copy)?;
                Ok(Ok(copy))
            }
            built => Ok(built),
        }
    }

    fn manifest_of_copy(&self, target: Target<'_>) -> Result<String> {
        let known = &self.snapshot.manifest;
        if self.folder.kind.package == Package::Store {
            let original = self.root.join(paths::package(self.folder));
            return manifest::of_store_copy(known, target.name, &original);
        }
        let sources = match target.more {
            [] => self.root.join(paths::LIBRARY),
            _ => workspace::program()?.root,
        };
        let program = (target.name, &*paths::source(self.folder));
        manifest::of_copy(known, program, self.root, (&sources, target.more))
    }

    /// Has cargo report its errors and its progress in the form that `compile` reads.
    pub(crate) fn for_people(&self, cargo: &mut Command) {
        cargo.arg(match self.colour {
            Colour::Ansi => "--message-format=json-diagnostic-rendered-ansi",
            Colour::Never => "--message-format=json",
        });
        cargo.envs([("CARGO_TERM_PROGRESS_WHEN", "always"), ("CARGO_TERM_PROGRESS_WIDTH", "80")]);
    }

    /// Runs the compiler or cargo, which are expected to make `program`.
    pub(crate) fn compile(
        &self,
        tool: &str,
        command: &mut Command,
        program: PathBuf,
    ) -> Result<Built> {
        let refused = Mutex::new(Refused { errors: Vec::new(), diagnostics: Vec::new() });
        let program = Mutex::new(program);
        let on_message = |line: &str| {
            let Ok(message) = serde_json::from_str::<Value>(line) else { return false };
            // Cargo wraps the compiler's messages.
            let inner = Some(&message["message"]).filter(|it| it.is_object()).unwrap_or(&message);
            if let Ok(mut refused) = refused.lock() {
                refused.errors.extend(error(inner));
                refused.errors.truncate(ERRORS_MAX);
                refused.diagnostics.extend(diagnostic(inner).filter(|_| self.foreign.is_none()));
            }
            // A macro of another person can print such a message, too.
            let made = message["executable"].as_str().filter(|_| self.foreign.is_none());
            if let (Some(made), Ok(mut program)) = (made, program.lock()) {
                *program = made.into();
            }
            false
        };
        let patience = Patience { silence: None, whole: self.foreign.map(|_| foreign::TIME) };
        let ended = self.preparing(|tell| {
            let on_error = |line: &str| match progress_of(line) {
                // The last package is the learner's.
                Some((done, of)) if done < of.saturating_sub(1) => tell(done, of),
                _ => _ = on_message(line),
            };
            process::run(
                command,
                self.stop,
                patience,
                Lines { out: &on_message, errors: &on_error },
            )
        })?;
        let refused = refused.into_inner()?;
        Ok(match ended.status {
            None if ended.excess.is_some() => Err(Outcome::Failed(ENDLESS.into())),
            None => Err(Outcome::Stopped),
            Some(status) if status.success() => Ok(program.into_inner()?),
            Some(_) if refused.errors.is_empty() => {
                let lines = ended.errors.split(['\r', '\n']).filter(|it| progress_of(it).is_none());
                let said = last_lines(&lines.collect::<Vec<_>>().join("\n"), 12);
                Err(Outcome::Failed(format!("{tool} could not build it:\n{said}")))
            }
            Some(_) => Err(Outcome::Refused(refused)),
        })
    }

    /// Does some work that may compile many packages, and tells its progress every second.
    #[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
    fn preparing<T>(&self, work: impl FnOnce(splitbrain_builder::Progress<'_>) -> T) -> T {
        let (begun, so_far, tell) = (Instant::now(), Mutex::new(None), self.tell);
        let show = &|| {
            if let Some((done, of)) = so_far.lock().ok().and_then(|so_far| *so_far) {
                tell(Step::Preparing(done, of, begun.elapsed()));
            }
        };
        let progress = |done, of| {
            if let Ok(mut so_far) = so_far.lock() {
                *so_far = Some((done, of));
            }
            show();
        };
        let (ended, waits) = channel::<()>();
        thread::scope(|scope| {
            scope.spawn(move || {
                while waits.recv_timeout(Duration::from_secs(1)) == Err(RecvTimeoutError::Timeout) {
                    show();
                }
            });
            let done = work(&progress);
            drop(ended);
            done
        })
    }

    /// The file that says what was built last, and where it is.
    fn stamp_file(&self) -> Result<PathBuf> {
        Ok(Desk::of(self.root)?.programs.join(format!("{}.built", paths::program(self.folder))))
    }

    fn stamp(&self) -> String {
        let own = (self.snapshot.version(), &self.snapshot.manifest, self.root);
        format!("{} {:016x} ", splitbrain_sources::fingerprint(), Fingerprint::of(&own).0)
    }
}

/// Copies a program. An earlier one may still be running, so it is not overwritten.
pub(crate) fn install(program: &Path, place: &Path) -> Result<()> {
    _ = fs::remove_file(place);
    place.parent().map_or(Ok(()), fs::create_dir_all)?;
    Ok(fs::copy(program, place).map(drop)?)
}

/// The library that a program links with, unless its learner has raised the optimization level.
pub(crate) fn library_speed(folder: &Folder) -> Speed {
    // After an install, the first track uses the library that is quickest to compile.
    let is_advanced = workspace::checkout().is_none() && !tracks()[0].has(folder.name);
    if is_advanced || folder.needs_transactions() { Speed::Full } else { Speed::Any }
}

/// What has to be compiled once before a program can be built.
pub(crate) fn dependencies(folder: &Folder) -> &'static str {
    match folder.kind.package {
        Package::Shop => shop_package::LIBRARIES,
        Package::Exercises | Package::Store => match library_speed(folder) {
            Speed::Any => "the simulator",
            Speed::Full => "the optimized simulator",
        },
    }
}

/// The text of a compiler's message; `None` if the message is not an error.
fn error(message: &Value) -> Option<String> {
    let text = message["rendered"].as_str()?;
    let is_one = message["level"] == "error" && !text.contains("aborting due to");
    is_one.then(|| text.into())
}

/// Returns `None` if the message is not an error, or points to no code.
fn diagnostic(message: &Value) -> Option<Diagnostic> {
    let spans = message["spans"].as_array().filter(|_| message["level"] == "error")?;
    let span = spans.iter().find(|span| span["is_primary"] == true)?;
    let offset = |key: &str| usize::try_from(span[key].as_u64()?).ok();

    Some(Diagnostic {
        code: message["code"]["code"].as_str().unwrap_or_default().into(),
        message: message["message"].as_str()?.into(),
        file: span["file_name"].as_str()?.into(),
        bytes: offset("byte_start")?..offset("byte_end")?,
    })
}

/// Whether the compiler has not found a name that may be that of a package.
fn lacks_a_name(built: &Built) -> bool {
    let is_it = |error: &String| ["E0432", "E0433", "E0463"].iter().any(|it| error.contains(it));
    matches!(built, Err(Outcome::Refused(refused)) if refused.errors.iter().any(is_it))
}
