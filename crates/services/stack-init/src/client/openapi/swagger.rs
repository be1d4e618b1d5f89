//! Converts the parts of a Swagger 2.0 description that a draft needs to OpenAPI 3.
//!
//! Definitions stay where they are, so that references to them remain valid.

use serde_json::{Value, json};

/// `root` must be an object.
pub(super) fn convert(root: &mut Value) {
    root["servers"] = json!([{ "url": root["basePath"].as_str().unwrap_or("") }]);
    objects(&mut root["securityDefinitions"]).for_each(convert_scheme);
    root["components"] = json!({ "securitySchemes": root["securityDefinitions"].take() });
    objects(&mut root["responses"]).for_each(convert_response);
    objects(&mut root["parameters"]).for_each(convert_parameter);
    let mut paths = root["paths"].take();
    for path in objects(&mut paths) {
        let shared_body = take_body(root, path);
        for operation in objects(path) {
            objects(&mut operation["responses"]).for_each(convert_response);
            operation["requestBody"] = take_body(root, operation).into();
        }
        for method in ["post", "put", "patch"] {
            if path[method].is_object() && path[method]["requestBody"].is_null() {
                path[method]["requestBody"] = shared_body.clone().into();
            }
        }
    }
    root["paths"] = paths;
}

fn convert_scheme(scheme: &mut Value) {
    *scheme = match (scheme["type"].as_str(), scheme["flow"].as_str()) {
        (Some("basic"), _) => json!({ "type": "http", "scheme": "basic" }),
        (Some("oauth2"), Some("password")) => {
            let flow = json!({ "tokenUrl": scheme["tokenUrl"], "scopes": {} });
            json!({ "type": "oauth2", "flows": { "password": flow } })
        }
        (Some("oauth2"), _) => json!({ "type": "http", "scheme": "bearer" }),
        _ => return,
    };
}

fn convert_response(response: &mut Value) {
    if !response["schema"].is_null() {
        response["content"] =
            json!({ "application/json": { "schema": response["schema"].take() } });
    }
}

fn convert_parameter(parameter: &mut Value) {
    if parameter.get("schema").is_none() {
        parameter["schema"] = parameter.clone();
    }
}

/// Removes the parameters that describe a body, and returns that body.
fn take_body(root: &Value, owner: &mut Value) -> Option<Value> {
    const NAME_MAX: usize = 200;
    let mut is_multipart = owner["consumes"][0] == "multipart/form-data";
    let (mut body, mut properties, mut required) = (None, Value::Null, Vec::new());
    owner["parameters"].as_array_mut()?.retain_mut(|parameter| {
        if parameter.is_object() {
            convert_parameter(parameter);
        }
        let (declared, schema) = match parameter["$ref"].as_str() {
            Some(to) => (
                root.pointer(to.trim_start_matches('#')),
                json!({ "$ref": format!("{to}/schema") }),
            ),
            None => (Some(&*parameter), parameter["schema"].clone()),
        };
        let Some(declared) = declared else { return true };
        match (declared["in"].as_str(), declared["name"].as_str()) {
            (Some("body"), _) => body = Some(schema),
            (Some("formData"), Some(name)) if name.len() <= NAME_MAX => {
                is_multipart |= declared["type"] == "file";
                required.extend((declared["required"] == true).then(|| name.to_owned()));
                properties[name] = schema;
            }
            _ => return true,
        }
        false
    });
    let form = json!({ "properties": properties, "required": required });
    let (media_type, schema) = match body {
        Some(schema) => ("application/json", schema),
        None if properties.is_null() => return None,
        None if is_multipart => ("multipart/form-data", form),
        None => ("application/x-www-form-urlencoded", form),
    };
    Some(json!({ "content": { media_type: { "schema": schema } } }))
}

fn objects(map: &mut Value) -> impl Iterator<Item = &mut Value> {
    map.as_object_mut().into_iter().flatten().map(|it| it.1).filter(|it| it.is_object())
}
