//! A simulated program may write anywhere, and changes no real file.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::stack::{check, write};
use super::{SPLITBRAIN, folder, told};

/// Changes the directories in its arguments in every way, and checks that it sees the changes.
const WRITER: &str = r#"
import mmap, os, shutil, socket, sys
for directory in sys.argv[1:]:
    path = lambda name: os.path.join(directory, name)
    shutil.rmtree(path("tree"))
    assert os.access(path("mapped"), os.W_OK)
    with open(path("mapped"), "r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[:4] = b"ours"
    with open(path("link"), "a") as file:
        file.write(" changed")
    os.chmod(path("mapped"), 0o600)
    os.rename(path("moved"), path("renamed"))
    os.rename(path("renamed/file"), path("file"))
    os.unlink(path("gone"))
    socket.socket(socket.AF_UNIX).bind(os.path.relpath(path("socket")))
    assert sorted(os.listdir(directory)) == "file link mapped renamed socket target".split()
    assert [open(path(name)).read() for name in ["mapped", "target"]] == ["ours", "real changed"]
"#;
const SIM: &str = "sim system.toml --calm --runs 2 --threads 1 --shrink 0 --no-races";
const NOBODY: u32 = 65_534;

/// Fills a directory with the files that [`WRITER`] changes.
fn fill(directory: &Path) {
    for name in ["tree/deep/file", "moved/file", "mapped", "target", "gone"] {
        let file = directory.join(name);
        fs::create_dir_all(file.with_file_name("")).expect("a new directory");
        fs::write(file, "real").expect("a new file");
    }
    symlink("target", directory.join("link")).expect("a new link");
}

/// Everything under a directory, with its mode, change time and contents.
fn state(directory: &Path) -> Vec<(PathBuf, u32, i64, Vec<u8>)> {
    let entries = splitbrain_machine::folders::tree(directory).expect("a listing").into_iter();
    let describe = |(path, file): (PathBuf, fs::Metadata)| {
        let contents = fs::read(&path).unwrap_or_default();
        (path, file.mode(), file.ctime_nsec(), contents)
    };
    entries.map(describe).collect()
}

/// A test whose service and client each run the writer on their own view of the files. The check
/// starts with the service's view.
fn write_system(project: &Path, directories: &[PathBuf]) {
    let names = Vec::from_iter(directories.iter().map(|it| it.display().to_string())).join(" ");
    let writer = format!("/usr/bin/python3 -S writer.py {names}");
    let config = format!(
        r#"
        machines.app = "{writer} && exec redis-server --port {{port}} --protected-mode no"
        clients.client = "{writer} && redis-cli -u redis://{{app.address}} set wrote yes"
        checks.wrote = "test ! -e data/tree && grep ours data/mapped && rm data/file && redis-cli -u redis://{{app.address}} get wrote | grep yes"
        "#
    );
    write(project, "writer.py", WRITER);
    write(project, "system.toml", &config);
}

/// Under root, this also runs as an ordinary user, who does not own the parent directories.
#[test]
fn writes_in_any_directory_are_private() {
    let is_root = fs::metadata("/proc/self").unwrap().uid() == 0;
    for user in [None].into_iter().chain(is_root.then_some(Some(NOBODY))) {
        let [root, temporary] = ["/var/tmp", "/tmp"].map(|parent| {
            Path::new(parent).join(format!("splitbrain-real-files-{}", std::process::id()))
        });
        let (project, program) = (root.join("project"), root.join("splitbrain"));
        let data = [project.join("data"), root.join("opt/app"), temporary.join("data")];
        data.iter().for_each(|directory| fill(directory));
        symlink(&data[1], project.join("elsewhere")).unwrap();
        write_system(&project, &["data".into(), "elsewhere".into(), data[2].clone()]);

        let mut sim = Command::new(SPLITBRAIN);
        if let Some(user) = user {
            // The build directory may be closed to other users.
            fs::copy(SPLITBRAIN, &program).unwrap();
            sim = Command::new(&program);
            sim.uid(user).gid(user).env("PATH", "/usr/bin:/bin");
            for top in data.iter().chain([&project]) {
                let paths = state(top).into_iter().map(|entry| entry.0).chain([top.clone()]);
                paths.for_each(|path| chown(path, Some(user), Some(user)).unwrap());
            }
            // An overlay cannot copy a file of another group.
            chown(data[1].join("target"), None, Some(0)).unwrap();
        }

        let before = data.each_ref().map(|directory| state(directory));
        let (status, text) =
            told(sim.args(SIM.split(' ')).current_dir(&project).env("HOME", &project));
        let after = data.each_ref().map(|directory| state(directory));

        [root, temporary].iter().for_each(|directory| fs::remove_dir_all(directory).unwrap());
        assert!(status == 0 && !text.contains("read-only"), "as {user:?}: {text}");
        assert_eq!(before, after, "as {user:?}");
    }
}

#[test]
fn a_directory_with_mount_points_is_private_too() {
    let here = folder("real-files-mounts");
    let data = [here.join("data"), here.join("volume")];
    data.iter().for_each(|directory| fill(directory));
    write_system(&here, &["data".into(), "mounted".into()]);
    fs::create_dir(here.join("mounted")).unwrap();
    let before = data.each_ref().map(|directory| state(directory));

    let mounts = "mount --bind volume mounted && mount --bind data/target data/target";
    let mut sim = Command::new("unshare");
    sim.args(["-rm", "sh", "-c", &format!("{mounts} && exec \"$0\" {SIM}"), SPLITBRAIN]);
    let (status, text) = told(sim.current_dir(&here));

    assert_eq!(status, 0, "{text}");
    assert_eq!(before, data.each_ref().map(|directory| state(directory)));
}

#[test]
fn runs_see_what_the_setup_wrote_anywhere() {
    let (here, other) = (folder("real-files-setup"), folder("real-files-setup-output"));
    let output = other.display();
    let config = format!(
        r#"
        setup.build = "mkdir {output}/dist && echo built > {output}/dist/app && rm stale"
        machines.db = "redis"
        clients.client = "test ! -e stale && redis-cli -u {{db}} set app $(cat {output}/dist/app)"
        checks.built = "redis-cli -u {{db}} get app | grep built"
        test.private-files = false
        "#
    );
    write(&here, "system.toml", &config);
    write(&here, "stale", "");

    check(&here, SIM, 0, &[]);
    assert!(here.join("stale").exists() && state(&other).is_empty());
}

#[test]
fn a_simulated_node_changes_no_real_file() {
    let here = folder("real-files-node");
    fill(&here.join("data"));
    write(&here, "writer.py", WRITER);
    let python = "/usr/bin/python3 -S";
    let script = format!("#!/bin/sh\n{python} writer.py data && exec {python} {}", super::PROGRAM);
    write(&here, "node", &script);
    fs::set_permissions(here.join("node"), PermissionsExt::from_mode(0o755)).unwrap();
    let before = state(&here.join("data"));

    check(
        &here,
        "test --simulate -w broadcast --nodes 2 --time-limit 2 --runs 1 --bin ./node",
        0,
        &[],
    );
    assert_eq!(before, state(&here.join("data")));
}
