//! Tests the request lists that are drafted from OpenAPI descriptions.

use serde_json::{Value, json};
use splitbrain_stack_model::config::METHODS;

use super::description::{child, entries};
use super::*;
use crate::project::yaml;

const TRACKER: &str = "
openapi: 3.1.0
servers: [{url: 'https://prod.example.com/{v}/', variables: {v: {default: '1'}}}]
security: [{auth: []}]
components:
  securitySchemes: {auth: {type: http, scheme: bearer}}
x-user: &user {content: {application/json: {schema: {required: [email, password], properties: {email: {}, password: {example: hunter2}}}}}}
x-named: &named {content: {application/json: {schema: {required: [name]}}}}
x-created: &created {201: {content: {application/json: {schema: {properties: {data: {properties: {id: {}}}}}}}}}
paths:
  /users: {post: {security: [], requestBody: *user, responses: *created}}
  /users/{id}: {delete: {}}
  /users/{id}/ban: {post: {requestBody: *named}}
  /login: {post: {requestBody: *user, responses: {200: {content: {application/json: {schema: {properties: {accessToken: {}}}}}}}}}
  /log-out: {post: {requestBody: *named}}
  /comments: {post: {requestBody: {content: {application/json: {schema: {required: [taskId, author_id]}}}}}}
  /projects: {post: {requestBody: *named, responses: *created}, delete: {}}
  /projects/{id}: {get: {}, put: {requestBody: *named}, delete: {}}
  /projects/{id}/tasks: {post: {responses: {201: {headers: {Location: {}}}}}}
  /tasks/{id}: {get: {}}
";

fn draft(text: &str) -> Result<ClientDraft> {
    let draft = draft_client(text, "web")?;
    let toml = format!("machines.web = 'app'\n{}", draft.to_toml("visitor"));
    assert_eq!(splitbrain_stack_model::config::config_error(&toml), None, "{toml}");
    Ok(draft)
}

fn urls(draft: &ClientDraft) -> Vec<String> {
    let url = |request: &Value| {
        METHODS.iter().find_map(|it| Some(format!("{it} {}", request[it].as_str()?)))
    };
    draft.requests.iter().filter_map(url).collect()
}

fn with_field(schema: &str) -> String {
    let paths = "{/a: {post: {requestBody: {content: {application/json: {schema: {required: [f], properties: {f: {$ref: '#/f'}}}}}}}}}";
    format!("openapi: 3.1.0\npaths: {paths}\nf: {schema}")
}

#[test]
fn a_list_logs_in_links_ids_and_spares_its_account() {
    let draft = draft(TRACKER).unwrap();
    assert_eq!(
        urls(&draft),
        [
            "post {web}/1/users",
            "post {web}/1/login",
            "post {web}/1/projects",
            "put {web}/1/projects/{temp_project_id}",
            "delete {web}/1/projects/{temp_project_id}",
            "post {web}/1/projects",
            "get {web}/1/projects/{project_id}",
            "post {web}/1/projects/{project_id}/tasks",
            "get {web}/1/tasks/{task_id}",
            "post {web}/1/comments",
        ]
    );
    let requests = &draft.requests;
    assert_eq!(
        requests[0]["json"],
        json!({ "email": "{unique}@example.com", "password": "{env.PASSWORD}" })
    );
    assert_eq!(requests[1]["json"], requests[0]["json"]);
    assert_eq!(requests[1]["capture"], json!({ "token": "accessToken" }));
    assert_eq!(
        [2, 3, 5].map(|it| &requests[it]["json"]["name"]),
        ["temp-{unique}", "edit-{unique}", "{unique}"]
    );
    assert_eq!(requests[5]["capture"], json!({ "project_id": "data.id" }));
    assert_eq!(requests[7]["capture"]["task_id"], "location /1/projects/*/tasks/{}");
    assert_eq!(requests[9]["json"], json!({ "taskId": "{task_id}", "author_id": "{signup_id}" }));
    assert_eq!(Vec::from_iter(draft.credentials.keys()), ["PASSWORD"]);
    assert!(draft.notes.concat().contains("POST /log-out"));
}

