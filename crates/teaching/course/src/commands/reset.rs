//! `splitbrain reset`: begins an exercise or a stage again, and keeps the learner's files.

mod blank_page;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use splitbrain_search::grade::Medal;
use splitbrain_term::text::plural;

use super::lab::backups::swap;
use super::lab::shop_files::{ensure_ours, untouched};
use super::lab::{self, Lab, paths, repairs};
use super::say;
use super::store::carried_raft;
use crate::folder::{Folder, exercises};
use crate::kind::Package;
use crate::project::{STORE, Stage, project};
use crate::shop::{self, Language, SHOP};

/// The options of `splitbrain reset`.
#[derive(Args, Debug)]
#[command(after_help = "Examples: splitbrain reset echo\n\
    \x20         splitbrain reset abd --blank\n\
    \x20         splitbrain reset efficient-broadcast --carry\n\
    \x20         splitbrain reset shop --language javascript")]
pub struct Reset {
    /// The exercise [default: the current one]
    name: Option<String>,
    /// Start from your solution to the exercise that this one builds on
    #[arg(long, conflicts_with = "blank")]
    carry: bool,
    /// Start from a blank page, with only the handler signatures
    #[arg(long)]
    blank: bool,
    /// Switch a shop exercise to this language. Pass 'shop' as the name to switch all unmodified
    /// exercises
    #[arg(long, conflicts_with_all = ["blank", "carry"])]
    language: Option<Language>,
}

/// Restores the original files of an exercise, and keeps a copy of the current ones.
pub fn reset(options: &Reset) -> Result<u8> {
    let mut lab = Lab::here()?;
    let folder = lab.named(options.name.as_deref())?;
    let said = if let Some(language) = options.language {
        let has_choice = folder.kind.languages.len() > 1;
        ensure!(has_choice, "--language only applies to the {SHOP} exercises");
        match options.name.as_deref() {
            Some(SHOP) => switch_untouched(&lab, language)?,
            _ => reset_service(&lab, folder, language)?,
        }
    } else if options.carry && folder.kind.package == Package::Store {
        carried_raft::carry(&mut lab, folder)?
    } else if options.carry {
        carry(&mut lab, folder)?
    } else if options.blank {
        blank_page(&mut lab, folder)?
    } else if options.name.as_deref() == Some(STORE) {
        reset_store(&lab, &["src".into()])?
    } else {
        reset_exercise(&mut lab, folder)?
    };
    say(&said)?;
    Ok(0)
}

/// Restores the skeleton of an exercise, or of the modules that a step changes.
pub(super) fn reset_exercise(lab: &mut Lab, folder: &Folder) -> Result<String> {
    match folder.kind.package {
        Package::Exercises => reset_file(lab, folder),
        Package::Shop => reset_service(lab, folder, paths::language(&lab.root, folder)),
        Package::Store => {
            let paths = Vec::from_iter(folder.stage().into_iter().flat_map(Stage::paths));
            reset_store(lab, &paths)
        }
    }
}

fn reset_file(lab: &mut Lab, folder: &Folder) -> Result<String> {
    let source = paths::source(folder);
    let kept = begin_with(lab, folder, &[(source.clone(), folder.skeleton.into())].into())?;
    forget_blank_start(lab, folder)?;
    Ok(format!("Restored {}; {kept}", source.display()))
}

fn reset_service(lab: &Lab, folder: &Folder, language: Language) -> Result<String> {
    ensure_ours(&lab.root)?;
    // A copy of a skeleton is of no use.
    for file in untouched(&lab.root, folder).unwrap_or_default() {
        fs::remove_file(lab.root.join(file))?;
    }
    let (home, files) = (paths::home(folder), folder.shop_skeleton(language).into_iter());
    let kept = begin_with(lab, folder, &files.map(|it| (home.join(it.0), it.1.into())).collect())?;
    lab.show_work_to_git();
    Ok(format!("Reset {} to the skeleton; {kept}", home.join(language.main()).display()))
}

fn switch_untouched(lab: &Lab, language: Language) -> Result<String> {
    ensure_ours(&lab.root)?;
    let one = |folder: &Folder| {
        if untouched(&lab.root, folder).is_some() {
            reset_service(lab, folder, language)?;
        }
        let (name, main) = (folder.name, paths::main(&lab.root, folder));
        let has_stayed = paths::language(&lab.root, folder) != language;
        let why = if has_stayed { "  kept because you modified it" } else { "" };
        Ok(format!("  {name:<15}{}{why}\n", main.display()))
    };
    shop::all().iter().map(one).collect()
}

