//! Tells a Compose file's application from the tools around it.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use splitbrain_images::compose::{Project, Service};

use crate::project::{file_name, regex};

/// These only show an application's data to its developers, and some of them are large.
const TOOLS: &str = r"^(adminer|pgadmin4?|phpmyadmin|mongo-express|(celery-)?flower|grafana|prometheus|certbot|watchtower|portainer)(-(ce|ee|oss|enterprise|docker))?$";
const MAIL_CATCHERS: [&str; 5] = ["mailhog", "mailpit", "maildev", "mailcatcher", "smtp4dev"];
/// The ports of servers that do not speak HTTP.
const OTHER_PORTS: [u16; 10] = [22, 25, 1025, 3306, 5432, 5672, 6379, 11211, 15672, 27017];
/// Tools keep off the ports that applications use by default.
const USUAL_PORTS: [u16; 8] = [80, 443, 3000, 4000, 5000, 8000, 8080, 8443];
/// Only the last word of a name says what something is: a `flower-shop` is a shop.
const DASHBOARDS: &str = r"(^|[/_-])(flower|dashboard|admin|monitor|monitoring|exporter|commander|console|insight)(\.\w+)?$|(bull|mq|queue|kafka|redis|swagger|temporal|sidekiq)-?(board|ui|web)$";

/// Whether a service runs the image of a well-known tool, and nothing else needs it.
pub(super) fn is_tool(project: &Project, name: &str) -> bool {
    let is_known = |service| image_name(service).is_some_and(|it| regex!(TOOLS).is_match(it));
    let mut others = project.services.values().filter(|other| !is_known(other));

    is_known(&project.services[name]) && others.all(|other| !other.depends_on.contains_key(name))
}

pub(super) fn catches_mail(service: &Service) -> bool {
    image_name(service).is_some_and(|name| MAIL_CATCHERS.contains(&name))
}

/// The service that users most likely send their requests to.
pub(super) fn entry(project: &Project) -> Option<&str> {
    let candidates = Vec::from_iter(project.services.iter().filter(|(name, service)| {
        let serves_http = service.tcp_ports().iter().any(|port| !OTHER_PORTS.contains(port));
        let is_left_out = is_tool(project, name) || catches_mail(service);

        (serves_http || service.build.is_some()) && !is_left_out && !project.is_task(name)
    }));

    // A proxy or a front end depends on the services behind it.
    let fronts = candidates.iter().filter(|(name, service)| {
        !service.ports.is_empty() && has_usual_port(service) && !is_dashboard(name, service)
    });
    let behind = BTreeSet::from_iter(fronts.flat_map(|(_, service)| service.depends_on.keys()));

    let best = candidates.into_iter().min_by_key(|(name, service)| {
        let used = used_by(project, name);
        let uses_own_code = used.iter().any(|service| runs_own_code(project, service));
        let mut published = service.ports.iter().filter_map(|port| port.published.as_deref());
        let is_front_door = published.any(|port| ["80", "443"].contains(&port));

        (
            is_dashboard(name, service),
            service.ports.is_empty(),
            !uses_own_code && !is_front_door,
            behind.contains(name),
            !is_front_door,
            !has_usual_port(service),
            Reverse(used.len()),
            service.build.is_none(),
        )
    });
    best.map(|(name, _)| name.as_str())
}

/// A dashboard may run from the application's own image, so its command counts too.
fn is_dashboard(name: &str, service: &Service) -> bool {
    let words = service.entrypoint.iter().chain(&service.command).flatten();
    let words = words.flat_map(|word| word.split_whitespace());
    // In `dashboard.wsgi` and `--admin`, the word is not what runs.
    let programs = words.filter(|word| regex!(r"^[\w/.][\w/-]*(\.sh)?$").is_match(word));

    let mut names = programs.chain([name]).chain(image_name(service));
    names.any(names_dashboard)
}

pub(crate) fn names_dashboard(name: &str) -> bool {
    regex!(DASHBOARDS).is_match(name)
}

fn has_usual_port(service: &Service) -> bool {
    service.tcp_ports().iter().any(|port| USUAL_PORTS.contains(port))
}

/// A project's own image is built, or else often shared by a server and its workers.
fn runs_own_code(project: &Project, service: &Service) -> bool {
    let users = project.services.values().filter(|other| other.image == service.image);
    let is_server = service.tcp_ports().iter().any(|port| OTHER_PORTS.contains(port));

    service.build.is_some() || users.count() > 1 && !is_server
}

/// A service and all that it depends on, directly or not.
fn used_by<'a>(project: &'a Project, name: &str) -> Vec<&'a Service> {
    let used = project.services.iter().filter(|(other, _)| {
        *other == name || project.dependents(other).iter().any(|dependent| dependent == name)
    });
    used.map(|(_, service)| service).collect()
}

/// The name of a service's image without its registry, owner and tag, unless it is built.
fn image_name(service: &Service) -> Option<&str> {
    let image = service.image.as_deref().filter(|_| service.build.is_none())?;
    file_name(image).split([':', '@']).next()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Each line has a name, an image, `HOST:CONTAINER` or `-`, and its dependencies or `-`. The
    /// rest is its command. The image `.` is built.
    fn project(lines: &[&str]) -> Project {
        let service = |line: &&str| {
            let words = Vec::from_iter(line.split(' '));
            let mut service = json!({ "image": words[1], "command": words[4..] });
            if words[1] == "." {
                service = json!({ "build": { "context": "/" }, "command": words[4..] });
            }
            if let Some((host, own)) = words[2].split_once(':') {
                service["ports"] =
                    json!([{ "published": host, "target": own.parse::<u16>().ok() }]);
            }
            for name in words[3].split(',').filter(|name| *name != "-") {
                service["depends_on"][name] = json!({});
            }
            (words[0].to_owned(), service)
        };

        let services = Value::from_iter(lines.iter().map(service));
        Project::parse(&json!({ "services": services }).to_string()).expect("it is valid")
    }

    #[test]
    fn the_client_goes_to_the_application() {
        // The last one is the application.
        let projects: [&[&str]; 8] = [
            &["api notes - -", "a notes 5555:5555 api", "proxy notes-proxy 80:8080 api"],
            &["a . 5555:5555 web", "web . 8000:8000 -"],
            &["a . 8000:8000 - celery -A shop flower", "web . 7000:7000 -"],
            &["a . 3000:3000 web /start-flower.sh", "web . 8000:8000 -"],
            &["a acme/viewer 8080:8080 db", "db postgres - -", "web . 7000:7000 db"],
            &["a acme/kafka-ui:1 8080:8080 -", "web . - -"],
            &["api . 8000:8000 -", "front . 3000:3000 api"],
            &["a mher/flower 5555:5555 -", "flower-shop acme/flower-shop:2 8000:8000 -"],
        ];

        for lines in projects {
            let expected = lines.last().unwrap().split(' ').next();
            assert_eq!(entry(&project(lines)), expected, "{lines:?}");
        }
    }

    #[test]
    fn only_the_whole_name_of_an_unused_image_makes_a_tool() {
        for (image, expected) in [
            ("mher/flower:2", true),
            ("localhost:5000/portainer/portainer-ce@sha256:00", true),
            ("acme/flower-shop", false),
            ("acme/sun-flower", false),
            ("grafana/loki", false),
        ] {
            assert_eq!(is_tool(&project(&[&format!("a {image} - -")]), "a"), expected, "{image}");
        }

        assert!(!is_tool(&project(&["a prom/prometheus - -", "web . - a"]), "a"));
    }
}
