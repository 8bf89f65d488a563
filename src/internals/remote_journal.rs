//! The parsers of the remote journal, and the step from one state of a bucket to the next.

use crate::format::remote::{BucketState, Document, Tick};

fn parse_body<D: Document>(body: &[u8]) -> Option<D> {
    serde_json::from_slice(body).ok().filter(|value: &D| value.validate().is_ok())
}

/// Takes the bodies of roots and ticks, and returns the number of ticks that could be applied.
///
/// # Panics
/// Panics if a refused tick changes the state, or an applied one leaves a root that cannot be read.
pub fn replay<'a>(bodies: impl Iterator<Item = &'a [u8]>) -> usize {
    let (mut state, mut applied) = (BucketState::default(), 0);
    for body in bodies {
        let before = parse_body(body).unwrap_or(state);
        state = before.clone();
        if parse_body::<Tick>(body).is_some_and(|tick| state.apply(&tick).is_ok()) {
            assert_eq!(BucketState::parse(&state.render()).as_ref(), Ok(&state));
            applied += 1;
        } else {
            assert_eq!(state, before);
        }
        assert!(state.journal.needed_ticks().iter().all(|it| it.end <= state.journal.next));
    }
    applied
}
