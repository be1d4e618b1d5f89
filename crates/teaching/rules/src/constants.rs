//! Rejects operations that rustc can see will panic, such as `255u8 + 1` and `a / 0`.
//!
//! rustc denies them with the lints `arithmetic_overflow` and `unconditional_panic`. How far it
//! follows constants depends on its internals, so this pass follows them at least as far. A panic
//! counts as invalid only if it comes straight from literals, in code that rustc surely visits.

use crate::arithmetic::Operator;
use crate::error::{Error, Result};
use crate::evaluate::out_of_bounds;
use crate::exhaustive::may_be_irrefutable;
use crate::tree::{Arm, Kind, MethodCall, Node, Pattern, Program};
use crate::value::Value;

/// What rustc may know about a value without running the code.
#[derive(Clone)]
enum Known {
    Nothing,
    /// A value that is computed from literals alone.
    Surely(Value),
    /// A value that has passed through a variable, a field or a reference.
    Perhaps(Value),
    Parts(Vec<Self>),
}

struct Folder<'a> {
    program: &'a Program,
    slots: Vec<Known>,
    /// rustc skips branches that it knows are never taken.
    may_be_skipped: bool,
}

pub(crate) fn reject_known_panics(program: &Program) -> Result<()> {
    let slots = vec![Known::Nothing; program.slots];

    Folder { program, slots, may_be_skipped: false }.fold(&program.root).map(drop)
}

impl Known {
    fn value(&self) -> Option<&Value> {
        match self {
            Self::Surely(value) | Self::Perhaps(value) => Some(value),
            Self::Nothing | Self::Parts(_) => None,
        }
    }

    fn is_sure(&self) -> bool {
        matches!(self, Self::Surely(_))
    }

    fn doubted(self) -> Self {
        if let Self::Surely(value) = self { Self::Perhaps(value) } else { self }
    }

    fn part(&self, index: usize) -> Self {
        let Self::Parts(parts) = self else { return Self::Nothing };

        parts.get(index).cloned().map_or(Self::Nothing, Self::doubted)
    }
}

