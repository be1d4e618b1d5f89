//! The `.gitignore` of a lab folder: git sees the learner's work, and nothing that splitbrain can
//! write again.
//!
//! RULES       The learner's own lines stay, after ours, so that they can overrule ours. A skeleton
//!             is ignored only until a command sees it changed, or it wins a medal.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::{manifest, paths, postmortem};
use crate::folder::{Folder, exercises};
use crate::project::{STORE, project};
use crate::shop;

const BEGIN: &str = "# splitbrain rewrites the lines from here ...\n";
const END: &str = "# ... to here. Add your own below.\n";

const ALWAYS: &str = "\
/target
/store/target
/store/.splitbrain
/store/stages
/solutions
/kept
/.splitbrain/*
!/.splitbrain/state.toml
/.vscode
/AGENTS.md
/NODE.md
/exercises/*/README.md
/exercises/*/WRONG-WAYS.md
/shifts/*/.cargo
/shifts/*/evidence
/shifts/*/target
";
const OF_THE_SHOP: &str = "\
/shop/*
!/shop/*/
/shop/.*/
/shop/bin
/shop/node_modules
/shop/target
/shop/*/.scenario-*
/shop/*/.splitbrain
/shop/*/.test
/shop/*/README.md
/shop/*/WRONG-WAYS.md
/shop/*/customer.py
/shop/*/evidence
/shop/*/scripted.*
/shop/*/system.toml
";

/// With this line, earlier versions have published the library.
const PUBLISHED_LIBRARY: &str = "!/.splitbrain/library";

/// Brings the file up to date. `has_won` says whether an exercise has a medal.
pub(crate) fn update(root: &Path, has_won: &dyn Fn(&Folder) -> bool) -> Result<()> {
    let file = root.join(".gitignore");
    let known = fs::read(&file).unwrap_or_default();
    // A file that is no text cannot be merged, and is the learner's.
    let Ok(known) = String::from_utf8(known).map(|it| it.replace("\r\n", "\n")) else {
        return Ok(());
    };
    let shop = if super::shop_files::is_taken(root) { "" } else { OF_THE_SHOP };
    let mut text = format!("{BEGIN}{ALWAYS}{shop}");
    for file in untouched(root, has_won) {
        _ = writeln!(text, "/{}", file.display());
    }
    text += END;
    text += &own_lines(&known);
    if text == known { Ok(()) } else { paths::write(&file, text) }
}

fn own_lines(known: &str) -> String {
    let around =
        known.split_once(BEGIN).and_then(|(before, rest)| Some([before, rest.split_once(END)?.1]));
    around.map_or_else(
        || {
            let is_ours =
                |line: &str| ALWAYS.lines().chain([PUBLISHED_LIBRARY]).any(|it| it == line);
            known.split_inclusive('\n').filter(|line| !is_ours(line.trim_end())).collect()
        },
        |around| around.concat(),
    )
}

/// The files for the learner that are still as splitbrain has written them.
fn untouched(root: &Path, has_won: &dyn Fn(&Folder) -> bool) -> Vec<PathBuf> {
    let read = |file: &Path| fs::read_to_string(root.join(file)).unwrap_or_default();
    let is_untouched = |it: &&Folder| !has_won(it) && read(&paths::source(it)) == it.skeleton;
    let mut all: Vec<_> = exercises().iter().filter(is_untouched).map(paths::source).collect();
    let open = shop::all().iter().filter(|it| !has_won(it));
    all.extend(open.filter_map(|it| super::shop_files::untouched(root, it)).flatten());
    let unwritten =
        shop::incidents().iter().filter(|it| !has_won(it) && !postmortem::is_started(root, it));
    all.extend(unwritten.map(postmortem::file));
    let (store, mut package) = (Path::new(STORE), project().skeleton());
    package.insert(manifest::FILE.into(), manifest::OF_STORE.into());
    // The package is published whole, or not at all.
    if package.iter().all(|(file, text)| read(&store.join(file)) == *text) {
        all.extend(package.keys().map(|file| store.join(file)).chain([store.join("Cargo.lock")]));
    }
    all.extend(Some(store.join("README.md")).filter(|it| read(it).contains(paths::OUR_TEXT)));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_learners_lines_stay() {
        let old =
            "/target\n/.splitbrain/*\n!/.splitbrain/state.toml\n!/.splitbrain/library\n.env\n";
        assert_eq!(own_lines(old), ".env\n");
        let own = format!("{PUBLISHED_LIBRARY}\n");
        assert_eq!(own_lines(&format!("a\n{BEGIN}/x.rs\n{END}{own}")), format!("a\n{own}"));
    }
}
