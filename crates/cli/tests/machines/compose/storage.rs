//! Volumes and bind mounts are one file system for every container that mounts them.

use super::workers::{with_workers, without_faults};
use super::{Project, RACES, script};

const CALM: &str = "--no-races";

/// `app` runs the scripts in `./site/cgi-bin`, and `files` serves what they leave in `/data`.
fn two_services(name: &str, source: &str, settings: &str, system: &str) -> Project {
    let compose = format!(
        r#"
services:
  app:
    image: box
    command: httpd -f -h /site
    expose: ["80"]
    restart: always
    volumes: ["./site:/site:ro", "{source}:/data"]
    {settings}
  files:
    image: box
    command: httpd -f -h /served
    expose: ["80"]
    restart: always
    volumes: ["{source}:/served:ro"]
volumes: {{ data: }}
"#
    );
    Project::new(name, &compose, &["app", "files"], system)
}

const UPLOAD_AND_READ: &str = r#"clients.visitor.requests = [
  { post = "{app}/cgi-bin/upload?{unique}" },
  { get = "{files}/{unique}.txt", expect = 200 },
]"#;

#[test]
fn every_kind_of_source_is_shared_and_the_real_files_never_change() {
    for (name, source) in [("volume", "data"), ("directory", "./old"), ("missing", "./new")] {
        let project = two_services(&format!("upload-{name}"), source, "", UPLOAD_AND_READ);
        project.write("old/kept.txt", "kept");
        script(&project, "upload", "echo hi > /data/$QUERY_STRING.txt; rm -f /data/kept.txt");

        project.sim(CALM, 0, &["passed"]);
        assert_eq!(std::fs::read_dir(project.here.join("old")).unwrap().count(), 1);
        assert!(project.here.join("old/kept.txt").exists() && !project.here.join("new").exists());
    }
}

#[test]
fn a_power_cut_stops_all_sharers_and_loses_only_what_was_not_synced() {
    let system = r#"
clients.visitor.requests = [{ post = "{app}/cgi-bin/upload?{unique}", name = "upload" }]
checks.kept = { at-least-once = "upload", in = "files", run = "cat /served/*.txt" }
"#;
    let power_cut =
        "sim system.toml --threads 1 --runs 3 --shrink 2 --inject at=1 for=1 power-cut app";

    for (name, source) in [("volume", "data"), ("directory", "./old")] {
        let project = two_services(&format!("power-{name}"), source, "", system);
        project.write("old/kept.txt", "");

        script(&project, "upload", "echo $QUERY_STRING > /data/$QUERY_STRING.txt");
        project.run(power_cut, 1, &["ONCE-LOST", "app and files lose power"]);
        project.run("replay", 1, &["identical"]);

        script(&project, "upload", "echo $QUERY_STRING | dd of=/data/$QUERY_STRING.txt conv=fsync");
        project.run(power_cut, 0, &["passed"]);
    }
}

/// Two instances of `shared.py` in this mode, with the host's Python.
fn python_service(mode: &str, requests: &str) -> Project {
    let compose = format!(
        r#"
services:
  app:
    image: box
    command: /usr/bin/python3 -S /shared.py {mode}
    expose: ["80"]
    restart: always
    scale: 2
    volumes: [/usr:/usr:ro, /lib:/lib:ro, /lib64:/lib64:ro, ./shared.py:/shared.py:ro, ./data:/data]
"#
    );
    let system = format!("clients.visitor.requests = [{requests}]");
    let project = Project::new(&format!("python-{mode}"), &compose, &["app"], &system);
    project.write("shared.py", include_str!("shared.py"));
    project.write("data/total", "0");
    project
}

