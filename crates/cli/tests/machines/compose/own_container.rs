//! splitbrain's own container, under the stand-in for Docker in `engine.py`.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::{Project, SPLITBRAIN, told};

const ENGINE: &str = include_str!("engine.py");
const TOKEN: &str = "Zq81kd02-from-the-shell";
const COMPOSE: &str = "
services:
  web:
    build: .
    command: sh -c 'echo starting with $$PAY; exec httpd -f -p 8000 -h /www'
    environment: { PAY: $PAY_TOKEN }
    ports: [8000]
    volumes: ['../pages:/www:ro']
";
const SYSTEM: &str = "
compose = 'compose.yaml'
clients.reader.requests = [{ get = '{web}/index.html', expect = 200 }]
";

/// The project is in `app`, and mounts its neighbor `pages`.
fn project(name: &str) -> Project {
    let project = Project::new(&format!("own-container-{name}"), "", &[], "");
    project.write("engine/docker", ENGINE);
    project.image("engine/box.tar", "{}", "{}");

    project.write("app/compose.yaml", COMPOSE);
    project.write("app/Dockerfile", "FROM scratch");
    project.write("app/system.toml", SYSTEM);
    project.write("pages/index.html", "hello");
    project
}

fn command(project: &Project, words: &str) -> Command {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let path = format!("{}/engine:{}", project.here.display(), path.display());

    let mut command = Command::new(SPLITBRAIN);
    command.args(words.split(' ')).current_dir(project.here.join("app")).env("PATH", path);
    command.env("SPLITBRAIN_ENGINE", "docker").env("SPLITBRAIN_CONTAINER", "always");
    command.env("PAY_TOKEN", TOKEN);
    command
}

#[track_caller]
fn check(project: &Project, words: &str, status: i32, expected: &str) -> String {
    let (actual, text) = told(&mut command(project, words));

    assert!(actual == status && text.contains(expected), "{words}: {actual}: {text}");
    assert!(!has_container(project), "{words}");
    text
}

fn has_container(project: &Project) -> bool {
    fs::read_dir(project.here.join("engine/running")).is_ok_and(|mut all| all.next().is_some())
}

fn read(project: &Project, name: &str) -> String {
    fs::read_to_string(project.here.join(name)).expect("it exists")
}

/// Returns the recorder, the rest of its output and its URL.
fn start_recording(project: &Project) -> (Child, BufReader<ChildStdout>, String) {
    let mut init = command(project, "init system.toml --record --port 0");
    let mut child = init.stdout(Stdio::piped()).spawn().expect("it starts");
    let mut output = BufReader::new(child.stdout.take().expect("it is piped"));

    let line = (&mut output).lines().map_while(Result::ok).find(|line| line.contains("http://"));
    let url = line.expect("it prints a URL").split_whitespace().take(1).collect();
    (child, output, url)
}

#[test]
fn a_failure_is_found_and_replayed_with_its_files_outside_and_no_secret_in_sight() {
    let project = project("sim");
    check(&project, "sim system.toml --threads 1 --seed 0", 0, "Unpacking");

    project.write("app/system.toml", &format!("{SYSTEM}checks.never = 'false'"));
    let text = check(&project, "sim system.toml --threads 1 --seed 0 --junit ../a.xml", 1, "never");
    assert!(!text.contains("Unpacking"), "{text}");
    assert!(read(&project, "a.xml").contains("<failure"));
    check(&project, "replay latest", 1, "identical");

    let log = read(&project, "app/.splitbrain/runs/latest/logs/web.log");
    assert!(log.contains("starting with ***"), "{log}");
    let commands = read(&project, "engine/log");
    assert!(!commands.contains(TOKEN) && !commands.contains("docker.sock"), "{commands}");
}

#[test]
fn a_visit_is_recorded_through_the_hosts_port_until_ctrl_c() {
    let project = project("record");
    let (mut child, mut output, url) = start_recording(&project);

    let page = format!("{url}/index.html?from=outside");
    assert_eq!(told(Command::new("curl").args(["-s", "--noproxy", "*", &page])).1, "hello");
    kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGINT).unwrap();

    let mut text = String::new();
    output.read_to_string(&mut text).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(0), "{text}");
    assert!(read(&project, "app/system.toml").contains("outside"));
    assert!(!has_container(&project));
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the test waits for real processes")]
fn the_container_ends_even_if_splitbrain_is_killed() {
    let project = project("killed");
    let (mut child, _output, _) = start_recording(&project);
    assert!(has_container(&project));

    child.kill().unwrap();
    child.wait().unwrap();

    let has_ended = (0..600).any(|_| {
        std::thread::sleep(Duration::from_millis(100));
        !has_container(&project)
    });
    assert!(has_ended);
}

#[test]
fn the_host_runs_the_tests_against_its_port() {
    let project = project("suite");
    let record = "init system.toml --record --port 0 -- curl -s --noproxy * {web}/index.html";

    let text = check(&project, record, 3, "the tests only read");
    assert!(text.contains("hello") && text.contains("Recorded 1 request"), "{text}");
}

#[test]
fn git_is_asked_outside_before_credentials_are_recorded() {
    let project = project("tracked");
    project.write("app/.env.visitor", "");
    for words in [&["init"][..], &["add", "--force", "app/.env.visitor"]] {
        assert_eq!(told(Command::new("git").args(words).current_dir(&project.here)).0, 0);
    }

    check(&project, "init system.toml --record", 3, "because Git tracks it");
}

#[test]
fn an_engines_failure_is_not_a_finding_and_replaces_the_junit_report() {
    let project = project("broken");
    project.write("engine/broken", "");
    project.write("app/a.xml", "<testsuite/>");

    check(&project, "sim system.toml --junit a.xml", 3, "the daemon is out of order");
    assert!(read(&project, "app/a.xml").contains("<error"));
}

#[test]
fn a_computer_that_cannot_simulate_turns_to_the_container_by_itself() {
    let project = project("automatic");
    project.write("engine/broken", "");
    let sim = command(&project, "sim system.toml");

    for (choice, uses_container) in [("", true), ("never", false)] {
        let script = "echo 0 > /proc/sys/user/max_user_namespaces && exec \"$0\" sim system.toml";
        let mut restricted = Command::new("unshare");
        restricted.args(["--map-root-user", "sh", "-c", script, SPLITBRAIN]);
        restricted.envs(sim.get_envs().filter_map(|(name, value)| Some((name, value?))));
        restricted.env("SPLITBRAIN_CONTAINER", choice).current_dir(project.here.join("app"));
        restricted.env("XDG_CACHE_HOME", project.here.join("cache"));

        let (status, text) = told(&mut restricted);
        assert!(status == 3 && text.contains("simulation requires"), "{text}");
        assert_eq!(text.contains("out of order"), uses_container, "{text}");
    }
}
