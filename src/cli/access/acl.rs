//! `ringlog acl`: grants and revokes levels of access, and lists Kafka's ACL bindings.

use clap::{ArgGroup, Args, Subcommand};
use ringlog_kafka::messages::*;
use serde_json::json;

use super::{AccessAdmin, AccessTarget, check};
use crate::access::{ANY_CODE, AccessLevel, CLUSTER_NAME, Operation, PatternType, Permission};
use crate::access::{Principal, ResourcePattern, ResourceType, WILDCARD};
use crate::cli::Failure;
use crate::cli::output::render::{escaped, left_table, lines};
use crate::cli::output::{eprint_line, print_line};
use crate::format::name::is_topic_byte;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog acl grant alice write --topic orders
  ringlog acl grant bob read --topic 'orders-*' --group billing
  ringlog acl grant prometheus read --cluster
  ringlog acl revoke alice write --topic orders
  ringlog acl list

What no ACL allows is refused. A level is shorthand for Kafka's operations, and
includes no other level: a user that produces and consumes needs both write and
read. For hosts, single operations and denials, use kafka-acls.sh.")]
pub struct AclArgs {
    #[command(subcommand)]
    action: AclAction,
}

#[derive(Subcommand, Debug)]
enum AclAction {
    /// Give a user a level of access.
    Grant(GrantArgs),
    /// Take back what the same arguments have granted. A name also takes back a grant for that
    /// prefix.
    Revoke(GrantArgs),
    /// List the ACLs.
    List {
        /// List only the ACLs that name this user.
        name: Option<String>,
        /// Print one line of JSON for each ACL.
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: AccessTarget,
    },
}

#[derive(Args, Debug)]
#[command(group(ArgGroup::new("resources").required(true).multiple(true)))]
struct GrantArgs {
    /// A user, a certificate's common name, ANONYMOUS, or '*' for everybody.
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    name: String,
    /// The level of access.
    level: AccessLevel,
    /// A topic, 'PREFIX*' for those whose names begin like that, or '*' for all. Repeat the flag
    /// or separate with commas for more.
    #[arg(long, value_name = "NAME", group = "resources")]
    topic: Vec<String>,
    /// The same for consumer groups, whose names may have commas: repeat the flag for more.
    #[arg(long, value_name = "NAME", group = "resources")]
    group: Vec<String>,
    /// The same for transactional ids.
    #[arg(long, value_name = "NAME", group = "resources")]
    transactional_id: Vec<String>,
    /// The server itself: its metrics, settings, users and ACLs.
    #[arg(long, group = "resources")]
    cluster: bool,
    /// Every resource to which the level applies.
    #[arg(long, group = "resources")]
    all: bool,
    /// Take only whole names: a star at the end is a part of the name.
    #[arg(long)]
    exact: bool,
    #[command(flatten)]
    target: AccessTarget,
}

pub fn run(args: &AclArgs) -> Result<(), Failure> {
    match &args.action {
        AclAction::Grant(args) => {
            let topics = args.topics();
            topics.iter().try_for_each(|name| check_topic_pattern(args.pattern_of(name).0))?;
            let creations = args.creations(&topics)?;
            args.note_commas();
            create(&mut args.target.create()?, creations.clone())?;
            print_table(&creations)
        }
        AclAction::Revoke(args) => {
            // Earlier versions have stored a list of topics as one name.
            let lists = args.topic.iter().filter(|list| list.contains(',')).cloned();
            let topics = args.topics().into_iter().filter(|name| !name.is_empty());
            let topics: Vec<String> = topics.chain(lists).collect();
            let filters = args.creations(&topics)?.into_iter().map(|acl| args.filter(acl));
            let filters = filters.collect();
            match &delete(&mut args.target.open()?, filters)?[..] {
                [] => Err(Failure("no such ACL exists. `ringlog acl list` shows all".into())),
                deleted => {
                    eprint_line("removed:");
                    print_table(deleted)
                }
            }
        }
        AclAction::List { name, json, target } => {
            let acls = describe(&mut target.open_to_read()?, name.as_deref())?;
            match &acls[..] {
                all if *json => all.iter().try_for_each(print_json),
                [] => {
                    eprint_line("no ACLs; `ringlog acl grant` adds some");
                    Ok(())
                }
                all => print_table(all),
            }
        }
    }
}

