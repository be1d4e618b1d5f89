//! Starts a request list with a signup and a login, and provides the credentials that it uses.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use anyhow::{Context, Result};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use splitbrain_stack_lists::is_login_password;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::dotenv::Variables;
use splitbrain_stack_model::messages::http::escape;

use super::description::Description;
use super::names::{ends_with, is_one_of, mentions, normalized, shape};
use super::operation::{FORM, Input, Operation, path_of};
use super::request::{List, Request};
use super::rows::{Row, sent_fields};
use super::scalars::Variant;
use super::schema::{Field, Schema};
use super::security::{BASIC, Session};
use super::values::Overrides;

const SIGNUP: &str = "signup register registration registrations";
const LOGIN: &str =
    "login signin token tokens session sessions auth authenticate authentication jwt";
const UNRELATED: &str = "reset change forgot confirm verify refresh logout delete invite private";
const TOKEN_FIELDS: [&str; 8] =
    ["accesstoken", "token", "access", "jwt", "authtoken", "idtoken", "sessiontoken", "key"];
/// An email address is also accepted as a username by most services.
const USERNAME: &str = "tester@example.com";
/// It has every class of character that password rules ask for.
const PASSWORD: &str = "Vq7-test-Kx92wz!";

/// Returns whether the list creates its own account.
pub(super) fn add<'a>(
    list: &mut List<'_>,
    description: &'a Description,
    operations: &[Operation<'a>],
) -> Result<bool> {
    let posts = operations.iter().filter(|it| sends_form(it) && !it.path.contains('{'));
    let forms =
        Vec::from_iter(posts.filter(|it| !mentions(it.path, UNRELATED) && it.takes_password()));
    let is_signup =
        |it: &Operation<'_>| mentions(it.path, SIGNUP) || is_one_of(&it.noun(), "user account");
    let token_path = list.security.token_url().map(|it| shape(&path_of(it)));
    let is_declared = |it: &Operation<'_>| {
        token_path
            .as_ref()
            .is_some_and(|path| *path == it.shape || *path == it.base.clone() + &it.shape)
    };
    let logins = forms
        .iter()
        .copied()
        .filter(|it| is_declared(it) || mentions(it.path, LOGIN) && !is_signup(it));
    let login =
        logins.min_by_key(|it| (!is_declared(it), token_field(it).is_none(), it.path.len()));
    let token_url = list.security.token_url().map(String::from);
    let standard = token_url.as_ref().and_then(|it| password_flow(description, it, operations));
    let login = login.or(standard.as_ref());
    let signups = forms
        .iter()
        .copied()
        .filter(|it| is_signup(it) && (it.is_public() || mentions(it.path, SIGNUP)));
    let signup = signups.min_by_key(|it| (!mentions(it.path, SIGNUP), it.path.len()));
    let signup = signup.filter(|_| login.is_some() || operations.iter().any(|it| !it.is_public()));

    let mut account = Overrides::new();
    if let Some(signup) = signup {
        // A Basic header is encoded in advance, so it cannot contain a generated name.
        let is_basic = login.is_none() && list.security.accepts(BASIC);
        let mut overrides = identity(signup, &account);
        overrides.retain(|name, _| is_basic || is_login_password(name));
        let mut request = once(list, signup, &overrides)?;
        account = sent_fields(&request.entry);
        add_nested_fields(&request.entry["json"], &mut account);
        if login.is_none() && !is_basic {
            start_session(list, &mut request, token_field(signup));
        }
        push(list, signup, "signup", request);
    }
    if let Some(login) = login {
        let mut overrides = identity(login, &account);
        overrides.insert("grant_type".into(), "password".into());
        overrides.extend(scopes(operations).map(|it| ("scope".into(), it.into())));
        let mut request = once(list, login, &overrides)?;
        let usual = if token_url.is_some() { "access_token" } else { "token" };
        let is_undescribed = login.response_fields().is_empty() && list.security.accepts("Bearer");
        let field = token_field(login).or(is_undescribed.then(|| usual.into()));
        start_session(list, &mut request, field);
        push(list, login, "login", request);
    }
    add_profile(list, operations);
    Ok(signup.is_some())
}

/// A `PUT /user` changes the account, but a `PUT /users` that responds with 201 creates one.
fn sends_form(operation: &Operation<'_>) -> bool {
    let is_new =
        operation.may_create || mentions(operation.path, SIGNUP) || mentions(operation.path, LOGIN);
    operation.method == "post" || operation.method == "put" && is_new
}

/// Adds the fields of nested objects, as in `{"credentials": {"email": ...}, "profile": {...}}`.
fn add_nested_fields(json: &Value, fields: &mut Overrides) {
    for (name, value) in json.as_object().into_iter().flatten() {
        if value.is_string() {
            fields.entry(name.clone()).or_insert_with(|| value.clone());
        }
        add_nested_fields(value, fields);
    }
}

fn add_profile(list: &mut List<'_>, operations: &[Operation<'_>]) {
    let is_profile =
        |it: &&Operation<'_>| it.method == "get" && ends_with(it.path, "me self whoami");
    if let Some(profile) = operations.iter().find(is_profile).filter(|_| !list.requests.is_empty())
        && let Ok(request) = once(list, profile, &Overrides::new())
    {
        push(list, profile, "my", request);
    }
}

