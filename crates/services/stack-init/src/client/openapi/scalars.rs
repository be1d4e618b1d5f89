//! Chooses strings and numbers, by taking the first candidate that satisfies the schema.

use std::collections::BTreeSet;

use regex_lite::RegexBuilder;
use serde_json::Value;
use splitbrain_stack_model::messages::http::{escape, expand, placeholders};

use super::names::{ends_with, is_id, is_identifying, mentions};
use super::pattern;
use super::schema::Schema;

const LENGTH_MAX: usize = 1_000;
const PATTERN_SIZE_MAX: usize = 1 << 16;

/// Generated IDs only change between passes, so each write within a pass needs its own variant.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Variant {
    /// The row that stays in the database.
    #[default]
    Kept,
    /// The row that is deleted again.
    Temporary,
    Edited,
}

impl Variant {
    fn choose<T>(self, [kept, temporary, edited]: [T; 3]) -> T {
        match self {
            Self::Kept => kept,
            Self::Temporary => temporary,
            Self::Edited => edited,
        }
    }
}

/// Each `offset` gives a different string, for an array whose items must be unique.
pub(super) fn string(
    name: &str,
    schema: &Schema<'_>,
    example: Option<&str>,
    variant: Variant,
    offset: u8,
) -> Option<String> {
    let min = schema.count("minLength").unwrap_or(0);
    let max = schema.count("maxLength").unwrap_or(LENGTH_MAX).min(LENGTH_MAX);
    let pattern = schema.text("pattern");
    let work = if pattern.is_empty() { 0 } else { PATTERN_SIZE_MAX };
    if min > max || pattern.len() > LENGTH_MAX || !schema.description.spend(work) {
        return None;
    }
    let unique = variant.choose(["{unique}", "temp-{unique}", "edit-{unique}"]);
    let short = variant.choose(["u{number}", "t{number}", "e{number}"]);
    let mut candidates = Vec::from_iter(match format_of(name, schema, example.unwrap_or("")) {
        "email" | "idn-email" => Some(format!("{unique}@example.com")),
        "uuid" | "uuid4" => Some(variant.choose(["{uuid}", "{uuid-2}", "{uuid-3}"]).into()),
        // The service might contact the address in an example.
        "uri" | "url" | "iri" => Some(format!("https://example.test/{unique}")),
        "hostname" => Some(format!("{unique}.test")),
        "username" => Some(short.into()),
        format => sample(name, format).map(|it| example.map_or(it, escape)),
    });
    let example = example.map(escape);
    candidates.extend(example.clone().filter(|_| !is_identifying(name) && !is_id(name)));
    // A pattern with lookaround or Unicode classes cannot be checked, so its example comes first.
    let regex = RegexBuilder::new(pattern).size_limit(PATTERN_SIZE_MAX).build().ok();
    let digit = variant.choose(['1', '2', '3']);
    let matching = [0, min].into_iter().filter_map(|it| pattern::matching(pattern, it, digit));
    let matching = Vec::from_iter(matching.filter(|it| !it.is_empty()));
    candidates.extend(example.iter().chain(&matching).filter(|_| regex.is_none()).cloned());
    candidates.extend([unique, short].map(String::from));
    candidates.push(short.to_owned() + &"x".repeat(min.saturating_sub(9)));
    candidates.extend(matching.iter().filter(|it| it.contains("{number}")).cloned());
    candidates.extend(example.into_iter().chain(matching));
    candidates.extend(["a", "A", "1"].map(|it| it.repeat(min.max(1).min(max))));
    let fits = |text: &String| {
        (min..=max).contains(&text.chars().count())
            && regex.as_ref().is_none_or(|it| it.is_match(text))
    };
    let mut candidates = candidates.into_iter().filter_map(|it| varied(it, offset, variant));
    candidates.find(|it| expansions(it).iter().all(fits))
}

/// Changes a template as little as possible, so that it keeps its format.
fn varied(mut template: String, offset: u8, variant: Variant) -> Option<String> {
    if offset == 0 {
        return Some(template);
    } else if template.starts_with("{uuid") {
        return Some(format!("{{uuid-{}}}", 3 * u32::from(offset) + variant.choose([1, 2, 3])));
    } else if let Some(name) = placeholders(&template).first() {
        return Some(template.replace(&format!("{{{name}}}"), &format!("{offset}{{{name}}}")));
    }
    let digit = template.rfind(|it: char| it.is_ascii_digit());
    let at = digit.or(template.rfind(|it: char| it.is_ascii_alphabetic()))?;
    let old = char::from(template.as_bytes()[at]);
    let class = ['0'..='9', 'a'..='z', 'A'..='Z'].into_iter().find(|it| it.contains(&old))?;
    let new = class.cycle().skip_while(|it| *it != old).nth(offset.into())?;
    template.replace_range(at..=at, &new.to_string());
    Some(template)
}

