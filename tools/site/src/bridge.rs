//! Generates the code that passes a node's values to a reader's rule, and takes its result back.
//!
//! The generated code states every type exactly. If a rule's file declares a wrong one, the module
//! doesn't compile, so the page never accepts a line that the real function would reject.

/// The engine's module, as a node's package names it.
const RULES: &str = "crate::planted::rules";
const INTEGERS: [&str; 10] =
    ["u8", "u16", "u32", "u64", "usize", "i8", "i16", "i32", "i64", "isize"];

/// An expression that has the value of `usual`, unless a reader is writing this rule.
///
/// `inputs` are the expressions that the reader may use, each with its type.
pub(crate) fn switch(rule: &str, inputs: &[(&str, &str)], gives: &str, usual: &str) -> String {
    let input = |(text, ty): &(&str, &str)| {
        let check = format!("let _: std::marker::PhantomData<{ty}> = {RULES}::type_of(&value);");
        format!("{{ let value = {text}; {check} {} }}", Shape::of(ty).to_value())
    };
    let inputs = Vec::from_iter(inputs.iter().map(input)).join(",\n");
    let (to_value, from_value) = (Shape::of(gives).to_value(), Shape::of(gives).to_native());

    format!(
        "{{
let usual_result: {gives} = {usual};
if {RULES}::is_open({rule:?}) {{
use {RULES}::Value as RuleValue;
let value = {RULES}::decide(&[{inputs}], {{ let value = usual_result; {to_value} }});
{from_value}
}} else {{
usual_result
}}
}}"
    )
}

/// The outermost part of a type.
enum Shape<'a> {
    Bool,
    Integer(&'a str),
    Tuple(Vec<&'a str>),
    Option(&'a str),
    Slice(&'a str),
    /// A type of the node, which a rule can only compare and return.
    Opaque(&'a str),
}

impl<'a> Shape<'a> {
    fn of(ty: &'a str) -> Self {
        let ty = ty.trim();
        let between = |open: &str, close: &str| ty.strip_prefix(open)?.strip_suffix(close);

        if let Some(fields) = between("(", ")") {
            Self::Tuple(split_fields(fields))
        } else if let Some(inner) = between("Option<", ">") {
            Self::Option(inner)
        } else if let Some(element) = between("&[", "]") {
            Self::Slice(element)
        } else if INTEGERS.contains(&ty) {
            Self::Integer(ty)
        } else if ty == "bool" {
            Self::Bool
        } else {
            Self::Opaque(ty)
        }
    }

    /// Code that converts the variable `value` from this type.
    fn to_value(&self) -> String {
        match self {
            Self::Bool => "RuleValue::Bool(value)".into(),
            Self::Integer(_) => "RuleValue::Int(value as i128)".into(),
            Self::Tuple(fields) => {
                let field = |(index, ty): (usize, &&str)| {
                    format!("{{ let value = value.{index}; {} }}", Shape::of(ty).to_value())
                };
                let fields = Vec::from_iter(fields.iter().enumerate().map(field));
                format!("RuleValue::Tuple(vec![{}])", fields.join(", "))
            }
            Self::Option(inner) => {
                let inner = Self::of(inner).to_value();
                format!("RuleValue::Option(value.map(|value| Box::new({inner})))")
            }
            Self::Slice(element) => {
                let element = Self::of(element).to_value();
                format!("RuleValue::Slice(value.iter().map(|&value| {element}).collect())")
            }
            Self::Opaque(_) => "RuleValue::opaque(value)".into(),
        }
    }

    /// Code that converts the variable `value` to this type.
    fn to_native(&self) -> String {
        let (pattern, result) = match self {
            Self::Bool => ("RuleValue::Bool(value)", "value".into()),
            // A `usize` has 64 bits in a rule, but only 32 in WebAssembly.
            Self::Integer(ty) => {
                ("RuleValue::Int(value)", format!("{ty}::try_from(value).unwrap_or({ty}::MAX)"))
            }
            Self::Tuple(fields) => {
                let field = |(index, ty): (usize, &&str)| {
                    let native = Shape::of(ty).to_native();
                    format!("{{ let value = fields[{index}].clone(); {native} }},")
                };
                let fields = String::from_iter(fields.iter().enumerate().map(field));
                ("RuleValue::Tuple(fields)", format!("({fields})"))
            }
            Self::Option(inner) => {
                let native = Self::of(inner).to_native();
                let result = format!("inner.map(|value| {{ let value = *value; {native} }})");
                ("RuleValue::Option(inner)", result)
            }
            Self::Slice(_) => return "compile_error!(\"a rule can't return a slice\")".into(),
            Self::Opaque(ty) => ("value", format!("value.to_opaque::<{ty}>().unwrap()")),
        };

        format!("match value {{ {pattern} => {result}, _ => unreachable!() }}")
    }
}

/// Splits the fields of a tuple at the commas that are outside all brackets.
fn split_fields(text: &str) -> Vec<&str> {
    let mut depth = 0;
    let is_separator = |character: char| {
        match character {
            '(' | '<' | '[' => depth += 1,
            ')' | '>' | ']' => depth -= 1,
            _ => {}
        }
        character == ',' && depth == 0
    };

    text.split(is_separator).collect()
}
