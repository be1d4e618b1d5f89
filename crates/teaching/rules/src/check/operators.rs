//! Checks unary and binary operators, and casts.

use syn::{BinOp, Expr, ExprBinary, ExprCast, ExprLit, ExprUnary, Lit, UnOp};

use super::names::path_text;
use super::{Checker, Deferred, ignores_expected_type, place, without_parentheses};
use crate::arithmetic::{Operator, Unary};
use crate::error::{Error, ErrorKind, Place, Result};
use crate::infer::Ty;
use crate::tree::{Kind, Node};

impl Checker<'_> {
    pub(super) fn unary(
        &mut self,
        unary: &ExprUnary,
        place: Place,
        cast_to: Option<&Ty>,
    ) -> Result<Node> {
        let operator = match (&unary.op, without_parentheses(&unary.expr)) {
            // `-128i8` is one literal, although `128i8` is out of range.
            (UnOp::Neg(_), Expr::Lit(ExprLit { lit: number @ Lit::Int(_), .. })) => {
                return self.literal(number, place, true, cast_to);
            }
            (UnOp::Neg(_), _) => Unary::Negate,
            (UnOp::Not(_), _) => Unary::Not,
            _ => return self.dereference(&unary.expr, place),
        };

        let operand = self.expression(&unary.expr, cast_to)?;
        let ty = self.known_ty(&operand)?;
        let message = format!("cannot apply `{}` to `{ty}`", path_text(&unary.op));

        match (operator, &ty, ty.target()) {
            (_, Ty::Ref(_), _) if !ignores_expected_type(&unary.expr) => {
                return Err(Error::unsupported(
                    place,
                    format!("{message}; dereference it with `*`"),
                ));
            }
            (Unary::Not, _, Ty::Bool | Ty::Int(_)) | (Unary::Not, Ty::SomeInt(_), _) => {}
            (_, _, Ty::Int(_)) | (_, Ty::SomeInt(_), _) => {
                self.deferred.push((place.clone(), ty.clone(), Deferred::IsSigned));
            }
            (Unary::Not, _, Ty::Option(_)) => {
                return Err(Error::invalid(place, format!("{message}; use `.is_none()`")));
            }
            _ if matches!(ty.base(), Ty::Opaque(_) | Ty::SomeInt(_)) => {
                return Err(Error::unsupported(place, message));
            }
            _ => return Err(Error::invalid(place, message)),
        }

        let operand = self.operand(operand)?;
        self.node(place, Kind::Unary(operator, operand), ty.target())
    }

    fn dereference(&mut self, expr: &Expr, place: Place) -> Result<Node> {
        let operand = self.dereferenced(expr)?;
        let ty = self.known_ty(&operand)?;

        match (&ty, ty.target()) {
            (Ty::Opaque(_), _) | (_, Ty::Slice(_)) => {
                Err(Error::unsupported(place, format!("use this `{ty}` without `*`")))
            }
            (Ty::Ref(target), _) => self.node(place, Kind::Indirect(operand), target),
            _ => Err(Error::invalid(place, format!("`{ty}` is not a reference; remove the `*`"))),
        }
    }

    pub(super) fn binary(&mut self, binary: &ExprBinary, whole: Place) -> Result<Node> {
        if let BinOp::And(_) | BinOp::Or(_) = binary.op {
            let left = self.value(&binary.left)?;
            if let (BinOp::Or(_), Ty::Option(_)) = (binary.op, self.ty(&left))
                && self.value(&binary.right).is_ok_and(|right| self.ty(&right) != Ty::Bool)
            {
                let message = "`||` only joins conditions; for a default, use `.unwrap_or(…)`";
                return Err(Error::invalid(place(&binary.op), message));
            }

            self.unify(&Ty::Bool, &self.ty(&left), &left.place)?;
            let right = self.exactly(&binary.right, &Ty::Bool)?;
            let join = if let BinOp::And(_) = binary.op { Kind::And } else { Kind::Or };

            return self.node(whole, join(left, right), &Ty::Bool);
        }

        let Some(operator) = operator(binary.op) else {
            let message = "a rule cannot assign; write just the new value";
            return Err(Error::unsupported(place(&binary.op), message));
        };
        if let (Operator::Mul, Expr::Unary(ExprUnary { op: UnOp::Deref(star), expr, .. })) =
            (operator, &*binary.right)
            && matches!(**expr, Expr::Lit(_) | Expr::Path(_))
            && let Ok(exponent) = self.value(expr)
            && self.ty(&exponent).is_int()
        {
            let stars = place(&binary.op).start..place(star).end;
            return Err(Error::invalid(stars, "Rust has no `**`; write a power as `2u64.pow(n)`"));
        }

        let left = self.value(&binary.left)?;
        self.known_ty(&left)?;
        let right = self.value(&binary.right)?;

        let ty = if operator.compares() {
            self.comparison(&self.ty(&left), &right)?
        } else {
            self.calculation(operator, binary, &left, &right)?
        };
        let kind = Kind::Binary(operator, self.operand(left)?, self.operand(right)?);
        self.node(whole, kind, &ty)
    }

    pub(super) fn comparison(&mut self, left: &Ty, right: &Node) -> Result<Ty> {
        let (a, b) = (self.inference.resolve(left), self.known_ty(right)?);

        // An opaque type may be comparable with a number, or with another such type.
        let is_scalar = |ty: &Ty| ty.is_int() || matches!(ty, Ty::Opaque(_));
        let may_compare = a.base() != b.base()
            && [a.base(), b.base()].into_iter().all(is_scalar)
            && !(a.base().is_int() && b.base().is_int());

        match self.unify(&a, &b, &right.place) {
            Err(error) if may_compare => Err(Error { kind: ErrorKind::Unsupported, ..error }),
            result => result.map(|()| Ty::Bool),
        }
    }

    fn calculation(
        &mut self,
        operator: Operator,
        syntax: &ExprBinary,
        left: &Node,
        right: &Node,
    ) -> Result<Ty> {
        let (a, b) = (self.known_ty(left)?, self.known_ty(right)?);
        let is_bitwise = matches!(operator, Operator::BitAnd | Operator::BitOr | Operator::BitXor);
        let message = format!("cannot apply `{}` to `{a}` and `{b}`", path_text(&syntax.op));

        // Operators are implemented for one level of references.
        let advice = match (a.target(), b.target()) {
            (Ty::Bool, Ty::Bool) if is_bitwise => return Ok(Ty::Bool),
            (a, b) if a.is_int() && b.is_int() => {
                if !matches!(operator, Operator::Shl | Operator::Shr) {
                    self.unify(a, b, &right.place)?;
                }
                return Ok(a.clone());
            }
            _ if [a.base(), b.base()].iter().any(|ty| matches!(ty, Ty::Opaque(_))) => {
                return Err(Error::unsupported(place(&syntax.op), message));
            }
            (Ty::Option(_), _) | (_, Ty::Option(_)) => {
                "; handle `None` first, as with `.unwrap_or(0)`"
            }
            (Ty::Ref(_), _) | (_, Ty::Ref(_)) => "; dereference with `*`",
            _ => "",
        };

        Err(Error::invalid(place(&syntax.op), message + advice))
    }

    /// Marks an operand that is a reference, because rustc doesn't fold constants through those.
    fn operand(&mut self, node: Node) -> Result<Node> {
        match self.ty(&node) {
            Ty::Ref(target) => self.node(node.place.clone(), Kind::Indirect(node), &target),
            _ => Ok(node),
        }
    }

    pub(super) fn cast(&mut self, cast: &ExprCast, place: Place) -> Result<Node> {
        let target = self.annotation(&cast.ty)?;
        if !target.is_int() {
            let message = "a rule can only cast to an integer type; for a `bool`, write `x != 0`";
            return Err(Error::unsupported(place, message));
        }

        let operand = self.expression(&cast.expr, Some(&target))?;
        let ty = self.known_ty(&operand)?;
        let message = format!("cannot cast `{ty}` to `{target}`");

        match ty {
            Ty::Bool | Ty::Int(_) | Ty::SomeInt(_) => {
                self.node(place, Kind::Unary(Unary::Cast, operand), &target)
            }
            Ty::Opaque(_) | Ty::Ordering => Err(Error::unsupported(place, message)),
            Ty::Ref(_) => Err(Error::invalid(place, format!("{message}; dereference it with `*`"))),
            _ => Err(Error::invalid(place, message)),
        }
    }
}

fn operator(syntax: BinOp) -> Option<Operator> {
    Some(match syntax {
        BinOp::Add(_) => Operator::Add,
        BinOp::Sub(_) => Operator::Sub,
        BinOp::Mul(_) => Operator::Mul,
        BinOp::Div(_) => Operator::Div,
        BinOp::Rem(_) => Operator::Rem,
        BinOp::BitAnd(_) => Operator::BitAnd,
        BinOp::BitOr(_) => Operator::BitOr,
        BinOp::BitXor(_) => Operator::BitXor,
        BinOp::Shl(_) => Operator::Shl,
        BinOp::Shr(_) => Operator::Shr,
        BinOp::Eq(_) => Operator::Eq,
        BinOp::Ne(_) => Operator::Ne,
        BinOp::Lt(_) => Operator::Lt,
        BinOp::Le(_) => Operator::Le,
        BinOp::Gt(_) => Operator::Gt,
        BinOp::Ge(_) => Operator::Ge,
        _ => return None,
    })
}
