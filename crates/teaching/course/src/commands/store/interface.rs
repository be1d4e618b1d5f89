//! `splitbrain adopt STAGE --interface`: adds a stage's types and stubs to the learner's code.
//!
//! Each interface extends the previous one, and the difference is applied to the learner's files
//! with a three-way merge (see `merge.rs`).

use std::fmt::Write as _;

use anyhow::{Context, Result, ensure};

use super::merge::{CONFLICT, merged};
use crate::commands::lab::backups::swap;
use crate::commands::lab::snapshot::Snapshot;
use crate::commands::lab::{Adoption, Lab, paths};
use crate::migration::first_edition::FirstEdition;
use crate::project::{Files, STORE, Stage, project};

/// Empty functions do not use their arguments.
const UNUSED: &str =
    "#![allow(unused)] // delete this line once you have filled in every function\n";

/// Takes the interface of a stage. Returns what to tell the learner.
pub(crate) fn take(lab: &mut Lab, stage: &'static Stage) -> Result<String> {
    // If the record cannot be written, no file is replaced.
    lab.save()?;
    let first = stage.steps.first().context("the stage has no steps")?;
    let snapshot = lab.snapshot(first);
    snapshot.check_size()?;

    let own = stage_files(&snapshot, stage);
    ensure!(
        FirstEdition::detect(&own).is_none(),
        "cannot add this interface until your store has been updated"
    );

    let base = stage.base_of(&own);
    let files = files(&own, base, stage);
    let kept = swap(&lab.root, &Vec::from_iter(stage.paths()), &files, "interface")?;
    let (name, kept) = (stage.name.clone(), kept.display().to_string());
    let adoption = Adoption { stage: name, kept: kept.clone(), solved: vec![], interface: true };
    lab.state.adopted.push(adoption);
    let earlier = project().stages.iter().find(|it| it.shares_a_module(stage)).unwrap_or(stage);
    let current = if base.is_some() { first } else { &earlier.steps[0] };
    lab.state.current = current.name.into();
    lab.save()?;
    let (name, modules) = (&stage.name, stage.modules.join(", "));
    let mut said = format!("The module {modules} now has the interface for stage {name}.\n");
    said += &match base {
        Some(_) => format!("Your code was kept, and a backup is in {kept}.\n"),
        None => format!("Your previous files are in {kept}.\n"),
    };
    if base.is_none() && earlier.number < stage.number {
        said += "The functions from earlier stages are also empty. To use our versions, adopt the \
             previous stage, then adopt this interface again.\n";
    }
    said += "Your portfolio will credit you with the mechanisms that you implement. These types \
        and stubs (most of the code) are credited to the course.\n";
    for (file, _) in files.iter().filter(|(_, text)| text.contains(CONFLICT)) {
        _ = writeln!(said, "Merge conflict in {STORE}/{file}: search for {CONFLICT}.");
    }
    _ = writeln!(
        said,
        "\nRead {}, and search the files for 'TODO {}'.\n\n  splitbrain   test after each save",
        paths::text(current.stage().unwrap_or(stage)).display(),
        current.name
    );
    Ok(said)
}

/// The learner's files for a stage's modules, by their paths in the package.
fn stage_files(code: &Snapshot, stage: &Stage) -> Files {
    let files = code.files.keys().filter_map(|file| {
        let path = file.strip_prefix(STORE).ok().filter(|path| stage.owns(path))?;
        Some((path.display().to_string(), code.text(file).replace("\r\n", "\n")))
    });
    files.collect()
}

/// The interface of a stage, with the learner's changes to that of `base`.
fn files(own: &Files, base: Option<&Stage>, stage: &Stage) -> Files {
    let mut files = stage.interface();
    if let Some(base) = base {
        let (old, new) = (base.interface(), std::mem::replace(&mut files, own.clone()));
        for (file, text) in new.into_iter().filter(|_| base.number < stage.number) {
            let [old, own] = [&old, own].map(|it| it.get(&file).map_or("", String::as_str));
            // The attribute is added back below, so that no new `mod` line can end up above it.
            let attribute = own.lines().find(|line| line.starts_with("#![allow(unused)]"));
            let is_root = stage.paths().any(|path| path == file);
            let own = match attribute.filter(|_| is_root) {
                Some(line) => own.replacen(&format!("\n\n{line}\n"), "\n", 1),
                None => own.into(),
            };
            files.insert(file, merged(old, &own, &text));
        }
    }
    for module in &stage.modules {
        let text = files.get_mut(&format!("src/{module}.rs"));
        if let Some(text) = text.filter(|text| !text.contains("#![allow(unused")) {
            let head = text.split_inclusive('\n').take_while(|line| line.starts_with("//!"));
            text.insert_str(head.map(str::len).sum(), &format!("\n{UNUSED}"));
        }
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_stage_is_detected_before_and_after_it_is_solved() {
        for stage in &project().stages {
            assert!(stage.base_of(&project().skeleton()).is_none(), "{}", stage.name);
            for files in [stage.interface(), stage.ours()] {
                assert_eq!(stage.base_of(&files).unwrap().number, stage.number);
                assert!(FirstEdition::detect(&files).is_none(), "{}", stage.name);
            }
        }
    }

    #[test]
    fn each_interface_merges_into_the_previous_solution() {
        for (before, stage) in project().stages.iter().zip(&project().stages[1..]) {
            let own = before.ours();
            let base = stage.base_of(&own);
            assert_eq!(base.is_some(), stage.shares_a_module(before));
            if base.is_none() {
                continue;
            }

            let expected = project().version(stage.number, project().steps_through(before.number));
            for (file, text) in files(&own, base, stage) {
                let text = text.replace(&format!("\n{UNUSED}"), "");
                assert!(text == expected[&file], "{}: {file}\n{text}", stage.name);
            }
        }
    }

    #[test]
    fn the_inner_attribute_stays_above_new_modules() {
        let [before, load] = [4, 5].map(|at| &project().stages[at]);
        let own = files(&Files::new(), None, before);
        let node = &files(&own, load.base_of(&own), load)["src/node.rs"];
        assert!(node.find(UNUSED).unwrap() < node.find("\nmod ").unwrap(), "{node}");
    }
}
