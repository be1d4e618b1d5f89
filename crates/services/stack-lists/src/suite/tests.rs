//! Made-up suites, and the sessions that they must be cut into.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use splitbrain_stack_model::messages::http::Message;

use super::{Kinds, Suite};
use crate::exchange::Exchange;

/// `start|name: value|...|body`
fn message(text: &str) -> Message {
    let parts = Vec::from_iter(text.split('|'));
    let (method, target) = parts[0].split_once(' ').unwrap_or_default();
    let (body, headers) = parts[1..].split_last().unwrap_or((&"", &[]));
    let headers = headers.iter().filter_map(|header| header.split_once(": "));

    Message {
        method: method.into(),
        target: target.into(),
        status: parts[0].parse().unwrap_or(0),
        headers: headers.map(|(name, value)| (name.into(), value.into())).collect(),
        body: body.as_bytes().into(),
    }
}

/// `request => response => table`, where a request reads the table, and a write also changes it.
fn exchange(text: &str) -> Exchange {
    let parts = Vec::from_iter(text.split(" => "));
    let (request, response) = (message(parts[0]), message(parts[1]));
    let mut exchange = Exchange { request, response, ..Exchange::default() };

    let tables: BTreeSet<String> = parts[2..].iter().map(|table| (*table).to_owned()).collect();
    if exchange.is_write() && exchange.response.status < 400 {
        exchange.tables = tables.clone();
    }
    exchange.read_tables = tables;
    exchange.is_reset = exchange.request.target == "/reset";
    exchange
}

/// The positions of the requests in each of a route's candidates.
fn candidates(traffic: &[impl AsRef<str>], route: &str) -> Vec<Vec<usize>> {
    let (load, stop) = (&|it: usize| exchange(traffic[it].as_ref()), &AtomicBool::new(false));
    let suite = Suite::new(traffic.len(), load, stop).expect("nothing interrupts it");

    let kinds = suite.kinds(Kinds::Writes).into_iter().filter(|kind| kind.route.name == route);
    kinds.flat_map(|kind| kind.candidates).map(|it| it.members).collect()
}

#[test]
fn parallel_tests_are_told_apart_by_their_data() {
    let traffic = [
        r#"POST /users|{"email":"ann@x.org"} => 201|{} => users"#,
        r#"POST /users|{"email":"bob@x.org"} => 201|{} => users"#,
        r#"POST /login|{"email":"bob@x.org"} => 200|{"token":"bob1234token"}"#,
        r#"POST /login|{"email":"ann@x.org"} => 200|{"token":"ann1234token"}"#,
        r#"POST /carts|authorization: Bearer ann1234token| => 201|{"id":1} => carts"#,
        r#"POST /notes|authorization: Bearer bob1234token| => 201|{"id":2} => notes"#,
        r#"POST /carts|authorization: Bearer bob1234token| => 201|{"id":2} => carts"#,
        "POST /carts/1/items|authorization: Bearer ann1234token| => 201 => items",
        "POST /carts/2/items|authorization: Bearer bob1234token| => 201 => items",
        "POST /carts/2/pay|authorization: Bearer bob1234token| => 200 => orders",
        "GET /orders|authorization: Bearer ann1234token| => 200|[] => orders",
        "GET /orders|authorization: Bearer bob1234token| => 200|[{}] => orders",
    ];

    assert_eq!(candidates(&traffic, "POST /carts/*/pay")[0], [1, 2, 6, 8, 9, 11]);
}

#[test]
fn the_shortest_way_to_a_write_comes_first() {
    let traffic = [
        r#"POST /notes => 201|{"id":1} => notes"#,
        "PUT /notes/1 => 200 => notes",
        "POST /notes/1/pin => 200 => pins",
        "DELETE /notes/1 => 204 => notes",
        r#"POST /notes => 201|{"id":2} => notes"#,
        "DELETE /notes/2 => 204 => notes",
    ];

    let all = candidates(&traffic, "DELETE /notes/*");
    assert_eq!(all[0], [4, 5]);
    assert!(all.contains(&vec![0, 1, 2, 3]), "{all:?}");
}

#[test]
fn a_route_that_changes_other_tables_is_another_kind() {
    let traffic = ["POST /pay => 200 => orders", "POST /pay => 200 => orders => coupons"];

    let all = candidates(&traffic, "POST /pay");
    assert_eq!((&all[0], all.last()), (&vec![1], Some(&vec![0])));
}

