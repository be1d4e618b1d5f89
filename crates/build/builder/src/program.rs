//! One node as one program: its main function, the call of the compiler, and its place in the
//! cache.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, ensure};

use crate::cache;
use crate::catalog::Node;
use crate::exercise;
use crate::library::{Library, Progress, Speed};
use crate::process::{self, Ended, Patience, UNHEARD};
use crate::sources::{ALGORITHMS, Sources};
use crate::workspace::{self, RELEASE};
use crate::{through_cargo, topics};

/// A program that can be compiled.
#[derive(Clone, Debug)]
pub struct Program {
    /// What it is, without a slash. Of two programs with one label, only the newer one is kept.
    pub label: String,
    /// Its modules.
    pub sources: Sources,
    /// The text of its `main.rs`.
    pub main: String,
    /// The packages that it uses besides those of every node.
    pub packages: Vec<&'static str>,
    /// How much its own code is optimised.
    pub optimisation: Optimisation,
    /// How fast its library must be.
    pub speed: Speed,
    /// Whether a file has a patch. Its lines are then not those of the repository, so stories name
    /// files without their folders.
    pub is_patched: bool,
}

/// How much the compiler optimises a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Optimisation {
    /// For a few runs.
    None = 0,
    /// For some hundred runs.
    Some = 1,
    /// For long jobs.
    Full = 3,
}

/// The packages that the sources of every node may use.
const PACKAGES: [&str; 4] = ["litemap", "serde", "splitbrain-core", "splitbrain-checkers"];

/// A planted bug may leave a variable unused, and a later compiler has more warnings.
const QUIET: &str = "--cap-lints=allow";

/// The main function with all commands. A node takes the place of `NODE`.
const COMMANDS: &str = "
fn main() -> std::process::ExitCode {
    let make = NODE;
    let program = make(NAME, SETTINGS).map(|program| splitbrain_runner::Program {
        sources: Some(FINGERPRINT.into()),
        stop: splitbrain_term::Interrupt::for_this_command,
        ..program
    });
    splitbrain_runner::main(program, QUEUE)
}
";

const STACK_WORKER: &str = "
fn main() -> std::process::ExitCode {
    let stop = splitbrain_term::Interrupt::for_this_command;
    splitbrain_stack::campaign::worker_main(splitbrain_queue::NATS, stop)
}
";

impl Node {
    /// A function in Rust that makes the node, from a name and settings.
    pub fn constructor(&self) -> String {
        let function = |path: &Option<String>| {
            path.as_ref().map_or_else(|| "None".into(), |path| format!("Some({path})"))
        };
        let (judge, sketch) = (function(&self.paths.judge), function(&self.paths.sketch));
        let made = format!(
            "|name: &str, settings: &str| splitbrain_runner::built_in::<{}>(name, settings, \
             &splitbrain_runner::Code {{ judge: {judge}, sketch: {sketch} }})",
            self.paths.node
        );
        if !self.exercise.as_deref().is_some_and(exercise::counts_bytes) {
            return made;
        }
        format!(
            "{made}.and_then(|mut program| {{ \
             let (hosted, _) = splitbrain_runner::described::<{}>(name, settings)?; \
             program.subject = Some(Box::new(hosted.encoded())); Ok(program) }})",
            self.paths.node
        )
    }

    /// An expression in Rust for the node without its type. It needs the variables `name` and
    /// `settings`.
    pub fn erased(&self) -> String {
        let judge =
            self.paths.judge.as_ref().map_or_else(|| "None".into(), |it| format!("Some({it})"));
        format!(
            "splitbrain_runner::stage::erased::ErasedNode {{ name, settings, judge: {judge}, \
             start: splitbrain_core::Erased::start_as::<{}> }}",
            self.paths.node
        )
    }
}

impl Program {
    /// The node with the commands `sim`, `replay`, `explore`, `play`, `campaign` and `merge`.
    ///
    /// # Errors
    /// When its sources are incomplete, or its patch does not apply.
    pub fn with_commands(node: &Node) -> Result<Self> {
        Self::commands(node, "", "None")
    }

    /// The same, with campaigns that can get their work from a queue.
    ///
    /// # Errors
    /// When its sources are incomplete, or its patch does not apply.
    pub fn with_queue(node: &Node) -> Result<Self> {
        let mut program = Self::commands(node, "+queue", "Some(splitbrain_queue::NATS)")?;
        program.packages.push("splitbrain-queue");
        Ok(program)
    }

    /// A worker for `campaign system.toml --queue`, which includes the NATS client.
    pub fn stack_worker() -> Self {
        // The fingerprint keeps a worker from other sources out of the cache.
        let main = format!("// {}{STACK_WORKER}", splitbrain_sources::fingerprint());
        Self {
            label: "system.toml+queue".into(),
            sources: Sources::default(),
            main,
            packages: vec!["splitbrain-term", "splitbrain-queue", "splitbrain-stack"],
            optimisation: Optimisation::None,
            speed: Speed::Full,
            is_patched: false,
        }
    }

