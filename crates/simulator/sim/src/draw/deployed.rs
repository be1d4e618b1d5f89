//! The recipes of a program that has deployments.

use std::any::Any;
use std::time::Duration;

use splitbrain_core::{Fault, FaultKind, Injection, Key, NodeId, SharedSort, Target, Time, ms};

use crate::draw::traits::{Later, draw_later, with_own_size};
use crate::recipe::deployment::{Deployment, Incident};
use crate::recipe::stream;
use crate::{
    Cluster, Config, Declared, Duty, Planned, Recipe, RecipeError, Subject, Tolerance, Variety,
};

/// A program with other deployments than its own.
#[derive(Clone, Copy)]
#[expect(missing_debug_implementations, reason = "`dyn Subject` has no `Debug`")]
pub struct Deployed<'a> {
    subject: &'a dyn Subject,
    deployments: &'a [Deployment],
    /// `None` unless it is graded.
    duties: Option<&'a [Duty]>,
}

impl<'a> Deployed<'a> {
    /// The program in these deployments. The seeds take turns among them.
    pub const fn new(subject: &'a dyn Subject, deployments: &'a [Deployment]) -> Self {
        Self { subject, deployments, duties: None }
    }

    /// The same program for a grader, with these duties.
    #[must_use]
    pub const fn owing(self, duties: &'a [Duty]) -> Self {
        Self { duties: Some(duties), ..self }
    }
}

impl Subject for Deployed<'_> {
    fn name(&self) -> &str {
        self.subject.name()
    }

    fn workload(&self) -> &'static str {
        self.subject.workload()
    }

    fn cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        self.subject.cluster(recipe)
    }

    fn around(&self, recipe: &Recipe, run: &mut (dyn FnMut() + Send)) {
        self.subject.around(recipe, run);
    }

    fn adapt(&self, recipe: Recipe) -> Recipe {
        self.subject.adapt(recipe)
    }

    fn note_difference(&self, difference: &str) -> bool {
        self.subject.note_difference(difference)
    }

    fn assumptions(&self) -> Option<crate::Assumptions> {
        self.subject.assumptions()
    }

    fn likely_source(&self, difference: &str) -> Option<&'static str> {
        self.subject.likely_source(difference)
    }

    fn tolerance(&self) -> Tolerance {
        let mut tolerance = self.subject.tolerance();
        tolerance.minority_gone |= self.duties().contains(&Duty::OutliveMinority);
        tolerance
    }

    fn duties(&self) -> &[Duty] {
        self.duties.unwrap_or_default()
    }

    fn declared(&self) -> Option<&Declared> {
        self.subject.declared().filter(|_| self.duties.is_none())
    }

    fn usual(&self) -> Config {
        self.subject.usual()
    }

    fn sizes(&self) -> Option<std::ops::RangeInclusive<u16>> {
        self.subject.sizes()
    }

    fn deployments(&self) -> &[Deployment] {
        self.deployments
    }

    fn estimates_sizes(&self) -> bool {
        self.subject.estimates_sizes()
    }

    fn reuses_processes(&self) -> bool {
        self.subject.reuses_processes()
    }

    fn fresh_cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        self.subject.fresh_cluster(recipe)
    }

    fn is_slow_to_fail(&self, id: &str) -> bool {
        self.subject.is_slow_to_fail(id)
    }

    fn shrinking_events(&self) -> u64 {
        self.subject.shrinking_events()
    }

    fn read_request(&self, text: &str) -> Result<serde_json::Value, RecipeError> {
        self.subject.read_request(text)
    }

    fn start_function(&self) -> Option<&dyn Any> {
        self.subject.start_function()
    }
}

/// Draws the cluster `seed` of a deployment. A load and its limits are made for certain settings,
/// so under a load, only [`Variety::Temper`] changes them.
///
/// # Errors
/// When the deployment is wrong, or the workload does not know the request of an order.
pub fn draw_deployed(
    subject: &dyn Subject,
    deployment: &Deployment,
    variety: Variety,
    config: &Config,
    seed: u64,
) -> Result<Recipe, RecipeError> {
    let config = &with_own_size(subject, config);
    let is_tempered =
        variety == Variety::Temper || (variety != Variety::None && deployment.load.is_none());
    let config = match (deployment.calm, is_tempered) {
        (true, _) => config.clone().calm(),
        (false, true) => config.clone().tempered(seed),
        (false, false) => config.clone(),
    };
    let config = settings(deployment, config).map_err(RecipeError::Config)?;
    deploy(subject, deployment, Recipe::draw(subject.name(), subject.workload(), config, seed))
}

