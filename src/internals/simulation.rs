//! Provides seeded ids and a simulated bucket, so that tests can run a whole server repeatably.

use crate::format::random;
use crate::io::sim::Prng;
pub use crate::server::remote::simulated::{
    SimulatedBucket, SimulatedOperator, SimulatedStandby, SimulatedTiering,
};

/// Makes the ids, salts and file names that this thread draws from now on a function of `seed`.
pub fn seed_ids(seed: u64) {
    let mut prng = Prng::new(seed);
    random::inject(move || u128::from(prng.draw()) << 64 | u128::from(prng.draw()));
}
