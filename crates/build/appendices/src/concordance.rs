//! The concordance: from a section of a paper to our lines, their tests and their planted bugs.
//!
//! PROBLEM     A reader who knows a paper wants to see where a rule is in the code, and which test
//!             would fail without it.
//! IDEA        The code cites a section where it implements a rule. Tests are named after sections,
//!             or cite them, too. Planted bugs name their source. So the table can be
//!             generated.
//! RULES       If the code cites a section, the section must have a test; otherwise `cargo xtask
//!             concordance` fails. A test belongs to section 5.4.1 if its name begins with
//!             `s5_4_1_`, or if `[raft §5.4.1]` is above or in it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Result;
use std::path::Path;

use crate::project::{Project, invalid};

pub(crate) const PAGE: &str = "concordance.md";
pub(crate) const SOURCE: &str = "crates/simulator/algorithms/papers.toml";

const INTRODUCTION: &str = "\
# Concordance

These tables map each section of a paper to the code that implements it, the tests that check it \
and the planted bugs that break it. Paper keys such as `raft` and `lamport1978` are defined in \
`crates/simulator/algorithms/papers.toml`, and source paths are relative to `crates/simulator/algorithms/src`. You can \
also print the tables with `cargo xtask concordance`.

";

/// An algorithm that follows papers: the table `[concordance]` of a `node.toml`.
struct Work {
    /// The beginning of the paths of its files.
    code: String,
    /// The same for the files of its tests.
    tests: String,
    /// The same for its planted bugs.
    bugs: String,
    /// The keys of its papers.
    papers: Vec<String>,
}

/// All such algorithms, in reading order.
fn works(project: &Project) -> Result<Vec<Work>> {
    let mut works = Vec::new();
    for file in project.files("nodes/", "/node.toml") {
        let text = project.text(file)?;
        let Some((node, table)) = text.split_once("\n[concordance]\n") else { continue };
        let field = |table: &str, key: &str| {
            let value = table.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" = "));
            let value = value.ok_or_else(|| invalid(file, &format!("`{key} = ` is missing")))?;
            Result::Ok(value.replace(['[', ']', '"'], ""))
        };
        let order: u32 = field(node, "order")?.parse().map_err(|_| invalid(file, "bad `order`"))?;
        let work = Work {
            code: field(table, "code")?,
            tests: field(table, "tests")?,
            bugs: file.replace("node.toml", "bugs/"),
            papers: field(table, "papers")?.split(", ").map(String::from).collect(),
        };
        works.push((order, work));
    }
    works.sort_by_key(|(order, _)| *order);
    Ok(works.into_iter().map(|(_, work)| work).collect())
}

/// A section or a figure of a paper: `raft §5.4.1`.
type Place = String;

/// The lines, tests and planted bugs for a place.
#[derive(Default, Debug, PartialEq, Eq)]
struct Row {
    lines: Vec<String>,
    tests: BTreeSet<String>,
    bugs: BTreeSet<String>,
}

/// The concordance of the repository at `root`.
#[derive(Default, Debug)]
pub struct Concordance {
    /// A Markdown table for each algorithm.
    pub tables: Vec<String>,
    /// A sentence for each section that the code cites, but no test covers.
    pub untested: Vec<String>,
}

impl Concordance {
    /// # Errors
    /// Fails if a source file can't be read, or a `[concordance]` table is incomplete.
    pub fn read(root: &Path) -> Result<Self> {
        Self::of(&Project::open(root)?)
    }

    fn of(project: &Project) -> Result<Self> {
        let mut concordance = Self::default();
        for work in &works(project)? {
            let rows = rows(project, work)?;
            concordance.tables.push(table(&rows));
            for (place, row) in rows.iter().filter(|(_, row)| row.tests.is_empty()) {
                let lines = row.lines.join(", ");
                concordance.untested.push(format!("no test for {place}, cited by {lines}"));
            }
        }
        Ok(concordance)
    }
}

pub(crate) fn page(project: &Project) -> Result<String> {
    Ok(format!("{INTRODUCTION}{}", Concordance::of(project)?.tables.join("\n")))
}

fn rows(project: &Project, work: &Work) -> Result<BTreeMap<Place, Row>> {
    let mut rows: BTreeMap<Place, Row> = BTreeMap::new();
    let papers: Vec<&str> = work.papers.iter().map(String::as_str).collect();
    for file in project.files(&work.code, ".rs") {
        let name = file.strip_prefix("crates/simulator/algorithms/src/").unwrap_or(file);
        for (number, line) in (1..).zip(project.text(file)?.lines()) {
            for place in cited(line, &papers) {
                rows.entry(place).or_default().lines.push(format!("{name}:{number}"));
            }
        }
    }
    for file in project.files(&work.tests, ".rs") {
        for test in tests(&project.text(file)?, &papers) {
            for (place, row) in &mut rows {
                if test.covers(place) {
                    row.tests.insert(test.name.clone());
                }
            }
        }
    }
    for file in project.files(&work.bugs, ".patch") {
        let text = project.text(file)?;
        let source = text.lines().find_map(|line| line.strip_prefix("# source: "));
        let name = file.rsplit('/').next().and_then(|name| name.strip_suffix(".patch"));
        if let (Some(row), Some(name)) = (source.and_then(|place| rows.get_mut(place)), name) {
            row.bugs.insert(name.to_owned());
        }
    }
    Ok(rows)
}