pub(super) fn grant_everything(admin: &mut AccessAdmin, user: &str) -> Result<(), Failure> {
    create(admin, creations(user, AccessLevel::Admin, everything()))
}

/// The number of ACLs that allow the user something.
pub(super) fn count_allowing(admin: &mut AccessAdmin, user: &str) -> Result<usize, Failure> {
    let acls = describe(admin, Some(user))?;
    Ok(acls.iter().filter(|acl| acl.permission_type == Permission::Allow as i8).count())
}

/// The number of ACLs that name the user.
pub(super) fn count(admin: &mut AccessAdmin, user: &str) -> Result<usize, Failure> {
    Ok(describe(admin, Some(user))?.len())
}

impl GrantArgs {
    /// The values of `--topic`, split at commas, which no topic's name has.
    fn topics(&self) -> Vec<String> {
        self.topic.iter().flat_map(|list| list.split(',')).map(str::to_owned).collect()
    }

    /// Splits the star off a prefix.
    fn pattern_of<'a>(&self, name: &'a str) -> (&'a str, PatternType) {
        match name.strip_suffix('*').filter(|prefix| !prefix.is_empty() && !self.exact) {
            Some(prefix) => (prefix, PatternType::Prefixed),
            None => (name, PatternType::Literal),
        }
    }

    /// The filter that revokes a grant. Earlier versions have stored a name as a prefix, and that
    /// rule must not outlast the same arguments.
    fn filter(&self, acl: AclCreation) -> DeleteAclsFilter {
        let is_name = acl.resource_pattern_type == PatternType::Literal as i8 && !self.exact;
        DeleteAclsFilter {
            resource_type_filter: acl.resource_type,
            resource_name_filter: Some(acl.resource_name),
            pattern_type_filter: if is_name { ANY_CODE } else { acl.resource_pattern_type },
            principal_filter: Some(acl.principal),
            host_filter: Some(acl.host),
            operation: acl.operation,
            permission_type: acl.permission_type,
        }
    }

    fn note_commas(&self) {
        let names = self.group.iter().chain(&self.transactional_id).chain([&self.name]);
        for name in names.filter(|name| name.contains(',')) {
            eprint_line(&format!("note: {name:?} counts as one name; only --topic takes a list"));
        }
    }

    fn creations(&self, topics: &[String]) -> Result<Vec<AclCreation>, Failure> {
        let cluster = Vec::from_iter(self.cluster.then(|| CLUSTER_NAME.to_owned()));
        let mut resources = if self.all { everything() } else { Vec::new() };
        for (kind, flag, names) in [
            (ResourceType::Topic, "--topic", topics),
            (ResourceType::Group, "--group", &self.group[..]),
            (ResourceType::TransactionalId, "--transactional-id", &self.transactional_id),
            (ResourceType::Cluster, "--cluster", &cluster),
        ] {
            for name in names {
                if self.level.operations(kind).is_empty() {
                    return Err(Failure(format!(
                        "write does not apply to {flag}: use read or admin"
                    )));
                }
                if name.is_empty() {
                    return Err(Failure(format!("{flag} is empty: give a name, or '*' for all")));
                }
                let (name, pattern) = self.pattern_of(name);
                resources.push(ResourcePattern { kind, name: name.to_owned(), pattern });
            }
        }
        Ok(creations(&self.name, self.level, resources))
    }
}

/// Refuses a name or a prefix that no topic can match, since that grant would allow nothing.
fn check_topic_pattern(name: &str) -> Result<(), Failure> {
    if name == WILDCARD || name.bytes().all(is_topic_byte) {
        return Ok(());
    }
    Err(Failure(format!(
        "--topic {name:?} can match no topic: give a name of letters, digits, '.', '_' and '-', \
         with a star at its end for a prefix, or '*' alone for all"
    )))
}

fn everything() -> Vec<ResourcePattern> {
    use ResourceType::*;
    let all = [
        (Topic, WILDCARD),
        (Group, WILDCARD),
        (TransactionalId, WILDCARD),
        (Cluster, CLUSTER_NAME),
    ];
    let pattern = PatternType::Literal;
    all.map(|(kind, name)| ResourcePattern { kind, name: name.to_owned(), pattern }).into()
}

