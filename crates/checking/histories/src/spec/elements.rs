//! Refutes answers of a queue, a bag or a stack, even if some removals have no response.
//!
//! PROBLEM     A removal without a response may have taken any element. A search tries them all.
//! IDEA        Some answers prove that an element is gone: the container was empty, or an element
//!             came out that had to wait for it. If no removal of this element has begun, one
//!             without a response took it.
//! RULES       A value comes out at most as often as clients had begun to put it in.
//!             An element that is gone does not come out later.
//!             No more elements are gone than removals without a response have begun.
//!             A container is not empty if more elements went in than removals have begun.
//! CAVEATS     Only an element whose value goes in once can be gone.

use std::collections::BTreeSet;

use super::element_names::{Move, Order};
use crate::linearizability::refute::{Event, events};
use crate::linearizability::{Entry, Refutation};
use crate::table::Table;

/// Refutes a history. `read` returns the effect of a call.
pub(super) fn refute<Call>(
    entries: &[Entry<Call>],
    order: Order,
    read: impl Fn(&Call) -> Move,
) -> Option<Refutation> {
    let mut container = Container {
        entries,
        order,
        values: Table::default(),
        inside: BTreeSet::new(),
        lost: 0,
        entered: 0,
        entered_then: vec![0; entries.len()],
        removals: 0,
    };
    for (at, entry) in entries.iter().enumerate() {
        if let Move::In(value) = read(&entry.call) {
            let value = container.value(value);
            value.only = (value.puts == 0).then_some(at);
            value.puts += 1;
        }
    }
    events(entries).find_map(|event| match event {
        Event::Request(at) => {
            container.request(at, read(&entries[at].call));
            None
        }
        Event::Response(at) => container.response(at, read(&entries[at].call)),
    })
}

struct Container<'a, Call> {
    entries: &'a [Entry<Call>],
    order: Order,
    values: Table<u64, Value>,
    /// The elements that went in, are not gone, and whose removal has not begun: the position at
    /// which each was acknowledged, its entry, and its value.
    inside: BTreeSet<(Option<u32>, usize, u64)>,
    /// The removals without a response that have begun, and that no gone element needs.
    lost: usize,
    /// The number of acknowledged elements: now, and at the request of each entry.
    entered: usize,
    entered_then: Vec<usize>,
    /// The number of removals that have begun.
    removals: usize,
}

#[derive(Clone, Copy, Default)]
struct Value {
    /// The number of entries that put the value in, and the entry if there is only one.
    puts: usize,
    only: Option<usize>,
    /// The number of these entries that have begun, minus that of the removals that have returned.
    supply: usize,
    /// Whether a removal of the value has begun, and the last one that has returned.
    is_wanted: bool,
    taker: Option<usize>,
    gone: Option<Gone>,
}

/// The answer that proves that an element is gone.
#[derive(Clone, Copy)]
struct Gone {
    by: usize,
    /// The element that came out instead: its entry and its value.
    instead: Option<(usize, u64)>,
}

impl<Call> Container<'_, Call> {
    fn request(&mut self, at: usize, it: Move) {
        match it {
            Move::In(value) => self.value(value).supply += 1,
            Move::Out(value) => {
                self.removals += 1;
                self.value(value).is_wanted = true;
                if let Some(into) = self.value(value).only {
                    self.inside.remove(&(self.entries[into].returned, into, value));
                }
            }
            Move::Empty => self.entered_then[at] = self.entered,
            Move::Lost => {
                self.removals += 1;
                self.lost += 1;
            }
        }
    }

    fn response(&mut self, at: usize, it: Move) -> Option<Refutation> {
        match it {
            Move::In(value) => {
                self.entered += 1;
                if let Value { only: Some(_), is_wanted: false, .. } = self.value(value) {
                    self.inside.insert((self.entries[at].returned, at, value));
                }
                None
            }
            Move::Out(value) => self.take(at, value),
            Move::Empty => {
                let gone = Gone { by: at, instead: None };
                self.pass(None, self.entries[at].invoked, gone).or_else(|| self.too_full(at))
            }
            Move::Lost => None,
        }
    }

    fn take(&mut self, at: usize, value: u64) -> Option<Refutation> {
        let Value { only, supply, taker, gone, .. } = *self.value(value);
        let Some(supply) = supply.checked_sub(1) else {
            return Some(Refutation::new(at, taker, move |words| {
                let (what, value) = (words.operation(at).what, words.value(value));
                format!("{what} removed {value}, which was removed more times than it was added")
            }));
        };
        let it = self.value(value);
        (it.supply, it.taker) = (supply, Some(at));
        let into = only?;
        if let Some(gone) = gone {
            return Some(overtaken(at, (into, value), gone));
        }
        let gone = Gone { by: at, instead: Some((into, value)) };
        match self.order {
            Order::First => self.pass(None, self.entries[into].invoked, gone),
            Order::Last => {
                self.pass(Some(self.entries[into].returned?), self.entries[at].invoked, gone)
            }
            Order::Any => None,
        }
    }

    /// Marks the elements as gone that went in wholly between these two positions.
    fn pass(&mut self, after: Option<u32>, before: u32, gone: Gone) -> Option<Refutation> {
        let since = self.inside.range((after, 0, 0)..);
        let passed = since.take_while(|(returned, ..)| *returned < Some(before));
        let passed = passed.filter(|(_, into, _)| after < Some(self.entries[*into].invoked));
        for element @ (_, into, value) in passed.copied().collect::<Vec<_>>() {
            let Some(lost) = self.lost.checked_sub(1) else {
                return Some(overtaken(gone.by, (into, value), gone));
            };
            self.lost = lost;
            self.inside.remove(&element);
            self.value(value).gone = Some(gone);
        }
        None
    }

    fn too_full(&self, at: usize) -> Option<Refutation> {
        let (entered, removals) = (self.entered_then[at], self.removals);
        (entered > removals).then(|| {
            Refutation::new(at, [], move |words| {
                format!(
                    "{} found nothing after {entered} completed insertions and only {removals} \
                     attempted removals",
                    words.operation(at).what
                )
            })
        })
    }

    fn value(&mut self, value: u64) -> &mut Value {
        self.values.or_insert_with(value, Value::default)
    }
}

/// Refutes the response of `at`, because an element cannot be gone: either `at` takes it out, or
/// nobody can have taken it.
fn overtaken(at: usize, (into, value): (usize, u64), gone: Gone) -> Refutation {
    let shown = [into, gone.by].into_iter().chain(gone.instead.map(|(into, _)| into));
    Refutation::new(at, shown, move |words| {
        let [put, by, later] = [into, gone.by, at].map(|entry| words.operation(entry).what);
        let did = match gone.instead {
            Some((_, other)) => format!("removed {}", words.value(other)),
            None => "found nothing".into(),
        };
        let yet = match at == gone.by {
            true => "no other operation could have removed it".into(),
            false => format!("{later} began later and removed it"),
        };
        format!(
            "{by} {did}, so {} from {put} must have been removed first. However, {yet}",
            words.value(value)
        )
    })
}
