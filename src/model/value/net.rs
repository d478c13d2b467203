//! Networks and addresses of one or two IP families.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use serde::Serialize;

use super::invalid::{Invalid, serde_as_text};

/// One of the two IP families.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Family {
    /// IPv4, addresses of 32 bits.
    V4,
    /// IPv6, addresses of 128 bits.
    V6,
}

impl Family {
    /// Bits of an address.
    pub const fn bits(self) -> u8 {
        match self {
            Self::V4 => 32,
            Self::V6 => 128,
        }
    }
}

impl std::fmt::Display for Family {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Self::V4 => "IPv4",
            Self::V6 => "IPv6",
        })
    }
}

/// Anything that belongs to one IP family.
pub trait HasFamily {
    /// Its family.
    fn family(&self) -> Family;
}

impl HasFamily for IpAddr {
    fn family(&self) -> Family {
        if self.is_ipv4() { Family::V4 } else { Family::V6 }
    }
}

/// A network: an address whose host bits are all zero, and a prefix length.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Cidr {
    network: IpAddr,
    prefix: u8,
}
serde_as_text!(Cidr);

impl Cidr {
    /// The subnet of an interface's address: `10.0.0.0/24` for `10.0.0.11/24`.
    pub fn around(address: &str) -> Option<Self> {
        let (ip, prefix) = address.split_once('/')?;
        let (ip, prefix): (IpAddr, u8) = (ip.parse().ok()?, prefix.parse().ok()?);
        let family = ip.family();
        (prefix <= family.bits())
            .then(|| Self { network: from_number(family, number(ip) & mask(family, prefix)), prefix })
    }

    /// The network with this address and prefix length.
    ///
    /// # Errors
    /// The prefix is longer than an address, or the address has host bits set (the hint shows the right network).
    pub fn new(address: IpAddr, prefix: u8) -> Result<Self, Invalid> {
        let (family, bits) = (address.family(), address.family().bits());
        if prefix > bits {
            return Err(Invalid::new(format!(
                "the prefix length of an {family} network is at most {bits}, not {prefix}"
            )));
        }
        let network = from_number(family, number(address) & mask(family, prefix));
        if network != address {
            return Err(Invalid::new(format!(
                "`{address}/{prefix}` is an address in a network, not the network itself"
            ))
            .hint(format!("the network is `{network}/{prefix}`")));
        }
        Ok(Self { network, prefix })
    }

    /// The prefix length.
    pub const fn prefix(&self) -> u8 {
        self.prefix
    }

    /// How many bits are left for hosts.
    pub fn host_bits(&self) -> u8 {
        self.family().bits() - self.prefix
    }

    /// Whether the address is in this network. Always false for the other family.
    pub fn contains(&self, address: IpAddr) -> bool {
        self.family() == address.family() && number(address) & mask(self.family(), self.prefix) == number(self.network)
    }

    /// How many addresses of this network come before this one, if it's in it.
    pub fn index_of(&self, address: IpAddr) -> Option<u128> {
        self.contains(address).then(|| number(address) - number(self.network))
    }

    /// Whether the networks have any address in common.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.contains(other.network) || other.contains(self.network)
    }

    /// How many subnets with the prefix length `mask` fit; 0 if `mask` is shorter than this prefix or longer than an address.
    /// At most `u64::MAX`.
    pub fn subnets(&self, mask: u8) -> u64 {
        if mask < self.prefix || mask > self.family().bits() {
            return 0;
        }
        1_u64.checked_shl(u32::from(mask - self.prefix)).unwrap_or(u64::MAX)
    }
}

impl HasFamily for Cidr {
    fn family(&self) -> Family {
        self.network.family()
    }
}

impl std::fmt::Display for Cidr {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(&format!("{}/{}", self.network, self.prefix))
    }
}

impl FromStr for Cidr {
    type Err = Invalid;

    /// Reads `10.244.0.0/16` or `fd00:10::/56`.
    fn from_str(text: &str) -> Result<Self, Invalid> {
        let refused = || {
            Invalid::new(format!("`{}` is not a network", text.escape_debug()))
                .hint("write it as address and prefix length, such as `10.244.0.0/16`")
        };
        let (address, prefix) = text.split_once('/').ok_or_else(refused)?;
        let plain = !prefix.is_empty() && prefix.bytes().all(|b| b.is_ascii_digit());
        let prefix = plain.then(|| prefix.parse().ok()).flatten();
        Self::new(address.parse().map_err(|_| refused())?, prefix.ok_or_else(refused)?)
    }
}

