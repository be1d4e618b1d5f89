//! The shop exercises: small web services that run on real PostgreSQL and Redis servers.
//!
//! Each one is a [`Folder`] like any other exercise, but its program is ordinary Rust or JavaScript
//! and its test is a `system.toml`. Its files are in `course/shop/<name>/`. All of them share
//! `course/shop/given/` and a few files from `demos/shop`.

use std::path::Path;
use std::sync::OnceLock;

use splitbrain_builder::{Unmarked, unmarked};

use crate::folder::{Files, Folder, header};
use crate::incident::{self, Incident};
use crate::kind::Kind;
pub use crate::language::Language;
use crate::layout::{BUG_LIST, Layout, SOLUTIONS};
use crate::{Bug, Settings};

/// The name of the track, and of its folder.
pub const SHOP: &str = "shop";
/// The SQL files that an exercise may give the learner to edit.
const SQL_FILES: [&str; 3] = ["schema.sql", "pre-deploy.sql", "post-deploy.sql"];

/// The exercises of the shop track, in order.
pub fn exercises() -> &'static [Folder] {
    &all()[..all().partition_point(|folder| folder.kind == Kind::SERVICE)]
}

/// The incidents, which form the next track.
pub fn incidents() -> &'static [Folder] {
    &all()[exercises().len()..]
}

/// The exercises, followed by the incidents.
///
/// # Panics
/// If one is incomplete or invalid. The tests of this crate check that none is.
pub fn all() -> &'static [Folder] {
    static ALL: OnceLock<Vec<Folder>> = OnceLock::new();
    ALL.get_or_init(|| {
        let name =
            |path: &'static str| path.strip_prefix("course/shop/")?.strip_suffix("/exercise.toml");
        let names = splitbrain_sources::paths().filter_map(name);
        let read = |name| read(name).unwrap_or_else(|why| panic!("course/shop/{name}: {why}"));
        let mut all: Vec<Folder> = names.map(read).collect();
        all.sort_by_key(|folder| folder.settings.order);
        all
    })
}

fn read(short: &'static str) -> Result<Folder, String> {
    let (name, wrong) = (format!("{SHOP}-{short}").leak(), format!("course/shop/{short}/wrong/"));
    let settings = Settings::parse(text(short, "exercise.toml")).map_err(|why| why.to_string())?;
    let bugs = splitbrain_sources::files_in(&wrong).filter_map(|(file, patch)| {
        let name = file.strip_suffix(".patch")?;
        Some(bug(name, patch).map_err(|why| format!("{wrong}{file}: {why}")))
    });
    let kind = if text(short, incident::FILE).is_empty() { Kind::SERVICE } else { Kind::INCIDENT };
    Ok(Folder {
        name,
        kind,
        layout: layout(name, short, &kind),
        exercise: settings.exercise(name)?,
        settings,
        readme: text(short, "README.md"),
        skeleton: "",
        solution: "",
        measured: None,
        bugs: bugs.collect::<Result<Vec<_>, _>>()?.leak(),
    })
}

fn layout(name: &'static str, short: &str, kind: &Kind) -> Layout {
    let home = Path::new(SHOP).join(short);
    let solution = Path::new(SOLUTIONS).join(&home);
    Layout {
        source: home.join(Language::Rust.main()),
        package: "",
        program: name,
        instructions: home.join("README.md"),
        heading: "Your task",
        todo: "TODO".into(),
        solution_home: solution.clone(),
        solution,
        bug_list: (!kind.hides_cause).then(|| home.join(BUG_LIST)),
        home,
    }
}

fn bug(name: &'static str, patch: &'static str) -> Result<Bug, String> {
    let (_, by) = header(patch, "misses")?
        .split_once(" by ")
        .ok_or("the `misses` header must have the form `MEDAL by FINDING`")?;
    let breaks = by.split_whitespace().collect::<Vec<_>>().leak();
    Ok(Bug { name, mistake: header(patch, "mistake")?, breaks })
}

