//! Linearizability of accesses: each key is a register, judged by the general search for objects.

use splitbrain_core::{End, OperationId, Verdict};

use super::access::{Access, Names};
use crate::budget::Budget;
use crate::cases::operation_id;
use crate::linearizability::{Asked, Entry, OperationText, Words, judge_object};
use crate::spec::{Keyed, KeyedCall, Register, RegisterCall};

/// Judges linearizability, with the findings of `linearizability`: `LIN-STALE-READ` and the others.
pub(super) fn linearizable(accesses: &[Access], names: &dyn Names, budget: Budget) -> Verdict {
    let initial = names.initial();
    let mut entries = Vec::new();
    let mut index = Vec::new();
    for (at, access) in accesses.iter().enumerate() {
        let open = access.end == End::Unknown;
        if access.end == End::Failed || (open && access.call.written().is_none()) {
            continue;
        }
        let returned = (!open).then_some(access.completed.unwrap_or(u32::MAX));
        let call = match access.call {
            RegisterCall::Read(None) => RegisterCall::Read(initial),
            call => call,
        };
        let call = KeyedCall { key: access.key, call };
        entries.push(Entry { call, invoked: access.invoked, returned });
        index.push(at);
    }
    let words = InHistory { accesses, names, index: &index };
    judge_object(&Keyed(Register { initial }), &entries, &words, budget, Asked::Verdict)
}

/// The texts for a history's operations. Entry `i` is the access at the place `index[i]`.
struct InHistory<'a> {
    accesses: &'a [Access],
    names: &'a dyn Names,
    index: &'a [usize],
}

impl Words for InHistory<'_> {
    fn id(&self, entry: usize) -> OperationId {
        operation_id(self.index[entry])
    }

    fn operation(&self, entry: usize) -> OperationText {
        let access = &self.accesses[self.index[entry]];
        let (what, answer) = access.asked_and_answered(self.names);
        OperationText { what, answer, invoked: None, completed: None }
    }

    fn key(&self, key: u64) -> String {
        self.names.key(key)
    }

    fn value(&self, value: u64) -> String {
        self.names.value(value)
    }

    fn failed_write(&self, entry: usize, value: u64) -> Option<OperationId> {
        let key = self.accesses[self.index[entry]].key;
        let failed = self.accesses.iter().position(|access| {
            access.end == End::Failed && access.key == key && access.call.written() == Some(value)
        });
        failed.map(operation_id)
    }
}
