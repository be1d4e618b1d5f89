//! Type-checks an expression, and turns it into a [`Program`].
//!
//! Types are inferred from the leaves up and from left to right, so the checker never knows more
//! about a type than rustc does at the same point. Where it would need to know more, the rule is
//! unsupported.
//!
//! There is no borrow checker. Instead, the checker notes whether an expression's value may hold a
//! reference to a temporary or a variable, and lets no such value leave a block, closure or `let`.

mod calls;
mod control;
mod finish;
mod mismatch;
mod names;
mod operators;
mod patterns;
mod ranges;
mod unknown_method;
mod values;

use std::collections::BTreeMap;

use quote::ToTokens;
use syn::Expr;
use syn::spanned::Spanned;

use crate::error::{Error, Place, Result};
use crate::infer::{Inference, MAX_SIZE, Ty};
use crate::scope::Scope;
use crate::slips;
use crate::tree::{Kind, Node, Pattern, Program};

struct Checker<'a> {
    scope: &'a Scope,
    /// The index of each input, by its tokens.
    inputs: BTreeMap<String, usize>,
    inference: Inference,
    /// Every node so far, by its ID.
    nodes: Vec<Typed>,
    /// The variables in scope, innermost last.
    variables: Vec<Variable>,
    slots: usize,
    /// What to say if a variable that hides an input is never used, by its slot.
    unused_shadows: BTreeMap<usize, Error>,
    /// The place of every `&x` so far.
    written_borrows: Vec<Place>,
    /// What can be checked only when all types are known.
    deferred: Vec<(Place, Ty, Deferred)>,
    /// How often the current expression may run in one evaluation.
    repeats: usize,
    /// Whether the current expression may hold a short-lived reference.
    borrows: bool,
}

struct Typed {
    place: Place,
    ty: Ty,
    repeats: usize,
}

#[derive(Clone)]
struct Variable {
    name: String,
    ty: Ty,
    slot: usize,
    /// Whether the variable is a reference that must not leave its closure.
    is_lent: bool,
}

enum Deferred {
    /// The type must hold this literal.
    Holds(i128),
    /// The type must have values below this end of a range.
    HasBelow(i128),
    IsSigned,
    /// The type is that of a sum of these items.
    Sums(Ty),
    /// The patterns must match every value of the type. The text says what to do otherwise.
    IsCovered(Vec<Pattern>, &'static str),
}

pub(crate) fn program(syntax: &Expr, scope: &Scope) -> Result<Program> {
    let inputs = scope.inputs.iter().enumerate().filter_map(|(index, input)| {
        Some((syn::parse_str::<Expr>(&input.text).ok()?.to_token_stream().to_string(), index))
    });
    let mut checker = Checker {
        scope,
        inputs: inputs.collect(),
        inference: Inference::default(),
        nodes: Vec::new(),
        variables: Vec::new(),
        slots: 0,
        unused_shadows: BTreeMap::new(),
        written_borrows: Vec::new(),
        deferred: Vec::new(),
        repeats: 1,
        borrows: false,
    };

    // In a condition, an `=` after something that is on offer more likely stands for `==`.
    let gives = Ty::from(&scope.gives);
    if let Expr::Assign(assign) = syntax
        && matches!(*assign.left, Expr::Path(_) | Expr::Field(_))
        && (gives != Ty::Bool || checker.value(&assign.left).is_err())
    {
        let left_side = place(&assign.left).start..place(&assign.eq_token).end;
        return Err(Error::invalid(left_side, slips::USE_RIGHT_SIDE));
    }

    let root = checker.exactly(syntax, &gives)?;
    if let Some((_, error)) = checker.unused_shadows.pop_first() {
        return Err(error);
    }

    checker.forbid_borrow(&root)?;
    checker.finish(root)
}

impl Checker<'_> {
    /// Checks an expression that is used as a value.
    fn value(&mut self, expr: &Expr) -> Result<Node> {
        self.expression(expr, None).and_then(|node| self.finished(node))
    }

    /// Rejects an iterator, which unlike all other values cannot be copied.
    fn finished(&self, node: Node) -> Result<Node> {
        if let Ty::Iter(..) = self.ty(&node) {
            let message = "finish this iterator with a method such as `.all(…)` or `.count()`";
            return Err(Error::unsupported(node.place, message));
        }
        Ok(node)
    }

    /// Checks an expression that must have the type `expected`.
    fn exactly(&mut self, expr: &Expr, expected: &Ty) -> Result<Node> {
        if let (Expr::Assign(assign), Ty::Bool) = (without_parentheses(expr), expected) {
            return Err(Error::invalid(place(&assign.eq_token), slips::USE_EQUALS));
        }

        let node = self.value(expr)?;
        self.unify(expected, &self.ty(&node), &node.place)?;
        Ok(node)
    }

    /// Like [`Self::exactly`], but lets `&&T` stand for `&T`.
    fn coerced(&mut self, expr: &Expr, expected: &Ty) -> Result<Node> {
        let expected = self.inference.resolve(expected);
        if expected.references() == 0 || matches!(expected.base(), Ty::Unknown(_)) {
            return self.exactly(expr, &expected);
        }

        let node = self.value(expr)?;
        let mut found = self.ty(&node);
        while found.references() > expected.references() && ignores_expected_type(expr) {
            found = found.target().clone();
        }

        self.unify(&expected, &found, &node.place)?;
        Ok(node)
    }

