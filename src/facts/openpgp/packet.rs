//! The framing of OpenPGP files: armor, packets, subpackets and numbers.

use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::NotOneKey;

pub const SIGNATURE: u8 = 2;
pub const PRIMARY_KEY: u8 = 6;
pub const USER_ID: u8 = 13;
pub const SUBKEY: u8 = 14;
pub const USER_ATTRIBUTE: u8 = 17;

/// The binary content of an armored file; `None` if the file isn't armored.
pub fn dearmor(file: &[u8]) -> Option<Result<Vec<u8>, NotOneKey>> {
    let text = std::str::from_utf8(file).ok()?;
    let (_, block) = text.split_once("-----BEGIN PGP PUBLIC KEY BLOCK-----")?;
    Some(decode_armor(block).ok_or(NotOneKey))
}

/// Decodes the text after the marker that begins an armored block.
pub(super) fn decode_armor(block: &str) -> Option<Vec<u8>> {
    // An empty line ends the headers, and the checksum starts with `=`.
    let lines = block.lines().map(str::trim).skip(1).skip_while(|line| !line.is_empty());
    let body: String = lines.take_while(|line| !line.starts_with(['=', '-'])).collect();
    STANDARD.decode(body).ok()
}

/// The tag and body of the first packet, and the remaining bytes (RFC 4880, 4.2).
pub fn read(bytes: &[u8]) -> Option<(u8, &[u8], &[u8])> {
    let (head, rest) = bytes.split_first()?;
    let (tag, (length, rest)) = match head {
        0xc0.. => (head & 0x3f, length(rest)?),
        0x80.. => {
            let octets = [1, 2, 4].get(usize::from(head & 3))?;
            let (length, rest) = rest.split_at_checked(*octets)?;
            ((head >> 2) & 0xf, (length.iter().fold(0, |sum, octet| (sum << 8) | usize::from(*octet)), rest))
        }
        _ => return None,
    };
    let (body, rest) = rest.split_at_checked(length)?;
    Some((tag, body, rest))
}

/// A packet with the header that gpg writes, which has room for tags up to 15.
pub fn write(tag: u8, body: &[u8]) -> Vec<u8> {
    let (kind, octets) = match body.len() {
        ..0x100 => (0, 1),
        0x100..0x1_0000 => (1, 2),
        _ => (2, 4),
    };
    let length = body.len().to_be_bytes();
    [&[0x80 | (tag << 2) | kind][..], &length[length.len() - octets..], body].concat()
}

/// A length in one, two or five octets, and the remaining bytes. Partial lengths only occur in data, not in keys.
fn length(bytes: &[u8]) -> Option<(usize, &[u8])> {
    match *bytes {
        [one @ ..192, ref rest @ ..] => Some((one.into(), rest)),
        [one @ ..224, two, ref rest @ ..] => Some((((usize::from(one) - 192) << 8) + usize::from(two) + 192, rest)),
        [255, a, b, c, d, ref rest @ ..] => Some((u32::from_be_bytes([a, b, c, d]).try_into().ok()?, rest)),
        _ => None,
    }
}

/// A number of any size without leading zeros, and the remaining bytes.
pub fn number(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (bits, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(usize::from(u16::from_be_bytes(*bits)).div_ceil(8))
}

/// A subpacket area, and the remaining bytes.
pub fn area(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(u16::from_be_bytes(*length).into())
}

/// The value of the last subpacket with this type.
pub fn subpacket(mut area: &[u8], wanted: u8) -> Option<&[u8]> {
    let mut found = None;
    while !area.is_empty() {
        let (size, rest) = length(area)?;
        let (subpacket, rest) = rest.split_at_checked(size)?;
        // The highest bit marks critical subpackets.
        if subpacket.first()? & 0x7f == wanted {
            found = Some(&subpacket[1..]);
        }
        area = rest;
    }
    found
}

/// A subpacket of less than 8 KiB.
pub fn write_subpacket(kind: u8, value: &[u8]) -> Option<Vec<u8>> {
    let length = match u16::try_from(value.len() + 1).ok()? {
        short @ ..192 => short.to_be_bytes()[1..].to_vec(),
        long @ 192..8384 => (long - 192 + (192 << 8)).to_be_bytes().to_vec(),
        _ => return None,
    };
    Some([&length[..], &[kind], value].concat())
}

/// A number in its shortest form.
pub fn write_number(value: &[u8]) -> Option<Vec<u8>> {
    let value = &value[value.iter().position(|octet| *octet != 0)?..];
    let bits = u32::try_from(value.len() * 8).ok()? - value[0].leading_zeros();
    Some([&u16::try_from(bits).ok()?.to_be_bytes()[..], value].concat())
}
