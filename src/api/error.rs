//! Errors between the operator's machine and the Kubernetes API.

use std::error::Error as StdError;
use std::time::Duration;

use ::kube::core::Status;

use crate::model::value::name::NodeName;

/// A failed API call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KubeError {
    /// No API server could be reached. Lists each control plane that was tried, with the reason.
    #[error("can't reach any API server: {}", list(.tried))]
    Unreachable { tried: Vec<(NodeName, String)> },
    /// The API server answered with an error.
    #[error("{what}: the API server answered: {message} ({code} {reason})")]
    Refused {
        /// What was attempted, for example `read nodes`.
        what: String,
        /// HTTP status.
        code: u16,
        /// The reason in Kubernetes' terms: `NotFound`, `Conflict`.
        reason: String,
        message: String,
    },
    /// No answer in time.
    #[error("{what}: no answer within {} s", .after.as_secs_f32())]
    Timeout { what: String, after: Duration },
    /// The connection broke, or the answer is invalid.
    #[error("{what}: {cause}")]
    Broken { what: String, cause: String },
    /// `admin.conf` isn't a usable kubeconfig.
    #[error("can't use admin.conf: {0}")]
    AdminConf(String),
}

impl KubeError {
    /// Converts an error of the client. `what` is what was attempted, for example `read nodes`.
    pub fn new(what: impl Into<String>, error: ::kube::Error) -> Self {
        let what = what.into();
        match error {
            ::kube::Error::Api(status) => Self::refused(what, &status),
            error => {
                let mut next: Option<&(dyn StdError + 'static)> = Some(&error);
                while let Some(cause) = next {
                    if let Some(known) = cause.downcast_ref::<Self>() {
                        return known.clone();
                    }
                    next = cause.source();
                }
                Self::Broken { what, cause: told_once(&error) }
            }
        }
    }

    /// The result of a deletion. It's fine if the object no longer exists.
    pub fn deleted<T>(what: impl Into<String>, result: Result<T, ::kube::Error>) -> Result<(), Self> {
        match result.map_err(|error| Self::new(what, error)) {
            Err(error) if !error.is_not_found() => Err(error),
            _ => Ok(()),
        }
    }

    fn refused(what: String, status: &Status) -> Self {
        Self::Refused { what, code: status.code, reason: status.reason.clone(), message: status.message.clone() }
    }

    /// Whether the API server reports that the object doesn't exist. No other error means absence.
    pub fn is_not_found(&self) -> bool {
        matches!(self, Self::Refused { code: 404, .. })
    }

    /// Whether another client changed the object in the meantime.
    pub fn is_conflict(&self) -> bool {
        matches!(self, Self::Refused { code: 409, .. })
    }

    /// Whether the API server rejects the object itself, so that only a corrected one helps.
    pub fn is_invalid(&self) -> bool {
        match self {
            Self::Refused { code: 400 | 422, .. } => true,
            // Unknown fields and wrong types aren't the server's fault, although it says so.
            Self::Refused { code: 500, message, .. } => message.contains("failed to create typed patch object"),
            _ => false,
        }
    }

    /// Whether a retry may succeed, possibly with another control plane. All calls of kbootstrap may be repeated: they
    /// state the wanted result.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Unreachable { .. } | Self::Timeout { .. } | Self::Broken { .. } => true,
            // An API server that has just started answers before it has loaded the RBAC roles, and then forbids
            // everything, even to administrators.
            Self::Refused { code: 403, message, .. } => message.contains("is forbidden: User "),
            Self::Refused { code, .. } => matches!(code, 409 | 429 | 500..=599) && !self.is_invalid(),
            Self::AdminConf(_) => false,
        }
    }
}

/// An error and its sources, without repetition: many errors already quote their source.
fn told_once(error: &dyn StdError) -> String {
    let mut told = error.to_string();
    let mut next = error.source();
    while let Some(cause) = next {
        let words = cause.to_string();
        if !told.contains(&words) {
            told = format!("{told}: {words}");
        }
        next = cause.source();
    }
    told
}

fn list(tried: &[(NodeName, String)]) -> String {
    match tried {
        [] => String::from("there is no control plane to connect to"),
        tried => tried.iter().map(|(node, reason)| format!("{node}: {reason}")).collect::<Vec<_>>().join("; "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(code: u16, reason: &str) -> KubeError {
        let status = Status { code, reason: reason.into(), message: "m".into(), ..Status::default() };
        KubeError::new("read x", ::kube::Error::Api(Box::new(status)))
    }

    #[test]
    fn only_a_not_found_response_means_absent() {
        assert!(refused(404, "NotFound").is_not_found());
        assert!(!KubeError::Unreachable { tried: vec![] }.is_not_found());
        assert!(!refused(403, "Forbidden").is_transient() && refused(503, "").is_transient());
        let message = "nodes is forbidden: User \"kubernetes-admin\" cannot list resource \"nodes\"".into();
        let early = KubeError::Refused { what: String::new(), code: 403, reason: "Forbidden".into(), message };
        assert!(early.is_transient(), "the API server hasn't loaded its roles yet");
        let message =
            "failed to create typed patch object (a/b; v1, Kind=Pod): .spec.x: field not declared in schema".into();
        let typo = KubeError::Refused { what: String::new(), code: 500, reason: String::new(), message };
        assert!(typo.is_invalid() && !typo.is_transient());
    }

    #[test]
    fn known_cause_is_found_in_nested_errors() {
        let known = KubeError::Unreachable { tried: vec![(NodeName::new("cp1").unwrap(), "refused".into())] };
        let wrapped = ::kube::Error::Service(Box::new(known.clone()));
        assert_eq!(KubeError::new("read x", wrapped), known);
        assert_eq!(known.to_string(), "can't reach any API server: cp1: refused");
    }
}
