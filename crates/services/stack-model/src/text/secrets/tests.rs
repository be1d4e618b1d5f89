//! The shapes in which secrets appear, and similar text that must stay readable.

use splitbrain_core::Rng;

use super::Secrets;

/// One per line. `§` stands for the secret.
const SHAPES: &str = r#"user%5Bpassword%5D=§&n=1
user[password][first]=§&n=1
user=ann&pass=§
pass%77ord=§
json=%7B%22password%22%3A%22§%22%7D
--b Content-Disposition: form-data; name="user[password]" § --b--
form-data; name=password Content-Type: text/plain; charset=utf-8 § --b
b'form-data; name="password"\r\n\r\n§\r\n--b'
<QueryDict: {'password': ['§']}>
{b'password': b'§'}
{"user"=>{"password"=>"§"}}
Login { password: Some("§") }
User(password=§, name=ann)
Host=db;Password=§;Port=1
[password] => §
{"name":"password","value":"§"}
<password>§</password>
run --db-password § --fast
X-Secret-Key: §
Authorization: Token §
ALTER ROLE ann PASSWORD '§';
insert into u (a, "password", "c") values (f(1, ','), '§', 2), (3, '§', 4)
Key (name, password)=(ann, §) already exists.
redis://:§@cache"#;

fn check(text: &str, expected: &str) {
    assert_eq!(redacted(&mut Secrets::default(), text), expected);
}

fn redacted(secrets: &mut Secrets, text: &str) -> String {
    let mut text = text.to_owned();
    secrets.learn(&text);
    secrets.hide(&mut text);
    text
}

#[test]
fn each_shape_is_redacted_and_learned() {
    for shape in SHAPES.lines() {
        let secrets = &mut Secrets::default();
        assert_eq!(redacted(secrets, &shape.replace('§', "plüm-77")), shape.replace('§', "***"));
        assert_eq!(redacted(secrets, "got plüm-77, plüm…"), "got ***, ***…", "{shape}");
    }
}

#[test]
fn each_shape_is_redacted_when_truncated() {
    for shape in SHAPES.lines() {
        let text = format!("{}plum…", shape.split('§').next().unwrap());
        assert!(!redacted(&mut Secrets::default(), &text).contains("plum"), "{shape}");
    }
}

#[test]
fn a_secret_is_recognized_after_decoding() {
    check("password=a%26b+c%21 is a&b c!", "password=*** is ***");
    check(r#"{"pwd":"a\"bc"} is a"bc"#, r#"{"pwd":"***"} is ***"#);
    check("password=a,b)c d", "password=*** d");
    check("('password', 'email') email", "('password', '***') email");
}

#[test]
fn other_text_is_unchanged() {
    for text in [
        "password authentication failed for user \"ann\"",
        "--- PASS: TestLogin bypass=true 100%",
        "select \"password\", \"email\" from users",
        "set password = excluded.password",
        "GET token-bucket:ann",
    ] {
        check(text, text);
    }
}

#[test]
fn spliced_shapes_never_panic() {
    let (rng, chars) = (&mut Rng::new(0), Vec::from_iter(SHAPES.chars()));
    let pieces = Vec::from_iter([1, 3, 14, 30].into_iter().flat_map(|it| chars.windows(it)));
    let secrets = &mut Secrets::default();
    for _ in 0..5_000 {
        redacted(secrets, &String::from_iter((0..5).flat_map(|_| *rng.pick(&pieces))));
    }
}

#[test]
fn secrets_are_redacted_in_place_and_everywhere_else() {
    check(r#"{"Password": "a \"b\" c","n":1}"#, r#"{"Password": "***","n":1}"#);
    check("GET /x?api_key=abcd&n=1 and abcd again", "GET /x?api_key=***&n=1 and *** again");
    check("cannot reach postgres://ann:p@ss@db/x", "cannot reach postgres://ann:***@db/x");
    check("DB_PASS=x1 Authorization: Bearer abc", "DB_PASS=*** Authorization: Bearer ***");
    check(r#"body "{\"secret\":\"hunter2\"}""#, r#"body "{\"secret\":\"***\"}""#);
    check("{'password': 'cut off", "{'password': '***");
    check("password=1234 token=17 passed: 3", "password=*** token=17 passed: 3");
    check("set token = token + 1 returning token", "set token = token + 1 returning token");
    check("password=password token='token'", "***=*** ***='***'");
    check("http://10.0.0.1:8080/a", "http://10.0.0.1:8080/a");
}

#[test]
fn only_the_name_of_a_secret_makes_a_field_secret() {
    use super::Secrecy::{All, None, Texts};
    for (name, expected) in [
        ("password_hash", All),
        ("password_changed_at", None),
        ("DB_PASS", All),
        ("user[senha]", All),
        ("pin:7", None),
        ("bypass", None),
        ("apiKey", Texts),
        ("idempotency_key", None),
        ("unlock_token", Texts),
        ("lock_token", None),
    ] {
        assert_eq!(super::field_secrecy(name), expected, "{name}");
    }
}

#[test]
fn short_secrets_and_keywords_are_not_redacted_elsewhere() {
    check("pwd=abc abc", "pwd=*** abc");
    check("pwd=abcd abcd", "pwd=*** ***");
    check("pwd=null null", "pwd=*** null");
}

#[test]
fn a_declared_secret_is_hidden_in_every_encoding() {
    let mut secrets = Secrets::default();
    secrets.declare("Tü'l\"ip &+/7");
    for spelling in [
        "T%C3%BC%27l%22ip+%26%2B%2F7",
        "T%c3%bc'l%22ip%20%26%2b/7",
        "T%FC%27l%22ip+%26%2B%2F7",
        "T%25C3%25BC%2527l%2522ip%2B%2526%252B%252F7",
        r#"T\u00fc'l\"ip \u0026+\/7"#,
        r#"T%5Cu00fc%27l%5C%22ip+%26%2B%2F7"#,
        "T&#252;&#x27;l&quot;ip &amp;+/7",
        "Tü''l\"ip\n    &+/7",
        "54c3bc276c22697020262b2f37",
    ] {
        let mut text = format!("a {spelling} b");
        secrets.hide(&mut text);
        assert_eq!(text, "a *** b", "{spelling}");
    }
    for (text, expected) in
        [("x=T%C3%BC%27l%2…", "x=***…"), ("YW5uOlTDvCdsImlwICYrLzc=", "YW5uOl***c=")]
    {
        let mut text = text.to_owned();
        secrets.hide(&mut text);
        assert_eq!(text, expected);
    }
}

#[test]
fn a_run_hides_every_name_that_the_classifier_knows() {
    let mut name = String::from("cvc=123&user%5Bsenha%5D=abc {\"pin\":4321} GET pin:7 pin = $1");
    Secrets::default().hide_in_call_name(&mut name);
    assert_eq!(name, "cvc=***&user%5Bsenha%5D=*** {\"pin\":***} GET pin:7 pin = $1");
    check("senha=Tulip-77 is Tulip-77", "senha=*** is ***");
}