fn text(short: &str, file: &str) -> &'static str {
    splitbrain_sources::text(&format!("course/shop/{short}/{file}")).unwrap_or_default()
}

impl Folder {
    pub(crate) fn incident(&self) -> Incident {
        toml::from_str(self.shop_test(incident::FILE)).expect("tests parse it")
    }

    /// The name of its folder in `shop/`.
    pub fn short_name(&self) -> &'static str {
        self.name.split_once('-').map_or(self.name, |it| it.1)
    }

    /// The files with which a learner begins an exercise on the shop.
    pub fn shop_skeleton(&self, language: Language) -> Files {
        self.marked(language, |both| both.skeleton)
    }

    /// Our version of these files.
    pub fn shop_solution(&self, language: Language) -> Files {
        self.marked(language, |both| both.solution)
    }

    /// A file of its test.
    pub(crate) fn shop_test(&self, file: &str) -> &'static str {
        text(self.short_name(), file)
    }

    /// Explains what the scripted run did to the first request that a finding names.
    pub(crate) fn script_note(&self, finding: &str) -> Option<String> {
        let notes: toml::Table = self.shop_test("notes.toml").parse().expect("tests parse it");
        let mut words = finding.split(|it: char| !it.is_alphanumeric() && it != '-');
        words.find_map(|it| notes.get(it)?.as_str()).map(String::from)
    }

    fn marked(&self, language: Language, pick: fn(Unmarked) -> String) -> Files {
        let one = |file: &str| {
            // In SQL, a mark is a comment of SQL.
            let text = text(self.short_name(), file);
            let text = text.replace("--<", "//<").replace("-->", "//>").replace("--|", "//|");
            let both = unmarked(&text).unwrap_or_else(|why| panic!("{}/{file}: {why}", self.name));
            (file.to_owned(), pick(both))
        };
        let sql = SQL_FILES.into_iter().filter(|it| !self.shop_test(it).is_empty());
        sql.chain([language.main()]).map(one).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_incident_has_a_scenario_for_every_run_and_a_search() {
        for folder in incidents() {
            let scenarios = folder.incident().scenarios;
            let runs = folder.exercise.all_clusters().flat_map(|it| it.seeds.clone());
            assert_eq!(scenarios.len(), runs.count(), "{}", folder.name);
            for (index, scenario) in scenarios.iter().enumerate() {
                assert_eq!(scenario.description.is_empty(), index == 0, "{}", scenario.name);
            }
            assert!(folder.settings.checks.keys().all(|it| folder.hints(it).is_some()));
            let search: toml::Table = folder.shop_test(incident::SEARCH).parse().unwrap();
            let mut checks = search["checks"].as_table().unwrap().keys();
            assert!(checks.all(|it| folder.settings.checks.contains_key(it)), "{}", folder.name);
            assert!(!folder.incident().search.is_empty());
        }
    }

    #[test]
    fn each_exercise_is_complete_in_both_languages() {
        assert_eq!((exercises().len(), incidents().len()), (5, 3));
        for folder @ Folder { name, settings, .. } in all() {
            for language in Language::ALL {
                let has_todo = folder.shop_skeleton(language)[language.main()].contains("TODO");
                assert_eq!(has_todo, !folder.kind.hides_cause, "{name}");
                assert!(
                    !folder.shop_solution(language)[language.main()].contains("TODO"),
                    "{name}"
                );
            }
            let system: toml::Table = folder.shop_test("system.toml").parse().unwrap();
            let mut checks = Vec::from_iter(system["checks"].as_table().unwrap().keys());
            checks.sort();
            assert!(checks.into_iter().eq(settings.checks.keys()), "{name}: other checks");
            assert_eq!(folder.script_note("order-200 was lost"), None);
            assert!(folder.bugs.len() >= 3, "{name} has too few wrong programs");
            let limits = folder.exercise.clusters.limits.iter().map(|it| &*it.name);
            for on in folder.declared().into_iter().chain(limits) {
                assert!(folder.hints(on).is_some(), "{name}: no hints for {on}");
            }
        }
    }
}
