//! Compares every fast algorithm with the definition of its problem, on random histories.

use splitbrain_core::Rng;
use splitbrain_histories::fuzz::models;

#[test]
fn every_algorithm_agrees_with_its_definition() {
    for model in models("") {
        let tally = (model.run)(&mut Rng::new(7), 3_000).unwrap_or_else(|wrong| panic!("{wrong}"));
        let share = tally.invalid * 100 / tally.histories;
        assert!((3..90).contains(&share), "{}: {share} % are invalid", model.name);
    }
}

/// A history that is valid under one model is valid under every weaker one.
#[test]
fn consistency_models_agree_with_one_another() {
    for model in models("lattice") {
        (model.run)(&mut Rng::new(16), 50_000).unwrap_or_else(|wrong| panic!("{wrong}"));
    }
}