/// Starts an exercise with nothing but the signatures of the handlers.
pub(super) fn blank_page(lab: &mut Lab, folder: &Folder) -> Result<String> {
    let page = match folder.kind.package {
        Package::Exercises => blank_page::page(folder),
        Package::Shop => None,
        Package::Store => {
            bail!("--blank does not apply to the {STORE}, whose skeleton is already blank")
        }
    };
    let page = page.context("this exercise does not support --blank")?;
    let source = paths::source(folder);
    let kept = begin_with(lab, folder, &[(source.clone(), page.into())].into())?;
    lab.state.blank_starts.insert(folder.name.into());
    lab.save()?;
    Ok(format!("Reset {} to a blank page; {kept}", source.display()))
}

fn forget_blank_start(lab: &mut Lab, folder: &Folder) -> Result<()> {
    if lab.state.blank_starts.remove(folder.name) { lab.save() } else { Ok(()) }
}

fn reset_store(lab: &Lab, paths: &[String]) -> Result<String> {
    let mut files = project().skeleton();
    files.retain(|file, _| paths.iter().any(|path| PathBuf::from(file).starts_with(path)));
    let kept = swap(&lab.root, paths, &files, "reset")?;
    let what = paths.first().context("the stage has no module")?;
    Ok(format!("Reset {STORE}/{what} to the skeleton; your version is in {}\n", kept.display()))
}

/// Starts an exercise with the learner's own solution of the exercise that it builds on.
fn carry(lab: &mut Lab, folder: &Folder) -> Result<String> {
    let Some(earlier) = &folder.settings.continues else {
        let all = exercises().iter().filter(|one| one.settings.continues.is_some());
        let names = all.map(|one| one.name).collect::<Vec<_>>().join(" and ");
        bail!("{} starts from its own skeleton; --carry works for {names}", folder.name);
    };
    let earlier = lab::find(earlier)?;
    if !lab.has(earlier, Medal::Correct) {
        bail!("{} builds on {}, which you have not solved yet", folder.name, earlier.name);
    }
    let (from, to) = (paths::source(earlier), paths::source(folder));
    let mut own = lab.snapshot(earlier).files;
    let main = own.remove(&from).with_context(|| format!("failed to read {}", from.display()))?;
    let moved = |(file, content): (PathBuf, Vec<u8>)| {
        Some((paths::home(folder).join(file.strip_prefix(paths::home(earlier)).ok()?), content))
    };
    let mut files: BTreeMap<_, _> = own.into_iter().filter_map(moved).collect();
    files.insert(to.clone(), main);
    let (skeleton, mut given) = (to.with_file_name("skeleton.rs"), String::new());
    files.remove(&skeleton);
    if earlier.settings.workload != folder.settings.workload {
        // The requests are different here, and the new parts for them are in the skeleton.
        given = format!("copy the code provided for this exercise from {}\n", skeleton.display());
        files.insert(skeleton, folder.skeleton.into());
    }
    let kept = begin_with(lab, folder, &files)?;
    forget_blank_start(lab, folder)?;
    Ok(format!("{} now contains your solution to {}; {kept}{given}", to.display(), from.display()))
}

/// Makes these files the program of an exercise. The earlier ones all get the same number after
/// their names. Returns a sentence that says so.
fn begin_with(lab: &Lab, folder: &Folder, files: &BTreeMap<PathBuf, Vec<u8>>) -> Result<String> {
    let (root, home) = (&lab.root, paths::home(folder));
    let snapshot = lab.snapshot(folder);
    let mut old: Vec<PathBuf> = snapshot.files.keys().cloned().collect();
    // Other exercises may use what is behind a link to a folder.
    let is_shared = |file: &PathBuf| {
        file.ancestors().skip(1).take_while(|it| *it != home).any(|it| root.join(it).is_symlink())
    };
    old.retain(|it| {
        it.starts_with(&home) && snapshot.is_code(it) && !is_shared(it) && !files.contains_key(it)
    });
    old.extend(files.keys().filter(|file| root.join(file).symlink_metadata().is_ok()).cloned());
    let copy = |file: &PathBuf, number: u32| file.with_added_extension(number.to_string());
    let is_free = |number: &u32| old.iter().all(|file| !root.join(copy(file, *number)).exists());
    let Some(number) = (1..10_000).find(is_free) else {
        bail!("{} already has 10,000 backups; delete some", home.display())
    };
    for file in &old {
        fs::rename(root.join(file), root.join(copy(file, number)))
            .with_context(|| format!("failed to back up {}", file.display()))?;
    }
    files.iter().try_for_each(|(file, content)| paths::write(&root.join(file), content))?;
    repairs::forget(root, folder);
    Ok(match &old[..] {
        [] => "there was no earlier version\n".into(),
        [file] => format!("your version is in {}\n", copy(file, number).display()),
        _ => format!("your {} now have the suffix .{number}\n", plural(old.len() as u64, "file")),
    })
}
