//! Topic settings: names, bounds, defaults, and the effective value of each. The overrides of a
//! topic are stored in the topic file.

mod checks;
mod layers;
mod notices;
mod table;
mod value;

pub use layers::{Defaults, Resolved, Row, canonical, known_name};
pub use table::{broker_name, kind_of, with_effect};
pub use value::Kind;
