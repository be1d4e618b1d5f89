//! Consistent views by their definition: try every order of the writes of each key.

use splitbrain_core::End;

use super::by_definition::{Op, Shows, Txn};

/// Two transactions, given by their places.
type Pair = (usize, usize);

/// Whether the writes of each key have an order in which no transaction depends on itself, and no
/// transaction misses a write of another one that it depends on: no G1c, no G-single [adya1999 §4].
/// Each read must show the last write of a transaction.
pub(in crate::fuzz) fn consistent(txns: &[Txn], shows: Shows) -> bool {
    let [first, second] = [0, 1].map(|key| edges(txns, shows, key));
    let mut both = first.iter().flat_map(|one| second.iter().map(move |other| (one, other)));
    both.any(|(one, other)| {
        let after = closure(txns.len(), one.depends.iter().chain(&other.depends));
        let mut misses = one.misses.iter().chain(&other.misses);
        (0..txns.len()).all(|at| !after[at][at])
            && misses.all(|(reader, writer)| !after[*writer][*reader])
    })
}

/// The dependencies that follow from one order of the writes of a key.
#[derive(Default)]
struct Edges {
    /// The second transaction reads or replaces a write of the first.
    depends: Vec<Pair>,
    /// The first transaction read a value that the second, or one before the second, replaced.
    misses: Vec<Pair>,
}

/// The dependencies for each order of the writes of a key that agrees with the lists shown.
fn edges(txns: &[Txn], shows: Shows, key: u8) -> Vec<Edges> {
    let writers = (0..txns.len()).filter(|at| written(&txns[*at], key).next().is_some());
    let writers = writers.filter(|at| match txns[*at].end {
        End::Ok => true,
        End::Failed => false,
        End::Unknown => [0, 1].iter().any(|key| {
            let shows = |value: i64| match shows {
                Shows::All => reads(txns, *key).any(|(_, seen)| seen.contains(&value)),
                Shows::Last => reads(txns, *key).any(|(_, seen)| seen.last() == Some(&value)),
            };
            written(&txns[*at], *key).any(shows)
        }),
    });
    let orders = orders(&writers.collect::<Vec<usize>>());
    let fits = |order: &&Vec<usize>| {
        let list: Vec<i64> = order.iter().flat_map(|at| written(&txns[*at], key)).collect();
        shows == Shows::Last || reads(txns, key).all(|(_, seen)| list.starts_with(seen))
    };
    orders.iter().filter(fits).map(|order| edges_of(txns, key, order)).collect()
}

fn edges_of(txns: &[Txn], key: u8, order: &[usize]) -> Edges {
    let mut edges = Edges::default();
    edges.depends.extend(order.windows(2).map(|pair| (pair[0], pair[1])));
    for (reader, seen) in reads(txns, key) {
        let shown = |value: &i64| {
            order.iter().position(|at| written(&txns[*at], key).any(|written| written == *value))
        };
        let place = seen.last().and_then(shown);
        let next = match place.map(|place| order[place]) {
            Some(writer) if writer == reader => continue,
            Some(writer) => {
                edges.depends.push((writer, reader));
                place.map_or(0, |place| place + 1)
            }
            None => 0,
        };
        let missed = order[next..].iter().filter(|writer| **writer != reader);
        edges.misses.extend(missed.map(|writer| (reader, *writer)));
    }
    edges
}

/// The values that a transaction writes to a key, in order.
fn written(txn: &Txn, key: u8) -> impl Iterator<Item = i64> {
    txn.ops.iter().filter_map(move |op| match op {
        Op::Write(of, value) if *of == key => Some(*value),
        _ => None,
    })
}

/// The answered reads of a key, by reader.
fn reads(txns: &[Txn], key: u8) -> impl Iterator<Item = (usize, &Vec<i64>)> {
    let answered = txns.iter().enumerate().filter(|(_, txn)| txn.end == End::Ok);
    answered.flat_map(move |(at, txn)| {
        txn.ops.iter().filter_map(move |op| match op {
            Op::Read(of, seen) if *of == key => Some((at, seen)),
            _ => None,
        })
    })
}

/// Which transactions depend on each transaction, directly or through others.
fn closure<'a>(count: usize, depends: impl Iterator<Item = &'a Pair>) -> Vec<Vec<bool>> {
    let mut after = vec![vec![false; count]; count];
    depends.for_each(|(from, to)| after[*from][*to] = true);
    for by in 0..count {
        for from in 0..count {
            for to in 0..count {
                after[from][to] |= after[from][by] && after[by][to];
            }
        }
    }
    after
}

/// All orders of these transactions.
fn orders(of: &[usize]) -> Vec<Vec<usize>> {
    if of.is_empty() {
        return vec![Vec::new()];
    }
    let with_last = |at: usize| {
        let mut rest = of.to_vec();
        let last = rest.remove(at);
        orders(&rest).into_iter().map(move |order| [order, vec![last]].concat())
    };
    (0..of.len()).flat_map(with_last).collect()
}
