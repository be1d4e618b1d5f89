//! IPv6 sockets and DNS on simulated machines.

use super::folder;
use super::stack::{ROOT, check, write};

#[test]
fn servers_can_bind_any_wildcard_address() {
    let here = folder("wildcard-addresses");
    let file = r#"
        machines.first = "/usr/bin/python3 -Sm http.server {port}"
        machines.dual = "/usr/bin/python3 -Sm http.server -b :: {port}"
        machines.loopback = "/usr/bin/python3 -Sm http.server -b ::1 {port}"
        clients.c.requests = [{ get = "{first}/" }, { get = "{dual}/" }, { get = "{loopback}/" }]
        test.time = "1s"
    "#;
    write(&here, "system.toml", file);
    let text = check(&here, "sim system.toml --seed 0", 0, &["passed"]);
    assert!(!text.contains("DNS") && !text.contains("UDP"), "{text}");
}

#[test]
fn only_unknown_names_fail_to_resolve() {
    let here = folder("name-server");
    let file = r#"
        machines.app = "/usr/bin/python3 -S DIR/sockets.py && node DIR/resolve.mjs && exec /usr/bin/python3 -Sm http.server {port}"
        stubs.pay = { host = "api.pay.test", "GET /".status = 200 }
        clients.c.requests = [{ get = "{app}/" }, { get = "{pay}/" }]
        test.time = "1s"
    "#;
    let directory = format!("{ROOT}/crates/cli/tests/machines/network");
    write(&here, "system.toml", &file.replace("DIR", &directory));
    let text = check(&here, "sim system.toml --seed 0", 0, &["DNS lookup of missing.test"]);
    assert_eq!(text.matches("DNS lookup").count(), 1, "{text}");
}
