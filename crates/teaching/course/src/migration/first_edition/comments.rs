//! Replaces the first edition's comments, which mention its names, with today's.
//!
//! Only comments that are still exactly as the course wrote them are replaced. Each is looked up
//! by its place in today's code, so rewording today's comments needs no change to the data.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::LazyLock;

use splitbrain_core::Fingerprint;

use super::source::{Edit, Source, is_word};
use crate::migration::data;
use crate::project::{Files, Stage};

/// The fingerprints of the first edition's comments.
static PROVIDED: LazyLock<BTreeSet<&str>> =
    LazyLock::new(|| data("store-comments.txt").split_whitespace().collect());

/// Consecutive lines of one comment.
struct Comment<'a> {
    bytes: Range<usize>,
    /// The slashes at its start, with the step if it is a TODO.
    label: &'a str,
    /// The innermost function or type around it.
    scope: &'a str,
    /// The first names in the code below it.
    subject: Vec<&'a str>,
}

pub(super) fn has_any(source: &Source<'_>) -> bool {
    comments(source).iter().any(|comment| is_provided(source, comment))
}

/// Updates the files of a module that already has today's names.
pub(super) fn update(files: &mut Files, module: &Stage) {
    let Some(stage) = module.base_of(files) else { return };

    // Only the interface has the TODOs, and only the solution has the comments in their place.
    for (file, current) in stage.interface().into_iter().chain(stage.ours()) {
        if let Some(text) = files.get_mut(&file) {
            *text = updated(&Source::new(text), &Source::new(&current));
        }
    }
}

fn updated(own: &Source<'_>, current: &Source<'_>) -> String {
    let (own_comments, current_comments) = (comments(own), comments(current));

    let mut edits = Vec::new();
    for comment in own_comments.iter().filter(|comment| is_provided(own, comment)) {
        if let Some(new) = counterpart(comment, &own_comments, &current_comments) {
            let text = current.text[new.bytes.clone()].into();
            edits.push(Edit { bytes: comment.bytes.clone(), text });
        }
    }
    own.edited(edits)
}

/// Today's comment in the same place, if there is exactly one.
fn counterpart<'a>(
    comment: &Comment<'_>,
    own: &[Comment<'_>],
    current: &'a [Comment<'a>],
) -> Option<&'a Comment<'a>> {
    let is_alike = |it: &&Comment<'_>| it.label == comment.label && it.scope == comment.scope;
    let own = Vec::from_iter(own.iter().filter(is_alike));
    let mut candidates = Vec::from_iter(current.iter().filter(is_alike));

    // The code below a TODO is the learner's, so it is easier to go by their order.
    if comment.label.contains("TODO") && own.len() == candidates.len() {
        return Some(candidates[own.iter().position(|it| it.bytes == comment.bytes)?]);
    }

    candidates.retain(|candidate| candidate.subject == comment.subject);
    if let [only] = candidates[..] { Some(only) } else { None }
}

fn is_provided(source: &Source<'_>, comment: &Comment<'_>) -> bool {
    PROVIDED.contains(&*fingerprint(&source.text[comment.bytes.clone()]))
}

/// Indentation and line breaks don't count, because a formatter may have changed them.
fn fingerprint(comment: &str) -> String {
    let words = comment.split_whitespace().filter(|word| !word.starts_with("//"));
    format!("{:08x}", Fingerprint::of(&Vec::from_iter(words).join(" ")).0 >> 32)
}

fn comments<'a>(source: &Source<'a>) -> Vec<Comment<'a>> {
    let mut comments: Vec<Comment<'a>> = Vec::new();
    for bytes in source.comments.iter().cloned() {
        let label = label(&source.text[bytes.clone()]);
        let continues = |last: &&mut Comment<'_>| {
            let gap = &source.text[last.bytes.end..bytes.start];
            gap.trim_end_matches(' ') == "\n" && last.label.split(' ').next() == Some(label)
        };

        if let Some(last) = comments.last_mut().filter(continues) {
            last.bytes.end = bytes.end;
        } else {
            let next = source.token_from(bytes.end);
            let subject = if label == "//!" { Vec::new() } else { subject(source, next) };
            comments.push(Comment { bytes, label, scope: scope(source, next), subject });
        }
    }
    comments
}

fn label(line: &str) -> &str {
    let end = if line.starts_with("// TODO") { ':' } else { ' ' };
    line.split(end).next().unwrap_or(line)
}

fn scope<'a>(source: &Source<'a>, token: usize) -> &'a str {
    let is_around = |name: &usize| {
        ["enum", "fn", "struct"].contains(&source.before(*name, 1))
            && source.body(*name).end >= token
    };
    (0..token).rfind(is_around).map_or("", |name| source.get(name))
}

fn subject<'a>(source: &Source<'a>, start: usize) -> Vec<&'a str> {
    // This skips attributes, parameters and the `super` of `pub(super)`.
    let siblings =
        (start..source.all().end).filter(|it| source.parent(*it) == source.parent(start));
    let tokens = siblings.map(|token| source.get(token)).take_while(|it| ![",", ";"].contains(it));

    tokens.filter(|it| it.starts_with(is_word) && *it != "pub").take(2).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_comments_that_the_course_wrote_are_replaced() {
        let code = |doc: &str, todo: &str| {
            format!("/// {doc}\npub fn tick() {{\n    // TODO store-forward: {todo}\n}}\n")
        };
        let old = "ask the last known leader, or else the first member.";
        let current = code("Today's words.", "today's task.");

        for (todo, expected) in [(old, "today's task."), ("my reminder.", "my reminder.")] {
            let own = code("My words.", todo);
            let new = updated(&Source::new(&own), &Source::new(&current));
            assert_eq!(new, code("My words.", expected));
        }
    }
}
