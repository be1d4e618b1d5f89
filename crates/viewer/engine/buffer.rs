//! What every WebAssembly module of the site exports: see crates/viewer/web/stage/engine.js.
//!
//! The page and the module share one buffer. The page writes an order into it, and calls `play`.
//! The buffer then holds the response or an error message.

use std::cell::RefCell;

use serde_json::Value;

thread_local! {
    pub(crate) static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

#[unsafe(no_mangle)]
extern "C" fn resize(length: usize) {
    BUFFER.set(vec![0; length]);
}

#[unsafe(no_mangle)]
extern "C" fn address() -> *mut u8 {
    BUFFER.with_borrow_mut(|buffer| buffer.as_mut_ptr())
}

#[unsafe(no_mangle)]
extern "C" fn length() -> usize {
    BUFFER.with_borrow(Vec::len)
}

/// After a trap: whether it was the panic of a handler. If so, the buffer describes it.
#[unsafe(no_mangle)]
extern "C" fn last_panic() -> bool {
    let panic = splitbrain_core::last_panic();
    BUFFER.set(serde_json::json!(panic).to_string().into());
    panic.is_some()
}

/// Replaces the order in the buffer with the handler's result. Returns whether it succeeded.
pub fn respond(handler: impl FnOnce(&Value) -> Result<Vec<u8>, String>) -> bool {
    let input = serde_json::from_slice(&BUFFER.take()).map_err(|why| why.to_string());
    let result = input.and_then(|(order, panics): (Value, _)| {
        splitbrain_core::foresee_panics(panics);
        handler(&order)
    });
    let is_ok = result.is_ok();
    BUFFER.set(result.unwrap_or_else(String::into_bytes));
    is_ok
}
