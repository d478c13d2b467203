//! Periods of the past, as options take them.

/// Parses `90s`, `15m`, `2h`, `7d` or `4w` into seconds.
pub fn seconds(text: &str) -> Result<u64, &'static str> {
    let units = [('s', 1), ('m', 60), ('h', 3600), ('d', 86_400), ('w', 604_800)];
    let with = |(unit, seconds): (char, u64)| {
        let number = text.strip_suffix(unit).filter(|it| !it.starts_with('+'))?;
        Some(u64::from(number.parse::<u16>().ok()?) * seconds)
    };
    units.into_iter().find_map(with).ok_or("write it as 90s, 15m, 2h, 7d or 4w")
}
