//! Networks, secrets and the other settings of a service, as its own processes see them.

use std::process::Command;

use super::{Project, SPLITBRAIN, told};

const VISITOR: &str = "clients.visitor.requests = [{ get = '{probe}/passwd', expect = 200 }]\n";
/// `site` serves its hostname. `probe` only serves once its script has succeeded.
const TEMPLATES: &str = r#"
x-site: &site
  image: box
  command: sh -c 'mkdir /www; hostname > /www/index.html; exec httpd -f -p $${PORT:-80} -h /www'
x-probe: &probe
  image: box
  command: sh -ex /probe.sh
  volumes: ["./probe.sh:/probe.sh:ro"]
  expose: [8000]
"#;
/// `set -e` ignores a command that starts with `!`.
const FUNCTIONS: &str = r#"
not() { ! "$@"; }
is() { test "$1" = "$2"; }
serves() { is "$(wget -qO- "$1")" "$2"; }
"#;

fn probed(name: &str, compose: &str, services: &[&str], system: &str, script: &str) -> Project {
    let (compose, system) = (format!("{TEMPLATES}{compose}"), format!("{VISITOR}{system}"));
    let project = Project::new(name, &compose, &[services, &["probe"]].concat(), &system);

    project.write("probe.sh", &format!("{FUNCTIONS}{script}\nexec httpd -f -p 8000 -h /etc"));
    project
}

#[test]
fn a_service_only_sees_the_services_on_its_networks() {
    let compose = r#"
name: shop
services:
  blue: { <<: *site, networks: { left: { aliases: [store] } } }
  green: { <<: *site, networks: { right: { aliases: [store, both, api.corp] } } }
  red: { <<: *site, container_name: ruby, networks: { right: { aliases: [both] } } }
  probe:
    <<: *probe
    networks: [right]
    links: ["red:linked", "blue:far"]
    dns_search: [corp]
    depends_on: [blue, green]
networks: { left: , right: }
"#;
    let script = r#"
for name in store green shop-green-1 green.shop_right api; do serves $name green; done
for name in ruby linked; do serves $name red; done
for name in blue far 10.0.0.1; do not wget -qO- $name; done
is "$(for n in $(seq 20); do wget -qO- both; done | sort -u | xargs)" "green red"
"#;
    let system =
        "clients.guest = { in = 'probe', run = 'wget -qO- blue && wget -qO- store | grep green' }";

    let project = probed("networks", compose, &["blue", "green", "red"], system, script);
    let text = project.sim("", 0, &["no service has that name on a network of this one"]);
    assert!(!text.contains("UDP"), "{text}");
}

#[test]
fn a_service_has_its_hostname_and_its_extra_hosts() {
    let compose = r#"
services:
  web: { <<: *site, hostname: www, ports: ["8080:80"] }
  probe:
    <<: *probe
    hostname: own
    domainname: example.test
    extra_hosts: ["outer:host-gateway", "fixed:192.0.2.7"]
    depends_on: [web]
"#;
    let script = r#"
is "$(hostname) $HOSTNAME $(cat /etc/hostname) $(hostname -f)" "own own own own.example.test"
serves www www
serves outer:8080 www
not wget -qO- outer:80
grep '^192.0.2.7 fixed$' /etc/hosts
"#;

    probed("hostnames", compose, &["web"], "", script).sim("", 0, &["passed"]);
}

#[test]
fn an_entrypoint_logs_through_named_pipes_and_the_streams_of_pid_one() {
    let script = r#"
rm -f /log /first /linked.log
mkfifo /log /first
ln -s /proc/1/fd/1 /linked.log
cat /log >> /proc/1/fd/2 2> /dev/null &
sleep 1
printf 'through %s\n' pipe > /log
(printf 'through %s\n' link > /linked.log) > /dev/null

echo early > /first &
sleep 1
is "$(cat /first)" early

(sleep 1; echo late > /first) &
read word < /first
is $word late

not timeout 1 cat /first
"#;

    let project = probed("pipes", "services: { probe: { <<: *probe } }", &[], "", script);
    project.sim("--observe", 0, &["passed"]);
    project.run("replay 1", 0, &["identical"]);

    let log = std::fs::read_to_string(project.here.join(".splitbrain/runs/latest/logs/probe.log"));
    let log = log.expect("the run was saved");
    assert!(log.contains("through pipe") && log.contains("through link"), "{log}");
}

