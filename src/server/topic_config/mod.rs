//! The settings of topics: their names, bounds and defaults, and the value that is in force for
//! each of them. The topics' own settings are stored in the topic file (`topics`).

mod checks;
mod layers;
mod notices;
mod table;
mod value;

pub use layers::{Defaults, Resolved, Row, canonical, known_name};
pub use table::{broker_name, kind_of, with_effect};
pub use value::Kind;
