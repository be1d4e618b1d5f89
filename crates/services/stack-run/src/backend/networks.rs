//! Decides which names a machine can resolve, and which machines it can reach.
//!
//! Two Compose services only see each other if they have a network in common. Any other program,
//! such as a client or a stub, sees everything and is seen by everything.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddrV4};

use splitbrain_machine::network_view::{GATEWAY, NetworkView};
use splitbrain_machine::wire;
use splitbrain_stack_model::config::{Attachment, Namespace, Program, Standing, System, Target};
use splitbrain_stack_model::ids::HostId;

/// In `extra_hosts`, this stands for the address of the computer that the containers run on.
const HOST_GATEWAY: &str = "host-gateway";

/// The network as one host sees it.
pub(super) struct Viewpoint<'a> {
    pub(super) system: &'a System,
    pub(super) host: HostId,
    /// The index of a target's machine.
    pub(super) position: &'a dyn Fn(Target) -> u16,
}

/// Names in lowercase, with what they stand for.
#[derive(Default)]
struct Names(Vec<(String, Target)>);

/// The other hosts that share a host's addresses and ports.
pub(super) fn neighbors(system: &System, host: HostId) -> Vec<HostId> {
    let Some(own) = &system.program(host).attachment else { return Vec::new() };
    let is_neighbor = |other: &HostId| {
        let attachment = as_service(system.program(*other));
        *other != host && attachment.is_some_and(|other| other.shares_namespace_with(own))
    };
    system.hosts.keys().filter(is_neighbor).collect()
}

