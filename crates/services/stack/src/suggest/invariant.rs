//! The kinds of invariants: how each is evaluated on a snapshot, described and written in SQL.

use std::collections::BTreeMap;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::text::words;
use splitbrain_stack_run::record::snapshot::{Column, ColumnType, Snapshot, Table};

/// Decimals are stored as integers with this many fractional digits.
const DIGITS: usize = 9;
const ONE: i128 = 1_000_000_000;
const NAME_MAX: usize = 40;

#[derive(Clone, Debug)]
pub(super) enum Invariant {
    Unique(Column),
    /// Every value of the first column also occurs in the second.
    Matched(Column, Column),
    Total(Box<Total>),
}

/// `counter ± aggregate = target + constant`, in each row if there is a join, or else in total.
#[derive(Clone, Debug)]
pub(super) struct Total {
    pub(super) counter: Column,
    pub(super) aggregate: Option<Aggregate>,
    pub(super) target: Option<Column>,
    pub(super) constant: i128,
}

/// The sum of a column, or else the number of rows.
#[derive(Clone, Debug)]
pub(super) struct Aggregate {
    pub(super) table: Table,
    pub(super) amount: Option<Column>,
    pub(super) is_added: bool,
    /// The key in the counter's table, and the column that refers to it.
    pub(super) join: Option<[Column; 2]>,
}

/// A null counts as zero. Numbers are limited so that their sums cannot overflow.
pub(super) fn numbers(snapshot: &Snapshot, column: &Column) -> Option<Vec<i128>> {
    let parse = |text: &str| {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        let fraction = fraction.trim_end_matches('0');
        (whole.len() <= 20 && fraction.len() <= DIGITS)
            .then(|| format!("{whole}{fraction:0<DIGITS$}").parse().ok())?
    };
    snapshot.get(column)?.iter().map(|it| it.as_deref().map_or(Some(0), parse)).collect()
}

fn decimal(number: i128) -> String {
    let sign = if number < 0 { "-" } else { "" };
    let text = format!("{sign}{}.{:0DIGITS$}", number.abs() / ONE, number.abs() % ONE);
    text.trim_end_matches('0').trim_end_matches('.').into()
}

/// Turns a phrase into a valid name for a check.
pub(super) fn check_name(text: &str) -> String {
    words(text).join("-").chars().filter(char::is_ascii).take(NAME_MAX).collect()
}

fn label(column: &Column) -> String {
    format!("{}.{}", column.table.name, column.name)
}

/// Compares a column of the table `a` with one of the table `b`.
pub(super) fn equal(a: &Column, b: &Column) -> String {
    let [a, b] =
        [("a", a, b), ("b", b, a)].map(|(table, own, other)| match (own.kind, other.kind) {
            (ColumnType::Uuid, ColumnType::Text) => {
                format!("cast({table}.{} as char(36))", own.sql)
            }
            _ => format!("{table}.{}", own.sql),
        });
    format!("{b} = {a}")
}

impl Invariant {
    /// An invariant holds if one of its columns is missing, as it may be after a migration.
    pub(super) fn holds(&self, snapshot: &Snapshot) -> bool {
        let values = |column| Some(snapshot.get(column)?.iter().flatten());
        match self {
            Self::Unique(column) => {
                values(column).is_none_or(|it| it.clone().count() == set_of(it).len())
            }
            Self::Matched(from, to) => values(from)
                .zip(values(to))
                .is_none_or(|(from, to)| set_of(from).is_subset(&to.collect())),
            Self::Total(total) => total
                .remainders(snapshot)
                .is_none_or(|it| it.iter().all(|it| *it == total.constant)),
        }
    }

    pub(super) const fn is_total(&self) -> bool {
        matches!(self, Self::Total(_))
    }

    pub(super) fn tables(&self) -> Vec<&Table> {
        match self {
            Self::Unique(column) => vec![&column.table],
            Self::Matched(from, to) => vec![&from.table, &to.table],
            Self::Total(it) => [&it.counter.table]
                .into_iter()
                .chain(it.aggregate.as_ref().map(|it| &it.table))
                .collect(),
        }
    }

