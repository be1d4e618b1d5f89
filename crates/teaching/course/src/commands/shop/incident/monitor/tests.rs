//! Tests of the live dashboard.

use super::*;

fn request(id: usize, pending: bool, end_us: u64) -> Call {
    let (from, to, request) = (CUSTOMER.into(), "app-1".into(), format!("PUT /order-{id}"));
    Call { id, from, to, request, pending, end_us, ..Call::default() }
}

fn update(monitor: &mut Monitor, now_us: u64, calls: &[Call], logs: &[(&str, &str)]) {
    let machines = ["app-1", "db", PARTNER]
        .map(|name| json!({ "name": name, "state": "up", "restarts": 0, "release": 0 }));
    let logs = logs.iter().map(|it| json!({ "at_us": now_us, "host": it.0, "text": it.1 }));
    let logs = Value::from_iter(logs);
    let batch = json!({ "now_us": now_us, "calls": calls, "logs": logs, "machines": machines });
    monitor.update(batch).unwrap();
}

#[test]
fn a_request_in_flight_is_counted_once_when_it_ends() {
    let mut monitor = Monitor::new("Shift 1");
    update(&mut monitor, 1_000_000, &[request(1, true, 1_000_000)], &[]);
    assert!(monitor.status().contains("0 of 0 requests failed in the last 5 s, 1 in flight"));
    assert_eq!(monitor.traces(&["failed"], 5), "No traces match.\n");
    assert!(monitor.traces(&["slow"], 5).contains("in progress"));
    update(&mut monitor, 9_000_000, &[request(1, false, 8_000_000)], &[]);
    assert!(monitor.status().contains("1 of 1 request failed in the last 5 s, 0 in flight"));
    assert_eq!(monitor.dashboard().totals(), "0 alerts; 1 of 1 request failed");
}

#[test]
fn a_job_follows_the_wait_that_returned_it() {
    let mut monitor = Monitor::new("Shift 1");
    let wait = |id, pending| Call {
        from: "app-1".into(),
        blocking: true,
        ..request(id, pending, 900_000)
    };
    let work = Call { blocking: false, start_us: 900_000, ..wait(3, false) };
    update(&mut monitor, 900_000, &[wait(1, false), wait(2, true), work], &[]);
    assert_eq!(Vec::from_iter(monitor.traces.all[0].spans().map(|it| it.id)), [1, 3]);
    assert_eq!(monitor.traces(&["slow"], 5), "No traces match.\n");
}

/// A monitor with one successful checkout, which made these calls and got these responses.
fn checkout(calls: &[(&str, &str)]) -> Monitor {
    let mut all = vec![Call { succeeded: true, ..request(0, false, 9) }];
    all.extend((1..).zip(calls).map(|(id, &(text, response))| Call {
        parent: Some(0),
        from: "app-1".into(),
        request: text.into(),
        response: response.into(),
        succeeded: response == "200",
        ..request(id, false, 9)
    }));
    let mut monitor = Monitor::new("Shift 1");
    update(&mut monitor, 9, &all, &[]);
    monitor
}

#[test]
fn a_declined_card_is_not_a_failure() {
    let failed = |response| checkout(&[("POST /charges", response)]).traces(&["failed"], 5);
    assert_eq!(failed("402 card declined"), "No traces match.\n");
    assert!(failed("409 out of stock").contains("POST /charges"));
}

#[test]
fn a_shortened_trace_keeps_what_failed_or_was_searched_for() {
    let long = format!("POST /parcels {},birthday", "x".repeat(200));
    let traces = |response, words: &[&str]| {
        checkout(&[vec![("select 1", "200"); 12], vec![(&*long, response)]].concat())
            .traces(words, 1)
    };
    let short = traces("200", &[]);
    assert!(!short.contains("birthday") && short.contains("Add 'full'"), "{short}");
    for text in [traces("500", &[]), traces("200", &["parcels"]), traces("200", &["full"])] {
        assert!(text.contains("birthday") && text.matches('x').count() == 200, "{text}");
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
    }
}

#[test]
fn a_peak_of_one_has_a_singular_unit() {
    let mut monitor = checkout(&[]);
    update(&mut monitor, 9, &[], &[(METRICS, "Queued jobs|jobs|1")]);
    let status = monitor.status();
    assert!(status.contains("max 1 job\n") && status.contains("max 1 ms\n"), "{status}");
}

#[test]
fn scripts_and_the_partner_stay_hidden() {
    let mut monitor = Monitor::new("Shift 1");
    let trigger = Call { to: "db".into(), request: "secret".into(), ..request(1, false, 1) };
    update(&mut monitor, 1, &[trigger], &[(CUSTOMER, "secret"), (PARTNER, "secret")]);
    assert!(!json!(monitor.dashboard()).to_string().contains("secret"));
    assert_eq!(Vec::from_iter(monitor.lines_of(CUSTOMER)), [(1, "secret")]);
}

#[test]
fn logs_are_filtered_by_machine_and_whole_number() {
    let mut monitor = Monitor::new("Shift 1");
    update(&mut monitor, 0, &[], &[("app-1", "db.js: Order-1"), ("db", "order-12")]);
    assert_eq!(monitor.logs(&["db"], 5), "  0.000  db: order-12\n");
    assert_eq!(monitor.logs(&["order-1"], 5), "  0.000  app-1: db.js: Order-1\n");
}

#[test]
fn the_status_fits_a_small_terminal() {
    let mut monitor = Monitor::new("Shift 1");
    update(&mut monitor, 90_000_000, &[], &[(METRICS, "Queued jobs|jobs|7")]);
    (0..50).for_each(|it| monitor.alert(it, "page", &format!("#{it} \x1b[2J").repeat(30)));
    monitor.action(45_000_000, "restart app");
    let status = monitor.status();
    assert!(status.lines().count() < 24 && status.lines().all(|it| it.chars().count() <= 80));
    assert!(["#49", "▲", "max 7 jobs"].iter().all(|it| status.contains(it)), "{status}");
    assert!(!status.contains('\x1b'));
}

#[test]
fn each_trace_and_log_line_is_published_once() {
    let temporary = tempfile::tempdir().unwrap();
    let directory = temporary.path().to_owned();
    let mut monitor = Monitor::new("Shift 1");
    for (id, text) in [(1, "first"), (2, "second")] {
        update(&mut monitor, 1, &[request(id, false, 1)], &[("db", text)]);
        monitor.publish(&directory).unwrap();
    }
    let files = ["updates.jsonl", "dashboard.json"].map(|it| directory.join(it));
    let text = files.map(|it| std::fs::read_to_string(it).unwrap()).concat();
    assert_eq!(
        ["order-1", "order-2", "first", "second"].map(|it| text.matches(it).count()),
        [1; 4]
    );
}
