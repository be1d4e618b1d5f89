//! `cargo xtask manual`: checks that the manual shows what the program really prints.
//!
//! RULES       The `console` blocks of a page run in order, without a shell, as a reader would type
//!             them: in a new folder outside the repository, which has only a copy of `demos/`.
//!             A command is `splitbrain ...`, or `cd FOLDER`. It must end by itself.
//!             The page's script in `tools/manual`, if it has one, then runs its other commands.
//! READ NEXT   examples.rs

pub(crate) mod commands;

use std::env;
use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use tempfile::TempDir;

use crate::examples::{Example, examples};
use crate::tree::Tree;
use commands::{SPLITBRAIN, Shown};

/// The folder of the manual.
pub(crate) const FOLDER: &str = "docs/";
/// The index, which is the only source of the table of contents.
pub(crate) const INDEX: &str = "docs/README.md";
/// Documentation for contributors, which is left out of the index, the sidebar and the search.
pub(crate) const INTERNALS: &str = "docs/internals/";

/// The directory with the pages' scripts.
const SCRIPTS: &str = "tools/manual/";

const THREADS: usize = 2;
/// The time after which a command counts as one that never ends, such as a server. The first
/// command with an empty cache compiles the library.
const PATIENCE: Duration = Duration::from_secs(20 * 60);
const PACE: Duration = Duration::from_millis(20);

/// An item of the index that names a page of the manual.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Listed<'a> {
    pub(crate) line: usize,
    /// The heading above it.
    pub(crate) part: &'a str,
    pub(crate) title: &'a str,
    /// Its path in the folder of the manual.
    pub(crate) page: &'a str,
}

/// Runs the examples of all pages, or of those after `--only=`.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let value = |name: &str| options.iter().find_map(|option| option.strip_prefix(name));
    let program = match value("--program=") {
        Some(file) => std::path::absolute(file)?,
        None => tree.splitbrain()?,
    };
    if options.iter().any(|option| option == "--parse") {
        return commands_parse(tree, &program);
    }
    let Some(only) = value("--only=") else {
        return check_pages(tree, &program, &pages(tree).collect::<Vec<_>>());
    };
    let find = |name: &str| {
        let file =
            format!("{FOLDER}{}.md", name.trim_start_matches(FOLDER).trim_end_matches(".md"));
        pages(tree).find(|page| *page == file).with_context(|| format!("there is no {file}"))
    };
    check_pages(tree, &program, &only.split(',').map(find).collect::<Result<Vec<_>>>()?)
}

/// The README, and the pages that are written for users.
pub(crate) fn user_docs(tree: &Tree) -> impl Iterator<Item = &str> {
    pages(tree).filter(|page| !page.starts_with(INTERNALS)).chain(["README.md"])
}

/// The script that runs the commands outside a page's `console` blocks, if there is one.
pub(crate) fn script_of<'a>(tree: &'a Tree, page: &str) -> Option<&'a str> {
    let script = format!("{SCRIPTS}{}.sh", page.strip_prefix(FOLDER)?.strip_suffix(".md")?);
    tree.ending(".sh").find(|file| *file == script)
}

/// The files of all pages, with the index.
pub(crate) fn pages(tree: &Tree) -> impl Iterator<Item = &str> {
    tree.ending(".md").filter(|file| file.starts_with(FOLDER))
}

/// The pages that the text of the index lists, in order.
pub(crate) fn listed(index: &str) -> Vec<Listed<'_>> {
    let (mut all, mut part) = (Vec::new(), "");
    for (line, text) in (1..).zip(index.lines()) {
        part = text.strip_prefix("## ").unwrap_or(part);
        if let Some((title, rest)) =
            text.trim_start().strip_prefix("- [").and_then(|item| item.split_once("]("))
            && let Some((page, _)) = rest.split_once(')')
            && page.ends_with(".md")
            && !(page.starts_with('.') || page.contains("://"))
        {
            all.push(Listed { line, part, title, page });
        }
    }
    all
}