    /// The node as a program that speaks Maelstrom's protocol on stdin and stdout.
    ///
    /// # Errors
    /// When its sources are incomplete, or its patch does not apply.
    pub fn for_maelstrom(node: &Node) -> Result<Self> {
        let name = &node.name;
        ensure!(
            node.exercise.is_none(),
            "{name} runs only in the simulator; try 'splitbrain sim {name}'"
        );
        let call = format!("splitbrain_maelstrom::guest::exercise::<{}>()", node.paths.node);
        let main = format!("fn main() -> std::process::ExitCode {{ {call} }}\n");
        let program = Self::new(node, "+maelstrom", Sources::of(node)?, &main);
        Ok(Self { packages: vec!["splitbrain-maelstrom"], speed: Speed::Full, ..program })
    }

    /// The node with these sources and this main function. `purpose` is a part of the label.
    pub fn new(node: &Node, purpose: &str, sources: Sources, main: &str) -> Self {
        let facade = node.exercise.as_ref().map(|_| "splitbrain");
        Self {
            label: format!("{}{purpose}", node.name.replace('/', "+")),
            main: sources.declarations() + main,
            sources,
            packages: facade.into_iter().chain(["splitbrain-runner"]).collect(),
            optimisation: Optimisation::Some,
            speed: Speed::Any,
            is_patched: node.patch.is_some(),
        }
    }

    fn commands(node: &Node, purpose: &str, queue: &str) -> Result<Self> {
        let sources = Sources::of(node)?;
        let texts = [
            ("NAME", &node.name),
            ("SETTINGS", &node.settings()),
            ("FINGERPRINT", &sources.fingerprint(node)),
        ];
        let constants = texts.map(|(name, text)| format!("const {name}: &str = {text:?};\n"));
        let main = COMMANDS.replace("QUEUE", queue).replace("NODE", &node.constructor());
        let mut program = Self::new(node, purpose, sources, &(constants.concat() + &main));
        program.packages.push("splitbrain-term");
        // A debug build is for tests, in which a node has few runs.
        if program.profile() == "dev" {
            program.optimisation = Optimisation::None;
        }
        Ok(program)
    }

    /// The same program, as fast as it can be. It takes longer to compile.
    #[must_use]
    pub fn for_long_jobs(self) -> Self {
        // A debug build of splitbrain is for tests, whose jobs are never long.
        let is_debug = self.profile() == "dev";
        let optimisation = if is_debug { self.optimisation } else { Optimisation::Full };
        Self { optimisation, speed: Speed::Full, ..self }
    }

    /// The file of the program, if it has been compiled before.
    pub fn cached(&self) -> Option<PathBuf> {
        let file = self.file().ok().filter(|file| file.is_file())?;
        if let (None, Ok(root)) = (workspace::checkout(), cache::of_this_version()) {
            cache::note_use(&root);
        }
        Some(file)
    }

    /// The library that the program needs; `None` if the user stopped its compilation.
    ///
    /// # Errors
    /// When cargo cannot build it.
    pub fn library(&self, stop: &AtomicBool, progress: Progress<'_>) -> Result<Option<Library>> {
        let is_rare = |package: &&str| {
            ["splitbrain-maelstrom", "splitbrain-queue", "splitbrain-stack"].contains(package)
        };
        let more: Vec<&str> = self.packages.iter().copied().filter(is_rare).collect();
        // Its name in the cache promises this profile.
        let speed = if self.profile() == RELEASE { Speed::Full } else { self.speed };
        Library::find(speed, &[more, self.topics()].concat(), stop, progress)
    }

