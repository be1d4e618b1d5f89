//! Finds the work that a learner has edited but never checked, so that a report can grade it too.

use std::fs;
use std::path::Path;

use super::mechanisms;
use crate::commands::lab::{Lab, paths, shop_files, starters};
use crate::folder::Folder;
use crate::kind::Package;

/// Whether an exercise or step may have been solved. `passed` has the ones that come before it.
pub(super) fn may_be_solved(lab: &Lab, folder: &Folder, passed: &[&Folder]) -> bool {
    if let Some(stage) = folder.stage() {
        // All steps share one program, so grading stops at the first required step that fails.
        let is_next = folder
            .earlier_steps()
            .filter(|step| !step.is_optional())
            .all(|step| passed.iter().any(|it| it.name == step.name));
        let is_listed =
            lab.has_interface(stage) && mechanisms::ALL.iter().any(|it| it.test == folder.name);
        if !is_next || (folder.is_optional() && !is_listed) {
            return false;
        }
    }
    if folder.kind.package == Package::Shop && shop_files::is_taken(&lab.root) {
        return false;
    }
    let starter = starters::files(folder, paths::language(&lab.root, folder));
    starter.iter().any(|(file, text)| is_edited(&lab.root, file, text))
}

fn is_edited(root: &Path, file: &Path, starter: &str) -> bool {
    let Ok(text) = fs::read_to_string(root.join(file)) else { return false };
    // An upgraded lab keeps its old starter code, which differs from ours without being a solution.
    let modified = |file: &Path| root.join(file).metadata().and_then(|it| it.modified()).ok();
    let is_recent = modified(file) >= modified(&Path::new(paths::LIBRARY).join("fingerprint"));
    text != starter && (is_recent || !text.contains("TODO"))
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;
    use crate::commands::lab::State;
    use crate::folder::exercises;
    use crate::project::project;

    #[test]
    fn edited_code_is_graded_but_starter_code_is_not() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        let (lab, echo) = (Lab { root: root.clone(), state: State::default() }, &exercises()[0]);
        let file = root.join(paths::source(echo));
        paths::write(&root.join(paths::LIBRARY).join("fingerprint"), "").unwrap();
        for (text, is_old, expected) in [
            (echo.skeleton, false, false),
            ("// TODO: from an earlier release", true, false),
            ("// TODO: solved, but not tidied", false, true),
            (echo.solution, true, true),
        ] {
            paths::write(&file, text).unwrap();
            if is_old {
                fs::File::open(&file).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
            }
            assert_eq!(may_be_solved(&lab, echo, &[]), expected, "{text}");
        }
        let steps = Vec::from_iter(project().required());
        assert!(!may_be_solved(&lab, steps[0], &[]));
        paths::write(&root.join("store/src/log.rs"), "mine").unwrap();
        assert!(may_be_solved(&lab, steps[1], &steps[..1]));
        assert!(!may_be_solved(&lab, steps[2], &steps[..1]));
    }
}
