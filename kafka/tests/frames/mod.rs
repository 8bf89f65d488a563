//! Reads `frames.txt`. The tests of the server use these frames, too.

/// A request and a response of each `ApiKey` in each version.
pub fn all() -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
    include_str!("../frames.txt").lines().skip(1).map(|line| {
        let mut frames = line.split(' ').skip(2).map(unhex);
        (frames.next().unwrap(), frames.next().unwrap())
    })
}

fn unhex(text: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).unwrap();
    (0..text.len()).step_by(2).map(byte).collect()
}
