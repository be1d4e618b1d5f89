//! `chaos` starts no program that is pointed at a server outside the test.

use super::folder;
use super::stack::{check, write};

/// The setup step ends the test, so no program ever uses an address.
const CONFIG: &str = r#"
    env-file = ".env"
    env.CACHE_URL = "{db}"
    machines.db = "redis"
    setup.mark = "touch started; false"
    clients.client = "true"
"#;
const VARIABLES: &str = "
DATABASE_URL=postgres://ann:s3cret-word@db.invalid:5432/shop
CACHE_URL=redis://cache.invalid
";

#[test]
fn chaos_starts_only_with_allowed_addresses() {
    let here = folder("outside-servers");
    write(&here, "system.toml", CONFIG);
    write(&here, ".env", VARIABLES);

    let allow = r#"allow-addresses = ["db.invalid:5432"]"#;
    let text =
        check(&here, "chaos system.toml", 3, &["DATABASE_URL points to db.invalid:5432", allow]);
    assert!(!text.contains("s3cret") && !text.contains("CACHE_URL"), "{text}");
    assert!(!here.join("started").exists());

    // A program may load that file by itself.
    write(&here, "system.toml", &CONFIG.replace("env-file = \".env\"", ""));
    check(&here, "chaos system.toml", 3, &["DATABASE_URL points to db.invalid:5432"]);

    write(&here, "system.toml", &format!("{CONFIG}test.allow-addresses = ['http://db.invalid']"));
    check(&here, "chaos system.toml", 3, &["hosts with optional ports"]);

    write(&here, "system.toml", &format!("{CONFIG}test.{allow}"));
    check(&here, "chaos system.toml", 3, &["mark"]);
    assert!(here.join("started").exists());
}
