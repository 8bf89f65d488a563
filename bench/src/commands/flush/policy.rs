//! The flush policies that are compared, each with its server flags and its names.

use std::str::FromStr;

use crate::load::bucket::BucketSpec;
use crate::server::target::{Loss, REMOTE_ACKS, ServerSpec, flag_value};

/// The longest name that fits into the table.
const NAME_MAX: usize = 14;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    pub name: String,
    pub flags: String,
    /// The flush method, for built-in policies that share their name.
    method: Option<Method>,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
struct Method {
    name: &'static str,
    /// Whether `--flush-method auto` uses this method for the load, on ext4 and XFS.
    is_default: bool,
}

impl Policy {
    /// The policies that are compared unless the user names others.
    pub fn built_in(partitions: u32) -> Vec<Self> {
        let plain =
            |name: &str, flags: &str| Self { name: name.into(), flags: flags.into(), method: None };
        let group = |name, is_default| Self {
            method: Some(Method { name, is_default }),
            ..plain("group", &format!("--flush group --flush-method {name}"))
        };
        vec![
            group("journal", partitions > 1),
            group("fdatasync", partitions == 1),
            plain("each", "--flush each"),
            plain("dsync", "--flush dsync --io direct"),
            plain("interval:10ms", "--flush interval:10ms"),
            plain("os", "--flush os"),
        ]
    }

    /// Acks that wait for the bucket.
    pub fn remote(bucket: &BucketSpec) -> Self {
        let flags =
            format!("--flush group --topic-default {REMOTE_ACKS} {}", bucket.server_flags());
        Self { name: "remote.acks".into(), flags, method: None }
    }

    /// The name in the table and in charts: "group (journal)".
    pub fn label(&self) -> String {
        match self.method {
            Some(method) => format!("{} ({})", self.name, method.name),
            None => self.name.clone(),
        }
    }

    /// The name of its trials in JSON. Scripts look for `group`, which is the default method.
    pub fn row_name(&self) -> String {
        if self.method.is_some_and(|it| it.is_default) { self.name.clone() } else { self.label() }
    }

    /// The flush method that the name alone does not tell.
    pub fn method(&self) -> Option<&'static str> {
        self.method.map(|method| method.name)
    }

    /// The value of `--flush`.
    pub fn setting(&self) -> &str {
        flag_value(&self.flags, "--flush").unwrap_or_default()
    }

    pub fn loss(&self) -> Loss {
        ServerSpec::with_flags(&self.flags).loss()
    }

    pub fn is_default(&self) -> bool {
        self.setting() == "group"
            && self.loss() == Loss::None
            && self.method.is_none_or(|method| method.is_default)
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
        Ok(Self { name: name.to_string(), flags, method: None })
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
    fn the_row_named_group_has_the_default_flush_method() {
        let names = |partitions| {
            let policies = Policy::built_in(partitions);
            [policies[0].row_name(), policies[1].row_name()]
        };
        assert_eq!(names(1), ["group (journal)", "group"]);
        assert_eq!(names(200), ["group", "group (fdatasync)"]);
    }

    #[test]
    fn what_a_power_cut_takes_is_said_with_its_bound() {
        let policies = ["group:50us", "interval:10ms", "bytes:1MiB", "records:100", "os"];
        let want = ["nothing", "the last 10ms", "the last 1MiB", "100 records", "no limit"];
        assert_eq!(policies.map(Loss::most_of), want.map(String::from));
    }
}
