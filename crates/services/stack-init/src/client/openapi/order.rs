//! Orders resources so that each one is created after those that it refers to.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::text::words;

use super::names::{is_id, normalized, singular, split_key};
use super::operation::Operation;
use super::schema::Schema;

const CHAIN_MAX: usize = 16;
const BODY_DEPTH_MAX: usize = 3;
const NAMES_MAX: usize = 400;

struct Search<'a> {
    by_noun: BTreeMap<String, &'a Operation<'a>>,
    visited: BTreeSet<String>,
    ordered: Vec<&'a Operation<'a>>,
}

/// A cycle is broken at the resource that comes first in `creators`.
pub(super) fn in_dependency_order<'a>(creators: &[&'a Operation<'a>]) -> Vec<&'a Operation<'a>> {
    let by_noun = creators.iter().rev().map(|&it| (it.noun(), it)).collect();
    let mut search = Search { by_noun, visited: BTreeSet::new(), ordered: Vec::new() };
    creators.iter().for_each(|it| search.visit(it, 0));
    search.ordered
}

impl<'a> Search<'a> {
    fn visit(&mut self, create: &'a Operation<'a>, depth: usize) {
        if depth == CHAIN_MAX || !self.visited.insert(create.label()) {
            return;
        }
        let mut names = Vec::from_iter(create.shape.split('/').map(normalized));
        names.extend(create.parameters.keys().map(|it| split_key(&it.1).0));
        if let Some((_, body)) = &create.body {
            add_names(&body.schema, 0, &mut names);
        }
        for name in names {
            if let Some(other) = self.by_noun.get(&singular(&name)) {
                self.visit(other, depth + 1);
            }
        }
        self.ordered.push(create);
    }
}

/// Collects the names in a body that might refer to other resources.
fn add_names(schema: &Schema<'_>, depth: usize, names: &mut Vec<String>) {
    let schema = if schema.kind() == "array" { &schema.item(0) } else { schema };
    names.push(normalized(schema.name()));
    if depth == BODY_DEPTH_MAX || names.len() > NAMES_MAX {
        return;
    }
    for (name, property) in schema.properties().iter().filter(|it| it.1.get("readOnly") != true) {
        names.push(split_key(name).0);
        names.extend(words(name).into_iter().rev().nth(1).filter(|_| is_id(name)));
        add_names(property, depth + 1, names);
    }
}
