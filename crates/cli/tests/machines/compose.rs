//! What a Compose file means. Every service runs in a BusyBox image, so no engine is needed.

#[path = "compose/keys.rs"]
mod keys;
#[path = "compose/lifecycles.rs"]
mod lifecycles;
#[path = "compose/like_docker.rs"]
mod like_docker;
#[path = "compose/own_container.rs"]
mod own_container;
#[path = "compose/settings.rs"]
mod settings;
#[path = "compose/storage.rs"]
mod storage;
#[path = "compose/workers.rs"]
mod workers;

use std::path::PathBuf;
use std::process::Command;

use super::{SPLITBRAIN, folder, told};

const IMAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/machines/compose/image.py");
const RACES: &str = "sim system.toml --threads 1 --only-races";

struct Project {
    here: PathBuf,
}

impl Project {
    /// Each of `services` gets the image `box.tar`. `system` is the rest of the `system.toml`.
    fn new(name: &str, compose: &str, services: &[&str], system: &str) -> Self {
        let project = Self { here: folder(&format!("compose-{name}")) };
        let images = services.iter().map(|name| format!("machines.{name}.image = 'box.tar'\n"));
        let system = format!("compose = 'compose.yaml'\n{}{system}", String::from_iter(images));

        project.write("compose.yaml", compose);
        project.write("system.toml", &system);
        project.image("box.tar", "{}", "{}");
        project
    }

    /// `config` and `files` are JSON objects: see `image.py`.
    fn image(&self, archive: &str, config: &str, files: &str) {
        let mut python = Command::new("python3");
        let (status, text) =
            told(python.args([IMAGE, archive, config, files]).current_dir(&self.here));
        assert_eq!(status, 0, "{text}");
    }

    /// The file is executable, so it may be a script.
    fn write(&self, name: &str, text: &str) {
        use std::os::unix::fs::PermissionsExt;

        let path = self.here.join(name);
        std::fs::create_dir_all(path.parent().expect("it has one")).expect("it can be made");
        std::fs::write(&path, text).expect("it can be written");
        std::fs::set_permissions(path, PermissionsExt::from_mode(0o755)).expect("it exists");
    }

    /// Runs `sim system.toml` with more options, and returns its output with single spaces.
    #[track_caller]
    fn sim(&self, options: &str, status: i32, expected: &[&str]) -> String {
        self.run(&format!("sim system.toml --threads 1 --seed 0 {options}"), status, expected)
    }

    #[track_caller]
    fn run(&self, words: &str, status: i32, expected: &[&str]) -> String {
        let mut command = Command::new(SPLITBRAIN);
        command.args(words.split_whitespace()).current_dir(&self.here);
        let (actual, text) = told(command.env("SPLITBRAIN_ENGINE", "none"));

        assert_eq!(actual, status, "{words}: {text}");
        for phrase in expected {
            assert!(text.contains(phrase), "{words}: no {phrase:?} in {text}");
        }
        text
    }
}

/// Adds a CGI script to `./site`.
fn script(project: &Project, name: &str, body: &str) {
    let respond = "printf 'Content-Type: text/plain\\r\\n\\r\\nok'";
    project.write(&format!("site/cgi-bin/{name}"), &format!("#!/bin/sh\n{body}\n{respond}\n"));
}
