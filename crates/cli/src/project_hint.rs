//! Points users to `system.toml` when they give `sim` or `chaos` another part of their project.

use std::path::Path;

use crate::options::stack::{is_compose_file, is_system_file};

/// Advice for a command line that failed.
pub(crate) fn after_error(words: &[String]) -> Option<String> {
    wrong_file(words).or_else(|| misplaced_injection(words)).or_else(|| wrong_time_option(words))
}

/// `--for` limits a whole test and `--time-limit` each run, and not every command has both.
fn wrong_time_option(words: &[String]) -> Option<String> {
    let own = || words.iter().take_while(|word| *word != "--");
    let has = |option| own().any(|word| word.split('=').next() == Some(option));
    let is_for_system = own().any(|word| is_system_file(word));

    let advice = match words.first()?.as_str() {
        "test" if has("--for") => {
            "Use --time-limit for the length of each run, and --runs for their number."
        }
        "campaign" if has("--for") => "A campaign tests fixed seeds. Use --runs for their number.",
        "sim" | "campaign" if is_for_system && has("--time-limit") => {
            "To limit the whole test, use 'splitbrain sim system.toml --for 10m'.\n\
             The length of a short run is `time` under [test]."
        }
        _ => return None,
    };

    Some(advice.into())
}

/// Neither campaigns nor simulated nodes take `--inject`.
fn misplaced_injection(words: &[String]) -> Option<String> {
    let mut own = words.iter().take_while(|it| *it != "--");
    own.find(|it| it.split('=').next() == Some("--inject"))?;
    let advice = match (words[0].as_str(), words.iter().find(|it| is_system_file(it))) {
        ("campaign", Some(file)) => format!(
            "To repeat specific faults with many seeds, use sim:\n  splitbrain sim {file} --runs 100"
        ),
        ("sim" | "campaign", None) => {
            "In a simulation, --inject needs a system.toml:\n  splitbrain sim system.toml".into()
        }
        _ => return None,
    };
    Some(advice + " --inject at=1 for=2 crash db")
}

/// Applies if the first argument looks like a file or directory that the command cannot run.
fn wrong_file(words: &[String]) -> Option<String> {
    let [command, argument, ..] = words else { return None };
    let names_a_program =
        |word: &String| ["-w", "--workload", "--bin"].iter().any(|it| word.starts_with(it));
    if !["sim", "chaos"].contains(&command.as_str())
        || words.iter().any(names_a_program)
        || command == "sim" && is_compose_file(argument)
        || !is_project_file(argument)
    {
        return None;
    }
    let path = Path::new(argument);
    let directory = if path.is_dir() { path } else { path.parent().unwrap_or(path) };
    let file = directory.join("system.toml");
    let name = file.display();
    Some(if file.is_file() {
        format!("To test your own services, pass their system.toml:\n  splitbrain {command} {name}")
    } else {
        format!(
            "To test your own services, list the commands that start them in a system.toml:\n  \
             splitbrain init {name}\n  splitbrain {command} {name}"
        )
    })
}

/// `init` takes any name without `.toml` for a new lab, which has over a thousand files.
pub(crate) fn reject_misspelled_system_file(lab: &Path) -> anyhow::Result<()> {
    let name = lab.file_name().unwrap_or_default().to_string_lossy();
    let is_similar = splitbrain_term::nearest(&name, ["system.toml"]).is_some();
    let looks_like_file = lab.extension().is_some() && !lab.is_dir();
    anyhow::ensure!(
        !(is_similar && looks_like_file),
        "did you mean 'splitbrain init system.toml'? To start the course in {name}, create that \
         directory first"
    );
    Ok(())
}

fn is_project_file(argument: &str) -> bool {
    let path = Path::new(argument);
    if is_system_file(argument) {
        // Cargo.toml and pyproject.toml are parsed as a system.toml, but have none of its tables.
        let is_other = |text: String| !text.contains("machines") && !text.contains("clients");
        return !path.ends_with("system.toml")
            && path.is_file()
            && splitbrain_runner::read_text(path).is_ok_and(is_other);
    }
    // A directory may have the same name as a node or an exercise.
    let is_node = splitbrain_builder::find(argument).is_ok_and(|node| node.is_some())
        || path.is_dir() && splitbrain_course::commands::in_lab();
    let is_file_name = path.extension().is_some() || argument.ends_with("file");
    !is_node && !argument.starts_with('-') && (path.exists() || is_file_name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_misspelled_system_file_is_rejected_as_a_lab() {
        let is_rejected = |name: &str| reject_misspelled_system_file(Path::new(name)).is_err();
        for name in ["sytem.tml", "system.yaml", "api/System.tom"] {
            assert!(is_rejected(name), "{name}");
        }
        for name in [".", "lab", "system", "../splitbrain-lab", "lab.2027"] {
            assert!(!is_rejected(name), "{name}");
        }
    }
}
