//! What names say about the contents of a file: its own, or that of a variable that refers to it.

use std::path::Path;

use crate::text::secrets::Credential;

const SETTINGS_EXTENSIONS: [&str; 12] = [
    "cfg",
    "cnf",
    "conf",
    "config",
    "ini",
    "json",
    "pem",
    "properties",
    "toml",
    "txt",
    "yaml",
    "yml",
];
/// Such an env file is committed, and has stand-ins such as `changeme`.
const EXAMPLES: [&str; 4] = ["dist", "example", "sample", "template"];

/// Whether a name is written like that of an environment variable.
pub(super) fn is_variable(name: &str) -> bool {
    name.contains(char::is_uppercase) && !name.contains(char::is_lowercase)
}

/// Matches `.env`, `.env.local`, `.flaskenv`, `.envrc`, `prod.env` and `.envs/.local/.django`.
pub(super) fn is_env_file(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_example = name.split(['.', '-', '_']).any(|word| EXAMPLES.contains(&word));
    let is_named = name.starts_with(".env") || name.contains('.') && name.ends_with("env");

    !is_example && (is_named || path.iter().any(|directory| directory == ".envs"))
}

pub(super) fn is_settings_file(path: &Path) -> bool {
    let is_known = |extension| SETTINGS_EXTENSIONS.iter().any(|known| extension == *known);
    path.extension().is_none_or(|extension| is_known(extension) || extension == "xml")
}

/// Matches `ADMIN_PASSWORD_FILE`, `--keyfile` and `secrets`, but not `PASSWORD_RESET_TEMPLATE`.
pub(super) fn names_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    let suffixes = ["file", "path", "dir"];
    let subject = suffixes.iter().find_map(|suffix| name.strip_suffix(suffix)).unwrap_or(&name);
    let subject = subject.trim_end_matches(['_', '-', '.']);
    let singular = subject.strip_suffix('s').unwrap_or(subject);

    Credential::named(subject).is_some()
        || Credential::named(singular).is_some()
        || singular.ends_with("key")
        || subject.ends_with("pass")
}

/// A directory named `auth` or `tokens` is more likely to hold a service's code.
pub(super) fn is_secret_directory(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    ["credentials", "keys", "secret", "secrets"].contains(&name.trim_start_matches('.'))
}

/// Matches `db_password.txt` and `server.key`, but not `token.py`.
pub(super) fn is_secret_file(path: &Path) -> bool {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let is_key = path.extension().is_some_and(|extension| extension == "key");

    is_key || is_settings_file(path) && names_secret(&stem)
}
