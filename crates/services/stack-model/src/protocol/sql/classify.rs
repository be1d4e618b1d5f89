//! Decides what a SQL statement does. Anything uncertain is a write, because mistaking a write for
//! a read loses a fault point, while the opposite only adds one.
//!
//! CAVEATS     The schema is unknown, so a write that is hidden in a view is missed.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::{Mutex, PoisonError};

use sqlparser::ast::{self, Expr, ObjectName, TableFactor, Visit, Visitor};
use sqlparser::dialect::{Dialect, MySqlDialect, PostgreSqlDialect};
use sqlparser::parser::Parser;

use super::builtins::{is_read_only, is_read_only_in_mysql};
use super::literals::{Piece, pieces};
use crate::protocol::signature::{Resource, Signature};

/// Larger or deeper statements are not parsed, and count as writes.
const LENGTH_MAX: usize = 64 << 10;
const TOKENS_MAX: usize = 4_000;
const DEPTH_MAX: usize = 32;
/// An unoptimized parser has large stack frames, and a chain of operators makes a deep tree.
const STACK_SIZE: usize = 128 << 20;
const CACHE_ENTRIES_MAX: usize = 2_000;
/// The number of characters in a call's name.
const NAME_MAX: usize = 60;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Syntax {
    Postgres,
    Mysql,
}