pub(super) fn number(
    schema: &Schema<'_>,
    example: &Value,
    variant: Variant,
    offset: u8,
) -> Option<Value> {
    // In OpenAPI 3.0, `exclusiveMinimum` is a flag. In 3.1, it is the bound itself.
    let bound = |inclusive, exclusive| match schema.get(exclusive).as_f64() {
        Some(bound) => Some((bound, true)),
        None => Some((schema.get(inclusive).as_f64()?, schema.get(exclusive) == true)),
    };
    let (min, max) = (bound("minimum", "exclusiveMinimum"), bound("maximum", "exclusiveMaximum"));
    let whole = |it: f64| it.to_string().parse::<i64>().ok();
    let step = schema.get("multipleOf").as_f64().and_then(whole).unwrap_or(1).max(1);
    let bounds = [min, max].into_iter().filter_map(|it| whole(it?.0.floor()));
    let distances = 0..=i64::from(offset) + 1;
    let near = bounds.flat_map(|bound| {
        let signed = distances.clone().flat_map(|it| [it, -it]);
        signed.map(move |it| (bound / step).saturating_add(it))
    });
    let multiples = (variant.choose([1, 1, 2])..).take(usize::from(offset) + 1).chain(near);
    let middle = min.zip(max).filter(|_| schema.kind() == "number").map(|(a, b)| a.0.midpoint(b.0));
    let candidates = multiples.map(|it: i64| it.saturating_mul(step).into()).chain([middle.into()]);
    let mut seen = BTreeSet::new();
    let valid = [example.clone()].into_iter().chain(candidates).filter(|value| {
        value.as_f64().is_some_and(|it| {
            min.is_none_or(|(min, is_exclusive)| if is_exclusive { it > min } else { it >= min })
                && max.is_none_or(
                    |(max, is_exclusive)| if is_exclusive { it < max } else { it <= max },
                )
        })
    });
    valid.filter(|it| seen.insert(it.to_string())).nth(offset.into())
}

/// The declared format, or the one that the name or example suggests.
fn format_of<'a>(name: &str, schema: &Schema<'a>, example: &str) -> &'a str {
    const ENDINGS: [(&str, &str); 7] = [
        ("email", "email"),
        ("url uri website", "uri"),
        ("uuid", "uuid"),
        ("username login handle", "username"),
        ("date", "date"),
        ("phone telephone", "phone"),
        ("currency", "currency"),
    ];
    match schema.text("format") {
        "" if example.starts_with("http") && example.contains("://") => "uri",
        "" => ENDINGS.iter().find(|it| ends_with(name, it.0)).map_or("", |it| it.1),
        format => format,
    }
}

fn sample(name: &str, format: &str) -> Option<String> {
    let date = match name {
        _ if mentions(name, "birth birthday birthdate dob") => "1990-01-01",
        _ if mentions(name, "due deadline expires expiry expiration scheduled") => "2037-01-01",
        _ if mentions(name, "end ends until to checkout") => "2023-11-02",
        _ => "2023-11-01",
    };
    let text = match format {
        "date" => date,
        "date-time" => &format!("{date}T12:00:00Z"),
        "time" => "12:00:00Z",
        "duration" => "PT1H",
        "decimal" | "int32" | "int64" => "1",
        "byte" => "dGVzdA==",
        "ipv4" => "192.0.2.1",
        "ipv6" => "2001:db8::1",
        "phone" => "+12025550123",
        "currency" => "USD",
        _ => return None,
    };
    Some(text.into())
}

/// What a template looks like early and late in a run.
fn expansions(template: &str) -> [String; 2] {
    ["visitor-1", "visitor-10-98760"].map(|unique| {
        expand(template, &|name| match name {
            "unique" => unique.into(),
            "number" => "30000019".into(),
            _ => "0a1b2c3d-0a1b-4c2d-8e3f-0a1b2c3d4e5f".into(),
        })
    })
}