/// Addresses for services: a network, or a range such as `10.0.0.200-10.0.0.220`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct AddressRange {
    first: IpAddr,
    last: IpAddr,
}

impl AddressRange {
    /// Whether the address is in this range. Always false for the other family.
    pub fn contains(&self, address: IpAddr) -> bool {
        (self.first..=self.last).contains(&address)
    }

    /// Whether range and network have any address in common.
    pub fn overlaps(&self, network: &Cidr) -> bool {
        self.contains(network.network) || network.contains(self.first)
    }
}

impl FromStr for AddressRange {
    type Err = Invalid;

    fn from_str(text: &str) -> Result<Self, Invalid> {
        if text.contains('/') {
            let network: Cidr = text.parse()?;
            let hosts = !mask(network.family(), network.prefix);
            let last = from_number(network.family(), number(network.network) | hosts);
            return Ok(Self { first: network.network, last });
        }
        match text.split_once('-').map(|(first, last)| (first.parse::<IpAddr>(), last.parse::<IpAddr>())) {
            Some((Ok(first), Ok(last))) if first.family() == last.family() && first <= last => Ok(Self { first, last }),
            _ => Err(Invalid::new(format!("`{}` is not a range of addresses", text.escape_debug()))
                .hint("write the first and the last address, such as `10.0.0.200-10.0.0.220`")),
        }
    }
}

/// One value, or two of different families. As in Kubernetes, the first is the primary one.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Families<T> {
    first: T,
    second: Option<T>,
}

impl<T: HasFamily> Families<T> {
    /// A single value.
    pub const fn one(first: T) -> Self {
        Self { first, second: None }
    }

    /// The values of a list, its order kept.
    ///
    /// # Errors
    /// The list is empty, has more than two values, or two of the same family.
    pub fn new(values: impl IntoIterator<Item = T>) -> Result<Self, Invalid> {
        let mut values = values.into_iter();
        let (Some(first), second, None) = (values.next(), values.next(), values.next()) else {
            return Err(Invalid::new("set one value, or two with different IP families"));
        };
        match &second {
            Some(second) if second.family() == first.family() => {
                Err(Invalid::new(format!("both values are {}: two values need different IP families", first.family())))
            }
            _ => Ok(Self { first, second }),
        }
    }

    /// The value of the primary family.
    pub const fn primary(&self) -> &T {
        &self.first
    }

    /// The values, primary first.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        std::iter::once(&self.first).chain(&self.second)
    }

    /// The value of this family, if any.
    pub fn of(&self, family: Family) -> Option<&T> {
        self.iter().find(|value| value.family() == family)
    }

    /// The families, primary first.
    pub fn families(&self) -> Vec<Family> {
        self.iter().map(HasFamily::family).collect()
    }

    /// Whether there are two.
    pub const fn is_dual(&self) -> bool {
        self.second.is_some()
    }
}

impl FromStr for Families<IpAddr> {
    type Err = Invalid;

    /// Reads `10.0.0.11` or `10.0.0.11,fd00::11`.
    fn from_str(text: &str) -> Result<Self, Invalid> {
        let ip = |text: &str| {
            text.parse::<IpAddr>().map_err(|_| Invalid::new(format!("`{}` is not an IP address", text.escape_debug())))
        };
        Self::new(text.split(',').map(ip).collect::<Result<Vec<_>, _>>()?)
    }
}

impl<T: HasFamily + std::fmt::Display> std::fmt::Display for Families<T> {
    /// The values separated by commas, as in Kubernetes' flags.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let values: Vec<String> = self.iter().map(ToString::to_string).collect();
        f.pad(&values.join(","))
    }
}

impl<T: HasFamily + Serialize> Serialize for Families<T> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

/// The address as a number.
fn number(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(v4) => u32::from(v4).into(),
        IpAddr::V6(v6) => v6.into(),
    }
}

