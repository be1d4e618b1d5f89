//! Learns which fields differ between two runs of the same serial order, and hides them.
//!
//! A masked field still shows whether it is null, which of the trial's IDs it contains, and whether
//! two rows have been given the same value.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::SharedSort;

use super::facts::{CHANGE, Fact, FactKind, Field, Fields, ID_MARKS, MASKED, Subject};

/// The sorted facts about each subject.
pub(super) type View = BTreeMap<Subject, Vec<Fields>>;

#[derive(Default)]
pub(super) struct Mask {
    subjects: BTreeMap<Subject, Learned>,
    /// The subjects that differ between identical runs even when they are masked.
    pub(super) unstable: BTreeSet<Subject>,
}

#[derive(Default)]
struct Learned {
    masked: BTreeSet<Field>,
    /// Whether each column always has the same fields. Random JSON keys prevent that.
    is_regular: BTreeMap<String, bool>,
}

impl Mask {
    /// Each of `twins` holds the facts from two runs of one schedule.
    pub(super) fn learn(twins: &[[&[Fact]; 2]]) -> Self {
        let mut mask = Self::default();
        for [one, other] in twins.iter().map(|it| it.map(values)) {
            for (subject, one) in one {
                let Some(other) = other.get(subject) else { continue };
                let learned = mask.subjects.entry(subject.clone()).or_default();
                for &field in one.keys().chain(other.keys()) {
                    let both = one.get(field).zip(other.get(field));
                    *learned.is_regular.entry(field.0.clone()).or_insert(true) &= both.is_some();
                    learned.masked.extend(both.filter(|it| it.0 != it.1).map(|_| field.clone()));
                }
            }
        }
        for twin in twins {
            let [one, other] = twin.map(|it| mask.view(it));
            mask.unstable.extend(differing(&one, &other));
        }
        mask
    }

    pub(super) fn view(&self, facts: &[Fact]) -> View {
        let (mut view, mut seen, unknown) = (View::new(), BTreeSet::new(), Learned::default());

        for fact in facts.iter().filter(|it| !self.unstable.contains(&it.subject)) {
            let learned = self.subjects.get(&fact.subject).unwrap_or(&unknown);
            let (shown, hidden) = learned.split(fact);
            view.entry(fact.subject.clone()).or_default().push(shown);

            let (kind, name) = &fact.subject;
            let is_written = fact.is_file() || *kind < FactKind::Deleted;
            for (field @ (column, path), value) in hidden.into_iter().filter(|_| is_written) {
                if !seen.insert((name, field, value)) {
                    let duplicate = (FactKind::Duplicate, format!("{name}.{column}{path}"));
                    view.entry(duplicate).or_default().push(Fields::new());
                }
            }
        }

        view.retain(|subject, _| !self.unstable.contains(subject));
        view.values_mut().for_each(|it| it.shared_sort());
        view
    }
}

impl Learned {
    /// The fields of a fact as they are compared, and the values that this hides.
    fn split<'f>(&self, fact: &'f Fact) -> (Fields, Vec<(&'f Field, &'f String)>) {
        let all_regular = self.is_regular.values().all(|it| *it);
        let mut shown = Fields::new();
        let mut hidden = Vec::from_iter(fact.times.iter().map(|(field, time)| (field, time)));

        for (field @ (column, path), values) in &fact.fields {
            if !self.is_regular.get(column).unwrap_or(&all_regular) {
                continue;
            }
            if !self.masked.contains(field) {
                shown.insert(field.clone(), values.clone());
            } else if !path.ends_with(CHANGE) {
                shown.insert(field.clone(), vec![hide(values)]);

                // Two counters that each move as they should may well meet.
                let change = (column.clone(), format!("{path}{CHANGE}"));
                let is_counter =
                    fact.fields.contains_key(&change) && !self.masked.contains(&change);
                let values = values.iter().filter(|it| *it != "null" && !it.ends_with(MASKED));
                hidden.extend(values.filter(|_| !is_counter).map(|value| (field, value)));
            }
        }
        (shown, hidden)
    }
}

pub(super) fn differing(one: &View, other: &View) -> BTreeSet<Subject> {
    one.keys().chain(other.keys()).filter(|it| one.get(it) != other.get(it)).cloned().collect()
}

fn values(facts: &[Fact]) -> BTreeMap<&Subject, BTreeMap<&Field, BTreeSet<&Vec<String>>>> {
    let mut all = BTreeMap::<_, BTreeMap<_, BTreeSet<_>>>::new();
    for Fact { subject, fields, .. } in facts {
        for (field, values) in fields {
            all.entry(subject).or_default().entry(field).or_default().insert(values);
        }
    }
    all
}

fn hide(values: &[String]) -> String {
    if values == ["null"] {
        return "null".into();
    }
    let [open, close] = ID_MARKS;
    let ids = values.iter().flat_map(|it| it.split(open).skip(1));
    let mut ids = Vec::from_iter(ids.filter_map(|it| Some(it.split_once(close)?.0)));
    ids.shared_sort();
    ids.into_iter().fold(MASKED.into(), |text, id| format!("{text}{open}{id}{close}"))
}
