//! The table of renames in `store-names.txt`, and how to apply them to a file.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::source::{Edit, Source, is_type_name};
use crate::migration::sections;

pub(super) static RENAMES: LazyLock<Vec<Rename>> = LazyLock::new(|| {
    let files = sections("store-names.txt");
    let rows = files.flat_map(|(file, rows)| rows.lines().map(move |row| (file, row)));
    rows.filter_map(|(file, row)| Rename::parse(file, row)).collect()
});

/// The rename that applies at each of some offsets in a file.
pub(super) type NewNames = BTreeMap<usize, &'static Rename>;

pub(super) struct Rename {
    /// The file that has the definition.
    pub(super) file: &'static str,
    pub(super) kind: Kind,
    pub(super) old: &'static str,
    pub(super) new: &'static str,
}

#[derive(Clone, Copy)]
pub(super) enum Kind {
    /// A constant, a function or a type.
    Item,
    /// A field or a variant.
    Member { owner: &'static str },
    /// A parameter or a local variable. The lines that later stages add to a function use them.
    Variable { function: &'static str },
}

impl Rename {
    fn parse(file: &'static str, row: &'static str) -> Option<Self> {
        let (path, new) = row.split_once(' ')?;
        let (kind, old) = match (path.split_once("():"), path.split_once('.')) {
            (Some((function, old)), _) => (Kind::Variable { function }, old),
            (None, Some((owner, old))) => (Kind::Member { owner }, old),
            (None, None) => (Kind::Item, path),
        };
        Some(Self { file, kind, old, new })
    }
}

impl Kind {
    /// The tokens that define an item or a member with this name.
    pub(super) fn definitions(self, source: &Source<'_>, name: &str) -> Vec<usize> {
        match self {
            Self::Item => source.items(&["const", "enum", "fn", "struct"], name),
            Self::Member { owner } => {
                let is_member = |token: &usize| {
                    let is_in_braces =
                        source.parent(*token).is_some_and(|it| source.get(it) == "{");
                    let is_declared = match is_type_name(name) {
                        true => ["{", ",", "]"].contains(&source.before(*token, 1)),
                        false => source.get(token + 1) == ":",
                    };
                    source.get(*token) == name && is_in_braces && is_declared
                };

                let owners = source.items(&["enum", "struct"], owner).into_iter();
                owners.flat_map(|owner| source.body(owner)).filter(is_member).collect()
            }
            Self::Variable { .. } => Vec::new(),
        }
    }
}

/// The new names of the variables in a file, by offset. A variable keeps its name if the function
/// already uses the new one.
pub(super) fn variables(file: &str, source: &Source<'_>, references: &NewNames) -> NewNames {
    let mut variables = NewNames::new();
    for rename in RENAMES.iter().filter(|rename| rename.file == file) {
        let Kind::Variable { function } = rename.kind else { continue };

        for body in source.items(&["fn"], function).into_iter().map(|name| source.body(name)) {
            let uses = |name| body.clone().flat_map(move |token| uses(source, token, name));
            if uses(rename.new).next().is_none() {
                variables.extend(uses(rename.old).map(|offset| (offset, rename)));
            }
        }
    }

    // Apart from a shorthand such as `Vote { is_trial }`, no name is both.
    let is_shorthand = |offset| source.field(source.token_from(offset)).is_some();
    variables.retain(|offset, _| !references.contains_key(offset) || is_shorthand(*offset));
    variables
}

/// The offsets at which a token names this variable. A format string can do so more than once.
fn uses(source: &Source<'_>, token: usize, name: &str) -> Vec<usize> {
    let (text, start) = (source.get(token), source.bytes(token).start);
    if text.ends_with(['"', '#']) {
        let is_captured = |offset: &usize| {
            let braces = offset - text[..*offset].trim_end_matches('{').len();
            braces % 2 == 1 && text[offset + name.len()..].starts_with(['}', ':'])
        };
        let offsets = text.match_indices(name).map(|(offset, _)| offset).filter(is_captured);
        return offsets.map(|offset| start + offset).collect();
    }

    let next = source.get(token + 1);
    let is_path = [".", "::", "fn"].contains(&source.before(token, 1)) || next == "::";
    let is_field_name = next == ":" && source.field(token).is_some();

    Vec::from_iter((text == name && !is_path && !is_field_name).then_some(start))
}

/// Renames the `references` to items and members, and the `variables`.
pub(super) fn apply(source: &Source<'_>, references: &NewNames, variables: &NewNames) -> String {
    let mut edits = Vec::new();
    for (&offset, rename) in BTreeMap::from_iter(references.iter().chain(variables)) {
        let new_name = |names: &NewNames| names.get(&offset).map_or(rename.old, |it| it.new);
        let (token, bytes) = (source.token_from(offset), offset..offset + rename.old.len());

        let is_token = source.get(token) == rename.old && source.bytes(token) == bytes;
        let can_be_shorthand =
            is_token && source.get(token + 1) != ":" && !is_type_name(rename.old);
        match source.field(token).filter(|_| can_be_shorthand) {
            // A shorthand names a field and a variable, and they may now differ.
            Some((_, first)) if new_name(references) != new_name(variables) => {
                let field = format!("{}: ", new_name(references));
                edits.push(Edit::insert(source.bytes(first).start, field));
                edits.push(Edit { bytes, text: new_name(variables).into() });
            }
            _ => edits.push(Edit { bytes, text: rename.new.into() }),
        }
    }
    source.edited(edits)
}
