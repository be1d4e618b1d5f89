//! The function whose blank the tests fill, both as a scope and as Rust source.

use splitbrain_rules::{Error, Input, Rule, Scope, Type, Value};

/// The number of sets of values that each rule is evaluated with.
pub(crate) const SETS: usize = 4;

/// Each input's text, type and values. The values are Rust source.
pub(crate) const INPUTS: [(&str, &str, [&str; SETS]); 18] = [
    ("term", "u64", ["3", "0", "18446744073709551615", "7"]),
    ("index", "usize", ["1", "0", "9", "2"]),
    ("small", "u8", ["200", "0", "255", "3"]),
    ("port", "u16", ["8080", "1", "65535", "2"]),
    ("tries", "u32", ["2", "0", "70", "4294967295"]),
    ("step", "i8", ["-1", "0", "-128", "127"]),
    ("drift", "i32", ["-7", "0", "2147483647", "2"]),
    ("offset", "i64", ["5", "-1", "-9223372036854775808", "-3"]),
    ("ready", "bool", ["true", "false", "true", "false"]),
    ("last", "(u64, u64)", ["(2, 5)", "(0, 0)", "(3, 1)", "(7, 7)"]),
    ("seen", "Option<u64>", ["Some(3)", "None", "Some(0)", "Some(9)"]),
    ("from", "NodeId", ["NodeId(1)", "NodeId(0)", "NodeId(2)", "NodeId(4)"]),
    ("mine", "&[u64]", ["&[1, 4, 4]", "&[]", "&[18446744073709551615, 1]", "&[7, 0, 2, 9]"]),
    ("theirs", "&[u64]", ["&[1, 5, 4]", "&[2]", "&[]", "&[7, 0, 2]"]),
    ("acks", "&[Option<u64>]", ["&[Some(2), None]", "&[]", "&[None]", "&[Some(7), Some(1)]"]),
    ("self.voted_for", "Option<NodeId>", ["Some(NodeId(1))", "None", "Some(NodeId(0))", "None"]),
    ("cx.majority()", "usize", ["2", "1", "3", "2"]),
    ("term_at(cx, index)", "u64", ["2", "0", "5", "7"]),
];

/// The items around the function. Like serde_json's `Value`, `Json` keeps rustc from inferring the
/// other side of a comparison.
pub(crate) const ITEMS: &str = "use std::cmp::Ordering; \
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)] struct NodeId(u16); \
    struct Node { voted_for: Option<NodeId>, role: u8 } \
    struct Cx(usize, u64); \
    impl Cx { fn majority(&self) -> usize { self.0 } } \
    fn term_at(cx: &Cx, index: usize) -> u64 { cx.1 } \
    struct Json; \
    impl PartialEq<Json> for u64 { fn eq(&self, _: &Json) -> bool { false } } \
    impl PartialEq<Json> for bool { fn eq(&self, _: &Json) -> bool { false } }";

/// The inputs before this one are parameters. The others are reached through `self` and `cx`.
const PARAMETERS: usize = 15;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct NodeId(pub(crate) u16);

pub(crate) fn compile(text: &str, gives: &str) -> Result<Rule, Error> {
    let inputs = INPUTS.map(|(text, ty, _)| Input { text: text.to_owned(), ty: parse_type(ty) });
    let words = ITEMS.split(|c: char| !c.is_alphanumeric() && c != '_').map(str::to_owned);
    let scope =
        Scope { inputs: inputs.into(), gives: parse_type(gives), other_words: words.collect() };

    Rule::compile(text, &scope)
}

/// The rule's value for one set of inputs, or its panic, as the compiled function prints it.
pub(crate) fn evaluate(rule: &Rule, set: usize) -> String {
    match rule.evaluate(&INPUTS.map(|(_, _, values)| parse_value(values[set]))) {
        Ok(value) => value.to_string(),
        Err(panic) => format!("panic: {}", panic.message),
    }
}

/// A method of `Node`, on one line, in which `text` fills the blank.
pub(crate) fn source(name: &str, text: &str, gives: &str) -> String {
    let parameters = INPUTS[..PARAMETERS].iter().map(|(name, ty, _)| format!("{name}: {ty}, "));
    let parameters: String = parameters.collect();

    format!(
        "impl Node {{ fn {name}(&self, cx: &Cx, {parameters}) -> String {{ \
         let value: {gives} = {text}; format!(\"{{value:?}}\") }} }}"
    )
}

/// The arguments with which to call such a method.
pub(crate) fn arguments(set: usize) -> String {
    let values = INPUTS.map(|(_, _, values)| values[set]);
    let [parameters @ .., voted_for, majority, term] = values;
    let node = format!("&Node {{ voted_for: {voted_for}, role: 0 }}");

    format!("{node}, &Cx({majority}, {term}), {}", parameters.join(", "))
}

fn parse_type(text: &str) -> Type {
    text.parse().expect("the tests name only supported types")
}

fn parse_value(text: &str) -> Value {
    let inside = |start: &str| text.strip_prefix(start).map(|rest| &rest[..rest.len() - 1]);
    let list = |items: &str| items.split_terminator(", ").map(parse_value).collect::<Vec<_>>();

    if let Some(items) = inside("&[") {
        Value::Slice(list(items).into())
    } else if let Some(fields) = inside("(") {
        Value::Tuple(list(fields))
    } else if let Some(held) = inside("Some(") {
        Value::Option(Some(Box::new(parse_value(held))))
    } else if let Some(id) = inside("NodeId(") {
        Value::opaque(NodeId(id.parse().expect("an ID is a number")))
    } else if let Ok(number) = text.parse() {
        Value::Int(number)
    } else {
        text.parse().map_or(Value::Option(None), Value::Bool)
    }
}
