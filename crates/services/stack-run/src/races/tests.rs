//! Tests the comparison on made-up trials, and the requests that trials derive.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use splitbrain_stack_model::config::{Builtin, Request, System, parse};
use splitbrain_stack_model::messages::http::{CookieJar, Message, Reader};
use splitbrain_stack_model::recipe::pair::PairKind;

use super::compare::References;
use super::facts::{Fact, FactKind, Ids, Row};
use super::trial::{A, B, Reply, Schedule, Trial};
use super::vary;

/// Each row is an object for an insert, or the old and the new one for an update.
fn trial(statuses: [u16; 2], rows: &Value) -> Trial {
    let mut ids = Ids::default();
    ids.add("user-1".into(), "unique");
    let row = |it: &Value| it.as_object().unwrap().clone();
    let facts = rows.as_array().unwrap().iter().filter_map(|it| match it {
        Value::Array(both) => {
            Fact::update("t", &Row::new(), [&row(&both[0]), &row(&both[1])], &ids)
        }
        _ => Some(Fact::new(FactKind::Inserted, "t", &row(it), &ids)),
    });
    let replies = statuses.map(|status| {
        Some(Reply {
            call: None,
            content: None,
            status,
            shape: status.to_string(),
            is_allowed: true,
            is_page: false,
        })
    });
    Trial { replies, facts: facts.collect(), ..Trial::default() }
}

fn references(statuses: [u16; 2], runs: &Value) -> References {
    let trials =
        runs.as_array().unwrap().iter().map(|it| (Schedule::Serial(A), trial(statuses, it)));
    let (request, used_tables, shared_tables) = Default::default();
    References {
        kind: PairKind::Users,
        request,
        used_tables,
        shared_tables,
        trials: trials.collect(),
    }
}

#[test]
fn a_mask_hides_noise_but_not_a_race() {
    // Two serial runs, an overlap that is fine, one that is not, and the report on it.
    let cases = json!([
            [[[{"id": 1, "n": 5}], [{"id": 2, "n": 5}]], [{"id": 9, "n": 5}], [{"id": 9, "n": 6}], "n=6"],
            [[[{"id": 1}], [{"id": 2}]], [{"id": 3}], [{"id": null}], "id=null"],
            [[[{"n": 1}, {"n": 2}], [{"n": 3}, {"n": 4}]], [{"n": 6}, {"n": 5}], [{"n": 5}, {"n": 5}], "1 duplicate"],
            [[[[{"n": 0.1}, {"n": 0.3}]], [[{"n": 0.3}, {"n": 0.5}]]],
                [[{"n": 1}, {"n": 1.2}]], [[{"n": 1}, {"n": 1.1}]], "n +0.1"],
            [[[{"at": "2023-11-14 22:13:20"}]], [{"at": "2023-11-14 22:13:21"}], [{"at": null}], "at=null"],
            [[[{"list": "a,user-1"}], [{"list": "a,b,user-1"}]], [{"list": "c,user-1"}], [{"list": "c"}], "list=*"],
            [[[{"map": {"x": 1}}], [{"map": {"y": 1}}]], [{"map": {"z": 1}}], [], "0 new rows"],
            [[[[{"tags": "[1]"}, {"tags": "[1,2,3]"}]]], [[{"tags": "[7]"}, {"tags": "[3,7,2]"}]], [[{"tags": "[]"}, {"tags": "[3]"}]], "tags[]=3"],
    [[[{"ids": [1, 2]}], [{"ids": [3, 4]}]], [{"ids": [5, 6]}], [{"ids": [5]}], "ids.length=1"],
    [[[{"until": "2030-03-02T10:00"}]], [{"until": "2030-03-02T10:01"}], [{"until": "2030-01-31T10:00"}], "01-31"],
    [[[{"n": 1_700_000_002, "took": 1}]], [{"n": 1_700_000_002, "took": 9}], [{"n": 1_700_000_001}], "n=17"],
            [[[{"password": "one"}]], [{"password": "one"}], [{"password": "two"}], "password=***"],
        ]);
    for case in cases.as_array().unwrap() {
        let references = references([200; 2], &case[0]);
        assert!(references.compare(&trial([200; 2], &case[1])).is_none(), "{case}");
        let difference = references.compare(&trial([200; 2], &case[2])).expect("a race");
        let report = &difference.contrasts[0].actual;
        assert!(report.contains(case[3].as_str().unwrap()), "{case}: {report}");
    }
}

#[test]
fn a_mask_keeps_the_values_that_two_rows_share() {
    let updates = |labels: [u32; 2]| json!(labels.map(|it| json!([{"n": null}, {"n": it}])));
    let lines = |[one, other]: [u32; 2]| json!([[{"words": [1]}, {"words": [1, one, other]}]]);
    let slots = |hours: [u32; 2]| {
        json!(hours.map(|hour| json!({"at": format!("2030-03-02 {hour}:30:00+00")})))
    };

    for rows in [&updates as &dyn Fn([u32; 2]) -> Value, &lines, &slots] {
        let references = references([200; 2], &json!([rows([11, 12]), rows([13, 14])]));
        assert!(references.compare(&trial([200; 2], &rows([16, 15]))).is_none());

        let difference = references.compare(&trial([200; 2], &rows([15, 15]))).expect("a race");
        assert_eq!(difference.subjects[0].0, FactKind::Duplicate);
    }
}

