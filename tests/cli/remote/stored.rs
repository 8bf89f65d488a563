//! Decodes a bucket by its documented format, independently of the server's reader.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringlog_engine::format::batch;
use ringlog_engine::format::checksum::crc32c;
use ringlog_engine::format::name::FileKind;
use ringlog_engine::format::record::records;
use ringlog_engine::format::remote::{Document, Manifest, PartitionPrefix, Root, RootTopic};
use serde_json::Value;

use super::site::Site;

pub const ROOT: &str = "prefix/root";
pub const FENCE: &[u8] = b"fence\n";

type Objects = BTreeMap<String, Bytes>;

/// A root's topics and manifests.
pub fn parse_root(bytes: &[u8]) -> Root {
    serde_json::from_value(serde_json::from_slice::<Value>(bytes).unwrap()["root"].take()).unwrap()
}

pub fn edit_root(site: &Site, edit: impl FnOnce(&mut Value)) {
    let mut document: Value = serde_json::from_slice(&site.s3.get(ROOT).unwrap()).unwrap();
    edit(&mut document["root"]);
    let body = document["root"].to_string();
    let crc = crc32c(body.as_bytes());
    site.s3
        .put(ROOT, format!("{{\"version\":2,\"crc32c\":\"{crc:08x}\",\"root\":{body}}}\n").into());
}

pub fn tick_key(sequence: u64) -> String {
    format!("prefix/journal/{sequence:020}")
}

/// A tick's document and the bytes after it. The document of a fence is null.
pub fn split_tick(object: &[u8]) -> (Value, &[u8]) {
    let (line, rest) = object.split_at(object.iter().position(|byte| *byte == b'\n').unwrap() + 1);
    let mut tick =
        serde_json::from_slice::<Value>(line).map_or(Value::Null, |mut it| it["tick"].take());
    for log in tick.get_mut("logs").and_then(Value::as_array_mut).into_iter().flatten() {
        name_fields(log, "log status log_start end active epochs extents");
        for extent in log["extents"].as_array_mut().unwrap() {
            name_fields(extent, "segment end position bytes object at crc");
        }
    }
    (tick, rest)
}

fn name_fields(array: &mut Value, names: &str) {
    *array = names.split(' ').zip(items(array).cloned()).collect();
}

/// Returns true if this is a tick with records of the topic.
pub fn has_records(object: &[u8], topic: &str) -> bool {
    let is_its = |log: &&Value| log["log"].as_str().unwrap().starts_with(&format!("{topic}-"));
    items(&split_tick(object).0["logs"])
        .filter(is_its)
        .any(|log| items(&log["extents"]).count() > 0)
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap()
}

/// The copy of one partition.
pub struct BucketCopy {
    pub prefix: PartitionPrefix,
    pub manifest: Manifest,
    /// The journal's segments, by base offset.
    pub tail: BTreeMap<u64, Vec<u8>>,
    pub is_in_cut: bool,
    objects: Objects,
}

impl BucketCopy {
    /// Returns `None` if the bucket does not know the topic.
    pub fn read(objects: Objects, topic: &str, partition: u32) -> Option<BucketCopy> {
        let root = parse_root(objects.get(ROOT)?);
        let journal =
            serde_json::from_slice::<Value>(&objects[ROOT]).unwrap()["root"]["journal"].take();
        let later = (number(&journal["next"])..).map_while(|at| objects.get(&tick_key(at)));
        let later: Vec<_> = later.map(|object| split_tick(object)).collect();
        let topics = later
            .iter()
            .rev()
            .find_map(|it| serde_json::from_value(it.0["catalogue"]["topics"].clone()).ok());
        let topics: Vec<RootTopic> = topics.unwrap_or(root.topics.clone());
        let prefix = topics.iter().find(|it| it.name == topic)?.prefix(partition);
        let (upload, tail) =
            (root.manifests().find(|it| it.0 == prefix), &journal["tails"][prefix.to_string()]);
        let is_in_cut = tail["is_in_cut"] == true;
        let mut copy = BucketCopy {
            prefix,
            manifest: Manifest::default(),
            tail: BTreeMap::new(),
            is_in_cut,
            objects: objects.clone(),
        };
        if let Some((prefix, upload)) = upload {
            copy.manifest = Manifest::parse(copy.object(&prefix.manifest(upload))).unwrap();
            copy.manifest.keys(&prefix).iter().for_each(|key| _ = copy.object(key));
        }
        for segment in items(&tail["segments"]) {
            let ticks = number(&segment["ticks"]["start"])..number(&segment["ticks"]["end"]);
            for object in ticks.filter_map(|at| objects.get(&tick_key(at))) {
                copy.apply(&split_tick(object), Some(&segment["base"]));
            }
            assert_eq!(
                copy.tail[&number(&segment["base"])].len() as u64,
                number(&segment["bytes"])
            );
        }
        later.iter().for_each(|tick| copy.apply(tick, None));
        Some(copy)
    }

