//! No two modules with the same parent import each other, not even through others. So each of them
//! can be read, tested and moved after the modules that it imports.
//!
//! A module counts with all modules inside it. A module may use what its parent defines.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use super::Complaint;
use super::rust::Source;
use crate::tree::Tree;

/// The modules that each module imports.
type Imports = BTreeMap<String, BTreeSet<String>>;
/// A path from the root of a crate: `["world", "clocks", "Clock"]`.
type Path = Vec<String>;
/// The code of each module of a crate, without comments and tests.
type Modules = BTreeMap<Path, String>;

/// Finds modules that import each other in a circle.
pub(super) fn circles(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut crates: BTreeMap<&str, Modules> = BTreeMap::new();
    for file in tree.ending(".rs") {
        let Some((folder, path)) = file.split_once("/src/") else { continue };
        let mut path: Path = path.trim_end_matches(".rs").split('/').map(String::from).collect();
        path.retain(|name| !matches!(&**name, "lib" | "main" | "mod"));
        if !path.iter().any(|name| name == "tests") {
            let code = Source::new(&tree.text(file)?).code();
            let code = code.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
            crates.entry(folder).or_default().insert(path, code.into());
        }
    }
    let mut complaints = Vec::new();
    for (folder, modules) in crates {
        for (parent, names) in circles_in(&modules) {
            let what = format!("these modules import each other: {names}");
            complaints.push(Complaint::new(&format!("{folder}/src/{parent}"), 0, what));
        }
    }
    Ok(complaints)
}

/// Each module whose children are in a circle, with these children.
fn circles_in(modules: &Modules) -> Vec<(String, String)> {
    let mut families: BTreeMap<&[String], Imports> = BTreeMap::new();
    for (from, code) in modules {
        for path in ["crate::", "super::"].into_iter().flat_map(|begin| paths(code, begin)) {
            let to = resolved(modules, from, &path);
            let shared = from.iter().zip(&to).take_while(|(one, other)| one == other).count();
            if shared < from.len() && shared < to.len() {
                let imports = families.entry(&from[..shared]).or_default();
                imports.entry(from[shared].clone()).or_default().insert(to[shared].clone());
            }
        }
    }
    let told = |(parent, imports): (&[String], Imports)| {
        let names: Vec<String> = in_circles(imports).into_iter().collect();
        (!names.is_empty()).then(|| (parent.join("/"), names.join(", ")))
    };
    families.into_iter().filter_map(told).collect()
}

/// The path from the root for a path that stands in the module `from`.
fn resolved(modules: &Modules, from: &[String], path: &[String]) -> Path {
    let mut whole = from.to_vec();
    for name in path {
        match &**name {
            "crate" => whole.clear(),
            "super" => _ = whole.pop(),
            "self" => (),
            _ => whole.push(name.clone()),
        }
    }
    let known = (0..=whole.len()).rev().find(|end| modules.contains_key(&whole[..*end]));
    whole.truncate(known.unwrap_or(0) + 1);
    whole
}

/// All paths in some code that begin with this word, each entry of a list as a path of its own.
fn paths(code: &str, begin: &str) -> Vec<Path> {
    let is_first =
        |at: &usize| !code[..*at].ends_with(|c: char| c == ':' || c.is_alphanumeric() || c == '_');
    let starts = code.match_indices(begin).map(|(at, _)| at).filter(is_first);
    starts.flat_map(|at| expanded(&code[at..])).collect()
}

/// The paths at the beginning of a text.
fn expanded(text: &str) -> Vec<Path> {
    let text = text.trim_start();
    if let Some(list) = text.strip_prefix('{') {
        return entries(list).into_iter().flat_map(expanded).collect();
    }
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
    let rests = text[end..].strip_prefix("::").map_or(vec![Path::new()], expanded);
    rests.into_iter().map(|rest| [vec![text[..end].to_owned()], rest].concat()).collect()
}

/// The entries of a list of imports, up to its closing brace.
fn entries(list: &str) -> Vec<&str> {
    let (mut depth, mut start, mut found) = (0, 0, Vec::new());
    for (at, c) in list.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth == 0 => {
                found.push(&list[start..at]);
                break;
            }
            '}' => depth -= 1,
            ',' if depth == 0 => {
                found.push(&list[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    found
}

/// The modules that are in a circle, or between two circles.
fn in_circles(mut imports: Imports) -> BTreeSet<String> {
    loop {
        let known: BTreeSet<String> = imports.keys().cloned().collect();
        let used: BTreeSet<String> = imports.values().flatten().cloned().collect();
        imports.retain(|module, names| !names.is_disjoint(&known) && used.contains(module));
        if imports.len() == known.len() {
            return known;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn circles_are_found_at_any_depth() {
        let check = |files: &[(&str, &str)]| {
            let module = |(path, code): &(&str, &str)| {
                (path.split('/').map(String::from).collect(), (*code).into())
            };
            circles_in(&files.iter().map(module).collect())
        };
        let one = ("a/one", "use super::{Parent, two::{X, Y}};");
        assert_eq!(check(&[("a", ""), one, ("a/two", "use super::Parent;")]), []);
        let deep = ("a/two/deep", "fn f() { crate::a::one::g() }");
        assert_eq!(
            check(&[("a", ""), one, ("a/two", ""), deep]),
            [("a".into(), "one, two".into())]
        );
        let top = [("a", "use crate::b::B;"), ("b", ""), ("b/c", "use super::super::a;")];
        assert_eq!(check(&top), [(String::new(), "a, b".into())]);
    }

    #[test]
    fn only_circles_remain() {
        let arrows = [("a", "b"), ("b", "c"), ("c", "b"), ("c", "d"), ("d", "Type"), ("e", "a")];
        let mut imports = Imports::new();
        for (from, to) in arrows {
            imports.entry(from.into()).or_default().insert(to.into());
        }
        assert_eq!(in_circles(imports.clone()), ["b", "c"].map(str::to_owned).into());
        imports.remove("c");
        assert_eq!(in_circles(imports), BTreeSet::new());
    }
}
