//! Kafka's default partitioner for keyed records.
//!
//! Programs that use both servers, or join topics by key, need the same mapping everywhere.

/// The partition for a key. `partitions` is the number of all the topic's partitions, offline ones
/// included, so that a key keeps its partition while a disk is away. An empty key counts as a key.
///
/// # Panics
/// If `partitions` is 0.
pub fn partition_for_key(key: &[u8], partitions: u32) -> u32 {
    assert!(partitions > 0, "a topic has a partition");
    (murmur2(key) & i32::MAX).cast_unsigned() % partitions
}

/// The Murmur2 hash with Kafka's seed. The result is signed, as in Java.
fn murmur2(bytes: &[u8]) -> i32 {
    const SEED: u32 = 0x9747_b28c;
    const MULTIPLIER: u32 = 0x5bd1_e995;
    const SHIFT: u32 = 24;
    // Java hashes the length as a 32-bit int, which fits any key.
    let mut hash = SEED ^ bytes.len() as u32;
    let (words, rest) = bytes.as_chunks::<4>();
    for word in words {
        let mut mixed = u32::from_le_bytes(*word).wrapping_mul(MULTIPLIER);
        mixed ^= mixed >> SHIFT;
        hash = hash.wrapping_mul(MULTIPLIER) ^ mixed.wrapping_mul(MULTIPLIER);
    }
    if !rest.is_empty() {
        for (at, byte) in rest.iter().enumerate() {
            hash ^= u32::from(*byte) << (8 * at);
        }
        hash = hash.wrapping_mul(MULTIPLIER);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(MULTIPLIER);
    (hash ^ (hash >> 15)).cast_signed()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected hashes come from `Utils.murmur2` of kafka-clients 4.3.1.
    #[test]
    fn hashes_are_those_of_kafkas_java_client() {
        let text: [(&[u8], i32); 6] = [
            (b"21", -973_932_308),
            (b"foobar", -790_332_482),
            (b"a-little-bit-long-string", -985_981_536),
            (b"a-little-bit-longer-string", -1_486_304_829),
            (b"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58_897_971),
            (b"abc", 479_470_107),
        ];
        for (key, hash) in text {
            assert_eq!(murmur2(key), hash, "{}", String::from_utf8_lossy(key));
        }
        // Every length from 0 to 8, since the last 0 to 3 bytes are hashed differently. Some of
        // these bytes are negative in Java.
        let bytes = [0x80, 0xff, 0x7f, 0x90, 0xfe, 0x00, 0xc3, 0xa9];
        let by_length = [
            275_646_681,
            857_690_492,
            -80_095_470,
            -1_765_891_516,
            -1_289_802_336,
            -475_383_013,
            1_347_117_867,
            2_015_385_610,
            -786_158_495,
        ];
        for (len, hash) in by_length.into_iter().enumerate() {
            assert_eq!(murmur2(&bytes[..len]), hash, "{len} bytes");
        }
    }

    /// The expected partitions, for topics with 3, 12 and 1000, come from
    /// `BuiltInPartitioner.partitionForKey` of kafka-clients 4.3.1.
    #[test]
    fn keys_lead_to_the_partitions_that_kafkas_producer_chooses() {
        for (key, partitions) in [
            ("", [0, 9, 681]),
            ("kitchen", [1, 7, 619]),
            ("hall", [0, 3, 187]),
            ("user-1", [2, 8, 828]),
            ("user-2", [2, 8, 856]),
            ("\u{e9}", [0, 3, 271]),
        ] {
            let chosen = [3, 12, 1000].map(|count| partition_for_key(key.as_bytes(), count));
            assert_eq!(chosen, partitions, "{key:?}");
        }
    }
}
