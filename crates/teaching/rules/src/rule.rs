//! Compiles comparisons, boolean logic, sums, tuples and options.

use std::rc::Rc;

use syn::spanned::Spanned;
use syn::{BinOp, Expr, Lit, Member, UnOp};

use crate::error::{Error, Panic, Result};
use crate::scope::Scope;
use crate::types::{IntType, Type};
use crate::value::Value;

type Code = Rc<dyn Fn(&[Value]) -> Result<Value, Panic>>;

/// A checked rule.
#[derive(Clone)]
pub struct Rule(Code);

impl Rule {
    /// Checks `text` as the expression that fills the blank of `scope`.
    pub fn compile(text: &str, scope: &Scope) -> Result<Self> {
        let expr = syn::parse_str(text)
            .map_err(|it| Error::invalid(it.span().byte_range(), it.to_string()))?;
        Ok(Self(expect(&expr, &scope.gives, scope)?))
    }

    /// Computes the rule's value from `inputs`, which are in the scope's order.
    pub fn evaluate(&self, inputs: &[Value]) -> Result<Value, Panic> {
        self.0(inputs)
    }
}

fn expect(expr: &Expr, want: &Type, scope: &Scope) -> Result<Code> {
    let (ty, code) = check(expr, Some(want), scope)?;
    let mismatch =
        || Error::invalid(expr.span().byte_range(), format!("expected `{want}`, found `{ty}`"));
    (ty == *want).then_some(code).ok_or_else(mismatch)
}

fn check(expr: &Expr, want: Option<&Type>, scope: &Scope) -> Result<(Type, Code)> {
    let place = expr.span().byte_range();
    let outside = Error::unsupported(place.clone(), "this expression is outside the subset");
    let squeeze = |text: &str| text.split_whitespace().collect::<String>();
    let text = squeeze(&expr.span().source_text().unwrap_or_default());
    let constant = |value: Value| -> Code { Rc::new(move |_| Ok(value.clone())) };
    if let Some(at) = scope.inputs.iter().position(|input| squeeze(&input.text) == text) {
        return Ok((scope.inputs[at].ty.clone(), Rc::new(move |inputs| Ok(inputs[at].clone()))));
    }
    Ok(match (expr, want) {
        (Expr::Paren(inner), _) => check(&inner.expr, want, scope)?,
        (Expr::Path(_), Some(ty @ Type::Option(_))) if text == "None" => {
            (ty.clone(), constant(Value::Option(None)))
        }
        (Expr::Call(call), Some(ty @ Type::Option(inner))) if text.starts_with("Some(") => {
            let code = expect(call.args.first().ok_or(outside)?, inner, scope)?;
            (ty.clone(), Rc::new(move |it| Ok(Value::Option(Some(Box::new(code(it)?))))))
        }
        (Expr::Lit(lit), _) => match &lit.lit {
            Lit::Bool(it) => (Type::Bool, constant(Value::Bool(it.value))),
            Lit::Int(it) => (
                want.cloned().unwrap_or(Type::Int(IntType::U64)),
                constant(Value::Int(it.base10_parse().or(Err(outside))?)),
            ),
            _ => return Err(outside),
        },
        (Expr::Unary(it), _) if matches!(it.op, UnOp::Not(_)) => {
            let code = expect(&it.expr, &Type::Bool, scope)?;
            (Type::Bool, Rc::new(move |it| Ok(Value::Bool(code(it)? == Value::Bool(false)))))
        }
        (Expr::Tuple(it), _) => {
            let fields: Result<Vec<_>> = it.elems.iter().map(|it| check(it, None, scope)).collect();
            let (types, codes): (Vec<_>, Vec<_>) = fields?.into_iter().unzip();
            (
                Type::Tuple(types),
                Rc::new(move |it| {
                    codes.iter().map(|code| code(it)).collect::<Result<_, _>>().map(Value::Tuple)
                }),
            )
        }
        (Expr::Field(it), _) => {
            let ((Type::Tuple(types), code), Member::Unnamed(at)) =
                (check(&it.base, None, scope)?, &it.member)
            else {
                return Err(outside);
            };
            let at = at.index as usize;
            (
                types.get(at).ok_or(outside)?.clone(),
                Rc::new(move |it| {
                    Ok(match code(it)? {
                        Value::Tuple(all) => all[at].clone(),
                        other => other,
                    })
                }),
            )
        }
        (Expr::Binary(it), _) => {
            let (ty, left) = check(&it.left, None, scope)?;
            let (op, right) = (it.op, expect(&it.right, &ty, scope)?);
            let gives = if matches!(op, BinOp::Add(_) | BinOp::Sub(_)) { ty } else { Type::Bool };
            (
                gives,
                Rc::new(move |it| {
                    let a = left(it)?;
                    if let (BinOp::And(_), Value::Bool(false)) | (BinOp::Or(_), Value::Bool(true)) =
                        (op, &a)
                    {
                        return Ok(a);
                    }
                    let b = right(it)?;
                    Ok(match (op, &a, &b) {
                        (BinOp::Add(_), Value::Int(a), Value::Int(b)) => Value::Int(a + b),
                        (BinOp::Sub(_), Value::Int(a), Value::Int(b)) if a >= b => {
                            Value::Int(a - b)
                        }
                        (BinOp::Sub(_), ..) => {
                            return Err(Panic {
                                place: place.clone(),
                                message: "attempt to subtract with overflow".into(),
                            });
                        }
                        (BinOp::Eq(_), ..) => Value::Bool(a == b),
                        (BinOp::Ne(_), ..) => Value::Bool(a != b),
                        (BinOp::Lt(_), ..) => Value::Bool(a < b),
                        (BinOp::Le(_), ..) => Value::Bool(a <= b),
                        (BinOp::Gt(_), ..) => Value::Bool(a > b),
                        (BinOp::Ge(_), ..) => Value::Bool(a >= b),
                        _ => b,
                    })
                }),
            )
        }
        _ => return Err(outside),
    })
}
