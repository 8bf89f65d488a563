//! Kafka's config requests. Topic settings can be read and altered. Those of brokers and groups are
//! the server's flags under Kafka's names, and are read-only.

use std::collections::{BTreeMap, HashSet};

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::{Admin, ItemError, ItemResult, distinct, error_fields, invalid};
use crate::access::{Operation, Resource};
use crate::io::Io;
use crate::messages::login::{ListenerSecurity, LoginMode};
use crate::metadata::named::once_each;
use crate::metadata::rights::Rights;
use crate::protocol::topics::ConfigSource;
use crate::server::config::KafkaConfig;
use crate::server::config::security::Service;
use crate::server::topic_config::remembered::is_remembered;
use crate::server::topic_config::{SettingKind, SettingRow, broker_name, kind_of};
use crate::server::topics::{AlterPlan, Topics};

/// Kafka's resource types.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const GROUP: i8 = 32;

/// The operations of IncrementalAlterConfigs.
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

/// `kafka-reassign-partitions --verify` deletes these settings of every broker.
const THROTTLES: [&str; 3] = [
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
];

/// New values by setting name; `None` removes the override.
type Changes = BTreeMap<String, Option<String>>;

type Configs = Vec<DescribedConfig>;

pub(super) fn source_number(source: ConfigSource) -> i8 {
    match source {
        ConfigSource::Topic => 1,
        ConfigSource::Server => 4,
        ConfigSource::Default => 5,
    }
}

/// Kafka's `ConfigType` of a setting. Broker-only settings are strings.
fn type_number(name: &str) -> i8 {
    match kind_of(name) {
        None => 2,
        Some(SettingKind::Flag) => 1,
        Some(SettingKind::OneOf(_) | SettingKind::Policy) => 2,
        Some(SettingKind::Int { high: i64::MAX, .. }) => 5,
        Some(SettingKind::Int { .. } | SettingKind::GzipLevel) => 3,
        Some(SettingKind::Ratio) => 6,
        Some(SettingKind::List(_) | SettingKind::Replicas) => 7,
    }
}

/// Describes a setting. Its synonyms are the effective value and the values it overrides.
fn described(
    name: &str,
    row: &SettingRow,
    server: &SettingRow,
    read_only: bool,
) -> DescribedConfig {
    let of_broker = broker_name(row.name);
    let (value, source) = row.as_given();
    let layers = [
        (source == ConfigSource::Topic, name, value, ConfigSource::Topic),
        (server.source == ConfigSource::Server, of_broker, &server.value, ConfigSource::Server),
        (!row.default.is_empty(), of_broker, row.default, ConfigSource::Default),
    ];
    let synonyms = layers.into_iter().filter(|layer| layer.0).map(|(_, name, value, source)| {
        let (name, value) = (name.to_owned(), Some(value.to_owned()));
        DescribeConfigsSynonym { name, value, source: source_number(source) }
    });
    DescribedConfig {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        read_only,
        config_source: source_number(source),
        synonyms: synonyms.collect(),
        config_type: type_number(row.name),
        ..Default::default()
    }
}

pub(super) fn describe<I>(
    admin: &Admin<'_, I>,
    request: DescribeConfigsRequest,
) -> DescribeConfigsResponse {
    let server = admin.topics.default_settings().rows;
    let asked = once_each(request.resources, |one| (one.resource_type, one.resource_name.clone()));
    let results = asked.map(|asked| {
        let DescribeConfigsResource { resource_type, resource_name, configuration_keys } = asked;
        let allowed =
            check(admin.rights, Operation::DescribeConfigs, resource_type, &resource_name);
        let all = allowed.and_then(|()| match resource_type {
            TOPIC => topic_configs(admin.topics, &resource_name, &server),
            BROKER => broker_configs(admin, &resource_name, &server),
            GROUP => Ok(group_configs(&admin.cx.config.kafka, "")),
            _ => Err(invalid("only topics, groups and brokers have settings")),
        });
        let (error_code, error_message) = error_fields(&all);
        let keys: HashSet<String> = configuration_keys.into_iter().flatten().collect();
        let mut configs = all.unwrap_or_default();
        configs.retain(|one| keys.is_empty() || keys.contains(&one.name));
        if !request.include_synonyms {
            configs.iter_mut().for_each(|one| one.synonyms = Vec::new());
        }
        DescribeConfigsResult { error_code, error_message, resource_type, resource_name, configs }
    });
    DescribeConfigsResponse { throttle_time_ms: 0, results: results.collect() }
}

