//! The list of CI jobs. docs/internals/tests.md describes what each one checks.

use anyhow::{Result, ensure};

use super::steps;
use crate::plan::Step;
use crate::tree::Tree;
use crate::{layouts, manual, protocols, scripts};

/// Returns a job's steps. The argument is what follows the slash in the job's name.
type Steps = for<'a> fn(&'a Tree, &str) -> Vec<Step<'a>>;

/// A set of checks that can run on its own in a fresh clone.
pub(super) struct Job {
    /// A word such as `lint`, or a group and one of its members, such as `node/raft`.
    pub(super) name: String,
    pub(super) is_core: bool,
    /// Whether it can run alongside other such jobs, because it shares no files with them.
    pub(super) is_parallel: bool,
    /// Space-separated path prefixes. Changing these files moves the job to the front of the queue.
    pub(super) paths: String,
    steps: Steps,
}

/// The jobs that always run.
const CORE: [(&str, Steps); 9] = [
    ("unit", steps::unit),
    ("lint", steps::lint),
    ("scripts", scripts::steps),
    ("nodes", steps::nodes),
    ("course", steps::course),
    ("levels", steps::levels),
    ("machines", steps::machines),
    ("smoke", steps::smoke),
    ("docs", steps::docs),
];

/// The queued jobs that do not belong to a group, with their paths.
const QUEUED: [(&str, Steps, &str); 38] = [
    (
        "stack",
        steps::stack,
        "crates/services/machine/ crates/services/stack crates/cli/tests/machines",
    ),
    (
        "raft",
        steps::raft,
        "crates/simulator/algorithms/src/raft nodes/raft/ crates/base/core/ crates/simulator/sim/",
    ),
    (
        "searches",
        steps::searches,
        "crates/checking/histories/ crates/base/core/ crates/simulator/explore/ \
         crates/checking/checkers/ crates/simulator/report/ crates/simulator/search/ \
         crates/simulator/sim/ \
         crates/splitbrain/ demos/histories/ docs/reference/traits.md",
    ),
    (
        "servers",
        steps::servers,
        "crates/servers/maelstrom/ crates/base/process/ crates/servers/proxy/ crates/simulator/queue/ crates/servers/serve/ \
         crates/topics/systems/ crates/cli/ demos/python/ demos/servers/ xtask/src/chaos",
    ),
    (
        "commands",
        steps::commands,
        "crates/build/builder/ crates/cli/ crates/teaching/sandbox/ crates/teaching/course/ crates/simulator/runner/",
    ),
    ("rules", steps::rules, "crates/teaching/rules/"),
    (
        "http-proxy",
        steps::http_proxy,
        "crates/teaching/gateway/ course/balancer/ course/overload/ crates/cli/tests/lab_proxy \
         crates/cli/src/serve crates/teaching/course/src/commands/serve/http_proxy",
    ),
    (
        "runtimes",
        steps::runtimes,
        "crates/services/machine/ crates/services/stack crates/cli/tests/machines",
    ),
    (
        "shop-lab",
        steps::shop_lab,
        "course/shop/ crates/teaching/course/ crates/cli/tests/machines/track",
    ),
    (
        "shift-lab",
        steps::shift_lab,
        "course/shift/ crates/teaching/course/src/commands/shift crates/services/stack-run/src/run/phases/live \
         crates/services/stack/src/commands/scenario crates/teaching/course/src/commands/portfolio/shifts \
         crates/cli/tests/machines/live crates/cli/tests/machines/shifts",
    ),
    (
        "database",
        steps::database,
        "course/database/ crates/teaching/course/src/commands/database crates/teaching/database-client/ \
         crates/cli/tests/machines/database",
    ),
    (
        "analysis",
        steps::analysis,
        "course/analysis/ crates/teaching/course/ crates/cli/tests/machines/analysis",
    ),
    (
        "analysis-starters",
        steps::analysis_starters,
        "course/analysis/ crates/teaching/course/src/commands/analysis crates/cli/tests/machines/analysis",
    ),
    (
        "guide",
        steps::guide,
        "guide/ xtask/src/guide xtask/src/listing tour/assets/nodes.js crates/viewer/web/stage/ \
         crates/viewer/tests/web/case-rows.js",
    ),
    (
        "web",
        steps::web,
        "crates/viewer/ guide/listings/automerge/ guide/src/contracts.md tour/ xtask/src/web",
    ),
    ("site", steps::site, "tour/ crates/viewer/tests/web/ crates/simulator/sim/ xtask/src/site"),
    ("tour", steps::tour, "tour/ crates/viewer/tests/web/ xtask/src/tour"),
    (
        "demos",
        steps::demos,
        "demos/ docs/reference/bugs-found.md tools/benches/scaling/ xtask/src/projects",
    ),
    (
        "clusters",
        steps::clusters,
        "demos/clusters/ crates/services/stack crates/teaching/course/src/commands/init/demos xtask/src/clusters",
    ),
    ("rustdoc", steps::rustdoc, "crates/ xtask/"),
    ("learner", steps::learner, "crates/cli/"),
    (
        "libraries",
        steps::libraries,
        "demos/libraries/ crates/topics/bitcoin/ crates/splitbrain/src/own/ crates/simulator/libc-shim/ xtask/src/libraries",
    ),
    ("macos", steps::macos, "crates/ xtask/src/macos"),
    ("package", steps::package, "crates/ Cargo.toml xtask/src/package"),
    ("dist", steps::dist, "action.yml tools/action/ crates/viewer/src/tour xtask/src/dist"),
    ("fuzz", steps::fuzz, "tools/fuzz/ Cargo.lock xtask/src/fuzz"),
    ("stored", steps::stored, "crates/ course/ nodes/ tools/stored/"),
    (
        "snippets",
        steps::snippets,
        "crates/ course/ docs/ guide/src/ tools/snippets/ xtask/src/snippets",
    ),
    (
        "compose",
        steps::compose,
        "crates/services/images/ crates/services/machine/ crates/services/stack tools/docker/ \
         crates/cli/src/own_container crates/cli/tests/machines/compose",
    ),
    (
        "containers",
        steps::containers,
        "crates/services/images/ crates/services/machine/ crates/services/stack demos/compose/ crates/cli/tests/machines/containers",
    ),
    (
        "python-lines",
        steps::python_lines,
        "crates/services/machine/src/supervisor/channel crates/services/stack-run/src/backend/hooks \
         crates/cli/tests/machines/python_lines",
    ),
    ("rust-lines", steps::rust_lines, "crates/services/machine/src/supervisor/tracee/native"),
    ("trials", steps::trials, "crates/services/stack crates/cli/tests/machines/trials"),
    (
        "suites",
        steps::suites,
        "crates/services/stack-lists/ crates/services/stack-init/ crates/cli/tests/machines/suites",
    ),
    (
        "gift-cards",
        steps::gift_cards,
        "demos/gift-cards/ docs/test/rust-service.md crates/services/stack-lists/ crates/services/stack-init/src/client/visit",
    ),
    ("suggestions", steps::suggestions, "demos/shop/express/ crates/services/stack/src/suggest"),
    ("timelines", steps::timelines, "crates/simulator/report/ crates/base/term/ tools/trials/"),
    ("openraft", steps::openraft, "demos/libraries/ xtask/src/libraries"),
];

