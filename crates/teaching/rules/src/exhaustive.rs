//! Finds a value that no pattern matches.
//!
//! Patterns form the rows of a table. The search splits the values of the first column into cases
//! that every pattern either covers or misses, and continues with the rows that cover each case.

use std::cmp::Ordering;

use crate::infer::Ty;
use crate::tree::Pattern;
use crate::types::{IntType, tuple_text};
use crate::value::Value;

/// The search takes exponential time at worst, so it gives up after visiting this many patterns.
const MAX_STEPS: usize = 50_000;

/// The search recurses once for each column, so it also gives up at this depth.
const MAX_DEPTH: usize = 64;

pub(crate) struct GaveUp;

/// Patterns for the columns that remain, with the next column last.
type Row<'a> = Vec<&'a Pattern>;

/// A set of values that every pattern in a column treats alike.
enum Case {
    Any,
    Equal(Value),
    /// The numbers from this one up to the next case.
    From(i128),
    Some,
    Tuple,
}

/// Returns the text of a value of `ty` that none of `patterns` matches.
pub(crate) fn missing(patterns: &[Pattern], ty: &Ty) -> Result<Option<String>, GaveUp> {
    let rows = patterns.iter().map(|pattern| vec![pattern]).collect();

    Ok(search(rows, &[ty], &mut 0, 0)?.and_then(|mut columns| columns.pop()))
}

/// Overestimates, without types, whether a pattern matches every value.
pub(crate) fn may_be_irrefutable(pattern: &Pattern) -> bool {
    match pattern {
        Pattern::Any | Pattern::Or(_) => true,
        Pattern::Range(range) => range.start() <= &0 && range.end() >= &i8::MAX.into(),
        Pattern::Bind(_, inner) => may_be_irrefutable(inner),
        Pattern::Tuple(fields) => fields.iter().all(may_be_irrefutable),
        Pattern::Equal(_) | Pattern::Some(_) => false,
    }
}

fn search(
    rows: Vec<Row<'_>>,
    columns: &[&Ty],
    steps: &mut usize,
    depth: usize,
) -> Result<Option<Vec<String>>, GaveUp> {
    *steps += 1 + rows.len() * columns.len();
    if *steps > MAX_STEPS || depth > MAX_DEPTH {
        return Err(GaveUp);
    }

    let Some((ty, rest)) = columns.split_last() else {
        return Ok(rows.is_empty().then(Vec::new));
    };

    let mut heads = Vec::new();
    for mut row in rows {
        expand(row.pop().unwrap_or(&Pattern::Any), &row, &mut heads);
    }

    let ty = ty.base();
    for case in cases(ty, &heads) {
        let fields = if matches!(case, Case::Some | Case::Tuple) { ty.parts() } else { &[] };
        let columns: Vec<&Ty> = rest.iter().copied().chain(fields.iter().rev()).collect();
        let rows = heads.iter().filter_map(|(head, row)| narrow(head, row, &case, fields.len()));

        if let Some(mut texts) = search(rows.collect(), &columns, steps, depth + 1)? {
            let fields: Vec<String> = fields.iter().filter_map(|_| texts.pop()).collect();
            texts.push(match case {
                Case::Equal(value) => value.to_string(),
                Case::From(number) if number.unsigned_abs() < 1 << 31 => number.to_string(),
                Case::Any | Case::From(_) => "_".to_owned(),
                Case::Some => format!("Some({})", fields.concat()),
                Case::Tuple => tuple_text(&fields),
            });
            return Ok(Some(texts));
        }
    }

    Ok(None)
}

/// Gives each alternative of `head` a row of its own.
fn expand<'a>(head: &'a Pattern, row: &Row<'a>, heads: &mut Vec<(&'a Pattern, Row<'a>)>) {
    match head {
        Pattern::Bind(_, inner) => expand(inner, row, heads),
        Pattern::Or(cases) => cases.iter().for_each(|case| expand(case, row, heads)),
        _ => heads.push((head, row.clone())),
    }
}

fn cases(ty: &Ty, heads: &[(&Pattern, Row<'_>)]) -> Vec<Case> {
    let int = match ty {
        _ if heads.iter().all(|(head, _)| matches!(head, Pattern::Any)) => return vec![Case::Any],
        Ty::Bool => return [true, false].map(|it| Case::Equal(Value::Bool(it))).into(),
        Ty::Option(_) => return vec![Case::Equal(Value::Option(None)), Case::Some],
        Ty::Tuple(_) => return vec![Case::Tuple],
        Ty::Ordering => {
            let orders = [Ordering::Less, Ordering::Equal, Ordering::Greater];
            return orders.map(|order| Case::Equal(Value::opaque(order))).into();
        }
        Ty::Int(int) => *int,
        _ => IntType::I32,
    };

    // rustc assumes no fixed limits for these, so only an open range covers their ends.
    let min = int.min() - i128::from(int == IntType::Isize);
    let max = int.max() + i128::from(matches!(int, IntType::Usize | IntType::Isize));

    let mut starts = vec![min];
    for (head, _) in heads {
        if let Pattern::Range(range) = head {
            starts.extend([*range.start(), range.end().saturating_add(1)]);
        }
    }
    starts.retain(|start| (min..=max).contains(start));
    starts.sort_unstable();
    starts.dedup();

    starts.into_iter().map(Case::From).collect()
}

/// Returns the row with the patterns for the case's fields added, if `head` covers the case.
fn narrow<'a>(head: &'a Pattern, row: &Row<'a>, case: &Case, fields: usize) -> Option<Row<'a>> {
    let inner = match (head, case) {
        (Pattern::Any, _) => vec![head; fields],
        (Pattern::Equal(expected), Case::Equal(value)) if expected == value => Vec::new(),
        (Pattern::Range(range), Case::From(number)) if range.contains(number) => Vec::new(),
        (Pattern::Some(inner), Case::Some) => vec![&**inner],
        (Pattern::Tuple(fields), Case::Tuple) => fields.iter().rev().collect(),
        _ => return None,
    };

    Some([row.clone(), inner].concat())
}
