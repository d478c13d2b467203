use proptest::prelude::*;

use super::*;

/// A made-up key of this type in its binary form.
fn blob(algorithm: &str, fill: u8) -> Vec<u8> {
    let mut blob = u32::try_from(algorithm.len()).unwrap().to_be_bytes().to_vec();
    blob.extend_from_slice(algorithm.as_bytes());
    blob.extend_from_slice(&[0, 0, 0, 4, fill, fill, fill, fill]);
    blob
}

fn key(fill: u8) -> String {
    format!("ssh-ed25519 {}", STANDARD.encode(blob("ssh-ed25519", fill)))
}

fn record(host: &str, text: &(impl AsRef<[u8]> + ?Sized)) -> Record {
    let mut record = Record::default();
    record.read(host, Path::new("kh"), text.as_ref());
    record
}

fn judge(host: &str, text: &(impl AsRef<[u8]> + ?Sized)) -> Verdict {
    record(host, text).judge(&blob("ssh-ed25519", 1))
}

fn line(n: usize) -> String {
    format!("kh:{n}")
}

#[test]
fn plain_hosts_ports_wildcards_and_negation() {
    let k = key(1);
    for hosts in ["cp1", "a,cp1,b", "cp?", "*", "c*1", "CP1", "*.x,cp*"] {
        assert_eq!(judge("cp1", &format!("# c\n\n{hosts} {k} comment here\n")), Verdict::Known, "{hosts}");
    }
    for hosts in ["cp", "cp11", "!cp1,*", "*,!cp1", "c?", "!cp2", "[cp1]:22", "cp1.x", ""] {
        assert_eq!(judge("cp1", &format!("{hosts} {k}")), Verdict::Unknown, "{hosts}");
    }
    assert_eq!(judge("[cp1]:2222", &format!("[cp1]:2222 {k}")), Verdict::Known);
    assert_eq!(judge("[cp1]:2222", &format!("cp1 {k}")), Verdict::Unknown);
    assert_eq!(judge("cp1", &format!("\tcp1\t {}\r", k.replace(' ', "\t"))), Verdict::Known);
}

#[test]
fn hashed_hosts() {
    let salt = STANDARD.encode([7; 20]);
    let hash = |host: &str| {
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &[7; 20]);
        STANDARD.encode(hmac::sign(&key, host.as_bytes()))
    };
    let text = format!("|1|{salt}|{} {}", hash("[10.0.0.1]:2222"), key(1));
    assert_eq!(judge("[10.0.0.1]:2222", &text), Verdict::Known);
    assert_eq!(judge("10.0.0.1", &text), Verdict::Unknown);
    assert_eq!(judge("cp1", &format!("|1|broken|broken {}", key(1))), Verdict::Unknown);
}

#[test]
fn another_key_of_any_type_counts_as_changed() {
    assert_eq!(judge("cp1", &format!("\ncp1 {}\n", key(2))), Verdict::Changed(line(2)));
    let future = format!("cp1 ssh-mldsa-65 {}", STANDARD.encode(blob("ssh-mldsa-65", 1)));
    assert_eq!(judge("cp1", &future), Verdict::Changed(line(1)));
    // One matching key is enough.
    assert_eq!(judge("cp1", &format!("cp1 {}\ncp1 {}", key(2), key(1))), Verdict::Known);
}

#[test]
fn revoked_keys_are_refused_even_where_known() {
    let text = format!("cp1 {}\n@revoked * {}", key(1), key(1));
    assert_eq!(judge("cp1", &text), Verdict::Revoked(line(2)));
    assert_eq!(judge("cp1", &format!("@revoked * {}", key(2))), Verdict::Unknown);
}

#[test]
fn files_can_revoke_the_keys_in_the_inventory_but_add_none() {
    let mut record = Record::of(&[key(1).parse().unwrap()]);
    record.read("cp1", Path::new("kh"), format!("cp1 {}", key(2)).as_bytes());
    assert_eq!(record.judge(&blob("ssh-ed25519", 1)), Verdict::Known);
    assert!(matches!(record.judge(&blob("ssh-ed25519", 2)), Verdict::Changed(_)));
    record.read("cp1", Path::new("kh"), format!("@revoked * {}", key(1)).as_bytes());
    assert_eq!(record.judge(&blob("ssh-ed25519", 1)), Verdict::Revoked(line(1)));
}