/// Version 0 lists only client metrics subscriptions, of which there are none.
pub(super) fn list<I>(admin: &Admin<'_, I>, types: &[i8]) -> ListConfigResourcesResponse {
    let version = admin.caller.head.version;
    let [has_topics, has_brokers] =
        [TOPIC, BROKER].map(|kind| version > 0 && (types.is_empty() || types.contains(&kind)));
    let topics = admin.rights.topics(admin.topics.catalogue()).filter(|_| has_topics);
    let brokers = admin.cluster.nodes().filter(|_| has_brokers);
    let named = |resource_type, resource_name| ConfigResource { resource_name, resource_type };
    let all = topics
        .map(|topic| named(TOPIC, topic.name.clone()))
        .chain(brokers.map(|node| named(BROKER, node.node_id.to_string())));
    ListConfigResourcesResponse { config_resources: all.collect(), ..Default::default() }
}

/// All settings that are not a topic's or a group's belong to the cluster.
fn check(rights: &Rights, operation: Operation, resource_type: i8, name: &str) -> ItemResult {
    let resource = match resource_type {
        TOPIC => Resource::Topic(name),
        GROUP => Resource::Group(name),
        _ => Resource::Cluster,
    };
    Ok(rights.check(operation, resource)?)
}

fn topic_configs(topics: &Topics, name: &str, server: &[SettingRow]) -> ItemResult<Configs> {
    let rows = topics.settings(&topics.get(name)?.name).rows;
    Ok(rows.iter().zip(server).map(|(row, of)| described(row.name, row, of, false)).collect())
}

fn broker_configs<I>(admin: &Admin<'_, I>, id: &str, server: &[SettingRow]) -> ItemResult<Configs> {
    // The empty name asks for cluster-wide dynamic settings.
    if id.is_empty() {
        return Ok(Vec::new());
    }
    let node = admin.cluster.nodes().find(|node| node.node_id.to_string() == id);
    let node = node.ok_or_else(|| invalid("no broker has this id"))?;
    let (config, kafka) = (&admin.cx.config, &admin.cx.config.kafka);
    let dirs: Vec<_> = config.data_dirs.iter().map(|dir| dir.to_string_lossy()).collect();
    let listener = kafka.listeners.advertising(&node.host, admin.cluster.ports[0]).unwrap_or(0);
    let protocol = security_protocol(config.security.of(Service::Kafka(listener)));
    let host = if node.host.contains(':') { format!("[{}]", node.host) } else { node.host };
    let own = [
        ("advertised.listeners", format!("{protocol}://{host}:{}", node.port)),
        ("auto.create.topics.enable", kafka.creates_topics.to_string()),
        ("broker.id", id.to_owned()),
        ("default.replication.factor", "1".into()),
        ("delete.topic.enable", "true".into()),
        ("fetch.max.bytes", config.fetch_bytes_max.to_string()),
        ("group.initial.rebalance.delay.ms", kafka.group_join_delay.as_millis().to_string()),
        ("log.dirs", dirs.join(",")),
        ("node.id", id.to_owned()),
        ("num.partitions", kafka.partitions.to_string()),
        ("offsets.retention.minutes", (kafka.group_retention.as_secs() / 60).to_string()),
        ("socket.request.max.bytes", config.memory.shard.kafka_request_bytes_max.to_string()),
    ];
    let own = own.map(|(name, value)| flag_row(name, value));
    let rows = own.iter().chain(server);
    let rows = rows.map(|row| described(broker_name(row.name), row, row, true));
    Ok(rows.chain(group_configs(kafka, "group.")).collect())
}

/// The settings of all groups. As settings of a broker, their names have a prefix.
fn group_configs(kafka: &KafkaConfig, prefix: &str) -> Configs {
    let times = [
        ("group.consumer.heartbeat.interval.ms", kafka.group_heartbeat_interval),
        ("group.consumer.session.timeout.ms", kafka.group_session_timeout),
    ];
    let rows = times.map(|(name, time)| flag_row(name, time.as_millis().to_string()));
    rows.map(|row| described(&row.name.replace("group.", prefix), &row, &row, true)).into()
}

fn flag_row(name: &'static str, value: String) -> SettingRow {
    SettingRow { name, value, source: ConfigSource::Server, default: "", given: None }
}

/// Kafka's name for the security of a listener.
fn security_protocol(security: ListenerSecurity) -> &'static str {
    match (security.login != LoginMode::Off, security.has_tls) {
        (false, false) => "PLAINTEXT",
        (false, true) => "SSL",
        (true, false) => "SASL_PLAINTEXT",
        (true, true) => "SASL_SSL",
    }
}

