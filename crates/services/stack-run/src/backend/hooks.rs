//! The scripts that an observed run loads into the user's Python and Node.js programs.
//!
//! They talk to the machine's supervisor: see `supervisor/channel.rs` in the machine crate.

mod image_code;
mod own_code;
mod terminal;

pub(crate) use own_code::OwnCode;
use splitbrain_machine::hooks::{DIRECTORY, Hooks};
pub(crate) use terminal::Terminal;

use splitbrain_stack_model::config::{Program, Role};

macro_rules! embed {
    ($($name:literal,)*) => { &[$(($name, include_str!(concat!("hooks/", $name)))),*] };
}

const FILES: &[(&str, &str)] = embed![
    "node/channel.cjs",
    "node/drivers.cjs",
    "node/functions.cjs",
    "node/hook.cjs",
    "node/http.cjs",
    "node/inspector.cjs",
    "node/node-redis.cjs",
    "node/origin.cjs",
    "node/packages.cjs",
    "node/patch.cjs",
    "node/postgres-js.cjs",
    "node/prompt.cjs",
    "node/sockets.cjs",
    "node/sources.cjs",
    "node/stack.cjs",
    "node/waiting.cjs",
    "python/sitecustomize.py",
    "python/_splitbrain/__init__.py",
    "python/_splitbrain/adapters.py",
    "python/_splitbrain/callers.py",
    "python/_splitbrain/channel.py",
    "python/_splitbrain/debugger.py",
    "python/_splitbrain/signals.py",
    "python/_splitbrain/waiting.py",
];

/// Why a run has hooks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    SourceLines,
    /// Breakpoints also stop at the user's terminal.
    Debugging,
}

/// Adds the hooks to a program's environment, if it is one of the user's services or clients.
pub(crate) fn install(
    program: &Program,
    purpose: Purpose,
    variables: &mut Vec<(String, String)>,
) -> Option<Hooks> {
    if !(program.is_service() || program.role == Role::Client && program.builtin.is_none()) {
        return None;
    }
    let own = |name| variables.iter().rfind(|it| it.0 == name).map(|it| it.1.clone());
    let join = |parts: [Option<String>; 2], separator| {
        Vec::from_iter(parts.into_iter().flatten().filter(|it| !it.is_empty())).join(separator)
    };
    // Machines inherit `PYTHONPATH`, but not `NODE_OPTIONS`.
    let inherited = std::env::var("PYTHONPATH").ok().filter(|_| program.container.is_none());
    let python = own("PYTHONPATH").or(inherited);
    let python = join([Some(format!("{DIRECTORY}/python")), python], ":");
    let node =
        join([own("NODE_OPTIONS"), Some(format!("--require {DIRECTORY}/node/hook.cjs"))], " ");
    variables.extend([("PYTHONPATH".into(), python), ("NODE_OPTIONS".into(), node)]);
    variables.extend(program.container.as_ref().map(|_| ("SPLITBRAIN_IMAGE".into(), "1".into())));
    let has_terminal = purpose == Purpose::Debugging;
    variables.extend(has_terminal.then(|| ("SPLITBRAIN_DEBUG".into(), "1".into())));
    let files = FILES.iter().map(|&(name, text)| (name.into(), text.into())).collect();
    Some(Hooks { files, has_terminal })
}
