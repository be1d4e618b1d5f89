//! A learner's node as a program on stdin and stdout, so that `splitbrain serve` can start servers
//! of it.
//!
//! PROBLEM     The program of an exercise grades the node. It cannot run it as a server: the
//!             packages for that would make every verdict slower.
//! IDEA        The exercise is compiled once more, with one more package, and with another function
//!             in place of `splitbrain::exercise`.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use anyhow::{Result, bail};

use crate::commands::grading::build::{Build, Target};
use crate::commands::grading::encoded_messages::{ENCODED, PLAIN};
use crate::commands::grading::outcome::Outcome;
use crate::commands::lab::{Lab, paths};
use crate::commands::{Meter, style, text_and_status};
use crate::folder::Folder;

const MAELSTROM: &str = "splitbrain-maelstrom";
/// The call that replaces the one in the main function of an exercise.
const SERVES: &str = "splitbrain_maelstrom::guest::exercise::<";

/// Compiles the node of this exercise, or of the current one. Returns the name of the exercise and
/// the program; `None` if the user stopped it.
pub fn served(name: Option<&str>, stop: &AtomicBool) -> Result<Option<(String, PathBuf)>> {
    let lab = Lab::here()?;
    let folder = lab.named(name)?;
    crate::commands::runs_alone(folder)?;
    let (file, snapshot) = (paths::source(folder), &lab.snapshot(folder));
    let text = snapshot.text(&file).replace(ENCODED, PLAIN);
    if !text.contains(PLAIN) {
        bail!("{}: main must call {PLAIN}YourNode>()", file.display());
    }
    let program = with_main(&lab, folder, &text.replace(PLAIN, SERVES), &[MAELSTROM], stop)?;
    Ok(program.map(|program| (folder.name.into(), program)))
}

/// Compiles an exercise with another text of its main file, and with `more` packages.
pub(crate) fn with_main(
    lab: &Lab,
    folder: &'static Folder,
    main: &str,
    more: &[&'static str],
    stop: &AtomicBool,
) -> Result<Option<PathBuf>> {
    let snapshot = &lab.snapshot(folder);
    let meter = Meter { on: splitbrain_search::Session::here(false).progress };
    let (root, colour, tell) = (&*lab.root, style().colour, &|step| meter.show(folder.name, step));
    let built = Build { root, folder, snapshot, colour, foreign: None, stop, tell }.make(Target {
        name: &format!("{}-server", folder.name),
        main: Some(main),
        more,
    });
    meter.clear();
    match built? {
        Ok(program) => Ok(Some(program)),
        Err(Outcome::Stopped) => Ok(None),
        Err(why) => bail!("{} does not compile:\n{}", folder.name, text_and_status(&why).0),
    }
}
