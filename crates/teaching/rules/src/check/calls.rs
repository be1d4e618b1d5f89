//! Checks calls of methods and functions, and the closures that are passed to them.

use syn::{Expr, ExprCall, ExprLit, ExprMethodCall, GenericArgument, Lit, Pat, ReturnType};

use super::names::path_text;
use super::{Checker, Deferred, mismatch, place, without_parentheses};
use crate::arithmetic::Unary;
use crate::error::{Error, Place, Result};
use crate::infer::{Chain, Ty};
use crate::library::{self, Method, Parameter};
use crate::slips;
use crate::tree::{Closure, Kind, MethodCall, Node};
use crate::types::IntType;

impl Checker<'_> {
    pub(super) fn function_call(&mut self, call: &ExprCall, whole: Place) -> Result<Node> {
        let path = path_text(&call.func);
        let (owner, name) = path.rsplit_once("::").unwrap_or(("", &path));
        let arguments: Vec<&Expr> = call.args.iter().collect();

        if !matches!(*call.func, Expr::Path(_)) || self.variable(&path).is_some() {
            return Err(Error::unsupported(
                whole,
                "this is not a function; is an operator missing?",
            ));
        }

        match (owner, IntType::named(owner), name, &arguments[..]) {
            ("" | "Option", _, "Some", [held]) => {
                let held = self.value(held)?;
                let ty = self.ty(&held).option();
                self.node(whole, Kind::Some(held), &ty)
            }
            ("" | "Option", _, "Some", _) => Err(Error::invalid(whole, "`Some` takes 1 argument")),
            (_, Some(int), "from", [value]) => self.conversion(value, int, whole),
            ("std::cmp" | "core::cmp", _, "max" | "min", [first, rest @ ..]) => {
                let receiver = self.value(first)?;
                let method = self.find_method(&receiver, name, place(&call.func))?;
                self.call(method, receiver, rest, whole)
            }
            (_, Some(int), _, [first, rest @ ..]) if !takes_reference(name) => {
                let Some(method) = library::find(&Ty::Int(int), name, &Ty::Bool) else {
                    return Err(Error::unsupported(whole, format!("a rule cannot call `{path}`")));
                };
                let receiver = self.exactly(first, &Ty::Int(int))?;
                self.call(method, receiver, rest, whole)
            }
            _ if self.exists(&path) && slips::for_name(&path).is_none() => {
                Err(self.not_offered(&path_text(call), whole))
            }
            _ => Err(self.unknown_name(&path, place(&call.func))),
        }
    }

    fn conversion(&mut self, value: &Expr, int: IntType, whole: Place) -> Result<Node> {
        let value = self.value(value)?;
        let ty = self.known_ty(&value)?;
        let message = format!("`{int}::from` doesn't take a `{ty}`; try `as {int}`");

        match ty {
            Ty::Int(from) if !from.converts_to(int) => Err(Error::invalid(whole, message)),
            Ty::Bool | Ty::Int(_) => {
                // rustc doesn't fold constants through a call.
                let value = self.node(value.place.clone(), Kind::Indirect(value), &ty)?;
                self.node(whole, Kind::Unary(Unary::Cast, value), &Ty::Int(int))
            }
            _ => Err(Error::unsupported(whole, message)),
        }
    }

    pub(super) fn method_call(&mut self, call: &ExprMethodCall, whole: Place) -> Result<Node> {
        self.check_offered(&call.receiver, call)?;
        let name = call.method.to_string();
        let arguments: Vec<&Expr> = call.args.iter().collect();

        if path_text(&call.receiver) == "Math"
            && let Some(advice) = slips::for_name(&name)
        {
            let message = format!("Rust has no `Math.{name}`; {advice}");
            return Err(Error::invalid(whole.start..place(&call.method).end, message));
        }

        let written_type = match call
            .turbofish
            .as_ref()
            .map(|list| list.args.iter().collect::<Vec<_>>())
            .as_deref()
        {
            None => None,
            Some([GenericArgument::Type(ty)]) if name == "sum" => Some(self.annotation(ty)?),
            Some(_) => {
                return Err(Error::unsupported(place(&call.turbofish), "leave out these types"));
            }
        };

        let receiver = match without_parentheses(&call.receiver) {
            Expr::Range(range) if name == "contains" => {
                let (range, item) = self.range_bounds(range)?;
                return self.call(library::range_contains(&item), range, &arguments, whole);
            }
            Expr::Range(range) => self.index_range(range)?,
            _ => self.expression(&call.receiver, None)?,
        };

        let ty = self.ty(&receiver);
        let mut method = self.find_method(&receiver, &name, place(&call.method))?;
        self.borrows |= matches!(ty, Ty::Array(..));

        match (name.as_str(), ty.base(), &arguments[..]) {
            ("max" | "min", Ty::Slice(_) | Ty::Array(..), []) => {
                let message = format!("to compare the items, write `.iter().{name}()`");
                return Err(Error::invalid(whole, message));
            }
            ("map_or" | "fold", _, [Expr::Closure(_), second]) if self.value(second).is_ok() => {
                let message = "swap the arguments: the default comes first, and then the closure";
                return Err(Error::invalid(place(&call.args), message));
            }
            _ => {}
        }

        if let ("sum", Ty::Iter(item, _)) = (name.as_str(), &ty) {
            method.gives = written_type.unwrap_or(method.gives);
            self.deferred.push((
                whole.clone(),
                method.gives.clone(),
                Deferred::Sums(item.target().clone()),
            ));
            self.borrows = false;
        }
        self.call(method, receiver, &arguments, whole)
    }

    fn find_method(&mut self, receiver: &Node, name: &str, place: Place) -> Result<Method> {
        let ty = self.known_ty(receiver)?;
        let free = self.inference.fresh(Ty::Unknown);

        library::find(&ty, name, &free).ok_or_else(|| self.unknown_method(receiver, name, place))
    }

    fn call(
        &mut self,
        method: Method,
        receiver: Node,
        arguments: &[&Expr],
        whole: Place,
    ) -> Result<Node> {
        let ty = self.ty(&receiver);
        if arguments.len() != method.parameters.len() {
            return Err(wrong_count(method.parameters.len(), whole));
        }

        let repeats = if let Ty::Iter(_, chain) = ty { chain.length } else { 1 };
        let Method { parameters, gives, behavior } = method;
        let mut call = MethodCall {
            behavior,
            receiver,
            arguments: Vec::new(),
            closure: None,
            message: String::new(),
        };

        for (parameter, argument) in parameters.iter().zip(arguments) {
            match (parameter, argument) {
                (Parameter::Value(held @ Ty::Ref(_)), _) if ty == held.option() => {
                    let default = self.coerced(argument, held).map_err(mismatch::prefer_copied)?;
                    call.arguments.push(default);
                }
                (Parameter::Value(ty), _) => call.arguments.push(self.coerced(argument, ty)?),
                (Parameter::Exactly(ty), _) => {
                    let argument = self.value(argument)?;
                    self.comparison(ty, &argument)?;
                    call.arguments.push(argument);
                }
                (Parameter::Sequence(item), _) => {
                    call.arguments.push(self.sequence(argument, item)?);
                }
                (Parameter::Closure(takes, gives), _) => {
                    call.closure = Some(self.closure(argument, takes, gives, repeats, false)?);
                }
                (Parameter::Key(item, key), _) => {
                    call.closure =
                        Some(self.closure(argument, &[item.reference()], key, repeats, true)?);
                }
                (Parameter::Message, Expr::Lit(ExprLit { lit: Lit::Str(text), .. }))
                    if text.token().to_string().starts_with('"') && text.suffix().is_empty() =>
                {
                    call.message = text.value();
                }
                (Parameter::Message, _) => {
                    return Err(Error::unsupported(place(argument), "expected a string"));
                }
            }
        }

        self.node(whole, Kind::Call(call), &gives)
    }

    /// `is_key` says that the closure's result must not borrow from its parameter.
    fn closure(
        &mut self,
        expr: &Expr,
        takes: &[Ty],
        gives: &Ty,
        repeats: usize,
        is_key: bool,
    ) -> Result<Closure> {
        let syntax = match without_parentheses(expr) {
            Expr::Closure(syntax) if matches!(syntax.output, ReturnType::Default) => syntax,
            _ => return Err(Error::unsupported(place(expr), slips::USE_CLOSURE)),
        };
        if syntax.inputs.len() != takes.len() {
            let form = ["|| …", "|x| …", "|a, b| …"].get(takes.len()).unwrap_or(&"");
            let advice =
                if syntax.inputs.len() == 2 { ", or `|(a, b)| …` for a pair" } else { "" };
            return Err(Error::invalid(
                place(expr),
                format!("expected a closure like `{form}`{advice}"),
            ));
        }

        let (outer_variables, outer_repeats) = (self.variables.len(), self.repeats);
        let outer_borrows = std::mem::take(&mut self.borrows);
        self.repeats = self.repeats.saturating_mul(repeats);

        let mut parameters = Vec::new();
        for (mut pattern, ty) in syntax.inputs.iter().zip(takes) {
            if let Pat::Type(typed) = pattern {
                let written = self.annotation(&typed.ty)?;
                self.unify(ty, &written, &place(&typed.ty))?;

                // A written reference gets a lifetime of its own.
                self.borrows |= written.has(&|part| matches!(part, Ty::Ref(_)));
                pattern = &typed.pat;
            }
            parameters.push(self.irrefutable(pattern, ty, outer_variables)?);

            // The fields of a `&&(A, B)` live as long as the inner reference does.
            let outlives_call = matches!(pattern, Pat::Reference(_))
                || matches!(pattern, Pat::Tuple(_)) && ty.references() > 1;
            for variable in self.variables.iter_mut().skip(outer_variables) {
                variable.is_lent = is_key && !outlives_call;
            }
        }

        let body = self.exactly(&syntax.body, gives)?;
        self.forbid_borrow(&body)?;

        self.variables.truncate(outer_variables);
        (self.repeats, self.borrows) = (outer_repeats, outer_borrows);
        Ok(Closure { parameters, body })
    }

    /// Checks the argument of `zip`.
    fn sequence(&mut self, expr: &Expr, item: &Ty) -> Result<Node> {
        let node = self.expression(expr, None)?;
        let ty = self.known_ty(&node)?;

        let found = match (&ty, ty.target()) {
            (Ty::Iter(item, Chain { has_closure: false, .. }) | Ty::Array(item, _), _) => {
                (**item).clone()
            }
            (_, Ty::Slice(item) | Ty::Array(item, _)) => item.reference(),
            _ => return Err(Error::unsupported(node.place, "expected a slice, or its `.iter()`")),
        };
        self.unify(item, &found, &node.place).map(|()| node)
    }
}

/// Whether a method that every type has takes `&self`.
fn takes_reference(name: &str) -> bool {
    ["cmp", "eq", "ne", "lt", "le", "gt", "ge", "clone"].contains(&name)
}

fn wrong_count(expected: usize, place: Place) -> Error {
    let plural = if expected == 1 { "" } else { "s" };

    Error::invalid(place, format!("this method takes {expected} argument{plural}"))
}
