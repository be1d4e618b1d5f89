//! Tracebacks as runtimes write them, between the lines of a log.

use super::*;

fn found(text: &str) -> Option<Traceback> {
    let mut first = FirstTraceback::default();
    format!("{}{text}\nn1: got a read\nready", "log\n".repeat(30))
        .lines()
        .for_each(|it| first.hear(it));
    first.get("n1")
}

#[track_caller]
fn check(text: &str, error: &str, place: &str) {
    let traceback = found(text).unwrap();
    assert_eq!((&*traceback.error, traceback.place.as_deref()), (error, Some(place)));
    assert!(!traceback.text.iter().any(|line| line == "log" || line == "ready"), "{traceback:?}");
}

#[test]
fn python() {
    let frames = "Traceback (most recent call last):\n  File \"/srv/my app/node.py\", line 7, in pump\n    \
                  json.loads(text)\n  File \"/usr/lib/python3.11/json/decoder.py\", line 355, in raw\n    \
                  raise";
    let place = "node.py, line 7, in pump";
    check(&format!("Exception in thread T:\n{frames}\nKeyError: 'x'"), "KeyError: 'x'", place);
    check(&format!("n1 {frames}\nqueue.Empty"), "queue.Empty", place);
    check(&format!("{frames}\nReceived: 7\nsent it\nOSError: full"), "OSError: full", place);
    check(&format!("{frames}\nStale: term 3\n{frames}\nOSError: later"), "Stale: term 3", place);
    let group = "  + Exception Group Traceback (most recent call last):\n  |   File \"a.py\", line 9, in \
                 main\n  | ExceptionGroup: unhandled (1 sub-exception)\n  +-+---- 1 ----\n    | Traceback \
                 (most recent call last):\n    |   File \"a.py\", line 3, in tick\n    | KeyError: 1";
    check(group, "KeyError: 1", "a.py, line 3, in tick");
    assert_eq!(found(&format!("{frames}\nKeyError: 'x'")).unwrap().line, 31);
}

#[test]
fn javascript_and_java() {
    let javascript = "TypeError: peers is not iterable\nsee above\n    at JSON.parse (<anonymous>)\n    \
                      at Timeout.pump [as _onTimeout] (/srv/node.js:4:9)\n    at listOnTimeout \
                      (node:internal/timers:581:17)";
    let place = "Timeout.pump [as _onTimeout] (node.js:4:9)";
    check(javascript, "TypeError: peers is not iterable", place);
    let java = "Exception in thread \"pump\" java.lang.RuntimeException: wrapped\n\tat \
                a.Main.run(Main.java:3)\nCaused by: java.util.NoSuchElementException\n\tat \
                java.base/java.util.ArrayList.first(ArrayList.java:9)\n\tat a.Main.take(Main.java:8)\n\t\
                ... 1 more";
    check(java, "java.util.NoSuchElementException", "a.Main.take(Main.java:8)");
}

#[test]
fn go() {
    let recovered = "2031/01/02 03:04:05 recovered: nil map\ngoroutine 6 [running]:\n\
                     runtime/debug.Stack()\n\t/usr/go/src/runtime/debug/stack.go:24 +0x65\n\
                     main.pump.func1()\n\t/srv/main.go:12 +0x3a\npanic({0x4a, 0x4d})\n\t\
                     /usr/go/src/runtime/panic.go:884 +0x212\nmain.pump()\n\t/srv/main.go:16 +0x45";
    check(recovered, "2031/01/02 03:04:05 recovered: nil map", "main.go:16");
    let child =
        "panic: no leader\n[signal SIGSEGV]\n\ngoroutine 1 [running]:\nmain.main()\n\t/a/b.go:8";
    check(child, "panic: no leader", "b.go:8");
}

#[test]
fn ruby() {
    let thread = "#<Thread:0x00007f /srv/node.rb:3 run> terminated with exception \
                  (report_on_exception is true):\n/srv/node.rb:4:in `fetch': key not found: \"a/b\" (KeyError)";
    check(thread, "key not found: \"a/b\" (KeyError)", "node.rb:4:in `fetch'");
    let logged =
        "no quorum\n/usr/lib/ruby/3.4.0/timeout.rb:9:in 'Timeout.timeout'\nnode.rb:5:in 'Raft#ask'";
    check(logged, "no quorum", "node.rb:5:in 'Raft#ask'");
}

#[test]
fn rust() {
    let thread =
        "\nthread '<unnamed>' (4711) panicked at src/main.rs:3:5:\nno such key\nnote: run with";
    check(thread, "no such key", "main.rs:3:5");
}

#[test]
fn a_log_is_no_traceback() {
    for log in [
        "Error: no leader\n  at 12:30:05\n  from n2: vote (term 3)",
        "elected\n    at term 3 (index: 7)\n  at 127.0.0.1:7000\n  at 2031-01-02T03:04:05.678Z",
        "goroutine 7 starts\nthread 'pump' starts\nno Traceback so far",
    ] {
        assert_eq!(found(log), None, "{log}");
    }
}

#[test]
fn a_traceback_is_short_and_harmless() {
    let frames = "  File \"a.py\", line 1, in f\n".repeat(300);
    let text = format!(
        "Traceback (most recent call last):\n{frames}\x1b[1;35mOSError\x1b[0m: \x1b[2J\x07"
    );
    let traceback = found(&text).unwrap();
    assert_eq!(traceback.error, "OSError: \\u{1b}[2J\\u{7}");
    assert_eq!((traceback.text.len(), traceback.text.last()), (TEXT_LINES, Some(&traceback.error)));
}

#[test]
fn a_traceback_may_be_cut_off_anywhere() {
    for anchor in [
        "Traceback (most recent call last):",
        "thread 'a' panicked at a.rs:1:1:",
        "goroutine 1 [running]:",
        "a.rb:1:in `f'",
        "\tat a.B.c(B.java:1)",
    ] {
        let mut first = FirstTraceback::default();
        first.hear(anchor);
        first.restart();
        first.hear("KeyError: of the next process");
        assert_eq!(first.get("n1").unwrap().text.len(), 1, "{anchor}");
    }
}