#[test]
fn a_reload_may_log_the_loads_that_it_counts() {
    let is_reported = |first: Value, second: Value| {
        let once = trial([200; 2], &json!([[{"hits": 0}, {"hits": 1}], first]));
        let reloaded = trial([200; 2], &json!([[{"hits": 0}, {"hits": 2}], first, second]));

        let references = References {
            kind: PairKind::Reload,
            request: String::new(),
            used_tables: ["t".to_owned()].into(),
            shared_tables: BTreeSet::new(),
            trials: vec![(Schedule::ONCE, once)],
        };
        references.compare(&reloaded).is_some()
    };

    assert!(!is_reported(json!({"id": 7, "n": 1}), json!({"id": 8, "n": 2})));
    assert!(is_reported(json!({"id": 1, "quantity": 2}), json!({"id": 2, "quantity": 2})));
}

#[test]
fn references_disagree_about_a_status_but_not_about_an_id() {
    let earlier = trial([200; 2], &json!([{"code": "ABC", "is": "done"}])).facts;
    let disagreement = |runs| references([200; 2], &runs).disagreement(&earlier);

    assert_eq!(disagreement(json!([[{"code": "QXZ"}], [{"code": "PTA"}]])), None);
    assert!(disagreement(json!([[{"is": "done"}], [{"is": "queued"}]])).unwrap().contains("done"));
    assert!(disagreement(json!([[{"id": 1}], []])).unwrap().contains("0 new rows"));
}

#[test]
fn a_masked_time_still_shows_a_lost_extension() {
    const MONTH: i64 = 30 * 86_400;
    for (column, start, step) in [("duration", 60, 30), ("expires_at", 1_700_000_000, MONTH)] {
        let update = |change: i64| json!([[{ column: start }, { column: start + change }]]);
        let references = references([200; 2], &json!([update(2 * step)]));

        assert!(references.compare(&trial([200; 2], &update(2 * step))).is_none(), "{column}");
        assert!(references.compare(&trial([200; 2], &update(step))).is_some(), "{column}");
    }
}

#[test]
fn only_a_response_that_no_serial_order_gets_is_a_finding() {
    for (serial, overlap, expected) in [
        ([200, 200], [200, 500], "RACE-ERROR"),
        ([200, 200], [0, 200], "RACE-ERROR"),
        ([200, 200], [200, 503], ""),
        ([200, 500], [200, 500], ""),
        ([200, 404], [200, 409], ""),
        ([200, 409], [200, 200], ""),
    ] {
        let difference = references(serial, &json!([[]])).compare(&trial(overlap, &json!([])));
        assert_eq!(difference.map_or("", |it| it.id), expected, "{serial:?}, {overlap:?}");
    }
}

#[test]
fn two_winners_are_a_race_if_it_matters_who_won() {
    let mut references = references([200, 409], &json!([[{"owner": "a"}]]));
    let overlap = trial([200; 2], &json!([{"owner": "a"}]));
    assert!(references.compare(&overlap).is_none());
    references.trials.push((Schedule::Serial(B), trial([409, 200], &json!([{"owner": "b"}]))));
    assert_eq!(references.compare(&overlap).unwrap().id, "RACE-DATA");
}

#[test]
fn only_a_rejected_request_may_have_no_effect() {
    let (one, mut references) =
        (json!([{"n": 1}]), references([200; 2], &json!([[{"n": 1}, {"n": 2}]])));
    references.trials.push((Schedule::Only([true, false]), trial([200; 2], &one)));
    let differs = |statuses| references.compare(&trial(statuses, &one)).is_some();
    assert_eq!([[200, 409], [409, 200], [200, 200]].map(differs), [false, true, true]);
}

/// A request with its placeholders in uppercase.
fn sent(request: &Request) -> Message {
    let mut reader = Reader::default();
    reader.push(&request.render(System::default().sender("80", &CookieJar::default(), 0), &|it| {
        it.to_uppercase().into()
    }));
    reader.next().unwrap().unwrap()
}

#[test]
fn a_varied_value_keeps_its_format() {
    let body = "a = 'ann@x.org', b = '2024-05-09', c = [1, 2], d = '{uuid}', password = 'x'";
    let file = format!(
        "machines.a = 'x'\nclients.c.requests = [{{ post = '{{a}}', json = {{ {body} }} }}]"
    );
    let system = parse(&file).unwrap();
    let Some(Builtin::Client(list)) = &system.programs.last().unwrap().builtin else { panic!() };
    let values = vary::fields(&list.requests[0]).into_iter().map(|(field, _)| {
        sent(&vary::varied(&list.requests[0], &field, 1)).data()[&field[1..]].clone()
    });
    assert_eq!(Value::from_iter(values), json!([[2, 1], "UUID.1", "ann2@x.org", "2024-05-10"]));
}
