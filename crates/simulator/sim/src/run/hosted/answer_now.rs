//! The answer that a request would get now, if the network lost nothing and took no time.

use std::collections::{BTreeMap, VecDeque};

use splitbrain_core::{Context, Effect, Node, NodeId, Request, RequestId};

use super::node::{Call, HostedNode, catch};
use crate::run::clients::Answer;
use crate::run::cluster::Clocks;

/// The id of the request. It belongs to no operation.
const ASKED: RequestId = RequestId { client: u32::MAX, sequence: u32::MAX - 1 };
/// The maximum number of handlers. A node that then still has no answer waits for a timer.
const HANDLERS_MAX: usize = 200;

/// A copy of a node, and of its disk.
type Copied<N> = (Option<N>, Context<N>);

/// Lets copies of the nodes answer the request. `clocks` are those of all nodes.
pub(super) fn answer_now<N: Node>(
    nodes: &[HostedNode<N>],
    node: NodeId,
    request: Request<N>,
    clocks: &[Clocks],
) -> Option<Answer<N::Api>> {
    let mut copies: BTreeMap<NodeId, Copied<N>> = BTreeMap::new();
    let mut inputs = VecDeque::from([(node, Call::Request(ASKED, request))]);
    for _ in 0..HANDLERS_MAX {
        let (to, call) = inputs.pop_front()?;
        let Some(hosted) = nodes.get(to.index()) else { continue };
        let (state, cx) = copies.entry(to).or_insert_with(|| {
            let mut cx = hosted.cx.clone();
            cx.wind(clocks[to.index()].now, clocks[to.index()].wall);
            (hosted.state.clone(), cx)
        });
        catch(|| call.run(state, cx)).ok()?;
        for effect in cx.effects().drain(..) {
            match effect {
                Effect::Reply { request: ASKED, answer, .. } => return Some(answer),
                Effect::Send { to: next, message, .. } => {
                    inputs.push_back((next, Call::Message(to, message)));
                }
                _ => {}
            }
        }
    }
    None
}