#[test]
fn a_pair_that_is_accepted_is_another_kind_than_one_that_is_rejected() {
    let traffic = [
        r#"POST /login|{"password":"hunter22"} => 200|{"token":"ann1234token"}"#,
        r#"POST /rooms|authorization: Bearer ann1234token| => 201|{"id":1} => rooms"#,
        r#"POST /rooms|authorization: Bearer ann1234token| => 201|{"id":2} => rooms"#,
        r#"POST /rooms|authorization: Bearer ann1234token| => 201|{"id":3} => rooms"#,
        "POST /rooms/1/book|authorization: Bearer ann1234token| => 201 => bookings",
        "POST /rooms/2/book|authorization: Bearer ann1234token| => 201 => bookings",
        "POST /rooms/3/book|authorization: Bearer ann1234token| => 409 => bookings",
    ];
    let (load, stop) = (&|it: usize| exchange(traffic[it]), &AtomicBool::new(false));
    let suite = Suite::new(traffic.len(), load, stop).expect("nothing interrupts it");

    let name = "POST /rooms/*/book after POST /rooms/*/book";
    let pairs = suite.kinds(Kinds::Writes).into_iter().filter(|kind| kind.route.name == name);
    assert_eq!(Vec::from_iter(pairs.flat_map(|kind| kind.effects)), ["accepted", "status 409"]);
}