/// Initial values for the variables among `placeholders`, and a note about those to replace.
pub(super) fn variables(
    placeholders: &BTreeSet<String>,
    has_signup: bool,
) -> (Variables, Option<String>) {
    let (mut variables, mut missing) = (Variables::new(), Vec::new());
    for name in placeholders.iter().filter_map(|it| it.strip_prefix("env.")) {
        let (value, is_valid) = match name {
            "USERNAME" => (USERNAME.into(), has_signup),
            "PASSWORD" => (PASSWORD.into(), has_signup || !placeholders.contains("env.USERNAME")),
            "BASIC_AUTH" => (
                STANDARD.encode(format!("{USERNAME}:{PASSWORD}")),
                has_signup && placeholders.contains("env.USERNAME"),
            ),
            _ => ("replace-me".into(), false),
        };
        variables.insert(name.into(), value);
        if !is_valid {
            missing.push(if name == "BASIC_AUTH" {
                "BASIC_AUTH (user:password in Base64)"
            } else {
                name
            });
        }
    }
    let note = format!(
        "set {} in this client's env file. The credentials must exist once [setup] has run.",
        missing.join(" and ")
    );
    (variables, (!missing.is_empty()).then_some(note))
}

/// The standard token request, for a `tokenUrl` on this service that has no entry under `paths`.
fn password_flow<'a>(
    description: &'a Description,
    url: &'a str,
    others: &[Operation<'_>],
) -> Option<Operation<'a>> {
    static BODY: LazyLock<Value> = LazyLock::new(
        || json!({ "required": ["username"], "properties": { "grant_type": {}, "username": {}, "password": {}, "scope": {} } }),
    );
    let base =
        if url.starts_with('/') { String::new() } else { format!("{}/", others.first()?.base) };
    let input = Input { schema: Schema::new(description, vec![&BODY]), example: Value::Null };
    let body = Some((FORM.into(), input));
    (!url.contains("//")).then(|| Operation {
        method: "post",
        base,
        path: url,
        body,
        ..Operation::default()
    })
}

/// Fills in a form's username and password, with the values from the signup if there was one.
fn identity(form: &Operation<'_>, account: &Overrides) -> Overrides {
    let fields = form.body_fields().into_iter().filter_map(|field| {
        let name = normalized(field.name);
        let value = if is_login_password(field.name) {
            "{env.PASSWORD}".into()
        } else if mentions(field.name, "username email login identifier identity")
            || is_one_of(&name, "user name")
        {
            let sent =
                |name| account.iter().find(|it| normalized(it.0) == name).map(|it| it.1.clone());
            [&name, "username", "email"]
                .into_iter()
                .find_map(sent)
                .unwrap_or("{env.USERNAME}".into())
        } else {
            account.get(field.name)?.clone()
        };
        Some((field.name.into(), value))
    });
    fields.collect()
}

fn scopes(operations: &[Operation<'_>]) -> Option<String> {
    let requirements = operations.iter().flat_map(|it| &it.security).flatten();
    let scopes = set_of(requirements.flat_map(|it| it.1).map(|it| escape(it)));
    (!scopes.is_empty()).then(|| Vec::from_iter(scopes).join(" "))
}

fn token_field(operation: &Operation<'_>) -> Option<String> {
    let fields = operation.response_fields();
    // In `{"token": {"value": ...}}`, the object has the telling name.
    let name_of = |field: &Field<'_>| match (field.name, field.parents.last()) {
        ("value", Some(parent)) => normalized(parent),
        (name, _) => normalized(name),
    };
    TOKEN_FIELDS.iter().find_map(|name| Some(fields.iter().find(|it| name_of(it) == *name)?.path()))
}

fn once(list: &List<'_>, operation: &Operation<'_>, overrides: &Overrides) -> Result<Request> {
    let request = list.build(operation, Variant::Kept, overrides);
    let mut request = request.with_context(|| format!("failed to draft {}", operation.label()))?;
    request.entry["once"] = true.into();
    // A global security requirement often covers the login by mistake.
    if let Some(Value::Object(headers)) = request.entry.get_mut("headers") {
        headers.retain(|_, it| !it.as_str().is_some_and(|it| it.ends_with("{env.TOKEN}")));
    }
    if let Some(entry) = request.entry.as_object_mut() {
        entry.remove("cookies");
    }
    Ok(request)
}

fn start_session(list: &mut List<'_>, request: &mut Request, token: Option<String>) {
    list.security.session = if token.is_some() { Session::Token } else { Session::Cookie };
    if let Some(field) = token {
        request.entry["capture"]["token"] = escape(&field).into();
    }
}

/// The last response with the user's ID is the best source, because a repeated signup fails.
fn push(list: &mut List<'_>, operation: &Operation<'_>, prefix: &str, mut request: Request) {
    let mut row = Row::new(operation, "user", prefix, &mut request.entry);
    // Generated IDs have other values in requests that are repeated.
    let sent = sent_fields(&request.entry);
    row.fields.retain(|_, value| !sent.values().any(|it| it == value));
    if row.id().is_some() && !operation.response_fields().is_empty() {
        list.rows.account = Some(row);
    }
    list.push(request);
}
