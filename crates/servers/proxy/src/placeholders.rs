//! Placeholders such as `{port}`, which tell a program where to listen and where its peers are.
//!
//! Only a name in braces is a placeholder, so JSON needs no escaping. Substituted values are not
//! scanned again. Any string is valid input, and parsing takes linear time.

/// The rules for names and escapes. Users' commands depend on both variants.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Syntax {
    /// Server arguments. Names may contain `:`, and `{{` is always one literal brace.
    Arguments,
    /// Shell commands in `system.toml`. Names are ASCII and may contain `.`, and `{{name}}` is a
    /// literal `{name}`. The shell's `${name}` and `{a..z}` and curl's `%{name}` are left alone.
    Shell,
}

/// A parsed string whose placeholders have the type `P`.
#[derive(Clone, Debug)]
pub struct Template<P> {
    /// Each placeholder, with the literal text before it.
    parts: Vec<(String, P)>,
    tail: String,
}

impl Syntax {
    /// Splits `name}rest`, given the literal text before the opening brace.
    fn split_name<'a>(self, before: &str, text: &'a str) -> Option<(&'a str, &'a str)> {
        let is_name_char = |it: char| match self {
            Self::Arguments => it.is_alphanumeric() || "-_:".contains(it),
            Self::Shell => it.is_ascii_alphanumeric() || "-_.".contains(it),
        };
        let (name, rest) = text.split_at(text.find(|it| !is_name_char(it))?);
        let is_foreign =
            self == Self::Shell && (name.contains("..") || before.ends_with(['$', '%']));
        let is_name = name.starts_with(char::is_alphabetic) && !is_foreign;
        is_name.then_some((name, rest.strip_prefix('}')?))
    }
}

impl<P> Template<P> {
    /// A string in which braces have no special meaning.
    pub fn literal(text: &str) -> Self {
        Self { parts: Vec::new(), tail: text.into() }
    }

    /// Parses `text`. Fails at the first name that `resolve` rejects.
    pub fn parse<'a, E>(
        mut text: &'a str,
        syntax: Syntax,
        resolve: impl Fn(&'a str) -> Result<P, E>,
    ) -> Result<Self, E> {
        let (mut parts, mut literal) = (Vec::new(), String::new());
        while let Some((before, after)) = text.split_once('{') {
            literal += before;
            if let Some((name, rest)) = syntax.split_name(&literal, after) {
                if syntax == Syntax::Shell && literal.ends_with('{') && rest.starts_with('}') {
                    literal += name;
                } else {
                    parts.push((std::mem::take(&mut literal), resolve(name)?));
                }
                text = rest;
            } else {
                literal.push('{');
                text = match syntax {
                    Syntax::Arguments => after.strip_prefix('{').unwrap_or(after),
                    Syntax::Shell => after,
                };
            }
        }
        Ok(Self { parts, tail: literal + text })
    }

    /// The placeholders, in order.
    pub fn placeholders(&self) -> impl Iterator<Item = &P> {
        self.parts.iter().map(|(_, placeholder)| placeholder)
    }

    /// Replaces each placeholder with its value.
    pub fn expand(&self, value: impl Fn(&P) -> String) -> String {
        let parts = self.parts.iter().map(|(text, it)| text.clone() + &value(it));
        parts.collect::<String>() + &self.tail
    }
}

impl<P> Default for Template<P> {
    fn default() -> Self {
        Self::literal("")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_syntax_has_its_own_names_and_escapes() {
        for (text, arguments, shell) in [
            (r#"{"a":{"b":{id}}}"#, r#"{"a":{"b":<id>}}"#, r#"{"a":{"b":<id>}}"#),
            ("{{id}}", "{id}}", "{id}"),
            ("{{id}", "{id}", "{<id>"),
            ("{{{id}}}", "{<id>}}", "{{id}}"),
            ("{{ {} {1} {a", "{ {} {1} {a", "{{ {} {1} {a"),
            ("${id} %{id} {a..z}", "$<id> %<id> {a..z}", "${id} %{id} {a..z}"),
            ("{a.b}{a:b}{é}", "{a.b}<a:b><é>", "<a.b>{a:b}{é}"),
        ] {
            let expanded = [Syntax::Arguments, Syntax::Shell].map(|syntax| {
                Template::parse(text, syntax, Ok::<_, ()>).unwrap().expand(|it| format!("<{it}>"))
            });
            assert_eq!(expanded, [arguments, shell]);
        }
    }
}
