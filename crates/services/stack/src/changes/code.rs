//! Finds the requests that an edit can affect.
//!
//! The stacks of the fault-free run show which requests each function makes calls for. A function
//! may also be used without being on such a stack, so every other place that names it counts too.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use splitbrain_stack_model::config::System;
use splitbrain_stack_run::record::{Call, Frame, Record};

use super::calls::{BACKGROUND, by_request};
use super::units::{self, Unit, is_word, owner_name};

const EXTENSIONS: [&str; 5] = ["cjs", "js", "mjs", "py", "ts"];
const PACKAGE_DIRECTORIES: [&str; 3] = ["dist-packages", "node_modules", "site-packages"];
/// Parts of the names of middleware, error handlers and signal handlers, or of their decorators.
const HOOK_WORDS: [&str; 13] = [
    "after_",
    "before_",
    "errorhandler",
    "exception",
    "guard",
    "interceptor",
    "listens_for",
    "middleware",
    "process_request",
    "process_response",
    "process_view",
    "receiver",
    "teardown_",
];

/// A file, and the position of one of its units.
type Place = (PathBuf, usize);

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct CodeMap {
    /// The files that appear in a stack.
    files: BTreeMap<PathBuf, Vec<Unit>>,
    requests: BTreeMap<Place, BTreeSet<String>>,
    /// The requests that may use any code.
    untraced: BTreeSet<String>,
}

/// The user's source files as they are now.
pub(super) struct Sources(pub(super) BTreeMap<PathBuf, String>);

impl CodeMap {
    /// `record` is from a run with source lines.
    pub(super) fn learn(system: &System, record: &Record) -> Self {
        let mut map = Self::default();
        let mut traced = BTreeSet::new();
        for (request, _, call) in by_request(system, record) {
            let own = call.frames.iter().filter(|frame| frame.is_own);
            let stack = Vec::from_iter(own.filter_map(|frame| map.place_of(system, frame)));
            if !stack.is_empty() {
                traced.insert(request.clone());
            }
            if system.program(call.from).is_service() && has_unknown_origin(call) {
                map.untraced.insert(request.clone());
            }
            map.add_stack(&request, &stack);
        }
        let requests = by_request(system, record).map(|(request, ..)| request);
        map.untraced.extend(requests.filter(|request| !traced.contains(request)));
        map.untraced.remove(BACKGROUND);
        map
    }

    pub(super) fn add_stack(&mut self, request: &str, stack: &[Place]) {
        for place in stack {
            self.requests.entry(place.clone()).or_default().insert(request.into());
        }
    }

    pub(super) fn add_file(&mut self, path: &Path, text: &str) {
        self.files.insert(path.into(), units::split(text));
    }

    /// The map for the edited files. The requests with `new_calls` may now use other code.
    pub(super) fn updated(&self, new_calls: &BTreeSet<String>) -> Self {
        let mut map = self.clone();
        self.files.keys().for_each(|path| map.add_file(path, &read(path)));
        map.untraced.extend(new_calls.iter().cloned());
        map
    }

    /// `used` are all the files that the programs open. The error says why any request may be
    /// affected.
    pub(super) fn affected_requests(
        &self,
        system: &System,
        edited: &BTreeSet<PathBuf>,
        used: &BTreeSet<&Path>,
    ) -> Result<BTreeSet<String>, String> {
        if let Some(other) = edited.iter().find(|path| !self.files.contains_key(*path)) {
            return Err(format!("{} changed", name(system, other)));
        }
        let packages =
            BTreeSet::from_iter(self.files.keys().map(|path| package_of(path)).chain([None]));
        let own = used.iter().filter(|path| {
            !edited.is_empty() && is_source(path) && packages.contains(&package_of(path))
        });
        let sources = Sources(own.map(|path| (path.to_path_buf(), read(path))).collect());
        self.affected_by(edited, &sources)
            .map_err(|(path, why)| format!("{} {why}", name(system, &path)))
    }