impl Folder<'_> {
    fn fold(&mut self, node: &Node) -> Result<Known> {
        let known = match &*node.kind {
            Kind::Constant(value) => Known::Surely(value.clone()),
            Kind::Input(_) => Known::Nothing,
            Kind::Variable(slot) => self.slots.get(*slot).cloned().unwrap_or(Known::Nothing),
            Kind::Indirect(inner) => self.fold(inner)?.doubted(),
            Kind::Tuple(parts) | Kind::Array(parts) => Known::Parts(self.fold_all(parts)?),
            Kind::Some(inner) => Known::Parts(vec![self.fold(inner)?]),
            Kind::Field(tuple, index) => self.fold(tuple)?.part(*index),
            Kind::Index { items, index, array_length } => {
                self.index(node, items, index, *array_length)?
            }
            Kind::Unary(operator, operand) => {
                let (operand, int) = (self.fold(operand)?, self.program.int_type(node));
                let result = operand.value().map(|value| operator.apply(value, int));
                self.result(node, result, operand.is_sure())?
            }
            Kind::Binary(operator, left, right) => self.binary(node, *operator, left, right)?,
            Kind::Range(left, right) | Kind::And(left, right) | Kind::Or(left, right) => {
                self.fold_all([left, right]).map(|_| Known::Nothing)?
            }
            Kind::Let(pattern, value) => {
                let value = self.fold(value)?;
                self.bind(pattern, &value);
                self.may_be_skipped = true;
                Known::Nothing
            }
            Kind::If { condition, then, otherwise } => {
                let branches = Known::Parts(self.fold_all([condition, then, otherwise])?);
                if may_always_hold(condition) { branches.part(1) } else { Known::Nothing }
            }
            Kind::Match(value, arms) => self.arms(value, arms)?,
            Kind::Block(statements, last) => {
                self.fold_all(statements)?;
                self.fold(last)?.doubted()
            }
            Kind::Call(MethodCall { receiver, arguments, closure, .. }) => {
                let body = closure.as_ref().map(|closure| &closure.body);
                self.fold_all([receiver].into_iter().chain(arguments).chain(body))?;
                Known::Nothing
            }
        };

        self.may_be_skipped |= matches!(known.value(), Some(Value::Bool(_)));
        Ok(known)
    }

    fn fold_all<'a>(&mut self, nodes: impl IntoIterator<Item = &'a Node>) -> Result<Vec<Known>> {
        nodes.into_iter().map(|node| self.fold(node)).collect()
    }

    fn binary(&mut self, node: &Node, op: Operator, left: &Node, right: &Node) -> Result<Known> {
        let int = self.program.int_type(node);
        let is_builtin = !matches!(*left.kind, Kind::Indirect(_));
        let (left, right) = (self.fold(left)?, self.fold(right)?);
        let Some(b) = right.value() else { return Ok(Known::Nothing) };

        if let Some(a) = left.value() {
            return self.result(node, Some(op.apply(a, b, int)), left.is_sure() && right.is_sure());
        }

        // A bad divisor or shift panics whatever is on the left. If that is a reference, though,
        // rustc sees only a call to a trait's method.
        let depends_on_left =
            !matches!(op, Operator::Div | Operator::Rem | Operator::Shl | Operator::Shr);
        let result = op.apply(&Value::Int(0), b, int);
        let panic = Some(result).filter(|result| result.is_err() && !depends_on_left);

        self.result(node, panic, is_builtin && right.is_sure())
    }

    fn index(
        &mut self,
        node: &Node,
        items: &Node,
        at: &Node,
        length: Option<usize>,
    ) -> Result<Known> {
        let (items, at) = (self.fold(items)?, self.fold(at)?);
        let (Some(at), Some(length)) = (at.value().map(Value::int), length) else {
            return Ok(Known::Nothing);
        };

        match usize::try_from(at) {
            Ok(at) if at < length => Ok(items.part(at)),
            _ => self.result(node, Some(Err(&out_of_bounds(length, at))), false),
        }
    }

    fn arms(&mut self, value: &Node, arms: &[Arm]) -> Result<Known> {
        let value = self.fold(value)?;
        self.may_be_skipped = true;

        let mut bodies = Vec::new();
        for arm in arms {
            self.bind(&arm.pattern, &value);
            self.fold_all(&arm.guard)?;
            bodies.push(self.fold(&arm.body)?);
        }

        // rustc forgets a value where two branches join.
        let has_one_branch =
            arms.first().is_some_and(|arm| arm.guard.is_none() && may_be_irrefutable(&arm.pattern));
        Ok(if has_one_branch { Known::Parts(bodies).part(0) } else { Known::Nothing })
    }

    fn bind(&mut self, pattern: &Pattern, value: &Known) {
        match pattern {
            Pattern::Any | Pattern::Equal(_) | Pattern::Range(_) => {}
            Pattern::Bind(slot, inner) => {
                if let Some(variable) = self.slots.get_mut(*slot) {
                    *variable = value.clone().doubted();
                }
                self.bind(inner, value);
            }
            Pattern::Tuple(fields) => {
                for (index, field) in fields.iter().enumerate() {
                    self.bind(field, &value.part(index));
                }
            }
            Pattern::Some(inner) => self.bind(inner, &value.part(0)),
            Pattern::Or(cases) => cases.iter().take(1).for_each(|case| self.bind(case, value)),
        }
    }

    fn result(
        &self,
        node: &Node,
        result: Option<Result<Value, &str>>,
        is_sure: bool,
    ) -> Result<Known> {
        match result {
            None => Ok(Known::Nothing),
            Some(Ok(value)) if is_sure => Ok(Known::Surely(value)),
            Some(Ok(value)) => Ok(Known::Perhaps(value)),
            Some(Err(panic)) => {
                let is_denied = is_sure && !self.may_be_skipped;
                let error = if is_denied { Error::invalid } else { Error::unsupported };
                Err(error(node.place.clone(), format!("this would always panic: {panic}")))
            }
        }
    }
}

/// Whether a condition may consist only of `let`s that always match.
fn may_always_hold(condition: &Node) -> bool {
    match &*condition.kind {
        Kind::Let(pattern, _) => may_be_irrefutable(pattern),
        Kind::And(left, right) => may_always_hold(left) && may_always_hold(right),
        _ => false,
    }
}
