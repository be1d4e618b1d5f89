//! Which entries of a HAR file end up in the visit.

use serde_json::{Value, json};
use splitbrain_stack_lists::exchange::{Exchange, Visit};

use super::exchange;
use crate::client::har;
use crate::client::visit::journal::Journal;
use crate::client::visit::origins::visit_from_har;

/// Each request is `METHOD URL`, followed by `worker` for a page's copy of it.
fn import(requests: &[&str], origin: Option<&str>) -> Visit {
    let entry = |request: &&str| {
        let words: Vec<&str> = request.split(' ').collect();
        json!({
            "request": { "method": words[0], "url": words[1] },
            "response": { "status": 200, "_fetchedViaServiceWorker": words.contains(&"worker") },
        })
    };
    let entries: Vec<Value> = requests.iter().map(entry).collect();
    let exchanges = har::parse(json!({ "log": { "entries": entries } }).to_string().into());
    visit_from_har(exchanges.unwrap(), origin, &["web".into()]).unwrap()
}

fn paths(visit: &Visit) -> String {
    visit.exchanges.iter().map(|exchange| exchange.request.target.as_str()).collect()
}

#[test]
fn the_origin_with_the_apps_writes_is_chosen() {
    let ads = ["POST https://t.ads.test/x"; 3];
    for (requests, expected) in [
        (["GET https://www.shop.test/a", "POST https://api.shop.test/b"], "/b"),
        (["GET http://localhost:5173/a", "POST http://127.0.0.1:8000/b"], "/b"),
        (["GET http://[::1]:8000/a", "POST http://localhost:8000/b"], "/a/b"),
        (["GET http://app.localhost/a", "POST http://192.168.1.7:8000/b"], "/b"),
        (["GET https://login.example/a", "POST http://localhost:8000/b"], "/b"),
        (["POST http://localhost/a", "OPTIONS http://localhost:9/b"], "/a"),
    ] {
        let visit = import(&[&requests[..], &ads].concat(), None);
        assert_eq!((paths(&visit).as_str(), visit.gaps()), (expected, vec![]), "{requests:?}");
    }
}

#[test]
fn writes_to_another_origin_are_a_gap_unless_the_user_chose() {
    let split = ["POST http://localhost:1/a", "POST http://localhost:2/b"];
    assert!(import(&split, None).gaps().concat().contains("1 write to http://localhost:2"));
    assert!(import(&split, Some("http://127.0.0.1:2/")).gaps().is_empty());
    let elsewhere = ["GET https://shop.test/", "POST https://api.example/b"];
    assert!(import(&elsewhere, None).gaps().concat().contains("none of your writes"));
}

#[test]
fn a_request_through_a_service_worker_counts_once() {
    const PAGE: &str = "POST http://a/x worker";
    const NETWORK: &str = "POST http://a/x";
    const OTHER: &str = "GET http://a/y";
    for (requests, expected) in [
        (&[PAGE, NETWORK][..], "/x"),
        (&[NETWORK, PAGE], "/x"),
        (&[PAGE, PAGE, OTHER, NETWORK, NETWORK], "/x/x/y"),
        (&[PAGE, NETWORK, PAGE, NETWORK], "/x/x"),
        (&[NETWORK, OTHER, PAGE, NETWORK], "/x/y/x"),
        (&[PAGE, PAGE], "/x/x"),
        (&[NETWORK, NETWORK], "/x/x"),
    ] {
        assert_eq!(paths(&import(requests, None)), expected, "{requests:?}");
    }
}

#[test]
fn playwright_marks_the_other_copy() {
    let of_page = json!({ "request": { "method": "POST", "url": "http://a/x" } });
    let mut of_worker = of_page.clone();
    of_worker["_serviceWorkerRef"] = "worker@1".into();
    let entries = [&of_page, &of_page, &of_worker];
    let exchanges = har::parse(json!({ "log": { "entries": entries } }).to_string().into());
    assert_eq!(exchanges.unwrap().len(), 2);
}

#[test]
fn a_websocket_in_an_export_is_named() {
    let visit = import(&["POST http://localhost:1/a", "GET ws://localhost:2/live"], None);
    assert_eq!(Vec::from_iter(visit.live_connections), ["WebSocket /live"]);
}

#[test]
fn the_journal_can_be_imported_after_each_request() {
    let directory = tempfile::tempdir().unwrap();
    let mut journal = Journal::create(directory.path()).unwrap();
    assert!(Journal::unfinished(directory.path()).is_empty());
    let mut upload = exchange("POST /b => 201|set-cookie: a=1|{}");
    upload.request.body = vec![0xff, 0];
    let upload = Exchange { machine: "api".into(), tables: ["files".into()].into(), ..upload };
    let recorded = [exchange("GET /a => 200|<p>"), upload];
    for count in 1..=2 {
        journal.append(&recorded[count - 1]).unwrap();
        let machines = ["web".into(), "api".into()];
        let visit = visit_from_har(har::read(&journal.path).unwrap(), None, &machines).unwrap();
        assert_eq!(format!("{:?}", visit.exchanges), format!("{:?}", &recorded[..count]));
    }
    let second = Journal::create(directory.path()).unwrap();
    assert_ne!(second.path, journal.path);
    assert_eq!(Journal::unfinished(directory.path()), [journal.path]);
}
