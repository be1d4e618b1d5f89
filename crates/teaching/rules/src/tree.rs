//! The checked form of a rule. Names are resolved, and references have disappeared.

use std::ops::RangeInclusive;

use crate::arithmetic::{Operator, Unary};
use crate::error::Place;
use crate::library::Behavior;
use crate::types::IntType;
use crate::value::Value;

#[derive(Clone, Debug)]
pub(crate) struct Program {
    pub(crate) root: Node,
    /// The integer type of each node that gives a number, by its ID.
    pub(crate) int_types: Vec<IntType>,
    /// Each variable has a slot of its own.
    pub(crate) slots: usize,
}

#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub(crate) id: usize,
    pub(crate) place: Place,
    pub(crate) kind: Box<Kind>,
}

#[derive(Clone, Debug)]
pub(crate) enum Kind {
    Constant(Value),
    Input(usize),
    Variable(usize),
    /// `&x` or `*x`, which leaves the value as it is.
    Indirect(Node),
    Tuple(Vec<Node>),
    Array(Vec<Node>),
    Some(Node),
    /// The numbers from the first up to, but not including, the second.
    Range(Node, Node),
    Field(Node, usize),
    Index {
        items: Node,
        index: Node,
        array_length: Option<usize>,
    },
    Unary(Unary, Node),
    Binary(Operator, Node, Node),
    And(Node, Node),
    Or(Node, Node),
    /// Gives whether the value matches the pattern, and binds its variables if so.
    Let(Pattern, Node),
    If {
        condition: Node,
        then: Node,
        otherwise: Node,
    },
    Match(Node, Vec<Arm>),
    /// `let` statements, and the block's value.
    Block(Vec<Node>, Node),
    Call(MethodCall),
}

#[derive(Clone, Debug)]
pub(crate) struct Arm {
    pub(crate) pattern: Pattern,
    pub(crate) guard: Option<Node>,
    pub(crate) body: Node,
}

#[derive(Clone, Debug)]
pub(crate) struct MethodCall {
    pub(crate) behavior: Behavior,
    pub(crate) receiver: Node,
    pub(crate) arguments: Vec<Node>,
    pub(crate) closure: Option<Closure>,
    /// The argument of `expect`.
    pub(crate) message: String,
}

#[derive(Clone, Debug)]
pub(crate) struct Closure {
    pub(crate) parameters: Vec<Pattern>,
    pub(crate) body: Node,
}

#[derive(Clone, Debug)]
pub(crate) enum Pattern {
    Any,
    /// Stores the value in a slot, if it matches the inner pattern.
    Bind(usize, Box<Self>),
    /// `true`, `None` or an `Ordering`.
    Equal(Value),
    Range(RangeInclusive<i128>),
    Tuple(Vec<Self>),
    Some(Box<Self>),
    Or(Vec<Self>),
}

impl Program {
    pub(crate) fn int_type(&self, node: &Node) -> IntType {
        self.int_types.get(node.id).copied().unwrap_or(IntType::I32)
    }
}
