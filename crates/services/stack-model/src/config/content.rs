//! Reads the headers and body of a declared HTTP request or response.

use serde_json::Value;
use toml::de::DeValue;

use super::fields::{Entry, Fields, Parsed, choices};
use crate::messages::http::{Body, Content, JsonText};

pub(super) const KEYS: [&str; 4] = ["headers", "json", "form", "body"];

/// Reads a message, which also gets the headers of the client or stub that it belongs to.
pub(super) fn read(owner: &Fields<'_>, fields: &Fields<'_>) -> Parsed<Content> {
    let mut content = Content::default();
    for entry in owner.table("headers")?.0.into_iter().chain(fields.table("headers")?.0) {
        let name = entry.key;
        if name.is_empty() || name.contains(|it: char| !it.is_ascii_graphic() || it == ':') {
            return Err(entry.error(format!("{name:?} is not a valid header name")));
        }
        if ["content-length", "transfer-encoding"].contains(&&*name.to_ascii_lowercase()) {
            return Err(entry.error(format!("remove {name}; splitbrain sets the body's length")));
        }
        content.headers.retain(|it| !it.0.eq_ignore_ascii_case(name));
        content.headers.push((name.into(), entry.word()?));
    }
    for &entry in &fields.0 {
        let body = match (entry.key, entry.value.as_str()) {
            ("json", Some(text)) => Body::Json(JsonText::parse(text).map_err(|why| {
                entry.error(format!("json must be a table, a list or a JSON string: {why}"))
            })?),
            ("json", None) => Body::Json(json(entry)?),
            ("form", Some(text)) => Body::EncodedForm(text.into()),
            ("form", None) => Body::Form(entry.table().and_then(|_| json(entry))?),
            ("body", _) => Body::Text(entry.word()?),
            ("multipart", _) => {
                for table in items(entry).unwrap_or_else(|| vec![entry]) {
                    for field in table.table()?.0 {
                        add_uploads(&mut content, field)?;
                    }
                }
                Body::Multipart(json(entry)?)
            }
            ("template", _) => {
                content.files.insert(entry.text()?.into(), [].into());
                Body::Template(entry.text()?.into())
            }
            ("file", _) => {
                content.files.insert(entry.text()?.into(), [].into());
                Body::File(entry.text()?.into())
            }
            _ => continue,
        };
        if content.body.replace(body).is_some() {
            return Err(entry.error("use only one of json, form and body, or an upload"));
        }
    }
    Ok(content)
}

pub(super) fn unknown_placeholder<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> String {
    let choices = choices(name, known);
    format!("unknown placeholder {{{name}}}; {choices} (write {{{{{name}}}}} for literal braces)")
}

/// Notes the files in a multipart field. They are read later.
fn add_uploads(content: &mut Content, field: Entry<'_>) -> Parsed<()> {
    for item in field.value.as_array().into_iter().flatten() {
        add_uploads(content, Entry { value: item.get_ref(), ..field })?;
    }
    if field.value.is_table() {
        if let Some(path) = field.table()?.read("value-file", Entry::text)? {
            field.table()?.only("a field with a value-file", &["value-file"])?;
            content.files.insert(path.into(), [].into());
            return Ok(());
        }
        let upload = field.table()?.only("an upload", &["file", "body", "name", "type"])?;
        if upload.read("body", Entry::text)?.is_some() {
            let why = "an upload takes either file or body";
            return upload.get("file").map_or(Ok(()), |it| Err(it.error(why)));
        }
        let path = upload.get("file").and_then(|it| it.value.as_str());
        let path = path.ok_or_else(|| field.error("an upload needs a path: file = \"...\""))?;
        content.files.extend((!path.is_empty()).then(|| (path.into(), [].into())));
    }
    Ok(())
}

fn items(entry: Entry<'_>) -> Option<Vec<Entry<'_>>> {
    let items = entry.value.as_array()?.iter();
    Some(items.map(|item| Entry { value: item.get_ref(), ..entry }).collect())
}

/// Translates TOML to compact JSON, keeping the order of keys and the spelling of numbers.
fn json(entry: Entry<'_>) -> Parsed<JsonText> {
    JsonText::parse(&json_text(entry)?).map_err(|why| entry.error(why.to_string()))
}

fn json_text(entry: Entry<'_>) -> Parsed<String> {
    let out_of_range = || entry.error("the number is out of range");
    Ok(match entry.value {
        DeValue::String(text) => Value::from(text.as_ref()).to_string(),
        DeValue::Boolean(boolean) => boolean.to_string(),
        DeValue::Datetime(time) => Value::from(time.to_string()).to_string(),
        DeValue::Integer(_) => entry.integer::<i64>().ok_or_else(out_of_range)?.to_string(),
        DeValue::Float(float) => {
            let text = float.as_str().trim_start_matches('+');
            text.parse::<Value>().map_err(|_| out_of_range())?;
            text.into()
        }
        DeValue::Array(_) => {
            let items = items(entry).into_iter().flatten().map(json_text);
            format!("[{}]", items.collect::<Parsed<Vec<_>>>()?.join(","))
        }
        DeValue::Table(table) => {
            let mut members = Vec::new();
            for field in Fields::of(table).0 {
                members.push(format!("{}:{}", Value::from(field.key), json_text(field)?));
            }
            format!("{{{}}}", members.join(","))
        }
    })
}
