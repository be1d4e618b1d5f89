//! Versions of the store as the tests compile them: one after the other in one folder, so that the
//! compiler repeats only what a patch or a stage changes.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use splitbrain_builder::{Program, workspace};
use splitbrain_core::Fingerprint;
use splitbrain_course::commands::{Site, grade_servers};
use splitbrain_course::folder::Folder;
use splitbrain_course::project::Files;
use splitbrain_lab::Style;
use splitbrain_lab::grade::{Exercise, Graded, Grader, Learner};

use super::{LIBRARY, NEVER, Tested};

/// The program with the command `chaos`. Tests of the whole workspace have built it already.
static SPLITBRAIN: LazyLock<PathBuf> = LazyLock::new(|| {
    let checkout = workspace::use_in_test();
    let program = checkout.target.join("debug/splitbrain");
    if !program.exists() {
        let built = checkout.build("dev").args(["--workspace", "--bin=splitbrain"]).status();
        assert!(built.is_ok_and(|status| status.success()), "cargo builds the program");
    }
    program
});

impl Tested {
    /// A version of the store, in one of its steps.
    pub(crate) fn of_store(step: &'static Folder, name: &str, files: &Files) -> Self {
        let mut tested = Self::new(step, name, &files["src/main.rs"]);
        let module = |(file, text): (&String, &String)| {
            Some((file.strip_prefix("src/").filter(|it| *it != "main.rs")?.into(), text.clone()))
        };
        tested.program.sources.files = files.iter().filter_map(module).collect();
        tested.program.packages.push("serde_json");
        tested
    }

    /// Grades a step of real servers, with its files in `root`.
    pub(super) fn graded_as_servers(
        &self,
        store: &Path,
        root: &Path,
        exercise: &Exercise,
        options: &[&str],
    ) -> Result<Graded, String> {
        let (splitbrain, running, compiling) = (&**SPLITBRAIN, &|_, _| (), &|_, _, _| ());
        let site =
            Site { store, splitbrain, root, scratch: root, stop: &NEVER, running, compiling };
        let (learner, prove, style) =
            (&Learner::default(), options.contains(&"--prove"), Style::PLAIN);
        let grader = Grader { exercise, learner, prove, threads: 1, shrink: 0, style };
        grade_servers(&site, self.folder, &grader).map_err(|why| format!("{why:#}"))
    }
}

/// The file of the program. Only the last program with each name is kept.
pub(super) fn compiled(name: &str, program: &Program) -> io::Result<PathBuf> {
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join("store");
    let made_of = (&program.sources, &program.main, splitbrain_sources::library_fingerprint());
    let shelf = root.join("programs").join(name);
    let file = shelf.join(format!("{:016x}", Fingerprint::of(&made_of).0));
    // Other designs have nothing in common with ours.
    let folder = root.join(if ["skeleton", "second"].contains(&name) { name } else { "ours" });
    fs::create_dir_all(&folder)?;
    let lock = File::create(folder.join("lock"))?;
    if !file.exists() {
        lock.lock()?;
    }
    if !file.exists() {
        compile(&folder, program)?;
        let _ = fs::remove_dir_all(&shelf);
        fs::create_dir_all(&shelf)?;
        fs::rename(folder.join("program"), &file)?;
    }
    Ok(file)
}

fn compile(folder: &Path, program: &Program) -> io::Result<()> {
    let sources = folder.join("store/src");
    let _ = fs::remove_dir_all(&sources);
    for (name, text) in program.sources.files.iter().chain([(&"main.rs".into(), &program.main)]) {
        fs::create_dir_all(sources.join(name).with_file_name(""))?;
        fs::write(sources.join(name), text)?;
    }
    let mut rustc = LIBRARY.rustc();
    rustc.current_dir(folder).args(["store/src/main.rs", "--edition=2024", "--crate-name=store"]);
    rustc.args(["-Cincremental=cache", "-Cstrip=symbols", "--cap-lints=allow", "-o", "program"]);
    LIBRARY.pass_to(&mut rustc, &["serde", "serde_json", "splitbrain"]);
    let output = rustc.output()?;
    let why = || io::Error::other(String::from_utf8_lossy(&output.stderr));
    output.status.success().then_some(()).ok_or_else(why)
}