/// Returns whether the program accepts the arguments of every `splitbrain` command in the docs.
fn commands_parse(tree: &Tree, program: &Path) -> Result<bool> {
    let reader = Reader::new(tree, "commands")?;
    let (mut total, mut rejected) = (0, 0);
    for page in user_docs(tree) {
        let shown = commands::shown(&tree.text(page)?).into_iter();
        for Shown { line, command, .. } in shown.filter(|it| it.command.program() == SPLITBRAIN) {
            // The parser rejects a wrong argument before it gets to `--help`.
            let mut help = tree.program(&program.to_string_lossy(), &command.literal_arguments());
            let (status, _, errors) = reader.output(help.arg("--help"))?;
            total += 1;
            if status != 0 {
                println!("{page}:{line}: {command}\n{errors}");
                rejected += 1;
            }
        }
    }
    println!("manual: {total} commands, {rejected} that the program rejects");
    Ok(rejected == 0)
}

fn check_pages(tree: &Tree, program: &Path, pages: &[&str]) -> Result<bool> {
    let next = AtomicUsize::new(0);
    let work = || -> Result<Vec<&str>> {
        let mut failed = Vec::new();
        while let Some(page) = pages.get(next.fetch_add(1, Ordering::Relaxed)) {
            let is_right = check_page(tree, program, page).with_context(|| (*page).to_owned())?;
            failed.extend((!is_right).then_some(*page));
        }
        Ok(failed)
    };
    let failed = thread::scope(|scope| {
        let threads = [(); THREADS].map(|()| scope.spawn(work));
        let results = threads.map(|thread| thread.join().expect("a page causes no panic"));
        results.into_iter().collect::<Result<Vec<_>>>()
    })?;
    let failed = failed.concat();
    println!("manual: {} pages, {} with wrong examples", pages.len(), failed.len());
    for page in &failed {
        println!("  {page}");
    }
    Ok(failed.is_empty())
}

/// Runs the examples of a page, and prints the results in one piece. Returns whether all are right.
fn check_page(tree: &Tree, program: &Path, page: &str) -> Result<bool> {
    let text = tree.text(page)?;
    let examples = examples(&text)?;
    let script = script_of(tree, page);
    if examples.is_empty() && script.is_none() {
        return Ok(true);
    }
    let mut reader = Reader::new(tree, page)?;
    let (mut said, mut is_right) = (String::new(), true);
    for example in &examples {
        let start = Instant::now();
        let result = reader.enter(example, tree.program(&program.to_string_lossy(), &[]));
        said += &format!("{page}: $ {}   ({} s)\n", example.command, start.elapsed().as_secs());
        if let Err(why) = result {
            said += &format!("{page}:{}: {why:#}\n", example.line_in(&text));
            is_right = false;
        }
    }
    if let Some(script) = script {
        let (status, printed, errors) = reader.run_script(tree, program, page, script)?;
        said += &format!("{script}:\n{printed}{errors}");
        is_right &= status == 0;
    }
    print!("{said}");
    Ok(is_right)
}

/// The folders of somebody who tries the examples of one page.
struct Reader {
    /// Contains `home`, and the output of the last command.
    scratch: TempDir,
    /// The folder in which the reader begins.
    home: PathBuf,
    current: PathBuf,
}

impl Reader {
    fn new(tree: &Tree, page: &str) -> Result<Self> {
        let prefix = format!("splitbrain-{}-", page.replace(['/', '.'], "-"));
        let scratch = TempDir::with_prefix(prefix).context("make a temporary directory")?;
        let home = scratch.path().canonicalize()?.join("home");
        let reader = Self { scratch, current: home.clone(), home };
        for file in tree.files.iter().filter(|file| file.starts_with("demos/")) {
            let copy = reader.home.join(file);
            fs::create_dir_all(copy.parent().context("a file is in a folder")?)?;
            fs::copy(tree.root.join(file), copy).with_context(|| format!("copy {file}"))?;
        }
        Ok(reader)
    }

    /// Runs one example. The error says what is wrong with it.
    fn enter(&mut self, example: &Example, mut program: Command) -> Result<()> {
        let (status, printed, errors) = match example.command.split_whitespace().next() {
            Some("cd") => self.change_folder(example).map(|()| Default::default())?,
            Some("splitbrain") => self.output(program.args(example.arguments()))?,
            _ => bail!("only `splitbrain` and `cd` can be run: fence other commands as `sh`"),
        };
        match example.judge(status, &printed) {
            None => Ok(()),
            Some(wrong) if errors.is_empty() => bail!("{wrong}"),
            Some(wrong) => bail!("{wrong}its standard error, which is not compared:\n{errors}"),
        }
    }