/// `Müller@host` in Latin-1: ssh-keygen writes comments in the user's encoding.
#[test]
fn lines_in_any_encoding_count() {
    let latin = |line: String| line.into_bytes().into_iter().chain(*b" M\xfcller@host\n").collect::<Vec<u8>>();
    assert_eq!(judge("cp1", &latin(format!("cp1 {}", key(2)))), Verdict::Changed(line(1)));
    assert_eq!(judge("cp1", &latin(format!("cp1 {}", key(1)))), Verdict::Known);
    assert_eq!(judge("cp1", &latin(format!("@revoked * {}", key(1)))), Verdict::Revoked(line(1)));
    let hosts = [b"m\xfcller,cp1 ", key(2).as_bytes()].concat();
    assert_eq!(judge("cp1", &hosts), Verdict::Changed(line(1)));
}

#[test]
fn a_ca_is_not_a_host_key() {
    let record = record("cp1", &format!("@cert-authority * {}", key(1)));
    assert_eq!((record.judge(&blob("ssh-ed25519", 1)), record.cas().len()), (Verdict::Unknown, 1));
}

#[test]
fn only_lines_with_a_marker_count_on_every_port() {
    let host = "[cp1.example]:2222";
    assert_eq!(record(host, &format!("@cert-authority *.example {}", key(1))).cas().len(), 1);
    assert_eq!(judge(host, &format!("@revoked *.example {}", key(1))), Verdict::Revoked(line(1)));
    assert_eq!(judge(host, &format!("*.example {}", key(1))), Verdict::Unknown);
    assert_eq!(record(host, &format!("@cert-authority *.other {}", key(1))).cas(), []);
}

#[test]
fn unreadable_lines_are_skipped_and_noted_only_for_their_own_host() {
    let text = format!("cp1\ncp1 ssh-rsa !!!\ncp1 ssh-rsa {}\ncp2 x y\ncp1 {}", STANDARD.encode([0, 0]), key(1));
    let record = record("cp1", &text);
    assert_eq!(record.judge(&blob("ssh-ed25519", 1)), Verdict::Known);
    assert_eq!(record.notes.len(), 3, "{:?}", record.notes);
    assert_eq!(record.algorithms().collect::<Vec<_>>(), ["ssh-ed25519"]);
}

proptest! {
    #[test]
    fn no_file_panics_or_grants_trust(bytes in proptest::collection::vec(any::<u8>(), 0..400)) {
        let mut record = Record::default();
        record.read("cp1", Path::new("kh"), &bytes);
        prop_assert!(record.judge(&blob("ssh-ed25519", 1)) != Verdict::Known);
    }

    #[test]
    fn no_line_panics(text in "[@|!*?,\\[\\]a-c1 =#\t]{0,60}") {
        record("cp1", &text);
    }
}

/// No damage makes a key known that isn't in the file, and none hides a revocation in another file.
#[test]
fn fuzz_known_hosts() {
    let (good, other) = (key(1), key(2));
    let samples = [
        format!("cp1,10.0.0.1 {good} me@here\n# old\n[cp1]:2222 {other}\n*.lab,!db.lab {other}\n"),
        format!("@cert-authority * {other}\n@revoked cp? {other}\n|1|c2FsdA==|aGFzaA== {good}\ncp* {good}\r\n"),
    ];
    let pieces = ["@revoked ", "@cert-authority ", "|1|", "cp1", "ssh-rsa ", "AAAA", "////", "*", "?", "!", "="];
    crate::input::testing::fuzz_with(&samples.each_ref().map(String::as_str), &pieces, |input| {
        let (mut found, wanted) = (record("cp1", input), blob("ssh-ed25519", 1));
        let entries = found.keys.len() + found.cas.len() + found.revoked.len() + found.notes.len();
        assert!(entries <= input.split(|b| *b == b'\n').count());
        if found.judge(&wanted) == Verdict::Known {
            assert!(String::from_utf8_lossy(input).contains(&good["ssh-ed25519 ".len()..]));
        }
        found.read("cp1", Path::new("company"), format!("@revoked * {good}").as_bytes());
        assert!(matches!(found.judge(&wanted), Verdict::Revoked(_)));
        let mut pinned = Record::of(&[HostKey { algorithm: "ssh-ed25519".into(), blob: blob("ssh-ed25519", 3) }]);
        pinned.read("cp1", Path::new("kh"), input);
        assert!(pinned.judge(&wanted) != Verdict::Known && pinned.cas().is_empty());
    });
}
