//! Embeds the exercises of `course/` in the program, and their nodes in the tests.
//!
//! `OUT_DIR/folders.rs` lists each exercise with its texts. `OUT_DIR/nodes.rs` has every skeleton,
//! every solution and every planted bug as a module, for `tests/gate.rs`: one build compiles all of
//! them. `OUT_DIR/wrong.rs` has the wrong programs, for `tests/wrong.rs`. A patch that does not
//! apply fails the build.

mod only;
#[path = "../builder/src/patch.rs"]
#[expect(unreachable_pub, reason = "the builder exports it")]
mod patch;
mod wrong;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use patch::{BUG_LINES_MAX, Patch};
use wrong::Wrong;

const COURSE: &str = "../../course";

fn main() {
    println!("cargo::rerun-if-changed={COURSE}");
    if let Err(why) = build() {
        for line in why.lines() {
            println!("cargo::error={line}");
        }
    }
}

fn build() -> Result<(), String> {
    let out = PathBuf::from(std::env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    let (mut folders, mut nodes) = (String::new(), Nodes::default());
    for folder in entries(Path::new(COURSE))?.iter().filter(|path| path.is_dir()) {
        let name = name_of(folder)?;
        _ = writeln!(folders, "Source {{ name: {name:?},");
        for (field, file) in [
            ("settings", "exercise.toml"),
            ("readme", "README.md"),
            ("skeleton", "skeleton.rs"),
            ("solution", "solution.rs"),
        ] {
            _ = writeln!(folders, "{field}: include_str!({:?}),", absolute(&folder.join(file))?);
        }
        // A new exercise has no `measured.toml` until the gate has written one.
        let measured = fs::read_to_string(folder.join("measured.toml")).unwrap_or_default();
        _ = writeln!(folders, "measured: {measured:?},");
        let solution = read(&folder.join("solution.rs"))?;
        let wanted = only::wanted(&name);
        let to = out.join(&name);
        fs::create_dir_all(&to).map_err(|error| format!("{}: {error}", to.display()))?;
        if wanted {
            let skeleton = read(&folder.join("skeleton.rs"))?;
            nodes.add(&name, "skeleton", &skeleton, &to, Role::Skeleton)?;
            nodes.add(&name, "solution", &solution, &to, Role::Solution)?;
        }
        let second = folder.join("second.rs");
        if wanted && second.exists() {
            nodes.add(&name, "second", &read(&second)?, &to, Role::Solution)?;
        }
        folders += "bugs: &[";
        for file in entries(&folder.join("bugs"))? {
            let bug = name_of(&file)?;
            let said = |why: String| format!("{}: {why}", file.display());
            let patch = Patch::parse(&read(&file)?, BUG_LINES_MAX).map_err(said)?;
            let patched = patch.apply(&solution).map_err(said)?;
            if only::wanted(&format!("{name}/{bug}")) {
                nodes.add(&name, &bug, &patched, &to, Role::Bug).map_err(said)?;
            }
            let breaks: Vec<&str> =
                patch.header("breaks").map_err(said)?.split_whitespace().collect();
            let mistake = patch.header("mistake").map_err(said)?;
            _ = writeln!(
                folders,
                "Bug {{ name: {bug:?}, mistake: {mistake:?}, breaks: &{breaks:?} }},"
            );
        }
        folders += "] },\n";
    }
    let folders = format!("static SOURCES: &[Source] = &[\n{folders}];\n");
    write(&out.join("folders.rs"), &folders)?;
    write(&out.join("nodes.rs"), &nodes.list())?;
    write(&out.join("wrong.rs"), &wrong_programs(&out)?)
}

/// Writes the wrong programs that this build contains as modules. Returns the list of all.
fn wrong_programs(out: &Path) -> Result<String, String> {
    let (mut modules, mut list, mut count) = (String::new(), String::new(), 0);
    for folder in entries(Path::new(COURSE))?.iter().filter(|path| path.is_dir()) {
        let exercise = name_of(folder)?;
        let to = out.join(&exercise).join("wrong");
        fs::create_dir_all(&to).map_err(|error| format!("{}: {error}", to.display()))?;
        for wrong in Wrong::all(folder)? {
            let name = format!("{exercise}/{}", wrong.name);
            let built = if wrong.is_built() && only::wanted(&name) {
                let file = to.join(format!("{}.rs", wrong.name));
                let module = module(&name, &wrong.program, &file, wrong.make(), &mut modules)?;
                Some(format!("programs::{module}::built"))
            } else {
                None
            };
            wrong.list(&exercise, built.as_deref(), &mut list);
            count += 1;
        }
    }
    Ok(format!(
        "#[expect(clippy::allow_attributes, reason = \"there may be none\")]\n\
         mod programs {{\n#![allow(warnings, clippy::all, reason = \"these are wrong\")]\n\
         {modules}}}\n\nconst WRONG: [Wrong; {count}] = [\n{list}];\n"
    ))
}

/// Writes a copy of the program `name` without its `main`, and with a function that creates the
/// node. Declares the copy as a module, and returns the module's name.
fn module(
    name: &str,
    text: &str,
    file: &Path,
    make: &str,
    modules: &mut String,
) -> Result<String, String> {
    let (text, _) =
        text.split_once("\nfn main() ").ok_or(format!("{name} does not end with `fn main()`"))?;
    let node = text
        .lines()
        .find_map(|line| line.strip_prefix("impl Node for ")?.strip_suffix(" {"))
        .ok_or(format!("{name} has no `impl Node for ... {{`"))?;
    let copy = format!(
        "{text}\npub(crate) fn built(name: &str) -> crate::built::Built {{\n    \
         crate::built::{make}::<{node}>(name)\n}}\n"
    );
    write(file, &copy)?;
    let module = name.replace(['-', '/'], "_");
    _ = writeln!(modules, "#[path = {:?}]\npub(crate) mod {module};", absolute(file)?);
    Ok(module)
}

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Skeleton,
    Solution,
    Bug,
}

