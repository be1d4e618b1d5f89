//! The sections of the portfolio, for an engineer who has two minutes.
//!
//! Finished code says little about its author, so they begin with the learner's own decisions and
//! explanations, and invite the reader to test them on an unseen incident. The code comes next,
//! with credit for what the course provided. A stage only counts as built if all of its required
//! steps pass.

use std::fmt::Write as _;

use splitbrain_search::grade::Medal;
use splitbrain_sim::measures::Reading;
use splitbrain_term::text::{count, listed};

use super::authorship::{Share, is_our_text};
use super::claims::{Claim, Claims};
use super::database::Showcase;
use super::markdown::{self, code, text};
use super::mechanisms::{self, Implemented};
use super::{analyses, charts, design_notes, incidents, repairs, scaling, shifts, survived_faults};
use crate::commands::lab::snapshot::Snapshot;
use crate::commands::lab::{Lab, paths};
use crate::commands::store::provided::{Provided, REPLICATION_STEP};
use crate::folder::Folder;
use crate::kind::{Kind, Package};
use crate::project::{STORE, Stage, project};

pub(super) const ARCHITECTURE: &str = "portfolio/architecture.svg";
pub(super) const SCALING: &str = "portfolio/throughput.svg";
pub(super) const OVERLOAD: &str = "portfolio/overload.svg";
pub(super) const IMPLEMENTED: &str = "What I implemented";
pub(super) const EXERCISES: &str = "Exercises";

/// A module with fewer original tokens than this per mechanism is credited to the course.
const OWN_TOKENS_MIN: u64 = 5;

pub(super) struct Portfolio<'a> {
    pub(super) lab: &'a Lab,
    pub(super) claims: &'a Claims,
    /// The exercise or step of each claim.
    pub(super) folders: &'a [&'static Folder],
    /// The store's source files, as readers will see them.
    pub(super) store: Snapshot,
    pub(super) author: Option<String>,
    /// The quoted sections of the design note.
    pub(super) design: [String; 2],
    /// Whether the whole design note is mostly ours.
    pub(super) is_our_design: bool,
    pub(super) repairs: Vec<repairs::Shown>,
    /// The designs saved from the scaling game.
    pub(super) designs: Vec<scaling::Design>,
    pub(super) shifts: Vec<shifts::Entry<'a>>,
    pub(super) database: Option<Showcase>,
}

