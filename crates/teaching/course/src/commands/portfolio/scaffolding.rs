//! Removes the course's instructions for finished steps from the exported copy of a store.
//!
//! Only lines that are still exactly as the course wrote them are removed.

use std::collections::BTreeSet;

use crate::commands::lab::snapshot::Snapshot;
use crate::commands::store::provided::MAIN;
use crate::folder::Folder;
use crate::migration::excerpts;
use crate::project::{Files, STORE, Stage, project};

/// The start of the line that silences warnings about stubs. Its ending has varied by release.
const UNUSED: &str = "#![allow(unused)] // delete this line";

/// Cleans up the store, and describes it as `title` in the starter code's `main.rs`.
pub(super) fn remove(store: &mut Snapshot, title: &str, is_done: &dyn Fn(&Folder) -> bool) {
    let finished = finished_comments(is_done);
    edit(store, |_, text| without(text, &finished));
    let has_stubs = store.mentions(&format!("TODO {STORE}-"));
    let starter = &project().skeleton()["src/main.rs"];
    let header = starter.split("\n\n").next().unwrap_or(starter);
    edit(store, |is_main, text| match is_main {
        true => text.replace(header, &format!("//! {title}. Pass `serve` to run a single server.")),
        false if has_stubs => text.into(),
        false => match text.lines().find(|line| line.starts_with(UNUSED)) {
            Some(line) => text.replace(&format!("\n{line}\n"), ""),
            None => text.into(),
        },
    });
}

fn edit(store: &mut Snapshot, change: impl Fn(bool, &str) -> String) {
    for (file, bytes) in &mut store.files {
        if let (Ok(text), true) = (str::from_utf8(bytes), file.extension() == Some("rs".as_ref())) {
            *bytes = change(file.as_os_str() == MAIN, text).into();
        }
    }
}

/// The lines of the TODO comments for finished steps, without their indentation.
fn finished_comments(is_done: &dyn Fn(&Folder) -> bool) -> BTreeSet<String> {
    let versions = interfaces().chain([project().skeleton()]);
    let excerpts = excerpts(STORE).map(String::from);
    let mut comments = BTreeSet::new();
    for text in versions.flat_map(Files::into_values).chain(excerpts) {
        let mut is_finished = false;
        for line in text.lines().map(str::trim) {
            let comment = line.find("// TODO ").map_or(line, |at| &line[at..]);
            if let Some(rest) = comment.strip_prefix("// TODO ") {
                let name = rest.split(':').next();
                is_finished = project().steps().any(|it| Some(it.name) == name && is_done(it));
            }
            is_finished &= comment.starts_with("// ");
            comments.extend(is_finished.then(|| comment.into()));
        }
    }
    comments
}

fn interfaces() -> impl Iterator<Item = Files> {
    project().stages.iter().map(Stage::interface)
}

fn without(text: &str, comments: &BTreeSet<String>) -> String {
    let (mut out, mut is_in_todo) = (String::new(), false);
    for line in text.split_inclusive('\n') {
        let (code, comment) = line.split_at(line.find("// ").unwrap_or(line.len()));
        is_in_todo = (is_in_todo || comment.contains("TODO")) && comments.contains(comment.trim());
        if !is_in_todo {
            out += line;
        } else if !code.trim().is_empty() {
            out.extend([code.trim_end(), "\n"]);
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::portfolio::tokens;

    #[test]
    fn only_the_courses_comments_for_finished_steps_are_removed() {
        let finished = finished_comments(&|step| step.name != "store-damage");
        for (file, text) in interfaces().flatten() {
            let cleaned = without(&text, &finished);
            let open = text.matches("TODO store-damage").count();
            assert_eq!(cleaned.matches("TODO").count(), open, "{file}:\n{cleaned}");
            assert_eq!(tokens::of(&cleaned), tokens::of(&text), "{file}");
        }
        let own = "// TODO store-log: my own reminder\n";
        assert_eq!(without(own, &finished), own);
    }
}