/// Handles AlterConfigs, which removes all overrides that the request omits.
pub(super) fn replace<I: Io>(
    admin: &mut Admin<'_, I>,
    request: AlterConfigsRequest,
) -> AlterConfigsResponse {
    let asked = distinct(&request.resources, |one| (one.resource_type, &one.resource_name));
    let planned = asked.map(|(asked, is_once)| {
        let (kind, name) = (asked.resource_type, &asked.resource_name);
        let own = admin.topics.file().find(name).map(|topic| topic.configs.keys());
        let own = own.into_iter().flatten().filter(|name| !is_remembered(name));
        let mut changes: Changes = own.map(|name| (name.clone(), None)).collect();
        changes.extend(asked.configs.iter().cloned().map(|one| (one.name, one.value)));
        (kind, name, plan(admin, kind, name, |_| is_once.map(|()| changes)))
    });
    let responses = apply(planned.collect(), admin, request.validate_only);
    AlterConfigsResponse { throttle_time_ms: 0, responses }
}

/// Handles IncrementalAlterConfigs.
pub(super) fn update<I: Io>(
    admin: &mut Admin<'_, I>,
    request: IncrementalAlterConfigsRequest,
) -> IncrementalAlterConfigsResponse {
    let asked = distinct(&request.resources, |one| (one.resource_type, &one.resource_name));
    let planned = asked.map(|(asked, is_once)| {
        let (kind, name) = (asked.resource_type, &asked.resource_name);
        let plan = plan(admin, kind, name, |rows| {
            is_once?;
            asked.configs.iter().map(|one| Ok((one.name.clone(), new_value(one, rows)?))).collect()
        });
        (kind, name, plan)
    });
    let responses = apply(planned.collect(), admin, request.validate_only);
    IncrementalAlterConfigsResponse { throttle_time_ms: 0, responses }
}

/// `changes` receives the topic's effective settings. Returns `None` if there is nothing to do.
fn plan<I>(
    admin: &Admin<'_, I>,
    resource_type: i8,
    name: &str,
    changes: impl FnOnce(&[SettingRow]) -> ItemResult<Changes>,
) -> ItemResult<Option<AlterPlan>> {
    check(admin.rights, Operation::AlterConfigs, resource_type, name)?;
    if resource_type != TOPIC {
        let clears_throttles = |all: Changes| {
            !all.is_empty()
                && all.iter().all(|(key, to)| to.is_none() && THROTTLES.contains(&&**key))
        };
        if resource_type == BROKER && changes(&[]).is_ok_and(clears_throttles) {
            return Ok(None);
        }
        let why = "only topics can be altered; other settings are flags of `ringlog serve`";
        return Err(invalid(why));
    }
    let changes = changes(&admin.topics.settings(&admin.topics.get(name)?.name).rows)?;
    let changes: Vec<_> = changes.iter().map(|(k, v)| (k.as_str(), v.as_deref())).collect();
    Ok(Some(admin.topics.plan_alter(name, &changes)?))
}

/// Applies the valid plans together. Each has the type and the name of its resource.
fn apply<I: Io>(
    planned: Vec<(i8, &String, ItemResult<Option<AlterPlan>>)>,
    admin: &mut Admin<'_, I>,
    validate_only: bool,
) -> Vec<AlteredResource> {
    let (mut responses, mut plans) = (Vec::new(), Vec::new());
    for (resource_type, name, plan) in planned {
        let ((error_code, error_message), resource_name) = (error_fields(&plan), name.clone());
        responses.push(AlteredResource { error_code, error_message, resource_type, resource_name });
        plans.extend(plan.ok().flatten().filter(|_| !validate_only));
    }
    let altered = admin.topics.alter(admin.cx, plans).map_err(ItemError::from);
    for response in responses.iter_mut().filter(|one| one.error_code == Code::NONE) {
        (response.error_code, response.error_message) = error_fields(&altered);
    }
    responses
}

fn new_value(change: &ConfigChange, rows: &[SettingRow]) -> ItemResult<Option<String>> {
    let name = &change.name;
    let is_list = matches!(kind_of(name), Some(SettingKind::List(_) | SettingKind::Replicas));
    match (change.config_operation, &change.value) {
        (DELETE, _) => Ok(None),
        (SET, Some(value)) => Ok(Some(value.clone())),
        (operation @ (APPEND | SUBTRACT), Some(value)) if is_list => {
            let before = rows.iter().find(|row| row.name == name).map_or("", |row| &row.value);
            let given = || value.split(',').map(str::trim);
            let removed: HashSet<&str> = given().filter(|_| operation == SUBTRACT).collect();
            let all = once_each(before.split(',').chain(given()), |item| *item);
            let kept = all.filter(|item| !item.is_empty() && !removed.contains(item));
            Ok(Some(kept.collect::<Vec<_>>().join(",")))
        }
        (APPEND | SUBTRACT, Some(_)) => {
            Err(ItemError(Code::INVALID_CONFIG, format!("{name:?} is not a list: set it instead")))
        }
        _ => Err(invalid(&format!("{name:?} needs an operation and a value"))),
    }
}
