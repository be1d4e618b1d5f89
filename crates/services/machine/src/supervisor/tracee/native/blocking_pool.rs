//! Follows `tokio::fs` operations to the threads that carry them out.
//!
//! Such a thread has none of the user's frames. One breakpoint records the stack that queues a
//! task, and another one notices when a thread starts one. Queued tasks cannot be told apart, so
//! the file operations among them keep only the frames that they share.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::symbol::{Symbol, demangle};
use crate::hooks::StackFrame;
use crate::supervisor::tracee::Tid;

#[derive(Clone, Copy)]
pub(super) enum PoolStep {
    Queue,
    Start,
}

#[derive(Clone, Default)]
pub(super) struct BlockingPool {
    /// The number of tasks of any kind that no thread has started yet.
    queued: usize,
    /// What the file operations have in common that were queued since that number was last zero.
    shared: Option<Vec<StackFrame>>,
    /// For each thread, the origin of its task if that is a file operation.
    running: BTreeMap<Tid, Vec<StackFrame>>,
}

/// Whether these frames, which are all a library's, are doing something that may change a file.
pub(super) fn is_file_operation(libraries: &[Rc<Symbol>]) -> bool {
    let is_in_fs = |symbol: &&Rc<Symbol>| {
        symbol.is_in(&["tokio"])
            && (symbol.file.contains("/src/fs/") || symbol.path.contains("tokio::fs::"))
    };
    let names = Vec::from_iter(libraries.iter().filter(is_in_fs).map(|symbol| &symbol.name));
    let is_sync = names.iter().any(|name| ["sync_all", "sync_data"].contains(&name.as_str()));

    !names.is_empty() && !is_sync
}

impl PoolStep {
    /// The step that this function takes, if any.
    pub(super) fn of(mangled: &str) -> Option<Self> {
        // Demangling every symbol would be slow.
        let name = mangled.contains("8blocking4pool").then(|| demangle(mangled))?;
        match &*name.replace(['<', '>'], "") {
            "tokio::runtime::blocking::pool::Spawner::spawn_task" => Some(Self::Queue),
            "tokio::runtime::blocking::pool::Task::run" => Some(Self::Start),
            _ => None,
        }
    }
}

impl BlockingPool {
    /// `origin` is `None` unless the task is a file operation.
    pub(super) fn on_queue(&mut self, origin: Option<Vec<StackFrame>>) {
        self.queued += 1;

        match (&mut self.shared, origin) {
            (Some(shared), Some(frames)) => {
                let length = shared.iter().zip(&frames).take_while(|(old, new)| old == new).count();
                shared.truncate(length);
            }
            (None, origin) => self.shared = origin,
            (Some(_), None) => {}
        }
    }

    pub(super) fn on_start(&mut self, tid: Tid) {
        self.running.insert(tid, self.shared.clone().unwrap_or_default());

        self.queued = self.queued.saturating_sub(1);
        if self.queued == 0 {
            self.shared = None;
        }
    }

    /// The code that has queued the file operation that a thread is carrying out.
    pub(super) fn origin(&self, tid: Tid) -> Vec<StackFrame> {
        self.running.get(&tid).cloned().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(line: u32) -> Vec<StackFrame> {
        vec![StackFrame { file: "/a.rs".into(), line, function: String::new() }]
    }

    #[test]
    fn operations_that_are_queued_together_get_no_line_of_each_other() {
        let mut pool = BlockingPool::default();
        pool.on_queue(Some(at(1)));
        pool.on_queue(Some(at(2)));
        pool.on_start(7);
        pool.on_start(8);
        assert_eq!([pool.origin(7), pool.origin(8)], [[], []]);

        pool.on_queue(None);
        pool.on_queue(Some(at(3)));
        pool.on_start(7);
        assert_eq!(pool.origin(7), at(3));
    }
}