    pub(super) fn affected_by(
        &self,
        edited: &BTreeSet<PathBuf>,
        sources: &Sources,
    ) -> Result<BTreeSet<String>, (PathBuf, String)> {
        let mut affected = BTreeSet::new();
        for path in edited {
            let old = &self.files[path];
            let new = units::split(sources.text(path));
            if old.len() != new.len()
                || old.iter().zip(&new).any(|(old, new)| !old.has_same_place(new))
            {
                return Err((path.clone(), "changed outside its handlers".into()));
            }
            let differs = |unit: &usize| old[*unit].fingerprint != new[*unit].fingerprint;
            let changed = Vec::from_iter((0..new.len()).filter(differs));
            // Its mode or its blank lines have changed, and those may be inside a string.
            if changed.is_empty() {
                return Err((path.clone(), "changed".into()));
            }
            for position in changed {
                let requests = self.users_of((path.clone(), position), sources);
                let line = new[position].lines.start + 1;
                let why = || {
                    (path.clone(), format!("changed near line {line}, which any request may use"))
                };
                affected.extend(requests.ok_or_else(why)?);
            }
        }
        if !affected.is_empty() {
            affected.extend(self.untraced.iter().cloned());
        }
        Ok(affected)
    }

    /// The requests that may run a unit. Returns `None` if that could be any.
    fn users_of(&self, first: Place, sources: &Sources) -> Option<BTreeSet<String>> {
        let mut requests = BTreeSet::new();
        let mut seen = BTreeSet::from([first.clone()]);
        let mut pending = vec![first];
        while let Some(place) = pending.pop() {
            requests.extend(self.requests.get(&place)?.iter().cloned());
            for user in sources.users_of(&place, &self.requests)? {
                if seen.insert(user.clone()) {
                    pending.push(user);
                }
            }
        }
        (!requests.contains(BACKGROUND)).then_some(requests)
    }

    fn place_of(&mut self, system: &System, frame: &Frame) -> Option<Place> {
        // An image's stable path is a symlink, which must still lead to the file after a rebuild.
        let is_in_image = system.name_in_image(&frame.path).is_some();
        let path =
            if is_in_image { Some(frame.path.clone()) } else { frame.path.canonicalize().ok() };
        let path = path.filter(|path| is_source(path))?;
        if !self.files.contains_key(&path) {
            self.add_file(&path, &read(&path));
        }
        let line = (frame.line as usize).checked_sub(1)?;
        let position = self.files[&path].iter().position(|unit| unit.lines.contains(&line))?;
        Some((path, position))
    }
}

impl Sources {
    fn text(&self, path: &Path) -> &str {
        self.0.get(path).map_or("", String::as_str)
    }

    /// The other units that name this one. Returns `None` if it can be reached without its name.
    fn users_of(
        &self,
        place: &Place,
        traced: &BTreeMap<Place, BTreeSet<String>>,
    ) -> Option<Vec<Place>> {
        let (path, position) = place;
        let text = self.text(path);
        let unit = units::split(text).into_iter().nth(*position)?;
        let own_lines = Vec::from_iter(text.lines().skip(unit.lines.start).take(unit.lines.len()));
        let is_default_export = |line: &&str| {
            line.starts_with("export default") || line.starts_with("module.exports =")
        };
        if own_lines.iter().any(is_default_export) || is_hook(&unit, &own_lines) {
            return None;
        }
        let (name, is_method) = match (unit.name.as_deref(), &unit.owner) {
            (Some("__init__" | "constructor"), Some(owner)) => (owner_name(owner), false),
            (Some(name), _) if name.starts_with("__") && name.ends_with("__") => return None,
            (Some(name), owner) => {
                (name, owner.as_ref().is_some_and(|header| header.contains("class ")))
            }
            // A statement such as `app.post("/orders", ...)` defines nothing for others to call.
            (None, None) => return Some(Vec::new()),
            (None, Some(_)) => return None,
        };
        let mut users = Vec::new();
        for (file, text) in self.0.iter().filter(|(_, text)| text.contains(name)) {
            let lines = Vec::from_iter(text.lines());
            for (position, other) in units::split(text).iter().enumerate() {
                let user = (file.clone(), position);
                let mut mentions =
                    lines[other.lines.clone()].iter().flat_map(|line| mentions(line, name));
                let is_known = traced.contains_key(&user);
                let is_use = |mention: Mention<'_>| match is_method {
                    true => mention.may_call_method(&unit, other),
                    false => mention.may_call_function(is_known, other),
                };
                if user != *place && mentions.any(is_use) {
                    users.push(user);
                }
            }
        }
        Some(users)
    }
}