    /// Runs a page's script where its examples ended, with `program` on `PATH`.
    fn run_script(
        &self,
        tree: &Tree,
        program: &Path,
        page: &str,
        script: &str,
    ) -> Result<(i32, String, String)> {
        let bin = self.scratch.path().join("bin");
        fs::create_dir(&bin)?;
        symlink(program, bin.join(SPLITBRAIN))?;
        let inherited = env::var_os("PATH").context("PATH is not set")?;
        let path = env::join_paths([bin].into_iter().chain(env::split_paths(&inherited)))?;

        let mut bash = tree.program("bash", &[]);
        bash.arg(tree.root.join(SCRIPTS).join("run.sh")).arg(tree.root.join(script));
        bash.env("PATH", path).env("CLONE", &tree.root).env("PAGE", tree.root.join(page));
        self.output(&mut bash)
    }

    fn change_folder(&mut self, example: &Example) -> Result<()> {
        let [name] = example.arguments().collect::<Vec<_>>()[..] else {
            bail!("`cd` takes one folder");
        };
        let folder = self.current.join(name).canonicalize().ok().filter(|it| it.is_dir());
        let folder = folder.with_context(|| format!("there is no folder {name}"))?;
        ensure!(folder.starts_with(&self.home), "{name} is outside the folder of the page");
        self.current = folder;
        Ok(())
    }

    /// The exit status of a program, its standard output, and its standard error.
    fn output(&self, program: &mut Command) -> Result<(i32, String, String)> {
        let [out, err] = ["out", "err"].map(|name| self.scratch.path().join(name));
        program.current_dir(&self.current).env("NO_COLOR", "1");
        // No example may open a browser.
        program.env("BROWSER", "true");
        program.stdin(Stdio::null()).stdout(File::create(&out)?).stderr(File::create(&err)?);
        let mut child = program.spawn().context("start the program")?;
        let start = Instant::now();
        while child.try_wait()?.is_none() {
            if start.elapsed() > PATIENCE {
                child.kill().and_then(|()| child.wait())?;
                bail!("it does not end: fence such a command as `sh`");
            }
            thread::sleep(PACE);
        }
        let status = child.wait()?.code().context("it was ended by a signal")?;
        let text = |file| fs::read(file).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        Ok((status, text(out)?, text(err)?))
    }
}

/// Whether a link's fragment opens a design in the scaling game, instead of naming a heading.
pub(crate) fn is_design_link(path: &str, fragment: &str) -> bool {
    let page = path.trim_end_matches(".md").trim_end_matches(".html");
    page.rsplit('/').next() == Some("scaling") && fragment.starts_with("design=")
}

/// The anchor that a heading gets.
pub(crate) fn anchor(heading: &str) -> String {
    let letters = heading.to_lowercase();
    let kept = letters.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    kept.map(|c| if c == ' ' { '-' } else { c }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_index() {
        let index = "# M\n[A](a.md)\n## One\n- [B](b/c.md): see [D](d.md)\n- [G](../g.md): g\n";
        assert_eq!(listed(index), [Listed { line: 4, part: "One", title: "B", page: "b/c.md" }]);
    }

    #[test]
    fn a_reader_has_the_demos_and_stays_in_the_folder_of_the_page() {
        let mut reader = Reader::new(&Tree::find().unwrap(), "test").unwrap();
        let scratch = reader.scratch.path().to_owned();
        let mut check = |lines: &str, complaint: &str| {
            let example = examples(&format!("```console\n$ {lines}\n```")).unwrap().remove(0);
            let said = reader.enter(&example, Command::new("ls")).err().map(|it| it.to_string());
            assert_eq!(said.is_none(), complaint.is_empty(), "{lines}: {said:?}");
            assert!(said.unwrap_or_default().contains(complaint), "{lines}");
        };
        check("splitbrain\ndemos", "");
        check("splitbrain\nothers", "the real output is this:\ndemos");
        check("cd demos/python", "");
        check("splitbrain splitbrain.py\nsplitbrain.py", "");
        check("cd nowhere", "there is no folder");
        check("cd ../../..", "outside");
        check("cargo test", "only `splitbrain` and `cd`");
        drop(reader);
        assert!(!scratch.exists());
    }
}
