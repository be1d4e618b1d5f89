//! Reads the tables and their columns from the statements that created them.
//!
//! SQLite accepts nearly anything as a column's type or expression, so a general SQL parser would
//! reject some valid tables. Names, keys and defaults only need the words outside parentheses.

use serde_json::{Map, Value};

use super::image::{Image, PageNumber};
use super::record;
use super::tree::{self, Cell};

const SCHEMA_ROOT: PageNumber = 1;
const CONSTRAINTS: [&str; 5] = ["check", "constraint", "foreign", "primary", "unique"];

pub(super) struct Table {
    pub(super) name: String,
    pub(super) root: PageNumber,
    /// The columns that are stored, in the order of their values.
    pub(super) columns: Vec<Column>,
}

pub(super) struct Column {
    pub(super) name: String,
    pub(super) is_key: bool,
    is_integer: bool,
    /// Its value in the rows from before it was added.
    default: Value,
}

#[derive(PartialEq)]
enum Token {
    Word(String),
    Quoted(String),
    Symbol(char),
}

pub(super) fn tables(image: &Image) -> Option<Vec<Table>> {
    if image.is_empty() {
        return Some(Vec::new());
    }

    let (mut tables, mut virtual_tables) = (Vec::new(), Vec::new());
    for page in tree::row_pages(image, SCHEMA_ROOT)? {
        for cell in tree::cells(image, page)? {
            let values = record::values(image, &cell.record)?;
            let [kind, name, _, root, sql] = &values[..] else { return None };
            let name = name.as_str()?;
            if kind != "table" || name.starts_with("sqlite_") {
                continue;
            }
            match PageNumber::try_from(root.as_u64().unwrap_or(0)).ok()? {
                0 => virtual_tables.push(format!("{name}_")),
                root => tables.push(Table::parse(name, root, sql.as_str()?)?),
            }
        }
    }

    // A search index keeps its inner workings in tables, and those depend on the order of writes.
    tables.retain(|table| {
        let mut parts = virtual_tables.iter().filter_map(|prefix| table.name.strip_prefix(prefix));
        parts.all(|part| part == "content")
    });
    Some(tables)
}

impl Table {
    fn parse(name: &str, root: PageNumber, sql: &str) -> Option<Self> {
        let tokens = tokens(sql);
        let (definitions, options) = parenthesized(&tokens)?;

        let (mut columns, mut key) = (Vec::new(), Vec::new());
        for definition in definitions {
            let first = definition.first()?;
            let is_constraint = CONSTRAINTS.iter().any(|word| first.is(word));
            let primary = outermost(definition).position(|token| token.is("primary"));
            match primary {
                Some(_) if is_constraint => key = key_columns(definition)?,
                Some(_) => key = vec![first.name()?],
                None => {}
            }
            if !is_constraint && is_stored(definition) {
                columns.push(Column::parse(definition)?);
            }
        }

        let position_in_key = |name: &str| key.iter().position(|it| it.eq_ignore_ascii_case(name));
        for column in &mut columns {
            column.is_key = position_in_key(&column.name).is_some();
        }
        if options.iter().any(|token| token.is("without")) {
            columns.sort_by_key(|column| position_in_key(&column.name).unwrap_or(usize::MAX));
        }
        Some(Self { name: name.into(), root, columns })
    }

    /// A row as a JSON object.
    pub(super) fn row(&self, image: &Image, cell: &Cell) -> Option<String> {
        let mut values = record::values(image, &cell.record)?.into_iter();
        let has_single_key = self.columns.iter().filter(|column| column.is_key).count() == 1;

        let mut row = Map::new();
        for column in &self.columns {
            let value = values.next().unwrap_or_else(|| column.default.clone());
            let is_rowid = has_single_key && column.is_key && column.is_integer && value.is_null();
            row.insert(column.name.clone(), if is_rowid { cell.rowid.into() } else { value });
        }
        Some(Value::from(row).to_string())
    }
}

