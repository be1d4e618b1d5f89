//! Reads the stacks of Python programs.
//!
//! The hook registers `faulthandler` for a signal, so the interpreter prints a thread's stack by
//! itself. That works inside C drivers, needs no GIL, and depends on no memory layout.
//!
//! Only the inner part of a stack explains a call. Beyond an event loop or a server's dispatcher
//! lies the line that started the program, or a middleware that merely passed the request on.

use std::collections::BTreeMap;
use std::path::Path;

use nix::sys::signal::Signal;

use crate::hooks::{DIRECTORY, StackFrame, Waiting};

pub(super) const DUMP_STACK: Signal = Signal::SIGSTKFLT;
pub(super) const LIST_TASKS: Signal = Signal::SIGPWR;

/// Tasks can start each other without end.
const FRAMES_MAX: usize = 300;

/// A part of a path, and the start of a function's name.
type Pattern = (&'static str, &'static str);

/// The functions that pass a request to the application.
const SERVERS: &[Pattern] = &[
    ("/aiohttp/web_", "_handle"),
    ("/aiohttp/web_middlewares.py", "impl"),
    // Starlette runs synchronous endpoints in these threads.
    ("/anyio/_backends/_asyncio.py", "run"),
    ("/django/core/handlers/base.py", ""),
    ("/django/core/handlers/exception.py", "inner"),
    ("/flask/app.py", "wsgi_app"),
    ("/gevent/pywsgi.py", "run_application"),
    ("/grpc/_server.py", "_call_behavior"),
    ("/gunicorn/workers/", "handle_request"),
    ("/socketserver.py", "finish_request"),
    ("/starlette/middleware/", ""),
    ("/starlette/routing.py", "handle"),
    ("/tornado/web.py", "_execute"),
    ("/uvicorn/protocols/", "run_asgi"),
    ("/waitress/task.py", "execute"),
];

/// The other functions that run code which their callers did not ask for.
const DISPATCHERS: &[Pattern] = &[
    (DIRECTORY, "run_loop"),
    ("", "__del__"),
    ("/asgiref/current_thread_executor.py", "run"),
    ("/asyncio/base_events.py", "run_forever"),
    ("/asyncio/events.py", "_run"),
    ("/asyncio/runners.py", "run"),
    ("/asyncore.py", "loop"),
    ("/celery/worker/worker.py", "start"),
    ("/concurrent/futures/_base.py", "_invoke_callbacks"),
    ("/curio/kernel.py", ""),
    ("/django/core/management/__init__.py", "execute_from_command_line"),
    ("/gevent/baseserver.py", "serve_forever"),
    ("/gunicorn/arbiter.py", ""),
    ("/multiprocessing/process.py", "_bootstrap"),
    ("/socketserver.py", "serve_forever"),
    ("/trio/_core/_run.py", "run"),
    ("/twisted/internet/base.py", "mainLoop"),
    ("/twisted/internet/defer.py", "_runCallbacks"),
    ("/waitress/server.py", "run"),
    ("/weakref.py", "__call__"),
    // The garbage collector calls this, at whichever line happens to be running.
    ("/sqlalchemy/pool/base.py", "<lambda>"),
];

#[derive(Default)]
pub(super) struct Python {
    /// The code that has handed work to a task or thread, by the marker in that one's stack.
    callers: BTreeMap<String, Vec<StackFrame>>,
}

impl Python {
    pub(super) fn add_callers(&mut self, marker: String, frames: Vec<StackFrame>) {
        self.callers.insert(marker, self.interpret(frames).frames);
    }

    /// Keeps the frames that explain what a thread or task is doing.
    pub(super) fn interpret(&self, stack: Vec<StackFrame>) -> Waiting {
        let is_request = stack.iter().any(|frame| is_one_of(SERVERS, frame));
        let mut frames = Vec::new();
        for frame in stack {
            if let Some(callers) = self.callers.get(&frame.function) {
                frames.extend_from_slice(callers);
                break;
            }
            if is_one_of(SERVERS, &frame) || is_one_of(DISPATCHERS, &frame) {
                break;
            }
            // A compiled template has the template's path, but not its line numbers.
            if Path::new(&frame.file).extension().is_none_or(|it| it == "py" || it == "wsgi") {
                frames.push(frame);
            }
        }
        frames.truncate(FRAMES_MAX);
        Waiting { is_request, frames }
    }
}

fn is_one_of(patterns: &[Pattern], frame: &StackFrame) -> bool {
    patterns
        .iter()
        .any(|(file, name)| frame.function.starts_with(name) && frame.file.contains(file))
}

/// Parses the output of `faulthandler`. An unknown line number becomes 0.
pub(super) fn parse(dump: &str) -> Vec<StackFrame> {
    let frame = |text: &str| {
        let (file, rest) = text.strip_prefix("  File \"")?.rsplit_once("\", line ")?;
        let (line, function) = rest.split_once(" in ")?;
        let line = line.parse().unwrap_or(0);
        Some(StackFrame { file: unescape(file), line, function: unescape(function) })
    };
    dump.lines().filter_map(frame).collect()
}

fn unescape(text: &str) -> String {
    let decode = |part: &str| {
        let end = 1 + (2 << "xuU".find(part.chars().next()?)?);
        let character = char::from_u32(u32::from_str_radix(part.get(1..end)?, 16).ok()?)?;
        Some(format!("{character}{}", &part[end..]))
    };
    let mut parts = text.split('\\');
    let first = parts.next().map(String::from);
    let others = parts.map(|part| decode(part).unwrap_or_else(|| format!("\\{part}")));
    first.into_iter().chain(others).collect()
}