/// The address for a number. For IPv4 only the low 32 bits count.
#[expect(clippy::cast_possible_truncation, reason = "an IPv4 number has 32 bits")]
fn from_number(family: Family, number: u128) -> IpAddr {
    match family {
        Family::V4 => Ipv4Addr::from(number as u32).into(),
        Family::V6 => Ipv6Addr::from(number).into(),
    }
}

/// Ones for the prefix, zeros for the rest.
fn mask(family: Family, prefix: u8) -> u128 {
    let host_bits = u32::from(family.bits() - prefix);
    u128::MAX.checked_shl(host_bits).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cidr(text: &str) -> Cidr {
        text.parse().unwrap()
    }

    #[test]
    fn reads_networks_only() {
        for good in ["10.244.0.0/16", "0.0.0.0/0", "fd00:10::/56", "::/0", "10.0.0.1/32", "::1/128"] {
            assert_eq!(cidr(good).to_string(), good);
        }
        for bad in
            ["10.244.0.0", "10.244.0.0/33", "10.244.0.1/16", "/16", "10.244.0.0/", "10.244.0.0/+8", "x/8", "::/129"]
        {
            assert!(bad.parse::<Cidr>().is_err(), "{bad:?}");
        }
        let refused = "10.244.7.1/16".parse::<Cidr>().unwrap_err();
        assert_eq!(refused.way_out(), Some("the network is `10.244.0.0/16`"));
    }

    #[test]
    fn ranges_have_a_first_and_a_last_address() {
        for good in ["10.0.0.200-10.0.0.220", "10.0.0.192/28", "fd00::1-fd00::9"] {
            assert!(good.parse::<AddressRange>().is_ok(), "{good}");
        }
        for bad in ["", "10.0.0.200", "10.0.0.9-10.0.0.1", "10.0.0.1-fd00::9", "10.0.0.200-220", "a-b"] {
            assert!(bad.parse::<AddressRange>().is_err(), "{bad:?}");
        }
        let range: AddressRange = "10.0.0.192/28".parse().unwrap();
        let has = |ip: &str| range.contains(ip.parse().unwrap());
        let ips = ["10.0.0.191", "10.0.0.192", "10.0.0.207", "10.0.0.208", "::1"];
        assert_eq!(ips.map(has), [false, true, true, false, false]);
        assert!(range.overlaps(&cidr("10.0.0.200/30")) && range.overlaps(&cidr("10.0.0.0/8")));
        assert!(!range.overlaps(&cidr("10.0.0.0/25")));
    }

    #[test]
    fn contains_and_overlaps() {
        let pods = cidr("10.244.0.0/16");
        assert!(pods.contains([10, 244, 255, 255].into()));
        assert!(!pods.contains([10, 245, 0, 0].into()));
        assert!(!cidr("0.0.0.0/0").contains("::1".parse().unwrap()));
        assert!(pods.overlaps(&cidr("10.0.0.0/8")) && cidr("10.0.0.0/8").overlaps(&pods));
        assert!(!pods.overlaps(&cidr("10.96.0.0/12")));
    }

    #[test]
    fn node_subnets() {
        assert_eq!(cidr("10.244.0.0/16").subnets(24), 256);
        assert_eq!(cidr("10.244.0.0/16").subnets(15), 0);
        assert_eq!(cidr("fd00::/8").subnets(128), u64::MAX);
    }

    #[test]
    fn families_are_one_or_two_different_ones() {
        let dual = Families::new([cidr("10.0.0.0/8"), cidr("fd00::/8")]).unwrap();
        assert_eq!(dual.to_string(), "10.0.0.0/8,fd00::/8");
        assert_eq!(dual.of(Family::V6), Some(&cidr("fd00::/8")));
        assert!(Families::new([cidr("10.0.0.0/8"), cidr("11.0.0.0/8")]).is_err());
        assert!(Families::<Cidr>::new([]).is_err());
    }

    #[test]
    fn reads_the_ips_of_a_node() {
        for good in ["10.0.0.11", "fd00::11", "10.0.0.11,fd00::11"] {
            assert_eq!(good.parse::<Families<IpAddr>>().unwrap().to_string(), good);
        }
        for bad in ["", "w1", "10.0.0.11,", "10.0.0.11,10.0.0.12", "10.0.0.0/8"] {
            assert!(bad.parse::<Families<IpAddr>>().is_err(), "{bad:?}");
        }
    }
}