#[test]
fn a_named_pipe_releases_whoever_waited_when_the_other_end_came_and_went() {
    let script = r#"
rm -f /pipe /released; mkfifo /pipe
visit() {
  sleep 1; not test -e /released
  eval "$1"
  sleep 1; is "$(cat /released)" "$2"; rm /released
}

(true > /pipe; printf w >> /released) &
sleep 1; test -p /pipe
visit 'true < /pipe' w
(true < /pipe; printf r >> /released) &
visit 'true > /pipe' r

for _ in 1 2; do (true > /pipe; printf w >> /released) & done
visit 'true < /pipe' ww
for _ in 1 2; do (true < /pipe; printf r >> /released) & done
visit 'true > /pipe' rr
"#;

    probed("pipe-visits", "services: { probe: { <<: *probe } }", &[], "", script).sim(
        "",
        0,
        &["passed"],
    );
}

#[test]
fn a_named_pipe_does_not_release_whoever_came_too_late() {
    let script = r#"
rm -f /pipe /first /late; mkfifo /pipe

(true > /pipe; touch /first) &
(sleep 1; true < /pipe; true > /pipe; touch /late) &
sleep 2; rm /first; not test -e /late
true < /pipe; sleep 1; rm /late

(true < /pipe; touch /first) &
(sleep 1; true > /pipe; true < /pipe; touch /late) &
sleep 2; rm /first; not test -e /late
true > /pipe; sleep 1; rm /late

(exec < /pipe; sleep 1; read word; echo "re:$word" > /pipe) &
sleep 1; echo hi > /pipe
read word < /pipe
is "$word" re:hi
"#;

    probed("pipe-latecomers", "services: { probe: { <<: *probe } }", &[], "", script).sim(
        "",
        0,
        &["passed"],
    );
}

#[test]
fn a_reader_in_one_service_releases_the_writers_in_two_others() {
    let compose = r#"
services:
  sender:
    <<: *site
    command: sh -c 'rm -f /data/released; mkfifo /data/pipe; httpd;
      true > /data/pipe; printf w >> /data/released; sleep 999'
    scale: 2
    volumes: ["data:/data"]
  probe: { <<: *probe, volumes: ["./probe.sh:/probe.sh:ro", "data:/data:ro"] }
volumes: { data: }
"#;
    let script = r#"
sleep 2; not test -e /data/released
true < /data/pipe
sleep 1; is "$(cat /data/released)" ww
"#;

    probed("pipe-writers", compose, &["sender"], "", script).sim("", 0, &["passed"]);
}

#[test]
fn a_named_pipe_connects_two_services() {
    let compose = r#"
services:
  sender:
    <<: *site
    command: sh -c 'rm -f /data/pipe; mkfifo /data/pipe; echo hi > /data/pipe && exec httpd -f'
    volumes: ["data:/data"]
  probe: { <<: *probe, volumes: ["./probe.sh:/probe.sh:ro", "data:/data"] }
volumes: { data: }
"#;
    let script = r#"
sleep 2
is "$(cat /data/pipe)" hi
sleep 1
nc sender 80 < /dev/null
"#;

    probed("shared-pipe", compose, &["sender"], "", script).sim("", 0, &["passed"]);
}

#[test]
fn services_in_one_namespace_share_their_ports() {
    let compose = r#"
services:
  owner: { <<: *site }
  second: { <<: *site, network_mode: "service:owner", environment: { PORT: 81 } }
  alone: { <<: *site, network_mode: none }
  other:
    <<: *site
    command: sh -c 'wget -qO- owner:81 && ! wget -qO- second:81 && exec httpd -f'
    expose: [80]
    depends_on: [second]
  probe: { <<: *probe, expose: [], network_mode: "service:owner", depends_on: [other, alone] }
"#;
    let script = r#"
is "$(hostname)" owner
for address in localhost:80 localhost:81 owner:81; do serves $address owner; done
not wget -qO- localhost:82
not wget -qO- alone
"#;
    let services = ["owner", "second", "alone", "other"];

    let project = probed("namespace", compose, &services, "machines.probe.port = 8000", script);
    project.sim("", 0, &["passed"]);
}

#[test]
fn a_client_reaches_a_service_at_the_port_of_the_namespace_that_it_has_joined() {
    let compose = r#"
services:
  probe: { image: box, command: sleep 1000, ports: ["8000:8000"] }
  app: { <<: *probe, expose: [], network_mode: "service:probe" }
"#;

    probed("sidecar", compose, &["app"], "", "").sim("", 0, &["passed"]);
}

#[test]
fn the_network_of_the_host_has_published_ports_but_no_names() {
    let compose = r#"
services:
  web: { <<: *site, ports: ["8080:80"] }
  local: { <<: *site, network_mode: host, environment: { PORT: 81 } }
  probe: { <<: *probe, network_mode: host, depends_on: [web, local] }
"#;
    let script = r#"
serves localhost:8080 web
serves localhost:81 local
not wget -qO- web
"#;

    probed("host-network", compose, &["web", "local"], "", script).sim("", 0, &["passed"]);
}