/// Groups with a job for each file that matches a pattern, followed by the job's paths.
const GROUPS: [(&str, Steps, &str, &str); 11] = [
    (
        "node",
        steps::node,
        "nodes/*/node.toml",
        "nodes/*/ course/*/ crates/simulator/algorithms/src/* demos/scenarios/ tools/trials/",
    ),
    ("exercise", steps::exercise, "course/*/exercise.toml", "course/*/"),
    ("store", steps::store, "course/store/steps/store-*.toml", "course/store/"),
    ("shop", steps::shop, "course/shop/*/exercise.toml", "course/shop/*/ course/shop/given/"),
    (
        "shift",
        steps::shift,
        "course/shift/causes/*/fix.patch",
        "course/shift/causes/*/ course/shift/service/ course/shift/test/ \
         course/shift/previous.patch course/shift/search.toml course/shift/system.toml",
    ),
    (
        "rust-shift",
        steps::rust_shift,
        "course/shift/causes/*/cause.toml",
        "course/shift/causes/*/ course/shift/rust/ course/shift/test/ \
         course/shift/variations.toml course/shift/search.toml course/shift/system.toml",
    ),
    ("express", steps::express, "demos/shop/express/bugs/*.patch", SHOP_PATHS),
    ("axum", steps::axum, "demos/shop/axum/bugs/*.patch", SHOP_PATHS),
    (
        "planted",
        steps::planted,
        "demos/planted/*/case.toml",
        "demos/planted/ demos/releases/shared/",
    ),
    (
        "releases",
        steps::release,
        "demos/releases/*/case.toml",
        "demos/releases/*/ demos/releases/shared/",
    ),
    (
        "projects",
        steps::project,
        "demos/projects/*/project.toml",
        "demos/projects/*/ demos/projects/shared/",
    ),
];

const PARALLEL_GROUPS: [&str; 5] = ["node", "page", "planted", "projects", "releases"];
/// The groups that check that known bugs are found, and the code that finds them.
const KNOWN_BUG_GROUPS: [&str; 5] = ["axum", "express", "planted", "projects", "releases"];
const BUG_FINDER_PATHS: &str = "crates/services/machine/ crates/services/stack";
const SHOP_PATHS: &str = "demos/shop/ guide/listings/ crates/cli/tests/machines/shops";
const LISTING_PATHS: &str = "guide/listings/ guide/recordings/ demos/shop/ \
                             guide/src/idempotent-endpoint.md guide/src/queues.md";
const MILESTONE_PATHS: &str = "course/database/ crates/teaching/database-client/ \
                               crates/services/machine/src/supervisor/fs/disk";
const PROTOCOL_PATHS: &str = "demos/protocols/ crates/services/stack-model/src/protocol \
                              crates/services/stack-model/src/config/presets xtask/src/protocols";