#[test]
fn two_objects_of_one_parent_make_a_pair_without_any_user() {
    let traffic = |parent: u8| {
        [
            r#"POST /shops => 201|{"id":1} => shops"#.to_owned(),
            r#"POST /shops => 201|{"id":2} => shops"#.to_owned(),
            r#"POST /shops/1/bills => 201|{"id":5} => bills"#.to_owned(),
            format!(r#"POST /shops/{parent}/bills => 201|{{"id":6}} => bills"#),
            "POST /bills/5/issue => 200 => bills".to_owned(),
            "POST /bills/6/issue => 200 => bills".to_owned(),
        ]
    };
    let name = "POST /bills/*/issue after POST /bills/*/issue";

    assert_eq!(candidates(&traffic(1), name)[0], [0, 2, 3, 4, 5]);
    assert!(candidates(&traffic(2), name).is_empty());
}

#[test]
fn a_cookie_that_every_response_renews_still_comes_from_the_login() {
    let traffic = [
        "GET /login => 200|set-cookie: s=value1111|",
        r#"POST /login|cookie: s=value1111|{"password":"hunter22"} => 302|set-cookie: s=value2222|"#,
        "POST /cart|cookie: s=value2222| => 302|set-cookie: s=value3333| => items",
        "POST /pay|cookie: s=value3333| => 422|set-cookie: s=value4444|",
        "POST /pay|cookie: s=value4444| => 302|set-cookie: s=value5555| => orders",
    ];

    // Only a replay can tell whether the payment needs the cart.
    assert_eq!(candidates(&traffic, "POST /pay"), [vec![0, 1, 4], vec![0, 1, 2, 4]]);
}

#[test]
fn an_id_from_a_list_needs_the_write_that_put_it_there() {
    let traffic = [
        r#"POST /notes|{"title":"Buy milk"} => 302 => notes"#,
        r#"POST /tags|{"name":"urgent"} => 302 => tags"#,
        "GET /notes => 200|<a href=/notes/7>Buy milk</a> => notes",
        "DELETE /notes/7 => 204 => notes",
    ];

    assert_eq!(candidates(&traffic, "DELETE /notes/*")[0], [0, 2, 3]);
}

#[test]
fn the_items_of_an_object_are_not_more_such_objects() {
    let traffic = |read: &str| {
        [
            r#"POST /orders => 201|{"id":1} => orders"#.to_owned(),
            format!("GET /orders => 200|{read} => orders"),
            r#"POST /orders => 201|{"id":2} => orders"#.to_owned(),
            "DELETE /orders/2 => 204 => orders".to_owned(),
        ]
    };
    let session = |read| candidates(&traffic(read), "DELETE /orders/*").swap_remove(0);

    assert_eq!(session(r#"{"id":1,"items":[{"id":2}]}"#), [2, 3]);
    assert!(session(r#"{"items":[{"id":2}]}"#).contains(&1));
}

#[test]
fn after_a_reset_the_same_id_is_another_row() {
    let traffic = [
        r#"POST /imports => 201|{"note":{"id":1}} => notes"#,
        "POST /reset => 204 => notes",
        r#"POST /notes => 201|{"id":1} => notes"#,
        "PUT /notes/1 => 200 => notes",
    ];

    assert_eq!(candidates(&traffic, "PUT /notes/*")[0], [2, 3]);
    assert!(candidates(&traffic, "POST /reset").is_empty());
}

#[test]
fn a_name_that_a_test_has_chosen_is_not_part_of_a_route() {
    let traffic = [
        r#"POST /teams|{"slug":"blue"} => 201 => teams"#,
        "POST /teams/blue/join => 200 => members",
        "POST /teams/mine/join => 200 => members",
    ];

    assert_eq!(candidates(&traffic, "POST /teams/*/join")[0], [0, 1]);
    assert_eq!(candidates(&traffic, "POST /teams/mine/join")[0], [2]);
}

#[test]
fn a_redirect_provides_its_slug_but_not_its_other_words() {
    let traffic = [
        r#"POST /posts|{"title":"Hello World"} => 302|location: /posts/hello-world| => posts"#,
        "POST /posts/hello-world/like => 200 => likes",
    ];

    assert_eq!(candidates(&traffic, "POST /posts/*/like")[0], [0, 1]);
}

#[test]
fn a_title_that_all_tests_use_ties_nothing_together() {
    let mut traffic = vec![r#"POST /notes|{"title":"Hello"} => 201 => notes"#; 5];
    traffic.push(r#"POST /tasks|{"title":"Hello"} => 201 => tasks"#);

    assert_eq!(candidates(&traffic, "POST /tasks")[0], [5]);
}

#[test]
fn a_write_that_is_sent_on_to_another_url_only_counts_there() {
    let traffic = ["POST /notes => 307|location: /v1/notes|", "POST /v1/notes => 201 => notes"];

    assert!(candidates(&traffic, "POST /notes").is_empty());
    assert_eq!(candidates(&traffic, "POST /v1/notes")[0], [1]);
}

#[test]
fn a_users_writes_to_the_same_table_share_a_session() {
    let traffic = [
        r#"POST /login|{"username":"admin","password":"hunter22"} => 200|{"token":"ann1234token"}"#,
        "POST /withdraw|authorization: Bearer ann1234token| => 200 => wallets",
        "POST /notes|authorization: Bearer ann1234token| => 200 => notes",
        "POST /admin/close|authorization: Bearer ann1234token| => 307|location: /| => wallets",
    ];

    assert_eq!(candidates(&traffic, "POST /admin/close")[0], [0, 1, 3]);
}

#[test]
fn a_token_needs_no_digit() {
    let traffic = [
        r#"POST /login => 200|{"token":"kqzwmxrtbvl"}"#,
        "POST /pay|authorization: Bearer kqzwmxrtbvl| => 200 => orders",
    ];

    assert_eq!(candidates(&traffic, "POST /pay")[0], [0, 1]);
}

#[test]
fn an_id_may_have_another_name_where_it_is_used() {
    let traffic = [
        r#"POST /signup => 201|{"id":4} => users"#,
        r#"POST /notes => 201|{"id":4} => notes"#,
        r#"POST /orders|{"seller_id":4} => 201 => orders => users"#,
        r#"POST /reviews|{"product_id":4} => 201 => products => users"#,
    ];

    assert_eq!(candidates(&traffic, "POST /orders")[0], [0, 2]);
    assert_eq!(candidates(&traffic, "POST /reviews")[0], [3]);
}

#[test]
fn a_rejected_write_directly_follows_its_cause() {
    let traffic = [
        r#"POST /orders => 201|{"id":1} => orders"#,
        "POST /orders/1/ship => 200 => orders",
        "POST /orders/1/ship => 409 => orders",
        r#"POST /reasons => 201|{"id":7} => reasons"#,
        r#"POST /orders/1/cancel|{"reason_id":7} => 409 => orders"#,
    ];

    let guard = "POST /orders/*/cancel after POST /orders/*/ship";
    assert_eq!(candidates(&traffic, guard)[0], [0, 3, 1, 4]);
    assert!(candidates(&traffic, "POST /orders/*/ship after POST /orders/*/ship").is_empty());
}

#[test]
fn a_short_test_of_bad_input_does_not_replace_that_of_a_rule() {
    let traffic = [
        r#"POST /wallets => 201|{"id":1} => wallets"#,
        r#"POST /wallets/1/pay|{"cents":5} => 200 => wallets"#,
        r#"POST /wallets/1/pay|{"cents":-5} => 400 => wallets"#,
        r#"POST /wallets => 201|{"id":2} => wallets"#,
        "POST /wallets/2/fill => 200 => wallets",
        r#"POST /wallets/2/pay|{"cents":70} => 200 => wallets"#,
        r#"POST /wallets/2/pay|{"cents":80} => 402 => wallets"#,
    ];

    let all = candidates(&traffic, "POST /wallets/*/pay after POST /wallets/*/pay");
    assert!(all.contains(&vec![0, 1, 2]) && all.contains(&vec![3, 4, 5, 6]), "{all:?}");
}

#[test]
fn a_users_two_objects_stay_together() {
    let user = "authorization: Bearer ann1234token";
    let traffic = [
        format!(r#"POST /drafts|{user}| => 201|{{"id":1}} => drafts"#),
        format!("POST /drafts/1/issue|{user}| => 200 => drafts"),
        format!(r#"POST /drafts|{user}| => 201|{{"id":2}} => drafts"#),
        format!("POST /drafts/2/issue|{user}| => 200 => drafts"),
    ];

    let pair = "POST /drafts/*/issue after POST /drafts/*/issue";
    assert_eq!(candidates(&traffic, pair)[0], [0, 2, 1, 3]);
}

#[test]
fn only_a_value_that_changes_each_time_is_a_new_id() {
    let traffic = [
        r#"POST /orders|{"key":"k-1","sku":"tea-5","amount":12345} => 200"#,
        r#"POST /orders|{"key":"k-2","sku":"tea-5","amount":54321} => 200"#,
    ];
    let (load, stop) = (&|it: usize| exchange(traffic[it]), &AtomicBool::new(false));

    assert_eq!(Suite::new(2, load, stop).unwrap().requests[0].new_ids, ["k-1"]);
}

#[test]
fn a_user_that_all_tests_share_does_not_make_a_session_long() {
    let admin = "authorization: Bearer admin1234token";
    let mut traffic = vec![r#"POST /login => 200|{"token":"admin1234token"}"#.to_owned()];
    for id in 1..=1_000 {
        traffic.push(format!(r#"POST /notes|{admin}| => 201|{{"id":{id}}} => notes"#));
        traffic.push(format!("PUT /notes/{id}|{admin}| => 200 => notes"));
    }
    traffic.push(format!("POST /notes/1000/share|{admin}| => 200 => shares"));

    assert_eq!(candidates(&traffic, "POST /notes/*/share")[0], [0, 1_999, 2_000, 2_001]);
}

#[test]
fn ten_thousand_requests_are_loaded_twice_and_reduced_to_short_sessions() {
    let visit = |n: usize| {
        let (email, token) = (format!(r#"{{"email":"u{n}@x.org"}}"#), format!("user{n:06}token"));
        [
            format!(r#"POST /users|{email} => 201|{{"token":"{token}"}} => users"#),
            format!(r#"POST /carts|authorization: Bearer {token}| => 201|{{"id":{n}}} => carts"#),
            format!("POST /carts/{n}/items|authorization: Bearer {token}| => 201 => items"),
            format!("POST /carts/{n}/pay|authorization: Bearer {token}| => 200 => orders"),
        ]
    };
    let traffic = Vec::from_iter((1..=2500).flat_map(visit));

    let loads = Cell::new(0);
    let load = &|position: usize| {
        loads.set(loads.get() + 1);
        exchange(&traffic[position])
    };
    let stop = &AtomicBool::new(false);
    let suite = Suite::new(traffic.len(), load, stop).expect("nothing interrupts it");
    let kinds = suite.kinds(Kinds::Writes);

    assert_eq!(loads.get(), 20_000);
    assert_eq!(kinds.len(), 4);
    let mut candidates = kinds.iter().flat_map(|kind| &kind.candidates);
    assert!(candidates.all(|candidate| candidate.members.len() <= 4));
}
