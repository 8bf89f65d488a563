//! Topic settings: names, bounds, defaults, and the effective value of each. The overrides of a
//! topic are stored in the topic file.

mod checks;
mod effective;
mod layers;
mod notices;
#[cfg(test)]
mod reference;
mod table;
mod value;

pub(super) use layers::{
    EffectiveSettings, SettingRow, TopicDefaults, canonical, known_name, stored_override,
};
pub(super) use table::{INTERNAL_TOPIC_SETTINGS, broker_name, kind_of, with_effect};
pub(super) use value::SettingKind;
