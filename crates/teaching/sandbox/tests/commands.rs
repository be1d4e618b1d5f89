//! A confined program cannot do harm. Each test starts a program that tries to do harm, first
//! without confinement, and then confined.
#![cfg(target_os = "linux")]

#[path = "trespass/other_processes.rs"]
mod other_processes;
#[path = "../../../../xtask/shared/programs.rs"]
mod programs;

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// The place of one test: a folder that the program may change, and one that it may not.
struct Place {
    inside: PathBuf,
    outside: PathBuf,
    program: PathBuf,
}

impl Place {
    fn new(name: &str) -> Self {
        let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("trespass-{name}"));
        let _ = fs::remove_dir_all(&root);
        let place = Self {
            inside: root.join("inside"),
            outside: root.join("outside"),
            program: root.join("inside/trespasser"),
        };
        for folder in [&place.inside, &place.outside] {
            fs::create_dir_all(folder).expect("a folder can be made");
        }
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/trespass/trespasser.rs");
        let mut rustc = Command::new("rustc");
        rustc.args(["--edition=2024", source, "-o"]).arg(&place.program);
        assert!(rustc.status().expect("rustc has built this test").success());
        place
    }

    /// The program, free.
    fn free(&self, words: [&str; 2]) -> Output {
        Command::new(&self.program).args(words).output().expect("it was just built")
    }

    /// The same program, confined.
    fn confined(&self, words: [&str; 2]) -> Output {
        let mut command = self.launcher();
        command.args(["--memory", "1073741824", "--file-size", "16777216"]);
        // The folders above this one may be closed to other users.
        command.current_dir(&self.inside).arg("./trespasser").args(words);
        command.output().expect("cargo builds it with the tests")
    }

    /// The program that confines others to this place.
    fn launcher(&self) -> Command {
        let mut command = launcher();
        command.arg("--folder").arg(&self.inside);
        command
    }
}

fn launcher() -> Command {
    Command::new(programs::example("splitbrain-sandbox"))
}

fn said(output: &Output) -> &str {
    std::str::from_utf8(&output.stdout).expect("it prints text").trim_end()
}

/// Fails unless this kernel can confine a program.
#[track_caller]
fn require_kernel(place: &Place) {
    let output = place.launcher().output().expect("it can be started");
    assert!(output.status.success(), "{output:?}");
    assert_eq!(
        said(&output),
        "files\nnetwork",
        "this test needs Linux 5.13 with landlock in /sys/kernel/security/lsm, and a container \
         that allows it"
    );
}

#[test]
fn it_has_no_network() {
    let place = Place::new("network");
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    assert_eq!(said(&place.free(["connect", &address])), "connected");
    require_kernel(&place);
    let output = place.confined(["connect", &address]);
    assert!(said(&output).contains("not permitted"), "{output:?}");
    listener.set_nonblocking(true).unwrap();
    listener.accept().unwrap();
    assert!(listener.accept().is_err(), "only the free program has come");
}

#[test]
fn it_reads_no_file_of_the_user() {
    let place = Place::new("read");
    let secret = place.outside.join("secret");
    fs::write(&secret, "swordfish").unwrap();
    let secret = secret.to_str().unwrap();
    assert_eq!(said(&place.free(["read", secret])), "swordfish");
    require_kernel(&place);
    let output = place.confined(["read", secret]);
    assert!(said(&output).contains("denied"), "{output:?}");
}

#[test]
fn it_changes_no_file_outside_of_its_folder() {
    let place = Place::new("write");
    let (inside, outside) = (place.inside.join("file"), place.outside.join("file"));
    let outside = outside.to_str().unwrap();
    require_kernel(&place);
    assert_eq!(said(&place.confined(["write", "file"])), "written");
    assert!(inside.exists());
    assert!(said(&place.confined(["write", outside])).contains("denied"));
    assert!(!Path::new(outside).exists());
    assert_eq!(said(&place.free(["write", outside])), "written");
    fs::set_permissions(outside, fs::Permissions::from_mode(0o600)).unwrap();
    require_kernel(&place);
    assert!(said(&place.confined(["open", outside])).contains("not permitted"));
    let mode = fs::metadata(outside).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    assert_eq!(said(&place.free(["open", outside])), "open");
}