#[derive(Clone, Debug)]
pub(crate) struct Statement {
    pub signature: Signature,
    pub effect: Effect,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Effect {
    Housekeeping,
    Read,
    /// Reads and locks rows.
    Lock,
    Write,
    Begin,
    /// Sets, releases or rolls back to a savepoint.
    Savepoint,
    /// With `AND CHAIN`, the next transaction begins at once.
    Commit {
        chains: bool,
    },
    Rollback {
        chains: bool,
    },
}

impl Statement {
    fn new(verb: &str, mut resource: Resource, effect: Effect) -> Self {
        if let Some(name) = resource.name_mut() {
            let room = NAME_MAX.saturating_sub(verb.len() + 1);
            *name = name.trim_start_matches("public.").chars().take(room).collect();
        }
        let verb = String::from_iter(verb.to_uppercase().chars().take(NAME_MAX));
        Self { signature: Signature::new(&verb, resource), effect }
    }
}

/// Classifies a normalized statement. All runs share the results.
pub(super) fn cached(sql: String, syntax: Syntax) -> Statement {
    static CACHE: Mutex<BTreeMap<(String, Syntax), Statement>> = Mutex::new(BTreeMap::new());
    let lock = || CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    let key = (sql, syntax);
    if let Some(known) = lock().get(&key) {
        return known.clone();
    }
    let statement = match syntax {
        Syntax::Postgres => classify(&key.0, syntax),
        Syntax::Mysql => classify_mysql(&key.0),
    };
    let mut cache = lock();
    if cache.len() >= CACHE_ENTRIES_MAX {
        cache.clear();
    }
    if key.0.len() <= LENGTH_MAX {
        cache.insert(key, statement.clone());
    }
    statement
}

/// Handles the statements in which MySQL differs from PostgreSQL.
fn classify_mysql(sql: &str) -> Statement {
    const OPTIONAL: [&str; 7] =
        ["", "delayed", "high_priority", "ignore", "into", "low_priority", "quick"];
    let code = sql[..sql.floor_char_boundary(LENGTH_MAX)].replace('`', "");
    let words = code.split(|it: char| !it.is_alphanumeric() && it != '_' && it != '.');
    let words = Vec::from_iter(words.filter(|it| !OPTIONAL.contains(it)));
    let plain = |effect| Statement::new(words[0], Resource::None, effect);
    match words[..] {
        ["insert" | "replace" | "update", table, ..]
        | ["delete", "from", table, ..]
        | ["delete", _, "from", table, ..] => {
            Statement::new(words[0], Resource::Table(table.into()), Effect::Write)
        }
        ["use" | "describe" | "desc", ..] => plain(Effect::Housekeeping),
        ["select", ..] if code.contains("@@") && !words.contains(&"from") => {
            plain(Effect::Housekeeping)
        }
        // These wrap other statements.
        ["set", "statement", ..] | ["begin", "not", "atomic", ..] => plain(Effect::Write),
        ["xa", action, ..] => {
            Statement::new("xa", Resource::Function(action.into()), Effect::Write)
        }
        _ => classify(&sql.replace(" lock in share mode", " for share"), Syntax::Mysql),
    }
}

/// The leading keywords identify most statements. Those that start with a query need the parser.
fn classify(sql: &str, syntax: Syntax) -> Statement {
    let code = sql[..sql.floor_char_boundary(LENGTH_MAX)].replace('"', "").to_lowercase();
    let words = code.split(|it: char| !it.is_alphanumeric() && it != '_' && it != '.');
    let words = Vec::from_iter(words.filter(|it| !it.is_empty() && *it != "only"));
    let (verb, chains) = (words.first().copied().unwrap_or(""), words.ends_with(&["and", "chain"]));
    let plain = |effect| Statement::new(verb, Resource::None, effect);
    let on_table = |name: &str, effect| Statement::new(verb, Resource::Table(name.into()), effect);
    let unknown = |name: &str| Statement::new(verb, Resource::Function(name.into()), Effect::Write);
    let query = |sql: &str| match parse(sql, syntax) {
        Some(usage) => usage.statement(words.get(1).copied().unwrap_or("")),
        None => unknown(
            words.windows(2).find(|it| ["from", "into"].contains(&it[0])).map_or("", |it| it[1]),
        ),
    };
    match words[..] {
        ["commit" | "rollback", "prepared", ..] => unknown("prepared"),
        ["commit" | "end", ..] | ["prepare", "transaction"] => {
            Statement::new("commit", Resource::None, Effect::Commit { chains })
        }
        ["savepoint" | "release", ..] | ["rollback", "to", ..] | ["rollback", _, "to", ..] => {
            plain(Effect::Savepoint)
        }
        ["rollback" | "abort", ..] => plain(Effect::Rollback { chains }),
        ["begin" | "start", ..] => plain(Effect::Begin),
        [
            "set" | "show" | "reset" | "discard" | "deallocate" | "prepare" | "close" | "unlisten",
            ..,
        ] => plain(Effect::Housekeeping),
        ["fetch" | "move" | "listen", ..] => plain(Effect::Read),
        ["notify" | "lock" | "identify_system" | "start_replication" | "base_backup", ..] => {
            plain(Effect::Write)
        }
        ["insert" | "merge", "into", table, ..]
        | ["delete", "from", table, ..]
        | ["update", table, ..] => on_table(table, Effect::Write),
        ["copy", ..] if sql.starts_with("copy (") || sql.starts_with("copy(") => {
            query(sql.rfind(") to stdout").map_or(sql, |end| &sql["copy".len()..=end]))
        }
        ["copy", table, ..] => {
            on_table(table, if sql.contains(" to stdout") { Effect::Read } else { Effect::Write })
        }
        ["table", table] => on_table(table, Effect::Read),
        ["select" | "with" | "values" | "explain" | "declare", ..] => query(sql),
        ["call" | "execute", name, ..] => unknown(name),
        _ => unknown(""),
    }
}

fn parse(sql: &str, syntax: Syntax) -> Option<Usage> {
    if sql.len() > LENGTH_MAX || pieces(sql).filter(|it| it.0 != Piece::Space).count() > TOKENS_MAX
    {
        return None;
    }
    // The strength of a row lock makes no difference here.
    let sql =
        sql.replace(" for no key update", " for update").replace(" for key share", " for share");
    let parse = || {
        let dialect: &dyn Dialect =
            if syntax == Syntax::Mysql { &MySqlDialect {} } else { &PostgreSqlDialect {} };
        let parser = Parser::new(dialect).with_recursion_limit(DEPTH_MAX);
        let statements = parser.try_with_sql(&sql).ok()?.parse_statements().ok()?;
        let mut usage = Usage::default();
        statements.visit(&mut usage).continue_value()?;
        usage.functions.retain(|it| syntax != Syntax::Mysql || !is_read_only_in_mysql(it));
        Some(usage)
    };
    let thread = std::thread::Builder::new().stack_size(STACK_SIZE);
    std::thread::scope(|scope| thread.spawn_scoped(scope, parse).ok()?.join().ok()?)
}

/// What a statement refers to, in source order.
#[derive(Default)]
struct Usage {
    relations: Vec<String>,
    /// The relations that are not tables, but CTEs or functions.
    derived: Vec<String>,
    functions: Vec<String>,
    /// The verb of the first write, and the index of its relation.
    write: Option<(&'static str, usize)>,
    has_lock: bool,
}

impl Usage {
    /// A query without a relation is named after the first word of its select list.
    fn statement(&self, first_word: &str) -> Statement {
        let table = |name: &str| Resource::Table(name.into());
        if let Some((verb, index)) = self.write {
            let name = self.relations.get(index).map_or("", String::as_str);
            return Statement::new(verb, table(name), Effect::Write);
        }
        if let Some(name) = self.functions.iter().find(|it| !is_read_only(it)) {
            return Statement::new("select", Resource::Function(name.clone()), Effect::Write);
        }
        let is_catalog = |name: &String| name.starts_with("pg_");
        let own = self.relations.iter().find(|it| !is_catalog(it) && !self.derived.contains(it));
        let (resource, effect) = match (own, self.relations.first()) {
            (Some(name), _) if self.has_lock => (table(name), Effect::Lock),
            (None, _) if first_word == "1" || self.relations.iter().any(is_catalog) => {
                (Resource::None, Effect::Housekeeping)
            }
            (Some(name), _) | (None, Some(name)) => (table(name), Effect::Read),
            (None, None) => (table(first_word.trim_start_matches('0')), Effect::Read),
        };
        Statement::new("select", resource, effect)
    }
}

fn unquoted(name: &ObjectName) -> String {
    name.to_string().replace(['"', '`'], "").to_lowercase()
}

/// Breaks at anything that may write to an unknown table.
impl Visitor for Usage {
    type Break = ();

