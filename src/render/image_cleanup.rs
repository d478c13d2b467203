//! When the kubelet deletes unused images.
//!
//! By default, it lets them fill 80 to 85 % of the disk. That raises the alert DiskAlmostFull on healthy nodes, and leaves too
//! little space for logs on small disks.

use serde_json::{Map, Value};

/// The cleanup starts at this percentage of the disk.
const HIGH: &str = "imageGCHighThresholdPercent";
/// The cleanup stops at this percentage. The kubelet doesn't start unless it's below the other one.
const LOW: &str = "imageGCLowThresholdPercent";
pub(crate) const KEYS: [&str; 2] = [HIGH, LOW];

const KUBELET_DEFAULT_HIGH: u64 = 85;
const KUBELET_DEFAULT_LOW: u64 = 80;

/// The settings to add to the user's overrides. If the user sets only one threshold, the other one keeps the kubelet's default,
/// unless the kubelet would refuse that pair.
pub(crate) fn thresholds(overrides: &Map<String, Value>) -> Map<String, Value> {
    let percent = |key| overrides.get(key).and_then(Value::as_u64);
    let added = match (percent(HIGH), percent(LOW)) {
        _ if !KEYS.iter().any(|key| overrides.contains_key(*key)) => vec![(HIGH, 75), (LOW, 70)],
        (Some(high), None) if high <= KUBELET_DEFAULT_LOW => vec![(LOW, high.saturating_sub(5))],
        (None, Some(low)) if low >= KUBELET_DEFAULT_HIGH => vec![(HIGH, low.saturating_add(5).min(100))],
        _ => Vec::new(),
    };
    added.into_iter().map(|(key, percent)| (key.to_owned(), percent.into())).collect()
}