    /// Whether two invariants involve the same table.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.tables().iter().any(|it| other.tables().contains(it))
    }

    pub(super) fn name(&self) -> String {
        let text = match self {
            Self::Unique(column) => format!("unique {}", label(column)),
            Self::Matched(from, to) => format!("all {} in {}", from.table.name, to.table.name),
            Self::Total(total) => format!("total {}", label(&total.counter)),
        };
        check_name(&text)
    }

    pub(super) fn description(&self) -> String {
        match self {
            Self::Unique(column) => format!("{} is unique", label(column)),
            Self::Matched(from, to) => {
                format!("every {} also appears in {}", label(from), label(to))
            }
            Self::Total(total) => match (&total.aggregate, label(&total.counter)) {
                (None, counter) => format!("the sum of {counter} never changes"),
                (Some(Aggregate { amount: Some(amount), .. }), counter) => {
                    format!("{counter} keeps in step with the sum of {}", label(amount))
                }
                (Some(it), counter) => {
                    format!("{counter} keeps in step with the number of rows in {}", it.table.name)
                }
            },
        }
    }

    /// A query that returns the rows that break the invariant, in any supported database.
    pub(super) fn sql(&self) -> String {
        match self {
            Self::Unique(Column { table, sql, .. }) => format!(
                "select {sql}, count(*) as copies from {}\nwhere {sql} is not null group by {sql} having count(*) > 1",
                table.sql
            ),
            Self::Matched(from, to) => format!(
                "select * from {} a where a.{} is not null\nand not exists (select 1 from {} b where {})",
                from.table.sql,
                from.sql,
                to.table.sql,
                equal(from, to)
            ),
            Self::Total(total) => total.sql(),
        }
    }
}

impl Aggregate {
    /// Its value for each row of the counter's table, or its single value if there is no join.
    pub(super) fn values(&self, snapshot: &Snapshot) -> Option<Vec<i128>> {
        let amounts = match &self.amount {
            Some(column) => numbers(snapshot, column)?,
            None => vec![ONE; snapshot.row_count(&self.table)?],
        };
        let Some([key, reference]) = &self.join else { return Some(vec![amounts.iter().sum()]) };
        let mut sums = BTreeMap::<_, i128>::new();
        for (parent, amount) in
            snapshot.get(reference)?.iter().zip(amounts).filter(|it| it.0.is_some())
        {
            *sums.entry(parent).or_default() += amount;
        }
        Some(snapshot.get(key)?.iter().map(|it| sums.get(it).copied().unwrap_or(0)).collect())
    }
}

impl Total {
    pub(super) fn join(&self) -> Option<&[Column; 2]> {
        self.aggregate.as_ref()?.join.as_ref()
    }

    /// The values that must all equal the constant.
    pub(super) fn remainders(&self, snapshot: &Snapshot) -> Option<Vec<i128>> {
        let mut values = numbers(snapshot, &self.counter)?;
        if let Some(target) = &self.target {
            values.iter_mut().zip(numbers(snapshot, target)?).for_each(|(value, it)| *value -= it);
        }
        if self.join().is_none() {
            values = vec![values.iter().sum()];
        }
        if let Some(aggregate) = &self.aggregate {
            for (value, it) in values.iter_mut().zip(aggregate.values(snapshot)?) {
                *value += if aggregate.is_added { it } else { -it };
            }
        }
        Some(values)
    }

    fn sql(&self) -> String {
        let Column { table, sql: counter, .. } = &self.counter;
        let mut expected =
            self.target.as_ref().map_or(decimal(self.constant), |it| format!("a.{}", it.sql));
        if let Some(Aggregate { table, amount, is_added, join }) = &self.aggregate {
            let function = amount
                .as_ref()
                .map_or("count(*)".into(), |it| format!("coalesce(sum(b.{}), 0)", it.sql));
            let filter = join.as_ref().map(|[key, it]| format!("\n    where {}", equal(key, it)));
            let start = match (is_added, expected.as_str()) {
                (false, "0") => String::new(),
                (false, _) => format!("{expected} + "),
                (true, _) => format!("{expected} - "),
            };
            expected = format!(
                "{start}(select {function} from {} b{})",
                table.sql,
                filter.unwrap_or_default()
            );
        }
        let actual = match self.join() {
            Some([key, _]) => format!("a.{}, a.{counter}", key.sql),
            None => format!("coalesce(sum(a.{counter}), 0)"),
        };
        // SQLite stores decimals as floats, whose sums are not exact.
        format!(
            "select * from (select {actual} as actual,\n  {expected} as expected\nfrom {} a) t where round(actual - expected, 6) <> 0",
            table.sql
        )
    }
}
