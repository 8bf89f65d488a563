//! The flush policies that are compared, each with its server flags and its names.

use std::str::FromStr;

use super::FlushArgs;
use crate::harness::workload::Load;
use crate::load::bucket::BucketSpec;
use crate::server::target::{Loss, REMOTE_ACKS, ServerSpec, flag_value};

/// The longest name that fits into the table.
const NAME_MAX: usize = 14;

#[derive(Clone, Debug, PartialEq)]
pub struct Policy {
    pub name: String,
    pub flags: String,
    /// How a built-in policy differs from the server's defaults.
    variant: Option<&'static str>,
    /// The policy is measured under this load, in place of the user's own.
    pub alternative: Option<Alternative>,
}

/// Another load that the user would accept, and the flags in which it differs.
#[derive(Clone, Debug, PartialEq)]
pub struct Alternative {
    pub flags: String,
    pub load: Load,
}

impl Policy {
    fn new(name: &str, flags: impl Into<String>) -> Self {
        Self { name: name.into(), flags: flags.into(), variant: None, alternative: None }
    }

    /// The policies that are compared unless the user names others. `--flush-method auto` takes the
    /// journal for several partitions, so only the other method gets a row of its own.
    pub fn built_in(partitions: u32) -> Vec<Self> {
        let direct = |name| Self {
            variant: Some("direct"),
            ..Self::new(name, format!("--flush {name} --io direct"))
        };
        let method = if partitions > 1 { "fdatasync" } else { "journal" };
        vec![
            Self::new("group", "--flush group"),
            direct("group"),
            Self {
                variant: Some(method),
                ..Self::new("group", format!("--flush group --flush-method {method}"))
            },
            Self::new("each", "--flush each"),
            direct("dsync"),
            Self::new("interval:10ms", "--flush interval:10ms"),
            Self::new("os", "--flush os"),
        ]
    }

    /// Acks that wait for the bucket.
    pub fn remote(bucket: &BucketSpec) -> Self {
        let flags =
            format!("--flush group --topic-default {REMOTE_ACKS} {}", bucket.server_flags());
        Self::new("remote.acks", flags)
    }

    /// The name of the server's flags: "group (direct)".
    pub fn server_label(&self) -> String {
        self.variant.map_or(self.name.clone(), |variant| format!("{} ({variant})", self.name))
    }

    /// The name in the table, in charts and in the trials: "group (direct) --linger 5ms".
    pub fn label(&self) -> String {
        let flags = self.alternative.as_ref().map_or("", |it| &it.flags);
        format!("{} {flags}", self.server_label()).trim_end().into()
    }

    pub fn load<'a>(&'a self, flags: &'a FlushArgs) -> &'a Load {
        self.alternative.as_ref().map_or(&flags.load, |it| &it.load)
    }

    /// The flags that tell its load from the others; empty for the user's own without a list.
    pub fn load_flags<'a>(&'a self, flags: &'a FlushArgs) -> &'a str {
        self.alternative.as_ref().map_or(&flags.own_flags, |it| &it.flags)
    }

    pub fn under(&self, alternative: &Alternative) -> Self {
        Self { alternative: Some(alternative.clone()), ..self.clone() }
    }

    pub fn rate(&self, flags: &FlushArgs) -> f64 {
        self.load(flags).rate.expect("each load of `flush` has a rate")
    }

    /// The value of `--flush`.
    pub fn setting(&self) -> &str {
        flag_value(&self.flags, "--flush").unwrap_or_default()
    }

    pub fn loss(&self) -> Loss {
        ServerSpec::with_flags(&self.flags).loss()
    }

    /// True if a server needs no flag for it.
    pub fn is_default(&self) -> bool {
        self.flags.replace('=', " ") == "--flush group"
    }
}

impl FromStr for Policy {
    type Err = String;

    /// Parses `NAME=FLAGS`. The flags are those of `ringlog serve`, and must include `--flush`.
    fn from_str(text: &str) -> Result<Self, String> {
        let (name, flags) =
            text.split_once('=').ok_or("give NAME=FLAGS, such as 'g=--flush os'")?;
        let is_name = |c: char| c.is_ascii_alphanumeric() || "-_.:".contains(c);
        if name.is_empty() || name.len() > NAME_MAX || !name.chars().all(is_name) {
            return Err(format!("'{name}': a name has 1 to {NAME_MAX} letters, digits or -_.:"));
        }
        if flag_value(flags, "--flush").is_none() {
            return Err(format!("{name}: its flags need a policy, such as --flush group"));
        }
        let flags = flags.split_whitespace().collect::<Vec<_>>().join(" ");
        Ok(Self::new(name, flags))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arm_names_its_policy() {
        let arm = |text: &str| text.parse::<Policy>();
        assert_eq!(arm("a=--flush os  --io direct").unwrap().flags, "--flush os --io direct");
        assert!(arm("no-flags").is_err() && arm("d=--io direct").is_err());
        assert!(arm("two words=--flush os").is_err());
        assert!(Policy::built_in(1).iter().all(|policy| !policy.setting().is_empty()));
    }

    #[test]
    fn what_a_power_cut_takes_is_said_with_its_bound() {
        let policies = ["group:50us", "interval:10ms", "bytes:1MiB", "records:100", "os"];
        let want = ["nothing", "the last 10ms", "the last 1MiB", "100 records", "no limit"];
        assert_eq!(policies.map(Loss::most_of), want.map(String::from));
    }
}
