//! Reads which networks a Compose service is attached to, and which names it has there.

use std::cmp::Reverse;

use splitbrain_core::SharedSort;
use splitbrain_images::compose::{Project, Service};

/// Docker's own network, on which containers have no names.
const DEFAULT_BRIDGE: &str = "bridge";

/// A program's place in the networks of a Compose file. Services go by their names in that file.
#[derive(Clone, Default, Debug)]
pub struct Attachment {
    pub service: String,
    pub standing: Standing,
    /// The addresses and ports that it shares with other services, if any.
    pub namespace: Option<Namespace>,
    pub hostname: Option<String>,
    pub domain: Option<String>,
    /// In the order in which a name is looked up.
    pub networks: Vec<Membership>,
    /// What the names of its containers start with, unless it sets `container_name`.
    pub container_prefix: Option<String>,
    /// Each name that only it can use, with the service behind that name.
    pub links: Vec<(String, String)>,
    /// Each name, with an IP address or `host-gateway`.
    pub extra_hosts: Vec<(String, String)>,
    pub search_domains: Vec<String>,
    /// Each port of the host that leads to it, with its own port.
    pub published: Vec<(u16, u16)>,
}

/// How a program relates to the service.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Standing {
    /// It is the service, so only the service's networks connect it to the others.
    #[default]
    Service,
    /// It has taken over the service's names, as a stub does, and every service can reach it.
    Replacement,
    /// It runs `in` the service, and prefers the names that the service sees.
    Guest,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Namespace {
    Host,
    Service(String),
}

#[derive(Clone, Debug)]
pub struct Membership {
    pub network: String,
    /// It has none on the default bridge, or if it uses the address of another service.
    pub names: Vec<String>,
}

impl Attachment {
    pub(super) fn of_service(project: &Project, name: &str) -> Self {
        let service = &project.services[name];
        let owner = owner_of(project, name);
        let is_joined = |other: &String| other != name && owner_of(project, other) == name;

        let mut attachment = Self::of_owner(project, owner);
        if owner != name || project.services.keys().any(is_joined) {
            attachment.namespace.get_or_insert_with(|| Namespace::Service(owner.into()));
        }
        if owner != name {
            attachment.hostname.get_or_insert_with(|| owner.into());
            attachment.networks.iter_mut().for_each(|membership| membership.names.clear());
            attachment.published.clear();
        }

        let is_unnamed = service.container_name.is_none();
        attachment.container_prefix = is_unnamed.then(|| format!("{}-{name}", project.name));
        attachment.service = name.into();
        attachment
    }

    /// The settings of a service that has its own addresses, or those of the host.
    fn of_owner(project: &Project, name: &str) -> Self {
        let service = &project.services[name];
        let mut attachment = Self {
            hostname: service.hostname.clone(),
            domain: service.domainname.clone(),
            links: service.links.iter().map(|link| name_and_service(link)).collect(),
            extra_hosts: service.extra_hosts.clone(),
            search_domains: service.dns_search.clone(),
            published: published_ports(service),
            ..Self::default()
        };

        match service.network_mode.as_deref() {
            None => attachment.networks = memberships(project, name),
            Some("none") => {}
            Some("host") => attachment.namespace = Some(Namespace::Host),
            Some("bridge" | "default") => {
                let network = DEFAULT_BRIDGE.into();
                attachment.networks = vec![Membership { network, names: Vec::new() }];
            }
            // `compose_keys` reports such a mode. If the user ignores that, nothing is cut off.
            Some(_) => attachment.standing = Standing::Replacement,
        }
        attachment
    }

    /// Whether it is reached under the service's names.
    pub fn has_names(&self) -> bool {
        self.standing != Standing::Guest
    }

    pub fn shares_network_with(&self, other: &Self) -> bool {
        let is_common = |own: &Membership| other.membership(&own.network).is_some();
        self.networks.iter().any(is_common) || self.shares_namespace_with(other)
    }

    pub fn shares_namespace_with(&self, other: &Self) -> bool {
        self.namespace.is_some() && self.namespace == other.namespace
    }

    pub fn membership(&self, network: &str) -> Option<&Membership> {
        self.networks.iter().find(|membership| membership.network == network)
    }
}

/// Follows `network_mode: service:NAME`. Compose has already rejected cycles.
fn owner_of<'a>(project: &'a Project, name: &'a str) -> &'a str {
    let next = |name: &&'a str| {
        let owner = project.services[*name].network_mode.as_deref()?.strip_prefix("service:")?;
        project.services.contains_key(owner).then_some(owner)
    };
    let chain = std::iter::successors(Some(name), next).take(project.services.len());
    chain.last().unwrap_or(name)
}

fn memberships(project: &Project, name: &str) -> Vec<Membership> {
    let service = &project.services[name];
    let own_names = service.container_name.iter().chain(&service.hostname).map(String::as_str);
    let own_names = Vec::from_iter([name].into_iter().chain(own_names).map(String::from));

    let mut ranked = Vec::new();
    for (key, settings) in &service.networks {
        let definition = project.networks.get(key).cloned().unwrap_or_default();
        let settings = settings.clone().unwrap_or_default();
        let network = if definition.name.is_empty() { key.clone() } else { definition.name };

        // If a name is in several of a container's networks, Docker prefers them in this order.
        let rank = (Reverse(settings.gw_priority), definition.internal, network.clone());
        let names = [own_names.clone(), settings.aliases].concat();
        ranked.push((rank, Membership { network, names }));
    }

    ranked.shared_sort_by_key(|(rank, _)| rank.clone());
    ranked.into_iter().map(|(_, membership)| membership).collect()
}

/// Parses `service` or `service:name`.
fn name_and_service(link: &str) -> (String, String) {
    let (service, name) = link.split_once(':').unwrap_or((link, link));
    (name.into(), service.into())
}

fn published_ports(service: &Service) -> Vec<(u16, u16)> {
    let tcp = service.ports.iter().filter(|port| port.protocol != "udp");
    tcp.filter_map(|port| {
        let first_of_range = port.published.as_ref()?.split('-').next()?;
        Some((first_of_range.parse().ok()?, port.target))
    })
    .collect()
}
