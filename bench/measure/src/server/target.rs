//! The flags that select and configure a server under test, and the loss that they allow.

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};

use super::security::SecuritySpec;

pub const REMOTE_ACKS: &str = "remote.acks=true";

// No doc comment: clap would show it as the help text of every command that takes these flags.
#[derive(Args, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ServerSpec {
    /// Flags for the ringlog server that is started, as for `ringlog serve`
    #[arg(long, value_name = "FLAGS", default_value = "", allow_hyphen_values = true)]
    pub flags: String,
    /// Measure a ringlog server that is already running, here or on another machine
    #[arg(long, value_name = "HOST:PORT", conflicts_with_all = ["flags", "kafka"])]
    pub server: Option<String>,
    /// Measure a Kafka broker that is already running
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "flags")]
    pub kafka: Option<String>,
    /// Measure a simple server on tokio-uring: write, group commit, ack
    #[arg(long, conflicts_with_all = ["flags", "server", "kafka"])]
    #[serde(default)]
    pub tokio_uring: bool,
    /// Start this build of `ringlog` instead of the server that comes with the benchmark
    #[arg(long, value_name = "FILE", conflicts_with_all = ["server", "kafka", "tokio_uring"])]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binary: Option<PathBuf>,
    /// Settings for the topic that the benchmark creates, such as "flush.policy=group"
    #[arg(long, value_name = "NAME=VALUE", value_delimiter = ',', value_parser = parse_setting)]
    #[serde(default)]
    pub topic_config: Vec<String>,
    /// ID of the process whose CPU time counts as the server's [default: the one on this machine
    /// that listens at the server's address]
    #[arg(long, env = "RINGLOG_BENCH_PID", hide_env_values = true)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pid: Option<u32>,
    #[command(flatten)]
    #[serde(flatten)]
    pub security: SecuritySpec,
}

fn parse_setting(text: &str) -> Result<String, String> {
    match text.split_once('=') {
        Some((name, _)) if !name.is_empty() => Ok(text.to_string()),
        _ => Err(format!("'{text}' does not have the form NAME=VALUE")),
    }
}

/// A server's flags, with the values of `--data-dir` apart. The server never gets those: it gets a
/// temporary directory below each, so that no records are left behind.
#[derive(Default)]
pub struct SplitFlags<'a> {
    pub data_dirs: Vec<&'a Path>,
    pub others: Vec<&'a str>,
}

impl<'a> SplitFlags<'a> {
    pub fn of(flags: &'a str) -> Self {
        let (mut split, mut words) = (Self::default(), flags.split_whitespace().peekable());
        while let Some(word) = words.next() {
            let list = match word {
                "--data-dir" => words.next_if(|value| !value.starts_with('-')),
                _ => word.strip_prefix("--data-dir="),
            };
            match list {
                Some(list) => {
                    let dirs = list.split(',').filter(|dir| !dir.is_empty());
                    split.data_dirs.extend(dirs.map(Path::new));
                }
                None => split.others.push(word),
            }
        }
        split
    }
}

/// The value of flag `name` in server flags, written as `--name value` or `--name=value`.
pub fn flag_value<'a>(flags: &'a str, name: &str) -> Option<&'a str> {
    let words: Vec<&str> = flags.split_whitespace().collect();
    words.iter().enumerate().find_map(|(at, word)| match word.strip_prefix(name)? {
        "" => words.get(at + 1).copied(),
        rest => rest.strip_prefix('='),
    })
}

impl ServerSpec {
    pub fn with_flags(flags: impl Into<String>) -> Self {
        Self { flags: flags.into(), ..Self::default() }
    }

    /// True if the run starts the server, false if it runs already.
    pub fn is_managed(&self) -> bool {
        self.running_address().is_none()
    }

    pub fn running_address(&self) -> Option<&str> {
        self.server.as_deref().or(self.kafka.as_deref())
    }

    /// The flags for TLS and the login, and for a running server also their variables.
    pub(super) fn effective_security(&self) -> SecuritySpec {
        if self.is_managed() { self.security.clone() } else { self.security.or_environment() }
    }

    pub fn is_direct(&self) -> bool {
        flag_value(&self.flags, "--io") == Some("direct")
    }

    /// Returns false if the server is told to send records from the drive unchecked.
    pub fn checks_reads(&self) -> bool {
        flag_value(&self.flags, "--check-reads") != Some("off")
    }

    pub fn describe(&self) -> String {
        let settings = self.topic_config.join(" ");
        let server = match (&self.server, &self.kafka, &self.binary) {
            _ if self.tokio_uring => "tokio-uring: write, fdatasync for all that wait".to_string(),
            (Some(at), ..) => format!("ringlog at {at} {settings}").trim_end().to_string(),
            (_, Some(at), _) => format!("Kafka at {at}, acks=all {settings}"),
            (.., Some(binary)) => format!("{} {}", binary.display(), self.flags),
            _ => self.flags.clone(),
        };
        server + &self.effective_security().suffix()
    }

