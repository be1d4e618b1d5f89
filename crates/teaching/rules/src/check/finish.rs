//! The checks that need the final types: literals, signs, sums, exhaustiveness and cost.

use super::mismatch::{too_large, unknown_type};
use super::{Checker, Deferred};
use crate::error::{Error, Place, Result};
use crate::exhaustive::{self, GaveUp};
use crate::infer::{MAX_SIZE, Ty};
use crate::tree::{Node, Program};

/// Roughly the most scalars that one evaluation may handle. It just allows two nested passes over
/// the indexes of a slice of pairs.
const MAX_COST: usize = 4_500;

impl Checker<'_> {
    pub(super) fn finish(mut self, root: Node) -> Result<Program> {
        let deferred = std::mem::take(&mut self.deferred);

        // Sums come first, because they can still decide the type of a literal.
        for (place, ty, check) in &deferred {
            if let Deferred::Sums(item) = check {
                match self.inference.resolve(ty) {
                    Ty::Unknown(_) | Ty::Opaque(_) => return Err(unknown_type(place.clone())),
                    sum => self.unify(&sum, item, place)?,
                }
            }
        }

        self.check_types_and_cost(&root)?;
        for (place, ty, check) in deferred {
            self.check_deferred(place, &self.inference.resolve(&ty), check)?;
        }

        let int_types = self.nodes.iter().map(|node| self.inference.int_type(&node.ty)).collect();
        Ok(Program { root, int_types, slots: self.slots })
    }

    fn check_types_and_cost(&self, root: &Node) -> Result<()> {
        let mut cost: usize = 0;

        for node in &self.nodes {
            let ty = self.inference.resolve(&node.ty);
            let holds_slice = |outer: &Ty| {
                !matches!(outer, Ty::Ref(_))
                    && outer.parts().iter().any(|it| matches!(it, Ty::Slice(_)))
            };

            if ty.size() > MAX_SIZE {
                return Err(too_large(node.place.clone()));
            }
            if ty.has(&|part| matches!(part, Ty::Unknown(_))) {
                return Err(unknown_type(node.place.clone()));
            }
            if ty.has(&holds_slice) {
                return Err(Error::invalid(node.place.clone(), "a slice cannot be copied"));
            }
            cost = cost.saturating_add(ty.size().saturating_mul(node.repeats));
        }

        if cost > MAX_COST {
            let message = "this would take too long to run; nest fewer iterators";
            return Err(Error::too_large(root.place.clone(), message));
        }
        Ok(())
    }

    fn check_deferred(&self, place: Place, ty: &Ty, check: Deferred) -> Result<()> {
        let int = self.inference.int_type(ty);

        let message = match check {
            Deferred::Holds(number) if !int.holds(number) => {
                format!(
                    "this doesn't fit into `{int}`, whose range is `{}..={}`",
                    int.min(),
                    int.max()
                )
            }
            Deferred::HasBelow(end) if end <= int.min() => {
                return Err(Error::unsupported(place, "this range is empty"));
            }
            Deferred::IsSigned if !int.is_signed() => format!("a `{int}` cannot be negative"),
            Deferred::IsCovered(patterns, advice) => match exhaustive::missing(&patterns, ty) {
                Ok(None) => return Ok(()),
                Ok(Some(value)) => format!("`{value}` is not covered; {advice}"),
                Err(GaveUp) => {
                    return Err(Error::too_large(place, "these patterns have too many cases"));
                }
            },
            _ => return Ok(()),
        };

        Err(Error::invalid(place, message))
    }
}