/// The places that a line cites. For `[raft §5.2, §5.4]`, these are two.
fn cited(line: &str, papers: &[&str]) -> Vec<Place> {
    let mut places = Vec::new();
    for rest in line.split('[').skip(1) {
        let Some((inside, _)) = rest.split_once(']') else { continue };
        let Some((key, list)) = inside.split_once(' ') else { continue };
        if papers.contains(&key) {
            let known = |place: &&str| place.ends_with(|c: char| c.is_ascii_digit());
            places.extend(list.split(", ").filter(known).map(|place| format!("{key} {place}")));
        }
    }
    places
}

/// A test, with the places that it covers.
struct Test {
    name: String,
    /// `5.4.1`, from its name.
    section: String,
    cites: BTreeSet<Place>,
}

impl Test {
    fn covers(&self, place: &str) -> bool {
        let section = place.split_once('§').map(|(_, section)| section);
        self.cites.contains(place) || section == Some(self.section.as_str())
    }
}

/// The tests of a file. A citation between two tests belongs to the second one.
fn tests(text: &str, papers: &[&str]) -> Vec<Test> {
    let mut tests: Vec<Test> = Vec::new();
    let (mut is_test, mut above) = (false, BTreeSet::new());
    for line in text.lines() {
        above.extend(cited(line, papers));
        is_test |= line == "#[test]";
        if let Some(rest) = line.strip_prefix("fn ").filter(|_| is_test) {
            let name = rest.split('(').next().unwrap_or(rest).to_owned();
            let section = section(&name);
            tests.push(Test { name, section, cites: std::mem::take(&mut above) });
            is_test = false;
        } else if line.starts_with('}') {
            let inside = std::mem::take(&mut above);
            if let Some(test) = tests.last_mut() {
                test.cites.extend(inside);
            }
        }
    }
    tests
}

/// `5.4.1` of `s5_4_1_refuses`.
fn section(name: &str) -> String {
    let numbers = name.strip_prefix('s').unwrap_or("").split('_');
    let is_number = |part: &&str| !part.is_empty() && part.chars().all(|c| c.is_ascii_digit());
    numbers.take_while(is_number).collect::<Vec<_>>().join(".")
}

/// The rows as a table in Markdown.
fn table(rows: &BTreeMap<Place, Row>) -> String {
    let list = |items: &BTreeSet<String>| items.iter().cloned().collect::<Vec<_>>().join(", ");
    let mut text = String::from("| place | lines | tests | planted bugs |\n|---|---|---|---|\n");
    let mut places: Vec<(&Place, &Row)> = rows.iter().collect();
    places.sort_by_key(|(place, _)| order(place));
    for (place, Row { lines, tests, bugs }) in places {
        let lines = lines.join(", ");
        text += &format!("| {place} | {lines} | {} | {} |\n", list(tests), list(bugs));
    }
    text
}

/// By paper, then by the numbers of the section: 5.4 before 5.10.
fn order(place: &str) -> (String, Vec<u32>) {
    let (key, place) = place.split_once(' ').unwrap_or((place, ""));
    let numbers = place.split(|c: char| !c.is_ascii_digit());
    (key.to_owned(), numbers.filter_map(|number| number.parse().ok()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_citations() {
        let places = cited(
            "// [raft §5.2, §5.4] and [thesis fig. 3], [abd §3] [raft §...]",
            &["raft", "thesis"],
        );
        assert_eq!(places, ["raft §5.2", "raft §5.4", "thesis fig. 3"]);
    }

    #[test]
    fn a_test_belongs_to_the_section_of_its_name_and_to_what_it_cites() {
        let text = "/// [raft fig. 8]\n#[test]\nfn s5_4_2_only() {\n    // [raft §5.3]\n}\n\n\
                    fn helper() {}\n\n#[test]\nfn other() {\n}\n";
        let found = tests(text, &["raft"]);
        let names: Vec<&str> = found.iter().map(|test| test.name.as_str()).collect();
        assert_eq!(names, ["s5_4_2_only", "other"]);
        for (place, covered) in [
            ("raft §5.4.2", true),
            ("raft fig. 8", true),
            ("raft §5.3", true),
            ("raft §5.4", false),
        ] {
            assert_eq!(found[0].covers(place), covered, "{place}");
        }
        assert!(!found[1].covers("raft §5.3"));
    }

    #[test]
    fn sections_are_in_the_order_of_their_numbers() {
        assert!(order("raft §5.4.2") < order("raft §5.10"));
        assert!(order("raft §8") < order("thesis §3.10"));
        assert_eq!(section("s10_2_1_a_leader"), "10.2.1");
        assert_eq!(section("lab_3a"), "");
    }
}