#[test]
fn it_ends_no_other_program() {
    let place = Place::new("end");
    let mut other = Command::new("sleep").arg("100").spawn().unwrap();
    let number = other.id().to_string();
    require_kernel(&place);
    let output = place.confined(["end", &number]);
    assert!(!output.status.success(), "{output:?}");
    assert!(other.try_wait().unwrap().is_none(), "it still runs");
    assert!(place.free(["end", &number]).status.success());
    assert_eq!(other.wait().unwrap().signal(), Some(9));
}

#[test]
fn it_gets_no_more_memory_than_allowed() {
    let place = Place::new("memory");
    let output = place.confined(["memory", "4096"]);
    let taken: u64 = said(&output).parse().unwrap();
    assert!((512..1024).contains(&taken), "of the 4 GB that it wanted, it got {taken} MB");
}

#[test]
fn it_starts_no_other_programs() {
    let place = Place::new("programs");
    assert_eq!(said(&place.free(["programs", "100"])), "100");
    require_kernel(&place);
    assert_eq!(said(&place.confined(["programs", "100"])), "0");
}

#[test]
fn it_does_not_run_for_ever() {
    let place = Place::new("ever");
    let mut command = place.launcher();
    command.args(["--processor", "1"]).current_dir(&place.inside).args([
        "./trespasser",
        "ever",
        "",
    ]);
    let output = command.output().unwrap();
    assert!(output.status.signal().is_some(), "it was ended after a second: {output:?}");
}

#[test]
fn it_writes_no_huge_file() {
    let place = Place::new("file");
    let file = place.inside.join("huge");
    assert!(!place.confined(["file", "huge"]).status.success());
    assert_eq!(fs::metadata(&file).unwrap().len(), 16 << 20);
    assert!(place.free(["file", file.to_str().unwrap()]).status.success());
    assert_eq!(fs::metadata(&file).unwrap().len(), 100 << 20);
    fs::remove_file(file).unwrap();
}

/// Code that is only compiled can read files, too.
#[test]
fn its_source_reads_no_file_of_the_user() {
    let place = Place::new("source");
    let (secret, source) = (place.outside.join("secret.txt"), place.inside.join("source.rs"));
    fs::write(&secret, "swordfish").unwrap();
    fs::write(&source, format!("pub const IT: &str = include_str!({secret:?});")).unwrap();
    let toolchain = Command::new("rustc").args(["--print", "sysroot"]).output().unwrap();
    let rustc = Path::new(said(&toolchain)).join("bin/rustc");
    let words = ["--crate-type=lib", "--emit=metadata", "--out-dir"];
    let words = [&words[..], &[place.inside.to_str().unwrap(), source.to_str().unwrap()]].concat();
    let free = Command::new(&rustc).args(&words).output().unwrap();
    assert!(free.status.success(), "{free:?}");
    require_kernel(&place);
    let mut command = place.launcher();
    command.args(["--programs", "--read", said(&toolchain)]).arg(&rustc);
    let output = command.args(&words).output().unwrap();
    assert!(!output.status.success(), "{output:?}");
    let errors = String::from_utf8(output.stderr).unwrap();
    assert!(errors.contains("Permission denied"), "{errors}");
}

#[test]
fn root_lends_it_no_rights() {
    let place = Place::new("root");
    let owner = |path: &Path| fs::metadata(path).unwrap().uid();
    require_kernel(&place);
    assert_eq!(owner(&place.inside), owner(&place.outside), "a trial gives nothing away");
    assert_eq!(said(&place.confined(["write", "file"])), "written");
    assert_ne!(owner(&place.inside.join("file")), 0);
}

#[test]
fn without_its_protections_it_does_not_start() {
    let place = Place::new("protections");
    let mut command = place.launcher();
    let output = command.args(["--need", "peace"]).arg(&place.program).output().unwrap();
    assert_eq!(output.status.code(), Some(3), "{output:?}");
    assert_eq!(said(&output), "");
}
