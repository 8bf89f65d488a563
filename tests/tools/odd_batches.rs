//! The producer of `scripts/acked_is_readable.sh`. `odd_batches ADDRESS COUNT` sends the hand-made
//! batches to the topic `odd`, and COUNT randomly changed ones for each codec, by Kafka's protocol.
//! It prints the value of each acked record as a line, and on stderr the name of its batch.

#[path = "../support/odd_batches.rs"]
mod odd_batches;

use std::error::Error;
use std::io::{self, BufWriter, Read, Write};
use std::net::TcpStream;

use odd_batches::{batch_of, compressed};
use ringlog_engine::io::sim::Prng;
use ringlog_wire::format::batch::{self, Codec, HEADER_LEN};
use ringlog_wire::format::builder::BatchBuilder;
use ringlog_wire::format::unpack::Unpacker;

const CODECS: [Codec; 5] = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];
/// This is a Produce request of version 7 with acks=1, up to the batch for partition 0 of `odd`.
const REQUEST: &[u8] = b"\0\0\0\x07\0\0\0\0\xff\xff\xff\xff\0\x01\0\0\x75\x30\
    \0\0\0\x01\0\x03odd\0\0\0\x01\0\0\0\0";
/// The position of the error code in the response.
const ERROR_CODE: usize = 21;

fn is_acked(server: &mut TcpStream, batch: &[u8]) -> io::Result<bool> {
    let sized = |bytes: &[u8]| [&(bytes.len() as u32).to_be_bytes(), bytes].concat();
    server.write_all(&sized(&[REQUEST, &sized(batch)].concat()))?;
    let mut len = [0; 4];
    server.read_exact(&mut len)?;
    let mut response = vec![0; u32::from_be_bytes(len) as usize];
    server.read_exact(&mut response)?;
    Ok(response[ERROR_CODE..].starts_with(&[0, 0]))
}

/// Changes a few bytes, mostly in the headers and trailers.
fn change(bytes: &mut Vec<u8>, rng: &mut Prng) {
    for _ in 0..=rng.below(2) {
        let (len, near) = (bytes.len(), rng.below(bytes.len().min(24) as u64) as usize);
        let at = [near, len - 1 - near, rng.below(len as u64) as usize][rng.below(3) as usize];
        let byte = [0, 0x80, 0xff, rng.below(16) as u8, rng.draw() as u8][rng.below(5) as usize];
        match rng.below(6) {
            0 => bytes.insert(at + 1, byte),
            1 if len > 1 => drop(bytes.remove(at)),
            2 => bytes[at] = byte,
            _ => bytes[at] ^= 1 << rng.below(8),
        }
    }
}

fn changed_batch(codec: Codec, seeds: &[&[u8]], rng: &mut Prng) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    for number in 0..=rng.below(4) {
        let words = (0..rng.below(60)).map(|_| ["GET /", " 200 ", "0"][rng.below(3) as usize]);
        let (key, value) = (number.to_string(), String::from_iter(words));
        let key = rng.coin().then_some(key.as_bytes());
        builder.append(key, Some(value.as_bytes()), &[(b"h", key)], number as i64);
    }
    let usual = builder.finish(Codec::None, None).expect("plain");
    let seed = seeds.get(rng.below(2 * seeds.len() as u64 + 1) as usize);
    let header = batch::parse_header(seed.unwrap_or(&usual)).expect("a header");
    let mut payload = seed.unwrap_or(&usual)[HEADER_LEN..].to_vec();
    if seed.is_none() {
        payload = compressed(codec, &payload);
    }
    change(&mut payload, rng);
    batch_of(&header, codec, &payload)
}

fn main() -> Result<(), Box<dyn Error>> {
    let [_, address, count] = &std::env::args().collect::<Vec<_>>()[..] else {
        return Err("usage: odd_batches ADDRESS COUNT".into());
    };
    let (mut server, count) = (TcpStream::connect(address)?, count.parse()?);
    let (mut values, mut unpacker) = (BufWriter::new(io::stdout()), Unpacker::new(u64::MAX));
    let mut offset = 0;
    let mut send = |name: &str, bytes: &[u8]| -> Result<bool, Box<dyn Error>> {
        let is_acked = is_acked(&mut server, bytes)?;
        if is_acked {
            let mut records = unpacker.open_bytes(bytes, &batch::parse_header(bytes)?)?;
            while let Some(read) = records.next() {
                values.write_all(&[read?.record.value.unwrap_or_default(), b"\n"].concat())?;
                eprintln!("{offset} {name}");
                offset += 1;
            }
        }
        Ok(is_acked)
    };
    let (all, mut rng) = (odd_batches::all(), Prng::new(1));
    for odd in &all {
        if !send(&odd.name, &odd.bytes)? && odd.is_readable {
            return Err(format!("{}: it was refused", odd.name).into());
        }
    }
    for codec in CODECS {
        let is_seed = |bytes: &&[u8]| {
            bytes.len() < 256
                && batch::parse_header(bytes).is_ok_and(|it| it.codec() == Some(codec))
        };
        let seeds = Vec::from_iter(all.iter().map(|odd| &odd.bytes[..]).filter(is_seed));
        for _ in 0..count {
            let bytes = changed_batch(codec, &seeds, &mut rng);
            send(&format!("{}: {:02x?}", codec.name(), &bytes[HEADER_LEN..]), &bytes)?;
        }
    }
    Ok(values.flush()?)
}
