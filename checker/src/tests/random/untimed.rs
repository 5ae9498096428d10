//! Explanations of histories without timestamps must mention neither times nor durations.

use super::generate::{random, show};
use super::spec::Spec;
use super::{histories, history_of, rng_of, seed};
use crate::Settings;
use crate::consistency::{Bound, Guarantee};

/// Compares the violations of random histories with and without their times.
pub fn have_no_durations(spec: &dyn Spec) {
    let settings = Settings {
        strict_fail: spec.strict_fail(),
        ..Settings::default()
    };
    for number in 0..histories() / 20 {
        let mut events = random(spec, &mut rng_of(seed(), number));
        let timed = spec.model().check(&history_of(spec, &events), &settings).unwrap();
        events.iter_mut().for_each(|event| event.time = 0);
        let untimed = spec.model().check(&history_of(spec, &events), &settings).unwrap();
        assert_eq!(timed.verdict, untimed.verdict, "{}", show(&events));
        for (timed, untimed) in timed.violations.iter().zip(&untimed.violations) {
            let text = format!("{untimed:?}");
            for invented in [" ms", "0 s", "Age("] {
                assert!(
                    !text.contains(invented),
                    "seed {}, history {number}: {text}",
                    seed()
                );
            }
            if untimed.still.promises.contains(&Guarantee::Versions(Bound::None)) {
                let is_bounded = |it: &Guarantee| matches!(it, Guarantee::Versions(Bound::AtMost(_)));
                assert!(!timed.still.promises.iter().any(is_bounded), "{}", show(&events));
            }
        }
    }
}
