//! Explains a call to a method that the library doesn't have.
//!
//! The real standard library has many more, so only a few well-known mistakes count as invalid.

use super::Checker;
use super::names::closest;
use crate::error::{Error, Place};
use crate::infer::{Ty, USIZE};
use crate::tree::{Kind, Node};
use crate::{library, slips};

impl Checker<'_> {
    pub(super) fn unknown_method(&self, receiver: &Node, name: &str, place: Place) -> Error {
        let ty = self.ty(receiver);
        let has = |ty: &Ty, name: &str| library::find(ty, name, ty).is_some();
        let missing = |advice: &str| {
            Error::invalid(place.clone(), format!("`{ty}` has no method `{name}`; {advice}"))
        };

        let is_numeric = has(&USIZE, name) || name == "abs";
        let is_for_options = name.starts_with("unwrap")
            || name.starts_with("is_some")
            || name.starts_with("is_none");
        let is_for_iterators =
            ["all", "any", "count", "enumerate", "filter", "map", "sum", "zip"].contains(&name);

        match (ty.base(), slips::for_member(name, ty.base())) {
            (Ty::Opaque(opaque), _) => {
                return Error::unsupported(place, format!("a rule can only compare a `{opaque}`"));
            }
            (Ty::SomeInt(_), _) if is_numeric => {
                let is_literal = matches!(*receiver.kind, Kind::Constant(_));
                let error = if is_literal { Error::invalid } else { Error::unsupported };
                let message =
                    format!("`{name}` needs to know this number's type; write it like `2u64`");
                return error(receiver.place.clone(), message);
            }
            // The real file may bring a trait with this method into scope.
            (_, Some(advice)) if !self.exists(name) => return missing(advice),
            (_, Some(advice)) => {
                return Error::unsupported(
                    place,
                    format!("a rule cannot call `{name}` on `{ty}`; {advice}"),
                );
            }
            (Ty::Int(_), _) if name == "abs" => return missing("write `a.abs_diff(b)`"),
            (Ty::Option(_), _) if is_numeric => {
                return missing("handle `None` first, as with `.unwrap_or(0)`");
            }
            (Ty::Int(_) | Ty::Bool | Ty::Tuple(_), _) if is_for_options => {
                return missing("it is not an `Option`");
            }
            (Ty::Slice(_), _) if is_for_iterators => return missing("call `.iter()` first"),
            (Ty::Iter(..), _) if name == "iter" => return missing("leave out `.iter()`"),
            (Ty::Iter(..), _) if name == "zip" => {
                return Error::unsupported(place, "call `zip` before `map` or `filter`");
            }
            _ => {}
        }

        let guess = closest(name, library::COMMON_NAMES.split(' ').filter(|it| has(&ty, it)));
        let advice = guess.map(|guess| format!("; did you mean `{guess}`?")).unwrap_or_default();
        Error::unsupported(place, format!("a rule cannot call `{name}` on `{ty}`{advice}"))
    }
}
