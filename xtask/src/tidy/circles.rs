//! No two modules with the same parent import each other, not even through others. So each of them
//! can be read, tested and moved after the modules that it imports.
//!
//! A module counts with all modules inside it. A module may use what its parent defines. A name
//! that is re-exported counts for the module that defines it. The same rule holds for the scripts
//! of the viewer.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use super::rust::Source;
use super::{Complaint, ratchet};
use crate::tree::Tree;

/// The modules that each module imports.
type Imports = BTreeMap<String, BTreeSet<String>>;
/// A path from the root of a crate: `["world", "clocks", "Clock"]`.
type Path = Vec<String>;
/// The code of each module of a crate, without comments and tests.
type Modules = BTreeMap<Path, String>;

const WEB: &str = "crates/viewer/web/";
/// The crates whose `lib.rs` declares each module after those that it imports.
const ORDERED: [&str; 3] = ["crates/simulator/search", "crates/simulator/sim", "crates/splitbrain"];

/// Finds modules that import each other in a circle, or against their order.
pub(super) fn circles(tree: &Tree) -> Result<Vec<Complaint>> {
    let (mut complaints, mut unused) = (Vec::new(), ratchet::CIRCLES.to_vec());
    let mut complain = |place: &str, what| complaints.push(Complaint::new(place, 0, what));
    for (folder, modules) in crates(tree)? {
        let families = families(&modules);
        for (parent, names) in circles_in(&families) {
            let place = format!("{folder}/src/{parent}");
            match unused.iter().position(|it| (it.0, it.1) == (&*place, &*names)) {
                Some(known) => _ = unused.remove(known),
                None => complain(&place, format!("these modules import each other: {names}")),
            }
        }
        let top = families.get(&[][..]).filter(|_| ORDERED.contains(&folder));
        for (from, imported) in top.into_iter().flatten() {
            let place = |name: &str| modules[&Path::new()].find(&format!("mod {name};"));
            for to in
                imported.iter().filter(|to| place(from).is_some_and(|at| Some(at) < place(to)))
            {
                complain(folder, format!("{from} imports {to}, which lib.rs declares after it"));
            }
        }
    }
    let names = Vec::from_iter(in_circles(scripts(tree)?));
    if !names.is_empty() {
        complain(WEB, format!("these scripts import each other: {}", names.join(", ")));
    }
    for (place, ..) in unused {
        complain(place, "its exception in ratchet.rs is not needed any more".into());
    }
    Ok(complaints)
}

/// The modules of each crate, by its folder.
fn crates(tree: &Tree) -> Result<BTreeMap<&str, Modules>> {
    let mut crates: BTreeMap<&str, Modules> = BTreeMap::new();

    // These stand for learners' code, and were written from the briefs alone.
    for file in tree.ending(".rs").filter(|file| !file.starts_with("course/database/solutions/")) {
        let Some((folder, path)) = file.split_once("/src/") else { continue };
        let mut path: Path = path.trim_end_matches(".rs").split('/').map(String::from).collect();
        path.retain(|name| !matches!(&**name, "lib" | "main" | "mod"));
        if !path.iter().any(|name| name == "tests") {
            let code = Source::new(&tree.text(file)?).code();
            let code = code.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
            crates.entry(folder).or_default().insert(path, code.into());
        }
    }
    Ok(crates)
}

/// The scripts that each script of the viewer imports.
fn scripts(tree: &Tree) -> Result<Imports> {
    let mut imports = Imports::new();
    for file in tree.ending(".js") {
        let Some(name) = file.strip_prefix(WEB) else { continue };
        for line in tree.text(file)?.lines().filter(|line| !line.trim_start().starts_with('*')) {
            let Some((_, target)) = line.split_once(" from '.") else { continue };
            let mut path = Vec::from_iter(name.split('/'));
            path.pop();
            let target = format!(".{}", target.trim_end_matches("';"));
            for part in target.split('/').filter(|part| *part != ".") {
                if part == ".." { _ = path.pop() } else { path.push(part) }
            }
            imports.entry(name.into()).or_default().insert(path.join("/"));
        }
    }
    Ok(imports)
}

/// For each module, the imports among its children.
fn families(modules: &Modules) -> BTreeMap<&[String], Imports> {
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
    families
}

/// Each module whose children are in a circle, with these children.
fn circles_in(families: &BTreeMap<&[String], Imports>) -> Vec<(String, String)> {
    let told = |(parent, imports): (&&[String], &Imports)| {
        let names: Vec<String> = in_circles(imports.clone()).into_iter().collect();
        (!names.is_empty()).then(|| (parent.join("/"), names.join(", ")))
    };
    families.iter().filter_map(told).collect()
}

/// The path from the root to the definition of what a path in the module `from` names.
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
    let (module, rest) = whole.split_at(known.unwrap_or(0));
    let imported = rest.first().and_then(|name| imported(modules, module, name));
    match imported {
        Some(path) => resolved(modules, module, &[&path, &rest[1..]].concat()),
        None => whole.iter().take(module.len() + 1).cloned().collect(),
    }
}

/// The path by which a module has this name from another one of its crate, if it does.
fn imported(modules: &Modules, module: &[String], name: &str) -> Option<Path> {
    let code = modules.get(module)?;
    let is_ours = |first: &String| {
        ["crate", "super"].contains(&&**first)
            || modules.contains_key(&[module, std::slice::from_ref(first)].concat())
    };
    let starts = code.match_indices("use ").filter(|(at, _)| {
        let line = &code[code[..*at].rfind('\n').map_or(0, |end| end + 1)..*at];
        line.is_empty() || line.starts_with("pub")
    });
    let mut paths = starts.flat_map(|(at, word)| expanded(&code[at + word.len()..]));
    paths.find(|path| path.len() > 1 && path[path.len() - 1] == name && is_ours(&path[0]))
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
    found.retain(|entry| !entry.trim().is_empty());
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
                (path.split_terminator('/').map(String::from).collect(), (*code).into())
            };
            circles_in(&families(&files.iter().map(module).collect()))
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
        let root = ("", "mod a;\npub use a::{A, Other};\npub use b::B;");
        let hidden = [root, ("a", "use crate::B;"), ("b", "use crate::A;")];
        assert_eq!(check(&hidden), [(String::new(), "a, b".into())]);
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
