//! Rejects a check whose own text shows that it cannot fail.
//!
//! An error stops the test, so each rule here must hold whatever the data is. What only a run can
//! show, such as a query on a table that nobody writes, is left to the `stack-run` crate.

use std::sync::LazyLock;

use regex_lite::Regex;

use super::model::{Check, Rule, Times};
use super::presets::Dialect;
use crate::protocol::sql_outline;

/// The first words of the statements that can return rows. The last two read a file.
const QUERIES: [&str; 16] = [
    "()", "call", "check", "copy", "desc", "describe", "execute", "explain", "fetch", "pragma",
    "select", "show", "table", "values", "\\", "source",
];
/// The statements that can follow `WITH`.
const AFTER_WITH: [&str; 7] = ["select", "values", "table", "insert", "update", "delete", "merge"];

/// Why the check cannot fail, and what to do about it. Only a query has a `dialect`.
pub(super) fn reason(check: &Check, dialect: Option<Dialect>) -> Option<&'static str> {
    match dialect {
        Some(dialect) => of_query(&check.source, &check.rule, dialect),
        None => of_command(&check.source, &check.rule),
    }
}

fn of_query(sql: &str, rule: &Rule, dialect: Dialect) -> Option<&'static str> {
    let statements = sql_outline(sql, dialect == Dialect::Mysql);
    if statements.is_empty() {
        return Some("its SQL is empty, or only a comment. Put the query on a line of its own");
    }

    let queries = Vec::from_iter(statements.iter().filter(|words| has_result(words)));
    if queries.is_empty() {
        return Some("its SQL is not a query. Use a SELECT that returns the rows to check");
    }

    match rule {
        Rule::Passes if queries.iter().all(|words| is_always_empty(words)) => {
            Some("its query returns no rows, whatever the data is")
        }
        Rule::Once { times: Times::ExactlyOnce | Times::AtMostOnce, .. }
            if queries.iter().all(|words| is_distinct(words)) =>
        {
            Some("DISTINCT hides duplicates. Remove it, or use at-least-once")
        }
        Rule::Once { times: Times::ExactlyOnce | Times::AtMostOnce, .. }
            if queries.iter().all(|words| is_grouped_by_result(words)) =>
        {
            Some("GROUP BY hides duplicates. Select one row for each effect")
        }
        _ => None,
    }
}

fn has_result(words: &[String]) -> bool {
    let has = |wanted: &str| words.iter().any(|word| word == wanted);
    let verb = match words[0].as_str() {
        "with" => words.iter().map(String::as_str).find(|word| AFTER_WITH.contains(word)),
        first => Some(first),
    };

    // `SELECT ... INTO` stores its rows instead of returning them.
    has("returning") || verb.is_none_or(|verb| QUERIES.contains(&verb)) && !has("into")
}

fn is_always_empty(words: &[String]) -> bool {
    static NEVER_TRUE: LazyLock<Regex> = LazyLock::new(|| {
        let condition = r"false|0|1 = [02]|0 = 1|1 (< >|! =) 1|[\w.\x22 ]+ (=|< >|! =) null";
        let pattern = format!(r" (where|and) ({condition})( and | order | limit |$)");
        Regex::new(&pattern).expect("the pattern is valid")
    });
    let text = words.join(" ").replace(" is not ", " is ");
    let has = |wanted: &str| text.split(' ').any(|word| word == wanted);

    // Each of these can bring back rows that the condition has removed.
    let has_other_rows = ["or", "union", "case", "between", "not"].into_iter().any(has);
    // An outer join also keeps the rows that fail its own condition.
    let filter = text.find(" where ").map_or("", |start| &text[start..]);
    let is_never_true = NEVER_TRUE.is_match(filter) || compares_column_with_itself(filter);

    text.ends_with(" limit 0") || is_never_true && !has_other_rows
}

/// Whether one of the conditions says that a column differs from itself.
fn compares_column_with_itself(filter: &str) -> bool {
    let conditions = filter.trim_start_matches(" where ").split(" and ");
    let mut sides = conditions.flat_map(|condition| {
        [" < > ", " ! = ", " < ", " > "].map(|operator| condition.split_once(operator))
    });

    // The outline hides what is in strings and parentheses, so those may differ.
    let is_column = |side: &str| !side.contains(['(', '\'']);
    sides.any(|sides| sides.is_some_and(|(left, right)| left == right && is_column(left)))
}

fn is_grouped_by_result(words: &[String]) -> bool {
    let text = words.join(" ");
    let Some((selected, _)) = text.split_once(" from ") else { return false };
    let Some((_, rest)) = text.split_once(" group by ") else { return false };

    let ends = [" having ", " order ", " limit "].into_iter().filter_map(|word| rest.find(word));
    let key = &rest[..ends.min().unwrap_or(rest.len())];
    !text.contains(" union ") && (key == "1" || selected.strip_prefix("select ") == Some(key))
}

fn is_distinct(words: &[String]) -> bool {
    let has_more_rows = words.iter().any(|word| word == "union" || word == "on");
    words.get(1).is_some_and(|word| word == "distinct") && !has_more_rows
}

