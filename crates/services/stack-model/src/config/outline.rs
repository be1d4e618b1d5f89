//! What a `system.toml` needs from this computer, as far as its text alone can tell.

use std::path::PathBuf;

use toml::de::{DeTable, DeValue};

use super::compose::IMAGE_KEYS;

/// The keys whose values can be absolute paths on this computer.
const PATH_KEYS: [&str; 9] =
    ["build", "compose", "directory", "dump", "env-file", "file", "files", "image", "path"];

#[derive(Default)]
pub struct Outline {
    pub uses_images: bool,
    pub compose_files: Vec<String>,
    /// The machines that are set to `false`.
    pub left_out: Vec<String>,
    /// The values that may name a file, relative to the file's directory.
    pub paths: Vec<PathBuf>,
}

impl Outline {
    /// It is empty if the text is not TOML.
    pub fn of(text: &str) -> Self {
        let mut outline = Self::default();
        if let Ok(file) = DeTable::parse(text) {
            outline.add_table(file.get_ref(), &[]);
        }
        outline
    }

    fn add_table(&mut self, table: &DeTable<'_>, parents: &[&str]) {
        for (key, value) in table {
            self.add(value.get_ref(), &[parents, &[key.get_ref().as_ref()]].concat());
        }
    }

    fn add(&mut self, value: &DeValue<'_>, keys: &[&str]) {
        match value {
            DeValue::Table(table) => self.add_table(table, keys),
            DeValue::Array(items) => items.iter().for_each(|item| self.add(item.get_ref(), keys)),
            DeValue::String(text) => self.add_string(text, keys),
            DeValue::Boolean(false) => {
                if let ["machines", name] = keys {
                    self.left_out.push((*name).into());
                }
            }
            _ => {}
        }
    }

    fn add_string(&mut self, text: &str, keys: &[&str]) {
        // The first two levels are sections and names, such as `setup.build`.
        let key = match keys {
            [.., "env" | "json" | "form" | "headers", _] | [_, _] | [] => "",
            [.., key] => key,
        };

        if keys == ["compose"] {
            self.compose_files.push(text.into());
        }
        self.uses_images |= keys == ["compose"] || IMAGE_KEYS.contains(&key);

        if PATH_KEYS.contains(&key) {
            self.paths.push(text.into());
        }

        if matches!(keys, ["stubs", ..] | ["clients", _, "requests", ..]) {
            return;
        }

        // A command may run a script from a neighboring directory.
        let words = text.split([' ', '\n', '=', '"', '\'']);
        self.paths.extend(words.filter(|word| word.starts_with("../")).map(PathBuf::from));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_compose_file_or_a_machines_key_uses_images() {
        for (text, expected) in [
            ("compose = 'compose.yaml'", true),
            ("machines.web.image = 'shop:2'", true),
            ("machines.web = { build = '.' }", true),
            ("machines.web = { image = false, run = 'x' }", false),
            ("setup.build = 'make'", false),
            ("clients.c.requests = [{ post = '{web}/', json = { image = 'a.png' } }]", false),
            ("compose =", false),
        ] {
            assert_eq!(Outline::of(text).uses_images, expected, "{text}");
        }
    }

    #[test]
    fn the_paths_of_this_computer_are_found() {
        let text = "machines.db = { dump = '/dumps/a.sql', sqlite = '/data/app.db' }\n\
                    setup.seed = 'sh ../seed.sh /etc'\n\
                    clients.c.requests = [{ get = '{web}/?name=../../etc' }]";

        assert_eq!(Outline::of(text).paths, ["/dumps/a.sql", "../seed.sh"].map(PathBuf::from));
    }
}