    /// Checks any expression. A literal takes the type `cast_to`, as in `300 as u8`.
    fn expression(&mut self, expr: &Expr, cast_to: Option<&Ty>) -> Result<Node> {
        let place = place(expr);
        if let Some((index, ty)) = self.input(expr) {
            return self.node(place, Kind::Input(index), &ty);
        }

        let outer_borrows = std::mem::take(&mut self.borrows);
        let node = match expr {
            Expr::Paren(inner) => {
                self.expression(&inner.expr, cast_to).map(|it| Node { place, ..it })
            }
            Expr::Lit(literal) => self.literal(&literal.lit, place, false, cast_to),
            Expr::Path(path) => self.path(path, place),
            Expr::Tuple(tuple) => self.tuple(tuple, place),
            Expr::Array(array) => self.array(array, place),
            Expr::Field(field) => self.field(field, place),
            Expr::Index(index) => self.index(index, place),
            Expr::Reference(reference) => self.reference(reference, place),
            Expr::Unary(unary) => self.unary(unary, place, cast_to),
            Expr::Binary(binary) => self.binary(binary, place),
            Expr::Cast(cast) => self.cast(cast, place),
            Expr::Call(call) => self.function_call(call, place),
            Expr::MethodCall(call) => self.method_call(call, place),
            Expr::Block(block) => self.block(&block.block, cast_to),
            Expr::If(branches) => self.branches(branches, place),
            Expr::Match(arms) => self.arms(arms, place),
            Expr::Macro(call) => self.macro_call(&call.mac),
            _ => Err(unsupported(expr, place)),
        }?;

        self.borrows = outer_borrows || self.is_borrowing(&node);
        Ok(node)
    }

    fn node(&mut self, place: Place, kind: Kind, ty: &Ty) -> Result<Node> {
        let ty = self.inference.resolve(ty);
        if ty.size() > MAX_SIZE {
            return Err(mismatch::too_large(place));
        }

        self.nodes.push(Typed { place: place.clone(), ty, repeats: self.repeats });
        Ok(Node { id: self.nodes.len() - 1, place, kind: Box::new(kind) })
    }

    /// What is known about the type of `node` so far.
    fn ty(&self, node: &Node) -> Ty {
        self.nodes.get(node.id).map_or(Ty::Bool, |typed| self.inference.resolve(&typed.ty))
    }

    /// Like [`Self::ty`], for a use that depends on the type.
    fn known_ty(&self, node: &Node) -> Result<Ty> {
        let ty = self.ty(node);

        if let Ty::Unknown(_) = ty.base() {
            return Err(mismatch::unknown_type(node.place.clone()));
        }
        Ok(ty)
    }

    /// Whether `node`, which has just been checked, may hold a short-lived reference.
    fn is_borrowing(&self, node: &Node) -> bool {
        self.borrows && self.ty(node).has(&|part| matches!(part, Ty::Ref(_) | Ty::Unknown(_)))
    }

    fn forbid_borrow(&self, node: &Node) -> Result<()> {
        if self.is_borrowing(node) {
            let message = "this reference may outlive its value; copy it with `*` or `.copied()`";
            return Err(Error::unsupported(node.place.clone(), message));
        }
        Ok(())
    }
}

fn unsupported(expr: &Expr, whole: Place) -> Error {
    let message = match expr {
        Expr::Assign(assign) => {
            return Error::unsupported(place(&assign.eq_token), slips::USE_EQUALS);
        }
        Expr::Infer(_) => {
            let message = "`_` only works in a pattern; to test for any `Some`, use `.is_some()`";
            return Error::invalid(whole, message);
        }
        Expr::Try(_) => "a rule cannot use `?`; try `.is_some_and(|x| …)` or `.map_or(…)`",
        Expr::Closure(_) => "a closure can only be the argument of a method",
        Expr::Let(_) => "`let` can only be used in a block, or in the condition of an `if`",
        Expr::Range(_) => {
            "a range can only be used as in `(a..b).contains(&x)` or `(0..list.len())`"
        }
        _ => "a rule cannot use this kind of expression",
    };

    Error::unsupported(whole, message)
}

/// rustc passes an expected type into blocks and generic calls, and may reject them because of it.
/// So only these expressions may have more references than their surroundings expect.
fn ignores_expected_type(expr: &Expr) -> bool {
    match without_parentheses(expr) {
        Expr::Reference(reference) => ignores_expected_type(&reference.expr),
        Expr::Unary(unary) => matches!(unary.op, syn::UnOp::Deref(_)),
        other => matches!(other, Expr::Path(_) | Expr::Lit(_) | Expr::Field(_) | Expr::Index(_)),
    }
}

fn place(syntax: &impl Spanned) -> Place {
    syntax.span().byte_range()
}

fn without_parentheses(expr: &Expr) -> &Expr {
    if let Expr::Paren(inner) = expr { without_parentheses(&inner.expr) } else { expr }
}