impl Column {
    fn parse(definition: &[Token]) -> Option<Self> {
        let mut default = outermost(definition).skip_while(|token| !token.is("default")).skip(1);
        let default = match default.next() {
            Some(Token::Quoted(text)) => text.as_str().into(),
            Some(Token::Word(word)) => {
                serde_json::from_str(&word.to_lowercase()).unwrap_or_default()
            }
            _ => Value::Null,
        };
        let kind = definition.get(1).and_then(Token::name).unwrap_or_default();
        Some(Self {
            name: definition.first()?.name()?.into(),
            is_key: false,
            is_integer: kind.eq_ignore_ascii_case("integer"),
            default: default.as_bool().map_or(default, |is_true| u8::from(is_true).into()),
        })
    }
}

impl Token {
    fn is(&self, keyword: &str) -> bool {
        matches!(self, Self::Word(word) if word.eq_ignore_ascii_case(keyword))
    }

    fn name(&self) -> Option<&str> {
        match self {
            Self::Word(name) | Self::Quoted(name) => Some(name),
            Self::Symbol(_) => None,
        }
    }
}

/// A generated column has no value in the file, unless it asks for one.
fn is_stored(definition: &[Token]) -> bool {
    let has = |keyword| outermost(definition).skip(1).any(|token| token.is(keyword));
    !has("as") || has("stored")
}

fn key_columns(constraint: &[Token]) -> Option<Vec<&str>> {
    let primary = constraint.iter().position(|token| token.is("primary"))?;
    let (items, _) = parenthesized(&constraint[primary..])?;
    items.into_iter().map(|item| item.first()?.name()).collect()
}

/// The items of the first list in parentheses, and the tokens after it.
fn parenthesized(tokens: &[Token]) -> Option<(Vec<&[Token]>, &[Token])> {
    let mut start = tokens.iter().position(|token| *token == Token::Symbol('('))? + 1;
    let (mut items, mut depth) = (Vec::new(), 0);
    for (index, token) in tokens.iter().enumerate().skip(start) {
        match (token, depth) {
            (Token::Symbol(','), 0) => {
                items.push(&tokens[start..index]);
                start = index + 1;
            }
            (Token::Symbol(')'), 0) => {
                items.push(&tokens[start..index]);
                return Some((items, &tokens[index + 1..]));
            }
            (Token::Symbol('('), _) => depth += 1,
            (Token::Symbol(')'), _) => depth -= 1,
            _ => {}
        }
    }
    None
}

/// The tokens that are outside all parentheses.
fn outermost(tokens: &[Token]) -> impl Iterator<Item = &Token> {
    let mut depth = 0;
    tokens.iter().filter(move |token| {
        depth +=
            i32::from(**token == Token::Symbol('(')) - i32::from(**token == Token::Symbol(')'));
        depth == 0
    })
}

fn tokens(sql: &str) -> Vec<Token> {
    let is_word = |it: char| it.is_alphanumeric() || "_$.".contains(it) || !it.is_ascii();
    let (mut tokens, mut rest) = (Vec::new(), sql.trim_start());
    while let Some(first) = rest.chars().next() {
        let after_first = &rest[first.len_utf8()..];
        rest = if rest.starts_with("--") {
            rest.split_once('\n').map_or("", |(_, after)| after)
        } else if let Some(comment) = rest.strip_prefix("/*") {
            comment.split_once("*/").map_or("", |(_, after)| after)
        } else if "'\"`[".contains(first) {
            let (text, after) = quoted(after_first, if first == '[' { ']' } else { first });
            tokens.push(Token::Quoted(text));
            after
        } else if is_word(first) || first == '-' {
            let after = after_first.trim_start_matches(is_word);
            tokens.push(Token::Word(rest[..rest.len() - after.len()].into()));
            after
        } else {
            tokens.push(Token::Symbol(first));
            after_first
        };
        rest = rest.trim_start();
    }
    tokens
}

/// The text up to a closing quote, and what follows it. A doubled quote stands for itself.
fn quoted(mut rest: &str, quote: char) -> (String, &str) {
    let mut text = String::new();
    loop {
        let (part, after) = rest.split_once(quote).unwrap_or((rest, ""));
        text.push_str(part);
        let Some(more) = after.strip_prefix(quote) else { return (text, after) };
        text.push(quote);
        rest = more;
    }
}
