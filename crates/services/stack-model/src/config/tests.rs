//! System files that are read, and files with a mistake.

use splitbrain_core::Rng;

use super::template::Template;
use super::*;
use crate::ids::ProgramId;

const LEAST: &str = "[machines]\napp = \"serve\"\n[clients]\nc = \"ask {app}\"\n";

/// The example of the manual.
fn example() -> &'static str {
    let page = include_str!("../../../../../docs/reference/system-file.md");
    page.split("```").nth(1).and_then(|it| it.strip_prefix("toml")).expect("it has an example")
}

#[test]
fn the_examples_are_read_in_their_order() {
    let system = parse(example()).unwrap();
    let names = Vec::from_iter(system.hosts.iter().map(|it| it.name.as_str())).join(" ");
    let clients = "customer-1 customer-2 customer-3";
    assert_eq!(
        names,
        format!("db cache app-1 app-2 setup-schema {clients} check-charged-once check-no-debt")
    );
    assert_eq!(system.programs.raw[2].needs, [0, 1].map(ProgramId));
    assert_eq!(system.programs.raw[3].needs, [ProgramId(0)]);
    assert!(system.programs.raw[2].listens && !system.programs.raw[4].listens);
    assert_eq!(
        format!("{:?}", parse(&example().replace('\n', "\r\n")).unwrap()),
        format!("{system:?}")
    );
    // Each line that the starter file offers can be switched on.
    let offers = |line: &str| line.contains(" = ") && !line.contains("ID");
    let all = STARTER.lines().map(|it| it.strip_prefix("# ").filter(|it| offers(it)).unwrap_or(it));
    assert_eq!(parse(STARTER).unwrap().checks.len(), 1);
    assert_eq!(parse(&Vec::from_iter(all).join("\n")).unwrap().checks.len(), 3);
}

#[test]
fn a_mistake_is_shown_at_its_line() {
    let check = |line: &str, expected: &str| {
        let (table, entry) = line.split_once(' ').unwrap();
        let text = format!("[{table}]\n{entry}\n");
        let text = if LEAST.contains(table) {
            LEAST.replace(&format!("[{table}]\n"), &text)
        } else {
            text + LEAST
        };
        let number = text.lines().position(|it| it == entry).unwrap() + 1;
        let why = config_error(&text).unwrap_or_else(|| panic!("{text}"));
        assert!(why.starts_with(&format!("{number}: ")) && why.contains(expected), "{why}");
        assert!(why.ends_with(entry), "{why}");
    };
    check("machines a = { run = 'x', copis = 2 }", "did you mean copies?");
    check("machines a = { run = 'x', copies = '2' }", "without quotes");
    check("machines a = { run = 'x', copies = 65 }", "from 1 to 64");
    check("machines a = { preset = 'postgre' }", "did you mean postgres?");
    check("machines a = { preset = 'redis', run = 'x' }", "unknown key \"run\" in a preset");
    check("machines a = { preset = 'redis', copies = 2 }", "use replica-of");
    check("machines a = { replica-of = 'app' }", "above this line");
    check("machines a = { run = 'x', survives = ['crsh'] }", "did you mean \"crash\"?");
    check("machines a = { env = { A = 'b' } }", "needs a command");
    check("machines a = 'x {ap}'", "did you mean app?");
    check("machines a = 'x {c}'", "unknown placeholder {c}");
    check("machines a = 'x {app.pot}'", "expected url, host, port");
    check("machines a = { run = 'x', protocol = 'reddis' }", "did you mean redis?");
    check("machines a = { preset = 'postgres', user = 'a b' }", "ASCII letters");
    check("machines a = { preset = 'etcd', user = 'a' }", "does not support `user`");
    check("machines a = { run = 'x', depends-on = 'app' }", "above this line");
    check("machines data = 'x'", "is taken");
    check("machines 'a b' = 'x'", "a name must start");
    check("machines a = 'x", "");
    check("clients app = 'x'", "is taken");
    check("checks a = { sql = 'select 1' }", "needs a database");
    check("machines b = { run = 'x', sqlite = 'app.db' }", "must be a path such as");
    check("machines b = { run = 'x', sqlite = '{data}/../app.db' }", "must be a path such as");
    check("machines b = { run = 'x', sqlite = '{data}/a', copies = 2 }", "remove `copies`");
    check("checks a = { exactly-once = 'f' }", "needs run, sql, received or model");
    check("checks a = { at-most-once = false, run = 'x' }", "true without quotes");
    check("checks a = { responds = 'GET /' }", "needs a time limit");
    check("checks a = { run = 'x', exactly-once = 'f', during = true }", "either");
    check("checks a = { model = 'registr' }", "did you mean register?");
    check("test time = 5", "such as \"500ms\"");
    check("test date = '2025-02-30'", "a date from 1970");
    for date in ["'2024-03-01'", "2024-03-01"] {
        assert_eq!(
            parse(&format!("test.date = {date}\n{LEAST}")).unwrap().date,
            Some(1_709_251_200)
        );
    }
    check("env A = [1]", "must be a string");
    assert!(config_error("").unwrap().contains("needs a program under [machines]"));
    assert!(config_error("[Machines]").unwrap().contains("did you mean machines?"));
}