#[test]
fn each_security_scheme_gets_its_credentials() {
    for (scheme, expected) in [
        ("{type: http, scheme: Basic}", "Basic {env.BASIC_AUTH}"),
        ("{type: apiKey, in: header, name: X-API-Key}", r#""X-API-Key":"{env.API_KEY}""#),
        ("{type: apiKey, in: query, name: key}", "/a?key={env.KEY}"),
        ("{type: apiKey, in: cookie, name: sid}", r#""cookies":{"sid":"{env.SID}"}"#),
        (
            "{type: apiKey, in: header, name: Authorization, description: Token <key>}",
            "Token {env.TOKEN}",
        ),
        ("{type: oauth2, flows: {password: {tokenUrl: token, scopes: {}}}}", "Bearer {token}"),
        (
            "{type: oauth2, flows: {password: {tokenUrl: 'https://sso.test/t', scopes: {}}}}",
            "Bearer {env.TOKEN}",
        ),
    ] {
        let security =
            format!("\nsecurity: [s: []]\ncomponents:\n securitySchemes:\n  s: {scheme}");
        let draft = draft(&(with_field("{}") + &security)).unwrap();
        let request = draft.requests.last().unwrap().to_string();
        assert!(request.contains(expected) && draft.notes[0].contains("env file"), "{request}");
    }
    let text = TRACKER.replace("http, scheme: bearer", "apiKey, in: cookie, name: sid");
    let requests = draft(&text.replace("accessToken", "ok")).unwrap().requests;
    assert_eq!(requests[6], json!({ "get": "{web}/1/projects/{project_id}" }));
}

#[test]
fn values_satisfy_their_schemas() {
    for (schema, expected) in [
        ("{type: integer, minimum: 5, exclusiveMinimum: true}", json!(6)),
        ("{type: ['null', integer], exclusiveMinimum: 10.0, multipleOf: 5}", json!(15)),
        ("{type: number, exclusiveMinimum: 0, exclusiveMaximum: 1}", json!(0.5)),
        ("{anyOf: [{type: 'null'}, {enum: ['1', b]}]}", json!("1")),
        ("{allOf: [{type: string}, {maxLength: 10}]}", json!("u{number}")),
        (r"{pattern: '^[A-Z]{2}-\d+$'}", json!("AA-1{number}")),
        (r"{pattern: '^\p{L}+$'}", json!("a")),
        ("{example: 'Hi {env.HOME}'}", json!("Hi {{env.HOME}}")),
        ("{example: 'https://hooks.example.com'}", json!("https://example.test/{unique}")),
        (
            "{minItems: 3, uniqueItems: true, items: {type: string}}",
            json!(["{unique}", "1{unique}", "2{unique}"]),
        ),
        ("{minItems: 2, uniqueItems: true, items: {format: uuid}}", json!(["{uuid}", "{uuid-4}"])),
        (
            "{minItems: 2, uniqueItems: true, items: {format: date}}",
            json!(["2023-11-01", "2023-11-02"]),
        ),
        ("{minItems: 2, uniqueItems: true, items: {pattern: '^[A-Z]{2}$'}}", json!(["AA", "AB"])),
        ("{minItems: 3, uniqueItems: true, items: {type: integer, maximum: 2}}", json!([1, 2, 0])),
        (
            "{minItems: 2, uniqueItems: true, items: {type: object, required: [a]}}",
            json!([{ "a": "{unique}" }, { "a": "1{unique}" }]),
        ),
        ("{minItems: 2, uniqueItems: true, items: {enum: [a, b]}}", json!(["a", "b"])),
        (
            "{required: [a, b], properties: {a: {readOnly: true}, b: {const: 3}, c: {$ref: '#/f'}}}",
            json!({ "b": 3 }),
        ),
    ] {
        assert_eq!(
            draft(&with_field(schema)).unwrap().requests[0]["json"]["f"],
            expected,
            "{schema}"
        );
    }
}

#[test]
fn ids_can_come_from_links_or_from_the_client() {
    let draft = draft("openapi: 3.0.0\npaths:
  /jobs: {post: {responses: {201: {links: {a: {operationId: poll, parameters: {t: '$response.body#/meta/ticket'}}}}}}}
  /queue/{t}: {get: {operationId: poll}}
  /keys/{k}: {parameters: [{name: k, in: path, required: true, schema: {}}], put: {responses: {201: {}}}, get: {}}").unwrap();
    assert_eq!(
        urls(&draft),
        [
            "put {web}/keys/{unique}",
            "put {web}/keys/{unique}",
            "get {web}/keys/{unique}",
            "post {web}/jobs",
            "get {web}/queue/{job_meta_ticket}"
        ]
    );
}

const SWAGGER: &str = "swagger: '2.0'\nbasePath: /v2
parameters: {f: {name: photo, in: formData, type: file, required: true}}
paths:
  /pets: {post: {parameters: [{in: body, schema: {required: [name]}}], responses: {200: {schema: {properties: {id: {}}}}}}}
  /pets/{id}/photos: {post: {parameters: [$ref: '#/parameters/f', {name: q, in: query, required: true, enum: [a&b]}]}}";

#[test]
fn swagger_2_is_converted() {
    let draft = draft(SWAGGER).unwrap();
    assert_eq!(urls(&draft), ["post {web}/v2/pets", "post {web}/v2/pets/{pet_id}/photos?q=a%26b"]);
    assert_eq!(draft.requests[0]["json"], json!({ "name": "{unique}" }));
    assert!(
        draft
            .uploads
            .contains_key(draft.requests[1]["multipart"]["photo"]["file"].as_str().unwrap())
    );
}

#[test]
fn a_long_list_is_capped_with_a_note() {
    let paths = String::from_iter(
        (0..99).map(|it| format!("\n /r{it}: {{post: {{responses: {{201: {{}}}}}}}}")),
    );
    let draft = draft(&format!("openapi: 3.0.0\npaths:{paths}")).unwrap();
    assert!(draft.requests.len() <= 50 && draft.notes[1].contains("more (the list is limited"));
}

#[test]
fn errors_name_the_cause() {
    for (text, expected) in [
        ("<!doctype html>".into(), "HTML"),
        ("{\"openapi\": ".into(), "invalid JSON"),
        ("openapi: 4.0.0".into(), "not supported"),
        (" ".repeat(17 << 20), "16 MiB"),
        ("openapi: 3.0.0\npaths: {/a: {$ref: '#/paths/~1a'}}".into(), "refers to itself"),
        (with_field("{$ref: 'other.yaml#/a'}"), "another file"),
        (with_field("{$ref: '#/missing'}"), "not defined"),
        (with_field("{required: [a], properties: {a: {$ref: '#/f'}}}"), "recursive"),
        (with_field("{minItems: 999999999, items: {type: integer}}"), "too large"),
        (with_field("{minItems: 2, uniqueItems: true, items: {const: 1}}"), "distinct items"),
        ("openapi: 3.0.0\npaths: {/a: {patch: {}}}".into(), "has no such operation"),
        (with_field("{minLength: 999999999}"), "valid example"),
    ] {
        let error = draft(&text).err().expect(expected).to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_wrong_value_anywhere_gives_an_error_or_a_valid_list() {
    for text in [TRACKER, SWAGGER] {
        let (root, mut pointers) = (yaml::to_json(text).unwrap(), vec![String::new()]);
        while let Some(at) = pointers.pop() {
            pointers.extend(entries(root.pointer(&at).unwrap()).map(|it| child(&at, it.0)));
            for wrong in [json!("{x}"), json!([1]), json!({ "$ref": format!("#{at}") })] {
                let mut root = root.clone();
                *root.pointer_mut(&at).unwrap() = wrong;
                _ = draft(&root.to_string());
            }
        }
    }
}

#[test]
fn only_the_projects_own_description_is_found() {
    let files = [
        ("openapitools.json", "{}"),
        ("tests/openapi.yaml", TRACKER),
        ("src/main/api.yml", TRACKER),
    ];
    assert_eq!(find(&Project::in_memory(&files)).unwrap().0, "src/main/api.yml");
}

#[test]
fn a_list_without_credentials_says_so() {
    let has_note = |text: &str| draft(text).unwrap().notes.concat().contains("no credentials");
    assert!(has_note(&with_field("{}")) && !has_note(TRACKER));
}