/// The text on each side of a name.
#[derive(Clone, Copy)]
struct Mention<'a> {
    before: &'a str,
    after: &'a str,
    /// Whether it is in the body of something, rather than at the top of the file.
    is_indented: bool,
}

fn mentions<'a>(line: &'a str, name: &'a str) -> impl Iterator<Item = Mention<'a>> {
    line.match_indices(name).filter_map(move |(start, _)| {
        let before = &line[..start];
        let after = &line[start + name.len()..];
        let is_whole_word = !before.ends_with(is_word) && !after.starts_with(is_word);
        is_whole_word.then_some(Mention {
            before,
            after,
            is_indented: line.starts_with([' ', '\t']),
        })
    })
}

impl Mention<'_> {
    fn may_call_method(self, method: &Unit, user: &Unit) -> bool {
        let is_on_self = ["self.", "super().", "super.", "this."]
            .iter()
            .any(|receiver| self.before.ends_with(receiver));
        let extends =
            |child: &str, parent: &str| mentions(child, owner_name(parent)).next().is_some();
        match (&method.owner, &user.owner) {
            (Some(own), Some(other)) if is_on_self => extends(own, other) || extends(other, own),
            _ => self.before.ends_with('.'),
        }
    }

    /// Importing a function or giving it a route does not call it, but renaming it hides its users.
    fn may_call_function(self, is_traced: bool, user: &Unit) -> bool {
        let is_definition = self.before.ends_with("def ") || self.before.ends_with("function ");
        let is_renamed = self.after.starts_with(" as ")
            || self.after.starts_with(':') && self.before.contains('{');
        let is_applied = self.after.starts_with('(')
            || self.before.ends_with('@')
            || self.before.contains(".use(");
        let is_alias = self.before.trim_end().ends_with('=') && !self.before.contains("exports");
        let is_in_function = self.is_indented && user.is_function;
        !is_definition && (is_traced || is_renamed || is_applied || is_alias || is_in_function)
    }
}

/// Whether a framework may run a unit for any request, without naming it.
fn is_hook(unit: &Unit, lines: &[&str]) -> bool {
    let decorators = lines.iter().copied().filter(|line| line.trim_start().starts_with('@'));
    let mut labels = decorators.chain(unit.name.as_deref()).chain(unit.owner.as_deref());
    let names_hook = |label: &str| {
        let label = label.to_lowercase();
        HOOK_WORDS.iter().any(|word| label.contains(word))
    };
    let registers_hook = |line: &&str| line.contains(".use(") || line.contains(".addHook(");
    labels.any(names_hook) || lines.iter().any(registers_hook)
}

/// Whether the stack of a service's call is missing or incomplete.
fn has_unknown_origin(call: &Call) -> bool {
    // In Node.js, a package's frames replace those of whoever has used it.
    let is_hidden =
        |frame: &Frame| !frame.is_own && frame.path.iter().any(|part| part == "node_modules");
    call.is_work()
        && call.kind.signature.commit.is_none()
        && (call.frames.is_empty()
            || call.frames.len() >= Frame::STACK_MAX
            || call.frames.iter().any(is_hidden))
}

/// The installed package that a file belongs to, if any.
fn package_of(path: &Path) -> Option<&Path> {
    let is_package = |directory: &&Path| {
        directory
            .parent()
            .is_some_and(|parent| PACKAGE_DIRECTORIES.iter().any(|name| parent.ends_with(name)))
    };
    let standard_library = || path.ancestors().find(|parent| parent.join("lib-dynload").exists());
    path.ancestors().find(is_package).or_else(standard_library)
}

fn is_source(path: &Path) -> bool {
    EXTENSIONS.iter().any(|extension| path.extension().is_some_and(|own| own == *extension))
}

fn read(path: &Path) -> String {
    let bytes = std::fs::read(path).unwrap_or_default();
    splitbrain_text_file::decode_lossy(&bytes)
}

pub(super) fn name(system: &System, path: &Path) -> String {
    if let Some(name) = system.name_in_image(path) {
        return name;
    }
    let package = package_of(path).and_then(Path::parent);
    path.strip_prefix(package.unwrap_or(&system.directory)).unwrap_or(path).display().to_string()
}
