//! Reads wrong programs: what a careful learner writes who misreads one sentence.
//!
//! PROBLEM     A planted bug is a line that somebody changed. Learners make other mistakes: they
//!             misunderstand a sentence, and build a whole design on it.
//! IDEA        `course/<exercise>/wrong/` has such programs, with the sentence and its reading.
//!             Each must miss a medal.
//! RULES       1. A program that differs little from another one, such as `solution.rs`, is a
//!                patch. Its headers are lines `# key: value`.
//!             2. Any other design is a whole program. Its headers are in the comment at its
//!                beginning, as `//! key: value`; a value may continue on the next lines.
//!             3. The keys are `sentence`, `reading` and `misses`. With `gate: yes`, the gate
//!                grades the program with its exercise.
//!             4. A wrong program of the project is a patch of the whole solution. It may change
//!                several files, and names its `step`.

use std::fs;
use std::path::Path;

use splitbrain_builder::Patch;
use splitbrain_course::folder::{Folder, exercises};
use splitbrain_course::project::{STORE, project};
use splitbrain_search::grade::Medal;

use crate::built::{COURSE, Tested, program, text};

/// The most lines that a patch may change. Whoever changes more writes a whole program.
const LINES_MAX: usize = 120;

const KEYS: [&str; 4] = ["sentence", "reading", "misses", "gate"];

/// A wrong program.
pub(super) struct Wrong {
    pub(super) folder: &'static Folder,
    pub(super) name: String,
    /// The name of its file.
    pub(super) file: String,
    /// The whole program.
    pub(super) program: Tested,
    /// The sentence that is misread, in quotes. Without quotes, it cites a paper.
    pub(super) sentence: String,
    /// What the learner takes it to mean.
    pub(super) reading: String,
    /// The medal that the program misses; `None` if it wins all.
    pub(super) medal: Option<Medal>,
    /// The findings and limits by which it misses the medal; one of them must appear.
    pub(super) by: Vec<String>,
    /// Whether the gate grades it with its exercise.
    pub(super) is_in_gate: bool,
}

/// The wrong programs of all exercises and of the project.
pub(super) fn all() -> Vec<Wrong> {
    let mut all = Vec::new();
    for folder in exercises().iter().map(Some).chain([None]) {
        let home = folder.map_or(STORE, |folder| folder.name);
        let entries = fs::read_dir(Path::new(COURSE).join(home).join("wrong"));
        let entries = entries.unwrap_or_else(|why| panic!("{home}/wrong: {why}"));
        let name = |entry: fs::DirEntry| entry.file_name().to_string_lossy().into_owned();
        let mut files: Vec<String> = entries.flatten().map(name).collect();
        files.sort();
        for file in files {
            let wrong = folder.map_or_else(|| Wrong::of_store(&file), |it| Wrong::read(it, &file));
            all.push(wrong.unwrap_or_else(|why| panic!("{home}/wrong/{file}: {why}")));
        }
    }
    all
}

impl Wrong {
    fn of_store(file: &str) -> Result<Self, String> {
        let name = file.strip_suffix(".patch").ok_or("it is no patch")?;
        let text = fs::read_to_string(Path::new(COURSE).join(STORE).join("wrong").join(file));
        let patches = Patch::parse_all(&text.map_err(|why| why.to_string())?, LINES_MAX)?;
        let mut files = project().solution(project().stages.len());
        for patch in &patches {
            let text = files.get_mut(&patch.file).ok_or(format!("there is no {}", patch.file))?;
            *text = patch.apply(text).map_err(|why| format!("{}: {why}", patch.file))?;
        }
        let step = patches[0].header("step")?;
        let step = project().steps().find(|it| it.name == step).ok_or(format!("no step {step}"))?;
        Self::new(file, &patches[0].headers, Tested::of_store(step, name, &files))
    }

    fn read(folder: &'static Folder, file: &str) -> Result<Self, String> {
        let text = text(folder, &format!("wrong/{file}")).ok_or("it cannot be read")?;
        let (name, ending) = file.rsplit_once('.').ok_or("neither a program nor a patch")?;
        let (headers, text) = if ending == "rs" {
            (comment(&text), text)
        } else {
            let patch = Patch::parse(&text, LINES_MAX)?;
            let original = program(folder, &patch.file).ok_or(format!("no {}", patch.file))?;
            (patch.headers.clone(), patch.apply(&original)?)
        };
        Self::new(file, &headers, Tested::new(folder, name, &text))
    }

    fn new(file: &str, headers: &[(String, String)], program: Tested) -> Result<Self, String> {
        let header = |key: &str| {
            let found = headers.iter().find(|(name, value)| name == key && !value.is_empty());
            found
                .map(|(_, value)| value.clone())
                .ok_or(format!("the header `{key}: ...` is missing"))
        };
        let (medal, by) = misses(&header("misses")?)?;
        Ok(Self {
            folder: program.folder,
            name: program.name.clone(),
            file: file.into(),
            program,
            sentence: header("sentence")?,
            reading: header("reading")?,
            medal,
            by,
            is_in_gate: header("gate").is_ok_and(|gate| gate == "yes"),
        })
    }
}

/// The headers in the comment at the beginning of a program.
fn comment(text: &str) -> Vec<(String, String)> {
    let mut headers: Vec<(String, String)> = Vec::new();
    for line in text.lines().map_while(|line| line.strip_prefix("//!")).map(str::trim) {
        match line.split_once(": ") {
            Some((key, value)) if KEYS.contains(&key) => headers.push((key.into(), value.into())),
            _ => {
                if let Some((_, value)) = headers.last_mut() {
                    *value = format!("{value} {line}").trim_end().to_owned();
                }
            }
        }
    }
    headers
}

/// Reads `correct by SET-LOST`, `proven by COUNTER-WRONG COUNTER-IMPOSSIBLE` or `nothing`.
fn misses(text: &str) -> Result<(Option<Medal>, Vec<String>), String> {
    if text == "nothing" {
        return Ok((None, Vec::new()));
    }
    let (medal, by) = text.split_once(" by ").unwrap_or((text, ""));
    let medal = match medal {
        "correct" => Medal::Correct,
        "efficient" => Medal::Efficient,
        "proven" => Medal::Proven,
        _ => return Err(format!("no medal: {medal:?}")),
    };
    let by: Vec<String> = by.split_whitespace().map(String::from).collect();
    if by.is_empty() {
        return Err(format!("`misses: {text}` does not say by which finding"));
    }
    Ok((Some(medal), by))
}
