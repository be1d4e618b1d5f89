//! The text about the database, for an engineer who has two minutes.

use std::fmt::Write as _;

use splitbrain_term::text::{count, listed, plural};

use super::crates::Dependency;
use super::saved::Saved;
use super::{CLUSTER, DISK, Showcase, bugs};
use crate::commands::database::{BENCHMARK_FILE, Benchmark, Row, milestones};
use crate::commands::portfolio::markdown::{self, code, inline_code, text};
use crate::commands::portfolio::{assistants, install};

/// What the database is once it has passed each milestone.
const RESULTS: [(&str, &str); 6] = [
    ("redis-cli", "a key-value server that speaks Redis's protocol"),
    ("kill", "a key-value database that survives kill -9"),
    ("power-cut", "a key-value database that survives power cuts"),
    ("three-servers", "a replicated database that survives the loss of a server"),
    ("partitions", "a replicated database that stays linearizable through partitions"),
    ("limits", "a replicated database that survives power cuts, partitions and overload"),
];

/// A job, the milestone that first needs it, and the crate behind a dependency that does it.
type Job = (&'static str, &'static str, fn(&Dependency) -> Option<&str>);

const JOBS: [Job; 2] = [
    ("Consensus", CLUSTER, |dependency| dependency.consensus.as_deref()),
    ("Storage", DISK, |dependency| dependency.storage.as_deref()),
];

impl Showcase {
    /// The title, as plain text.
    pub(crate) fn title(&self) -> String {
        let result = RESULTS.iter().rev().find(|(milestone, _)| self.claim.has(milestone));
        format!("{}: {}", self.claim.name, result.map_or("a database", |(_, result)| result))
    }

    /// What a reader sees before scrolling, below the title.
    pub(crate) fn summary(&self) -> String {
        let mut out = String::new();
        out.extend(self.design.introduction.iter().map(|words| format!("{words}\n\n")));

        let passed = &self.claim.milestones;
        let runs = passed.iter().map(|milestone| milestone.runs).fold(0, u64::saturating_add);
        let faults = passed.iter().map(|milestone| milestone.faults).fold(0, u64::saturating_add);
        _ = writeln!(
            out,
            "- **Tested:** it passes [{} of {} milestones](#test-results), in {} with {}.",
            passed.len(),
            milestones().len(),
            plural(runs, "simulated run"),
            plural(faults, "injected fault")
        );
        out.extend(self.speed());

        let place = match &self.claim.url {
            Some(url) if !self.is_at_home => format!(", in [its own repository]({url})"),
            _ => String::new(),
        };
        _ = writeln!(out, "- **Code:** {} of Rust{place}.", plural(self.lines, "line"));

        out.extend(JOBS.iter().filter_map(|job| self.credit(job)));
        out + "\n"
    }

    /// The design, the worst bug, the figures and the crates.
    pub(crate) fn sections(&self) -> String {
        let sections = [
            ("How it works", self.design.rest.clone()),
            ("The worst bug I fixed", bugs::markdown(&self.bugs)),
            ("Test results", self.milestones()),
            ("Benchmark", self.benchmark.iter().map(|it| self.comparison(it)).collect()),
            ("Dependencies", self.dependencies()),
        ];
        markdown::sections(sections.into_iter())
    }

    /// Invites the reader to test the author on their own code.
    pub(crate) fn interview(&self) -> String {
        format!(
            "Pick any number `N`, and don't tell me until we start. In {}, I run `splitbrain watch \
             interview --seed N`, which turns it into a fault scenario that I haven't seen. I \
             predict what my database will do, run it, and explain the result in my own code.\n\n",
            self.repository()
        )
    }

    /// Says how to check the claims from elsewhere.
    pub(crate) fn how_to_verify(&self) -> String {
        format!(
            "That doesn't check the database. To repeat its milestones, run `splitbrain verify \
             --real .` in a clone of {}.",
            self.repository()
        )
    }

