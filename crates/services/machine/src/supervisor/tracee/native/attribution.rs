//! Decides which frames of a stack are responsible for a write, a wait or a panic.
//!
//! A wrong line is worse than none. The user's code is also on the stack when it merely runs an
//! executor, drives a connection or flushes a buffer, and those cases yield no frames.

use std::rc::Rc;

use super::symbol::Symbol;
use crate::hooks::StackFrame;

/// The libraries that pass on their caller's bytes, apart from their explicit buffers.
const TRANSPORTS: &[&str] = &["std", "core", "alloc", "mio", "tokio", "socket2"];
/// These call a handler on behalf of a client, and not of the line that started the server.
const FRAMEWORKS: &[&str] = &["actix*", "axum*", "hyper*", "rocket*", "tonic*", "warp"];
/// The libraries behind a `Framed` socket.
const CODECS: &[&str] = &["tokio_util", "futures_util", "futures_sink"];
/// The length of a query's header, for both PostgreSQL and MySQL.
const QUERY_HEADER: usize = 5;

/// For a thread that is about to write `bytes` to a socket.
pub(super) fn of_write(stack: &[Rc<Symbol>], bytes: &[u8]) -> Vec<StackFrame> {
    let task = current_task(stack);
    let libraries = libraries(task);
    let is_callers = match libraries.iter().find(|it| !it.is_in(TRANSPORTS)) {
        // Dropping a transaction leaves its rollback for the next query to send.
        Some(writer) if writer.is_in(&["sqlx*"]) => {
            !bytes.get(QUERY_HEADER..).is_some_and(|it| it.starts_with(b"ROLLBACK"))
        }
        Some(_) => !is_async(libraries),
        None => true,
    };
    if is_callers && !is_adapter(task) && !is_flush(task) { own_frames(task) } else { Vec::new() }
}

/// For a thread that is about to write to a client. A report only claims that the line sent the
/// response, which is also true of a flush.
pub(super) fn of_response(stack: &[Rc<Symbol>]) -> Vec<StackFrame> {
    let task = current_task(stack);
    let libraries = libraries(task);

    let is_direct = libraries.iter().all(|it| it.is_in(TRANSPORTS) || it.is_in(CODECS));
    let may_drive_connection = !is_direct && is_async(libraries);
    if may_drive_connection || is_adapter(task) { Vec::new() } else { own_frames(task) }
}

/// For a thread that changes a file, or is about to queue work for another task or thread.
pub(super) fn of_request(stack: &[Rc<Symbol>]) -> Vec<StackFrame> {
    own_frames(current_task(stack))
}

/// For a thread that prints a panic's message. It may do so in a panic hook of the user's.
pub(super) fn of_panic(stack: &[Rc<Symbol>]) -> Vec<StackFrame> {
    let runs_hook = |it: &Rc<Symbol>| it.is_in(&["std"]) && it.name.ends_with("panic_with_hook");
    let start = stack.iter().position(runs_hook).unwrap_or(stack.len());
    own_frames(current_task(&stack[start..]))
}

/// The frames of the current task that come before any of the user's, even if there are none.
pub(super) fn innermost_libraries(stack: &[Rc<Symbol>]) -> &[Rc<Symbol>] {
    let task = current_task(stack);
    &task[..task.iter().position(|it| it.is_own()).unwrap_or(task.len())]
}

/// For a blocked thread. One that waits for new clients is not stuck.
pub(super) fn of_wait(stack: &[Rc<Symbol>]) -> Vec<StackFrame> {
    let is_idle = stack.iter().any(|it| it.is_in(TRANSPORTS) && it.name == "accept");
    if is_idle { Vec::new() } else { own_frames(current_task(stack)) }
}

/// The frames inside the innermost executor or web framework.
fn current_task(stack: &[Rc<Symbol>]) -> &[Rc<Symbol>] {
    // Each blocking PostgreSQL client has its own executor, which only runs the caller's query.
    let start = libraries(stack).iter().rposition(|it| it.is_in(&["postgres"])).unwrap_or(0);
    let is_boundary = |it: &Rc<Symbol>| {
        it.name.starts_with("block_on")
            || it.path.trim_start_matches('<').starts_with("tokio::runtime::task::")
            || it.is_in(&["async_executor", "async_task", "futures_executor"])
            || it.is_in(FRAMEWORKS)
    };
    stack[start..].iter().position(is_boundary).map_or(stack, |end| &stack[..start + end])
}

/// The frames that the user's innermost frame has called.
fn libraries(stack: &[Rc<Symbol>]) -> &[Rc<Symbol>] {
    &stack[..stack.iter().position(|it| it.is_own()).unwrap_or(0)]
}

fn is_async(libraries: &[Rc<Symbol>]) -> bool {
    libraries.iter().any(|it| it.is_in(&["mio"]) || it.name.starts_with("poll"))
}

/// The user's own `AsyncWrite` or `Sink` has no idea whose bytes it writes.
fn is_adapter(task: &[Rc<Symbol>]) -> bool {
    task.iter().any(|it| it.is_own() && it.name.starts_with("poll_"))
}

/// Whether the bytes come from a buffer that other lines of the user's code may have filled.
fn is_flush(task: &[Rc<Symbol>]) -> bool {
    let is_buffer = |it: &Rc<Symbol>| {
        ["/bufwriter.rs", "/buf_writer.rs"].iter().any(|file| it.file.ends_with(file))
            || it.file.is_empty() && it.path.contains("BufWriter")
    };
    let mut owners = task.iter().skip_while(|it| !is_buffer(it)).filter(|it| !it.is_in(TRANSPORTS));
    owners.next().is_some_and(|it| it.is_own())
        || task.windows(2).any(|pair| pair[0].name == "flush" && pair[1].is_own())
}

fn own_frames(task: &[Rc<Symbol>]) -> Vec<StackFrame> {
    let mut own = Vec::from_iter(task.iter().filter(|it| it.is_own()));
    // A function that awaits its own async block is not a separate caller.
    own.dedup_by(|outer, inner| {
        inner.path.strip_prefix(&outer.path).is_some_and(|it| it.starts_with("::{"))
    });
    // Code that the optimizer has merged from several lines has no line.
    let frames = own.into_iter().map_while(|it| {
        Some(StackFrame { file: it.file.clone(), line: it.line?, function: it.name.clone() })
    });
    frames.collect()
}
