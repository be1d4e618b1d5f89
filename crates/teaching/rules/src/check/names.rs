//! Resolves names to variables, inputs, constants and types.

use std::cmp::Ordering;

use quote::ToTokens;
use syn::{Expr, ExprPath};

use super::{Checker, Variable, place};
use crate::error::{Error, Place, Result};
use crate::infer::Ty;
use crate::slips;
use crate::tree::{Kind, Node};
use crate::types::{IntType, Type};
use crate::value::Value;

/// The functions that every file can call without importing them.
const PRELUDE: [&str; 5] = ["drop", "size_of", "size_of_val", "align_of", "align_of_val"];

impl Checker<'_> {
    /// Finds the input that `expr` spells, unless a variable shadows one of its names.
    pub(super) fn input(&self, expr: &Expr) -> Option<(usize, Ty)> {
        let tokens = expr.to_token_stream().to_string();
        let index = *self.inputs.get(&tokens)?;

        // Printed tokens have a space after each dot, so this leaves fields and methods joined.
        let joined = tokens.replace(". ", "_");
        if words(&joined).any(|word| self.variable(word).is_some()) {
            return None;
        }

        Some((index, Ty::from(&self.scope.inputs.get(index)?.ty)))
    }

    pub(super) fn variable(&self, name: &str) -> Option<&Variable> {
        self.variables.iter().rfind(|variable| variable.name == name)
    }

    pub(super) fn path(&mut self, path: &ExprPath, place: Place) -> Result<Node> {
        let name = path_text(path);

        if let Some(Variable { ty, slot, is_lent, .. }) = self.variable(&name).cloned() {
            self.borrows |= is_lent;
            self.unused_shadows.remove(&slot);
            return self.node(place, Kind::Variable(slot), &ty);
        }

        let (value, ty) = self.constant(&name, &place)?;
        self.node(place, Kind::Constant(value), &ty)
    }

    pub(super) fn constant(&mut self, path: &str, place: &Place) -> Result<(Value, Ty)> {
        let (owner, name) = path.rsplit_once("::").unwrap_or(("", path));

        let order = match (owner, IntType::named(owner), name) {
            ("" | "Option", _, "None") => {
                return Ok((Value::Option(None), self.inference.fresh(Ty::Unknown).option()));
            }
            (_, Some(int), "MAX") => return Ok((Value::Int(int.max()), Ty::Int(int))),
            (_, Some(int), "MIN") => return Ok((Value::Int(int.min()), Ty::Int(int))),
            (.., "Less") => Ordering::Less,
            (.., "Equal") => Ordering::Equal,
            (.., "Greater") => Ordering::Greater,
            _ => return Err(self.unknown_name(path, place.clone())),
        };

        let is_imported = owner == "Ordering" && self.exists(owner);
        if !is_imported && !matches!(owner, "std::cmp::Ordering" | "core::cmp::Ordering") {
            let message =
                format!("this file doesn't import it; write `std::cmp::Ordering::{name}`");
            return Err(Error::unsupported(place.clone(), message));
        }
        Ok((Value::opaque(order), Ty::Ordering))
    }

    /// Converts a type annotation. The only opaque types that it may name are those of the scope.
    pub(super) fn annotation(&self, syntax: &syn::Type) -> Result<Ty> {
        let declared = self.scope.inputs.iter().map(|input| &input.ty).chain([&self.scope.gives]);
        let declared: Vec<Ty> = declared.map(Ty::from).collect();
        let is_foreign = |part: &Ty| {
            matches!(part, Ty::Opaque(_)) && !declared.iter().any(|ty| ty.has(&|it| it == part))
        };

        let ty = Type::from_syntax(syntax).map(|ty| Ty::from(&ty));
        ty.filter(|ty| !ty.has(&is_foreign)).ok_or_else(|| {
            let message = "a rule cannot use this type; integers go up to `u64` and `i64`";
            Error::unsupported(place(syntax), message)
        })
    }

    /// Rejects all of `cx.now()` or `self.role`, if `base` exists but is not on offer by itself.
    pub(super) fn check_offered(&self, base: &Expr, whole: &impl ToTokens) -> Result<()> {
        let Expr::Path(path) = base else { return Ok(()) };
        let name = path_text(path);
        let is_usable =
            name == "None" || self.variable(&name).is_some() || self.input(base).is_some();

        if self.exists(&name) && !is_usable {
            return Err(self.not_offered(&path_text(whole), place(whole)));
        }
        Ok(())
    }

    pub(super) fn unknown_name(&self, name: &str, place: Place) -> Error {
        // Other paths and capitalized names may come from the prelude or from a glob import.
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
            && !name.starts_with(|c: char| c.is_ascii_uppercase());
        let is_method = matches!(name, "max" | "min");

        match slips::for_name(name) {
            Some(advice) if is_method || !self.exists(name) => {
                Error::invalid(place, format!("cannot find `{name}`; {advice}"))
            }
            Some(advice) => {
                Error::unsupported(place, format!("`{name}` is not on offer; {advice}"))
            }
            None if name.starts_with("cmp::") => {
                Error::unsupported(place, format!("write the whole path, `std::{name}`"))
            }
            None if is_plain && !self.exists(name) => {
                Error::invalid(place, format!("cannot find `{name}`; {}", self.advice(name)))
            }
            None => self.not_offered(name, place),
        }
    }

    pub(super) fn not_offered(&self, text: &str, place: Place) -> Error {
        let guess = self.closest(text).map(|guess| format!(" (did you mean `{guess}`?)"));
        let message =
            format!("this is not on offer here{}; {}", guess.unwrap_or_default(), self.offer());

        Error::unsupported(place, message)
    }

    /// Whether the real file may give `name` a meaning.
    pub(super) fn exists(&self, name: &str) -> bool {
        PRELUDE.contains(&name)
            || self.scope.other_words.iter().any(|word| word == name)
            || self.scope.inputs.iter().any(|input| words(&input.text).any(|word| word == name))
    }

    fn advice(&self, name: &str) -> String {
        self.closest(name).map_or_else(|| self.offer(), |guess| format!("did you mean `{guess}`?"))
    }

    fn offer(&self) -> String {
        let inputs: Vec<_> = self.scope.inputs.iter().map(|it| format!("`{}`", it.text)).collect();

        match inputs.split_last() {
            None => "this rule has no inputs".to_owned(),
            Some((only, [])) => format!("you can use {only}"),
            Some((last, others)) => format!("you can use {} and {last}", others.join(", ")),
        }
    }

    fn closest(&self, text: &str) -> Option<&str> {
        let inputs = || self.scope.inputs.iter().map(|input| input.text.as_str());
        let variables = self.variables.iter().map(|variable| variable.name.as_str());

        // The reader may have left out `self.` or `cx.`.
        let member = format!(".{}", words(text).next().unwrap_or(text));
        let has_member = |input: &&str| input.trim_end_matches("()").ends_with(&member);

        // Or only the start is right, as in `self.list` for `self.list.len()`.
        let start = text.split('(').next().unwrap_or(text);
        let has_start =
            |input: &&str| input.strip_prefix(start).is_some_and(|it| it.starts_with(['.', '(']));

        let partial = inputs().find(has_member).or_else(|| inputs().find(has_start));
        partial.or_else(|| closest(text, variables.chain(inputs())))
    }
}

/// Finds the candidate that `text` is most likely a misspelling of.
pub(super) fn closest<'a>(
    text: &str,
    candidates: impl Iterator<Item = &'a str>,
) -> Option<&'a str> {
    let lowercase = text.to_ascii_lowercase();
    let scored =
        candidates.filter(|it| *it != text).map(|it| (strsim::osa_distance(&lowercase, it), it));

    scored.filter(|(edits, _)| *edits <= (text.len() / 3).min(3)).min().map(|(_, it)| it)
}

/// The path without spaces, such as `u64::MAX`.
pub(super) fn path_text(path: &impl ToTokens) -> String {
    path.to_token_stream().to_string().replace(' ', "")
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_')
}
