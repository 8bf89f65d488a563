//! Worn, dead and replaced drives under a simulated server that has used all features.
//!
//! | File          | Job                                                                  |
//! |---------------|----------------------------------------------------------------------|
//! | `site.rs`     | fills two directories and a bucket, and runs servers on their copies |
//! | `contents.rs` | reads all that clients can see, and compares it                      |
//! | `sweep.rs`    | makes each file unreadable in turn                                   |
//! | `flips.rs`    | flips a bit in each field, and deletes and shortens segments         |
//! | `repairs.rs`  | repairs each batch in turn, and cuts a repair at each step           |
//! | `moves.rs`    | moves partitions and removes directories, with a cut at each step    |

mod contents;
mod flips;
mod moves;
mod repairs;
mod site;
mod sweep;
