//! Writes TOML with comments. All of the project's text passes through here to be escaped.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::regex;

const WIDTH: usize = 78;
pub const GUESS: &str = "GUESS:";
pub const TODO: &str = "TODO:";

#[derive(Default)]
pub struct Document(pub String);

/// Hands out names that are valid and unique in a `system.toml`.
#[derive(Default)]
pub struct Names(BTreeSet<String>);

impl Document {
    pub fn line(&mut self, line: &str) {
        self.0.extend([line, "\n"]);
    }

    pub fn table(&mut self, name: &str) {
        self.line(&format!("\n[{name}]"));
    }

    pub fn set(&mut self, name: &str, value: impl Into<Value>) {
        self.line(&format!("{} = {}", key(name), inline(&value.into())));
    }

    /// Sets a key that takes a string or a list, unless there are no items.
    pub fn set_list(&mut self, name: &str, items: &[String]) {
        match items {
            [] => {}
            [item] => self.set(name, item.as_str()),
            _ => self.set(name, items),
        }
    }

    pub fn comment(&mut self, text: &str) {
        self.0 += &wrap("# ", text);
    }

    pub fn guess(&mut self, text: &str) {
        self.comment(&format!("{GUESS} {text}"));
    }

    pub fn todo(&mut self, text: &str) {
        self.comment(&format!("{TODO} {text}"));
    }
}

impl Names {
    pub fn add(&mut self, wanted: &str) -> String {
        let valid =
            wanted.chars().map(|it| if it.is_ascii_alphanumeric() || it == '_' { it } else { '-' });
        let mut base = String::from_iter(valid.take(30));
        if regex!(r"^([^A-Za-z]|setup-|(id|index|seed|port|data|peer|peer-port|localhost|unique|uuid|number|)$)").is_match(&base) {
            base.insert_str(0, "app_");
        }
        // `app-1` is the name of an instance of `app`.
        let stem = |name: &str| {
            name.trim_end_matches(|it: char| it.is_ascii_digit())
                .strip_suffix('-')
                .map(String::from)
        };
        let is_free = |name: &String| {
            !self.0.contains(name)
                && !stem(name).is_some_and(|it| self.0.contains(&it))
                && self.0.iter().all(|it| stem(it).as_ref() != Some(name))
        };
        let numbered = (2..).map(|number| format!("{base}_{number}"));
        let name =
            [base.clone()].into_iter().chain(numbered).find(is_free).expect("the list has no end");
        self.0.insert(name.clone());
        name
    }
}

/// Wraps a paragraph, and drops any control characters.
pub fn wrap(prefix: &str, text: &str) -> String {
    let words = text.split(|char: char| char == ' ' || char.is_control());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();

    let lines = splitbrain_term::text::wrap(&words.join(" "), WIDTH, prefix, prefix);
    lines.join("\n") + "\n"
}

/// Escapes anything that would be read as a placeholder.
pub fn literal(text: &str) -> String {
    let escape = |found: &regex_lite::Captures<'_>| match &found[0] {
        other if !other.starts_with('{') || other.contains("..") => other.to_owned(),
        name => format!("{{{name}}}"),
    };
    regex!(r"[$%]?\{[A-Za-z][\w.-]*\}").replace_all(&text.replace('\0', ""), escape).into()
}

pub fn key(name: &str) -> String {
    if regex!(r"^[\w-]+$").is_match(name) { name.into() } else { inline(&name.into()) }
}

/// A TOML value on one line. Apart from DEL, TOML escapes strings in the same way as JSON.
pub fn inline(value: &Value) -> String {
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            let fields = fields
                .iter()
                .filter(|it| !it.1.is_null())
                .map(|it| format!("{} = {}", key(it.0), inline(it.1)));
            format!("{{ {} }}", Vec::from_iter(fields).join(", "))
        }
        Value::Array(items) => format!(
            "[{}]",
            Vec::from_iter(items.iter().filter(|it| !it.is_null()).map(inline)).join(", ")
        ),
        _ => value.to_string().replace('\x7f', "\\u007f"),
    }
}