impl<'a> Portfolio<'a> {
    /// It names only what the finished stages have built.
    pub(super) fn title_of_store(&self) -> &'static str {
        self.result().unwrap_or("A key-value store (work in progress)")
    }

    fn result(&self) -> Option<&'static str> {
        let done = project().stages.iter().take_while(|stage| self.is_done(stage));
        done.filter_map(|it| it.result.as_deref()).last()
    }

    pub(super) fn sections(&self) -> String {
        let postmortems = self.all().filter_map(|it| Some(&*it.0.postmortem.as_ref()?.markdown));
        let (heading, mechanisms) = self.mechanisms();
        let first = [
            ("On-call shifts", shifts::markdown(&self.shifts)),
            (incidents::HEADING, postmortems.collect()),
            (scaling::HEADING, scaling::markdown(&self.designs)),
            ("Libraries I tested", analyses::markdown(&self.lab.root, &self.claims.analyses)),
            self.bugs(),
            ("Interview me", self.interview()),
            (heading, self.picture() + &mechanisms),
        ];
        let last = [
            ("Project status", self.stages()),
            (EXERCISES, self.exercises()),
            ("Authorship", self.authorship()),
            ("Reproduce the results", self.repeat()),
        ];
        markdown::sections(first.into_iter().chain(self.middle()).chain(last))
    }

    pub(super) fn bugs(&self) -> (&'static str, String) {
        (repairs::HEADING, repairs::markdown(&self.repairs, &self.lab.root))
    }

    fn interview(&self) -> String {
        let shift = shifts::interview(&self.shifts);
        match &self.database {
            Some(database) => format!("{}### Or put me on call\n\n{shift}", database.interview()),
            None => shift,
        }
    }

    pub(super) fn assistants(&self) -> String {
        super::assistants(self.lab.state.assistants.as_deref())
    }

    /// The sections on the design and on its tests, each with its heading.
    pub(super) fn middle(&self) -> Vec<(&'static str, String)> {
        let credited = self.design.iter().map(|section| match is_our_text(section) {
            true => format!("*This section is from the course's design note.*\n\n{section}"),
            false => section.clone(),
        });
        let others = [("Faults it survives", self.faults()), ("Under load", self.load())];
        design_notes::QUOTED.into_iter().zip(credited).chain(others).collect()
    }

    pub(super) fn has_store(&self) -> bool {
        !self.store_claims().is_empty()
    }

    /// Whether a step has earned the first two medals.
    pub(super) fn passes(&self, step: &str) -> bool {
        self.all().any(|(claim, it)| it.name == step && claim.medals.contains(&Medal::Efficient))
    }

    pub(super) fn provided(&self) -> Provided {
        Provided::for_export(self.folders, !self.claims.extensions.is_empty())
    }

    /// The number of real servers that the store can run on by default.
    pub(super) fn servers(&self) -> usize {
        let is_replicated = self.provided().server && self.passes(REPLICATION_STEP);
        let is_tested = self.passes("store-cluster") || !self.claims.extensions.is_empty();
        if is_replicated || is_tested { 3 } else { 1 }
    }

    pub(super) fn picture(&self) -> String {
        let picture = format!("![The store's architecture]({ARCHITECTURE})\n\n");
        if self.has_store() { picture } else { String::new() }
    }

    pub(super) fn implemented(&self) -> Vec<Implemented> {
        let passes = |test: &String| self.passes(test) || self.claims.extensions.contains(test);
        let all = mechanisms::ALL.iter().filter(|it| passes(&it.test)).map(|mechanism| {
            let is_adopted = self.all().any(|(it, _)| it.exercise == mechanism.test && it.adopted);
            Implemented { mechanism, is_own: !is_adopted }
        });
        let mut all = Vec::from_iter(all);
        for (module, share) in self.module_shares() {
            let own = all.iter_mut().filter(|it| it.is_own && it.mechanism.module == module);
            let own = Vec::from_iter(own);
            if share.own < OWN_TOKENS_MIN * own.len() as u64 {
                own.into_iter().for_each(|it| it.is_own = false);
            }
        }
        all
    }

    /// The heading and text of the section that lists the mechanisms.
    pub(super) fn mechanisms(&self) -> (&'static str, String) {
        let implemented = self.implemented();
        let table = mechanisms::table(&implemented, &self.store);
        if !implemented.iter().any(|it| it.is_own) {
            return ("The course's store", table);
        }
        let has_interface = project().stages.iter().any(|stage| self.lab.has_interface(stage));
        let given = if has_interface { "types, surrounding code" } else { "API, starter code" };
        let credit = format!(
            "I built this in Rust for the splitbrain course, which provided the {given} and tests. \
             See [Authorship](#authorship) for a breakdown."
        );
        (IMPLEMENTED, table + &credit)
    }

    pub(super) fn authorship(&self) -> String {
        if !self.has_store() && !self.has_blank_start() {
            return String::new();
        }
        let mut out = String::from(
            "Code only counts as mine if it differs from the course's starter code, interfaces and \
             reference solutions, even if I wrote it independently. This can't tell \
             whether a person or an assistant wrote it. ",
        );
        if !self.has_store() {
            return out + "My share of an exercise is measured in tokens.";
        }
        out += "`splitbrain verify` recalculates the total.\n\n| Module | Tokens | Mine | Share \
                |\n|---|--:|--:|--:|\n";
        let modules = self.module_shares().into_iter().map(|(name, it)| (format!("`{name}`"), it));
        let total = ("Total, with `main.rs`".into(), Share::in_store(&self.store, STORE));
        for (name, share) in modules.chain([total]) {
            let (all, own) = (count(share.all), count(share.own));
            _ = writeln!(out, "| {name} | {all} | {own} | {}% |", share.percent());
        }
        out
    }

    fn module_shares(&self) -> Vec<(&'static str, Share)> {
        let share = |name| (name, Share::in_store(&self.store, &format!("{STORE}/src/{name}")));
        ["log", "node", "server"].into_iter().map(share).filter(|(_, it)| it.all > 0).collect()
    }

    /// The number of simulated runs that the store or the exercises have passed.
    pub(super) fn runs(&self) -> u64 {
        survived_faults::simulated(&self.main()).0
    }

    /// The command that repeats everything, in a clone.
    pub(super) fn command(&self) -> &'static str {
        if self.has_real_servers() { "splitbrain verify --real ." } else { "splitbrain verify ." }
    }

    /// The claim whose run under overload is shown.
    pub(super) fn overload(&self) -> Option<(&'a Claim, &'static Folder)> {
        charts::OVERLOADS.iter().find_map(|name| self.all().find(|(_, it)| it.name == *name))
    }

    fn all(&self) -> impl Iterator<Item = (&'a Claim, &'static Folder)> + use<'a> {
        self.claims.exercises.iter().zip(self.folders.iter().copied())
    }

    /// The claims about the store or, without any, those about the exercises.
    fn main(&self) -> Vec<(&'a Claim, &'static Folder)> {
        if self.has_store() { self.store_claims() } else { self.exercise_claims() }
    }

    fn store_claims(&self) -> Vec<(&'a Claim, &'static Folder)> {
        self.all().filter(|(_, folder)| folder.kind.package == Package::Store).collect()
    }

    pub(super) fn exercise_claims(&self) -> Vec<(&'a Claim, &'static Folder)> {
        let shown = self.all().filter(|(_, folder)| self.shows(folder));
        shown.filter(|(_, folder)| folder.kind.package != Package::Store).collect()
    }

    /// A warm-up is only shown if the portfolio would otherwise be empty.
    pub(super) fn shows(&self, folder: &Folder) -> bool {
        !folder.is_warm_up() || self.claims.count() == 1 && self.database.is_none()
    }

    fn has_blank_start(&self) -> bool {
        self.exercise_claims().iter().any(|(_, folder)| self.is_blank_start(folder))
    }

    fn is_blank_start(&self, folder: &Folder) -> bool {
        self.lab.state.blank_starts.contains(folder.name)
    }

    pub(super) fn has_real_servers(&self) -> bool {
        self.folders.iter().any(|folder| !folder.kind.is_sandboxed)
            || !self.claims.analyses.is_empty()
            || !self.claims.extensions.is_empty()
            || !self.claims.shifts.is_empty()
    }

    fn steps_with(&self, stage: &Stage, medal: Medal) -> usize {
        let is_in = |folder: &Folder| stage.required().any(|step| step.name == folder.name);
        self.all().filter(|(claim, it)| is_in(it) && claim.medals.contains(&medal)).count()
    }

    fn is_done(&self, stage: &Stage) -> bool {
        self.steps_with(stage, Medal::Efficient) == stage.required().count()
    }

    pub(super) fn install(&self) -> String {
        super::install(self.lab.state.splitbrain_url.as_deref())
    }

    pub(super) fn stages(&self) -> String {
        let mut rows = String::new();
        for stage in project().stages.iter().filter(|it| self.steps_with(it, Medal::Correct) > 0) {
            let state = match (self.is_done(stage), self.steps_with(stage, Medal::Proven)) {
                (true, won) if won == stage.required().count() => {
                    "passed, including the long tests".into()
                }
                (true, _) => "passed the standard tests".into(),
                (false, _) => {
                    let done = self.steps_with(stage, Medal::Efficient);
                    format!(
                        "in progress: passed {done} of {} required steps",
                        stage.required().count()
                    )
                }
            };
            let whose = if self.lab.is_ours(stage) { "; **adopted from the course**" } else { "" };
            _ = writeln!(rows, "| {} | {} | {state}{whose} |", stage.title, stage.built);
        }
        if rows.is_empty() {
            return rows;
        }
        let has_note = self.design.iter().any(|section| !section.is_empty());
        let whose = if self.is_our_design { "The course's" } else { "My" };
        let note = format!(" {whose} [design note]({}) describes it.", design_notes::FILE);
        format!(
            "The project is built in stages, and its code is in [store/src](store/src).{}\n\n| Stage | Scope | Status |\n|---|---|---|\n{rows}",
            if has_note { &note } else { "" }
        )
    }

    fn faults(&self) -> String {
        let (main, mut out) = (self.main(), String::new());
        let (_, kinds) = survived_faults::simulated(&main);
        if !kinds.is_empty() {
            _ = writeln!(out, "- In simulation: {}.", kinds.join("; "));
        }
        for kind in [Kind::NODE, Kind::SERVICE, Kind::SERVER_STEP] {
            let place = kind.texts.environment;
            let steps = main.iter().filter(|(_, folder)| folder.kind.texts.environment == place);
            let kinds: Vec<&str> =
                steps.filter_map(|(_, it)| it.settings.survives.as_deref()).collect();
            if !kinds.is_empty() {
                _ = writeln!(out, "- {place}: {}.", kinds.join("; "));
            }
        }
        out
    }

    fn load(&self) -> String {
        let mut out = String::new();
        if !charts::throughputs(self.claims).is_empty() {
            _ = write!(
                out,
                "The simulated machines are deliberately slow, so compare ratios rather than \
                 absolute rates.\n\n![Throughput by machine count]({SCALING})\n\n"
            );
        }
        if let Some((claim, folder)) = self.overload() {
            let named = Reading::worst_of_each(&claim.readings);
            let missed: Vec<_> =
                named.iter().filter(|it| !it.holds()).map(|it| &it.limit.name).collect();
            let result = match missed.is_empty() {
                true => "maintains its goodput and recovers".into(),
                false => format!("does not yet meet the limits {}", listed(&missed)),
            };
            let what = if folder.kind.package == Package::Store { "store" } else { "gateway" };
            _ = write!(
                out,
                "Under a simulated overload, the {what} {result}. Latencies cover successful \
                 requests only.\n\n![Goodput and latency under overload]({OVERLOAD})\n"
            );
        }
        out
    }

    fn exercises(&self) -> String {
        let mut rows = String::new();
        for (claim, folder) in self.exercise_claims() {
            let medals: Vec<_> =
                claim.medals.iter().map(|it| folder.exercise.name_of(*it)).collect();
            let file = paths::main(&self.lab.root, folder);
            let mut language = paths::language(&self.lab.root, folder).name().to_owned();
            if self.is_blank_start(folder) {
                let share = Share::of(&self.lab.root, folder).percent();
                _ = write!(language, ", from a blank page (my share of the code: {share}%)");
            }
            _ = writeln!(
                rows,
                "| [{}]({}) | {}{} | {language} |",
                folder.built(),
                file.display(),
                medals.join(", "),
                if claim.is_of_real_time() { " (in real time)" } else { "" }
            );
        }
        if rows.is_empty() {
            rows
        } else {
            format!("| Exercise | Medals | Language |\n|---|---|---|\n{rows}")
        }
    }

    fn repeat(&self) -> String {
        let real = " With `--real`, programs that use real sockets are tested again, with access to your \
             files and the network.";
        let requirements = if self.claims.analyses.is_empty() {
            ""
        } else {
            "\n\nEach library analysis also needs Linux, its package manager (pip, npm or cargo), and the programs in its `system.toml`, such as Python and Redis."
        };
        let shifts = shifts::requirements(&self.claims.shifts);
        let database = self.database.iter().map(|it| format!("\n\n{}", it.how_to_verify()));
        let database = String::from_iter(database);
        format!(
            "In a clone of this repository, with splitbrain {}:\n\n{}This builds the code, repeats \
             each simulated run exactly, and compares the results with those in \
             [report.html](report.html).{} [CI](.github/workflows/verify.yml) does the same after \
             each push. To build with cargo, first run `splitbrain init .` to unpack the library.\
             {database}{shifts}{requirements}",
            text(&self.claims.version),
            code("sh", &(self.install() + self.command())),
            if self.has_real_servers() { real } else { "" }
        )
    }
}
