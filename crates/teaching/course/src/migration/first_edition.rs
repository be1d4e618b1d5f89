//! Converts a store that began with the first edition of the interface.
//!
//! Later stages are merged into the learner's files, and hints and scripted scenarios use the
//! interface's names, so a store only works with today's names.
//!
//! Replacing words is not enough: `commit` is renamed in `Raft` but not in `AppendEntries`, and
//! `first` is also a method of slices. Instead, a copy of the store marks each renamed definition
//! as deprecated, and the compiler then reports where it is used.
//!
//! The edition is detected from the code, so an undo or a `git checkout` is migrated again.

mod comments;
mod names;
mod source;

use std::collections::BTreeMap;
use std::ops::Range;

use super::sections;
use crate::project::{Files, Stage, project};
use names::{Kind, NewNames, RENAMES, Rename};
use source::{Edit, Source, is_type_name};

/// Starts the note of each `deprecated` attribute. The index of its rename follows.
const NOTE: &str = "splitbrain rename ";

/// The enums that scripted scenarios exchange with a node.
const MESSAGES: [&str; 2] = ["Body", "Message"];

/// A store in which at least one module has the first edition's names.
pub(crate) struct FirstEdition<'a> {
    sources: BTreeMap<&'a str, Source<'a>>,
    /// The first stage of each such module.
    modules: Vec<&'static Stage>,
    definitions: Vec<Definition<'a>>,
}

/// The definition of an item, field or variant under its old name.
struct Definition<'a> {
    /// The index in [`RENAMES`].
    rename: usize,
    file: &'a str,
    token: usize,
}

/// A deprecation that the compiler has reported in the marked copy.
pub(crate) struct Usage<'a> {
    pub(crate) message: &'a str,
    pub(crate) file: &'a str,
    pub(crate) bytes: Range<usize>,
}

impl<'a> FirstEdition<'a> {
    /// Takes the store's Rust files, with `\n` line endings.
    pub(crate) fn detect(files: &'a Files) -> Option<Self> {
        let sources = files.iter().map(|(file, text)| (file.as_str(), Source::new(text)));
        let mut store =
            Self { sources: sources.collect(), modules: Vec::new(), definitions: Vec::new() };

        for stage in &project().stages {
            if store.modules.iter().any(|module| module.shares_a_module(stage)) {
                continue;
            }

            let old = store.find_definitions(stage, |rename| rename.old);
            let new = store.find_definitions(stage, |rename| rename.new);

            // A learner's own design can have a few of the same names by chance.
            if old.len() > new.len() && store.began_with_interface(files, stage) {
                store.modules.push(stage);
                store.definitions.extend(old);
            }
        }

        (!store.modules.is_empty()).then_some(store)
    }

    /// A copy in which each use of an old name is a compiler error. With `has_tests`, unit tests
    /// become ordinary code, so that the compiler sees them too.
    pub(crate) fn marked(&self, has_tests: bool) -> Files {
        let mark = |(file, source): (&&str, &Source<'_>)| {
            let mut edits = self.marks(file);
            if has_tests {
                edits.extend(source.test_attributes().map(Edit::blank));
            }
            ((*file).to_owned(), source.edited(edits))
        };

        self.sources.iter().map(mark).collect()
    }

    /// The store with today's names and comments, given what the compiler said about the copy.
    pub(crate) fn migrated(&self, usages: &[Usage<'_>]) -> Files {
        let mut files = Files::new();
        for (file, source) in &self.sources {
            let mut references = self.reported(file, usages);
            let text = if self.owns(file) {
                references.extend(self.unreported(file));
                let variables = names::variables(file, source, &references);
                replace_passages(file, names::apply(source, &references, &variables))
            } else {
                names::apply(source, &references, &NewNames::new())
            };
            files.insert((*file).into(), text);
        }

        for module in &self.modules {
            comments::update(&mut files, module);
        }
        files
    }

    /// A copy whose messages are serialized under today's names, which scripted scenarios need.
    /// This is for code that must stay as it is, such as someone else's portfolio.
    pub(crate) fn with_current_messages(&self) -> Files {
        let mut files = Files::new();
        for (file, source) in &self.sources {
            let mut edits = Vec::new();
            for definition in self.definitions_in(file) {
                let Rename { kind, new, .. } = RENAMES[definition.rename];
                if matches!(kind, Kind::Member { owner } if MESSAGES.contains(&owner)) {
                    let attribute = format!("#[serde(rename = {new:?})] ");
                    edits.push(Edit::insert(source.item_start(definition.token), attribute));
                }
            }

            // Scenarios also read the `Debug` form of a reply.
            let text = source.edited(edits).replace("\"Answer({", "\"Reply({");
            files.insert((*file).into(), text);
        }
        files
    }

    fn find_definitions(
        &self,
        stage: &Stage,
        name: fn(&Rename) -> &'static str,
    ) -> Vec<Definition<'a>> {
        let mut definitions = Vec::new();
        for (index, rename) in RENAMES.iter().enumerate() {
            let Some((file, source)) = self.sources.get_key_value(rename.file) else { continue };
            if stage.owns(file.as_ref()) {
                let tokens = rename.kind.definitions(source, name(rename));
                let definition = |token| Definition { rename: index, file, token };
                definitions.extend(tokens.into_iter().map(definition));
            }
        }
        definitions
    }

