//! Pairs the addresses of `--kafka` with those of `--kafka-advertise`.

use std::net::SocketAddr;

use serde::ser::{Serialize, SerializeMap, Serializer};

use super::advertised::{
    AdvertisedAddress, check_ports, checked, may_share_address, resolve_listener,
};
use super::{ConfigError, ConfigResult, DEFAULT_LISTEN, Flags};

/// Each listener takes a descriptor and an operation of every shard.
const LISTENERS_MAX: usize = 8;

#[derive(Clone, Debug)]
pub(crate) struct KafkaListeners {
    /// The first shard's address of each listener.
    addresses: Vec<SocketAddr>,
    /// One for each listener, or none. An empty one means the default.
    advertised: Vec<String>,
}

impl KafkaListeners {
    pub(super) fn resolve(flags: &Flags, shards: u16) -> ConfigResult<KafkaListeners> {
        let wrong =
            |name, given: &str, why| ConfigError::Address { name, given: given.into(), why };
        let native = flags.listen.or(DEFAULT_LISTEN.parse().ok());
        let mut addresses = Vec::new();
        for text in items(&flags.kafka) {
            let address = listening(text, shards, native, &addresses);
            addresses.push(address.map_err(|why| wrong("kafka", text, why))?);
        }
        let advertised = items(&flags.kafka_advertise).map(|text| {
            checked("kafka-advertise", Some(text.into()), shards).map(Option::unwrap_or_default)
        });
        let advertised: Vec<String> = advertised.collect::<ConfigResult<_>>()?;
        if !addresses.is_empty() && ![0, addresses.len()].contains(&advertised.len()) {
            let why = format!(
                "give one address for each of the {} in --kafka, in their order; an empty one \
                 means the default",
                addresses.len()
            );
            return Err(wrong("kafka-advertise", &advertised.join(","), why));
        }
        Ok(KafkaListeners { addresses, advertised })
    }

    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    pub fn advertised(&self, listener: usize) -> Option<AdvertisedAddress<'_>> {
        AdvertisedAddress::parse(self.advertised.get(listener)?).ok()
    }

    /// Returns a warning for each listener that sends its clients to ports that another one has or
    /// advertises. That is no error, because a proxy may be meant to lead them there.
    pub fn crossings(&self, shards: u16) -> Vec<String> {
        let told = |at: usize| {
            let address = self.advertised(at)?;
            Some((address.host.to_owned(), address.port(0, self.addresses[at].port())))
        };
        let own = |at: usize| (self.addresses[at].ip().to_string(), self.addresses[at].port());
        let all = || 0..self.addresses.len();
        let crossing = |at: usize| {
            let (host, port) = told(at).filter(|(_, port)| *port != 0)?;
            let overlaps = |it: (String, u16)| it.0 == host && it.1.abs_diff(port) < shards;
            let mut others = all().filter(|other| *other != at);
            let other = others.find(|it| overlaps(own(*it)) || told(*it).is_some_and(overlaps))?;
            Some(format!(
                "--kafka-advertise {} sends the clients of --kafka {} to ports of --kafka {}: give \
                 both flags in the same order, and leave room for {shards} shards",
                self.advertised[at], self.addresses[at], self.addresses[other]
            ))
        };
        all().filter_map(crossing).collect()
    }

    /// Finds the listener that names the first shard like this. A port that the kernel has chosen
    /// is not known here, so it matches any.
    pub fn advertising(&self, host: &str, port: u16) -> Option<usize> {
        let has_port = |at: &usize, port| {
            let own = self.addresses[*at];
            match self.advertised(*at) {
                Some(address) => address.host == host && address.port(0, own.port()) == port,
                None => own.port() == port,
            }
        };
        // Two listeners may have the same port on different addresses.
        let is_other_host = |at: &usize| host.parse() != Ok(self.addresses[*at].ip());
        let find = |port: &u16| {
            (0..self.addresses.len()).filter(|at| has_port(at, *port)).min_by_key(is_other_host)
        };
        [port, 0].iter().find_map(find)
    }
}

impl Serialize for KafkaListeners {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let addresses = Vec::from_iter(self.addresses.iter().map(SocketAddr::to_string));
        let mut map = serializer.serialize_map(None)?;
        for (key, all) in [("kafka", &addresses), ("kafka-advertise", &self.advertised)] {
            map.serialize_entry(key, &(!all.is_empty()).then(|| all.join(",")))?;
        }
        map.end()
    }
}

fn items(list: &Option<Vec<String>>) -> impl Iterator<Item = &str> {
    let list = list.as_ref().filter(|list| **list != [""] && **list != ["off"]);
    list.into_iter().flatten().map(|item| item.trim())
}

/// Resolves a listening address, whose ports must not be those of another listener.
fn listening(
    text: &str,
    shards: u16,
    native: Option<SocketAddr>,
    earlier: &[SocketAddr],
) -> Result<SocketAddr, String> {
    if earlier.len() == LISTENERS_MAX {
        return Err(format!("give at most {LISTENERS_MAX} listeners"));
    }
    let address = resolve_listener(text, "127.0.0.1:9092")?;
    let overlaps = |other: &SocketAddr| {
        let is_near = other.port() != 0 && other.port().abs_diff(address.port()) < shards;
        is_near && may_share_address(*other, address)
    };
    for (flag, others) in [("listen", native.as_slice()), ("kafka", earlier)] {
        if let Some(other) = others.iter().copied().find(overlaps) {
            return Err(format!(
                "its {shards} ports overlap those of --{flag} {other}: use others"
            ));
        }
    }
    check_ports(address.port(), shards).map(|()| address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listeners_with_the_same_port_are_told_apart_by_their_hosts() {
        let kafka = Some(vec!["127.0.0.1:9".into(), "127.0.0.2:9".into()]);
        let flags = Flags { kafka, ..Flags::default() };
        let listeners = KafkaListeners::resolve(&flags, 1).unwrap();
        let found = ["127.0.0.1", "127.0.0.2"].map(|host| listeners.advertising(host, 9));
        assert_eq!(found, [Some(0), Some(1)]);
    }

    #[test]
    fn every_shard_needs_a_port() {
        let own = DEFAULT_LISTEN.parse().ok();
        assert!(listening("127.0.0.1:7441", 2, own, &[]).unwrap_err().contains("overlap"));
        assert!(listening("127.0.0.1:7441", 2, None, own.as_slice()).is_err());
        assert!(listening("127.0.0.1:7442", 2, own, &[]).is_ok());
        assert!(listening("127.0.0.1:65534", 2, None, &[]).is_ok());
        assert!(listening("127.0.0.1:65535", 2, None, &[]).unwrap_err().contains("2 shards"));
    }
}