const LAYOUT_PATHS: &str =
    "crates/build/builder/ crates/build/node-deps/ crates/build/sources/ xtask/src/layouts";
const AARCH64_PATHS: &str = "tools/aarch64/ crates/services/machine/src/supervisor/arch";
/// Functions in tools/aarch64/tests.sh. The shortest is first, because it also waits for the build.
const AARCH64_TESTS: [&str; 4] = ["timer", "runtimes", "machines", "wallet"];
const DOCKER_PATHS: &str = "tools/docker/ tools/image/ crates/cli/src/own_container";

/// Lists every job, starting with the core.
pub(super) fn all(tree: &Tree) -> Result<Vec<Job>> {
    let core = CORE.map(|(name, steps)| Job { is_core: true, ..Job::new(name, steps, "") });
    let mut jobs = Vec::from(core);
    jobs.extend(QUEUED.map(|(name, steps, paths)| Job::new(name, steps, paths)));
    let mut add = |group: &str, steps, members: Vec<&str>, paths: &str| {
        ensure!(!members.is_empty(), "the group `{group}` has no jobs");
        jobs.extend(members.iter().map(|member| Job {
            is_parallel: PARALLEL_GROUPS.contains(&group),
            ..Job::new(&format!("{group}/{member}"), steps, &paths.replace('*', member))
        }));
        Ok(())
    };
    for (group, steps, pattern, paths) in GROUPS {
        let mut members = Vec::from_iter(matching(tree, pattern).filter(|it| !it.contains('/')));
        // A demo shop is also tested without any planted bug.
        members.extend(pattern.ends_with("bugs/*.patch").then_some("correct"));
        let finder = if KNOWN_BUG_GROUPS.contains(&group) { BUG_FINDER_PATHS } else { "" };
        add(group, steps, members, &format!("{paths} {finder}"))?;
    }
    let has_script = |page: &&str| manual::script_of(tree, &format!("docs/{page}.md")).is_some();
    let has_examples = |page: &&str| {
        tree.text(&format!("docs/{page}.md")).is_ok_and(|it| it.contains("```console"))
    };
    let (scripted, others): (Vec<_>, Vec<_>) = matching(tree, "docs/*.md").partition(has_script);
    add("page", steps::page, scripted, "docs/*.md tools/manual/*.sh tools/manual/run.sh")?;
    add("page", steps::page, others.into_iter().filter(has_examples).collect(), "docs/*.md")?;
    let briefs = matching(tree, "course/database/briefs/*.md");
    let milestones = briefs.filter_map(|brief| Some(brief.split_once('-')?.1));
    add("milestone", steps::milestone, milestones.collect(), MILESTONE_PATHS)?;
    add("protocols", steps::protocol, protocols::names(), PROTOCOL_PATHS)?;
    add("listings", steps::listings, vec!["javascript", "rust"], LISTING_PATHS)?;
    add("layouts", layouts::steps, layouts::NAMES.into(), LAYOUT_PATHS)?;
    add("aarch64", steps::aarch64, AARCH64_TESTS.into(), AARCH64_PATHS)?;
    add("docker", steps::docker, vec!["cases", "wallet"], DOCKER_PATHS)?;
    Ok(jobs)
}

impl Job {
    pub(super) fn new(name: &str, steps: Steps, paths: &str) -> Self {
        Self { name: name.into(), is_core: false, is_parallel: false, paths: paths.into(), steps }
    }

    /// Its group, or its name if it has none.
    pub(super) fn group(&self) -> &str {
        self.name.split_once('/').map_or(&self.name, |(group, _)| group)
    }

    /// Whether it only runs when it is named. `projects` reproduces findings in other people's
    /// packages, while `planted` and `releases` guard our own detection. `docker` emulates a whole
    /// computer, while `compose` compares the simulator with its stored results.
    pub(super) fn is_for_releases(&self) -> bool {
        matches!(self.group(), "docker" | "projects")
    }

    /// Whether a name on the command line refers to this job.
    pub(super) fn matches(&self, name: &str) -> bool {
        name == self.name || name == self.group() || name == "core" && self.is_core
    }

    /// Whether a file is among its paths. As in Cargo, `-` also matches `_` in a module's name.
    pub(super) fn owns(&self, file: &str) -> bool {
        let is_in =
            |path: &str| file.starts_with(path) || file.starts_with(&path.replace('-', "_"));
        self.is_core || self.paths.split_whitespace().any(is_in)
    }

    pub(super) fn steps<'a>(&self, tree: &'a Tree) -> Result<Vec<Step<'a>>> {
        let steps = (self.steps)(tree, self.name.split_once('/').map_or("", |(_, member)| member));
        ensure!(!steps.is_empty(), "the job `{}` has no steps", self.name);
        Ok(steps)
    }
}

/// What `*` stands for in each file that matches a pattern.
fn matching<'a>(tree: &'a Tree, pattern: &'a str) -> impl Iterator<Item = &'a str> {
    let (prefix, suffix) = pattern.split_once('*').expect("the pattern has a wildcard");
    tree.files.iter().filter_map(move |file| file.strip_prefix(prefix)?.strip_suffix(suffix))
}
