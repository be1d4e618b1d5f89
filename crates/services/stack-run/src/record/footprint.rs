//! The data that some calls read and write.

use std::collections::BTreeSet;

use splitbrain_stack_model::protocol::Resource;

use super::Call;

/// The name of what a SQL function writes, which could be anything.
pub(crate) const ANYTHING: &str = "*";

/// The tables, keys and routes that some calls use.
#[derive(Clone, Default)]
pub struct Footprint {
    /// This includes every word of a statement, so that joined tables count.
    pub(crate) touched: BTreeSet<String>,
    pub written: BTreeSet<String>,
}

/// A call's table without its schema, or the pattern of its key or path.
pub fn target(call: &Call) -> &str {
    match &call.kind.signature.resource {
        Resource::Table(name) => name.rsplit('.').next().unwrap_or(name),
        Resource::Function(_) => ANYTHING,
        other => other.name(),
    }
}

pub(crate) fn is_redis(call: &Call) -> bool {
    call.protocol.is_some_and(|it| it.name == "redis")
}

impl Footprint {
    pub fn of<'a>(calls: impl IntoIterator<Item = &'a Call>) -> Self {
        let mut all = Self::default();
        for call in calls {
            all.touched.insert(target(call).into());
            all.written.extend(call.may_write().then(|| target(call).into()));
            if matches!(call.resource, Resource::Table(_)) {
                let words = call.text.split(|it: char| !it.is_alphanumeric() && it != '_');
                all.touched.extend(words.filter(|it| !it.is_empty()).map(str::to_lowercase));
            }
        }
        all
    }

    pub(crate) fn conflicts_with(&self, other: &Self) -> bool {
        let affects = |one: &Self, other: &Self| {
            one.written.contains(ANYTHING) || !one.written.is_disjoint(&other.touched)
        };
        affects(self, other) || affects(other, self)
    }
}
