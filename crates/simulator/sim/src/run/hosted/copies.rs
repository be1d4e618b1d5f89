//! What the simulator does only with nodes that are values, because it needs copies of them.

use std::panic::Location;

use splitbrain_core::opaque::{OpaqueNode, Request, Response, WithValue};
use splitbrain_core::{
    Context, Effect, ErrorCode, Fingerprint, Lie, Node, NodeId, Printed, Remarks, deceive, file_of,
};

use super::answer_now::answer_now;
use super::node::{Call, HostedNode, catch};
use crate::run::cluster::{Clocks, Failure};
use crate::run::nondeterminism::advice_on_order;

/// These abilities, for the node `N`.
#[expect(clippy::type_complexity, reason = "each field has the signature of its function")]
pub(super) struct Copies<N: OpaqueNode> {
    pub(super) run_twice: fn(&Call<N>, &mut Option<N>, &mut Context<N>) -> Result<(), Failure>,
    pub(super) answer_now: fn(
        &[HostedNode<N>],
        NodeId,
        Request<N>,
        &[Clocks],
    ) -> Option<Result<Response<N>, (ErrorCode, String)>>,
    /// Replaces the effects of the last handler by those of a liar.
    pub(super) deceive: fn(&mut HostedNode<N>, Remarks, Lie),
    pub(super) print: fn(&N, &N::Disk) -> Option<Printed>,
    pub(super) kind: fn(&N::Message) -> u64,
    pub(super) sizes: fn(&HostedNode<N>) -> (u64, u64),
}

impl<N: OpaqueNode> Copies<N> {
    /// `None` if the node is no value.
    pub(super) fn new() -> Option<Self> {
        N::as_value::<Table>()
    }
}

struct Table;

impl WithValue for Table {
    type For<N: OpaqueNode> = Copies<N>;

    fn of<N: Node>() -> Copies<N> {
        Copies {
            run_twice,
            answer_now,
            deceive: |HostedNode { state, cx, said, .. }, remarks, lie| {
                if let Some(state) = state {
                    let honest = std::mem::take(cx.effects());
                    *cx.effects() = deceive(remarks, lie, state, cx.id(), said, honest);
                }
            },
            print: |node, disk| Printed::new(node, disk),
            kind: crate::run::kinds::key,
            sizes: |HostedNode { state, cx, .. }| {
                let state = state.as_ref().map_or(0, |state| Fingerprint::of(state).1);
                (state, Fingerprint::of(&cx.disk).1)
            },
        }
    }
}

/// Runs a handler twice on equal inputs and keeps the result of the first run. It is rarely called,
/// so it is not inlined into the common path.
#[inline(never)]
fn run_twice<N: Node>(
    call: &Call<N>,
    state: &mut Option<N>,
    cx: &mut Context<N>,
) -> Result<(), Failure> {
    let (mut state_again, mut cx_again) = (state.clone(), cx.clone());
    catch(|| call.copy().run(state, cx))?;
    catch(|| call.copy().run(&mut state_again, &mut cx_again))?;
    let is_same =
        cx.effects() == cx_again.effects() && *state == state_again && cx.disk == cx_again.disk;
    if is_same {
        return Ok(());
    }
    let whole = [attempt(state, cx), attempt(&state_again, &mut cx_again)];
    let same = |(one, other): &(&Effect<N>, &Effect<N>)| one == other;
    let at = cx.effects().iter().zip(cx_again.effects().iter()).take_while(same).count();
    let (first, place) = effect(cx.effects().get(at));
    let (second, other) = effect(cx_again.effects().get(at));
    // If the effects are the same, the states or the disks differ.
    let is_inside = cx.effects().len() == at && cx_again.effects().len() == at;
    let [first, second] = if is_inside { [&whole[0], &whole[1]] } else { [&first, &second] };
    let line = place.or(other).map(|at| format!("{}:{}", file_of(at), at.line()));
    let place = line.clone().unwrap_or_else(|| format!("in {}", call.name()));
    let advice = advice_on_order([&whole[0], &whole[1]], &place);
    Err(Failure::Nondeterministic(advice.unwrap_or_else(|| {
        let line = line.map_or_else(String::new, |line| format!(", in {line}"));
        format!(
            "{} gave different results for the same input{line}: first {first}, then {second}",
            call.name()
        )
    })))
}

/// Everything that a handler did, as text.
fn attempt<N: Node>(state: &Option<N>, cx: &mut Context<N>) -> String {
    let effects: Vec<String> = cx.effects().iter().map(|it| effect(Some(it)).0).collect();
    format!("state {state:?}, disk {:?}, {}", cx.disk, effects.join(", "))
}

/// An effect as text, with the line of code that requested it.
fn effect<N: Node>(effect: Option<&Effect<N>>) -> (String, Option<&'static Location<'static>>) {
    match effect {
        None => ("nothing".into(), None),
        Some(Effect::Send { to, message, at }) => (format!("{message:?} to {to}"), Some(*at)),
        Some(Effect::Reply { answer: Ok(response), at, .. }) => {
            (format!("response {response:?}"), Some(*at))
        }
        Some(Effect::Reply { answer: Err((_, why)), at, .. }) => {
            (format!("refusal {why:?}"), Some(*at))
        }
        Some(other) => (format!("{other:?}"), None),
    }
}
