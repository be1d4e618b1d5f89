//! Which requests an edit affects.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::calls::BACKGROUND;
use super::code::{CodeMap, Sources};
use super::units;

const PYTHON: &str = r#"import db

LIMIT = 5

def price(item):
    return item.cents

def create(cart):
    return db.query("create", cart)

def load(cart):
    return db.query("select", cart) or create(cart)

@app.post("/checkout")
def checkout(cart):
    total = price(load(cart))
    db.query("insert", total)

@app.get("/cart")
def show(cart):
    return load(cart)

@app.post("/like")
def like(post):
    db.query("update", post)
    if post.is_new:
        refund(post)

@app.post("/refund")
def refund(order):
    db.query("delete", order)

@app.before_request
def authorize():
    db.query("session")

def sweep():
    db.query("vacuum")
"#;

/// Each request with a stack, as the lines of its calls from the innermost outwards.
const PYTHON_STACKS: [(&str, &[&str]); 8] = [
    ("GET /cart", &["\"create\"", "\"select\"", "return load"]),
    ("POST /like", &["\"session\""]),
    ("POST /checkout", &["\"select\"", "total ="]),
    ("POST /checkout", &["\"insert\""]),
    ("GET /cart", &["\"select\"", "return load"]),
    ("POST /like", &["\"update\""]),
    ("POST /refund", &["\"delete\""]),
    (BACKGROUND, &["\"vacuum\""]),
];

const JAVASCRIPT: &str = r#"const pool = connect();

app.use(async (request, response, next) => {
  await pool.query("session");
  next();
});

app.post("/orders", async (request, response) => {
  await pool.query("insert");
});

app.get("/orders", async (request, response) => {
  response.json(await pool.query("select"));
});
"#;

const JAVASCRIPT_STACKS: [(&str, &[&str]); 3] = [
    ("POST /orders", &["\"session\""]),
    ("POST /orders", &["\"insert\""]),
    ("GET /orders", &["\"select\""]),
];

/// The requests that an edit affects, or `None` if everything has to be tested again.
fn affected(text: &str, stacks: &[(&str, &[&str])], old: &str, new: &str) -> Option<Vec<String>> {
    let path = Path::new("app");
    let mut map = CodeMap::default();
    map.add_file(path, text);
    let place = |code: &&str| {
        let line = text.lines().position(|line| line.contains(code)).unwrap();
        let unit = units::split(text).iter().position(|unit| unit.lines.contains(&line));
        (PathBuf::from(path), unit.unwrap())
    };
    for (request, lines) in stacks {
        map.add_stack(request, &Vec::from_iter(lines.iter().map(place)));
    }
    assert!(text.contains(old), "{old}");
    let sources = Sources([(path.into(), text.replacen(old, new, 1))].into());
    map.affected_by(&BTreeSet::from([path.into()]), &sources).ok().map(Vec::from_iter)
}

fn in_python(old: &str, new: &str) -> Option<Vec<String>> {
    affected(PYTHON, &PYTHON_STACKS, old, new)
}

#[test]
fn an_edit_affects_the_requests_that_have_the_function_on_their_stacks() {
    assert_eq!(in_python("total)\n", "total)\n    notify()\n").unwrap(), ["POST /checkout"]);
    assert_eq!(in_python("\"select\"", "\"lock\"").unwrap(), ["GET /cart", "POST /checkout"]);
    assert_eq!(in_python("post(\"/like\")", "put(\"/like\")").unwrap(), ["POST /like"]);
}

#[test]
fn a_caller_counts_even_if_the_fault_free_run_never_took_that_branch() {
    assert_eq!(in_python("\"delete\"", "\"update\"").unwrap(), ["POST /like", "POST /refund"]);
    assert_eq!(in_python("\"create\"", "\"upsert\"").unwrap(), ["GET /cart", "POST /checkout"]);
}

#[test]
fn code_that_is_not_tied_to_a_request_affects_everything() {
    let edits = [
        ("LIMIT = 5", "LIMIT = 6"),
        ("\"session\"", "\"token\""),
        ("import db", "import other as db"),
        ("item.cents", "item.cents + 1"),
        ("\"vacuum\"", "\"analyze\""),
        ("def sweep", "def new():\n    pass\n\ndef sweep"),
        ("def show", "def display"),
    ];
    for (old, new) in edits {
        assert_eq!(in_python(old, new), None, "{new}");
    }
}

#[test]
fn a_route_in_javascript_is_a_handler_but_middleware_is_not() {
    let edit = |old, new| affected(JAVASCRIPT, &JAVASCRIPT_STACKS, old, new);
    assert_eq!(edit("\"insert\"", "\"upsert\"").unwrap(), ["POST /orders"]);
    assert_eq!(edit("next();", "setImmediate(next);"), None);
    assert_eq!(edit("connect()", "connect({ max: 1 })"), None);
}

#[test]
fn the_units_of_any_text_cover_each_line_once() {
    let lines = Vec::from_iter(PYTHON.lines().chain(JAVASCRIPT.lines()).chain(["class A:", "é {"]));
    for stride in 1..200 {
        let shuffled = (0..lines.len()).map(|line| lines[line * stride % lines.len()]);
        let text = Vec::from_iter(shuffled).join("\n");
        let covered = units::split(&text).into_iter().flat_map(|unit| unit.lines);
        assert!(covered.eq(0..text.lines().count()), "{text}");
    }
}
