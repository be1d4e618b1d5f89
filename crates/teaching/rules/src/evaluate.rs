//! Evaluates a checked rule, in the order in which Rust would.

use std::cell::RefCell;

use crate::error::Panic;
use crate::library::{Behavior, Call, Items, Outcome};
use crate::tree::{Arm, Kind, MethodCall, Node, Pattern, Program};
use crate::value::Value;

struct Evaluator<'a> {
    program: &'a Program,
    inputs: &'a [Value],
    /// Shared, because all the closures of an iterator chain are alive at once.
    slots: RefCell<Vec<Value>>,
}

pub(crate) fn run(program: &Program, inputs: &[Value]) -> Outcome {
    let slots = RefCell::new(vec![Value::Bool(false); program.slots]);

    Evaluator { program, inputs, slots }.value(&program.root)
}

impl Evaluator<'_> {
    fn value(&self, node: &Node) -> Outcome {
        let panic = |message: &str| Panic { place: node.place.clone(), message: message.into() };
        let read = |value: Option<&Value>| value.cloned().ok_or_else(|| panic("missing value"));
        let int = self.program.int_type(node);

        match &*node.kind {
            Kind::Constant(value) => Ok(value.clone()),
            Kind::Input(index) => read(self.inputs.get(*index)),
            Kind::Variable(slot) => read(self.slots.borrow().get(*slot)),
            Kind::Indirect(inner) => self.value(inner),
            Kind::Tuple(fields) => self.values(fields).map(Value::Tuple),
            Kind::Array(items) => Ok(Value::Slice(self.values(items)?.into())),
            Kind::Some(inner) => Ok(Value::option(Some(self.value(inner)?))),
            Kind::Range(start, end) => {
                let numbers = self.value(start)?.int()..self.value(end)?.int();
                Ok(Value::Slice(numbers.map(Value::Int).collect()))
            }
            Kind::Field(tuple, index) => Ok(self.value(tuple)?.part(*index).clone()),
            Kind::Index { items, index, .. } => {
                let (items, index) = (self.value(items)?, self.value(index)?.int());
                let item = usize::try_from(index).ok().and_then(|at| items.parts().get(at));

                item.cloned().ok_or_else(|| panic(&out_of_bounds(items.parts().len(), index)))
            }
            Kind::Unary(operator, operand) => {
                operator.apply(&self.value(operand)?, int).map_err(panic)
            }
            Kind::Binary(operator, left, right) => {
                operator.apply(&self.value(left)?, &self.value(right)?, int).map_err(panic)
            }
            Kind::And(left, right) => Ok(Value::Bool(self.holds(left)? && self.holds(right)?)),
            Kind::Or(left, right) => Ok(Value::Bool(self.holds(left)? || self.holds(right)?)),
            Kind::Let(pattern, value) => Ok(Value::Bool(self.bind(pattern, &self.value(value)?))),
            Kind::If { condition, then, otherwise } => {
                self.value(if self.holds(condition)? { then } else { otherwise })
            }
            Kind::Match(value, arms) => {
                let arm = self.choose(arms, &self.value(value)?)?;
                self.value(&arm.ok_or_else(|| panic("no arm matches"))?.body)
            }
            Kind::Block(statements, last) => self.values(statements).and_then(|_| self.value(last)),
            Kind::Call(method) => match method.behavior {
                Behavior::Function(run) | Behavior::Consumer(run) => run(self.call(node, method)?),
                Behavior::Adapter(_) => {
                    self.items(node)?.collect::<Result<_, _>>().map(Value::Slice)
                }
            },
        }
    }

    fn values(&self, nodes: &[Node]) -> Result<Vec<Value>, Panic> {
        nodes.iter().map(|node| self.value(node)).collect()
    }

    fn holds(&self, node: &Node) -> Result<bool, Panic> {
        Ok(self.value(node)?.is_true())
    }

    fn choose<'a>(&self, arms: &'a [Arm], value: &Value) -> Result<Option<&'a Arm>, Panic> {
        for arm in arms {
            let passes_guard = || arm.guard.as_ref().map_or(Ok(true), |guard| self.holds(guard));

            if self.bind(&arm.pattern, value) && passes_guard()? {
                return Ok(Some(arm));
            }
        }

        Ok(None)
    }

    fn bind(&self, pattern: &Pattern, value: &Value) -> bool {
        match pattern {
            Pattern::Any => true,
            Pattern::Bind(slot, inner) => {
                if let Some(variable) = self.slots.borrow_mut().get_mut(*slot) {
                    *variable = value.clone();
                }
                self.bind(inner, value)
            }
            Pattern::Equal(expected) => expected == value,
            Pattern::Range(range) => range.contains(&value.int()),
            Pattern::Tuple(fields) => self.bind_all(fields, value.parts()),
            Pattern::Some(inner) => value.parts().iter().any(|held| self.bind(inner, held)),
            Pattern::Or(cases) => cases.iter().any(|case| self.bind(case, value)),
        }
    }

    fn bind_all(&self, patterns: &[Pattern], values: &[Value]) -> bool {
        patterns.iter().zip(values).all(|(pattern, value)| self.bind(pattern, value))
    }

    /// Builds an iterator. Its closures run only when it is consumed.
    fn items<'a>(&'a self, node: &'a Node) -> Result<Items<'a>, Panic> {
        if let Kind::Call(method) = &*node.kind
            && let Behavior::Adapter(adapt) = method.behavior
        {
            return Ok(adapt(self.call(node, method)?));
        }

        let items = self.value(node)?;
        Ok(Box::new((0..items.parts().len()).map(move |at| Ok(items.part(at).clone()))))
    }

    fn call<'a>(&'a self, node: &'a Node, method: &'a MethodCall) -> Result<Call<'a>, Panic> {
        let (receiver, items, int_node): (_, Items<'a>, _) = match method.behavior {
            Behavior::Function(_) => {
                (self.value(&method.receiver)?, Box::new(std::iter::empty()), &method.receiver)
            }
            _ => (Value::Bool(false), self.items(&method.receiver)?, node),
        };

        let closure = move |arguments: &[Value]| match &method.closure {
            Some(closure) if self.bind_all(&closure.parameters, arguments) => {
                self.value(&closure.body)
            }
            _ => Err(Panic { place: node.place.clone(), message: "missing closure".into() }),
        };

        Ok(Call {
            receiver,
            items,
            arguments: Value::Tuple(self.values(&method.arguments)?),
            closure: Box::new(closure),
            message: &method.message,
            int: self.program.int_type(int_node),
            place: &node.place,
        })
    }
}

pub(crate) fn out_of_bounds(length: usize, index: i128) -> String {
    format!("index out of bounds: the len is {length} but the index is {index}")
}
