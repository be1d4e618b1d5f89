//! Fits a request or statement into one row, and keeps the parts that matter.

mod orm;

use std::borrow::Cow;
use std::sync::LazyLock;

use orm::Statement;
use regex_lite::Regex;
use splitbrain_term::text::{shown, width};

/// `others` are the texts of the rows around it.
pub(super) fn shortened(text: &str, others: &[&str], room: usize) -> String {
    if width(text) <= room {
        return shown(text, room);
    }
    let plain = unquoted(text);
    let is_from_orm = plain != text;
    if let Some(statement) =
        Statement::parse(&plain).filter(|_| is_from_orm && width(&plain) > room)
    {
        let others = Vec::from_iter(others.iter().filter(|it| **it != text).map(|it| unquoted(it)));
        let mut others = others.iter().filter_map(|other| Statement::parse(other));
        let twin = others.find(|other| statement.is_like(other));
        return shown(&statement.fit(twin.as_ref(), room), room);
    }
    abridged(text, room)
}

/// A fault's words, followed by the request that it hit. A lost request has no other row, so its
/// table matters more than how the connection ended.
pub(super) fn shortened_fault(lead: &str, request: &str, room: usize) -> String {
    const REQUEST_MIN: usize = 30;
    let whole = format!("{lead}{request}");
    if width(&whole) <= room {
        return shown(&whole, room);
    }
    let is_crowded = width(lead) + REQUEST_MIN > room;
    let lead = if is_crowded { lead.replace("; the connection is reset", "") } else { lead.into() };
    let request = abridged(request, room.saturating_sub(width(&lead)).max(1));
    shown(&format!("{lead}{request}"), room)
}

/// The start of a request, without the quotes and column names that would hide its table.
fn abridged(text: &str, room: usize) -> String {
    truncated(&unquoted(shorter(text).as_deref().unwrap_or(text)), room)
}

/// An `INSERT` without the names of its columns.
fn shorter(text: &str) -> Option<String> {
    let upper = text.to_ascii_uppercase();
    let (open, values) = (upper.find('(')?, upper.find(") VALUES ")?);
    let (head, rest) = (text[..open].trim_end(), &text[values + ") VALUES ".len()..]);
    (upper[..open].contains("INSERT INTO ") && open < values).then(|| format!("{head} {rest}"))
}

/// Removes the quotes and table prefixes that an ORM puts on every name.
fn unquoted(text: &str) -> Cow<'_, str> {
    static NAME: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"('[^']*'?)|(?:["`]\w+["`]\.)*["`](\w+)["`]"#).expect("the pattern is valid")
    });
    let is_sql =
        ["SELECT ", "INSERT ", "UPDATE ", "DELETE FROM "].iter().any(|it| text.starts_with(it));
    if is_sql { NAME.replace_all(text, "$1$2") } else { text.into() }
}

/// Keeps a statement's short condition, which usually says which row it is about.
fn with_condition(text: &str, room: usize) -> Option<String> {
    const CONDITION_MAX: usize = 20;
    let start = text.to_ascii_lowercase().rfind(" where ")? + " where ".len();
    let condition = Some(&text[start..]).filter(|it| width(it) <= CONDITION_MAX.min(room / 3))?;
    (width(text) > room)
        .then(|| format!("{} {condition}", shown(&text[..start], room - 1 - width(condition))))
}

/// Shortens a request, but keeps a final SQL clause that takes a lock or calls a function.
fn truncated(text: &str, room: usize) -> String {
    const CLAUSES: [&str; 4] = [" for update", " for no key update", " for share", " returning "];
    const HEAD_MIN: usize = 14;
    let lower = text.to_ascii_lowercase();
    let last_clause = CLAUSES.iter().filter_map(|it| lower.rfind(it)).max();
    match last_clause.filter(|at| lower[*at..].starts_with(" for") || lower[*at..].contains('(')) {
        Some(at) if width(text) > room && room >= 2 * HEAD_MIN => {
            let tail = shown(&text[at + 1..], room - HEAD_MIN);
            format!("{} {tail}", shown(&text[..at], room - 1 - width(&tail)))
        }
        _ => with_condition(text, room).unwrap_or_else(|| shown(text, room)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortened_statement_keeps_its_lock() {
        let query = "select available from stock where product = 'tea'";
        assert_eq!(truncated(&format!("{query} FOR UPDATE"), 30), "select available f… FOR UPDATE");
        assert_eq!(truncated(query, 30), "select available from stock w…");
    }

    #[test]
    fn a_shortened_fault_names_the_table_of_the_request_that_it_hit() {
        let lead = "the request is lost; the connection is reset: worker's ";
        let insert = r#"INSERT INTO "django_q_task" ("id", "name") VALUES ('4f2a', 'send-mail')"#;
        let narrow = "the request is lost: worker's INSERT INTO django_q_task ('4f2a', …";
        assert_eq!(shortened_fault(lead, insert, 66), narrow);
        let wide = format!("{lead}INSERT INTO django_q_task ('4f2a', 'send-mail')");
        assert_eq!(shortened_fault(lead, insert, 110), wide);
        assert_eq!(shortened_fault(lead, "COMMIT", 66), format!("{lead}COMMIT"));

        let lead = "worker is killed, just before ";
        let update = r#"UPDATE "jobs" SET "state" = 'done', "attempts" = 2 WHERE "jobs"."id" = 7"#;
        let killed = "worker is killed, just before UPDATE jobs SET state … id = 7";
        assert_eq!(shortened_fault(lead, update, 60), killed);
        assert_eq!(shortened_fault(lead, update, 10), "worker is…");
    }

    #[test]
    fn a_shortened_statement_keeps_its_values_and_a_short_condition() {
        let query = r#"UPDATE "cart" SET "tags" = '["a"]' WHERE "cart"."id" = 7"#;
        assert_eq!(shortened(query, &[], 50), r#"UPDATE cart SET tags = '["a"]' WHERE id = 7"#);
        assert_eq!(shortened(query, &[], 28), "UPDATE cart WHERE id=7");
    }

    #[test]
    fn an_orm_statement_keeps_its_table_its_condition_and_the_values_that_differ() {
        let update = |stock, time| {
            format!(
                r#"UPDATE "shop_product" SET "name" = 'tea, (green)', "saved" = '2030-01-01T10:00:0{time}.000001+00:00', "stock" = {stock} WHERE "shop_product"."id" = 3"#
            )
        };
        let (own, twin) = (update(9, 1), update(8, 2));
        assert_eq!(shortened(&own, &[&twin], 45), "UPDATE shop_product SET stock=9… WHERE id=3");
        assert_eq!(shortened(&own, &[&twin], 30), "UPDATE …product SET stock=9…");
        let select = r#"SELECT … FROM "shop_line" INNER JOIN "shop_cart" ON ("a" = "b") WHERE ("shop_line"."cart_id" = 7 AND "shop_line"."open") ORDER BY 1 LIMIT 21 FOR UPDATE"#;
        assert_eq!(shortened(select, &[], 46), "SELECT shop_line WHERE cart_id=7… FOR UPDATE");
    }
}
