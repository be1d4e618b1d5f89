//! Checks literals, tuples, arrays and references, and access to their parts.

use std::rc::Rc;

use syn::{Expr, ExprArray, ExprField, ExprIndex, ExprReference, ExprTuple, Lit, Member};

use super::{Checker, Deferred, place, without_parentheses};
use crate::error::{Error, Place, Result};
use crate::infer::{Ty, USIZE};
use crate::tree::{Kind, Node};
use crate::types::IntType;
use crate::value::Value;
use crate::{library, slips};

/// The standard library implements its traits for tuples up to this length.
const MAX_FIELDS: usize = 12;

impl Checker<'_> {
    pub(super) fn literal(
        &mut self,
        literal: &Lit,
        place: Place,
        is_negated: bool,
        cast_to: Option<&Ty>,
    ) -> Result<Node> {
        let (value, ty) = self.literal_value(literal, &place, is_negated, cast_to)?;

        self.node(place, Kind::Constant(value), &ty)
    }

    pub(super) fn literal_value(
        &mut self,
        literal: &Lit,
        place: &Place,
        is_negated: bool,
        cast_to: Option<&Ty>,
    ) -> Result<(Value, Ty)> {
        let unsupported = |message| Err(Error::unsupported(place.clone(), message));
        let number = match literal {
            Lit::Bool(truth) => return Ok((Value::Bool(truth.value), Ty::Bool)),
            Lit::Int(number) => number,
            Lit::Float(_) => {
                return unsupported(
                    "a rule can only use integers; write `x * 3 / 2` for `x * 1.5`",
                );
            }
            _ => return unsupported("a rule cannot use strings, except in `.expect(\"…\")`"),
        };

        let ty = match (IntType::named(number.suffix()), number.suffix()) {
            (Some(int), _) => Ty::Int(int),
            (None, "") => cast_to.cloned().unwrap_or_else(|| self.inference.fresh(Ty::SomeInt)),
            (None, _) => {
                return unsupported("a number's suffix must be an integer type, as in `1u64`");
            }
        };

        // In a pattern, syn makes the sign a part of the literal.
        let digits = number.base10_digits().trim_start_matches('-');
        let is_negated = is_negated || number.base10_digits().starts_with('-');
        let magnitude = digits.parse().unwrap_or(i128::MAX);
        let value = if is_negated { -magnitude } else { magnitude };

        if is_negated {
            self.deferred.push((place.clone(), ty.clone(), Deferred::IsSigned));
        }
        self.deferred.push((place.clone(), ty.clone(), Deferred::Holds(value)));
        Ok((Value::Int(value), ty))
    }

    pub(super) fn tuple(&mut self, tuple: &ExprTuple, place: Place) -> Result<Node> {
        let fields: Vec<Node> =
            tuple.elems.iter().map(|it| self.value(it)).collect::<Result<_>>()?;
        if fields.len() > MAX_FIELDS {
            return Err(Error::too_large(
                place,
                format!("a tuple can have at most {MAX_FIELDS} fields"),
            ));
        }

        let ty = Ty::Tuple(fields.iter().map(|field| self.ty(field)).collect());
        self.node(place, Kind::Tuple(fields), &ty)
    }

    pub(super) fn array(&mut self, array: &ExprArray, place: Place) -> Result<Node> {
        let item = self.inference.fresh(Ty::Unknown);
        let items: Result<Vec<Node>> =
            array.elems.iter().map(|it| self.exactly(it, &item)).collect();

        if array.elems.is_empty() {
            return Err(Error::unsupported(place, "use `.is_empty()` instead of an empty array"));
        }
        self.node(place, Kind::Array(items?), &Ty::Array(Rc::new(item), array.elems.len()))
    }

    pub(super) fn reference(&mut self, reference: &ExprReference, place: Place) -> Result<Node> {
        if reference.mutability.is_some() {
            return Err(Error::unsupported(
                place,
                "a rule cannot change anything; leave out `mut`",
            ));
        }

        // A literal is static, and a variable of the real function outlives the rule.
        let target = self.value(&reference.expr)?;
        let is_long_lived = matches!(
            (without_parentheses(&reference.expr), &*target.kind),
            (Expr::Lit(_), _) | (Expr::Path(_), Kind::Input(_))
        );
        self.borrows |= !is_long_lived;
        self.written_borrows.push(place.clone());

        let ty = self.ty(&target).reference();
        self.node(place, Kind::Indirect(target), &ty)
    }

    /// Checks an expression whose outermost reference is followed at once, and so cannot escape.
    pub(super) fn dereferenced(&mut self, expr: &Expr) -> Result<Node> {
        let node = self.value(expr)?;

        self.borrows &= !matches!(*node.kind, Kind::Variable(_));
        Ok(node)
    }

    pub(super) fn field(&mut self, field: &ExprField, whole: Place) -> Result<Node> {
        self.check_offered(&field.base, field)?;
        let base = self.dereferenced(&field.base)?;
        let (ty, member) = (self.known_ty(&base)?, place(&field.member));

        let message = match (ty.base(), &field.member) {
            (Ty::Opaque(name), _) => {
                let message = format!("a rule can compare a `{name}`, but cannot look inside it");
                return Err(Error::unsupported(member, message));
            }
            (Ty::Tuple(fields), Member::Unnamed(index)) => {
                let position = index.index as usize;
                let is_plain = member.len() == position.to_string().len();

                match fields.get(position) {
                    Some(ty) if is_plain => {
                        return self.node(whole, Kind::Field(base, position), ty);
                    }
                    Some(_) => {
                        return Err(Error::unsupported(member, format!("write `.{position}`")));
                    }
                    None => format!("`{ty}` has no field `{position}`; fields count from 0"),
                }
            }
            (Ty::Option(_), Member::Unnamed(index)) => format!(
                "`{ty}` has no field `{0}`; it may be `None`, so write `.map_or(default, |x| x.{0})`",
                index.index
            ),
            (_, Member::Unnamed(index)) => format!("`{ty}` has no field `{}`", index.index),
            (base, Member::Named(name)) => {
                let name = name.to_string();
                let advice = match (slips::for_member(&name, base), base) {
                    (Some(advice), _) => format!("; {advice}"),
                    _ if library::find(&ty, &name, &ty).is_some() => {
                        format!("; call it as `.{name}()`")
                    }
                    (_, Ty::Tuple(_)) => "; a tuple's fields are `.0`, `.1` and so on".to_owned(),
                    _ => String::new(),
                };
                format!("`{ty}` has no field `{name}`{advice}")
            }
        };

        Err(Error::invalid(member, message))
    }

    pub(super) fn index(&mut self, syntax: &ExprIndex, place: Place) -> Result<Node> {
        let items = self.value(&syntax.expr)?;
        let ty = self.known_ty(&items)?;
        let index = self.value(&syntax.index)?;
        let index_ty = self.known_ty(&index)?;

        let (item, array_length) = match (ty.base(), index_ty.base()) {
            (Ty::Opaque(_), _) | (_, Ty::Opaque(_)) => {
                return Err(Error::unsupported(
                    place,
                    "a rule can only index a slice, with a `usize`",
                ));
            }
            (Ty::Slice(item), _) => (item, None),
            (Ty::Array(item, length), _) => (item, Some(*length)),
            (Ty::Tuple(_), _) => {
                return Err(Error::invalid(place, "a tuple's fields are `.0`, `.1` and so on"));
            }
            _ => return Err(Error::invalid(place, format!("cannot index into `{ty}`"))),
        };

        self.unify(&USIZE, &index_ty, &index.place)?;
        self.node(place, Kind::Index { items, index, array_length }, item)
    }
}