    fn topics(&self) -> Vec<&'static str> {
        topics::used(|name| self.main.contains(name) || self.sources.mention(name))
    }

    /// Compiles the program, unless it is in the cache. Returns its file; `None` if the user
    /// stopped it.
    ///
    /// # Errors
    /// When it does not compile, or the cache cannot be written.
    pub fn compile(&self, library: &Library, stop: &AtomicBool) -> Result<Option<PathBuf>> {
        let file = self.file()?;
        let folder = file.parent().context("the executable path has no parent directory")?;
        let unwritable = || cache::unwritable(folder);
        let lock = fs::create_dir_all(folder).and_then(|()| cache::lock(&folder.join(LOCK), stop));
        let Some(_lock) = lock.with_context(unwritable)? else { return Ok(None) };
        if file.is_file() {
            return Ok(Some(file)); // another process has compiled it in the meantime
        }
        clear(folder);
        let work = cache::temporary(&folder.join("work")).with_context(unwritable)?;
        let Some(made) = self.build(library, work.path(), stop)? else { return Ok(None) };
        let kept =
            File::open(&made).and_then(|it| it.sync_all()).and_then(|()| fs::rename(made, &file));
        kept.with_context(unwritable)?;
        Ok(Some(file))
    }

    /// Makes the program in this folder: by one call of the compiler, or else through cargo.
    fn build(&self, library: &Library, work: &Path, stop: &AtomicBool) -> Result<Option<PathBuf>> {
        let (mut rustc, made) = (library.rustc(), work.join("program"));
        self.prepare(&mut rustc, library, work)?;
        rustc.args(self.flags()).args([QUIET, "-o", "program"]);
        let mut ended = process::run(&mut rustc, stop, Patience::default(), UNHEARD)?;
        if ended.status.is_some_and(|status| !status.success())
            && !library.blames_the_code(&ended.errors, (library.rustc(), work), &self.linked())
        {
            through_cargo::announce(&ended.errors)?;
            let Some(again) = self.build_through_cargo(&made, stop)? else { return Ok(None) };
            ended = again;
        }
        let Some(status) = ended.status else { return Ok(None) };
        let (label, folder, errors) = (&self.label, work.display(), ended.errors.trim_end());
        ensure!(status.success(), "failed to compile {label} in {folder} ({status}):\n{errors}");
        Ok(Some(made))
    }

    fn build_through_cargo(&self, to: &Path, stop: &AtomicBool) -> Result<Option<Ended>> {
        let workspace = workspace::program()?;
        let folder = through_cargo::folder(&workspace);
        let Some(_lock) = cache::lock(&folder.join(LOCK), stop)? else { return Ok(None) };
        let sources = folder.join("sources");
        let _ = fs::remove_dir_all(&sources);
        let shown = self.write(&sources)?;
        let main = sources.join("main.rs");
        let (mut cargo, made) =
            through_cargo::command(&workspace, self.profile(), &main, &self.linked())?;
        cargo.args(self.flags()).args([QUIET, &shown]);
        let ended = process::run(&mut cargo, stop, Patience::default(), UNHEARD)?;
        if ended.status.is_some_and(|status| status.success()) {
            fs::copy(made, to).with_context(|| cache::unwritable(to))?;
        }
        Ok(Some(ended))
    }

    /// Writes the sources into a folder, and hands them and the library to a compiler.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub(crate) fn prepare(
        &self,
        rustc: &mut Command,
        library: &Library,
        folder: &Path,
    ) -> Result<()> {
        let shown = self.write(folder)?;
        rustc.current_dir(folder).arg(folder.join("main.rs"));
        rustc.args(["--edition=2024", "--crate-name=node", &shown]);
        library.pass_to(rustc, &self.linked());
        Ok(())
    }

    /// Writes the sources into a folder. Returns the compiler's option for their names in stories.
    fn write(&self, folder: &Path) -> Result<String> {
        let write = |name: &str, text: &str| -> io::Result<()> {
            let file = folder.join(name);
            fs::create_dir_all(file.parent().unwrap_or(folder))?;
            fs::write(file, text)
        };
        let mut files = self.sources.files.iter().map(|(name, text)| (name.as_str(), text));
        let written = files.try_for_each(|(name, text)| write(name, text));
        written
            .and_then(|()| write("main.rs", &self.main))
            .with_context(|| cache::unwritable(folder))?;
        let shown = if self.is_patched { "/splitbrain" } else { ALGORITHMS };
        Ok(format!("--remap-path-prefix={}={shown}", folder.display()))
    }

    /// All packages that it uses.
    fn linked(&self) -> Vec<&'static str> {
        [&PACKAGES[..], &self.packages, &self.topics()].concat()
    }

    fn flags(&self) -> Vec<String> {
        let mut flags = vec![
            format!("-Copt-level={}", self.optimisation as u8),
            "-Cdebug-assertions=off".into(),
            format!("-Coverflow-checks={}", self.profile() == "dev"),
            "-Cstrip=symbols".into(),
        ];
        if self.optimisation != Optimisation::Full {
            // Otherwise the parts of the program are optimised together once more.
            flags.push("-Clto=off".into());
        }
        flags
    }

    /// The cargo profile of its library.
    fn profile(&self) -> &'static str {
        self.speed.profile(workspace::checkout().map_or(RELEASE, |checkout| checkout.profile))
    }

    /// The place of the program in the cache.
    fn file(&self) -> Result<PathBuf> {
        let root = workspace::checkout().map_or_else(cache::of_this_version, |it| Ok(it.target))?;
        let folder = format!("{}.{}{}", self.label, self.profile(), self.optimisation as u8);
        let files = self.sources.files.iter().flat_map(|(name, text)| [name, text]);
        let flags = self.flags();
        let mut texts: Vec<&str> = self.topics().into_iter().flat_map(topics::texts).collect();
        texts.extend(files.chain([&self.main]).chain(&flags).map(String::as_str));
        let hash = cache::hash(texts);
        Ok(root.join("programs").join(folder).join(hash))
    }
}

/// The file that a process locks while it compiles in the folder of a program.
const LOCK: &str = "lock";

/// Removes earlier versions of a program, and what a killed compiler has left.
fn clear(folder: &Path) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_name() != LOCK {
            let _ = fs::remove_file(entry.path()).or_else(|_| fs::remove_dir_all(entry.path()));
        }
    }
}
