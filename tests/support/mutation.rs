//! Runs a fuzz target on seeded random mutations of its corpus. Unlike libFuzzer, this has no
//! feedback from coverage, and needs no nightly compiler.

use std::collections::BTreeMap;
use std::panic::catch_unwind;
use std::path::Path;
use std::time::{Duration, Instant};

use ringlog_engine::io::sim::Prng;

/// Values at which arithmetic overflows, or a sign changes.
const EDGES: [i64; 10] =
    [0, 1, 2, -1, -2, i16::MAX as i64, i32::MAX as i64, u32::MAX as i64, i64::MAX, i64::MIN];

fn below(prng: &mut Prng, bound: usize) -> usize {
    prng.below(bound.max(1) as u64) as usize
}

fn edge(prng: &mut Prng) -> i64 {
    EDGES[below(prng, EDGES.len())].wrapping_sub(prng.per_mille(250).into())
}

fn mutate(prng: &mut Prng, input: &mut Vec<u8>, corpus: &[Vec<u8>]) {
    let at = below(prng, input.len());
    let (rest, len) = (input.len() - at, 1 << below(prng, 4));
    let (replaced, bytes) = match below(prng, 8) {
        0 => (1, Vec::from_iter(input.get(at).map(|byte| byte ^ 1 << below(prng, 8)))),
        1 => (below(prng, 2), vec![prng.draw() as u8]),
        2 => (len * (1 + below(prng, 8)), Vec::new()),
        3 => (len, edge(prng).to_be_bytes()[8 - len..].to_vec()),
        // The extremes of a big-endian integer of `len` bytes.
        4 => (len, [i64::MAX, i64::MIN][below(prng, 2)].to_be_bytes()[..len].to_vec()),
        // The next decimal number.
        5 => {
            let Some(start) = (at..input.len()).find(|at| input[*at].is_ascii_digit()) else {
                return;
            };
            let digits = input[start..].iter().take_while(|byte| byte.is_ascii_digit()).count();
            let number = if prng.coin() { edge(prng) } else { prng.below(10) as i64 };
            return drop(input.splice(start..start + digits, number.to_string().into_bytes()));
        }
        // A piece of another input is inserted, or all the rest of it is appended.
        kind => {
            let other = &corpus[below(prng, corpus.len())];
            let other = &other[below(prng, other.len())..];
            if kind == 6 {
                return input.extend(other);
            }
            (below(prng, 2) * rest, other[..below(prng, other.len() + 1)].to_vec())
        }
    };
    input.splice(at..at + replaced.min(rest), bytes);
}

/// Fails with the shortest input for each kind of panic, and saves those inputs.
pub fn run(name: &str, target: fn(&[u8]), corpus: &[Vec<u8>], mutations: u64) {
    let number = |name| std::env::var(name).ok().map(|text| text.parse::<u64>().expect(name));
    let mut prng = Prng::new(number("RINGLOG_SEED").unwrap_or(0));
    let end = number("RINGLOG_FUZZ_SECONDS").map(|time| Instant::now() + Duration::from_secs(time));
    let (mut count, mut failures) = (0, BTreeMap::<String, Vec<u8>>::new());
    while end.map_or(count < mutations, |end| Instant::now() < end) {
        count += 1;
        let mut input = corpus[below(&mut prng, corpus.len())].clone();
        for _ in 0..1 << below(&mut prng, 3) {
            mutate(&mut prng, &mut input, corpus);
        }
        let Err(panic) = catch_unwind(|| target(&input)) else { continue };
        let message = panic.downcast_ref::<String>().map(String::as_str);
        let message = message.or(panic.downcast_ref::<&str>().copied()).unwrap_or_default();
        let kind = message.chars().filter(|one| !one.is_ascii_digit()).take(70).collect();
        let shortest = failures.entry(kind).or_insert(input.clone());
        if input.len() < shortest.len() {
            *shortest = input;
        }
    }
    println!("{name}: {count} mutations");
    let save = |(number, (kind, input)): (u32, (String, Vec<u8>))| {
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{number}"));
        std::fs::write(&path, input).expect("written");
        format!("{}: {kind}", path.display())
    };
    let saved: Vec<String> = (0..).zip(failures).map(save).collect();
    assert!(saved.is_empty(), "copy these to fuzz/corpus/{name}:\n{}", saved.join("\n"));
}
