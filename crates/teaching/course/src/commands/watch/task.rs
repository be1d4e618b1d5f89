//! Shows the current task and the `TODO` comments that are left for it.

use std::fmt::Write as _;
use std::path::Path;

use splitbrain_term::text::shown;

use crate::commands::lab::snapshot::Snapshot;
use crate::commands::lab::{paths, starters};
use crate::folder::Folder;

struct Todo<'a> {
    file: &'a Path,
    line: usize,
    text: String,
}

/// The title of the task and the location of each `TODO`, for the bottom of the screen.
pub(super) fn summary(folder: &Folder, snapshot: &Snapshot) -> String {
    let mut text = format!("Task: {} (press t for details)\n", folder.settings.title);
    let todos = todos(folder, snapshot);
    let Some(first) = todos.first() else { return text };
    let mut parents = first.file.ancestors().skip(1);
    let common = parents.find(|parent| todos.iter().all(|it| it.file.starts_with(parent)));
    let common = common.unwrap_or(Path::new(""));
    _ = write!(text, "TODO in {}/:", common.display());
    for todos in todos.chunk_by(|a, b| a.file == b.file) {
        let file = todos[0].file.strip_prefix(common).unwrap_or(todos[0].file);
        let lines = Vec::from_iter(todos.iter().map(|it| it.line.to_string()));
        _ = write!(text, " {}:{}", file.display(), lines.join(","));
    }
    text + "\n"
}

/// Each `TODO` with its text, followed by the instructions.
pub(super) fn details(folder: &Folder, snapshot: &Snapshot) -> String {
    let mut page = String::new();
    for Todo { file, line, text } in todos(folder, snapshot) {
        _ = writeln!(page, "{}:{line}\n  {}", file.display(), shown(&text, 400));
    }
    let heading = folder.layout.heading;
    let mut sections = folder.readme.split("\n## ");
    let section = sections.find_map(|it| it.strip_prefix(heading)?.strip_prefix('\n'));
    let section = section.unwrap_or(folder.readme).trim().replace("**", "");
    page += &starters::note(folder, snapshot.text(&paths::source(folder)), &section);
    let page = format!("{page}\nFrom {}:\n\n{section}\n", folder.layout.instructions.display());
    page.trim_start().into()
}

fn todos<'a>(folder: &Folder, snapshot: &'a Snapshot) -> Vec<Todo<'a>> {
    let files =
        snapshot.files.keys().filter(|it| snapshot.is_code(it) && !it.ends_with("skeleton.rs"));
    files.flat_map(|file| todos_in(file, snapshot.text(file), &folder.layout.todo)).collect()
}

fn todos_in<'a>(file: &'a Path, code: &str, marker: &str) -> Vec<Todo<'a>> {
    let lines = Vec::from_iter(code.lines().map(str::trim));
    let todo = |(at, line): (usize, &&str)| {
        let (_, rest) = line.split_once(marker)?;
        // A module comment only says how many TODOs there are.
        if line.starts_with("//!") || rest.starts_with(char::is_alphabetic) {
            return None;
        }
        let more = lines[at + 1..].iter().map_while(|it| it.strip_prefix("// "));
        let more = more.take_while(|it| !it.contains("TODO"));
        let text = more.fold(format!("TODO{rest}"), |text, line| format!("{text} {line}"));
        Some(Todo { file, line: at + 1, text })
    };
    lines.iter().enumerate().filter_map(todo).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::lab;
    use crate::commands::lab::snapshot::Links;

    #[test]
    fn a_step_lists_only_its_own_todos() {
        let step = lab::find("store-machine").unwrap();
        let mut snapshot = Snapshot::of(Path::new("no-such-lab"), step, Links::Skip);
        let code = "// TODO store-machine: a\n// b\n// TODO store-reads\n0 // TODO store-machine";
        for file in ["store/src/node/a.rs", "store/src/node/raft/b.rs"] {
            snapshot.files.insert(file.into(), code.into());
        }
        assert!(summary(step, &snapshot).ends_with("store/src/node/: a.rs:1,4 raft/b.rs:1,4\n"));
        let page = details(step, &snapshot);
        assert!(page.starts_with("store/src/node/a.rs:1\n  TODO: a b\n"), "{page}");
        assert!(page.contains("boot number") && !page.contains("## "), "{page}");
    }
}
