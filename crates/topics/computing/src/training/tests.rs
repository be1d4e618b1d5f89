//! Trainings without a network: right ones, and ones with a single mistake.

use splitbrain_checkers::Judge;
use splitbrain_core::{ErrorCode, NodeId, Outcome, Time, Validity, Verdict};

use super::model::{DENSE, Dense, ONE, Sparse, WIDTH};
use super::plan::Plan;
use super::{Checksum, Chunk, Inputs, Replica, Request, Response, Shard, Training};
use crate::histories::{finds, history};

const SMALL: Plan = Plan { workers: 3, servers: 2, batch: 2, steps: 3 };

#[derive(Clone, Copy, PartialEq)]
enum Mistake {
    OldRows,
    GradientTwice,
    ChunkTwice,
}

struct Trained {
    checksums: Vec<Checksum>,
    losses: Vec<i64>,
    /// Whether no assertion would have failed.
    fits: bool,
}

fn train(plan: Plan, mistake: Option<Mistake>) -> Trained {
    let mut replicas: Vec<_> = plan.workers().map(|it| Replica::of(plan, it)).collect();
    let mut shards: Vec<_> = plan.servers().map(|it| (it, Shard::of(plan, it))).collect();
    let (first, mut losses, mut fits) = (shards.clone(), Vec::new(), true);
    for _ in 0..plan.steps {
        let (mut gradients, mut sums) = (Vec::new(), Vec::<Chunk>::new());
        for replica in &replicas {
            let asked = if mistake == Some(Mistake::OldRows) { &first } else { &shards };
            let products = asked.iter().map(|(id, shard)| shard.multiply(&replica.inputs(*id)));
            let products: Vec<_> = products.rev().collect();
            fits &= replica.fits(&products);
            let (gradient, mut chunks) = replica.gradients(&products);
            chunks.iter_mut().zip(&sums).for_each(|(chunk, sum)| chunk.add(sum));
            if let (Some(Mistake::ChunkTwice), Some(sum)) = (mistake, sums.first()) {
                chunks[0].add(sum);
            }
            gradients.push(gradient);
            sums = chunks;
        }
        for (id, shard) in &mut shards {
            let inputs = replicas.iter().map(|replica| replica.inputs(*id));
            let mut updates: Vec<_> = inputs.zip(gradients.clone()).rev().collect();
            if mistake == Some(Mistake::GradientTwice) {
                updates[1] = updates[0].clone();
            }
            fits &= shard.fits(&updates);
            shard.descend(&updates, Time::ZERO);
        }
        for replica in &mut replicas {
            fits &= replica.misfit(&sums).is_none();
            replica.descend(&sums, Time::ZERO);
        }
        losses.extend(replicas[0].loss());
    }
    let of_shards = shards.iter().map(|(_, shard)| shard.checksum());
    let checksums = replicas.iter().map(Replica::checksum).chain(of_shards).collect();
    Trained { checksums, losses, fits }
}

/// The nodes answer in their order.
fn judge(request: Request, checksums: &[Checksum]) -> Verdict {
    let call = |(node, &checksum)| (node, request, Outcome::Ok(Response::Weights { checksum }));
    Training::judge(&history((0..).zip(checksums).map(call).collect()))
}

#[test]
fn any_cluster_has_the_weights_of_one_machine() {
    for (workers, servers) in [(1, 1), (3, 2), (2, 5), (32, 1)] {
        let trained = train(Plan { workers, servers, ..SMALL }, None);
        assert!(trained.fits);
        assert_eq!(judge(Request::Finish, &trained.checksums).validity(), Validity::Valid);
    }
}

#[test]
fn each_mistake_fails_an_assertion_and_changes_the_weights() {
    for mistake in [Mistake::OldRows, Mistake::GradientTwice, Mistake::ChunkTwice] {
        let trained = train(SMALL, Some(mistake));
        assert!(!trained.fits);
        finds(&judge(Request::Finish, &trained.checksums), "TRAINING-DIVERGED", "at step 3");
    }
}

#[test]
fn a_node_must_finish_and_answer_for_itself() {
    let id = "TRAINING-WRONG-ANSWER";
    let idle = Replica::of(SMALL, NodeId(0)).checksum();
    assert_eq!(judge(Request::Read, &[idle]).validity(), Validity::Unknown);
    finds(&judge(Request::Finish, &[idle]), id, "after 0 steps");
    finds(&judge(Request::Read, &[idle, idle]), id, "a different node or training plan");
    let absurd = Checksum { plan: Plan { servers: 0, ..SMALL }, ..idle };
    finds(&judge(Request::Read, &[absurd]), id, "a different node or training plan");
    let refused = Outcome::Failed { code: ErrorCode::TEMPORARILY_UNAVAILABLE, text: "".into() };
    finds(&Training::judge(&history(vec![(0, Request::Finish, refused)])), id, "rejected");
}

/// The guide quotes these losses.
#[test]
fn the_loss_falls_even_with_a_mistake() {
    let plan = Plan { workers: 4, servers: 4, batch: 32, steps: 10 };
    let [right, wrong] = [None, Some(Mistake::GradientTwice)].map(|it| train(plan, it).losses);
    assert_eq!((right[0], right[9], wrong[9]), (969, 160, 156), "{right:?}");
}

#[test]
fn the_gradient_is_the_slope_of_half_the_loss() {
    let (dense, input) = (Dense::new(), Sparse::default().row(0).map(|it| it * 16));
    let slopes = dense.backward(&input, ONE, &mut [0; DENSE + 1]);
    for at in 0..WIDTH {
        let [below, above] = [-ONE / 32, ONE / 32].map(|change| {
            let (mut input, mut gradient) = (input, [0; DENSE + 1]);
            input[at] += change;
            dense.backward(&input, ONE, &mut gradient);
            gradient[DENSE]
        });
        assert!(((above - below) * 8 - slopes[at]).abs() < ONE / 40, "{at}");
    }
}

#[test]
fn copied_rows_and_inputs_from_json_give_the_same_product() {
    let inputs = Replica::of(SMALL, NodeId(0)).inputs(NodeId(3));
    let copy: Inputs = serde_json::from_str(&serde_json::to_string(&inputs).unwrap()).unwrap();
    let shard = Shard::of(SMALL, NodeId(3));
    assert_eq!(shard.rows(&copy).multiply(&copy), shard.multiply(&inputs));
}

#[test]
#[should_panic(expected = "only a server has a shard")]
fn a_worker_cannot_train_alone() {
    Shard::of(SMALL, NodeId(0));
}
