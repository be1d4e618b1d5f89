//! Shortens a request or statement for a row, and keeps the parts that matter.

mod orm;

use std::borrow::Cow;
use std::sync::LazyLock;

use orm::Statement;
use regex_lite::{Captures, Regex};
use splitbrain_term::text::{shown, width};

/// More than a record keeps of a statement.
const STATEMENT_MAX: usize = 4000;

/// What decides which values of a statement are worth their room.
#[derive(Default)]
pub(super) struct Context<'a> {
    /// The texts of the rows around it.
    pub(super) others: Vec<&'a str>,
    /// The columns that the finding is about, in lowercase.
    pub(super) columns: &'a [String],
}

/// A statement keeps its whole condition, even if that exceeds the room.
pub(super) fn shortened(text: &str, context: &Context<'_>, room: usize) -> String {
    if width(text) <= room {
        return shown(text, room);
    }
    let plain = unquoted(text);
    let is_from_orm = plain != text;
    if let Some(statement) =
        Statement::parse(&plain).filter(|_| is_from_orm && width(&plain) > room)
    {
        let others = context.others.iter().filter(|other| **other != text);
        let others = Vec::from_iter(others.map(|other| unquoted(other)));
        let others = Vec::from_iter(others.iter().filter_map(|other| Statement::parse(other)));
        return shown(&statement.fit(&others, context.columns, room), STATEMENT_MAX);
    }
    with_whole_condition(&plain, room).unwrap_or_else(|| abridged(text, room))
}

/// Shortens only what comes before a statement's condition.
fn with_whole_condition(text: &str, room: usize) -> Option<String> {
    let lower = text.to_ascii_lowercase();
    let verb = ["select ", "update ", "delete ", "insert ", "with "]
        .into_iter()
        .find(|it| lower.starts_with(it))?;
    let (head, condition) = text.split_at(orm::find(&lower, " where ")?);

    let from = orm::find(&lower, " from ").filter(|at| verb == "select " && *at < head.len());
    let without_columns = from.map(|at| format!("{}…{}", &text[..verb.len()], &text[at..]));
    let fitting = [text.to_owned()].into_iter().chain(without_columns).find(|it| width(it) <= room);

    let text = fitting.unwrap_or_else(|| shown(head, room) + condition);
    Some(shown(&text, STATEMENT_MAX))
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
    let rest = room.saturating_sub(width(&lead)).max(1);

    match orm::find(&request.to_ascii_lowercase(), " where ") {
        Some(_) => lead + &shortened(request, &Context::default(), rest.max(REQUEST_MIN)),
        None => shown(&(lead + &abridged(request, rest)), room),
    }
}

