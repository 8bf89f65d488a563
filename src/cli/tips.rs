//! The tips that an error gives for a flag of Kafka's tools, kcat or rpk: they name ringlog's own
//! way to do the same. If several tips match a command line, the first one is shown.

use super::usage::Tip;

const fn tip(command: &'static str, arguments: &'static str, text: &'static str) -> Tip {
    Tip { command, arguments, text }
}

const TOPIC_FLAGS: &str = "--topic -t";
const TOPIC: &str = "the topic is an argument without a flag: see the usage below";
const ONE_COPY: &str = "ringlog keeps one copy, so leave this out. For a second one in a bucket, \
                        see --remote in 'ringlog serve --help'";

pub(super) const TIPS: &[Tip] = &[
    tip("serve", "--bootstrap-server --server --port", "the server's address is '--listen'"),
    tip("serve", "--override", "each setting has a flag of its own: see 'ringlog serve --help'"),
    tip(
        "",
        "--command-config --consumer.config --producer.config",
        "the settings for a connection are flags, such as '--user' and '--tls-ca'",
    ),
    tip(
        "",
        "--bootstrap-server --broker-list --brokers -b",
        "a command takes '--server HOST:PORT', with the native port (7440) and not Kafka's",
    ),
    tip(
        "consume",
        "--from-beginning",
        "leave it out: consume starts at the earliest record, or at the offsets of its --group",
    ),
    tip(
        "consume",
        "-e --exit --timeout-ms",
        "leave it out: consume stops at the end unless it has --follow",
    ),
    tip("consume", "--max-messages --num", "use '--count N'"),
    tip("consume", "--isolation-level", "use '--isolation LEVEL'"),
    tip("consume", "--property --formatter", "use '--key-separator', '--format' or '--json'"),
    tip("consume", "-J", "use '--json'"),
    tip("consume", TOPIC_FLAGS, TOPIC),
    tip("produce", "--property", "for keys use '--key-separator', for headers '--header'"),
    tip("produce", "--request-required-acks", "use '--acks LEVEL'"),
    tip("produce", TOPIC_FLAGS, TOPIC),
    tip("offsets", TOPIC_FLAGS, TOPIC),
    tip("topic", "--replication-factor --replicas --replica-assignment -r", ONE_COPY),
    tip(
        "topic",
        "--create --list --describe --alter --delete",
        "the action is a word without dashes, as in 'ringlog topic create NAME'",
    ),
    tip("topic", TOPIC_FLAGS, TOPIC),
    tip("groups describe", "*", "'ringlog groups NAME' describes a group"),
    tip("groups delete", "*", "'ringlog groups NAME --delete' deletes a group"),
    tip("groups", "--list --all-groups", "'ringlog groups' lists the groups"),
    tip("groups", "--describe --group -g", "'ringlog groups NAME' describes a group"),
    tip(
        "groups",
        "--execute",
        "leave it out: a reset takes effect at once, unless it has --dry-run",
    ),
    tip(
        "groups",
        "--reset-offsets --to-earliest --to-latest --to-offset --to-datetime --shift-by",
        "use 'ringlog groups NAME' with '--reset', '--reset-time' or '--shift'. These take effect \
         at once, so try them with '--dry-run' first",
    ),
    tip("acl", "--add --remove --list", "use 'ringlog acl grant', 'revoke' or 'list'"),
];
