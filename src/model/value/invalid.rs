//! Why a value was refused: the error of all constructors in `model`.

/// A refused value: the reason and, if possible, a hint.
///
/// The message is complete without the value's position; the caller adds where it was read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Invalid {
    message: String,
    hint: Option<String>,
}

impl Invalid {
    /// A refusal with its reason.
    pub fn new(message: impl Into<String>) -> Self {
        Self { message: message.into(), hint: None }
    }

    /// Adds a hint.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// The reason, without the hint.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// The hint, if the reason alone isn't enough.
    pub fn way_out(&self) -> Option<&str> {
        self.hint.as_deref()
    }
}

/// Implements the common traits of newtypes over checked text: `as_str`, `Display`, `FromStr`, `TryFrom<String>` and serde as a
/// plain string. The type provides `fn check(text: &str) -> Result<(), Invalid>`.
macro_rules! checked_text {
    ($type:ident) => {
        impl $type {
            /// Creates the value if the text is valid.
            ///
            /// # Errors
            /// The text is invalid; the message says why.
            pub fn new(text: impl Into<String>) -> Result<Self, $crate::model::value::invalid::Invalid> {
                let text = text.into();
                Self::check(&text)?;
                Ok(Self(text))
            }

            /// The text itself.
            #[allow(dead_code, reason = "not every text is asked for as one")]
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(&self.0)
            }
        }

        impl AsRef<str> for $type {
            fn as_ref(&self) -> &str {
                &self.0
            }
        }

        impl std::str::FromStr for $type {
            type Err = $crate::model::value::invalid::Invalid;
            fn from_str(text: &str) -> Result<Self, Self::Err> {
                Self::new(text)
            }
        }

        impl TryFrom<String> for $type {
            type Error = $crate::model::value::invalid::Invalid;
            fn try_from(text: String) -> Result<Self, Self::Error> {
                Self::new(text)
            }
        }

        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(&self.0)
            }
        }

        impl<'de> serde::Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = String::deserialize(deserializer)?;
                Self::new(text).map_err(serde::de::Error::custom)
            }
        }
    };
}

/// Implements serde through `Display` and `FromStr`, for newtypes over other types than text.
macro_rules! serde_as_text {
    ($type:ident $(<const $size:ident: usize>)?) => {
        impl $(<const $size: usize>)? serde::Serialize for $type $(<$size>)? {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de $(, const $size: usize)?> serde::Deserialize<'de> for $type $(<$size>)? {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = String::deserialize(deserializer)?;
                text.parse().map_err(serde::de::Error::custom)
            }
        }
    };
}

pub(crate) use checked_text;
pub(crate) use serde_as_text;
