//! A system's tables and what each request writes, for an owner who wants to write rules.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::{FactKind, ID_MARKS, Subject, is_word};
use super::step::Step;

#[derive(Clone, Default)]
pub struct Outline {
    pub tables: BTreeMap<String, TableOutline>,
    pub requests: Vec<RequestOutline>,
}

#[derive(Clone)]
pub struct TableOutline {
    /// Its name in a query.
    pub sql: String,
    /// Each column's name, and its name in a query.
    pub columns: Vec<(String, String)>,
    pub keys: BTreeSet<String>,
    /// The columns in which ordinary use has given several rows the same value.
    pub repeating: BTreeSet<String>,
}

#[derive(Clone)]
pub struct RequestOutline {
    pub name: String,
    pub may_write: bool,
    pub has_job: bool,
    pub is_webhook: bool,
    pub writes: BTreeMap<Subject, Write>,
}

/// What a request does to one table, or sends to one stub.
#[derive(Clone, Default)]
pub struct Write {
    /// The columns that it sets, and those whose numbers it lowers.
    pub columns: BTreeSet<String>,
    pub lowered: BTreeSet<String>,
    /// The columns that end up with the same word for every user, such as a status. An email's
    /// subject counts as a word.
    pub words: BTreeMap<String, String>,
}

impl Step {
    pub(crate) fn outline(&self) -> RequestOutline {
        let mut writes = BTreeMap::<_, Write>::new();

        for fact in self.facts.iter().flatten().filter(|it| it.subject.0 != FactKind::Read) {
            let write = writes.entry(fact.subject.clone()).or_default();
            let lowered = fact.changes().filter(|(_, change)| *change < 0);
            write.lowered.extend(lowered.map(|(column, _)| column.to_owned()));

            for (field @ (column, path), values) in &fact.fields {
                write.columns.insert(column.clone());

                let is_usual = self
                    .facts
                    .iter()
                    .all(|facts| facts.iter().any(|other| other.fields.get(field) == Some(values)));
                let is_subject = fact.subject.0 == FactKind::Called && column == "subject";
                let is_constant = is_usual && values.iter().all(|value| !value.contains(ID_MARKS));
                if is_constant && path.is_empty() && (is_word(values) || is_subject) {
                    write.words.insert(column.clone(), values[0].clone());
                }
            }
        }

        RequestOutline {
            name: self.name.clone(),
            may_write: self.writes_anything(),
            has_job: self.background.is_some(),
            is_webhook: self.webhook.is_some(),
            writes,
        }
    }
}