    /// The whole portfolio in the database's own repository.
    pub(super) fn readme(&self, author: Option<&str>, saved: &Saved) -> String {
        let mut out = format!("# {}\n\n", text(&self.title()));
        out.extend(author.map(|author| format!("By **{}**\n\n", text(author))));
        out += &self.summary();
        _ = write!(
            out,
            "{}\n\nTo check this work, [interview me on this code](#interview-me), or [repeat the \
             tests](#reproduce-the-results).\n\n",
            assistants(saved.assistants.as_deref())
        );

        let commands = install(saved.splitbrain_url.as_deref()) + "splitbrain verify --real .";
        let repeat = format!(
            "In a clone of this repository, on Linux, with splitbrain {}:\n\n{}This builds the \
             code without a sandbox, and repeats the milestones above. It doesn't check the text, \
             the bug or the benchmark.",
            text(&self.claim.splitbrain),
            code("sh", &commands)
        );

        let last = [("Interview me", self.interview()), ("Reproduce the results", repeat)];
        out + &self.sections() + &markdown::sections(last.into_iter())
    }

    fn repository(&self) -> String {
        match &self.claim.url {
            _ if self.is_at_home => "this repository".into(),
            Some(url) => format!("[the database's repository]({url})"),
            None => "the database's repository".into(),
        }
    }

    /// The summary's line about the largest cluster in the benchmark.
    fn speed(&self) -> Option<String> {
        let rows = &self.benchmark.as_ref()?.rows;
        let own = rows.iter().rfind(|row| row.peer.is_none())?;
        let peer = rows.iter().find(|row| row.peer.is_some() && row.servers == own.servers);

        let writes = |row: &Row| count(row.figures.write.per_second);
        let beside = peer.map(|row| format!(", against {} for {}", writes(row), row.name("")));
        Some(format!(
            "- **Speed:** [{} synced writes per second](#benchmark) on {}{}.\n",
            writes(own),
            plural(own.servers as u64, "server"),
            text(&beside.unwrap_or_default())
        ))
    }

    /// The summary's line about who does a job, if the database needs it yet.
    fn credit(&self, (job, milestone, done_by): &Job) -> Option<String> {
        let direct = &self.crates.direct;
        let providers = Vec::from_iter(direct.iter().filter_map(|dependency| {
            let (name, provider) = (&dependency.name, done_by(dependency)?);
            let through = (provider != name).then(|| format!(" (through {})", inline_code(name)));
            Some(inline_code(provider) + &through.unwrap_or_default())
        }));

        let is_explained = |it: &Dependency| JOBS.iter().any(|(.., does)| does(it).is_some());
        let unknown = direct.iter().filter(|it| !it.is_classified && !is_explained(it));
        let unknown = Vec::from_iter(unknown.map(|dependency| inline_code(&dependency.name)));

        let credit = if !providers.is_empty() {
            format!("built on {}", listed(&providers))
        } else if !self.claim.has(milestone) {
            return None;
        } else if unknown.is_empty() {
            "my own code, as no [dependency](#dependencies) provides it".into()
        } else {
            format!(
                "no [dependency](#dependencies) says that it provides this, but splitbrain \
                 couldn't classify {}",
                listed(&unknown)
            )
        };
        Some(format!("- **{job}:** {credit}.\n"))
    }

    fn milestones(&self) -> String {
        let mut out = String::from(
            "splitbrain, a distributed systems course, specifies a command line and five Redis \
             commands. It runs the executable on simulated machines, injects faults, and checks \
             that the responses are linearizable.\n\n| Milestone | Runs | Faults |\n|---|--:|--:|\n",
        );

        for milestone in milestones() {
            let passed = self.claim.milestones.iter().find(|it| it.name == milestone.name);
            let (number, title) = (milestone.number, text(&milestone.title));

            _ = match passed {
                Some(it) => {
                    writeln!(
                        out,
                        "| {number}. {title} | {} | {} |",
                        count(it.runs),
                        count(it.faults)
                    )
                }
                None => writeln!(out, "| {number}. {title} | not passed yet | |"),
            };
        }
        out
    }

