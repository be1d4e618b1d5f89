//! Guesses the JSON body of a POST request from an example, the route's handler, or its model.

use serde_json::{Map, Value, json};

use super::document::literal;
use super::project::{Project, code_lines, file_name, regex};
use super::routes::{Route, words_of};
use super::sensitive;

pub(super) type Body = Map<String, Value>;

pub(super) const UNIQUE: &str = "{unique}";
/// It satisfies the usual rules for password strength.
const PASSWORD: &str = "Test-passw0rd!";

pub(super) fn guess(project: &Project, directory: &str, route: &Route<'_>) -> Option<Body> {
    if let Some(Value::Object(example)) = &route.example {
        return Some(from_example(example));
    } else if route.takes_oauth_form() {
        return Some(
            ["username", "password"].map(|it| (it.into(), sample(it, ""))).into_iter().collect(),
        );
    }
    let code = Code { project, directory };
    let (first, rest) = route.code.split_first()?;
    let is_next_route = |line: &str| {
        regex!(r#"(?i)[.\[@](get|post|put|patch|delete|route|handlefunc)\((["'`]/|$)"#)
            .is_match(line)
    };
    let inline = Vec::from_iter(
        [*first].into_iter().chain(rest.iter().copied().take_while(|it| !is_next_route(it))),
    );
    let named = words_of(first.split_once(',').map_or(*first, |it| it.1)).rev().take(6);
    let read = |lines: Vec<&str>| accessed(&lines.join("\n")).or_else(|| code.model_in(&lines));
    // Validation middleware may need fields that the handler itself ignores.
    read(inline).or_else(|| {
        let bodies = named.filter_map(|it| code.functions(it).into_iter().find_map(read));
        Some(Body::from_iter(bodies.flatten())).filter(|it| !it.is_empty())
    })
}

fn from_example(example: &Body) -> Body {
    example.iter().map(|(name, value)| (literal(name), adapt(name, value))).collect()
}

fn adapt(name: &str, value: &Value) -> Value {
    match value {
        Value::Object(fields) => from_example(fields).into(),
        Value::Array(items) => items.iter().map(|it| adapt(name, it)).collect(),
        _ if crate::secrets::is_secret_name(name) => PASSWORD.into(),
        Value::String(_) if regex!("(?i)name|title|email|text|description").is_match(name) => {
            sample(name, "")
        }
        Value::String(text) => literal(&sensitive::scrub(text)).into(),
        Value::Number(number) if number.is_u64() && !number.is_i64() => 1.into(),
        other => other.clone(),
    }
}

/// A plausible value for a field, given its name and its type if that is known.
fn sample(name: &str, kind: &str) -> Value {
    let field = format!("{name}:{kind}").to_lowercase();
    let choices = [
        (regex!(r":.*(list|vec<|\[\])"), json!([])),
        (regex!(r":.*bool|^(is_\w+|done|completed|published|active):$"), json!(true)),
        (
            regex!(
                r":.*(int|float|decimal|number|[iuf](16|32|64))|(price|salary|total|rating|amount|quantity|stock|\bage|year|id):$"
            ),
            json!(1),
        ),
        (regex!("email"), json!("{unique}@example.com")),
        (regex!("password"), json!(PASSWORD)),
        (regex!("url|link"), json!("https://example.com/{unique}")),
        (regex!("uuid"), json!("{uuid}")),
        (regex!(":.*time"), json!("2030-01-01T00:00:00Z")),
        (regex!(r"date\b"), json!("2030-01-01")),
    ];
    choices.into_iter().find(|it| it.0.is_match(&field)).map_or(UNIQUE.into(), |it| it.1)
}

/// The fields that a handler reads from an untyped body.
fn accessed(code: &str) -> Option<Body> {
    let pattern = regex!(
        r#"\{([\w\s,]+)\} *= *(?:ctx\.)?req\w*\.body|req\w*\.body\.(\w+)|\b(?:data|json|body|payload|form|values)(?:\[|\.get\()["'](\w+)"#
    );
    let lists = pattern.captures_iter(code).filter_map(|it| it.iter().skip(1).flatten().next());
    let body = Body::from_iter(
        lists.flat_map(|it| words_of(it.as_str())).map(|it| (it.into(), sample(it, ""))),
    );
    Some(body).filter(|it| !it.is_empty())
}

struct Code<'a> {
    project: &'a Project,
    directory: &'a str,
}