#[test]
fn trials_find_a_lost_update_between_instances_unless_a_lock_prevents_it() {
    let count = r#"{ post = "{app}/count" }"#;
    let in_file = ["RACE-DATA", "./data/total ends up with different contents"];
    let in_table = ["RACE-DATA", "the table totals ends up with different rows"];

    python_service("file", count).run(RACES, 1, &in_file);
    let text = python_service("locked_file", count).run(RACES, 0, &["passed"]);
    assert!(!text.contains("races in the files"), "{text}");
    python_service("sqlite", count).run(RACES, 1, &in_table);
    python_service("locked_sqlite", count).run(RACES, 0, &["passed"]);
}

#[test]
fn one_instance_wakes_another_through_the_kernel() {
    for mode in ["socket", "inotify", "times"] {
        let request = r#"{ get = "{app}/", expect = 200 }"#;
        python_service(mode, request).sim(CALM, 0, &["passed"]);
    }
}

#[test]
fn a_task_fills_what_others_mount_in_part() {
    let compose = r#"
services:
  build:
    image: box
    command: sh -c "mv /source/dist /source/old && mkdir /source/dist /data/css &&
      echo new > /source/dist/new.txt && echo css > /data/css/a.css && echo v > /lent/v.txt"
    volumes: [".:/source", "data:/data"]
  app:
    image: box
    command: sh -c "ln -s /lent /www/lent; exec httpd -f -h /www"
    expose: ["80"]
    depends_on: { build: { condition: service_completed_successfully } }
    volumes_from: ["build:ro"]
    volumes:
      - ./dist:/www/dist
      - { type: volume, source: same, target: /www/css, volume: { subpath: css } }
      - ./data:/www/data
volumes: { data: { name: shop }, same: { name: shop } }
"#;
    let system = r#"
machines.build.image = "lender.tar"
clients.visitor.requests = [
  { get = "{app}/dist/new.txt", expect = 200 },
  { get = "{app}/dist/stale.txt", expect = 404 },
  { get = "{app}/css/a.css", expect = 200 },
  { get = "{app}/lent/v.txt", expect = 200 },
  { get = "{app}/data/css/a.css", expect = 404 },
]"#;
    let project = Project::new("task-fills", compose, &["app"], system);
    project.image("lender.tar", r#"{"Volumes": {"/lent": {}}}"#, "{}");
    project.write("dist/stale.txt", "stale");

    // The second test starts from the cached setup.
    for _ in 0..2 {
        project.sim(CALM, 0, &["passed"]);
    }
    assert!(project.here.join("dist/stale.txt").exists());
}

#[test]
fn a_file_that_one_service_covers_stays_as_it_is_for_the_others() {
    let compose = r#"
services:
  app:
    image: box
    command: sh -c "grep -q own /data/page.txt && echo late > /log.txt && exec httpd -f"
    expose: ["80"]
    volumes: ["./data:/data", "./own.txt:/data/page.txt:ro", "./one.txt:/log.txt"]
  files:
    image: box
    command: sh -c "until grep -q late /one.txt; do sleep 1; done;
      grep -q common /data/page.txt && exec httpd -f -h /data"
    expose: ["80"]
    volumes: ["./data:/data", "./one.txt:/one.txt:ro"]
"#;
    let system = r#"clients.visitor.requests = [{ get = "{files}/page.txt", expect = 200 }]"#;
    let project = Project::new("covered", compose, &["app", "files"], system);
    project.write("data/page.txt", "common");
    project.write("own.txt", "own");
    project.write("one.txt", "early");

    project.sim(CALM, 0, &["passed"]);
}

#[test]
fn a_bind_mount_for_data_loses_unsynced_writes_even_with_one_user() {
    let compose = r#"
services:
  app:
    image: box
    command: httpd -f -h /site
    expose: ["80"]
    volumes: ["./site:/site:ro", "./data:/data"]
"#;
    let system = r#"
clients.visitor.requests = [{ post = "{app}/cgi-bin/upload?{unique}", name = "upload" }]
checks.kept = { at-least-once = "upload", run = "curl -s {app}/cgi-bin/all" }
"#;
    let power_cut =
        "sim system.toml --threads 1 --runs 3 --shrink 0 --inject at=1 for=1 power-cut app";
    let requested = "machines.app.survives = ['power-cut']";

    for (file, setting, status, text) in [
        (".gitkeep", "", 1, "ONCE-LOST"),
        ("old.txt", requested, 1, "ONCE-LOST"),
        ("old.txt", "", 2, "could not lose"),
    ] {
        let project = Project::new("one-user", compose, &["app"], &format!("{setting}{system}"));
        project.write(&format!("data/{file}"), "");
        script(&project, "upload", "echo $QUERY_STRING > /data/$QUERY_STRING.txt");
        project.write("site/cgi-bin/all", "#!/bin/sh\nprintf '\\r\\n'; cat /data/*.txt");

        project.run(power_cut, status, &[text]);
    }
}

#[test]
fn a_volume_inside_a_tmpfs_and_a_config_from_a_shared_file_are_up_to_date() {
    let compose = r#"
services:
  fill:
    image: box
    command: sh -c "echo new > /conf/app.conf && echo hi > /data/page"
    volumes: ["./conf:/conf", "data:/data"]
  app:
    image: box
    command: sh -c "grep -q new /setting && exec httpd -f -h /tmp/www"
    expose: ["80"]
    depends_on: { fill: { condition: service_completed_successfully } }
    tmpfs: [/tmp]
    volumes: ["data:/tmp/www"]
    configs: [setting]
configs: { setting: { file: ./conf/app.conf } }
volumes: { data: }
"#;
    let system = r#"clients.visitor.requests = [{ get = "{app}/page", expect = 200 }]"#;
    let project = Project::new("tmpfs-and-config", compose, &["app", "fill"], system);
    project.write("conf/app.conf", "stale");

    project.sim(CALM, 0, &["passed"]);
}

#[test]
fn a_time_in_a_line_does_not_hide_its_other_words() {
    let number = "n=$(cat invoices.csv | wc -l); echo $n,$QUERY_STRING,$(date +%T) >> invoices.csv";
    with_workers("invoices", "data", number, "sleep 999").run(RACES, 1, &["RACE-DATA"]);
}

#[test]
fn a_files_use_outweighs_its_name() {
    let count = "touch $F; n=$(cat $F | wc -l); echo $n,$QUERY_STRING >> $F";
    let misnamed = with_workers("named-log", "data", &format!("F=audit.log; {count}"), "sleep 999");
    misnamed.run(RACES, 1, &["RACE-DATA", "audit.log"]);

    // This log says whether the request had to wait, which only happens in an overlap.
    let locked = format!(
        "echo $REQUEST_METHOD >> diary.txt; if [ $REQUEST_METHOD = POST ]; then
         until mkdir lock; do echo waiting >> diary.txt; sleep 0.1; done
         F=invoices.csv; {count}; rmdir lock; fi"
    );
    let logged = without_faults(with_workers("unnamed-log", "data", &locked, "sleep 999"));
    let system = std::fs::read_to_string(logged.here.join("system.toml")).expect("it was written");
    logged.write("system.toml", &system.replace("}]", "}, { get = '{app}/cgi-bin/order' }]"));
    logged.run(RACES, 0, &["passed", "races in the logs, caches or sessions in"]);
}

#[test]
fn a_mounted_file_stays_writable_in_a_read_only_container() {
    let compose = r#"
services:
  app:
    image: box
    command: sh -c "echo 1 > /app.db && ! touch /other && exec httpd -f -h /etc"
    expose: ["80"]
    read_only: true
    volumes: ["./app.db:/app.db"]
"#;
    let system = r#"clients.visitor.requests = [{ get = "{app}/passwd" }]"#;
    let project = Project::new("writable-file", compose, &["app"], system);
    project.write("app.db", "");

    project.sim(CALM, 0, &["passed"]);
}
