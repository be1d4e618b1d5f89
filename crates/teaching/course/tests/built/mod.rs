//! The programs of the course as the tests compile and grade them: as `splitbrain check` does.
//!
//! `SPLITBRAIN_BUGS=abd,echo/no-reply` chooses some exercises, and single programs of others.
//! With `SPLITBRAIN_SAMPLE=abd,store-log`, the gate leaves out the other exercises and steps.

#![expect(clippy::disallowed_methods, reason = "the user of the tests chooses what is tested")]

mod store;

pub(crate) use store::share_a_program;

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{LazyLock, Mutex};

use splitbrain_builder::{Library, Optimisation, Patch, Program, Sources, Speed, workspace};
use splitbrain_course::folder::Folder;
use splitbrain_course::kind::Harness;
use splitbrain_course::project::{STORE, project};
use splitbrain_search::grade::{Exercise, Graded};

/// The exercises as their authors write them.
pub(crate) const COURSE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../course");

/// The switch of a program with several planted bugs.
pub(crate) const SWITCH: &str = "mod planted {
    static NUMBER: std::sync::LazyLock<usize> =
        std::sync::LazyLock::new(|| std::env::var(\"PLANTED\").unwrap().parse().unwrap());
    pub fn number() -> usize { *NUMBER }
}";

static NEVER: AtomicBool = AtomicBool::new(false);
pub(crate) static LIBRARY: LazyLock<Library> = LazyLock::new(|| {
    workspace::use_in_test();
    let library = Library::find(Speed::Any, &[], &NEVER, &|_, _| ());
    library.expect("cargo builds the library").expect("nobody stops it")
});

/// A program of an exercise.
#[derive(Clone)]
pub(crate) struct Tested {
    pub(crate) folder: &'static Folder,
    pub(crate) name: String,
    pub(crate) program: Program,
    /// The number that switches a planted bug on, if the program has several.
    pub(crate) switch: usize,
}

impl Tested {
    pub(crate) fn new(folder: &'static Folder, name: &str, text: &str) -> Self {
        workspace::use_in_test();
        let program = Program {
            label: format!("course+{}+{name}", folder.name),
            sources: Sources::default(),
            main: text.into(),
            packages: vec!["splitbrain"],
            optimisation: Optimisation::None,
            speed: Speed::Any,
            is_patched: true,
        };
        Self { folder, name: name.into(), program, switch: 0 }
    }

    /// Lets the program grade itself, with these options.
    pub(crate) fn graded(&self, exercise: &Exercise, options: &[&str]) -> Result<Graded, String> {
        let program = match self.program.cached() {
            _ if self.folder.stage().is_some() => Some(self.compiled_store()?),
            Some(program) => Some(program),
            None => self.program.compile(&LIBRARY, &NEVER).map_err(|why| format!("{why:#}"))?,
        };
        let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR"));
        let folder = folder.join(format!("course/{}/{}", self.folder.name, self.name));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).expect("the target folder can be written");
        if let Some(program) =
            program.as_ref().filter(|_| self.folder.kind.harness == Harness::Servers)
        {
            return self.graded_as_servers(program, &folder, exercise, options);
        }
        let asked = exercise.to_json();
        fs::write(folder.join("exercise.json"), asked).expect("the folder was just made");
        let mut grade = Command::new(program.expect("nobody stops it"));
        grade.args(["grade", "exercise.json", "report.json"]).args(options).current_dir(&folder);
        let output = grade.env("PLANTED", self.switch.to_string()).output().expect("it starts");
        let report = fs::read(folder.join("report.json")).unwrap_or_default();
        let graded = serde_json::from_slice(&report);
        let graded = graded.map_err(|_| String::from_utf8_lossy(&output.stderr))?;
        shows_its_limit(&graded, exercise, &folder)
            .map_err(|why| format!("{why}:\n{}", graded.screen))?;
        Ok(graded)
    }
}

/// Checks that a missed limit of a deployment fits on a screen, and that the run that was kept in
/// this folder fails by it.
fn shows_its_limit(
    graded: &Graded,
    exercise: &Exercise,
    folder: &Path,
) -> Result<(), &'static str> {
    let Some(missed) = graded.missed().filter(|it| it.cluster().is_some()) else { return Ok(()) };
    let lines = || graded.screen.lines();
    if lines().count() > 17 || lines().any(|line| line.chars().count() > 80) {
        return Err("the screen is too large");
    }
    // A ratio compares two deployments, so no single run misses it.
    if exercise.all_clusters().any(|it| it.ratios.contains_key(&missed.limit.name)) {
        let is_shown = graded.screen.contains(&missed.limit.name) && graded.run.is_none();
        return if is_shown { Ok(()) } else { Err("the screen lacks the ratio, or it has a run") };
    }
    let run = folder.join(graded.run.as_ref().ok_or("no run was kept")?);
    let verdict = fs::read_to_string(run.join("verdict.json")).unwrap_or_default();
    let names_it = |text: &str| text.contains(&format!("{}: ", missed.limit.name));
    let is_shown = names_it(&graded.screen) && names_it(&verdict) && run.join("chart.svg").exists();
    if is_shown { Ok(()) } else { Err("the screen or the run lacks the limit") }
}

