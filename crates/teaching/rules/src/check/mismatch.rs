//! Explains why two types don't match, and what to try.

use super::Checker;
use crate::error::{Error, Place, Result};
use crate::infer::{Mismatch, Ty};

const BORROW: &str = "borrow it with `&`";

impl Checker<'_> {
    pub(super) fn unify(&mut self, expected: &Ty, found: &Ty, place: &Place) -> Result<()> {
        let (expected, found) = (self.inference.resolve(expected), self.inference.resolve(found));

        let error = match self.inference.unify(&expected, &found) {
            Ok(()) => return Ok(()),
            Err(Mismatch::TooLarge) => return Err(too_large(place.clone())),
            Err(Mismatch::Certain) => Error::invalid,
            Err(Mismatch::Doubtful) => Error::unsupported,
        };

        let hint = hint(&expected, &found, self.written_borrows.contains(place));
        let hint = hint.map(|hint| format!("; {hint}")).unwrap_or_default();
        Err(error(place.clone(), format!("expected `{expected}`, found `{found}`{hint}")))
    }
}

pub(super) fn too_large(place: Place) -> Error {
    Error::too_large(place, "this value has too many parts")
}

pub(super) fn unknown_type(place: Place) -> Error {
    let message =
        "the type of this is not known here; name it, as in `.sum::<u64>()` or `let x: u64`";

    Error::unsupported(place, message)
}

/// Rewords an error in the default for an `Option<&T>`, where a `&` would only move the mismatch.
pub(super) fn prefer_copied(error: Error) -> Error {
    Error { message: error.message.replace(BORROW, "add `.copied()` before this method"), ..error }
}

fn hint(expected: &Ty, found: &Ty, has_ampersand: bool) -> Option<String> {
    let is_alike = |a: &Ty, b: &Ty| a == b || a.is_int() && b.is_int();

    Some(match (expected, found) {
        (Ty::Int(int), Ty::Int(_) | Ty::Bool) => format!("convert it with `as {int}`"),
        (Ty::Bool, _) if found.is_int() => "compare it, as in `x != 0`".to_owned(),
        (Ty::Option(held), _) if is_alike(held, found) => "wrap it in `Some(…)`".to_owned(),
        (Ty::Option(held), Ty::Option(other))
            if is_alike(held, other.target()) && held != other =>
        {
            matches!(**other, Ty::Ref(_)).then_some("add `.copied()`")?.to_owned()
        }
        (_, Ty::Option(held)) if is_alike(expected, held.base()) => {
            "it may be `None`, so handle that with `.unwrap_or(…)` or `match`".to_owned()
        }
        (Ty::Bool, Ty::Option(_)) => "test it with `.is_some()`".to_owned(),
        _ if !is_alike(expected.base(), found.base()) => return None,
        _ if found.references() > expected.references() => {
            if has_ampersand { "remove the `&`" } else { "dereference it with `*`" }.to_owned()
        }
        _ if found.references() < expected.references() => BORROW.to_owned(),
        _ => return None,
    })
}
