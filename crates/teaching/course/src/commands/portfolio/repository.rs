//! The learner's repository: its README, its CI file, and what git knows.
//!
//! RULES       The learner's text stays. Of the README, only what is between our marks is replaced,
//!             and the CI file only while it has our first line.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};

use crate::commands::grading::scratch::Desk;
use crate::commands::lab::paths;

pub(super) const README: &str = "README.md";
pub(super) const WORKFLOW: &str = ".github/workflows/verify.yml";

const BEGIN: &str = "<!-- 'splitbrain report' rewrites the text from here ... -->";
const END: &str = "<!-- ... to here. Your own text goes above or below. -->";
const OUR_WORKFLOW: &str = include_str!("verify.yml");
/// The steps that set up the databases and the simulator, and the beginning of the next one.
const INSTALL: &str = "sudo apt-get update && sudo apt-get install -y postgresql redis-server\n      \
 - run: sudo sysctl --ignore kernel.apparmor_restrict_unprivileged_userns=0\n      - run: ";

/// The learner's own text in the README: before ours, and after it.
pub(super) struct Readme(String, String);

impl Readme {
    pub(super) fn read(root: &Path) -> Result<Self> {
        let text = match fs::read_to_string(root.join(README)) {
            Err(why) if why.kind() == ErrorKind::NotFound => String::new(),
            read => read.with_context(|| format!("failed to read {README}"))?,
        };
        match (text.find(BEGIN), text.rfind(END)) {
            (None, None) if text.is_empty() => Ok(Self(text, "\n".into())),
            (None, None) => Ok(Self(text + "\n\n", "\n".into())),
            (Some(begin), Some(end)) if begin < end => {
                Ok(Self(text[..begin].into(), text[end + END.len()..].into()))
            }
            _ => bail!("{README} must have both of these lines, or neither:\n{BEGIN}\n{END}"),
        }
    }

    pub(super) fn write(self, root: &Path, ours: &str) -> Result<()> {
        paths::write(&root.join(README), format!("{}{BEGIN}\n\n{ours}{END}{}", self.0, self.1))
    }
}

/// Asks Git which files it ignores in a lab, even before the learner has run `git init`.
pub(super) struct IgnoreRules<'a> {
    root: &'a Path,
    git_directory: PathBuf,
}

impl<'a> IgnoreRules<'a> {
    pub(super) fn of(root: &'a Path) -> Result<Self> {
        let mut git_directory = root.join(".git");
        if !git_directory.exists() {
            let scratch = Desk::of(root)?.programs;
            git(&scratch, &["init", "--quiet", "--bare", "--template=", "empty.git"]);
            git_directory = scratch.join("empty.git");
        }
        Ok(Self { root, git_directory: std::path::absolute(git_directory)? })
    }

    /// Returns `false` if Git is not installed.
    pub(super) fn ignores(&self, file: &str) -> bool {
        let repository = format!("--git-dir={}", self.git_directory.display());
        git(self.root, &[&repository, "--work-tree=.", "check-ignore", "--", file]).is_some()
    }
}

/// Refuses an address that a shell would read as anything else, or that has a password.
pub(super) fn check_url(url: &str) -> Result<()> {
    let is_plain =
        |rest: &str| rest.chars().all(|it| it.is_ascii_alphanumeric() || "-._/:~".contains(it));
    ensure!(
        url.strip_prefix("https://").is_some_and(is_plain),
        "invalid URL: it will be published, so it must begin with https:// and contain \
         only letters, digits and - . _ / : ~"
    );
    Ok(())
}

/// Writes the CI file of a lab folder.
pub(super) fn write_workflow(
    root: &Path,
    url: Option<&str>,
    command: &str,
    needs_databases: bool,
) -> Result<()> {
    let file = root.join(WORKFLOW);
    let is_ours = |known: String| known.lines().next() == OUR_WORKFLOW.lines().next();
    if file.exists() && !fs::read_to_string(&file).is_ok_and(is_ours) {
        return Ok(());
    }
    let text = {
        let install = if needs_databases { INSTALL } else { "" };
        OUR_WORKFLOW.replace("splitbrain verify .", &format!("{install}{command}"))
    };
    paths::write(
        &file,
        url.map_or_else(|| text.clone(), |url| text.replace("${{ vars.SPLITBRAIN_URL }}", url)),
    )
}

/// What git prints, if it succeeds and prints anything.
pub(super) fn git(folder: &Path, words: &[&str]) -> Option<String> {
    let output = Command::new("git").arg("-C").arg(folder).args(words).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    (output.status.success() && !text.is_empty()).then_some(text)
}

/// The current commit of a folder, with a mark if there are changes; `None` if git does not know
/// the folder.
pub(super) fn commit(folder: &Path) -> Option<String> {
    let commit = git(folder, &["rev-parse", "--short=12", "HEAD"])?;
    let changes = git(folder, &["status", "--porcelain", "--untracked-files=no"]);
    Some(if changes.is_none() { commit } else { format!("{commit} with changes") })
}