/// The text of a file of an exercise, if there is such a file.
pub(crate) fn text(folder: &Folder, file: &str) -> Option<String> {
    fs::read_to_string(Path::new(COURSE).join(home(folder)).join(file)).ok()
}

/// The program in a file of an exercise, if there is such a file. It has no marks, and a patch is
/// applied.
pub(crate) fn program(folder: &Folder, file: &str) -> Option<String> {
    if file == "solution.rs" {
        return Some(folder.solution.into());
    }
    let text = text(folder, file)?;
    if !file.ends_with(".patch") {
        return Some(text);
    }
    let patched = Patch::parse(&text, usize::MAX).and_then(|it| it.apply(folder.solution));
    Some(patched.unwrap_or_else(|why| panic!("{}/{file}: {why}", folder.name)))
}

/// The folder in `course/` that has the files of an exercise or a step.
pub(crate) fn home(folder: &Folder) -> &'static str {
    folder.stage().map_or(folder.name, |_| STORE)
}

/// The exercises and programs that the user has chosen, if they have chosen some.
pub(crate) fn chosen() -> Option<Vec<String>> {
    let names = std::env::var("SPLITBRAIN_BUGS").ok()?;
    let names: Vec<String> = names.split(',').map(|name| name.trim().into()).collect();
    for exercise in names.iter().filter_map(|name| name.split('/').next()) {
        let is_step = project().steps().any(|step| step.name == exercise);
        assert!(
            is_step || Path::new(COURSE).join(exercise).is_dir(),
            "there is no exercise {exercise}"
        );
    }
    Some(names)
}

/// Whether any program of this exercise or step can be among the chosen ones.
pub(crate) fn may_be_chosen(folder: &Folder) -> bool {
    let is_named = |name: &str| [folder.name, home(folder)].contains(&name);
    chosen().is_none_or(|all| all.iter().filter_map(|it| it.split('/').next()).any(is_named))
}

/// Whether the gate's sample has this exercise or step, if it has a sample.
pub(crate) fn is_in_sample(folder: &Folder) -> bool {
    let is_named = |name: &str| [folder.name, home(folder)].contains(&name);
    std::env::var("SPLITBRAIN_SAMPLE").ok().is_none_or(|names| names.split(',').any(is_named))
}

/// Whether the tests may take long.
pub(crate) fn is_slow() -> bool {
    std::env::var_os("SLOW").is_some()
}

/// [`check_all`] for the programs of the gate's sample.
pub(crate) fn check_each(
    programs: impl IntoIterator<Item = Tested>,
    check: impl Fn(&Tested) -> Result<String, String> + Sync,
) {
    check_all(programs.into_iter().filter(|it| is_in_sample(it.folder)), check);
}

/// Runs a check for each chosen program, on two threads. Prints a table of the results.
///
/// # Panics
/// If a check fails.
#[expect(clippy::print_stdout, clippy::print_stderr, reason = "the results are for people")]
pub(crate) fn check_all(
    programs: impl IntoIterator<Item = Tested>,
    check: impl Fn(&Tested) -> Result<String, String> + Sync,
) {
    let name_of = |it: &Tested| format!("{}/{}", it.folder.name, it.name);
    let is_chosen = |it: &Tested| {
        let groups = [it.folder.name, home(it.folder)];
        let names = groups.map(|group| [group.into(), format!("{group}/{}", it.name)]).concat();
        chosen().is_none_or(|all| all.iter().any(|name| names.contains(name)))
    };
    let programs: Vec<Tested> = programs.into_iter().filter(is_chosen).collect();
    let (next, told) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while let Some(program) = programs.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let said = check(program);
                    let result = if said.is_ok() { "as expected" } else { "NOT as expected" };
                    eprintln!("{}: {result}", name_of(program)); // salts take an hour
                    told.lock().expect("no check panics").push((name_of(program), said));
                }
            });
        }
    });
    let mut told = told.into_inner().expect("no check panics");
    told.sort();
    let (mut table, mut wrong) = (String::new(), String::new());
    for (name, said) in told {
        _ = match said {
            Ok(row) => writeln!(table, "{name:52} {row}"),
            Err(why) => writeln!(wrong, "{name}: {why}"),
        };
    }
    println!("{table}");
    assert!(wrong.is_empty(), "{wrong}");
}