/// Accepts `alice` and Kafka's `User:alice`.
fn principal(user: &str) -> String {
    Principal::user(user.strip_prefix("User:").unwrap_or(user)).as_str().to_owned()
}

fn creations(user: &str, level: AccessLevel, resources: Vec<ResourcePattern>) -> Vec<AclCreation> {
    let creations = resources.iter().flat_map(|resource| {
        level.operations(resource.kind).iter().map(|operation| AclCreation {
            resource_type: resource.kind as i8,
            resource_name: resource.name.clone(),
            resource_pattern_type: resource.pattern as i8,
            principal: principal(user),
            host: WILDCARD.to_owned(),
            operation: *operation as i8,
            permission_type: Permission::Allow as i8,
        })
    });
    creations.collect()
}

/// The filter for all ACLs, or for all of one user.
fn any(user: Option<&str>) -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_type_filter: ANY_CODE,
        pattern_type_filter: ANY_CODE,
        principal_filter: user.map(principal),
        operation: ANY_CODE,
        permission_type: ANY_CODE,
        ..Default::default()
    }
}

fn create(admin: &mut AccessAdmin, creations: Vec<AclCreation>) -> Result<(), Failure> {
    let results = admin.ask(CreateAclsRequest { creations })?.results;
    results.iter().try_for_each(|one| check(one.error_code, one.error_message.as_deref()))
}

fn delete(
    admin: &mut AccessAdmin,
    filters: Vec<DeleteAclsFilter>,
) -> Result<Vec<AclCreation>, Failure> {
    let mut deleted = Vec::new();
    for result in admin.ask(DeleteAclsRequest { filters })?.filter_results {
        check(result.error_code, result.error_message.as_deref())?;
        deleted.extend(result.matching_acls.into_iter().map(|acl| AclCreation {
            resource_type: acl.resource_type,
            resource_name: acl.resource_name,
            resource_pattern_type: acl.pattern_type,
            principal: acl.principal,
            host: acl.host,
            operation: acl.operation,
            permission_type: acl.permission_type,
        }));
    }
    Ok(deleted)
}

fn describe(admin: &mut AccessAdmin, user: Option<&str>) -> Result<Vec<AclCreation>, Failure> {
    let response = admin.ask(any(user))?;
    check(response.error_code, response.error_message.as_deref())?;
    let acls = response.resources.iter().flat_map(|resource| {
        resource.acls.iter().map(|acl| AclCreation {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            resource_pattern_type: resource.pattern_type,
            principal: acl.principal.clone(),
            host: acl.host.clone(),
            operation: acl.operation,
            permission_type: acl.permission_type,
        })
    });
    let mut acls: Vec<_> = acls.collect();
    acls.sort_by(|a, b| a.principal.cmp(&b.principal));
    Ok(acls)
}

const COLUMNS: [&str; 7] =
    ["principal", "permission", "operation", "resource", "pattern", "name", "host"];

fn cells(acl: &AclCreation) -> [String; 7] {
    /// A newer server may know more values.
    fn name<T: std::fmt::Debug>(code: i8, decode: fn(i8) -> Option<T>) -> String {
        decode(code).map_or_else(|| code.to_string(), |known| format!("{known:?}"))
    }
    [
        acl.principal.clone(),
        name(acl.permission_type, Permission::from_wire),
        name(acl.operation, Operation::from_wire),
        name(acl.resource_type, ResourceType::from_wire),
        name(acl.resource_pattern_type, PatternType::from_wire),
        acl.resource_name.clone(),
        acl.host.clone(),
    ]
}

fn print_table(acls: &[AclCreation]) -> Result<(), Failure> {
    let mut rows = left_table(&COLUMNS);
    rows.add_rows(acls.iter().map(|acl| cells(acl).map(|cell| escaped(&cell))));
    print_line(&lines(&rows))
}

fn print_json(acl: &AclCreation) -> Result<(), Failure> {
    let fields = COLUMNS.into_iter().zip(cells(acl)).map(|(key, cell)| (key.into(), json!(cell)));
    print_line(&serde_json::Value::Object(fields.collect()).to_string())
}