#[test]
fn secrets_and_variables_are_resolved_as_in_compose() {
    let compose = r#"
services:
  probe:
    <<: *probe
    environment: { OF_IMAGE: , BLANK: "${NOWHERE_SET}" }
    secrets: [word]
    configs: [{ source: tool, mode: 0550 }]
secrets: { word: { environment: SECRET_WORD } }
configs: { tool: { content: "echo tool" } }
"#;
    let script = r#"
is "$(md5sum < /run/secrets/word)" "$(printf 'Zq81$%s\nline' first | md5sum)"
is "$(stat -c %a /run/secrets/word /tool | xargs)" "444 550"
is "${OF_IMAGE-unset} ${BLANK-unset}" "unset "
"#;
    let project = probed("secrets", compose, &[], "", script);
    project.image("box.tar", r#"{ "Env": ["OF_IMAGE=1"] }"#, "{}");

    project.sim("", 3, &["probe needs the secret word, but the variable SECRET_WORD is not set"]);

    project.write(".env", "SECRET_WORD='Zq81$first\nline'\n");
    project.sim("", 0, &["Compose found no value for NOWHERE_SET"]);
}

#[test]
fn a_container_is_confined_as_its_service_says() {
    let compose = r#"
services:
  probe:
    <<: *probe
    read_only: true
    working_dir: /new
    tmpfs: [/scratch]
    group_add: [77]
    cap_drop: [ALL]
    ulimits: { nofile: { soft: 100, hard: 200 } }
    stdin_open: true
"#;
    let script = r#"
not touch /file
not touch /tmp/file
touch /scratch/file /dev/shm/file
chown 0:77 /scratch/file
not chown 5 /scratch/file
not httpd -p 9000 -u 5:5
is "$(id -G) $(ulimit -Sn) $(ulimit -Hn) $PWD" "0 77 100 200 /new"
not timeout 1 cat
"#;

    probed("confined", compose, &[], "", script).sim("", 0, &["passed"]);
}

#[test]
fn a_server_is_recognized_behind_a_shell_and_keeps_its_password_hash() {
    let compose = r#"
services:
  cache:
    image: redis
    command: [sh, -c, '/bin/start.sh --requirepass "$$(cat $$FILE)"']
    environment: { FILE: /run/secrets/word, PORT: 6379 }
    secrets: [word]
  db: { image: mariadb, environment: { MARIADB_ROOT_PASSWORD_HASH: "*AB", PORT: 3306 } }
  probe: { <<: *probe }
secrets: { word: { file: word.txt } }
"#;
    let system = "machines.cache.image = 'redis.tar'
machines.db.image = 'mariadb.tar'
machines.probe.env.LOGINS = '{cache.password} {db.user}'";
    // Like MariaDB's entrypoint, this rejects a hash next to another setting for the password.
    let entrypoint = r##"{
        "bin/start.sh": "#!/bin/sh\n[ -z $MYSQL_ALLOW_EMPTY_PASSWORD ] && exec httpd -f -p $PORT"
    }"##;

    let project = probed("servers", compose, &[], system, r#"is "$LOGINS" "sesame splitbrain""#);
    project.write("word.txt", "sesame\n");
    for (archive, server) in [("redis.tar", "redis-server"), ("mariadb.tar", "mariadbd")] {
        let config = format!(r#"{{ "Entrypoint": ["start.sh"], "Cmd": ["{server}"] }}"#);
        project.image(archive, &config, entrypoint);
    }

    project.sim("", 0, &["passed"]);
}

#[test]
fn the_path_of_the_shell_only_outdates_a_setup_that_has_a_host_program() {
    let compose = "services: { probe: { image: box, command: httpd -f -h /etc, expose: ['80'] } }";

    for (name, step, is_outdated) in [("box", "", false), ("host", "setup.step = 'true'\n", true)] {
        let name = format!("path-{name}");
        let project = Project::new(&name, compose, &["probe"], &format!("{step}{VISITOR}"));
        let sim = |path: &str| {
            let mut sim = Command::new(SPLITBRAIN);
            sim.args(["sim", "system.toml", "--seed", "0"]).current_dir(&project.here);
            sim.env("PATH", path).env("XDG_CACHE_HOME", project.here.with_extension("cache"));
            told(sim.env("SPLITBRAIN_ENGINE", "none").env_remove("SPLITBRAIN_NO_SETUP_CACHE"))
        };

        let path = std::env::var_os("PATH").unwrap_or_default().display().to_string();
        assert_eq!(sim(&path).0, 0);

        let (status, text) = sim(&format!("{path}:/opt/tools"));
        assert_eq!(status, 0, "{text}");
        assert_eq!(text.contains("$PATH changed"), is_outdated, "{text}");
    }
}