impl<'a> Code<'a> {
    fn functions(&self, name: &str) -> Vec<Vec<&'a str>> {
        let mut found = self.definitions(name, regex!(r"(?:\b(?:def|fn|function|const|async(?: function| fn| def)?|func(?: \(.*?\))?) |exports\.)(\w+)"));
        // A JavaScript module may export a single anonymous function.
        let modules = self
            .project
            .sources(self.directory)
            .filter(|it| file_name(it.0).split('.').next() == Some(name));
        let exports = modules.filter_map(|(_, text)| {
            Some(
                &text
                    [regex!(r"(exports =|export default) (async|function|\()").find(text)?.end()..],
            )
        });
        found.extend(exports.map(|it| code_lines(it).take(40).collect()));
        found
    }

    /// The indented blocks whose first line defines `name`.
    fn definitions(&self, name: &str, pattern: &regex_lite::Regex) -> Vec<Vec<&'a str>> {
        let indent = |line: &str| line.len() - line.trim_start().len();
        let defines = |line: &str| {
            line.contains(name) && pattern.captures(line).is_some_and(|it| it[1] == *name)
        };
        let blocks =
            self.project.sources(self.directory).filter(|it| it.1.contains(name)).filter_map(
                |(_, text)| {
                    let mut lines = code_lines(text).filter(|it| !it.trim().is_empty());
                    let first = lines.find(|it| defines(it))?;
                    Some(
                        [first]
                            .into_iter()
                            .chain(lines.take(40).take_while(|it| indent(it) > indent(first)))
                            .collect(),
                    )
                },
            );
        blocks.take(3).collect()
    }

    /// The fields of the first parameter or variable whose type the project defines.
    fn model_in(&self, lines: &[&str]) -> Option<Body> {
        let pattern =
            regex!(r"(?:Json<|\w: |var \w+ \*?|:= (?:&|new\()?)(?:\w+(?:\.|::))*(\w*[A-Z]\w+)(<?)");
        let lines = lines.iter().map(|it| {
            it.split("->").next().unwrap_or(it).replace(": Json<", " Json<").replace(": web::", " ")
        });
        let text = Vec::from_iter(lines).join("\n");
        let types = pattern.captures_iter(&text).filter(|it| it[2].is_empty()).take(5);
        let schemas = regex!(r"\b([a-zA-Z])(\w*?)(?:_schema|Schema|Serializer|ViewSet)\b")
            .captures_iter(&text)
            .take(2);
        let schemas = schemas.flat_map(|it| {
            ["Schema", ""].map(|end| format!("{}{}{end}", it[1].to_uppercase(), &it[2]))
        });
        types
            .map(|it| it[1].to_owned())
            .chain(schemas)
            .map(|it| self.fields(&it, 2))
            .find(|it| !it.is_empty())
    }

    /// The required fields of a type, including those from up to `bases` levels of base classes.
    fn fields(&self, name: &str, bases: u8) -> Body {
        let definitions =
            self.definitions(name, regex!(r"\b(?:class|struct|type|interface) (\w+)"));
        let typed = regex!(
            r"^\s+(?:pub |readonly )?(?<name>\w+)!?: (?<type>[^=]+)(?:$|= Field\((?:\.\.\.|m))"
        );
        let tagged = regex!(r#"^\s+\w+\s+(?<type>\S+)\s+`.*json:"(?<name>\w+)"#);
        let declared = regex!(
            r"^\s+(?<name>\w+) = (?<type>models\.\w+\(|(?:fields|ma)\.\w+\(.*required=True)"
        );
        let is_optional = regex!(
            r"Option<|ForeignKey|ManyToMany|models\.\w+\($|auto_now|default=|dump_only|(blank|null)=True"
        );
        let mut bodies = definitions.iter().map(|lines| {
            let base = regex!(r"(?:\(|extends )(\w+)").captures(lines[0]).filter(|_| bases > 0);
            let mut body = base.map(|it| self.fields(&it[1], bases - 1)).unwrap_or_default();
            for field in
                lines[1..].iter().filter(|it| !is_optional.is_match(it)).filter_map(|line| {
                    [typed, tagged, declared].iter().find_map(|it| it.captures(line))
                })
            {
                if !regex!("^id$|_at$|At$").is_match(&field["name"]) {
                    body.insert(field["name"].into(), sample(&field["name"], &field["type"]));
                }
            }
            body
        });
        bodies.find(|it| !it.is_empty()).unwrap_or_default()
    }
}
