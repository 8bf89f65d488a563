//! The objects of the mock's only bucket, and S3's operations on them.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::http::{Request, Response};

/// Keys in a page of a listing. S3 has 1,000; this makes small tests page too.
const PAGE_KEYS: usize = 50;

struct Object {
    etag: String,
    bytes: Bytes,
}

#[derive(Default)]
pub(super) struct Bucket {
    objects: BTreeMap<String, Object>,
    /// The parts of unfinished multipart uploads, by upload id and part number.
    uploads: BTreeMap<String, BTreeMap<u32, Bytes>>,
    last_id: u64,
}

impl Bucket {
    pub fn keys(&self) -> Vec<String> {
        self.objects.keys().cloned().collect()
    }

    pub fn objects(&self) -> BTreeMap<String, Bytes> {
        self.objects.iter().map(|(key, object)| (key.clone(), object.bytes.clone())).collect()
    }

    pub fn get(&self, key: &str) -> Option<Vec<u8>> {
        self.objects.get(key).map(|object| object.bytes.to_vec())
    }

    /// Stores an object and returns its ETag, which depends on the content alone, as S3's does.
    pub fn put(&mut self, key: &str, bytes: Bytes) -> String {
        let etag = format!("\"{:x}-{:08x}\"", bytes.len(), twox_hash::XxHash32::oneshot(0, &bytes));
        self.objects.insert(key.into(), Object { etag: etag.clone(), bytes });
        etag
    }

    pub fn remove(&mut self, key: &str) {
        self.objects.remove(key);
    }

    pub fn apply(&mut self, request: &Request) -> Response {
        if let Some(id) = request.query.get("uploadId") {
            return self.continue_upload(id, request);
        }
        match request.method.as_str() {
            "GET" if request.key.is_empty() => self.list(request),
            "GET" | "HEAD" => self.read(request),
            "PUT" => self.write(request),
            "POST" if request.query.contains_key("uploads") => {
                self.last_id += 1;
                self.uploads.insert(self.last_id.to_string(), BTreeMap::new());
                xml("InitiateMultipartUploadResult", &element("UploadId", self.last_id))
            }
            "POST" | "DELETE" => {
                let keys = request.deleted_keys();
                keys.iter().for_each(|key| self.remove(key));
                let deleted = keys.iter().map(|key| element("Deleted", element("Key", key)));
                xml("DeleteResult", &deleted.collect::<String>())
            }
            _ => Response::error(405),
        }
    }

    fn write(&mut self, request: &Request) -> Response {
        let current = self.objects.get(&request.key).map(|object| &object.etag);
        match (request.headers.get("if-match"), current) {
            (Some(_), None) => return Response::error(404),
            (Some(expected), Some(etag))
                if expected.trim_matches('"') != etag.trim_matches('"') =>
            {
                return Response::error(412);
            }
            (_, Some(_)) if request.headers.contains_key("if-none-match") => {
                return Response::error(412);
            }
            _ => {}
        }
        Response::new(200, "").with("ETag", self.put(&request.key, request.body.clone()))
    }

    fn read(&self, request: &Request) -> Response {
        let Some(Object { etag, bytes }) = self.objects.get(&request.key) else {
            return Response::error(404);
        };
        let range = request.headers.get("range").and_then(|range| range.strip_prefix("bytes="));
        let response = match range.and_then(|range| range.split_once('-')) {
            None => Response::new(200, bytes.to_vec()),
            Some((first, last)) => {
                let (first, len): (usize, _) = (first.parse().unwrap(), bytes.len());
                if first >= len {
                    return Response::error(416);
                }
                let last = last.parse().unwrap_or(usize::MAX).min(len - 1);
                Response::new(206, &bytes[first..=last])
                    .with("Content-Range", format!("bytes {first}-{last}/{len}"))
            }
        };
        response.with("ETag", etag).with("Last-Modified", "Thu, 01 Jan 2026 00:00:00 GMT")
    }

    fn list(&self, request: &Request) -> Response {
        let parameter = |name| request.query.get(name).map_or("", String::as_str);
        let after = parameter("continuation-token").max(parameter("start-after"));
        let matching = self.objects.iter().filter(|(key, _)| key.starts_with(parameter("prefix")));
        let page: Vec<_> =
            matching.filter(|(key, _)| key.as_str() > after).take(PAGE_KEYS).collect();
        let mut body = String::new();
        for (key, object) in &page {
            let modified = element("LastModified", "2026-01-01T00:00:00Z");
            let fields = element("Key", key) + &element("Size", object.bytes.len()) + &modified;
            body += &element("Contents", fields + &element("ETag", &object.etag));
        }
        if let Some((last, _)) = page.get(PAGE_KEYS - 1) {
            body += &element("NextContinuationToken", last);
        }
        xml("ListBucketResult", &body)
    }

    fn continue_upload(&mut self, id: &str, request: &Request) -> Response {
        let Some(parts) = self.uploads.get_mut(id) else { return Response::error(404) };
        if let Some(number) = request.query.get("partNumber") {
            parts.insert(number.parse().unwrap(), request.body.clone());
            return Response::new(200, "").with("ETag", format!("\"{id}-{number}\""));
        }
        let parts: Vec<_> = self.uploads.remove(id).unwrap().into_values().collect();
        if request.method == "DELETE" {
            return Response::new(204, "");
        }
        if parts.iter().rev().skip(1).any(|part| part.len() < 5 << 20) {
            return Response::new(400, "<Error><Code>EntityTooSmall</Code></Error>");
        }
        let etag = self.put(&request.key, parts.concat().into());
        xml("CompleteMultipartUploadResult", &element("ETag", etag))
    }
}

fn element(name: &str, content: impl std::fmt::Display) -> String {
    format!("<{name}>{content}</{name}>")
}

fn xml(root: &str, content: &str) -> Response {
    Response::new(200, element(root, content))
}
