//! A node as the commands see it: without its type, and with the way in which people start it.

use std::io;
use std::sync::atomic::AtomicBool;

use splitbrain_checkers::Judge;
use splitbrain_core::Node;
use splitbrain_explore::{Case, Shareable};
use splitbrain_search::Session;
use splitbrain_sim::Subject;

use crate::clusters::Clusters;
use crate::error::{Context, Result, bail};
use crate::model::{Code, case};
use crate::settings::{Settings, described};

/// A node, ready for the commands.
#[expect(missing_debug_implementations, reason = "`dyn Subject` has no `Debug`")]
pub struct Program {
    /// The node for the simulator, if the program has it in this form.
    pub subject: Option<Box<dyn Subject>>,
    /// The node for the explorer, if the program has it in this form.
    pub case: Option<Box<dyn Case>>,
    /// Whether the explorer's cluster is large enough to show every planted bug of the node.
    pub is_complete: bool,
    /// The clusters that are run unless an option says otherwise.
    pub clusters: Clusters,
    /// How people type the commands.
    pub typed: Typed,
    /// The fingerprint of splitbrain's sources, if the node is among them. Campaigns add results
    /// only if they come from the same code.
    pub sources: Option<String>,
    /// Makes the flag that ends a long command early, with its verdict so far.
    pub stop: Stop,
}

/// Makes a flag that the user can set, such as by Ctrl-C.
pub type Stop = fn() -> io::Result<&'static AtomicBool>;

/// The words around the name of a command, for the commands that a screen suggests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Typed {
    program: String,
    node: Option<String>,
}

/// A built-in node with the settings of its `node.toml`, as JSON.
///
/// # Errors
/// When the settings are wrong.
pub fn built_in<N: Shareable + Node<Api: Judge>>(
    name: &str,
    settings: &str,
    code: &Code<N>,
) -> Result<Program> {
    let typed = match std::env::args_os().next() {
        // `splitbrain build` has made this program, and somebody has started it by hand.
        Some(program) if program != "splitbrain" => Typed::alone(program.to_string_lossy()),
        _ => Typed::built_in(name),
    };
    let program = Settings::from_json(settings).and_then(|it| Program::of(name, &it, code, typed));
    let program = program.and_then(|program| {
        let (subject, clusters) = described::<N>(name, settings)?;
        Ok(Program { subject: Some(Box::new(subject)), clusters, ..program })
    });
    program.context(format_args!("the description of {name}"))
}

impl Program {
    /// A program without a node, which nothing ends early.
    pub fn new(typed: Typed) -> Self {
        static NEVER: AtomicBool = AtomicBool::new(false);
        Self {
            subject: None,
            case: None,
            is_complete: false,
            clusters: Clusters::default(),
            typed,
            sources: None,
            stop: || Ok(&NEVER),
        }
    }

    /// The node `N`, for the simulator and the explorer.
    ///
    /// # Errors
    /// When the settings have a request that the workload lacks.
    pub fn of<N: Shareable + Node<Api: Judge>>(
        name: &str,
        settings: &Settings,
        code: &Code<N>,
        typed: Typed,
    ) -> Result<Self> {
        let promises = (&*settings.promises, settings.is_final);
        Ok(Self {
            subject: Some(Box::new(settings.subject::<N>(name))),
            case: Some(case(name, &settings.explore, promises, code, N::start)?),
            is_complete: settings.explore.complete,
            clusters: settings.clusters(),
            ..Self::new(typed)
        })
    }

    pub(crate) fn subject(&self) -> Result<&dyn Subject> {
        self.subject.as_deref().ok_or_else(|| "this program cannot simulate its node".into())
    }

    pub(crate) fn case(&self) -> Result<&dyn Case> {
        let Some(case) = &self.case else {
            bail!(
                "this program does not support exploring; call Test::<YourNode>::new().main() in \
                 main"
            );
        };
        Ok(&**case)
    }

    /// A session on this terminal, which suggests the commands of this program.
    pub(crate) fn session(&self, json: bool) -> Session {
        Session { replay: format!("{} {{}}", self.typed.command("replay")), ..Session::here(json) }
    }
}

impl Typed {
    /// A built-in node: `splitbrain sim raft`.
    pub fn built_in(node: &str) -> Self {
        Self { program: "splitbrain".into(), node: Some(node.into()) }
    }

    /// A program with a single node: `cargo run -- sim`.
    pub fn alone(program: impl Into<String>) -> Self {
        Self { program: program.into(), node: None }
    }

    pub(crate) fn program(&self) -> &str {
        &self.program
    }

    /// A command that needs no node.
    pub(crate) fn command(&self, name: &str) -> String {
        format!("{} {name}", self.program)
    }

    /// A command for the node.
    pub(crate) fn with_node(&self, name: &str) -> String {
        self.node.iter().fold(self.command(name), |command, node| format!("{command} {node}"))
    }
}

/// Checks that a node has the workload that the user expects, if they expect one.
pub(crate) fn expect_workload(node: &str, workload: &str, expected: Option<&str>) -> Result<()> {
    if expected.is_some_and(|expected| expected != workload) {
        bail!("{node} implements the workload {workload}");
    }
    Ok(())
}
