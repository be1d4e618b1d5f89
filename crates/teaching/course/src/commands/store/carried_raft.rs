//! Makes a learner's Raft from the exercise `replication` the node of their store.
//!
//! IDEA        The two differ only in what the exercise gives: the requests, the map, and the
//!             function that executes a command. These are replaced, and all else stays.

use anyhow::{Context, Result, ensure};
use splitbrain_search::grade::Medal;

use crate::commands::lab::backups::swap;
use crate::commands::lab::{self, Lab, paths};
use crate::folder::Folder;
use crate::project::{Files, STORE};

pub(crate) const EXERCISE: &str = "replication";
const STEP: &str = "store-replicas";

/// The words of the exercise, and those of the store.
const WORDS: [(&str, &str); 6] = [
    ("use splitbrain::workload::key_name;\n", ""),
    ("workload::lin_kv::{LinKv, Request, Response}", "store::{Request, Response, Store, execute}"),
    ("type Api = LinKv;", "type Api = Store;"),
    ("store: BTreeMap<u64, u64>", "store: BTreeMap<String, String>"),
    ("\nstruct ", "\npub struct "),
    ("\nenum ", "\npub enum "),
];

/// How each provided function may begin, and the rest of the store's version, if it has one.
/// Names from older skeletons come first, because such a solution may use the current name for a
/// function of its own.
const FUNCTIONS: [(&[&str], Option<&str>); 3] = [
    (
        &["    fn carry_out(", "    fn apply_command("],
        Some(
            "&mut self, command: &Request) -> Result<Response, ErrorCode> {
        let Request::Txn(ops) = command else { return Err(ErrorCode::NOT_SUPPORTED) };
        let done = execute(ops, |key| self.store.get(key).cloned())?;
        for (key, value) in done.writes {
            match value {
                Some(value) => self.store.insert(key, value),
                None => self.store.remove(&key),
            };
        }
        Ok(Response::TxnOk(done.results))
    }
",
        ),
    ),
    (
        &["fn words(", "fn describe_command("],
        Some(
            "command: &Request) -> String {
    let Request::Txn(ops) = command else { return format!(\"{command:?}\") };
    ops.iter().map(|op| op.key()).collect()
}
",
        ),
    ),
    (&["fn main("], None),
];

/// Replaces the module `node`. Returns what to tell the learner.
pub(crate) fn carry(lab: &mut Lab, step: &Folder) -> Result<String> {
    let (exercise, target) = (lab::find(EXERCISE)?, lab::find(STEP)?);
    let stage = target.stage().context("it is a step")?;
    ensure!(
        step.stage().is_some_and(|own| own.name == stage.name),
        "your Raft implementation can only be reused in stage {}: splitbrain reset {STEP} --carry",
        stage.name
    );
    ensure!(lab.has(exercise, Medal::Correct), "you have not solved {EXERCISE} yet");
    let (snapshot, main) = (lab.snapshot(exercise), paths::source(exercise));
    let mut files = Files::new();
    for file in snapshot.files.keys().filter(|it| **it != main && snapshot.is_code(it)) {
        let name = file.strip_prefix(paths::home(exercise)).unwrap_or(file).display();
        let text = words_of_the_store(snapshot.text(file)).replace("crate::", "crate::node::");
        files.insert(format!("src/node/{name}"), text);
    }
    files.remove("src/node/skeleton.rs");
    let (node, missing) = node(snapshot.text(&main))?;
    files.insert("src/node.rs".into(), node);
    let kept = swap(&lab.root, &Vec::from_iter(stage.paths()), &files, "carry")?;
    lab.state.current = STEP.into();
    lab.save()?;
    let by_hand = match missing.is_empty() {
        true => String::new(),
        false => {
            format!(
                "Could not find {}; the compiler will show what is left to change.\n",
                missing.join(", ")
            )
        }
    };
    Ok(format!(
        "{STORE}/src/node.rs is now your Raft from {EXERCISE}, adapted to the store's requests. \
         The previous version is in {}.\n{by_hand}\n  splitbrain   continue with {STEP}\n",
        kept.display()
    ))
}

fn words_of_the_store(text: &str) -> String {
    WORDS.iter().fold(text.replace("\r\n", "\n"), |text, (old, new)| text.replace(old, new))
}

/// The text of `node.rs`, and the given functions that the learner has removed or renamed.
///
/// # Errors
/// When the main function of the program names no node.
pub fn node(program: &str) -> Result<(String, Vec<String>)> {
    let name = splitbrain_builder::node_type(program)
        .context("could not find the node type in its main function")?;
    let (mut text, mut missing) = (words_of_the_store(program), Vec::new());
    for (beginnings, rest) in FUNCTIONS {
        let found = beginnings.iter().find(|begin| text.contains(&format!("\n{begin}")));
        let begin = found.or(beginnings.last()).expect("every function has a name");
        let new = rest.map_or_else(String::new, |rest| format!("{begin}{rest}"));
        let end = format!("\n{}}}\n", &begin[..begin.len() - begin.trim_start().len()]);
        let place = text.find(&format!("\n{begin}")).map(|at| at + 1);
        match place.and_then(|at| Some(at..at + text[at..].find(&end)? + end.len())) {
            Some(place) => text.replace_range(place, &new),
            None => missing.push(format!("{})", begin.trim_start())),
        }
    }
    let alias =
        if name == "Machine" { String::new() } else { format!("\npub type Machine = {name};\n") };
    Ok((format!("{}\n{alias}", text.trim_end()), missing))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_old_names(text: &str) -> String {
        text.replace("apply_command", "carry_out").replace("describe_command", "words")
    }

    #[test]
    fn solutions_based_on_older_skeletons_keep_their_function_names() {
        let solution = lab::find(EXERCISE).unwrap().solution;
        let (current, missing) = node(solution).unwrap();
        assert!(missing.is_empty(), "{missing:?}");
        assert_eq!(current.matches("let Request::Txn(ops)").count(), 2);

        let own = "\nfn describe_command() {\n}\n";
        let old = node(&format!("{own}{}", with_old_names(solution))).unwrap();
        assert_eq!(old, (format!("{own}{}", with_old_names(&current)), Vec::new()));
    }

    #[test]
    fn a_missing_function_is_reported_by_its_current_name() {
        let renamed = lab::find(EXERCISE).unwrap().solution.replace("apply_command", "run");
        assert_eq!(node(&renamed).unwrap().1, ["fn apply_command()"]);
    }
}