    /// One table for each number of servers, with a column for each system.
    fn comparison(&self, benchmark: &Benchmark) -> String {
        const FIGURES: [&str; 5] = [
            "Writes per second",
            "Reads per second",
            "Write latency, p50 / p99",
            "Read latency, p50 / p99",
            "Failover",
        ];
        let (name, mut out) = (&self.claim.name, String::new());

        for rows in benchmark.rows.chunk_by(|one, next| one.servers == next.servers) {
            let line = |label: &str, cell: &dyn Fn(&Row) -> String| {
                let cells = rows.iter().map(|row| format!(" {} |", text(&cell(row))));
                format!("| {label} |{}\n", String::from_iter(cells))
            };

            out += &line(&plural(rows[0].servers as u64, "server"), &|row| row.name(name));
            out += &line("---", &|_| "--:".into());
            for (index, figure) in FIGURES.iter().enumerate() {
                if !rows[0].cells()[index].is_empty() {
                    out += &line(figure, &|row| row.cells()[index].clone());
                }
            }
            out += "\n";
        }

        for row in benchmark.rows.iter().filter(|row| row.figures.failed_requests > 0) {
            _ = write!(out, "{}\n\n", text(&row.failures(name)));
        }

        // One line of text has a length limit.
        let method = Vec::from_iter(benchmark.method.split_inclusive(". ").map(text)).concat();
        let file = self.is_at_home.then(|| format!(" See [the raw results]({BENCHMARK_FILE})."));
        format!(
            "{out}I measured this with `splitbrain check benchmark` on {}. {method} The other \
             systems have far more features, and this is one short run.{}",
            text(&benchmark.machine),
            file.unwrap_or_default()
        )
    }

    fn dependencies(&self) -> String {
        let limits = "Lines of code include tests, but no comments or blank lines. splitbrain \
                      can't tell who wrote them.";
        if self.crates.direct.is_empty() {
            return format!("The database only uses Rust's standard library. {limits}");
        }

        let mut out = String::from("These are all of the direct dependencies:\n\n");
        for Dependency { name, version, description, .. } in &self.crates.direct {
            let about = if description.is_empty() { "No description" } else { description };
            _ = writeln!(out, "- {} {}: {}", inline_code(name), text(version), text(about));
        }

        format!(
            "{out}\nsplitbrain looks for consensus and storage in the names, keywords, categories \
             and descriptions of these crates and of all that they use. {limits}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{benchmark, claim};
    use super::super::{Crates, Design};
    use super::*;

    fn showcase(milestones: usize, direct: Vec<Dependency>) -> Showcase {
        let mut crates = Crates::default();
        crates.direct = direct;

        Showcase {
            claim: claim(milestones),
            design: Design::default(),
            bugs: Vec::new(),
            crates,
            lines: 1_200,
            benchmark: Some(benchmark()),
            is_at_home: true,
            advice: String::new(),
        }
    }

    #[test]
    fn the_title_says_what_has_passed() {
        let names = milestones().iter().map(|milestone| milestone.name.as_str());
        assert!(names.eq(RESULTS.map(|(name, _)| name)));

        let title = showcase(3, Vec::new()).title();
        assert_eq!(title, "my_db: a key-value database that survives power cuts");
    }

    #[test]
    fn a_job_is_only_the_learners_if_every_dependency_is_accounted_for() {
        let named = |name: &str| Dependency { name: name.into(), ..Dependency::default() };
        let tokio = || Dependency { is_classified: true, ..named("tokio") };
        let wrapper = Dependency { storage: Some("redb".into()), ..named("wrapper") };

        let summary = showcase(4, vec![tokio(), wrapper]).summary();
        assert!(summary.contains("**Consensus:** my own code"), "{summary}");
        assert!(summary.contains("**Storage:** built on `redb` (through `wrapper`)"), "{summary}");

        let summary = showcase(4, vec![tokio(), named("mystery")]).summary();
        assert!(summary.contains("classify `mystery`") && !summary.contains("my own"), "{summary}");
        assert!(!showcase(3, vec![tokio()]).summary().contains("Consensus"));
    }

    #[test]
    fn other_peoples_text_stays_text() {
        let description = "<img src=x> [a](javascript:x)".into();
        let dependency = Dependency { name: "a".into(), description, ..Dependency::default() };
        let readme = showcase(4, vec![dependency]).readme(Some("<b>Sam"), &Saved::default());
        let page = markdown::html(&readme, ".".as_ref());

        for part in ["&lt;b&gt;Sam", "&lt;img src=x&gt; [a]", "&lt;m&gt;", ">Redis 7|0</th>"] {
            assert!(page.contains(part), "{part}:\n{page}");
        }
        assert!(page.contains(">0.85 / 2.3 ms</td>") && page.contains(">412 ms</td>"), "{page}");
    }
}