/// A row of results without its times and nulls, which rarely explain anything.
pub(super) fn telling_values(response: &str) -> String {
    let values = orm::split(response, ", ");
    let telling = Vec::from_iter(values.iter().copied().filter(|value| !orm::is_noise(value)));

    match telling.len() {
        count if count == 0 || count == values.len() => response.into(),
        _ => telling.join(", ") + ", …",
    }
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

/// Removes the quotes that an ORM puts on every name, and the prefixes that name the main table.
fn unquoted(text: &str) -> Cow<'_, str> {
    static NAME: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"('[^']*'?)|(?:["`](\w+)["`]\.)*["`](\w+)["`]"#).expect("the pattern is valid")
    });
    static TABLE: LazyLock<Regex> = LazyLock::new(|| {
        let name = r#"["`](\w+)["`]"#;
        let pattern = format!(r"(?:FROM|UPDATE|INTO) (?:{name}\.)?{name}(?: (?:AS )?{name})?");
        Regex::new(&pattern).expect("the pattern is valid")
    });
    if !["SELECT ", "INSERT ", "UPDATE ", "DELETE FROM "].iter().any(|it| text.starts_with(it)) {
        return text.into();
    }

    // In a subquery, a name without a prefix could belong to another table.
    let has_subquery = text.matches("(SELECT ").count() > text.matches("FROM (SELECT ").count();
    // Its schema, its name and its alias.
    let table = TABLE.captures(text).filter(|_| !has_subquery);
    let own = Vec::from_iter(table.iter().flat_map(|it| it.iter().flatten()).map(|it| it.as_str()));

    NAME.replace_all(text, |found: &Captures<'_>| match (found.get(2), found.get(3)) {
        (Some(prefix), Some(name)) if !own.contains(&prefix.as_str()) => {
            format!("{}.{}", prefix.as_str(), name.as_str())
        }
        (_, Some(name)) => name.as_str().into(),
        (_, None) => found[0].into(),
    })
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
        let killed = "worker is killed, just before UPDATE jobs WHERE id=7";
        assert_eq!(shortened_fault(lead, update, 60), killed);
        assert_eq!(shortened_fault(lead, update, 10), killed);
    }

    #[test]
    fn a_shortened_statement_keeps_its_values_and_a_short_condition() {
        let query = r#"UPDATE "cart" SET "tags" = '["a"]' WHERE "cart"."id" = 7"#;
        assert_eq!(
            shortened(query, &Context::default(), 50),
            r#"UPDATE cart SET tags = '["a"]' WHERE id = 7"#
        );
        assert_eq!(shortened(query, &Context::default(), 28), "UPDATE cart WHERE id=7");
    }

    #[test]
    fn an_orm_statement_keeps_its_table_its_condition_and_the_values_that_differ() {
        let update = |stock, time| {
            format!(
                r#"UPDATE "shop_product" SET "name" = 'tea, (green)', "saved" = '2030-01-01T10:00:0{time}.000001+00:00', "stock" = {stock} WHERE "shop_product"."id" = 3"#
            )
        };
        let (own, twin) = (update(9, 1), update(8, 2));
        let beside = Context { others: vec![&twin], columns: &[] };
        assert_eq!(shortened(&own, &beside, 45), "UPDATE shop_product SET stock=9… WHERE id=3");
        assert_eq!(shortened(&own, &beside, 30), "UPDATE shop_product SET stock=9… WHERE id=3");
        let select = r#"SELECT … FROM "shop_line" INNER JOIN "shop_cart" ON ("shop_cart"."id" = "shop_line"."cart_id") WHERE ("shop_line"."cart_id" = 7 AND "shop_line"."open") ORDER BY 1 LIMIT 21 FOR UPDATE"#;
        let whole = "SELECT shop_line JOIN… WHERE cart_id=7 AND open FOR UPDATE";
        assert_eq!(shortened(select, &Context::default(), 46), whole);
    }

    #[test]
    fn a_write_keeps_the_damaged_column_and_the_values_that_a_read_has_looked_for() {
        let read = r#"SELECT … FROM "basket" WHERE "basket"."owner_id" = 48"#;
        let context = Context { others: vec![read], columns: &["status".into()] };

        let update =
            r#"UPDATE "basket" SET "lines" = 3, "status" = 'Open', "note" = 'abc' WHERE "id" = 6"#;
        assert_eq!(shortened(update, &context, 20), "UPDATE basket SET status='Open'… WHERE id=6");
        let insert =
            r#"INSERT INTO "basket" ("a", "b", "c", "d") VALUES (NULL, 12345, 48, 'pending')"#;
        assert_eq!(shortened(insert, &context, 20), "INSERT basket (48…)");

        assert_eq!(telling_values("6, '2030-01-01 10:00:00.5+00', NULL, 'Open'"), "6, 'Open', …");
    }

    #[test]
    fn a_condition_keeps_its_meaning() {
        let join = r#"SELECT "a"."id" FROM "line" "a" JOIN "cart" ON ("cart"."size" > 2) WHERE "cart"."id" = "a"."id" OR "a"."note" = 'x = y'"#;
        assert_eq!(
            shortened(join, &Context::default(), 30),
            "SELECT line JOIN cart ON (cart.size > 2) WHERE cart.id=id OR note='x = y'"
        );

        let nested = r#"SELECT DISTINCT "d"."M_id" FROM (SELECT "M"."id" AS "M_id" FROM "member" "M" WHERE (("M"."nick" = 'ann'))) "d" LIMIT 1"#;
        assert_eq!(shortened(nested, &Context::default(), 40), "SELECT member WHERE nick='ann'");

        let exists =
            r#"DELETE FROM "a" WHERE EXISTS (SELECT 1 FROM "b" WHERE "b"."id" = "a"."id")"#;
        let whole = "DELETE a WHERE EXISTS (SELECT 1 FROM b WHERE b.id=a.id)";
        assert_eq!(shortened(exists, &Context::default(), 30), whole);

        let by_hand = "select available, reserved from stock where product = 'tea'";
        assert_eq!(
            shortened(by_hand, &Context::default(), 45),
            "select … from stock where product = 'tea'"
        );
        assert_eq!(shortened(by_hand, &Context::default(), 38), by_hand);
    }

    #[test]
    fn an_insert_keeps_the_values_that_the_service_has_chosen() {
        let insert = r#"INSERT INTO "member"("createdAt", "updatedAt", "nick") VALUES (DEFAULT, DEFAULT, 'ann') RETURNING "id""#;
        assert_eq!(shortened(insert, &Context::default(), 30), "INSERT member ('ann'…)");
    }
}
