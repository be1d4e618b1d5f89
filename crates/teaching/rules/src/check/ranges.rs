//! Checks the two uses of a range: `contains`, and iteration over the indexes of a slice.

use std::rc::Rc;

use syn::{Expr, ExprRange, RangeLimits};

use super::{Checker, place};
use crate::error::{Error, Result};
use crate::infer::{Chain, Ty, USIZE};
use crate::tree::{Kind, Node};
use crate::value::Value;

impl Checker<'_> {
    /// Checks the range in `(a..b).contains(&x)`, and returns it with the type of its items.
    pub(super) fn range_bounds(&mut self, range: &ExprRange) -> Result<(Node, Ty)> {
        let (start, end, item) = self.range_ends(range)?;

        let is_closed = Value::Bool(matches!(range.limits, RangeLimits::Closed(_)));
        let is_closed = self.node(place(range), Kind::Constant(is_closed), &Ty::Bool)?;
        Ok((self.node(place(range), Kind::Tuple(vec![start, end, is_closed]), &item)?, item))
    }

    /// Checks a range that is iterated over. Its end must be a length, which bounds the work.
    pub(super) fn index_range(&mut self, range: &ExprRange) -> Result<Node> {
        let (start, end, _) = self.range_ends(range)?;

        let is_length =
            matches!(range.end.as_deref(), Some(Expr::MethodCall(call)) if call.method == "len");
        let length = match (&*end.kind, range.limits) {
            (Kind::Call(call), RangeLimits::HalfOpen(_)) if is_length => {
                self.ty(&call.receiver).base().length()
            }
            _ => {
                let message = "a rule can only iterate over a range like `(0..list.len())`";
                return Err(Error::unsupported(place(range), message));
            }
        };

        let ty = Ty::Iter(Rc::new(USIZE), Chain { length, has_closure: false });
        self.node(place(range), Kind::Range(start, end), &ty)
    }

    fn range_ends(&mut self, range: &ExprRange) -> Result<(Node, Node, Ty)> {
        let unsupported = || Error::unsupported(place(range), "a range needs a number at each end");
        let start = self.value(range.start.as_deref().ok_or_else(unsupported)?)?;
        let ty = Some(self.ty(&start)).filter(Ty::is_int).ok_or_else(unsupported)?;

        Ok((start, self.exactly(range.end.as_deref().ok_or_else(unsupported)?, &ty)?, ty))
    }
}
