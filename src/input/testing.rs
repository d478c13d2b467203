//! Seeded fuzzing of readers.

use std::panic::{self, AssertUnwindSafe};
use std::time::{Duration, Instant};

use rand::{Rng, SeedableRng, rngs::StdRng, seq::IndexedRandom};

/// Pieces that mean something to one of the readers.
#[rustfmt::skip]
const PIECES: &[&str] = &[
    "\n", "\r", "\r\n", "\t", " ", "  ", "\0", "\u{feff}", "\u{85}", "\u{2028}", "ä", "🚀", "---", "\n---\n", "\n...\n", "- ", "? ",
    ": ", ",", "#", "[", "]", "{", "}", "'", "\"", "\\", "\\ud83d", "|", ">", "|2+", "&a ", "*a", "<<: ", "!!int ", "!!binary ",
    "!x ", "%YAML 1.1\n", "~", "yes", "0x", "0644", "_", "1e999", ".inf", "${", "{{", "List", "items: ", "metadata: ",
];

/// Calls `check` with mutations of the samples: 2,000 times, or for `KBOOTSTRAP_FUZZ_SECONDS`. Inputs have at most 4 KiB.
///
/// # Panics
/// With the input, if `check` does.
pub fn fuzz(samples: &[&str], check: impl FnMut(&[u8])) {
    fuzz_with(samples, &[], check);
}

/// The same as [`fuzz`], with more pieces that mean something to this reader.
///
/// # Panics
/// With the input, if `check` does.
pub fn fuzz_with(samples: &[&str], own: &[&str], mut check: impl FnMut(&[u8])) {
    let seconds = std::env::var("KBOOTSTRAP_FUZZ_SECONDS").ok().map(|text| text.parse().expect("a number of seconds"));
    let end = seconds.map(|seconds| Instant::now() + Duration::from_secs(seconds));
    let (mut rng, mut count) = (StdRng::seed_from_u64(1), 0);
    while end.map_or(count < 2000, |end| Instant::now() < end) {
        let mut bytes = samples[count % samples.len()].as_bytes().to_vec();
        for _ in 0..*[1, 1, 2, 2, 3, 5, 12].choose(&mut rng).expect("a choice") {
            mutate(&mut bytes, own, &mut rng);
        }
        let result = panic::catch_unwind(AssertUnwindSafe(|| check(&bytes)));
        assert!(result.is_ok(), "input {count}: {}", bytes.escape_ascii());
        count += 1;
    }
    println!("{count} inputs");
}

fn mutate(bytes: &mut Vec<u8>, own: &[&str], rng: &mut StdRng) {
    let mut range = |longest: usize| {
        let start = rng.random_range(0..=bytes.len());
        start..bytes.len().min(start + rng.random_range(0..=longest))
    };
    let (mut replaced, other) = (range(6), range(40));
    let new = match rng.random_range(0..16) {
        0 => vec![rng.random()],
        1 => bytes[other].repeat(rng.random_range(2..150)),
        2 | 3 => Vec::new(),
        4..7 => bytes[other].to_vec(),
        7..12 if !own.is_empty() => own.choose(rng).expect("a piece").as_bytes().to_vec(),
        _ => PIECES.choose(rng).expect("a piece").as_bytes().to_vec(),
    };
    if !new.is_empty() && rng.random() {
        replaced.end = replaced.start;
    }
    bytes.splice(replaced, new);
    bytes.truncate(4096);
}
