//! The calls that the services make while nobody uses them, such as polls and heartbeats.

use std::collections::BTreeSet;
use std::path::Path;

use crate::record::{Call, CallKind};

/// Each has a path if it only stands for some files, and says whether it finds anything.
#[derive(Clone, Default)]
pub(crate) struct IdleCalls(BTreeSet<(CallKind, Option<String>, bool)>);

/// Which other calls of its kind an idle call stands for. All plain files have the same kinds.
#[derive(Clone, Copy)]
pub(crate) enum Scope {
    Kind,
    File,
    Directory,
}

fn finds_something(call: &Call) -> bool {
    call.response.as_ref().is_some_and(|response| !response.is_empty())
}

impl IdleCalls {
    pub(crate) fn insert(&mut self, call: &Call, scope: Scope) {
        self.0.insert((call.kind.clone(), scope.path(call), finds_something(call)));
    }

    pub(crate) fn contains(&self, call: &Call) -> bool {
        let is_within = |scope: Scope| {
            let has =
                |has_found| self.0.contains(&(call.kind.clone(), scope.path(call), has_found));
            has(true) || !finds_something(call) && has(false)
        };

        is_within(Scope::Kind)
            || call.is_file_operation() && (is_within(Scope::File) || is_within(Scope::Directory))
    }
}

impl Scope {
    fn path(self, call: &Call) -> Option<String> {
        let file = call.resource.name();
        match self {
            Self::Kind => None,
            Self::File => Some(file.into()),
            Self::Directory => Path::new(file).with_file_name("*").to_str().map(String::from),
        }
    }
}
