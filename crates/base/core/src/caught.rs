//! Catches panics in handlers, so that engines can report them as node crashes.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, Location, catch_unwind, resume_unwind};
use std::path::Path;
use std::sync::Once;

// All threads of the process share one panic hook. These variables say whether the current thread
// catches panics, and keep the message of the last panic. They hold no state of any run.
std::thread_local! {
    static CATCHING: Cell<bool> = const { Cell::new(false) };
    static MESSAGE: RefCell<String> = const { RefCell::new(String::new()) };
    static FIRST: RefCell<Option<String>> = const { RefCell::new(None) };
    static CALLS: Cell<u32> = const { Cell::new(0) };
    static FORESEEN: RefCell<Vec<(u32, String)>> = const { RefCell::new(Vec::new()) };
}

/// In WebAssembly, a panic ends the program. The page then asks [`last_panic`] which call of
/// [`caught`] it was, and repeats the run. This function begins such a run: these calls, counted
/// from now, fail with their messages, and do not run their handlers.
pub fn foresee_panics(panics: Vec<(u32, String)>) {
    CALLS.set(0);
    FORESEEN.set(panics);
}

/// The call and the message of the panic that has ended the program, if it was in a handler.
pub fn last_panic() -> Option<(u32, String)> {
    CATCHING.get().then(|| (CALLS.get(), MESSAGE.take()))
}

/// Whether this thread is in a handler of an engine.
pub(crate) fn is_catching() -> bool {
    CATCHING.get()
}

/// Returns a source location's file path for display. An absolute path is shortened to its file
/// name, because the directories vary between machines.
pub fn file_of<'a>(at: &'a Location<'_>) -> &'a str {
    let path = Path::new(at.file());
    let name = path.file_name().and_then(|name| name.to_str()).filter(|_| path.is_absolute());
    name.unwrap_or(at.file())
}

/// The same for a file that may belong to a dependency: it keeps the name of its crate.
pub(crate) fn short_path(file: &str) -> &str {
    let path = Path::new(file);
    let name = path.file_name().and_then(|name| name.to_str()).filter(|_| path.is_absolute());
    in_dependency(file).or(name).unwrap_or(file)
}

/// The path of a file from the folder of its crate on, if cargo has downloaded this crate.
fn in_dependency(file: &str) -> Option<&str> {
    let registry = file.split_once("/registry/src/").and_then(|(_, it)| it.split_once('/'));
    registry.or_else(|| file.split_once("/git/checkouts/")).map(|(_, path)| path)
}

/// Runs `code` within a handler. If a panic in it is caught by others, as tokio catches that of a
/// task, the handler fails with the first such panic.
pub fn with_hidden_panics(code: impl FnOnce()) {
    FIRST.set(None);
    code();
    if let Some(message) = FIRST.take() {
        MESSAGE.set(message);
        resume_unwind(Box::new(()));
    }
}

/// Runs `handler`, catching any panic without printing it.
///
/// # Errors
/// Returns the panic message and location if `handler` panics.
///
/// ```
/// # use splitbrain_core::caught;
/// assert_eq!(caught(|| 7), Ok(7));
/// let said = caught(|| panic!("no quorum of {}", 0)).unwrap_err();
/// assert!(said.starts_with("no quorum of 0 at "));
/// ```
pub fn caught<T>(handler: impl FnOnce() -> T) -> Result<T, String> {
    let mut handler = Some(handler);
    let mut answer = None;
    caught_dyn(&mut || answer = handler.take().map(|handler| handler()))?;
    Ok(answer.expect("the handler has returned"))
}

/// Does the work of [`caught`]. It has no type parameters, so it is compiled only once, and not for
/// each node type.
fn caught_dyn(handler: &mut dyn FnMut()) -> Result<(), String> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if CATCHING.get() {
                let file = |at| in_dependency(Location::file(at)).unwrap_or_else(|| file_of(at));
                let at = panic.location();
                let at =
                    at.map_or_else(String::new, |at| format!(" at {}:{}", file(at), at.line()));
                let message = panic.payload_as_str().unwrap_or("a panic without a message");
                MESSAGE.set(format!("{message}{at}"));
                FIRST.with_borrow_mut(|first| _ = first.get_or_insert(format!("{message}{at}")));
            } else {
                usual(panic);
            }
        }));
    });
    if cfg!(panic = "abort") {
        CALLS.set(CALLS.get() + 1);
        let is_now = |(call, _): &&(u32, String)| *call == CALLS.get();
        FORESEEN
            .with_borrow(|all| all.iter().find(is_now).map_or(Ok(()), |it| Err(it.1.clone())))?;
    }
    CATCHING.set(true);
    let outcome = catch_unwind(AssertUnwindSafe(handler));
    CATCHING.set(false);
    outcome.map_err(|_| MESSAGE.take())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_returned_with_its_message_and_place() {
        let said = caught(|| panic!("the log has {} holes", 2)).unwrap_err();
        assert!(said.starts_with("the log has 2 holes at "), "{said}");
        assert!(said.contains("caught.rs:"), "{said}");
    }

    #[test]
    fn the_first_hidden_panic_fails_the_handler() {
        let hide = |text: &str| _ = catch_unwind(|| panic!("{text}"));
        let said = caught(|| with_hidden_panics(|| ["cause", "effect"].into_iter().for_each(hide)));
        assert!(said.unwrap_err().starts_with("cause at "));
        assert_eq!(caught(|| with_hidden_panics(|| ())), Ok(()));
    }

    #[test]
    fn a_file_of_a_dependency_has_its_crate() {
        let check = |file, path| assert_eq!(in_dependency(file), path);
        check("/c/registry/src/index-1/raft-0.7.0/src/raft.rs", Some("raft-0.7.0/src/raft.rs"));
        check("/c/git/checkouts/raft-1f/0a1b/src/raft.rs", Some("raft-1f/0a1b/src/raft.rs"));
        check("src/main.rs", None);
    }
}
