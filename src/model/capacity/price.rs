//! Prices of machines, in the user's currency.

use std::fmt;

use serde::{Serialize, Serializer};

/// An amount for one month, in hundredths, so that sums are exact.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Price(pub u64);

impl Price {
    /// `None` if it's negative, or more than a billion.
    pub fn of(amount: f64) -> Option<Self> {
        (0.0..=1e9).contains(&amount).then(|| Self((amount * 100.0).round() as u64))
    }

    /// Splits it by weights. The parts add up to the whole: those with the largest remainders are rounded up.
    pub fn split(self, weights: &[f64]) -> Vec<Self> {
        let all: f64 = weights.iter().sum();
        let exact: Vec<f64> = weights.iter().map(|it| if all > 0.0 { self.0 as f64 * it / all } else { 0.0 }).collect();
        let mut parts: Vec<Self> = exact.iter().map(|part| Self(*part as u64)).collect();
        let left = self.0.saturating_sub(parts.iter().copied().sum::<Self>().0);
        let mut order: Vec<usize> = (0..parts.len()).collect();
        order.sort_by(|a, b| exact[*b].fract().total_cmp(&exact[*a].fract()));
        order.into_iter().take(left as usize).for_each(|at| parts[at].0 += 1);
        parts
    }
}

impl std::iter::Sum for Price {
    fn sum<I: Iterator<Item = Self>>(prices: I) -> Self {
        Self(prices.map(|price| price.0).sum())
    }
}

impl fmt::Display for Price {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{}.{:02}", self.0 / 100, self.0 % 100))
    }
}

impl Serialize for Price {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(self.0 as f64 / 100.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_add_up() {
        assert_eq!(Price(100).split(&[1.0, 1.0, 1.0, 0.0]), [Price(34), Price(33), Price(33), Price(0)]);
        assert_eq!(Price(0).split(&[0.0]), [Price(0)]);
        assert_eq!(Price::of(19.99).unwrap().to_string(), "19.99");
        assert_eq!(Price::of(-1.0), None);
    }
}