/// All nodes of the course as modules, and the list of these nodes.
#[derive(Default)]
struct Nodes {
    modules: String,
    bugs: String,
    list: String,
}

impl Nodes {
    /// Adds a node.
    fn add(
        &mut self,
        exercise: &str,
        name: &str,
        text: &str,
        to: &Path,
        role: Role,
    ) -> Result<(), String> {
        // Only solutions are explored, because the compiler takes a while for an explorable node.
        let make = if role == Role::Solution { "provable" } else { "simulated" };
        let (modules, within) = match role {
            Role::Bug => (&mut self.bugs, "bugs::"),
            Role::Skeleton | Role::Solution => (&mut self.modules, ""),
        };
        let file = to.join(format!("{name}.rs"));
        let module = module(&format!("{exercise}/{name}"), text, &file, make, modules)?;
        _ = writeln!(self.list, "({exercise:?}, {name:?}, {within}{module}::built as Make),");
        Ok(())
    }

    fn list(&self) -> String {
        let Self { modules, bugs, list } = self;
        let count = list.lines().count();
        format!(
            "{modules}\n\
             #[expect(clippy::allow_attributes, reason = \"not every bug leaves something behind\")]\n\
             mod bugs {{\n\
             #![allow(warnings, clippy::all, reason = \"bugs are planted here on purpose\")]\n\
             {bugs}}}\n\n\
             const NODES: [(&str, &str, Make); {count}] = [\n{list}];\n"
        )
    }
}

fn name_of(path: &Path) -> Result<String, String> {
    let name = path.file_stem().and_then(|name| name.to_str());
    name.map(String::from).ok_or_else(|| format!("{}: not a name", path.display()))
}

fn absolute(path: &Path) -> Result<String, String> {
    let said = |error: io::Error| format!("{}: {error}", path.display());
    let path = path.canonicalize().map_err(said)?;
    path.to_str().map(String::from).ok_or_else(|| format!("{}: not text", path.display()))
}

/// The contents of a folder, sorted, so that the list is the same on every machine.
fn entries(folder: &Path) -> Result<Vec<PathBuf>, String> {
    let list = || -> io::Result<Vec<PathBuf>> {
        fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect()
    };
    let mut paths = list().map_err(|error| format!("{}: {error}", folder.display()))?;
    paths.sort();
    Ok(paths)
}

fn read(file: &Path) -> Result<String, String> {
    fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))
}

fn write(file: &Path, text: &str) -> Result<(), String> {
    fs::write(file, text).map_err(|error| format!("{}: {error}", file.display()))
}
