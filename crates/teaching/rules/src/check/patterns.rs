//! Checks patterns, with the default binding modes of edition 2024.

use syn::{Expr, ExprRange, Pat, PatIdent, PatOr, PatReference, PatTuple, RangeLimits};

use super::names::path_text;
use super::{Checker, Deferred, Variable, place};
use crate::error::{Error, Place, Result};
use crate::infer::Ty;
use crate::slips;
use crate::tree::{Kind, Pattern};
use crate::value::Value;

/// How a part of a pattern binds its variables.
#[derive(Clone, Copy)]
struct Binding<'a> {
    /// Whether an enclosing pattern has looked through a reference, so that variables borrow.
    by_reference: bool,
    /// Whether the whole pattern is a test, in which a name may be meant as a value to compare.
    is_test: bool,
    /// Where the variables of the whole pattern start.
    first_variable: usize,
    /// The variables of an earlier alternative, whose slots this one must reuse.
    earlier: &'a [Variable],
}

impl Checker<'_> {
    /// Checks a pattern that tests a value, and declares its variables.
    pub(super) fn refutable(&mut self, syntax: &Pat, ty: &Ty) -> Result<Pattern> {
        let first_variable = self.variables.len();
        let binding = Binding { by_reference: false, is_test: true, first_variable, earlier: &[] };

        self.part(syntax, ty, binding)
    }

    /// Checks a pattern that must always match, and declares its variables. They must differ from
    /// those that were declared from `first_variable` on.
    pub(super) fn irrefutable(
        &mut self,
        syntax: &Pat,
        ty: &Ty,
        first_variable: usize,
    ) -> Result<Pattern> {
        let binding = Binding { by_reference: false, is_test: false, first_variable, earlier: &[] };
        let pattern = self.part(syntax, ty, binding)?;

        let check = Deferred::IsCovered(vec![pattern.clone()], "use `if let` or `match`");
        self.deferred.push((place(syntax), ty.clone(), check));
        Ok(pattern)
    }

    fn part(&mut self, syntax: &Pat, ty: &Ty, binding: Binding<'_>) -> Result<Pattern> {
        let (ty, place) = (self.inference.resolve(ty), place(syntax));
        let inner =
            Binding { by_reference: binding.by_reference || ty.references() > 0, ..binding };

        // A pattern counts toward the cost, and its type must be known in the end.
        self.node(place.clone(), Kind::Tuple(Vec::new()), &ty)?;

        match syntax {
            Pat::Wild(_) => Ok(Pattern::Any),
            Pat::Paren(paren) => self.part(&paren.pat, &ty, binding),
            Pat::Or(cases) => self.alternatives(cases, &ty, binding),
            Pat::Ident(name) if path_text(name) == "None" => self.path_pattern("None", &ty, &place),
            Pat::Ident(name) => self.declare(name, &ty, binding),
            _ if matches!(ty.base(), Ty::Unknown(_)) => Err(super::mismatch::unknown_type(place)),
            Pat::Reference(reference) => self.reference_pattern(reference, &ty, binding),
            Pat::Path(path) => self.path_pattern(&path_text(path), &ty, &place),
            Pat::Tuple(tuple) => self.tuple_pattern(tuple, ty.base(), inner),
            Pat::Range(range) => self.range_pattern(range, ty.base()),
            Pat::Lit(literal) => {
                let (value, found) = self.literal_value(&literal.lit, &place, false, None)?;
                self.unify(ty.base(), &found, &place).map(|()| equal_to(value))
            }
            Pat::TupleStruct(some) if some.qself.is_none() && some.elems.len() == 1 => {
                let name = path_text(&some.path);
                if !matches!(name.as_str(), "Some" | "Option::Some") {
                    return Err(self.unknown_name(&name, place));
                }

                let held = self.inference.fresh(Ty::Unknown);
                self.unify(ty.base(), &held.option(), &place)?;
                Ok(Pattern::Some(Box::new(self.part(&some.elems[0], &held, inner)?)))
            }
            _ => Err(Error::unsupported(place, "a rule cannot use this kind of pattern")),
        }
    }

    fn declare(&mut self, syntax: &PatIdent, ty: &Ty, binding: Binding<'_>) -> Result<Pattern> {
        let (name, place) = (syntax.ident.to_string(), place(syntax));

        // A capitalized name could be a constant of the real file.
        if name.starts_with(|c: char| c.is_ascii_uppercase()) || name == "self" {
            self.constant(&name, &place)?;
            return Err(Error::unsupported(place, format!("a variable cannot be called `{name}`")));
        }
        if syntax.by_ref.is_some() || syntax.mutability.is_some() {
            return Err(Error::unsupported(place, format!("write just `{name}`")));
        }
        if binding.is_test && slips::for_name(&name) == Some(slips::USE_NONE) {
            let message =
                format!("this makes a new `{name}`, which matches anything; write `None`");
            return Err(Error::unsupported(place, message));
        }
        if self.variables.iter().skip(binding.first_variable).any(|it| it.name == name) {
            return Err(Error::invalid(place, format!("`{name}` is bound twice in this pattern")));
        }

        let held = if binding.by_reference { ty.reference() } else { ty.clone() };
        let slot = if let Some(earlier) = binding.earlier.iter().find(|it| it.name == name) {
            self.unify(&earlier.ty, &held, &place)?;
            earlier.slot
        } else {
            self.slots += 1;
            self.slots - 1
        };

        if binding.is_test && self.inputs.contains_key(&name) {
            let message = format!(
                "this makes a new `{name}`, which matches anything; \
                 to compare, write a `match` arm like `Some(x) if x == {name}`"
            );
            self.unused_shadows.insert(slot, Error::unsupported(place, message));
        }
        self.variables.push(Variable { name, ty: held, slot, is_lent: false });

        let inner = syntax.subpat.as_ref().map(|(_, inner)| self.part(inner, ty, binding));
        Ok(Pattern::Bind(slot, Box::new(inner.unwrap_or(Ok(Pattern::Any))?)))
    }

    fn alternatives(&mut self, syntax: &PatOr, ty: &Ty, binding: Binding<'_>) -> Result<Pattern> {
        let start = self.variables.len();
        let mut first: Option<Vec<Variable>> = None;
        let mut cases = Vec::new();

        for case in &syntax.cases {
            let earlier = first.as_deref().unwrap_or(binding.earlier);
            cases.push(self.part(case, ty, Binding { earlier, ..binding })?);

            let bound = self.variables.split_off(start);
            let first = first.get_or_insert_with(|| bound.clone());
            let is_in_first = |it: &Variable| first.iter().any(|other| other.name == it.name);

            if bound.len() != first.len() || !bound.iter().all(is_in_first) {
                let mut variables = first.iter().chain(&bound);
                let shadow = variables.find_map(|it| self.unused_shadows.remove(&it.slot));
                let message = "every alternative must bind the same names; give each a `match` arm";

                return Err(shadow.unwrap_or_else(|| Error::invalid(place(case), message)));
            }
        }

        self.variables.extend(first.unwrap_or_default());
        Ok(Pattern::Or(cases))
    }

    fn reference_pattern(
        &mut self,
        syntax: &PatReference,
        ty: &Ty,
        binding: Binding<'_>,
    ) -> Result<Pattern> {
        let message = match (ty, &*syntax.pat) {
            _ if syntax.mutability.is_some() => "this is not a `&mut`; leave out `mut`".to_owned(),
            (_, Pat::Range(_)) => "put the range in parentheses".to_owned(),
            (Ty::Ref(_), _) if binding.by_reference => {
                "`&` cannot be used inside a pattern that borrows; add `&` before the whole pattern"
                    .to_owned()
            }
            (Ty::Ref(target), _) if matches!(**target, Ty::Slice(_)) => {
                return Err(Error::unsupported(place(syntax), "match this slice without `&`"));
            }
            (Ty::Ref(target), inner) => return self.part(inner, target, binding),
            _ => format!("`{ty}` is not a reference; remove the `&`"),
        };

        Err(Error::invalid(place(syntax), message))
    }

    fn path_pattern(&mut self, path: &str, ty: &Ty, place: &Place) -> Result<Pattern> {
        if self.scope.inputs.iter().any(|input| input.text == path) && path.contains("::") {
            let message = format!("a pattern cannot name `{path}` here; compare with `== {path}`");
            return Err(Error::unsupported(place.clone(), message));
        }

        let (value, found) = self.constant(path, place)?;

        if found.is_int() && ty.references() > 0 {
            return Err(Error::unsupported(
                place.clone(),
                "dereference the matched value with `*`",
            ));
        }
        if let Ty::Unknown(_) = ty.base() {
            return Err(super::mismatch::unknown_type(place.clone()));
        }
        self.unify(ty.base(), &found, place).map(|()| equal_to(value))
    }

    fn tuple_pattern(
        &mut self,
        syntax: &PatTuple,
        ty: &Ty,
        binding: Binding<'_>,
    ) -> Result<Pattern> {
        let mut written: Vec<Option<&Pat>> = syntax.elems.iter().map(Some).collect();

        if let Some(rest) = syntax.elems.iter().position(|it| matches!(it, Pat::Rest(_))) {
            let skipped = (ty.parts().len() + 1).saturating_sub(written.len());
            written.splice(rest..=rest, vec![None; skipped]);
        }
        if !matches!(ty, Ty::Tuple(fields) if fields.len() == written.len()) {
            let message =
                format!("expected `{ty}`, found a tuple pattern of length {}", written.len());
            return Err(Error::invalid(place(syntax), message));
        }

        let fields = written.into_iter().zip(ty.parts());
        let fields = fields
            .map(|(field, ty)| field.map_or(Ok(Pattern::Any), |it| self.part(it, ty, binding)));
        fields.collect::<Result<_>>().map(Pattern::Tuple)
    }

    fn range_pattern(&mut self, syntax: &ExprRange, ty: &Ty) -> Result<Pattern> {
        let whole = place(syntax);
        let mut bound = |expr: &Expr| {
            let (value, found) = match expr {
                Expr::Lit(literal) => self.literal_value(&literal.lit, &whole, false, None)?,
                path => self.constant(&path_text(path), &whole)?,
            };
            if !found.is_int() {
                return Err(Error::invalid(whole.clone(), "a range pattern needs numbers"));
            }
            self.unify(ty, &found, &whole).map(|()| value.int())
        };

        let start = syntax.start.as_deref().map_or(Ok(i128::MIN), &mut bound)?;
        let end = match (syntax.end.as_deref().map(bound).transpose()?, syntax.limits) {
            (None, _) => i128::MAX,
            (Some(end), RangeLimits::Closed(_)) => end,
            (Some(end), RangeLimits::HalfOpen(_)) => {
                self.deferred.push((whole.clone(), ty.clone(), Deferred::HasBelow(end)));
                end - 1
            }
        };

        if start > end {
            return Err(Error::invalid(whole, "this range is empty"));
        }
        Ok(Pattern::Range(start..=end))
    }
}

fn equal_to(value: Value) -> Pattern {
    if let Value::Int(number) = value {
        Pattern::Range(number..=number)
    } else {
        Pattern::Equal(value)
    }
}