impl Viewpoint<'_> {
    /// Returns `None` if the test has no Compose file.
    pub(super) fn view(&self) -> Option<NetworkView> {
        let Self { system, host, position } = *self;
        system.programs.iter().find(|program| program.attachment.is_some())?;

        let names = self.names();
        let mut records = self.addresses(&names);
        let hosts_file = self.hosts_file(&records);
        // Docker's name server also accepts a name that is followed by its network.
        for network in self.networks() {
            let qualify = |(name, ip)| (format!("{name}.{network}"), ip);
            records.extend(self.addresses(&self.names_in(network)).into_iter().map(qualify));
        }

        let cut_off = system.programs.iter_enumerated().filter(|(_, other)| !self.reaches(other));
        let unreachable = cut_off.flat_map(|(id, program)| {
            program.hosts.iter().copied().map(Target::Host).chain([Target::Balancer(id)])
        });
        let neighbors = neighbors(system, host).into_iter().map(Target::Host);

        Some(NetworkView {
            hostname: system.hostname(host).into(),
            domain: as_service(self.program()).and_then(|own| own.domain.clone()),
            hosts_file,
            records,
            hidden_names: self.hidden_names(&names),
            unreachable: unreachable.map(position).collect(),
            neighbors: neighbors.map(position).collect(),
            published: self.published(),
        })
    }

    /// The loopback ports that lead to other machines.
    pub(super) fn forwards(&self) -> Vec<(u16, SocketAddrV4)> {
        let mut forwards = Vec::new();
        if self.program().attachment.as_ref().is_some_and(uses_host_network) {
            forwards = self.published();
        }

        let is_outsider = as_service(self.program()).is_none();
        for other in &self.system.programs {
            let is_on_host = is_outsider && as_service(other).is_some_and(uses_host_network);
            let port = other.publish.or(other.port.filter(|_| is_on_host));
            forwards.extend(port.zip(self.endpoint(other, other.default_port())));
        }

        let own = self.system.target(&self.program().name).map(|target| self.address(target));
        forwards.retain(|(_, to)| Some(*to.ip()) != own);
        forwards
    }

    /// The ports of the computer that the containers run on.
    fn published(&self) -> Vec<(u16, SocketAddrV4)> {
        let mut published = Vec::new();
        for program in &self.system.programs {
            let is_on_host =
                as_service(program).map_or(program.container.is_none(), uses_host_network);
            let port = program.publish.or(program.port.filter(|_| is_on_host));
            published.extend(port.zip(self.endpoint(program, program.default_port())));

            for (outer, inner) in named(program).iter().flat_map(|service| &service.published) {
                published.extend(self.endpoint(program, *inner).map(|to| (*outer, to)));
            }
        }
        published
    }

    /// Everything that it can resolve. The first source that has a name decides what it means.
    fn names(&self) -> Names {
        let (system, own) = (self.system, self.program().attachment.as_ref());
        let mut names = Names::default();

        for (stub, settings) in system.stubs() {
            names.add(settings.hostnames.iter().map(|name| (name.clone(), Target::Host(stub))));
        }
        if let Some(own) = own {
            names.add(self.links(own));
            own.networks.iter().for_each(|member| names.add(self.names_in(&member.network).0));
        }

        let open = Vec::from_iter(system.programs.iter().filter(|other| self.is_open(other)));
        names.add(open.iter().flat_map(|program| self.own_names(program)));
        if as_service(self.program()).is_none() {
            self.networks().into_iter().for_each(|network| names.add(self.names_in(network).0));
        }
        for program in open {
            let Some((service, target)) = named(program).zip(system.target(&program.name)) else {
                continue;
            };
            let aliases = service.networks.iter().flat_map(|membership| &membership.names);
            names.add(aliases.chain([&service.service]).map(|name| (name.clone(), target)));
        }

        for domain in own.iter().flat_map(|own| &own.search_domains) {
            let suffix = format!(".{}", domain.to_lowercase());
            let short = names.0.iter().filter_map(|(name, target)| {
                Some((name.strip_suffix(&suffix)?.to_owned(), *target))
            });
            let short = Vec::from_iter(short);
            names.add(short);
        }
        names
    }

    fn links(&self, own: &Attachment) -> Vec<(String, Target)> {
        let target_of = |service: &String| {
            let mut reachable = self.system.programs.iter().filter(|other| self.reaches(other));
            let is_it = |other: &&Program| named(other).is_some_and(|it| it.service == *service);
            self.system.target(&reachable.find(is_it)?.name)
        };
        let links = own.links.iter();
        links.filter_map(|(name, service)| Some((name.clone(), target_of(service)?))).collect()
    }

    /// The names on one network. Several services may have the same one.
    fn names_in(&self, network: &str) -> Names {
        let mut all = Vec::new();
        for program in &self.system.programs {
            let Some(service) = named(program) else { continue };
            let Some(membership) = service.membership(network) else { continue };
            let Some(target) = self.system.target(&program.name) else { continue };
            if membership.names.is_empty() {
                continue;
            }

            all.extend(self.own_names(program));
            all.extend(membership.names.iter().map(|name| (name.clone(), target)));
            if let Some(prefix) = &service.container_prefix {
                let numbered = program.hosts.iter().zip(1..);
                all.extend(
                    numbered.map(|(host, n)| (format!("{prefix}-{n}"), Target::Host(*host))),
                );
            }
        }

        let mut names = Names::default();
        names.add(all);
        names
    }

    /// The names that a program and its instances have in `system.toml`.
    fn own_names(&self, program: &Program) -> Vec<(String, Target)> {
        let instances = program.hosts.iter().map(|host| self.system.name(*host));
        let names = instances.chain([program.name.as_str()]);
        names.filter_map(|name| Some((name.into(), self.system.target(name)?))).collect()
    }

    /// The networks on which it can look up names.
    fn networks(&self) -> BTreeSet<&str> {
        let is_outsider = as_service(self.program()).is_none();
        let hosts = self.system.hosts.keys().filter(|host| is_outsider || *host == self.host);
        let attachments = hosts.filter_map(|host| self.system.program(host).attachment.as_ref());

        let memberships = attachments.flat_map(|attachment| &attachment.networks);
        memberships.map(|membership| membership.network.as_str()).collect()
    }

    fn hidden_names(&self, visible: &Names) -> BTreeSet<String> {
        let services = self.system.programs.iter().filter_map(named);
        let all = services.flat_map(|service| {
            let aliases = service.networks.iter().flat_map(|membership| &membership.names);
            aliases.chain([&service.service])
        });
        all.map(|name| name.to_lowercase()).filter(|name| !visible.has(name)).collect()
    }

    /// Leaves the names with several addresses to the name server, which varies their order.
    fn hosts_file(&self, records: &[(String, Ipv4Addr)]) -> String {
        let hostname = self.system.hostname(self.host);
        let domain = as_service(self.program()).and_then(|own| own.domain.as_ref());
        let full_name = domain.map(|domain| format!("{hostname}.{domain} ")).unwrap_or_default();
        let own_address = self.address(Target::Host(self.host));
        let mut lines = vec![
            format!("{} localhost\n", Ipv4Addr::LOCALHOST),
            format!("{own_address} {full_name}{hostname}\n"),
        ];

        let extra = self.extra_hosts();
        lines.extend(extra.iter().map(|(name, ip)| format!("{ip} {name}\n")));

        for (name, ip) in records {
            let is_shared = records.iter().any(|(other, to)| other == name && to != ip);
            let mut taken = extra.iter().map(|(name, _)| *name).chain([hostname]);
            if !is_shared && !taken.any(|other| other.eq_ignore_ascii_case(name)) {
                lines.push(format!("{ip} {name}\n"));
            }
        }
        lines.concat()
    }

    /// A stub stands in for a server wherever that is, so its names remain.
    fn extra_hosts(&self) -> Vec<(&str, IpAddr)> {
        let is_stub = |name: &str| {
            let mut hostnames = self.system.stubs().flat_map(|(_, stub)| &stub.hostnames);
            hostnames.any(|other| other.eq_ignore_ascii_case(name))
        };

        let mut hosts = Vec::new();
        for (name, address) in self.program().attachment.iter().flat_map(|own| &own.extra_hosts) {
            let ip = match address.trim_matches(['[', ']']) {
                HOST_GATEWAY => Some(IpAddr::V4(GATEWAY)),
                literal => literal.parse().ok(),
            };
            hosts.extend(ip.filter(|_| !is_stub(name)).map(|ip| (name.as_str(), ip)));
        }
        hosts
    }

    fn addresses(&self, names: &Names) -> Vec<(String, Ipv4Addr)> {
        // A neighbor's address is also its own, and the port decides who gets a connection.
        let neighbors = neighbors(self.system, self.host);
        let is_service = as_service(self.program()).is_some();
        let address = |target: Target| match target {
            Target::Host(host) if is_service && neighbors.contains(&host) => {
                self.address(Target::Host(self.host))
            }
            _ => self.address(target),
        };
        names.0.iter().map(|(name, target)| (name.clone(), address(*target))).collect()
    }

    fn reaches(&self, other: &Program) -> bool {
        let services = as_service(self.program()).zip(as_service(other));
        self.is_open(other)
            || other.hosts.contains(&self.host)
            || services.is_some_and(|(own, other)| own.shares_network_with(other))
    }

    /// Whether it sees a program regardless of networks. A placeholder asks for that too.
    fn is_open(&self, other: &Program) -> bool {
        let is_named = |(target, _): &(Target, _)| {
            self.system.programs[self.system.program_of(*target)].name == other.name
        };
        as_service(self.program()).is_none()
            || as_service(other).is_none()
            || self.system.named_by(self.program()).iter().any(is_named)
    }

    fn endpoint(&self, program: &Program, port: u16) -> Option<SocketAddrV4> {
        Some(SocketAddrV4::new(self.address(self.system.target(&program.name)?), port))
    }

    fn address(&self, target: Target) -> Ipv4Addr {
        wire::address((self.position)(target))
    }

    fn program(&self) -> &Program {
        self.system.program(self.host)
    }
}

impl Names {
    /// Adds the names that do not have a meaning yet.
    fn add(&mut self, names: impl IntoIterator<Item = (String, Target)>) {
        let known = self.0.len();
        for (name, target) in names {
            let entry = (name.to_lowercase(), target);
            let is_taken = self.0[..known].iter().any(|(other, _)| *other == entry.0);
            if !is_taken && !self.0.contains(&entry) {
                self.0.push(entry);
            }
        }
    }

    fn has(&self, name: &str) -> bool {
        self.0.iter().any(|(other, _)| other == name)
    }
}

/// The attachment of a program that Compose's networks confine.
fn as_service(program: &Program) -> Option<&Attachment> {
    program.attachment.as_ref().filter(|attachment| attachment.standing == Standing::Service)
}

/// The attachment of a program that has the names of a service.
fn named(program: &Program) -> Option<&Attachment> {
    program.attachment.as_ref().filter(|attachment| attachment.has_names())
}

fn uses_host_network(attachment: &Attachment) -> bool {
    attachment.namespace == Some(Namespace::Host)
}