#[test]
fn only_a_name_in_braces_is_a_placeholder() {
    let filled = |text: &str| Template::read(text, 0).unwrap().fill(&|_| "X".into());
    assert_eq!(filled("{db}/{id}{a.port}"), "X/XX");
    assert_eq!(filled("{{db}} {\"a\":{\"b\":{seed}}}"), "{db} {\"a\":{\"b\":X}}");
    for text in ["${HOME} {} {1..3} {a..c} {a,b} {print $1} %{http_code}", "{", "{a", "é{é}"] {
        assert_eq!(filled(text), text);
    }
}

#[test]
fn a_damaged_file_is_read_or_refused() {
    let (rng, whole) =
        (&mut Rng::new(1), Vec::from_iter(example().split_inclusive(['=', ' ', '\n'])));
    for _ in 0..500 {
        let mut pieces = whole.clone();
        let at = usize::try_from(rng.below(pieces.len() as u64)).unwrap();
        pieces[at] = *rng.pick(&whole);
        let why = config_error(&pieces.concat());
        assert!(why.is_none_or(|it| it.starts_with(|first: char| first.is_ascii_digit())));
    }
}

#[test]
fn every_preset_can_be_configured() {
    for preset in presets::PRESETS.iter() {
        let mut text =
            format!("{LEAST}[machines.db]\npreset = '{}'\nsettings.k = '{{v}}'\n", preset.names[0]);
        text.extend(preset.replica.as_ref().map(|_| "[machines.copy]\nreplica-of = 'db'\n"));
        text.extend(preset.dialect.map(|_| "[checks]\nc.sql = 'select 1'\n"));
        let system = parse(&text).unwrap();
        let db = &system.programs[ProgramId(1)];
        assert_eq!(db.protocol.map(|it| it.name), preset.protocol.as_deref());
        assert!(db.templates().any(|it| it.fill(&|_| "X".into()).ends_with("{v}")));
        let machines = system.programs.iter().filter(|it| it.role == Role::Machine);
        let mut templates = machines.flat_map(model::Program::templates);
        assert!(templates.all(|it| !it.fill(&|_| "X".into()).contains('$')), "{}", preset.title);
    }
}

#[test]
fn only_a_replicated_postgres_keeps_old_wal() {
    let kept = |machines: &str, server| {
        let system = parse(&format!("{LEAST}{machines}")).unwrap();
        let args = system.programs[ProgramId(server)].templates();
        let args = args.map(|arg| arg.fill(&|_| "X".into()));
        args.filter(|arg| arg.starts_with("wal_keep_size=")).last()
    };
    let alone = "[machines.db]\npreset = 'postgres'\n";
    let replica = "[machines.copy]\nreplica-of = 'db'\n";
    let own_setting = format!("{alone}settings.wal_keep_size = '1GB'\n{replica}");

    assert_eq!(kept(alone, 1), None);
    assert_eq!(kept(&format!("{alone}{replica}"), 1).unwrap(), "wal_keep_size=64MB");
    assert_eq!(kept(&format!("{alone}{replica}"), 2).unwrap(), "wal_keep_size=64MB");
    assert_eq!(kept(&own_setting, 1).unwrap(), "wal_keep_size=1GB");
}

#[test]
fn a_machine_must_listen_only_if_something_uses_its_port() {
    for (machine, client, expected) in [
        ("'x'", "x", false),
        ("'x {app}'", "x", false),
        ("'x {{port}}'", "x", false),
        ("'x {port}'", "x", true),
        ("{ run = 'x', port = 80 }", "x", true),
        ("{ run = 'x', publish = 80 }", "x", true),
        ("'x'", "x {worker.host}", true),
    ] {
        let text =
            format!("machines = {{ worker = {machine}, app = 'x' }}\nclients.c = '{client}'");
        assert_eq!(parse(&text).unwrap().programs[ProgramId(0)].listens, expected, "{text}");
    }
}

#[test]
fn presets_are_ready_only_once_they_accept_clients() {
    for (name, line, expected) in [
        ("postgres", "database system is ready to accept connections", true),
        ("postgres", "database system is ready to accept read-only connections", true),
        ("postgres", "the database system is not yet accepting connections", false),
        ("redis", "Ready to accept connections tcp", true),
        ("redis", "Server initialized", false),
        ("mysql", "/usr/sbin/mysqld: ready for connections.", true),
        ("mysql", "X Plugin ready for connections.", false),
    ] {
        assert_eq!(line.contains(&presets::Preset::named(name).unwrap().ready), expected, "{line}");
    }
}
