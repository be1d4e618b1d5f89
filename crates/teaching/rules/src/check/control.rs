//! Checks blocks, `if`, `match` and `matches!`.

use syn::parse::ParseStream;
use syn::{BinOp, Block, Expr, ExprIf, ExprMatch, Local, Macro, Pat, Stmt, Token};

use super::names::path_text;
use super::{Checker, Deferred, place};
use crate::error::{Error, Place, Result};
use crate::infer::Ty;
use crate::slips;
use crate::tree::{Arm, Kind, Node, Pattern};
use crate::types::Type;
use crate::value::Value;

impl Checker<'_> {
    pub(super) fn block(&mut self, block: &Block, cast_to: Option<&Ty>) -> Result<Node> {
        let outer_variables = self.variables.len();
        let Some((last, leading)) = block.stmts.split_last() else {
            return Err(Error::unsupported(place(block), "this block needs a value"));
        };

        let mut statements = Vec::new();
        for statement in leading {
            let Stmt::Local(local) = statement else {
                let message = "only `let` can come before a block's value";
                return Err(Error::unsupported(place(statement), message));
            };
            statements.push(self.local(local)?);
        }

        let value = match last {
            Stmt::Expr(expr, None) => {
                self.expression(expr, cast_to).and_then(|it| self.finished(it))?
            }
            Stmt::Macro(call) if call.semi_token.is_none() => self.macro_call(&call.mac)?,
            Stmt::Expr(_, Some(semicolon)) => {
                let message = "remove this `;`, which discards the block's value";
                return Err(Error::unsupported(place(semicolon), message));
            }
            _ => {
                return Err(Error::unsupported(
                    place(last),
                    "a block must end with its value, without `;`",
                ));
            }
        };
        self.variables.truncate(outer_variables);
        self.forbid_borrow(&value)?;

        let ty = self.ty(&value);
        self.node(place(block), Kind::Block(statements, value), &ty)
    }

    fn local(&mut self, local: &Local) -> Result<Node> {
        let Some(init) = local.init.as_ref().filter(|init| init.diverge.is_none()) else {
            return Err(Error::unsupported(place(local), "write this as `let name = value;`"));
        };
        let (pattern, ty) = match &local.pat {
            Pat::Type(typed) => (&*typed.pat, self.annotation(&typed.ty)?),
            pattern => (pattern, self.inference.fresh(Ty::Unknown)),
        };

        let outer_borrows = std::mem::take(&mut self.borrows);
        let value = self.coerced(&init.expr, &ty)?;

        // In `let x = &y`, the target lives to the end of the block, unless it is only a part of
        // some other temporary.
        let is_part =
            |kind: &Kind| matches!(kind, Kind::Indirect(_) | Kind::Field(..) | Kind::Index { .. });
        match (&*init.expr, &*value.kind) {
            (Expr::Reference(_), Kind::Indirect(target)) if !is_part(&target.kind) => {
                self.forbid_borrow(target)?;
            }
            _ => self.forbid_borrow(&value)?,
        }
        self.borrows |= outer_borrows;

        let pattern = self.irrefutable(pattern, &ty, self.variables.len())?;
        self.node(place(local), Kind::Let(pattern, value), &Ty::Bool)
    }

    pub(super) fn branches(&mut self, syntax: &ExprIf, whole: Place) -> Result<Node> {
        let outer_variables = self.variables.len();
        let condition = self.condition(&syntax.cond)?;
        let then = self.block(&syntax.then_branch, None)?;
        self.variables.truncate(outer_variables);

        let ty = self.ty(&then);
        let Some((_, otherwise)) = &syntax.else_branch else {
            let may_be_unit = matches!(&ty, Ty::Unknown(_)) || ty == Ty::Tuple([].into());
            let error = if may_be_unit { Error::unsupported } else { Error::invalid };
            return Err(error(whole, "this `if` needs an `else`, to have a value either way"));
        };
        let otherwise = self.branch(otherwise, &ty, Some(&then))?;

        let node = self.node(whole, Kind::If { condition, then, otherwise }, &ty)?;
        self.forbid_borrow(&node).map(|()| node)
    }

    /// Checks a branch or an arm, which must have the type `ty` of the `first` one.
    fn branch(&mut self, expr: &Expr, ty: &Ty, first: Option<&Node>) -> Result<Node> {
        let node = self.value(expr)?;
        let found = self.ty(&node);

        // If only the first is an `Option`, and the rule gives none, then that is the mistake.
        if let Some(first) = first
            && matches!(self.ty(first), Ty::Option(_))
            && !matches!(found.base(), Ty::Option(_))
            && !matches!(self.scope.gives, Type::Option(_))
        {
            let value = if let Kind::Block(_, value) = &*first.kind { value } else { first };
            self.unify(&found, ty, &value.place)?;
        }

        self.unify(ty, &found, &node.place).map(|()| node)
    }

    /// Checks a condition, which may be a chain of `let`s and tests that are joined by `&&`.
    fn condition(&mut self, expr: &Expr) -> Result<Node> {
        let kind = match expr {
            Expr::Let(test) => {
                let value = self.value(&test.expr)?;
                Kind::Let(self.refutable(&test.pat, &self.ty(&value))?, value)
            }
            Expr::Binary(both)
                if matches!(both.op, BinOp::And(_)) && self.input(expr).is_none() =>
            {
                Kind::And(self.condition(&both.left)?, self.condition(&both.right)?)
            }
            _ => return self.exactly(expr, &Ty::Bool),
        };

        self.node(place(expr), kind, &Ty::Bool)
    }

    pub(super) fn arms(&mut self, syntax: &ExprMatch, whole: Place) -> Result<Node> {
        let value = self.value(&syntax.expr)?;
        let (matched, gives) = (self.ty(&value), self.inference.fresh(Ty::Unknown));

        let mut arms: Vec<Arm> = Vec::new();
        for arm in &syntax.arms {
            let outer_variables = self.variables.len();
            let (pattern, guard) = match &arm.pat {
                Pat::Guard(guarded) => {
                    self.guarded(&guarded.pat, Some(&guarded.guard), &matched)?
                }
                pattern => self.guarded(pattern, None, &matched)?,
            };

            let body = self.branch(&arm.body, &gives, arms.first().map(|first| &first.body))?;
            arms.push(Arm { pattern, guard, body });
            self.variables.truncate(outer_variables);
        }

        let unguarded = arms.iter().filter(|arm| arm.guard.is_none());
        let patterns = unguarded.map(|arm| arm.pattern.clone()).collect();
        let check = Deferred::IsCovered(patterns, "add an arm for it");
        self.deferred.push((value.place.clone(), matched, check));

        let node = self.node(whole, Kind::Match(value, arms), &gives)?;
        self.forbid_borrow(&node).map(|()| node)
    }

    fn guarded(
        &mut self,
        syntax: &Pat,
        guard: Option<&Expr>,
        ty: &Ty,
    ) -> Result<(Pattern, Option<Node>)> {
        let pattern = self.refutable(syntax, ty)?;

        // Rust would try the guard once for each alternative that matches.
        if guard.is_some() && binds_in_alternative(&pattern, false) {
            let message = "split this into one arm for each alternative, because it has a guard";
            return Err(Error::unsupported(place(syntax), message));
        }

        Ok((pattern, guard.map(|guard| self.exactly(guard, &Ty::Bool)).transpose()?))
    }

    pub(super) fn macro_call(&mut self, call: &Macro) -> Result<Node> {
        let whole = place(call);
        if !call.path.is_ident("matches") {
            return Err(Error::unsupported(
                whole,
                "the only macro that a rule can use is `matches!`",
            ));
        }

        let (value, pattern, guard) = call
            .parse_body_with(matches_arguments)
            .map_err(|error| slips::explain(&error, &call.tokens, whole.clone()))?;

        // A macro's `$pattern:pat` cannot start with this token.
        if path_text(&pattern).starts_with("..=") {
            let message = "in `matches!`, give this range a start, as in `0..=1`";
            return Err(Error::unsupported(place(&pattern), message));
        }

        let outer_variables = self.variables.len();
        let value = self.value(&value)?;
        let (pattern, guard) = self.guarded(&pattern, guard.as_ref(), &self.ty(&value))?;
        self.variables.truncate(outer_variables);

        let mut arm = |pattern, guard, result| {
            let body = self.node(whole.clone(), Kind::Constant(Value::Bool(result)), &Ty::Bool)?;
            Ok(Arm { pattern, guard, body })
        };
        let arms = vec![arm(pattern, guard, true)?, arm(Pattern::Any, None, false)?];
        self.node(whole, Kind::Match(value, arms), &Ty::Bool)
    }
}

fn matches_arguments(input: ParseStream<'_>) -> syn::Result<(Expr, Pat, Option<Expr>)> {
    let value = input.parse()?;
    input.parse::<Token![,]>()?;

    let pattern = Pat::parse_multi_with_leading_vert(input)?;
    let guard = input.parse::<Option<Token![if]>>()?.map(|_| input.parse()).transpose()?;
    input.parse::<Option<Token![,]>>()?;

    Ok((value, pattern, guard))
}

fn binds_in_alternative(pattern: &Pattern, is_alternative: bool) -> bool {
    match pattern {
        Pattern::Bind(_, inner) => is_alternative || binds_in_alternative(inner, false),
        Pattern::Some(inner) => binds_in_alternative(inner, is_alternative),
        Pattern::Tuple(fields) => fields.iter().any(|it| binds_in_alternative(it, is_alternative)),
        Pattern::Or(cases) => cases.iter().any(|case| binds_in_alternative(case, true)),
        Pattern::Any | Pattern::Equal(_) | Pattern::Range(_) => false,
    }
}
