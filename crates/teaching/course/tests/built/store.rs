//! Versions of the store as the tests compile them: one after the other in one folder, so that the
//! compiler repeats only what a patch or a stage changes.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use splitbrain_builder::{Planted, Program, plant, workspace};
use splitbrain_core::Fingerprint;
use splitbrain_course::commands::{Site, grade_servers};
use splitbrain_course::folder::Folder;
use splitbrain_course::project::{Files, project};
use splitbrain_report::Style;
use splitbrain_search::grade::{Exercise, Graded, Grader, Learner};

use super::{LIBRARY, NEVER, SWITCH, Tested};
use splitbrain_course::kind::Harness;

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

    /// Runs only the scripted scenarios of the step, and returns a line for each.
    pub(crate) fn scenarios(&self) -> Result<String, String> {
        let mut store = Command::new(self.compiled_store()?);
        store.args(["scenarios", self.folder.name]).env("PLANTED", self.switch.to_string());
        Ok(String::from_utf8_lossy(&store.output().expect("it starts").stdout).into())
    }

    pub(super) fn compiled_store(&self) -> Result<PathBuf, String> {
        let name = if self.switch > 0 { "planted" } else { &self.name };
        compiled(name, &self.program).map_err(|why| why.to_string())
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

/// Combines wrong versions of the store into one program with a switch, so that they need only one
/// compilation. Real servers, and patches that change more than function bodies, stay separate.
pub(crate) fn share_a_program<'a>(programs: impl Iterator<Item = &'a mut Tested>) {
    let first = project().steps().next().expect("there are steps");
    let solution = project().solution(project().stages.len());
    let mut shared = Tested::of_store(first, "planted", &solution).program;
    let bug = |tested: &Tested, file: &String| {
        let text = tested.program.sources.files[file].clone();
        Planted { name: tested.name.clone(), number: tested.switch, text }
    };
    let fits = |tested: &Tested| {
        let mut files = shared.sources.files.iter();
        tested.program.main == shared.main
            && files.all(|(file, text)| plant(text, &[bug(tested, file)]).is_ok())
    };
    let simulated = programs
        .filter(|it| it.folder.stage().is_some() && it.folder.kind.harness != Harness::Servers);
    let mut programs = Vec::from_iter(simulated.filter(|it| fits(it)));
    (1..).zip(&mut programs).for_each(|(number, tested)| tested.switch = number);
    for (file, text) in &mut shared.sources.files {
        let bugs = Vec::from_iter(programs.iter().map(|tested| bug(tested, file)));
        *text = plant(text, &bugs).expect("each of them fits");
    }
    shared.main += SWITCH;
    programs.into_iter().for_each(|tested| tested.program = shared.clone());
}

/// The file of the program. Only the last program with each name is kept.
fn compiled(name: &str, program: &Program) -> io::Result<PathBuf> {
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