    fn pre_visit_statement(&mut self, statement: &ast::Statement) -> ControlFlow<()> {
        use ast::Statement::{Declare, Delete, Explain, Insert, Merge, Query, Update};
        let verb = match statement {
            Insert(_) => "insert",
            Update(_) => "update",
            Delete(_) => "delete",
            Merge(_) => "merge",
            Query(_) | Explain { .. } | Declare { .. } => return ControlFlow::Continue(()),
            _ => return ControlFlow::Break(()),
        };
        self.write.get_or_insert((verb, self.relations.len()));
        ControlFlow::Continue(())
    }

    fn pre_visit_query(&mut self, query: &ast::Query) -> ControlFlow<()> {
        let ctes = query.with.iter().flat_map(|it| &it.cte_tables);
        self.derived.extend(ctes.map(|it| it.alias.name.value.clone()));
        self.has_lock |= !query.locks.is_empty();
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, select: &ast::Select) -> ControlFlow<()> {
        if select.into.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn pre_visit_relation(&mut self, name: &ObjectName) -> ControlFlow<()> {
        self.relations.push(unquoted(name));
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
        if let TableFactor::Table { name, args: Some(_), .. } | TableFactor::Function { name, .. } =
            factor
        {
            self.functions.push(unquoted(name));
            self.derived.push(unquoted(name));
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        if let Expr::Function(function) = expr {
            self.functions.push(unquoted(&function.name));
        }
        ControlFlow::Continue(())
    }
}