    /// Applies a tick, or only its extents of one segment.
    fn apply(&mut self, (tick, inline): &(Value, &[u8]), only: Option<&Value>) {
        let Some(change) = items(&tick["logs"]).find(|it| it["log"] == self.prefix.to_string())
        else {
            return;
        };
        for extent in
            items(&change["extents"]).filter(|it| only.is_none_or(|base| it["segment"] == *base))
        {
            let (key, id) = (tick_key(number(&tick["sequence"])), tick["id"].as_str().unwrap());
            let object = match number(&extent["object"]) {
                0 => inline,
                index => &self.objects[&format!("{key}-{id}-{index}")][..],
            };
            let bytes =
                &object[number(&extent["at"]) as usize..][..number(&extent["bytes"]) as usize];
            assert_eq!(extent["crc"], crc32c(bytes));
            let segment = self.tail.entry(number(&extent["segment"])).or_default();
            assert_eq!(extent["position"], segment.len());
            segment.extend_from_slice(bytes);
        }
        if only.is_none() {
            self.is_in_cut = change["status"] == "included";
            self.tail.retain(|base, bytes| {
                let is_deleted = *base < number(&change["active"])
                    && end_of(bytes) as u64 <= number(&change["log_start"]);
                change["status"] != "dropped" && !is_deleted
            });
        }
    }

    /// The copy of `t-0` now.
    pub fn last(site: &Site) -> BucketCopy {
        BucketCopy::read(site.s3.objects(), "t", 0).expect("the bucket has the topic")
    }

    /// The copy of `t-0` after each tick and commit so far.
    pub fn history(site: &Site) -> Vec<BucketCopy> {
        let (mut objects, mut copies) = (Objects::new(), Vec::new());
        for exchange in site.s3.log().into_iter().filter(|it| it.status == Some(200)) {
            let request = exchange.request;
            if request.method == "PUT" {
                objects.insert(request.key.clone(), request.body.clone());
            }
            if request.is_commit() || request.is_tick() {
                copies.extend(BucketCopy::read(objects.clone(), "t", 0));
            }
        }
        copies
    }

    /// An object by its key below the prefix.
    pub fn object(&self, key: &str) -> &[u8] {
        self.objects.get(&format!("prefix/{key}")).unwrap_or_else(|| panic!("{key} is missing"))
    }

    pub fn end(&self) -> i64 {
        self.tail.values().map(|bytes| end_of(bytes)).fold(self.manifest.end(), i64::max)
    }

    /// All batches, in order.
    pub fn bytes(&self) -> Vec<u8> {
        let sealed = self
            .manifest
            .segments
            .iter()
            .map(|it| self.object(&it.key(&self.prefix, FileKind::Log)));
        sealed.chain(self.tail.values().map(Vec::as_slice)).collect::<Vec<_>>().concat()
    }

    /// The key of each record, with a `-` in front for a tombstone.
    pub fn keys(&self) -> Vec<String> {
        let bytes = self.bytes();
        let all = batch::scan(&bytes).flat_map(|one| records(one.payload(), &one.header));
        let text = |key: Option<&[u8]>| String::from_utf8(key.unwrap().to_vec()).unwrap();
        all.map(Result::unwrap)
            .map(|it| it.value.map_or("-", |_| "").to_owned() + &text(it.key))
            .collect()
    }
}

fn end_of(segment: &[u8]) -> i64 {
    batch::scan(segment).last().unwrap().header.next_offset()
}
