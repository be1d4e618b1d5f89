//! Fits a race's two results into a report, without cutting off the values that differ.

use splitbrain_stack_run::check::race::Contrast;
use splitbrain_term::text::{shown, width, wrapped};

const LINES_MAX: usize = 3;
/// How much of a long value is kept before its first difference.
const CONTEXT_CHARS: usize = 8;
const SEPARATORS: [&str; 4] = [") (", " (", ", ", ")"];

/// The label and the lines for each run.
pub(super) fn lines(contrast: &Contrast, columns: usize) -> [(&'static str, Vec<String>); 2] {
    let [(label, actual), (serial_label, serial)] = contrast.lines();
    let fit = |own: &str, other: &str| match width(own) <= columns {
        true => vec![shown(own, columns)],
        false => wrapped(&differences(own, other), columns, LINES_MAX),
    };
    [(label, fit(&actual, &serial)), (serial_label, fit(&serial, &actual))]
}

/// Replaces the fields that both texts have with an ellipsis.
fn differences(own: &str, other: &str) -> String {
    let others = Vec::from_iter(parts(other).map(|(part, _)| part));
    let differs = |position: usize, part: &str| position > 0 && !others.contains(&part);
    let has_own_field = parts(own).enumerate().any(|(position, (part, _))| differs(position, part));

    let mut missing = others.iter().skip(1).filter(|part| !own.contains(**part));
    if let Some((heading, _)) = own.split_once(" (").filter(|_| !has_own_field)
        && let Some((name, _)) = missing.next().and_then(|part| part.split_once(['=', ' ']))
    {
        return format!("{heading} (…, but no {name})");
    }

    // If only the number of rows differs, the fields are just an example.
    let are_examples = others.len() == 1 || !has_own_field;
    let mut text = String::new();
    for (position, (part, separator)) in parts(own).enumerate() {
        let is_needless =
            if are_examples { position > 2 } else { position > 0 && !differs(position, part) };
        if !is_needless {
            text += &from_first_difference(part, &others);
        } else if let Some(earlier) = text.strip_suffix("…, ") {
            text = format!("{earlier}…");
        } else {
            text += "…";
        }
        text += separator;
    }
    text
}

/// The heading and the fields, each with the punctuation that follows it.
fn parts(mut text: &str) -> impl Iterator<Item = (&str, &str)> {
    std::iter::from_fn(move || {
        let found =
            SEPARATORS.iter().filter_map(|separator| Some((text.find(separator)?, *separator)));
        let (end, separator) = found.min_by_key(|(at, _)| *at).unwrap_or((text.len(), ""));
        let part = (!text.is_empty()).then(|| &text[..end])?;
        text = &text[end + separator.len()..];
        Some((part, separator))
    })
}

/// Omits the start of a long value if the other run's value starts the same way.
fn from_first_difference(field: &str, others: &[&str]) -> String {
    let Some((name, value)) = field.split_once('=') else { return field.into() };
    let rivals = others.iter().filter_map(|other| other.strip_prefix(name)?.strip_prefix('='));
    let shared = |rival: &str| value.chars().zip(rival.chars()).take_while(|(a, b)| a == b).count();
    match rivals.map(shared).max().filter(|count| *count > 2 * CONTEXT_CHARS) {
        Some(count) => {
            format!("{name}=…{}", String::from_iter(value.chars().skip(count - CONTEXT_CHARS)))
        }
        None => field.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_differs_survives_long_names_values_and_rows() {
        let row = |total, tags| {
            let padding = "x".repeat(90);
            format!(
                "1 new row (id=*, note={padding}, owner=7, tags={padding}{tags}, total={total})"
            )
        };
        let contrast = Contrast::new("order_lines".into(), row(20, "a"), row(10, "b"));
        let [(_, actual), (_, serial)] = lines(&contrast, 66);
        assert_eq!(actual, ["order_lines: 1 new row (…, tags=…xxxxxxxxa, total=20)"]);
        assert_eq!(serial, ["order_lines: 1 new row (…, tags=…xxxxxxxxb, total=10)"]);
    }

    #[test]
    fn a_row_without_a_value_of_its_own_still_says_something() {
        let row = "(cart=7, name=tea, note=long, owner=3)";
        let (one, two) = (format!("1 new row {row}"), format!("2 new rows {row}"));
        assert_eq!(differences(&two, &one), "2 new rows (cart=7, name=tea, …)");

        let with_time = one.replace("note", "due=noon, note");
        assert_eq!(differences(&one, &with_time), "1 new row (…, but no due)");
    }
}
