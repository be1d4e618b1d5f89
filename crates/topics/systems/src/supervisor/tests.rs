//! Conduct that the judge must accept or refuse.

use splitbrain::task::{Draw, test};

use super::life::Action::{self, GiveUp, Start, Stop};
use super::life::{Incident, Life};
use super::{Pid, Reason, Restart, Spec, Strategy, Supervisor, Vm, judge, picture, task};

const RESTART: &[Action] = &[Stop(2), Start(1), Start(2)];

/// The second of three children crashes at 0s, and again at this time.
#[track_caller]
fn check(second: u64, done: &[Action], expected: Option<&str>) {
    let children = vec![Restart::Permanent; 3];
    let spec = Spec { strategy: Strategy::RestForOne, children, intensity: 1, period: 5 };
    let crash = |second| Incident { second, exits: vec![(1, Reason::Crash)], failing: Vec::new() };
    let life = Life { spec, incidents: vec![crash(0), crash(second)] };
    let done = [vec![Start(0), Start(1), Start(2)], RESTART.into(), done.into()];
    assert_eq!(judge::check(&life, &done).as_ref().map(|it| &*it.id), expected);
}

#[test]
fn each_mistake_has_its_finding() {
    check(6, RESTART, None);
    check(5, &[Stop(2), Stop(0), GiveUp], None);
    check(5, RESTART, Some("SUPERVISOR-INTENSITY"));
    check(6, &[Stop(2), Stop(0), GiveUp], Some("SUPERVISOR-INTENSITY"));
    check(6, &[], Some("SUPERVISOR-MISSED"));
    check(5, &[GiveUp], Some("SUPERVISOR-MISSED"));
    check(6, &[RESTART, &[Start(2)]].concat(), Some("SUPERVISOR-NEEDLESS"));
    check(6, &[Start(1), Stop(2), Start(2)], Some("SUPERVISOR-ORDER"));
}

#[test]
fn an_endless_loop_is_a_finding() {
    #[derive(Hash)]
    struct Endless;
    impl Supervisor for Endless {
        fn new(vm: &mut Vm, _: Spec) -> Self {
            loop {
                vm.start(0);
            }
        }
        fn on_exit(&mut self, _: &mut Vm, _: Pid, _: Reason) {}
    }
    assert_eq!(test(&task::<Endless>(), 0..1).unwrap_err().finding.id, "TASK-PANIC");
}

#[test]
fn pictures_fit_the_screen() {
    for life in (0..40).flat_map(|seed| [Draw::usual(seed), Draw::varied(seed)]).map(Life::draw) {
        assert!(picture::lines(&life, None, 80).len() <= 12);
        assert!(picture::lines(&life, Some(&[vec![GiveUp; 99]]), 80).len() <= 12);
    }
}