fn of_command(source: &str, rule: &Rule) -> Option<&'static str> {
    static PATTERNS: LazyLock<[Regex; 6]> = LazyLock::new(|| {
        [
            r#"'[^']*'|"[^"]*"|(?m:(?:^|\s)#.*)"#,
            r"\b(exit|return) [^0]|\bexit\s*($|[;)}\n])|\bexec |\bset -\w*e|errexit|pipefail|<<",
            r"(^|[;|\n])\s*(true|:|exit 0|(echo|printf|sleep)\b[^;&|\n]*)$|\|\s*(cat|tee|head|tail|wc|sort|uniq)\b[^;&|\n]*$",
            r#"^(test|\[) [\w\s=!'"-]*\]?$"#,
            r"^(psql|mysql|mariadb|sqlite3|redis-cli|curl) [^;&|<\n]*$",
            r"(?i)^curl\b.* (-\w*f|--fail)|^redis-cli\b.* -e\b| -\w*f\b|--file|\b(assert|raise|signal|call|source|read)\b|/ ?(case|count|\()|select [\w.]+\([^()]*\)\s*;?['\x22]",
        ]
        .map(|pattern| Regex::new(pattern).expect("the patterns are valid"))
    });
    let [quoted, may_exit, ends_well, comparison, only_prints, reports_errors] = &*PATTERNS;

    let without_quotes = |found: &regex_lite::Captures<'_>| {
        if found[0].starts_with(['\'', '"']) { "x" } else { "" }
    };
    let command = quoted.replace_all(source, without_quotes);
    let command = command.trim().trim_end_matches(';');
    let tests_file =
        command.contains("[ -") || command.contains("test -") || command.contains("! -");

    match rule {
        _ if command.is_empty() => Some("its command is empty, or only a comment"),
        Rule::Once { times: Times::ExactlyOnce | Times::AtMostOnce, .. }
            if command.ends_with("sort -u") || command.ends_with("| uniq") =>
        {
            Some("its last command hides duplicates. Remove that, or use at-least-once")
        }
        _ if !matches!(rule, Rule::Passes) || may_exit.is_match(command) => None,
        Rule::Passes if ends_well.is_match(command) => Some("its last command always exits with 0"),
        Rule::Passes if comparison.is_match(source.trim()) && !tests_file => {
            Some("it only compares constants")
        }
        Rule::Passes if only_prints.is_match(command) && !reports_errors.is_match(source) => Some(
            "it prints a result, but only its exit code counts. Use `sql` or `curl -f`, or pipe the result to grep",
        ),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use crate::config::config_error;

    #[track_caller]
    fn check(database: &str, keys: &str, expected: &str) {
        let text = format!(
            "machines.db = {database}\n\
             clients.c.requests = [{{ name = 'pay', post = '{{db}}/{{unique}}' }}]\n\
             [checks.paid]\n{keys}"
        );
        let error = config_error(&text).unwrap_or_default();
        assert!(
            error.contains(expected) && error.is_empty() == expected.is_empty(),
            "{keys}: {error}"
        );
    }

    #[test]
    fn sql_must_be_able_to_return_rows_in_every_database() {
        for database in ["'postgres'", "'mariadb'", "{ run = 'x', sqlite = '{data}/db' }"] {
            for (sql, expected) in [
                ("-- no debts: select * from debts", "only a comment"),
                ("/* select * from debts */ ;", "only a comment"),
                ("delete from debts", "not a query"),
                ("begin; commit", "not a query"),
                ("selcet * from debts", "not a query"),
                ("select * into copies from debts", "not a query"),
                ("with old as (select 1) delete from debts", "not a query"),
                ("select * from debts where paid = NULL", "whatever the data"),
                ("select * from debts where 1=0 order by id;", "whatever the data"),
                (
                    "select * from a left join b on a.id = b.id where b.id = null",
                    "whatever the data",
                ),
                ("select * from a left join b on a.id = b.id and b.id = null", ""),
                ("select * from debts d where paid and d.sum <> d.sum", "whatever the data"),
                ("select * from debts a, debts b where a.sum <> b.sum", ""),
                ("select * from debts where abs(sum) > abs(paid)", ""),
                ("select * from debts limit 0", "whatever the data"),
                ("-- debts\nselect * from debts where paid is null", ""),
                ("select * from debts where sum > 0 or paid = null", ""),
                ("select * from debts where sum between 1 and 0", ""),
                ("select * from debts where not exists (select 1 where false)", ""),
                ("begin; with old as (select 1) select * from old for update; commit", ""),
                ("(select 1 from a) except (select 1 from b)", ""),
                ("delete from debts returning id", ""),
            ] {
                check(database, &format!("sql = {sql:?}"), expected);
            }
        }
        check("'mariadb'", "sql = '# select * from debts'", "only a comment");
    }

    #[test]
    fn a_command_must_be_able_to_exit_with_an_error() {
        for (command, expected) in [
            ("# ./check", "only a comment"),
            ("true", "always exits with 0"),
            ("./check || true # for now", "always exits with 0"),
            ("./check | tee log", "always exits with 0"),
            ("./check; echo 'a;b';", "always exits with 0"),
            ("./check || echo bad", "always exits with 0"),
            ("./check && echo ok || echo bad", "always exits with 0"),
            ("psql {db} -c 'select assert_balanced()'", ""),
            ("test 1 = 1", "constants"),
            ("curl {db}", "only its exit code"),
            ("psql {db} -c 'select * from debts;'", "only its exit code"),
            ("./check", ""),
            ("./check && echo ok", ""),
            ("./check || exit 1; echo ok", ""),
            ("cat report", ""),
            ("test -f report", ""),
            ("test \"$(./count)\" = 1", ""),
            ("curl -sf {db}", ""),
            ("curl {db} | grep 7", ""),
            ("psql {db} -v ON_ERROR_STOP=1 -f check.sql", ""),
        ] {
            check("'postgres'", &format!("run = {command:?}"), expected);
        }
    }

    #[test]
    fn exactly_once_must_be_able_to_see_duplicates() {
        for keys in ["sql = 'select distinct id from paid'", "run = './list | sort -u'"] {
            check("'postgres'", &format!("exactly-once = 'pay'\n{keys}"), "hides duplicates");
            check("'postgres'", &format!("at-least-once = 'pay'\n{keys}"), "");
        }
    }
}