/// Draws the cluster `seed` of a deployment with traits, or as a mild one. It is the deployment's
/// cluster with this `number` after those that are measured. Limits are made for these, so it has
/// none.
pub(super) fn draw_with_traits(
    subject: &dyn Subject,
    deployment: &Deployment,
    config: &Config,
    (seed, number): (u64, u64),
) -> Result<Recipe, RecipeError> {
    /// How long users go on arriving when the cluster has had its time to recover.
    const AFTERWARDS: Duration = ms(2_000);
    let mut deployment = Deployment { limits: Vec::new(), ..deployment.clone() };
    let mut usual = with_own_size(subject, config);
    if deployment.load.is_some() && usual.faults.is_empty() {
        // Wrong clocks and slow machines would change what the load and its timeouts mean.
        let all = [FaultKind::Partition, FaultKind::Link, FaultKind::Crash, FaultKind::Pause];
        usual.faults = subject.declared().and_then(|it| it.survives.clone()).unwrap_or(all.into());
        if usual.faults.contains(&FaultKind::Link) {
            let links = Config::standard().links;
            (usual.links.loss, usual.links.duplicate) = (links.loss, links.duplicate);
        }
    }
    if deployment.load.is_some() {
        usual.settle = usual.settle.max(Config::standard().settle);
    }
    let sized = settings(&deployment, usual.clone()).map_err(RecipeError::Config)?;
    let later = match deployment.load.take() {
        // There is time for few clusters under load, so half of them are mild.
        Some(load) if number.is_multiple_of(2) => {
            let rate = load.phases[0].rate;
            deployment.load = Some(load.phase("afterwards", sized.settle + AFTERWARDS, rate));
            Later::Mild(number / 2)
        }
        Some(load) => {
            deployment.load = Some(load);
            Later::Traits(number / 2)
        }
        None => Later::of(subject, number),
    };
    let plan = |mut config: Config| {
        if deployment.load.is_some() {
            config.events_max = usual.events_max;
            config = settings(&deployment, config).unwrap_or_else(|_| sized.clone());
        }
        let mut recipe = Recipe::draw(subject.name(), subject.workload(), config, seed);
        recipe.deployment = Some(Box::new(deployment.clone()));
        subject.adapt(recipe)
    };
    let mut recipe = draw_later(subject, &sized, (seed, later), &plan);
    recipe.keeps_asking &= deployment.load.is_none();
    deploy(subject, &deployment, recipe)
}

/// Fits the operations and faults of a recipe to the parts, and adds incidents and orders.
fn deploy(
    subject: &dyn Subject,
    deployment: &Deployment,
    mut recipe: Recipe,
) -> Result<Recipe, RecipeError> {
    let nodes = recipe.config.nodes;
    let asked = deployment.asked(nodes);
    for planned in &mut recipe.operations {
        planned.node = asked[usize::from(planned.client) % asked.len()];
    }
    let parts = deployment.parts.iter().filter(|part| part.reliable);
    let reliable: Vec<_> = parts.flat_map(|part| deployment.nodes_of(&part.name, nodes)).collect();
    recipe.faults.retain(|it| machine(&it.fault).is_none_or(|node| !reliable.contains(&node)));
    recipe.faults.extend(faults_of_incidents(deployment, &recipe).into_iter().flatten());
    recipe.faults.shared_sort_by_key(|fault| fault.at);
    let client = recipe.operations.iter().map(|planned| planned.client + 1).max().unwrap_or(0);
    for (index, order) in (Planned::FIRST_ORDER..).zip(&deployment.orders) {
        let (at, request) = (Time::ZERO + ms(order.at_ms), subject.read_request(&order.request)?);
        let (node, request) = (order.to, Some(request));
        recipe.operations.push(Planned { at, client, node, index, last: false, request });
    }
    let mut deployment = deployment.clone();
    deployment.incidents.clear();
    recipe.deployment = Some(Box::new(deployment));
    Ok(recipe)
}

/// For each incident of a deployment, its faults in the cluster of this recipe.
pub fn faults_of_incidents(deployment: &Deployment, recipe: &Recipe) -> Vec<Vec<Injection>> {
    let Config { nodes, duration, .. } = recipe.config;
    let faults = |(number, incident): (u64, &Incident)| {
        let part = incident.part.as_ref().map(|part| deployment.nodes_of(part, nodes));
        let hit = part.unwrap_or_else(|| NodeId::all(nodes).collect());
        let mut rng = Key::new(recipe.seed).derive(stream::INCIDENTS).derive(number).rng();
        incident.faults(hit, duration, &mut rng)
    };
    (0..).zip(&deployment.incidents).map(faults).collect()
}

/// The settings of a cluster with this deployment.
fn settings(deployment: &Deployment, mut config: Config) -> Result<Config, String> {
    /// The events that one try may cause: so many, and so many more for each node.
    const EVENTS: (u64, u64) = (40, 10);
    let usual =
        if config.nodes == Config::ANY_SIZE { Config::standard().nodes } else { config.nodes };
    config.nodes = deployment.nodes().unwrap_or(usual);
    config.check().map_err(|why| why.to_string())?;
    deployment.check(config.nodes)?;
    config.links.base = deployment.distances(config.nodes)?.or(config.links.base);
    if config.consistency_models.is_empty() {
        config.consistency_models.clone_from(&deployment.consistency_models);
    }
    if let Some(load) = &deployment.load {
        (config.operations, config.clients) = (0, 0);
        (config.duration, config.timeout) = (load.duration(), ms(load.timeout_ms));
        let nodes = u64::from(config.nodes);
        let idle = config.duration.as_secs().saturating_mul(nodes * nodes * 100);
        let busy = load.tries_max() * (EVENTS.0 + EVENTS.1 * nodes);
        config.events_max = config.events_max.saturating_add(idle).saturating_add(busy);
    }
    Ok(config)
}

/// The node whose machine a fault hits.
const fn machine(fault: &Fault) -> Option<NodeId> {
    match fault {
        Fault::Crash { target: Target::Node(node), .. }
        | Fault::Pause { target: Target::Node(node) }
        | Fault::Slow { target: Target::Node(node), .. }
        | Fault::Disk { target: Target::Node(node), .. }
        | Fault::Clock { target: Target::Node(node), .. }
        | Fault::Lie { target: Target::Node(node), .. } => Some(*node),
        _ => None,
    }
}
