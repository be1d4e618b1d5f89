//! The training data and the model, a three-layer neural network that detects spam.
//!
//! An email consists of 40 words, or features, from a vocabulary of 16,384. The sparse layer has
//! one row per word, and sums the rows for an email's words. Two dense layers with a ReLU between
//! them turn that sum into a score. The loss is the squared distance from the label, +1 or −1.
//!
//! All values are fixed-point multiples of 1/65,536. Each example is rounded separately and sums
//! wrap on overflow, so a sum is the same however it is split, and no input causes a panic.

use std::array;
use std::collections::BTreeMap;

use splitbrain_core::{Fingerprint, Key, Rng};

pub(super) const ONE: i32 = 1 << 16;
const FEATURES: u64 = 16_384;
const WORDS: usize = 40;
/// The number of words that are typical of each class. They make up a quarter of an email.
const TYPICAL: u64 = 32;
pub(super) const WIDTH: usize = 16;
/// A hidden unit has `WIDTH` weights for its inputs, and then one for its output.
const UNIT: usize = WIDTH + 1;
const UNITS: usize = 128;
/// The number of dense weights. Their gradient has one extra element, which holds the loss.
pub(super) const DENSE: usize = UNITS * UNIT;
/// The reciprocals of the learning rates.
const SPARSE_DIVISOR: i32 = 4;
const DENSE_DIVISOR: i32 = 16;

const MAILS: Key = Key::new(1);
const FIRST_ROWS: Key = Key::new(2);
const FIRST_UNITS: Key = Key::new(3);

pub(super) type Row = [i32; WIDTH];

/// An email and its label.
pub(super) struct Example {
    pub(super) features: [u16; WORDS],
    pub(super) target: i32,
}

/// The trained rows of the sparse layer. All other rows still have their random initial values.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct Sparse(BTreeMap<u16, Row>);

/// The weights of the dense layers.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Dense(Vec<i32>);

impl Example {
    /// Each step has new examples, so the loss is always that of unseen mail.
    pub(super) fn new(step: u32, number: u16) -> Self {
        let mut rng = MAILS.derive(step.into()).derive(number.into()).rng();
        let (target, first) = *rng.pick(&[(ONE, 0), (-ONE, TYPICAL)]);
        let features = array::from_fn(|at| {
            let word = if at % 4 == 0 { first + rng.below(TYPICAL) } else { rng.below(FEATURES) };
            u16::try_from(word).expect("there are few features")
        });
        Self { features, target }
    }
}

impl Sparse {
    pub(super) fn row(&self, feature: u16) -> Row {
        self.0.get(&feature).copied().unwrap_or_else(|| first_row(feature))
    }

    /// Moves a row against the gradient of one of a step's `examples`.
    pub(super) fn descend(&mut self, feature: u16, gradient: &[i32], examples: u16) {
        let row = self.0.entry(feature).or_insert_with(|| first_row(feature));
        descend(row, gradient, SPARSE_DIVISOR * i32::from(examples));
    }

    pub(super) fn hash_of(&self, is_chosen: impl Fn(u16) -> bool) -> u64 {
        let chosen = self.0.iter().filter(|(feature, _)| is_chosen(**feature));
        Fingerprint::of(&chosen.collect::<Vec<_>>()).0
    }
}

impl Dense {
    pub(super) fn new() -> Self {
        let mut rng = FIRST_UNITS.rng();
        let bound = |at| if at % UNIT == WIDTH { ONE / 7 } else { ONE * 2 / 5 };
        Self((0..DENSE).map(|at| random(&mut rng, bound(at))).collect())
    }

    /// Backpropagation for one example, whose rows have the sum `input`. Adds to the `gradient` of
    /// the dense weights, and returns the gradient of the input.
    pub(super) fn backward(&self, input: &[i32], target: i32, gradient: &mut [i32]) -> Row {
        let (mut hidden, mut error) = ([0; UNITS], -target);
        for (unit, output) in self.0.chunks_exact(UNIT).zip(&mut hidden) {
            let terms = unit.iter().zip(input).map(|(weight, value)| times(*weight, *value));
            *output = terms.fold(0, i32::wrapping_add).max(0);
            error = error.wrapping_add(times(*output, unit[WIDTH]));
        }
        gradient[DENSE] = gradient[DENSE].wrapping_add(times(error, error));
        let mut back: Row = [0; WIDTH];
        let units = self.0.chunks_exact(UNIT).zip(gradient.chunks_exact_mut(UNIT));
        for ((unit, slopes), output) in units.zip(hidden).filter(|(_, output)| *output > 0) {
            slopes[WIDTH] = slopes[WIDTH].wrapping_add(times(error, output));
            let share = times(error, unit[WIDTH]);
            for at in 0..WIDTH {
                slopes[at] = slopes[at].wrapping_add(times(share, input[at]));
                back[at] = back[at].wrapping_add(times(share, unit[at]));
            }
        }
        back
    }

    /// Takes a gradient descent step, given a gradient that is summed over `examples` examples.
    pub(super) fn descend(&mut self, gradient: &[i32], examples: u16) {
        descend(&mut self.0, gradient, DENSE_DIVISOR * i32::from(examples));
    }
}

pub(super) fn add(sum: &mut [i32], more: &[i32]) {
    for (sum, more) in sum.iter_mut().zip(more) {
        *sum = sum.wrapping_add(*more);
    }
}

fn descend(weights: &mut [i32], gradient: &[i32], divisor: i32) {
    for (weight, slope) in weights.iter_mut().zip(gradient) {
        *weight = weight.wrapping_sub(slope / divisor);
    }
}

fn first_row(feature: u16) -> Row {
    let mut rng = FIRST_ROWS.derive(feature.into()).rng();
    array::from_fn(|_| random(&mut rng, ONE / 10))
}

/// A number between `-bound` and `bound`.
fn random(rng: &mut Rng, bound: i32) -> i32 {
    times((rng.next_u64() >> 47) as i32 - ONE, bound)
}

#[inline]
#[expect(clippy::cast_possible_truncation, reason = "numbers wrap")]
const fn times(one: i32, other: i32) -> i32 {
    ((one as i64).wrapping_mul(other as i64) >> 16) as i32
}
