//! A store that has the names of the interface's first edition.

use std::collections::BTreeMap;
use std::fs;

use splitbrain_course::project::{Files, project};

use crate::lab::Lab;

const RAFT: &str = "store/src/node/raft.rs";
const WINDOWS_FILE: &str = "store/src/node/raft/election.rs";

/// Uses the old names in ways that the course doesn't, next to other things with the same names.
const OWN_CODE: &str = r#"
// My own stand on this.
impl<C: Data, S: Data + Default> Raft<C, S> {
    fn mine(&self, append: &message::Append<C>, next: Index) -> Body<C, S> {
        let Self { commit, applied: done, .. } = self;
        let silence = [append.commit, *commit, *done, (self.commit)].iter().next().copied();
        let _ = format!("commit {commit} {silence:?} {}", self.silence);
        Body::Rejected { next, round: 0 }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn mine() {
        assert!(super::ELECTION_TICKS > 0);
    }
}
"#;

const UPGRADED_CODE: &str = r#"
// My own stand on this.
impl<C: Data, S: Data + Default> Raft<C, S> {
    fn mine(&self, append: &message::AppendEntries<C>, next: Index) -> Body<C, S> {
        let Self { commit_index: commit, last_applied: done, .. } = self;
        let silence = [append.commit, *commit, *done, (self.commit_index)].iter().next().copied();
        let _ = format!("commit {commit} {silence:?} {}", self.election_elapsed);
        Body::Rejected { next_index: next, round: 0 }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn mine() {
        assert!(super::ELECTION_TIMEOUT_TICKS > 0);
    }
}
"#;

/// Our node at the end of stage 2, with the table of renames applied backwards.
fn old_node() -> Files {
    let table = include_str!("../../../course/migrations/store-names.txt");
    let sections = table.split("==> ").filter(|section| section.starts_with("src/node"));
    let rows = sections.flat_map(|section| section.lines().skip(1));

    let mut old_names = BTreeMap::new();
    for (path, new) in rows.filter_map(|row| row.split_once(' ')) {
        // Variables keep their names, and the standard library has a `new` of its own.
        if !path.contains("():") && new != "new" {
            old_names.insert(new, path.rsplit('.').next().unwrap_or(path));
        }
    }

    let is_separator = |character: char| !character.is_alphanumeric() && character != '_';
    let rename = |part: &str| {
        let (name, separator) = part.split_at(part.find(is_separator).unwrap_or(part.len()));
        format!("{}{separator}", old_names.get(name).unwrap_or(&name))
    };

    let mut files = Files::new();
    for (file, text) in project().stages[1].ours() {
        files.insert(
            format!("store/{file}"),
            text.split_inclusive(is_separator).map(rename).collect(),
        );
    }
    files
}

/// A lab whose node has the old names, and this code at the end of `raft.rs`.
fn old_lab(name: &str, own_code: &str) -> (Lab, Files) {
    let lab = Lab::new(name);
    lab.says("adopt storage", 0, "with our version");
    lab.says("adopt one-group", 0, "Replaced the module node");

    let mut files = old_node();
    files.entry(RAFT.into()).or_default().push_str(own_code);
    files.entry(WINDOWS_FILE.into()).and_modify(|text| *text = text.replace('\n', "\r\n"));

    for (file, text) in &files {
        lab.write(file, text);
    }
    (lab, files)
}

#[test]
fn an_upgrade_renames_the_interface_and_keeps_the_code_and_its_medals() {
    let (lab, old) = old_lab("lab-of-upgrades", OWN_CODE);
    let is_unchanged = || old.iter().all(|(file, text)| lab.read(file) == *text);

    // Without a backup, nothing is renamed. The scenarios still understand the old messages.
    fs::remove_dir_all(lab.0.join("kept")).unwrap();
    lab.write("kept", "not a directory");
    let said = lab.says("check store-machine", 0, "warning: failed to update your store");
    assert!(said.contains("scenarios") && !said.contains("skipped"), "{said}");
    assert!(is_unchanged());

    // `list` only shows the medals of the current stage.
    lab.edit(".splitbrain/state.toml", "current = \"store-shards\"", "current = \"store-machine\"");
    let medals = lab.says("list", 0, "");

    fs::remove_file(lab.0.join("kept")).unwrap();
    lab.says("init .", 0, "Your previous files are in kept/1-before-upgrade.");
    assert!(lab.read(RAFT).ends_with(UPGRADED_CODE), "{}", lab.read(RAFT));
    assert!(lab.read(WINDOWS_FILE).contains("self.election_elapsed = 0;\r\n"));
    assert_eq!(lab.says("list", 0, ""), medals);
    for (file, text) in &old {
        assert_eq!(lab.read(&file.replacen("store", "kept/1-before-upgrade", 1)), *text);
    }

    assert!(!lab.says("init .", 0, "already a lab").contains("your store"));

    // The comparison above would notice medals that belong to older code.
    lab.write(RAFT, &(lab.read(RAFT) + "// edited\n"));
    assert_ne!(lab.says("list", 0, ""), medals);
}

#[test]
fn a_store_that_cannot_be_upgraded_stays_as_it_is() {
    let taken_name = "impl<C: Data, S: Data + Default> Raft<C, S> { fn persist(&self) {} }";
    for (own_code, reason) in
        [("fn broken() -> u8 {}", "doesn't compile"), (taken_name, "`persist`")]
    {
        let (lab, old) = old_lab("lab-of-failed-upgrades", own_code);

        let said =
            lab.says("adopt many-groups --interface", 3, "until your store has been updated");
        assert!(said.contains(reason), "{said}");
        assert!(old.iter().all(|(file, text)| lab.read(file) == *text));
    }
}