    /// The server's flags without the flush policy. That is set for each topic instead, so that
    /// policies can be compared on one running server.
    pub(super) fn server_flags(&self) -> String {
        let mut words = self.flags.split_whitespace();
        let mut kept = Vec::new();
        while let Some(word) = words.next() {
            match word.strip_prefix("--flush") {
                Some("") => drop(words.next()),
                Some(rest) if rest.starts_with('=') => {}
                _ => kept.push(word),
            }
        }
        kept.join(" ")
    }

    /// The settings that concern the whole server. Targets that agree in them share a server.
    pub fn server(&self) -> Self {
        Self { flags: self.server_flags(), topic_config: Vec::new(), ..self.clone() }
    }

    pub(super) fn topic_settings(&self) -> Vec<(String, String)> {
        let policy = flag_value(&self.flags, "--flush");
        let policy = policy.map(|policy| ("flush.policy".to_string(), policy.to_string()));
        let given = self.topic_config.iter().filter_map(|one| one.split_once('='));
        policy.into_iter().chain(given.map(|(name, value)| (name.into(), value.into()))).collect()
    }

    /// The value of a setting in `--topic-config`.
    pub fn setting(&self, name: &str) -> Option<&str> {
        self.topic_config.iter().find_map(|one| one.strip_prefix(name)?.strip_prefix('='))
    }

    pub fn is_compacted(&self) -> bool {
        self.setting("cleanup.policy").is_some_and(|policy| policy.contains("compact"))
    }

    /// Returns true if each append is known to be flushed without a deliberate wait.
    pub fn flushes_at_once(&self) -> bool {
        let waits = self.policy().is_some_and(|policy| policy.starts_with("group:"));
        self.is_managed() && self.loss() == Loss::None && !waits
    }

    /// The topic's flush policy, or else the server's.
    fn policy(&self) -> Option<&str> {
        self.setting("flush.policy").or_else(|| flag_value(&self.flags, "--flush"))
    }

    pub fn loss(&self) -> Loss {
        match (&self.kafka, self.setting("flush.messages"), self.setting("flush.policy")) {
            (Some(_), Some("1"), _) | (Some(_), _, Some("group")) => Loss::None,
            (Some(_), ..) => Loss::Unbounded,
            _ if self.flags.contains(REMOTE_ACKS)
                || self.setting("remote.acks") == Some("true") =>
            {
                Loss::Remote
            }
            (None, ..) => self.policy().map_or(Loss::None, Loss::of_policy),
        }
    }
}

/// The acked records that a power cut may lose, ordered from the safest value.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Loss {
    /// No acked record, even if the machine is lost; it needs --remote
    Remote,
    /// No acked record
    None,
    /// At most as much as the flush policy names
    Bounded,
    /// Everything that the kernel had not written back yet
    Unbounded,
}

impl Loss {
    /// The loss under a flush policy, which is written as for `--flush` and `flush.policy`.
    pub fn of_policy(policy: &str) -> Self {
        match policy.split(':').next().unwrap_or_default() {
            "os" => Self::Unbounded,
            "interval" | "bytes" | "records" => Self::Bounded,
            _ => Self::None,
        }
    }

    /// Describes the most that a power cut can lose under a policy.
    pub fn most_of(policy: &str) -> String {
        match (Self::of_policy(policy), policy.split_once(':')) {
            (Self::Remote | Self::None, _) => "nothing".to_string(),
            (Self::Bounded, Some(("interval", time))) => format!("the last {time}"),
            (Self::Bounded, Some(("records", count))) => format!("{count} records"),
            (Self::Bounded, Some((_, size))) => format!("the last {size}"),
            (Self::Bounded, None) => "a bounded part".to_string(),
            (Self::Unbounded, _) => "no limit".to_string(),
        }
    }

    pub fn words(self) -> &'static str {
        match self {
            Self::Remote => "the loss of the machine takes nothing",
            Self::None => "a power cut takes nothing",
            Self::Bounded => "a power cut takes a bounded part",
            Self::Unbounded => "a power cut takes what was not written back",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flush_policy_is_the_topics_and_the_rest_the_servers() {
        let target = |flags: &str| ServerSpec::with_flags(flags);
        let one = target("--io direct --flush group:50us --flush-method auto");
        assert_eq!(one.server_flags(), "--io direct --flush-method auto");
        assert_eq!(one.topic_settings(), [("flush.policy".to_string(), "group:50us".to_string())]);
        assert_eq!(target("--flush=os").server_flags(), "");
        assert_eq!(target("--io direct").topic_settings(), []);
        assert!(one.is_direct() && !target("--io=buffered").is_direct());
    }
}
