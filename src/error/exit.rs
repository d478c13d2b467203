//! The exit status.

use std::process::ExitCode;

/// The exit status of every command. Scripts and CI rely on these numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ExitStatus {
    /// 0: done.
    Done,
    /// 1: failed.
    Failed,
    /// 2: invalid arguments or configuration; nothing was attempted.
    Usage,
    /// 3: changes are pending (`plan --exit-code`), or there are findings (`scan --exit-code`).
    Pending,
    /// 4: some nodes failed or could not be reached.
    Partial,
    /// 130: interrupted.
    Interrupted,
}

impl ExitStatus {
    /// The number for the operating system.
    pub const fn code(self) -> u8 {
        match self {
            Self::Done => 0,
            Self::Failed => 1,
            Self::Usage => 2,
            Self::Pending => 3,
            Self::Partial => 4,
            Self::Interrupted => 130,
        }
    }
}

impl From<ExitStatus> for ExitCode {
    fn from(status: ExitStatus) -> Self {
        Self::from(status.code())
    }
}