    fn began_with_interface(&self, files: &Files, stage: &Stage) -> bool {
        let mut sources = self.sources.iter().filter(|(file, _)| stage.owns(file.as_ref()));
        sources.any(|(_, source)| comments::has_any(source)) || stage.base_of(files).is_some()
    }

    fn owns(&self, file: &str) -> bool {
        self.modules.iter().any(|module| module.owns(file.as_ref()))
    }

    fn definitions_in(&self, file: &str) -> impl Iterator<Item = &Definition<'a>> {
        self.definitions.iter().filter(move |definition| definition.file == file)
    }

    /// The attributes that the marked copy adds to a file, in order.
    fn marks(&self, file: &str) -> Vec<Edit> {
        let mut marks = Vec::new();
        if ["src/main.rs", "src/lib.rs"].contains(&file) {
            marks.push(Edit::insert(0, "#![deny(deprecated)] ".into()));
        }

        for Definition { rename, token, .. } in self.definitions_in(file) {
            let attribute = format!("#[deprecated = \"{NOTE}{rename}\"] ");
            marks.push(Edit::insert(self.sources[file].item_start(*token), attribute));
        }

        marks.sort_by_key(|mark| mark.bytes.start);
        marks
    }

    /// The uses in a file that the compiler has reported.
    fn reported(&self, file: &str, usages: &[Usage<'_>]) -> NewNames {
        let (source, marks) = (&self.sources[file], self.marks(file));
        let unmarked = |offset: usize| {
            let skip = |offset: usize, mark: &Edit| {
                offset - mark.text.len().min(offset.saturating_sub(mark.bytes.start))
            };
            marks.iter().fold(offset, skip)
        };

        let mut references = NewNames::new();
        for Usage { message, bytes, .. } in usages.iter().filter(|usage| usage.file == file) {
            let index = message.split_once(NOTE).and_then(|(_, index)| index.parse::<usize>().ok());
            let Some(rename) = index.and_then(|index| RENAMES.get(index)) else { continue };

            let span = unmarked(bytes.start)..unmarked(bytes.end);
            references.extend(source.find_name(span, rename.old).map(|offset| (offset, rename)));
        }
        references
    }

    /// The definitions in a file, and the uses that the compiler doesn't report.
    fn unreported(&self, file: &str) -> NewNames {
        let source = &self.sources[file];
        let module = self.modules.iter().find(|module| module.owns(file.as_ref()));
        let is_in_module = |it: &&Definition<'_>| module.is_some_and(|m| m.owns(it.file.as_ref()));

        let mut references = NewNames::new();
        for definition in self.definitions.iter().filter(is_in_module) {
            let (rename, home) = (&RENAMES[definition.rename], &self.sources[definition.file]);
            let is_home = definition.file == file;
            let owner = home.field(definition.token).map(|(owner, _)| owner);

            for token in source.all().filter(|token| source.get(*token) == rename.old) {
                let qualifier = (source.before(token, 2), source.before(token, 1));
                let is_use = match rename.kind {
                    // The type in `Seen::Never`.
                    Kind::Item if is_type_name(rename.old) => source.get(token + 1) == "::",
                    // A recursive call.
                    Kind::Item => {
                        matches!(qualifier, ("self", ".") | ("Self", "::"))
                            && source.get(token + 1) == "("
                            && is_home
                            && source.body(definition.token).contains(&token)
                    }
                    // The field in the expression `Body::Vote { is_trial: true }`.
                    Kind::Member { .. } | Kind::Variable { .. } => {
                        source.field(token).is_some_and(|(name, _)| Some(name) == owner)
                    }
                };

                if is_use || is_home && token == definition.token {
                    references.insert(source.bytes(token).start, rename);
                }
            }
        }
        references
    }
}

/// Replaces the provided lines that differ by more than names, and that a later stage changes.
fn replace_passages(file: &str, text: String) -> String {
    let passages = sections("store-passages.txt").filter(|(name, _)| *name == file);
    let passages = passages.filter_map(|(_, passage)| passage.split_once("\n---\n"));

    passages.fold(text, |text, (old, new)| text.replacen(old, new.trim_end(), 1))
}
