//! Topic settings: names, bounds, defaults, and the effective value of each. The overrides of a
//! topic are stored in the topic file.

mod checks;
mod effective;
mod inheritance;
mod layers;
mod notices;
#[cfg(test)]
mod reference;
pub(crate) mod remembered;
mod table;
mod value;

pub(super) use inheritance::{
    Inheritance, carry_over, is_opted_out, kept_defaults, on_set, state_retention,
};
pub(super) use layers::{EffectiveSettings, SettingRow, TopicDefaults, canonical, known_name};
pub(super) use table::{INTERNAL_TOPIC_SETTINGS, broker_name, kind_of, with_effect};
pub(super) use value::SettingKind;
