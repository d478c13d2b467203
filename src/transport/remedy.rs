//! Failed logins that another SSH setting repairs.

/// What to change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// The server closed the connection before all keys were tried.
    NameKey,
    /// The server accepts none of the keys for this user.
    GiveKey {
        user: String,
    },
    AllowSudo,
}

/// Where the operator can change SSH settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetIn {
    Inventory,
    /// The options of `init`, before there is an inventory.
    Options,
}

impl Remedy {
    /// What to do, in the terms of that place.
    pub fn hint(&self, place: SetIn) -> String {
        let (key, password) = match place {
            SetIn::Inventory => ("set `key` to", "set `sudo = \"password\"`"),
            SetIn::Options => ("pass --key with", "pass --sudo-password"),
        };
        match self {
            Self::NameKey => format!(
                "the server allows only a few attempts: {key} the right key file, which is then tried first. For a key in \
                 ssh-agent, its .pub file is enough"
            ),
            Self::GiveKey { user } => {
                format!("{key} a private key that {user} can log in with, or load one with ssh-add")
            }
            Self::AllowSudo => format!("allow passwordless sudo for the user (NOPASSWD: ALL), or {password}"),
        }
    }
}
