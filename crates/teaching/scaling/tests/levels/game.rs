//! Plays the game through the JSON interface that the page uses.

use serde_json::{Value, json};

pub(crate) fn respond(order: &Value) -> Result<Value, String> {
    splitbrain_scaling::respond(&order.to_string()).map(|json| json.parse().unwrap())
}

pub(crate) fn catalog(list: &str) -> Vec<Value> {
    respond(&json!({"op": "catalog"})).unwrap()[list].as_array().unwrap().clone()
}

pub(crate) fn level(id: &str) -> Value {
    catalog("levels").into_iter().find(|level| level["id"] == id).unwrap()
}

pub(crate) fn code(level: &Value, design: &Value) -> String {
    let board = respond(&json!({"op": "describe", "level": level["id"], "design": design}));
    board.unwrap()["code"].as_str().unwrap().into()
}

/// The code of a level's best design, with some settings changed.
pub(crate) fn best_with(id: &str, change: &str) -> String {
    let level = level(id);
    format!("{},{change}", code(&level, &level["solutions"][0]))
}

pub(crate) fn open(code: &str) -> Value {
    respond(&json!({"op": "open", "code": code})).unwrap()
}

pub(crate) fn run(code: &str) -> Value {
    respond(&json!({"op": "run", "code": code})).unwrap()
}

pub(crate) fn run_on(code: &str, day: &str) -> Value {
    respond(&json!({"op": "run", "code": code, "day": day})).unwrap()
}

pub(crate) fn assess(code: &str) -> Value {
    respond(&json!({"op": "assess", "code": code})).unwrap()
}

pub(crate) fn met<'a>(report: &'a Value, goal: &str) -> &'a Value {
    &report["goals"].as_array().unwrap().iter().find(|other| other["id"] == goal).unwrap()["met"]
}
